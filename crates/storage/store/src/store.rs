//! Public interface of a store: opening, shutdown, and the traits of `model` that it implements.

use crate::background;
use crate::compact::{CompactionMode, CompactionStats, MaintenanceShare};
use crate::copy_blocks::{folder_bucket, snapshot_blocks};
use crate::deletion::Progress;
use crate::engine::{Engine, EngineParts, Phase};
use crate::flush::FlushReason;
use crate::label_set::LabelPart;
use crate::labels::label_texts;
use crate::log_copies::CopyLog;
use crate::log_files::LogFiles;
use crate::resources::SharedResources;
use crate::retention::RetentionStats;
use crate::summed_rows::select_once;
use crate::validate::{validate, wal_sync};
use crate::{disk_space, select, writer_name};
use base::{Error, Result};
use bytes::Bytes;
use hashbrown::HashSet;
use model::late_days::{LateDays, LateDaysQuery};
use model::{
    Ack, Append, Batch, BoxFuture, Copies, Deletion, Deletions, EraseStep, Estimate, Follow, FollowEvent,
    LogState, Operate, Peers, PerSignal, PlannedDeletion, Recent, RecentLogs, RecentQuery, RecentRows,
    RecentSource, RecentStreams, Replicate, RunStream, Select, Selection, SeparationTimes, Signal,
    StreamQuery, StreamStats, Tenant,
};
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use wal::{Options, Replay, Wal};

/// Bytes of records that may wait for the writer thread of the WAL.
const WAL_QUEUE_BYTES: u32 = 64 << 20;
/// Version of segments that may have compressed batches and records of samples (`docs/internals/format/wal.md`).
const WAL_VERSION: u32 = 3;
/// Metric label values for the logs that hold copies of other nodes' records.
const COPY_LOGS: PerSignal<&str> =
    PerSignal { logs: "copies-logs", metrics: "copies-metrics", traces: "copies-traces" };
/// Time limit for flushing all rows at shutdown. The next start replays the remaining rows.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(60);

/// Storage engine of one node for one signal. Clones share one engine. When the last clone is dropped, the
/// store stops at once, as in a crash; [`Store::shutdown`] stops it in order.
#[derive(Clone)]
pub struct Store {
    engine: Arc<Engine>,
    _close_on_drop: Arc<CloseOnDrop>,
}

/// Free space and speed of the disk that has the write-ahead log.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct DiskUsage {
    /// Free bytes, or `None` if they are unknown.
    pub free_bytes: Option<u64>,
    /// Number of syncs since the start.
    pub syncs: u64,
    /// Total duration of these syncs, in seconds.
    pub sync_seconds: f64,
}

/// Ends the background work when the last clone of a store is dropped.
struct CloseOnDrop(Arc<Engine>);

impl Drop for CloseOnDrop {
    fn drop(&mut self) {
        self.0.enter_phase(Phase::Closed);
    }
}

