//! The task that compares all documents of the bucket with the local copy: it copies what is new, and puts back what is lost.
//!
//! Each part of the bucket for which this process has made [`Documents`] is listed after the change mark has changed, and rarely
//! otherwise. The mark is the one that other tasks read anyway.

use super::copy::DocumentCopy;
use super::listing::{Listing, by_document, repair_mark_name};
use super::{Announcement, Documents};
use crate::{Bucket, ChangeMark};
use base::{ErrorKind, Result};
use futures_util::future::BoxFuture;
use futures_util::stream::{self, FuturesUnordered, StreamExt as _, TryStreamExt as _};
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// Time between two decisions whether to list. They need no request.
const INTERVAL: Duration = Duration::from_secs(2);

/// Shortest times between two listings of a part, for each [`PAGE_OBJECTS`] in it: after an announced change, and otherwise.
const SHORT_PAUSE: Duration = Duration::from_secs(10);
const LONG_PAUSE: Duration = Duration::from_secs(60);
const PAGE_OBJECTS: usize = 1000;

/// Age of a usable change mark, and the longest time between two listings. The only server of a bucket copies what it writes, and a
/// loss matters to no other.
const CLUSTER_AGES: (Duration, Duration) = (Duration::from_secs(11), Duration::from_secs(1800));
const ALONE_AGES: (Duration, Duration) = (Duration::from_secs(75), Duration::from_secs(6 * 3600));

/// Documents that are copied at a time. Each is in memory as a whole.
const DOCUMENTS_AT_ONCE: usize = 4;

type PartEntry = (Announcement, Arc<Part>);

/// The parts of a bucket with documents, by their prefixes.
#[derive(Debug, Default)]
pub(crate) struct Parts {
    by_prefix: Mutex<BTreeMap<Arc<str>, PartEntry>>,
}

impl Parts {
    pub(super) fn register(&self, prefix: &Arc<str>, announcement: Announcement) -> Arc<Part> {
        self.by_prefix
            .lock()
            .entry(prefix.clone())
            .or_insert_with(|| (announcement, Arc::default()))
            .1
            .clone()
    }
}

/// State that all [`Documents`] with one prefix share.
#[derive(Debug, Default)]
pub(super) struct Part {
    /// End of the first comparison of this process.
    pub synchronized_ns: OnceLock<i64>,
    /// Whether a listing has lacked something that the copy has.
    pub has_losses: AtomicBool,
    /// Whether a document under repair is read, however old its known version is.
    pub is_urgent: AtomicBool,
    /// Number of documents that were discarded from the copy.
    pub discards: AtomicU64,
    /// Held while the copy is declared complete or incomplete.
    pub completing: tokio::sync::Mutex<()>,
    /// Held while a document of the copy changes, by the hash of its name.
    pub turns: [tokio::sync::Mutex<()>; 16],
}

/// The last comparison of a part.
struct Round {
    mark: Option<ChangeMark>,
    ended: Instant,
    pages: u32,
    error: Option<String>,
}

impl Bucket {
    /// Keeps all documents in the local copy, and puts back those that the bucket loses. Returns only if there is no local copy.
    pub fn keep_documents(&self) -> BoxFuture<'static, ()> {
        let bucket = self.clone();
        Box::pin(async move {
            let Some(copy) = bucket.local_copy() else { return };
            // A file that a crash has left may have a secret.
            if let Err(error) = copy.remove_temporary_files(LONG_PAUSE).await {
                tracing::warn!(%error, "temporary files stay in the local copy of the bucket");
            }
            let (mut started, mut parts) = (BTreeSet::new(), FuturesUnordered::<BoxFuture<'_, ()>>::new());
            parts.push(Box::pin(bucket.keep_announcing()));
            loop {
                let known = bucket.inner.document_parts.by_prefix.lock().clone();
                for (prefix, (announcement, part)) in known {
                    if started.insert(prefix.clone()) {
                        let bucket = Self { inner: bucket.inner.clone(), prefix };
                        parts.push(Box::pin(Documents { bucket, announcement, part }.keep_part()));
                    }
                }
                let _ = timeout(INTERVAL, parts.next()).await;
            }
        })
    }

