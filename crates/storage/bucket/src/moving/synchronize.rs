//! Makes the new bucket equal to the previous one, object by object.
//!
//! In each `Synchronizer::pass`, `plan` lists both buckets and chooses a `Task` for every object that may
//! differ, and `perform` carries out the tasks concurrently. A block is read back from the new bucket and
//! checked against the checksum in its name, and other objects are compared by content. The result is
//! remembered, so later passes skip an object unless it has changed.

use super::{FOLDER, target};
use crate::Bucket;
use crate::create_only::CHECK_NAME;
use base::{Error, ErrorKind, Result};
use bytes::Bytes;
use futures_util::{StreamExt as _, stream};
use object_store::ObjectMeta;
use std::collections::{BTreeMap, HashSet};
use std::fmt;
use std::path::Path;
use std::time::Duration;
use tokio::sync::Semaphore;
use tokio::time::Instant;
use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

/// Limits on the number and total size of the objects that are copied at the same time. An object above the
/// size limit is copied alone.
const OBJECTS_IN_FLIGHT: usize = 16;
const KIB_IN_FLIGHT: u32 = 128 << 10;
/// Number of objects that fail in a row before a bucket counts as unavailable, so that the other objects are not tried.
const FAILURES_IN_A_ROW_MAX: usize = 64;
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
    /// One hash for each object that was found equal in both buckets. It covers the object's name and, except for
    /// a block, both versions.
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

/// Whether servers write to the previous bucket during a pass.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Writes {
    Running,
    /// No object can have been deleted since it was listed.
    Paused,
}

/// The work of a pass.
#[derive(Clone, Copy, Debug, Default)]
pub struct Work {
    objects: usize,
    bytes: u64,
    done_bytes: u64,
    failed_objects: usize,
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
    /// equal afterwards, except for blocks that are not intact in the previous one. Objects that fail are tried again after all others,
    /// for as long as they become fewer.
    pub async fn pass(&mut self, writes: Writes, report: &(dyn Fn(Work) + Sync)) -> Result<Work> {
        let mut failed_before = usize::MAX;
        loop {
            match self.try_all(writes, report).await? {
                (work, None) => return Ok(work),
                (work, Some(error)) if work.failed_objects >= failed_before => return Err(error),
                (work, Some(_)) => failed_before = work.failed_objects,
            }
        }
    }

    /// Fails unless the last pass has left each of `blocks` intact in the new bucket.
    pub fn check_arrival(&self, blocks: &[String]) -> Result<()> {
        let mut lacking = blocks.iter().filter(|name| !self.equal.contains(&block_key(name)));
        let Some(first) = lacking.next() else { return Ok(()) };
        Err(Error::corrupt(format!(
            "{} of the blocks in the catalogue are missing or damaged in {}, such as {first}; put them back there from a backup, or \
             delete their objects there and run `trefoil cluster confirm-loss`",
            lacking.count() + 1,
            self.previous.place()
        )))
    }

    /// Tries each task once. Returns the work, and the error of the last object that has failed.
    async fn try_all(
        &mut self,
        writes: Writes,
        report: &(dyn Fn(Work) + Sync),
    ) -> Result<(Work, Option<Error>)> {
        let tasks = self.plan().await?;
        let bytes = tasks.iter().map(|(_, bytes, _)| bytes).sum();
        let mut work = Work { objects: tasks.len(), bytes, ..Work::default() };
        report(work);
        let previous = self.previous;
        let new = self.new;
        let room = &Semaphore::new(KIB_IN_FLIGHT as usize);
        let perform = |(name, bytes, task): (String, u64, Task)| async move {
            let kib = u32::try_from(bytes >> 10).unwrap_or(u32::MAX).min(KIB_IN_FLIGHT);
            let _room = room.acquire_many(kib).await;
            perform(previous, new, &name, task, writes).await.map(|equal| (bytes, equal))
        };
        let mut results = stream::iter(tasks).map(perform).buffer_unordered(OBJECTS_IN_FLIGHT);
        let mut logged_at = Instant::now();
        let mut last_error = None;
        let mut failures_in_a_row = 0;
        while let Some(result) = results.next().await {
            match result {
                Ok((bytes, equal)) => {
                    self.equal.extend(equal);
                    work.done_bytes += bytes;
                    failures_in_a_row = 0;
                }
                Err(error) if failures_in_a_row == FAILURES_IN_A_ROW_MAX => return Err(error),
                Err(error) => {
                    last_error = Some(error);
                    work.failed_objects += 1;
                    failures_in_a_row += 1;
                }
            }
            report(work);
            if logged_at.elapsed() >= LOG_INTERVAL {
                logged_at = Instant::now();
                tracing::info!("moving to {}: {work}", new.place());
            }
        }
        Ok((work, last_error))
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
        let directory = self.previous.local_directory();
        for (name, original) in originals {
            let Some(copy) = copies.remove(&name) else {
                tasks.push((name, original.bytes, Task::Copy));
                continue;
            };
            let key = match block_checksum(&name) {
                Some(_) => block_key(&name),
                None if directory.is_some() && !has_own_form(&name) => continue,
                None if copy.bytes != original.bytes => {
                    tasks.push((name, original.bytes, Task::Replace));
                    continue;
                }
                None => xxh3_128(format!("{} {} {name}", original.version, copy.version).as_bytes()),
            };
            if known.contains(&key) {
                self.equal.insert(key);
            } else {
                tasks.push((name, original.bytes, Task::Compare(key)));
            }
        }
        let mut surplus: Vec<String> = copies.into_keys().collect();
        if let Some(directory) = directory.map(Path::to_owned) {
            surplus = base::task::run_blocking(move || copies_among(surplus, &directory)).await;
        }
        tasks.extend(surplus.into_iter().map(|name| (name, 0, Task::Delete)));
        Ok(tasks)
    }
}

