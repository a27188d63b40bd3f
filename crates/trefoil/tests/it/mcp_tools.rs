//! Tools for models and programs: as plain HTTP, against their description in OpenAPI, and over MCP.

use crate::harness::{http_client, trefoil};
use crate::shop_incident::{Shop, TRACE, call_tool, send};
use base::unit::{HOUR_NS, SECOND_NS};
use reqwest::Method;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::io::Write as _;
use std::process::Stdio;

const DESCRIPTION: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/openapi.json");

/// Checks `value` against the parts of JSON Schema that the description uses, and notes the fields that it has in `seen`.
fn check(value: &Value, schema: &Value, path: &str, seen: &mut BTreeSet<String>) {
    let types = schema["type"].as_array().cloned().unwrap_or_else(|| vec![schema["type"].clone()]);
    let has_type = types.iter().any(|name| match name.as_str().unwrap() {
        "string" => value.is_string(),
        "integer" => value.is_i64(),
        "number" => value.is_number(),
        "boolean" => value.is_boolean(),
        "array" => value.is_array(),
        "object" => value.is_object(),
        _ => value.is_null(),
    });
    assert!(has_type, "{path} is {value}, not {types:?}");
    seen.insert(path.to_owned());
    for name in schema["required"].as_array().into_iter().flatten() {
        assert!(value.get(name.as_str().unwrap()).is_some(), "{path} lacks {name}");
    }
    value.as_array().into_iter().flatten().for_each(|item| check(item, &schema["items"], path, seen));
    for (name, field) in value.as_object().into_iter().flatten() {
        let own = schema["properties"].get(name).unwrap_or(&schema["additionalProperties"]);
        assert!(own.is_object(), "{path}.{name} is not described");
        check(field, own, &format!("{path}.{name}"), seen);
    }
}

/// Paths of all fields that `schema` describes.
fn described(schema: &Value, path: &str) -> Vec<String> {
    let schema = schema.get("items").unwrap_or(schema);
    let fields = schema["properties"].as_object().into_iter().flatten();
    fields
        .flat_map(|(name, own)| described(own, &format!("{path}.{name}")))
        .chain([path.to_owned()])
        .collect()
}

/// Tools with arguments, and a place in their answer with its value.
fn calls() -> Vec<(&'static str, Value, &'static str, Value)> {
    let cart = "{service_name=\"cart\"}";
    let errors = format!("sum(count_over_time({cart} |= \"exhausted\" [10m]))");
    // The line of payroll belongs between two lines of cart.
    let sorted = r#"{service_name=~"cart|payroll"} | logfmt | label_format key="{{.zone}}{{.msg}}c" | sort by (key desc)"#;
    vec![
        ("overview", json!({}), "/services", json!(["cart", "payroll", "trefoil", "web"])),
        ("overview", json!({}), "/alerts/0/summary", json!("orders wait")),
        ("findings", json!({"service": "payroll", "end": "2020-01-01T00:00:00Z"}), "/findings", json!([])),
        (
            "findings",
            json!({"environment": "unknown"}),
            "/notes/0",
            json!(
                "no service has data for this range and these filters; the tool overview lists the services"
            ),
        ),
        ("errors", json!({"service": "cart"}), "/errors/0/count", json!(30)),
        ("labels", json!({"name": "service_name", "contains": "PAY"}), "/items", json!(["payroll"])),
        ("labels", json!({"signal": "metrics", "name": "job", "selector": "waiting"}), "/total", json!(2)),
        ("labels", json!({"signal": "traces", "contains": "db."}), "/items", json!(["span.db.password"])),
        ("search", json!({"service": "cart", "limit": 2}), "/groups/1/count", json!(30)),
        ("search", json!({"text": "POOL e", "level": "warn"}), "/lines", json!(30)),
        ("search", json!({"text": "msg=login"}), "/groups/0/traceId", json!(TRACE)),
        ("ask", json!({"query": cart, "limit": 3}), "/commonLabels/service_name", json!("cart")),
        ("ask", json!({"query": sorted}), "/lines/1/text", json!("salary paid")),
        ("ask", json!({"query": errors}), "/series/0/max", json!(30)),
        (
            "ask",
            json!({"query": format!("{cart} | logfmt | stats count() by (zone)")}),
            "/rows/0/statistics/count",
            json!(40),
        ),
        ("ask", json!({"query": "waiting"}), "/series/0/last", json!(9)),
        ("ask", json!({"query": "waiting / 0"}), "/series/0/notFinite", json!(["+Inf"])),
        ("ask", json!({"query": "{ status = error }"}), "/traces/0/id", json!(TRACE)),
        (
            "ask",
            json!({"query": "{ status = error } | count() > 0"}),
            "/traces/0/attributes/count()",
            json!("1"),
        ),
        ("ask", json!({"query": "{} | count_over_time()"}), "/series/0/max", json!(3)),
        ("trace", json!({"id": TRACE}), "/spans/1/depth", json!(1)),
        ("trace", json!({"id": TRACE, "limit": 1}), "/spans/0/error", json!("no pool")),
        ("compare", json!({"query": cart, "since": "10m"}), "/baselineSampledRows", json!(40)),
        (
            "compare",
            json!({"query": "{status=error}", "baseline": "{status!=error}"}),
            "/sampledRows",
            json!(1),
        ),
        ("compare", json!({"query": "waiting", "since": "8m", "offset": "12m"}), "/series/0/mean", json!(9)),
        ("evidence", json!({"alert": "CartFails"}), "/errors/0/count", json!(30)),
        ("evidence", json!({"service": "cart", "since": "5m"}), "/deployment/version", json!("2.0")),
        (
            "explain",
            json!({"query": format!("{cart} |= \"a\"")}),
            "/selections/0/stages/0/doneBy",
            json!("store"),
        ),
    ]
}

