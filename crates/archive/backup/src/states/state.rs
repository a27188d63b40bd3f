//! Reads the states of a backup for a restore.

use super::destination::Destination;
use super::folder::{Folder, StateId};
use super::messages;
use super::record::{HostFiles, Record, is_of};
use crate::left_marker;
use anyhow::{Context as _, Result, bail};
use bucket::Bucket;
use cluster::identity::stored_id;
use cluster::installation::{Description, InstallationRecord};
use deletion::deletes::condition::RowDeletion;
use deletion::deletes::{DeleteRequests, fully_erased, is_alert_log};
use deletion::sampling::{SAMPLED_ENTRY, WINDOW_NS};
use model::span::SpanHead;
use model::span::sampling::{SamplingState, has_entry};
use model::{Deletion, Signal, Tenant, TimeRange};
use std::collections::BTreeSet;
use std::fs::File;
use std::sync::Arc;
use store::block::BlockMeta;
use store::{BlockRestore, CopyStats, ErasableRows, SamplingMarks, TracedRow};
use tenant_state::{Documents, StateKind};

/// Pseudo state id for the bucket at the root of the backup folder, no matter what wrote it.
const UNRECORDED: &str = "unrecorded";

const SAMPLING: SamplingMarks =
    SamplingMarks { window_ns: WINDOW_NS, service_label: "resource.service.name", read: read_span };

/// Reads the ids of a span, and its sampling probability if the sampler of stored traces has set it. Other
/// samplers are ignored: they set the probability before ingestion, so a backup has the same value.
fn read_span(body: &[u8]) -> Option<TracedRow> {
    let SpanHead { trace_id, span_id, trace_state, .. } = SpanHead::read(body)?;
    let probability = || SamplingState::read(trace_state).probability().unwrap_or(0.0);
    Some(TracedRow {
        trace_id,
        id: span_id,
        probability: has_entry(trace_state, SAMPLED_ENTRY).then(probability),
    })
}

/// One entry in the list of backup states.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StateSummary {
    pub id: u64,
    /// Time of the run, in Unix nanoseconds.
    pub created_ns: i64,
    /// The time before which the state has every acknowledged row; `None` if it may lack some.
    pub complete_until_ns: Option<i64>,
    /// Id of the installation that the run has copied, unless that was an earlier release.
    pub installation: Option<String>,
    /// The tenant that the run was limited to, if any. The other tenants are unchanged from the previous state.
    pub tenant: Option<Tenant>,
    /// Number of its blocks, and their size. States share blocks.
    pub blocks: u64,
    pub bytes: u64,
    /// Number of the blocks that it lacks, because the storage had lost them.
    pub lost_blocks: u64,
    /// Whether it has blocks that an earlier release or a server wrote into the folder.
    pub may_count_twice: bool,
}

impl StateSummary {
    fn new(id: StateId, record: Record, tenant: Option<&Tenant>) -> Self {
        let record = of_tenant(record, tenant);
        Self {
            id,
            created_ns: record.created_ns,
            complete_until_ns: record.complete_until_ns(tenant.or(record.tenant.as_ref())),
            blocks: record.blocks.len() as u64,
            bytes: record.blocks.iter().map(|meta| meta.size_bytes).fold(0, u64::saturating_add),
            lost_blocks: record.lost.len() as u64,
            may_count_twice: may_count_twice(&record),
            installation: record.installation,
            tenant: record.tenant,
        }
    }

    /// The newest state at `destination` for which a run has copied all tenants.
    pub(crate) async fn newest_whole(destination: &Destination) -> Result<Option<Self>> {
        let found = destination.find(|record| !record.is_found && record.tenant.is_none()).await?;
        Ok(found.map(|(id, record)| Self::new(id, record, None)))
    }
}

/// Lists the states of the backup at `destination`, oldest first. With a `tenant`, only its blocks count.
///
/// # Errors
/// A destination without states, and a damaged record.
pub async fn list_states(destination: &Destination, tenant: Option<&Tenant>) -> Result<Vec<StateSummary>> {
    let mut states = Vec::new();
    for id in destination.ids().await? {
        states.push(StateSummary::new(id, destination.read(id).await?, tenant));
    }
    if states.is_empty() {
        bail!(messages::no_states(destination));
    }
    Ok(states)
}

