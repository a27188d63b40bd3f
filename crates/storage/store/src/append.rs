//! Appending a batch.
//!
//! ```text
//! limits ─▶ late samples ─▶ pace ─▶ disk ─▶ memory ─▶ compress ─▶ gate ─▶ log (synced) ─▶ head ─▶ followers ─▶ acknowledged
//!                                                                          └─▶ logs of other nodes, in a cluster ─┘
//! ```
//!
//! - Memory is reserved before the gate is entered: an append that waits for memory waits for a flush, and a
//!   flush waits until all appends have left the gate.
//! - The WAL is written before the head: a row that a query has seen is never lost.
//! - The head is filled before the batch is acknowledged: every later query sees an acknowledged row.
//! - Nothing waits between log and head. A request that is cancelled therefore either has its rows in the
//!   head or was not acknowledged. In the second case its record may be in the WAL, and a replay may bring
//!   the rows back. If the client sends them again, they are removed as duplicates.
//! - A record that other nodes copy reaches the head even if its request is cancelled. Only a flush of that head lets them remove
//!   their copies, and delete requests wait for that. After a failed sync, the copies stay until later rows of the tenant are flushed.
//! - Other nodes get the record as soon as it is written, so that all logs sync at the same time. The gate does not wait for
//!   them, because a flush does not need them.

use crate::engine::Engine;
use crate::flush::FlushReason;
use crate::head::Reservation;
use crate::tenant::TenantState;
use base::{Error, ErrorKind, Result};
use bytes::Bytes;
use limits::IngestionPolicies;
use model::batch::Compression;
use model::{Ack, Batch, LogCopy, LogName, RejectReason, Replicate};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use wal::Position;

/// Memory of a row in a head, in addition to its bytes.
const ROW_BYTES: u64 = 24;
/// Upper bound for the memory of a new stream in a head, in addition to its rows.
const STREAM_BYTES: u64 = 1024;
/// Time that other nodes get to learn about a catalogue entry whose rows they have no copies of.
const SHARE_TIMEOUT: Duration = Duration::from_millis(500);

/// The form in which a batch goes to the WAL.
enum Record {
    /// Samples in the short form of [`crate::sample_log`], which depends on the segment.
    Samples,
    /// An encoded batch, and the receiver of its position if other nodes copy it, as in [`wal::Wal::append_noting`].
    Batch(Bytes, Option<oneshot::Sender<Position>>),
}

impl Engine {
    /// Stores `batch` without the streams that exceed a limit.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the store is not ready or the disk is full;
    /// [`base::ErrorKind::Busy`] when memory is full;
    /// [`base::ErrorKind::Limit`] for a batch that is larger than the memory budget;
    /// [`base::ErrorKind::Invalid`] for samples at downsampled or aggregated times, after the others are stored.
    pub async fn append(self: &Arc<Self>, batch: Batch) -> Result<Ack> {
        self.check_ready()?;
        if batch.signal() != self.signal {
            let theirs = batch.signal().name();
            let ours = self.signal.name();
            return Err(Error::bug(format!("the store of {ours} received a batch of {theirs}")));
        }
        let tenant = self.tenant(batch.tenant());
        let limits = (self.limits)(batch.tenant());
        let policies = IngestionPolicies::new(self.signal, &limits, &self.parse_selector)?;
        self.find_active_streams(&tenant, &batch, (&limits, &policies)).await;
        let admitted = tenant.admission.admit(&batch, &limits, &policies, self.clock.now_ns());
        tenant.count_new_streams(admitted.created);
        let ack = Ack { rejected: admitted.refused };
        let limited = self.signal.has_floats().then(|| ack.series_text(&batch)).flatten();
        let batch = if ack.rejected.is_empty() {
            batch
        } else {
            self.count_refused(&batch, &ack);
            let refused: Vec<usize> = ack.rejected.iter().map(|refused| refused.stream).collect();
            batch.without_streams(&refused)
        };
        if batch.is_empty() {
            return Ok(ack);
        }
        let (batch, replaced) = self.without_replaced_samples(batch).await?;
        // The samples of a repeated import are already stored, unless a delete request is about to remove
        // them.
        let is_stored =
            batch.is_import() && self.separation_times(batch.tenant()).is_ok_and(|times| times.is_empty());
        if !batch.is_empty() {
            self.store_batch(&tenant, batch).await?;
        }
        let replaced = replaced.filter(|replaced| !is_stored || replaced.may_be_new);
        replaced.map_or(Ok(ack), |replaced| Err(replaced.error(limited)))
    }

