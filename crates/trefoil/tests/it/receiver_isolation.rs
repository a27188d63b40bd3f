//! Four teams run a service `api`, in two namespaces of two clusters, and central rules watch them all. The messages that a team's
//! receiver gets, and the pins of its alerts, must be about its own service only.

use crate::alerts::webhook;
use crate::harness::{DAY, HOUR, MINUTE, Server, TestClock, now_ns};
use crate::shop_incident::send;
use base::unit::{MINUTE_NS, MS_NS, SECOND_NS};
use reqwest::Method;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::sync::mpsc::UnboundedReceiver;

/// One of the services. All its texts have its `word`, and all its trace ids begin with its `digit`.
#[derive(Clone, Copy, PartialEq)]
struct Team {
    namespace: &'static str,
    cluster: &'static str,
    word: &'static str,
    digit: &'static str,
}

const TEAMS: [Team; 4] = [
    Team { namespace: "shop", cluster: "eu", word: "amber", digit: "a" },
    Team { namespace: "shop", cluster: "us", word: "birch", digit: "b" },
    Team { namespace: "billing", cluster: "eu", word: "cedar", digit: "c" },
    Team { namespace: "billing", cluster: "us", word: "daisy", digit: "d" },
];

const RULES: &str = r#"
groups:
- name: central
  interval: 15s
  rules:
  - alert: ErrorLines
    expr: sum by (cluster, namespace, service_name) (count_over_time({service_name="api", stream="stderr"} |= "error" |= "rejected" [30m])) > 10
    annotations: {trefoil_wait_for_cause: "true"}
  - alert: FailedRequests
    expr: max by (cluster, namespace, service_name) (max_over_time(failed_requests[30m])) > 0
    annotations: {trefoil_wait_for_cause: "true"}
  - {alert: NewError, expr: trefoil_new_errors}
"#;

const SETTINGS: &str = "compactor: {retention_enabled: true}\n\
    limits_config: {retention_period: 1d, compactor_blocks_retention_period: 1d, block_retention: 1d, \
    max_pinned_size_bytes: 1GB, alert_pin_window: 2m}\n";

const PINS: &str = "/trefoil/api/v1/pins";

/// The interval of the rules, and the most intervals after which all messages must have arrived.
const INTERVAL: Duration = Duration::from_secs(15);
const INTERVALS_MAX: usize = 8;

/// The exception that all services throw. It is new in each of them.
const COMMON_EXCEPTION: &str = "TlsError";

impl Team {
    fn name(self) -> String {
        format!("{}-{}", self.namespace, self.cluster)
    }

    fn labels(self, stream: &str) -> Value {
        json!({"service_name": "api", "namespace": self.namespace, "cluster": self.cluster, "stream": stream})
    }

    fn trace_prefix(self) -> String {
        self.digit.repeat(16)
    }

    fn owns(self, alert: &Value) -> bool {
        alert["labels"]["namespace"] == self.namespace && alert["labels"]["cluster"] == self.cluster
    }

    /// Pushes `count` lines with `text`.
    async fn log(self, server: &Server, stream: &str, time_ns: i64, count: i64, text: &str, metadata: Value) {
        let values: Value =
            (0..count).map(|at| json!([(time_ns - at).to_string(), text, metadata])).collect();
        server.push(&json!({"streams": [{"stream": self.labels(stream), "values": values}]})).await;
    }

    /// Pushes a span of `version`, and the number of failed requests.
    async fn serve(self, server: &Server, time_ns: i64, version: &str, fails: bool) {
        let attributes = |pairs: &[(&str, &str)]| -> Value {
            pairs.iter().map(|(key, text)| json!({"key": key, "value": {"stringValue": text}})).collect()
        };
        let time = time_ns.to_string();
        let start = (time_ns - MS_NS).to_string();
        let resource = attributes(&[
            ("service.name", "api"),
            ("service.version", version),
            ("k8s.namespace.name", self.namespace),
            ("k8s.cluster.name", self.cluster),
        ]);
        let exception = attributes(&[
            ("exception.type", "PoolError"),
            ("exception.message", &format!("no {} left", self.word)),
        ]);
        let event = json!({"name": "exception", "timeUnixNano": time, "attributes": exception});
        let span = json!({
            "traceId": format!("{}{time_ns:016x}", self.trace_prefix()), "spanId": format!("{time_ns:016x}"),
            "name": format!("GET /{}", self.word), "kind": 2, "startTimeUnixNano": start, "endTimeUnixNano": time,
            "status": {"code": if fails { 2 } else { 0 }}, "events": Vec::from_iter(fails.then_some(event)),
        });
        let spans = json!([{"resource": {"attributes": resource}, "scopeSpans": [{"spans": [span]}]}]);
        post(server, "/otlp/v1/traces", json!({"resourceSpans": spans})).await;
        let labels = [
            ("service_name", "api"),
            ("namespace", self.namespace),
            ("cluster", self.cluster),
            ("team", self.word),
        ];
        let point =
            json!({"timeUnixNano": time, "asDouble": u8::from(fails), "attributes": attributes(&labels)});
        let metrics = ["failed_requests", "queued_requests"]
            .map(|name| json!({"name": name, "gauge": {"dataPoints": [point]}}));
        post(
            server,
            "/otlp/v1/metrics",
            json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": metrics}]}]}),
        )
        .await;
    }

