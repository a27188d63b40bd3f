//! The data of an alert and of a team's pin outlives retention in a cluster that loses a node.

use crate::harness::{Client, Server, TestClock, free_ports, now_ns, program, wait_for};
use base::unit::{MINUTE_NS, MS_NS, SECOND_NS};
use reqwest::Method;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;
use store::inspect::{FOOTER_BYTES, Inspection, tail_range};

const PINS: &str = "/trefoil/api/v1/pins";

const RETENTION: &str =
    "overrides: {t: {retention_period: 1s, compactor_blocks_retention_period: 1s, block_retention: 1s}}";

/// Name, namespace, service and age in minutes of each set of a line, a sample and a trace.
const DATA: [(&str, &str, &str, i64); 4] = [
    ("before-the-alert", "shop", "shop", 40),
    ("of-the-alert", "shop", "shop", 0),
    ("of-the-team", "bank", "api", 0),
    ("of-another-team", "post", "api", 0),
];

/// Configures three nodes that share their tokens and overrides.
fn configure(folder: &Path) -> Vec<Server> {
    let ports = free_ports::<3>();
    let overrides = folder.join("overrides.yaml");
    std::fs::write(&overrides, "overrides: {}").unwrap();
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let mut nodes = Vec::new();
    for (name, port) in ["a", "b", "c"].into_iter().zip(ports) {
        let node = Server::node(name, "all", &folder.join("bucket"), port, &join);
        node.change_config(|config| {
        config["compactor"] =
            json!({"retention_enabled": true, "compaction_interval": "1s", "retention_delete_delay": "1s"});
        config["limits_config"] = json!({"max_pinned_size_bytes": "1MB"});
        config["runtime_config"] = json!({"file": overrides, "period": "1s"});
        config["ruler"] = json!({"poll_interval": "1s", "resend_delay": "1s"});
        config["trefoil"]["require_token"] = true.into();
        config["trefoil"]["token_file"] = json!(folder.join("tokens.json"));
        });
        nodes.push(node);
    }
    nodes
}

/// Runs a command with the configuration of `node`, and returns its output.
fn run(node: &Server, command: &str) -> String {
    let output = Command::new(program())
        .args(command.split(' '))
        .arg("--config.file")
        .arg(node.config())
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}

async fn post(client: &Client, path: &str, body: Value) -> Value {
    let (status, text) = client.send(Method::POST, path, body.to_string()).await;
    assert!(status < 300, "{path}: {status} {text}");
    serde_json::from_str(&text).unwrap_or_default()
}

async fn get(client: &Client, path: &str, query: &[(&str, &str)]) -> Option<Value> {
    let request = client.request(Method::GET, path).header("accept", "application/json");
    let answer = request.query(query).send().await.unwrap().error_for_status().ok()?;
    serde_json::from_str(&answer.text().await.unwrap()).ok()
}

async fn push(client: &Client) {
    for (number, (name, namespace, service, age)) in (1..).zip(DATA) {
        let time = (now_ns() - age * MINUTE_NS - 5 * SECOND_NS).to_string();
        let stream = json!({"stream": {"namespace": namespace, "app": service}, "values": [[time, name]]});
        post(client, "/loki/api/v1/push", json!({"streams": [stream]})).await;
        let text = |key: &str, value: &str| json!({"key": key, "value": {"stringValue": value}});
        let labels = [text("namespace", namespace), text("job", service), text("name", name)];
        let load = json!({"name": "load", "gauge": {"dataPoints": [{"timeUnixNano": time, "asDouble": 1, "attributes": labels}]}});
        post(
            client,
            "/otlp/v1/metrics",
            json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": [load]}]}]}),
        )
        .await;
        let spans = |service: &str, id: u8, name: &str| {
            let span = json!({
                "traceId": format!("a{number:031x}"), "spanId": format!("{id:016x}"), "name": name, "status": {"code": 2},
                "startTimeUnixNano": time, "endTimeUnixNano": time, "parentSpanId": if id == 1 { "" } else { "0000000000000001" },
            });
            let attributes = [text("k8s.namespace.name", namespace), text("service.name", service)];
            json!({"resource": {"attributes": attributes}, "scopeSpans": [{"spans": [span]}]})
        };
        let trace = [spans(service, 1, name), spans("database", 2, "select")];
        post(client, "/v1/traces", json!({"resourceSpans": trace})).await;
    }
}

