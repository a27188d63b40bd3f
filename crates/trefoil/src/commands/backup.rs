//! `trefoil backup`: adds the state of the configured storage to a folder, and lists or prunes the states there.

use crate::args::BackupOptions;
use crate::terminal::{ProgressBar, bytes_text, count_text, grouped, print_table, time_text};
use anyhow::{Context as _, Result, bail};
use backup::{BackupOutcome, PruneOutcome, StateSummary};
use base::Clock;
use base::metrics::Registry;
use bucket::Bucket;
use cluster::disk_list::DiskList;
use cluster::disks::Disk;
use model::{Signal, Tenant};
use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::path::Path;
use store::CopyStats;

/// Runs `trefoil backup`.
pub async fn backup(options: BackupOptions) -> Result<()> {
    let (folder, tenant) = (&options.folder, options.tenant.as_deref().map(Tenant::new).transpose()?);
    if options.list {
        return list(folder, tenant.as_ref()).await;
    }
    if backup::is_busy(folder) {
        eprintln!("Waiting for another `trefoil backup` that writes to {}.", folder.display());
    }
    match options.keep.filter(|_| options.prune) {
        Some(keep) => prune(folder, keep).await,
        None => add_state(&options, tenant.as_ref()).await,
    }
}

async fn add_state(options: &BackupOptions, tenant: Option<&Tenant>) -> Result<()> {
    let installation = server::Installation::find(options.run.source())?;
    let config = installation.load()?.config;
    let storage = Bucket::open(&config, &Registry::default())?;
    storage.guard_mount(&config);
    storage.check_mount().await.context("nothing was copied")?;
    let outcome = backup::back_up(&storage, &options.folder, tenant, &mut progress_bars()).await?;
    print_outcome(&outcome, &options.folder);
    if outcome.blocks.blocks + outcome.blocks.present == 0 && outcome.lost.is_empty() {
        eprintln!(
            "The backup has no logs, metrics or traces, because {} has no blocks. If the server has data, run `POST /flush`, and give \
             this command the same configuration and --data as the server.",
            storage.address()
        );
    }
    let token_file = config.token_file();
    if token_file.exists() {
        eprintln!("The token file {} is not in the backup; copy it yourself.", token_file.display());
    }
    if tenant.is_none() {
        installation.save_product(&config, &backup::states_directory(&options.folder))?;
    }
    let disks = DiskList::new(storage, Clock::System);
    let (lost, others): (Vec<_>, Vec<_>) =
        disks.read().await?.into_iter().partition(|disk| disks.is_reported_lost(disk));
    if !others.is_empty() {
        eprintln!(
            "The newest data of {} is in the backup only if `POST /flush` succeeded before, and `trefoil cluster status` reports no lost data.",
            nodes_text(&others)
        );
    }
    let mut problems = Vec::new();
    if !outcome.lost.is_empty() {
        problems.push(format!(
            "the storage lists blocks whose objects are missing or damaged: {}. Keep older backups. Move the objects that still \
             exist out of the storage, and restore the blocks with `trefoil restore`",
            store::block_names_text(&outcome.lost)
        ));
    }
    if !lost.is_empty() {
        problems.push(format!(
            "unflushed data is missing with the disk of {}. Start a server with that disk",
            nodes_text(&lost)
        ));
    }
    if !problems.is_empty() {
        bail!(
            "the backup is incomplete: {}, or accept the loss with `trefoil cluster confirm-loss --all`",
            problems.join("; ")
        );
    }
    Ok(())
}

/// Names of the nodes that have or had `disks`.
fn nodes_text(disks: &[Disk]) -> String {
    let nodes: BTreeSet<&str> = disks.iter().map(|disk| &*disk.node).collect();
    Vec::from_iter(nodes).join(", ")
}

fn print_outcome(outcome: &BackupOutcome, folder: &Path) {
    let (folder, state) = (folder.display(), outcome.state);
    if let Some(found) = outcome.found_state {
        println!("kept what an earlier release or a server had written into {folder} as state {found}");
    }
    println!("{} to {folder}", summary(outcome.blocks, outcome.documents));
    if outcome.is_new {
        println!("recorded state {state}");
    } else {
        println!("nothing has changed since state {state}");
    }
}

async fn list(folder: &Path, tenant: Option<&Tenant>) -> Result<()> {
    let row = |state: StateSummary| {
        let mut status = match state.lost_blocks {
            0 if state.blocks == 0 => "empty: no logs, metrics or traces".to_owned(),
            0 => "complete".to_owned(),
            lost => format!("incomplete: lacks {}", count_text(lost, "block")),
        };
        if state.may_count_twice {
            status.push_str(", may count aggregated or sampled data twice");
        }
        let tenant = state.tenant.map_or_else(|| "(all)".to_owned(), |tenant| tenant.to_string());
        let (blocks, size) = (grouped(state.blocks), bytes_text(state.bytes));
        vec![state.id.to_string(), time_text(state.created_ns), tenant, blocks, size, status]
    };
    let rows = backup::list_states(folder, tenant).await?.into_iter().map(row).collect();
    print_table(&["state", "time", "tenant", "blocks", "size", "status"], rows);
    Ok(())
}

async fn prune(folder: &Path, keep: NonZeroUsize) -> Result<()> {
    let PruneOutcome { states, kept_complete, kept_in_use, blocks, bytes } =
        backup::prune(folder, keep).await?;
    let (states, blocks) = (count_text(states.len() as u64, "state"), count_text(blocks, "block"));
    println!("removed {states} and {blocks} ({}) from {}", bytes_text(bytes), folder.display());
    if let Some(id) = kept_complete {
        println!("kept state {id}, because the newer ones are incomplete");
    }
    for id in kept_in_use {
        println!("kept state {id}, because it is being restored");
    }
    Ok(())
}

/// Shows the done and the total bytes of a copy, with one bar after the other for the signals.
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
    let (blocks, bytes) = (count_text(blocks, "block"), bytes_text(bytes));
    format!(
        "copied {blocks} ({bytes}), {present} were there already, and {}",
        count_text(documents, "document")
    )
}
