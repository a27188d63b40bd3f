//! Holds the states of a tenant's rule groups, and derives the alerts of rules from them. Such an alert never
//! expires by timeout.
//!
//! Rulers report a `GroupState` (`take_report`). `merge_group` merges it into the held state, and admits an
//! alert for each record that fires or has ended. `review_regularly` finds *silent* groups, whose evaluation
//! is overdue: it ends their alerts if the group was removed, and raises a built-in alert if nobody evaluates
//! it.

use super::holders::GroupFate;
use super::{AlertmanagerState, State};
use crate::alert::{Alert, CONFIRMATION_NS, NO_END_NS, Occurrence};
use crate::dispatch::GroupId;
use crate::notification_log::state_entries;
use alert_state::{BuiltIn, Change, GroupState, Header, PostedAlert, Record, RuleId};
use base::unit::{MINUTE_NS, SECOND_NS};
use limits::Limits;
use model::Labels;
use model::time::rfc3339;
use quota::Charge;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

const REVIEW_INTERVAL_NS: i64 = 5 * SECOND_NS;

/// Number of reviews between two rewrites of the stored state (four hours). The state must be rewritten,
/// because only the last days of the log are read.
const REVIEWS_PER_RENEWAL: u64 = 2880;

/// Time without an evaluation after which a built-in alert reports the group. It is longer than the restart
/// of a node.
const NOT_EVALUATED_NS: i64 = 5 * MINUTE_NS;

/// Maximum time by which the clock of a healthy ruler may be ahead.
const AHEAD_NS_MAX: i64 = MINUTE_NS;

/// Memory of a group or a record. The texts are shared with the alerts, which are charged for them.
const RECORD_BYTES: u64 = 300;

pub(super) struct RuleGroups {
    by_key: BTreeMap<String, HeldGroup>,
    /// Number of rules that fire with each set of labels. The alert ends with the last one.
    firing: HashMap<Labels, usize>,
    /// Event alerts that may still await their turn to be notified. Their records are authoritative.
    events: HashMap<Labels, Vec<Occurrence>>,
    /// Labels of the event alerts that were found to have resolved since the notifier last processed the
    /// groups.
    ended_events: BTreeSet<Labels>,
    charge: Charge,
}

#[derive(Default)]
struct HeldGroup {
    state: GroupState,
    learned_ns: i64,
    /// Time since the last evaluation was reported. Each periodic review adds its interval, so a suspended
    /// host or a jump of the clock does not make the group look silent.
    silent_ns: i64,
}

impl RuleGroups {
    pub fn new(charge: Charge) -> Self {
        let (events, ended_events) = Default::default();
        Self { by_key: BTreeMap::new(), firing: HashMap::new(), events, ended_events, charge }
    }

    pub fn is_empty(&self) -> bool {
        self.by_key.is_empty()
    }

    pub fn get(&self, key: &str) -> Option<&GroupState> {
        self.by_key.get(key).map(|group| &group.state)
    }

    /// The state of the group with `key`, and under [`RuleId::ANY`] the firing alerts of all groups with one of the `names`.
    pub fn recall(&self, key: &str, names: &[String]) -> GroupState {
        let mut state = self.get(key).cloned().unwrap_or_default();
        let has_name =
            |message: &PostedAlert| names.iter().any(|name| message.labels.get("alertname") == Some(name));
        let all = self.by_key.values().flat_map(|group| group.state.records());
        for (_, id, record) in all.filter(|(.., record)| firing_message(record).is_some_and(has_name)) {
            state
                .rules
                .entry(RuleId::ANY)
                .or_default()
                .alerts
                .insert(id, Record { message: None, ..record.clone() });
        }
        state
    }

    pub fn learned_since(&self, time_ns: i64) -> impl Iterator<Item = &GroupState> {
        self.by_key.values().filter(move |group| group.learned_ns >= time_ns).map(|group| &group.state)
    }

    /// The record of `event`, if it awaits a turn.
    fn awaiting_record(&self, event: &Occurrence) -> Option<&Record> {
        let record = self.get(&event.rule_group)?.rules.get(&event.place.0)?.alerts.get(&event.place.1)?;
        Some(record).filter(|record| record.fired_ns == event.fired_ns && record.awaits_turn())
    }

    /// The alerts about events with `labels` that await their turn in `group`.
    pub fn awaiting(&self, labels: &Labels, group: &GroupId) -> Vec<Occurrence> {
        let awaits = |event: &&Occurrence| {
            self.awaiting_record(event)
                .is_some_and(|record| !record.turns.groups.contains(&group.stored_hash()))
        };
        self.events.get(labels).into_iter().flatten().filter(awaits).cloned().collect()
    }

