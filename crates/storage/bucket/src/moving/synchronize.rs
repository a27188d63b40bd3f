//! Makes the new bucket equal to the previous one, object by object.
//!
//! In each `Synchronizer::pass`, `plan` lists both buckets and chooses a `Task` for every object that may
//! differ, and `perform` carries out the tasks concurrently. Small objects of equal size are compared by
//! content. The result is remembered, so later passes skip them unless either copy has changed.

use super::{FOLDER, target};
use crate::Bucket;
use crate::create_only::CHECK_NAME;
use base::{Error, ErrorKind, Result};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use object_store::ObjectMeta;
use std::collections::{BTreeMap, HashSet};
use std::fmt;
use std::time::Duration;
use tokio::sync::Semaphore;
use tokio::time::Instant;
use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

/// Limits on the number and total size of the objects that are copied at the same time. An object above the
/// size limit is copied alone.
const OBJECTS_IN_FLIGHT: usize = 16;
const KIB_IN_FLIGHT: u32 = 128 << 10;
/// Size above which equal names and sizes prove equal content, because such objects are blocks. A smaller object may have been deleted
/// and created again since it was copied.
const COMPARED_BYTES_MAX: u64 = 1 << 20;
/// Limits on the work of a pass that still fits into a write pause of a few seconds.
const SMALL_OBJECTS_MAX: usize = 200;
const SMALL_BYTES_MAX: u64 = 64 << 20;
/// Time between two messages about the progress.
const LOG_INTERVAL: Duration = Duration::from_secs(30);

/// Whether the object `name` belongs to the installation and must be copied. Other objects describe one particular store, or are recreated
/// when they are missing.
pub fn is_copied(name: &str) -> bool {
    let is_of_move = name.strip_prefix(FOLDER).is_some_and(|rest| rest.starts_with('/'));
    let is_of_store = !name.contains('/') && (name.starts_with(CHECK_NAME) || name == crate::changes::NAME);
    !is_of_move && !is_of_store
}

/// Copies objects, and remembers which ones it has found equal.
pub struct Synchronizer<'a> {
    previous: &'a Bucket,
    new: &'a Bucket,
    /// One hash for each object that was found equal in both buckets. It covers the object's name and both
    /// versions.
    equal: HashSet<u128>,
}

/// An entry of a listing.
#[derive(Clone, Copy)]
struct ListingEntry {
    bytes: u64,
    /// Hash of the modification time and the ETag, which change when the object is created again.
    version: u64,
}

/// The work that one object needs.
#[derive(Clone, Copy)]
enum Task {
    Copy,
    /// Compares both copies. Holds the key to add to [`Synchronizer::equal`] if they are equal.
    Compare(u128),
    Replace,
    Delete,
}

/// The work of a pass.
#[derive(Clone, Copy, Debug, Default)]
pub struct Work {
    objects: usize,
    bytes: u64,
    done_bytes: u64,
}

impl Work {
    /// Whether a pass of this size is short enough for writes to wait.
    pub fn is_small(&self) -> bool {
        self.objects <= SMALL_OBJECTS_MAX && self.bytes <= SMALL_BYTES_MAX
    }
}

impl fmt::Display for Work {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let percent = (100 * u128::from(self.done_bytes)).checked_div(self.bytes.into()).unwrap_or(100);
        write!(f, "{percent} % of {} MB in {} objects are copied", self.bytes.div_ceil(1 << 20), self.objects)
    }
}

impl<'a> Synchronizer<'a> {
    pub fn new(previous: &'a Bucket, new: &'a Bucket) -> Self {
        Self { previous, new, equal: HashSet::new() }
    }

