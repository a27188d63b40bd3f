//! The alerts of a rule and their states: pending while the expression has held for less than `for`, then
//! firing, then resolved.
//!
//! `AlertTracker::update` applies the result of one evaluation, and `take_due` returns the messages to send.
//! Two cases need more care:
//!
//! - Missed evaluations do not count towards the `for` and `keep_firing_for` timers (`Alert::resume`).
//! - An evaluation over incomplete data (`update_part`) ends an alert only if it read all the streams that
//!   were read when the alert was last found (`Basis`).

mod backdating;
mod erasure;
mod record;

pub use erasure::{annotation_list, annotation_set};

use crate::evidence_reference::EvidenceReference;
use crate::expand::{AlertTexts, annotation_bytes};
use crate::failure::ServiceFailure;
use alert_state::{AlertId, ENDED_RETENTION_NS, Record};
use base::{Error, Result};
use label_access::Provenance;
use model::Labels;
use model::service::ServiceId;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tenant_state::Reading;

/// Memory of an alert besides its texts: its state, its copy in the status, its two series and its message.
const ALERT_BYTES: usize = 900;

/// Copies of the labels: in the alert, in its two series, and in the batch that writes them.
const LABEL_COPIES: usize = 4;

/// Annotations are held twice: once in the alert, and once while the next evaluation builds them or while
/// they are being sent.
pub(crate) const ANNOTATION_COPIES: usize = 2;

/// Memory of an alert with `labels`, without its annotations.
pub(crate) fn alert_bytes(labels: &Labels) -> usize {
    ALERT_BYTES + LABEL_COPIES * labels.bytes().len()
}

/// State of an alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum AlertState {
    /// The expression does not hold any more.
    Inactive,
    /// The expression holds, but not long enough yet.
    Pending,
    /// The alert is sent to receivers.
    Firing,
}

impl AlertState {
    /// Name in answers of the API and in the label `alertstate`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Inactive => "inactive",
            Self::Pending => "pending",
            Self::Firing => "firing",
        }
    }
}

/// Alert for one series of the result. Times are Unix nanoseconds.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Alert {
    /// Labels and annotations of the newest evaluation.
    pub texts: AlertTexts,
    /// Value of the series in the newest evaluation; 0 for a histogram.
    #[serde(with = "float_bits")]
    pub value: f64,
    /// State.
    pub state: AlertState,
    /// Time at which the expression began to hold.
    pub active_ns: i64,
    /// Time at which the alert began to fire.
    pub fired_ns: Option<i64>,
    /// Time at which it was resolved.
    pub resolved_ns: Option<i64>,
    /// First evaluation in which the expression did not hold, while `keep_firing_for` keeps the alert firing.
    pub keep_firing_since_ns: Option<i64>,
    /// Time of the last evaluation that found, kept or ended the alert.
    #[serde(skip)]
    seen_ns: i64,
    /// How complete the data was when this process last found the alert.
    #[serde(skip)]
    basis: Basis,
    /// The state of the `for` timer before the last gap in evaluations, which `extend_back` may restore.
    #[serde(skip)]
    pause: Option<Pause>,
    /// Annotations about the rows behind the alert, which are added when it is sent.
    pub evidence: Vec<(String, String)>,
    /// The evidence in the form that the alert history stores.
    #[serde(skip)]
    pub(crate) reference: Option<Arc<EvidenceReference>>,
    /// The read of the stores that produced the labels and annotations; `None` if they do not come from rows.
    #[serde(skip)]
    pub(crate) reading: Option<Arc<Reading>>,
    /// Whether a delete request arrived after `reading` began, so that the evidence was dropped.
    #[serde(skip)]
    is_outdated: bool,
    /// Whether the alert was taken over from Prometheus and no evaluation has found it yet. It may then
    /// belong to another rule with the same name and labels, so no resolved notification is sent:
    /// Alertmanager resolves the alert unless that rule resends it.
    #[serde(skip)]
    is_unconfirmed: bool,
    /// Service that fails, if the alert says so.
    pub failure: Option<ServiceFailure>,
    /// Services that the evidence names as causes, whatever the alert says about its own service.
    #[serde(skip)]
    pub(crate) causes: Vec<ServiceId>,
    /// Evaluation after which the alert was sent for the last time.
    last_sent_ns: Option<i64>,
    /// The last state that was written to the alert history.
    logged: AlertState,
}

