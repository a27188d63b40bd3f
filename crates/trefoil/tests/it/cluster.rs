//! Several processes over one bucket directory as one system.

use crate::process::{Process, free_ports};
use futures_util::StreamExt as _;
use serde_json::{Value, json};
use std::ops::{Deref, DerefMut};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// Longest wait for a state that members reach by themselves.
const PATIENCE: Duration = Duration::from_secs(60);
const TENANTS: [&str; 6] = ["a", "b", "c", "d", "e", "f"];

pub struct Node(pub Process);

impl Deref for Node {
    type Target = Process;

    fn deref(&self) -> &Process {
        &self.0
    }
}

impl DerefMut for Node {
    fn deref_mut(&mut self) -> &mut Process {
        &mut self.0
    }
}

impl Node {
    /// Configures a node with the roles of `target`. Starting nodes find it at `join_port`.
    pub fn new(name: &str, target: &str, bucket: &Path, join_port: u16, join_members: &[String]) -> Self {
        let [http_port, port] = free_ports();
        let node = Self(Process::new(http_port));
        let text = json!({
            "target": target,
            "auth_enabled": true,
            "server": {
                "http_listen_address": "127.0.0.1", "http_listen_port": http_port, "grpc_listen_port": port,
                "otlp_http_port": 0, "otlp_grpc_port": 0,
            },
            "common": {
                "path_prefix": node.dir().join("data"),
                "ring": {"instance_id": name},
                "storage": {"filesystem": {"chunks_directory": bucket}},
            },
            "memberlist": {"bind_port": join_port, "join_members": join_members},
            "trefoil": {"cluster_secret": "a secret for this test"},
        });
        // JSON is YAML.
        std::fs::write(node.config(), text.to_string()).unwrap();
        node
    }

    /// Starts a node that finds the others by the list in the bucket.
    async fn start(name: &str, target: &str, bucket: &Path) -> Self {
        let mut node = Self::new(name, target, bucket, 0, &["bucket".to_owned()]);
        node.0.start().await;
        node
    }

    pub async fn get(&self, tenant: &str, path: &str) -> Result<Value, String> {
        let request = reqwest::Client::new().get(format!("{}{path}", self.url()));
        let request = request.header("x-scope-orgid", tenant).header("accept", "application/json");
        let answer = request.send().await.map_err(|e| e.to_string())?;
        let (status, text) = (answer.status(), answer.text().await.map_err(|e| e.to_string())?);
        if status != 200 {
            return Err(format!("{status}: {text}"));
        }
        serde_json::from_str(&text).map_err(|e| format!("{e}: {text}"))
    }

