//! Metrics of a store, named `trefoil_store_…` and labelled with the signal. The store of logs also exposes
//! some of them under the names that Loki's dashboards use. Loki's "chunk" corresponds to a run of one
//! stream.

use base::metrics::{Counter, Gauge, Histogram, Metric, Registry, Series};
use hashbrown::{HashMap, HashSet};
use model::{Signal, Tenant};
use parking_lot::Mutex;
use std::sync::Arc;

static STREAMS: Metric = Metric::gauge("trefoil_store_streams", "Active streams.", &["signal", "tenant"]);
static STREAMS_CREATED: Metric = Metric::counter(
    "trefoil_store_streams_created_total",
    "Streams that became active.",
    &["signal", "tenant"],
);
static STREAMS_REMOVED: Metric = Metric::counter(
    "trefoil_store_streams_removed_total",
    "Streams that were removed because they were idle.",
    &["signal", "tenant"],
);
static STREAMS_REFUSED: Metric = Metric::counter(
    "trefoil_store_refused_streams_total",
    "New streams that were rejected, by the selector that has used up the tenant's limit, if there is one.",
    &["signal", "tenant", "selector"],
);
static OWNED_DAYS: Metric = Metric::gauge(
    "trefoil_store_maintained_days",
    "Days whose blocks this process maintains, counted for each tenant.",
    &["signal"],
);
static BACKLOG: Metric = Metric::gauge(
    "trefoil_store_maintenance_backlog",
    "Maintenance jobs of this process that are due, running or have failed.",
    &["signal", "work"],
);
static RUNS: Metric = Metric::gauge("trefoil_store_runs", "Runs of rows in memory.", &["signal"]);
static FLUSHING: Metric =
    Metric::gauge("trefoil_store_flushing_tenants", "Tenants being flushed.", &["signal"]);
static FLUSHED: Metric = Metric::counter(
    "trefoil_store_runs_flushed_total",
    "Runs flushed into blocks, by reason.",
    &["signal", "reason"],
);
static FLUSH_FAILURES: Metric = Metric::counter(
    "trefoil_store_flush_failures_total",
    "Failed attempts of flush steps. Each is tried again.",
    &["signal"],
);
static FLUSH_FAILING: Metric = Metric::gauge(
    "trefoil_store_flush_failing_seconds",
    "Time for which the oldest unfinished flush has been failing; 0 if none fails.",
    &["signal"],
);
static REPLAY_ACTIVE: Metric = Metric::gauge(
    "trefoil_store_replay_active",
    "1 while the write-ahead log is being replayed, otherwise 0.",
    &["signal"],
);
static REPLAY_SECONDS: Metric = Metric::gauge(
    "trefoil_store_replay_duration_seconds",
    "Duration of the last replay of the write-ahead log in seconds.",
    &["signal"],
);
static REPLAY_FLUSHING: Metric = Metric::gauge(
    "trefoil_store_replay_flushing",
    "1 while a replay waits for a flush to free memory, otherwise 0.",
    &["signal"],
);
static REPLAY_CORRUPT: Metric = Metric::counter(
    "trefoil_store_replay_corrupt_batches_total",
    "Records of the write-ahead log that were skipped because they do not hold a valid batch.",
    &["signal"],
);
static HEAD_BYTES: Metric = Metric::gauge(
    "trefoil_store_head_bytes",
    "Bytes of memory taken by data that is not in blocks yet.",
    &["signal"],
);
static WAL_BYTES: Metric =
    Metric::gauge("trefoil_wal_bytes", "Size of the write-ahead log on the disk in bytes.", &["signal"]);
static BLOCKS: Metric = Metric::gauge("trefoil_store_blocks", "Blocks in the catalogue.", &["signal"]);
pub static CATALOGUE_BYTES: Metric = Metric::gauge(
    "trefoil_store_catalogue_bytes",
    "Size of all blocks in the catalogue, as stored and raw. A node that holds only a part of a large catalogue omits it.",
    &["signal", "form"],
);
static BLOCKS_WRITTEN: Metric =
    Metric::counter("trefoil_store_blocks_written_total", "Blocks put into the bucket.", &["signal"]);
