//! Restores a group after a gap, from the alert state on the nodes that hold its tenant's alerts.
//!
//! `restore` recalls the stored state and merges it into the alert trackers. If this process has not
//! evaluated the group yet, it also takes over the alerts of a replaced Prometheus, and queues the missed
//! evaluations (`arrive`). Without a stored state, the timers are read from the metrics `ALERTS_FOR_STATE`
//! and `ALERTS` (`read_recorded_alerts`).

use super::{
    ALERT_STATE, ALERTS, ALERTS_FOR_STATE, GROUP_EVALUATION, GroupEvaluator, RULE_GROUP, alert_labels,
    state_samples,
};
use crate::alert::{AlertState, AlertTracker};
use crate::engines::Scope;
use crate::expand::{ALERT_NAME, ResultSample};
use crate::expression::{Ambiguous, Expression};
use crate::group::GroupStatus;
use crate::schedule::Schedule;
use alert_state::{GroupState, Record, RuleId};
use base::Result;
use base::unit::MS_NS;
use model::labels::GoQuoted;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use stopped_sources::CATCH_UP_NS;

/// An evaluation waits at most five seconds for the scrape records to load. If they cannot be read, its own
/// queries fail, too.
const LOADING_PAUSE: Duration = Duration::from_millis(200);
const LOADING_CHECKS_MAX: usize = 25;

impl GroupEvaluator {
    /// Merges the stored state before the evaluation for `ts_ns`. The rules are evaluated even if it cannot be read, because an alert
    /// that begins now must not wait for the past.
    pub(super) async fn restore(&mut self, schedule: Schedule, ts_ns: i64) {
        // Without the records of scrapes, the series of a dead node would seem to have ended.
        for _ in 0..LOADING_CHECKS_MAX {
            if self.environment.stops.is_loading.load(Relaxed) {
                tokio::time::sleep(LOADING_PAUSE).await;
            }
        }
        let alerting =
            self.group.rules.iter().filter(|rule| self.needs_restoration && rule.definition.is_alert());
        let names = alerting.map(|rule| rule.definition.alert.clone()).collect();
        let (mut stored, is_whole) = self.environment.sink.recall(&self.group.key, names).await;
        self.needs_restoration = !is_whole;
        stored.date_back(ts_ns - 1);
        if self.previous_ns.is_none() {
            self.continue_alerts(&stored, ts_ns).await;
            self.arrive(&mut stored, schedule, ts_ns).await;
        }
        let group = self.group.clone();
        let external = self.environment.external.labels.get();
        let of_any_rule = stored.rules.remove(&RuleId::ANY).map(|any| Arc::new(any.alerts));
        for (id, tracker) in self.trackers() {
            tracker.of_any_rule = of_any_rule.clone().or(tracker.of_any_rule.take());
            tracker.adopt(stored.rules.remove(&id).unwrap_or_default(), &external);
        }
        for (state, rule) in self.rules.iter_mut().zip(&group.rules) {
            // These series get a stale marker if the next evaluation does not write them.
            let recorded = state
                .alerts
                .active()
                .filter(|alert| !self.environment.has_deleted_label(&group.key.tenant, alert));
            state.series.extend(recorded.flat_map(state_samples).map(|sample| sample.labels));
            state.settle(rule);
        }
        self.list_alerts();
    }

    /// Finds out when the group was last evaluated before this process took it over, and queues the missed
    /// evaluations.
    async fn arrive(&mut self, stored: &mut GroupState, schedule: Schedule, ts_ns: i64) {
        let reported_ns = Some(stored.header.evaluated_ns).filter(|ns| *ns > 0 && !stored.header.is_removed);
        // Reports are stored only if they change something, so after a crash the metric is more exact.
        self.previous_ns = self.last_evaluation_ns(ts_ns).await.unwrap_or_default().or(reported_ns);
        if reported_ns.is_none()
            && !self.is_importing()
            && let Err(error) = self.read_recorded_alerts(ts_ns).await
        {
            tracing::warn!(%error, group = %self.group.key, "cannot read the timers of alerts, which may begin anew");
        }
        let Some(previous_ns) = self.previous_ns else { return };
        let last_missed_ns = ts_ns - self.interval_ns;
        self.add_missed(schedule.next_after_ns(previous_ns), last_missed_ns, last_missed_ns + CATCH_UP_NS);
        // Running `for` and `keep_firing_for` timers count as seen at the last evaluation, which may be later
        // than the stored report.
        for rule in stored.rules.values_mut() {
            let has_timer = |record: &&mut Record| {
                !record.has_ended && (record.fired_ns.is_none() || record.kept_ns.is_some())
            };
            rule.alerts
                .values_mut()
                .filter(has_timer)
                .for_each(|record| record.seen_ns = record.seen_ns.max(previous_ns));
        }
    }

