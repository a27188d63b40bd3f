//! Findings and annotations name the server's own changes.

use crate::harness::{Client, Server, TestClock, now_ns};
use base::unit::SECOND_NS;
use reqwest::Method;
use serde_json::{Value, json};
use std::time::Duration;

async fn get(client: &Client, path: &str) -> Value {
    let (status, text) = client.send(Method::GET, &format!("/trefoil/api/v1/{path}"), String::new()).await;
    assert_eq!(status, 200, "{path}: {text}");
    serde_json::from_str(&text).unwrap()
}

async fn post(client: &Client, path: &str, body: &Value) {
    let (status, text) = client.send(Method::POST, path, body.to_string()).await;
    assert!(status < 300, "{path}: {text}");
}

/// Pushes an access log line for every fifth of the last `seconds`, from the host `<service>-1`.
async fn push(client: &Client, service: &str, seconds: i64) {
    let now_ns = now_ns();
    let line = |ago: i64| json!([(now_ns - ago * SECOND_NS).to_string(), "GET /cart 200"]);
    let values: Vec<Value> = (0..seconds).step_by(5).map(line).collect();
    let stream = json!({"service_name": service, "host": format!("{service}-1")});
    post(client, "/loki/api/v1/push", &json!({"streams": [{"stream": stream, "values": values}]})).await;
}

/// The section of the finding about `service`, and the end of its summary.
async fn explanation(client: &Client, service: &str) -> String {
    let answer = get(client, &format!("findings?service={service}")).await;
    let text = |field: &str| answer["findings"][0][field].as_str().unwrap_or_default();
    format!("{}: {}", text("section"), text("summary").rsplit("; ").next().unwrap())
}

async fn annotations(client: &Client) -> Vec<String> {
    let changes = get(client, "deployments").await["changes"].take();
    let mut texts: Vec<String> = changes
        .as_array()
        .into_iter()
        .flatten()
        .map(|one| one["text"].as_str().unwrap().to_owned())
        .collect();
    texts.sort();
    texts
}

#[tokio::test]
async fn a_rule_an_agent_and_a_limit_are_named_to_those_who_may_know() {
    let clock = TestClock::start();
    let mut server = Server::with_tokens("", "limits_config:\n  max_global_streams_per_user: 3\n");
    server.start().await;
    let client = server.member_of("acme").await;
    for service in ["web", "shop", "mail"] {
        push(&client, service, 3000).await;
    }
    post(&client, "/trefoil/api/v1/agents", &json!({"name": "mail-1", "intervalMs": 10_000})).await;
    // Changes that come together could each explain both findings.
    clock.advance_in_steps(Duration::from_secs(420), Duration::from_secs(420)).await;
    for service in ["web", "shop"] {
        push(&client, service, 420).await;
    }
    let selector = r#"{service_name="web"}"#;
    let rule = json!({"name": "quiet", "signal": "logs", "selector": selector, "action": "drop"});
    post(&client, "/trefoil/api/v1/ingest_rules", &rule).await;
    clock.advance_in_steps(Duration::from_secs(480), Duration::from_secs(480)).await;
    for service in ["web", "shop"] {
        push(&client, service, 480).await;
    }
    assert_eq!(
        explanation(&client, "web").await,
        "worth_a_look: at that time, the ingest rule quiet began to drop logs."
    );
    assert_eq!(
        explanation(&client, "mail").await,
        "now: at that time, the agent on mail-1 stopped reporting."
    );

    let team = |selector: &str| {
        server.token(json!({"tenants": ["acme"], "permissions": ["read"], "selectors": [selector]}))
    };
    assert_eq!(annotations(&team(selector).await).await, ["An ingest rule began to drop logs."]);
    assert_eq!(annotations(&team(r#"{service_name="shop"}"#).await).await, [""; 0]);

    assert_eq!(client.push(json!({"service_name": "fourth"}), &["a".to_owned()]).await.0, 429);
    clock.advance(Duration::from_secs(1)).await;
    assert_eq!(
        annotations(&client).await,
        [
            "The agent on mail-1 stopped reporting.",
            "The ingest rule quiet began to drop logs.",
            "The limit on streams of Trefoil began to reject logs."
        ]
    );
}

#[tokio::test]
async fn the_rule_that_usage_proposes_keeps_failures() {
    let mut server = Server::with_tokens("", "");
    server.start().await;
    let client = server.member_of("acme").await;
    let stream = json!({"service_name": "web"});
    let kept =
        [r#""GET / HTTP/1.1" 503 12"#, r#"{"status":500}"#, "level=error msg=lost", "POST /pay 502 3ms"];
    let lines = Vec::from_iter(kept.into_iter().chain([r#""GET / HTTP/1.1" 200 512"#]).map(str::to_owned));
    assert_eq!(client.push(stream.clone(), &lines[4..]).await.0, 204);
    let mut rule = get(&client, "usage").await["rows"][0]["proposals"]["ingestRules"][0].take();
    // The proposal samples, which a test could not tell from keeping.
    (rule["action"], rule["rate"]) = ("drop".into(), Value::Null);
    post(&client, "/trefoil/api/v1/ingest_rules", &rule).await;
    let again = Vec::from_iter(lines.iter().map(|line| format!("{line} again")));
    assert_eq!(client.push(stream, &again).await.0, 204);
    let stored = client.lines(r#"{service_name="web"} |= "again""#).await;
    assert!(stored.len() == kept.len() && !stored.concat().contains(" 200 "), "{stored:?}");
}
