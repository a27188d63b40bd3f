//! The query limits that have the names or meanings of Mimir's and Tempo's, and the default time ranges.

use crate::small_store::{S, START, get, send};
use api::context::Context;
use api::server::http_service;
use api::shutdown::ShutdownSignal;
use axum::Router;
use axum::body::Body;
use axum::http::Request;
use base::Pool;
use base::unit::{ByteSize, HOUR_NS, Period};
use limits::Limits;
use model::memory_store::MemoryStore;
use model::{Append as _, BatchBuilder, Labels, LabelsRef, RowRef, Signal, Tenant};
use serde_json::{Value, json};
use std::sync::Arc;

const METRICS: &str = "/prometheus/api/v1";
const ALL_SPANS: &str = "q=%7B%7D";
const SPAN_RATE: &str = "q=%7B%7D%7Crate()";

/// A server at [`START`]. It has the series `up` of the pods `0`, `1` and `2`, whose samples are that many hours old, and five recent
/// traces of four spans.
async fn server(limits: Limits) -> Router {
    let store = MemoryStore::new();
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Sample, 0);
    let body = model::sample::float_body(1.0);
    for hours in 0..3 {
        let labels = Labels::from_pairs([("__name__", "up"), ("pod", &hours.to_string())]);
        let row = RowRef { ts_ns: START * S - hours * HOUR_NS, body: &body, metadata: LabelsRef::EMPTY };
        batch.add_rows(labels.as_ref(), [row]);
    }
    store.append(batch.build()).await.unwrap();
    let context = Context::with_store(Arc::new(store), Pool::new(1).unwrap()).with(|parts| {
        parts.core.clock = base::Clock::manual(START * S);
        parts.core.limits = limits.fixed();
    });
    let app = http_service(&context, &ShutdownSignal::never());
    let span = |at: i64| {
        json!({
            "traceId": format!("{:032x}", 1 + at % 5), "id": format!("{:016x}", 1 + at), "name": "get",
            "timestamp": (START - 60 - 100 * at) * 1_000_000, "duration": 1000, "localEndpoint": {"serviceName": "shop"},
        })
    };
    let spans = Body::from((0..20).map(span).collect::<Value>().to_string());
    assert!(send(&app, Request::post("/api/v2/spans").body(spans).unwrap()).await.status.is_success());
    app
}

async fn answer(app: &Router, path: &str) -> Value {
    let answer = get(app, path).await;
    assert_eq!(answer.status, 200, "{path}: {}", answer.body);
    serde_json::from_str(&answer.body).unwrap()
}

async fn assert_rejected(app: &Router, path: &str, words: &str) {
    let answer = get(app, path).await;
    assert!(answer.status == 400 && answer.body.contains(words), "{path}: {} {}", answer.status, answer.body);
}

fn length(list: &Value) -> usize {
    list.as_array().map_or(0, Vec::len)
}

#[tokio::test]
async fn thirteen_months_are_within_the_default_limits() {
    let app = server(Limits::default()).await;
    let range = format!("start={}&end={START}", START - 397 * 86_400);
    for path in [
        "/loki/api/v1/query_range?query=%7Bapp%3D%22shop%22%7D",
        "/loki/api/v1/labels?",
        &format!("{METRICS}/query_range?query=up&step=1d"),
        &format!("/tempo/api/search?{ALL_SPANS}"),
        &format!("/tempo/api/metrics/query_range?{SPAN_RATE}"),
    ] {
        answer(&app, &format!("{path}&{range}")).await;
    }
}

#[tokio::test]
async fn only_mimirs_limit_on_the_range_applies_to_promql() {
    let limits = Limits {
        max_total_query_length: Period(2 * HOUR_NS),
        max_query_length: Period(HOUR_NS),
        ..Limits::default()
    };
    let app = server(limits).await;
    let path =
        |seconds| format!("{METRICS}/query_range?query=up&step=60&start={}&end={START}", START - seconds);
    answer(&app, &path(7200)).await;
    assert_rejected(&app, &path(7201), "max_total_query_length (2h)").await;
}

#[tokio::test]
async fn long_expressions_are_rejected() {
    let app = server(Limits { max_query_expression_size_bytes: ByteSize(9), ..Limits::default() }).await;
    for path in [
        format!("{METRICS}/query?query=count(up)"),
        format!("{METRICS}/query_range?start={START}&end={START}&step=1&query=count(up)"),
        "/tempo/api/search?q=%7Btrue%20%20%20%7D".to_owned(),
        "/tempo/api/v2/search/tags?q=%7Btrue%20%20%20%7D".to_owned(),
        format!("/tempo/api/metrics/query_range?{SPAN_RATE}"),
    ] {
        answer(&app, &path).await;
        assert_rejected(
            &app,
            &format!("{path}%20"),
            "10 bytes, more than max_query_expression_size_bytes (9)",
        )
        .await;
    }
}

