//! Span metrics: calls, latencies and bytes by service, operation, kind and status.

use crate::access_labels::dimension_label;
use crate::attributes::{TYPE_SUFFIXES, attribute, cut, resource_attribute, set};
use crate::overflow::Subject;
use crate::series::{Family, SeriesTable};
use crate::settings::{Dimension, INTRINSIC_LABELS, Settings, label_name};
use model::span::{RESOURCE, SPAN_KINDS, STATUS_CODES, SpanHead};
use model::varint;
use model::{Labels, LabelsBuilder, LabelsRef, RowRef};
use std::borrow::Cow;
use std::sync::Arc;

/// Counter of spans.
pub const CALLS: &str = "traces_spanmetrics_calls_total";
/// Counter of their bytes.
pub const SIZE: &str = "traces_spanmetrics_size_total";
/// Histogram of their durations.
pub const LATENCY: &str = "traces_spanmetrics_latency";
/// Gauge with the attributes of resources.
pub const TARGET_INFO: &str = "traces_target_info";

/// First byte of the keys of span metrics.
const SPAN_KEY: u8 = 0;
/// First byte of the keys of [`TARGET_INFO`].
const TARGET_KEY: u8 = 1;

/// Resource of a stream, as far as metrics need it.
#[derive(Clone, Debug)]
pub struct ResourceLabels<'a> {
    /// Labels of the stream.
    pub labels: LabelsRef<'a>,
    /// Name of the service; empty if it has none.
    pub service: &'a str,
    /// The same name, for spans that wait for their counterpart.
    pub shared_service: Arc<str>,
    /// Labels by which access policies choose the stream.
    pub access: Labels,
}

impl<'a> ResourceLabels<'a> {
    /// The resource of a stream with `labels`.
    pub fn new(labels: LabelsRef<'a>, access: Labels) -> Self {
        let service = resource_attribute(labels, "service.name").unwrap_or("");
        Self { labels, service, shared_service: service.into(), access }
    }

    /// The value of the first of `names` that is present. Each name is looked up in the resource first, and
    /// then in the span's `metadata`.
    pub fn attribute(&self, metadata: LabelsRef<'a>, names: &[String]) -> Option<&'a str> {
        names
            .iter()
            .find_map(|name| resource_attribute(self.labels, name).or_else(|| attribute(metadata, name)))
    }
}

/// The values of the `job` and `instance` labels for a resource.
fn target<'a>(resource: &ResourceLabels<'a>) -> (String, &'a str) {
    let namespace = resource_attribute(resource.labels, "service.namespace").unwrap_or("");
    let job = match (namespace, resource.service) {
        (_, "") => String::new(),
        ("", service) => service.to_owned(),
        (namespace, service) => format!("{namespace}/{service}"),
    };
    (job, resource_attribute(resource.labels, "service.instance.id").unwrap_or(""))
}

