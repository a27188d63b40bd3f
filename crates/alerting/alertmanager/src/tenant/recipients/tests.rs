//! Random histories against a model of who must be paged, and the cases in which nobody can be.

use crate::schedule::Override;
use crate::tenant::tests::{S, START, environment, names, pass_interval, posted, settle, silence, start};
use crate::tenant::{AlertFilter, Alertmanager, ConfigFiles, HistoryFilter, PostedAlert};
use crate::testing::UNRESTRICTED;
use crate::testing::{Requests, server};
use bucket::Bucket;
use model::memory_store::MemoryStore;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

const MINUTE: i64 = 60 * S;
const ALERTS: [&str; 3] = ["A", "B", "C"];

/// The configuration and the overrides, in minutes since the start.
#[derive(Debug, Default)]
struct Model {
    /// People, and whether each has a pager. Whoever leaves never returns.
    people: BTreeMap<String, bool>,
    rotation: Vec<String>,
    steps: Vec<(i64, String)>,
    /// A person who gets the alerts in place of the schedule.
    direct: Option<String>,
    is_grouped_by_name: bool,
    /// Person, end and level. Overrides made by hand have levels from 100 on.
    overrides: Vec<(String, i64, i64)>,
}

impl Model {
    fn anybody(&self, random: &mut StdRng) -> String {
        self.people.keys().nth(random.random_range(0..self.people.len())).unwrap().clone()
    }

    fn change(&mut self, random: &mut StdRng) {
        self.people.retain(|_, _| random.random_bool(0.8));
        while self.people.len() < 5 {
            self.people.insert(format!("p{}", random.random::<u32>()), random.random_bool(0.65));
        }
        self.rotation = self.people.keys().take(random.random_range(1..4)).cloned().collect();
        self.steps =
            (1..random.random_range(1..4_i64)).map(|step| (2 * step, self.anybody(random))).collect();
        self.direct =
            Some(self.anybody(random)).filter(|person| self.has_pager(person) && random.random_bool(0.2));
        self.is_grouped_by_name ^= random.random_bool(0.3);
    }

    fn has_pager(&self, person: &str) -> bool {
        person == "default" || self.people.get(person) == Some(&true)
    }

    fn config(&self, url: &str) -> String {
        let steps: Vec<_> = self
            .steps
            .iter()
            .map(|(after, name)| json!({"after": format!("{after}m"), "receiver": name}))
            .collect();
        let schedule = json!({"people": self.rotation, "starts": "2023-11-14 22:13", "shift": "3m"});
        let mut receivers = vec![json!({"name": "shop", "schedule": schedule, "escalation": steps})];
        for name in self.people.keys().map(String::as_str).chain(["default"]) {
            let hooks = Vec::from_iter(self.has_pager(name).then(|| json!({"url": url})));
            receivers.push(json!({"name": name, "webhook_configs": hooks}));
        }
        let group_by = Vec::from_iter(self.is_grouped_by_name.then_some("alertname"));
        let child = json!({"receiver": self.direct.as_deref().unwrap_or("shop"), "group_by": group_by});
        let route =
            json!({"receiver": "default", "group_wait": "0s", "group_interval": "1m", "routes": [child]});
        json!({"route": route, "receivers": receivers}).to_string()
    }

    /// The people who are responsible at `minute` for an alert that has been unanswered for `age` minutes.
    fn responsible(&self, minute: i64, age: i64) -> Vec<String> {
        if let Some(person) = &self.direct {
            return vec![person.clone()];
        }
        let overrides = self.overrides.iter().filter(|one| minute < one.1 && self.has_pager(&one.0));
        let top = overrides.clone().map(|one| one.2).max();
        let mut people: Vec<String> =
            overrides.filter(|one| Some(one.2) == top).map(|one| one.0.clone()).collect();
        let mut line = self.rotation.clone();
        let steps = self.steps.iter().map(|step| step.1.clone());
        line.rotate_left(minute as usize / 3 % self.rotation.len());
        line.splice(1..1, steps.clone());
        if people.is_empty() {
            people
                .push(line.into_iter().find(|person| self.has_pager(person)).unwrap_or("default".to_owned()));
        }
        for at in (0..self.steps.len()).filter(|at| self.steps[*at].0 <= age) {
            people.extend(steps.clone().skip(at).find(|person| self.has_pager(person)));
        }
        people
    }

