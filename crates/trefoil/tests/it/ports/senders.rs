//! One small push in each protocol and encoding.

use crate::harness::now_ns;
use base::unit::{MS_NS, SECOND_NS};
use serde_json::{Value, json};
use wire::otlp::metrics::json_to_proto;
use wire::otlp::traces::{self, encode_proto};
use wire::protobuf::{put_bytes, put_message, put_varint};

pub const JSON: &str = "application/json";
pub const PROTOBUF: &str = "application/x-protobuf";
pub const GRPC: &str = "application/grpc";
pub const TEXT: &str = "text/plain";
pub const THRIFT: &str = "application/x-thrift";
pub const REMOTE_WRITE_V2: &str = "application/x-protobuf;proto=io.prometheus.write.v2.Request";

/// The number of a push. Its text is the log line, a label of the sample, or the name of the span.
#[derive(Clone, Copy)]
pub struct Marker(pub u32);

impl std::fmt::Display for Marker {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "marker{}x", self.0)
    }
}

/// A protocol with its usual path and content type.
#[derive(Clone, Copy)]
pub struct Sender {
    pub name: &'static str,
    pub path: &'static str,
    pub content_type: &'static str,
    pub body: fn(Marker) -> Vec<u8>,
}

pub fn all() -> Vec<Sender> {
    let sender =
        |name, path, content_type, body: fn(Marker) -> Vec<u8>| Sender { name, path, content_type, body };
    let logs = "/opentelemetry.proto.collector.logs.v1.LogsService/Export";
    let metrics = "/opentelemetry.proto.collector.metrics.v1.MetricsService/Export";
    let spans = "/opentelemetry.proto.collector.trace.v1.TraceService/Export";
    vec![
        sender("Loki JSON", "/loki/api/v1/push", JSON, loki_json),
        sender("Loki protobuf", "/loki/api/v1/push", PROTOBUF, |marker| snappy(&loki_message(marker))),
        sender("Loki legacy", "/api/prom/push", JSON, loki_legacy),
        sender("Loki gRPC", "/logproto.Pusher/Push", GRPC, |marker| framed(&loki_message(marker))),
        sender("Promtail text", "/promtail/api/v1/raw", TEXT, |marker| marker.to_string().into()),
        sender("remote write 1", "/api/v1/write", PROTOBUF, remote_write_v1),
        sender("remote write 2", "/api/v1/write", REMOTE_WRITE_V2, remote_write_v2),
        sender("OTLP logs JSON", "/v1/logs", JSON, logs_json),
        sender("OTLP logs protobuf", "/v1/logs", PROTOBUF, logs_protobuf),
        sender("OTLP logs gRPC", logs, GRPC, |marker| framed(&logs_protobuf(marker))),
        sender("OTLP metrics JSON", "/v1/metrics", JSON, metrics_json),
        sender("OTLP metrics protobuf", "/v1/metrics", PROTOBUF, metrics_protobuf),
        sender("OTLP metrics gRPC", metrics, GRPC, |marker| framed(&metrics_protobuf(marker))),
        sender("OTLP spans JSON", "/v1/traces", JSON, spans_json),
        sender("OTLP spans protobuf", "/v1/traces", PROTOBUF, spans_protobuf),
        sender("OTLP spans gRPC", spans, GRPC, |marker| framed(&spans_protobuf(marker))),
        sender("Jaeger Thrift", "/api/traces", THRIFT, jaeger_thrift),
        sender("Jaeger gRPC", "/jaeger.api_v2.CollectorService/PostSpans", GRPC, jaeger_grpc),
        sender("Zipkin 1", "/api/v1/spans", JSON, zipkin),
        sender("Zipkin 2", "/api/v2/spans", JSON, zipkin),
        sender("JSON lines", "/jsonline", JSON, |marker| text(&json!({"message": marker.to_string()}))),
        sender("Elasticsearch", "/elasticsearch/_bulk", JSON, |marker| {
            format!("{{\"create\":{{}}}}\n{{\"message\":\"{marker}\"}}\n").into()
        }),
        sender("Splunk events", "/services/collector/event", JSON, |marker| {
            text(&json!({"event": marker.to_string()}))
        }),
        sender("Splunk text", "/services/collector/raw", TEXT, |marker| marker.to_string().into()),
        sender("InfluxDB 1", "/influx/write", TEXT, influx),
        sender("InfluxDB 2", "/api/v2/write", TEXT, influx),
        sender("Pushgateway", "/metrics/job/ports/id/MARKER", TEXT, |marker| {
            format!("pushed{{marker=\"{marker}\"}} 1\n").into()
        }),
    ]
}

fn text(json: &Value) -> Vec<u8> {
    json.to_string().into()
}

fn snappy(message: &[u8]) -> Vec<u8> {
    snap::raw::Encoder::new().compress_vec(message).unwrap()
}

fn framed(message: &[u8]) -> Vec<u8> {
    [&[0][..], &(message.len() as u32).to_be_bytes(), message].concat()
}

/// A time that the next query covers.
fn recent_ns() -> i64 {
    now_ns() - 2 * SECOND_NS
}

fn loki_json(marker: Marker) -> Vec<u8> {
    let values = json!([[recent_ns().to_string(), marker.to_string()]]);
    text(&json!({"streams": [{"stream": {"job": "ports"}, "values": values}]}))
}

