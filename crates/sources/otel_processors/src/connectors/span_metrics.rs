//! `spanmetrics`: the number and duration of spans, by service, name, kind and status.

use super::histogram::Layout;
use super::series::{Metric, Observation, Options, SeriesTable, put_attribute};
use super::{Aggregation, MetricsRequest, duration_ns, period_ns, span, status_code};
use crate::data::{Record, Telemetry, attribute};
use config::keys::{Harmless, Keys};
use model::Tenant;
use model::span::sampling::SamplingState;
use model::span::{SPAN_KINDS, STATUS_CODES};
use serde_json::json;
use wire::otlp::value::{AnyValue, KeyValue};

/// Attributes of every series, unless `exclude_dimensions` names them.
const BUILT_IN: [&str; 5] =
    ["service.name", "span.name", "span.kind", "status.code", "collector.instance.id"];

const HARMLESS: Harmless = &[
    ("dimensions_cache_size", "the Collector does not use it either"),
    ("metric_timestamp_cache_size", "each delta starts at the flush before it"),
    ("add_resource_attributes", "metrics always have their resource"),
];

/// Positions of the metrics in the table.
const CALLS: usize = 0;
const DURATION: usize = 1;
const EVENTS: usize = 2;

#[derive(Clone, Debug)]
struct Dimension {
    name: String,
    default: Option<AnyValue<'static>>,
}

#[derive(Debug)]
pub struct SpanMetrics {
    table: SeriesTable,
    unit_ns: f64,
    /// The dimensions of each metric; `None` for one that is off.
    dimensions: [Option<Vec<Dimension>>; 3],
    excluded: Vec<String>,
    /// Attributes that tell resources apart. Empty: all.
    resource_keys: Vec<String>,
    scopes: Vec<String>,
    tells_sampling: bool,
    /// Keeps the series of several agents apart.
    instance_id: String,
}

impl SpanMetrics {
    pub fn new(keys: &Keys) -> Self {
        let histogram = keys.section("histogram");
        let events = keys.section("events");
        let unit = histogram.text("unit").unwrap_or_else(|| "ms".to_owned());
        if !["ms", "s"].contains(&unit.as_str()) {
            histogram.refuse("unit", &format!("{unit:?} is neither ms nor s"));
        }
        let unit_ns = if unit == "s" { 1e9 } else { 1e6 };
        let layout = if histogram.has("exponential") {
            Layout::exponential(&histogram.section("exponential"), "max_size")
                .unwrap_or(Layout::Exponential(160))
        } else {
            Layout::explicit(&histogram.section("explicit"), "buckets", unit_ns)
        };
        let own =
            |section: &Keys, key| dimensions(keys.items("dimensions").into_iter().chain(section.items(key)));
        let id = base::hex::encode(&rand::random::<[u8; 16]>());
        keys.allow(HARMLESS);
        Self {
            table: SeriesTable::new(options(keys, unit, layout)),
            unit_ns,
            dimensions: [
                Some(own(keys, "calls_dimensions")),
                (histogram.flag("disable") != Some(true)).then_some(own(&histogram, "dimensions")),
                (events.flag("enabled") == Some(true)).then_some(own(&events, "dimensions")),
            ],
            excluded: keys.texts("exclude_dimensions"),
            resource_keys: keys.texts("resource_metrics_key_attributes"),
            scopes: keys.texts("include_instrumentation_scope"),
            tells_sampling: keys.flag("enable_metrics_sampling_method") == Some(true),
            instance_id: [&id[..8], &id[8..12], &id[12..16], &id[16..20], &id[20..]].join("-"),
        }
    }

    /// Appends the attributes that all metrics of a span have.
    fn put_common(&self, out: &mut Vec<u8>, service: &[u8], scope: &mut Record<'_>, span: &mut Record<'_>) {
        let mut put =
            |key: &str, text: &[u8]| put_attribute(out, key.as_bytes(), &AnyValue::String(text.into()));
        let kind = SPAN_KINDS.get(span.number(span::KIND) as usize).unwrap_or(&"");
        let status = STATUS_CODES.get(status_code(span) as usize).unwrap_or(&"");
        let values = [
            service,
            &span.text(span::NAME),
            kind.as_bytes(),
            status.as_bytes(),
            self.instance_id.as_bytes(),
        ];
        for (key, value) in BUILT_IN.iter().zip(values) {
            if !self.excluded.iter().any(|excluded| excluded == key) {
                put(key, value);
            }
        }
        let name = scope.text(1);
        let version = scope.text(2);
        if self.scopes.iter().any(|wanted| *wanted.as_bytes() == *name) {
            put("span.instrumentation.scope.name", &name);
            if !version.is_empty() {
                put("span.instrumentation.scope.version", &version);
            }
        }
        if self.tells_sampling {
            put(
                "sampling.method",
                if sampling_probability(span).is_some() { b"extrapolated" } else { b"counted" },
            );
        }
    }

