use super::*;
use crate::{CachedPage, Page, RunSlice, SealedPage, seal_as};
use bytes::Bytes;
use model::filter::TimeSet;
use model::{
    Direction, Labels, LineFilter, MatchOp, Matcher, Needle, Predicate, Projection, RowColumns, RowRef,
    ScanStats, Signal, TimeRange,
};
use proptest::prelude::*;
use std::sync::atomic::Ordering;

#[derive(Clone, Debug)]
struct Row {
    ts_ns: i64,
    text: Vec<u8>,
    metadata: Labels,
}

impl Row {
    fn as_ref(&self) -> RowRef<'_> {
        RowRef { ts_ns: self.ts_ns, body: &self.text, metadata: self.metadata.as_ref() }
    }
}

fn sorted(rows: &[Row]) -> RowColumns {
    sort_rows(rows.iter().map(Row::as_ref).collect()).0
}

fn any_metadata() -> impl Strategy<Value = Labels> {
    let pair = (0u8..4, "[ab]{0,2}").prop_map(|(name, value)| (format!("k{name}"), value));
    prop::collection::vec(pair, 0..3)
        .prop_map(|pairs| Labels::from_pairs(pairs.iter().map(|(n, v)| (n.as_str(), v.as_str()))))
}

fn any_row() -> impl Strategy<Value = Row> {
    // `~` becomes a byte that is not valid UTF-8.
    let to_bytes = |text: String| text.bytes().map(|byte| if byte == b'~' { 0xfc } else { byte }).collect();
    (-20i64..20, "[ab\n]{0,5}|[ab~é]{0,5}|id=[a-f0-9]{20}|[gG][hH]{2,4}[ab ~]{0,2}", any_metadata())
        .prop_map(move |(ts_ns, text, metadata)| Row { ts_ns, text: to_bytes(text), metadata })
}

fn any_runs() -> impl Strategy<Value = Vec<RowColumns>> {
    prop::collection::vec(prop::collection::vec(any_row(), 1..30).prop_map(|rows| sorted(&rows)), 1..5)
}

fn any_needle() -> impl Strategy<Value = Needle> {
    let expressions = vec![
        "",
        "ab",
        "a.b",
        "^a",
        "b$",
        "(?i)AB",
        "aa|bb",
        "[^a]b",
        "a*",
        "(ab|ba)+a",
        "id=[a-f]",
        "(?i)ghhH",
        "(?i)g.?hhh|(hhHa|x)",
        "(a|gh)hhh",
        "GHHH|ghhh",
        "(?i)ghh.b",
        "^..$",
    ];
    prop_oneof![
        "[ab\n]{0,3}|[gG][hH]{3,4}b?".prop_map(|text| Needle::text(text.as_bytes())),
        prop::sample::select(expressions).prop_map(|text| Needle::Regex(std::sync::Arc::new(
            model::go_regex::GoRegex::new(text).unwrap()
        ))),
    ]
}

fn any_predicate() -> impl Strategy<Value = Predicate> {
    let op = prop::sample::select(vec![MatchOp::Equal, MatchOp::NotEqual, MatchOp::Regex, MatchOp::NotRegex]);
    prop_oneof![
        (any::<bool>(), prop::collection::vec(any_needle(), 1..3))
            .prop_map(|(negated, any)| Predicate::Line(LineFilter { negated, any })),
        prop::collection::vec(-25i64..25, 0..30).prop_map(|times| Predicate::Times(TimeSet::new(times))),
        (0u8..5, op, "[ab]{0,2}").prop_map(|(name, op, value)| Predicate::Metadata(
            Matcher::new(&format!("k{name}"), op, &value).unwrap()
        )),
    ]
}