#[tokio::test]
async fn lists_read_only_the_end_of_a_long_range() {
    let app = server(Limits { max_labels_query_length: Period(HOUR_NS), ..Limits::default() }).await;
    for path in ["series", "label/pod/values"] {
        for (range, count, is_cut) in [
            (String::new(), 2, true),
            (format!("start=0&end={}", START - 7200), 1, true),
            (format!("start={}&end={START}", START - 3600), 2, false),
        ] {
            let list = answer(&app, &format!("{METRICS}/{path}?match%5B%5D=up&{range}")).await;
            let is_told = list["warnings"].to_string().contains("max_labels_query_length");
            assert_eq!((length(&list["data"]), is_told), (count, is_cut), "{path} {range}");
        }
    }
}

#[tokio::test]
async fn lists_are_cut_at_their_limits_with_a_warning() {
    let limits = Limits {
        max_series_query_limit: 2,
        max_label_names_limit: 1,
        max_label_values_limit: 3,
        ..Limits::default()
    };
    let app = server(limits).await;
    for (path, count, setting) in [
        ("series?match%5B%5D=up", 2, Some("max_series_query_limit (2)")),
        ("series?match%5B%5D=up&limit=9", 2, Some("max_series_query_limit (2)")),
        ("series?match%5B%5D=up&limit=1", 1, None),
        ("labels", 1, Some("max_label_names_limit (1)")),
        ("label/pod/values", 3, None),
    ] {
        let list = answer(&app, &format!("{METRICS}/{path}")).await;
        let warnings = list["warnings"].to_string();
        assert_eq!(length(&list["data"]), count, "{path}");
        assert!(
            setting.map_or(!warnings.contains("max_"), |name| warnings.contains(name)),
            "{path}: {warnings}"
        );
    }
}

#[tokio::test]
async fn searches_have_the_tenants_defaults_and_limits() {
    let limits = |traces_max, spans_max| Limits {
        search_default_result_limit: 2,
        search_max_result_limit: traces_max,
        search_default_spans_per_span_set: 1,
        search_max_spans_per_span_set: spans_max,
        ..Limits::default()
    };
    let bounded = server(limits(4, 2)).await;
    let unbounded = server(limits(0, 0)).await;
    let path = |parameters| format!("/tempo/api/search?{ALL_SPANS}&{parameters}");
    for (app, parameters, expected) in [
        (&bounded, "", (2, 1)),
        (&bounded, "limit=4&spss=0", (4, 2)),
        (&unbounded, "limit=4294967295&spss=0", (5, 4)),
    ] {
        let traces = &answer(app, &path(parameters)).await["traces"];
        assert_eq!((length(traces), length(&traces[0]["spanSets"][0]["spans"])), expected, "{parameters}");
    }
    assert_rejected(&bounded, &path("limit=5"), "the most is 4 (search_max_result_limit)").await;
    assert_rejected(&bounded, &path("spss=3"), "the most is 2 (search_max_spans_per_span_set)").await;
}

#[tokio::test]
async fn exemplars_are_limited() {
    for count in [0, 2] {
        let app = server(Limits { max_metrics_exemplars: count, ..Limits::default() }).await;
        let chart = answer(&app, &format!("/tempo/api/metrics/query_range?{SPAN_RATE}&exemplars=50")).await;
        assert_eq!(length(&chart["series"][0]["exemplars"]), count);
    }
}

#[tokio::test]
async fn rules_with_only_a_pattern_block_promql() {
    let rules = json!([
        {"pattern": "sum( up )"}, {"pattern": ".*pod=\"1\".*", "regex": true}, {"pattern": "count", "regex": true},
        {"pattern": ".*", "regex": true, "types": "metric"}, {"hash": 1}, {},
    ]);
    let app =
        server(Limits { blocked_queries: serde_json::from_value(rules).unwrap(), ..Limits::default() }).await;
    for path in
        [format!("{METRICS}/query?"), format!("{METRICS}/query_range?start={START}&end={START}&step=1&")]
    {
        for query in ["sum(up)", "sum%20(up)", "max(up%7Bpod%20%3D%20'1'%7D)"] {
            assert_rejected(&app, &format!("{path}query={query}"), "blocked_queries").await;
        }
        answer(&app, &format!("{path}query=count(up)")).await;
    }
}
