//! Dashboards and alerts that appear with the metrics of known programs.

mod built_in;

use crate::harness::{Client, DAY, MINUTE, Server, TestClock, now_ns, program, trefoil, wait_for_value};
use reqwest::Method;
use serde_json::{Value, json};

const QUEUE: &str = r#"
title: Queue
description: A queue, as its exporter reports it.
recognised_by: [queue_up]
dashboard:
  variables: [{label: instance, title: Instance}]
  panels:
    - title: Failures
      queries: [{expr: 'rate(queue_failures_total{instance=~"$instance"}[$__rate_interval])'}]
      when_empty: This needs the collector jobs.
alerts:
  - name: QueueFull
    title: The queue is almost full
    expr: queue_used_bytes / queue_size_bytes > $threshold
    threshold: {title: Used share above, default: 0.9}
    severity: warning
    summary: More than $threshold is used.
  - {name: QueueDown, title: The queue is down, expr: queue_up == 0, severity: critical, summary: It is down.}
tests:
  - input_series: [{series: queue_up, values: 0}]
    alert_rule_test:
      - alertname: QueueDown
        exp_alerts: [{exp_labels: {severity: critical}, exp_annotations: {summary: It is down.}}]
"#;

const DASHBOARD: &str = "/trefoil/api/v1/documents/dashboard/integration-queue";
const ALERTS: &str = "/trefoil/api/v1/integrations/queue/alerts";

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().unwrap_or_else(|| panic!("{list} is no list")).iter()
}

/// A server with tokens whose directory of integrations has `file`. `settings` are further keys of the section.
fn server_with(file: &str, settings: &str) -> Server {
    let server = Server::with_tokens("", "");
    let directory = server.dir().join("integrations");
    std::fs::create_dir(&directory).unwrap();
    std::fs::write(directory.join("queue.yaml"), file).unwrap();
    server.add_config(&format!("integrations: {{directory: '{}', {settings}}}\n", directory.display()));
    server
}

/// A member of the tenant `acme` who sees only the series of `team`.
async fn team(server: &Server, team: &str) -> Client {
    let selectors = [format!("{{team={team:?}}}")];
    let permissions = ["read", "rules"];
    server
        .token(json!({"name": team, "tenants": ["acme"], "permissions": permissions, "selectors": selectors}))
        .await
}

/// Pushes a sample of the team `shop` for each of `metrics`. The queue is 85% full.
async fn push(client: &Client) {
    // A pipeline has removed `_total` and a unit.
    let metrics = [("queue_up", 1), ("queue_failures", 0), ("queue_used", 85), ("queue_size_bytes", 100)];
    let metrics = metrics.map(|(name, value)| {
        let attributes = json!([{"key": "team", "value": {"stringValue": "shop"}}]);
        let point =
            json!({"timeUnixNano": now_ns().to_string(), "asDouble": value, "attributes": attributes});
        json!({"name": name, "gauge": {"dataPoints": [point]}})
    });
    let body = json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": metrics}]}]});
    assert_eq!(client.send(Method::POST, "/otlp/v1/metrics", body.to_string()).await.0, 200);
}

async fn get(client: &Client, path: &str) -> Value {
    let (status, text) = client.send(Method::GET, path, String::new()).await;
    assert_eq!(status, 200, "{path}: {text}");
    serde_json::from_str(&text).unwrap()
}

async fn status(client: &Client, method: Method, path: &str, body: Value) -> u16 {
    client.send(method, path, if body.is_null() { String::new() } else { body.to_string() }).await.0
}

async fn dashboards(client: &Client) -> Value {
    get(client, "/trefoil/api/v1/documents/dashboard").await["documents"].take()
}

/// The state of each alert, with the similar rule.
async fn states(client: &Client) -> Value {
    let list = get(client, "/trefoil/api/v1/integrations").await;
    let queue = items(&list["integrations"]).find(|integration| integration["name"] == "queue").unwrap();
    let state = |alert: &Value| {
        Vec::from_iter(["state", "similarRule"].into_iter().filter_map(|key| alert[key].as_str()))
            .join(" like ")
    };
    items(&queue["alerts"]).map(state).collect()
}

/// The names of the evaluated rules, each with its state.
async fn rules(client: &Client) -> Vec<String> {
    let answer = get(client, "/prometheus/api/v1/rules").await;
    let rules = items(&answer["data"]["groups"]).flat_map(|group| items(&group["rules"]));
    rules
        .map(|rule| format!("{} {}", rule["name"].as_str().unwrap(), rule["state"].as_str().unwrap()))
        .collect()
}

async fn save_rule(client: &Client, alert: &str, expr: &str) {
    let group = json!({"name": "own", "rules": [{"alert": alert, "expr": expr}]});
    assert_eq!(status(client, Method::POST, "/prometheus/config/v1/rules/own", group).await, 202);
}

