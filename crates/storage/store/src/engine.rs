//! State that all parts of a store share, and its life cycle.

use crate::aggregation_state::AggregationState;
use crate::catalogue::{Catalogue, NameHash, PeerCatalogue};
use crate::follow::Followers;
use crate::loaded_indexes::KeyIndexes;
use crate::log_copies::CopyLog;
use crate::lost_block_list::LostBlockList;
use crate::metrics::Metrics;
use crate::record_ranges::RecordRanges;
use crate::resources::SharedResources;
use crate::retention_rules::RetentionSchedule;
use crate::sync_points::SyncPoints;
use crate::tenant::TenantState;
use base::{Error, ErrorKind, Result};
use hashbrown::HashMap;
use model::{BoxFuture, Peers, Replicate, SeparationTimes, Signal, Tenant};
use parking_lot::{Mutex, RwLock};
use std::ops::Deref;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::sync::{Notify, watch};
use wal::{Position, Wal};

/// Pause after the first failed attempt. It doubles with each attempt.
const RETRY_MIN: Duration = Duration::from_millis(100);
/// Longest pause between attempts.
const RETRY_MAX: Duration = Duration::from_secs(30);

/// Phase in the life cycle of a store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Phase {
    /// The catalogue is being read.
    Opening,
    /// The write-ahead log is being replayed.
    Replaying {
        /// Bytes of the WAL that have been replayed.
        done_bytes: u64,
        /// Size of the WAL in bytes.
        total_bytes: u64,
    },
    /// The store accepts appends and queries.
    Ready,
    /// The store could not start, for this reason.
    Failed(String),
    /// The store rejects requests and flushes its heads.
    Draining,
    /// The store has stopped.
    Closed,
}

impl Phase {
    fn order(&self) -> u8 {
        match self {
            Self::Opening => 0,
            Self::Replaying { .. } => 1,
            Self::Ready | Self::Failed(_) => 2,
            Self::Draining => 3,
            Self::Closed => 4,
        }
    }
}

/// State shared by appends, flushes, queries and background work of one store.
pub struct Engine {
    /// Signal of the stored rows.
    pub signal: Signal,
    /// Resources shared by all stores of the process. The head budget charges memory to this store's share.
    shared: SharedResources,
    /// Metrics of the store.
    pub metrics: Metrics,
    /// Size of a head, in bytes, at which its tenant is flushed.
    pub flush_bytes: u64,
    /// Times at which streams of the blocks expire. The lock is held while expired streams are removed.
    pub retention_schedule: tokio::sync::Mutex<RetentionSchedule>,
    /// Pinned blocks that retention need not read again, by name, with their tenant and the hash of their pins and rules.
    pub trimmed_blocks: Mutex<HashMap<String, (Tenant, u64)>>,
    /// Lists the blocks.
    pub catalogue: Catalogue,
    /// Substitutes for the catalogue while the bucket is unavailable.
    pub peer_catalogue: PeerCatalogue,
    /// Blocks of the catalogue whose objects are missing or damaged.
    pub lost_blocks: Arc<LostBlockList>,
    /// Finds the blocks that have a key.
    pub key_indexes: KeyIndexes,
    /// Write-ahead log.
    pub wal: Wal,
    /// Subscribers to new batches.
    pub followers: Followers,
    /// Set when a record was not written to the WAL, for example because the disk is full. The background loop then
    /// empties the WAL.
    pub wal_rejected_record: AtomicBool,
    /// Whether the WAL is being emptied.
    pub is_emptying_log: AtomicBool,
    /// Set when a flush has ended since the WAL was truncated.
    pub can_truncate_log: AtomicBool,
    /// Whether the warning that queries may miss the blocks of an unreachable ingester has been logged during
    /// this outage.
    pub has_logged_unreported_blocks: AtomicBool,
    /// Held while the WAL is truncated. Once the store is closed and this lock is free, no more WAL segments
    /// are removed.
    pub truncating: tokio::sync::Mutex<()>,
    /// Points at which tests can stop a flush or a compaction.
    pub sync_points: SyncPoints,
    /// Lets a test write blocks in a layout that stored data may have, but that this signal does not get.
    #[cfg(test)]
    pub forced_layout: Mutex<Option<crate::block::Layout>>,
    /// Wakes the background loop that starts flushes.
    pub wake: Notify,
    /// Other nodes whose recent rows belong to the results of queries.
    pub peers: OnceLock<Arc<dyn Peers>>,
    /// Copies the records of the WAL to other nodes.
    pub replicate: OnceLock<Arc<dyn Replicate>>,
    /// Returns the separation times of a tenant. Rows received up to such a time are not stored in the same
    /// block as rows received later.
    pub separation_times: OnceLock<SeparationTimes>,
    /// Counts the delete requests that this process has to carry out now.
    pub due_deletions: OnceLock<Box<dyn Fn() -> usize + Send + Sync>>,
    /// Monotonic time at which this process first saw each tombstone, keyed by the hash of the block name and
    /// the tombstone's timestamp.
    pub tombstones_seen_ns: Mutex<HashMap<(NameHash, i64), i64>>,
    /// Progress of label aggregation.
    pub aggregation: AggregationState,
    /// Copies of records from the logs of other nodes.
    pub copies: CopyLog,
    /// WAL of the previous process. It is set until the replayed rows have been flushed to blocks.
    pub replayed: Mutex<Option<ReplayedLog>>,
    /// Last error of a step that [`Engine::retry_until_done`] repeats.
    pub failure: Mutex<Option<String>>,
    phase: watch::Sender<Phase>,
    tenants: RwLock<HashMap<Tenant, Arc<TenantState>>>,
    /// Position of the newest record that is known to be written.
    last_position: Mutex<Position>,
}

