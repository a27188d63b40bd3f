//! `/tempo/api/search`: finds traces by a TraceQL query, or by tags and durations.

use crate::QueryRequest;
use crate::limits::check_expression_size;
use crate::tempo::reply_format::ReplyFormat;
use crate::tempo::streaming::EarlyReplies;
use crate::tempo::{engine, params, search_metrics, tags_param};
use api_common::error::{HttpError, HttpResult};
use axum::Extension;
use base::unit::Period;
use bytes::Bytes;
use model::BoxFuture;
use query::traceql;
use query::traceql::parse::ast::{Expr, Pipeline};
use query::traceql::run::{EarlyResults, SearchOutcome, SearchRequest};
use std::sync::atomic::{AtomicBool, Ordering};
use wire::response::tempo::{self, Metrics};

/// Returns the newest traces that match. A call over gRPC gets them as they are found, and the response has only the rest.
pub async fn search(early: Option<Extension<EarlyReplies>>, request: QueryRequest) -> HttpResult {
    let limit = trace_count(&request)?;
    let spans_per_spanset = span_count(&request)?;
    let min_ns = duration(&request, "minDuration")?;
    let max_ns = duration(&request, "maxDuration")?;
    let search = SearchRequest {
        tenants: request.tenants.all().to_vec(),
        pipeline: pipeline(&request)?,
        range: params::search_range(&request)?,
        duration_ns: min_ns.unwrap_or(i64::MIN)..=max_ns.unwrap_or(i64::MAX),
        limit,
        spans_per_spanset,
        completeness: request.missing.completeness(),
    };
    let has_sent = AtomicBool::new(false);
    let send = early.as_ref().map(|Extension(replies)| {
        |part: SearchOutcome| -> BoxFuture<'_, base::Result<()>> {
            has_sent.store(true, Ordering::Relaxed);
            Box::pin(send_early(&request, replies, part))
        }
    });
    let send = send.as_ref().map(|send| send as &EarlyResults<'_>);
    let rest = engine(&request).search_in_parts(&search, &request.limits(), send).await?;
    if rest.traces.is_empty() && !has_sent.load(Ordering::Relaxed) {
        // Fail if data may be missing, because Grafana would present the empty result as if no trace matched.
        request.missing.require_none()?;
    }
    let metrics = search_metrics(&request, &rest.stats);
    Ok(ReplyFormat::of(&request).response(encode(&request, rest, metrics).await?))
}

/// Returns the maximum number of traces in the response: the `limit` parameter, or the tenant's default.
fn trace_count(request: &QueryRequest) -> HttpResult<usize> {
    let limits = request.limits();
    let default = limits.search_default_result_limit;
    let max = limits.search_max_result_limit;
    match count(request, "limit", default, ("search_max_result_limit", max))? {
        0 => Err(HttpError::bad_request("limit must be a positive number")),
        count => Ok(count),
    }
}

/// Returns the maximum number of spans per spanset: the `spss` parameter, or the tenant's default. 0 requests the most that the limit
/// allows.
fn span_count(request: &QueryRequest) -> HttpResult<usize> {
    let limits = request.limits();
    let default = limits.search_default_spans_per_span_set;
    let max = limits.search_max_spans_per_span_set;
    match count(request, "spss", default, ("search_max_spans_per_span_set", max))? {
        0 => Ok(largest_count(max)),
        count => Ok(count),
    }
}

/// Parses the parameter `name`, or uses `default`, and checks it against `max`. `setting` names that limit in errors.
fn count(request: &QueryRequest, name: &str, default: u32, (setting, max): (&str, u32)) -> HttpResult<usize> {
    let max = largest_count(max);
    match params::number(request, name, largest_count(default).min(max), usize::MAX)? {
        count if count <= max => Ok(count),
        count => Err(HttpError::bad_request(format!("{name} is {count}, the most is {max} ({setting})"))),
    }
}

/// The largest number that `limit` allows. For 0 it is the largest that Tempo's messages can hold.
fn largest_count(limit: u32) -> usize {
    (if limit == 0 { u32::MAX } else { limit }) as usize
}

async fn send_early(request: &QueryRequest, replies: &EarlyReplies, part: SearchOutcome) -> base::Result<()> {
    let metrics = search_metrics(request, &part.stats);
    // Grafana shows the share of completed jobs as progress. One job stands for the rest of the search.
    let metrics = Metrics { total_jobs: metrics.total_jobs + 1, ..metrics };
    replies.send(encode(request, part, metrics).await?, &request.missing.tell());
    Ok(())
}

async fn encode(request: &QueryRequest, outcome: SearchOutcome, metrics: Metrics) -> base::Result<Bytes> {
    let mut traces = outcome.traces;
    let format = ReplyFormat::of(request);
    let encode = move || {
        tempo::fit_to_columns(&mut traces);
        match format {
            ReplyFormat::Protobuf => tempo::proto::search(&traces, &metrics),
            ReplyFormat::Json => tempo::search(&traces, &metrics),
        }
    };
    request.encode(outcome.memory.bytes(), encode).await
}

/// The query in `q` or `tags`.
fn pipeline(request: &QueryRequest) -> HttpResult<Pipeline> {
    let query = request.params.get("q");
    let tags = request.params.get("tags");
    if query.is_empty() {
        return Ok(tags_param::pipeline(tags)?);
    }
    if !tags.is_empty() {
        return Err(HttpError::bad_request("q and tags exclude each other; write the tags into the query"));
    }
    check_expression_size(query, &request.limits())?;
    match traceql::parse(query)?.expr {
        Expr::Spans(pipeline) => Ok(pipeline),
        Expr::Metrics(_) => {
            Err(HttpError::bad_request("q is a metrics query: send it to /api/metrics/query_range"))
        }
    }
}

/// The duration in the parameter `name`, in nanoseconds; `None` without one.
fn duration(request: &QueryRequest, name: &str) -> HttpResult<Option<i64>> {
    match request.params.get(name) {
        "" => Ok(None),
        text => match text.parse::<Period>() {
            Ok(period) => Ok(Some(period.ns())),
            Err(error) => Err(HttpError::bad_request(format!("{name}: {error}"))),
        },
    }
}
