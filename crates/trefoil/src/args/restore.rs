//! Options of `trefoil restore`.

use super::RunOptions;
use clap::Args as ClapArgs;
use std::path::PathBuf;

/// `trefoil restore`
#[derive(Clone, Debug, ClapArgs)]
pub struct RestoreOptions {
    /// Folder of the backup
    pub folder: PathBuf,
    /// Copy only the data of this tenant
    #[arg(long)]
    pub tenant: Option<String>,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub run: RunOptions,
}
