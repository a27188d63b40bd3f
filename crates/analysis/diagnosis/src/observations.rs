//! The input of a diagnosis: what the stores hold about a time range and the time before it.

use crate::report::Query;
use std::collections::BTreeMap;
use std::sync::Arc;

/// A name or short text; empty if unknown. Equal names share one allocation.
pub type Name = Arc<str>;

/// One value for each step of the [`Grid`]. Counts are 0 in a step without data, and other values are NaN.
pub type Series = Vec<f64>;

/// Steps of equal length. Step `i` covers `[start_ns + i * step_ns, start_ns + (i + 1) * step_ns)`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Grid {
    pub start_ns: i64,
    pub step_ns: i64,
    pub steps: usize,
}

impl Grid {
    /// Start of the step `step`.
    pub fn start_of(self, step: usize) -> i64 {
        self.start_ns.saturating_add(self.step_ns.saturating_mul(step as i64))
    }

    /// The step that contains `ts_ns`.
    #[inline]
    pub fn step_of(self, ts_ns: i64) -> Option<usize> {
        let step = usize::try_from(ts_ns.checked_sub(self.start_ns)?.div_euclid(self.step_ns)).ok()?;
        (step < self.steps).then_some(step)
    }
}

/// Everything that a diagnosis reads.
#[derive(Clone, Debug, Default)]
pub struct Observations {
    /// Covers the range and the baseline before it, and its last step has the end of the range. Data may begin later than the grid.
    pub grid: Grid,
    /// Start of the range. Problems that ended before it are not reported.
    pub range_start_ns: i64,
    /// Time before the end of the grid for which data may still arrive. It is 0 for a range in the past.
    pub unsettled_ns: i64,
    /// Spans in any order. The list is complete if `aggregates` is `None` or counts only services without spans, and is otherwise
    /// a sample that may be empty.
    pub spans: Vec<Span>,
    /// Counts of all requests, if there are too many spans to read or requests are known only from metrics.
    pub aggregates: Option<Aggregates>,
    /// The data around the same time a day and a week before, the newest first.
    pub earlier: Vec<Observations>,
    /// Whether only `logs` was read. That is cheap enough for a longer part of an earlier day.
    pub has_only_volumes: bool,
    /// Whether some data was left out, so that a service without any may still have sent it.
    pub is_incomplete: bool,
    /// The cluster and the environment of each service. Either may be empty.
    pub environments: BTreeMap<Name, [Name; 2]>,
    pub logs: Vec<LogVolume>,
    pub messages: Vec<Message>,
    pub measures: Vec<Measure>,
    /// The processes of every service that reports an instance in any signal.
    pub instances: Vec<Instance>,
    pub deployments: Vec<Deployment>,
    pub own_changes: Vec<crate::own_changes::OwnChange>,
    /// Findings that users have marked as expected, by [`crate::Finding::id`].
    pub expected: Vec<String>,
    /// Sentences about data that was sampled or could not be read.
    pub notes: Vec<String>,
    /// Selectors for services whose name alone does not select their data, such as `api (staging)`.
    pub selectors: BTreeMap<Name, Selectors>,
    /// For each database and called host, a TraceQL condition that selects the spans calling it.
    pub call_conditions: BTreeMap<Name, String>,
}

/// The query fragments that select the data of a service.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize)]
pub struct Selectors {
    /// A LogQL stream selector.
    pub lines: String,
    /// A TraceQL condition, without braces.
    pub spans: String,
}

/// The process that sent some data.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Source {
    pub service: Name,
    /// Pod, host or instance id.
    pub instance: Name,
    pub version: Name,
    /// Further attributes that tell instances apart, such as `cloud.availability_zone` or `k8s.node.name`.
    pub attributes: Vec<(Name, Name)>,
}

/// OpenTelemetry's kinds of spans.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum SpanKind {
    #[default]
    Internal,
    Server,
    Client,
    Producer,
    Consumer,
}

