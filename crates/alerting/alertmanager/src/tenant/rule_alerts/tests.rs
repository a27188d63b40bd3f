use crate::alert::Alert;
use crate::tenant::tests::{S, START, config, environment, pass_interval, posted, settle, start};
use crate::tenant::{Alertmanager, Environment, PostedAlert};
use crate::testing::{Requests, server};
use bucket::Bucket;
use label_access::{Policy, Provenance};
use model::Labels;
use model::memory_store::MemoryStore;
use std::sync::Arc;

/// A message about the alert `A`, with times in seconds after the start.
fn message(summary: &str, starts_s: i64, ends_s: i64) -> PostedAlert {
    PostedAlert {
        annotations: Labels::from_pairs([("summary", summary)]),
        starts_ns: Some(START + starts_s * S),
        ends_ns: Some(START + ends_s * S),
        ..posted("A", "page")
    }
}

fn of_rule(starts_s: i64, ends_s: i64) -> PostedAlert {
    let provenance = Some(Provenance::opaque(Policy::unrestricted()).into());
    PostedAlert { provenance, ..message("rule", starts_s, ends_s) }
}

fn of_sender(starts_s: i64, ends_s: i64) -> PostedAlert {
    message("sender", starts_s, ends_s)
}

/// Summary, start and end of the only alert.
fn stored(alertmanager: &Alertmanager) -> (String, i64, i64) {
    let alerts: Vec<Arc<Alert>> = alertmanager.shared.state.lock().alerts.after(None).cloned().collect();
    let [alert] = &alerts[..] else { panic!("{alerts:?}") };
    let summary = alert.annotations.get("summary").unwrap_or_default().to_owned();
    (summary, (alert.starts_ns - START) / S, (alert.ends_ns - START) / S)
}

/// Status and summary of each notification since the last call.
async fn notifications(alertmanager: &Alertmanager, requests: &mut Requests) -> Vec<String> {
    settle(alertmanager).await;
    let text = |(_, body): (String, String)| {
        let body: serde_json::Value = serde_json::from_str(&body).unwrap();
        let texts = [&body["status"], &body["commonAnnotations"]["summary"]];
        texts.map(|text| text.as_str().unwrap()).join(" ")
    };
    std::iter::from_fn(|| requests.try_recv().ok()).map(text).collect()
}

async fn started() -> (Arc<Environment>, String, Alertmanager, Requests) {
    let (url, requests) = server(&[]).await;
    let environment = environment(&Bucket::memory(), &Arc::new(MemoryStore::new()));
    let config = config(&url);
    let alertmanager = start(&environment, &config);
    (environment, config, alertmanager, requests)
}

#[tokio::test]
async fn a_sender_changes_no_alert_of_a_rule_until_receivers_know_of_its_end() {
    let (_, _, alertmanager, mut requests) = started().await;
    alertmanager.put(vec![of_rule(-10, 600)]).unwrap();
    assert_eq!(notifications(&alertmanager, &mut requests).await, ["firing rule"]);
    for message in [of_sender(-5, 0), of_sender(-100, 9000), posted("A", "page")] {
        alertmanager.put(vec![message]).unwrap();
        assert_eq!(stored(&alertmanager), ("rule".to_owned(), -10, 600));
    }
    alertmanager.put(vec![of_rule(-10, 0), of_sender(-5, 9000), of_sender(-5, 0)]).unwrap();
    pass_interval(&alertmanager);
    assert_eq!(notifications(&alertmanager, &mut requests).await, ["resolved rule"]);

    alertmanager.put(vec![of_sender(-5, 0)]).unwrap();
    assert_eq!(stored(&alertmanager), ("rule".to_owned(), -10, 0));
    alertmanager.put(vec![of_sender(30, 9000)]).unwrap();
    pass_interval(&alertmanager);
    assert_eq!(notifications(&alertmanager, &mut requests).await, ["firing sender"]);
    alertmanager.put(vec![of_sender(30, 120)]).unwrap();
    pass_interval(&alertmanager);
    assert_eq!(notifications(&alertmanager, &mut requests).await, ["resolved sender"]);
}

#[tokio::test]
async fn a_rule_takes_over_an_alert_that_was_posted_before() {
    let (_, _, alertmanager, mut requests) = started().await;
    alertmanager.put(vec![of_sender(-1000, 9000)]).unwrap();
    assert_eq!(notifications(&alertmanager, &mut requests).await, ["firing sender"]);
    alertmanager.put(vec![of_rule(0, 90), of_sender(-1000, 0)]).unwrap();
    assert_eq!(stored(&alertmanager), ("rule".to_owned(), 0, 90));
    pass_interval(&alertmanager);
    assert_eq!(notifications(&alertmanager, &mut requests).await, [""; 0], "nobody is paged twice");
    pass_interval(&alertmanager);
    assert_eq!(notifications(&alertmanager, &mut requests).await, ["resolved rule"]);
}

#[tokio::test]
async fn the_alert_of_a_rule_is_protected_before_and_after_the_log_is_read() {
    let (environment, config, alertmanager, mut requests) = started().await;
    alertmanager.put(vec![of_rule(-10, 600)]).unwrap();
    assert_eq!(notifications(&alertmanager, &mut requests).await, ["firing rule"]);
    alertmanager.store_alerts().await;
    drop(alertmanager);
    for early in [of_sender(-5, 0), of_sender(-5, 9000)] {
        let alertmanager = start(&environment, &config);
        // The task of the Alertmanager has not run yet.
        alertmanager.put(vec![early]).unwrap();
        assert_eq!(stored(&alertmanager).0, "sender");
        alertmanager.ready().await;
        alertmanager.put(vec![of_sender(-5, 0)]).unwrap();
        assert_eq!(stored(&alertmanager), ("rule".to_owned(), -10, 600));
        assert_eq!(notifications(&alertmanager, &mut requests).await, [""; 0]);
    }
}

#[tokio::test]
async fn the_repeated_end_of_a_rule_does_not_mute_another_sender() {
    let (_, _, alertmanager, mut requests) = started().await;
    for (message, expected) in [(of_rule(-10, 600), "firing rule"), (of_rule(-10, 0), "resolved rule")] {
        alertmanager.put(vec![message]).unwrap();
        pass_interval(&alertmanager);
        assert_eq!(notifications(&alertmanager, &mut requests).await, [expected]);
    }
    alertmanager.put(vec![of_rule(-10, 0), of_sender(30, 9000), of_rule(-10, 0)]).unwrap();
    assert_eq!(stored(&alertmanager), ("sender".to_owned(), 30, 9000));
}