    /// Counts rejected new streams, grouped by the senders that have used up the limit.
    fn count_refused(&self, batch: &Batch, ack: &Ack) {
        let mut counts: BTreeMap<String, u64> = BTreeMap::new();
        for (stream, reason) in ack.rejected_streams(batch) {
            if !matches!(reason, RejectReason::StreamRate { .. }) {
                let used_by = reason.used_by(batch.signal(), stream.labels);
                *counts.entry(used_by.map(|(selector, _)| selector).unwrap_or_default()).or_default() += 1;
            }
        }
        for (selector, streams) in counts {
            self.metrics.count_refused(batch.tenant(), &selector, streams);
        }
    }

    /// Stores an admitted batch: waits for pace, disk space and memory, then writes it to the WAL and the
    /// head. In a cluster it also waits until other nodes have copies. If too few are available and the
    /// cluster accepts blocks instead, it flushes the rows to the bucket.
    pub(crate) async fn store_batch(self: &Arc<Self>, tenant: &Arc<TenantState>, batch: Batch) -> Result<()> {
        let batch_bytes = batch.bytes().len() as u64;
        self.keep_pace(tenant, batch_bytes).await;
        self.check_reserve(&batch).inspect_err(|_| self.request_empty_log())?;
        let cost = memory_cost_bytes(&batch);
        let reservation = match self.head_budget.try_reserve(cost) {
            Some(reservation) => reservation,
            None => {
                self.metrics.append_waits.inc();
                self.wake.notify_one();
                self.head_budget.reserve(cost, self.config.tuning.append_timeout.duration()).await?
            }
        };
        let Some((replicate, log)) = self.copying() else {
            let record = if self.signal.has_floats() {
                Record::Samples
            } else {
                Record::Batch(batch.compress(&self.pool, Compression::Fast).await?, None)
            };
            return self.log_and_insert(tenant, batch, record, reservation).await.map(drop);
        };
        // Copies on other nodes are complete batches, also of samples.
        let encoded = batch.compress(&self.pool, Compression::Small).await?;
        let (written, copied) = start_copying(replicate, log, encoded.clone());
        let engine = self.clone();
        let owner = tenant.clone();
        let inserting = base::task::spawn_job("append", async move {
            engine.log_and_insert(&owner, batch, Record::Batch(encoded, Some(written)), reservation).await
        });
        let position = inserting.await.map_err(|e| Error::bug("an append panicked").with_source(e))??;
        match copied.await.map_err(|e| Error::bug("copying a record panicked").with_source(e))? {
            Err(error) if error.kind() == ErrorKind::Unavailable && self.accepts_blocks() => {
                self.write_record(tenant, position).await?;
                if let Some(peers) = self.peers.get() {
                    // Nodes that cannot be notified now must not delay the push. They are notified later.
                    let shared = peers.share_entry(self.signal, self.catalogue.state().sequence);
                    let _ = tokio::time::timeout(SHARE_TIMEOUT, shared).await;
                }
                Ok(())
            }
            copied => copied,
        }
    }

