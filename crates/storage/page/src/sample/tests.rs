use crate::{BodyEncoding, Page, PageKind, RunSlice, ScanRequest, SealedPage, seal_as, sort_rows};
use bytes::Bytes;
use model::sample::{STALE_BITS, exemplar_body, float_body};
use model::{
    Labels, LabelsRef, MatchOp, Matcher, Predicate, Projection, RowColumns, RowRef, RunRows, ScanStats,
    Signal, TimeRange,
};
use proptest::prelude::*;

#[derive(Clone, Debug)]
struct Row {
    ts_ns: i64,
    body: Vec<u8>,
    metadata: Labels,
}

impl Row {
    fn as_ref(&self) -> RowRef<'_> {
        RowRef { ts_ns: self.ts_ns, body: &self.body, metadata: self.metadata.as_ref() }
    }
}

/// Sorts rows and removes duplicates.
fn sorted_run(rows: &[Row]) -> RowColumns {
    sort_rows(rows.iter().map(Row::as_ref).collect()).0
}

fn any_float() -> impl Strategy<Value = f64> {
    prop_oneof![
        6 => (-5000i32..5000).prop_map(|n| f64::from(n) / 100.0),
        2 => any::<u64>().prop_map(f64::from_bits),
        1 => Just(f64::from_bits(STALE_BITS)),
        1 => prop::sample::select(vec![f64::INFINITY, f64::NEG_INFINITY, -0.0, 0.0, f64::MIN_POSITIVE]),
    ]
}

/// Mostly floats. The others are exemplars with labels, floats with labels and short arbitrary bytes.
fn any_row() -> impl Strategy<Value = Row> {
    let labels = |id: u8| Labels::from_pairs([("trace_id", format!("{id}").as_str()), ("zone", "a")]);
    let contents = prop_oneof![
        12 => any_float().prop_map(|value| (float_body(value).to_vec(), Labels::default())),
        1 => (any_float(), 0u8..4).prop_map(move |(value, id)| (exemplar_body(value).to_vec(), labels(id))),
        1 => prop::collection::vec(0u8..3, 0..12).prop_map(|body| (body, Labels::default())),
        1 => (any_float(), 0u8..4).prop_map(move |(value, id)| (float_body(value).to_vec(), labels(id))),
    ];
    (-30i64..30, contents).prop_map(|(ts_ns, (body, metadata))| Row { ts_ns, body, metadata })
}

/// Runs of any rows, runs of floats only, and runs without floats.
fn any_runs() -> impl Strategy<Value = Vec<RowColumns>> {
    let rows = (prop::collection::vec(any_row(), 1..40), 0u8..4).prop_map(|(mut rows, variant)| {
        for row in &mut rows {
            match variant {
                0 | 1 if row.body.len() != 9 || row.body[0] != 0 => row.body = float_body(1.5).to_vec(),
                2 => row.body.insert(0, 1),
                _ => {}
            }
        }
        sorted_run(&rows)
    });
    prop::collection::vec(rows, 1..6)
}

fn seal_runs(runs: &[RowColumns], encoding: BodyEncoding) -> SealedPage {
    let slices: Vec<RunSlice<'_>> = runs.iter().map(|rows| RunSlice::new(rows, 0..rows.len())).collect();
    seal_as(Signal::Sample, &slices, encoding).unwrap()
}

fn scan_runs(sealed: &SealedPage, selected: &[u32], request: &ScanRequest) -> Vec<(u32, RunRows)> {
    let parts = sealed.page.needed_ranges(request);
    let parts: Vec<Bytes> =
        parts.iter().map(|part| sealed.body.slice(part.start as usize..part.end as usize)).collect();
    sealed.page.scan(&parts, selected, request, &ScanStats::default()).unwrap()
}

fn scan(sealed: &SealedPage, selected: &[u32], request: &ScanRequest) -> Vec<(u32, RowColumns)> {
    scan_runs(sealed, selected, request).into_iter().map(|(run, rows)| (run, rows.into_plain())).collect()
}

