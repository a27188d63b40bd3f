use super::*;
use crate::alert::{AlertMessage, annotation_set};
use crate::expression::{Ambiguous, Expression};
use crate::file::parse_group;
use crate::group::{GroupDefaults, GroupKey, Origin};
use alert_state::{AlertId, PostedAlert};
use base::ByteBudget;
use base::budget::Refusal;
use base::unit::{HOUR_NS, MINUTE_NS};
use limits::{Limits, TenantLimits};
use model::memory_store::MemoryStore;
use model::{BatchBuilder, PerSignal, RowRef, Select, Signal, Tenant};
use parking_lot::Mutex;
use std::collections::BTreeMap;

pub(super) const S: i64 = 1_000_000_000;
/// Begin of all tests, Unix seconds.
pub(super) const START: i64 = 1_700_000_000;

/// The messages of rules, and the states of their groups as a holder has them.
#[derive(Default)]
pub(super) struct Inbox(pub Mutex<Vec<AlertMessage>>, pub Mutex<BTreeMap<String, GroupState>>);

impl AlertSink for Inbox {
    fn send(&self, _: &Tenant, messages: Vec<AlertMessage>, state: Option<GroupState>) {
        if let Some(mut state) = state {
            let texts = BTreeMap::from_iter(
                messages.iter().map(|message| (AlertId::of(&message.texts.labels), &message.texts)),
            );
            for (id, record) in state.rules.values_mut().flat_map(|rule| &mut rule.alerts) {
                record.message = texts.get(id).map(|texts| {
                    let labels = texts.labels.clone();
                    let annotations = annotation_set(texts.annotations.iter());
                    Arc::new(PostedAlert { labels, annotations, ..PostedAlert::default() })
                });
            }
            self.1.lock().entry(state.header.key.clone()).or_default().merge(state);
        }
        self.0.lock().extend(messages);
    }

    fn recall<'a>(&'a self, group: &'a GroupKey, _: Vec<String>) -> BoxFuture<'a, (GroupState, bool)> {
        Box::pin(async { (self.1.lock().get(&group.encode()).cloned().unwrap_or_default(), true) })
    }
}

pub(super) struct Fixture {
    pub store: MemoryStore,
    pub inbox: Arc<Inbox>,
    pub environment: Arc<Environment>,
}

impl Fixture {
    pub fn new() -> Self {
        Self::over(MemoryStore::new())
    }

    /// A server that starts on the same data at `second`.
    pub fn restarted(&self, second: i64) -> Self {
        let next = Self::over(self.store.clone());
        next.inbox.1.lock().clone_from(&self.inbox.1.lock());
        next.environment.clock.advance(second * S);
        next.environment.stops.note_running(true, (START + second) * S);
        next
    }

    fn over(store: MemoryStore) -> Self {
        Self::with_memory(store, ByteBudget::unbounded("server's query"))
    }

    /// A server whose queries share `memory`.
    fn with_memory(store: MemoryStore, memory: ByteBudget) -> Self {
        Self::with_limits(store, memory, Limits::default().fixed())
    }

    fn with_limits(store: MemoryStore, memory: ByteBudget, limits: TenantLimits) -> Self {
        Self::with_quotas(store, memory, limits, Quotas::default())
    }

    /// A server on which the objects of all tenants may take `object_bytes`.
    pub fn limited(limits: Limits, object_bytes: u64) -> Self {
        let quotas = Quotas::new(limits.clone().fixed(), object_bytes, Clock::System, Registry::default());
        Self::with_quotas(MemoryStore::new(), ByteBudget::unbounded("server's query"), limits.fixed(), quotas)
    }

    fn with_quotas(store: MemoryStore, memory: ByteBudget, limits: TenantLimits, quotas: Quotas) -> Self {
        let pool = Pool::new(1).unwrap();
        let clock = Clock::manual(START * S);
        let inbox = Arc::<Inbox>::default();
        let select: Arc<MemoryStore> = Arc::new(store.clone());
        let stores = PerSignal::new(|_| -> Arc<dyn Select> { select.clone() });
        let environment = Environment {
            engines: Engines::new(stores, limits, pool.clone(), clock.clone()).with_memory(memory),
            append: select.clone(),
            logs: Some(select),
            sink: inbox.clone(),
            external: Arc::new(External { url: "http://trefoil".to_owned(), ..External::default() }),
            pool,
            clock,
            shares: crate::shares::Shares::new(1),
            quotas,
            resend_ns: MINUTE_NS,
            outage_tolerance_ns: HOUR_NS,
            predecessor: None,
            registry: Registry::default(),
            evidence: 2,
            analysis: None,
            stops: Stops::default(),
        };
        Self { store, inbox, environment: Arc::new(environment) }
    }

