//! Outlines: snapshots with only the newest blocks, from which a store with a large catalogue starts.
//!
//! ```text
//! start ─▶ newest outline and the entries behind it ─▶ ready: appends, flushes, queries of recent rows
//!                                                        ├─▶ some parts and the entries behind them ─▶ other queries
//!                                                        └─▶ snapshot and entries ─▶ compaction, retention
//! ```
//!
//! An outline only repeats information from the log, so if anything is wrong with it, the whole log is read
//! instead.

use super::entry::{Header, ObjectKind, decode, encode};
use super::load::{LoadedLog, WholeObject, unless_missing};
use super::{Catalogue, State, key_prefix, object_name, parse_name, run_snapshot_job};
use base::{Error, Result};
use bucket::Bucket;
use bytes::Bytes;
use futures_util::{StreamExt as _, TryStreamExt as _};
use model::BoxFuture;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// An outline follows each entry whose number is a multiple of this.
pub const OUTLINE_ENTRIES: u64 = 64;
/// Number of blocks in an outline. No outline is written for a catalogue with fewer than twice as many
/// blocks.
pub(super) const OUTLINE_BLOCKS: usize = 2048;
/// An outline is not used if more than this many entries follow it.
const ENTRIES_MAX: usize = 1024;

impl Catalogue {
    pub(super) fn outline_prefix(&self) -> String {
        format!("{}/outlines", key_prefix(self.signal))
    }

    pub(super) fn outline_name(&self, sequence: u64) -> String {
        format!("{}/{sequence:020}", self.outline_prefix())
    }

