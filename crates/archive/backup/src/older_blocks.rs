//! Migrates a server from local storage to an object store by copying its blocks and documents in the background. Until the copy is
//! complete, query responses from every node warn that data may be missing.

mod missing_rows;

use crate::document_copies as documents;
use anyhow::{Result, bail};
use bucket::Bucket;
use config::Config;
pub use missing_rows::MissingRows;
pub(crate) use missing_rows::has_missing_rows;
use missing_rows::{Ranges, publish};
use model::{Operate, Select, Signal};
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use store::BlockCopy;
use tenant_state::{Documents, Edit, StateKind};
use tokio::time::Instant;

/// Folder in the local storage that records where its blocks were moved.
const MARKER_FOLDER: &str = "moved";
const MARKER: &str = "target";

/// How long startup waits for the documents, and then again for the blocks, to be copied. The rest is copied in the background.
const START_TIMEOUT: Duration = Duration::from_secs(10);
/// Time before the next attempt after an error.
const RETRY_PAUSE: Duration = Duration::from_secs(30);
/// Time between two messages about the progress.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(30);
/// Interval at which other nodes learn which blocks are still missing.
const PUBLISH_INTERVAL: Duration = Duration::from_secs(20);

/// The record in a local storage that says where its blocks are copied to.
#[derive(Serialize, Deserialize)]
struct Marker {
    /// Address of the object store.
    target: String,
    /// The node's name when the copy began. Missing rows are always published under this name, because a container gets a new name on each
    /// start.
    node: String,
    /// When the copy completed, in Unix nanoseconds; `None` until then.
    finished_ns: Option<i64>,
}

/// Rejects a local storage whose blocks have moved to an object store, because the object store has newer data.
///
/// # Errors
/// The error message tells the operator how to proceed.
pub async fn refuse_moved(bucket: &Bucket) -> Result<()> {
    let Some(folder) = bucket.local_directory() else { return Ok(()) };
    let Some(Marker { target, finished_ns, .. }) = read_marker(bucket).await? else { return Ok(()) };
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
         common.storage.filesystem.chunks_directory to FOLDER; to continue with the old blocks alone, delete {folder}/{MARKER_FOLDER}"
    )
}

/// Starts to copy the blocks of an earlier local storage to `bucket`, if there are any. `views` are the
/// stores for clients, which warn about rows that this node or another one has not copied yet; `stores` are
/// this node's own stores, and `node` is its name. Returns what is missing; `None` for a local storage.
///
/// # Errors
/// A local storage that cannot be read.
pub async fn start(
    config: &Config,
    bucket: &Bucket,
    stores: Vec<Arc<dyn Operate>>,
    views: Vec<&mut Arc<dyn Select>>,
    node: &str,
) -> Result<Option<Arc<MissingRows>>> {
    if bucket.local_directory().is_some() {
        return Ok(None);
    }
    let older = OlderBlocks::find(&config.block_directory(), bucket, node).await?;
    let own_name = older.as_ref().map_or(node, |older| &older.node);
    let missing = Arc::new(MissingRows::new(bucket, own_name, stores));
    for view in views {
        missing.warn_in(view);
    }
    if let Some(older) = older {
        missing.set_own(Ranges::everything());
        // Services read rules and dashboards when they start.
        let timeout = if bucket.outage().is_some() { Duration::ZERO } else { START_TIMEOUT };
        match tokio::time::timeout(timeout, older.copy_documents()).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => {
                tracing::warn!(%error, "cannot copy rules and other documents yet; will try again");
            }
            Err(_) => {
                tracing::warn!(
                    "copying rules and other documents takes long; it continues in the background"
                );
            }
        }
        // The Alertmanager reads its sent notifications from the newest blocks when it starts, and would repeat them otherwise.
        let _ = tokio::time::timeout(timeout, base::task::spawn("older_blocks", older.copy(missing.clone())))
            .await;
    }
    match tokio::time::timeout(START_TIMEOUT, bucket.unless_away(Box::pin(missing.refresh()))).await {
        Ok(Ok(())) => {}
        Ok(Err(error)) => {
            tracing::warn!(%error, "cannot read yet whether nodes have older blocks that the bucket lacks");
        }
        Err(_) => {
            tracing::warn!("checking whether nodes have older blocks that the bucket lacks timed out");
        }
    }
    let watched = missing.clone();
    base::task::spawn_restarting("missing_blocks", move || watched.clone().watch());
    Ok(Some(missing))
}

/// Records that the local storage `local` has been fully copied to `bucket`, if a server had started that copy.
///
/// # Errors
/// Errors of both buckets.
pub async fn finish_copy(local: &Bucket, bucket: &Bucket) -> Result<()> {
    let Some(marker) = read_marker(local).await?.filter(|marker| marker.target == bucket.address()) else {
        return Ok(());
    };
    publish(bucket, &marker.node, &Ranges::default()).await?;
    write_marker(local, &Marker { finished_ns: Some(bucket.clock().now_ns()), ..marker }).await
}

