//! Declarations of metrics, the settings `metrics` and `resource_attributes`, and the encoding of
//! measurements in OTLP.
//!
//! A receiver declares its metrics in a `Catalog`, which reads from the settings which of them are enabled. A
//! scrape adds its points to `Resource`s, whether they are enabled or not. `Catalog::select` then removes the
//! disabled ones, and `Catalog::emit` encodes and sends the rest. Points that differ only in a disabled
//! attribute are aggregated, for example the times of all CPUs into one sum per state.

use crate::settings::{Filter, Pattern, choice, choices};
use crate::{Output, REQUEST_BYTES, SCOPE_PREFIX};
use base::Result;
use config::keys::Keys;
use model::Signal;
use otel_operators::{Attributes, Value, put_attributes};
use std::borrow::Cow;
use std::collections::BTreeMap;
use wire::otlp::value::KeyValue;
use wire::protobuf::{put_bytes, put_message, put_varint};

const CUMULATIVE: u64 = 2;

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    Gauge,
    Sum,
    Counter,
}

/// The declaration of a metric.
#[derive(Clone, Copy)]
pub struct Metric {
    kind: Kind,
    unit: &'static str,
    attributes: &'static [&'static str],
    /// An attribute that is aggregated away unless the settings ask for it.
    opt_in: &'static str,
    is_default: bool,
}

/// Metrics with their names.
pub type Table = &'static [(&'static str, Metric)];

pub const fn gauge(unit: &'static str) -> Metric {
    Metric { kind: Kind::Gauge, unit, attributes: &[], opt_in: "", is_default: true }
}

/// A sum that can decrease.
pub const fn sum(unit: &'static str) -> Metric {
    Metric { kind: Kind::Sum, ..gauge(unit) }
}

pub const fn counter(unit: &'static str) -> Metric {
    Metric { kind: Kind::Counter, ..gauge(unit) }
}

impl Metric {
    pub const fn by(self, attributes: &'static [&'static str]) -> Self {
        Self { attributes, ..self }
    }

    pub const fn opt_in(self, opt_in: &'static str) -> Self {
        Self { opt_in, ..self }
    }

    /// Disables the metric by default.
    pub const fn off(self) -> Self {
        Self { is_default: false, ..self }
    }
}

#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Number {
    Int(i64),
    Double(f64),
}

#[derive(PartialEq)]
struct Point {
    metric: Cow<'static, str>,
    /// Values of the attributes, in the order of their declaration.
    attributes: Vec<String>,
    value: Number,
}

/// The measurements of one resource.
#[derive(Default, PartialEq)]
pub struct Resource {
    pub attributes: Attributes,
    /// Start of its sums, if it differs from that of the receiver.
    pub start_ns: Option<i64>,
    points: Vec<Point>,
}

pub fn pair(key: impl Into<Vec<u8>>, value: &str) -> KeyValue<'static> {
    KeyValue { key: Cow::Owned(key.into()), value: otel_operators::text(value) }
}

impl Resource {
    pub fn set(&mut self, key: &str, value: &str) {
        self.attributes.push(pair(key, value));
    }

    pub fn set_int(&mut self, key: &'static str, value: i64) {
        self.attributes.push(KeyValue { key: key.as_bytes().into(), value: Value::Int(value) });
    }

    /// Adds an integer point, unless `value` is `None`.
    pub fn int(
        &mut self,
        metric: impl Into<Cow<'static, str>>,
        attributes: &[&str],
        value: impl Into<Option<i64>>,
    ) {
        self.add(metric.into(), attributes, value.into().map(Number::Int));
    }

    /// Adds a floating-point point, unless `value` is `None`.
    pub fn double(
        &mut self,
        metric: impl Into<Cow<'static, str>>,
        attributes: &[&str],
        value: impl Into<Option<f64>>,
    ) {
        self.add(metric.into(), attributes, value.into().map(Number::Double));
    }

