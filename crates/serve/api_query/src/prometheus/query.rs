//! `query`, `query_range` and `format_query`.

use crate::QueryRequest;
use crate::limits::{check_blocked_promql, check_expression_size};
use crate::prometheus::windows::Windows;
use crate::prometheus::{TRUNCATED_WARNING, engine};
use crate::tempo::params::check_length;
use api_common::error::{HttpError, HttpResult, status_of};
use api_common::params::{Params, prometheus as params};
use api_common::response::{json_response, json_text};
use base::ErrorKind;
use base::unit::MS_NS;
use http::StatusCode;
use model::TimeRange;
use query::promql::parse::ast::{Expr, ValueType};
use query::promql::query::MetricQuery;
use query::promql::run::sample::Value;
use query::promql::run::{MetricAnswer, MetricOutcome, MetricSeries};
use query::shared::eval::window::Steps;
use std::time::Duration;
use wire::json_text::{put_array, put_key};
use wire::response::prometheus::{
    Annotations, Bucket, Histogram, begin_result, begin_series, end_result, put_histogram, put_sample,
    put_timed_text, success,
};

/// Maximum number of points per series in a range query.
const POINTS_MAX: i64 = 11_000;

/// Runs a query at one point in time.
pub async fn instant(request: QueryRequest) -> HttpResult {
    let now_ns = request.now_ns / MS_NS * MS_NS;
    let steps = Steps::instant(params::time(&request.params, "time", now_ns)?);
    // The step matters only for variables, and Prometheus clients send arbitrary values, so errors are ignored.
    let step_ns = params::step(&request.params).ok();
    let parsed = parse_within_limit(&request, steps, step_ns).await?;
    if is_dry_run(&request) {
        return dry_run(&request, &parsed);
    }
    run(&request, parsed, steps, true).await
}

/// Runs a query over a range of time.
pub async fn range(request: QueryRequest) -> HttpResult {
    let time = |name| match request.params.get(name) {
        "" => Err(params::invalid(name, "cannot parse \"\" to a valid timestamp")),
        _ => params::time(&request.params, name, 0),
    };
    let start_ns = time("start")?;
    let end_ns = time("end")?;
    if end_ns < start_ns {
        return Err(params::invalid("end", "end timestamp must not be before start time"));
    }
    let steps = Steps { start_ns, end_ns, step_ns: params::step(&request.params)? };
    if !is_dry_run(&request) {
        check_points(&steps)?;
    }
    let length_max = request.limits().max_total_query_length;
    check_length(TimeRange::new(start_ns, end_ns), length_max, "max_total_query_length")?;
    let parsed = parse_within_limit(&request, steps, Some(steps.step_ns)).await?;
    check_type(&parsed.expr)?;
    if is_dry_run(&request) {
        return dry_run(&request, &parsed);
    }
    run(&request, parsed, steps, false).await
}

/// Returns the query with line breaks and indentation.
pub async fn format(params: Params) -> HttpResult {
    let text = query::promql::pretty(&parse(params.get("query"))?);
    Ok(json_response(success(&Annotations::default(), |out| {
        wire::json_text::put_string(out, text.as_bytes());
    })))
}

/// The parameter `query` after its variables are expanded.
struct ParsedQuery {
    text: String,
    expr: Expr,
    /// Values of the variables for the response; `None` without any.
    windows: Option<serde_json::Value>,
}

async fn parse_within_limit(
    request: &QueryRequest,
    steps: Steps,
    step_ns: Option<i64>,
) -> HttpResult<ParsedQuery> {
    let given = request.params.get("query");
    check_expression_size(given, &request.limits())?;
    let windows = Windows::choose(request, steps, step_ns).await?;
    let text = windows.map_or_else(|| given.to_owned(), |windows| windows.expand(given));
    let expr = parse(&text)?;
    check_blocked_promql(given, &expr, &request.limits())?;
    Ok(ParsedQuery { expr, text, windows: windows.map(|windows| windows.to_json(given)) })
}

fn is_dry_run(request: &QueryRequest) -> bool {
    request.params.get("dry_run") == "true"
}

/// Returns the values of the variables without a result.
fn dry_run(request: &QueryRequest, parsed: &ParsedQuery) -> HttpResult {
    let answer = serde_json::json!({"status": "success", "data": {"windows": parsed.windows}});
    request.json_with_warnings(json_text(&answer)?)
}

fn parse(text: &str) -> HttpResult<Expr> {
    query::promql::parse(text).map_err(|error| params::invalid("query", error))
}