/// The local storage that the server had before.
struct OlderBlocks {
    folder: PathBuf,
    /// See [`Marker::node`].
    node: String,
    local: Bucket,
    bucket: Bucket,
}

impl OlderBlocks {
    /// The storage in `folder`; `None` if there is none, or it was copied completely.
    async fn find(folder: &Path, bucket: &Bucket, node: &str) -> Result<Option<Self>> {
        if !folder.is_dir() {
            return Ok(None);
        }
        let local = store::folder_bucket(folder)?;
        if local.list("").await?.is_empty() {
            return Ok(None);
        }
        let marker = read_marker(&local).await?;
        // Another address may name the same objects. A second copy would bring back rows that were deleted or aggregated since.
        if let Some(Marker { target, finished_ns: Some(_), .. }) = &marker {
            if target != bucket.address() {
                tracing::warn!(
                    folder = %folder.display(), copied_to = target.as_str(),
                    "the earlier local storage was copied to another address, and is not copied again; delete the folder, or run \
                     `trefoil restore` on it if this bucket has never had its data"
                );
            }
            return Ok(None);
        }
        let node = marker.map_or_else(|| node.to_owned(), |marker| marker.node);
        Ok(Some(Self { folder: folder.to_owned(), node, local, bucket: bucket.clone() }))
    }

    /// Copies everything, and tries again until it is done.
    async fn copy(self, missing: Arc<MissingRows>) {
        let folder = self.folder.display();
        let target = self.bucket.address();
        tracing::info!(%folder, target, "copying the blocks of the earlier local storage; older data is missing until the copy is complete");
        while let Err(error) = self.try_copy(&missing).await {
            tracing::warn!(error = %format!("{error:#}"), retry_after = ?RETRY_PAUSE, "cannot copy older blocks");
            tokio::time::sleep(RETRY_PAUSE).await;
        }
        tracing::info!(%folder, target, "all older blocks are copied; the folder is not used any more and can be deleted");
    }

    async fn try_copy(&self, missing: &MissingRows) -> Result<()> {
        let marker =
            Marker { target: self.bucket.address().to_owned(), node: self.node.clone(), finished_ns: None };
        write_marker(&self.local, &marker).await?;
        self.copy_documents().await?;
        let mut copies = Vec::new();
        for signal in Signal::ALL {
            copies.push((signal, BlockCopy::new(&self.local, &self.bucket, signal, None).await?));
        }
        let ranges = |copies: &[(Signal, BlockCopy)]| {
            Ranges::new(copies.iter().filter_map(|(signal, copy)| Some((*signal, copy.missing_range()?))))
        };
        missing.publish_own(ranges(&copies)).await?;
        let mut published = Instant::now();
        let mut reported = Instant::now();
        while let Some(signal) = ranges(&copies).newest() {
            let Some((_, copy)) = copies.iter_mut().find(|(other, _)| *other == signal) else { break };
            let report = |done_bytes, total_bytes| {
                if reported.elapsed() >= PROGRESS_INTERVAL {
                    reported = Instant::now();
                    tracing::info!(signal = signal.name(), done_bytes, total_bytes, "copying older blocks");
                }
            };
            copy.copy_next(report).await?;
            if published.elapsed() >= PUBLISH_INTERVAL {
                missing.publish_own(ranges(&copies)).await?;
                published = Instant::now();
            }
        }
        for (_, copy) in &copies {
            copy.hand_over_losses().await?;
        }
        // A server may have finished requests to delete rows before their blocks arrived.
        documents::restore_deletes(&self.local, &self.bucket, None).await?;
        missing.publish_own(Ranges::default()).await?;
        finish_copy(&self.local, &self.bucket).await
    }

    /// Copies the rules, silences, dashboards and the like that the object store lacks, and hides the rows that were to be deleted.
    async fn copy_documents(&self) -> Result<()> {
        cluster::format_version::copy_version(&self.local, &self.bucket, true).await?;
        documents::restore_deletes(&self.local, &self.bucket, None).await?;
        let stats = documents::restore(&self.local, &self.bucket, None).await?;
        for name in stats.kept {
            tracing::info!(name, "the object store keeps its own version of a document");
        }
        Ok(())
    }
}

async fn write_marker(local: &Bucket, marker: &Marker) -> Result<()> {
    let documents = Documents::open(local, StateKind::MoveMarker);
    let content = serde_json::to_vec(marker)?;
    documents.update(MARKER, |_| Ok(Edit::Replace(content.clone(), ()))).await?;
    Ok(())
}

async fn read_marker(local: &Bucket) -> Result<Option<Marker>> {
    let Some(document) = Documents::open(local, StateKind::MoveMarker).read(MARKER).await? else {
        return Ok(None);
    };
    Ok(Some(serde_json::from_slice(&document.content)?))
}

#[cfg(test)]
mod tests;
