//! One run of a backup.
//!
//! ```text
//! lock ─▶ keep what others have written ─▶ copy blocks ─▶ documents, then the newest blocks ─▶ add the state ─▶ publish it
//! ```

use super::destination::Destination;
use super::draft::Draft;
use super::files;
use super::folder::{Folder, StateId};
use super::record::{HostFiles, Record, is_of};
use super::{documents, messages};
use crate::left_marker::has_missing_rows;
use anyhow::{Result, bail};
use bucket::Bucket;
use cluster::disk_list::DiskList;
use cluster::disks::Disk;
use cluster::format_version::copy_version;
use cluster::identity::stored_id;
use cluster::installation::InstallationRecord;
use model::{BoxFuture, Signal, Tenant};
use std::collections::{BTreeSet, HashMap, HashSet};
use std::path::PathBuf;
use store::block::BlockMeta;
use store::{BlockBackup, CopyStats, LiveBlocks};
use tenant_state::{Documents, StateKind};

/// Maximum number of copy rounds. Documents and blocks are copied again if trace sampling advanced during a round.
const ROUNDS_MAX: usize = 3;

/// The reason why a state can be incomplete after a flush, although nothing is lost.
pub const NOT_IN_STORAGE: &str = "a server has not finished copying the blocks of its disk to the bucket";

/// Options for a backup run.
#[derive(Clone, Debug, Default)]
pub struct RunOptions {
    /// Limits the backup to this tenant.
    pub tenant: Option<Tenant>,
    /// Start time of a flush of all ingesters that has since completed successfully.
    pub flushed_ns: Option<i64>,
    /// The host files to save; `None` if this host does not have them, in which case those of the previous state are kept.
    pub host_files: Option<HostFiles>,
    /// Whether the run fails instead of adding a state that is not complete.
    pub must_be_complete: bool,
}

/// Result of a run.
#[derive(Debug)]
pub struct BackupOutcome {
    /// Id of the backup state that matches the storage.
    pub state: u64,
    /// False if the newest state already equalled the storage, so that the run added no state.
    pub is_new: bool,
    /// The state in which the run saved the content that an earlier release or a server had written into the folder.
    pub found_state: Option<u64>,
    pub blocks: CopyStats,
    /// Number of documents that were copied.
    pub documents: u64,
    /// Blocks that the state lacks, because their objects are missing or damaged in the storage.
    pub lost: Vec<BlockMeta>,
    /// Nodes whose disks are lost with unflushed rows.
    pub lost_disks: BTreeSet<String>,
    /// The time before which the state has every acknowledged row; `None` if it may lack some.
    pub complete_until_ns: Option<i64>,
}

/// Describes the data that a state lacks because the storage has lost it.
fn loss_text(blocks: &[BlockMeta], disks: &BTreeSet<String>) -> Option<String> {
    let mut problems = Vec::new();
    if !blocks.is_empty() {
        problems.push(format!(
            "the storage lists blocks whose objects are missing or damaged: {}. Keep older backups. Move the objects that still \
             exist out of the storage, and restore the blocks with `trefoil restore`",
            store::block_names_text(blocks)
        ));
    }
    if !disks.is_empty() {
        let nodes = Vec::from_iter(disks.iter().map(String::as_str)).join(", ");
        problems.push(format!(
            "unflushed data is missing with the disk of {nodes}. Start a server with that disk"
        ));
    }
    (!problems.is_empty()).then(|| {
        format!(
            "the backup is incomplete: {}, or accept the loss with `trefoil cluster confirm-loss --all`",
            problems.join("; ")
        )
    })
}

impl BackupOutcome {
    /// Fails if the state lacks data that the storage has lost.
    pub fn check_nothing_lost(&self) -> Result<()> {
        loss_text(&self.lost, &self.lost_disks).map_or(Ok(()), |text| Err(anyhow::Error::msg(text)))
    }
}

/// The blocks and documents that a run has copied.
#[derive(Default)]
struct CopiedData {
    live: LiveBlocks,
    /// A time before the blocks were listed and the documents read.
    listed_ns: i64,
    documents: u64,
}

/// Adds the present state of `storage` to the backup at `destination`. Waits for other runs into it. `on_progress` receives the copied
/// and the total bytes of each signal.
///
/// # Errors
/// Fails on an error of the storage or the destination. The backup is then either unchanged or has the whole
/// new state. Also fails if the chosen tenant has no blocks, or if the storage is empty while the backup has
/// blocks.
pub fn back_up<'a>(
    storage: &'a Bucket,
    destination: &'a Destination,
    options: &'a RunOptions,
    on_progress: &'a mut (dyn FnMut(Signal, u64, u64) + Send),
) -> BoxFuture<'a, Result<BackupOutcome>> {
    Box::pin(async move {
        destination.check_apart_from(storage)?;
        let destination = destination.with_clock(storage.clock());
        destination.locked(Box::pin(add_state(storage, &destination, options, on_progress))).await
    })
}

