//! The requests that `mimirtool`, `lokitool`, `cortextool` and Grafana's rule editor send for rules and for the configuration of
//! the Alertmanager.

use crate::harness::{Server, http_client};
use reqwest::Method;
use serde_json::{Value, json};

const GROUP: &str = "name: g\ninterval: 1m\nrules:\n    - record: up:sum\n      expr: sum(up)\n    - alert: Down\n      \
    expr: up == 0\n      for: 5m\n      labels:\n        severity: page\n      annotations:\n        summary: Down\n";

/// Sends a request as `tool`, and returns status and text of the answer.
async fn send(server: &Server, tool: &str, method: Method, path: &str, body: &str) -> (u16, String) {
    let request = http_client().request(method, format!("{}{path}", server.url()));
    let request = request.header("user-agent", tool).header("x-scope-orgid", "fake").body(body.to_owned());
    let answer = request.send().await.unwrap();
    (answer.status().as_u16(), answer.text().await.unwrap())
}

async fn start(more: &str) -> Server {
    let mut server = Server::new("");
    let config = std::fs::read_to_string(server.config()).unwrap();
    std::fs::write(server.config(), config + more).unwrap();
    server.start().await;
    server
}

/// `rules load`, `rules print`, `rules get`, `rules delete` and `rules sync`.
async fn manage_rules(server: &Server, tool: &str, api: &str, status_without_rules: u16) {
    let group = format!("{api}/team%2Fshop%20a/g");
    assert_eq!(send(server, tool, Method::GET, api, "").await.0, status_without_rules, "{tool} {api}");
    assert_eq!(send(server, tool, Method::GET, &group, "").await.0, 404, "{tool} {api}");
    let (status, text) = send(server, tool, Method::POST, &format!("{api}/team%2Fshop%20a"), GROUP).await;
    assert_eq!(status, 202, "{tool} {api}: {text}");
    let (status, text) = send(server, tool, Method::GET, &group, "").await;
    assert_eq!(status, 200, "{tool} {api}: {text}");
    for part in ["name: g", "interval: 1m", "record: up:sum", "expr: sum(up)", "for: 5m", "severity: page"] {
        assert!(text.contains(part), "{tool} {api} lacks {part:?}:\n{text}");
    }
    let (status, text) = send(server, tool, Method::GET, api, "").await;
    assert_eq!(status, 200, "{tool} {api}: {text}");
    assert!(text.starts_with("team/shop a:\n"), "{tool} {api}: {text}");
    assert_eq!(send(server, tool, Method::DELETE, &group, "").await.0, 202, "{tool} {api}");
    assert_eq!(send(server, tool, Method::DELETE, &group, "").await.0, 404, "{tool} {api}");
    assert_eq!(send(server, tool, Method::GET, api, "").await.0, status_without_rules, "{tool} {api}");
}

#[tokio::test]
async fn tools_manage_rules() {
    let server = start("").await;
    manage_rules(&server, "mimirtool/2.14.1 linux/amd64", "/prometheus/config/v1/rules", 200).await;
    manage_rules(&server, "mimirtool/2.14.1 linux/amd64", "/api/v1/rules", 200).await;
    // These do not name themselves.
    manage_rules(&server, "Go-http-client/1.1", "/api/prom/rules", 404).await;
    manage_rules(&server, "Go-http-client/1.1", "/loki/api/v1/rules", 404).await;
}

#[tokio::test]
async fn mimirtool_manages_the_alertmanager() {
    let server = start("alertmanager: {enable_api: true}\n").await;
    let tool = "mimirtool/2.14.1 linux/amd64";
    let path = "/api/v1/alerts";
    assert_eq!(send(&server, tool, Method::GET, path, "").await.0, 404);
    let config = "template_files:\n    a.tmpl: '{{ define \"a\" }}{{ end }}'\nalertmanager_config: |\n    route:\n      \
        receiver: team\n    receivers:\n      - name: team\n";
    let (status, text) = send(&server, tool, Method::POST, path, config).await;
    assert_eq!(status, 201, "{text}");
    let (status, text) = send(&server, tool, Method::GET, path, "").await;
    assert!(status == 200 && text.contains("receiver: team") && text.contains("a.tmpl"), "{text}");
    assert_eq!(send(&server, tool, Method::DELETE, path, "").await.0, 200);
    assert_eq!(send(&server, tool, Method::GET, path, "").await.0, 404);
    let (status, text) = send(&server, "Go-http-client/1.1", Method::GET, path, "").await;
    assert!(status == 200 && text.contains("\"alerts\":[]"), "others get Prometheus' alerts: {text}");
}