    fn add(&mut self, metric: Cow<'static, str>, attributes: &[&str], value: Option<Number>) {
        let attributes = attributes.iter().map(|text| (*text).to_owned()).collect();
        self.points.extend(value.map(|value| Point { metric, attributes, value }));
    }
}

struct EnabledMetric {
    declared: Metric,
    unit: String,
    kept_attributes: Vec<&'static str>,
    strategy: &'static str,
}

/// The metrics and resource attributes that the settings enable.
#[derive(Default)]
pub struct Catalog {
    scope: String,
    schema_url: &'static str,
    metrics: BTreeMap<String, EnabledMetric>,
    attributes: BTreeMap<Vec<u8>, Filter>,
}

impl Catalog {
    pub fn new(scope: &str, schema_url: &'static str) -> Self {
        Self { scope: format!("{SCOPE_PREFIX}{scope}"), schema_url, ..Self::default() }
    }

    /// Declares metrics whose names begin with `prefix`, and takes their settings.
    pub fn declare(&mut self, keys: &Keys, prefix: &str, table: &[(&str, Metric)]) {
        for &(name, declared) in table {
            let name = format!("{prefix}{name}");
            let keys = keys.section("metrics").section(&name);
            let kept_attributes = if keys.has("attributes") {
                choices(&keys, "attributes", declared.attributes)
            } else {
                declared.attributes.iter().copied().filter(|name| *name != declared.opt_in).collect()
            };
            let strategies = if declared.kind == Kind::Gauge {
                ["avg", "sum", "min", "max"]
            } else {
                ["sum", "avg", "min", "max"]
            };
            let strategy = choice(&keys, "aggregation_strategy", &strategies);
            if keys.flag("enabled").unwrap_or(declared.is_default) {
                self.metrics.insert(
                    name,
                    EnabledMetric { declared, unit: declared.unit.to_owned(), kept_attributes, strategy },
                );
            }
        }
    }

    /// Enables a gauge that has no settings.
    pub fn enable_gauge(&mut self, name: String, unit: String) {
        self.metrics.insert(
            name,
            EnabledMetric { declared: gauge(""), unit, kept_attributes: Vec::new(), strategy: "avg" },
        );
    }

    /// Declares attributes of resources, and takes their settings.
    pub fn declare_attributes(&mut self, keys: &Keys, names: &[&str], is_default: bool) {
        for name in names {
            let keys = keys.section("resource_attributes").section(name);
            let filter = Filter {
                include: Pattern::list(&keys, "metrics_include"),
                exclude: Pattern::list(&keys, "metrics_exclude"),
            };
            if keys.flag("enabled").unwrap_or(is_default) {
                self.attributes.insert(name.as_bytes().to_vec(), filter);
            }
        }
    }

    /// Whether the name of an enabled metric contains `part`.
    pub fn wants(&self, part: &str) -> bool {
        self.metrics.keys().any(|name| name.contains(part))
    }

    /// Removes disabled metrics and resource attributes, and then the resources that are empty or that a
    /// filter excludes. It also sorts the points by metric, which `encode` relies on.
    pub fn select(&self, resources: &mut Vec<Resource>) {
        resources.retain_mut(|Resource { attributes, points, .. }| {
            attributes.retain(|pair| self.attributes.contains_key(&*pair.key));
            points.retain(|point| self.metrics.contains_key(&*point.metric));
            points.sort_by(|a, b| a.metric.cmp(&b.metric));
            points.shrink_to_fit();
            !points.is_empty()
                && attributes.iter().all(|pair| self.attributes[&*pair.key].accepts(pair.value.text()))
        });
        resources.shrink_to_fit();
    }

    /// Sends resources that have passed [`Catalog::select`].
    pub async fn emit(&self, resources: Vec<&Resource>, start_ns: i64, output: &dyn Output) -> Result<()> {
        let mut body = Vec::new();
        let now_ns = output.now_ns();
        for (at, resource) in resources.iter().enumerate() {
            put_message(&mut body, 1, |out| {
                self.encode(resource, [resource.start_ns.unwrap_or(start_ns), now_ns], out);
            });
            if body.len() >= REQUEST_BYTES || at + 1 == resources.len() {
                output.emit(Signal::Sample, std::mem::take(&mut body)).await?;
            }
        }
        Ok(())
    }

