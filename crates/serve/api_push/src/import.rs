//! `/trefoil/api/v1/import/logs`, `/metrics` and `/traces`: the endpoints to which `trefoil import` sends
//! data that another system has already admitted and stored.
//!
//! `describe` tells the client beforehand how the tenant's settings will affect the import. `receive` stores
//! one body through the normal push pipeline, with adjusted limits (`import_limits`), and leaves out rows
//! that match delete requests.

use api_common::body;
use api_common::context::Context;
use api_common::error::{HttpError, HttpResult};
use api_common::tenant::Tenants;
use axum::body::Body;
use axum::extract::{Request, State};
use axum::response::{IntoResponse as _, Response};
use base::unit::{ByteSize, MS_NS};
use http::request::Parts;
use http::{StatusCode, Uri, header};
use limits::Limits;
use model::{BoxFuture, Deletions, Signal, Tenant};
use push_pipeline::{DeletedRows, Push, store_push};
use serde_json::{Value, json};
use std::sync::{Arc, Mutex, PoisonError};
use wire::decompress::Encoding;
use wire::port::{BodyFormat, MessageFormat, PushError};

/// Maximum number of cached results of [`import_limits`].
const DERIVED_LIMITS_MAX: usize = 64;

/// A cache entry: the tenant's limits, whether label detection is on, and the derived limits for imports.
type DerivedLimits = (Arc<Limits>, bool, Arc<Limits>);

/// Describes what the server does with imports of the tenant.
pub async fn describe(State(context): State<Context>, tenants: Tenants, request: Parts) -> HttpResult {
    let tenant = tenants.single()?;
    let signal = signal_of(&request.uri);
    let push = begin(&context, signal, tenant, Some(&request)).await?;
    let config = context.retention_config();
    let limits = &*push.limits;
    let compactor = &config.compactor;
    let mut notes = Vec::new();
    if push.intake.rules().is_some() {
        notes.push(format!("The ingest rules of the tenant {tenant} also apply to imported data."));
    }
    match signal {
        Signal::Line if limits.max_line_size.0 > 0 => {
            let action = if limits.truncates_lines() { "truncates" } else { "rejects" };
            notes.push(format!(
                "The server {action} log lines above {} (max_line_size).",
                limits.max_line_size
            ));
        }
        Signal::Span if limits.ingestion_max_attribute_bytes.0 > 0 => {
            let size = limits.ingestion_max_attribute_bytes;
            notes.push(format!(
                "The server truncates attributes above {size} (ingestion_max_attribute_bytes)."
            ));
        }
        Signal::Line | Signal::Sample | Signal::Span => {}
    }
    if let Some(deletions) = deletions(&context, signal, tenant, &request.uri).await? {
        notes.push(format!(
            "Delete requests of the tenant {tenant} for {} on the server: {}. The data that they match is left out, unless you add \
             --restore-deleted. The server forgets a request 30 days after it was processed, so repeat older ones after the import.",
            signal.name(),
            deletions.len()
        ));
    }
    if compactor.retention_sizes().iter().any(|size| size.0 > 0) {
        notes.push("The server has a retention by size, which deletes the oldest data first.".to_owned());
    }
    let pinned = pinned_beyond_retention(&context, signal, &push).await?;
    if !signal.has_series() && !pinned.is_empty() {
        notes.push(format!(
            "The tenant {tenant} has pins that are older than its retention, and the import leaves out expired data even if it is \
             pinned. To import it, raise the retention for the time of the import."
        ));
    }
    let warning = (!push.is_backfill).then(|| {
        format!(
            "the imported series count against the limits of the tenant {tenant}, so the server rejects those that do not \
             fit beside the live series; {}",
            backfill_advice(&push)
        )
    });
    let mut description = json!({
        "tenant": tenant.as_str(),
        "now_ns": push.received_ns,
        "discover_service_name": limits.discover_service_name,
        "notes": notes,
        "warning": warning,
        "pinned_ranges_ms": pinned,
        "room_bytes": context.services().retention.as_ref().and_then(|retention| retention.room_bytes()),
    });
    if compactor.retention_enabled {
        description["retention_period"] = json!(limits.retention(signal));
        description["retention_stream"] = json!(limits.stream_retention(signal));
    }
    Ok(json_response(&description))
}

