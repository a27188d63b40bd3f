//! Options of `trefoil backup`.

use super::{ConnectionOptions, RunOptions};
use clap::Args as ClapArgs;
use std::num::NonZeroUsize;
use std::path::PathBuf;

/// `trefoil backup`
#[derive(Clone, Debug, ClapArgs)]
pub struct BackupOptions {
    /// Folder of the backup, or a bucket such as s3://BUCKET/PREFIX [default: trefoil.backup.destination]
    pub destination: Option<PathBuf>,
    /// Copy or list only the data of this tenant
    #[arg(long)]
    pub tenant: Option<String>,
    /// Show the states in the backup, and copy nothing
    #[arg(long)]
    pub list: bool,
    /// Begin anew in a folder that no longer has its earlier backups, as on a new disk
    #[arg(long, conflicts_with_all = ["list", "prune"])]
    pub new: bool,
    /// Remove old states with the data that only they have, and copy nothing
    #[arg(long, requires = "keep", conflicts_with_all = ["list", "tenant"])]
    pub prune: bool,
    /// After the backup, remove all but this many complete states; with --prune, all but this many states
    #[arg(long, value_name = "COUNT", conflicts_with_all = ["list", "tenant"])]
    pub keep: Option<NonZeroUsize>,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub run: RunOptions,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub connection: ConnectionOptions,
}
