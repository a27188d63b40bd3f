//! The `trace` tool, which shows the spans of one trace and its log lines.
//!
//! `spans` flattens the OTLP response, `tree` orders the spans depth-first, and `shown_spans` chooses those
//! that fit into the limit. `lines_of` then searches for log lines with the trace id.

use super::{Fields, Tool};
use crate::answer::traces::attributes;
use crate::answer::{VALUE_CHARS_MAX, cut, integer_of, items, lines, rounded, text_of, time_text};
use crate::call::{Call, ToolError, ToolResult};
use crate::parameter::{limit, required};
use crate::schema::{self, integer, list, number, object, text};
use base::unit::MINUTE_NS;
use base64::Engine as _;
use model::TimeRange;
use serde_json::{Value, json};
use std::cmp::Reverse;
use std::collections::{BTreeSet, HashMap};

const LINES_MAX: usize = 15;

/// Maximum number of linked traces listed per span. A batch consumer can have thousands.
const LINKS_MAX: usize = 5;

/// Time before and after a trace in which its log lines are searched, as in a join.
const MARGIN_NS: i64 = 5 * MINUTE_NS;

pub const TOOL: Tool = Tool {
    name: "trace",
    description: "Shows one trace: its spans as a tree, and the log lines with its id. Of a large trace the spans that failed \
        and the slowest are shown.",
    parameters: &[required("id", "Id of the trace in hexadecimal digits."), limit(30, 100, "Most spans.")],
    fields: answer_fields,
    run: |call| Box::pin(run(call)),
};

fn answer_fields() -> Fields {
    let span = object([
        ("depth", integer("0 for a root; the parent is the last span before with a smaller depth.")),
        (
            "isParentOmitted?",
            schema::boolean("True if the parent is not shown, so that no span before is its parent."),
        ),
        ("service", text("")),
        ("name", text("")),
        ("offsetMs", number("Time since the start of the trace.")),
        ("durationMs", number("")),
        ("error?", text("Message of a span that failed.")),
        ("attributes?", schema::labels("Only of spans that failed.")),
        (
            "linkedTraces?",
            schema::texts(
                "Ids of the first traces that the span links to, such as those of consumed messages.",
            ),
        ),
        ("linkCount?", integer("Number of all its links.")),
    ]);
    let line = object([
        ("time", text("")),
        ("service", text("")),
        ("text", text("")),
        ("exception?", lines::exception_schema()),
    ]);
    vec![
        ("start", text("")),
        ("durationMs", number("")),
        ("spans", list(span, "")),
        (
            "lines",
            list(
                line,
                "Lines with the id in their metadata or text, within five minutes of the trace, the oldest first.",
            ),
        ),
    ]
}

struct Span<'a> {
    service: String,
    json: &'a Value,
    start_ns: i64,
    end_ns: i64,
}

impl Span<'_> {
    fn has_failed(&self) -> bool {
        self.json["status"]["code"] == "STATUS_CODE_ERROR"
    }

    fn short(&self, depth: usize, trace_start_ns: i64) -> Value {
        let mut span = json!({
            "depth": depth,
            "service": self.service,
            "name": cut(text_of(&self.json["name"]), VALUE_CHARS_MAX),
            "offsetMs": milliseconds(trace_start_ns, self.start_ns),
            "durationMs": milliseconds(self.start_ns, self.end_ns),
        });
        if self.has_failed() {
            span["error"] = cut(text_of(&self.json["status"]["message"]), 2 * VALUE_CHARS_MAX).into();
            let mut all = attributes(&self.json["attributes"]);
            let exception = items(&self.json["events"]).iter().find(|event| event["name"] == "exception");
            all.extend(exception.into_iter().flat_map(|event| attributes(&event["attributes"])));
            span["attributes"] = all.into();
        }
        let links = items(&self.json["links"]);
        if !links.is_empty() {
            let mut seen = BTreeSet::new();
            let ids = links.iter().map(|link| text_of(&link["traceId"])).filter(|id| seen.insert(*id));
            span["linkedTraces"] = ids.filter_map(hex_id).take(LINKS_MAX).collect();
            span["linkCount"] = links.len().into();
        }
        span
    }
}

