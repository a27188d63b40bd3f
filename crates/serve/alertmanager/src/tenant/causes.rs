//! Alerts that wait for their cause. When services fail because of one that they call, receivers get a message about that one, and the
//! alerts of the others ring only if they outlive it.

use super::State;
use super::inhibition::Inhibitors;
use crate::alert::{Alert, ServiceFailure};
use crate::dispatch::{DueGroup, GroupId};
use crate::notification_log::{self, Notification};
use crate::route::Route;
use base::unit::{HOUR_NS, MINUTE_NS};
use model::Labels;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// Time after the end of a cause in which alerts that waited for it may end, too: they look at the last minutes.
const OUTLIVES_NS: i64 = 5 * MINUTE_NS;

/// Longest time from the beginning of a cause to that of alerts which wait for it. An old trouble explains no new one.
const NEAR_NS: i64 = HOUR_NS;

/// Alerts of one service among which a cause is searched.
const ALERTS_OF_SERVICE_MAX: usize = 50;

/// Alerts about failures up to which causes are searched. If there are more, all ring.
const ALERTS_MAX: usize = 5000;

/// Names in a message of the alerts that wait for it.
const NAMES_MAX: usize = 20;

/// Label with the severity, and its usual values with their order.
const SEVERITY: &str = "severity";
const SEVERITIES: [(&str, u8); 5] = [("info", 1), ("warning", 2), ("error", 3), ("critical", 4), ("page", 4)];

/// Annotation of a cause with the alerts that wait for it.
const AFFECTED: &str = "affected";

/// Alerts that wait instead of ringing at a receiver, with the labels of their causes.
type Waiting = BTreeMap<Labels, Labels>;

/// Alert that says that a service fails, as one receiver sees it.
struct Candidate<'a> {
    alert: &'a Alert,
    failure: &'a ServiceFailure,
    /// Whether it can wait.
    waits: bool,
    /// Whether the receiver is told of it, so that others can wait for it.
    is_told: bool,
}

/// Alerts of a group that wait for the same cause.
#[derive(Debug)]
pub(super) struct HeldAlerts {
    group: GroupId,
    cause: Labels,
    alerts: Vec<Alert>,
}

impl State {
    /// Chooses for each of the `due` groups the alerts that its receiver is told of, and returns those that wait as well.
    pub(super) fn choose_alerts(&self, due: &[DueGroup], now_ns: i64) -> (Vec<Vec<Alert>>, Vec<HeldAlerts>) {
        let inhibitors = self.inhibitors(now_ns);
        let (mut by_receiver, mut held) = (BTreeMap::new(), Vec::new());
        for group in due {
            let receiver = group.id.receiver.as_str();
            by_receiver.entry(receiver).or_insert_with(|| self.waiting(receiver, &inhibitors, now_ns));
        }
        let is_active = |alert: &&Alert| {
            inhibitors.of(&alert.labels).is_empty() && self.silenced_by(&alert.labels, now_ns).is_empty()
        };
        let mut choose = |group: &DueGroup| {
            let Some(waiting) = by_receiver.get(group.id.receiver.as_str()) else { return Vec::new() };
            let mut by_cause: BTreeMap<&Labels, Vec<Alert>> = BTreeMap::new();
            let mut chosen = Vec::new();
            for alert in group.alerts.iter().filter(is_active) {
                match waiting.get(&alert.labels) {
                    Some(cause) => by_cause.entry(cause).or_default().push(alert.clone()),
                    None => chosen.push(self.with_affected(alert, waiting)),
                }
            }
            held.extend(by_cause.into_iter().map(|(cause, alerts)| HeldAlerts {
                group: group.id.clone(),
                cause: cause.clone(),
                alerts,
            }));
            chosen
        };
        (due.iter().map(&mut choose).collect(), held)
    }

    /// Entries of the history for those of `held` that it does not have yet.
    pub(super) fn new_held(&mut self, held: Vec<HeldAlerts>, now_ns: i64) -> Vec<Notification> {
        let alerts = &self.alerts;
        let is_firing = |labels: &Labels| alerts.get(labels).is_some_and(|alert| !alert.is_resolved(now_ns));
        self.held.retain(|(_, labels)| is_firing(labels));
        let mut entries = Vec::new();
        for HeldAlerts { group, cause, mut alerts } in held {
            let receiver = &group.receiver;
            alerts.retain(|alert| {
                !alert.is_resolved(now_ns) && self.held.insert((receiver.clone(), alert.labels.clone()))
            });
            if !alerts.is_empty() {
                let reason = format!("waits for {}", self.name_of(&cause));
                entries.push(notification_log::held(&group, &alerts, reason, now_ns));
            }
        }
        entries
    }

