//! The background task that synchronizes the local copy with the bucket. It copies new documents, and restores those that the bucket has
//! lost.
//!
//! Each folder of the bucket for which this process has opened [`Documents`] is listed after the change mark
//! has changed, and rarely otherwise. Other tasks read the same mark anyway.

use super::Documents;
use super::change::Writers;
use super::copy::DocumentCopy;
use super::listing::{Listing, by_document, repair_mark_name};
use crate::StateKind;
use crate::kind::DocumentUsage;
use base::{ErrorKind, Result};
use bucket::{Bucket, ChangeMark};
use futures_util::future::BoxFuture;
use futures_util::stream::{self, FuturesUnordered, StreamExt as _, TryStreamExt as _};
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// Time between two checks whether a listing is due.
const INTERVAL: Duration = Duration::from_secs(2);

/// Minimum time between two listings of a part after an announced change, for each [`PAGE_OBJECTS`] objects
/// in it. `LONG_PAUSE` applies to other changes. See `Documents::is_due`.
const SHORT_PAUSE: Duration = Duration::from_secs(10);
const LONG_PAUSE: Duration = Duration::from_secs(60);
const PAGE_OBJECTS: usize = 1000;

/// Maximum age of a cached change mark, and maximum interval between listings, if other servers may write without announcing it. Otherwise
/// `QUIET_AGES` applies.
const CLUSTER_AGES: (Duration, Duration) = (Duration::from_secs(11), Duration::from_secs(1800));
const QUIET_AGES: (Duration, Duration) = (Duration::from_secs(75), Duration::from_secs(6 * 3600));

/// Maximum number of documents that are copied concurrently. Each is held in memory as a whole.
const DOCUMENTS_AT_ONCE: usize = 4;

/// The document folders of a bucket (its *parts*), by prefix. Each is stored with the first kind that was opened in it.
#[derive(Default)]
pub(super) struct Parts {
    pub peers: OnceLock<Box<dyn super::Peers>>,
    by_prefix: Mutex<BTreeMap<String, (StateKind, Arc<Part>)>>,
}

impl Parts {
    pub(super) fn of(bucket: &Bucket) -> &Self {
        bucket.attachment().expect("only this crate attaches state to a bucket")
    }

    pub(super) fn register(&self, prefix: &str, kind: StateKind) -> Arc<Part> {
        self.by_prefix.lock().entry(prefix.to_owned()).or_insert_with(|| (kind, Arc::default())).1.clone()
    }

    /// Returns one kind for each part that this process has opened.
    fn kinds(&self) -> Vec<StateKind> {
        self.by_prefix.lock().values().map(|(kind, _)| *kind).collect()
    }
}

/// State that all [`Documents`] with one prefix share.
#[derive(Debug, Default)]
pub(super) struct Part {
    /// Time at which this process finished its first comparison of the part, in Unix nanoseconds.
    pub synchronized_ns: OnceLock<i64>,
    /// Whether a listing of the bucket has lacked an object that the local copy has.
    pub has_losses: AtomicBool,
    /// Time at which the last exchange with peers ended. The lock is held during an exchange.
    pub exchanged_at: tokio::sync::Mutex<Option<Instant>>,
    /// The per-document write locks of this process.
    pub writers: Writers,
    /// Number of documents that were discarded from the copy.
    pub discards: AtomicU64,
    /// Held while the copy is declared complete or incomplete.
    pub completing: tokio::sync::Mutex<()>,
    /// Striped locks, chosen by the hash of a document's name, that are held while that document changes in
    /// the local copy.
    pub turns: [tokio::sync::Mutex<()>; 16],
}

/// The last comparison of a part.
struct Round {
    mark: Option<ChangeMark>,
    ended: Instant,
    pages: u32,
    has_objects: bool,
    /// Whether the previous round saw a different change mark. Writers delete old versions after they announce a change, so this round may
    /// have listed the bucket too early.
    follows_change: bool,
    error: Option<String>,
}

