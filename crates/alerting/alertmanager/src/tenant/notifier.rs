//! Starts the notifications that are due. The work runs in short steps on blocking threads, and the memory of
//! notifications in flight is bounded.
//!
//! `notify_due` calls `step` until no work remains. Each step takes a batch of due groups from the
//! dispatcher, and checks their alerts against silences and inhibitions. For each group, `begin` then holds
//! back alerts that wait for a cause, determines the recipients, and spawns the delivery.

use super::causes::AllWaiting;
use super::recipients::Recipients;
use super::startup::is_about_bucket;
use super::{AlertmanagerState, Setup, State};
use crate::alert::Alert;
use crate::dispatch::{DueGroup, Lane};
use crate::notification_log::{self, Notification};
use crate::schedule::Override;
use base::unit::MINUTE_NS;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

/// Longest time between two checks whether the tenant still belongs to this process.
const HOLDER_CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Interval for reviewing the resolved alerts that receivers have not been notified of, and for warnings
/// about the log.
const REVIEW_INTERVAL_NS: i64 = MINUTE_NS;

/// Maximum number of groups that one step processes.
const GROUPS_MAX: usize = 64;

/// Memory of a notification in progress without its alerts, and the number of copies that it makes of the alerts.
const JOB_BYTES: u64 = 16 << 10;
const COPIES: u64 = 2;

/// Memory limits for the notifications in progress, per receiver and per tenant. Further groups wait once a limit is reached.
const RECEIVER_BYTES_MAX: u64 = 8 << 20;
const TENANT_BYTES_MAX: u64 = 64 << 20;

/// A lane with nothing in flight may always start one notification up to this size, so that other lanes
/// cannot starve it.
const SMALL_BYTES_MAX: u64 = 128 << 10;

/// Memory of the notifications under way.
#[derive(Debug, Default)]
pub(super) struct InFlight {
    by_receiver: HashMap<String, u64>,
    /// Number of notifications.
    by_lane: HashMap<Lane, usize>,
    bytes: u64,
    next_review_ns: i64,
}

impl InFlight {
    /// Counts a notification of `bytes` in `lane` if there is room for it.
    fn admit(&mut self, lane @ (receiver, _): &Lane, bytes: u64) -> bool {
        let own = self.by_receiver.get(receiver).copied().unwrap_or(0);
        let has_room = (!self.by_lane.contains_key(lane) && bytes <= SMALL_BYTES_MAX)
            || (own < RECEIVER_BYTES_MAX && self.bytes < TENANT_BYTES_MAX);
        if has_room {
            self.by_receiver.insert(receiver.clone(), own + bytes);
            *self.by_lane.entry(lane.clone()).or_default() += 1;
            self.bytes += bytes;
        }
        has_room
    }
}

/// A notification that [`InFlight`] counts until this value is dropped. A notification that reserves memory
/// for retries drops it before sending.
pub(super) struct Flight {
    shared: Arc<AlertmanagerState>,
    lane: Lane,
    bytes: u64,
}

impl Drop for Flight {
    fn drop(&mut self) {
        let mut in_flight = self.shared.in_flight.lock();
        let own = in_flight.by_receiver.remove(&self.lane.0).unwrap_or(self.bytes);
        // Decrement the lane's count. A lane whose count reaches 0 stays removed.
        if let Some(count @ 2..) = in_flight.by_lane.remove(&self.lane) {
            in_flight.by_lane.insert(self.lane.clone(), count - 1);
        }
        in_flight.bytes -= self.bytes;
        if own > self.bytes {
            in_flight.by_receiver.insert(std::mem::take(&mut self.lane.0), own - self.bytes);
        }
        self.shared.has_changed.notify_one();
    }
}

/// State that the steps for the groups that are due at one time share.
struct Round {
    now_ns: i64,
    waiting: AllWaiting,
    /// The overrides that are in force.
    overrides: Option<Vec<Override>>,
    has_more: bool,
    /// Signals that the tenant was removed after the round began, which cancels its notifications.
    forgotten: tokio::sync::watch::Receiver<()>,
}

impl State {
    pub(super) fn has_due_work(&self, now_ns: i64) -> bool {
        self.rule_groups.has_ungrouped_events()
            || self.dispatcher.next_ns().is_some_and(|next_ns| next_ns <= now_ns)
    }
}

impl AlertmanagerState {
    /// Begins the notification of all groups that are due and have room, and returns the time until the next one is due.
    pub(super) async fn notify_due(self: &Arc<Self>) -> Duration {
        if self.state.lock().has_due_work(self.environment.clock.now_ns()) {
            self.ask_peers().await;
        }
        let now_ns = self.environment.clock.now_ns();
        let mut round = Round {
            now_ns,
            waiting: AllWaiting::new(now_ns),
            overrides: None,
            forgotten: self.forgotten.subscribe(),
            has_more: self.tidy_up(now_ns),
        };
        while round.has_more && self.is_holder() {
            let shared = self.clone();
            round = base::task::run_blocking(move || {
                round.has_more = shared.step(&mut round);
                round
            })
            .await;
        }
        // The search for causes scans many alerts. This pause lets due groups accumulate, so that they share
        // one search.
        if round.waiting.cost > Duration::from_millis(20) {
            tokio::time::sleep(round.waiting.cost).await;
        }
        // Groups that are due but over the memory limit are picked up when a notification finishes.
        let next_ns = self.state.lock().dispatcher.next_ns_after(now_ns).unwrap_or(i64::MAX);
        let wait_ns = next_ns.saturating_sub(self.environment.clock.now_ns());
        Duration::from_nanos(wait_ns.max(0).unsigned_abs()).min(HOLDER_CHECK_INTERVAL)
    }