fn of_tenant(mut record: Record, tenant: Option<&Tenant>) -> Record {
    record.blocks.retain(|meta| is_of(meta, tenant));
    record.lost.retain(|meta| is_of(meta, tenant));
    record
}

/// Whether compaction can replace rows of `signal` by different ones: series by their sums, or spans by a weighted sample.
fn has_replaced_rows(signal: Signal) -> bool {
    match signal {
        Signal::Line => false,
        Signal::Sample | Signal::Span => true,
    }
}

/// Whether the state may contain rows together with the sums or the sample that replaced them.
fn may_count_twice(record: &Record) -> bool {
    record
        .blocks
        .iter()
        .any(|meta| has_replaced_rows(meta.signal) && record.listed_ns(&meta.tenant).is_none())
}

/// An open backup state. It cannot be pruned while this value exists.
pub struct State {
    /// The state's name in messages.
    place: String,
    tenant: Option<Tenant>,
    /// Has only the blocks of `tenant`.
    record: Record,
    /// Whether it is the bucket in the folder itself.
    is_unrecorded: bool,
    blocks: Bucket,
    documents: Bucket,
    newest_documents: Bucket,
    /// The host files from the newest state.
    host_files: HostFiles,
    notes: Vec<String>,
    /// Newer data in the folder that the default choice of the state leaves out.
    omissions: Vec<String>,
    /// Shared locks on the records of this state and of the newest state, which prevent pruning.
    _held: Vec<File>,
}

/// Result of [`State::restore_blocks`].
#[derive(Debug, Default)]
pub struct RestoredBlocks {
    pub stats: CopyStats,
    /// Notes for the user that do not indicate missing data.
    pub notes: Vec<String>,
    /// Data of the state that the storage still lacks, with the reason.
    pub omissions: Vec<String>,
    /// The tenants that received blocks, or would have without `dry_run`, in ascending order.
    pub tenants: Vec<Tenant>,
}

impl State {
    /// Opens the state `id` of the backup at `destination`, or the newest one that has all blocks of `tenant`. A folder without states,
    /// such as a backup of an earlier release or a snapshot, is one state.
    ///
    /// # Errors
    /// A destination that is no backup, an unknown state, and a damaged record.
    pub async fn open(destination: &Destination, id: Option<&str>, tenant: Option<&Tenant>) -> Result<Self> {
        let ids = destination.ids().await?;
        let folder = destination.as_folder();
        if ids.is_empty() && folder.is_some_and(|folder| !folder.path.join("catalogue").is_dir()) {
            bail!("{destination} is no backup: it has no catalogue. `trefoil backup` makes one");
        }
        let chosen = match id {
            None => destination.default_state(tenant).await?.map(|(id, _)| id),
            Some(UNRECORDED) if folder.is_some() => None,
            Some(id) => Some(id.parse().ok().filter(|id| ids.contains(id)).with_context(|| {
                format!("{destination} has no state {id:?}; `trefoil backup {destination} --list` shows its states")
            })?),
        };
        let newest = destination.newest().await?;
        let needed = chosen.into_iter().chain(newest.as_ref().map(|(id, _)| *id));
        let held = needed.filter_map(|id| folder?.hold(id)).collect();
        let mut state = match (chosen, folder) {
            (Some(id), _) => Self::recorded(destination, id, tenant).await?,
            (None, Some(folder)) => Self::unrecorded(folder, tenant).await?,
            (None, None) => bail!(messages::no_states(destination)),
        };
        let host_files = newest.as_ref().and_then(|(_, record)| record.host_files.clone());
        state.host_files = host_files.unwrap_or_else(|| HostFiles {
            last_run: folder
                .and_then(|folder| std::fs::read(folder.last_run_file()).ok())
                .map(|bytes| String::from_utf8_lossy(&bytes).into_owned()),
            ..HostFiles::default()
        });
        if let Some((newest, record)) = newest {
            state.newest_documents = destination.documents(newest)?;
            if id.is_none() {
                state
                    .omissions
                    .extend((chosen != Some(newest)).then(|| messages::newer_is_incomplete(newest)));
                if let Some(folder) = folder {
                    state.omissions.extend(unrecorded_blocks_text(folder, &record, tenant).await);
                }
            }
        }
        state.notes.extend(may_count_twice(&state.record).then(|| messages::may_count_twice(&state.place)));
        Ok(Self { _held: held, ..state })
    }

