//! Command line: every command with its options and help texts.

pub mod admin;
mod backup;
mod check;
mod cluster;
mod compose;
mod connection;
mod diagnose;
mod export;
mod import;
mod incident;
mod integrations;
pub mod people;
mod restore;
mod rules;
mod setup;
mod status;
mod token;

pub use self::export::ExportOptions;
pub use self::integrations::IntegrationsCommand;
pub use backup::BackupOptions;
use base::unit::ByteSize;
pub use check::CheckOptions;
use clap::{Args as ClapArgs, Parser, Subcommand, ValueEnum};
pub use cluster::{ClusterCommand, ClusterStatusOptions, ConfirmLossOptions, CreateSecretOptions};
pub use compose::{ComposeOptions, ReadyOptions};
pub use connection::{ConnectionOptions, variable};
pub use diagnose::{DiagnoseOptions, FindingsFormat};
pub use import::ImportOptions;
pub use incident::{IncidentOptions, McpOptions, OpenOptions};
pub use restore::RestoreOptions;
pub use rules::{
    RulesBackfillOptions, RulesCommand, RulesEvalOptions, RulesImportOptions, RulesNoiseOptions,
    RulesReplayOptions, RulesTestOptions,
};
pub use setup::SetupOptions;
pub use status::{ErrorsOptions, ListOptions, UsageOptions};
use std::path::PathBuf;
pub use token::{CreateTokenOptions, TokenCommand, TokenStoreOptions};

/// Parsed command line.
#[derive(Debug, Parser)]
#[command(
    name = "trefoil",
    version = concat!(env!("CARGO_PKG_VERSION"), " (commit ", env!("TREFOIL_SHORT_REVISION"), ")"),
    about = "Database for logs, metrics and traces, compatible with Grafana Loki, Prometheus and Tempo",
    long_about = "Trefoil stores logs, metrics and traces and answers LogQL, PromQL and TraceQL queries. It accepts data from all agents \
that can send to Loki, Prometheus or OTLP, and works with Grafana, logcli and this command line.\n\n\
Without a command it runs the server with the configuration that it last ran with here, or else with data in ./data and HTTP on \
port 3100.",
    after_help = "Examples:\n  \
trefoil demo                                    run the server with a small shop and this host's logs\n  \
trefoil setup                                   prepare a server with TLS, alerts and backups for a team\n  \
trefoil query '{job=\"varlogs\"} |= \"error\"'      search the logs of the last hour\n  \
trefoil query 'sum by (job) (up)'               plot a metric\n  \
trefoil query '{ status = error }'              find traces\n  \
trefoil tail '{job=\"varlogs\"}'                  print new lines as they arrive\n  \
trefoil load app.log --label app=shop           load a log file with its original timestamps\n  \
trefoil check loki.yaml                         show which keys of a Loki configuration have an effect\n  \
trefoil agent --server http://logs:3100         collect the logs and metrics of this host\n\n\
Loki's flags work as well: -config.file=loki.yaml -target=all -server.http-listen-port=3200",
    propagate_version = true,
    args_conflicts_with_subcommands = true
)]
pub struct Args {
    /// The command. `None` runs the server.
    #[command(subcommand)]
    pub command: Option<Command>,
    /// Options of the server when no command is given.
    #[command(flatten)]
    pub run: RunOptions,
}

