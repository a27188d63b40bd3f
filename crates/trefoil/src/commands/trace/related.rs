//! Finds data that is related to a trace but not stored in its spans: exceptions in log records, and the consumers of its messages.

use super::waterfall::plain;
use crate::commands::client::Client;
use crate::commands::lines::parse_lines;
use crate::terminal::local_time_text;
use anyhow::Result;
use base::hex;
use base::unit::{HOUR_NS, MINUTE_NS, SECOND_NS};
use model::span::PRODUCER;
use model::trace::ScopeSpans;

/// Maximum number of exceptions, and of linking traces.
const ITEMS_MAX: usize = 20;

/// Time around the trace in which its lines and consumers are searched, because clocks differ.
const MARGIN_NS: i64 = MINUTE_NS;

/// Returns one line per logged exception and consumer trace. A failed search is only a warning, because the token may be limited to traces.
pub async fn lines(client: &Client, scopes: &[ScopeSpans]) -> Vec<String> {
    let spans = || scopes.iter().flat_map(|scope| &scope.spans);
    let Some(first) = spans().min_by_key(|span| span.start_ns) else { return Vec::new() };
    let end_ns = spans().map(|span| span.start_ns.saturating_add(span.duration_ns)).max().unwrap_or(0);
    let id = hex::encode(&first.trace_id);
    let start_ns = first.start_ns.saturating_sub(MARGIN_NS).max(0);
    let mut searches = vec![(
        "logged exceptions",
        exceptions(client, &id, start_ns, end_ns.saturating_add(MARGIN_NS)).await,
    )];
    if spans().any(|span| span.kind == PRODUCER) {
        searches
            .push(("linking traces", consumers(client, &id, start_ns, end_ns.saturating_add(HOUR_NS)).await));
    }
    let mut lines = Vec::new();
    for (subject, found) in searches {
        let found = found.unwrap_or_else(|error| {
            client.warn(&format!("cannot search for {subject}: {error}"));
            Vec::new()
        });
        let is_cut = found.len() >= ITEMS_MAX;
        lines.extend(found.iter().map(|line| plain(line)));
        lines.extend(is_cut.then(|| format!("only {ITEMS_MAX} {subject} are shown")));
    }
    lines
}

async fn exceptions(client: &Client, id: &str, start_ns: i64, end_ns: i64) -> Result<Vec<String>> {
    let query =
        format!(r#"{{service_name=~".+"}} | trace "{id}" | exception_type!="" or exception_message!="""#);
    let params = [
        ("query", query),
        ("start", start_ns.to_string()),
        ("end", end_ns.to_string()),
        ("limit", ITEMS_MAX.to_string()),
    ];
    let mut found = parse_lines(&client.get("/loki/api/v1/query_range", &params).await?["data"])?;
    found.sort_by_key(|line| line.ts_ns);
    let texts = found.iter().map(|line| {
        let parts =
            ["exception_type", "exception_message"].into_iter().filter_map(|name| line.labels.get(name));
        let service = line.labels.get("service_name").unwrap_or("?");
        format!("{}  {service} logged {}", local_time_text(line.ts_ns), Vec::from_iter(parts).join(": "))
    });
    Ok(texts.collect())
}

async fn consumers(client: &Client, id: &str, start_ns: i64, end_ns: i64) -> Result<Vec<String>> {
    let params = [
        ("q", format!(r#"{{ link:traceID = "{id}" }}"#)),
        ("start", (start_ns / SECOND_NS).to_string()),
        ("end", (end_ns / SECOND_NS).to_string()),
        ("limit", ITEMS_MAX.to_string()),
    ];
    let answer = client.get("/tempo/api/search", &params).await?;
    let texts = answer["traces"].as_array().into_iter().flatten().map(|trace| {
        let [id, service, name] =
            ["traceID", "rootServiceName", "rootTraceName"].map(|field| trace[field].as_str().unwrap_or("?"));
        format!("linked from trace {id:0>32}: {service} {name}")
    });
    let texts = Vec::from_iter(texts);
    Ok(if texts.is_empty() { vec!["no span of the next hour links to this trace".to_owned()] } else { texts })
}
