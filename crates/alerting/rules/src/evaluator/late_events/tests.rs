use crate::alert::AlertState;
use crate::evaluator::tests::{Fixture, S, START};
use crate::evaluator::{Environment, GroupEvaluator};
use crate::schedule::Schedule;
use base::{Clock, Result};
use model::memory_store::MemoryStore;
use model::select::LATE_NS_MIN;
use model::{
    Append as _, BatchBuilder, BoxFuture, Labels, LabelsRef, PerSignal, RowRef, RunStats, RunStream, Select,
    Selection, Signal, Stream, StreamQuery, StreamStats, Tenant,
};
use parking_lot::Mutex;
use proptest::prelude::*;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

const INTERVAL_S: i64 = 15;

/// A store that knows the arrival of each late row exactly, and counts its reads of lines.
struct ArrivalStore {
    store: MemoryStore,
    clock: Clock,
    /// The arrival and the time of each late row.
    late_ns: Mutex<Vec<(i64, i64)>>,
    line_reads: AtomicUsize,
}

impl Select for ArrivalStore {
    fn select(&self, selection: Selection) -> RunStream {
        self.line_reads.fetch_add(usize::from(selection.signal == Signal::Line), Relaxed);
        self.store.select(selection)
    }

    fn streams(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        let Some(within_ns) = query.arrived_within_ns else { return self.store.streams(query) };
        let mut late_ns = self.late_ns.lock().clone();
        late_ns.retain(|(arrived_ns, _)| *arrived_ns >= self.clock.now_ns() - within_ns);
        let runs =
            late_ns.iter().map(|(_, ts_ns)| RunStats { min_ns: *ts_ns, max_ns: *ts_ns, rows: 0, bytes: 0 });
        let stats = StreamStats { stream: Arc::new(Stream::new(shop())), runs: runs.collect() };
        Box::pin(std::future::ready(Ok(vec![stats])))
    }
}

fn shop() -> Labels {
    Labels::from_pairs([("app", "shop")])
}

struct Server {
    fixture: Fixture,
    store: Arc<ArrivalStore>,
    group: String,
    evaluator: GroupEvaluator,
    previous_s: Option<i64>,
}

impl Server {
    /// A server with a rule on the number of panics of each kind in `range_s`.
    fn new(range_s: i64, condition: &str, for_s: i64) -> Self {
        let mut fixture = Fixture::new();
        let store = fixture.store.clone();
        let clock = fixture.environment.clock.clone();
        let store = Arc::new(ArrivalStore { store, clock, late_ns: Mutex::default(), line_reads: 0.into() });
        let engines =
            fixture.environment.engines.with_stores(PerSignal::new(|_| -> Arc<dyn Select> { store.clone() }));
        fixture.environment = Arc::new(Environment { engines, ..Environment::clone(&fixture.environment) });
        let expr = format!(
            "sum by (kind) (count_over_time({{app=\"shop\"}} |= \"panic\" | logfmt [{range_s}s])) {condition}"
        );
        let group = format!("{{name: g, rules: [{{alert: Panic, expr: '{expr}', for: {for_s}s}}]}}");
        Self { evaluator: fixture.evaluator(&group, None), fixture, store, group, previous_s: None }
    }

    fn go_to(&self, second: i64) {
        let clock = &self.fixture.environment.clock;
        clock.advance((START + second) * S - clock.now_ns());
    }