    /// The storage that a server has left in the directory `path`.
    pub(crate) async fn of_directory(path: &std::path::Path) -> Result<Self> {
        Self::unrecorded(&Folder::new(path), None).await
    }

    /// The times of all rows.
    pub(crate) fn ranges(&self) -> left_marker::Ranges {
        let mut ranges = left_marker::Ranges::new();
        for meta in &self.record.blocks {
            let [first_ns, last_ns] = ranges.entry(meta.signal.name()).or_insert([i64::MAX, i64::MIN]);
            *first_ns = meta.min_ns.min(*first_ns);
            *last_ns = meta.max_ns.max(*last_ns);
        }
        ranges
    }

    async fn recorded(destination: &Destination, id: StateId, tenant: Option<&Tenant>) -> Result<Self> {
        let record = of_tenant(destination.read(id).await?, tenant);
        let documents = destination.documents(id)?;
        let extent = match record.complete_until_ns(tenant.or(record.tenant.as_ref())) {
            Some(until_ns) => format!("is complete up to {}", messages::time(until_ns)),
            None => "may lack data that was not flushed by then".to_owned(),
        };
        Ok(Self {
            place: format!("the state {id} of {destination}"),
            tenant: tenant.cloned(),
            notes: vec![format!("the state is {id}, of {}, and {extent}", messages::time(record.created_ns))],
            record,
            is_unrecorded: false,
            blocks: destination.blocks()?,
            newest_documents: documents.clone(),
            documents,
            host_files: HostFiles::default(),
            omissions: Vec::new(),
            _held: Vec::new(),
        })
    }

    async fn unrecorded(folder: &Folder, tenant: Option<&Tenant>) -> Result<Self> {
        let root = folder.bucket(&folder.path)?;
        let blocks = folder.listed_blocks().await?;
        let installation = stored_id(&root).await?;
        Ok(Self {
            place: folder.path.display().to_string(),
            tenant: tenant.cloned(),
            notes: Vec::new(),
            record: of_tenant(Record { is_found: true, installation, blocks, ..Record::default() }, tenant),
            is_unrecorded: true,
            blocks: root.clone(),
            newest_documents: root.clone(),
            documents: root,
            host_files: HostFiles::default(),
            omissions: Vec::new(),
            _held: Vec::new(),
        })
    }

    /// Id of the installation that was backed up; `None` if an earlier release wrote the backup.
    pub fn installation(&self) -> Option<&str> {
        self.record.installation.as_deref()
    }

    /// The time up to which the state is complete, or else that at which its newest row was received. `None` without both.
    pub(crate) fn rows_until_ns(&self) -> Option<i64> {
        let newest_ns = || self.record.blocks.iter().map(|meta| meta.received_max_ns).max();
        self.record.complete_until_ns(self.tenant.as_ref()).or_else(newest_ns)
    }

    /// Gives the stored retention of this state to a `storage` that is not in use, unless only one tenant is restored. In any other
    /// storage, it could delete data that it was not meant for.
    pub(crate) async fn restore_retention(&self, storage: &Bucket) -> Result<()> {
        let retention = &self.record.stored_retention;
        if retention.is_none() || self.tenant.is_some() {
            return Ok(());
        }
        let has_blocks = storage.folders().await?.iter().any(|folder| folder == "catalogue");
        if !has_blocks && stored_id(storage).await?.is_none() {
            let edit = |description: &mut Description| description.stored_retention.clone_from(retention);
            InstallationRecord::open(storage).await.change(&edit).await?;
        }
        Ok(())
    }

    /// A bucket with the documents and the format version of this state.
    pub fn documents(&self) -> &Bucket {
        &self.documents
    }

    /// A bucket with the documents of the newest state. It has every delete request that the backup knows, and the latest token
    /// revocations.
    pub fn newest_documents(&self) -> &Bucket {
        &self.newest_documents
    }

    /// The files of the server's host, as the newest state has them.
    pub fn host_files(&self) -> &HostFiles {
        &self.host_files
    }

    /// A time before the blocks of this state were listed, so that they reflect each delete request that had finished by then. `None`
    /// if it has blocks that were found in the folder.
    pub fn recorded_ns(&self) -> Option<i64> {
        let Record { blocks, created_ns, is_found, .. } = &self.record;
        let times_ns = blocks.iter().map(|meta| self.record.listed_ns(&meta.tenant));
        times_ns.min().unwrap_or((!is_found).then_some(*created_ns))
    }