fn naive_scan(
    run: &RowColumns,
    range: TimeRange,
    predicates: &[Predicate],
    projection: Projection,
) -> RowColumns {
    let rows =
        run.rows().filter(|row| range.contains(row.ts_ns) && predicates.iter().all(|p| p.matches(row)));
    let mut out = RowColumns::from_rows(rows);
    out.project(projection);
    out
}

fn any_predicates() -> impl Strategy<Value = Vec<Predicate>> {
    let op = prop::sample::select(vec![MatchOp::Equal, MatchOp::NotEqual, MatchOp::Regex]);
    let metadata =
        (op, "[0-5]?").prop_map(|(op, id)| Predicate::Metadata(Matcher::new("trace_id", op, &id).unwrap()));
    prop_oneof![3 => Just(Vec::new()), 2 => metadata.prop_map(|predicate| vec![predicate])]
}

proptest! {
    #[test]
    fn scans_find_the_rows_of_a_naive_scan(
        runs in any_runs(),
        mask: u8,
        range in prop_oneof![
            Just(TimeRange::ALL),
            (-35i64..35, -35i64..35).prop_map(|(a, b)| TimeRange::new(a.min(b), a.max(b))),
        ],
        predicates in any_predicates(),
        projection in (any::<bool>(), any::<bool>()).prop_map(|(body, metadata)| Projection { body, metadata }),
        encoding in prop::sample::select(vec![BodyEncoding::Text, BodyEncoding::Smallest]),
    ) {
        let sealed = seal_runs(&runs, encoding);
        let expected_kind = if encoding == BodyEncoding::Text { PageKind::Text } else { PageKind::Samples };
        prop_assert_eq!(sealed.page.kind(), expected_kind);
        let selected: Vec<u32> = (0..runs.len() as u32).filter(|run| mask & (1 << run) != 0).collect();
        let request = ScanRequest::new(range, &predicates, projection);
        let found = scan(&sealed, &selected, &request);
        let expected: Vec<(u32, RowColumns)> = selected
            .iter()
            .map(|run| (*run, naive_scan(&runs[*run as usize], range, &predicates, projection)))
            .filter(|(_, rows)| !rows.is_empty())
            .collect();
        if !expected.is_empty() {
            prop_assert!(sealed.page.may_match(&sealed.search, &request).unwrap());
        }
        prop_assert_eq!(found, expected);
    }

    #[test]
    fn floats_are_the_rows_of_a_naive_scan(runs in any_runs(), mask: u8, start_ns in -35i64..35, length_ns in 0i64..70) {
        let sealed = seal_runs(&runs, BodyEncoding::Smallest);
        let range = TimeRange::new(start_ns, start_ns + length_ns);
        let selected: Vec<u32> = (0..runs.len() as u32).filter(|run| mask & (1 << run) != 0).collect();
        let projection = Projection { body: true, metadata: false };
        let request = ScanRequest::new(range, &[], projection).with_reduction(Some(model::Reduction::floats().into()));
        let expected = selected.iter().map(|run| (*run, naive_scan(&runs[*run as usize], range, &[], projection)));
        prop_assert_eq!(without_exemplars(scan(&sealed, &selected, &request)), without_exemplars(expected.collect()));
    }

    /// The checksums of sections are not checked here, so that wrong bytes reach the decoders. They must not panic, and
    /// must not return more rows than the page has.
    #[test]
    fn corrupt_pages_neither_panic_nor_grow(runs in any_runs(), changes in prop::collection::vec((any::<usize>(), any::<u8>()), 1..6)) {
        let sealed = seal_runs(&runs, BodyEncoding::Smallest);
        let mut bytes = Vec::new();
        sealed.page.put(&mut bytes);
        bytes.extend_from_slice(&sealed.body);
        for (position, byte) in changes {
            let position = position % bytes.len();
            bytes[position] = byte;
            crate::decode_untrusted(&bytes);
        }
    }
}

