//! The receivers compare their messages with the incidents of the history.

mod built_in;
mod lasting;
mod repetition;

use super::events;
use crate::client::{items, text};
use crate::configuration::{SCRAPE_INTERVAL_S, absence_alert};
use crate::history::{
    END, Fault, FaultKind, Host, MINUTE, NodeId, Replica, Role, SETTLING_S, Second, Service, WARM_UP,
};
use crate::http;
use crate::world::{Check, Violation, World, seconds};
use built_in::BuiltIn;
use hyper::StatusCode;
use lasting::Page;
use repetition::Delivery;
use serde_json::Value;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::rc::Rc;

/// The part of the bound on delay that no setting explains: requests, retries, and the turns of several nodes.
const SLACK_S: Second = 45;

/// An index of the settings' group intervals.
type ReceiverIndex = usize;

struct Receivers {
    world: Rc<World>,
    /// The times at which a receiver's view of a replica has changed. The first change is to firing, and they alternate.
    changes: RefCell<BTreeMap<(ReceiverIndex, Replica), Vec<Second>>>,
    /// The newest message of each group.
    newest: RefCell<BTreeMap<(ReceiverIndex, String), Delivery>>,
    /// The fingerprints of the built-in alerts that a receiver knows as firing.
    firing_built_ins: RefCell<BTreeSet<(ReceiverIndex, String)>>,
    built_in_pages: RefCell<Vec<Page>>,
}

pub async fn run(world: &Rc<World>) {
    let receivers = Rc::new(Receivers::new(world));
    let served = receivers.clone();
    let delay = seconds(world.history.settings.receiver_delay_s);
    http::serve(
        world,
        Host::Receivers,
        Rc::new(move |sender, request| {
            http::delayed(delay, http::response(served.receive(sender, request.body()), &[], ""))
        }),
    );
    world.sleep_until(END).await;
    let audible = || Replica::all().filter(|replica| replica.number != Replica::SILENCED);
    for receiver in 0..world.history.settings.group_intervals_s.len() {
        audible().for_each(|replica| receivers.check_delays(receiver, replica));
    }
    receivers.check_lasting_faults();
    // Whether a short or late incident is paged depends on delays.
    let is_lasting =
        |replica: &Replica| world.history.incidents_of(*replica).any(|it| it.start < END / 3 && it.end > END);
    let paged = audible().filter(is_lasting).filter(|replica| receivers.knows_firing(0, *replica, END));
    world
        .results
        .borrow_mut()
        .insert(Check::DifferentPages, paged.map(|it| it.to_string()).collect::<Vec<_>>().join(" "));
}

impl Receivers {
    fn new(world: &Rc<World>) -> Self {
        Self {
            world: world.clone(),
            changes: RefCell::default(),
            newest: RefCell::default(),
            firing_built_ins: RefCell::default(),
            built_in_pages: RefCell::default(),
        }
    }

    fn receive(&self, sender: Host, body: &[u8]) -> StatusCode {
        let history = &self.world.history;
        let now = self.world.now();
        if history.faults_at(now).any(|fault| *fault == FaultKind::ReceiversDown) {
            return StatusCode::SERVICE_UNAVAILABLE;
        }
        // A stand-in has receivers of its own.
        if sender == Host::Node(NodeId::STRANGER) && history.has_had_stand_in(now) {
            return StatusCode::OK;
        }
        let message: Value = serde_json::from_slice(body).unwrap_or_default();
        let receiver = text(&message["receiver"]).parse().unwrap_or_default();
        self.check_repetition(receiver, &message);
        for alert in items(&message["alerts"]) {
            let [name, service, replica, event] =
                ["alertname", "service", "replica", "name"].map(|label| text(&alert["labels"][label]));
            let status = text(&alert["status"]);
            self.world.log(format_args!(
                "receiver {receiver}: {name} {replica}{event} is {status}, from {sender:?}"
            ));
            if events::is_about_event(&name) {
                events::note(&self.world, receiver, alert);
                continue;
            }
            // The absence of a recorded series has no labels.
            let service = Service::ALL
                .into_iter()
                .find(|known| format!("{known:?}") == service || absence_alert(*known) == name);
            if let Some(kind) = BuiltIn::named(&name) {
                self.check_built_in(receiver, kind, alert);
                continue;
            }
            match (service, Replica::all().find(|known| known.to_string() == replica)) {
                (_, Some(replica)) if replica.number == Replica::SILENCED => {
                    self.world.fail(Check::SilencedPage, format!("{replica} is silenced"));
                }
                (Some(service), _) if !self.is_visible(service, now) => {}
                (_, Some(replica)) => self.note(sender, receiver, replica, status == "firing"),
                (_, None) => {
                    self.world.fail(Check::FalsePage, format!("{name} is {status}, but has never held"))
                }
            }
        }
        StatusCode::OK
    }

