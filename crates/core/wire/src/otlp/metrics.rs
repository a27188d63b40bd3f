//! OTLP metrics: decoded from protobuf or JSON and translated into series of Prometheus.

pub mod json;
pub mod json_to_proto;
mod name;
pub mod proto;
pub mod proto_to_json;
pub mod translate;

use crate::otlp::Scope;
use crate::otlp::value::KeyValue;
use std::borrow::Cow;

/// A decoded `ExportMetricsServiceRequest`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct MetricsData<'a> {
    /// Metrics grouped by resource.
    pub resources: Vec<ResourceMetrics<'a>>,
}

/// Metrics of one resource.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ResourceMetrics<'a> {
    /// Attributes of the resource.
    pub attributes: Vec<KeyValue<'a>>,
    /// Metrics grouped by instrumentation scope.
    pub scopes: Vec<ScopeMetrics<'a>>,
}

/// Metrics of one instrumentation scope.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ScopeMetrics<'a> {
    /// The scope.
    pub scope: Scope<'a>,
    /// URL of the semantic conventions that the metrics follow.
    pub schema_url: Cow<'a, [u8]>,
    /// Metrics.
    pub metrics: Vec<Metric<'a>>,
}

/// A metric with its data points.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Metric<'a> {
    /// Name of the metric.
    pub name: Cow<'a, [u8]>,
    /// Description.
    pub description: Cow<'a, [u8]>,
    /// Unit in the notation of UCUM, such as `By` or `ms`.
    pub unit: Cow<'a, [u8]>,
    /// Data points.
    pub data: MetricData<'a>,
    /// Further data points, which could not be decoded.
    pub invalid_points: crate::error::InvalidItems,
}

/// Data points of a metric by its type.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum MetricData<'a> {
    /// A type that this program does not know.
    #[default]
    None,
    /// Current values.
    Gauge(Vec<NumberDataPoint<'a>>),
    /// Sums of measurements.
    Sum(Sum<'a>),
    /// Histograms with explicit bucket bounds.
    Histogram(DataPoints<HistogramDataPoint<'a>>),
    /// Histograms with exponential bucket bounds.
    ExponentialHistogram(DataPoints<ExponentialHistogramDataPoint<'a>>),
    /// Quantiles that the sender computed.
    Summary(Vec<SummaryDataPoint<'a>>),
}

/// Data points of a sum.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Sum<'a> {
    /// Data points.
    pub points: DataPoints<NumberDataPoint<'a>>,
    /// Whether the sum only grows. It is a counter then.
    pub is_monotonic: bool,
}

/// Data points with their aggregation temporality.
#[derive(Clone, Debug, PartialEq)]
pub struct DataPoints<P> {
    /// Data points.
    pub points: Vec<P>,
    /// `AggregationTemporality`: 1 ([`DELTA`]) when each point counts since the previous one, 2 ([`CUMULATIVE`]) when all count
    /// since the start.
    pub temporality: i32,
}

/// Temporality of points that each count since the previous one.
pub const DELTA: i32 = 1;
/// Temporality of points that count since the start.
pub const CUMULATIVE: i32 = 2;

impl<P> Default for DataPoints<P> {
    fn default() -> Self {
        Self { points: Vec::new(), temporality: 0 }
    }
}

/// Fields that data points of all types have.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct PointHeader<'a> {
    /// Attributes of the point.
    pub attributes: Vec<KeyValue<'a>>,
    /// Unix nanoseconds from which the point counts; 0 if the sender does not know.
    pub start_ns: u64,
    /// Unix nanoseconds.
    pub time_ns: u64,
    /// `DataPointFlags`.
    pub flags: u32,
}

impl PointHeader<'_> {
    /// Whether the point has no value and marks the end of its series (`DATA_POINT_FLAGS_NO_RECORDED_VALUE_MASK`).
    pub fn has_no_value(&self) -> bool {
        self.flags & 1 == 1
    }

    /// Unix milliseconds.
    pub fn ts_ms(&self) -> i64 {
        (self.time_ns / 1_000_000) as i64
    }

    /// Unix milliseconds from which the point counts; 0 if the sender does not know.
    pub fn start_ms(&self) -> i64 {
        (self.start_ns / 1_000_000) as i64
    }
}

/// A data point of a gauge or sum.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct NumberDataPoint<'a> {
    /// Attributes, time and flags.
    pub header: PointHeader<'a>,
    /// The value.
    pub value: f64,
    /// Exemplars.
    pub exemplars: Vec<PointExemplar<'a>>,
}

