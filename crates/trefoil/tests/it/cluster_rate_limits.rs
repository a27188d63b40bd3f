//! Rate limits that the nodes of a cluster divide among them.

use crate::harness::{Server, free_ports, http_client, now_ns, wait_for};
use serde_json::json;

/// Pushes until one is rejected, and returns the reason.
async fn rejection(node: &Server) -> String {
    wait_for("a rejected push", async || {
        let stream = json!({"stream": {"app": "shop"}, "values": [[now_ns().to_string(), "x".repeat(2000)]]});
        let request = http_client().post(format!("{}/loki/api/v1/push", node.url()));
        let request = request.header("x-scope-orgid", "t").header("content-type", "application/json");
        let response = request.body(json!({"streams": [stream]}).to_string()).send().await.unwrap();
        if response.status() == 429 { response.text().await.ok() } else { None }
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rejection_says_that_it_names_the_share_of_one_node() {
    let (bucket, ports) = (tempfile::tempdir().unwrap(), free_ports::<2>());
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let [mut a, mut b] = [("a", ports[0], "global"), ("b", ports[1], "local")].map(|(name, port, strategy)| {
        let node = Server::node(name, "all", bucket.path(), port, &join);
        node.change_config(|config| {
            config["limits_config"] = json!({
                "ingestion_rate_mb": 0.0001, "ingestion_burst_size_mb": 0.001, "ingestion_rate_strategy": strategy,
            });
        });
        node
    });
    tokio::join!(a.start(), b.start());
    for node in [&a, &b] {
        node.wait_for_ring(&[("a", "ACTIVE"), ("b", "ACTIVE")]).await;
    }
    let (divided, whole) = (rejection(&a).await, rejection(&b).await);
    assert!(
        divided.contains("limit: 52 bytes") && divided.contains("1/2 of the tenant's limit"),
        "{divided}"
    );
    assert!(whole.contains("limit: 104 bytes") && !whole.contains("divided"), "{whole}");
}
