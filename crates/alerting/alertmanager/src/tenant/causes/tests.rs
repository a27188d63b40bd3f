use super::*;
use crate::alert::ServiceFailure;
use crate::tenant::tests::{S, START, environment, settle, silence, start};
use crate::tenant::{AlertFilter, Alertmanager, HistoryFilter, PostedAlert};
use crate::testing::UNRESTRICTED;
use crate::testing::{Requests, server};
use base::Clock;
use bucket::Bucket;
use model::memory_store::MemoryStore;
use serde_json::Value;
use std::sync::Arc;

/// Length of the night.
const NIGHT_S: i64 = 8 * 3600;

fn config(url: &str, waits: bool) -> String {
    format!(
        "route: {{receiver: r, group_by: [alertname, service], wait_for_cause: {waits}}}\n\
         receivers: [{{name: r, webhook_configs: [{{url: '{url}'}}]}}]\n"
    )
}

/// An alert `name` of a service that fails because of others. It fires until another message comes.
fn posted(name: &str, service: &str, because_of: &[&str], starts_ns: i64) -> PostedAlert {
    PostedAlert {
        labels: Labels::from_pairs([("alertname", name), ("service", service)]),
        starts_ns: Some(starts_ns),
        ends_ns: Some(START + 2 * NIGHT_S * S),
        failure: Some(ServiceFailure {
            service: service.to_owned(),
            because_of: because_of.iter().map(|&name| name.to_owned()).collect(),
            waits_for_cause: true,
            identities: BTreeMap::new(),
        }),
        ..PostedAlert::default()
    }
}

fn with_severity(alert: PostedAlert, severity: &str) -> PostedAlert {
    let labels = alert.labels.iter().chain([("severity", severity)]);
    PostedAlert { labels: Labels::from_pairs(labels), ..alert }
}

/// Notifies all groups that are due until `until_ns`.
async fn pass_until(alertmanager: &Alertmanager, clock: &Clock, until_ns: i64) {
    loop {
        let next_ns = alertmanager.shared.state.lock().dispatcher.next_ns().unwrap_or(i64::MAX);
        let next_ns = next_ns.min(until_ns).max(clock.now_ns());
        clock.advance(next_ns - clock.now_ns());
        alertmanager.shared.has_changed.notify_one();
        settle(alertmanager).await;
        if next_ns == until_ns {
            return;
        }
    }
}

/// Bodies of the requests so far that tell of firing alerts for the first time.
fn first_messages(requests: &mut Requests) -> Vec<Value> {
    let bodies = std::iter::from_fn(|| requests.try_recv().ok()).map(|(_, body)| body);
    let messages = bodies.map(|body| serde_json::from_str::<Value>(&body).unwrap());
    let is_first = |message: &Value| {
        ["first notification", "new alerts added"].contains(&message["notification_reason"].as_str().unwrap())
    };
    messages.filter(is_first).collect()
}

/// `alertname service` of all alerts in `messages`.
fn names(messages: &[Value]) -> Vec<String> {
    let alerts = messages.iter().flat_map(|message| message["alerts"].as_array().unwrap());
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    alerts
        .map(|alert| format!("{} {}", text(&alert["labels"]["alertname"]), text(&alert["labels"]["service"])))
        .collect()
}

/// Random numbers from a seed (splitmix64).
struct Random(u64);

impl Random {
    fn below(&mut self, end: i64) -> i64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((mixed ^ (mixed >> 31)) % end as u64) as i64
    }
}

/// The beginnings and ends of ten alerts for each of 20 causes, in order: three of the service that fails, and seven of two services
/// that fail because of it.
fn night() -> Vec<(i64, PostedAlert)> {
    let mut random = Random(39);
    let mut events = Vec::new();
    for cause in 0..20 {
        let [database, api, web] = ["database", "api", "web"].map(|name| format!("{name}-{cause}"));
        let begin_s = random.below(NIGHT_S - 3600);
        let end_s = begin_s + 600 + random.below(2400);
        for number in 0..10 {
            let (service, because_of) = match number {
                0..3 => (&database, vec![]),
                3..7 => (&api, vec![database.as_str()]),
                _ => (&web, vec![api.as_str(), &database]),
            };
            let starts_ns = START + (begin_s + random.below(25)) * S;
            let alert = posted(&format!("Rule{number}"), service, &because_of, starts_ns);
            let ends_ns = START + (end_s + random.below(240)) * S;
            events.push((starts_ns, alert.clone()));
            events.push((ends_ns, PostedAlert { ends_ns: Some(ends_ns), ..alert }));
        }
    }
    events.sort_by_key(|(time_ns, _)| *time_ns);
    events
}

/// The first messages about the alerts of [`night`].
async fn messages_of_night(waits: bool) -> Vec<Value> {
    let (url, mut requests) = server(&[]).await;
    let environment = environment(&Bucket::memory(), &Arc::new(MemoryStore::new()));
    let alertmanager = start(&environment, &config(&url, waits));
    alertmanager.ready().await;
    for (time_ns, alert) in night() {
        pass_until(&alertmanager, &environment.clock, time_ns).await;
        alertmanager.put(vec![alert]).unwrap();
    }
    pass_until(&alertmanager, &environment.clock, START + NIGHT_S * S).await;
    first_messages(&mut requests)
}

