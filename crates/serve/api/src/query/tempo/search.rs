//! `/tempo/api/search`: finds traces by a TraceQL query, or by tags and durations.

use crate::error::{HttpError, HttpResult};
use crate::query::QueryRequest;
use crate::query::tempo::reply_format::ReplyFormat;
use crate::query::tempo::streaming::EarlyReplies;
use crate::query::tempo::{engine, params, search_metrics, tags_param};
use axum::Extension;
use base::unit::Period;
use bytes::Bytes;
use model::BoxFuture;
use query::traceql;
use query::traceql::parse::ast::{Expr, Pipeline};
use query::traceql::run::{EarlyResults, SearchOutcome, SearchRequest};
use std::sync::atomic::{AtomicBool, Ordering};
use wire::response::tempo::{self, Metrics};

/// Default of `limit`, the most traces in the response.
const LIMIT_DEFAULT: usize = 20;

/// Largest value of `limit`.
const LIMIT_MAX: usize = 262_144;

/// Default of `spss`, the most spans per spanset.
const SPANS_DEFAULT: usize = 3;

/// Largest value of `spss`; 0 means the same.
const SPANS_MAX: usize = 100;

/// Returns the newest traces that match. A call over gRPC gets them as they are found, and the response has only the rest.
pub async fn search(early: Option<Extension<EarlyReplies>>, request: QueryRequest) -> HttpResult {
    let limit = params::number(&request, "limit", LIMIT_DEFAULT, LIMIT_MAX)?;
    if limit == 0 {
        return Err(HttpError::bad_request("limit must be a positive number"));
    }
    let spans_per_spanset = match params::number(&request, "spss", SPANS_DEFAULT, SPANS_MAX)? {
        0 => SPANS_MAX,
        spans => spans,
    };
    let (min_ns, max_ns) = (duration(&request, "minDuration")?, duration(&request, "maxDuration")?);
    let search = SearchRequest {
        tenants: request.tenants.all().to_vec(),
        pipeline: pipeline(&request)?,
        range: params::search_range(&request)?,
        duration_ns: min_ns.unwrap_or(i64::MIN)..=max_ns.unwrap_or(i64::MAX),
        limit,
        spans_per_spanset,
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
        // Grafana would show that no trace matches.
        request.missing.require_none()?;
    }
    let metrics = search_metrics(&request, &rest.stats);
    Ok(ReplyFormat::of(&request).response(encode(&request, rest, metrics).await?))
}

async fn send_early(request: &QueryRequest, replies: &EarlyReplies, part: SearchOutcome) -> base::Result<()> {
    let metrics = search_metrics(request, &part.stats);
    // Grafana shows the share of completed jobs as progress. One job stands for the rest of the search.
    let metrics = Metrics { total_jobs: metrics.total_jobs + 1, ..metrics };
    replies.send(encode(request, part, metrics).await?, &request.missing.tell());
    Ok(())
}

async fn encode(request: &QueryRequest, outcome: SearchOutcome, metrics: Metrics) -> base::Result<Bytes> {
    let (mut traces, format) = (outcome.traces, ReplyFormat::of(request));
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
    let (query, tags) = (request.params.get("q"), request.params.get("tags"));
    if query.is_empty() {
        return Ok(tags_param::pipeline(tags)?);
    }
    if !tags.is_empty() {
        return Err(HttpError::bad_request("q and tags exclude each other; write the tags into the query"));
    }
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
