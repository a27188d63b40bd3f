//! Start of a store: reads the catalogue and replays the write-ahead log.
//!
//! `try_start` opens the catalogue, from the local copy if the bucket is down, replays the WAL, and enters
//! `Phase::Ready`. It then finishes the work that needs the bucket, and in a cluster flushes the replayed
//! rows.
//!
//! Checkpoints and the copies on other nodes refer to a WAL by name, and a checkpoint covers all earlier
//! records. So whenever the WAL may have lost records, `rename_log` gives it a new name, which keeps later
//! checkpoints from covering them. `repeat_checkpoints` carries the valid checkpoints over to that name.

use crate::catalogue::{Change, Checkpoint, TakenRecords};
use crate::engine::{Engine, Phase, ReplayedLog};
use crate::flush::FlushReason;
use crate::record_ranges::RecordRanges;
use crate::sample_log::{self, SeriesLogReader};
use crate::writer_name;
use base::{Error, Result};
use bytes::Bytes;
use model::{Batch, BoxFuture, Tenant};
use std::sync::Arc;
use std::time::{Duration, Instant};
use wal::{Position, Record, Replay};

/// Bytes of the WAL between two updates of the progress.
const PROGRESS_STEP_BYTES: u64 = 16 << 20;
/// Pause between attempts to read the catalogue after a start without the bucket.
const OUTAGE_PAUSE: Duration = Duration::from_millis(500);

#[derive(Default)]
struct ReplayResult {
    /// Number of inserted rows.
    rows: u64,
    /// Number of records that were skipped because their rows are in blocks.
    skipped: u64,
    /// Records that could be read.
    records: RecordRanges,
}

impl ReplayResult {
    /// Notes a record whose rows are in blocks.
    fn skip(&mut self, position: Position) {
        self.records.add(position, false);
        self.skipped += 1;
    }
}

impl Engine {
    /// Replays the WAL into the heads, and returns the records that could be read. Blocks on the disk, and on
    /// flushes when memory is short, so it needs a thread of its own inside a tokio runtime.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the disk cannot be read. The WAL must not be appended to or
    /// truncated then. [`base::ErrorKind::Cancelled`] when the store was closed in the meantime.
    pub fn replay(&self, mut replay: Replay) -> Result<RecordRanges> {
        let began = Instant::now();
        self.metrics.replay_active.set(1.0);
        let replayed = self.replay_all(&mut replay);
        self.metrics.replay_active.set(0.0);
        self.metrics.replay_seconds.set(began.elapsed().as_secs_f64());
        let ReplayResult { rows, skipped, records } = replayed?;
        let damage = replay.damage();
        let total_bytes = replay.progress().total_bytes;
        if damage.places > 0 {
            tracing::error!(
                places = damage.places,
                bytes = damage.bytes,
                "skipped damaged parts of the write-ahead log"
            );
        }
        if total_bytes > 0 {
            let signal = self.signal.name();
            let seconds = began.elapsed().as_secs_f64();
            tracing::info!(signal, rows, skipped, total_bytes, seconds, "replayed the write-ahead log");
        }
        Ok(records)
    }

    fn replay_all(&self, replay: &mut Replay) -> Result<ReplayResult> {
        let catalogue = self.catalogue.state();
        let writer = self.catalogue.writer();
        let mut replayed = ReplayResult::default();
        let mut reported_bytes = 0;
        let mut samples = SeriesLogReader::new(self.signal);
        // If a checkpoint lies at or beyond the end of the WAL, the WAL comes from an older snapshot of the disk. It gets a new
        // name, so that this checkpoint does not cover its new records.
        let reach = self.wal.contents_at_open().reach;
        if catalogue.checkpoints_of(&writer).is_some_and(|covered| covered.values().any(|at| *at >= reach)) {
            self.rename_log(&writer);
        }
        // The phase is entered before the first record, because retention waits for this phase, and even the first record may
        // have to wait for the space that retention frees.
        if let total_bytes @ 1.. = replay.progress().total_bytes {
            self.enter_phase(Phase::Replaying { done_bytes: 0, total_bytes });
        }
        while let Some(record) = replay.next() {
            let Record { position, payload } = record?;
            self.advance_last_position(position);
            if replay.damage().places > 0 {
                self.rename_log(&writer);
            }
            let is_stored = |tenant: &Tenant| catalogue.is_stored(&writer, tenant, position);
            // One unflushed tenant can keep many flushed records of other tenants in the WAL. These records
            // are skipped without decompression.
            if Batch::is_compressed(&payload)
                && Batch::owner(&payload).is_ok_and(|(_, tenant)| is_stored(&tenant))
            {
                replayed.skip(position);
            } else {
                match self.decode_record(position, payload, &mut samples) {
                    None => self.rename_log(&writer),
                    Some(batch) if batch.is_empty() => {}
                    Some(batch) if is_stored(batch.tenant()) => replayed.skip(position),
                    Some(batch) => {
                        replayed.records.add(position, true);
                        self.replay_batch(&batch, position, &writer)?;
                        replayed.rows += batch.row_count();
                    }
                }
            }
            let progress = replay.progress();
            if progress.done_bytes - reported_bytes >= PROGRESS_STEP_BYTES || reported_bytes == 0 {
                reported_bytes = progress.done_bytes;
                let done_bytes = progress.done_bytes;
                let total_bytes = progress.total_bytes;
                if *self.phase().borrow() == Phase::Closed {
                    return Err(Error::new(
                        base::ErrorKind::Cancelled,
                        "the store was closed during the replay",
                    ));
                }
                self.enter_phase(Phase::Replaying { done_bytes, total_bytes });
            }
        }
        if replay.damage().places > 0 {
            self.rename_log(&writer);
        }
        Ok(replayed)
    }

