//! Limits, memory and storage of the alerts and lists of a tenant.

use super::tests::{S, START, environment, settle, silence, start};
use super::*;
use crate::AlertmanagerService;
use crate::schedule::Override;
use crate::silence::{Silence, SilenceState};
use crate::testing::UNRESTRICTED;
use base::ErrorKind;
use base::unit::{ByteSize, DAY_NS};
use bucket::Bucket;
use limits::Limits;
use model::Labels;
use model::memory_store::MemoryStore;
use std::collections::BTreeSet;

const CONFIG: &str = "route: {receiver: shop, group_by: [host], group_wait: 0s, group_interval: 60s}\n\
    inhibit_rules: [{source_matchers: [host=h0], target_matchers: [host=h1]}]\n\
    receivers: [{name: shop, schedule: {people: [anna], starts: '2023-11-13 09:00'}}, {name: anna}, {name: ben}]";

fn limited(limits: Limits, memory_bytes: u64) -> Environment {
    let usual = Arc::into_inner(environment(&Bucket::memory(), &Arc::new(MemoryStore::new()))).unwrap();
    Environment {
        quotas: Quotas::new(limits.fixed(), memory_bytes, usual.clock.clone(), Registry::default()),
        ..usual
    }
}

async fn started(limits: Limits, memory_bytes: u64) -> Alertmanager {
    let alertmanager = start(&Arc::new(limited(limits, memory_bytes)), CONFIG);
    alertmanager.ready().await;
    alertmanager
}

async fn restarted(alertmanager: &Alertmanager) -> Alertmanager {
    let other = start(&alertmanager.shared.environment, CONFIG);
    other.ready().await;
    other
}

fn alerts(hosts: std::ops::Range<usize>, text: &str) -> Vec<PostedAlert> {
    let alert = |host| PostedAlert {
        labels: Labels::from_pairs([("host", format!("h{host}").as_str())]),
        annotations: Labels::from_pairs([("text", text)]),
        ..PostedAlert::default()
    };
    hosts.map(alert).collect()
}

fn ended(alerts: Vec<PostedAlert>) -> Vec<PostedAlert> {
    alerts.into_iter().map(|alert| PostedAlert { ends_ns: Some(START), ..alert }).collect()
}

fn count(alertmanager: &Alertmanager) -> usize {
    alertmanager.list_alerts(AlertFilter::default()).count()
}

fn charged(alertmanager: &Alertmanager, kind: ObjectKind) -> u64 {
    alertmanager.shared.environment.quotas.charged_bytes(&Tenant::single(), kind)
}

async fn pass(alertmanager: &Alertmanager, time_ns: i64) {
    alertmanager.shared.environment.clock.advance(time_ns);
    alertmanager.shared.has_changed.notify_one();
    settle(alertmanager).await;
}

async fn stored<T: serde::de::DeserializeOwned>(alertmanager: &Alertmanager, name: &str) -> Vec<T> {
    let document = alertmanager.shared.environment.documents.read(name).await.unwrap().unwrap();
    serde_json::from_slice(&document.content).unwrap()
}

#[tokio::test]
async fn each_limit_rejects_new_alerts_but_no_update_and_no_end() {
    let usual = Limits::default;
    for (limits, memory_bytes, setting) in [
        (Limits { alertmanager_max_alerts_count: 5, ..usual() }, u64::MAX, "alertmanager_max_alerts_count"),
        (
            Limits { alertmanager_max_alerts_size_bytes: ByteSize(55_000), ..usual() },
            u64::MAX,
            "alerts_size_bytes",
        ),
        (
            Limits { alertmanager_max_dispatcher_aggregation_groups: 5, ..usual() },
            u64::MAX,
            "aggregation_groups",
        ),
        (usual(), 120_000, "trefoil.object_memory"),
    ] {
        let alertmanager = started(limits, memory_bytes).await;
        let text = "x".repeat(10_000);
        let refused = alertmanager.put(alerts(0..500, &text)).unwrap_err();
        assert_eq!(refused.kind(), ErrorKind::Limit);
        let message = refused.message();
        assert!(
            message.starts_with("495 of 500 alerts") && message.contains(setting) && message.len() < 250,
            "{message}"
        );
        assert_eq!(count(&alertmanager), 5);
        alertmanager.put(alerts(0..5, &text)).unwrap();
        settle(&alertmanager).await;
        let filter = HistoryFilter { limit: 10, ..HistoryFilter::default() };
        assert_eq!(
            alertmanager.history(&filter, &UNRESTRICTED).await.unwrap()[0].error.as_deref(),
            Some(message)
        );

        alertmanager.put(ended(alerts(0..5, &text))).unwrap();
        pass(&alertmanager, 60 * S).await;
        pass(&alertmanager, 60 * S).await;
        alertmanager.put(alerts(10..15, &text)).unwrap();
        // The log remembers who was on call until its retention is over.
        for _ in 0..3 {
            pass(&alertmanager, 3 * DAY_NS).await;
        }
        // No group is left to be due, so `pass` has not waited for the round that removes the ended alerts.
        alertmanager.shared.notify_due().await;
        settle(&alertmanager).await;
        assert_eq!(charged(&alertmanager, ObjectKind::Alert), 0, "{setting}");
    }
}

