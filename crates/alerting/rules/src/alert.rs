//! Alerts of a rule and their states: pending while the expression holds for less than `for`, then firing, then resolved.

mod erasure;

pub(crate) use erasure::annotation_set;

use crate::evidence_reference::EvidenceReference;
use crate::expand::{AlertTexts, annotation_bytes};
use crate::failure::ServiceFailure;
use base::unit::MINUTE_NS;
use base::{Error, Result};
use model::Labels;
use model::service::ServiceId;
use policy::Provenance;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tenant_state::Reading;

/// Time for which a resolved alert is remembered, so that receivers learn of it even if they could not be reached.
const RESOLVED_RETENTION_NS: i64 = 15 * MINUTE_NS;

/// Memory of an alert besides its texts: its state, its copy in the status, its two series and its message.
const ALERT_BYTES: usize = 900;

/// Copies of the labels: in the alert, in its two series, and in the batch that writes them.
const LABEL_COPIES: usize = 4;

/// Copies of the annotations: in the alert, and those that the next evaluation makes or that are being sent.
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
    /// The alert is from before an outage, and the expression has not held since. Until this time it goes on firing, because
    /// data may still be missing.
    #[serde(default)]
    pub unconfirmed_until_ns: Option<i64>,
    /// Annotations about the rows behind the alert, which are added when it is sent.
    pub evidence: Vec<(String, String)>,
    /// The form in which the history stores them.
    #[serde(skip)]
    pub(crate) reference: Option<Arc<EvidenceReference>>,
    /// Source of its texts; `None` if they do not come from rows.
    #[serde(skip)]
    pub(crate) reading: Option<Arc<Reading>>,
    /// Whether a delete request arrived after `reading` began, so that the evidence was dropped.
    #[serde(skip)]
    is_outdated: bool,
    /// Service that fails, if the alert says so.
    #[serde(default)]
    pub failure: Option<ServiceFailure>,
    /// Services that the evidence names as causes, whatever the alert says about its own service.
    #[serde(skip)]
    pub(crate) causes: Vec<ServiceId>,
    /// Evaluation after which the alert was sent for the last time.
    last_sent_ns: Option<i64>,
    /// Newest state in the history of alerts.
    logged: AlertState,
}

/// Numbers by their bits, because JSON has neither infinity nor NaN.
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
    /// Services that the evidence names as causes. Pins keep their data.
    pub causes: Vec<ServiceId>,
    /// Source of its texts; `None` if they do not come from rows.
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

/// Times for the repetition of alerts.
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
        // Two evaluations or deliveries may fail before receivers take the alert for resolved.
        Self { delay_ns, valid_until_ns: now_ns.saturating_add(delay_ns.max(interval_ns).saturating_mul(4)) }
    }
}

/// Alert that was pending before the process started, or before its rule was frozen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PendingBefore {
    /// Time at which the expression began to hold.
    pub active_ns: i64,
    /// First evaluation that was missed.
    pub missed_ns: i64,
}

impl PendingBefore {
    /// Beginning of the alert if the expression holds again at `ts_ns`: the time without evaluations does not count.
    fn resumed_ns(&self, ts_ns: i64) -> i64 {
        self.active_ns.saturating_add(ts_ns.saturating_sub(self.missed_ns).max(0))
    }
}

/// Alert that was firing before the process started.
#[derive(Clone, Debug, PartialEq)]
pub struct FiringBefore {
    /// Labels and annotations of the newest evaluation in which the expression held.
    pub texts: AlertTexts,
    /// Value of that evaluation.
    pub value: f64,
    /// Time at which the expression began to hold.
    pub active_ns: i64,
    /// Time at which the alert began to fire, or a little before.
    pub fired_ns: i64,
    /// Time since which `keep_firing_for` has kept the alert firing, without the time in which nothing was evaluated.
    pub keep_firing_since_ns: Option<i64>,
}

/// Alerts of one rule.
#[derive(Clone, Debug, Default)]
pub struct AlertTracker {
    alerts: BTreeMap<Labels, Alert>,
    /// Alerts that were pending before the start and have not been seen since.
    pending_before: BTreeMap<Labels, PendingBefore>,
    /// Alerts that are pending again, as they were before the start or the freeze.
    resumed: BTreeMap<Labels, PendingBefore>,
    /// Source of the next results.
    reading: Option<Arc<Reading>>,
}