/// Commands. Their doc comments are the help texts.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Run the server (default)
    Run(RunOptions),
    /// Set up a server for a team, with TLS, tokens, alerts and backups: `trefoil setup --host logs.example.org`
    Setup(SetupOptions),
    /// Run the server with the logs, metrics and traces of a demo shop, and with this host's log files; its data is in ./demo-data
    Demo(RunOptions),
    /// Collect logs, metrics and traces of this host, and send them to a server; Promtail's configuration files work as well
    Agent(Box<AgentArgs>),
    /// Search logs or traces, or plot a metric: `trefoil query '{app="shop"} |= "error"'`
    Query(QueryOptions),
    /// Find the root cause of failures, with evidence: `trefoil diagnose --since 30m`
    Diagnose(DiagnoseOptions),
    /// List the alerts that are firing
    Alerts(ListOptions),
    /// List the silences that are active or pending
    Silences(ListOptions),
    /// List exceptions and error lines in groups: `trefoil errors --service checkout`
    Errors(ErrorsOptions),
    /// Show how much data each service sends, and when it was last read: `trefoil usage --since 24h`
    Usage(UsageOptions),
    /// Draw a trace as a waterfall: `trefoil trace 4bf92f3577b34da6a3ce929d0e0e4736`
    Trace(TraceOptions),
    /// List traces that a TraceQL query finds: `trefoil traces '{ status = error }'`
    Traces(TracesOptions),
    /// Print the log lines before and after a timestamp: `trefoil context '{app="shop"}' --time 2026-03-01T10:00:00.5Z`
    Context(ContextOptions),
    /// Evaluate a metric query at one time: `trefoil instant 'sum by (app) (rate({app=~".+"}[5m]))'`
    Instant(InstantOptions),
    /// Show the plan of a query and how much data it reads, to find out why it is slow
    Explain(ExplainOptions),
    /// Show the contents of a block and the size of its parts
    Inspect(InspectOptions),
    /// Preview and change the retention: `trefoil retention set 30d`
    Retention(RetentionOptions),
    /// Flush the server, and back up all data to a folder or bucket; later runs are incremental: `trefoil backup /mnt/backup`
    Backup(BackupOptions),
    /// Restore a backup to the configured storage: `trefoil restore /mnt/backup --tenant acme`
    Restore(RestoreOptions),
    #[command(flatten)]
    #[allow(missing_docs)]
    Admin(admin::AdminCommand),
    /// Save all log lines, samples or spans of a query as a Parquet file: `trefoil export '{app="shop"}' --since 24h`
    Export(ExportOptions),
    /// Save the logs, metrics, traces, alerts and dashboards of services as one file: `trefoil incident checkout --since 30m`
    Incident(IncidentOptions),
    /// Open an incident file in the browser, without its server
    Open(OpenOptions),
    /// Run an MCP server (Model Context Protocol) for AI assistants on standard input and output
    Mcp(McpOptions),
    /// List label names, or the values of one label: `trefoil labels app`
    Labels(LabelsOptions),
    /// List streams: `trefoil series '{app="shop"}'`
    Series(SeriesOptions),
    /// List the fields of log lines, with the stages that extract them: `trefoil fields '{app="nginx"}'`
    Fields(SelectorOptions),
    /// Count streams, chunks, lines and bytes of a selector
    Stats(SelectorOptions),
    /// Show the volume of logs by label: `trefoil volume '{app=~".+"}' --by app`
    Volume(VolumeOptions),
    /// Print new log lines as they arrive
    Tail(TailOptions),
    /// Load log files with their original timestamps: `trefoil load /var/log old.tar.gz --label env=prod`
    Load(LoadOptions),
    /// Import the data of Loki, Tempo, Prometheus, Mimir, Thanos or VictoriaMetrics: `trefoil import --loki loki.yaml`
    Import(ImportOptions),
    /// Push single lines with the current time, from a pipe or files: `tail -F app.log | trefoil push - --label app=shop`
    Push(PushOptions),
    /// Push test log lines and query them; fails when lines are missing, duplicated or out of order
    Canary(CanaryOptions),
    /// Print the effective configuration, or a reference of all keys
    Config(ConfigOptions),
    /// Validate a configuration file or Helm values of Trefoil, Loki, Mimir, Tempo, Prometheus or Alertmanager, and show the effect of each
    /// key
    Check(CheckOptions),
    /// Replace the Loki, Mimir, Prometheus, Tempo and Alertmanager of a Docker Compose project by one service
    Compose(ComposeOptions),
    /// Exit with 0 if the server of this host is ready, or the server or agent at --addr; the health check of a container
    Ready(ReadyOptions),
    /// Check, test, replay, backfill and import alerting and recording rules
    #[command(subcommand)]
    Rules(RulesCommand),
    /// Check files of integrations, which have the dashboard and the alerts for the metrics of a program
    #[command(subcommand)]
    Integrations(IntegrationsCommand),
    /// Sign in to a server with the browser or a token, and make it the default of the other commands
    Login(ConnectionOptions),
    /// Delete the profile of a server, and revoke its personal token
    Logout(ConnectionOptions),
    /// Invite people, set their roles, reset passwords and remove people: `trefoil people invite NAME --role editor`
    People(people::PeopleArgs),
    /// Create, list and revoke the tokens of programs
    #[command(subcommand)]
    Token(TokenCommand),
    /// Show the health of a cluster, or confirm the loss of data
    #[command(subcommand)]
    Cluster(ClusterCommand),
    /// Print shell completions: `source <(trefoil completions bash)`
    Completions(CompletionsOptions),
}

