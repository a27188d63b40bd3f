//! Continues the alerts of the Prometheus that this server has replaced, and holds rules while its history is
//! imported.
//!
//! `Predecessor::set_alerts` rebuilds the pending and firing alerts from the last samples of
//! `ALERTS_FOR_STATE` and `ALERTS`. `continue_alerts` then assigns them to rules by name and labels, so that
//! their timers continue.
//!
//! A held rule is a frozen rule whose freeze is expected, so it does not count as failing and raises no alert
//! about itself. It also starts no alerts on the partial data, because a daily average means little while
//! only the last minutes have arrived.

use super::expansion::Reservation;
use super::{ALERT_STATE, ALERTS, ALERTS_FOR_STATE, GroupEvaluator, alert_labels};
use crate::alert::{AlertState, Resending};
use crate::expand::{ALERT_NAME, AlertTexts, METRIC_NAME, ResultSample};
use crate::group::ParsedRule;
use alert_state::{GroupState, Record};
use base::unit::{MINUTE_NS, MS_NS, SECOND_NS};
use model::{Labels, Tenant};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::sync::SetOnce;

/// Time within which the initial rule groups are loaded. A group that is added later has no history in
/// Prometheus.
const LOADING_NS: i64 = 5 * MINUTE_NS;

/// The Prometheus that the server has replaced.
pub struct Predecessor {
    /// Time at which this server replaced Prometheus.
    switch_ns: i64,
    /// Its last alerts, and the time at which this process has read them.
    alerts: SetOnce<(BTreeMap<Labels, LastAlert>, i64)>,
    is_importing: AtomicBool,
}

/// An alert that was pending or firing at `seen_ns`, and that Prometheus has not ended.
#[derive(Clone, Copy)]
struct LastAlert {
    seen_ns: i64,
    active_ns: i64,
    is_firing: bool,
}

impl Predecessor {
    /// A Prometheus that was replaced at `switch_ns`, and whose history is being imported.
    pub fn new(switch_ns: i64) -> Self {
        Self { switch_ns, alerts: SetOnce::new(), is_importing: AtomicBool::new(true) }
    }

    /// Whether `series` describes an alert.
    pub fn is_alert_state(series: &Labels) -> bool {
        matches!(series.get(METRIC_NAME), Some(ALERTS | ALERTS_FOR_STATE))
    }

    /// Sets the alerts of Prometheus from the last sample of each alert state series. Timestamps are Unix
    /// milliseconds.
    pub fn set_alerts(&self, mut samples: Vec<(Labels, i64, f64)>, now_ns: i64) {
        // A series can occur twice if Prometheus had dropped it in between. After sorting, its newest sample
        // wins.
        samples.sort_by_key(|(_, ts_ms, _)| *ts_ms);
        let mut last = BTreeMap::new();
        last.extend(samples.into_iter().map(|(labels, ts_ms, value)| (labels, (ts_ms, value))));
        // A stale marker, which is a NaN, ends a series.
        last.retain(|_, (_, value)| !value.is_nan());
        let is_firing = |series: &Labels| series.get(ALERT_STATE) == Some(AlertState::Firing.name());
        let firing_ms: BTreeMap<_, _> = last
            .iter()
            .filter(|(series, _)| is_firing(series))
            .map(|(series, (ts_ms, _))| (alert_labels(series), *ts_ms))
            .collect();
        let starts = last.iter().filter(|(series, _)| series.get(METRIC_NAME) == Some(ALERTS_FOR_STATE));
        let alerts = starts.map(|(series, (ts_ms, active_s))| {
            let labels = alert_labels(series);
            let seen_ns = ts_ms.saturating_mul(MS_NS).clamp(0, now_ns.max(0));
            let active_ns = (*active_s as i64).saturating_mul(SECOND_NS).clamp(0, seen_ns);
            let is_firing = firing_ms.get(&labels).is_some_and(|firing_ms| firing_ms >= ts_ms);
            (labels, LastAlert { seen_ns, active_ns, is_firing })
        });
        // Only the first call counts.
        let _ = self.alerts.set((alerts.collect(), now_ns));
    }

    /// Waits for [`Predecessor::set_alerts`]. No rule may be evaluated before it.
    pub async fn wait_for_alerts(&self) {
        self.alerts.wait().await;
    }

    /// Notes that the import has ended. A rule that still lacks history is frozen as in any outage.
    pub fn end_import(&self) {
        self.is_importing.store(false, Ordering::Relaxed);
    }
}

