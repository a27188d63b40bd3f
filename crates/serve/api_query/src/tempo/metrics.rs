//! `/api/metrics/query_range` and `/api/metrics/query`: TraceQL metrics. In a range query `start` and `end` are aligned to
//! `step` unless `align=false`, and the value at a step covers the time since the step before.
//! An instant query has one value for the whole range.

use crate::limits::check_expression_size;
use crate::tempo::params::{self, SINCE_DEFAULT_NS};
use crate::tempo::reply_format::ReplyFormat;
use crate::tempo::{engine, response_metrics};
use crate::{QueryRequest, reader};
use api_common::error::{HttpError, HttpResult};
use api_common::params::{check_steps, duration_ns};
use base::unit::{HOUR_NS, MINUTE_NS, SECOND_NS};
use model::trace::SpanExemplar;
use model::{Labels, Series, TimeRange};
use query::shared::eval::window::Steps;
use query::traceql;
use query::traceql::parse::ast::{Expr, Hint, Literal, MetricsExpr};
use query::traceql::run::{ChartOptions, SpanMetricsRequest};
use wire::response::tempo::{ResponseStatus, instant_series, proto, range_series};

/// Fewest steps of a query without `step`, if its range is long enough.
const STEPS_DEFAULT: i64 = 240;

/// The default step of a range below a minute is a multiple of this, in nanoseconds.
const SHORT_STEP_UNIT_NS: i64 = 50_000_000;

/// The default step of a longer range is a multiple of one of these, in nanoseconds.
const STEP_UNITS_NS: [i64; 6] = [HOUR_NS, 5 * MINUTE_NS, MINUTE_NS, 15 * SECOND_NS, 5 * SECOND_NS, SECOND_NS];

/// `/api/metrics/query_range`
pub async fn range(request: QueryRequest) -> HttpResult {
    let (expr, hints) = parse(&request)?;
    let range = time_range(&request)?;
    let step_ns = match request.params.get("step") {
        "" => default_step_ns(range.length_ns()),
        _ => request.params.step_ns(range)?,
    };
    check_steps(range, step_ns)?;
    let steps = Steps { start_ns: range.start_ns, end_ns: range.end_ns, step_ns };
    let steps = match request.params.get("align") {
        "" | "true" => steps.aligned(),
        // Count steps back from the end, because `max_query_lookback` may have moved the start.
        "false" => Steps { start_ns: range.start_ns + range.length_ns() % step_ns, ..steps },
        other => return Err(HttpError::bad_request(format!("align is {other:?}; use true or false"))),
    };
    let tenants = request.tenants.all().to_vec();
    let exemplars = exemplar_count(&request, &hints)?;
    let query = SpanMetricsRequest { tenants, expr, steps, range_ns: step_ns };
    run(&request, query, exemplars, range_series, proto::range_series).await
}

/// `/api/metrics/query`
pub async fn instant(request: QueryRequest) -> HttpResult {
    let (expr, _) = parse(&request)?;
    let range = time_range(&request)?;
    let tenants = request.tenants.all().to_vec();
    let steps = Steps::instant(range.end_ns);
    let range_ns = range.length_ns();
    let query = SpanMetricsRequest { tenants, expr, steps, range_ns };
    let encode_json: Encode = |series, _, status| instant_series(series, status);
    run(&request, query, 0, encode_json, |series, _, status| proto::instant_series(series, status)).await
}

/// Step for a range of `length_ns`: a round duration, as Tempo chooses it. Grafana leaves the step to the server.
fn default_step_ns(length_ns: i64) -> i64 {
    let exact_ns = length_ns / STEPS_DEFAULT;
    let unit_ns = if length_ns < MINUTE_NS {
        SHORT_STEP_UNIT_NS
    } else {
        STEP_UNITS_NS.into_iter().find(|unit_ns| *unit_ns < exact_ns).unwrap_or(SECOND_NS)
    };
    (exact_ns / unit_ns).max(1) * unit_ns
}

/// Encodes series with the exemplars of each.
type Encode = fn(&[Series], &[Vec<SpanExemplar>], &ResponseStatus) -> Vec<u8>;

