//! The `search` tool: finds log lines and groups similar ones.
//!
//! `queries` turns the arguments into LogQL, and `groups` fetches the newest matching lines. Lines share a
//! group if they have the same service, level, exception type and `message_words`. Words with digits are ignored, so
//! `order 17 failed` and `order 42 failed` fall into one group.

use super::{Fields, Tool, namesakes};
use crate::answer::lines::{self, Line};
use crate::answer::{VALUE_CHARS_MAX, cut, second_text, time_text};
use crate::call::{Call, ToolError, ToolResult};
use crate::parameter::{END, Kind, Parameter, SINCE, START, limit, optional};
use crate::schema::{integer, list, object, text};
use exceptions::{Evidence, Exception};
use model::labels::GoQuoted;
use model::log_fields::{ERROR, LINES, is_named};
use model::{DETECTED_LEVEL, LabelsRef, TimeRange};
use serde_json::{Value, json};
use std::collections::HashMap;

/// Maximum number of lines to group. The second number is the fallback if the first makes the response too large or exceeds the query line
/// limit.
const LINES_MAX: [usize; 2] = [1000, 30];

/// Words at the start of a line that decide its group.
const WORDS_MAX: usize = 40;

pub const TOOL: Tool = Tool {
    name: "search",
    description: "Searches log lines without a query language. Groups the newest 1000 that match by their message, and gives \
        the count and the newest line of each group.",
    parameters: &[
        optional(
            "text",
            "Words that the text or attributes of a line have, in any case: timeout OR refused -health \"card refused\" status:500.",
        ),
        optional("service", "Only lines of this service."),
        Parameter {
            name: "level",
            kind: Kind::Choice(&["error", "warn"]),
            description: "Only lines of this level or a worse one.",
        },
        SINCE,
        START,
        END,
        limit(10, 50, "Most groups."),
    ],
    fields: answer_fields,
    run: |call| Box::pin(run(call)),
};

fn answer_fields() -> Fields {
    vec![
        ("query", text("The same search in LogQL, for the tool ask.")),
        ("lines", integer("Number of lines that were grouped.")),
        ("groups", list(group_schema(), "The largest first.")),
    ]
}

pub fn group_schema() -> Value {
    object([
        ("count", integer("")),
        ("service", text("")),
        ("first", text("Time of the oldest line that was grouped.")),
        ("last", text("")),
        ("text", text("The newest line.")),
        ("exception?", lines::exception_schema()),
        ("traceId?", text("Trace of this line.")),
    ])
}

async fn run(call: &Call<'_>) -> ToolResult {
    let range = call.range()?;
    let service = namesakes::resolve(call, call.text("service"), range).await?;
    let lines = selector(&service.name, call.text("text"));
    let level = call.text("level");
    let place = namesakes::line_filters(&service.place);
    let queries = queries(&lines, level, &place);
    let query = &queries[0];
    let (count, groups) = groups(call, &queries, range, call.limit()).await?;
    if count == 0 {
        call.note("no line matches; try a longer range, and see the tool overview for the names of services");
    }
    Ok(json!({"query": query, "lines": count, "groups": groups}))
}

/// Builds a LogQL query for the lines of `service` that match `text`, at any log level. An empty argument
/// does not filter.
pub fn selector(service: &str, text: &str) -> String {
    let mut query = match service {
        "" => "{service_name=~\".+\"}".to_owned(),
        name => format!("{{service_name={}}}", GoQuoted(name)),
    };
    if !text.is_empty() {
        query += &format!(" | search {}", GoQuoted(text));
    }
    query
}

