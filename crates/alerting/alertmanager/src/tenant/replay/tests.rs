use super::*;
use crate::tenant::ConfigFiles;
use base::unit::{HOUR_NS, MINUTE_NS};

fn setup(route: &str) -> Setup {
    let config = format!(
        "route: {{receiver: r, group_by: [alertname], group_wait: 30s, group_interval: 5m, repeat_interval: 4h{route}}}\n\
         time_intervals: [{{name: first, time_intervals: [{{times: [{{start_time: '00:00', end_time: '01:00'}}]}}]}}]\n\
         receivers: [{{name: r, webhook_configs: [{{url: 'http://127.0.0.1:9'}}], slack_configs: [{{api_url: 'http://127.0.0.1:9'}}]}}]"
    );
    ConfigFiles { alertmanager_config: config, ..ConfigFiles::default() }.setup().unwrap()
}

fn alert(host: &str, starts: i64, ends: Option<i64>) -> PastAlert {
    PastAlert {
        labels: Labels::from_pairs([("alertname", "A"), ("host", host)]),
        starts_ns: starts * MINUTE_NS,
        ends_ns: ends.map(|ends| ends * MINUTE_NS),
    }
}

/// Minutes and reasons of the messages to an integration.
fn messages(setup: &Setup, alerts: &[PastAlert], integration: &str) -> Vec<(i64, &'static str)> {
    let messages = setup.replay(alerts, 24 * HOUR_NS, |_, _| false).unwrap().into_iter();
    let messages = messages.filter(|message| message.integration == integration);
    messages.map(|message| (message.sent_ns / MINUTE_NS, message.reason.name())).collect()
}

#[test]
fn receivers_get_the_messages_of_the_running_alertmanager() {
    let alerts = [alert("a", 10, Some(30)), alert("b", 12, Some(14)), alert("b", 500, Some(800))];
    let expected = [
        (10, "first notification"),
        // Nobody has heard of b before.
        (15, "some alerts resolved"),
        (30, "all alerts resolved"),
        (500, "first notification"),
        (740, "repeat interval elapsed"),
        (800, "all alerts resolved"),
    ];
    let found = messages(&setup(""), &alerts, "webhook[0]");
    assert_eq!(
        found.iter().map(|(_, reason)| *reason).collect::<Vec<_>>(),
        expected.map(|(_, reason)| reason)
    );
    for ((found, _), (expected, _)) in found.iter().zip(expected) {
        assert!((0..=5).contains(&(found - expected)), "{found} {expected}");
    }
    let slack = messages(&setup(""), &alerts, "slack[0]");
    assert_eq!(slack.len(), 3, "it is not told of the end: {slack:?}");
}

#[test]
fn alerts_wait_for_the_end_of_a_mute_time() {
    let muted = setup(", routes: [{matchers: [host=a], mute_time_intervals: [first]}]");
    let found = messages(&muted, &[alert("a", 10, Some(90))], "webhook[0]");
    assert_eq!(found.len(), 2, "{found:?}");
    assert!((60..=65).contains(&found[0].0), "{found:?}");
    assert!(messages(&muted, &[alert("a", 10, Some(30))], "webhook[0]").is_empty());
}

#[tokio::test]
async fn silences_hold_back_what_they_held_back_then() {
    use crate::tenant::tests::{START, environment, silence, start};
    let environment = environment(&bucket::Bucket::memory(), &std::sync::Arc::default());
    let alertmanager = start(&environment, &setup("").files.alertmanager_config);
    alertmanager.ready().await;
    // It lasts an hour.
    alertmanager.set_silence(silence("A")).await.unwrap();
    let first = START / MINUTE_NS;
    let alerts = [alert("a", first + 10, Some(first + 20)), alert("b", first + 100, None)];
    let messages = alertmanager.replay(&alerts, START + 2 * HOUR_NS).unwrap();
    assert_eq!(
        messages.iter().map(|message| message.sent_ns / MINUTE_NS - first).collect::<Vec<_>>(),
        [100, 100]
    );
}
