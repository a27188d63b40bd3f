//! Rules while data cannot be read or written.

use super::tests::{Fixture, S, START};
use super::*;
use crate::alert::AlertMessage;
use crate::file::parse_group;
use crate::group::{GroupDefaults, GroupKey, Origin};
use model::{Ack, Batch, PerSignal, RunStream, Select, Selection, StreamQuery, StreamStats, Tenant};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::time::Duration;

/// The store and the receiver of one node, with the faults that a test sets.
struct Node {
    fixture: Fixture,
    faults: Mutex<Faults>,
    /// Name, status and second of each message.
    messages: Mutex<Vec<(String, &'static str, i64)>>,
}

#[derive(Clone, Copy, Default)]
struct Faults {
    /// Reads of this metric may lack data; `*` stands for all reads.
    missing: &'static str,
    /// Reads of more than half an hour may lack data.
    lacks_old: bool,
    /// Such reads find the rows of the tests nevertheless.
    has_remainder: bool,
    /// Every read has a doubt.
    has_doubt: bool,
    reads_hang: bool,
    writes_fail: bool,
    writes_hang: bool,
    writes_are_too_large: bool,
    lacks_state: bool,
}

impl Select for Node {
    fn select(&self, selection: Selection) -> RunStream {
        let faults = *self.faults.lock();
        let is_missing = faults.missing == "*"
            || selection.matchers.iter().any(|matcher| matcher.value == faults.missing)
            || (faults.lacks_old && selection.range.length_ns() > 1800 * S);
        if faults.has_doubt {
            selection.completeness.report_doubt("node-2 may be cut off".to_owned());
        }
        if faults.reads_hang {
            return Box::pin(futures_util::stream::pending());
        }
        if is_missing && let Err(error) = selection.completeness.report_missing("node-1 is down".to_owned()) {
            return Box::pin(futures_util::stream::iter([Err(error)]));
        }
        if is_missing && !faults.has_remainder {
            return Box::pin(futures_util::stream::empty());
        }
        self.fixture.store.select(selection)
    }

    fn streams(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        self.fixture.store.streams(query)
    }
}

impl Append for Node {
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<Ack>> {
        match *self.faults.lock() {
            Faults { writes_hang: true, .. } => Box::pin(std::future::pending()),
            Faults { writes_fail: true, .. } => Box::pin(std::future::ready(Err(Error::unavailable("full")))),
            Faults { writes_are_too_large: true, .. } => {
                Box::pin(std::future::ready(Err(Error::limit("large"))))
            }
            _ => self.fixture.store.append(batch),
        }
    }
}

impl AlertSink for Node {
    fn send(&self, tenant: &Tenant, messages: Vec<AlertMessage>, state: Option<GroupState>) {
        self.fixture.inbox.send(tenant, messages.clone(), state);
        let now_ns = self.clock().now_ns();
        self.messages.lock().extend(messages.iter().map(|message| {
            let name = message.texts.labels.get("alertname").unwrap().to_owned();
            (name, if message.ends_ns > now_ns { "firing" } else { "resolved" }, now_ns / S - START)
        }));
    }

    fn recall<'a>(&'a self, group: &'a GroupKey, names: Vec<String>) -> BoxFuture<'a, (GroupState, bool)> {
        let lacks_state = self.faults.lock().lacks_state;
        if lacks_state {
            Box::pin(async { Default::default() })
        } else {
            self.fixture.inbox.recall(group, names)
        }
    }
}

impl Node {
    fn new() -> (Arc<Self>, Arc<Environment>) {
        let (faults, messages) = Default::default();
        let node = Arc::new(Self { fixture: Fixture::new(), faults, messages });
        let base = Arc::into_inner(Fixture::new().environment).unwrap();
        let stores = PerSignal::new(|_| -> Arc<dyn Select> { node.clone() });
        let clock = node.clock().clone();
        // Paused time passes while the pool works.
        let limits = Limits { query_timeout: Period(0), ..Limits::default() };
        let engines = Engines::new(stores, limits.fixed(), base.pool.clone(), clock.clone());
        let append = node.clone();
        let sink = node.clone();
        let environment =
            Environment { engines, append, logs: Some(node.clone()), sink, clock, evidence: 0, ..base };
        (node, Arc::new(environment))
    }