    /// Does the cheap housekeeping, such as expiring old entries of the notification log. Returns whether
    /// there is work for [`AlertmanagerState::step`].
    fn tidy_up(self: &Arc<Self>, now_ns: i64) -> bool {
        let is_first = self.turn() == Some(0);
        let mut state = self.state.lock();
        self.log_later(state.refusals.entry.take().filter(|_| is_first), now_ns);
        let mut in_flight = self.in_flight.lock();
        state.log.date_back(now_ns);
        let is_clock_set_back = now_ns < in_flight.next_review_ns - REVIEW_INTERVAL_NS;
        if is_clock_set_back {
            state.dispatcher.date_back(now_ns);
        }
        if now_ns >= in_flight.next_review_ns || is_clock_set_back {
            in_flight.next_review_ns = now_ns + REVIEW_INTERVAL_NS;
            state.alerts.review_overdue();
            state.log.remove_before(now_ns - notification_log::RETENTION_NS);
            if let entries @ 1.. = state.log.take_losses() {
                tracing::warn!(
                    tenant = %self.tenant,
                    entries,
                    "the log of notifications does not fit into memory, so some may be repeated or never be \
                     resolved; raise trefoil.object_memory"
                );
            }
        }
        state.regrouping.is_some() || state.has_ended_alerts(now_ns) || state.has_due_work(now_ns)
    }

    /// Runs one batch of regrouping, or starts one batch of due notifications. Returns whether work remains.
    fn step(self: &Arc<Self>, round: &mut Round) -> bool {
        let now_ns = round.now_ns;
        let mut flights = Vec::new();
        let mut state = self.state.lock();
        // Regrouping must finish first: a group that is still missing alerts would be notified as if they
        // were gone.
        if state.regrouping.is_some() {
            state.continue_regrouping(now_ns);
            parking_lot::MutexGuard::unlock_fair(state);
            return true;
        }
        let mut admit = |lane: &Lane, alerts_bytes: u64| {
            let bytes = JOB_BYTES + COPIES * alerts_bytes;
            let has_room = self.in_flight.lock().admit(lane, bytes);
            flights.extend(has_room.then(|| Flight { shared: self.clone(), lane: lane.clone(), bytes }));
            has_room
        };
        state.take_up_events(now_ns);
        let (mut due, has_more) = state.dispatcher.take_some_due(now_ns, GROUPS_MAX, &mut admit);
        due.iter_mut().for_each(|group| self.prolong_events(&mut state, group, now_ns));
        let setup = state.setup().clone();
        let groups_bytes = state.dispatcher.memory_bytes();
        state.log.allow_for_groups(groups_bytes);
        state.remove_ended(now_ns);
        let has_more = has_more || state.has_ended_alerts(now_ns);
        drop(state);
        let alerts: Vec<_> = due.iter().flat_map(|group| &group.alerts).collect();
        // While the tenant's documents are not loaded, only alerts about the bucket are sent.
        let mut is_suppressed = match self.lacks_documents() {
            true => alerts.iter().map(|alert| !is_about_bucket(alert)).collect(),
            false => self.are_suppressed(&alerts, now_ns),
        }
        .into_iter();
        // After a change of the configuration the inhibitions are incomplete, and all groups are rebuilt and
        // notified again.
        if !Arc::ptr_eq(&setup, self.state.lock().setup()) {
            return true;
        }
        for (group, flight) in due.into_iter().zip(flights) {
            let is_suppressed: Vec<bool> = is_suppressed.by_ref().take(group.alerts.len()).collect();
            self.begin(&setup, group, &is_suppressed, flight, round);
        }
        has_more
    }

