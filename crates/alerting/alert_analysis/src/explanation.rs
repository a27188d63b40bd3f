//! Finds the evidence of alerts that begin to fire, and the other services that cause their failures.
//!
//! `explain` works against a deadline, and leaves out whatever it cannot find in time:
//!
//! - In the first half of the time, it reads the service graph and finds the service of each alert.
//! - It runs at most one diagnosis, which all alerts share.
//! - It searches for the evidence of `SEARCHES_MAX` alerts at a time (`Case::evidence`). If too little time
//!   is left when an alert's turn comes, that alert gets only a note and a link.

use crate::Analyzer;
use crate::evidence::{self, Question};
use crate::service::cause::OngoingFindings;
use crate::service::graph::ServiceGraph;
use crate::service::shared_labels::SharedLabels;
use crate::service::{FailureTimes, Findings, Mention, Service, Subject, found};
use crate::statement::Statement;
use futures_util::{FutureExt as _, StreamExt as _, stream};
use model::service::ServiceId;
use model::{Labels, TimeRange};
use rules::analysis::{Evaluation, Explanation, NO_EVIDENCE, NewAlert};
use rules::evidence_reference::EvidenceReference;
use rules::failure::ServiceFailure;
use rules::group::ParsedRule;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// Number of alerts whose evidence is searched at the same time.
const SEARCHES_MAX: usize = 10;

/// Time that must be left for a search that has had to wait for others.
const SEARCH_TIME_MIN: Duration = Duration::from_secs(1);

/// An alert that is being explained.
struct Case<'a> {
    evaluation: &'a Evaluation,
    alert: &'a NewAlert,
    rule: &'a ParsedRule,
    service: Option<Service>,
    /// `None` for a rule on metrics.
    question: Option<Question>,
}

pub(crate) async fn explain(
    analyzer: &Analyzer,
    evaluation: &Evaluation,
    alerts: &[NewAlert],
    deadline: Instant,
) -> Vec<Explanation> {
    let Evaluation { engines, scope, group, data_ns, .. } = evaluation;
    let mut cases = Vec::from_iter(alerts.iter().map(|alert| {
        let rule = &group.rules[alert.rule];
        let result = alert.result_labels.as_ref();
        let question =
            result.and_then(|result| Question::new(&rule.expression, result, &alert.labels, scope.window_ns));
        Case { evaluation, alert, rule, service: None, question }
    }));
    let halftime = deadline - deadline.duration_since(Instant::now()) / 2;
    let (graph, services) = tokio::join!(
        timeout_at(halftime, ServiceGraph::read(engines, scope, *data_ns)),
        timeout_at(halftime, find_services(&mut cases)),
    );
    let graph = found("calls", graph);
    let () = found("service", services);
    // The number of alerts that get evidence: all of them, or none if evidence is turned off.
    let wanted = if evaluation.evidence_rows > 0 { cases.len() } else { 0 };
    let needs_diagnosis = cases.iter().any(|case| {
        case.single_service().is_some()
            && (wanted > 0 || Statement::of(&case.rule.expression) == Statement::Fails)
    });
    let diagnosis = async {
        if needs_diagnosis {
            analyzer.ongoing_findings(evaluation, deadline).await
        } else {
            OngoingFindings::default()
        }
    };
    let diagnosis = diagnosis.boxed().shared();
    let mut searches = Vec::with_capacity(wanted);
    for (at, case) in cases.iter().enumerate().take(wanted) {
        let diagnosis = diagnosis.clone();
        let graph = &graph;
        searches.push(async move {
            if at >= SEARCHES_MAX && Instant::now() + SEARCH_TIME_MIN > deadline {
                return case.note_of_omission();
            }
            Box::pin(case.evidence(analyzer, diagnosis, graph, deadline)).await
        });
    }
    let mut evidence = stream::iter(searches).buffered(SEARCHES_MAX).collect::<Vec<_>>().await.into_iter();
    let diagnosis = diagnosis.await;
    let explanations = cases.iter().map(|case| {
        let texts = evidence.next().unwrap_or_default();
        let causes = case.single_service().map(|service| diagnosis.named_causes(service, &graph));
        Explanation {
            reference: (!texts.is_empty()).then(|| case.reference(&texts)),
            evidence: texts,
            failure: case.failure(&diagnosis, &graph),
            causes: causes.unwrap_or_default(),
        }
    });
    explanations.collect()
}

