//! The labels that distinguish the series of one resource from those of other resources.
//!
//! A series gets `job` from the service's name and namespace, `instance` from `service.instance.id`, and one
//! label for each promoted attribute. With `keeps_series_apart`, a resource without an instance id gets a
//! hash of its other attributes instead (`derived_instance`). If replicas would have identical attributes,
//! `process.creation.time` is added first, so that their hashes differ.

use crate::otlp::metrics::name::label_name;
use crate::otlp::metrics::translate::labels::LabelMap;
use crate::otlp::metrics::translate::{TranslationOptions, is_cumulative};
use crate::otlp::metrics::{MetricData, MetricsData, PointHeader, ResourceMetrics};
use crate::otlp::value::{AnyValue, KeyValue};
use crate::push::MetadataPair;
use std::borrow::Cow;
use std::hash::Hasher as _;

const SERVICE_NAME: &[u8] = b"service.name";
const SERVICE_NAMESPACE: &[u8] = b"service.namespace";
const SERVICE_INSTANCE: &[u8] = b"service.instance.id";
const CREATION_TIME: &[u8] = b"process.creation.time";

/// The attributes that `job` and `instance` are made of.
pub(super) const IDENTIFYING: [&[u8]; 3] = [SERVICE_NAME, SERVICE_NAMESPACE, SERVICE_INSTANCE];

/// Attributes that say where a sender runs. A change of this list changes the labels of users' series.
const PLACES: [&[u8]; 7] = [
    b"deployment.environment",
    b"deployment.environment.name",
    b"host.name",
    b"k8s.cluster.name",
    b"k8s.container.name",
    b"k8s.namespace.name",
    b"k8s.pod.name",
];

/// Labels that all series of a resource have.
pub(super) struct ResourceLabels<'a> {
    /// `service.name`, after `service.namespace` and a slash if there is a namespace.
    pub job: Option<Cow<'a, [u8]>>,
    /// `service.instance.id`, or the result of [`derived_instance`].
    pub instance: Option<Cow<'a, [u8]>>,
    is_instance_derived: bool,
    pub promoted: Vec<MetadataPair<'a>>,
}

impl TranslationOptions {
    fn promotes(&self, key: &[u8]) -> bool {
        (self.keeps_series_apart && PLACES.contains(&key))
            || self.promoted_attributes.iter().any(|name| name.as_bytes() == key)
    }

    fn derives_instance(&self, attributes: &[KeyValue<'_>]) -> bool {
        let is_id = |pair: &KeyValue<'_>| pair.key == SERVICE_INSTANCE && !pair.value.text().is_empty();
        self.keeps_series_apart && !attributes.iter().any(is_id)
    }

    /// Whether the resource has the attribute `key` with the value `sdk`, but no attribute that distinguishes its process from other
    /// replicas.
    fn lacks_process(&self, resource: &ResourceMetrics<'_>, (key, sdk): (&[u8], &[u8])) -> bool {
        const OF_PROCESS: [&[u8]; 6] = [
            SERVICE_INSTANCE,
            CREATION_TIME,
            b"process.pid",
            b"container.id",
            b"k8s.pod.name",
            b"k8s.pod.uid",
        ];
        self.keeps_series_apart
            && resource.attributes.iter().any(|pair| *pair.key == *key && *pair.value.text() == *sdk)
            && !resource.attributes.iter().any(|pair| OF_PROCESS.contains(&&*pair.key))
    }

    /// Adds `process.creation.time` to Micrometer resources that do not identify their process, because replicas would otherwise have
    /// identical resources. Micrometer exports each meter from its creation on, so the earliest start time stays the same while the process
    /// runs.
    pub fn name_processes(&self, metrics: &mut MetricsData<'_>) {
        for resource in &mut metrics.resources {
            if !self.lacks_process(resource, (b"telemetry.sdk.name", b"io.micrometer")) {
                continue;
            }
            let starts_ns =
                cumulative_points(resource).filter_map(|header| i64::try_from(header.start_ns).ok());
            if let Some(start_ns) = starts_ns.filter(|start_ns| *start_ns > 0).min() {
                resource.set_creation_time(start_ns);
            }
        }
    }

    /// Returns the earliest distinct start times of the cumulative points, ascending, if `resource` comes
    /// from the Go SDK and does not identify its process. Otherwise the result is empty.
    ///
    /// That SDK leaves out instruments that are still unused, so a later export can have an earlier start
    /// time.
    pub fn instrument_starts(&self, resource: &ResourceMetrics<'_>) -> Vec<i64> {
        const STARTS_MAX: usize = 256;
        if !self.lacks_process(resource, (b"telemetry.sdk.language", b"go")) {
            return Vec::new();
        }
        // A start time that equals the time of the point means that the true one is unknown.
        let known =
            cumulative_points(resource).filter(|header| (1..header.time_ns).contains(&header.start_ns));
        let mut starts_ns = Vec::from_iter(known.filter_map(|header| i64::try_from(header.start_ns).ok()));
        starts_ns.sort_unstable();
        starts_ns.dedup();
        starts_ns.truncate(STARTS_MAX);
        starts_ns
    }

    /// Returns a predicate for the keys of a resource's `attributes`: whether the attribute affects the labels of the resource's series.
    pub fn shapes_labels<'s>(&'s self, attributes: &[KeyValue<'_>]) -> impl Fn(&[u8]) -> bool + use<'s> {
        let is_derived = self.derives_instance(attributes);
        move |key| IDENTIFYING.contains(&key) || (is_derived && tells_instance(key)) || self.promotes(key)
    }
}

impl ResourceMetrics<'_> {
    /// Adds the attribute `process.creation.time`.
    pub fn set_creation_time(&mut self, creation_ns: i64) {
        self.attributes.push(creation_time(creation_ns));
    }

    /// The label `instance` that the series get after [`Self::set_creation_time`].
    pub fn instance_if_created(&self, creation_ns: i64) -> String {
        let time = creation_time(creation_ns);
        derived_instance(self.attributes.iter().chain([&time])).unwrap_or_default()
    }
}

fn creation_time(creation_ns: i64) -> KeyValue<'static> {
    let value = AnyValue::String(model::time::rfc3339(creation_ns).into_bytes().into());
    KeyValue { key: CREATION_TIME.into(), value }
}