    /// Lists both buckets, fixes all differences, and returns the amount of work done. If nobody writes in the meantime, the buckets are
    /// equal afterwards.
    pub async fn pass(&mut self, report: &(dyn Fn(Work) + Sync)) -> Result<Work> {
        let tasks = self.plan().await?;
        let mut work = Work {
            objects: tasks.len(),
            bytes: tasks.iter().map(|(_, bytes, _)| bytes).sum(),
            done_bytes: 0,
        };
        report(work);
        let previous = self.previous;
        let new = self.new;
        let room = &Semaphore::new(KIB_IN_FLIGHT as usize);
        let perform = |(name, bytes, task): (String, u64, Task)| async move {
            let kib = u32::try_from(bytes >> 10).unwrap_or(u32::MAX).min(KIB_IN_FLIGHT);
            let _room = room.acquire_many(kib).await;
            perform(previous, new, &name, task).await.map(|equal| (bytes, equal))
        };
        let mut results = stream::iter(tasks).map(perform).buffer_unordered(OBJECTS_IN_FLIGHT);
        let mut logged_at = Instant::now();
        while let Some((bytes, equal)) = results.try_next().await? {
            self.equal.extend(equal);
            work.done_bytes += bytes;
            report(work);
            if logged_at.elapsed() >= LOG_INTERVAL {
                logged_at = Instant::now();
                tracing::info!("moving to {}: {work}", new.place());
            }
        }
        Ok(work)
    }

    /// The name, size and task of each object that may differ.
    async fn plan(&mut self) -> Result<Vec<(String, u64, Task)>> {
        let (mut originals, mut copies) = tokio::try_join!(list(self.previous), list(self.new))?;
        // The new bucket may be a prefix within the previous one. Its claim object reveals that prefix, whose
        // objects must not be copied.
        let nested = originals
            .keys()
            .filter_map(|name| name.strip_suffix(target::CLAIM).filter(|root| root.ends_with('/')));
        let nested: Vec<String> = nested.map(str::to_owned).collect();
        originals.retain(|name, _| !nested.iter().any(|root| name.starts_with(root)));
        let mut tasks = Vec::new();
        let known = std::mem::take(&mut self.equal);
        for (name, original) in originals {
            let task = match copies.remove(&name) {
                None => Task::Copy,
                Some(copy) if copy.bytes != original.bytes => Task::Replace,
                Some(_) if original.bytes > COMPARED_BYTES_MAX => continue,
                Some(copy) => {
                    let key = xxh3_128(format!("{} {} {name}", original.version, copy.version).as_bytes());
                    if known.contains(&key) {
                        self.equal.insert(key);
                        continue;
                    }
                    Task::Compare(key)
                }
            };
            tasks.push((name, original.bytes, task));
        }
        tasks.extend(copies.into_keys().map(|name| (name, 0, Task::Delete)));
        Ok(tasks)
    }
}

async fn list(bucket: &Bucket) -> Result<BTreeMap<String, ListingEntry>> {
    let entry = |name: &str, meta: &ObjectMeta| {
        let version = xxh3_64(format!("{} {:?}", meta.last_modified, meta.e_tag).as_bytes());
        (name.to_owned(), ListingEntry { bytes: meta.size, version })
    };
    let entries = bucket.list_as("", None, &entry).await?;
    // Other programs may have created objects whose names this program cannot address.
    Ok(entries.into_iter().filter(|(name, _)| is_copied(name) && bucket.path(name).is_ok()).collect())
}

/// Performs `task` on the object `name`. Returns the task's key if it was a comparison that found both copies equal.
async fn perform(previous: &Bucket, new: &Bucket, name: &str, task: Task) -> Result<Option<u128>> {
    let read = async |bucket: &Bucket| match bucket.get(name).await {
        Err(error) if error.kind() == ErrorKind::Missing => Ok(None),
        bytes => bytes.map(Some),
    };
    let original = if matches!(task, Task::Delete) { None } else { read(previous).await? };
    if let Task::Compare(key) = task
        && original.is_some()
        && read(new).await? == original
    {
        return Ok(Some(key));
    }
    if !matches!(task, Task::Copy) {
        new.delete(name).await?;
    }
    if let Some(bytes) = original
        && !new.create(name, bytes).await?
    {
        return Err(Error::unavailable(format!("{}: another process has written {name}", new.place())));
    }
    Ok(None)
}
