//! The cumulative sum of one delta series. It adds each delta once, even if a push is retried.
//!
//! Each delta produces one sample. Usually that sample is at the end of the delta's interval, and exceeds the
//! previous sample by the delta: after the stored value 10 at 60 s, a delta of 3 for the next minute gives 13
//! at 120 s. Such a sample identifies its delta by itself. In all other cases, the sample names its delta in
//! its metadata (`docs/internals/format/batch.md`).
//!
//! `Sum::add_all` first replays the stored samples, and uses `delta_of` to recognise the deltas that they
//! already include. It then adds the remaining deltas in order with `add`.

use crate::delta::{Delta, DeltaId};
use base::unit::{DAY_NS, MINUTE_NS, MS_NS};
use model::sample::{Histogram, ResetHint, Sample, is_stale};
use model::{Labels, RowColumns, RowRef};
use std::collections::BTreeMap;

/// Name of the metadata with the id of a sample's delta.
const MARK: &str = "__delta__";

/// Samples in this window before the end of a delta are always read. The window covers the start of the delta's interval.
pub const RECENT_MS: i64 = 5 * MINUTE_NS / MS_NS;

/// A sum restarts at 0 after this long without deltas. This is also the maximum delay with which a delta is accepted.
pub const LIFETIME_MS: i64 = DAY_NS / MS_NS;

/// Longest time between two deltas that can count as regular. SDKs export once a minute by default.
const REGULAR_DISTANCE_MAX_MS: i64 = 75_000;

/// Bucket count above which the resolution of a histogram sum is reduced. By default, SDKs keep half as many buckets for each sign.
const BUCKETS_MAX: usize = 320;

/// A sample of a sum.
#[derive(Clone, Debug)]
pub struct Point {
    ts_ms: i64,
    sample: Sample,
    body: Vec<u8>,
    metadata: Labels,
}

/// The result for one delta.
#[derive(Debug)]
pub enum Outcome {
    /// Rows to store. If the sum already includes the delta, its row is written again, because a failed push may have left too few
    /// replicas.
    Rows(Vec<Point>),
    TooLate,
}

/// One series with its deltas in a push.
#[derive(Debug)]
pub struct Sum {
    pub labels: Labels,
    /// Stored samples in any order of runs.
    pub runs: Vec<RowColumns>,
    /// Whether stored samples may be missing from `runs`.
    pub may_lack_samples: bool,
    /// Time of the last stored sample that shows a second writer, after [`Sum::add_all`].
    pub conflict_ms: Option<i64>,
    /// The deltas of the push that have no outcome yet.
    pending: BTreeMap<DeltaId, Delta>,
    outcomes: BTreeMap<DeltaId, Outcome>,
    /// The newest sample, and the newest sample with an earlier timestamp.
    last: Option<Point>,
    before: Option<Point>,
    /// Time of the last sample that differs from the one before it.
    rise_ms: Option<i64>,
    /// Shortest time between two rises, which estimates the sender's export interval.
    distance_min_ms: Option<i64>,
}

impl Point {
    fn new(ts_ms: i64, sample: Sample, metadata: Labels) -> Self {
        Self { ts_ms, body: encode(&sample), sample, metadata }
    }

    /// Returns `None` for exemplars and staleness markers.
    fn decode(row: RowRef<'_>) -> Option<Self> {
        let sample = Sample::decode(row.body).filter(|sample| match sample {
            Sample::Float(value) => !is_stale(*value),
            Sample::Histogram(histogram) => !is_stale(histogram.sum),
            Sample::Exemplar(_) => false,
        })?;
        Some(Self {
            ts_ms: row.ts_ns / MS_NS,
            sample,
            body: row.body.to_vec(),
            metadata: row.metadata.to_owned(),
        })
    }

    pub fn as_ref(&self) -> RowRef<'_> {
        RowRef { ts_ns: self.ts_ms.saturating_mul(MS_NS), body: &self.body, metadata: self.metadata.as_ref() }
    }

    /// Whether this sample was written without knowledge of `last`, which indicates a second writer. A single writer stores one sample per
    /// timestamp, and its sum only decreases by resetting to 0 or in a sample that carries [`MARK`].
    fn contradicts(&self, last: &Self) -> bool {
        let new = count(&self.sample);
        let old = count(&last.sample);
        if self.ts_ms == last.ts_ms {
            self.body != last.body
        } else {
            0.0 < new && new < old && self.metadata.get(MARK).is_none()
        }
    }

    /// Whether a sample for `delta` can directly follow this sample without [`MARK`]. If the delta's interval starts before this sample,
    /// there may be several senders, whose deltas may be equal.
    fn precedes(&self, delta: &Delta) -> bool {
        (1..=RECENT_MS).contains(&delta.id.end_ms.saturating_sub(self.ts_ms))
            && delta.start_ms.is_none_or(|start_ms| start_ms >= self.ts_ms)
    }
}

