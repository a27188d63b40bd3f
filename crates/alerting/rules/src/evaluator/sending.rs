//! The way of alerts to their receivers. An Alertmanager resolves an alert that is not repeated, so firing alerts are repeated whatever
//! happens to the evaluation.

use super::freeze::GROUP_FROZEN;
use super::{Environment, GroupEvaluator};
use crate::alert::{AlertMessage, AlertState, Resending};
use crate::expand::result_url;
use crate::group::Group;
use model::Tenant;
use serde::{Deserialize, Serialize};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

/// Shortest time between two repetitions during a slow evaluation.
const REPETITION_PAUSE_MIN: Duration = Duration::from_secs(1);

/// Receiver of alerts.
pub trait AlertSink: Send + Sync {
    /// Takes messages about alerts of `tenant`. Does not wait for their delivery.
    fn send(&self, tenant: &Tenant, messages: Vec<AlertMessage>);

    /// Takes the resolutions of a group that leaves this process, even if the process is unfit to evaluate rules.
    fn hand_over(&self, _tenant: &Tenant, _resolutions: Vec<AlertMessage>) {}

    /// Keeps the alerts of `rules` firing that receivers have from an earlier ruler. Does not wait.
    fn prolong(&self, _tenant: &Tenant, _rules: Vec<AlertSource>) {}

    /// Number that changes when another process gets the alerts of `tenant`. That process needs all of them at once.
    fn destination(&self, _tenant: &Tenant) -> u64 {
        0
    }
}

/// Identifies a rule by the fields that an Alertmanager sees in its alerts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AlertSource {
    /// Value of the label `alertname`.
    pub name: String,
    /// End of the link to the expression. Its beginning may differ from node to node.
    pub url_suffix: String,
}

impl AlertSource {
    fn new(name: &str, expression: &str) -> Self {
        Self { name: name.to_owned(), url_suffix: result_url("", expression) }
    }
}

/// Repeats the firing alerts of a group while its evaluation takes long.
pub(super) struct Repeater {
    environment: Arc<Environment>,
    group: Arc<Group>,
    interval_ns: i64,
    /// Rules whose firing alerts are not in the status of the group.
    unlisted: Vec<AlertSource>,
}

impl Repeater {
    /// Never returns. It is dropped when the evaluation ends.
    pub(super) async fn run(self) -> Infallible {
        let Self { environment, group, interval_ns, unlisted } = self;
        let pause = Duration::from_nanos(environment.resend_ns.unsigned_abs()).max(REPETITION_PAUSE_MIN);
        loop {
            tokio::time::sleep(pause).await;
            let resending = Resending::new(environment.resend_ns, interval_ns, environment.clock.now_ns());
            let mut messages = Vec::new();
            for (rule, status) in group.rules.iter().zip(&group.internal_status().rules) {
                let url = result_url(&environment.external.url, &rule.definition.expr);
                let firing = status.alerts.iter().filter(|alert| alert.state == AlertState::Firing);
                messages.extend(
                    firing.map(|alert| alert.message(resending.valid_until_ns, &url, &rule.provenance)),
                );
            }
            environment.send(&group.key.tenant, messages, unlisted.clone());
        }
    }
}

impl Environment {
    fn send(&self, tenant: &Tenant, messages: Vec<AlertMessage>, unknown: Vec<AlertSource>) {
        if !messages.is_empty() {
            self.sink.send(tenant, self.marked(tenant, messages));
        }
        if !unknown.is_empty() {
            self.sink.prolong(tenant, unknown);
        }
    }
}

impl GroupEvaluator {
    /// Sends the alerts that are due after the evaluation for `ts_ns`.
    pub(super) fn send_alerts(&mut self, ts_ns: i64) {
        let (environment, tenant) = (&self.environment, &self.group.key.tenant);
        // After a slow evaluation, a validity from `ts_ns` on could be over already.
        let now_ns = environment.clock.now_ns().max(ts_ns);
        let mut resending = Resending::new(environment.resend_ns, self.interval_ns, now_ns);
        let destination = environment.sink.destination(tenant);
        if self.destination.replace(destination).is_some_and(|before| before != destination) {
            resending.delay_ns = 0;
        }
        let url = |expression: &str| result_url(&environment.external.url, expression);
        let frozen_url = url(&self.frozen_expression());
        let mut messages =
            self.frozen_alert.take_due(ts_ns, resending, &frozen_url, &self.group.provenance());
        for (rule, state) in self.group.rules.iter().zip(&mut self.rules) {
            messages.extend(state.alerts.take_due(
                ts_ns,
                resending,
                &url(&rule.definition.expr),
                &rule.provenance,
            ));
        }
        environment.send(tenant, messages, self.unknown_sources(ts_ns, self.is_frozen_alert_pending()));
    }

    /// Repeats the recent resolutions. The next ruler restores only active alerts, and an Alertmanager that has moved at the same time
    /// may not have notified of these yet.
    pub(super) fn hand_over_resolutions(&self) {
        let mut resolutions = Vec::new();
        for (rule, state) in self.group.rules.iter().zip(&self.rules) {
            let url = result_url(&self.environment.external.url, &rule.definition.expr);
            resolutions.extend(state.alerts.resolutions(&url, &rule.provenance));
        }
        if !resolutions.is_empty() {
            let (environment, tenant) = (&self.environment, &self.group.key.tenant);
            environment.sink.hand_over(tenant, environment.marked(tenant, resolutions));
        }
    }

    /// Rules for which an earlier ruler may have sent alerts that this one does not know as firing.
    fn unknown_sources(&self, ts_ns: i64, with_frozen_alert: bool) -> Vec<AlertSource> {
        let rules = self.group.rules.iter().map(|rule| &rule.definition).zip(&self.rules);
        let unknown = rules.filter(|(rule, state)| rule.is_alert() && ts_ns < state.unsure_until_ns);
        let frozen = with_frozen_alert.then(|| AlertSource::new(GROUP_FROZEN, &self.frozen_expression()));
        unknown.map(|(rule, _)| AlertSource::new(&rule.alert, &rule.expr)).chain(frozen).collect()
    }

    /// Repeater for the time of the evaluation for `ts_ns`.
    pub(super) fn repeater(&self, ts_ns: i64) -> Repeater {
        Repeater {
            environment: self.environment.clone(),
            group: self.group.clone(),
            interval_ns: self.interval_ns,
            unlisted: self.unknown_sources(ts_ns, self.frozen_count() > 0),
        }
    }
}
