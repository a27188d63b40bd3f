//! Requests of Grafana's Loki data source, alerting pages and Logs Drilldown, with their headers and formats of parameters.

use crate::small_store::{Answer, push, send, service, small, small_store};
use axum::Router;
use axum::body::Body;
use axum::http::Request;
use config::Config;
use serde_json::{Value, json};

const TIMES_NS: &str = "start=1741640400000000000&end=1741640460000000000";
const TIMES_RFC3339: &str = "start=2025-03-10T21:00:00.000Z&end=2025-03-10T21:01:00.000Z";

async fn call(app: &Router, source: &str, path: &str) -> Answer {
    let request = Request::get(path)
        .header("X-Loki-Response-Encoding-Flags", "categorize-labels")
        .header("X-Query-Tags", format!("Source={source}"))
        .header("Accept", "application/json, text/plain, */*");
    send(app, request.body(Body::empty()).unwrap()).await
}

async fn ok(app: &Router, source: &str, path: &str) -> Value {
    let answer = call(app, source, path).await;
    assert_eq!(answer.status, 200, "{path}: {}", answer.body);
    serde_json::from_str(&answer.body).unwrap()
}

#[tokio::test]
async fn the_data_source_can_be_tested() {
    let app = small().await;
    let probe = ok(
        &app,
        "",
        "/loki/api/v1/query?direction=backward&query=vector%281%29%2Bvector%281%29&time=4000000000",
    )
    .await;
    assert_eq!(probe["data"]["result"], json!([{"metric": {}, "value": [4_000_000_000_u64, "2"]}]));
}

#[tokio::test]
async fn explore_shows_lines_and_their_volume() {
    let app = small().await;
    let api = "/loki/api/v1";
    let lines = format!(
        "{api}/query_range?direction=backward&{TIMES_NS}&limit=1000&query=%7Bapp%3D%22a%22%7D&step=2000ms"
    );
    let lines = ok(&app, "", &lines).await;
    assert_eq!(lines["data"]["encodingFlags"], json!(["categorize-labels"]));
    assert_eq!(lines["data"]["result"][0]["values"][0][2], json!({"structuredMetadata": {"trace": "t1"}}));
    assert!(lines["data"]["stats"]["summary"]["totalLinesProcessed"].as_u64() > Some(0));
    let volume = "sum%20by%20(app)%20(count_over_time(%7Bapp%3D~%22.%2B%22%7D%5B2s%5D))";
    let volume = format!("{api}/query_range?direction=backward&{TIMES_NS}&query={volume}&step=2000ms");
    let volume = ok(&app, "logvolhist", &volume).await;
    assert_eq!(volume["data"]["resultType"], "matrix");
    assert_eq!(volume["data"]["result"].as_array().unwrap().len(), 2);
}

