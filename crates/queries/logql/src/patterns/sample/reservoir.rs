//! Keeps a bounded, stratified sample of the lines that are read.
//!
//! A stratum holds the lines of one log level in one part of the sample (a time slice or a probe), so a flood
//! of debug lines leaves room for rare errors. Each stratum keeps the lines with the smallest hashes, which
//! makes the result independent of the order of reading. `Reservoir::take` then weights the lines: if a
//! stratum saw 1,000 lines and kept 50, each has the weight 20.

use super::{Sample, SampledLine};
use crate::patterns::LINE_BYTES_MAX;
use base::{ByteBudget, Lease, Result};
use model::{DETECTED_LEVEL, RowRef, Run};
use std::cmp::Ordering;
use std::collections::{BTreeMap, BinaryHeap};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// Log levels that get their own stratum. Clients can send any level name, so all other levels share one stratum.
const LEVELS: [&str; 7] = ["trace", "debug", "info", "warn", "error", "critical", "fatal"];

/// The index of a part of the sample, and an index into [`LEVELS`], which is `None` for all other levels.
type StratumKey = (usize, Option<usize>);

/// Lines by stratum, with the lease on their memory.
pub struct Reservoir {
    strata: BTreeMap<StratumKey, Stratum>,
    lines: usize,
    lines_max: usize,
    /// Maximum number of lines of a stratum: the largest number with which all strata together fit.
    stratum_lines_max: usize,
    held_bytes: u64,
    lease: Lease,
    memory: ByteBudget,
}

#[derive(Default)]
struct Stratum {
    /// Number of lines that were offered.
    seen: u64,
    /// The kept lines, in a max-heap, so that the line with the greatest hash is evicted first.
    lines: BinaryHeap<KeptLine>,
}

/// A line that is ordered by its hash.
struct KeptLine {
    hash: u64,
    line: SampledLine,
}

impl Ord for KeptLine {
    fn cmp(&self, other: &Self) -> Ordering {
        self.hash.cmp(&other.hash)
    }
}

impl PartialOrd for KeptLine {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for KeptLine {
    fn eq(&self, other: &Self) -> bool {
        self.hash == other.hash
    }
}

impl Eq for KeptLine {}

impl Reservoir {
    /// Creates a reservoir for at most `lines_max` lines.
    pub fn new(lines_max: usize, memory: &ByteBudget) -> Result<Self> {
        Ok(Self {
            strata: BTreeMap::new(),
            lines: 0,
            lines_max,
            stratum_lines_max: lines_max,
            held_bytes: 0,
            lease: memory.lease(0)?,
            memory: memory.clone(),
        })
    }

    /// Limits each stratum to twice the lines it would get if all `parts` shared the reservoir equally. Otherwise the first parts would
    /// fill the reservoir with copied lines that later parts displace.
    pub fn expect_parts(&mut self, parts: usize) {
        self.stratum_lines_max = self.stratum_lines_max.min(2 * self.lines_max / parts.max(1));
    }

    /// Offers the lines of `run`. `part_at` gives the part of the sample for the time of a line.
    pub fn add(&mut self, run: &Run, part_at: impl Fn(i64) -> usize) -> Result<()> {
        let rows = run.rows.as_ref();
        for (key, mut offered) in hashes_by_stratum(run, part_at) {
            let stratum = self.strata.entry(key).or_default();
            stratum.seen += offered.len() as u64;
            // Discarding the excess first avoids copying lines that would be evicted immediately.
            if offered.len() > self.stratum_lines_max {
                offered.select_nth_unstable(self.stratum_lines_max);
                offered.truncate(self.stratum_lines_max);
            }
            for (hash, at) in offered {
                let lines = &mut self.strata.entry(key).or_default().lines;
                let is_full = lines.len() >= self.stratum_lines_max;
                if is_full && lines.peek().is_none_or(|greatest| hash >= greatest.hash) {
                    continue;
                }
                let line = sampled_line(run, rows.row(at), key.1);
                self.held_bytes += held_bytes(&line);
                let removed = if is_full { lines.pop() } else { None };
                lines.push(KeptLine { hash, line });
                match removed {
                    Some(removed) => self.held_bytes -= held_bytes(&removed.line),
                    None => self.count_new_line(),
                }
            }
        }
        self.lease.resize(self.held_bytes)
    }

