//! The decoded samples of one series, and the interpolation of values between them.

use crate::coverage::{RECORD_NAME, Record};
use crate::value::{Layout, Value};
use crate::{Day, Skip};
use base::unit::MINUTE_NS;
use model::RowColumns;
use model::day_border::{MARKER_NS, START_NS};
use model::sample::{ResetHint, Sample, is_stale};
use model::segment::{Segment, locate};

/// Time for which a sample remains the value of its series: the default lookback period of PromQL.
pub const LOOKBACK_NS: i64 = 5 * MINUTE_NS;

#[derive(Clone, Debug)]
pub struct Point {
    pub ts_ns: i64,
    pub value: Value,
    /// Whether the sender says that the counter was reset.
    pub is_reset: bool,
    /// The segment that represents the removed samples between the previous sample and this one.
    pub segment: Option<Segment>,
}

#[derive(Debug, Default)]
pub struct Series {
    /// Samples with ascending times.
    pub points: Vec<Point>,
    /// Times of staleness markers, ascending.
    pub markers: Vec<i64>,
    /// The row position and value of each exemplar on this day.
    pub exemplars: Vec<(usize, f64)>,
    /// `None` without samples.
    pub layout: Option<Layout>,
    /// Present if the series is a sum on this day.
    pub record: Option<Record>,
    /// Interval to which the samples were downsampled without segments, or 0. Samples at most two such
    /// intervals apart are interpolated.
    sparse_ns: i64,
}

impl Point {
    pub fn new(ts_ns: i64, value: Value) -> Self {
        Self { ts_ns, value, is_reset: false, segment: None }
    }

    /// Returns the increase of a counter since `before`, or `None` if it was reset.
    pub fn increase_since(&self, before: &Self) -> Option<Value> {
        self.value.increase_since(&before.value).filter(|_| !self.is_reset)
    }

    fn toward(&self, next: &Self, ts_ns: i64) -> Value {
        self.value.toward(&next.value, (ts_ns - self.ts_ns) as f64 / (next.ts_ns - self.ts_ns) as f64)
    }
}

impl Series {
    /// Decodes the sorted `rows` of a series. Only exemplars and records within `day` are kept.
    pub fn decode(rows: &RowColumns, day: Day, sparse_ns: i64) -> Result<Self, Skip> {
        let mut series = Self { sparse_ns, ..Self::default() };
        for (at, row) in rows.rows().enumerate() {
            let ts_ns = row.ts_ns;
            let is_in_day = day.range().contains(row.ts_ns);
            match Sample::decode(row.body).ok_or(Skip::InvalidValue)? {
                Sample::Exemplar(value) => series.exemplars.extend(is_in_day.then_some((at, value))),
                Sample::Float(value) if is_stale(value) => {
                    series.markers.push(ts_ns);
                    if let Some(text) = row.metadata.get(RECORD_NAME).filter(|_| is_in_day) {
                        series.add_record(Record::decode(text).ok_or(Skip::InvalidValue)?);
                    }
                }
                Sample::Histogram(histogram) if is_stale(histogram.sum) => series.markers.push(ts_ns),
                Sample::Float(value) => series.push(Point::new(ts_ns, Value::float(value)), Layout::Float)?,
                Sample::Histogram(histogram) => {
                    let is_reset = histogram.reset_hint == ResetHint::Reset;
                    let point = Point { is_reset, ..Point::new(ts_ns, Value::histogram(&histogram)) };
                    series.push(point, Layout::of(&histogram))?;
                }
            }
        }
        let segments: Vec<Segment> = rows.rows().filter_map(|row| Segment::of_row(&row)).collect();
        if !segments.is_empty() {
            let times_ns: Vec<i64> = series.points.iter().map(|point| point.ts_ns).collect();
            let located = series.points.iter_mut().zip(locate(&segments, &times_ns));
            located.for_each(|(point, segment)| point.segment = segment);
        }
        Ok(series)
    }

    fn add_record(&mut self, mut record: Record) {
        self.sparse_ns = self.sparse_ns.max(record.interval_ns);
        if let Some(known) = self.record.take() {
            record.coverage.extend(known.coverage);
        }
        self.record = Some(record);
    }

