//! Options of `trefoil rules`.

use super::{ConnectionOptions, TimeRangeOptions};
use clap::{Args as ClapArgs, Subcommand};
use std::path::PathBuf;

/// `trefoil rules`
#[derive(Clone, Debug, Subcommand)]
pub enum RulesCommand {
    /// Check rule files of Prometheus, Loki and Mimir
    Check(RuleFilesOptions),
    /// Run unit tests of rules, in the format of `promtool test rules`
    Test(RulesTestOptions),
    /// Evaluate a rule file against stored data, and show the alerts and series that it would have produced
    Eval(Box<RulesEvalOptions>),
    /// Backfill the recording rules of a file from stored data: `trefoil rules backfill rules.yaml --since 30d`
    Backfill(Box<RulesBackfillOptions>),
    /// Convert Grafana-managed alert rules and contact points to a rule file and an Alertmanager configuration
    Import(RulesImportOptions),
    /// Show how often each alerting rule has fired, and how many alerts resolved within five minutes
    Noise(Box<RulesNoiseOptions>),
    /// Show how often a rule would have fired with another threshold or duration: `trefoil rules replay DiskFull --for 10m`
    Replay(Box<RulesReplayOptions>),
}

/// `trefoil rules check`
#[derive(Clone, Debug, ClapArgs)]
pub struct RuleFilesOptions {
    /// Files to read
    #[arg(required = true)]
    pub files: Vec<PathBuf>,
}

/// `trefoil rules import`
#[derive(Clone, Debug, ClapArgs)]
pub struct RulesImportOptions {
    /// Provisioning files or exports of Grafana's alerting, as YAML or JSON
    #[arg(required = true)]
    pub files: Vec<PathBuf>,
    /// Folder for rules.yaml and alertmanager.yml
    #[arg(long, default_value = ".")]
    pub to: PathBuf,
}

/// `trefoil rules test`
#[derive(Clone, Debug, ClapArgs)]
pub struct RulesTestOptions {
    /// Files with tests
    #[arg(required = true)]
    pub files: Vec<PathBuf>,
    /// Run only the tests with a name that matches this regular expression
    #[arg(long)]
    pub run: Option<regex::Regex>,
}

/// `trefoil rules eval`
#[derive(Clone, Debug, ClapArgs)]
pub struct RulesEvalOptions {
    /// Rule file
    pub file: PathBuf,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub connection: ConnectionOptions,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub time_range: TimeRangeOptions,
    /// Show only the alert or recorded metric with this name
    #[arg(long)]
    pub rule: Option<String>,
    /// Treat expressions that are valid in both LogQL and PromQL as PromQL, as a server with a Prometheus configuration does
    #[arg(long)]
    pub prefer_promql: bool,
}

/// `trefoil rules noise`
#[derive(Clone, Debug, ClapArgs)]
pub struct RulesNoiseOptions {
    #[command(flatten)]
    #[allow(missing_docs)]
    pub connection: ConnectionOptions,
    /// Length of the time range, which ends now, such as `7d`
    #[arg(long, default_value = "30d")]
    pub since: String,
}

/// `trefoil rules replay`
#[derive(Clone, Debug, ClapArgs)]
pub struct RulesReplayOptions {
    /// Name of the alert
    pub rule: String,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub connection: ConnectionOptions,
    /// Length of the time range, which ends now, such as `7d`
    #[arg(long, default_value = "30d")]
    pub since: String,
    /// Name of the rule group, if several groups have a rule of this name
    #[arg(long)]
    pub group: Option<String>,
    /// Threshold that replaces the number in the expression's final comparison
    #[arg(long, allow_hyphen_values = true)]
    pub threshold: Option<f64>,
    /// Time for which the condition must hold before the alert fires
    #[arg(long = "for", value_name = "FOR")]
    pub hold: Option<String>,
    /// Time for which the alert keeps firing after the condition ends
    #[arg(long)]
    pub keep_firing_for: Option<String>,
}

/// `trefoil rules backfill`
#[derive(Clone, Debug, ClapArgs)]
pub struct RulesBackfillOptions {
    /// Rule file
    pub file: PathBuf,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub connection: ConnectionOptions,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub time_range: TimeRangeOptions,
    /// Backfill only the recorded metric with this name
    #[arg(long)]
    pub rule: Option<String>,
    /// Treat expressions that are valid in both LogQL and PromQL as PromQL, as a server with a Prometheus configuration does
    #[arg(long)]
    pub prefer_promql: bool,
}
