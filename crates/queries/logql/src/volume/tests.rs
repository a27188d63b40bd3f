use super::*;
use model::Stream;
use proptest::prelude::*;
use std::sync::Arc;

fn run(min_ns: i64, max_ns: i64, bytes: u64) -> RunStats {
    RunStats { min_ns, max_ns, rows: bytes / 10, bytes }
}

fn stream(labels: &[(&str, &str)], runs: &[RunStats]) -> StreamStats {
    let stream = Arc::new(Stream::new(Labels::from_pairs(labels.iter().copied())));
    StreamStats { stream, runs: runs.to_vec() }
}

#[test]
fn runs_count_in_proportion_to_their_overlap() {
    let streams = [
        stream(&[("a", "1")], &[run(0, 100, 1000), run(200, 300, 500)]),
        stream(&[("a", "2")], &[run(50, 50, 70)]),
        stream(&[("a", "3")], &[run(150, 160, 70)]),
    ];
    let stats = index_stats(&streams, TimeRange::new(25, 75));
    assert_eq!(stats, IndexStats { streams: 2, runs: 2, rows: 57, bytes: 570 });
    assert_eq!(index_stats(&streams, TimeRange::new(400, 500)), IndexStats::default());
}

fn volumes_of(streams: &[StreamStats], ranges: &[TimeRange], group_by: &GroupBy) -> Vec<Volume> {
    let budget = base::ByteBudget::unbounded("query");
    volumes(streams, ranges, group_by, &mut budget.lease(0).unwrap()).unwrap()
}

#[test]
fn sums_of_many_groups_and_ranges_are_bounded() {
    let streams: Vec<_> = (0..100).map(|n| stream(&[("n", &n.to_string())], &[run(0, 100, 1)])).collect();
    let ranges = aligned_ranges(TimeRange::new(0, 1000), 1);
    let budget = base::ByteBudget::new("query", 1 << 20);
    let refused = volumes(&streams, &ranges, &GroupBy::Stream, &mut budget.lease(0).unwrap()).unwrap_err();
    assert_eq!(refused.kind(), base::ErrorKind::Limit);
}

#[test]
fn volumes_are_grouped_by_stream_series_or_names() {
    let streams = [
        stream(&[("app", "x"), ("pod", "1")], &[run(0, 100, 1000)]),
        stream(&[("app", "x"), ("pod", "2")], &[run(0, 200, 1000)]),
        stream(&[("app", "y")], &[run(0, 99, 5000)]),
    ];
    let all = [TimeRange::new(0, 1000)];
    let text = |group_by: GroupBy, ranges: &[TimeRange]| -> Vec<String> {
        let volumes = volumes_of(&streams, ranges, &group_by);
        volumes.iter().map(|volume| format!("{} {:?}", volume.labels, volume.bytes)).collect()
    };
    let names = |names: &[&str]| names.iter().map(|n| (*n).to_owned()).collect::<Vec<_>>();
    assert_eq!(
        text(GroupBy::Series(names(&["app"])), &all),
        ["{app=\"y\"} [(0, 5000.0)]", "{app=\"x\"} [(0, 2000.0)]"]
    );
    assert_eq!(text(GroupBy::Series(names(&["nosuch"])), &all), Vec::<String>::new());
    assert_eq!(text(GroupBy::Names(vec![]), &all), ["{app=\"\"} [(0, 7000.0)]", "{pod=\"\"} [(0, 2000.0)]"]);
    assert_eq!(text(GroupBy::Names(names(&["pod"])), &all), ["{pod=\"\"} [(0, 2000.0)]"]);
    assert_eq!(text(GroupBy::Stream, &all).len(), 3);
    let halves = [TimeRange::new(0, 100), TimeRange::new(100, 200)];
    assert_eq!(
        text(GroupBy::Series(names(&["pod"])), &halves),
        ["{pod=\"1\"} [(0, 1000.0), (1, 0.0)]", "{pod=\"2\"} [(0, 500.0), (1, 500.0)]"]
    );
}

