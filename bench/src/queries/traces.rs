//! Queries of traces, with the number of results that each server must find.

use super::{elements, length};
use crate::server::{Kind, Server};
use crate::shop::{ROUTES, SpanCounts};
use anyhow::Result;
use serde_json::Value;

/// Most results of a search.
pub const SEARCH_LIMIT: usize = 20;
/// Limit of a search for all traces that match.
const FULL_SEARCH_LIMIT: usize = 10_000;

/// Path and form of a query.
#[derive(Clone, Copy, PartialEq)]
pub enum QueryKind {
    /// The newest traces, or spans in LogsQL.
    Search,
    /// All traces that match, which must be fewer than [`FULL_SEARCH_LIMIT`].
    FullSearch,
    /// Series in steps of a minute.
    Series,
    /// Values of the attribute that the query names.
    TagValues,
}

pub struct Query {
    pub name: &'static str,
    pub kind: QueryKind,
    pub traceql: &'static str,
    /// The same for VictoriaTraces, where it can be expressed.
    pub logsql: Option<&'static str>,
    /// Number of traces, series or values that match.
    pub matches: fn(&SpanCounts) -> usize,
}

pub const QUERIES: &[Query] = &[
    Query {
        name: "slow spans of an operation",
        kind: QueryKind::Search,
        traceql: "{ name = \"Charge\" && duration > 2s }",
        logsql: Some("{name=\"Charge\"} duration:>2000000000"),
        matches: |counts| counts.slow,
    },
    Query {
        name: "a rare attribute",
        kind: QueryKind::Search,
        traceql: "{ span.customer.ticket = \"T-1\" }",
        logsql: Some("\"span_attr:customer.ticket\":=\"T-1\""),
        matches: |counts| counts.tickets,
    },
    Query {
        name: "errors of a service",
        kind: QueryKind::Search,
        traceql: "{ resource.service.name = \"payment\" && status = error }",
        logsql: Some("{\"resource_attr:service.name\"=\"payment\"} status_code:=2"),
        matches: |counts| counts.failed,
    },
    Query {
        name: "more than two errors",
        kind: QueryKind::Search,
        traceql: "{ status = error } | count() > 2",
        logsql: Some("status_code:=2 | stats by (trace_id) count() errors | filter errors:>2"),
        matches: |counts| counts.cascades,
    },
    Query {
        name: "a structural operator",
        kind: QueryKind::Search,
        traceql: "{ name = \"PlaceOrder\" } >> { status = error }",
        logsql: None,
        matches: |counts| counts.failed,
    },
    Query {
        name: "a condition on whole traces",
        kind: QueryKind::Search,
        traceql: "{ traceDuration > 2s }",
        logsql: None,
        matches: |counts| counts.slow,
    },
    Query {
        name: "rate by service",
        kind: QueryKind::Series,
        traceql: "{} | rate() by(resource.service.name)",
        logsql: Some(
            "{\"resource_attr:service.name\"!=\"\"} | stats by (\"resource_attr:service.name\") count() spans",
        ),
        matches: |counts| counts.services,
    },
    Query {
        name: "p99 of an operation",
        kind: QueryKind::Series,
        traceql: "{ name = \"Charge\" } | quantile_over_time(duration, 0.99)",
        logsql: Some("{name=\"Charge\"} | stats quantile(0.99, duration) p99"),
        matches: |_| 1,
    },
];

/// Further queries for the spans of [`crate::shop::Traces::wide`].
pub const WIDE_QUERIES: &[Query] = &[
    Query {
        name: "all traces with errors in a service",
        kind: QueryKind::FullSearch,
        traceql: "{ resource.service.name = \"checkout\" && status = error }",
        logsql: Some("{\"resource_attr:service.name\"=\"checkout\"} status_code:=2"),
        matches: |counts| counts.cascades,
    },
    Query {
        name: "values of a span attribute",
        kind: QueryKind::TagValues,
        traceql: "span.http.route",
        logsql: Some("span_attr:http.route"),
        matches: |_| ROUTES.len(),
    },
    Query {
        name: "values of a resource attribute",
        kind: QueryKind::TagValues,
        traceql: "resource.service.name",
        logsql: Some("resource_attr:service.name"),
        matches: |counts| counts.services,
    },
];

