//! Rules and notifications in a cluster: each group is evaluated by one node, and each receiver is notified by one.

use crate::alerts::webhook;
use crate::harness::{Server, free_ports, http_client, wait_for};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::Path;

const TENANTS: [&str; 4] = ["a", "b", "c", "d"];

/// Writes a rule file for each tenant whose alerts always fire.
fn write_rules(directory: &Path, alerts: &[&str]) {
    for tenant in TENANTS {
        let rules =
            alerts.iter().map(|name| json!({"alert": name, "expr": "vector(1)", "labels": {"team": tenant}}));
        let file = json!({"groups": [{"name": "g", "interval": "1s", "rules": rules.collect::<Value>()}]});
        std::fs::create_dir_all(directory.join(tenant)).unwrap();
        // A node that read the file while it is empty would resolve its alerts.
        let draft = directory.with_extension("new");
        std::fs::write(&draft, file.to_string()).unwrap();
        std::fs::rename(draft, directory.join(tenant).join("rules.yaml")).unwrap();
    }
}

/// Adds rules and a receiver to the configuration of a node.
fn add_alerts(node: &Server, rules: &Path, receivers: &Path) {
    node.change_config(|config| {
        config["ruler_storage"] = json!({"local": {"directory": rules}});
        config["alertmanager"] = json!({"fallback_config_file": receivers});
    });
}

/// Takes notifications until `alert` was notified for all tenants. Returns how often each alert of a tenant was notified.
async fn notified(
    bodies: &mut tokio::sync::mpsc::UnboundedReceiver<Value>,
    alert: &str,
) -> BTreeMap<String, usize> {
    let mut counts = BTreeMap::new();
    while !TENANTS.iter().all(|tenant| counts.contains_key(&format!("{alert} {tenant}"))) {
        let wait = std::time::Duration::from_secs(60);
        let body = tokio::time::timeout(wait, bodies.recv()).await;
        let body = body.unwrap_or_else(|_| panic!("only these notifications came: {counts:?}")).unwrap();
        for alert in body["alerts"].as_array().unwrap() {
            let name = &alert["labels"]["alertname"];
            let tenant = &alert["labels"]["team"];
            *counts.entry(format!("{} {}", name.as_str().unwrap(), tenant.as_str().unwrap())).or_default() +=
                1;
        }
    }
    counts
}

/// Evaluations of the group of each tenant by one node.
async fn evaluations(node: &Server) -> BTreeMap<String, f64> {
    let text =
        http_client().get(format!("{}/metrics", node.url())).send().await.unwrap().text().await.unwrap();
    let rows = text.lines().filter(|row| row.starts_with("cortex_prometheus_rule_evaluations_total"));
    let value = |row: &str| {
        let tenant = row.split("user=\"").nth(1)?.split('"').next()?.to_owned();
        Some((tenant, row.rsplit(' ').next()?.parse().ok()?))
    };
    rows.filter_map(value).collect()
}

