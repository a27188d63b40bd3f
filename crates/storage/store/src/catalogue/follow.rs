//! Follows the log: reads the entries of other writers, and notices when the bucket has lost objects of the
//! log.
//!
//! `catch_up` reads new entries one by one as long as the *anchor*, the last object that was applied, is
//! still in the bucket. Otherwise it reloads the whole log. `audit` lists the log to find other damage: a
//! lost *base* (the oldest object that a new process needs), or *strays* (objects before a gap in the
//! numbers). `refresh_if_changed` skips both for a while if the bucket's *change mark*, which changes with
//! each announced write, is the same as before.

use super::listing::Listing;
use super::load::{FETCHES_IN_FLIGHT, LogObject, unless_missing};
use super::{Catalogue, LogStatus, ObjectKind, forget_restored, key_prefix, object_name};
use base::unit::{HOUR_NS, MINUTE_NS};
use base::{Error, ErrorKind, Result};
use bucket::OtherServers;
use bytes::Bytes;
use futures_util::StreamExt as _;
use model::BoxFuture;
use std::sync::Arc;
use std::time::Duration;

/// Time after which a server checks the log for new entries even if the change mark is unchanged. This bounds
/// how long it can miss an entry whose writer did not update the mark.
const UNANNOUNCED_NS: i64 = 8 * MINUTE_NS;
/// Time for which the catalogues of all signals share one reading of the change mark.
const MARK_AGE: Duration = Duration::from_secs(5);
/// Time between two listings of the log, unless there is a reason for one.
const AUDIT_NS: i64 = HOUR_NS;
/// Maximum number of entries that a query reads one by one. For more, the whole log is reloaded. The limit
/// does not apply to a process that loads older blocks by day.
const FOLLOWED_MAX: u64 = 128;

