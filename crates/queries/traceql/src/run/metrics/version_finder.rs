//! Detects multiple versions of a span. The cost per span is small as long as few spans have several versions.
//!
//! For most spans in blocks, the store already knows that there is no other version. For nearly all other
//! spans, a Bloom filter of recent span ids (`IdFilter`) proves the same. `RecentRuns::add` looks up the
//! remaining spans by scanning the recent runs. If these scans take too long or the runs take too much
//! memory, the runs are moved into the hash table of [`NewerVersions`], which gives the same results and is
//! used from then on.

use super::newer_versions::NewerVersions;
use crate::run::fetch::SpanRun;
use base::{ByteBudget, Lease, Result};
use hashbrown::HashSet;
use model::span::{SpanId, VERSION_DISTANCE_NS};
use model::{SpanRef, SpanRows};

/// Minimum size of the Bloom filter in words. At its capacity of one id per word, about one lookup in 7,000 is a false positive.
const FILTER_WORDS_MIN: usize = 1024;

/// Number of words that a rebuilt filter allocates per id that it starts with. This leaves room to grow,
/// since old ids can be dropped only by rebuilding the filter.
const WORDS_PER_KEPT_ID: usize = 3;

/// Maximum memory of the recent runs. The limit is also capped at the query's memory divided by [`HELD_BYTES_PARTS`].
const HELD_BYTES_MAX: u64 = 16 << 20;
const HELD_BYTES_PARTS: u64 = 8;

/// Search budget earned per span read, in id comparisons. This many comparisons cost about as much as one hash table entry.
const COMPARISONS_PER_SPAN: usize = 32;

/// Initial and maximum search budget, in id comparisons.
const COMPARISONS_MAX: usize = 1 << 20;

/// Versions among the spans of one run.
pub(super) struct RunVersions {
    /// Rows for which a newer version with a different start time was already read.
    pub replaced: HashSet<usize>,
    /// Whether two rows of the run may have the same span id.
    pub may_repeat_ids: bool,
}

/// Finds spans for which a newer version was already read. Runs must arrive roughly newest first.
pub(super) struct VersionFinder {
    /// Present until `table` takes over.
    recent: Option<RecentRuns>,
    table: NewerVersions,
    /// Whether any span was found in two versions with different start times.
    has_moved_spans: bool,
}

impl VersionFinder {
    /// Creates a finder that has seen no spans.
    pub fn new(budget: &ByteBudget) -> Result<Self> {
        let recent = RecentRuns {
            runs: Vec::new(),
            filter: IdFilter::default(),
            bound_ns: i64::MAX,
            comparisons_left: COMPARISONS_MAX,
            held_bytes_max: HELD_BYTES_MAX.min(budget.limit_bytes() / HELD_BYTES_PARTS),
            lease: budget.lease(0)?,
        };
        Ok(Self { recent: Some(recent), table: NewerVersions::new(budget)?, has_moved_spans: false })
    }

    /// Finds the versions in `run`, which takes `held_bytes` of memory, and remembers its other spans.
    pub fn find(&mut self, run: &SpanRun, held_bytes: u64) -> RunVersions {
        let versions = self.search(run, held_bytes);
        self.has_moved_spans |= !versions.replaced.is_empty();
        versions
    }

    /// Whether any span was found in two versions with different start times.
    pub fn has_moved_spans(&self) -> bool {
        self.has_moved_spans
    }

    /// Whether there were too many spans to compare them all.
    pub fn has_gaps(&self) -> bool {
        self.table.has_gaps
    }

    /// Returns a message if versions were probably missed, because a client changes the start times of its
    /// spans and not all spans were compared.
    pub fn uncertainty(&self) -> Option<String> {
        let reason = "some spans were sent again with another start, and may count twice, because there are too many to compare; \
                      select fewer spans";
        (self.has_moved_spans && self.table.has_gaps).then(|| reason.to_owned())
    }

