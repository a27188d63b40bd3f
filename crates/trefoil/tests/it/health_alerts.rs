//! A lasting problem of Trefoil itself fails `cluster status`, pages the operator once, and stays firing until it is over.

use crate::alerts::webhook;
use crate::expected_members::kill_member;
use crate::harness::{HOUR, MINUTE, Server, TestClock, free_ports, trefoil, wait_for, wait_for_text};
use crate::idle_cost::object_store::ObjectStore;
use serde_json::{Value, json};
use std::path::Path;
use std::time::Duration;
use tokio::sync::mpsc::UnboundedReceiver;

/// Shorter than a pause that nodes notice.
const STEP: Duration = Duration::from_millis(3334);
const NONE: [&str; 0] = [];

/// The receiver of all tenants, which has the default timers of a route.
struct Receiver {
    url: String,
    messages: UnboundedReceiver<Value>,
}

impl Receiver {
    async fn start() -> Self {
        let (url, messages) = webhook().await;
        Self { url, messages }
    }

    /// The alerts of the messages since the last call, each as `STATUS NAME INSTANCE: DESCRIPTION`.
    fn take(&mut self) -> Vec<String> {
        let messages = std::iter::from_fn(|| self.messages.try_recv().ok());
        let alerts = messages.flat_map(|message| message["alerts"].as_array().unwrap().clone());
        let line = |alert: Value| {
            let [status, name, instance, text] =
                ["/status", "/labels/alertname", "/labels/instance", "/annotations/description"]
                    .map(|path| alert.pointer(path).and_then(Value::as_str).unwrap_or_default());
            format!("{status} {name} {instance}: {text}")
        };
        alerts.map(line).collect()
    }

    #[track_caller]
    fn expect_one(&mut self, start: &str, part: &str) {
        let alerts = self.take();
        assert!(matches!(&alerts[..], [one] if one.starts_with(start) && one.contains(part)), "{alerts:#?}");
    }
}

/// A single server called `solo`, with several tenants.
fn server(receiver: &Receiver) -> Server {
    let server = Server::unconfigured();
    let config = json!({
        "auth_enabled": true,
        "server": {"http_listen_address": "127.0.0.1", "http_listen_port": server.http_port, "otlp_http_port": 0, "otlp_grpc_port": 0},
        "common": {"path_prefix": server.data(), "ring": {"instance_id": "solo"}},
        "alertmanager": {"webhook_url": receiver.url},
    });
    server.write_config(&config.to_string());
    server
}

/// Makes the file `rules` invalid after the start.
async fn start_and_break(server: &mut Server, rules: &Path) {
    std::fs::write(rules, "groups: []").unwrap();
    server.start().await;
    std::fs::write(rules, "groups: [").unwrap();
}