/// Returns the first and last time, in Unix milliseconds, of each pin that begins before the tenant's shortest retention period.
async fn pinned_beyond_retention(
    context: &Context,
    signal: Signal,
    push: &Push,
) -> HttpResult<Vec<(i64, i64)>> {
    let periods = push.limits.stream_retention(signal).into_iter().map(|rule| rule.period);
    let periods = periods.chain([push.limits.retention(signal)]);
    let shortest_ns = periods.map(|period| period.ns()).filter(|ns| *ns > 0).min();
    let shortest_ns = shortest_ns.filter(|_| context.retention_config().compactor.retention_enabled);
    let (Some(shortest_ns), Some(service)) = (shortest_ns, &context.services().pins) else {
        return Ok(Vec::new());
    };
    let kept_from_ms = push.received_ns.saturating_sub(shortest_ns) / MS_NS;
    let lead_ms = if signal.has_series() { pins::SAMPLES_LEAD_NS / MS_NS } else { 0 };
    let all = service.list(&push.tenant).await?;
    let ranges = all.iter().map(|pin| (pin.start_ms.saturating_sub(lead_ms), pin.end_ms));
    Ok(ranges.filter(|(start_ms, _)| *start_ms < kept_from_ms).collect())
}

/// Stores the body, and answers with the numbers of rejected and of deleted rows.
pub async fn receive(State(context): State<Context>, tenants: Tenants, request: Request) -> HttpResult {
    let (parts, content) = request.into_parts();
    let UnstoredRows { rejected, deleted, error } =
        store(&context, tenants.single()?, &parts.uri, Some(&parts), content).await?;
    Ok(json_response(&json!({"rejected": rejected, "deleted": deleted, "error": error})))
}

/// The rows of an import that the server has not stored.
#[derive(Default)]
pub struct UnstoredRows {
    pub rejected: u64,
    /// Rows that delete requests match.
    pub deleted: u64,
    /// Reason for the rejection.
    pub error: Option<String>,
}

/// Stores a remote write of samples that the server itself has read from another system's files.
///
/// # Errors
/// Nothing was stored, and the same call may succeed later.
pub fn store_samples<'a>(
    context: &'a Context,
    tenant: &'a Tenant,
    body: Vec<u8>,
) -> BoxFuture<'a, base::Result<UnstoredRows>> {
    Box::pin(async move {
        let stored = store(context, tenant, &Uri::from_static("/metrics"), None, body.into()).await;
        stored.map_err(|error| base::Error::unavailable(error.text().to_owned()))
    })
}

/// Stores one import body. `request` is `None` if the server itself runs the import.
async fn store(
    context: &Context,
    tenant: &Tenant,
    uri: &Uri,
    request: Option<&Parts>,
    content: Body,
) -> HttpResult<UnstoredRows> {
    let signal = signal_of(uri);
    let mut push = begin(context, signal, tenant, request).await?;
    let content = body::read(context, content).await.map_err(http_error)?;
    push.limits = import_limits(&push.limits, !has_parameter(uri, "detection=off"));
    let deletions = deletions(context, signal, &push.tenant, uri).await?;
    let deleted = deletions.filter(|all| !all.is_empty()).map(|all| Arc::new(DeletedRows::new(all)));
    push.deleted_rows = deleted.clone();
    push.input_bytes = content.bytes.len();
    push.body = content.bytes;
    let outcome = store_push(context.pushes(), signal, push, content.lease).await.map_err(http_error)?;
    // A 400 is reported in the result, with the number of rejected rows. Any other error fails the call.
    match outcome.error {
        Some(error) if error.status != StatusCode::BAD_REQUEST => Err(http_error(error)),
        error => {
            let error = error.map(|error| String::from_utf8_lossy(&error.text).into_owned());
            let deleted = deleted.map_or(0, |deleted| deleted.count());
            Ok(UnstoredRows { rejected: outcome.rejected, deleted, error })
        }
    }
}

