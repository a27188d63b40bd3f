//! Options of `trefoil restore`.

use super::RunOptions;
use clap::Args as ClapArgs;
use std::path::PathBuf;

/// `trefoil restore`
#[derive(Clone, Debug, ClapArgs)]
pub struct RestoreOptions {
    /// Folder of the backup, or a bucket such as s3://BUCKET/PREFIX [default: trefoil.backup.destination]
    pub backup: Option<PathBuf>,
    /// This server replaces the original: it evaluates the rules, notifies the receivers and continues the scheduled backups
    #[arg(long)]
    pub replace: bool,
    /// Copy only the data of this tenant
    #[arg(long)]
    pub tenant: Option<String>,
    /// State to restore, as `trefoil backup --list` shows it; by default the newest complete one
    #[arg(long, value_name = "ID")]
    pub state: Option<String>,
    /// Replace the rules, dashboards and other records that have other content in the storage
    #[arg(long)]
    pub overwrite: bool,
    /// Print what would be added, replaced and kept, and write nothing
    #[arg(long)]
    pub dry_run: bool,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub run: RunOptions,
}
