//! Saves the known disks in the node's local copy of the bucket. The node needs them if it is the first to
//! start after all nodes were down, and the bucket is unavailable or has lost the list.
//! `docs/internals/format/cluster.md` has the format.

use super::objects::MARK_KEPT_NS;
use crate::checked_json;
use crate::disks::Disk;
use base::Result;
use base::unit::HOUR_NS;
use bucket::Bucket;
use parking_lot::Mutex;

const PREFIX: &str = "cluster/known-disks";
const MAGIC: &str = "trefoil known disks";
/// Time after which an unchanged list is written again, so that the object's age shows when the list was last
/// current.
const WRITE_AGAIN_NS: i64 = HOUR_NS;

pub struct LocalList {
    bucket: Option<Bucket>,
    /// Disks that were written last, with the time.
    written: Mutex<Option<(Vec<Disk>, i64)>>,
}

impl LocalList {
    /// Opens the list in the local copy of `bucket`, if the bucket has a local copy.
    pub fn new(bucket: &Bucket) -> Self {
        Self { bucket: bucket.local_copy(), written: Mutex::default() }
    }

    /// Returns the saved disks, and whether the copy is recent enough that the bucket still has the marks of
    /// all disks that were released after it was written.
    pub async fn read(&self, now_ns: i64) -> Option<(Vec<Disk>, bool)> {
        let bucket = self.bucket.as_ref()?;
        let name = bucket.list(PREFIX).await.ok()?.pop()?.name;
        let written_ns: i64 = name.rsplit('/').next()?.parse().ok()?;
        let disks = decode(&bucket.get(&name).await.ok()?).ok()?;
        Some((disks, now_ns.saturating_sub(written_ns) < MARK_KEPT_NS / 2))
    }

    /// Writes `disks`, unless only the numbers of their announcements have changed.
    pub async fn write(&self, disks: Vec<Disk>, now_ns: i64) {
        let Some(bucket) = &self.bucket else { return };
        let mut at_ns = now_ns;
        if let Some((written, written_ns)) = &*self.written.lock() {
            let are_same = written.iter().map(content).eq(disks.iter().map(content));
            if are_same && now_ns.saturating_sub(*written_ns) < WRITE_AGAIN_NS {
                return;
            }
            at_ns = at_ns.max(written_ns.saturating_add(1));
        }
        match replace(bucket, &format!("{PREFIX}/{at_ns:020}"), &disks).await {
            Ok(()) => *self.written.lock() = Some((disks, at_ns)),
            Err(error) => tracing::debug!(%error, "cannot keep a local copy of the list of disks"),
        }
    }
}

fn content(disk: &Disk) -> impl PartialEq {
    (&disk.id, &disk.node, &disk.copies)
}

async fn replace(bucket: &Bucket, name: &str, disks: &[Disk]) -> Result<()> {
    bucket.create(name, checked_json::encode(MAGIC, &disks)?.into()).await?;
    for object in bucket.list(PREFIX).await?.iter().filter(|object| object.name != name) {
        bucket.delete(&object.name).await?;
    }
    Ok(())
}

pub fn decode(bytes: &[u8]) -> Result<Vec<Disk>> {
    checked_json::decode(MAGIC, "the local copy of the list of disks", bytes)
}
