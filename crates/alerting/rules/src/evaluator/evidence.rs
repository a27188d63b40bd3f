//! Adds evidence to alerts that begin to fire, and the services that make theirs fail.

use super::{GroupEvaluator, new_errors};
use crate::evidence::{self, EvidenceReference, Question};
use crate::failure::{ServiceFailure, Statement};
use crate::service::cause::OngoingFindings;
use crate::service::graph::ServiceGraph;
use crate::service::{FailureTimes, Findings, Mention, Service};
use futures_util::future::join_all;
use model::{Labels, TimeRange};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// Most alerts of an evaluation that get evidence. When more begin at once, a few suffice.
const ALERTS_MAX: usize = 10;

/// Most alerts of an evaluation whose service is looked for.
const FAILURES_MAX: usize = 1000;

/// Time for all evidence of an evaluation. Alerts are sent without it rather than late.
const TIMEOUT: Duration = Duration::from_secs(3);

/// Alert that needs evidence.
struct NewAlert {
    rule: usize,
    labels: Labels,
    active_ns: i64,
    question: Option<Question>,
    service: Option<Service>,
}

impl NewAlert {
    /// Returns the service of the alert; `None` if its labels fit several services.
    fn single_service(&self) -> Option<&Service> {
        self.service.as_ref().filter(|service| service.is_single)
    }
}

/// The facts about an alert, apart from the diagnosis.
struct Evidence {
    times: FailureTimes,
    about_service: Findings,
    /// The rows that its expression has counted, or its new error, with a link.
    rows: Option<(String, String)>,
}

impl GroupEvaluator {
    /// Searches what is known about the alerts that begin to fire at `ts_ns`. Returns whether there are any.
    pub(super) async fn add_evidence(&mut self, ts_ns: i64) -> bool {
        let deadline = Instant::now() + TIMEOUT;
        let mut alerts = self.new_alerts();
        if alerts.is_empty() {
            return false;
        }
        let (engines, data_ns) = (&self.environment.engines, self.data_ns(ts_ns));
        let (graph, ()) = tokio::join!(
            timeout_at(deadline - TIMEOUT / 2, ServiceGraph::read(engines, &self.scope, data_ns)),
            self.find_services(&mut alerts, data_ns, deadline - TIMEOUT / 2),
        );
        let graph = graph.ok().and_then(Result::ok).unwrap_or_default();
        let wanted = if self.environment.evidence > 0 { ALERTS_MAX } else { 0 };
        let searches = alerts.iter().take(wanted).map(|alert| self.evidence(alert, ts_ns, deadline));
        let (evidence, diagnosis) =
            tokio::join!(join_all(searches), self.diagnosis(&alerts, data_ns, deadline));
        let mut evidence = evidence.into_iter();
        for alert in alerts {
            let failure = self.failure(&alert, &diagnosis, &graph);
            let annotations =
                evidence.next().map(|evidence| self.annotations(&alert, evidence, &diagnosis, &graph));
            let reference = annotations.as_ref().and_then(|texts| self.reference(&alert, texts, ts_ns));
            let found = self.rules.get_mut(alert.rule).and_then(|state| state.alerts.get_mut(&alert.labels));
            if let Some(state) = found {
                (state.failure, state.evidence) = (failure, annotations.unwrap_or_default());
                state.reference = reference.map(Arc::new);
                let causes = alert.single_service().map(|service| diagnosis.named_causes(service, &graph));
                state.causes = causes.unwrap_or_default();
            }
        }
        true
    }

    /// The form in which the history stores the evidence in `texts`; `None` without any.
    fn reference(
        &self,
        alert: &NewAlert,
        texts: &[(String, String)],
        ts_ns: i64,
    ) -> Option<EvidenceReference> {
        let rule = self.group.rules.get(alert.rule).filter(|_| !texts.is_empty())?;
        let (group, end_ns) = (&self.group, self.data_ns(ts_ns));
        let is_federated = group.source_tenants.iter().any(|source| *source != group.key.tenant);
        let (query, by) = match alert.question {
            Some(_) => (rule.expression.text.clone(), Question::result_labels(rule, &alert.labels)),
            None => (String::new(), Labels::default()),
        };
        Some(EvidenceReference {
            query,
            by: by.iter().map(|(name, _)| name.to_owned()).collect(),
            start_ns: alert.active_ns - (ts_ns - end_ns),
            end_ns,
            interval_ns: self.interval_ns,
            trace_ids: EvidenceReference::cited_traces(texts.iter()),
            tenants: if is_federated { group.source_tenants.clone() } else { Vec::new() },
            policy: group.definition.policy(),
        })
    }

    fn new_alerts(&self) -> Vec<NewAlert> {
        let rules = self.group.rules.iter().zip(&self.rules).enumerate();
        let alerts = rules.flat_map(|(at, (rule, state))| {
            state.alerts.new_firing().map(move |alert| {
                let labels = alert.texts.labels.clone();
                let question = Question::new(rule, &labels, self.interval_ns);
                NewAlert { rule: at, labels, active_ns: alert.active_ns, question, service: None }
            })
        });
        alerts.take(FAILURES_MAX).collect()
    }

