//! A restart, a retry or another node changes no number. The simulation has the same comparison under crashes and pauses.

use crate::harness::{MINUTE, Server, TestClock, free_ports, http_client, now_ns, wait_for};
use base::unit::SECOND_NS;
use serde_json::{Value, json};
use std::path::Path;

const TENANT: &str = "fake";
const NAMES: [&str; 3] = ["a", "b", "c"];

async fn post(server: &Server, path: &str, body: &Value) -> u16 {
    let request = http_client().post(format!("{}{path}", server.url())).header("x-scope-orgid", TENANT);
    request
        .header("content-type", "application/json")
        .body(body.to_string())
        .send()
        .await
        .unwrap()
        .status()
        .as_u16()
}

/// Sends the deltas of the interval `number`, which has that many orders.
async fn send_deltas(server: &Server, start_ns: i64, number: i64) {
    let [from, to] = [number - 1, number].map(|number| (start_ns + number * SECOND_NS).to_string());
    let point = json!({
        "startTimeUnixNano": from, "timeUnixNano": to, "asInt": number,
        "count": number, "sum": number, "scale": number % 3, "positive": {"offset": number, "bucketCounts": [number]},
    });
    let data = json!({"aggregationTemporality": 1, "isMonotonic": true, "dataPoints": [point]});
    let metrics = json!([{"name": "orders", "sum": data}, {"name": "sizes", "exponentialHistogram": data}]);
    let body = json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": metrics}]}]});
    assert_eq!(post(server, "/otlp/v1/metrics", &body).await, 200);
}

/// Checks that both series have the deltas from 1 to `count`, and have never fallen.
async fn check_sums(server: &Server, count: i64) {
    let total = count * (count + 1) / 2;
    for (query, expected) in [
        ("orders_total", total),
        ("histogram_count(sizes)", total),
        ("resets(orders_total[1h])", 0),
        ("resets(sizes[1h])", 0),
    ] {
        let answer = server.get_as(TENANT, &format!("/prometheus/api/v1/query?query={query}")).await.unwrap();
        let values =
            Vec::from_iter(answer["data"]["result"].as_array().unwrap().iter().map(|one| &one["value"][1]));
        assert_eq!(json!(values), json!([expected.to_string()]), "{query}");
    }
}

async fn start_cluster(bucket: &Path) -> [Server; 3] {
    let ports = free_ports::<3>();
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let mut nodes = [0, 1, 2].map(|at| Server::node(NAMES[at], "all", bucket, ports[at], &join));
    let stage = json!({"replace": {"expression": r"user (\d+)", "replace": "N"}});
    let rule =
        json!({"name": "users", "signal": "logs", "selector": "{}", "action": "parse", "stages": [stage]});
    let limits = json!({
        "max_global_streams_per_user": 3, "ingest_rules": [rule], "metrics_generator_ingestion_time_range_slack": "0s",
    });
    for node in &mut nodes {
        node.change_config(|config| config["limits_config"] = limits.clone());
        node.start().await;
    }
    for node in &nodes {
        node.wait_for_ring(&NAMES.map(|name| (name, "ACTIVE"))).await;
    }
    nodes
}

/// The statuses of one push to each of the streams `names`.
async fn push_lines(server: &Server, names: &[&str]) -> Vec<u16> {
    let mut statuses = Vec::new();
    for name in names {
        let body =
            json!({"streams": [{"stream": {"app": name}, "values": [[now_ns().to_string(), "a line"]]}]});
        statuses.push(post(server, "/loki/api/v1/push", &body).await);
    }
    statuses
}

#[tokio::test]
async fn a_delta_that_is_retried_after_a_restart_counts_once() {
    let _clock = TestClock::start();
    let mut server = Server::with_defaults();
    let start_ns = now_ns() - 60 * SECOND_NS;
    server.start().await;
    for numbers in [[1, 2, 4], [4, 3, 2], [5, 3, 1]] {
        for number in numbers {
            send_deltas(&server, start_ns, number).await;
        }
        server.flush().await;
        server.terminate().await;
        server.start().await;
    }
    check_sums(&server, 5).await;
}