/// Checks the number of steps of a range query.
///
/// # Errors
/// 400 for more than [`POINTS_MAX`].
fn check_points(steps: &Steps) -> HttpResult<()> {
    if steps.end_ns.saturating_sub(steps.start_ns) / steps.step_ns > POINTS_MAX {
        return Err(HttpError::bad_request(
            "exceeded maximum resolution of 11,000 points per timeseries. \
             Try decreasing the query resolution (?step=XX)",
        ));
    }
    Ok(())
}

/// Checks that a range query has a value at each step.
///
/// # Errors
/// 400 for a string or a range vector.
fn check_type(expr: &Expr) -> HttpResult<()> {
    match expr.value_type() {
        ValueType::Scalar | ValueType::Vector => Ok(()),
        other => {
            let other = other.documented_name();
            let error = format!(
                "invalid expression type \"{other}\" for range query, must be Scalar or instant Vector"
            );
            Err(params::invalid("query", error))
        }
    }
}

async fn run(request: &QueryRequest, parsed: ParsedQuery, steps: Steps, instant: bool) -> HttpResult {
    let ParsedQuery { text, expr, windows } = parsed;
    let limit = params::limit(&request.params)?;
    let lookback_ns = match params::duration(&request.params, "lookback_delta")? {
        Some(ns) if ns > 0 => ns,
        _ => request.context.config().querier.lookback_delta.ns(),
    };
    let timeout_ns = params::duration(&request.params, "timeout")?;
    let query =
        MetricQuery { tenants: request.tenants.all().to_vec(), text, expr, steps, instant, lookback_ns };
    let engine = engine(request);
    let limits = request.limits();
    let evaluation = engine.metrics(query, &limits);
    let result = match timeout_ns.and_then(|ns| u64::try_from(ns).ok()) {
        None => evaluation.await,
        Some(ns) => match tokio::time::timeout(Duration::from_nanos(ns), evaluation).await {
            Ok(result) => result,
            Err(_) => {
                let text = "query timed out in expression evaluation";
                return Err(HttpError::new(StatusCode::GATEWAY_TIMEOUT, text));
            }
        },
    };
    let mut outcome = result.map_err(evaluation_error)?;
    outcome.annotations.warnings.extend(request.missing.tell());
    outcome.annotations.warnings.extend(request.notes.warnings());
    outcome.annotations.infos.extend(request.notes.infos());
    log(request, &outcome, steps);
    // The outer `Option` turns statistics on, and the inner one adds counts per step.
    let stats = match request.params.get("stats") {
        "" => None,
        "all" => Some(Some(steps)),
        _ => Some(None),
    };
    let answer_bytes = outcome.memory.bytes();
    let reply = request.encode(answer_bytes, move || encode(outcome, limit, stats, windows)).await;
    Ok(json_response(reply.map_err(evaluation_error)?))
}

/// Converts an error in the evaluation of a valid query. Prometheus answers such errors with 422, not with 400.
fn evaluation_error(error: base::Error) -> HttpError {
    match error.kind() {
        ErrorKind::Invalid | ErrorKind::Limit => {
            HttpError::new(StatusCode::UNPROCESSABLE_ENTITY, error.to_string())
        }
        kind => HttpError::new(status_of(kind), error.to_string()),
    }
}

fn log(request: &QueryRequest, outcome: &MetricOutcome, steps: Steps) {
    let stats = &outcome.stats;
    tracing::info!(
        component = "querier",
        org_id = %request.tenants,
        query = request.params.get("query"),
        start_ns = steps.start_ns,
        end_ns = steps.end_ns,
        step_ns = steps.step_ns,
        seconds = stats.exec_seconds,
        selections = stats.selections,
        total_samples = stats.lines_processed(),
        total_bytes = stats.bytes_processed(),
        returned_points = stats.entries_returned,
        peak_memory_bytes = stats.peak_memory_bytes,
        "metrics query"
    );
}