/// The exit code and the output of `trefoil cluster status`.
async fn status(server: &Server, options: &[&str]) -> (i32, String) {
    let mut command = trefoil(&["cluster", "status", "--addr", &server.url()]);
    command.args(options);
    let output = tokio::task::spawn_blocking(move || command.output().unwrap()).await.unwrap();
    (output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

#[tokio::test]
async fn a_revoked_key_pages_once_also_across_restarts() {
    let clock = TestClock::start();
    let store = ObjectStore::start().await;
    let mut receiver = Receiver::start().await;
    let mut server = server(&receiver);
    server.change_config(|config| config["common"]["storage"] = json!({"s3": store.settings("data")}));
    server.start().await;
    clock.advance_in_steps(5 * MINUTE, STEP).await;
    assert_eq!((status(&server, &[]).await.0, receiver.take()), (0, vec![]));

    store.set_refusal(Some(403));
    clock.advance_in_steps(10 * MINUTE, STEP).await;
    receiver.expect_one("firing TrefoilBucketUnavailable", "from solo");
    let (code, text) = status(&server, &[]).await;
    assert_eq!((code, text.matches("the bucket cannot be reached").count()), (1, 1), "{text}");
    assert_eq!(status(&server, &["--wait", "--timeout", "1s"]).await.0, 1);
    assert_eq!(
        status(&server, &["--wait", "--allow-warnings"]).await.0,
        0,
        "a rollout may bring the new key"
    );

    // A new process may refuse to start with a wrong key.
    store.set_refusal(Some(503));
    server.terminate().await;
    server.start().await;
    clock.advance_in_steps(12 * MINUTE, STEP).await;
    let alerts = receiver.take();
    assert!(alerts.iter().all(|alert| alert.starts_with("firing")), "{alerts:#?}");

    store.set_refusal(None);
    clock.advance_in_steps(12 * MINUTE, STEP).await;
    let alerts = receiver.take();
    assert!(alerts.iter().any(|alert| alert.starts_with("resolved TrefoilBucketUnavailable")), "{alerts:#?}");
    assert_eq!(status(&server, &[]).await.0, 0);
}

#[tokio::test]
async fn a_warning_reaches_only_the_operator_and_outlasts_any_downtime() {
    let clock = TestClock::start();
    let mut receiver = Receiver::start().await;
    let mut server = server(&receiver);
    let rules = server.dir().join("rules/team/rules.yaml");
    std::fs::create_dir_all(rules.parent().unwrap()).unwrap();
    server.change_config(|config| {
        config["trefoil"]["audit_tenant"] = json!("operator");
        config["ruler_storage"] = json!({"local": {"directory": server.dir().join("rules")}});
    });
    start_and_break(&mut server, &rules).await;
    server.push_as("team", "a line").await;
    clock.advance_in_steps(10 * MINUTE, STEP).await;
    receiver.expect_one("firing TrefoilNeedsAttention", "on solo, a rule file cannot be loaded");
    for (tenant, count) in [("operator", 1), ("team", 0), ("fake", 0)] {
        let alerts = server.get_as(tenant, "/alertmanager/api/v2/alerts").await.unwrap();
        assert_eq!(alerts.as_array().unwrap().len(), count, "{tenant}");
    }
    assert_eq!(server.metric("trefoil_problems", "TrefoilNeedsAttention").await, 1.0);

    for downtime in [MINUTE, 4 * MINUTE, HOUR] {
        server.terminate().await;
        clock.advance_in_steps(downtime, downtime).await;
        start_and_break(&mut server, &rules).await;
        clock.advance_in_steps(11 * MINUTE, STEP).await;
        assert_eq!(receiver.take(), NONE, "after {downtime:?}");
    }

    std::fs::remove_file(&rules).unwrap();
    clock.advance_in_steps(12 * MINUTE, STEP).await;
    receiver.expect_one("resolved TrefoilNeedsAttention", "");

    server.terminate().await;
    server.change_config(|config| config["trefoil"]["health_alerts"] = json!(false));
    start_and_break(&mut server, &rules).await;
    clock.advance_in_steps(10 * MINUTE, STEP).await;
    assert_eq!((status(&server, &[]).await.0, receiver.take()), (1, vec![]));
}

#[tokio::test]
async fn a_server_in_the_bucket_of_another_product_pages() {
    let clock = TestClock::start();
    let mut receiver = Receiver::start().await;
    let mut server = server(&receiver);
    let index_of_loki = server.data().join("bucket/index/index_20400");
    std::fs::create_dir_all(&index_of_loki).unwrap();
    std::fs::write(index_of_loki.join("1762560000-compactor.tsdb.gz"), "written by Loki").unwrap();
    let rules = server.dir().join("rules.yaml");
    server.change_config(|config| {
        config["auth_enabled"] = json!(false);
        config["rule_files"] = json!([rules]);
    });
    start_and_break(&mut server, &rules).await;
    clock.advance_in_steps(10 * MINUTE, STEP).await;
    receiver.expect_one("firing TrefoilNeedsAttention", "a rule file cannot be loaded");
}

#[tokio::test]
async fn the_shipped_rules_page_only_while_the_alerts_are_off() {
    const SHIPPED_RULES: &str =
        concat!(env!("CARGO_MANIFEST_DIR"), "/../../deploy/chart/monitoring/rules.yaml");
    let clock = TestClock::start();
    let mut receiver = Receiver::start().await;
    let mut server = server(&receiver);
    let rules = server.dir().join("rules.yaml");
    let own_address = format!("127.0.0.1:{}", server.http_port);
    server.change_config(|config| {
        config["auth_enabled"] = json!(false);
        config["trefoil"]["health_alerts"] = json!(false);
        config["rule_files"] = json!([rules, SHIPPED_RULES]);
        config["scrape_configs"] =
            json!([{"job_name": "trefoil", "static_configs": [{"targets": [own_address]}]}]);
    });
    // The shipped rules also watch the disk of the host, and miss the build information that only the program has.
    let is_own = |alert: &String| !alert.contains("Disk") && !alert.contains("TrefoilMissing");
    let mut pages = || Vec::from_iter(receiver.take().into_iter().filter(is_own));
    start_and_break(&mut server, &rules).await;
    clock.advance_in_steps(10 * MINUTE, STEP).await;
    let alerts = pages();
    assert!(matches!(&alerts[..], [one] if one.starts_with("firing TrefoilProblem")), "{alerts:#?}");

    server.terminate().await;
    server.change_config(|config| config["trefoil"]["health_alerts"] = json!(true));
    start_and_break(&mut server, &rules).await;
    clock.advance_in_steps(12 * MINUTE, STEP).await;
    let alerts = pages();
    let firing = Vec::from_iter(alerts.iter().filter(|alert| alert.starts_with("firing")));
    assert!(matches!(firing[..], [one] if one.starts_with("firing TrefoilNeedsAttention")), "{alerts:#?}");
    assert!(alerts.iter().any(|alert| alert.starts_with("resolved TrefoilProblem")), "{alerts:#?}");
}

/// Three nodes with the rule files in `directory`.
#[tokio::test]
async fn a_broken_rule_file_stops_only_itself_at_a_start_and_resolves_nothing() {
    let clock = TestClock::start();
    let mut receiver = Receiver::start().await;
    let mut server = server(&receiver);
    let files = ["a.yaml", "b.yaml"].map(|name| server.dir().join(name));
    let rules = |alert: &str| format!("groups: [{{name: g, rules: [{{alert: {alert}, expr: vector(1)}}]}}]");
    std::fs::write(&files[0], rules("First")).unwrap();
    std::fs::write(&files[1], "groups: []").unwrap();
    server.change_config(|config| {
        (config["auth_enabled"], config["rule_files"]) = (json!(false), json!(files))
    });
    server.start().await;
    clock.advance_in_steps(2 * MINUTE, STEP).await;
    receiver.expect_one("firing First", "");

    server.terminate().await;
    std::fs::write(&files[0], "groups: [").unwrap();
    std::fs::write(&files[1], rules("Second")).unwrap();
    server.start().await;
    clock.advance_in_steps(12 * MINUTE, STEP).await;
    let mut alerts = Vec::from_iter(
        receiver.take().iter().map(|line| line.split(' ').take(2).collect::<Vec<_>>().join(" ")),
    );
    alerts.sort();
    assert_eq!(alerts, ["firing RuleGroupNotEvaluated", "firing Second", "firing TrefoilNeedsAttention"]);
    let list =
        crate::harness::http_client().get(format!("{}/trefoil/api/v1/rules", server.url())).send().await;
    let list = list.unwrap().text().await.unwrap();
    assert!(list.contains("a.yaml cannot be loaded"), "{list}");

    std::fs::write(&files[0], rules("First")).unwrap();
    clock.advance_in_steps(7 * MINUTE, STEP).await;
    let alerts = receiver.take();
    assert!(alerts.iter().all(|line| line.starts_with("resolved") && !line.contains("First")), "{alerts:#?}");
}

async fn start_cluster(directory: &Path, receiver: &Receiver) -> [Server; 3] {
    let ports = free_ports::<3>();
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let mut nodes = [("a", ports[0]), ("b", ports[1]), ("c", ports[2])]
        .map(|(name, port)| Server::node(name, "all", &directory.join("bucket"), port, &join));
    for node in &mut nodes {
        node.change_config(|config| {
            config["alertmanager"]["webhook_url"] = json!(receiver.url);
            config["rule_files"] = json!([directory.join("*.yaml")]);
        });
        node.start().await;
    }
    nodes[0].wait_for_ring(&[("a", "ACTIVE"), ("b", "ACTIVE"), ("c", "ACTIVE")]).await;
    nodes
}

#[tokio::test]
async fn a_cluster_pages_once_for_a_problem_of_all_nodes_also_across_a_rollout() {
    let clock = TestClock::start();
    let mut receiver = Receiver::start().await;
    let directory = tempfile::tempdir().unwrap();
    let mut nodes = start_cluster(directory.path(), &receiver).await;
    clock.advance_in_steps(MINUTE, STEP).await;
    let (code, text) = status(&nodes[0], &[]).await;
    assert_eq!((code, text.lines().count()), (0, 4), "{text}");

    std::fs::write(directory.path().join("rules.yaml"), "groups: [").unwrap();
    clock.advance_in_steps(5 * MINUTE, STEP).await;
    receiver.expect_one("firing TrefoilNeedsAttention", "on a, b, c, a rule file cannot be loaded");
    let history = nodes[0].get_as("fake", "/cluster/history").await.unwrap();
    let requests = history["nodes"][2]["values"]["requests"].as_array().unwrap();
    assert!(history["nodes"][2]["node"] == "c" && requests[4].as_f64() > Some(0.0), "{history}");

    for node in &mut nodes {
        node.terminate().await;
        start_and_break(node, &directory.path().join("rules.yaml")).await;
    }
    clock.advance_in_steps(7 * MINUTE, STEP).await;
    assert_eq!(receiver.take(), NONE);
}

/// Only real processes can be killed, so the simulation checks the page that follows.
#[tokio::test]
async fn each_node_lists_the_rules_of_a_file_that_only_one_has() {
    let clock = TestClock::start();
    let receiver = Receiver::start().await;
    let directory = tempfile::tempdir().unwrap();
    let mut nodes = start_cluster(directory.path(), &receiver).await;
    let file = nodes[2].dir().join("own.yaml");
    std::fs::write(&file, "groups: [{name: own, rules: [{alert: Own, expr: vector(1)}]}]").unwrap();
    nodes[2].terminate().await;
    nodes[2].change_config(|config| config["rule_files"] = json!([file]));
    nodes[2].start().await;
    clock.advance_in_steps(2 * MINUTE, STEP).await;
    for node in &nodes {
        let rules = node.get_as("fake", "/prometheus/api/v1/rules").await.unwrap();
        let rule = &rules["data"]["groups"][0]["rules"][0];
        assert_eq!((&rule["name"], &rule["state"]), (&json!("Own"), &json!("firing")), "{rules}");
    }
}

#[tokio::test]
async fn a_dead_node_fails_the_status_by_name() {
    let directory = tempfile::tempdir().unwrap();
    let receiver = Receiver::start().await;
    let [a, _b, mut c] = start_cluster(directory.path(), &receiver).await;
    kill_member(&mut c, "c", &directory.path().join("bucket")).await;
    let findings = async || a.get_as("fake", "/cluster/status").await.unwrap()["findings"].to_string();
    wait_for_text("The node c is missing", findings).await;
    // The last heartbeat of c can still arrive through b, and make it seem alive for a moment.
    let has_failed = |(code, text): (i32, String)| code == 1 && text.contains("c is missing");
    wait_for("a failed status", async || has_failed(status(&a, &[]).await)).await;
}

#[tokio::test]
async fn the_size_of_all_blocks_outlasts_a_restart() {
    let _clock = TestClock::start();
    let receiver = Receiver::start().await;
    let mut server = server(&receiver);
    server.start().await;
    server.push_as("team", "a line").await;
    server.flush().await;
    let written = server.metric("trefoil_store_block_stored_bytes_total", "logs").await;
    assert!(written > 0.0);
    server.terminate().await;
    server.start().await;
    let size = async || server.metric("trefoil_store_catalogue_bytes", r#"logs",form="stored"#).await;
    wait_for("the size", async || size().await >= written).await;
}
