//! Receivers of tenants reach no file, identity or forbidden address, show no secret, and keep log text as text.

use crate::harness::{Server, http_client, program};
use reqwest::Method;
use serde_json::{Value, json};

const CONFIG: &str = "# The old key was hidden0.\nroute: {receiver: r}\nreceivers:\n- name: r\n  webhook_configs:\n  \
    - {url: 'http://127.0.0.1:9/hidden1', http_config: {http_headers: {X-Key: {values: [hidden2]}}}}\n";

fn token(server: &Server, name: &str, permissions: &[&str]) -> String {
    let mut command = std::process::Command::new(program());
    command.args(["token", "create", "--tenant", "shop", "--name", name]).args(permissions);
    let output = command.arg("--config.file").arg(server.config()).output().unwrap();
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}

#[tokio::test]
async fn only_a_token_that_may_change_receivers_sees_their_secrets() {
    let mut server = Server::new("");
    server.add_config("alertmanager: {enable_api: true}\ntrefoil: {require_token: true}\n");
    let reader = token(&server, "reader", &["--read"]);
    let editor = token(&server, "editor", &["--read", "--rules"]);
    server.start().await;
    let send = async |token: &str, method: Method, path: &str, body: Value| {
        let request = http_client().request(method, format!("{}{path}", server.url())).bearer_auth(token);
        let answer = request.header("user-agent", "mimirtool").body(body.to_string()).send().await.unwrap();
        (answer.status().as_u16(), answer.text().await.unwrap())
    };
    let set = async |text: &str| {
        send(&editor, Method::POST, "/api/v1/alerts", json!({"alertmanager_config": text})).await
    };
    assert_eq!(set(CONFIG).await.0, 201);
    let (_, whole) = send(&editor, Method::GET, "/api/v1/alerts", Value::Null).await;
    assert_eq!(whole.matches("hidden").count(), 3, "{whole}");
    for path in ["/api/v1/alerts", "/alertmanager/api/v2/status", "/trefoil/api/v1/alertmanager"] {
        let (status, text) = send(&reader, Method::GET, path, Value::Null).await;
        assert!(
            status == 200 && text.contains("X-Key") && !text.contains("hidden"),
            "{path}: {status} {text}"
        );
    }
    // The first preview would show the secret as a name, the second in its error.
    for (text, expected) in [
        ("route: {receiver: <secret 1>}\nreceivers: [{name: <secret 1>}]", 200),
        ("route: {receiver: <secret 1>}", 400),
    ] {
        let body = json!({"config": {"version": 1, "text": text}});
        let (status, text) = send(&reader, Method::POST, "/trefoil/api/v1/alertmanager/preview", body).await;
        assert!(status == expected && !text.contains("hidden"), "{status} {text}");
    }
    let (status, text) = set(&CONFIG.replace("hidden2", "<secret 2>")).await;
    assert!(status == 400 && text.contains("matches no secret"), "{status} {text}");
}
