//! The people behind a receiver, and who takes their place when they cannot be notified.

use super::Setup;
use crate::notification_log::{Notification, Reason};
use crate::schedule::Override;

/// Words in the name of an empty receiver, such as `null`, which mark its shift or escalation step as
/// notifying nobody on purpose. Without such a word, the next person is notified instead.
const DISCARD_WORDS: [&str; 14] = [
    "null",
    "devnull",
    "blackhole",
    "none",
    "nobody",
    "nowhere",
    "noop",
    "void",
    "empty",
    "discard",
    "drop",
    "ignore",
    "mute",
    "silence",
];

/// The receivers that get the notifications of a group.
#[derive(Debug, Default)]
pub(super) struct Recipients {
    pub names: Vec<String>,
    /// Receivers that should be notified, but have no usable integration or no longer exist.
    pub skipped: Vec<String>,
    /// Whether a step of the escalation is still to come.
    pub has_next_step: bool,
    pub reminders: Vec<Reminder>,
    /// Entries for the log of notifications, if the escalation timers or the people on call have changed.
    pub timers: Vec<Notification>,
}

/// A reason to notify a receiver again, even though the alerts are unchanged, if its last message is older
/// than `due_ns`.
#[derive(Debug)]
pub(super) struct Reminder {
    pub receiver: String,
    pub due_ns: i64,
    pub reason: Reason,
}

impl Recipients {
    /// Returns why `receiver`, whose last message was sent at `sent_ns`, needs another.
    pub fn reminder(&self, receiver: &str, sent_ns: i64) -> Option<Reason> {
        let due = self.reminders.iter().find(|one| one.receiver == receiver && one.due_ns > sent_ns);
        due.map(|reminder| reminder.reason)
    }

    /// Whether a step of the escalation has reached `receiver`.
    pub fn is_step(&self, receiver: &str) -> bool {
        self.reminders.iter().any(|one| one.receiver == receiver && one.reason == Reason::Escalated)
    }

    pub fn add(&mut self, other: Self) {
        self.reminders.extend(other.reminders);
        self.timers.extend(other.timers);
        for (own, more) in [(&mut self.names, other.names), (&mut self.skipped, other.skipped)] {
            for name in more {
                if !own.contains(&name) {
                    own.push(name);
                }
            }
        }
    }
}

impl Setup {
    /// Whether the receiver `name` has a usable integration of its own.
    pub(super) fn is_reachable(&self, name: &str) -> bool {
        self.receivers.get(name).is_some_and(|all| all.iter().any(|one| one.problem.is_none()))
    }

    /// Whether the receiver `name` is empty, which is how a route discards alerts.
    pub fn discards(&self, name: &str) -> bool {
        self.receivers.get(name).is_some_and(Vec::is_empty)
            && self
                .config
                .receivers
                .get(name)
                .is_some_and(|own| own.schedule.is_none() && own.escalation.is_empty())
    }

    /// Whether `name` is a receiver that can have a shift.
    pub(super) fn is_person(&self, name: &str) -> bool {
        self.config.receivers.get(name).is_some_and(|receiver| receiver.schedule.is_none())
    }

    /// Whether `person` is a receiver that can have a shift, and either has a usable integration or discards notifications on
    /// purpose.
    pub(super) fn can_take_shift(&self, person: &str) -> bool {
        let is_discard = |word: &str| DISCARD_WORDS.iter().any(|known| word.eq_ignore_ascii_case(known));
        let is_gap = self.discards(person) && person.split(|c: char| !c.is_alphanumeric()).any(is_discard);
        self.is_person(person) && (self.is_reachable(person) || is_gap)
    }

    /// Returns the recipients for `receiver` at `now_ns`: the receiver itself, and whoever is on call for it.
    /// The flag is set if the position is vacant: nobody in it can be notified, and that is not intended.
    pub(super) fn duty(&self, receiver: &str, overrides: &[Override], now_ns: i64) -> (Recipients, bool) {
        let mut found = Recipients { names: vec![receiver.to_owned()], ..Recipients::default() };
        let Some(schedule) = self.config.schedules.get(receiver) else {
            // A receiver that has nothing but an escalation delays its alerts on purpose.
            let is_delay = self.receivers.get(receiver).is_some_and(Vec::is_empty)
                && self.config.receivers.get(receiver).is_some_and(|own| !own.escalation.is_empty());
            let is_vacant = !is_delay && !self.can_take_shift(receiver);
            found.skipped.extend(is_vacant.then(|| receiver.to_owned()));
            return (found, is_vacant);
        };
        let own = overrides.iter().filter(|entry| entry.schedule == receiver);
        let mut people = schedule.people_at(own.clone(), now_ns);
        // If somebody on call cannot be notified, add whoever would be on call without the overrides of such
        // people.
        if !people.iter().all(|person| self.can_take_shift(person)) {
            people.extend(schedule.people_at(own.filter(|entry| self.can_take_shift(&entry.person)), now_ns));
        }
        let (names, skipped): (Vec<_>, Vec<_>) =
            people.into_iter().partition(|person| self.can_take_shift(person));
        let is_vacant = names.is_empty();
        found.add(Recipients { names, skipped, ..Recipients::default() });
        (found, is_vacant)
    }

    /// Names of the receivers that get notifications for `receiver` at `now_ns`, without its escalation.
    pub(super) fn receivers_of(&self, receiver: &str, overrides: &[Override], now_ns: i64) -> Vec<String> {
        self.duty(receiver, overrides, now_ns).0.names
    }

    /// The recipients for a vacant schedule that no escalation step fills: the first reachable person in its
    /// rotation, starting from whoever is regularly on call, or else the default receiver.
    pub(super) fn last_resort(&self, receiver: &str, overrides: &[Override], now_ns: i64) -> Recipients {
        let Some(schedule) = self.config.schedules.get(receiver) else { return Recipients::default() };
        let usual = schedule.people_at(&[], now_ns);
        let mut rotation =
            schedule.people.iter().skip_while(|person| !usual.contains(person)).chain(&schedule.people);
        let names = match rotation.find(|person| self.is_reachable(person)) {
            Some(person) => vec![person.clone()],
            None => self.receivers_of(&self.config.route.receiver, overrides, now_ns),
        };
        Recipients { names, ..Recipients::default() }
    }
}

#[cfg(test)]
mod tests;
