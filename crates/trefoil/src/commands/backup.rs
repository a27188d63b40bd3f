//! `trefoil backup`: flushes the server, adds the state of the configured storage to a backup, and lists or prunes the states there.

use super::admin::flush_installation;
use crate::args::BackupOptions;
use crate::output::visible;
use crate::terminal::{Colors, ProgressBar, bytes_text, count_text, grouped, print_table, time_text};
use anyhow::{Result, bail};
use backup::{BackupOutcome, Destination, HostFiles, Keep, PruneOutcome, RunOptions, StateSummary};
use config::Config;
use model::{Signal, Tenant};
use server::{ConfigSource, Installation};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use store::CopyStats;

/// Runs `trefoil backup`.
pub async fn backup(options: BackupOptions) -> Result<()> {
    let tenant = options.tenant.as_deref().map(Tenant::new).transpose()?;
    let destination = find_destination(options.destination.as_deref(), &options.run.source())?;
    if options.list {
        return list(&destination, tenant.as_ref()).await;
    }
    if destination.is_busy().await {
        eprintln!("Waiting for another backup that writes to {destination}.");
    }
    if let Some(keep) = options.keep.filter(|_| options.prune) {
        return prune(&destination, Keep::States(keep)).await;
    }
    let is_complete = add_state(&options, &destination, tenant).await?;
    match options.keep {
        Some(keep) if is_complete => prune(&destination, Keep::Complete(keep)).await,
        Some(_) => bail!("nothing was pruned, because the backup may lack the newest data"),
        None => Ok(()),
    }
}

/// Returns the destination `named` on the command line, or else the one in the configuration. For a named
/// folder, the configuration is not loaded.
pub(super) fn find_destination(named: Option<&Path>, source: &ConfigSource) -> Result<Destination> {
    let url = named.and_then(Path::to_str).filter(|text| Destination::is_url(text));
    if let (Some(folder), None) = (named, url) {
        return Ok(Destination::folder(folder));
    }
    let config = source.load()?.config;
    match url.unwrap_or(&config.trefoil.backup.destination) {
        "" => bail!(
            "name the folder or bucket of the backup, or pass a configuration with trefoil.backup.destination in -config.file"
        ),
        text => Destination::open(text, &config),
    }
}

/// Flushes the server and adds a state to the backup. Returns whether that state is complete.
async fn add_state(
    options: &BackupOptions,
    destination: &Destination,
    tenant: Option<Tenant>,
) -> Result<bool> {
    let installation = Installation::find_existing(options.run.source())?;
    let config = installation.load()?.config;
    refuse_folder_of_server(destination, &config)?;
    if options.new {
        backup::mount_note::forget(destination, &config)?;
    }
    backup::mount_note::check_mount(destination, &config).await?;
    let storage = super::storage::open_existing(&config).await?;
    backup::schedule::check_destination(&storage, destination, &config).await?;
    let flushed = flush_installation(&storage, &options.connection, &config).await;
    let host_files = host_files(&installation, &config);
    let run = RunOptions {
        tenant,
        flushed_ns: flushed.as_ref().ok().copied(),
        host_files,
        must_be_complete: false,
    };
    let outcome = backup::back_up(&storage, destination, &run, &mut progress_bars()).await?;
    print_outcome(&outcome, destination);
    backup::mount_note::check_mount(destination, &config).await?;
    let has_no_blocks = outcome.blocks.blocks + outcome.blocks.present == 0 && outcome.lost.is_empty();
    // Only the server can confirm that it has no data.
    if has_no_blocks && let Err(error) = &flushed {
        bail!(
            "the backup has no logs, metrics or traces, because {} has no blocks, and the server was not flushed: {error:#}",
            storage.address()
        );
    }
    outcome.check_nothing_lost()?;
    match (outcome.complete_until_ns, flushed) {
        (Some(_), _) => return Ok(true),
        (None, Ok(_)) => warn(&format!("The backup lacks older data, because {}.", backup::NOT_IN_STORAGE)),
        (None, Err(error)) => {
            warn(&format!(
                "The backup may lack the data of the last hours, because the server was not flushed: {error:#}"
            ));
        }
    }
    Ok(false)
}

fn warn(text: &str) {
    eprintln!("{}", Colors::stderr().warning(&visible(text)));
}

