use crate::context::Context;
use axum::Router;
use axum::body::Body;
use base::unit::SECOND_NS;
use base::{Clock, Pool};
use http::{Request, StatusCode, header};
use http_body_util::BodyExt as _;
use model::memory_store::MemoryStore;
use serde_json::{Value, json};
use std::sync::Arc;
use tower::ServiceExt as _;

const NOW_S: i64 = 1_741_640_400;

async fn post(router: &Router, path: &str, body: Value) -> (StatusCode, String) {
    let request = Request::post(path).header(header::CONTENT_TYPE, "application/json");
    let answer = router.clone().oneshot(request.body(Body::from(body.to_string())).unwrap()).await.unwrap();
    let status = answer.status();
    let body = answer.into_body().collect().await.unwrap().to_bytes();
    (status, String::from_utf8_lossy(&body).into_owned())
}

/// A span of a version of the service `cart`, which began so many seconds ago.
fn span(version: &str, seconds_ago: i64) -> Value {
    let attribute = |key: &str, value: &str| json!({"key": key, "value": {"stringValue": value}});
    let resource =
        json!({"attributes": [attribute("service.name", "cart"), attribute("service.version", version)]});
    let (start_ns, id) = ((NOW_S - seconds_ago) * SECOND_NS, format!("{seconds_ago:016x}"));
    let span = json!({
        "traceId": format!("{id}{id}"), "spanId": id, "name": "get",
        "startTimeUnixNano": start_ns.to_string(), "endTimeUnixNano": (start_ns + 1000).to_string(),
    });
    json!({"resourceSpans": [{"resource": resource, "scopeSpans": [{"spans": [span]}]}]})
}

#[tokio::test]
async fn observed_and_reported_deployments_are_listed() {
    let store = Arc::new(MemoryStore::new());
    let mut context = Context::with_store(store, Pool::new(1).unwrap());
    context = context.with(|parts| parts.core.clock = Clock::manual(NOW_S * SECOND_NS));
    let router = crate::router::http(&context, "");
    for (version, seconds_ago) in [("1.8", 4000), ("1.8", 2000), ("1.9", 1500), ("1.9", 10)] {
        assert_eq!(post(&router, "/v1/traces", span(version, seconds_ago)).await.0, StatusCode::OK);
    }
    let path = "/trefoil/api/v1/deployments";
    // It was reported just before its first request.
    let report =
        json!({"service": "cart", "version": "1.9", "timeMs": (NOW_S - 1560) * 1000, "text": "by anna"});
    assert_eq!(post(&router, path, report).await, (StatusCode::NO_CONTENT, String::new()));
    let report = json!({"service": "mail", "version": "2"});
    assert_eq!(post(&router, path, report).await, (StatusCode::NO_CONTENT, String::new()));
    for (wrong, text) in [
        (json!({"service": "cart"}), "missing field `version`"),
        (json!({"service": "", "version": "1"}), "must not be empty"),
        (json!({"service": "cart", "version": "1", "time": 5}), "unknown field `time`"),
    ] {
        let (status, body) = post(&router, path, wrong).await;
        assert!(status == StatusCode::BAD_REQUEST && body.contains(text), "{status} {body}");
    }
    let request = Request::get(format!("{path}?start={}&end={}", NOW_S - 3600, NOW_S + 1));
    let answer = router.oneshot(request.body(Body::empty()).unwrap()).await.unwrap();
    let body = answer.into_body().collect().await.unwrap().to_bytes();
    let expected = json!({"deployments": [
        {"service": "cart", "version": "1.9", "previous": "1.8", "timeMs": (NOW_S - 1560) * 1000, "text": "by anna"},
        {"service": "mail", "version": "2", "previous": "", "timeMs": NOW_S * 1000, "text": "version 2"},
    ]});
    assert_eq!(serde_json::from_slice::<Value>(&body).unwrap(), expected);
}

#[tokio::test]
async fn the_filter_applies_before_the_limit_and_a_cut_is_declared() {
    const DAY_S: i64 = 86_400;
    let limits = model::Limits { max_entries_limit_per_query: 5, ..model::Limits::default() };
    let context = Context::with_store(Arc::new(MemoryStore::new()), Pool::new(1).unwrap()).with(|parts| {
        parts.core.clock = Clock::manual(NOW_S * SECOND_NS);
        parts.core.limits = limits.fixed();
    });
    let (router, path) = (crate::router::http(&context, ""), "/trefoil/api/v1/deployments");
    // The versions lie in different slices.
    for (version, days_ago) in [("1", 28), ("2", 20), ("3", 10)] {
        assert_eq!(post(&router, "/v1/traces", span(version, days_ago * DAY_S)).await.0, StatusCode::OK);
    }
    for (at, service) in ["c.rt", "a", "b", "c", "d"].into_iter().enumerate() {
        let report = json!({"service": service, "version": "9", "timeMs": (NOW_S - 100 + at as i64) * 1000});
        assert_eq!(post(&router, path, report).await.0, StatusCode::NO_CONTENT);
    }
    let list = async |seconds: i64, service: &str| {
        let url = format!("{path}?start={}&end={NOW_S}&service={service}", NOW_S - seconds);
        let answer = router.clone().oneshot(Request::get(url).body(Body::empty()).unwrap()).await.unwrap();
        let body: Value =
            serde_json::from_slice(&answer.into_body().collect().await.unwrap().to_bytes()).unwrap();
        let text = |one: &Value| ["service", "version"].map(|name| one[name].as_str().unwrap()).concat();
        assert_eq!(body["notes"].is_array(), body["truncated"] == true);
        let texts = Vec::from_iter(body["deployments"].as_array().unwrap().iter().map(text));
        (texts.join(" "), body["truncated"] == true)
    };
    assert_eq!(list(30 * DAY_S, "").await, ("a9 b9 c9 d9".to_owned(), true));
    assert_eq!(list(99, "").await, ("a9 b9 c9 d9".to_owned(), false));
    assert_eq!(list(30 * DAY_S, "cart").await, ("cart2 cart3".to_owned(), false));
    assert_eq!(list(30 * DAY_S, "c.rt").await, ("c.rt9".to_owned(), false));
}
