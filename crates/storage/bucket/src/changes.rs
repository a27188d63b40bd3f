//! The change mark is an object that shows, with one request, whether another process has changed a document. It saves listing the
//! documents of every kind.
//!
//! ```text
//! writer: changes a document, then deletes the mark; if the bucket rejects that, it overwrites the mark
//! reader: reads the mark, or creates it with new random digits; then lists. The listing holds while the mark is the same.
//! ```
//!
//! A writer that crashes between its two steps leaves the mark unchanged. So cached listings also expire.
//!
//! The nodes of a cluster use [`ChangeCounters`] among themselves. While the counters reflect all changes, a node defers deleting the mark.
//! It performs the deletion as soon as any server may depend on the mark.

mod counters;

pub use counters::{ChangeCounters, ChangeCounts, Coverage};

use crate::metrics::Operation;
use crate::request::{ATTEMPT_TIMEOUT, Request};
use crate::{Access, Bucket, Object};
use base::{Error, ErrorKind, Result};
use bytes::Bytes;
use counters::Pauses;
use futures_util::future::{BoxFuture, join, select_ok};
use object_store::PutMode;
use parking_lot::Mutex;
use std::collections::{BTreeSet, HashMap};
use std::sync::OnceLock;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// Name of the mark in the root of the bucket.
pub(crate) const NAME: &str = "change-mark";
/// Timeout for a request that reads or changes the mark.
const TIMEOUT: Duration = Duration::from_secs(2);
/// If deleting the mark has not succeeded after this time, the mark is overwritten instead.
const OVERWRITE_DELAY: Duration = Duration::from_millis(500);
/// On a store with a rate limit, a process creates no new mark for this long after it last wrote the mark. Google Cloud Storage allows one
/// write per second to an object, so a series of changes would otherwise be throttled. While there is no mark, readers list the bucket.
const CREATION_PAUSE: Duration = Duration::from_secs(10);
/// Backoff after the mark could not be read or created, as with read-only credentials. It starts short and doubles with each failure, so
/// that a brief outage does not hide the announcement of a repair for minutes.
const PAUSE_MIN: Duration = Duration::from_secs(2);
const PAUSE_MAX: Duration = Duration::from_secs(600);
/// How long a server trusts a cached mark if only commands can change it. Catalogues reread the mark slightly earlier.
const QUIET_MARK_AGE: Duration = Duration::from_secs(65);
/// Time for which a follower relies on a mark that it has read, if other servers announce their changes through the mark.
const SHARED_MARK_AGE: Duration = Duration::from_millis(1500);
/// Maximum ages of a cached listing: for the only server of a bucket, for a node whose counters show all changes, and for any
/// other node of a cluster.
const ALONE_LISTING_AGE: Duration = Duration::from_secs(3600);
const COUNTED_LISTING_AGE: Duration = Duration::from_secs(2 * 3600);
const CLUSTER_LISTING_AGE: Duration = Duration::from_secs(300);
/// Intervals between listings if changes may be unannounced. The first applies to an object store, the second to a directory or the local
/// copy. A revoked token must be rejected within eight seconds.
const LISTING_PAUSE: Duration = Duration::from_secs(7);
const FREE_LISTING_PAUSE: Duration = Duration::from_secs(2);

/// The state of the bucket at which a follower has last listed it; see [`Bucket::may_have_changed`].
#[derive(Debug, Default)]
pub struct ChangeCursor(Option<WatchedState>);

/// Everything that a process knows about changes to a folder without listing it.
#[derive(Clone, Debug, PartialEq, Eq)]
struct WatchedState {
    mark: Option<Bytes>,
    counts: Option<ChangeCounts>,
    period: Period,
}

/// A span of time at whose end listings expire. Followers and cached listings use the same periods, so that a follower whose
/// period has ended never gets the old listing from the cache.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Period {
    length: Duration,
    number: u128,
}

