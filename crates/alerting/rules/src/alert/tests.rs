use super::*;

const S: i64 = 1_000_000_000;

fn texts(instance: &str) -> AlertTexts {
    AlertTexts { labels: Labels::from_pairs([("instance", instance)]), annotations: [].into() }
}

/// State of each alert after an evaluation that found `instances`.
fn evaluate(tracker: &mut AlertTracker, second: i64, timing: AlertTiming, instances: &[&str]) -> String {
    let found = instances.iter().map(|instance| (texts(instance), 1.0)).collect();
    tracker.update(second * S, timing, found).unwrap();
    let state = |alert: &Alert| {
        let instance = alert.texts.labels.get("instance").unwrap().to_owned();
        format!("{instance} {} since {}", alert.state.name(), alert.active_ns / S)
    };
    tracker.active().map(state).collect::<Vec<_>>().join(", ")
}

fn messages(tracker: &mut AlertTracker, second: i64) -> Vec<(i64, i64)> {
    let messages = tracker.take_due(
        second * S,
        Resending::new(60 * S, 15 * S, second * S),
        "http://x",
        &Arc::new(Provenance::opaque(policy::Policy::unrestricted())),
    );
    messages.iter().map(|message| (message.starts_ns / S, message.ends_ns / S)).collect()
}

#[test]
fn an_alert_is_pending_then_fires_and_is_resolved() {
    let (mut tracker, timing) = (AlertTracker::default(), AlertTiming { hold_ns: 30 * S, keep_firing_ns: 0 });
    assert_eq!(evaluate(&mut tracker, 0, timing, &["a"]), "a pending since 0");
    assert!(messages(&mut tracker, 0).is_empty());
    assert_eq!(evaluate(&mut tracker, 15, timing, &["a", "b"]), "a pending since 0, b pending since 15");
    assert_eq!(evaluate(&mut tracker, 30, timing, &["a"]), "a firing since 0");
    assert_eq!(messages(&mut tracker, 30), [(30, 30 + 240)]);
    evaluate(&mut tracker, 45, timing, &["a"]);
    assert!(messages(&mut tracker, 45).is_empty(), "it was sent a moment ago");
    evaluate(&mut tracker, 105, timing, &["a"]);
    assert_eq!(messages(&mut tracker, 105), [(30, 105 + 240)], "it is sent again");
    assert_eq!(evaluate(&mut tracker, 120, timing, &[]), "");
    assert_eq!(messages(&mut tracker, 120), [(30, 120)]);
    evaluate(&mut tracker, 240, timing, &[]);
    assert_eq!(messages(&mut tracker, 240), [(30, 120)], "the resolved alert is repeated");
    evaluate(&mut tracker, 120 + 901, timing, &[]);
    assert!(messages(&mut tracker, 120 + 901).is_empty(), "it is forgotten");
}

#[test]
fn an_alert_keeps_firing() {
    let (mut tracker, timing) = (AlertTracker::default(), AlertTiming { hold_ns: 0, keep_firing_ns: 30 * S });
    assert_eq!(evaluate(&mut tracker, 0, timing, &["a"]), "a firing since 0");
    assert_eq!(evaluate(&mut tracker, 15, timing, &[]), "a firing since 0");
    assert_eq!(evaluate(&mut tracker, 30, timing, &["a"]), "a firing since 0");
    assert_eq!(evaluate(&mut tracker, 45, timing, &[]), "a firing since 0");
    assert_eq!(evaluate(&mut tracker, 74, timing, &[]), "a firing since 0");
    assert_eq!(evaluate(&mut tracker, 75, timing, &[]), "");
}

fn firing(instance: &str, active: i64, fired: i64, keep_firing_since: Option<i64>) -> FiringBefore {
    FiringBefore {
        texts: texts(instance),
        value: 1.0,
        active_ns: active * S,
        fired_ns: fired * S,
        keep_firing_since_ns: keep_firing_since.map(|second| second * S),
    }
}

