//! A common representation of OTLP data points of all types, for the exposition format.

use wire::otlp::metrics::{
    CUMULATIVE, HistogramDataPoint, MetricData, NumberDataPoint, PointExemplar, PointHeader,
};
use wire::series::MetricType;

/// The state of a series, or of all series of a histogram or summary.
#[derive(Debug, Default)]
pub struct Point {
    pub time_ns: u64,
    /// The value, or the sum of the observations.
    pub value: f64,
    pub count: u64,
    /// Upper bounds below +Inf with their cumulative counts, or quantiles with their values.
    pub levels: Vec<(f64, f64)>,
    pub exemplars: Vec<PointExemplar<'static>>,
}

/// Returns the type of a metric in the exposition format, and its OTLP temporality.
pub fn kind(data: &MetricData<'_>) -> (MetricType, i32) {
    match data {
        MetricData::None | MetricData::Gauge(_) => (MetricType::Gauge, CUMULATIVE),
        MetricData::Sum(sum) if sum.is_monotonic => (MetricType::Counter, sum.points.temporality),
        MetricData::Sum(sum) => (MetricType::Gauge, sum.points.temporality),
        MetricData::Histogram(points) => (MetricType::Histogram, points.temporality),
        MetricData::ExponentialHistogram(points) => (MetricType::Histogram, points.temporality),
        MetricData::Summary(_) => (MetricType::Summary, CUMULATIVE),
    }
}

/// The points of a metric, in the order of [`MetricData::headers`].
pub fn points(data: &MetricData<'_>) -> Vec<Point> {
    let number = |point: &NumberDataPoint<'_>| Point::new(&point.header, point.value, 0, &point.exemplars);
    match data {
        MetricData::None => Vec::new(),
        MetricData::Gauge(points) => points.iter().map(number).collect(),
        MetricData::Sum(sum) => sum.points.points.iter().map(number).collect(),
        MetricData::Histogram(all) => all.points.iter().map(histogram).collect(),
        // The text formats have no exponential buckets.
        MetricData::ExponentialHistogram(all) => all
            .points
            .iter()
            .map(|point| Point::new(&point.header, point.sum.unwrap_or(0.0), point.count, &[]))
            .collect(),
        MetricData::Summary(points) => points
            .iter()
            .map(|point| Point {
                levels: sorted(point.quantiles.clone()),
                ..Point::new(&point.header, point.sum, point.count, &[])
            })
            .collect(),
    }
}

/// Sorts `levels` by bound or quantile, and removes duplicates, +Inf and NaN.
fn sorted(mut levels: Vec<(f64, f64)>) -> Vec<(f64, f64)> {
    levels.retain(|(level, _)| *level < f64::INFINITY);
    levels.sort_by(|left, right| left.0.total_cmp(&right.0));
    levels.dedup_by_key(|(level, _)| *level);
    levels
}

/// Converts OTLP's per-bucket counts into the cumulative counts of Prometheus. Missing counts are taken as 0.
fn histogram(point: &HistogramDataPoint<'_>) -> Point {
    let counts = point.bucket_counts.iter().map(|count| *count as f64).chain(std::iter::repeat(0.0));
    let mut levels = sorted(point.explicit_bounds.iter().copied().zip(counts).collect());
    let mut total = 0.0;
    for (_, count) in &mut levels {
        total += *count;
        *count = total;
    }
    Point { levels, ..Point::new(&point.header, point.sum.unwrap_or(0.0), point.count, &point.exemplars) }
}

impl Point {
    fn new(header: &PointHeader<'_>, value: f64, count: u64, exemplars: &[PointExemplar<'_>]) -> Self {
        /// Maximum number of exemplars that are kept for a point. A scrape shows at most one per bucket.
        const EXEMPLARS_MAX: usize = 64;
        let owned = |&PointExemplar { time_ns, value, trace_id, span_id, .. }: &PointExemplar<'_>| {
            PointExemplar { time_ns, value, trace_id, span_id, attributes: Vec::new() }
        };
        let exemplars =
            exemplars[exemplars.len().saturating_sub(EXEMPLARS_MAX)..].iter().map(owned).collect();
        Self { time_ns: header.time_ns, value, count, levels: Vec::new(), exemplars }
    }

    /// Adds the running total `before` to this delta. If the bucket bounds have changed, the total restarts
    /// from this delta.
    pub fn add(&mut self, before: &Self) {
        if self.levels.iter().map(|level| level.0).eq(before.levels.iter().map(|level| level.0)) {
            self.value += before.value;
            self.count = self.count.wrapping_add(before.count);
            self.levels.iter_mut().zip(&before.levels).for_each(|(level, before)| level.1 += before.1);
        }
    }

    /// Memory outside of the struct.
    pub fn heap_bytes(&self) -> usize {
        self.levels.capacity() * size_of::<(f64, f64)>() + size_of_val(&self.exemplars[..])
    }
}
