//! Refuses ingest rules that would give different series the same labels, which mixes their samples.

use api_common::context::Context;
use api_common::error::{HttpError, HttpResult};
use api_common::tenant::Tenants;
use base::unit::DAY_NS;
use ingest_rule_preview::Preview;
use ingest_rules::stored::Edit;
use ingest_rules::{IngestRule, configured_rules};
use model::{Signal, TimeRange};

/// Bytes of samples that the check reads. The rules are tried on the labels of all other series.
const READ_BYTES_MAX: u64 = 1 << 20;

/// Tries the rules that `edit` adds or changes on the series of the last day. `stored` are the rules before the edit.
///
/// # Errors
/// 400 if series collide. A check that fails lets the rules pass, because a server that is too busy for it may need them most.
pub async fn check(
    context: &Context,
    tenants: &Tenants,
    edit: &Edit,
    stored: &[IngestRule],
) -> HttpResult<()> {
    let sent = match edit {
        Edit::ReplaceAll(rules) => rules.as_slice(),
        Edit::Add(rule) | Edit::Set(_, rule) => std::slice::from_ref(rule),
        Edit::Remove(_) => return Ok(()),
    };
    let kept = if matches!(edit, Edit::ReplaceAll(_)) { sent } else { stored };
    let rules = Vec::from_iter(sent.iter().filter(|rule| may_merge(rule) && !stored.contains(rule)).cloned());
    if rules.is_empty() {
        return Ok(());
    }
    let names = Vec::from_iter(rules.iter().map(|rule| rule.name.as_str())).join(", ");
    let tenant = tenants.single()?;
    let limits = context.limits()(tenant);
    let now_ns = context.clock().now_ns();
    let preview = Preview {
        rules,
        active_rules: [&configured_rules(&limits)?[..], kept].concat(),
        hash_key: context.services().ingest_hash_key(),
        tenant: tenant.clone(),
        signal: Signal::Sample,
        range: TimeRange::new(now_ns.saturating_sub(DAY_NS), now_ns.saturating_add(1)),
        read_bytes_max: READ_BYTES_MAX,
        store: context.stores()[Signal::Sample].select(tenants.policy(tenant), context.pool()),
        dashboards: None,
        groups: Vec::new(),
        reads: None,
        limits,
        memory: context.request_resources(tenant).memory.clone(),
        pool: context.pool().clone(),
    };
    match preview.run().await {
        Ok(report) if report.has_collisions() => Err(HttpError::bad_request(format!(
            "nothing was changed, because {names} would mix the samples of different series; use label aggregation, or accept that \
             with --allow-collisions (in the API, allow_collisions=true)"
        ))),
        Ok(_) => Ok(()),
        Err(error) => {
            tracing::warn!(%tenant, %error, "cannot check whether new ingest rules merge series");
            Ok(())
        }
    }
}

/// Whether `rule` can change the labels of series.
fn may_merge(rule: &IngestRule) -> bool {
    let only_removes = ["drop", "sample"].contains(&rule.action.as_str());
    !rule.disabled && !only_removes && rule.parse_signal().is_ok_and(Signal::has_series)
}
