//! Deletion of rows: they are hidden at once, and afterwards no byte of them is on the disk.

use crate::harness::{Server, TestClock, file_holds, http_client, wait_for};
use serde_json::{Value, json};
use std::path::{Path, PathBuf};

const SELECTOR: &str = "{app=\"shop\"}";

/// Texts of all lines, sorted.
async fn lines(server: &Server) -> Vec<String> {
    let data = server.get("/loki/api/v1/query_range", &[("query", SELECTOR), ("limit", "1000")]).await;
    let streams = data["result"].as_array().unwrap().iter();
    let values = streams.flat_map(|stream| stream["values"].as_array().unwrap());
    let mut lines: Vec<_> = values.map(|value| value[1].as_str().unwrap().to_owned()).collect();
    lines.sort();
    lines
}

async fn push(server: &Server, lines: &[&str]) {
    let now_ns = crate::harness::now_ns() - 1_000_000_000;
    let values: Vec<_> =
        (now_ns..).zip(lines).map(|(ts_ns, line)| json!([ts_ns.to_string(), line])).collect();
    server.push(&json!({"streams": [{"stream": {"app": "shop"}, "values": values}]})).await;
}

/// Folders called `name` below `directory`.
fn folders(directory: &Path, name: &str) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    let folders = entries.filter(|path| path.is_dir());
    let found =
        folders.flat_map(|path| if path.ends_with(name) { vec![path] } else { self::folders(&path, name) });
    found.collect()
}

/// Whether any file below `directory` contains `text`, except for delete requests.
pub fn holds(directory: &Path, text: &str) -> bool {
    std::fs::read_dir(directory).unwrap().flatten().map(|entry| entry.path()).any(|path| {
        if path.is_dir() { !path.ends_with("deletes") && holds(&path, text) } else { file_holds(&path, text) }
    })
}

/// A server that deletes rows without delay. `common` is added to that section.
fn server_without_delays(common: &str) -> Server {
    let server = Server::new(common);
    let config = std::fs::read_to_string(server.config()).unwrap();
    let compactor = "compactor: {delete_request_cancel_period: 0s, compaction_interval: 1s, retention_delete_delay: 0s}\n";
    std::fs::write(server.config(), format!("{config}{compactor}")).unwrap();
    server
}

async fn requests(server: &Server) -> Value {
    let answer = http_client().get(format!("{}/loki/api/v1/delete", server.url())).send().await.unwrap();
    serde_json::from_str(&answer.text().await.unwrap()).unwrap()
}

#[tokio::test]
async fn deleted_lines_are_hidden_at_once_and_gone_later() {
    let mut server = server_without_delays("");
    server.start().await;
    push(&server, &["user=7 one", "user=8 two"]).await;
    let flush = http_client().post(format!("{}/flush", server.url())).send().await.unwrap();
    assert_eq!(flush.status(), 204);
    // These are only in memory and in the write-ahead log.
    push(&server, &["user=7 three", "user=9 four"]).await;
    assert_eq!(lines(&server).await.len(), 4);

    let start = (crate::harness::now_ns() / 1_000_000_000 - 3600).to_string();
    let request = http_client().post(format!("{}/loki/api/v1/delete", server.url()));
    let query = format!("{SELECTOR} |= \"user=7\"");
    let answer = request.query(&[("query", query.as_str()), ("start", &start)]).send().await.unwrap();
    assert_eq!(answer.status(), 204);
    let id = answer.headers()["x-delete-request-id"].to_str().unwrap().to_owned();
    let left = ["user=8 two", "user=9 four"];
    assert_eq!(lines(&server).await, left);

    let finished = wait_for("the request is processed", async || {
        let all = requests(&server).await;
        assert_eq!(all[0]["request_id"], id.as_str());
        if all[0]["status"] == "processed" { Ok(all[0].clone()) } else { Err(all.to_string()) }
    })
    .await;
    assert_eq!(finished["deleted_lines"], 2);

    // Only the request itself still names the text.
    wait_for("the bytes are gone", async || !holds(&server.data(), "user=7")).await;
    assert!(holds(&server.data(), "user=8"), "short texts are not compressed");

    // Without the request nothing hides the lines, so they would be back if blocks or log still had them.
    server.kill();
    let documents = folders(&server.data(), "deletes");
    assert_eq!(documents.len(), 1);
    std::fs::remove_dir_all(&documents[0]).unwrap();
    server.start().await;
    assert_eq!(requests(&server).await, json!([]));
    assert_eq!(lines(&server).await, left);
}

