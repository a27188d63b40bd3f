//! A compact summary of one export of a resource, made of hashes.
//!
//! Comparing it with the resource's previous export shows which counters are new (`contents`), and whether
//! two senders write to the same series (`probes`).

use model::Tenant;
use std::hash::BuildHasher as _;
use wire::otlp::metrics::translate::TranslationOptions;
use wire::otlp::metrics::{
    CUMULATIVE, DELTA, Metric, MetricData, PointHeader, ResourceMetrics, ScopeMetrics,
};
use wire::otlp::value::{AnyValue, KeyValue};

/// The metrics that a resource has sent at one time.
#[derive(Debug)]
pub(super) struct Export {
    /// Hash of the tenant and all attributes.
    pub resource: u64,
    /// Hash of the tenant and the attributes on which the labels depend.
    pub labels: u64,
    /// Time of the earliest point, by the sender's clock.
    pub time_ms: i64,
    /// `time_ms` of the resource's first export.
    pub known_since_ms: i64,
    pub received_ns: i64,
    /// Sorted hashes of all metrics, and of all counters with their start times.
    pub contents: Vec<u64>,
    /// For each metric, the hash of its first series and that series' start time. The start time is 0 if the
    /// metric is not a counter. The list is sorted.
    probes: Vec<(u64, u64)>,
}

impl Export {
    pub(super) fn bytes(&self) -> usize {
        /// Fixed memory cost of an export in bytes: the struct, its allocations and its entries in two maps.
        const FIXED_BYTES: usize = 200;
        FIXED_BYTES + size_of_val(self.contents.as_slice()) + size_of_val(self.probes.as_slice())
    }

    pub(super) fn has(&self, hash: u64) -> bool {
        self.contents.binary_search(&hash).is_ok()
    }

    /// Finds a series that another sender has written since the `previous` export of this resource.
    /// `last_writer` is the latest export with the same labels.
    ///
    /// The other sender either has different attributes, or has the same attributes and a later start time. A
    /// sender that merely replaces another does not match.
    pub(super) fn shared_series(&self, previous: &Self, last_writer: &Self) -> Option<u64> {
        let is_other = last_writer.resource != self.resource && last_writer.time_ms >= previous.time_ms;
        let rival = if is_other { last_writer } else { previous };
        let is_shared = |(series, start_ns): &&(u64, u64)| {
            let at = rival.probes.partition_point(|probe| probe.0 < *series);
            let same = rival.probes.get(at).filter(|probe| probe.0 == *series);
            // With equal attributes, a start time that goes back reveals a second sender. A restart only
            // moves it forward.
            same.is_some_and(|probe| is_other || (1..probe.1).contains(start_ns))
        };
        if rival.probes == self.probes && !is_other {
            return None;
        }
        self.probes.iter().find(is_shared).map(|probe| probe.0)
    }
}

/// Whether the points of `metric` count from 0 at their start time. That is not so for the Collector's
/// receivers and for host instrumentation: they report their own start time for counters that another program
/// or the kernel has kept for much longer.
pub(super) fn counts_from_start(scope: &ScopeMetrics<'_>, metric: &Metric<'_>) -> bool {
    const RECEIVERS: [&[u8]; 2] =
        [b"github.com/open-telemetry/opentelemetry-collector-contrib/receiver/", b"otelcol/"];
    const OBSERVED: [&[u8]; 3] = [b"system.", b"container.", b"k8s."];
    let is_counter = match &metric.data {
        MetricData::Sum(sum) => sum.is_monotonic && sum.points.temporality == CUMULATIVE,
        MetricData::Summary(_) => true,
        data => temporality(data) == Some(CUMULATIVE),
    };
    is_counter
        && !RECEIVERS.iter().any(|prefix| scope.scope.name.starts_with(prefix))
        && !OBSERVED.iter().any(|prefix| metric.name.starts_with(prefix))
}

fn temporality(data: &MetricData<'_>) -> Option<i32> {
    match data {
        MetricData::Sum(sum) => Some(sum.points.temporality),
        MetricData::Histogram(histogram) => Some(histogram.temporality),
        MetricData::ExponentialHistogram(histogram) => Some(histogram.temporality),
        MetricData::None | MetricData::Gauge(_) | MetricData::Summary(_) => None,
    }
}

