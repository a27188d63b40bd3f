//! `/api/traces/{id}` and `/api/v2/traces/{id}`: a whole trace, as JSON or protobuf.

use crate::QueryRequest;
use crate::tempo::reply_format::ReplyFormat;
use crate::tempo::{engine, params, path, response_metrics};
use api_common::error::{HttpError, HttpResult};
use axum::extract::Path;
use http::StatusCode;
use label_access::is_placeholder;
use model::TimeRange;
use model::span::TraceId;
use query::traceql::SpanFilter;
use query::traceql::run::{SpanIds, TraceEngine, TraceOutcome, TracePart, TraceQueryStats};
use wire::response::tempo::{self, ResponseStatus};

/// `/api/traces/{id}`. Its response cannot express that a trace is incomplete, so that is an error.
pub async fn by_id(Path(id): Path<String>, request: QueryRequest) -> HttpResult {
    let trace = find(&request, &id, None).await?;
    if is_unknown(&trace) {
        return Err(HttpError::new(StatusCode::NOT_FOUND, "trace not found"));
    }
    if let Some(reason) = trace.partial {
        let text = format!("{reason}; /api/v2/traces/{id} returns the part that fits");
        return Err(HttpError::new(StatusCode::UNPROCESSABLE_ENTITY, text));
    }
    request.missing.require_none()?;
    let groups = trace.groups;
    let format = ReplyFormat::of(&request);
    let encode = move || match format {
        ReplyFormat::Protobuf => tempo::trace_proto(&groups),
        ReplyFormat::Json => tempo::trace(&groups),
    };
    Ok(format.response(request.encode(trace.memory.bytes(), encode).await?))
}

/// `/api/v2/traces/{id}`. With the filter `q` only a part of the trace is returned, which its status says. An unknown trace is
/// an empty one, for which Grafana explains that it may lie outside of the time range.
pub async fn by_id_v2(Path(id): Path<String>, request: QueryRequest) -> HttpResult {
    let mut trace = find(&request, &id, part(&request)?).await?;
    if is_unknown(&trace) {
        request.missing.require_none()?;
        // The bytes that were read must not tell a restricted reader whether others have this trace.
        trace.stats = TraceQueryStats::default();
    }
    let left_out = match trace.left_out {
        0 => None,
        count => Some(format!("{count} spans of the trace were left out, because they do not match q")),
    };
    let reasons: Vec<String> =
        trace.partial.into_iter().chain(request.missing.tell()).chain(left_out).collect();
    let partial = (!reasons.is_empty()).then(|| reasons.join("; "));
    let status = ResponseStatus { metrics: response_metrics(&trace.stats), partial, is_extrapolated: false };
    let groups = trace.groups;
    let format = ReplyFormat::of(&request);
    let encode = move || match format {
        ReplyFormat::Protobuf => tempo::trace_v2_proto(&groups, &status),
        ReplyFormat::Json => tempo::trace_v2(&groups, &status),
    };
    Ok(format.response(request.encode(trace.memory.bytes(), encode).await?))
}

/// Parses `q`, a span filter that selects part of a trace; `None` means the whole trace. Other parameters add ancestors and descendants of
/// the matching spans. Parameters that have no effect are not validated.
fn part(request: &QueryRequest) -> HttpResult<Option<TracePart>> {
    let query = request.params.get("q").trim();
    if query.is_empty() {
        return Ok(None);
    }
    let has_ancestors = params::boolean(request, "keep_hierarchy")?;
    Ok(Some(TracePart {
        filter: SpanFilter::parse(query)?,
        ancestor_levels: if has_ancestors {
            params::levels(request, "ancestor_depth", usize::MAX)?
        } else {
            0
        },
        descendant_levels: params::levels(request, "match_depth", 0)?,
    }))
}

/// Reads a trace, or a part of it. With `start` or `end` only that range and its surroundings are searched.
///
/// # Errors
/// 422 for a trace that exceeds the memory of a query.
async fn find(request: &QueryRequest, id: &str, part: Option<TracePart>) -> HttpResult<TraceOutcome> {
    let id = path::trace_id(id)?;
    let near = params::range(request)?;
    let trace = read(request, id, near, part, SpanIds::Unique).await?;
    match &trace.partial {
        Some(reason) if is_unknown(&trace) => {
            Err(HttpError::new(StatusCode::UNPROCESSABLE_ENTITY, reason.as_str()))
        }
        _ => Ok(trace),
    }
}

fn is_unknown(trace: &TraceOutcome) -> bool {
    trace.groups.is_empty() && trace.left_out == 0
}

/// Reads a trace with placeholders for the spans that the reader may not see. If the reader may see none of
/// its spans, the result is empty, as for an unknown trace.
///
/// # Errors
/// Errors of the query engine.
pub(crate) async fn read(
    request: &QueryRequest,
    id: TraceId,
    near: Option<TimeRange>,
    part: Option<TracePart>,
    span_ids: SpanIds,
) -> HttpResult<TraceOutcome> {
    let tenants = request.tenants.all();
    let limits = request.limits();
    let pool = &request.resources.pool;
    let view = request.view(&|policy| request.context.stores().traces.select_with_placeholders(policy, pool));
    let whole = TraceEngine::new(view, pool.clone()).with_memory(request.resources.memory.clone());
    let trace = whole.trace_part_by_id(tenants, id, near, part, span_ids, &limits).await?;
    if !request.tenants.is_restricted() || trace.groups.iter().any(|group| !is_placeholder(&group.origin)) {
        return Ok(trace);
    }
    // Only placeholders are left, but the span filter or the memory limit may have dropped the permitted
    // spans. Read the trace again without placeholders to find out whether there are any.
    let own = engine(request).trace_by_id(tenants, id, near, &limits).await?;
    Ok(if own.groups.is_empty() { own } else { trace })
}
