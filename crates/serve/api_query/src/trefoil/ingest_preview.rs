//! `/trefoil/api/v1/ingest_preview`: runs ingest rules on stored data, without changing it.

use crate::{QueryRequest, limits};
use api_common::context::Context;
use api_common::error::{HttpError, HttpResult};
use api_common::ownership::may_see_group;
use api_common::params::prometheus as params;
use api_common::response::json_of;
use axum::body::Body;
use axum::extract::{FromRequest as _, State};
use base::unit::DAY_NS;
use bytes::Bytes;
use http::Request;
use http::request::Parts;
use ingest_rule_preview::{Preview, READ_BYTES_MAX};
use ingest_rules::configured_rules;
use ingest_rules::stored::text;
use model::TimeRange;

/// `POST`: the effect that the rules in the body would have had on the caller's data from `start` to `end`.
pub async fn preview(State(context): State<Context>, request: Parts, body: Bytes) -> HttpResult {
    // Do not read the body as a form, although curl labels it as one by default.
    let request = QueryRequest::from_request(Request::from_parts(request, Body::empty()), &context).await?;
    let tenants = &request.tenants;
    let limits = request.limits();
    let rules = text::parse_rules(&body, true)?;
    let tenant = tenants.single()?;
    context.quotas().check_count(tenant, quota::ObjectKind::IngestRule, rules.len())?;
    let signal =
        rules.first().ok_or_else(|| HttpError::bad_request("there is no rule to preview"))?.parse_signal()?;
    let requested = requested_range(&request)?;
    let mut groups =
        context.services().rules.as_ref().map(|rules| rules.ruler.groups(tenant)).unwrap_or_default();
    groups.retain(|group| may_see_group(group, tenants));
    let range = limits::clamp_range(requested, &limits, request.now_ns)?;
    let lookback = limits.max_query_lookback;
    // A restricted reader may not list the rules, so the preview must not show their effects.
    let mut active_rules = Vec::new();
    let mut has_newer_rule = false;
    if !tenants.is_restricted() {
        let stored = context
            .services()
            .ingest_rule_store
            .as_ref()
            .map(|store| store.known(tenant))
            .unwrap_or_default();
        active_rules = [&configured_rules(&limits)?[..], &stored.rules[..]].concat();
        let in_force = stored.rules.iter().filter(|rule| !rule.disabled && rule.signal == signal.name());
        let mut others = in_force.filter(|rule| rules.iter().all(|new| new.name != rule.name));
        has_newer_rule = others.any(|rule| stored.saved_ns(&rule.name).iter().any(|ns| *ns > range.start_ns));
    }
    let reads = match &context.services().usage {
        Some(usage) => usage.reads(tenant).await,
        None => Ok(None),
    };
    let preview = Preview {
        rules,
        active_rules,
        hash_key: context.services().ingest_hash_key(),
        tenant: tenant.clone(),
        signal,
        range,
        read_bytes_max: (request.params.count("max_bytes", usize::MAX)? as u64).min(READ_BYTES_MAX),
        store: request.store(signal),
        dashboards: context.dashboards_of(tenants).ok(),
        groups,
        reads: reads.as_ref().ok().cloned().flatten(),
        limits,
        memory: request.resources.memory.clone(),
        pool: request.resources.pool.clone(),
    };
    let mut report = preview.run().await?;
    report.warnings.extend(reads.err().map(|error| format!("The recorded reads were not checked: {error}")));
    if range.start_ns > requested.start_ns {
        report.warnings.push(format!("Data older than max_query_lookback ({lookback}) was not read."));
    }
    if has_newer_rule {
        let text = "Another rule was saved after the start of the time range. Older data has not passed it, so the numbers and the affected queries may differ for new data.";
        report.warnings.push(text.to_owned());
    }
    if tenants.is_restricted() || !tenants.permits_all_folders() {
        let text = "The preview covers only the data, dashboards and rules that you may see. The rule would apply to the whole tenant.";
        report.warnings.push(text.to_owned());
    }
    report.warnings.extend(request.missing.tell());
    json_of(&report)
}

/// The range from `start` to `end`, by default the last day.
fn requested_range(request: &QueryRequest) -> HttpResult<TimeRange> {
    let end_ns = params::time(&request.params, "end", request.now_ns)?;
    let start_ns = params::time(&request.params, "start", end_ns.saturating_sub(DAY_NS))?;
    if start_ns >= end_ns {
        return Err(HttpError::bad_request("start must be before end"));
    }
    Ok(TimeRange::new(start_ns, end_ns))
}
