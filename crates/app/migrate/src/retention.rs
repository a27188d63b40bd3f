//! Translates the key `retention` into the switch, the periods and the sizes that it stands for.

use crate::effect::RefusedKey;
use crate::{Product, tree};
use anyhow::Result;
use base::unit::{ByteSize, Period};
use config::retention::{Retention, SIGNAL_KEYS};
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::fmt::Display;

pub const KEY: &str = "retention";
pub const SWITCH: &str = "compactor.retention_enabled";
const FREE_SPACE: &str = "compactor.retention_free_space";

/// Keys of the period and the size of each signal, in the order of [`SIGNAL_KEYS`].
const LIMITS: [(&str, &str); 3] = [
    ("limits_config.retention_period", "compactor.logs_retention_size"),
    ("limits_config.compactor_blocks_retention_period", "compactor.blocks_retention_size"),
    ("limits_config.block_retention", "compactor.traces_retention_size"),
];

/// Adds the keys that `retention` stands for to `file`, which has the keys of Trefoil and of all flags.
///
/// # Errors
/// A [`RefusedKey`] for an invalid value, for another key that contradicts it, and for a period that it would turn on without naming it.
pub fn expand(file: &mut Value) -> Result<()> {
    let retention =
        Retention::from_value(&file[KEY]).map_err(|error| RefusedKey::error(KEY, error.to_string()))?;
    if !retention.is_set() {
        return Ok(());
    }
    let was_enabled = tree::is_true(file, SWITCH);
    for ((signal, limit), (period_key, size_key)) in
        SIGNAL_KEYS.into_iter().zip(retention.by_signal()).zip(LIMITS)
    {
        if let Some(limit) = limit {
            set::<Period>(file, period_key, limit.age)?;
            set::<ByteSize>(file, size_key, limit.size)?;
        } else if !was_enabled && read::<Period>(file, period_key).is_some_and(|period| !period.is_zero()) {
            let reason = format!(
                "it has no effect so far, but would delete {signal} now, which `retention` does not name; move it to retention.{signal}, \
                 or remove it"
            );
            return Err(RefusedKey::error(period_key, reason));
        }
    }
    if let Some(size) = retention.free_space {
        set(file, FREE_SPACE, size)?;
    }
    set(file, SWITCH, true)
}

/// Whether the expanded `file` decides the retention, so that a stored one does not apply. Loki ignores a period
/// without the switch, so a stored retention must not turn on that of another product's file.
pub fn is_named(file: &Value, product: Product) -> bool {
    let states_period =
        LIMITS.into_iter().any(|(key, _)| read::<Period>(file, key).is_some_and(|period| !period.is_zero()));
    tree::at(file, SWITCH).is_some() || (states_period && product != Product::Trefoil)
}

fn read<T: DeserializeOwned>(file: &Value, key: &str) -> Option<T> {
    config::yaml::read(tree::at(file, key)?.clone()).ok()
}

/// Sets `key` to `value`, or fails if `file` already has a different value there.
fn set<T: DeserializeOwned + Display + PartialEq>(file: &mut Value, key: &str, value: T) -> Result<()> {
    if tree::at(file, key).is_none() {
        let text = value.to_string();
        tree::set(file, key, text.parse::<bool>().map_or_else(|_| text.as_str().into(), Value::Bool));
    } else if read(file, key).is_none_or(|other: T| other != value) {
        let reason = format!(
            "`retention` sets this key to {value}, but the file or a flag has another value; remove one of them"
        );
        return Err(RefusedKey::error(key, reason));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use crate::{Product, Sources};
    use config::Config;

    fn load(product: Product, text: &str, set: &[&str]) -> anyhow::Result<Config> {
        let file = tempfile::NamedTempFile::new()?;
        let set = Vec::from_iter(set.iter().map(|it| it.to_string()));
        std::fs::write(&file, text)?;
        let loaded = crate::load(Sources {
            file: Some(file.path()),
            product: Some(product),
            set: &set,
            ..Sources::default()
        })?;
        assert!(!format!("{:?}", loaded.warnings).contains("retention"), "{:?}", loaded.warnings);
        assert!(loaded.notes.iter().all(|note| !note.contains("no effect")), "{:?}", loaded.notes);
        Ok(loaded.config)
    }

    #[test]
    fn the_key_means_the_same_as_the_keys_of_the_other_products() {
        let rule = "retention_stream: [{selector: '{a=\"b\"}', period: 2d}]";
        for (product, short, set, long) in [
            (
                Product::Trefoil,
                "retention: 30d".to_owned(),
                &[][..],
                "{compactor: {retention_enabled: true}, limits_config: {retention_period: 30d, \
                 compactor_blocks_retention_period: 30d, block_retention: 30d}}"
                    .to_owned(),
            ),
            (
                Product::Trefoil,
                format!("{{retention: {{logs: 9d or 2GB, free_space: 1GB}}, limits_config: {{{rule}}}}}"),
                &["retention.traces=5GB"],
                format!(
                    "{{compactor: {{retention_enabled: true, logs_retention_size: 2GB, traces_retention_size: 5GB, \
                     retention_free_space: 1GB}}, limits_config: {{retention_period: 9d, {rule}}}}}"
                ),
            ),
            (
                Product::Prometheus,
                "retention: {logs: 9d}".to_owned(),
                &[],
                "limits_config: {retention_period: 9d}".to_owned(),
            ),
            (
                Product::Prometheus,
                "retention: forever".to_owned(),
                &[],
                "storage: {tsdb: {retention: {time: 0}}}".to_owned(),
            ),
        ] {
            let config = load(product, &short, set).unwrap();
            let printed = crate::to_public_yaml(&config).unwrap();
            assert_eq!(
                load(Product::Trefoil, &printed, &[]).map(|it| it.retention).ok(),
                Some(config.retention.clone())
            );
            let config = Config { retention: Default::default(), ..config };
            assert_eq!(config.changed_keys(&load(product, &long, &[]).unwrap()), [""; 0], "{short}");
        }
    }

    #[test]
    fn a_file_names_a_retention_with_the_switch_or_with_a_period_that_its_product_ignores() {
        let period = serde_json::json!({"limits_config": {"retention_period": "9d"}});
        let off = serde_json::json!({"compactor": {"retention_enabled": false}});
        for (file, product, is_named) in [
            (&period, Product::Trefoil, false),
            (&period, Product::Loki, true),
            (&off, Product::Trefoil, true),
            (&serde_json::json!({}), Product::Loki, false),
        ] {
            assert_eq!(super::is_named(file, product), is_named, "{file}");
        }
    }

    #[test]
    fn a_contradiction_or_a_period_that_would_begin_to_delete_is_refused() {
        for (text, key) in [
            ("{retention: 30d, limits_config: {block_retention: 7d}}", "limits_config.block_retention"),
            ("{retention: 30d, limits_config: {retention_period: 0s}}", "limits_config.retention_period"),
            ("{retention: 30d, compactor: {retention_enabled: false}}", "compactor.retention_enabled"),
            ("{retention: {traces: 7d}, limits_config: {retention_period: 744h}}", "retention.logs"),
            ("retention: 6m", "minutes"),
            ("retension: 30d", "did you mean `retention`?"),
        ] {
            let error = load(Product::Trefoil, text, &[]).unwrap_err().to_string();
            assert!(error.contains(key), "{error}");
        }
    }
}
