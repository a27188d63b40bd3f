//! Reads single objects of the catalogue, and the whole log.
//!
//! `load_log` lists the log, reads the newest snapshot that is not damaged, and applies the later entries in
//! order. A damaged or missing entry does not fail the load but sets `LoadedLog::is_damaged`, until an entry
//! with `reset` starts afresh.

use super::entry::{Change, ObjectKind, PartList, decode_with_parts};
use super::listing::{Listing, ObjectId, READS_MAX, changes_too_fast};
use super::parts::{PartSet, StoredDays};
use super::{Catalogue, State, forget_restored, object_name, run_snapshot_job};
use base::{Error, ErrorKind, Result};
use bucket::Bucket;
use bytes::Bytes;
use futures_util::StreamExt as _;
use model::BoxFuture;
use xxhash_rust::xxh3::xxh3_64;

/// Number of entries that are fetched in parallel.
pub(super) const FETCHES_IN_FLIGHT: usize = 16;
/// Usual size of a line in a snapshot.
const LINE_BYTES: usize = 300;
/// Largest object that is read again to recognise it. A larger one is recognised by its size.
const COMPARED_BYTES_MAX: usize = 64 << 10;

/// Identifies the last object that was applied to a state. The log in the bucket is a continuation of that
/// state only while the bucket still has this object.
#[derive(Clone, Copy, Debug)]
pub(super) struct Anchor {
    id: ObjectId,
    bytes: usize,
    /// Hash of the object's bytes. Only a small object has one.
    hash: Option<u64>,
}

/// Entry or snapshot with its bytes.
pub(super) struct LogObject {
    pub id: ObjectId,
    pub bytes: Bytes,
    /// The change, without the blocks that are stored in parts. An object with parts always has `reset`.
    pub change: Change,
    pub list: PartList,
}

/// Entry or snapshot whose parts were read, too.
pub(super) struct WholeObject {
    object: LogObject,
    /// The state after an object with parts.
    from_parts: Option<(State, StoredDays)>,
}

impl WholeObject {
    /// Wraps an object that has no parts. Returns `None` if `object` has parts.
    pub fn without_parts(object: LogObject) -> Option<Self> {
        object.list.parts.is_empty().then_some(Self { object, from_parts: None })
    }
}

impl LogObject {
    pub fn anchor(&self) -> Anchor {
        let hash = (self.bytes.len() <= COMPARED_BYTES_MAX).then(|| xxh3_64(&self.bytes));
        Anchor { id: self.id, bytes: self.bytes.len(), hash }
    }
}

/// Result of reading the whole log.
#[derive(Default)]
pub(super) struct LoadedLog {
    /// The resulting state. Its sequence number is that of the last object, even if that object cannot be
    /// read.
    pub state: State,
    pub anchor: Option<Anchor>,
    /// Parts of `base`.
    pub days: StoredDays,
    /// Snapshot or entry with `reset` at which the state begins; `None` for the first entry.
    pub base: Option<ObjectId>,
    pub listing: Listing,
    /// Number of entries after the newest snapshot.
    pub entries: usize,
    /// Blocks whose objects were deleted according to these entries, oldest first.
    pub deleted: Vec<String>,
    /// Whether an entry, or the snapshot before the first entry, cannot be read.
    pub is_damaged: bool,
}

impl LoadedLog {
    /// Applies the result of reading the entry `sequence`.
    ///
    /// # Errors
    /// The error in `read`, unless the entry is damaged.
    pub fn apply(&mut self, sequence: u64, read: Result<WholeObject>) -> Result<()> {
        match read {
            Ok(WholeObject { object: entry, from_parts }) => {
                let follows = sequence == self.state.sequence + 1;
                self.is_damaged = !entry.change.reset && (self.is_damaged || !follows);
                self.base = entry.change.reset.then_some(entry.id).or(self.base);
                self.anchor = Some(entry.anchor());
                match from_parts {
                    Some(from_parts) => (self.state, self.days) = from_parts,
                    None => self.state.apply(sequence, &entry.change),
                }
                forget_restored(&mut self.deleted, &entry.change);
                self.deleted.extend(entry.change.deleted);
            }
            Err(e) if e.kind() == ErrorKind::Corrupt => {
                tracing::error!(sequence, error = %e, "an entry of the catalogue is damaged");
                (self.is_damaged, self.state.sequence) = (true, sequence);
            }
            Err(e) => return Err(e),
        }
        self.entries += 1;
        Ok(())
    }
}

