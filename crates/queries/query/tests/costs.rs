//! Budgets for the work of pushes and cold queries, which notice a regression without a stopwatch. Allocations are counted for
//! the whole process, so this test has a program of its own.

// Functions outside of tests may panic as well.
#![allow(clippy::unwrap_used)]

use base::metrics::Registry;
use base::unit::{HOUR_NS, MS_NS, Period, SECOND_NS};
use base::{Clock, Pool, Result};
use futures_util::TryStreamExt as _;
use limits::Limits;
use model::attribute::Value;
use model::sample::float_body;
use model::select::{BoxFuture, RunStream};
use model::span::{Origin, Span};
use model::{Append as _, Batch, BatchBuilder, Direction, Labels, Operate as _, RowRef, RunRows};
use model::{Completeness, LabelsRef, TimeRange};
use model::{ScanStats, Select, Selection, Signal, StreamQuery, StreamStats, Tenant};
use query::logql::run::{LogEngine, RangeQuery};
use query::promql::query::{LOOKBACK_NS, MetricQuery};
use query::promql::run::MetricEngine;
use query::shared::eval::window::Steps;
use query::traceql::parse::ast::Expr;
use query::traceql::run::{SearchRequest, SpanMetricsRequest, TraceEngine};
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

/// Each line has the kilobytes read, the whole lines or the spans returned by the store, the allocations and the kilobytes allocated,
/// and then the work.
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
                if matches!(run.rows, RunRows::Plain(_) | RunRows::Spans(_)) {
                    whole_rows.fetch_add(run.rows.len() as u64, Relaxed);
                }
            },
        ))
    }

    fn streams(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        self.store.streams(query)
    }
}

impl CountingStore {
    async fn open(folder: &Path, signal: Signal) -> Arc<Self> {
        let mut config = config::Config::for_tests();
        config.common.path_prefix = folder.join(signal.name()).display().to_string();
        config.compactor.compaction_interval = Period(0);
        (config.tuning.tick, config.tuning.append_timeout) = (Period::seconds(600), Period::seconds(600));
        let registry = Registry::default();
        let limits = Limits::default().fixed();
        let clock = Clock::manual(END_NS);
        let bucket = bucket::Bucket::open(&config, &registry).unwrap();
        let shared = SharedResources::new(Arc::new(config), bucket, limits, clock, registry, Pool::inline());
        let store = Store::open(signal, shared).await.unwrap();
        store.started().await.unwrap();
        Arc::new(Self { store, stats: Arc::default(), whole_rows: Arc::default() })
    }

    async fn measure<T>(&self, work: impl Future<Output = Result<T>>) -> Costs {
        let region = Region::new(ALLOCATOR);
        work.await.unwrap();
        let heap = region.change();
        let read_bytes = self.stats.fetched_bytes.swap(0, Relaxed);
        let rows = self.whole_rows.swap(0, Relaxed);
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
            let ms = (id % 99_991) as f64 / 100.0;
            let path = id % 13;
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
    let counting = CountingStore::open(folder, Signal::Line).await;
    let store = &counting.store;
    let is_early = |number: &u64| *number + 1000 * (number % 2) < LINES / 2;
    store.append(batch((0..LINES).filter(is_early))).await.unwrap();
    store.flush(None).await.unwrap();
    let large = batch((0..LINES - 5).filter(|number| !is_early(number)));
    let small = batch(LINES - 5..LINES);
    let costs = vec![
        counting.measure(store.append(large)).await,
        counting.measure(store.append(small)).await,
        counting.measure(store.flush(None)).await,
    ];
    store.shutdown().await;
    costs
}

/// A trace every second for six hours, through four services. One in 50 fails in the last two, and one in 500 in all.
fn spans() -> Batch {
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Span, END_NS);
    for (depth, service) in (0u64..).zip(["gateway", "checkout", "cart", "catalog"]) {
        for number in 1..6 * 3600u64 {
            let id = |depth: u64| (4 * number + depth).wrapping_mul(0x9e37_79b9_7f4a_7c15).to_be_bytes();
            let has_failed = number % if depth < 2 { 500 } else { 50 } == 0;
            let span = Span {
                trace_id: [id(0), id(1)].concat().try_into().unwrap(),
                span_id: id(depth),
                parent_id: depth.checked_sub(1).map_or([0; 8], id),
                start_ns: END_NS - 6 * HOUR_NS + number as i64 * SECOND_NS + depth as i64,
                duration_ns: if number % 5000 == 0 { 3 * SECOND_NS } else { number as i64 % 997 * MS_NS },
                name: format!("call {service}"),
                status: 2 * u8::from(has_failed),
                ..Span::default()
            };
            let mut body = Vec::new();
            span.encode_body(&mut body);
            batch.add_row(RowRef { ts_ns: span.start_ns, body: &body, metadata: span.metadata().as_ref() });
        }
        let mut origin = Origin::default();
        origin.resource.attributes.push(("service.name".into(), Value::String(service.into())));
        batch.end_stream(origin.labels().as_ref());
    }
    batch.build()
}