fn has_parameter(uri: &Uri, pair: &str) -> bool {
    uri.query().is_some_and(|query| query.split('&').any(|other| other == pair))
}

/// Returns the deletions that apply to the import; `None` if it restores deleted rows, or if the tenant has never deleted any.
async fn deletions(
    context: &Context,
    signal: Signal,
    tenant: &Tenant,
    uri: &Uri,
) -> HttpResult<Option<Deletions>> {
    match &context.services().deletes {
        Some(requests) if !has_parameter(uri, "deleted=restore") => Ok(requests.kept(signal, tenant).await?),
        _ => Ok(None),
    }
}

fn signal_of(uri: &Uri) -> Signal {
    match uri.path().rsplit('/').next() {
        Some("traces") => Signal::Span,
        Some("metrics") => Signal::Sample,
        _ => Signal::Line,
    }
}

/// Prepares the push for an import, without its body. Fails with 409 for logs and traces if backfill is not
/// allowed.
async fn begin(
    context: &Context,
    signal: Signal,
    tenant: &Tenant,
    request: Option<&Parts>,
) -> HttpResult<Push> {
    let format = match signal {
        Signal::Span => BodyFormat { compression: Some(Encoding::Snappy), message: MessageFormat::OtlpProto },
        Signal::Sample => {
            BodyFormat { compression: Some(Encoding::Snappy), message: MessageFormat::RemoteWriteV1 }
        }
        Signal::Line => BodyFormat { compression: None, message: MessageFormat::LokiProto },
    };
    let push = Push::new(context.pushes(), signal, tenant, format, None).await.map_err(http_error)?;
    let is_backfill = super::backfill::is_allowed(context, tenant, request);
    // Metrics need no backfill permission, because live pushes accept old samples by default. They are then subject to the live limits.
    let needs_backfill = match signal {
        Signal::Line | Signal::Span => true,
        Signal::Sample => false,
    };
    if needs_backfill && !is_backfill {
        return Err(HttpError::new(StatusCode::CONFLICT, backfill_advice(&push)));
    }
    Ok(Push { is_backfill, is_import: true, ..push })
}

fn backfill_advice(push: &Push) -> String {
    let with_token =
        if push.limits.backfill == "never" { "" } else { "pass a token with the permission --admin, or " };
    format!(
        "the limit backfill is {:?}; {with_token}set it to \"always\" in limits_config or in the overrides of the tenant {} \
         for the time of the import",
        push.limits.backfill, push.tenant
    )
}

/// Returns `limits` without the limits whose effect depends on how rows are split into pushes, or on how often they are sent. Identical
/// calls share one result, because the stream cache compares limits by address and keeps them alive.
fn import_limits(limits: &Arc<Limits>, detects: bool) -> Arc<Limits> {
    static DERIVED: Mutex<Vec<DerivedLimits>> = Mutex::new(Vec::new());
    let mut derived = DERIVED.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(known) = derived.iter().find(|known| Arc::ptr_eq(&known.0, limits) && known.1 == detects) {
        return known.2.clone();
    }
    let mut changed = Limits::clone(limits);
    changed.increment_duplicate_timestamp = false;
    changed.max_bytes_per_trace = ByteSize(0);
    // Allow one more entry, because Loki adds `detected_level` after it has checked this limit.
    let entries = &mut changed.max_structured_metadata_entries_count;
    *entries = entries.saturating_add(usize::from(*entries > 0));
    if !detects {
        changed.discover_service_name.clear();
        changed.discover_log_levels = false;
    }
    let changed = Arc::new(changed);
    derived.truncate(DERIVED_LIMITS_MAX - 1);
    derived.insert(0, (limits.clone(), detects, changed.clone()));
    changed
}

fn http_error(error: PushError) -> HttpError {
    HttpError::new(error.status, error.message())
}

fn json_response(value: &Value) -> Response {
    ([(header::CONTENT_TYPE, "application/json")], value.to_string()).into_response()
}