/// Encodes a result with at most `limit` series. Statistics are included if `stats` is set, and also per step if it contains steps.
fn encode(
    mut outcome: MetricOutcome,
    limit: Option<usize>,
    stats: Option<Option<Steps>>,
    windows: Option<serde_json::Value>,
) -> Vec<u8> {
    let annotations = std::mem::take(&mut outcome.annotations);
    let mut annotations = Annotations {
        warnings: annotations.warnings.into_iter().collect(),
        infos: annotations.infos.into_iter().collect(),
    };
    if let (MetricAnswer::Vector(series) | MetricAnswer::Matrix(series), Some(limit)) =
        (&mut outcome.answer, limit)
        && series.len() > limit
    {
        series.truncate(limit);
        annotations.warnings.push(TRUNCATED_WARNING.to_owned());
    }
    success(&annotations, |out| {
        put_answer(out, &outcome.answer);
        if let Some(steps) = stats {
            put_stats(out, &outcome, steps);
        }
        if let Some(windows) = windows {
            put_key(out, "windows");
            out.extend_from_slice(windows.to_string().as_bytes());
        }
        end_result(out);
    })
}

/// Appends times in seconds, and the numbers of samples that were used: in all, and for each of `steps`.
fn put_stats(out: &mut Vec<u8>, outcome: &MetricOutcome, steps: Option<Steps>) {
    let total = outcome.stats.exec_seconds;
    let evaluation = outcome.stats.compute_seconds;
    let counts = &outcome.samples;
    let mut samples = serde_json::json!({
        "totalQueryableSamples": counts.queryable.iter().sum::<u64>(),
        "samplesRead": counts.read.iter().sum::<u64>(),
        "peakSamples": counts.peak,
    });
    if let Some(steps) = steps {
        let by_step = |counts: &[u64]| -> Vec<(f64, u64)> {
            let seconds = |step| (steps.ts_ns(step) / 1_000_000) as f64 / 1e3;
            (0u32..).zip(counts).map(|(step, count)| (seconds(step), *count)).collect()
        };
        samples["totalQueryableSamplesPerStep"] = serde_json::json!(by_step(&counts.queryable));
        samples["samplesReadPerStep"] = serde_json::json!(by_step(&counts.read));
    }
    put_key(out, "stats");
    let stats = serde_json::json!({
        "timings": {
            "evalTotalTime": total,
            "resultSortTime": 0.0,
            "queryPreparationTime": total - evaluation,
            "innerEvalTime": evaluation,
            "execQueueTime": 0.0,
            "execTotalTime": total,
        },
        "samples": samples,
    });
    out.extend_from_slice(stats.to_string().as_bytes());
}

/// Appends a result. The caller ends it.
fn put_answer(out: &mut Vec<u8>, answer: &MetricAnswer) {
    match answer {
        MetricAnswer::Scalar(ts_ns, value) => {
            begin_result(out, "scalar");
            put_sample(out, *ts_ns, *value);
        }
        MetricAnswer::String(ts_ns, text) => {
            begin_result(out, "string");
            put_timed_text(out, *ts_ns, text);
        }
        MetricAnswer::Vector(series) => {
            begin_result(out, "vector");
            put_array(out, series, |out, series| {
                begin_series(out, series.labels.as_ref());
                match series.points.first() {
                    Some((ts_ns, Value::Float(value))) => {
                        put_key(out, "value");
                        put_sample(out, *ts_ns, *value);
                    }
                    Some((ts_ns, value)) => {
                        put_key(out, "histogram");
                        put_value(out, *ts_ns, value);
                    }
                    None => {}
                }
                out.push(b'}');
            });
        }
        MetricAnswer::Matrix(series) => {
            begin_result(out, "matrix");
            put_array(out, series, put_series);
        }
    }
}

/// Appends a series: floats in `values`, native histograms in `histograms`.
fn put_series(out: &mut Vec<u8>, series: &MetricSeries) {
    begin_series(out, series.labels.as_ref());
    for (key, is_histogram) in [("values", false), ("histograms", true)] {
        let points = series.points.iter().filter(|point| point.1.histogram().is_some() == is_histogram);
        let mut points = points.peekable();
        if points.peek().is_some() {
            put_key(out, key);
            put_array(out, points, |out, (ts_ns, value)| put_value(out, *ts_ns, value));
        }
    }
    out.push(b'}');
}

fn put_value(out: &mut Vec<u8>, ts_ns: i64, value: &Value) {
    match value {
        Value::Float(value) => put_sample(out, ts_ns, *value),
        Value::Histogram(histogram) => {
            let buckets = histogram.buckets().into_iter().filter(|bucket| bucket.count != 0.0);
            let buckets = buckets.map(|bucket| Bucket {
                lower: bucket.lower,
                upper: bucket.upper,
                count: bucket.count,
                inclusive: bucket.closed,
            });
            let buckets = buckets.collect();
            put_histogram(out, ts_ns, &Histogram { count: histogram.count, sum: histogram.sum, buckets });
        }
    }
}
