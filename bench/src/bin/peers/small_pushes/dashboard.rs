//! The panels of a dashboard over the last 15 minutes, in the language of each server.

use anyhow::Result;
use base::unit::SECOND_NS;
use bench::queries::length;
use bench::server::{Kind, Server};
use model::Signal;
use serde_json::Value;

const RANGE_SECONDS: i64 = 900;
const STEP: (&str, &str) = ("step", "15s");

/// The request of a panel.
struct Panel {
    path: &'static str,
    parameters: &'static [(&'static str, &'static str)],
    /// JSON pointer to the list of results; `None` if each line is a result.
    results: Option<&'static str>,
}

const fn panel(path: &'static str, parameters: &'static [(&str, &str)], results: &'static str) -> Panel {
    Panel { path, parameters, results: Some(results) }
}

const PROMQL: &str = "api/v1/query_range";
const LOGQL: &str = "loki/api/v1/query_range";
const HITS: &str = "select/logsql/hits";
const JAEGER: &str = "select/jaeger/api/traces";
const RESULT: &str = "/data/result";

/// No query reads more than about 1,000 series.
const METRICS: &[Panel] = &[
    panel(PROMQL, &[("query", r#"sum by (job) (rate(http_requests_total{code!="404"}[1m]))"#), STEP], RESULT),
    panel(
        PROMQL,
        &[
            (
                "query",
                r#"topk(5, sum by (handler) (rate(http_request_duration_seconds_count{job="api"}[5m])))"#,
            ),
            STEP,
        ],
        RESULT,
    ),
    panel(PROMQL, &[("query", "count by (job) (node_memory_Cached_bytes)"), STEP], RESULT),
];
const LOGS: &[Panel] = &[
    panel(LOGQL, &[("query", r#"{app="app-3"}"#), ("limit", "100")], RESULT),
    panel(LOGQL, &[("query", r#"sum by (app) (count_over_time({namespace=~".+"} [15s]))"#), STEP], RESULT),
    panel(
        LOGQL,
        &[("query", r#"sum(count_over_time({namespace="ns-1"} |= "cache miss" [15s]))"#), STEP],
        RESULT,
    ),
];
const PEER_LOGS: &[Panel] = &[
    Panel {
        path: "select/logsql/query",
        parameters: &[("query", r#"{app="app-3"}"#), ("limit", "100")],
        results: None,
    },
    panel(HITS, &[("query", r#"{namespace=~".+"}"#), ("field", "app"), STEP], "/hits"),
    panel(HITS, &[("query", r#"{namespace="ns-1"} "cache miss""#), STEP], "/hits"),
];
const TRACES: &[Panel] = &[panel(
    "tempo/api/search",
    &[("q", r#"{ resource.service.name = "payment" && duration > 19ms }"#), ("limit", "20")],
    "/traces",
)];
const PEER_TRACES: &[Panel] =
    &[panel(JAEGER, &[("service", "payment"), ("minDuration", "19ms"), ("limit", "20")], "/data")];

/// Queries the panels of `signal`, and returns the number of results of each.
pub async fn load(server: &Server, signal: Signal) -> Result<Vec<usize>> {
    let panels = match (signal, server.kind()) {
        (Signal::Sample, _) => METRICS,
        (Signal::Line, Kind::Trefoil) => LOGS,
        (Signal::Line, _) => PEER_LOGS,
        (Signal::Span, Kind::Trefoil) => TRACES,
        (Signal::Span, _) => PEER_TRACES,
    };
    let end = base::Clock::System.now_ns() / SECOND_NS / 15 * 15;
    let mut counts = Vec::new();
    for panel in panels {
        // Jaeger's times are in microseconds.
        let time = |seconds: i64| (seconds * if panel.path == JAEGER { 1_000_000 } else { 1 }).to_string();
        let mut parameters = vec![("start", time(end - RANGE_SECONDS)), ("end", time(end))];
        parameters.extend(panel.parameters.iter().map(|(name, value)| (*name, (*value).to_owned())));
        let answer = server.get(panel.path, &parameters).await?;
        counts.push(match panel.results {
            Some(pointer) => serde_json::from_str::<Value>(&answer)?.pointer(pointer).map_or(0, length),
            None => answer.lines().count(),
        });
    }
    Ok(counts)
}
