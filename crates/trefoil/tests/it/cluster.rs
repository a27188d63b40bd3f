//! Several processes over one bucket directory as one system.

use crate::harness::{Server, TIMEOUT, TestClock, free_ports, http_client, now_ns, wait_for, wait_for_value};
use futures_util::StreamExt as _;
use serde_json::json;
use std::path::Path;
use std::process::Command;

const TENANTS: [&str; 6] = ["a", "b", "c", "d", "e", "f"];

/// Starts a node that finds the others by the list in the bucket.
async fn start_node(name: &str, target: &str, bucket: &Path) -> Server {
    let mut node = Server::node(name, target, bucket, 0, &["bucket".to_owned()]);
    node.start().await;
    node
}

async fn flush_as(node: &Server, tenant: &str) {
    let request = http_client().post(format!("{}/flush", node.url()));
    let answer = request.header("x-scope-orgid", tenant).send().await.unwrap();
    assert_eq!(answer.status(), 204, "{}", answer.text().await.unwrap());
}

#[tokio::test(flavor = "multi_thread")]
async fn three_nodes_keep_all_rows_when_one_is_killed() {
    let bucket = tempfile::tempdir().unwrap();
    let ports: [u16; 3] = free_ports();
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let node = |name, port| Server::node(name, "all", bucket.path(), port, &join);
    let [mut a, mut b, mut c] = [node("a", ports[0]), node("b", ports[1]), node("c", ports[2])];
    tokio::join!(a.start(), b.start(), c.start());
    // Whoever is ready takes rows.
    for (number, node) in [&a, &b, &c].into_iter().enumerate() {
        node.push_as("first", &number.to_string()).await;
        assert_eq!(c.lines_of("first").await.len(), number + 1);
    }
    for node in [&a, &b, &c] {
        node.wait_for_ring(&[("a", "ACTIVE"), ("b", "ACTIVE"), ("c", "ACTIVE")]).await;
    }
    // Each tenant has a leader of its own.
    for tenant in TENANTS {
        a.push_as(tenant, &format!("{tenant}1")).await;
    }
    flush_as(&b, "a").await;
    for tenant in TENANTS {
        b.push_as(tenant, &format!("{tenant}2")).await;
        assert_eq!(c.lines_of(tenant).await, [format!("{tenant}1"), format!("{tenant}2")]);
    }
    a.kill();
    for tenant in TENANTS {
        assert_eq!(c.lines_of(tenant).await, [format!("{tenant}1"), format!("{tenant}2")]);
        b.push_as(tenant, &format!("{tenant}3")).await;
    }
    a.start().await;
    a.wait_for_ring(&[("a", "ACTIVE"), ("b", "ACTIVE"), ("c", "ACTIVE")]).await;
    for tenant in TENANTS {
        assert_eq!(a.lines_of(tenant).await, [1, 2, 3].map(|number| format!("{tenant}{number}")));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_node_answers_every_request() {
    let bucket = tempfile::tempdir().unwrap();
    let first = start_node("ingester-1", "ingester", bucket.path()).await;
    let second = start_node("ingester-2", "ingester", bucket.path()).await;
    let distributor = start_node("distributor", "distributor", bucket.path()).await;
    let querier = start_node("querier", "querier", bucket.path()).await;
    let gateway = start_node("gateway", "gateway", bucket.path()).await;
    let nodes = [&first, &second, &distributor, &querier, &gateway];
    for node in nodes {
        node.wait_for_ring(&[("ingester-1", "ACTIVE"), ("ingester-2", "ACTIVE")]).await;
        wait_for("the node knows who answers queries", async || {
            node.get_as("a", "/loki/api/v1/labels").await
        })
        .await;
    }
    let url = format!("ws://127.0.0.1:{}/loki/api/v1/tail?query=%7Bapp%3D%22shop%22%7D", gateway.http_port);
    let mut request =
        tokio_tungstenite::tungstenite::client::IntoClientRequest::into_client_request(url).unwrap();
    request.headers_mut().insert("x-scope-orgid", "a".parse().unwrap());
    let (mut tail, _) = tokio_tungstenite::connect_async(request).await.unwrap();
    let mut pushed = Vec::new();
    for (number, node) in nodes.iter().enumerate() {
        node.push_as("a", &number.to_string()).await;
        pushed.push(number.to_string());
    }
    for node in nodes {
        assert_eq!(node.lines_of("a").await, pushed);
    }
    let mut tailed = String::new();
    while !pushed.iter().all(|text| tailed.contains(&format!("\"{text}\"]"))) {
        let frame = tokio::time::timeout(TIMEOUT, tail.next()).await;
        tailed += frame.unwrap().unwrap().unwrap().to_text().unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_that_do_not_belong_together_refuse_to_start() {
    let bucket = tempfile::tempdir().unwrap();
    let other = tempfile::tempdir().unwrap();
    let ports: [u16; 2] = free_ports();
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let mut a = Server::node("a", "all", bucket.path(), ports[0], &join);
    a.start().await;
    let log = Server::node("b", "all", other.path(), ports[1], &join).refusal().await;
    assert!(log.contains("nodes of a cluster need the same common.storage"), "{log}");
    let log = Server::node("a", "all", bucket.path(), ports[1], &join).refusal().await;
    assert!(log.contains("give each node its own common.ring.instance_id"), "{log}");
    let mut stranger = Server::node("c", "all", bucket.path(), ports[1], &join);
    let config = std::fs::read_to_string(stranger.config()).unwrap();
    std::fs::write(stranger.config(), config.replace(r#""cluster_secret":"a secret for this test""#, ""))
        .unwrap();
    let log = stranger.refusal().await;
    assert!(log.contains("all nodes need the same trefoil.cluster_secret"), "{log}");
    let mut without_copies = Server::node("d", "all", bucket.path(), ports[1], &join);
    let config = std::fs::read_to_string(without_copies.config()).unwrap();
    std::fs::write(
        without_copies.config(),
        config.replace(r#""common":{"#, r#""common":{"replication_factor":0,"#),
    )
    .unwrap();
    let log = without_copies.refusal().await;
    assert!(log.contains("common.replication_factor is 0"), "{log}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_bucket_of_a_running_cluster_refuses_another_cluster_and_a_single_server() {
    let bucket = tempfile::tempdir().unwrap();
    let [port] = free_ports();
    let first = start_node("a", "all", bucket.path()).await;
    let second = Server::node("a", "all", bucket.path(), port, &[format!("127.0.0.1:{port}")]);
    second.change_config(|config| config["trefoil"]["cluster_secret"] = json!("the secret of the second"));
    for mut node in [second, Server::node("single", "all", bucket.path(), 0, &[])] {
        let log = node.refusal().await;
        assert!(log.contains("another cluster (nodes a;") && log.contains("storage_prefix"), "{log}");
    }
    assert_eq!(first.get_as("a", "/cluster/status").await.unwrap()["problems"], json!([]));
}

#[tokio::test]
async fn the_secret_is_changed_node_by_node_and_the_bucket_is_not() {
    let _clock = TestClock::start();
    let bucket = tempfile::tempdir().unwrap();
    let copy = tempfile::tempdir().unwrap();
    let ports: [u16; 2] = free_ports();
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let mut nodes = [("a", ports[0]), ("b", ports[1])]
        .map(|(name, port)| Server::node(name, "all", bucket.path(), port, &join));
    for node in &mut nodes {
        node.start().await;
    }
    let secrets = [
        json!({"cluster_secret": "another secret for it", "previous_cluster_secret": "a secret for this test"}),
        json!({"cluster_secret": "another secret for it"}),
    ];
    let mut pushed = Vec::new();
    for (secret, number) in secrets.iter().flat_map(|secret| [(secret, 0), (secret, 1)]) {
        nodes[number].terminate().await;
        nodes[number].change_config(|config| config["trefoil"] = secret.clone());
        nodes[number].start().await;
        for node in &nodes {
            node.wait_for_ring(&[("a", "ACTIVE"), ("b", "ACTIVE")]).await;
            pushed.push(pushed.len().to_string());
            node.push_as("a", &pushed[pushed.len() - 1]).await;
        }
        for node in &nodes {
            assert_eq!(node.lines_of("a").await, pushed);
        }
    }
    // The others still know this node by its name, and tell it of themselves.
    nodes[1].terminate().await;
    let copied = Command::new("cp").arg("-r").arg(bucket.path().join(".")).arg(copy.path()).status();
    assert!(copied.unwrap().success());
    nodes[1].change_config(|config| {
        config["common"]["storage"]["filesystem"]["chunks_directory"] = json!(copy.path());
    });
    let log = nodes[1].refusal().await;
    assert!(log.contains("which are different places") && log.contains("trefoil.previous_storage"), "{log}");
}

/// Sends a span of `service` to `node`.
async fn push_span(node: &Server, service: &str, trace: u8, kind: u8, ids: [u8; 2]) {
    let [id, parent] = ids.map(|id| format!("{id:016x}"));
    let now_ns = now_ns().to_string();
    let body = json!({"resourceSpans": [{
        "resource": {"attributes": [{"key": "service.name", "value": {"stringValue": service}}]},
        "scopeSpans": [{"spans": [{
            "traceId": format!("{trace:032x}"), "spanId": id, "parentSpanId": parent, "kind": kind,
            "name": "pay", "startTimeUnixNano": now_ns, "endTimeUnixNano": now_ns,
        }]}],
    }]});
    let request = http_client()
        .post(format!("{}/v1/traces", node.url()))
        .header("x-scope-orgid", "a")
        .header("content-type", "application/json");
    let answer = request.body(body.to_string()).send().await.unwrap();
    assert_eq!(answer.status(), 200, "{}", answer.text().await.unwrap());
}

#[tokio::test]
async fn the_service_graph_has_requests_whose_spans_arrive_at_different_nodes() {
    let _clock = TestClock::start();
    let bucket = tempfile::tempdir().unwrap();
    let ports: [u16; 3] = free_ports();
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let node = |name, port| {
        let node = Server::node(name, "all", bucket.path(), port, &join);
        node.change_config(|config| {
            config["limits_config"] = json!({"metrics_generator_collection_interval": "1s"});
        });
        node
    };
    let [mut a, mut b, mut c] = [node("a", ports[0]), node("b", ports[1]), node("c", ports[2])];
    tokio::join!(a.start(), b.start(), c.start());
    for node in [&a, &b, &c] {
        node.wait_for_ring(&[("a", "ACTIVE"), ("b", "ACTIVE"), ("c", "ACTIVE")]).await;
    }
    // The traces meet at different nodes, among them those that have one of the spans already.
    for trace in 1..=9 {
        push_span(&a, "web", trace, 3, [1, 9]).await;
        push_span(&b, "payment", trace, 2, [2, 1]).await;
    }
    let query = "sum(traces_service_graph_request_total{client=\"web\",server=\"payment\"})";
    let path = format!("/prometheus/api/v1/query?query={}", query.replace('"', "%22").replace('=', "%3D"));
    wait_for_value("requests", json!("9"), async || {
        c.get_as("a", &path).await.unwrap()["data"]["result"][0]["value"][1].clone()
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_server_without_others_takes_rows_in_the_place_of_one_that_is_lost() {
    let bucket = tempfile::tempdir().unwrap();
    let mut lost = Server::node("container-1", "all", bucket.path(), 0, &[]);
    lost.start().await;
    lost.push_as("a", "in memory").await;
    lost.kill();
    // A new container has another name and an empty disk.
    let mut server = Server::node("container-2", "all", bucket.path(), 0, &[]);
    server.start().await;
    server.push_as("a", "new").await;
    assert_eq!(server.lines_of("a").await, ["new"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn each_node_shows_its_own_roles_as_runbooks_expect() {
    let bucket = tempfile::tempdir().unwrap();
    let [port, other_port] = free_ports();
    let join = [format!("127.0.0.1:{port}")];
    let [mut ingester, mut querier] = [("ingester", port), ("querier", other_port)]
        .map(|(target, port)| Server::node(target, target, bucket.path(), port, &join));
    ingester.start().await;
    querier.start().await;
    for (node, is_ingester) in [(&ingester, true), (&querier, false)] {
        let text = async |path: &str| {
            let answer = http_client().get(node.url() + path).send().await.unwrap();
            answer.text().await.unwrap()
        };
        let services = text("/services").await;
        let metrics = text("/metrics").await;
        assert_eq!(services.contains("ingester => Running"), is_ingester, "{services}");
        assert_eq!(services.contains("querier => Running"), !is_ingester, "{services}");
        let healthy = metrics.lines().find_map(|line| line.strip_prefix("loki_ingester_healthy "));
        assert_eq!(healthy, is_ingester.then_some("1"));
    }
    let ring = querier.get_as("fake", "/store-gateway/ring").await.unwrap();
    assert_eq!([&ring["shards"][0]["id"], &ring["shards"][0]["state"]], ["querier", "ACTIVE"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_lists_the_metadata_of_metrics_that_another_has_received() {
    let bucket = tempfile::tempdir().unwrap();
    let mut a = start_node("a", "all", bucket.path()).await;
    let b = start_node("b", "all", bucket.path()).await;
    for node in [&a, &b] {
        node.wait_for_ring(&[("a", "ACTIVE"), ("b", "ACTIVE")]).await;
    }
    let points = json!([{"timeUnixNano": now_ns().to_string(), "asInt": "1"}]);
    let metric = json!({"name": "queue", "description": "Waiting jobs.", "gauge": {"dataPoints": points}});
    let body = json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": [metric]}]}]});
    let push = http_client().post(format!("{}/otlp/v1/metrics", a.url())).header("x-scope-orgid", "t");
    let pushed = push.header("content-type", "application/json").body(body.to_string()).send().await;
    assert_eq!(pushed.unwrap().status(), 200);
    // A node that stops stores its metadata without waiting for the next minute.
    a.terminate().await;
    let list =
        http_client().get(format!("{}/prometheus/api/v1/metadata", b.url())).header("x-scope-orgid", "t");
    let text = list.send().await.unwrap().text().await.unwrap();
    assert!(text.contains("Waiting jobs.") && !text.contains("warnings"), "{text}");
}