    pub fn evaluator(&self, group: &str, previous: Option<GroupEvaluator>) -> GroupEvaluator {
        let key = GroupKey {
            tenant: Tenant::single(),
            origin: Origin::File,
            namespace: "ns".to_owned(),
            name: "g".to_owned(),
        };
        let group = Group::new(key, parse_group(group).unwrap(), GroupDefaults::every(15 * S)).unwrap();
        GroupEvaluator::new(self.environment.clone(), Arc::new(group), previous)
    }

    /// Writes a sample of `up{instance=…}`.
    pub async fn push(&self, instance: &str, second: i64, value: f64) {
        let mut recorder = Recorder::new(Arc::new(self.store.clone()), Tenant::single());
        let labels = Labels::from_pairs([("__name__", "up"), ("instance", instance)]);
        recorder.add(labels, (START + second) * S, &value.into());
        recorder.flush(0).await.unwrap();
    }

    /// Result of a PromQL query, as text.
    pub async fn query(&self, query: &str, second: i64) -> String {
        let scope = Scope { tenants: vec![Tenant::single()], window_ns: S };
        let expression = Expression::parse(query, Ambiguous::LogQl).unwrap();
        let samples =
            self.environment.engines.instant(&scope, &expression, (START + second) * S).await.unwrap();
        let texts =
            samples.iter().map(|sample| format!("{} {}", sample.labels, sample.value.float().unwrap()));
        texts.collect::<Vec<_>>().join("\n")
    }
}

/// Gives `evaluator` its turn in a process that has been running since its previous one.
pub(super) async fn turn(evaluator: &mut GroupEvaluator, second: i64) -> GroupStatus {
    let Environment { clock, stops, .. } = &*evaluator.environment.clone();
    let ts_ns = (START + second) * S;
    while clock.now_ns() < ts_ns {
        clock.advance(S);
        stops.note_running(true, clock.now_ns());
    }
    evaluator.run_turn(Schedule::new(&evaluator.group, 15 * S), ts_ns, ts_ns).await;
    evaluator.group.status()
}

pub(super) async fn evaluate(evaluator: &mut GroupEvaluator, second: i64) -> GroupStatus {
    evaluator.evaluate((START + second) * S).await;
    evaluator.group.status()
}

#[tokio::test]
async fn later_rules_read_the_results_of_earlier_ones() {
    let fixture = Fixture::new();
    fixture.push("a", 0, 2.0).await;
    let group = "name: g\nlabels: {team: x}\nrules:\n- {record: 'up:twice', expr: up * 2}\n\
        - {record: 'up:more', expr: 'up:twice + 1', labels: {instance: ''}}\n";
    let mut evaluator = fixture.evaluator(group, None);
    let status = evaluate(&mut evaluator, 1).await;
    assert!(status.rules.iter().all(|rule| rule.health() == "ok"), "{status:?}");
    assert_eq!(fixture.query("up:more", 2).await, "{__name__=\"up:more\", team=\"x\"} 5");
    assert_eq!(fixture.query(GROUP_EVALUATION, 2).await.rsplit(' ').next(), Some("1700000001"));
}

#[tokio::test]
async fn series_end_with_their_source_and_with_their_rule() {
    let fixture = Fixture::new();
    fixture.push("a", 0, 1.0).await;
    let mut evaluator =
        fixture.evaluator("{name: g, rules: [{record: r, expr: up > 0}, {record: s, expr: '1'}]}", None);
    evaluate(&mut evaluator, 1).await;
    assert!(fixture.query("r", 2).await.ends_with(" 1"));
    fixture.push("a", 15, 0.0).await;
    evaluate(&mut evaluator, 16).await;
    assert_eq!(fixture.query("r", 17).await, "");
    assert!(fixture.query("s", 17).await.ends_with(" 1"));
    fixture.environment.clock.advance(20 * S);
    let evaluator = fixture.evaluator("{name: g, rules: [{record: r, expr: up > 0}]}", Some(evaluator));
    evaluator.end().await;
    assert_eq!(fixture.query("s", 21).await, "");
}

