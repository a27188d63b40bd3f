//! Rules keep their alerts when one of Trefoil's own sources stops. The lookback is short, and still longer than it takes to miss a node.

use crate::harness::{Server, free_ports, http_client, now_ns, wait_for, wait_for_value};
use crate::kafka::broker::Broker;
use serde_json::{Value, json};
use std::fs;
use std::path::{Path, PathBuf};

/// The state and the health of the rules `Present`, `Absent` and `Unrelated`.
const RUNNING: &str = "firing ok, inactive ok, firing ok";
const FROZEN: &str = "firing err, inactive err, firing ok";
const ENDED: &str = "inactive ok, firing ok, firing ok";

/// Roles of the node that evaluates the rules.
const RULER: &str = "ingester,querier,ruler";

fn nodes<const COUNT: usize>(bucket: &Path, targets: [(&str, &str); COUNT]) -> [Server; COUNT] {
    let ports: [u16; COUNT] = free_ports();
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    std::array::from_fn(|at| {
        let node = Server::node(targets[at].0, targets[at].1, bucket, ports[at], &join);
        node.change_config(|config| {
            config["auth_enabled"] = false.into();
            config["common"]["replication_factor"] = 1.into();
            config["querier"] = json!({"lookback_delta": "20s"});
            config["limits_config"] =
                json!({"pushgateway_sample_interval": "1s", "metrics_generator_collection_interval": "1s"});
        });
        node
    })
}

/// Gives `ruler` an alert that fires while `data` has a result, one that fires otherwise, and one on `unrelated`.
fn add_rules(ruler: &Server, data: &str, absent: &str, unrelated: &str) {
    let rules = [("Present", data), ("Absent", absent), ("Unrelated", unrelated)];
    let rules = rules.map(|(name, expr)| json!({"alert": name, "expr": expr}));
    let path = ruler.dir().join("rules.yaml");
    fs::write(&path, json!({"groups": [{"name": "g", "interval": "1s", "rules": rules}]}).to_string())
        .unwrap();
    ruler.change_config(|config| config["rule_files"] = json!([path]));
}

async fn rules(ruler: &Server) -> Vec<Value> {
    let data = ruler.get("/prometheus/api/v1/rules", &[]).await;
    data["groups"][0]["rules"].as_array().cloned().unwrap_or_default()
}

async fn states(ruler: &Server) -> String {
    let text = |rule: &Value| ["state", "health"].map(|key| rule[key].as_str().unwrap()).join(" ");
    Vec::from_iter(rules(ruler).await.iter().map(text)).join(", ")
}

/// Waits until the rules have seen `query` without a result, and checks that they, the status and the metric blame `source`.
async fn check_frozen(ruler: &Server, (path, query): (&str, &str), kind: &str, source: &str) {
    wait_for_value("the result", json!([]), async || {
        ruler.get(path, &[("query", query)]).await["result"].take()
    })
    .await;
    wait_for_evaluations(ruler).await;
    assert_eq!(states(ruler).await, FROZEN);
    let error = rules(ruler).await[0]["lastError"].to_string();
    assert!(error.contains(source), "{error}");
    let notes = status_notes(ruler).await;
    assert!(notes.contains(source), "{notes}");
    assert!(ruler.metric("trefoil_stopped_sources", kind).await >= 1.0);
}

/// Waits until the three rules have been evaluated four more times. Gossip has as many rounds meanwhile.
async fn wait_for_evaluations(ruler: &Server) {
    let evaluations = async || ruler.metric("cortex_prometheus_rule_evaluations_total", "").await;
    let before = evaluations().await;
    wait_for("further evaluations", async || evaluations().await >= before + 12.0).await;
}

async fn status_notes(node: &Server) -> String {
    let request = http_client().get(format!("{}/cluster/status", node.url()));
    let answer = request.header("accept", "application/json").send().await.unwrap();
    serde_json::from_str::<Value>(&answer.text().await.unwrap()).unwrap()["notes"].to_string()
}

fn promql(query: &str) -> (&str, &str) {
    ("/api/v1/query", query)
}

