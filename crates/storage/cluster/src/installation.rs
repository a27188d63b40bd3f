//! The record of an installation: what its servers must agree on, and must not infer from what they see at the moment.
//!
//! Each change is a new object with the next number, so of two concurrent writers one fails and applies its
//! change again. Every process keeps the newest revision in its local copy of the bucket. It uses that copy
//! to start during an outage, and to restore the record if the bucket loses it.
//! `docs/internals/format/cluster.md` has the format.

mod description;
mod disk_note;
mod revisions;
pub(crate) mod start;

pub use description::{Description, ExpectedMember, Roster};
pub use disk_note::DiskNote;
pub use revisions::{Revision, decode_untrusted};
pub use start::{DiskFacts, Refusal, Standing, Start};

use base::{Error, Result};
use bucket::{Bucket, RepairKind};
use model::BoxFuture;
use std::sync::{Arc, OnceLock};
use tokio::sync::{Mutex, watch};

/// Maximum number of attempts of one change while other nodes keep writing first.
const ATTEMPTS_MAX: usize = 32;

/// Returns the id of the installation, once the bucket has confirmed it.
pub type IdSource = Arc<dyn Fn() -> Option<String> + Send + Sync>;

/// The record in a bucket, as one process knows it.
pub struct InstallationRecord {
    bucket: Bucket,
    known: watch::Sender<Arc<Revision>>,
    /// Held during requests, so that a slow reader does not replace a newer revision.
    turn: Mutex<()>,
    id: OnceLock<IdSource>,
}

impl InstallationRecord {
    /// Begins with the revision in the local copy of `bucket`, and sends no request.
    pub async fn open(bucket: &Bucket) -> Arc<Self> {
        let mut known = Revision::default();
        if let Some(copy) = bucket.local_copy() {
            match revisions::read(&copy).await {
                Ok(stored) => known = stored.newest.unwrap_or_default(),
                Err(error) => {
                    tracing::warn!(%error, "cannot read the local copy of the installation's record")
                }
            }
        }
        Arc::new(Self {
            bucket: bucket.clone(),
            known: watch::Sender::new(Arc::new(known)),
            turn: Mutex::new(()),
            id: OnceLock::new(),
        })
    }

    /// Makes reads and changes fail until `id` is known, because the bucket may belong to another
    /// installation. From then on, a record with a different id is started afresh. Only the first call
    /// counts.
    pub fn require_id(&self, id: IdSource) {
        let _ = self.id.set(id);
    }

    /// The newest revision that this process has seen. Its number is 0 if it has seen none.
    pub fn current(&self) -> Arc<Revision> {
        self.known.borrow().clone()
    }

    /// Returns a receiver that is notified of each change of [`InstallationRecord::current`].
    pub fn watch(&self) -> watch::Receiver<Arc<Revision>> {
        self.known.subscribe()
    }

    /// Whether the bucket's quota may keep the record from being changed.
    pub(crate) fn is_bucket_full(&self) -> bool {
        self.bucket.is_full()
    }

    /// Reads the newest revision, which costs one listing, and puts the record back if the bucket has lost it.
    ///
    /// # Errors
    /// Errors of the bucket, without a wait during an outage.
    pub fn refresh(&self) -> BoxFuture<'_, Result<Arc<Revision>>> {
        self.change(&|_| {})
    }

    /// Applies `edit` to the newest revision until it changes nothing, and returns that revision. `edit` is
    /// called several times and must be idempotent: for example, it must not increment a counter or store the
    /// current time.
    ///
    /// # Errors
    /// Errors of the bucket, without a wait during an outage. The change may have been stored or not.
    pub fn change<'a>(
        &'a self,
        edit: &'a (dyn Fn(&mut Description) + Sync),
    ) -> BoxFuture<'a, Result<Arc<Revision>>> {
        Box::pin(async move {
            let unconfirmed =
                || Error::unavailable("the bucket has not confirmed the id of the installation yet");
            let id = self.id.get().map(|id| id().ok_or_else(unconfirmed)).transpose()?;
            let _turn = self.turn.lock().await;
            // A successful write is read again too, because a slow writer can create a number that others have already deleted.
            for _ in 0..ATTEMPTS_MAX {
                let known = self.current();
                let stored = revisions::read(&self.bucket).await?;
                // The bucket has lost the record if it has no revision, or only an older one of the same
                // installation than this process knows. The known revision is then written again.
                let is_lost = match &stored.newest {
                    // A restore writes a revision without an id.
                    Some(newest) if newest.description.id.is_empty() && !known.description.id.is_empty() => {
                        true
                    }
                    Some(newest) => {
                        newest.number < known.number && newest.description.id == known.description.id
                    }
                    None => known.number > 0,
                };
                let base = stored.newest.filter(|_| !is_lost).unwrap_or_else(|| Revision::clone(&known));
                let mut description = base.description.clone();
                if let Some(id) = id.as_ref().filter(|id| **id != description.id) {
                    let restored = description.stored_retention.take().filter(|_| description.id.is_empty());
                    description = Description::default();
                    description.id.clone_from(id);
                    description.stored_retention = restored;
                }
                edit(&mut description);
                if description == base.description && !is_lost {
                    self.keep(base).await;
                    return Ok(self.current());
                }
                let next =
                    Revision { number: stored.highest.max(base.number).saturating_add(1), description };
                if revisions::write(&self.bucket, &next).await? {
                    if is_lost {
                        self.bucket.note_repair(RepairKind::Cluster, &revisions::object_name(next.number));
                    }
                    revisions::delete_outdated(&self.bucket, &stored.numbers).await;
                }
            }
            Err(Error::unavailable(format!(
                "other nodes have changed the installation's record during each of {ATTEMPTS_MAX} attempts; try again"
            )))
        })
    }

    async fn keep(&self, revision: Revision) {
        if *self.current() == revision {
            return;
        }
        if let Some(copy) = self.bucket.local_copy()
            && let Err(error) = revisions::replace(&copy, &revision).await
        {
            // A full disk must not keep a node from working.
            tracing::warn!(%error, "cannot keep a local copy of the installation's record");
        }
        self.known.send_replace(Arc::new(revision));
    }
}

#[cfg(test)]
mod tests;