#[tokio::test]
async fn established_streams_keep_their_place_after_a_restart_until_they_are_idle() {
    let clock = TestClock::start();
    let mut server = Server::with_limits("max_global_streams_per_user: 3");
    server.start().await;
    assert_eq!(push_lines(&server, &["a", "b", "c", "d"]).await, [204, 204, 204, 429]);
    server.flush().await;
    server.terminate().await;
    server.start().await;
    assert_eq!(push_lines(&server, &["d", "e", "f", "a", "b"]).await, [429, 429, 429, 204, 204]);
    server.terminate().await;
    clock.advance_in_steps(40 * MINUTE, 40 * MINUTE).await;
    server.start().await;
    assert_eq!(push_lines(&server, &["d", "e", "f", "a"]).await, [204, 204, 204, 429]);
}

#[tokio::test]
async fn all_nodes_continue_one_sum_and_keep_one_limit() {
    let clock = TestClock::start();
    let bucket = tempfile::tempdir().unwrap();
    let mut nodes = start_cluster(bucket.path()).await;
    let start_ns = now_ns() - 60 * SECOND_NS;
    // A collector that empties its queue sends each delta to another node, all at once, and repeats some.
    let pushes = (1..=12).chain(3..=7).zip(nodes.iter().cycle());
    futures_util::future::join_all(pushes.map(|(number, node)| send_deltas(node, start_ns, number))).await;
    check_sums(&nodes[0], 12).await;
    assert_eq!(push_lines(&nodes[0], &["a", "b", "c"]).await, [204; 3]);
    for (stopped, number) in (0..3).zip(13..) {
        nodes[stopped].terminate().await;
        clock.advance(MINUTE / 10).await;
        let node = &nodes[(stopped + 1) % 3];
        send_deltas(node, start_ns, number - 1).await;
        send_deltas(node, start_ns, number).await;
        check_sums(node, number).await;
        assert_eq!(push_lines(node, &["d", "a", "b", "c"]).await, [429, 204, 204, 204]);
        nodes[stopped].start().await;
    }
}

#[tokio::test]
async fn all_nodes_tell_retries_from_new_spans_and_from_lines_that_a_rule_makes_equal() {
    let clock = TestClock::start();
    let bucket = tempfile::tempdir().unwrap();
    let nodes = start_cluster(bucket.path()).await;
    let second_ns = now_ns() / SECOND_NS * SECOND_NS - SECOND_NS;
    for (number, node) in (1..=7).chain(1..=7).zip(nodes.iter().cycle()) {
        let values = json!([[second_ns.to_string(), format!("user {number}")]]);
        let body = json!({"streams": [{"stream": {"app": "shop"}, "values": values}]});
        assert_eq!(post(node, "/loki/api/v1/push", &body).await, 204);
        send_span(node, number, second_ns).await;
    }
    assert_eq!(nodes[0].lines_of(TENANT).await, ["user N"; 7]);
    let counts = wait_for("the span metrics of all nodes", async || {
        clock.advance(MINUTE / 12).await;
        let answer = nodes[0]
            .get_as(TENANT, "/prometheus/api/v1/query?query=traces_spanmetrics_calls_total")
            .await
            .ok()?;
        let series = answer["data"]["result"].as_array().filter(|series| series.len() == 3)?;
        series
            .iter()
            .map(|one| one["value"][1].as_str()?.parse().ok().filter(|count| *count > 0))
            .collect::<Option<Vec<u32>>>()
    })
    .await;
    assert_eq!(counts.iter().sum::<u32>(), 7);
}