    /// Records that `event` has had its turn in `group`; `all` lists every group of the event. Returns the
    /// changed record to send to other holders, or `None` if nothing changed.
    pub fn note_turn(
        &mut self,
        event: &Occurrence,
        group: &GroupId,
        all: &[GroupId],
        now_ns: i64,
    ) -> Option<Record> {
        self.awaiting_record(event)?;
        let held = self.by_key.get_mut(&*event.rule_group)?;
        let record = held.state.record_mut(event.place)?;
        if !record.turns.groups.insert(group.stored_hash()) {
            return None;
        }
        record.turns.is_complete = all.iter().all(|one| record.turns.groups.contains(&one.stored_hash()));
        held.learned_ns = now_ns;
        Some(Record { message: None, ..record.clone() })
    }

    pub fn has_ungrouped_events(&self) -> bool {
        !self.ended_events.is_empty()
    }

    /// Takes the alerts about events whose end has become known since the last call, and that await a turn.
    pub fn take_ended_events(&mut self, now_ns: i64) -> Vec<Alert> {
        let ended = std::mem::take(&mut self.ended_events);
        let events = ended.iter().filter_map(|labels| self.events.get(labels)).flatten();
        let records =
            events.filter_map(|event| self.awaiting_record(event)).filter(|record| record.has_ended);
        records
            .filter_map(|record| Some(alert_of(record, record.message.as_deref()?, false, now_ns)))
            .collect()
    }

    /// Indexes the alert of `change` in `events` if it awaits a turn. `key` identifies its rule group.
    fn index_event(&mut self, key: &Arc<str>, Change { rule, id, after, .. }: &Change) {
        let Some(message) = after.message.as_deref().filter(|_| after.awaits_turn()) else { return };
        let labels = alert_of(after, message, true, 0).labels;
        let place = (*rule, *id);
        if after.has_ended {
            self.ended_events.insert(labels.clone());
        }
        let same_labels = self.events.entry(labels.clone()).or_default();
        same_labels.retain(|other| other.place != place || other.rule_group != *key);
        same_labels.push(Occurrence { labels, rule_group: key.clone(), place, fired_ns: after.fired_ns });
    }

    /// Applies `change` to the counts of firing rules. Returns the message of the alert that the change
    /// resolves, unless another rule still fires with the same labels.
    fn count<'a>(&mut self, Change { before, after, .. }: &'a Change) -> Option<&'a PostedAlert> {
        if let Some(message) = firing_message(after) {
            *self.firing.entry(message.labels.clone()).or_default() += 1;
        }
        let earlier = firing_message(before.as_ref()?)?;
        if let count @ 2.. = self.firing.remove(&earlier.labels)? {
            self.firing.insert(earlier.labels.clone(), count - 1);
            return None;
        }
        after.message.as_deref().filter(|message| message.labels == earlier.labels).or(Some(earlier))
    }

    fn review(&mut self, now_ns: i64) {
        self.by_key.retain(|_, group| {
            group.silent_ns += REVIEW_INTERVAL_NS;
            group.state.date_back(now_ns.saturating_add(AHEAD_NS_MAX));
            group.state.prune(now_ns)
        });
        let mut events = std::mem::take(&mut self.events);
        events.retain(|_, same_labels| {
            same_labels.retain(|event| self.awaiting_record(event).is_some());
            !same_labels.is_empty()
        });
        self.ended_events.retain(|labels| events.contains_key(labels));
        self.events = events;
        let count: usize = self.by_key.values().map(|group| 1 + group.state.records().count()).sum();
        self.charge.set((count + self.events.len()) as u64 * RECORD_BYTES);
    }

    /// The groups whose evaluation is overdue, each with the time since the last one.
    fn silent(&self) -> Vec<(Header, i64)> {
        let all = self.by_key.values().map(|group| (&group.state.header, group.silent_ns));
        let silent = all.filter(|(header, silent_ns)| !header.is_removed && *silent_ns > header.grace_ns);
        silent.map(|(header, silent_ns)| (header.clone(), silent_ns)).collect()
    }
}

fn firing_message(record: &Record) -> Option<&PostedAlert> {
    record.message.as_deref().filter(|message| record.is_firing() && !message.labels.is_empty())
}

/// Builds an alert from the times of `record` and the texts of `message`. It is open-ended if `fires` is set,
/// and otherwise ends at the record's last evaluation.
fn alert_of(record: &Record, message: &PostedAlert, fires: bool, now_ns: i64) -> Alert {
    // The clock of the ruler may be ahead.
    let ends_ns = if fires { NO_END_NS } else { record.seen_ns.min(now_ns) };
    let starts_ns = record.fired_ns.map(|fired_ns| fired_ns.min(ends_ns));
    Alert::new(PostedAlert { starts_ns, ends_ns: Some(ends_ns), ..message.clone() }, now_ns, 0)
}

