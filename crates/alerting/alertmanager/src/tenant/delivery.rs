//! Delivers the notifications of one due group, with retries.
//!
//! `deliver` determines the integrations that need the message (`targets`, and `follow_up_targets` for former
//! recipients), and runs `serve` for each concurrently. `send_and_log` sends with retries (`send`) for up to
//! one `group_interval`, and records the result in the notification log.
//!
//! In a cluster, several nodes hold a tenant, and each of these *holders* has a *turn*. The holder with turn
//! 0 sends at once. The holder with turn n waits n times `TURN_NS`, and sends only if the log shows that no
//! other holder has. A holder *claims* a notification while it works on it, so that later holders keep
//! waiting.

mod claims;
mod follow_up;
mod limits;
mod on_request;
mod window;

pub(super) use claims::{ClaimList, Claims, RENEWAL_INTERVAL, Takeover};
pub(super) use limits::DeliveryState;

use super::events::is_new_event;
use super::holders::Knowledge;
use super::notifier::Flight;
use super::recipients::Recipients;
use super::{AlertmanagerState, Setup};
use crate::alert::Alert;
use crate::dispatch::{DueGroup, GroupId};
use crate::memory::Memory;
use crate::message::{ACKNOWLEDGE_URL, Message, incident_key, sha256_hex, xxh3_hex};
use crate::notification_log::{
    self, KnownAlert, LogLine, Notification, NotificationKey, Reason, TURN_NS, UNANSWERED,
};
use crate::receiver::{Clients, Integration, may_have_arrived, wanted_pause};
use crate::route::Route;
use base::metrics::Metric;
use base::{Backoff, Error, ErrorKind, Result, Warning};
use claims::Claim;
use futures_util::future::join_all;
use limits::Slot;
use model::Labels;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Pause before the first retry. It doubles with each further one, up to [`RETRY_PAUSE_MAX`].
const RETRY_PAUSE: Duration = Duration::from_millis(500);
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(60);

/// How long a notification without retries, such as a test, may wait behind the tenant's other notifications.
const ONLY_ATTEMPT_WAIT_MAX: Duration = Duration::from_secs(10);

/// Polling interval while waiting for another holder's claim to end.
const CLAIM_PAUSE: Duration = Duration::from_secs(1);

/// If a message has waited this long for a slot, it is checked against the current alerts and silences again.
const RECHECK_WAIT: Duration = Duration::from_secs(1);

/// How long a delivery waits for its log entry to be written, and how long the write is then retried in the
/// background.
const LOG_WAIT_MAX: Duration = Duration::from_secs(1);
const LOG_RETRY_TIME: Duration = Duration::from_secs(3600);

/// Memory of the task of a delivery while it waits.
const DELIVERY_BYTES: usize = 4 << 10;

static NOT_LOGGED: Warning = Warning {
    cause: "sent notifications cannot be stored, so a restart can repeat them or leave their incidents open",
    fix: "correct the error that the log names before you restart the node",
};

static RATE_LIMITED: Metric = Metric::counter(
    "alertmanager_notification_rate_limited_total",
    "Notifications that were not sent because of a tenant's rate limit.",
    &["integration"],
);
static POSTPONED: Metric = Metric::counter(
    "alertmanager_notifications_postponed_total",
    "Notifications that wait for the next interval of their group, because too many others were being sent.",
    &[],
);
static SENT: Metric =
    Metric::counter("alertmanager_notifications_total", "Attempts to send a notification.", &["integration"]);
static FAILED: Metric = Metric::counter(
    "alertmanager_notifications_failed_total",
    "Attempts to send a notification that failed.",
    &["integration"],
);

impl Setup {
    /// Whether notifications of `route` must wait for another time of the day, week or year.
    pub(super) fn is_muted(&self, route: &Route, now_ns: i64) -> bool {
        let is_in = |name: &String| {
            let intervals = self.config.intervals.get(name).into_iter().flatten();
            intervals.into_iter().any(|interval| interval.contains(now_ns))
        };
        route.mute_time_intervals.iter().any(is_in)
            || (!route.active_time_intervals.is_empty() && !route.active_time_intervals.iter().any(is_in))
    }
}

