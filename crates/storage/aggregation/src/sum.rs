//! Computes the sum of a group of series over one day.
//!
//! The sum has one sample at each time of a grid, whose spacing is the rule's interval. `Sum::add` takes one
//! member series at a time: `add_gauge` adds its value at each grid time, and `add_counter` spreads its
//! increases over the intervals. Time ranges that the `Coverage` already contains are skipped, so that no
//! sample counts twice. `add` returns the rows that end the member before the day and restart it afterwards.
//!
//! `Sum::finish` turns the increases into a running total and writes the samples, followed by a staleness
//! marker that stores the `Record`.

use crate::coverage::{Coverage, RECORD_NAME, Record, Stretch};
use crate::metric_type::Changes;
use crate::series::{LOOKBACK_NS, Point, Series};
use crate::value::{Layout, Value};
use crate::{Day, DistantRows, MetricType, Neighbours, Skip, Target};
use base::unit::{DAY_NS, SECOND_NS};
use model::day_border::{END_NS, MARKER_NS, START_NS, is_on_grid};
use model::sample::{STALE_BITS, Sample};
use model::segment::Segment;
use model::{Labels, LabelsRef, RowColumns, RowRef, Stream};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of buckets in all samples of a sum, which take 16 MiB.
const BUCKETS_MAX: usize = 1 << 20;
/// Maximum number of stretches in the record of a sum. Most series need one.
const STRETCHES_MAX: usize = 100_000;
/// Spacing of the samples that queries see for a sum. It is the usual scrape interval, so typical query windows contain enough samples.
const SPACING_NS: i64 = 15 * SECOND_NS;

/// One series of a group.
#[derive(Clone, Copy, Debug)]
pub struct Member<'a> {
    /// Labels of the series.
    pub stream: &'a Stream,
    /// The series' rows in [`Day::read_range`], sorted by time.
    pub rows: &'a RowColumns,
    /// The series' nearest samples outside the day, which are missing from `rows` after a long gap.
    pub neighbours: &'a Neighbours,
    /// Facts about the series' rows beyond the neighbouring days.
    pub distant: DistantRows,
    /// Interval to which the rows were downsampled without segments, or 0.
    pub sparse_ns: i64,
}

/// Rows that are added to a member series when its day is removed. The first set ends the series before the day, and the second
/// restarts it after the day.
pub type BorderRows = [RowColumns; 2];

/// Time, content and metadata of a row.
type Row = (i64, Sample, Labels);

/// A sum that is being computed.
#[derive(Debug)]
pub struct Sum {
    target: Target,
    day: Day,
    /// The type and layout of the sum, set by the first member that has samples.
    kind: Option<(MetricType, Layout)>,
    /// Statistics of the members' changes, collected only if the metric type has to be inferred.
    changes: Option<Changes>,
    /// For each time of the grid, the value of a gauge or the increase of a counter since the time before.
    steps: Vec<Option<Value>>,
    coverage: Coverage,
    /// Fingerprints of the members on the day before.
    earlier_members: BTreeSet<u64>,
    /// Number of counters that were also members on the day before, but whose increase across midnight is unknown because their samples
    /// arrived too late.
    pub interrupted_counters: usize,
    /// Whether a member has a sample in the day.
    has_samples: bool,
    /// The exemplar with the greatest value in each interval.
    exemplars: BTreeMap<i64, (f64, Row)>,
}

impl Sum {
    /// Starts an empty sum.
    pub fn new(target: Target, day: Day) -> Self {
        let steps = vec![None; (DAY_NS / target.interval_ns) as usize + 1];
        let (coverage, exemplars, earlier_members) = Default::default();
        Self {
            target,
            day,
            kind: None,
            changes: None,
            steps,
            coverage,
            earlier_members,
            interrupted_counters: 0,
            has_samples: false,
            exemplars,
        }
    }

