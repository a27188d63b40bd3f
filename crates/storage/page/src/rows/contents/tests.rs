use crate::{BodyEncoding, CachedPage, RunSlice, RunSummary, ScanRequest, SealedPage, seal_as};
use bytes::Bytes;
use model::fields::LineFormat;
use model::{
    FieldProjection, Labels, LineFilter, MatchOp, Matcher, Needle, Predicate, Projection, ReducedRows,
    Reduction, RowColumns, RowRef, RunRows, ScanStats, Signal, TimeGrid, TimeRange,
};
use proptest::prelude::*;
use std::collections::BTreeMap;
use std::sync::Arc;

/// A JSON line that lacks one of the fields, or another text.
#[derive(Clone, Debug)]
struct Line {
    shape: u8,
    values: [usize; 4],
}

const KEYS: [&str; 4] = ["a", "b", "c", "d"];

impl Line {
    fn value(&self, key: usize) -> String {
        let n = self.values[key];
        match key {
            0 => format!("{}", [200, 404, 500][n % 3]),
            1 => format!("\"{}\"", ["info", "a b", "x-1", ""][n % 4]),
            2 => format!("{}.{}", n % 3, n % 2),
            _ => format!("\"{n:016x}\""),
        }
    }

    /// Text with only the fields `names`. Other texts stay as they are.
    fn text(&self, names: &[String]) -> String {
        if self.shape > 5 {
            return format!("started {} of {}", self.values[0] % 3, self.values[1] % 2);
        }
        let is_needed = |key: &usize| names.iter().any(|name| name == KEYS[*key]);
        let keys = (0..4).filter(|key| usize::from(self.shape) != *key).filter(is_needed);
        let pairs: Vec<String> = keys.map(|key| format!("\"{}\":{}", KEYS[key], self.value(key))).collect();
        format!("{{{}}}", pairs.join(","))
    }

    /// Text that a scan for the fields `names` may return.
    fn shortened(&self, names: &[String]) -> String {
        if self.shape > 5 { "-".to_owned() } else { self.text(names) }
    }
}

#[derive(Clone, Debug)]
struct Row {
    ts_ns: i64,
    line: Line,
    metadata: Labels,
}

fn any_row() -> impl Strategy<Value = Row> {
    let line = (0u8..7, any::<[u8; 3]>(), any::<u32>())
        .prop_map(|(shape, [a, b, c], d)| Line { shape, values: [a.into(), b.into(), c.into(), d as usize] });
    // More names than metadata columns.
    let rare = prop::option::of(0u8..90);
    (0i64..100, line, prop::option::of(0u8..3), 0u8..200, rare).prop_map(|(ts_ns, line, level, id, rare)| {
        let mut pairs: Vec<(String, String)> = vec![("id".into(), id.to_string())];
        pairs.extend(
            level.map(|level| ("level".into(), ["", "info", "a warning"][usize::from(level)].into())),
        );
        pairs.extend(rare.map(|rare| (format!("rare{rare:02}"), (rare % 3).to_string())));
        let metadata = Labels::from_pairs(pairs.iter().map(|(name, value)| (name.as_str(), value.as_str())));
        Row { ts_ns, line, metadata }
    })
}

fn any_runs() -> impl Strategy<Value = Vec<Vec<Row>>> {
    let sorted = |mut rows: Vec<Row>| {
        rows.sort_by_key(|row| row.ts_ns);
        rows
    };
    let run = prop_oneof![3 => prop::collection::vec(any_row(), 1..8), 1 => prop::collection::vec(any_row(), 100..300)];
    prop::collection::vec(run.prop_map(sorted), 1..8)
}

fn any_predicates() -> impl Strategy<Value = Vec<Predicate>> {
    let text =
        |text: &str| Predicate::Line(LineFilter { negated: false, any: vec![Needle::text(text.as_bytes())] });
    let level = |op| Predicate::Metadata(Matcher::new("level", op, "info").unwrap());
    prop::sample::select(vec![
        vec![],
        vec![],
        vec![text("404")],
        vec![text("\"a\":2"), level(MatchOp::NotEqual)],
        vec![level(MatchOp::Equal)],
        vec![Predicate::Metadata(Matcher::new("rare07", MatchOp::Equal, "").unwrap())],
    ])
}

