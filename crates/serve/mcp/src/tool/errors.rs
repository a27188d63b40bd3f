//! `errors`: exceptions and error lines in groups, or the stack trace of one group.

use super::Tool;
use super::findings::{add_links, time_of};
use crate::answer::{VALUE_CHARS_MAX, cut, integer_of, items, text_of};
use crate::call::{Call, ToolError, ToolResult};
use crate::parameter::{END, ENVIRONMENT, Kind, NAMESPACE, Parameter, SINCE, START, limit, optional};
use crate::schema::{boolean, integer, list, object, text};
use serde_json::{Value, json};

const MESSAGE_CHARS_MAX: usize = 300;

/// Number of characters that are kept at each end of a long stack trace. Some languages print the origin
/// first, others last.
const STACK_TRACE_PART_CHARS: usize = 1200;

pub const TOOL: Tool = Tool {
    name: "errors",
    description: "Lists exceptions and error lines, grouped by their type and place in the code, with counts and states. With id \
        it returns one group and its stack trace.",
    parameters: &[
        optional("service", "Name of a service. Default: all."),
        optional("search", "Text that the error contains."),
        Parameter {
            name: "state",
            kind: Kind::Choice(&["unresolved", "resolved", "ignored", "regressed"]),
            description: "Default: all.",
        },
        optional("id", "Id of a group from an earlier answer."),
        ENVIRONMENT,
        NAMESPACE,
        optional("cluster", "Only services of this cluster."),
        SINCE,
        START,
        END,
        limit(10, 30, "Most groups."),
    ],
    fields: || vec![("errors", list(schema(), "")), ("stackTrace?", text("Only with id."))],
    run: |call| Box::pin(run(call)),
};

/// Schema of [`group`].
pub fn schema() -> Value {
    object([
        ("id", text("")),
        ("service", text("")),
        ("place?", text("Where the service runs, if others have its name.")),
        ("type", text("Type of the exception; empty for a plain line.")),
        ("message", text("")),
        ("state", text("unresolved, resolved, ignored, or regressed if it is back after it was resolved.")),
        ("count", integer("")),
        ("firstSeen", text("")),
        ("lastSeen", text("")),
        ("isNew?", boolean("Whether it began in the range; false if the service has no earlier data.")),
        ("query?", text("Finds its occurrences, with the tool ask.")),
        ("language?", text("Language of the query.")),
        ("traceId?", text("An example, for the tool trace.")),
    ])
}

/// Converts an error group from the API to its short form, which has no histogram.
pub fn group(group: &Value) -> Value {
    let word = |field: &str| cut(text_of(&group[field]), VALUE_CHARS_MAX);
    let mut short = json!({
        "id": word("id"),
        "service": word("service"),
        "type": word("type"),
        "message": cut(text_of(&group["message"]), MESSAGE_CHARS_MAX),
        "state": word("state"),
        "isNew": group["isNew"].as_bool().unwrap_or(false),
        "count": integer_of(&group["count"]),
        "firstSeen": time_of(&group["firstSeenMs"]),
        "lastSeen": time_of(&group["lastSeenMs"]),
    });
    if let Some(place) = group["place"].as_object().filter(|_| group["displayName"] != group["service"]) {
        let parts =
            place.iter().map(|(part, value)| format!("{part}={}", cut(text_of(value), VALUE_CHARS_MAX)));
        short["place"] = Vec::from_iter(parts).join(", ").into();
    }
    add_links(&mut short, group);
    short
}

async fn run(call: &Call<'_>) -> ToolResult {
    let names = ["service", "search", "state", "environment", "namespace", "cluster"];
    let range = call.range()?;
    let params = names.map(|name| (name, call.text(name).to_owned()));
    let id = call.text("id");
    if id.is_empty() {
        let answer = call.get_in("/trefoil/api/v1/errors", range, &params).await?;
        let mut groups: Vec<_> = items(&answer["errors"]).iter().map(group).collect();
        call.keep(&mut groups, call.limit(), "groups");
        call.pass_on_notes(&answer);
        return Ok(json!({"errors": groups}));
    }
    // The id becomes a part of a path.
    if !id.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return Err(ToolError::invalid(format!(
            "id is {:?}, must be the hexadecimal id of a group",
            cut(id, 80)
        )));
    }
    let answer = call.get_in(&format!("/trefoil/api/v1/errors/{id}"), range, &params).await?;
    call.pass_on_notes(&answer);
    Ok(json!({"errors": [group(&answer)], "stackTrace": both_ends(call, text_of(&answer["stackTrace"]))}))
}

fn both_ends(call: &Call<'_>, stack_trace: &str) -> String {
    let count = stack_trace.chars().count();
    if count <= 2 * STACK_TRACE_PART_CHARS {
        return stack_trace.to_owned();
    }
    call.note("the middle of the stack trace is left out");
    let end: String = stack_trace.chars().skip(count - STACK_TRACE_PART_CHARS).collect();
    format!("{}\n…{end}", cut(stack_trace, STACK_TRACE_PART_CHARS))
}
