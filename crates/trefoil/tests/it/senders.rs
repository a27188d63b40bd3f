//! Replays the requests of senders for Elasticsearch, Splunk HEC and JSON lines. docs/internals/design/testing.md describes the recordings.

use crate::harness::{Server, http_client, now_ns};
use base::unit::{DAY_NS, MS_NS, SECOND_NS};
use flate2::{Compression, write::GzEncoder};
use serde_json::Value;
use std::io::Write as _;

/// All times in the recordings are on the day that begins here, 2025-01-15.
const RECORDED_DAY_NS: i64 = 1_736_899_200 * SECOND_NS;

/// The values of the lines of `block` that begin with `prefix`.
fn values<'a>(block: &'a str, prefix: &'a str) -> impl Iterator<Item = &'a str> {
    block.lines().filter_map(move |line| line.strip_prefix(prefix))
}

/// Whether `answer` has all members of `needed`. Arrays must have the same length.
fn contains(answer: &Value, needed: &Value) -> bool {
    match (answer, needed) {
        (Value::Object(found), Value::Object(needed)) => {
            needed.iter().all(|(name, needed)| found.get(name).is_some_and(|found| contains(found, needed)))
        }
        (Value::Array(found), Value::Array(needed)) => {
            found.len() == needed.len()
                && found.iter().zip(needed).all(|(found, needed)| contains(found, needed))
        }
        _ => answer == needed || needed == "*",
    }
}

fn body(exchange: &str) -> Vec<u8> {
    let text = values(exchange, "|").map(str::trim_start).collect::<Vec<_>>().join("\n").into_bytes();
    if !values(exchange, "> ").any(|header| header == "content-encoding: gzip") {
        return text;
    }
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(&text).unwrap();
    encoder.finish().unwrap()
}

/// Sends the request of `exchange`, and returns how the answer falls short. The headers in `head` apply to every exchange.
async fn replay(http: &reqwest::Client, server: &Server, head: &str, exchange: &str) -> Option<String> {
    let first_line = exchange.lines().find(|line| !line.starts_with('#')).unwrap();
    let (method, path) = first_line.split_once(' ').unwrap();
    let headers = |prefix| {
        values(head, prefix).chain(values(exchange, prefix)).map(|header| header.split_once(": ").unwrap())
    };
    let request = http.request(method.parse().unwrap(), format!("{}{path}", server.url()));
    let request = headers("> ").fold(request, |request, (name, value)| request.header(name, value));
    let answer = request.body(body(exchange)).send().await.unwrap();
    let status = answer.status();
    let found_headers = answer.headers().clone();
    let text = answer.text().await.unwrap();
    let needed = values(exchange, "= ").next().unwrap();
    let (needed_status, needed_json) = needed.split_once(' ').unwrap_or((needed, ""));
    let has_header = |(name, start): (&str, &str)| {
        found_headers.get(name).is_some_and(|value| value.as_bytes().starts_with(start.as_bytes()))
    };
    let has_json = needed_json.is_empty()
        || contains(
            &serde_json::from_str(&text).unwrap_or_default(),
            &serde_json::from_str(needed_json).unwrap(),
        );
    let is_enough = status.as_str() == needed_status && headers("< ").all(has_header) && has_json;
    (!is_enough).then(|| format!("{first_line} needs {needed}, but gets {status} {found_headers:?} {text}"))
}

/// The log lines of the day from `start_ns`, each as its time, level, service and text.
async fn stored(server: &Server, start_ns: i64, time: impl Fn(i64) -> String) -> Vec<String> {
    let start = start_ns.to_string();
    let end = (start_ns + DAY_NS).to_string();
    let params =
        [("query", r#"{service_name=~".+", job=""}"#), ("start", &start), ("end", &end), ("limit", "1000")];
    let data = server.get("/loki/api/v1/query_range", &params).await;
    let mut lines = Vec::new();
    for stream in data["result"].as_array().unwrap() {
        let service = stream["stream"]["service_name"].as_str().unwrap();
        for entry in stream["values"].as_array().unwrap() {
            let time = time(entry[0].as_str().unwrap().parse().unwrap());
            let level = entry[2]["structuredMetadata"]["detected_level"].as_str().unwrap_or("-");
            lines.push(format!("{time} {level} {service} {}", entry[1].as_str().unwrap()));
        }
    }
    lines
}

fn time_of_day(ts_ns: i64) -> String {
    let ms = (ts_ns - RECORDED_DAY_NS) / MS_NS;
    format!("{:02}:{:02}:{:02}.{:03}", ms / 3_600_000, ms / 60_000 % 60, ms / 1000 % 60, ms % 1000)
}

#[tokio::test]
async fn each_sender_gets_the_answers_that_it_needs_and_its_lines_are_stored_once() {
    let mut server = Server::with_limits("reject_old_samples: false, max_line_size: 100");
    server.start().await;
    let files = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/senders")).unwrap();
    let mut files: Vec<_> = files.map(|entry| entry.unwrap().path()).collect();
    files.sort();
    assert!(files.len() >= 10, "{files:?}");
    let http = http_client();
    let mut failures = Vec::new();
    let mut expected = Vec::new();
    for file in files {
        let name = file.file_name().unwrap().display();
        let recording = std::fs::read_to_string(&file).unwrap();
        let blocks: Vec<&str> = recording.split("\n\n").collect();
        let [head, exchanges @ .., lines] = &blocks[..] else { panic!("{name} has too few blocks") };
        for exchange in exchanges {
            failures
                .extend(replay(&http, &server, head, exchange).await.map(|text| format!("{name}: {text}")));
        }
        expected.extend(values(lines, "stored ").map(str::to_owned));
    }
    let mut found = stored(&server, RECORDED_DAY_NS, time_of_day).await;
    found.extend(stored(&server, now_ns() - DAY_NS / 2, |_| "arrival".to_owned()).await);
    for line in expected {
        match found.iter().position(|found| *found == line) {
            Some(at) => drop(found.swap_remove(at)),
            None => failures.push(format!("not stored: {line}")),
        }
    }
    failures.extend(found.iter().map(|line| format!("stored in excess: {line}")));
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