/// Waits until each signal has exactly the data with the names `wanted`.
async fn wait_for_data(client: &Client, wanted: &[&str]) {
    let [start, end] = [-3600, 60].map(|seconds| (now_ns() / SECOND_NS + seconds).to_string());
    for (path, query) in [
        ("/loki/api/v1/query_range", ("query", r#"{app=~".+"}"#)),
        ("/prometheus/api/v1/query", ("query", "load[1h]")),
        ("/tempo/api/search", ("q", "{}")),
    ] {
        wait_for(&format!("{wanted:?} at {path}"), async || {
            let answer = get(client, path, &[query, ("start", &start), ("end", &end)]).await?.to_string();
            DATA.iter().all(|(name, ..)| answer.contains(name) == wanted.contains(name)).then_some(())
        })
        .await;
    }
}

fn blocks(folder: &Path) -> Vec<PathBuf> {
    let paths = std::fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    let found = paths.flat_map(|path| if path.is_dir() { blocks(&path) } else { vec![path] });
    found.filter(|path| path.extension().is_some_and(|extension| extension == "block")).collect()
}

/// Waits until all block objects together have the `wanted` numbers of the pushed lines, samples and spans.
async fn wait_for_stored_rows(folder: &Path, wanted: [u64; 3]) {
    let bucket = folder.join("bucket");
    wait_for(&format!("{wanted:?} rows in the bucket"), async || {
        let mut rows = [0; 3];
        for path in blocks(&bucket.join("t")) {
            let bytes = std::fs::read(&path).ok()?;
            let name = path.strip_prefix(&bucket).unwrap();
            let size = bytes.len() as u64;
            let tail = tail_range(size, &bytes[bytes.len() - FOOTER_BYTES..]).unwrap();
            let tail = bytes[tail.start as usize..].to_vec().into();
            let block = Inspection::open(name.to_str().unwrap(), size, &tail).unwrap();
            for stream in &block.streams {
                let has = |label| stream.labels.get(label).is_some();
                if has("app") || has("resource.service.name") || stream.labels.get("__name__") == Some("load")
                {
                    rows[block.meta.signal as usize] += stream.rows;
                }
            }
        }
        (rows == wanted).then_some(())
    })
    .await;
}

/// Returns an alert of the shop that cites a trace, and its pin.
async fn fire(client: &Client) -> (Value, Value) {
    let started = Instant::now();
    let alert = wait_for("an alert with evidence", async || {
        // On a busy host an alert is sent without evidence. Another label makes a new alert.
        let labels = json!({"attempt": (started.elapsed().as_secs() / 10).to_string()});
        let rule = json!({"alert": "Busy", "expr": r#"load{job="shop"} > 0"#, "labels": labels});
        post(
            client,
            "/prometheus/config/v1/rules/n",
            json!({"name": "g", "interval": "1s", "rules": [rule]}),
        )
        .await;
        let alerts = get(client, "/alertmanager/api/v2/alerts", &[]).await?;
        alerts.as_array()?.iter().find(|alert| alert.to_string().contains("/ui/traces?id=")).cloned()
    });
    let alert = alert.await;
    // Two rulers can briefly evaluate a new group, and each can store a pin before it sees the other's.
    let pin = wait_for("the pin of the alert", async || {
        let list = get(client, PINS, &[]).await?;
        list["pins"].as_array()?.iter().find(|pin| pin["traceIds"][0].is_string()).cloned()
    });
    (alert, pin.await)
}

/// Opens the links in the annotations of an alert, as the UI does.
async fn check_links(client: &Client, annotations: &Value) {
    let link = reqwest::Url::parse(annotations["evidence_url"].as_str().unwrap()).unwrap();
    let link: BTreeMap<String, String> = link.query_pairs().into_owned().collect();
    let [start, end] = ["from", "to"].map(|key| (link[key].parse::<i64>().unwrap() / 1000).to_string());
    let found = get(client, "/tempo/api/search", &[("q", &link["q"]), ("start", &start), ("end", &end)])
        .await
        .unwrap();
    let id = found["traces"][0]["traceID"].as_str().unwrap();
    assert!(
        annotations["evidence"].as_str().unwrap().contains(&format!("/ui/traces?id={id}")),
        "{annotations}"
    );
    let trace = get(client, &format!("/api/traces/{id}"), &[]).await.unwrap().to_string();
    assert!(trace.contains("of-the-alert") && trace.contains("database"), "{trace}");
}

#[tokio::test(flavor = "multi_thread")]
async fn only_pinned_data_outlives_retention_in_a_cluster_with_a_killed_node() {
    let folder = tempfile::tempdir().unwrap();
    let mut nodes = configure(folder.path());
    let tokens = ["operator --admin --write", r#"bank --selector {namespace="bank"}"#]
        .map(|name| run(&nodes[0], &format!("token create --tenant t --read --dashboards --name {name}")));
    let clients = |node: &Server| tokens.clone().map(|token| Client::new(node.url(), token));
    futures_util::future::join_all(nodes.iter_mut().map(|node| node.start())).await;
    for [operator, _] in nodes.iter().map(clients) {
        let is_whole = |ring: &Value| ring["shards"].to_string().matches("ACTIVE").count() == 3;
        wait_for("a ring of three", async || get(&operator, "/ring", &[]).await.filter(is_whole)).await;
    }
    let [operator, bank] = clients(&nodes[0]);
    push(&operator).await;
    let (alert, of_alert) = fire(&operator).await;
    assert_eq!((&of_alert["alert"], &of_alert["services"]), (&json!("Busy"), &json!(["shop"])));

    let request = json!({"startMs": now_ns() / MS_NS - 600_000, "endMs": i64::MAX, "services": ["api"]});
    post(&bank, &format!("{PINS}?dry_run=true"), request.clone()).await;
    let of_team = post(&bank, PINS, request).await;
    let list = get(&bank, PINS, &[]).await.unwrap();
    assert_eq!((&list["pins"], &list["usedBytes"]), (&json!([of_team]), &of_team["bytes"]));
    let path = |pin: &Value| format!("{PINS}/{}", pin["id"].as_str().unwrap());
    assert_eq!(bank.send(Method::DELETE, &path(&of_alert), String::new()).await.0, 404);
    for [operator, _] in nodes.iter().map(clients) {
        post(&operator, "/flush", Value::Null).await;
    }
    wait_for_data(&operator, &DATA.map(|(name, ..)| name)).await;
    wait_for_stored_rows(folder.path(), [4, 4, 8]).await;

    nodes[0].kill();
    std::fs::write(folder.path().join("overrides.yaml"), RETENTION).unwrap();
    let [operator, bank] = clients(&nodes[1]);
    // A missing node keeps its retention in force.
    let forget = async || operator.send(Method::POST, "/cluster/forget?node=a", String::new()).await.0 < 300;
    wait_for("the dead node is forgotten", forget).await;
    wait_for_data(&operator, &["of-the-alert", "of-the-team"]).await;
    // Only the trace that the alert cites keeps its span of the database.
    wait_for_stored_rows(folder.path(), [2, 2, 3]).await;
    assert_eq!(bank.send(Method::DELETE, &path(&of_team), String::new()).await.0, 204);
    wait_for_data(&operator, &["of-the-alert"]).await;
    wait_for_stored_rows(folder.path(), [1, 1, 2]).await;
    check_links(&operator, &alert["annotations"]).await;
}

#[tokio::test]
async fn a_delete_request_wins_and_pins_are_audited_and_backed_up() {
    let _clock = TestClock::start();
    let settings = "limits_config: {max_pinned_size_bytes: 1MB}\n\
        compactor: {delete_request_cancel_period: 0s, compaction_interval: 1s, retention_delete_delay: 0s}";
    let mut server = Server::with_tokens("", settings);
    server.start().await;
    let shop = server.member_of("shop").await;
    let auditor = server.member_of("fake").await;
    assert_eq!(shop.push(json!({"app": "till"}), &["paid".to_owned()]).await.0, 204);
    let request =
        |key: &str| json!({"startMs": now_ns() / MS_NS - 600_000, "endMs": i64::MAX, key: ["till"]});
    let (status, text) = shop.send(Method::POST, PINS, request("service").to_string()).await;
    assert!(status == 400 && text.contains("unknown field `service`"), "{text}");
    let pin = post(&shop, PINS, request("services")).await;
    assert!(pin["author"] == "shop" && pin["bytes"].as_u64() >= Some(4), "{pin}");
    let entries = auditor.lines(r#"{job="trefoil/audit"} |= "created the pin""#).await;
    assert!(entries[0].contains(pin["id"].as_str().unwrap()), "{entries:?}");

    post(&shop, "/trefoil/api/v1/deletes?logs=%7Bapp%3D%22till%22%7D", Value::Null).await;
    let is_done = |requests: &Value| requests[0]["deleted_lines"] == 1;
    wait_for("the deletion", async || get(&shop, "/loki/api/v1/delete", &[]).await.filter(is_done)).await;
    assert_eq!(shop.lines(r#"{app="till"}"#).await, [""; 0]);
    server.terminate().await;
    let backup = server.dir().join("backup");
    run(&server, &format!("backup {}", backup.display()));
    assert!(backup.join("pins/shop").is_dir());
}
