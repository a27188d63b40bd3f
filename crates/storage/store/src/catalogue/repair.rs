//! Reading of the whole log, and its repair when it lacks something that this process knows.
//!
//! ```text
//! load ─▶ unite with own state, stray objects and blocks ─▶ nothing is missing ─▶ new state
//!   ▲                                                   └─▶ write an entry with `reset` ─▶ delete the stray objects ─┐
//!   └────────────────────────────────────────────────────────────────────────────────────────────────────────────────┘
//! ```
//!
//! A repair takes the next number if the end of the log is still there, so that it races with commits as any
//! entry does. Otherwise nobody knows which numbers were used, and it *jumps* to a much higher one: the
//! current time in microseconds. It then deletes the objects before the gap. Writers that still follow these
//! objects lose their anchors, and the next load finds what they have committed until then.

use super::entry::{Header, ObjectKind};
use super::listing::ObjectId;
use super::load::LoadedLog;
use super::parts::StoredDays;
use super::union::{Freshness, Knowledge};
use super::{Catalogue, LogStatus, RACES_MAX, State, object_name, too_many_races};
use base::{Error, ErrorKind, Result};
use bucket::RepairKind;
use model::BoxFuture;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// Minimum number of entry numbers that a jump skips, in case the clock is behind.
const JUMP_MIN: u64 = 1 << 20;
/// Maximum number of rounds of loading and repairing.
const ROUNDS_MAX: usize = 8;