static BLOCK_RAW_BYTES: Metric = Metric::counter(
    "trefoil_store_block_raw_bytes_total",
    "Bytes of bodies and metadata in blocks written.",
    &["signal"],
);
static BLOCK_STORED_BYTES: Metric =
    Metric::counter("trefoil_store_block_stored_bytes_total", "Bytes of blocks written.", &["signal"]);
static FLUSH_SECONDS: Metric = Metric::histogram(
    "trefoil_store_flush_seconds",
    "Duration in seconds from freezing the head of a tenant to committing its blocks.",
    &["signal"],
    base::metrics::SECONDS_BUCKETS,
);
static APPEND_WAITS: Metric =
    Metric::counter("trefoil_store_append_waits_total", "Appends that had to wait for memory.", &["signal"]);
static PACED_APPENDS: Metric = Metric::counter(
    "trefoil_store_paced_appends_total",
    "Appends that waited briefly because data arrived faster than it was flushed.",
    &["signal"],
);
static ROWS: Metric = Metric::counter(
    "trefoil_store_rows_total",
    "Appended log lines, samples or spans, without the samples that record the evaluations of rule groups.",
    &["signal"],
);
static DUPLICATES: Metric = Metric::counter(
    "trefoil_store_duplicates_total",
    "Duplicate log lines, samples or spans that were dropped during ingestion, flushes or compaction.",
    &["signal"],
);
static BLOCKS_RETIRED: Metric = Metric::counter(
    "trefoil_store_blocks_retired_total",
    "Blocks removed from the catalogue by retention.",
    &["signal"],
);
static BLOCKS_REWRITTEN: Metric = Metric::counter(
    "trefoil_store_blocks_rewritten_total",
    "Blocks that retention rewrote without their expired streams.",
    &["signal"],
);

static AGGREGATED: Metric = Metric::counter(
    "trefoil_store_aggregated_series_total",
    "Series that label aggregation replaced by sums, counted for each day.",
    &["tenant"],
);
static NOT_AGGREGATED: Metric = Metric::counter(
    "trefoil_store_aggregation_skipped_series_total",
    "Series that label aggregation left as they are, counted each time that it looks at a day.",
    &["tenant", "reason"],
);

static DAMAGED_READS: Metric = Metric::counter(
    "trefoil_store_damaged_reads_total",
    "Blocks and pages that queries left out because they are damaged. Each query counts.",
    &["signal"],
);
static COMPACTIONS: Metric =
    Metric::counter("trefoil_store_compactions_total", "Compactions of small blocks.", &["signal"]);
static COMPACTION_RAW_BYTES: Metric = Metric::counter(
    "trefoil_store_compaction_raw_bytes_total",
    "Bytes of bodies and metadata in compacted blocks.",
    &["signal"],
);
static DENSE_SAVED_BYTES: Metric = Metric::counter(
    "trefoil_store_dense_saved_bytes_total",
    "Stored bytes that the dense encoding of old blocks has saved.",
    &["signal"],
);
static COMPACTION_FAILURES: Metric = Metric::counter(
    "trefoil_store_compaction_failures_total",
    "Compactions that failed because a block could not be read.",
    &["signal"],
);
static ORPHANS: Metric = Metric::counter(
    "trefoil_store_orphans_total",
    "Orphaned objects that were marked for deletion. A crash can leave such objects behind.",
    &["signal"],
);

static PAGE_CACHE_BYTES: Metric =
    Metric::gauge("trefoil_page_cache_bytes", "Bytes of memory taken by the page cache.", &[]);
static RESULT_CACHE_BYTES: Metric =
    Metric::gauge("trefoil_result_cache_bytes", "Bytes of memory taken by the cache of counts.", &[]);