/// Describes which other servers use the bucket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OtherServers {
    /// No other server uses the bucket. Commands such as `restore` may still write to it, and announce their changes.
    None,
    /// All of them announce their changes of documents.
    Announcing,
    /// Some of them may change objects without announcing it.
    Unknown,
}

/// Identifies the announced changes of a folder up to some moment. Each further announced change gives a different value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangeMark {
    /// Content of the mark's object. It is random, so no two marks have the same content.
    content: Bytes,
    counts: Option<ChangeCounts>,
}

/// This process's view of the changes to its bucket.
#[derive(Default)]
pub(crate) struct Changes {
    /// Prefix of the bucket that has the mark.
    root: String,
    others: OnceLock<Box<dyn Fn() -> OtherServers + Send + Sync>>,
    counters: OnceLock<Box<dyn ChangeCounters>>,
    pauses: Mutex<Pauses>,
    /// Start of the first [`Period`].
    started: OnceLock<Instant>,
    known: Mutex<MarkState>,
    /// Held while the mark is read, so that concurrent callers share one request.
    reading: tokio::sync::Mutex<()>,
}

#[derive(Default)]
struct MarkState {
    /// The cached content of the mark, and the time at which the request for it started.
    mark: Option<(Bytes, Instant)>,
    /// Cached listings by their prefix, each with the state that was read before the listing.
    listings: HashMap<String, (WatchedState, Vec<Object>)>,
    /// Folders with a change that is not in the change counters yet. The next check for changes counts it.
    uncounted: BTreeSet<String>,
    /// Grows when the cached mark and listings become outdated, so that a request in flight does not cache a stale result.
    generation: u64,
    /// Number of changes that this process has made, and how many of them it has announced.
    made: u64,
    announced: u64,
    /// Whether a call to [`Bucket::ask_others`] is pending.
    asks_others: bool,
    /// The last failure to read the mark, with the pause after it.
    failure: Option<(Instant, Duration)>,
    /// Time of the last attempt of this process to create, delete or overwrite the mark.
    written_at: Option<Instant>,
    /// Whether the failure of an announcement was logged.
    has_warned: bool,
}

impl Changes {
    pub(crate) fn new(root: &str) -> Self {
        Self { root: if root.is_empty() { String::new() } else { format!("{root}/") }, ..Self::default() }
    }

    /// Prefix of all objects, with its slash.
    pub(crate) fn root(&self) -> &str {
        &self.root
    }
}

impl std::fmt::Debug for Changes {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Changes").field("root", &self.root).finish_non_exhaustive()
    }
}

impl Bucket {
    /// Sets the callback that reports which other servers use this bucket. Without it, the change mark is not trusted. Only the first call
    /// has an effect.
    pub fn set_other_servers(&self, others: impl Fn() -> OtherServers + Send + Sync + 'static) {
        let _ = self.inner.changes.others.set(Box::new(others));
    }

    /// Servers that use this bucket besides this one. A local directory counts as shared, because its listings cost nothing.
    pub fn other_servers(&self) -> OtherServers {
        let others = self.inner.changes.others.get().filter(|_| self.local_directory().is_none());
        others.map_or(OtherServers::Unknown, |others| others())
    }

    /// Whether no other server uses this bucket.
    pub fn is_alone(&self) -> bool {
        self.inner.changes.others.get().is_some_and(|others| others() == OtherServers::None)
    }

