//! Restores the state of a group after a restart, from the metrics that earlier evaluations wrote.

use super::erasure::has_deleted_value;
use super::freeze::{WriteOutage, freezes};
use super::{
    ALERT_STATE, ALERTS, ALERTS_FOR_STATE, GROUP_EVALUATION, GroupEvaluator, RULE_GROUP, Reservation,
    alert_labels,
};
use crate::alert::{AlertState, AlertTracker, FiringBefore, PendingBefore};
use crate::engines::Scope;
use crate::expand::{ALERT_NAME, AlertTexts, METRIC_NAME, ResultSample};
use crate::expression::{Ambiguous, Expression};
use crate::group::{GroupStatus, ParsedRule};
use crate::schedule::Schedule;
use base::Result;
use base::unit::{MINUTE_NS, MS_NS};
use model::Labels;
use model::labels::GoQuoted;
use query::shared::eval::window::Steps;
use std::collections::{BTreeMap, BTreeSet};
use stopped_sources::CATCH_UP_NS;
use tenant_state::Reading;

/// Time that is read if the whole tolerated outage cannot be. Its samples are mostly in memory, so they need no bucket.
const RECENT_NS: i64 = 5 * MINUTE_NS;

/// Time after the arrival of a group in which a pending alert takes over its state from before.
const RESTORATION_NS: i64 = 10 * MINUTE_NS;

/// Most earlier evaluations that are repeated to find out since when `keep_firing_for` keeps an alert firing.
const REPEATED_EVALUATIONS_MAX: i64 = 1000;

/// Alert as earlier evaluations have recorded it.
#[derive(Debug)]
struct RecordedAlert {
    active_ns: i64,
    is_firing: bool,
    /// Series that describe it.
    series: Vec<Labels>,
}

impl RecordedAlert {
    /// Time at which the alert began to fire, or a little before.
    fn fired_ns(&self, rule: &ParsedRule, outage: Outage) -> i64 {
        // `for` may have been shorter then.
        self.active_ns.saturating_add(rule.timing.hold_ns).min(outage.evaluated_ns)
    }
}

/// Times of a restart.
#[derive(Clone, Copy)]
struct Outage {
    /// Newest evaluation before it.
    evaluated_ns: i64,
    /// First evaluation that was missed.
    missed_ns: i64,
    /// First evaluation after it.
    now_ns: i64,
}

/// Arrival of a group in this process: at the start, or from another node.
#[derive(Clone, Copy, Debug)]
pub(super) struct Arrival {
    /// First evaluation here.
    first_ns: i64,
    /// Whether the states of the last minutes are restored, although older ones could not be read.
    has_recent: bool,
    /// Whether the time of the last evaluation before the arrival is known.
    is_dated: bool,
}

impl GroupEvaluator {
    /// Restores what can be read before the evaluation for `now_ns`. The rules are evaluated in any case, because an alert that
    /// begins now must not wait for the past. The rest is tried again before each evaluation.
    pub(super) async fn try_restore(&mut self, schedule: Schedule, now_ns: i64) {
        let is_first = self.arrival.is_none();
        let mut arrival =
            *self.arrival.get_or_insert(Arrival { first_ns: now_ns, has_recent: false, is_dated: false });
        // Later attempts must not take the samples of this process for those from before.
        let until_ns = if is_first { now_ns } else { arrival.first_ns - MS_NS };
        let tolerance_ns = self.environment.outage_tolerance_ns;
        let mut restored = self.restore_from(until_ns, tolerance_ns, now_ns).await;
        let is_wanted = now_ns - arrival.first_ns < tolerance_ns || self.frozen_count() > 0;
        self.needs_restoration = is_wanted && restored.as_ref().is_err_and(freezes);
        if let Err(error) = &restored
            && (is_first || !self.needs_restoration)
        {
            let will_retry = self.needs_restoration;
            tracing::warn!(%error, group = %self.group.key, will_retry, "cannot restore the state of a rule group");
        }
        if self.needs_restoration && !arrival.has_recent {
            restored = self.restore_from(until_ns, RECENT_NS.min(tolerance_ns), now_ns).await;
            arrival.has_recent = restored.is_ok();
        }
        if let Ok(Some(evaluated_ns)) = restored
            && !std::mem::replace(&mut arrival.is_dated, true)
        {
            let (first_ns, last_ns) =
                (schedule.next_after(evaluated_ns), arrival.first_ns - self.interval_ns);
            self.add_missed(first_ns, last_ns, last_ns + CATCH_UP_NS);
            // The whole server may have been down.
            if last_ns > first_ns {
                self.write_outage.get_or_insert(WriteOutage { first_ns, last_ns });
            }
        }
        self.arrival = Some(arrival);
    }

