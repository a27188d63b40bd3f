//! The recorded output of common loggers gives the same levels, times, masks and error groups through every protocol.

use crate::harness::{Server, TestClock, http_client, now_ns};
use base::unit::{DAY_NS, MS_NS, SECOND_NS};
use serde_json::{Value, json};

const RECORDED: &str = include_str!("loggers/recorded.txt");

/// The lines of each protocol have its name in the label or metadata `index`.
const PROTOCOLS: [&str; 6] = ["loki", "otlp", "bulk", "jsonline", "hec", "influx"];

/// Message and level of the four lines of each logger.
const LOGGED: [(&str, &str); 4] = [
    ("Order placed", "info"),
    ("Stock is low", "warn"),
    ("Request failed", "error"),
    ("Request failed", "error"),
];

struct Logger {
    name: &'static str,
    /// Types of its two errors, ascending. Those of Go have none.
    error_types: Vec<&'static str>,
    records: Vec<Record>,
}

struct Record {
    ts_ns: i64,
    text: String,
}

impl Record {
    /// Reads a recorded line, and moves its time by whole days to the day before yesterday.
    fn parse(line: &str, now_ns: i64) -> Self {
        let (ms, text) = line.split_once(' ').unwrap();
        let recorded_ns = ms.parse::<i64>().unwrap() * MS_NS;
        let ts_ns = recorded_ns + (now_ns / DAY_NS - 2 - recorded_ns / DAY_NS) * DAY_NS;
        let date = |ns| model::time::rfc3339(ns)[..10].to_owned();
        let seconds = |ns: i64| (ns / SECOND_NS).to_string();
        let text =
            text.replace(&date(recorded_ns), &date(ts_ns)).replace(&seconds(recorded_ns), &seconds(ts_ns));
        Self { ts_ns, text }
    }

    /// The fields as a shipper parses them, with `separator` between nested names. Arrays stay JSON.
    fn fields(&self, separator: char) -> Vec<(String, Value)> {
        let mut fields = Vec::new();
        let mut pending = vec![(String::new(), serde_json::from_str::<Value>(&self.text).unwrap())];
        while let Some((name, value)) = pending.pop() {
            let nested = |key: String| if name.is_empty() { key } else { format!("{name}{separator}{key}") };
            match value {
                Value::Object(members) => {
                    pending.extend(members.into_iter().map(|(key, value)| (nested(key), value)));
                }
                Value::Array(_) => fields.push((name, json!(value.to_string()))),
                Value::Null => {}
                _ => fields.push((name, value)),
            }
        }
        fields
    }

    /// The line with the fields that a shipper adds.
    fn document(&self, service: &str, index: &str) -> String {
        format!(r#"{{"service.name":"{service}","_index":"{index}",{}"#, &self.text[1..])
    }

    /// A record of OTLP with the message as its body, and without a severity.
    fn log_record(&self) -> Value {
        let mut fields = self.fields('.');
        let is_message = |name: &str| ["message", "msg", "@message", "event", "text"].contains(&name);
        let (_, body) = fields.remove(fields.iter().position(|(name, _)| is_message(name)).unwrap());
        let attributes: Vec<Value> = fields.iter().map(|(name, value)| attribute(name, value)).collect();
        json!({"timeUnixNano": self.ts_ns.to_string(), "body": {"stringValue": body}, "attributes": attributes})
    }

    fn point(&self, service: &str) -> String {
        let field = |(name, value): (String, Value)| match value {
            Value::String(text) => format!("{name}=\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\"")),
            other => format!("{name}={other}"),
        };
        let fields: Vec<String> = self.fields('_').into_iter().map(field).collect();
        format!("logs,index=influx,service.name={service} {} {}", fields.join(","), self.ts_ns)
    }
}

fn attribute(name: &str, value: &Value) -> Value {
    let value = match value {
        Value::Number(number) if number.is_i64() => json!({"intValue": number}),
        Value::Number(number) => json!({"doubleValue": number}),
        Value::Bool(flag) => json!({"boolValue": flag}),
        text => json!({"stringValue": text}),
    };
    json!({"key": name, "value": value})
}