static RESULT_CACHE_REQUESTS: Metric = Metric::counter(
    "trefoil_result_cache_requests_total",
    "Parts of queries that count the data of whole hours: hit if the counts were cached, otherwise miss.",
    &["result"],
);
static PAGE_CACHE_REQUESTS: Metric = Metric::counter(
    "trefoil_page_cache_requests_total",
    "Pages read by queries: hit if all needed bytes were in the page cache, otherwise miss.",
    &["result"],
);

/// Metrics of the page cache, which all stores of a process share.
#[derive(Clone, Debug)]
pub struct PageCacheMetrics {
    /// Bytes of memory.
    pub bytes: Gauge,
    /// Pages that were read from the cache alone.
    pub hits: Counter,
    /// Pages for which at least some bytes were fetched.
    pub misses: Counter,
}

impl PageCacheMetrics {
    /// Registers the metrics in `registry`.
    pub fn new(registry: &Registry) -> Self {
        Self {
            bytes: registry.gauge(&PAGE_CACHE_BYTES, &[]),
            hits: registry.counter(&PAGE_CACHE_REQUESTS, &["hit"]),
            misses: registry.counter(&PAGE_CACHE_REQUESTS, &["miss"]),
        }
    }
}

/// Metrics of the result cache, which all stores of a process share.
#[derive(Clone, Debug)]
pub struct ResultCacheMetrics {
    /// Bytes of memory.
    pub bytes: Gauge,
    /// Results that were found.
    pub hits: Counter,
    /// Results that had to be counted.
    pub misses: Counter,
}

impl ResultCacheMetrics {
    /// Registers the metrics in `registry`.
    pub fn new(registry: &Registry) -> Self {
        Self {
            bytes: registry.gauge(&RESULT_CACHE_BYTES, &[]),
            hits: registry.counter(&RESULT_CACHE_REQUESTS, &["hit"]),
            misses: registry.counter(&RESULT_CACHE_REQUESTS, &["miss"]),
        }
    }
}

/// Metrics under the names of Loki, exposed by the store of logs.
mod loki {
    use super::Metric;

    pub static STREAMS: Metric =
        Metric::gauge("loki_ingester_memory_streams", "Active streams.", &["tenant"]);
    pub static STREAMS_CREATED: Metric =
        Metric::counter("loki_ingester_streams_created_total", "Streams that became active.", &["tenant"]);
    pub static STREAMS_REMOVED: Metric = Metric::counter(
        "loki_ingester_streams_removed_total",
        "Streams that were removed because they were idle.",
        &["tenant"],
    );
    pub static RUNS: Metric = Metric::gauge("loki_ingester_memory_chunks", "Runs of lines in memory.", &[]);
    pub static FLUSHING: Metric =
        Metric::gauge("loki_ingester_flush_queue_length", "Tenants being flushed.", &[]);
    pub static FLUSHED: Metric = Metric::counter(
        "loki_ingester_chunks_flushed_total",
        "Runs flushed into blocks, by reason.",
        &["reason"],
    );
    pub static FLUSH_FAILURES: Metric = Metric::counter(
        "loki_ingester_chunks_flush_failures_total",
        "Failed attempts of flush steps. Each is tried again.",
        &[],
    );
    pub static REPLAY_ACTIVE: Metric = Metric::gauge(
        "loki_ingester_wal_replay_active",
        "1 while the write-ahead log is being replayed, otherwise 0.",
        &[],
    );
    pub static REPLAY_SECONDS: Metric = Metric::gauge(
        "loki_ingester_wal_replay_duration_seconds",
        "Duration of the last replay of the write-ahead log in seconds.",
        &[],
    );
    pub static REPLAY_FLUSHING: Metric = Metric::gauge(
        "loki_ingester_wal_replay_flushing",
        "1 while a replay waits for a flush to free memory, otherwise 0.",
        &[],
    );
    pub static LOG_RECORDS: Metric = Metric::counter(
        "loki_ingester_wal_records_logged_total",
        "Records written to the write-ahead log.",
        &[],
    );
    pub static LOG_BYTES: Metric = Metric::counter(
        "loki_ingester_wal_logged_bytes_total",
        "Bytes of records written to the write-ahead log.",
        &[],
    );
    pub static LOG_CORRUPTIONS: Metric = Metric::counter(
        "loki_ingester_wal_corruptions_total",
        "Damaged ranges found in the write-ahead log.",
        &[],
    );
    pub static LOG_DISK_FULL: Metric = Metric::counter(
        "loki_ingester_wal_disk_full_failures_total",
        "Records rejected because the disk of the write-ahead log was full.",
        &[],
    );
}

