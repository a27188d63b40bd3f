//! Options of `trefoil diagnose`.

use super::{ConnectionOptions, TimeRangeOptions};
use clap::{Args as ClapArgs, ValueEnum};

/// Format of printed findings.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum FindingsFormat {
    /// Ranked findings with their evidence
    #[default]
    Default,
    /// The response of /trefoil/api/v1/findings
    Json,
}

/// `trefoil diagnose`
#[derive(Clone, Debug, ClapArgs)]
pub struct DiagnoseOptions {
    /// Show only findings in which this service is the cause, a candidate or affected
    #[arg(long)]
    pub service: Option<String>,
    /// Diagnose only the services of this environment
    #[arg(long)]
    pub environment: Option<String>,
    /// Diagnose only the services of this namespace
    #[arg(long)]
    pub namespace: Option<String>,
    /// Output format
    #[arg(long, short, value_enum, default_value_t)]
    pub output: FindingsFormat,
    #[command(flatten)]
    pub range: TimeRangeOptions,
    #[command(flatten)]
    pub connection: ConnectionOptions,
}