/// A data point of a histogram with explicit bucket bounds.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct HistogramDataPoint<'a> {
    /// Attributes, time and flags.
    pub header: PointHeader<'a>,
    /// Number of observations.
    pub count: u64,
    /// Sum of all observations.
    pub sum: Option<f64>,
    /// Observations in each bucket. There is one bucket more than bounds.
    pub bucket_counts: Vec<u64>,
    /// Upper bounds of the buckets, ascending, without +Inf.
    pub explicit_bounds: Vec<f64>,
    /// Exemplars.
    pub exemplars: Vec<PointExemplar<'a>>,
}

/// A data point of a histogram with exponential bucket bounds: neighbouring bounds differ by the factor 2^(2^-scale).
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ExponentialHistogramDataPoint<'a> {
    /// Attributes, time and flags.
    pub header: PointHeader<'a>,
    /// Number of observations.
    pub count: u64,
    /// Sum of all observations.
    pub sum: Option<f64>,
    /// Resolution of the buckets.
    pub scale: i32,
    /// Observations in the zero bucket.
    pub zero_count: u64,
    /// Largest absolute value that the zero bucket counts.
    pub zero_threshold: f64,
    /// Buckets of positive values.
    pub positive: ExponentialBuckets,
    /// Buckets of negative values.
    pub negative: ExponentialBuckets,
    /// Exemplars.
    pub exemplars: Vec<PointExemplar<'a>>,
}

/// Neighbouring buckets of an exponential histogram.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ExponentialBuckets {
    /// Index of the first bucket.
    pub offset: i32,
    /// Observations in each bucket.
    pub counts: Vec<u64>,
}

/// A data point of a summary.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SummaryDataPoint<'a> {
    /// Attributes, time and flags.
    pub header: PointHeader<'a>,
    /// Number of observations.
    pub count: u64,
    /// Sum of all observations.
    pub sum: f64,
    /// Quantiles (0 to 1) and their values.
    pub quantiles: Vec<(f64, f64)>,
}

/// An exemplar of a data point.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct PointExemplar<'a> {
    /// Unix nanoseconds.
    pub time_ns: u64,
    /// The observed value.
    pub value: f64,
    /// Attributes of the observation that the data point does not have.
    pub attributes: Vec<KeyValue<'a>>,
    /// Trace of the observation; all zero when there is none.
    pub trace_id: [u8; 16],
    /// Span of the observation; all zero when there is none.
    pub span_id: [u8; 8],
}

impl MetricData<'_> {
    /// Number of data points.
    pub fn point_count(&self) -> usize {
        match self {
            Self::None => 0,
            Self::Gauge(points) => points.len(),
            Self::Sum(sum) => sum.points.points.len(),
            Self::Histogram(histogram) => histogram.points.len(),
            Self::ExponentialHistogram(histogram) => histogram.points.len(),
            Self::Summary(points) => points.len(),
        }
    }

    /// Headers of all data points.
    pub fn headers(&self) -> Box<dyn Iterator<Item = &PointHeader<'_>> + '_> {
        match self {
            Self::None => Box::new(std::iter::empty()),
            Self::Gauge(points) => Box::new(points.iter().map(|point| &point.header)),
            Self::Sum(sum) => Box::new(sum.points.points.iter().map(|point| &point.header)),
            Self::Histogram(histogram) => Box::new(histogram.points.iter().map(|point| &point.header)),
            Self::ExponentialHistogram(histogram) => {
                Box::new(histogram.points.iter().map(|point| &point.header))
            }
            Self::Summary(points) => Box::new(points.iter().map(|point| &point.header)),
        }
    }
}

#[cfg(test)]
mod tests;