/// Times of one scrape target: at equal distances, or with delays.
fn any_clock() -> impl Strategy<Value = Vec<i64>> {
    let first_ns = prop::sample::select(vec![i64::MIN, -7, 1 << 60, i64::MAX - 3900]);
    let delays_ns = prop_oneof![Just(vec![0; 40]), prop::collection::vec(0i64..100, 40)];
    (first_ns, delays_ns).prop_map(|(first_ns, delays_ns)| {
        (0..).zip(delays_ns).map(|(at, delay_ns)| first_ns.saturating_add(at * 100 + delay_ns)).collect()
    })
}

/// Values of a counter whose rises take up to five byte planes, or any floats.
fn any_values() -> impl Strategy<Value = Vec<f64>> {
    let counter = (prop::collection::vec(any::<u64>(), 40), 24u32..64, 0usize..80).prop_map(
        |(rises, shift, marker)| {
            let sums = rises.iter().scan(0, |sum, rise| {
                *sum += 3 + 2 * (rise >> shift);
                Some(*sum as f64)
            });
            sums.enumerate()
                .map(|(at, sum)| if at == marker { f64::from_bits(STALE_BITS) } else { sum })
                .collect()
        },
    );
    prop_oneof![counter, prop::collection::vec(any_float(), 40)]
}

proptest! {
    #[test]
    fn encoded_floats_are_the_rows_in_the_range(
        clock in any_clock(),
        series in prop::collection::vec((any_values(), 0usize..20, 20usize..=40), 1..4),
        borders in prop::array::uniform2((0usize..40, -1i64..2)),
    ) {
        let run = |(values, start, end): &(Vec<f64>, usize, usize)| {
            let row = |at: usize| Row { ts_ns: clock[at], body: float_body(values[at]).to_vec(), metadata: Labels::default() };
            sorted_run(&(*start..*end).map(row).collect::<Vec<_>>())
        };
        let runs: Vec<RowColumns> = series.iter().map(run).collect();
        let [one_ns, other_ns] = borders.map(|(at, shift_ns)| clock[at].saturating_add(shift_ns).min(i64::MAX - 1));
        let range = TimeRange::new(one_ns.min(other_ns), one_ns.max(other_ns));
        let projection = Projection { body: true, metadata: false };
        let request = ScanRequest::new(range, &[], projection).with_reduction(Some(model::Reduction::floats().into()));
        let all: Vec<u32> = (0..runs.len() as u32).collect();
        let mut found = scan_runs(&seal_runs(&runs, BodyEncoding::Smallest), &all, &request).into_iter();
        for expected in runs.iter().map(|run| naive_scan(run, range, &[], projection)).filter(|rows| !rows.is_empty()) {
            let Some((_, RunRows::Encoded(rows))) = found.next() else { panic!("no encoded run for {expected:?}") };
            prop_assert_eq!(rows.floats.count as usize, expected.len());
            prop_assert_eq!(rows.floats.times_ns, (expected.ts_ns[0], expected.ts_ns[expected.len() - 1]));
            let has_marker = expected.rows().any(|row| row.body == float_body(f64::from_bits(STALE_BITS)));
            prop_assert!(rows.floats.may_have_markers || !has_marker);
            prop_assert_eq!(RunRows::Encoded(rows).into_plain(), expected);
        }
        prop_assert!(found.next().is_none());
    }
}

#[test]
fn floats_at_one_time_are_returned_decoded() {
    let bodies = [1.0, 2.0, 3.0].map(float_body);
    let rows = [1, 2, 2].into_iter().zip(&bodies);
    let runs =
        [RowColumns::from_rows(rows.map(|(ts_ns, body)| RowRef { ts_ns, body, metadata: LabelsRef::EMPTY }))];
    let request = ScanRequest::new(TimeRange::ALL, &[], Projection { body: true, metadata: false });
    let request = request.with_reduction(Some(model::Reduction::floats().into()));
    let found = scan_runs(&seal_runs(&runs, BodyEncoding::Smallest), &[0], &request);
    assert_eq!(
        found,
        [(0, RunRows::Reduced(model::ReducedRows::from_floats(vec![1, 2, 2], vec![1.0, 2.0, 3.0])))]
    );
}