/// Keeps all documents of `bucket` in the local copy, and puts back those that the bucket loses. Returns only if there is no local copy.
pub fn keep_documents(bucket: &Bucket) -> BoxFuture<'static, ()> {
    let bucket = bucket.clone();
    Box::pin(async move {
        let Some(copy) = bucket.local_copy() else { return };
        // A temporary file that a crash has left behind may contain a secret.
        if let Err(error) = copy.remove_temporary_files(LONG_PAUSE).await {
            tracing::warn!(%error, "temporary files stay in the local copy of the bucket");
        }
        let mut started = BTreeSet::new();
        let mut parts = FuturesUnordered::<BoxFuture<'_, ()>>::new();
        parts.push(Box::pin(keep_announcing(&bucket)));
        loop {
            for kind in Parts::of(&bucket).kinds() {
                if started.insert(kind) {
                    parts.push(Box::pin(Documents::open(&bucket, kind).keep_part()));
                }
            }
            let _ = timeout(INTERVAL, parts.next()).await;
        }
    })
}

/// Compares the [urgent](DocumentUsage::Urgent) documents with the local copy now, and puts back those that the bucket has lost.
///
/// # Errors
/// Errors of the bucket and of the disk.
pub fn repair_urgent_documents(bucket: &Bucket) -> BoxFuture<'_, Result<()>> {
    Box::pin(async move {
        let mut outcome = Ok(());
        for kind in Parts::of(bucket).kinds() {
            let documents = Documents::open(bucket, kind);
            if documents.usage == DocumentUsage::Urgent
                && let Some(copy) = documents.copy()
            {
                outcome = outcome.and(documents.synchronize_all(&copy, &mut 0).await);
            }
        }
        outcome
    })
}

async fn keep_announcing(bucket: &Bucket) {
    loop {
        sleep(INTERVAL).await;
        bucket.announce_pending().await;
    }
}

impl Documents {
    async fn keep_part(self) {
        let Some(copy) = self.copy() else { return };
        // A node whose local copy is empty or outdated cannot notice every loss, so the other nodes are asked to compare their
        // copies.
        self.bucket.ask_others_later();
        let mut last: Option<Round> = None;
        loop {
            if self.bucket.outage().is_none() {
                let (mark_age, age_max) = self.ages(last.as_ref());
                let mark = match self.bucket.local_directory() {
                    Some(_) => None,
                    None => self.bucket.change_mark(mark_age).await,
                };
                let is_due = match &last {
                    Some(last) => last.ended.elapsed() >= age_max || self.is_due(&copy, last, &mark).await,
                    None => true,
                };
                if is_due {
                    last = self.run_round(&copy, mark, last).await;
                }
            }
            sleep(INTERVAL).await;
        }
    }

    /// Returns the maximum age of a cached change mark, and the maximum interval between listings.
    fn ages(&self, last: Option<&Round>) -> (Duration, Duration) {
        let may_change_silently =
            self.usage == DocumentUsage::Unannounced && last.is_none_or(|last| last.has_objects);
        let is_quiet = self.bucket.is_alone() || self.bucket.counts_all_changes() && !may_change_silently;
        if is_quiet { QUIET_AGES } else { CLUSTER_AGES }
    }

    /// Whether the next comparison is due. After the long pause, any sign of a change or a problem is enough.
    /// After the short pause, only a known loss is, or a change that was announced or is cheap to check
    /// because the bucket is a local directory. Pauses grow with the number of pages in the listing, except
    /// for a known loss.
    async fn is_due(&self, copy: &DocumentCopy<'_>, last: &Round, mark: &Option<ChangeMark>) -> bool {
        let elapsed = last.ended.elapsed();
        let is_free = self.bucket.local_directory().is_some();
        let has_changed = mark.is_none() || *mark != last.mark;
        let is_announced =
            self.usage != DocumentUsage::Unannounced && mark.is_some() && !self.bucket.is_alone();
        if elapsed >= LONG_PAUSE * last.pages {
            return has_changed
                || last.follows_change && self.bucket.counts_all_changes()
                || last.error.is_some()
                || self.part.has_losses.load(Ordering::Relaxed)
                || !copy.is_complete().await;
        }
        (elapsed >= SHORT_PAUSE * last.pages && has_changed && (is_announced || is_free))
            || (elapsed >= SHORT_PAUSE
                && last.error.is_none()
                && self.part.has_losses.load(Ordering::Relaxed))
    }

