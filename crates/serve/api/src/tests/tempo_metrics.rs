use api_common::context::Context;
use axum::Router;
use axum::body::Body;
use base::unit::SECOND_NS;
use base::{Clock, Pool};
use bytes::Bytes;
use http::{Request, header};
use http_body_util::BodyExt as _;
use model::memory_store::MemoryStore;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};
use std::sync::Arc;
use tower::ServiceExt as _;
use wire::protobuf::{FieldReader, FieldValue, put_bytes, put_varint};
use wire::response::missing_data;

const PROTOBUF: &str = "application/protobuf";
const NOW_S: i64 = 1_741_640_400;

/// The body of a successful response, and the reasons in its header.
async fn send(router: &Router, request: Request<Body>) -> (Bytes, Vec<String>) {
    let (parts, body) = router.clone().oneshot(request).await.unwrap().into_parts();
    let body = body.collect().await.unwrap().to_bytes();
    assert!(parts.status.is_success(), "{body:?}");
    (body, missing_data::reasons(&parts.headers))
}

/// A server with 600 root spans in the last 50 minutes, each of another user.
async fn router_with_spans() -> Router {
    router_of(Context::with_store(Arc::new(MemoryStore::new()), Pool::new(1).unwrap())).await
}

async fn router_of(context: Context) -> Router {
    let context = context.with(|parts| parts.core.clock = Clock::manual(NOW_S * SECOND_NS));
    let span = |at: i64| {
        json!({
            "traceId": format!("{at:032x}"), "id": "1", "name": "get", "timestamp": (NOW_S - 5 * at) * 1_000_000,
            "duration": 1000 * at, "localEndpoint": {"serviceName": "shop"}, "tags": {"user": format!("u{at}")},
        })
    };
    let router = crate::router::http(&context, "");
    let spans = (1..=600).map(span).collect::<Value>();
    send(&router, Request::post("/api/v2/spans").body(Body::from(spans.to_string())).unwrap()).await;
    router
}

fn url(path: &str, query: &str, parameters: &str) -> String {
    format!("/api/metrics/{path}?q={}&{parameters}", utf8_percent_encode(query, NON_ALPHANUMERIC))
}

async fn get_json(router: &Router, url: &str) -> (Value, Vec<String>) {
    let (body, reasons) = send(router, Request::get(url).body(Body::empty()).unwrap()).await;
    (serde_json::from_slice(&body).unwrap(), reasons)
}

async fn call_grpc(router: &Router, method: &str, message: &[u8]) -> Bytes {
    let framed = [&[0][..], &(message.len() as u32).to_be_bytes(), message].concat();
    let request = Request::post(format!("/tempopb.StreamingQuerier/{method}")).body(Body::from(framed));
    send(router, request.unwrap()).await.0.slice(5..)
}

/// Number of series, status and message of a response in protobuf.
fn summary(message: &[u8]) -> (usize, u64, String) {
    let mut reader = FieldReader::new(message, "response");
    let mut summary = (0, 0, String::new());
    while let Some(field) = reader.next_field().unwrap() {
        match field {
            (1, _) => summary.0 += 1,
            (3, FieldValue::Varint(status)) => summary.1 = status,
            (4, FieldValue::Bytes(text)) => summary.2 = String::from_utf8_lossy(text).into_owned(),
            _ => {}
        }
    }
    summary
}

/// A breakdown of Traces Drilldown.
const BY_USER: &str = "{nestedSetParent<0 && true && span.user != nil} | rate() by(span.user)";

#[tokio::test]
async fn too_many_series_give_a_partial_result_in_every_encoding() {
    let router = router_with_spans().await;
    for (path, method) in [("query_range", "MetricsQueryRange"), ("query", "MetricsQueryInstant")] {
        let url = url(path, BY_USER, "step=600");
        let (answer, reasons) = get_json(&router, &url).await;
        let message = answer["message"].as_str().unwrap();
        assert!(message.contains("500 series, the limit max_query_series"), "{message}");
        assert_eq!((answer["series"].as_array().unwrap().len(), &answer["status"]), (500, &json!("PARTIAL")));
        assert_eq!(reasons, [message], "the UI, the command line and the tools read the header");
        let request = Request::get(url).header(header::ACCEPT, PROTOBUF).body(Body::empty()).unwrap();
        assert_eq!(summary(&send(&router, request).await.0), (500, 1, message.to_owned()));
        let mut call = Vec::new();
        put_bytes(&mut call, 1, BY_USER.as_bytes());
        put_varint(&mut call, 4, 600 * SECOND_NS as u64);
        assert_eq!(summary(&call_grpc(&router, method, &call).await), (500, 1, message.to_owned()));
    }
}

