use crate::evaluator::tests::{Fixture, S, START, evaluate, turn};
use alert_state::BuiltIn;
use model::{Append as _, BatchBuilder, Labels, LabelsRef, RowRef, Signal, Tenant};

/// The rule fails while two instances are up.
const GROUP: &str =
    "{name: g, rules: [{alert: Up, expr: 'up == 1', labels: {instance: all}}, {alert: Fine, expr: up == 2}]}";

/// The rules about which the holder of `fixture` has a firing alert.
fn failing(fixture: &Fixture) -> Vec<String> {
    let states = fixture.inbox.1.lock();
    let records = states.values().flat_map(|state| state.records()).filter(|(.., record)| record.is_firing());
    let messages = records.filter_map(|(.., record)| record.message.clone());
    let own = messages.filter(|message| message.labels.get("alertname") == Some(BuiltIn::RULE_FAILING.name));
    own.map(|message| message.labels.get("rule").unwrap().to_owned()).collect()
}

#[tokio::test]
async fn a_rule_that_fails_for_five_minutes_is_an_alert_also_across_restarts() {
    let mut fixture = Fixture::new();
    let mut evaluator = fixture.evaluator(GROUP, None);
    for second in (0..=480).step_by(15) {
        if second == 150 || second == 360 {
            fixture = fixture.restarted(second - 1);
            evaluator = fixture.evaluator(GROUP, None);
        }
        fixture.push("a", second, 1.0).await;
        fixture.push("b", second, f64::from(second < 450)).await;
        turn(&mut evaluator, second).await;
        match second {
            ..300 | 450.. => assert_eq!(failing(&fixture), [""; 0], "{second}"),
            330.. => assert_eq!(failing(&fixture), ["Up"], "{second}"),
            _ => {}
        }
    }
}

#[tokio::test]
async fn a_rule_on_logs_may_have_more_series_than_a_query() {
    let fixture = Fixture::new();
    let count = limits::Limits::default().max_query_series + 1;
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, 0);
    for pod in 0..count {
        let labels = Labels::from_pairs([("app", "shop"), ("pod", pod.to_string().as_str())]);
        batch.add_rows(
            labels.as_ref(),
            [RowRef { ts_ns: START * S, body: b"error", metadata: LabelsRef::EMPTY }],
        );
    }
    fixture.store.append(batch.build()).await.unwrap();
    let group = r#"{name: g, rules: [{alert: A, expr: 'sum by (pod) (count_over_time({app="shop"} |= "error" [5m]))'}]}"#;
    let rule = evaluate(&mut fixture.evaluator(group, None), 1).await.rules.remove(0);
    assert_eq!((rule.error, rule.alerts.len()), (None, count));
}