/// Without a handler, the signal would kill the process, or be lost if that is process 1 of a container.
#[tokio::test]
async fn a_server_that_waits_for_its_bucket_ends_in_order() {
    let bucket = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let directory = tempfile::tempdir().unwrap();
    let endpoint = format!("http://{}", bucket.local_addr().unwrap());
    let s3 = json!({"endpoint": endpoint, "bucketnames": "data", "access_key_id": "key", "secret_access_key": "secret"});
    let config = json!({"common": {"path_prefix": directory.path().join("data"), "storage": {"s3": s3}}});
    std::fs::write(directory.path().join("trefoil.yaml"), config.to_string()).unwrap();
    let mut command = std::process::Command::new(crate::harness::program());
    command
        .current_dir(directory.path())
        .arg("-config.file=trefoil.yaml")
        .env("AWS_METADATA_ENDPOINT", "http://127.0.0.1:9");
    let mut server = crate::harness::Process::spawn(command.stderr(std::process::Stdio::null()));
    let _request = tokio::time::timeout(crate::harness::TIMEOUT, bucket.accept()).await.unwrap();
    assert!(server.terminate().await.success());
}

async fn send_span(server: &Server, number: u8, start_ns: i64) {
    let span = json!({
        "traceId": format!("{number:032x}"), "spanId": format!("{number:016x}"), "name": "order", "kind": 2,
        "startTimeUnixNano": start_ns.to_string(), "endTimeUnixNano": start_ns.to_string(),
    });
    assert_eq!(
        post(server, "/v1/traces", &json!({"resourceSpans": [{"scopeSpans": [{"spans": [span]}]}]})).await,
        200
    );
}

async fn status_has(server: &Server, text: &str) -> bool {
    let answer = http_client().get(format!("{}/cluster/status", server.url())).send().await.unwrap();
    answer.text().await.unwrap().contains(text)
}

#[tokio::test]
async fn a_repeated_push_counts_once_in_span_metrics() {
    let mut server = Server::with_defaults();
    let start_ns = now_ns();
    server.start().await;
    for number in [1, 2, 1, 3, 2, 2] {
        send_span(&server, number, start_ns).await;
    }
    server.terminate().await;
    server.start().await;
    let answer = server.get("/prometheus/api/v1/query", &[("query", "traces_spanmetrics_calls_total")]).await;
    assert_eq!(answer["result"][0]["value"][1], "3");
}

#[tokio::test]
async fn late_spans_count_at_their_own_time_after_a_stop() {
    let mut server = Server::with_defaults();
    let past_ns = now_ns() - 3600 * SECOND_NS;
    server.start().await;
    for number in [1, 2, 1, 3] {
        send_span(&server, number, past_ns).await;
    }
    server.terminate().await;
    server.start().await;
    for (range, expected) in [("[10m] offset 55m", 3.0), ("[1d]", 3.0), ("[50m]", 0.0)] {
        let query = format!("sum(increase(traces_spanmetrics_calls_total{range}))");
        let answer = server.get("/prometheus/api/v1/query", &[("query", &query)]).await;
        let count: f64 = answer["result"][0]["value"][1].as_str().unwrap().parse().unwrap();
        assert!((count - expected).abs() < 0.1, "{query} is {count}");
    }
}

#[tokio::test]
async fn a_stop_of_all_nodes_loses_no_span_metrics() {
    let bucket = tempfile::tempdir().unwrap();
    let mut nodes = start_cluster(bucket.path()).await;
    for (number, node) in (1..=9).zip(nodes.iter().cycle()) {
        send_span(node, number, now_ns()).await;
    }
    futures_util::future::join_all(nodes.iter_mut().map(Server::terminate)).await;
    futures_util::future::join_all(nodes.iter_mut().map(Server::start)).await;
    let path = "/prometheus/api/v1/query?query=sum(traces_spanmetrics_calls_total)";
    let answer = wait_for("an answer", async || nodes[0].get_as(TENANT, path).await.ok()).await;
    assert_eq!(answer["data"]["result"][0]["value"][1], "9");
    assert!(!status_has(&nodes[0], "span metrics may lack").await);
}

