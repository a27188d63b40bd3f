use crate::alert::AlertMessage;
use crate::blind::tests::{RELEASE_NS, write};
use crate::evaluator::GroupEvaluator;
use crate::evaluator::tests::Fixture;
use crate::schedule::Schedule;
use base::unit::MINUTE_NS;
use model::Limits;

const GROUP: &str = "{name: g, rules: [{alert: Full, expr: queue_len > 1000}]}";

async fn with_renaming(fixture: Fixture) -> Fixture {
    write(&fixture.store, r#"queue_len{job="cart"}"#, -1500..0).await;
    write(&fixture.store, r#"queue_length{job="cart"}"#, 0..60).await;
    fixture
}

/// Gives the group its turn at `minute` after the release, waits for its check, and returns the messages.
async fn turn(fixture: &Fixture, evaluator: &mut GroupEvaluator, minute: i64) -> Vec<AlertMessage> {
    let (clock, ts_ns) = (&fixture.environment.clock, RELEASE_NS + minute * MINUTE_NS);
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
