//! Metric metadata: type, help and unit of each metric, as last sent by its sources. It is kept in memory
//! within a budget, and [`super::StoredMetricMetadata`] preserves it across restarts.

use hashbrown::HashMap;
use model::Tenant;
use parking_lot::Mutex;
use wire::series::{MetricMetadata, MetricType};

/// Maximum number of bytes for all tenants. Metadata that exceeds a budget is dropped.
const BYTES_MAX: usize = 64 << 20;

/// Maximum number of bytes for one tenant.
const TENANT_BYTES_MAX: usize = 16 << 20;

/// Approximate bytes of an entry besides its texts.
const ENTRY_BYTES: usize = 96;

/// Copy of the metadata of a metric.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct CachedMetadata {
    /// Type, such as counter or gauge.
    pub kind: MetricType,
    /// Description.
    pub help: String,
    /// Unit, such as `seconds`.
    pub unit: String,
}

/// Metadata by the name of the metric; for histograms and summaries the name without `_bucket`, `_sum`, `_count`.
pub type MetadataByMetric = HashMap<String, CachedMetadata>;

/// Metadata of the metrics of all tenants.
#[derive(Debug, Default)]
pub struct MetricMetadataCache {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// This state belongs to [`tenant_state::StateKind::MetricMetadata`].
    tenants: HashMap<Tenant, TenantMetadata>,
    bytes: usize,
}

#[derive(Debug, Default)]
struct TenantMetadata {
    metrics: MetadataByMetric,
    bytes: usize,
    /// Whether metadata changed since it was stored.
    is_changed: bool,
}

impl CachedMetadata {
    /// Copies `metadata`, with texts truncated to `text_bytes_max`.
    pub fn new(metadata: &MetricMetadata<'_>, text_bytes_max: usize) -> Self {
        let text = |bytes: &[u8]| {
            let mut text = String::from_utf8_lossy(bytes).into_owned();
            text.truncate(text.floor_char_boundary(text_bytes_max));
            text
        };
        Self { kind: metadata.kind, help: text(metadata.help), unit: text(metadata.unit) }
    }

    /// Whether type and texts equal those of `metadata`.
    pub fn is_copy_of(&self, metadata: &MetricMetadata<'_>) -> bool {
        let has_same_texts = (self.help.as_bytes(), self.unit.as_bytes()) == (metadata.help, metadata.unit);
        self.kind == metadata.kind && has_same_texts
    }

    fn bytes(&self, name: &str) -> usize {
        name.len() + self.help.len() + self.unit.len() + ENTRY_BYTES
    }
}

impl MetricMetadataCache {
    /// Adds `metrics` of `tenant`, and replaces older metadata of the same metrics.
    pub fn put(&self, tenant: &Tenant, metrics: MetadataByMetric) {
        self.add(tenant, metrics, true);
    }

    /// Adds stored `metrics` of `tenant`, except those that have newer metadata.
    pub fn put_stored(&self, tenant: &Tenant, metrics: MetadataByMetric) {
        self.add(tenant, metrics, false);
    }

    /// Tenants whose metadata changed since the last call.
    pub fn take_changed(&self) -> Vec<Tenant> {
        let mut state = self.state.lock();
        let changed = state
            .tenants
            .iter_mut()
            .filter_map(|(tenant, own)| std::mem::take(&mut own.is_changed).then(|| tenant.clone()));
        changed.collect()
    }

    /// Marks `tenant` as changed again after a failed save, so that the next [`MetricMetadataCache::take_changed`] returns it.
    pub fn mark_changed(&self, tenant: &Tenant) {
        if let Some(own) = self.state.lock().tenants.get_mut(tenant) {
            own.is_changed = true;
        }
    }

    /// Drops the metadata of `tenant`.
    pub fn forget_tenant(&self, tenant: &Tenant) {
        let mut state = self.state.lock();
        let freed_bytes = state.tenants.remove(tenant).map_or(0, |own| own.bytes);
        state.bytes -= freed_bytes;
    }

    fn add(&self, tenant: &Tenant, metrics: MetadataByMetric, replaces: bool) {
        if metrics.is_empty() {
            return;
        }
        let mut state = self.state.lock();
        let State { tenants, bytes } = &mut *state;
        let own = tenants.entry(tenant.clone()).or_default();
        for (name, metadata) in metrics {
            let old = own.metrics.get(&name);
            if old.is_some_and(|old| !replaces || *old == metadata) {
                continue;
            }
            let new_bytes = metadata.bytes(&name);
            let old_bytes = old.map_or(0, |old| old.bytes(&name));
            let fits = *bytes - old_bytes + new_bytes <= BYTES_MAX
                && own.bytes - old_bytes + new_bytes <= TENANT_BYTES_MAX;
            if fits {
                *bytes = *bytes - old_bytes + new_bytes;
                own.bytes = own.bytes - old_bytes + new_bytes;
                own.metrics.insert(name, metadata);
                own.is_changed |= replaces;
            }
        }
    }

    /// Metadata of the metric `name`.
    pub fn get(&self, tenant: &Tenant, name: &str) -> Option<CachedMetadata> {
        self.state.lock().tenants.get(tenant)?.metrics.get(name).cloned()
    }

    /// Metadata of all metrics of `tenant`, ascending by name.
    pub fn all(&self, tenant: &Tenant) -> Vec<(String, CachedMetadata)> {
        let state = self.state.lock();
        let metrics = state.tenants.get(tenant).into_iter().flat_map(|own| &own.metrics);
        let mut all: Vec<_> = metrics.map(|(name, metadata)| (name.clone(), metadata.clone())).collect();
        drop(state);
        all.sort_by(|a, b| a.0.cmp(&b.0));
        all
    }
}

#[cfg(test)]
mod tests;
