use crate::tenant::holders::tests::{report, sent};
use crate::tenant::tests::{S, START, environment, pass_interval, posted, silence, start};
use crate::tenant::{Alertmanager, PostedAlert};
use crate::testing::{Requests, server};
use bucket::Bucket;
use label_access::{Policy, Provenance};
use std::sync::Arc;

pub(in crate::tenant) fn event(name: &str, starts_ns: i64) -> PostedAlert {
    let provenance = Provenance { reports_events: true, ..Provenance::opaque(Policy::unrestricted()) };
    PostedAlert { starts_ns: Some(starts_ns), provenance: Some(Arc::new(provenance)), ..posted(name, "page") }
}

/// Reports that `short` fire beside `lasting` for one second.
async fn flash(alertmanager: &Alertmanager, short: &[PostedAlert], lasting: &[PostedAlert]) {
    alertmanager.ready().await;
    for firing in [&[short, lasting].concat()[..], lasting] {
        report(alertmanager, firing).await;
        alertmanager.shared.environment.clock.advance(S);
    }
}

async fn next_minute(alertmanager: &Alertmanager, requests: &mut Requests) -> Vec<String> {
    pass_interval(alertmanager);
    sent(alertmanager, requests).await
}

/// The receiver `r` is due every minute, and `slow` after three minutes.
fn config(url: &str) -> String {
    format!(
        "route: {{receiver: r, group_interval: 1m, routes: [{{continue: true}}, {{receiver: slow, group_wait: 3m}}]}}\n\
         receivers: [{{name: r, webhook_configs: [{{url: '{url}'}}]}}, {{name: slow, webhook_configs: [{{url: '{url}'}}]}}]"
    )
}

#[tokio::test]
async fn a_short_event_is_sent_once_to_each_receiver_whenever_the_server_restarts() {
    for restart_minute in 0..7 {
        let (url, mut requests) = server(&[]).await;
        let environment = environment(&Bucket::memory(), &Arc::default());
        let mut alertmanager = start(&environment, &config(&url));
        let mut all = Vec::new();
        flash(&alertmanager, &[event("A", START)], &[]).await;
        for minute in 0..8 {
            all.extend(sent(&alertmanager, &mut requests).await);
            if minute == restart_minute {
                alertmanager = start(&environment, &config(&url));
                all.extend(sent(&alertmanager, &mut requests).await);
            }
            all.extend(next_minute(&alertmanager, &mut requests).await);
        }
        all.sort_by_key(|message| message.starts_with("slow"));
        let expected = ["r page firing", "r page resolved", "slow page firing", "slow page resolved"];
        assert_eq!(all, expected, "{restart_minute}");
    }
}

#[tokio::test]
async fn a_short_alert_on_metrics_and_a_silenced_event_are_never_sent() {
    let (url, mut requests) = server(&[]).await;
    let environment = environment(&Bucket::memory(), &Arc::default());
    let alertmanager = start(&environment, &config(&url));
    alertmanager.ready().await;
    let id = alertmanager.set_silence(silence("A")).await.unwrap();
    flash(&alertmanager, &[event("A", START), posted("B", "page")], &[]).await;
    for _ in 0..3 {
        assert_eq!(next_minute(&alertmanager, &mut requests).await, [""; 0]);
    }
    alertmanager.expire_silence(&id, &Policy::unrestricted()).await.unwrap();
    assert_eq!(next_minute(&alertmanager, &mut requests).await, [""; 0]);
    let restarted = start(&environment, &config(&url));
    assert_eq!(sent(&restarted, &mut requests).await, [""; 0]);
    assert_eq!(next_minute(&restarted, &mut requests).await, [""; 0]);
}

#[tokio::test]
async fn an_event_between_two_notifications_pages_each_time_also_without_send_resolved() {
    for (sends_resolved, end) in [(true, "r page resolved info firing"), (false, "")] {
        let (url, mut requests) = server(&[]).await;
        let environment = environment(&Bucket::memory(), &Arc::default());
        let config = format!(
            "route: {{receiver: r, group_interval: 1m}}\n\
             receivers: [{{name: r, webhook_configs: [{{url: '{url}', send_resolved: {sends_resolved}}}]}}]"
        );
        let alertmanager = start(&environment, &config);
        let lasting = [posted("B", "info")];
        flash(&alertmanager, &[], &lasting).await;
        assert_eq!(next_minute(&alertmanager, &mut requests).await, ["r info firing"]);
        for _ in 0..2 {
            environment.clock.advance(S);
            flash(&alertmanager, &[event("A", environment.clock.now_ns())], &lasting).await;
            assert_eq!(next_minute(&alertmanager, &mut requests).await, ["r page firing info firing"]);
            assert_eq!(next_minute(&alertmanager, &mut requests).await.concat(), end);
        }
    }
}

#[tokio::test]
async fn an_event_outlasts_a_receiver_that_rejects_it_and_a_long_stop() {
    let (url, mut requests) = server(&[(400, "")]).await;
    let environment = environment(&Bucket::memory(), &Arc::default());
    let config = config(&url).replace("continue: true", "");
    let alertmanager = start(&environment, &config);
    flash(&alertmanager, &[event("A", START)], &[]).await;
    assert_eq!(next_minute(&alertmanager, &mut requests).await, ["r page firing"]);
    drop(alertmanager);
    environment.clock.advance(3600 * S);
    let alertmanager = start(&environment, &config);
    assert_eq!(next_minute(&alertmanager, &mut requests).await, ["r page firing"]);
    assert_eq!(next_minute(&alertmanager, &mut requests).await, ["r page resolved"]);
}
