//! A row of a customer through each push protocol that `rows.rs` and `kinds.rs` do not use.
//!
//! Each has the id in the field `user`, by which it is deleted. Where the protocol renames fields, the id is also in those of
//! [`RENAMED_FIELDS`], without a name beside it that a mask could find afterwards.

use super::caller::Call;
use super::rows::{Customer, attributes};
use crate::harness::now_ns;
use base::unit::SECOND_NS;
use reqwest::Method;
use serde_json::{Value, json};

/// Fields that become the log line, the label `host`, or the attribute `host.name`.
pub const RENAMED_FIELDS: [&str; 3] = ["body", "log", "hostname"];

/// A word that only the rows of one protocol have, and the place that stores them.
pub const PROTOCOL_WORDS: [(&str, &str); 11] = [
    ("viajsonline", "rows logs"),
    ("viabulk", "rows logs"),
    ("viahecevent", "rows logs"),
    ("viahecraw", "rows logs"),
    ("viainflux", "rows logs"),
    ("viaotlp", "rows logs"),
    ("viadeployment", "rows logs"),
    ("viahecmetric", "rows metrics"),
    ("viainflux", "rows metrics"),
    ("viazipkin", "rows traces"),
    ("viajaeger", "rows traces"),
];

/// Searches select the label `app`.
const STREAM_FIELDS: &str = "app,host=hostname";

fn post(path: &str, content_type: &'static str, body: impl Into<Vec<u8>>) -> Call {
    Call::new(Method::POST, path).with_body(content_type, body)
}

pub fn pushes(customer: &Customer) -> Vec<Call> {
    let id = &customer.id;
    let document = |via: &str| json!({"app": "other", "via": via, "user": id, "hostname": id, "body": format!("seen {id}")});
    let metric = json!({"metric_name:viahecmetric": 1, "app": "other", "user": id});
    let events = format!("{}{}", json!({"event": document("viahecevent")}), json!({"fields": metric}));
    let documents = [
        Call::post("/jsonline", &document("viajsonline")),
        post(
            "/elasticsearch/_bulk",
            "application/json",
            format!("{{\"create\":{{}}}}\n{}\n", document("viabulk")),
        ),
        post("/services/collector/event", "application/json", events),
    ];
    let deployment =
        json!({"service": "other", "version": "viadeployment", "labels": {"app": "other", "user": id}});
    let others = [
        post("/services/collector/raw", "text/plain", format!("viahecraw user={id}"))
            .with("index", "other")
            .with("_stream_fields", "app=_index"),
        post("/influx/write", "text/plain", format!(r#"viainflux,app=other,user={id} log="seen {id}",n=1"#))
            .with("_stream_fields", "app"),
        Call::post("/v1/logs", &otlp_logs(id)),
        Call::post("/trefoil/api/v1/deployments", &deployment),
        Call::post("/api/v2/spans", &zipkin_spans(customer)),
        post("/api/traces", "application/x-thrift", jaeger_batch(customer)),
    ];
    documents.map(|call| call.with("_stream_fields", STREAM_FIELDS)).into_iter().chain(others).collect()
}

fn otlp_logs(id: &str) -> Value {
    let record = json!({"body": {"stringValue": "viaotlp"}, "attributes": attributes(&[("user", id)])});
    json!({"resourceLogs": [{"scopeLogs": [{"logRecords": [record]}]}]})
}

fn start_us() -> i64 {
    (now_ns() - SECOND_NS) / 1000
}

fn zipkin_spans(customer: &Customer) -> Value {
    json!([{
        "traceId": customer.trace_id(100), "id": "0000000000000001", "name": "viazipkin", "timestamp": start_us(), "duration": 1,
        "localEndpoint": {"serviceName": "other"}, "tags": {"user.id": customer.id},
    }])
}

/// A batch with one span, in Thrift's binary protocol.
fn jaeger_batch(customer: &Customer) -> Vec<u8> {
    let field = |kind: u8, id: u8, value: &[u8]| [&[kind, 0, id], value].concat();
    let structure = |fields: &[Vec<u8>]| [fields.concat(), vec![0]].concat();
    let int = |id, value: i32| field(8, id, &value.to_be_bytes());
    let long = |id, value: i64| field(10, id, &value.to_be_bytes());
    let text =
        |id, value: &str| field(11, id, &[&(value.len() as u32).to_be_bytes(), value.as_bytes()].concat());
    let list_of_one = |id, item: Vec<u8>| field(15, id, &[vec![12, 0, 0, 0, 1], item].concat());
    let tag = |key: &str| structure(&[text(1, key), int(2, 0), text(3, &customer.id)]);
    let span = structure(&[
        long(1, 200),
        long(2, customer.number),
        long(3, 1),
        long(4, 0),
        text(5, "viajaeger"),
        int(7, 1),
        long(8, start_us()),
        long(9, 1),
        list_of_one(10, tag("user.id")),
    ]);
    let process = structure(&[text(1, "other"), list_of_one(2, tag("hostname"))]);
    structure(&[field(12, 1, &process), list_of_one(2, span)])
}
