//! Span metrics, under the names of Tempo's metrics-generator, on which dashboards and Grafana's service
//! graph depend.
//!
//! ```text
//! stored spans ─▶ SpanMetrics::observe ─▶ SeriesTable ─▶ every 15 s ─▶ metrics of the same tenant
//!                       ├─▶ ServiceGraph ─────┘                 ▲
//!                       └─▶ LateCounts ─────────────────────────┘
//! ```
//!
//! In a cluster, the client span and the server span of a request may arrive at different nodes. Spans
//! without a counterpart are forwarded to the node that pairs the spans of their trace ([`MeetingPlaces`]).
//!
//! Every stored span counts with its sampling weight when its push is acknowledged, so rates stay true whatever
//! is deleted later. Memory is bounded
//! by a number of series and a number of unpaired spans for each tenant. Between two collections, a journal on the local disk
//! keeps the counts for the next start. `docs/internals/design/ingest.md` has the reasons.

mod access_labels;
mod attributes;
mod crash_mark;
mod graph;
mod journal;
mod journal_format;
mod limit_watch;
mod meeting;
mod moving_spans;
mod overflow;
mod repeats;
mod series;
mod service;
mod settings;
mod slo;
mod spans;
mod tenant;

pub use access_labels::AccessLabels;
pub use limit_watch::ReachedLimit;
pub use meeting::MeetingPlaces;
pub use service::SpanMetrics;

/// Decodes arbitrary bytes as messages from other nodes and as a journal file, to test that corrupt input is handled safely.
pub fn decode_untrusted(bytes: &[u8]) {
    let _ = moving_spans::decode(bytes);
    let _ = repeats::Claim::decode(bytes);
    let _ = journal_format::Content::decode(bytes).map(|content| content.samples());
}

/// Metrics that this crate makes, with their help texts: counters, then histograms without the suffix of their series.
pub const COUNTERS: [(&str, &str); 6] = [
    (slo::REQUESTS, "Requests to a service with an SLO."),
    (slo::BAD_REQUESTS, "Requests that failed, or took more seconds than the label latency says."),
    (
        spans::CALLS,
        "Spans, by service, operation, kind and status. A push that is retried after a restart can count twice.",
    ),
    (spans::SIZE, "Bytes of spans."),
    (graph::REQUESTS, "Requests from one service to another."),
    (graph::FAILED, "Requests from one service to another that failed."),
];

/// See [`COUNTERS`].
pub const HISTOGRAMS: [(&str, &str); 3] = [
    (spans::LATENCY, "Durations of spans in seconds."),
    (graph::SERVER_SECONDS, "Durations of requests in seconds, as the server measured them."),
    (graph::CLIENT_SECONDS, "Durations of requests in seconds, as the client measured them."),
];

/// The names of all series that this crate writes.
pub fn series_names() -> impl Iterator<Item = String> {
    let plain = COUNTERS.into_iter().map(|(name, _)| name).chain([spans::TARGET_INFO]).map(str::to_owned);
    let of_histogram =
        |(name, _): (&str, &str)| ["_bucket", "_count", "_sum"].map(|suffix| format!("{name}{suffix}"));
    plain.chain(HISTOGRAMS.into_iter().flat_map(of_histogram))
}
