//! Log patterns show the stored lines that a reader may see, whichever process received them.

use crate::harness::{Client, Server, free_ports, now_ns};
use reqwest::Method;
use serde_json::{Value, json};

const PATH: &str = "/loki/api/v1/patterns?query=%7Bapp%3D%22shop%22%7D";
const ORDERS: &str = "3 order <_> was placed";
const SIGN_INS: &str = "2 sign-in of ada@example.org failed after <_> ms";

/// Each pattern after its number of lines. The answer must be exact.
fn summary(answer: &Value) -> Vec<String> {
    assert_eq!(answer.get("warnings"), None);
    let row = |pattern: &Value| {
        let lines: u64 =
            pattern["samples"].as_array().unwrap().iter().map(|sample| sample[1].as_u64().unwrap()).sum();
        format!("{lines} {}", pattern["pattern"].as_str().unwrap())
    };
    answer["data"].as_array().unwrap().iter().map(row).collect()
}

async fn patterns(client: &Client) -> Vec<String> {
    let (status, text) = client.send(Method::GET, PATH, String::new()).await;
    assert_eq!(status, 200, "{text}");
    summary(&serde_json::from_str(&text).unwrap())
}

/// A server with orders of one team and sign-ins of another, and a client that may see both.
async fn start() -> (Server, Client) {
    let mut server =
        Server::with_tokens("hidden_fields: {private: {values: [email]}}", "auth_enabled: true\n");
    server.start().await;
    let client = server.token(json!({"tenants": ["acme"], "permissions": ["read", "write", "admin"]})).await;
    let orders = [1, 2, 3].map(|n| format!("order {n} was placed"));
    let sign_ins = [1, 2].map(|n| format!("sign-in of ada@example.org failed after {n} ms"));
    assert_eq!(client.push(json!({"app": "shop", "team": "a"}), &orders).await.0, 204);
    assert_eq!(client.push(json!({"app": "shop", "team": "b"}), &sign_ins).await.0, 204);
    (server, client)
}

#[tokio::test]
async fn patterns_survive_a_restart_and_lose_deleted_lines_at_once() {
    let (mut server, client) = start().await;
    server.terminate().await;
    server.start().await;
    assert_eq!(patterns(&client).await, [ORDERS, SIGN_INS]);

    let start = now_ns() / 1_000_000_000 - 3600;
    let delete = format!("/loki/api/v1/delete?query=%7Bapp%3D%22shop%22%7D%7C%3D%22ada%22&start={start}");
    assert_eq!(client.send(Method::POST, &delete, String::new()).await, (204, String::new()));
    assert_eq!(patterns(&client).await, [ORDERS]);
}

#[tokio::test]
async fn patterns_respect_policies_and_hidden_fields() {
    let (server, _) = start().await;
    let team = json!({"tenants": ["acme"], "permissions": ["read"], "selectors": ["{team=\"b\"}"]});
    assert_eq!(patterns(&server.token(team).await).await, [SIGN_INS]);
    let masked =
        server.token(json!({"tenants": ["acme"], "permissions": ["read"], "hide": ["private"]})).await;
    assert_eq!(patterns(&masked).await, [ORDERS, "2 sign-in of *** failed after <_> ms"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn each_node_of_a_cluster_counts_each_line_once() {
    let bucket = tempfile::tempdir().unwrap();
    let ports: [u16; 3] = free_ports();
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let node = |name, port| Server::node(name, "all", bucket.path(), port, &join);
    let [mut a, mut b, mut c] = [node("a", ports[0]), node("b", ports[1]), node("c", ports[2])];
    tokio::join!(a.start(), b.start(), c.start());
    for node in [&a, &b, &c] {
        node.wait_for_ring(&[("a", "ACTIVE"), ("b", "ACTIVE"), ("c", "ACTIVE")]).await;
    }
    for (number, node) in [&a, &b, &c].into_iter().enumerate() {
        node.push_as("t", &format!("order {number} was placed")).await;
    }
    for node in [&a, &b, &c] {
        assert_eq!(summary(&node.get_as("t", PATH).await.unwrap()), [ORDERS]);
    }
}
