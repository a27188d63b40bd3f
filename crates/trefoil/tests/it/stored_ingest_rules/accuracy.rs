//! The predicted saving of a rule against the real one: a day of data goes to one tenant as it is, and to another through the rule.

use super::{PREVIEW, RULES, expect};
use crate::harness::{Client, Server, now_ns};
use base::unit::{DAY_NS, MINUTE_NS, SECOND_NS};
use reqwest::Method;
use serde_json::{Value, json};

const APPS: [&str; 3] = ["shop", "bank", "mail"];

const LOG_RULES: &[&str] = &[
    r#"selector: '{app="mail"}', action: drop"#,
    r#"selector: '{app=~"shop|bank"} | json | path = "/health"', action: drop"#,
    r#"selector: '{app="shop"}', action: sample, rate: 0.2"#,
    r#"selector: '{app="bank"}', action: parse, stages: [{json: {expressions: {path: ""}}}, {output: {source: path}}]"#,
    "selector: '{}', action: mask, values: [email]",
    "selector: '{}', action: relabel, relabel_configs: [{action: labeldrop, regex: pod}]",
];
const METRIC_RULES: &[&str] = &[
    r#"selector: '{__name__=~"metric_[12]"}', action: drop"#,
    "selector: '{}', action: relabel, relabel_configs: [{action: keep, source_labels: [pod], regex: '[03]'}]",
];
const TRACE_RULES: &[&str] = &[
    r#"selector: '{ name = "/health" }', action: drop"#,
    r#"selector: '{ resource.service.name = "shop" && status != error }', action: sample, rate: 0.1"#,
    r#"selector: '{}', action: transform, statements: ['delete_key(span.attributes, "db.statement")']"#,
    "selector: '{}', action: hash, fields: [db.statement]",
];

fn random(number: u64, salt: u64) -> u64 {
    model::stream::fingerprint(&(number << 8 | salt).to_le_bytes())
}

fn attribute(key: &str, value: &str) -> Value {
    json!({"key": key, "value": {"stringValue": value}})
}

/// Path and body of the push with a quarter of the day. Traffic rises over the day, and health checks do not.
fn push_of(signal: &str, start_ns: i64, quarter: u64) -> (&'static str, String) {
    let streams = (0..12u64).map(|stream| {
        let app = APPS[stream as usize % 3];
        let pod = (stream / 3).to_string();
        let count = (2 + quarter) * (30 - 8 * (stream % 3));
        let rows = (0..count).map(move |at| {
            let number = (quarter * 12 + stream) * 1000 + at;
            let path = if random(number, 0) % (2 + quarter) < 2 { "/health" } else { "/checkout" };
            (number, start_ns + DAY_NS / 4 * quarter as i64 + DAY_NS / 4 / count as i64 * at as i64 + stream as i64, path)
        });
        let resource = json!({"attributes": [attribute("service.name", app)]});
        let items = rows.map(|(number, ns, path)| {
            let filler = "x".repeat(20 + random(number, 1) as usize % 30);
            match signal {
                "logs" => json!([ns.to_string(), json!({"path": path, "user": format!("{filler}@shop.test")}).to_string()]),
                "metrics" => json!({"timeUnixNano": ns.to_string(), "asDouble": number, "attributes": [attribute("pod", &pod)]}),
                _ => json!({
                    "traceId": format!("{:016x}{:016x}", random(number, 2), random(number, 3)), "spanId": format!("{:016x}", number + 1),
                    "name": path, "startTimeUnixNano": ns.to_string(), "endTimeUnixNano": (ns + 1000).to_string(),
                    "status": {"code": if random(number, 4) % 20 < 1 { 2 } else { 0 }},
                    "attributes": [attribute("db.statement", &format!("select * from orders where {filler}"))],
                }),
            }
        });
        let items = Value::from_iter(items);
        let name = format!("metric_{}", stream % 3);
        match signal {
            "logs" => json!({"stream": {"app": app, "pod": pod}, "values": items}),
            "metrics" => json!({"resource": resource, "scopeMetrics": [{"metrics": [{"name": name, "gauge": {"dataPoints": items}}]}]}),
            _ => json!({"resource": resource, "scopeSpans": [{"spans": items}]}),
        }
    });
    let (path, key) = match signal {
        "logs" => ("/loki/api/v1/push", "streams"),
        "metrics" => ("/otlp/v1/metrics", "resourceMetrics"),
        _ => ("/otlp/v1/traces", "resourceSpans"),
    };
    (path, json!({key: Value::from_iter(streams)}).to_string())
}