fn any_names(of: &'static [&'static str]) -> impl Strategy<Value = Vec<String>> {
    prop::sample::subsequence(of, 0..=of.len().min(3))
        .prop_map(|names| names.into_iter().map(str::to_owned).collect())
}

/// Columns of runs with the given texts.
fn columns<'r>(runs: impl Iterator<Item = (&'r Vec<Row>, Vec<String>)>) -> Vec<RowColumns> {
    let run = |(run, texts): (&Vec<Row>, Vec<String>)| {
        RowColumns::from_rows(run.iter().zip(&texts).map(|(row, text)| RowRef {
            ts_ns: row.ts_ns,
            body: text.as_bytes(),
            metadata: row.metadata.as_ref(),
        }))
    };
    runs.map(run).collect()
}

fn seal_runs(runs: &[RowColumns], encoding: BodyEncoding) -> SealedPage {
    let slices: Vec<RunSlice<'_>> = runs.iter().map(|rows| RunSlice::new(rows, 0..rows.len())).collect();
    seal_as(Signal::Line, &slices, encoding).unwrap()
}

fn summaries(sealed: &SealedPage, runs: &[u32], merge_group: impl Fn(u32) -> u32) -> Vec<RunSummary> {
    let summary =
        |run: &u32| RunSummary { stats: sealed.run_stats[*run as usize], merge_group: merge_group(*run) };
    runs.iter().map(summary).collect()
}

/// State of the page cache before a scan.
#[derive(Clone, Copy, Debug)]
enum Cache {
    None,
    Empty,
    /// Another request has filled the cache.
    Filled,
}

fn scan(
    sealed: &SealedPage,
    runs: &[u32],
    summaries: &[RunSummary],
    request: &ScanRequest,
    cache: Cache,
) -> Vec<(u32, RunRows)> {
    let page = &sealed.page;
    let stats = ScanStats::default();
    let ranges = page.needed_ranges(request);
    let parts: Vec<Bytes> =
        ranges.iter().map(|range| sealed.body.slice(range.start as usize..range.end as usize)).collect();
    let cached = CachedPage::default();
    cached.add(0, &sealed.body);
    if matches!(cache, Cache::Filled) {
        let all: Vec<u32> = (0..page.run_rows().len() as u32).collect();
        let request = ScanRequest::all().with_reduction(request.reduction().cloned().map(Arc::new));
        page.scan_cached(&cached, &all, &[], &request, &stats).unwrap();
    }
    match cache {
        Cache::None => page.scan_summarized(&parts, runs, summaries, request, &stats).unwrap(),
        _ => page.scan_cached(&cached, runs, summaries, request, &stats).unwrap(),
    }
}

/// A row that a scan must return: its time, its body with only the needed fields, its complete body and its metadata. The scan
/// may return either body.
type ExpectedRow = (i64, String, String, Vec<u8>);