    /// Adds the rows of this state to `storage`, unless they would count twice there. Removes nothing. `on_progress` receives the
    /// handled and the total bytes of each signal.
    ///
    /// # Errors
    /// Errors of both buckets; what was restored until then stays. A tenant without blocks.
    pub async fn restore_blocks(
        &self,
        storage: &Bucket,
        dry_run: bool,
        on_progress: &mut (dyn FnMut(Signal, u64, u64) + Send),
    ) -> Result<RestoredBlocks> {
        let Record { blocks, lost, .. } = &self.record;
        if let Some(tenant) = self.tenant.as_ref().filter(|_| blocks.is_empty() && lost.is_empty()) {
            bail!(
                "{}; `trefoil backup --list --tenant {tenant}` shows whether another state has some",
                messages::no_blocks(&self.place, tenant)
            );
        }
        let mut restored = RestoredBlocks {
            notes: self.notes.clone(),
            omissions: self.omissions.clone(),
            ..RestoredBlocks::default()
        };
        let mut damaged = Vec::new();
        let mut tenants = BTreeSet::new();
        let requests =
            DeleteRequests::new(Documents::open(storage, StateKind::DeleteRequests), storage.clock().clone());
        for signal in Signal::ALL {
            requests.refresh().await?;
            let with_requests = requests.tenants();
            let erasable =
                ErasableRows { tenants: &with_requests, is_erasable: is_alert_log, remainder: fully_erased };
            let restore = BlockRestore {
                from: &self.blocks,
                to: storage,
                signal,
                blocks,
                is_consistent: !may_count_twice(&self.record),
                deletions: self.deletions(&requests, signal)?,
                sampling: signal.forms_traces().then_some(SAMPLING),
                erasable: signal.has_own_streams().then_some(erasable),
                dry_run,
            };
            let outcome = restore.run(&mut |done, total| on_progress(signal, done, total)).await?;
            restored.stats += outcome.stats;
            tenants.extend(outcome.tenants);
            damaged.extend(outcome.lost);
            for ((tenant, conflict), times_ns) in outcome.left_out.0 {
                let texts = if conflict.is_missing { &mut restored.omissions } else { &mut restored.notes };
                texts.push(messages::left_out(signal, &tenant, conflict, times_ns));
            }
        }
        restored.omissions.extend((!lost.is_empty()).then(|| messages::lost_before(&self.place, lost)));
        restored.omissions.extend((!damaged.is_empty()).then(|| messages::lost_since(&self.place, &damaged)));
        // The folder may be the disk whose move to this storage was interrupted.
        if self.is_unrecorded && self.tenant.is_none() && restored.omissions.is_empty() && !dry_run {
            left_marker::finish_copy(&self.blocks, storage).await?;
        }
        Ok(RestoredBlocks { tenants: tenants.into_iter().collect(), ..restored })
    }

    /// Returns the conditions of all delete `requests` for `signal`. They identify the rows that were removed from aggregated or sampled
    /// data.
    fn deletions(&self, requests: &DeleteRequests, signal: Signal) -> Result<Vec<Arc<dyn Deletion>>> {
        let mut deletions: Vec<Arc<dyn Deletion>> = Vec::new();
        if !has_replaced_rows(signal) {
            return Ok(deletions);
        }
        for tenant in
            requests.tenants().iter().filter(|one| self.tenant.as_ref().is_none_or(|own| own == *one))
        {
            for request in requests.all(tenant)?.into_iter().filter(|request| request.signal == signal) {
                let range = TimeRange::new(request.start_ns, request.end_ns);
                deletions.push(Arc::new(RowDeletion::new(signal, tenant, &request.query, range)?));
            }
        }
        Ok(deletions)
    }
}

/// Returns a warning if the folder itself has blocks that were received after all blocks in the `newest`
/// state. A damaged catalogue there must not prevent the restore of a state, which does not need it.
async fn unrecorded_blocks_text(folder: &Folder, newest: &Record, tenant: Option<&Tenant>) -> Option<String> {
    let last_received_ns = |blocks: &[BlockMeta]| {
        blocks.iter().filter(|meta| is_of(meta, tenant)).map(|meta| meta.received_max_ns).max()
    };
    let has_newer = last_received_ns(&folder.listed_blocks().await.ok()?) > last_received_ns(&newest.blocks);
    has_newer.then(|| messages::newer_is_unrecorded(&folder.path, UNRECORDED))
}
