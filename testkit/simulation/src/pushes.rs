//! The requests that push rows and create silences.

use crate::client::Request;
use serde_json::{Value, json};
use std::time::Duration;

pub fn lines(streams: impl Iterator<Item = Value>) -> Request {
    Request::post("/loki/api/v1/push", json!({"streams": Value::from_iter(streams)}))
}

pub fn stream(number: u32, time: Duration, line: &str) -> Value {
    json!({"stream": {"app": "rows", "part": number.to_string()}, "values": [[nanoseconds(time), line]]})
}

pub fn metrics(metrics: &[Value]) -> Request {
    Request::post("/otlp/v1/metrics", json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": metrics}]}]}))
}

pub fn gauge(name: &str, points: impl Iterator<Item = Value>) -> Request {
    metrics(&[json!({"name": name, "gauge": {"dataPoints": Value::from_iter(points)}})])
}

pub fn point(labels: &[(&str, String)], time: Duration, value: u32) -> Value {
    json!({"attributes": attributes(labels), "timeUnixNano": nanoseconds(time), "asDouble": value})
}

pub fn spans(spans: impl Iterator<Item = Value>) -> Request {
    let resource = json!({"attributes": attributes(&[("service.name", "rows".to_owned())])});
    let spans = json!({"resource": resource, "scopeSpans": [{"spans": Value::from_iter(spans)}]});
    Request::post("/otlp/v1/traces", json!({"resourceSpans": [spans]}))
}

/// The ids are the decimal digits of numbers above 0.
pub fn span(trace_id: u32, span_id: u32, time: Duration) -> Value {
    json!({
        "traceId": format!("{trace_id:032}"), "spanId": format!("{span_id:016}"), "name": "request", "kind": 2,
        "startTimeUnixNano": nanoseconds(time), "endTimeUnixNano": nanoseconds(time + Duration::from_millis(1)),
    })
}

/// Silences the replicas that match `pattern` for good.
pub fn silence(pattern: &str) -> Request {
    let silence = json!({
        "matchers": [{"name": "replica", "value": pattern, "isRegex": true}],
        "startsAt": "2020-01-01T00:00:00Z", "endsAt": "2040-01-01T00:00:00Z", "createdBy": "operator", "comment": pattern,
    });
    Request::post("/alertmanager/api/v2/silences", silence)
}

pub fn nanoseconds(time: Duration) -> String {
    time.as_nanos().to_string()
}

fn attributes(labels: &[(&str, String)]) -> Value {
    labels.iter().map(|(key, value)| json!({"key": key, "value": {"stringValue": value}})).collect()
}
