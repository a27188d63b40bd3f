use super::*;
use crate::alert::tests::alert;

const S: i64 = 1_000_000_000;

fn root() -> Route {
    let text = "{receiver: r, group_by: [alertname], group_wait: 10s, group_interval: 60s}";
    Route::parse(&config::yaml::from_str(text).unwrap()).unwrap()
}

fn dispatcher() -> Dispatcher {
    Dispatcher::new(&Quotas::default(), &Tenant::single())
}

fn due(dispatcher: &mut Dispatcher, second: i64) -> Vec<(String, usize)> {
    dispatcher.take_due(second * S).iter().map(|group| (group.id.to_string(), group.alerts.len())).collect()
}

#[test]
fn a_group_waits_for_more_alerts() {
    let mut dispatcher = dispatcher();
    let root = root();
    dispatcher.insert(&root, &Arc::new(alert("A", "a", 100, 500, 100)), 100 * S).unwrap();
    dispatcher.insert(&root, &Arc::new(alert("A", "b", 105, 500, 105)), 105 * S).unwrap();
    dispatcher.insert(&root, &Arc::new(alert("B", "a", 108, 500, 108)), 108 * S).unwrap();
    assert_eq!(dispatcher.next_ns(), Some(110 * S));
    assert!(due(&mut dispatcher, 109).is_empty());
    assert_eq!(due(&mut dispatcher, 110), [("{}:{alertname=\"A\"}".to_owned(), 2)]);
    assert_eq!(due(&mut dispatcher, 118).len(), 1);
    dispatcher.insert(&root, &Arc::new(alert("A", "c", 120, 500, 120)), 120 * S).unwrap();
    assert!(due(&mut dispatcher, 169).is_empty(), "changes wait for the interval");
    assert_eq!(due(&mut dispatcher, 170)[0].1, 3);
}

#[test]
fn old_alerts_need_no_wait() {
    let mut dispatcher = dispatcher();
    dispatcher.insert(&root(), &Arc::new(alert("A", "a", 10, 500, 100)), 100 * S).unwrap();
    assert_eq!(due(&mut dispatcher, 100).len(), 1);
}

#[test]
fn resolved_alerts_leave_the_group_once_they_are_notified() {
    let mut dispatcher = dispatcher();
    let root = root();
    dispatcher.insert(&root, &Arc::new(alert("A", "a", 100, 105, 105)), 105 * S).unwrap();
    let group = dispatcher.take_due(115 * S).pop().unwrap();
    dispatcher.insert(&root, &Arc::new(alert("A", "a", 116, 500, 116)), 116 * S).unwrap();
    dispatcher.remove_resolved(&group.id, &group.alerts, 115 * S);
    assert_eq!(dispatcher.groups_from(None).next().unwrap().alerts.len(), 1, "it fires again");
    dispatcher.insert(&root, &Arc::new(alert("A", "a", 116, 120, 120)), 120 * S).unwrap();
    let group = dispatcher.take_due(175 * S).pop().unwrap();
    dispatcher.remove_resolved(&group.id, &group.alerts, 175 * S);
    assert!(due(&mut dispatcher, 300).is_empty());
    assert_eq!((dispatcher.groups_from(None).count(), dispatcher.memory_bytes()), (0, 0));
}

proptest::proptest! {
    /// Each outage has its pause before it, its length, its host, and the way in which its alert leaves the group.
    #[test]
    fn earlier_outages_do_not_delay_the_first_notification(
        outages in proptest::collection::vec((0..90_i64, 11..200_i64, 0..2_usize, 0..3_u8), 2..6),
    ) {
        let mut dispatcher = dispatcher();
        let root = root();
        let mut now = 100;
        for (pause, length, host, exit) in outages {
            now += pause;
            assert!(due(&mut dispatcher, now).is_empty());
            let outage = Arc::new(alert("A", ["a", "b"][host], now, now + length, now));
            let id = GroupId::of(&root, &outage.labels);
            dispatcher.insert(&root, &outage, now * S).unwrap();
            assert_eq!(dispatcher.next_ns(), Some((now + 10) * S), "only group_wait passes");
            while !outage.is_resolved(now * S) {
                now = dispatcher.next_ns().unwrap() / S;
                assert_eq!(due(&mut dispatcher, now).len(), 1);
            }
            match exit {
                0 => dispatcher.remove_resolved(&id, &[outage], now * S),
                1 => dispatcher.remove(&root, &outage),
                _ => {
                    dispatcher.remove(&root, &outage);
                    dispatcher.insert_departed(&root, &id, &outage, now * S).unwrap();
                    assert!(dispatcher.next_ns().is_some(), "receivers wait for the departed alert");
                    dispatcher.remove_departed(&id, &outage.labels);
                }
            }
        }
        assert_eq!((dispatcher.next_ns(), dispatcher.memory_bytes()), (None, 0));
    }
}