    /// Adds a series, and returns the rows to add to it when its day is removed. Series with fewer labels
    /// must be added first, because the records of earlier sums show which rows were already counted. The
    /// series with the labels of the sum is a member, too.
    ///
    /// An error means that the whole group must stay unaggregated, except for [`Skip::Gap`], which concerns
    /// only this series and leaves the sum valid.
    pub fn add(&mut self, member: Member<'_>) -> Result<BorderRows, Skip> {
        let range = self.day.range();
        let fingerprint = member.stream.fingerprint;
        let mut series = Series::decode(member.rows, self.day, member.sparse_ns)?;
        // `is_target`: the series has exactly the labels of this sum. `is_sum`: it is the result of an
        // earlier aggregation of this day.
        let is_target = member.stream.labels == self.target.labels;
        let is_sum = series.record.is_some();
        // Under the sum's labels, only samples of earlier sums are allowed. Raw samples would collide with
        // the new ones.
        let is_raw = |point: &Point| !is_on_grid(point.ts_ns) || !is_sum && range.contains(point.ts_ns);
        if is_target && series.points.iter().any(is_raw) {
            return Err(Skip::Collision);
        }
        if is_target {
            // The marker just after the start of the day holds the record of the previous day's sum.
            let markers = member.rows.rows().filter(|row| row.ts_ns == self.day.start_ns() + MARKER_NS);
            for record in markers.filter_map(|row| Record::decode(row.metadata.get(RECORD_NAME)?)) {
                self.earlier_members.extend(record.coverage.members().map(|(fingerprint, _)| fingerprint));
            }
        }
        if !member.rows.ts_ns.iter().any(|ts_ns| range.contains(*ts_ns)) {
            return Ok(BorderRows::default());
        }
        if is_sum || is_target {
            series.points.retain(|point| range.contains(point.ts_ns));
        }
        let Some(layout) = series.layout.clone() else {
            self.add_exemplars(&series, member.rows);
            return Ok(BorderRows::default());
        };
        let metric_type = self.check_kind(&series, &layout)?;
        let has_samples = series.points.iter().any(|point| range.contains(point.ts_ns));
        if metric_type == MetricType::Counter && !is_sum && !is_target {
            self.bridge_gaps(&mut series, fingerprint, member.neighbours.points(self.day, &layout));
            if has_samples && self.borders_on_gap(&series, member) {
                return Err(Skip::Gap);
            }
        }
        self.has_samples |= has_samples;
        self.add_exemplars(&series, member.rows);
        let stretches = match metric_type {
            MetricType::Counter => self.add_counter(&series, fingerprint)?,
            MetricType::Gauge if self.misses_slow_gauge(&series) => return Err(Skip::Sparse),
            MetricType::Gauge => self.add_gauge(&series, fingerprint),
        };
        if !is_target {
            self.coverage.add(fingerprint, stretches);
        }
        if let Some(record) = series.record.take() {
            self.coverage.extend(record.coverage);
        }
        if self.coverage.stretches() > STRETCHES_MAX {
            return Err(Skip::TooLarge);
        }
        self.check_buckets()?;
        if is_sum {
            return Ok(BorderRows::default());
        }
        let end = end_rows(&series, self.day.start_ns(), metric_type, &layout);
        Ok([end, start_rows(&series, self.day.end_ns(), metric_type, &layout)].map(encode))
    }

    /// Adds the neighbouring samples to a counter that has no sample before the start or after the end of the day.
    fn bridge_gaps(&self, series: &mut Series, fingerprint: u64, [before, after]: [Option<Point>; 2]) {
        let start_ns = self.day.start_ns();
        if let Some(before) = before.filter(|_| series.count_until(start_ns) == 0) {
            series.points.insert(0, before);
        }
        // If the sum has later samples, the next day must not start from this repeated one.
        let ends_day = |last: &Point| {
            last.ts_ns <= self.day.end_ns()
                && !self.coverage.overlaps(fingerprint, (last.ts_ns - start_ns, DAY_NS))
        };
        if series.points.last().is_some_and(ends_day) {
            series.points.extend(after);
        }
    }

    /// Whether a counter that is new to the sum borders on a gap of at least a whole day. The increase during that gap can be derived only
    /// from the counter's own samples on both sides.
    fn borders_on_gap(&self, series: &Series, member: Member<'_>) -> bool {
        let start_ns = self.day.start_ns();
        let end_ns = self.day.end_ns();
        let begins = series.count_until(start_ns) == 0 && !series.is_cut(start_ns);
        let ends = series.count_until(end_ns) == series.points.len() && !series.is_cut(end_ns);
        (begins && member.distant.has_earlier || ends && member.distant.has_later())
            && !self.coverage.overlaps(member.stream.fingerprint, (0, DAY_NS))
    }

