//! Holds back alerts that have a known cause. If services fail because of a service that they call, receivers
//! are notified about that service, and the callers' alerts notify only if they outlive its alert.
//!
//! This is decided for each receiver. `candidates` collects its failure alerts, and determines which may wait
//! and which can serve as a cause. `Waiting::among` then assigns a cause to each waiting alert. For example,
//! if `frontend` calls `checkout`, which calls a failing `payment`, both callers' alerts wait for the alert
//! of `payment`, whose notification lists them in the annotation `affected`.

mod identity;

use super::{AlertmanagerState, State};
use crate::alert::Alert;
use crate::dispatch::GroupId;
use crate::notification_log::{self, Notification};
use crate::route::Route;
use base::unit::{HOUR_NS, MINUTE_NS};
use identity::{NamedService, SharedNames};
use model::{Labels, Signal};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Time for which alerts stay held back after their cause has resolved. Their rules look at the last few
/// minutes, so they resolve later.
const OUTLIVES_NS: i64 = 5 * MINUTE_NS;

/// An alert waits for a cause only if the cause began at most this long before the alert. An old problem does
/// not explain a new one.
const NEAR_NS: i64 = HOUR_NS;

/// Maximum number of alerts of one service that are considered as a cause.
const ALERTS_OF_SERVICE_MAX: usize = 50;

/// Maximum number of services with the same name that are searched for a cause, in addition to the service
/// whose location matches exactly.
const NAMESAKES_MAX: usize = 20;

/// Maximum number of alerts about failures that are searched for causes, for one receiver and for all receivers. If there are
/// more, no alert is held back.
const ALERTS_MAX: usize = 5000;
const ALERTS_OF_TENANT_MAX: usize = 50_000;

/// Maximum number of held-back alerts that the notification of a cause lists by name.
const NAMES_MAX: usize = 20;

/// Label with the severity, and its usual values with their order.
const SEVERITY: &str = "severity";
const SEVERITIES: [(&str, u8); 5] = [("info", 1), ("warning", 2), ("error", 3), ("critical", 4), ("page", 4)];

/// The annotation that lists, on the alert of a cause, the alerts that wait for it.
const AFFECTED: &str = "affected";

/// Alerts that are held back from a receiver.
#[derive(Debug, Default)]
struct Waiting {
    /// The cause of each held-back alert, keyed by the labels of the held-back alert.
    causes: BTreeMap<Labels, Arc<Alert>>,
    /// The same alerts by the labels of their cause.
    affected: BTreeMap<Labels, Vec<Arc<Alert>>>,
}

/// An alert about a failing service, with its state at one receiver.
struct Candidate<'a> {
    alert: &'a Arc<Alert>,
    service: NamedService,
    /// Services that make it fail, the nearest first.
    because_of: Vec<NamedService>,
    /// Whether the alert may be held back for a cause.
    waits: bool,
    /// Whether the receiver is notified of it, so that others can wait for it.
    is_told: bool,
}

/// Alerts of a group that wait for the same cause.
#[derive(Debug)]
pub(super) struct HeldAlerts {
    cause: Arc<Alert>,
    alerts: Vec<Alert>,
}

/// The alerts that are held back at one point in time, by receiver. They are computed lazily, when a failure
/// alert of that receiver is first processed.
#[derive(Debug)]
pub(super) struct AllWaiting {
    now_ns: i64,
    by_receiver: BTreeMap<String, Waiting>,
    /// Time that the searches have taken.
    pub cost: Duration,
}

impl AllWaiting {
    pub(super) fn new(now_ns: i64) -> Self {
        Self { now_ns, by_receiver: BTreeMap::new(), cost: Duration::ZERO }
    }

    fn at(&mut self, shared: &AlertmanagerState, receiver: &str) -> &Waiting {
        self.by_receiver.entry(receiver.to_owned()).or_insert_with(|| {
            let started = Instant::now();
            let failures = shared.state.lock().alerts.failures(ALERTS_OF_TENANT_MAX);
            let waiting = Waiting::among(&shared.candidates(&failures, receiver, self.now_ns));
            self.cost += started.elapsed();
            waiting
        })
    }

    /// Splits a group's `alerts` into the ones that are sent to `receiver` now and the ones that wait.
    pub(super) fn choose(
        &mut self,
        shared: &AlertmanagerState,
        receiver: &str,
        alerts: &[&Arc<Alert>],
    ) -> (Vec<Alert>, Vec<HeldAlerts>) {
        let nothing = Waiting::default();
        let has_failure = alerts.iter().any(|alert| alert.failure.is_some());
        let waiting = if has_failure { self.at(shared, receiver) } else { &nothing };
        let mut chosen = Vec::with_capacity(alerts.len());
        let mut held = BTreeMap::new();
        for alert in alerts {
            match waiting.causes.get(&alert.labels) {
                Some(cause) => {
                    let new = || HeldAlerts { cause: cause.clone(), alerts: Vec::new() };
                    held.entry(&cause.labels).or_insert_with(new).alerts.push(Alert::clone(alert));
                }
                None => chosen.push(waiting.with_affected(alert)),
            }
        }
        (chosen, held.into_values().collect())
    }

