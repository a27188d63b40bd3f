//! Converts OTLP metrics to Prometheus series as the Collector's remote write exporter and Alloy do.
//!
//! These exporters name metrics and labels differently from the server, whose `to_series` is reused for the
//! samples. `translate_metric` computes the real name and labels, replaces them with placeholders, and calls
//! `to_series`. `Renamer` then restores them in each resulting series: for a histogram `latency`, the series
//! `p_bucket{p="0"}` becomes `latency_bucket` with the labels of point 0.

use super::{Rows, SeriesRow};
use crate::client::naming::{self, CommonLabels, Conventions, LabelMap, Naming};
use model::Labels;
use std::sync::Arc;
use wire::WireError;
use wire::otlp::metrics::translate::{RejectedPoints, TranslationOptions, to_series};
use wire::otlp::metrics::{Metric, MetricData, MetricsData, PointHeader, ResourceMetrics};
use wire::otlp::value::{AnyValue, KeyValue};
use wire::series::{METRIC_NAME, MetricDescription, MetricMetadata, Series, SeriesVisitor};

/// Name of every metric during [`to_series`], which applies the server's naming rules. [`Renamer`] then puts
/// in the real name, which follows the exporter's rules.
const PLACEHOLDER_NAME: &[u8] = b"p";
/// Key of the only attribute of a point during [`to_series`]. Its value is the index of the point, by which
/// [`Renamer`] finds the real labels.
const POINT_INDEX: &[u8] = b"p";

/// Settings of one of these exporters.
#[derive(Debug)]
pub struct SeriesExporter {
    pub naming: Naming,
    pub has_target_info: bool,
    pub has_scope_info: bool,
    pub keeps_identifying: bool,
    pub sends_metadata: bool,
}

/// Replaces the placeholders in the series of one metric.
struct Renamer<'r> {
    name: &'r str,
    /// Labels of the points, by their indexes.
    labels: Vec<LabelMap<'r>>,
    sends_metadata: bool,
    description: Option<Arc<MetricDescription>>,
    rows: &'r mut Rows,
}

/// Ignores all series, for a pass that only collects the reasons for rejected points.
struct DiscardSeries;

impl SeriesExporter {
    /// Adds the series of `data` to `rows`.
    pub(super) fn translate(
        &self,
        data: MetricsData<'_>,
        now_ns: i64,
        rows: &mut Rows,
    ) -> Result<RejectedPoints, WireError> {
        let mut rejected = RejectedPoints::default();
        for mut resource in data.resources {
            self.add_info(&resource, now_ns, rows);
            for scope in &mut resource.scopes {
                let metrics = std::mem::take(&mut scope.metrics);
                let common = self.naming.common_labels(&resource.attributes, scope);
                for metric in metrics {
                    rejected.merge(self.translate_metric(metric, &common, rows)?);
                }
            }
        }
        Ok(rejected)
    }

    /// Adds the series of `metric` to `rows`. The result has reasons only if a point was rejected.
    fn translate_metric(
        &self,
        mut metric: Metric<'_>,
        common: &CommonLabels<'_>,
        rows: &mut Rows,
    ) -> Result<RejectedPoints, WireError> {
        let Some(name) = self.naming.metric_name(&metric) else {
            let count = metric.data.point_count() as u64;
            let reason = (count > 0).then(|| "the name of a metric has no letter or digit".to_owned());
            return Ok(RejectedPoints { count, reasons: reason.into_iter().collect() });
        };
        let attributes = number_points(&mut metric.data);
        let labels = attributes.iter().map(|own| self.naming.point_labels(common, own)).collect();
        let sends_metadata = self.sends_metadata;
        let mut renamer = Renamer { name: &name, labels, sends_metadata, description: None, rows };
        let mut request = naming::alone(Metric { name: PLACEHOLDER_NAME.into(), ..metric });
        let options = TranslationOptions::default();
        let count = to_series(&request, &options, &mut renamer)?.count;
        if count == 0 {
            return Ok(RejectedPoints::default());
        }
        // The reasons quote the name of the metric, so a second pass collects them under the real name.
        request.resources[0].scopes[0].metrics[0].name = name.as_bytes().to_vec().into();
        let reasons = to_series(&request, &options, &mut DiscardSeries)?.reasons;
        Ok(RejectedPoints { count, reasons })
    }

    /// Adds `target_info` and `otel_scope_info`.
    fn add_info(&self, resource: &ResourceMetrics<'_>, now_ns: i64, rows: &mut Rows) {
        let is_alloy = self.naming.conventions == Conventions::Alloy;
        let metrics = resource.scopes.iter().flat_map(|scope| &scope.metrics);
        let ts_ms = if is_alloy {
            now_ns / 1_000_000
        } else {
            metrics.flat_map(|metric| metric.data.headers()).map(PointHeader::ts_ms).max().unwrap_or(0)
        };
        let mut add = |name: &str, labels: &LabelMap<'_>| {
            let labels = with(labels, &[("__name__", &self.naming.in_namespace(name))]);
            rows.rows.push(SeriesRow { labels, floats: vec![(ts_ms, 1.0)], ..SeriesRow::default() });
        };
        let target = self.naming.target_labels(&resource.attributes, self.keeps_identifying);
        let is_identified = target.contains_key("job") || target.contains_key("instance");
        if self.has_target_info
            && ts_ms > 0
            && (is_alloy || (is_identified && naming::is_described(&resource.attributes)))
        {
            add("target_info", &target);
        }
        for scope in resource.scopes.iter().map(|scope| &scope.scope).filter(|_| self.has_scope_info) {
            let mut labels = naming::identity(&resource.attributes);
            labels.insert("otel_scope_name".into(), String::from_utf8_lossy(&scope.name));
            labels.insert("otel_scope_version".into(), String::from_utf8_lossy(&scope.version));
            labels.extend(self.naming.labels(scope.attributes.iter()));
            add("otel_scope_info", &labels);
        }
    }
}