    async fn add_overrides(&mut self, alertmanager: &Alertmanager, minute: i64, random: &mut StdRng) {
        let end = minute + random.random_range(1..12_i64);
        if random.random_bool(0.5) {
            let entry = stand_in(&self.anybody(random), end);
            self.overrides.push((entry.person.clone(), end, 100 + minute));
            alertmanager.add_override(entry).await.unwrap();
            return;
        }
        self.overrides.retain(|one| one.2 >= 100);
        let mut text = "BEGIN:VCALENDAR\n".to_owned();
        for _ in 0..3 {
            let person = self.anybody(random);
            let level = random.random_range(0..2_i64);
            text += &format!(
                "BEGIN:VEVENT\nSUMMARY:[L{level}] {person}\nDTSTART:20231114T221320Z\nDURATION:PT{end}M\nEND:VEVENT\n"
            );
            self.overrides.push((person, end, level));
        }
        alertmanager.import_calendar("shop", (text + "END:VCALENDAR").as_bytes()).await.unwrap();
    }
}

fn stand_in(person: &str, end_minute: i64) -> Override {
    let schedule = "shop".to_owned();
    let person = person.to_owned();
    Override {
        id: String::new(),
        schedule,
        person,
        starts_ns: START,
        ends_ns: START + end_minute * MINUTE,
        level: None,
    }
}

fn put(alertmanager: &Alertmanager, name: &str, end_minute: i64) {
    alertmanager
        .put(vec![PostedAlert { ends_ns: Some(START + end_minute * MINUTE), ..posted(name, "page") }])
        .unwrap();
}

fn reload(alertmanager: &Alertmanager, alertmanager_config: String) {
    alertmanager.set_fallback(Arc::new(
        ConfigFiles { alertmanager_config, ..ConfigFiles::default() }.setup().unwrap(),
    ));
}

/// Person, alert and group key of each page that has not been resolved.
#[derive(Debug, Default)]
struct Pagers(BTreeSet<[String; 3]>);

impl Pagers {
    /// Takes the messages that are due, and returns the people who got a new page.
    async fn receive(&mut self, alertmanager: &Alertmanager, requests: &mut Requests) -> Vec<String> {
        alertmanager.shared.has_changed.notify_one();
        settle(alertmanager).await;
        let mut paged = Vec::new();
        while let Ok((_, body)) = requests.try_recv() {
            let body: Value = serde_json::from_str(&body).unwrap();
            for alert in body["alerts"].as_array().unwrap() {
                let page = [&body["receiver"], &alert["labels"]["alertname"], &body["groupKey"]]
                    .map(|text| text.as_str().unwrap().to_owned());
                if alert["status"] == "resolved" {
                    self.0.remove(&page);
                } else if self.0.insert(page.clone()) {
                    paged.push(page[0].clone());
                }
            }
        }
        paged
    }

    fn has(&self, person: &str, alert: &str) -> bool {
        self.0.iter().any(|page| page[0] == person && page[1] == alert)
    }
}

async fn run_history(seed: u64) {
    let random = &mut StdRng::seed_from_u64(seed);
    let (url, mut requests) = server(&[]).await;
    let mut model = Model::default();
    let mut pagers = Pagers::default();
    model.change(random);
    let environment = environment(&Bucket::memory(), &Arc::new(MemoryStore::new()));
    let mut alertmanager = start(&environment, &model.config(&url));
    alertmanager.ready().await;
    let mut firing = BTreeMap::<&str, i64>::new();
    let mut changed = 0;
    let mut actions = Vec::new();
    for minute in 0..40 {
        let action = random.random_range(0..12);
        let name = ALERTS[random.random_range(0..ALERTS.len())];
        actions.push((action, name));
        // The log orders its entries by time, which never stands still on a real clock.
        environment.clock.advance(1000);
        match action {
            0..4 if firing.remove(name).is_some() => put(&alertmanager, name, minute),
            0..4 => drop(firing.insert(name, minute)),
            4 | 5 => model.add_overrides(&alertmanager, minute, random).await,
            6 | 7 => {
                model.change(random);
                changed = minute;
            }
            _ => {}
        }
        if action == 6 {
            reload(&alertmanager, model.config(&url));
        } else if action == 7 || action == 8 {
            drop(alertmanager);
            alertmanager = start(&environment, &model.config(&url));
            alertmanager.ready().await;
        }
        firing.keys().for_each(|name| put(&alertmanager, name, 1000));
        let mut paged = pagers.receive(&alertmanager, &mut requests).await;
        pass_interval(&alertmanager);
        paged.extend(pagers.receive(&alertmanager, &mut requests).await);
        let context = format!("seed {seed}, minute {minute}, {actions:?}, {firing:?}, {model:?}, {pagers:?}");
        for (name, since) in &firing {
            for person in model.responsible(minute + 1, minute - changed.max(*since)) {
                assert!(pagers.has(&person, name), "{person} lacks {name}: {context}");
            }
        }
        let age = firing.values().min().map_or(0, |since| minute + 1 - since);
        let allowed = [model.responsible(minute, age), model.responsible(minute + 1, age)].concat();
        assert!(paged.iter().all(|person| allowed.contains(person)), "{paged:?} were paged: {context}");
        for [person, name, _] in pagers.0.iter().filter(|page| model.has_pager(&page[0])) {
            assert!(firing.contains_key(name.as_str()), "{person} lacks the end of {name}: {context}");
        }
    }
}

