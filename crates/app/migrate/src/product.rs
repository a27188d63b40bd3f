//! Translates server configuration files from other products. A table for each product maps its keys to Trefoil's, and gives the effect of
//! the remaining keys.

mod access;
mod alertmanager;
mod cortex;
mod loki;
mod loki_stores;
mod mimir;
mod prometheus;
mod stored_objects;
mod tempo;
mod tempo_remote_write;

pub use mimir::target_warning;
pub(crate) use prometheus::{has_retention, set_retention as set_prometheus_retention, take_own_sections};
pub(crate) use stored_objects::RULES_NOT_READ;
pub(crate) use tempo_remote_write::SPAN_METRICS;

pub use prometheus::{
    DATA_DIRECTORY as PROMETHEUS_DATA_DIRECTORY, RETENTION as PROMETHEUS_RETENTION,
    RETENTION_OFF as PROMETHEUS_RETENTION_OFF, named_file,
};

use crate::effect::{Effects, KeyEffect, Reason, ignored};
use crate::protective;
use crate::review::Review;
use crate::storage::puts_bucket_into_host;
use crate::tree::{self, is_within};
use crate::walk::{self, OWN_KEYS, Translation, Walk};
use config::yaml::ToTree;
use config::{Config, Limits};
use serde_json::{Map, Value};
use std::fmt;
use std::path::PathBuf;
use std::sync::{LazyLock, OnceLock};

/// Effect of a key that neither Trefoil nor the other product has.
pub const UNKNOWN: KeyEffect =
    KeyEffect::Ignored(Reason::unknown_key("unknown key; see `trefoil config --reference`"));
/// The effect reported for a key-value store's servers if only the ingesters' ring names that store.
const STORE_OF_ONE_RING: KeyEffect =
    ignored("nodes do not look for each other there; move the section kvstore to common.ring");

/// The effect reported for a key that is in a known section but in no row of its table. The key may be misspelt, or may ask for something
/// that Trefoil does not do.
const NO_SUCH_SETTING: KeyEffect = ignored("Trefoil has no such setting, so the key has no effect");

/// Effect of the keys that ask for tags, metadata or a storage class of objects.
const PLAIN_OBJECTS: KeyEffect =
    ignored("objects have no tags or metadata, and the default class of the bucket");

/// The effect reported for keys that set the length of a tenant's query queue.
const FIXED_QUEUE: KeyEffect =
    ignored("2,048 queries of a tenant can wait; querier.max_concurrent limits those that run");

/// A limit that is read, but does not do what its name promises, and its effect.
const CARDINALITY_LIMIT: (&str, KeyEffect) = (
    "limits_config.cardinality_limit",
    ignored(
        "it limits only the series of a metric in findings; max_query_memory and max_fetched_series_per_query limit queries",
    ),
);

/// Product that a configuration file is written for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Product {
    /// Trefoil itself.
    Trefoil,
    /// Grafana Loki, whose keys Trefoil has.
    Loki,
    /// Grafana Mimir.
    Mimir,
    /// Grafana Tempo.
    Tempo,
    /// Prometheus.
    Prometheus,
    /// Alertmanager.
    Alertmanager,
}

/// The groups of a product's defaults, by when they apply.
#[derive(Clone, Copy)]
pub(crate) enum Defaults {
    /// Applied whenever a file of the product is read.
    File,
    /// Applied after the flags, which may set the same settings under other names.
    Server,
    /// Applied only to a newly written configuration. They would make a server that already runs from the file delete or lose data.
    Migration,
}

impl Product {
    /// All products.
    pub const ALL: [Self; 6] =
        [Self::Trefoil, Self::Loki, Self::Mimir, Self::Tempo, Self::Prometheus, Self::Alertmanager];

    /// The product that the keys of `file` suggest. Trefoil has many keys of the others, so this is a guess.
    pub fn of(file: &Value) -> Self {
        let has = |paths: &[&str]| paths.iter().any(|path| file.pointer(path).is_some());
        if has(&["/schema_config"]) && !has(&["/trefoil"]) {
            Self::Loki
        } else if has(&["/trefoil", "/limits_config", "/storage_config"]) {
            Self::Trefoil
        } else if has(&["/storage/trace", "/overrides/defaults", "/metrics_generator"]) {
            Self::Tempo
        } else if has(&["/auth_enabled"]) {
            Self::Trefoil
        } else if has(&["/route", "/receivers", "/inhibit_rules", "/time_intervals"]) {
            Self::Alertmanager
        } else if has(&[
            "/scrape_configs",
            "/scrape_config_files",
            "/remote_write",
            "/remote_read",
            "/global",
        ]) && !has(&["/server", "/common"])
        {
            Self::Prometheus
        } else if has(&["/query_frontend"]) {
            Self::Tempo
        } else if has(&["/blocks_storage", "/limits", "/multitenancy_enabled", "/store_gateway"]) {
            Self::Mimir
        } else {
            Self::Trefoil
        }
    }

