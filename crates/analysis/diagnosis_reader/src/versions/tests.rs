use super::*;
use base::unit::MINUTE_NS;

/// Changes since minute 60 of a service whose versions ran between these minutes.
fn changes(runs: &[(&str, i64, i64)]) -> Vec<(String, String, i64)> {
    let mut history = VersionHistory::default();
    let cart = ServiceId { name: "cart".into(), ..ServiceId::default() };
    for (version, from, to) in runs {
        history.add(&cart, version, from * MINUTE_NS, to * MINUTE_NS);
    }
    let changes = history.changes(&Services::default(), 60 * MINUTE_NS).into_iter();
    changes.map(|change| (change.previous, change.version, change.at_ns / MINUTE_NS)).collect()
}

#[test]
fn versions_that_replace_others_are_changes() {
    // Two processes are replaced one after the other.
    let found = changes(&[("1.0", 0, 70), ("1.0", 20, 75), ("1.1", 70, 100), ("1.1", 74, 110)]);
    assert_eq!(found, [("1.0".to_owned(), "1.1".to_owned(), 70)]);
    // The new version was bad.
    let found = changes(&[("1.0", 0, 70), ("1.1", 70, 90), ("1.0", 90, 120)]);
    assert_eq!(found, [("1.0".to_owned(), "1.1".to_owned(), 70), ("1.1".to_owned(), "1.0".to_owned(), 90)]);
}

#[test]
fn other_beginnings_are_no_changes() {
    assert_eq!(changes(&[("1.0", 70, 100)]), [], "a new service");
    assert_eq!(
        changes(&[("1.0", 0, 5), ("1.0", 65, 70), ("1.0", 90, 95)]),
        [],
        "a job that runs now and then"
    );
    assert_eq!(changes(&[("1.0", 0, 30), ("1.1", 30, 100)]), [], "before the range");
}
