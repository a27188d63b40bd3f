use super::*;
use base::disk::DiskSpace;

const GB: u64 = 1_000_000_000;

fn disk(total_gb: u64, stored_gb: u64, free_gb: u64) -> Disk {
    Disk {
        space: DiskSpace { free_bytes: free_gb * GB, total_bytes: total_gb * GB },
        usable_bytes: free_gb * GB,
        stored_bytes: stored_gb * GB,
        ..Disk::default()
    }
}

/// Whether a warning begins, and whether one goes on.
fn warns(disk: Disk) -> [bool; 2] {
    [false, true].map(|was_warned| severity(&disk, was_warned).is_some())
}

#[test]
fn a_warning_begins_a_week_ahead_and_does_not_flap() {
    let in_days = |days: i64| Disk { full_in_ns: Some(days * DAY_NS), ..disk(1000, 500, 500) };
    assert_eq!([7, 8, 9].map(in_days).map(warns), [[true, true], [false, true], [false, false]]);
    assert_eq!(
        warning(&in_days(7)).problem,
        "The disk of the stored data will be full in about 7 days: 500.0 GB of 1.0 TB are free."
    );
}

#[test]
fn the_default_limit_warns_a_week_ahead_and_while_it_deletes() {
    let in_days = |days: i64| Disk {
        default_limit_bytes: 800 << 30,
        limit_in_ns: Some(days * DAY_NS),
        ..disk(1000, 500, 500)
    };
    assert_eq!([0, 7, 9].map(in_days).map(warns), [[true, true], [true, true], [false, false]]);
    assert!(warning(&in_days(7)).problem.contains("will reach its default limit of 800GB in about 7 days"));
    assert!(warning(&Disk { is_full: true, ..in_days(0) }).problem.contains("is full"));
}

#[test]
fn little_space_warns_without_an_estimate() {
    assert_eq!(warns(disk(1000, 910, 90)), [true, true]);
    assert_eq!(warns(disk(1000, 890, 110)), [false, true]);
    assert_eq!(warns(disk(1000, 1, 20)), [false, false], "others use the disk, and enough is left");
    assert_eq!(warns(disk(1000, 1, 2)), [true, true]);
    assert_eq!(warns(disk(10, 1, 2)), [false, false], "a fifth of a small disk");
}

#[test]
fn the_free_space_that_the_operator_chose_warns_only_if_retention_cannot_keep_it() {
    let kept = |free_gb| Disk { kept_free_bytes: 20 * GB, ..disk(1000, 980, free_gb) };
    assert_eq!([19, 9].map(kept).map(warns), [[false, false], [true, true]]);
    assert_eq!(severity(&Disk { is_full: true, ..kept(19) }, false), Some(Severity::Critical));
}