/// Options of the server.
#[derive(Clone, Debug, Default, ClapArgs)]
pub struct RunOptions {
    /// Configuration file; a Loki configuration works as well [default: the one that the data directory last ran with]
    #[arg(long = "config.file", alias = "config", value_name = "FILE", env = "TREFOIL_CONFIG")]
    pub config_file: Option<PathBuf>,
    /// Product that the file is written for, if its keys do not tell: trefoil, loki, mimir, tempo or prometheus
    #[arg(long = "config.from", value_name = "PRODUCT", value_parser = parse_product)]
    pub product: Option<migrate::Product>,
    /// Replace ${VAR} and ${VAR:default} in the configuration file by environment variables
    #[arg(long = "config.expand-env", num_args = 0..=1, default_missing_value = "true", default_value_t = false)]
    pub expand_env: bool,
    /// Port for HTTP; overrides `server.http_listen_port`
    #[arg(long)]
    pub port: Option<u16>,
    /// Data directory; overrides `common.path_prefix`
    #[arg(long, value_name = "DIR")]
    pub data: Option<PathBuf>,
    /// Components that this process runs: all, write, read, backend, or names such as distributor,ingester
    #[arg(long)]
    pub target: Option<String>,
    /// Check the configuration and exit
    #[arg(long = "verify-config", num_args = 0..=1, default_missing_value = "true", default_value_t = false)]
    pub verify_config: bool,
    /// Print the effective configuration to standard error at start
    #[arg(long = "print-config-stderr", num_args = 0..=1, default_missing_value = "true", default_value_t = false)]
    pub print_config: bool,
    /// Set a configuration key, such as `server.http_listen_port=3200`; can be repeated
    #[arg(long = "set", value_name = "KEY=VALUE")]
    pub set: Vec<String>,
    /// Keys that flags of Loki have set
    #[arg(long = "loki-flag", hide = true)]
    pub loki_flags: Vec<String>,
}

impl RunOptions {
    /// The configuration that these options name.
    pub fn source(&self) -> server::ConfigSource {
        let Self {
            config_file,
            product,
            expand_env,
            port,
            data,
            target,
            set,
            loki_flags,
            verify_config: _,
            print_config: _,
        } = self.clone();
        server::ConfigSource { config_file, product, expand_env, port, data, target, set, loki_flags }
    }
}

fn parse_product(name: &str) -> Result<migrate::Product, &'static str> {
    migrate::Product::named(name).ok_or("use trefoil, loki, mimir, tempo or prometheus")
}

/// `trefoil agent`
#[derive(Clone, Debug, ClapArgs)]
#[command(args_conflicts_with_subcommands = true)]
pub struct AgentArgs {
    /// The command. `None` runs the agent.
    #[command(subcommand)]
    pub command: Option<AgentCommand>,
    /// Options of the agent when no command is given.
    #[command(flatten)]
    pub run: AgentRunOptions,
}

/// Commands of the agent.
#[derive(Clone, Debug, Subcommand)]
pub enum AgentCommand {
    /// Check a configuration and exit, without reading or sending any log
    Check {
        /// Configuration of the agent, Promtail, Alloy or the OpenTelemetry Collector: a file, a directory of files, or a URL
        file: PathBuf,
        /// Replace ${VAR} and ${VAR:-default} in the configuration file by environment variables
        #[arg(long = "config.expand-env", num_args = 0..=1, default_missing_value = "true", default_value_t = false, require_equals = true)]
        expand_env: bool,
    },
    /// Show the sources and servers of a running agent, and how much data is buffered
    Status(AgentStatusOptions),
    /// Print a reference of all keys and stages, as Markdown
    Reference,
}

/// Default of `trefoil agent --data`.
pub const AGENT_DATA_DIRECTORY: &str = agent::runtime::DEFAULT_DIRECTORY;

