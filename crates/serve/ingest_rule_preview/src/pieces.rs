//! Selects the data sample for a preview. All stored runs are laid end to end, by stream and time, and this
//! sequence is divided into steps of equal byte size. One run is read per step, and an evenly spread subset
//! of its rows represents the step.
//!
//! For example, 1 GiB of data gives steps of 1 MiB. `choose` picks a pseudo-random point in each step. A run
//! of 64 KiB that contains such a point becomes a `Piece` with the weight 16. A run of at least 1 MiB is
//! always read, with the weight 1.
//!
//! The cost does not grow with the tenant's data. Sampling time windows across all streams would decode a page of every stream for each
//! window, and would miss bursts.

use model::stream::fingerprint;
use model::{Labels, RowColumns, RunStats, StreamStats, TimeRange};

/// Number of steps, which is also the maximum number of pieces.
const STEPS: u64 = 1024;

/// Size above which a run is divided by time. Only runs in memory are larger than a page.
const PIECE_BYTES_MAX: f64 = (4 << 20) as f64;

/// Rows of one stream that are read together.
#[derive(Clone)]
pub struct Piece {
    pub labels: Labels,
    pub range: TimeRange,
    /// Size according to the index.
    bytes: f64,
    /// Inverse of the probability that this piece was chosen.
    weight: f64,
    /// One row in this many is kept.
    stride: u64,
    /// Index of the first step that falls into this piece.
    step: u64,
}

impl Piece {
    /// Size of the data that this piece represents.
    pub fn represented_bytes(&self) -> f64 {
        self.bytes * self.weight
    }

    /// Number of original rows represented by each row that [`Piece::thin`] keeps.
    pub fn row_weight(&self) -> f64 {
        self.weight * self.stride as f64
    }

    /// Keeps one row per stride. The row's offset within the stride varies, because logs are often periodic.
    /// `first` is the index of the first of `rows` within the piece.
    pub fn thin(&self, rows: &RowColumns, first: u64) -> RowColumns {
        let is_kept =
            |at: u64| at % self.stride == scatter(at / self.stride * STEPS + self.step) % self.stride;
        RowColumns::from_rows((0..rows.len()).filter(|at| is_kept(first + *at as u64)).map(|at| rows.row(at)))
    }
}

/// A number that looks random, but is the same in every preview.
pub fn scatter(number: u64) -> u64 {
    fingerprint(&number.to_le_bytes())
}

/// Returns the part of `run` that lies in `range`, and its size in bytes, assuming that rows are spread
/// evenly over time.
fn clip(run: &RunStats, range: TimeRange) -> Option<(TimeRange, f64)> {
    let whole = TimeRange::new(run.min_ns, run.max_ns.saturating_add(1));
    let part = TimeRange::new(whole.start_ns.max(range.start_ns), whole.end_ns.min(range.end_ns));
    let share = part.length_ns() as f64 / whole.length_ns() as f64;
    (part.length_ns() > 0).then(|| (part, run.bytes.max(run.rows).max(1) as f64 * share))
}

/// Approximate size of the rows of `streams` in `range`.
pub fn bytes_within(streams: &[StreamStats], range: TimeRange) -> f64 {
    streams
        .iter()
        .flat_map(|stats| &stats.runs)
        .filter_map(|run| clip(run, range))
        .map(|(_, bytes)| bytes)
        .sum()
}

/// Divides a stream into disjoint time ranges, each with its size in bytes. Overlapping runs are merged, and
/// the result is split where it exceeds `PIECE_BYTES_MAX`.
fn divide(stats: &StreamStats, range: TimeRange) -> Vec<(TimeRange, f64)> {
    let mut runs: Vec<_> = stats.runs.iter().filter_map(|run| clip(run, range)).collect();
    runs.sort_by_key(|(range, _)| range.start_ns);
    runs.dedup_by(|(next, next_bytes), (kept, bytes)| {
        let overlaps = next.start_ns < kept.end_ns;
        if overlaps {
            kept.end_ns = kept.end_ns.max(next.end_ns);
            *bytes += *next_bytes;
        }
        overlaps
    });
    let mut parts = Vec::new();
    for (run, bytes) in runs {
        let count = ((bytes / PIECE_BYTES_MAX).ceil() as i64).clamp(1, run.length_ns());
        let border =
            |at: i64| if at == count { run.end_ns } else { run.start_ns + run.length_ns() / count * at };
        parts.extend((0..count).map(|at| (TimeRange::new(border(at), border(at + 1)), bytes / count as f64)));
    }
    parts
}

/// Chooses pieces so that at most about `bytes_max` bytes of them are used. Any prefix of the returned list is also a uniform sample.
pub fn choose(streams: &[StreamStats], range: TimeRange, bytes_max: u64) -> Vec<Piece> {
    let total = bytes_within(streams, range);
    let step_bytes = total / STEPS as f64;
    let point = |step: u64| (step as f64 + scatter(step) as f64 / u64::MAX as f64) * step_bytes;
    let mut sorted: Vec<_> = streams.iter().collect();
    sorted.sort_by(|a, b| a.stream.labels.bytes().cmp(b.stream.labels.bytes()));
    let mut pieces = Vec::new();
    let mut end = 0.0;
    let mut next_step = 0;
    for stats in sorted {
        for (range, bytes) in divide(stats, range) {
            end += bytes;
            let step = next_step;
            while next_step < STEPS && point(next_step) < end {
                next_step += 1;
            }
            let weight =
                if bytes >= step_bytes { 1.0 } else { (next_step - step) as f64 * step_bytes / bytes };
            if weight > 0.0 {
                let stride = ((total / bytes_max as f64 / weight).ceil() as u64).max(1);
                pieces.push(Piece {
                    labels: stats.stream.labels.clone(),
                    range,
                    bytes,
                    weight,
                    stride,
                    step,
                });
            }
        }
    }
    // Shuffle the pieces by multiples of the golden ratio, which spreads every prefix evenly and follows no
    // period in the data.
    let mut ordered: Vec<_> = (0u64..).map(|at| at.wrapping_mul(0x9e37_79b9_7f4a_7c15)).zip(pieces).collect();
    ordered.sort_by_key(|(key, _)| *key);
    ordered.into_iter().map(|(_, piece)| piece).collect()
}