    /// Counts an added line. If the reservoir now overflows, evicts one line from each of the largest strata,
    /// and lowers the limit per stratum to their new size.
    fn count_new_line(&mut self) {
        self.lines += 1;
        if self.lines <= self.lines_max {
            return;
        }
        let largest = self.strata.values().map(|stratum| stratum.lines.len()).max().unwrap_or(0);
        self.stratum_lines_max = largest.saturating_sub(1);
        for Stratum { lines, .. } in self.strata.values_mut().filter(|stratum| stratum.lines.len() == largest)
        {
            self.lines -= 1;
            self.held_bytes -= lines.pop().map_or(0, |removed| held_bytes(&removed.line));
            if lines.capacity() > 2 * largest {
                lines.shrink_to_fit();
            }
        }
    }

    /// Empties the reservoir into a sample. Each line's weight is the number of lines that its stratum saw,
    /// divided by the number that it kept. `adjust` is called with each line's part, a random fraction and
    /// the line. The fractions of a stratum are spread evenly from 0 to 1.
    pub fn take(&mut self, adjust: impl Fn(usize, f64, &mut SampledLine)) -> Result<Sample> {
        let mut kept = Vec::with_capacity(self.lines);
        let mut is_complete = true;
        for ((part, _), stratum) in std::mem::take(&mut self.strata) {
            is_complete &= stratum.seen == stratum.lines.len() as u64;
            let count = stratum.lines.len() as f64;
            for (rank, KeptLine { hash, mut line }) in stratum.lines.into_sorted_vec().into_iter().enumerate()
            {
                line.weight = stratum.seen as f64 / count;
                // Only the smallest hashes are kept, so only their low bits are still random.
                let offset = f64::from(hash as u16) / f64::from(1 << u16::BITS);
                adjust(part, (rank as f64 + offset) / count, &mut line);
                kept.push(KeptLine { hash, line });
            }
        }
        kept.sort_by_cached_key(|kept| (kept.line.ts_ns, kept.hash));
        let lines = kept.into_iter().map(|kept| kept.line).collect();
        Ok(Sample { lines, is_complete, memory: std::mem::replace(&mut self.lease, self.memory.lease(0)?) })
    }
}

/// The hash and the position of each row of `run`.
fn hashes_by_stratum(run: &Run, part_at: impl Fn(i64) -> usize) -> BTreeMap<StratumKey, Vec<(u64, usize)>> {
    let stream_hash = xxh3_64(run.stream.labels.bytes());
    let mut strata = BTreeMap::<_, Vec<_>>::new();
    // Adjacent rows usually have the same metadata, so its level and hash are reused.
    let mut metadata = None;
    let mut level = None;
    let mut metadata_hash = 0;
    for (at, row) in run.rows.rows().enumerate() {
        if metadata.replace(row.metadata.bytes()) != Some(row.metadata.bytes()) {
            let name = row.metadata.get(DETECTED_LEVEL).unwrap_or_default();
            level = LEVELS.iter().position(|known| *known == name);
            metadata_hash = xxh3_64_with_seed(row.metadata.bytes(), stream_hash);
        }
        // A seed would make the hash of a long text much slower.
        let hash = xxh3_64_with_seed(&xxh3_64(row.body).to_le_bytes(), metadata_hash ^ row.ts_ns as u64);
        strata.entry((part_at(row.ts_ns), level)).or_default().push((hash, at));
    }
    strata
}

/// A copy of `row` of `run`. `level` is its position in [`LEVELS`].
fn sampled_line(run: &Run, row: RowRef<'_>, level: Option<usize>) -> SampledLine {
    let other_level = || row.metadata.get(DETECTED_LEVEL).unwrap_or_default().to_owned().into();
    SampledLine {
        stream: run.stream.clone(),
        ts_ns: row.ts_ns,
        level: level.map_or_else(other_level, |level| LEVELS[level].into()),
        text: row.body[..row.body.len().min(LINE_BYTES_MAX + 1)].to_vec(),
        bytes: row.body.len() as u64 + row.metadata.pair_bytes(),
        weight: 1.0,
    }
}

/// Estimates the memory of a kept line, assuming that its heap is half full.
fn held_bytes(line: &SampledLine) -> u64 {
    (2 * size_of::<KeptLine>() + line.level.len() + line.text.len()) as u64
}