impl AlertTracker {
    /// Restores the alerts from before the process started. The `pending` ones resume when the expression holds for the same
    /// labels again. The `firing` ones resume at once, and keep firing until `confirm_until_ns` even if the expression does not
    /// hold.
    pub fn restore(
        &mut self,
        pending: BTreeMap<Labels, PendingBefore>,
        firing: Vec<FiringBefore>,
        confirm_until_ns: i64,
    ) {
        let firing = firing.into_iter().map(|before| {
            let alert = Alert { reading: self.reading.clone(), ..Alert::restored(before, confirm_until_ns) };
            (alert.texts.labels.clone(), alert)
        });
        self.alerts = firing.collect();
        (self.pending_before, self.resumed) = (pending, BTreeMap::new());
    }

    /// Restores the state that an alert had `before` the process started, if it has been pending since the first evaluation in
    /// this process, at `first_ns`. `fired_ns` is set if the alert was firing before the start.
    pub(crate) fn restore_late(
        &mut self,
        labels: &Labels,
        before: PendingBefore,
        fired_ns: Option<i64>,
        first_ns: i64,
    ) {
        let is_unbroken =
            |alert: &&mut Alert| alert.state == AlertState::Pending && alert.active_ns <= first_ns;
        let Some(alert) = self.alerts.get_mut(labels).filter(is_unbroken) else { return };
        if fired_ns.is_some() {
            (alert.state, alert.logged) = (AlertState::Firing, AlertState::Firing);
            (alert.active_ns, alert.fired_ns) = (before.active_ns, fired_ns);
        } else {
            alert.active_ns = alert.active_ns.min(before.resumed_ns(first_ns));
        }
    }

    /// Takes the time from `since_ns` to `ts_ns`, in which the rule was frozen, out of `for` and `keep_firing_for`. Alerts that wait
    /// for a confirmation do so until `confirm_until_ns`.
    pub(crate) fn skip(&mut self, since_ns: i64, ts_ns: i64, confirm_until_ns: i64) {
        for (labels, alert) in &mut self.alerts {
            if alert.state == AlertState::Pending {
                self.resumed.insert(
                    labels.clone(),
                    PendingBefore { active_ns: alert.active_ns, missed_ns: since_ns },
                );
            }
            alert.skip(since_ns, ts_ns);
            alert.unconfirmed_until_ns = alert.unconfirmed_until_ns.map(|_| confirm_until_ns);
        }
    }

    /// Lets firing alerts go on without their expression until `until_ns`, or until it has held again.
    pub(crate) fn await_confirmation(&mut self, until_ns: i64) {
        for alert in self.alerts.values_mut().filter(|alert| alert.state == AlertState::Firing) {
            alert.unconfirmed_until_ns.get_or_insert(until_ns);
        }
    }

    /// Number of pending and firing alerts, with those from before the start.
    pub(crate) fn known_count(&self) -> usize {
        self.active().count() + self.pending_before.len()
    }

    /// Forgets the pending alerts from before the start.
    pub fn end_restoration(&mut self) {
        self.pending_before.clear();
        self.resumed.clear();
    }

    /// Updates all alerts after an evaluation at `ts_ns`, which found `found`. Returns the number of alerts that are
    /// pending or firing.
    ///
    /// # Errors
    /// The text of Prometheus if two alerts have the same labels; nothing is changed then.
    pub fn update(
        &mut self,
        ts_ns: i64,
        timing: AlertTiming,
        found: Vec<(AlertTexts, f64)>,
    ) -> Result<usize> {
        self.update_with(ts_ns, timing, found, |alert| alert.expression_ended(ts_ns, timing))
    }

    /// Updates the alerts from partial results. The alerts that were not `found` stay frozen until the evaluation at `next_ns`,
    /// unless `known` says that their labels show that they have ended.
    pub(crate) fn update_partly(
        &mut self,
        ts_ns: i64,
        next_ns: i64,
        timing: AlertTiming,
        found: Vec<(AlertTexts, f64)>,
        known: impl Fn(&Labels) -> bool,
    ) -> Result<usize> {
        self.update_with(ts_ns, timing, found, |alert| {
            if known(&alert.texts.labels) {
                alert.expression_ended(ts_ns, timing);
            } else {
                alert.skip(ts_ns, next_ns);
            }
        })
    }

