//! Answers decoded with the schemas of Tempo, Loki and Prometheus, as strictly as Grafana's backend does it. A field that a schema
//! lacks makes a whole panel fail there.

mod decode;

use crate::small_store::{RANGE, S, START, send, service, small_store};
use axum::Router;
use axum::body::Body;
use axum::http::{Request, header};
use config::Config;
use decode::{Dialect, check_protobuf, faults_of_json};
use serde_json::{Value, json};
use testkit::schemas::{Fields, Kind, loki, prometheus, tempo};
use tower::ServiceExt as _;

const TRACE_ID: &str = "0000000000000000000000000abcdef1";
/// `{}`
const ALL_SPANS: &str = "%7B%7D";

type Schema = fn() -> &'static Fields;

/// Attributes with values of every type.
fn attributes() -> Value {
    json!([
        {"key": "text", "value": {"stringValue": "a \"b\""}},
        {"key": "yes", "value": {"boolValue": true}},
        {"key": "least", "value": {"intValue": i64::MIN.to_string()}},
        {"key": "half", "value": {"doubleValue": 0.5}},
        {"key": "bytes", "value": {"bytesValue": "AAEC"}},
        {"key": "list", "value": {"arrayValue": {"values": [{"stringValue": "x"}, {"intValue": "1"}]}}},
        {"key": "map", "value": {"kvlistValue": {"values": [{"key": "k", "value": {"stringValue": "v"}}]}}},
    ])
}

fn ns(second: i64) -> String {
    ((START + second) * S).to_string()
}

/// Spans with every field, one of which ends before it starts and one of which lasts longer than 49 days.
fn traces() -> Value {
    let span = |id: &str, start: String, end: String| {
        json!({
            "traceId": TRACE_ID, "spanId": id, "traceState": "a=b", "name": "get", "kind": 2, "flags": 257,
            "startTimeUnixNano": start, "endTimeUnixNano": end, "attributes": attributes(),
            "droppedAttributesCount": 3, "droppedEventsCount": 4, "droppedLinksCount": 5,
            "events": [{"timeUnixNano": ns(1), "name": "e", "attributes": attributes(), "droppedAttributesCount": 1}],
            "links": [{"traceId": TRACE_ID, "spanId": id, "traceState": "c=d", "attributes": attributes(), "flags": 1}],
            "status": {"code": 2, "message": "no"},
        })
    };
    let spans = [
        span("0000000000000001", ns(1), ns(2)),
        span("0000000000000002", ns(3), ns(2)),
        span("0000000000000003", ns(-90 * 86_400), ns(4)),
    ];
    let scope = json!({"name": "lib", "version": "1", "attributes": attributes()});
    let resource = json!({"attributes": [{"key": "service.name", "value": {"stringValue": "shop"}}]});
    json!({"resourceSpans": [{"resource": resource, "schemaUrl": "u", "scopeSpans": [{"scope": scope, "spans": spans}]}]})
}

/// A counter with an exemplar and a native histogram.
fn metrics() -> Value {
    let exemplar =
        json!({"timeUnixNano": ns(50), "asDouble": 1.5, "traceId": TRACE_ID, "spanId": "0000000000000001"});
    let sum = json!({"isMonotonic": true, "aggregationTemporality": 2, "dataPoints": [
        {"timeUnixNano": ns(50), "startTimeUnixNano": ns(0), "asInt": "3", "exemplars": [exemplar]}
    ]});
    let histogram = json!({"aggregationTemporality": 2, "dataPoints": [{
        "timeUnixNano": ns(50), "startTimeUnixNano": ns(0), "count": "4", "sum": 5.5, "scale": 0, "zeroCount": "1",
        "positive": {"offset": 0, "bucketCounts": ["1", "2"]},
    }]});
    let metrics = [
        json!({"name": "requests", "description": "Requests.", "unit": "1", "sum": sum}),
        json!({"name": "latency", "exponentialHistogram": histogram}),
    ];
    json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": metrics}]}]})
}

async fn app() -> Router {
    let app = service(small_store().await, Config::for_tests());
    for (path, body) in [("/v1/traces", traces()), ("/v1/metrics", metrics())] {
        let request = Request::post(path).header(header::CONTENT_TYPE, "application/json");
        let answer = send(&app, request.body(Body::from(body.to_string())).unwrap()).await;
        assert_eq!((answer.status.as_u16(), answer.body.as_str()), (200, "{}"), "{path}");
    }
    app
}

/// Checks the answer to each path. `content` is a part that shows that the answer is not empty.
async fn check(app: &Router, dialect: Dialect, rows: &[(String, Schema, &str)]) {
    for (path, schema, content) in rows {
        // Grafana asks Loki for labels by category. Other products ignore the header.
        let request = Request::get(path).header("X-Loki-Response-Encoding-Flags", "categorize-labels");
        let answer = send(app, request.body(Body::empty()).unwrap()).await;
        let value: Value =
            serde_json::from_str(&answer.body).unwrap_or_else(|_| panic!("{path}: {}", answer.body));
        let faults = faults_of_json(&value, &Kind::Message(*schema), dialect);
        assert!(faults.is_empty(), "{path}: {faults:?}\n{}", answer.body);
        assert!(answer.body.contains(content), "{path} lacks {content}: {}", answer.body);
    }
}

