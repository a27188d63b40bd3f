//! `ask`: a query in any language.

use super::{Fields, Tool};
use crate::answer::{self, fields, items, lines, number_of, rounded, second_text, series, text_of, traces};
use crate::call::{Call, Language, ToolResult};
use crate::parameter::{END, LANGUAGE, SINCE, START, limit, required};
use crate::range_query;
use crate::schema::{self, list, object, text};
use logql_syntax::ast::{Expr, Stage};
use model::TimeRange;
use serde_json::{Value, json};
use traceql_syntax::ast::{self as spans, FirstStage, MetricsExpr, RangeFunction};

/// Label that names the column to which a table cell belongs.
const STATISTIC: &str = "__statistic__";

pub const TOOL: Tool = Tool {
    name: "ask",
    description: "Runs a query. LogQL: {service_name=\"cart\"} | parse | status >= 500. PromQL: sum by (job) \
        (rate(http_requests_total[$__rate_interval])). TraceQL: { status = error && duration > 1s }. Returns the newest lines, traces, \
        the rows of a table, or a summary of each series.",
    parameters: &[
        required("query", "The query in LogQL, PromQL or TraceQL."),
        LANGUAGE,
        SINCE,
        START,
        END,
        limit(20, 100, "Most lines, traces, rows or series."),
    ],
    fields: answer_fields,
    run: |call| Box::pin(run(call)),
};

fn answer_fields() -> Fields {
    let numbers = json!({"type": "object", "additionalProperties": schema::number_or_null("")});
    let row = object([("by", schema::labels("")), ("statistics", numbers)]);
    vec![
        ("start", text("")),
        ("end", text("")),
        ("commonLabels?", schema::labels("Labels of all these lines.")),
        ("lines?", list(lines::schema(), "The newest first, unless the query sorts them.")),
        ("series?", list(series::schema(), "Those with the largest values first.")),
        ("stepSeconds?", schema::integer("Time between the points from which the series were summed up.")),
        ("rows?", list(row, "Rows of a table.")),
        ("traces?", list(traces::schema(), "The newest first.")),
    ]
}

/// Whether a TraceQL query is a trace search rather than a metrics query. An invalid query counts as a
/// search.
pub fn finds_traces(query: &str) -> bool {
    !matches!(traceql_syntax::parse(query), Ok(query) if matches!(query.expr, spans::Expr::Metrics(_)))
}

/// Whether a query of TraceQL counts spans, so that its values add up.
fn counts_spans(query: &str) -> bool {
    let Ok(spans::Expr::Metrics(expr)) = traceql_syntax::parse(query).map(|query| query.expr) else {
        return false;
    };
    matches!(expr, MetricsExpr::Aggregate(one) if matches!(one.stage, FirstStage::Range { function: RangeFunction::Count, .. }))
}

/// Returns the series of a span count, each with one total for the whole range. A range query would not do, because its steps extend beyond
/// the ends of the range.
async fn totals(call: &Call<'_>, query: &str, range: TimeRange) -> ToolResult<Vec<series::Series>> {
    let params = [("q", query.to_owned()), ("partial", "true".to_owned())];
    let answer = call.get_in("/tempo/api/metrics/query", range, &params).await;
    Ok(series::read(&call.part("the totals", answer)?))
}

/// Whether a LogQL query has a stage `sort by`.
fn sorts_lines(query: &str) -> bool {
    let Ok(Expr::Log(log)) = logql_syntax::parse(query) else { return false };
    log.stages.iter().any(|stage| matches!(stage, Stage::Sort(_)))
}

/// Finds at most `limit` traces.
pub async fn search_traces(
    call: &Call<'_>,
    query: &str,
    range: TimeRange,
    limit: usize,
) -> ToolResult<Vec<Value>> {
    let params = [("q", query.to_owned()), ("limit", limit.to_string())];
    Ok(traces::read(&call.get_in("/tempo/api/search", range, &params).await?))
}

async fn run(call: &Call<'_>) -> ToolResult {
    let query = call.text("query");
    let language = call.language()?;
    let range = call.range()?;
    let mut answer = json!({"start": second_text(range.start_ns), "end": second_text(range.end_ns)});
    let (name, found) = if language == Language::Traceql && finds_traces(query) {
        ("traces", search_traces(call, query, range, call.limit()).await?)
    } else {
        let result = range_query::coarse(call, language, query, range).await?;
        let data = &result["data"];
        if data["resultType"] == "streams" {
            let found = &data["result"];
            let found = if sorts_lines(query) { lines::read(found) } else { lines::newest_first(found) };
            let (lines, common) = lines::with_common_labels(&found);
            answer["commonLabels"] = common;
            ("lines", lines)
        } else if data["columns"].is_object() {
            ("rows", rows(data))
        } else {
            let series_count = series::read(&result).len();
            let (mut all, steps) =
                range_query::fine_series(call, (language, query), range, &result, series_count).await?;
            answer["stepSeconds"] = steps.step_seconds.into();
            all.sort_by(|a, b| b.size().total_cmp(&a.size()));
            call.keep(&mut all, call.limit(), "series (those with the largest values)");
            let has_totals = language == Language::Traceql && counts_spans(query);
            let totals = if has_totals { totals(call, query, range).await? } else { Vec::new() };
            let json = |one: &series::Series| {
                let mut json = one.json(steps);
                if let Some(total) = totals.iter().find(|total| total.id == one.id) {
                    json["total"] = rounded(total.size());
                }
                json
            };
            ("series", all.iter().map(json).collect())
        }
    };
    if found.is_empty() {
        call.note("nothing matches; try a longer range, and see the tool labels for names and values");
    } else if found.len() >= call.limit() && name != "series" {
        call.note(format!("there may be more than these {} {name}", found.len()));
    }
    answer[name] = found.into();
    Ok(answer)
}

/// Builds the rows of a table. The API returns each cell as a sample, so consecutive samples whose labels
/// differ only in `STATISTIC` form one row.
fn rows(data: &Value) -> Vec<Value> {
    let rows = items(&data["result"]).chunk_by(|a, b| row_labels(a).eq(row_labels(b)));
    let row = |cells: &[Value]| {
        let statistic = |cell: &Value| {
            (text_of(&cell["metric"][STATISTIC]).to_owned(), number_of(&cell["value"][1]).map(rounded).into())
        };
        let statistics: serde_json::Map<_, _> = cells.iter().map(statistic).collect();
        json!({"by": answer::labels(row_labels(&cells[0])), "statistics": statistics})
    };
    rows.map(row).collect()
}

fn row_labels(cell: &Value) -> impl Iterator<Item = (&str, &Value)> {
    fields(&cell["metric"]).filter(|(name, _)| *name != STATISTIC)
}
