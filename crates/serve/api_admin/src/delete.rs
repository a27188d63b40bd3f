//! Loki's API to delete log lines.

pub mod all_signals;
mod failed_lines;
pub(crate) mod rows;
pub mod series;

use api_common::context::Context;
use api_common::error::{HttpError, HttpResult};
use api_common::list_reply::ListReply;
use api_common::params::{Params, timestamp_ns};
use api_common::tenant::Tenants;
use auth::audit::Change;
use axum::Extension;
use axum::extract::{RawQuery, State};
use axum::response::{IntoResponse as _, Response};
use base::unit::{DAY_NS, SECOND_NS, go_duration_text};
use deletion::deletes::requests::DeleteRequest;
use deletion::deletes::{DeleteRequests, compile_in_turn, query_memory_bytes};
use http::{HeaderName, StatusCode, header};
use model::{Signal, TimeRange};
use query::logql::parse::ast::{Expr, Stage};
use serde_json::{Value, json};

/// Largest value of `max_interval`, in nanoseconds.
const INTERVAL_MAX_NS: i64 = DAY_NS;

/// Header with the identity of a new request.
pub(crate) const REQUEST_ID: HeaderName = HeaderName::from_static("x-delete-request-id");

/// `GET /loki/api/v1/delete`
pub async fn list(State(context): State<Context>, tenants: Tenants) -> HttpResult {
    check_tenant(&context, &tenants)?;
    if context.services().deletes.is_none() {
        return Ok(([(header::CONTENT_TYPE, "application/json")], "[]").into_response());
    }
    let listed = |request: DeleteRequest| match request.signal {
        Signal::Line => Some(request_json(&request)),
        Signal::Sample | Signal::Span => None,
    };
    list_requests(&context, &tenants, ("[", "]"), Box::new(listed)).await
}

/// Responds with a JSON list of the tenant's delete requests, between `open` and `close`. `listed` converts each request to JSON, or
/// returns `None` to omit it.
pub(crate) async fn list_requests(
    context: &Context,
    tenants: &Tenants,
    (open, close): (&str, &str),
    listed: Box<dyn FnMut(DeleteRequest) -> Option<Value> + Send>,
) -> HttpResult {
    let all = requests(context)?.all(tenants.single()?)?;
    let held_bytes: usize = all.iter().map(|request| size_of::<DeleteRequest>() + request.query.len()).sum();
    let reply = ListReply::new(context, tenants.single()?, held_bytes as u64)?;
    reply.json(open, all.into_iter().filter_map(listed), close).await
}

/// `POST` and `PUT /loki/api/v1/delete`. Unlike Loki, it also reads a form: ignoring its `end` would delete too much.
pub async fn add(State(context): State<Context>, tenants: Tenants, params: Params) -> HttpResult<Response> {
    check_tenant(&context, &tenants)?;
    let now_ns = context.clock().now_ns();
    let includes_errors = includes_errors(&params) || context.config().file_product == "loki";
    let (range, params) = compile_in_turn(tenants.single()?, move || {
        check_log_query(params.get("query"), includes_errors)?;
        Ok::<_, HttpError>((check(&params, now_ns)?, params))
    })
    .await?;
    let queries = [(Signal::Line, params.get("query"))];
    let range = if params.get("end").is_empty() { TimeRange { end_ns: i64::MAX, ..range } } else { range };
    let range = rows::stored_part(&context, tenants.single()?, &queries, range).await;
    if rows::is_dry_run(&params)? {
        return rows::dry_run(&context, &tenants, &queries, range).await;
    }
    let id = requests(&context)?.add(tenants.single()?, &queries, range).await?;
    let change = Change::deletion(&id, &queries, range);
    Ok((StatusCode::NO_CONTENT, [(REQUEST_ID, id)], Extension(change)).into_response())
}

/// `DELETE /loki/api/v1/delete`
pub async fn cancel(
    State(context): State<Context>,
    tenants: Tenants,
    RawQuery(query): RawQuery,
) -> HttpResult<Response> {
    cancel_request(&context, &tenants, &Params::parse(&query.unwrap_or_default())?).await
}

/// Cancels the request that the parameter `request_id` names, with `force=true` also after its cancel period.
///
/// # Errors
/// Errors of [`DeleteRequests::cancel`].
pub(crate) async fn cancel_request(
    context: &Context,
    tenants: &Tenants,
    params: &Params,
) -> HttpResult<Response> {
    check_tenant(context, tenants)?;
    if params.get("request_id").is_empty() {
        return Err(HttpError::bad_request("request_id not set"));
    }
    let period_ns = match params.get("force") {
        "true" => i64::MAX,
        _ => context.config().compactor.delete_request_cancel_period.ns(),
    };
    let id = params.get("request_id");
    requests(context)?.cancel(tenants.single()?, id, period_ns).await?;
    Ok((StatusCode::NO_CONTENT, Extension(Change(format!("cancelled the request {id}")))).into_response())
}

