//! Shared by all endpoints that create delete requests: determines a request's time range, and runs its dry run.

use api_common::context::Context;
use api_common::error::{HttpError, HttpResult};
use api_common::params::Params;
use api_common::tenant::Tenants;
use auth::audit::Change;
use auth::token::Permission;
use axum::response::IntoResponse as _;
use axum::{Extension, Json};
use deletion::deletes::preview::{DryRun, MatchingRows, READ_BYTES_MAX, TIMEOUT};
use http::StatusCode;
use label_access::Policy;
use model::{Select, Signal, StreamQuery, Tenant, TimeRange};
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;

/// Time for finding the newest stored row of a signal.
const NEWEST_ROW_TIMEOUT: Duration = Duration::from_secs(5);

/// Ends `range` at the present, or after the newest stored row if a sender's clock is ahead. An open end would keep later imports
/// from ever storing a matching row.
pub async fn stored_part(
    context: &Context,
    tenant: &Tenant,
    queries: &[(Signal, &str)],
    range: TimeRange,
) -> TimeRange {
    let now_ns = context.clock().now_ns();
    let future = TimeRange::new(now_ns.saturating_add(1), range.end_ns);
    let mut newest_ns = now_ns;
    for signal in Signal::ALL {
        if future.start_ns >= future.end_ns || queries.iter().all(|(other, _)| *other != signal) {
            continue;
        }
        let query = StreamQuery::new(
            tenant.clone(),
            signal,
            future,
            context.request_resources(tenant).memory.clone(),
        );
        let store = all_rows(context, signal);
        let stored_ns = match tokio::time::timeout(NEWEST_ROW_TIMEOUT, store.streams(query)).await {
            Ok(Ok(streams)) => streams.iter().flat_map(|stream| &stream.runs).map(|run| run.max_ns).max(),
            // A delete request must also work during an outage. Then assume the latest timestamp that
            // admission would accept.
            _ => Some(now_ns.saturating_add(context.limits()(tenant).creation_grace_period.ns())),
        };
        newest_ns = newest_ns.max(stored_ns.unwrap_or(now_ns));
    }
    TimeRange::new(range.start_ns, range.end_ns.min(newest_ns.saturating_add(1)))
}

/// Warns if an end of `range` may lie in downsampled or aggregated metrics. A delete request removes only stored samples, and
/// queries reconstruct further samples between them.
pub fn inexact_range_warning(
    context: &Context,
    tenant: &Tenant,
    queries: &[(Signal, &str)],
    range: TimeRange,
) -> Option<String> {
    let limits = context.limits()(tenant);
    let of_downsampling = limits.downsampling.iter().map(|rule| rule.after.ns());
    let after_ns =
        of_downsampling.chain(limits.label_aggregation.iter().map(|rule| rule.after.ns())).min()?;
    let thinned_ns = 1..context.clock().now_ns().saturating_sub(after_ns);
    let is_inexact = queries.iter().any(|(signal, _)| signal.has_floats())
        && (thinned_ns.contains(&range.start_ns) || thinned_ns.contains(&range.end_ns));
    is_inexact.then(|| {
        "in downsampled or aggregated metrics, start and end are exact only to the interval of the rule, so a shorter range may delete \
         nothing; check the result with a query"
            .to_owned()
    })
}

fn all_rows(context: &Context, signal: Signal) -> Arc<dyn Select> {
    context.stores()[signal].select_with_own_streams(&Policy::unrestricted(), context.pool())
}

/// Whether `params` ask for a dry run.
///
/// # Errors
/// 400 for any value other than `true` and `false`, including an empty one, because a caller who sends the parameter may not intend to
/// delete.
pub fn is_dry_run(params: &Params) -> HttpResult<bool> {
    match params.all("dry_run").find(|value| !["true", "false"].contains(value)) {
        Some(_) => Err(HttpError::bad_request("dry_run must be true or false; nothing was deleted")),
        None => Ok(params.all("dry_run").any(|value| value == "true")),
    }
}

/// Answers a dry run of `queries`, which come from the client, after checking that it may read the rows.
///
/// # Errors
/// 403 unless the caller may read all rows: the count tells whether a row with a guessed text exists. Errors of [`count`].
pub async fn dry_run(
    context: &Context,
    tenants: &Tenants,
    queries: &[(Signal, &str)],
    range: TimeRange,
) -> HttpResult {
    let tenant = tenants.single()?;
    let scope = tenants.principal().map(|principal| principal.scope(tenant, Permission::Read));
    // The outer `Option` is `None` for a request without credentials, and the inner one if the caller may not
    // read this tenant.
    if scope.is_some_and(|scope| !scope.is_some_and(|scope| scope.policy.is_unrestricted())) {
        let text = "a dry run also needs the permission read for all data of the tenant";
        return Err(HttpError::new(StatusCode::FORBIDDEN, text));
    }
    count(context, tenant, queries, range).await
}

/// Answers with the rows that a request for `queries` would delete.
///
/// # Errors
/// 400 for an invalid query, and errors of the stores.
pub async fn count(
    context: &Context,
    tenant: &Tenant,
    queries: &[(Signal, &str)],
    range: TimeRange,
) -> HttpResult {
    let dry_run = DryRun {
        tenant: tenant.clone(),
        range,
        budget: context.request_resources(tenant).memory.clone(),
        pool: context.pool().clone(),
        read_bytes_max: READ_BYTES_MAX,
    };
    let store_of = |signal| all_rows(context, signal);
    let counts = dry_run.count(queries, &store_of).await?;
    let body = Json(counts_json(queries, &counts, inexact_range_warning(context, tenant, queries, range)));
    Ok((Extension(Change("dry run; nothing was deleted".to_owned())), body).into_response())
}

fn counts_json(queries: &[(Signal, &str)], counts: &[MatchingRows], inexact: Option<String>) -> Value {
    let selection = |((signal, query), count): (&(Signal, &str), &MatchingRows)| json!({"signal": signal.name(), "query": query, "rows": count.rows, "streams": count.streams, "truncated": count.is_cut});
    let warning = counts.iter().any(|count| count.is_cut).then(|| {
        format!(
            "the request would delete at least these rows: a dry run reads at most {READ_BYTES_MAX} bytes for each selection, and \
             ends after {} s; count shorter ranges with start and end",
            TIMEOUT.as_secs()
        )
    });
    let selections: Vec<Value> = queries.iter().zip(counts).map(selection).collect();
    json!({"dry_run": true, "selections": selections, "warnings": Vec::from_iter(warning.into_iter().chain(inexact))})
}