    /// Renames the WAL if it is still called `old_name`, because records may be missing from it. Under the
    /// old name, the checkpoint of the next flush would cover them, and other nodes would drop their copies.
    fn rename_log(&self, old_name: &str) {
        if *self.catalogue.writer() == *old_name {
            let dir = self.config.wal_directory().join(self.signal.name());
            self.catalogue.set_writer(writer_name::replace(&dir));
        }
    }

    /// Decodes the batch of a record. A record without a valid batch is counted, logged and skipped.
    fn decode_record(
        &self,
        position: Position,
        payload: Bytes,
        samples: &mut SeriesLogReader,
    ) -> Option<Batch> {
        let decoded = if sample_log::is_record(&payload) {
            samples.decode(position.segment, &payload)
        } else {
            Batch::decode(payload)
        };
        let decoded = decoded.and_then(|batch| {
            if batch.signal() == self.signal {
                Ok(batch)
            } else {
                Err(Error::corrupt("the batch belongs to another signal"))
            }
        });
        match decoded {
            Ok(batch) => Some(batch),
            Err(error) => {
                self.metrics.replay_corrupt.inc();
                tracing::error!(%position, %error, "skipped a record of the write-ahead log");
                None
            }
        }
    }

    fn replay_batch(&self, batch: &Batch, position: Position, old_name: &str) -> Result<()> {
        let tenant = self.tenant(batch.tenant());
        let limits = (self.limits)(batch.tenant());
        // Acknowledged rows are replayed whatever the limits say.
        let policies =
            limits::IngestionPolicies::new(self.signal, &limits, &self.parse_selector).unwrap_or_default();
        tenant.count_new_streams(tenant.admission.register(batch, &policies));
        tenant.active().insert(batch, position);
        tenant.active().note_arrival(batch, batch.received_ns());
        // A flush may wait for the bucket or for disk space, and no rule would run meanwhile. The process that acknowledged the
        // rows held them in memory too, so they fit unless the budget has shrunk.
        if self.head_budget.must_flush() {
            // The WAL gets a new name before the flush writes a checkpoint, because the disk may be a clone whose original
            // still uses the old name.
            if self.is_copied {
                self.rename_log(old_name);
            }
            self.flush_largest_tenant()?;
        }
        Ok(())
    }

    /// Flushes the tenant with the most rows in memory and waits for it.
    fn flush_largest_tenant(&self) -> Result<()> {
        let Some(largest) = self.all_tenants().into_iter().max_by_key(|tenant| tenant.held_bytes()) else {
            return Ok(());
        };
        self.metrics.replay_flushing.set(1.0);
        let flushed = tokio::runtime::Handle::current().block_on(self.flush(&largest, FlushReason::Memory));
        self.metrics.replay_flushing.set(0.0);
        flushed
    }

