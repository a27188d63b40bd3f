//! Follow-ups: whoever was notified of an alert is also notified of its resolution, even after a handover, an
//! acknowledgement or a change of the routes. A follow-up contains only alerts that its recipient already
//! knows.

use super::{Attempts, Outcome, Target, latest_start};
use crate::alert::Alert;
use crate::dispatch::GroupId;
use crate::message::Message;
use crate::notification_log::{Notification, Reason, STILL_OPEN};
use crate::tenant::{AlertmanagerState, Setup, State};
use base::unit::DAY_NS;
use std::collections::HashSet;
use std::sync::Arc;

/// Age at which the log entry of a recipient who gets no repeats is written again, so that the log's
/// retention does not remove it.
const RENEWAL_NS: i64 = DAY_NS;

impl State {
    /// Fingerprints of the alerts in `group` whose resolution has not been sent to an existing integration
    /// yet.
    pub(in crate::tenant) fn open_alerts(&self, group: &GroupId) -> HashSet<u64> {
        let mut open = HashSet::new();
        for receiver in self.log.recipients(group) {
            for integration in self.setup().receivers.get(receiver).into_iter().flatten() {
                open.extend(
                    self.log
                        .open(group, receiver, &integration.name)
                        .into_iter()
                        .flat_map(|(_, firing)| firing.iter().copied()),
                );
            }
        }
        open
    }
}

impl AlertmanagerState {
    /// Returns the integrations that know of firing alerts of the group but are not among the regularly `notified` targets. They
    /// belong to former recipients, or to current recipients whose entry must be renewed because an acknowledgement suppresses
    /// repeats.
    pub(super) fn follow_up_targets<'a>(
        &self,
        setup: &'a Setup,
        group: &GroupId,
        message: &Message,
        current: &[String],
        notified: &[Target<'_>],
    ) -> Vec<Target<'a>> {
        let state = self.state.lock();
        let mut targets = Vec::new();
        let known =
            state.log.recipients(group).into_iter().filter_map(|name| setup.receivers.get_key_value(name));
        for (receiver, integrations) in known {
            for integration in integrations {
                let Some((sent_ns, _)) = state.log.open(group, receiver, &integration.name) else { continue };
                let is_same = |other: &Target<'_>| {
                    other.receiver == receiver.as_str() && other.integration.name == integration.name
                };
                let needs_renewal = message.now_ns - sent_ns >= RENEWAL_NS
                    && !notified.iter().any(is_same)
                    && message.is_firing()
                    && state.is_acknowledged(message);
                if needs_renewal || !current.contains(receiver) {
                    targets.push(Target {
                        is_follow_up: true,
                        ..Target::new(receiver, integration, Reason::Unknown)
                    });
                }
            }
        }
        targets
    }

    /// Notifies `target` of the resolved alerts in `message`, or renews its log entry.
    pub(super) async fn follow_up(
        self: &Arc<Self>,
        attempts: &Attempts<'_>,
        target: &Target<'_>,
        message: &Message,
    ) -> Outcome {
        let Attempts { setup, group, deadline, .. } = attempts;
        let now_ns = message.now_ns;
        let key = target.key(message);
        let Ok(_order) = tokio::time::timeout_at(latest_start(*deadline), self.delivery.in_order(&key)).await
        else {
            return Outcome::Failed;
        };
        let open = self
            .state
            .lock()
            .log
            .open(&group.id, &key.receiver, &key.integration)
            .map(|(ns, firing)| (ns, firing.to_vec()));
        let Some((sent_ns, known)) = open.filter(|(sent_ns, _)| *sent_ns <= now_ns) else {
            return Outcome::Known;
        };
        let all = message.alerts.iter().chain(group.departed.iter().map(|alert| &**alert));
        let alerts: Vec<Alert> =
            all.filter(|alert| known.binary_search(&alert.fingerprint()).is_ok()).cloned().collect();
        let ended = alerts.iter().filter(|alert| alert.is_resolved(now_ns)).count();
        if alerts.is_empty() || (ended == 0 && now_ns - sent_ns < RENEWAL_NS) {
            return Outcome::Known;
        }
        let message = &self.message(setup, &group.id, &group.route, alerts, now_ns);
        // There is nothing to send, so only renew the log entry.
        if message.is_firing() && (ended == 0 || !target.integration.sends_resolved) {
            let memory = self.state.lock().log.memory(&key);
            let (incident, has_own_key) = self.incident(target, message);
            let entry = Notification {
                status: STILL_OPEN.to_owned(),
                incident,
                has_own_key,
                memory,
                ..target.entry(message)
            };
            self.remember(&entry, now_ns);
            self.log(&entry).await;
            return Outcome::Known;
        }
        let reason = if message.is_firing() { Reason::SomeResolved } else { Reason::AllResolved };
        self.send_and_log(attempts, &Target { reason, ..*target }, message).await
    }
}
