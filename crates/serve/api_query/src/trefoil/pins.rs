//! `/trefoil/api/v1/pins`: data that is kept beyond retention.

use api_common::context::Context;
use api_common::error::{HttpError, HttpResult};
use api_common::list_reply::ListReply;
use api_common::ownership::{author, policy_of};
use api_common::params::Params;
use api_common::response::json_of;
use api_common::tenant::Tenants;
use auth::audit::Change;
use axum::Extension;
use axum::extract::{Path, RawQuery, State};
use axum::response::IntoResponse as _;
use base::unit::MS_NS;
use bytes::Bytes;
use http::StatusCode;
use pins::{Pin, PinService};
use serde::Deserialize;
use serde_json::{Map, Value, json};

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct PinBody {
    start_ms: i64,
    end_ms: i64,
    expires_ms: Option<i64>,
    #[serde(default)]
    note: String,
    /// All other fields, which select the pinned data. They are parsed in a second step, so that a misspelt
    /// field is an error.
    #[serde(flatten)]
    subjects: Map<String, Value>,
}

/// `GET /trefoil/api/v1/pins`
pub async fn list(State(context): State<Context>, tenants: Tenants) -> HttpResult {
    let tenant = tenants.single()?;
    let limits = context.quotas().limits(tenant);
    let (mut pins, max_bytes) = match &context.services().pins {
        Some(service) => (service.list(tenant).await?, limits.max_pinned_size_bytes.0),
        None => (Vec::new(), 0),
    };
    pins.retain(|pin| tenants.may_see(tenant, &pin.policy));
    if let Some(deletes) = &context.services().deletes
        && pins.iter().any(|pin| pin.is_of_alert())
    {
        let erasures = deletes.erasures(tenant).await?;
        pins = base::task::run_blocking(move || pins::without_deleted_values(pins, &erasures)).await;
    }
    let open = format!(
        r#"{{"enabled":{},"maxBytes":{max_bytes},"usedBytes":{},"maxAgeMs":{},"pins":["#,
        max_bytes > 0,
        pins.iter().map(|pin| pin.bytes).sum::<u64>(),
        limits.max_pin_age.ns() / MS_NS
    );
    let reply = ListReply::new(&context, tenant, pins.iter().map(|pin| pin.held_bytes()).sum())?;
    reply.json(open, pins.into_iter().map(|pin| to_json(&pin)), "]}").await
}

/// `POST /trefoil/api/v1/pins`
pub async fn add(
    State(context): State<Context>,
    tenants: Tenants,
    RawQuery(query): RawQuery,
    body: Bytes,
) -> HttpResult {
    let is_dry_run = match Params::parse(&query.unwrap_or_default())?.get("dry_run") {
        "" | "false" => false,
        "true" => true,
        _ => return Err(HttpError::bad_request("dry_run must be true or false")),
    };
    let invalid = |error: serde_json::Error| HttpError::bad_request(format!("cannot read the pin: {error}"));
    let body: PinBody = serde_json::from_slice(&body).map_err(invalid)?;
    let subjects = serde_json::from_value(body.subjects.into()).map_err(invalid)?;
    let pin = Pin {
        note: body.note,
        author: author(&tenants, tenants.principal().map_or("", |principal| principal.name()).to_owned()),
        expires_ms: body.expires_ms.unwrap_or(0),
        ..Pin::new(body.start_ms, body.end_ms, subjects, policy_of(&tenants)?.clone())
    };
    let pin = service(&context)?.add(tenants.single()?, pin, is_dry_run).await?;
    let verb = if is_dry_run { "measured, but did not store," } else { "created" };
    Ok((change(verb, &pin), json_of(&to_json(&pin))?).into_response())
}

/// `DELETE /trefoil/api/v1/pins/{id}`
pub async fn remove(State(context): State<Context>, tenants: Tenants, Path(id): Path<String>) -> HttpResult {
    let pin = service(&context)?.remove(tenants.single()?, &id, policy_of(&tenants)?).await?;
    Ok((StatusCode::NO_CONTENT, change("removed", &pin)).into_response())
}

fn service(context: &Context) -> HttpResult<&PinService> {
    let missing = || HttpError::new(StatusCode::NOT_IMPLEMENTED, "this server stores no pins");
    context.services().pins.as_deref().ok_or_else(missing)
}

fn change(verb: &str, pin: &Pin) -> Extension<Change> {
    let [start, end] = [pin.start_ms, pin.end_ms].map(|ms| model::time::rfc3339(ms.saturating_mul(MS_NS)));
    Extension(Change(format!("{verb} the pin {} of {} bytes from {start} to {end}", pin.id, pin.bytes)))
}

fn to_json(pin: &Pin) -> Value {
    let subjects = &pin.subjects;
    json!({
        "id": pin.id, "startMs": pin.start_ms, "endMs": pin.end_ms, "services": subjects.services, "logs": subjects.logs,
        "metrics": subjects.metrics, "traces": subjects.traces, "traceIds": subjects.trace_ids, "note": pin.note,
        "author": pin.author, "alert": pin.alert, "createdMs": pin.created_ms, "expiresMs": pin.expires_ms,
        "bytes": pin.bytes, "truncated": pin.truncated,
    })
}
