//! Builds the zero-valued points that precede new counters, so that a first value of 5 counts as an increase
//! of 5. The zeros are OTLP points, so they get the same labels as their counters.
//!
//! If the counter had already started at the previous export but was missing from it, the zero goes at the
//! time of that export (`Zeros::inferred`). Otherwise it goes at the counter's start time, if that is recent
//! (`Zeros::stated`).

use super::MEMORY_MS;
use super::export::{Export, Hasher, counts_from_start};
use wire::otlp::metrics::{
    CUMULATIVE, DataPoints, ExponentialHistogramDataPoint, HistogramDataPoint, Metric, MetricData,
    MetricsData, NumberDataPoint, PointHeader, ResourceMetrics, ScopeMetrics, Sum, SummaryDataPoint,
};
use wire::series::START_AGE_MAX_MS;

/// Points of one export can differ in their times by this much.
const COLLECTION_MS: i64 = 1000;

/// The zeros of a request.
#[derive(Debug, Default)]
pub struct Zeros<'a> {
    /// Zeros at the start times of their counters.
    pub stated: MetricsData<'a>,
    /// Zeros at the time of the previous export, which did not have these counters yet. Many SDKs give every counter the start time of the
    /// process, and a zero at that time would fall before the query window. Another node may already have received the counter, so a zero
    /// must not be stored if its series has an earlier sample at or after `inferred_since_ms`.
    pub inferred: MetricsData<'a>,
    pub inferred_since_ms: Option<i64>,
}

impl<'a> Zeros<'a> {
    /// Adds the zeros for the counters of `resource` that its `previous` export lacked.
    pub(super) fn add(
        &mut self,
        hasher: &Hasher,
        resource: &ResourceMetrics<'a>,
        export: &Export,
        previous: Option<&Export>,
    ) {
        if previous.is_some_and(|previous| previous.contents == export.contents) {
            return;
        }
        // `whole` is the previous export if it can prove that a counter was absent. It cannot if the current
        // export lacks some of its contents, because then an export was split or counters were renamed. Nor
        // can a resource's first export, which may be partial too.
        let whole = previous.filter(|previous| {
            previous.known_since_ms + COLLECTION_MS <= previous.time_ms
                && previous.time_ms < export.time_ms
                && previous.contents.iter().all(|hash| export.has(*hash))
        });
        // The time of the previous export, if it lies between the counter's start and this point.
        let absent_ms = |header: &PointHeader<'_>| {
            whole
                .map(|whole| whole.time_ms)
                .filter(|time_ms| (header.start_ms()..header.ts_ms()).contains(time_ms))
        };
        let is_new = |metric: u64, header: &PointHeader<'_>| {
            // A start time that equals the time of the point means that the true one is unknown.
            (1..header.time_ns).contains(&header.start_ns)
                && !header.has_no_value()
                && !previous.is_some_and(|previous| previous.has(hasher.counter(metric, header)))
        };
        let stated = zeroed(hasher, resource, &mut |metric, header| {
            let is_recent = header.ts_ms() - header.start_ms() <= START_AGE_MAX_MS
                || previous.is_some_and(|previous| previous.time_ms < header.start_ms());
            (is_recent && absent_ms(header).is_none() && is_new(metric, header))
                .then(|| header.start_ms().min(header.ts_ms() - 1))
        });
        self.stated.resources.extend(stated);
        let inferred = zeroed(hasher, resource, &mut |metric, header| {
            let zero_ms = absent_ms(header).filter(|_| is_new(metric, header))?;
            let since_ms = header.start_ms().max(zero_ms - MEMORY_MS);
            self.inferred_since_ms =
                Some(self.inferred_since_ms.map_or(since_ms, |other| other.min(since_ms)));
            Some(zero_ms)
        });
        self.inferred.resources.extend(inferred);
    }
}

/// A function that gets a metric's hash and a point, and returns the time of the point's zero in Unix
/// milliseconds, if it needs one.
type ZeroTime<'f> = &'f mut dyn FnMut(u64, &PointHeader<'_>) -> Option<i64>;

/// Copies the counters for which `zero_ms` returns a time, setting their timestamp to that time and their value to zero.
fn zeroed<'a>(
    hasher: &Hasher,
    resource: &ResourceMetrics<'a>,
    zero_ms: ZeroTime<'_>,
) -> Option<ResourceMetrics<'a>> {
    let mut scopes = Vec::new();
    for scope in &resource.scopes {
        let mut metrics = Vec::new();
        for metric in scope.metrics.iter().filter(|metric| counts_from_start(scope, metric)) {
            let hash = hasher.metric(scope, metric);
            let data = zeroed_points(&metric.data, &mut |header| {
                let time_ns = u64::try_from(zero_ms(hash, header)?).ok()? * 1_000_000;
                Some(PointHeader { time_ns, ..header.clone() })
            });
            if data.point_count() > 0 {
                metrics.push(Metric {
                    name: metric.name.clone(),
                    unit: metric.unit.clone(),
                    data,
                    ..Metric::default()
                });
            }
        }
        if !metrics.is_empty() {
            scopes.push(ScopeMetrics {
                scope: scope.scope.clone(),
                schema_url: scope.schema_url.clone(),
                metrics,
            });
        }
    }
    (!scopes.is_empty()).then(|| ResourceMetrics { attributes: resource.attributes.clone(), scopes })
}

/// Returns a zero for each point of `data` for which `zero_header` returns a header. A point that is still at
/// 0 needs no zero.
fn zeroed_points<'a>(
    data: &MetricData<'a>,
    zero_header: &mut dyn FnMut(&PointHeader<'a>) -> Option<PointHeader<'a>>,
) -> MetricData<'a> {
    fn cumulative<P>(points: impl Iterator<Item = P>) -> DataPoints<P> {
        DataPoints { points: points.collect(), temporality: CUMULATIVE }
    }
    match data {
        MetricData::None | MetricData::Gauge(_) => MetricData::None,
        MetricData::Sum(sum) => {
            let points = sum.points.points.iter().filter(|point| point.value > 0.0).filter_map(|point| {
                Some(NumberDataPoint { header: zero_header(&point.header)?, ..NumberDataPoint::default() })
            });
            MetricData::Sum(Sum { points: cumulative(points), is_monotonic: true })
        }
        MetricData::Histogram(histogram) => {
            let points = histogram.points.iter().filter(|point| point.count > 0).filter_map(|point| {
                Some(HistogramDataPoint {
                    header: zero_header(&point.header)?,
                    sum: point.sum.map(|_| 0.0),
                    bucket_counts: vec![0; point.bucket_counts.len()],
                    explicit_bounds: point.explicit_bounds.clone(),
                    ..HistogramDataPoint::default()
                })
            });
            MetricData::Histogram(cumulative(points))
        }
        MetricData::ExponentialHistogram(histogram) => {
            let points = histogram.points.iter().filter(|point| point.count > 0).filter_map(|point| {
                Some(ExponentialHistogramDataPoint {
                    header: zero_header(&point.header)?,
                    scale: point.scale,
                    zero_threshold: point.zero_threshold,
                    ..ExponentialHistogramDataPoint::default()
                })
            });
            MetricData::ExponentialHistogram(cumulative(points))
        }
        MetricData::Summary(points) => {
            let points = points.iter().filter(|point| point.count > 0).filter_map(|point| {
                Some(SummaryDataPoint { header: zero_header(&point.header)?, ..SummaryDataPoint::default() })
            });
            MetricData::Summary(points.collect())
        }
    }
}