impl Store {
    /// Opens the store. Locks the directory of the WAL, then reads the catalogue and replays the WAL in the
    /// background. Requests are rejected until [`Store::started`] returns. Needs a tokio runtime with several
    /// threads.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for invalid settings or a WAL of a newer program;
    /// [`base::ErrorKind::Unavailable`] when the directory of the WAL cannot be used.
    pub fn open(signal: Signal, shared: SharedResources) -> BoxFuture<'static, Result<Self>> {
        Box::pin(async move {
            validate(&shared.config)?;
            let (wal, replay, writer) = open_log(signal, &shared).await?;
            let copies = open_copies(signal, &shared).await?;
            let engine = Arc::new(Engine::new(EngineParts { signal, shared, wal, writer, copies }));
            spawn_tasks(&engine, replay);
            Ok(Self { _close_on_drop: Arc::new(CloseOnDrop(engine.clone())), engine })
        })
    }

    /// Current phase of the store, for progress bars and status pages.
    pub fn phase(&self) -> watch::Receiver<Phase> {
        self.engine.phase()
    }

    /// Waits until the WAL is replayed and the store accepts requests.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] with the reason when the store cannot start.
    pub fn started(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let mut phase = self.engine.phase();
            let started =
                phase.wait_for(|phase| !matches!(phase, Phase::Opening | Phase::Replaying { .. })).await;
            drop(started.map_err(|e| Error::bug("the phase channel of the store is closed").with_source(e))?);
            self.engine.check_ready()
        })
    }

    /// Tenants that have blocks. Shortly after a start, tenants with only old blocks may be missing.
    pub fn tenants_with_blocks(&self) -> Vec<Tenant> {
        self.engine.catalogue.tenants()
    }

    /// Lists the blocks and the runs in heads that may have rows of `query`, without opening a block.
    ///
    /// # Errors
    /// Errors of [`Select::streams`].
    pub fn row_sources(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<select::RowSource>>> {
        Box::pin(select::row_sources(&self.engine, query))
    }

    /// Finds the days that may have received late rows. Only rows that are already in blocks count.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`], [`base::ErrorKind::Corrupt`].
    pub fn late_days<'a>(&'a self, query: &'a LateDaysQuery) -> BoxFuture<'a, Result<LateDays>> {
        Box::pin(self.engine.late_days(query))
    }

    /// Returns when each block in the in-memory catalogue received its last row, by the wall clock of its
    /// writer. The newest blocks are always included. Returns `None` until the catalogue has been read from
    /// the bucket.
    pub fn receive_times_ns(&self) -> Option<Vec<i64>> {
        let catalogue = &self.engine.catalogue;
        catalogue
            .is_read()
            .then(|| catalogue.state().known_blocks().map(|meta| meta.received_max_ns).collect())
    }

    /// The share of this process in the maintenance of the blocks.
    pub fn maintenance_share(&self) -> MaintenanceShare {
        self.engine.measure_share()
    }

    /// Free space and speed of the disk of the write-ahead log.
    pub fn disk_usage(&self) -> DiskUsage {
        let (syncs, sync_seconds) = self.engine.wal.metrics().sync_seconds.totals();
        DiskUsage { free_bytes: self.engine.wal.free_bytes(), syncs, sync_seconds }
    }

    /// The files of the write-ahead log, and the files of the log with other nodes' copies.
    pub fn log_files(&self) -> [LogFiles; 2] {
        [false, true].map(|has_copies| LogFiles { engine: self.engine.clone(), has_copies })
    }

    /// Returns the last error of a step that is still being retried, such as a flush; `None` if there is
    /// none.
    pub fn failure(&self) -> Option<String> {
        self.engine.failure.lock().clone()
    }

    /// Adds the recent rows of other nodes to the results of all queries from now on. Only the first call has an effect.
    pub fn set_peers(&self, peers: Arc<dyn Peers>) {
        let _ = self.engine.peers.set(peers);
    }

    /// Adds the delete requests that `count` returns to the backlog of this process. Only the first call counts.
    pub fn set_due_deletions(&self, count: Box<dyn Fn() -> usize + Send + Sync>) {
        let _ = self.engine.due_deletions.set(count);
    }

    /// Gives label aggregation the types of metrics. Call it before [`Store::set_policy_labels`]. Only the first call has an effect.
    pub fn set_metric_types(&self, types: crate::ReadMetricTypes) {
        let _ = self.engine.aggregation.metric_types.set(types);
    }

    /// Gives label aggregation the labels that access policies depend on. Aggregation waits for this call.
    /// Only the first call has an effect.
    pub fn set_policy_labels(&self, labels: crate::PolicyLabels) {
        let _ = self.engine.aggregation.policy_labels.set(labels);
    }

    /// Copies the records of all rows to other nodes from now on. Only the first call has an effect.
    pub fn set_replicate(&self, replicate: Arc<dyn Replicate>) {
        let _ = self.engine.replicate.set(replicate);
    }

    /// Removes the blocks and streams whose retention period is over at `now_ns`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`]. Blocks that were already removed stay removed.
    pub fn retain(&self, now_ns: i64) -> BoxFuture<'_, Result<RetentionStats>> {
        Box::pin(async move {
            self.engine.check_ready()?;
            let rewritten = self.engine.drop_expired_rows(now_ns, CompactionMode::Forced).await?;
            let streams = self.engine.drop_expired_streams(now_ns, CompactionMode::Forced).await?;
            let blocks = self.engine.retain(now_ns).await?;
            let removed = blocks.removed + streams.removed;
            Ok(RetentionStats { removed, rewritten: streams.rewritten + rewritten, deleted: blocks.deleted })
        })
    }

    /// Compacts small blocks at once, even if compaction saves little, encodes old ones densely, and adds all
    /// blocks to the key indexes.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`]. Finished compactions stay.
    pub fn compact_now(&self) -> BoxFuture<'_, Result<CompactionStats>> {
        Box::pin(async move {
            self.engine.check_ready()?;
            let stats = self.engine.compact(CompactionMode::Forced).await?;
            self.engine.encode_old_blocks(CompactionMode::Forced, &mut hashbrown::HashSet::new()).await?;
            self.engine.maintain_key_indexes(CompactionMode::Forced).await?;
            Ok(stats)
        })
    }

    /// Evicts blocks from the memory and disk caches once any process has deleted their objects. A process
    /// that holds only some days of a large catalogue also evicts the blocks of the other days. `stores` must
    /// list all stores that share the caches.
    ///
    /// # Errors
    /// Errors of [`Bucket::retain_cached`].
    pub fn clean_caches<'a>(stores: &'a [&'a Self]) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            // During an outage the catalogues may lack blocks that only the cache can return.
            let is_behind = |store: &&Self| store.engine.lacks_entries();
            let Some(first) = stores.first().filter(|_| !stores.iter().any(is_behind)) else { return Ok(()) };
            let states = stores.iter().map(|store| store.engine.catalogue.states_in_memory());
            let states = futures_util::future::try_join_all(states).await?;
            let parts =
                stores.iter().flat_map(|store| store.engine.key_indexes.part_names(store.engine.signal));
            let parts: Vec<String> = parts.collect();
            let mut names: HashSet<&str> = parts.iter().map(String::as_str).collect();
            for state in states.iter().flatten() {
                names.extend(state.known_blocks().map(|meta| &*meta.name));
                names.extend(state.tombstones().map(|tombstone| &*tombstone.name));
            }
            first.engine.block_cache.retain(&names).await
        })
    }

    /// Size of the blocks and key indexes, as far as this process has read them.
    pub fn used_bytes(&self) -> u64 {
        self.engine.used_bytes()
    }

    /// Measures the disks of this process, and updates their metrics. `stores` has one store for each signal.
    /// Does blocking disk I/O.
    pub fn measure_disks(stores: &[&Self]) -> Vec<crate::Disk> {
        disk_space::measure(&Vec::from_iter(stores.iter().map(|store| &store.engine)))
    }

    /// Removes the blocks that retention may drop while free disk space is too low. Also works during the
    /// replay. `stores` has one store for each signal.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`].
    pub fn make_room<'a>(stores: &'a [&'a Self]) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let engines: Vec<_> = stores.iter().map(|store| &store.engine).collect();
            disk_space::make_room(&engines).await
        })
    }

    /// Reads the newest entries of the catalogue, unless the bucket is found to be down.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`].
    pub fn read_new_blocks(&self) -> BoxFuture<'_, Result<()>> {
        self.engine.catalogue.read_up_to(u64::MAX)
    }

    /// Rebuilds the catalogue from the blocks in the bucket.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`].
    pub fn rebuild_catalogue(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move { self.engine.catalogue.rebuild().await })
    }

    /// Brings [`bucket::Bucket::lost_blocks`] up to date, which otherwise happens in the background.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`].
    pub fn check_lost_blocks(&self) -> BoxFuture<'_, Result<()>> {
        self.engine.check_lost_blocks()
    }

    /// Removes from the catalogue the blocks whose objects the bucket has lost, so that queries no longer
    /// count as incomplete. Returns the number of removed blocks.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`].
    pub fn give_up_lost_blocks(&self) -> BoxFuture<'_, Result<usize>> {
        Box::pin(self.engine.give_up_lost_blocks())
    }

    /// Stops the store: rejects new requests, flushes all rows if the settings ask for it, and closes the
    /// WAL. The next start replays rows that were not flushed.
    pub fn shutdown(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let was_ready = self.engine.readiness().is_ok();
            self.engine.enter_phase(Phase::Draining);
            if was_ready && self.engine.config.ingester.wal.flush_on_shutdown {
                let flushed = tokio::time::timeout(
                    SHUTDOWN_TIMEOUT,
                    flush_all(&self.engine, None, FlushReason::Shutdown),
                )
                .await;
                match flushed
                    .map_err(|_| Error::unavailable("the time limit of the shutdown has passed"))
                    .flatten()
                {
                    Ok(()) => tracing::info!("flushed all data to blocks"),
                    Err(error) => {
                        tracing::warn!(
                            %error,
                            "could not flush all data; the next start replays it from the write-ahead log"
                        );
                    }
                }
            }
            self.engine.store_keys_before_exit().await;
            self.engine.enter_phase(Phase::Closed);
            // A truncation that has begun would fail on a closed log.
            drop(self.engine.truncating.lock().await);
            self.engine.wal.close().await;
            self.engine.copies.close().await;
        })
    }
}