    /// Compares the [urgent](Documents::urgent) documents with the local copy now, and puts back those that the bucket has lost.
    ///
    /// # Errors
    /// Errors of the bucket and of the disk.
    pub fn repair_urgent_documents(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let (known, mut outcome) = (self.inner.document_parts.by_prefix.lock().clone(), Ok(()));
            for (prefix, (announcement, part)) in known {
                let documents =
                    Documents { bucket: Self { inner: self.inner.clone(), prefix }, announcement, part };
                if documents.part.is_urgent.load(Ordering::Relaxed)
                    && let Some(copy) = documents.copy()
                {
                    outcome = outcome.and(documents.synchronize_all(&copy, &mut 0).await);
                }
            }
            outcome
        })
    }

    async fn keep_announcing(&self) {
        loop {
            sleep(INTERVAL).await;
            // During an outage, this looks whether it has ended.
            match self.unless_away(Box::pin(async { Ok(()) })).await {
                Ok(()) => {
                    self.announce_owed().await;
                    self.ask_others().await;
                }
                Err(_) => self.retry_change_mark(),
            }
        }
    }
}

impl Documents {
    async fn keep_part(self) {
        let Some(copy) = self.copy() else { return };
        // A node whose copy is new or old cannot notice every loss. This makes the others look.
        self.bucket.ask_others_later();
        let mut last: Option<Round> = None;
        loop {
            if self.bucket.outage().is_none() {
                let (mark_age, age_max) = if self.bucket.is_alone() { ALONE_AGES } else { CLUSTER_AGES };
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

    async fn is_due(&self, copy: &DocumentCopy<'_>, last: &Round, mark: &Option<ChangeMark>) -> bool {
        let (elapsed, is_free) = (last.ended.elapsed(), self.bucket.local_directory().is_some());
        let has_changed = mark.is_none() || *mark != last.mark;
        let is_announced =
            self.announcement != Announcement::Never && mark.is_some() && !self.bucket.is_alone();
        if elapsed >= LONG_PAUSE * last.pages {
            return has_changed
                || last.error.is_some()
                || self.part.has_losses.load(Ordering::Relaxed)
                || !copy.is_complete().await;
        }
        (elapsed >= SHORT_PAUSE * last.pages && has_changed && (is_announced || is_free))
            || (elapsed >= SHORT_PAUSE
                && last.error.is_none()
                && self.part.has_losses.load(Ordering::Relaxed))
    }

    /// Compares once. Returns `None` after an outage, so that the next round begins at its end.
    async fn run_round(
        &self,
        copy: &DocumentCopy<'_>,
        mark: Option<ChangeMark>,
        last: Option<Round>,
    ) -> Option<Round> {
        let mut objects = 0;
        let error = self.synchronize_all(copy, &mut objects).await.err().map(|error| error.to_string());
        if error.is_some() && self.bucket.outage().is_some() {
            return None;
        }
        if let Some(error) = error.as_ref().filter(|_| last.is_none_or(|last| last.error.is_none())) {
            let folder = &*self.bucket.prefix;
            tracing::warn!(
                error,
                folder,
                "the local copy lacks documents that an outage of the bucket would need; will try again"
            );
        }
        let pages = u32::try_from(objects / PAGE_OBJECTS + 1).unwrap_or(u32::MAX);
        Some(Round { mark, ended: Instant::now(), pages, error })
    }

    /// Makes the copy and the bucket equal, and counts the `objects` of the listing.
    pub(super) async fn synchronize_all(&self, copy: &DocumentCopy<'_>, objects: &mut usize) -> Result<()> {
        self.part.has_losses.store(false, Ordering::Relaxed);
        let discards = self.part.discards.load(Ordering::Relaxed);
        let kept = copy.list("").await?;
        let listed = self.bucket.unless_away(self.bucket.list("")).await?;
        *objects = listed.len();
        let (stored, none) = (by_document(&listed), Listing::default());
        drop(listed);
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
                // Its readers report it, and it must not keep the other documents from being used.
                Err(error) if error.kind() == ErrorKind::Corrupt => {
                    copy.keep_unreadable(&name, version).await
                }
                result => result,
            }
        };
        // A full disk ends the round only after all losses are put back, and all replaced contents are gone.
        let results: Vec<_> =
            stream::iter(changed).map(synchronize).buffer_unordered(DOCUMENTS_AT_ONCE).collect().await;
        results.into_iter().collect::<Result<()>>()?;
        let _ = self.part.synchronized_ns.set(self.now_ns());
        stream::iter(new).map(synchronize).buffer_unordered(DOCUMENTS_AT_ONCE).try_collect::<()>().await?;
        copy.set_complete(discards).await?;
        // A mark that stays does no harm.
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
