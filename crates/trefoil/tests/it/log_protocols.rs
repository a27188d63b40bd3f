//! Elasticsearch's `_bulk`, JSON lines and Splunk HEC in the real program. Headers and bodies have the forms that real senders use.

use crate::harness::{Client, Server, http_client, now_ns};
use reqwest::Method;
use serde_json::{Value, json};
use std::process::Command;

const BULK: &str = "/elasticsearch/shop/_bulk";
const EVENT: &str = "/services/collector/event";
const SHOP: &str = r#"{service_name="shop"}"#;

async fn start(limits: &str) -> (Server, Client) {
    let sections = format!("limits_config: {{{limits}}}\ndistributor: {{elasticsearch_version: 9.9.9}}");
    let mut server = Server::with_tokens("", &sections);
    server.start().await;
    let client = server.member_of("fake").await;
    (server, client)
}

fn bulk(documents: &[Value]) -> String {
    documents.iter().map(|document| format!("{{\"create\":{{}}}}\n{document}\n")).collect()
}

async fn post(client: &Client, agent: &str, path: &str, body: String) -> (u16, Value) {
    let answer =
        client.request(Method::POST, path).header("user-agent", agent).body(body).send().await.unwrap();
    let status = answer.status().as_u16();
    let text = answer.text().await.unwrap();
    (status, serde_json::from_str(&text).unwrap_or_else(|_| json!(text)))
}

fn statuses(answer: &Value) -> Vec<u64> {
    answer["items"]
        .as_array()
        .unwrap()
        .iter()
        .map(|item| item["create"]["status"].as_u64().unwrap())
        .collect()
}

fn past_second() -> i64 {
    now_ns() / 1_000_000_000 - 1
}