/// Searches for all failed traces of an hour, also in the spans of [`crate::shop::Traces::wide`]. The result of a search has the size and
/// the extent of each trace, so the peer is asked for these too.
pub const HOUR_QUERIES: &[Query] = &[
    Query {
        name: "an hour's traces with errors in a service",
        kind: QueryKind::FullSearch,
        traceql: "{ resource.service.name = \"payment\" && status = error }",
        logsql: Some(
            "trace_id:in({\"resource_attr:service.name\"=\"payment\"} status_code:=2 | fields trace_id) \
             | stats by (trace_id) count() spans, min(start_time_unix_nano) first, max(end_time_unix_nano) last",
        ),
        matches: |counts| counts.failed,
    },
    Query {
        name: "an hour's traces with more than two errors",
        kind: QueryKind::FullSearch,
        traceql: "{ status = error } | count() > 2",
        logsql: Some(
            "trace_id:in(status_code:=2 | stats by (trace_id) count() errors | filter errors:>2 | fields trace_id) \
             | stats by (trace_id) count() spans, min(start_time_unix_nano) first, max(end_time_unix_nano) last",
        ),
        matches: |counts| counts.cascades,
    },
    Query {
        name: "an hour's traces with errors below a service",
        kind: QueryKind::FullSearch,
        traceql: "{ resource.service.name = \"frontend\" } >> { resource.service.name = \"payment\" && status = error }",
        logsql: None,
        matches: |counts| counts.failed,
    },
];

impl Query {
    /// Number of traces, series or values in a correct answer.
    pub fn expected(&self, counts: &SpanCounts) -> usize {
        match self.kind {
            QueryKind::Search => (self.matches)(counts).min(SEARCH_LIMIT),
            _ => (self.matches)(counts),
        }
    }

    /// Number of traces, series or values that the query finds in `range_seconds`; `None` if the server has no such query.
    pub async fn ask(&self, server: &Server, range_seconds: (i64, i64)) -> Result<Option<usize>> {
        if (server.kind(), self.kind) == (Kind::Tempo, QueryKind::Series) {
            // Its generator has these only for spans of the last seconds.
            return Ok(None);
        }
        let (start, end) = range_seconds;
        let mut parameters = vec![("start", start.to_string()), ("end", end.to_string())];
        match self.kind {
            QueryKind::Search => parameters.push(("limit", SEARCH_LIMIT.to_string())),
            QueryKind::FullSearch => parameters.push(("limit", FULL_SEARCH_LIMIT.to_string())),
            QueryKind::Series => parameters.push(("step", "60s".to_owned())),
            QueryKind::TagValues => {}
        }
        match (server.kind(), self.logsql) {
            (Kind::VictoriaTraces, None) => Ok(None),
            (Kind::VictoriaTraces, Some(text)) => self.ask_logsql(server, text, parameters).await.map(Some),
            _ => self.ask_traceql(server, parameters).await.map(Some),
        }
    }

    async fn ask_logsql(
        &self,
        server: &Server,
        text: &str,
        mut parameters: Vec<(&str, String)>,
    ) -> Result<usize> {
        if self.kind == QueryKind::TagValues {
            parameters.extend([("query", "*".to_owned()), ("field", text.to_owned())]);
            let answer = server.get_json("select/logsql/field_values", &parameters).await?;
            // Rows without the field count as an empty value.
            return Ok(elements(&answer["values"]).filter(|entry| entry["value"] != "").count());
        }
        parameters.push(("query", text.to_owned()));
        if self.kind == QueryKind::Series {
            let answer = server.get_json("select/logsql/stats_query_range", &parameters).await?;
            return Ok(length(&answer["data"]["result"]));
        }
        let rows = server.get("select/logsql/query", &parameters).await?;
        Ok(rows.lines().filter(|line| !line.is_empty()).count())
    }

    async fn ask_traceql(&self, server: &Server, mut parameters: Vec<(&str, String)>) -> Result<usize> {
        let (path, field) = match self.kind {
            QueryKind::Search | QueryKind::FullSearch => ("api/search".to_owned(), "traces"),
            QueryKind::Series => ("api/metrics/query_range".to_owned(), "series"),
            QueryKind::TagValues => (format!("api/v2/search/tag/{}/values", self.traceql), "tagValues"),
        };
        if self.kind != QueryKind::TagValues {
            parameters.push(("q", self.traceql.to_owned()));
        }
        let prefix = if server.kind() == Kind::Trefoil { "tempo/" } else { "" };
        Ok(length(&server.get_json(&format!("{prefix}{path}"), &parameters).await?[field]))
    }
}

/// Reads a trace, and returns its number of spans.
pub async fn trace_size(server: &Server, id: &str) -> Result<usize> {
    let path = match server.kind() {
        Kind::Trefoil => "tempo/api/traces",
        Kind::VictoriaTraces => "select/jaeger/api/traces",
        _ => "api/traces",
    };
    let found: Value = serde_json::from_str(&server.get(&format!("{path}/{id}"), &[]).await?)?;
    let scopes = elements(&found["batches"]).flat_map(|batch| elements(&batch["scopeSpans"]));
    Ok(scopes.chain(elements(&found["data"])).map(|group| length(&group["spans"])).sum())
}
