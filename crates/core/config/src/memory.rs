//! Division of the memory of a process among its parts.

use crate::{Config, Role};
use base::memory::MemoryLimit;

/// Largest default of `trefoil.head_memory`.
const HEAD_BYTES_MAX: u64 = 3 << 30;
/// Largest default of `distributor.max_inflight_bytes`.
const PUSH_BYTES_MAX: u64 = 2 << 30;
/// Largest default of `trefoil.flush_bytes` for logs and traces.
const FLUSH_BYTES_MAX: u64 = 128 << 20;
/// Largest default of `trefoil.page_cache`. The other caches are parts of this default.
const CACHE_BYTES_MAX: u64 = 256 << 20;

/// Bytes that each part of a process may take. `docs/internals/design/memory.md` has the reasons for the shares.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MemoryPlan {
    /// Rows that are in no block yet.
    pub head_bytes: u64,
    /// Size at which a tenant's unflushed log lines or spans are written to a block.
    pub flush_bytes: u64,
    /// Size at which a tenant's unflushed samples are written to a block.
    pub sample_flush_bytes: u64,
    /// Pushes in progress.
    pub push_bytes: u64,
    /// Long request lines and headers of all connections.
    pub header_bytes: u64,
    /// Queries of all tenants.
    pub query_bytes: u64,
    /// Rules, alerts, silences and other objects of all tenants.
    pub object_bytes: u64,
    /// Pages that queries have read.
    pub page_cache_bytes: u64,
    /// Tables of open blocks.
    pub table_cache_bytes: u64,
    /// Filters of blocks.
    pub filter_cache_bytes: u64,
    /// Counts of earlier queries.
    pub result_cache_bytes: u64,
    /// Blocks that one compaction reads.
    pub merge_bytes: u64,
}

impl Config {
    /// The memory that the process may use. Reads the limit from the system each time.
    pub fn memory_limit(&self) -> MemoryLimit {
        match self.trefoil.memory_limit.0 {
            0 => base::memory::detected_limit(),
            bytes => MemoryLimit { bytes, source: "trefoil.memory_limit".to_owned() },
        }
    }

    /// Divides [`Config::memory_limit`].
    pub fn memory_plan(&self) -> MemoryPlan {
        MemoryPlan::new(self, base::memory::available_bytes())
    }
}

impl MemoryPlan {
    /// Uses the sizes that `config` sets, and derives the others as shares of the total memory. The total is
    /// `trefoil.memory_limit`, or `detected_bytes` if that is not set.
    pub(crate) fn new(config: &Config, detected_bytes: u64) -> Self {
        let or_default = |bytes: u64, default_bytes: u64| if bytes == 0 { default_bytes } else { bytes };
        let available_bytes = or_default(config.trefoil.memory_limit.0, detected_bytes);
        let quarter = available_bytes / 4;
        let settings = &config.trefoil;
        let head_bytes = or_default(settings.head_memory.0, quarter.min(HEAD_BYTES_MAX));
        let cache_bytes = (available_bytes / 16).min(CACHE_BYTES_MAX);
        // An unknown target stops the start elsewhere.
        let roles = Role::of_target(&config.target).unwrap_or_else(|_| Role::ALL.to_vec());
        let spare = SpareBytes::of(&roles, available_bytes);
        Self {
            head_bytes,
            flush_bytes: or_default(settings.flush_bytes.0, (head_bytes / 4).min(FLUSH_BYTES_MAX)),
            sample_flush_bytes: or_default(settings.flush_bytes.0, head_bytes / 3),
            push_bytes: or_default(config.distributor.max_inflight_bytes.0, quarter.min(PUSH_BYTES_MAX)),
            header_bytes: available_bytes / 16,
            query_bytes: or_default(settings.query_memory.0, quarter + spare.for_queries),
            object_bytes: or_default(settings.object_memory.0, available_bytes / 5),
            page_cache_bytes: settings.page_cache.map_or(cache_bytes, |size| size.0),
            table_cache_bytes: cache_bytes,
            filter_cache_bytes: cache_bytes / 2,
            result_cache_bytes: cache_bytes / 4,
            merge_bytes: available_bytes / 10 + spare.for_merges,
        }
    }
}

/// Memory that a process does not need for the roles that it lacks, grouped by the part that receives it instead.
#[derive(Default)]
struct SpareBytes {
    for_queries: u64,
    for_merges: u64,
}

impl SpareBytes {
    fn of(roles: &[Role], available_bytes: u64) -> Self {
        if roles.contains(&Role::Ingester) {
            return Self::default();
        }
        let of_heads = available_bytes / 4;
        // A process that is not a distributor still forwards pushes and accepts OTLP over gRPC, so it keeps half of the share for
        // pushes.
        let of_pushes = if roles.contains(&Role::Distributor) { 0 } else { available_bytes / 8 };
        if roles.contains(&Role::Querier) || roles.contains(&Role::Ruler) {
            Self { for_queries: of_heads + of_pushes, ..Self::default() }
        } else if roles.contains(&Role::Compactor) {
            Self { for_merges: of_heads, ..Self::default() }
        } else {
            Self::default()
        }
    }
}

#[cfg(test)]
mod tests;