    /// Pushes a line from `second` now.
    async fn push(&self, second: i64, line: &str) {
        let ts_ns = (START + second) * S;
        let now_ns = self.store.clock.now_ns();
        let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, now_ns);
        batch
            .add_rows(shop().as_ref(), [RowRef { ts_ns, body: line.as_bytes(), metadata: LabelsRef::EMPTY }]);
        self.fixture.store.append(batch.build()).await.unwrap();
        self.store.late_ns.lock().extend((now_ns - ts_ns >= LATE_NS_MIN).then_some((now_ns, ts_ns)));
    }

    fn restart(&mut self) {
        (self.evaluator, self.previous_s) = (self.fixture.evaluator(&self.group, None), None);
    }

    /// Evaluates the group at `second`, and returns the kinds that fire.
    async fn firing_at(&mut self, second: i64) -> BTreeSet<String> {
        self.go_to(second);
        let expected_s = self.previous_s.replace(second).map_or(second, |previous_s| previous_s + INTERVAL_S);
        let schedule = Schedule::new(&self.evaluator.group, INTERVAL_S * S);
        self.evaluator.run_turn(schedule, (START + expected_s) * S, (START + second) * S).await;
        let status = self.evaluator.group.status().rules.remove(0);
        assert!(status.error.is_none() || status.frozen_since_ns.is_some(), "{status:?}");
        let firing = status.alerts.iter().filter(|alert| alert.state == AlertState::Firing);
        firing.map(|alert| alert.texts.labels.get("kind").unwrap().to_owned()).collect()
    }
}

/// Pushes a panic of its own kind and a harmless line for each of `events`, which are an arrival and a delay. The server is down during
/// `downtime_s`. Returns how often each kind has begun to fire, and the kinds that fire in the end.
async fn pages(
    mut server: Server,
    events: &[(i64, i64)],
    downtime_s: std::ops::Range<i64>,
) -> (Vec<usize>, usize) {
    let mut counts = vec![0; events.len()];
    let mut before = BTreeSet::new();
    for second in 0..1200 {
        server.go_to(second);
        if second % INTERVAL_S == 0 && !downtime_s.contains(&second) {
            let firing = server.firing_at(second).await;
            firing.difference(&before).for_each(|kind| counts[kind.parse::<usize>().unwrap()] += 1);
            before = firing;
        }
        if downtime_s.contains(&second) {
            server.restart();
        }
        for (kind, (arrival_s, delay_s)) in events.iter().enumerate() {
            if *arrival_s == second {
                server.push(second - delay_s, &format!("msg=panic kind={kind}")).await;
            }
            // The windows of an event that was reported long ago are evaluated again.
            if arrival_s + 400 == second {
                server.push(arrival_s - delay_s, "msg=fine").await;
            }
        }
    }
    (counts, before.len())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn every_event_fires_once_whatever_its_delay(
        (range_s, for_s) in prop::sample::select(vec![(4, 0), (15, 0), (17, 0), (20, 0), (120, 0), (120, 60)]),
        events in prop::collection::vec((1..600_i64, prop_oneof![0..4_i64, 0..200_i64, 0..50_000_i64]), 1..12),
        (stop_s, down_s) in (20..600_i64, prop_oneof![Just(0), 1..200_i64]),
    ) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
        let (counts, left) = runtime.block_on(async {
            pages(Server::new(range_s, "> 0", for_s), &events, stop_s..stop_s + down_s).await
        });
        for (count, (arrival_s, delay_s)) in counts.iter().zip(&events) {
            // A restart forgets which old windows have been reported.
            let may_repeat = down_s > 0 && *delay_s > 30 && *arrival_s < stop_s + down_s;
            prop_assert!(*count == 1 || (*count > 1 && may_repeat), "{counts:?}");
        }
        prop_assert_eq!(left, 0);
    }
}

#[tokio::test]
async fn a_second_late_event_of_a_reported_window_fires_again() {
    let mut server = Server::new(INTERVAL_S, "> 0", 0);
    let mut fired_s = Vec::new();
    for second in (0..300).step_by(INTERVAL_S as usize) {
        fired_s.extend(server.firing_at(second).await.iter().map(|_| second));
        match second {
            15 | 150 => server.push(15, &format!("msg=panic kind=a at={second}")).await,
            210 => server.push(15, "msg=fine").await,
            _ => {}
        }
    }
    assert_eq!(fired_s, [30, 165]);
}