fn wal_options(name: &'static str, shared: &SharedResources) -> Result<Options> {
    Ok(Options {
        segment_bytes: shared.config.tuning.wal_segment.0,
        queue_bytes: WAL_QUEUE_BYTES,
        sync: wal_sync(&shared.config)?,
        name,
        version: WAL_VERSION,
        registry: shared.registry.clone(),
    })
}

async fn open_copies(signal: Signal, shared: &SharedResources) -> Result<CopyLog> {
    let dir = shared.config.wal_directory().join("copies").join(signal.name());
    CopyLog::open(dir, wal_options(COPY_LOGS[signal], shared)?).await
}

async fn open_log(signal: Signal, shared: &SharedResources) -> Result<(Wal, Replay, String)> {
    let dir = shared.config.wal_directory().join(signal.name());
    let options = wal_options(signal.name(), shared)?;
    let opened = base::task::spawn_blocking_job("wal_open", move || {
        let syncs_each_push = options.sync == wal::Sync::Always;
        let (wal, replay) = Wal::open(&dir, options)?;
        if syncs_each_push {
            wal.share_syncs();
        }
        let writer = writer_name::load_or_create(&dir, wal.usage().segments == 0)?;
        Ok((wal, replay, writer))
    });
    opened.await.map_err(|e| Error::bug("opening the write-ahead log panicked").with_source(e))?
}