async fn add_state(
    storage: &Bucket,
    destination: &Destination,
    options: &RunOptions,
    on_progress: &mut (dyn FnMut(Signal, u64, u64) + Send),
) -> Result<BackupOutcome> {
    let folder = destination.as_folder();
    let tenant = options.tenant.as_ref();
    let found_state = match folder {
        Some(folder) => keep_found_content(folder, storage).await?,
        None => None,
    };
    let before = destination.newest().await?;
    let installation = stored_id(storage).await?;
    let revision = InstallationRecord::open(storage).await.refresh().await?;
    let stored_retention = revision.description.stored_retention.clone();
    let (flushed_ns, lost_disks) = judge_disks(storage, options.flushed_ns, installation.is_some()).await?;
    let draft = Draft::begin(destination, before.as_ref().map(|(id, _)| *id)).await?;
    copy_version(storage, &draft.documents).await?;
    let CopiedData { live, listed_ns, documents } =
        copy(storage, &destination.blocks()?, &draft.documents, tenant, on_progress).await?;
    let blocks = live.stats;
    let lost = live.lost.clone();
    let record = next_record(before.as_ref().map(|(_, record)| record), live, tenant, listed_ns);
    let host_files = options.host_files.clone().filter(|_| tenant.is_none());
    let host_files = host_files.or_else(|| before.as_ref()?.1.host_files.clone());
    let record = Record { installation, flushed_ns, host_files, stored_retention, ..record };
    // Such a state would be restored by default, and pruning would then remove all data.
    let is_empty = |record: &Record| record.blocks.is_empty() && record.lost.is_empty();
    if is_empty(&record) && before.as_ref().is_some_and(|(_, before)| !is_empty(before)) {
        draft.discard().await?;
        bail!(
            "{} has no blocks, but the backup has some; check the configuration, restore first, or use another folder",
            storage.address()
        );
    }
    let complete_until_ns = record.complete_until_ns(tenant);
    if options.must_be_complete && complete_until_ns.is_none() {
        draft.discard().await?;
        bail!(loss_text(&lost, &lost_disks).unwrap_or_else(|| NOT_IN_STORAGE.to_owned()));
    }
    // Add a state even if nothing changed when it is known to be complete up to a later time.
    let may_be_same =
        flushed_ns.is_none() && documents::objects(&draft.documents).await? == draft.first_objects;
    let unchanged = before.filter(|(_, before)| may_be_same && before.has_content_of(&record));
    let state = match &unchanged {
        Some((id, _)) => draft.discard().await.map(|()| *id)?,
        None => draft.finish(&record).await?,
    };
    if let Some(folder) = folder {
        publish(folder, state, &record).await?;
    }
    let is_new = unchanged.is_none();
    Ok(BackupOutcome { state, is_new, found_state, blocks, documents, lost, lost_disks, complete_until_ns })
}

/// Returns the time before which all acknowledged rows are in blocks, if there is a known one, and the nodes whose disks are lost.
/// `lists_disks` is false for the storage of an earlier release, whose empty list of disks proves nothing.
async fn judge_disks(
    storage: &Bucket,
    flushed_ns: Option<i64>,
    lists_disks: bool,
) -> Result<(Option<i64>, BTreeSet<String>)> {
    let list = DiskList::new(storage.clone(), storage.clock().clone());
    let read_ns = storage.clock().now_ns();
    let disks: Vec<Disk> = list.read().await?;
    let lost: BTreeSet<String> =
        disks.iter().filter(|disk| list.is_reported_lost(disk)).map(|disk| disk.node.to_string()).collect();
    // Servers that have stopped after a flush leave no disk in the list.
    let flushed_ns = flushed_ns.or((lists_disks && disks.is_empty()).then_some(read_ns));
    let is_whole = lost.is_empty() && !has_missing_rows(storage).await?;
    Ok((flushed_ns.filter(|_| is_whole), lost))
}

/// Saves the bucket at the root of the folder as a state, because `publish` is going to replace it. An
/// earlier release or a server may have written there. Returns `None` if there is nothing to save, because
/// the bucket is empty or existing states list all its blocks.
async fn keep_found_content(folder: &Folder, storage: &Bucket) -> Result<Option<StateId>> {
    let root = folder.bucket(&folder.path)?;
    let listed = folder.listed_blocks().await?;
    let ids = folder.ids()?;
    let mut unknown: HashSet<&str> = listed.iter().map(|meta| meta.name.as_str()).collect();
    for id in ids.iter().rev() {
        if unknown.is_empty() {
            break;
        }
        let record = folder.read(*id).await?;
        for meta in record.blocks.iter().chain(&record.lost) {
            unknown.remove(meta.name.as_str());
        }
    }
    if unknown.is_empty() && (!ids.is_empty() || documents::objects(&root).await?.is_empty()) {
        return Ok(None);
    }
    let sizes: HashMap<String, u64> =
        root.list("").await?.into_iter().map(|object| (object.name, object.bytes)).collect();
    let (blocks, lost) = listed.into_iter().partition(|meta| sizes.get(&meta.name) == Some(&meta.size_bytes));
    let created_ns = storage.clock().now_ns();
    let record = Record { created_ns, is_found: true, blocks, lost, ..Record::default() };
    record.check_names(&format!("the catalogue in {}", folder.path.display()))?;
    link_blocks(folder.path.clone(), folder.blocks(), &record.blocks).await?;
    Draft::in_folder(folder, Some(folder.path.clone())).await?.finish(&record).await.map(Some)
}