/// Metrics under the names of Mimir and Tempo, exposed by the stores of metrics and traces.
mod mimir_and_tempo {
    use super::Metric;

    pub static SERIES: Metric =
        Metric::gauge("cortex_ingester_memory_series", "Active series of a tenant.", &["user"]);
    pub static ACTIVE_SERIES: Metric =
        Metric::gauge("cortex_ingester_active_series", "Active series of a tenant.", &["user"]);
    pub static SERIES_CREATED: Metric = Metric::counter(
        "cortex_ingester_memory_series_created_total",
        "Series that became active.",
        &["user"],
    );
    pub static SERIES_REMOVED: Metric = Metric::counter(
        "cortex_ingester_memory_series_removed_total",
        "Series that were removed because they were idle.",
        &["user"],
    );
    pub static BLOCKS_FLUSHED: Metric =
        Metric::counter("tempo_ingester_blocks_flushed_total", "Blocks of spans put into the bucket.", &[]);
    pub static FLUSH_FAILURES: Metric = Metric::counter(
        "tempo_ingester_failed_flushes_total",
        "Failed attempts to flush spans. Each is tried again.",
        &[],
    );
}

/// Maximum number of distinct values of the label `selector` in the counter of rejected streams.
const SELECTORS_MAX: usize = 1000;

/// Metrics of one store.
#[derive(Clone, Debug)]
pub struct Metrics {
    registry: Registry,
    signal: Signal,
    /// Selectors that the counter of rejected streams has.
    selectors: Arc<Mutex<HashSet<String>>>,
    /// The backlog gauge for each kind of maintenance that has run a round.
    backlogs: Arc<Mutex<HashMap<&'static str, Gauge>>>,
    /// Days that this process maintains.
    pub owned_days: Gauge,
    pub memory_runs: Gauge,
    /// Tenants that are being flushed.
    pub flush_queue: Gauge,
    /// Failed attempts of steps of a flush.
    pub flush_failures: Counter,
    /// Time for which the oldest unfinished flush has been failing.
    pub flush_failing_seconds: Gauge,
    /// 1 during a replay, otherwise 0.
    pub replay_active: Gauge,
    /// Duration of the last replay in seconds.
    pub replay_seconds: Gauge,
    /// 1 while a replay waits for a flush, otherwise 0.
    pub replay_flushing: Gauge,
    /// Records without a valid batch.
    pub replay_corrupt: Counter,
    /// Bytes of memory taken by heads.
    pub head_bytes: Gauge,
    /// Size of the write-ahead log in bytes.
    pub wal_bytes: Gauge,
    /// Blocks in the catalogue.
    pub blocks: Gauge,
    /// Blocks put into the bucket.
    pub blocks_written: Counter,
    /// Bytes of bodies and metadata in the written blocks.
    pub block_raw_bytes: Counter,
    /// Bytes of the written blocks as stored.
    pub block_stored_bytes: Counter,
    /// Duration of flushes in seconds.
    pub flush_seconds: Histogram,
    /// Appends that waited for memory.
    pub append_waits: Counter,
    /// Appends that waited for a flush to catch up.
    pub paced_appends: Counter,
    /// Appended rows.
    pub rows: Counter,
    /// Rows dropped as duplicates.
    pub duplicates: Counter,
    /// Blocks removed by retention.
    pub blocks_retired: Counter,
    /// Blocks rewritten by retention.
    pub blocks_rewritten: Counter,
    /// Damaged blocks and pages that queries left out.
    pub damaged_reads: Counter,
    /// Finished compactions.
    pub compactions: Counter,
    /// Bytes of bodies and metadata in compacted blocks.
    pub compaction_raw_bytes: Counter,
    /// Stored bytes that the dense encoding has saved.
    pub dense_saved_bytes: Counter,
    /// Compactions that failed because a block cannot be read.
    pub compaction_failures: Counter,
    /// Orphaned objects that were marked for deletion.
    pub orphans: Counter,
}