    /// `alert` with an annotation about those that wait for it.
    fn with_affected(&self, alert: &Alert, waiting: &Waiting) -> Alert {
        let Some(affected) = self.affected(alert, waiting) else { return alert.clone() };
        let annotations = alert.annotations.iter().chain([(AFFECTED, affected.as_str())]);
        Alert { annotations: Labels::from_pairs(annotations), ..alert.clone() }
    }

    /// The alerts that wait for others instead of ringing at `receiver`. Whatever they wait for rings there itself.
    fn waiting(&self, receiver: &str, inhibitors: &Inhibitors<'_>, now_ns: i64) -> Waiting {
        let candidates = self.candidates(receiver, inhibitors, now_ns);
        if candidates.len() > ALERTS_MAX || candidates.iter().all(|candidate| !candidate.waits) {
            return Waiting::new();
        }
        let mut by_service: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
        for (at, candidate) in candidates.iter().enumerate().filter(|(_, candidate)| candidate.is_told) {
            by_service.entry(&candidate.failure.service).or_default().push(at);
        }
        for alerts in by_service.values_mut() {
            alerts.sort_by_key(|at| candidates.get(*at).map(Candidate::order));
            alerts.truncate(ALERTS_OF_SERVICE_MAX);
        }
        let causes = |candidate: &Candidate<'_>| -> Vec<usize> {
            let failure = candidate.failure;
            // The farthest service comes first: it is the cause of the others.
            let services = failure.because_of.iter().rev().chain([&failure.service]);
            let alerts = services.filter_map(|service| by_service.get(service.as_str())).flatten().copied();
            let is_cause =
                |at: &usize| candidates.get(*at).is_some_and(|other| candidate.can_wait_for(other));
            if candidate.waits { alerts.filter(is_cause).collect() } else { Vec::new() }
        };
        let causes: Vec<_> = candidates.iter().map(causes).collect();
        // Nothing waits for an alert that waits itself, so one of them rings in any case.
        let rings = |at: &&usize| causes.get(**at).is_some_and(Vec::is_empty);
        let waiting = candidates.iter().zip(&causes).filter_map(|(candidate, causes)| {
            let cause = candidates.get(*causes.iter().find(rings)?)?;
            Some((candidate.alert.labels.clone(), cause.alert.labels.clone()))
        });
        waiting.collect()
    }

    /// For each receiver the alerts that wait instead of ringing there.
    pub(super) fn all_waiting(&self, inhibitors: &Inhibitors<'_>, now_ns: i64) -> AllWaiting {
        let with_failure = self.alerts.iter().filter(|alert| alert.failure.is_some());
        let routes = with_failure.flat_map(|alert| self.setup().config.route.matching(&alert.labels));
        let receivers: BTreeSet<&str> = routes.map(|route| route.receiver.as_str()).collect();
        let waiting = |receiver: &str| (receiver.to_owned(), self.waiting(receiver, inhibitors, now_ns));
        AllWaiting(receivers.into_iter().map(waiting).collect())
    }

    fn candidates(&self, receiver: &str, inhibitors: &Inhibitors<'_>, now_ns: i64) -> Vec<Candidate<'_>> {
        let setup = self.setup();
        let told = self.log.told(&setup.receivers_of(receiver, &self.overrides.value, now_ns));
        let candidates = self.alerts.iter().filter_map(|alert| {
            let failure = alert.failure.as_ref()?;
            let routes = setup.config.route.matching(&alert.labels).into_iter();
            let routes: Vec<_> = routes.filter(|route| route.receiver == receiver).collect();
            if routes.is_empty() {
                return None;
            }
            let fingerprint = format!("{:016x}", alert.fingerprint());
            let (knows_firing, knows_end) =
                (told.firing.contains(fingerprint.as_str()), told.resolved.contains(fingerprint.as_str()));
            let is_kept = |route: &&Route| {
                // Not for ever: with the first repetition it rings, too.
                route.wait_for_cause.unwrap_or(failure.waits_for_cause)
                    && now_ns < alert.starts_ns.saturating_add(route.repeat_interval.ns())
            };
            let is_current = match alert.is_resolved(now_ns) {
                true => (knows_firing || knows_end) && now_ns < alert.ends_ns.saturating_add(OUTLIVES_NS),
                false => true,
            };
            let is_told = is_current
                && routes.iter().any(|route| !setup.is_muted(route, now_ns))
                && inhibitors.of(&alert.labels).is_empty()
                && self.silenced_by(&alert.labels, now_ns).is_empty();
            let waits = !knows_firing && routes.iter().all(is_kept);
            Some(Candidate { alert, failure, waits, is_told })
        });
        candidates.collect()
    }

    /// Text for the message about `cause` with the alerts that wait for it; `None` without any.
    fn affected(&self, cause: &Alert, waiting: &Waiting) -> Option<String> {
        let (mut services, mut names) = (BTreeSet::new(), Vec::new());
        let own = cause.failure.as_ref().map_or("", |failure| &failure.service);
        for labels in waiting.iter().filter(|(_, of)| **of == cause.labels).map(|(labels, _)| labels) {
            let Some(failure) = self.alerts.get(labels).and_then(|alert| alert.failure.as_ref()) else {
                continue;
            };
            if failure.service != own {
                services.insert(failure.service.as_str());
            }
            names.push(name(labels, &failure.service));
        }
        let more = names.len().saturating_sub(NAMES_MAX);
        names.truncate(NAMES_MAX);
        if more > 0 {
            names.push(format!("{more} more"));
        }
        let services: Vec<_> = services.into_iter().take(NAMES_MAX).collect();
        let because = match services.as_slice() {
            [] => String::new(),
            [one] => format!("{one} fails because of it. "),
            [first @ .., last] => format!("{} and {last} fail because of it. ", first.join(", ")),
        };
        (!names.is_empty()).then(|| format!("{because}Held back: {}", names.join(", ")))
    }

    /// Name of an alert that others wait for, for people.
    fn name_of(&self, labels: &Labels) -> String {
        let failure = self.alerts.get(labels).and_then(|alert| alert.failure.as_ref());
        name(labels, failure.map_or("", |failure| &failure.service))
    }
}

