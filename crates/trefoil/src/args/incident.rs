//! Options of `trefoil incident`, `trefoil open` and `trefoil mcp`.

use super::{ConnectionOptions, TimeRangeOptions};
use clap::Args as ClapArgs;
use std::path::PathBuf;

/// `trefoil incident`
#[derive(Clone, Debug, ClapArgs)]
pub struct IncidentOptions {
    /// Services whose logs, metrics, traces and alerts are saved [default: all]
    #[arg(value_name = "SERVICE")]
    pub services: Vec<String>,
    /// File to write; it must not exist [default: incident-DATE-TIME.trefoil]
    #[arg(long, short, value_name = "FILE")]
    pub output: Option<PathBuf>,
    /// Title of the incident
    #[arg(long)]
    pub title: Option<String>,
    /// Also save the logs of these streams, such as `{job="ingress"}`; can be repeated
    #[arg(long, value_name = "SELECTOR", requires = "services")]
    pub logs: Vec<String>,
    /// Also save these series, such as `{job="node"}`; can be repeated
    #[arg(long, value_name = "SELECTOR", requires = "services")]
    pub metrics: Vec<String>,
    /// Name, uid or title of a dashboard; can be repeated [default: dashboards that name the services or their metrics]
    #[arg(long = "dashboard", value_name = "DASHBOARD")]
    pub dashboards: Vec<String>,
    /// Save no dashboards
    #[arg(long, conflicts_with = "dashboards")]
    pub no_dashboards: bool,
    /// Also redact matches of this regular expression, such as email addresses; can be repeated
    #[arg(long, value_name = "REGEX")]
    pub redact: Vec<String>,
    /// Leave tokens, keys and passwords in the file
    #[arg(long, conflicts_with = "redact")]
    pub keep_secrets: bool,
    #[command(flatten)]
    pub range: TimeRangeOptions,
    #[command(flatten)]
    pub connection: ConnectionOptions,
}

/// `trefoil open`
#[derive(Clone, Debug, ClapArgs)]
pub struct OpenOptions {
    /// File that `trefoil incident` or the UI has saved
    pub file: PathBuf,
    /// Port on this host [default: a free one]
    #[arg(long)]
    pub port: Option<u16>,
    /// Only print the address, and start no browser
    #[arg(long)]
    pub no_browser: bool,
}

/// `trefoil mcp`
#[derive(Clone, Debug, ClapArgs)]
pub struct McpOptions {
    #[command(flatten)]
    pub connection: ConnectionOptions,
}
