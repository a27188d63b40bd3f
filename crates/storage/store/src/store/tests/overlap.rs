//! Counts over sources in which the same streams overlap in time.

use super::*;
use model::fields::LineFormat;
use model::{FieldProjection, Reduction, ScanCounts, TimeGrid};
use proptest::prelude::*;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

const APPS: [&str; 3] = ["a", "b", "c"];

/// Time of the row `number`. Two rows share each time, so equal times do not imply duplicates.
fn time_of(number: i64) -> i64 {
    NOW_NS + number / 2 * SECOND_NS
}

fn level_of(number: i64) -> &'static str {
    ["info", "warn", "error"][(number * number % 7 % 3) as usize]
}

async fn push_numbers(store: &Store, app: &str, numbers: impl Iterator<Item = i64>) {
    let lines: Vec<_> = numbers.map(|n| (time_of(n), format!("level={} order={n}", level_of(n)))).collect();
    push(store, app, &lines.iter().map(|(ts_ns, text)| (*ts_ns, text.as_str())).collect::<Vec<_>>()).await;
}

/// Number of rows by application, end of the cell and level.
type Counts = BTreeMap<(String, i64, String), u32>;

/// Counts the rows of `selection`; by their level if `by_level`, and otherwise with an empty level.
async fn count(store: &Store, selection: Selection, grid: TimeGrid, by_level: bool) -> (Counts, ScanCounts) {
    let fields = by_level.then(|| FieldProjection::new(LineFormat::Logfmt, vec!["level".to_owned()]));
    let names = Some(vec!["app".to_owned()]);
    let reduction = Some(Arc::new(Reduction { fields, names, grid: Some(grid), ..Reduction::default() }));
    let projection = Projection { body: by_level, metadata: false };
    let stats = selection.stats.clone();
    let mut counts = Counts::new();
    for run in runs(store, Selection { projection, reduction, ..selection }).await {
        let app = run.stream.labels.get("app").unwrap();
        let rows = run.rows.as_ref();
        for (at, row) in rows.rows().enumerate() {
            let text = String::from_utf8_lossy(row.body);
            let level = text.split(' ').find_map(|field| field.strip_prefix("level=")).unwrap_or("");
            let key = (app.to_owned(), grid.cell_end_ns(row.ts_ns), level.to_owned());
            *counts.entry(key).or_default() += rows.count(at);
        }
    }
    (counts, ScanCounts::from(&*stats))
}

fn naive_count(rows: &BTreeSet<(&str, i64)>, range: TimeRange, grid: TimeGrid, by_level: bool) -> Counts {
    let mut counts = Counts::new();
    for (app, number) in rows.iter().filter(|(_, n)| (range.start_ns..range.end_ns).contains(&time_of(*n))) {
        let level = if by_level { level_of(*number) } else { "" };
        *counts
            .entry(((*app).to_owned(), grid.cell_end_ns(time_of(*number)), level.to_owned()))
            .or_default() += 1;
    }
    counts
}

#[tokio::test]
async fn a_count_compares_only_the_times_of_a_page_that_overlap() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    let mut rows = BTreeSet::new();
    for numbers in [0..2_020, 2_000..4_020, 4_000..6_000] {
        for app in APPS {
            push_numbers(&store, app, numbers.clone()).await;
            rows.extend(numbers.clone().map(|number| (app, number)));
        }
        store.flush(None).await.unwrap();
    }
    let grid = TimeGrid { edge_ns: 0, width_ns: 600 * SECOND_NS };
    for by_level in [false, true] {
        let selection = selection(Direction::Forward);
        let expected = naive_count(&rows, selection.range, grid, by_level);
        let (counts, work) = count(&store, selection.clone(), grid, by_level).await;
        assert_eq!((counts, work.duplicates), (expected, 3 * 2 * 20));
        assert_eq!(work.pages_read + work.pages_counted, work.pages_considered);
    }
    let reduction = Reduction { names: Some(Vec::new()), grid: Some(grid), ..Reduction::default() };
    let reduction = Some(Arc::new(reduction));
    let projection = Projection { body: false, metadata: false };
    let runs = runs(&store, Selection { reduction, projection, ..selection(Direction::Forward) }).await;
    let returned: usize = runs.iter().map(|run| run.rows.len()).sum();
    assert!(returned < 200, "{returned} of {} rows were returned one by one", rows.len());
}

