//! The deployment that came shortly before a failure.

use super::FailureTimes;
use super::versions::{VersionChange, VersionHistory};
use crate::engines::{Engines, Scope};
use base::Result;
use base::unit::{HOUR_NS, MINUTE_NS};
use model::{BoxFuture, MatchOp, Matcher, TimeRange};

pub use diagnosis_reader::version_labels::{EVENT, EVENT_LABEL, SOURCES, VERSION_LABEL};

/// Time before a failure in which a deployment may have caused it, and after it, because nobody sees the first failures.
const BEFORE_NS: i64 = 15 * MINUTE_NS;
const AFTER_NS: i64 = 3 * MINUTE_NS;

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
