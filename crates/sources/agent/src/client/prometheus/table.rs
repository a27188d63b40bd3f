//! Holds the latest point of each series for the Prometheus exporter, within a memory limit.
//!
//! `Table::add` decodes an OTLP request and stores its points, accumulating deltas into cumulative values.
//! Points that would exceed the limit are dropped and counted. `Table::expire` removes series that are no
//! longer updated.

use super::page::label_text;
use super::point::{self, Point};
use crate::client::naming::{self, CommonLabels, Conventions, Naming};
use agent_config::PrometheusExporterConfig;
use base::Result;
use model::Signal;
use otel_processors::Telemetry;
use otel_processors::data::FieldContent;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};
use wire::otlp::metrics::{CUMULATIVE, DELTA, Metric, proto};
use wire::otlp::value::KeyValue;
use wire::series::MetricType;

/// Estimated memory of a series and of a metric family, including map overhead but excluding their strings.
const SERIES_BYTES: usize = 256;
const FAMILY_BYTES: usize = 1536;
/// Time between two searches for expired series while nobody scrapes.
const SWEEP_INTERVAL: Duration = Duration::from_secs(10);

const FULL: &str =
    "the series exceed prometheus_exporter.max_size; raise it, lower metric_expiration, or drop attributes";

/// The exposed metric families, by name.
pub struct Table {
    pub families: BTreeMap<String, Family>,
    naming: Naming,
    expiration: Duration,
    bytes: usize,
    bytes_max: usize,
    swept: Instant,
}

/// The series of one name.
pub struct Family {
    pub kind: MetricType,
    pub help: String,
    /// Series by the text of their identifying labels.
    pub series: BTreeMap<String, Series>,
}

/// An entry of a [`Family`].
pub struct Series {
    pub point: Point,
    /// All labels of a `target_info` series, whose key has only `job` and `instance`. `None` for other
    /// series.
    pub labels: Option<String>,
    updated: Instant,
}

/// Counts the points of a request that could not be exposed, and keeps the last reason.
#[derive(Debug, Default)]
pub struct DroppedPoints {
    pub points: u64,
    pub reason: String,
}

impl Series {
    fn bytes(&self, key: &str) -> usize {
        SERIES_BYTES + key.len() + self.labels.as_ref().map_or(0, String::len) + self.point.heap_bytes()
    }
}

impl DroppedPoints {
    fn add(&mut self, points: usize, name: &[u8], reason: &str) {
        self.points += points as u64;
        self.reason = format!("metric {:?}: {reason}", String::from_utf8_lossy(name));
    }
}

impl Table {
    /// An empty table.
    ///
    /// # Errors
    /// The errors of [`naming::has_suffixes`].
    pub fn new(config: &PrometheusExporterConfig) -> Result<Self> {
        let naming = Naming {
            conventions: Conventions::Scrape,
            namespace: config.namespace.clone(),
            has_suffixes: naming::has_suffixes(&config.translation_strategy, config.add_metric_suffixes)?,
            has_scope_labels: !config.without_scope_info,
            promotes_resource: config.resource_to_telemetry_conversion,
            excludes_service: config.exclude_service_attributes,
            constant_labels: config
                .const_labels
                .iter()
                .map(|(name, value)| (name.into(), value.into()))
                .collect(),
        };
        Ok(Self {
            families: BTreeMap::new(),
            naming,
            expiration: config.metric_expiration.duration(),
            bytes: 0,
            bytes_max: usize::try_from(config.max_size.0).unwrap_or(usize::MAX),
            swept: Instant::now(),
        })
    }

    /// Removes the series that have had no update for too long.
    pub fn expire(&mut self, now: Instant) {
        (self.swept, self.bytes) = (now, 0);
        self.families.retain(|name, family| {
            family.series.retain(|_, series| now.duration_since(series.updated) <= self.expiration);
            let bytes: usize = family.series.iter().map(|(key, series)| series.bytes(key)).sum();
            if bytes > 0 {
                self.bytes += bytes + FAMILY_BYTES + name.len() + family.help.len();
            }
            bytes > 0
        });
    }

    /// Stores the points of an encoded OTLP request, and returns the count of those that were dropped.
    pub fn add(&mut self, request: &[u8], now: Instant) -> DroppedPoints {
        if now.duration_since(self.swept) >= SWEEP_INTERVAL {
            self.expire(now);
        }
        let data = match proto::metrics(request) {
            Ok(data) => data,
            Err(error) => return DroppedPoints { points: 1, reason: error.to_string() },
        };
        let naming = self.naming.clone();
        let untyped = untyped(request);
        let mut dropped = DroppedPoints::default();
        for resource in &data.resources {
            self.add_target(&resource.attributes, now, &mut dropped);
            for scope in &resource.scopes {
                let common = naming.common_labels(&resource.attributes, scope);
                for metric in &scope.metrics {
                    self.add_metric(metric, untyped.contains(&*metric.name), &common, now, &mut dropped);
                }
            }
        }
        dropped
    }

