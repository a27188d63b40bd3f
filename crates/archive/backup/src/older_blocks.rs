//! Retires the directory of a server whose settings name an object store. Usually [`bucket::Move`] has moved it. A move replaces the whole
//! storage, so a directory is restored instead if the object store may have data of its own.

use crate::left_marker::{self, Marker, Ranges};
use crate::report_missing_in;
use crate::restore::directory;
use crate::states::State;
use anyhow::{Result, bail};
use base::ErrorKind;
use bucket::Bucket;
use config::Config;
use model::{Completeness, Operate, Select, Signal, TimeRange};
use parking_lot::RwLock;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;

/// Folder in the local storage that records where its blocks were moved.
const MARKER_FOLDER: &str = "moved";

/// How long the start waits for a restore, which then continues in the background.
const START_TIMEOUT: Duration = Duration::from_secs(20);
/// Time before the next attempt after an error.
const RETRY_PAUSE: Duration = Duration::from_secs(30);
/// Interval at which the end of a move is looked for.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Rejects a local storage whose blocks have moved to an object store, because the object store has newer data.
///
/// # Errors
/// The error message tells the operator how to proceed.
pub async fn refuse_moved(bucket: &Bucket) -> Result<()> {
    let Some(folder) = bucket.local_directory() else { return Ok(()) };
    let Some(Marker { target, finished_ns, .. }) = left_marker::read(bucket).await? else {
        // The server may have ended between the switch and the marker.
        return match bucket.unless_away(bucket.check_moves()).await {
            Err(error) if error.kind() == ErrorKind::Invalid => Err(error.into()),
            _ => Ok(()),
        };
    };
    let folder = folder.display();
    if finished_ns.is_none() {
        bail!(
            "a copy of the blocks in {folder} to {target} has not finished, and that object store may have newer data: configure it \
             again to finish the copy. If the server has never written to it, for example because of wrong credentials, delete \
             {folder}/{MARKER_FOLDER} to continue with this folder"
        );
    }
    bail!(
        "the blocks in {folder} were copied to {target}, which has the newer ones: configure that object store again. To go back to \
         a folder, make one of all blocks with `trefoil backup FOLDER`, delete FOLDER/@states and set \
         common.storage.filesystem.chunks_directory to FOLDER; to continue with the old blocks alone, delete {folder}/{MARKER_FOLDER} \
         and {folder}/cluster/move"
    )
}

/// Takes care of the directory that the server had before `bucket`, if there is one. `views` are the stores for clients, which warn about
/// rows that are not restored yet; `stores` are this node's own stores, and `node` is its name.
///
/// # Errors
/// A local storage that cannot be read.
pub async fn start(
    config: &Config,
    bucket: &Bucket,
    stores: Vec<Arc<dyn Operate>>,
    views: Vec<&mut Arc<dyn Select>>,
    node: &str,
) -> Result<()> {
    if bucket.local_directory().is_some() {
        return Ok(());
    }
    let Some(folder) = bucket::earlier_directory(config) else { return Ok(()) };
    let local = store::folder_bucket(&folder)?;
    // Another address may name the same objects. A second copy would bring back rows that were deleted or aggregated since.
    let marker = left_marker::read(&local).await?;
    if let Some(Marker { target, finished_ns: Some(_), .. }) = &marker {
        if target != bucket.address() {
            tracing::warn!(
                folder = %folder.display(), copied_to = target.as_str(),
                "the earlier local storage was copied to another address, and is not copied again; delete the folder, or run \
                 `trefoil restore` on it if this bucket has never had its data"
            );
        }
        return Ok(());
    }
    let is_routed = bucket.previous().is_some_and(|previous| previous.local_directory().is_some());
    // A crash or a full disk can leave the marker's folder without the marker.
    let has_switched = local.check_moves().await.is_err_and(|error| error.kind() == ErrorKind::Invalid);
    let is_moved = is_routed || has_switched;
    let state = if is_moved { None } else { Some(State::of_directory(&folder).await?) };
    let missing = RwLock::new(state.as_ref().map(State::ranges).unwrap_or_default());
    let node = marker.map_or_else(|| node.to_owned(), |marker| marker.node);
    let older = Arc::new(OlderBlocks { folder, node, local, bucket: bucket.clone(), stores, missing });
    let Some(state) = state else {
        base::task::spawn("older_blocks", older.follow_move());
        return Ok(());
    };
    for view in views {
        let older = older.clone();
        report_missing_in(view, move |_, signal, range, completeness| {
            older.warn(signal, range, completeness)
        });
    }
    // Services read their rules and dashboards when they start, and the Alertmanager the notifications that it has sent.
    let timeout = if bucket.outage().is_some() { Duration::ZERO } else { START_TIMEOUT };
    let _ = tokio::time::timeout(timeout, base::task::spawn("older_blocks", older.restore(state))).await;
    Ok(())
}

