//! Resources that all stores of a process share.

use crate::block_cache::BlockCache;
use crate::block_disk::BlockDisk;
use crate::catalogue::PartPolicy;
use crate::division::{Division, Rank};
use crate::head::HeadBudget;
use crate::result_cache::ResultCache;
use crate::retention_rules::SelectorParser;
use crate::size_limits::{ReadSizeLimits, SizeLimits};
use base::metrics::Registry;
use base::{ByteBudget, Clock, Error, Pool};
use bucket::Bucket;
use config::{Config, MemoryPlan};
use hashbrown::HashSet;
use limits::TenantLimits;
use model::{ReadPins, Signal, Tenant};
use std::sync::Arc;
use tokio::sync::{Mutex, Semaphore};

/// Number of permits for flushes. A flush takes more of them the larger its head is.
pub const FLUSH_PERMITS: usize = 64;

/// Batches that wait for a flush to catch up may take the memory for pushes divided by this number.
const PACED_SHARE: u64 = 32;

const COMPACTION_MEMORY_BYTES: u64 = 256 << 20;

/// Bucket, limits, threads, caches and memory budgets of all stores of a process. Clones share them.
#[derive(Clone)]
pub struct SharedResources {
    /// Settings of the process.
    pub(crate) config: Arc<Config>,
    /// Sizes of budgets and caches.
    pub(crate) memory: MemoryPlan,
    /// Holds blocks and catalogues.
    pub(crate) bucket: Bucket,
    /// The disk of the bucket, if that is a directory.
    pub(crate) block_disk: Arc<BlockDisk>,
    /// Current limits of each tenant.
    pub(crate) limits: TenantLimits,
    /// Current limits on the size of all blocks.
    pub(crate) size_limits: ReadSizeLimits,
    /// Source of the current time.
    pub(crate) clock: Clock,
    /// Registry for metrics.
    pub(crate) registry: Registry,
    /// Threads for computation.
    pub(crate) pool: Pool,
    /// Memory budget for heads.
    pub(crate) head_budget: HeadBudget,
    /// Memory budget for batches that wait for a flush to catch up.
    pub(crate) paced_memory: ByteBudget,
    /// Caches of open blocks, filters and pages.
    pub(crate) block_cache: BlockCache,
    /// Counts of earlier queries.
    pub(crate) result_cache: ResultCache,
    /// Limits the memory for flushes.
    pub(crate) flush_permits: Arc<Semaphore>,
    /// Names of blocks that a compaction failed to read. The lock is held during compaction.
    pub(crate) unmergeable_blocks: Arc<Mutex<HashSet<String>>>,
    pub(crate) compaction_memory: ByteBudget,
    /// Parser for the selectors of retention rules.
    pub(crate) parse_selector: SelectorParser,
    /// Pins, whose rows only delete requests remove.
    pub(crate) pins: Option<Arc<dyn ReadPins>>,
    /// Tells which blocks this process compacts and deletes.
    pub(crate) division: Division,
    /// Sizes at which a catalogue is stored in parts.
    pub(crate) part_policy: PartPolicy,
    /// Whether other nodes get copies of the records in the write-ahead logs.
    pub(crate) is_copied: bool,
}

impl SharedResources {
    /// Creates budgets and caches with the sizes in `config`.
    pub fn new(
        config: Arc<Config>,
        bucket: Bucket,
        limits: TenantLimits,
        clock: Clock,
        registry: Registry,
        pool: Pool,
    ) -> Self {
        let memory = config.memory_plan();
        let head_budget = HeadBudget::new(memory.head_bytes);
        let block_cache =
            BlockCache::new(bucket.clone(), &memory, config.query_range.cache_results, &registry);
        let result_cache = ResultCache::new(memory.result_cache_bytes, &registry);
        let flush_permits = Arc::new(Semaphore::new(FLUSH_PERMITS));
        let compaction_memory = ByteBudget::new("compaction", COMPACTION_MEMORY_BYTES);
        let unmergeable_blocks = Arc::default();
        let block_disk = Arc::new(BlockDisk::new(bucket.local_directory(), &config.wal_directory()));
        let size_limits = SizeLimits::of(&config);
        Self {
            config,
            memory,
            division: Division::alone(),
            bucket,
            block_disk,
            limits,
            size_limits: Arc::new(move || size_limits),
            clock,
            registry,
            pool,
            head_budget,
            paced_memory: ByteBudget::new("paced appends", memory.push_bytes / PACED_SHARE),
            block_cache,
            result_cache,
            flush_permits,
            unmergeable_blocks,
            compaction_memory,
            parse_selector: |_, selector| {
                Err(Error::bug(format!("this store cannot parse the selector {selector}")))
            },
            pins: None,
            part_policy: PartPolicy::default(),
            is_copied: false,
        }
    }

    /// Sets the parser for the selectors of retention rules. Without it, nothing is deleted for tenants that have
    /// such rules.
    #[must_use]
    pub fn with_selector_parser(self, parse_selector: SelectorParser) -> Self {
        Self { parse_selector, ..self }
    }

    /// Sets the source of pins. Without it, nothing is pinned.
    #[must_use]
    pub fn with_pins(self, pins: Arc<dyn ReadPins>) -> Self {
        Self { pins: Some(pins), ..self }
    }

    /// Sets the limits on the size of all blocks. Without this call, the configured limits apply.
    #[must_use]
    pub fn with_size_limits(self, size_limits: ReadSizeLimits) -> Self {
        Self { size_limits, ..self }
    }

    /// Sets which blocks this process compacts and deletes. Without it, it is all of them.
    #[must_use]
    pub fn with_division(self, division: Division) -> Self {
        Self { division, ..self }
    }

    /// The policy for the catalogue of `signal`.
    pub(crate) fn part_policy_of(&self, signal: Signal) -> PartPolicy {
        let limits = self.limits.clone();
        let division = self.division.clone();
        let for_leading = division.clone();
        let for_sharing = division.clone();
        let is_on_disk = self.bucket.local_directory().is_some();
        let held_days = move |tenant: &Tenant| {
            // Label aggregation goes through all days of a tenant in each round.
            let is_aggregated = signal.has_floats() && !limits(tenant).label_aggregation.is_empty();
            // The forecast of the disk needs all blocks of all signals in one process.
            let forecasts = is_on_disk && division.leads(Signal::ALL[0]);
            if forecasts || is_aggregated && division.owns_tenant(signal, tenant) {
                Some(Rank::ALONE)
            } else {
                division.rank(signal, tenant)
            }
        };
        PartPolicy {
            may_begin_parts: true,
            leads: Arc::new(move || for_leading.leads(signal)),
            shares_maintenance: Arc::new(move || for_sharing.shares(signal)),
            held_days: Arc::new(held_days),
            cache_bytes: self.memory.query_bytes / 4,
            ..self.part_policy.clone()
        }
    }

    /// Sets whether other nodes get copies of the records in the write-ahead logs.
    #[must_use]
    pub fn with_copies(self, is_copied: bool) -> Self {
        Self { is_copied, ..self }
    }
}
