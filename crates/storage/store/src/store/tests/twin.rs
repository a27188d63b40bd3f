//! Compares a store with a naive twin after random appends, flushes and crashes.

use super::*;
use crate::compact::CompactionMode;
use crate::sync_points::SyncPoint;
use base::unit::DAY_NS;
use model::memory_store::MemoryStore;
use model::{LineFilter, Needle, Predicate};
use proptest::prelude::*;
use proptest::test_runner::TestRunner;

/// Random step of a test.
#[derive(Clone, Debug)]
enum Step {
    Append(Vec<(u8, Vec<RawRow>)>),
    Repeat(usize),
    Flush,
    Crash,
    Shutdown,
    Rebuild,
    Compact,
    /// Crash when a compaction, or the deletion after it, reaches this point.
    CrashCompacting(SyncPoint),
    Query(TestQuery),
}

/// Time, number of the letter, number of repetitions, number of the metadata set.
type RawRow = (i64, u8, usize, Option<u8>);

/// Random query.
#[derive(Clone, Debug)]
struct TestQuery {
    start_ns: i64,
    length_ns: i64,
    apps: &'static str,
    needle: Option<(&'static str, bool)>,
    set: Option<u8>,
    projection: Projection,
    forward: bool,
    limit: Option<usize>,
}

/// Some texts are long, so that a stream fills several pages.
fn rows() -> impl Strategy<Value = Vec<RawRow>> {
    let length = prop_oneof![30 => 0usize..4, 1 => 300_000usize..900_000];
    let row = (0i64..40, 0u8..3, length, prop::option::weighted(0.3, 0u8..2));
    prop::collection::vec(row, 1..12)
}

fn query() -> impl Strategy<Value = TestQuery> {
    let needle = prop::option::of((prop::sample::select(vec!["a", "bb", "ab", "ccc"]), any::<bool>()));
    let projection =
        (any::<bool>(), any::<bool>()).prop_map(|(text, metadata)| Projection { body: text, metadata });
    (
        (-5i64..45, 0i64..50),
        prop::sample::select(vec![".+", "0", "1|2", "9"]),
        needle,
        prop::option::weighted(0.3, 0u8..2),
        projection,
        any::<bool>(),
        prop::option::of(1usize..10),
    )
        .prop_map(|((start_ns, length_ns), apps, needle, set, projection, forward, limit)| TestQuery {
            start_ns,
            length_ns,
            apps,
            needle,
            set,
            projection,
            forward,
            limit,
        })
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        6 => prop::collection::vec((0u8..3, rows()), 1..4).prop_map(Step::Append),
        2 => (0usize..20).prop_map(Step::Repeat),
        3 => Just(Step::Flush),
        2 => Just(Step::Crash),
        1 => Just(Step::Shutdown),
        1 => Just(Step::Rebuild),
        2 => Just(Step::Compact),
        1 => prop::sample::select(vec![SyncPoint::BlockPut, SyncPoint::Committed, SyncPoint::ObjectDeleted]).prop_map(Step::CrashCompacting),
        6 => query().prop_map(Step::Query),
    ]
}

/// Batch with this number. Each batch is received one nanosecond after the previous one.
fn batch_of(number: usize, streams: &[(u8, Vec<RawRow>)]) -> Batch {
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, NOW_NS + number as i64);
    for (app, rows) in streams {
        let letters = ["a", "b", "c"];
        let texts: Vec<String> =
            rows.iter().map(|(_, letter, length, _)| letters[*letter as usize].repeat(*length)).collect();
        let sets: Vec<Labels> = rows
            .iter()
            .map(|(_, _, _, set)| match set {
                Some(value) => Labels::from_pairs([("id", value.to_string().as_str())]),
                None => Labels::default(),
            })
            .collect();
        let lines = rows.iter().zip(&texts).zip(&sets).map(|(((ts_ns, ..), text), set)| RowRef {
            ts_ns: *ts_ns,
            body: text.as_bytes(),
            metadata: set.as_ref(),
        });
        batch.add_rows(Labels::from_pairs([("app", app.to_string().as_str())]).as_ref(), lines);
    }
    batch.build()
}

