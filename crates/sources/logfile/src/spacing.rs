//! Gives distinct timestamps to identical lines that have the same timestamp.
//!
//! The store deduplicates lines with the same timestamp and text, because senders retry pushes. But in a log
//! with one-second resolution, two such lines are two events, so the second is shifted by one nanosecond. The
//! result depends only on the file, so loading the file again stores no duplicates.
//!
//! The shift is called an *offset*. The lines `A`, `A`, `B`, `A` with one timestamp get the offsets 0, 1, 1
//! and 2 ns, which keeps their order. `DuplicateSpacer` remembers only the most recent timestamps. If a
//! forgotten one may be recurring, its lines start above all offsets that the forgotten timestamps have used
//! (`PastTimes`).

use base::unit::SECOND_NS;
use std::collections::{HashMap, HashSet, VecDeque};
use std::hash::BuildHasher as _;

/// Number of recent timestamps that are remembered. Lines from several threads alternate between a few timestamps.
const TIMES_MAX: usize = 32;
/// Maximum number of line texts that are remembered per timestamp.
const TEXTS_MAX: usize = 1 << 20;
/// Number of lines in each of the two generations of a `FileSpacer`. Together they take about 4 MB.
const GENERATION_LINES: usize = 100_000;
/// After a rotation or restart, lines may repeat timestamps up to this much older than the newest timestamp seen before it.
const OVERLAP_NS: i64 = 10 * SECOND_NS;

/// The state from which another spacer can resume a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SpacingMark {
    /// Newest timestamp of the log.
    pub newest_ns: i64,
    /// The lowest offset that has not been assigned to any line.
    pub free_offset_ns: i64,
}

impl SpacingMark {
    /// Returns a mark that covers the lines of both marks.
    #[must_use]
    pub fn merge(self, other: Self) -> Self {
        Self {
            newest_ns: self.newest_ns.max(other.newest_ns),
            free_offset_ns: self.free_offset_ns.max(other.free_offset_ns),
        }
    }
}

/// Summarises a log's times that are no longer remembered individually.
struct PastTimes {
    /// Newest time of the previous file or process.
    resumed_ns: Option<i64>,
    /// The oldest and newest forgotten timestamps. Only those that are whole seconds count.
    forgotten_ns: Option<(i64, i64)>,
    /// The lowest offset that has not been assigned to any line with these timestamps.
    free_offset_ns: i64,
}

impl PastTimes {
    fn add(&mut self, moment: &Moment) {
        if moment.ts_ns % SECOND_NS == 0 {
            let (oldest_ns, newest_ns) = self.forgotten_ns.unwrap_or((moment.ts_ns, moment.ts_ns));
            self.forgotten_ns = Some((oldest_ns.min(moment.ts_ns), newest_ns.max(moment.ts_ns)));
            self.free_offset_ns = self.free_offset_ns.max(moment.offset_ns.saturating_add(1));
        }
    }

    /// Returns the offset for the first line at `ts_ns`. Timestamps with a fraction of a second rarely recur, so they usually
    /// stay exact.
    fn first_offset_ns(&self, ts_ns: i64) -> i64 {
        let overlap = self.resumed_ns.map(|newest_ns| (newest_ns.saturating_sub(OVERLAP_NS), newest_ns));
        let mut ranges = overlap.into_iter().chain(self.forgotten_ns);
        let may_recur = self.resumed_ns == Some(ts_ns)
            || ts_ns % SECOND_NS == 0
                && ranges.any(|(oldest_ns, newest_ns)| (oldest_ns..=newest_ns).contains(&ts_ns));
        if may_recur { self.free_offset_ns } else { 0 }
    }
}

/// The state for the lines that share one timestamp.
struct Moment {
    ts_ns: i64,
    /// The current shift in nanoseconds. It never decreases, which preserves the order of the lines.
    offset_ns: i64,
    /// Hash of the first text at this offset.
    first_text: u64,
    /// Hashes of further texts at this offset.
    texts: HashSet<u64>,
}

/// Gives equal lines of one stream different times.
pub struct DuplicateSpacer {
    /// The last times, the newest at the end.
    moments: VecDeque<Moment>,
    /// `None` for messages from many senders, whose timestamps constantly overlap.
    past: Option<PastTimes>,
    hasher: foldhash::fast::FixedState,
}

impl Default for DuplicateSpacer {
    fn default() -> Self {
        Self { moments: VecDeque::new(), past: None, hasher: foldhash::fast::FixedState::with_seed(0) }
    }
}

impl DuplicateSpacer {
    /// Creates a spacer for the lines of one log, which may be arbitrarily out of order. It resumes from `mark`.
    pub fn of_log(mark: Option<SpacingMark>) -> Self {
        let resumed_ns = mark.map(|mark| mark.newest_ns);
        let free_offset_ns = mark.map_or(0, |mark| mark.free_offset_ns);
        Self { past: Some(PastTimes { resumed_ns, forgotten_ns: None, free_offset_ns }), ..Self::default() }
    }

