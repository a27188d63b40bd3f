//! A server over a store in memory, with the settings of the Loki whose answers were recorded.

use api::context::Context;
use base::unit::{ByteSize, Period};
use base::{Error, Pool, Result};
use config::Config;
use limits::{Limits, TenantLimits};
use model::Tenant;
use model::memory_store::MemoryStore;
use std::collections::HashMap;
use std::path::Path;
use std::sync::Arc;

/// An empty store with the settings of the recorded Loki and the limits per tenant in the file `overrides`.
pub fn context(overrides: Option<&Path>) -> Result<Context> {
    let context = Context::with_store(Arc::new(MemoryStore::new()), Pool::new(0)?);
    let limits = limits(overrides)?;
    let mut config = Config::for_tests();
    config.file_product = "loki";
    config.auth_enabled = true;
    config.querier.multi_tenant_queries_enabled = true;
    Ok(context.with(|parts| (parts.core.config, parts.core.limits) = (Arc::new(config), limits)))
}

fn limits(path: Option<&Path>) -> Result<TenantLimits> {
    let reference = Limits {
        reject_old_samples: false,
        reject_old_samples_max_age: Period::seconds(168 * 3600),
        shorten_long_lines: false,
        max_label_names_per_series: 15,
        max_label_value_length: 2048,
        max_structured_metadata_entries_count: 128,
        ingestion_rate_mb: 200.0,
        ingestion_burst_size_mb: 400.0,
        per_stream_rate_limit: ByteSize(200 << 20),
        per_stream_rate_limit_burst: ByteSize(400 << 20),
        query_timeout: Period::seconds(120),
        max_query_length: Period::seconds(721 * 3600),
        shard_aggregations: vec!["approx_topk".to_owned()],
        ..Limits::default()
    };
    let mut tenants = HashMap::new();
    if let Some(path) = path {
        let unreadable =
            |e: &dyn std::fmt::Display| Error::invalid(format!("cannot read {}: {e}", path.display()));
        let text = std::fs::read_to_string(path).map_err(|e| unreadable(&e))?;
        let yaml: serde_json::Value = config::yaml::from_str(&text).map_err(|e| unreadable(&e))?;
        for (tenant, overrides) in yaml["overrides"].as_object().into_iter().flatten() {
            let overrides = overrides.as_object().cloned().unwrap_or_default();
            tenants.insert(Tenant::new(tenant)?, Arc::new(config::with_overrides(&reference, overrides)?));
        }
    }
    let reference = Arc::new(reference);
    Ok(Arc::new(move |tenant| tenants.get(tenant).unwrap_or(&reference).clone()))
}
