use crate::alert::AlertMessage;
use crate::evaluator::GroupEvaluator;
use crate::evaluator::tests::Fixture;
use crate::recorder::Recorder;
use crate::schedule::Schedule;
use base::unit::MINUTE_NS;
use limits::Limits;
use model::{Labels, Tenant};
use std::sync::Arc;

const GROUP: &str = "{name: g, rules: [{alert: Full, expr: queue_len > 1000}]}";

/// Time of the release, which is minute 0.
const RELEASE_NS: i64 = 29_000_000 * MINUTE_NS;

/// A service that sends `queue_len` until the release, and the metric `successor` after it.
async fn with_successor(fixture: Fixture, successor: &str) -> Fixture {
    let mut recorder = Recorder::new(Arc::new(fixture.store.clone()), Tenant::single());
    for minute in -1500..60 {
        let name = if minute < 0 { "queue_len" } else { successor };
        let labels = Labels::from_pairs([("__name__", name), ("job", "cart")]);
        recorder.add(labels, RELEASE_NS + minute * MINUTE_NS, &1.0.into());
    }
    recorder.flush(0).await.unwrap();
    fixture
}

async fn with_renaming(fixture: Fixture) -> Fixture {
    with_successor(fixture, "queue_length").await
}

/// Gives the group its turn at `minute` after the release, waits for its check, and returns the messages.
async fn turn(fixture: &Fixture, evaluator: &mut GroupEvaluator, minute: i64) -> Vec<AlertMessage> {
    let clock = &fixture.environment.clock;
    let ts_ns = RELEASE_NS + minute * MINUTE_NS;
    clock.advance(ts_ns - clock.now_ns());
    let schedule = Schedule::new(&evaluator.group, evaluator.interval_ns);
    evaluator.run_turn(schedule, ts_ns, ts_ns).await;
    while evaluator.blind.running.is_some() {
        evaluator.check_blind_rules(ts_ns).await;
    }
    std::mem::take(&mut *fixture.inbox.0.lock())
}

#[tokio::test]
async fn the_alert_fires_across_a_restart_until_the_rule_is_corrected() {
    let fixture = with_renaming(Fixture::new()).await;
    let mut evaluator = fixture.evaluator(GROUP, None);
    assert!(turn(&fixture, &mut evaluator, 0).await.is_empty());
    let firing = turn(&fixture, &mut evaluator, 4).await;
    assert_eq!(firing.len(), 1);
    assert!(firing[0].ends_ns > RELEASE_NS + 4 * MINUTE_NS);
    let texts = &firing[0].texts;
    assert_eq!((texts.labels.get("alertname"), texts.labels.get("rule")), (Some("RuleBlind"), Some("Full")));
    let summary = evaluator.group.status().rules[0].blind[0].summary.clone();
    assert!(summary.ends_with("queue_length began in the same minute."), "{summary}");
    assert_eq!(texts.annotations[0].1, summary);

    let mut evaluator = fixture.evaluator(GROUP, None);
    assert_eq!(turn(&fixture, &mut evaluator, 5).await[0].texts.labels, texts.labels);

    let mut evaluator = fixture.evaluator(&GROUP.replace("queue_len", "queue_length"), Some(evaluator));
    assert_eq!(turn(&fixture, &mut evaluator, 6).await[0].ends_ns, RELEASE_NS + 6 * MINUTE_NS);
    assert!(evaluator.group.status().rules[0].blind.is_empty());
}

#[tokio::test]
async fn the_checks_can_be_turned_off() {
    let limits = Limits { ruler_blind_rule_detection_enabled: false, ..Limits::default() };
    let fixture = with_renaming(Fixture::limited(limits, 1 << 30)).await;
    assert!(turn(&fixture, &mut fixture.evaluator(GROUP, None), 4).await.is_empty());
}

#[tokio::test]
async fn without_a_new_name_a_rule_is_shown_and_notifies_only_on_request() {
    let fixture = with_successor(Fixture::new(), "threads").await;
    let asking = GROUP.replace("1000", "1000, annotations: {trefoil_notify_if_blind: 'true'}");
    for (group, messages) in [(GROUP, 0), (&asking, 1)] {
        let mut evaluator = fixture.evaluator(group, None);
        assert_eq!(turn(&fixture, &mut evaluator, 30).await.len(), messages, "{group}");
        assert_eq!(evaluator.group.status().rules[0].blind.len(), 1, "{group}");
    }
}
