//! Joins in a cluster: in queries over rows in memory and in blocks, in explanations and in alerts.

use crate::harness::{Server, free_ports, http_client, wait_for};
use base::unit::SECOND_NS;
use serde_json::{Value, json};

/// More requests than a node asks other nodes for by their trace ids.
const REQUESTS: i64 = 3000;

const SLOW: &str = r#"sum(count_over_time({app="checkout"} | trace.duration > 2s [10m]))"#;
const DECLINED: &str = r#"{ trace:id in logql({app="payment"} |= "declined") }"#;

async fn post(node: &Server, tenant: &str, path: &str, body: Value) {
    let request = http_client().post(format!("{}{path}", node.url())).header("x-scope-orgid", tenant);
    let answer =
        request.header("content-type", "application/json").body(body.to_string()).send().await.unwrap();
    assert!(answer.status().is_success(), "{}", answer.text().await.unwrap());
}

/// Sends requests of which each `one_in`th is slow, and each second one is declined. `checkout` has its trace ids in
/// metadata, `payment` in its text.
async fn send(node: &Server, tenant: &str, one_in: i64) {
    let start_ns = crate::harness::now_ns() - 60 * SECOND_NS;
    let mut checkout = Vec::new();
    let mut payment = Vec::new();
    let mut spans = Vec::new();
    for number in 1..=REQUESTS {
        let id = format!("{number:032x}");
        let ts_ns = start_ns + number;
        checkout.push(json!([ts_ns.to_string(), "order", {"trace_id": id}]));
        let outcome = if number % 2 == 0 { "declined" } else { "paid" };
        payment.push(json!([ts_ns.to_string(), format!("{outcome} traceId={id}")]));
        let end_ns = ts_ns + if number % one_in == 0 { 3 } else { 1 } * SECOND_NS;
        spans.push(json!({
            "traceId": id, "spanId": "0000000000000001", "name": "order",
            "startTimeUnixNano": ts_ns.to_string(), "endTimeUnixNano": end_ns.to_string(),
        }));
    }
    let stream = |app: &str, values: Vec<Value>| json!({"stream": {"app": app}, "values": values});
    let streams = [stream("checkout", checkout), stream("payment", payment)];
    post(node, tenant, "/loki/api/v1/push", json!({"streams": streams})).await;
    post(node, tenant, "/otlp/v1/traces", json!({"resourceSpans": [{"scopeSpans": [{"spans": spans}]}]}))
        .await;
}

async fn ask(node: &Server, tenant: &str, path: &str, query: &str) -> Value {
    let url = reqwest::Url::parse_with_params("http://node/", [("query", query), ("q", query)]).unwrap();
    node.get_as(tenant, &format!("{path}?since=10m&limit=7&{}", url.query().unwrap())).await.unwrap()
}

async fn check_answers(node: &Server) {
    let value = |answer: Value| answer["data"]["result"][0]["value"][1].clone();
    assert_eq!(value(ask(node, "t", "/loki/api/v1/query", SLOW).await), "300");
    assert_eq!(value(ask(node, "other", "/loki/api/v1/query", SLOW).await), "3000");
    let lines = ask(node, "t", "/loki/api/v1/query_range", r#"{app="payment"} | trace.duration > 2s"#).await;
    let newest = &lines["data"]["result"][0]["values"];
    assert_eq!(newest[1][1], format!("declined traceId={:032x}", REQUESTS - 10), "{lines}");
    let lines = ask(node, "t", "/loki/api/v1/query_range", r#"{app="checkout"} | trace.duration > 2s"#).await;
    assert_eq!(lines["data"]["result"].as_array().unwrap().len(), 7);
    let lines = ask(node, "t", "/loki/api/v1/query_range", r#"{app="checkout"} | trace.duration > 9s"#).await;
    assert_eq!(lines["data"]["result"], json!([]));
    let traces = ask(node, "t", "/tempo/api/search", DECLINED).await;
    assert_eq!(traces["traces"][1]["traceID"], format!("{:032x}", REQUESTS - 2), "{traces}");
    let ratio = format!(
        "sum(sum_over_time(traceql({DECLINED} | count_over_time())[9m:1m] offset -1m)) / logql({SLOW})"
    );
    assert_eq!(value(ask(node, "t", "/prometheus/api/v1/query", &ratio).await), "5");
}

#[tokio::test(flavor = "multi_thread")]
async fn every_node_joins_the_rows_of_a_tenant() {
    let bucket = tempfile::tempdir().unwrap();
    let rules = tempfile::tempdir().unwrap();
    let alerts = [("Lines", format!("{SLOW} == 300")), ("Metrics", format!("logql({SLOW}) == vector(300)"))];
    let alerts = alerts.map(|(name, expr)| json!({"alert": name, "expr": expr}));
    std::fs::create_dir(rules.path().join("t")).unwrap();
    let file = json!({"groups": [{"name": "joins", "interval": "2s", "rules": alerts}]});
    std::fs::write(rules.path().join("t/rules.yaml"), file.to_string()).unwrap();
    let ports: [u16; 3] = free_ports();
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let [mut a, mut b, mut c] = [("a", ports[0]), ("b", ports[1]), ("c", ports[2])].map(|(name, port)| {
        let node = Server::node(name, "all", bucket.path(), port, &join);
        node.change_config(|config| {
            config["ruler_storage"] = json!({"local": {"directory": rules.path()}});
        });
        node
    });
    tokio::join!(a.start(), b.start(), c.start());
    let nodes = [&a, &b, &c];
    for node in nodes {
        node.wait_for_ring(&[("a", "ACTIVE"), ("b", "ACTIVE"), ("c", "ACTIVE")]).await;
    }
    send(&a, "t", 10).await;
    send(&b, "other", 1).await;
    for node in nodes {
        check_answers(node).await;
    }
    wait_for("both alerts", async || {
        let alerts = c.get_as("t", "/prometheus/api/v1/alerts").await.ok()?;
        (alerts["data"]["alerts"].as_array()?.len() == 2).then_some(())
    })
    .await;
    for node in nodes {
        post(node, "t", "/flush", Value::Null).await;
    }
    check_answers(&b).await;
    for (query, joined) in [(SLOW, "joined traceql"), (DECLINED, "joined logql")] {
        let explanation = ask(&c, "t", "/loki/api/v1/explain", query).await;
        assert!(
            explanation["data"]["leaves"][1]["text"].as_str().unwrap().starts_with(joined),
            "{explanation}"
        );
    }
}
