//! The effect of delete requests on a group: its caches are cleared, its alerts need a confirmation, and its samples omit deleted values.

use super::blind::BlindRules;
use super::{ALERTS, ALERTS_FOR_STATE, Environment, GroupEvaluator, Reservation, RuleState, alert_labels};
use crate::alert::{Alert, AlertMessage};
use crate::expand::{AlertTexts, METRIC_NAME, ResultSample};
use crate::group::ParsedRule;
use crate::recorder::Recorder;
use model::{Labels, Tenant};
use std::collections::BTreeSet;
use std::sync::Arc;
use tenant_state::alert_texts::AlertEraser;
use tenant_state::{Erasures, Reading};

/// Whether a delete request in `missed` names a label value in a series that a rule writes. Requests identify
/// an alert without its metric name.
fn has_deleted_value(missed: &Erasures, series: &Labels, reading: &Reading) -> bool {
    if missed.is_empty() {
        return false;
    }
    let is_of_alert = matches!(series.get(METRIC_NAME), Some(ALERTS | ALERTS_FOR_STATE));
    let labels = if is_of_alert { alert_labels(series) } else { series.clone() };
    missed.covers_labels(&labels)
        && AlertEraser::new(missed.clone(), &labels, reading)
            .is_some_and(|eraser| !eraser.deleted_labels().is_empty())
}

impl Environment {
    /// Marks the `messages` that predate a delete request as outdated, and removes the data that they quote.
    pub(super) fn marked(&self, tenant: &Tenant, mut messages: Vec<AlertMessage>) -> Vec<AlertMessage> {
        messages.iter_mut().for_each(|message| message.mark_if_outdated(&self.shares.erasures, tenant));
        messages
    }

    /// Records the `results` from `reading`, which replace the series in `state`. A delete request may have
    /// arrived while they were read.
    pub(super) fn record(
        &self,
        recorder: &mut Recorder,
        (tenant, state): (&Tenant, &mut RuleState),
        mut results: Vec<ResultSample>,
        reading: Arc<Reading>,
        ts_ns: i64,
    ) {
        let series: BTreeSet<Labels> = results.iter().map(|sample| sample.labels.clone()).collect();
        let missed = self.shares.erasures.learned_since(tenant, &reading);
        results.retain(|sample| !has_deleted_value(&missed, &sample.labels, &reading));
        for sample in results {
            recorder.add(sample.labels, ts_ns, &sample.value);
        }
        self.end_series(recorder, (tenant, state), |labels| !series.contains(labels), ts_ns);
        (state.series, state.series_reading) = (series, reading);
    }

    /// Ends the series of `state` for which `has_ended` is true. A series with a deleted value gets no stale marker, because the
    /// marker would store its labels again.
    pub(super) fn end_series(
        &self,
        recorder: &mut Recorder,
        (tenant, state): (&Tenant, &RuleState),
        has_ended: impl Fn(&Labels) -> bool,
        ts_ns: i64,
    ) {
        let missed = self.shares.erasures.learned_since(tenant, &state.series_reading);
        for labels in state.series.iter().filter(|labels| has_ended(labels)) {
            if !has_deleted_value(&missed, labels, &state.series_reading) {
                recorder.end_series(labels.clone(), ts_ns);
            }
        }
    }

    /// Whether a request has deleted the value of a label of `alert`, and no evaluation has confirmed the alert since.
    pub(super) fn has_deleted_label(&self, tenant: &Tenant, alert: &Alert) -> bool {
        let missed = alert.missed(&self.shares.erasures, tenant);
        alert.reading.as_ref().is_some_and(|reading| has_deleted_value(&missed, &alert.texts.labels, reading))
    }
}

impl GroupEvaluator {
    /// Begins a new read of rows. If a delete request has arrived since the previous read, drops the data that earlier reads took
    /// from rows that may now be deleted. Returns whether there was such a request.
    pub(super) fn begin_reading(&mut self) -> bool {
        let known = self.environment.shares.erasures.clone();
        let tenant = &self.group.key.tenant;
        let others = self.group.source_tenants.iter().filter(|source| *source != tenant).cloned().collect();
        // The new read begins first, so that a delete request that arrives in between applies to both reads.
        let next = known.begin_reading(tenant, others, self.environment.clock.now_ns());
        let previous = self.reading.replace(Arc::new(next));
        let has_request = previous.is_some_and(|previous| !known.learned_since(tenant, &previous).is_empty());
        if has_request {
            for state in &mut self.rules {
                state.alerts.mark_outdated(&known, tenant);
                state.new_errors = None;
                state.late.drop_results();
            }
            self.failing_alerts.mark_outdated(&known, tenant);
            if self.blind.may_quote_rows() {
                self.blind = BlindRules::default();
                self.group.clear_blind();
            }
        }
        has_request
    }