#[tokio::test]
async fn wrong_results_are_errors_of_the_rule() {
    let fixture = Fixture::new();
    fixture.push("a", 0, 1.0).await;
    fixture.push("b", 0, 1.0).await;
    let group = "name: g\nlimit: 1\nrules:\n- {record: r, expr: up, labels: {instance: x}}\n- {record: s, expr: up}\n\
        - {alert: A, expr: up}\n- {record: t, expr: sum(up)}\n";
    let status = evaluate(&mut fixture.evaluator(group, None), 1).await;
    let errors: Vec<_> = status.rules.iter().map(|rule| rule.error.clone().unwrap_or_default()).collect();
    assert!(errors[0].contains("same labelset"), "{errors:?}");
    assert_eq!(errors[1..], ["exceeded limit of 1 with 2 series", "exceeded limit of 1 with 2 alerts", ""]);
}

const ALERT: &str = "name: g\nrules:\n- alert: Down\n  expr: up == 0\n  for: 30s\n  labels: {severity: page}\n  \
    annotations: {summary: '{{ $labels.instance }} of {{ with query \"count(up)\" }}{{ . | first | value }}{{ end }}'}\n";

#[tokio::test]
async fn alerts_are_recorded_and_sent() {
    let fixture = Fixture::new();
    fixture.push("a", 0, 0.0).await;
    let mut evaluator = fixture.evaluator(ALERT, None);
    let status = evaluate(&mut evaluator, 1).await;
    assert_eq!(status.rules[0].alerts[0].texts.annotations[0].1, "a of 1");
    let alert = |state: &str, name: &str| {
        let state = if state.is_empty() { String::new() } else { format!(", alertstate=\"{state}\"") };
        format!("{{__name__=\"{name}\", alertname=\"Down\"{state}, instance=\"a\", severity=\"page\"}}")
    };
    assert_eq!(fixture.query("ALERTS", 2).await, format!("{} 1", alert("pending", "ALERTS")));
    evaluate(&mut evaluator, 31).await;
    assert_eq!(fixture.query("ALERTS", 32).await, format!("{} 1", alert("firing", "ALERTS")));
    let since = format!("{} 1700000001", alert("", "ALERTS_FOR_STATE"));
    assert_eq!(fixture.query("ALERTS_FOR_STATE", 32).await, since);
    let messages = std::mem::take(&mut *fixture.inbox.0.lock());
    assert_eq!(messages.len(), 1);
    assert_eq!(messages[0].starts_ns, (START + 31) * S);
    assert_eq!(messages[0].generator_url, "http://trefoil/graph?g0.expr=up+%3D%3D+0&g0.tab=1");
}

#[tokio::test]
async fn the_alerts_of_a_paused_rule_end() {
    let fixture = Fixture::new();
    fixture.push("a", 0, 0.0).await;
    let group = "{name: g, rules: [{alert: Down, expr: up == 0, keep_firing_for: 1h, annotations: {}}]}";
    let mut evaluator = fixture.evaluator(group, None);
    evaluate(&mut evaluator, 1).await;
    assert_eq!(fixture.inbox.0.lock().len(), 1);
    let paused = group.replace("annotations: {}", "annotations: {trefoil_paused: 'true'}");
    let mut evaluator = fixture.evaluator(&paused, Some(evaluator));
    let status = evaluate(&mut evaluator, 16).await;
    assert!(status.rules[0].alerts.is_empty(), "{status:?}");
    let messages = std::mem::take(&mut *fixture.inbox.0.lock());
    assert_eq!(messages.last().map(|message| message.ends_ns), Some((START + 16) * S));
    let mut evaluator = fixture.evaluator(group, Some(evaluator));
    assert_eq!(evaluate(&mut evaluator, 31).await.rules[0].alerts.len(), 1);
}