#[tokio::test]
async fn an_alert_that_a_crash_has_kept_from_being_sent_begins_again() {
    let mut server = Server::new(INTERVAL_S, "> 0", 0);
    server.firing_at(0).await;
    server.push(0, "msg=panic kind=a").await;
    let reported = server.fixture.inbox.1.lock().clone();
    assert_eq!(server.firing_at(15).await.len(), 1);
    *server.fixture.inbox.1.lock() = reported;
    server.restart();
    // The stream has been silent since the outage, which freezes the rule.
    server.fixture.environment.stops.note_running(true, (START + 299) * S);
    assert_eq!(server.firing_at(300).await.len(), 1);
    assert!(server.evaluator.group.status().rules[0].frozen_since_ns.is_some());
}

#[tokio::test]
async fn a_short_restart_freezes_no_rule_while_other_nodes_accept_pushes() {
    for (others_since_s, back_s, is_frozen) in [(-100, 15, false), (5, 15, true), (-100, 300, true)] {
        let mut server = Server::new(INTERVAL_S, "> 0", 0);
        server.firing_at(0).await;
        server.push(0, "msg=fine").await;
        server.restart();
        let stops = &server.fixture.environment.stops;
        stops.note_running(true, (START + back_s - 1) * S);
        stops.note_others(Some((START + others_since_s) * S));
        server.firing_at(back_s).await;
        let frozen_since_ns = server.evaluator.group.status().rules[0].frozen_since_ns;
        assert_eq!(
            frozen_since_ns.is_some(),
            is_frozen,
            "others since {others_since_s} s, back at {back_s} s"
        );
    }
}

#[tokio::test]
async fn a_second_crash_loses_no_event_from_before_the_first() {
    let mut server = Server::new(INTERVAL_S, "> 0", 0);
    server.firing_at(0).await;
    server.go_to(5);
    server.push(5, "msg=panic kind=a").await;
    for second in [60, 120] {
        server.fixture.inbox.1.lock().clear();
        server.restart();
        assert_eq!(server.firing_at(second).await.len(), 1, "at {second} s");
    }
}

#[tokio::test]
async fn a_backlog_counts_at_the_times_of_its_lines() {
    for (condition, for_s, expected) in
        [("> 3", 0, vec!["burst"]), ("> 0", 600, vec!["steady"]), ("< 3", 0, vec![])]
    {
        let mut server = Server::new(60, condition, for_s);
        server.firing_at(3600).await;
        for second in (0..1800).step_by(30) {
            server.push(second, "msg=panic kind=steady").await;
        }
        for second in 100..105 {
            server.push(second, "msg=panic kind=burst").await;
        }
        assert_eq!(Vec::from_iter(server.firing_at(3615).await), expected, "{condition}");
    }
}

#[tokio::test]
async fn a_rule_without_late_lines_reads_once_in_each_evaluation() {
    for (range_s, delay_s) in [(INTERVAL_S, 1), (300, 10)] {
        let mut server = Server::new(range_s, "> 0", 0);
        server.firing_at(0).await;
        server.store.line_reads.store(0, Relaxed);
        for second in (1..=10).map(|number| number * INTERVAL_S) {
            server.go_to(second - INTERVAL_S + 1);
            server.push(second - INTERVAL_S + 1 - delay_s, "msg=fine").await;
            server.firing_at(second).await;
        }
        assert_eq!(server.store.line_reads.load(Relaxed), 10, "{range_s}");
    }
}

#[tokio::test]
async fn a_rule_says_that_it_skips_lines_from_earlier_days() {
    let mut server = Server::new(60, "> 0", 0);
    server.firing_at(0).await;
    server.push(-90_000, "msg=panic kind=old").await;
    assert!(server.firing_at(15).await.is_empty());
    let warning = server.evaluator.group.status().rules.remove(0).warning.unwrap();
    assert!(warning.contains("arrived more than 1d late"), "{warning}");
}
