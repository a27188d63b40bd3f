//! One tenant fills every kind of objects up to its limit and sends many times more, while another one pushes and queries.

use crate::harness::{Client, Server, now_ns};
use base::unit::{DAY_NS, HOUR_NS};
use futures_util::future::join_all;
use model::time::rfc3339;
use reqwest::Method;
use serde_json::{Value, json};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

/// Clients of the tenant that send at the same time.
const SENDERS: usize = 4;

const ALERTMANAGER_CONFIG: &str = "alertmanager_config: |\n  route: {receiver: shop, group_by: [alertname]}\n  receivers: \
    [{name: shop, schedule: {people: [first, second], starts: '2026-01-05 09:00', shift: 1w}}, {name: first}, {name: second}]\n";

/// One way to flood a server.
struct Flood {
    name: &'static str,
    /// Method, path and body of the request with this number.
    request: fn(usize) -> (Method, String, String),
    /// Path of the list of these objects.
    list: &'static str,
}

/// The kinds that take the most memory come last, so that the others reach their own limits.
const FLOODS: [Flood; 10] = [
    Flood { name: "overrides", request: on_call_override, list: "/trefoil/api/v1/on-call/shop/calendar" },
    Flood {
        name: "dashboards",
        request: dashboard,
        list: "/apis/dashboard.grafana.app/v1beta1/namespaces/default/dashboards",
    },
    Flood { name: "agents", request: agent, list: "/trefoil/api/v1/agents" },
    Flood { name: "previews", request: preview, list: "/trefoil/api/v1/alertmanager" },
    Flood { name: "tokens", request: token, list: "/trefoil/api/v1/tokens" },
    Flood { name: "silences", request: silence, list: "/api/v2/silences" },
    Flood { name: "SLOs", request: slos, list: "/prometheus/api/v1/rules" },
    Flood { name: "rule groups", request: rule_group, list: "/prometheus/config/v1/rules" },
    Flood { name: "small alerts", request: |index| alerts(index, 0), list: "/api/v2/alerts" },
    Flood {
        name: "large alerts",
        request: |index| alerts(1_000_000 + index, 6000),
        list: "/api/v2/alerts/groups",
    },
];

fn post(path: &str, body: &Value) -> (Method, String, String) {
    (Method::POST, path.to_owned(), body.to_string())
}

fn rule_group(index: usize) -> (Method, String, String) {
    let rule = json!({"alert": "Down", "expr": format!("up{{job=\"j{index}\"}} == 0"), "annotations": {"summary": "{{ $labels.job }}"}});
    let group = json!({"name": format!("g{index}"), "interval": "1h", "rules": [rule]});
    post(&format!("/prometheus/config/v1/rules/n{}", index % 10), &group)
}

fn slos(index: usize) -> (Method, String, String) {
    let slos: Vec<Value> =
        (0..5).map(|slo| json!({"service": format!("s{index}-{slo}"), "target": 99.9})).collect();
    post("/loki/api/v1/rules/slos", &json!({"name": format!("g{index}"), "interval": "1h", "slos": slos}))
}

fn silence(index: usize) -> (Method, String, String) {
    let matchers = json!([{"name": "instance", "value": format!("host-{index}"), "isRegex": false}]);
    let starts = rfc3339(now_ns());
    let ends = rfc3339(now_ns() + DAY_NS);
    post(
        "/api/v2/silences",
        &json!({"matchers": matchers, "startsAt": starts, "endsAt": ends, "createdBy": "a", "comment": "b"}),
    )
}

fn alerts(index: usize, text_bytes: usize) -> (Method, String, String) {
    let text = "x".repeat(text_bytes);
    let ends = rfc3339(now_ns() + DAY_NS);
    let alert = |at| json!({"labels": {"alertname": "Down", "pod": format!("p{index}-{at}")}, "annotations": {"text": text}, "endsAt": ends});
    post("/api/v2/alerts", &(0..20).map(alert).collect())
}

fn on_call_override(index: usize) -> (Method, String, String) {
    let start_ns = now_ns() + (index % 20_000) as i64 * HOUR_NS;
    let body = json!({"person": "second", "start": rfc3339(start_ns), "end": rfc3339(start_ns + HOUR_NS)});
    post("/trefoil/api/v1/on-call/shop/overrides", &body)
}

