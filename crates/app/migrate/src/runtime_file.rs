//! The runtime file with limits of single tenants.

use crate::effect;
use crate::{limits, product};
use anyhow::{Context as _, Result, bail};
use config::Limits;
use serde_json::Value;
use std::collections::BTreeMap;

/// Limits of single tenants, by tenant.
pub type TenantOverrides = BTreeMap<String, Limits>;

/// Keys that Loki reads from a runtime file besides `overrides`. Any other key is a misspelt `overrides`, which must not drop
/// all limits.
const OTHER_KEYS: &[&str] = &["configs", "multi_kv_config", "ingester_limits"];

/// Parses a runtime file: limits of single tenants, on top of `defaults`. Returns warnings about keys without
/// effect.
///
/// # Errors
/// Text that is not YAML, an unknown key, a value of the wrong type.
pub fn parse_overrides(text: &str, defaults: &Limits) -> Result<(TenantOverrides, Vec<String>)> {
    let file = config::yaml::parse(text)?;
    let (mut overrides, mut warnings) = (TenantOverrides::new(), Vec::new());
    for (section, tenants) in file.as_object().into_iter().flatten() {
        if OTHER_KEYS.contains(&section.as_str()) {
            warnings.push(format!("{section}: only `overrides` is used in a runtime file"));
            continue;
        }
        if section != "overrides" {
            bail!("unknown key `{section}` in the runtime file; limits of tenants stand below `overrides`");
        }
        for (tenant, limits) in tenants.as_object().into_iter().flatten() {
            let (limits, unused) = tenant_limits(tenant, limits, defaults)?;
            warnings.extend(unused);
            overrides.insert(tenant.clone(), limits);
        }
    }
    Ok((overrides, warnings))
}

/// The limits of `tenant`, with warnings about keys without effect.
fn tenant_limits(tenant: &str, limits: &Value, defaults: &Limits) -> Result<(Limits, Vec<String>)> {
    let mut translation = product::translate_limits(limits);
    for (key, _) in &mut translation.effects {
        *key = format!("overrides.{tenant}.{key}");
    }
    effect::check(&translation.effects)?;
    let changed = translation.file.as_object().cloned().unwrap_or_default();
    let invalid = || format!("invalid overrides of tenant {tenant}");
    let mut limits = config::with_overrides(defaults, changed).with_context(invalid)?;
    limits::check(&mut limits).with_context(invalid)?;
    Ok((limits, effect::warnings(&translation.effects)))
}