impl Catalogue {
    /// Reads the log for the first time. If the bucket has blocks but no log, the catalogue was lost and is
    /// rebuilt. Otherwise the rows of these blocks would be missing, and the blocks would be deleted as
    /// orphans.
    ///
    /// # Errors
    /// Errors of [`Catalogue::refresh`].
    pub fn open(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let mut log = self.log.lock().await;
            log.is_opening = true;
            self.reload(&mut log).await
        })
    }

    /// Replaces the catalogue by a list of the blocks in the bucket that have no tombstone.
    ///
    /// # Errors
    /// Errors of [`Catalogue::commit`]. Blocks that cannot be read are left out and logged.
    pub fn rebuild(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let mut log = self.log.lock().await;
            self.catch_up(&mut log).await?;
            // The state is marked as stale, so that the repair does not keep blocks whose objects are missing.
            (log.read_ns, log.watched_ns) = (None, None);
            let loaded = LoadedLog { is_damaged: true, ..self.load_log().await? };
            self.repair(&mut log, &loaded, true).await?;
            self.reload(&mut log).await
        })
    }

    /// Reads the whole log, and repairs it if necessary.
    pub(super) fn reload<'a>(&'a self, log: &'a mut LogStatus) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let now_ns = self.clock.now_ns();
            let loaded = self.load_log().await?;
            self.use_loaded(log, loaded, now_ns).await
        })
    }

    /// Makes the state in `loaded` the current state, after repairing it if necessary. It was the newest
    /// state at `read_ns`.
    pub(super) fn use_loaded<'a>(
        &'a self,
        log: &'a mut LogStatus,
        mut loaded: LoadedLog,
        read_ns: i64,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            if log.is_opening && loaded.state.sequence == 0 {
                loaded.is_damaged = !self.listed_blocks().await?.is_empty();
            }
            // After damage, the bucket must be searched for the blocks of lost entries that no process remembers, even if
            // putting back a snapshot repairs the log.
            let mut lacks_entries = loaded.is_damaged;
            if loaded.is_damaged && self.put_back_snapshot(log, &loaded).await? {
                loaded = self.load_log().await?;
            }
            for _ in 0..ROUNDS_MAX {
                if !self.repair(log, &loaded, lacks_entries).await? && self.publish(log, loaded) {
                    (log.read_ns, log.listed_ns, log.is_opening) = (Some(read_ns), Some(read_ns), false);
                    self.is_unread.store(false, Ordering::Release);
                    self.keep_state().await;
                    return Ok(());
                }
                (loaded, lacks_entries) = (self.load_log().await?, false);
            }
            Err(Error::unavailable("objects of the catalogue vanish faster than they can be put back"))
        })
    }

    /// Makes `loaded` the current state. Returns false, and changes nothing, if the current state is newer.
    pub(super) fn publish(&self, log: &mut LogStatus, loaded: LoadedLog) -> bool {
        let mut tip = self.tip.lock();
        if loaded.state.sequence < self.state().sequence {
            return false;
        }
        (tip.anchor, tip.entries, tip.lines) = (loaded.anchor, loaded.entries, loaded.entries);
        tip.note_deleted(&loaded.deleted);
        let since_ns = |sequence| log.snapshots.iter().find(|known| known.0 == sequence).map(|known| known.1);
        let snapshots = loaded.listing.numbers(ObjectKind::Snapshot);
        log.snapshots = snapshots.map(|at| (at, since_ns(at).unwrap_or(self.clock.monotonic_ns()))).collect();
        log.base = loaded.base;
        log.days = loaded.days;
        self.older.clear();
        self.state.store(Arc::new(loaded.state));
        true
    }

    /// Writes a snapshot of this process's state if the end of the damaged log continues that state, as when
    /// the oldest objects have expired. Returns whether the snapshot now exists.
    async fn put_back_snapshot(&self, log: &mut LogStatus, loaded: &LoadedLog) -> Result<bool> {
        let anchor = self.anchor().filter(|_| self.state().is_complete());
        if anchor.is_none() || !self.is_anchored(anchor).await? || !self.follow(u64::MAX).await? {
            return Ok(false);
        }
        let state = self.state();
        if state.sequence < loaded.state.sequence {
            return Ok(false);
        }
        // Any of the parts may be the damaged object.
        log.days.forget_parts();
        if self.write_snapshot(log, &state).await? {
            let name = object_name(self.signal, state.sequence, ObjectKind::Snapshot);
            self.bucket.note_repair(RepairKind::Catalogue, &name);
        }
        Ok(true)
    }

    /// Adds to the log what it lacks. Returns whether it must be loaded again. `lacks_entries` says that
    /// entries are known to be lost, so the bucket must be searched for their blocks.
    fn repair<'a>(
        &'a self,
        log: &'a mut LogStatus,
        loaded: &'a LoadedLog,
        lacks_entries: bool,
    ) -> BoxFuture<'a, Result<bool>> {
        Box::pin(async move {
            // `last` is the end of the loaded log. `known` is the highest entry that this process has applied
            // or was told about.
            let own = self.state();
            let last = loaded.state.sequence;
            let known = own.sequence.max(log.told);
            let has_strays = log.has_new_strays(&loaded.listing);
            if last < known && self.list_log().await?.last() >= known {
                // A query has read newer entries during the load.
                return Ok(true);
            }
            let is_broken = loaded.is_damaged || last < known;
            // A snapshot does not tell which blocks were deleted before it.
            let shows_deletions = is_broken || loaded.base.is_none_or(|base| base.1 == ObjectKind::Entry);
            let knowledge = Knowledge {
                freshness: if shows_deletions {
                    self.freshness(log, last < known)
                } else {
                    Freshness::Outdated
                },
                lacks_entries: lacks_entries || is_broken || has_strays,
                deleted: self.tip.lock().deleted.clone(),
                own,
            };
            let united = self.unite(loaded, knowledge).await?;
            let mut obsolete = loaded.listing.strays.clone();
            if is_broken || united.is_some() {
                let anchor = self.anchor();
                // Jump if the log has certainly lost its end, or if it may have and the anchor does not prove
                // otherwise.
                let may_lack_end = last == known || loaded.is_damaged && known > 0;
                let jumps =
                    last < known || may_lack_end && (anchor.is_none() || !self.is_anchored(anchor).await?);
                let now_us = u64::try_from(self.clock.now_ns() / 1000).unwrap_or(0);
                let sequence = if jumps { now_us.max(known.max(last) + JUMP_MIN) } else { last + 1 };
                let (state, deleted) = united.unwrap_or_else(|| (loaded.state.clone(), Vec::new()));
                let mut days = log.days.clone();
                days.forget_parts();
                if !self.write_reset(sequence, state, deleted, days).await? {
                    return Ok(true);
                }
                if jumps {
                    obsolete.extend(&loaded.listing.run);
                }
            } else if !has_strays {
                return Ok(false);
            }
            self.delete_obsolete(log, &obsolete).await;
            Ok(true)
        })
    }

    /// Returns how far this process's state can be trusted. `is_ahead` says that the log ends before that
    /// state.
    fn freshness(&self, log: &LogStatus, is_ahead: bool) -> Freshness {
        // Nobody else deletes the blocks of a single server, however long it was down.
        if self.is_watching(log) || is_ahead && self.bucket.is_alone() {
            Freshness::Current
        } else if log.is_opening || log.read_ns.is_some() {
            Freshness::Unknown
        } else {
            Freshness::Outdated
        }
    }

    /// Commits `state` as an entry with `reset`. If other writers take `sequence` first, applies their
    /// entries and tries the next number. Returns false if one of these entries is a repair too, or is
    /// missing or damaged.
    async fn write_reset(
        &self,
        mut sequence: u64,
        mut state: State,
        deleted: Vec<String>,
        mut days: StoredDays,
    ) -> Result<bool> {
        for _ in 0..RACES_MAX {
            let header =
                Header::new(ObjectKind::Entry, self.signal, sequence, &self.writer(), rand::random());
            let deleted = deleted.iter().filter(|name| !state.has_tombstone(name)).cloned().collect();
            let bytes = self.encode_state(header, &state, deleted, &mut days).await?;
            let name = object_name(self.signal, sequence, ObjectKind::Entry);
            if self.put_entry(&name, bytes).await? {
                self.bucket.note_repair(RepairKind::Catalogue, &name);
                return Ok(true);
            }
            // The blocks of this entry may have been put after the listing.
            match self.read_entry(sequence).await {
                Ok(entry) if !entry.change.reset => state.apply(sequence, &entry.change),
                Err(e) if !matches!(e.kind(), ErrorKind::Missing | ErrorKind::Corrupt) => return Err(e),
                _ => return Ok(false),
            }
            sequence += 1;
        }
        Err(too_many_races())
    }

    /// Deletes objects whose content the log has now. Those that stay are remembered, so that they cause no further repair.
    async fn delete_obsolete(&self, log: &mut LogStatus, mut obsolete: &[ObjectId]) {
        while let [(sequence, kind), rest @ ..] = obsolete {
            if let Err(error) = self.bucket.delete(&object_name(self.signal, *sequence, *kind)).await {
                tracing::warn!(%error, "cannot delete the remains of a catalogue that was repaired");
                break;
            }
            obsolete = rest;
        }
        log.undeletable = obsolete.iter().copied().collect();
    }
}

#[cfg(test)]
mod tests;
