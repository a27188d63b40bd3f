use crate::schedule::Override;
use crate::silence::Silence;
use crate::tenant::tests::{S, START, environment, settle, silence, start};
use crate::tenant::{AlertFilter, Alertmanager, ConfigFiles, HistoryFilter, PostedAlert};
use crate::testing::UNRESTRICTED;
use crate::testing::{Requests, next, server, server_with};
use base::ErrorKind;
use bucket::Bucket;
use model::memory_store::MemoryStore;
use model::{Labels, TimeRange};
use serde_json::Value;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Anna is on call. Groups are looked at every five minutes, so the steps fall between two looks.
fn config(url: &str, anna_url: &str) -> String {
    format!(
        "route: {{receiver: shop, group_by: [alertname], group_wait: 0s, group_interval: 5m, repeat_interval: 1h}}\n\
         receivers:\n\
         - name: shop\n  \
           schedule: {{people: [anna], starts: '2023-11-13 09:00'}}\n  \
           escalation: [{{after: 2m, receiver: ben}}, {{after: 12m, receiver: carla}}]\n\
         - {{name: anna, webhook_configs: [{{url: '{anna_url}'}}]}}\n\
         - {{name: ben, webhook_configs: [{{url: '{url}'}}]}}\n\
         - {{name: carla, webhook_configs: [{{url: '{url}'}}]}}\n"
    )
}

fn alert(ends_minute: i64) -> PostedAlert {
    let labels = Labels::from_pairs([("alertname", "A")]);
    PostedAlert { labels, ends_ns: Some(START + ends_minute * 60 * S), ..PostedAlert::default() }
}

/// Lets the clock go on to `minute`, and returns the messages meanwhile as `minute receiver status`.
async fn until(minute: i64, alertmanager: &Alertmanager, requests: &mut Requests) -> Vec<String> {
    let clock = &alertmanager.shared.environment.clock;
    let mut messages = Vec::new();
    loop {
        alertmanager.shared.has_changed.notify_one();
        settle(alertmanager).await;
        let now = (clock.now_ns() - START) / (60 * S);
        let first = messages.len();
        while let Ok((_, body)) = requests.try_recv() {
            let body: Value = serde_json::from_str(&body).unwrap();
            messages.push(format!(
                "{now} {} {}",
                body["receiver"].as_str().unwrap(),
                body["status"].as_str().unwrap()
            ));
        }
        messages[first..].sort();
        if now >= minute {
            return messages;
        }
        clock.advance(60 * S);
    }
}

fn fingerprints(alertmanager: &Alertmanager) -> BTreeSet<u64> {
    alertmanager.alerts(&AlertFilter::default()).iter().map(|status| status.alert.fingerprint()).collect()
}

#[tokio::test]
async fn steps_are_told_on_time_also_across_a_restart() {
    let (url, mut requests) = server(&[(200, "")]).await;
    let environment = environment(&Bucket::memory(), &Arc::new(MemoryStore::new()));
    let alertmanager = start(&environment, &config(&url, &url));
    alertmanager.put(vec![alert(14)]).unwrap();
    assert_eq!(until(6, &alertmanager, &mut requests).await, ["0 anna firing", "2 ben firing"]);
    drop(alertmanager);
    let alertmanager = start(&environment, &config(&url, &url));
    alertmanager.ready().await;
    alertmanager.put(vec![alert(14)]).unwrap();
    let expected = ["12 carla firing", "17 anna resolved", "17 ben resolved", "17 carla resolved"];
    assert_eq!(until(30, &alertmanager, &mut requests).await, expected);
}