fn description() -> Value {
    serde_json::from_slice(&std::fs::read(DESCRIPTION).unwrap()).unwrap()
}

/// Checks an answer of the tool `name` against its description. Returns the paths of the fields that it has.
pub fn check_answer(name: &str, answer: &Value) -> BTreeSet<String> {
    let description = description();
    let mut seen = BTreeSet::new();
    let operation = &description["paths"][format!("/trefoil/api/v1/tools/{name}")]["post"];
    check(answer, answer_schema(&description, operation), name, &mut seen);
    seen
}

fn answer_schema<'a>(description: &'a Value, operation: &Value) -> &'a Value {
    let reference = operation["responses"]["200"]["content"]["application/json"]["schema"]["$ref"].as_str();
    description.pointer(&reference.unwrap()[1..]).unwrap()
}

async fn answers_are_as_described(shop: &Shop) {
    let description = description();
    let url = format!("{}/trefoil/api/v1/openapi.json", shop.server.url());
    let served = send(Method::GET, &url, &shop.reader, &Value::Null).await.1;
    assert!(served == description, "write the answer of {url} to docs/reference/openapi.json");
    let mut seen = BTreeSet::new();
    let mut all = BTreeSet::new();
    for (name, arguments, place, expected) in calls() {
        let operation = &description["paths"][format!("/trefoil/api/v1/tools/{name}")]["post"];
        let input = &operation["requestBody"]["content"]["application/json"]["schema"];
        check(&arguments, input, "arguments", &mut seen);
        let schema = answer_schema(&description, operation);
        let answer = shop.tool(name, &arguments).await;
        assert_eq!(answer.pointer(place), Some(&expected), "{name} {arguments}: {answer}");
        assert!(!answer.to_string().contains("could not be read"), "{answer}");
        assert_eq!(answer.get("incomplete"), None, "{name}: the server has all its data");
        check(&answer, schema, name, &mut seen);
        all.extend(described(schema, name));
    }
    assert!(mcp::TOOLS.iter().all(|tool| seen.contains(tool.name)));
    // Only an alert that has ended has an end.
    let is_missing = |path: &&String| {
        !path.ends_with(".notes") && !path.ends_with(".incomplete") && *path != "evidence.alerts.until"
    };
    // This shop has too little traffic for findings, and no exceptions. The test of the diagnosis checks their fields.
    let elsewhere = [
        "findings.findings.",
        "overview.findings.",
        "evidence.finding",
        "evidence.exceptions.",
        "errors.stackTrace",
        // The unit tests of the tools have a silence.
        "overview.alerts.mutedBy",
        "evidence.alerts.mutedBy",
        // The test of alerts about errors has services with the same name.
        "errors.errors.place",
        // The test of searches has exceptions in attributes, and links.
        "search.groups.exception",
        "evidence.errors.exception",
        "trace.lines.exception",
        "trace.spans.link",
    ];
    let is_checked_here = |path: &&String| !elsewhere.iter().any(|start| path.starts_with(start));
    let missing: Vec<_> = all.difference(&seen).filter(is_missing).filter(is_checked_here).collect();
    assert!(missing.is_empty(), "no answer has {missing:?}");
}

