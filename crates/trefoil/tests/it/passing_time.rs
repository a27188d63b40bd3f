//! Whole servers under a clock that the test advances: months that pass, and clocks that are wrong.

use crate::alerts::webhook;
use crate::harness::{DAY, HOUR, MINUTE, Server, TestClock, free_ports, http_client, now_ns, wait_for};
use base::unit::{DAY_NS, HOUR_NS, MINUTE_NS, MS_NS, SECOND_NS};
use serde_json::{Value, json};
use std::time::Duration;

const SIGNALS: [&str; 3] = ["logs", "metrics", "traces"];

const RULES: &str =
    "groups: [{name: shop, rules: [{alert: Orders, expr: 'count_over_time(orders[40d]) > 2', for: 1h}]}]";

/// A server that keeps all signals for `period`, and has default settings otherwise.
fn server_with_retention(period: &str) -> Server {
    let server = Server::with_defaults();
    server.add_config(&format!(
        "compactor: {{retention_enabled: true}}\n\
         limits_config: {{retention_period: {period}, compactor_blocks_retention_period: {period}, block_retention: {period}, \
         max_pinned_size_bytes: 1GB, pushgateway_group_expiry: {period}}}\n"
    ));
    server
}

fn add_rules(server: &Server, rules: &str, webhook_url: &str) {
    let file = server.dir().join("rules.yaml");
    std::fs::write(&file, rules).unwrap();
    server.add_config(&format!(
        "rule_files: ['{}']\nalertmanager: {{webhook_url: '{webhook_url}'}}\n",
        file.display()
    ));
}

async fn post(server: &Server, path: &str, body: Value) {
    let request = http_client().post(format!("{}{path}", server.url()));
    let answer =
        request.header("content-type", "application/json").body(body.to_string()).send().await.unwrap();
    assert!(answer.status().is_success(), "{path}: {}", answer.text().await.unwrap());
}

/// Pushes a line, a sample and a span of the service `shop`, and returns their time.
async fn push_order(server: &Server) -> i64 {
    let time_ns = now_ns();
    let time = time_ns.to_string();
    server.push(&json!({"streams": [{"stream": {"app": "shop"}, "values": [[time, "an order"]]}]})).await;
    let resource = json!({"attributes": [{"key": "service.name", "value": {"stringValue": "shop"}}]});
    let metric = json!({"name": "orders", "gauge": {"dataPoints": [{"timeUnixNano": time, "asDouble": 1}]}});
    let metrics = json!([{"resource": resource, "scopeMetrics": [{"metrics": [metric]}]}]);
    post(server, "/otlp/v1/metrics", json!({"resourceMetrics": metrics})).await;
    let span = json!({
        "traceId": format!("{time_ns:032x}"), "spanId": format!("{time_ns:016x}"), "name": "order",
        "startTimeUnixNano": time, "endTimeUnixNano": time,
    });
    let spans = json!([{"resource": resource, "scopeSpans": [{"spans": [span]}]}]);
    post(server, "/v1/traces", json!({"resourceSpans": spans})).await;
    time_ns
}