async fn find_services(cases: &mut [Case<'_>]) -> base::Result<()> {
    let mut known: BTreeMap<Mention, Option<Service>> = BTreeMap::new();
    for case in cases {
        let Evaluation { engines, scope, data_ns, .. } = case.evaluation;
        let mention = Mention::new(&case.alert.labels, Some(&case.rule.expression));
        if !known.contains_key(&mention) {
            // A search that never waits does not notice its timeout.
            tokio::task::yield_now().await;
            known.insert(mention.clone(), Service::find(engines, scope, &mention, *data_ns).await?);
        }
        case.service = known.get(&mention).cloned().flatten();
    }
    Ok(())
}

fn name_only(service: &Service, cause: &ServiceId) -> String {
    format!("{} may be affected by {}", service.display_name, cause.name)
}

impl Case<'_> {
    /// Returns the service of the alert; `None` if its labels fit several services.
    fn single_service(&self) -> Option<&Service> {
        self.service.as_ref().filter(|service| service.is_single)
    }

    fn times(&self) -> FailureTimes {
        FailureTimes::of_alert(self.alert.active_ns, self.evaluation.data_ns)
    }

    /// The form in which the history stores the evidence in `texts`.
    fn reference(&self, texts: &[(String, String)]) -> EvidenceReference {
        let group = &self.evaluation.group;
        let is_federated = group.source_tenants.iter().any(|source| *source != group.key.tenant);
        // The history has only the labels of the alert, so it cannot find the rows of a result whose labels the rule has replaced.
        let is_kept = |(name, value): (&str, &str)| self.alert.labels.get(name) == Some(value);
        let (query, by) = match &self.alert.result_labels {
            Some(result) if self.question.is_some() && result.iter().all(is_kept) => {
                (self.rule.expression.text.clone(), result.clone())
            }
            _ => (String::new(), Labels::default()),
        };
        EvidenceReference {
            query,
            by: by.iter().map(|(name, _)| name.to_owned()).collect(),
            start_ns: self.alert.active_ns.min(self.alert.data_ns),
            end_ns: self.alert.data_ns,
            interval_ns: self.evaluation.scope.window_ns,
            trace_ids: EvidenceReference::cited_traces(texts.iter()),
            tenants: if is_federated { group.source_tenants.clone() } else { Vec::new() },
            policy: group.definition.policy(),
        }
    }

    /// The service failure that the alert reports; `None` unless the alert is about a single service that
    /// fails or does not respond.
    fn failure(&self, diagnosis: &OngoingFindings, graph: &ServiceGraph) -> Option<ServiceFailure> {
        let rule = self.rule;
        let service = self.single_service()?;
        let (because_of, waits_for_cause) = match Statement::of(&rule.expression) {
            Statement::Fails => (diagnosis.causes_of(service, graph), rule.waits_for_cause),
            Statement::IsAway => (Vec::new(), false),
            Statement::Other => return None,
        };
        let mut failure =
            ServiceFailure { service: service.display_name.clone(), waits_for_cause, ..Default::default() };
        for name in &because_of {
            failure.identify(name, &graph.services().identity(name));
        }
        failure.identify(&service.display_name, &service.id);
        Some(ServiceFailure { because_of, ..failure })
    }

    /// The annotations with the facts that are found until `deadline`.
    async fn evidence(
        &self,
        analyzer: &Analyzer,
        diagnosis: impl Future<Output = OngoingFindings>,
        graph: &ServiceGraph,
        deadline: Instant,
    ) -> Vec<(String, String)> {
        let Evaluation { engines, scope, external_url, .. } = self.evaluation;
        let about_service = async {
            let service = self.service.as_ref()?;
            let times = self.times();
            let labels = &SharedLabels::new(&self.alert.labels, Some(&self.rule.expression));
            let subject = Subject { service, labels, times, is_new_error: self.alert.error.is_some() };
            let (findings, diagnosis) =
                tokio::join!(Findings::find(analyzer, engines, scope, subject, deadline), diagnosis);
            let mut findings = findings.with_causes(service, &diagnosis, graph);
            if let Some(sentence) = findings.diagnosis.take() {
                let narrowed =
                    async { self.narrowed_sentence(sentence, &diagnosis, subject).await.map(Some) };
                findings.diagnosis = found("finding", timeout_at(deadline, narrowed).await)
                    .or_else(|| diagnosis.quoted_cause(service).map(|cause| name_only(service, &cause)));
            }
            Some((findings.text(service, external_url), findings.url(service, times, external_url)))
        };
        let (rows, about_service) = tokio::join!(timeout_at(deadline, self.rows()), about_service);
        evidence::annotations(about_service.unwrap_or_default(), found("rows", rows))
    }

    /// Returns the `sentence` of the diagnosis, unless some of the data behind it contradicts the labels of
    /// the alert. In that case, returns a replacement that quotes no data.
    async fn narrowed_sentence(
        &self,
        sentence: String,
        diagnosis: &OngoingFindings,
        Subject { service, labels, times, .. }: Subject<'_>,
    ) -> base::Result<String> {
        let Evaluation { engines, scope, .. } = self.evaluation;
        let queries = diagnosis.metric_queries(service);
        let label = labels.contradicted_by_series(engines, scope, &queries, times.recent()).await?;
        if let Some(cause) = diagnosis.quoted_cause(service)
            && (label.is_some() || !self.may_quote(&cause, labels).await?)
        {
            return Ok(name_only(service, &cause));
        }
        Ok(label.map_or(sentence, |label| {
            format!("a finding from metrics with another value of {label} is left out")
        }))
    }

    /// Whether all data of the service `cause` agrees with the `labels` of the alert.
    async fn may_quote(&self, cause: &ServiceId, labels: &SharedLabels) -> base::Result<bool> {
        let Evaluation { engines, scope, data_ns, .. } = self.evaluation;
        let range = self.times().recent();
        let cause = Service::at(engines, scope, &cause.name, &cause.place, *data_ns).await?;
        let narrowing = labels.narrowing(engines, scope, &cause.streams()?, range).await?;
        Ok(narrowing.contradicted_label(engines, scope, &cause, range).await?.is_none())
    }

    fn range_of(&self, question: &Question) -> TimeRange {
        let NewAlert { active_ns, data_ns, .. } = *self.alert;
        TimeRange::new(active_ns.min(data_ns).saturating_sub(question.window_ns), data_ns.saturating_add(1))
    }

    /// The annotations of an alert whose evidence cannot be searched for in the remaining time. They still
    /// link to the evidence.
    fn note_of_omission(&self) -> Vec<(String, String)> {
        let url = &self.evaluation.external_url;
        let rows = match (&self.alert.error, &self.question, &self.service) {
            (Some(error), ..) => (error.evidence.clone(), error.url.clone()),
            (_, Some(question), _) => (NO_EVIDENCE.to_owned(), question.url(url, self.range_of(question))),
            (.., Some(service)) => {
                (NO_EVIDENCE.to_owned(), Findings::default().url(service, self.times(), url))
            }
            _ => Default::default(),
        };
        evidence::annotations(Default::default(), rows)
    }

    /// The rows that the expression has counted, or the new error, with a link.
    async fn rows(&self) -> base::Result<(String, String)> {
        if let Some(error) = &self.alert.error {
            return Ok((error.evidence.clone(), error.url.clone()));
        }
        let Evaluation { engines, scope, external_url, evidence_rows, .. } = self.evaluation;
        let Some(question) = &self.question else { return Ok(Default::default()) };
        let range = self.range_of(question);
        let text = question.answer(engines, scope, range, *evidence_rows).await?;
        Ok((text, question.url(external_url, range)))
    }
}
