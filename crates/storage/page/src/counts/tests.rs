use super::*;
use crate::codec;
use crate::scan_request::ScanRequest;
use crate::section::SectionWriter;
use model::{
    DETECTED_LEVEL, Labels, LabelsRef, MatchOp, Matcher, Predicate, Projection, ReducedRows, Reduction,
    RowColumns, RowRef, RowsRef, RunStats, TimeGrid, TimeRange,
};
use proptest::prelude::*;
use std::collections::BTreeMap;

/// Seconds since the row before, level, and whether the row has other metadata.
type Row = (i64, Option<u8>, bool);

const START_NS: i64 = 1_700_000_000_000_000_000;

fn metadata(level: Option<u8>, has_other: bool) -> Labels {
    let level = level.map(|level| format!("level-{level}"));
    let level = level.as_ref().map(|level| (DETECTED_LEVEL, level.as_str()));
    Labels::from_pairs(level.into_iter().chain(has_other.then_some(("pod", "a"))))
}

fn columns(rows: &[Row]) -> RowColumns {
    let mut ts_ns = START_NS;
    let sets: Vec<(i64, Labels)> = rows
        .iter()
        .map(|(seconds, level, has_other)| {
            ts_ns += seconds * 1_000_000_000;
            (ts_ns, metadata(*level, *has_other))
        })
        .collect();
    RowColumns::from_rows(sets.iter().map(|(ts_ns, set)| RowRef {
        ts_ns: *ts_ns,
        body: b"text",
        metadata: set.as_ref(),
    }))
}

fn stats_of(run: &RowColumns) -> RunStats {
    let min_ns = run.ts_ns[0];
    let max_ns = *run.ts_ns.last().unwrap();
    RunStats { min_ns, max_ns, rows: run.len() as u64, bytes: 0 }
}

/// Encodes the section of `runs`. Each row has a metadata set of its own.
fn encode_runs(runs: &[RowColumns], limit: usize) -> base::Result<Option<SectionWriter>> {
    let rows = || runs.iter().flat_map(RowColumns::rows);
    let sets: Vec<LabelsRef<'_>> = rows().map(|row| row.metadata).filter(|set| !set.is_empty()).collect();
    let sets: Vec<Vec<(&[u8], &[u8])>> = sets.iter().map(|set| set.pairs().collect()).collect();
    let mut last = 0;
    let set_number = |row: RowRef<'_>| {
        last += u32::from(!row.metadata.is_empty());
        if row.metadata.is_empty() { 0 } else { last }
    };
    let set_numbers: Vec<u32> = rows().map(set_number).collect();
    let run_times = runs.iter().map(|run| run.ts_ns.as_slice());
    encode(run_times, sets.iter().map(Vec::as_slice), &set_numbers, limit)
}

/// Encodes and decodes the section of `runs`.
fn count_table(runs: &[RowColumns], limit: usize) -> Option<CountTable> {
    let writer = encode_runs(runs, limit).unwrap()?;
    assert!(writer.bytes.len() <= limit);
    let section = writer.sections[0];
    let mut raw = Vec::new();
    codec::decompress(section.codec, &writer.bytes, section.raw_len as usize, &mut raw).unwrap();
    let run_rows: Vec<u32> = runs.iter().map(|rows| rows.len() as u32).collect();
    Some(CountTable::read(&raw, &run_rows).unwrap())
}

fn request(
    grid: TimeGrid,
    range: TimeRange,
    names: Option<&[&str]>,
    predicates: &[Predicate],
) -> ScanRequest {
    let names = names.map(|names| names.iter().map(|name| (*name).to_owned()).collect());
    let reduction = Reduction { names, grid: Some(grid), ..Reduction::default() };
    ScanRequest::new(range, predicates, Projection { body: false, metadata: true })
        .with_reduction(Some(reduction.into()))
}