/// The result of a notification. Several results combine to their maximum.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Outcome {
    /// The recipient is up to date: it was notified, or needed no notification.
    Known,
    /// A newer message has replaced this one, or will.
    Deferred,
    Failed,
}

/// An integration that must be notified of a group.
#[derive(Clone, Copy)]
struct Target<'a> {
    receiver: &'a str,
    integration: &'a Integration,
    reason: Reason,
    /// `incident`, `has_own_key` and `is_follow_up` are copied to the [`Notification`] in the log.
    incident: &'a str,
    has_own_key: bool,
    is_follow_up: bool,
    /// Whether the message is a repeat or an escalation, which an acknowledgement makes needless.
    ends_when_acknowledged: bool,
}

/// State that the notifications of one group share.
#[derive(Clone, Copy)]
struct Attempts<'a> {
    setup: &'a Setup,
    group: &'a DueGroup,
    recipients: &'a Recipients,
    /// End of the retries.
    deadline: Instant,
    is_first_turn: bool,
    /// Held while a log entry is built and written. Each entry lists all alerts of the group, so only one is
    /// built at a time.
    logging: &'a tokio::sync::Mutex<()>,
}

impl AlertmanagerState {
    /// Message about `alerts` of a group.
    pub(super) fn message(
        &self,
        setup: &Setup,
        group: &GroupId,
        route: &Route,
        alerts: Vec<Alert>,
        now_ns: i64,
    ) -> Message {
        let message = Message {
            receiver: group.receiver.clone(),
            group_key: group.to_string(),
            group_labels: group.labels.clone(),
            route_labels: Labels::default(),
            reason: Reason::Unknown,
            alerts,
            omitted: None,
            original_hash: None,
            external_url: self.environment.external_url.clone(),
            now_ns,
        };
        if route.labels.is_empty() {
            return message;
        }
        let route_labels = setup.templates.route_labels(&route.labels, &self.erased_message(&message));
        Message { route_labels, ..message }
    }

    /// Notifies `recipients` of `group`, which was due at `now_ns`, about those of its `alerts` that nothing silences.
    pub(super) async fn notify(
        self: Arc<Self>,
        setup: Arc<Setup>,
        group: DueGroup,
        alerts: Vec<Alert>,
        recipients: Recipients,
        flight: Flight,
        now_ns: i64,
    ) {
        let mut outcome = Outcome::Known;
        let ended = Vec::from_iter(
            alerts.iter().filter(|alert| alert.is_resolved(now_ns)).map(|alert| alert.labels.clone()),
        );
        if !alerts.is_empty() || !group.departed.is_empty() {
            let message = self.message(&setup, &group.id, &group.route, alerts, now_ns);
            // Many groups can be due at once. The delivery future is boxed, so that tasks that have not
            // started it stay small.
            outcome = Box::pin(self.deliver(&setup, &group, &message, &recipients, flight)).await;
            if outcome == Outcome::Failed || (outcome == Outcome::Known && !recipients.skipped.is_empty()) {
                Box::pin(self.check_delivery(&setup, &group, &message.alerts, &recipients, now_ns)).await;
            } else if outcome == Outcome::Known {
                self.note_delivery(&group.id);
            }
        }
        if outcome == Outcome::Known {
            let mut state = self.state.lock();
            self.note_turns(&mut state, &group.id, &group.events);
            let listed = BTreeSet::from_iter(&ended);
            // Some resolved alerts were left out of the message, and are about to be dropped. Record the time
            // of the drop.
            if group.alerts.iter().any(|alert| alert.is_resolved(now_ns) && !listed.contains(&alert.labels)) {
                self.store_drop(&mut state, &group.id, now_ns);
            }
            let dispatcher = &mut state.dispatcher;
            dispatcher.remove_resolved(&group.id, &group.alerts, now_ns);
            ended.iter().for_each(|labels| dispatcher.remove_departed(&group.id, labels));
        }
    }