    /// Runs one comparison. Returns `None` if the bucket has an outage, so that the next round begins as soon
    /// as the outage ends.
    async fn run_round(
        &self,
        copy: &DocumentCopy<'_>,
        mark: Option<ChangeMark>,
        last: Option<Round>,
    ) -> Option<Round> {
        let follows_change = last.as_ref().is_some_and(|last| last.mark != mark);
        let mut objects = 0;
        let error = self.synchronize_all(copy, &mut objects).await.err().map(|error| error.to_string());
        if error.is_some() && self.bucket.outage().is_some() {
            return None;
        }
        if let Some(error) = error.as_ref().filter(|_| last.is_none_or(|last| last.error.is_none())) {
            let folder = self.bucket.prefix();
            tracing::warn!(
                error,
                folder,
                "the local copy lacks documents that an outage of the bucket would need; will try again"
            );
        }
        let pages = u32::try_from(objects / PAGE_OBJECTS + 1).unwrap_or(u32::MAX);
        Some(Round { mark, ended: Instant::now(), pages, has_objects: objects > 0, follows_change, error })
    }

    /// Synchronizes the local copy and the bucket, and sets `objects` to the number of objects in the
    /// listing.
    pub(super) async fn synchronize_all(&self, copy: &DocumentCopy<'_>, objects: &mut usize) -> Result<()> {
        self.part.has_losses.store(false, Ordering::Relaxed);
        let discards = self.part.discards.load(Ordering::Relaxed);
        let kept = copy.list("").await?;
        let listed = self.bucket.unless_away(self.bucket.list("")).await?;
        *objects = listed.len();
        let stored = by_document(&listed);
        let none = Listing::default();
        drop(listed);
        // Returns a document's name and newest version in the bucket, if that version differs from the
        // copy's, or if the bucket lacks an object that the copy has.
        let differs = |name: &String, kept: &Listing| {
            let stored = stored.get(name).unwrap_or(&none);
            (stored.newest() != kept.newest() || !stored.includes(kept))
                .then(|| (name.clone(), stored.newest()))
        };
        let changed: Vec<_> = kept.iter().filter_map(|(name, kept)| differs(name, kept)).collect();
        let new: Vec<_> = stored
            .keys()
            .filter(|name| !kept.contains_key(*name))
            .filter_map(|name| differs(name, &none))
            .collect();
        let synchronize = |(name, version): (String, u64)| async move {
            match self.synchronize(&name).await {
                // A damaged document must not keep the other documents from being used. Its readers report the damage.
                Err(error) if error.kind() == ErrorKind::Corrupt => {
                    copy.keep_unreadable(&name, version).await
                }
                result => result,
            }
        };
        // All changed documents are tried before an error ends the round, so that even on a full disk all lost objects are put
        // back and all replaced contents are removed from the copy.
        let results: Vec<_> =
            stream::iter(changed).map(synchronize).buffer_unordered(DOCUMENTS_AT_ONCE).collect().await;
        results.into_iter().collect::<Result<()>>()?;
        let _ = self.part.synchronized_ns.set(self.now_ns());
        stream::iter(new).map(synchronize).buffer_unordered(DOCUMENTS_AT_ONCE).try_collect::<()>().await?;
        copy.set_complete(discards).await?;
        // A repair mark that cannot be deleted does no harm.
        let _ = self.bucket.unless_away(Box::pin(self.delete_repair_marks(&stored))).await;
        Ok(())
    }

    async fn delete_repair_marks(&self, stored: &BTreeMap<String, Listing>) -> Result<()> {
        for (name, listing) in stored {
            if !listing.repairs_ns.is_empty() && self.repair_ns(listing).is_none() {
                for time_ns in &listing.repairs_ns {
                    self.bucket.delete(&repair_mark_name(name, *time_ns)).await?;
                }
            }
        }
        Ok(())
    }
}