/// Serializes floats as their bit patterns, because JSON has neither infinity nor NaN.
mod float_bits {
    use serde::{Deserialize as _, Deserializer, Serializer};

    pub fn serialize<S: Serializer>(value: &f64, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_u64(value.to_bits())
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<f64, D::Error> {
        u64::deserialize(deserializer).map(f64::from_bits)
    }
}

/// Message about an alert for receivers.
#[derive(Clone, Debug, PartialEq)]
pub struct AlertMessage {
    /// Labels and annotations.
    pub texts: AlertTexts,
    /// Time at which the alert began to fire.
    pub starts_ns: i64,
    /// Time at which it was resolved or, while it fires, after which it counts as resolved if no other message comes.
    pub ends_ns: i64,
    /// Link to the expression and its result.
    pub generator_url: String,
    /// Value of its series, for the messages of the built-in Alertmanager.
    pub value: Option<f64>,
    /// Facts about the rule, for the built-in Alertmanager.
    pub provenance: Option<Arc<Provenance>>,
    /// Service that fails, if the alert says so.
    pub failure: Option<ServiceFailure>,
    /// Services that the evidence names as causes. Pins retain the data of these services too.
    pub causes: Vec<ServiceId>,
    /// The read of the stores that produced the labels and annotations; `None` if they do not come from rows.
    pub reading: Option<Arc<Reading>>,
}

/// Durations of a rule that decide on the states of its alerts.
#[derive(Clone, Copy, Debug, Default)]
pub struct AlertTiming {
    /// `for`
    pub hold_ns: i64,
    /// `keep_firing_for`
    pub keep_firing_ns: i64,
}

/// Timing for resending firing alerts.
#[derive(Clone, Copy, Debug)]
pub struct Resending {
    /// Time after which an alert is sent again.
    pub delay_ns: i64,
    /// Time after which a firing alert that is sent now counts as resolved if no other message comes.
    pub valid_until_ns: i64,
}

impl Resending {
    /// The times at `now_ns` for a group that is evaluated every `interval_ns`.
    pub fn new(delay_ns: i64, interval_ns: i64, now_ns: i64) -> Self {
        // Two evaluations or deliveries may fail before receivers consider the alert resolved.
        Self { delay_ns, valid_until_ns: now_ns.saturating_add(delay_ns.max(interval_ns).saturating_mul(4)) }
    }
}

/// How complete the data of an evaluation was.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Basis {
    Complete,
    /// Some streams are missing, but none has rows after this time. The evaluation read none of their rows.
    RowsAfter(i64),
    /// Any rows may be missing.
    #[default]
    Unknown,
}

impl Basis {
    /// Whether an evaluation on this basis has read every stream that an evaluation on the `earlier` basis
    /// read. Only then does the absence of an alert prove that it has ended.
    fn includes(self, earlier: Self) -> bool {
        match (self, earlier) {
            (Self::Complete, _) => true,
            (Self::RowsAfter(own_ns), Self::RowsAfter(earlier_ns)) => own_ns <= earlier_ns,
            _ => false,
        }
    }
}

/// Thresholds that distinguish a gap in evaluations from the normal interval. With the default, no evaluation
/// counts as missed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pace {
    /// Time between two evaluations. Any time beyond it does not count towards the timers of an alert.
    pub interval_ns: i64,
    /// Longest pause in evaluations after which a `for` timer still continues.
    pub outage_tolerance_ns: i64,
}

impl Default for Pace {
    fn default() -> Self {
        Self { interval_ns: i64::MAX, outage_tolerance_ns: i64::MAX }
    }
}

/// The state of an alert's `for` timer when a gap in evaluations began.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Pause {
    active_ns: i64,
    /// First evaluation that was missed.
    missed_ns: i64,
}