impl Catalogue {
    /// Waits for `read` only as long as the bucket answers requests for this catalogue. `read` may be dropped at any point.
    ///
    /// # Errors
    /// Errors of [`bucket::Bucket::unless_folder_away`].
    pub(crate) fn unless_away<'a, T: Send + 'a>(
        &'a self,
        read: BoxFuture<'a, Result<T>>,
    ) -> BoxFuture<'a, Result<T>> {
        Box::pin(async move { self.bucket.unless_folder_away(&key_prefix(self.signal), read).await })
    }

    /// Returns the cause of the outage if the bucket answers no requests for this catalogue.
    pub(crate) fn outage(&self) -> Option<String> {
        self.bucket.folder_outage(&key_prefix(self.signal))
    }

    /// Whether `error` of [`Catalogue::unless_away`] is due to an outage, and not to a single request.
    pub(crate) fn is_outage(&self, error: &Error) -> bool {
        error.kind() == ErrorKind::Unavailable && self.outage().is_some()
    }

    /// Reads new entries of other writers, or the whole log the first time. Repairs a log that is damaged or gone.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`]; [`ErrorKind::Invalid`] when a newer program wrote it.
    pub fn refresh(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move { self.catch_up(&mut *self.log.lock().await).await })
    }

    /// Like [`Catalogue::refresh`] for queries, which may be many at a time. Calls that wait together share the next reading.
    ///
    /// # Errors
    /// Errors of [`Catalogue::refresh`].
    pub fn refresh_for_query(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let called_ns = self.clock.now_ns();
            let mut log = self.log.lock().await;
            let now_ns = self.clock.now_ns();
            // A reading that began before this call may have missed an entry that the query needs.
            if log.read_ns.is_some_and(|read_ns| called_ns < read_ns && read_ns <= now_ns) {
                return Ok(());
            }
            self.catch_up(&mut log).await
        })
    }

    /// Like [`Catalogue::refresh`], and makes sure that the bucket has the whole log and no fork of it.
    ///
    /// # Errors
    /// Errors of [`Catalogue::refresh`].
    pub fn verify(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let mut log = self.log.lock().await;
            self.catch_up(&mut log).await?;
            self.audit(&mut log).await
        })
    }

    /// Like [`Catalogue::verify`] with fewer requests, for periodic calls. A server that is notified about
    /// all changes checks only after a change, and occasionally in between.
    ///
    /// # Errors
    /// Errors of [`Catalogue::refresh`].
    pub fn refresh_if_changed(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let others = self.bucket.other_servers();
            let is_alone = others == OtherServers::None;
            let mark = if is_alone || self.bucket.counts_all_changes() {
                self.bucket.change_mark_of(&key_prefix(self.signal), MARK_AGE).await
            } else {
                None
            };
            let mut log = self.log.lock().await;
            if mark.is_some() && mark == log.mark && self.is_recent(log.read_ns, UNANNOUNCED_NS) {
                return Ok(());
            }
            let known = self.state().sequence;
            let now_ns = self.clock.now_ns();
            if self.is_watching(&log) {
                log.watched_ns = Some(now_ns);
            }
            let has_base = self.has_base(&log).await?;
            let needs_audit = others == OtherServers::Unknown
                || !self.is_recent(log.listed_ns, AUDIT_NS)
                || known > 0 && !has_base;
            if known == 0 && !has_base && mark == log.mark && !self.is_stale(&log) {
                // The catalogue of an unused signal costs a single request.
                log.read_ns = Some(now_ns);
            } else {
                self.catch_up(&mut log).await?;
            }
            if needs_audit {
                self.audit(&mut log).await?;
            }
            log.mark = mark;
            if is_alone && self.state().sequence != known {
                // A restore may have added these blocks. It may also have restored delete requests for their rows, and
                // have ended before it announced them.
                self.bucket.forget_listings();
            }
            Ok(())
        })
    }

    /// Repairs the log if it has lost its oldest object, which a lifecycle rule deletes first. One node of a
    /// cluster calls this periodically, because no node polls the log while the cluster's change counters
    /// cover all changes.
    ///
    /// # Errors
    /// Errors of [`Catalogue::refresh`].
    pub fn check_base(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            if !self.bucket.counts_all_changes() || self.state().sequence == 0 {
                return Ok(());
            }
            let has_base = self.has_base(&*self.log.lock().await).await?;
            if has_base { Ok(()) } else { self.verify().await }
        })
    }

    /// Whether the bucket has the oldest object that a new process needs.
    async fn has_base(&self, log: &LogStatus) -> Result<bool> {
        let (sequence, kind) = log.base.unwrap_or((1, ObjectKind::Entry));
        Ok(unless_missing(self.bucket.size(&object_name(self.signal, sequence, kind)).await)?.is_some())
    }

    /// Creates the entry called `name` unless it exists, and makes the other nodes look for it.
    pub(super) async fn put_entry(&self, name: &str, bytes: Bytes) -> Result<bool> {
        let created = self.bucket.create(name, bytes).await;
        // The change is counted even after an error, because the entry may have been created.
        self.bucket.count_change(name);
        created
    }

    /// Lists the log, and repairs it unless a new process could read all of it.
    async fn audit(&self, log: &mut LogStatus) -> Result<()> {
        let known = self.state().sequence;
        let now_ns = self.clock.now_ns();
        let listing = self.list_log().await?;
        let snapshot = listing.numbers(ObjectKind::Snapshot).next_back().map(|at| (at, ObjectKind::Snapshot));
        let base = log.base.max(snapshot);
        let has_base = listing.last() == 0 || listing.run.contains(&base.unwrap_or((1, ObjectKind::Entry)));
        if !has_base || log.has_new_strays(&listing) || listing.last() < known {
            return self.reload(log).await;
        }
        (log.base, log.listed_ns) = (base, Some(now_ns));
        Ok(())
    }

    /// Reads new entries one by one, or the whole log if they may not continue the state.
    pub(super) fn catch_up<'a>(&'a self, log: &'a mut LogStatus) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let now_ns = self.clock.now_ns();
            // From a stale state, a free number does not prove that the log ends there, because old entries
            // may have been deleted.
            let is_continued = if self.is_stale(log) {
                self.reads_by_day() && self.resume(log).await?
            } else {
                self.is_anchored(self.anchor()).await? && self.follow(u64::MAX).await?
            };
            if !is_continued {
                return self.reload(log).await;
            }
            log.read_ns = Some(now_ns);
            Ok(())
        })
    }

    /// Follows the log from a stale state, so that an outage does not make each node read all blocks. Returns false unless a listing
    /// shows that the log continues this state.
    async fn resume(&self, log: &LogStatus) -> Result<bool> {
        let anchor = self.anchor();
        let listing = self.list_log().await?;
        if anchor.is_none() || log.has_new_strays(&listing) || !self.is_anchored(anchor).await? {
            return Ok(false);
        }
        self.follow_in_parallel(listing.last()).await?;
        // Old entries are deleted lowest number first. While the anchor is there, a free number has therefore never been used.
        Ok(self.state().sequence >= listing.last()
            && self.follow(u64::MAX).await?
            && self.is_anchored(anchor).await?)
    }

    /// Applies entries up to `last`, which should all exist. Ends before one that is missing, damaged or has `reset`.
    fn follow_in_parallel(&self, last: u64) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let numbers = futures_util::stream::iter(self.state().sequence + 1..=last);
            let mut entries = numbers.map(|next| self.read_entry(next)).buffered(FETCHES_IN_FLIGHT);
            while let Some(read) = entries.next().await {
                match read {
                    Ok(entry) if !entry.change.reset => self.accept_from_other(&entry).await,
                    Err(e) if !matches!(e.kind(), ErrorKind::Missing | ErrorKind::Corrupt) => return Err(e),
                    _ => break,
                }
            }
            Ok(())
        })
    }

    /// Applies entries up to `last`, or until there is none. Returns false at one that is damaged or has `reset`: its writer may
    /// have known less than this process.
    pub(super) fn follow(&self, last: u64) -> BoxFuture<'_, Result<bool>> {
        Box::pin(async move {
            while self.state().sequence < last {
                match self.read_entry(self.state().sequence + 1).await {
                    Ok(entry) if !entry.change.reset => self.accept_from_other(&entry).await,
                    Err(e) if e.kind() == ErrorKind::Missing => break,
                    Err(e) if e.kind() != ErrorKind::Corrupt => return Err(e),
                    _ => return Ok(false),
                }
            }
            Ok(true)
        })
    }

    /// Reads entries of other writers up to `sequence`, which another node has applied, or up to the newest for `u64::MAX`. Waits
    /// only as long as the bucket shows that it works.
    ///
    /// # Errors
    /// Errors of [`Catalogue::refresh`].
    pub fn read_up_to(&self, sequence: u64) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            if sequence == u64::MAX {
                return self.unless_away(self.refresh()).await;
            }
            if self.state().sequence >= sequence {
                return Ok(());
            }
            self.unless_away(Box::pin(self.read_told(sequence))).await
        })
    }

    /// Reads entries up to `sequence`, which another node has reported. Reloads the whole log if following it
    /// does not get there.
    async fn read_told(&self, sequence: u64) -> Result<()> {
        // The usual case does without the lock of the log, which a commit holds until its requests time out.
        let _turn = self.following.lock().await;
        let behind = sequence.saturating_sub(self.state().sequence);
        if behind > 0 && self.reads_by_day() && self.is_anchored(self.anchor()).await? {
            self.follow_in_parallel(sequence).await?;
        } else if (1..=FOLLOWED_MAX).contains(&behind) && self.is_anchored(self.anchor()).await? {
            self.follow(sequence).await?;
        }
        if self.state().sequence >= sequence {
            return Ok(());
        }
        if sequence > i64::MAX.unsigned_abs() {
            return Err(Error::invalid(format!(
                "another node names the impossible catalogue entry {sequence}"
            )));
        }
        let mut log = self.log.lock().await;
        log.told = log.told.max(sequence);
        self.reload(&mut log).await
    }

    async fn accept_from_other(&self, entry: &LogObject) {
        // The entry may come from a restore, which writes the delete requests for its rows before its blocks. Dropping the
        // cached change mark makes these requests apply now, and not up to a minute later.
        self.bucket.expire_mark();
        self.accept(entry).await;
    }

    /// Applies `entry`, unless another task has done so. The entry is first saved to the local copy of the
    /// catalogue, so that no write-ahead log is truncated because of an entry that the copy lacks.
    pub(super) fn accept<'a>(&'a self, entry: &'a LogObject) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            self.keep_entry(entry).await;
            if self.apply_entry(entry) {
                self.keep_state_if_due().await;
            }
        })
    }

    /// Applies `entry` to the state. Returns false if it is not the next one.
    pub(super) fn apply_entry(&self, entry: &LogObject) -> bool {
        let mut tip = self.tip.lock();
        let change = &entry.change;
        let mut state = (*self.state()).clone();
        if state.sequence + 1 != entry.id.0 {
            return false;
        }
        state.apply(entry.id.0, change);
        if !state.is_complete() {
            self.older.note_entry(entry.id.0, change);
        }
        self.state.store(Arc::new(state));
        tip.anchor = Some(entry.anchor());
        forget_restored(&mut tip.deleted, change);
        tip.note_deleted(&change.deleted);
        tip.entries += 1;
        tip.lines += change.line_count();
        true
    }
}

impl LogStatus {
    /// Whether `listing` has objects before a gap that this process has not yet merged into the log.
    pub(super) fn has_new_strays(&self, listing: &Listing) -> bool {
        listing.strays.iter().any(|id| !self.undeletable.contains(id))
    }
}

#[cfg(test)]
mod tests;
