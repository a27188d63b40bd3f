//! The receivers compare their messages with the incidents of the history.

use crate::client::{items, text};
use crate::configuration::SCRAPE_INTERVAL_S;
use crate::history::{
    END, FaultKind, Host, Link, LinkFault, MINUTE, NodeFault, Replica, Role, Second, Service, WARM_UP,
};
use crate::http;
use crate::world::{Check, World};
use hyper::StatusCode;
use serde_json::Value;
use std::cell::RefCell;
use std::collections::BTreeMap;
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
    /// The fingerprints and statuses in the newest message of each group.
    newest: RefCell<BTreeMap<(ReceiverIndex, String), String>>,
}

pub async fn run(world: &Rc<World>) {
    let receivers =
        Rc::new(Receivers { world: world.clone(), changes: RefCell::default(), newest: RefCell::default() });
    let served = receivers.clone();
    http::serve(
        world,
        Host::Receivers,
        Rc::new(move |sender, request| http::response(served.receive(sender, request.body()), &[], "")),
    );
    world.sleep_until(END).await;
    let audible = || Replica::all().filter(|replica| replica.number != Replica::SILENCED);
    for receiver in 0..world.history.settings.group_intervals_s.len() {
        audible().for_each(|replica| receivers.check_delays(receiver, replica));
    }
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
    fn receive(&self, sender: Host, body: &[u8]) -> StatusCode {
        let (history, now) = (&self.world.history, self.world.now());
        if history.faults_at(now).any(|fault| *fault == FaultKind::ReceiversDown) {
            return StatusCode::SERVICE_UNAVAILABLE;
        }
        let message: Value = serde_json::from_slice(body).unwrap_or_default();
        let receiver = text(&message["receiver"]).parse().unwrap_or_default();
        self.check_repetition(receiver, &message);
        for alert in items(&message["alerts"]) {
            let [name, service, replica] =
                ["alertname", "service", "replica"].map(|label| text(&alert["labels"][label]));
            let status = text(&alert["status"]);
            self.world
                .log(format_args!("receiver {receiver}: {name} {replica} is {status}, from {sender:?}"));
            let service = Service::ALL.into_iter().find(|known| format!("{known:?}") == service);
            match (service, Replica::all().find(|known| known.to_string() == replica)) {
                (_, Some(replica)) if replica.number == Replica::SILENCED => {
                    self.world.fail(Check::SilencedPage, format!("{replica} is silenced"));
                }
                (Some(service), _) if !self.is_visible(service, now) => {}
                (_, Some(replica)) => self.note(sender, receiver, replica, status == "firing"),
                // The server's own alerts may report faults.
                (None, None) if history.faults_during(0..now).next().is_some() => {}
                (_, None) => {
                    self.world.fail(Check::FalsePage, format!("{name} is {status}, but has never held"))
                }
            }
        }
        StatusCode::OK
    }

    /// A history is shorter than the repeat interval, so without a fault each message differs from the one before.
    fn check_repetition(&self, receiver: ReceiverIndex, message: &Value) {
        let alerts =
            items(&message["alerts"]).flat_map(|alert| [text(&alert["fingerprint"]), text(&alert["status"])]);
        let (alerts, group) = (String::from_iter(alerts), text(&message["groupKey"]));
        let previous = self.newest.borrow_mut().insert((receiver, group.to_owned()), alerts.clone());
        let mut faults = self.world.history.faults_during(0..self.world.now());
        if previous == Some(alerts)
            && faults.all(|fault| matches!(fault.kind, FaultKind::Node(_, NodeFault::Reload)))
        {
            self.world.fail(
                Check::RepeatedPage,
                format!("receiver {receiver} gets the same message about {group} again"),
            );
        }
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
        // Sleeps and wrong clocks shorten the wait.
        if !has_held_long_enough && history.is_calm(now) {
            self.world.fail(Check::FalsePage, format!("{replica} fires before the end of its rule's `for`"));
        }
        let true_count = history
            .incidents_of(replica)
            .flat_map(|it| [it.start, it.end])
            .filter(|time| *time <= now)
            .count();
        // A node that is cut off cannot know that others have sent an alert and its end. It must resolve its own page later.
        // Holders wait two seconds for each other, so a shorter round trip cuts nobody off.
        let is_cut_off = history.faults_at(now).any(|fault| match fault {
            FaultKind::Node(node, NodeFault::Link(Link::Peers, how)) => {
                Host::Node(*node) == sender && !matches!(how, LinkFault::Delay { ms: ..1000 })
            }
            _ => false,
        });
        // It repeats each incident at most once.
        let is_repetition = is_cut_off && is_firing && changes.len() < 2 * true_count + 1;
        if changes.len() > true_count && !is_repetition && is_firing != history.is_broken(replica, now) {
            let (check, state) =
                if is_firing { (Check::FalsePage, "firing") } else { (Check::FalseResolution, "resolved") };
            self.world.fail(check, format!("receiver {receiver} is wrongly told that {replica} is {state}"));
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
                return self.world.fail_at(time.end, check, text);
            }
        }
    }

    fn delay_max_s(&self, receiver: ReceiverIndex, replica: Replica, start: Second) -> Second {
        let (history, settings) = (&self.world.history, &self.world.history.settings);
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
        let (history, is_pushed) = (&self.world.history, !service.is_scraped());
        self.is_visible(service, time.end)
            && history.must_page(time.clone(), |node| is_pushed || node.scrapes)
            && history
                .must_page(time, |node| is_pushed || node.has_rule_file && node.roles.contains(&Role::Ruler))
    }

    fn is_visible(&self, service: Service, time: Second) -> bool {
        !service.is_scraped()
            || self.world.history.targets_unreachable_from().is_none_or(|start| time < start)
    }
}