/// Options of the agent.
#[derive(Clone, Debug, Default, ClapArgs)]
pub struct AgentRunOptions {
    /// Files, directories and glob patterns to tail; `-` reads standard input [default: all logs found on this host]
    pub paths: Vec<String>,
    /// Encoding of the named files that have no byte order mark, such as `utf-16le`
    #[arg(long, requires = "paths")]
    pub encoding: Option<String>,
    /// Server that receives all data, such as `http://logs:3100`; can be repeated [default: http://127.0.0.1:3100]
    #[arg(long, short, env = "TREFOIL_SERVER")]
    pub server: Vec<String>,
    /// Configuration of the agent, Promtail, Alloy or the OpenTelemetry Collector: a file, a directory of files, or a URL
    #[arg(long = "config.file", alias = "config", value_name = "FILE")]
    pub config_file: Option<PathBuf>,
    /// Replace ${VAR} and ${VAR:-default} in the configuration file by environment variables
    #[arg(long = "config.expand-env", num_args = 0..=1, default_missing_value = "true", default_value_t = false)]
    pub expand_env: bool,
    /// Label of all log lines, as `name=value`; can be repeated. `host` and `filename` are added
    #[arg(long, short)]
    pub label: Vec<String>,
    /// Tenant for --server and for a configuration at a URL; the `clients` of a configuration have their own `tenant_id`
    #[arg(long, env = variable("TREFOIL_ORG_ID", "LOKI_ORG_ID"))]
    pub org_id: Option<String>,
    /// Token from `trefoil token create --push`, for --server and for a configuration at a URL; the `clients` of a configuration have
    /// their own credentials
    #[arg(long, env = "TREFOIL_TOKEN", hide_env_values = true)]
    pub token: Option<String>,
    /// PEM file with CA certificates to trust, or the fingerprint `sha256:HEX` of the server's certificate, for --server and for a
    /// configuration at a URL
    #[arg(long, env = "TREFOIL_CA_CERT", value_name = "FILE")]
    pub ca_cert: Option<String>,
    /// Directory for the disk buffer and the read positions, unless the configuration sets `disk_buffer.directory` or `positions.filename`
    #[arg(long, value_name = "DIR", default_value = AGENT_DATA_DIRECTORY)]
    pub data: PathBuf,
    /// Check the configuration and exit
    #[arg(long = "verify-config", alias = "check-syntax", num_args = 0..=1, default_missing_value = "true", default_value_t = false)]
    pub verify_config: bool,
    /// Print the effective configuration to standard error at start
    #[arg(long = "print-config-stderr", num_args = 0..=1, default_missing_value = "true", default_value_t = false)]
    pub print_config: bool,
    /// Read standard input instead of the configured sources, with the labels and stages of the first source
    #[arg(long)]
    pub stdin: bool,
    /// Print the lines with their labels, as they would be sent, and send nothing
    #[arg(long)]
    pub dry_run: bool,
    /// Promtail's flag, which is known only so that the agent can name its replacement
    #[arg(long, hide = true, num_args = 0..=1, require_equals = true, default_missing_value = "true", default_value_t = false)]
    pub inspect: bool,
    /// Program that a remote configuration may run, with any arguments, spelled as in `command.run`; can be repeated [default: none]
    #[arg(long, value_name = "PROGRAM")]
    pub allow_program: Vec<String>,
    /// Set a configuration key, such as `server.http_listen_port=9081`; can be repeated
    #[arg(long = "set", value_name = "KEY=VALUE")]
    pub set: Vec<String>,
}

impl AgentRunOptions {
    /// The configuration that these options name.
    pub fn source(&self) -> agent_loader::ConfigSource {
        let Self {
            paths,
            encoding,
            server,
            config_file,
            expand_env,
            label,
            org_id,
            token,
            ca_cert,
            data,
            stdin,
            set,
            allow_program,
            verify_config: _,
            print_config: _,
            dry_run: _,
            inspect: _,
        } = self.clone();
        agent_loader::ConfigSource {
            paths,
            encoding,
            server,
            config_file,
            expand_env,
            label,
            org_id,
            token,
            ca_cert,
            data,
            stdin,
            set,
            allow_program,
            is_copy: false,
        }
    }
}

