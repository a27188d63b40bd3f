//! Imports buckets that real Lokis wrote, and expects the lines that they returned.

use crate::harness::{Server, http_client, run_on};
use serde_json::{Value, json};
use std::fs::{self, File};
use std::path::Path;

/// Returns the time, text and labels of all lines of a tenant, the oldest first.
async fn lines(server: &Server, tenant: &str) -> Vec<Value> {
    let query = [
        ("query", r#"{app=~".+"}"#),
        ("start", "2024-01-01T00:00:00Z"),
        ("end", "2024-01-05T00:00:00Z"),
        ("limit", "5000"),
    ];
    let request = http_client().get(format!("{}/loki/api/v1/query_range", server.url()));
    let response = request.query(&query).header("X-Scope-OrgID", tenant).send().await.unwrap();
    let answer: Value = serde_json::from_slice(&response.bytes().await.unwrap()).unwrap();
    let mut lines = Vec::new();
    for stream in answer["data"]["result"].as_array().unwrap() {
        let values = stream["values"].as_array().unwrap();
        lines.extend(values.iter().map(|value| json!([value[0], value[1], stream["stream"]])));
    }
    lines.sort_by(|left, right| left[0].as_str().cmp(&right[0].as_str()));
    lines
}

async fn check(name: &str, flags: &[&str]) {
    let mut server = Server::with_limits("backfill: always");
    server.add_config("auth_enabled: true\n");
    server.start().await;
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("../app/importer/golden/loki_files").join(name);
    let folder = server.dir().join("loki");
    tar::Archive::new(flate2::read::GzDecoder::new(File::open(golden).unwrap())).unpack(&folder).unwrap();

    let [bucket, state] = ["bucket", "state"].map(|name| folder.join(name).display().to_string());
    let command = ["import", "--loki", &bucket, "--state-dir", &state, "--detection", "off"];
    run_on(&server, &[&command[..], flags].concat());

    for tenant in ["team-a", "29"] {
        let expected: Vec<Value> =
            serde_json::from_slice(&fs::read(folder.join("lines").join(tenant)).unwrap()).unwrap();
        let actual = lines(&server, tenant).await;
        assert_eq!(actual.iter().zip(&expected).find(|(actual, expected)| actual != expected), None);
        assert_eq!(actual.len(), expected.len(), "{tenant}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn loki_2_with_tsdb() {
    check("loki2-tsdb.tar.gz", &[]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn loki_2_with_boltdb_shipper_and_replicas() {
    check("loki2-boltdb.tar.gz", &["--list-chunks"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn loki_3_with_tsdb() {
    check("loki3-tsdb.tar.gz", &[]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn listing_chunks_restores_no_deleted_line() {
    check("loki3-tsdb.tar.gz", &["--list-chunks"]).await;
}