/// Flushes `tenant`, or all tenants.
async fn flush_all(engine: &Arc<Engine>, tenant: Option<Tenant>, reason: FlushReason) -> Result<()> {
    let tenants = match tenant {
        Some(tenant) => engine.existing_tenant(&tenant).into_iter().collect(),
        None => engine.all_tenants(),
    };
    engine.flush_tenants(tenants, reason).await
}

impl Append for Store {
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<Ack>> {
        Box::pin(self.engine.append(batch))
    }
}

impl Select for Store {
    fn select(&self, selection: Selection) -> RunStream {
        select_once(self.engine.clone(), selection, Deletions::default())
    }

    fn streams(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        Box::pin(select::streams(&self.engine, query, Deletions::default()))
    }

    fn select_remaining(&self, selection: Selection, deletions: Deletions) -> RunStream {
        select_once(self.engine.clone(), selection, deletions)
    }

    fn remaining_streams(
        &self,
        query: StreamQuery,
        deletions: Deletions,
    ) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        Box::pin(select::streams(&self.engine, query, deletions))
    }

    fn label_names(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<String>>> {
        Box::pin(label_texts(&self.engine, query, LabelPart::Names))
    }

    fn label_values(&self, query: StreamQuery, name: &str) -> BoxFuture<'_, Result<Vec<String>>> {
        Box::pin(label_texts(&self.engine, query, LabelPart::Values(name.to_owned())))
    }

    fn estimate(&self, selection: Selection) -> BoxFuture<'_, Result<Estimate>> {
        Box::pin(select::estimate(&self.engine, selection))
    }
}

impl Recent for Store {
    fn logs(&self) -> RecentLogs {
        self.engine.logs()
    }

    fn log_state(&self) -> LogState {
        self.engine.log_state()
    }

    fn recent_rows(&self, query: RecentQuery) -> BoxFuture<'_, Result<RecentRows>> {
        self.engine.recent_rows(query)
    }

    fn recent_streams(
        &self,
        query: StreamQuery,
        source: RecentSource,
    ) -> BoxFuture<'_, Result<RecentStreams>> {
        self.engine.recent_streams(query, source)
    }

    fn catch_up(&self, entry: u64, confirms: bool) -> BoxFuture<'_, Result<()>> {
        self.engine.catch_up(entry, confirms)
    }

    fn catalogue_outline(&self, entry: u64) -> BoxFuture<'_, Result<Bytes>> {
        self.engine.catalogue_outline(entry)
    }

    fn latest_row_ns(&self, tenant: &Tenant, received_ns: i64) -> i64 {
        self.engine.latest_row_ns(tenant, received_ns)
    }
}

impl Copies for Store {
    fn add_copy(&self, copy: Bytes) -> BoxFuture<'_, Result<()>> {
        self.engine.add_copy(copy)
    }

    fn write_copies(&self, log: Arc<str>) -> BoxFuture<'_, Result<()>> {
        self.engine.write_copies(log)
    }
}

impl Follow for Store {
    fn follow(&self, tenant: &Tenant) -> Pin<Box<dyn futures_util::Stream<Item = FollowEvent> + Send>> {
        self.engine.followers.follow(tenant)
    }
}

