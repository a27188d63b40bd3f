use super::*;
use crate::tenant::outage_tests::{post, wait_until};
use crate::tenant::tests::{
    S, START, config, environment, names, pass_interval, posted, settle, silence, start,
};
use crate::tenant::{AlertFilter, Environment, PostedAlert};
use crate::testing::{Requests, next, server};
use alert_state::{AlertId, Record, RuleId, RuleState};
use bucket::Bucket;
use label_access::{Policy, Provenance};
use model::OwnStream;
use model::memory_store::MemoryStore;
use serde_json::Value;
use std::sync::OnceLock;

/// Reports a complete evaluation of one rule, which has found `firing`.
pub(in crate::tenant) async fn report(alertmanager: &Alertmanager, firing: &[PostedAlert]) {
    let now_ns = alertmanager.shared.environment.clock.now_ns();
    let record = |alert: &PostedAlert| {
        let provenance = alert.provenance.clone().or(Some(Provenance::opaque(Policy::unrestricted()).into()));
        let message = Some(Arc::new(PostedAlert { provenance, ..alert.clone() }));
        (
            AlertId::of(&alert.labels),
            Record {
                seen_ns: now_ns,
                fired_ns: alert.starts_ns.or(Some(START)),
                message,
                ..Record::default()
            },
        )
    };
    let rule =
        RuleState { listed_ns: now_ns, complete_ns: now_ns, alerts: firing.iter().map(record).collect() };
    let header =
        Header { name: "g".to_owned(), evaluated_ns: now_ns, grace_ns: 240 * S, ..Header::default() };
    alertmanager.answer(Request::Report(GroupState { header, rules: [(RuleId(7), rule)].into() })).await;
}

/// The receiver of each notification since the last call, with the severity and the status of its alerts.
pub(in crate::tenant) async fn sent(alertmanager: &Alertmanager, requests: &mut Requests) -> Vec<String> {
    alertmanager.ready().await;
    settle(alertmanager).await;
    let describe = |(_, body): (String, String)| {
        let body: Value = serde_json::from_str(&body).unwrap();
        let alerts = body["alerts"]
            .as_array()
            .unwrap()
            .iter()
            .flat_map(|alert| [&alert["labels"]["severity"], &alert["status"]]);
        Vec::from_iter([&body["receiver"]].into_iter().chain(alerts).filter_map(Value::as_str)).join(" ")
    };
    std::iter::from_fn(|| requests.try_recv().ok()).map(describe).collect()
}

fn in_cluster(cluster: impl Cluster + 'static) -> Arc<Environment> {
    let alone = Arc::into_inner(environment(&Bucket::memory(), &Arc::default())).unwrap();
    Arc::new(Environment { cluster: Arc::new(cluster), ..alone })
}

/// One of two holders.
struct Pair {
    turn: u32,
    can_call: bool,
    both: Arc<OnceLock<[Alertmanager; 2]>>,
}

impl Cluster for Pair {
    fn turn(&self, _: &Tenant) -> Option<u32> {
        Some(self.turn)
    }

    fn peers(&self, _: &Tenant) -> Vec<Arc<str>> {
        vec!["other".into()]
    }

    fn ask<'a>(
        &'a self,
        _: &'a str,
        _: &'a Tenant,
        request: &'a Request,
    ) -> BoxFuture<'a, Result<Knowledge>> {
        Box::pin(async move {
            let both =
                self.both.get().filter(|_| self.can_call).ok_or_else(|| Error::unavailable("firewall"))?;
            let request = serde_json::from_slice(&serde_json::to_vec(request).unwrap()).unwrap();
            Ok(both[1 - self.turn as usize].answer(request).await)
        })
    }
}

#[tokio::test]
async fn a_receiver_gets_one_message_if_either_holder_reaches_it_and_either_can_call_the_other() {
    let run = async |(first_is_rejected, caller): (bool, u32)| {
        let (url, mut requests) = server(&[]).await;
        let first_url = if first_is_rejected { server(&[(400, "")]).await.0 } else { url.clone() };
        let both = Arc::<OnceLock<_>>::default();
        let holder = |turn, url: &str| {
            start(&in_cluster(Pair { turn, can_call: turn == caller, both: both.clone() }), &config(url))
        };
        let holders = both.get_or_init(|| [holder(0, &first_url), holder(1, &url)]);
        post(&holders[caller as usize], vec![PostedAlert { starts_ns: Some(START), ..posted("A", "page") }])
            .await;
        wait_until(|| holders.iter().all(|holder| !holder.is_empty())).await;
        settle(&holders[0]).await;
        assert_eq!(sent(&holders[1], &mut requests).await, ["r page firing"], "{first_is_rejected} {caller}");
    };
    join_all([(false, 0), (false, 1), (true, 0), (true, 1)].map(run)).await;
}

