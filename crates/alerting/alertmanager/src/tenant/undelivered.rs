//! Tells the operator of recipients that were skipped, and raises an alert when alerts reach nobody.

use super::history::RULE_LABEL;
use super::recipients::Recipients;
use super::{Alertmanager, AlertmanagerState, PostedAlert, Setup};
use crate::alert::Alert;
use crate::config::PROBLEMS_MAX;
use crate::dispatch::{DueGroup, GroupId};
use crate::notification_log;
use alert_state::BuiltIn;
use base::unit::{HOUR_NS, MINUTE_NS};
use std::collections::BTreeSet;

/// Names of alerts that need no recipient. The built-in alert about undelivered alerts is included, or it
/// would keep itself firing.
const EXEMPT: [&str; 4] = [BuiltIn::UNDELIVERED.name, "Watchdog", "DeadMansSwitch", "InfoInhibitor"];

/// Age from which an alert counts as undelivered while its notifications fail.
const FAILURE_GRACE_NS: i64 = 5 * MINUTE_NS;

/// Minimum time between two reports about one receiver.
const REPORT_INTERVAL_NS: i64 = HOUR_NS;

impl AlertmanagerState {
    /// Checks after a delivery that somebody was notified of the `alerts` of `group` that were firing at
    /// `due_ns`. Reports skipped recipients, and raises an alert if nobody was reached.
    pub(super) async fn check_delivery(
        &self,
        setup: &Setup,
        group: &DueGroup,
        alerts: &[Alert],
        recipients: &Recipients,
        due_ns: i64,
    ) {
        let now_ns = self.environment.clock.now_ns();
        let mut firing = alerts.iter().filter(|alert| {
            !alert.is_resolved(due_ns) && !EXEMPT.contains(&alert.labels.get(RULE_LABEL).unwrap_or_default())
        });
        // A server without any integration only lists its alerts, and the UI says so.
        let is_expected = setup.has_integrations() && !setup.discards(&group.id.receiver);
        let Some(example) = firing.clone().next().filter(|_| is_expected) else { return };
        let Recipients { names, skipped, has_next_step, .. } = recipients;
        let reachable: Vec<&str> =
            names.iter().map(String::as_str).filter(|name| setup.is_reachable(name)).collect();
        if !skipped.is_empty() && self.turn() == Some(0) {
            let others = if reachable.is_empty() { "nobody".to_owned() } else { reachable.join(", ") };
            let problem = format!("{}; its alerts go to {others}", setup.why_skipped(&skipped[0]));
            self.report_skipped(&group.id.receiver, example, problem, now_ns).await;
        }
        // A later escalation step may still reach somebody.
        if *has_next_step {
            return;
        }
        if reachable.is_empty() {
            if let Some(name) = skipped.first() {
                self.raise_undelivered(group, example, &setup.why_skipped(name));
            }
            return;
        }
        let key = group.id.to_string();
        let state = self.state.lock();
        let unknown = firing.find(|alert| {
            alert.starts_ns <= now_ns - FAILURE_GRACE_NS
                && state.acknowledgement(alert).is_none()
                && !reachable.iter().any(|name| state.log.knows_any(name, &key, &[*alert]))
        });
        drop(state);
        if let Some(alert) = unknown {
            self.raise_undelivered(
                group,
                alert,
                "all its notifications fail; the notification history has the errors",
            );
        }
    }

    async fn report_skipped(&self, receiver: &str, example: &Alert, problem: String, now_ns: i64) {
        {
            let mut state = self.state.lock();
            if state.skips_reported_ns.get(receiver).is_some_and(|ns| now_ns - ns < REPORT_INTERVAL_NS) {
                return;
            }
            state.skips_reported_ns.insert(receiver.to_owned(), now_ns);
        }
        tracing::warn!(tenant = %self.tenant, receiver, problem, "a recipient of alerts cannot be notified");
        let mut entry = notification_log::refused(&example.labels, problem);
        receiver.clone_into(&mut entry.key.receiver);
        self.log(&entry).await;
    }

    fn raise_undelivered(&self, group: &DueGroup, example: &Alert, cause: &str) {
        let name = example.labels.get(RULE_LABEL).unwrap_or("An alert");
        // The next delivery begins within one interval, and its retries take another.
        let valid_ns = group.route.group_interval.ns().min(notification_log::RETENTION_NS) * 2 + MINUTE_NS;
        self.state.lock().undelivered.insert(group.id.receiver.clone(), group.id.clone());
        self.raise(undelivered(&group.id.receiver, &format!("{name} is firing, but {cause}.")), valid_ns);
    }

    /// Ends the alert about the receiver of `group`, if it was last raised for this group.
    pub(super) fn note_delivery(&self, group: &GroupId) {
        if self.state.lock().undelivered.extract_if(|_, failed| failed == group).count() > 0 {
            self.raise(undelivered(&group.receiver, "No notification is waiting any more."), 0);
        }
    }
}

fn undelivered(receiver: &str, description: &str) -> PostedAlert {
    let summary = format!("Alerts for the receiver {receiver} reach nobody");
    BuiltIn::UNDELIVERED.alert(&[("receiver", receiver)], &summary, description)
}

impl Setup {
    fn why_skipped(&self, name: &str) -> String {
        if self.is_person(name) {
            format!(
                "the receiver {name:?} has no usable integration (add one, or name it \"null\" to discard alerts)"
            )
        } else {
            format!(
                "the receiver {name:?} has an override but no longer exists (delete the override, or import the calendar again)"
            )
        }
    }
}

impl Alertmanager {
    /// Lists problems of the on-call setup: people in rotations, escalations and current or future overrides
    /// who would be skipped, and overrides whose schedule no longer exists.
    pub fn on_call_problems(&self) -> Vec<String> {
        let setup = self.setup();
        let now_ns = self.shared.environment.clock.now_ns();
        let overrides = self.shared.state.lock().overrides.value.clone();
        let schedules = &setup.config.schedules;
        let coming = overrides
            .iter()
            .filter(|entry| entry.ends_ns > now_ns && schedules.contains_key(&entry.schedule));
        let mut duties: BTreeSet<_> = coming.map(|entry| (&entry.schedule, &entry.person)).collect();
        for (name, receiver) in &setup.config.receivers {
            let steps =
                receiver.escalation.iter().map(|step| &step.receiver).filter(|step| setup.is_person(step));
            let people = receiver.schedule.iter().flat_map(|schedule| &schedule.people);
            duties.extend(steps.chain(people).map(|person| (name, person)));
        }
        let skipped = duties.into_iter().filter(|(_, person)| !setup.can_take_shift(person));
        let skipped = skipped.map(|(name, person)| format!("{name}: {}", setup.why_skipped(person)));
        // Only manual overrides count. Imported shifts, which have a `level`, would keep the warning for a
        // year after a schedule was removed on purpose.
        let by_hand = overrides.iter().filter(|entry| entry.ends_ns > now_ns && entry.level.is_none());
        let lost: BTreeSet<_> =
            by_hand.map(|entry| &entry.schedule).filter(|name| !schedules.contains_key(*name)).collect();
        let lost = lost.into_iter().map(|name| {
            format!(
                "{name}: this schedule no longer exists, so its overrides have no effect (if you renamed it, add them again)"
            )
        });
        skipped.chain(lost).take(PROBLEMS_MAX).collect()
    }
}