/// Removes the expected rows that `rows` stand for. Fails if there is no expected row for one.
fn remove_returned(
    expected: &mut Vec<ExpectedRow>,
    rows: &RunRows,
    grid: Option<TimeGrid>,
) -> Result<(), TestCaseError> {
    let has_counts = matches!(rows, RunRows::Reduced(ReducedRows { counts: Some(_), .. }));
    let rows = rows.as_ref();
    // Rows with complete bodies first, because a shortened body may also be the complete body of another row.
    let mut order: Vec<usize> = (0..rows.len()).collect();
    order.sort_by_key(|at| std::cmp::Reverse(rows.row(*at).body.len()));
    for at in order {
        let row = rows.row(at);
        for _ in 0..rows.count(at) {
            let is_returned = |(ts_ns, short, complete, metadata): &ExpectedRow| {
                let is_same_cell =
                    grid.is_some_and(|grid| grid.cell_end_ns(*ts_ns) == grid.cell_end_ns(row.ts_ns));
                (*ts_ns == row.ts_ns || has_counts && is_same_cell)
                    && (row.body == short.as_bytes() || row.body == complete.as_bytes())
                    && row.metadata.bytes() == metadata
            };
            let position = expected.iter().position(is_returned);
            prop_assert!(position.is_some(), "{row:?} of {expected:?}");
            expected.remove(position.unwrap());
        }
    }
    Ok(())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    #[test]
    fn reduced_rows_stand_for_the_matching_rows(
        runs in any_runs(),
        mask: u8,
        (from, len) in (-5i64..100, 0i64..150),
        predicates in any_predicates(),
        fields in prop::option::of(any_names(&KEYS)),
        names in prop::option::of(any_names(&["level", "rare07", "rare80", "id", "none"])),
        (body, metadata) in (any::<bool>(), any::<bool>()),
        number in prop::option::of(prop::sample::select(&KEYS[..]).prop_map(str::to_owned)),
        grid in prop::option::of((0i64..50, prop::sample::select(vec![3i64, 40, 1000]))),
        encoding in prop::sample::select(vec![BodyEncoding::Text, BodyEncoding::Columns, BodyEncoding::Columns]),
        has_summaries in any::<bool>(),
        cache in prop::sample::select(vec![Cache::None, Cache::Empty, Cache::Filled]),
    ) {
        let all_keys: Vec<String> = KEYS.iter().map(|key| (*key).to_owned()).collect();
        let complete = |run: &Vec<Row>| run.iter().map(|row| row.line.text(&all_keys)).collect::<Vec<_>>();
        let columns = columns(runs.iter().map(|run| (run, complete(run))));
        let sealed = seal_runs(&columns, encoding);
        let selected: Vec<u32> = (0..runs.len() as u32).filter(|run| mask & (1 << run) != 0).collect();
        let range = TimeRange::new(from, from + len);
        let grid = grid.map(|(edge_ns, width_ns)| TimeGrid { edge_ns, width_ns });
        let reduction = Reduction {
            fields: fields.clone().map(|names| FieldProjection { number, ..FieldProjection::new(LineFormat::Json, names) }),
            names: names.clone(),
            grid,
            ..Reduction::default()
        };
        let request = ScanRequest::new(range, &predicates, Projection { body, metadata });
        let request = request.with_reduction(Some(Arc::new(reduction)));
        let summaries = if has_summaries { summaries(&sealed, &selected, |run| run) } else { Vec::new() };
        let is_covered = |run: &RunSummary| range.covers(run.stats.min_ns, run.stats.max_ns);
        let request = if has_summaries && summaries.iter().all(is_covered) {
            request.with_all_times()
        } else {
            request
        };
        let mut results = scan(&sealed, &selected, &summaries, &request, cache).into_iter();
        for position in selected {
            let run = &runs[position as usize];
            let rows = &columns[position as usize];
            let is_returned = |name: &str| {
                metadata && names.as_ref().is_none_or(|names| names.iter().any(|returned| returned == name))
            };
            let expected_row = |(row, complete): (&Row, RowRef<'_>)| {
                let metadata = Labels::from_pairs(row.metadata.iter().filter(|(name, _)| is_returned(name)));
                let complete = String::from_utf8(complete.body.to_vec()).unwrap();
                let short = fields.as_ref().map_or_else(|| complete.clone(), |fields| row.line.shortened(fields));
                let (short, complete) = if body { (short, complete) } else { Default::default() };
                (row.ts_ns, short, complete, metadata.bytes().to_vec())
            };
            let is_match = |(_, row): &(&Row, RowRef<'_>)| {
                range.contains(row.ts_ns) && predicates.iter().all(|predicate| predicate.matches(row))
            };
            let mut expected: Vec<ExpectedRow> =
                run.iter().zip(rows.rows()).filter(is_match).map(expected_row).collect();
            if expected.is_empty() {
                continue;
            }
            let (result_position, rows) = results.next().unwrap();
            let rows = rows.with_texts();
            prop_assert_eq!(result_position, position);
            prop_assert!(rows.ts_ns().is_sorted());
            prop_assert!(rows.as_ref().shared_contents() <= expected.len());
            remove_returned(&mut expected, &rows, grid)?;
            prop_assert!(expected.is_empty(), "{expected:?}");
        }
        prop_assert!(results.next().is_none());
    }

    #[test]
    fn merged_runs_have_the_counts_of_all_their_rows(
        runs in any_runs(),
        predicates in any_predicates(),
        edge_ns in 0i64..100,
        group_count in 1u32..4,
    ) {
        let texts = |run: &Vec<Row>| run.iter().map(|row| row.line.text(&["b".to_owned()])).collect();
        let columns = columns(runs.iter().map(|run| (run, texts(run))));
        let sealed = seal_runs(&columns, BodyEncoding::Columns);
        let selected: Vec<u32> = (0..runs.len() as u32).collect();
        let grid = TimeGrid { edge_ns, width_ns: 70 };
        let names = Some(vec!["level".to_owned()]);
        let reduction = Reduction { names, grid: Some(grid), ..Reduction::default() };
        let request = ScanRequest::new(TimeRange::ALL, &predicates, Projection { body: false, metadata: true });
        let request = request.with_reduction(Some(Arc::new(reduction)));
        let summaries = summaries(&sealed, &selected, |run| run % group_count);
        let results = scan(&sealed, &selected, &summaries, &request, Cache::None);
        prop_assert!(results.is_sorted_by_key(|(position, _)| *position));
        let key = |run: u32, row: RowRef<'_>| {
            let level = row.metadata.get("level").unwrap_or("").to_owned();
            (run % group_count, grid.cell_end_ns(row.ts_ns), level)
        };
        let mut counts = BTreeMap::new();
        for (run, rows) in &results {
            let rows = rows.as_ref();
            for (at, row) in rows.rows().enumerate() {
                *counts.entry(key(*run, row)).or_insert(0) += rows.count(at);
            }
        }
        let mut expected = BTreeMap::new();
        for (run, rows) in (0..).zip(&columns) {
            for row in rows.rows().filter(|row| predicates.iter().all(|predicate| predicate.matches(row))) {
                *expected.entry(key(run, row)).or_insert(0) += 1;
            }
        }
        prop_assert_eq!(counts, expected);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(60))]

    #[test]
    fn numbers_stand_for_the_lines_that_have_them(
        runs in prop::collection::vec((prop::collection::vec((0i64..20, 0u64..50), 1..400), 0u32..2), 1..6),
        factor in prop::sample::select(vec![1u64, 40, 100_000]),
        mask: u8,
        grid in prop::option::of(prop::sample::select(vec![70i64, 100_000])),
        is_filled: bool,
    ) {
        let columns: Vec<RowColumns> = runs.iter().map(|(run, _)| {
            let mut ts_ns = 0;
            let row = |(at, (step_ns, n)): (usize, &(i64, u64))| {
                ts_ns += step_ns;
                (ts_ns, format!("{{\"id\":\"{:08x}\",\"ms\":{}}}", at * 7919, n * factor))
            };
            let rows: Vec<(i64, String)> = run.iter().enumerate().map(row).collect();
            RowColumns::from_rows(rows.iter().map(|(ts_ns, text)| RowRef {
                ts_ns: *ts_ns,
                body: text.as_bytes(),
                metadata: model::LabelsRef::EMPTY,
            }))
        }).collect();
        let sealed = seal_runs(&columns, BodyEncoding::Columns);
        let selected: Vec<u32> = (0..runs.len() as u32).filter(|run| mask & (1 << run) != 0).collect();
        let grid = grid.map(|width_ns| TimeGrid { edge_ns: -1, width_ns });
        let fields = FieldProjection::new(LineFormat::Json, vec!["ms".to_owned()]);
        let fields = Some(FieldProjection { number: Some("ms".to_owned()), ..fields });
        let reduction = Reduction { fields, names: Some(Vec::new()), grid, ..Reduction::default() };
        let request = ScanRequest::all().with_reduction(Some(Arc::new(reduction)));
        let merge_group = |run: u32| runs[run as usize].1;
        let summaries = summaries(&sealed, &selected, merge_group);
        let cache = if is_filled { Cache::Filled } else { Cache::Empty };
        let results = scan(&sealed, &selected, &summaries, &request, cache);
        let cell_end_ns = |ts_ns: i64| grid.map_or(ts_ns, |grid| grid.cell_end_ns(ts_ns));
        let mut counts = BTreeMap::new();
        for (run, rows) in results {
            let rows = rows.with_texts();
            let rows = rows.as_ref();
            for (at, row) in rows.rows().enumerate() {
                let key = (merge_group(run), cell_end_ns(row.ts_ns), row.body.to_vec());
                *counts.entry(key).or_insert(0) += rows.count(at);
            }
        }
        let mut expected = BTreeMap::new();
        for run in &selected {
            for (ts_ns, (_, n)) in columns[*run as usize].ts_ns.iter().zip(&runs[*run as usize].0) {
                let text = format!("{{\"ms\":{}}}", n * factor).into_bytes();
                *expected.entry((merge_group(*run), cell_end_ns(*ts_ns), text)).or_insert(0) += 1;
            }
        }
        prop_assert_eq!(counts, expected);
    }
}
