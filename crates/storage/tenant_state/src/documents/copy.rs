//! The local copy of the documents in one folder of the bucket. It holds only the objects needed to read each document's newest version.

use super::Documents;
use super::listing::{Listing, by_document, object_name};
use crate::kind::DocumentUsage;
use base::{Error, ErrorKind, Result};
use bucket::Bucket;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use xxhash_rust::xxh3::xxh3_64;

/// Name of an empty marker object, which says that the copy has every document of its folder. No tenant can
/// have this name.
const COMPLETE: &str = "@complete";

/// Space that bulky documents leave free, because the write-ahead log shares their disk.
const FREE_BYTES_MIN: u64 = 256 << 20;

/// The local copy of some [`Documents`].
pub(crate) struct DocumentCopy<'a> {
    pub documents: &'a Documents,
    pub bucket: Bucket,
}

impl DocumentCopy<'_> {
    /// The documents below `prefix`.
    pub async fn list(&self, prefix: &str) -> Result<BTreeMap<String, Listing>> {
        Ok(by_document(&self.bucket.list(prefix).await?))
    }

    /// Whether the copy had all documents at the last synchronization, so that a document which it lacks did
    /// not exist then.
    pub async fn is_complete(&self) -> bool {
        self.bucket.size(COMPLETE).await.is_ok()
    }

    /// Marks the copy as complete, unless a document was discarded since the caller read `discards` from `Part::discards`.
    pub async fn set_complete(&self, discards: u64) -> Result<()> {
        let _turn = self.documents.part.completing.lock().await;
        if self.documents.part.discards.load(Ordering::Relaxed) != discards || self.is_complete().await {
            return Ok(());
        }
        self.bucket.put(COMPLETE, Bytes::new()).await
    }

    /// Stores `objects` and deletes the versions before `first`, which is the oldest version needed to read
    /// the newest object.
    ///
    /// Fails on a disk error, or if a version of a journal is missing. The document is then discarded from
    /// the copy, so that its earlier content is neither read nor restored.
    pub async fn keep(&self, name: &str, first: u64, objects: &BTreeMap<u64, Bytes>) -> Result<()> {
        let Some((newest, _)) = objects.last_key_value() else { return Ok(()) };
        let _turn = self.turn(name).await;
        let store = async {
            let kept = Listing::of(&self.bucket, name).await?;
            if kept.newest() > *newest {
                return Ok(());
            }
            if !(first..*newest)
                .all(|version| objects.contains_key(&version) || kept.sizes.contains_key(&version))
            {
                return Err(Error::unavailable("the local copy lacks a part of a journal"));
            }
            // New versions are stored before old ones are deleted, so a crash leaves a state that the
            // document really had.
            for (version, object) in objects {
                self.store(&object_name(name, *version), object).await?;
            }
            for version in kept.sizes.keys().take_while(|version| **version < first) {
                self.bucket.delete(&object_name(name, *version)).await?;
            }
            Ok(())
        };
        let stored = store.await;
        if stored.is_err() {
            self.discard_in_turn(name).await;
        }
        stored
    }

    /// Stores an object, replacing a damaged one if there is any.
    async fn store(&self, name: &str, object: &Bytes) -> Result<()> {
        match self.bucket.get(name).await {
            Ok(kept) if kept == *object => return Ok(()),
            Err(error) if error.kind() == ErrorKind::Missing => {}
            _ => self.bucket.delete(name).await?,
        }
        if self.documents.usage == DocumentUsage::Bulky
            && let Some(Ok(disk)) = self.bucket.local_directory().map(rustix::fs::statvfs)
            && disk.f_bavail.saturating_mul(disk.f_frsize) < FREE_BYTES_MIN
        {
            let free_mib = FREE_BYTES_MIN >> 20;
            return Err(Error::unavailable(format!("the data directory has less than {free_mib} MiB free")));
        }
        self.bucket.put(name, object.clone()).await
    }

    /// Records that a document exists although it cannot be read. The placeholder is an empty object, which
    /// every reader reports as damaged.
    pub async fn keep_unreadable(&self, name: &str, version: u64) -> Result<()> {
        let _turn = self.turn(name).await;
        match Listing::of(&self.bucket, name).await?.newest() {
            0 => self.bucket.put(&object_name(name, version), Bytes::new()).await,
            _ => Ok(()),
        }
    }

    /// Deletes a document from the copy although it may still exist in the bucket, and marks the copy as
    /// incomplete.
    pub async fn discard(&self, name: &str) {
        let _turn = self.turn(name).await;
        self.discard_in_turn(name).await;
    }

    async fn discard_in_turn(&self, name: &str) {
        let _turn = self.documents.part.completing.lock().await;
        self.documents.part.discards.fetch_add(1, Ordering::Relaxed);
        // The next round of the background task reports a disk that fails.
        let _ = self.bucket.delete(COMPLETE).await;
        let _ = self.delete(name, u64::MAX).await;
    }

    /// Deletes the versions up to `last`, which were removed from the bucket on purpose.
    pub async fn remove(&self, name: &str, last: u64) {
        let _turn = self.turn(name).await;
        // After a failure, the removal mark makes the next read try again.
        let _ = self.delete(name, last).await;
    }

    async fn delete(&self, name: &str, last: u64) -> Result<()> {
        // The oldest version is deleted first, so that outdated content never becomes the newest version.
        for version in Listing::of(&self.bucket, name).await?.sizes.range(..=last).map(|(version, _)| version)
        {
            self.bucket.delete(&object_name(name, *version)).await?;
        }
        if let Some(directory) = self.bucket.local_directory() {
            // This fails for a folder that is not empty.
            let _ = std::fs::remove_dir(directory.join(self.bucket.prefix()).join(name));
        }
        Ok(())
    }

    /// Takes the lock for the document `name`. Documents share a fixed number of locks, chosen by the hash of
    /// the name.
    async fn turn(&self, name: &str) -> tokio::sync::MutexGuard<'_, ()> {
        let turns = &self.documents.part.turns;
        turns[xxh3_64(name.as_bytes()) as usize % turns.len()].lock().await
    }
}

#[cfg(test)]
mod tests;