#[tokio::test]
async fn a_night_of_200_alerts_notifies_only_of_the_20_causes() {
    let messages = messages_of_night(true).await;
    let services: BTreeSet<String> =
        names(&messages).iter().filter_map(|name| name.split(' ').nth(1).map(str::to_owned)).collect();
    let causes: BTreeSet<String> = (0..20).map(|cause| format!("database-{cause}")).collect();
    assert_eq!(services, causes);
    assert_eq!(messages.len(), 3 * 20, "{:?}", names(&messages));
    let lists: Vec<_> = messages
        .iter()
        .filter_map(|message| message["alerts"][0]["annotations"]["affected"].as_str())
        .collect();
    assert_eq!(lists.len(), 20, "{lists:?}");
    for affected in lists {
        assert!(
            affected.starts_with("api-") && affected.contains(" fail because of it. Held back: "),
            "{affected}"
        );
        assert_eq!(affected.matches("Rule").count(), 7, "{affected}");
    }
    assert_eq!(messages_of_night(false).await.len(), 200);
}

/// An Alertmanager that has received these alerts, and the names of the alerts that it sent to its receiver
/// within a minute.
async fn told(alerts: Vec<PostedAlert>) -> (Alertmanager, Requests, Vec<String>) {
    let (url, mut requests) = server(&[]).await;
    let environment = environment(&Bucket::memory(), &Arc::new(MemoryStore::new()));
    let alertmanager = start(&environment, &config(&url, true));
    alertmanager.ready().await;
    alertmanager.set_silence(silence("Silenced")).await.unwrap();
    alertmanager.put(alerts).unwrap();
    pass_until(&alertmanager, &environment.clock, START + 60 * S).await;
    let mut names = names(&first_messages(&mut requests));
    names.sort();
    (alertmanager, requests, names)
}

#[tokio::test]
async fn nothing_waits_on_a_guess() {
    let payment = || posted("Fails", "payment", &[], START);
    let shop = |because_of: &[&str]| posted("Fails", "shop", because_of, START);
    for (alerts, rings) in [
        (vec![payment(), shop(&["payment"])], vec!["Fails payment"]),
        // The graph of services is unknown, or there is no alert of the cause.
        (vec![payment(), shop(&[])], vec!["Fails payment", "Fails shop"]),
        (vec![payment(), shop(&["bank"])], vec!["Fails payment", "Fails shop"]),
        // Nobody is notified of the cause.
        (vec![posted("Silenced", "payment", &[], START), shop(&["payment"])], vec!["Fails shop"]),
        // Each is because of the other.
        (
            vec![posted("Fails", "payment", &["shop"], START), shop(&["payment"])],
            vec!["Fails payment", "Fails shop"],
        ),
        (
            vec![
                posted("Fails", "a", &["b"], START),
                posted("Fails", "b", &["c"], START),
                posted("Fails", "c", &["a"], START),
            ],
            vec!["Fails a", "Fails b", "Fails c"],
        ),
        // The cause is less important, or old.
        (
            vec![with_severity(payment(), "warning"), with_severity(shop(&["payment"]), "critical")],
            vec!["Fails payment", "Fails shop"],
        ),
        (
            vec![posted("Fails", "payment", &[], START - 2 * 3600 * S), shop(&["payment"])],
            vec!["Fails payment", "Fails shop"],
        ),
        // Alerts about one service may have different reasons.
        (
            vec![
                with_severity(payment(), "warning"),
                with_severity(posted("Down", "payment", &[], START), "page"),
            ],
            vec!["Down payment", "Fails payment"],
        ),
    ] {
        let question = format!("{alerts:?}");
        assert_eq!(told(alerts).await.2, rings, "{question}");
    }
}

#[tokio::test]
async fn only_a_notified_alert_of_another_service_holds_an_alert_back() {
    const SERVICES: [&str; 3] = ["web", "api", "db"];
    let mut random = Random(7);
    let mut held_count = 0;
    for _ in 0..12 {
        let mut alerts = Vec::new();
        let mut cases = Vec::new();
        for number in 0..6 {
            let service = SERVICES[random.below(3) as usize];
            let causes: Vec<_> = SERVICES.into_iter().filter(|_| random.below(3) == 0).collect();
            let alert = posted(&format!("Rule{number}"), service, &causes, START - random.below(20) * S);
            alerts.push(with_severity(alert, ["warning", "critical"][random.below(2) as usize]));
            cases.push((format!("Rule{number} {service}"), service, causes));
        }
        let sent = told(alerts).await.2;
        for (name, service, causes) in cases.iter().filter(|case| !sent.contains(&case.0)) {
            let explains = |cause: &&str| cause != service && sent.iter().any(|one| one.ends_with(*cause));
            assert!(causes.iter().any(explains), "{name} is missing in {sent:?}: {cases:?}");
            held_count += 1;
        }
    }
    assert!(held_count > 0);
}

