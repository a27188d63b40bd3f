//! The rows of all three signals that every data directory holds.

use crate::harness::{Server, http_client};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::ops::Range;

/// Time of the first row: 2026-03-01T00:00:00Z.
pub const START_S: i64 = 1_772_323_200;
/// Number of rows of each signal.
pub const COUNT: i64 = 120;
/// Number of the span that is also read by the id of its trace.
const CHOSEN_SPAN: i64 = 40;

/// Rows that every directory holds. Row `n` of each signal is `n` seconds after the start.
struct Rows;

impl Rows {
    fn all() -> impl Iterator<Item = i64> {
        0..COUNT
    }

    fn time_ns(n: i64) -> String {
        format!("{}000000000", START_S + n)
    }

    fn app(n: i64) -> &'static str {
        ["shop", "payment"][usize::from(n % 4 == 0)]
    }

    fn line(n: i64) -> String {
        format!(r#"{{"order":{},"path":"/orders/{n}","took_ms":{}}}"#, 7000 + n * 13, n * n % 97)
    }

    fn request_id(n: i64) -> String {
        format!("req-{:08x}", n * 0x0123_4567 % 0x7fff_ffff)
    }

    fn trace_id(n: i64) -> String {
        format!("{:032x}", 0xabcd_0000_0000 + n)
    }

    fn logs(numbers: &[i64]) -> Value {
        let values = |app| -> Vec<Value> {
            let own = numbers.iter().filter(|n| Self::app(**n) == app);
            own.map(|n| json!([Self::time_ns(*n), Self::line(*n), {"request_id": Self::request_id(*n)}]))
                .collect()
        };
        let stream = |app| json!({"stream": {"app": app, "env": "test"}, "values": values(app)});
        json!({"streams": [stream("shop"), stream("payment")]})
    }

    fn metrics(numbers: &[i64]) -> Value {
        let point = |n: &i64| {
            json!({"timeUnixNano": Self::time_ns(*n), "asDouble": *n as f64 * 0.5,
                   "attributes": [{"key": "app", "value": {"stringValue": Self::app(*n)}}]})
        };
        let points: Vec<Value> = numbers.iter().map(point).collect();
        json!({"resourceMetrics": [{"resource": {"attributes": []}, "scopeMetrics": [{"metrics": [
            {"name": "queue_length", "description": "Orders that wait", "gauge": {"dataPoints": points}}]}]}]})
    }

    fn traces(numbers: &[i64]) -> Value {
        let span = |n: &i64| {
            json!({"traceId": Self::trace_id(*n), "spanId": format!("{:016x}", n + 1), "name": "POST /orders",
                   "kind": 2, "startTimeUnixNano": Self::time_ns(*n),
                   "endTimeUnixNano": format!("{}250000000", START_S + n),
                   "attributes": [{"key": "order", "value": {"intValue": (7000 + n * 13).to_string()}}]})
        };
        let spans: Vec<Value> = numbers.iter().map(span).collect();
        let resource = json!({"attributes": [{"key": "service.name", "value": {"stringValue": "shop"}}]});
        json!({"resourceSpans": [{"resource": resource, "scopeSpans": [{"spans": spans}]}]})
    }
}

async fn post(server: &Server, path: &str, body: &Value) {
    let request = http_client().post(format!("{}{path}", server.url()));
    let answer =
        request.header("content-type", "application/json").body(body.to_string()).send().await.unwrap();
    assert!(answer.status().is_success(), "{path}: {}", answer.text().await.unwrap());
}

/// Pushes the rows `numbers` of each signal.
pub async fn push(server: &Server, numbers: Range<i64>) {
    let numbers: Vec<i64> = numbers.collect();
    post(server, "/loki/api/v1/push", &Rows::logs(&numbers)).await;
    post(server, "/otlp/v1/metrics", &Rows::metrics(&numbers)).await;
    post(server, "/otlp/v1/traces", &Rows::traces(&numbers)).await;
}