async fn rights_and_limits_apply(shop: &Shop) {
    let url = |path: &str| format!("{}{path}", shop.server.url());
    let call = json!({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "search"}});
    for (path, body) in [
        ("/mcp", &call),
        ("/trefoil/api/v1/tools/search", &json!({})),
        ("/trefoil/api/v1/incident", &json!({})),
    ] {
        assert_eq!(send(Method::POST, &url(path), "wrong", body).await.0, 401, "{path}");
        assert_eq!(send(Method::POST, &url(path), &shop.writer, body).await.0, 403, "{path}");
        for (name, value) in [("x-scope-orgid", "other"), ("origin", "https://other.example")] {
            let request = http_client().post(url(path)).bearer_auth(&shop.reader).header(name, value);
            assert_eq!(request.body(body.to_string()).send().await.unwrap().status(), 403, "{path} {name}");
        }
    }
    let of_other = send(Method::POST, &url("/mcp"), &shop.other, &call).await.1;
    let found = &of_other["result"]["structuredContent"];
    assert_eq!(
        (&found["lines"], &found["groups"][0]["text"]),
        (&json!(1), &json!("line of the other tenant"))
    );
    assert_eq!(call_tool(&shop.server.url(), &shop.other, "overview", &json!({})).await["alerts"], json!([]));
    let too_long = json!({"since": "3d"});
    let (status, text) =
        send(Method::POST, &url("/trefoil/api/v1/tools/search"), &shop.reader, &too_long).await;
    assert!(status == 400 && text.to_string().contains("exceeds the limit"), "{text}");
    assert_eq!(send(Method::GET, &url("/mcp"), &shop.reader, &Value::Null).await.0, 405);
}

/// Two days take two requests. Each has an extreme value that lasts for one scrape.
async fn short_peaks_are_found(shop: &Shop) {
    let now_ns = crate::harness::now_ns();
    let mut points = Vec::new();
    for (hours, values) in [(30, [1, -7, 1]), (2, [1, 900, 1])] {
        for (seconds, value) in [0, 15, 30].into_iter().zip(values) {
            let ts_ns: i64 = now_ns - hours * HOUR_NS + seconds * SECOND_NS;
            points.push(json!({"timeUnixNano": ts_ns.to_string(), "asDouble": value}));
        }
    }
    let metric = json!({"name": "backlog", "gauge": {"dataPoints": points}});
    let body = json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": [metric]}]}]});
    let url = format!("{}/otlp/v1/metrics", shop.server.url());
    assert_eq!(send(Method::POST, &url, &shop.writer, &body).await.0, 200);
    let answer = shop.tool("ask", &json!({"query": "{__name__=~\"backlog|other\"}", "since": "47h"})).await;
    let series = &answer["series"][0];
    assert_eq!(
        json!([series["min"], series["max"], answer["stepSeconds"]]),
        json!([-7, 900, 15]),
        "{answer}"
    );
    // This query cannot be split, so its step is longer.
    let answer = shop.tool("ask", &json!({"query": "backlog or backlog @ end()", "since": "47h"})).await;
    assert!(answer["notes"].to_string().contains("only every 17s"), "{answer}");
}

fn standard_input_is_answered(shop: &Shop) {
    let mut command = trefoil(&["mcp", "--addr", &shop.server.url(), "--token", &shop.reader]);
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let params = json!({"name": "trace", "arguments": {"id": TRACE}});
    let call = json!({"jsonrpc": "2.0", "id": "a", "method": "tools/call", "params": params});
    let notification = json!({"jsonrpc": "2.0", "method": "notifications/initialized"});
    writeln!(child.stdin.take().unwrap(), "{notification}\n\n{{\n{}\n{call}", "x".repeat(1 << 20)).unwrap();
    let out = String::from_utf8(child.wait_with_output().unwrap().stdout).unwrap();
    let replies: Vec<Value> = out.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let codes: Vec<_> = replies.iter().map(|reply| reply["error"]["code"].as_i64()).collect();
    assert_eq!(codes, [Some(-32700), Some(-32600), None], "{out}");
    assert_eq!(replies[2]["result"]["structuredContent"]["lines"][0]["service"], "cart");
}

#[tokio::test(flavor = "multi_thread")]
async fn tools_answer_as_described_within_the_rights_of_their_caller() {
    let shop = Shop::start().await;
    answers_are_as_described(&shop).await;
    rights_and_limits_apply(&shop).await;
    standard_input_is_answered(&shop);
    short_peaks_are_found(&shop).await;
}