fn any_request() -> impl Strategy<Value = (TimeRange, Vec<Predicate>, Projection)> {
    let range = prop_oneof![
        Just(TimeRange::ALL),
        (-25i64..25, -25i64..25).prop_map(|(a, b)| TimeRange::new(a.min(b), a.max(b))),
    ];
    let projection =
        (any::<bool>(), any::<bool>()).prop_map(|(text, metadata)| Projection { body: text, metadata });
    (range, prop::collection::vec(any_predicate(), 0..3), projection)
}

fn naive(run: &RowColumns, range: TimeRange, predicates: &[Predicate], projection: Projection) -> RowColumns {
    let rows =
        run.rows().filter(|row| range.contains(row.ts_ns) && predicates.iter().all(|p| p.matches(row)));
    let mut out = RowColumns::from_rows(rows);
    out.project(projection);
    out
}

fn seal_runs(runs: &[RowColumns]) -> SealedPage {
    sealed_as(runs, BodyEncoding::Smallest)
}

fn sealed_as(runs: &[RowColumns], encoding: BodyEncoding) -> SealedPage {
    let rows: Vec<RowColumns> = runs.to_vec();
    let slices: Vec<RunSlice<'_>> = rows.iter().map(|rows| RunSlice::new(rows, 0..rows.len())).collect();
    seal_as(Signal::Line, &slices, encoding).unwrap()
}

fn fetch(page: &Page, body: &Bytes, request: &ScanRequest) -> Vec<Bytes> {
    page.needed_ranges(request)
        .iter()
        .map(|part| body.slice(part.start as usize..part.end as usize))
        .collect()
}

fn scanned(
    sealed: &SealedPage,
    selected: &[u32],
    request: &ScanRequest,
    stats: &ScanStats,
) -> Vec<(u32, RowColumns)> {
    let parts = fetch(&sealed.page, &sealed.body, request);
    let runs = sealed.page.scan(&parts, selected, request, stats).unwrap();
    let cached = CachedPage::default();
    for _ in 0..3 {
        fetch_missing(&cached, sealed, request);
        let again = sealed.page.scan_cached(&cached, selected, &[], request, &ScanStats::default());
        assert_eq!(again.unwrap(), runs);
        // From now on the cache has columns that another request has decoded.
        fetch_missing(&cached, sealed, &ScanRequest::all());
        sealed.page.scan_cached(&cached, selected, &[], &ScanRequest::all(), &ScanStats::default()).unwrap();
    }
    runs.into_iter().map(|(run, rows)| (run, rows.into_plain())).collect()
}

/// Adds the ranges to `cached` that `request` needs and that are missing.
fn fetch_missing(cached: &CachedPage, sealed: &SealedPage, request: &ScanRequest) {
    for part in cached.missing(&sealed.page.needed_ranges(request)) {
        cached.add(part.start, &sealed.body[part.start as usize..part.end as usize]);
    }
}

