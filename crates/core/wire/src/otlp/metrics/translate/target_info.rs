//! The series `target_info`, whose labels are the attributes of a resource. Queries join it with other series by `job` and
//! `instance`.

use crate::error::WireError;
use crate::otlp::metrics::translate::TranslationOptions;
use crate::otlp::metrics::translate::labels::{new_series, shorten_values, to_labels};
use crate::otlp::metrics::translate::resource::{IDENTIFYING, ResourceLabels};
use crate::otlp::metrics::{PointHeader, ResourceMetrics};
use crate::series::{MetricMetadata, MetricType, SeriesVisitor};
use std::borrow::Cow;

/// Time between two samples of `target_info`. It is half of the lookback of PromQL, so that queries find a sample for every
/// data point.
const STEP_MS: i64 = 150_000;

/// Maximum number of samples per resource. When the data points span more time, only the last sample is written.
const SAMPLES_MAX: i64 = 1000;

/// Writes `target_info` for the time of the resource's data points. Its value is always 1. A resource without `job` and
/// `instance`, or without further attributes, has none.
pub(super) fn target_info(
    resource: &ResourceMetrics<'_>,
    resource_labels: &ResourceLabels<'_>,
    options: &TranslationOptions,
    visitor: &mut impl SeriesVisitor,
) -> Result<(), WireError> {
    let others = resource.attributes.iter().filter(|pair| !IDENTIFYING.contains(&pair.key.as_ref()));
    let ResourceLabels { job, instance, .. } = resource_labels;
    if (job.is_none() && instance.is_none()) || others.clone().next().is_none() {
        return Ok(());
    }
    let metrics = resource.scopes.iter().flat_map(|scope| &scope.metrics);
    let times = metrics.flat_map(|metric| metric.data.headers()).map(PointHeader::ts_ms);
    let Some((first, last)) = times.fold(None, |range: Option<(i64, i64)>, ts_ms| {
        Some(range.map_or((ts_ms, ts_ms), |(first, last)| (first.min(ts_ms), last.max(ts_ms))))
    }) else {
        return Ok(());
    };
    let labels = if options.has_identifying_attributes {
        to_labels(resource.attributes.iter(), options)
    } else {
        to_labels(others, options)
    };
    // The series is left out if an attribute has no usable name. The data points are stored, so this is no error.
    let Ok(mut labels) = labels else { return Ok(()) };
    for (name, value) in [(&b"job"[..], job), (b"instance", instance)] {
        labels.extend(value.as_deref().map(|value| (Cow::Borrowed(name), Cow::Borrowed(value))));
    }
    shorten_values(&mut labels, options);
    let mut series = new_series("target_info", &labels, None);
    if (last - first) / STEP_MS < SAMPLES_MAX {
        let steps = (first..last).step_by(STEP_MS as usize);
        series.floats.extend(steps.map(|ts_ms| (ts_ms, 1.0)));
    }
    series.floats.push((last, 1.0));
    let help = b"Target metadata";
    visitor.visit_metadata(MetricMetadata { name: b"target_info", kind: MetricType::Info, help, unit: b"" });
    visitor.visit_series(&series)
}