impl Deref for Engine {
    type Target = SharedResources;

    fn deref(&self) -> &SharedResources {
        &self.shared
    }
}

/// WAL of an earlier process, whose rows this process has replayed into its heads.
#[derive(Debug)]
pub struct ReplayedLog {
    /// Name that the WAL had then.
    pub name: Arc<str>,
    /// Its records that could be read.
    pub records: RecordRanges,
}

/// Parts from which an engine is built.
pub struct EngineParts {
    /// Signal of the stored rows.
    pub signal: Signal,
    /// Resources shared with the other stores of the process.
    pub shared: SharedResources,
    /// Write-ahead log, open for appending.
    pub wal: Wal,
    /// Name of the WAL, see [`crate::writer_name`].
    pub writer: String,
    /// Copies of records from the logs of other nodes.
    pub copies: CopyLog,
}

impl Engine {
    /// Creates an engine in [`Phase::Opening`].
    pub fn new(parts: EngineParts) -> Self {
        let EngineParts { signal, shared, wal, writer, copies } = parts;
        let metrics = Metrics::new(&shared.registry, signal);
        metrics.show_wal_as_loki(wal.metrics());
        Self {
            flush_bytes: if signal.has_floats() {
                shared.memory.sample_flush_bytes
            } else {
                shared.memory.flush_bytes
            },
            retention_schedule: tokio::sync::Mutex::default(),
            trimmed_blocks: Mutex::default(),
            catalogue: Catalogue::new(shared.bucket.clone(), signal, writer, shared.clock.clone())
                .with_policy(shared.part_policy_of(signal)),
            peer_catalogue: PeerCatalogue::default(),
            lost_blocks: Arc::new(LostBlockList::new(metrics.damaged_reads.clone())),
            key_indexes: KeyIndexes::default(),
            followers: Followers::default(),
            wal_rejected_record: AtomicBool::new(false),
            is_emptying_log: AtomicBool::new(false),
            can_truncate_log: AtomicBool::new(false),
            has_logged_unreported_blocks: AtomicBool::new(false),
            truncating: tokio::sync::Mutex::default(),
            sync_points: SyncPoints::default(),
            #[cfg(test)]
            forced_layout: Mutex::default(),
            wake: Notify::new(),
            peers: OnceLock::new(),
            replicate: OnceLock::new(),
            separation_times: OnceLock::new(),
            due_deletions: OnceLock::new(),
            tombstones_seen_ns: Mutex::default(),
            aggregation: AggregationState::default(),
            copies,
            replayed: Mutex::default(),
            failure: Mutex::default(),
            phase: watch::Sender::new(Phase::Opening),
            tenants: RwLock::default(),
            last_position: Mutex::new(Position { segment: 0, sequence: 0 }),
            shared: SharedResources { head_budget: shared.head_budget.for_signal(signal), ..shared },
            signal,
            metrics,
            wal,
        }
    }

    /// Current phase, with notification of changes.
    pub fn phase(&self) -> watch::Receiver<Phase> {
        self.phase.subscribe()
    }

    /// Changes to `phase`, but never back to an earlier one. So a replay that ends late does not reopen a
    /// store that is being shut down.
    pub fn enter_phase(&self, phase: Phase) {
        self.phase.send_if_modified(|now| {
            let goes_on = now.order() <= phase.order();
            if goes_on {
                *now = phase;
            }
            goes_on
        });
    }

    /// Returns the reason in one line if the store is not ready.
    pub fn readiness(&self) -> Result<()> {
        match &*self.phase.borrow() {
            Phase::Ready => Ok(()),
            Phase::Opening => Err(Error::unavailable("reading the catalogue")),
            Phase::Replaying { done_bytes, total_bytes } => {
                let percent = done_bytes * 100 / (*total_bytes).max(1);
                Err(Error::unavailable(format!(
                    "replaying the write-ahead log: {percent} % of {total_bytes} bytes"
                )))
            }
            Phase::Failed(reason) => Err(Error::unavailable(reason.clone())),
            Phase::Draining | Phase::Closed => Err(Error::unavailable("shutting down")),
        }
    }

    /// Returns an error if the store is not ready.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`].
    pub fn check_ready(&self) -> Result<()> {
        self.readiness().map_err(|reason| Error::unavailable(format!("the store is not ready: {reason}")))
    }