/// Two holders, of which only the `callers` can call the other one.
fn pair(config: &str, callers: &[u32]) -> Arc<OnceLock<[Alertmanager; 2]>> {
    let both = Arc::<OnceLock<_>>::default();
    let holder = |turn| {
        start(&in_cluster(Pair { turn, can_call: callers.contains(&turn), both: both.clone() }), config)
    };
    both.get_or_init(|| [holder(0), holder(1)]);
    both
}

#[tokio::test]
async fn a_receiver_that_takes_longer_than_a_turn_gets_each_message_once() {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    let run = async |caller: u32| {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let both = pair(&config(&format!("http://{}", listener.local_addr().unwrap())), &[caller]);
        let holders = both.get().unwrap();
        post(&holders[caller as usize], vec![PostedAlert { starts_ns: Some(START), ..posted("A", "page") }])
            .await;
        let (mut first, _) = listener.accept().await.unwrap();
        let answer = async {
            assert!(first.read(&mut [0; 1 << 16]).await.unwrap() > 0);
            tokio::time::sleep(Duration::from_secs(20)).await;
            first.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n").await.unwrap();
            settle(&holders[1]).await;
        };
        tokio::select! {
            () = answer => {}
            _ = listener.accept() => panic!("the message is repeated if only holder {caller} can call"),
        }
    };
    join_all([0, 1].map(run)).await;
}

#[tokio::test]
async fn two_holders_send_a_short_event_once() {
    let (url, mut requests) = server(&[]).await;
    let both = pair(&config(&url).replace("group_wait: 0s", "group_wait: 30s"), &[0, 1]);
    let holders = both.get().unwrap();
    for firing in [&[crate::tenant::events::tests::event("A", START)][..], &[]] {
        for holder in holders {
            holder.ready().await;
            report(holder, firing).await;
        }
        holders.iter().for_each(|holder| holder.shared.environment.clock.advance(S));
    }
    for expected in ["r page firing", "r page resolved", ""] {
        holders.iter().for_each(pass_interval);
        settle(&holders[0]).await;
        assert_eq!(sent(&holders[1], &mut requests).await.concat(), expected);
    }
}

#[tokio::test]
async fn a_restart_at_any_moment_changes_no_message_to_a_fast_and_a_slow_receiver() {
    for restart_minute in 0..4 {
        let (url, mut requests) = server(&[]).await;
        let config = format!(
            "route: {{receiver: r, group_wait: 0s, routes: [{{continue: true, group_interval: 1m}}, {{receiver: slow, group_interval: 1h}}]}}\n\
             receivers: [{{name: r, webhook_configs: [{{url: '{url}'}}]}}, {{name: slow, webhook_configs: [{{url: '{url}'}}]}}]"
        );
        let environment = in_cluster(Alone);
        let mut all = Vec::new();
        let mut alertmanager = start(&environment, &config);
        let alerts = [posted("A", "a"), posted("A", "b")];
        for (minute, count) in [2, 2, 1, 1, 1].into_iter().enumerate() {
            report(&alertmanager, &alerts[..count]).await;
            all.extend(sent(&alertmanager, &mut requests).await);
            if minute == restart_minute {
                alertmanager = start(&environment, &config);
            }
            pass_interval(&alertmanager);
            all.extend(sent(&alertmanager, &mut requests).await);
        }
        environment.clock.advance(3600 * S);
        pass_interval(&alertmanager);
        all.extend(sent(&alertmanager, &mut requests).await);
        all.sort();
        let expected = [
            "r a firing b firing",
            "r a firing b resolved",
            "slow a firing b firing",
            "slow a firing b resolved",
        ];
        assert_eq!(all, expected, "{restart_minute}");
    }
}

#[tokio::test]
async fn a_restart_or_a_reload_lists_the_end_of_a_silenced_alert_only_if_its_group_still_had_it() {
    for (is_restart, is_dropped) in [(false, false), (false, true), (true, false), (true, true)] {
        let (url, mut requests) = server(&[]).await;
        let config = format!(
            "route: {{receiver: r, group_wait: 0s, routes: [{{continue: true, group_interval: 1m}}, {{receiver: slow, group_interval: 1h}}]}}\n\
             receivers: [{{name: r, webhook_configs: [{{url: '{url}'}}]}}, {{name: slow}}]"
        );
        let environment = in_cluster(Alone);
        let mut alertmanager = start(&environment, &config);
        let alerts = [posted("A", "a"), PostedAlert { starts_ns: Some(START + S), ..posted("B", "b") }];
        report(&alertmanager, &alerts[..1]).await;
        assert_eq!(sent(&alertmanager, &mut requests).await, ["r a firing"]);
        let id = alertmanager.set_silence(silence("B")).await.unwrap();
        for count in [2, 1] {
            environment.clock.advance(S);
            report(&alertmanager, &alerts[..count]).await;
        }
        if is_dropped {
            pass_interval(&alertmanager);
        }
        assert_eq!(sent(&alertmanager, &mut requests).await, [""; 0]);
        alertmanager.expire_silence(&id, &Policy::unrestricted()).await.unwrap();
        if is_restart {
            alertmanager = start(&environment, &config);
            alertmanager.ready().await;
        } else {
            alertmanager.set_fallback(alertmanager.setup());
        }
        environment.clock.advance(S);
        report(&alertmanager, &alerts[..1]).await;
        let expected = if is_dropped { "" } else { "r a firing b resolved" };
        assert_eq!(sent(&alertmanager, &mut requests).await.concat(), expected, "{is_restart} {is_dropped}");
    }
}

