//! The `compare` tool, which finds the differences between two time ranges or two queries.
//!
//! Log and trace queries are compared by the distribution of each field's values (`compare_fields`), and
//! metric queries by the mean of each series (`compare_series`). In every pair, index 0 is the query and
//! index 1 is the baseline.

use super::ask::finds_traces;
use super::{Fields, Tool};
use crate::answer::{VALUE_CHARS_MAX, cut, integer_of, items, number_of, rounded, second_text, text_of};
use crate::call::{Call, Language, ToolResult};
use crate::parameter::{END, LANGUAGE, SINCE, START, limit, optional, required};
use crate::range_query;
use crate::schema::{self, integer, list, number, number_or_null, object, text};
use model::TimeRange;
use model::time::rfc3339;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

/// Maximum number of values shown per field.
const VALUES_MAX: usize = 4;

/// Fields that differ by less than this, on a scale from 0 to 1, are left out.
const DIFFERENCE_MIN: f64 = 0.05;

pub const TOOL: Tool = Tool {
    name: "compare",
    description: "Finds what differs from a baseline, which is the range just before unless offset or baseline is given. For \
        lines and spans: the fields whose values differ most. For metrics: the series whose means changed most.",
    parameters: &[
        required("query", "Lines, spans or series in LogQL, PromQL or TraceQL, such as { status = error }."),
        optional(
            "baseline",
            "Another query of the same kind over the same range, such as { status != error }.",
        ),
        optional("offset", "The baseline lies this much earlier, such as 1d."),
        LANGUAGE,
        SINCE,
        START,
        END,
        limit(10, 50, "Most fields or series."),
    ],
    fields: answer_fields,
    run: |call| Box::pin(run(call)),
};

fn answer_fields() -> Fields {
    let share = || number("Share of the lines or spans with this value, from 0 to 1.");
    let value = object([("value", text("")), ("share", share()), ("baselineShare", share())]);
    let field = object([
        ("name", text("")),
        ("origin", text("label, metadata, line, resource, span or intrinsic.")),
        ("difference", number("0 for equal shares, 1 without a common value.")),
        ("values", list(value, "Those that differ most.")),
    ]);
    let mean = || number_or_null("Null without values.");
    let series = object([("labels", schema::labels("")), ("mean", mean()), ("baselineMean", mean())]);
    vec![
        ("baselineStart", text("")),
        ("baselineEnd", text("")),
        ("sampledRows?", integer("Lines or spans that were looked at.")),
        ("baselineSampledRows?", integer("")),
        ("fields?", list(field, "Those that differ most first.")),
        ("series?", list(series, "The largest change first.")),
    ]
}

/// A query over a range.
type Side<'a> = (&'a str, TimeRange);

async fn run(call: &Call<'_>) -> ToolResult {
    let query = call.text("query");
    let language = call.language()?;
    let range = call.range()?;
    // By default, the same query is compared with the preceding range, and a `baseline` query is evaluated
    // over the same range.
    let (other, offset_ns) = match call.text("baseline") {
        "" => (query, range.length_ns()),
        other => (other, 0),
    };
    let offset_ns = call.duration("offset")?.unwrap_or(offset_ns);
    let earlier = TimeRange::new((range.start_ns - offset_ns).max(0), (range.end_ns - offset_ns).max(1));
    let sides = [(query, range), (other, earlier)];
    let selects_lines = || matches!(logql_syntax::parse(query), Ok(logql_syntax::ast::Expr::Log(_)));
    let mut answer = match language {
        Language::Logql if selects_lines() => compare_fields(call, "logs", sides).await?,
        Language::Traceql if finds_traces(query) => compare_fields(call, "traces", sides).await?,
        _ => compare_series(call, language, sides).await?,
    };
    answer["baselineStart"] = second_text(earlier.start_ns).into();
    answer["baselineEnd"] = second_text(earlier.end_ns).into();
    Ok(answer)
}

async fn compare_fields(
    call: &Call<'_>,
    signal: &str,
    [(query, range), baseline]: [Side<'_>; 2],
) -> ToolResult {
    let params = [
        ("signal", signal.to_owned()),
        ("query", query.to_owned()),
        ("vs_query", baseline.0.to_owned()),
        ("vs_start", rfc3339(baseline.1.start_ns)),
        ("vs_end", rfc3339(baseline.1.end_ns)),
    ];
    let answer = call.get_in("/trefoil/api/v1/fields", range, &params).await?;
    call.pass_on_notes(&answer);
    let rows = [0, 1].map(|side| integer_of(&answer["rows"][side]));
    let field = |field: &Value| {
        let difference = number_of(&field["differs"]).filter(|difference| *difference >= DIFFERENCE_MIN)?;
        // Each value is an array: `[text, count in the query, count in the baseline]`.
        let share =
            |value: &Value, side: usize| integer_of(&value[side + 1]) as f64 / rows[side].max(1) as f64;
        let change = |value: &Value| (share(value, 0) - share(value, 1)).abs();
        let mut values: Vec<_> = items(&field["values"]).iter().collect();
        values.sort_by(|a, b| change(b).total_cmp(&change(a)));
        let values = values.into_iter().take(VALUES_MAX).map(|value| {
            let [own, other] = [0, 1].map(|side| rounded((share(value, side) * 1e3).round() / 1e3));
            json!({"value": cut(text_of(&value[0]), VALUE_CHARS_MAX), "share": own, "baselineShare": other})
        });
        Some(json!({
            "name": cut(text_of(&field["name"]), VALUE_CHARS_MAX),
            "origin": text_of(&field["origin"]),
            "difference": rounded(difference),
            "values": values.collect::<Vec<_>>(),
        }))
    };
    let mut fields: Vec<_> = items(&answer["fields"]).iter().filter_map(field).collect();
    if rows.contains(&0) {
        call.note("one side has no data, so nothing can be compared");
        fields.clear();
    }
    call.keep(&mut fields, call.limit(), "fields that differ");
    Ok(json!({"sampledRows": rows[0], "baselineSampledRows": rows[1], "fields": fields}))
}

async fn compare_series(call: &Call<'_>, language: Language, sides: [Side<'_>; 2]) -> ToolResult {
    // Maps the id of a series to its labels and its mean on each side.
    let mut means = BTreeMap::<String, (Map<String, Value>, [Option<f64>; 2])>::new();
    let mut answers = Vec::new();
    for (query, range) in sides {
        answers.push(range_query::coarse(call, language, query, range).await?);
    }
    // Both sides need the same step, because it is the window of `$__interval`.
    let series_count =
        answers.iter().map(|answer| crate::answer::series::read(answer).len()).max().unwrap_or(0);
    for (side, (query, range)) in sides.into_iter().enumerate() {
        let (all, steps) =
            range_query::fine_series(call, (language, query), range, &answers[side], series_count).await?;
        for one in all {
            let mean = one.mean(steps);
            means.entry(one.id).or_insert((one.labels, [None; 2])).1[side] = mean;
        }
    }
    let change = |means: &[Option<f64>; 2]| (means[0].unwrap_or(0.0) - means[1].unwrap_or(0.0)).abs();
    let mut all: Vec<_> = means.into_values().collect();
    all.sort_by(|a, b| change(&b.1).total_cmp(&change(&a.1)));
    call.keep(&mut all, call.limit(), "series");
    let series = all.into_iter().map(|(labels, [mean, baseline])| {
        json!({"labels": labels, "mean": mean.map(rounded), "baselineMean": baseline.map(rounded)})
    });
    Ok(json!({"series": series.collect::<Vec<_>>()}))
}
