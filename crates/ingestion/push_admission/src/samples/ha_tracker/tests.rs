use super::*;

#[test]
fn another_replica_takes_over_when_the_accepted_one_is_silent() {
    let tracker = HaTracker::default();
    let tenant = Tenant::single();
    let accepts = |cluster: &[u8], replica: &[u8], second: i64| {
        tracker.accepts(&tenant, cluster, replica, second * SECOND_NS)
    };
    assert!(accepts(b"c1", b"a", 0));
    assert!(!accepts(b"c1", b"b", 1));
    assert!(accepts(b"c2", b"b", 1), "clusters are independent");
    assert!(accepts(b"c1", b"a", 20));
    assert!(!accepts(b"c1", b"b", 50));
    assert!(accepts(b"c1", b"b", 51));
    assert!(!accepts(b"c1", b"a", 52));
    let other = Tenant::new("other").unwrap();
    assert!(tracker.accepts(&other, b"c1", b"a", 52 * SECOND_NS), "so are tenants");
}

#[test]
fn the_number_of_clusters_is_bounded() {
    let tracker = HaTracker::default();
    let tenant = Tenant::single();
    for cluster in 0..CLUSTERS_MAX + 10 {
        assert!(tracker.accepts(&tenant, &cluster.to_le_bytes(), b"a", 0));
    }
    assert_eq!(tracker.clusters.lock().len(), CLUSTERS_MAX);
    assert!(tracker.accepts(&tenant, b"new", b"a", FAILOVER_NS + 1));
    assert_eq!(tracker.clusters.lock().len(), 1);
}

#[test]
fn elections_are_shared_and_survive_a_restart() {
    let first = HaTracker::default();
    let tenant = Tenant::single();
    assert!(first.accepts(&tenant, b"c1", b"a", 100 * SECOND_NS));
    let restarted = HaTracker::default();
    restarted.merge(&first.elections());
    assert!(!restarted.accepts(&tenant, b"c1", b"b", 110 * SECOND_NS));
    assert!(restarted.accepts(&tenant, b"c1", b"b", 131 * SECOND_NS));
    // The other node hears of the later election, and does not bring back the earlier one.
    first.merge(&restarted.elections());
    restarted.merge(&first.elections());
    for tracker in [&first, &restarted] {
        assert!(!tracker.accepts(&tenant, b"c1", b"a", 132 * SECOND_NS));
    }
    // A replica whose requests reach only the other node is not silent.
    assert!(restarted.accepts(&tenant, b"c1", b"b", 160 * SECOND_NS));
    first.merge(&restarted.elections());
    assert!(!first.accepts(&tenant, b"c1", b"a", 170 * SECOND_NS));
}

#[test]
fn an_outdated_election_does_not_replace_a_replica_that_was_elected_again() {
    let current = HaTracker::default();
    let outdated = HaTracker::default();
    let tenant = Tenant::single();
    let elect = |replica: &[u8], second: i64| {
        assert!(current.accepts(&tenant, b"c1", replica, second * SECOND_NS));
        current.elections()
    };
    let [first, second, third] = [elect(b"a", 0), elect(b"b", 100), elect(b"a", 200)];
    for elections in [first, third, second] {
        outdated.merge(&elections);
    }
    assert!(
        outdated.accepts(&tenant, b"c1", b"a", 201 * SECOND_NS)
            && !outdated.accepts(&tenant, b"c1", b"b", 202 * SECOND_NS)
    );
    assert_eq!(outdated.elections()[0].elected_ms, 200_000);
}
