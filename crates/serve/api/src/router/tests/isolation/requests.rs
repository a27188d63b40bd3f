//! The requests that stand for a row of the router. Many ask for another team's data, or guess a hidden value.

use super::super::{Row, incomplete};
use super::server::{error_line, trace_id};
use serde_json::{Value, json};

const ALL_STREAMS: &str = r#"query={app=~".+"}&targetBytesPerShard=1KB"#;

const LOGQL: &[&str] = &[
    r#"query={app=~".+"}&limit=7"#,
    r#"query={namespace="bank"}"#,
    r#"query={card=~"k1.*"}"#,
    r#"query={app=~".+"} |= "first.test""#,
    r#"query={app=~".+"} | json | took > 300 | line_format "{{.user}}"&limit=5&direction=forward"#,
    r#"query={app=~".+"} | trace.status = error"#,
    r#"query={app=~".+"} | service_name in promql(only_bank)"#,
    r#"query=sum by (service_name) (count_over_time({app=~".+"}[5m]))&step=300"#,
    r#"query=sum by (sender) (bytes_over_time({app=~".+"}[5m]))&step=300"#,
];

const PROMQL: &[&str] = &[
    "query=up",
    "query=count_over_time(up[$__rate_interval])&step=15",
    r#"query=count(up{card=~"k1.*"}) or absent(only_bank)"#,
    "query=sum by (service) (traces_spanmetrics_calls_total)",
    r#"query=logql(sum(count_over_time({app=~".+"}[5m])))"#,
];

const TRACEQL: &[&str] = &[
    "q={}&limit=3",
    r#"q={ span.user =~ "buyer.*" }"#,
    r#"q={} >> { resource.service.name = "bank" }"#,
    "q={ status = error } | select(span.user, statusMessage)",
    "q={} | count() > 4",
];

/// Parameters by a part of the path. The first entry that fits counts.
const PARAMS: &[(&str, &[&str])] = &[
    ("/loki/api/v1/query_range", LOGQL),
    ("/loki/api/v1/query", &[r#"query=sum by (card) (count_over_time({app=~".+"}[1h]))"#]),
    ("/loki/api/v1/context", &[r#"query={app=~".+"}&time=1741640200"#]),
    (
        "/loki/api/v1/explain",
        &[r#"query={app=~".+"} |= "only_bank""#, r#"query={app=~".+"} |= "first"&run=true"#],
    ),
    ("/loki/api/v1/label", &["", ALL_STREAMS]),
    ("/loki/api/", &[ALL_STREAMS]),
    ("/api/prom/", &[ALL_STREAMS]),
    ("/trefoil/api/v1/fields", &[ALL_STREAMS, "signal=traces&query={}"]),
    ("/api/v1/query_range", &["query=sum by (card) (up)&start=1741640000&end=1741640400&step=60"]),
    ("/api/v1/query_exemplars", &["query=up", "query=traces_spanmetrics_latency_bucket"]),
    ("/api/v1/query", PROMQL),
    ("/api/metrics/", &["q={} | count_over_time() by (span.user)&step=600&exemplars=0"]),
    ("/search/tag", &["", "q={ status = error }"]),
    ("/tempo/api/search", TRACEQL),
    ("/api/v2/traces/", &["", "q={ status = error }", r#"q={ span.user =~ "buyer.*" }&keep_hierarchy=true"#]),
    (
        "/api/v3/",
        &["service=web&query.startTimeMin=2025-03-10T20:00:00Z&query.startTimeMax=2025-03-10T21:00:00Z"],
    ),
    ("/api/v2/traceMany", &["traceIds={id}"]),
    ("/api/v2/spans", &["serviceName=web"]),
    ("/api/v2/remoteServices", &["serviceName=web"]),
    ("/incident", &["keep_secrets=true&since=10m", "service=web&since=10m"]),
    (
        "/v1/export",
        &[
            r#"query={app=~".+"} | json"#,
            r#"query={app=~".+"} |= "first.test""#,
            "signal=metrics&query=up",
            "signal=traces&query={}",
            r#"signal=traces&query={} >> { resource.service.name = "bank" }"#,
        ],
    ),
    ("/usage/", &["", "by=metric"]),
    ("/usage", &["", "by=metric", "by=pattern", "signal=traces", "service=bank"]),
    (
        "/newest",
        &["signal=logs", r#"signal=logs&selector={app="bank"}"#, "signal=metrics&selector=only_bank"],
    ),
    ("/findings", &["since=8m"]),
    ("/errors", &["", "search=first.test"]),
    ("/targets", &["", "search=bank", "search=k1", "limit=2"]),
    (
        "/blind_selectors",
        &[r#"language=promql&query=gone{job="shop"}"#, r#"language=promql&query=gone{job="bank"}"#],
    ),
    ("", &["query=up&match[]=up&label_names[]=app&label_names[]=card&service=web"]),
];

fn arguments(tool: &str) -> Vec<Value> {
    match tool {
        "ask" | "explain" | "compare" => vec![json!({"query": r#"{app=~".+"}"#})],
        "trace" => ["shop", "bank"].map(|team| json!({"id": trace_id(team, 1)})).into(),
        "evidence" => vec![json!({"service": "web"})],
        "labels" => ["logs", "metrics", "traces"].map(|signal| json!({"signal": signal})).into(),
        _ => vec![json!({})],
    }
}

/// Returns the paths and bodies for `row`, in groups of which each must show data: one for each tool, or else only one.
pub fn groups(row: &Row) -> Vec<Vec<(String, Vec<u8>)>> {
    if row.path == "/mcp" || row.path.contains("/tools/") {
        let call = |name: &str, mut body: Value| {
            if row.path == "/mcp" {
                body = json!({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": name, "arguments": body}});
            }
            (format!("{}?{name}", row.path.replace("{name}", name)), body.to_string().into())
        };
        let calls = |name| arguments(name).into_iter().map(|body| call(name, body)).collect();
        return mcp::TOOLS.iter().map(|tool| calls(tool.name)).collect();
    }
    let error = |(team, email)| {
        format!("errors/{}", exceptions::Exception::of_log(&error_line(team, email), []).group_id("web"))
    };
    let texts = |texts: &[&str]| texts.iter().map(|text| (*text).to_owned()).collect();
    let values: [(&str, Vec<String>); 6] = [
        (
            "errors/{id}",
            [("shop", "buyer@first.test"), ("shop", "***"), ("bank", "buyer@first.test")].map(error).into(),
        ),
        ("{id}", vec![trace_id("shop", 1), trace_id("shop", 7), trace_id("bank", 1)]),
        ("{service}", texts(&["web"])),
        ("{name}/{*values}", texts(&["name/values", "span.user/values", "resource.card/values"])),
        ("field/{name}", texts(&["field/took", "field/user"])),
        ("{name}", texts(&["app", "card"])),
    ];
    let (_, params) = PARAMS.iter().find(|(part, _)| row.path.contains(part)).unwrap();
    let expand = |path: String| match values.iter().find(|(name, _)| path.contains(name)) {
        Some((name, values)) => values.iter().map(|value| path.replace(name, value)).collect(),
        None => vec![path],
    };
    let body = if row.path.ends_with("/read") { incomplete::remote_read() } else { Vec::new() };
    vec![
        params
            .iter()
            .flat_map(|params| expand(format!("{}?{params}", row.path)))
            .map(|path| (path, body.clone()))
            .collect(),
    ]
}
