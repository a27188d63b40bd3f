//! Flush and compaction on demand. Both wait until the work is done.

use crate::context::Context;
use crate::error::HttpResult;
use crate::tenant::{Administrator, Tenants};
use axum::extract::State;
use axum::response::{IntoResponse as _, Response};
use http::StatusCode;
use model::{Signal, Tenant};

/// `/flush`: moves all data in memory into blocks.
pub async fn flush(_: Administrator, State(context): State<Context>) -> HttpResult {
    flush_stores(&context, None).await
}

/// `POST /flush/tenant`: moves the data of one tenant into blocks.
pub async fn flush_tenant(State(context): State<Context>, tenants: Tenants) -> HttpResult {
    flush_stores(&context, Some(tenants.single()?)).await
}

async fn flush_stores(context: &Context, tenant: Option<&Tenant>) -> HttpResult {
    let flushes = Signal::ALL.map(|signal| context.stores()[signal].operate.flush(tenant.cloned()));
    // An error in one store does not end the flush of the others.
    let results = futures_util::future::join_all(flushes).await;
    results.into_iter().collect::<base::Result<()>>()?;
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