async fn link_blocks(from: PathBuf, to: PathBuf, blocks: &[BlockMeta]) -> Result<()> {
    let names: Vec<String> = blocks.iter().map(|meta| meta.name.clone()).collect();
    base::task::run_blocking(move || files::link(&from, &to, &names)?.sync()).await
}

/// Copies the blocks and the documents.
///
/// Copying the blocks takes long, so the order is: blocks, documents, and then the few blocks that were
/// written meanwhile. The documents are therefore never newer than the blocks. Otherwise a document could
/// show a delete request or trace sampling as finished while the copied blocks still have the old rows.
async fn copy(
    storage: &Bucket,
    target: &Bucket,
    documents: &Bucket,
    tenant: Option<&Tenant>,
    on_progress: &mut (dyn FnMut(Signal, u64, u64) + Send),
) -> Result<CopiedData> {
    let mut copies = Vec::new();
    for signal in Signal::ALL {
        copies.push((signal, BlockBackup::open(storage, target, signal, tenant).await?));
    }
    let live = copy_blocks(&mut copies, on_progress).await?;
    if let Some(tenant) = tenant.filter(|_| live.blocks.is_empty() && live.lost.is_empty()) {
        bail!(
            "{}; check its name, and that the flush has succeeded",
            messages::no_blocks(storage.address(), tenant)
        );
    }
    let sampling = Documents::open(storage, StateKind::SamplingProgress);
    let mut copied = CopiedData::default();
    for _ in 0..ROUNDS_MAX {
        copied.listed_ns = storage.clock().now_ns();
        let progress = sampling.versions("").await?;
        copied.documents += documents::update(storage, documents, tenant).await?;
        copied.live = copy_blocks(&mut copies, on_progress).await?;
        // Repeat the copy if sampling has advanced meanwhile. If the copied progress still lags behind the blocks, it looks like
        // an interrupted window, which a restored server samples again.
        if sampling.versions("").await? == progress {
            break;
        }
    }
    // The version may have risen during the copy.
    copy_version(storage, documents).await?;
    Ok(copied)
}

async fn copy_blocks(
    copies: &mut [(Signal, BlockBackup)],
    on_progress: &mut (dyn FnMut(Signal, u64, u64) + Send),
) -> Result<LiveBlocks> {
    let mut all = LiveBlocks::default();
    for (signal, copy) in copies {
        let live =
            copy.copy(&mut |done_bytes, total_bytes| on_progress(*signal, done_bytes, total_bytes)).await?;
        all.blocks.extend(live.blocks);
        all.lost.extend(live.lost);
        all.stats += live.stats;
    }
    Ok(all)
}

/// Builds the new record from the `live` blocks of `tenant`, plus the other tenants' blocks from the previous record `before`.
fn next_record(
    before: Option<&Record>,
    live: LiveBlocks,
    tenant: Option<&Tenant>,
    created_ns: i64,
) -> Record {
    let LiveBlocks { blocks, lost, .. } = live;
    let mut record = Record { created_ns, tenant: tenant.cloned(), blocks, lost, ..Record::default() };
    if let Some(before) = before.filter(|_| tenant.is_some()) {
        let of_others = |meta: &&BlockMeta| !is_of(meta, tenant);
        record.blocks.extend(before.blocks.iter().filter(of_others).cloned());
        record.lost.extend(before.lost.iter().filter(of_others).cloned());
        let others: BTreeSet<&Tenant> =
            before.blocks.iter().filter(of_others).map(|meta| &meta.tenant).collect();
        record.earlier = others.into_iter().map(|other| (other.clone(), before.listed_ns(other))).collect();
    }
    for blocks in [&mut record.blocks, &mut record.lost] {
        blocks.sort_by(|one, other| (one.signal, &one.tenant).cmp(&(other.signal, &other.tenant)));
    }
    record
}

/// Publishes the state `id` as an ordinary bucket at the root of the folder. If this is interrupted, the next run completes it.
async fn publish(folder: &Folder, id: StateId, record: &Record) -> Result<()> {
    let root = folder.bucket(&folder.path)?;
    let path = folder.documents(id);
    // The format version and the delete requests must be there before the blocks.
    documents::mirror((&folder.bucket(&path)?, &path), (&root, &folder.path)).await?;
    link_blocks(folder.blocks(), folder.path.clone(), &record.blocks).await?;
    for signal in Signal::ALL {
        store::write_block_list(&root, signal, &record.blocks).await?;
    }
    Ok(())
}
