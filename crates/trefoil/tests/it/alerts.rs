//! Rules and alerts: over a kill, with a real Alertmanager, and with `amtool` (the programs `prometheus-alertmanager` and
//! `amtool` on the PATH, see `.ci/servers`).

use crate::harness::{Process, Server, TIMEOUT, TestClock, free_ports, http_client, run_on, wait_for};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::process::{Command, Stdio};
use std::time::Duration;

/// Number of series, and of alerts of each rule.
const SERIES: usize = 100;

const RULES: &str = "
groups:
- name: g
  interval: 1s
  rules:
  - {record: 'load:double', expr: load * 2}
  - {alert: Firing, expr: 'load:double > 0', for: 1s, annotations: {summary: 'host {{ $labels.host }}'}}
  - {alert: Waiting, expr: load > 0, for: 1h}
";

/// Pushes a sample of `load{host=…}` for each of the usual hosts.
async fn push_load(server: &Server) {
    push_load_of(server, 0..SERIES).await;
}

async fn push_load_of(server: &Server, hosts: std::ops::Range<usize>) {
    let now_ns = crate::harness::now_ns().to_string();
    let point = |host: usize| {
        json!({"timeUnixNano": now_ns, "asDouble": 1.5,
            "attributes": [{"key": "host", "value": {"stringValue": format!("h{host}")}}]})
    };
    let points: Vec<_> = hosts.map(point).collect();
    let metrics = json!([{"name": "load", "gauge": {"dataPoints": points}}]);
    let body = json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": metrics}]}]});
    let request = http_client().post(format!("{}/otlp/v1/metrics", server.url()));
    let answer =
        request.header("content-type", "application/json").body(body.to_string()).send().await.unwrap();
    assert_eq!(answer.status(), 200, "{}", answer.text().await.unwrap());
}

/// Start of each pending or firing alert, by its name, host and state.
async fn alerts(server: &Server) -> BTreeMap<String, String> {
    let data = server.get("/prometheus/api/v1/alerts", &[]).await;
    let alerts = data["alerts"].as_array().unwrap().iter().map(|alert| {
        let labels = &alert["labels"];
        (
            format!("{} {} {}", labels["alertname"], labels["host"], alert["state"]),
            alert["activeAt"].to_string(),
        )
    });
    alerts.collect()
}

async fn settled_alerts(server: &Server) -> BTreeMap<String, String> {
    wait_for("alerts", async || {
        let alerts = alerts(server).await;
        let firing = alerts.keys().filter(|key| key.contains("Firing") && key.contains("firing")).count();
        (alerts.len() == 2 * SERIES && firing == SERIES).then_some(alerts)
    })
    .await
}

fn server_with_rules(more: &str) -> Server {
    let server = Server::new("");
    let rules = server.dir().join("rules.yaml");
    std::fs::write(&rules, RULES).unwrap();
    let config = std::fs::read_to_string(server.config()).unwrap();
    std::fs::write(server.config(), format!("{config}rule_files: ['{}']\n{more}", rules.display())).unwrap();
    server
}

#[tokio::test]
async fn a_kill_resets_no_alert() {
    let mut server = server_with_rules("");
    server.start().await;
    push_load(&server).await;
    let before = settled_alerts(&server).await;
    // The API shows the result of an evaluation before that is stored.
    wait_for("later evaluations", async || {
        let query = r#"min(count_over_time(ALERTS{alertstate="firing"}[5m])) >= 3"#;
        server.get("/prometheus/api/v1/query", &[("query", query)]).await["result"][0].is_object()
    })
    .await;
    server.kill();
    tokio::time::sleep(Duration::from_secs(2)).await;
    server.start().await;
    let after = settled_alerts(&server).await;
    assert!(before.keys().eq(after.keys()), "{before:?} {after:?}");
    // The start is recorded in whole seconds.
    let second = |active: &String| active.trim_matches('"').parse::<jiff::Timestamp>().unwrap().as_second();
    for (alert, active) in &before {
        let moved_s = second(&after[alert]) - second(active);
        // Time without evaluations does not count for a pending alert.
        let longest_s = if alert.contains("Waiting") { 30 } else { 0 };
        assert!((0..=longest_s).contains(&moved_s), "{alert}: {active}, then {}", after[alert]);
    }
}

/// An Alertmanager process. It is killed when this is dropped.
struct Alertmanager {
    url: String,
    _process: Process,
    _dir: tempfile::TempDir,
}

