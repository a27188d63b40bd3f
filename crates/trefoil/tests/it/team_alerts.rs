//! Rules, alerts and silences of two teams in one tenant.

mod bindings;
mod people;

use crate::alerts::webhook;
use crate::harness::{Server, free_ports, http_client, now_ns, wait_for};
use reqwest::Method;
use serde_json::{Value, json};

const GROUPS: &str = "/prometheus/config/v1/rules";
const STATES: &str = "/trefoil/api/v1/rules";
const ALERTS: &str = "/alertmanager/api/v2/alerts";
const SILENCES: &str = "/alertmanager/api/v2/silences";
const ACKNOWLEDGEMENTS: &str = "/trefoil/api/v1/acknowledgements";
const NOTIFICATIONS: &str = "/trefoil/api/v1/notifications";

const READING_CALLS: [&str; 16] = [
    GROUPS,
    STATES,
    ALERTS,
    SILENCES,
    NOTIFICATIONS,
    "/prometheus/config/v1/rules/teams",
    "/prometheus/config/v1/rules/teams/bank",
    "/prometheus/api/v1/rules?group_limit=1",
    "/prometheus/api/v1/alerts",
    "/alertmanager/api/v2/alerts/groups",
    "/alertmanager/api/v2/receivers",
    "/alertmanager/api/v2/status",
    "/trefoil/api/v1/noise",
    "/trefoil/api/v1/on-call",
    "/trefoil/api/v1/findings/expected",
    "/trefoil/api/v1/evidence?service=checkout",
];

/// Fields that change with the time alone.
const TIMES: [&str; 7] =
    ["lastEvaluation", "evaluationTime", "endsAt", "updatedAt", "start", "end", "firingSeconds"];

