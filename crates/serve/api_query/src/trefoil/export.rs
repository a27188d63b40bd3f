//! `/trefoil/api/v1/export`: all log lines, samples or spans of a query, as a Parquet file that is sent while it is written.

use crate::QueryRequest;
use crate::limits::clamp_range;
use crate::queue::QuerySlot;
use crate::tempo::params::{boolean, check_length};
use ::export::download::{Download, FRAMES_CONTENT_TYPE, PARQUET_CONTENT_TYPE};
use ::export::{Export, Scope};
use api_common::error::{HttpError, HttpResult};
use api_common::missing_data::MissingData;
use api_common::shutdown::ShutdownSignal;
use axum::body::Body;
use axum::response::IntoResponse as _;
use base::Error;
use base::unit::Period;
use http::{Extensions, header};
use model::time::rfc3339;
use model::{Signal, TimeRange};
use std::sync::Weak;
use std::time::Duration;

/// Maximum wait for the first bytes before the response status is sent. A failure within this time gets a proper error status.
const STATUS_DELAY_MAX: Duration = Duration::from_secs(10);

/// Answers with the file.
pub async fn download(mut extensions: Extensions, mut request: QueryRequest) -> HttpResult {
    // A file has no place for warnings that its readers would see.
    request.missing = MissingData::REJECTED;
    let scope = scope(&request)?;
    let has_frames = boolean(&request, "progress")?;
    let slot = extensions.get::<Weak<QuerySlot>>().and_then(Weak::upgrade);
    let slot = slot.map(QuerySlot::keep_for_export).transpose()?;
    let mut shutdown = extensions.remove::<ShutdownSignal>().unwrap_or_else(ShutdownSignal::never);
    let name = format!("attachment; filename=\"{}.parquet\"", scope.signal.name());
    let timeout = scope.limits.query_timeout.duration();
    let export = Export::of_query(scope, request.params.get("query"), &request.stores()).await?;
    let (download, writing) = Download::new(
        export,
        Box::new(slot),
        Box::pin(async move {
            shutdown.wait().await;
            Error::unavailable("the server is stopping; repeat the export when it has started")
        }),
    );
    base::task::spawn_job("export", writing);
    if has_frames {
        return Ok(([(header::CONTENT_TYPE, FRAMES_CONTENT_TYPE)], Body::from_stream(download.frames()))
            .into_response());
    }
    let delay = if timeout.is_zero() { STATUS_DELAY_MAX } else { STATUS_DELAY_MAX.min(timeout / 2) };
    let file = download.file(delay).await?;
    let headers =
        [(header::CONTENT_TYPE, PARQUET_CONTENT_TYPE.to_owned()), (header::CONTENT_DISPOSITION, name)];
    Ok((headers, Body::from_stream(file)).into_response())
}

fn scope(request: &QueryRequest) -> HttpResult<Scope> {
    let params = &request.params;
    let limits = request.limits();
    let format = params.get("format");
    let name = params.get("signal");
    if !matches!(format, "" | "parquet") {
        return Err(HttpError::bad_request(format!("format is {format:?}, must be parquet")));
    }
    let name = if name.is_empty() { Signal::Line.name() } else { name };
    let Some(signal) = Signal::ALL.into_iter().find(|signal| signal.name() == name) else {
        return Err(HttpError::bad_request(format!("signal is {name:?}, must be logs, metrics or traces")));
    };
    let range = params.forward_range(request.now_ns)?;
    check_lookback(range, limits.max_query_lookback, request.now_ns)?;
    let range = clamp_range(range, &limits, request.now_ns)?;
    if signal.forms_traces() {
        check_length(range, limits.max_search_duration, "max_search_duration")?;
    }
    Ok(Scope {
        tenant: request.tenants.single()?.clone(),
        signal,
        range,
        store: request.store(signal),
        limits,
        memory: request.resources.memory.clone(),
        pool: request.resources.pool.clone(),
    })
}

/// Rejects a range that a query would shorten, because the file would look complete.
fn check_lookback(range: TimeRange, lookback: Period, now_ns: i64) -> HttpResult<()> {
    let oldest_ns = now_ns.saturating_sub(lookback.ns());
    if lookback.ns() > 0 && range.start_ns < oldest_ns {
        return Err(HttpError::bad_request(format!(
            "the export starts at {}, but max_query_lookback ({lookback}) hides the data before {}; start later or raise the limit",
            rfc3339(range.start_ns),
            rfc3339(oldest_ns)
        )));
    }
    Ok(())
}
