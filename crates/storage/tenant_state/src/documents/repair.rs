//! Restores the objects of a document that the bucket has lost.
//!
//! The node that notices a loss may not have the newest version. So it writes a *repair mark* next to the document, which blocks writes
//! until the other nodes have had time to restore their versions. The highest version wins.
//!
//! A document that was removed on purpose has a *removal mark*, and is not restored.

use super::listing::{Listing, object_name, repair_mark_name};
use super::sources::{Places, Sources};
use super::{Documents, REQUESTS_AT_ONCE};
use crate::kind::DocumentUsage;
use base::unit::SECOND_NS;
use base::{Error, Result};
use bucket::RepairKind;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use std::time::Duration;
use tokio::time::timeout;

/// Time for which a repair mark blocks writes. Other nodes need up to 25 seconds to notice its announcement
/// and to list the bucket.
pub(super) const REPAIR_NS: i64 = 30 * SECOND_NS;

/// Folder of the removal marks in the root of the bucket.
const REMOVED_FOLDER: &str = "removed";

/// Time for which a write waits to see whether an outage has ended.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(1);

impl Documents {
    /// Restores to the bucket the objects that a successful read found only in the local copy.
    pub(crate) async fn put_back(&self, name: &str, sources: &mut Sources<'_>) -> Result<()> {
        let mut lost = sources.objects.lock().clone();
        lost.retain(|version, _| !sources.stored.sizes.contains_key(version));
        if lost.is_empty() {
            return Ok(());
        }
        // A listing during writes can miss versions that were being replaced.
        let newest = sources.newest();
        let stored = Listing::of(&self.bucket, name).await?;
        sources.stored.repairs_ns.clone_from(&stored.repairs_ns);
        if stored.newest() > newest {
            return Ok(());
        }
        if stored.newest() < newest && !self.bucket.is_alone() {
            let now_ns = self.now_ns();
            sources.stored.repairs_ns.push(now_ns);
            self.bucket.put(&repair_mark_name(name, now_ns), Bytes::new()).await?;
        }
        self.bucket.announce_later();
        let create = |(version, object): (u64, Bytes)| async move {
            match self.bucket.put_new(&object_name(name, version), object).await {
                Err(error) if error.kind() == base::ErrorKind::Conflict => Ok(false),
                created => created.map(|()| true),
            }
        };
        // The newest version is written first, so that outdated content never becomes the newest version.
        let Some(last) = lost.pop_last() else { return Ok(()) };
        let is_first = create(last).await?;
        let others: Vec<bool> =
            stream::iter(lost).map(create).buffer_unordered(REQUESTS_AT_ONCE).try_collect().await?;
        if is_first || others.contains(&true) {
            self.bucket.note_repair(RepairKind::Document, name);
        }
        Ok(())
    }

    /// Makes sure that a write builds on the newest version that any node knows. Returns the objects in the bucket; `None` without a
    /// local copy.
    pub(crate) async fn prepare_write(&self, name: &str) -> Result<Option<Listing>> {
        if self.copy().is_none() {
            return Ok(None);
        }
        if self.bucket.outage().is_some() {
            // This request is a probe: any response from the bucket ends the outage.
            let _ = timeout(RECOVERY_TIMEOUT, self.bucket.size(&object_name(name, 0))).await;
        }
        let list = || self.while_writable(name, Box::pin(Sources::list(self, name, Places::Both)));
        let mut sources = list().await?;
        if sources.stored.lacks(&sources.kept) {
            // The result is ignored, because the second listing shows whether the repair has worked.
            let _ = self.synchronize(name).await;
            sources = list().await?;
        }
        if sources.stored.lacks(&sources.kept) || self.repair_ns(&sources.stored).is_some() {
            return Err(self.under_repair(name));
        }
        Ok(Some(sources.stored))
    }

    /// Fails for a document under repair if this process has not seen it intact, because its local copy may
    /// hold content that was deleted long ago.
    pub(crate) fn check_readable(&self, name: &str, stored: &Listing) -> Result<()> {
        if self.usage == DocumentUsage::Urgent {
            return Ok(());
        }
        let synchronized_ns = self.part.synchronized_ns.get();
        match self.repair_ns(stored) {
            Some(repair_ns) if synchronized_ns.is_none_or(|at_ns| *at_ns >= repair_ns) => {
                Err(self.under_repair(name))
            }
            _ => Ok(()),
        }
    }

    /// Returns the time of the earliest repair mark that is still in effect.
    pub(super) fn repair_ns(&self, stored: &Listing) -> Option<i64> {
        let now_ns = self.now_ns();
        let holds = |at_ns: &i64| now_ns.abs_diff(*at_ns) < REPAIR_NS.unsigned_abs();
        stored.repairs_ns.iter().copied().filter(holds).min().filter(|_| !self.bucket.is_alone())
    }

    fn under_repair(&self, name: &str) -> Error {
        Error::unavailable(format!(
            "{} has lost the document {}{name}, and the servers are putting back its newest version; try again in {} seconds",
            self.bucket.address(),
            self.bucket.prefix(),
            REPAIR_NS / SECOND_NS
        ))
    }

    /// Permanently removes the versions of a document up to `last`. Prefer writing a version with empty content: if the name is reused, the
    /// new document is protected against loss only once its version exceeds the removed versions.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`].
    pub fn remove<'a>(&'a self, name: &'a str, last: u64) -> BoxFuture<'a, Result<()>> {
        let remove = async move {
            let mut versions = self.stored_versions(name).await?;
            versions.retain(|version| *version <= last);
            let Some(newest) = versions.last() else { return Ok(()) };
            if let Some(copy) = self.copy() {
                self.bucket.root().put(&object_name(&self.removal_name(name), *newest), Bytes::new()).await?;
                copy.remove(name, *newest).await;
                self.bucket.announce_later();
            }
            // The oldest version is deleted first, so that outdated content never becomes the newest version.
            for version in versions {
                self.bucket.delete(&object_name(name, version)).await?;
            }
            Ok(())
        };
        Box::pin(self.while_writable(name, Box::pin(remove)))
    }

    /// The highest version that [`Documents::remove`] has removed; 0 for none.
    pub(super) async fn removed_version(&self, name: &str) -> Result<u64> {
        Ok(Listing::of(&self.bucket.root(), &self.removal_name(name)).await?.newest())
    }

    fn removal_name(&self, name: &str) -> String {
        let part = self.bucket.prefix().strip_prefix(self.bucket.root().prefix()).unwrap_or_default();
        format!("{REMOVED_FOLDER}/{part}{name}")
    }
}