    fn push(&mut self, point: Point, layout: Layout) -> Result<(), Skip> {
        if !point.value.is_finite() {
            return Err(Skip::InvalidValue);
        }
        if self.layout.as_ref().is_some_and(|known| *known != layout) {
            return Err(Skip::Incompatible);
        }
        self.layout = Some(layout);
        match self.points.last_mut().filter(|last| last.ts_ns == point.ts_ns) {
            // Keep the sample that queries choose if two have the same timestamp.
            Some(last) if last.value.count.to_bits() < point.value.count.to_bits() => *last = point,
            Some(_) => {}
            None => self.points.push(point),
        }
        Ok(())
    }

    /// Number of samples at or before `ts_ns`.
    pub fn count_until(&self, ts_ns: i64) -> usize {
        self.points.partition_point(|point| point.ts_ns <= ts_ns)
    }

    /// Whether an earlier aggregation has ended or restarted the series at this midnight, as shown by the
    /// rows that it added just after it.
    pub fn is_cut(&self, midnight_ns: i64) -> bool {
        self.markers.binary_search(&(midnight_ns + MARKER_NS)).is_ok()
            || self.points.binary_search_by_key(&(midnight_ns + START_NS), |point| point.ts_ns).is_ok()
    }

    /// Returns the time at which the sample at index `at` stops determining the series' value. If queries interpolate towards the next
    /// sample, that sample is returned too.
    pub fn reach(&self, at: usize) -> (i64, Option<&Point>) {
        let ts_ns = self.points[at].ts_ns;
        let next = self.points.get(at + 1);
        let marker = self.markers.get(self.markers.partition_point(|marker_ns| *marker_ns < ts_ns));
        let marker_ns = marker.copied().unwrap_or(i64::MAX);
        let next_ns = next.map_or(i64::MAX, |next| next.ts_ns);
        if next_ns < marker_ns && next_ns - ts_ns <= self.sparse_ns.saturating_mul(2) {
            return (next_ns, next);
        }
        (next_ns.min(marker_ns).min(ts_ns.saturating_add(LOOKBACK_NS)), None)
    }

    /// Returns the value that an instant query gets at `ts_ns`.
    pub fn gauge_at(&self, ts_ns: i64) -> Option<Value> {
        let at = self.count_until(ts_ns).checked_sub(1)?;
        let point = &self.points[at];
        let (until_ns, next) = self.reach(at);
        // Between the ends of a segment, use the last removed sample at or before `ts_ns`, with its
        // interpolated value.
        if let Some(end @ Point { segment: Some(segment), .. }) = self.points.get(at + 1) {
            let number = segment.count_until(ts_ns);
            let is_recent = ts_ns - segment.time_ns(number) < LOOKBACK_NS;
            return is_recent.then(|| point.value.toward(&end.value, segment.fraction(number)));
        }
        (ts_ns < until_ns).then(|| next.map_or_else(|| point.value.clone(), |next| point.toward(next, ts_ns)))
    }

    /// Returns the value of a counter that has samples on both sides of a midnight, and whether it is interpolated.
    ///
    /// Across a gap, the earlier value is returned. A late sample in the gap might be lower than an interpolated value, and would look like
    /// a reset.
    pub fn counter_at(&self, midnight_ns: i64) -> Option<(Value, bool)> {
        let at = self.count_until(midnight_ns).checked_sub(1)?;
        let before = &self.points[at];
        let after = self.points.get(at + 1)?;
        // An earlier aggregation has restarted the series here, and its first sample holds the value at
        // midnight.
        if after.ts_ns == midnight_ns + START_NS {
            let is_reset = after.increase_since(before).is_none();
            return Some((if is_reset { before } else { after }.value.clone(), false));
        }
        let gap_ns = |at: usize| {
            let next = self.points.get(at + 1)?;
            Some(next.segment.map_or(next.ts_ns - self.points[at].ts_ns, |segment| segment.spacing_ns()))
        };
        // Interpolate only if the gap across midnight is at most 1.5 times the usual spacing, which is the
        // shorter of the two neighbouring gaps, or `sparse_ns` if that is longer.
        let usual_ns = at.checked_sub(1).and_then(gap_ns).into_iter().chain(gap_ns(at + 1)).min();
        let is_regular = after.ts_ns - before.ts_ns <= usual_ns.unwrap_or(0).max(self.sparse_ns) / 2 * 3;
        Some(if is_regular && after.increase_since(before).is_some() {
            (before.toward(after, midnight_ns), true)
        } else {
            (before.value.clone(), false)
        })
    }
}