struct ClusterWithFate(GroupFate);

impl Cluster for ClusterWithFate {
    fn fate<'a>(&'a self, _: &'a Header, _: i64) -> BoxFuture<'a, GroupFate> {
        Box::pin(ready(self.0))
    }
}

#[tokio::test(start_paused = true)]
async fn the_alerts_of_a_silent_group_end_only_if_it_was_removed() {
    use GroupFate::{NotEvaluated, Removed, Unknown};
    for (fate, expected) in [(Removed, ""), (NotEvaluated, "A RuleGroupNotEvaluated"), (Unknown, "A")] {
        let environment = in_cluster(ClusterWithFate(fate));
        let alertmanager = start(&environment, "route: {receiver: r}\nreceivers: [{name: r}]");
        report(&alertmanager, &[posted("A", "page")]).await;
        environment.clock.advance(8 * 3600 * S);
        for (seconds, expected) in [(200, "A"), (200, expected)] {
            tokio::time::sleep(Duration::from_secs(seconds)).await;
            assert_eq!(names(&alertmanager, &AlertFilter::default()).join(" "), expected);
        }
    }
}

#[tokio::test]
async fn a_silenced_incident_is_closed_when_its_last_alert_ends() {
    let (url, mut requests) = server(&[]).await;
    let alertmanager = start(&in_cluster(Alone), &config(&url));
    let alerts = [posted("A", "a"), posted("A", "b")];
    report(&alertmanager, &alerts).await;
    assert_eq!(sent(&alertmanager, &mut requests).await, ["r a firing b firing"]);
    alertmanager.set_silence(silence("A")).await.unwrap();
    for (count, expected) in [(1, ""), (0, "r a resolved b resolved")] {
        alertmanager.shared.environment.clock.advance(S);
        report(&alertmanager, &alerts[..count]).await;
        pass_interval(&alertmanager);
        assert_eq!(sent(&alertmanager, &mut requests).await.concat(), expected);
    }
}

/// The files have the lines about one paged alert: from a release without stored states, and from one with them.
#[tokio::test]
async fn stored_alerts_fire_on_and_their_incidents_keep_their_keys() {
    let key = r#"{}:{alertname="A"}"#;
    let goldens = [
        (include_str!("log-1.jsonl"), crate::message::xxh3_hex(key)),
        (include_str!("log-2.jsonl"), "stored".to_owned()),
    ];
    for (lines, open_key) in goldens {
        let (url, mut requests) = server(&[]).await;
        let store = Arc::new(MemoryStore::new());
        let lines = Vec::from_iter(lines.lines().map(|line| (START - S, line.to_owned())));
        OwnStream::SentNotifications.write(&*store, &Tenant::single(), &lines, START).await.unwrap();
        let config = config(&url).replace("webhook_configs: [{", "pagerduty_configs: [{routing_key: k, ");
        let alertmanager = start(&environment(&Bucket::memory(), &store), &config);
        alertmanager.ready().await;
        assert_eq!(names(&alertmanager, &AlertFilter::default()), ["A"]);
        let alerts = [posted("A", "page")];
        report(&alertmanager, &alerts).await;
        // The second key is the one that Alertmanager gives this group.
        for (count, action, key) in [
            (0, "resolve", open_key.as_str()),
            (1, "trigger", "ad4b39d3af6c5f089ddb8504a474cd124febe3ef322f263d58074fb0c51dc572"),
        ] {
            settle(&alertmanager).await;
            alertmanager.shared.environment.clock.advance(S);
            report(&alertmanager, &alerts[..count]).await;
            pass_interval(&alertmanager);
            let event: Value = serde_json::from_str(&next(&mut requests).await.1).unwrap();
            assert_eq!([&event["event_action"], &event["dedup_key"]], [action, key]);
        }
    }
}

#[test]
fn alerts_that_never_fire_take_no_room_after_their_end() {
    let mut held = GroupState::default();
    for second in 1..100 {
        let id = AlertId::of(&posted("A", &second.to_string()).labels);
        let alerts = [(id, Record { seen_ns: second * S, ..Record::default() })].into();
        let rule = RuleState { listed_ns: second * S, complete_ns: second * S, alerts };
        held.merge(GroupState { rules: [(RuleId(7), rule)].into(), ..GroupState::default() });
        held.prune(second * S);
        assert_eq!(held.records().count(), 1);
    }
}
