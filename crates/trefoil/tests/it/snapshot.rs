//! A snapshot of metrics, as people make them with Prometheus: another server is filled from it.

use crate::harness::{Server, http_client, run, trefoil};
use serde_json::{Value, json};

/// Sends one sample of the metric `name` with the present time.
async fn write_sample(server: &Server, name: &str, value: f64) {
    let now_ns = crate::harness::now_ns().to_string();
    let gauge = json!({"dataPoints": [{"timeUnixNano": now_ns, "asDouble": value}]});
    let body =
        json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": [{"name": name, "gauge": gauge}]}]}]});
    let url = format!("{}/otlp/v1/metrics", server.url());
    let post = http_client().post(url).header("content-type", "application/json");
    let answer = post.body(body.to_string()).send().await.unwrap();
    assert_eq!(answer.status(), 200, "{}", answer.text().await.unwrap());
}

/// Makes a snapshot and returns its name.
async fn snapshot(server: &Server, parameters: &str) -> String {
    let url = format!("{}/api/v1/admin/tsdb/snapshot?{parameters}", server.url());
    let answer = http_client().post(url).send().await.unwrap();
    let text = answer.text().await.unwrap();
    let answer: Value = serde_json::from_str(&text).unwrap();
    answer["data"]["name"].as_str().unwrap_or_else(|| panic!("{text}")).to_owned()
}

/// Values of all series whose names begin with `sample_`.
async fn values(server: &Server) -> Vec<Value> {
    let data = server.get("/prometheus/api/v1/query", &[("query", "sort({__name__=~\"sample_.+\"})")]).await;
    data["result"].as_array().unwrap().iter().map(|sample| sample["value"][1].clone()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_fills_another_server() {
    let mut server = Server::new("");
    server.start().await;
    write_sample(&server, "sample_first", 1.5).await;
    let whole = snapshot(&server, "").await;
    write_sample(&server, "sample_second", 2.5).await;
    let without_memory = snapshot(&server, "skip_head=true").await;
    assert_ne!(whole, without_memory);
    assert_eq!(values(&server).await, [json!("1.5"), json!("2.5")]);

    for name in [whole, without_memory] {
        let folder = server.data().join("snapshots").join(name);
        let mut other = Server::new("");
        let config = format!("-config.file={}", other.config().display());
        run(trefoil(&["restore"]).arg(folder).arg(config));
        other.start().await;
        assert_eq!(values(&other).await, [json!("1.5")], "the second sample came later, or was in memory");
    }
}