/// An alert whose ruler has identified its service and then its causes, each by a display name and the labels of its place.
fn placed(name: &str, services: &[(&str, &[(&str, &str)])]) -> PostedAlert {
    let names: Vec<_> = services.iter().map(|(name, _)| *name).collect();
    let mut alert = posted(name, names[0], &names[1..], START);
    for (name, place) in services {
        let labels = place.iter().copied().chain([("service_name", name.split(' ').next().unwrap())]);
        alert.failure.as_mut().unwrap().identities.insert((*name).to_owned(), Labels::from_pairs(labels));
    }
    alert
}

#[tokio::test]
async fn alerts_wait_only_for_the_service_that_they_call() {
    let shop = ("namespace", "shop");
    let staging = ("namespace", "staging");
    let eu = ("cluster", "eu");
    let of_earlier_release = |name: &str, service: &str, because_of: &[&str], place: (&str, &str)| {
        let alert = posted(name, service, because_of, START);
        PostedAlert { labels: Labels::from_pairs(alert.labels.iter().chain([place])), ..alert }
    };
    for (alerts, rings) in [
        (
            vec![placed("A", &[("api", &[staging])]), placed("B", &[("web", &[]), ("api (shop)", &[shop])])],
            "A B",
        ),
        (vec![placed("A", &[("api", &[shop])]), placed("B", &[("web", &[]), ("api (shop)", &[shop])])], "A"),
        // A missing part matches unless several services fit.
        (vec![placed("A", &[("api", &[shop, eu])]), placed("B", &[("web", &[]), ("api", &[])])], "A"),
        (
            vec![
                placed("A", &[("api", &[shop])]),
                placed("B", &[("api", &[staging])]),
                placed("C", &[("web", &[]), ("api", &[])]),
            ],
            "A B C",
        ),
        (vec![placed("A", &[("api (shop)", &[shop])]), placed("B", &[("web", &[]), ("api", &[])])], "A B"),
        // The call leads to another namespace, to a namesake of the service with the alert, or to an unknown place.
        (
            vec![
                placed("A", &[("db (shop)", &[shop])]),
                placed("B", &[("api", &[staging]), ("db (shop)", &[shop])]),
            ],
            "A",
        ),
        (
            vec![
                placed("A", &[("db (staging)", &[staging])]),
                placed("B", &[("api", &[shop]), ("db (shop)", &[shop])]),
            ],
            "A B",
        ),
        (vec![placed("A", &[("db", &[staging])]), placed("B", &[("api", &[shop]), ("db", &[])])], "A B"),
        (
            vec![
                of_earlier_release("A", "api", &[], staging),
                of_earlier_release("B", "web", &["api"], shop),
            ],
            "A B",
        ),
        (vec![placed("A", &[("db", &[shop])]), of_earlier_release("B", "api", &["db"], shop)], "A"),
    ] {
        let question = format!("{alerts:?}");
        let names = told(alerts).await.2;
        assert_eq!(Vec::from_iter(names.iter().map(|name| &name[..1])).join(" "), rings, "{question}");
    }
}

#[tokio::test]
async fn alerts_ring_if_they_outlive_their_cause() {
    let cause = posted("Fails", "payment", &[], START);
    let alerts = vec![cause.clone(), posted("Fails", "shop", &["payment"], START)];
    let (alertmanager, mut requests, names_told) = told(alerts).await;
    assert_eq!(names_told, ["Fails payment"]);
    let statuses = alertmanager.alerts(&AlertFilter { inhibited: false, ..AlertFilter::default() });
    assert_eq!(statuses.len(), 1, "the other one is suppressed");
    let history = HistoryFilter { limit: 10, ..HistoryFilter::default() };
    let history = alertmanager.history(&history, &UNRESTRICTED).await.unwrap();
    let held = history.iter().find(|entry| entry.status == "held").unwrap();
    assert_eq!((held.reason.as_str(), held.alerts), ("waits for Fails of payment", 1));

    let clock = alertmanager.shared.environment.clock.clone();
    pass_until(&alertmanager, &clock, START + 600 * S).await;
    assert!(first_messages(&mut requests).is_empty());
    alertmanager.put(vec![PostedAlert { ends_ns: Some(START + 600 * S), ..cause }]).unwrap();
    pass_until(&alertmanager, &clock, START + 890 * S).await;
    assert!(first_messages(&mut requests).is_empty(), "it may end a little later");
    pass_until(&alertmanager, &clock, START + 1260 * S).await;
    assert_eq!(names(&first_messages(&mut requests)), ["Fails shop"]);
}

#[tokio::test]
async fn alerts_do_not_wait_for_ever() {
    let alerts = vec![posted("Fails", "payment", &[], START), posted("Fails", "shop", &["payment"], START)];
    let (alertmanager, mut requests, _) = told(alerts).await;
    let clock = alertmanager.shared.environment.clock.clone();
    pass_until(&alertmanager, &clock, START + (4 * 3600 + 400) * S).await;
    assert_eq!(names(&first_messages(&mut requests)), ["Fails shop"]);
}