#[tokio::test]
async fn an_alert_whose_texts_have_no_room_still_ends() {
    let limits = Limits { alertmanager_max_alerts_size_bytes: ByteSize(100), ..Limits::default() };
    let alertmanager = started(limits, u64::MAX).await;
    alertmanager.put(alerts(0..1, "short")).unwrap();
    assert!(alertmanager.put(ended(alerts(0..1, &"long".repeat(100)))).is_err());
    assert_eq!(count(&alertmanager), 0);
}

#[tokio::test]
async fn long_lists_have_each_alert_once_also_after_a_change_of_the_routes() {
    let alertmanager = started(Limits::default(), u64::MAX).await;
    alertmanager.put(alerts(0..1500, "text")).unwrap();
    let sizes = |alertmanager: &Alertmanager| {
        let members: Vec<_> = alertmanager.list_groups(AlertFilter::default()).collect();
        let different: BTreeSet<_> = members.iter().map(|(_, status)| status.alert.fingerprint()).collect();
        (members.iter().filter(|(group, _)| group.is_some()).count(), members.len(), different.len())
    };
    assert_eq!((count(&alertmanager), sizes(&alertmanager)), (1500, (1500, 1500, 1500)));
    let files = ConfigFiles { alertmanager_config: CONFIG.replace("[host]", "[]"), ..ConfigFiles::default() };
    alertmanager.set_fallback(Arc::new(files.setup().unwrap()));
    settle(&alertmanager).await;
    assert_eq!(sizes(&alertmanager), (1, 1500, 1500));
    let uninhibited =
        || alertmanager.alerts(&AlertFilter { inhibited: false, ..AlertFilter::default() }).len();
    assert_eq!(uninhibited(), 1499);
    alertmanager.put(ended(alerts(0..1, "text"))).unwrap();
    assert_eq!((count(&alertmanager), uninhibited()), (1499, 1499));
}

#[tokio::test]
async fn a_tenant_at_the_limit_of_silences_can_edit_and_expire_them() {
    let limits = Limits {
        alertmanager_max_silences_count: 150,
        alertmanager_max_silence_size_bytes: ByteSize(1000),
        ..Limits::default()
    };
    let alertmanager = started(limits, u64::MAX).await;
    let refused = alertmanager.set_silence(silence(&"A".repeat(1000))).await.unwrap_err();
    assert!(refused.message().contains("alertmanager_max_silence_size_bytes"), "{refused}");
    let other = restarted(&alertmanager).await;
    let mut ids = Vec::new();
    for number in 0..150 {
        let writer = if number % 50 == 7 { &other } else { &alertmanager };
        ids.push(writer.set_silence(silence(&number.to_string())).await.unwrap());
    }
    alertmanager.expire_silence(&ids[0], &UNRESTRICTED).await.unwrap();
    let refused = alertmanager.set_silence(silence("A")).await.unwrap_err();
    assert!(refused.message().contains("would be 151, but the limit is 150"), "{refused}");
    let longer = Silence { id: ids[1].clone(), ends_ns: START + 10 * DAY_NS, ..silence("1") };
    assert_eq!(alertmanager.set_silence(longer).await.unwrap(), ids[1]);
    let id = alertmanager.set_silence(Silence { id: ids[2].clone(), ..silence("B") }).await.unwrap();
    assert_eq!(alertmanager.silence(&id, &UNRESTRICTED).unwrap().state(START), SilenceState::Active);
    assert_eq!(
        restarted(&alertmanager).await.silences(&UNRESTRICTED).unwrap(),
        alertmanager.silences(&UNRESTRICTED).unwrap()
    );
    assert_eq!(stored::<Silence>(&alertmanager, "fake/silences").await.len(), 150);

    alertmanager.shared.environment.clock.advance(6 * DAY_NS);
    alertmanager.set_silence(Silence { ends_ns: START + 7 * DAY_NS, ..silence("A") }).await.unwrap();
    assert_eq!(stored::<Silence>(&alertmanager, "fake/silences").await.len(), 2);
}