#[tokio::test]
async fn the_editor_completes_labels_and_fields() {
    let app = small().await;
    let api = "/loki/api/v1";
    let selector = "%7Bapp%3D%22a%22%7D";
    for (path, at, expected) in [
        (format!("labels?{TIMES_NS}"), "/data", json!(["app", "env"])),
        (format!("labels?{TIMES_NS}&query={selector}"), "/data", json!(["app", "env"])),
        (format!("label/env/values?{TIMES_NS}&query={selector}"), "/data", json!(["dev"])),
        (format!("series?{TIMES_NS}&match%5B%5D={selector}"), "/data", json!([{"app": "a", "env": "dev"}])),
        (format!("index/stats?{TIMES_NS}&query={selector}"), "/entries", json!(2)),
        (format!("detected_fields?{TIMES_NS}&query={selector}&limit=1000"), "/limit", json!(1000)),
        (
            format!("detected_field/level/values?{TIMES_NS}&query={selector}"),
            "/values",
            json!(["error", "info"]),
        ),
        (
            format!("patterns?{TIMES_NS}&query={selector}&step=10s"),
            "/data/0/pattern",
            json!("level=<_> n=<_>"),
        ),
        (format!("format_query?query={selector}"), "/data", json!(r#"{app="a"}"#)),
    ] {
        let answer = ok(&app, "", &format!("{api}/{path}")).await;
        assert_eq!(answer.pointer(at), Some(&expected), "{path}");
    }
}

#[tokio::test]
async fn alerting_finds_that_rules_can_be_listed_but_not_edited() {
    let app = small().await;
    assert_eq!(ok(&app, "", "/prometheus/api/v1/rules").await["data"], json!({"groups": []}));
    assert_eq!(ok(&app, "", "/prometheus/api/v1/alerts").await["data"], json!({"alerts": []}));
    let edit = call(&app, "", "/loki/api/v1/rules/test/test?subtype=mimir").await;
    assert!(edit.body.contains("GetRuleGroup unsupported in rule local store"), "{}", edit.body);
}

#[tokio::test]
async fn drilldown_starts() {
    let app = small().await;
    let source = "grafana-lokiexplore-app";
    let api = "/loki/api/v1";
    let limits = ok(&app, source, &format!("{api}/drilldown-limits")).await;
    assert_eq!(limits["pattern_ingester_enabled"], json!(true));
    assert_eq!(limits["limits"]["volume_enabled"], json!(true));
    let volume = format!(
        "{api}/index/volume?{TIMES_RFC3339}&query=%7Bapp%3D~%60.%2B%60%7D&limit=5000&targetLabels=app"
    );
    let volume = ok(&app, source, &volume).await;
    let names: Vec<_> =
        volume["data"]["result"].as_array().unwrap().iter().map(|s| &s["metric"]["app"]).collect();
    assert_eq!(names, ["a", "b"]);
    let labels = ok(&app, source, &format!("{api}/detected_labels?{TIMES_RFC3339}&query=")).await;
    assert_eq!(labels["detectedLabels"][0], json!({"label": "app", "cardinality": 2}));
}

#[tokio::test]
async fn drilldown_learns_that_patterns_are_turned_off() {
    let mut config = Config::for_tests();
    config.pattern_ingester.enabled = false;
    let app = service(small_store().await, config);
    assert_eq!(ok(&app, "", "/loki/api/v1/drilldown-limits").await["pattern_ingester_enabled"], json!(false));
    let patterns = ok(&app, "", &format!("/loki/api/v1/patterns?{TIMES_NS}&query=%7Bapp%3D%22a%22%7D")).await;
    assert_eq!(patterns["data"], json!([]));
    assert!(patterns["warnings"][0].as_str().unwrap().contains("pattern_ingester.enabled"));
}

#[tokio::test]
async fn only_drilldown_gets_the_first_series_of_too_many() {
    let store = small_store().await;
    let texts: Vec<String> = (0..501).map(|n| format!("path={n}")).collect();
    let lines: Vec<_> = texts.iter().map(|text| (1, text.as_str(), &[][..])).collect();
    push(&store, "fake", &[("app", "c")], &lines).await;
    let app = service(store, Config::for_tests());
    let by_path = "sum%20by%20(path)%20(count_over_time(%7Bapp%3D%22c%22%7D%7Clogfmt%5B1m%5D))";
    let warning = "maximum number of series (500) reached for a single query; returning partial results";
    for endpoint in [format!("query_range?{TIMES_NS}&step=60s"), "query?time=1741640460".to_owned()] {
        let path = format!("/loki/api/v1/{endpoint}&query={by_path}");
        for source in ["grafana-lokiexplore-app", "other,source=Grafana-LokiExplore-App,a=b"] {
            let answer = ok(&app, source, &path).await;
            assert_eq!(answer["data"]["result"].as_array().unwrap().len(), 500);
            assert_eq!(answer["warnings"], json!([warning]));
        }
        for source in ["logvolhist", "grafana-lokiexplore-app2", "a,feature=grafana-lokiexplore-app"] {
            let answer = call(&app, source, &path).await;
            assert!(answer.status == 400 && answer.body.contains("maximum number of series"), "{source}");
        }
    }
    // A join needs all series of its inner query.
    let joined = format!("%7Bapp%3D%22c%22%7D%7Clogfmt%7Cpath%20in%20logql({by_path})");
    let joined = format!("/loki/api/v1/query_range?{TIMES_NS}&limit=1000&query={joined}");
    let answer = ok(&app, "grafana-lokiexplore-app", &joined).await;
    assert_eq!(
        (answer["data"]["result"][0]["values"].as_array().unwrap().len(), answer.get("warnings")),
        (501, None)
    );
}

#[tokio::test]
async fn drilldown_gets_the_largest_volumes_of_too_many() {
    let store = small_store().await;
    for pod in 0..1001 {
        let text = if pod == 999 { "the longest line" } else { "a line" };
        push(&store, "fake", &[("pod", &pod.to_string())], &[(1, text, &[])]).await;
    }
    let app = service(store, Config::for_tests());
    let path = format!("/loki/api/v1/index/volume?{TIMES_NS}&limit=5000&query=%7Bpod%3D~%60.%2B%60%7D");
    let answer = ok(&app, "", &path).await;
    let result = answer["data"]["result"].as_array().unwrap();
    assert_eq!((result.len(), &result[0]["metric"]), (1000, &json!({"pod": "999"})));
    assert!(answer["warnings"][0].as_str().unwrap().contains("maximum number of series (1000)"));
    assert_eq!(ok(&app, "", &path.replace("5000", "1000")).await.get("warnings"), None);
}