#[test]
fn states_survive_a_restart() {
    let (mut tracker, timing) = (AlertTracker::default(), AlertTiming { hold_ns: 60 * S, keep_firing_ns: 0 });
    // Evaluations every 15 s, the last one at 85.
    let pending = [(texts("b").labels, PendingBefore { active_ns: 70 * S, missed_ns: 100 * S })];
    tracker.restore(pending.into(), vec![firing("a", 0, 60, None)], 1160 * S);
    assert_eq!(
        evaluate(&mut tracker, 1100, timing, &["c"]),
        "a firing since 0, c pending since 1100",
        "nothing is made up"
    );
    assert_eq!(messages(&mut tracker, 1100), [(60, 1100 + 240)]);
    assert_eq!(
        evaluate(&mut tracker, 1115, timing, &["a", "b", "c"]),
        "a firing since 0, b pending since 1085, c pending since 1100",
        "b was pending for 30 s"
    );
    assert_eq!(
        evaluate(&mut tracker, 1130, timing, &["b", "c"]),
        "b pending since 1085, c pending since 1100"
    );
    assert_eq!(messages(&mut tracker, 1130), [(60, 1130)], "a has ended");
    assert!(evaluate(&mut tracker, 1145, timing, &["b", "c"]).starts_with("b firing since 1085"));
    tracker.extend_back(&texts("c").labels, 1099 * S, 1080 * S);
    tracker.extend_back(&texts("c").labels, 1100 * S, 1090 * S);
    assert_eq!(evaluate(&mut tracker, 1150, timing, &["c"]), "c firing since 1090");
}

#[test]
fn an_alert_that_ended_during_an_outage_is_resolved() {
    let (mut tracker, timing) = (AlertTracker::default(), AlertTiming::default());
    tracker.restore(BTreeMap::new(), vec![firing("a", 0, 0, None)], 160 * S);
    for second in [100, 130] {
        assert_eq!(evaluate(&mut tracker, second, timing, &[]), "a firing since 0", "data may be missing");
    }
    assert_eq!(evaluate(&mut tracker, 160, timing, &[]), "");
    assert_eq!(messages(&mut tracker, 160), [(0, 160)]);
}

#[test]
fn an_outage_does_not_count_for_keep_firing_for() {
    let timing = AlertTiming { hold_ns: 0, keep_firing_ns: 60 * S };
    let mut tracker = AlertTracker::default();
    // At the end the expression had not held for 40 s.
    tracker.restore(BTreeMap::new(), vec![firing("a", 0, 0, Some(960))], 1000 * S);
    assert_eq!(evaluate(&mut tracker, 1000, timing, &[]), "a firing since 0");
    assert_eq!(evaluate(&mut tracker, 1019, timing, &[]), "a firing since 0");
    assert_eq!(evaluate(&mut tracker, 1020, timing, &[]), "");
}

#[test]
fn delivered_data_tell_that_a_pending_alert_went_on() {
    let timing = AlertTiming { hold_ns: 600 * S, keep_firing_ns: 0 };
    let before = PendingBefore { active_ns: 70 * S, missed_ns: 100 * S };
    for (held_since, expected) in [(100, 70), (200, 200)] {
        let mut tracker = AlertTracker::default();
        tracker.restore([(texts("a").labels, before)].into(), Vec::new(), 0);
        assert_eq!(evaluate(&mut tracker, 400, timing, &["a"]), "a pending since 370");
        tracker.extend_back(&texts("a").labels, 400 * S, held_since * S);
        let expected = format!("a pending since {expected}");
        assert_eq!(evaluate(&mut tracker, 415, timing, &["a"]), expected);
    }
}

#[test]
fn equal_labels_are_refused() {
    let found = vec![(texts("a"), 1.0), (texts("a"), 2.0)];
    assert!(AlertTracker::default().update(0, AlertTiming::default(), found).is_err());
}