impl Catalogue {
    pub(super) fn read_entry(&self, sequence: u64) -> BoxFuture<'_, Result<LogObject>> {
        self.read_object(&self.bucket, (sequence, ObjectKind::Entry))
    }

    pub(super) fn read_object<'a>(
        &'a self,
        bucket: &'a Bucket,
        id: ObjectId,
    ) -> BoxFuture<'a, Result<LogObject>> {
        Box::pin(async move {
            let name = object_name(self.signal, id.0, id.1);
            let bytes = bucket.get(&name).await?;
            run_snapshot_job(bytes.len() / LINE_BYTES, move || {
                let (header, change, list) = decode_with_parts(&bytes)?;
                if (header.sequence, header.kind) == id {
                    Ok(LogObject { id, bytes, change, list })
                } else {
                    Err(Error::corrupt(format!("{name} contains object {}", header.sequence)))
                }
            })
            .await
        })
    }

    /// Reads an object with its parts. It counts as damaged if one of them is lost or damaged; that part is added to `unreadable`.
    pub(super) fn read_whole_object<'a>(
        &'a self,
        id: ObjectId,
        unreadable: &'a mut PartSet,
    ) -> BoxFuture<'a, Result<WholeObject>> {
        Box::pin(async move {
            let object = self.read_object(&self.bucket, id).await?;
            let from_parts = if object.list.parts.is_empty() {
                None
            } else {
                Some(self.read_state_from_parts(&object, unreadable).await?)
            };
            Ok(WholeObject { object, from_parts })
        })
    }

    pub(super) async fn read_whole_entry(&self, sequence: u64) -> Result<WholeObject> {
        self.read_whole_object((sequence, ObjectKind::Entry), &mut PartSet::new()).await
    }

    /// Whether the bucket still has the object that `anchor` identifies. Without an anchor, checks that the
    /// log is empty or begins with entry 1.
    pub(super) fn is_anchored(&self, anchor: Option<Anchor>) -> BoxFuture<'_, Result<bool>> {
        Box::pin(async move {
            let Some(Anchor { id, bytes, hash }) = anchor else {
                let Listing { strays, run } = self.list_log().await?;
                let is_new = strays.is_empty() && run.first().is_none_or(|id| *id == (1, ObjectKind::Entry));
                return Ok(is_new);
            };
            let name = object_name(self.signal, id.0, id.1);
            let is_same = match hash {
                Some(hash) => self.bucket.get(&name).await.map(|found| xxh3_64(&found) == hash),
                None => self.bucket.size(&name).await.map(|size| size == bytes as u64),
            };
            Ok(unless_missing(is_same)? == Some(true))
        })
    }

    /// Reads the newest snapshot and the entries after it.
    pub(super) fn load_log(&self) -> BoxFuture<'_, Result<LoadedLog>> {
        Box::pin(async move {
            for _ in 0..READS_MAX {
                // A listed object is missing if a newer snapshot has replaced it.
                if let Some(loaded) = unless_missing(self.load_listed().await)? {
                    return Ok(loaded);
                }
            }
            Err(changes_too_fast())
        })
    }

    async fn load_listed(&self) -> Result<LoadedLog> {
        let listing = self.list_log().await?;
        let mut loaded = LoadedLog::default();
        let snapshots: Vec<u64> = listing.numbers(ObjectKind::Snapshot).rev().collect();
        let mut unreadable = PartSet::new();
        for sequence in snapshots {
            match self.read_whole_object((sequence, ObjectKind::Snapshot), &mut unreadable).await {
                Ok(WholeObject { object: snapshot, from_parts }) => {
                    (loaded.anchor, loaded.base) = (Some(snapshot.anchor()), Some(snapshot.id));
                    let change = snapshot.change;
                    let lines = change.added.len();
                    let from_lines = move || Ok((State::new(sequence, &change), StoredDays::default()));
                    (loaded.state, loaded.days) = match from_parts {
                        Some(from_parts) => from_parts,
                        None => run_snapshot_job(lines, from_lines).await?,
                    };
                    break;
                }
                // An older snapshot and the entries after it give the same state, if they still exist.
                Err(e) if e.kind() == ErrorKind::Corrupt => {
                    tracing::error!(sequence, error = %e, "a snapshot of the catalogue is damaged");
                }
                Err(e) => return Err(e),
            }
        }
        let entries: Vec<u64> =
            listing.numbers(ObjectKind::Entry).filter(|sequence| *sequence > loaded.state.sequence).collect();
        let fetched = futures_util::stream::iter(entries)
            .map(|sequence| async move { (sequence, self.read_whole_entry(sequence).await) });
        let mut fetched = fetched.buffered(FETCHES_IN_FLIGHT);
        while let Some((sequence, read)) = fetched.next().await {
            loaded.apply(sequence, read)?;
        }
        loaded.is_damaged |= loaded.state.sequence < listing.last();
        loaded.state.sequence = listing.last();
        Ok(LoadedLog { listing, ..loaded })
    }
}

/// Turns the error of a missing object into `None`.
pub(crate) fn unless_missing<T>(result: Result<T>) -> Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::Missing => Ok(None),
        result => result.map(Some),
    }
}

#[cfg(test)]
mod tests;
