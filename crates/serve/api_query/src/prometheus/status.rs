//! `status/…`: the configuration, flags and runtime information that clients expect from Prometheus.

use crate::prometheus::success;
use api_common::context::{ConfigMode, Context};
use api_common::error::HttpResult;
use api_common::tenant::Administrator;
use axum::extract::State;
use axum::response::Response;
use model::time::rfc3339;
use serde_json::json;

/// Returns the configuration as YAML: with Prometheus' keys if the server runs with a file of Prometheus, like `/config` otherwise.
pub async fn config(_: Administrator, State(context): State<Context>) -> Response {
    success(&json!({"yaml": (context.process().config_text)(ConfigMode::Prometheus)}))
}

/// Returns the flags of the process.
pub async fn flags(_: Administrator, State(context): State<Context>) -> Response {
    success(&json!(context.process().flags))
}

/// Returns properties of the running process. Host name and working directory are empty for all but administrators, because clients
/// expect both fields.
pub async fn runtime_info(
    administrator: HttpResult<Administrator>,
    State(context): State<Context>,
) -> Response {
    let import = context.services().prometheus_import.as_ref().filter(|_| administrator.is_ok());
    let (directory, host) = match administrator {
        Ok(Administrator) => (std::env::current_dir().unwrap_or_default(), base::platform::host_name()),
        Err(_) => Default::default(),
    };
    let start_ns = context.process().start_ns;
    let reload = context.services().lifecycle.as_ref().map(|lifecycle| lifecycle.last_reload());
    let (is_successful, reload_ns) = reload.unwrap_or((true, start_ns));
    let config = context.retention_config();
    let retention = config.limits_config.compactor_blocks_retention_period;
    let size = config.compactor.blocks_retention_size;
    let limits =
        [(!retention.is_zero()).then(|| retention.prometheus_text()), (size.0 > 0).then(|| size.to_string())];
    let limits: Vec<String> = limits.into_iter().flatten().collect();
    let is_limited = config.compactor.retention_enabled;
    let mut info = json!({
        "startTime": rfc3339(start_ns),
        "CWD": directory.to_string_lossy(),
        "hostname": host,
        "serverTime": rfc3339(context.clock().now_ns()),
        "reloadConfigSuccess": is_successful,
        "lastConfigTime": rfc3339(reload_ns),
        "corruptionCount": 0,
        "goroutineCount": 0,
        "GOMAXPROCS": context.pool().threads(),
        "GOMEMLIMIT": 0,
        "GOGC": "",
        "GODEBUG": "",
        "storageRetention": if is_limited { limits.join(" or ") } else { String::new() },
    });
    if let Some(status) = import {
        info["import"] = json!(*status.borrow());
    }
    success(&info)
}

/// Returns the progress of the WAL replay. The replay is always complete by the time a client can call this.
pub async fn wal_replay(_: Administrator) -> Response {
    success(&json!({"min": 0, "max": 0, "current": 0}))
}

/// `GET /-/healthy`
pub async fn healthy() -> &'static str {
    "Prometheus Server is Healthy.\n"
}