    fn check_repetition(&self, receiver: ReceiverIndex, message: &Value) {
        let alerts =
            items(&message["alerts"]).flat_map(|alert| [text(&alert["fingerprint"]), text(&alert["status"])]);
        let alerts = String::from_iter(alerts);
        let mut group = text(&message["groupKey"]);
        // Each tenant has this alert with the same labels, and the tenants share the receivers.
        let first = &message["alerts"][0];
        if BuiltIn::named(&text(&first["labels"]["alertname"])) == Some(BuiltIn::Undelivered) {
            group = format!("{group} since {}", text(&first["startsAt"]));
        }
        let mut newest = self.newest.borrow_mut();
        let delivery = newest.entry((receiver, group.clone())).or_default();
        if !delivery.accept(&self.world.history, alerts, self.recent_time(receiver)) {
            self.world.fail(
                Check::RepeatedPage,
                format!("receiver {receiver} gets the same message about {group} again"),
            );
        }
    }

    /// A built-in alert begins only near its cause. The check of recovery makes sure that it ends.
    fn check_built_in(&self, receiver: ReceiverIndex, kind: BuiltIn, alert: &Value) {
        let key = (receiver, text(&alert["fingerprint"]));
        let mut firing = self.firing_built_ins.borrow_mut();
        let name = text(&alert["labels"]["alertname"]);
        let status = text(&alert["status"]);
        self.built_in_pages.borrow_mut().extend((receiver == 0).then(|| Page {
            time: self.world.now(),
            kind,
            fingerprint: key.1.clone(),
            is_firing: status == "firing",
            text: format!("{} {}", alert["labels"], alert["annotations"]),
        }));
        let begins = if status == "firing" {
            firing.insert(key)
        } else {
            firing.remove(&key);
            false
        };
        let time = if begins { self.recent_time(receiver) } else { 0..self.world.now() };
        if !kind.has_cause(&self.world.history, time) {
            self.world.fail(Check::FalsePage, format!("{name} is {status}, but no recent fault explains it"));
        }
    }

    fn check_lasting_faults(&self) {
        let history = &self.world.history;
        let pages = self.built_in_pages.borrow();
        for violation in history.faults.iter().filter_map(|fault| lasting::check(history, fault, &pages)) {
            self.world.report(violation);
        }
    }

    /// The time in which a fault is near a message that arrives now. After the fault has settled, the message may wait for its group.
    fn recent_time(&self, receiver: ReceiverIndex) -> Range<Second> {
        let interval_s = self.world.history.settings.group_intervals_s[receiver];
        let now = self.world.now();
        now.saturating_sub(SETTLING_S + interval_s)..now
    }