#[tokio::test]
async fn each_item_has_its_status_and_passes_the_ingest_rules() {
    let rules = r#"{name: quiet, signal: logs, selector: '{service_name="shop"} |= "noise"', action: drop},
        {name: grow, signal: logs, selector: '{service_name="shop"}', action: parse, stages: [{replace: {expression: '(#)', replace: much-too-long}}]}"#;
    let (_server, client) = start(&format!(
        "max_line_size: 10, reject_old_samples: true, ingest_rules: [{}]",
        rules.replace('\n', "")
    ))
    .await;
    let documents = [
        json!({"msg": "a", "level": "crit", "traceId": "ab"}),
        json!({"msg": "other", "app": "other"}),
        json!({"msg": "far too long"}),
        json!("no object"),
        json!({"msg": "old", "ts": 1_000_000_000}),
        json!({"msg": "noise"}),
        json!({"msg": "#"}),
        json!({"msg": "b"}),
    ];
    // These two repeat the whole request after a rejected item.
    for agent in ["Fluent-Bit", "elastic/6.2.37 (linux-amd64)"].repeat(2) {
        let (status, answer) = post(&client, agent, BULK, bulk(&documents)).await;
        assert_eq!((status, statuses(&answer)), (200, vec![201, 201, 400, 400, 400, 201, 400, 201]));
    }
    assert_eq!(client.lines(SHOP).await.len(), 4);
    assert_eq!(
        client.lines(&format!(r#"{SHOP} | detected_level="critical" | trace_id="ab""#)).await,
        ["a", "a"]
    );
    let (status, text) =
        post(&client, "", "/jsonline", "{\"msg\":\"far too long\"}\n{\"msg\":\"c\",\"app\":\"c\"}".into())
            .await;
    assert!(status == 400 && text.to_string().contains("line 1: max entry size"), "{text}");
    assert_eq!(client.lines(r#"{service_name="c"}"#).await, ["c"]);
}

#[tokio::test]
async fn repeats_are_kept_and_retries_are_not() {
    let (mut server, client) = start("max_global_streams_per_user: 10").await;
    let document = json!({"message": "same", "@timestamp": past_second(), "app": "shop"});
    let with_ids = [1, 2].map(|id| format!("{}\n{document}\n", json!({"index": {"_id": id}}))).concat();
    for round in 1..=3 {
        if round == 3 {
            server.terminate().await;
            server.start().await;
        }
        for (path, body) in [
            (BULK, bulk(&[document.clone(), document.clone()])),
            (BULK, with_ids.clone()),
            ("/elasticsearch/shop/events", document.to_string()),
            ("/jsonline", document.to_string()),
            (EVENT, json!({"event": document}).to_string()),
            ("/services/collector/raw?sourcetype=shop", "same\nsame\n".to_owned()),
        ] {
            assert_eq!(post(&client, "", path, body).await.0 / 100, 2, "{path}");
        }
        assert_eq!(client.lines(SHOP).await, vec!["same"; 7 * round + 2]);
    }
    let new_streams = (0..30).map(|host| json!({"msg": "new", "app": "new", "hostname": host}));
    let too_many: Vec<Value> = std::iter::once(document).chain(new_streams).collect();
    for _ in 0..2 {
        assert_eq!(post(&client, "", BULK, bulk(&too_many)).await.0, 429);
        assert_eq!(client.lines(SHOP).await.len(), 24);
    }
}

#[tokio::test]
async fn each_sender_gets_the_rejection_after_which_it_retries() {
    let (_server, client) = start("ingestion_rate_mb: 0.0000001, ingestion_burst_size_mb: 0.001").await;
    let document = json!({"message": "x".repeat(2000)});
    let body = bulk(std::slice::from_ref(&document));
    for (agent, status) in
        [("", 200), ("Fluent-Bit", 429), ("elasticsearch-py/9.6.2", 429), ("go-elasticsearch/7.17.10", 503)]
    {
        assert_eq!(post(&client, agent, BULK, body.clone()).await.0, status, "{agent}");
    }
    for agent in ["elasticsearch-js/9.4.3", "elastic-java/8.19.0"] {
        let (status, answer) = post(&client, agent, BULK, body.clone()).await;
        assert_eq!((status, statuses(&answer)), (200, vec![429]));
    }
    let rsyslog = http_client().post(format!("{}{BULK}", client.url)).bearer_auth(&client.token);
    let rsyslog = rsyslog.header("content-type", "application/json; charset=utf-8").body(body);
    assert!(async { rsyslog.send().await?.text().await }.await.is_err());
    assert_eq!(post(&client, "", "/jsonline", document.to_string()).await.0, 429);
    let (status, answer) = post(&client, "", EVENT, json!({"event": document}).to_string()).await;
    assert_eq!((status, &answer["code"]), (503, &json!(9)));
    assert_eq!(client.lines(r#"{service_name=~".+", job=""}"#).await.len(), 1);
}

#[tokio::test]
async fn handshakes_take_tokens_in_every_scheme() {
    let (server, client) = start("").await;
    let http = http_client();
    let request = |method: Method, path: &str| http.request(method, format!("{}{path}", client.url));
    let reader = server.token(json!({"name": "reader", "tenants": ["fake"], "permissions": ["read"]})).await;
    for (token, status) in [(client.token.as_str(), 200), (reader.token.as_str(), 403), ("wrong", 401)] {
        for scheme in ["ApiKey ", "Splunk ", "Token ", "Token fake:"] {
            let answer =
                request(Method::GET, "/elasticsearch").header("authorization", format!("{scheme}{token}"));
            assert_eq!(answer.send().await.unwrap().status().as_u16(), status, "{scheme}");
        }
        let answer = request(Method::POST, EVENT).basic_auth("x", Some(token)).body(r#"{"event":"a"}"#);
        assert_eq!(answer.send().await.unwrap().status().as_u16(), status);
    }
    for (method, path) in
        [(Method::OPTIONS, "/services/collector/event/1.0"), (Method::GET, "/services/collector/health")]
    {
        assert_eq!(request(method, path).send().await.unwrap().status().as_u16(), 200, "{path}");
    }
    assert!(client.send(Method::GET, "/elasticsearch/", String::new()).await.1.contains("9.9.9"));
    for method in [Method::HEAD, Method::PUT] {
        let answer =
            client.request(method.clone(), "/elasticsearch/_template/telegraf").send().await.unwrap();
        assert!(answer.status().is_success() && answer.headers()["x-elastic-product"] == "Elasticsearch");
        assert_eq!(answer.headers().contains_key("warning"), method == Method::PUT);
    }
}

#[tokio::test]
async fn metric_events_become_samples_and_are_acknowledged() {
    let (_server, client) = start("").await;
    let events = [
        json!({"time": past_second(), "event": "metric", "host": "a", "fields": {"metric_name": "cpu.idle", "_value": 3}}),
        json!({"fields": {"metric_name:cpu.idle": "high"}}),
        json!({"time": past_second(), "host": "a", "fields": {"core": "1", "metric_name:cpu.idle": 40, "metric_name:cpu.user": "500"}}),
    ];
    assert_eq!(post(&client, "", EVENT, events[1].to_string()).await.0, 400);
    let (status, answer) =
        post(&client, "", "/services/collector?channel=1", events.map(|event| event.to_string()).concat())
            .await;
    assert_eq!((status, &answer["rejected"]["events"]), (200, &json!(1)));
    let acks =
        post(&client, "", "/services/collector/ack", json!({"acks": [answer["ackId"]]}).to_string()).await.1;
    assert_eq!(acks["acks"][answer["ackId"].to_string()], true);
    let query = r#"/prometheus/api/v1/query?query=sum({__name__=~"cpu_.*",host="a"})"#;
    let (_, sum) = client.send(Method::GET, query, String::new()).await;
    assert!(sum.contains(r#""543""#), "{sum}");
}

/// Runs `script` for each kind of client, against a rate limit that each of its batches uses up.
async fn run_clients(command: &dyn Fn() -> Command, script: &str, kinds: &[(&str, usize)]) {
    let (_server, client) = start("ingestion_rate_mb: 0.002, ingestion_burst_size_mb: 0.0005").await;
    let script = format!("{}/../../tests/clients/{script}", env!("CARGO_MANIFEST_DIR"));
    for (kind, count) in kinds {
        let done = command()
            .args([
                &script,
                &kind.to_string(),
                &client.url,
                &client.token,
                &kind.to_string(),
                &count.to_string(),
            ])
            .output()
            .unwrap();
        assert!(done.status.success(), "{kind}: {}", String::from_utf8_lossy(&done.stderr));
        let mut lines = client.lines(&format!(r#"{{service_name="{kind}"}}"#)).await;
        let mut expected: Vec<String> = (0..*count).map(|number| format!("line {}", number / 2)).collect();
        lines.sort();
        expected.sort();
        assert_eq!(lines, expected, "{kind}");
    }
}

#[tokio::test]
#[ignore = "needs the Python clients"]
async fn clients_for_python_lose_nothing_at_the_rate_limit() {
    let python =
        std::env::var_os("TREFOIL_TEST_PYTHON").expect("TREFOIL_TEST_PYTHON is not set (see .ci/clients)");
    run_clients(
        &|| Command::new(&python),
        "documents.py",
        &[("elasticsearch", 300), ("opensearch", 300), ("splunk", 12)],
    )
    .await;
}

#[tokio::test]
#[ignore = "needs the Node clients"]
async fn clients_for_node_lose_nothing_at_the_rate_limit() {
    let packages = std::env::var_os("TREFOIL_TEST_NODE_PATH")
        .expect("TREFOIL_TEST_NODE_PATH is not set (see .ci/clients)");
    let node = || {
        let mut command = Command::new("node");
        command.env("NODE_PATH", &packages);
        command
    };
    run_clients(&node, "node/documents.js", &[("splunk", 300), ("elasticsearch", 300)]).await;
}
