//! `/trefoil/api/v1/agents`: the agents that report to this server, and configurations for them.

use crate::context::Context;
use crate::error::{HttpError, HttpResult};
use crate::query::json_of;
use crate::tenant::{Tenants, TokenHolder};
use axum::body::Body;
use axum::extract::{Path, State};
use axum::response::IntoResponse as _;
use base::unit::MS_NS;
use fleet::detail::check_not_deleted;
use http::{StatusCode, header};
use wire::agents::{AgentReport, ReportAnswer};

/// Largest report.
const REPORT_BYTES_MAX: usize = 32 << 10;

/// Takes the report of an agent, and answers with the requests for its detail.
pub async fn report(State(context): State<Context>, tenants: Tenants, body: Body) -> HttpResult {
    let too_large = |_| {
        let text = format!("the report of an agent has {REPORT_BYTES_MAX} bytes at most");
        HttpError::new(StatusCode::PAYLOAD_TOO_LARGE, text)
    };
    let body = axum::body::to_bytes(body, REPORT_BYTES_MAX).await.map_err(too_large)?;
    let mut report: AgentReport = serde_json::from_slice(&body)
        .map_err(|error| HttpError::bad_request(format!("this is not the report of an agent: {error}")))?;
    if report.name.is_empty() {
        return Err(HttpError::bad_request("the report of an agent needs a name"));
    }
    let (tenant, name, detail) = (tenants.single()?, report.name.clone(), report.detail.take());
    if !report.is_only_detail {
        context.agents().add(tenant, report, now_ms(&context));
    }
    let mut detail = match context.services().detail.as_ref().zip(detail) {
        Some((requests, report)) => requests.take_report(tenant, &name, report).await?,
        None => Vec::new(),
    };
    // Alerts ask without this check, and rows may have been deleted since a request was made.
    detail.retain(|open| {
        check_not_deleted(
            context.services().deletes.as_deref(),
            tenant,
            &open.selector,
            (open.start_ms, open.end_ms),
        )
        .is_ok()
    });
    if detail.is_empty() {
        Ok(StatusCode::NO_CONTENT.into_response())
    } else {
        json_of(&ReportAnswer { detail })
    }
}

/// Returns the agents that have reported within a day.
pub async fn list(State(context): State<Context>, tenants: Tenants) -> HttpResult {
    let list = context.agents().list(tenants.all(), now_ms(&context));
    json_of(&list)
}

/// Returns a configuration from a file of the operator.
pub async fn configuration(
    State(context): State<Context>,
    _: TokenHolder,
    Path(name): Path<String>,
) -> HttpResult {
    let directory = &context.config().trefoil.agents_directory;
    let missing = |text: String| HttpError::new(StatusCode::NOT_FOUND, text);
    if directory.is_empty() {
        let text = "this server has no configurations for agents; set trefoil.agents_directory";
        return Err(missing(text.to_owned()));
    }
    // Other names could leave the directory.
    let is_name = !name.starts_with('.') && !name.contains(['/', '\\', '\0']);
    let file = std::path::Path::new(directory).join(format!("{name}.yaml"));
    match is_name.then(|| std::fs::read(file)) {
        Some(Ok(text)) => Ok(([(header::CONTENT_TYPE, "application/yaml")], text).into_response()),
        _ => Err(missing(format!("there is no configuration {name:?} for agents"))),
    }
}

fn now_ms(context: &Context) -> i64 {
    context.clock().now_ns() / MS_NS
}
