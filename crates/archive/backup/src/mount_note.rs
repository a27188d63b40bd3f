//! Keeps a backup out of the empty mount point of a volume that is not mounted, where it would fill the server's own disk.
//!
//! An empty file in the data directory records that a folder has had backups. Only its existence counts, so the server and a command
//! share it even if they run as different users.

use crate::states::{Destination, StateSummary};
use anyhow::{Context as _, Result, bail};
use base::fnv32::fnv1a;
use config::Config;
use std::fs;
use std::path::{Path, PathBuf};

/// Rejects a folder that has had backups and now has none, and records one that has some. Call it before and after a backup.
///
/// # Errors
/// The folder has lost its backups.
pub async fn check_mount(destination: &Destination, config: &Config) -> Result<()> {
    let Some(note) = note_path(destination, config) else { return Ok(()) };
    // The backup itself deals with a folder that cannot be read.
    let Ok(newest) = StateSummary::newest_whole(destination).await else { return Ok(()) };
    let has_backups = newest.is_some();
    if !has_backups && note.exists() {
        bail!(
            "{destination} no longer has the earlier backups; mount its volume, or begin anew there with `trefoil backup --new`"
        );
    }
    if has_backups && !note.exists() {
        // A command may run on a host without the data directory, or without the right to change it. The backup matters more.
        drop(fs::write(&note, []));
    }
    Ok(())
}

/// Forgets that the folder has had backups.
///
/// # Errors
/// The data directory cannot be changed.
pub fn forget(destination: &Destination, config: &Config) -> Result<()> {
    let Some(note) = note_path(destination, config).filter(|note| note.exists()) else { return Ok(()) };
    fs::remove_file(&note).with_context(|| format!("cannot delete {}", note.display()))
}

/// The record of `destination`; `None` for a bucket.
fn note_path(destination: &Destination, config: &Config) -> Option<PathBuf> {
    let states = std::path::absolute(destination.states_directory()?).ok()?;
    let hash = fnv1a(states.as_os_str().as_encoded_bytes().iter().copied());
    Some(Path::new(&config.common.path_prefix).join(format!("backup-folder-{hash:08x}")))
}