    /// The product with this name in lower case.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|product| product.name() == name)
    }

    /// Returns the product's name in `-config.from`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Trefoil => "trefoil",
            Self::Loki => "loki",
            Self::Mimir => "mimir",
            Self::Tempo => "tempo",
            Self::Prometheus => "prometheus",
            Self::Alertmanager => "alertmanager",
        }
    }

    /// The data directory that `file` names if it is read as a file of this product.
    pub fn named_directory(self, file: &Value) -> Option<PathBuf> {
        const KEY: &str = "common.path_prefix";
        let row = self.table().into_iter().find(|(_, effect)| *effect == crate::effect::used_as(KEY));
        row.and_then(|(key, _)| tree::text(file, key)).or(tree::text(file, KEY)).map(PathBuf::from)
    }

    /// The data directory for this product if its file names none.
    pub fn default_directory(self) -> PathBuf {
        match self {
            Self::Prometheus => PathBuf::from("data").join(PROMETHEUS_DATA_DIRECTORY),
            _ => Config::default().common.path_prefix.into(),
        }
    }

    /// Whether this product uses the same keys as Trefoil.
    pub fn has_own_keys(self) -> bool {
        matches!(self, Self::Trefoil | Self::Loki)
    }

    /// Why Trefoil cannot run with a file of this product; `None` when it can.
    pub fn refusal(self) -> Option<&'static str> {
        match self {
            Self::Alertmanager => {
                Some("Name this file in alertmanager.fallback_config_file of a file of Trefoil")
            }
            _ => None,
        }
    }

    /// Returns the product's defaults that differ from Trefoil's, as Trefoil keys.
    pub(crate) fn defaults(self, group: Defaults) -> &'static Value {
        static ALL: LazyLock<Value> =
            LazyLock::new(|| config::yaml::parse(include_str!("product/defaults.yaml")).unwrap_or_default());
        &ALL[self.name()][["file", "server", "migration"][group as usize]]
    }

    pub(crate) fn table(self) -> Vec<(&'static str, KeyEffect)> {
        match self {
            Self::Trefoil | Self::Loki => [OWN_KEYS, cortex::KEYS, access::KEYS].concat(),
            Self::Mimir => [mimir::KEYS, access::KEYS].concat(),
            Self::Tempo => [tempo::KEYS, access::KEYS].concat(),
            Self::Prometheus => prometheus::KEYS.to_vec(),
            Self::Alertmanager => alertmanager::KEYS.to_vec(),
        }
    }

    /// The review of keys without effect in files of this product.
    pub(crate) fn review(self) -> &'static Review {
        static REVIEWS: [OnceLock<Review>; 6] = [const { OnceLock::new() }; 6];
        REVIEWS[self as usize].get_or_init(|| Review::new(&self.table(), loki::OTHER_KEYS, self.unknown()))
    }

    /// Effect of keys that neither the product nor Trefoil has.
    fn unknown(self) -> KeyEffect {
        match self {
            Self::Prometheus => prometheus::UNKNOWN,
            _ => UNKNOWN,
        }
    }
}

impl fmt::Display for Product {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self:?}")
    }
}

/// Translates `file`, which is written for `product`, into the keys of Trefoil. A file of Prometheus may also have sections of Trefoil.
pub fn translate(product: Product, file: &Value) -> Translation {
    if product != Product::Prometheus {
        return translate_with_flags(product, file, &Value::Null);
    }
    let mut file = file.clone();
    let own = translate(Product::Trefoil, &take_own_sections(&mut file));
    let mut translation = translate_with_flags(product, &file, &Value::Null);
    tree::merge(&mut translation.file, own.file);
    translation.effects.extend(own.effects);
    translation
}

/// Returns a setting in `file` that has an effect if the file is read as `meant`, but not if it is read as `read`.
pub fn lost_key(file: &Value, meant: Product, read: Product) -> Option<String> {
    let used_keys = |product| -> Vec<String> {
        let effects = translate(product, file).effects.into_iter();
        effects
            .filter(|(_, effect)| matches!(effect, KeyEffect::Used | KeyEffect::UsedAs(_)))
            .map(|(key, _)| key)
            .collect()
    };
    let kept = used_keys(read);
    // One table may have a row for a whole section, while the other has a row for each key in it.
    let is_kept = |key: &String| kept.iter().any(|kept| is_within(kept, key) || is_within(key, kept));
    let loses_tenants = meant == Product::Loki && tree::at(file, protective::TENANTS).is_none();
    let default = loses_tenants.then(|| format!("the default of {}", protective::TENANTS));
    used_keys(meant).into_iter().find(|key| !is_kept(key)).or(default)
}

