use super::*;
use model::{Direction, Labels, LabelsRef, Projection, RowColumns, RowRef};
use proptest::prelude::*;
use std::collections::BTreeSet;

type Row = (i64, String);

/// Rows of one source: a block, divided into pages, or a head with several runs.
#[derive(Clone, Debug)]
struct TestSource {
    is_block: bool,
    rows: Vec<Row>,
    cuts: Vec<usize>,
}

fn source() -> impl Strategy<Value = TestSource> {
    let row = (0i64..12, "[ab]{0,2}");
    let rows = prop::collection::vec(row, 1..25);
    (any::<bool>(), rows, prop::collection::vec(0usize..25, 0..3))
        .prop_map(|(is_block, rows, cuts)| TestSource { is_block, rows, cuts })
}

fn columns(rows: &[Row]) -> RowColumns {
    RowColumns::from_rows(rows.iter().map(|(ts_ns, text)| RowRef {
        ts_ns: *ts_ns,
        body: text.as_bytes(),
        metadata: LabelsRef::EMPTY,
    }))
}

fn list(rows: &RunRows) -> Vec<Row> {
    rows.rows().map(|row| (row.ts_ns, String::from_utf8_lossy(row.body).into_owned())).collect()
}

/// Output of one task: a run, and the keys it was expected with.
struct TaskRun {
    source: u32,
    keys: KeyRange,
    run: SourceRun,
    is_block: bool,
}

fn task_runs(order: ReadOrder, sources: &[TestSource]) -> Vec<TaskRun> {
    let mut runs = Vec::new();
    for (number, source) in (0..).zip(sources) {
        let all = columns(&source.rows);
        let rows = if source.is_block { page::sort(&[&all]).0 } else { all };
        let mut cuts = source.cuts.clone();
        cuts.extend([0, rows.len()]);
        cuts.sort_unstable();
        for (at, pair) in (0..).zip(cuts.windows(2)) {
            let end = pair[1].min(rows.len());
            let part = rows.slice(pair[0].min(end)..end);
            let part = RunRows::Plain(page::sort(&[&part]).0);
            let Some(keys) = keys_of(order, &part) else { continue };
            let (run, page) = if source.is_block { (0, at) } else { (at, 0) };
            let run =
                SourceRun { origin: RunOrigin { source: number, run, has_hashes: false }, page, rows: part };
            runs.push(TaskRun { source: number, keys, run, is_block: source.is_block });
        }
    }
    runs
}

/// Rows of all sources without duplicates, sorted by time. Rows with equal time are in the order of the
/// sources.
fn naive(sources: &[TestSource]) -> Vec<Row> {
    let mut rows: Vec<Row> = Vec::new();
    for source in sources {
        for row in &source.rows {
            if !rows.contains(row) {
                rows.push(row.clone());
            }
        }
    }
    rows.sort_by_key(|row| row.0);
    rows
}

fn check(
    direction: Direction,
    sources: &[TestSource],
    arrival: &[usize],
    with_texts: bool,
) -> Result<(), TestCaseError> {
    let order = ReadOrder(direction);
    let stream = Arc::new(Stream::new(Labels::from_pairs([("app", "a")])));
    let mut merger = RunMerger::new(order, ReturnedStreams::default());
    let number = merger.add_stream(&stream);
    let mut pending = task_runs(order, sources);
    for task in &pending {
        merger.expect(number, task.source, task.keys);
    }
    let projection = Projection { body: with_texts, metadata: with_texts };
    let mut returned: Vec<RunRows> = Vec::new();
    for pick in arrival.iter().copied().chain(std::iter::repeat(0)) {
        if pending.is_empty() {
            break;
        }
        let mut task = pending.swap_remove(pick % pending.len());
        if task.is_block
            && !merger.overlaps_other_source(number, task.source, KeyRange { near: i64::MAX, far: i64::MIN })
        {
            task.run.rows.project(projection);
        }
        merger.add_run(number, task.run);
        merger.finish_expected(number, task.keys.near);
        let mut groups = Vec::new();
        merger.take_complete(number, &mut groups);
        for group in groups {
            let mut rows = group.merge().rows;
            rows.project(projection);
            returned.push(rows);
        }
        let nearest_pending = pending.iter().map(|task| task.keys.near).max();
        for rows in &returned {
            let far = keys_of(order, rows).unwrap().far;
            prop_assert!(nearest_pending.is_none_or(|near| near < far), "returned too early");
        }
    }
    returned.sort_by_key(|rows| rows.ts_ns()[0]);
    let are_disjoint = returned.windows(2).all(|pair| pair[0].ts_ns().last() < pair[1].ts_ns().first());
    prop_assert!(are_disjoint, "runs overlap in time");
    let rows: Vec<Row> = returned.iter().flat_map(list).collect();
    let expected = naive(sources);
    if with_texts {
        prop_assert_eq!(rows, expected);
    } else {
        let times = |rows: &[Row]| rows.iter().map(|row| row.0).collect::<Vec<_>>();
        prop_assert_eq!(times(&rows), times(&expected));
    }
    Ok(())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2000))]

    #[test]
    fn rows_are_merged_in_order_whatever_arrives_first(
        sources in prop::collection::vec(source(), 1..4),
        arrival in prop::collection::vec(0usize..100, 0..20),
        forward: bool,
        with_texts: bool,
    ) {
        let direction = if forward { Direction::Forward } else { Direction::Backward };
        check(direction, &sources, &arrival, with_texts)?;
    }

    #[test]
    fn key_ranges_behave_like_sets_of_keys(a in 0i64..6, b in 0i64..6, c in 0i64..6, d in 0i64..6) {
        for order in [ReadOrder(Direction::Forward), ReadOrder(Direction::Backward)] {
            let one = order.key_range(a.min(b), a.max(b));
            let two = order.key_range(c.min(d), c.max(d));
            let keys = |range: KeyRange| (range.far..=range.near).collect::<BTreeSet<_>>();
            let shared: BTreeSet<i64> = keys(one).intersection(&keys(two)).copied().collect();
            prop_assert_eq!(one.overlaps(&two), !shared.is_empty());
            prop_assert_eq!(one.intersection(two).map(keys).unwrap_or_default(), shared);
            prop_assert_eq!(order.key(order.key(a)), a);
        }
    }
}