    /// Begins the notification of `group`. `is_suppressed` tells for each of its alerts whether it is silenced or inhibited.
    fn begin(
        self: &Arc<Self>,
        setup: &Arc<Setup>,
        mut group: DueGroup,
        is_suppressed: &[bool],
        flight: Flight,
        round: &mut Round,
    ) {
        let now_ns = round.now_ns;
        let active = group.alerts.iter().zip(is_suppressed).filter(|(_, is_suppressed)| !**is_suppressed);
        let active: Vec<_> = active.map(|(alert, _)| alert).collect();
        let (mut alerts, held) = round.waiting.choose(self, &group.id.receiver, &active);
        let ends = self.take_owed_ends(&mut group, is_suppressed, now_ns);
        if !ends.is_empty() {
            alerts.extend(ends);
            alerts.sort_by(|one, other| one.labels.cmp(&other.labels));
        }
        let is_muted = setup.is_muted(&group.route, now_ns);
        let is_first = self.turn() == Some(0);
        let mut state = self.state.lock();
        // A muted group sends nothing, so drop the resolved alerts that no recipient knows as firing.
        if is_muted {
            self.note_turns(&mut state, &group.id, &group.events);
            let open = state.open_alerts(&group.id);
            let unknown = group.alerts.iter().filter(|alert| !open.contains(&alert.fingerprint()));
            if unknown.clone().any(|alert| alert.is_resolved(now_ns)) {
                self.store_drop(&mut state, &group.id, now_ns);
            }
            state.dispatcher.remove_resolved(&group.id, &Vec::from_iter(unknown.cloned()), now_ns);
        }
        let overrides = round.overrides.get_or_insert_with(|| state.overrides.in_force(now_ns));
        let ringing = if is_muted { &[][..] } else { &alerts };
        let mut recipients = Recipients::default();
        if !group.alerts.is_empty() {
            recipients = state.receivers_to_tell(setup, overrides, &group, ringing, now_ns);
        }
        // Only follow-ups list the departed alerts. A regular message without them would make the group look
        // resolved.
        if !group.departed.is_empty() && alerts.iter().all(|alert| alert.is_resolved(now_ns)) {
            recipients.names.clear();
        }
        let held = state.new_held(&group.id, held, now_ns).into_iter().filter(|_| is_first);
        drop(state);
        self.log_later(held.chain(recipients.timers.drain(..)), now_ns);
        if !is_muted {
            let notification =
                Box::pin(self.clone().notify(setup.clone(), group, alerts, recipients, flight, now_ns));
            let mut forgotten = round.forgotten.clone();
            base::task::spawn_job("notification", async move {
                tokio::select! {
                    biased;
                    _ = forgotten.changed() => {}
                    () = notification => {}
                }
            });
        }
    }

    /// Returns the resolutions that recipients are still owed: the suppressed or departed alerts of `group`
    /// that have ended, and that a recipient knows as firing. Leaves in `group.departed` only the alerts that
    /// fire and are not suppressed.
    fn take_owed_ends(&self, group: &mut DueGroup, is_suppressed: &[bool], now_ns: i64) -> Vec<Alert> {
        let ended = group
            .alerts
            .iter()
            .zip(is_suppressed)
            .filter(|(alert, is_suppressed)| **is_suppressed && alert.is_resolved(now_ns));
        let mut ends: Vec<Alert> = ended.map(|(alert, _)| Alert::clone(alert)).collect();
        if ends.is_empty() && group.departed.is_empty() {
            return ends;
        }
        let mut state = self.state.lock();
        let mut firing = Vec::new();
        let open = state.open_alerts(&group.id);
        let is_open = |alert: &Alert| open.contains(&alert.fingerprint());
        ends.retain(is_open);
        for alert in std::mem::take(&mut group.departed) {
            let newest = state.alerts.with_fingerprint(alert.fingerprint()).next().cloned();
            // Drop a departed alert that no recipient knows as firing. Also drop one whose labels were erased
            // in the log if it has been reported again, because the group of its real labels handles it.
            if !is_open(&alert) || newest.as_ref().is_some_and(|newest| newest.labels != alert.labels) {
                state.dispatcher.remove_departed(&group.id, &alert.labels);
                continue;
            }
            // An alert that nobody reports any more ends when its last report expires.
            let ends_ns = alert.updated_ns.saturating_add(alert.valid_ns());
            let newest = newest.unwrap_or_else(|| Arc::new(Alert { ends_ns, ..Alert::clone(&alert) }));
            if newest.is_resolved(now_ns) { ends.push(Alert::clone(&newest)) } else { firing.push(newest) }
        }
        drop(state);
        // `hides_open_alert` is set if all firing alerts of the group are suppressed, and a recipient knows
        // one of them as firing.
        let mut own = group.alerts.iter().zip(is_suppressed).filter(|(alert, _)| !alert.is_resolved(now_ns));
        let hides_open_alert =
            own.clone().all(|(_, is_suppressed)| *is_suppressed) && own.any(|(alert, _)| is_open(alert));
        let is_suppressed = self.are_suppressed(&firing.iter().collect::<Vec<_>>(), now_ns);
        let active = firing.into_iter().zip(is_suppressed).filter(|(_, is_suppressed)| !is_suppressed);
        group.departed = active.map(|(alert, _)| alert).collect();
        // A message with only these resolved alerts would close the incident for an alert that still fires,
        // so they wait in the group.
        if hides_open_alert {
            let waiting: HashSet<u64> = ends.drain(..).map(|alert| alert.fingerprint()).collect();
            group.alerts.retain(|alert| !waiting.contains(&alert.fingerprint()));
        }
        ends
    }

    pub(super) fn log_later(self: &Arc<Self>, entries: impl IntoIterator<Item = Notification>, time_ns: i64) {
        for entry in entries {
            let shared = self.clone();
            base::task::spawn_job("notification_log", async move { shared.log_at(&entry, time_ns).await });
        }
    }
}
