//! Translation of OTLP metrics into series, by the rules of Prometheus' OTLP receiver.
//!
//! Attributes of data points become labels. The labels `job` and `instance` come from attributes of the resource; its other attributes
//! become labels of the series `target_info`. Prometheus counters are cumulative, so series with delta temporality are marked to be
//! accumulated.
//!
//! These rules merge series that differ in OTLP. [`TranslationOptions::keeps_series_apart`] adds the rules that prevent this.

mod exemplar;
mod labels;
mod native_histogram;
mod resource;
mod target_info;

use crate::error::WireError;
use crate::otlp::metrics::name::{TypeSuffix, loses_word, metric_name, utf8_metric_name};
use crate::otlp::metrics::translate::exemplar::{TranslatedExemplar, translate_exemplars};
use crate::otlp::metrics::translate::labels::{LabelMap, ScopeContext, new_series, scope_labels};
use crate::otlp::metrics::translate::native_histogram::native_histogram;
use crate::otlp::metrics::translate::resource::ResourceLabels;
use crate::otlp::metrics::translate::target_info::target_info;
use crate::otlp::metrics::{
    CUMULATIVE, DELTA, ExponentialHistogramDataPoint, HistogramDataPoint, Metric, MetricData, MetricsData,
    NumberDataPoint, PointHeader, SummaryDataPoint,
};
use crate::series::{Exemplar, MetricMetadata, MetricType, START_AGE_MAX_MS, Series, SeriesVisitor};
use model::sample::STALE_BITS;

/// Options of the translation. They correspond to settings of Prometheus and Mimir.
#[derive(Clone, Debug, Default)]
pub struct TranslationOptions {
    /// Whether names of metrics end with their unit and type, such as `_seconds` and `_total`.
    pub has_suffixes: bool,
    /// Whether names of metrics and labels keep characters such as dots.
    pub keeps_utf8: bool,
    /// Attributes of resources that become labels of all series.
    pub promoted_attributes: Vec<String>,
    /// Whether `target_info` also has the attributes that make up `job` and `instance`.
    pub has_identifying_attributes: bool,
    /// Whether name, version and attributes of the scope become labels of all series.
    pub has_scope_labels: bool,
    /// Whether the translation departs from Prometheus where its rules would merge distinct series. A resource without an instance ID gets
    /// a derived one, the attributes that say where it runs become labels, non-ASCII words in names are kept, and a point keeps its own
    /// `job` and `instance` with the prefix `exported_`.
    pub keeps_series_apart: bool,
    /// Length in bytes to which longer values of labels are shortened.
    pub value_bytes_max: Option<usize>,
}

impl TranslationOptions {
    /// Whether the name of this metric or attribute keeps its characters.
    fn keeps_name(&self, name: &[u8]) -> bool {
        self.keeps_utf8 || (self.keeps_series_apart && loses_word(name))
    }
}

/// Data points that cannot be translated.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RejectedPoints {
    /// Number of data points.
    pub count: u64,
    /// Distinct reasons, at most `REASONS_MAX`.
    pub reasons: Vec<String>,
}

/// Maximum number of reasons in a response.
const REASONS_MAX: usize = 20;

impl RejectedPoints {
    fn add(&mut self, count: u64, metric: &Metric<'_>, reason: &str) {
        self.count += count;
        self.add_reason(format!("metric {:?}: {reason}", String::from_utf8_lossy(&metric.name)));
    }

    /// Adds the count and the reasons of `other`.
    pub fn merge(&mut self, other: Self) {
        self.count += other.count;
        for reason in other.reasons {
            self.add_reason(reason);
        }
    }

    fn add_reason(&mut self, reason: String) {
        if self.reasons.len() < REASONS_MAX && !self.reasons.contains(&reason) {
            self.reasons.push(reason);
        }
    }
}

/// Translates `metrics` and passes the series to `visitor`.
///
/// # Errors
/// Errors of the visitor.
pub fn to_series(
    metrics: &MetricsData<'_>,
    options: &TranslationOptions,
    visitor: &mut impl SeriesVisitor,
) -> Result<RejectedPoints, WireError> {
    let mut rejected = RejectedPoints::default();
    for resource in &metrics.resources {
        let resource_labels = ResourceLabels::new(resource, options);
        for scope in &resource.scopes {
            let scope_labels =
                if options.has_scope_labels { scope_labels(scope, options) } else { Vec::new() };
            let context =
                ScopeContext { options, resource_labels: &resource_labels, scope_labels: &scope_labels };
            let rejected = &mut rejected;
            let mut translator = Translator { context, is_delta: false, visitor, rejected };
            scope.metrics.iter().try_for_each(|metric| translator.metric(metric))?;
        }
        target_info(resource, &resource_labels, options, visitor)?;
    }
    Ok(rejected)
}