/// Text in the rows that are deleted.
const SECRET: &str = "user-7f3a";

/// Pushes a line, a sample and a span of `user`.
async fn push_signals(server: &Server, user: &str) {
    push_signals_at(server, user, crate::harness::now_ns() - 1_000_000_000).await;
}

async fn push_signals_at(server: &Server, user: &str, now_ns: i64) {
    let values = [[now_ns.to_string(), format!("login of {user}")]];
    server.push(&json!({"streams": [{"stream": {"app": "shop"}, "values": values}]})).await;
    let attributes = json!([{"key": "user", "value": {"stringValue": user}}]);
    let point = json!({"timeUnixNano": now_ns.to_string(), "asDouble": 1.5, "attributes": attributes});
    let metrics = json!([{"name": "logins", "gauge": {"dataPoints": [point]}}]);
    let span = json!({
        "traceId": format!("{now_ns:032x}"), "spanId": format!("{now_ns:016x}"), "name": "login",
        "startTimeUnixNano": now_ns.to_string(), "endTimeUnixNano": (now_ns + 1000).to_string(),
        "attributes": attributes,
    });
    for (path, body) in [
        ("metrics", json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": metrics}]}]})),
        ("traces", json!({"resourceSpans": [{"scopeSpans": [{"spans": [span]}]}]})),
    ] {
        let request = http_client().post(format!("{}/otlp/v1/{path}", server.url()));
        let request = request.header("content-type", "application/json").body(body.to_string());
        let answer = request.send().await.unwrap();
        assert_eq!(answer.status(), 200, "{}", answer.text().await.unwrap());
    }
}

/// Numbers of lines, series and traces.
async fn counts(server: &Server) -> [usize; 3] {
    let series = server.get("/prometheus/api/v1/query", &[("query", "logins")]).await;
    let traces = http_client()
        .get(format!("{}/tempo/api/search?q=%7B%7D&limit=100", server.url()))
        .send()
        .await
        .unwrap();
    let traces: Value = serde_json::from_str(&traces.text().await.unwrap()).unwrap();
    let length = |list: &Value| list.as_array().map_or(0, Vec::len);
    [lines(server).await.len(), length(&series["result"]), length(&traces["traces"])]
}

/// Waits until the parts of the request `id` are finished, and returns how many rows each has deleted.
async fn deleted_rows(server: &Server, id: &str) -> Vec<u64> {
    wait_for("all parts are processed", async || {
        let answer =
            http_client().get(format!("{}/trefoil/api/v1/deletes?request_id={id}", server.url())).send();
        let parts: Value = serde_json::from_str(&answer.await.unwrap().text().await.unwrap()).unwrap();
        let parts = parts.as_array().unwrap();
        if parts.iter().any(|part| part["status"] != "processed") {
            return Err(format!("{parts:?}"));
        }
        Ok(parts.iter().map(|part| part["deleted_rows"].as_u64().unwrap()).collect())
    })
    .await
}

fn secret_request(server: &Server) -> reqwest::RequestBuilder {
    let request = http_client().post(format!("{}/trefoil/api/v1/deletes", server.url()));
    let queries = [
        ("logs", format!("{SELECTOR} |= \"{SECRET}\"")),
        ("metrics", format!("{{user=\"{SECRET}\"}}")),
        ("traces", format!("{{ span.user = \"{SECRET}\" }}")),
    ];
    request.query(&queries)
}

/// Numbers of the rows that the dry run of `request` finds for each selection.
async fn predicted_rows(request: reqwest::RequestBuilder) -> Vec<u64> {
    let text = request.query(&[("dry_run", "true")]).send().await.unwrap().text().await.unwrap();
    let answer: Value = serde_json::from_str(&text).expect(&text);
    assert_eq!(answer["warnings"], json!([]));
    answer["selections"].as_array().unwrap().iter().map(|one| one["rows"].as_u64().unwrap()).collect()
}

async fn delete_secret(server: &Server) -> String {
    let answer = secret_request(server).send().await.unwrap();
    let status = answer.status();
    let text = answer.text().await.unwrap();
    assert_eq!(status, 202, "{text}");
    serde_json::from_str::<Value>(&text).unwrap()["request_id"].as_str().unwrap().to_owned()
}

async fn wait_until_gone(directory: &Path) {
    wait_for("the bytes are gone", async || !holds(directory, SECRET)).await;
}

#[tokio::test]
async fn one_request_deletes_rows_of_all_signals_also_from_merged_blocks() {
    let _clock = TestClock::start();
    let mut server = server_without_delays("");
    server.start().await;
    for round in 0..5 {
        push_signals(&server, SECRET).await;
        push_signals(&server, &format!("other-{round}")).await;
        server.flush().await;
    }
    let merged = http_client().post(format!("{}/compact", server.url())).send().await.unwrap();
    assert!(merged.status().is_success(), "{}", merged.text().await.unwrap());
    push_signals(&server, SECRET).await;
    assert_eq!(counts(&server).await, [11, 6, 11]);
    // The clock of this sender is two minutes ahead.
    push_signals_at(&server, SECRET, crate::harness::now_ns() + 120_000_000_000).await;
    let post = |path: &str| http_client().post(format!("{}{path}", server.url()));
    assert_eq!(predicted_rows(secret_request(&server)).await, [7, 7, 7]);
    let loki = post("/loki/api/v1/delete?start=1000000000").query(&[("query", SELECTOR)]);
    assert_eq!(predicted_rows(loki).await, [12]);
    assert_eq!(predicted_rows(post("/api/v1/admin/tsdb/delete_series?match[]=logins")).await, [12]);
    let tenant =
        predicted_rows(http_client().delete(format!("{}/trefoil/api/v1/tenants/fake", server.url()))).await;
    assert_eq!([tenant[0], tenant[2]], [12, 12]);
    assert!(predicted_rows(post("/compactor/delete_tenant")).await[0] >= 12);
    assert_eq!(requests(&server).await, json!([]));
    assert!(holds(&server.data(), SECRET));
    let id = delete_secret(&server).await;
    assert_eq!(counts(&server).await, [5, 5, 5]);
    assert_eq!(deleted_rows(&server, &id).await, [7, 7, 7]);
    wait_until_gone(&server.data()).await;
    assert_eq!(counts(&server).await, [5, 5, 5]);
}

#[tokio::test]
#[ignore = "needs an S3 server"]
async fn deleted_rows_leave_the_cache() {
    let endpoint = std::env::var("TREFOIL_TEST_S3_ENDPOINT")
        .ok()
        .filter(|address| !address.is_empty())
        .expect("TREFOIL_TEST_S3_ENDPOINT is not set (see .ci/servers)");
    let prefix = crate::harness::now_ns();
    let mut server = server_without_delays(&format!(
        "storage: {{s3: {{endpoint: '{endpoint}', bucketnames: trefoil-test, access_key_id: trefoil, \
         secret_access_key: trefoil-secret, s3forcepathstyle: true}}, object_store: {{storage_prefix: 'deletes-{prefix}'}}}}"
    ));
    server.start().await;
    push_signals(&server, SECRET).await;
    push_signals(&server, "other").await;
    server.flush().await;
    assert_eq!(counts(&server).await, [2, 2, 2]);
    assert!(holds(&server.data().join("cache"), SECRET), "queries fill the cache");
    let id = delete_secret(&server).await;
    assert_eq!(deleted_rows(&server, &id).await, [1, 1, 1]);
    wait_until_gone(&server.data()).await;
    assert_eq!(counts(&server).await, [1, 1, 1]);
}