    fn search(&mut self, run: &SpanRun, held_bytes: u64) -> RunVersions {
        if run.spans.has_no_versions {
            return RunVersions { replaced: HashSet::new(), may_repeat_ids: false };
        }
        if let Some(versions) = self.recent.as_mut().and_then(|recent| recent.add(run, held_bytes)) {
            return versions;
        }
        // The recent runs are over their budget, so replay them into the table.
        for recent in self.recent.take().into_iter().flat_map(|recent| recent.runs) {
            self.table.replaced(&recent.into_last_versions());
        }
        RunVersions { replaced: self.table.replaced(run), may_repeat_ids: true }
    }

    /// Notes that all spans that follow start at `bound_ns` or earlier.
    pub fn advance(&mut self, bound_ns: i64) {
        match &mut self.recent {
            Some(recent) => recent.bound_ns = bound_ns,
            None => self.table.advance(bound_ns),
        }
    }
}

/// Runs that may have newer versions of the spans that follow.
struct RecentRuns {
    /// In the order of reading.
    runs: Vec<RecentRun>,
    /// Has the ids of all spans in `runs`.
    filter: IdFilter,
    bound_ns: i64,
    comparisons_left: usize,
    held_bytes_max: u64,
    lease: Lease,
}

struct RecentRun {
    run: SpanRun,
    /// Fingerprint of the stream. It is copied here so that a search need not follow a pointer for each run.
    stream: u64,
    replaced: HashSet<usize>,
    held_bytes: u64,
}

impl RecentRuns {
    /// Adds `run`. Returns `None` without adding it if that takes too much time or memory.
    fn add(&mut self, run: &SpanRun, held_bytes: u64) -> Option<RunVersions> {
        let rows = run.spans.range.clone();
        let stream = run.stream.fingerprint;
        let ids = run.spans.columns.span_ids.get(rows.clone())?;
        if ids.len() > self.filter.free_ids || self.lease.bytes() + held_bytes > self.held_bytes_max {
            self.forget(ids.len())?;
        }
        self.lease.grow(held_bytes).ok()?;
        self.comparisons_left = COMPARISONS_MAX.min(self.comparisons_left + COMPARISONS_PER_SPAN * ids.len());
        let known = self.filter.add(stream, ids);
        let mut new = RecentRun { run: run.clone(), stream, replaced: HashSet::new(), held_bytes };
        // Only ids that the filter may have seen need a search: first in the later rows of this run, then in
        // the recent runs of the same stream.
        for row in known.iter().map(|at| rows.start + at) {
            let span = SpanRef::new(&run.spans.columns, row);
            let mut comparisons = 0;
            let newer_ns = new.start_of_version(span, row + 1, &mut comparisons).or_else(|| {
                comparisons += self.runs.len();
                let mut of_stream = self.runs.iter().rev().filter(|recent| recent.stream == stream);
                of_stream.find_map(|recent| recent.start_of_version(span, 0, &mut comparisons))
            });
            self.comparisons_left = self.comparisons_left.checked_sub(comparisons)?;
            // Versions with the same start are told apart by their arrival.
            if newer_ns
                .is_some_and(|ns| (1..=VERSION_DISTANCE_NS as u64).contains(&ns.abs_diff(span.start_ns())))
            {
                new.replaced.insert(row);
            }
        }
        let versions = RunVersions { replaced: new.replaced.clone(), may_repeat_ids: !known.is_empty() };
        self.runs.push(new);
        Some(versions)
    }