proptest! {
    #[test]
    fn scans_return_what_naive_filtering_does(
        runs in any_runs(),
        mask: u8,
        (range, predicates, projection) in any_request(),
        encoding in prop::sample::select(vec![BodyEncoding::Text, BodyEncoding::Columns]),
        direction in prop::sample::select(vec![Direction::Forward, Direction::Backward]),
        row_limit in prop::option::of(0usize..6),
    ) {
        let sealed = sealed_as(&runs, encoding);
        let selected: Vec<u32> = (0..runs.len() as u32).filter(|run| mask & (1 << run) != 0).collect();
        let request = ScanRequest::new(range, &predicates, projection).with_row_limit(direction, row_limit);
        let stats = ScanStats::default();
        let found = scanned(&sealed, &selected, &request, &stats);
        let limit_run = |run: &u32| {
            let all = naive(&runs[*run as usize], range, &predicates, Projection::ALL);
            let limit = row_limit.unwrap_or(usize::MAX).min(all.len());
            let first = if direction == Direction::Forward { 0 } else { all.len() - limit };
            (*run, RowColumns::from_rows(all.rows().skip(first).take(limit)))
        };
        let limited_runs: Vec<(u32, RowColumns)> = selected.iter().map(limit_run).collect();
        // The expected rows are the first `row_limit` of all runs together, and all others with the same time as the last one.
        let key = |ts_ns: i64| if direction == Direction::Forward { !ts_ns } else { ts_ns };
        let mut keys: Vec<i64> = limited_runs.iter().flat_map(|(_, rows)| &rows.ts_ns).map(|ts_ns| key(*ts_ns)).collect();
        keys.sort_unstable_by_key(|key| std::cmp::Reverse(*key));
        let last = row_limit.and_then(|limit| keys.get(limit.checked_sub(1)?)).copied().unwrap_or(i64::MIN);
        let expected: Vec<(u32, RowColumns)> = limited_runs
            .iter()
            .map(|(run, rows)| (run, RowColumns::from_rows(rows.rows().filter(|row| key(row.ts_ns) >= last))))
            .map(|(run, rows)| (*run, naive(&rows, TimeRange::ALL, &[], projection)))
            .filter(|(_, rows)| !rows.is_empty())
            .collect();
        let passed: usize = expected.iter().map(|(_, rows)| rows.len()).sum();
        prop_assert_eq!(stats.rows_passed.load(Ordering::Relaxed), passed as u64);
        if passed > 0 {
            prop_assert!(sealed.page.may_match(&sealed.search, &request).unwrap());
        }
        prop_assert_eq!(found, expected);
    }

    #[test]
    fn run_statistics_are_those_of_the_rows(runs in any_runs()) {
        let sealed = seal_runs(&runs);
        for (stats, run) in sealed.run_stats.iter().zip(&runs) {
            let metadata = |row: RowRef<'_>| row.metadata.iter().map(|(n, v)| n.len() + v.len()).sum::<usize>();
            let bytes: usize = run.rows().map(|row| row.body.len() + metadata(row)).sum();
            prop_assert_eq!((stats.rows, stats.bytes), (run.len() as u64, bytes as u64));
            prop_assert_eq!((stats.min_ns, stats.max_ns), (run.ts_ns[0], run.ts_ns[run.len() - 1]));
        }
    }

    #[test]
    fn merged_rows_are_the_distinct_rows_of_all_inputs(rows in prop::collection::vec(any_row(), 0..60), cuts in prop::collection::vec(0usize..4, 0..60)) {
        let mut parts: Vec<Vec<Row>> = vec![Vec::new(); 4];
        for (row, part) in rows.iter().zip(cuts.iter().chain(std::iter::repeat(&0))) {
            parts[*part].push(row.clone());
        }
        let parts: Vec<RowColumns> = parts.iter().map(|rows| sorted(rows)).collect();
        let (merged, dropped) = merge(&parts.iter().collect::<Vec<_>>());
        let total: usize = parts.iter().map(RowColumns::len).sum();
        prop_assert_eq!(total as u64, merged.len() as u64 + dropped);
        prop_assert!(merged.ts_ns.is_sorted());
        let key = |row: RowRef<'_>| (row.ts_ns, row.body.to_vec(), row.metadata.to_owned());
        let mut found: Vec<_> = merged.rows().map(key).collect();
        let mut expected: Vec<_> = rows.iter().map(|row| key(row.as_ref())).collect();
        for list in [&mut found, &mut expected] {
            list.sort();
        }
        expected.dedup();
        prop_assert_eq!(found, expected);
    }
}

#[test]
fn rows_with_equal_times_keep_their_order() {
    let row = |text: &str| Row { ts_ns: 5, text: text.into(), metadata: Labels::default() };
    let first = sorted(&[row("z"), row("b")]);
    let second = sorted(&[row("y"), row("b"), row("a")]);
    let (merged, dropped) = merge(&[&first, &second]);
    let texts: Vec<&[u8]> = merged.rows().map(|row| row.body).collect();
    assert_eq!((texts.as_slice(), dropped), ([&b"z"[..], b"b", b"y", b"a"].as_slice(), 1));
}

