use super::*;

const S: i64 = 1_000_000_000;

fn texts(instance: &str) -> AlertTexts {
    AlertTexts::new(Labels::from_pairs([("instance", instance)]), [].into())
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
        &Arc::new(Provenance::opaque(label_access::Policy::unrestricted())),
    );
    messages.iter().map(|message| (message.starts_ns / S, message.ends_ns / S)).collect()
}

#[test]
fn an_alert_is_pending_then_fires_and_is_resolved() {
    let mut tracker = AlertTracker::default();
    let timing = AlertTiming { hold_ns: 30 * S, keep_firing_ns: 0 };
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
    let mut tracker = AlertTracker::default();
    let timing = AlertTiming { hold_ns: 0, keep_firing_ns: 30 * S };
    assert_eq!(evaluate(&mut tracker, 0, timing, &["a"]), "a firing since 0");
    assert_eq!(evaluate(&mut tracker, 15, timing, &[]), "a firing since 0");
    assert_eq!(evaluate(&mut tracker, 30, timing, &["a"]), "a firing since 0");
    assert_eq!(evaluate(&mut tracker, 45, timing, &[]), "a firing since 0");
    assert_eq!(evaluate(&mut tracker, 74, timing, &[]), "a firing since 0");
    assert_eq!(evaluate(&mut tracker, 75, timing, &[]), "");
}

/// A ruler that takes over the state of `earlier`, and evaluates every 15 seconds.
fn successor(earlier: &AlertTracker) -> AlertTracker {
    let mut state = earlier.state(0);
    for alert in earlier.active() {
        let message = alert_state::PostedAlert { labels: alert.texts.labels.clone(), ..Default::default() };
        state.alerts.get_mut(&AlertId::of(&alert.texts.labels)).unwrap().message = Some(Arc::new(message));
    }
    let pace = Pace { interval_ns: 15 * S, outage_tolerance_ns: 3600 * S };
    let mut tracker = AlertTracker { pace, ..AlertTracker::default() };
    tracker.adopt(state, &Labels::default());
    tracker
}

proptest::proptest! {
    /// Each step has the alerts that are found, the seconds of a gap before it, and whether another ruler takes over in that gap.
    #[test]
    fn gaps_and_restarts_change_no_state(
        steps in proptest::collection::vec((proptest::sample::subsequence(vec!["a", "b"], 0..=2), 0..500_i64, proptest::bool::ANY), 1..30),
        hold_s in 0..50_i64,
        keep_firing_s in 0..50_i64,
    ) {
        let timing = AlertTiming { hold_ns: hold_s * S, keep_firing_ns: keep_firing_s * S };
        let mut steady = AlertTracker::default();
        let mut disturbed = successor(&AlertTracker::default());
        let mut gaps_s = 0;
        let states = |tracker: &AlertTracker| Vec::from_iter(tracker.active().map(|one| (one.texts.labels.clone(), one.state)));
        for (number, (found, gap_s, is_restart)) in (1..).zip(steps) {
            gaps_s += gap_s;
            if is_restart {
                disturbed = successor(&disturbed);
            }
            evaluate(&mut steady, number * 15, timing, &found);
            evaluate(&mut disturbed, number * 15 + gaps_s, timing, &found);
            proptest::prop_assert_eq!(states(&disturbed), states(&steady));
        }
    }
}

#[test]
fn delivered_data_tell_that_a_pending_alert_went_on() {
    let timing = AlertTiming { hold_ns: 600 * S, keep_firing_ns: 0 };
    for (held_since, expected) in [(100, 70), (200, 200)] {
        let mut tracker = AlertTracker::default();
        for second in [70, 85] {
            evaluate(&mut tracker, second, timing, &["a"]);
        }
        tracker = successor(&tracker);
        assert_eq!(evaluate(&mut tracker, 400, timing, &["a"]), "a pending since 370");
        tracker.extend_back(&texts("a").labels, 400 * S, held_since * S);
        let expected = format!("a pending since {expected}");
        assert_eq!(evaluate(&mut tracker, 415, timing, &["a"]), expected);
    }
}

#[test]
fn a_pending_alert_begins_anew_after_a_long_sleep_as_after_a_long_stop() {
    let timing = AlertTiming { hold_ns: 600 * S, keep_firing_ns: 0 };
    for (second, expected) in [(3700, "a pending since 3670"), (3701, "a pending since 3701")] {
        let mut asleep = successor(&AlertTracker::default());
        for second in [70, 85] {
            evaluate(&mut asleep, second, timing, &["a"]);
        }
        for mut tracker in [successor(&asleep), asleep] {
            assert_eq!(evaluate(&mut tracker, second, timing, &["a"]), expected);
        }
    }
}

#[test]
fn equal_labels_are_refused() {
    let found = vec![(texts("a"), 1.0), (texts("a"), 2.0)];
    assert!(AlertTracker::default().update(0, AlertTiming::default(), found).is_err());
}