    /// Writes `batch` to the WAL and then to the head, and returns the position of its record.
    async fn log_and_insert(
        &self,
        tenant: &TenantState,
        batch: Batch,
        record: Record,
        reservation: Reservation,
    ) -> Result<Position> {
        let gate = tenant.gate.read().await;
        let head = tenant.active();
        head.begin_append(self.last_position());
        let position = self.log(tenant, &batch, record).await.inspect_err(|error| {
            if error.kind() == ErrorKind::Unavailable {
                self.request_empty_log();
            }
        })?;
        self.advance_last_position(position);
        let inserted = head.insert(&batch, position);
        // If the local clock is behind, late rows would seem to be on time, so the later of both times
        // counts.
        head.note_arrival(&batch, self.clock.now_ns().max(batch.received_ns()));
        drop(gate);
        drop(reservation);
        self.metrics.rows.add(batch.ingested_row_count() as f64);
        self.metrics.duplicates.add(inserted.duplicates as f64);
        self.followers.publish(&batch);
        if head.held_bytes() >= self.flush_bytes || self.head_budget.should_flush() {
            self.wake.notify_one();
        }
        Ok(position)
    }

    /// Asks the background loop to flush all rows, which frees the disk space of their WAL records.
    fn request_empty_log(&self) {
        self.wal_rejected_record.store(true, Ordering::Relaxed);
        self.wake.notify_one();
    }

    fn accepts_blocks(&self) -> bool {
        self.replicate.get().is_some_and(|replicate| replicate.accepts_blocks())
    }

    /// Writes the rows of the record at `position` to blocks, because too few nodes have copies of it. Requests that wait together
    /// share a flush.
    async fn write_record(self: &Arc<Self>, tenant: &Arc<TenantState>, position: Position) -> Result<()> {
        loop {
            let turn = tenant.flushing_for_copies.clone().lock_owned().await;
            if self.catalogue.state().is_stored(&self.catalogue.writer(), &tenant.name, position) {
                return Ok(());
            }
            let engine = self.clone();
            let tenant = tenant.clone();
            // The flush runs in its own task, because a large flush outlasts the client's timeout. Otherwise
            // the flush would be cancelled, and the next request would start over.
            let flushing = base::task::spawn_job("flush_unreplicated", async move {
                let _turn = turn;
                let _permits = engine.acquire_flush_permits(&tenant).await?;
                engine.flush(&tenant, FlushReason::Copies).await
            });
            flushing.await.map_err(|e| Error::bug("a flush panicked").with_source(e))??;
        }
    }

    /// Writes the `record` of `batch`, and returns its position.
    async fn log(&self, tenant: &TenantState, batch: &Batch, record: Record) -> Result<Position> {
        if let Record::Batch(encoded, written) = record {
            return self.wal.append_noting(encoded, written).await;
        }
        // A record of samples may refer to series that earlier records of its segment define. If such a
        // record lands in another segment, it is encoded and written again.
        loop {
            let record = tenant.logged_series.lock().encode(batch);
            let position = self.wal.append(record.payload.clone()).await?;
            if tenant.logged_series.lock().add_written(record, position.segment) {
                return Ok(position);
            }
        }
    }

    /// Returns the replicator and the name of the WAL, or `None` if records need not be copied to other
    /// nodes.
    fn copying(&self) -> Option<(Arc<dyn Replicate>, LogName)> {
        let replicate = self.replicate.get().filter(|replicate| replicate.is_needed())?;
        Some((replicate.clone(), self.catalogue.writer().parse().ok()?))
    }
}

/// Spawns a task that copies the record `batch` of `log` to other nodes. The task waits until the record's
/// position is sent through the returned sender.
fn start_copying(
    replicate: Arc<dyn Replicate>,
    log: LogName,
    batch: Bytes,
) -> (oneshot::Sender<Position>, JoinHandle<Result<()>>) {
    let (written, position) = oneshot::channel();
    let copied = base::task::spawn_job("replicate_append", async move {
        let position: Position =
            position.await.map_err(|_| Error::unavailable("the record was not written"))?;
        let Position { segment, sequence } = position;
        replicate.copy(LogCopy { log, segment, sequence, batch }).await
    });
    (written, copied)
}

/// Upper bound for the memory that the rows of `batch` take in a head.
fn memory_cost_bytes(batch: &Batch) -> u64 {
    batch.bytes().len() as u64 + ROW_BYTES * batch.row_count() + STREAM_BYTES * batch.stream_count() as u64
}
