//! Reads the log calls of real programs, and compares the result with the truth. `tests/programs/README.md` says how that is known.

// Functions outside of tests may panic as well.
#![allow(clippy::unwrap_used)]

use logline::{Format, Line};
use model::LabelsRef;
use model::log_level::LogLevel;
use serde_json::Value;
use std::collections::HashMap;
use std::path::Path;

const PROGRAMS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/programs");

/// Messages that the recorder orders. Some begin like a part of a header.
const MESSAGES: [&str; 4] = [
    "Order 1041 placed by customer 77",
    "1700000456 is the tracking number of order 1041",
    "ERROR pages are served from the cache",
    "The [DEBUG] endpoint is open",
];

/// A log call, with the facts that are known about it.
struct Call {
    program: String,
    /// The text without the blank lines around it, which no entry has.
    text: String,
    level: Option<String>,
    status: Option<u16>,
}

#[test]
fn calls_have_their_true_levels() {
    check_calls(|call, line| {
        let level = line.level().map(LogLevel::name);
        let wanted = call.level.as_deref()?;
        Some((level == Some(wanted)).ok_or_else(|| format!("{level:?} instead of {wanted}")))
    });
}

#[test]
fn requests_have_their_status_and_route() {
    check_calls(|call, line| {
        let wanted = call.status?;
        let request = line.request(LabelsRef::EMPTY).unwrap_or_default();
        let route = String::from_utf8_lossy(&request.route()).into_owned();
        // The recorder sends numbers only as the ids of orders, and in queries.
        let is_route = match route.as_str() {
            "" => ["not a request", "<BADREQ>", r#"] "  " "#].iter().any(|text| call.text.contains(text)),
            "/orders/{id}" => call.text.contains("/orders/1"),
            _ => route.starts_with('/') && call.text.contains(&route) && !route.contains(['?', '1', ' ']),
        };
        let is_right = request.status == Some(wanted) && is_route;
        Some(is_right.ok_or_else(|| format!("{:?} {route:?} instead of {wanted}", request.status)))
    });
}

#[test]
fn calls_with_a_level_have_a_known_format_and_a_message() {
    check_calls(|call, line| {
        let is_request = call.status.is_some() || matches!(line.format(), Format::Access(_));
        let is_right = line.format() != Format::Plain && !line.message().is_empty();
        let is_message = call.level.is_some() && !is_request;
        is_message.then(|| is_right.ok_or_else(|| format!("{:?} without a message", line.format())))
    });
}

#[test]
fn messages_begin_behind_the_whole_header() {
    check_calls(|call, line| {
        let wanted = MESSAGES.into_iter().find(|message| call.text.contains(message))?;
        let message = String::from_utf8_lossy(&line.message()).into_owned();
        // Without a level of the logger, a word such as `ERROR` has to be taken for one.
        let is_certain = call.level.is_some() || line.level().is_none();
        is_certain.then(|| message.starts_with(wanted).ok_or_else(|| format!("the message {message:?}")))
    });
}

/// Checks all log calls. `judge` returns `None` for those that it knows nothing about.
fn check_calls(judge: impl Fn(&Call, &Line<'_>) -> Option<Result<(), String>>) {
    let mut judged = 0;
    let mut failures = Vec::new();
    for call in calls() {
        let verdict = judge(&call, &Line::parse(call.text.as_bytes()));
        judged += usize::from(verdict.is_some());
        if let Some(Err(fault)) = verdict {
            failures.push(format!("{}: {fault}: {:?}", call.program, call.text));
        }
    }
    assert!(judged >= 100, "only {judged} calls were checked");
    assert!(failures.is_empty(), "\n{}", failures.join("\n"));
}

fn calls() -> Vec<Call> {
    let mut calls = Vec::new();
    for file in std::fs::read_dir(Path::new(PROGRAMS).join("recordings")).unwrap() {
        let path = file.unwrap().path();
        let texts = texts_of_calls(&read_lines(&path));
        let truths = read_lines(&Path::new(PROGRAMS).join("truths").join(path.file_name().unwrap()));
        assert_eq!(texts.len(), truths.len(), "{}", path.display());
        calls.extend(texts.iter().zip(truths).map(|(text, truth)| Call {
            program: path.file_stem().unwrap().to_string_lossy().into_owned(),
            text: text.trim_matches('\n').to_owned(),
            level: truth["level"].as_str().map(str::to_owned),
            status: serde_json::from_value(truth["status"].clone()).unwrap(),
        }));
    }
    calls
}

/// Joins `writes`. Each has its time, its stream, the reason why it continues the stream's last call, and its text.
fn texts_of_calls(writes: &[Value]) -> Vec<String> {
    let mut texts = Vec::<String>::new();
    let mut last_of_stream = HashMap::new();
    for write in writes {
        if write[2].is_null() {
            last_of_stream.insert(&write[1], texts.len());
            texts.push(String::new());
        }
        texts[last_of_stream[&write[1]]].push_str(write[3].as_str().unwrap());
    }
    texts
}

fn read_lines(path: &Path) -> Vec<Value> {
    let text = std::fs::read_to_string(path).unwrap();
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}
