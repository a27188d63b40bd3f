use api_common::context::Context;
use api_query::query_notes::NOTES_HEADER;
use axum::Router;
use axum::body::Body;
use base::unit::SECOND_NS;
use base::{Clock, Pool};
use http::Request;
use http_body_util::BodyExt as _;
use model::memory_store::MemoryStore;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};
use std::sync::Arc;
use tower::ServiceExt as _;

const NOW_NS: i64 = 1_741_640_400 * SECOND_NS;
const LOGS: &str = "/loki/api/v1/query_range?query";
const METRICS: &str = "/api/v1/query?query";

/// A server with one line, whose trace has no spans.
async fn router() -> Router {
    let context = Context::with_store(Arc::new(MemoryStore::new()), Pool::new(1).unwrap());
    let router = crate::router::http(&context.with(|parts| parts.core.clock = Clock::manual(NOW_NS)), "");
    let line = [(NOW_NS - SECOND_NS).to_string(), format!("size=1000001 trace_id={:032x}", 7)];
    let body = json!({"streams": [{"stream": {"a": "b"}, "values": [line]}]}).to_string();
    let push = Request::post("/loki/api/v1/push").header("content-type", "application/json");
    assert_eq!(router.clone().oneshot(push.body(Body::from(body)).unwrap()).await.unwrap().status(), 204);
    router
}

fn url(path: &str, query: &str) -> String {
    format!("{path}={}", utf8_percent_encode(query, NON_ALPHANUMERIC))
}

/// The body and the notes of an answer, which must not count as incomplete.
async fn get(router: &Router, path: &str, query: &str) -> (Value, String) {
    let request = Request::get(url(path, query)).body(Body::empty()).unwrap();
    let (parts, body) = router.clone().oneshot(request).await.unwrap().into_parts();
    let body = body.collect().await.unwrap().to_bytes();
    assert!(
        parts.status == 200 && !parts.headers.contains_key(wire::response::missing_data::HEADER),
        "{body:?}"
    );
    let notes = parts.headers.get(NOTES_HEADER).map_or("", |value| value.to_str().unwrap());
    (serde_json::from_slice(&body).unwrap(), notes.to_owned())
}

#[tokio::test]
async fn only_a_size_that_rounding_changes_causes_a_warning() {
    let router = router().await;
    for size in ["1MiB", "1MB", "4.1MB", "512B", "1048576", "1 |= `1MiB`"] {
        let lines = format!(r#"{{a="b"}} | logfmt | size > {size}"#);
        for (path, query) in [
            (LOGS, format!(r#"{{a="b"}} | a in logql({lines})"#)),
            (METRICS, format!("logql(rate({lines} [1m]))")),
            (LOGS, lines),
        ] {
            let (body, notes) = get(&router, path, &query).await;
            if size == "1MiB" {
                assert!(notes.contains("1000000 bytes instead of 1048576"), "{query}: {notes}");
                assert_eq!(body["warnings"], json!([notes.strip_prefix("warning: ")]));
            } else {
                assert!(notes.is_empty() && body["warnings"].is_null(), "{query}: {notes}");
            }
        }
    }
}

#[tokio::test]
async fn searches_and_joins_state_their_limits_without_a_warning() {
    let router = router().await;
    let join = r#"{a="b"} | trace in logql({a="c"})"#;
    for (path, query) in [(LOGS, join), (METRICS, &format!("logql(rate({join} [1m]))"))] {
        let (body, notes) = get(&router, path, query).await;
        assert!(notes.contains("no stored spans") && body["warnings"].is_null(), "{query}: {notes}");
        assert_eq!(body["infos"], json!([notes.strip_prefix("info: ")]));
    }
    assert!(get(&router, "/api/search?q", "{}").await.1.starts_with("scope: the search covers"));
    let (body, notes) = get(&router, "/api/metrics/query?q", "{} | rate()").await;
    assert!(notes.is_empty() && body["status"] != "PARTIAL", "{notes}");
}

#[tokio::test]
async fn an_empty_result_names_the_parser_that_a_filter_lacks() {
    let router = router().await;
    for (path, query, has_note) in [
        (LOGS, r#"{a="b"} | size > 5"#, true),
        (LOGS, r#"{a="b"} | size > 5 | stats count() by (a)"#, true),
        ("/loki/api/v1/query?query", r#"rate({a="b"} | size="1000001" [1m])"#, true),
        (LOGS, r#"{a="b"} | size > 5 | stats count()"#, true),
        (LOGS, r#"{a="b"} | weight > 5"#, false),
        (LOGS, r#"{a="b"} | a="c""#, false),
        (LOGS, r#"{a="b"} | parse | size < 5"#, false),
    ] {
        let (body, _) = get(&router, path, query).await;
        let note = "size is a field in the text of these lines; put `| parse` before its filter";
        assert_eq!(body["infos"], json!(has_note.then_some([note])), "{query}");
    }
}

#[tokio::test]
async fn a_delete_request_with_a_rounded_size_is_rejected() {
    for path in ["/loki/api/v1/delete?query", "/trefoil/api/v1/deletes?logs"] {
        let request = Request::post(url(path, r#"{a="b"} | size > 1MiB"#)).body(Body::empty()).unwrap();
        let (parts, body) = router().await.oneshot(request).await.unwrap().into_parts();
        let body = body.collect().await.unwrap().to_bytes();
        assert!(
            parts.status == 400 && String::from_utf8_lossy(&body).contains("instead of 1048576"),
            "{body:?}"
        );
    }
}

#[tokio::test]
async fn a_delete_request_takes_lines_with_errors_only_on_request() {
    for path in ["/loki/api/v1/delete?start=1700000000&query", "/trefoil/api/v1/deletes?logs"] {
        for (parameter, is_rejected) in [("", true), ("&include_errors=true", false)] {
            let url = url(path, r#"{a="b"} | json | status >= 500"#) + parameter;
            let request = Request::post(url).body(Body::empty()).unwrap();
            let body = router().await.oneshot(request).await.unwrap().into_body();
            let body = body.collect().await.unwrap().to_bytes();
            assert_eq!(String::from_utf8_lossy(&body).contains("include_errors"), is_rejected, "{body:?}");
        }
    }
}
