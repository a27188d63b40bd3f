//! Options of `trefoil import`.

use super::ConnectionOptions;
use base::unit::ByteSize;
use clap::{ArgGroup, Args as ClapArgs};
use std::path::PathBuf;

const BUCKETS: &str = "Loki, Mimir and Tempo";
const LOKI: &str = "Loki";

/// `trefoil import`
#[derive(Clone, Debug, ClapArgs)]
#[command(group(ArgGroup::new("source").required(true).args(["paths", "loki", "mimir", "tempo"])))]
pub struct ImportOptions {
    /// Data directories of Prometheus, blocks, OpenMetrics files, and exports of VictoriaMetrics
    pub paths: Vec<PathBuf>,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub connection: ConnectionOptions,
    /// Label to add to all metric series, as `name=value`; can be repeated
    #[arg(long, short, conflicts_with_all = ["loki", "mimir", "tempo"])]
    pub label: Vec<String>,
    /// Skip data before this time: `-30d`, `2026-12-01` or Unix time [default: the start of the server's retention period]
    #[arg(long, allow_hyphen_values = true)]
    pub from: Option<String>,
    /// Skip data from this time on, in the same forms
    #[arg(long, allow_hyphen_values = true)]
    pub to: Option<String>,
    /// Also import data that an earlier run has imported
    #[arg(long)]
    pub again: bool,
    /// Print neither progress nor summary
    #[arg(long, short)]
    pub quiet: bool,
    /// Import Loki's logs and stored rules from its configuration file, a folder, `s3://BUCKET/PREFIX`, `gs://…` or `azure://…`
    #[arg(long, value_name = "SOURCE", help_heading = BUCKETS)]
    pub loki: Option<String>,
    /// Import Tempo's traces from a source in the same forms
    #[arg(long, value_name = "SOURCE", help_heading = BUCKETS)]
    pub tempo: Option<String>,
    /// Import Mimir's stored rules, receivers and silences from a source in the same forms. For its samples, name a copy of the blocks
    #[arg(long, value_name = "SOURCE", conflicts_with = "rules", help_heading = BUCKETS)]
    pub mimir: Option<String>,
    /// Stored rules, receivers and silences: import them `after` the data, import `only` them, or `skip` them
    #[arg(long, default_value = "after", value_parser = ["after", "only", "skip"], conflicts_with = "tempo", help_heading = BUCKETS)]
    pub rules: String,
    /// Print the plan and import nothing
    #[arg(long, alias = "dry-run", conflicts_with = "paths", help_heading = BUCKETS)]
    pub plan: bool,
    /// Import only this tenant, optionally under a new name; can be repeated [default: all tenants]
    #[arg(long, value_name = "NAME[=NEW]", conflicts_with = "paths", help_heading = BUCKETS)]
    pub tenant: Vec<String>,
    /// Send at most this many uncompressed bytes per second, such as `20MB`
    #[arg(long, value_name = "SIZE", conflicts_with = "paths", help_heading = BUCKETS)]
    pub rate: Option<ByteSize>,
    /// Number of workers that decode and send
    #[arg(long, default_value_t = 4, value_parser = clap::value_parser!(u8).range(1..=64), conflicts_with = "paths", help_heading = BUCKETS)]
    pub parallel: u8,
    /// Also import data that the server's delete requests match, for example to repeat an import that you have deleted
    #[arg(long)]
    pub restore_deleted: bool,
    /// Replace `${VARIABLE}` in the configuration file
    #[arg(long, conflicts_with = "paths", help_heading = BUCKETS)]
    pub expand_env: bool,
    /// Directory for the progress and for temporary files [default: ~/.local/state/trefoil]
    #[arg(long, value_name = "DIR", conflicts_with = "paths", help_heading = BUCKETS)]
    pub state_dir: Option<PathBuf>,
    /// Also import chunks without a TSDB index entry: for boltdb-shipper and lost indexes. This can import logs that Loki has deleted
    #[arg(long, conflicts_with_all = ["paths", "tempo"], help_heading = LOKI)]
    pub list_chunks: bool,
    /// Read delete requests from the URL of Loki's compactor or from a file, or ignore them with `none` [default: the requests in the
    /// bucket]
    #[arg(long, value_name = "URL|FILE|none", conflicts_with_all = ["paths", "tempo"], help_heading = LOKI)]
    pub delete_requests: Option<String>,
    /// Prefix of the index in the bucket [default: the prefix in the configuration file, or `index`]
    #[arg(long, value_name = "PREFIX", conflicts_with_all = ["paths", "tempo"], help_heading = LOKI)]
    pub index_prefix: Option<String>,
    /// Detection of `service_name` and `detected_level`: `missing` adds them where they are missing, `off` never adds them, and `again`
    /// also replaces Loki's levels
    #[arg(long, default_value = "missing", value_parser = ["missing", "off", "again"], conflicts_with_all = ["paths", "tempo"], help_heading = LOKI)]
    pub detection: String,
}
