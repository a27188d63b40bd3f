//! Configuration files of a server, by the product that they are written for. A table for each product says which key of Trefoil has
//! the meaning of theirs, and what becomes of the others.

mod alertmanager;
mod loki;
mod mimir;
mod prometheus;
mod tempo;

pub use prometheus::{DATA_DIRECTORY as PROMETHEUS_DATA_DIRECTORY, keep_by_size_only, named_file};

use crate::effect::{KeyEffect, ignored};
use crate::storage::puts_bucket_into_host;
use crate::tree;
use crate::walk::{OWN_KEYS, Table, Translation, Walk};
use config::yaml::ToTree;
use config::{Config, Limits};
use serde_json::{Map, Value};
use std::fmt;

/// Effect of a key that nobody has.
pub const UNKNOWN: KeyEffect = ignored("unknown key; see `trefoil config --reference`");

/// Product that a configuration file is written for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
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

impl Product {
    /// The product that `file` is written for, by keys that no other product has.
    pub fn of(file: &Value) -> Self {
        let has = |paths: &[&str]| paths.iter().any(|path| file.pointer(path).is_some());
        if has(&["/schema_config"]) && !has(&["/trefoil"]) {
            Self::Loki
        } else if has(&["/trefoil", "/limits_config", "/storage_config", "/auth_enabled"]) {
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
        } else if has(&["/storage/trace", "/overrides/defaults", "/metrics_generator", "/query_frontend"]) {
            Self::Tempo
        } else if has(&["/blocks_storage", "/limits", "/multitenancy_enabled", "/store_gateway"]) {
            Self::Mimir
        } else {
            Self::Trefoil
        }
    }

    /// Whether the keys of this product are those of Trefoil.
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

    fn table(self) -> &'static Table<'static> {
        match self {
            Self::Trefoil | Self::Loki => OWN_KEYS,
            Self::Mimir => mimir::KEYS,
            Self::Tempo => tempo::KEYS,
            Self::Prometheus => prometheus::KEYS,
            Self::Alertmanager => alertmanager::KEYS,
        }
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

/// Translates `file`, which is written for `product`, into the keys of Trefoil.
pub fn translate(product: Product, file: &Value) -> Translation {
    let schema = Config::default_keys();
    let (table, unknown) = (product.table(), product.unknown());
    let walk = Walk { table, schema: &schema, others: loki::OTHER_KEYS, unknown };
    let mut translation = match product {
        Product::Tempo => tempo::translate(&walk, file),
        _ => walk.translate(file),
    };
    match product {
        Product::Trefoil | Product::Loki => loki::complete(file, &mut translation.file),
        Product::Mimir => mimir::complete(file, &mut translation.file),
        Product::Tempo => tempo::complete(file, &mut translation.file),
        Product::Prometheus => prometheus::complete(file, &mut translation.file),
        Product::Alertmanager => {}
    }
    translation
}

/// Translates limits of a tenant in a runtime file. Tempo groups them, as in `ingestion: {rate_limit_bytes: 1}`.
pub fn translate_limits(limits: &Value) -> Translation {
    let schema = Limits::default().to_value().unwrap_or_default();
    let schema = Value::Object(Map::from_iter([("limits_config".to_owned(), schema)]));
    let table: Vec<_> =
        tempo::grouped_limits().chain([("", crate::effect::used_as("limits_config"))]).collect();
    let unknown = Product::Trefoil.unknown();
    let mut translation =
        Walk { table: &table, schema: &schema, others: loki::OTHER_KEYS, unknown }.translate(limits);
    translation.file = tree::take(&mut translation.file, "limits_config").unwrap_or_else(tree::empty);
    translation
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

#[cfg(test)]
mod tests;