    /// Stores the `target_info` series of a resource, provided that it has both a `job` and an `instance`.
    fn add_target(&mut self, resource: &[KeyValue<'_>], now: Instant, dropped: &mut DroppedPoints) {
        let identity = naming::identity(resource);
        if identity.values().filter(|value| !value.is_empty()).count() < 2 {
            return;
        }
        let name = self.naming.in_namespace("target_info");
        let labels = self.naming.target_labels(resource, false);
        let series = Series {
            point: Point { value: 1.0, ..Point::default() },
            labels: Some(label_text(&labels)),
            updated: now,
        };
        let added = self.add_family(&name, MetricType::Gauge, b"Target metadata");
        if let Err(reason) = added.and_then(|()| self.store(&name, label_text(&identity), series)) {
            dropped.add(1, name.as_bytes(), reason);
        }
    }

    fn add_metric(
        &mut self,
        metric: &Metric<'_>,
        is_untyped: bool,
        common: &CommonLabels<'_>,
        now: Instant,
        dropped: &mut DroppedPoints,
    ) {
        let (kind, temporality) = point::kind(&metric.data);
        let is_delta = temporality == DELTA && kind != MetricType::Gauge;
        let shown = if is_untyped && kind == MetricType::Gauge { MetricType::Unknown } else { kind };
        let name = match self.naming.metric_name(metric) {
            None => Err("the name has no letter or digit"),
            Some(_) if temporality != CUMULATIVE && !is_delta => {
                Err("it must be cumulative; add the processor deltatocumulative")
            }
            Some(name) => self.add_family(&name, shown, &metric.description).map(|()| name),
        };
        let name = match name {
            Ok(name) => name,
            Err(reason) => return dropped.add(metric.data.point_count(), &metric.name, reason),
        };
        for (header, mut point) in metric.data.headers().zip(point::points(&metric.data)) {
            let mut labels = self.naming.point_labels(common, &header.attributes);
            // A duplicate label would make the whole scrape invalid.
            match kind {
                MetricType::Histogram => _ = labels.remove("le"),
                MetricType::Summary => _ = labels.remove("quantile"),
                _ => {}
            }
            let key = label_text(&labels);
            let Some(family) = self.families.get_mut(&name) else { return };
            if header.has_no_value() {
                self.bytes -= family.series.remove(&key).map_or(0, |series| series.bytes(&key));
                continue;
            }
            // Points older than the stored one are ignored. A delta that starts at the time of the stored
            // point is added to it. An overlapping histogram delta is dropped. Any other point replaces the
            // stored one.
            match family.series.get(&key).map(|series| &series.point) {
                Some(before) if header.time_ns < before.time_ns => continue,
                Some(before) if is_delta && header.start_ns == before.time_ns => point.add(before),
                Some(before)
                    if is_delta && kind == MetricType::Histogram && header.start_ns < before.time_ns =>
                {
                    dropped.add(
                        1,
                        &metric.name,
                        "deltas overlap; give each sender its own service.instance.id",
                    );
                    continue;
                }
                _ => {}
            }
            if let Err(reason) = self.store(&name, key, Series { point, labels: None, updated: now }) {
                dropped.add(1, &metric.name, reason);
            }
        }
    }

    fn add_family(
        &mut self,
        name: &str,
        kind: MetricType,
        help: &[u8],
    ) -> std::result::Result<(), &'static str> {
        let bytes = FAMILY_BYTES + name.len() + help.len();
        let is_gauge = |kind| matches!(kind, MetricType::Gauge | MetricType::Unknown);
        match self.families.get(name) {
            Some(family) if family.kind == kind || (is_gauge(family.kind) && is_gauge(kind)) => Ok(()),
            Some(_) => Err("a metric of another type has the same name; rename one of them"),
            None if self.bytes + bytes > self.bytes_max => Err(FULL),
            None => {
                self.bytes += bytes;
                let help = String::from_utf8_lossy(help).into_owned();
                self.families.insert(name.to_owned(), Family { kind, help, series: BTreeMap::new() });
                Ok(())
            }
        }
    }

    /// Inserts or replaces the series `key` in the family `name`. Fails if this would grow the table beyond
    /// its memory limit.
    fn store(
        &mut self,
        name: &str,
        mut key: String,
        series: Series,
    ) -> std::result::Result<(), &'static str> {
        let Some(family) = self.families.get_mut(name) else { return Ok(()) };
        let bytes =
            self.bytes + series.bytes(&key) - family.series.get(&key).map_or(0, |old| old.bytes(&key));
        if bytes > self.bytes_max.max(self.bytes) {
            return Err(FULL);
        }
        self.bytes = bytes;
        key.shrink_to_fit();
        family.series.insert(key, series);
        Ok(())
    }
}

/// Names of the metrics whose metadata say that they were scraped without a type.
fn untyped(request: &[u8]) -> BTreeSet<Vec<u8>> {
    /// `MARK` is the protobuf encoding of the attribute `prometheus.type: unknown`. `METADATA` is the number
    /// of the `Metric` field that holds it.
    const MARK: &[u8] = b"\x0a\x0fprometheus.type\x12\x09\x0a\x07unknown";
    const METADATA: u32 = 12;
    // The byte search avoids decoding the request again when no metric has the attribute.
    let data =
        memchr::memmem::find(request, MARK).and_then(|_| Telemetry::decode(Signal::Sample, request).ok());
    let scopes = data.into_iter().flat_map(|data| data.resources).flat_map(|resource| resource.scopes);
    let mut names = BTreeSet::new();
    for mut metric in scopes.flat_map(|scope| scope.items) {
        if metric
            .all_fields(METADATA)
            .any(|field| matches!(field, FieldContent::Bytes(pair) if **pair == *MARK))
        {
            names.insert(metric.text(1).into_owned());
        }
    }
    names
}