    /// State of `tenant`, created at first use. It is never removed, because an append in progress must keep
    /// its head. An idle tenant takes 4 KiB.
    pub fn tenant(&self, tenant: &Tenant) -> Arc<TenantState> {
        if let Some(state) = self.tenants.read().get(tenant) {
            return state.clone();
        }
        let mut tenants = self.tenants.write();
        let new = || {
            let metrics = self.metrics.tenant(tenant);
            Arc::new(TenantState::new(tenant.clone(), &self.head_budget, metrics))
        };
        tenants.entry(tenant.clone()).or_insert_with(new).clone()
    }

    /// State of `tenant` if it exists.
    pub fn existing_tenant(&self, tenant: &Tenant) -> Option<Arc<TenantState>> {
        self.tenants.read().get(tenant).cloned()
    }

    /// States of all tenants.
    pub fn all_tenants(&self) -> Vec<Arc<TenantState>> {
        self.tenants.read().values().cloned().collect()
    }

    /// Returns the position of the newest record that is known to be written, or the start of a new segment.
    /// Every later append writes at or after this position.
    pub fn last_position(&self) -> Position {
        *self.last_position.lock()
    }

    /// Notes that the record at `position` is written, or that a segment begins there.
    pub fn advance_last_position(&self, position: Position) {
        let mut last = self.last_position.lock();
        *last = position.max(*last);
    }

    /// Starts a new segment of the WAL. Later appends do not need the older segments.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`].
    pub fn rotate_log(&self) -> BoxFuture<'_, Result<Position>> {
        Box::pin(async move {
            let start = self.wal.rotate().await?;
            self.advance_last_position(start);
            Ok(start)
        })
    }

    /// Returns a WAL position up to which the rows of all records are in blocks.
    pub fn stored_to(&self) -> Position {
        // The end of the WAL is read before the heads. An append that started earlier has noted its position
        // in a head.
        let end = self.last_position();
        let heads = self.all_tenants().into_iter().map(|tenant| tenant.heads());
        let needed =
            heads.flat_map(|heads| heads.iter().filter_map(|head| head.log_extent().after).min()).min();
        needed.map_or(end, |needed| needed.min(end))
    }

    /// Removes segments of the WAL whose rows are all in blocks.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`]. The next flush removes the remaining segments.
    pub fn truncate_log(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let _turn = self.truncating.lock().await;
            // During a replay, records that were not read yet may still be needed.
            if !matches!(*self.phase.borrow(), Phase::Ready | Phase::Draining) {
                return Ok(());
            }
            let needed = || {
                let heads = self.all_tenants().into_iter().map(|tenant| tenant.heads());
                heads.flat_map(|heads| heads.iter().filter_map(|head| head.log_extent().after).min()).min()
            };
            // `keep_from` uses the heads as they are after the end of the WAL was read. An append that starts
            // later writes after this end, and an append that started earlier has recorded its position in a
            // head.
            let end = match needed() {
                None => self.rotate_log().await?,
                Some(_) => self.last_position(),
            };
            let keep_from = needed().map_or(end, |needed| needed.min(end));
            let removed = self.wal.truncate_before(keep_from).await?;
            if removed > 0 {
                tracing::debug!(removed, %keep_from, "removed segments of the write-ahead log");
            }
            Ok(())
        })
    }

    /// Repeats `step` with growing pauses until it succeeds. `what` completes "failed to …" in log messages.
    ///
    /// # Errors
    /// [`ErrorKind::Cancelled`] when the store is closed.
    pub async fn retry_until_done<T, F>(&self, what: &str, mut step: impl FnMut() -> F) -> Result<T>
    where
        F: Future<Output = Result<T>>,
    {
        let mut phase = self.phase();
        let mut wait = RETRY_MIN;
        let mut failure = None;
        for attempt in 1u64.. {
            match step().await {
                Ok(done) => {
                    if attempt > 1 {
                        *self.failure.lock() = None;
                        tracing::info!(attempt, "retry succeeded: {what}");
                    }
                    return Ok(done);
                }
                Err(error) if error.kind() == ErrorKind::Cancelled => return Err(error),
                Err(error) => {
                    self.metrics.flush_failures.inc();
                    failure
                        .get_or_insert_with(|| self.bucket.begin_write_failure(self.signal.name()))
                        .set_cause(&error);
                    *self.failure.lock() = Some(format!("cannot {what}: {error}"));
                    tracing::error!(
                        attempt, %error, next_in = ?wait,
                        "failed to {what}, trying again; no data is lost"
                    );
                }
            }
            tokio::select! {
                () = tokio::time::sleep(wait) => {}
                _ = phase.wait_for(|phase| *phase == Phase::Closed) => {
                    return Err(Error::new(ErrorKind::Cancelled, format!("the store was closed before it could {what}")));
                }
            }
            wait = (2 * wait).min(RETRY_MAX);
        }
        Err(Error::bug("the retry loop ended without a result"))
    }
}