/// Replaces the attributes of each point by its index, and returns the original attributes in that order.
fn number_points<'a>(data: &mut MetricData<'a>) -> Vec<Vec<KeyValue<'a>>> {
    let mut all = Vec::new();
    let mut take = |header: &mut PointHeader<'a>| {
        let number = KeyValue { key: POINT_INDEX.into(), value: AnyValue::Int(all.len() as i64) };
        all.push(std::mem::replace(&mut header.attributes, vec![number]));
    };
    match data {
        MetricData::None => {}
        MetricData::Gauge(points) => points.iter_mut().for_each(|point| take(&mut point.header)),
        MetricData::Sum(sum) => sum.points.points.iter_mut().for_each(|point| take(&mut point.header)),
        MetricData::Histogram(own) => own.points.iter_mut().for_each(|point| take(&mut point.header)),
        MetricData::ExponentialHistogram(own) => {
            own.points.iter_mut().for_each(|point| take(&mut point.header));
        }
        MetricData::Summary(points) => points.iter_mut().for_each(|point| take(&mut point.header)),
    }
    all
}

/// Combines `labels` with `more`, and omits labels with an empty value.
fn with(labels: &LabelMap<'_>, more: &[(&str, &str)]) -> Labels {
    let pairs = labels.iter().map(|(name, value)| (&**name, &**value));
    Labels::from_pairs(pairs.chain(more.iter().copied()).filter(|(_, value)| !value.is_empty()))
}

impl SeriesVisitor for Renamer<'_> {
    fn visit_series(&mut self, series: &Series<'_>) -> Result<(), WireError> {
        let get = |wanted: &[u8]| {
            let found = series.labels.iter().find(|(name, _)| *name == wanted);
            found.and_then(|(_, value)| std::str::from_utf8(value).ok()).unwrap_or_default()
        };
        let name = [self.name, get(METRIC_NAME).get(PLACEHOLDER_NAME.len()..).unwrap_or_default()].concat();
        if let Some(labels) = get(POINT_INDEX).parse().ok().and_then(|at: usize| self.labels.get(at)) {
            let labels =
                with(labels, &[("__name__", &name), ("le", get(b"le")), ("quantile", get(b"quantile"))]);
            self.rows.add(series, labels, self.description.clone());
        }
        Ok(())
    }

    fn visit_metadata(&mut self, metadata: MetricMetadata<'_>) {
        if self.sends_metadata {
            let [help, unit] =
                [metadata.help, metadata.unit].map(|text| String::from_utf8_lossy(text).into_owned());
            let unit = crate::graph::metrics::unit_word(&unit).to_owned();
            self.description = Some(Arc::new(MetricDescription {
                name: self.name.to_owned(),
                kind: metadata.kind,
                help,
                unit,
            }));
        }
    }
}

impl SeriesVisitor for DiscardSeries {
    fn visit_series(&mut self, _: &Series<'_>) -> Result<(), WireError> {
        Ok(())
    }

    fn visit_metadata(&mut self, _: MetricMetadata<'_>) {}
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::graph::series::SeriesOptions;
    use wire::otlp::metrics::{DataPoints, NumberDataPoint, Sum};

    /// A sum with one point, which is rejected because it has no temporality.
    fn rejected_sum(name: &str) -> Metric<'_> {
        let points = DataPoints { points: vec![NumberDataPoint::default()], ..DataPoints::default() };
        let data = MetricData::Sum(Sum { points, is_monotonic: false });
        Metric { name: name.as_bytes().into(), data, ..Metric::default() }
    }

    #[test]
    fn the_reasons_of_all_rejected_metrics_are_kept() {
        let options = SeriesOptions::new(&serde_json::json!({"conventions": "collector"})).unwrap();
        let exporter = options.exporter.unwrap();
        let mut data = naming::alone(rejected_sum("first"));
        data.resources[0].scopes[0].metrics.extend([rejected_sum("second"), rejected_sum("first")]);
        let mut rows = Rows::default();
        let rejected = exporter.translate(data, 0, &mut rows).unwrap();
        assert_eq!((rejected.count, rejected.reasons.len()), (3, 2), "{rejected:?}");
        assert!(rejected.reasons[0].starts_with("metric \"first\""), "{rejected:?}");
        assert!(rejected.reasons[1].starts_with("metric \"second\""), "{rejected:?}");
        assert!(rows.rows.is_empty());
    }
}
