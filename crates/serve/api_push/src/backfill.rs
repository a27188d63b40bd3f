//! Backfill pushes, which carry old data. `trefoil load` and `trefoil import` send them.

use api_common::context::Context;
use auth::Principal;
use auth::token::{Permission, TokenFile, credentials};
use http::request::Parts;
use model::Tenant;
use std::sync::Arc;

/// Header of such pushes, with the value `true`.
const HEADER: &str = "x-trefoil-backfill";

/// Whether `request` is a permitted backfill push, which is exempt from the age and rate limits.
pub(super) async fn is_backfill(context: &Context, tenant: &Tenant, request: &Parts) -> bool {
    request.headers.get(HEADER).is_some_and(|value| value.as_bytes() == b"true")
        && is_allowed(context, tenant, Some(request)).await
}

/// Whether the limits of `tenant` allow backfill, either for all senders or for the sender of `request`.
pub(super) async fn is_allowed(context: &Context, tenant: &Tenant, request: Option<&Parts>) -> bool {
    if context.pushes().allows_backfill(tenant) {
        return true;
    }
    let Some(request) = request.filter(|_| context.limits()(tenant).backfill != "never") else {
        return false;
    };
    match request.extensions.get::<Arc<Principal>>() {
        Some(principal) => principal.administers_server(),
        None => has_admin_token(context, request).await,
    }
}

/// A server that requires no tokens treats every sender as an administrator. Backfill is stricter: it needs an admin token from the token
/// file.
async fn has_admin_token(context: &Context, request: &Parts) -> bool {
    let Some((_, secret)) =
        credentials(&request.headers).filter(|(_, secret)| secret.starts_with(base::secret::PREFIX))
    else {
        return false;
    };
    let file = TokenFile::new(context.config().token_file());
    let now_ns = context.clock().now_ns();
    let token = base::task::run_blocking(move || file.find(&secret, now_ns)).await;
    token.is_ok_and(|token| token.is_some_and(|token| token.permissions.permit(Permission::Admin)))
}