/// Sends `body` until the rules run with its data.
async fn send_until_running(ruler: &Server, url: &str, body: impl Fn() -> Value) {
    wait_for_value("the rules", RUNNING.to_owned(), async || {
        let request = http_client().post(url).header("content-type", "application/json");
        request.body(body().to_string()).send().await.unwrap();
        states(ruler).await
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rules_wait_for_the_only_distributor() {
    let bucket = tempfile::tempdir().unwrap();
    let [mut ruler, mut door] = nodes(bucket.path(), [("ruler", RULER), ("door", "distributor")]);
    add_rules(&ruler, "load", "absent(load)", "vector(1)");
    tokio::join!(ruler.start(), door.start());
    let url = format!("{}/otlp/v1/metrics", door.url());
    let sample = || {
        let points = json!([{"timeUnixNano": now_ns().to_string(), "asDouble": 1.0}]);
        json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": [{"name": "load", "gauge": {"dataPoints": points}}]}]}]})
    };
    send_until_running(&ruler, &url, sample).await;
    wait_for_evaluations(&ruler).await;
    door.kill();
    check_frozen(&ruler, promql("load"), "distributor", "the distributor on door").await;
    door.start().await;
    send_until_running(&ruler, &url, sample).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rules_wait_for_span_metrics() {
    let bucket = tempfile::tempdir().unwrap();
    let [mut ruler, mut door] = nodes(bucket.path(), [("ruler", RULER), ("door", "distributor")]);
    let calls = "traces_spanmetrics_calls_total";
    add_rules(&ruler, calls, &format!("absent({calls})"), "absent(load)");
    tokio::join!(ruler.start(), door.start());
    send_until_running(&ruler, &format!("{}/v1/traces", door.url()), || {
        let time = now_ns().to_string();
        let span = json!({"traceId": format!("{:032x}", now_ns()), "spanId": "0000000000000001", "name": "GET",
            "startTimeUnixNano": time, "endTimeUnixNano": time});
        json!({"resourceSpans": [{"scopeSpans": [{"spans": [span]}]}]})
    })
    .await;
    wait_for_evaluations(&ruler).await;
    door.kill();
    check_frozen(&ruler, promql(calls), "span_metrics", "the generator of span metrics on door").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rules_wait_for_a_scraper_until_its_node_is_forgotten() {
    let bucket = tempfile::tempdir().unwrap();
    let [closed_port] = free_ports();
    let [mut ruler, mut edge] =
        nodes(bucket.path(), [("ruler", "ingester,querier,ruler,distributor"), ("edge", "distributor")]);
    for (node, job) in [(&ruler, "near"), (&edge, "far")] {
        let targets = json!([{"targets": [format!("127.0.0.1:{closed_port}")]}]);
        let job = json!({"job_name": job, "scrape_interval": "1s", "static_configs": targets});
        node.change_config(|config| config["scrape_configs"] = json!([job]));
    }
    let far = r#"up{job="far"}"#;
    add_rules(&ruler, &format!("{far} == 0"), &format!("absent({far})"), r#"up{job="near"} == 0"#);
    tokio::join!(ruler.start(), edge.start());
    wait_for_value("the rules", RUNNING.to_owned(), async || states(&ruler).await).await;
    wait_for_evaluations(&ruler).await;
    edge.kill();
    check_frozen(&ruler, promql(far), "scraper", r#"the scrape job \"far\" on edge"#).await;
    http_client().post(format!("{}/ring?forget=edge", ruler.url())).send().await.unwrap();
    wait_for_value("the rules", ENDED.to_owned(), async || states(&ruler).await).await;
    assert!(!status_notes(&ruler).await.contains("edge"));
}

/// Whether the local copy of `node` has a version of the tenant's groups.
fn has_copied_groups(node: &Server) -> bool {
    let entries = |folder: PathBuf| fs::read_dir(folder).into_iter().flatten().flatten();
    let mut copies = entries(node.data().join("bucket-copy"));
    copies.any(|copy| entries(copy.path().join("pushgateway/fake")).next().is_some())
}

#[tokio::test(flavor = "multi_thread")]
async fn the_pushgateway_is_taken_over_without_the_bucket_only_from_a_current_copy() {
    tokio::join!(take_over_pushgateway(true), take_over_pushgateway(false));
}

async fn take_over_pushgateway(is_copy_current: bool) {
    let host = tempfile::tempdir().unwrap();
    let bucket = host.path().join("bucket");
    let [mut ruler, mut a, mut b] =
        nodes(&bucket, [("ruler", RULER), ("a", "distributor"), ("b", "distributor")]);
    add_rules(&ruler, "backup_ok == 0", "absent(backup_ok)", "vector(1)");
    tokio::join!(ruler.start(), a.start(), b.start());
    for node in [&ruler, &a, &b] {
        wait_for("both distributors", async || {
            node.get_as("fake", "/distributor/ring")
                .await
                .is_ok_and(|ring| ring.to_string().matches("ACTIVE").count() == 2)
        })
        .await;
    }
    let url = format!("{}/metrics/job/backup", ruler.url());
    let push = async |body: &'static str| {
        assert_eq!(http_client().put(&url).body(body).send().await.unwrap().status(), 200);
    };
    push(if is_copy_current { "backup_ok 0" } else { "backup_ok 1" }).await;
    let samples = async |node: &Server| node.metric("trefoil_pushgateway_groups", "").await > 0.0;
    wait_for("a single owner", async || samples(&a).await != samples(&b).await).await;
    let (mut owner, heir) = if samples(&a).await { (a, b) } else { (b, a) };
    wait_for("the local copy", async || has_copied_groups(&heir)).await;
    // The heir cannot copy the second push while it stands still.
    heir.signal(rustix::process::Signal::STOP);
    if !is_copy_current {
        push("backup_ok 0").await;
    }
    fs::rename(&bucket, host.path().join("away")).unwrap();
    fs::create_dir(&bucket).unwrap();
    if is_copy_current {
        heir.signal(rustix::process::Signal::CONT);
    }
    wait_for_value("the rules", RUNNING.to_owned(), async || states(&ruler).await).await;
    wait_for_evaluations(&ruler).await;
    owner.kill();
    // Any earlier, it would get the second push from the copy of the owner.
    heir.signal(rustix::process::Signal::CONT);
    if is_copy_current {
        let query = format!("timestamp(backup_ok) > {}", now_ns() / 1_000_000_000 + 1);
        let result = async || ruler.get("/api/v1/query", &[("query", &query)]).await["result"].take();
        wait_for("samples of the heir", async || result().await != json!([])).await;
    } else {
        check_frozen(&ruler, promql("backup_ok"), "pushgateway", "the Pushgateway on").await;
        fs::rename(host.path().join("away"), &bucket).unwrap();
    }
    wait_for_value("the rules", RUNNING.to_owned(), async || states(&ruler).await).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs kcat"]
async fn rules_wait_for_brokers_but_not_for_a_quiet_topic() {
    let broker = Broker::mock().await;
    let mut server = Server::unconfigured();
    let config = json!({
        "server": {"http_listen_address": "127.0.0.1", "http_listen_port": server.http_port, "otlp_http_port": 0, "otlp_grpc_port": 0},
        "common": {"path_prefix": server.data()},
        "kafka_consumers": [{"brokers": [broker.address()], "logs": {"topics": ["orders"], "encoding": "raw"}}],
    });
    server.write_config(&config.to_string());
    let count = r#"sum(count_over_time({job="orders"}[15s]))"#;
    add_rules(&server, count, r#"absent_over_time({job="orders"}[15s])"#, "absent(load)");
    let produce_until_running = async |server: &Server| {
        wait_for_value("the rules", RUNNING.to_owned(), async || {
            broker.produce("orders", &[], b"paid\n");
            states(server).await
        })
        .await;
    };
    broker.produce("orders", &[], b"paid\n");
    server.start().await;
    produce_until_running(&server).await;
    wait_for_value("the rules", ENDED.to_owned(), async || states(&server).await).await;
    produce_until_running(&server).await;
    drop(broker);
    check_frozen(&server, ("/loki/api/v1/query", count), "kafka", r#"the Kafka consumer \"trefoil\""#).await;
}