/// Starts Alertmanager.
fn alertmanager() -> Alertmanager {
    let dir = tempfile::tempdir().unwrap();
    let [port] = free_ports();
    std::fs::write(dir.path().join("am.yml"), "route: {receiver: none}\nreceivers: [{name: none}]\n")
        .unwrap();
    let mut command = Command::new("prometheus-alertmanager");
    command
        .current_dir(&dir)
        .args(["--config.file=am.yml", "--storage.path=data", "--cluster.listen-address="])
        .arg(format!("--web.listen-address=127.0.0.1:{port}"))
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    Alertmanager {
        url: format!("http://127.0.0.1:{port}"),
        _process: Process::spawn(&mut command),
        _dir: dir,
    }
}

#[tokio::test]
#[ignore = "needs Alertmanager"]
async fn alertmanager_gets_the_alerts() {
    let alertmanager = alertmanager();
    let target = alertmanager.url.trim_start_matches("http://");
    let mut server = server_with_rules(&format!(
        "alerting:\n  alertmanagers: [{{static_configs: [{{targets: ['{target}']}}]}}]\n\
         ruler: {{external_labels: {{dc: eu}}, external_url: 'http://trefoil.example'}}\n"
    ));
    server.start().await;
    push_load(&server).await;
    let alerts = wait_for("alerts in Alertmanager", async || {
        let answer = http_client().get(format!("{}/api/v2/alerts", alertmanager.url)).send().await.ok()?;
        let alerts: Value = serde_json::from_str(&answer.text().await.ok()?).ok()?;
        Some(alerts.as_array()?.clone()).filter(|alerts| alerts.len() == SERIES)
    })
    .await;
    let alert = alerts.iter().find(|alert| alert["labels"]["host"] == "h7").unwrap();
    assert_eq!(alert["labels"], json!({"alertname": "Firing", "dc": "eu", "host": "h7"}));
    assert_eq!(alert["annotations"], json!({"summary": "host h7"}));
    assert!(
        alert["generatorURL"]
            .as_str()
            .unwrap()
            .starts_with("http://trefoil.example/graph?g0.expr=load%3Adouble")
    );
}

#[tokio::test]
async fn reloaded_external_labels_reach_alerts_templates_and_federation() {
    let _clock = TestClock::start();
    let mut server = server_with_rules(
        "global: {external_labels: {dc: old-dc}}\nruler: {resend_delay: 1s}\ntrefoil: {enable_lifecycle: true}\n",
    );
    std::fs::write(server.dir().join("rules.yaml"), RULES.replace("$labels.host", "$externalLabels.dc"))
        .unwrap();
    server.start().await;
    push_load_of(&server, 0..1).await;
    let get =
        async |path: &str| http_client().get(server.url() + path).send().await.unwrap().text().await.unwrap();
    for dc in ["old-dc", "new-dc"] {
        let config = std::fs::read_to_string(server.config()).unwrap();
        std::fs::write(server.config(), config.replace("old-dc", dc)).unwrap();
        assert_eq!(http_client().post(server.url() + "/-/reload").send().await.unwrap().status(), 200);
        wait_for(dc, async || {
            let [alert]: [Value; 1] = serde_json::from_str(&get("/alertmanager/api/v2/alerts").await).ok()?;
            (alert["labels"]["dc"] == dc && alert["annotations"]["summary"] == format!("host {dc}"))
                .then_some(())
        })
        .await;
        assert!(get("/federate?match[]=load").await.contains(dc));
    }
}

/// Starts a server that takes webhooks, and returns its URL and the bodies that it gets.
pub async fn webhook() -> (String, tokio::sync::mpsc::UnboundedReceiver<Value>) {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/hook", listener.local_addr().unwrap());
    let (sender, bodies) = tokio::sync::mpsc::unbounded_channel();
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let mut request = Vec::new();
            let body = loop {
                if stream.read_buf(&mut request).await.unwrap() == 0 {
                    break None;
                }
                let text = String::from_utf8_lossy(&request);
                let body = text.split_once("\r\n\r\n").map(|(_, body)| serde_json::from_str(body));
                if let Some(Ok(body)) = body {
                    break Some(body);
                }
            };
            if let Some(body) = body {
                let _ = sender.send(body);
            }
            let answer = "HTTP/1.1 200 OK\r\ncontent-length: 0\r\nconnection: close\r\n\r\n";
            stream.write_all(answer.as_bytes()).await.unwrap();
        }
    });
    (url, bodies)
}

/// Output of `amtool`, which talks to the Alertmanager at `url`.
fn amtool(url: &str, args: &[&str]) -> String {
    let url = format!("--alertmanager.url={url}");
    let output = Command::new("amtool").arg(url).args(args).output();
    let output = output.expect("there is no program amtool on the PATH (see .ci/servers)");
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    assert!(output.status.success(), "amtool {args:?}: {}", text(&output.stderr));
    text(&output.stdout)
}

