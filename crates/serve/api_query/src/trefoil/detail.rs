//! `/trefoil/api/v1/detail`: asks agents for the debug lines and unsampled spans on their disks.

use crate::QueryRequest;
use api_common::context::Context;
use api_common::error::{HttpError, HttpResult};
use api_common::params::Params;
use api_common::response::json_of;
use api_common::tenant::Tenants;
use axum::extract::State;
use base::unit::MS_NS;
use base::{Error, ErrorKind};
use deletion::deletes::compile_in_turn;
use fleet::detail::{DetailRequests, RANGE_MS, canonical, check_not_deleted, for_query};
use http::StatusCode;
use label_access::{HiddenFields, Policy};
use model::time::rfc3339;
use model::{Tenant, TimeRange};
use std::time::Duration;
use wire::agents::DetailOrigin;

/// Maximum time by which requesting detail may delay a query's response.
const QUERY_DELAY_MAX: Duration = Duration::from_secs(2);

fn requests(context: &Context) -> HttpResult<&DetailRequests> {
    let missing = || HttpError::new(StatusCode::NOT_FOUND, "this process takes no requests for detail");
    context.services().detail.as_deref().ok_or_else(missing)
}

/// Returns the open requests, with what agents have sent for them.
pub async fn list(State(context): State<Context>, tenants: Tenants) -> HttpResult {
    let tenant = tenants.single()?;
    let mut list = requests(&context)?.list(tenant).await?;
    let policy = tenants.policy(tenant).clone();
    if policy.is_unrestricted() {
        return json_of(&list);
    }
    let visible = compile_in_turn(tenant, move || {
        // A request is visible if its selector lies within the reader's policy, so that intersecting the two
        // leaves it unchanged.
        let is_own =
            |asked: Policy| policy.intersect(&asked).is_ok_and(|both| both.selectors() == asked.selectors());
        list.requests.retain(|listed| as_policy(&listed.request.selector).is_ok_and(is_own));
        list
    });
    json_of(&visible.await)
}

/// Returns the policy that permits the streams of `selector`, which is in canonical form.
fn as_policy(selector: &str) -> base::Result<Policy> {
    Policy::new(&Vec::from_iter((selector != "{}").then(|| selector.to_owned())), HiddenFields::default())
}

/// Narrows `selector` to the streams that the reader may see, because a request's counts would reveal hidden streams.
async fn narrowed(tenants: &Tenants, tenant: &Tenant, selector: String) -> base::Result<String> {
    let policy = tenants.policy(tenant).clone();
    if policy.is_unrestricted() {
        return Ok(selector);
    }
    compile_in_turn(tenant, move || {
        match policy.intersect(&as_policy(&canonical(&selector)?)?)?.selectors() {
            [] => canonical(&selector),
            [selector] => canonical(selector),
            _ => Err(Error::invalid(format!(
                "a request for detail takes one selector; add the matchers of {}",
                policy.selectors().join(" or ")
            ))),
        }
    })
    .await
}

/// Asks for the detail of the selector `query` from `start` to `end`; by default of all streams in the last ten minutes.
pub async fn ask(State(context): State<Context>, tenants: Tenants, params: Params) -> HttpResult {
    let range = params.range(context.clock().now_ns())?;
    let end_ms = range.end_ns / MS_NS;
    let has_start = !params.get("start").is_empty() || !params.get("since").is_empty();
    let start_ms = if has_start { range.start_ns / MS_NS } else { end_ms - RANGE_MS };
    let deletes = context.services().deletes.clone();
    let tenant = tenants.single()?.clone();
    let asked = narrowed(&tenants, &tenant, params.get("query").to_owned()).await?;
    let selector = asked.clone();
    compile_in_turn(tenants.single()?, move || {
        check_not_deleted(deletes.as_deref(), &tenant, &canonical(&selector)?, (start_ms, end_ms))
    })
    .await?;
    let asking = requests(&context)?.ask(tenants.single()?, &asked, (start_ms, end_ms), DetailOrigin::User);
    match asking.await {
        Err(error) if error.kind() == ErrorKind::Missing => {
            Err(HttpError::new(StatusCode::NOT_FOUND, error.message().to_owned()))
        }
        request => json_of(&request?),
    }
}

/// Requests detail from agents for a query that selects debug lines. Returns warnings for its response, which does not include those lines
/// yet.
pub(crate) async fn ask_for_query(request: &QueryRequest, query: &str, range: TimeRange) -> Vec<String> {
    /// Time within which agents with default settings will have responded.
    const ANSWER_MS: i64 = 60_000;
    let (Some(detail), Some((selector, range))) =
        (&request.context.services().detail, for_query(query, range, request.now_ns))
    else {
        return Vec::new();
    };
    let mut warnings = Vec::new();
    let ask = async {
        for tenant in request.tenants.all() {
            let selector = match narrowed(&request.tenants, tenant, selector.clone()).await {
                Ok(selector) => selector,
                // A tenant whose agents keep no detail must get no warning about it.
                Err(error) => {
                    if detail.list(tenant).await.is_ok_and(|list| list.is_kept) {
                        warnings.push(error.to_string());
                    }
                    continue;
                }
            };
            match detail.ask(tenant, &selector, range, DetailOrigin::Query).await {
                Ok(asked) if request.now_ns / MS_NS - asked.created_ms < ANSWER_MS => {
                    let deletes = request.context.services().deletes.as_deref();
                    let range = (asked.start_ms, asked.end_ms);
                    warnings.push(match check_not_deleted(deletes, tenant, &asked.selector, range) {
                        Err(error) => error.to_string(),
                        Ok(()) => format!(
                            "the debug lines from {} to {} are being requested from agents; repeat the query in a minute",
                            rfc3339(asked.start_ms * MS_NS),
                            rfc3339(asked.end_ms * MS_NS)
                        ),
                    });
                }
                Err(error) if error.kind() == ErrorKind::Limit => warnings.push(error.to_string()),
                Err(error) if error.kind() != ErrorKind::Missing => {
                    tracing::warn!(%tenant, %error, "cannot request detail");
                }
                _ => {}
            }
        }
    };
    if tokio::time::timeout(QUERY_DELAY_MAX, ask).await.is_err() {
        tracing::warn!("cannot request detail: the bucket is too slow");
    }
    warnings.dedup();
    warnings
}