/// A server at second 31, on which the alert about `a` has just fired, and that about `b` is pending.
async fn with_firing_alert() -> Fixture {
    let fixture = Fixture::new();
    fixture.push("a", 0, 0.0).await;
    fixture.push("b", 16, 0.0).await;
    let mut evaluator = fixture.evaluator(ALERT, None);
    for second in [1, 16, 31] {
        evaluate(&mut evaluator, second).await;
    }
    fixture
}

/// An earlier release leaves no state.
#[tokio::test]
async fn a_restart_or_an_upgrade_resets_no_alert_even_if_for_has_become_longer() {
    for (has_state, hold) in [(true, "30s"), (true, "1h"), (false, "30s"), (false, "1h")] {
        let after = with_firing_alert().await.restarted(40);
        after.inbox.1.lock().retain(|_, _| has_state);
        after.push("a", 40, 0.0).await;
        after.push("b", 40, 0.0).await;
        let status = turn(&mut after.evaluator(&ALERT.replace("30s", hold), None), 41).await;
        let states =
            status.rules[0].alerts.iter().map(|alert| (alert.state.name(), alert.active_ns / S - START));
        assert_eq!(states.collect::<Vec<_>>(), [("firing", 1), ("pending", 16)]);
        assert_eq!(after.inbox.0.lock()[0].starts_ns, (START + 31) * S);
    }
}

#[tokio::test]
async fn a_group_neither_takes_nor_ends_the_alert_of_its_namesake() {
    for has_state in [true, false] {
        let after = with_firing_alert().await.restarted(40);
        after.inbox.1.lock().retain(|_, _| has_state);
        let own = after.evaluator(&ALERT.replace("up == 0", "other == 0"), None).group.clone();
        let key = GroupKey { name: "other".to_owned(), ..own.key.clone() };
        let group = Group::new(key, own.definition.clone(), GroupDefaults::every(15 * S)).unwrap();
        turn(&mut GroupEvaluator::new(after.environment.clone(), Arc::new(group), None), 41).await;
        assert_eq!(*after.inbox.0.lock(), []);
    }
}

#[tokio::test]
async fn a_changed_group_lists_the_results_of_its_unchanged_rules_at_once() {
    let fixture = Fixture::new();
    let down = "{alert: Down, expr: vector(1)}";
    let mut old = fixture.evaluator(&format!("{{name: g, rules: [{down}]}}"), None);
    let old_status = evaluate(&mut old, 1).await;
    let changed = format!("{{name: g, rules: [{{alert: New, expr: up}}, {down}]}}");
    let summary = |status: &GroupStatus| -> Vec<_> {
        status.rules.iter().map(|rule| (rule.health(), rule.alerts.len())).collect()
    };
    let expected = [("unknown", 0), ("ok", 1)];

    let new = fixture.evaluator(&changed, None).group.clone();
    assert_eq!(summary(&new.align_status(Arc::new(old_status))), expected, "results of another ruler");
    let environment = Arc::into_inner(Fixture::new().environment).unwrap();
    let ruler = crate::Ruler::new(environment, GroupDefaults::every(15 * S));
    ruler.set_group(old.group.clone());
    ruler.set_group(new.clone());
    assert_eq!(summary(&new.status()), expected, "before the new task runs");
    ruler.shutdown();
    assert_eq!(summary(&fixture.evaluator(&changed, Some(old)).group.status()), expected);
}

#[tokio::test]
async fn rules_can_wait_for_late_data() {
    let delayed = Limits { ruler_evaluation_delay_duration: base::unit::Period(30 * S), ..Limits::default() };
    let memory = ByteBudget::unbounded("server's query");
    let fixture = Fixture::with_limits(MemoryStore::new(), memory, delayed.fixed());
    fixture.push("a", 0, 1.0).await;
    fixture.push("a", 20, 2.0).await;
    let own = "{name: g, query_offset: 0s, rules: [{record: r, expr: up}]}";
    let of_tenant = "{name: g, rules: [{record: s, expr: up}]}";
    for group in [own, of_tenant] {
        evaluate(&mut fixture.evaluator(group, None), 31).await;
    }
    assert!(fixture.query("r", 32).await.ends_with(" 2"));
    assert!(fixture.query("s", 32).await.ends_with(" 1"));
}