#[tokio::test]
async fn an_acknowledgement_ends_escalation_and_repeats_until_the_alert_ends() {
    let (url, mut requests) = server(&[(200, "")]).await;
    let environment = environment(&Bucket::memory(), &Arc::new(MemoryStore::new()));
    let alertmanager = start(&environment, &config(&url, &url));
    alertmanager.put(vec![alert(90)]).unwrap();
    assert_eq!(until(3, &alertmanager, &mut requests).await, ["0 anna firing", "2 ben firing"]);
    let alerts = fingerprints(&alertmanager);
    alertmanager.acknowledge(&alerts, "ben", &UNRESTRICTED).await.unwrap();
    alertmanager.acknowledge(&alerts, "anna", &UNRESTRICTED).await.unwrap();
    let status = &alertmanager.alerts(&AlertFilter::default())[0];
    assert_eq!(status.acknowledgement.as_ref().unwrap().by, "ben", "the first one stays");
    assert_eq!(until(100, &alertmanager, &mut requests).await, ["92 anna resolved", "92 ben resolved"]);
    assert_eq!(
        alertmanager.acknowledge(&alerts, "anna", &UNRESTRICTED).await.unwrap_err().kind(),
        ErrorKind::Missing
    );

    alertmanager.put(vec![alert(200)]).unwrap();
    assert_eq!(until(103, &alertmanager, &mut requests).await, ["100 anna firing", "102 ben firing"]);
    alertmanager.acknowledge(&alerts, "anna", &UNRESTRICTED).await.unwrap();
    assert_eq!(alertmanager.acknowledgements_by_rule(TimeRange::ALL, &UNRESTRICTED)["A"], 2);
    drop(alertmanager);
    let alertmanager = start(&environment, &config(&url, &url));
    alertmanager.ready().await;
    alertmanager.put(vec![alert(200)]).unwrap();
    assert!(until(120, &alertmanager, &mut requests).await.is_empty(), "a restart forgets nothing");
    alertmanager.unacknowledge(&alerts, &UNRESTRICTED).await.unwrap();
    assert_eq!(until(125, &alertmanager, &mut requests).await, ["123 carla firing"]);
    assert_eq!(alertmanager.acknowledgements_by_rule(TimeRange::ALL, &UNRESTRICTED)["A"], 1);
}

#[tokio::test]
async fn the_time_runs_for_a_message_that_fails_but_not_during_a_silence() {
    let (url, mut requests) = server(&[(200, "")]).await;
    let (broken, _refused) = server(&[(400, "")]).await;
    let environment = environment(&Bucket::memory(), &Arc::new(MemoryStore::new()));
    let alertmanager = start(&environment, &config(&url, &broken));
    alertmanager.ready().await;
    alertmanager.set_silence(silence("A")).await.unwrap();
    alertmanager.put(vec![alert(200)]).unwrap();
    let messages = until(70, &alertmanager, &mut requests).await;
    assert!(messages == ["62 ben firing"] || messages == ["67 ben firing"], "{messages:?}");
}

/// Both `routes` match all alerts. `eu` and `us` escalate after seven minutes, which is longer than `group_interval`.
fn config_with_routes(url: &str, routes: [&str; 2]) -> String {
    let [first, second] = routes;
    let hook = format!("webhook_configs: [{{url: '{url}'}}]");
    format!(
        "route: {{receiver: eu, group_wait: 0s, routes: [{{{first}, continue: true}}, {{{second}}}]}}\n\
         time_intervals: [{{name: now, time_intervals: [{{years: ['2023']}}]}}]\n\
         receivers:\n\
         - {{name: eu, {hook}, escalation: [{{after: 7m, receiver: ben}}]}}\n\
         - {{name: us, {hook}, escalation: [{{after: 7m, receiver: carla}}]}}\n\
         - {{name: ben, {hook}}}\n\
         - {{name: carla, {hook}}}\n"
    )
}

/// Returns the messages of the first 20 minutes of an alert. The server restarts after `restart_minute`.
async fn messages_of_routes(routes: [&str; 2], restart_minute: i64) -> Vec<String> {
    let (url, mut requests) = server(&[]).await;
    let environment = environment(&Bucket::memory(), &Arc::new(MemoryStore::new()));
    let mut messages = Vec::new();
    for end_minute in [restart_minute, 20] {
        let alertmanager = start(&environment, &config_with_routes(&url, routes));
        alertmanager.ready().await;
        alertmanager.put(vec![alert(200)]).unwrap();
        messages.extend(until(end_minute, &alertmanager, &mut requests).await);
    }
    messages
}

#[tokio::test]
async fn routes_with_equal_matchers_and_receiver_have_their_own_times() {
    let muted = "mute_time_intervals: [now]";
    let active = "active_time_intervals: [now]";
    for routes in [[muted, active], [active, muted], [active, active]] {
        for restart_minute in [3, 19] {
            let messages = messages_of_routes(routes, restart_minute).await;
            assert_eq!(messages, ["0 eu firing", "7 ben firing"], "{routes:?} {restart_minute}");
        }
    }
}

#[tokio::test]
async fn routes_with_equal_matchers_escalate_independently() {
    let eu = "receiver: eu";
    let muted = "receiver: us, mute_time_intervals: [now]";
    for routes in [[eu, muted], [muted, eu]] {
        assert_eq!(messages_of_routes(routes, 6).await, ["0 eu firing", "7 ben firing"], "{routes:?}");
    }
    let expected = ["0 eu firing", "4 us firing", "7 ben firing", "11 carla firing"];
    assert_eq!(messages_of_routes([eu, "receiver: us, group_wait: 4m"], 6).await, expected);
}

