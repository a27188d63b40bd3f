//! Escalation: further receivers are notified of alerts that nobody acknowledges.

use super::recipients::{Recipients, Reminder};
use super::{AlertmanagerState, Setup, State};
use crate::alert::Alert;
use crate::dispatch::{DueGroup, GroupId};
use crate::matchers::Matchers;
use crate::message::{ACKNOWLEDGE_URL, Message};
use crate::notification_log::{Notification, Reason};
use crate::route::Route;
use crate::schedule::Override;
use model::{Labels, MatchOp, Matcher};

impl State {
    /// Returns the recipients for `alerts`, the unsuppressed alerts of the group `due`: the group's receiver,
    /// whoever is on call, and the escalation steps that are reached at `now_ns`. Also schedules the group
    /// for the next escalation step.
    pub(super) fn receivers_to_tell(
        &mut self,
        setup: &Setup,
        overrides: &[Override],
        due: &DueGroup,
        alerts: &[Alert],
        now_ns: i64,
    ) -> Recipients {
        let group = &due.id;
        let (mut recipients, is_vacant) = self.duty(setup, &group.receiver, overrides, now_ns);
        // A vacancy is a receiver or step with nobody to notify, held as its due time and its name. The next
        // step takes over that time. If no step fills the vacancy, `last_resort` does.
        let mut vacancy = is_vacant.then_some((now_ns, &group.receiver));
        let mut steps: Vec<_> =
            setup.config.receivers.get(&group.receiver).into_iter().flat_map(|own| &own.escalation).collect();
        steps.sort_by_key(|step| step.after.ns());
        let (since_ns, timers) =
            if steps.is_empty() { (None, None) } else { self.unanswered_since_ns(due, alerts, now_ns) };
        recipients.timers.extend(timers);
        for step in steps {
            let own_ns = since_ns.map_or(i64::MAX, |since_ns| since_ns.saturating_add(step.after.ns()));
            let fills_vacancy = vacancy.is_some();
            let (due_ns, place) = vacancy.take().unwrap_or((own_ns, &step.receiver));
            if due_ns > now_ns {
                self.dispatcher.hasten(group, due_ns);
                recipients.has_next_step = true;
                break;
            }
            let (more, is_vacant) = self.duty(setup, &step.receiver, overrides, now_ns);
            if !fills_vacancy {
                let reminder =
                    |name: &String| Reminder { receiver: name.clone(), due_ns, reason: Reason::Escalated };
                recipients.reminders.extend(more.names.iter().map(reminder));
            }
            recipients.add(more);
            vacancy = is_vacant.then_some((due_ns, place));
        }
        if let Some((_, place)) = vacancy {
            recipients.add(setup.last_resort(place, overrides, now_ns));
        }
        recipients
    }

    /// Returns [`Setup::duty`], with a reminder for each person who has taken over a schedule.
    fn duty(
        &mut self,
        setup: &Setup,
        receiver: &str,
        overrides: &[Override],
        now_ns: i64,
    ) -> (Recipients, bool) {
        let (mut recipients, is_vacant) = setup.duty(receiver, overrides, now_ns);
        if setup.config.schedules.contains_key(receiver) {
            let (since_ns, timers) = self.log.note_on_call(receiver, &recipients.names, now_ns);
            let reminder = |(receiver, due_ns)| Reminder { receiver, due_ns, reason: Reason::HandedOver };
            recipients.reminders.extend(recipients.names.iter().cloned().zip(since_ns).map(reminder));
            recipients.timers.extend(timers);
        }
        (recipients, is_vacant)
    }

    /// Records `alerts` as the alerts of `group`, and returns the earliest time since which one of them has fired without an
    /// acknowledgement. Also returns an entry for the log if the timers have changed.
    fn unanswered_since_ns(
        &mut self,
        group: &DueGroup,
        alerts: &[Alert],
        now_ns: i64,
    ) -> (Option<i64>, Option<Notification>) {
        let firing: Vec<&Alert> = alerts.iter().filter(|alert| !alert.is_resolved(now_ns)).collect();
        let acknowledgements = &self.acknowledgements;
        let (rung_ns, timers) = self.log.ring(
            group,
            &firing,
            |fingerprint, time_ns| acknowledgements.has_any(fingerprint, time_ns),
            now_ns,
        );
        let unanswered =
            firing.iter().zip(rung_ns).filter(|(alert, _)| self.acknowledgement(alert).is_none());
        (unanswered.map(|(_, rung_ns)| rung_ns).min(), timers)
    }

    /// Whether all firing alerts in `message` are acknowledged.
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
        let labels = selector(&setup.config.route, group, message).to_string();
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

/// Returns matchers that select the alerts of `group`, for the acknowledgement link: its labels as `message`
/// shows them, plus the matchers of its route and that route's ancestors. They also match alerts that an
/// earlier sibling or a child of the route takes.
fn selector(root: &Route, group: &GroupId, message: &Message) -> Matchers {
    let labels = &message.group_labels;
    let path = path_to(root, group).unwrap_or_default();
    let grouped_by = path.first().and_then(|route| route.group_by.as_ref()).into_iter().flatten();
    let absent = grouped_by.filter(|name| labels.get(name).is_none()).map(|name| (name.as_str(), ""));
    let equal = |(name, value): (&str, &str)| Matcher::new(name, MatchOp::Equal, value).ok();
    let of_routes = path.iter().flat_map(|route| &route.matchers.0);
    // The alert list compares label names exactly, so a route matcher that was satisfied by an alias is left
    // out. It would not find those alerts.
    let is_by_alias = |name: &str| {
        let mut all = message.alerts.iter().map(|alert| &alert.labels);
        label_access::alias(name)
            .is_some_and(|alias| all.any(|own| own.get(name).is_none() && own.get(alias).is_some()))
    };
    let of_routes = of_routes
        .filter(|matcher| labels.get(&matcher.name).is_none() && !is_by_alias(&matcher.name))
        .cloned();
    Matchers(labels.iter().chain(absent).filter_map(equal).chain(of_routes).collect())
}

/// Returns the route of `group`, followed by the routes above it up to `route`.
fn path_to<'a>(route: &'a Route, group: &GroupId) -> Option<Vec<&'a Route>> {
    let is_own =
        route.key == group.route && route.receiver == group.receiver && route.ordinal == group.ordinal;
    let mut path =
        if is_own { Vec::new() } else { route.routes.iter().find_map(|child| path_to(child, group))? };
    path.push(route);
    Some(path)
}

#[cfg(test)]
mod tests;