#[test]
fn ranges_are_split_at_multiples_of_the_step() {
    let split = |start, end, step| {
        let ranges = aligned_ranges(TimeRange::new(start, end), step);
        ranges.iter().map(|r| (r.start_ns, r.end_ns)).collect::<Vec<_>>()
    };
    assert_eq!(split(5, 25, 10), [(5, 10), (10, 20), (20, 25)]);
    assert_eq!(split(-5, 10, 10), [(-5, 0), (0, 10)]);
    assert_eq!(split(7, 7, 10), []);
}

proptest! {
    /// The parts of a range have the same total as the whole range.
    #[test]
    fn parts_sum_to_the_whole(
        runs in proptest::collection::vec((0i64..1000, 0i64..500, 1u64..10_000), 1..20),
        start in 0i64..500, length in 1i64..1000, step in 1i64..300,
    ) {
        let runs: Vec<_> = runs.iter().map(|(min, length, bytes)| run(*min, min + length, *bytes)).collect();
        let streams = [stream(&[("a", "1")], &runs)];
        let range = TimeRange::new(start, start + length);
        let by = GroupBy::Stream;
        let total = |ranges: &[TimeRange]| volumes_of(&streams, ranges, &by).iter().map(Volume::total).sum::<f64>();
        let whole = total(&[range]);
        let parts = total(&aligned_ranges(range, step));
        prop_assert!((whole - parts).abs() < 1e-6 * whole.max(1.0), "{} {}", whole, parts);
        prop_assert_eq!(index_stats(&streams, range).bytes, whole.round() as u64);
    }
}

#[test]
fn only_the_runs_at_the_ends_of_a_long_range_are_read_and_only_within_the_limit() {
    let runs: Vec<_> = (0..1000).map(|n| run(n * 100, n * 100 + 99, 1000)).collect();
    let streams = [stream(&[("a", "1")], &runs)];
    let plan =
        |start_ns, end_ns, bytes_max| Exactness::of(&streams, &[TimeRange::new(start_ns, end_ns)], bytes_max);
    assert!(matches!(plan(100, 90_000, 0), Exactness::Exact));
    assert!(matches!(plan(150, 90_050, 10_000), Exactness::Estimate));
    let Exactness::Needs(recount) = plan(150, 90_050, 20_000) else { panic!("nothing is read") };
    assert_eq!(recount.windows(), [TimeRange::new(150, 200), TimeRange::new(90_000, 90_050)]);
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn recounted_volumes_are_exact(
        runs in prop::collection::vec((0..2usize, 0..300i64, prop::collection::vec(0..40i64, 1..5)), 1..12),
        (start_ns, length_ns, step_ns) in (0..200i64, 1..200i64, 20..300i64),
    ) {
        let mut streams = [stream(&[("a", "0")], &[]), stream(&[("a", "1")], &[])];
        let mut times_ns = [Vec::new(), Vec::new()];
        for (at, base_ns, offsets_ns) in runs {
            let min_ns = offsets_ns.iter().min().unwrap();
            let max_ns = offsets_ns.iter().max().unwrap();
            streams[at].runs.push(run(base_ns + min_ns, base_ns + max_ns, 10 * offsets_ns.len() as u64));
            times_ns[at].extend(offsets_ns.iter().map(|offset_ns| base_ns + offset_ns));
        }
        let ranges = aligned_ranges(TimeRange::new(start_ns, start_ns + length_ns), step_ns);
        let within = |at: usize, range: TimeRange| times_ns[at].iter().filter(move |ts_ns| range.contains(**ts_ns));
        if let Exactness::Needs(mut recount) = Exactness::of(&streams, &ranges, u64::MAX) {
            let row = |ts_ns: &i64| model::RowRef { ts_ns: *ts_ns, body: b"0123456789", metadata: model::LabelsRef::EMPTY };
            for (at, window) in recount.windows().into_iter().flat_map(|window| [(0, window), (1, window)]) {
                recount.add(&streams[at].stream.labels, &model::RowColumns::from_rows(within(at, window).map(row)));
            }
            recount.apply(&mut streams);
        }
        for (at, range) in ranges.iter().flat_map(|range| [(0, *range), (1, *range)]) {
            prop_assert_eq!(index_stats(&streams[at..=at], range).bytes, 10 * within(at, range).count() as u64);
        }
    }
}