    /// Tells all processes that this one has changed an object that they watch. After a failure, this process tries again at
    /// its next check for changes.
    pub fn announce_change(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            if self.local_directory().is_some() {
                return;
            }
            self.inner.changes.known.lock().made += 1;
            self.count_change("");
            if !self.counts_all_changes() {
                self.forget_listings();
            }
            if let Some(counters) = self.counters() {
                join(self.announce_owed(), counters.publish()).await;
                if self.has_failed(Access::Write) {
                    // The failed write may still take effect, at the latest when the bucket is back, so the change is counted
                    // again then.
                    self.inner.changes.known.lock().uncounted.insert(self.top_folder(""));
                }
            } else {
                self.announce_owed().await;
            }
        })
    }

    /// Defers the announcement of a change to the next check for changes. It is for changes that matter only to the local
    /// copies of other servers.
    pub fn announce_later(&self) {
        if self.local_directory().is_none() && self.local_copy().is_some() && !self.is_alone() {
            let mut known = self.inner.changes.known.lock();
            known.made += 1;
            known.uncounted.insert(self.top_folder(""));
        }
    }

    /// Notes that the other servers should compare their local copies with the bucket.
    pub fn ask_others_later(&self) {
        if self.local_directory().is_none() && !self.is_alone() {
            self.inner.changes.known.lock().asks_others = true;
        }
    }

    /// Deletes the mark if [`Bucket::ask_others_later`] was called. It makes only one attempt, because the deletion always
    /// fails with read-only credentials.
    async fn ask_others(&self) {
        let is_due = std::mem::take(&mut self.inner.changes.known.lock().asks_others);
        if is_due {
            let _ = timeout(TIMEOUT, self.root().delete(NAME)).await;
        }
    }

    /// Counts the deferred changes, and then changes the mark if an announcement is outstanding. The mark is
    /// left alone while the counters show all changes. Only the first of a series of failures is logged.
    async fn announce_owed(&self) {
        if self.outage().is_none() {
            let root = self.root();
            let folders = std::mem::take(&mut self.inner.changes.known.lock().uncounted);
            folders.iter().for_each(|folder| root.count_change(folder));
        }
        if self.counts_all_changes() {
            return;
        }
        let is_announced = matches!(timeout(TIMEOUT, self.finish_announcements()).await, Ok(Ok(())));
        let has_warned = std::mem::replace(&mut self.inner.changes.known.lock().has_warned, !is_announced);
        if !is_announced {
            self.forget_listings();
            if !has_warned {
                tracing::warn!(
                    "cannot delete or overwrite {NAME} in {}, so other servers may see changes up to five minutes late; \
                     if this lasts, check the permissions of the bucket",
                    self.address()
                );
            }
        }
    }

    /// Makes the deferred announcements. During an outage, it instead checks whether the outage has ended.
    pub async fn announce_pending(&self) {
        match self.unless_away(Box::pin(async { Ok(()) })).await {
            Ok(()) => {
                self.announce_owed().await;
                self.ask_others().await;
            }
            // The outage explains a failure to read the mark, so no pause follows it.
            Err(_) => self.inner.changes.known.lock().failure = None,
        }
    }

    /// Whether a [watched listing](Bucket::list_watched) of this prefix may have changed since this method last returned `true` for
    /// `cursor`. It needs few requests and is meant to be polled at least once a second.
    pub fn may_have_changed<'a>(&'a self, cursor: &'a mut ChangeCursor) -> BoxFuture<'a, bool> {
        Box::pin(async move {
            let state = if self.local_directory().is_some() || self.outage().is_some() {
                self.state_with(None, "", FREE_LISTING_PAUSE)
            } else {
                self.watched_state("", SHARED_MARK_AGE).await
            };
            cursor.0.replace(state.clone()) != Some(state)
        })
    }

    /// Returns the change state of the objects below `prefix`. If other servers use the mark, a cached mark is at most `shared_mark_age`
    /// old.
    async fn watched_state(&self, prefix: &str, shared_mark_age: Duration) -> WatchedState {
        let (mark, listing_age) = match self.other_servers() {
            OtherServers::Unknown => (None, LISTING_PAUSE),
            OtherServers::None => (self.read_mark(QUIET_MARK_AGE).await, ALONE_LISTING_AGE),
            OtherServers::Announcing => match self.coverage() {
                Some(Coverage::Complete) => (self.read_mark(QUIET_MARK_AGE).await, COUNTED_LISTING_AGE),
                Some(Coverage::SilentMember) | None => {
                    (self.read_mark(shared_mark_age).await, CLUSTER_LISTING_AGE)
                }
            },
        };
        let listing_age = if mark.is_none() { LISTING_PAUSE } else { listing_age };
        self.state_with(mark, prefix, listing_age)
    }

    fn state_with(&self, mark: Option<Bytes>, prefix: &str, length: Duration) -> WatchedState {
        let elapsed = self.inner.changes.started.get_or_init(Instant::now).elapsed();
        let period = Period { length, number: elapsed.as_millis() / length.as_millis() };
        WatchedState { mark, counts: self.counts(prefix), period }
    }

    /// Repeats an announcement that has failed, with the timeouts and retries of a normal request. A command calls this before
    /// it exits, because it has no later check for changes that would repeat the announcement.
    ///
    /// # Errors
    /// Errors of [`Bucket::delete`].
    pub fn finish_announcements(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let known = &self.inner.changes.known;
            let Some(made) =
                Some(known.lock()).filter(|known| known.announced < known.made).map(|known| known.made)
            else {
                return Ok(());
            };
            known.lock().written_at = Some(Instant::now());
            let root = self.root();
            // The overwrite starts after `OVERWRITE_DELAY`, so it only happens if the deletion is slow or
            // fails.
            select_ok([root.delete(NAME), Box::pin(root.overwrite_mark())]).await?;
            self.forget_listings();
            let mut known = known.lock();
            known.announced = known.announced.max(made);
            Ok(())
        })
    }

    /// Changes the mark in a bucket that rejects deletions.
    async fn overwrite_mark(&self) -> Result<()> {
        sleep(OVERWRITE_DELAY).await;
        let path = self.path(NAME)?;
        self.admit_put().await?;
        // Each attempt writes a new random value: an earlier attempt may have succeeded and been replaced by another writer.
        let put = || self.inner.backend.put(&path, new_mark(), PutMode::Overwrite);
        self.inner.requests.execute(Request::new(Operation::Upload, path.as_ref(), 0), put).await
    }

    /// Drops the cached mark, because a command may have written to the bucket. The next check for changes reads it again.
    pub fn expire_mark(&self) {
        self.inner.changes.known.lock().mark = None;
    }

    /// Drops the cached listings and the cached mark, so that the next [`Bucket::list_watched`] of each prefix reads the
    /// bucket.
    pub fn forget_listings(&self) {
        let known = &mut *self.inner.changes.known.lock();
        known.generation += 1;
        known.mark = None;
        known.listings.clear();
    }

    /// Like [`Bucket::list`], for objects whose writers call [`Bucket::announce_change`]. Returns a cached listing if no change
    /// was announced since. Changes by commands show up to a minute late.
    ///
    /// # Errors
    /// Errors of [`Bucket::list`].
    pub fn list_watched<'a>(&'a self, prefix: &'a str) -> BoxFuture<'a, Result<Vec<Object>>> {
        Box::pin(async move {
            let changes = &self.inner.changes;
            self.announce_owed().await;
            let generation = changes.known.lock().generation;
            let state = self.watched_state(prefix, Duration::ZERO).await;
            if state.mark.is_none() {
                self.forget_listings();
            }
            if state.period.length == LISTING_PAUSE {
                // Some changes may be unannounced.
                return self.list(prefix).await;
            }
            let key = format!("{} {prefix}", self.prefix);
            if let Some((known, objects)) = changes.known.lock().listings.get(&key)
                && *known == state
            {
                return Ok(objects.clone());
            }
            let objects = self.list(prefix).await?;
            let mut known = changes.known.lock();
            if known.generation == generation {
                known.listings.insert(key, (state, objects.clone()));
            }
            Ok(objects)
        })
    }

    /// Returns the change mark for this bucket's prefix, or `None` if it cannot be read. It reflects the changes that servers announced at
    /// least `age` ago. In a cluster, changes made by commands may appear up to a minute late.
    pub fn change_mark(&self, age: Duration) -> BoxFuture<'_, Option<ChangeMark>> {
        self.change_mark_of("", if self.counts_all_changes() { age.max(QUIET_MARK_AGE) } else { age })
    }

    /// The change mark of the objects below `prefix`. It shows all changes that were announced up to `age` ago.
    pub fn change_mark_of<'a>(&'a self, prefix: &'a str, age: Duration) -> BoxFuture<'a, Option<ChangeMark>> {
        Box::pin(async move {
            Some(ChangeMark { content: self.read_mark(age).await?, counts: self.counts(prefix) })
        })
    }

    /// The content of the mark as it was at most `age` ago.
    fn read_mark(&self, age: Duration) -> BoxFuture<'_, Option<Bytes>> {
        Box::pin(async move {
            let changes = &self.inner.changes;
            let called = Instant::now();
            let _turn = changes.reading.lock().await;
            let (generation, began) = {
                let known = changes.known.lock();
                if known.failure.is_some_and(|(at, pause)| at.elapsed() < pause) {
                    return None;
                }
                if let Some((mark, _)) = known.mark.as_ref().filter(|(_, read_at)| *read_at + age > called) {
                    return Some(mark.clone());
                }
                (known.generation, Instant::now())
            };
            // A timeout makes the callers list all folders, which adds load to a store that is already slow, so a single server
            // waits longer. A node of a cluster does not, because it would not see the changes of other nodes while it waits.
            let is_patient = changes.known.lock().mark.is_some() && self.is_alone();
            let limit = if is_patient { ATTEMPT_TIMEOUT } else { TIMEOUT };
            let read = timeout(limit, self.root().read_or_create_mark()).await;
            let mut known = changes.known.lock();
            match read.unwrap_or_else(|_| Err(Error::unavailable("the bucket does not answer"))) {
                Ok(mark) => {
                    known.failure = None;
                    known.mark = mark.filter(|_| known.generation == generation).map(|mark| (mark, began));
                    known.mark.as_ref().map(|(mark, _)| mark.clone())
                }
                Err(error) => {
                    tracing::debug!(%error, "cannot read the change mark; listing the bucket instead");
                    let pause = known.failure.map_or(PAUSE_MIN, |(_, pause)| (pause * 2).min(PAUSE_MAX));
                    known.failure = Some((Instant::now(), pause));
                    None
                }
            }
        })
    }

    /// Reads the mark, or creates it if it is missing. Returns `None` if another process creates it at the
    /// same time, or if the store has a rate limit and the [`CREATION_PAUSE`] has not passed.
    async fn read_or_create_mark(&self) -> Result<Option<Bytes>> {
        match self.get(NAME).await {
            Err(error) if error.kind() == ErrorKind::Missing => {}
            content => return content.map(Some),
        }
        let known = &self.inner.changes.known;
        let is_recent = known.lock().written_at.is_some_and(|at| at.elapsed() < CREATION_PAUSE);
        if is_recent && self.inner.requests.has_rate_limit.load(Ordering::Relaxed) {
            return Ok(None);
        }
        known.lock().written_at = Some(Instant::now());
        let content = new_mark();
        match self.put_new(NAME, content.clone()).await {
            Err(error) if error.kind() == ErrorKind::Conflict => Ok(None),
            created => created.map(|()| Some(content)),
        }
    }

    /// Returns the whole bucket, without the prefix that this handle may have added.
    #[must_use]
    pub fn root(&self) -> Self {
        Self { inner: self.inner.clone(), prefix: self.inner.changes.root.as_str().into() }
    }
}

fn new_mark() -> Bytes {
    format!("{:032x}", rand::random::<u128>()).into()
}

#[cfg(test)]
mod tests;
