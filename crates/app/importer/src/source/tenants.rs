//! Selects the tenants of the bucket, and asks the server about each.

use super::{Context, work_id};
use crate::retention::Retention;
use crate::target::{Target, TenantChoice};
use base::unit::Period;
use base::{Error, Result};
use limits::StreamRetention;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Maximum number of tenants that an error lists.
const NAMED_TENANTS_MAX: usize = 20;

/// The server's description of a tenant.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Description {
    tenant: String,
    now_ns: i64,
    retention_period: Option<Period>,
    retention_stream: Vec<StreamRetention>,
    discover_service_name: Vec<String>,
    notes: Vec<String>,
    room_bytes: Option<u64>,
}

/// A tenant of the bucket that is imported into a tenant of the server.
#[derive(Clone)]
struct Import {
    source: String,
    /// Whether the user has named the server's tenant with `--tenant SOURCE=NAME`, which confirms a merge.
    is_confirmed: bool,
}

/// See [`Context::select_tenants`].
pub async fn select(context: &Context, found: Vec<String>) -> Result<Vec<Arc<Target>>> {
    let mut targets = Vec::new();
    let mut first_imports: BTreeMap<String, Import> = BTreeMap::new();
    for TenantChoice { source, new_name } in choices(context, found)? {
        let Some(target) = find(context, &source).await? else { continue };
        let import = Import { source, is_confirmed: new_name.as_ref() == Some(&target.name) };
        let first = first_imports.entry(target.name.clone()).or_insert_with(|| import.clone());
        check_merge(context, &target.name, &import, first)?;
        targets.push(target);
    }
    Ok(targets)
}

/// Rejects an import that would merge two tenants in the server's tenant `name`, unless the user has confirmed that. `first` is this
/// run's first import into that tenant, and may be `import` itself.
fn check_merge(context: &Context, name: &str, import: &Import, first: &Import) -> Result<()> {
    let source = &import.source;
    let earlier_runs_had_other_source =
        context.state.changes_choice(work_id(&[b"source", name.as_bytes()]), source)?;
    let are_both_confirmed = import.is_confirmed && first.is_confirmed;
    if first.source != *source && !are_both_confirmed {
        return Err(merge_error(context, name, source, &format!("{:?}", first.source)));
    }
    if earlier_runs_had_other_source && !import.is_confirmed {
        return Err(merge_error(context, name, source, "a tenant of an earlier run"));
    }
    Ok(())
}

fn merge_error(context: &Context, name: &str, source: &str, other: &str) -> Error {
    let remedy = if context.options.org_id.is_some() {
        "remove --org-id and its variable, TREFOIL_ORG_ID or LOKI_ORG_ID"
    } else {
        "keep them apart on a server with auth_enabled: true"
    };
    Error::invalid(format!(
        "the tenant {source:?} would be merged with {other} in the server's tenant {name:?}; {remedy}, import only one \
         with --tenant NAME, or confirm the merge with --tenant NAME={name} for each"
    ))
}

/// Asks the server about the tenant `source` of the bucket. Returns `None` if the tenant is not selected.
pub async fn find(context: &Context, source: &str) -> Result<Option<Arc<Target>>> {
    let options = &context.options;
    let choice = options.tenants.iter().find(|choice| choice.source == source);
    if choice.is_none() && !options.tenants.is_empty() {
        return Ok(None);
    }
    let new_name = choice.and_then(|choice| choice.new_name.as_deref());
    let description = describe(context, new_name.or(options.org_id.as_deref()).unwrap_or(source)).await?;
    context.notes.lock().extend(description.notes);
    let period = description.retention_period.unwrap_or(Period(0));
    let retention =
        Retention::new(options.signal(), period, description.retention_stream, description.now_ns)?;
    let oldest_ns = retention.oldest_ns();
    let service_labels = description.discover_service_name;
    Ok(Some(Arc::new(Target {
        source: source.to_owned(),
        name: description.tenant,
        oldest_ns,
        retention,
        service_labels,
        room_bytes: description.room_bytes,
    })))
}

fn choices(context: &Context, mut found: Vec<String>) -> Result<Vec<TenantChoice>> {
    found.sort();
    found.dedup();
    let chosen = &context.options.tenants;
    for (at, TenantChoice { source, .. }) in chosen.iter().enumerate() {
        if !found.contains(source) {
            found.truncate(NAMED_TENANTS_MAX);
            let others = if found.is_empty() {
                String::new()
            } else {
                format!("; its tenants include {}", found.join(", "))
            };
            return Err(Error::invalid(format!(
                "{} has no tenant {source:?}{others}",
                context.location.address()
            )));
        }
        if chosen[..at].iter().any(|earlier| earlier.source == *source) {
            return Err(Error::invalid(format!("--tenant names {source:?} twice")));
        }
    }
    let all = found.into_iter().map(|source| TenantChoice { source, new_name: None });
    Ok(if chosen.is_empty() { all.collect() } else { chosen.clone() })
}

async fn describe(context: &Context, tenant: &str) -> Result<Description> {
    let (status, text) = context.server.request(tenant, &context.options.path(), None).await?;
    let address = context.server.address();
    match (status, serde_json::from_str::<Description>(&text)) {
        (200, Ok(description)) if !description.tenant.is_empty() => Ok(description),
        (200 | 404, _) => Err(Error::invalid(format!(
            "{address} does not accept imports; --addr must name a Trefoil server of this release or later with the role distributor"
        ))),
        _ => Err(Error::invalid(format!(
            "{address} rejects the import of the tenant {tenant:?}: {} (status {status})",
            text.trim()
        ))),
    }
}
