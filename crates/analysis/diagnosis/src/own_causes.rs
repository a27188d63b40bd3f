//! Attributes findings about missing data to changes in Trefoil itself, such as a new ingest rule that drops
//! a service's logs.

use crate::observations::{Observations, Requests};
use crate::own_changes::{OwnChange, OwnChangeKind};
use crate::report::{Basis, Cause, Evidence, Finding, Kind, Language, Section};
use crate::thresholds::own_causes::{EARLY_MS_MAX, FAILURE_GROWTH_MAX, LATE_MS_MAX};
use crate::timeline::{first_step, ratio, total};

impl OwnChange {
    /// Whether this change accounts for `finding`: it happened at about the onset, and affects the data in
    /// which the finding was seen. An ingest rule can even explain errors, because dropping the log lines of
    /// successful requests raises the failed share.
    fn explains(&self, finding: &Finding, observations: &Observations) -> bool {
        let at_ms = self.at_ns / 1_000_000;
        let step_ms = observations.grid.step_ns / 1_000_000;
        let is_then = (at_ms - EARLY_MS_MAX - step_ms..=at_ms + LATE_MS_MAX + step_ms)
            .contains(&finding.start_ms)
            || finding.kind == Kind::Silence && onset(finding, observations) == 0 && at_ms < finding.start_ms;
        let is_counted_in_lines = || logged_requests(finding, observations).next().is_some();
        is_then
            && match (finding.kind, self.services.get(finding.service.as_str())) {
                (Kind::Silence, None) => finding.service.is_empty(),
                (Kind::Silence, Some(data)) => {
                    data.has_lines || observations.logs.iter().all(|one| *one.service != *finding.service)
                }
                (Kind::TrafficDrop, Some(data)) if is_seen_in_lines(finding) => data.has_lines,
                (Kind::TrafficDrop, Some(data)) => data.has_requests || is_counted_in_lines(),
                (Kind::MissingOperation, Some(_)) => true,
                (Kind::Errors, Some(data)) => {
                    self.kind == OwnChangeKind::IngestRule
                        && data.has_lines
                        && is_counted_in_lines()
                        && !has_more_failures(finding, observations)
                }
                _ => false,
            }
    }
}

/// Whether the finding's symptom was found in log lines.
fn is_seen_in_lines(finding: &Finding) -> bool {
    let query = finding.evidence.first().and_then(|fact| fact.query.as_ref());
    query.is_some_and(|query| query.language == Language::Logql)
}

/// The requests of the finding's service that were counted in its log.
fn logged_requests<'a>(
    finding: &'a Finding,
    observations: &'a Observations,
) -> impl Iterator<Item = &'a Requests> {
    let all = observations.aggregates.iter().flat_map(|aggregates| &aggregates.requests);
    all.filter(|one| {
        let mut queries = one.queries.failures.iter().chain(&one.queries.durations);
        *one.service == *finding.service && queries.any(|query| query.language == Language::Logql)
    })
}

/// The step in which the finding began.
fn onset(finding: &Finding, observations: &Observations) -> usize {
    let grid = observations.grid;
    let step = (finding.start_ms * 1_000_000 - grid.start_ns) / grid.step_ns.max(1);
    usize::try_from(step).unwrap_or(0).min(grid.steps)
}

/// Whether the number of failures has grown, and not only their share.
fn has_more_failures(finding: &Finding, observations: &Observations) -> bool {
    let onset = onset(finding, observations);
    let end = observations.grid.steps;
    let first = logged_requests(finding, observations).map(|one| first_step(&one.count)).min().unwrap_or(0);
    let [before, since] = [first.min(onset)..onset, onset..end].map(|steps| {
        let failed = logged_requests(finding, observations).map(|one| total(&one.failed, &steps)).sum();
        ratio(failed, steps.len() as f64)
    });
    since > FAILURE_GROWTH_MAX * before
}

/// Whether the finding's service has not logged since the step after the onset.
fn has_stopped_logging(finding: &Finding, observations: &Observations) -> bool {
    let end = observations.grid.steps;
    let since = (onset(finding, observations) + 1).min(end)..end;
    let mut own = observations.logs.iter().filter(|volume| *volume.service == *finding.service);
    own.all(|volume| total(&volume.lines, &since) <= 0.0)
}

/// Adds to each finding the change that coincides with the start of its missing data. Data that an ingest rule drops is not an
/// incident, but data that is lost to a limit or a stopped source is.
pub fn explain(observations: &Observations, findings: &mut [Finding]) {
    for finding in findings.iter_mut() {
        let fitting = observations.own_changes.iter().filter(|change| change.explains(finding, observations));
        // Other changes take precedence over ingest rules, so that an intended loss does not hide an unintended one.
        let order = |change: &&OwnChange| {
            (change.kind == OwnChangeKind::IngestRule, (change.at_ns / 1_000_000).abs_diff(finding.start_ms))
        };
        let Some(change) = fitting.min_by_key(order) else { continue };
        // The first fact is the symptom alone, without a deployment that came at the same time.
        let symptom = finding.evidence.first().map_or(&finding.summary, |fact| &fact.text);
        let when = if onset(finding, observations) == 0 { "before that" } else { "at that time" };
        finding.summary = format!("{}; {when}, {}.", symptom.trim_end_matches('.'), change.text);
        let fact = Evidence {
            text: change.sentence(),
            time_ms: Some(change.at_ns / 1_000_000),
            ..Evidence::default()
        };
        finding.evidence.retain(|fact| fact.text != finding.cause.text);
        change.sentence().trim_end_matches('.').clone_into(&mut finding.headline);
        finding.cause = Cause { basis: Basis::OwnChange, text: change.sentence(), sign: None };
        finding.evidence.insert(finding.evidence.len().min(1), fact);
        // A service that died right after such a rule was saved would look the same.
        let is_doubtful = change.is_partial && has_stopped_logging(finding, observations);
        if change.kind == OwnChangeKind::IngestRule && !is_doubtful {
            finding.section = Section::WorthALook;
        } else if change.kind != OwnChangeKind::IngestRule
            && finding.kind == Kind::Silence
            && !finding.is_expected
        {
            finding.section = if finding.end_ms.is_none() { Section::Now } else { Section::Earlier };
        }
    }
    findings.sort_by_key(|finding| finding.section);
}
