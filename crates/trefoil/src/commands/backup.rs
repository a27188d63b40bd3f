//! `trefoil backup`: copies blocks and documents from the configured storage to a folder.

use crate::args::BackupOptions;
use crate::terminal::{ProgressBar, bytes_text, count_text};
use anyhow::{Context as _, Result, bail};
use base::Clock;
use base::metrics::Registry;
use bucket::Bucket;
use cluster::disk_list::DiskList;
use cluster::disks::Disk;
use cluster::format_version::copy_version;
use model::{Signal, Tenant};
use server::document_copies::{self as documents, DocumentStats};
use std::collections::BTreeSet;
use store::{BlockCopy, CopyStats};

/// Copies blocks and documents from the configured storage to a folder.
pub async fn backup(options: BackupOptions) -> Result<()> {
    let config = options.run.source().load()?.config;
    let storage = Bucket::open(&config, &Registry::default())?;
    storage.guard_mount(&config);
    storage.check_mount().await.context("nothing was copied")?;
    let (folder, tenant) =
        (store::folder_bucket(&options.folder)?, options.tenant.as_deref().map(Tenant::new).transpose()?);
    copy_version(&storage, &folder, false).await?;
    let (blocks, losses) = copy(&storage, &folder, tenant.as_ref(), DamagePolicy::Skip).await?;
    let documents = documents::backup(&storage, &folder, tenant.as_ref()).await?;
    // The version may have risen during the copy.
    copy_version(&storage, &folder, false).await?;
    println!("{} to {}", summary(blocks, &documents), options.folder.display());
    let token_file = config.token_file();
    if token_file.exists() {
        eprintln!("The token file {} is not in the backup; copy it yourself.", token_file.display());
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
    if !losses.is_empty() {
        problems.push(format!(
            "{}. Keep older backups. Move the objects that still exist out of the storage, and restore the blocks with \
             `trefoil restore`",
            losses.join("; ")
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

/// The treatment of blocks whose content differs from their hash. They count as losses in both cases.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum DamagePolicy {
    Skip,
    Copy,
}

/// Copies the blocks of all signals. Returns also the messages about blocks that the source has lost.
pub(super) async fn copy(
    from: &Bucket,
    to: &Bucket,
    tenant: Option<&Tenant>,
    damage: DamagePolicy,
) -> Result<(CopyStats, Vec<String>)> {
    let (mut sum, mut losses) = (CopyStats::default(), Vec::new());
    for signal in Signal::ALL {
        let mut bar = None;
        let mut on_progress = |done: u64, total: u64| {
            bar.get_or_insert_with(|| ProgressBar::new(signal.name(), total, false))
                .set(done, &format!("of {}", bytes_text(total)));
        };
        let mut copy = BlockCopy::new(from, to, signal, tenant).await?;
        while copy.missing_range().is_some() {
            copy.copy_next(&mut on_progress).await?;
        }
        if damage == DamagePolicy::Copy {
            copy.copy_damaged().await?;
        }
        losses.extend(copy.check_complete().err().map(|error| error.to_string()));
        let stats = copy.stats();
        sum.blocks += stats.blocks;
        sum.bytes += stats.bytes;
        sum.present += stats.present;
    }
    if let (Some(tenant), 0) = (tenant, sum.blocks + sum.present)
        && losses.is_empty()
    {
        bail!(
            "{} has no blocks of the tenant {tenant}; POST /flush writes the data in memory to blocks",
            from.address()
        );
    }
    Ok((sum, losses))
}

pub(super) fn summary(stats: CopyStats, documents: &DocumentStats) -> String {
    let CopyStats { blocks, bytes, present } = stats;
    let (blocks, bytes) = (count_text(blocks, "block"), bytes_text(bytes));
    let documents = count_text(documents.copied, "document");
    format!("copied {blocks} ({bytes}), {present} were there already, and {documents}")
}
