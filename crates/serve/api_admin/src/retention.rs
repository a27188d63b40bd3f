//! The endpoints that report on retention and store it.

use api_common::context::Context;
use api_common::error::{HttpError, HttpResult};
use api_common::params::Params;
use api_common::tenant::Administrator;
use axum::Json;
use axum::extract::State;
use axum::response::IntoResponse as _;
use base::Error;
use config::retention::Retention;
use http::StatusCode;

/// Maximum size of the proposed retention settings. A proposal that sets every key takes about 120 bytes.
const PROPOSAL_BYTES_MAX: usize = 1000;

/// `GET /trefoil/api/v1/retention`
pub async fn get(_: Administrator, State(context): State<Context>, params: Params) -> HttpResult {
    let proposed = proposal(params.get("retention")).map_err(|reason| invalid(&reason))?;
    let reporter = context.services().retention.as_ref().ok_or_else(missing)?;
    // For a proposed retention, flush first, because recently imported old rows are not in a block yet. The
    // next retention run would skip them, but the new retention would affect them later.
    let flushed = if proposed.is_set() { context.flush(None).await } else { Ok(()) };
    let mut report = reporter.report(&proposed).await?;
    if let Err(error) = flushed {
        report
            .notes
            .push(format!("Data of the last hours may be missing, because the flush has failed: {error}"));
    }
    Ok(Json(report).into_response())
}

/// `PUT /trefoil/api/v1/retention`
pub async fn put(_: Administrator, State(context): State<Context>, params: Params) -> HttpResult {
    let proposed = proposal(params.get("retention")).map_err(|reason| invalid(&reason))?;
    if !proposed.is_set() {
        return Err(HttpError::bad_request("the parameter retention is missing; `forever` keeps all data"));
    }
    let reporter = context.services().retention.as_ref().ok_or_else(missing)?;
    reporter.store(&proposed).await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

fn invalid(reason: &Error) -> HttpError {
    HttpError::bad_request(format!("invalid retention: {reason}"))
}

fn missing() -> HttpError {
    HttpError::new(StatusCode::NOT_FOUND, "this server has no retention")
}

/// Reads `text` as the value of the key `retention` in YAML.
fn proposal(text: &str) -> base::Result<Retention> {
    if text.len() > PROPOSAL_BYTES_MAX {
        return Err(Error::invalid(format!(
            "it has {} bytes, and the limit is {PROPOSAL_BYTES_MAX}",
            text.len()
        )));
    }
    Retention::from_value(&config::yaml::parse(text).map_err(|error| Error::invalid(error.to_string()))?)
}
