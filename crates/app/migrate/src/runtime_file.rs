//! Parses the runtime file with per-tenant limits.

use crate::effect::{self, RefusedKey, not_needed};
use crate::{limits, policies, product, public, spelling, tree};
use anyhow::{Context as _, Result, bail};
use config::Limits;
use serde_json::{Map, Value};
use std::collections::BTreeMap;

/// The limits of each tenant that has overrides.
pub type TenantOverrides = BTreeMap<String, Limits>;

/// Keys that Loki reads from a runtime file besides `overrides`. Any other key is a misspelt `overrides`, which must not drop
/// all limits.
const OTHER_KEYS: &[&str] = &["configs", "multi_kv_config", "ingester_limits"];

/// Sections that hold the limits in the configurations of Loki and Mimir. Copied below a tenant, they would hide all its limits.
const LIMIT_SECTIONS: [&str; 2] = ["limits_config", "limits"];

/// The tenant that stands for all others in Tempo.
const TEMPO_WILDCARD: &str = "*";

/// Parses a runtime file: limits of single tenants, on top of `defaults`. Returns warnings about keys without
/// effect.
///
/// # Errors
/// Text that is not YAML, an unknown key, a value of the wrong type.
pub fn parse_overrides(text: &str, defaults: &Limits) -> Result<(TenantOverrides, Vec<String>)> {
    let file = config::yaml::parse(text).map_err(|error| anyhow::anyhow!(public::syntax_error(&error)))?;
    let mut overrides = TenantOverrides::new();
    let mut warnings = Vec::new();
    for (section, tenants) in keys("the runtime file", &file)?.into_iter().flatten() {
        if OTHER_KEYS.contains(&section.as_str()) {
            let misplaced = product::LIMITS_REVIEW.key(section, tenants, &not_needed(""), &Value::Null);
            effect::check(&Vec::from_iter(misplaced)).context("limits of tenants stand below `overrides`")?;
            warnings.push(format!("{section}: only `overrides` is used in a runtime file"));
            continue;
        }
        if section != "overrides" {
            let meant =
                spelling::nearest(section, ["overrides"]).map_or("", |_| "; did you mean `overrides`?");
            let section = tree::without_value(section);
            bail!(
                "unknown key `{section}` in the runtime file; limits of tenants stand below `overrides`{meant}"
            );
        }
        for (tenant, limits) in keys(section, tenants)?.into_iter().flatten() {
            if !limits.is_object() && !limits.is_null() {
                let tenant = tree::without_value(tenant);
                let reason = format!(
                    "this is the place of a tenant and its limits; did you mean `overrides.TENANT.{tenant}`?"
                );
                return Err(RefusedKey::error(format!("overrides.{tenant}"), reason));
            }
            let (limits, unused) = tenant_limits(tenant, limits, defaults)?;
            warnings.extend(unused);
            if tenant == TEMPO_WILDCARD {
                warnings.push(format!(
                    "overrides.{tenant}: this is no wildcard, so these limits apply to no other tenant; set them in limits_config"
                ));
            }
            overrides.insert(tenant.clone(), limits);
        }
    }
    Ok((overrides, warnings))
}

/// Returns the keys of the section `name`. Any other value, such as a list, is an error, so that it cannot silently drop all limits.
fn keys<'a>(name: &str, section: &'a Value) -> Result<Option<&'a Map<String, Value>>> {
    if !section.is_object() && !tree::is_empty(section) {
        bail!("{name} must be a map, as in `overrides: {{TENANT: {{LIMIT: VALUE}}}}`");
    }
    Ok(section.as_object())
}

/// The limits of `tenant`, with warnings about keys without effect.
fn tenant_limits(tenant: &str, limits: &Value, defaults: &Limits) -> Result<(Limits, Vec<String>)> {
    let mut translation = product::translate_limits(limits);
    for (key, _) in &mut translation.effects {
        *key = format!("overrides.{tenant}.{key}");
    }
    effect::check(&translation.effects)?;
    if let Some(section) =
        LIMIT_SECTIONS.iter().find(|section| limits.get(section).is_some_and(tree::is_section))
    {
        let reason = "the limits in this section would have no effect; write them directly below the tenant";
        return Err(RefusedKey::error(format!("overrides.{tenant}.{section}"), reason));
    }
    let changed = translation.file.as_object().cloned().unwrap_or_default();
    let invalid = || format!("invalid overrides of tenant {tenant}");
    let mut limits = config::with_overrides(defaults, changed)
        .map_err(|error| match std::error::Error::source(&error).and_then(|cause| cause.downcast_ref()) {
            Some(cause) => anyhow::anyhow!(public::value_error(cause)),
            None => anyhow::anyhow!(base::masked::urls(&error.to_string())),
        })
        .with_context(invalid)?;
    limits.enforce_stated(&|name| !translation.file[name].is_null());
    limits::check(&mut limits).with_context(invalid)?;
    let mut warnings = effect::warnings(&translation.effects);
    let inherited = policies::warnings(defaults);
    let unmapped = policies::warnings(&limits).into_iter().filter(|warning| !inherited.contains(warning));
    warnings.extend(unmapped.map(|warning| format!("overrides.{tenant}.{warning}")));
    Ok((limits, warnings))
}
