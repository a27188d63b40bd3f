use api_common::context::Context;
use axum::Router;
use axum::body::Body;
use base::unit::SECOND_NS;
use base::{Clock, Pool};
use data_summaries::service_map::UNATTRIBUTED_NOTE;
use http::Request;
use http_body_util::BodyExt as _;
use limits::Limits;
use model::memory_store::MemoryStore;
use serde_json::{Value, json};
use spanmetrics::SpanMetrics;
use std::sync::Arc;
use tower::ServiceExt as _;

const NOW_S: i64 = 1_741_640_400;

/// Spans of a request from `front` to `back`, of which `back` fails.
const SPANS: &str = r#"[
    {"traceId":"1a","id":"1","parentId":"9","name":"call","kind":"CLIENT","timestamp":1741640390000000,"duration":500000,
        "localEndpoint":{"serviceName":"front"}},
    {"traceId":"1a","id":"2","parentId":"1","name":"get","kind":"SERVER","timestamp":1741640390001000,"duration":400000,
        "localEndpoint":{"serviceName":"back"},"tags":{"error":"true"}}]"#;

/// Spans of a request from `back` to a host that sends none, and of one to `mail` that begins a trace.
const OTHER_SPANS: &str = r#"[
    {"traceId":"2a","id":"1","parentId":"9","name":"pay","kind":"CLIENT","timestamp":1741640390000000,"duration":700000,
        "localEndpoint":{"serviceName":"back"},"tags":{"peer.service":"bank (eu)"}},
    {"traceId":"3a","id":"1","name":"send","kind":"SERVER","timestamp":1741640390000000,"duration":1000,
        "localEndpoint":{"serviceName":"mail"}}]"#;

/// A server that has counted each of `pushes`.
async fn server(limits: Limits, pushes: &[&str]) -> Router {
    let store = Arc::new(MemoryStore::new());
    let clock = Clock::manual(NOW_S * SECOND_NS);
    let mut context = Context::with_store(store.clone(), Pool::new(1).unwrap());
    context = context.with(|parts| parts.core.clock = clock.clone());
    let metrics = SpanMetrics::new(store, limits.fixed(), clock.clone(), context.registry().clone(), None);
    let metrics = Arc::new(metrics);
    context = context.with(|parts| parts.services.span_metrics = Some(metrics.clone()));
    let router = crate::router::http(&context, "");
    for spans in pushes {
        let push = Request::post("/api/v2/spans").body(Body::from((*spans).to_owned())).unwrap();
        assert_eq!(router.clone().oneshot(push).await.unwrap().status(), 202);
    }
    clock.advance(20 * SECOND_NS);
    metrics.flush().await;
    router
}

async fn map_of(router: &Router, params: &str) -> Value {
    let path = format!("/trefoil/api/v1/service-map?start={}&end={}&{params}", NOW_S - 80, NOW_S + 20);
    let answer = router.clone().oneshot(Request::get(path).body(Body::empty()).unwrap()).await.unwrap();
    serde_json::from_slice(&answer.into_body().collect().await.unwrap().to_bytes()).unwrap()
}

#[tokio::test]
async fn parts_of_the_map_equal_those_of_the_whole() {
    let router = server(Limits::default(), &[SPANS, OTHER_SPANS]).await;
    let mut whole = map_of(&router, "").await;
    let [outside, inside, _] = whole["calls"].as_array().unwrap().as_slice() else { panic!("{whole}") };
    assert!((outside["meanSeconds"].as_f64().unwrap() - 0.7).abs() < 1e-9, "the client measures: {whole}");
    assert!((0.4..=0.8).contains(&outside["p95Seconds"].as_f64().unwrap()), "{whole}");
    assert_eq!(map_of(&router, "service=back").await, json!({"calls": [outside, inside]}));
    for one in whole["calls"].as_array_mut().unwrap() {
        one.as_object_mut().unwrap().retain(|name, _| !name.ends_with("Seconds"));
    }
    assert_eq!(map_of(&router, "durations=false").await, whole);
}

#[tokio::test]
async fn requests_that_lost_their_ends_are_declared() {
    let span = |at: usize| {
        json!({"traceId": "1a", "id": format!("{:x}", at + 1), "kind": "CLIENT", "timestamp": NOW_S * 1_000_000,
            "localEndpoint": {"serviceName": "shop"}, "tags": {"db.name": format!("db{at}")}})
    };
    let spans = Value::from_iter((0..300).map(span)).to_string();
    let router =
        server(Limits { metrics_generator_max_active_series: 1, ..Limits::default() }, &[&spans]).await;
    let map = map_of(&router, "service=db299&durations=false").await;
    assert_eq!(map, json!({"calls": [], "truncated": true, "notes": [UNATTRIBUTED_NOTE]}));
}

#[tokio::test]
async fn requests_are_listed_with_their_rates_and_durations() {
    let map = map_of(&server(Limits::default(), &[SPANS]).await, "").await;
    let [calls] = map["calls"].as_array().unwrap().as_slice() else { panic!("{map}") };
    assert_eq!(
        (&calls["client"], &calls["server"], &calls["connectionType"]),
        (&"front".into(), &"back".into(), &"".into())
    );
    let number = |name: &str| calls[name].as_f64().unwrap();
    assert!(
        number("requestsPerSecond") > 0.0 && number("requestsPerSecond") == number("failuresPerSecond"),
        "{map}"
    );
    assert!((number("meanSeconds") - 0.4).abs() < 1e-9, "{map}");
    assert!((0.2..=0.4).contains(&number("p95Seconds")), "{map}");
}

#[tokio::test]
async fn a_percentile_beyond_the_buckets_is_given_as_a_bound() {
    for (micros, below, above) in [
        ("400", json!(0.1), Value::Null),
        ("400000", Value::Null, Value::Null),
        ("15000000", Value::Null, json!(12.8)),
    ] {
        let spans = SPANS.replace("400000", micros);
        let map = map_of(&server(Limits::default(), &[&spans]).await, "").await;
        let calls = &map["calls"][0];
        assert_eq!((&calls["p95BelowSeconds"], &calls["p95AboveSeconds"]), (&below, &above), "{map}");
    }
}

#[tokio::test]
async fn a_schema_with_the_name_of_its_caller_is_a_node_of_its_own() {
    let spans = json!([{"traceId": "1a", "id": "1", "parentId": "9", "kind": "CLIENT", "timestamp": NOW_S * 1_000_000,
        "localEndpoint": {"serviceName": "stock"}, "tags": {"db.system": "h2", "db.name": "stock"}}]);
    let router = server(Limits::default(), &[&spans.to_string()]).await;
    for params in ["", "service=stock", "service=h2:stock"] {
        let map = map_of(&router, params).await;
        let [calls] = map["calls"].as_array().unwrap().as_slice() else { panic!("{map}") };
        assert_eq!((&calls["client"], &calls["server"]), (&"stock".into(), &"h2:stock".into()));
    }
}
