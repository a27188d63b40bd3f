//! Limits on the alerts and series of rules.

use super::tests::{Fixture, evaluate};
use super::*;
use crate::alert::AlertMessage;
use crate::expand::TRUNCATED;
use base::unit::ByteSize;
use model::Tenant;

/// An alert for each host that is down, with a summary and a list of all of them.
const LISTS_ALL: &str = r#"{name: g, rules: [{alert: Down, expr: up == 0, annotations: {
    summary: '{{ $labels.instance }} is down',
    others: '{{ range query "up == 0" }}{{ .Labels.instance }} {{ end }}'}}]}"#;

/// Lets `count` hosts be down. Their names have a hundred bytes.
async fn take_down(fixture: &Fixture, count: usize, second: i64) {
    for host in 0..count {
        fixture.push(&format!("{host:0100}"), second, 0.0).await;
    }
}

fn charged_bytes(fixture: &Fixture) -> u64 {
    fixture.environment.quotas.charged_bytes(&Tenant::single(), ObjectKind::RuleAlert)
}

#[tokio::test]
async fn a_long_annotation_is_truncated_and_its_alert_is_sent() {
    let fixture = Fixture::limited(
        Limits { ruler_max_alert_size_bytes: ByteSize(1000), ..Limits::default() },
        u64::MAX,
    );
    take_down(&fixture, 20, 0).await;
    let mut evaluator = fixture.evaluator(LISTS_ALL, None);
    let status = evaluate(&mut evaluator, 1).await;
    let warning = "the annotations of 20 alerts are truncated: an alert may have 1000 bytes; shorten them, \
                   or raise ruler_max_alert_size_bytes";
    assert_eq!((status.rules[0].health(), status.rules[0].warning.as_deref()), ("ok", Some(warning)));
    let messages = fixture.inbox.0.lock().clone();
    assert_eq!(messages.len(), 20);
    for AlertMessage { texts, .. } in &messages {
        let [(_, others), (_, summary)] = &*texts.annotations else { panic!("{texts:?}") };
        assert!(others.ends_with(TRUNCATED) && summary.ends_with(" is down"), "{texts:?}");
        assert_eq!(texts.labels.bytes().len() + "otherssummary".len() + others.len() + summary.len(), 1000);
    }
    assert!((40_000..100_000).contains(&charged_bytes(&fixture)), "{}", charged_bytes(&fixture));
    drop(evaluator);
    assert_eq!(charged_bytes(&fixture), 0);
}

#[tokio::test]
async fn annotations_give_way_to_alerts_when_memory_is_short() {
    let fixture = Fixture::limited(Limits::default(), 2 << 20);
    take_down(&fixture, 100, 0).await;
    let mut evaluator = fixture.evaluator(LISTS_ALL, None);
    for second in [1, 16] {
        let status = evaluate(&mut evaluator, second).await.rules.remove(0);
        assert_eq!((status.health(), status.alerts.len()), ("ok", 100));
        assert!(status.warning.unwrap().contains("raise trefoil.object_memory"));
        assert!(status.alerts.iter().all(|alert| alert.texts.annotations[1].1.ends_with(" is down")));
        assert!(charged_bytes(&fixture) < 650_000);
    }
}

#[tokio::test]
async fn an_evaluation_beyond_a_limit_leaves_the_alerts_as_they_were() {
    for (limits, object_bytes, setting) in [
        (Limits { ruler_max_alerts_count: 10, ..Limits::default() }, u64::MAX, "ruler_max_alerts_count"),
        (
            Limits { ruler_max_rule_evaluation_results: 10, ..Limits::default() },
            u64::MAX,
            "ruler_max_rule_evaluation_results",
        ),
        (Limits::default(), 40_000, "trefoil.object_memory"),
    ] {
        let fixture = Fixture::limited(limits, object_bytes);
        take_down(&fixture, 10, 0).await;
        let mut evaluator = fixture.evaluator("{name: g, rules: [{alert: Down, expr: up == 0}]}", None);
        let before = evaluate(&mut evaluator, 1).await.rules.remove(0);
        assert_eq!((before.error, before.alerts.len()), (None, 10));
        assert_eq!(evaluate(&mut evaluator, 2).await.rules[0].error, None, "the same alerts fit again");
        take_down(&fixture, 30, 10).await;
        let after = evaluate(&mut evaluator, 16).await.rules.remove(0);
        assert!(after.error.as_ref().is_some_and(|error| error.contains(setting)), "{:?}", after.error);
        assert!(
            after.alerts.iter().map(|alert| &alert.texts).eq(before.alerts.iter().map(|alert| &alert.texts))
        );
        assert_eq!(evaluator.share.alerts.load(std::sync::atomic::Ordering::Relaxed), 10);
    }
}

#[tokio::test]
async fn alerts_with_changing_labels_neither_pile_up_nor_get_stuck() {
    let fixture = Fixture::limited(Limits::default(), 40_000);
    let mut evaluator =
        fixture.evaluator("{name: g, rules: [{alert: A, expr: time(), labels: {at: '{{ $value }}'}}]}", None);
    let mut failures = 0;
    for second in 0..100 {
        failures += usize::from(evaluate(&mut evaluator, second).await.rules[0].error.is_some());
        assert!(charged_bytes(&fixture) <= 22_000);
    }
    assert!((1..10).contains(&failures), "{failures}");
}

#[tokio::test]
async fn labels_are_never_truncated_and_series_are_charged() {
    let fixture =
        Fixture::limited(Limits { ruler_max_alert_size_bytes: ByteSize(1000), ..Limits::default() }, 40_000);
    take_down(&fixture, 30, 0).await;
    let long = "x".repeat(1000);
    let group = format!(
        "{{name: g, rules: [{{alert: A, expr: up, labels: {{a: {long}}}}}, {{record: r, expr: up, labels: {{a: {long}}}}}]}}"
    );
    let status = evaluate(&mut fixture.evaluator(&group, None), 1).await;
    let errors: Vec<_> = status.rules.into_iter().filter_map(|rule| rule.error).collect();
    assert!(errors[0].starts_with("the labels of an alert have more than 1000 bytes"), "{errors:?}");
    assert!(errors[1].starts_with("cannot keep 30 series"), "{errors:?}");
}

#[tokio::test]
async fn every_alert_can_have_its_own_query() {
    let fixture = Fixture::limited(Limits::default(), u64::MAX);
    take_down(&fixture, 30, 0).await;
    let group = r#"{name: g, rules: [{alert: A, expr: up, annotations: {
        a: '{{ printf "up{instance=%q}" $labels.instance | query | first | label "instance" }}'}}]}"#;
    let status = evaluate(&mut fixture.evaluator(group, None), 1).await.rules.remove(0);
    let texts = status.alerts.iter().map(|alert| &alert.texts);
    assert_eq!(
        texts.filter(|texts| texts.labels.get("instance") == Some(&texts.annotations[0].1)).count(),
        30
    );
}

#[tokio::test]
async fn a_stored_group_is_evaluated_at_the_minimum_interval() {
    let fixture = Fixture::limited(Limits::default(), u64::MAX);
    let mut evaluator = fixture.evaluator("{name: g, interval: 1ms, rules: [{record: r, expr: '1'}]}", None);
    assert_eq!(evaluator.update_interval(), 100_000_000);
    let warning =
        "the group is evaluated every 100ms instead of 1ms, because of ruler_min_rule_evaluation_interval";
    assert_eq!(evaluate(&mut evaluator, 1).await.rules[0].warning.as_deref(), Some(warning));
}
