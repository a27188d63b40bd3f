//! The `findings` tool: the probable causes of an incident, ranked.

use super::{Fields, Tool};
use crate::answer::{VALUE_CHARS_MAX, cut, integer_of, items, second_text, text_of};
use crate::call::{Call, ToolResult};
use crate::parameter::{END, ENVIRONMENT, NAMESPACE, SINCE, START, limit, optional};
use crate::schema::{list, object, text, texts};
use base::unit::MS_NS;
use serde_json::{Value, json};

const EVIDENCE_MAX: usize = 5;
const NAMES_MAX: usize = 8;
const SENTENCE_CHARS_MAX: usize = 300;

/// Longer queries are omitted, because a truncated query is useless.
const QUERY_BYTES_MAX: usize = 600;

pub const TOOL: Tool = Tool {
    name: "findings",
    description: "Estimates what is wrong and which service is the cause: the server's diagnosis of a range, \
         ranked, with the evidence and the queries behind each finding. Ongoing findings come before ended \
         ones.",
    parameters: &[
        optional("service", "Only findings in which this service is the cause, a candidate or affected."),
        ENVIRONMENT,
        NAMESPACE,
        SINCE,
        START,
        END,
        limit(5, 20, "Most findings."),
    ],
    fields: || vec![("findings", list(schema(), "The most important first."))],
    run: |call| Box::pin(run(call)),
};

/// Fields of [`headline`].
pub fn headline_fields() -> Fields {
    vec![
        ("service", text("The probable cause; empty for the whole system.")),
        (
            "section",
            text(
                "now: it is ongoing. earlier: it has ended. worth_a_look: it has no visible effect, or is \
                 expected.",
            ),
        ),
        ("summary", text("")),
        ("confidence", text("strong or weak.")),
        ("since", text("")),
        ("until?", text("")),
    ]
}

/// Schema of [`with_evidence`].
pub fn schema() -> Value {
    let evidence = object([
        ("text", text("")),
        ("time?", text("")),
        ("query?", text("Shows the data, with the tool ask.")),
        ("language?", text("")),
        ("traceId?", text("An example, for the tool trace.")),
    ]);
    object(headline_fields().into_iter().chain([
        ("kind", text("Such as errors, latency, unreachable or silence.")),
        ("affected", texts("Services that are only affected.")),
        ("candidates", texts("Other possible causes, the likeliest first.")),
        ("evidence", list(evidence, "")),
    ]))
}

/// Unix milliseconds in RFC 3339.
pub fn time_of(ms: &Value) -> String {
    second_text(integer_of(ms).saturating_mul(MS_NS))
}

/// Adds the query and the example trace of `source` to `short`, if it has them.
pub fn add_links(short: &mut Value, source: &Value) {
    if let Some(query) = source["query"]["text"].as_str().filter(|query| query.len() <= QUERY_BYTES_MAX) {
        short["query"] = query.into();
        short["language"] = cut(text_of(&source["query"]["language"]), VALUE_CHARS_MAX).into();
    }
    if let Some(id) = source["traceId"].as_str().filter(|id| !id.is_empty()) {
        short["traceId"] = cut(id, VALUE_CHARS_MAX).into();
    }
}

/// Converts a finding from the API to a summary without evidence.
pub fn headline(finding: &Value) -> Value {
    let word = |field: &str| cut(text_of(&finding[field]), VALUE_CHARS_MAX);
    let mut short = json!({
        "service": word("service"),
        "section": word("section"),
        "summary": cut(text_of(&finding["summary"]), SENTENCE_CHARS_MAX),
        "confidence": word("confidence"),
        "since": time_of(&finding["startMs"]),
    });
    if !finding["endMs"].is_null() {
        short["until"] = time_of(&finding["endMs"]).into();
    }
    short
}

/// Converts a finding from the API to a summary with its first items of evidence, but without its chart.
pub fn with_evidence(call: &Call<'_>, finding: &Value) -> Value {
    let first = |field: &str, count_max: usize, what: &str| {
        let all = items(&finding[field]);
        if all.len() > count_max {
            call.note(format!("a finding shows at most {count_max} {what}"));
        }
        all.iter().take(count_max)
    };
    let name = |name: &Value| cut(text_of(name), VALUE_CHARS_MAX);
    let fact = |fact: &Value| {
        let mut short = json!({"text": cut(text_of(&fact["text"]), SENTENCE_CHARS_MAX)});
        if !fact["timeMs"].is_null() {
            short["time"] = time_of(&fact["timeMs"]).into();
        }
        add_links(&mut short, fact);
        short
    };
    let mut short = headline(finding);
    short["kind"] = name(&finding["kind"]).into();
    short["affected"] = first("affected", NAMES_MAX, "affected services").map(name).collect();
    short["candidates"] = first("candidates", NAMES_MAX, "candidates").map(name).collect();
    short["evidence"] = first("evidence", EVIDENCE_MAX, "items of evidence").map(fact).collect();
    short
}

async fn run(call: &Call<'_>) -> ToolResult {
    let params = ["service", "environment", "namespace"].map(|name| (name, call.text(name).to_owned()));
    let answer = call.get_in("/trefoil/api/v1/findings", call.range()?, &params).await?;
    let mut findings: Vec<_> = items(&answer["findings"]).iter().collect();
    call.keep(&mut findings, call.limit(), "findings");
    if findings.is_empty() && items(&answer["services"]).is_empty() {
        call.note(
            "no service has data for this range and these filters; the tool overview lists the services",
        );
    }
    call.pass_on_notes(&answer);
    let missing = items(&answer["unexamined"]);
    if !missing.is_empty() && findings.iter().all(|finding| finding["section"] != "now") {
        missing.iter().for_each(|one| call.note(format!("not examined: {}", text_of(&one["text"]))));
        call.note("the UI's page /ui/add-data shows how to send the missing data");
    }
    let findings: Vec<_> = findings.into_iter().map(|finding| with_evidence(call, finding)).collect();
    Ok(json!({"findings": findings}))
}