impl Sum {
    pub fn new(labels: Labels) -> Self {
        let (runs, pending, outcomes) = Default::default();
        let (last, before, rise_ms, distance_min_ms) = Default::default();
        Self {
            labels,
            runs,
            may_lack_samples: false,
            conflict_ms: None,
            pending,
            outcomes,
            last,
            before,
            rise_ms,
            distance_min_ms,
        }
    }

    /// Notes a delta of the push.
    pub fn expect(&mut self, delta: Delta) {
        self.pending.insert(delta.id, delta);
    }

    /// End of the oldest delta in Unix milliseconds.
    pub fn first_ms(&self) -> Option<i64> {
        self.pending.keys().next().map(|id| id.end_ms)
    }

    /// Computes the outcome of each pending delta. `buckets_max` is the tenant's histogram bucket limit; 0 means no limit.
    pub fn add_all(&mut self, buckets_max: usize) {
        let buckets_max = if buckets_max == 0 { BUCKETS_MAX } else { buckets_max.min(BUCKETS_MAX) };
        let mut runs = std::mem::take(&mut self.runs);
        runs.sort_by_key(|run| run.ts_ns.first().copied());
        for point in runs.iter().flat_map(RowColumns::rows).filter_map(Point::decode) {
            if let Some(id) = self.delta_of(&point, buckets_max) {
                self.pending.remove(&id);
                self.outcomes.insert(id, Outcome::Rows(vec![point.clone()]));
            }
            if self.last.as_ref().is_some_and(|last| point.contradicts(last)) {
                self.conflict_ms = Some(point.ts_ms);
            }
            self.push(point);
        }
        while let Some((id, delta)) = self.pending.pop_first() {
            let outcome = self.add(&delta, buckets_max);
            self.outcomes.insert(id, outcome);
        }
    }

    /// The outcome of a delta after [`Sum::add_all`].
    pub fn outcome(&self, delta: &Delta) -> Option<&Outcome> {
        self.outcomes.get(&delta.id)
    }

    /// The pending delta for which the stored `point` was written, if there is one.
    fn delta_of(&self, point: &Point, buckets_max: usize) -> Option<DeltaId> {
        if let Some(mark) = point.metadata.get(MARK) {
            return DeltaId::parse(mark).filter(|id| self.pending.contains_key(id));
        }
        let before = self.last.iter().chain(&self.before).find(|other| other.ts_ms < point.ts_ms)?;
        let [first, last] = [0, u64::MAX].map(|hash| DeltaId { end_ms: point.ts_ms, hash });
        let gives_point = |delta: &&Delta| {
            before.precedes(delta)
                && plus(&before.sample, &delta.sample, buckets_max)
                    .is_some_and(|sum| encode(&sum) == point.body)
        };
        self.pending.range(first..=last).map(|(_, delta)| delta).find(gives_point).map(|delta| delta.id)
    }

    /// Makes `point` the newest sample, and updates the estimate of the export interval.
    fn push(&mut self, point: Point) {
        match &self.last {
            // Keep the greater of two samples with the same timestamp, as queries do.
            Some(last) if last.ts_ms == point.ts_ms && count(&last.sample) >= count(&point.sample) => {}
            Some(last) if last.ts_ms == point.ts_ms => self.last = Some(point),
            last => {
                if last.as_ref().is_some_and(|last| last.body != point.body) {
                    let distance_ms = self.rise_ms.replace(point.ts_ms).map(|rise_ms| point.ts_ms - rise_ms);
                    self.distance_min_ms = self.distance_min_ms.into_iter().chain(distance_ms).min();
                }
                self.before = self.last.replace(point);
            }
        }
    }

