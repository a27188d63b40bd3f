//! Each generated log record and span of OTLP is found again apart from the others, or is counted as dropped.

use crate::harness::{Agent, Random, Server, free_ports, http_client, now_ns, run_on, wait_for_value};
use serde_json::{Value, json};
use std::collections::BTreeMap;

const MARK: &str = "...[truncated]";
const NAMES: [&str; 10] = ["order", "a.b", "заказ", "номер", "用户.id", "订单.id", "ü", "...", "", "9"];
const REQUESTS: usize = 12;

/// Numbers of records by their service and the first word of their text, and of spans by their service and id.
type Counts = BTreeMap<(String, String), u64>;

/// The requests of a test, and what a server must make of them.
#[derive(Default)]
struct Ledger {
    logs: Counts,
    spans: Counts,
    /// The short values that the attributes of a record must have, by its text.
    values: BTreeMap<String, Vec<String>>,
    /// Path and body, and the number of items that cannot be stored.
    requests: Vec<(&'static str, Value, u64)>,
}

fn attribute(name: &str, value: &str) -> Value {
    json!({"key": name, "value": {"stringValue": value}})
}

/// Attributes with arbitrary names, and the values among them that must arrive whole.
fn attributes(random: &mut Random) -> (Vec<Value>, Vec<String>) {
    let mut names = NAMES;
    random.shuffle(&mut names);
    let values: Vec<String> = (0..random.below(5)).map(|at| format!("value{at}")).collect();
    let mut attributes: Vec<_> =
        names.iter().zip(&values).map(|(name, value)| attribute(name, value)).collect();
    if random.below(25) == 0 {
        attributes.push(attribute("exception.stacktrace", &"\tat я\n".repeat(12_300)));
    }
    (attributes, values)
}

/// Spoils one item in ten, except for the `first`, so that it cannot be stored. Returns whether it did.
fn spoil(random: &mut Random, item: &mut Value, is_first: bool) -> bool {
    let deep = (0..70).fold(json!({}), |inner, _| json!({"arrayValue": {"values": [inner]}}));
    match random.below(30) {
        _ if is_first => return false,
        0 => item["attributes"] = json!([{"key": "n", "value": {"intValue": "1e99"}}]),
        1 => item["flags"] = json!("sampled"),
        2 if random.below(4) == 0 => item["attributes"] = json!([{"key": "deep", "value": deep}]),
        _ => return false,
    }
    true
}

impl Ledger {
    fn generate(seed: u64) -> Self {
        let mut ledger = Self::default();
        let random = &mut Random(seed);
        let start_ms = now_ns() / 1_000_000 - 10_000;
        for request in 0..REQUESTS {
            let mut logs = Vec::new();
            let mut spans = Vec::new();
            let mut invalid = [0, 0];
            // A service can have several resources in one request.
            for part in 0..=random.below(4) {
                let service = format!("service{}", random.below(3));
                let resource =
                    json!({"attributes": [attribute("service.name", &service), attribute("хост", "h")]});
                let mut records = Vec::new();
                let mut items = Vec::new();
                for at in 0..=random.below(8) {
                    let id = format!("{:016x}", 1 + request * 100 + (part * 10 + at) as usize);
                    let time_ns = (start_ms + random.below(3) as i64) * 1_000_000;
                    let key = (service.clone(), id);
                    invalid[0] += ledger.add_records(random, &key, time_ns, &mut records);
                    invalid[1] += ledger.add_span(random, key, time_ns, &mut items);
                }
                random.shuffle(&mut records);
                logs.push(json!({"resource": resource, "scopeLogs": [{"logRecords": records}]}));
                spans.push(json!({"resource": resource, "scopeSpans": [{"spans": items}]}));
            }
            ledger.requests.push(("/v1/logs", json!({"resourceLogs": logs}), invalid[0]));
            ledger.requests.push(("/v1/traces", json!({"resourceSpans": spans}), invalid[1]));
        }
        let retries = ledger.requests.clone().into_iter().filter(|_| random.is_heads());
        ledger.requests.extend(retries.collect::<Vec<_>>());
        random.shuffle(&mut ledger.requests);
        ledger
    }