    /// Like [`Catalogue::open`], but the state of a large catalogue has only the newest blocks, until
    /// [`Catalogue::complete_state`] is called.
    ///
    /// # Errors
    /// Errors of [`Catalogue::open`].
    pub fn open_recent(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let mut log = self.log.lock().await;
            let now_ns = self.clock.now_ns();
            match self.read_outline().await {
                Ok(Some(loaded)) if self.is_continued_by(&loaded.state) => {
                    if self.publish(&mut log, loaded) {
                        (log.read_ns, log.is_opening) = (Some(now_ns), false);
                        self.is_unread.store(false, Ordering::Release);
                        self.keep_state().await;
                        return Ok(());
                    }
                }
                Ok(_) => {}
                Err(error) => tracing::debug!(%error, "cannot start from an outline of the catalogue"),
            }
            drop(log);
            self.open().await
        })
    }

    /// Whether `state` has reached all checkpoints in the current state, which comes from the local copy.
    fn is_continued_by(&self, state: &State) -> bool {
        let known = self.state().without_blocks(self.clock.confirmed_ns());
        known.checkpoints.iter().all(|checkpoint| state.has_reached(checkpoint))
    }

    /// The state of the newest outline in `bucket`.
    pub(super) async fn newest_outline(&self, bucket: &Bucket) -> Result<Option<State>> {
        let Some(newest) = bucket.list(&self.outline_prefix()).await?.pop() else { return Ok(None) };
        let (header, change) = decode(&bucket.get(&newest.name).await?)?;
        let Header { kind, signal, sequence, since_ns, .. } = header;
        if kind != ObjectKind::Snapshot || signal != self.signal || newest.name != self.outline_name(sequence)
        {
            return Err(Error::corrupt(format!("{} contains another object", newest.name)));
        }
        let since_ns = since_ns.ok_or_else(|| Error::corrupt("an outline lacks its time"))?;
        let mut state = State::new(sequence, &change);
        state.since_ns = (since_ns > i64::MIN).then_some(since_ns);
        Ok(Some(state))
    }

    /// Reads the newest outline and applies all entries after it. Returns `None` if there is no outline, if
    /// the log no longer has the outline's own entry, or if more than `ENTRIES_MAX` entries or an entry with
    /// `reset` follow it.
    async fn read_outline(&self) -> Result<Option<LoadedLog>> {
        let Some(state) = self.newest_outline(&self.bucket).await? else { return Ok(None) };
        let sequence = state.sequence;
        let before = object_name(self.signal, sequence.saturating_sub(1), ObjectKind::Entry);
        let listed = self.bucket.list_after(&key_prefix(self.signal), &before).await?;
        let mut numbers: Vec<u64> =
            listed.iter().filter_map(|object| Some(parse_name(self.signal, &object.name)?.0)).collect();
        numbers.retain(|number| *number >= sequence);
        numbers.dedup();
        let last = numbers.last().copied().filter(|_| numbers.first() == Some(&sequence));
        let Some(last) = last.filter(|last| last - sequence <= ENTRIES_MAX as u64) else { return Ok(None) };
        let mut loaded = LoadedLog { state, ..LoadedLog::default() };
        if last == sequence {
            loaded.anchor = Some(self.read_entry(last).await?.anchor());
        }
        let entries = futures_util::stream::iter(sequence + 1..=last).map(|next| self.read_entry(next));
        let mut entries = entries.buffered(super::load::FETCHES_IN_FLIGHT);
        while let Some(entry) = entries.try_next().await? {
            let sequence = entry.id.0;
            let Some(entry) = WholeObject::without_parts(entry) else { return Ok(None) };
            loaded.apply(sequence, Ok(entry))?;
        }
        // The writer of an entry with `reset` may have known less than the local copy.
        Ok(loaded.base.is_none().then_some(loaded))
    }

    /// Encodes an outline of `state` with at most `blocks`.
    pub(super) async fn encode_outline(&self, state: &Arc<State>, blocks: usize) -> Result<Bytes> {
        let mut header =
            Header::new(ObjectKind::Snapshot, self.signal, state.sequence, &self.writer(), rand::random());
        let shared = state.clone();
        let now_ns = self.clock.confirmed_ns();
        let job = move || {
            let (since_ns, change) = shared.outline(blocks, now_ns);
            header.since_ns = Some(since_ns);
            encode(&header, &change)
        };
        run_snapshot_job(state.line_count(), job).await
    }

    /// Writes an outline of `state` if one is due, and then deletes all outlines except the newest two.
    pub(super) async fn write_outline(&self, state: &Arc<State>) -> Result<()> {
        let is_small = state.is_complete() && state.block_count() < 2 * OUTLINE_BLOCKS;
        if !state.sequence.is_multiple_of(OUTLINE_ENTRIES) || is_small {
            return Ok(());
        }
        let bytes = self.encode_outline(state, OUTLINE_BLOCKS).await?;
        self.bucket.create(&self.outline_name(state.sequence), bytes).await?;
        for object in self.bucket.list(&self.outline_prefix()).await?.iter().rev().skip(2) {
            self.bucket.delete(&object.name).await?;
        }
        Ok(())
    }

    /// Returns the state with all blocks, as read from the bucket. Once this has succeeded, every later state
    /// has all blocks too. Commits continue while the blocks are read.
    ///
    /// # Errors
    /// Errors of [`Catalogue::refresh`].
    pub fn complete_state(&self) -> BoxFuture<'_, Result<Arc<State>>> {
        self.needs_all_blocks.store(true, Ordering::SeqCst);
        self.read_all_blocks()
    }

    /// Like [`Catalogue::complete_state`], but later states may lack older blocks again.
    pub(super) fn read_all_blocks(&self) -> BoxFuture<'_, Result<Arc<State>>> {
        Box::pin(async move {
            let _turn = self.completing.lock().await;
            if self.is_read() && self.state().is_complete() {
                return Ok(self.state());
            }
            let mut loaded = self.load_log().await?;
            let mut log = self.log.lock().await;
            let now_ns = self.clock.now_ns();
            // Entries that were committed during the load must be applied too, because their rows have already left the heads.
            loop {
                let next = loaded.state.sequence + 1;
                let Some(read) = unless_missing(self.read_whole_entry(next).await).transpose() else { break };
                loaded.apply(next, read)?;
            }
            self.use_loaded(&mut log, loaded, now_ns).await?;
            Ok(self.state())
        })
    }
}

#[cfg(test)]
mod tests;
