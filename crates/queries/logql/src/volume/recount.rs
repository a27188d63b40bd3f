//! Exact counts for runs that cross a boundary of a time range. The statistics of such a run do not show on
//! which side its rows lie.
//!
//! `Exactness::of` finds these runs and checks that reading them is cheap enough. The caller then reads the
//! rows in `Recount::windows` and passes them to `Recount::add`. Finally, `Recount::apply` replaces the runs
//! with new statistics, each of which lies within a single range.

use hashbrown::HashMap;
use model::{Labels, RowColumns, RunStats, StreamStats, TimeRange};

/// Fixed cost of reading a run and a row, expressed in bytes and added to their size. These costs also bound the memory of the counts.
const RUN_COST_BYTES: u64 = 4096;
const ROW_COST_BYTES: u64 = size_of::<RunStats>() as u64;

/// Maximum number of time windows that are read separately. If there are more, one window that covers them all is read.
const WINDOWS_MAX: usize = 4;

/// Whether the sums for some time ranges are exact, can be made exact, or remain estimates.
#[derive(Debug)]
pub enum Exactness {
    /// Every run lies within one range or outside of all.
    Exact,
    /// Some rows must be read.
    Needs(Recount),
    /// Reading the rows would cost too much, so the sums are estimates.
    Estimate,
}

/// Counts of the rows that replace the runs around boundaries.
#[derive(Debug)]
pub struct Recount {
    ranges: Vec<TimeRange>,
    windows: Vec<TimeRange>,
    streams: HashMap<Labels, StreamCounts>,
}

#[derive(Debug, Default)]
struct StreamCounts {
    /// Time spans of the replaced runs, ascending. Each run of the stream lies either within one span or
    /// outside all spans.
    spans: Vec<TimeRange>,
    /// Statistics of the counted rows, each with the index of its range in `Recount::ranges`.
    counts: Vec<(usize, RunStats)>,
}

impl Exactness {
    /// Plans the sums of `streams` in `ranges`, which are adjacent and ascending. Rows are read only if that takes at most about
    /// `read_bytes_max`.
    pub fn of(streams: &[StreamStats], ranges: &[TimeRange], read_bytes_max: u64) -> Self {
        let (Some(first), Some(last)) = (ranges.first(), ranges.last()) else { return Self::Exact };
        let whole = TimeRange::new(first.start_ns, last.end_ns);
        let crosses = |run: &RunStats| {
            let is_within = position(ranges, run.min_ns).is_some_and(|at| ranges[at].contains(run.max_ns));
            whole.overlaps(run.min_ns, run.max_ns) && !is_within
        };
        let all_runs = || streams.iter().flat_map(|stream| &stream.runs);
        match all_runs().filter(|run| crosses(run)).map(cost_bytes).fold(0, u64::saturating_add) {
            0 => return Self::Exact,
            bytes if bytes > read_bytes_max => return Self::Estimate,
            _ => {}
        }
        let mut counted = HashMap::new();
        for stream in streams.iter().filter(|stream| stream.runs.iter().any(crosses)) {
            let crossing = joined(stream.runs.iter().filter(|run| crosses(run)).map(span_of).collect());
            // A row does not record which run it came from, so runs that overlap a crossing run are recounted
            // along with it.
            let mut spans = joined(stream.runs.iter().map(span_of).collect());
            spans.retain(|span| crossing.iter().any(|crossing| span.contains(crossing.start_ns)));
            counted.insert(stream.stream.labels.clone(), StreamCounts { spans, counts: Vec::new() });
        }
        let windows = windows(counted.values().flat_map(|stream| &stream.spans), whole);
        let cost_of = |window: &TimeRange| {
            let read = all_runs().filter(|run| window.overlaps(run.min_ns, run.max_ns));
            read.map(cost_bytes).fold(0, u64::saturating_add)
        };
        if windows.iter().map(cost_of).fold(0, u64::saturating_add) > read_bytes_max {
            return Self::Estimate;
        }
        Self::Needs(Recount { ranges: ranges.to_vec(), windows, streams: counted })
    }
}

impl Recount {
    /// Returns the time ranges whose rows must all be passed to [`Recount::add`].
    pub fn windows(&self) -> Vec<TimeRange> {
        self.windows.clone()
    }

    /// Counts `rows` of the stream with `labels`. They need their metadata, but no bodies.
    pub fn add(&mut self, labels: &Labels, rows: &RowColumns) {
        let Some(StreamCounts { spans, counts }) = self.streams.get_mut(labels) else { return };
        for (index, row) in rows.rows().enumerate().filter(|(_, row)| position(spans, row.ts_ns).is_some()) {
            let Some(at) = position(&self.ranges, row.ts_ns) else { continue };
            let bytes = rows.body_len(index) as u64 + row.metadata.pair_bytes();
            match counts.last_mut().filter(|(last, _)| *last == at) {
                Some((_, sum)) => {
                    (sum.min_ns, sum.max_ns) = (sum.min_ns.min(row.ts_ns), sum.max_ns.max(row.ts_ns));
                    (sum.rows, sum.bytes) = (sum.rows + 1, sum.bytes + bytes);
                }
                None => counts.push((at, RunStats { min_ns: row.ts_ns, max_ns: row.ts_ns, rows: 1, bytes })),
            }
        }
    }

    /// Replaces the runs around boundaries in `streams` by the counted rows.
    pub fn apply(mut self, streams: &mut [StreamStats]) {
        for stream in streams {
            let Some(StreamCounts { spans, counts }) = self.streams.get_mut(&stream.stream.labels) else {
                continue;
            };
            stream.runs.retain(|run| position(spans, run.min_ns).is_none());
            stream.runs.extend(std::mem::take(counts).into_iter().map(|(_, run)| run));
        }
    }
}

fn cost_bytes(run: &RunStats) -> u64 {
    run.bytes.saturating_add(run.rows.saturating_mul(ROW_COST_BYTES)).saturating_add(RUN_COST_BYTES)
}

fn span_of(run: &RunStats) -> TimeRange {
    TimeRange::new(run.min_ns, run.max_ns.saturating_add(1))
}

/// Finds the range with `ts_ns` among ascending `ranges`.
fn position(ranges: &[TimeRange], ts_ns: i64) -> Option<usize> {
    let at = ranges.partition_point(|range| range.end_ns <= ts_ns);
    ranges.get(at)?.contains(ts_ns).then_some(at)
}

/// Sorts `spans`, and joins those that overlap.
fn joined(mut spans: Vec<TimeRange>) -> Vec<TimeRange> {
    spans.sort_unstable_by_key(|span| span.start_ns);
    spans.dedup_by(|next, span| {
        let overlaps = next.start_ns < span.end_ns;
        if overlaps {
            span.end_ns = span.end_ns.max(next.end_ns);
        }
        overlaps
    });
    spans
}

/// Returns a few ranges that cover the parts of `spans` within `whole`.
fn windows<'a>(spans: impl Iterator<Item = &'a TimeRange>, whole: TimeRange) -> Vec<TimeRange> {
    let clip =
        |span: &TimeRange| TimeRange::new(span.start_ns.max(whole.start_ns), span.end_ns.min(whole.end_ns));
    let windows = joined(spans.map(clip).collect());
    match &windows[..] {
        [first, .., last] if windows.len() > WINDOWS_MAX => vec![TimeRange::new(first.start_ns, last.end_ns)],
        _ => windows,
    }
}