    /// Checks that `series` is compatible with the sum, and returns the sum's type.
    fn check_kind(&mut self, series: &Series, layout: &Layout) -> Result<MetricType, Skip> {
        let own = match layout {
            Layout::Histogram { is_gauge: true, .. } => Some(MetricType::Gauge),
            Layout::Histogram { .. } => Some(MetricType::Counter),
            Layout::Float => {
                series.record.as_ref().map(|record| record.metric_type).or(self.target.metric_type)
            }
        };
        if self.kind.is_none() && own.is_none() {
            self.changes = Some(Changes::default());
        }
        let by_name = MetricType::of_metric(self.target.labels.get("__name__").unwrap_or_default());
        let (metric_type, known) = self
            .kind
            .get_or_insert_with(|| (own.or(self.target.evident_type).unwrap_or(by_name), layout.clone()));
        if known != layout || own.is_some_and(|own| own != *metric_type) {
            return Err(Skip::Incompatible);
        }
        if series.points.iter().any(|point| point.value.bucket_count() > BUCKETS_MAX / self.steps.len()) {
            return Err(Skip::TooLarge);
        }
        if let Some(changes) = &mut self.changes {
            changes.add(series.points.iter().map(|point| point.value.count));
        }
        Ok(*metric_type)
    }

    fn check_buckets(&self) -> Result<(), Skip> {
        let buckets: usize = self.steps.iter().flatten().map(Value::bucket_count).sum();
        if buckets > BUCKETS_MAX { Err(Skip::TooLarge) } else { Ok(()) }
    }

    fn add_exemplars(&mut self, series: &Series, rows: &RowColumns) {
        for (at, value) in &series.exemplars {
            let row = rows.row(*at);
            let step = row.ts_ns / self.target.interval_ns;
            if self.exemplars.get(&step).is_none_or(|known| known.0 < *value) {
                let row = (row.ts_ns, Sample::Exemplar(*value), row.metadata.to_owned());
                self.exemplars.insert(step, (*value, row));
            }
        }
    }

    fn add_to_step(&mut self, step: i64, value: &Value, factor: f64) {
        self.steps[step as usize].get_or_insert_with(|| value.zero()).add(value, factor);
    }

    /// Spreads each increase evenly over the time between its two samples. After a reset, the new value is
    /// the increase. Returns the time ranges that were counted.
    fn add_counter(&mut self, series: &Series, fingerprint: u64) -> Result<Vec<Stretch>, Skip> {
        if series.points.iter().any(|point| point.value.count < 0.0) {
            return Err(Skip::InvalidValue);
        }
        let start_ns = self.day.start_ns();
        let end_ns = self.day.end_ns();
        let interval_ns = self.target.interval_ns;
        let border = |ts_ns| series.counter_at(ts_ns).map(|(value, _)| Point::new(ts_ns, value));
        let first = border(start_ns);
        let last = border(end_ns);
        let inner = &series.points[series.count_until(start_ns)..series.count_until(end_ns)];
        let points: Vec<&Point> = first.iter().chain(inner).chain(&last).collect();
        let mut counted = Vec::new();
        for pair in points.windows(2) {
            let from_ns = pair[0].ts_ns - start_ns;
            let to_ns = pair[1].ts_ns - start_ns;
            if from_ns == to_ns || self.coverage.overlaps(fingerprint, (from_ns, to_ns)) {
                continue;
            }
            let increase = pair[1].increase_since(pair[0]).unwrap_or_else(|| pair[1].value.clone());
            for step in from_ns / interval_ns..=(to_ns - 1) / interval_ns {
                let part_ns = to_ns.min((step + 1) * interval_ns) - from_ns.max(step * interval_ns);
                // Give the start of the interval a sample too, so that queries can see the increase.
                self.steps[step as usize].get_or_insert_with(|| increase.zero());
                self.add_to_step(step + 1, &increase, part_ns as f64 / (to_ns - from_ns) as f64);
            }
            counted.push((from_ns, to_ns));
        }
        let is_interrupted = first.is_none()
            && !series.is_cut(start_ns)
            && !counted.is_empty()
            && self.earlier_members.contains(&fingerprint);
        self.interrupted_counters += usize::from(is_interrupted);
        Ok(counted)
    }

