//! Options of `trefoil export`.

use super::{ConnectionOptions, Language, TimeRangeOptions};
use clap::Args as ClapArgs;
use std::path::PathBuf;

/// `trefoil export`
#[derive(Clone, Debug, ClapArgs)]
pub struct ExportOptions {
    /// A LogQL log query, a selector of metrics, or a TraceQL query
    pub query: String,
    /// Language of the query [default: detected]
    #[arg(long, value_enum)]
    pub lang: Option<Language>,
    /// Format of the file
    #[arg(long, default_value = "parquet", value_parser = ["parquet"])]
    pub format: String,
    /// File to write, which must not exist, or `-` for standard output [default: logs.parquet, metrics.parquet or traces.parquet]
    #[arg(long, short, value_name = "FILE")]
    pub output: Option<PathBuf>,
    /// Show no progress bar and no summary
    #[arg(long, short)]
    pub quiet: bool,
    #[command(flatten)]
    pub range: TimeRangeOptions,
    #[command(flatten)]
    pub connection: ConnectionOptions,
}
