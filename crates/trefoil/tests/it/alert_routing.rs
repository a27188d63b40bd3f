//! The Alertmanager's configuration as the UI reads and changes it: without its secrets.

use crate::harness::{Server, http_client};
use reqwest::Method;
use serde_json::{Value, json};

const PATH: &str = "/trefoil/api/v1/alertmanager";

const CONFIG: &str = r#"# By severity.
route:
  receiver: team
  routes: [{matchers: [severity="page"], receiver: pager, group_by: [host]}]
receivers:
  - {name: team, slack_configs: [{api_url: 'http://127.0.0.1:9/hidden', channel: '#team'}]}
  - name: pager
"#;

async fn send(server: &Server, method: Method, path: &str, body: &Value) -> (u16, Value) {
    let request = http_client().request(method, format!("{}{path}", server.url()));
    let answer = request.header("accept", "application/json").body(body.to_string()).send().await.unwrap();
    let status = answer.status().as_u16();
    (status, serde_json::from_str(&answer.text().await.unwrap()).unwrap_or_default())
}

#[tokio::test]
async fn a_configuration_is_changed_without_its_secrets() {
    let mut server = Server::new("");
    let config = std::fs::read_to_string(server.config()).unwrap();
    std::fs::write(server.config(), config + "alertmanager: {enable_api: true}\n").unwrap();
    server.start().await;
    let (status, before) = send(&server, Method::GET, PATH, &Value::Null).await;
    assert_eq!(
        (status, &before["isOwn"], &before["canChange"]),
        (200, &json!(false), &json!(true)),
        "{before}"
    );
    let edited = |text: &str, version: &Value| json!({"text": text, "version": version});
    let (status, answer) = send(&server, Method::PUT, PATH, &edited(CONFIG, &before["version"])).await;
    assert_eq!(status, 204, "{answer}");

    let (_, stored) = send(&server, Method::GET, PATH, &Value::Null).await;
    let text = stored["text"].as_str().unwrap();
    assert_eq!(text, CONFIG.replace("'http://127.0.0.1:9/hidden'", "<secret 1>"));
    let target = &stored["routing"]["receivers"][1]["integrations"][0];
    assert_eq!(target, &json!({"name": "slack[0]", "target": "#team", "sendsResolved": false}));

    let preview = format!("{PATH}/preview");
    let question = json!({"labels": {"severity": "page", "host": "a"}});
    let (_, answer) = send(&server, Method::POST, &preview, &question).await;
    let chosen = &answer["route"]["routes"][0];
    assert_eq!((&chosen["isChosen"], &chosen["group"]), (&json!(true), &json!({"host": "a"})), "{answer}");
    assert_eq!(answer["route"]["isChosen"], false);

    let changed = text.replace("#team", "#all");
    let mistake = edited(&changed.replace("receiver: team", "receiver: x"), &stored["version"]);
    let (status, answer) = send(&server, Method::POST, &preview, &json!({ "config": mistake })).await;
    assert!(status == 400 && answer.to_string().contains("undefined receiver"), "{status} {answer}");
    let (status, answer) = send(&server, Method::PUT, PATH, &edited(&changed, &before["version"])).await;
    assert!(status == 409 && answer.to_string().contains("read it again"), "{status} {answer}");
    assert_eq!(send(&server, Method::PUT, PATH, &edited(&changed, &stored["version"])).await.0, 204);
    let yaml = http_client().get(format!("{}/api/v1/alerts", server.url()));
    let yaml = yaml.header("accept", "application/yaml").send().await.unwrap().text().await.unwrap();
    assert!(yaml.contains("/hidden") && yaml.contains("#all"), "{yaml}");
}
