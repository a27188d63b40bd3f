//! A server whose tokens name its tenants, and which gets a second tenant while it runs.

use crate::harness::{Client, Server, TestClock, now_ns, run, trefoil, wait_for, wait_for_text};
use axum::body::Bytes;
use base::unit::DAY_NS;
use reqwest::Method;
use serde_json::{Value, json};
use std::sync::{Arc, Mutex};

const TOKENS: &str = "/trefoil/api/v1/tokens";

fn token_request(tenant: &str) -> String {
    json!({"name": tenant, "tenants": [tenant], "permissions": ["read", "write"]}).to_string()
}

/// Status of a push of a line that is more than a year old.
async fn backfill(client: &Client) -> u16 {
    let values = json!([[(now_ns() - 400 * DAY_NS).to_string(), "old"]]);
    let body = json!({"streams": [{"stream": {"app": "shop"}, "values": values}]}).to_string();
    let request = client.request(Method::POST, "/loki/api/v1/push").header("x-trefoil-backfill", "true");
    request.body(body).send().await.unwrap().status().as_u16()
}

/// The tenant's limits on streams and on series.
async fn limits(client: &Client) -> [Value; 2] {
    let (_, text) = client.send(Method::GET, "/config/tenant/v1/limits", String::new()).await;
    let limits = config::yaml::parse(&text).unwrap();
    ["max_global_streams_per_user", "max_global_series_per_user"].map(|name| limits[name].clone())
}

async fn push_sample(client: &Client, name: &str) {
    let metric = json!({"name": name, "gauge": {"dataPoints": [{"timeUnixNano": now_ns().to_string(), "asDouble": 1}]}});
    let body = json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": [metric]}]}]});
    let (status, text) = client.send(Method::POST, "/otlp/v1/metrics", body.to_string()).await;
    assert_eq!(status, 200, "{text}");
}

/// URL of a server for remote write, and all that it has received.
async fn remote_server() -> (String, Arc<Mutex<String>>) {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let received = Arc::<Mutex<String>>::default();
    let written = received.clone();
    // Snappy leaves the first occurrence of a name as it is.
    let receive =
        move |body: Bytes| async move { written.lock().unwrap().push_str(&String::from_utf8_lossy(&body)) };
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(receive)).into_future());
    (url, received)
}

#[tokio::test]
async fn a_second_tenant_ends_backfill_and_shares_the_memory() {
    let _clock = TestClock::start();
    let mut server = Server::with_tokens("head_memory: 3GB", "");
    let overrides = server.dir().join("overrides.yaml");
    std::fs::write(&overrides, "overrides: {shop: {max_global_series_per_user: 7}}").unwrap();
    server.add_config(&format!("runtime_config: {{file: {}}}\n", overrides.display()));
    server.start().await;
    let shop = server.member_of("shop").await;
    assert_eq!((backfill(&shop).await, limits(&shop).await), (204, [json!(300_000), json!(7)]));

    let (status, text) = server.admin().send(Method::POST, TOKENS, token_request("billing")).await;
    assert!(status == 200 && text.contains("the server has the tenants billing, shop"), "{text}");
    assert_eq!((backfill(&shop).await, limits(&shop).await), (400, [json!(100_000), json!(7)]));
    assert!(server.log_tail().contains("has several tenants now"), "{}", server.log_tail());

    assert_eq!(server.admin().send(Method::DELETE, &format!("{TOKENS}/billing"), String::new()).await.0, 204);
    assert_eq!((backfill(&shop).await, limits(&shop).await), (204, [json!(300_000), json!(7)]));
}

#[tokio::test]
async fn remote_write_never_gets_the_samples_of_a_second_tenant() {
    let _clock = TestClock::start();
    let (url, received) = remote_server().await;
    let mut server = Server::with_tokens("", &format!("remote_write: [{{url: '{url}'}}]\n"));
    let create_in_file = |server: &Server, tenant: &str| {
        let other_file = server.dir().join("tokens-only.yaml");
        std::fs::write(&other_file, format!("common: {{path_prefix: '{}'}}\n", server.data().display()))
            .unwrap();
        let mut create = trefoil(&["token", "create", "--tenant", tenant, "--push", "--config.file"]);
        Client::new(server.url(), run(create.arg(other_file)).out.trim().to_owned())
    };
    let shop = create_in_file(&server, "shop");
    server.start().await;
    let (status, text) = server.admin().send(Method::POST, TOKENS, token_request("billing")).await;
    assert!(status == 400 && text.contains("remote_write would mix"), "{text}");

    // Without the configuration, the command cannot know what the token means for the server.
    let billing = create_in_file(&server, "billing");
    wait_for_text("has several tenants now", async || server.log_tail()).await;
    push_sample(&billing, "payroll").await;
    push_sample(&shop, "baskets").await;
    wait_for("the sample of the shop", async || received.lock().unwrap().contains("baskets")).await;
    assert!(!received.lock().unwrap().contains("payroll"));
    assert!(server.log_tail().contains("not sent to remote_write"), "{}", server.log_tail());

    server.terminate().await;
    let reason = "remote_write would mix the samples of all tenants, because tokens or role bindings name the tenants billing, shop";
    let check = trefoil(&["check"]).arg(server.config()).output().unwrap();
    assert!(!check.status.success() && String::from_utf8_lossy(&check.stderr).contains(reason), "{check:?}");
    let refusal = server.refusal().await;
    assert!(refusal.contains(reason), "{refusal}");
}

#[tokio::test]
async fn remote_write_keeps_its_tenant_after_a_restart_with_a_second_one() {
    let _clock = TestClock::start();
    let (url, received) = remote_server().await;
    let mut server = Server::with_tokens("", &format!("remote_write: [{{url: '{url}'}}]\n"));
    server.start().await;
    let shop = server.member_of("shop").await;
    push_sample(&shop, "income").await;
    server.terminate().await;

    let mut create = trefoil(&["token", "create", "--tenant", "billing", "--push", "--data"]);
    let billing = run(create.arg(server.data())).out.trim().to_owned();
    server.start().await;
    push_sample(&Client::new(server.url(), billing), "payroll").await;
    push_sample(&Client::new(server.url(), shop.token), "baskets").await;
    wait_for("the sample of the shop", async || received.lock().unwrap().contains("baskets")).await;
    assert!(!received.lock().unwrap().contains("payroll"));
}