#[derive(Clone, Debug)]
pub struct TenantMetrics {
    /// Active streams.
    pub streams: Gauge,
    /// Streams that became active.
    pub streams_created: Counter,
    /// Streams that were removed because they were idle.
    pub streams_removed: Counter,
}

impl Metrics {
    /// Registers the metrics of the store of `signal` in `registry`.
    pub fn new(registry: &Registry, signal: Signal) -> Self {
        let word = [signal.name()];
        let counter = |metric| registry.counter(metric, &word);
        let gauge = |metric| registry.gauge(metric, &word);
        let metrics = Self {
            registry: registry.clone(),
            signal,
            selectors: Arc::default(),
            backlogs: Arc::default(),
            owned_days: gauge(&OWNED_DAYS),
            memory_runs: gauge(&RUNS),
            flush_queue: gauge(&FLUSHING),
            flush_failures: counter(&FLUSH_FAILURES),
            flush_failing_seconds: gauge(&FLUSH_FAILING),
            replay_active: gauge(&REPLAY_ACTIVE),
            replay_seconds: gauge(&REPLAY_SECONDS),
            replay_flushing: gauge(&REPLAY_FLUSHING),
            replay_corrupt: counter(&REPLAY_CORRUPT),
            head_bytes: gauge(&HEAD_BYTES),
            wal_bytes: gauge(&WAL_BYTES),
            blocks: gauge(&BLOCKS),
            blocks_written: counter(&BLOCKS_WRITTEN),
            block_raw_bytes: counter(&BLOCK_RAW_BYTES),
            block_stored_bytes: counter(&BLOCK_STORED_BYTES),
            flush_seconds: registry.histogram(&FLUSH_SECONDS, &word),
            append_waits: counter(&APPEND_WAITS),
            paced_appends: counter(&PACED_APPENDS),
            rows: counter(&ROWS),
            duplicates: counter(&DUPLICATES),
            blocks_retired: counter(&BLOCKS_RETIRED),
            blocks_rewritten: counter(&BLOCKS_REWRITTEN),
            damaged_reads: counter(&DAMAGED_READS),
            compactions: counter(&COMPACTIONS),
            compaction_raw_bytes: counter(&COMPACTION_RAW_BYTES),
            dense_saved_bytes: counter(&DENSE_SAVED_BYTES),
            compaction_failures: counter(&COMPACTION_FAILURES),
            orphans: counter(&ORPHANS),
        };
        metrics.show_as_loki(&loki::RUNS, &[], &metrics.memory_runs);
        metrics.show_as_loki(&loki::FLUSHING, &[], &metrics.flush_queue);
        metrics.show_as_loki(&loki::FLUSH_FAILURES, &[], &metrics.flush_failures);
        metrics.show_as_loki(&loki::REPLAY_ACTIVE, &[], &metrics.replay_active);
        metrics.show_as_loki(&loki::REPLAY_SECONDS, &[], &metrics.replay_seconds);
        metrics.show_as_loki(&loki::REPLAY_FLUSHING, &[], &metrics.replay_flushing);
        if signal.has_tempo_metrics() {
            registry.add_alias(&mimir_and_tempo::BLOCKS_FLUSHED, &[], &metrics.blocks_written);
            registry.add_alias(&mimir_and_tempo::FLUSH_FAILURES, &[], &metrics.flush_failures);
        }
        metrics
    }

