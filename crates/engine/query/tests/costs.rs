//! Budgets for the work of pushes and cold log queries, which notice a regression without a stopwatch. Allocations are counted for
//! the whole process, so this test has a program of its own.

// Functions outside of tests may panic as well.
#![allow(clippy::unwrap_used)]

use base::metrics::Registry;
use base::unit::{HOUR_NS, Period};
use base::{Clock, Pool, Result};
use futures_util::TryStreamExt as _;
use model::select::{BoxFuture, RunStream};
use model::{Append as _, Batch, BatchBuilder, Direction, Labels, Limits, Operate as _, RowRef, RunRows};
use model::{ScanStats, Select, Selection, Signal, StreamQuery, StreamStats, Tenant};
use query::logql::run::{LogEngine, RangeQuery};
use stats_alloc::{INSTRUMENTED_SYSTEM, Region, StatsAlloc};
use std::alloc::System;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use store::{SharedResources, Store};

#[global_allocator]
static ALLOCATOR: &StatsAlloc<System> = &INSTRUMENTED_SYSTEM;

const START_NS: i64 = 480_000 * HOUR_NS;
const END_NS: i64 = START_NS + HOUR_NS;
const LINES: u64 = 24_000;

/// Each line has the kilobytes read, the whole rows returned by the store, the allocations and the kilobytes allocated, and then the work.
const BUDGETS: &str = include_str!("costs.txt");
/// Work may exceed its figures by this share and by its margins.
const TOLERANCE_PERCENT: u64 = 10;
/// The figures of pushes are equal in every run. The margin is for platforms whose locks and threads allocate more.
const PUSH_MARGINS: Costs = [0, 0, 16, 4];
/// The figures are the highest of several runs. Background work adds 150 allocations and 213 kilobytes to a query in some runs, and
/// these margins are twice that.
const MARGINS: Costs = [2, 0, 300, 430];

type Costs = [u64; 4];

/// A store that counts the work for its selections.
struct CountingStore {
    store: Store,
    stats: Arc<ScanStats>,
    whole_rows: Arc<AtomicU64>,
}

impl Select for CountingStore {
    fn select(&self, selection: Selection) -> RunStream {
        let whole_rows = self.whole_rows.clone();
        Box::pin(self.store.select(Selection { stats: self.stats.clone(), ..selection }).inspect_ok(
            move |run| {
                if let RunRows::Plain(rows) = &run.rows {
                    whole_rows.fetch_add(rows.len() as u64, Relaxed);
                }
            },
        ))
    }

    fn streams(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        self.store.streams(query)
    }
}

impl CountingStore {
    async fn open(folder: &Path) -> Arc<Self> {
        let mut config = config::Config::for_tests();
        config.common.path_prefix = folder.display().to_string();
        config.compactor.compaction_interval = Period(0);
        (config.tuning.tick, config.tuning.append_timeout) = (Period::seconds(600), Period::seconds(600));
        let (registry, limits, clock) =
            (Registry::default(), Limits::default().fixed(), Clock::manual(END_NS));
        let bucket = bucket::Bucket::open(&config, &registry).unwrap();
        let shared = SharedResources::new(Arc::new(config), bucket, limits, clock, registry, Pool::inline());
        let store = Store::open(Signal::Line, shared).await.unwrap();
        store.started().await.unwrap();
        Arc::new(Self { store, stats: Arc::default(), whole_rows: Arc::default() })
    }

    async fn measure<T>(&self, work: impl Future<Output = Result<T>>) -> Costs {
        let region = Region::new(ALLOCATOR);
        work.await.unwrap();
        let heap = region.change();
        let (read_bytes, rows) =
            (self.stats.fetched_bytes.swap(0, Relaxed), self.whole_rows.swap(0, Relaxed));
        [
            read_bytes / 1000,
            rows,
            (heap.allocations + heap.reallocations) as u64,
            heap.bytes_allocated as u64 / 1000,
        ]
    }
}