    /// Works as usual, which includes an error that no rule counts.
    async fn work(self, server: &Server, time_ns: i64) {
        let text = format!("level=error msg=\"the {} cache is cold\"", self.word);
        self.log(server, "stdout", time_ns, 5, &text, json!({})).await;
        self.serve(server, time_ns, &format!("{}-old", self.word), false).await;
    }

    /// Gets a new version, and fails with it. Only the spans tell of it in one cluster, and also a reported deployment in the other.
    async fn fail(self, server: &Server) {
        let time_ns = now_ns() - SECOND_NS;
        let version = format!("{}-new", self.word);
        if self.cluster == "us" {
            let labels = json!({"namespace": self.namespace, "cluster": self.cluster});
            post(
                server,
                "/trefoil/api/v1/deployments",
                json!({"service": "api", "version": version, "labels": labels}),
            )
            .await;
        }
        let exception =
            json!({"exception_type": COMMON_EXCEPTION, "exception_message": "certificate expired"});
        self.log(server, "stderr", time_ns, 1, "level=error msg=\"no connection\"", exception).await;
        self.serve(server, time_ns, &version, true).await;
        let text = format!("level=error msg=\"the {} order was rejected\"", self.word);
        self.log(server, "stderr", time_ns, 20, &text, json!({})).await;
    }
}

async fn post(server: &Server, path: &str, body: Value) {
    let (status, answer) = send(Method::POST, &format!("{}{path}", server.url()), "", &body).await;
    assert!(status < 300, "{path}: {answer}");
}

/// A webhook with the alerts that it has got.
struct Receiver {
    url: String,
    messages: UnboundedReceiver<Value>,
    alerts: Vec<Value>,
}

impl Receiver {
    async fn start() -> Self {
        let (url, messages) = webhook().await;
        Self { url, messages, alerts: Vec::new() }
    }

    fn read(&mut self) {
        while let Ok(message) = self.messages.try_recv() {
            self.alerts.extend(message["alerts"].as_array().unwrap().iter().cloned());
        }
    }

    /// Whether an alert of `team` by `rule` has an annotation with `text`.
    fn has(&self, team: Team, rule: &str, text: &str) -> bool {
        let mut alerts =
            self.alerts.iter().filter(|alert| team.owns(alert) && alert["labels"]["alertname"] == rule);
        alerts.any(|alert| alert["annotations"].to_string().contains(text))
    }
}

/// The server, a receiver for each team, and one that gets the alerts of all.
struct Installation {
    server: Server,
    of_teams: Vec<(Team, Receiver)>,
    on_call: Receiver,
}

impl Installation {
    async fn start() -> Self {
        let mut server = Server::with_defaults();
        let on_call = Receiver::start().await;
        let mut of_teams = Vec::new();
        let receiver = |name: &str, url: &str| json!({"name": name, "webhook_configs": [{"url": url}]});
        let mut receivers = vec![receiver("on-call", &on_call.url)];
        let mut routes = vec![json!({"receiver": "on-call", "continue": true})];
        for team in TEAMS {
            let own = Receiver::start().await;
            receivers.push(receiver(&team.name(), &own.url));
            let matchers = [format!("namespace={}", team.namespace), format!("cluster={}", team.cluster)];
            // A team gets the alerts of all rules. Only the receiver of all teams waits for causes.
            routes.push(json!({"receiver": team.name(), "matchers": matchers, "wait_for_cause": false}));
            of_teams.push((team, own));
        }
        let route = json!({
            "receiver": "on-call", "group_by": ["alertname", "namespace", "cluster"],
            "group_wait": "1s", "group_interval": "15s", "routes": routes,
        });
        let [rules, routing] = ["rules.yaml", "alertmanager.yaml"].map(|name| server.dir().join(name));
        std::fs::write(&rules, RULES).unwrap();
        std::fs::write(&routing, json!({"route": route, "receivers": receivers}).to_string()).unwrap();
        server.add_config(&format!(
            "{SETTINGS}rule_files: ['{}']\nalertmanager: {{fallback_config_file: '{}'}}\n",
            rules.display(),
            routing.display()
        ));
        server.start().await;
        Self { server, of_teams, on_call }
    }

    /// Lets the rules run until all messages about `failing` have arrived. Returns what is still missing at the end.
    async fn wait_for_messages(&mut self, clock: &TestClock, failing: &[Team]) -> Vec<String> {
        for _ in 0..INTERVALS_MAX {
            clock.advance_in_steps(INTERVAL, INTERVAL).await;
            self.on_call.read();
            self.of_teams.iter_mut().for_each(|(_, receiver)| receiver.read());
            if self.missing(failing).is_empty() {
                break;
            }
        }
        self.missing(failing)
    }