/// Returns the service that manages delete requests.
///
/// # Errors
/// 400 if there is none, with the message that Loki returns when deletion is disabled.
pub(crate) fn requests(context: &Context) -> HttpResult<&DeleteRequests> {
    context.services().deletes.as_deref().ok_or_else(|| HttpError::bad_request("Retention is not enabled"))
}

/// A request as in Loki's answer, with the number of deleted lines.
fn request_json(request: &DeleteRequest) -> Value {
    let seconds = |ns: i64| (ns / 1_000_000) as f64 / 1000.0;
    json!({
        "request_id": request.id,
        "start_time": seconds(request.start_ns),
        "end_time": seconds(request.end_ns),
        "query": request.query,
        "status": request.status(),
        "created_at": seconds(request.created_ns),
        "user_id": "",
        "deleted_lines": request.deleted_rows,
    })
}

/// Checks that the tenant may delete.
///
/// # Errors
/// 403 when its `deletion_mode` is `disabled`.
pub(crate) fn check_tenant(context: &Context, tenants: &Tenants) -> HttpResult<()> {
    if context.limits()(tenants.single()?).deletion_mode == "disabled" {
        return Err(HttpError::new(StatusCode::FORBIDDEN, "deletion is not available for this tenant"));
    }
    Ok(())
}

/// Whether the request is meant to delete the lines on which a parser or a comparison of its query fails.
pub(crate) fn includes_errors(params: &Params) -> bool {
    params.get("include_errors") == "true"
}

/// Rejects a query that needs too much memory, or that would delete other lines than intended, because a size in it would be rounded or
/// it selects lines with errors.
///
/// # Errors
/// 400 with the reason.
pub(crate) fn check_log_query(text: &str, includes_errors: bool) -> HttpResult<()> {
    query_memory_bytes(text)?;
    match query::logql::parse::size_warning(text) {
        Some(warning) => Err(HttpError::bad_request(format!("nothing was deleted: {warning}"))),
        None if includes_errors => Ok(()),
        None => failed_lines::check_failed_lines(text),
    }
}

/// Validates a delete request and returns its time range. The checks run in Loki's order, so that the first error is the same.
fn check(params: &Params, now_ns: i64) -> HttpResult<TimeRange> {
    let invalid = |text: &str| Err(HttpError::bad_request(text));
    if params.get("query").is_empty() {
        return invalid("query not set");
    }
    let Ok(Expr::Log(log)) = query::logql::parse(params.get("query")) else {
        return invalid("invalid query expression");
    };
    if params.get("start").is_empty() {
        return invalid("start time not set");
    }
    let start_ns = time(params, "start", now_ns)?;
    let end_ns = time(params, "end", now_ns)?;
    if end_ns > now_ns {
        return invalid("deletes in the future are not allowed");
    }
    if start_ns >= end_ns {
        return invalid("start time can't be greater than or equal to end time");
    }
    let has_filter = log.stages.iter().any(|stage| matches!(stage, Stage::LineFilter(_)));
    if has_filter {
        check_interval(params.get("max_interval"), start_ns, end_ns)?;
    }
    // The end is part of the range, which is how Loki reads it.
    Ok(TimeRange::new(start_ns, end_ns.saturating_add(1)))
}

/// Parses a time in RFC 3339, or in seconds with exactly ten digits.
fn time(params: &Params, name: &str, default_ns: i64) -> HttpResult<i64> {
    let text = params.get(name);
    let is_seconds = text.len() == 10 && text.bytes().all(|byte| byte.is_ascii_digit());
    let time_ns = match text {
        "" => Some(default_ns),
        text if is_seconds => timestamp_ns(text, default_ns).ok(),
        text => model::time::parse_rfc3339(text).ok(),
    };
    let error = || format!("invalid {name} time: require unix seconds or RFC3339 format");
    time_ns.ok_or_else(|| HttpError::bad_request(error()))
}

fn check_interval(text: &str, start_ns: i64, end_ns: i64) -> HttpResult<()> {
    if text.is_empty() {
        return Ok(());
    }
    let invalid = |text: String| Err(HttpError::bad_request(text));
    let Ok(interval_ns) = query::shared::go::parse_duration_ns(text) else {
        return invalid("invalid max_interval: valid time units are 's', 'm', 'h'".to_owned());
    };
    if interval_ns < SECOND_NS {
        return invalid("invalid max_interval: value must be greater than 1s".to_owned());
    }
    if interval_ns > INTERVAL_MAX_NS {
        return invalid(format!("max_interval can't be greater than {}", go_duration_text(INTERVAL_MAX_NS)));
    }
    if interval_ns > end_ns.saturating_sub(start_ns) {
        return invalid("max_interval can't be greater than the interval to be deleted".to_owned());
    }
    Ok(())
}

#[cfg(test)]
mod tests;
