//! The objects that hold the revisions of the record, in a bucket or in its local copy (`docs/internals/format/cluster.md`).

use super::Description;
use crate::checked_json;
use base::{Error, ErrorKind, Result};
use bucket::Bucket;

const PREFIX: &str = "cluster/installation";
const MAGIC: &str = "trefoil installation";
/// Size above which an object counts as damaged.
const BYTES_MAX: u64 = 16 << 20;
/// Number of revisions that stay beside the newest one: for readers that have just listed them, and in case the newest is damaged.
const OLDER_KEPT: usize = 2;
/// Maximum number of objects that are read or deleted at a time, and of listings for one read.
const REQUESTS_MAX: usize = 8;

/// One state of the record.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Revision {
    /// Grows with each change.
    pub number: u64,
    pub description: Description,
}

/// The revisions in a bucket.
pub struct StoredRevisions {
    /// The newest one that is not damaged.
    pub newest: Option<Revision>,
    /// Numbers of all objects, in ascending order.
    pub numbers: Vec<u64>,
    /// The last of `numbers`, or 0.
    pub highest: u64,
}

pub fn object_name(number: u64) -> String {
    format!("{PREFIX}/{number:020}")
}

fn number_of(name: &str) -> Option<u64> {
    name.rsplit('/').next()?.parse().ok().filter(|number| object_name(*number) == name)
}

/// Reads the newest revision in `bucket`.
pub async fn read(bucket: &Bucket) -> Result<StoredRevisions> {
    for _ in 0..REQUESTS_MAX {
        match read_once(bucket).await {
            // A writer has deleted the revision since the listing, so the listing is repeated.
            Err(error) if error.kind() == ErrorKind::Missing => {}
            read => return read,
        }
    }
    Err(Error::unavailable(format!("{} lists objects in {PREFIX} that it does not have", bucket.address())))
}

async fn read_once(bucket: &Bucket) -> Result<StoredRevisions> {
    let listing = bucket.unless_away(bucket.list(PREFIX)).await?;
    let objects: Vec<_> =
        listing.iter().filter_map(|object| Some((number_of(&object.name)?, object))).collect();
    let numbers: Vec<u64> = objects.iter().map(|(number, _)| *number).collect();
    let mut stored = StoredRevisions { newest: None, highest: numbers.last().copied().unwrap_or(0), numbers };
    for (number, object) in
        objects.iter().rev().filter(|(_, object)| object.bytes <= BYTES_MAX).take(REQUESTS_MAX)
    {
        let bytes = bucket.unless_away(bucket.get(&object.name)).await?;
        match checked_json::decode(MAGIC, &object.name, &bytes) {
            Ok(description) => {
                stored.newest = Some(Revision { number: *number, description });
                break;
            }
            Err(error) if error.kind() == ErrorKind::Corrupt => {
                tracing::warn!(%error, "an earlier revision of the installation's record is used");
            }
            Err(error) => return Err(error),
        }
    }
    Ok(stored)
}

/// Stores `revision`. Returns false if another writer has taken its number.
pub async fn write(bucket: &Bucket, revision: &Revision) -> Result<bool> {
    let name = object_name(revision.number);
    let bytes = checked_json::encode(MAGIC, &revision.description)?;
    bucket.unless_away(bucket.create(&name, bytes.into())).await
}

/// Deletes superseded revisions among the `earlier` numbers, except the newest `OLDER_KEPT` of them. One call
/// deletes at most `REQUESTS_MAX`.
pub async fn delete_outdated(bucket: &Bucket, earlier: &[u64]) {
    for number in earlier.iter().rev().skip(OLDER_KEPT).take(REQUESTS_MAX) {
        // A failure is harmless, because readers ignore older revisions.
        if bucket.unless_away(bucket.delete(&object_name(*number))).await.is_err() {
            return;
        }
    }
}

/// Makes `revision` the only one in the local `copy`.
pub async fn replace(copy: &Bucket, revision: &Revision) -> Result<()> {
    let name = object_name(revision.number);
    // The record of another installation can have the same number.
    copy.delete(&name).await?;
    write(copy, revision).await?;
    for object in copy.list(PREFIX).await?.iter().filter(|object| object.name != name) {
        copy.delete(&object.name).await?;
    }
    Ok(())
}

/// Decodes `bytes` as a revision and as the note of a disk, for the fuzz target.
pub fn decode_untrusted(bytes: &[u8]) {
    let _ = super::DiskNote::decode(bytes);
    let whole = checked_json::decode::<Description>(MAGIC, "", bytes).ok();
    // A fuzzer rarely produces a valid checksum, so the bytes are also decoded as plain JSON.
    for description in whole.into_iter().chain(serde_json::from_slice(bytes).ok()) {
        assert!(checked_json::encode(MAGIC, &description).is_ok());
    }
}