/// `trefoil agent status`
#[derive(Clone, Debug, ClapArgs)]
pub struct AgentStatusOptions {
    /// Address of the agent: a URL, host and port, or a port of this host
    #[arg(long, default_value = "http://127.0.0.1:9080")]
    pub addr: String,
    /// Print JSON
    #[arg(long)]
    pub json: bool,
}

/// Time range of a query.
#[derive(Clone, Debug, ClapArgs)]
pub struct TimeRangeOptions {
    /// Length of the time range before --to, such as `90m` or `2 days`, or its start; ignored if --from is set
    #[arg(long, default_value = "1h", allow_hyphen_values = true)]
    pub since: String,
    /// Start of the time range: `-1h`, `yesterday`, `02:00`, `2026-12-20 02:00`, RFC 3339 or Unix time
    #[arg(long, allow_hyphen_values = true)]
    pub from: Option<String>,
    /// End of the time range, in the same forms [default: now]
    #[arg(long, allow_hyphen_values = true)]
    pub to: Option<String>,
}

/// Query language.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Language {
    /// Logs: `{app="shop"} |= "error"`
    Logql,
    /// Metrics: `sum by (job) (up)`
    Promql,
    /// Traces: `{ status = error }`
    Traceql,
}

/// Format of printed lines.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum OutputFormat {
    /// Time, labels and text
    #[default]
    Default,
    /// Text only
    Raw,
    /// One JSON object per line
    #[value(alias = "json")]
    Jsonl,
    /// CSV with a heading, and a column for each label
    Csv,
}

/// Format of a printed trace.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum TraceFormat {
    /// One line per span, with its duration as a bar
    #[default]
    Waterfall,
    /// OTLP as JSON
    Json,
}

/// `trefoil query`
#[derive(Clone, Debug, ClapArgs)]
pub struct QueryOptions {
    /// Query in LogQL, PromQL or TraceQL, or words to find in log lines
    pub query: String,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub connection: ConnectionOptions,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub time_range: TimeRangeOptions,
    /// Language of the query [default: detected]
    #[arg(long, value_enum)]
    pub lang: Option<Language>,
    /// Maximum number of log lines, traces or table entries; 0 prints all, or fails at a limit of the server [default: 30; 0 for CSV]
    #[arg(long, short = 'n')]
    pub limit: Option<usize>,
    /// Number of lines per request
    #[arg(long, default_value_t = 1000)]
    pub batch: usize,
    /// Print the oldest lines first
    #[arg(long)]
    pub forward: bool,
    /// Step of metric queries, such as `30s`
    #[arg(long)]
    pub step: Option<String>,
    /// Output format
    #[arg(long, short, value_enum, default_value_t)]
    pub output: OutputFormat,
    /// Do not print labels
    #[arg(long)]
    pub no_labels: bool,
    /// Print a partial result with a warning when a limit or timeout is reached, or when data may be missing
    #[arg(long)]
    pub partial: bool,
    /// Print the server's statistics at the end
    #[arg(long)]
    pub stats: bool,
    /// Print neither progress nor summary
    #[arg(long, short)]
    pub quiet: bool,
}

/// `trefoil trace`
#[derive(Clone, Debug, ClapArgs)]
pub struct TraceOptions {
    /// Trace ID, in hexadecimal
    pub id: String,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub connection: ConnectionOptions,
    /// Also show attributes, events, logged exceptions, and links in both directions
    #[arg(long, short)]
    pub verbose: bool,
    /// Maximum number of spans; failed and slow spans are preferred. 0 shows all
    #[arg(long, short = 'n', default_value_t = 200)]
    pub limit: usize,
    /// Output format
    #[arg(long, short, value_enum, default_value_t)]
    pub output: TraceFormat,
}

/// `trefoil traces`
#[derive(Clone, Debug, ClapArgs)]
pub struct TracesOptions {
    /// Query in TraceQL
    #[arg(default_value = "{ }")]
    pub query: String,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub connection: ConnectionOptions,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub time_range: TimeRangeOptions,
    /// Maximum number of traces; 0 prints all, or fails at a limit of the server [default: 30; 0 for CSV]
    #[arg(long, short = 'n')]
    pub limit: Option<usize>,
    /// Output format; `raw` prints only ids
    #[arg(long, short, value_enum, default_value_t)]
    pub output: OutputFormat,
}