/// The runs without their exemplars, which a reader of floats may leave out.
fn without_exemplars(runs: Vec<(u32, RowColumns)>) -> Vec<(u32, RowColumns)> {
    let is_sample = |row: &RowRef<'_>| row.body.len() != 9 || row.body[0] != exemplar_body(0.0)[0];
    let runs =
        runs.into_iter().map(|(run, rows)| (run, RowColumns::from_rows(rows.rows().filter(is_sample))));
    runs.filter(|(_, rows)| !rows.is_empty()).collect()
}

#[test]
fn exemplars_do_not_keep_a_run_from_being_read_as_floats() {
    let float = float_body(1.0);
    let exemplar = exemplar_body(0.5);
    let row = |ts_ns, body| RowRef { ts_ns, body, metadata: LabelsRef::EMPTY };
    let runs = [RowColumns::from_rows([row(1, &float[..]), row(2, &exemplar[..]), row(3, &float[..])])];
    let request = ScanRequest::new(TimeRange::ALL, &[], Projection { body: true, metadata: false });
    let request = request.with_reduction(Some(model::Reduction::floats().into()));
    let found = scan(&seal_runs(&runs, BodyEncoding::Smallest), &[0], &request);
    assert_eq!(found, [(0, RowColumns::from_rows([row(1, &float[..]), row(3, &float[..])]))]);
}

/// Series of one scrape target: counters, gauges, constants and buckets. All have the same timestamps.
fn target_series(series: i64, rows: i64) -> Vec<RowColumns> {
    let value = |series: i64, n: i64| match series % 5 {
        0 => (n * 150 + n * n % 7 * series) as f64,
        1 => (20_00 + (n * 37 + series) % 100) as f64 / 100.0,
        2 => 1.0,
        3 => ((n * 13 + series) % 50 * 4096) as f64,
        _ if n % 100 == 99 => f64::from_bits(STALE_BITS),
        _ => (4592 + n * 8) as f64 * 0.001,
    };
    let run = |series: i64| {
        let bodies: Vec<[u8; 9]> = (0..rows).map(|n| float_body(value(series, n))).collect();
        RowColumns::from_rows(bodies.iter().zip(0..).map(|(body, n)| RowRef {
            ts_ns: 1_700_000_000_000_000_000 + n * 15_000_000_000,
            body,
            metadata: LabelsRef::EMPTY,
        }))
    };
    (0..series).map(run).collect()
}

#[test]
fn series_of_a_target_take_less_than_a_byte_per_sample() {
    let runs = target_series(200, 240);
    let sealed = seal_runs(&runs, BodyEncoding::Smallest);
    let stored = sealed.page.body_len();
    assert!(stored < 200 * 240 * 8 / 10, "{stored}");
    let request = ScanRequest::all();
    let found = scan(&sealed, &[7, 104, 199], &request);
    assert_eq!(found, [7, 104, 199].map(|run| (run as u32, runs[run].clone())));
}

#[test]
fn times_are_read_without_fetching_bodies() {
    let sealed = seal_runs(&target_series(20, 100), BodyEncoding::Smallest);
    let request = ScanRequest::new(TimeRange::ALL, &[], Projection { body: false, metadata: false });
    let needed_bytes: u64 =
        sealed.page.needed_ranges(&request).iter().map(|part| part.end - part.start).sum();
    assert!(needed_bytes < sealed.page.body_len() / 4, "{needed_bytes} of {}", sealed.page.body_len());
    let found = scan(&sealed, &[3], &request);
    assert_eq!((found[0].1.len(), found[0].1.bodies.len(), found[0].1.body_len(5)), (100, 0, 9));
}

#[test]
fn pages_without_exemplars_cannot_match_a_trace_id() {
    let request = |id: &str| {
        let predicates = [Predicate::Metadata(Matcher::new("trace_id", MatchOp::Equal, id).unwrap())];
        ScanRequest::new(TimeRange::ALL, &predicates, Projection::ALL)
    };
    let exemplar = Row {
        ts_ns: 5,
        body: exemplar_body(0.25).to_vec(),
        metadata: Labels::from_pairs([("trace_id", "4bf92f3577b34da6")]),
    };
    let without = seal_runs(&target_series(3, 10), BodyEncoding::Smallest);
    let with = seal_runs(&[sorted_run(&[exemplar])], BodyEncoding::Smallest);
    let may_match = |sealed: &SealedPage, id| sealed.page.may_match(&sealed.search, &request(id)).unwrap();
    assert!(!may_match(&without, "4bf92f3577b34da6"));
    assert!(may_match(&with, "4bf92f3577b34da6") && !may_match(&with, "4bf92f3577b34da7"));
}

