use super::*;
use model::memory_store::MemoryStore;

const S: i64 = 1_000_000_000;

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
    let mut log = NotificationLog::default();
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

#[tokio::test]
async fn the_log_is_read_from_the_lines() {
    let (store, tenant) = (MemoryStore::new(), Tenant::single());
    write(&store, &tenant, S, &notification(&["a"], &[])).await.unwrap();
    write(&store, &tenant, 2 * S, &notification(&["a", "b"], &[])).await.unwrap();
    let log = read(&store, &tenant, 3 * S).await.unwrap();
    assert_eq!(log.reason(&notification(&["a", "b"], &[]), true, Period::seconds(100), 50 * S), None);
}

#[tokio::test]
async fn failures_are_listed_and_change_nothing() {
    let (store, tenant) = (MemoryStore::new(), Tenant::single());
    let sent = Notification { answer: "200 OK".to_owned(), ..notification(&["a"], &[]) };
    let failed = Notification { error: "the service is busy".to_owned(), ..notification(&["a", "b"], &[]) };
    for (time, notification) in [(S, &sent), (2 * S, &failed), (3 * S, &sent), (4 * S, &failed)] {
        write(&store, &tenant, time, notification).await.unwrap();
    }
    let log = read(&store, &tenant, 5 * S).await.unwrap();
    assert_eq!(
        log.reason(&notification(&["a", "b"], &[]), true, Period::seconds(100), 5 * S),
        Some(Reason::NewAlerts)
    );
    let range = TimeRange::new(0, 4 * S);
    let newest_of = |limit, has_failed: bool| {
        newest(&store, &tenant, range, limit, move |notification: &Notification| {
            !has_failed || !notification.error.is_empty()
        })
    };
    assert_eq!(newest_of(2, false).await.unwrap(), [(3 * S, sent.clone()), (2 * S, failed.clone())]);
    assert_eq!(newest_of(9, true).await.unwrap(), [(2 * S, failed)]);
}