/// `trefoil context`
#[derive(Clone, Debug, ClapArgs)]
pub struct ContextOptions {
    /// Stream selector, optionally with filters
    pub query: String,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub connection: ConnectionOptions,
    /// Time of the line, in any form that --from of `trefoil query` takes
    #[arg(long, allow_hyphen_values = true)]
    pub time: String,
    /// Number of lines before this time
    #[arg(long, short = 'B', default_value_t = 10)]
    pub before: usize,
    /// Number of lines from this time on. All lines with exactly this timestamp count as one
    #[arg(long, short = 'A', default_value_t = 10)]
    pub after: usize,
    /// Maximum time before and after --time that is searched
    #[arg(long, default_value = "1h")]
    pub since: String,
    /// Output format
    #[arg(long, short, value_enum, default_value_t)]
    pub output: OutputFormat,
    /// Do not print labels
    #[arg(long)]
    pub no_labels: bool,
}

/// `trefoil instant`
#[derive(Clone, Debug, ClapArgs)]
pub struct InstantOptions {
    /// Metric query in LogQL, PromQL or TraceQL
    pub query: String,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub connection: ConnectionOptions,
    /// Language of the query [default: detected]
    #[arg(long, value_enum)]
    pub lang: Option<Language>,
    /// Evaluation time, in any form that --from of `trefoil query` takes [default: now]
    #[arg(long, allow_hyphen_values = true)]
    pub now: Option<String>,
    /// Output format
    #[arg(long, short, value_enum, default_value_t)]
    pub output: OutputFormat,
}

/// `trefoil explain`
#[derive(Clone, Debug, ClapArgs)]
pub struct ExplainOptions {
    /// LogQL query
    pub query: String,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub connection: ConnectionOptions,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub time_range: TimeRangeOptions,
    /// Run the query and show its actual costs
    #[arg(long)]
    pub run: bool,
    /// Maximum number of lines in the result
    #[arg(long, short = 'n', default_value_t = 100)]
    pub limit: usize,
    /// Read the oldest lines first
    #[arg(long)]
    pub forward: bool,
    /// Step of metric queries, such as `30s`
    #[arg(long)]
    pub step: Option<String>,
    /// Print JSON
    #[arg(long)]
    pub json: bool,
}

/// `trefoil retention`
#[derive(Clone, Debug, ClapArgs)]
#[command(args_conflicts_with_subcommands = true)]
pub struct RetentionOptions {
    #[command(subcommand)]
    #[allow(missing_docs)]
    pub command: Option<admin::RetentionCommand>,
    /// Show what would be deleted, and delete nothing
    #[arg(long)]
    pub dry_run: bool,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub run: RunOptions,
}

/// `trefoil inspect`
#[derive(Clone, Debug, ClapArgs)]
pub struct InspectOptions {
    /// File of a block, or its name in the configured storage
    pub block: String,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub run: RunOptions,
    /// Maximum number of streams to list
    #[arg(long, default_value_t = 10)]
    pub streams: usize,
    /// Maximum number of pages to list
    #[arg(long, default_value_t = 10)]
    pub pages: usize,
    /// Number of the page to show in detail, from 0 [default: the largest page]
    #[arg(long)]
    pub page: Option<usize>,
    /// Maximum number of templates and columns to list
    #[arg(long, default_value_t = 12)]
    pub templates: usize,
    /// Print everything as JSON
    #[arg(long)]
    pub json: bool,
}

/// `trefoil labels`
#[derive(Clone, Debug, ClapArgs)]
pub struct LabelsOptions {
    /// Label whose values are listed
    pub name: Option<String>,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub connection: ConnectionOptions,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub time_range: TimeRangeOptions,
}

/// `trefoil series`
#[derive(Clone, Debug, ClapArgs)]
pub struct SeriesOptions {
    /// Stream selector
    #[arg(default_value = "{}")]
    pub selector: String,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub connection: ConnectionOptions,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub time_range: TimeRangeOptions,
    /// Count the values of each label instead of listing streams
    #[arg(long)]
    pub analyze_labels: bool,
}

/// `trefoil stats` and `trefoil fields`
#[derive(Clone, Debug, ClapArgs)]
pub struct SelectorOptions {
    /// Stream selector
    pub selector: String,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub connection: ConnectionOptions,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub time_range: TimeRangeOptions,
}