#[tokio::test]
async fn a_tenant_can_have_rules_that_are_not_evaluated() {
    let is_enabled = Arc::new(std::sync::atomic::AtomicBool::new(true));
    let shared = is_enabled.clone();
    let limits: TenantLimits = Arc::new(move |_| {
        let is_enabled = shared.load(std::sync::atomic::Ordering::Relaxed);
        Arc::new(Limits {
            ruler_recording_rules_evaluation_enabled: is_enabled,
            ruler_alerting_rules_evaluation_enabled: is_enabled,
            ..Limits::default()
        })
    });
    let fixture = Fixture::with_limits(MemoryStore::new(), ByteBudget::unbounded("server's query"), limits);
    fixture.push("a", 0, 0.0).await;
    let group = "name: g\nrules:\n- {record: r, expr: up + 1}\n- {alert: A, expr: up == 0}\n";
    let mut evaluator = fixture.evaluator(group, None);
    evaluate(&mut evaluator, 1).await;
    assert!(fixture.query("r", 2).await.ends_with(" 1"));
    is_enabled.store(false, std::sync::atomic::Ordering::Relaxed);
    let status = evaluate(&mut evaluator, 16).await;
    assert!(status.rules.iter().all(|rule| rule.error.is_none() && rule.alerts.is_empty()), "{status:?}");
    assert_eq!(fixture.query("r", 17).await, "");
    let ends: Vec<_> = fixture.inbox.0.lock().iter().map(|message| message.ends_ns / S - START).collect();
    assert_eq!(ends, [1 + 240, 16], "the alert is resolved");
}

#[tokio::test]
async fn an_alert_that_ended_during_a_gap_is_resolved_once_when_its_data_is_back() {
    for start in [60, 8 * 3600] {
        let after = with_firing_alert().await.restarted(start);
        let mut evaluator = after.evaluator(ALERT, None);
        turn(&mut evaluator, start + 1).await;
        after.push("a", start + 10, 1.0).await;
        after.push("b", start + 10, 1.0).await;
        turn(&mut evaluator, start + 16).await;
        let messages = std::mem::take(&mut *after.inbox.0.lock());
        let ends: Vec<_> = messages.iter().map(|message| message.ends_ns / S - START - start).collect();
        assert_eq!(ends, [1 + 240, 16], "first it goes on, because data is missing");
        assert_eq!(messages[1].texts.annotations[0].1, "a of 2");
        assert_eq!(after.query("ALERTS{instance='a'}", start + 17).await, "");
        let later = after.restarted(start + 30);
        turn(&mut later.evaluator(ALERT, None), start + 31).await;
        assert_eq!(*later.inbox.0.lock(), []);
    }
}

#[tokio::test]
async fn an_outage_counts_for_no_alert_unless_its_data_come_later() {
    for (delivered, expected) in [(false, 131), (true, 1)] {
        let before = Fixture::new();
        before.push("a", 0, 0.0).await;
        let group = ALERT.replace("30s", "1h");
        let mut evaluator = before.evaluator(&group, None);
        for second in [1, 16] {
            evaluate(&mut evaluator, second).await;
        }
        let after = before.restarted(160);
        let mut evaluator = after.evaluator(&group, None);
        after.push("a", 160, 0.0).await;
        turn(&mut evaluator, 161).await;
        evaluator.add_missed((START + 31) * S, (START + 146) * S, 0);
        if delivered {
            after.push("a", 60, 0.0).await;
        }
        evaluator.make_up_missed((START + 161) * S).await;
        let status = evaluate(&mut evaluator, 176).await;
        assert_eq!(status.rules[0].alerts[0].active_ns / S - START, expected, "{delivered}");
    }
}

#[tokio::test]
async fn missed_evaluations_are_made_up_for() {
    let fixture = Fixture::new();
    for second in [0, 15, 30, 45, 60] {
        fixture.push("a", second, if second < 30 { 1.0 } else { 0.0 }).await;
    }
    let group = format!("{ALERT}- {{record: r, expr: up + 1}}\n- {{record: s, expr: r + 1}}\n");
    let mut evaluator = fixture.evaluator(&group, None);
    evaluator.add_missed((START + 15) * S, (START + 45) * S, (START + 70) * S);
    let status = evaluate(&mut evaluator, 60).await;
    assert_eq!(status.rules[0].alerts[0].state.name(), "pending");
    evaluator.make_up_missed((START + 69) * S).await;
    assert_eq!(fixture.query("s", 45).await, "", "senders have not delivered everything yet");
    evaluator.make_up_missed((START + 70) * S).await;
    assert!(fixture.query("s", 15).await.ends_with(" 3"));
    assert!(fixture.query("s", 45).await.ends_with(" 2"));
    let status = evaluate(&mut evaluator, 75).await;
    let alert = &status.rules[0].alerts[0];
    assert_eq!((alert.state.name(), alert.active_ns / S - START), ("firing", 30));
}