    /// Messages may be late or repeated, and may skip incidents. But a receiver never sees more changes than there have been.
    fn note(&self, sender: Host, receiver: ReceiverIndex, replica: Replica, is_firing: bool) {
        let now = self.world.now();
        if self.knows_firing(receiver, replica, now) == is_firing {
            return;
        }
        let mut changes = self.changes.borrow_mut();
        let changes = changes.entry((receiver, replica)).or_default();
        changes.push(now);
        let history = &self.world.history;
        let has_held_long_enough =
            history.incidents_of(replica).any(|it| it.start + history.settings.for_s <= now);
        // The wait is measured on the wall clock.
        let has_clock_stepped =
            history.faults_during(now.saturating_sub(SETTLING_S)..now).any(Fault::steps_clock);
        if !has_held_long_enough && !has_clock_stepped {
            self.world.fail(Check::FalsePage, format!("{replica} fires before the end of its rule's `for`"));
        }
        let true_count = history
            .incidents_of(replica)
            .flat_map(|it| [it.start, it.end])
            .filter(|time| *time <= now)
            .count();
        if changes.len() > true_count && is_firing != history.is_broken(replica, now) {
            let (check, state) = match is_firing {
                // Only one more page for each incident counts as its repetition.
                true if changes.len() <= 2 * true_count => (Check::ReopenedIncident, "firing again"),
                true => (Check::FalsePage, "firing"),
                false => (Check::FalseResolution, "resolved"),
            };
            let text = format!("receiver {receiver} is wrongly told that {replica} is {state}");
            self.world.report(Violation {
                replica: Some(replica),
                sender: Some(sender),
                ..Violation::new(check, now, text)
            });
        }
    }

    fn knows_firing(&self, receiver: ReceiverIndex, replica: Replica, time: Second) -> bool {
        let changes = self.changes.borrow();
        changes.get(&(receiver, replica)).into_iter().flatten().filter(|change| **change <= time).count() % 2
            == 1
    }

    /// A receiver knows the state of a replica once that has lasted for the bound on delay, while the installation had to work.
    fn check_delays(&self, receiver: ReceiverIndex, replica: Replica) {
        let history = &self.world.history;
        for start in (WARM_UP..END).step_by(5) {
            let is_broken = history.is_broken(replica, start);
            let time = start..start + self.delay_max_s(receiver, replica, start);
            let is_steady =
                history.incidents_of(replica).all(|it| !time.contains(&it.start) && !time.contains(&it.end));
            if time.end <= END
                && is_steady
                && self.knows_firing(receiver, replica, time.end) != is_broken
                && self.must_page(replica.service, time.clone())
            {
                let (check, state) =
                    if is_broken { (Check::MissedPage, "broken") } else { (Check::MissedResolution, "well") };
                let text =
                    format!("receiver {receiver} does not know that {replica} was {state} from {start} s on");
                return self
                    .world
                    .report(Violation { replica: Some(replica), ..Violation::new(check, time.end, text) });
            }
        }
    }

    fn delay_max_s(&self, receiver: ReceiverIndex, replica: Replica, start: Second) -> Second {
        let history = &self.world.history;
        let settings = &self.world.history.settings;
        // A new rule group is found within a minute.
        let poll_s = (WARM_UP + MINUTE).saturating_sub(start);
        let detection_s =
            poll_s + SCRAPE_INTERVAL_S + settings.evaluation_interval_s + settings.for_s + SLACK_S;
        let is_in_group = |other: Replica| {
            if settings.groups_by_replica { other == replica } else { other.service == replica.service }
        };
        let incidents = history
            .incidents
            .iter()
            .filter(|it| is_in_group(it.replica) && it.time.start <= start + detection_s);
        let opens_group = history.is_broken(replica, start) && incidents.count() == 1;
        // A message that a fault has kept from its receiver is sent again at the group's next interval.
        let began = history.incidents_of(replica).map(|it| it.start).min().unwrap_or(start);
        let is_undisturbed = history.faults_during(began..start).all(|fault| fault.time.end > start);
        detection_s
            + if opens_group && is_undisturbed {
                settings.group_wait_s
            } else {
                settings.group_intervals_s[receiver]
            }
    }

    fn must_page(&self, service: Service, time: Range<Second>) -> bool {
        let history = &self.world.history;
        let is_pushed = !service.is_scraped();
        self.is_visible(service, time.end)
            && history.must_page(time.clone(), |node| is_pushed || node.scrapes)
            && history
                .must_page(time, |node| is_pushed || node.has_rule_file && node.roles.contains(&Role::Ruler))
    }

    /// A target that no server can reach is down by the rules of scraping, so its alerts say nothing about its incidents.
    fn is_visible(&self, service: Service, time: Second) -> bool {
        !service.is_scraped()
            || self.world.history.targets_unreachable_from().is_none_or(|start| time < start)
    }
}

#[cfg(test)]
mod tests;