/// Start and end of a range with all rows, in seconds.
pub fn range() -> [(&'static str, String); 2] {
    [("start", START_S.to_string()), ("end", (START_S + COUNT).to_string())]
}

/// The JSON response to a query over [`range`].
pub async fn get(server: &Server, path: &str, params: &[(&str, &str)]) -> Value {
    let range = range();
    let request = http_client().get(format!("{}{path}", server.url())).query(params).query(&range);
    let answer = request.header("x-loki-response-encoding-flags", "categorize-labels").send().await.unwrap();
    let status = answer.status();
    let text = answer.text().await.unwrap();
    assert_eq!(status, 200, "{path} {params:?}: {text}");
    serde_json::from_str(&text).unwrap()
}

/// Checks that `server` returns all rows.
pub async fn check(server: &Server) {
    check_logs(server).await;
    check_metrics(server).await;
    check_traces(server).await;
}

async fn check_logs(server: &Server) {
    let params = [("query", r#"{env="test"}"#), ("limit", "1000")];
    let answer = get(server, "/loki/api/v1/query_range", &params).await;
    let mut found = BTreeSet::new();
    for stream in answer["data"]["result"].as_array().unwrap() {
        for value in stream["values"].as_array().unwrap() {
            let text = |value: &Value| value.as_str().unwrap().to_owned();
            let request_id = text(&value[2]["structuredMetadata"]["request_id"]);
            let row = (text(&value[0]), text(&stream["stream"]["app"]), text(&value[1]), request_id);
            assert!(found.insert(row), "a line was returned twice: {value}");
        }
    }
    let row = |n| (Rows::time_ns(n), Rows::app(n).to_owned(), Rows::line(n), Rows::request_id(n));
    assert_eq!(found, Rows::all().map(row).collect());
    let id = Rows::request_id(17);
    let query = format!(r#"{{app="shop"}} | json | took_ms={} | request_id="{id}""#, 17 * 17 % 97);
    let answer = get(server, "/loki/api/v1/query_range", &[("query", &query)]).await;
    assert_eq!(answer["data"]["result"][0]["values"][0][1], Rows::line(17));
}

async fn check_metrics(server: &Server) {
    let params = [("query", "sum(queue_length)"), ("step", "1")];
    let answer = get(server, "/prometheus/api/v1/query_range", &params).await;
    let values = answer["data"]["result"][0]["values"].as_array().unwrap().clone();
    assert_eq!(values.len() as i64, COUNT + 1, "one value for each second");
    for n in Rows::all() {
        // The newest sample of each app: the app of row n and that of the last row of the other one.
        let newest = |app| (0..=n).rev().find(|m| Rows::app(*m) == app).map_or(0.0, |m| m as f64 * 0.5);
        let expected = newest("shop") + newest("payment");
        let value: f64 = values[n as usize][1].as_str().unwrap().parse().unwrap();
        assert!((value - expected).abs() < 1e-9, "second {n}: {value} instead of {expected}");
    }
}

async fn check_traces(server: &Server) {
    let params = [("q", r#"{ resource.service.name = "shop" && span.order > 0 }"#), ("limit", "1000")];
    let answer = get(server, "/tempo/api/search", &params).await;
    let traces = answer["traces"].as_array().unwrap();
    // Tempo leaves out zeros in front of an id.
    let id = |trace: &Value| format!("{:0>32}", trace["traceID"].as_str().unwrap());
    let found: BTreeSet<String> = traces.iter().map(id).collect();
    assert_eq!(found, Rows::all().map(Rows::trace_id).collect());
    let path = format!("/tempo/api/v2/traces/{}", Rows::trace_id(CHOSEN_SPAN));
    let span = get(server, &path, &[]).await["trace"]["resourceSpans"][0]["scopeSpans"][0]["spans"][0].take();
    assert_eq!(
        (&span["name"], &span["startTimeUnixNano"]),
        (&json!("POST /orders"), &json!(Rows::time_ns(CHOSEN_SPAN)))
    );
}