    /// Exposes metrics of the write-ahead log under the names of Loki.
    pub fn show_wal_as_loki(&self, log: &wal::Metrics) {
        self.show_as_loki(&loki::LOG_RECORDS, &[], &log.records);
        self.show_as_loki(&loki::LOG_BYTES, &[], &log.bytes);
        self.show_as_loki(&loki::LOG_CORRUPTIONS, &[], &log.corruptions);
        self.show_as_loki(&loki::LOG_DISK_FULL, &[], &log.disk_full);
    }

    /// Exposes `series` under a name of Loki if this is the store of logs.
    fn show_as_loki(&self, metric: &'static Metric, values: &[&str], series: impl Into<Series>) {
        if self.signal.has_loki_metrics() {
            self.registry.add_alias(metric, values, series);
        }
    }

    /// The backlog of one kind of maintenance.
    pub fn backlog(&self, work: &'static str) -> Gauge {
        let register = || self.registry.gauge(&BACKLOG, &[self.signal.name(), work]);
        self.backlogs.lock().entry(work).or_insert_with(register).clone()
    }

    /// The backlogs of all kinds of maintenance.
    pub fn backlogs(&self) -> Vec<Gauge> {
        self.backlogs.lock().values().cloned().collect()
    }

    /// Metrics of `tenant`.
    pub fn tenant(&self, tenant: &Tenant) -> TenantMetrics {
        let values = [self.signal.name(), tenant.as_str()];
        let metrics = TenantMetrics {
            streams: self.registry.gauge(&STREAMS, &values),
            streams_created: self.registry.counter(&STREAMS_CREATED, &values),
            streams_removed: self.registry.counter(&STREAMS_REMOVED, &values),
        };
        self.show_as_loki(&loki::STREAMS, &[tenant.as_str()], &metrics.streams);
        self.show_as_loki(&loki::STREAMS_CREATED, &[tenant.as_str()], &metrics.streams_created);
        self.show_as_loki(&loki::STREAMS_REMOVED, &[tenant.as_str()], &metrics.streams_removed);
        if self.signal.has_mimir_metrics() {
            let user = [tenant.as_str()];
            self.registry.add_alias(&mimir_and_tempo::SERIES, &user, &metrics.streams);
            self.registry.add_alias(&mimir_and_tempo::ACTIVE_SERIES, &user, &metrics.streams);
            self.registry.add_alias(&mimir_and_tempo::SERIES_CREATED, &user, &metrics.streams_created);
            self.registry.add_alias(&mimir_and_tempo::SERIES_REMOVED, &user, &metrics.streams_removed);
        }
        metrics
    }

    /// Counts new streams of `tenant` that were rejected. `selector` matches the streams that have used up
    /// the limit. After [`SELECTORS_MAX`], further selectors are counted as one.
    pub fn count_refused(&self, tenant: &Tenant, selector: &str, streams: u64) {
        let mut selectors = self.selectors.lock();
        let is_known = selectors.contains(selector);
        let selector = if is_known || selectors.len() < SELECTORS_MAX { selector } else { "" };
        if !is_known && !selector.is_empty() {
            selectors.insert(selector.to_owned());
        }
        let values = [self.signal.name(), tenant.as_str(), selector];
        self.registry.counter(&STREAMS_REFUSED, &values).add(streams as f64);
    }

    /// Counts `tenant`'s series that were replaced by sums.
    pub fn aggregated(&self, tenant: &Tenant) -> Counter {
        self.registry.counter(&AGGREGATED, &[tenant.as_str()])
    }

    /// Counts `tenant`'s series that keep their labels for `reason`.
    pub fn not_aggregated(&self, tenant: &Tenant, reason: &str) -> Counter {
        self.registry.counter(&NOT_AGGREGATED, &[tenant.as_str(), reason])
    }

    /// Counter of runs flushed for `reason`.
    pub fn flushed(&self, reason: &'static str) -> Counter {
        let counter = self.registry.counter(&FLUSHED, &[self.signal.name(), reason]);
        self.show_as_loki(&loki::FLUSHED, &[reason], &counter);
        counter
    }
}