/// The local storage that the server had before.
struct OlderBlocks {
    folder: PathBuf,
    /// See [`Marker::node`].
    node: String,
    local: Bucket,
    bucket: Bucket,
    stores: Vec<Arc<dyn Operate>>,
    /// The times of the rows that the bucket may lack.
    missing: RwLock<Ranges>,
}

impl OlderBlocks {
    async fn follow_move(self: Arc<Self>) {
        while self.bucket.is_moving() {
            sleep(POLL_INTERVAL).await;
        }
        let target = self.bucket.address().to_owned();
        let finished_ns = Some(self.bucket.clock().now_ns());
        let marker = Marker { target, node: self.node.clone(), finished_ns, has_documents: true };
        // The directory also has the switch, so the marker can wait for the next start.
        if let Err(error) = left_marker::write(&self.local, &marker).await {
            tracing::warn!(error = %format!("{error:#}"), "cannot mark the earlier local storage as moved");
        }
        self.log_end();
    }

    /// Restores `state`, and tries again after errors.
    async fn restore(self: Arc<Self>, state: State) {
        tracing::info!(
            folder = %self.folder.display(), target = self.bucket.address(),
            "copying the blocks of the earlier local storage; older data is missing until the copy is complete"
        );
        let omissions = loop {
            match self.try_restore(&state).await {
                Ok(omissions) => break omissions.join("; "),
                Err(error) => {
                    tracing::warn!(error = %format!("{error:#}"), retry_after = ?RETRY_PAUSE, "cannot copy older blocks");
                }
            }
            sleep(RETRY_PAUSE).await;
        };
        if omissions.is_empty() {
            self.log_end();
        } else {
            tracing::error!(
                folder = %self.folder.display(), omissions,
                "a part of the earlier local storage cannot be copied; repair the folder and restart, or delete it to go on without that part"
            );
            while !self.awaits_no_blocks().await.unwrap_or(false) {
                sleep(RETRY_PAUSE).await;
            }
        }
        self.missing.write().clear();
    }

    /// Returns what the restore has left out.
    async fn try_restore(&self, state: &State) -> Result<Vec<String>> {
        let marker = left_marker::begin_copy(&self.local, &self.bucket, &self.node, &state.ranges()).await?;
        let mut omissions = Vec::new();
        if !marker.has_documents {
            let report = directory::add_documents(state, &self.bucket).await?;
            for change in report.kept() {
                tracing::info!("the object store keeps its own version of {change}");
            }
            omissions = report.omissions;
            left_marker::write(&self.local, &Marker { has_documents: omissions.is_empty(), ..marker })
                .await?;
        }
        omissions.extend(directory::add_blocks(state, &self.bucket).await?);
        // Queries must be able to find a copied block before the warning about it ends.
        for store in &self.stores {
            store.refresh().await?;
        }
        Ok(omissions)
    }

    /// Whether all blocks have arrived, or the operator has given up the others by deleting the folder.
    async fn awaits_no_blocks(&self) -> Result<bool> {
        if self.folder.is_dir() {
            return Ok(left_marker::read(&self.local)
                .await?
                .is_some_and(|marker| marker.finished_ns.is_some()));
        }
        left_marker::publish(&self.bucket, &self.node, &Ranges::new()).await?;
        Ok(true)
    }

    fn log_end(&self) {
        tracing::info!(
            folder = %self.folder.display(), target = self.bucket.address(),
            "all older blocks are copied; the folder is not used any more and can be deleted"
        );
    }

    fn warn(&self, signal: Signal, range: TimeRange, completeness: &Completeness) -> base::Result<()> {
        let missing = self.missing.read().get(signal.name()).copied();
        if !missing.is_some_and(|[first_ns, last_ns]| range.overlaps(first_ns, last_ns)) {
            return Ok(());
        }
        let node = &self.node;
        let address = self.bucket.address();
        completeness.report_missing(format!(
            "older data may be missing: {node} has not copied all of its blocks to {address} yet"
        ))
    }
}

#[cfg(test)]
mod tests;
