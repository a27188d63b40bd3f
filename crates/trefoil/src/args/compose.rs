//! Options of `trefoil compose` and `trefoil ready`.

use super::{ConnectionOptions, RunOptions};
use clap::Args as ClapArgs;
use std::path::PathBuf;

/// `trefoil compose`
#[derive(Clone, Debug, ClapArgs)]
pub struct ComposeOptions {
    /// Compose files, or configuration files of Loki, Mimir, Prometheus, Tempo and Alertmanager [default: the Compose files of this
    /// directory]
    pub files: Vec<PathBuf>,
    /// Leave this service as it is; can be repeated
    #[arg(long, value_name = "SERVICE")]
    pub keep: Vec<String>,
    /// Image of the new service
    #[arg(long, default_value = concat!("localhost/trefoil:", env!("CARGO_PKG_VERSION")))]
    pub image: String,
    /// Overwrite the files of an earlier run
    #[arg(long)]
    pub force: bool,
    /// Also list the settings that are dropped or changed without consequence
    #[arg(long, short)]
    pub verbose: bool,
}

/// `trefoil ready`
#[derive(Clone, Debug, ClapArgs)]
#[command(mut_arg("addr", |arg| arg
    .help("Address of a server or agent [default: the address in the configuration of this host's server; without one, the profile's \
     server or http://127.0.0.1:3100]")))]
pub struct ReadyOptions {
    #[command(flatten)]
    pub connection: ConnectionOptions,
    #[command(flatten)]
    pub run: RunOptions,
}