/// A client that sends some headers with each request.
struct Caller {
    http: reqwest::Client,
    url: String,
    headers: Vec<(&'static str, String)>,
}

impl Caller {
    fn new(url: &str, headers: Vec<(&'static str, String)>) -> Self {
        Self { http: http_client(), url: url.to_owned(), headers }
    }

    /// An unrestricted caller, and callers whom a gateway restricts to the shop and to the bank.
    fn all(url: &str) -> [Self; 3] {
        let team = |name| vec![("x-prom-label-policy", format!("fake:%7Bnamespace%3D%22{name}%22%7D"))];
        [Vec::new(), team("shop"), team("bank")].map(|headers| Self::new(url, headers))
    }

    /// Status and body of the answer. A body that is no JSON becomes a string.
    async fn send(&self, method: Method, path: &str, body: Value) -> (u16, Value) {
        let mut request =
            self.http.request(method, format!("{}{path}", self.url)).header("x-scope-orgid", "fake");
        for (name, value) in &self.headers {
            request = request.header(*name, value);
        }
        if !body.is_null() {
            request = request.header("content-type", "application/json").body(body.to_string());
        }
        let answer = request.send().await.unwrap();
        let status = answer.status().as_u16();
        let text = answer.text().await.unwrap();
        (status, serde_json::from_str(&text).unwrap_or(Value::String(text)))
    }

    async fn expect(&self, wanted: u16, method: Method, path: &str, body: Value) -> Value {
        let (status, answer) = self.send(method, path, body).await;
        assert_eq!(status, wanted, "{path}: {answer}");
        answer
    }

    async fn get(&self, path: &str) -> Value {
        self.expect(200, Method::GET, path, Value::Null).await
    }

    /// Waits until the answer for `path` contains `text`.
    async fn sees(&self, path: &str, text: &str) -> Value {
        wait_for(&format!("{text} in {path}"), async || {
            let (status, answer) = self.send(Method::GET, path, Value::Null).await;
            (status == 200 && answer.to_string().contains(text)).then_some(answer)
        })
        .await
    }

    /// Waits for the alert `name`.
    async fn alert(&self, name: &str) -> Value {
        self.sees(&format!("{ALERTS}?filter=alertname%3D{name}"), name).await[0].take()
    }

    async fn save(&self, status: u16, group: Value) -> Value {
        self.sees(GROUPS, "").await;
        self.expect(status, Method::POST, &format!("{GROUPS}/teams"), group).await
    }

    /// Creates a silence and returns its path.
    async fn silence(&self, label: &str, pattern: &str) -> String {
        let answer = self.expect(200, Method::POST, SILENCES, silence(label, pattern)).await;
        format!("/alertmanager/api/v2/silence/{}", answer["silenceID"].as_str().unwrap())
    }

    async fn push(&self, team: &str, count: i64) {
        let values: Value = (0..count)
            .map(|at| json!([(now_ns() + at).to_string(), format!("error in the {team}")]))
            .collect();
        let stream = json!({"service_name": "checkout", "namespace": team, "customer": "customer-7"});
        self.expect(
            204,
            Method::POST,
            "/loki/api/v1/push",
            json!({"streams": [{"stream": stream, "values": values}]}),
        )
        .await;
    }

    async fn answers(&self, replay_path: &str) -> Vec<(&'static str, u16, Value)> {
        let replay = self.expect(200, Method::POST, replay_path, json!({"groups": [group_of("shop")]})).await;
        assert_eq!(replay["groups"][0]["alerts"][0]["labels"]["namespace"], "shop", "{replay}");
        let mut answers = vec![("replay", 200, replay)];
        for path in READING_CALLS {
            let (status, answer) = self.send(Method::GET, path, Value::Null).await;
            assert_eq!(status, if path.ends_with("bank") { 404 } else { 200 }, "{path}: {answer}");
            answers.push((path, status, without_times(answer)));
        }
        answers
    }
}

fn without_times(value: Value) -> Value {
    match value {
        Value::Array(items) => items.into_iter().map(without_times).collect(),
        Value::Object(fields) => {
            let kept = fields.into_iter().filter(|(name, _)| !TIMES.contains(&name.as_str()));
            kept.map(|(name, value)| (name, without_times(value))).collect()
        }
        other => other,
    }
}

fn silence(label: &str, pattern: &str) -> Value {
    json!({
        "matchers": [{"name": label, "value": pattern, "isRegex": true}], "createdBy": "claimed",
        "startsAt": "2020-01-01T00:00:00Z", "endsAt": "2100-01-01T00:00:00Z",
        "policy": {"selectors": [], "hidden": []},
    })
}

/// Counts the lines of both teams, unless a policy applies.
const LINES: &str = r#"count_over_time({service_name="checkout"} |= "error" [1h])"#;

fn group(name: &str, rules: Value) -> Value {
    json!({"name": name, "interval": "1s", "rules": rules})
}

/// Both teams have the same rules. They read by an expression, by a join and by a template.
fn group_of(team: &str) -> Value {
    let summary = format!("{{{{ query `sum({LINES})` | first | value }}}} lines");
    let labels = json!({"severity": if team == "bank" { "page" } else { "info" }, "count": "{{ $value }}"});
    group(
        team,
        json!([
            {"record": "lines:sum", "expr": format!("sum(logql({LINES}))")},
            {"alert": "Errors", "expr": format!("sum({LINES})"), "labels": labels, "annotations": {"summary": summary}},
        ]),
    )
}

/// A server whose routes have a schedule for each team, and in which any page inhibits any info.
async fn server(webhook_url: &str, sections: &str) -> Server {
    let mut server = Server::new("");
    let schedule = json!({"people": ["pager"], "starts": "2020-01-06 09:00", "shift": "1w"});
    let routes =
        ["shop", "bank"].map(|team| json!({"receiver": team, "matchers": [format!("namespace={team}")]}));
    let config = json!({
        "route": {"receiver": "pager", "group_by": ["alertname"], "group_wait": "0s", "routes": routes},
        "inhibit_rules": [{"source_matchers": ["severity=page"], "target_matchers": ["severity=info"]}],
        "receivers": [
            {"name": "pager", "webhook_configs": [{"url": webhook_url}]},
            {"name": "shop", "schedule": schedule}, {"name": "bank", "schedule": schedule},
        ],
    });
    let file = server.dir().join("alertmanager.yaml");
    std::fs::write(&file, config.to_string()).unwrap();
    server.add_config(&format!("alertmanager: {{fallback_config_file: {}}}\n{sections}\n", file.display()));
    server.start().await;
    server
}

/// Lets `team` create one object of each kind. Returns the path of its silence.
async fn work_as(caller: &Caller, team: &str, silenced: &str) -> String {
    caller.save(202, group_of(team)).await;
    let alert = caller.alert("Errors").await;
    caller.sees(NOTIFICATIONS, "Errors").await;
    caller.sees("/trefoil/api/v1/noise", "Errors").await;
    caller
        .expect(204, Method::POST, ACKNOWLEDGEMENTS, json!({"alerts": [alert["fingerprint"]], "by": team}))
        .await;
    caller.expect(204, Method::PUT, "/trefoil/api/v1/findings/expected/slow", json!({"comment": team})).await;
    caller
        .expect(200, Method::POST, &format!("/trefoil/api/v1/on-call/{team}/overrides"), on_call_override())
        .await;
    caller.silence("alertname", silenced).await
}

fn on_call_override() -> Value {
    json!({"person": "pager", "start": "2021-01-01T00:00:00Z", "end": "2100-01-01T00:00:00Z"})
}

/// Checks evaluations from now on. The shop has 2 lines; the bank has 5, and has silenced all alerts.
async fn check_separation([_, shop, bank]: &[Caller; 3]) {
    let fresh = format!("/api/v1/query?query=lines:sum and timestamp(lines:sum) > {}", now_ns() as f64 / 1e9);
    for (caller, count, state, other) in [(shop, "2", "active", "bank"), (bank, "5", "suppressed", "shop")] {
        let series = caller.sees(&fresh, "lines:sum").await["data"]["result"].take();
        assert_eq!((series[0]["value"][1].as_str(), series.get(1)), (Some(count), None), "{series}");
        let alerts = caller.sees(ALERTS, "error in the").await;
        assert_eq!(alerts[0]["annotations"]["summary"], format!("{count} lines"), "{alerts}");
        assert_eq!((alerts[0]["status"]["state"].as_str(), alerts.get(1)), (Some(state), None), "{alerts}");
        let states = caller.sees(STATES, "firing").await;
        assert!(!format!("{alerts}{states}").contains(other), "{alerts}{states}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_team_learns_where_its_alerts_go_but_not_those_of_others() {
    let server = server("http://127.0.0.1:9", "lbac: {enabled: true}").await;
    let [_, shop, _] = Caller::all(&server.url());
    let path = |labels: Value| format!("/alertmanager/api/v2/receivers?labels={labels}");
    let own = shop.sees(&path(json!({"k8s_namespace_name": "shop"})), "name").await;
    assert_eq!(own, json!([{"name": "shop", "discards": false}]));
    assert_eq!(shop.get(&path(json!({"namespace": "bank"}))).await, json!([]));
    shop.expect(400, Method::GET, &path(json!([])), Value::Null).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_team_sees_the_same_with_and_without_the_other_and_after_a_restart() {
    let (url, _bodies) = webhook().await;
    let mut server = server(&url, "lbac: {enabled: true}").await;
    let callers @ [admin, shop, bank] = &Caller::all(&server.url());
    admin.push("shop", 2).await;
    work_as(shop, "shop", "Maintenance").await;
    let now_s = now_ns() / 1_000_000_000;
    let replay = format!("/trefoil/api/v1/noise/replay?start={}&end={}", now_s - 5, now_s + 20);
    let alone = shop.answers(&replay).await;
    admin.push("bank", 5).await;
    let silence_path = work_as(bank, "bank", ".+").await;
    for (before, after) in alone.iter().zip(shop.answers(&replay).await) {
        assert_eq!(*before, after);
        assert!(!after.2.to_string().contains("bank"), "{after:?}");
    }
    let noise = shop.get("/trefoil/api/v1/noise").await["rules"][0].take();
    assert_eq!([&noise["alerts"], &noise["acknowledged"], &noise["messages"]], [1, 1, 1], "{noise}");
    check_changes_of_others(shop, bank, &silence_path).await;

    // Edits of an admin keep the policies.
    let mut edited = group_of("shop");
    let mut silence = admin.get(&silence_path).await;
    (edited["limit"], silence["matchers"][0]["value"]) = (9.into(), "E.+".into());
    admin.save(202, edited).await;
    admin.expect(200, Method::POST, SILENCES, silence).await;
    assert!(!admin.get(GROUPS).await.to_string().contains("owner"));
    check_separation(callers).await;
    server.kill();
    server.start().await;
    check_separation(callers).await;
    shop.expect(202, Method::DELETE, &format!("{GROUPS}/teams"), Value::Null).await;
    let left = admin.get(STATES).await["data"]["groups"].take();
    assert_eq!((&left[0]["owner"]["selectors"], left.get(1)), (&json!([r#"{namespace="bank"}"#]), None));
}

async fn check_changes_of_others(shop: &Caller, bank: &Caller, silence_path: &str) {
    let acknowledgement = json!({"alerts": [bank.alert("Errors").await["fingerprint"]], "by": "shop"});
    let shifts = bank.get("/trefoil/api/v1/on-call").await["schedules"][0]["shifts"].take();
    let override_path =
        format!("/trefoil/api/v1/on-call/shop/overrides/{}", shifts[0]["cover"].as_str().unwrap());
    shop.save(409, group_of("bank")).await;
    for (status, method, path, body) in [
        (404, Method::DELETE, "/prometheus/config/v1/rules/teams/bank", Value::Null),
        (404, Method::GET, silence_path, Value::Null),
        (404, Method::DELETE, silence_path, Value::Null),
        (404, Method::POST, SILENCES, bank.get(silence_path).await),
        (404, Method::POST, ACKNOWLEDGEMENTS, acknowledgement.clone()),
        (404, Method::DELETE, ACKNOWLEDGEMENTS, acknowledgement),
        (404, Method::GET, "/trefoil/api/v1/on-call/bank/calendar", Value::Null),
        (404, Method::DELETE, &override_path, Value::Null),
        (403, Method::POST, "/trefoil/api/v1/on-call/bank/overrides", on_call_override()),
        (403, Method::GET, "/trefoil/api/v1/alertmanager", Value::Null),
    ] {
        shop.expect(status, method, path, body).await;
    }
    let tool = Caller::new(
        &shop.url,
        [shop.headers.clone(), vec![("accept", "application/yaml".to_owned())]].concat(),
    );
    tool.expect(403, Method::GET, "/api/v1/alerts", Value::Null).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn results_stay_inside_the_policy_and_texts_of_wider_rules_stay_outside() {
    let (url, _bodies) = webhook().await;
    let server = server(&url, "lbac: {enabled: true}\nruler: {tenant_federation: {enabled: true}}").await;
    let [admin, shop, bank] = &Caller::all(&server.url());
    for (key, value, error) in [
        ("labels", json!({"namespace": "bank"}), "outside the owner's access policy"),
        ("trefoil_owner", json!("{}"), "the server sets"),
        ("source_tenants", json!(["other"]), "unrestricted access"),
        ("rules", json!([{"record": "ALERTS", "expr": "1"}]), "state of all rules"),
    ] {
        let mut group = group_of("shop");
        group[key] = value;
        let answer = shop.save(400, group).await;
        assert!(answer.to_string().contains(error), "{answer}");
    }
    let rules = json!([
        {"record": "moved", "expr": r#"label_replace(vector(1), "namespace", "bank", "", "")"#},
        {"alert": "Moved", "expr": "vector(1)", "labels": {"namespace": "{{ `bank` }}"}},
    ]);
    shop.save(202, group("moved", rules)).await;
    assert_eq!(shop.sees(STATES, "is outside").await.to_string().matches("is outside").count(), 2);
    assert_eq!(bank.get("/api/v1/query?query=moved").await["data"]["result"], json!([]));
    assert_eq!(bank.get(ALERTS).await, json!([]));
    shop.save(
        202,
        json!({"name": "slos", "interval": "1s", "slos": [{"service": "checkout", "target": 99}]}),
    )
    .await;
    shop.sees("/api/v1/query?query=slo:target:ratio", "0.99").await;

    admin.push("shop", 2).await;
    admin.push("bank", 5).await;
    let texts = json!({"plain": "Look", "own": "{{ $value }}", "all": format!("{{{{ query `sum({LINES})` | first | value }}}}")});
    let rules = json!([
        {"alert": "ByTeam", "expr": format!("sum by (namespace) ({LINES})"), "annotations": texts},
        {"alert": "Addressed", "expr": format!("sum({LINES})"), "annotations": texts, "labels": {"namespace": "shop"}},
    ]);
    admin.save(202, group("platform", rules)).await;
    let evidence = admin.alert("Addressed").await["annotations"]["evidence"].to_string();
    assert!(evidence.contains("in the shop") && !evidence.contains("in the bank"), "{evidence}");
    for (name, texts, value) in [
        ("ByTeam", json!({"plain": "Look", "own": "2"}), "2e+00"),
        ("Addressed", json!({"plain": "Look"}), "NaN"),
    ] {
        assert_eq!(shop.alert(name).await["annotations"], texts);
        let states = shop.get("/prometheus/api/v1/alerts").await["data"]["alerts"].take();
        let state =
            states.as_array().unwrap().iter().find(|alert| alert["labels"]["alertname"] == name).unwrap();
        assert_eq!((&state["annotations"], state["value"].as_str()), (&texts, Some(value)));
    }
    assert!(!shop.get(STATES).await.to_string().contains("platform"));

    // Within a team, inhibition works as ever.
    let rules = ["page", "info"]
        .map(|name| json!({"alert": name, "expr": "vector(1)", "labels": {"severity": name}}));
    shop.save(202, group("severities", json!(rules))).await;
    let source = shop.alert("page").await;
    assert_eq!(shop.alert("info").await["status"]["inhibitedBy"], json!([source["fingerprint"]]));
}

#[tokio::test(flavor = "multi_thread")]
async fn policies_move_between_nodes_with_their_rules_and_silences() {
    let bucket = tempfile::tempdir().unwrap();
    let ports = free_ports::<2>();
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let [mut a, mut b] = [("a", ports[0]), ("b", ports[1])].map(|(name, port)| {
        let node = Server::node(name, "all", bucket.path(), port, &join);
        node.change_config(|config| {
            (config["lbac"], config["ruler"]) = (json!({"enabled": true}), json!({"poll_interval": "1s"}));
        });
        node
    });
    a.start().await;
    let on_a @ [admin, shop, bank] = &Caller::all(&a.url());
    admin.push("shop", 2).await;
    admin.push("bank", 5).await;
    bank.silence("alertname", ".+").await;
    shop.save(202, group_of("shop")).await;
    bank.save(202, group_of("bank")).await;
    check_separation(on_a).await;
    b.start().await;
    b.wait_for_ring(&[("a", "ACTIVE"), ("b", "ACTIVE")]).await;
    check_separation(&Caller::all(&b.url())).await;
    a.flush().await;
    a.terminate().await;
    check_separation(&Caller::all(&b.url())).await;
}