#[tokio::test]
async fn a_restart_keeps_the_timer_of_a_message_that_failed() {
    let (url, mut requests) = server(&[]).await;
    let (broken, _refused) = server(&[(400, "")]).await;
    let environment = environment(&Bucket::memory(), &Arc::new(MemoryStore::new()));
    for (end_minute, expected) in [(1, &[][..]), (5, &["2 ben firing"])] {
        let alertmanager = start(&environment, &config(&url, &broken));
        alertmanager.ready().await;
        alertmanager.put(vec![PostedAlert { starts_ns: Some(START), ..alert(200) }]).unwrap();
        assert_eq!(until(end_minute, &alertmanager, &mut requests).await, expected);
        let history = alertmanager
            .history(&HistoryFilter { limit: 9, ..Default::default() }, &UNRESTRICTED)
            .await
            .unwrap();
        assert!(history.iter().all(|entry| entry.status == "firing"), "timers are not listed: {history:?}");
    }
}

#[tokio::test]
async fn a_restart_does_not_count_the_time_of_a_silence() {
    let (url, mut requests) = server(&[]).await;
    let environment = environment(&Bucket::memory(), &Arc::new(MemoryStore::new()));
    let alertmanager = start(&environment, &config(&url, &url));
    alertmanager.put(vec![alert(200)]).unwrap();
    assert_eq!(until(1, &alertmanager, &mut requests).await, ["0 anna firing"]);
    alertmanager.set_silence(Silence { ends_ns: START + 20 * 60 * S, ..silence("A") }).await.unwrap();
    assert!(until(21, &alertmanager, &mut requests).await.is_empty());
    drop(alertmanager);
    let alertmanager = start(&environment, &config(&url, &url));
    alertmanager.ready().await;
    alertmanager.put(vec![alert(200)]).unwrap();
    assert_eq!(until(25, &alertmanager, &mut requests).await, ["23 ben firing"]);
}

#[tokio::test]
async fn a_step_notifies_the_same_person_again() {
    let (url, mut requests) = server(&[]).await;
    let environment = environment(&Bucket::memory(), &Arc::new(MemoryStore::new()));
    let config = config(&url, &url).replace("receiver: ben", "receiver: anna");
    for (end_minute, expected) in [(8, &["0 anna firing", "2 anna firing"][..]), (30, &["12 carla firing"])] {
        let alertmanager = start(&environment, &config);
        alertmanager.ready().await;
        alertmanager.put(vec![alert(200)]).unwrap();
        assert_eq!(until(end_minute, &alertmanager, &mut requests).await, expected);
    }
}

#[tokio::test]
async fn an_acknowledged_alert_that_begins_again_is_notified_before_it_escalates() {
    let (url, mut requests) = server(&[]).await;
    let environment = environment(&Bucket::memory(), &Arc::new(MemoryStore::new()));
    let alertmanager = start(&environment, &config(&url, &url));
    alertmanager.put(vec![alert(3)]).unwrap();
    assert_eq!(until(1, &alertmanager, &mut requests).await, ["0 anna firing"]);
    alertmanager.acknowledge(&fingerprints(&alertmanager), "anna", &UNRESTRICTED).await.unwrap();
    assert!(until(6, &alertmanager, &mut requests).await.is_empty());
    alertmanager.put(vec![alert(200)]).unwrap();
    assert_eq!(until(15, &alertmanager, &mut requests).await, ["7 anna firing", "8 ben firing"]);
}

#[tokio::test]
async fn a_person_who_takes_over_again_is_notified_again() {
    let (url, mut requests) = server(&[]).await;
    let environment = environment(&Bucket::memory(), &Arc::new(MemoryStore::new()));
    let config = config(&url, &url).replace("after: ", "after: 9h");
    let alertmanager = start(&environment, &config);
    alertmanager.ready().await;
    let stand_in = Override {
        id: String::new(),
        schedule: "shop".to_owned(),
        person: "ben".to_owned(),
        starts_ns: START + 4 * 60 * S,
        ends_ns: START + 14 * 60 * S,
        level: None,
    };
    alertmanager.add_override(stand_in).await.unwrap();
    alertmanager.put(vec![alert(200)]).unwrap();
    let expected = ["0 anna firing", "5 ben firing", "15 anna firing"];
    assert_eq!(until(30, &alertmanager, &mut requests).await, expected);
}