    /// Adds a record with its repeats. Returns the number of those that cannot be stored.
    fn add_records(
        &mut self,
        random: &mut Random,
        key: &(String, String),
        time_ns: i64,
        out: &mut Vec<Value>,
    ) -> u64 {
        let (attributes, values) = attributes(random);
        let trace_id = ["", "4bf92f3577b34da6a3ce929d0e0e4736", "a3ce929d0e0e4736"][random.index(3)];
        let mut record = json!({
            "timeUnixNano": time_ns.to_string(), "body": {"stringValue": key.1}, "attributes": attributes, "traceId": trace_id,
        });
        let is_spoilt = spoil(random, &mut record, out.is_empty());
        let count = [1, 1, 2, 5][random.index(4)];
        out.extend(vec![record; count as usize]);
        if is_spoilt {
            return count;
        }
        self.logs.insert(key.clone(), count);
        self.values.insert(key.1.clone(), values);
        0
    }

    fn add_span(
        &mut self,
        random: &mut Random,
        key: (String, String),
        time_ns: i64,
        out: &mut Vec<Value>,
    ) -> u64 {
        let mut span = json!({
            "traceId": key.1.repeat(2), "spanId": key.1, "name": "work", "attributes": attributes(random).0,
            "startTimeUnixNano": time_ns.to_string(), "endTimeUnixNano": (time_ns + 5).to_string(),
        });
        let is_spoilt = spoil(random, &mut span, out.is_empty());
        out.push(span);
        if !is_spoilt {
            self.spans.insert(key, 1);
        }
        u64::from(is_spoilt)
    }

    /// Number of items that cannot be stored in the requests to `path`, retries included.
    fn invalid(&self, path: &str) -> u64 {
        self.requests.iter().filter(|request| request.0 == path).map(|request| request.2).sum()
    }

