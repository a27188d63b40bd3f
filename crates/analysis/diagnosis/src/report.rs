//! The result of a diagnosis. Its JSON is the answer of `/trefoil/api/v1/findings`; NaN becomes `null` there.

use serde::{Deserialize, Serialize};

/// Findings and the state of all services.
#[derive(Clone, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    /// Ranked: by section, and within it by strength and onset.
    pub findings: Vec<Finding>,
    pub services: Vec<ServiceSummary>,
    /// Time that [`Trend::recent`] covers: five minutes rounded up to whole steps, or all data if there is less.
    pub recent_seconds: f64,
    /// Sentences about data that was sampled, missing or too short for a baseline.
    pub notes: Vec<String>,
    /// The kinds of data that services or the whole system do not have.
    pub unexamined: Vec<crate::data_gap::DataGap>,
}

/// One problem with its probable cause. Services that only feel its effects are in `affected`.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Finding {
    /// An id that is the same for every occurrence of this problem, whatever the time range.
    pub id: String,
    /// The service, database or outside host that is the cause. Empty if the finding is about the whole system.
    pub service: String,
    pub kind: Kind,
    pub state: State,
    pub section: Section,
    /// The cause and what is wrong with it, in a few words.
    pub headline: String,
    /// The measured harm, as one sentence. It has no time of day, because readers have their own time zones.
    pub summary: String,
    pub cause: Cause,
    pub confidence: Confidence,
    /// Strength of the evidence. It is comparable only within one report.
    pub score: f64,
    /// Start of the latest occurrence.
    pub start_ms: i64,
    /// End of the latest occurrence; `None` while it is ongoing.
    pub end_ms: Option<i64>,
    /// Number of occurrences in the range.
    pub occurrences: u32,
    pub is_expected: bool,
    pub affected: Vec<String>,
    /// Other possible causes, the likeliest first.
    pub candidates: Vec<String>,
    /// The id of a finding that probably describes the same incident. The two are not merged, because only their timing links them.
    pub part_of: Option<String>,
    pub evidence: Vec<Evidence>,
    pub chart: Chart,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// Requests fail.
    #[default]
    Errors,
    /// The service's own work is slow.
    Latency,
    /// Calls take much longer for the client than for the server.
    Network,
    /// Calls do not arrive.
    Unreachable,
    /// The service sends more calls for each of its requests.
    Retries,
    /// Messages wait for their consumer.
    QueueLag,
    Restarts,
    OomKills,
    /// CPU, memory, a disk or a pool.
    Saturation,
    TrafficDrop,
    TrafficSurge,
    /// No data arrives.
    Silence,
    /// A new or more frequent exception or log pattern.
    NewErrors,
    /// An operation has vanished from the traces that had it.
    MissingOperation,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    Ongoing,
    Ended,
}

/// Heading under which a finding is shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Section {
    /// Ongoing incidents.
    Now,
    /// Incidents that have ended.
    Earlier,
    /// Changes without a visible effect, and findings that are expected.
    WorthALook,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Confidence {
    Strong,
    /// The evidence is thin, or fits one of the other candidates about equally well.
    Weak,
}

/// The statement about the cause of a finding.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Cause {
    pub basis: Basis,
    pub text: String,
    /// The sentence about what is wrong with the finding's service, unless the summary is that sentence.
    pub sign: Option<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Basis {
    Traced,
    Named,
    /// The cause is down or exhausted, or the problem is confined to it.
    Measured,
    /// A change in Trefoil itself keeps the data from arriving.
    OwnChange,
    /// The first candidate has a problem that began at the same time.
    Simultaneous,
    #[default]
    Unknown,
}

/// One fact behind a finding.
#[derive(Clone, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Evidence {
    /// One sentence without a time of day.
    pub text: String,
    /// Time of an event, such as a deployment, or of a fact from before the latest occurrence.
    pub time_ms: Option<i64>,
    pub query: Option<Query>,
    /// The time that the sentence is about.
    pub start_ms: Option<i64>,
    pub end_ms: Option<i64>,
    /// The number of lines or traces that the query finds in that time, if the sentence rests on a count.
    pub count: Option<u64>,
    /// An example, in hexadecimal.
    pub trace_id: Option<String>,
}

/// A query that shows the data behind a fact.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Query {
    pub language: Language,
    pub text: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Language {
    Logql,
    Promql,
    Traceql,
}

/// The series that shows a finding best.
#[derive(Clone, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Chart {
    pub title: String,
    pub unit: Unit,
    pub start_ms: i64,
    pub step_ms: i64,
    pub values: Vec<f64>,
    /// The usual value.
    pub baseline: Option<f64>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Unit {
    /// From 0 to 1.
    Share,
    Seconds,
    PerSecond,
    Bytes,
    Cores,
    #[default]
    Number,
}

/// A row of the table of services.
#[derive(Clone, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ServiceSummary {
    pub name: String,
    pub has_spans: bool,
    /// Set if its requests were counted from its logs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub access_log: Option<AccessLogQueries>,
    pub requests_per_second: Trend,
    pub failed_share: Trend,
    pub p95_seconds: Trend,
    pub lines_per_second: Trend,
    pub error_line_share: Trend,
}

/// LogQL for the lines behind the figures of a service whose requests were counted from its logs.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct AccessLogQueries {
    pub failed_requests: String,
    pub error_lines: String,
}

/// One metric of a service over time. It is empty if the service has no such data.
#[derive(Clone, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Trend {
    /// The value over the last [`Report::recent_seconds`] of the range. The rates of a newer service cover
    /// only the time since its start.
    pub recent: Option<f64>,
    /// At most 60 evenly spaced values over the range.
    pub values: Vec<f64>,
}