/// A server whose alerts have reached a webhook.
async fn server_that_has_notified() -> Server {
    let (url, mut bodies) = webhook().await;
    let mut server = server_with_rules(&format!("alertmanager: {{webhook_url: '{url}'}}\n"));
    server.start().await;
    push_load(&server).await;
    let body = wait_for("a notification", async || bodies.try_recv().ok()).await;
    assert_eq!((&body["status"], &body["groupLabels"]), (&json!("firing"), &json!({"alertname": "Firing"})));
    assert_eq!(body["alerts"].as_array().unwrap().len(), SERIES);
    server
}

#[tokio::test]
async fn one_rule_file_and_one_webhook_are_enough() {
    let _clock = TestClock::start();
    server_that_has_notified().await;
}

#[tokio::test]
#[ignore = "needs Alertmanager"]
async fn amtool_reads_alerts_and_manages_silences() {
    let server = server_that_has_notified().await;
    // The base URLs of Mimir and of Alertmanager.
    for url in [server.url() + "/alertmanager", server.url()] {
        let alerts = amtool(&url, &["alert", "query", "host=~h1.", "-o", "json"]);
        assert_eq!(serde_json::from_str::<Value>(&alerts).unwrap().as_array().unwrap().len(), 10);
        let silence = ["silence", "add", "--author=me", "--comment=test", "host=h7", "alertname=Firing"];
        let id = amtool(&url, &silence);
        let silences = amtool(&url, &["silence", "query", "-q"]);
        assert_eq!(silences.trim(), id.trim());
        let query = ["alert", "query", "--silenced", "-o", "json"];
        let silenced = amtool(&url, &query);
        let silenced: Value = serde_json::from_str(&silenced).unwrap();
        assert_eq!(silenced[0]["labels"]["host"], "h7", "{silenced}");
        amtool(&url, &["silence", "expire", id.trim()]);
        assert_eq!(amtool(&url, &["silence", "query", "-q"]).trim(), "");
        let config = amtool(&url, &["config", "show"]);
        assert!(config.contains("http://secret") && !config.contains("/hook"), "{config}");
    }
}

#[tokio::test]
#[ignore = "needs Alertmanager"]
async fn amtool_reads_routes_beside_the_keys_that_only_trefoil_has() {
    let mut server = Server::with_defaults();
    let config = "route: {receiver: shop, routes: [{receiver: anna, matchers: [team=a], wait_for_cause: true}]}\n\
        receivers:\n\
        - {name: shop, schedule: {people: [anna], starts: 2026-01-05 09:00, shift: 1w}, escalation: [{after: 5m, receiver: anna}]}\n\
        - {name: anna, webhook_configs: [{url: 'http://127.0.0.1:9'}]}\n";
    let file = server.dir().join("alertmanager.yml");
    std::fs::write(&file, config).unwrap();
    server.add_config(&format!("alertmanager: {{fallback_config_file: {}}}\n", file.display()));
    server.start().await;
    assert_eq!(amtool(&server.url(), &["config", "routes", "test", "team=a"]).trim(), "anna");
    let shown = amtool(&server.url(), &["config", "show"]);
    assert!(shown.contains("# Also in force: schedule of receiver \"shop\""), "{shown}");
}

const KILL_RULES: &str = "
groups:
- name: g
  interval: 1s
  rules:
  - {alert: Firing, expr: load > 0}
  - {alert: Pending, expr: load > 0, for: 12s}
";

/// Takes notifications from `bodies` until each of `wanted` alerts was notified, and returns how often.
async fn notified(
    bodies: &mut tokio::sync::mpsc::UnboundedReceiver<Value>,
    name: &str,
    hosts: std::ops::Range<usize>,
    counts: &mut BTreeMap<(String, String), usize>,
) {
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    while !hosts.clone().all(|host| counts.contains_key(&(name.to_owned(), format!("h{host}")))) {
        let body = tokio::time::timeout(TIMEOUT, bodies.recv()).await.expect("a notification").unwrap();
        for alert in body["alerts"].as_array().unwrap() {
            let labels = &alert["labels"];
            *counts.entry((text(&labels["alertname"]), text(&labels["host"]))).or_default() += 1;
        }
    }
}

