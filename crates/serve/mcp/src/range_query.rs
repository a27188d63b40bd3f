//! Runs queries over a time range, at a step that is short enough to show peaks.
//!
//! The API limits the points in a response, so the shortest possible step depends on the number of series. A
//! query therefore runs twice. `coarse` runs it with a long step, which tells the caller how many series
//! there are. `fine_series` then chooses a shorter step (`at_shortest_step`), queries the range in
//! consecutive parts (`in_parts`) and joins the parts of each series (`merged`). TraceQL keeps the coarse
//! step.

use crate::answer::items;
use crate::answer::series::{self, Series, Steps};
use crate::call::{Call, Language, ToolResult};
use crate::variables;
use base::unit::{MS_NS, Period, SECOND_NS};
use logql_syntax::ast::{BinaryOp, Expr, MetricExpr, RangeOp, VectorOp};
use model::TimeRange;
use model::time::rfc3339;
use serde_json::Value;
use std::collections::BTreeMap;

/// Longest step that sees every sample at the usual scrape intervals.
const EXACT_STEP_SECONDS: i64 = 15;

/// Maximum steps and points in one request. Both are within the API's limits.
const REQUEST_STEPS_MAX: i64 = 10_000;
const REQUEST_POINTS_MAX: i64 = 100_000;

/// Maximum number of requests for one query. They cover a month of ten series, or a day of 300.
const REQUESTS_MAX: i64 = 20;

/// Maximum number of steps within the longest window of a query. Each step reads its whole window, and a long window hardly
/// changes in a few seconds.
const WINDOW_STEPS_MAX: i64 = 240;

/// Runs a query with a coarse step. Trace searches are not supported.
pub async fn coarse(call: &Call<'_>, language: Language, query: &str, range: TimeRange) -> ToolResult {
    let step_seconds = series::step_seconds(range);
    let rest_ns = range.length_ns() % (step_seconds * SECOND_NS);
    // PromQL counts its steps from the start. Moving the start forward by the remainder makes the last step
    // fall on the end of the range.
    let shift_ns = if language == Language::Promql && rest_ns < range.length_ns() { rest_ns } else { 0 };
    at_step(call, (language, query), TimeRange::new(range.start_ns + shift_ns, range.end_ns), step_seconds)
        .await
}

async fn at_step(
    call: &Call<'_>,
    (language, query): (Language, &str),
    range: TimeRange,
    step_seconds: i64,
) -> ToolResult {
    let (path, name) = match language {
        Language::Logql => ("/loki/api/v1/query_range", "query"),
        Language::Promql => ("/prometheus/api/v1/query_range", "query"),
        Language::Traceql => ("/tempo/api/metrics/query_range", "q"),
    };
    // The API expands the variables of PromQL, whose windows depend on the samples.
    let query = match language {
        Language::Promql => query.to_owned(),
        Language::Logql | Language::Traceql => variables::expand(query, |_| step_seconds * SECOND_NS),
    };
    let mut params = vec![(name, query), ("step", format!("{step_seconds}s"))];
    if language == Language::Logql {
        params.push(("limit", call.limit().to_string()));
    }
    if language == Language::Traceql {
        params.extend([("exemplars", "0".to_owned()), ("partial", "true".to_owned())]);
    }
    call.get_in(path, range, &params).await
}

/// Returns the series of a query within `range`, and adds notes about anything that a summary of them would
/// hide. `coarse_answer` comes from [`coarse`], and `series_count` determines the step.
pub async fn fine_series(
    call: &Call<'_>,
    (language, query): (Language, &str),
    range: TimeRange,
    coarse_answer: &Value,
    series_count: usize,
) -> ToolResult<(Vec<Series>, Steps)> {
    let (mut all, step_seconds) =
        at_shortest_step(call, (language, query), range, coarse_answer, series_count).await;
    let is_absent_zero = language == Language::Logql && counts_lines(query);
    let mut steps = Steps { range, step_seconds, last_ns: range.end_ns, is_absent_zero };
    if language == Language::Promql {
        steps.last_ns = range.end_ns - step_seconds * SECOND_NS + MS_NS;
    } else {
        // The other APIs round the range outwards to multiples of the step.
        all.retain_mut(|one| one.clip(range));
        let last = at_end(call, (language, query), steps).await?;
        all = merged(all, series::read(&last).into_iter().map(|one| one.at(range.end_ns)));
    }
    if items(&coarse_answer["data"]["result"]).iter().any(|one| one.get("histograms").is_some()) {
        call.note("a native histogram is shown as its count; use histogram_quantile or histogram_avg for its values");
    }
    if all.iter().any(|one| !one.not_finite().is_empty()) {
        call.note("some values are +Inf, -Inf or NaN; minimums, maximums and means leave them out");
    }
    if all.iter().any(|one| one.has_gaps(steps)) {
        call.note(
            "some series have values in only a part of the range, and their means cover only that part",
        );
    }
    Ok((all, steps))
}

/// Runs a LogQL or TraceQL query as an instant query at the end of the range.
async fn at_end(call: &Call<'_>, (language, query): (Language, &str), steps: Steps) -> ToolResult {
    let end_ns = steps.range.end_ns;
    let step_ns = steps.step_seconds * SECOND_NS;
    let query = variables::expand(query, |_| step_ns);
    if language == Language::Traceql {
        let window = TimeRange::new((end_ns - step_ns).max(0), end_ns);
        call.get_in("/tempo/api/metrics/query", window, &[("q", query), ("partial", "true".to_owned())]).await
    } else {
        call.get("/loki/api/v1/query", &[("query", query), ("time", rfc3339(end_ns))]).await
    }
}