    /// Returns a mark that covers all lines so far, or `None` if there were no lines.
    pub fn mark(&self) -> Option<SpacingMark> {
        let newest_ns = self.moments.iter().map(|moment| moment.ts_ns).max()?;
        let offsets = self.moments.iter().map(|moment| moment.offset_ns.saturating_add(1));
        let free_offset_ns = offsets.chain(self.past.as_ref().map(|past| past.free_offset_ns)).max()?;
        Some(SpacingMark { newest_ns, free_offset_ns })
    }

    /// Time for the next line, which was written at `ts_ns`.
    pub fn next(&mut self, ts_ns: i64, text: &[u8]) -> i64 {
        let text = self.hasher.hash_one(text);
        let Some(moment) = self.moments.iter_mut().rev().find(|moment| moment.ts_ns == ts_ns) else {
            if self.moments.len() == TIMES_MAX
                && let Some(oldest) = self.moments.pop_front()
                && let Some(past) = &mut self.past
            {
                past.add(&oldest);
            }
            let offset_ns = self.past.as_ref().map_or(0, |past| past.first_offset_ns(ts_ns));
            self.moments.push_back(Moment { ts_ns, offset_ns, first_text: text, texts: HashSet::new() });
            return ts_ns.saturating_add(offset_ns);
        };
        let is_repeated = moment.first_text == text || !moment.texts.insert(text);
        if is_repeated || moment.texts.len() >= TEXTS_MAX {
            moment.offset_ns = moment.offset_ns.saturating_add(1);
            moment.first_text = text;
            moment.texts = HashSet::new();
        }
        ts_ns.saturating_add(moment.offset_ns)
    }
}

/// A spacer for a whole file. It also detects identical lines with sub-second timestamps that are separated by many other timestamps. That
/// takes too much memory to do for every stream of an agent.
pub struct FileSpacer {
    spacer: DuplicateSpacer,
    /// The newer generation comes first.
    generations: [Generation; 2],
    /// The lines of all earlier generations. Its table is empty.
    forgotten: Generation,
    generation_lines: usize,
}

#[derive(Default)]
struct Generation {
    /// Maps the hash of a timestamp and text to its next free offset.
    offsets_ns: HashMap<u64, i64, foldhash::fast::FixedState>,
    /// The oldest and the newest time.
    times_ns: Option<(i64, i64)>,
    /// The lowest offset that has not been assigned to any line.
    free_offset_ns: i64,
}

impl Generation {
    fn include(&mut self, times_ns: Option<(i64, i64)>, free_offset_ns: i64) {
        self.times_ns = self.times_ns.into_iter().chain(times_ns).reduce(|a, b| (a.0.min(b.0), a.1.max(b.1)));
        self.free_offset_ns = self.free_offset_ns.max(free_offset_ns);
    }

    fn spans(&self, ts_ns: i64) -> bool {
        self.times_ns.is_some_and(|(oldest_ns, newest_ns)| (oldest_ns..=newest_ns).contains(&ts_ns))
    }
}

impl Default for FileSpacer {
    fn default() -> Self {
        let (generations, forgotten) = Default::default();
        Self {
            spacer: DuplicateSpacer::of_log(None),
            generations,
            forgotten,
            generation_lines: GENERATION_LINES,
        }
    }
}

impl FileSpacer {
    /// Time for the next line, which was written at `ts_ns`.
    pub fn next(&mut self, ts_ns: i64, text: &[u8]) -> i64 {
        let spaced_ns = self.spacer.next(ts_ns, text);
        if ts_ns % SECOND_NS == 0 {
            return spaced_ns;
        }
        let key = self.spacer.hasher.hash_one((ts_ns, text));
        let [newer, older] = &mut self.generations;
        if newer.offsets_ns.len() >= self.generation_lines {
            self.forgotten.include(older.times_ns, older.free_offset_ns);
            *older = std::mem::take(newer);
        }
        let known = [&*newer, &*older]
            .into_iter()
            .filter(|one| one.spans(ts_ns))
            .find_map(|one| one.offsets_ns.get(&key));
        // A line that is in neither table may still repeat a forgotten one, if its timestamp is in their
        // range.
        let unknown_ns = if self.forgotten.spans(ts_ns) { self.forgotten.free_offset_ns } else { 0 };
        let offset_ns = known.copied().unwrap_or(unknown_ns).max(spaced_ns - ts_ns);
        newer.offsets_ns.insert(key, offset_ns + 1);
        newer.include(Some((ts_ns, ts_ns)), offset_ns + 1);
        ts_ns.saturating_add(offset_ns)
    }
}

#[cfg(test)]
mod tests;