impl TestQuery {
    fn selection(&self) -> Selection {
        let mut predicates = Vec::new();
        if let Some((needle, negated)) = self.needle {
            let any = vec![Needle::text(needle.as_bytes())];
            predicates.push(Predicate::Line(LineFilter { negated, any }));
        }
        if let Some(set) = self.set {
            let matcher = Matcher::new("id", MatchOp::Equal, &set.to_string()).unwrap();
            predicates.push(Predicate::Metadata(matcher));
        }
        let direction = if self.forward { Direction::Forward } else { Direction::Backward };
        Selection {
            range: TimeRange::new(self.start_ns, self.start_ns + self.length_ns),
            matchers: vec![Matcher::new("app", MatchOp::Regex, self.apps).unwrap()],
            predicates,
            projection: self.projection,
            limit_hint: self.limit,
            ..selection(direction)
        }
    }
}

/// Checks that runs are sorted, respect their bounds and do not overlap.
fn check_contract(runs: &[Run], direction: Direction) {
    for (at, run) in runs.iter().enumerate() {
        let times = run.rows.ts_ns();
        assert!(!times.is_empty() && times.is_sorted());
        for later in &runs[at + 1..] {
            let bounded = later.rows.ts_ns().iter().all(|ts_ns| match direction {
                Direction::Backward => *ts_ns <= run.bound_ns,
                Direction::Forward => *ts_ns >= run.bound_ns,
            });
            assert!(bounded, "a row beyond the bound {}", run.bound_ns);
            if later.stream == run.stream {
                let later = later.rows.ts_ns();
                assert!(later.last() < times.first() || times.last() < later.first(), "runs share a time");
            }
        }
    }
}

fn first_times(mut times: Vec<i64>, direction: Direction, limit: usize) -> Vec<i64> {
    times.sort_unstable();
    if direction == Direction::Backward {
        times.reverse();
    }
    times.truncate(limit);
    times
}

/// Reads runs until the first `limit` rows are complete, as a limited query does.
async fn read_limited(store: &Store, query: &TestQuery, limit: usize, row_limit: Option<usize>) -> Vec<i64> {
    let selection = Selection { row_limit, ..query.selection() };
    let direction = selection.direction;
    let mut times = Vec::new();
    let mut runs = store.select(selection);
    while let Some(run) = runs.next().await {
        let run = run.unwrap();
        times.extend_from_slice(run.rows.ts_ns());
        let certain = times.iter().filter(|ts_ns| match direction {
            Direction::Backward => **ts_ns > run.bound_ns,
            Direction::Forward => **ts_ns < run.bound_ns,
        });
        if certain.count() >= limit {
            break;
        }
    }
    first_times(times, direction, limit)
}

async fn compare_results(store: &Store, twin: &MemoryStore, query: &TestQuery) {
    let selection = query.selection();
    let direction = selection.direction;
    let found = runs(store, selection).await;
    let expected = runs(twin, query.selection()).await;
    check_contract(&found, direction);
    let found = rows_of(&found);
    let expected = rows_of(&expected);
    // Compares lengths first, because a difference in long texts is hard to read.
    let summary =
        |rows: &[(String, i64, String)]| rows.iter().map(|row| (row.1, row.2.len())).collect::<Vec<_>>();
    assert_eq!(summary(&found), summary(&expected), "{query:?}");
    assert!(found == expected, "{query:?}");
    if let Some(limit) = query.limit {
        let times = expected.iter().map(|row| row.1).collect();
        let first = first_times(times, direction, limit);
        assert_eq!(read_limited(store, query, limit, None).await, first, "{query:?}");
        assert_eq!(read_limited(store, query, limit, Some(limit)).await, first, "others left out: {query:?}");
    }
}