/// Converts an id from Base64, which Tempo's API uses, to hexadecimal.
fn hex_id(id: &str) -> Option<String> {
    base64::engine::general_purpose::STANDARD.decode(id).ok().map(|bytes| base::hex::encode(&bytes))
}

fn milliseconds(start_ns: i64, end_ns: i64) -> Value {
    rounded(end_ns.saturating_sub(start_ns) as f64 / 1e6)
}

async fn run(call: &Call<'_>) -> ToolResult {
    let id = call.text("id").to_ascii_lowercase();
    if id.len() > 32 || !id.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        let id = cut(&id, 80);
        return Err(ToolError::invalid(format!("id is {id:?}, must have at most 32 hexadecimal digits")));
    }
    let answer = call.get(&format!("/tempo/api/v2/traces/{id}"), &[]).await?;
    if let Some(message) = answer["message"].as_str().filter(|text| !text.is_empty()) {
        call.note(message);
    }
    let spans = spans(&answer["trace"]);
    let (Some(start_ns), Some(end_ns)) =
        (spans.iter().map(|span| span.start_ns).min(), spans.iter().map(|span| span.end_ns).max())
    else {
        return Err(ToolError::new(404, &format!("there is no trace {id}")));
    };
    let shown = shown_spans(&tree(&spans), call.limit(), start_ns);
    if shown.len() < spans.len() {
        call.note(format!("{} of {} spans are shown", shown.len(), spans.len()));
    }
    let around = TimeRange::new(start_ns.saturating_sub(MARGIN_NS), end_ns.saturating_add(MARGIN_NS));
    let lines = call.part("lines", lines_of(call, &id, around).await)?;
    let duration = milliseconds(start_ns, end_ns);
    Ok(json!({"start": time_text(start_ns), "durationMs": duration, "spans": shown, "lines": lines}))
}

/// Extracts the spans from a trace in OTLP JSON, sorted by start time.
fn spans(trace: &Value) -> Vec<Span<'_>> {
    let mut spans = Vec::new();
    for resource in items(&trace["resourceSpans"]) {
        let name =
            items(&resource["resource"]["attributes"]).iter().find(|pair| pair["key"] == "service.name");
        let service = cut(name.map_or("", |pair| text_of(&pair["value"]["stringValue"])), VALUE_CHARS_MAX);
        let all = items(&resource["scopeSpans"]).iter().flat_map(|scope| items(&scope["spans"]));
        spans.extend(all.map(|json| Span {
            service: service.clone(),
            json,
            start_ns: integer_of(&json["startTimeUnixNano"]),
            end_ns: integer_of(&json["endTimeUnixNano"]),
        }));
    }
    spans.sort_by_key(|span| span.start_ns);
    spans
}

/// Orders the spans depth-first, each with its depth. Spans whose parent is missing are roots, and so is one span of each cycle.
fn tree<'a>(spans: &'a [Span<'a>]) -> Vec<(usize, &'a Span<'a>)> {
    let mut children = HashMap::<&str, Vec<usize>>::new();
    let positions: HashMap<_, _> = spans.iter().map(|span| text_of(&span.json["spanId"])).zip(0..).collect();
    let mut roots = Vec::new();
    for (at, span) in spans.iter().enumerate() {
        match text_of(&span.json["parentSpanId"]) {
            parent if positions.get(parent).is_some_and(|own: &usize| *own != at) => {
                children.entry(parent).or_default().push(at);
            }
            _ => roots.push(at),
        }
    }
    let mut ordered = Vec::new();
    let mut is_listed = vec![false; spans.len()];
    // Spans in a cycle cannot be reached from a root, so every span is also tried as a root afterwards.
    for root in roots.into_iter().chain(0..spans.len()) {
        let mut waiting = vec![(0, root)];
        while let Some((depth, at)) = waiting.pop() {
            if !std::mem::replace(&mut is_listed[at], true) {
                ordered.push((depth, &spans[at]));
                let own = children.remove(text_of(&spans[at].json["spanId"])).unwrap_or_default();
                waiting.extend(own.into_iter().rev().map(|child| (depth + 1, child)));
            }
        }
    }
    ordered
}

