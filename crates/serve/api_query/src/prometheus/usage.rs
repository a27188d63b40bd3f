//! `user_stats` and `all_user_stats` of Mimir: series and samples per second of tenants.

use crate::QueryRequest;
use api_common::context::Context;
use api_common::error::HttpResult;
use api_common::response::json_response;
use api_common::tenant::Administrator;
use axum::extract::State;
use base::unit::{HOUR_NS, SECOND_NS};
use label_access::Policy;
use model::{Completeness, RunStats, Signal, StreamQuery, StreamStats, Tenant, TimeRange};
use serde_json::{Value, json};

/// Returns the usage of the tenant. Series of the last hour count.
pub async fn of_tenant(request: QueryRequest) -> HttpResult {
    let tenant = request.tenants.single()?;
    let usage = usage(&request.context, tenant, request.tenants.policy(tenant), request.now_ns).await?;
    Ok(json_response(usage.to_string().into_bytes()))
}

/// Returns the usage of all tenants that have sent samples to this process lately.
pub async fn of_all(_: Administrator, State(context): State<Context>) -> HttpResult {
    let now_ns = context.clock().now_ns();
    let mut all = Vec::new();
    for tenant in context.admission().sample_usage.tenants(now_ns) {
        let mut usage = usage(&context, &tenant, &Policy::unrestricted(), now_ns).await?;
        usage["userID"] = tenant.as_str().into();
        all.push(usage);
    }
    Ok(json_response(Value::from(all).to_string().into_bytes()))
}

async fn usage(context: &Context, tenant: &Tenant, policy: &Policy, now_ns: i64) -> base::Result<Value> {
    let query = StreamQuery {
        tenant: tenant.clone(),
        signal: Signal::Sample,
        range: TimeRange::new(now_ns.saturating_sub(HOUR_NS), now_ns.saturating_add(1)),
        matchers: Vec::new(),
        completeness: Completeness::REQUIRED,
        budget: context.query_memory().clone(),
        arrived_within_ns: None,
        keeps_runs: false,
    };
    let series = context.stores().metrics.select(policy, context.pool()).streams(query).await?;
    let rate = match policy.selectors() {
        [] => context.admission().sample_usage.rate(tenant, now_ns),
        _ => stored_rate(&series, now_ns),
    };
    Ok(
        json!({"ingestionRate": rate, "numSeries": series.len(), "APIIngestionRate": rate, "RuleIngestionRate": 0}),
    )
}

/// Estimates the samples per second of `series` in the last hour, assuming that each run's samples are evenly
/// spaced. Readers with selectors need this, because admission counts only whole tenants.
fn stored_rate(series: &[StreamStats], now_ns: i64) -> f64 {
    let recent_rows = |run: &RunStats| {
        let since = |start_ns: i64| run.max_ns.saturating_sub(start_ns).max(1) as f64;
        (run.rows as f64 * (since(now_ns - HOUR_NS) / since(run.min_ns)).min(1.0)) as u64
    };
    series.iter().flat_map(|stats| &stats.runs).map(recent_rows).sum::<u64>() as f64
        / (HOUR_NS / SECOND_NS) as f64
}