    async fn check(&self, server: &Server) {
        wait_for_value("the records", self.logs.clone(), async || {
            let mut counts = Counts::new();
            lines(server).await.into_iter().for_each(|(key, _)| *counts.entry(key).or_default() += 1);
            counts
        })
        .await;
        let mut shortened = 0;
        for ((_, text), metadata) in lines(server).await {
            let values: Vec<_> =
                metadata.as_object().unwrap().values().map(|value| value.as_str().unwrap()).collect();
            assert!(
                self.values[&text].iter().all(|value| values.contains(&value.as_str())),
                "{text}: {metadata}"
            );
            if let Some(stack) = metadata["exception_stacktrace"].as_str() {
                assert!(stack.len() > 60_000 && stack.ends_with(MARK));
                shortened += 1;
            }
        }
        assert!(shortened > 0);
        wait_for_value("the spans", self.spans.clone(), async || spans(server).await).await;
    }
}

/// Service, text and metadata of all lines.
async fn lines(server: &Server) -> Vec<((String, String), Value)> {
    let params = [("query", r#"{service_name=~"service.*"}"#), ("limit", "5000")];
    let answer = server.get("/loki/api/v1/query_range", &params).await;
    let mut lines = Vec::new();
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    for stream in answer["result"].as_array().unwrap() {
        for line in stream["values"].as_array().unwrap() {
            lines.push((
                (text(&stream["stream"]["service_name"]), text(&line[1])),
                line[2]["structuredMetadata"].clone(),
            ));
        }
    }
    lines
}

async fn spans(server: &Server) -> Counts {
    let answer = server.get_as("fake", "/api/search?q=%7B%7D&limit=1000").await.unwrap();
    let of_trace = |trace: &Value| {
        let service = trace["rootServiceName"].as_str().unwrap();
        let set = &trace["spanSets"][0];
        let id = format!("{:0>16}", set["spans"][0]["spanID"].as_str().unwrap());
        ((service.to_owned(), id), set["matched"].as_u64().unwrap())
    };
    answer["traces"].as_array().unwrap().iter().map(of_trace).collect()
}

/// Sends a request that must succeed, and returns the number of items that the response reports as rejected.
async fn send(url: &str, body: &Value) -> u64 {
    let request = http_client().post(url).header("content-type", "application/json");
    let answer = request.body(body.to_string()).send().await.unwrap();
    let status = answer.status();
    let text = answer.text().await.unwrap();
    assert!(status.is_success(), "{url}: {status} {text}");
    let partial = serde_json::from_str::<Value>(&text).unwrap_or_default()["partialSuccess"].take();
    let count = partial["rejectedLogRecords"].as_str().or(partial["rejectedSpans"].as_str());
    count.map_or(0, |count| count.parse().unwrap())
}

async fn discards(server: &Server) -> Vec<Value> {
    server.get_as("fake", "/trefoil/api/v1/discards").await.unwrap()["discards"].as_array().unwrap().clone()
}

#[tokio::test]
async fn each_record_and_span_is_stored_once_or_counted() {
    let mut server = Server::with_defaults();
    let ledger = Ledger::generate(1);
    server.start().await;
    for (path, body, invalid) in &ledger.requests {
        assert_eq!(send(&format!("{}/otlp{path}", server.url()), body).await, *invalid);
    }
    ledger.check(&server).await;
    let listed = discards(&server).await;
    for (path, signal, counter) in [
        ("/v1/logs", "logs", "loki_discarded_samples_total"),
        ("/v1/traces", "traces", "tempo_discarded_spans_total"),
    ] {
        let discard = listed.iter().find(|discard| discard["signal"] == signal).unwrap();
        assert_eq!(discard["count"], ledger.invalid(path));
        assert!(discard["example"].as_str().unwrap().contains("Read"), "{discard}");
        assert_eq!(server.metric(counter, "").await, ledger.invalid(path) as f64);
    }

    // The server remembers no request after a crash.
    server.kill();
    server.start().await;
    for (path, body, _) in &ledger.requests {
        send(&format!("{}{path}", server.url()), body).await;
    }
    server.flush().await;
    ledger.check(&server).await;
}

#[tokio::test]
async fn each_record_and_span_passes_an_agent_once_or_is_reported() {
    let mut server = Server::with_defaults();
    let ledger = Ledger::generate(2);
    let [port] = free_ports();
    server.start().await;
    let config = json!({
        "server": {"disable": true},
        "clients": [{"url": server.url(), "batchwait": "50ms"}],
        "disk_buffer": {"directory": server.dir().join("outbox")},
        "otlp": {"http_port": port},
    });
    let _agent = Agent::listening(&config, port).await;
    for (at, request @ (path, body, invalid)) in ledger.requests.iter().enumerate() {
        let rejected = send(&format!("http://127.0.0.1:{port}{path}"), body).await;
        assert!(rejected == *invalid || ledger.requests[..at].contains(request));
    }
    ledger.check(&server).await;
}

#[tokio::test]
async fn a_mask_covers_escaped_names_and_examples() {
    let rule = "{name: m, signal: logs, selector: '{}', action: mask, fields: [заказ, 用户.id, ü]}";
    let mut server = Server::with_limits(&format!("ingest_rules: [{rule}]"));
    server.start().await;
    let names = ["заказ", "заказ2", "shop.用户.id", "ü", "订单.id"];
    let attributes = names.map(|name| attribute(name, if name == "订单.id" { "kept" } else { "secret" }));
    let records = json!([{"body": {"stringValue": "a"}, "attributes": attributes}, {"flags": "secret"}]);
    let resource = json!({"attributes": [attribute("service.name", "service0")]});
    let body = json!({"resourceLogs": [{"resource": resource, "scopeLogs": [{"logRecords": records}]}]});
    assert_eq!(send(&format!("{}/v1/logs", server.url()), &body).await, 1);
    let stored = lines(&server).await[0].1.to_string();
    assert!(stored.contains("kept") && !stored.contains("secret"), "{stored}");
    let listed = discards(&server).await;
    assert_eq!((&listed[0]["reason"], &listed[0]["example"]), (&json!("invalid_record"), &Value::Null));
}

#[tokio::test]
async fn names_that_change_on_the_way_are_explained() {
    let mut server = Server::with_defaults();
    server.start().await;
    let record = |pairs: [(&str, &str); 2]| json!({"body": {"stringValue": "a"}, "attributes": pairs.map(|(name, value)| attribute(name, value))});
    let records = [
        record([("größe", "1"), ("grüße", "2")]),
        record([("user.id", "a"), ("user_id", "a")]),
        record([("team", "red"), ("other", "b")]),
        record([("team", "blue"), ("other", "c")]),
    ];
    let resource = json!({"attributes": [attribute("service.name", "service0"), attribute("team", "blue")]});
    let body = json!({"resourceLogs": [{"resource": resource, "scopeLogs": [{"logRecords": records}]}]});
    assert_eq!(send(&format!("{}/v1/logs", server.url()), &body).await, 0);
    let listed = discards(&server).await;
    assert_eq!((&listed[0]["reason"], &listed[0]["count"]), (&json!("duplicate_attribute_name"), &json!(2)));
    assert!(listed[0]["example"].as_str().unwrap().contains("gr_e"), "{listed:?}");
    let stored = lines(&server).await;
    let has = |name: &str, value: &str| stored.iter().any(|(_, metadata)| metadata[name] == value);
    assert!(has("gr_e", "2") && has("gr_e_2", "1") && has("team_2", "red"), "{stored:?}");
    let path = "/loki/api/v1/query_range?query=%7Bservice_name=%22service0%22%7D%7Cgr%C3%B6%C3%9Fe=%221%22";
    let answer = server.get_as("fake", path).await.unwrap();
    assert!(answer["warnings"][0].as_str().unwrap().contains("größe is stored as gr_e"), "{answer}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_command_line_shows_the_logged_exception_and_the_consumer_of_a_trace() {
    let mut server = Server::with_defaults();
    server.start().await;
    let producer = "a".repeat(32);
    let consumer = "b".repeat(32);
    let span = "1".repeat(16);
    let time = now_ns().to_string();
    let resource = json!({"attributes": [attribute("service.name", "shop")]});
    let spans = json!([
        {"traceId": producer, "spanId": span, "name": "send", "kind": 4, "startTimeUnixNano": time, "endTimeUnixNano": time},
        {"traceId": consumer, "spanId": "2".repeat(16), "name": "receive", "kind": 5, "startTimeUnixNano": time,
         "endTimeUnixNano": time, "links": [{"traceId": producer, "spanId": span}]},
    ]);
    let exception = [attribute("exception.type", "KeyError"), attribute("exception.message", "card")];
    let records = json!([{"traceId": producer, "timeUnixNano": time, "attributes": exception, "body": {"stringValue": "failed"}}]);
    let traces = json!({"resourceSpans": [{"resource": resource, "scopeSpans": [{"spans": spans}]}]});
    let logs = json!({"resourceLogs": [{"resource": resource, "scopeLogs": [{"logRecords": records}]}]});
    send(&format!("{}/v1/traces", server.url()), &traces).await;
    send(&format!("{}/v1/logs", server.url()), &logs).await;
    let shown = run_on(&server, &["trace", &producer, "--verbose"]);
    assert!(shown.contains("shop logged KeyError: card"), "{shown}");
    assert!(shown.contains(&format!("linked from trace {consumer}: shop receive")), "{shown}");
}

#[tokio::test]
async fn rejected_samples_and_requests_are_listed_with_an_example() {
    let mut server = Server::with_defaults();
    server.start().await;
    let gauge = |time_ns: i64| json!({"name": "depth", "gauge": {"dataPoints": [{"timeUnixNano": time_ns.to_string(), "asInt": "1"}]}});
    let metrics = [gauge(now_ns()), gauge(now_ns() + 3_600_000_000_000)];
    let url = format!("{}/v1/metrics", server.url());
    send(&url, &json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": metrics}]}]})).await;
    let damaged = http_client().post(url).header("content-type", "application/json").body("{");
    assert_eq!(damaged.send().await.unwrap().status(), 400);
    let listed = discards(&server).await;
    let summary: Vec<_> =
        listed.iter().map(|one| format!("{} {} {}", one["signal"], one["reason"], one["count"])).collect();
    assert_eq!(summary, [r#""metrics" "invalid_request" 1"#, r#""metrics" "too_far_in_future" 1"#]);
    assert!(listed[1]["example"].as_str().unwrap().contains("depth"), "{listed:?}");
}
