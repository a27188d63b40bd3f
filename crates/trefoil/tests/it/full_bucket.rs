//! Retention frees a bucket that is at its quota.

use crate::harness::{MINUTE, Server, TestClock, free_ports, now_ns};
use crate::idle_cost::object_store::ObjectStore;
use base::unit::DAY_NS;
use serde_json::json;
use std::time::Duration;

/// Shorter than a pause that nodes notice.
const STEP: Duration = Duration::from_millis(3334);

/// Fills a bucket with four days, restarts all nodes with a retention that only the last day is within, and waits for a flush.
async fn shorten_retention(names: &[&str]) {
    let clock = TestClock::start();
    let store = ObjectStore::start().await;
    let ports = free_ports::<2>();
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let mut nodes = Vec::new();
    for (name, port) in names.iter().zip(ports) {
        let mut node = Server::node(name, "all", "unused".as_ref(), port, &join[..names.len()]);
        node.change_config(|config| {
            if names.len() == 1 {
                config.as_object_mut().unwrap().remove("memberlist");
            }
            config["auth_enabled"] = json!(false);
            config["common"]["storage"] = json!({"s3": store.settings("data")});
            config["compactor"]["retention_enabled"] = json!(true);
            // Its rows would give each block a row of today.
            config["trefoil"]["audit_tenant"] = json!("");
            config["trefoil"]["cache_size"] = json!(0);
        });
        node.start().await;
        nodes.push(node);
    }
    for days in [0, 3, 4, 5] {
        let line = json!([(now_ns() - days * DAY_NS).to_string(), format!("{days} days old")]);
        nodes[0].push(&json!({"streams": [{"stream": {"app": "shop"}, "values": [line]}]})).await;
        nodes[0].flush().await;
    }
    assert_eq!(store.block_sizes().len(), 4);

    // Stores such as MinIO take minutes to notice that there is room again.
    store.set_quota(0);
    for node in &mut nodes {
        node.terminate().await;
        node.change_config(|config| config["limits_config"]["retention_period"] = json!("48h"));
        node.start().await;
    }
    nodes[0].push_as("fake", "in the full bucket").await;
    clock.advance_in_steps(4 * MINUTE, STEP).await;
    assert_eq!(store.block_sizes().len(), 1, "{}", nodes[0].log_tail());
    for node in &nodes {
        let path = "/loki/api/v1/query_range?query=%7Bapp%3D%22shop%22%7D&since=7d";
        let answer = node.get_as("fake", path).await.unwrap().to_string();
        assert!(answer.contains("0 days old") && !answer.contains("warnings"), "{answer}");
        let status = node.get_as("fake", "/cluster/status").await.unwrap();
        assert_eq!(status["healthy"], true, "{status}");
    }

    store.set_quota(usize::MAX);
    clock.advance_in_steps(5 * MINUTE, STEP).await;
    nodes[0].flush().await;
    let status = nodes[0].get_as("fake", "/cluster/status").await.unwrap();
    assert_eq!(status["findings"], json!([]), "{status}");
    assert_eq!(store.block_sizes().len(), 2);
}

#[tokio::test]
async fn a_single_server_deletes_expired_blocks_and_reports_no_loss() {
    shorten_retention(&["a"]).await;
}

#[tokio::test]
async fn so_does_a_cluster() {
    shorten_retention(&["a", "b"]).await;
}