    /// Whether the sum would miss a sample of a slow gauge: the sample is further than the lookback period from its neighbours, and the
    /// gauge has no value at either end of its interval. Such a sample is not a short burst, but represents the whole time until the next
    /// sample.
    fn misses_slow_gauge(&self, series: &Series) -> bool {
        let start_ns = self.day.start_ns();
        let interval_ns = self.target.interval_ns;
        let has_value = |ts_ns: i64| series.gauge_at(ts_ns).is_some();
        let is_isolated = |ts_ns: i64| {
            !has_value(ts_ns - 1) && has_value(ts_ns + LOOKBACK_NS - 1) && !has_value(ts_ns + LOOKBACK_NS)
        };
        let is_missed = |ts_ns: i64| {
            let before_ns = (ts_ns - start_ns) / interval_ns * interval_ns;
            !has_value(start_ns + before_ns.max(START_NS)) && !has_value(start_ns + before_ns + interval_ns)
        };
        let mut times_ns = series.points.iter().map(|point| point.ts_ns);
        interval_ns > LOOKBACK_NS
            && times_ns
                .any(|ts_ns| self.day.range().contains(ts_ns) && is_isolated(ts_ns) && is_missed(ts_ns))
    }

    /// Adds the gauge's value at each time of the grid. Returns the time ranges that were counted.
    fn add_gauge(&mut self, series: &Series, fingerprint: u64) -> Vec<Stretch> {
        let interval_ns = self.target.interval_ns;
        let mut counted = Vec::new();
        for step in 0..self.steps.len() as i64 {
            let offset_ns = step * interval_ns;
            if !self.coverage.overlaps(fingerprint, (offset_ns, offset_ns + 1))
                && let Some(value) = series.gauge_at(self.day.start_ns() + offset_ns.max(START_NS))
            {
                self.add_to_step(step, &value, 1.0);
                counted.push((offset_ns, offset_ns + interval_ns));
            }
        }
        counted
    }

    /// Returns the rows of the sum. A counter starts each day at zero, which queries treat as a reset.
    ///
    /// An error means that the whole group must stay unaggregated.
    pub fn finish(self) -> Result<RowColumns, Skip> {
        let mut rows: Vec<Row> = self.exemplars.into_values().map(|(_, row)| row).collect();
        let Some((metric_type, layout)) = self.kind else { return Ok(encode(rows)) };
        let name = self.target.labels.get("__name__").unwrap_or_default();
        if self.changes.is_some_and(|changes| changes.metric_type(name, self.target.evident_type).is_none()) {
            return Err(Skip::UnknownType);
        }
        if self.has_samples && self.steps.iter().all(Option::is_none) {
            return Err(Skip::Sparse);
        }
        let interval_ns = self.target.interval_ns;
        let buckets_max = BUCKETS_MAX / self.steps.len();
        let mut total = None::<Value>;
        let mut last_ns = None;
        // Number of samples that each segment represents between two grid times.
        let count = (interval_ns / SPACING_NS - 1) as u32;
        for (step, value) in (0..).zip(self.steps) {
            let ts_ns = self.day.start_ns() + (step * interval_ns).clamp(START_NS, DAY_NS + END_NS);
            let before_ns = std::mem::replace(&mut last_ns, value.is_some().then_some(ts_ns));
            let Some(mut value) = value else {
                // No member has a value here. If the previous step had one, end the series with a staleness
                // marker.
                rows.extend(before_ns.map(|_| marker(ts_ns)));
                continue;
            };
            if metric_type == MetricType::Counter {
                let total = total.get_or_insert_with(|| value.zero());
                total.add(&value, 1.0);
                value = total.clone();
            }
            if !value.is_finite() {
                return Err(Skip::InvalidValue);
            }
            if value.bucket_count() > buckets_max {
                return Err(Skip::TooLarge);
            }
            let segment = before_ns.and_then(|before_ns| Segment::new(before_ns, ts_ns, count, interval_ns));
            rows.push((ts_ns, layout.sample(&value), segment.map(|one| one.metadata()).unwrap_or_default()));
        }
        let record = Record { metric_type, interval_ns, coverage: self.coverage }.encode();
        let (ts_ns, stale, _) = marker(self.day.end_ns() + MARKER_NS);
        rows.push((ts_ns, stale, Labels::from_pairs([(RECORD_NAME, record.as_str())])));
        Ok(encode(rows))
    }
}

