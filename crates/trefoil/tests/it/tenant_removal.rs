//! Removal of a tenant from a cluster. The marker test has every kind of state on one server.

use crate::alerts::webhook;
use crate::harness::{Server, free_ports, http_client, wait_for};
use reqwest::Method;
use serde_json::{Value, json};

const ALERTS: [(&str, &str); 2] =
    [("/alertmanager/api/v2/alerts", ""), ("/prometheus/api/v1/alerts", "/data/alerts")];

async fn send(node: &Server, method: Method, tenant: &str, path: &str, body: Value) -> (u16, String) {
    let request = http_client().request(method, format!("{}{path}", node.url()));
    let response = request
        .header("x-scope-orgid", tenant)
        .header("content-type", "application/json")
        .body(body.to_string())
        .send()
        .await
        .unwrap();
    (response.status().as_u16(), response.text().await.unwrap())
}

/// Gives `tenant` a line, a rule that fires, and an alert that was posted.
async fn fill(node: &Server, tenant: &str) {
    node.push_as(tenant, "a line").await;
    for (path, body) in [
        (
            "/prometheus/config/v1/rules/n",
            json!({"name": "g", "interval": "1s", "rules": [{"alert": "A", "expr": "vector(1)"}]}),
        ),
        ("/alertmanager/api/v2/alerts", json!([{"labels": {"alertname": "Posted"}}])),
    ] {
        let (status, text) = send(node, Method::POST, tenant, path, body).await;
        assert!(status < 300, "{path}: {text}");
    }
}

/// The numbers of alerts in the Alertmanager and in the ruler, of lines, and of label names of logs and metrics.
async fn counts(node: &Server, tenant: &str) -> Option<[usize; 5]> {
    let count = async |(path, list): (&str, &str)| {
        let answer = node.get_as(tenant, path).await.ok()?;
        Some(answer.pointer(list).and_then(Value::as_array).map_or(0, Vec::len))
    };
    Some([
        count(ALERTS[0]).await?,
        count(ALERTS[1]).await?,
        node.lines_of(tenant).await.len(),
        count(("/loki/api/v1/labels", "/data")).await?,
        count(("/prometheus/api/v1/labels", "/data")).await?,
    ])
}

async fn wait_until_filled(node: &Server, tenant: &str) {
    let is_filled = |counts: &[usize; 5]| counts[..3] == [2, 1, 1] && !counts.contains(&0);
    wait_for("the alerts", async || counts(node, tenant).await.filter(is_filled)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removed_tenant_leaves_all_nodes_and_can_start_anew() {
    let bucket = tempfile::tempdir().unwrap();
    let ports = free_ports::<3>();
    let (webhook_url, _notifications) = webhook().await;
    let routes = json!({
        "route": {"receiver": "r", "group_wait": "0s", "group_interval": "1s"},
        "receivers": [{"name": "r", "webhook_configs": [{"url": webhook_url}]}],
    });
    let files = tempfile::tempdir().unwrap();
    let routes_file = files.path().join("routes.yaml");
    std::fs::write(&routes_file, routes.to_string()).unwrap();
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let node = |name, port| {
        let node = Server::node(name, "all", bucket.path(), port, &join);
        node.change_config(|config| config["alertmanager"] = json!({"fallback_config_file": routes_file}));
        node
    };
    let [mut a, mut b, mut c] = [node("a", ports[0]), node("b", ports[1]), node("c", ports[2])];
    tokio::join!(a.start(), b.start(), c.start());
    for node in [&a, &b, &c] {
        node.wait_for_ring(&[("a", "ACTIVE"), ("b", "ACTIVE"), ("c", "ACTIVE")]).await;
    }
    tokio::join!(fill(&a, "leaves"), fill(&a, "stays"));
    tokio::join!(wait_until_filled(&b, "leaves"), wait_until_filled(&b, "stays"));

    let (status, text) = send(&c, Method::DELETE, "stays", "/trefoil/api/v1/tenants/leaves", json!({})).await;
    assert_eq!(status, 202, "{text}");
    for node in [&a, &b, &c] {
        wait_for("an empty tenant", async || counts(node, "leaves").await.filter(|counts| *counts == [0; 5]))
            .await;
        wait_until_filled(node, "stays").await;
    }
    let requests = a.get_as("leaves", "/trefoil/api/v1/deletes").await.unwrap();
    assert_eq!(requests.as_array().unwrap().len(), 3, "one selection for each signal: {requests}");

    let imitation = format!("/trefoil/api/v1/deletes?logs={}", requests[0]["query"].as_str().unwrap());
    let imitation = imitation.replace('#', "%23").replace('+', "%2B");
    let (status, text) = send(&a, Method::POST, "stays", &imitation, json!({})).await;
    assert!(status == 400 && text.contains("reserved for the removal of a tenant"), "{text}");

    fill(&b, "leaves").await;
    wait_until_filled(&c, "leaves").await;
}