#[tokio::test]
async fn too_many_series_fail_unless_the_client_has_asked_for_a_part() {
    const PLAIN: &str = "{ span.user != nil } | rate() by(span.user)";
    let router = router_with_spans().await;
    for path in ["query_range", "query"] {
        let request = Request::get(url(path, PLAIN, "step=600")).body(Body::empty()).unwrap();
        let (parts, body) = router.clone().oneshot(request).await.unwrap().into_parts();
        let body = body.collect().await.unwrap().to_bytes();
        assert!(parts.status.is_client_error(), "{body:?}");
        assert!(String::from_utf8_lossy(&body).contains("the limit max_query_series"), "{body:?}");
        for parameters in ["step=600&partial=true", "step=600&maxSeries=7"] {
            let (answer, _) = get_json(&router, &url(path, PLAIN, parameters)).await;
            assert_eq!(answer["status"], "PARTIAL", "{parameters}");
        }
    }
    let context = Context::with_store(Arc::new(MemoryStore::new()), Pool::new(1).unwrap());
    let mut config = config::Config::clone(context.config());
    config.file_product = "tempo";
    let tempo = router_of(context.with(|parts| parts.core.config = Arc::new(config))).await;
    assert_eq!(get_json(&tempo, &url("query", PLAIN, "")).await.0["status"], "PARTIAL");
}

#[tokio::test]
async fn an_alert_of_grafana_gets_no_partial_result() {
    let request = Request::get(url("query", BY_USER, "")).header("FromAlert", "true").body(Body::empty());
    let response = router_with_spans().await.oneshot(request.unwrap()).await.unwrap();
    assert_eq!(response.status(), 503);
    let body = response.into_body().collect().await.unwrap().to_bytes();
    assert!(String::from_utf8_lossy(&body).contains("max_query_series"), "{body:?}");
}

#[tokio::test]
async fn a_request_may_lower_the_limit_on_series() {
    let router = router_with_spans().await;
    let (answer, _) = get_json(&router, &url("query_range", BY_USER, "maxSeries=7")).await;
    let message = answer["message"].as_str().unwrap();
    assert!(message.contains("7 series, the limit maxSeries"), "{message}");
    let mut call = Vec::new();
    put_bytes(&mut call, 1, BY_USER.as_bytes());
    put_varint(&mut call, 17, 7);
    assert_eq!(summary(&call_grpc(&router, "MetricsQueryRange", &call).await), (7, 1, message.to_owned()));
}

#[tokio::test]
async fn a_range_query_has_exemplars_unless_it_turns_them_off() {
    let router = router_with_spans().await;
    let times = format!("start={}&end={}&step=60", NOW_S - 2880, NOW_S - 60);
    for (query, parameter, expected) in [
        ("{} | rate()", "", 100),
        ("{} | quantile_over_time(duration, 0.5, 0.9) with(sample=true)", "", 100),
        ("({} | rate()) + ({} | rate())", "", 100),
        ("{} | rate()", "exemplars=7", 7),
        ("{} | rate()", "exemplars=5000", 100),
        ("{} | rate()", "exemplars=0", 0),
        ("{} | rate() with(exemplars=false)", "exemplars=7", 0),
        ("{} | rate() with(exemplars=3)", "exemplars=7", 3),
    ] {
        let (answer, _) =
            get_json(&router, &url("query_range", query, &format!("{times}&{parameter}"))).await;
        let series = answer["series"].as_array().unwrap().iter();
        let count: usize = series.filter_map(|one| one["exemplars"].as_array()).map(Vec::len).sum();
        assert_eq!(count, expected, "{query} {parameter}");
    }
}

#[tokio::test]
async fn since_counts_from_now_if_the_end_is_in_the_future() {
    let parameters = format!("since=52s&end={}", NOW_S + 600);
    let (answer, _) =
        get_json(&router_with_spans().await, &url("query", "{} | count_over_time()", &parameters)).await;
    assert_eq!(answer["series"][0]["value"], 10);
}

#[tokio::test]
async fn unaligned_steps_have_the_values_of_instant_queries() {
    let router = router_with_spans().await;
    let query = "{} | max_over_time(duration)";
    let start_s = NOW_S - 1337;
    let parameters = format!("start={}&end={}&step=600s&align=false", start_s - 7, start_s + 1200);
    let (chart, _) = get_json(&router, &url("query_range", query, &parameters)).await;
    let mut expected = Vec::new();
    for end_s in [start_s, start_s + 600, start_s + 1200] {
        let (one, _) =
            get_json(&router, &url("query", query, &format!("start={}&end={end_s}", end_s - 600))).await;
        expected.push(json!({"timestampMs": format!("{end_s}000"), "value": one["series"][0]["value"]}));
    }
    assert_eq!(chart["series"][0]["samples"], json!(expected));
}

#[tokio::test]
async fn grafana_gets_a_series_that_says_why_others_are_missing() {
    let router = router_with_spans().await;
    for (query, parameters, warns) in [
        (BY_USER, "", true),
        (BY_USER, "maxSeries=7", true),
        ("{} | rate()", "", false),
        ("{} | histogram_over_time(duration)", "maxSeries=2", false),
    ] {
        let request = Request::get(url("query_range", query, &format!("step=600&{parameters}")));
        let request = request.header(header::USER_AGENT, "Grafana/12.0.0").body(Body::empty()).unwrap();
        let answer: Value = serde_json::from_slice(&send(&router, request).await.0).unwrap();
        let first = answer["series"][0].to_string();
        let expected = ["trefoil_warning", "the smallest are left out", "NaN"];
        assert_eq!(expected.map(|text| first.contains(text)), [warns; 3], "{query}: {first}");
    }
}