    /// Drops the runs whose spans can have no more versions, and rebuilds the filter with room for `new_ids`. Returns `None` if the
    /// remaining runs take so much memory that this would soon be needed again.
    fn forget(&mut self, new_ids: usize) -> Option<()> {
        let last_ns = self.bound_ns.saturating_add(VERSION_DISTANCE_NS);
        self.runs.retain(|recent| {
            recent.run.spans.starts_ns().first().is_some_and(|first_ns| *first_ns <= last_ns)
        });
        let kept_ids: usize = self.runs.iter().map(|recent| recent.ids().len()).sum();
        let words = (WORDS_PER_KEPT_ID * (kept_ids + new_ids)).next_power_of_two().max(FILTER_WORDS_MIN);
        let run_bytes: u64 = self.runs.iter().map(|recent| recent.held_bytes).sum();
        let held_bytes = run_bytes + (words * size_of::<u64>()) as u64;
        (held_bytes <= self.held_bytes_max / 2).then_some(())?;
        self.lease.resize(held_bytes).ok()?;
        self.filter.reset(words);
        for recent in &self.runs {
            self.filter.add(recent.stream, recent.ids());
        }
        Some(())
    }
}

impl RecentRun {
    fn ids(&self) -> &[SpanId] {
        self.run.spans.columns.span_ids.get(self.run.spans.range.clone()).unwrap_or_default()
    }

    /// Returns the start time of the first version of `span`, from row `first` on, that has not been
    /// replaced. Rows are read backwards, so this is the version that was read most recently. Adds the cost
    /// of the search to `comparisons`.
    fn start_of_version(&self, span: SpanRef<'_>, first: usize, comparisons: &mut usize) -> Option<i64> {
        let SpanRows { columns, range, .. } = &self.run.spans;
        let first = first.max(range.start);
        let id = span.id();
        let ids = columns.span_ids.get(first..range.end).unwrap_or_default();
        for (row, _) in (first..).zip(ids).filter(|(_, other)| **other == id) {
            *comparisons += COMPARISONS_PER_SPAN;
            let other = SpanRef::new(columns, row);
            if (other.trace_id(), other.kind()) == (span.trace_id(), span.kind())
                && !self.replaced.contains(&row)
            {
                *comparisons += row - first;
                return Some(other.start_ns());
            }
        }
        *comparisons += ids.len();
        None
    }

    /// The run without its replaced rows.
    fn into_last_versions(self) -> SpanRun {
        if self.replaced.is_empty() {
            return self.run;
        }
        let rows = self.run.spans.range.clone().filter(|row| !self.replaced.contains(row));
        let rows: Vec<u32> = rows.map(|row| row as u32).collect();
        SpanRun { spans: SpanRows::new(self.run.spans.columns.gather(&rows)), ..self.run }
    }
}

/// A blocked Bloom filter of span ids and their streams. All four bits of an id lie in one word.
#[derive(Default)]
struct IdFilter {
    /// The filter's bits. The number of words is a power of two.
    words: Vec<u64>,
    /// Number of ids that still fit.
    free_ids: usize,
}

impl IdFilter {
    fn reset(&mut self, words: usize) {
        self.words.clear();
        self.words.resize(words, 0);
        self.words.shrink_to_fit();
        self.free_ids = words;
    }

    /// Adds `ids` from the last to the first. Returns the positions of those that may have been added before, in that order.
    fn add(&mut self, stream: u64, ids: &[SpanId]) -> Vec<usize> {
        const GOLDEN_RATIO: u128 = 0x9e37_79b9_7f4a_7c15;
        let words = self.words.as_mut_slice();
        let mut known = Vec::new();
        let Some(last_word) = words.len().checked_sub(1) else { return known };
        for (at, id) in ids.iter().enumerate().rev() {
            let product = u128::from(u64::from_le_bytes(*id) ^ stream) * GOLDEN_RATIO;
            let hash = (product >> 64) as u64 ^ product as u64;
            let bit = |shift: u32| 1u64 << ((hash >> shift) % 64);
            let word = &mut words[(hash >> 24) as usize & last_word];
            let bits = bit(0) | bit(6) | bit(12) | bit(18);
            if *word & bits == bits {
                known.push(at);
            }
            *word |= bits;
        }
        self.free_ids = self.free_ids.saturating_sub(ids.len());
        known
    }
}

#[cfg(test)]
mod tests;
