//! The Pushgateway's API in a running server and in a cluster.

use crate::harness::{Server, free_ports, http_client, wait_for};
use base64::Engine as _;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// Requests of the Python, Node, Go and Java clients and of curl, and random ones. Each has the status of Pushgateway 1.5.1, and the
/// series that appeared or vanished in the Prometheus that scraped it. `tests/clients/pushgateway.py` records them.
const RECORDED: &str = include_str!("pushgateway/recorded.jsonl");

fn now_seconds() -> f64 {
    crate::harness::now_ns() as f64 / 1e9
}

/// All series in the form of the recording.
async fn series(server: &Server) -> BTreeSet<String> {
    let time = format!("{:.3}", now_seconds() + 1.0);
    let data = server.get("/api/v1/query", &[("query", r#"{job=~".+"}"#), ("time", &time)]).await;
    let text = |item: &Value| {
        let labels: BTreeMap<String, String> = serde_json::from_value(item["metric"].clone()).unwrap();
        let value = item["value"][1].as_str()?;
        let value = if labels["__name__"].starts_with("push_") && value != "0" { "set" } else { value };
        let pairs: Vec<_> = labels.iter().map(|(name, value)| format!("{name}={value}")).collect();
        Some(format!("{} {value}", pairs.join(",")))
    };
    data["result"].as_array().unwrap().iter().filter_map(text).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn recorded_requests_have_the_effects_that_they_have_in_the_pushgateway() {
    let mut server = Server::new("");
    server.start().await;
    let client = http_client();
    let mut expected = BTreeSet::<String>::new();
    for line in RECORDED.lines() {
        let step: Value = serde_json::from_str(line).unwrap();
        let [method, path, body] = ["method", "path", "body"].map(|key| step[key].as_str().unwrap());
        let mut request = client.request(method.parse().unwrap(), format!("{}{path}", server.url()));
        for (name, value) in step["headers"].as_object().unwrap() {
            request = request.header(name.as_str(), value.as_str().unwrap());
        }
        let body = base64::engine::general_purpose::STANDARD.decode(body).unwrap();
        assert_eq!(step["status"], request.body(body).send().await.unwrap().status().as_u16(), "{line}");
        let changed: BTreeSet<String> = serde_json::from_value(step["changed"].clone()).unwrap();
        expected = &expected ^ &changed;
        assert_eq!(series(&server).await, expected, "{line}");
    }
    // An unset variable in a script leaves an empty segment, and curl takes a redirect for success.
    let request = client.put(format!("{}/metrics/job/sh/host//", server.url())).body("sh_value 2");
    let answer = request.send().await.unwrap();
    assert_eq!((answer.status().as_u16(), answer.url().path()), (200, "/metrics/job/sh/host//"));
    let expected = series(&server).await;
    assert!(expected.contains("__name__=sh_value,job=sh 2"));
    server.kill();
    // The Go client has pushed this native histogram, which the recording Prometheus does not scrape.
    let query = format!("histogram_count(go_seconds) and timestamp(go_seconds) > {}", now_seconds());
    server.start().await;
    wait_for("sample after the restart", async || {
        (server.get("/api/v1/query", &[("query", &query)]).await["result"][0]["value"][1] == "1")
            .then_some(())
    })
    .await;
    assert_eq!(series(&server).await, expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn another_distributor_takes_over_the_groups_until_the_tenant_is_deleted() {
    let bucket = tempfile::tempdir().unwrap();
    let ports: [u16; 3] = free_ports();
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let [mut store, mut a, mut b] =
        [("store", "ingester,querier", 0), ("a", "distributor", 1), ("b", "distributor", 2)].map(
            |(name, target, at)| {
                let node = Server::node(name, target, bucket.path(), ports[at], &join);
                node.change_config(|config| {
                    config["common"]["replication_factor"] = 1.into();
                });
                node
            },
        );
    tokio::join!(store.start(), a.start(), b.start());
    for node in [&store, &a, &b] {
        wait_for("ring with both distributors", async || {
            (node.get_as("t", "/distributor/ring").await.ok()?.to_string().matches("ACTIVE").count() == 2)
                .then_some(())
        })
        .await;
    }
    let client = http_client();
    let push = async |job: &str| {
        let request = client.put(format!("{}/metrics/job/{job}", store.url())).header("x-scope-orgid", "t");
        request.body("m 1").send().await.unwrap().status().as_u16()
    };
    wait_for("accepted push", async || (push("first").await == 200).then_some(())).await;
    let samples = async |node: &Server| {
        let metrics = client.get(format!("{}/metrics", node.url())).send().await.unwrap();
        metrics.text().await.unwrap().contains(r#"trefoil_pushgateway_groups{tenant="t"} 1"#)
    };
    let is_a = wait_for("single owner", async || {
        let is_a = samples(&a).await;
        (is_a != samples(&b).await).then_some(is_a)
    })
    .await;
    let owner = if is_a { &mut a } else { &mut b };
    owner.kill();
    let query = format!("/api/v1/query?query=count(timestamp(m)>{})", now_seconds());
    // Clients do not retry, so the first attempt must succeed.
    assert_eq!(push("second").await, 200);
    wait_for("new samples of both groups", async || {
        (store.get_as("t", &query).await.ok()?["data"]["result"][0]["value"][1] == "2").then_some(())
    })
    .await;
    for (tenant, count) in [("t", 2), ("other", 0)] {
        let list = store.get_as(tenant, "/trefoil/api/v1/pushgateway/groups").await.unwrap();
        assert_eq!(list["groups"].as_array().unwrap().len(), count);
    }

    let request =
        client.post(format!("{}/compactor/delete_tenant", store.url())).header("x-scope-orgid", "t");
    assert_eq!(request.send().await.unwrap().status(), 200);
    let list = store.get_as("t", "/trefoil/api/v1/pushgateway/groups").await.unwrap();
    assert_eq!(list["groups"], serde_json::json!([]));
    wait_for("deletion of the earlier samples", async || {
        let answer = store.get_as("t", "/api/v1/query?query=m[1h]").await.ok()?;
        answer["data"]["result"].as_array()?.is_empty().then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refused_deletion_of_the_tenant_keeps_its_groups() {
    let mut server = Server::new("");
    server.start().await;
    let post = async |path: &str, body: String| {
        let request = http_client().post(format!("{}{path}", server.url()));
        let request = request.header("content-type", "application/x-www-form-urlencoded");
        request.body(body).send().await.unwrap().status().as_u16()
    };
    assert_eq!(post("/metrics/job/backup", "m 1\n".into()).await, 200);
    let selectors = Vec::from_iter((0..1000).map(|number| format!("match[]=other{number}")));
    assert_eq!(post("/api/v1/admin/tsdb/delete_series", selectors.join("&")).await, 204);
    assert_eq!(post("/compactor/delete_tenant", String::new()).await, 400);
    let groups = http_client()
        .get(format!("{}/trefoil/api/v1/pushgateway/groups", server.url()))
        .send()
        .await
        .unwrap();
    assert!(groups.text().await.unwrap().contains("backup"));
}