    /// Counts a span in each metric. `key` has its common attributes, and `at` is the position of its resource.
    fn count(
        &mut self,
        key: &mut Vec<u8>,
        (at, resource): (usize, &[KeyValue<'_>]),
        span: &mut Record<'_>,
        now_ns: i64,
    ) {
        // A span that was sampled with probability `kept` stands for `1 / kept` spans. Rounding that at
        // random keeps the expected count right.
        let weight = sampling_probability(span).map_or(1, |kept| (1.0 / kept + rand::random::<f64>()) as u64);
        let ids =
            (*span.text(span::TRACE_ID)).try_into().ok().zip((*span.text(span::SPAN_ID)).try_into().ok());
        let seen = Observation { value: duration_ns(span) / self.unit_ns, weight, ids, now_ns };
        let mut events =
            if self.dimensions[EVENTS].is_some() { span.clone().take_inner() } else { Vec::new() };
        let common = key.len();
        let attributes = span.attributes();
        let mut observe = |metric: usize, event: &[KeyValue<'_>]| {
            let Some(dimensions) = &self.dimensions[metric] else { return };
            key.truncate(common);
            for Dimension { name, default } in dimensions {
                let found =
                    [attributes, event, resource].into_iter().find_map(|all| attribute(all, name.as_bytes()));
                if let Some(value) = found.or(default.as_ref()) {
                    put_attribute(key, name.as_bytes(), value);
                }
            }
            self.table.observe(at, metric, key, seen);
        };
        observe(CALLS, &[]);
        observe(DURATION, &[]);
        events.iter_mut().for_each(|event| observe(EVENTS, event.attributes()));
    }
}

impl Aggregation for SpanMetrics {
    fn add(&mut self, spans: &mut Telemetry<'_>, tenant: Option<&Tenant>, now_ns: i64) {
        let mut key = Vec::new();
        for group in &mut spans.resources {
            let resource = group.resource.attributes();
            let Some(service) = attribute(resource, b"service.name").map(AnyValue::text) else { continue };
            let identity = encode_sorted(resource, &self.resource_keys);
            let Some(at) = self.table.resource(tenant, identity, &|| encode_sorted(resource, &[])) else {
                continue;
            };
            for scope in &mut group.scopes {
                for span in &mut scope.items {
                    key.clear();
                    self.put_common(&mut key, &service, &mut scope.scope, span);
                    self.count(&mut key, (at, resource), span, now_ns);
                }
            }
        }
    }

    fn flush(&mut self, now_ns: i64) -> Vec<MetricsRequest> {
        self.table.flush(now_ns)
    }
}

fn options(keys: &Keys, unit: String, layout: Layout) -> Options {
    let namespace = keys.text("namespace").unwrap_or_else(|| "traces.span.metrics".to_owned());
    let dot = if namespace.is_empty() { "" } else { "." };
    let named = |name: &str| Metric { name: format!("{namespace}{dot}{name}"), ..Metric::default() };
    let temporality = keys.text("aggregation_temporality").unwrap_or_default();
    let temporality = temporality.trim_start_matches("AGGREGATION_TEMPORALITY_");
    if !["", "CUMULATIVE", "DELTA"].contains(&temporality) {
        keys.refuse(
            "aggregation_temporality",
            "write AGGREGATION_TEMPORALITY_CUMULATIVE or AGGREGATION_TEMPORALITY_DELTA",
        );
    }
    let exemplars = keys.section("exemplars");
    let exemplars_max = exemplars.read::<u16>("max_per_data_point").unwrap_or(5);
    Options {
        scope: "spanmetricsconnector",
        metrics: vec![
            named("calls"),
            Metric { unit, layout: Some(layout), ..named("duration") },
            named("events"),
        ],
        is_delta: temporality == "DELTA",
        starts_at_zero: true,
        resources_max: keys.read("resource_metrics_cache_size").unwrap_or(1000),
        series_max: keys.read("aggregation_cardinality_limit").unwrap_or(0),
        exemplars_max: if exemplars.flag("enabled") == Some(true) { exemplars_max.into() } else { 0 },
        resource_expiry_ns: period_ns(keys, "metrics_expiration").unwrap_or(0),
        series_expiry_ns: period_ns(keys, "series_expiration").unwrap_or(0),
        offset_ns: 0,
    }
}

fn dimensions(items: impl Iterator<Item = Keys>) -> Vec<Dimension> {
    let mut found: Vec<Dimension> = Vec::new();
    for item in items {
        item.only("glob", &json!(""), "patterns are not supported; list each attribute with `name`");
        let name = item.text("name").unwrap_or_default();
        if BUILT_IN.contains(&name.as_str()) {
            item.refuse("name", &format!("{name} is a built-in dimension; remove it"));
        }
        found.retain(|other| other.name != name);
        found.push(Dimension {
            name,
            default: item.text("default").map(|text| AnyValue::String(text.into_bytes().into())),
        });
    }
    found
}

/// Encodes the attributes that `names` lists, or all if it is empty, in the order of their keys.
fn encode_sorted(attributes: &[KeyValue<'_>], names: &[String]) -> Vec<u8> {
    let is_wanted =
        |pair: &&KeyValue<'_>| names.is_empty() || names.iter().any(|name| *name.as_bytes() == *pair.key);
    let mut pairs = attributes.iter().filter(is_wanted).collect::<Vec<_>>();
    let mut out = Vec::new();
    pairs.sort_unstable_by_key(|pair| &pair.key);
    pairs.iter().for_each(|pair| put_attribute(&mut out, &pair.key, &pair.value));
    out
}

/// The probability with which samplers have kept a span, from the threshold `ot=th:…` in its trace state.
fn sampling_probability(span: &mut Record<'_>) -> Option<f64> {
    SamplingState::read(std::str::from_utf8(&span.text(span::TRACE_STATE)).ok()?).probability()
}