    /// Sends all of `message` to `recipients`, and its resolved alerts to former recipients.
    async fn deliver(
        self: &Arc<Self>,
        setup: &Setup,
        group: &DueGroup,
        message: &Message,
        recipients: &Recipients,
        flight: Flight,
    ) -> Outcome {
        let Some(turn) = self.turn() else { return Outcome::Deferred };
        let mut targets = self.targets(setup, message, recipients, &group.route);
        let former = self.follow_up_targets(setup, &group.id, message, &recipients.names, &targets);
        if targets.is_empty() && former.is_empty() {
            return Outcome::Known;
        }
        // The group, the message and each follow-up hold a copy of the alerts.
        let alerts_bytes =
            (2 + former.len()) * (message.text_bytes() + message.alerts.len() * size_of::<Alert>());
        let bytes = alerts_bytes
            + message.route_labels.bytes().len()
            + (targets.len() + former.len()) * DELIVERY_BYTES;
        // A group that gets memory for its retries no longer blocks the other groups of its receiver. Without that memory, each
        // integration still gets one attempt, so that an integration that is down does not block the healthy ones or the
        // escalation.
        let (_room, _flight, retry_time) = match self.delivery.admit(&group.id.receiver, bytes) {
            Ok(room) => {
                drop(flight);
                (Some(room), None, group.route.group_interval.duration())
            }
            Err(error) => {
                if self.delivery.should_report(message.now_ns) {
                    tracing::warn!(tenant = %self.tenant, receiver = group.id.receiver, %error, "notifications are not retried");
                }
                (None, Some(flight), Duration::ZERO)
            }
        };
        targets.extend(former);
        let claim = |target: &Target<'_>| {
            let window = self.delivery.window(target.receiver, &target.integration.name);
            self.claims.claim(&target.key(message), window)
        };
        let claims = Vec::from_iter(targets.iter().map(claim));
        if turn > 0 {
            tokio::time::sleep(Duration::from_nanos(TURN_NS.unsigned_abs()) * turn).await;
            self.announce_takeovers(targets.iter().zip(&claims), message, turn);
            if self.is_outdated(setup, group, message).await || !self.is_holder() {
                return Outcome::Deferred;
            }
        }
        let deadline = Instant::now() + retry_time;
        let logging = &tokio::sync::Mutex::new(());
        let attempts = &Attempts { setup, group, recipients, deadline, is_first_turn: turn == 0, logging };
        let mut deliveries = Vec::with_capacity(targets.len());
        for (target, claim) in targets.iter().zip(claims) {
            deliveries.push(self.serve(attempts, target, message, claim));
        }
        join_all(deliveries).await.into_iter().max().unwrap_or(Outcome::Known)
    }

    /// Announces to the peers that this holder will send `message` to `targets`. Skips the targets that were
    /// recently notified or that an earlier holder claims.
    fn announce_takeovers<'a>(
        &self,
        targets: impl Iterator<Item = (&'a Target<'a>, &'a Claim<'a>)>,
        message: &Message,
        turn: u32,
    ) {
        let is_open = |(target, claim): &(&Target<'_>, &Claim<'_>)| {
            let sent_ns = self.state.lock().log.sent_ns(&target.key(message));
            sent_ns <= Some(message.now_ns - TURN_NS) && !claim.is_preceded(turn)
        };
        let takeovers =
            Vec::from_iter(targets.filter(is_open).map(|(_, claim)| claim.takeover(turn, message.now_ns)));
        if !takeovers.is_empty() {
            self.tell_peers(Knowledge { takeovers, ..Knowledge::default() });
        }
    }

    /// Sends `message` to `target` as soon as no earlier holder claims it, and no later one is sending it.
    async fn serve(
        self: &Arc<Self>,
        attempts: &Attempts<'_>,
        target: &Target<'_>,
        message: &Message,
        claim: Claim<'_>,
    ) -> Outcome {
        let key = target.key(message);
        let began_at = Instant::now();
        let sent_ns = || self.state.lock().log.sent_ns(&key);
        // Wait while a later holder is sending the notification.
        while claim.is_taken_over(self.turn().unwrap_or(0), sent_ns()) {
            tokio::time::sleep(CLAIM_PAUSE).await;
        }
        let is_open = || !self.is_overtaken(attempts, &key, message);
        let must_wait = || is_open() && claim.is_preceded(self.turn().unwrap_or(0));
        // Wait while an earlier holder claims it, and then check that the message is still current.
        while !attempts.is_first_turn && must_wait() {
            while must_wait() {
                tokio::time::sleep(CLAIM_PAUSE).await;
            }
            // The peers' responses also renew the claims of a peer that cannot call this holder.
            if is_open()
                && (self.is_outdated(attempts.setup, attempts.group, message).await || !self.is_holder())
            {
                return Outcome::Deferred;
            }
        }
        // Time spent waiting for other holders does not count against the retries.
        let attempts = &Attempts { deadline: attempts.deadline + began_at.elapsed(), ..*attempts };
        if target.is_follow_up {
            self.follow_up(attempts, target, message).await
        } else {
            self.notify_one(attempts, target, message).await
        }
    }

    /// Whether the log has a notification with `key` that supersedes `message`. Holders flush a group at
    /// slightly different times, and so may see different alerts; the earlier holder wins.
    fn is_overtaken(&self, attempts: &Attempts<'_>, key: &NotificationKey, message: &Message) -> bool {
        let newer_ns = message.now_ns - if attempts.is_first_turn { 0 } else { TURN_NS };
        self.state.lock().log.sent_ns(key) > Some(newer_ns)
    }

    /// Returns the integrations of `recipients` that have not received `message` yet, or are due for a
    /// repeat.
    fn targets<'a>(
        &self,
        setup: &'a Setup,
        message: &Message,
        recipients: &'a Recipients,
        route: &Route,
    ) -> Vec<Target<'a>> {
        let mut targets = Vec::new();
        let mut entry = None;
        for receiver in &recipients.names {
            for integration in setup.receivers.get(receiver).into_iter().flatten() {
                let entry = entry.get_or_insert_with(|| notification(integration, message));
                entry.key.receiver.clone_from(receiver);
                entry.key.integration.clone_from(&integration.name);
                let reason = self.reason(entry, integration, message, route, recipients);
                targets.extend(reason.map(|reason| Target::new(receiver, integration, reason)));
            }
        }
        targets
    }

    /// Returns why `integration` must be sent `message`, or `None` if it need not be. `entry` is the log
    /// entry for `message`.
    fn reason(
        &self,
        entry: &Notification,
        integration: &Integration,
        message: &Message,
        route: &Route,
        recipients: &Recipients,
    ) -> Option<Reason> {
        let is_first_turn = self.turn() == Some(0);
        let state = self.state.lock();
        // A later holder keeps resolved alerts for longer, so their resolution may have been sent before the
        // newest entry.
        let tells_ends = integration.sends_resolved && (is_first_turn || state.log.awaits_end(entry));
        let reason = state.log.reason(entry, tells_ends, route.repeat_interval, message.now_ns);
        let is_new = || state.log.may_lack_end(&entry.key, &message.alerts, message.now_ns);
        let reason = reason.or_else(|| is_new().then_some(Reason::First));
        if reason.is_some_and(|reason| reason != Reason::Repeated) {
            return reason;
        }
        // The receiver was already notified of all these alerts. It is notified again only while one of them is unacknowledged.
        let sent_ns = state.log.sent_ns(&entry.key)?;
        let has_begun_again = |alert: &Alert| {
            state.has_lost_acknowledgement(alert, sent_ns, message.now_ns)
                || (!alert.is_resolved(message.now_ns) && is_new_event(alert, integration, route, sent_ns))
        };
        if message.alerts.iter().any(has_begun_again) {
            return Some(Reason::NewAlerts);
        }
        recipients
            .reminder(&entry.key.receiver, sent_ns)
            .or(reason)
            .filter(|_| !state.is_acknowledged(message))
    }

    /// Sends `message` to `target`.
    async fn notify_one(
        self: &Arc<Self>,
        attempts: &Attempts<'_>,
        target: &Target<'_>,
        message: &Message,
    ) -> Outcome {
        let Attempts { group, recipients, deadline, .. } = *attempts;
        // The previous notification of this group may still be in flight, and make this one unnecessary.
        let key = target.key(message);
        let Ok(_order) = tokio::time::timeout_at(latest_start(deadline), self.delivery.in_order(&key)).await
        else {
            self.environment.registry.counter(&POSTPONED, &[]).inc();
            return Outcome::Failed;
        };
        let reason = self.reason(
            &Notification { key, ..notification(target.integration, message) },
            target.integration,
            message,
            &group.route,
            recipients,
        );
        let Some(reason) = reason else { return Outcome::Known };
        let ends_when_acknowledged = match reason {
            Reason::Repeated | Reason::Escalated | Reason::HandedOver => true,
            Reason::First | Reason::NewAlerts => recipients.is_step(target.receiver),
            Reason::Unknown | Reason::SomeResolved | Reason::AllResolved => false,
        };
        self.send_and_log(attempts, &Target { reason, ends_when_acknowledged, ..*target }, message).await
    }

    /// Sends `message`, unless all its alerts are resolved and `target` has `send_resolved` off, and logs the
    /// result.
    async fn send_and_log(
        self: &Arc<Self>,
        attempts: &Attempts<'_>,
        target: &Target<'_>,
        message: &Message,
    ) -> Outcome {
        let key = target.key(message);
        if self.is_overtaken(attempts, &key, message) {
            return Outcome::Deferred;
        }
        let (incident, has_own_key) = self.incident(target, message);
        let target = &Target { incident: &incident, has_own_key, ..*target };
        let mut sent = None;
        let mut memory = Memory::new();
        if target.integration.sends_resolved || message.is_firing() {
            memory = self.state.lock().log.memory(&key);
            sent = self.send(attempts, target, message, &mut memory).await.transpose();
            if sent.is_none() {
                return Outcome::Deferred;
            }
        }
        let _logging = attempts.logging.lock().await;
        let mut entry = Notification { memory, ..target.entry(message) };
        match sent.map(|sent| without_secrets(attempts.setup, sent)) {
            None => entry.reason.clear(),
            Some(Ok(answer)) => entry.answer = answer,
            Some(Err(error)) => {
                self.log_failure(entry, &error).await;
                return Outcome::Failed;
            }
        }
        self.remember(&entry, message.now_ns);
        self.log(&entry).await;
        Outcome::Known
    }

    /// Returns the incident key of `message` at `target`, and whether the key is specific to the recipient.
    /// An open incident keeps its key.
    fn incident(&self, target: &Target<'_>, message: &Message) -> (String, bool) {
        let open = self.state.lock().log.incident(&target.key(message));
        if let Some((stored, has_own_key)) = open {
            if !stored.is_empty() {
                return (stored, has_own_key);
            }
            // An entry of the log without a key stands for one with another hash and spelling.
            let person = has_own_key.then_some(target.receiver);
            return (incident_key(&message.group_key, person, xxh3_hex), has_own_key);
        }
        let has_own_key = target.receiver != message.receiver;
        let person = has_own_key.then_some(target.receiver);
        let sent_key = self.state.lock().setup().config.route.sent_group_key(&message.group_key);
        (incident_key(sent_key.as_ref().unwrap_or(&message.group_key), person, sha256_hex), has_own_key)
    }

    /// Adds `entry` to the in-memory log with the time `time_ns`, and sends it to the other holders.
    fn remember(&self, entry: &Notification, time_ns: i64) {
        self.state.lock().log.date_back(self.environment.clock.now_ns());
        let entries = vec![self.state.lock().log.insert(time_ns, entry.clone())];
        self.tell_peers(Knowledge { entries, ..Knowledge::default() });
    }

    /// Records that `target` may have received `message`, although it did not respond. The next message is
    /// then always sent, whether firing or resolved.
    fn note_unanswered(self: &Arc<Self>, target: &Target<'_>, message: &Message, memory: &Memory) {
        let mut entry =
            Notification { status: UNANSWERED.to_owned(), is_follow_up: true, ..target.entry(message) };
        (entry.resolved, entry.memory) = (std::mem::take(&mut entry.firing), memory.clone());
        self.remember(&entry, message.now_ns);
        let noted_ns = self.state.lock().log.sent_ns(&entry.key).unwrap_or(message.now_ns);
        self.log_later(message.is_firing().then_some(entry), noted_ns);
    }

    /// Queries the peers, and returns whether `message` has become outdated during a wait. If its alerts or
    /// silences have changed, the group becomes due at once.
    async fn is_outdated(self: &Arc<Self>, setup: &Setup, group: &DueGroup, message: &Message) -> bool {
        self.ask_peers().await;
        self.is_outdated_here(setup, group, message).await
    }

    /// Like [`AlertmanagerState::is_outdated`], but without querying the peers.
    async fn is_outdated_here(self: &Arc<Self>, setup: &Setup, group: &DueGroup, message: &Message) -> bool {
        let now_ns = self.environment.clock.now_ns();
        let firing = message.alerts.iter().filter(|alert| !alert.is_resolved(message.now_ns));
        let shared = self.clone();
        let labels = Vec::from_iter(firing.map(|alert| alert.labels.clone()));
        let silences =
            base::task::run_blocking(move || shared.silences_of(&Vec::from_iter(&labels), now_ns)).await;
        let mut state = self.state.lock();
        // An alert that has resolved in the meantime is still sent; otherwise a short-lived alert would never
        // be.
        let at_ns = message.now_ns;
        let known = state.known_events(group);
        // The message is wrong about an alert if the newest version disagrees on whether it was resolved at
        // `at_ns`. The exception is an event alert that is deliberately sent as firing, because it is known
        // or awaits its turn.
        let was_wrong = |alert: &Alert| {
            let newest = state.alerts.get(&alert.labels);
            let is_in_turn =
                || known(alert) || !state.rule_groups.awaiting(&alert.labels, &group.id).is_empty();
            newest.is_some_and(|newest| newest.is_resolved(at_ns) != alert.is_resolved(at_ns))
                && (alert.is_resolved(at_ns) || !is_in_turn())
        };
        let is_outdated =
            silences.iter().any(|found| !found.is_empty()) || message.alerts.iter().any(was_wrong);
        drop(known);
        if is_outdated {
            state.dispatcher.hasten(&group.id, now_ns);
            self.has_changed.notify_one();
        }
        is_outdated || !std::ptr::eq(setup, &**state.setup())
    }

    async fn log_failure(&self, entry: Notification, error: &Error) {
        let NotificationKey { receiver, integration, .. } = &entry.key;
        tracing::error!(tenant = %self.tenant, receiver, integration, %error, "a notification was not sent");
        self.log(&Notification { error: error.to_string(), ..entry }).await;
    }

    /// Writes a notification to the logs of the tenant, without quotes and deleted values.
    /// If the store is down or slow, the write goes on in the background.
    pub(super) async fn log(&self, notification: &Notification) {
        self.log_at(notification, self.environment.clock.now_ns()).await;
    }

    pub(super) async fn log_at(&self, notification: &Notification, time_ns: i64) {
        let current = |labels: &Labels| self.state.lock().alerts.get(labels).cloned();
        let line = LogLine::new(time_ns, &notification.stored_form(current, |alert| self.eraser(alert)));
        let line = Arc::new(line);
        let writer = self.writer.clone();
        if let Ok(Ok(())) = tokio::time::timeout(LOG_WAIT_MAX, writer.write(&line)).await {
            return;
        }
        // Retry in the background: for `LOG_RETRY_TIME` if the line fits into the memory for unlogged
        // entries, and only briefly otherwise.
        let kib = u32::try_from((line.size_bytes() + DELIVERY_BYTES) >> 10).unwrap_or(u32::MAX);
        let room = self.unlogged.clone().try_acquire_many_owned(kib);
        let tenant = self.tenant.clone();
        let NotificationKey { receiver, integration, .. } = notification.key.clone();
        let is_open =
            !integration.is_empty() && !notification.firing.is_empty() && notification.error.is_empty();
        let incident = notification.incident.clone();
        let warnings = self.environment.registry.warnings().clone();
        let subject = format!("{tenant} {receiver} {integration} {incident} {time_ns}");
        base::task::spawn_job("notification_log", async move {
            let mut backoff = Backoff::new(RETRY_PAUSE, RETRY_PAUSE_MAX);
            let mut cause = None;
            let retries = async {
                while let Err(error) = writer.write(&line).await {
                    if cause.replace(error.to_string()).is_none() && is_open {
                        tracing::warn!(
                            %tenant, receiver, integration, incident, %error,
                            "cannot store a sent notification yet; if its alert ends during a restart, close the incident by hand"
                        );
                        warnings.set(&NOT_LOGGED, &subject, true);
                    }
                    tokio::time::sleep(backoff.pause()).await;
                }
            };
            let time = if room.is_ok() { LOG_RETRY_TIME } else { ONLY_ATTEMPT_WAIT_MAX };
            if tokio::time::timeout(time, retries).await.is_err() {
                tracing::warn!(%tenant, error = cause, "cannot log a notification; after a restart it may be sent again, or never be resolved");
            }
            warnings.set(&NOT_LOGGED, &subject, false);
        });
    }

    /// Sends `message` with retries, and returns the response; `None` if the message became unnecessary while
    /// it waited for a slot.
    async fn send(
        self: &Arc<Self>,
        attempts: &Attempts<'_>,
        target: &Target<'_>,
        message: &Message,
        memory: &mut Memory,
    ) -> Result<Option<String>> {
        let Attempts { setup, group, deadline, .. } = *attempts;
        let mut backoff = Backoff::new(RETRY_PAUSE, RETRY_PAUSE_MAX);
        let latest = latest_start(deadline);
        let newest_ns = || self.state.lock().log.sent_ns(&target.key(message));
        // `known_ns` is the time of the log entry that this delivery last saw, so a change means that another
        // delivery has written one. `is_noted` is set if an unanswered attempt need not be recorded: it
        // already was, or this is only a repeat.
        let mut known_ns = newest_ns();
        let mut is_noted = target.reason == Reason::Repeated;
        let is_needless = |known_ns| {
            !self.is_holder()
                || (newest_ns() != known_ns && !self.state.lock().log.is_unanswered(&target.key(message)))
                || (target.ends_when_acknowledged && self.state.lock().is_acknowledged(message))
        };
        loop {
            let queued_at = Instant::now();
            let slot = self.wait_for_slot(target, message, Some(group), latest).await?;
            if queued_at.elapsed() >= RECHECK_WAIT
                && (is_needless(known_ns) || self.is_outdated_here(setup, group, message).await)
            {
                return Ok(None);
            }
            let error = match self.attempt(setup, target, message, Some(&group.id), memory, slot).await {
                Ok(answer) => return Ok(Some(answer)),
                Err(error) => error,
            };
            if may_have_arrived(&error) && !is_noted && newest_ns() == known_ns {
                self.note_unanswered(target, message, memory);
                (known_ns, is_noted) = (newest_ns(), true);
            }
            // The backoff applies even if the service asks for a shorter pause, because other groups may be
            // retrying too.
            let wait = backoff.pause().max(wanted_pause(&error).unwrap_or_default());
            if error.kind() != ErrorKind::Unavailable || Instant::now() + wait >= deadline {
                return Err(error);
            }
            tokio::time::sleep(wait).await;
            if self.is_outdated(setup, group, message).await || is_needless(known_ns) {
                return Err(error);
            }
        }
    }

    /// Waits for a slot for `message` until `latest`. The message of a `group` keeps its place in the queue beyond that time while
    /// the integration makes progress.
    async fn wait_for_slot(
        &self,
        target: &Target<'_>,
        message: &Message,
        group: Option<&DueGroup>,
        mut latest: Instant,
    ) -> Result<Slot<'_>> {
        let window = self.delivery.window(target.receiver, &target.integration.name);
        let bytes = message.excerpt_bytes(target.integration.sends_resolved);
        let topic = group.map_or(0, |group| group.topic);
        let mut slot = std::pin::pin!(self.delivery.slot(window.clone(), topic, bytes));
        loop {
            if let Ok(slot) = tokio::time::timeout_at(latest, &mut slot).await {
                return Ok(slot);
            }
            if group.is_none() || !window.makes_progress() {
                self.environment.registry.counter(&POSTPONED, &[]).inc();
                return Err(Error::busy(
                    "other notifications of this tenant were being sent all the time; look for a slow receiver",
                ));
            }
            latest = Instant::now() + ONLY_ATTEMPT_WAIT_MAX;
        }
    }

    /// Sends `message` once.
    async fn attempt(
        &self,
        setup: &Setup,
        target: &Target<'_>,
        message: &Message,
        group: Option<&GroupId>,
        memory: &mut Memory,
        slot: Slot<'_>,
    ) -> Result<String> {
        let integration = target.integration;
        let registry = &self.environment.registry;
        registry.counter(&SENT, &[integration.kind()]).inc();
        let answer = Box::pin(self.request(setup, target, message, group, memory, &slot)).await;
        slot.place.leave(answer.is_ok());
        registry.counter(&FAILED, &[integration.kind()]).add(f64::from(answer.is_err()));
        answer
    }

    async fn request(
        &self,
        setup: &Setup,
        target: &Target<'_>,
        message: &Message,
        group: Option<&GroupId>,
        memory: &mut Memory,
        slot: &Slot<'_>,
    ) -> Result<String> {
        let Target { receiver, integration, reason, .. } = *target;
        let clients = self.clients_for(integration)?;
        let excerpt = self.erased_message(message).excerpt(integration.sends_resolved);
        let original_hash = Some(target.incident.to_owned());
        let mut message = Message { receiver: receiver.to_owned(), reason, original_hash, ..excerpt };
        // Webhooks identify an incident by the group key, so an incident that an earlier release opened keeps
        // the old format of the key.
        if target.incident.len() != xxh3_hex("").len() {
            message.group_key =
                setup.config.route.sent_group_key(&message.group_key).unwrap_or(message.group_key);
        }
        if let Some(group) = group {
            self.add_acknowledge_url(setup, group, &mut message);
            message.extend_annotation_to_omitted(ACKNOWLEDGE_URL);
        }
        integration.notify(&clients, &setup.templates, &message, memory, &|bytes| slot.shrink_to(bytes)).await
    }

    /// Counts an attempt of `integration` against the tenant's current rate limit, and returns clients that
    /// apply the tenant's current firewall.
    fn clients_for(&self, integration: &Integration) -> Result<Arc<Clients>> {
        let environment = &self.environment;
        let kind = integration.kind();
        let limits = environment.quotas.limits(&self.tenant);
        let taken = self.delivery.take_rate(&limits, kind, environment.clock.now_ns());
        taken.inspect_err(|_| environment.registry.counter(&RATE_LIMITED, &[kind]).inc())?;
        Ok(self.delivery.clients(&limits))
    }
}