/// An hour of 100 histograms with ten buckets, scraped every 15 seconds.
fn samples() -> Batch {
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Sample, END_NS);
    for series in 0..1000i64 {
        for scrape in 1..=240 {
            let body = float_body((scrape * (series % 10 + 1) * (series / 10 + 1)) as f64);
            let ts_ns = START_NS + scrape * 15 * SECOND_NS;
            batch.add_row(RowRef { ts_ns, body: &body, metadata: LabelsRef::EMPTY });
        }
        let le = if series % 10 == 9 { "+Inf".to_owned() } else { (series % 10).to_string() };
        let job = (series / 100).to_string();
        let instance = (series / 10).to_string();
        let labels = [("__name__", "latency_bucket"), ("instance", &instance), ("job", &job), ("le", &le)];
        batch.end_stream(Labels::from_pairs(labels).as_ref());
    }
    batch.build()
}

async fn write_block(folder: &Path, batch: Batch) {
    let counting = CountingStore::open(folder, batch.signal()).await;
    assert_eq!(counting.store.append(batch).await.unwrap().rejected, []);
    counting.store.flush(None).await.unwrap();
    counting.store.shutdown().await;
}

/// Measures the query in `work`, which begins with its language unless that is LogQL.
async fn query_cold(folder: &Path, work: &str) -> Costs {
    let (signal, query) = match work.split_once(": ") {
        Some(("TraceQL", query)) => (Signal::Span, query),
        Some(("PromQL", query)) => (Signal::Sample, query),
        _ => (Signal::Line, work),
    };
    let counting = CountingStore::open(folder, signal).await;
    let costs = match signal {
        Signal::Line => query_lines(&counting, query).await,
        Signal::Span => query_spans(&counting, query).await,
        Signal::Sample => query_samples(&counting, query).await,
    };
    counting.store.shutdown().await;
    assert!(costs[0] > 0, "{query} has read nothing");
    costs
}

const STEPS: Steps = Steps { start_ns: START_NS, end_ns: END_NS, step_ns: 60 * SECOND_NS };

async fn query_spans(counting: &Arc<CountingStore>, query: &str) -> Costs {
    let engine = TraceEngine::new(counting.clone(), Pool::inline());
    let limits = Limits::default();
    let tenants = vec![Tenant::single()];
    let range = TimeRange::new(START_NS, END_NS);
    match query::traceql::parse(query).unwrap().expr {
        Expr::Spans(pipeline) => {
            let duration_ns = 0..=i64::MAX;
            let completeness = Completeness::REQUIRED;
            let search = SearchRequest {
                tenants,
                pipeline,
                range,
                duration_ns,
                limit: 1000,
                spans_per_spanset: 3,
                completeness,
            };
            let found = async {
                engine.search(&search, &limits).await.map(|found| assert!(!found.traces.is_empty()))
            };
            counting.measure(found).await
        }
        Expr::Metrics(expr) => {
            let request = SpanMetricsRequest { tenants, expr, steps: STEPS, range_ns: STEPS.step_ns };
            counting.measure(engine.metrics(request, &limits)).await
        }
    }
}

async fn query_samples(counting: &Arc<CountingStore>, query: &str) -> Costs {
    let request = MetricQuery {
        tenants: vec![Tenant::single()],
        text: query.to_owned(),
        expr: query::promql::parse(query).unwrap(),
        steps: STEPS,
        instant: false,
        lookback_ns: LOOKBACK_NS,
    };
    let engine = MetricEngine::new(counting.clone(), Pool::inline()).with_part_points(100_000);
    counting.measure(engine.metrics(request, &Limits::default())).await
}

async fn query_lines(counting: &Arc<CountingStore>, query: &str) -> Costs {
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
    let engine = LogEngine::new(counting.clone(), Pool::inline());
    let limits = Limits::default();
    counting.measure(engine.range(request, &limits)).await
}

#[tokio::test]
async fn pushes_and_queries_keep_their_budgets() {
    let folder = tempfile::tempdir().unwrap();
    let mut writes = write(folder.path()).await.into_iter();
    write_block(folder.path(), spans()).await;
    write_block(folder.path(), samples()).await;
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
