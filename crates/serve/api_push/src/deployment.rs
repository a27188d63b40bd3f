//! `POST /trefoil/api/v1/deployments`: records that a service has started to run a version. Each deployment is stored as a log line with
//! its own labels, so it gets the same tenancy, replication and retention as logs.

use alert_analysis::service::deployments::{EVENT, EVENT_LABEL, VERSION_LABEL};
use api_common::context::Context;
use api_common::error::{HttpError, HttpResult};
use api_common::tenant::Tenants;
use axum::body::Bytes;
use axum::extract::State;
use axum::response::IntoResponse as _;
use base::unit::MS_NS;
use http::StatusCode;
use model::Signal;
use serde::Deserialize;
use std::collections::BTreeMap;
use wire::port::{BodyFormat, MessageFormat};

/// Body of a request.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct Report {
    service: String,
    version: String,
    /// Time of the deployment in Unix milliseconds; defaults to now.
    time_ms: Option<i64>,
    #[serde(default)]
    text: String,
    /// Further labels, such as those by which access policies choose data.
    #[serde(default)]
    labels: BTreeMap<String, String>,
}

/// Stores the deployment in the body.
pub async fn report(State(context): State<Context>, tenants: Tenants, body: Bytes) -> HttpResult {
    let example = r#"{"service": "cart", "version": "1.9.0"}"#;
    let text = String::from_utf8_lossy(&body);
    let report: Report = model::json::from_str(&text).map_err(|error| {
        HttpError::bad_request(format!("a deployment is JSON such as {example}: {error}"))
    })?;
    if report.service.is_empty() || report.version.is_empty() {
        return Err(HttpError::bad_request(format!(
            "service and version must not be empty, as in {example}"
        )));
    }
    let now_ns = context.clock().now_ns();
    let time_ns = report.time_ms.map_or(now_ns, |ms| ms.saturating_mul(MS_NS));
    let text = if report.text.is_empty() { format!("version {}", report.version) } else { report.text };
    let mut labels = report.labels;
    let fixed =
        [("service_name", report.service), (VERSION_LABEL, report.version), (EVENT_LABEL, EVENT.to_owned())];
    labels.extend(fixed.map(|(name, value)| (name.to_owned(), value)));
    let push = serde_json::json!({"streams": [{"stream": labels, "values": [[time_ns.to_string(), text]]}]});
    let format = BodyFormat { compression: None, message: MessageFormat::LokiJson };
    let tenant = tenants.single()?;
    let outcome = async {
        let body = push_pipeline::body::complete(context.pushes(), push.to_string().into())?;
        push_pipeline::store(context.pushes(), Signal::Line, tenant, format, body).await
    };
    match outcome.await.map_or_else(Some, |outcome| outcome.error) {
        None => Ok(StatusCode::NO_CONTENT.into_response()),
        Some(error) => Err(HttpError::new(error.status, error.message())),
    }
}
