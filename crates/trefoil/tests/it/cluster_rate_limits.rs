//! Rate limits that the nodes of a cluster keep together.

use crate::harness::{Server, TestClock, free_ports, http_client, now_ns};
use serde_json::json;
use std::time::{Duration, Instant};

/// Pushes a line of 1,000 bytes, and returns whether it was accepted.
async fn push(node: &Server) -> bool {
    let stream = json!({"stream": {"app": "shop"}, "values": [[now_ns().to_string(), "x".repeat(1000)]]});
    let request = http_client().post(format!("{}/loki/api/v1/push", node.url()));
    let request = request.header("x-scope-orgid", "t").header("content-type", "application/json");
    let status = request.body(json!({"streams": [stream]}).to_string()).send().await.unwrap().status();
    assert!(status == 204 || status == 429, "{status}");
    status == 204
}

#[tokio::test]
async fn one_node_can_use_the_whole_limit_and_all_together_get_no_more() {
    let clock = TestClock::start();
    let bucket = tempfile::tempdir().unwrap();
    let ports = free_ports::<3>();
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let mut nodes = [("a", ports[0]), ("b", ports[1]), ("c", ports[2])]
        .map(|(name, port)| Server::node(name, "all", bucket.path(), port, &join));
    for node in &mut nodes {
        // A little more than one line a second.
        node.change_config(|config| {
            config["limits_config"] = json!({"ingestion_rate_mb": 0.001, "ingestion_burst_size_mb": 0.004});
        });
        node.start().await;
    }
    for node in &nodes {
        node.wait_for_ring(&[("a", "ACTIVE"), ("b", "ACTIVE"), ("c", "ACTIVE")]).await;
    }
    let accepted_in = async |seconds: u32, nodes: &[Server]| {
        let mut accepted = 0;
        for _ in 0..seconds {
            clock.advance(Duration::from_secs(1)).await;
            for node in nodes {
                accepted += u32::from(push(node).await);
            }
        }
        accepted
    };
    assert_eq!(accepted_in(30, &nodes[..1]).await, 30);
    // This uses up the bursts.
    accepted_in(15, &nodes).await;
    let started = Instant::now();
    let accepted = accepted_in(30, &nodes).await;
    // The test clock also runs with the real time, of which a busy machine needs several seconds.
    let real_seconds = started.elapsed().as_secs() as u32;
    assert!((27..=36 + real_seconds).contains(&accepted), "{accepted} in {real_seconds} real seconds");
}