/// Translates the metrics of one scope.
struct Translator<'m, V> {
    context: ScopeContext<'m>,
    /// Whether the current metric has delta temporality.
    is_delta: bool,
    visitor: &'m mut V,
    rejected: &'m mut RejectedPoints,
}

/// Result for a data point. The outer error comes from the visitor and ends the translation; the inner error is the reason for which the
/// data point alone is rejected.
type PointResult = Result<base::Result<()>, WireError>;

impl<V: SeriesVisitor> Translator<'_, V> {
    fn metric(&mut self, metric: &Metric<'_>) -> Result<(), WireError> {
        if let Some(error) = &metric.invalid_points.first_error {
            self.rejected.add(metric.invalid_points.count, metric, &error.to_string());
        }
        let (kind, type_suffix) = types(&metric.data);
        let options = self.context.options;
        let translate = if options.keeps_name(&metric.name) { utf8_metric_name } else { metric_name };
        let name = translate(&metric.name, &metric.unit, type_suffix, options.has_suffixes);
        let (name, reason) = match name {
            Some(name) if is_cumulative(&metric.data) || can_add_up(&metric.data) => (name, None),
            Some(name) => (name, Some(NOT_CUMULATIVE)),
            None => (String::new(), Some("the name has no letter or digit")),
        };
        if let Some(reason) = reason {
            self.rejected.add(metric.data.point_count() as u64, metric, reason);
            return Ok(());
        }
        self.is_delta = !is_cumulative(&metric.data);
        let help = metric.description.as_ref();
        let unit = metric.unit.as_ref();
        self.visitor.visit_metadata(MetricMetadata { name: name.as_bytes(), kind, help, unit });
        match &metric.data {
            MetricData::None => Ok(()),
            MetricData::Gauge(points) => {
                self.each_point(metric, points, |translator, point| translator.number(&name, point))
            }
            MetricData::Sum(sum) => self
                .each_point(metric, &sum.points.points, |translator, point| translator.number(&name, point)),
            MetricData::Histogram(histogram) => {
                self.each_point(metric, &histogram.points, |translator, point| {
                    translator.histogram(&name, point)
                })
            }
            MetricData::ExponentialHistogram(histogram) => {
                self.each_point(metric, &histogram.points, |translator, point| {
                    translator.exponential_histogram(&name, point)
                })
            }
            MetricData::Summary(points) => {
                self.each_point(metric, points, |translator, point| translator.summary(&name, point))
            }
        }
    }

    fn each_point<P>(
        &mut self,
        metric: &Metric<'_>,
        points: &[P],
        translate: impl Fn(&mut Self, &P) -> PointResult,
    ) -> Result<(), WireError> {
        for point in points {
            if let Err(reason) = translate(self, point)? {
                self.rejected.add(1, metric, reason.message());
            }
        }
        Ok(())
    }

    fn number(&mut self, name: &str, point: &NumberDataPoint<'_>) -> PointResult {
        let labels = match self.context.labels(&point.header) {
            Ok(labels) => labels,
            Err(reason) => return Ok(Err(reason)),
        };
        let exemplars = translate_exemplars(&point.exemplars);
        let mut series = new_series(name, &labels, None);
        self.add_sample(&mut series, &point.header, point.value);
        series.exemplars = exemplars.iter().map(TranslatedExemplar::as_exemplar).collect();
        self.visitor.visit_series(&series).map(Ok)
    }

    /// A classic histogram of Prometheus: the series `_sum`, `_count` and, for each bound, `_bucket` with a cumulative count.
    fn histogram(&mut self, name: &str, point: &HistogramDataPoint<'_>) -> PointResult {
        let labels = match self.context.labels(&point.header) {
            Ok(labels) => labels,
            Err(reason) => return Ok(Err(reason)),
        };
        let exemplars = translate_exemplars(&point.exemplars);
        let mut exemplars: Vec<Exemplar<'_>> =
            exemplars.iter().map(TranslatedExemplar::as_exemplar).collect();
        self.count_and_sum(name, &labels, &point.header, point.count, point.sum)?;
        let name = format!("{name}_bucket");
        // OTLP counts each bucket separately, while Prometheus buckets are cumulative. The `+Inf` bucket has
        // the total count.
        let last_bucket = (f64::INFINITY, point.count);
        let mut total = 0u64;
        let buckets = point.explicit_bounds.iter().zip(&point.bucket_counts).map(|(bound, count)| {
            total = total.wrapping_add(*count);
            (*bound, total)
        });
        for (bound, count) in buckets.chain([last_bucket]) {
            let le = if bound == f64::INFINITY { "+Inf".to_owned() } else { bound.to_string() };
            let mut series = new_series(&name, &labels, Some(("le", &le)));
            self.add_sample(&mut series, &point.header, count as f64);
            // An exemplar belongs to the first bucket whose bound is not below its value.
            series.exemplars = exemplars.extract_if(.., |exemplar| exemplar.value <= bound).collect();
            self.visitor.visit_series(&series)?;
        }
        Ok(Ok(()))
    }

    fn count_and_sum(
        &mut self,
        name: &str,
        labels: &LabelMap<'_>,
        header: &PointHeader<'_>,
        count: u64,
        sum: Option<f64>,
    ) -> Result<(), WireError> {
        for (suffix, value) in [("_sum", sum), ("_count", Some(count as f64))] {
            let Some(value) = value else { continue };
            let name = format!("{name}{suffix}");
            let mut series = new_series(&name, labels, None);
            self.add_sample(&mut series, header, value);
            self.visitor.visit_series(&series)?;
        }
        Ok(())
    }

    fn exponential_histogram(
        &mut self,
        name: &str,
        point: &ExponentialHistogramDataPoint<'_>,
    ) -> PointResult {
        let labels = self.context.labels(&point.header);
        let (labels, histogram) = match labels.and_then(|labels| Ok((labels, native_histogram(point)?))) {
            Ok(both) => both,
            Err(reason) => return Ok(Err(reason)),
        };
        let exemplars = translate_exemplars(&point.exemplars);
        let mut series = new_series(name, &labels, None);
        series.histograms.push((point.header.ts_ms(), histogram));
        self.add_temporality(&mut series, &point.header);
        series.exemplars = exemplars.iter().map(TranslatedExemplar::as_exemplar).collect();
        self.visitor.visit_series(&series).map(Ok)
    }

    /// Adds the sample of a data point to `series`: `value`, or the marker for the end of the series.
    fn add_sample(&self, series: &mut Series<'_>, header: &PointHeader<'_>, value: f64) {
        let value = if header.has_no_value() { stale_marker() } else { value };
        series.floats.push((header.ts_ms(), value));
        self.add_temporality(series, header);
    }

    fn add_temporality(&self, series: &mut Series<'_>, header: &PointHeader<'_>) {
        if self.is_delta {
            series.is_delta = true;
            // `add_start` ignores a start that is more than [`START_AGE_MAX_MS`] before the point, so the
            // start of a longer interval is moved up to that age. If the start were ignored, the first delta
            // of a series would be lost.
            let earliest_ms = if header.start_ns > 0 { header.ts_ms() - START_AGE_MAX_MS } else { 0 };
            series.add_start(header.start_ms().max(earliest_ms), header.ts_ms());
        }
    }

    fn summary(&mut self, name: &str, point: &SummaryDataPoint<'_>) -> PointResult {
        let labels = match self.context.labels(&point.header) {
            Ok(labels) => labels,
            Err(reason) => return Ok(Err(reason)),
        };
        self.count_and_sum(name, &labels, &point.header, point.count, Some(point.sum))?;
        for (quantile, value) in &point.quantiles {
            let quantile = quantile.to_string();
            let mut series = new_series(name, &labels, Some(("quantile", &quantile)));
            self.add_sample(&mut series, &point.header, *value);
            self.visitor.visit_series(&series)?;
        }
        Ok(Ok(()))
    }
}

