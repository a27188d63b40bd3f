//! Sends alerts to the Alertmanagers. The built-in Alertmanager gets the state of a group after each
//! evaluation. External ones resolve an alert that is not resent, so firing alerts are resent even while an
//! evaluation is slow.

use super::{GroupEvaluator, RULE_GROUP};
use crate::alert::{AlertMessage, AlertState, AlertTracker, Resending, annotation_list};
use crate::expand::{AlertTexts, result_url};
use crate::group::GroupKey;
use alert_state::{BuiltIn, GroupState, Header, RuleId};
use model::{BoxFuture, Tenant};
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::time::Duration;

/// Shortest time between two repetitions during a slow evaluation.
const REPETITION_PAUSE_MIN: Duration = Duration::from_secs(1);

/// The ids under which the alerts about the group itself are stored.
const FROZEN_RULE: RuleId = RuleId(0);
const BLIND_RULE: RuleId = RuleId(1);
const FAILING_RULE: RuleId = RuleId(2);

/// Receiver of alerts.
pub trait AlertSink: Send + Sync {
    /// Accepts the messages that are due, without waiting for their delivery. `state` is the state of their
    /// group, or `None` if the messages are only resent during a slow evaluation.
    fn send(&self, tenant: &Tenant, messages: Vec<AlertMessage>, state: Option<GroupState>);

    /// Returns the known state that any ruler has sent for `group`, and whether it is complete. Under
    /// [`RuleId::ANY`], the state lists the tenant's firing alerts that have one of the `names`.
    fn recall<'a>(&'a self, _group: &'a GroupKey, _names: Vec<String>) -> BoxFuture<'a, (GroupState, bool)> {
        Box::pin(std::future::ready((GroupState::default(), true)))
    }
}

impl GroupEvaluator {
    /// The alert tracker for each rule, and the trackers for alerts about the group itself.
    pub(super) fn trackers(&mut self) -> Vec<(RuleId, &mut AlertTracker)> {
        let mut trackers = vec![(FROZEN_RULE, &mut self.frozen_alert), (BLIND_RULE, &mut self.blind.alerts)];
        trackers.push((FAILING_RULE, &mut self.failing_alerts));
        let mut counts = BTreeMap::new();
        for (rule, state) in
            self.group.rules.iter().zip(&mut self.rules).filter(|(rule, _)| rule.definition.is_alert())
        {
            // Rules with equal names and labels differ by their order.
            let ordinal = *counts.entry(rule.id).and_modify(|count| *count += 1).or_insert(0);
            trackers.push((RuleId(rule.id.wrapping_add(ordinal)), &mut state.alerts));
        }
        trackers
    }

    /// The texts of an alert about the group itself, or about its `rule`.
    pub(super) fn built_in(
        &self,
        kind: BuiltIn,
        rule: Option<&str>,
        summary: &str,
        description: &str,
    ) -> AlertTexts {
        let group = self.group.key.to_string();
        let labels =
            Vec::from_iter(rule.map(|rule| ("rule", rule)).into_iter().chain([(RULE_GROUP, group.as_str())]));
        let alert = kind.alert(&labels, summary, description);
        AlertTexts::new(self.group.own_labels(alert.labels), annotation_list(&alert.annotations))
    }

    /// Sends the state after the evaluation for `ts_ns`, with the messages that are due.
    pub(super) fn send_alerts(&mut self, ts_ns: i64) {
        let environment = self.environment.clone();
        let group = self.group.clone();
        // After a slow evaluation, an expiry time counted from `ts_ns` could already have passed.
        let now_ns = environment.clock.now_ns().max(ts_ns);
        let resending = Resending::new(environment.resend_ns, self.interval_ns, now_ns);
        let url = &environment.external.url;
        let frozen_url = result_url(url, &self.frozen_expression());
        let mut messages = self.frozen_alert.take_due(ts_ns, resending, &frozen_url, &group.provenance());
        for tracker in [&mut self.blind.alerts, &mut self.failing_alerts] {
            messages.extend(tracker.take_due(
                ts_ns,
                resending,
                &format!("{url}/ui/alerts"),
                &group.provenance(),
            ));
        }
        for (rule, state) in group.rules.iter().zip(&mut self.rules) {
            let url = result_url(url, &rule.definition.expr);
            messages.extend(state.alerts.take_due(ts_ns, resending, &url, &rule.provenance));
        }

        let mut state = GroupState::new(Header {
            key: group.key.encode(),
            name: group.key.to_string(),
            evaluated_ns: ts_ns,
            grace_ns: resending.valid_until_ns - now_ns,
            ..Header::default()
        });
        state.rules.extend(self.trackers().into_iter().map(|(id, tracker)| (id, tracker.state(ts_ns))));
        state.date_back(ts_ns);
        environment.sink.send(
            &group.key.tenant,
            environment.marked(&group.key.tenant, messages),
            Some(state),
        );
    }

    /// Repeats the firing alerts while an evaluation takes long. Never returns.
    pub(super) fn repeat_alerts(&self) -> impl Future<Output = Infallible> + use<> {
        let environment = self.environment.clone();
        let group = self.group.clone();
        let interval_ns = self.interval_ns;
        let pause = Duration::from_nanos(environment.resend_ns.unsigned_abs()).max(REPETITION_PAUSE_MIN);
        async move {
            loop {
                tokio::time::sleep(pause).await;
                let until_ns = Resending::new(environment.resend_ns, interval_ns, environment.clock.now_ns())
                    .valid_until_ns;
                let mut messages = Vec::new();
                for (rule, status) in group.rules.iter().zip(&group.internal_status().rules) {
                    let url = result_url(&environment.external.url, &rule.definition.expr);
                    let firing = status.alerts.iter().filter(|alert| alert.state == AlertState::Firing);
                    messages.extend(firing.map(|alert| alert.message(until_ns, &url, &rule.provenance)));
                }
                environment.sink.send(
                    &group.key.tenant,
                    environment.marked(&group.key.tenant, messages),
                    None,
                );
            }
        }
    }
}
