//! Removes old backup states, and the blocks that no remaining state uses.

use super::destination::{Destination, Place};
use super::folder::{Folder, RECORD, StateId};
use super::{documents, files, messages};
use anyhow::{Context as _, Result, bail};
use model::BoxFuture;
use std::collections::HashSet;
use std::fs::{File, TryLockError};
use std::num::NonZeroUsize;
use std::time::Duration;

/// The states that a prune keeps.
#[derive(Clone, Copy, Debug)]
pub enum Keep {
    /// Keeps this many of the newest states.
    States(NonZeroUsize),
    /// Keeps this many of the newest states that are complete for all tenants, plus every state newer than the oldest of them. This stops
    /// failing runs from pushing out the good states.
    Complete(NonZeroUsize),
}

/// Result of [`prune`].
#[derive(Debug, Default, PartialEq, Eq)]
pub struct PruneOutcome {
    /// The states that were removed.
    pub states: Vec<u64>,
    /// An old state that was kept because it is the default for a restore, since all newer states are incomplete.
    pub kept_complete: Option<u64>,
    /// Older states that stay, because they are being restored.
    pub kept_in_use: Vec<u64>,
    /// Number of the deleted blocks, and their size.
    pub blocks: u64,
    pub bytes: u64,
}

/// Removes the old states of the backup at `destination`, after waiting for any backup that is writing there.
///
/// # Errors
/// A destination without states, a damaged record, or a disk or bucket error. The next call deletes the remaining blocks.
pub fn prune(destination: &Destination, keep: Keep) -> BoxFuture<'_, Result<PruneOutcome>> {
    Box::pin(async move {
        if destination.ids().await?.is_empty() {
            bail!(messages::no_states(destination));
        }
        destination.locked(Box::pin(remove_old_states(destination, keep))).await
    })
}

async fn remove_old_states(destination: &Destination, keep: Keep) -> Result<PruneOutcome> {
    // The next run continues the newest state, which also knows all delete requests.
    let newest = destination.newest().await?.map(|(id, _)| id);
    let default = destination.default_state(None).await?.map(|(id, _)| id);
    let mut pruned = PruneOutcome::default();
    for id in old_states(destination, keep).await? {
        if Some(id) == newest {
            continue;
        }
        if Some(id) == default {
            pruned.kept_complete = default;
        } else if remove_state(destination, id).await? {
            pruned.states.push(id);
        } else {
            pruned.kept_in_use.push(id);
        }
    }
    (pruned.blocks, pruned.bytes) = delete_unused_blocks(destination).await?;
    Ok(pruned)
}

/// Returns the states that `keep` does not cover, oldest first.
async fn old_states(destination: &Destination, keep: Keep) -> Result<Vec<StateId>> {
    let mut ids = destination.ids().await?;
    let (Keep::States(count) | Keep::Complete(count)) = keep;
    let mut kept = 0;
    while kept < count.get()
        && let Some(id) = ids.pop()
    {
        kept += match keep {
            Keep::States(_) => 1,
            Keep::Complete(_) => usize::from(destination.read(id).await?.complete_until_ns(None).is_some()),
        };
    }
    Ok(ids)
}

/// Returns false if the state is in use.
async fn remove_state(destination: &Destination, id: StateId) -> Result<bool> {
    match destination.place.clone() {
        Place::Folder(folder) => base::task::run_blocking(move || remove_unless_held(&folder, id)).await,
        Place::Bucket(bucket) => bucket.remove(id).await.map(|()| true),
    }
}

/// Returns false if a restore [holds](Folder::hold) the state.
fn remove_unless_held(folder: &Folder, id: StateId) -> Result<bool> {
    let path = folder.state(id).join(RECORD);
    let failure = || format!("cannot lock {}", path.display());
    let record = File::options().append(true).open(&path).with_context(failure)?;
    match record.try_lock() {
        Ok(()) => {}
        Err(TryLockError::WouldBlock) => return Ok(false),
        Err(TryLockError::Error(error)) => return Err(error).with_context(failure),
    }
    files::remove_folder(&folder.unfinished())?;
    files::rename(&folder.state(id), &folder.unfinished())?;
    // NFS cannot remove a folder with an open file.
    drop(record);
    files::remove_folder(&folder.unfinished()).map(|()| true)
}

/// Deletes the blocks that no state references, and leftovers from interrupted runs. Returns the number of deleted blocks and their size in
/// bytes.
async fn delete_unused_blocks(destination: &Destination) -> Result<(u64, u64)> {
    let mut used = HashSet::new();
    for id in destination.ids().await? {
        used.extend(destination.read(id).await?.blocks.into_iter().map(|meta| meta.name));
    }
    match destination.place.clone() {
        Place::Folder(folder) => {
            base::task::run_blocking(move || files::remove_folder(&folder.unfinished())).await?
        }
        Place::Bucket(bucket) => bucket.clean().await.map(drop)?,
    }
    let bucket = destination.blocks()?;
    bucket.remove_temporary_files(Duration::ZERO).await?;
    let mut unused = bucket.list("").await?;
    unused.retain(|object| !used.contains(&object.name));
    let freed = (unused.len() as u64, unused.iter().map(|object| object.bytes).sum());
    documents::remove(&bucket, unused.into_iter().map(|object| object.name).collect()).await.map(|()| freed)
}