    fn update_with(
        &mut self,
        ts_ns: i64,
        timing: AlertTiming,
        found: Vec<(AlertTexts, f64)>,
        update_missing: impl Fn(&mut Alert),
    ) -> Result<usize> {
        let mut found_by_labels = BTreeMap::new();
        for (texts, value) in found {
            if found_by_labels.insert(texts.labels.clone(), (texts, value)).is_some() {
                let text = "vector contains metrics with the same labelset after applying alert labels";
                return Err(Error::invalid(text));
            }
        }
        for alert in self.alerts.values_mut() {
            if !found_by_labels.contains_key(&alert.texts.labels) {
                update_missing(alert);
            }
        }
        let is_forgotten = |alert: &Alert| {
            let age_ns = alert.resolved_ns.map_or(0, |resolved_ns| ts_ns - resolved_ns);
            alert.state == AlertState::Inactive
                && (alert.fired_ns.is_none() || age_ns > RESOLVED_RETENTION_NS)
        };
        self.alerts.retain(|_, alert| !is_forgotten(alert));
        for (labels, (texts, value)) in found_by_labels {
            let known = self.alerts.remove(&labels).filter(|alert| alert.state != AlertState::Inactive);
            let before = self.pending_before.remove(&labels).filter(|_| known.is_none());
            let active_ns = before.map_or(ts_ns, |before| before.resumed_ns(ts_ns));
            self.resumed.extend(before.map(|before| (labels.clone(), before)));
            let mut alert = known.unwrap_or_else(|| Alert::pending(texts.clone(), active_ns));
            alert.set_texts(texts, value, self.reading.clone());
            (alert.keep_firing_since_ns, alert.unconfirmed_until_ns) = (None, None);
            if alert.state == AlertState::Pending && ts_ns - alert.active_ns >= timing.hold_ns {
                (alert.state, alert.fired_ns) = (AlertState::Firing, Some(ts_ns));
            }
            self.alerts.insert(labels, alert);
        }
        Ok(self.active().count())
    }