#[test]
fn many_rows_with_equal_times_have_no_duplicates() {
    let rows: Vec<Row> = (0..100)
        .map(|n| Row { ts_ns: 5, text: format!("{}", n % 60).into_bytes(), metadata: Labels::default() })
        .collect();
    let (columns, dropped) = sort_rows(rows.iter().map(Row::as_ref).collect());
    assert_eq!((columns.len(), dropped), (60, 40));
}

/// The long runs have time columns of their own, there are more metadata names than columns, and each run has a row with the
/// greatest possible time.
#[test]
fn long_runs_and_many_names_round_trip() {
    let run = |rows: i64, seed: i64| {
        let row = |n: i64| {
            let name = format!("name{:03}", n % 90);
            let value = format!("{}", n / 7);
            let metadata =
                Labels::from_pairs([(name.as_str(), value.as_str()), ("trace_id", "t"), ("zone", "z")]);
            Row { ts_ns: n * 1_000_000 + seed, text: format!("line {n} of {seed}").into_bytes(), metadata }
        };
        let mut rows: Vec<Row> = (0..rows).map(row).collect();
        rows.push(Row { ts_ns: i64::MAX, text: Vec::new(), metadata: Labels::default() });
        sorted(&rows)
    };
    let runs = [run(3, 1), run(5, 2), run(2000, 3), run(1, 4), run(600, 5)];
    let sealed = seal_runs(&runs);
    let request = ScanRequest::all();
    for (position, lines) in scanned(&sealed, &[0, 1, 2, 3, 4], &request, &ScanStats::default()) {
        assert_eq!(lines, runs[position as usize]);
    }
    let only = scanned(&sealed, &[2], &request, &ScanStats::default());
    assert_eq!(only, [(2, runs[2].clone())]);
    let rare = Predicate::Metadata(Matcher::new("name089", MatchOp::Equal, "141").unwrap());
    let rare = scanned(
        &sealed,
        &[2],
        &ScanRequest::new(TimeRange::ALL, &[rare], Projection::ALL),
        &ScanStats::default(),
    );
    assert_eq!(rare[0].1.ts_ns, [989_000_003]);
}

#[test]
fn a_hint_chooses_among_more_values_than_it_gets_at_once() {
    let row = |n: i64| {
        let name = if n % 7 == 0 { "other" } else { "id" };
        Row { ts_ns: n, text: Vec::new(), metadata: Labels::from_pairs([(name, &*n.to_string())]) }
    };
    let run = sorted(&(0..500).map(row).collect::<Vec<_>>());
    let sealed = seal_runs(std::slice::from_ref(&run));
    for passes_missing in [false, true] {
        let hint = [Predicate::Metadata(Matcher::hint("id", move |values, results| {
            for (result, value) in results.iter_mut().zip(values) {
                *result = value.parse::<i64>().map_or(passes_missing, |id| id % 3 == 0);
            }
        }))];
        let request = ScanRequest::new(TimeRange::ALL, &hint, Projection::ALL);
        let found = scanned(&sealed, &[0], &request, &ScanStats::default());
        let expected = (0..500).filter(|n| if n % 7 == 0 { passes_missing } else { n % 3 == 0 });
        assert_eq!(found[0].1.ts_ns, expected.collect::<Vec<_>>());
    }
}

#[test]
fn only_needed_sections_are_fetched() {
    let row = |n: i64| Row {
        ts_ns: n,
        text: vec![b'x'; 100],
        metadata: Labels::from_pairs([("k", format!("{n}").as_str())]),
    };
    let sealed = seal_runs(&[sorted(&(0..100).map(row).collect::<Vec<_>>())]);
    let fetched = |projection| {
        let parts = sealed.page.needed_ranges(&ScanRequest::new(TimeRange::ALL, &[], projection));
        (parts.len(), parts.iter().map(|part| part.end - part.start).sum::<u64>())
    };
    let all = fetched(Projection::ALL);
    assert_eq!(all, (1, sealed.page.body_len()));
    let (ranges, bytes) = fetched(Projection { body: true, metadata: false });
    assert!(ranges == 2 && bytes < all.1);
    let (ranges, bytes) = fetched(Projection { body: false, metadata: false });
    assert!(ranges == 1 && bytes < all.1);
}

