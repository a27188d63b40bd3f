use super::*;
use crate::expand::AlertTexts;

fn alert(tenant: &str, name: &str, ends_ns: i64) -> Arc<QueuedAlert> {
    let texts = AlertTexts::new(Labels::from_pairs([("alertname", name)]), [].into());
    let message = AlertMessage {
        texts,
        starts_ns: 0,
        ends_ns,
        generator_url: String::new(),
        value: None,
        failure: None,
        causes: Vec::new(),
        provenance: None,
        reading: None,
    };
    Arc::new(QueuedAlert { tenant: Tenant::new(tenant).unwrap(), message })
}

fn names(alerts: &[Arc<QueuedAlert>]) -> String {
    let name = |alert: &Arc<QueuedAlert>| alert.message.texts.labels.get("alertname").unwrap().to_owned();
    alerts.iter().map(name).collect()
}

#[test]
fn batches_are_of_one_tenant_and_have_the_newest_messages() {
    let mut queue = AlertQueue::new(10);
    for (tenant, name, ends_ns) in [("t", "a", 1), ("u", "b", 1), ("t", "c", 1), ("t", "a", 2)] {
        assert_eq!(queue.push(alert(tenant, name, ends_ns)), 0);
    }
    let batch = queue.take(10);
    assert_eq!((names(&batch).as_str(), batch[0].message.ends_ns), ("ac", 2));
    queue.push(alert("t", "a", 3));
    queue.put_back(batch);
    assert_eq!(names(&queue.take(10)), "b");
    let batch = queue.take(1);
    assert_eq!((names(&batch).as_str(), batch[0].message.ends_ns), ("a", 3), "the newer message stays");
    assert_eq!(names(&queue.take(10)), "c");
    assert!(queue.take(10).is_empty());
}

#[test]
fn a_full_queue_drops_the_oldest() {
    let mut queue = AlertQueue::new(2);
    let dropped: Vec<_> = ["a", "b", "b", "c"].map(|name| queue.push(alert("t", name, 1))).into();
    assert_eq!(dropped, [0, 0, 0, 1]);
    assert_eq!((queue.len(), names(&queue.take(10)).as_str()), (2, "bc"));
}

#[test]
fn a_flood_of_one_tenant_drops_only_its_own_alerts() {
    let annotations: crate::expand::Annotations = [("a".to_owned(), "x".repeat(1 << 20))].into();
    for (capacity, expected) in [(10, 10), (1000, 64)] {
        let mut queue = AlertQueue::new(capacity);
        queue.push(alert("quiet", "q", 1));
        for number in 0..100 {
            let mut large = QueuedAlert::clone(&alert("loud", &number.to_string(), 1));
            large.message.texts.annotations = annotations.clone();
            queue.push(Arc::new(large));
        }
        assert_eq!((queue.len(), names(&queue.take(10)).as_str()), (expected, "q"));
        assert_eq!(queue.take(10).len(), 2, "a request has few large alerts");
    }
}