#[tokio::test]
async fn in_random_histories_each_alert_has_its_recipients_and_each_gets_the_end() {
    for seed in 0..std::env::var("PROPTEST_CASES").map_or(10, |cases| cases.parse().unwrap()) {
        run_history(seed).await;
    }
}

/// Anna is on call. Alerts that are named like a receiver go to it.
fn config(url: &str, more_receivers: &str) -> String {
    let routes = ["null", "forgotten", "ben"]
        .map(|name| format!("{{receiver: '{name}', matchers: [alertname={name}]}}"))
        .join(", ");
    format!(
        "route: {{receiver: shop, group_by: ['...'], group_wait: 0s, group_interval: 1m, routes: [{routes}]}}\n\
         receivers: [{{name: shop, schedule: {{people: [anna], starts: '2023-11-13 09:00'}}}}, {{name: 'null'}}, \
         {{name: forgotten}}, {{name: anna, webhook_configs: [{{url: '{url}'}}]}}, {more_receivers}]"
    )
}

async fn started(url: &str, ben_url: &str) -> Alertmanager {
    let more = format!("{{name: carla}}, {{name: ben, webhook_configs: [{{url: '{ben_url}'}}]}}");
    let alertmanager =
        start(&environment(&Bucket::memory(), &Arc::new(MemoryStore::new())), &config(url, &more));
    alertmanager.ready().await;
    alertmanager
}

#[tokio::test]
async fn an_alert_that_reaches_nobody_raises_another_unless_that_is_meant() {
    for (name, first_minute) in [("null", None), ("forgotten", None), ("ben", Some(5))] {
        let (url, mut requests) = server(&[]).await;
        let (broken, _) = server(&[(400, ""); 20]).await;
        let alertmanager = started(&url, &broken).await;
        let mut pagers = Pagers::default();
        let mut raised = None;
        put(&alertmanager, name, 7);
        for minute in 0..12 {
            pagers.receive(&alertmanager, &mut requests).await;
            raised = raised.or(pagers.has("anna", "TrefoilAlertsUndelivered").then_some(minute));
            pass_interval(&alertmanager);
        }
        assert_eq!(raised, first_minute, "{name}");
        assert!(pagers.0.is_empty() && names(&alertmanager, &AlertFilter::default()).is_empty(), "{name}");
    }
}

#[tokio::test]
async fn the_operator_learns_of_a_stand_in_who_has_left() {
    let (url, mut requests) = server(&[]).await;
    let alertmanager = started(&url, &url).await;
    alertmanager.add_override(stand_in("carla", 60)).await.unwrap();
    reload(&alertmanager, config(&url, "{name: ben}"));
    assert!(alertmanager.on_call_problems().concat().contains("\"carla\" has an override"));
    put(&alertmanager, "A", 10);
    assert_eq!(Pagers::default().receive(&alertmanager, &mut requests).await, ["anna"]);
    let history = alertmanager
        .history(&HistoryFilter { limit: 9, ..HistoryFilter::default() }, &UNRESTRICTED)
        .await
        .unwrap();
    assert!(history.into_iter().filter_map(|entry| entry.error).any(|error| error.ends_with("go to anna")));
}

#[tokio::test]
async fn the_end_arrives_a_week_after_a_handover_and_during_a_silence() {
    let (url, mut requests) = server(&[]).await;
    let alertmanager = started(&url, &url).await;
    let mut pagers = Pagers::default();
    alertmanager.add_override(stand_in("ben", 60)).await.unwrap();
    put(&alertmanager, "A", 7 * 1440 + 1);
    for days in [0, 1, 1, 1, 1, 1, 1, 1] {
        alertmanager.shared.environment.clock.advance(days * 1440 * MINUTE);
        pagers.receive(&alertmanager, &mut requests).await;
    }
    assert!(pagers.has("anna", "A") && pagers.has("ben", "A"));
    alertmanager
        .set_silence(crate::silence::Silence { ends_ns: START + 8 * 1440 * MINUTE, ..silence("A") })
        .await
        .unwrap();
    pass_interval(&alertmanager);
    pagers.receive(&alertmanager, &mut requests).await;
    assert!(pagers.0.is_empty(), "{pagers:?}");
}

#[tokio::test]
async fn the_operator_learns_of_the_overrides_of_a_renamed_schedule() {
    let (url, _requests) = server(&[]).await;
    let alertmanager = started(&url, &url).await;
    alertmanager.add_override(stand_in("anna", 60)).await.unwrap();
    reload(&alertmanager, config(&url, "{name: ben}").replace("shop", "store"));
    let problems = alertmanager.on_call_problems().concat();
    assert!(problems.contains("shop: this schedule no longer exists"), "{problems}");
}