    /// Returns the fingerprint of the cause that `alert` waits for; `None` unless it is held back at all of
    /// `receivers`.
    pub(super) fn cause(
        &mut self,
        shared: &AlertmanagerState,
        alert: &Alert,
        receivers: &BTreeSet<String>,
    ) -> Option<u64> {
        alert.failure.as_ref()?;
        let causes = receivers
            .iter()
            .map(|receiver| Some(self.at(shared, receiver).causes.get(&alert.labels)?.fingerprint()));
        causes.collect::<Option<Vec<_>>>()?.into_iter().next()
    }
}

impl State {
    /// Returns history entries for the `held` alerts of `group` that the history has not recorded as held yet.
    pub(super) fn new_held(
        &mut self,
        group: &GroupId,
        held: Vec<HeldAlerts>,
        now_ns: i64,
    ) -> Vec<Notification> {
        let mut entries = Vec::new();
        for HeldAlerts { cause, mut alerts } in held {
            alerts.retain(|alert| !alert.is_resolved(now_ns) && self.alerts.hold(alert, &group.receiver));
            if !alerts.is_empty() {
                let reason = format!("waits for {}", name(&cause.labels, service(&cause)));
                entries.push(notification_log::held(group, &alerts, reason, now_ns));
            }
        }
        entries
    }
}

impl AlertmanagerState {
    /// The `failures` that go to `receiver`.
    fn candidates<'a>(&self, failures: &'a [Arc<Alert>], receiver: &str, now_ns: i64) -> Vec<Candidate<'a>> {
        let setup = self.state.lock().setup().clone();
        let routes = |alert: &Alert| {
            let routes = setup.config.route.matching(&alert.labels).into_iter();
            routes.filter(|route| route.receiver == receiver).collect::<Vec<_>>()
        };
        let alerts: Vec<_> =
            failures.iter().filter(|alert| !routes(alert).is_empty()).take(ALERTS_MAX + 1).collect();
        let fingerprints = alerts.iter().map(|alert| alert.fingerprint()).collect();
        let told = {
            let state = self.state.lock();
            state.log.told(&setup.receivers_of(receiver, &state.overrides.value, now_ns), &fingerprints)
        };
        let is_suppressed = self.are_suppressed(&alerts, now_ns);
        let candidates = alerts.into_iter().zip(is_suppressed).filter_map(|(alert, is_suppressed)| {
            let failure = alert.failure.as_ref()?;
            let routes = routes(alert);
            let fingerprint = alert.fingerprint();
            let knows_firing = told.firing.contains(&fingerprint);
            let knows_end = told.resolved.contains(&fingerprint);
            let is_kept = |route: &&Route| {
                // The wait is limited: the first repeated notification includes the alert.
                route.wait_for_cause.unwrap_or(failure.waits_for_cause)
                    && now_ns < alert.starts_ns.saturating_add(route.repeat_interval.ns())
            };
            // A resolved alert remains a cause for `OUTLIVES_NS`, provided that the receiver was notified of
            // it.
            let is_current = if alert.is_resolved(now_ns) {
                (knows_firing || knows_end) && now_ns < alert.ends_ns.saturating_add(OUTLIVES_NS)
            } else {
                true
            };
            let is_told =
                is_current && !is_suppressed && routes.iter().any(|route| !setup.is_muted(route, now_ns));
            // An alert that the receiver already knows as firing is never held back.
            let waits = !knows_firing && routes.iter().all(is_kept);
            let (service, because_of) = NamedService::of(alert, failure);
            Some(Candidate { alert, service, because_of, waits, is_told })
        });
        candidates.collect()
    }
}