/// Returns until when a notification may wait to be sent: its retry `deadline`, or, if that has passed, a
/// short time from now for its only attempt.
fn latest_start(deadline: Instant) -> Instant {
    let now = Instant::now();
    if deadline > now { deadline } else { now + ONLY_ATTEMPT_WAIT_MAX }
}

fn without_secrets(setup: &Setup, notified: Result<String>) -> Result<String> {
    let secrets = &setup.config.secrets;
    notified
        .map(|answer| secrets.remove_from(&answer))
        .map_err(|error| Error::new(error.kind(), secrets.remove_from(&error.to_string())))
}

impl<'a> Target<'a> {
    fn new(receiver: &'a str, integration: &'a Integration, reason: Reason) -> Self {
        Self {
            receiver,
            integration,
            reason,
            incident: "",
            has_own_key: false,
            is_follow_up: false,
            ends_when_acknowledged: false,
        }
    }

    fn key(&self, message: &Message) -> NotificationKey {
        NotificationKey {
            receiver: self.receiver.to_owned(),
            integration: self.integration.name.clone(),
            group: message.group_key.clone(),
        }
    }

    /// Entry of the log for `message`, without the answer.
    fn entry(&self, message: &Message) -> Notification {
        let mut entry = notification(self.integration, message);
        (entry.key, entry.reason) = (self.key(message), self.reason.name().to_owned());
        (entry.incident, entry.has_own_key) = (self.incident.to_owned(), self.has_own_key);
        entry.is_follow_up = self.is_follow_up;
        if self.receiver != message.receiver {
            entry.via.clone_from(&message.receiver);
        }
        if !self.integration.sends_resolved {
            entry.ended.clear();
        }
        entry
    }
}

/// Entry of the log for `message`.
pub(super) fn notification(integration: &Integration, message: &Message) -> Notification {
    let fingerprints = |is_resolved: bool| {
        let alerts = message.alerts.iter().filter(|alert| alert.is_resolved(message.now_ns) == is_resolved);
        alerts.map(|alert| format!("{:016x}", alert.fingerprint())).collect()
    };
    Notification {
        key: NotificationKey {
            receiver: message.receiver.clone(),
            integration: integration.name.clone(),
            group: message.group_key.clone(),
        },
        status: message.status().to_owned(),
        firing: fingerprints(false),
        resolved: fingerprints(true),
        alerts: KnownAlert::firing(&message.alerts, message.now_ns),
        ended: notification_log::ended(&message.alerts, message.now_ns),
        ..Notification::default()
    }
}

#[cfg(test)]
mod tests;