fn dashboard(index: usize) -> (Method, String, String) {
    let panels = vec![json!({"type": "text", "options": {"content": "x".repeat(1000)}}); 10];
    post(
        "/api/dashboards/db",
        &json!({"dashboard": {"uid": format!("d{index}"), "title": format!("D {index}"), "panels": panels}}),
    )
}

fn agent(index: usize) -> (Method, String, String) {
    post("/trefoil/api/v1/agents", &json!({"name": format!("host-{index}"), "intervalMs": 3_600_000}))
}

fn preview(_: usize) -> (Method, String, String) {
    post("/trefoil/api/v1/alertmanager/preview", &json!({}))
}

fn token(index: usize) -> (Method, String, String) {
    post(
        "/trefoil/api/v1/tokens",
        &json!({"name": format!("t{index}"), "tenants": ["flood"], "permissions": ["read"]}),
    )
}

/// Size of a run.
struct Scale {
    /// Requests beyond the limit, as a multiple of those within it.
    excess_factor: usize,
    /// Longest time for a refusal, and for a push with a query of the other tenant.
    answer_time: Duration,
    /// Whether the limits are the defaults. Only then are the fixed ones reached, and the times long enough to compare.
    has_default_limits: bool,
}

fn cpu_seconds(server: &Server) -> f64 {
    let stat = server.proc_file("stat");
    let fields = stat.rsplit(')').next().unwrap().split_whitespace();
    fields.skip(11).take(2).map(|ticks| ticks.parse::<f64>().unwrap() / 100.0).sum()
}

fn peak_memory(server: &Server) -> String {
    server.proc_file("status").lines().find(|line| line.starts_with("VmHWM")).unwrap().to_owned()
}

/// Sends objects until one is rejected. Returns the CPU seconds of the server after each accepted request.
async fn fill(server: &Server, client: &Client, flood: &Flood) -> Vec<f64> {
    let before = cpu_seconds(server);
    let mut cpu = Vec::new();
    loop {
        let (method, path, body) = (flood.request)(cpu.len());
        let (status, text) = client.send(method, &path, body).await;
        if status >= 300 {
            assert!(matches!(status, 400 | 429) && text.contains("limit"), "{}: {status} {text}", flood.name);
            eprintln!("{}: refused after {} requests: {}", flood.name, cpu.len(), text.trim());
            return cpu;
        }
        cpu.push(cpu_seconds(server) - before);
    }
}

/// Sends the requests `numbers`, and returns the longest time for a refusal.
async fn exceed(client: &Client, flood: &Flood, numbers: std::ops::Range<usize>) -> Duration {
    let next = AtomicUsize::new(numbers.start);
    let send = async || {
        let mut longest = Duration::ZERO;
        while let Some(number) =
            Some(next.fetch_add(1, Ordering::Relaxed)).filter(|number| *number < numbers.end)
        {
            let (method, path, body) = (flood.request)(number);
            let started = Instant::now();
            let (status, text) = client.send(method, &path, body).await;
            // A rate allows more as time passes.
            let is_allowed = status == 200 && flood.name == "previews";
            assert!(
                is_allowed || matches!(status, 400 | 429) && text.contains("limit"),
                "{}: {status} {text}",
                flood.name
            );
            longest = longest.max(started.elapsed());
        }
        longest
    };
    join_all([(); SENDERS].map(|()| send())).await.into_iter().max().unwrap()
}