#[tokio::test]
async fn a_dashboard_appears_for_those_who_see_its_metrics_and_stays_for_a_week() {
    let clock = TestClock::start();
    let mut server = server_with(QUEUE, "");
    server.start().await;
    let member = server.member_of("acme").await;
    let other_tenant = server.member_of("other").await;
    let shop = team(&server, "shop").await;
    let bank = team(&server, "bank").await;
    assert_eq!(dashboards(&member).await, json!([]));

    push(&member).await;
    let name = "integration-queue";
    let listed =
        json!([{"name": name, "uid": name, "title": "Queue", "tags": ["integration"], "readOnly": true}]);
    for client in [&member, &shop] {
        assert_eq!(dashboards(client).await, listed);
        assert_eq!(get(client, "/api/search").await[0]["uid"], name);
        let answer = get(client, "/api/dashboards/uid/integration-queue").await;
        assert_eq!(answer["meta"]["canSave"], false);
        let query = r#"rate(queue_failures{instance=~"$instance"}[$__rate_interval])"#;
        assert_eq!(answer["dashboard"]["panels"][0]["targets"][0]["expr"], query);
    }
    for client in [&bank, &other_tenant] {
        assert_eq!(dashboards(client).await, json!([]));
        assert_eq!(status(client, Method::GET, DASHBOARD, Value::Null).await, 404);
        assert!(
            !get(client, "/trefoil/api/v1/integrations").await.to_string().contains(r#""isRecognised":true"#)
        );
    }
    assert_eq!(status(&member, Method::PUT, DASHBOARD, json!({"title": "Mine"})).await, 409);
    assert_eq!(status(&member, Method::DELETE, DASHBOARD, Value::Null).await, 409);

    // A copy that keeps the uid takes its place.
    let copy = "/trefoil/api/v1/documents/dashboard/copy";
    assert_eq!(status(&member, Method::PUT, copy, json!({"title": "Mine", "uid": name})).await, 204);
    assert_eq!(dashboards(&member).await, json!([{"name": "copy", "uid": name, "title": "Mine"}]));
    assert_eq!(get(&member, "/api/dashboards/uid/integration-queue").await["dashboard"]["title"], "Mine");
    assert_eq!(status(&member, Method::DELETE, copy, Value::Null).await, 204);

    clock.advance_in_steps(6 * DAY, 3 * DAY).await;
    assert_eq!(dashboards(&shop).await, listed);
    clock.advance_in_steps(2 * DAY, 2 * DAY).await;
    assert_eq!(dashboards(&member).await, json!([]));
}

#[tokio::test]
async fn alerts_become_rules_of_their_owner() {
    let clock = TestClock::start();
    let mut server = server_with(QUEUE, "");
    server.start().await;
    let member = server.member_of("acme").await;
    let shop = team(&server, "shop").await;
    let bank = team(&server, "bank").await;
    push(&member).await;
    let enable = async |client, body: Value| status(client, Method::PUT, ALERTS, body).await;
    let full = format!("{ALERTS}/QueueFull");
    let down = json!({"alerts": [{"name": "QueueDown"}]});
    assert_eq!(
        get(&shop, &format!("{full}?threshold=0.5")).await["rule"]["expr"],
        "queue_used / queue_size_bytes > 0.5"
    );
    assert_eq!(states(&shop).await, json!(["offered", "offered"]));

    assert_eq!(enable(&shop, json!({"alerts": [{"name": "QueueFull"}], "receiver": "unknown"})).await, 400);

    // Requests at the same time keep each other's rules. `none` is the receiver of the default configuration.
    let first = json!({"alerts": [{"name": "QueueFull"}], "receiver": "none"});
    assert_eq!(tokio::join!(enable(&shop, first), enable(&shop, down.clone())), (204, 204));
    for client in [&shop, &bank] {
        assert_eq!(enable(client, json!({"alerts": [{"name": "QueueFull", "threshold": 0.8}]})).await, 204);
    }
    let alert = get(&shop, &full).await;
    assert_eq!(
        (&alert["threshold"]["value"], &alert["rule"]["labels"]["notify"]),
        (&json!(0.8), &json!("none"))
    );
    assert_eq!(alert["rule"]["annotations"]["summary"], "More than 0.8 is used.");
    assert_eq!(states(&shop).await, json!(["enabled", "enabled"]));
    assert_eq!(
        states(&member).await,
        json!(["offered", "offered"]),
        "the rules of teams do not watch all data"
    );
    assert_eq!(status(&shop, Method::DELETE, &format!("{ALERTS}/QueueDown"), Value::Null).await, 204);
    clock.advance(MINUTE).await;
    wait_for_value("the alert of the shop", vec!["QueueFull firing".to_owned()], async || rules(&shop).await)
        .await;
    assert_eq!(rules(&bank).await, ["QueueFull inactive"]);

    for client in [&shop, &bank] {
        assert_eq!(status(client, Method::DELETE, &full, Value::Null).await, 204);
    }
    assert!(rules(&member).await.is_empty());
    save_rule(&member, "Unreachable", "min(queue_up) < 1").await;
    assert_eq!(states(&member).await, json!(["offered", "offered like Unreachable"]));
    assert_eq!(
        states(&shop).await,
        json!(["offered", "offered"]),
        "a team does not learn the names of other rules"
    );
    assert_eq!(enable(&member, down.clone()).await, 204);
    let edited = json!({"name": "queue", "rules": [{"alert": "QueueDown", "expr": "queue_up < 0.5"}]});
    assert_eq!(status(&member, Method::POST, "/prometheus/config/v1/rules/integrations", edited).await, 202);
    assert_eq!(enable(&member, down).await, 409, "an edited expression is not overwritten");
    assert_eq!(enable(&member, json!({"alerts": [{"name": "QueueDown"}], "evenIfCovered": true})).await, 204);
    assert_eq!(states(&member).await, json!(["offered", "enabled like Unreachable"]));
    assert_eq!(enable(&member, json!({"alerts": [{"name": "QueueDown", "threshold": 1}]})).await, 400);
    assert_eq!(enable(&member, json!({"alerts": [{"name": "Other"}]})).await, 404);
}

#[tokio::test]
async fn the_setting_enables_alerts_also_beside_similar_rules() {
    let clock = TestClock::start();
    let mut server = server_with(QUEUE, "enable_alerts: [all]");
    server.start().await;
    let member = server.member_of("acme").await;
    let idle = server.member_of("idle").await;
    save_rule(&idle, "Never", "vector(0) > 1").await;
    push(&member).await;
    let line =
        json!({"streams": [{"stream": {"app": "queue"}, "values": [[now_ns().to_string(), "started"]]}]});
    assert_eq!(status(&member, Method::POST, "/loki/api/v1/push", line).await, 204);
    assert_eq!(status(server.admin(), Method::POST, "/flush", Value::Null).await, 204);
    clock.advance(MINUTE).await;
    wait_for_value("both alerts", json!(["enabled", "enabled"]), async || states(&member).await).await;
    assert_eq!(rules(&idle).await, ["Never inactive"]);
    assert_eq!(states(&team(&server, "shop").await).await, json!(["enabled", "enabled"]));
    assert_eq!(status(&member, Method::DELETE, &format!("{ALERTS}/QueueDown"), Value::Null).await, 409);

    save_rule(&member, "Unreachable", "queue_up != 1").await;
    let lower = json!({"alerts": [{"name": "QueueFull", "threshold": 0.8}]});
    assert_eq!(status(&member, Method::PUT, ALERTS, lower).await, 204);
    // `all` includes the alerts on requests, but not those on findings.
    let of_setting =
        ["QueueDown inactive", "ServiceRequestsFailing inactive", "ServiceRequestsSlow inactive"];
    let stored = ["QueueFull firing", "Unreachable inactive"];
    let expected = Vec::from_iter(of_setting.into_iter().chain(stored).map(str::to_owned));
    clock.advance(MINUTE).await;
    wait_for_value("each alert once", expected, async || rules(&member).await).await;
}

#[tokio::test]
async fn an_invalid_file_fails_the_start_and_the_checks() {
    let mut server = server_with(&QUEUE.replace("$instance", "$host"), "");
    let problem = "queue.yaml: dashboard.panels[0] (Failures): queries[0]: the variable $host does not exist";
    let refusal = server.refusal().await;
    assert!(refusal.contains(problem), "{refusal}");
    let check = std::process::Command::new(program()).arg("check").arg(server.config()).output().unwrap();
    assert!(String::from_utf8_lossy(&check.stderr).contains(problem), "{check:?}");

    let file = server.dir().join("integrations/queue.yaml");
    for (text, is_valid, expected) in [
        (QUEUE.to_owned(), true, "panels: 1, alerts: 2, tests: 1"),
        (QUEUE.replace("values: 0", "values: 1"), false, "alertname: QueueDown"),
        (QUEUE.replace("alertname: QueueDown", "alertname: Down"), false, "there is no alert \"Down\""),
        (QUEUE.replace("More than", "More {{ than"), false, "QueueFull"),
    ] {
        std::fs::write(&file, text).unwrap();
        let output = trefoil(&["integrations", "check"]).arg(&file).output().unwrap();
        assert!(String::from_utf8_lossy(&output.stdout).contains(expected), "{output:?}");
        assert_eq!(output.status.success(), is_valid);
    }
}