/// Chooses at most `limit` spans of `tree`, each with its ancestors. Origins of failures (failed spans
/// without a failed descendant) come first, then other failed spans, then the slowest. A failed span is shown
/// even if its ancestors do not fit.
fn shown_spans(tree: &[(usize, &Span<'_>)], limit: usize, trace_start_ns: i64) -> Vec<Value> {
    // Recover the index of each span's parent from the depths. `path` holds the ancestors of the current
    // span.
    let mut parents = Vec::<Option<usize>>::new();
    let mut path = Vec::<usize>::new();
    for (at, (depth, _)) in tree.iter().enumerate() {
        path.truncate(*depth);
        parents.push(path.last().copied());
        path.push(at);
    }
    let has_failed: Vec<bool> = tree.iter().map(|(_, span)| span.has_failed()).collect();
    let mut has_failure_below = vec![false; tree.len()];
    // Children follow their parents, so one backward pass propagates failures up to the roots.
    for (at, parent) in parents.iter().enumerate().rev() {
        if let Some(parent) = parent.filter(|_| has_failed[at] || has_failure_below[at]) {
            has_failure_below[parent] = true;
        }
    }
    let is_origin = |at: usize| has_failed[at] && !has_failure_below[at];
    let mut order: Vec<usize> = (0..tree.len()).collect();
    order.sort_by_key(|&at| {
        let span = tree[at].1;
        Reverse((is_origin(at), has_failed[at], span.end_ns.saturating_sub(span.start_ns)))
    });
    // Give up to half of the limit to origins first, so that the ancestors of one deep failure cannot crowd
    // out all other failures.
    let mut shown: BTreeSet<usize> =
        order.iter().copied().filter(|at| is_origin(*at)).take(limit.div_ceil(2)).collect();
    for at in order {
        let room = limit - shown.len();
        if room == 0 {
            break;
        }
        let lineage = std::iter::successors(Some(at), |at| parents[*at]).take(limit + 1);
        let missing: Vec<usize> = lineage.filter(|at| !shown.contains(at)).collect();
        if missing.len() <= room || has_failed[at] {
            shown.extend(missing.into_iter().take(room));
        }
    }
    let short = shown.iter().map(|&at| {
        let (depth, span) = tree[at];
        let mut short = span.short(depth, trace_start_ns);
        if parents[at].is_some_and(|parent| !shown.contains(&parent)) {
            short["isParentOmitted"] = true.into();
        }
        short
    });
    short.collect()
}

async fn lines_of(call: &Call<'_>, id: &str, range: TimeRange) -> ToolResult<Vec<Value>> {
    let query = format!("{{service_name=~\".+\"}} | trace \"{id:0>32}\"");
    let params = [("query", query), ("limit", LINES_MAX.to_string())];
    let answer = call.get_in("/loki/api/v1/query_range", range, &params).await?;
    let lines = lines::newest_first(&answer["data"]["result"]);
    if lines.len() >= LINES_MAX {
        call.note(format!("the newest {LINES_MAX} lines are shown"));
    }
    let short = lines.iter().rev().map(|line| {
        let service = cut(line.label("service_name"), VALUE_CHARS_MAX);
        line.with_exception(
            json!({"time": time_text(line.ts_ns), "service": service, "text": line.short_text()}),
        )
    });
    Ok(short.collect())
}