/// Builds queries with disjoint results. The first finds the `lines` with the detected `level`. The others find possible errors that were
/// logged at another level, as the `errors` tool does. A single combined query would stop the store from skipping pages.
pub fn queries(lines: &str, level: &str, place: &str) -> Vec<String> {
    let levels = match level {
        "error" => "error|critical|fatal",
        "warn" => "warn|error|critical|fatal",
        _ => return vec![format!("{lines}{place}")],
    };
    let texts = Vec::from_iter(exceptions::error_texts().map(|text| GoQuoted(text).to_string())).join(" or ");
    let others = format!(r#"detected_level!~"{levels}"{place}"#);
    vec![
        format!(r#"{lines} | detected_level=~"{levels}"{place}"#),
        format!(r#"{lines} | {others} | exception_type!="""#),
        format!(r#"{lines} | {others} | exception_type="" | exception_message!="""#),
        format!(r#"{lines} |= {texts} | {others} | exception_type="" | exception_message="""#),
    ]
}

/// Whether a line whose detected level is not an error level still reports an error, according to its
/// exception labels or its text.
fn is_error(line: &Line<'_>) -> bool {
    let is_given = |needed: Evidence| needed.is_given_by(&Exception::of_log(line.text, []));
    ["exception_type", "exception_message"].iter().any(|name| !line.label(name).is_empty())
        || Evidence::needed_by(line.text, line.label("detected_level")).is_some_and(is_given)
}

/// The response with the newest lines of `query`, and the limit on their number.
async fn newest(call: &Call<'_>, query: &str, range: TimeRange) -> ToolResult<(Value, usize)> {
    let get = async |lines_max: usize| {
        let params = [("query", query.to_owned()), ("limit", lines_max.to_string())];
        call.get_in("/loki/api/v1/query_range", range, &params).await.map(|answer| (answer, lines_max))
    };
    match get(LINES_MAX[0]).await {
        // A limit above `max_entries_limit_per_query` gives 400. An invalid query fails again.
        Err(error) if matches!(error.status, 400 | ToolError::TOO_LARGE) => get(LINES_MAX[1]).await,
        answer => answer,
    }
}

/// Groups the newest lines that [`queries`] find. Returns the number of lines and the `limit` largest groups.
pub async fn groups(
    call: &Call<'_>,
    queries: &[String],
    range: TimeRange,
    limit: usize,
) -> ToolResult<(usize, Vec<Value>)> {
    let mut answers = Vec::new();
    let mut lines = Vec::new();
    for query in queries {
        answers.push(newest(call, query, range).await?);
    }
    for (position, (answer, lines_max)) in answers.iter().enumerate() {
        let mut own = lines::newest_first(&answer["data"]["result"]);
        if let Some(oldest) = own.last().filter(|_| own.len() >= *lines_max) {
            let since = second_text(oldest.ts_ns);
            call.note(format!(
                "only the newest {lines_max} lines, since {since}, are counted; count_over_time counts all"
            ));
        }
        own.retain(|line| position == 0 || is_error(line));
        if position > 0 && !own.is_empty() {
            call.note(format!("errors with another detected level are included from {}", queries[position]));
        }
        lines.extend(own);
    }
    lines.sort_by_key(|line| std::cmp::Reverse(line.ts_ns));
    let mut groups = HashMap::<_, Vec<&Line<'_>>>::new();
    for line in &lines {
        let exception = line.exception().map(|exception| exception.kind);
        let words = message_words(line.shown_text());
        groups
            .entry((line.label("service_name"), line.label(DETECTED_LEVEL), words, exception))
            .or_default()
            .push(line);
    }
    let mut groups: Vec<_> = groups.into_values().collect();
    groups.sort_by_key(|group| std::cmp::Reverse((group.len(), group[0].ts_ns, group[0].text)));
    call.keep(&mut groups, limit, "groups of lines");
    Ok((lines.len(), groups.iter().map(|group| group_json(group)).collect()))
}

/// Returns the words that decide the group of a line: those of its message and its error, and the status of its request. Other fields
/// only identify what was affected.
fn message_words(text: &str) -> Vec<String> {
    let line = logline::Line::parse(text.as_bytes());
    let mut found = words(&line.body());
    let is_error = |name: &str| ERROR.names(LINES).any(|known| is_named(name, known));
    line.fields(is_error, |_, value| found.extend(words(&value.text())));
    // Lines without any word have nothing in common.
    if found.is_empty() {
        return vec![text.to_owned()];
    }
    let status = line.request(LabelsRef::EMPTY).and_then(|request| request.status);
    found.extend(status.map(|status| status.to_string()));
    found
}

/// Returns the words that lines with the same message have in common. Words with digits or `@` are dropped,
/// because they are usually ids, times, amounts or addresses. In scripts without spaces, only the other
/// characters of such a word are dropped.
fn words(text: &[u8]) -> Vec<String> {
    // JSON without a message still has escapes such as `\u0412`, whose digits are not part of the text.
    let text = logline::Value::Quoted(text).text();
    let text = String::from_utf8_lossy(&text);
    let words = text.split(|c: char| !c.is_alphanumeric() && !matches!(c, '-' | '_' | '.' | '@'));
    let fixed = words.flat_map(|word| {
        let varies = word.chars().any(|c| c.is_ascii_digit() || c == '@');
        word.split(move |c: char| varies && !is_written_without_spaces(c))
    });
    fixed.filter(|word| !word.is_empty()).take(WORDS_MAX).map(str::to_owned).collect()
}

/// Whether `c` is Thai, Lao, Burmese, Khmer, Japanese, Chinese or Korean, in which no space separates a
/// number from the next word.
fn is_written_without_spaces(c: char) -> bool {
    matches!(u32::from(c), 0x0E00..=0x0EFF | 0x1000..=0x109F | 0x1780..=0x17FF | 0x3040..=0x9FFF | 0xAC00..=0xD7AF)
}

/// Converts a group to JSON. `group` must be non-empty and sorted newest first.
fn group_json(group: &[&Line<'_>]) -> Value {
    let newest = group[0];
    let oldest = group[group.len() - 1];
    let mut json = json!({
        "count": group.len(),
        "service": cut(newest.label("service_name"), VALUE_CHARS_MAX),
        "first": time_text(oldest.ts_ns),
        "last": time_text(newest.ts_ns),
        "text": newest.short_text(),
    });
    let line = logline::Line::parse(newest.text.as_bytes());
    let stored = Some(newest.label("trace_id")).filter(|id| !id.is_empty());
    if let Some(id) = stored.or_else(|| str::from_utf8(line.trace_id()?).ok()) {
        json["traceId"] = cut(id, VALUE_CHARS_MAX).into();
    }
    newest.with_exception(json)
}

#[cfg(test)]
mod tests;