    /// Sets the services of `alerts`, as far as they are found until `deadline`.
    async fn find_services(&self, alerts: &mut [NewAlert], data_ns: i64, deadline: Instant) {
        let mut known: BTreeMap<Mention, Option<Service>> = BTreeMap::new();
        for alert in alerts {
            let mention =
                Mention::new(&alert.labels, self.group.rules.get(alert.rule).map(|rule| &rule.expression));
            if !known.contains_key(&mention) {
                // A search that never waits does not notice its timeout.
                if Instant::now() >= deadline {
                    return;
                }
                let search = Service::find(&self.environment.engines, &self.scope, &mention, data_ns);
                let Ok(service) = timeout_at(deadline, search).await else { return };
                known.insert(mention.clone(), service.ok().flatten());
            }
            alert.service = known.get(&mention).cloned().flatten();
        }
    }

    /// The diagnosis, if one of `alerts` has a use for it.
    async fn diagnosis(&self, alerts: &[NewAlert], data_ns: i64, deadline: Instant) -> OngoingFindings {
        let may_have_cause = |alert: &NewAlert| {
            self.group.rules.get(alert.rule).is_some_and(|rule| rule.statement == Statement::Fails)
        };
        let mut with_service = alerts.iter().filter(|alert| alert.single_service().is_some());
        if with_service.any(|alert| self.environment.evidence > 0 || may_have_cause(alert)) {
            let (engines, known) = (&self.environment.engines, &self.environment.shares.erasures);
            self.share.diagnosis.findings(engines, known, &self.scope, data_ns, deadline).await
        } else {
            OngoingFindings::default()
        }
    }

    /// The failure of the service that `alert` is about, if it says so.
    fn failure(
        &self,
        alert: &NewAlert,
        diagnosis: &OngoingFindings,
        graph: &ServiceGraph,
    ) -> Option<ServiceFailure> {
        let (rule, service) = (self.group.rules.get(alert.rule)?, alert.single_service()?);
        let (because_of, waits_for_cause) = match rule.statement {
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

    /// Searches what is known about `alert` until `deadline`.
    async fn evidence(&self, alert: &NewAlert, ts_ns: i64, deadline: Instant) -> Evidence {
        let data_ns = self.data_ns(ts_ns);
        let active_ns = alert.active_ns - (ts_ns - data_ns);
        let times = FailureTimes::of_alert(active_ns, data_ns);
        let news =
            self.rules.get(alert.rule).and_then(|rule| rule.new_errors.as_ref()?.news_of(&alert.labels));
        let about_service = async {
            let service = alert.service.as_ref()?;
            let engines = &self.environment.engines;
            Some(match news {
                // The service's most frequent errors and its worst trace may belong to other errors.
                Some(_) => Findings::find_deployment(engines, &self.scope, service, times, deadline).await,
                None => Findings::find(engines, &self.scope, service, times, deadline).await,
            })
        };
        let (rows, about_service) =
            tokio::join!(self.rows(alert, active_ns, data_ns, deadline), about_service);
        let rows = news.map(|news| new_errors::evidence(news, &self.environment.external.url)).or(rows);
        Evidence { times, about_service: about_service.unwrap_or_default(), rows }
    }

    fn annotations(
        &self,
        alert: &NewAlert,
        evidence: Evidence,
        diagnosis: &OngoingFindings,
        graph: &ServiceGraph,
    ) -> Vec<(String, String)> {
        let (Evidence { times, about_service, rows }, url) = (evidence, &self.environment.external.url);
        let about_service = alert.service.as_ref().map(|service| {
            let found = about_service.with_causes(service, diagnosis, graph);
            (found.text(service, url), found.url(service, times, url))
        });
        evidence::annotations(about_service.unwrap_or_default(), rows.unwrap_or_default())
    }

    /// The lines or traces that the expression of `alert` has counted, with a link to them.
    async fn rows(
        &self,
        alert: &NewAlert,
        active_ns: i64,
        data_ns: i64,
        deadline: Instant,
    ) -> Option<(String, String)> {
        let question = alert.question.as_ref()?;
        let range = TimeRange::new(active_ns - question.window_ns, data_ns.saturating_add(1));
        let (engines, count) = (&self.environment.engines, self.environment.evidence);
        let text = match timeout_at(deadline, question.answer(engines, &self.scope, range, count)).await {
            Ok(Ok(text)) => text,
            Ok(Err(error)) => {
                tracing::debug!(%error, query = question.query, "no evidence for an alert");
                return None;
            }
            Err(_) => return None,
        };
        let url = question.url(&self.environment.external.url, range.start_ns, range.end_ns);
        (!text.is_empty()).then_some((text, url))
    }
}
