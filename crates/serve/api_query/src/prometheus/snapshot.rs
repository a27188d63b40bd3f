//! `admin/tsdb/snapshot`: copies all samples to a folder of the server.

use crate::prometheus::success;
use api_common::context::Context;
use api_common::error::HttpResult;
use api_common::params::Params;
use api_common::tenant::{Administrator, Tenants};
use api_common::unanswered::Delivery;
use axum::Extension;
use axum::extract::State;
use serde_json::json;
use std::path::Path;

/// Folder of the snapshots below the data directory, as in Prometheus.
const FOLDER: &str = "snapshots";

/// Snapshots the tenant's metrics, and returns the name of the new folder. With `skip_head`, samples that are not yet in a block are
/// omitted.
pub async fn create(
    _: Administrator,
    State(context): State<Context>,
    tenants: Tenants,
    Extension(delivery): Extension<Delivery>,
    params: Params,
) -> HttpResult {
    let tenant = tenants.single()?;
    let operate = &context.stores().metrics.operate;
    let now_ns = context.clock().now_ns();
    let mut time = model::time::rfc3339(now_ns);
    time.truncate("2026-01-01T00:00:00".len());
    time.retain(|c| !"-:".contains(c));
    // A retry waits for the copy whose client has given up, and then only brings its folder up to date.
    let new = format!("{time}Z-{now_ns:016x}");
    let name = context.unanswered().names.choose(&delivery, (FOLDER, tenant), new, now_ns).await;
    if params.get("skip_head") != "true" {
        operate.flush(Some(tenant.clone())).await?;
    }
    let folder = Path::new(&context.config().common.path_prefix).join(FOLDER).join(&*name);
    operate.snapshot(tenant.clone(), folder).await?;
    Ok(success(&json!({"name": *name})))
}
