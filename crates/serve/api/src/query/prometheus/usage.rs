//! `user_stats` and `all_user_stats` of Mimir: series and samples per second of tenants.

use crate::context::Context;
use crate::error::HttpResult;
use crate::query::{QueryRequest, json_response};
use crate::tenant::Administrator;
use axum::extract::State;
use base::unit::HOUR_NS;
use model::{Completeness, Signal, StreamQuery, Tenant, TimeRange};
use serde_json::{Value, json};

/// Returns the usage of the tenant. Series of the last hour count.
pub async fn of_tenant(request: QueryRequest) -> HttpResult {
    let usage = usage(&request.context, request.tenants.single()?, request.now_ns).await?;
    Ok(json_response(usage.to_string().into_bytes()))
}

/// Returns the usage of all tenants that have sent samples to this process lately.
pub async fn of_all(_: Administrator, State(context): State<Context>) -> HttpResult {
    let now_ns = context.clock().now_ns();
    let mut all = Vec::new();
    for tenant in context.admission().sample_usage.tenants(now_ns) {
        let mut usage = usage(&context, &tenant, now_ns).await?;
        usage["userID"] = tenant.as_str().into();
        all.push(usage);
    }
    Ok(json_response(Value::from(all).to_string().into_bytes()))
}

async fn usage(context: &Context, tenant: &Tenant, now_ns: i64) -> base::Result<Value> {
    let query = StreamQuery {
        tenant: tenant.clone(),
        signal: Signal::Sample,
        range: TimeRange::new(now_ns.saturating_sub(HOUR_NS), now_ns.saturating_add(1)),
        matchers: Vec::new(),
        completeness: Completeness::REQUIRED,
        budget: context.query_memory().clone(),
    };
    let series = context.stores().metrics.select.streams(query).await?.len();
    let rate = context.admission().sample_usage.rate(tenant, now_ns);
    Ok(json!({"ingestionRate": rate, "numSeries": series, "APIIngestionRate": rate, "RuleIngestionRate": 0}))
}
