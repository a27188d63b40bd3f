use api_common::context::Context;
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
    let start_ns = (NOW_S - seconds_ago) * SECOND_NS;
    let id = format!("{seconds_ago:016x}");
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
    let limits = limits::Limits { max_entries_limit_per_query: 5, ..limits::Limits::default() };
    let context = Context::with_store(Arc::new(MemoryStore::new()), Pool::new(1).unwrap()).with(|parts| {
        parts.core.clock = Clock::manual(NOW_S * SECOND_NS);
        parts.core.limits = limits.fixed();
    });
    let router = crate::router::http(&context, "");
    let path = "/trefoil/api/v1/deployments";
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

#[tokio::test]
async fn namesakes_keep_their_plain_name_and_get_a_display_name() {
    let context = Context::with_store(Arc::new(MemoryStore::new()), Pool::new(1).unwrap());
    let router =
        crate::router::http(&context.with(|parts| parts.core.clock = Clock::manual(NOW_S * SECOND_NS)), "");
    for (namespace, version, level) in [("shop", "1", "info"), ("staging", "2", "error")] {
        let line = |at: i64| {
            let level = if at < 600 { level } else { "info" };
            json!([
                ((NOW_S - at) * SECOND_NS).to_string(),
                format!("level={level} msg=\"{level} in {namespace}\"")
            ])
        };
        let stream = json!({"service_name": "api", "namespace": namespace});
        let push = json!({"streams": [{"stream": stream, "values": Vec::from_iter((1..3000).step_by(5).map(line))}]});
        assert_eq!(post(&router, "/loki/api/v1/push", push).await.0, StatusCode::NO_CONTENT);
        let report = json!({"service": "api", "version": version, "timeMs": (NOW_S - 730) * 1000, "labels": {"namespace": namespace}});
        assert_eq!(post(&router, "/trefoil/api/v1/deployments", report).await.0, StatusCode::NO_CONTENT);
    }
    let get = async |path: &str| -> Value {
        let url = format!("/trefoil/api/v1/{path}&start={}&end={NOW_S}", NOW_S - 900);
        let answer = router.clone().oneshot(Request::get(url).body(Body::empty()).unwrap()).await.unwrap();
        serde_json::from_slice(&answer.into_body().collect().await.unwrap().to_bytes()).unwrap()
    };
    let fields = |list: &Value, names: [&str; 2]| {
        json!(Vec::from_iter(list.as_array().unwrap().iter().map(|one| names.map(|name| &one[name]))))
    };
    let both = json!([["api", "api (shop)"], ["api", "api (staging)"]]);
    let shop = json!([["api", "api (shop)"]]);
    for (service, expected) in [("api", &both), ("api%20(shop)", &shop)] {
        let deployments = get(&format!("deployments?service={service}")).await;
        assert_eq!(&fields(&deployments["deployments"], ["service", "displayName"]), expected);
        let findings = get(&format!("findings?service={service}")).await;
        assert_eq!(&fields(&findings["services"], ["name", "displayName"]), expected);
        assert_eq!(
            findings["findings"].as_array().unwrap().len(),
            usize::from(service == "api"),
            "{findings}"
        );
    }
    let answer = get("findings?service=api%20(staging)").await;
    let finding = &answer["findings"][0];
    let lines = r#"{service_name="api", namespace="staging"}"#;
    assert_eq!([&finding["service"], &finding["displayNames"]["service"]], ["api", "api (staging)"]);
    assert!(finding["evidence"][0]["query"]["text"].as_str().unwrap().starts_with(lines), "{finding}");
    let row = &answer["services"][0];
    assert_eq!(json!([row["place"], row["selectors"]["lines"]]), json!([{"namespace": "staging"}, lines]));
    let evidence = get("evidence?service=api&namespace=shop").await;
    assert_eq!(json!([evidence["message"], evidence["deployment"]["version"]]), json!([null, "1"]));
}