/// Alerts of one rule.
#[derive(Clone, Debug, Default)]
pub struct AlertTracker {
    alerts: BTreeMap<Labels, Alert>,
    /// Timers inherited from earlier rulers, without their alerts' labels. A timer continues if an evaluation
    /// finds its alert.
    inherited: BTreeMap<AlertId, Record>,
    /// Inherited timers by alert labels, read from the metrics of a release that did not store alert state.
    pub(crate) recorded: BTreeMap<Labels, Record>,
    /// See [`alert_state::RuleId::ANY`].
    pub(crate) of_any_rule: Option<Arc<BTreeMap<AlertId, Record>>>,
    /// Newest evaluation over complete data by any ruler; 0 before the first one.
    pub(crate) complete_ns: i64,
    pub(crate) pace: Pace,
    /// The read of the stores that the next results come from.
    reading: Option<Arc<Reading>>,
}

impl AlertTracker {
    /// Updates all alerts after an evaluation over complete data at `ts_ns`, which found `found`. Returns the number of alerts
    /// that are pending or firing.
    ///
    /// # Errors
    /// Prometheus's error message if two alerts have the same labels. Nothing is changed then.
    pub fn update(
        &mut self,
        ts_ns: i64,
        timing: AlertTiming,
        found: Vec<(AlertTexts, f64)>,
    ) -> Result<usize> {
        self.update_part(ts_ns, timing, found, Basis::Complete)?;
        // Forget pending alerts that ended without having fired.
        self.alerts.retain(|_, alert| alert.resolved_ns.is_none() || alert.fired_ns.is_some());
        self.complete_ns = ts_ns;
        self.of_any_rule = None;
        // This evaluation did not find the remaining inherited alerts. Keep only those that `keep_firing_for`
        // still keeps firing.
        self.inherited.retain(|_, record| {
            record.seen_ns = ts_ns;
            record.is_firing() && ts_ns - *record.kept_ns.get_or_insert(ts_ns) < timing.keep_firing_ns
        });
        for (labels, record) in
            std::mem::take(&mut self.recorded).into_iter().filter(|(_, record)| record.kept_ns.is_some())
        {
            let texts = AlertTexts::new(labels.clone(), Default::default());
            self.alerts.entry(labels).or_insert(Alert::new(texts, &Record { seen_ns: ts_ns, ..record }));
        }
        Ok(self.active().count())
    }

    /// Like [`AlertTracker::update`], but the data is only as complete as `basis` says. An alert that was not
    /// `found` is left unchanged if it may depend on the missing data.
    pub(crate) fn update_part(
        &mut self,
        ts_ns: i64,
        timing: AlertTiming,
        found: Vec<(AlertTexts, f64)>,
        basis: Basis,
    ) -> Result<usize> {
        let labels: BTreeSet<Labels> = found.iter().map(|(texts, _)| texts.labels.clone()).collect();
        if labels.len() < found.len() {
            return Err(Error::invalid(
                "vector contains metrics with the same labelset after applying alert labels",
            ));
        }
        for (texts, value) in found {
            let labels = texts.labels.clone();
            let known = self.alerts.remove(&labels).filter(|alert| alert.state != AlertState::Inactive);
            let mut alert = known.unwrap_or_else(|| {
                let id = AlertId::of(&labels);
                let of_any_rule = || self.of_any_rule.as_ref()?.get(&id).cloned();
                let earlier =
                    self.inherited.remove(&id).or_else(of_any_rule).or(self.recorded.remove(&labels));
                Alert::new(
                    texts.clone(),
                    &earlier.unwrap_or(Record { seen_ns: ts_ns, active_ns: ts_ns, ..Record::default() }),
                )
            });
            alert.set_texts(texts, value, self.reading.clone());
            alert.resume(ts_ns, self.pace);
            (alert.basis, alert.keep_firing_since_ns, alert.is_unconfirmed) = (basis, None, false);
            if alert.state == AlertState::Pending && ts_ns - alert.active_ns >= timing.hold_ns {
                (alert.state, alert.fired_ns) = (AlertState::Firing, Some(ts_ns));
            }
            self.alerts.insert(labels, alert);
        }
        self.alerts.retain(|own, alert| {
            if alert.state != AlertState::Inactive && basis.includes(alert.basis) && !labels.contains(own) {
                alert.resume(ts_ns, self.pace);
                alert.expression_ended(ts_ns, timing);
            }
            alert.resolved_ns.is_none_or(|resolved_ns| ts_ns - resolved_ns <= ENDED_RETENTION_NS)
        });
        Ok(self.active().count())
    }