/// Numbers of the lines, samples and traces of [`push_order`] in the twelve hours around `time_ns`.
async fn orders_around(server: &Server, time_ns: i64) -> [usize; 3] {
    let [start, end] = [-6, 6].map(|hours| (time_ns + hours * HOUR_NS) / SECOND_NS);
    let range = format!("start={start}&end={end}");
    let count = async |path: String, list: &str| {
        let answer = server.get_as("fake", &path).await.unwrap();
        answer.pointer(list).and_then(Value::as_array).map_or(0, Vec::len)
    };
    [
        count(format!(r#"/loki/api/v1/query_range?query={{app="shop"}}&{range}"#), "/data/result/0/values")
            .await,
        count(format!("/prometheus/api/v1/query?query=orders[12h]&time={end}"), "/data/result/0/values")
            .await,
        count(format!("/tempo/api/search?q={{}}&{range}"), "/traces").await,
    ]
}

/// Number of the objects in the bucket that are blocks of traces. The other signals also have rows that the server writes itself.
fn trace_blocks(server: &Server) -> usize {
    let mut paths = vec![server.data()];
    let mut count = 0;
    while let Some(path) = paths.pop() {
        let name = path.to_string_lossy();
        count += usize::from(name.contains("/traces/") && name.ends_with(".block"));
        paths.extend(path.read_dir().into_iter().flatten().flatten().map(|entry| entry.path()));
    }
    count
}

async fn silence_for_a_day(server: &Server, start_ns: i64) {
    let [start, end] = [start_ns, start_ns + DAY_NS].map(model::time::rfc3339);
    let matchers = json!([{"name": "app", "value": "shop", "isRegex": false}]);
    let silence = json!({"matchers": matchers, "startsAt": start, "endsAt": end, "createdBy": "test", "comment": "test"});
    post(server, "/alertmanager/api/v2/silences", silence).await;
}

/// Lets the next pushes fall on one day. Blocks of different days are not compacted.
async fn wait_until_midnight(clock: &TestClock) {
    clock.advance_in_steps(Duration::from_nanos((DAY_NS - now_ns() % DAY_NS) as u64), DAY).await;
}

/// The time that `server` takes for the present, in Unix nanoseconds.
async fn time_of(server: &Server) -> i64 {
    let answer = server.get_as("a", "/prometheus/api/v1/query?query=time()").await.unwrap();
    (answer["data"]["result"][0].as_f64().unwrap() * 1e9) as i64
}

#[tokio::test]
async fn thirteen_months_pass_with_retention_compaction_and_a_firing_rule() {
    let clock = TestClock::start();
    wait_until_midnight(&clock).await;
    let mut server = server_with_retention("1y");
    let (webhook_url, mut notifications) = webhook().await;
    add_rules(&server, RULES, &webhook_url);
    server.start().await;

    let mut months_ns = Vec::new();
    for _ in 0..13 {
        months_ns.push(now_ns());
        for _ in 0..2 {
            push_order(&server).await;
            // The span's metrics join the order's sample, so that both blocks of metrics have similar sizes.
            clock.advance_in_steps(MINUTE, MINUTE).await;
            // The rows are flushed for their age meanwhile, so each order gets blocks of its own.
            clock.advance_in_steps(3 * HOUR, 3 * HOUR).await;
        }
        clock.advance_in_steps(31 * DAY - 6 * HOUR, 8 * DAY).await;
    }

    // The first two months are more than a year old.
    for (month, time_ns) in months_ns.iter().enumerate() {
        let expected = if month < 2 { 0 } else { 2 };
        assert_eq!(orders_around(&server, *time_ns).await, [expected; 3], "month {month}");
    }
    assert_eq!(trace_blocks(&server), 11, "each month has one block after compaction");
    // The server's own rows can make a block of the other signals too large to be worth a compaction.
    for signal in SIGNALS {
        let compactions = server.metric("trefoil_store_compactions_total", signal).await;
        assert!(compactions > 0.0, "no blocks of {signal} were compacted");
    }

    push_order(&server).await;
    while notifications.try_recv().is_ok() {}
    let pushed_ns = now_ns();
    clock.advance_in_steps(HOUR + 5 * MINUTE, MINUTE).await;
    let notification = wait_for("a notification", async || notifications.try_recv().ok()).await;
    let alert = &notification["alerts"][0];
    assert_eq!((&alert["labels"]["alertname"], &alert["status"]), (&json!("Orders"), &json!("firing")));
    let started: jiff::Timestamp = alert["startsAt"].as_str().unwrap().parse().unwrap();
    assert_eq!((started.as_nanosecond() as i64 - pushed_ns) / HOUR_NS, 1, "{alert}");
}

#[tokio::test]
async fn a_firing_rule_that_changes_its_place_pages_nobody_again() {
    let clock = TestClock::start();
    let mut server = Server::with_defaults();
    let (webhook_url, mut notifications) = webhook().await;
    let twin = "{alert: A, expr: vector(0) > 1}";
    let rule = "{alert: A, expr: vector(1), for: 10m}";
    let places = [("g", format!("{twin}, {rule}")), ("g", rule.to_owned()), ("renamed", rule.to_owned())];
    let files = places.map(|(name, rules)| format!("groups: [{{name: {name}, rules: [{rules}]}}]"));
    add_rules(&server, &files[0], &webhook_url);
    server.start().await;
    let mut statuses = Vec::new();
    for file in files.iter().map(String::as_str).chain(["groups: []"]) {
        let draft = server.dir().join("rules.new");
        std::fs::write(&draft, file).unwrap();
        std::fs::rename(draft, server.dir().join("rules.yaml")).unwrap();
        clock.advance_in_steps(13 * MINUTE, Duration::from_secs(5)).await;
        statuses.push(Vec::from_iter(std::iter::from_fn(|| {
            Some(notifications.try_recv().ok()?["status"].take())
        })));
    }
    assert_eq!(json!(statuses), json!([["firing"], [], [], ["resolved"]]));
}

#[tokio::test]
async fn an_alert_between_two_messages_of_its_group_is_listed_with_or_without_a_restart() {
    for restarts in [false, true] {
        let clock = TestClock::start();
        let mut server = Server::with_defaults();
        let (webhook_url, mut notifications) = webhook().await;
        let start_s = now_ns() / SECOND_NS;
        let short = format!("vector(time()) > {} < {}", start_s + 90, start_s + 150);
        let rules = [("vector(1)", "long"), (&short, "short")]
            .map(|(expr, host)| json!({"alert": "Down", "expr": expr, "labels": {"host": host}}));
        add_rules(
            &server,
            &json!({"groups": [{"name": "g", "interval": "10s", "rules": rules}]}).to_string(),
            &webhook_url,
        );
        server.start().await;
        for _ in 0..3 {
            clock.advance_in_steps(4 * MINUTE, Duration::from_secs(5)).await;
            if restarts {
                server.terminate().await;
                server.start().await;
            }
        }
        let alerts = |message: Value| {
            let text =
                |alert: &Value| format!("{} {}", alert["labels"]["host"], alert["status"]).replace('"', "");
            Vec::from_iter(message["alerts"].as_array().unwrap().iter().map(text)).join(", ")
        };
        let messages = Vec::from_iter(std::iter::from_fn(|| notifications.try_recv().ok()).map(alerts));
        assert_eq!(messages, ["long firing", "long firing, short resolved"], "with restarts: {restarts}");
    }
}

#[tokio::test]
async fn a_notification_is_repeated_after_four_hours() {
    let clock = TestClock::start();
    let mut server = Server::with_defaults();
    let (webhook_url, mut notifications) = webhook().await;
    add_rules(&server, "groups: [{name: g, rules: [{alert: Always, expr: vector(1)}]}]", &webhook_url);
    server.start().await;
    clock.advance(MINUTE).await;
    wait_for("the first notification", async || notifications.try_recv().ok()).await;
    clock.advance_in_steps(4 * HOUR - 6 * MINUTE, 2 * MINUTE).await;
    assert_eq!(notifications.try_recv().ok(), None);
    clock.advance_in_steps(12 * MINUTE, 2 * MINUTE).await;
    let repeated = wait_for("the second notification", async || notifications.try_recv().ok()).await;
    assert_eq!(repeated["status"], "firing");
}

#[tokio::test]
async fn a_clock_that_is_a_year_ahead_for_some_hours_deletes_nothing() {
    let clock = TestClock::start();
    wait_until_midnight(&clock).await;
    let mut server = server_with_retention("30d");
    server.start().await;
    let time_ns = push_order(&server).await;
    server.flush().await;
    let pin = json!({"startMs": time_ns / MS_NS - 60_000, "endMs": time_ns / MS_NS, "services": ["other"]});
    post(&server, "/trefoil/api/v1/pins", pin).await;
    silence_for_a_day(&server, time_ns).await;
    let group = http_client().put(format!("{}/metrics/job/backup", server.url())).body("last_run 1\n");
    assert_eq!(group.send().await.unwrap().status(), 200);
    push_order(&server).await;
    server.flush().await;

    server.step_clock(365 * DAY_NS);
    // A change of the silences removes the old ones.
    silence_for_a_day(&server, time_ns + 365 * DAY_NS).await;
    clock.advance_in_steps(6 * HOUR, HOUR).await;
    server.step_clock(-365 * DAY_NS);
    clock.advance_in_steps(2 * HOUR, HOUR).await;

    assert_eq!(orders_around(&server, time_ns).await, [2; 3]);
    assert_eq!(trace_blocks(&server), 1, "blocks that compaction replaced under the wrong clock are deleted");
    let pins = server.get_as("fake", "/trefoil/api/v1/pins").await.unwrap();
    assert_eq!(pins["pins"].as_array().unwrap().len(), 1, "{pins}");
    let silences = server.get_as("fake", "/alertmanager/api/v2/silences").await.unwrap();
    assert_eq!(silences.as_array().unwrap().len(), 2, "{silences}");
    assert_eq!(server.metric("trefoil_pushgateway_groups", "").await, 1.0);
    assert!(server.log_tail().contains("the system clock has stepped"), "{}", server.log_tail());
}

#[tokio::test]
async fn retention_follows_a_month_without_the_server_and_a_step_once_it_is_confirmed() {
    let clock = TestClock::start();
    let mut server = server_with_retention("30d");
    server.start().await;
    push_order(&server).await;
    server.flush().await;
    server.terminate().await;
    clock.advance_in_steps(31 * DAY, 31 * DAY).await;
    assert_eq!(trace_blocks(&server), 1);
    server.start().await;
    clock.advance_in_steps(3 * HOUR, HOUR).await;
    assert_eq!(trace_blocks(&server), 0);

    push_order(&server).await;
    server.flush().await;
    server.step_clock(31 * DAY_NS);
    clock.advance_in_steps(28 * HOUR, HOUR).await;
    assert_eq!(trace_blocks(&server), 1);
    let time = model::time::rfc3339(now_ns() + 31 * DAY_NS);
    post(&server, &format!("/cluster/confirm-time?time={time}"), json!({})).await;
    clock.advance_in_steps(5 * HOUR, HOUR).await;
    assert_eq!(trace_blocks(&server), 0);
}

#[tokio::test]
async fn a_cluster_stays_together_while_time_passes_and_one_clock_is_set_apart() {
    let clock = TestClock::start();
    let bucket = tempfile::tempdir().unwrap();
    let ports = free_ports::<3>();
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let node = |name, port| Server::node(name, "all", bucket.path(), port, &join);
    let [mut a, mut b, mut c] = [node("a", ports[0]), node("b", ports[1]), node("c", ports[2])];
    for node in [&mut a, &mut b, &mut c] {
        node.start().await;
    }
    let ring = [("a", "ACTIVE"), ("b", "ACTIVE"), ("c", "ACTIVE")];
    a.wait_for_ring(&ring).await;
    a.push_as("a", "before").await;

    c.step_clock(3 * MINUTE_NS);
    clock.advance_in_steps(4 * MINUTE, Duration::from_secs(3)).await;
    for node in [&a, &b, &c] {
        // The node with the wrong clock passes the query on.
        let ahead_ns = time_of(node).await - now_ns();
        assert_eq!((ahead_ns + MINUTE_NS / 2) / MINUTE_NS, 0);
        let status = node.get_as("a", "/cluster/status").await.unwrap();
        let [problem] = &status["problems"].as_array().unwrap()[..] else { panic!("{status}") };
        assert!(problem.as_str().unwrap().starts_with("c is unfit: its clock is"), "{problem}");
    }

    a.terminate().await;
    b.push_as("a", "meanwhile").await;
    a.start().await;
    a.wait_for_ring(&ring).await;
    assert_eq!(a.lines_of("a").await, ["before", "meanwhile"]);
}