/// Pushes and finds lines of another tenant again and again. Never returns.
async fn work_as_other_tenant(client: &Client, answer_time: Duration) {
    loop {
        let line = now_ns().to_string();
        let started = Instant::now();
        assert_eq!(client.push(json!({"app": "calm"}), std::slice::from_ref(&line)).await.0, 204);
        assert_eq!(client.lines(&format!(r#"{{app="calm"}} |= "{line}""#)).await, [line]);
        assert!(started.elapsed() < answer_time, "the other tenant waited {:?}", started.elapsed());
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
}

/// Reads a list without keeping it, and returns its length.
async fn list_bytes(client: &Client, flood: &Flood) -> usize {
    let mut answer = client.request(Method::GET, flood.list).send().await.unwrap();
    assert_eq!(answer.status(), 200, "{}: {}", flood.list, answer.text().await.unwrap());
    let mut bytes = 0;
    while let Some(piece) = answer.chunk().await.unwrap() {
        bytes += piece.len();
    }
    bytes
}

async fn run(mut server: Server, scale: Scale) {
    server.start().await;
    let tenant = server.member_of("flood").await;
    let other = server.member_of("calm").await;
    assert_eq!(tenant.send(Method::POST, "/api/v1/alerts", ALERTMANAGER_CONFIG.to_owned()).await.0, 201);
    let admin = server.admin().clone();
    let client = |flood: &Flood| if flood.name == "tokens" { &admin } else { &tenant };
    let is_reached =
        |flood: &&Flood| scale.has_default_limits || !matches!(flood.name, "overrides" | "tokens");
    let floods: Vec<&Flood> = FLOODS.iter().filter(is_reached).collect();
    let mut counts = Vec::new();
    for flood in &floods {
        let cpu = fill(&server, client(flood), flood).await;
        if scale.has_default_limits && cpu.len() >= 5000 {
            let tenth = cpu[cpu.len() / 10];
            let all = cpu[cpu.len() - 1];
            eprintln!(
                "{}: {tenth:.2} CPU s for a tenth, {all:.2} for all: {:.1} times",
                flood.name,
                all / tenth
            );
        }
        counts.push(cpu.len());
    }
    let exceed_all = async {
        for (flood, count) in floods.iter().zip(&counts) {
            let longest = exceed(client(flood), flood, *count..(count + 1) * (scale.excess_factor + 1)).await;
            let bytes = list_bytes(client(flood), flood).await;
            eprintln!(
                "{}: slowest refusal {longest:?}, list of {bytes} bytes, {}",
                flood.name,
                peak_memory(&server)
            );
            assert!(longest < scale.answer_time, "{}: a refusal took {longest:?}", flood.name);
        }
    };
    tokio::select! {
        () = exceed_all => {}
        () = work_as_other_tenant(&other, scale.answer_time) => {}
    }
    let (method, path, body) = silence(0);
    assert_eq!(other.send(method, &path, body).await.0, 200, "the other tenant has room of its own");

    // Alerts, agents and rates are only in memory.
    let stored = ["rule groups", "silences", "dashboards", "tokens"];
    let stored = floods.iter().zip(&counts).filter(|(flood, _)| stored.contains(&flood.name));
    let before = join_all(stored.clone().map(|(flood, _)| list_bytes(client(flood), flood))).await;
    server.kill();
    server.start().await;
    for ((flood, count), bytes) in stored.zip(before) {
        let started = Instant::now();
        while client(flood).request(Method::GET, flood.list).send().await.unwrap().status() == 503 {
            assert!(started.elapsed() < Duration::from_secs(120), "the {} are not read", flood.name);
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        assert_eq!(list_bytes(client(flood), flood).await, bytes, "{} after a restart", flood.name);
        assert!(*count > 0, "{}", flood.name);
    }
    let working =
        tokio::time::timeout(Duration::from_secs(1), work_as_other_tenant(&other, scale.answer_time));
    assert!(working.await.is_err());
    eprintln!("after a restart: {}", peak_memory(&server));
}

#[tokio::test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
async fn every_kind_of_objects_ends_at_its_limit_and_other_tenants_go_on() {
    let limits = "alertmanager: {enable_api: true}\nlimits_config: {ruler_max_rule_groups_per_tenant: 80, ruler_max_slos_per_tenant: 20, \
        alertmanager_max_silences_count: 100, alertmanager_max_alerts_count: 500, max_dashboards_count: 30, max_agents_count: 50, \
        object_preview_rate: 0.2}";
    let scale = Scale { excess_factor: 2, answer_time: Duration::from_secs(20), has_default_limits: false };
    run(Server::with_tokens("", limits), scale).await;
}

/// `TREFOIL_TEST_CGROUP` names the directory of a control group with a limit of 1 GB. `TREFOIL_FLOOD_FACTOR` shortens the run.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a control group of 1 GB"]
async fn the_default_limits_fit_into_a_gigabyte() {
    let mut server =
        Server::with_tokens("", "alertmanager: {enable_api: true}\nlimits_config: {object_change_rate: 0}");
    server.cgroup = Some(std::env::var_os("TREFOIL_TEST_CGROUP").unwrap().into());
    let excess_factor = std::env::var("TREFOIL_FLOOD_FACTOR").map_or(100, |factor| factor.parse().unwrap());
    run(server, Scale { excess_factor, answer_time: Duration::from_secs(1), has_default_limits: true }).await;
}