    /// The time of the newest evaluation by any ruler up to `ts_ns`.
    pub(super) async fn last_evaluation_ns(&self, ts_ns: i64) -> Result<Option<i64>> {
        let selector =
            format!("{GROUP_EVALUATION}{{{RULE_GROUP}={}}}", GoQuoted(&self.group.key.to_string()));
        let newest_s = self
            .newest(&selector, ts_ns)
            .await?
            .iter()
            .filter_map(|sample| sample.value.float())
            .reduce(f64::max);
        // Evaluation times are whole milliseconds. Rounding undoes the error of storing them as floating-point seconds.
        Ok(newest_s.map(|seconds| (seconds * 1e3).round() as i64 * MS_NS))
    }

    /// Reads the timers of a group without a stored state, which an earlier release or a group of another name may have recorded.
    /// Each applies only if an evaluation finds exactly its labels, or if `keep_firing_for` may hold it.
    async fn read_recorded_alerts(&mut self, ts_ns: i64) -> Result<()> {
        if !self.group.rules.iter().any(|rule| rule.definition.is_alert()) {
            return Ok(());
        }
        let starts = self.newest(ALERTS_FOR_STATE, ts_ns).await?;
        let firing =
            self.newest(&format!("{ALERTS}{{{ALERT_STATE}={:?}}}", AlertState::Firing.name()), ts_ns).await?;
        let firing: BTreeSet<_> = firing.iter().map(|sample| alert_labels(&sample.labels)).collect();
        let seen_ns = self.previous_ns.unwrap_or(ts_ns);
        for (rule, state) in self.group.rules.iter().zip(&mut self.rules) {
            for sample in
                starts.iter().filter(|sample| sample.labels.get(ALERT_NAME) == Some(&rule.definition.alert))
            {
                let labels = alert_labels(&sample.labels);
                let active_s = sample.value.float().unwrap_or_default();
                let active_ns = ((active_s * 1e9) as i64).clamp(0, ts_ns);
                let fired_ns = firing
                    .contains(&labels)
                    .then(|| active_ns.saturating_add(rule.timing.hold_ns).min(seen_ns));
                let kept_ns = fired_ns.and(self.previous_ns).filter(|_| rule.timing.keep_firing_ns > 0);
                state
                    .alerts
                    .recorded
                    .insert(labels, Record { seen_ns, active_ns, fired_ns, kept_ns, ..Record::default() });
            }
        }
        Ok(())
    }

    /// Forgets all states, because another process has the group.
    pub(crate) fn release(&mut self) {
        if self.previous_ns.take().is_some() {
            (self.rules, self.frozen_alert) = (self.new_states(), AlertTracker::default());
            (self.needs_restoration, self.outage, self.blind) = (true, None, Default::default());
            self.announced.clear();
            self.failing_alerts = AlertTracker::default();
            self.metrics.set_frozen(0);
            self.group.set_status(GroupStatus::default());
        }
    }

    /// Returns the newest samples for `selector` in the group's tenant, within the outage tolerance before
    /// `ts_ns`. The policy of the group is not applied.
    async fn newest(&self, selector: &str, ts_ns: i64) -> Result<Vec<ResultSample>> {
        let _permit = self.environment.shares.evaluation(&self.share).await;
        let scope = Scope { tenants: vec![self.group.key.tenant.clone()], ..self.scope.clone() };
        let selector = Expression::parse(selector, Ambiguous::PromQl)?;
        self.unrestricted.engines.newest(&scope, &selector, ts_ns, self.environment.outage_tolerance_ns).await
    }
}
