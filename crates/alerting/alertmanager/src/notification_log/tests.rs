use super::*;
use base::unit::Period;
use model::memory_store::MemoryStore;
use quota::{ObjectKind, Quotas};

async fn write(store: &MemoryStore, tenant: &Tenant, sent_ns: i64, entry: &Notification) -> Result<()> {
    LogWriter::new(Arc::new(store.clone()), tenant.clone())
        .write(&Arc::new(LogLine::new(sent_ns, entry)))
        .await
}

const S: i64 = 1_000_000_000;

fn charge() -> Charge {
    Quotas::default().charge(&Tenant::single(), ObjectKind::Alert)
}

fn notification(firing: &[&str], resolved: &[&str]) -> Notification {
    let set = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
    Notification {
        key: NotificationKey {
            receiver: "team".to_owned(),
            integration: "webhook[0]".to_owned(),
            group: "{}:{alertname=\"A\"}".to_owned(),
        },
        status: "firing".to_owned(),
        firing: set(firing),
        resolved: set(resolved),
        ..Notification::default()
    }
}

#[test]
fn only_changes_and_repetitions_are_sent() {
    let mut log = NotificationLog::new(charge());
    let repeat = Period::seconds(100);
    assert_eq!(log.reason(&notification(&["a"], &[]), true, repeat, 0), Some(Reason::First));
    assert_eq!(log.reason(&notification(&[], &["a"]), true, repeat, 0), None, "nobody was told of it");
    log.insert(0, notification(&["a", "b"], &[]));
    for (firing, resolved, second, expected) in [
        (&["a", "b"][..], &[][..], 50, None),
        (&["a", "b"], &[], 101, Some(Reason::Repeated)),
        (&["a", "b", "c"], &[], 50, Some(Reason::NewAlerts)),
        (&["a"], &[], 50, None),
        (&["a"], &["b"], 50, Some(Reason::SomeResolved)),
        (&[], &["a", "b"], 50, Some(Reason::AllResolved)),
    ] {
        let next = notification(firing, resolved);
        assert_eq!(log.reason(&next, true, repeat, second * S), expected, "{next:?}");
    }
    assert_eq!(log.reason(&notification(&["a"], &["b"]), false, repeat, 50 * S), None);
    let last = log.reason(&notification(&[], &["a"]), false, repeat, 50 * S);
    assert_eq!(last, Some(Reason::AllResolved), "so that the log is right");
    log.remove_before(S);
    assert_eq!(log.reason(&notification(&["a"], &[]), true, repeat, S), Some(Reason::First));
}

#[test]
fn holders_agree_on_the_message_that_was_delivered_last() {
    let [mut majority, mut cut_off] = [(); 2].map(|()| NotificationLog::new(charge()));
    majority.date_back(20 * S);
    let resolved = majority.insert(20 * S, notification(&[], &["a"]));
    // This holder's retries succeed only after the other has sent the end.
    cut_off.date_back(30 * S);
    let late = cut_off.insert(10 * S, notification(&["a"], &[]));
    for (mut log, entry) in [(majority, late), (cut_off, resolved)] {
        log.learn(vec![entry]);
        let reason = log.reason(&notification(&[], &["a"]), true, Period::seconds(100), 40 * S);
        assert_eq!(reason, Some(Reason::AllResolved));
    }
}

#[tokio::test]
async fn an_unanswered_message_keeps_the_earlier_alerts_open_after_a_restart() {
    let [lasting, ended] = ["1", "2"].map(|pod| Labels::from_pairs([("alertname", "A"), ("pod", pod)]));
    let [lasting_id, ended_id] =
        [&lasting, &ended].map(|labels| format!("{:016x}", crate::alert::fingerprint(labels)));
    let delivered = Notification {
        alerts: [&lasting, &ended].map(KnownAlert::with_labels).into(),
        ..notification(&[&lasting_id, &ended_id], &[])
    };
    let unanswered = Notification {
        status: UNANSWERED.to_owned(),
        alerts: vec![KnownAlert::with_labels(&lasting)],
        ..notification(&[], &[&lasting_id])
    };
    let store = MemoryStore::new();
    write(&store, &Tenant::single(), S, &delivered).await.unwrap();
    write(&store, &Tenant::single(), 2 * S, &unanswered).await.unwrap();
    let (mut log, _) = read(&store, &Tenant::single(), 3 * S, charge()).await.unwrap();
    assert!(log.awaits_end(&notification(&[&lasting_id], &[&ended_id])));
    let open = Vec::from_iter(log.take_open_alerts(3 * S).into_iter().map(|open| open.alert.labels));
    assert_eq!(open, [lasting, ended]);
}

#[tokio::test]
async fn states_from_before_a_rollback_are_dropped() {
    let group = GroupState::new(alert_state::Header { key: "g".to_owned(), ..Default::default() });
    // Entries of earlier releases name no incident.
    for (incident, groups_count) in [("key", 1), ("", 0)] {
        let store = MemoryStore::new();
        let tenant = Tenant::single();
        let sent = Notification { incident: incident.to_owned(), ..notification(&[], &["a"]) };
        write(&store, &tenant, S, &state_entries(&group, group.records())[0]).await.unwrap();
        write(&store, &tenant, 2 * S, &sent).await.unwrap();
        let mut log = read(&store, &tenant, 3 * S, charge()).await.unwrap().0;
        assert_eq!(log.take_alerts(3 * S).0.len(), groups_count, "{incident:?}");
    }
}