impl State {
    /// Merges a `copy` of a rule group's state, updates the alerts accordingly, and returns the changes.
    pub(super) fn merge_group(&mut self, copy: GroupState, limits: &Limits, now_ns: i64) -> Vec<Change> {
        let key = Arc::from(copy.header.key.as_str());
        let held = self.rule_groups.by_key.entry(copy.header.key.clone()).or_default();
        let is_newer = copy.header.evaluated_ns > held.state.header.evaluated_ns;
        let changes = held.state.merge(copy);
        if is_newer {
            held.silent_ns = 0;
        }
        if is_newer || !changes.is_empty() {
            held.learned_ns = now_ns;
        }
        let mut alerts = Vec::new();
        for change @ Change { after, .. } in &changes {
            self.rule_groups.index_event(&key, change);
            let ended = self.rule_groups.count(change).map(|message| alert_of(after, message, false, now_ns));
            // Resolve only an open-ended alert. A limit may have rejected the alert of the rule, and another
            // sender may have one with the same labels.
            let is_own =
                |ended: &Alert| self.alerts.get(&ended.labels).is_some_and(|own| own.ends_ns == NO_END_NS);
            alerts.extend(ended.filter(is_own).map(|alert| (alert, false)));
            let is_unconfirmed = now_ns.saturating_sub(after.seen_ns) > CONFIRMATION_NS;
            alerts.extend(
                firing_message(after).map(|message| (alert_of(after, message, true, now_ns), is_unconfirmed)),
            );
        }
        self.admit_all(alerts, limits, now_ns);
        changes
    }

    /// The recent ends of the alerts of rules, by their fingerprints.
    pub(super) fn ends_of_rules(&self, now_ns: i64) -> HashMap<u64, Alert> {
        let records = self.rule_groups.by_key.values().flat_map(|group| group.state.records());
        let ended = records.map(|(.., record)| record).filter(|record| !record.is_firing());
        let alerts =
            ended.filter_map(|record| Some(alert_of(record, record.message.as_deref()?, false, now_ns)));
        alerts.map(|alert| (alert.fingerprint(), alert)).collect()
    }
}

impl AlertmanagerState {
    /// Merges the `report` of a ruler, and stores what it changes. Blocks.
    pub(super) fn take_report(self: &Arc<Self>, mut report: GroupState, has_all_rules: bool) {
        let now_ns = self.environment.clock.now_ns();
        let limits = self.environment.quotas.limits(&self.tenant);
        let mut state = self.state.lock();
        let header = report.header.clone();
        let known = state.rule_groups.get(&header.key);
        let is_news = known.is_none_or(|known| known.header.is_removed != header.is_removed);
        if let Some(known) = known.filter(|_| has_all_rules) {
            known.add_removals(&mut report);
        }
        let mut changes = state.merge_group(report, &limits, now_ns);
        changes.retain(Change::must_be_stored);
        if let Some(group) = state.rule_groups.get(&header.key).filter(|_| is_news || !changes.is_empty()) {
            let entries =
                state_entries(group, changes.iter().map(|change| (change.rule, change.id, &change.after)));
            // All holders write equal lines with equal times, which the store keeps once.
            self.log_later(entries, header.evaluated_ns);
        }
        self.has_changed.notify_one();
    }

    /// Looks for groups that nobody evaluates, and renews the stored state. Never returns.
    pub(super) async fn review_regularly(self: &Arc<Self>) {
        for review in 1..=u64::MAX {
            tokio::time::sleep(Duration::from_nanos(REVIEW_INTERVAL_NS.unsigned_abs())).await;
            self.state.lock().rule_groups.review(self.environment.clock.now_ns());
            if !self.state.lock().rule_groups.silent().is_empty() {
                self.ask_peers().await;
                let silent = self.state.lock().rule_groups.silent();
                for (header, silent_ns) in silent {
                    self.look_into(header, silent_ns).await;
                }
            }
            // The first renewal comes after 30 minutes, so that it also happens on servers that never run for
            // four hours.
            if review % REVIEWS_PER_RENEWAL == REVIEWS_PER_RENEWAL / 8 {
                self.store_alerts().await;
            }
        }
    }

    /// Ends the alerts of a silent group if it was removed, and reports the group otherwise.
    async fn look_into(self: &Arc<Self>, header: Header, silent_ns: i64) {
        let fate = self.environment.cluster.fate(&header, silent_ns).await;
        let now_ns = self.environment.clock.now_ns();
        if fate == GroupFate::Removed {
            let shared = self.clone();
            let removal = Header { is_removed: true, evaluated_ns: now_ns, ..header };
            base::task::run_blocking(move || shared.take_report(GroupState::new(removal), true)).await;
        } else if fate == GroupFate::NotEvaluated && silent_ns >= NOT_EVALUATED_NS {
            let Header { name, ruler, evaluated_ns, .. } = &header;
            let time = rfc3339(evaluated_ns / SECOND_NS * SECOND_NS);
            let summary = format!("Nobody evaluates the rule group {name}.");
            let description = format!(
                "Its alerts stay as they were at {time}, when {ruler} last evaluated it. Check that this node runs and that \
                 `trefoil cluster status` reports no invalid rule file."
            );
            self.raise(
                BuiltIn::GROUP_NOT_EVALUATED.alert(&[("rule_group", name)], &summary, &description),
                2 * MINUTE_NS,
            );
        }
    }
}
