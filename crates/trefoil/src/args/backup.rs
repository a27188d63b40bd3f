//! Options of `trefoil backup`.

use super::RunOptions;
use clap::Args as ClapArgs;
use std::path::PathBuf;

/// `trefoil backup`
#[derive(Clone, Debug, ClapArgs)]
pub struct BackupOptions {
    /// Folder of the backup
    pub folder: PathBuf,
    /// Copy only the data of this tenant
    #[arg(long)]
    pub tenant: Option<String>,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub run: RunOptions,
}