    /// Waits until the ring has these ingesters, each with its state.
    pub async fn sees(&self, wanted: &[(&str, &str)]) {
        let started = Instant::now();
        loop {
            let ring = self.get("a", "/ring").await.unwrap();
            let shards = ring["shards"].as_array().unwrap();
            let text = |shard: &Value, key: &str| shard[key].as_str().unwrap().to_owned();
            let found: Vec<_> =
                shards.iter().map(|shard| (text(shard, "id"), text(shard, "state"))).collect();
            if found.iter().map(|(id, state)| (&**id, &**state)).eq(wanted.iter().copied()) {
                return;
            }
            assert!(started.elapsed() < PATIENCE, "{found:?} instead of {wanted:?}");
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }

    pub async fn push(&self, tenant: &str, text: &str) {
        let now_ns = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_nanos().to_string();
        let body = json!({"streams": [{"stream": {"app": "shop"}, "values": [[now_ns, text]]}]});
        let request = reqwest::Client::new()
            .post(format!("{}/loki/api/v1/push", self.url()))
            .header("x-scope-orgid", tenant)
            .header("content-type", "application/json");
        let answer = request.body(body.to_string()).send().await.unwrap();
        assert_eq!(answer.status(), 204, "{}", answer.text().await.unwrap());
    }

    /// The texts of all lines of `tenant`, oldest first.
    pub async fn lines(&self, tenant: &str) -> Vec<String> {
        let path = "/loki/api/v1/query_range?query=%7Bapp%3D%22shop%22%7D&direction=forward&limit=1000";
        let answer = self.get(tenant, path).await.unwrap();
        let streams = answer["data"]["result"].as_array().unwrap();
        let mut rows: Vec<(String, String)> = streams
            .iter()
            .flat_map(|stream| stream["values"].as_array().unwrap())
            .map(|row| (row[0].as_str().unwrap().to_owned(), row[1].as_str().unwrap().to_owned()))
            .collect();
        rows.sort();
        rows.into_iter().map(|(_, text)| text).collect()
    }

    async fn flush_all(&self, tenant: &str) {
        let request = reqwest::Client::new().post(format!("{}/flush", self.url()));
        let answer = request.header("x-scope-orgid", tenant).send().await.unwrap();
        assert_eq!(answer.status(), 204, "{}", answer.text().await.unwrap());
    }

    /// Waits until this node knows who answers queries and pushes.
    async fn answers_queries(&self) {
        let started = Instant::now();
        while let Err(error) = self.get("a", "/loki/api/v1/labels").await {
            assert!(started.elapsed() < PATIENCE, "{error}");
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }

    /// Runs a node that must refuse to start, and returns its log.
    fn refusal(&self) -> String {
        let mut command = Command::new(env!("CARGO_BIN_EXE_trefoil"));
        command.arg(format!("-config.file={}", self.config().display()));
        let mut child = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
        let started = Instant::now();
        while child.try_wait().unwrap().is_none() {
            if started.elapsed() > PATIENCE {
                child.kill().unwrap();
                panic!("the node started: {:?}", child.wait_with_output());
            }
            std::thread::sleep(Duration::from_millis(50));
        }
        String::from_utf8(child.wait_with_output().unwrap().stderr).unwrap()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn three_nodes_keep_all_rows_when_one_is_killed() {
    let bucket = tempfile::tempdir().unwrap();
    let ports: [u16; 3] = free_ports();
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let node = |name, port| Node::new(name, "all", bucket.path(), port, &join);
    let [mut a, mut b, mut c] = [node("a", ports[0]), node("b", ports[1]), node("c", ports[2])];
    tokio::join!(a.0.start(), b.0.start(), c.0.start());
    // Whoever is ready takes rows.
    for (number, node) in [&a, &b, &c].into_iter().enumerate() {
        node.push("first", &number.to_string()).await;
        assert_eq!(c.lines("first").await.len(), number + 1);
    }
    for node in [&a, &b, &c] {
        node.sees(&[("a", "ACTIVE"), ("b", "ACTIVE"), ("c", "ACTIVE")]).await;
    }
    // Each tenant has a leader of its own.
    for tenant in TENANTS {
        a.push(tenant, &format!("{tenant}1")).await;
    }
    b.flush_all("a").await;
    for tenant in TENANTS {
        b.push(tenant, &format!("{tenant}2")).await;
        assert_eq!(c.lines(tenant).await, [format!("{tenant}1"), format!("{tenant}2")]);
    }
    a.kill();
    for tenant in TENANTS {
        assert_eq!(c.lines(tenant).await, [format!("{tenant}1"), format!("{tenant}2")]);
        b.push(tenant, &format!("{tenant}3")).await;
    }
    a.0.start().await;
    a.sees(&[("a", "ACTIVE"), ("b", "ACTIVE"), ("c", "ACTIVE")]).await;
    for tenant in TENANTS {
        assert_eq!(a.lines(tenant).await, [1, 2, 3].map(|number| format!("{tenant}{number}")));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_node_answers_every_request() {
    let bucket = tempfile::tempdir().unwrap();
    let first = Node::start("ingester-1", "ingester", bucket.path()).await;
    let second = Node::start("ingester-2", "ingester", bucket.path()).await;
    let distributor = Node::start("distributor", "distributor", bucket.path()).await;
    let querier = Node::start("querier", "querier", bucket.path()).await;
    let gateway = Node::start("gateway", "gateway", bucket.path()).await;
    let nodes = [&first, &second, &distributor, &querier, &gateway];
    for node in nodes {
        node.sees(&[("ingester-1", "ACTIVE"), ("ingester-2", "ACTIVE")]).await;
        node.answers_queries().await;
    }
    let url = format!("ws://127.0.0.1:{}/loki/api/v1/tail?query=%7Bapp%3D%22shop%22%7D", gateway.http_port);
    let mut request =
        tokio_tungstenite::tungstenite::client::IntoClientRequest::into_client_request(url).unwrap();
    request.headers_mut().insert("x-scope-orgid", "a".parse().unwrap());
    let (mut tail, _) = tokio_tungstenite::connect_async(request).await.unwrap();
    let mut pushed = Vec::new();
    for (number, node) in nodes.iter().enumerate() {
        node.push("a", &number.to_string()).await;
        pushed.push(number.to_string());
    }
    for node in nodes {
        assert_eq!(node.lines("a").await, pushed);
    }
    let mut tailed = String::new();
    while !pushed.iter().all(|text| tailed.contains(&format!("\"{text}\"]"))) {
        let frame = tokio::time::timeout(PATIENCE, tail.next()).await;
        tailed += frame.unwrap().unwrap().unwrap().to_text().unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_that_do_not_belong_together_refuse_to_start() {
    let (bucket, other) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let ports: [u16; 2] = free_ports();
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let mut a = Node::new("a", "all", bucket.path(), ports[0], &join);
    a.0.start().await;
    let log = Node::new("b", "all", other.path(), ports[1], &join).refusal();
    assert!(log.contains("nodes of a cluster need the same common.storage"), "{log}");
    let log = Node::new("a", "all", bucket.path(), ports[1], &join).refusal();
    assert!(log.contains("give each node its own common.ring.instance_id"), "{log}");
    let stranger = Node::new("c", "all", bucket.path(), ports[1], &join);
    let config = std::fs::read_to_string(stranger.config()).unwrap();
    std::fs::write(stranger.config(), config.replace(r#""cluster_secret":"a secret for this test""#, ""))
        .unwrap();
    let log = stranger.refusal();
    assert!(log.contains("all nodes need the same trefoil.cluster_secret"), "{log}");
    let without_copies = Node::new("d", "all", bucket.path(), ports[1], &join);
    let config = std::fs::read_to_string(without_copies.config()).unwrap();
    std::fs::write(
        without_copies.config(),
        config.replace(r#""common":{"#, r#""common":{"replication_factor":0,"#),
    )
    .unwrap();
    let log = without_copies.refusal();
    assert!(log.contains("common.replication_factor is 0"), "{log}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_bucket_of_a_running_cluster_refuses_another_cluster_and_a_single_server() {
    let bucket = tempfile::tempdir().unwrap();
    let [port] = free_ports();
    let first = Node::start("a", "all", bucket.path()).await;
    let second = Node::new("a", "all", bucket.path(), port, &[format!("127.0.0.1:{port}")]);
    configure(&second, |config| config["trefoil"]["cluster_secret"] = json!("the secret of the second"));
    for node in [second, Node::new("single", "all", bucket.path(), 0, &[])] {
        let log = node.refusal();
        assert!(log.contains("another cluster (nodes a;") && log.contains("storage_prefix"), "{log}");
    }
    assert_eq!(first.get("a", "/cluster/status").await.unwrap()["problems"], json!([]));
}

/// Gives `node`, which must have ended, other settings.
fn configure(node: &Node, change: impl FnOnce(&mut Value)) {
    let mut config = serde_json::from_str(&std::fs::read_to_string(node.config()).unwrap()).unwrap();
    change(&mut config);
    std::fs::write(node.config(), config.to_string()).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_secret_is_changed_node_by_node_and_the_bucket_is_not() {
    let (bucket, copy) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let ports: [u16; 2] = free_ports();
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let mut nodes = [("a", ports[0]), ("b", ports[1])]
        .map(|(name, port)| Node::new(name, "all", bucket.path(), port, &join));
    for node in &mut nodes {
        node.0.start().await;
    }
    let secrets = [
        json!({"cluster_secret": "another secret for it", "previous_cluster_secret": "a secret for this test"}),
        json!({"cluster_secret": "another secret for it"}),
    ];
    let mut pushed = Vec::new();
    for (secret, number) in secrets.iter().flat_map(|secret| [(secret, 0), (secret, 1)]) {
        nodes[number].terminate().await;
        configure(&nodes[number], |config| config["trefoil"] = secret.clone());
        nodes[number].0.start().await;
        for node in &nodes {
            node.sees(&[("a", "ACTIVE"), ("b", "ACTIVE")]).await;
            pushed.push(pushed.len().to_string());
            node.push("a", &pushed[pushed.len() - 1]).await;
        }
        for node in &nodes {
            assert_eq!(node.lines("a").await, pushed);
        }
    }
    // The others still know this node by its name, and tell it of themselves.
    nodes[1].terminate().await;
    let copied = Command::new("cp").arg("-r").arg(bucket.path().join(".")).arg(copy.path()).status();
    assert!(copied.unwrap().success());
    configure(&nodes[1], |config| {
        config["common"]["storage"]["filesystem"]["chunks_directory"] = json!(copy.path());
    });
    let log = nodes[1].refusal();
    assert!(log.contains("which are different places") && log.contains("copy all objects"), "{log}");
}

/// Sends a span of `service` to `node`.
async fn push_span(node: &Node, service: &str, trace: u8, kind: u8, ids: [u8; 2]) {
    let [id, parent] = ids.map(|id| format!("{id:016x}"));
    let now_ns = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_nanos().to_string();
    let body = json!({"resourceSpans": [{
        "resource": {"attributes": [{"key": "service.name", "value": {"stringValue": service}}]},
        "scopeSpans": [{"spans": [{
            "traceId": format!("{trace:032x}"), "spanId": id, "parentSpanId": parent, "kind": kind,
            "name": "pay", "startTimeUnixNano": now_ns, "endTimeUnixNano": now_ns,
        }]}],
    }]});
    let request = reqwest::Client::new()
        .post(format!("{}/v1/traces", node.url()))
        .header("x-scope-orgid", "a")
        .header("content-type", "application/json");
    let answer = request.body(body.to_string()).send().await.unwrap();
    assert_eq!(answer.status(), 200, "{}", answer.text().await.unwrap());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_service_graph_has_requests_whose_spans_arrive_at_different_nodes() {
    let bucket = tempfile::tempdir().unwrap();
    let ports: [u16; 3] = free_ports();
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let node = |name, port| {
        let node = Node::new(name, "all", bucket.path(), port, &join);
        let mut config: Value =
            serde_json::from_str(&std::fs::read_to_string(node.config()).unwrap()).unwrap();
        config["limits_config"] = json!({"metrics_generator_collection_interval": "1s"});
        std::fs::write(node.config(), config.to_string()).unwrap();
        node
    };
    let [mut a, mut b, mut c] = [node("a", ports[0]), node("b", ports[1]), node("c", ports[2])];
    tokio::join!(a.0.start(), b.0.start(), c.0.start());
    for node in [&a, &b, &c] {
        node.sees(&[("a", "ACTIVE"), ("b", "ACTIVE"), ("c", "ACTIVE")]).await;
    }
    // The traces meet at different nodes, among them those that have one of the spans already.
    for trace in 1..=9 {
        push_span(&a, "web", trace, 3, [1, 9]).await;
        push_span(&b, "payment", trace, 2, [2, 1]).await;
    }
    let query = "sum(traces_service_graph_request_total{client=\"web\",server=\"payment\"})";
    let path = format!("/prometheus/api/v1/query?query={}", query.replace('"', "%22").replace('=', "%3D"));
    let started = Instant::now();
    loop {
        let found = c.get("a", &path).await.unwrap()["data"]["result"][0]["value"][1].clone();
        if found == "9" {
            break;
        }
        assert!(started.elapsed() < PATIENCE, "{found} requests instead of 9");
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_server_without_others_takes_rows_in_the_place_of_one_that_is_lost() {
    let bucket = tempfile::tempdir().unwrap();
    let mut lost = Node::new("container-1", "all", bucket.path(), 0, &[]);
    lost.0.start().await;
    lost.push("a", "in memory").await;
    lost.kill();
    // A new container has another name and an empty disk.
    let mut server = Node::new("container-2", "all", bucket.path(), 0, &[]);
    server.0.start().await;
    server.push("a", "new").await;
    assert_eq!(server.lines("a").await, ["new"]);
}