/// Whether a LogQL query counts lines or bytes, so that a step without a point means zero.
fn counts_lines(query: &str) -> bool {
    matches!(logql_syntax::parse(&variables::with_placeholders(query)), Ok(Expr::Metric(expr)) if is_count(&expr))
}

fn is_count(expr: &MetricExpr) -> bool {
    match expr {
        MetricExpr::Range(range) => {
            matches!(
                range.op,
                RangeOp::CountOverTime | RangeOp::Rate | RangeOp::BytesOverTime | RangeOp::BytesRate
            )
        }
        MetricExpr::Vector(vector) => {
            matches!(vector.op, VectorOp::Sum | VectorOp::Max | VectorOp::Sort | VectorOp::SortDesc)
                && is_count(&vector.inner)
        }
        MetricExpr::Binary(binary) => match (&binary.left, &binary.op, &binary.right) {
            (inner, BinaryOp::Mul | BinaryOp::Div, MetricExpr::Literal(_))
            | (MetricExpr::Literal(_), BinaryOp::Mul, inner) => is_count(inner),
            _ => false,
        },
        MetricExpr::LabelReplace(replace) => is_count(&replace.inner),
        _ => false,
    }
}

/// Appends each of the `later` series to the one with the same labels.
fn merged(earlier: Vec<Series>, later: impl IntoIterator<Item = Series>) -> Vec<Series> {
    let mut all = BTreeMap::<String, Series>::new();
    for one in earlier.into_iter().chain(later) {
        match all.get_mut(&one.id) {
            Some(known) => known.append(one),
            None => drop(all.insert(one.id.clone(), one)),
        }
    }
    all.into_values().collect()
}

/// Evaluates a query again at the shortest step that `series_count` allows. Returns the series and that step in seconds, and notes
/// if it may hide peaks.
async fn at_shortest_step(
    call: &Call<'_>,
    (language, query): (Language, &str),
    range: TimeRange,
    coarse_answer: &Value,
    series_count: usize,
) -> (Vec<Series>, i64) {
    let mut all = series::read(coarse_answer);
    let mut step_seconds = series::step_seconds(range);
    // In TraceQL the step is also the window, so every span counts, and another step would change the meaning of the values.
    if language == Language::Traceql {
        call.note(format!("each value covers {step_seconds}s; choose a shorter range to see shorter peaks"));
        return (all, step_seconds);
    }
    // A request holds at most `request_steps` steps. `step_for(n)` is the shortest step with which `n`
    // requests cover the range.
    let request_steps = (REQUEST_POINTS_MAX / series_count.max(1) as i64).clamp(1, REQUEST_STEPS_MAX);
    let step_for = |requests: i64| range.length_ns() / SECOND_NS / (request_steps * requests) + 1;
    // These functions depend on the range of the request, so a query with one of them must not be split.
    let uses_range = ["start(", "end(", "range("].iter().any(|function| query.contains(function));
    // Uses the step of a single request, but no more than `EXACT_STEP_SECONDS` unless that would take too
    // many requests.
    let fine_seconds =
        step_for(1).min(EXACT_STEP_SECONDS).max(step_for(if uses_range { 1 } else { REQUESTS_MAX }));
    let fine_seconds = fine_seconds.max(longest_window_seconds(query) / WINDOW_STEPS_MAX);
    if fine_seconds < step_seconds {
        match in_parts(call, (language, query), range, (fine_seconds, request_steps)).await {
            Ok(fine) => (all, step_seconds) = (fine, fine_seconds),
            Err(error) => call.note(format!("a step of {fine_seconds}s was not possible: {}", error.text)),
        }
    }
    if step_seconds > EXACT_STEP_SECONDS {
        call.note(format!(
            "the query was evaluated only every {step_seconds}s, so shorter peaks and series are missing; \
             choose a shorter range or fewer series, or use max_over_time(…[{step_seconds}s])"
        ));
    }
    (all, step_seconds)
}

/// Returns the longest range, such as `[5m]`, or subquery, such as `[1d:1m]`, in `query`; 0 without one.
fn longest_window_seconds(query: &str) -> i64 {
    let windows = query.split('[').skip(1).filter_map(|rest| rest.split([']', ':']).next());
    // Digits without a unit are more likely a character class of a regular expression.
    let windows = windows.map(str::trim).filter(|text| text.ends_with(['s', 'm', 'h', 'd', 'w', 'y']));
    windows.filter_map(|text| text.parse::<Period>().ok()).map(Period::ns).max().unwrap_or(0) / SECOND_NS
}

/// Queries `range` in consecutive requests of at most `request_steps` steps each, and joins the results.
async fn in_parts(
    call: &Call<'_>,
    query: (Language, &str),
    range: TimeRange,
    (step_seconds, request_steps): (i64, i64),
) -> ToolResult<Vec<Series>> {
    let step_ns = step_seconds * SECOND_NS;
    let mut all = Vec::new();
    // In PromQL, this makes the end of the range the last step.
    let mut start_ns = range.start_ns + range.length_ns() % step_ns;
    while start_ns < range.end_ns {
        let end_ns = start_ns.saturating_add(step_ns.saturating_mul(request_steps)).min(range.end_ns);
        let part = at_step(call, query, TimeRange::new(start_ns, end_ns), step_seconds).await?;
        all = merged(all, series::read(&part));
        start_ns = end_ns;
    }
    Ok(all)
}

#[cfg(test)]
mod tests;