const NOT_CUMULATIVE: &str = "its aggregation temporality is not cumulative; send it as cumulative, for example through \
                              the processor deltatocumulative";

/// Prometheus' staleness marker, which ends a series.
fn stale_marker() -> f64 {
    f64::from_bits(STALE_BITS)
}

fn is_cumulative(data: &MetricData<'_>) -> bool {
    match data {
        MetricData::Sum(sum) => sum.points.temporality == CUMULATIVE,
        MetricData::Histogram(histogram) => histogram.temporality == CUMULATIVE,
        MetricData::ExponentialHistogram(histogram) => histogram.temporality == CUMULATIVE,
        MetricData::None | MetricData::Gauge(_) | MetricData::Summary(_) => true,
    }
}

/// Whether points with delta temporality can be added up to a counter.
fn can_add_up(data: &MetricData<'_>) -> bool {
    match data {
        MetricData::Sum(sum) => sum.is_monotonic && sum.points.temporality == DELTA,
        MetricData::Histogram(histogram) => histogram.temporality == DELTA,
        MetricData::ExponentialHistogram(histogram) => histogram.temporality == DELTA,
        _ => false,
    }
}

/// The type of the metric in Prometheus, and the suffix of its name.
fn types(data: &MetricData<'_>) -> (MetricType, TypeSuffix) {
    match data {
        MetricData::None => (MetricType::Unknown, TypeSuffix::None),
        MetricData::Gauge(_) => (MetricType::Gauge, TypeSuffix::Ratio),
        MetricData::Sum(sum) if sum.is_monotonic => (MetricType::Counter, TypeSuffix::Total),
        MetricData::Sum(_) => (MetricType::Gauge, TypeSuffix::None),
        MetricData::Histogram(_) | MetricData::ExponentialHistogram(_) => {
            (MetricType::Histogram, TypeSuffix::None)
        }
        MetricData::Summary(_) => (MetricType::Summary, TypeSuffix::None),
    }
}