    fn clock(&self) -> &Clock {
        &self.fixture.environment.clock
    }

    fn set(&self, faults: Faults) {
        *self.faults.lock() = faults;
    }

    /// Gives each of `evaluators` its turn every 15 seconds from `first` to `last`. `up` is pushed before each.
    async fn run(&self, evaluators: &mut [&mut GroupEvaluator], first: i64, last: i64, up: Option<f64>) {
        for second in (first..=last).step_by(15) {
            let ts_ns = (START + second) * S;
            self.clock().advance(ts_ns - self.clock().now_ns());
            if let Some(value) = up {
                self.fixture.push("a", second, value).await;
            }
            for evaluator in &mut *evaluators {
                evaluator.run_turn(Schedule::new(&evaluator.group, 15 * S), ts_ns, ts_ns).await;
            }
        }
    }

    /// The messages that tell something new, after a check that no firing alert has expired between two of them.
    fn changes(&self) -> Vec<String> {
        let mut newest = BTreeMap::new();
        let mut changes = Vec::new();
        for (name, status, second) in self.messages.lock().iter() {
            let before = newest.insert(name, (*status, *second));
            assert!(
                before.is_none_or(|(status, sent)| status != "firing" || second - sent < 240),
                "{name} expired"
            );
            if before.map(|(status, _)| status) != Some(status) {
                changes.push(format!("{second} {name} {status}"));
            }
        }
        changes
    }
}

pub(super) fn evaluator(environment: &Arc<Environment>, name: &str, rules: &str) -> GroupEvaluator {
    let key = GroupKey {
        tenant: Tenant::single(),
        origin: Origin::File,
        namespace: "ns".into(),
        name: name.into(),
    };
    let definition = parse_group(&format!("{{name: {name}, rules: [{rules}]}}")).unwrap();
    let group = Group::new(key, definition, GroupDefaults::every(15 * S)).unwrap();
    let mut evaluator = GroupEvaluator::new(environment.clone(), Arc::new(group), None);
    evaluator.update_interval();
    evaluator
}

fn missing(metric: &'static str) -> Faults {
    Faults { missing: metric, ..Faults::default() }
}

#[tokio::test]
async fn a_long_freeze_changes_no_alert_and_is_an_alert_itself() {
    let (node, environment) = Node::new();
    let rules = "{alert: Down, expr: up == 0}, {alert: Absent, expr: absent(up)}, {record: r, expr: up + 1},
        {alert: Logs, expr: 'absent_over_time({app=\"a\"}[1m])', for: 1h}, {alert: Spans, expr: '{} | rate() > 0'}";
    let group = &mut evaluator(&environment, "g", rules);
    node.run(&mut [group], 0, 15, Some(0.0)).await;
    node.set(missing("*"));
    node.run(&mut [group], 30, 900, Some(0.0)).await;
    for status in group.group.status().rules {
        assert_eq!((status.health(), status.frozen_since_ns), ("err", Some((START + 30) * S)));
        assert!(
            status
                .error
                .unwrap()
                .contains("node-1 is down; the rule has been frozen since 2023-11-14T22:13:50Z")
        );
    }
    assert!(environment.registry.render().contains("frozen_rules{user=\"fake\",rule_group=\"ns;g\"} 5"));
    let count = async || node.fixture.query("count_over_time(r[1h])", 915).await;
    assert!(count().await.ends_with(" 2") && node.fixture.query("r", 60).await.ends_with(" 1"));
    node.set(Faults::default());
    node.run(&mut [group], 915, 915, Some(0.0)).await;
    assert_eq!(
        node.changes(),
        ["0 Down firing", "330 RuleGroupFrozen firing", "915 RuleGroupFrozen resolved"]
    );
    assert!(count().await.ends_with(" 62"), "the evaluations are made up for");
}

#[tokio::test]
async fn a_doubt_is_a_warning_of_each_rule_and_stops_no_alert() {
    let (node, environment) = Node::new();
    let group = &mut evaluator(&environment, "g", "{alert: Down, expr: up == 0}, {record: r, expr: up + 1}");
    let expect = |group: &GroupEvaluator, warning: Option<&str>| {
        let rules = group.group.status().rules;
        assert_eq!(rules.len(), 2);
        for status in rules {
            assert_eq!((status.health(), status.warning.as_deref()), ("ok", warning));
        }
    };
    node.set(Faults { has_doubt: true, ..Faults::default() });
    node.run(&mut [group], 0, 15, Some(0.0)).await;
    expect(group, Some("node-2 may be cut off"));
    assert_eq!(node.changes(), ["0 Down firing"]);
    node.set(Faults::default());
    node.run(&mut [group], 30, 30, Some(0.0)).await;
    expect(group, None);
}

#[tokio::test]
async fn a_freeze_counts_for_no_alert_unless_its_data_show_that_the_expression_held() {
    for (value, fired) in [(0.0, 165), (1.0, 180)] {
        let (node, environment) = Node::new();
        let group = &mut evaluator(&environment, "g", "{alert: Down, expr: up == 0, for: 1m}");
        node.run(&mut [group], 0, 15, Some(0.0)).await;
        node.set(missing("up"));
        node.run(&mut [group], 30, 135, Some(value)).await;
        node.set(Faults::default());
        node.run(&mut [group], 150, 240, Some(0.0)).await;
        assert_eq!(node.changes(), [format!("{fired} Down firing")]);
    }
}

#[tokio::test]
async fn a_freeze_stops_keep_firing_for_and_covers_queries_of_templates() {
    let (node, environment) = Node::new();
    let rules = r#"{alert: Kept, expr: up == 0, keep_firing_for: 1m},
        {alert: Named, expr: '1', labels: {teams: '{{ query "teams" | len }}'}}"#;
    let group = &mut evaluator(&environment, "g", rules);
    node.run(&mut [group], 0, 0, Some(0.0)).await;
    node.run(&mut [group], 15, 15, Some(1.0)).await;
    node.set(missing("*"));
    node.run(&mut [group], 30, 135, Some(1.0)).await;
    node.set(Faults::default());
    node.run(&mut [group], 150, 240, Some(1.0)).await;
    assert_eq!(node.changes(), ["0 Kept firing", "0 Named firing", "195 Kept resolved"]);
}

#[tokio::test]
async fn readers_of_a_frozen_rule_see_no_absence() {
    let (node, environment) = Node::new();
    let readers = "{alert: Absent, expr: absent(r)}, {alert: Few, expr: 'count_over_time(r[1m]) < 3'},
        {alert: Calm, expr: 'absent(ALERTS{alertname=\"Down\"})'}, {alert: Many, expr: count(ALERTS) > 9},
        {alert: More, expr: count(ALERTS) > 99}";
    let writers = "{record: r, expr: up}, {alert: Down, expr: up == 0}";
    let first = &mut evaluator(&environment, "first", writers);
    node.run(&mut [first], 0, 45, Some(0.0)).await;
    let own = &mut evaluator(
        &environment,
        "own",
        &format!("{{record: s, expr: up}}, {}", readers.replace("(r", "(s")),
    );
    node.run(&mut [first, own], 60, 120, Some(0.0)).await;
    let other =
        &mut evaluator(&environment, "other", &format!("{readers}, {{alert: Free, expr: absent(x)}}"));
    node.messages.lock().clear();
    node.set(missing("up"));
    node.run(&mut [other, first, own], 135, 480, Some(0.0)).await;
    let health =
        |group: &GroupEvaluator| Vec::from_iter(group.group.status().rules.iter().map(RuleStatus::health));
    // A frozen rule goes on writing its `ALERTS`.
    assert_eq!(health(other), ["err", "err", "ok", "ok", "ok", "ok"]);
    node.set(Faults::default());
    node.run(&mut [other, first, own], 495, 615, Some(0.0)).await;
    let firing = node
        .changes()
        .into_iter()
        .filter(|text| text.ends_with("firing") && !text.contains("RuleGroupFrozen"));
    assert_eq!(Vec::from_iter(firing), ["135 Free firing", "150 Down firing"]);
    assert!([health(own), health(other)].concat().iter().all(|health| *health == "ok"));
}

#[tokio::test]
async fn rules_wait_for_senders_after_pushes_could_not_be_stored() {
    for (up, changes) in [(Some(0.0), &[][..]), (None, &["330 Down resolved", "330 Absent firing"])] {
        let (node, environment) = Node::new();
        let rules = "{alert: Down, expr: 'max_over_time(up[40s]) == 0'}, {alert: Absent, expr: 'absent_over_time(up[40s])'}";
        let group = &mut evaluator(&environment, "g", rules);
        node.run(&mut [group], 0, 15, Some(0.0)).await;
        node.set(Faults { writes_fail: true, ..Faults::default() });
        node.run(&mut [group], 30, 165, None).await;
        node.set(Faults::default());
        node.run(&mut [group], 180, 210, None).await;
        node.run(&mut [group], 225, 420, up).await;
        assert_eq!(node.changes()[1..], *changes);
    }
}

#[tokio::test]
async fn rules_wait_for_a_sender_that_began_between_two_close_outages() {
    let (node, environment) = Node::new();
    let group = &mut evaluator(&environment, "g", "{record: r, expr: up + 1}, {alert: Down, expr: r == 1}");
    let time_ns = |second: i64| (START + second) * S;
    let alert_count = |group: &GroupEvaluator| group.group.status().rules[1].alerts.len();
    node.run(&mut [group], 0, 15, None).await;
    group.note_gap(time_ns(15)..time_ns(600));
    node.run(&mut [group], 600, 660, Some(0.0)).await;
    assert_eq!(alert_count(group), 1);
    group.note_gap(time_ns(660)..time_ns(2400));
    node.run(&mut [group], 2400, 2415, None).await;
    assert_eq!(group.group.status().rules[0].frozen_since_ns, Some(time_ns(2400)));
    assert_eq!(alert_count(group), 1);
    node.run(&mut [group], 2430, 2445, Some(0.0)).await;
    assert_eq!(group.group.status().rules[0].frozen_since_ns, None);
    assert_eq!(alert_count(group), 1);
}

#[tokio::test]
async fn the_time_in_which_the_server_sleeps_does_not_count_as_frozen() {
    let (node, environment) = Node::new();
    let group = &mut evaluator(&environment, "g", "{record: r, expr: up + 1}");
    node.set(missing("*"));
    node.run(&mut [group], 0, 15, None).await;
    node.run(&mut [group], 1800, 2055, None).await;
    assert_eq!(node.changes(), [""; 0]);
    node.run(&mut [group], 2070, 2070, None).await;
    assert_eq!(node.changes(), ["2070 RuleGroupFrozen firing"]);
}

#[tokio::test]
async fn results_that_are_too_large_delay_no_alert_about_a_dead_sender() {
    let (node, environment) = Node::new();
    let group = &mut evaluator(&environment, "g", "{alert: Absent, expr: 'absent_over_time(up[40s])'}");
    node.run(&mut [group], 0, 15, Some(1.0)).await;
    node.set(Faults { writes_are_too_large: true, ..Faults::default() });
    node.run(&mut [group], 30, 90, None).await;
    assert_eq!(node.changes(), ["60 Absent firing"]);
}

#[tokio::test]
async fn writes_that_fail_or_hang_hold_up_no_alert() {
    for faults in
        [Faults { writes_fail: true, ..Faults::default() }, Faults { writes_hang: true, ..Faults::default() }]
    {
        let (node, environment) = Node::new();
        let rules =
            "{record: r, expr: up}, {alert: Absent, expr: absent(r)}, {alert: Down, expr: up == 0, for: 30s}";
        let group = &mut evaluator(&environment, "g", rules);
        group.recorder.set_interval(0);
        node.set(faults);
        let started = Instant::now();
        node.run(&mut [group], 0, 0, Some(1.0)).await;
        node.run(&mut [group], 15, 150, Some(0.0)).await;
        assert_eq!(node.changes(), ["45 Down firing"]);
        assert!(started.elapsed() < Duration::from_secs(15), "only the first write is waited for");
    }
}

#[tokio::test]
async fn alerts_are_repeated_while_an_evaluation_hangs() {
    let (node, environment) = Node::new();
    let group = &mut evaluator(&environment, "g", "{alert: Down, expr: up == 0}");
    node.run(&mut [group], 0, 15, Some(0.0)).await;
    node.messages.lock().clear();
    node.set(Faults { reads_hang: true, ..Faults::default() });
    tokio::time::pause();
    tokio::time::timeout(Duration::from_secs(330), node.run(&mut [group], 60, 60, None)).await.unwrap_err();
    assert_eq!(node.messages.lock().len(), 5);
}

#[tokio::test]
async fn a_group_that_moves_during_an_outage_neither_resolves_nor_delays_alerts() {
    let rules = "{alert: Down, expr: up == 0, for: 1m}, {alert: New, expr: vector(time()) > 1700000100}";
    let only_recent = Faults { lacks_old: true, ..Faults::default() };
    for faults in
        [missing("*"), only_recent].into_iter().flat_map(|one| [one, Faults { lacks_state: true, ..one }])
    {
        let (node, environment) = Node::new();
        node.run(&mut [&mut evaluator(&environment, "g", rules)], 0, 75, Some(0.0)).await;
        node.set(faults);
        let group = &mut evaluator(&environment, "g", rules);
        node.run(&mut [group], 90, 120, Some(0.0)).await;
        let state = group.group.status().rules[0].alerts.first().map(|alert| alert.state.name());
        assert_eq!(state == Some("firing"), !faults.lacks_state);
        node.set(Faults::default());
        node.run(&mut [group], 135, 135, Some(0.0)).await;
        let alert = group.group.status().rules[0].alerts[0].clone();
        assert_eq!(
            (alert.state.name(), alert.active_ns, group.needs_restoration),
            ("firing", START * S, false)
        );
        node.run(&mut [group], 150, 210, Some(0.0)).await;
        node.run(&mut [group], 225, 225, Some(1.0)).await;
        assert_eq!(node.changes(), ["60 Down firing", "105 New firing", "225 Down resolved"]);
    }
}

#[tokio::test]
async fn a_partial_read_begins_the_alerts_that_it_proves_and_ends_none() {
    let (node, environment) = Node::new();
    let rules = "{alert: Up, expr: up == 1}, {alert: Down, expr: up == 0}, {alert: Low, expr: sum(up) < 1}";
    let group = &mut evaluator(&environment, "g", rules);
    node.run(&mut [group], 0, 15, Some(1.0)).await;
    node.set(Faults { has_remainder: true, ..missing("up") });
    node.run(&mut [group], 30, 120, Some(0.0)).await;
    assert_eq!(node.changes(), ["0 Up firing", "30 Down firing"]);
}

#[tokio::test]
async fn a_frozen_ruler_follows_the_one_that_stands_in_and_raises_no_alert() {
    let (node, environment) = Node::new();
    let [frozen, other] = &mut [(); 2].map(|()| evaluator(&environment, "g", "{alert: Down, expr: up == 0}"));
    node.run(&mut [frozen], 0, 0, Some(0.0)).await;
    for second in (15..600).step_by(15) {
        node.set(missing("*"));
        node.run(&mut [frozen], second, second, Some(f64::from(second >= 90))).await;
        node.set(Faults::default());
        node.run(&mut [other], second, second, None).await;
    }
    assert_eq!(node.changes(), ["0 Down firing", "90 Down resolved"]);
    assert_eq!(node.fixture.query(RULE_FROZEN, 600).await, "");
}

/// A node that lacks old samples because it imports them. `alerts` are the name, the host, the state and the second of the last sample of
/// alerts that Prometheus has had for an hour.
fn importing(alerts: &[(&str, &str, &str, i64)]) -> (Arc<Node>, Arc<Environment>, Arc<Predecessor>) {
    let (node, environment) = Node::new();
    let predecessor = Arc::new(Predecessor::new(START * S));
    let samples = alerts.iter().flat_map(|&(name, instance, state, second)| {
        let labels = |more: &[(&'static str, &str)]| {
            Labels::from_pairs([&[("alertname", name), ("instance", instance)][..], more].concat())
        };
        let ts_ms = (START + second) * 1000;
        let active_s = if state == "ended" { f64::NAN } else { (START - 3600) as f64 };
        [
            (labels(&[(METRIC_NAME, ALERTS_FOR_STATE)]), ts_ms, active_s),
            (labels(&[(METRIC_NAME, ALERTS), (ALERT_STATE, state)]), ts_ms, 1.0),
        ]
    });
    predecessor.set_alerts(samples.collect(), START * S);
    node.set(Faults { lacks_old: true, has_remainder: true, ..Faults::default() });
    let environment =
        Environment { predecessor: Some(predecessor.clone()), ..Environment::clone(&environment) };
    (node, Arc::new(environment), predecessor)
}

#[tokio::test]
async fn an_import_holds_rules_and_continues_the_alerts_of_prometheus_over_a_restart() {
    let (node, environment, predecessor) = importing(&[
        ("Firing", "a", "firing", -10),
        ("Expired", "a", "firing", -600),
        ("Ended", "a", "ended", -10),
        ("Pending", "a", "pending", -10),
    ]);
    let held = ["Firing", "Expired", "Ended"]
        .map(|name| format!("{{alert: {name}, expr: 'max_over_time(up[1d])', for: 30m}}"));
    // The second rule with the name `Firing` must not resolve the alert of the first.
    let rules = held.join(", ")
        + ", {alert: Firing, expr: up > 5}, {alert: Pending, expr: up, for: 62m}, {alert: Average, expr: 'avg_over_time(up[1d]) < 2'}";
    let group = &mut evaluator(&environment, "g", &rules);
    node.run(&mut [group], 15, 300, Some(1.0)).await;
    let group = &mut evaluator(&environment, "g", &rules);
    node.run(&mut [group], 315, 900, Some(1.0)).await;
    assert_eq!(node.changes(), ["15 Firing firing", "120 Pending firing"]);
    assert!(
        environment
            .registry
            .render()
            .contains("evaluation_failures_total{user=\"fake\",rule_group=\"ns;g\"} 0")
    );

    node.set(Faults::default());
    predecessor.end_import();
    node.run(&mut [group], 915, 1200, Some(9000.0)).await;
    assert_eq!(node.changes()[2..], ["915 Expired firing"]);
}

#[tokio::test]
async fn rules_that_a_failed_import_leaves_frozen_are_an_alert() {
    let (node, environment, predecessor) = importing(&[]);
    let group = &mut evaluator(&environment, "g", "{alert: Absent, expr: 'absent_over_time(up[1d])'}");
    node.run(&mut [group], 15, 600, None).await;
    predecessor.end_import();
    node.run(&mut [group], 615, 1200, None).await;
    assert!(matches!(&node.changes()[..], [change] if change.starts_with("915 ")), "{:?}", node.changes());
}