#[tokio::test]
async fn the_log_is_read_from_the_lines() {
    let store = MemoryStore::new();
    let tenant = Tenant::single();
    write(&store, &tenant, S, &notification(&["a"], &[])).await.unwrap();
    write(&store, &tenant, 2 * S, &notification(&["a", "b"], &[])).await.unwrap();
    let log = read(&store, &tenant, 3 * S, charge()).await.unwrap().0;
    assert_eq!(log.reason(&notification(&["a", "b"], &[]), true, Period::seconds(100), 50 * S), None);
}

#[tokio::test]
async fn failures_are_listed_and_change_nothing() {
    let store = MemoryStore::new();
    let tenant = Tenant::single();
    let sent = Notification { answer: "200 OK".to_owned(), ..notification(&["a"], &[]) };
    let failed = Notification { error: "the service is busy".to_owned(), ..notification(&["a", "b"], &[]) };
    for (time, notification) in [(S, &sent), (2 * S, &failed), (3 * S, &sent), (4 * S, &failed)] {
        write(&store, &tenant, time, notification).await.unwrap();
    }
    let log = read(&store, &tenant, 5 * S, charge()).await.unwrap().0;
    assert_eq!(
        log.reason(&notification(&["a", "b"], &[]), true, Period::seconds(100), 5 * S),
        Some(Reason::NewAlerts)
    );
    let range = TimeRange::new(0, 4 * S);
    let memory = ByteBudget::unbounded("test");
    let newest_of = |limit, has_failed: bool| {
        newest(&store, &tenant, (range, limit), &memory, move |sent_ns, notification| {
            (!has_failed || !notification.error.is_empty()).then_some(((sent_ns, notification), 1))
        })
    };
    assert_eq!(newest_of(2, false).await.unwrap(), [(3 * S, sent.clone()), (2 * S, failed.clone())]);
    assert_eq!(newest_of(9, true).await.unwrap(), [(2 * S, failed)]);
}

#[tokio::test]
async fn a_log_that_is_larger_than_the_memory_is_read_in_part_and_says_so() {
    let store = MemoryStore::new();
    let tenant = Tenant::single();
    let annotations = Labels::from_pairs([("text", "x".repeat(100_000).as_str())]);
    let of_group = |group: i64| {
        let alert =
            Alert { annotations: annotations.clone(), ..crate::alert::tests::alert("A", "h", 0, 9, 0) };
        let mut sent = Notification { alerts: KnownAlert::firing(&[alert], 0), ..notification(&["a"], &[]) };
        sent.key.group = format!("{group}:{{}}");
        sent
    };
    for group in 0..100 {
        write(&store, &tenant, S + group, &of_group(group)).await.unwrap();
    }
    let limits = limits::Limits::default().fixed();
    let quotas = Quotas::new(limits, 10_200_000, base::Clock::System, base::metrics::Registry::default());
    let mut log = read(&store, &tenant, 2 * S, quotas.charge(&tenant, ObjectKind::Alert)).await.unwrap().0;
    assert!(quotas.charged_bytes(&tenant, ObjectKind::Alert) <= 5_100_000);
    assert_eq!((log.take_open_alerts(2 * S).len(), log.take_losses()), (50, 50));
    let is_known = |group| log.reason(&of_group(group), true, Period::seconds(100), 2 * S).is_none();
    assert!((0..100).all(is_known), "nobody is notified again");
}

#[test]
fn groups_that_have_ended_are_forgotten_first() {
    let quotas = Quotas::default();
    let tenant = Tenant::single();
    let mut log = NotificationLog::new(quotas.charge(&tenant, ObjectKind::Alert));
    log.insert(0, notification(&["a"], &[]));
    for group in 0..20_000 {
        let mut ended = notification(&[], &["b"]);
        ended.key.group = group.to_string();
        log.insert(S, ended);
    }
    assert!(quotas.charged_bytes(&tenant, ObjectKind::Alert) <= 4 << 20);
    assert_eq!(log.reason(&notification(&["a"], &[]), true, Period::seconds(100), S), None);
}

#[tokio::test]
async fn the_lines_of_a_storm_are_written_in_few_batches() {
    struct CountingStore(MemoryStore, parking_lot::Mutex<usize>);
    impl model::Append for CountingStore {
        fn append(&self, batch: model::Batch) -> model::BoxFuture<'_, Result<model::Ack>> {
            *self.1.lock() += 1;
            self.0.append(batch)
        }
    }
    let store = Arc::new(CountingStore(MemoryStore::new(), 0.into()));
    let writer = LogWriter::new(store.clone(), Tenant::single());
    let lines =
        Vec::from_iter((1..=1000).map(|at| Arc::new(LogLine::new(at * S, &notification(&["a"], &[])))));
    futures_util::future::try_join_all(lines.iter().map(|line| writer.write(line))).await.unwrap();
    let mut count = 0;
    visit(&store.0, &Tenant::single(), TimeRange::new(0, 2000 * S), |_| count += 1).await.unwrap();
    assert!(count == 1000 && *store.1.lock() < 20, "{count} lines in {} batches", store.1.lock());
}
