//! Spans as rows of a table.

use crate::columns::Columns;
use crate::schema::{EVENT_COLUMNS, LINK_COLUMNS, SCALAR_COLUMNS};
use crate::table::Table;
use base::unit::SECOND_NS;
use base::{Error, Result, hex};
use model::attribute::Value;
use model::span::{Attributes, Origin, Span, SpanDetails};
use model::{Run, SpanColumns};
use query::traceql::run::SpanMatches;
use query::traceql::run::pipeline::OriginSpan;
use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap};

/// Names of kinds and statuses in TraceQL, in the order of their numbers.
const KINDS: [&str; 6] = ["unspecified", "internal", "server", "client", "producer", "consumer"];
const STATUSES: [&str; 3] = ["unset", "ok", "error"];

/// Greatest distance between the starts of two versions of a span, as in TraceQL metrics.
const VERSION_DISTANCE_NS: i64 = 10 * SECOND_NS;

type Texts<'a> = BTreeMap<&'a str, Cow<'a, str>>;

/// Adds the last version of each span of `run`, if it is among `matches`.
pub fn add(table: &mut Table, run: Run, matches: &SpanMatches) -> Result<()> {
    let columns = SpanColumns::from_rows(&run.rows.into_plain());
    let columns =
        columns.ok_or_else(|| Error::corrupt(format!("a span of {} cannot be read", run.stream.labels)))?;
    let origin = Origin::from_labels(run.stream.labels.as_ref());
    let resource = texts(&origin.resource.attributes);
    let scope = texts(&origin.scope.attributes);
    for (span, is_replaced) in columns.spans().zip(replaced_versions(&columns)) {
        if is_replaced || !matches.contains(OriginSpan { span, origin: &origin }) {
            continue;
        }
        let span = span.to_span();
        table.row(|row| {
            fill_span(row, &span);
            row.optional(SCALAR_COLUMNS, resource.get("service.name"), |row, name| row.text(name));
            fill_map(row, &resource);
            row.text(&origin.resource.schema_url);
            row.integer(origin.resource.dropped_attributes);
            row.text(&origin.scope.name);
            row.text(&origin.scope.version);
            fill_map(row, &scope);
            row.text(&origin.scope.schema_url);
            row.integer(origin.scope.dropped_attributes);
            fill_details(row, &span.details);
        })?;
    }
    Ok(())
}

/// Returns, for each span, whether a later version of it replaces it. Spans with equal start times are in arrival order.
fn replaced_versions(columns: &SpanColumns) -> Vec<bool> {
    let mut is_replaced = vec![false; columns.len()];
    let mut last = HashMap::new();
    for span in columns.spans() {
        if let Some(earlier) = last.insert((span.trace_id(), span.id(), span.kind()), span) {
            is_replaced[earlier.row()] =
                span.start_ns().saturating_sub(earlier.start_ns()) <= VERSION_DISTANCE_NS;
        }
    }
    is_replaced
}

fn fill_span(row: &mut Columns, span: &Span) {
    row.integer(span.start_ns);
    row.integer(span.duration_ns);
    row.text(&hex::encode(&span.trace_id));
    row.text(&hex::encode(&span.span_id));
    row.optional(SCALAR_COLUMNS, (span.parent_id != [0; 8]).then_some(span.parent_id), |row, id| {
        row.text(&hex::encode(&id));
    });
    row.text(&span.name);
    for (names, number) in [(&KINDS[..], span.kind), (&STATUSES[..], span.status)] {
        match names.get(usize::from(number)) {
            Some(name) => row.text(name),
            None => row.text(&number.to_string()),
        }
    }
    row.text(&span.status_message);
    fill_map(row, &texts(&span.attributes));
}

fn fill_details(row: &mut Columns, details: &SpanDetails) {
    row.list(EVENT_COLUMNS, &details.events, |row, event| {
        row.integer(event.ts_ns);
        row.text(&event.name);
        fill_map(row, &texts(&event.attributes));
        row.integer(event.dropped_attributes);
    });
    row.list(LINK_COLUMNS, &details.links, |row, link| {
        row.text(&hex::encode(&link.trace_id));
        row.text(&hex::encode(&link.span_id));
        row.text(&link.trace_state);
        row.integer(link.flags);
        fill_map(row, &texts(&link.attributes));
        row.integer(link.dropped_attributes);
    });
    row.text(&details.trace_state);
    for number in [details.flags, details.dropped_attributes, details.dropped_events, details.dropped_links] {
        row.integer(number);
    }
}

fn fill_map(row: &mut Columns, texts: &Texts<'_>) {
    row.map(texts.iter().map(|(name, text)| (*name, &**text)));
}

/// Converts attributes to texts. A map cannot repeat a name, so its last value counts.
fn texts(attributes: &Attributes) -> Texts<'_> {
    attributes.iter().map(|(name, value)| (name.as_str(), text(value))).collect()
}

fn text(value: &Value) -> Cow<'_, str> {
    match value {
        Value::String(text) => text.into(),
        Value::Empty => "".into(),
        other => match json(other) {
            serde_json::Value::String(text) => text.into(),
            json => json.to_string().into(),
        },
    }
}

fn json(value: &Value) -> serde_json::Value {
    match value {
        Value::Empty => serde_json::Value::Null,
        Value::String(text) => text.as_str().into(),
        Value::Bool(value) => (*value).into(),
        Value::Int(number) => (*number).into(),
        Value::Double(number) if number.is_finite() => (*number).into(),
        Value::Double(number) => number.to_string().into(),
        Value::Bytes(bytes) => hex::encode(bytes).into(),
        Value::Array(items) => items.iter().map(json).collect(),
        Value::Map(pairs) => pairs.iter().map(|(key, value)| (key.as_str(), json(value))).collect(),
    }
}