/// Searches lines of sixteen systems for parts of them, which lie in literals, in values or in both, and for absent texts.
#[test]
#[ignore = "needs Loghub's samples"]
fn searches_of_real_lines_return_what_naive_filtering_does() {
    for file in testkit::Corpus::Loghub.files("log").unwrap() {
        let text = std::fs::read(&file).unwrap();
        let rows = text.split(|byte| *byte == b'\n').zip(0i64..).map(|(text, n)| RowRef {
            ts_ns: n * 37_000_111,
            body: text,
            metadata: model::LabelsRef::EMPTY,
        });
        let run = RowColumns::from_rows(rows);
        let page = sealed_as(std::slice::from_ref(&run), BodyEncoding::Columns);
        assert_eq!(page.page.kind(), crate::PageKind::LineColumns, "{}", file.display());
        let parts = (0..12).map(|n| {
            let text = run.row(n * 163 % run.len()).body;
            let start = n * 7 % text.len().max(1);
            text[start..(start + 3 + n * 2).min(text.len())].to_vec()
        });
        let mut needles: Vec<Needle> = parts.map(|part| Needle::text(&part)).collect();
        needles.extend(["", "no line has this", "17"].map(|text| Needle::text(text.as_bytes())));
        for expression in ["failed|error", "(?i)ERROR", "[0-9]{3}$", "^a.*b"] {
            needles
                .push(Needle::Regex(std::sync::Arc::new(model::go_regex::GoRegex::new(expression).unwrap())));
        }
        for (needle, negated) in needles.into_iter().zip([false, false, true].into_iter().cycle()) {
            let predicates = [Predicate::Line(LineFilter { negated, any: vec![needle] })];
            let request = ScanRequest::new(TimeRange::ALL, &predicates, Projection::ALL);
            let found = scanned(&page, &[0], &request, &ScanStats::default());
            let expected = naive(&run, TimeRange::ALL, &predicates, Projection::ALL);
            let found = found.into_iter().next().map(|(_, rows)| rows).unwrap_or_default();
            assert!(found == expected, "{}: {predicates:?}", file.display());
        }
    }
}

/// Statistics do not depend on whether the column filter rules out the page.
#[test]
fn rows_of_ruled_out_pages_are_counted() {
    let rows: Vec<Row> = (0..400)
        .map(|n| Row {
            ts_ns: n,
            text: format!("request {n} done").into_bytes(),
            metadata: Labels::from_pairs([("k1", "a")]),
        })
        .collect();
    let runs = [sorted(&rows[..300]), sorted(&rows[300..])];
    let sealed = sealed_as(&runs, BodyEncoding::Columns);
    let absent = Predicate::Line(LineFilter { negated: false, any: vec![Needle::text(b"failed")] });
    for (range, selected, expected) in [
        (TimeRange::ALL, vec![0, 1], 0..400),
        (TimeRange::ALL, vec![1], 300..400),
        (TimeRange::new(100, 350), vec![0, 1], 100..350),
    ] {
        let request = ScanRequest::new(range, std::slice::from_ref(&absent), Projection::ALL);
        let stats = ScanStats::default();
        assert!(scanned(&sealed, &selected, &request, &stats).is_empty());
        let bytes: usize = rows[expected.clone()].iter().map(|row| row.text.len()).sum();
        assert_eq!(stats.block_rows.load(Ordering::Relaxed), expected.len() as u64);
        assert_eq!(stats.block_bytes.load(Ordering::Relaxed), bytes as u64);
        assert_eq!(stats.metadata_bytes.load(Ordering::Relaxed), 0);
    }
}