    /// Adds a delta that no stored sample includes. Returns its sample, preceded by a baseline sample at the
    /// start of its interval if one is needed.
    ///
    /// If the sum cannot be continued, it restarts: the baseline is 0, and the sample is the delta itself.
    fn add(&mut self, delta: &Delta, buckets_max: usize) -> Outcome {
        let end_ms = delta.id.end_ms;
        if self.last.as_ref().is_some_and(|last| last.ts_ms.saturating_sub(end_ms) > LIFETIME_MS) {
            return Outcome::TooLate;
        }
        // Stored samples are immutable, so a late delta is recorded right after the newest sample.
        let free_ms = self.last.as_ref().map_or(i64::MIN, |last| last.ts_ms + 1);
        let continued = self.last.as_ref().filter(|last| self.may_continue(last, delta)).and_then(|last| {
            Some((plus(&last.sample, &delta.sample, buckets_max)?, self.baseline_after_pause(last, delta)))
        });
        let (sample, baseline) = continued.unwrap_or_else(|| {
            // If stored samples may be missing, one may lie exactly at the start, and queries would prefer it
            // to the 0. So the 0 is written 1 ms later.
            let zero_ms =
                delta.start_ms.map(|start_ms| start_ms.saturating_add(self.may_lack_samples.into()));
            let zero =
                |zero_ms: i64| Point::new(zero_ms.max(free_ms), zero_like(&delta.sample), Labels::default());
            (delta.sample.clone(), zero_ms.map(zero).filter(|zero| zero.ts_ms < end_ms))
        });
        baseline.iter().for_each(|baseline| self.push(baseline.clone()));
        let mut point = Point::new(end_ms.max(free_ms), sample, Labels::default());
        // The mark is needed unless `delta_of` can recognise the delta from the two samples alone.
        let is_evident = self.last.as_ref().is_some_and(|last| {
            last.precedes(delta)
                && plus(&last.sample, &delta.sample, buckets_max)
                    .is_some_and(|sum| encode(&sum) == point.body)
        });
        if !is_evident {
            point.metadata = Labels::from_pairs([(MARK, delta.id.to_string().as_str())]);
        }
        self.push(point.clone());
        // The later deltas of the push continue this sample.
        self.may_lack_samples = false;
        Outcome::Rows(baseline.into_iter().chain([point]).collect())
    }

    /// Whether `last` is known to be the sum before `delta`. A sum that missed a sample would fall, and queries would take the fall for a
    /// reset and count the whole sum again. A reset to 0 is always exact.
    fn may_continue(&self, last: &Point, delta: &Delta) -> bool {
        let has_gap = delta.start_ms.is_some_and(|start_ms| start_ms > last.ts_ms);
        delta.id.end_ms.saturating_sub(last.ts_ms) <= LIFETIME_MS && !(self.may_lack_samples && has_gap)
    }

    /// Repeats the value of `last` at the start of a `delta` that follows a pause. Otherwise a query window that contains the delta may
    /// have no earlier sample to compute the increase from.
    fn baseline_after_pause(&self, last: &Point, delta: &Delta) -> Option<Point> {
        let start_ms = delta.start_ms?;
        let end_ms = delta.id.end_ms;
        // SDKs export nothing for an idle counter. A gap alone is no pause, because some senders begin an interval with its first event.
        let has_gap = start_ms.saturating_sub(last.ts_ms) > end_ms.saturating_sub(start_ms).max(0) / 2;
        let regular_ms = REGULAR_DISTANCE_MAX_MS.min(self.distance_min_ms.unwrap_or(0).saturating_mul(3) / 2);
        let is_pause = has_gap && start_ms < end_ms && end_ms.saturating_sub(last.ts_ms) > regular_ms;
        is_pause.then(|| Point::new(start_ms, last.sample.clone(), Labels::default()))
    }
}

fn encode(sample: &Sample) -> Vec<u8> {
    let mut body = Vec::new();
    sample.encode(&mut body);
    body
}

fn count(sample: &Sample) -> f64 {
    match sample {
        Sample::Float(value) | Sample::Exemplar(value) => *value,
        Sample::Histogram(histogram) => histogram.count,
    }
}

fn zero_like(sample: &Sample) -> Sample {
    let Sample::Histogram(histogram) = sample else { return Sample::Float(0.0) };
    let Histogram { schema, is_integer, zero_threshold, .. } = **histogram;
    Sample::Histogram(Box::new(Histogram { schema, is_integer, zero_threshold, ..Histogram::default() }))
}

/// Returns `None` if `delta` cannot be added to `sum`, or if `sum` is not finite and would stay so.
fn plus(sum: &Sample, delta: &Sample, buckets_max: usize) -> Option<Sample> {
    match (sum, delta) {
        (Sample::Float(sum), Sample::Float(delta)) => sum.is_finite().then(|| Sample::Float(sum + delta)),
        (Sample::Histogram(sum), Sample::Histogram(delta)) if sum.sum.is_finite() => {
            let mut sum = Histogram { reset_hint: ResetHint::Unknown, ..wire::histogram::add(sum, delta)? };
            wire::histogram::reduce_to(&mut sum, buckets_max);
            Some(Sample::Histogram(Box::new(sum)))
        }
        _ => None,
    }
}
