//! `labels`: names and values to write queries with.

use super::{Fields, Tool};
use crate::answer::{VALUE_CHARS_MAX, cut, items, text_of};
use crate::call::{Call, ToolError, ToolResult};
use crate::parameter::{END, Kind, Parameter, SINCE, START, limit, optional};
use crate::schema::{integer, texts};
use serde_json::{Value, json};

pub const TOOL: Tool = Tool {
    name: "labels",
    description: "Lists the names of labels or span attributes, or with name the values of one. For the names of metrics: \
        signal metrics, name __name__.",
    parameters: &[
        Parameter {
            name: "signal",
            kind: Kind::Choice(&["logs", "metrics", "traces"]),
            description: "Default: logs.",
        },
        optional("name", "Label whose values are listed, or an attribute such as span.http.route."),
        optional("selector", "Only of these streams, series or spans, such as {service_name=\"cart\"}."),
        optional("contains", "Only names or values with this text, in any case."),
        SINCE,
        START,
        END,
        limit(100, 500, "Most names or values."),
    ],
    fields: answer_fields,
    run: |call| Box::pin(run(call)),
};

fn answer_fields() -> Fields {
    vec![("total", integer("Number of those that were found.")), ("items", texts("Names or values."))]
}

async fn run(call: &Call<'_>) -> ToolResult {
    let name = call.text("name");
    // The name becomes part of a path, and must not lead to another endpoint.
    if name.starts_with("..") || !name.chars().all(|c| c.is_ascii_alphanumeric() || "_.:-".contains(c)) {
        let name = cut(name, 80);
        return Err(ToolError::invalid(format!("name is {name:?}, must have only letters, digits and _.:-")));
    }
    let (path, selector) = match (call.text("signal"), name) {
        ("metrics", "") => ("/prometheus/api/v1/labels".to_owned(), "match[]"),
        ("metrics", _) => (format!("/prometheus/api/v1/label/{name}/values"), "match[]"),
        ("traces", "") => ("/api/v2/search/tags".to_owned(), "q"),
        ("traces", _) => (format!("/api/v2/search/tag/{name}/values"), "q"),
        (_, "") => ("/loki/api/v1/labels".to_owned(), "query"),
        (_, _) => (format!("/loki/api/v1/label/{name}/values"), "query"),
    };
    let params = [(selector, call.text("selector").to_owned())];
    let params = if call.text("selector").is_empty() { &[][..] } else { &params };
    let answer = call.get_in(&path, call.range()?, params).await?;
    let wanted = call.text("contains").to_lowercase();
    let found = texts_of(&answer).filter(|text| text.to_lowercase().contains(&wanted));
    let mut found: Vec<_> = found.map(|text| cut(&text, VALUE_CHARS_MAX)).collect();
    let total = found.len();
    call.keep(&mut found, call.limit(), "items");
    Ok(json!({"total": total, "items": found}))
}

/// Returns the names or values in a response from Loki's, Prometheus' or Tempo's API. Attributes are prefixed
/// with their scope, as in TraceQL: `span.http.route`.
fn texts_of(answer: &Value) -> impl Iterator<Item = String> {
    let values = items(&answer["tagValues"]).iter().map(|tag| &tag["value"]);
    let attributes = items(&answer["scopes"]).iter().flat_map(|scope| {
        items(&scope["tags"]).iter().map(|tag| match text_of(&scope["name"]) {
            "intrinsic" => text_of(tag).to_owned(),
            scope => format!("{scope}.{}", text_of(tag)),
        })
    });
    items(&answer["data"]).iter().chain(values).map(|value| text_of(value).to_owned()).chain(attributes)
}
