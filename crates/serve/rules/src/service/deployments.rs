//! Versions of services, as spans, lines and metrics have them in their labels, whose times the indexes know.

use super::FailureTimes;
use super::versions::{VersionChange, VersionHistory};
use crate::engines::{Engines, Scope};
use base::Result;
use base::unit::{HOUR_NS, MINUTE_NS};
use model::{BoxFuture, MatchOp, Matcher, Signal, StreamStats, TimeRange};

/// Label that tells lines about deployments from others, and its value.
pub const EVENT_LABEL: &str = "event";
pub const EVENT: &str = "deployment";

/// Label of lines with the version.
pub const VERSION_LABEL: &str = "service_version";

/// Time before a failure in which a deployment may have caused it, and after it, because nobody sees the first failures.
const BEFORE_NS: i64 = 15 * MINUTE_NS;
const AFTER_NS: i64 = 3 * MINUTE_NS;

/// Labels of a signal that name a service and its version.
#[derive(Debug)]
pub struct Source {
    pub signal: Signal,
    service: &'static str,
    version: &'static str,
    /// Names of the metrics that have these labels, as a regular expression.
    metrics: Option<&'static str>,
}

pub const SOURCES: [Source; 4] = [
    Source {
        signal: Signal::Span,
        service: "resource.service.name",
        version: "resource.service.version",
        metrics: None,
    },
    Source { signal: Signal::Line, service: "service_name", version: VERSION_LABEL, metrics: None },
    Source { signal: Signal::Sample, service: "job", version: VERSION_LABEL, metrics: Some("target_info") },
    Source { signal: Signal::Sample, service: "job", version: "version", metrics: Some(".+_build_info") },
];

impl Source {
    /// Conditions on the streams that name a version.
    ///
    /// # Errors
    /// None: the expressions are valid.
    pub fn matchers(&self) -> Result<Vec<Matcher>> {
        let mut matchers = vec![Matcher::new(self.version, MatchOp::Regex, ".+")?];
        if let Some(metrics) = self.metrics {
            matchers.push(Matcher::new("__name__", MatchOp::Regex, metrics)?);
        }
        Ok(matchers)
    }

    /// Adds the times of a stream to `history`.
    pub fn add(&self, stats: &StreamStats, history: &mut VersionHistory) {
        let labels = &stats.stream.labels;
        // Reported deployments are lines with a version, too, but do not say how long it runs.
        if labels.get(EVENT_LABEL) == Some(EVENT) {
            return;
        }
        // The job of OpenTelemetry's metrics begins with the namespace.
        let service = labels.get(self.service).unwrap_or_default().rsplit('/').next().unwrap_or_default();
        let version = labels.get(self.version).unwrap_or_default();
        if !service.is_empty() {
            stats.runs.iter().for_each(|run| history.add(service, version, run.min_ns, run.max_ns));
        }
    }
}

/// The newest deployment of `service` that may have caused its failure.
///
/// # Errors
/// Errors of the stores.
pub fn near<'a>(
    engines: &'a Engines,
    scope: &'a Scope,
    service: &'a str,
    FailureTimes { since_ns, until_ns }: FailureTimes,
) -> BoxFuture<'a, Result<Option<VersionChange>>> {
    Box::pin(async move {
        let (first_ns, last_ns) = (since_ns - BEFORE_NS, until_ns.min(since_ns + AFTER_NS));
        let range = TimeRange::new(first_ns - HOUR_NS, last_ns.saturating_add(1));
        let (mut history, mut reported) = (VersionHistory::default(), None);
        for source in &SOURCES {
            let mut matchers = source.matchers()?;
            if source.metrics.is_none() {
                matchers.push(Matcher::new(source.service, MatchOp::Equal, service)?);
            }
            for stats in engines.streams(scope, source.signal, range, &matchers).await? {
                source.add(&stats, &mut history);
                let labels = &stats.stream.labels;
                if labels.get(EVENT_LABEL) == Some(EVENT) {
                    let newest_ns =
                        stats.runs.iter().map(|run| run.max_ns).filter(|ns| *ns >= first_ns).max();
                    let version = labels.get(VERSION_LABEL).unwrap_or_default();
                    reported = reported.max(newest_ns.map(|at_ns| (at_ns, version.to_owned())));
                }
            }
        }
        let changes = history.changes(first_ns).into_iter().filter(|change| change.service == service);
        let observed = changes.filter(|change| change.at_ns <= last_ns).max_by_key(|change| change.at_ns);
        Ok(observed.or_else(|| {
            let (at_ns, version) = reported?;
            Some(VersionChange { service: service.to_owned(), version, previous: String::new(), at_ns })
        }))
    })
}
