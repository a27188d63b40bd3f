//! Options of `trefoil backup`.

use super::RunOptions;
use clap::Args as ClapArgs;
use std::num::NonZeroUsize;
use std::path::PathBuf;

/// `trefoil backup`
#[derive(Clone, Debug, ClapArgs)]
pub struct BackupOptions {
    /// Folder of the backup
    pub folder: PathBuf,
    /// Copy or list only the data of this tenant
    #[arg(long)]
    pub tenant: Option<String>,
    /// Show the states in the backup, and copy nothing
    #[arg(long)]
    pub list: bool,
    /// Remove old states with the data that only they have, and copy nothing
    #[arg(long, requires = "keep", conflicts_with_all = ["list", "tenant"])]
    pub prune: bool,
    /// Number of the newest states that --prune keeps
    #[arg(long, value_name = "COUNT", requires = "prune")]
    pub keep: Option<NonZeroUsize>,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub run: RunOptions,
}