    /// Forgets all states, because another process has the group. They would be outdated when the group comes back.
    pub(crate) fn release(&mut self) {
        if self.arrival.take().is_some() {
            self.hand_over_resolutions();
            (self.rules, self.frozen_alert) = (self.new_states(), AlertTracker::default());
            (self.needs_restoration, self.write_outage) = (true, None);
            self.blind = Default::default();
            self.announced.clear();
            self.metrics.set_frozen(0);
            self.group.set_status(GroupStatus::default());
        }
    }

    /// Restores the states of alerts at `now_ns` from the `lookback_ns` before `until_ns`, and returns the time of the newest
    /// evaluation in there.
    pub(super) async fn restore_from(
        &mut self,
        until_ns: i64,
        lookback_ns: i64,
        now_ns: i64,
    ) -> Result<Option<i64>> {
        // The series of an alert that a delete request has ended get no stale marker, so only the request shows that the alert
        // has ended.
        if !*self.environment.shares.has_earlier_erasures.borrow() {
            return Err(base::Error::unavailable("the delete requests are not read yet"));
        }
        let (environment, share) = (self.environment.clone(), self.share.clone());
        let _permit = environment.shares.evaluation(&share).await;
        let group = GoQuoted(&self.group.key.to_string()).to_string();
        let selector = format!("{GROUP_EVALUATION}{{{RULE_GROUP}={group}}}");
        let newest = self.newest(&selector, until_ns, lookback_ns).await?;
        let Some(evaluated_s) = newest.iter().filter_map(|sample| sample.value.float()).reduce(f64::max)
        else {
            return Ok(None);
        };
        // Evaluation times are whole milliseconds. Rounding undoes the error of storing them as floating-point seconds.
        let evaluated_ns = (evaluated_s * 1e3).round() as i64 * MS_NS;
        let missed_ns = evaluated_ns.saturating_add(self.interval_ns);
        let until_ns = if until_ns < now_ns { self.data_ns(until_ns) } else { until_ns };
        self.restore_alerts(Outage { evaluated_ns, missed_ns, now_ns }, until_ns, lookback_ns).await?;
        self.list_alerts();
        Ok(Some(evaluated_ns))
    }

