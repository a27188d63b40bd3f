//! The mark by which a server knows that its storage is the copy of another installation, whose receivers it must not notify.

use crate::states::State;
use base::{ErrorKind, Result};
use bucket::Bucket;
use cluster::identity::{RESTORED_COPY, stored_id};
use tenant_state::{Documents, StateKind};

/// Content of the mark.
pub struct StorageMark {
    /// Id of the installation that was copied. The backups of earlier releases do not have it.
    pub origin: Option<String>,
}

/// Whether a restore of `state` makes `storage` the copy of another installation, and does not merely add to one that has its own
/// alerts or data. `is_whole` says that all tenants are restored.
pub(crate) async fn makes_copy(state: &State, storage: &Bucket, is_whole: bool) -> Result<bool> {
    let folders = storage.folders().await?;
    if folders.is_empty() || read_storage_mark(storage).await?.is_some() {
        return Ok(true);
    }
    let Some(origin) = state.installation() else { return Ok(false) };
    if stored_id(storage).await?.as_deref() == Some(origin) || has_rules_or_receivers(storage).await? {
        return Ok(false);
    }
    // A test server may have blocks, for example of its own metrics.
    let has_blocks = folders.iter().any(|folder| folder == "catalogue");
    Ok(!has_blocks || is_whole && has_rules_or_receivers(state.documents()).await?)
}

async fn has_rules_or_receivers(bucket: &Bucket) -> Result<bool> {
    let groups = Documents::open(bucket, StateKind::RuleGroups).versions("").await?;
    let objects = Documents::open(bucket, StateKind::AlertmanagerObjects).versions("").await?;
    Ok(!groups.is_empty() || objects.keys().any(|name| name.split('/').nth(1) == Some("config")))
}

/// Marks `storage` as the copy of the installation `origin`, and tells its running servers.
pub(crate) async fn mark_restored_copy(storage: &Bucket, origin: Option<&str>) -> Result<()> {
    storage.create(RESTORED_COPY, origin.unwrap_or_default().to_owned().into()).await?;
    storage.announce_change().await;
    Ok(())
}

/// The mark of `bucket`, if it has one.
///
/// # Errors
/// Errors of the bucket, without a wait during an outage.
pub async fn read_storage_mark(bucket: &Bucket) -> Result<Option<StorageMark>> {
    match bucket.unless_away(bucket.get(RESTORED_COPY)).await {
        Ok(bytes) => {
            Ok(Some(StorageMark { origin: String::from_utf8(bytes.into()).ok().filter(|id| !id.is_empty()) }))
        }
        Err(error) if error.kind() == ErrorKind::Missing => Ok(None),
        Err(error) => Err(error),
    }
}

/// Keeps later nodes with new disks from taking this installation for a copy.
pub async fn remove_storage_mark(bucket: Bucket) {
    if let Err(error) = bucket.delete(RESTORED_COPY).await {
        tracing::warn!(%error, "the storage stays marked as a restored copy for now");
    }
}