/// Waits until every group was evaluated again, and checks that each was by one node.
async fn one_node_evaluates_each_group(nodes: &[&Server]) {
    let mut before = Vec::new();
    for node in nodes {
        before.push(evaluations(node).await);
    }
    let evaluators = wait_for("evaluations", async || {
        let mut evaluators = BTreeMap::<&str, usize>::new();
        for (node, before) in nodes.iter().zip(&before) {
            let now = evaluations(node).await;
            for tenant in TENANTS {
                let count = |counts: &BTreeMap<String, f64>| counts.get(tenant).copied().unwrap_or(0.0);
                if count(&now) > count(before) {
                    *evaluators.entry(tenant).or_default() += 1;
                }
            }
        }
        (evaluators.len() == TENANTS.len()).then_some(evaluators)
    })
    .await;
    assert!(evaluators.values().all(|nodes| *nodes == 1), "{evaluators:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn one_node_evaluates_and_one_notifies() {
    let (url, mut bodies) = webhook().await;
    let directory = tempfile::tempdir().unwrap();
    let bucket = directory.path().join("bucket");
    let rules = directory.path().join("rules");
    let receivers = directory.path().join("am.yaml");
    let route = "route: {receiver: r, group_by: [alertname], group_wait: 2s, group_interval: 2s}";
    std::fs::write(
        &receivers,
        format!("{route}\nreceivers: [{{name: r, webhook_configs: [{{url: '{url}'}}]}}]\n"),
    )
    .unwrap();
    let ports: [u16; 3] = free_ports();
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let node = |name, port| {
        let node = Server::node(name, "all", &bucket, port, &join);
        add_alerts(&node, &rules, &receivers);
        node
    };
    let [mut a, mut b, mut c] = [node("a", ports[0]), node("b", ports[1]), node("c", ports[2])];
    tokio::join!(a.start(), b.start(), c.start());
    for node in [&a, &b, &c] {
        node.wait_for_ring(&[("a", "ACTIVE"), ("b", "ACTIVE"), ("c", "ACTIVE")]).await;
    }
    write_rules(&rules, &["First"]);
    let first = notified(&mut bodies, "First").await;
    assert!(first.values().all(|count| *count == 1), "{first:?}");
    one_node_evaluates_each_group(&[&a, &b, &c]).await;

    // All nodes show all alerts and silences.
    let silence = json!({
        "matchers": [{"name": "alertname", "value": "Silenced", "isRegex": false, "isEqual": true}],
        "startsAt": "2020-01-01T00:00:00Z", "endsAt": "2100-01-01T00:00:00Z", "createdBy": "me", "comment": "",
    });
    for (number, node) in [&a, &b, &c].into_iter().enumerate() {
        let mut silence = silence.clone();
        silence["comment"] = format!("through node {number}").into();
        let request = http_client().post(format!("{}/alertmanager/api/v2/silences", node.url()));
        let request = request.header("x-scope-orgid", "a").header("content-type", "application/json");
        assert_eq!(request.body(silence.to_string()).send().await.unwrap().status(), 200);
        for node in [&a, &b, &c] {
            let silences = node.get_as("a", "/alertmanager/api/v2/silences").await.unwrap();
            assert_eq!(silences.as_array().unwrap().len(), number + 1);
            let alerts = node.get_as("b", "/alertmanager/api/v2/alerts").await.unwrap();
            assert_eq!(alerts[0]["labels"], json!({"alertname": "First", "team": "b"}), "{alerts}");
            let alerts = node.get_as("b", "/prometheus/api/v1/alerts").await.unwrap();
            assert_eq!(alerts["data"]["alerts"][0]["state"], "firing", "{alerts}");
        }
    }

    for node in [&a, &b, &c] {
        a_posted_end_is_ignored(node).await;
    }

    // The server logs a notification after the answer of the receiver.
    for tenant in TENANTS {
        wait_for("the log of notifications", async || {
            let path = "/loki/api/v1/query_range?query=%7Bjob%3D%22trefoil/notifications%22%7D";
            let lines = b.get_as(tenant, path).await.ok()?;
            lines["data"]["result"].get(0).map(drop)
        })
        .await;
    }
    a.kill();
    write_rules(&rules, &["First", "Second", "Silenced"]);
    let second = notified(&mut bodies, "Second").await;
    assert!(!second.keys().any(|alert| alert.starts_with("First") || alert == "Silenced a"), "{second:?}");
    one_node_evaluates_each_group(&[&b, &c]).await;
    a_posted_end_is_ignored(&b).await;
}

/// Posts the end of the alert `First` of each tenant to `node`, and checks that the alert still fires.
async fn a_posted_end_is_ignored(node: &Server) {
    for tenant in TENANTS {
        let labels = json!({"alertname": "First", "team": tenant});
        let request = http_client().post(format!("{}/api/v2/alerts", node.url()));
        let request = request.header("x-scope-orgid", tenant).header("content-type", "application/json");
        let body = json!([{"labels": labels, "endsAt": "2020-01-01T00:00:00Z"}]);
        assert_eq!(request.body(body.to_string()).send().await.unwrap().status(), 200);
        let alerts = node.get_as(tenant, "/alertmanager/api/v2/alerts").await.unwrap();
        assert!(alerts.as_array().unwrap().iter().any(|alert| alert["labels"] == labels), "{alerts}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_ruler_finds_the_rules_and_silences_that_the_bucket_has_lost() {
    let bucket = tempfile::tempdir().unwrap();
    let ports = free_ports::<2>();
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let mut old = Server::node("old", "all", bucket.path(), ports[0], &join);
    let mut new = Server::node("new", "ruler", bucket.path(), ports[1], &join);
    old.start().await;
    let group = json!({"name": "g", "rules": [{"alert": "Never", "expr": "vector(0) > 1"}]});
    let silence = json!({
        "matchers": [{"name": "alertname", "value": "Never", "isRegex": false, "isEqual": true}],
        "startsAt": "2020-01-01T00:00:00Z", "endsAt": "2100-01-01T00:00:00Z", "createdBy": "me", "comment": "",
    });
    for (path, document) in
        [("/prometheus/config/v1/rules/n", group), ("/alertmanager/api/v2/silences", silence)]
    {
        let request = http_client().post(format!("{}{path}", old.url())).body(document.to_string());
        let request = request.header("x-scope-orgid", "a").header("content-type", "application/json");
        request.send().await.unwrap().error_for_status().unwrap();
    }
    let folders = ["rules/a/prometheus", "alerts/a/silences"].map(|folder| bucket.path().join(folder));
    for folder in &folders {
        std::fs::remove_dir_all(folder).unwrap();
    }

    // A ready ruler has taken its tenants over, so this must not be waited for.
    new.start().await;
    assert!(folders.iter().all(|folder| folder.exists()), "the bucket lacks one of {folders:?}");
}
