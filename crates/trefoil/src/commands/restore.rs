//! `trefoil restore`: copies blocks and documents from a backup to the configured storage.

use super::backup::{DamagePolicy, copy, summary};
use crate::args::RestoreOptions;
use crate::terminal::Colors;
use anyhow::{Result, bail};
use base::Clock;
use base::metrics::Registry;
use bucket::Bucket;
use cluster::format_version::prepare_restore;
use model::Tenant;
use server::document_copies as documents;
use server::older_blocks;

/// Copies blocks and documents from a folder to the configured storage.
pub async fn restore(options: RestoreOptions) -> Result<()> {
    if !options.folder.join("catalogue").is_dir() {
        bail!("{} is no backup: it has no catalogue. `trefoil backup` makes one", options.folder.display());
    }
    // A command cannot check the clock of its host, so it lets nothing expire.
    Clock::System.set_confirmed(None);
    let storage = Bucket::open(&options.run.source().load()?.config, &Registry::default())?;
    let (folder, tenant) =
        (store::folder_bucket(&options.folder)?, options.tenant.as_deref().map(Tenant::new).transpose()?);
    prepare_restore(&folder, &storage, env!("CARGO_PKG_VERSION")).await?;
    // Requests to delete rows come first, so that nobody sees these rows, and again at the end, since a server may have
    // finished them before the last block arrived.
    documents::restore_deletes(&folder, &storage, tenant.as_ref()).await?;
    let (blocks, losses) = copy(&folder, &storage, tenant.as_ref(), DamagePolicy::Copy).await?;
    documents::restore_deletes(&folder, &storage, tenant.as_ref()).await?;
    // Rules come last, and rulers read the catalogues before they start new ones. So no rule misses rows of the backup.
    let documents = documents::restore(&folder, &storage, tenant.as_ref()).await?;
    if tenant.is_none() && losses.is_empty() {
        older_blocks::finish_copy(&folder, &storage).await?;
    }
    println!("{} to {}", summary(blocks, &documents), storage.address());
    for name in &documents.kept {
        println!("kept {name} as it is in {}, though the backup has another version", storage.address());
    }
    if let Err(error) = storage.finish_announcements().await {
        let text = format!(
            "Running servers could not be notified: {error}\nThey find the restored data within an hour, or after a restart."
        );
        eprintln!("{}", Colors::stderr().warning(&text));
    }
    if !losses.is_empty() {
        bail!(
            "not everything is restored: {}. If there is another backup, delete those of these objects that are in the storage \
             now, and restore that backup, too",
            losses.join("; ")
        );
    }
    Ok(())
}