/// The golden files must stay readable. If the format changes, add a new file and keep the old ones.
#[test]
fn golden_pages() {
    let mut runs = target_series(10, 40);
    let row = |ts_ns: i64, body: &[u8], id: &str| Row {
        ts_ns,
        body: body.to_vec(),
        metadata: if id.is_empty() { Labels::default() } else { Labels::from_pairs([("trace_id", id)]) },
    };
    let nan = float_body(f64::from_bits(0xfff8_0000_0000_1234));
    runs.push(sorted_run(&[
        row(1, &float_body(0.5), ""),
        row(2, &exemplar_body(0.25), "a"),
        row(2, &float_body(-0.0), ""),
        row(3, &nan, ""),
        row(4, &[1, 2, 3], ""),
        row(5, &float_body(f64::INFINITY), ""),
    ]));
    runs.push(sorted_run(&[row(7, b"\x01no float", ""), row(8, b"", "b")]));
    let sealed = seal_runs(&runs, BodyEncoding::Smallest);
    let mut entry = Vec::new();
    sealed.page.put(&mut entry);
    let mut written = Vec::new();
    for part in [&entry, &sealed.body[..], &sealed.search] {
        model::varint::put_bytes(&mut written, part);
    }
    let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("src/sample");
    let path = folder.join("golden-samples-v2.page");
    if std::env::var_os("TREFOIL_WRITE_GOLDEN").is_some() {
        std::fs::write(&path, &written).unwrap();
    }
    let golden = std::fs::read(&path).unwrap();
    assert!(written == golden, "the written page differs from the golden file");
    // Version 1 has no planes for lengths.
    let old = std::fs::read(folder.join("golden-samples-v1.page")).unwrap();
    for golden in [golden, old] {
        let mut rest = golden.as_slice();
        let mut part = || model::varint::take_bytes(&mut rest).unwrap();
        let mut entry = part();
        let body = Bytes::copy_from_slice(part());
        let page = Page::take(&mut entry).unwrap();
        let selected: Vec<u32> = (0..runs.len() as u32).collect();
        let found = page.scan(&[body], &selected, &ScanRequest::all(), &ScanStats::default()).unwrap();
        assert_eq!(found.into_iter().map(|(_, rows)| rows.into_plain()).collect::<Vec<_>>(), runs);
    }
}

/// Pages with the maximum number of rows, in one run or in runs of one row each.
#[test]
fn full_pages_round_trip() {
    let value = |n: i64| if n % 3 == 0 { n as f64 * 0.1 } else { (n as f64).sqrt() };
    let bodies: Vec<[u8; 9]> = (0..crate::PAGE_ROWS_MAX as i64).map(|n| float_body(value(n))).collect();
    let rows = bodies.iter().zip(0..).map(|(body, n)| RowRef {
        ts_ns: n * 1_000_003,
        body,
        metadata: LabelsRef::EMPTY,
    });
    let all = RowColumns::from_rows(rows);
    for run_rows in [1, all.len()] {
        let starts = (0..all.len()).step_by(run_rows);
        let slices: Vec<RunSlice<'_>> =
            starts.map(|start| RunSlice::new(&all, start..start + run_rows)).collect();
        // `seal_as` verifies that the page decodes to the same rows.
        let sealed = seal_as(Signal::Sample, &slices, BodyEncoding::Smallest).unwrap();
        assert_eq!(sealed.page.kind(), PageKind::Samples);
        let last = slices.len() as u32 - 1;
        let found = scan(&sealed, &[last], &ScanRequest::all());
        assert_eq!(found, [(last, all.slice(slices[last as usize].range.clone()))]);
    }
}