/// `trefoil volume`
#[derive(Clone, Debug, ClapArgs)]
pub struct VolumeOptions {
    /// Stream selector
    pub selector: String,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub connection: ConnectionOptions,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub time_range: TimeRangeOptions,
    /// Labels to group by, separated by commas
    #[arg(long, alias = "targetLabels")]
    pub by: Option<String>,
    /// Maximum number of table entries; 0 prints as many as the server returns [default: 30]
    #[arg(long, short = 'n')]
    pub limit: Option<usize>,
}

/// `trefoil tail`
#[derive(Clone, Debug, ClapArgs)]
pub struct TailOptions {
    /// LogQL log query
    pub query: String,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub connection: ConnectionOptions,
    /// Number of existing lines to print first
    #[arg(long, short = 'n', default_value_t = 10)]
    pub limit: usize,
    /// Seconds (0 to 5) to wait for late lines, so that lines are printed in order
    #[arg(long, default_value_t = 0)]
    pub delay_for: u32,
    /// Output format
    #[arg(long, short, value_enum, default_value_t)]
    pub output: OutputFormat,
    /// Do not print labels
    #[arg(long)]
    pub no_labels: bool,
}

/// `trefoil load`
#[derive(Clone, Debug, ClapArgs)]
pub struct LoadOptions {
    /// Files, folders, archives, patterns such as 'logs/**/*.gz', or output of `query -o jsonl`; `-` reads standard input
    #[arg(required = true)]
    pub files: Vec<PathBuf>,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub connection: ConnectionOptions,
    /// Label of all log lines, as `name=value`; can be repeated. `filename` is added
    #[arg(long, short)]
    pub label: Vec<String>,
    /// Time zone for timestamps without one, such as `Europe/Berlin` or `UTC` [default: the local time zone]
    #[arg(long, value_name = "ZONE")]
    pub timezone: Option<String>,
    /// Year of the first line, for timestamps without a year [default: detected]
    #[arg(long)]
    pub year: Option<i32>,
    /// Read 03/04/2026 as 3 April
    #[arg(long)]
    pub day_first: bool,
    /// Encoding of the text, such as `windows-1252` [default: detected]
    #[arg(long)]
    pub encoding: Option<String>,
    /// Print neither progress nor summary
    #[arg(long, short)]
    pub quiet: bool,
}

/// `trefoil push`
#[derive(Clone, Debug, ClapArgs)]
pub struct PushOptions {
    /// Files to read, also compressed ones; `-` reads standard input
    #[arg(required = true)]
    pub files: Vec<PathBuf>,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub connection: ConnectionOptions,
    /// Label of the stream, as `name=value`; can be repeated. `filename` is added
    #[arg(long, short)]
    pub label: Vec<String>,
    /// Encoding of the text, such as `windows-1252` [default: detected]
    #[arg(long)]
    pub encoding: Option<String>,
    /// Size of each push request
    #[arg(long, default_value = "1MB")]
    pub batch: ByteSize,
    /// Print neither progress nor summary
    #[arg(long, short)]
    pub quiet: bool,
}

/// `trefoil canary`
#[derive(Clone, Debug, ClapArgs)]
pub struct CanaryOptions {
    #[command(flatten)]
    #[allow(missing_docs)]
    pub connection: ConnectionOptions,
    /// Duration of the test
    #[arg(long = "for", value_name = "DURATION", default_value = "10m")]
    pub duration: String,
    /// Interval between lines
    #[arg(long, default_value = "100ms")]
    pub interval: String,
    /// Size of the padding in each line, in bytes
    #[arg(long, default_value_t = 100)]
    pub size: usize,
}

/// `trefoil completions`
#[derive(Clone, Debug, ClapArgs)]
pub struct CompletionsOptions {
    /// Shell: bash, zsh, fish, elvish or powershell
    pub shell: clap_complete::Shell,
}

/// `trefoil config`
#[derive(Clone, Debug, ClapArgs)]
pub struct ConfigOptions {
    #[command(flatten)]
    #[allow(missing_docs)]
    pub run: RunOptions,
    /// Print a reference of all keys with their defaults, as Markdown
    #[arg(long)]
    pub reference: bool,
}
