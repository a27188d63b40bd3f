//! Flush and compaction on demand. Both wait until the work is done.

use api_common::context::Context;
use api_common::error::{HttpError, HttpResult};
use api_common::params::Params;
use api_common::tenant::{Administrator, Tenants};
use axum::extract::State;
use axum::response::{IntoResponse as _, Response};
use http::StatusCode;
use model::Signal;

/// `/flush`: flushes all in-memory data to blocks. A backup passes the `installation` whose storage it copies, because flushing a different
/// server at the same address would prove nothing. Loki and Mimir ignore that parameter, so a verified flush returns a different status.
pub async fn flush(_: Administrator, State(context): State<Context>, params: Params) -> HttpResult {
    let expected = params.get("installation");
    if !expected.is_empty() && context.cluster().installation().await?.as_deref() != Some(expected) {
        let text = "this server belongs to another installation, so nothing was flushed";
        return Err(HttpError::new(StatusCode::CONFLICT, text.to_owned()));
    }
    context.flush(None).await?;
    Ok(if expected.is_empty() { no_content() } else { "flushed\n".into_response() })
}

/// `POST /flush/tenant`: moves the data of one tenant into blocks.
pub async fn flush_tenant(State(context): State<Context>, tenants: Tenants) -> HttpResult {
    context.flush(Some(tenants.single()?)).await?;
    Ok(no_content())
}

/// `POST /compact`: compacts small blocks until none are left.
pub async fn compact(_: Administrator, State(context): State<Context>) -> HttpResult {
    for signal in Signal::ALL {
        context.stores()[signal].operate.compact().await?;
    }
    Ok(no_content())
}

fn no_content() -> Response {
    StatusCode::NO_CONTENT.into_response()
}