/// Number of rows by the end of their cell and their needed metadata.
type Sums = BTreeMap<(i64, Vec<u8>), u64>;

/// Sums of the rows for which `needed_metadata` is not `None`.
fn sums(
    rows: RowsRef<'_>,
    grid: TimeGrid,
    needed_metadata: impl Fn(LabelsRef<'_>, i64) -> Option<Labels>,
) -> Sums {
    let mut sums = Sums::new();
    for (at, row) in rows.rows().enumerate() {
        if let Some(set) = needed_metadata(row.metadata, row.ts_ns) {
            let key = (grid.cell_end_ns(row.ts_ns), set.bytes().to_vec());
            *sums.entry(key).or_default() += u64::from(rows.count(at));
        }
    }
    sums
}

fn all_sums(rows: &ReducedRows, grid: TimeGrid) -> Sums {
    sums(rows.as_ref(), grid, |set, _| Some(set.to_owned()))
}

/// Counts the rows of `runs`, each with its position, statistics and merge group.
fn count(
    query: &CountQuery<'_>,
    request: &ScanRequest,
    runs: impl IntoIterator<Item = (u32, RunStats, u32)>,
) -> Option<Vec<(u32, ReducedRows)>> {
    let mut counts = CountAccumulator::new(request);
    query.add(runs, &mut counts)?;
    counts.into_rows()
}

fn level_of(set: LabelsRef<'_>) -> Labels {
    Labels::from_pairs(set.iter().filter(|(name, _)| *name == DETECTED_LEVEL))
}

fn any_row() -> impl Strategy<Value = Row> {
    (prop_oneof![3 => 0i64..30, 1 => 0i64..2_000], proptest::option::of(0u8..4), any::<bool>())
}

proptest! {
    /// With cells of any width, counts are those of the rows, or the query refuses to answer. Runs at even positions are one merge
    /// group, and the others are another one.
    #[test]
    fn counts_are_those_of_the_rows(
        runs in proptest::collection::vec(proptest::collection::vec(any_row(), 1..200), 1..5),
        limit in 20usize..400,
        (minutes, offset, cells) in (prop_oneof![Just(1i64), Just(15), Just(60), 1i64..400], 0i64..3, 0i64..5),
        needs_level: bool,
        level in proptest::option::of(0u8..4),
        is_aligned in proptest::bool::weighted(0.8),
    ) {
        let runs: Vec<RowColumns> = runs.iter().map(|rows| columns(rows)).collect();
        let width_ns = minutes * MINUTE_NS;
        let grid = TimeGrid { edge_ns: offset * width_ns / 2, width_ns };
        // Most time ranges begin and end at cell boundaries.
        let shift_ns = if is_aligned { 0 } else { width_ns / 3 };
        let start_ns = grid.cell_end_ns(START_NS) - width_ns + cells / 2 * width_ns + 1 + shift_ns;
        let range = match cells {
            0 => TimeRange::ALL,
            _ => TimeRange::new(start_ns, start_ns + cells * width_ns),
        };
        let in_range = |ts_ns: i64| range == TimeRange::ALL || range.contains(ts_ns);
        let names: &[&str] = if needs_level { &[DETECTED_LEVEL, "other"] } else { &["other"] };
        let level = level.map(|level| format!("level-{level}"));
        let matcher = level.map(|level| Matcher::new(DETECTED_LEVEL, MatchOp::Equal, &level).unwrap());
        let predicates: Vec<Predicate> = matcher.iter().cloned().map(Predicate::Metadata).collect();
        let request = request(grid, range, Some(names), &predicates);
        let Some(table) = count_table(&runs, limit) else { return Ok(()) };
        let query = CountQuery::new(Some(&table), &request).unwrap();
        // Each cell of the table is within one cell of the grid, so the query must answer.
        let is_nested = table.width_ns <= width_ns && width_ns % table.width_ns == 0 && offset != 1 && is_aligned;

        let mut group_sums: BTreeMap<u32, Sums> = BTreeMap::new();
        let mut is_answered = true;
        for (position, run) in (0..).zip(&runs) {
            let Some(groups) = count(&query, &request, [(position, stats_of(run), 0)]) else {
                prop_assert!(!is_nested);
                is_answered = false;
                continue;
            };
            let rows = groups.into_iter().next().map(|(_, rows)| rows).unwrap_or_default();
            let run_sums = all_sums(&rows, grid);
            let group = group_sums.entry(position % 2).or_default();
            run_sums.iter().for_each(|(key, sum)| *group.entry(key.clone()).or_default() += sum);
            let expected = sums(run.as_ref(), grid, |set, ts_ns| {
                let is_match = matcher.as_ref().is_none_or(|matcher| matcher.matches_labels(set));
                let needed = if needs_level { level_of(set) } else { Labels::default() };
                (is_match && in_range(ts_ns)).then_some(needed)
            });
            prop_assert_eq!(run_sums, expected);
            prop_assert!(rows.ts_ns.is_sorted());
            let run_times = stats_of(run).min_ns..=stats_of(run).max_ns;
            prop_assert!(rows.ts_ns.iter().all(|ts_ns| run_times.contains(ts_ns) && in_range(*ts_ns)));
        }
        group_sums.retain(|_, sums| !sums.is_empty());

        let all_runs = (0..).zip(&runs).map(|(position, run)| (position, stats_of(run), position % 2));
        let groups = count(&query, &request, all_runs);
        prop_assert_eq!(groups.is_some(), is_answered);
        if let Some(groups) = groups {
            prop_assert!(groups.is_sorted_by(|a, b| a.0 < b.0));
            prop_assert!(groups.iter().all(|(_, rows)| rows.ts_ns.is_sorted()));
            let sums = groups.iter().map(|(group, rows)| (*group, all_sums(rows, grid)));
            prop_assert_eq!(sums.collect::<BTreeMap<_, _>>(), group_sums.clone());
        }

        // A table with merged runs gives the same counts.
        let groups: Vec<u32> = (0..runs.len() as u32).map(|position| position % 2).collect();
        let group_count = runs.len().min(2);
        let merged_table = table.merge_runs(&groups, group_count).unwrap();
        let group_stats = |group: u32| {
            let runs = || runs.iter().skip(group as usize).step_by(2).map(stats_of);
            let min_ns = runs().map(|run| run.min_ns).min();
            let max_ns = runs().map(|run| run.max_ns).max();
            let rows = runs().map(|run| run.rows).sum();
            RunStats { min_ns: min_ns.unwrap(), max_ns: max_ns.unwrap(), rows, bytes: 0 }
        };
        let query = CountQuery::new(Some(&merged_table), &request).unwrap();
        let merged_runs = (0..group_count as u32).map(|group| (group, group_stats(group), group));
        let groups = count(&query, &request, merged_runs);
        prop_assert!(groups.is_some() || !is_answered || !is_nested);
        if let Some(groups) = groups.filter(|_| is_answered) {
            let sums = groups.iter().map(|(group, rows)| (*group, all_sums(rows, grid)));
            prop_assert_eq!(sums.collect::<BTreeMap<_, _>>(), group_sums);
        }
    }

    #[test]
    fn corrupt_counts_are_refused(
        rows in proptest::collection::vec(any_row(), 1..50), at: prop::sample::Index, byte: u8,
    ) {
        let run = columns(&rows);
        let writer = encode_runs(std::slice::from_ref(&run), usize::MAX).unwrap().unwrap();
        let mut raw = Vec::new();
        let section = writer.sections[0];
        codec::decompress(section.codec, &writer.bytes, section.raw_len as usize, &mut raw).unwrap();
        let place = at.index(raw.len());
        raw[place] = byte;
        // A changed byte may give other valid counts, but never a panic.
        let _ = CountTable::read(&raw, &[rows.len() as u32]);
        raw.truncate(place);
        prop_assert!(CountTable::read(&raw, &[rows.len() as u32]).is_err());
    }
}

#[test]
fn requests_for_other_metadata_are_not_answered() {
    let runs = [columns(&[(0, Some(1), true), (10, None, false)])];
    let table = count_table(&runs, usize::MAX).unwrap();
    let grid = TimeGrid { edge_ns: 0, width_ns: MINUTE_NS };
    let is_answered = |names, predicates: &[Predicate]| {
        CountQuery::new(Some(&table), &request(grid, TimeRange::ALL, names, predicates)).is_some()
    };
    assert!(is_answered(Some(&[DETECTED_LEVEL]), &[]));
    assert!(is_answered(Some(&["namespace"]), &[]));
    assert!(!is_answered(Some(&["pod"]), &[]));
    assert!(!is_answered(None, &[]));
    let equals_a = |name| Predicate::Metadata(Matcher::new(name, MatchOp::Equal, "a").unwrap());
    assert!(is_answered(Some(&[]), &[equals_a("namespace")]));
    assert!(!is_answered(Some(&[]), &[equals_a("pod")]));
}

#[test]
fn runs_within_a_cell_need_no_table() {
    let run = columns(&[(0, None, false), (10, None, false), (3600, None, false)]);
    let day = TimeGrid { edge_ns: 0, width_ns: 24 * 60 * MINUTE_NS };
    let count_in = |grid| {
        let request = request(grid, TimeRange::ALL, None, &[]);
        count(&CountQuery::new(None, &request).unwrap(), &request, [(0, stats_of(&run), 0)])
    };
    let (_, rows) = count_in(day).unwrap().remove(0);
    assert_eq!((rows.ts_ns, rows.counts), (vec![run.ts_ns[2]], Some(vec![3])));
    assert_eq!(count_in(TimeGrid { width_ns: MINUTE_NS, ..day }), None);
}

#[test]
fn cells_are_as_narrow_as_the_limit_permits() {
    let rows: Vec<Row> = (0..5_000i64).map(|n| (7 + n * n % 11, Some((n * n % 3) as u8), false)).collect();
    let runs = [columns(&rows)];
    let minutes = |limit| count_table(&runs, limit).map(|table| table.width_ns / MINUTE_NS);
    assert_eq!(minutes(usize::MAX), Some(1));
    assert!(matches!(minutes(200), Some(5..=360)));
    assert_eq!(minutes(10), None);
}

/// The file must always be readable. If the encoder changes, keep it and add a new one.
#[test]
fn golden_counts() {
    let rows: Vec<Row> =
        (0..200i64).map(|n| (n % 7 * 5, (n % 3 > 0).then_some((n % 5) as u8), n % 2 == 0)).collect();
    let runs = [columns(&rows), columns(&rows[..50])];
    let writer = encode_runs(&runs, usize::MAX).unwrap().unwrap();
    let section = writer.sections[0];
    let mut written = Vec::new();
    codec::decompress(section.codec, &writer.bytes, section.raw_len as usize, &mut written).unwrap();
    let path = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("src/counts/golden-counts-v1.section");
    if std::env::var_os("TREFOIL_WRITE_GOLDEN").is_some() {
        std::fs::write(&path, &written).unwrap();
    }
    let golden = std::fs::read(&path).unwrap();
    assert!(written == golden, "what is written now differs from golden-counts-v1.section");
    let table = CountTable::read(&golden, &[200, 50]).unwrap();
    assert_eq!((table.names.len(), table.levels.len(), table.width_ns), (2, 5, MINUTE_NS));
    let count_rows = |run| {
        let cells = table.cells_of(run);
        cells.rows(0..cells.numbers.len()).sum::<u32>()
    };
    assert_eq!((count_rows(0), count_rows(1)), (200, 50));
}
