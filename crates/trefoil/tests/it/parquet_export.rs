//! Exports of Parquet files from a running server.

use crate::harness::{Client, Server, now_ns, program, wait_for};
use base::unit::{DAY_NS, MINUTE_NS};
use reqwest::Method;
use serde_json::json;
use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

const ALL: &str = r#"{app=~".+"}"#;

/// Pushes `lines` with one timestamp.
async fn push(client: &Client, app: &str, ts_ns: i64, lines: impl IntoIterator<Item = String>) {
    let values: Vec<_> = lines.into_iter().map(|line| [ts_ns.to_string(), line]).collect();
    let body = json!({"streams": [{"stream": {"app": app}, "values": values}]});
    let request = client.request(Method::POST, "/loki/api/v1/push");
    assert_eq!(request.body(body.to_string()).send().await.unwrap().status(), 204);
}

fn read(file: &Path) -> Vec<String> {
    export::rows_as_text(std::fs::read(file).unwrap().into()).unwrap()
}

/// Runs `trefoil export`, and returns the rows or the error.
fn run(client: &Client, query: &str) -> Result<Vec<String>, String> {
    let folder = tempfile::tempdir().unwrap();
    let args = ["export", query, "--since", "72h", "--addr", &client.url, "--token", &client.token];
    let done = Command::new(program()).args(args).current_dir(&folder).output().unwrap();
    assert_eq!(std::fs::read_dir(&folder).unwrap().count(), usize::from(done.status.success()));
    if done.status.success() {
        Ok(read(&folder.path().join("logs.parquet")))
    } else {
        Err(String::from_utf8(done.stderr).unwrap())
    }
}

/// Restarts `server` with a daily export to `folder` in the place of its audit log, and returns the rows of the day of `ts_ns`.
async fn daily_rows(server: &mut Server, folder: &Path, ts_ns: i64) -> Vec<String> {
    server.kill();
    let day = &model::time::rfc3339(ts_ns)[..10];
    let daily = json!({"enabled": true, "directory": folder, "tenants": ["acme"], "from": day, "check_interval": "1s"});
    let config = std::fs::read_to_string(server.config()).unwrap();
    std::fs::write(server.config(), config.replace("audit_tenant: audit", &format!("daily_export: {daily}")))
        .unwrap();
    server.start().await;
    let folder = folder.join(format!("tenant=acme/signal=logs/day={day}"));
    wait_for("the daily export", async || folder.join("_SUCCESS").exists()).await;
    read(&folder.join("part-00000.parquet"))
}

#[tokio::test(flavor = "multi_thread")]
async fn exports_follow_policies_and_delete_requests() {
    let mut server = Server::with_tokens("hidden_fields: {mail: {values: [email]}}, audit_tenant: audit", "");
    server.start().await;
    let client = server.member_of("acme").await;
    let ts_ns = now_ns() - 2 * DAY_NS;
    for app in ["shop", "bank", "deleted"] {
        push(&client, app, ts_ns, [format!("{app} ann@example.com")]).await;
    }
    let delete =
        client.request(Method::POST, r#"/loki/api/v1/delete?query={app="deleted"}&start=1000000000"#);
    assert_eq!(delete.send().await.unwrap().status(), 204);
    let all = BTreeSet::from_iter(run(&client, ALL).unwrap());
    assert!(
        all.len() == 2 && all.iter().all(|row| row.contains("ann@") && !row.contains("deleted")),
        "{all:?}"
    );
    let reader = json!({"tenants": ["acme"], "permissions": ["read"], "selectors": [r#"{app="shop"}"#], "hide": ["mail"]});
    let own = run(&server.token(reader).await, ALL).unwrap();
    assert!(own.len() == 1 && own[0].contains("shop ***"), "{own:?}");
    let audit = server
        .member_of("audit")
        .await
        .lines(r#"{job="trefoil/audit"} |= "/v1/export" |= "query={app""#)
        .await;
    assert_eq!(audit.len(), 2);
    let folder = server.dir().join("out");
    assert_eq!(BTreeSet::from_iter(daily_rows(&mut server, &folder, ts_ns).await), all);
}

#[tokio::test(flavor = "multi_thread")]
async fn lines_of_one_timestamp_may_exceed_the_memory_of_a_query() {
    let limits =
        "limits_config: {max_query_memory: 8MB, ingestion_burst_size_mb: 100, discover_log_levels: false}";
    let mut server = Server::with_tokens("hidden_fields: {pins: {fields: [pin]}}", limits);
    server.start().await;
    let client = server.member_of("acme").await;
    let ts_ns = now_ns() - MINUTE_NS;
    // Neighbouring blocks have some lines in common.
    for block in 0..20 {
        push(&client, "shop", ts_ns, (block * 50..block * 50 + 55).map(|n| format!("{n:10000}"))).await;
        assert_eq!(server.admin().send(Method::POST, "/flush", String::new()).await.0, 204);
    }
    let reader = server.token(json!({"tenants": ["acme"], "permissions": ["read"], "hide": ["pins"]})).await;
    let rows = run(&reader, ALL).unwrap();
    assert_eq!((rows.len(), BTreeSet::from_iter(&rows).len()), (1005, 1005));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_export_leaves_no_file_and_frees_its_slot() {
    let mut server =
        Server::with_tokens("", "limits_config: {max_querier_bytes_read: 1KB}\nquerier: {max_concurrent: 1}");
    server.start().await;
    let client = server.member_of("acme").await;
    push(&client, "shop", now_ns() - MINUTE_NS, ["x".repeat(2000)]).await;
    let error = run(&client, ALL).unwrap_err();
    assert!(error.contains("no file was written") && error.contains("query too large"), "{error}");
    assert_eq!(run(&client, r#"{app="none"}"#), Ok(Vec::new()));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_lookback_rejects_an_export_and_does_not_limit_the_daily_one() {
    let folder = tempfile::tempdir().unwrap();
    let ts_ns = now_ns() - 2 * DAY_NS;
    let mut server = Server::with_tokens("audit_tenant: audit", "limits_config: {max_query_lookback: 1h}");
    server.start().await;
    let client = server.member_of("acme").await;
    push(&client, "shop", ts_ns, ["old".to_owned()]).await;
    let error = run(&client, ALL).unwrap_err();
    assert!(error.contains("max_query_lookback (1h)"), "{error}");
    for (since, status) in [("61m", 400), ("1h", 200)] {
        for (signal, query) in [("logs", ALL), ("metrics", "up"), ("traces", "{}")] {
            let request = client.request(Method::GET, "/trefoil/api/v1/export");
            let request = request.query(&[("signal", signal), ("query", query), ("since", since)]);
            let response = request.send().await.unwrap();
            assert_eq!(response.status(), status, "{signal} {since}");
            response.bytes().await.unwrap();
        }
    }
    assert_eq!(daily_rows(&mut server, folder.path(), ts_ns).await.len(), 1);
}

#[test]
#[ignore = "needs the Python clients"]
fn duckdb_and_pyarrow_count_what_the_server_counts() {
    let python =
        std::env::var_os("TREFOIL_TEST_PYTHON").expect("TREFOIL_TEST_PYTHON is not set (see .ci/clients)");
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/clients/export.py");
    let done = Command::new(python).arg(script).arg(program()).output().unwrap();
    assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
}