async fn run(
    request: &QueryRequest,
    query: SpanMetricsRequest,
    exemplars: usize,
    encode_json: Encode,
    encode_proto: Encode,
) -> HttpResult {
    let series_max = params::number(request, "maxSeries", 0, usize::MAX)?;
    let accepts_part = series_max > 0
        || request.params.get("partial") == "true"
        || is_drilldown_breakdown(query_text(request))
        || request.context.config().file_product == "tempo";
    let options =
        ChartOptions { exemplars, series_max, accepts_part, completeness: request.missing.completeness() };
    let result = engine(request).chart(query, &options, &request.limits()).await?;
    // Grafana ignores the status `PARTIAL` of metrics. It would draw an outage as a rate of zero, and resolve the alerts of missing series.
    let counts_nothing =
        result.series.iter().all(|series| series.points.iter().all(|(_, value)| *value == 0.0));
    if counts_nothing || reader::is_grafana_alert(&request.headers) {
        request.missing.require_none()?;
    }
    let reasons = [request.missing.tell(), request.notes.warnings()].concat();
    let partial = (!reasons.is_empty()).then(|| reasons.join("; "));
    let mut series = result.series;
    let mut exemplars = result.exemplars;
    if reader::is_grafana(&request.headers)
        && let Some(warning) = warning_series(&series, &request.missing.tell())
    {
        series.insert(0, warning);
        exemplars.insert(0, Vec::new());
    }
    let status = ResponseStatus {
        metrics: response_metrics(&result.stats),
        partial,
        is_extrapolated: result.is_extrapolated,
    };
    let format = ReplyFormat::of(request);
    let encode = if format == ReplyFormat::Protobuf { encode_proto } else { encode_json };
    let encode = move || encode(&series, &exemplars, &status);
    Ok(format.response(request.encode(result.memory.bytes(), encode).await?))
}

/// A series without values whose name says why `series` are incomplete, so that Grafana shows the `reasons` in its legend. Histograms
/// and comparisons get none, because Grafana needs their labels, which begin with `__`, on every series.
fn warning_series(series: &[Series], reasons: &[String]) -> Option<Series> {
    let first = series.first().filter(|_| !reasons.is_empty())?;
    if first.labels.iter().any(|(name, _)| name.starts_with("__") && name != "__name__") {
        return None;
    }
    let labels =
        Labels::from_pairs([("trefoil_warning", format!("Incomplete: {}", reasons.join("; ")).as_str())]);
    Some(Series { labels, points: first.points.iter().map(|(ts_ns, _)| (*ts_ns, f64::NAN)).collect() })
}

/// Whether `text` has the form `{… && FIELD != nil} | … by(FIELD)`, in which Grafana's Traces Drilldown charts each attribute, however
/// many values it has. Its requests have no header that tells them from those of a dashboard.
fn is_drilldown_breakdown(text: &str) -> bool {
    let Some((spans, grouping)) = text.rsplit_once(" by(") else { return false };
    grouping.split_once(')').is_some_and(|(field, _)| spans.contains(&format!("&& {field} != nil}} | ")))
}

fn query_text(request: &QueryRequest) -> &str {
    // Older versions of Grafana send the query as `query`.
    match request.params.get("q") {
        "" => request.params.get("query"),
        text => text,
    }
}

/// Reads the query and its hints.
fn parse(request: &QueryRequest) -> HttpResult<(MetricsExpr, Vec<Hint>)> {
    let text = query_text(request);
    check_expression_size(text, &request.limits())?;
    let query = traceql::parse(text)?;
    match query.expr {
        Expr::Metrics(expr) => Ok((expr, query.hints)),
        Expr::Spans(_) => Err(HttpError::bad_request(
            "q finds spans: send it to /api/search, or add a metrics function, as in { } | rate()",
        )),
    }
}

/// Number of exemplars that the request wants. The hint `with(exemplars=…)` wins over the parameter.
fn exemplar_count(request: &QueryRequest, hints: &[Hint]) -> HttpResult<usize> {
    let count_max = request.limits().max_metrics_exemplars;
    let wanted = params::number(request, "exemplars", count_max, usize::MAX)?.min(count_max);
    let hint = hints.iter().find(|hint| hint.name == "exemplars").map(|hint| &hint.value);
    Ok(match hint {
        Some(Literal::Bool(false)) => 0,
        Some(Literal::Bool(true)) if wanted == 0 => count_max,
        Some(Literal::Int(count)) => usize::try_from(*count).unwrap_or(0).min(count_max),
        _ => wanted,
    })
}

/// Returns the range from `start` to `end`, within the tenant's limits. `start` defaults to `since` before the end or now, whichever is
/// earlier.
fn time_range(request: &QueryRequest) -> HttpResult<TimeRange> {
    let since_ns = match request.params.get("since") {
        "" => SINCE_DEFAULT_NS,
        text => duration_ns(text).map_err(|error| HttpError::bad_request(format!("since: {error}")))?,
    };
    let end_ns = params::time(request, "end")?.unwrap_or(request.now_ns);
    let start_ns = params::time(request, "start")?
        .unwrap_or_else(|| end_ns.min(request.now_ns).saturating_sub(since_ns));
    let limits = request.limits();
    let range = params::apply_lookback(TimeRange::new(start_ns, end_ns), &limits, request.now_ns);
    if range.start_ns >= range.end_ns {
        let text = format!("start ({} ns) must lie before end ({end_ns} ns)", range.start_ns);
        return Err(HttpError::bad_request(text));
    }
    params::check_length(range, limits.max_metrics_duration, "max_metrics_duration")?;
    Ok(range)
}

#[cfg(test)]
mod tests;
