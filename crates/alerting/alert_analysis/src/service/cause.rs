//! Runs the diagnosis for an alert, and selects the findings about the alert's service. They supply a
//! sentence that explains the alert, and the other services that cause it.

use super::graph::ServiceGraph;
use super::namesakes::Services;
use super::{Service, found};
use crate::Analyzer;
use base::Error;
use diagnosis::report::{Confidence, Finding, Kind, Language, Section, State};
use diagnosis_reader::Diagnosis;
use error_groups::{CacheAccess, Question};
use model::service::ServiceId;
use model::{BoxFuture, TimeRange};
use rules::analysis::Evaluation;
use std::sync::Arc;
use tokio::time::{Instant, timeout_at};

/// Time before an alert that is diagnosed. The reader adds a baseline before it.
const RANGE_NS: i64 = super::WINDOW_NS;

/// Approximate memory use of one finding with its chart and evidence, and of the names and locations of one
/// service.
const FINDING_BYTES: usize = 8 << 10;
const SERVICE_BYTES: usize = 512;

/// Kinds of findings which show that a service is itself the cause of its failure.
const OWN_FAILURES: [Kind; 3] = [Kind::Errors, Kind::OomKills, Kind::Restarts];

/// The ongoing findings of a diagnosis, the most important first.
#[derive(Clone, Debug, Default)]
pub struct OngoingFindings {
    findings: Arc<[Finding]>,
    /// Resolves the service names in `findings`.
    services: Arc<Services>,
}

impl Analyzer {
    /// The findings for `evaluation`. There are none if the diagnosis fails, or does not end before `deadline`.
    pub(crate) async fn ongoing_findings(
        &self,
        evaluation: &Evaluation,
        deadline: Instant,
    ) -> OngoingFindings {
        let Evaluation { engines, scope, .. } = evaluation;
        let now_ns = evaluation.data_ns;
        let range = TimeRange::new(now_ns - RANGE_NS, now_ns);
        // A failed diagnosis is shared as an empty result, so that the waiting rules do not each repeat it.
        let compute: BoxFuture<'_, base::Result<_>> = Box::pin(async {
            let Diagnosis { report, services, .. } =
                found("diagnosis", timeout_at(deadline, self.diagnose(engines, scope, range)).await);
            let bytes = report.findings.len() * FINDING_BYTES + report.services.len() * SERVICE_BYTES;
            Ok((OngoingFindings::new(report.findings, services), bytes))
        });
        let shared = async {
            let Some(cache) = self.cache.clone() else { return Ok(compute.await?.0) };
            let view =
                serde_json::to_string(engines.policy()).map_err(|error| Error::bug(error.to_string()))?;
            let tenants = scope.tenants.clone();
            let memory = engines.budget(&engines.limits(scope));
            let parameters = format!("rules of {}", evaluation.group.key.tenant);
            let question = Question { tenants, parameters, range, now_ns, memory, is_of_rules: true };
            // `is_complete` is always true, because a rule's read fails if data is missing.
            let access = CacheAccess { cache, view: view.into(), is_complete: Arc::new(|| true) };
            access.share(question, compute).await
        };
        found("diagnosis", timeout_at(deadline, shared).await)
    }
}

impl OngoingFindings {
    fn new(findings: Vec<Finding>, services: Arc<Services>) -> Self {
        Self {
            findings: findings.into_iter().filter(|finding| finding.state == State::Ongoing).collect(),
            services,
        }
    }