#[tokio::test]
async fn compiled_expressions_are_charged_and_stored_silences_load_beyond_the_limits() {
    let alertmanager = started(Limits::default(), 200_000).await;
    let mut large = silence(r"\pL{20}x");
    large.matchers[0].is_regex = true;
    let refused = alertmanager.set_silence(large.clone()).await.unwrap_err();
    assert!(refused.message().contains("trefoil.object_memory"), "{refused}");
    let content = serde_json::to_vec(&[Silence { id: "old".to_owned(), ..large }]).unwrap();
    let replace = |_| Ok(tenant_state::Edit::Replace(content.clone(), ()));
    alertmanager.shared.environment.documents.update("fake/silences", replace).await.unwrap();
    let other = restarted(&alertmanager).await;
    assert!(charged(&other, ObjectKind::Silence) > 100_000);
    other.expire_silence("old", &UNRESTRICTED).await.unwrap();
}

#[tokio::test]
async fn the_document_keeps_overrides_by_hand_behind_imported_ones() {
    let alertmanager = started(Limits::default(), u64::MAX).await;
    let schedule = "shop".to_owned();
    let person = "anna".to_owned();
    let entry =
        Override { id: String::new(), schedule, person, starts_ns: START, ends_ns: START + S, level: None };
    let id = alertmanager.add_override(entry.clone()).await.unwrap();
    let calendar = |events: usize, count: usize| {
        let event = format!(
            "BEGIN:VEVENT\nSUMMARY:ben\nDTSTART:20231114T220000Z\nDURATION:P1D\nRRULE:FREQ=DAILY;COUNT={count}\nEND:VEVENT\n"
        );
        format!("BEGIN:VCALENDAR\n{}END:VCALENDAR", event.repeat(events)).into_bytes()
    };
    for _ in 0..2 {
        assert_eq!(alertmanager.import_calendar("shop", &calendar(1, 300)).await.unwrap(), 300);
    }
    let overrides: Vec<Override> = stored(&alertmanager, "fake/covers").await;
    assert_eq!((overrides.len(), &overrides[300].id), (301, &id));
    assert_eq!(*restarted(&alertmanager).await.shared.state.lock().overrides.value, overrides);
    assert_eq!(*alertmanager.shared.state.lock().overrides.value, overrides);
    let refused = alertmanager.import_calendar("shop", &calendar(40, 250)).await.unwrap_err();
    assert!(refused.message().contains("would be 10001, but the limit is 10000"), "{refused}");
    alertmanager.import_calendar("shop", &calendar(0, 1)).await.unwrap();
    alertmanager.delete_override(&id).await.unwrap();
    assert_eq!(charged(&alertmanager, ObjectKind::OnCallOverride), 0);
}

#[tokio::test]
async fn acknowledgements_of_ended_alerts_make_room_for_others() {
    let alertmanager = started(Limits::default(), u64::MAX).await;
    alertmanager.put(alerts(0..5001, "text")).unwrap();
    let fingerprints =
        |hosts| alerts(hosts, "").iter().map(|alert| crate::alert::fingerprint(&alert.labels)).collect();
    alertmanager.acknowledge(&fingerprints(0..5000), "anna", &UNRESTRICTED).await.unwrap();
    let refused =
        alertmanager.acknowledge(&fingerprints(5000..5001), "ben", &UNRESTRICTED).await.unwrap_err();
    assert!(refused.message().contains("would be 5001, but the limit is 5000"), "{refused}");
    alertmanager.put(ended(alerts(7..8, "text"))).unwrap();
    alertmanager.acknowledge(&fingerprints(5000..5001), "ben", &UNRESTRICTED).await.unwrap();
    assert_eq!(stored::<Acknowledgement>(&alertmanager, "fake/acknowledgements").await.len(), 5000);
}

#[tokio::test]
async fn tenants_that_only_ask_leave_nothing_behind() {
    let setup = ConfigFiles::without_receiver().setup().unwrap();
    let service = AlertmanagerService::new(limited(Limits::default(), u64::MAX), setup);
    service.put(&Tenant::single(), alerts(0..1, "text")).unwrap();
    for number in 0..2000 {
        service.for_tenant(&Tenant::new(&format!("t{number}")).unwrap());
        assert!(service.running_count() <= 256);
    }
    assert_eq!(count(&service.for_tenant(&Tenant::single())), 1);
}

#[tokio::test]
async fn expired_silences_make_room_in_memory() {
    let mut environment = environment(&Bucket::memory(), &Arc::new(MemoryStore::new()));
    let own = Arc::get_mut(&mut environment).unwrap();
    own.quotas = Quotas::new(Limits::default().fixed(), 40_000, own.clock.clone(), own.registry.clone());
    let alertmanager = start(&environment, "route: {receiver: r}\nreceivers: [{name: r}]");
    alertmanager.ready().await;
    for index in 0..100 {
        let id = alertmanager.set_silence(silence(&index.to_string())).await.unwrap();
        alertmanager.expire_silence(&id, &UNRESTRICTED).await.unwrap();
    }
    assert!(alertmanager.silences(&UNRESTRICTED).unwrap().len() < 100);
}
