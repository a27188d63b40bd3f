//! Queries of traces, with the number of results that each server must find.

use bench::shop::{CALLS, SpanCounts};

/// Most results of a search.
pub const SEARCH_LIMIT: usize = 20;

/// Path and form of a query.
#[derive(Clone, Copy, PartialEq)]
pub enum QueryKind {
    /// The newest traces, or spans in LogsQL.
    Search,
    /// Series in steps of a minute.
    Series,
}

pub struct Query {
    pub name: &'static str,
    pub kind: QueryKind,
    pub traceql: &'static str,
    /// The same for VictoriaTraces, where it can be expressed.
    pub logsql: Option<&'static str>,
    /// Number of traces or series that match.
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
        name: "a condition that no trace fulfils",
        kind: QueryKind::Search,
        traceql: "{ status = error } | count() > 2",
        logsql: Some("status_code:=2 | stats by (trace_id) count() errors | filter errors:>2"),
        matches: |_| 0,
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
        matches: |_| CALLS.len(),
    },
    Query {
        name: "p99 of an operation",
        kind: QueryKind::Series,
        traceql: "{ name = \"Charge\" } | quantile_over_time(duration, 0.99)",
        logsql: Some("{name=\"Charge\"} | stats quantile(0.99, duration) p99"),
        matches: |_| 1,
    },
];
