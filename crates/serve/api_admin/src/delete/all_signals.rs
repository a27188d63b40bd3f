//! `/trefoil/api/v1/deletes`: deletes logs, metrics and traces with one request.

use crate::delete::{
    REQUEST_ID, cancel_request, check_log_query, check_tenant, includes_errors, list_requests, requests, rows,
};
use api_common::context::Context;
use api_common::error::{HttpError, HttpResult};
use api_common::params::{Params, timestamp_ns};
use api_common::response::json_response;
use api_common::tenant::Tenants;
use auth::audit::Change;
use axum::Extension;
use axum::extract::State;
use axum::response::{IntoResponse as _, Response};
use deletion::deletes::requests::DeleteRequest;
use deletion::deletes::{compile_in_turn, query_memory_bytes};
use http::StatusCode;
use model::time::rfc3339;
use model::{Matcher, Signal, TimeRange};
use serde_json::{Value, json};

/// `POST /trefoil/api/v1/deletes`. The parameters `logs`, `metrics` and `traces` choose rows in the language of each signal.
pub async fn add(State(context): State<Context>, tenants: Tenants, params: Params) -> HttpResult<Response> {
    check_tenant(&context, &tenants)?;
    let of_signal = |signal: Signal| params.all(signal.name()).map(move |query| (signal, query));
    let queries: Vec<_> =
        Signal::ALL.into_iter().flat_map(of_signal).filter(|(_, query)| !query.is_empty()).collect();
    if queries.is_empty() {
        return Err(HttpError::bad_request(
            "set logs, metrics or traces to a query for the data to delete, such as logs={app=\"shop\"} |= \"user=7\"",
        ));
    }
    let selectors: Vec<String> = params.all(Signal::Sample.name()).map(str::to_owned).collect();
    let logs: Vec<String> = params.all(Signal::Line.name()).map(str::to_owned).collect();
    let includes_errors = includes_errors(&params);
    let check = move || {
        logs.iter().try_for_each(|text| check_log_query(text, includes_errors))?;
        selectors.iter().filter(|text| !text.is_empty()).try_for_each(|text| check_selector(text))
    };
    compile_in_turn(tenants.single()?, check).await?;
    let time = |name: &str, default_ns: i64| {
        timestamp_ns(params.get(name), default_ns)
            .map_err(|error| HttpError::bad_request(format!("could not parse '{name}' parameter: {error}")))
    };
    let range = TimeRange::new(time("start", i64::MIN)?, time("end", i64::MAX)?.saturating_add(1));
    let range = rows::stored_part(&context, tenants.single()?, &queries, range).await;
    if range.end_ns <= range.start_ns {
        return Err(HttpError::bad_request("the end is before the start"));
    }
    if rows::is_dry_run(&params)? {
        return rows::dry_run(&context, &tenants, &queries, range).await;
    }
    let id = requests(&context)?.add(tenants.single()?, &queries, range).await?;
    let mut body = json!({ "request_id": id });
    if let Some(warning) = rows::inexact_range_warning(&context, tenants.single()?, &queries, range) {
        body["warnings"] = json!([warning]);
    }
    let mut response = json_response(body.to_string().into_bytes());
    *response.status_mut() = StatusCode::ACCEPTED;
    let change = Change::deletion(&id, &queries, range);
    Ok(([(REQUEST_ID, id)], Extension(change), response).into_response())
}

/// Rejects a series selector that a query would also reject. With an empty variable, `{user="$ID"}` would otherwise delete nearly all
/// metrics.
fn check_selector(selector: &str) -> HttpResult<()> {
    query_memory_bytes(selector)?;
    if query::promql::parse_selector(selector)?.iter().all(Matcher::matches_empty) {
        return Err(HttpError::bad_request(format!(
            "metrics={selector} must contain at least one non-empty matcher; to delete all series, use {{__name__=~\".+\"}}"
        )));
    }
    Ok(())
}

/// `GET /trefoil/api/v1/deletes`: all requests, or the parts of one.
pub async fn list(State(context): State<Context>, tenants: Tenants, params: Params) -> HttpResult {
    let id = params.get("request_id").to_owned();
    let listed =
        move |request: DeleteRequest| (id.is_empty() || request.id == id).then(|| request_json(&request));
    list_requests(&context, &tenants, ("[", "]"), Box::new(listed)).await
}

/// `DELETE /trefoil/api/v1/deletes`
pub async fn cancel(
    State(context): State<Context>,
    tenants: Tenants,
    params: Params,
) -> HttpResult<Response> {
    cancel_request(&context, &tenants, &params).await
}

fn request_json(request: &DeleteRequest) -> Value {
    json!({
        "request_id": request.id,
        "signal": request.signal.name(),
        "query": request.query,
        "start": rfc3339(request.start_ns),
        "end": rfc3339(request.end_ns),
        "created_at": rfc3339(request.created_ns),
        "status": request.status(),
        "finished_at": request.finished_ns.map(rfc3339),
        "deleted_rows": request.deleted_rows,
    })
}
