//! Escalation: further receivers are notified of alerts that nobody acknowledges.

use super::recipients::Recipients;
use super::{AlertmanagerState, Setup, State};
use crate::alert::Alert;
use crate::dispatch::GroupId;
use crate::message::Message;
use crate::schedule::Override;
use model::Labels;

/// Annotation with the address of the page on which the alerts of a message are acknowledged.
const ACKNOWLEDGE_URL: &str = "acknowledge_url";

impl State {
    /// The receivers that are notified of `alerts`, all that are not suppressed in `group` at `now_ns`: its
    /// own, whoever is on call, and the steps of the escalation that are reached. Lets the group be due when
    /// the next step is.
    pub(super) fn receivers_to_tell(
        &mut self,
        setup: &Setup,
        overrides: &[Override],
        group: &GroupId,
        alerts: &[Alert],
        now_ns: i64,
    ) -> Recipients {
        let (mut recipients, is_vacant) = setup.duty(&group.receiver, overrides, now_ns);
        // A vacant place passes its time on to the next step.
        let mut vacancy = is_vacant.then_some((now_ns, &group.receiver));
        let mut steps: Vec<_> =
            setup.config.receivers.get(&group.receiver).into_iter().flat_map(|own| &own.escalation).collect();
        steps.sort_by_key(|step| step.after.ns());
        let since_ns = if steps.is_empty() { None } else { self.unanswered_since_ns(group, alerts, now_ns) };
        for step in steps {
            let own_ns = since_ns.map_or(i64::MAX, |since_ns| since_ns.saturating_add(step.after.ns()));
            let (due_ns, place) = vacancy.take().unwrap_or((own_ns, &step.receiver));
            if due_ns > now_ns {
                self.dispatcher.hasten(group, due_ns);
                recipients.has_next_step = true;
                break;
            }
            let (more, is_vacant) = setup.duty(&step.receiver, overrides, now_ns);
            recipients.add(more);
            vacancy = is_vacant.then_some((due_ns, place));
        }
        if let Some((_, place)) = vacancy {
            recipients.add(setup.last_resort(place, overrides, now_ns));
        }
        recipients
    }

    /// Notes that `alerts` are those of `group`, and returns since when one of them has fired without an acknowledgement.
    fn unanswered_since_ns(&mut self, group: &GroupId, alerts: &[Alert], now_ns: i64) -> Option<i64> {
        let firing: Vec<&Alert> = alerts.iter().filter(|alert| !alert.is_resolved(now_ns)).collect();
        let rung_ns = self.log.ring(&group.to_string(), &firing, now_ns);
        let unanswered =
            firing.iter().zip(rung_ns).filter(|(alert, _)| self.acknowledgement(alert).is_none());
        unanswered.map(|(_, rung_ns)| rung_ns).min()
    }

    /// Whether somebody takes care of all alerts that fire in `message`.
    pub(super) fn is_acknowledged(&self, message: &Message) -> bool {
        message
            .alerts
            .iter()
            .all(|alert| alert.is_resolved(message.now_ns) || self.acknowledgement(alert).is_some())
    }
}

impl AlertmanagerState {
    /// Adds the link for acknowledging to the alerts of `message`, if the receiver of `group` has people on call or escalates.
    pub(super) fn add_acknowledge_url(&self, setup: &Setup, group: &GroupId, message: &mut Message) {
        let config = setup.config.receivers.get(&group.receiver);
        if !message.is_firing()
            || config.is_none_or(|config| config.schedule.is_none() && config.escalation.is_empty())
        {
            return;
        }
        let labels = message.group_labels.to_string();
        let mut parameters = vec![("receiver", group.receiver.as_str()), ("labels", labels.as_str())];
        if message.receiver != group.receiver {
            parameters.push(("by", &message.receiver));
        }
        if self.tenant != model::Tenant::single() {
            parameters.push(("tenant", self.tenant.as_str()));
        }
        let page = format!("{}/acknowledge", self.environment.external_url);
        let Ok(url) = reqwest::Url::parse_with_params(&page, parameters) else { return };
        for alert in &mut message.alerts {
            let others = alert.annotations.iter().filter(|(name, _)| *name != ACKNOWLEDGE_URL);
            alert.annotations = Labels::from_pairs(others.chain([(ACKNOWLEDGE_URL, url.as_str())]));
        }
    }
}

#[cfg(test)]
mod tests;