    /// Returns the first finding in which `service` is the cause or is affected, and the service's name in that finding. A
    /// finding with another cause is skipped if it also involves a different service of the same name, because its text may quote
    /// that service.
    fn first_about<'a>(&'a self, service: &'a Service) -> Option<(&'a Finding, &'a str)> {
        let own = service.name_among(&self.services)?;
        let is_namesake = |name: &String| name != own && self.services.plain_name(name) == service.id.name;
        let has_namesake =
            |finding: &Finding| finding.affected.iter().chain([&finding.service]).any(is_namesake);
        let is_about =
            |finding: &&Finding| finding.service == own || (involves(finding, own) && !has_namesake(finding));
        Some((self.findings.iter().find(is_about)?, own))
    }

    /// The summary of the first finding in which `service` is the cause or affected.
    pub fn sentence(&self, service: &Service) -> Option<String> {
        let (finding, service) = self.first_about(service)?;
        let cause = &finding.service;
        let mut summary = finding.summary.clone();
        if let Some(sign) = &finding.cause.sign {
            summary = format!("{summary} {sign}");
        }
        let doubt = if finding.confidence == Confidence::Weak { "may be" } else { "is" };
        let mark = if finding.is_expected { " This is marked as expected." } else { "" };
        Some(if cause == service || cause.is_empty() {
            format!("{summary}{mark}")
        } else {
            format!("{service} {doubt} affected by {cause}: {summary}{mark}")
        })
    }

    /// The PromQL queries for the series behind [`Self::sentence`].
    pub fn metric_queries<'a>(&'a self, service: &'a Service) -> Vec<&'a str> {
        let facts = self.first_about(service).into_iter().flat_map(|(finding, _)| &finding.evidence);
        let queries = facts.filter_map(|fact| fact.query.as_ref());
        queries.filter(|query| query.language == Language::Promql).map(|query| query.text.as_str()).collect()
    }

    /// The other service whose finding [`Self::sentence`] quotes.
    pub fn quoted_cause(&self, service: &Service) -> Option<ServiceId> {
        let (finding, own) = self.first_about(service)?;
        (finding.service != own && !finding.service.is_empty())
            .then(|| self.services.identity(&finding.service))
    }

    /// Returns the services that the evidence about `service` names as causes: the cause in [`Self::sentence`], and the results
    /// of [`Self::causes_of`].
    pub fn named_causes(&self, service: &Service, graph: &ServiceGraph) -> Vec<ServiceId> {
        let of_graph =
            self.causes_of(service, graph).into_iter().map(|name| graph.services().identity(&name));
        of_graph.chain(self.quoted_cause(service)).collect()
    }

    /// Whether [`Self::sentence`] is about the failed requests of `service` itself.
    pub fn has_failed_share(&self, service: &Service) -> bool {
        self.first_about(service)
            .is_some_and(|(finding, own)| finding.service == own && finding.kind == Kind::Errors)
    }

    /// Returns the services that make `service` fail, nearest first, named as in `graph`.
    ///
    /// The candidates are the direct and indirect callees whose failed requests in `graph` explain those of
    /// `service`. No other service is returned, or unrelated failures of `service` would be hidden. The
    /// diagnosis then narrows the candidates:
    ///
    /// - If it finds errors, OOM kills or restarts in `service` itself, there is no other cause.
    /// - If some candidates share a finding with `service`, as its cause or as affected services, only those
    ///   are kept.
    /// - Otherwise all candidates are kept. The diagnosis needs a baseline and some minutes of failures,
    ///   whereas an alert may fire at once.
    pub fn causes_of(&self, service: &Service, graph: &ServiceGraph) -> Vec<String> {
        let Some(caller) = service.name_among(graph.services()) else { return Vec::new() };
        let mut callees = graph.failing_callees(caller);
        let Some(service) = service.name_among(&self.services) else { return callees };
        // A finding that is marked as expected is hidden from users, but still counts when causes are determined.
        let incidents =
            || self.findings.iter().filter(|finding| finding.section == Section::Now || finding.is_expected);
        if incidents().any(|finding| finding.service == service && OWN_FAILURES.contains(&finding.kind)) {
            return Vec::new();
        }
        let is_blamed = |callee: &String| {
            let callee = graph.services().identity(callee);
            let callee = self.services.display_name(&callee);
            incidents().any(|one| one.service != service && involves(one, service) && involves(one, callee))
        };
        if callees.iter().any(is_blamed) {
            callees.retain(is_blamed);
        }
        callees
    }
}

fn involves(finding: &Finding, service: &str) -> bool {
    finding.service == service || finding.affected.iter().any(|affected| affected == service)
}

#[cfg(test)]
mod tests;