fn loggers(now_ns: i64) -> Vec<Logger> {
    let parse = |block: &'static str| {
        let (head, lines) = block.split_once('\n').unwrap();
        let error_types = head.split(' ').skip(2).map(|kind| kind.trim_matches('-')).collect();
        let records = lines.lines().map(|line| Record::parse(line, now_ns)).collect();
        Logger { name: head.split(' ').next().unwrap(), error_types, records }
    };
    RECORDED.split("\n\n").skip(1).map(parse).collect()
}

/// Path and body of a push. Only Loki's push, OTLP and InfluxDB are told the time, because they do not take it from a field.
fn request(protocol: &str, loggers: &[Logger]) -> (&'static str, String) {
    let records =
        || loggers.iter().flat_map(|logger| logger.records.iter().map(|record| (logger.name, record)));
    let lines = |line: &dyn Fn(&str, &Record) -> String| {
        records().map(|(name, record)| line(name, record) + "\n").collect::<String>()
    };
    let items = |item: &dyn Fn(&str, &Record) -> Value| {
        records().map(|(name, record)| item(name, record)).collect::<Value>()
    };
    match protocol {
        "loki" => {
            let streams = items(
                &|name, record| json!({"stream": {"service_name": name, "index": "loki"}, "values": [[record.ts_ns.to_string(), record.text]]}),
            );
            ("/loki/api/v1/push", json!({"streams": streams}).to_string())
        }
        "otlp" => {
            let resources = items(&|name, record| {
                let attributes =
                    [attribute("service.name", &json!(name)), attribute("index", &json!("otlp"))];
                json!({"resource": {"attributes": attributes}, "scopeLogs": [{"logRecords": [record.log_record()]}]})
            });
            ("/otlp/v1/logs", json!({"resourceLogs": resources}).to_string())
        }
        "bulk" => (
            "/elasticsearch/bulk/_bulk",
            lines(&|name, record| format!("{{\"create\":{{}}}}\n{}", record.document(name, "bulk"))),
        ),
        "jsonline" => ("/jsonline", lines(&|name, record| record.document(name, "jsonline"))),
        "hec" => (
            "/services/collector/event",
            lines(&|name, record| format!(r#"{{"event":{}}}"#, record.document(name, "hec"))),
        ),
        _ => (
            "/influx/api/v2/write?precision=ns&_stream_fields=index",
            lines(&|name, record| record.point(name)),
        ),
    }
}

async fn post(server: &Server, path: &str, body: String, header: Option<(&str, &str)>) -> (u16, String) {
    let mut request =
        http_client().post(format!("{}{path}", server.url())).header("content-type", "application/json");
    if let Some((name, value)) = header {
        request = request.header(name, value);
    }
    let answer = request.body(body).send().await.unwrap();
    (answer.status().as_u16(), answer.text().await.unwrap())
}

/// The streams of `query` since `start_ns`.
async fn streams(server: &Server, query: &str, start_ns: i64) -> Vec<Value> {
    let start = start_ns.to_string();
    let end = (now_ns() + SECOND_NS).to_string();
    let params = [("query", query), ("start", &start), ("end", &end), ("limit", "1000")];
    server.get("/loki/api/v1/query_range", &params).await["result"].as_array().unwrap().clone()
}

fn check_lines(protocol: &str, logger: &Logger, streams: &[Value]) {
    let own = streams.iter().filter(|stream| stream["stream"]["service_name"] == logger.name);
    let mut found = Vec::new();
    for entry in own.flat_map(|stream| stream["values"].as_array().unwrap()) {
        let text = entry[1].as_str().unwrap();
        let whole = entry.to_string();
        assert!(
            whole.contains("***") && !whole.contains("hunter2"),
            "{} through {protocol}: {whole}",
            logger.name
        );
        let message = LOGGED.iter().map(|(message, _)| *message).find(|message| text.contains(message));
        let level = entry[2]["structuredMetadata"]["detected_level"].as_str();
        found.push((message, level, entry[0].as_str().unwrap().parse::<i64>().unwrap() / MS_NS));
    }
    let logged = LOGGED.iter().zip(&logger.records);
    let mut expected: Vec<_> = logged
        .map(|((message, level), record)| (Some(*message), Some(*level), record.ts_ns / MS_NS))
        .collect();
    found.sort_unstable();
    expected.sort_unstable();
    assert_eq!(found, expected, "{} through {protocol}", logger.name);
}

/// Each error must be one group with a line of each protocol, and the query of the group must find its example.
async fn check_errors(server: &Server, loggers: &[Logger], start_ns: i64) {
    let start = start_ns.to_string();
    let end = (start_ns + 3600 * SECOND_NS).to_string();
    let request = http_client().get(format!("{}/trefoil/api/v1/errors", server.url()));
    let text = request.query(&[("start", start), ("end", end)]).send().await.unwrap().text().await.unwrap();
    let answer: Value = serde_json::from_str(&text).unwrap();
    for logger in loggers {
        let groups =
            answer["errors"].as_array().unwrap().iter().filter(|group| group["service"] == logger.name);
        let mut found: Vec<_> = groups
            .clone()
            .map(|group| (group["type"].as_str().unwrap(), group["count"].as_u64().unwrap()))
            .collect();
        found.sort_unstable();
        let expected: Vec<_> =
            logger.error_types.iter().map(|kind| (*kind, PROTOCOLS.len() as u64)).collect();
        assert_eq!(found, expected, "{}", logger.name);
        for group in groups {
            let query = group["query"]["text"].as_str().unwrap();
            assert!(!streams(server, query, start_ns).await.is_empty(), "{query}");
        }
    }
}

async fn check_headers_of_victoria_logs(server: &Server, loggers: &[Logger]) {
    for protocol in ["loki", "otlp", "bulk", "jsonline", "hec"] {
        for header in ["VL-Ignore-Fields", "VL-Extra-Fields", "VL-Debug"] {
            let (path, body) = request(protocol, &loggers[..1]);
            let (status, text) = post(server, path, body, Some((header, "pid"))).await;
            assert!(status == 400 && text.contains(header), "{protocol}: {status} {text}");
        }
    }
    let document = json!({"app": "headers", "note": "chosen"}).to_string();
    assert_eq!(post(server, "/jsonline", document, Some(("VL-Msg-Field", "note"))).await.0, 200);
    let found = streams(server, r#"{service_name="headers"}"#, now_ns() - DAY_NS).await;
    assert_eq!(found[0]["values"][0][1], "chosen");
}

#[tokio::test]
async fn every_protocol_gives_the_same_levels_times_masks_and_error_groups() {
    let _clock = TestClock::start();
    let mask = "{name: secrets, signal: logs, selector: '{}', action: mask, fields: [password, hostname]}";
    let mut server = Server::with_limits(&format!("ingest_rules: [{mask}]"));
    server.start().await;
    let loggers = loggers(now_ns());
    assert_eq!(loggers.len(), 16);
    let start_ns = loggers.iter().map(|logger| logger.records[0].ts_ns).min().unwrap();
    check_headers_of_victoria_logs(&server, &loggers).await;
    let mut with_host = Vec::new();
    for protocol in PROTOCOLS {
        let (path, body) = request(protocol, &loggers);
        let (status, text) = post(&server, path, body, None).await;
        assert_eq!(status / 100, 2, "{protocol}: {text}");
        let stored =
            streams(&server, &format!(r#"{{service_name=~".+"}} | index="{protocol}""#), start_ns).await;
        loggers.iter().for_each(|logger| check_lines(protocol, logger, &stored));
        with_host.extend(json!(stored).to_string().contains("web-1").then_some(protocol));
    }
    check_errors(&server, &loggers, start_ns).await;
    assert!(with_host.is_empty(), "the masked host name is stored through {with_host:?}");
}