#[tokio::test]
async fn a_kill_loses_and_repeats_no_notification() {
    let (url, mut bodies) = webhook().await;
    let mut server = server_with_rules("");
    let receivers = server.dir().join("alertmanager.yaml");
    let route = "route: {receiver: r, group_by: [alertname, host], group_wait: 0s, group_interval: 1s}";
    std::fs::write(
        &receivers,
        format!("{route}\nreceivers: [{{name: r, webhook_configs: [{{url: '{url}'}}]}}]\n"),
    )
    .unwrap();
    std::fs::write(server.dir().join("rules.yaml"), KILL_RULES).unwrap();
    let config = std::fs::read_to_string(server.config()).unwrap();
    let more = format!("alertmanager: {{fallback_config_file: '{}'}}\n", receivers.display());
    std::fs::write(server.config(), config + &more).unwrap();
    server.start().await;
    push_load(&server).await;
    let mut counts = BTreeMap::new();
    notified(&mut bodies, "Firing", 0..SERIES, &mut counts).await;
    // The server logs a notification after the answer of the receiver.
    wait_for("the log of notifications", async || {
        let query =
            "sum(count_over_time({job=\"trefoil/notifications\"} | json status | status=\"firing\" [1h]))";
        let data = server.get("/loki/api/v1/query", &[("query", query)]).await;
        let count: usize = data["result"][0]["value"][1].as_str()?.parse().ok()?;
        (count == SERIES).then_some(())
    })
    .await;
    let pending = alerts(&server).await.keys().filter(|key| key.ends_with("\"pending\"")).count();
    assert_eq!(pending, SERIES, "the kill comes while alerts are pending");
    server.kill();
    server.start().await;
    notified(&mut bodies, "Pending", 0..SERIES, &mut counts).await;
    // When a new alert arrives, the older ones have been sent again by their rule.
    push_load_of(&server, SERIES..SERIES + 1).await;
    notified(&mut bodies, "Firing", SERIES..SERIES + 1, &mut counts).await;
    let repeated: Vec<_> = counts.iter().filter(|(_, count)| **count > 1).collect();
    assert!(repeated.is_empty(), "{repeated:?}");
}

#[tokio::test]
async fn a_single_server_keeps_an_alert_that_was_posted_once() {
    let mut server = Server::new("");
    server.start().await;
    let request = http_client().post(format!("{}/api/v2/alerts", server.url()));
    let body = json!([{"labels": {"alertname": "Once"}}]).to_string();
    let answer = request.header("content-type", "application/json").body(body).send().await.unwrap();
    assert_eq!(answer.status(), 200);
    server.terminate().await;
    server.start().await;
    wait_for("the posted alert", async || {
        let listed = server.get_as("fake", "/api/v2/alerts").await.ok()?;
        (listed[0]["labels"]["alertname"] == "Once").then_some(())
    })
    .await;
}

#[tokio::test]
async fn recording_rules_get_a_past() {
    let mut server = Server::new("");
    server.start().await;
    push_load_of(&server, 0..3).await;
    let rules = server.dir().join("past.yaml");
    let text = "groups: [{name: g, interval: 10s, rules: [{record: 'load:sum', expr: sum(load)}, \
        {record: 'load:twice', expr: 'load:sum * 2', labels: {team: a}}]}]";
    std::fs::write(&rules, text).unwrap();
    let now = crate::harness::now_ns() / 1_000_000_000;
    // Samples are valid for five minutes. The future is only meant here.
    let range = [now.to_string(), (now + 100).to_string()];
    let args = ["rules", "backfill", rules.to_str().unwrap(), "--from", &range[0], "--to", &range[1]];
    let first = run_on(&server, &args);
    assert_eq!(first, "load:sum: 10 samples written\nload:twice: 10 samples written\n");
    let query = [("query", "load:twice"), ("time", &range[1])];
    let data = server.get("/prometheus/api/v1/query", &query).await;
    assert_eq!(data["result"][0]["metric"], json!({"__name__": "load:twice", "team": "a"}));
    assert_eq!(data["result"][0]["value"][1], "9");
    let second = run_on(&server, &args);
    assert_eq!(second, "load:sum: 0 samples written\nload:twice: 0 samples written\n");
}

#[tokio::test]
async fn results_of_rules_are_sent_to_other_servers() {
    let _clock = TestClock::start();
    let mut other = Server::new("");
    other.start().await;
    let client = format!("{{url: '{}/api/v1/push', queue_config: {{max_shards: 1}}}}", other.url());
    let mut server = server_with_rules(&format!(
        "ruler: {{remote_write: {{enabled: true, clients: {{other: {client}}}}}}}\n"
    ));
    server.start().await;
    push_load_of(&server, 0..1).await;
    let value = wait_for("the result in the other server", async || {
        let data = other.get("/prometheus/api/v1/query", &[("query", "load:double{host=\"h0\"}")]).await;
        data["result"][0]["value"][1].as_str().map(str::to_owned)
    })
    .await;
    assert_eq!(value, "3");
}