fn amounts(object: &Value, rows_key: &str) -> [f64; 3] {
    [rows_key, "bytes", "streams"].map(|key| object[key].as_f64().unwrap())
}

/// Rows, bytes and streams that a tenant has stored.
async fn stored(client: &Client, signal: &str, range: &str) -> [f64; 3] {
    if signal == "logs" {
        let path = format!("/loki/api/v1/index/stats?query=%7Bapp=~%22.%2B%22%7D&{range}");
        return amounts(&expect(200, client, Method::GET, &path, "").await, "entries");
    }
    // The APIs of Prometheus and Tempo have no sizes. The sums before a rule do not depend on it.
    let rule = format!("{{name: all, signal: {signal}, selector: '{{}}', action: drop}}");
    let [_, bytes, streams] = amounts(
        &expect(200, client, Method::POST, &format!("{PREVIEW}?{range}"), &rule).await["before"],
        "rows",
    );
    let length = |list: &Value| list.as_array().unwrap().len() as f64;
    if signal == "traces" {
        // Each trace has one span.
        let found =
            expect(200, client, Method::GET, &format!("/tempo/api/search?q=%7B%7D&limit=4000&{range}"), "")
                .await;
        return [length(&found["traces"]), bytes, streams];
    }
    let found =
        expect(200, client, Method::GET, "/api/v1/query?query=%7Bpod=~%22.%2B%22%7D%5B2d%5D", "").await;
    let series = found["data"]["result"].as_array().unwrap();
    [series.iter().map(|one| length(&one["values"])).sum(), bytes, series.len() as f64]
}

#[tokio::test(flavor = "multi_thread")]
async fn predicted_savings_are_within_a_tenth_of_the_real_ones() {
    let mut server =
        Server::with_tokens("", "distributor: {ingest_rules_hash_key: a key for this test only}");
    server.start().await;
    let start_ns = (now_ns() - DAY_NS) / MINUTE_NS * MINUTE_NS;
    let range = format!("start={}&end={}", start_ns / SECOND_NS, (start_ns + DAY_NS) / SECOND_NS);
    for (signal, rules) in [("logs", LOG_RULES), ("metrics", METRIC_RULES), ("traces", TRACE_RULES)] {
        let pushes = [0, 1, 2, 3].map(|quarter| push_of(signal, start_ns, quarter));
        let push = async |client: &Client, pushes: &[(&str, String)]| {
            for (path, body) in pushes {
                expect(if signal == "logs" { 204 } else { 200 }, client, Method::POST, path, body).await;
            }
        };
        let plain = server.member_of(signal).await;
        push(&plain, &pushes[..3]).await;
        assert!(plain.send(Method::POST, "/flush/tenant", String::new()).await.0 < 300);
        push(&plain, &pushes[3..]).await;
        let without_rule = stored(&plain, signal, &range).await;
        assert_eq!(without_rule[0], 3696.0);
        for (at, keys) in rules.iter().enumerate() {
            let rule = format!("{{name: rule, signal: {signal}, {keys}}}");
            let ruled = server.member_of(&format!("{signal}-{at}")).await;
            expect(200, &ruled, Method::POST, RULES, &rule).await;
            push(&ruled, &pushes).await;
            let with_rule = stored(&ruled, signal, &range).await;
            let real = [0, 1, 2].map(|at| without_rule[at] - with_rule[at]);
            let exact = expect(200, &plain, Method::POST, &format!("{PREVIEW}?{range}"), &rule).await;
            let path =
                format!("{PREVIEW}?{range}&max_bytes={}", exact["before"]["bytes"].as_u64().unwrap() * 2 / 5);
            let sampled = expect(200, &plain, Method::POST, &path, &rule).await;
            assert!(
                real != [0.0; 3]
                    && exact["sampled"] == false
                    && sampled["read_share"].as_f64().unwrap() < 0.4,
                "{rule}: {sampled}"
            );
            assert_eq!(amounts(&exact["saved"], "rows"), real, "{rule}");
            let estimate = amounts(&sampled["saved"], "rows");
            println!("{rule}: {estimate:?} for {real:?}");
            assert!((0..3).all(|at| (estimate[at] - real[at]).abs() <= real[at].abs() / 10.0), "{rule}");
        }
    }
}
