//! Endpoints that change something: the permission that they need, and their entries in the audit log.

use crate::client_address::client_of;
use crate::context::Context;
use crate::tenant::{RequiredPermission, Tenants};
use auth::audit::{AuditEntry, Change};
use auth::token::{Permission, Token};
use axum::Extension;
use axum::extract::{OriginalUri, Request, State};
use axum::middleware::Next;
use axum::response::Response;
use dashboards::Author;
use http::Method;
use http::request::Parts;
use std::sync::Arc;

/// Middleware of endpoints that change something: sets the permission that requests other than GET need, and writes an entry about those
/// that succeed.
pub async fn record(State(permission): State<Permission>, mut request: Request, next: Next) -> Response {
    request.extensions_mut().insert(RequiredPermission(permission));
    let changes = !matches!(*request.method(), Method::GET | Method::HEAD);
    let context = request.extensions().get::<Context>().filter(|_| changes).cloned();
    let Some((context, audit)) =
        context.and_then(|context| Some((context.clone(), context.access().audit.clone()?)))
    else {
        return next.run(request).await;
    };
    let (parts, body) = request.into_parts();
    let entry = entry(&parts, &context, permission);
    let mut response = next.run(Request::from_parts(parts, body)).await;
    if response.status().is_success() {
        let details = response.extensions_mut().remove::<Change>().map(|change| change.0).unwrap_or_default();
        audit.write(AuditEntry { details, ..entry }).await;
    }
    response
}

fn entry(request: &Parts, context: &Context, permission: Permission) -> AuditEntry {
    let uri = request.extensions.get::<OriginalUri>().map_or(&request.uri, |uri| &uri.0);
    let is_of_server = permission == Permission::Admin;
    let tenants = if is_of_server { None } else { Tenants::named_by(request, context).ok() };
    let token = request.extensions.get::<Arc<Token>>();
    AuditEntry {
        kind: match permission {
            Permission::Admin if uri.path().contains("/trefoil/api/v1/tokens") => "tokens",
            Permission::Admin => "server",
            permission => permission.name(),
        },
        by: token.map(|token| token.name.clone()).unwrap_or_default(),
        client: client_of(request),
        tenant: tenants.map(|tenants| tenants.to_string()).unwrap_or_default(),
        request: format!("{} {}", request.method, uri.path()),
        ..AuditEntry::default()
    }
}

/// The holder of `token`, as the author of a version of a dashboard.
pub fn author_of(token: Option<Extension<Arc<Token>>>, message: &str) -> Author {
    let by = token.map(|token| token.0.name.clone()).unwrap_or_default();
    Author { by, message: message.to_owned() }
}