    /// Starts the store: reads the catalogue, replays the WAL and enters [`Phase::Ready`]. An error ends in
    /// [`Phase::Failed`].
    pub fn start(self: Arc<Self>, replay: Replay) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            if let Err(error) = self.try_start(replay).await
                && error.kind() != base::ErrorKind::Cancelled
            {
                tracing::error!(%error, "the store cannot start");
                self.enter_phase(Phase::Failed(error.to_string()));
            }
        })
    }

    /// Commits the checkpoints of the WAL under its new name. Without them the next start replays rows that
    /// are in blocks.
    async fn repeat_checkpoints(&self, old_name: &str) -> Result<()> {
        let state = self.catalogue.state();
        let new_name = self.catalogue.writer();
        // A checkpoint at or beyond the end of the WAL would wrongly cover future records.
        let reach = self.wal.contents_at_open().reach;
        let old = state.checkpoints_of(old_name).into_iter().flatten().filter(|(_, at)| **at < reach);
        let checkpoints: Vec<_> =
            old.map(|(tenant, position)| Checkpoint::new(&new_name, tenant, *position)).collect();
        if checkpoints.is_empty() {
            Ok(())
        } else {
            self.catalogue.commit(&Change { checkpoints, ..Change::default() }).await
        }
    }

    async fn try_start(self: &Arc<Self>, replay: Replay) -> Result<()> {
        let has_local_copy = self.catalogue.open_local().await;
        self.mark_earlier_buckets();
        let refreshed = || async {
            let opening = self.catalogue.open_recent();
            match if has_local_copy { self.catalogue.unless_away(opening).await } else { opening.await } {
                // A catalogue of a newer program stays unreadable, so retrying would not help.
                Err(e) if e.kind() == base::ErrorKind::Invalid => Ok(Err(e)),
                Err(error) if has_local_copy && self.catalogue.outage().is_some() => {
                    tracing::warn!(signal = self.signal.name(), %error, "starting from the local copy of the catalogue");
                    Ok(Ok(()))
                }
                done => done.map(Ok),
            }
        };
        self.retry_until_done("read the catalogue", refreshed).await??;
        // This comes before the first flush, whose blocks would hide older ones that are missing.
        let is_compared = self.catalogue.is_read()
            && self.catalogue.unless_away(self.compare_earlier_buckets()).await.is_ok();
        let engine = self.clone();
        let name = self.catalogue.writer();
        let records = base::task::run_blocking(move || engine.replay(replay)).await?;
        let has_records = !records.is_empty();
        if self.is_copied {
            // The WAL gets a new name, because its last records may have been lost without a trace, and other nodes may have
            // copies of them under the old name.
            self.rename_log(&name);
            *self.replayed.lock() = has_records.then(|| ReplayedLog { name: name.clone(), records });
        }
        let mut lacks_checkpoints = self.catalogue.writer() != name && has_records;
        if lacks_checkpoints && self.catalogue.is_read() {
            lacks_checkpoints =
                self.catalogue.unless_away(Box::pin(self.repeat_checkpoints(&name))).await.is_err();
        }
        if !self.is_copied {
            self.retry_until_done("flush the data of other nodes to blocks", || self.take_over_all()).await?;
        }
        self.enter_phase(Phase::Ready);
        self.wake.notify_one();
        self.read_catalogue().await?;
        let is_compared = is_compared || self.compare_earlier_buckets().await.is_ok();
        if lacks_checkpoints && let Err(error) = self.repeat_checkpoints(&name).await {
            tracing::warn!(%error, "cannot repeat the checkpoints of a write-ahead log under its new name");
        }
        if self.is_copied {
            if has_records {
                self.write_replayed().await;
            }
            self.retire_name(&name).await;
        }
        if !is_compared {
            self.retry_until_done("compare the bucket with the earlier one", || {
                self.compare_earlier_buckets()
            })
            .await?;
        }
        Ok(())
    }

    /// Retries until the catalogue has been read from the bucket, which is needed after a start from the
    /// local copy.
    async fn read_catalogue(&self) -> Result<()> {
        let mut phase = self.phase();
        let reading = async {
            while !self.catalogue.is_read() {
                // The whole catalogue is read, and not an outline, because running queries rely on a complete state staying
                // complete.
                match self.catalogue.unless_away(self.catalogue.open()).await {
                    Err(error) if error.kind() == base::ErrorKind::Invalid => return Err(error),
                    Err(error) if self.catalogue.outage().is_none() => {
                        tracing::warn!(%error, "cannot read the catalogue; will try again");
                    }
                    Err(_) => {}
                    Ok(()) => break,
                }
                tokio::time::sleep(OUTAGE_PAUSE).await;
            }
            Ok(())
        };
        tokio::select! {
            biased;
            read = reading => read,
            _ = phase.wait_for(|phase| *phase == Phase::Closed) => {
                Err(Error::new(base::ErrorKind::Cancelled, "the store was closed before it could read the catalogue"))
            }
        }
    }

    /// Records that the WAL no longer uses `old_name`, so that the catalogue can drop the checkpoints under
    /// that name.
    async fn retire_name(&self, old_name: &str) {
        if self.catalogue.state().checkpoints_of(old_name).is_none() {
            return;
        }
        let taken = vec![TakenRecords::retirement(old_name, self.clock.now_ns())];
        if let Err(error) = self.catalogue.commit(&Change { taken, ..Change::default() }).await {
            tracing::warn!(%error, "checkpoints of an earlier write-ahead log stay in the catalogue");
        }
    }

    /// Flushes all copies of other nodes' records to blocks, because no other node is left to serve their
    /// rows.
    async fn take_over_all(&self) -> Result<()> {
        for log in self.copies.names() {
            self.take_over(log.parse()?).await?;
        }
        Ok(())
    }

    /// Writes the replayed rows to blocks. Then no node has to keep copies of the WAL under its earlier name.
    /// The exception is records that this WAL lacks: the nodes that have them write their rows.
    async fn write_replayed(&self) {
        let write = || async {
            self.flush_tenants(self.all_tenants(), FlushReason::Copies).await?;
            let taken = match &*self.replayed.lock() {
                Some(log) => log.records.taken(&log.name, self.clock.now_ns()),
                None => Vec::new(),
            };
            if taken.is_empty() {
                Ok(())
            } else {
                self.catalogue.commit(&Change { taken, ..Change::default() }).await
            }
        };
        if self.retry_until_done("flush the replayed data to blocks", write).await.is_ok() {
            *self.replayed.lock() = None;
        }
    }
}