    fn missing(&self, failing: &[Team]) -> Vec<String> {
        let mut missing = Vec::new();
        for (team, receiver) in self.of_teams.iter().filter(|(team, _)| failing.contains(team)) {
            let name = team.name();
            let word = team.word;
            let evidence =
                [format!("the {word} order was rejected"), format!("{word}-new"), team.trace_prefix()];
            let of_failure = ["ErrorLines", "FailedRequests"]
                .into_iter()
                .flat_map(|rule| evidence.clone().map(|text| (rule, text)));
            let of_errors =
                [format!("no {word} left"), COMMON_EXCEPTION.to_owned()].map(|text| ("NewError", text));
            for (rule, text) in
                of_failure.chain(of_errors).filter(|(rule, text)| !receiver.has(*team, rule, text))
            {
                missing.push(format!("{name} gets no {rule} with {text:?}"));
            }
            if !["ErrorLines", "FailedRequests"].iter().all(|rule| self.on_call.has(*team, rule, "")) {
                missing.push(format!("on-call lacks an alert about {name}"));
            }
        }
        missing
    }

    /// The alerts for a team or about it that show something of another team.
    fn leaks(&self) -> BTreeSet<String> {
        let mut leaks = BTreeSet::new();
        for (team, receiver) in &self.of_teams {
            for alert in
                receiver.alerts.iter().chain(self.on_call.alerts.iter().filter(|alert| team.owns(alert)))
            {
                let text = alert.to_string();
                let rule = &alert["labels"]["alertname"];
                let is_shown = |other: &Team| {
                    other != team && (text.contains(other.word) || text.contains(&other.trace_prefix()))
                };
                let others = TEAMS.into_iter().filter(is_shown);
                leaks.extend(
                    others.map(|other| format!("{rule} of {} shows data of {}", team.name(), other.name())),
                );
            }
        }
        leaks
    }

    async fn pin_ids(&self) -> BTreeSet<String> {
        let list = self.server.get_as("fake", PINS).await.unwrap();
        list["pins"].as_array().unwrap().iter().map(|pin| pin["id"].as_str().unwrap().to_owned()).collect()
    }

    /// The differences between the rows of the minute around `time_ns`, and those of `team`. A pin also keeps all that
    /// its rule reads, so only the other streams count.
    async fn wrong_rows(&self, team: Team, time_ns: i64) -> Vec<String> {
        let [start, end] = [-1, 1].map(|minutes| (time_ns + minutes * MINUTE_NS) / SECOND_NS);
        let mut wrong = Vec::new();
        for (rows, path) in [
            (
                "log lines",
                format!(
                    r#"/loki/api/v1/query_range?query={{service_name="api",stream="stdout"}}&limit=1000&start={start}&end={end}"#
                ),
            ),
            ("samples", format!("/prometheus/api/v1/query?query=queued_requests[2m]&time={end}")),
            ("spans", format!("/tempo/api/search?q={{}}&start={start}&end={end}")),
        ] {
            let found = self.server.get_as("fake", &path).await.unwrap().to_string();
            for owner in TEAMS.into_iter().filter(|owner| found.contains(owner.word) != (*owner == team)) {
                let verb = if owner == team { "lack" } else { "keep" };
                wrong.push(format!("the pins of {} {verb} the {rows} of {}", team.name(), owner.name()));
            }
        }
        wrong
    }
}

#[tokio::test]
async fn messages_and_pins_are_only_about_the_service_of_their_alert() {
    let clock = TestClock::start();
    let mut installation = Installation::start().await;
    let [first, others @ ..] = TEAMS;
    let first_ns = now_ns();
    for team in TEAMS {
        for ago_ns in [30 * MINUTE_NS, 10 * SECOND_NS] {
            team.work(&installation.server, first_ns - ago_ns).await;
        }
    }
    crate::harness::set_priority(true);
    first.fail(&installation.server).await;
    let mut violations = installation.wait_for_messages(&clock, &[first]).await;

    let first_pins = installation.pin_ids().await;

    // The first alerts still fire when the next ones begin.
    clock.advance_in_steps(10 * MINUTE, 2 * MINUTE).await;
    for team in others {
        team.fail(&installation.server).await;
    }
    violations.extend(installation.wait_for_messages(&clock, &others).await);
    crate::harness::set_priority(false);
    violations.extend(installation.leaks());

    // Only pinned rows outlive retention. The later pins reach back over the window of their rule, so they are removed.
    for id in installation.pin_ids().await.difference(&first_pins) {
        let url = format!("{}{PINS}/{id}", installation.server.url());
        assert!(send(Method::DELETE, &url, "", &json!({})).await.0 < 300, "{url}");
    }
    clock.advance_in_steps(3 * HOUR, 3 * HOUR).await;
    clock.advance_in_steps(3 * DAY, DAY).await;
    violations.extend(installation.wrong_rows(first, first_ns).await);
    assert!(violations.is_empty(), "{} violations:\n{}", violations.len(), violations.join("\n"));
}