/// Computes the hashes for exports. They are only comparable within one process.
#[derive(Debug, Default)]
pub(super) struct Hasher(foldhash::quality::RandomState);

impl Hasher {
    /// Summarises one export of `resource`. Returns `None` if it has only deltas, which any number of senders
    /// can add to one series.
    pub(super) fn export(
        &self,
        tenant: &Tenant,
        resource: &ResourceMetrics<'_>,
        options: &TranslationOptions,
        received_ns: i64,
    ) -> Option<Export> {
        let mut contents = Vec::new();
        let mut probes = Vec::new();
        let mut time_ms = i64::MAX;
        for (scope, metric) in
            metrics(resource).filter(|(_, metric)| temporality(&metric.data) != Some(DELTA))
        {
            let mut headers = metric.data.headers();
            let Some(first) = headers.next() else { continue };
            let hash = self.metric(scope, metric);
            let is_counter = counts_from_start(scope, metric);
            let series = self.series(hash, first);
            contents.push(hash);
            probes.push((series, if is_counter { first.start_ns } else { 0 }));
            time_ms = time_ms.min(first.ts_ms());
            if is_counter {
                contents.push(self.0.hash_one((series, first.start_ns)));
                contents.extend(headers.map(|header| self.counter(hash, header)));
            }
        }
        if probes.is_empty() {
            return None;
        }
        contents.sort_unstable();
        contents.dedup();
        contents.shrink_to_fit();
        probes.sort_unstable();
        probes.shrink_to_fit();
        let attributes = &resource.attributes;
        Some(Export {
            resource: self.resource(tenant, attributes, |_| true),
            labels: self.resource(tenant, attributes, options.shapes_labels(attributes)),
            time_ms,
            known_since_ms: time_ms,
            received_ns,
            contents,
            probes,
        })
    }

    /// Hash of the tenant and of the attributes whose keys pass `test`.
    pub(super) fn resource(
        &self,
        tenant: &Tenant,
        attributes: &[KeyValue<'_>],
        test: impl Fn(&[u8]) -> bool,
    ) -> u64 {
        let pairs = attributes.iter().filter(|pair| test(&pair.key));
        pairs.fold(self.tenant(tenant), |sum, pair| sum.wrapping_add(self.pair(pair)))
    }

    pub(super) fn tenant(&self, tenant: &Tenant) -> u64 {
        self.0.hash_one(tenant.as_str())
    }

    pub(super) fn metric(&self, scope: &ScopeMetrics<'_>, metric: &Metric<'_>) -> u64 {
        self.0.hash_one((&scope.scope.name, &metric.name))
    }

    /// Hashes a counter's series together with its start time, so that a restarted counter counts as a new
    /// counter.
    pub(super) fn counter(&self, metric: u64, header: &PointHeader<'_>) -> u64 {
        self.0.hash_one((self.series(metric, header), header.start_ns))
    }

    /// Adds up the hashes of the attributes, so that their order does not matter.
    fn series(&self, metric: u64, header: &PointHeader<'_>) -> u64 {
        header.attributes.iter().fold(metric, |sum, pair| sum.wrapping_add(self.pair(pair)))
    }

    fn pair(&self, pair: &KeyValue<'_>) -> u64 {
        match &pair.value {
            // Hash integers directly, because formatting them as text would allocate.
            AnyValue::Int(number) => self.0.hash_one((&pair.key, number)),
            value => self.0.hash_one((&pair.key, value.text())),
        }
    }

    /// Name of the metric whose first series is `series`.
    pub(super) fn metric_name(&self, resource: &ResourceMetrics<'_>, series: u64) -> Option<String> {
        let (_, metric) = metrics(resource).find(|(scope, metric)| {
            let first = metric.data.headers().next();
            first.is_some_and(|first| self.series(self.metric(scope, metric), first) == series)
        })?;
        Some(String::from_utf8_lossy(&metric.name).into_owned())
    }
}

fn metrics<'r, 'a>(
    resource: &'r ResourceMetrics<'a>,
) -> impl Iterator<Item = (&'r ScopeMetrics<'a>, &'r Metric<'a>)> {
    resource.scopes.iter().flat_map(|scope| scope.metrics.iter().map(move |metric| (scope, metric)))
}
