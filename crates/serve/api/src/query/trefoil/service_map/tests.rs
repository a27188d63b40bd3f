use super::*;
use crate::context::Context;
use base::{Clock, Pool};
use http::Request;
use http_body_util::BodyExt as _;
use model::memory_store::MemoryStore;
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

#[tokio::test]
async fn requests_are_listed_with_their_rates_and_durations() {
    let (store, clock) = (Arc::new(MemoryStore::new()), Clock::manual(NOW_S * SECOND_NS));
    let mut context = Context::with_store(store.clone(), Pool::new(1).unwrap());
    context = context.with(|parts| parts.core.clock = clock.clone());
    let metrics =
        SpanMetrics::new(store, context.limits().clone(), clock.clone(), context.registry().clone(), None);
    let metrics = Arc::new(metrics);
    context = context.with(|parts| parts.services.span_metrics = Some(metrics.clone()));
    let router = crate::router::http(&context, "");
    let push = Request::post("/api/v2/spans").body(axum::body::Body::from(SPANS)).unwrap();
    assert_eq!(router.clone().oneshot(push).await.unwrap().status(), 202);
    clock.advance(20 * SECOND_NS);
    metrics.flush().await;
    let path = format!("/trefoil/api/v1/service-map?start={}&end={}", NOW_S - 80, NOW_S + 20);
    let answer = router.oneshot(Request::get(path).body(axum::body::Body::empty()).unwrap()).await.unwrap();
    let body = answer.into_body().collect().await.unwrap().to_bytes();
    let map: serde_json::Value = serde_json::from_slice(&body).unwrap();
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