/// The checksum of the content of the block `name`; `None` for another object (`docs/internals/format/block.md`).
fn block_checksum(name: &str) -> Option<u128> {
    let (_, digits) = name.strip_suffix(".block")?.rsplit_once('/')?;
    u128::from_str_radix(digits, 16).ok().filter(|_| digits.len() == 32)
}

/// The key of a block in [`Synchronizer::equal`].
fn block_key(name: &str) -> u128 {
    xxh3_128(name.as_bytes())
}

/// Whether `name` is that of a block, of a version of a document, or of an object of the catalogue or the cluster. A directory can move
/// into the bucket of another program, such as Loki, so its move replaces and deletes no other objects.
fn has_own_form(name: &str) -> bool {
    let is_version = |last: &str| last.len() == 20 && last.bytes().all(|byte| byte.is_ascii_digit());
    block_checksum(name).is_some()
        || name.starts_with("catalogue/")
        || name.starts_with("cluster/")
        || name.rsplit('/').next().is_some_and(is_version)
}

/// The `names` that were copied from `directory`, where a deleted object leaves its folder behind. That spares other installations and
/// backups below a prefix. Does blocking disk I/O.
fn copies_among(mut names: Vec<String>, directory: &Path) -> Vec<String> {
    names.retain(|name| has_own_form(name) && directory.join(name).parent().is_some_and(Path::is_dir));
    names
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

/// The content of the object `name`; `None` if it does not exist.
async fn read(bucket: &Bucket, name: &str) -> Result<Option<Bytes>> {
    match bucket.get(name).await {
        Err(error) if error.kind() == ErrorKind::Missing => Ok(None),
        bytes => bytes.map(Some),
    }
}

/// The content of the block `name`; `None` if it is missing or damaged.
async fn read_intact(bucket: &Bucket, name: &str) -> Result<Option<Bytes>> {
    Ok(read(bucket, name).await?.filter(|bytes| block_checksum(name) == Some(xxh3_128(bytes))))
}

/// Returns whether the block `name` is intact in `new` afterwards. One that is not intact in `previous` may have been compacted, so only the
/// catalogue can tell whether that is a loss.
async fn copy_block(previous: &Bucket, new: &Bucket, name: &str, has_copy: bool) -> Result<bool> {
    if has_copy && read_intact(new, name).await?.is_some() {
        return Ok(true);
    }
    let Some(bytes) = read_intact(previous, name).await? else { return Ok(false) };
    if has_copy {
        new.delete(name).await?;
    }
    new.put(name, bytes).await?;
    match read_intact(new, name).await? {
        Some(_) => Ok(true),
        None => Err(Error::corrupt(format!("{} does not return {name} as it was stored", new.place()))),
    }
}

/// Performs `task` on the object `name`. Returns its key for [`Synchronizer::equal`] if it has found both copies equal.
async fn perform(
    previous: &Bucket,
    new: &Bucket,
    name: &str,
    task: Task,
    writes: Writes,
) -> Result<Option<u128>> {
    if matches!(task, Task::Delete) {
        return new.delete(name).await.map(|()| None);
    }
    if block_checksum(name).is_some() {
        let has_arrived = copy_block(previous, new, name, !matches!(task, Task::Copy)).await?;
        return Ok(has_arrived.then(|| block_key(name)));
    }
    let original = read(previous, name).await?;
    if original.is_none() && writes == Writes::Paused {
        return Err(Error::unavailable(format!("{} lists {name}, but does not return it", previous.place())));
    }
    if let Task::Compare(key) = task
        && original.is_some()
        && read(new, name).await? == original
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
