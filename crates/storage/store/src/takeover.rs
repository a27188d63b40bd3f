//! Takeover: when the node that ingested some rows is gone, flushes the rows that exist only as copies.
//!
//! `take_over` reads the copies of that node's WAL into heads, one `Part` at a time to limit the memory.
//! `write_part` commits the blocks of a part together with the ranges of records that they hold. These
//! records are then *taken*, and a replay of the WAL skips them.

use crate::catalogue::{Change, State, TakenRecords};
use crate::engine::Engine;
use crate::flush::TOMBSTONE_WAIT;
use crate::head::{Head, HeadBudget};
use crate::log_copies::{is_stored, keep_aside};
use crate::record_ranges::RecordRanges;
use base::{Error, Result};
use bytes::Bytes;
use hashbrown::HashMap;
use model::{Batch, BoxFuture, Copies, LogCopy, LogName, Tenant};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use wal::{Position, Replay};

/// Maximum memory of the heads of one part. The limit is lower if half of the budget for the heads of copies
/// is less.
const PART_BYTES_MAX: u64 = 256 << 20;
/// Copies between two checks of the memory that a part takes.
const RECORDS_PER_CHECK: usize = 64;

/// Copies that are flushed together and committed as one catalogue entry.
#[derive(Default)]
struct Part {
    heads: HashMap<Tenant, Arc<Head>>,
    /// Positions of the copies. The flag is false for copies whose rows are in blocks already.
    records: BTreeMap<Position, bool>,
    /// Whether some copies cannot be read. They are not marked as taken, because other nodes may have intact
    /// copies.
    has_damage: bool,
}

impl Copies for Engine {
    fn add_copy(&self, copy: Bytes) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move { self.copies.get_or_open().await?.add(copy).await })
    }

    fn write_copies(&self, log: Arc<str>) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            self.check_ready()?;
            self.take_over(log.parse()?).await
        })
    }
}

impl Engine {
    /// Flushes the rows that exist only in the copies of `log`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`]. The next call resumes the work.
    pub fn take_over(&self, log: LogName) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let Some(copies) = self.copies.get() else { return Ok(()) };
            self.catalogue.refresh().await?;
            let mut replay = copies.read().await?;
            let mut has_damage = false;
            loop {
                let state = self.catalogue.state();
                let budget = copies.budget.clone();
                let dir = copies.damaged_dir.clone();
                let read =
                    move || Part::read(&mut replay, log, &state, &budget, &dir).map(|part| (part, replay));
                let read = base::task::spawn_blocking_job("takeover_read", read).await;
                let (part, rest) =
                    read.map_err(|e| Error::bug("reading copies panicked").with_source(e))??;
                replay = rest;
                has_damage |= part.has_damage;
                if part.heads.is_empty() {
                    break;
                }
                self.write_part(log, &part).await?;
            }
            if has_damage {
                copies.count_again(log, &self.catalogue.state()).await?;
            }
            copies.clean(&self.catalogue.state()).await
        })
    }

    async fn write_part(&self, log: LogName, part: &Part) -> Result<()> {
        let taken = part.taken(log, self.clock.now_ns());
        loop {
            let mut added = Vec::new();
            for (tenant, head) in &part.heads {
                added.extend(self.write_blocks(tenant, head).await?.0);
            }
            let rows: u64 = added.iter().map(|meta| meta.rows).sum();
            let change = Change { added, taken: taken.clone(), ..Change::default() };
            if self.catalogue.commit_when(&change, |_| true).await? {
                let blocks = change.added.len();
                let signal = self.signal.name();
                tracing::info!(%log, signal, rows, blocks, "flushed the data of a removed node to blocks");
                return Ok(());
            }
            // The blocks lay in the bucket uncommitted for so long that they were taken for orphans.
            tokio::time::sleep(TOMBSTONE_WAIT).await;
        }
    }
}

impl Part {
    /// Reads copies of `log` until they fill a part. The heads are frozen.
    fn read(
        replay: &mut Replay,
        log: LogName,
        state: &State,
        budget: &HeadBudget,
        damaged_dir: &Path,
    ) -> Result<Self> {
        let mut part = Self::default();
        let part_bytes = PART_BYTES_MAX.min(budget.limit_bytes() / 2);
        for record in replay.by_ref() {
            let Ok(copy) = LogCopy::decode(record?.payload) else { continue };
            if copy.log != log {
                continue;
            }
            let position = Position { segment: copy.segment, sequence: copy.sequence };
            // A copy whose tenant cannot be read is skipped, as it is when the index of copies is built.
            let Ok(is_stored) = is_stored(state, &copy) else { continue };
            let is_new = !is_stored;
            let batch = match is_new.then(|| Batch::decode(copy.batch.clone())).transpose() {
                Ok(batch) => batch,
                Err(error) => {
                    keep_aside(&copy, &error, damaged_dir)?;
                    part.has_damage = true;
                    continue;
                }
            };
            part.records.insert(position, is_new);
            if let Some(batch) = batch {
                let new = || Arc::new(Head::new(budget.clone()));
                let head = part.heads.entry(batch.tenant().clone()).or_insert_with(new);
                head.insert(&batch, position);
                head.note_arrival(&batch, batch.received_ns());
            }
            let held_bytes = || part.heads.values().map(|head| head.held_bytes()).sum::<u64>();
            if part.records.len() % RECORDS_PER_CHECK == 0 && held_bytes() >= part_bytes {
                break;
            }
        }
        part.heads.values().for_each(|head| head.freeze());
        Ok(part)
    }

    /// Returns the ranges of consecutive records that have at least one new record each. Records that are
    /// already in blocks are included, so that they do not split the ranges.
    fn taken(&self, log: LogName, at_ns: i64) -> Vec<TakenRecords> {
        let mut ranges = RecordRanges::default();
        for (position, is_new) in &self.records {
            ranges.add(*position, *is_new);
        }
        ranges.taken(&log.to_string(), at_ns)
    }
}