    /// Moves the start of a pending alert back to `active_ns`, the time of a missed evaluation since which
    /// the expression has held. Applies only if the alert was first seen at or before `first_seen_ns`. If the
    /// expression held throughout the gap, the alert gets back the start that it had before the gap.
    pub fn extend_back(&mut self, labels: &Labels, first_seen_ns: i64, active_ns: i64) {
        if let Some(alert) = self.alerts.get_mut(labels)
            && alert.state == AlertState::Pending
        {
            let pause = alert.pause.filter(|pause| (active_ns..=first_seen_ns).contains(&pause.missed_ns));
            if pause.is_some() || alert.active_ns <= first_seen_ns {
                alert.active_ns = alert.active_ns.min(pause.map_or(active_ns, |pause| pause.active_ns));
            }
        }
    }

    /// Memory of all alerts, each with `extra_bytes` more.
    pub(crate) fn bytes(&self, extra_bytes: usize) -> usize {
        self.alerts.values().map(|alert| alert.bytes() + extra_bytes).sum()
    }

    /// Memory of the alerts that are kept although the expression no longer holds, each with `extra_bytes` more: resolved alerts,
    /// and alerts that fire because of `keep_firing_for`.
    pub(crate) fn ended_bytes(&self, extra_bytes: usize) -> usize {
        let has_ended = |alert: &&Alert| alert.resolved_ns.or(alert.keep_firing_since_ns).is_some();
        self.alerts.values().filter(has_ended).map(|alert| alert.bytes() + extra_bytes).sum()
    }

    /// Number of the alerts that fire only because of `keep_firing_for`.
    pub(crate) fn kept_count(&self) -> usize {
        self.active().filter(|alert| alert.keep_firing_since_ns.is_some()).count()
    }

    /// Frees the memory of ended alerts after a limit has stopped the evaluation at `ts_ns`; otherwise they
    /// would stop all later evaluations, too. Resolved alerts that were sent are dropped early, and
    /// `keep_firing_for` keeps counting down.
    pub(crate) fn make_room(&mut self, ts_ns: i64, timing: AlertTiming) {
        self.alerts.retain(|_, alert| alert.resolved_ns.is_none() || alert.last_sent_ns < alert.resolved_ns);
        let kept = self.alerts.values_mut().filter(|alert| alert.keep_firing_since_ns.is_some());
        kept.for_each(|alert| alert.expression_ended(ts_ns, timing));
    }

    /// Pending and firing alerts, sorted by labels.
    pub fn active(&self) -> impl Iterator<Item = &Alert> {
        self.alerts.values().filter(|alert| alert.state != AlertState::Inactive)
    }

    /// Alerts that began to fire or were resolved since the last call.
    pub fn take_changes(&mut self) -> Vec<Alert> {
        let is_changed = |alert: &&mut Alert| alert.fired_ns.is_some() && alert.state != alert.logged;
        let changed = self.alerts.values_mut().filter(is_changed).map(|alert| {
            alert.logged = alert.state;
            alert.clone()
        });
        changed.collect()
    }

    /// Firing alerts that were not sent yet, or not since they were confirmed after a delete request.
    pub fn new_firing(&self) -> impl Iterator<Item = &Alert> {
        self.active().filter(|alert| {
            alert.state == AlertState::Firing && alert.last_sent_ns.is_none() && !alert.is_outdated
        })
    }

    /// The alert with `labels`.
    pub fn get_mut(&mut self, labels: &Labels) -> Option<&mut Alert> {
        self.alerts.get_mut(labels)
    }

    /// Returns the firing and resolved alerts that receivers must be notified of after the evaluation at
    /// `ts_ns`, and marks them as sent.
    pub fn take_due(
        &mut self,
        ts_ns: i64,
        resending: Resending,
        generator_url: &str,
        provenance: &Arc<Provenance>,
    ) -> Vec<AlertMessage> {
        let due = self.alerts.values_mut().filter(|alert| alert.is_due(ts_ns, resending.delay_ns));
        let messages = due.map(|alert| {
            alert.last_sent_ns = Some(ts_ns);
            alert.message(resending.valid_until_ns, generator_url, provenance)
        });
        messages.collect()
    }
}

