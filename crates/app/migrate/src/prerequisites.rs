//! Settings that have an effect only together with another one. The other products accept them alone, so they are no errors.

use crate::review::is_unset;
use crate::{product, retention, tree, walk};
use config::Config;
use serde_json::Value;
use std::sync::LazyLock;

/// Settings, written as in a [`walk::Table`], and the setting that they need, which is off by default.
const NEEDS: [(&str, &str); 10] = [
    (
        "limits_config.retention_period|retention_stream|compactor_blocks_retention_period|block_retention",
        "compactor.retention_enabled",
    ),
    ("limits_config.max_pin_age|alert_pin_window", "limits_config.max_pinned_size_bytes"),
    ("limits_config.trace_sampling_share", "limits_config.trace_sampling_after"),
    ("limits_config.ha_cluster_label|ha_replica_label", "limits_config.accept_ha_samples"),
    ("limits_config.max_line_size_truncate_identifier", "limits_config.max_line_size_truncate"),
    ("memberlist.tls_cert_path|tls_key_path|tls_ca_path", "memberlist.tls_enabled"),
    ("ruler.remote_write.clients", "ruler.remote_write.enabled"),
    ("ruler.enable_alertmanager_discovery", "ruler.alertmanager_url"),
    ("trefoil.backup.interval|at|keep", "trefoil.backup.destination"),
    ("trefoil.daily_export.directory|s3|azure|gcs", "trefoil.daily_export.enabled"),
];

/// A file does not show whether its installation has stored a retention, which turns the switch on.
const STORED_RETENTION: &str = "a new installation applies it from Trefoil's own file; otherwise ";

/// Returns each key of the translated `settings` and of the `runtime` file that lacks its prerequisite, with the reason.
pub fn unmet(settings: &Value, runtime: &Value) -> Vec<(String, String)> {
    static DEFAULTS: LazyLock<Value> = LazyLock::new(Config::default_keys);
    let tenants = runtime["overrides"].as_object().into_iter().flatten();
    let tenants =
        Vec::from_iter(tenants.map(|(name, limits)| (name, product::translate_limits(limits).file)));
    // Returns the path at which `key` is set to something other than its default: in the settings, or in the
    // limits of a tenant.
    let place_of = |key: &str| {
        let is_set = |value: &Value| !is_unset(value) && tree::at(&DEFAULTS, key) != Some(value);
        if tree::at(settings, key).is_some_and(is_set) {
            return Some(key.to_owned());
        }
        let limit = key.strip_prefix("limits_config.")?;
        let (tenant, _) = tenants.iter().find(|(_, limits)| is_set(&limits[limit]))?;
        Some(format!("overrides.{tenant}.{limit}"))
    };
    let mut found = Vec::new();
    // Chart values still have the key `retention`, which has not been expanded into the keys that it stands for.
    let is_implied = |needed| needed == retention::SWITCH && place_of(retention::KEY).is_some();
    let is_missing = |needed| place_of(needed).is_none() && !is_implied(needed);
    for (keys, needed) in NEEDS.into_iter().filter(|(_, needed)| is_missing(*needed)) {
        let places = walk::paths_of(keys).filter_map(|key| place_of(&key));
        let exception = if needed == retention::SWITCH { STORED_RETENTION } else { "" };
        found.extend(places.map(|place| (place, format!("{exception}it has no effect without {needed}"))));
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn each_setting_is_named_until_it_has_its_prerequisite() {
        let defaults = Config::default_keys();
        for (keys, needed) in NEEDS {
            assert!(tree::at(&defaults, needed).is_some_and(is_unset), "{needed}");
            for key in walk::paths_of(keys) {
                assert!(tree::has_key(&defaults, &key), "{key}");
                let mut file = tree::empty();
                tree::set(&mut file, &key, "9d".into());
                assert!(
                    matches!(&unmet(&file, &Value::Null)[..], [(named, reason)] if *named == key && reason.ends_with(needed))
                );
                tree::set(&mut file, needed, true.into());
                assert_eq!(unmet(&file, &Value::Null), []);
            }
        }
    }

    #[test]
    fn a_tenant_can_have_the_setting_or_its_prerequisite() {
        let runtime = json!({"overrides": {"shop": {"compaction": {"block_retention": "9d"}, "accept_ha_samples": true}}});
        let found = unmet(&json!({"limits_config": {"ha_cluster_label": "site"}}), &runtime);
        assert!(matches!(&found[..], [(key, _)] if key == "overrides.shop.block_retention"), "{found:?}");
    }
}