#[tokio::test]
async fn tempo() {
    let app = app().await;
    let start = START - 600;
    let end = START + 60;
    let times = format!("start={start}&end={end}");
    let search = |query: &str| format!("/tempo/api/search?q={query}&{times}&spss=100");
    let metrics = |kind: &str, query: &str| {
        format!("/tempo/api/metrics/{kind}?q={ALL_SPANS}%20%7C%20{query}&{times}&step=30s")
    };
    let compare = "quantile_over_time(duration,0.5)%20by(span.least)";
    let rows: [(String, Schema, &str); 14] = [
        (format!("/tempo/api/traces/{TRACE_ID}"), tempo::trace, "batches"),
        (format!("/tempo/api/v2/traces/{TRACE_ID}"), tempo::trace_by_id, "resourceSpans"),
        (search(ALL_SPANS), tempo::search, "spanSets"),
        (search("%7B%7D%20%7C%20select(span.least,span.half,span.yes)"), tempo::search, "least"),
        (search("%7B%7D%20%7C%20by(span.text)"), tempo::search, "spanSets"),
        ("/tempo/api/search/tags".to_owned(), tempo::tags, "least"),
        ("/tempo/api/v2/search/tags".to_owned(), tempo::tags_v2, "least"),
        ("/tempo/api/search/tag/text/values".to_owned(), tempo::tag_values, "tagValues"),
        ("/tempo/api/v2/search/tag/span.least/values".to_owned(), tempo::tag_values_v2, "int"),
        (metrics("query_range", "rate()"), tempo::range, "timestampMs"),
        (metrics("query_range", compare), tempo::range, "timestampMs"),
        (metrics("query_range", "histogram_over_time(duration)"), tempo::range, "__bucket"),
        (metrics("query", "rate()"), tempo::instant, "value"),
        (metrics("query", compare), tempo::instant, "value"),
    ];
    check(&app, Dialect::Protobuf, &rows).await;
    for (path, schema) in [("traces", tempo::trace as Schema), ("v2/traces", tempo::trace_by_id)] {
        let request = Request::get(format!("/tempo/api/{path}/{TRACE_ID}"))
            .header(header::ACCEPT, "application/protobuf");
        let answer = app.clone().oneshot(request.body(Body::empty()).unwrap()).await.unwrap();
        let body = axum::body::to_bytes(answer.into_body(), 1 << 20).await.unwrap();
        assert!(body.len() > 500, "{path}: {body:?}");
        assert_eq!(check_protobuf("", &body, schema()), Ok(()), "{path}");
    }
}

#[tokio::test]
async fn loki() {
    let app = app().await;
    let path = |path: &str, query: &str| format!("/loki/api/v1/{path}?{RANGE}&query={query}");
    let selector = "%7Bapp%3D~%22.%2B%22%7D";
    let count = "sum%20by%20(app)%20(count_over_time(%7Bapp%3D~%22.%2B%22%7D%5B1m%5D))";
    let rows: [(String, Schema, &str); 12] = [
        (path("query_range", selector), loki::streams, "n=1"),
        (path("query_range", count), loki::matrix, "values"),
        (path("query", count), loki::vector, "value"),
        (path("index/volume", selector), loki::vector, "value"),
        (path("index/volume_range", selector) + "&step=2", loki::matrix, "values"),
        (path("labels", selector), loki::names, "app"),
        (path("label/app/values", selector), loki::names, "a"),
        (path("series", ""), loki::series, "env"),
        (path("index/stats", selector), loki::index_stats, "entries"),
        (path("detected_labels", selector), loki::detected_labels, "cardinality"),
        (path("detected_fields", selector), loki::detected_fields, "parsers"),
        (path("query_range", &format!("{selector}%20%7C%20json%20%7C%20logfmt")), loki::streams, "level"),
    ];
    check(&app, Dialect::Go, &rows).await;
}

#[tokio::test]
async fn prometheus() {
    let app = app().await;
    let start = START;
    let end = START + 60;
    let path = |path: &str, query: &str| {
        format!("/prometheus/api/v1/{path}?query={query}&time={end}&start={start}&end={end}&step=10")
    };
    let rows: [(String, Schema, &str); 11] = [
        (path("query", "requests_total"), prometheus::vector, "value"),
        (path("query", "latency"), prometheus::vector, "buckets"),
        (path("query", "requests_total%2F0"), prometheus::vector, "+Inf"),
        (path("query", "1"), prometheus::scalar, "scalar"),
        (path("query_range", "requests_total"), prometheus::matrix, "values"),
        (path("query_range", "latency"), prometheus::matrix, "histograms"),
        (path("query_exemplars", "requests_total"), prometheus::exemplars, "trace_id"),
        (path("labels", ""), prometheus::names, "__name__"),
        (path("series", "") + "&match%5B%5D=latency", prometheus::series, "latency"),
        ("/prometheus/api/v1/metadata".to_owned(), prometheus::metadata, "Requests."),
        (path("query", "sum("), prometheus::error, "bad_data"),
    ];
    check(&app, Dialect::Go, &rows).await;
}

#[test]
fn the_decoder_is_strict() {
    let range = |value: Value| faults_of_json(&value, &Kind::Message(tempo::range), Dialect::Protobuf);
    assert_eq!(range(json!({"series": [{"promLabels": "x"}]})), [".series[0].promLabels: unknown field"]);
    let negative = json!({"metrics": {"inspectedTraces": 1, "totalBlocks": -1, "inspectedBytes": "-1"}});
    assert_eq!(range(negative), [".metrics.inspectedBytes: \"-1\"", ".metrics.totalBlocks: -1"]);
    assert!(range(json!({"series": [{"samples": [{"value": "NaN", "timestampMs": "1"}]}]})).is_empty());
    assert!(check_protobuf("", b"\x12\x02\x08\x01", tempo::search()).is_ok());
    assert!(check_protobuf("", b"\x12\x02\x58\x01", tempo::search()).is_err(), "field 11");
}