impl<'a> ResourceLabels<'a> {
    pub(super) fn new(resource: &'a ResourceMetrics<'_>, options: &TranslationOptions) -> Self {
        let attributes = &resource.attributes;
        let find =
            |name: &[u8]| attributes.iter().find(|pair| pair.key == name).map(|pair| pair.value.text());
        let job = find(SERVICE_NAME).map(|name| match find(SERVICE_NAMESPACE) {
            Some(namespace) => Cow::Owned([&namespace, &b"/"[..], &name].concat()),
            None => name,
        });
        let is_instance_derived = options.derives_instance(attributes);
        let instance = if is_instance_derived {
            derived_instance(attributes.iter()).map(|instance| Cow::Owned(instance.into_bytes()))
        } else {
            find(SERVICE_INSTANCE)
        };
        let promoted = attributes.iter().filter(|pair| options.promotes(&pair.key)).filter_map(|pair| {
            Some((label_name(&pair.key, options.keeps_name(&pair.key))?, pair.value.text()))
        });
        Self { job, instance, is_instance_derived, promoted: promoted.collect() }
    }

    /// Adds `job` and `instance` to the labels of a data point. The point's own `instance` takes precedence
    /// over a derived one. With `keeps_series_apart`, a different value that is overwritten moves to
    /// `exported_job` or `exported_instance`.
    pub(super) fn add_identity(&'a self, labels: &mut LabelMap<'a>, options: &TranslationOptions) {
        let has_own = self.is_instance_derived && labels.contains_key(&b"instance"[..]);
        let identity = [
            (&b"job"[..], self.job.as_deref()),
            (b"instance", self.instance.as_deref().filter(|_| !has_own)),
        ];
        for (name, value) in identity {
            let Some(value) = value else { continue };
            let replaced = labels.insert(name.into(), value.into());
            if let Some(own) = replaced.filter(|own| options.keeps_series_apart && **own != *value) {
                labels.entry([b"exported_", name].concat().into()).or_insert(own);
            }
        }
    }
}

/// The cumulative points, whose start time is fixed. Gauges have no start time, and the start time of a delta or a summary may change with
/// each export.
fn cumulative_points<'r>(resource: &'r ResourceMetrics<'r>) -> impl Iterator<Item = &'r PointHeader<'r>> {
    let all = resource.scopes.iter().flat_map(|scope| &scope.metrics).map(|metric| &metric.data);
    all.filter(|data| is_cumulative(data) && !matches!(data, MetricData::Gauge(_) | MetricData::Summary(_)))
        .flat_map(MetricData::headers)
}

/// Whether the attribute can tell two senders of one service apart. The SDK's own attributes are the same in
/// all replicas.
fn tells_instance(key: &[u8]) -> bool {
    !IDENTIFYING.contains(&key) && !key.starts_with(b"telemetry.")
}

/// An instance id for a resource that has none: a hash of its pod, container, host, process and all other attributes. A fixed list of
/// attributes would not be enough, because Collector receivers also create a resource per volume, table or queue. Being a hash, the ID does
/// not reveal values that a rule masks or a token hides.
///
/// The hash is part of stored series, and must never change.
fn derived_instance<'a>(attributes: impl Iterator<Item = &'a KeyValue<'a>>) -> Option<String> {
    let telling = attributes.filter(|pair| tells_instance(&pair.key));
    let mut pairs: Vec<_> =
        telling.map(|pair| (&*pair.key, pair.value.text())).filter(|(_, value)| !value.is_empty()).collect();
    pairs.sort_unstable();
    let mut hasher = fnv::FnvHasher::default();
    for text in pairs.iter().flat_map(|(key, value)| [*key, &**value]) {
        hasher.write(text);
        // 0xff is a safe separator, because it never occurs in UTF-8.
        hasher.write(&[0xff]);
    }
    (!pairs.is_empty()).then(|| format!("{:016x}", hasher.finish()))
}
