//! Pushes of data that were written long ago, as `trefoil load` and `trefoil import` send them.

use crate::context::Context;
use http::HeaderMap;
use model::Tenant;

/// Header of such pushes, with the value `true`.
const HEADER: &str = "x-trefoil-backfill";

/// Whether a push with `headers` may have data of any age and rate.
pub(super) fn is_backfill(context: &Context, tenant: &Tenant, headers: &HeaderMap) -> bool {
    headers.get(HEADER).is_some_and(|value| value.as_bytes() == b"true") && allows_backfill(context, tenant)
}

/// Whether a tenant may load old data without limits on age and rate. Where several tenants share a server, one could take the
/// share of the others.
pub(super) fn allows_backfill(context: &Context, tenant: &Tenant) -> bool {
    match context.limits()(tenant).backfill.as_str() {
        "always" => true,
        "single-tenant" => !context.access().tenancy.has_several(),
        _ => false,
    }
}
