//! `trefoil restore`: merges a state of a backup into the configured storage, and prints the report.
//!
//! `restore` first restores the files of the host, such as the certificate, unless it restores a single
//! tenant. It then lets `backup::restore` merge the blocks and documents. When it runs as root, each
//! `Handover` gives the new files to the owner of their directory, both before and after the merge.

mod owner;

use super::storage::is_unused_directory;
use crate::args::RestoreOptions;
use crate::terminal::prompt::{can_ask, confirm};
use crate::terminal::{Colors, ProgressBar, bytes_text, count_text};
use anyhow::{Result, bail};
use backup::State;
use backup::restore::{Options, Outcome, Progress, ReopenedRequest, Report};
use base::Clock;
use base::metrics::Registry;
use bucket::Bucket;
use cluster::identity::presence::Presence;
use config::Config;
use model::{Signal, Tenant};
use owner::Handover;
use server::{Installation, RuntimeLimits};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::sync::Arc;
use store::CopyStats;

/// Restores blocks and records from a backup to the configured storage.
pub async fn restore(arguments: RestoreOptions) -> Result<()> {
    // A command cannot check the clock of its host, so it lets nothing expire.
    Clock::System.set_confirmed(None);
    let tenant = arguments.tenant.as_deref().map(Tenant::new).transpose()?;
    let backup = super::backup::find_destination(arguments.backup.as_deref(), &arguments.run.source())?;
    let state = State::open(&backup, arguments.state.as_deref(), tenant.as_ref()).await?;
    let mut installation = Installation::find_existing(arguments.run.source())?;
    let has_saved_product = tenant.is_none() && installation.adopt_product(state.host_files())?;
    let loaded = installation.load()?;
    let config = Arc::new(loaded.config.clone());
    let data_directory = Path::new(&config.common.path_prefix);
    let mut written = vec![config.block_directory(), config.cache_directory(), config.token_file()];
    written.extend(has_saved_product.then(|| Installation::record_path(data_directory)));
    let certificate =
        Installation::missing_certificate(&config, state.host_files()).filter(|_| tenant.is_none());
    written.extend(certificate.into_iter().flatten().map(Path::to_owned));
    if arguments.dry_run {
        written.clear();
    }
    let handovers: Vec<_> = written.iter().filter_map(|path| Handover::prepare(path)).collect();
    if has_saved_product {
        keep_product(&installation, &config, arguments.dry_run)?;
    }
    if tenant.is_none() && !arguments.dry_run {
        installation.restore_setup(&config, state.host_files())?;
    }
    if let Some([path, _]) = certificate {
        let verb = if arguments.dry_run { "would add" } else { "added" };
        println!("{verb} the certificate {}", path.display());
    }
    let storage = open_storage(&config, arguments.dry_run).await?;
    // Change the owner now. After an interruption, new directories that belong to root would be mistaken for
    // those of a server that runs as root.
    handovers.iter().try_for_each(Handover::apply)?;
    super::retention::check_room(&loaded, &state, &storage).await?;
    if storage.is_single_writer() && !arguments.dry_run {
        become_single_writer(&storage).await?;
    }
    // The limits only add notes, and a new host may still lack the file with the overrides.
    let limits = RuntimeLimits::open(&config).ok().map(|limits| limits.by_tenant());
    let overwrite = arguments.overwrite;
    let dry_run = arguments.dry_run;
    let replaces =
        arguments.replace || !dry_run && ask_if_replacement(&state, &storage, tenant.is_none()).await?;
    let options = Options { tenant, overwrite, dry_run, replaces, config: Some(config.clone()), limits };
    let report = backup::restore::restore(&state, &storage, &options, &mut show_progress()).await;
    // A restore that fails may have written files, too.
    let handed_over = handovers.iter().try_for_each(Handover::apply);
    let user = rustix::process::geteuid().as_raw();
    if let Some(warning) = storage.local_directory().and_then(|directory| owner_warning(directory, user)) {
        eprintln!("{}", Colors::stderr().warning(&warning));
    }
    let report = report?;
    print_changes(&report, dry_run);
    println!("{} to {}", summary(&report, dry_run), target_name(&storage, &config)?);
    for note in &report.notes {
        println!("{note}");
    }
    print_requests(&report.reopened, dry_run, &config.compactor.delete_request_cancel_period.to_string());
    check_complete(&report, dry_run).and(handed_over)
}

/// Opens the storage of `config`. A dry run creates nothing, so an empty bucket stands in for a directory that is not used yet.
async fn open_storage(config: &Config, dry_run: bool) -> Result<Bucket> {
    if !dry_run {
        return Ok(Bucket::open(config, &Registry::default())?);
    }
    if is_unused_directory(config)? { Ok(Bucket::memory()) } else { backup::open_storage(config).await }
}

/// Names the storage of `config`, also if `storage` only stands in for it.
fn target_name(storage: &Bucket, config: &Config) -> Result<String> {
    if is_unused_directory(config)? {
        return Ok(format!("directory {}", config.block_directory().display()));
    }
    Ok(storage.address().to_owned())
}