/// Whether `rule` can have made an alert with `labels`. Rules often share a name, and differ in their `severity`.
fn may_have_made(rule: &ParsedRule, labels: &Labels) -> bool {
    let fits =
        |(name, value): (&String, &String)| value.contains("{{") || labels.get(name).unwrap_or("") == value;
    labels.get(ALERT_NAME) == Some(&rule.definition.alert) && rule.definition.labels.iter().all(fits)
}

impl GroupEvaluator {
    fn predecessor(&self) -> Option<&Predecessor> {
        self.environment.predecessor.as_deref().filter(|_| self.group.key.tenant == Tenant::single())
    }

    /// Whether the frozen rules of the group are held for an import.
    pub(super) fn is_importing(&self) -> bool {
        self.predecessor().is_some_and(|predecessor| predecessor.is_importing.load(Ordering::Relaxed))
    }

    /// Hands the alerts of Prometheus to each rule that, according to the `stored` state, has had no complete
    /// evaluation since the switch.
    pub(super) async fn continue_alerts(&mut self, stored: &GroupState, ts_ns: i64) {
        let Some(predecessor) = self.predecessor() else { return };
        let switch_ns = predecessor.switch_ns.min(ts_ns - 1);
        let is_new =
            |(_, read_ns): &&(_, i64)| ts_ns - read_ns <= self.interval_ns.saturating_add(LOADING_NS);
        let Some((alerts, _)) = predecessor.alerts.get().filter(is_new) else { return };
        let mut of_rules = Vec::new();
        for rule in self.group.rules.iter().filter(|rule| rule.definition.is_alert()) {
            let is_own = |(labels, alert): &(&Labels, &LastAlert)| {
                may_have_made(rule, labels)
                    && switch_ns - alert.seen_ns <= self.environment.outage_tolerance_ns
            };
            let own = alerts.iter().filter(is_own);
            let records =
                own.map(|(labels, alert)| (labels.clone(), self.record_of(rule, *alert, switch_ns)));
            let (labels, records): (Vec<_>, Vec<_>) = records.unzip();
            of_rules.push(Vec::from_iter(self.texts_of(rule, labels, ts_ns).await.into_iter().zip(records)));
        }
        // The trackers of the alerting rules are the last ones.
        for ((id, tracker), alerts) in self.trackers().into_iter().rev().zip(of_rules.into_iter().rev()) {
            if stored.rules.get(&id).is_none_or(|state| state.complete_ns <= switch_ns) {
                tracker.take_over(alerts, switch_ns);
            }
        }
    }

    /// The state of `alert` at `switch_ns`. If Alertmanager has resolved it since, only an evaluation makes it fire again.
    fn record_of(&self, rule: &ParsedRule, alert: LastAlert, switch_ns: i64) -> Record {
        let LastAlert { seen_ns, active_ns, is_firing } = alert;
        let valid_ns = Resending::new(self.environment.resend_ns, self.interval_ns, seen_ns).valid_until_ns;
        let fired_ns = active_ns.saturating_add(rule.timing.hold_ns).min(seen_ns);
        let fired_ns = (is_firing && switch_ns <= valid_ns).then_some(fired_ns);
        // A `for` timer pauses while no ruler evaluates the rule.
        let pause_ns = if is_firing { 0 } else { (switch_ns - seen_ns - self.interval_ns).max(0) };
        Record { seen_ns: switch_ns, active_ns: active_ns + pause_ns, fired_ns, ..Record::default() }
    }

    /// The texts of alerts with these `labels`. Prometheus stores neither annotations nor values, so `$value` is NaN.
    async fn texts_of(&self, rule: &ParsedRule, labels: Vec<Labels>, ts_ns: i64) -> Vec<AlertTexts> {
        let sample = |labels: &Labels| ResultSample { labels: labels.clone(), value: f64::NAN.into() };
        let mut memory = Reservation { charge: &mut self.new_charge(), bytes: 0 };
        let expanded = self.expand(rule, labels.iter().map(sample).collect(), ts_ns, &mut memory).await;
        // An alert without annotations is better than one that is resolved.
        let mut annotations = expanded.unwrap_or_default().texts.into_iter().map(|texts| texts.annotations);
        let texts = |labels| AlertTexts::new(labels, annotations.next().unwrap_or_default());
        labels.into_iter().map(texts).collect()
    }
}
