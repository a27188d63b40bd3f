//! Options of `trefoil alerts`, `silences`, `errors` and `usage`.

use super::{ConnectionOptions, TimeRangeOptions};
use clap::Args as ClapArgs;

/// Options of all commands that print one list of the server.
#[derive(Clone, Debug, ClapArgs)]
pub struct ListOptions {
    /// Print the response of the server as JSON
    #[arg(long)]
    pub json: bool,
    #[command(flatten)]
    pub connection: ConnectionOptions,
}

/// `trefoil errors`
#[derive(Clone, Debug, ClapArgs)]
pub struct ErrorsOptions {
    /// Show only the errors of this service
    #[arg(long)]
    pub service: Option<String>,
    #[command(flatten)]
    pub range: TimeRangeOptions,
    #[command(flatten)]
    pub list: ListOptions,
}

/// `trefoil usage`
#[derive(Clone, Debug, ClapArgs)]
pub struct UsageOptions {
    /// Grouping of the rows
    #[arg(long, default_value = "service", value_parser = ["service", "team", "metric", "pattern"])]
    pub by: String,
    /// Kind of data [default: logs, or metrics with --by metric]
    #[arg(long, value_parser = ["logs", "metrics", "traces"])]
    pub signal: Option<String>,
    /// Show only data that nobody has asked for
    #[arg(long)]
    pub unread: bool,
    /// Maximum number of rows
    #[arg(long, short = 'n', default_value_t = 30)]
    pub limit: usize,
    #[command(flatten)]
    pub range: TimeRangeOptions,
    #[command(flatten)]
    pub list: ListOptions,
}
