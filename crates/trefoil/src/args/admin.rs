//! Commands that change the data and the settings of a running server.

use super::{ConnectionOptions, TimeRangeOptions};
use clap::{ArgGroup, Args as ClapArgs, Subcommand};
use std::path::PathBuf;

/// The commands. Their doc comments are the help texts.
#[derive(Debug, Subcommand)]
pub enum AdminCommand {
    /// Write the newest data of all nodes from memory to the storage
    Flush(ConnectionOptions),
    /// Delete the data of a query, a person or a tenant, after a preview: `trefoil delete person user.id 7`
    Delete(WithConnection<DeleteCommand>),
    /// Preview, store and remove the rules that drop, sample or mask data on arrival
    IngestRules(WithConnection<IngestRulesCommand>),
    /// Keep data beyond its retention: `trefoil pins add --service checkout --since 2h`
    Pins(WithConnection<PinsCommand>),
    /// List and end the sessions and personal tokens of people: `trefoil sessions end oidc:SUBJECT`
    Sessions(WithConnection<SessionsCommand>),
}

/// A command for a server.
#[derive(Debug, ClapArgs)]
pub struct WithConnection<C: Subcommand> {
    #[command(subcommand)]
    #[allow(missing_docs)]
    pub command: C,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub connection: ConnectionOptions,
}

/// The choice between a preview and a change.
#[derive(Clone, Copy, Debug, ClapArgs)]
pub struct ApprovalOptions {
    /// Show the preview, and change nothing
    #[arg(long, conflicts_with = "yes")]
    pub dry_run: bool,
    /// Do not ask after the preview; required without a terminal
    #[arg(long, short)]
    pub yes: bool,
}

/// Queries for each signal.
#[derive(Clone, Debug, Default, ClapArgs)]
pub struct SelectionOptions {
    /// Log lines, as a LogQL selector with filters; can be repeated
    #[arg(long, value_name = "QUERY")]
    pub logs: Vec<String>,
    /// Series, as a PromQL selector; can be repeated
    #[arg(long, value_name = "SELECTOR")]
    pub metrics: Vec<String>,
    /// Spans, as a TraceQL filter; can be repeated
    #[arg(long, value_name = "FILTER")]
    pub traces: Vec<String>,
}

/// `trefoil delete`
#[derive(Debug, Subcommand)]
pub enum DeleteCommand {
    /// Delete the data that queries select: `trefoil delete data --logs '{app="shop"} |= "password="'`
    Data(DeleteDataOptions),
    /// Delete all logs, metrics and traces in which a field has a value, and list what remains
    Person {
        /// Name of the field, such as `user.id`, which also stands for `user_id` and `userId`; separate several names with commas
        fields: String,
        /// Value that identifies the person
        value: String,
        #[command(flatten)]
        approval: ApprovalOptions,
    },
    /// Remove a tenant with all its data, rules, dashboards and tokens
    Tenant {
        /// Name of the tenant
        name: String,
        #[command(flatten)]
        approval: ApprovalOptions,
    },
    /// List the delete requests with their progress
    List,
    /// Wait until the data of a request is removed from the storage
    Wait {
        /// ID of the request
        id: String,
    },
    /// Cancel a request, which brings its data back
    Cancel {
        /// ID of the request
        id: String,
    },
}

/// `trefoil delete data`
#[derive(Debug, ClapArgs)]
#[command(group(ArgGroup::new("selection").multiple(true).required(true).args(["logs", "metrics", "traces"])))]
pub struct DeleteDataOptions {
    #[command(flatten)]
    #[allow(missing_docs)]
    pub selections: SelectionOptions,
    /// Start of the time range: `-1h`, `yesterday`, `2026-12-20 02:00`, RFC 3339 or Unix time [default: the oldest data]
    #[arg(long, allow_hyphen_values = true)]
    pub from: Option<String>,
    /// End of the time range, in the same forms [default: the newest data]
    #[arg(long, allow_hyphen_values = true)]
    pub to: Option<String>,
    /// Also delete the log lines on which a parser or a comparison of the query fails
    #[arg(long)]
    pub include_errors: bool,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub approval: ApprovalOptions,
}

/// `trefoil ingest-rules`
#[derive(Debug, Subcommand)]
pub enum IngestRulesCommand {
    /// List the rules in the order in which they run
    List {
        /// Print the stored rules as a file for `apply`
        #[arg(long)]
        yaml: bool,
    },
    /// Preview the rules of a file on stored data, and store them; a rule replaces the stored one with its name
    Apply(ApplyIngestRulesOptions),
    /// Remove a stored rule
    Remove {
        /// Name of the rule
        name: String,
    },
}

/// `trefoil ingest-rules apply`
#[derive(Debug, ClapArgs)]
pub struct ApplyIngestRulesOptions {
    /// YAML file with one rule, or with a list in `rules`
    pub file: PathBuf,
    /// Remove the stored rules that the file lacks, and take the file's order
    #[arg(long)]
    pub prune: bool,
    /// Store a rule although it gives different series the same labels
    #[arg(long)]
    pub allow_collisions: bool,
    /// Age of the oldest data that the preview reads
    #[arg(long, default_value = "24h", value_name = "DURATION")]
    pub since: String,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub approval: ApprovalOptions,
}

/// `trefoil pins`
#[derive(Debug, Subcommand)]
pub enum PinsCommand {
    /// List the pins, and the space that they use
    List,
    /// Pin the data of a time range
    Add(Box<AddPinOptions>),
    /// Remove a pin, so that retention applies to its data again
    Remove {
        /// ID of the pin
        id: String,
    },
}

/// `trefoil retention`
#[derive(Clone, Debug, Subcommand)]
pub enum RetentionCommand {
    /// Store a retention after a preview of its deletions: `trefoil retention set '{logs: 30d, total: 200GB}'`
    Set(Box<SetRetentionOptions>),
}

/// `trefoil retention set`
#[derive(Clone, Debug, ClapArgs)]
pub struct SetRetentionOptions {
    /// A value of the key `retention`; the limits that it does not name stay
    pub value: String,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub approval: ApprovalOptions,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub connection: ConnectionOptions,
}

/// `trefoil sessions`
#[derive(Debug, Subcommand)]
pub enum SessionsCommand {
    /// List the sessions and personal tokens of all people
    List,
    /// End all sessions and personal tokens of a person
    End {
        /// ID of the person, as `trefoil sessions list` prints it
        person: String,
    },
}

/// `trefoil pins add`
#[derive(Debug, ClapArgs)]
#[command(group(ArgGroup::new("subject").multiple(true).required(true).args(["service", "trace_id", "logs", "metrics", "traces"])))]
pub struct AddPinOptions {
    /// Service whose logs, metrics and traces are pinned; can be repeated
    #[arg(long, value_name = "NAME")]
    pub service: Vec<String>,
    /// Trace that is pinned as a whole; can be repeated
    #[arg(long, value_name = "ID")]
    pub trace_id: Vec<String>,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub selections: SelectionOptions,
    #[command(flatten)]
    #[allow(missing_docs)]
    pub time_range: TimeRangeOptions,
    /// Reason for the pin
    #[arg(long, default_value = "", hide_default_value = true)]
    pub note: String,
    /// Time after which the pin expires, such as `90d` [default: the limit max_pin_age]
    #[arg(long, value_name = "DURATION")]
    pub expires: Option<String>,
    /// Show the size of the pin, and store nothing
    #[arg(long)]
    pub dry_run: bool,
}
