//! Limits on the rules, SLOs and rule alerts of a tenant.

use crate::harness::{Server, wait_for};
use reqwest::{Client, Method, Response};
use serde_json::{Value, json};
use std::time::{Duration, Instant};

const OVERRIDE: &str = "x-mimir-ruler-override-namespace-protection";

/// Sends a request to Mimir's API for rules, and repeats it until the server has read its rules.
async fn call(server: &Server, method: Method, path: &str, overridden: &str, body: &Value) -> Response {
    let deadline = Instant::now() + Duration::from_secs(30);
    loop {
        let request = Client::new()
            .request(method.clone(), format!("{}/prometheus/config/v1/rules{path}", server.url()));
        let answer = request.header(OVERRIDE, overridden).body(body.to_string()).send().await.unwrap();
        if answer.status() != 503 || Instant::now() > deadline {
            return answer;
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

#[tokio::test]
async fn a_protected_namespace_changes_only_with_the_header() {
    let mut server = Server::with_limits("ruler_protected_namespaces: 'core,other'");
    server.start().await;
    let group = json!({"name": "g", "rules": [{"record": "r", "expr": "1"}]});
    for (method, path, overridden, status, is_marked) in [
        (Method::POST, "/core", "", 403, false),
        (Method::POST, "/core", "other", 403, false),
        (Method::POST, "/core", "other,core", 202, false),
        (Method::POST, "/free", "", 202, false),
        (Method::GET, "", "", 200, true),
        (Method::GET, "/core", "", 200, true),
        (Method::GET, "/core/g", "", 200, true),
        (Method::GET, "/free", "", 200, false),
        (Method::DELETE, "/core/g", "", 403, false),
        (Method::DELETE, "/core", "", 403, false),
        (Method::DELETE, "/core", "core", 202, false),
    ] {
        let answer = call(&server, method.clone(), path, overridden, &group).await;
        let marked =
            answer.headers().get_all("x-mimir-ruler-protected-namespaces").iter().eq(["core"].iter());
        assert_eq!((answer.status().as_u16(), marked), (status, is_marked), "{method} {path}");
    }
}

#[tokio::test]
async fn long_lists_are_complete_and_say_what_is_truncated() {
    let mut server = Server::with_limits("ruler_max_alert_size_bytes: 100KB");
    server.start().await;
    let rule =
        json!({"alert": "A", "expr": "vector(1)", "annotations": {"a": "{{ printf \"%200000d\" 1 }}"}});
    for name in ["a", "b", "c"] {
        let group =
            json!({"name": name, "interval": "200ms", "rules": [rule, {"record": name, "expr": "1"}]});
        assert_eq!(call(&server, Method::POST, "/ns", "", &group).await.status(), 202);
    }
    wait_for("three alerts", async || {
        server.get("/prometheus/api/v1/alerts", &[]).await["alerts"].as_array().unwrap().len() >= 3
    })
    .await;
    let all = server.get("/trefoil/api/v1/rules", &[]).await;
    let group = &all["groups"][2];
    assert_eq!((&group["source"], &group["definition"]["rules"][0]), (&json!("prometheus"), &rule));
    let status = &group["rules"][0];
    let recording = &group["rules"][1];
    assert_eq!(
        (&status["health"], &recording["name"], &recording["alerts"]),
        (&json!("ok"), &json!("c"), &Value::Null)
    );
    assert!(status["lastError"].as_str().unwrap().contains("raise ruler_max_alert_size_bytes"));
    assert!(status["alerts"][0]["annotations"]["a"].as_str().unwrap().ends_with("(truncated)"));
    let first =
        server.get("/prometheus/api/v1/rules", &[("group_limit", "2"), ("exclude_alerts", "true")]).await;
    assert_eq!(first["groups"][1]["rules"][0]["alerts"], json!([]));
    let token = first["groupNextToken"].as_str().unwrap();
    let rest = server.get("/prometheus/api/v1/rules", &[("group_next_token", token)]).await;
    assert_eq!(rest["groups"][0]["name"], "c");
    assert!(server.metric("trefoil_rule_alerts_truncated_total", "").await >= 3.0);
    assert!(server.metric("trefoil_object_memory_bytes", "rule_alert").await > 300_000.0);
}

#[tokio::test]
async fn the_first_list_after_a_start_has_all_groups_of_the_files_or_a_warning() {
    const GROUPS: usize = 200;
    let mut server = Server::new("");
    let group = |number| {
        let rule = json!({"record": format!("r{number}"), "expr": "sum by (job) (rate(requests_total[5m]))"});
        json!({"name": format!("g{number}"), "interval": "1h", "rules": [rule]})
    };
    let file = server.dir().join("rules.yaml");
    std::fs::write(&file, json!({"groups": Vec::from_iter((0..GROUPS).map(group))}).to_string()).unwrap();
    let config = std::fs::read_to_string(server.config()).unwrap();
    std::fs::write(server.config(), format!("{config}\nrule_files: [{}]\n", file.display())).unwrap();
    server.start().await;
    let answer = reqwest::get(format!("{}/prometheus/api/v1/rules", server.url())).await.unwrap();
    let list: Value = serde_json::from_str(&answer.text().await.unwrap()).unwrap();
    let listed = list["data"]["groups"].as_array().unwrap().len();
    let warnings = list["warnings"].to_string();
    assert!(listed == GROUPS || warnings.contains("has not loaded all rule groups"), "{listed} groups");
}