    async fn restore_alerts(&mut self, outage: Outage, until_ns: i64, lookback_ns: i64) -> Result<()> {
        let group = self.group.clone();
        let alerts = group.rules.iter().filter(|rule| rule.definition.is_alert());
        let names: BTreeSet<String> = alerts.map(|rule| escaped(&rule.definition.alert)).collect();
        if names.is_empty() {
            return Ok(());
        }
        let names = GoQuoted(&Vec::from_iter(names).join("|")).to_string();
        let selector = format!("{{__name__=~\"{ALERTS}|{ALERTS_FOR_STATE}\",alertname=~{names}}}");
        let mut recorded = recorded_alerts(&self.newest(&selector, until_ns, lookback_ns).await?);
        // A read under the policy would give masked labels another pseudonym, and so restore alerts that never fired.
        let policy = group.definition.policy();
        recorded.retain(|labels, _| policy.confine(labels.clone()).is_ok_and(|confined| confined == *labels));
        self.begin_reading();
        let confirm_until_ns = self.confirmation_end_ns(outage.now_ns);
        let before =
            |alert: &RecordedAlert| PendingBefore { active_ns: alert.active_ns, missed_ns: outage.missed_ns };
        for (at, rule) in group.rules.iter().enumerate() {
            let own = recorded.iter().filter(|(labels, _)| may_belong(labels, rule));
            let only_rule = |labels: &Labels| {
                !group.rules.iter().enumerate().any(|(other, rule)| other != at && may_belong(labels, rule))
            };
            let first_ns = self.rules.get(at).and_then(|state| state.first_ns);
            let firing = own.clone().filter(|(_, alert)| alert.is_firing && first_ns.is_none()).collect();
            let reading = self.reading_of(rule);
            // The series of an alert that has ended by a delete request have no stale marker.
            let earlier =
                Reading { time_ns: 0, known_ns: until_ns - lookback_ns, ..Reading::clone(&reading) };
            let missed = self.environment.shares.erasures.missed_by(&group.key.tenant, &earlier);
            let may_go_on =
                |labels: &Labels| only_rule(labels) && !has_deleted_value(&missed, labels, &reading);
            let firing = self.firing_before(rule, &firing, may_go_on, outage).await;
            let Some(state) = self.rules.get_mut(at) else { continue };
            state.alerts.set_reading(reading);
            if let Some(first_ns) = first_ns {
                // The rule has newer knowledge. Alerts that have ended meanwhile must not come back.
                for (labels, alert) in own.clone() {
                    let fired_ns = alert.is_firing.then(|| alert.fired_ns(rule, outage));
                    state.alerts.restore_late(labels, before(alert), fired_ns, first_ns);
                }
            } else {
                let pending = own.clone().filter(|(_, alert)| !alert.is_firing);
                let pending = pending.map(|(labels, alert)| (labels.clone(), before(alert)));
                state.alerts.restore(pending.collect(), firing, confirm_until_ns);
            }
            // These series get a stale marker if the next evaluation does not write them.
            let series = own.filter(|(labels, _)| only_rule(labels)).flat_map(|(_, alert)| &alert.series);
            state.series.extend(series.cloned());
            state.settle(rule);
        }
        Ok(())
    }

    /// Returns the `recorded` alerts of `rule` that were firing, each with the texts of the newest evaluation in which the
    /// expression held. An alert that the expression does not return is included only if `may_go_on` accepts its labels.
    async fn firing_before(
        &self,
        rule: &ParsedRule,
        recorded: &BTreeMap<&Labels, &RecordedAlert>,
        may_go_on: impl Fn(&Labels) -> bool,
        outage: Outage,
    ) -> Vec<FiringBefore> {
        if recorded.is_empty() {
            return Vec::new();
        }
        let mut held = self.last_held(rule, outage.evaluated_ns).await.unwrap_or_else(|error| {
            tracing::debug!(%error, rule = rule.definition.alert, "no texts of alerts from before the start");
            BTreeMap::new()
        });
        let away_ns = outage.now_ns.saturating_sub(outage.missed_ns).max(0);
        let restored = recorded.iter().filter_map(|(labels, alert)| {
            let (active_ns, fired_ns) = (alert.active_ns, alert.fired_ns(rule, outage));
            let Some((held_ns, texts, value)) = held.remove(*labels) else {
                let texts = AlertTexts { labels: (*labels).clone(), annotations: [].into() };
                let (value, keep_firing_since_ns) = (0.0, None);
                let before = FiringBefore { texts, value, active_ns, fired_ns, keep_firing_since_ns };
                return may_go_on(labels).then_some(before);
            };
            let ended_ns = held_ns.saturating_add(self.interval_ns).saturating_add(away_ns);
            let keep_firing_since_ns = (held_ns < outage.evaluated_ns).then_some(ended_ns);
            Some(FiringBefore { texts, value, active_ns, fired_ns, keep_firing_since_ns })
        });
        restored.collect()
    }