/// Compares the streams and the times of their first and last rows.
async fn check_streams(store: &Store, twin: &MemoryStore) {
    let query = StreamQuery {
        tenant: Tenant::single(),
        signal: Signal::Line,
        range: TimeRange::ALL,
        matchers: Vec::new(),
        completeness: model::Completeness::REQUIRED,
        budget: ByteBudget::unbounded("streams"),
        arrived_within_ns: None,
        keeps_runs: false,
    };
    let spans = |stats: Vec<StreamStats>| {
        let span = |stats: StreamStats| {
            let min_ns = stats.runs.iter().map(|run| run.min_ns).min();
            let max_ns = stats.runs.iter().map(|run| run.max_ns).max();
            (stats.stream.labels.clone(), min_ns, max_ns)
        };
        let mut spans: Vec<_> = stats.into_iter().map(span).collect();
        spans.sort();
        spans
    };
    let found = store.streams(query.clone()).await.unwrap();
    assert_eq!(spans(found), spans(twin.streams(query.clone()).await.unwrap()));
    for matchers in [Vec::new(), vec![Matcher::new("app", MatchOp::NotRegex, "a|b").unwrap()]] {
        let query = StreamQuery { matchers, ..query.clone() };
        let names = store.label_names(query.clone()).await.unwrap();
        assert_eq!(names, twin.label_names(query.clone()).await.unwrap());
        let values = store.label_values(query.clone(), "app").await.unwrap();
        assert_eq!(values, twin.label_values(query, "app").await.unwrap());
    }
}

/// Compacts blocks, then removes orphans and deletes removed blocks as if much time had passed.
async fn compact(engine: &Engine) {
    engine.compact(CompactionMode::Forced).await.unwrap();
    let far_ns = Clock::System.now_ns() + 10 * DAY_NS;
    engine.mark_orphans(far_ns).await.unwrap();
    engine.delete_removed(far_ns + DAY_NS).await.unwrap();
}

async fn run_steps(block_bytes: u64, steps: Vec<Step>) {
    let mut setup = TestSetup::new();
    setup.config.tuning.block_bytes = ByteSize(block_bytes);
    let twin = MemoryStore::new();
    let mut store = setup.open().await;
    let mut appended: Vec<Batch> = Vec::new();
    for step in steps {
        match step {
            Step::Append(streams) => {
                let batch = batch_of(appended.len(), &streams);
                appended.push(batch.clone());
                twin.append(batch.clone()).await.unwrap();
                assert_eq!(store.append(batch).await.unwrap().rejected, []);
            }
            Step::Repeat(number) => {
                if let Some(batch) = appended.get(number) {
                    twin.append(batch.clone()).await.unwrap();
                    assert_eq!(store.append(batch.clone()).await.unwrap().rejected, []);
                }
            }
            Step::Flush => store.flush(None).await.unwrap(),
            Step::Crash => {
                kill(store).await;
                store = setup.open().await;
            }
            Step::Shutdown => {
                setup.config.ingester.wal.flush_on_shutdown = appended.len().is_multiple_of(2);
                store.shutdown().await;
                store = setup.open().await;
            }
            Step::Rebuild => store.rebuild_catalogue().await.unwrap(),
            Step::Compact => compact(&store.engine).await,
            Step::CrashCompacting(point) => {
                let engine = store.engine.clone();
                super::compact::kill_at(store, point, async move { compact(&engine).await }).await;
                store = setup.open().await;
                // A repeated batch gives a block with the same name. It keeps that name once the tombstone
                // is gone.
                store.engine.delete_removed(Clock::System.now_ns() + DAY_NS).await.unwrap();
            }
            Step::Query(query) => {
                compare_results(&store, &twin, &query).await;
                check_streams(&store, &twin).await;
            }
        }
    }
    kill(store).await;
}

#[test]
fn the_store_returns_the_same_rows_as_a_naive_twin() {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    let mut runner = TestRunner::new(ProptestConfig { cases: 100, ..ProptestConfig::default() });
    // Blocks end with a page. With the smallest size a flush gives several blocks, and none of them is
    // compacted.
    let block_bytes = prop::sample::select(vec![1, 3 << 20, 128 << 20]);
    let played = runner.run(&(block_bytes, prop::collection::vec(step(), 1..30)), |(block_bytes, steps)| {
        runtime.block_on(run_steps(block_bytes, steps));
        Ok(())
    });
    if let Err(error) = played {
        panic!("{error}");
    }
}
