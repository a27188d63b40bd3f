//! Removes old states, and the blocks that only they have.

use super::files;
use super::folder::{Folder, RECORD, StateId};
use super::messages;
use anyhow::{Context as _, Result, bail};
use std::collections::HashSet;
use std::fs::{File, TryLockError};
use std::num::NonZeroUsize;
use std::path::Path;
use std::time::Duration;

/// Result of [`prune`].
#[derive(Debug, Default, PartialEq, Eq)]
pub struct PruneOutcome {
    /// The states that were removed.
    pub states: Vec<u64>,
    /// The older state that stays, because a restore takes it by default: the newer ones are incomplete.
    pub kept_complete: Option<u64>,
    /// Older states that stay, because they are being restored.
    pub kept_in_use: Vec<u64>,
    /// Number of the deleted blocks, and their size.
    pub blocks: u64,
    pub bytes: u64,
}

/// Removes all states of the backup in `folder` but the newest `keep`. Waits for runs into this folder.
///
/// # Errors
/// A folder without states, a damaged record, and errors of the disk. The next call deletes the remaining blocks.
pub async fn prune(folder: &Path, keep: NonZeroUsize) -> Result<PruneOutcome> {
    let folder = Folder::new(folder);
    if folder.ids()?.is_empty() {
        bail!(messages::no_states(&folder.path));
    }
    let _lock = folder.lock().await?;
    // The next run continues the newest state, which also knows all delete requests.
    let newest = folder.newest().await?.map(|(id, _)| id);
    let default = folder.default_state(None).await?.map(|(id, _)| id);
    let (ids, mut pruned) = (folder.ids()?, PruneOutcome::default());
    for id in ids[..ids.len().saturating_sub(keep.get())].iter().copied().filter(|id| Some(*id) != newest) {
        let owned = folder.clone();
        if Some(id) == default {
            pruned.kept_complete = default;
        } else if task::run_blocking(move || remove_unless_held(&owned, id)).await? {
            pruned.states.push(id);
        } else {
            pruned.kept_in_use.push(id);
        }
    }
    (pruned.blocks, pruned.bytes) = delete_unused_blocks(&folder).await?;
    Ok(pruned)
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

/// Deletes the blocks that no state has, and what interrupted runs have left. Returns the number of the blocks, and their bytes.
async fn delete_unused_blocks(folder: &Folder) -> Result<(u64, u64)> {
    let mut used = HashSet::new();
    for id in folder.ids()? {
        used.extend(folder.read(id).await?.blocks.into_iter().map(|meta| meta.name));
    }
    let bucket = folder.bucket(&folder.blocks())?;
    bucket.remove_temporary_files(Duration::ZERO).await?;
    let mut unused = bucket.list("").await?;
    unused.retain(|object| !used.contains(&object.name));
    let freed = (unused.len() as u64, unused.iter().map(|object| object.bytes).sum());
    let (folder, names) = (folder.clone(), Vec::from_iter(unused.into_iter().map(|object| object.name)));
    task::run_blocking(move || {
        files::remove_folder(&folder.unfinished())?;
        files::remove(&folder.blocks(), &names).map(|()| freed)
    })
    .await
}
