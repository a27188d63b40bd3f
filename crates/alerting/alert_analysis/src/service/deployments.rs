//! Finds the deployment that came shortly before a failure.
//!
//! `near` reads the version labels of the service's streams into a `VersionHistory`, and takes the newest
//! change of version around the start of the failure. If there is none, it takes the newest explicit
//! deployment event. Services with the same name in other namespaces, clusters or environments are left out.

use super::namesakes::Services;
use super::versions::{VersionChange, VersionHistory};
use super::{FailureTimes, Service};
use base::Result;
use base::unit::{HOUR_NS, MINUTE_NS};
use model::service::Place;
use model::{BoxFuture, MatchOp, Matcher, TimeRange};
use rules::engines::{Engines, Scope};

pub use diagnosis_reader::version_labels::{EVENT, EVENT_LABEL, SOURCES, VERSION_LABEL};

/// Time before and after the start of a failure in which a deployment may have caused it. A later deployment counts too, because
/// the first failures go unnoticed.
const BEFORE_NS: i64 = 15 * MINUTE_NS;
const AFTER_NS: i64 = 3 * MINUTE_NS;

/// The newest deployment of `service` that may have caused its failure.
///
/// # Errors
/// Errors of the stores.
pub fn near<'a>(
    engines: &'a Engines,
    scope: &'a Scope,
    service: &'a Service,
    FailureTimes { since_ns, until_ns }: FailureTimes,
) -> BoxFuture<'a, Result<Option<VersionChange>>> {
    Box::pin(async move {
        let first_ns = since_ns - BEFORE_NS;
        let last_ns = until_ns.min(since_ns + AFTER_NS);
        let range = TimeRange::new(first_ns - HOUR_NS, last_ns.saturating_add(1));
        let name = &service.id.name;
        let mut seen = service.namesakes.sightings().clone();
        // `reports` collects the explicit deployment events as (time, version, location).
        let mut history = VersionHistory::default();
        let mut reports = Vec::new();
        for source in &SOURCES {
            let mut matchers = source.matchers()?;
            if source.metrics.is_none() {
                matchers.push(Matcher::new(source.service, MatchOp::Equal, name)?);
            }
            for stats in engines.streams(scope, source.signal, range, &matchers).await? {
                let labels = &stats.stream.labels;
                let sender = source.service_of(stats.stream.labels.as_ref());
                if sender.name != *name {
                    continue;
                }
                // Metrics and older data may reveal further services with the same name.
                seen.add_place(sender.place.clone());
                source.add(&stats, &mut history);
                let newest_ns = stats.runs.iter().map(|run| run.max_ns).filter(|ns| *ns >= first_ns).max();
                if let Some(at_ns) = newest_ns.filter(|_| labels.get(EVENT_LABEL) == Some(EVENT)) {
                    reports.push((
                        at_ns,
                        labels.get(VERSION_LABEL).unwrap_or_default().to_owned(),
                        sender.place,
                    ));
                }
            }
        }
        let known = Services::new([(name.clone(), seen)].into());
        let Some(namesakes) = known.named(name) else { return Ok(None) };
        let is_own = |place: &Place| {
            if service.is_single {
                namesakes
                    .service_at(&service.id.place)
                    .is_some_and(|own| namesakes.service_at(place) == Some(own))
            } else {
                namesakes.may_belong(place, &service.id.place)
            }
        };
        let changes = history.changes(&known, first_ns).into_iter();
        let changes = changes
            .filter(|change| change.at_ns <= last_ns && is_own(&known.identity(&change.service).place));
        Ok(changes.max_by_key(|change| change.at_ns).or_else(|| {
            let (at_ns, version, place) = reports.into_iter().filter(|(.., place)| is_own(place)).max()?;
            let service = namesakes.display_name(&place).to_owned();
            Some(VersionChange { service, version, previous: String::new(), at_ns })
        }))
    })
}