#[tokio::test]
async fn log_lines_can_be_counted() {
    let fixture = Fixture::new();
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, 0);
    let line = |second: i64| RowRef {
        ts_ns: (START + second) * S,
        body: b"level=error",
        metadata: model::LabelsRef::EMPTY,
    };
    batch.add_rows(Labels::from_pairs([("app", "shop")]).as_ref(), [line(0), line(1)]);
    fixture.store.append(batch.build()).await.unwrap();
    let group = "{name: g, rules: [{record: 'errors:count', expr: 'sum by (app) (count_over_time({app=\"shop\"} |= \"error\" [1m]))'}]}";
    let status = evaluate(&mut fixture.evaluator(group, None), 10).await;
    assert_eq!(status.rules[0].error, None);
    assert_eq!(fixture.query("errors:count", 10).await, "{__name__=\"errors:count\", app=\"shop\"} 2");
}

#[tokio::test]
async fn rules_wait_for_memory_that_other_queries_use() {
    let busy = Refusal { kind: ErrorKind::Unavailable, advice: "" };
    let memory = ByteBudget::with_refusal("server's query", 1 << 20, busy);
    let fixture = Fixture::with_memory(MemoryStore::new(), memory.clone());
    fixture.push("a", 0, 1.0).await;
    let mut evaluator = fixture.evaluator("{name: g, rules: [{record: r, expr: up * 2}]}", None);
    let others = memory.lease(1 << 20).unwrap();
    let status = evaluate(&mut evaluator, 1).await;
    let error = status.rules[0].error.clone().unwrap();
    assert!(error.starts_with("server's query memory limit exceeded"), "{error}");
    drop(others);
    assert_eq!(evaluate(&mut evaluator, 16).await.rules[0].error, None);
    assert_eq!(fixture.query("r", 15).await, "");
    evaluator.make_up_missed((START + 16) * S).await;
    assert!(fixture.query("r", 1).await.ends_with(" 2"));
    assert_eq!(memory.used_bytes(), 0);
}

#[tokio::test]
async fn alerts_have_a_history() {
    let fixture = Fixture::new();
    fixture.push("a", 0, 0.0).await;
    let mut evaluator = fixture.evaluator(ALERT, None);
    for second in [1, 16, 31, 46] {
        evaluate(&mut evaluator, second).await;
    }
    fixture.push("a", 50, 1.0).await;
    evaluate(&mut evaluator, 61).await;
    let count = async |filter: &str| {
        let query = format!("sum(count_over_time({{job=\"trefoil/alerts\"}} | json | {filter} [5m]))");
        fixture.query(&query, 90).await
    };
    assert_eq!(
        count("state=\"firing\", labels_instance=\"a\", annotations_summary=\"a of 1\"").await,
        "{} 1"
    );
    assert_eq!(count("state=\"resolved\"").await, "{} 1");
}

#[tokio::test]
async fn the_ruler_names_the_labels_in_the_policies_of_its_groups() {
    let fixture = Fixture::new();
    let ruler = crate::Ruler::new(Environment::clone(&fixture.environment), GroupDefaults::every(HOUR_NS));
    let group = fixture.evaluator(ALERT, None).group;
    let Group { key, definition, .. } = &*group;
    let policy = label_access::Policy::new(&[r#"{team="shop"}"#.to_owned()], Default::default()).unwrap();
    let owner = Some(crate::owner::Owner { name: "revoked".to_owned(), policy });
    ruler.set_groups(|_| true, vec![(key.clone(), crate::file::RuleGroup { owner, ..definition.clone() })]);
    assert_eq!(ruler.policy_labels(), [(Tenant::single(), "team".to_owned())].into());
}
