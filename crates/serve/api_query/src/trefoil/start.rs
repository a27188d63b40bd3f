//! `/trefoil/api/v1/start`: all that the UI must know before its first paint.

use api_common::context::Context;
use api_common::error::{HttpError, HttpResult};
use api_common::missing_data::MissingData;
use api_common::response::json_of;
use api_common::tenant::{Tenants, tenant_source};
use auth::Principal;
use axum::Extension;
use axum::extract::State;
use base::ByteBudget;
use base::unit::{DAY_NS, HOUR_NS};
use futures_util::StreamExt as _;
use http::StatusCode;
use label_access::Policy;
use model::{Direction, Projection, Selection, Signal, Tenant, TimeRange};
use serde::Serialize;
use std::sync::Arc;

/// How far back to search for data, in nanoseconds. This bounds the work for a tenant that has no data.
const LOOKBACK_NS: i64 = 30 * DAY_NS;

/// How far into the future to search, in nanoseconds, to find data from senders whose clocks are ahead.
const AHEAD_NS: i64 = HOUR_NS;

/// Body of the response.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct StartResponse<'a> {
    version: &'a str,
    /// Whether requests must name a tenant.
    tenant_required: bool,
    /// Maximum number of lines in one answer.
    lines_max: u64,
    /// The features that this server provides.
    features: Vec<&'static str>,
    newest_ns: NewestRows,
    /// The incident file that this server is serving, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    incident: Option<incident_file::Manifest>,
    /// Reasons why newer data may exist.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
}

/// Timestamp of a recent row for each signal, or `None` if there is no data. It is a string because JavaScript numbers cannot represent
/// such large integers.
#[derive(Default, Serialize)]
struct NewestRows {
    logs: Option<String>,
    metrics: Option<String>,
    traces: Option<String>,
}

/// Returns the UI's startup data. It also responds without a tenant, because this is how the UI learns that it must ask the user for one.
pub async fn start(
    State(context): State<Context>,
    missing: MissingData,
    principal: Option<Extension<Arc<Principal>>>,
    tenants: Result<Tenants, HttpError>,
) -> HttpResult {
    let principal = principal.as_deref().map(Arc::as_ref);
    let tenant = match &tenants {
        Ok(tenants) => tenants.all().first().map(|tenant| (tenant, tenants.policy(tenant))),
        Err(error) if error.status() == StatusCode::UNAUTHORIZED => None,
        Err(error) => return Err(HttpError::new(error.status(), error.text())),
    };
    let mut newest_ns = NewestRows::default();
    if let Some(tenant) = tenant {
        let (logs, metrics, traces) = tokio::join!(
            newest_row(&context, &missing, tenant, Signal::Line),
            newest_row(&context, &missing, tenant, Signal::Sample),
            newest_row(&context, &missing, tenant, Signal::Span),
        );
        newest_ns = NewestRows { logs: logs?, metrics: metrics?, traces: traces? };
    }
    let mut features = Vec::new();
    if context.config().pattern_ingester.enabled {
        features.push("patterns");
    }
    if context.services().rules.is_some() {
        features.push("alerts");
    }
    if context.services().dashboards.is_some() {
        features.push("documents");
    }
    let response = StartResponse {
        version: &context.process().build.version,
        // A token says to which tenant it belongs.
        tenant_required: tenant_source(principal, &context) == config::TenantSource::Header,
        lines_max: context.reloaded_config().limits_config.max_entries_limit_per_query as u64,
        features,
        newest_ns,
        // The findings are large, and have their own endpoint.
        incident: context
            .services()
            .incidents
            .opened
            .as_deref()
            .map(|manifest| incident_file::Manifest { diagnosis: String::new(), ..manifest.clone() }),
        warnings: missing.tell(),
    };
    json_of(&response)
}

/// Time of one of the newest rows. Runs come only roughly in the order of time, so a few rows may be newer.
async fn newest_row(
    context: &Context,
    missing: &MissingData,
    (tenant, policy): (&Tenant, &Policy),
    signal: Signal,
) -> HttpResult<Option<String>> {
    let now_ns = context.clock().now_ns();
    let range = TimeRange::new(now_ns.saturating_sub(LOOKBACK_NS), now_ns.saturating_add(AHEAD_NS));
    let budget = ByteBudget::new("query", context.limits()(tenant).max_query_memory.0);
    let selection = Selection {
        projection: Projection { body: false, metadata: false },
        direction: Direction::Backward,
        limit_hint: Some(1),
        row_limit: Some(1),
        completeness: missing.completeness(),
        ..Selection::new(tenant.clone(), signal, range, budget)
    };
    let mut runs = context.stores()[signal].select(policy, context.pool()).select(selection);
    let mut newest_ns = None;
    while let Some(run) = runs.next().await.transpose()? {
        newest_ns = newest_ns.max(run.rows.ts_ns().last().copied());
        // Selectors may split the selection, and the first part that answers may have only old rows.
        if policy.selectors().is_empty() || newest_ns >= Some(run.bound_ns) {
            break;
        }
    }
    Ok(newest_ns.map(|ns| ns.to_string()))
}
