//! Restores one state of a backup to a storage that may be in use (`docs/internals/design/backup.md`).
//!
//! ```text
//! delete requests, ingest rules, pins, people ─▶ wait for the servers ─▶ blocks ─▶ delete requests again ─▶ other documents ─▶ rule groups
//! ```

mod deletes;
pub(crate) mod directory;
mod documents;
mod erased;
mod forms;
mod merge;
mod records;
mod report;
mod token_file;

pub use report::{Change, Outcome, ReopenedRequest, Report};

use crate::restored_copy::{is_original, makes_copy, mark_replacement, mark_restored_copy, was_restored};
use crate::states::State;
use anyhow::Result;
use bucket::Bucket;
use cluster::format_version::{copy_version, prepare_restore};
use config::Config;
use deletes::RequestRestore;
use documents::DocumentRestore;
use forms::Step;
use limits::TenantLimits;
use model::{Signal, Tenant};
use std::sync::Arc;
use std::time::Duration;

/// How long running servers may need to apply a document written by a command, plus a margin
/// (`docs/internals/design/tenant-state.md#changes-by-others`).
const DIRECTORY_NOTICE: Duration = Duration::from_secs(4);
const OBJECT_STORE_NOTICE: Duration = Duration::from_secs(70);

/// Options for a restore.
#[derive(Clone, Default)]
pub struct Options {
    /// The only tenant that is restored. The state must have been opened with it.
    pub tenant: Option<Tenant>,
    /// Whether a record with other content in the storage is replaced.
    pub overwrite: bool,
    /// Whether nothing is written.
    pub dry_run: bool,
    /// Whether the storage takes the place of the backup's installation, so that its servers alert and continue the backups.
    pub replaces: bool,
    /// The configuration of the storage's server on this host, whose token file is restored.
    pub config: Option<Arc<Config>>,
    /// The limits of the storage's servers. The restore does not enforce them, but its report lists any that the result exceeds.
    pub limits: Option<TenantLimits>,
}

/// The current work of a restore.
#[derive(Clone, Copy, Debug)]
pub enum Progress {
    /// The restore waits this long for running servers to apply the delete requests, ingest rules and pins, or to stop alerting on a copy.
    Waiting(Duration),
    Copying {
        signal: Signal,
        done_bytes: u64,
        total_bytes: u64,
    },
}

/// Merges `state` into `storage`, at the time of the storage's clock. It can be repeated after an error.
///
/// # Errors
/// A format version that the storage cannot take, and errors of both buckets. Records and blocks that are left out are no errors: see
/// [`Report::is_complete`].
pub async fn restore(
    state: &State,
    storage: &Bucket,
    options: &Options,
    on_progress: &mut (dyn FnMut(Progress) + Send),
) -> Result<Report> {
    let may_have_servers = !storage.folders().await?.is_empty();
    let is_copy = makes_copy(state, storage, options.tenant.is_none()).await?;
    let adds_people = (is_copy || options.replaces) && never_had_people(state, storage).await?;
    // The token file comes first, because the storage of an interrupted restore does not count as new.
    let tokens = match &options.config {
        Some(config) => token_file::restore(state, storage, config, options, is_copy).await,
        None => Ok(Vec::new()),
    };
    prepare_format(state, storage, options.dry_run).await?;
    if !options.dry_run {
        mark_restore(state, storage, is_copy).await?;
        state.restore_retention(storage).await?;
    }
    // A dry run over the blocks finds the tenants that will get some.
    let planned = state.restore_blocks(storage, true, &mut |_, _, _| {}).await?;
    let mut documents =
        DocumentRestore::new(state.documents(), state.newest_documents(), storage, options).await?;
    documents.set_adds_people(adds_people);
    let mut requests = RequestRestore::new(state, storage, options).await?;

    let has_changed_requests = requests.restore(&planned.tenants, &documents.tenants()).await?;
    let has_changed_documents = documents.restore(Step::BeforeData, &requests.erasures).await?;
    let needs_notice =
        is_copy || has_changed_requests || (has_changed_documents && !planned.tenants.is_empty());
    if needs_notice && may_have_servers && !options.dry_run {
        let notice = if storage.local_directory().is_some() { DIRECTORY_NOTICE } else { OBJECT_STORE_NOTICE };
        on_progress(Progress::Waiting(notice));
        tokio::time::sleep(notice).await;
    }

    let mut blocks = planned;
    if !options.dry_run {
        let mut on_bytes = |signal, done_bytes, total_bytes| {
            on_progress(Progress::Copying { signal, done_bytes, total_bytes });
        };
        blocks = state.restore_blocks(storage, false, &mut on_bytes).await?;
        // The cancel period counts from the arrival of the rows, and a server may have finished a request during the copy.
        requests.restore(&blocks.tenants, &[]).await?;
    }
    for step in Step::AFTER_DATA {
        documents.restore(step, &requests.erasures).await?;
    }

    if options.replaces && !options.dry_run {
        mark_replacement(storage, state.installation()).await?;
    }

    let mut report = documents.finish().await;
    match tokens {
        Ok(changes) => report.changes.extend(changes),
        Err(error) => report.omissions.push(format!("the token file is left out: {error:#}")),
    }
    (report.blocks, report.reopened) = (blocks.stats, requests.into_reopened());
    report.notes.extend(blocks.notes);
    report.notes.extend(report.alerting_note(is_copy, options.replaces));
    report.omissions.extend(blocks.omissions);
    if let Err(error) = storage.finish_announcements().await {
        report.notes.push(format!(
            "running servers could not be notified, so they find the restored data within an hour or after a restart: {error}"
        ));
    }
    Ok(report)
}

/// Tells the servers of `storage` whether it is a copy, and which time it lacks.
async fn mark_restore(state: &State, storage: &Bucket, is_copy: bool) -> Result<()> {
    if is_copy {
        mark_restored_copy(storage, state.installation()).await?;
    }
    Ok(crate::restore_gap::record(storage, state.rows_until_ns(), is_copy).await?)
}

/// Whether the people of `state` have never been in `storage`, so that nobody can have removed them there.
async fn never_had_people(state: &State, storage: &Bucket) -> Result<bool> {
    Ok(!is_original(state, storage).await? && !was_restored(state, storage).await?)
}

/// Checks the format version of the backup, and sets the version of a storage that has none yet.
async fn prepare_format(state: &State, storage: &Bucket, dry_run: bool) -> Result<()> {
    let scratch = Bucket::memory();
    copy_version(storage, &scratch).await?;
    // Only a storage without a format version is written to, so a dry run can use an empty bucket in its place.
    let target = if dry_run && scratch.list("").await?.is_empty() { &scratch } else { storage };
    Ok(prepare_restore(state.documents(), target, env!("CARGO_PKG_VERSION")).await?)
}

#[cfg(test)]
mod tests;