/// Returns the server's own files on this host, or `None` if the server seems to run on another host or they
/// cannot be read.
fn host_files(installation: &Installation, config: &Config) -> Option<HostFiles> {
    match installation.host_files(config) {
        Ok(files) if installation.has_run() || files != HostFiles::default() => return Some(files),
        Ok(_) if config.trefoil.require_token && !config.is_cluster_node() => warn(&format!(
            "The token file {} is not on this host, so the backup lacks its latest changes.",
            config.token_file().display()
        )),
        Ok(_) => {}
        Err(error) => {
            warn(&format!("The backup lacks the latest tokens and certificate of this host: {error:#}"))
        }
    }
    None
}

/// Refuses to write to the folder of the server's scheduled backups as a different user, whose private files would break those backups.
fn refuse_folder_of_server(destination: &Destination, config: &Config) -> Result<()> {
    let states = |destination: &Destination| destination.states_directory()?.canonicalize().ok();
    let scheduled = Some(&config.trefoil.backup.destination).filter(|path| !path.is_empty());
    let scheduled = scheduled.and_then(|path| states(&Destination::folder(path.as_ref())));
    let owner =
        states(destination).filter(|own| Some(own) == scheduled.as_ref()).and_then(|own| own.metadata().ok());
    match owner.map(|owner| owner.uid()).filter(|owner| *owner != rustix::process::geteuid().as_raw()) {
        Some(owner) => bail!(
            "the server makes its backups in {destination} as user {owner}, and could not use the files of another user; run the command \
             as that user, or name another folder"
        ),
        None => Ok(()),
    }
}

fn print_outcome(outcome: &BackupOutcome, destination: &Destination) {
    let state = outcome.state;
    if let Some(found) = outcome.found_state {
        println!("kept what an earlier release or a server had written into {destination} as state {found}");
    }
    println!("{} to {destination}", summary(outcome.blocks, outcome.documents));
    match outcome.complete_until_ns {
        Some(until_ns) => println!("recorded state {state}, which is complete up to {}", time_text(until_ns)),
        None if outcome.is_new => println!("recorded state {state}"),
        None => println!("nothing has changed since state {state}"),
    }
}

async fn list(destination: &Destination, tenant: Option<&Tenant>) -> Result<()> {
    let row = |state: StateSummary| {
        let mut status = match (state.lost_blocks, state.complete_until_ns) {
            (0, _) if state.blocks == 0 => "empty: no logs, metrics or traces".to_owned(),
            (0, Some(until_ns)) => format!("complete up to {}", time_text(until_ns)),
            (0, None) => "may lack unflushed data".to_owned(),
            (lost, _) => format!("incomplete: lacks {}", count_text(lost, "block")),
        };
        if state.may_count_twice {
            status.push_str(", may count aggregated or sampled data twice");
        }
        let tenant = state.tenant.map_or_else(|| "(all)".to_owned(), |tenant| tenant.to_string());
        let blocks = grouped(state.blocks);
        let size = bytes_text(state.bytes);
        vec![state.id.to_string(), time_text(state.created_ns), tenant, blocks, size, status]
    };
    let rows = backup::list_states(destination, tenant).await?.into_iter().map(row).collect();
    print_table(&["state", "time", "tenant", "blocks", "size", "status"], rows);
    Ok(())
}

async fn prune(destination: &Destination, keep: Keep) -> Result<()> {
    let PruneOutcome { states, kept_complete, kept_in_use, blocks, bytes } =
        backup::prune(destination, keep).await?;
    let states = count_text(states.len() as u64, "state");
    let blocks = count_text(blocks, "block");
    println!("removed {states} and {blocks} ({}) from {destination}", bytes_text(bytes));
    if let Some(id) = kept_complete {
        println!("kept state {id}, because the newer ones are incomplete");
    }
    for id in kept_in_use {
        println!("kept state {id}, because it is being restored");
    }
    Ok(())
}

/// Returns a progress callback that shows the copied and the total bytes, with a new bar for each signal.
pub(super) fn progress_bars() -> impl FnMut(Signal, u64, u64) + Send {
    let mut shown: Option<((Signal, u64), ProgressBar)> = None;
    move |signal, done, total| {
        drop(shown.take_if(|(of, _)| *of != (signal, total)));
        let new = || ((signal, total), ProgressBar::new(signal.name(), total, false));
        shown.get_or_insert_with(new).1.set(done, &format!("of {}", bytes_text(total)));
    }
}

pub(super) fn summary(stats: CopyStats, documents: u64) -> String {
    let CopyStats { blocks, bytes, present } = stats;
    let blocks = count_text(blocks, "block");
    let bytes = bytes_text(bytes);
    format!(
        "copied {blocks} ({bytes}), {present} were there already, and {}",
        count_text(documents, "document")
    )
}