fn loki_legacy(marker: Marker) -> Vec<u8> {
    let entries = json!([{"ts": model::time::rfc3339(recent_ns()), "line": marker.to_string()}]);
    text(&json!({"streams": [{"labels": r#"{job="ports"}"#, "entries": entries}]}))
}

fn loki_message(marker: Marker) -> Vec<u8> {
    let mut out = Vec::new();
    put_message(&mut out, 1, |stream| {
        put_bytes(stream, 1, br#"{job="ports"}"#);
        put_message(stream, 2, |entry| {
            put_message(entry, 1, |time| put_varint(time, 1, (recent_ns() / SECOND_NS) as u64));
            put_bytes(entry, 2, marker.to_string().as_bytes());
        });
    });
    out
}

fn put_sample(series: &mut Vec<u8>) {
    put_message(series, 2, |sample| {
        encode_proto::put_fixed64(sample, 1, 1f64.to_bits());
        put_varint(sample, 2, (recent_ns() / MS_NS) as u64);
    });
}

fn remote_write_v1(marker: Marker) -> Vec<u8> {
    let mut out = Vec::new();
    put_message(&mut out, 1, |series| {
        for (name, value) in [("__name__", "written"), ("id", &marker.to_string())] {
            put_message(series, 1, |label| {
                put_bytes(label, 1, name.as_bytes());
                put_bytes(label, 2, value.as_bytes());
            });
        }
        put_sample(series);
    });
    snappy(&out)
}

fn remote_write_v2(marker: Marker) -> Vec<u8> {
    let mut out = Vec::new();
    for symbol in ["", "__name__", "written", "id", &marker.to_string()] {
        put_message(&mut out, 4, |out| out.extend(symbol.as_bytes()));
    }
    put_message(&mut out, 5, |series| {
        put_bytes(series, 1, &[1, 2, 3, 4]);
        put_sample(series);
    });
    snappy(&out)
}

fn attributes(name: &str, value: &str) -> Value {
    json!([{"key": name, "value": {"stringValue": value}}])
}

fn resource() -> Value {
    json!({"attributes": attributes("service.name", "ports")})
}

fn logs_json(marker: Marker) -> Vec<u8> {
    let record =
        json!({"timeUnixNano": recent_ns().to_string(), "body": {"stringValue": marker.to_string()}});
    text(&json!({"resourceLogs": [{"resource": resource(), "scopeLogs": [{"logRecords": [record]}]}]}))
}

fn logs_protobuf(marker: Marker) -> Vec<u8> {
    json_to_proto::logs(&logs_json(marker)).unwrap()
}

fn metrics_json(marker: Marker) -> Vec<u8> {
    let labels = attributes("marker", &marker.to_string());
    let point = json!({"timeUnixNano": recent_ns().to_string(), "asDouble": 1, "attributes": labels});
    let metrics = json!([{"name": "exported", "gauge": {"dataPoints": [point]}}]);
    text(&json!({"resourceMetrics": [{"resource": resource(), "scopeMetrics": [{"metrics": metrics}]}]}))
}

fn metrics_protobuf(marker: Marker) -> Vec<u8> {
    json_to_proto::metrics(&metrics_json(marker)).unwrap()
}

fn spans_json(marker: Marker) -> Vec<u8> {
    let start_ns = recent_ns();
    let span = json!({
        "traceId": format!("{:032x}", marker.0), "spanId": "0000000000000001", "name": marker.to_string(),
        "startTimeUnixNano": start_ns.to_string(), "endTimeUnixNano": (start_ns + 1000).to_string(),
    });
    text(&json!({"resourceSpans": [{"resource": resource(), "scopeSpans": [{"spans": [span]}]}]}))
}

fn spans_protobuf(marker: Marker) -> Vec<u8> {
    encode_proto::traces(&traces::json::traces(&spans_json(marker)).unwrap().scopes)
}

fn jaeger_thrift(marker: Marker) -> Vec<u8> {
    let field = |kind: u8, id: u8, value: &[u8]| [&[kind, 0, id], value].concat();
    let structure = |fields: &[Vec<u8>]| [fields.concat(), vec![0]].concat();
    let long = |id, value: i64| field(10, id, &value.to_be_bytes());
    let text =
        |id, value: &str| field(11, id, &[&(value.len() as u32).to_be_bytes(), value.as_bytes()].concat());
    let span = structure(&[
        long(1, marker.0.into()),
        long(2, 0),
        long(3, 1),
        long(4, 0),
        text(5, &marker.to_string()),
        field(8, 7, &1i32.to_be_bytes()),
        long(8, recent_ns() / 1000),
        long(9, 1),
    ]);
    let spans = field(15, 2, &[vec![12, 0, 0, 0, 1], span].concat());
    structure(&[field(12, 1, &structure(&[text(1, "ports")])), spans])
}

fn jaeger_grpc(marker: Marker) -> Vec<u8> {
    let mut out = Vec::new();
    put_message(&mut out, 1, |batch| {
        put_message(batch, 1, |span| {
            put_bytes(span, 1, &u128::from(marker.0).to_be_bytes());
            put_bytes(span, 2, &1u64.to_be_bytes());
            put_bytes(span, 3, marker.to_string().as_bytes());
            put_message(span, 6, |time| put_varint(time, 1, (recent_ns() / SECOND_NS) as u64));
        });
        put_message(batch, 2, |process| put_bytes(process, 1, b"ports"));
    });
    framed(&out)
}

fn zipkin(marker: Marker) -> Vec<u8> {
    text(&json!([{
        "traceId": format!("{:032x}", marker.0), "id": "0000000000000001", "name": marker.to_string(),
        "timestamp": recent_ns() / 1000, "duration": 1,
    }]))
}

fn influx(marker: Marker) -> Vec<u8> {
    format!("measured,marker={marker} value=1").into()
}