/// Sorted keys of an object.
fn names(object: &serde_json::Map<String, Value>) -> Vec<&str> {
    let mut names: Vec<_> = object.keys().map(String::as_str).collect();
    names.sort_unstable();
    names
}

/// Grafana 12 with a data source for metrics at `source`, whose rules are managed below `rules`.
async fn edit_rules_in_grafana(server: &Server, source: &str, rules: &str) {
    let grafana = "Grafana/12.1.0";
    let get = async |path: &str| send(server, grafana, Method::GET, path, "").await;
    let json = |text: &str| serde_json::from_str::<Value>(text).unwrap();
    // A 404 with this text says that the editor can be used.
    let (status, text) = get(&format!("{rules}/test/test?subtype=mimir")).await;
    assert_eq!((status, text.trim()), (404, "group does not exist"), "{rules}");

    let namespace = format!("{rules}/team%2Fshop?subtype=mimir&namespace=team%2Fshop");
    let (status, text) = send(server, grafana, Method::POST, &namespace, GROUP).await;
    assert_eq!((status, &json(&text)["status"]), (202, &json!("success")), "{rules}: {text}");
    let (status, text) = get(&format!("{rules}/team%2Fshop/g?subtype=mimir")).await;
    // Grafana rejects unknown keys in the answer.
    let group: serde_json::Map<String, Value> = config::yaml::from_str(&text).unwrap();
    assert_eq!((status, names(&group)), (200, vec!["interval", "name", "rules"]), "{text}");
    let rule = group["rules"][1].as_object().unwrap();
    assert_eq!(names(rule), ["alert", "annotations", "expr", "for", "labels"], "{text}");

    let filter = "file=team%2Fshop&file%5B%5D=team%2Fshop&rule_group=g&rule_group%5B%5D=g&rule_name=Down&rule_name%5B%5D=Down";
    let (status, text) =
        get(&format!("{source}/api/v1/rules?{filter}&exclude_alerts=true&group_limit=40")).await;
    let found = json(&text)["data"]["groups"][0].take();
    assert_eq!(
        (status, &found["file"], found["rules"].as_array().unwrap().len()),
        (200, &json!("team/shop"), 1)
    );
    assert_eq!(found["rules"][0]["type"], "alerting", "{text}");
    let alerts = json(&get(&format!("{source}/api/v1/alerts")).await.1);
    assert!(alerts["data"]["alerts"].is_array(), "{alerts}");
    let (status, _) =
        send(server, grafana, Method::DELETE, &format!("{rules}/team%2Fshop/g?subtype=mimir"), "").await;
    assert_eq!(status, 202);
}

#[tokio::test]
async fn grafana_edits_rules_and_shows_the_alertmanager() {
    let server = start("alertmanager: {enable_api: true}\n").await;
    for source in ["/prometheus", ""] {
        let path = format!("{source}/api/v1/status/buildinfo");
        let (_, info) = send(&server, "Grafana/12.1.0", Method::GET, &path, "").await;
        let info: Value = serde_json::from_str(&info).unwrap();
        assert_eq!(info["data"]["features"]["ruler_config_api"], "true", "{info}");
    }
    edit_rules_in_grafana(&server, "/prometheus", "/prometheus/config/v1/rules").await;
    edit_rules_in_grafana(&server, "/prometheus", "/api/prom/rules").await;

    // An Alertmanager of the kind Mimir: without a configuration of the tenant, Grafana shows the one in the status.
    let grafana = "Grafana/12.1.0";
    let (status, text) = send(&server, grafana, Method::GET, "/api/v1/alerts", "").await;
    let config: Value = config::yaml::from_str(&text).unwrap();
    assert_eq!((status, config), (200, json!({"alertmanager_config": "", "template_files": {}})));
    assert_eq!(send(&server, grafana, Method::GET, "/api/v2/status", "").await.0, 404);
    let (_, text) = send(&server, grafana, Method::GET, "/alertmanager/api/v2/status", "").await;
    let state: Value = serde_json::from_str(&text).unwrap();
    assert!(state["config"]["original"].as_str().unwrap().contains("receiver: none"), "{text}");
    assert_eq!(state["versionInfo"]["version"], "0.34.0");
    let config = "template_files: {}\nalertmanager_config: |\n    route:\n        receiver: team\n    receivers:\n        - name: team\n";
    let (status, text) = send(&server, grafana, Method::POST, "/api/v1/alerts", config).await;
    assert_eq!(status, 201, "{text}");
    let (_, text) = send(&server, grafana, Method::GET, "/api/v1/alerts", "").await;
    assert!(text.contains("receiver: team"), "{text}");
    let (status, text) = send(&server, grafana, Method::GET, "/alertmanager/api/v2/alerts/groups", "").await;
    assert_eq!((status, text.as_str()), (200, "[]"));
}
