//! Entries in the audit log about requests that change something, and about exports and queries.

use api_common::client_address::client_of;
use api_common::context::Context;
use api_common::error::HttpError;
use api_common::params::ParamsSummary;
use api_common::tenant::Tenants;
use auth::Principal;
use auth::audit::{AuditEntry, Change};
use auth::token::Permission;
use axum::extract::{OriginalUri, Request};
use axum::response::{IntoResponse as _, Response};
use http::StatusCode;
use http::request::Parts;
use model::BoxFuture;
use std::sync::Arc;

/// Runs a change to completion and writes the audit `entry`, unless the request was rejected. It runs as a separate task, because otherwise
/// a client could disconnect between the change and its entry.
pub async fn finish(
    change: BoxFuture<'static, Response>,
    entry: Option<AuditEntry>,
    context: &Context,
) -> Response {
    let audit = context.access().audit.clone();
    let task = base::task::spawn_job("change", async move {
        let mut response = change.await;
        let status = response.status();
        if let Some((audit, entry)) = audit.zip(entry).filter(|_| !status.is_client_error()) {
            let details = match response.extensions_mut().remove::<Change>() {
                Some(Change(details)) => details,
                None if status.is_server_error() => {
                    format!("failed with status {}, and may have taken effect", status.as_u16())
                }
                None => String::new(),
            };
            audit.write(AuditEntry { details, ..entry }).await;
        }
        response
    });
    let failed = |_| HttpError::from(base::Error::bug("the request has ended with a panic")).into_response();
    task.await.unwrap_or_else(failed)
}

/// Builds an audit entry of `kind` for `request`, which requires `permission`.
pub fn entry(request: &Parts, context: &Context, kind: &'static str, permission: Permission) -> AuditEntry {
    let uri = request.extensions.get::<OriginalUri>().map_or(&request.uri, |uri| &uri.0);
    let is_of_server = permission == Permission::Admin;
    let tenants = if is_of_server { None } else { Tenants::named_by(request, context).ok() };
    let principal = request.extensions.get::<Arc<Principal>>();
    AuditEntry {
        client: client_of(request),
        tenant: tenants.map(|tenants| tenants.to_string()).unwrap_or_default(),
        request: format!("{} {}", request.method, uri.path()),
        ..AuditEntry::new(kind, principal.map(Arc::as_ref))
    }
}

/// Request extension that marks a route as reading data, and says when that read is audited.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DataRead {
    /// Audited with `trefoil.audit_queries`.
    Query,
    /// Always audited.
    Export,
}

/// Handles a read-only request, and writes an audit entry if its route asks for one. The entry is written before the client receives any
/// data.
pub fn read(
    request: Request,
    context: &Context,
    answer: impl FnOnce(Request) -> BoxFuture<'static, Response>,
) -> BoxFuture<'static, Response> {
    let kind = match request.extensions().get::<DataRead>() {
        Some(DataRead::Export) => "export",
        Some(DataRead::Query) if context.config().trefoil.audit_queries => "query",
        _ => return answer(request),
    };
    let Some(audit) = context.access().audit.clone() else { return answer(request) };
    let (mut parts, body) = request.into_parts();
    let entry = entry(&parts, context, kind, Permission::Read);
    let summary = ParamsSummary::default();
    parts.extensions.insert(summary.clone());
    let response = answer(Request::from_parts(parts, body));
    Box::pin(async move {
        let response = response.await;
        if !matches!(response.status(), StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN) {
            let status = Some(response.status().as_u16());
            audit.write(AuditEntry { details: summary.text(), status, ..entry }).await;
        }
        response
    })
}
