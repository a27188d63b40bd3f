//! Compactors divide the days of a tenant, and take over those of one that stops.

use crate::harness::{Server, free_ports, now_ns, wait_for_value};
use serde_json::{Value, json};

const DAY_NS: i64 = 24 * 3600 * 1_000_000_000;

/// Each compactor with its days of logs and its backlog.
async fn shares(node: &Server) -> Value {
    let ring = node.get_as("fake", "/compactor/ring").await.unwrap();
    let of_logs = ring["maintenance"].as_array().unwrap().iter().filter(|share| share["signal"] == "logs");
    of_logs.map(|share| json!([share["node"], share["days"], share["backlog"]])).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn each_compactor_compacts_its_days_and_the_ring_shows_them() {
    let bucket = tempfile::tempdir().unwrap();
    let [port, other_port] = free_ports();
    let join = [format!("127.0.0.1:{port}")];
    let [mut a, mut b] = [("a", "all", port), ("b", "compactor", other_port)].map(|(name, target, port)| {
        let node = Server::node(name, target, bucket.path(), port, &join);
        node.change_config(|config| {
            config["auth_enabled"] = false.into();
            config["compactor"] = json!({"compaction_interval": "1s"});
        });
        node
    });
    a.start().await;
    b.start().await;
    let now_ns = now_ns();
    let write_block = async |days_ago: i64, number: i64| {
        let line = json!([(now_ns - days_ago * DAY_NS).to_string(), format!("line {number}")]);
        a.push(&json!({"streams": [{"stream": {"app": "shop"}, "values": [line]}]})).await;
        a.flush().await;
    };
    // Both nodes agree on the owners before a day has the four blocks that a compaction needs.
    write_block(6, 0).await;
    write_block(5, 0).await;
    wait_for_value("the shares", json!([["a", 1, 0], ["b", 1, 0]]), async || shares(&a).await).await;
    for days_ago in 1..=4 {
        for number in 0..4 {
            write_block(days_ago, number).await;
        }
    }
    for node in [&a, &b] {
        wait_for_value("its compactions", 2.0, async || {
            node.metric("trefoil_store_compactions_total", "logs").await
        })
        .await;
    }
    b.terminate().await;
    wait_for_value("the takeover", json!([["a", 6, 0]]), async || shares(&a).await).await;
}
