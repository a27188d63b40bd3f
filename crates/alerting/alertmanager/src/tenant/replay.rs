//! Replays past alerts through the routes, to find the messages that receivers would have got.
//!
//! The replay is an event simulation with a private `Dispatcher` and `NotificationLog`. Each step takes
//! whichever comes first: the next start or end of an alert, or the next groups that are due. Nothing is
//! sent.

use super::delivery::notification;
use super::{Alertmanager, Setup};
use crate::alert::Alert;
use crate::dispatch::{Dispatcher, DueGroup};
use crate::message::Message;
use crate::notification_log::{NotificationLog, Reason};
use base::{Error, ErrorKind, Result};
use model::{Labels, Tenant};
use quota::{ObjectKind, Quotas};
use std::sync::Arc;

/// Maximum number of steps in a replay. Each step adds or resolves one alert, or flushes the groups that are
/// due.
const ROUNDS_MAX: usize = 500_000;

/// Alert of the past. Times are Unix nanoseconds.
#[derive(Clone, Debug, PartialEq)]
pub struct PastAlert {
    pub labels: Labels,
    /// Time at which it began to fire.
    pub starts_ns: i64,
    /// End; `None` if it fires still.
    pub ends_ns: Option<i64>,
}

/// Message that a receiver would have got.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PastMessage {
    pub sent_ns: i64,
    pub receiver: String,
    /// Kind and position of the integration in the receiver.
    pub integration: String,
    pub reason: Reason,
}

impl Alertmanager {
    /// Returns the messages that `alerts` alone would have caused up to `until_ns`, with the current routes
    /// and the silences that are still known. Inhibition and escalation are ignored.
    ///
    /// # Errors
    /// [`ErrorKind::Limit`] if the replay needs too many steps.
    pub fn replay(&self, alerts: &[PastAlert], until_ns: i64) -> Result<Vec<PastMessage>> {
        let is_silenced =
            |labels: &Labels, time_ns| !self.shared.silences_of(&[labels], time_ns).concat().is_empty();
        self.setup().replay(alerts, until_ns, is_silenced)
    }
}

impl Setup {
    fn replay(
        &self,
        alerts: &[PastAlert],
        until_ns: i64,
        is_silenced: impl Fn(&Labels, i64) -> bool,
    ) -> Result<Vec<PastMessage>> {
        // The groups of a replay must not take the room of real alerts.
        let quotas = Quotas::default();
        let tenant = Tenant::single();
        let mut dispatcher = Dispatcher::new(&quotas, &tenant);
        let mut messages = Vec::new();
        let mut log = NotificationLog::new(quotas.charge(&tenant, ObjectKind::Alert));
        let mut events = events(alerts).into_iter().peekable();
        for _ in 0..ROUNDS_MAX {
            let due_ns = dispatcher.next_ns().unwrap_or(i64::MAX);
            if let Some((now_ns, alert)) = events.next_if(|(time_ns, _)| *time_ns <= due_ns) {
                dispatcher.insert(&self.config.route, &Arc::new(alert), now_ns)?;
                continue;
            }
            if due_ns > until_ns {
                return Ok(messages);
            }
            for group in dispatcher.take_due(due_ns) {
                if !self.is_muted(&group.route, due_ns) {
                    let mut ringing = group.clone();
                    ringing.alerts.retain(|alert| !is_silenced(&alert.labels, due_ns));
                    if !ringing.alerts.is_empty() {
                        self.replay_group(&ringing, due_ns, &mut log, &mut messages);
                    }
                    dispatcher.remove_resolved(&group.id, &group.alerts, due_ns);
                }
            }
        }
        Err(Error::new(
            ErrorKind::Limit,
            "the replay looks at groups of alerts too often; choose a shorter time range, or set a longer \
             group_interval",
        ))
    }

    fn replay_group(
        &self,
        group: &DueGroup,
        now_ns: i64,
        log: &mut NotificationLog,
        messages: &mut Vec<PastMessage>,
    ) {
        for receiver in self.receivers_of(&group.id.receiver, &[], now_ns) {
            self.replay_receiver(receiver, group, now_ns, log, messages);
        }
    }

    fn replay_receiver(
        &self,
        receiver: String,
        group: &DueGroup,
        now_ns: i64,
        log: &mut NotificationLog,
        messages: &mut Vec<PastMessage>,
    ) {
        let message = Message {
            receiver,
            group_key: group.id.to_string(),
            group_labels: group.id.labels.clone(),
            route_labels: Labels::default(),
            reason: Reason::Unknown,
            alerts: group.alerts.iter().map(|alert| Alert::clone(alert)).collect(),
            omitted: None,
            original_hash: None,
            external_url: String::new(),
            now_ns,
        };
        for integration in self.receivers.get(&message.receiver).into_iter().flatten() {
            let notification = notification(integration, &message);
            let sends_resolved = integration.sends_resolved;
            let repeat = group.route.repeat_interval;
            let Some(reason) = log.reason(&notification, sends_resolved, repeat, now_ns) else { continue };
            if sends_resolved || !notification.firing.is_empty() {
                let receiver = message.receiver.clone();
                let integration = integration.name.clone();
                messages.push(PastMessage { sent_ns: now_ns, receiver, integration, reason });
            }
            log.insert(now_ns, notification);
        }
    }
}

/// Beginning and end of each alert as messages with their times, in order.
fn events(alerts: &[PastAlert]) -> Vec<(i64, Alert)> {
    let event = |alert: &PastAlert, time_ns: i64, ends_ns: i64| {
        let message = Alert {
            labels: alert.labels.clone(),
            annotations: Labels::default(),
            starts_ns: alert.starts_ns,
            ends_ns,
            updated_ns: time_ns,
            has_timeout: false,
            generator_url: String::new(),
            value: None,
            failure: None,
            provenance: None,
            reading: None,
            original_fingerprint: None,
        };
        (time_ns, message)
    };
    let mut events: Vec<_> = alerts.iter().map(|alert| event(alert, alert.starts_ns, i64::MAX)).collect();
    events.extend(alerts.iter().filter_map(|alert| Some(event(alert, alert.ends_ns?, alert.ends_ns?))));
    events.sort_by_key(|(time_ns, _)| *time_ns);
    events
}

#[cfg(test)]
mod tests;
