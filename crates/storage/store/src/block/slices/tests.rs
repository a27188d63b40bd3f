use super::*;
use proptest::prelude::*;

const ROW_BYTES: u64 = 400;

fn stats(ts_ns: &[i64]) -> RunStats {
    let min_ns = *ts_ns.iter().min().unwrap();
    let max_ns = *ts_ns.iter().max().unwrap();
    RunStats { min_ns, max_ns, rows: ts_ns.len() as u64, bytes: ROW_BYTES * ts_ns.len() as u64 }
}

/// Bytes of each slice of `runs`, which belong to `streams` streams in turn.
fn slice_bytes(runs: &[Vec<i64>], streams: u64) -> Vec<u64> {
    let mut planner = SlicePlanner::default();
    (0..streams).cycle().zip(runs).for_each(|(stream, run)| planner.add_rows(stream, &stats(run), run));
    let rows = |slice: &TimeRange| runs.iter().flatten().filter(|ts_ns| slice.contains(**ts_ns)).count();
    planner.slices(0).iter().map(|slice| ROW_BYTES * rows(slice) as u64).collect()
}

/// Twenty streams with runs of 160 rows, one row each microsecond.
fn steady_runs() -> Vec<Vec<i64>> {
    let run =
        |number: i64| (0..160).map(|row| (number / 20 * 160 + row) * 20_000 + number % 20 * 1000).collect();
    (0..200).map(run).collect()
}

#[test]
fn slices_fit_into_a_page_also_if_long_spans_reach_far_back() {
    let mut runs = steady_runs();
    runs.iter_mut().for_each(|run| run[80] -= base::unit::HOUR_NS);
    let bytes = slice_bytes(&runs, 20);
    let (last, others) = bytes.split_last().unwrap();
    assert!(others.len() >= 10 && *last <= page::PAGE_BYTES, "{bytes:?}");
    assert!(others.iter().all(|bytes| (SLICE_BYTES / 2..page::PAGE_BYTES).contains(bytes)), "{bytes:?}");
}

#[test]
fn many_streams_get_longer_slices() {
    let run = |stream: i64| (0..160).map(|row| row * 200_000 + stream * 1000).collect();
    let bytes = slice_bytes(&Vec::from_iter((0..200).map(run)), 200);
    let wanted_bytes = 200 * RUN_ROWS_MIN * ROW_BYTES;
    assert!(bytes[..3].iter().all(|bytes| bytes.abs_diff(wanted_bytes) <= wanted_bytes / 10), "{bytes:?}");
}

#[test]
fn a_burst_of_short_streams_does_not_lengthen_the_slices() {
    let run = |stream: i64| (0..1600).map(|row| row * 20_000 + stream * 1000).collect();
    let short_run = |stream: i64| vec![5_000_000 + stream, 5_010_000 + stream];
    let runs: Vec<Vec<i64>> = (0..20).map(run).chain((0..1000).map(short_run)).collect();
    let bytes = slice_bytes(&runs, 1020);
    assert!(bytes.len() >= 10 && bytes.iter().all(|bytes| *bytes <= page::PAGE_BYTES), "{bytes:?}");
}

proptest! {
    #[test]
    fn slices_cover_all_times_once(
        runs in prop::collection::vec((any::<i64>(), any::<i64>(), 0u64..200, any::<u64>()), 0..20),
        streams in 1u64..10,
        are_equal: bool,
    ) {
        let mut planner = SlicePlanner::default();
        for (stream, (min_ns, max_ns, rows, bytes)) in (0..streams).cycle().zip(runs) {
            let (min_ns, max_ns) = if are_equal { (i64::MAX, i64::MAX) } else { (min_ns, max_ns) };
            planner.add_run(stream, &RunStats { min_ns, max_ns, rows, bytes });
        }
        let mut end_ns = i64::MIN;
        for slice in planner.slices(0) {
            prop_assert!(slice.start_ns == end_ns && slice.start_ns < slice.end_ns, "{slice:?}");
            end_ns = slice.end_ns;
        }
        prop_assert_eq!(end_ns, i64::MAX);
    }
}
