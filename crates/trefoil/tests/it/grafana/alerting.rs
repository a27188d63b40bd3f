//! Grafana's pages for rules and contact points, with the base URLs of the guide.

use crate::harness::{Server, http_client, wait_for_value};
use reqwest::Method;
use serde_json::{Value, json};

const FILE: &str = r#"
groups:
- {name: logs in a file, rules: [{alert: A, expr: 'sum(rate({app="shop"}[5m])) > 1'}]}
- {name: metrics in a file, interval: 1s, rules: [{alert: Always, expr: 'absent(up)'}]}
- {name: mixed in a file, rules: [{alert: B, expr: 'sum(rate({app="shop"}[5m])) > 1'}, {alert: C, expr: up == 0}]}
"#;

/// The paths of the definitions and of the states of a data source's rules.
const LOKI: [&str; 2] = ["/loki/api/prom/rules", "/loki/prometheus/api/v1"];
const MIMIR: [&str; 2] = ["/mimir/config/v1/rules", "/mimir/api/v1"];

async fn send(server: &Server, method: Method, path: &str, body: &str) -> (u16, String) {
    let request = http_client().request(method, format!("{}{path}", server.url()));
    let answer = request.header("user-agent", "Grafana/13.1.0").body(body.to_owned()).send().await.unwrap();
    (answer.status().as_u16(), answer.text().await.unwrap())
}

/// The response to a GET, which is YAML or JSON.
async fn get(server: &Server, path: &str) -> Value {
    let (status, text) = send(server, Method::GET, path, "").await;
    assert_eq!(status, 200, "{path}: {text}");
    config::yaml::parse_inferring_types(&text).unwrap()
}

fn text(value: &Value) -> String {
    value.as_str().unwrap().to_owned()
}

/// Namespaces and names of the groups that have a definition, sorted.
async fn defined(server: &Server, path: &str) -> Vec<(String, String)> {
    let mut found = Vec::new();
    for (namespace, groups) in get(server, path).await.as_object().unwrap() {
        found
            .extend(groups.as_array().unwrap().iter().map(|group| (namespace.clone(), text(&group["name"]))));
    }
    found.sort();
    found
}

/// Namespaces and names of the groups that have a state, sorted.
async fn evaluated(server: &Server, base: &str) -> Vec<(String, String)> {
    let answer = get(server, &format!("{base}/rules")).await;
    let groups = answer["data"]["groups"].as_array().unwrap().iter();
    let mut found: Vec<_> = groups.map(|group| (text(&group["file"]), text(&group["name"]))).collect();
    found.sort();
    found
}

/// A server with groups from a file and from both APIs, and the path of the file.
async fn server_with_rules() -> (Server, String) {
    let mut server = Server::with_defaults();
    let file = server.dir().join("rules.yaml").display().to_string();
    std::fs::write(&file, FILE).unwrap();
    server.add_config(&format!("rule_files: [{file}]\n"));
    server.start().await;
    for ([definitions, _], name) in [(LOKI, "of Loki"), (MIMIR, "of Mimir")] {
        let group = json!({"name": name, "rules": [{"alert": "Never", "expr": "vector(0) > 1"}]}).to_string();
        assert_eq!(send(&server, Method::POST, &format!("{definitions}/team"), &group).await.0, 202);
    }
    (server, file)
}

#[tokio::test]
async fn each_rule_has_its_definition_and_its_state_in_one_data_source() {
    let (server, file) = server_with_rules().await;
    let group = |namespace: &str, name: &str| (namespace.to_owned(), name.to_owned());
    let of_loki = vec![group(&file, "logs in a file"), group("team", "of Loki")];
    let of_mimir =
        vec![group(&file, "metrics in a file"), group(&file, "mixed in a file"), group("team", "of Mimir")];
    for ([definitions, states], expected) in [(LOKI, of_loki), (MIMIR, of_mimir)] {
        assert_eq!(defined(&server, definitions).await, expected);
        assert_eq!(evaluated(&server, states).await, expected);
    }
    let alerts = async |base: &str| {
        get(&server, &format!("{base}/alerts")).await["data"]["alerts"].as_array().unwrap().len()
    };
    wait_for_value("an alert of Mimir's data source", 1, async || alerts(MIMIR[1]).await).await;
    assert_eq!(alerts(LOKI[1]).await, 0);

    assert_eq!(evaluated(&server, "/prometheus/api/v1").await.len(), 5, "other paths have all states");
    assert_eq!(defined(&server, "/prometheus/config/v1/rules").await, [group("team", "of Mimir")]);
    assert_eq!(defined(&server, "/api/prom/rules").await, [group("team", "of Loki")]);
}

#[tokio::test]
async fn the_groups_of_a_file_can_be_read_but_not_changed() {
    let (server, file) = server_with_rules().await;
    let namespace = format!("{}/{}", MIMIR[0], file.replace('/', "%2F"));
    let group = format!("{namespace}/metrics%20in%20a%20file");
    assert_eq!(defined(&server, &namespace).await.len(), 2);
    let definition = get(&server, &group).await;
    assert_eq!(definition["rules"][0]["expr"], "absent(up)");
    for (method, path) in [(Method::POST, &namespace), (Method::DELETE, &namespace), (Method::DELETE, &group)]
    {
        let (status, text) = send(&server, method, path, &definition.to_string()).await;
        assert!(status == 400 && text.contains("come from a file"), "{path}: {status} {text}");
    }

    let stored = json!({"name": "stored", "rules": [{"record": "one", "expr": "vector(1)"}]}).to_string();
    let of_tools = namespace.replace("/mimir/", "/prometheus/");
    for path in [&of_tools, &namespace] {
        assert_eq!(
            send(&server, Method::POST, path, &stored).await.0,
            202,
            "a stored group beside the file: {path}"
        );
    }
    assert_eq!(send(&server, Method::DELETE, &format!("{namespace}/stored"), "").await.0, 202);
}

#[tokio::test]
async fn saving_contact_points_does_not_drop_a_schedule() {
    let mut server = Server::with_defaults();
    server.add_config("alertmanager: {enable_api: true}\n");
    server.start().await;
    let body = |shop: Value| {
        let anna = json!({"name": "anna", "webhook_configs": [{"url": "http://127.0.0.1:9"}]});
        let config = json!({"route": {"receiver": "shop"}, "receivers": [shop, anna]});
        json!({"alertmanager_config": config.to_string()}).to_string()
    };
    let schedule = json!({"people": ["anna"], "starts": "2026-01-05 09:00", "shift": "1w"});
    let plain = body(json!({"name": "shop"}));
    let on_call = body(json!({"name": "shop", "schedule": schedule}));
    assert_eq!(send(&server, Method::POST, "/api/v1/alerts", &plain).await.0, 201);
    let set_by_tool = async |body: &str| {
        let request = http_client().post(format!("{}/api/v1/alerts", server.url()));
        request.body(body.to_owned()).send().await.unwrap().status()
    };
    assert_eq!(set_by_tool(&on_call).await, 201);

    let (status, text) = send(&server, Method::POST, "/api/v1/alerts", &plain).await;
    assert!(status == 400 && text.contains(r#"schedule of receiver "shop""#), "{status} {text}");
    assert_eq!(set_by_tool(&plain).await, 201, "a person who writes the file may remove it");
}

#[tokio::test]
async fn the_base_urls_of_metrics_answer_a_test_of_the_connection() {
    let mut server = Server::with_defaults();
    server.start().await;
    for path in ["/prometheus/", "/mimir/"] {
        assert_eq!(send(&server, Method::GET, path, "").await.0, 200, "{path}");
    }
}
