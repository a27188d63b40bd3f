use super::*;
use base::unit::{HOUR_NS, MINUTE_NS};
use proptest::prelude::*;

/// Notes `batches` as a head does. Each has its arrival and the times of its rows.
fn noted(batches: &[(i64, Vec<i64>)]) -> Vec<LateRows> {
    let mut list = Vec::new();
    for (arrived_ns, times_ns) in batches {
        list.extend(LateRows::among(times_ns.iter().copied(), *arrived_ns));
        if list.len() > 64 {
            merge_down(&mut list, 32);
        }
    }
    list
}

proptest! {
    #[test]
    fn every_late_row_is_found_by_its_arrival(
        steps in prop::collection::vec((0..30_000_i64, prop::collection::vec(0..40_u32, 0..20)), 1..200),
        count_max in 1..40_usize,
    ) {
        let mut now_ns = 100 * HOUR_NS;
        let batch = |(pause_ms, delays): &(i64, Vec<u32>)| {
            now_ns += pause_ms * 1_000_000;
            (now_ns, delays.iter().map(|delay| now_ns - (1_i64 << (delay + 5))).collect::<Vec<_>>())
        };
        let batches: Vec<_> = steps.iter().map(batch).collect();
        let mut list = noted(&batches);
        merge_down(&mut list, count_max);
        prop_assert!(list.len() <= count_max);
        for (arrived_ns, times_ns) in &batches {
            for ts_ns in times_ns.iter().filter(|ts_ns| arrived_ns - *ts_ns >= LATE_NS_MIN) {
                prop_assert!(!runs_since(&list, *arrived_ns, TimeRange::new(*ts_ns, ts_ns + 1)).is_empty());
            }
        }
    }
}

#[test]
fn a_long_span_does_not_make_the_time_after_it_late() {
    let every_5_s = (0..1440).map(|number| 100 * HOUR_NS + number * 5 * SECOND_NS);
    let mut batches: Vec<_> =
        every_5_s.map(|now_ns| (now_ns, vec![now_ns - 4 * SECOND_NS, now_ns])).collect();
    let now_ns = batches[1439].0;
    let long_ns = batches[1435].0 - HOUR_NS;
    batches[1435].1.push(long_ns);
    let runs = runs_since(&noted(&batches), now_ns - MINUTE_NS, TimeRange::ALL);
    let old: Vec<_> = runs.iter().filter(|run| run.min_ns < now_ns - 3 * MINUTE_NS).collect();
    assert_eq!(old, [&RunStats { min_ns: long_ns, max_ns: long_ns, rows: 0, bytes: 0 }]);
    assert!(noted(&[(now_ns, vec![now_ns - SECOND_NS, now_ns + HOUR_NS])]).is_empty());
}

#[test]
fn a_rewritten_block_inherits_the_recent_arrivals_of_its_rows() {
    let now_ns = 100 * HOUR_NS;
    let late = |age_ns: i64, min_ns, max_ns| LateRows { arrived_ns: now_ns - age_ns, min_ns, max_ns };
    let list = [late(MINUTE_NS, 5, 15), late(MINUTE_NS, 30, 40), late(25 * HOUR_NS, 12, 18)];
    assert_eq!(inherited(&list, &(10..=20), now_ns), [late(MINUTE_NS, 10, 15)]);
}