#[tokio::test]
async fn blocks_that_overlap_without_a_common_time_are_counted_apart() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    let mut rows = BTreeSet::new();
    for first in [0, 2] {
        for app in APPS {
            push_numbers(&store, app, (first..8_000).step_by(4)).await;
            rows.extend((first..8_000).step_by(4).map(|number| (app, number)));
        }
        store.flush(None).await.unwrap();
    }
    let grid = TimeGrid { edge_ns: 0, width_ns: 3600 * SECOND_NS };
    let selected = selection(Direction::Forward);
    let expected = naive_count(&rows, selected.range, grid, false);
    assert_eq!(count(&store, selected, grid, false).await.0, expected);
    let reduction = Reduction { names: Some(Vec::new()), grid: Some(grid), ..Reduction::default() };
    let reduction = Some(Arc::new(reduction));
    let projection = Projection { body: false, metadata: false };
    let again = Selection { reduction, projection, ..selection(Direction::Forward) };
    let stats = again.stats.clone();
    let returned: usize = runs(&store, again).await.iter().map(|run| run.rows.len()).sum();
    assert!(returned < 20, "{returned} of {} rows were returned one by one", rows.len());
    assert_eq!(ScanCounts::from(&*stats).fetched_bytes, 0);
}

/// Numbers of the rows of each application in one source, and the distance between them.
type SourceRows = [(Range<i64>, usize); 3];

/// Sources that mostly follow each other, with overlaps at their borders and a few late rows.
fn sources() -> impl Strategy<Value = Vec<SourceRows>> {
    let stream = || {
        (
            prop_oneof![4 => -30..30_i64, 1 => -400..0_i64],
            prop_oneof![4 => 170..230_i64, 1 => 1..20_i64],
            // With a step of 4, two sources can overlap without a common time.
            prop::sample::select(vec![1_usize, 2, 4, 4]),
        )
    };
    prop::collection::vec([stream(), stream(), stream()], 2..5).prop_map(|sources| {
        let rows =
            |at: i64, (shift, length, step)| (400 + 200 * at + shift..400 + 200 * at + shift + length, step);
        (0..).zip(sources).map(|(at, streams)| streams.map(|stream| rows(at, stream))).collect()
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn counts_equal_those_of_the_distinct_rows(
        sources in sources(),
        is_last_flushed in any::<bool>(),
        queries in prop::collection::vec((0..700_i64, 1..1_400_i64, 1..200_i64, any::<[bool; 2]>()), 6),
    ) {
        tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
            let setup = TestSetup::new();
            let store = setup.open().await;
            let mut rows = BTreeSet::new();
            for (at, source) in sources.iter().enumerate() {
                for (app, (numbers, step)) in APPS.into_iter().zip(source) {
                    push_numbers(&store, app, numbers.clone().step_by(*step)).await;
                    rows.extend(numbers.clone().step_by(*step).map(|number| (app, number)));
                }
                if is_last_flushed || at + 1 < sources.len() {
                    store.flush(None).await.unwrap();
                }
            }
            for (start, length, width_seconds, [is_forward, by_level]) in queries {
                let direction = if is_forward { Direction::Forward } else { Direction::Backward };
                let range = TimeRange::new(time_of(start), time_of(start + length) + 1);
                let grid = TimeGrid { edge_ns: NOW_NS, width_ns: width_seconds * SECOND_NS };
                let (counts, _) = count(&store, Selection { range, ..selection(direction) }, grid, by_level).await;
                assert_eq!(counts, naive_count(&rows, range, grid, by_level), "{range:?} {grid:?}");
            }
        });
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_row_limit_keeps_the_order_of_repeated_rows_of_one_time() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    let rows = [(NOW_NS, "first"), (NOW_NS, "last")];
    push(&store, "a", &rows).await;
    store.flush(None).await.unwrap();
    push(&store, "a", &rows).await;
    let newest = Selection { row_limit: Some(1), ..selection(Direction::Backward) };
    assert_eq!(rows_of(&runs(&store, newest).await).pop().unwrap().2, "last{}");
}
