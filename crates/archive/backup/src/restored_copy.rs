//! The mark by which a server knows that its storage is the copy of another installation, whose receivers it must not notify.

use base::ErrorKind;
use bucket::Bucket;

/// Empty object in a storage that had nothing before its restore (`docs/internals/format/backup.md`).
const STORAGE_MARK: &str = "cluster/restored-copy";

/// Marks `storage` as the copy of another installation.
///
/// # Errors
/// Errors of the bucket.
pub(crate) async fn mark_restored_copy(storage: &Bucket) -> base::Result<()> {
    storage.create(STORAGE_MARK, bytes::Bytes::new()).await.map(drop)
}

/// Whether `bucket` has the mark. A node that starts without the bucket has joined running nodes, so it is no lone copy.
pub async fn has_storage_mark(bucket: &Bucket) -> bool {
    bucket.unless_away(bucket.get(STORAGE_MARK)).await.is_ok()
}

/// Keeps later nodes with new disks from taking this installation for a copy.
pub async fn remove_storage_mark(bucket: Bucket) {
    if has_storage_mark(&bucket).await
        && let Err(error) = bucket.delete(STORAGE_MARK).await
        && error.kind() != ErrorKind::Missing
    {
        tracing::warn!(%error, "the storage stays marked as a restored copy until the next start");
    }
}