    /// The current reading, for the results of `rule`.
    pub(super) fn reading_of(&self, rule: &ParsedRule) -> Arc<Reading> {
        let plain = rule.definition.labels.iter().filter(|(_, text)| !text.contains("{{"));
        let plain_labels = plain.map(|(name, _)| name.clone()).collect();
        Arc::new(Reading { plain_labels, ..self.reading.as_deref().cloned().unwrap_or_default() })
    }

    /// Repeats the queries of the newest evaluation after a delete request, so that the alerts which do not depend on the deleted rows
    /// get their texts and evidence back before the next one. It writes no sample and changes no state.
    pub(crate) async fn confirm_alerts(&mut self) {
        let Some(ts_ns) = self.group.internal_status().evaluated_ns.filter(|_| self.previous_ns.is_some())
        else {
            return;
        };
        if !self.begin_reading() {
            return;
        }
        let repeater = self.repeat_alerts();
        tokio::select! {
            () = self.confirm_at(ts_ns) => {}
            never = repeater => match never {},
        }
    }

    async fn confirm_at(&mut self, ts_ns: i64) {
        let group = self.group.clone();
        let environment = self.environment.clone();
        let share = self.share.clone();
        for (at, rule) in group.rules.iter().enumerate() {
            // A rule that fails or is frozen confirms nothing.
            let has_error = group.internal_status().rules.get(at).is_none_or(|status| status.error.is_some());
            if has_error || !self.rules.get(at).is_some_and(|state| state.alerts.has_outdated()) {
                continue;
            }
            let _permit = environment.shares.evaluation(&share).await;
            let found = self.find_again(rule, ts_ns).await;
            let reading = self.reading_of(rule);
            match (found, self.rules.get_mut(at)) {
                (Ok(found), Some(state)) => {
                    state.alerts.set_reading(reading);
                    state.alerts.confirm(found);
                }
                (Err(error), _) => {
                    tracing::debug!(%error, group = %group.key, "alerts wait for the next evaluation after a delete request");
                }
                (Ok(_), None) => {}
            }
        }
        self.add_evidence(ts_ns).await;
        self.publish_alerts();
        self.send_alerts(ts_ns);
    }

    /// Repeats the query of `rule` for `ts_ns`, and returns the alerts that it finds now, with their values.
    async fn find_again(&self, rule: &ParsedRule, ts_ns: i64) -> base::Result<Vec<(AlertTexts, f64)>> {
        let samples =
            self.environment.engines.instant(&self.scope, &rule.expression, self.data_ns(ts_ns)).await?;
        let values: Vec<f64> = samples.iter().map(|sample| sample.value.float().unwrap_or(0.0)).collect();
        let mut memory = Reservation { charge: &mut self.new_charge(), bytes: 0 };
        Ok(self.expand(rule, samples, ts_ns, &mut memory).await?.texts.into_iter().zip(values).collect())
    }

    /// Publishes the alerts of all rules in the group's status, and updates their memory charges.
    pub(super) fn publish_alerts(&mut self) {
        self.rules.iter_mut().zip(&self.group.rules).for_each(|(state, rule)| state.settle(rule));
        self.group.set_alerts(self.rules.iter().map(|state| state.alerts.active().cloned().collect()));
    }

    /// The alerts that began to fire or were resolved since the last call, without deleted values.
    pub(super) fn take_changes(&mut self) -> Vec<Alert> {
        let known = &self.environment.shares.erasures;
        let tenant = &self.group.key.tenant;
        let changes = self.rules.iter_mut().zip(&self.group.rules).flat_map(|(state, rule)| {
            let plain = &rule.provenance.plain_annotations;
            let changes = state.alerts.take_changes().into_iter();
            changes.map(move |alert| alert.erased(known, tenant, plain).unwrap_or(alert))
        });
        changes.collect()
    }
}
