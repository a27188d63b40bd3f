use super::*;
use model::{MatchOp, Matcher, Signal};

/// A request for the streams with all `labels`.
fn erasure(labels: &[(&str, &str)], created_ns: i64) -> Erasure {
    let matchers = labels.iter().map(|(name, value)| Matcher::new(name, MatchOp::Equal, value).unwrap());
    Erasure::of_streams(Tenant::single(), Signal::Line, matchers.collect(), created_ns)
}

fn arrivals_ns(erasures: &Erasures) -> Vec<i64> {
    let mut times_ns: Vec<_> = erasures.0.iter().map(|erasure| erasure.created_ns).collect();
    times_ns.sort_unstable();
    times_ns
}

#[test]
fn readings_and_requests_keep_their_order_whatever_the_clock_does() {
    let tenant = Tenant::single();
    for clock_ns in [[10, 20, 30, 40], [10; 4], [40, 30, 20, 10], [0; 4]] {
        let known = KnownErasures::default();
        known.learn(&erasure(&[], 1), clock_ns[0]);
        let between = known.begin_reading(&tenant, Vec::new(), clock_ns[1]);
        known.learn(&erasure(&[], 2), clock_ns[2]);
        let last = known.begin_reading(&tenant, Vec::new(), clock_ns[3]);
        assert_eq!(arrivals_ns(&known.learned_since(&tenant, &between)), [2], "{clock_ns:?}");
        assert!(known.learned_since(&tenant, &last).is_empty(), "{clock_ns:?}");
        assert_eq!((between.known_ns, last.known_ns), (1, 2));
        assert!(between.time_ns >= clock_ns[1] && last.time_ns > between.time_ns, "{clock_ns:?}");
    }
}

#[test]
fn an_outdated_reading_says_so_and_misses_its_requests_on_every_node() {
    let tenant = Tenant::single();
    let known = KnownErasures::default();
    for created_ns in [9, 10, 20] {
        known.learn(&erasure(&[], created_ns), 30);
    }
    let reading = known.begin_reading(&tenant, vec![Tenant::new("other").unwrap()], 40);
    assert!(!reading.is_outdated() && known.missed_by(&tenant, &reading).is_empty());
    let outdated = Erasures(vec![erasure(&[], 10)]).outdate(&reading);
    assert!(outdated.is_outdated() && !known.missed_by(&tenant, &outdated).is_empty());
    assert_eq!(outdated.other_tenants, reading.other_tenants);
    assert_eq!(arrivals_ns(&known.missed_by(&tenant, &outdated)), [10, 20]);
    assert_eq!(arrivals_ns(&known.missed_by(&tenant, &Reading::before_requests_after(10))), [20]);
}

#[test]
fn the_memory_of_a_reading_counts_each_name_and_its_text() {
    let reading = Reading {
        other_tenants: vec![Tenant::new("shop").unwrap()],
        plain_labels: vec![String::new(), "x".repeat(1000)],
        ..Reading::default()
    };
    assert_eq!((Reading::default().list_bytes(), reading.list_bytes()), (0, 1004 + 3 * size_of::<String>()));
}

#[test]
fn only_new_requests_that_hide_rows_are_learned_and_they_are_remembered_for_30_days() {
    for (later_ns, remembered) in [(30 * DAY_NS - 1, vec![1, 2]), (30 * DAY_NS, vec![2])] {
        let known = KnownErasures::default();
        let first = erasure(&[], 1);
        assert!(!known.learn(&Erasure { stage: ErasureStage::Due, ..first.clone() }, DAY_NS));
        assert!(known.learn(&first, DAY_NS) && !known.learn(&first, DAY_NS));
        assert!(known.learn(&erasure(&[], 2), DAY_NS + later_ns));
        assert_eq!(arrivals_ns(&known.missed_by(&Tenant::single(), &Reading::default())), remembered);
    }
}

#[test]
fn a_request_names_the_labels_that_its_conditions_need() {
    let labels = Labels::from_pairs([("app", "shop"), ("pod", "1"), ("user", "7")]);
    for (named, deleted) in [
        (vec![("user", "7")], vec!["user"]),
        (vec![("app", "shop"), ("user", "7")], vec!["app", "user"]),
        (vec![("app", "shop"), ("user", "8")], vec![]),
    ] {
        let erasures = Erasures(vec![erasure(&named, 10)]);
        assert_eq!(erasures.deleted_labels(&labels), deleted);
        assert_eq!(erasures.covers_labels(&labels), !deleted.is_empty());
        assert!(!erasures.covers_text(&labels, "7"), "the request has no filter on texts");
    }
}

#[test]
fn a_request_for_old_rows_names_no_label_of_a_current_alert() {
    let of_old_rows = erasure(&[("user", "7")], 10);
    let end_ns = of_old_rows.rows.range().end_ns;
    for (created_ns, is_covered) in [(end_ns + DAY_NS - 1, true), (end_ns + DAY_NS, false)] {
        let erasures = Erasures(vec![Erasure { created_ns, ..of_old_rows.clone() }]);
        assert_eq!(erasures.covers_labels(&Labels::from_pairs([("user", "7")])), is_covered);
    }
}
