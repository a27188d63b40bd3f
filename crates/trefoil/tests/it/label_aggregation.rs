//! Label aggregation in a cluster that loses a node.

use crate::harness::{Server, free_ports, http_client, wait_for};
use serde_json::{Value, json};

const DAY_S: i64 = 86_400;
const PODS: i64 = 12;

/// Pushes ten minutes on both sides of a midnight. Each series counts one request a second, and restarts once.
async fn push(node: &Server, name: &str, label: &str, midnight_s: i64) -> (u16, String) {
    let point = |pod: i64, at: i64| {
        let ts_s = midnight_s - 600 + 15 * at + pod;
        json!({
            "attributes": [{"key": label, "value": {"stringValue": pod.to_string()}}],
            "timeUnixNano": format!("{ts_s}000000000"),
            "asDouble": 15 * (1 + (at + pod) % 65),
        })
    };
    let points: Vec<Value> = (0..PODS).flat_map(|pod| (0..80).map(move |at| point(pod, at))).collect();
    let metric = json!({"name": name, "sum": {"aggregationTemporality": 2, "isMonotonic": true, "dataPoints": points}});
    let body = json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": [metric]}]}]});
    let request = http_client().post(format!("{}/otlp/v1/metrics", node.url()));
    let request = request.header("x-scope-orgid", "t").header("content-type", "application/json");
    let answer = request.body(body.to_string()).send().await.unwrap();
    (answer.status().as_u16(), answer.text().await.unwrap())
}

async fn value(node: &Server, query: &str, time_s: i64) -> Option<f64> {
    let answer =
        node.get_as("t", &format!("/prometheus/api/v1/query?query={query}&time={time_s}")).await.ok()?;
    answer["data"]["result"][0]["value"][1].as_str()?.parse().ok()
}

#[tokio::test(flavor = "multi_thread")]
async fn rates_stay_right_when_a_node_is_killed() {
    let bucket = tempfile::tempdir().unwrap();
    let ports: [u16; 3] = free_ports();
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let node = |name, port| {
        let node = Server::node(name, "all", bucket.path(), port, &join);
        node.change_config(|config| {
        config["compactor"] = json!({"compaction_interval": "1s"});
        // The policies of a gateway use the namespace.
        config["lbac"] = json!({"enabled": true});
        config["limits_config"] = json!({"label_aggregation": [
            {"selector": "{__name__=~\".+_total\"}", "after": "1d", "without": ["pod", "k8s_namespace_name"]},
        ]});
        });
        node
    };
    let [mut a, mut b, mut c] = [node("a", ports[0]), node("b", ports[1]), node("c", ports[2])];
    tokio::join!(a.start(), b.start(), c.start());
    for node in [&a, &b, &c] {
        node.wait_for_ring(&[("a", "ACTIVE"), ("b", "ACTIVE"), ("c", "ACTIVE")]).await;
    }
    let midnight_s = (crate::harness::now_ns() / 1_000_000_000 / DAY_S - 3) * DAY_S;
    assert_eq!(push(&a, "teams_total", "k8s_namespace_name", midnight_s).await.0, 200);
    assert_eq!(push(&a, "requests_total", "pod", midnight_s).await.0, 200);
    let check = async |node: &Server| {
        wait_for("sum", async || {
            let series = value(node, "count(last_over_time(requests_total[1h]))", midnight_s + 900).await?;
            (series == 1.0).then_some(())
        })
        .await;
        for time_s in (-4..9).map(|minute| midnight_s + 60 * minute) {
            let query = "sum without (pod) (rate(requests_total[5m]))";
            let rate = wait_for("rate", async || value(node, query, time_s).await).await;
            assert!((rate / PODS as f64 - 1.0).abs() < 0.01, "{rate} at {}", time_s - midnight_s);
        }
        let teams = wait_for("teams", async || value(node, "count(teams_total)", midnight_s).await).await;
        assert_eq!(teams, PODS as f64);
    };
    tokio::join!(a.flush(), b.flush(), c.flush());
    c.kill();
    // A node rejects late samples only after it has read of their aggregation in the catalogue.
    check(&a).await;
    check(&b).await;
    // An import that is repeated after the failure reaches other nodes than before.
    let (status, text) = push(&b, "requests_total", "pod", midnight_s).await;
    assert!(status == 400 && text.contains("already downsampled or aggregated"), "{status} {text}");
    c.start().await;
    tokio::join!(a.flush(), b.flush(), c.flush());
    check(&c).await;
}
