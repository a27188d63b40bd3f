//! The secret of a cluster whose settings state none.
//!
//! Whoever can read the bucket has all data already, so the bucket can tell who is a node. The secret lives as the id does: the first
//! node creates it, each node notes it on its disk, and the cluster puts it back if the bucket loses it. The format is described in
//! `docs/internals/format/cluster.md`.

use super::Identity;
use super::home::Home;
use crate::{checked_json, format_version};
use base::secret::SecretKind;
use base::{Error, ErrorKind, Result};
use bucket::{Bucket, RepairKind};
use model::BoxFuture;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::path::Path;
use std::time::Duration;
use tokio::time::{sleep, timeout};

const OBJECT: &str = "cluster/secret";
const MAGIC: &str = "trefoil cluster secret";
/// Time for which a starting node waits for the bucket if its disk has noted the answer.
const READ_TIMEOUT: Duration = Duration::from_secs(5);
/// Time between two attempts of a starting node whose disk has not.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Content of the object, and of its note on the disk.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredSecret {
    secret: String,
    /// Whether the installation is older than the secret, so that it may have nodes which do not read it.
    is_added: bool,
}

impl fmt::Debug for StoredSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StoredSecret").field("is_added", &self.is_added).finish_non_exhaustive()
    }
}

impl StoredSecret {
    /// The secret text itself.
    pub(crate) fn reveal(&self) -> &str {
        &self.secret
    }

    /// Finds the format version that decides whether nodes without this secret are still admitted. Returns `None` if the installation
    /// cannot have such nodes. `directory` is the data directory.
    pub(crate) async fn version_in_upgrade(&self, bucket: &Bucket, directory: &Path) -> Result<Option<u32>> {
        if !self.is_added {
            return Ok(None);
        }
        let noted = format_version::noted_version(bucket, directory);
        let found =
            read_or_recall(bucket, noted.map(Some), || format_version::stored_version(bucket)).await?;
        Ok(found.max(noted))
    }

    /// Makes this the secret in `bucket`. It replaces another one, which a new node creates if it starts after the bucket has lost
    /// this one.
    pub(super) async fn put_back(&self, bucket: &Bucket) -> Result<()> {
        match Self::read(bucket).await? {
            Some(stored) if stored == *self => return Ok(()),
            Some(_) => bucket.unless_away(bucket.delete(OBJECT)).await?,
            None => {}
        }
        if self.create(bucket).await? {
            bucket.note_repair(RepairKind::Cluster, OBJECT);
        }
        Ok(())
    }

    /// The secret in `bucket`; `None` if there is none.
    async fn read(bucket: &Bucket) -> Result<Option<Self>> {
        match bucket.unless_away(bucket.get(OBJECT)).await {
            Ok(bytes) => Self::decode(&bytes).map(Some),
            Err(error) if error.kind() == ErrorKind::Missing => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Stores this secret. Returns false if `bucket` has one already.
    async fn create(&self, bucket: &Bucket) -> Result<bool> {
        let bytes = checked_json::encode(MAGIC, self)?;
        bucket.unless_away(bucket.create(OBJECT, bytes.into())).await
    }

    /// Reads the content of the object.
    ///
    /// # Errors
    /// [`ErrorKind::Corrupt`]; [`ErrorKind::Invalid`] for the object of a newer program.
    pub fn decode(bytes: &[u8]) -> Result<Self> {
        checked_json::decode(MAGIC, &format!("the object {OBJECT}"), bytes)
    }
}

impl Identity {
    /// Finds the secret of the cluster in `bucket`, or creates it. While the bucket does not answer, takes the one that the disk has
    /// noted, and waits if there is none. From then on, [`Identity::complete`] notes the secret and puts it back.
    ///
    /// # Errors
    /// [`ErrorKind::Conflict`] when the bucket belongs to another cluster; errors of [`StoredSecret::decode`].
    pub(crate) async fn find_secret(&mut self, bucket: &Bucket) -> Result<StoredSecret> {
        let identity = &*self;
        let secret =
            read_or_recall(bucket, identity.noted_secret(), || identity.read_or_create_secret(bucket))
                .await?;
        self.secret = Some(secret.clone());
        Ok(secret)
    }

    fn noted_secret(&self) -> Option<StoredSecret> {
        self.home.as_ref().and_then(Home::secret).cloned()
    }

    fn read_or_create_secret<'a>(&'a self, bucket: &'a Bucket) -> BoxFuture<'a, Result<StoredSecret>> {
        Box::pin(async move {
            if let Some(stored) = StoredSecret::read(bucket).await? {
                return Ok(stored);
            }
            // A bucket that this node rejects must not learn the secret, and must stay empty for a move or a restore.
            let identity = self.clone().read(bucket).await?;
            identity.check_may_write()?;
            let own = self.noted_secret().unwrap_or_else(|| StoredSecret {
                secret: SecretKind::ClusterSecret.secret(&rand::random()),
                is_added: identity.is_stored,
            });
            if own.create(bucket).await? {
                return Ok(own);
            }
            let of_other_node = StoredSecret::read(bucket).await?;
            of_other_node
                .ok_or_else(|| Error::unavailable(format!("the new object {OBJECT} is not visible yet")))
        })
    }
}

/// Returns the result of `read`. If `bucket` does not answer, returns `noted` instead, or waits for the bucket if nothing is noted.
fn read_or_recall<'a, T: Send + 'a>(
    bucket: &'a Bucket,
    noted: Option<T>,
    read: impl Fn() -> BoxFuture<'a, Result<T>> + Send + Sync + 'a,
) -> BoxFuture<'a, Result<T>> {
    Box::pin(async move {
        if let Some(noted) = noted {
            return match timeout(READ_TIMEOUT, bucket.unless_away(read())).await {
                Ok(Err(error)) if error.kind() == ErrorKind::Unavailable => Ok(noted),
                Ok(found) => found,
                Err(_) => Ok(noted),
            };
        }
        let mut has_warned = false;
        loop {
            let error = match bucket.unless_away(read()).await {
                Err(error) if error.kind() == ErrorKind::Unavailable => error,
                found => return found,
            };
            if !has_warned {
                has_warned = true;
                tracing::warn!(
                    %error,
                    "this node does not start until it can read or create the secret of its cluster in the bucket; to start new \
                     nodes without the bucket, set trefoil.cluster_secret on all nodes"
                );
            }
            sleep(RETRY_PAUSE).await;
        }
    })
}

#[cfg(test)]
mod tests;