#[tokio::test]
async fn a_crash_loses_no_span_metrics_and_a_reboot_is_reported() {
    let mut server = Server::with_defaults();
    server.start().await;
    for (numbers, has_rebooted) in [(1..4, false), (4..9, true)] {
        for number in numbers.clone() {
            send_span(&server, number, now_ns()).await;
        }
        server.kill();
        if has_rebooted {
            std::fs::write(server.dir().join("data/counting-spans"), "another boot").unwrap();
        }
        server.start().await;
        let query = [("query", "traces_spanmetrics_calls_total")];
        let expected = numbers.count().to_string();
        wait_for("the counts of the journal", async || {
            let answer = server.get("/prometheus/api/v1/query", &query).await;
            (answer["result"][0]["value"][1] == expected.as_str()).then_some(())
        })
        .await;
        assert_eq!(status_has(&server, "span metrics may lack").await, has_rebooted);
    }
}

#[tokio::test]
async fn an_invalid_rule_file_is_in_the_status() {
    let clock = TestClock::start();
    let mut server = Server::with_defaults();
    let file = server.dir().join("rules.yaml");
    std::fs::write(&file, "groups: []").unwrap();
    server.add_config(&format!("rule_files: {}\n", json!([file])));
    server.start().await;
    for (text, is_invalid) in [("groups: [", true), ("groups: []", false)] {
        std::fs::write(&file, text).unwrap();
        wait_for("the status follows the file", async || {
            clock.advance(MINUTE / 6).await;
            status_has(&server, "a rule file cannot be loaded").await == is_invalid
        })
        .await;
    }
}

#[tokio::test]
async fn a_repaired_rule_file_does_not_hide_a_failed_reload() {
    let clock = TestClock::start();
    let mut server = Server::with_defaults();
    let file = server.dir().join("rules.yaml");
    std::fs::write(&file, "groups: []").unwrap();
    server.add_config(&format!("rule_files: {}\ntrefoil: {{enable_lifecycle: true}}\n", json!([file])));
    server.start().await;
    let gauge = "prometheus_config_last_reload_successful";
    assert_eq!(server.metric(gauge, "").await, 1.0);
    std::fs::write(server.config(), "server: [").unwrap();
    assert_eq!(post(&server, "/-/reload", &json!({})).await, 500);
    for (text, is_invalid) in [("groups: [", true), ("groups: []", false)] {
        std::fs::write(&file, text).unwrap();
        wait_for("the status follows the file", async || {
            clock.advance(MINUTE / 6).await;
            status_has(&server, "a rule file cannot be loaded").await == is_invalid
        })
        .await;
        assert_eq!(server.metric(gauge, "").await, 0.0);
    }
}

#[tokio::test]
async fn the_alertmanager_reloads_only_its_file_and_an_invalid_one_is_in_the_status() {
    let mut server = Server::with_defaults();
    let file = server.dir().join("alertmanager.yml");
    let write = |receiver: &str| {
        let routes = json!({"route": {"receiver": receiver}, "receivers": [{"name": "team"}]});
        base::replace_file(&file, routes.to_string().as_bytes()).unwrap();
    };
    write("team");
    server.add_config(&format!("alertmanager: {}\n", json!({"fallback_config_file": file})));
    server.start().await;
    assert_eq!(post(&server, "/-/reload", &json!({})).await, 403);
    // A reload of the whole configuration would fail.
    std::fs::write(server.config(), "server: [").unwrap();
    for (receiver, status) in [("typo", 500), ("team", 200)] {
        write(receiver);
        assert_eq!(post(&server, "/alertmanager/-/reload", &json!({})).await, status, "{receiver}");
        assert_eq!(status_has(&server, "Alertmanager's file is invalid").await, status == 500);
    }
}
