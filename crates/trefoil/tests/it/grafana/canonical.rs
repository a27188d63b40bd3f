//! Brings responses into a form in which those of Trefoil and of a real server are equal if they mean the same to Grafana.

use super::{protobuf, tempo_differences};
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;
use testkit::schemas::{Fields, tempo};

/// Fields that are not compared.
const IGNORED: [&str; 5] = [
    // The work of a query depends on the storage engine.
    "stats",
    "metrics",
    // Limits of Loki that Trefoil does not have, and that Logs Drilldown does not read.
    "metric_aggregation_enabled",
    "pattern_persistence_enabled",
    "otlp_config",
];

/// Lists whose order means something. All others are sorted.
const ORDERED: [&str; 8] =
    ["values", "value", "histograms", "histogram", "buckets", "samples", "events", "links"];

/// Significant digits in which numbers must agree. The order of a summation changes the later ones.
const DIGITS: usize = 9;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Comparison {
    Values,
    /// Trefoil's response must have every field of the real one, with the same type.
    Shape,
}

/// The canonical form of the response `body` to a request for `path`.
pub fn of(path: &str, is_protobuf: bool, body: &[u8]) -> Value {
    let mut value = match path.strip_prefix("/tempopb.StreamingQuerier/") {
        Some(method) => result_of_stream(method, body),
        None if is_protobuf => {
            protobuf::decode(body, if path.contains("/v2/") { tempo::trace_by_id() } else { tempo::trace() })
        }
        None => {
            let text = String::from_utf8_lossy(body);
            let parsed =
                serde_json::from_str(&text).ok().or_else(|| config::yaml::parse_inferring_types(&text).ok());
            parsed.unwrap_or_else(|| text.trim().into())
        }
    };
    if path.starts_with("/tempo") && !path.ends_with("/buildinfo") {
        tempo_differences::remove(path, &mut value);
    } else if path.contains("/detected_field/") {
        value["values"].as_array_mut().into_iter().for_each(|values| values.sort_by_key(Value::to_string));
    } else if let Some(data) = value.get_mut("data").and_then(Value::as_object_mut)
        && data.get("resultType").is_some_and(|kind| kind != "streams")
    {
        // Loki repeats the flags of a request only where they change the encoding.
        data.remove("encodingFlags");
    }
    normalize("", &mut value);
    value
}

/// The labels of the series in a response of Prometheus' API, in their order, which the canonical form loses.
pub fn order_of_series(body: &[u8]) -> Vec<Value> {
    let response: Value = serde_json::from_slice(body).unwrap_or_default();
    response["data"]["result"]
        .as_array()
        .into_iter()
        .flatten()
        .map(|series| series["metric"].clone())
        .collect()
}

/// The result that Grafana shows when a stream has ended: the first version of every trace, or the last message with series.
fn result_of_stream(method: &str, body: &[u8]) -> Value {
    let decode = |schema: &'static Fields| {
        protobuf::messages(body).into_iter().map(|message| protobuf::decode(message, schema))
    };
    if method == "Search" {
        let mut ids = BTreeSet::new();
        let traces = decode(tempo::search())
            .flat_map(|message| message["traces"].as_array().cloned().unwrap_or_default());
        return json!({"traces": Vec::from_iter(traces.filter(|trace| ids.insert(trace["traceID"].to_string())))});
    }
    let schema = if method == "MetricsQueryRange" { tempo::range() } else { tempo::instant() };
    decode(schema).next_back().unwrap_or_default()
}

fn normalize(key: &str, value: &mut Value) {
    match value {
        Value::Object(fields) => {
            fields.retain(|name, _| !IGNORED.contains(&name.as_str()));
            for (name, value) in fields.iter_mut() {
                normalize(name, value);
            }
            fields.sort_keys();
        }
        Value::Array(items) => {
            if matches!(key, "batches" | "resourceSpans") {
                *items = one_batch_per_span(items);
            }
            // An item of an ordered list, such as a time with its value, is ordered too.
            items.iter_mut().for_each(|item| normalize(key, item));
            if !ORDERED.contains(&key) {
                items.sort_by_cached_key(Value::to_string);
            }
        }
        Value::Number(number) => {
            *value = rounded(number.as_f64().filter(|_| number.is_f64())).unwrap_or(value.take());
        }
        Value::String(text)
            if text.contains('.') && matches!(key, "value" | "values" | "count" | "sum" | "buckets") =>
        {
            if let Some(number) = rounded(text.parse().ok()) {
                *value = number.to_string().into();
            }
        }
        _ => {}
    }
}

fn rounded(number: Option<f64>) -> Option<Value> {
    let number = number?;
    Some(if number.fract() == 0.0 && number.abs() < 1e15 {
        (number as i64).into()
    } else {
        format!("{number:.DIGITS$e}").parse::<f64>().ok()?.into()
    })
}

/// Servers group the spans of a trace differently, which Grafana does not show.
fn one_batch_per_span(batches: &[Value]) -> Vec<Value> {
    let with = |parent: &Value, key: &str, only: Value| {
        let mut parent = parent.clone();
        parent[key] = Value::Array(vec![only]);
        parent
    };
    let items = |parent: &Value, key: &str| parent[key].as_array().cloned().unwrap_or_default();
    let mut split = Vec::new();
    for batch in batches {
        for scope in items(batch, "scopeSpans") {
            let spans = items(&scope, "spans").into_iter();
            split.extend(spans.map(|span| with(batch, "scopeSpans", with(&scope, "spans", span))));
        }
    }
    split
}

/// The first place at which two canonical responses differ.
pub fn difference(ours: &Value, theirs: &Value, comparison: Comparison) -> Option<String> {
    if comparison == Comparison::Shape {
        let missing: Vec<_> = shape(theirs).difference(&shape(ours)).cloned().collect();
        return (!missing.is_empty()).then(|| format!("the response lacks {missing:?}"));
    }
    let below = |place: &dyn std::fmt::Display, ours, theirs| {
        Some(format!("/{place}{}", difference(ours, theirs, comparison)?))
    };
    match (ours, theirs) {
        (Value::Object(our), Value::Object(their)) if has_same_keys(our, their) => {
            our.iter().find_map(|(name, value)| below(name, value, &their[name]))
        }
        (Value::Array(our), Value::Array(their)) if our.len() == their.len() => {
            our.iter().zip(their).enumerate().find_map(|(at, (our, their))| below(&at, our, their))
        }
        _ => (ours != theirs)
            .then(|| format!(": {:.250}\n  instead of {:.250}", ours.to_string(), theirs.to_string())),
    }
}

fn has_same_keys(ours: &Map<String, Value>, theirs: &Map<String, Value>) -> bool {
    ours.keys().eq(theirs.keys())
}

/// The paths of all values with their types, such as `.data[].name: text`.
fn shape(value: &Value) -> BTreeSet<String> {
    let below =
        |step: &str, value| shape(value).into_iter().map(|rest| format!("{step}{rest}")).collect::<Vec<_>>();
    match value {
        Value::Object(fields) => {
            fields.iter().flat_map(|(name, value)| below(&format!(".{name}"), value)).collect()
        }
        Value::Array(items) => items.iter().flat_map(|item| below("[]", item)).collect(),
        Value::Null => BTreeSet::new(),
        Value::Bool(_) => [": boolean".to_owned()].into(),
        Value::Number(_) => [": number".to_owned()].into(),
        Value::String(_) => [": text".to_owned()].into(),
    }
}