/// The kind of peer that a call goes to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum PeerKind {
    /// Another service or an outside host.
    #[default]
    Service,
    Database,
    Queue,
}

/// The number of spans for which a sampled span stands. It is above 0, and 1 by default.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Weight(pub f64);

impl Default for Weight {
    fn default() -> Self {
        Self(1.0)
    }
}

/// A span, with the fields that a diagnosis needs.
#[derive(Clone, Debug, Default)]
pub struct Span {
    pub trace_id: u128,
    pub span_id: u64,
    /// The parent span id; 0 for a root. For a consumer without a parent, this is the span id of its first link, and `trace_id` is the
    /// trace id of that link.
    pub parent_id: u64,
    pub source: Arc<Source>,
    /// Name of the operation.
    pub name: Name,
    pub kind: SpanKind,
    pub start_ns: i64,
    pub duration_ns: i64,
    pub is_failed: bool,
    /// Whether the span failed according to its HTTP status only, without an error status.
    pub lacks_error_status: bool,
    /// Whether the span has a 4xx status. An incoming request with such a status has not failed, but an outgoing call may have.
    pub is_rejected: bool,
    pub weight: Weight,
    /// Exception or status message.
    pub error: Option<Name>,
    /// The statement of a database call, without its values. Fast calls can omit it.
    pub statement: Option<Name>,
    /// The database, queue or host named in the attributes of a client, producer or consumer span.
    pub peer: Option<(PeerKind, Name)>,
    /// Attributes by which failed or slow requests may differ from others, such as `customer.id`.
    pub attributes: Arc<[(Name, Name)]>,
}

/// Request and call counts taken from metrics.
#[derive(Clone, Debug, Default)]
pub struct Aggregates {
    pub requests: Vec<Requests>,
    pub calls: Vec<Calls>,
}

/// The name under which a service's less busy operations are counted together.
pub const OTHER_OPERATIONS: &str = "other operations";

/// The requests and messages that a service has handled.
#[derive(Clone, Debug, Default)]
pub struct Requests {
    pub service: Name,
    /// Empty for all operations together. A service has either that one entry or one for each operation.
    pub operation: Name,
    pub count: Series,
    pub failed: Series,
    /// Requests with a status of 4xx. It may be empty.
    pub rejected: Series,
    /// Sum of the durations; NaN if durations are unknown.
    pub seconds: Series,
    /// The p95 duration; NaN for steps in which it was not read.
    pub p95_seconds: Series,
    pub queries: Queries,
    /// The queries for all operations of the service together. They may be empty if the service has only one operation.
    pub service_queries: Queries,
}

/// Queries that show requests or calls which were not counted from spans or span metrics.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Queries {
    /// Selects the failures, for example the access log lines with a 5xx status.
    pub failures: Option<Query>,
    pub rejections: Option<Query>,
    pub durations: Option<Query>,
}

impl Queries {
    pub fn is_empty(&self) -> bool {
        self.failures.is_none() && self.durations.is_none()
    }
}

/// One process of a service, with its location and its part of the service's data.
#[derive(Clone, Debug, Default)]
pub struct Instance {
    pub service: Name,
    /// Pod, host or instance id, as in [`Source::instance`] and [`Measure::instance`].
    pub name: Name,
    /// The node or host on which it runs, as in [`Measure::instance`] of that host's measures.
    pub node: Name,
    pub zone: Name,
    /// The requests of all operations together, if metrics or logs count them by instance. Spans name their own source.
    pub requests: Option<Requests>,
    pub logs: Option<LogVolume>,
}

/// The calls along one edge of the service graph.
#[derive(Clone, Debug, Default)]
pub struct Calls {
    pub client: Name,
    pub server: Name,
    pub kind: PeerKind,
    /// Whether the far end sent no spans for these calls, so that `server` comes from the client's attributes.
    pub is_unanswered: bool,
    /// Whether the counts come from a client library. A library sees only one protocol, so the client may make other calls too.
    pub is_partial: bool,
    pub count: Series,
    pub failed: Series,
    /// Sums of the durations that each side measured.
    pub client_seconds: Series,
    pub server_seconds: Series,
    pub queries: Queries,
}

