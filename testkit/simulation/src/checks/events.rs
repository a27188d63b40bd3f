//! Every stored line or span that matches a rule is paged, however long it has lasted and however late it arrives.

use crate::client::{Client, RECOVERY_END, Request, text};
use crate::configuration::DEFAULT_TENANT;
use crate::history::{END, FAULTS_END, MINUTE, SETTLING_S, Second, WARM_UP};
use crate::pushes;
use crate::world::{Check, Event, World, seconds};
use serde_json::{Value, json};
use std::rc::Rc;

/// The names of all alerts about events begin with this.
const PREFIX: &str = "Event";

/// The rules that must page a line, and those that must page a span.
const LINE_ALERTS: &[&str] = &["EventInInterval", "EventInFiveMinutes"];
const SPAN_ALERTS: &[&str] = &["EventOfSpan"];

const PAUSE_MAX_S: Second = MINUTE;

/// The longest durations of spans and delays of senders, of which each event draws one.
const AGES_MAX_S: [Second; 5] = [1, 10, 2 * MINUTE, 15 * MINUTE, 180 * MINUTE];

/// The part of the bound on delay that no setting explains.
const SLACK_S: Second = 45;

pub fn is_about_event(alert_name: &str) -> bool {
    alert_name.starts_with(PREFIX)
}

pub async fn run(world: &Rc<World>) {
    let mut client = Client::new(world, "events", DEFAULT_TENANT);
    if !set_up(&mut client).await {
        return;
    }
    for number in 1.. {
        let time = world.now() + client.random.u32(..PAUSE_MAX_S);
        if time >= FAULTS_END - MINUTE {
            break;
        }
        client.wait_for(time).await;
        send(&mut client, number).await;
    }
    world.sleep_until(END).await;
    let is_owed = |event: &Event| event.acknowledged.is_some() && event.paged.is_none();
    while world.now() < RECOVERY_END && world.events.borrow().values().any(is_owed) {
        tokio::time::sleep(seconds(MINUTE / 2)).await;
    }
    check(world);
}

/// Creates the rules, and returns whether they are evaluated before the faults end. A rule owes nothing for the time before it.
async fn set_up(client: &mut Client) -> bool {
    let world = client.world.clone();
    let lines = |range_s: Second| {
        format!(r#"sum by (name) (count_over_time({{app="events"}} |= "panic" | logfmt [{range_s}s])) > 0"#)
    };
    let group = json!({"name": "Events", "rules": [
        {"alert": LINE_ALERTS[0], "expr": lines(world.history.settings.evaluation_interval_s)},
        {"alert": LINE_ALERTS[1], "expr": lines(5 * MINUTE)},
        {"alert": SPAN_ALERTS[0], "expr": "{ status = error } | count_over_time() by (name) > 0"},
    ]});
    client.wait_for(WARM_UP / 2).await;
    client.deliver(&Request::post("/prometheus/config/v1/rules/events", group)).await;
    while world.now() < FAULTS_END {
        let request = Request::get("/prometheus/api/v1/rules").with("rule_group%5B%5D", "Events");
        if client.deliver(&request).await.json()["data"]["groups"][0]["rules"][0]["health"] == "ok" {
            return true;
        }
        tokio::time::sleep(seconds(15)).await;
    }
    false
}

/// Sends a line or a span, which matches the rules in two of three cases.
async fn send(client: &mut Client, number: u32) {
    let world = client.world.clone();
    let random = &mut client.random;
    let name = format!("event-{number}");
    let is_span = random.bool();
    let matches = random.u8(..3) > 0;
    let age_max_s = AGES_MAX_S[random.usize(..AGES_MAX_S.len())];
    let age = seconds(random.u32(..age_max_s));
    let start = world.unix_time(world.now()) - age;
    let request = if is_span {
        let mut span = pushes::span(1_000_000 + number, number, start);
        span["endTimeUnixNano"] = pushes::nanoseconds(start + age * random.u32(..=4) / 4).into();
        (span["name"], span["status"]) = (name.clone().into(), json!({"code": if matches { 2 } else { 1 }}));
        pushes::spans([span].into_iter())
    } else {
        let line = format!("msg={} name={name}", if matches { "panic" } else { "fine" });
        let labels = json!({"app": "events", "part": (number % 3).to_string()});
        pushes::lines([json!({"stream": labels, "values": [[pushes::nanoseconds(start), line]]})].into_iter())
    };
    world.log(format_args!("{name} is {age:?} old, is a span: {is_span}, matches: {matches}"));
    let alerts = if is_span { SPAN_ALERTS } else { LINE_ALERTS };
    let keys = || alerts.iter().filter(|_| matches).map(|alert| ((*alert).to_owned(), name.clone()));
    world
        .events
        .borrow_mut()
        .extend(keys().map(|key| (key, Event { sent: world.now(), ..Event::default() })));
    let acknowledged = client.deliver(&request).await.is_complete().then(|| world.now());
    for key in keys() {
        world.events.borrow_mut().entry(key).or_default().acknowledged = acknowledged;
    }
}

/// Takes an alert about an event that `receiver` gets.
pub fn note(world: &World, receiver: usize, alert: &Value) {
    let key = (text(&alert["labels"]["alertname"]), text(&alert["labels"]["name"]));
    let now = world.now();
    let mut events = world.events.borrow_mut();
    let Some(event) = events.get_mut(&key) else {
        return world.fail(Check::FalsePage, format!("{key:?} is paged, but no such event matches"));
    };
    match (receiver, alert["status"] == "firing") {
        (0, true) => {
            let is_undisturbed = world
                .history
                .faults_during(event.sent.saturating_sub(SETTLING_S)..now)
                .all(|it| it.excuses_nothing());
            if event.resolved.take().is_some() && is_undisturbed {
                world.fail(Check::RepeatedPage, format!("{key:?} is paged again without a fault"));
            }
            event.paged.get_or_insert(now);
        }
        (0, false) => event.resolved = event.paged.and(Some(now)),
        _ => {}
    }
}

fn check(world: &World) {
    let history = &world.history;
    let settings = &world.history.settings;
    // The rows or the rules may be gone.
    if history.may_have_lost_data(world.now()) || history.may_lose_objects() {
        return;
    }
    // An event may miss one evaluation by its last seconds, and its group's message by another few.
    let delay_max_s =
        settings.evaluation_interval_s + settings.group_intervals_s[0].max(settings.group_wait_s) + SLACK_S;
    for (key, event) in world.events.borrow().iter() {
        let Some(stored) = event.acknowledged else { continue };
        let time = stored..stored + delay_max_s;
        match event.paged {
            None => world
                .fail(Check::MissedEvent, format!("{key:?} was stored at {stored} s, and is never paged")),
            Some(paged) if paged > time.end && history.must_page(event.sent..time.end, |_| true) => {
                world.fail(
                    Check::MissedEvent,
                    format!("{key:?} was stored at {stored} s, and is paged only at {paged} s"),
                );
            }
            Some(paged) => {
                let end = paged + 5 * MINUTE + 2 * delay_max_s;
                if event.resolved.is_none() && end <= world.now() && history.must_page(paged..end, |_| true) {
                    world.fail(
                        Check::MissedResolution,
                        format!("{key:?} was paged at {paged} s, and is never resolved"),
                    );
                }
            }
        }
    }
}