    /// Alerts of `rule` by their labels, each with the newest evaluation up to `evaluated_ns` in which the expression held, and its
    /// value. Earlier evaluations count as far back as `keep_firing_for`.
    pub(super) async fn last_held(
        &self,
        rule: &ParsedRule,
        evaluated_ns: i64,
    ) -> Result<BTreeMap<Labels, (i64, AlertTexts, f64)>> {
        let (step_ns, end_ns) = (self.interval_ns, self.data_ns(evaluated_ns));
        let earlier = (rule.timing.keep_firing_ns / step_ns).min(REPEATED_EVALUATIONS_MAX);
        let steps = Steps { start_ns: end_ns - earlier * step_ns, end_ns, step_ns };
        let series = self.environment.engines.range(&self.scope, &rule.expression, steps).await?;
        let mut samples: BTreeMap<i64, Vec<ResultSample>> = BTreeMap::new();
        for mut series in series {
            if let Some((ts_ns, value)) = series.points.pop() {
                samples.entry(ts_ns).or_default().push(ResultSample { labels: series.labels, value });
            }
        }
        let (mut held, mut charge) = (BTreeMap::new(), self.new_charge());
        let mut memory = Reservation { charge: &mut charge, bytes: 0 };
        for (ts_ns, samples) in samples {
            let ts_ns = ts_ns + (evaluated_ns - end_ns);
            let values: Vec<f64> = samples.iter().map(|sample| sample.value.float().unwrap_or(0.0)).collect();
            let texts = self.expand(rule, samples, ts_ns, &mut memory).await?.texts;
            for (texts, value) in texts.into_iter().zip(values) {
                held.insert(texts.labels.clone(), (ts_ns, texts, value));
            }
        }
        Ok(held)
    }

    /// Forgets states from before the start or a freeze that no evaluation has confirmed until `now_ns`.
    pub(super) fn end_restoration(&mut self, now_ns: i64) {
        if self.arrival.is_some_and(|arrival| now_ns - arrival.first_ns > RESTORATION_NS) {
            let settled = self.rules.iter_mut().filter(|state| state.freeze.is_none() && state.gap.is_none());
            settled.for_each(|state| state.alerts.end_restoration());
        }
    }

    /// Newest samples of the group's tenant in the `lookback_ns` before `until_ns`, whatever its policy.
    async fn newest(&self, selector: &str, until_ns: i64, lookback_ns: i64) -> Result<Vec<ResultSample>> {
        let scope = Scope { tenants: vec![self.group.key.tenant.clone()], ..self.scope.clone() };
        let selector = Expression::parse(selector, Ambiguous::PromQl)?;
        self.unrestricted.engines.newest(&scope, &selector, until_ns, lookback_ns).await
    }
}

/// Whether `rule` may have an alert with `labels`.
fn may_belong(labels: &Labels, rule: &ParsedRule) -> bool {
    labels.get(ALERT_NAME) == Some(&rule.definition.alert)
        && rule.templates.as_ref().is_some_and(|templates| templates.may_have(labels))
}

/// Alerts by their labels, from samples of [`ALERTS`] and [`ALERTS_FOR_STATE`].
fn recorded_alerts(samples: &[ResultSample]) -> BTreeMap<Labels, RecordedAlert> {
    let mut series: BTreeMap<Labels, Vec<&ResultSample>> = BTreeMap::new();
    for sample in samples {
        series.entry(alert_labels(&sample.labels)).or_default().push(sample);
    }
    let alert = |(labels, samples): (Labels, Vec<&ResultSample>)| {
        let is_metric = |sample: &&&ResultSample, name| sample.labels.get(METRIC_NAME) == Some(name);
        let active = samples.iter().find(|sample| is_metric(sample, ALERTS_FOR_STATE))?;
        let mut states = samples.iter().filter(|sample| is_metric(sample, ALERTS));
        let is_firing =
            states.any(|sample| sample.labels.get(ALERT_STATE) == Some(AlertState::Firing.name()));
        let active_ns = (active.value.float()? * 1e9) as i64;
        let series = samples.iter().map(|sample| sample.labels.clone()).collect();
        Some((labels, RecordedAlert { active_ns, is_firing, series }))
    };
    series.into_iter().filter_map(alert).collect()
}

/// `text` as a regular expression that matches only it.
fn escaped(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        if c.is_ascii_punctuation() && c != '_' {
            escaped.push('\\');
        }
        escaped.push(c);
    }
    escaped
}