/// Counts a span with the row `row` as `weight` spans. Its bytes count once, because they measure what is stored. `key` is a buffer.
pub fn observe(
    settings: &Settings,
    table: &mut SeriesTable,
    resource: &ResourceLabels<'_>,
    (span, row, weight): (&SpanHead<'_>, &RowRef<'_>, f64),
    now_ns: i64,
    key: &mut Vec<u8>,
) {
    let status = STATUS_CODES.get(usize::from(span.status)).copied().unwrap_or(STATUS_CODES[0]);
    let values = [
        resource.service,
        span.name,
        SPAN_KINDS.get(usize::from(span.kind)).copied().unwrap_or(SPAN_KINDS[0]),
        status,
        span.status_message,
    ];
    let intrinsic = || {
        let labels = INTRINSIC_LABELS.into_iter().zip(values).zip(settings.intrinsic);
        labels.filter(|(_, is_enabled)| *is_enabled).map(|(label, _)| label)
    };
    let dimensions = Vec::from_iter(settings.dimensions.iter().filter_map(|Dimension { names, label }| {
        let value = resource.attribute(row.metadata, names)?;
        Some((dimension_label(&table.access, &resource.access, label, value)?, value))
    }));
    key.clear();
    key.push(SPAN_KEY);
    intrinsic().for_each(|(_, value)| varint::put_bytes(key, cut(value).as_bytes()));
    if settings.target_info {
        let (job, instance) = target(resource);
        varint::put_bytes(key, cut(&job).as_bytes());
        varint::put_bytes(key, cut(instance).as_bytes());
    }
    end_key(key, &resource.access, &dimensions);
    let counters: &[_] = match (settings.calls, settings.size) {
        (true, true) => &[CALLS, SIZE],
        (true, false) => &[CALLS],
        (false, true) => &[SIZE],
        (false, false) => &[],
    };
    let histograms: &[_] = if settings.latency { &[LATENCY] } else { &[] };
    let subject = if status == "STATUS_CODE_ERROR" { Subject::FailedSpans } else { Subject::OtherSpans };
    let family = Family { counters, histograms, bounds: &settings.latency_bounds, is_gauge: false, subject };
    let group = table.group(key, &family, resource.service, settings.max_series, now_ns, |labels| {
        set_access(labels, &resource.access);
        intrinsic().for_each(|(label, value)| set(labels, label, value));
        dimensions.iter().for_each(|(label, value)| set(labels, label, value));
        if settings.target_info {
            let (job, instance) = target(resource);
            set(labels, "job", &job);
            set(labels, "instance", instance);
        }
    });
    if settings.calls {
        group.add(0, weight);
    }
    if settings.size {
        // The size counter follows the call counter, so its index is 1 if calls are counted and 0 otherwise.
        group.add(usize::from(settings.calls), (row.body.len() + row.metadata.bytes().len()) as f64);
    }
    let seconds = span.duration_ns.max(0) as f64 / 1e9;
    group.observe(0, (seconds, weight), &settings.latency_bounds, span.trace_id, now_ns);
}

/// Maps the stream label `name` of a resource attribute to its metric label name. Returns `None` for other labels, and for the attributes
/// that make up `job` and `instance`.
fn target_label(name: &str) -> Option<String> {
    let name = name.strip_prefix(RESOURCE)?;
    let name = TYPE_SUFFIXES.iter().find_map(|suffix| name.strip_suffix(suffix)).unwrap_or(name);
    let is_identity = matches!(name, "service.name" | "service.namespace" | "service.instance.id");
    (!is_identity && !name.is_empty()).then(|| label_name(name))
}

/// Sets the `traces_target_info` gauge, whose labels are the attributes of a resource. Does nothing if the
/// resource has no attributes besides those that make up `job` and `instance`, or if both of these labels are
/// empty.
pub fn observe_target(
    settings: &Settings,
    table: &mut SeriesTable,
    resource: &ResourceLabels<'_>,
    now_ns: i64,
    key: &mut Vec<u8>,
) {
    let (job, instance) = target(resource);
    let has_others = resource.labels.iter().any(|(name, _)| target_label(name).is_some());
    if !has_others || (job.is_empty() && instance.is_empty()) {
        return;
    }
    key.clear();
    key.push(TARGET_KEY);
    for (name, value) in resource.labels.iter() {
        varint::put_bytes(key, name.as_bytes());
        varint::put_bytes(key, cut(value).as_bytes());
    }
    let family = Family {
        counters: &[TARGET_INFO],
        histograms: &[],
        bounds: &[],
        is_gauge: true,
        subject: Subject::Target,
    };
    let group = table.group(key, &family, resource.service, settings.max_series, now_ns, |labels| {
        for (name, value) in resource.labels.iter() {
            if let Some(label) = target_label(name) {
                set(labels, &label, value);
            }
        }
        set_access(labels, &resource.access);
        set(labels, "job", &job);
        set(labels, "instance", instance);
    });
    group.set(0, 1.0);
}

/// Sets the labels of `access`.
pub fn set_access(labels: &mut LabelsBuilder, access: &Labels) {
    access.iter().for_each(|(name, value)| set(labels, name, value));
}

/// Ends the key of a group with its access labels and dimensions. They are sorted together, because a label can come from either,
/// and equal labels need equal keys.
pub fn end_key(key: &mut Vec<u8>, access: &Labels, dimensions: &[(Cow<'_, str>, &str)]) {
    let put = |(label, value): (&str, &str)| {
        varint::put_bytes(key, label.as_bytes());
        varint::put_bytes(key, cut(value).as_bytes());
    };
    if dimensions.is_empty() {
        return access.iter().for_each(put);
    }
    let mut all =
        Vec::from_iter(dimensions.iter().map(|(label, value)| (&**label, *value)).chain(access.iter()));
    all.sort_unstable();
    all.into_iter().for_each(put);
}