impl Waiting {
    /// Determines which `candidates` are held back for another alert. A cause is never held back itself.
    fn among(candidates: &[Candidate<'_>]) -> Self {
        if candidates.len() > ALERTS_MAX || candidates.iter().all(|candidate| !candidate.waits) {
            return Self::default();
        }
        let shared = SharedNames::among(candidates.iter().map(|candidate| &candidate.service));
        // For each service, the positions in `candidates` of its alerts that can serve as a cause, the most
        // severe first.
        let mut by_service: BTreeMap<NamedService, Vec<usize>> = BTreeMap::new();
        for (at, candidate) in candidates.iter().enumerate().filter(|(_, candidate)| candidate.is_told) {
            by_service.entry(candidate.service.clone()).or_default().push(at);
        }
        for alerts in by_service.values_mut() {
            alerts.sort_by_key(|at| candidates.get(*at).map(Candidate::order));
            alerts.truncate(ALERTS_OF_SERVICE_MAX);
        }
        // The alerts of `service`, followed by those of equally named services that count as the same one.
        let alerts_of = |service: &NamedService| -> Vec<usize> {
            let namesakes = by_service
                .range(service.first_of_name()..)
                .take_while(|(other, _)| other.id.name == service.id.name);
            let same = namesakes
                .take(NAMESAKES_MAX)
                .filter(|(other, _)| *other != service && shared.are_same(service, other));
            let alerts = by_service.get(service).into_iter().chain(same.map(|(_, alerts)| alerts));
            alerts.flatten().copied().take(ALERTS_OF_SERVICE_MAX).collect()
        };
        let causes = |candidate: &Candidate<'_>| -> Vec<usize> {
            // The farthest service comes first: it is the cause of the others.
            let alerts = candidate.because_of.iter().rev().flat_map(&alerts_of);
            let is_cause =
                |at: &usize| candidates.get(*at).is_some_and(|other| candidate.can_wait_for(other, &shared));
            if candidate.waits { alerts.filter(is_cause).collect() } else { Vec::new() }
        };
        let causes: Vec<_> = candidates.iter().map(causes).collect();
        // Only an alert that has no cause of its own can be a cause, so at least one alert is always
        // notified.
        let rings = |at: &&usize| causes.get(**at).is_some_and(Vec::is_empty);
        let mut waiting = Self::default();
        for (candidate, causes) in candidates.iter().zip(&causes) {
            let Some(cause) = causes.iter().find(rings).and_then(|at| candidates.get(*at)) else { continue };
            waiting.causes.insert(candidate.alert.labels.clone(), cause.alert.clone());
            waiting.affected.entry(cause.alert.labels.clone()).or_default().push(candidate.alert.clone());
        }
        waiting
    }

    /// Returns `alert` with an annotation that lists the alerts which wait for it.
    fn with_affected(&self, alert: &Alert) -> Alert {
        let Some(affected) = self.affected(alert) else { return alert.clone() };
        let annotations = alert.annotations.iter().chain([(AFFECTED, affected.as_str())]);
        Alert { annotations: Labels::from_pairs(annotations), ..alert.clone() }
    }

    /// Text for the message about `cause` with the alerts that wait for it; `None` without any.
    fn affected(&self, cause: &Alert) -> Option<String> {
        let alerts = self.affected.get(&cause.labels)?;
        let services: BTreeSet<_> = alerts.iter().map(|alert| service(alert)).collect();
        let mut names: Vec<_> = alerts.iter().map(|alert| name(&alert.labels, service(alert))).collect();
        let more = names.len().saturating_sub(NAMES_MAX);
        names.truncate(NAMES_MAX);
        if more > 0 {
            names.push(format!("{more} more"));
        }
        let services: Vec<_> = services.into_iter().take(NAMES_MAX).collect();
        let because = match services.as_slice() {
            [] => return None,
            [one] => format!("{one} fails because of it. "),
            [first @ .., last] => format!("{} and {last} fail because of it. ", first.join(", ")),
        };
        Some(format!("{because}Held back: {}", names.join(", ")))
    }
}

fn service(alert: &Alert) -> &str {
    alert.failure.as_ref().map_or("", |failure| &failure.service)
}

/// Formats an alert for messages, such as `RequestsFail of payment`.
fn name(labels: &Labels, service: &str) -> String {
    format!("{} of {service}", labels.get("alertname").unwrap_or("an alert"))
}

impl Candidate<'_> {
    /// The most severe alert of a service comes first, then the oldest.
    fn order(&self) -> (Reverse<Option<u8>>, i64, &Labels) {
        (Reverse(severity(&self.alert.labels)), self.alert.starts_ns, &self.alert.labels)
    }

    /// Whether this alert may wait for `other`, an alert about a service that makes it fail. `other` must be
    /// close in time and at least as severe, and its access policy must permit this alert's labels.
    fn can_wait_for(&self, other: &Self, shared: &SharedNames<'_>) -> bool {
        let own = self.alert;
        let cause = other.alert;
        let is_near = cause.starts_ns >= own.starts_ns - NEAR_NS && cause.ends_ns >= own.starts_ns;
        let is_as_severe = own.labels.get(SEVERITY) == cause.labels.get(SEVERITY)
            || match (severity(&own.labels), severity(&cause.labels)) {
                (Some(own), Some(cause)) => own <= cause,
                _ => false,
            };
        // In a cycle of calls, including a service that calls itself, no service counts as the cause.
        let is_cause = !other
            .because_of
            .iter()
            .chain([&other.service])
            .any(|service| shared.are_same(service, &self.service));
        is_near && is_as_severe && is_cause && cause.policy().permits(Signal::Sample, own.labels.as_ref())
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