impl Alert {
    /// Message about the alert. If the alert fires, the message holds until `valid_until_ns`.
    pub(crate) fn message(
        &self,
        valid_until_ns: i64,
        generator_url: &str,
        provenance: &Arc<Provenance>,
    ) -> AlertMessage {
        AlertMessage {
            texts: AlertTexts::new(
                self.texts.labels.clone(),
                if self.evidence.is_empty() {
                    self.texts.annotations.clone()
                } else {
                    self.annotations().cloned().collect()
                },
            ),
            starts_ns: self.fired_ns.unwrap_or(self.active_ns),
            ends_ns: self.resolved_ns.unwrap_or(valid_until_ns),
            generator_url: generator_url.to_owned(),
            value: Some(self.value),
            provenance: Some(provenance.clone()),
            failure: self.failure.clone(),
            causes: self.causes.clone(),
            reading: self.reading.clone(),
        }
    }

    /// The rule's annotations, followed by the evidence annotations about the rows behind the alert.
    pub fn annotations(&self) -> impl Iterator<Item = &(String, String)> {
        self.texts.annotations.iter().chain(&self.evidence)
    }

    /// Memory of the alert and its copies.
    pub fn bytes(&self) -> usize {
        let named = self.causes.iter().map(|cause| size_of::<ServiceId>() + cause.name.len()).sum::<usize>();
        let causes = named + self.failure.as_ref().map_or(0, ServiceFailure::bytes);
        let texts = annotation_bytes(&self.texts.annotations) + annotation_bytes(&self.evidence);
        let reference = self.reference.as_deref().map_or(0, EvidenceReference::bytes);
        let result = self.texts.result_labels.as_ref().map_or(0, |labels| labels.bytes().len());
        alert_bytes(&self.texts.labels) + result + reference + ANNOTATION_COPIES * (texts + causes)
    }

    /// Excludes the evaluations that were skipped before `ts_ns` from the `for` and `keep_firing_for` timers.
    /// After a gap longer than the outage tolerance, the `for` timer restarts.
    fn resume(&mut self, ts_ns: i64, pace: Pace) {
        let passed_ns = ts_ns.saturating_sub(std::mem::replace(&mut self.seen_ns, ts_ns));
        // The skipped time is negative if the clock was set back.
        let skipped_ns = passed_ns - passed_ns.clamp(0, pace.interval_ns);
        if self.state == AlertState::Pending && skipped_ns > pace.outage_tolerance_ns {
            (self.pause, self.active_ns) = (None, ts_ns);
        } else if self.state == AlertState::Pending && skipped_ns != 0 {
            self.pause = Some(Pause { active_ns: self.active_ns, missed_ns: ts_ns - skipped_ns });
            self.active_ns += skipped_ns;
        }
        self.keep_firing_since_ns = self.keep_firing_since_ns.map(|kept_ns| kept_ns + skipped_ns);
    }

    /// Resolves the alert because its expression did not hold at `ts_ns`, unless `keep_firing_for` still
    /// applies.
    fn expression_ended(&mut self, ts_ns: i64, timing: AlertTiming) {
        if self.state == AlertState::Firing && timing.keep_firing_ns > 0 {
            let since_ns = *self.keep_firing_since_ns.get_or_insert(ts_ns);
            if ts_ns - since_ns < timing.keep_firing_ns {
                return;
            }
        }
        if self.state != AlertState::Inactive {
            self.state = AlertState::Inactive;
            self.resolved_ns = Some(ts_ns);
        }
    }

    /// Whether the alert must be sent at `ts_ns`: it has fired but was never sent, it was resolved after the
    /// last message, or `resend_ns` has passed. A clock that was set back also causes a resend.
    fn is_due(&self, ts_ns: i64, resend_ns: i64) -> bool {
        match (self.fired_ns, self.last_sent_ns) {
            (None, _) => false,
            _ if self.is_unconfirmed && self.resolved_ns.is_some() => false,
            (_, None) => true,
            (_, Some(sent_ns)) => {
                self.resolved_ns.is_some_and(|resolved_ns| resolved_ns > sent_ns)
                    || !(sent_ns..=sent_ns + resend_ns).contains(&ts_ns)
            }
        }
    }
}

#[cfg(test)]
mod tests;
