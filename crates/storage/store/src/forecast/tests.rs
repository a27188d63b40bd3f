//! Histories of blocks, and the days after which they fill a disk.

use super::*;
use model::{Signal, Tenant};

const NOW_NS: i64 = 20_000 * DAY_NS;
const GB: u64 = 1_000_000_000;
const TIMES: Times = Times { now_ns: NOW_NS, confirmed_ns: NOW_NS, unflushed_ns: 2 * HOUR_NS };

/// A block with the rows of the hour that began `hours` ago.
fn block(hours: i64, size_bytes: u64) -> BlockMeta {
    let min_ns = NOW_NS - hours * HOUR_NS;
    let max_ns = NOW_NS - (hours - 1) * HOUR_NS - 1;
    BlockMeta {
        name: String::new(),
        tenant: Tenant::single(),
        signal: Signal::default(),
        min_ns,
        max_ns,
        received_min_ns: min_ns,
        received_max_ns: max_ns,
        rows: 1,
        streams: 1,
        raw_bytes: size_bytes,
        size_bytes,
        tail_bytes: 0,
        downsampled: None,
        is_dense: false,
        late: Vec::new(),
    }
}

/// Hourly blocks of the last `hours`, except for the unflushed ones. `daily_gb` gives the intake by the age in hours.
fn history(hours: i64, daily_gb: impl Fn(i64) -> u64) -> Vec<BlockMeta> {
    (3..=hours).map(|age| block(age, daily_gb(age) * GB / 24)).collect()
}

/// Days until `free_gb` are used, rounded. A period of 0 days keeps rows forever.
fn days_left(blocks: Vec<BlockMeta>, period_days: &[i64], size_max_gb: u64, free_gb: u64) -> Option<i64> {
    let periods_ns = period_days.iter().map(|days| if *days == 0 { FOREVER_NS } else { days * DAY_NS });
    let group = RetentionGroup {
        periods_ns: periods_ns.collect(),
        blocks: blocks.into_iter().map(Arc::new).collect(),
    };
    let left_ns = Growth::of_signal(&[group], size_max_gb * GB, TIMES).time_to_ns(free_gb * GB)?;
    Some((left_ns + DAY_NS / 2) / DAY_NS)
}

#[test]
fn a_steady_intake_gives_an_estimate_after_some_hours() {
    for (hours, expected) in [(4, None), (6, Some(10)), (50, Some(10)), (9000, Some(10))] {
        assert_eq!(days_left(history(hours, |_| 10), &[0], 0, 100), expected, "{hours} hours");
    }
    assert_eq!(days_left(history(9000, |_| 10), &[0], 0, 4000), None, "beyond a year");
    assert_eq!(days_left(Vec::new(), &[0], 0, 0), None);
}

#[test]
fn compaction_changes_nothing_and_dense_encoding_little() {
    let day =
        |age: i64| BlockMeta { received_min_ns: NOW_NS - age * DAY_NS, ..block(age * 24 - 23, 10 * GB) };
    assert_eq!(days_left((1..30).map(day).collect(), &[0], 0, 100), Some(10));
    assert_eq!(days_left(history(720, |age| if age < 26 { 14 } else { 10 }), &[0], 0, 100), Some(9));
}

#[test]
fn an_import_is_no_intake() {
    let of_old_rows = |age| BlockMeta { max_ns: NOW_NS - 90 * DAY_NS, ..block(age, 50 * GB) };
    let mut young = history(30, |_| 10);
    young.extend((3..30).map(of_old_rows));
    assert_eq!(days_left(young, &[0], 0, 100), Some(10));
    let burst = history(720, |age| if (5..10).contains(&age) { 5000 } else { 10 });
    assert_eq!(days_left(burst, &[0], 0, 100), Some(9));
}

#[test]
fn a_lasting_rise_counts_within_a_day() {
    assert_eq!(days_left(history(720, |age| if age < 24 { 50 } else { 1 }), &[0], 0, 100), Some(2));
}

#[test]
fn retention_that_keeps_the_size_level_gives_no_estimate() {
    let weekly = |age: i64| if age / 24 % 7 < 2 { 3 } else { 10 };
    assert_eq!(days_left(history(30 * 24, weekly), &[30], 0, 15), None);
    assert_eq!(days_left(history(30 * 24, weekly), &[0], 0, 15), Some(2));
    assert_eq!(days_left(history(48, |_| 10), &[2], 0, 2), None, "a period of less than a week");
    assert_eq!(days_left(history(720, |_| 10), &[0], 300, 5), None, "a size limit");
}

#[test]
fn retention_that_comes_too_late_gives_an_estimate() {
    assert_eq!(days_left(history(240, |_| 10), &[30], 0, 150), Some(15));
    assert_eq!(days_left(history(240, |_| 10), &[30], 0, 250), None);
    assert_eq!(days_left(history(240, |_| 10), &[0], 500, 150), Some(15));
    let doubled = history(720, |age| if age < 240 { 20 } else { 10 });
    assert_eq!(days_left(doubled, &[30], 0, 50), Some(5));
}

#[test]
fn only_the_streams_that_outlast_a_shorter_period_add_to_the_size() {
    let few_stay = history(2400, |age| if age < 30 * 24 { 10 } else { 1 });
    assert_eq!(days_left(few_stay, &[30, 0], 0, 50), Some(50));
    assert_eq!(days_left(history(30 * 24, |_| 10), &[30, 0], 0, 5), None, "no stream stays");
}