#[tokio::test]
async fn messages_have_a_link_for_their_person() {
    let (url, mut requests) = server(&[(200, "")]).await;
    let environment = environment(&Bucket::memory(), &Arc::new(MemoryStore::new()));
    let alertmanager = start(&environment, &config(&url, &url));
    alertmanager.put(vec![alert(10)]).unwrap();
    let body: Value = serde_json::from_str(&next(&mut requests).await.1).unwrap();
    assert_eq!(
        body["commonAnnotations"]["acknowledge_url"],
        "http://trefoil/alertmanager/acknowledge?receiver=shop&labels=%7Balertname%3D%22A%22%7D&by=anna"
    );
}

#[test]
fn steps_name_receivers_that_do_not_escalate_themselves() {
    for (steps, expected) in [
        ("{after: 5m, receiver: nobody}", "there is no receiver \"nobody\""),
        ("{after: 5m, receiver: shop}", "\"shop\" has an escalation itself"),
        ("{receiver: ben}", "after"),
    ] {
        let alertmanager_config = format!(
            "route: {{receiver: shop}}\nreceivers: [{{name: shop, escalation: [{steps}]}}, {{name: ben}}]"
        );
        let error = ConfigFiles { alertmanager_config, ..ConfigFiles::default() }.setup().unwrap_err();
        assert!(error.to_string().contains(expected), "{error}");
    }
}

#[tokio::test]
async fn an_alert_that_flaps_between_two_notifications_escalates() {
    let (url, mut requests) = server(&[]).await;
    let environment = environment(&Bucket::memory(), &Arc::new(MemoryStore::new()));
    let alertmanager = start(&environment, &config(&url, &url));
    let mut messages = Vec::new();
    for minute in 0..14 {
        // Each occurrence ends half a minute after it began, and the next one begins before the group is due.
        let starts_ns = Some(START + minute * 60 * S);
        alertmanager.put(vec![PostedAlert { starts_ns, ..alert(200) }]).unwrap();
        messages.extend(until(minute, &alertmanager, &mut requests).await);
        environment.clock.advance(30 * S);
        let ends_ns = Some(environment.clock.now_ns());
        alertmanager.put(vec![PostedAlert { starts_ns, ends_ns, ..alert(200) }]).unwrap();
        let starts_ns = Some(START + (minute + 1) * 60 * S);
        alertmanager.put(vec![PostedAlert { starts_ns, ..alert(200) }]).unwrap();
        environment.clock.advance(30 * S);
    }
    assert_eq!(messages, ["0 anna firing", "2 ben firing", "12 carla firing"]);
}

#[tokio::test]
async fn an_acknowledged_alert_stays_quiet_for_longer_than_the_log_is_kept() {
    let (url, mut requests) = server(&[]).await;
    let environment = environment(&Bucket::memory(), &Arc::new(MemoryStore::new()));
    let alertmanager = start(&environment, &config(&url, &url));
    alertmanager.put(vec![alert(20_000)]).unwrap();
    assert_eq!(until(0, &alertmanager, &mut requests).await, ["0 anna firing"]);
    alertmanager.acknowledge(&fingerprints(&alertmanager), "anna", &UNRESTRICTED).await.unwrap();
    for _ in 0..14 {
        environment.clock.advance(12 * 3600 * S);
        assert_eq!(until(0, &alertmanager, &mut requests).await, [""; 0]);
    }
}

#[tokio::test]
async fn an_acknowledgement_ends_the_retries_of_a_step() {
    let (anna_url, mut to_anna) = server(&[]).await;
    let (url, mut requests) = server_with("retry-after: 1\r\n", &[(429, "")]).await;
    let environment = environment(&Bucket::memory(), &Arc::new(MemoryStore::new()));
    let alertmanager = start(&environment, &config(&url, &anna_url));
    alertmanager.put(vec![alert(200)]).unwrap();
    assert_eq!(until(1, &alertmanager, &mut to_anna).await, ["0 anna firing"]);
    environment.clock.advance(60 * S);
    alertmanager.shared.has_changed.notify_one();
    next(&mut requests).await;
    alertmanager.acknowledge(&fingerprints(&alertmanager), "anna", &UNRESTRICTED).await.unwrap();
    assert_eq!(until(10, &alertmanager, &mut requests).await, [""; 0]);
}

/// Returns [`config`] with one PagerDuty service for all people.
fn pagerduty_config(url: &str) -> String {
    config(url, url).replace("webhook_configs: [{", "pagerduty_configs: [{routing_key: k, ")
}