/// The log line counts of a service.
#[derive(Clone, Debug, Default)]
pub struct LogVolume {
    pub service: Name,
    pub lines: Series,
    pub errors: Series,
    /// The part of `errors` that only records requests whose failures are counted as such. It may be empty.
    pub failed_requests: Series,
}

/// Severity of a [`Message`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Level {
    Info,
    Warning,
    #[default]
    Error,
}

/// A log pattern or a group of exceptions of a service.
#[derive(Clone, Debug, Default)]
pub struct Message {
    pub service: Name,
    pub level: Level,
    pub is_exception: bool,
    /// An example without time, level, logger and ids. An exception begins with its type.
    pub text: String,
    pub count: Series,
    /// The most frequent texts with their counts, if the lines differ in more than their values.
    pub wordings: Vec<(String, Series)>,
    /// The instance that wrote nearly all lines of this message, if the service has other instances too.
    pub writer: Option<Name>,
    /// Equal for the same error in all services and on all days; 0 if it is unknown.
    pub fingerprint: u64,
    /// The dependency that the text blames, if it names one.
    pub dependency: Option<Dependency>,
    /// Whether the message reports a client's mistake, such as a request for a missing file, whatever its level.
    pub is_client_error: bool,
    /// Whether this is the last message of a process: an uncaught exception, a panic or a fatal error.
    pub is_crash: bool,
    /// Some of the traces in which it occurred.
    pub trace_ids: Vec<u128>,
    /// A query that finds the lines of this message.
    pub query: Option<Query>,
}

/// Something that a service needs, as an error message names it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Dependency {
    /// DNS resolution. The field is the name that could not be resolved, and may be empty.
    Dns(Name),
    Peer {
        kind: PeerKind,
        /// Host name or address, without the port. It is empty if only the product is known.
        host: Name,
        port: Option<u16>,
        /// The product that the client library or the port suggests, in lower case: `postgresql`, `mysql`, `redis`. It may be empty.
        product: Name,
    },
}

/// The quantity of a [`Measure`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum MeasureKind {
    CpuCores,
    MemoryBytes,
    /// The used share of a limit, from 0 to 1: of a disk, a pool, a memory limit, or of CPU periods that were throttled.
    Saturation,
    /// Restarts in each step.
    Restarts,
    /// OOM kills in each step.
    OomKills,
    /// Messages that wait for a consumer. `service` is the consumer group.
    QueueLag,
    /// 1 while a scrape target answers, otherwise 0.
    Up,
    /// 1 while the monitored system itself works, otherwise 0. Examples are a database that its exporter can reach, and the target of a
    /// probe.
    Availability,
    /// The number of faults of the kind that the title names, such as "failed jobs" or "unavailable replicas".
    Faults,
    /// Events in each step that are rare in a healthy system, such as "deadlocks" or "rejected connections".
    Errors,
    /// Any other gauge that grows under load.
    #[default]
    Other,
}

/// One series of a metric about a pod, a host or a queue.
#[derive(Clone, Debug, Default)]
pub struct Measure {
    pub kind: MeasureKind,
    /// A human-readable name, such as "CPU usage" or "disk /var".
    pub title: Name,
    /// Service, workload or job.
    pub service: Name,
    /// Pod, host or topic.
    pub instance: Name,
    /// Whether `instance` is a node or host, which services share.
    pub is_of_host: bool,
    /// The product whose state it measures, as in [`Dependency::Peer`]. It may be empty.
    pub product: Name,
    pub values: Series,
    pub query: Option<Query>,
}

/// A switch of a service to a different version.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Deployment {
    /// Display name of the service.
    pub service: String,
    pub version: String,
    /// The version that had most recently begun before this one.
    pub previous: String,
    pub at_ns: i64,
}