/// Records the product of the configuration file that the backup has named.
fn keep_product(installation: &Installation, config: &Config, dry_run: bool) -> Result<()> {
    if !dry_run {
        installation.save_product(config)?;
    }
    println!(
        "the configuration file is read as in the backup; servers with another data directory than {} need -config.from={}",
        config.common.path_prefix,
        installation.product().name()
    );
    Ok(())
}

/// If the restore would copy another installation, asks the user at the terminal (if any) whether the copy replaces the original.
async fn ask_if_replacement(state: &State, storage: &Bucket, is_whole: bool) -> Result<bool> {
    if !can_ask() || !backup::restored_copy::makes_copy(state, storage, is_whole).await? {
        return Ok(false);
    }
    confirm(
        "Does this server replace the original, so that it notifies the receivers of alerts? Answer no for a test.",
    )
}

/// Makes this process the writer of a single-writer storage, in place of the server.
async fn become_single_writer(storage: &Bucket) -> Result<()> {
    // Presence records have random names, so writing one is safe even while the server runs.
    storage.become_writer();
    if let Some(owner) = Presence::running_owner(storage).await? {
        bail!(
            "{owner} is running on {}, and with trefoil.single_writer only one process may write there; stop the server, and start it \
             again when the restore has ended",
            storage.address()
        );
    }
    Ok(())
}

/// Returns a warning if `directory` is owned by someone other than `user`. Unlike root, `user` cannot change the owner of the restored
/// files.
fn owner_warning(directory: &Path, user: u32) -> Option<String> {
    let owner = directory
        .metadata()
        .ok()
        .map(|metadata| metadata.uid())
        .filter(|owner| *owner != user && user != owner::ROOT)?;
    let directory = directory.display();
    Some(format!(
        "The storage belongs to user {owner}, but restored files belong to user {user}, so the server may be unable to store data beside \
         them. After the restore, run:\n  chown -R --reference='{directory}' '{directory}'"
    ))
}

fn show_progress() -> impl FnMut(Progress) + Send {
    let mut current: Option<(Signal, ProgressBar)> = None;
    move |progress| match progress {
        Progress::Waiting(time) => eprintln!(
            "Waiting {} seconds, so that running servers apply the delete requests, ingest rules and pins first, and stop alerting on a copy.",
            time.as_secs()
        ),
        Progress::Copying { signal, done_bytes, total_bytes } => {
            current.take_if(|(shown, _)| *shown != signal || done_bytes >= total_bytes);
            if done_bytes < total_bytes {
                let new = || (signal, ProgressBar::new(signal.name(), total_bytes, false));
                current.get_or_insert_with(new).1.set(done_bytes, &format!("of {}", bytes_text(total_bytes)));
            }
        }
    }
}

fn print_changes(report: &Report, dry_run: bool) {
    for change in &report.changes {
        let (done, planned, reason) = match change.outcome {
            Outcome::Added => ("added", "would add", ""),
            Outcome::Replaced => ("replaced", "would replace", ""),
            Outcome::Merged => ("merged", "would merge", ""),
            Outcome::Kept => ("kept", "would keep", ", which differs from the backup"),
            Outcome::Revoked => ("revoked", "would revoke", ", as the backup has"),
            Outcome::Withheld => {
                ("skipped", "would skip", ", which counts as removed because the storage lacks it")
            }
        };
        println!("{} {change}{reason}", if dry_run { planned } else { done });
    }
}

fn summary(report: &Report, dry_run: bool) -> String {
    let CopyStats { blocks, bytes, present, .. } = report.blocks;
    let blocks = count_text(blocks, "block");
    let bytes = bytes_text(bytes);
    let verb = if dry_run { "would copy" } else { "copied" };
    let documents = count_text(report.documents, "document");
    format!("{verb} {blocks} ({bytes}), {present} were there already, and {documents}")
}

fn print_requests(requests: &[ReopenedRequest], dry_run: bool, cancel_period: &str) {
    for ReopenedRequest { tenant, id, was_processed } in requests {
        let action = match (was_processed, dry_run) {
            (true, true) => "would reopen the",
            (true, false) => "reopened the",
            (false, true) => "would restart the cancel period of the pending",
            (false, false) => "restarted the cancel period of the pending",
        };
        println!("{action} delete request {id} of the tenant {tenant}");
    }
    let (Some(ReopenedRequest { tenant, id, .. }), false) = (requests.first(), dry_run) else { return };
    println!(
        "The data of such a request is hidden, and is deleted in {cancel_period}. Cancel a request only if `trefoil delete list` shows \
         that it was a mistake:\n  \
         trefoil delete cancel {id} --org-id {tenant}"
    );
}

fn check_complete(report: &Report, dry_run: bool) -> Result<()> {
    let mut problems = Vec::new();
    if let count @ 1.. = report.kept().count() {
        let records = count_text(count as u64, "record");
        problems.push(format!("the storage has other content in {records}, which --overwrite replaces"));
    }
    problems.extend(report.omissions.iter().cloned());
    if !report.is_complete() {
        bail!("not everything {} restored: {}", if dry_run { "would be" } else { "is" }, problems.join("; "));
    }
    Ok(())
}

#[cfg(test)]
mod tests;