/// Like [`translate`], for a file to which the keys in `flags` were added.
pub(crate) fn translate_with_flags(product: Product, file: &Value, flags: &Value) -> Translation {
    static SCHEMA: LazyLock<Value> = LazyLock::new(Config::default_keys);
    let table = product.table();
    let walk = Walk { table: &table, schema: &SCHEMA, others: loki::OTHER_KEYS, unknown: product.unknown() };
    let reviewer =
        |path: &str, value: &Value, effect: &KeyEffect| product.review().key(path, value, effect, flags);
    let mut translation = match product {
        Product::Tempo => tempo::translate(&walk, file, &reviewer),
        Product::Alertmanager => walk.translate(file),
        _ => walk.translate_with(file, &reviewer),
    };
    // Loki and Mimir keep tenants apart by default.
    let safe: &[&str] = match product {
        Product::Loki => &[protective::TENANTS],
        Product::Mimir => &[protective::MIMIR_TENANTS],
        _ => &[],
    };
    product.review().refuse_nulls(&mut translation.effects, safe);
    access::complete(file, &mut translation.effects);
    tree::add_defaults(&mut translation.file, product.defaults(Defaults::File));
    match product {
        Product::Trefoil | Product::Loki => {
            loki::complete(file, &mut translation.file);
            stored_objects::warn_for_loki(file, &mut translation.effects);
            loki_stores::name_unread(file, &SCHEMA, &mut translation.effects);
        }
        Product::Mimir => mimir::complete(file, &mut translation),
        Product::Tempo => tempo::complete(file, &mut translation),
        Product::Prometheus => prometheus::complete(file, &mut translation.file),
        Product::Alertmanager => {}
    }
    replace_effect(&mut translation.effects, CARDINALITY_LIMIT);
    translation
}

/// Gives `effect` to the keys that are read as `target`.
fn replace_effect(effects: &mut Effects, (target, effect): (&str, KeyEffect)) {
    for (path, replaced) in effects {
        if replaced.target(path) == Some(target) {
            replaced.clone_from(&effect);
        }
    }
}

/// Translates limits of a tenant in a runtime file. Tempo groups them, as in `ingestion: {rate_limit_bytes: 1}`.
pub fn translate_limits(limits: &Value) -> Translation {
    let schema = Limits::default().to_value().unwrap_or_default();
    let schema = Value::Object(Map::from_iter([("limits_config".to_owned(), schema)]));
    let walk = Walk { table: &limits_table(), schema: &schema, others: loki::OTHER_KEYS, unknown: UNKNOWN };
    let mut translation = walk
        .translate_with(limits, &|path, value, effect| LIMITS_REVIEW.key(path, value, effect, &Value::Null));
    LIMITS_REVIEW.refuse_nulls(&mut translation.effects, &[]);
    replace_effect(&mut translation.effects, CARDINALITY_LIMIT);
    translation.file = tree::take(&mut translation.file, "limits_config").unwrap_or_else(tree::empty);
    tempo::inherit_zero_durations(limits, &mut translation.file);
    translation
}

/// Effects of the keys of a tenant in a runtime file.
fn limits_table() -> Vec<(&'static str, KeyEffect)> {
    [("", crate::effect::used_as("limits_config"))].into_iter().chain(tempo::grouped_limits()).collect()
}

/// The review of keys without effect among the limits of a tenant.
pub(crate) static LIMITS_REVIEW: LazyLock<Review> =
    LazyLock::new(|| Review::new(&limits_table(), loki::OTHER_KEYS, UNKNOWN));

/// Whether Loki, Mimir or Cortex has the limit `name`, which Trefoil lacks or has under another name.
pub(crate) fn is_other_limit(name: &str) -> bool {
    let key = format!("limits_config.{name}");
    loki::OTHER_KEYS.iter().any(|(entry, _)| walk::paths_of(entry).any(|path| path == key))
}

/// Effects for other products' keys that Trefoil lacks.
#[cfg(test)]
pub(crate) fn other_keys() -> &'static walk::Table<'static> {
    loki::OTHER_KEYS
}

/// Keeps only the object store that `backend` names. The others may be configured, but their product does not use them.
fn keep_backend(file: &mut Value, backend: &str) {
    let Some(storage) = file.pointer_mut("/common/storage").and_then(Value::as_object_mut) else { return };
    storage.retain(|kind, _| !["s3", "azure", "gcs"].contains(&kind.as_str()) || kind == backend);
    let Some(s3) = storage.get_mut("s3").and_then(Value::as_object_mut) else { return };
    let endpoint = s3.get("endpoint").and_then(Value::as_str).unwrap_or_default();
    if !puts_bucket_into_host(endpoint) {
        s3.entry("s3forcepathstyle").or_insert(true.into());
    }
}

/// Adds defaults so that a newly written configuration generates and deletes the same data as `product` did. Returns a note if that turns
/// span metrics off.
pub(crate) fn add_migration_defaults(product: Product, file: &mut Value) -> Option<String> {
    tree::add_defaults(file, product.defaults(Defaults::Migration));
    tree::at(file, SPAN_PROCESSORS).is_some_and(tree::is_empty).then(|| {
        format!(
            "Span metrics are off, as in the original. For the service map and for request rates, set {SPAN_PROCESSORS} to \
             [service-graphs, span-metrics], unless a collector generates them."
        )
    })
}

pub(crate) const SPAN_PROCESSORS: &str = "limits_config.metrics_generator_processors";

#[cfg(test)]
mod tests;