/// Whether `series` has all labels of `sum`, plus at least one more.
pub fn may_be_member(series: LabelsRef<'_>, sum: &Labels) -> bool {
    series.bytes().len() > sum.bytes().len()
        && sum.iter().all(|(name, value)| series.get(name) == Some(value))
}

/// Returns the days that the segments of `rows` cover, or an empty set unless all segments have the times and spacing of a sum.
pub fn summed_days(rows: &RowColumns) -> BTreeSet<Day> {
    let day_of_sum = |segment: Segment| {
        let is_regular = (segment.spacing_ns() - SPACING_NS).abs() <= START_NS;
        Day::of(segment.end_ns)
            .filter(|_| is_regular && is_on_grid(segment.start_ns) && is_on_grid(segment.end_ns))
    };
    rows.rows()
        .filter_map(|row| Segment::of_row(&row))
        .map(day_of_sum)
        .collect::<Option<_>>()
        .unwrap_or_default()
}

/// Returns the rows that end a series at midnight. Without them, queries would see its last sample in addition to the sum for five minutes.
fn end_rows(series: &Series, midnight_ns: i64, metric_type: MetricType, layout: &Layout) -> Vec<Row> {
    let value = match metric_type {
        MetricType::Counter => series.counter_at(midnight_ns).filter(|found| found.1).map(|found| found.0),
        MetricType::Gauge => series.gauge_at(midnight_ns),
    };
    if series.is_cut(midnight_ns) || value.is_none() && series.gauge_at(midnight_ns).is_none() {
        return Vec::new();
    }
    // A sample at midnight ends the series itself.
    let value =
        value.filter(|_| series.count_until(midnight_ns + END_NS - 1) == series.count_until(midnight_ns));
    let last = value.map(|value| (midnight_ns + END_NS, layout.sample(&value), Labels::default()));
    last.into_iter().chain([marker(midnight_ns + MARKER_NS)]).collect()
}

/// Rows that start a series at a midnight. Without them, it would be missing until its next sample.
fn start_rows(series: &Series, midnight_ns: i64, metric_type: MetricType, layout: &Layout) -> Vec<Row> {
    let ts_ns = midnight_ns + START_NS;
    let value = match metric_type {
        MetricType::Counter => series.counter_at(midnight_ns).map(|found| found.0),
        MetricType::Gauge => series.gauge_at(ts_ns),
    };
    let Some(value) = value.filter(|_| !series.is_cut(midnight_ns)) else { return Vec::new() };
    let mut rows = vec![(ts_ns, layout.sample(&value), Labels::default())];
    if metric_type == MetricType::Gauge {
        // The copy of a sample must not last longer than the sample did.
        let (until_ns, _) = series.reach(series.count_until(ts_ns) - 1);
        let has_ended = until_ns < ts_ns + LOOKBACK_NS && series.gauge_at(until_ns).is_none();
        rows.extend(has_ended.then(|| marker(until_ns)));
    }
    rows
}

fn marker(ts_ns: i64) -> Row {
    (ts_ns, Sample::Float(f64::from_bits(STALE_BITS)), Labels::default())
}

fn encode(mut rows: Vec<Row>) -> RowColumns {
    rows.sort_by_key(|row| row.0);
    let mut columns = model::row::RowColumnsBuilder::default();
    let mut body = Vec::new();
    for (ts_ns, sample, metadata) in rows {
        body.clear();
        sample.encode(&mut body);
        columns.push(RowRef { ts_ns, body: &body, metadata: metadata.as_ref() });
    }
    columns.build()
}

#[cfg(test)]
mod tests;