    /// Appends the fields of an OTLP `ResourceMetrics`: the resource (1), the scope with its metrics (2) and
    /// the schema URL (3).
    fn encode(&self, resource: &Resource, times_ns: [i64; 2], out: &mut Vec<u8>) {
        put_message(out, 1, |out| put_attributes(out, 1, &resource.attributes));
        put_message(out, 2, |out| {
            put_scope(out, &self.scope);
            for points in resource.points.chunk_by(|a, b| a.metric == b.metric) {
                if let Some((name, metric)) = self.metrics.get_key_value(&*points[0].metric) {
                    put_message(out, 2, |out| metric.encode(name, points, times_ns, out));
                }
            }
        });
        put_bytes(out, 3, self.schema_url.as_bytes());
    }
}

impl EnabledMetric {
    /// Appends the fields of an OTLP `Metric`: the name (1), the unit (3), and a gauge (5) or sum (7). Points
    /// that are equal in the kept attributes are aggregated into one.
    fn encode(&self, name: &str, points: &[Point], [start_ns, now_ns]: [i64; 2], out: &mut Vec<u8>) {
        let mut series: BTreeMap<Vec<_>, Vec<Number>> = BTreeMap::new();
        for point in points {
            let attributes = self.declared.attributes.iter().zip(&point.attributes);
            series
                .entry(attributes.filter(|(key, _)| self.kept_attributes.contains(key)).collect())
                .or_default()
                .push(point.value);
        }
        let kind = self.declared.kind;
        put_bytes(out, 1, name.as_bytes());
        put_bytes(out, 3, self.unit.as_bytes());
        put_message(out, if kind == Kind::Gauge { 5 } else { 7 }, |out| {
            for (attributes, values) in series {
                put_message(out, 1, |out| {
                    put_fixed(out, 2, start_ns.to_le_bytes());
                    put_fixed(out, 3, now_ns.to_le_bytes());
                    match self.aggregate(&values) {
                        Number::Double(value) => put_fixed(out, 4, value.to_le_bytes()),
                        Number::Int(value) => put_fixed(out, 6, value.to_le_bytes()),
                    }
                    attributes
                        .into_iter()
                        .for_each(|(key, value)| put_attributes(out, 7, &[pair(*key, value)]));
                });
            }
            if kind != Kind::Gauge {
                put_varint(out, 2, CUMULATIVE);
                put_varint(out, 3, u64::from(kind == Kind::Counter));
            }
        });
    }

    fn aggregate(&self, values: &[Number]) -> Number {
        let total = values.iter().copied().reduce(|a, b| match (self.strategy, a, b) {
            ("min", ..) if b < a => b,
            ("max", ..) if b > a => b,
            ("sum" | "avg", Number::Int(a), Number::Int(b)) => Number::Int(a.wrapping_add(b)),
            ("sum" | "avg", Number::Double(a), Number::Double(b)) => Number::Double(a + b),
            _ => a,
        });
        match (self.strategy, total) {
            ("avg", Some(Number::Int(total))) => Number::Int(total / values.len() as i64),
            ("avg", Some(Number::Double(total))) => Number::Double(total / values.len() as f64),
            _ => total.unwrap_or(Number::Int(0)),
        }
    }
}

/// Appends the instrumentation scope of a `ScopeMetrics` or `ScopeLogs`.
pub fn put_scope(out: &mut Vec<u8>, name: &str) {
    put_message(out, 1, |out| {
        put_bytes(out, 1, name.as_bytes());
        put_bytes(out, 2, env!("CARGO_PKG_VERSION").as_bytes());
    });
}

/// Appends a 64-bit field whose number is below 16.
fn put_fixed(out: &mut Vec<u8>, number: u8, bytes: [u8; 8]) {
    out.push(number << 3 | 1);
    out.extend(bytes);
}
