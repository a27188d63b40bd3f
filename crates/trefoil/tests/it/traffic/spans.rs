//! Spans, pushed as OTLP in JSON and queried trace by trace. Consecutive rows of a writer belong to the same
//! trace. The name of a span identifies its row.

use super::QueryTarget;
use super::rows::{Request, Row, Traffic, parse_row_id, row_id};
use serde_json::{Value, json};
use std::collections::{BTreeSet, HashMap};

/// Spans per trace.
const TRACE_ROWS: u64 = 500;

/// Traffic of spans.
#[derive(Clone, Copy)]
pub struct Spans;

impl Traffic for Spans {
    fn push(self, rows: &[Row], begin_ns: i64) -> Request {
        let resources = rows.iter().map(|row| {
            let service =
                json!({"key": "service.name", "value": {"stringValue": format!("crash-{}", row.stream())}});
            let start_ns = row.ts_ns(begin_ns);
            let span = json!({
                "traceId": trace_id(*row),
                "spanId": format!("{:016x}", row.number + 1),
                "name": row_id(*row),
                "kind": 2,
                "startTimeUnixNano": start_ns.to_string(),
                "endTimeUnixNano": (start_ns + 1000).to_string(),
            });
            json!({"resource": {"attributes": [service]}, "scopeSpans": [{"spans": [span]}]})
        });
        let body = json!({ "resourceSpans": resources.collect::<Vec<_>>() });
        let headers = &[("content-type", "application/json")];
        Request { path: "/otlp/v1/traces", headers, body: body.to_string().into_bytes() }
    }

    async fn find(self, server: &impl QueryTarget, expected: &BTreeSet<Row>, _: i64) -> HashMap<Row, u32> {
        let mut found = HashMap::new();
        for id in expected.iter().map(|row| trace_id(*row)).collect::<BTreeSet<_>>() {
            let trace = server.get(&format!("/tempo/api/v2/traces/{id}"), &[]).await.unwrap_or_default();
            for name in span_names(&trace["trace"]) {
                *found.entry(parse_row_id(name)).or_insert(0) += 1;
            }
        }
        found
    }
}

fn trace_id(row: Row) -> String {
    format!("{:016x}{:016x}", row.writer + 1, row.number / TRACE_ROWS + 1)
}

/// Names of all spans in a trace.
fn span_names(trace: &Value) -> Vec<&str> {
    let scopes = items(&trace["resourceSpans"]).iter().flat_map(|batch| items(&batch["scopeSpans"]));
    scopes.flat_map(|scope| items(&scope["spans"])).map(|span| span["name"].as_str().unwrap()).collect()
}

fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}
