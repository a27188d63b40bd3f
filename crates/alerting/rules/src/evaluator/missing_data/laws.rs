//! A property test that compares the alerts of two servers: one for which the scraper of an instance stops,
//! and a twin that gets all samples.
//!
//! Missing data must never start an alert, nor end an alert about a single instance, unless the twin agrees.
//! Once the lost samples have left all ranges, the alerts that the remaining data proves must still start and
//! end.

use super::tests::{series, stop};
use crate::evaluator::GroupEvaluator;
use crate::evaluator::freeze_tests::evaluator;
use crate::evaluator::tests::{Fixture, S, START};
use proptest::prelude::*;
use std::collections::BTreeSet;

const INTERVAL_S: i64 = 15;
const EVALUATIONS_COUNT: usize = 48;

/// The scraper of the first instance stops.
const INSTANCES: [&str; 3] = ["lost", "a", "b"];

/// After this time, the last samples of the lost instance have left all ranges and the lookback.
const SETTLING_S: i64 = 7 * 60;

/// Each item has the alert's name, an expression that may become a recording rule, and a condition in which
/// `X` stands for that expression. Alerts whose name begins with `Each` are about one instance.
const CONDITIONS: [(&str, &str, &str); 9] = [
    ("EachDown", "up", "X == 0"),
    ("EachFlapping", "changes(up[1m])", "X > 0"),
    ("EachVanishing", "up == 0", "X == 0 and on (instance) count_over_time(up[1m])"),
    ("EachMostlyDown", "up", "sum_over_time(X[1m]) < 2"),
    ("EachIdle", "1 - avg by (instance) (sum_over_time(up[1m])) / 4", r#"X > 0.5 unless up{instance="b"}"#),
    ("Some", "count(up == 0)", "X > 0"),
    ("Few", "sum(up)", "X < 2"),
    ("Gone", r#"absent(up{instance="lost"})"#, "X == 1"),
    ("Alone", r#"up unless on () up{instance="lost"}"#, "X == 0"),
];

/// The name and the instance of an alert.
type Firing = BTreeSet<(String, String)>;

/// A server with each condition twice: as one rule, and as an alerting rule over a recording rule of another group.
struct Server {
    fixture: Fixture,
    groups: [GroupEvaluator; 2],
}

impl Server {
    fn new() -> Self {
        let records = CONDITIONS.map(|(name, part, _)| format!("{{record: {name}, expr: '{part}'}}"));
        let alerts = CONDITIONS.map(|(name, part, condition)| {
            let inline = if part == "up" { part.to_owned() } else { format!("({part})") };
            let [direct, recorded] = [inline.as_str(), name].map(|input| condition.replace('X', input));
            format!("{{alert: {name}, expr: '{direct}'}}, {{alert: {name}Recorded, expr: '{recorded}'}}")
        });
        let fixture = Fixture::new();
        let groups = [("records", records), ("alerts", alerts)]
            .map(|(name, rules)| evaluator(&fixture.environment, name, &rules.join(", ")));
        Self { fixture, groups }
    }

    async fn evaluate(&mut self, second: i64, scrapes: &[(&str, bool)]) -> Firing {
        let clock = &self.fixture.environment.clock;
        let ts_ns = (START + second) * S;
        clock.advance(ts_ns - clock.now_ns());
        for (instance, is_up) in scrapes {
            self.fixture.push(instance, second - 1, f64::from(*is_up)).await;
        }
        for group in &mut self.groups {
            group.evaluate(ts_ns).await;
        }
        let alerts = self.groups[1].group.status().rules.into_iter().flat_map(|rule| rule.alerts);
        let texts = alerts.map(|alert| {
            ["alertname", "instance"].map(|name| alert.texts.labels.get(name).unwrap_or_default().to_owned())
        });
        texts.map(|[name, instance]| (name, instance)).collect()
    }
}

/// Runs both servers and checks their alerts. Each item of `states` says which instances are up for three
/// evaluations. The scraper of the instance `lost` stops after `stop_s` seconds.
async fn compare(states: Vec<[bool; 3]>, stop_s: i64) {
    let mut lacking = Server::new();
    let mut twin = Server::new();
    let mut before = Firing::new();
    let mut settled = Firing::new();
    for (second, state) in (0..).step_by(INTERVAL_S as usize).zip(states.iter().flat_map(|state| [state; 3]))
    {
        let scrapes = Vec::from_iter(INSTANCES.into_iter().zip(*state));
        if second > stop_s {
            stop(&lacking.fixture, series("instance", &["lost"]), stop_s, None);
        }
        let firing = lacking.evaluate(second, &scrapes[usize::from(second > stop_s)..]).await;
        let truth = twin.evaluate(second, &scrapes).await;
        for alert in firing.difference(&before) {
            assert!(truth.contains(alert), "{alert:?} begins for lack of data at {second}");
        }
        for alert in before.difference(&firing).filter(|(name, _)| name.starts_with("Each")) {
            assert!(!truth.contains(alert), "{alert:?} ends for lack of data at {second}");
        }
        if second > stop_s + SETTLING_S {
            let is_proven = |(name, instance): &&(String, String)| {
                (name.starts_with("Each") && instance != "lost")
                    || (name.starts_with("Some") && state[1..].contains(&false))
            };
            let proven = Firing::from_iter(truth.iter().filter(is_proven).cloned());
            assert!(proven.is_subset(&firing), "{:?} do not begin at {second}", proven.difference(&firing));
            let ended = Vec::from_iter(settled.difference(&proven));
            assert!(ended.iter().all(|alert| !firing.contains(alert)), "{ended:?} must end at {second}");
            settled = proven;
        }
        before = firing;
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: (ProptestConfig::default().cases / 128).max(1), max_shrink_iters: 0, ..ProptestConfig::default() })]

    #[test]
    fn the_lack_of_data_begins_and_ends_no_alert_and_the_remaining_data_does(
        states in prop::collection::vec(any::<[bool; 3]>(), EVALUATIONS_COUNT / 3),
        stop_s in 60..120_i64,
    ) {
        tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(compare(states, stop_s));
    }
}
