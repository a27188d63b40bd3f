//! Pushes of data that were written long ago, as `trefoil load` and `trefoil import` send them.

use crate::context::Context;
use http::HeaderMap;
use model::Tenant;

/// Header of such pushes, with the value `true`.
const HEADER: &str = "x-trefoil-backfill";

/// Whether a push with `headers` may have data of any age and rate.
pub(super) fn is_backfill(context: &Context, tenant: &Tenant, headers: &HeaderMap) -> bool {
    headers.get(HEADER).is_some_and(|value| value.as_bytes() == b"true")
        && context.pushes().allows_backfill(tenant)
}
