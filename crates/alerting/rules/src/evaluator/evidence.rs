//! Collects evidence for alerts that begin to fire. The alerts are sent even if the analysis fails or times
//! out.

use super::GroupEvaluator;
use crate::analysis::{EVIDENCE, Evaluation, NO_EVIDENCE, NewAlert};
use base::{Error, Result};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, timeout};

/// At most this many alerts get evidence in one evaluation.
const ALERTS_MAX: usize = 1000;

/// Longest time for which alerts wait for the analysis.
const WAIT_MAX: Duration = Duration::from_secs(3);

/// Time limit for the searches of the analysis. It is shorter than the wait, so that partial results arrive.
const SEARCH_TIME: Duration = Duration::from_millis(2750);

/// Runs `work` in its own task, so that it can neither block nor crash the task of the group. The work is
/// cancelled if the returned future is dropped.
pub(super) async fn isolated<T: Send + 'static>(
    name: &'static str,
    work: impl Future<Output = T> + Send + 'static,
) -> Result<T> {
    let (mut sender, result) = tokio::sync::oneshot::channel();
    base::task::spawn_job(name, async move {
        tokio::select! {
            output = work => drop(sender.send(output)),
            () = sender.closed() => {}
        }
    });
    result.await.map_err(|_| Error::bug(format!("the task {name} has panicked")))
}

impl GroupEvaluator {
    /// Adds evidence and causes to the alerts that begin to fire at `ts_ns`. Returns whether the analysis has answered.
    pub(super) async fn add_evidence(&mut self, ts_ns: i64) -> bool {
        let alerts = Vec::from_iter(self.new_alerts(ts_ns).take(ALERTS_MAX));
        let Some(analysis) = self.environment.analysis.clone().filter(|_| !alerts.is_empty()) else {
            return false;
        };
        let evaluation = self.evaluation(self.data_ns(ts_ns));
        let deadline = Instant::now() + SEARCH_TIME;
        let search = isolated("alert_evidence", async move {
            let explanations = analysis.explain(&evaluation, &alerts, deadline).await;
            alerts.into_iter().zip(explanations)
        });
        let too_slow = |_| Err(Error::unavailable(format!("the search took longer than {WAIT_MAX:?}")));
        let explained = match timeout(WAIT_MAX, search).await.unwrap_or_else(too_slow) {
            Ok(explained) => explained,
            Err(error) => {
                tracing::warn!(%error, tenant = %self.group.key.tenant, group = %self.group.key, "alerts are sent without evidence");
                return false;
            }
        };
        let mut has_evidence = vec![false; self.rules.len()];
        for (new, found) in explained {
            has_evidence[new.rule] |= !found.evidence.is_empty();
            if let Some(alert) =
                self.rules.get_mut(new.rule).and_then(|state| state.alerts.get_mut(&new.labels))
            {
                (alert.evidence, alert.reference) = (found.evidence, found.reference.map(Arc::new));
                (alert.failure, alert.causes) = (found.failure, found.causes);
            }
        }
        // Alerts beyond `ALERTS_MAX` get a note instead of evidence, if their rule normally has evidence.
        let left_out = self.new_alerts(ts_ns).skip(ALERTS_MAX).filter(|_| self.environment.evidence > 0);
        let expects_evidence = |at: usize| has_evidence[at] || self.group.rules[at].reads_logs_or_spans;
        for new in Vec::from_iter(left_out.filter(|new| expects_evidence(new.rule))) {
            if let Some(alert) = self.rules[new.rule].alerts.get_mut(&new.labels) {
                alert.evidence = vec![(EVIDENCE.to_owned(), NO_EVIDENCE.to_owned())];
            }
        }
        true
    }

    pub(super) fn evaluation(&self, data_ns: i64) -> Evaluation {
        Evaluation {
            group: self.group.clone(),
            engines: self.environment.engines.clone(),
            scope: self.scope.clone(),
            data_ns,
            external_url: self.environment.external.url.clone(),
            evidence_rows: self.environment.evidence,
        }
    }

    fn new_alerts(&self, ts_ns: i64) -> impl Iterator<Item = NewAlert> {
        let data_ns = self.data_ns(ts_ns);
        self.rules.iter().enumerate().flat_map(move |(rule, state)| {
            state.alerts.new_firing().map(move |alert| {
                let labels = alert.texts.labels.clone();
                let result_labels = alert.texts.result_labels.clone();
                let error = state.new_errors.as_ref().and_then(|errors| errors.of_alert(&labels)).cloned();
                let data_ns = state.late.window_ns(&labels).unwrap_or(data_ns);
                let active_ns = alert.active_ns - (ts_ns - data_ns);
                NewAlert { rule, labels, result_labels, active_ns, data_ns, error }
            })
        })
    }
}
