//! `metadata`: type, help and unit of metrics.

use crate::error::HttpResult;
use crate::query::prometheus::params;
use crate::query::{QueryRequest, json_response};
use ingest::samples::CachedMetadata;
use std::collections::BTreeMap;
use wire::json_text::{put_array, put_key};
use wire::response::prometheus::{Annotations, put_object, success};

/// Warning in a cluster, whose nodes do not exchange metadata.
const LOCAL_WARNING: &str = "the list has only the metadata that was pushed through the node that answers";

/// Returns the metadata that sources have sent; different metadata of one metric in several tenants is all returned.
pub async fn metadata(request: QueryRequest) -> HttpResult {
    let limit = params::limit(&request.params)?.unwrap_or(usize::MAX);
    let metric = request.params.get("metric");
    let mut by_metric: BTreeMap<String, Vec<CachedMetadata>> = BTreeMap::new();
    for tenant in request.tenants.all() {
        for (name, metadata) in request.context.admission().metric_metadata.all(tenant) {
            if metric.is_empty() || metric == name {
                let entries = by_metric.entry(name).or_default();
                if !entries.contains(&metadata) {
                    entries.push(metadata);
                }
            }
        }
    }
    let warnings = (!request.context.cluster().is_alone()).then(|| LOCAL_WARNING.to_owned());
    let annotations = Annotations { warnings: warnings.into_iter().collect(), infos: Vec::new() };
    Ok(json_response(success(&annotations, |out| {
        out.push(b'{');
        for (name, entries) in by_metric.iter().take(limit) {
            put_key(out, name);
            put_array(out, entries, |out, metadata| {
                let CachedMetadata { kind, help, unit } = metadata;
                put_object(out, [("type", kind.name()), ("help", help), ("unit", unit)]);
            });
        }
        out.push(b'}');
    })))
}
