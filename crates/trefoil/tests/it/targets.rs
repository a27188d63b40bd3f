//! The targets of a real agent, as each node of a cluster lists them.

use crate::agents::AgentProcess;
use crate::alerts::wait_for;
use crate::cluster::Node;
use crate::kubernetes_api::TestCluster;
use crate::process::free_ports;
use serde_json::json;

async fn create_monitors(cluster: &TestCluster, port: u16) {
    cluster.define("PodMonitor").await;
    let containers = json!([{"name": "main", "ports": [{"name": "web", "containerPort": port}]}]);
    let pod = json!({"metadata": {"labels": {"app": "cart"}}, "spec": {"containers": containers}, "status": {"podIP": "127.0.0.1"}});
    cluster.apply("Pod", "cart", pod).await;
    for (name, key, app, port) in [
        ("down", "matchLabels", "cart", "web"),
        ("label", "matchLabels", "card", "web"),
        ("port", "matchLabels", "cart", "metrics"),
        ("typo", "matchLabel", "cart", "web"),
    ] {
        let endpoint = json!({"port": port, "path": "/missing", "params": {"token": ["hunter2"]}});
        cluster
            .apply(
                "PodMonitor",
                name,
                json!({"spec": {"selector": {key: {"app": app}}, "podMetricsEndpoints": [endpoint]}}),
            )
            .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_node_tells_the_tenant_why_its_targets_are_down_or_missing() {
    let (bucket, folder) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (cluster, [first_port, second_port, agent_port]) = (TestCluster::stand_in().await, free_ports());
    create_monitors(&cluster, agent_port).await;
    let join = [first_port, second_port].map(|port| format!("127.0.0.1:{port}"));
    let mut first = Node::new("first", "all", bucket.path(), first_port, &join);
    let mut second = Node::new("second", "all", bucket.path(), second_port, &join);
    tokio::join!(first.0.start(), second.0.start());
    let client = |tenant: &str| json!({"name": tenant, "url": first.url(), "tenant_id": tenant, "report_interval": "200ms"});
    let config = json!({
        "server": {"http_listen_address": "127.0.0.1", "http_listen_port": agent_port, "log_level": "error"},
        "outbox": {"directory": folder.path().join("outbox")},
        "clients": [client("a"), client("b")],
        "prometheus": {"global": {"scrape_interval": "1s"}},
        "prometheus_operator": {"enabled": true, "kubeconfig_file": cluster.kubeconfig, "pod_monitors": {"send_to": ["a"]}},
    });
    let _agent = AgentProcess::start(folder.path(), &config, agent_port).await;
    let expected = [
        ("/data/activeTargets/0/lastError", "status 404"),
        ("/data/pools/1/emptyReason", "matches the selector app=card"),
        ("/data/pools/2/emptyReason", r#"port name "metrics"; their port names include "web""#),
        ("/data/rejectedObjects/0/reason", "spec.selector.matchLabel: unknown field"),
    ];
    for node in [&first, &second] {
        for (path, text) in expected {
            let attempt = async || {
                let answer = node.get("a", "/api/v1/targets").await.ok()?;
                answer.pointer(path)?.as_str()?.contains(text).then(|| answer.to_string())
            };
            assert!(!wait_for(text, attempt).await.contains("hunter2"));
        }
        for (tenant, path) in [("b", "/api/v1/targets"), ("a", "/api/v1/targets?health=up")] {
            assert_eq!(node.get(tenant, path).await.unwrap()["data"]["activeTargets"], json!([]));
        }
    }
}