/// Alerts that wait, by receiver.
pub(super) struct AllWaiting(BTreeMap<String, Waiting>);

impl AllWaiting {
    /// Labels of the alert that one with `labels` waits for at all of `receivers`.
    pub(super) fn cause(&self, labels: &Labels, receivers: &BTreeSet<String>) -> Option<&Labels> {
        let causes = receivers.iter().map(|receiver| self.0.get(receiver)?.get(labels));
        causes.collect::<Option<Vec<_>>>()?.into_iter().next()
    }
}

/// `RequestsFail of payment`
fn name(labels: &Labels, service: &str) -> String {
    format!("{} of {service}", labels.get("alertname").unwrap_or("an alert"))
}

impl Candidate<'_> {
    /// The most severe alert of a service comes first, then the oldest.
    fn order(&self) -> (Reverse<Option<u8>>, i64, &Labels) {
        (Reverse(severity(&self.alert.labels)), self.alert.starts_ns, &self.alert.labels)
    }

    /// Whether `other` can be the cause, or tells of the same service before.
    fn can_wait_for(&self, other: &Self) -> bool {
        let (own, cause) = (self.alert, other.alert);
        let is_near = cause.starts_ns >= own.starts_ns - NEAR_NS && cause.ends_ns >= own.starts_ns;
        let is_as_severe = own.labels.get(SEVERITY) == cause.labels.get(SEVERITY)
            || match (severity(&own.labels), severity(&cause.labels)) {
                (Some(own), Some(cause)) => own <= cause,
                _ => false,
            };
        let is_cause = match self.failure.service == other.failure.service {
            true => other.order() < self.order(),
            // In a circle of calls nobody is the cause.
            false => !other.failure.because_of.contains(&self.failure.service),
        };
        is_near && is_as_severe && is_cause
    }
}

/// Order of the severity; `None` for an unusual value. Alerts without one are the least severe.
fn severity(labels: &Labels) -> Option<u8> {
    match labels.get(SEVERITY) {
        None => Some(0),
        Some(text) => SEVERITIES.iter().find(|(name, _)| *name == text).map(|(_, order)| *order),
    }
}

#[cfg(test)]
mod tests;