/// Lets the clock go on to `minute` in one step, and returns the bodies of the messages.
async fn bodies_at(minute: i64, alertmanager: &Alertmanager, requests: &mut Requests) -> Vec<Value> {
    let clock = &alertmanager.shared.environment.clock;
    clock.advance(START + minute * 60 * S - clock.now_ns());
    alertmanager.shared.has_changed.notify_one();
    settle(alertmanager).await;
    let bodies = std::iter::from_fn(|| requests.try_recv().ok());
    bodies.map(|(_, body)| serde_json::from_str(&body).unwrap()).collect()
}

fn incident_keys(events: &[Value], action: &str) -> BTreeSet<String> {
    let events = events.iter().filter(|event| event["event_action"] == action);
    events.map(|event| event["dedup_key"].as_str().unwrap().to_owned()).collect()
}

#[tokio::test]
async fn each_person_has_an_incident_that_is_resolved_after_a_restart() {
    let (url, mut requests) = server(&[]).await;
    let environment = environment(&Bucket::memory(), &Arc::new(MemoryStore::new()));
    let alertmanager = start(&environment, &pagerduty_config(&url));
    alertmanager.put(vec![alert(4)]).unwrap();
    let mut events = bodies_at(0, &alertmanager, &mut requests).await;
    events.extend(bodies_at(2, &alertmanager, &mut requests).await);
    let opened = incident_keys(&events, "trigger");
    assert_eq!(opened.len(), 2, "{events:?}");
    drop(alertmanager);
    let alertmanager = start(&environment, &pagerduty_config(&url));
    alertmanager.ready().await;
    assert_eq!(incident_keys(&bodies_at(10, &alertmanager, &mut requests).await, "resolve"), opened);
}

#[tokio::test]
async fn pagerduty_gets_the_link_for_acknowledging() {
    let (url, mut requests) = server(&[]).await;
    let environment = environment(&Bucket::memory(), &Arc::new(MemoryStore::new()));
    let alertmanager = start(&environment, &pagerduty_config(&url));
    alertmanager.put(vec![alert(4)]).unwrap();
    let links = &bodies_at(0, &alertmanager, &mut requests).await[0]["links"];
    assert!(links[0]["href"].as_str().is_some_and(|url| url.ends_with("&by=anna")), "{links}");
}

#[tokio::test]
async fn the_link_selects_the_route_and_the_absent_labels_of_its_group() {
    let (url, mut requests) = server(&[]).await;
    let environment = environment(&Bucket::memory(), &Arc::new(MemoryStore::new()));
    let routes = "group_by: [alertname, zone], routes: [{matchers: [env=stage]}, {matchers: [env=prod]}]";
    let alertmanager = start(&environment, &config(&url, &url).replace("group_by: [alertname]", routes));
    let labels = Labels::from_pairs([("alertname", "A"), ("env", "prod")]);
    alertmanager.put(vec![PostedAlert { labels, ..alert(10) }]).unwrap();
    let body = &bodies_at(0, &alertmanager, &mut requests).await[0];
    let link = reqwest::Url::parse(body["commonAnnotations"]["acknowledge_url"].as_str().unwrap()).unwrap();
    let (_, selector) = link.query_pairs().find(|(name, _)| name == "labels").unwrap();
    assert_eq!(selector, r#"{alertname="A",env="prod",zone=""}"#);
}

#[tokio::test]
async fn an_incident_of_an_earlier_release_is_resolved_under_the_shared_key() {
    let (url, mut requests) = server(&[]).await;
    let environment = environment(&Bucket::memory(), &Arc::new(MemoryStore::new()));
    let alertmanager = start(&environment, &pagerduty_config(&url));
    let group = r#"{}:{alertname="A"}"#;
    alertmanager.ready().await;
    let line = serde_json::json!({
        "receiver": "anna", "integration": "pagerduty[0]", "group": group, "via": "shop", "status": "firing",
        "firing": [format!("{:016x}", crate::alert::fingerprint(&alert(1).labels))], "resolved": [],
    });
    alertmanager.shared.state.lock().log.insert(START, serde_json::from_value(line).unwrap());
    alertmanager.put(vec![alert(1)]).unwrap();
    assert!(bodies_at(0, &alertmanager, &mut requests).await.is_empty());
    let shared_key = format!("{:032x}", xxhash_rust::xxh3::xxh3_128(group.as_bytes()));
    let resolved = incident_keys(&bodies_at(5, &alertmanager, &mut requests).await, "resolve");
    assert_eq!(resolved, BTreeSet::from([shared_key]));

    alertmanager.put(vec![alert(20)]).unwrap();
    let opened = incident_keys(&bodies_at(10, &alertmanager, &mut requests).await, "trigger");
    assert!(opened.len() == 1 && opened != resolved, "{opened:?}");
}