impl Operate for Store {
    fn flush(&self, tenant: Option<Tenant>) -> BoxFuture<'_, Result<()>> {
        let engine = self.engine.clone();
        Box::pin(async move {
            engine.check_ready()?;
            // A separate task, so that the flush continues when the caller stops waiting.
            let flushing = base::task::spawn_job("forced_flush", async move {
                flush_all(&engine, tenant, FlushReason::Forced).await
            });
            flushing.await.map_err(|e| Error::bug("a flush panicked").with_source(e))?
        })
    }

    fn refresh(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            self.engine.catalogue.refresh().await?;
            match self.engine.copies.get() {
                Some(copies) => copies.clean(&self.engine.catalogue.state()).await,
                None => Ok(()),
            }
        })
    }

    fn compact(&self) -> BoxFuture<'_, Result<()>> {
        let store = self.clone();
        Box::pin(async move {
            let merging = base::task::spawn_job("forced_compaction", async move {
                store.compact_now().await?;
                store.engine.delete_removed(store.engine.clock.confirmed_ns()).await.map(drop)
            });
            merging.await.map_err(|e| Error::bug("a compaction panicked").with_source(e))?
        })
    }

    fn separate(&self, tenant: &Tenant, until_ns: i64) -> BoxFuture<'_, Result<()>> {
        let engine = self.engine.clone();
        let tenant = tenant.clone();
        Box::pin(async move {
            engine.check_ready()?;
            let separating =
                base::task::spawn_job(
                    "separate_rows",
                    async move { engine.separate(&tenant, until_ns).await },
                );
            separating.await.map_err(|e| Error::bug("a separation panicked").with_source(e))?
        })
    }

    fn keep_separate(&self, times: SeparationTimes) {
        let _ = self.engine.separation_times.set(times);
    }

    fn end_streams(&self, deletion: Arc<dyn Deletion>) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            self.engine.check_ready()?;
            self.engine.end_streams(&deletion).await
        })
    }

    fn delete(&self, deletion: Arc<dyn Deletion>) -> BoxFuture<'_, Result<u64>> {
        Box::pin(async move {
            let engine = self.engine.clone();
            engine.check_ready()?;
            let deleting = base::task::spawn_job("delete_rows", async move {
                engine.flush_and_empty_log().await?;
                engine.delete_rows(&deletion, CompactionMode::Background, Progress::default()).await
            });
            deleting.await.map_err(|e| Error::bug("a deletion panicked").with_source(e))?
        })
    }

    fn plan_deletion(&self, deletion: Arc<dyn Deletion>) -> BoxFuture<'_, Result<PlannedDeletion<'_>>> {
        Box::pin(async move {
            let panicked = |e| Error::bug("a deletion panicked").with_source(e);
            let engine = self.engine.clone();
            let counted = deletion.clone();
            engine.check_ready()?;
            let counting = base::task::spawn_job("delete_rows", async move {
                engine.flush_and_empty_log().await?;
                engine.count_rows(&counted).await
            });
            let (rows, progress) = counting.await.map_err(panicked)??;
            let engine = self.engine.clone();
            let deleting =
                async move { engine.delete_rows(&deletion, CompactionMode::Background, progress).await };
            let run = async move { base::task::spawn_job("delete_rows", deleting).await.map_err(panicked)? };
            Ok(PlannedDeletion { rows, run: Box::pin(run) })
        })
    }

    fn snapshot(&self, tenant: Tenant, folder: PathBuf) -> BoxFuture<'_, Result<()>> {
        let engine = self.engine.clone();
        Box::pin(async move {
            engine.check_ready()?;
            let copying = base::task::spawn_job("snapshot", async move {
                let target = folder_bucket(&folder)?;
                snapshot_blocks(&engine.bucket, &target, engine.signal, &tenant).await
            });
            copying.await.map_err(|e| Error::bug("a copy panicked").with_source(e))?
        })
    }

    fn erase_logs(&self, step: EraseStep) -> BoxFuture<'_, Result<()>> {
        let engine = self.engine.clone();
        Box::pin(async move {
            engine.check_ready()?;
            let erasing = base::task::spawn_job("erase_logs", async move { engine.erase_logs(step).await });
            erasing.await.map_err(|e| Error::bug("erasing logs panicked").with_source(e))?
        })
    }

    fn ready(&self) -> Result<()> {
        self.engine.readiness()
    }
}

/// Starts everything that runs in the background. A replay cannot begin again, so a panic in it ends the process.
fn spawn_tasks(engine: &Arc<Engine>, replay: Replay) {
    base::task::spawn("store_start", engine.clone().start(replay));
    base::task::spawn("store_background", background::run(engine.clone()));
}

#[cfg(test)]
mod tests;
