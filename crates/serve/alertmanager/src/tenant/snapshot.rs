//! Alerts and groups as clients see them.

use super::causes::AllWaiting;
use super::inhibition::Inhibitors;
use super::{Acknowledgement, Alertmanager, State};
use crate::alert::{Alert, fingerprint};
use crate::matchers::Matchers;
use model::Labels;
use model::go_regex::GoRegex;
use std::collections::BTreeSet;

/// Alert with its state.
#[derive(Clone, Debug, PartialEq)]
pub struct AlertStatus {
    pub alert: Alert,
    /// Fingerprints of the alerts that inhibit it, or that it waits for.
    pub inhibited_by: Vec<u64>,
    /// Identities of the silences that match it.
    pub silenced_by: Vec<String>,
    /// Names of the receivers that get it.
    pub receivers: BTreeSet<String>,
    /// Somebody who takes care of it.
    pub acknowledgement: Option<Acknowledgement>,
}

/// Group of alerts.
#[derive(Clone, Debug, PartialEq)]
pub struct GroupStatus {
    /// Labels that all alerts of the group have.
    pub labels: Labels,
    /// Name of the receiver.
    pub receiver: String,
    /// Labels of the route, formatted for the group.
    pub route_labels: Labels,
    /// Alerts, sorted by labels.
    pub alerts: Vec<AlertStatus>,
}

/// Conditions on listed alerts.
#[derive(Clone, Debug)]
pub struct AlertFilter {
    /// List alerts that are neither silenced nor inhibited.
    pub active: bool,
    /// List silenced alerts.
    pub silenced: bool,
    /// List inhibited alerts.
    pub inhibited: bool,
    /// Conditions on labels.
    pub matchers: Matchers,
    /// Expression for the name of a receiver.
    pub receiver: Option<GoRegex>,
}

impl Default for AlertFilter {
    fn default() -> Self {
        Self { active: true, silenced: true, inhibited: true, matchers: Matchers::default(), receiver: None }
    }
}

impl AlertStatus {
    /// Whether notifications contain the alert.
    pub fn is_active(&self) -> bool {
        self.inhibited_by.is_empty() && self.silenced_by.is_empty()
    }
}

impl AlertFilter {
    fn accepts(&self, status: &AlertStatus) -> bool {
        let is_wanted = |receiver: &String| {
            self.receiver.as_ref().is_none_or(|regex| regex.is_match(receiver.as_bytes()))
        };
        self.matchers.matches(&status.alert.labels)
            && status.receivers.iter().any(is_wanted)
            && (self.active || !status.is_active())
            && (self.silenced || status.silenced_by.is_empty())
            && (self.inhibited || status.inhibited_by.is_empty())
    }
}

impl State {
    fn status(
        &self,
        alert: &Alert,
        inhibitors: &Inhibitors<'_>,
        waiting: &AllWaiting,
        now_ns: i64,
    ) -> AlertStatus {
        let routes = self.setup().config.route.matching(&alert.labels);
        let receivers = routes.into_iter().map(|route| route.receiver.clone()).collect();
        let mut inhibited_by = inhibitors.of(&alert.labels);
        inhibited_by.extend(waiting.cause(&alert.labels, &receivers).map(fingerprint));
        AlertStatus {
            alert: alert.clone(),
            inhibited_by,
            silenced_by: self.silenced_by(&alert.labels, now_ns),
            receivers,
            acknowledgement: self.acknowledgement(alert).cloned(),
        }
    }
}

impl Alertmanager {
    /// Alerts that have not ended, sorted by labels.
    pub fn alerts(&self, filter: &AlertFilter) -> Vec<AlertStatus> {
        let now_ns = self.shared.environment.clock.now_ns();
        let state = self.shared.state.lock();
        let inhibitors = state.inhibitors(now_ns);
        let waiting = state.all_waiting(&inhibitors, now_ns);
        let alerts = state.alerts.iter().filter(|alert| !alert.is_resolved(now_ns));
        let mut alerts: Vec<_> =
            alerts.map(|alert| state.status(alert, &inhibitors, &waiting, now_ns)).collect();
        alerts.retain(|alert| filter.accepts(alert));
        alerts
    }

    /// Groups with the alerts that have not ended.
    pub fn groups(&self, filter: &AlertFilter) -> Vec<GroupStatus> {
        let now_ns = self.shared.environment.clock.now_ns();
        let state = self.shared.state.lock();
        let inhibitors = state.inhibitors(now_ns);
        let waiting = state.all_waiting(&inhibitors, now_ns);
        let groups = state.dispatcher.groups().map(|(id, route, alerts)| {
            let alerts = alerts.into_iter().filter(|alert| !alert.is_resolved(now_ns)).cloned();
            let alerts: Vec<Alert> = alerts.collect();
            let statuses = alerts.iter().map(|alert| state.status(alert, &inhibitors, &waiting, now_ns));
            let statuses = statuses.filter(|alert| filter.accepts(alert)).collect();
            let message = match route.labels.is_empty() {
                true => None,
                false => Some(self.shared.message(state.setup(), id, route, alerts, now_ns)),
            };
            GroupStatus {
                labels: id.labels.clone(),
                receiver: id.receiver.clone(),
                route_labels: message.map(|message| message.route_labels).unwrap_or_default(),
                alerts: statuses,
            }
        });
        let is_wanted = |group: &GroupStatus| {
            let receiver = filter.receiver.as_ref();
            !group.alerts.is_empty() && receiver.is_none_or(|regex| regex.is_match(group.receiver.as_bytes()))
        };
        groups.filter(is_wanted).collect()
    }
}
