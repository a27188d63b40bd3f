//! Options of `trefoil check`.

use clap::Args as ClapArgs;
use std::path::PathBuf;

/// `trefoil check`
#[derive(Clone, Debug, ClapArgs)]
pub struct CheckOptions {
    /// Configuration file, runtime file with overrides, rule file, dashboard, or values for a Helm chart of Loki, Mimir or Tempo
    pub file: PathBuf,
    /// Print only the translation to Trefoil's Helm values or agent configuration: `trefoil check values.yaml --translate >
    /// trefoil.yaml`
    #[arg(long)]
    pub translate: bool,
    /// Test the configured bucket instead: write, read and delete a few small objects, and say whether a server or a cluster can use it
    #[arg(long, conflicts_with = "translate")]
    pub bucket: bool,
    /// Chart or product that the file is written for, such as `loki-stack` or `tempo`, if its keys do not tell
    #[arg(long, value_name = "NAME")]
    pub from: Option<String>,
    /// Data directory of the server, if its command line names one
    #[arg(long, value_name = "DIR")]
    pub data: Option<PathBuf>,
    /// Key of the chart to read in the values of an umbrella chart, such as `mimir`
    #[arg(long, value_name = "KEY")]
    pub part: Option<String>,
    /// Replace ${VAR} and ${VAR:default} by environment variables
    #[arg(long)]
    pub expand_env: bool,
}