/// A push with the lines of these `numbers` in a stream of JSON and in one of logfmt.
fn batch(numbers: impl Iterator<Item = u64> + Clone) -> Batch {
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, END_NS);
    for app in ["json", "logfmt"] {
        for number in numbers.clone() {
            let id = (number * number).wrapping_mul(0x9e37_79b9_7f4a_7c15);
            let (status, level) = if id % 47 == 0 { (500, "error") } else { (200, "info") };
            let (ms, path) = ((id % 99_991) as f64 / 100.0, id % 13);
            let text = match app {
                "json" => format!(
                    r#"{{"id":"{id:016x}","http":{{"path":"/shop/{path}","status":{status}}},"ms":{ms}}}"#
                ),
                _ => format!(
                    "id={id:016x} path=/shop/{path} status={status} took={ms}ms msg=\"request handled\""
                ),
            };
            let metadata = Labels::from_pairs([("detected_level", level)]);
            let ts_ns = START_NS + 1 + number as i64 * (HOUR_NS / LINES as i64);
            batch.add_row(RowRef { ts_ns, body: text.as_bytes(), metadata: metadata.as_ref() });
        }
        batch.end_stream(Labels::from_pairs([("app", app)]).as_ref());
    }
    batch.build()
}

/// Writes two blocks that overlap. Returns the costs of a large push, a small one and a flush.
async fn write(folder: &Path) -> Vec<Costs> {
    let counting = CountingStore::open(folder).await;
    let store = &counting.store;
    let is_early = |number: &u64| *number + 1000 * (number % 2) < LINES / 2;
    store.append(batch((0..LINES).filter(is_early))).await.unwrap();
    store.flush(None).await.unwrap();
    let (large, small) = (batch((0..LINES - 5).filter(|number| !is_early(number))), batch(LINES - 5..LINES));
    let costs = vec![
        counting.measure(store.append(large)).await,
        counting.measure(store.append(small)).await,
        counting.measure(store.flush(None)).await,
    ];
    store.shutdown().await;
    costs
}

async fn query_cold(folder: &Path, query: &str) -> Costs {
    let counting = CountingStore::open(folder).await;
    let request = RangeQuery {
        tenants: vec![Tenant::single()],
        query: query.to_owned(),
        start_ns: START_NS,
        end_ns: END_NS,
        step_ns: HOUR_NS / 4,
        interval_ns: 0,
        limit: 100,
        direction: Direction::Backward,
        categorize: true,
        align: true,
        cursor: None,
        partial: None,
        now_ns: END_NS,
    };
    let (engine, limits) = (LogEngine::new(counting.clone(), Pool::inline()), Limits::default());
    let costs = counting.measure(engine.range(request, &limits)).await;
    counting.store.shutdown().await;
    assert!(costs[0] > 0, "{query} has read nothing");
    costs
}

#[tokio::test]
async fn pushes_and_queries_keep_their_budgets() {
    let folder = tempfile::tempdir().unwrap();
    let mut writes = write(folder.path()).await.into_iter();
    let mut exceeded = Vec::new();
    for (figures, work) in BUDGETS.lines().map(|line| line.split_once(" : ").unwrap()) {
        let costs = match writes.next() {
            Some(costs) => costs,
            None => query_cold(folder.path(), work).await,
        };
        println!("{} : {work}", costs.map(|cost| format!("{cost:>7}")).concat());
        let figures = figures.split_whitespace().map(|figure| figure.parse::<u64>().unwrap());
        let margins = if work.starts_with("a push") { PUSH_MARGINS } else { MARGINS };
        let budgets =
            figures.zip(margins).map(|(figure, margin)| figure + figure * TOLERANCE_PERCENT / 100 + margin);
        if budgets.zip(costs).any(|(budget, cost)| cost > budget) {
            exceeded.push(work);
        }
    }
    assert!(
        exceeded.is_empty(),
        "this work costs more than costs.txt says; the output has its figures: {exceeded:#?}"
    );
}