    /// Moves the start of a pending alert back to `active_ns`, if the alert was first seen at or before `first_seen_ns`.
    /// `active_ns` is the missed evaluation since which the expression has held. If that is the first missed evaluation, the
    /// alert gets the start that it had before the process started.
    pub fn extend_back(&mut self, labels: &Labels, first_seen_ns: i64, active_ns: i64) {
        let before = self.resumed.get(labels).filter(|before| active_ns <= before.missed_ns);
        let active_ns = before.map_or(active_ns, |before| before.active_ns);
        if let Some(alert) = self.alerts.get_mut(labels)
            && alert.state == AlertState::Pending
            && alert.active_ns <= first_seen_ns
        {
            alert.active_ns = alert.active_ns.min(active_ns);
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

    /// Frees what ended alerts hold, after a limit has stopped the evaluation at `ts_ns`. Otherwise they would stop all later
    /// ones, too. Resolved alerts that were sent are forgotten early, and `keep_firing_for` runs out.
    pub(crate) fn make_room(&mut self, ts_ns: i64, timing: AlertTiming) {
        self.alerts.retain(|_, alert| alert.resolved_ns.is_none() || alert.last_sent_ns < alert.resolved_ns);
        let kept = self.alerts.values_mut().filter(|alert| alert.keep_firing_since_ns.is_some());
        kept.for_each(|alert| alert.expression_ended(ts_ns, timing));
    }

    /// Removes all alerts, because the rule had too many.
    pub fn clear(&mut self) {
        self.alerts.clear();
    }

    /// Pending and firing alerts, sorted by labels.
    pub fn active(&self) -> impl Iterator<Item = &Alert> {
        self.alerts.values().filter(|alert| alert.state != AlertState::Inactive)
    }

    /// Alerts that began to fire or were resolved since the last call.
    pub fn take_changes(&mut self) -> Vec<Alert> {
        let is_changed =
            |alert: &&mut Alert| alert.state != AlertState::Pending && alert.state != alert.logged;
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

    /// Messages about the alerts that have fired and are resolved.
    pub(crate) fn resolutions(&self, generator_url: &str, provenance: &Arc<Provenance>) -> Vec<AlertMessage> {
        let message = |alert: &Alert| Some(alert.message(alert.resolved_ns?, generator_url, provenance));
        self.alerts.values().filter(|alert| alert.fired_ns.is_some()).filter_map(message).collect()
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
            texts: AlertTexts {
                labels: self.texts.labels.clone(),
                annotations: if self.evidence.is_empty() {
                    self.texts.annotations.clone()
                } else {
                    self.annotations().cloned().collect()
                },
            },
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

    /// Annotations of the rule, and those about the rows behind the alert.
    pub fn annotations(&self) -> impl Iterator<Item = &(String, String)> {
        self.texts.annotations.iter().chain(&self.evidence)
    }

    /// Memory of the alert and its copies.
    pub fn bytes(&self) -> usize {
        let named = self.causes.iter().map(|cause| size_of::<ServiceId>() + cause.name.len()).sum::<usize>();
        let causes = named + self.failure.as_ref().map_or(0, ServiceFailure::bytes);
        let texts = annotation_bytes(&self.texts.annotations) + annotation_bytes(&self.evidence);
        let reference = self.reference.as_deref().map_or(0, EvidenceReference::bytes);
        alert_bytes(&self.texts.labels) + reference + ANNOTATION_COPIES * (texts + causes)
    }

    fn pending(texts: AlertTexts, active_ns: i64) -> Self {
        Self {
            texts,
            value: 0.0,
            state: AlertState::Pending,
            active_ns,
            fired_ns: None,
            resolved_ns: None,
            keep_firing_since_ns: None,
            unconfirmed_until_ns: None,
            evidence: Vec::new(),
            reference: None,
            reading: None,
            is_outdated: false,
            failure: None,
            causes: Vec::new(),
            last_sent_ns: None,
            logged: AlertState::Pending,
        }
    }

    fn restored(before: FiringBefore, confirm_until_ns: i64) -> Self {
        Self {
            value: before.value,
            state: AlertState::Firing,
            fired_ns: Some(before.fired_ns),
            keep_firing_since_ns: before.keep_firing_since_ns,
            unconfirmed_until_ns: Some(confirm_until_ns),
            logged: AlertState::Firing,
            ..Self::pending(before.texts, before.active_ns)
        }
    }

    /// Takes the time from `since_ns` to `ts_ns` out of `for` and `keep_firing_for`.
    fn skip(&mut self, since_ns: i64, ts_ns: i64) {
        let skipped = |start_ns: i64| start_ns.saturating_add(ts_ns.saturating_sub(since_ns).max(0));
        if self.state == AlertState::Pending {
            self.active_ns = skipped(self.active_ns);
        }
        self.keep_firing_since_ns = self.keep_firing_since_ns.map(|kept_ns| skipped(kept_ns).min(ts_ns));
    }

    /// The expression did not hold at `ts_ns`.
    fn expression_ended(&mut self, ts_ns: i64, timing: AlertTiming) {
        if self.state == AlertState::Firing && timing.keep_firing_ns > 0 {
            let since_ns = *self.keep_firing_since_ns.get_or_insert(ts_ns);
            if ts_ns - since_ns < timing.keep_firing_ns {
                return;
            }
        }
        if self.unconfirmed_until_ns.is_some_and(|until_ns| ts_ns < until_ns) {
            return;
        }
        if self.state != AlertState::Inactive {
            self.state = AlertState::Inactive;
            self.resolved_ns = Some(ts_ns);
        }
    }

    fn is_due(&self, ts_ns: i64, resend_ns: i64) -> bool {
        match (self.state, self.last_sent_ns) {
            (AlertState::Pending, _) => false,
            (_, None) => true,
            (_, Some(sent_ns)) => {
                self.resolved_ns.is_some_and(|resolved_ns| resolved_ns > sent_ns)
                    || sent_ns + resend_ns < ts_ns
            }
        }
    }
}

#[cfg(test)]
mod tests;
