//! Data directories that earlier releases have written. This release must open each of them and return all rows.
//!
//! `tests/fixtures/data_directories/<commit>` holds a directory written by that commit: two flushes of each signal, and rows that
//! only the write-ahead log has, since the process was killed. The rows are those of [`Rows`], so that this file alone says
//! what must be found. Add the directory of a new release with
//!
//! ```sh
//! TREFOIL_BINARY=<program> TREFOIL_RELEASE=<commit> cargo test --test process write_data_directory -- --ignored
//! ```

use crate::harness::{Server, http_client};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

const DIRECTORIES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/fixtures/data_directories");
/// Time of the first row: 2026-03-01T00:00:00Z.
const START_S: i64 = 1_772_323_200;
/// Rows of each signal that one push has. The first two pushes are flushed, the last one is not.
const ROWS: i64 = 40;
const PUSHES: i64 = 3;
/// Limits that accept rows of any age.
const LIMITS: &str = "reject_old_samples: false";

/// Rows that every directory holds. Row `n` of each signal is `n` seconds after the start.
struct Rows;

impl Rows {
    fn all() -> impl Iterator<Item = i64> {
        0..ROWS * PUSHES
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
            {"name": "queue_length", "gauge": {"dataPoints": points}}]}]}]})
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

async fn push(server: &Server, path: &str, body: &Value) {
    let request = http_client().post(format!("{}{path}", server.url()));
    let answer =
        request.header("content-type", "application/json").body(body.to_string()).send().await.unwrap();
    assert!(answer.status().is_success(), "{path}: {}", answer.text().await.unwrap());
}

/// Start and end of a range with all rows, in seconds.
fn range() -> [(&'static str, String); 2] {
    [("start", START_S.to_string()), ("end", (START_S + ROWS * PUSHES).to_string())]
}

async fn get(server: &Server, path: &str, params: &[(&str, &str)]) -> Value {
    let range = range();
    let request = http_client().get(format!("{}{path}", server.url())).query(params).query(&range);
    let answer = request.header("x-loki-response-encoding-flags", "categorize-labels").send().await.unwrap();
    let (status, text) = (answer.status(), answer.text().await.unwrap());
    assert_eq!(status, 200, "{path} {params:?}: {text}");
    serde_json::from_str(&text).unwrap()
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
    assert_eq!(values.len() as i64, ROWS * PUSHES + 1, "one value for each second");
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
    let path = format!("/tempo/api/v2/traces/{}", Rows::trace_id(ROWS));
    let span = get(server, &path, &[]).await["trace"]["resourceSpans"][0]["scopeSpans"][0]["spans"][0].take();
    assert_eq!(
        (&span["name"], &span["startTimeUnixNano"]),
        (&json!("POST /orders"), &json!(Rows::time_ns(ROWS)))
    );
}

fn copy(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let target = to.join(entry.file_name());
        if entry.file_type().unwrap().is_dir() {
            copy(&entry.path(), &target);
        } else {
            std::fs::copy(entry.path(), target).unwrap();
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn data_of_earlier_releases_is_read_whole() {
    let releases: Vec<PathBuf> = std::fs::read_dir(DIRECTORIES).unwrap().map(|e| e.unwrap().path()).collect();
    assert!(!releases.is_empty(), "{DIRECTORIES} has no data directories");
    for release in releases {
        eprintln!("{}", release.display());
        let mut server = Server::with_limits(LIMITS);
        copy(&release, &server.data());
        server.start().await;
        for is_flushed in [false, true] {
            if is_flushed {
                server.flush().await;
            }
            check_logs(&server).await;
            check_metrics(&server).await;
            check_traces(&server).await;
        }
    }
}

/// Writes the data directory of the release `TREFOIL_RELEASE`, whose program is `TREFOIL_BINARY`.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the program of a new release"]
async fn write_data_directory() {
    let release = std::env::var("TREFOIL_RELEASE").unwrap();
    let mut server = Server::with_limits(LIMITS);
    server.start().await;
    let numbers: Vec<i64> = Rows::all().collect();
    for (at, numbers) in numbers.chunks(ROWS as usize).enumerate() {
        push(&server, "/loki/api/v1/push", &Rows::logs(numbers)).await;
        push(&server, "/otlp/v1/metrics", &Rows::metrics(numbers)).await;
        push(&server, "/otlp/v1/traces", &Rows::traces(numbers)).await;
        if at as i64 + 1 < PUSHES {
            server.flush().await;
        }
    }
    server.kill();
    copy(&server.data(), &Path::new(DIRECTORIES).join(release));
}
