use super::*;
use crate::plan::Plan;
use crate::run::{ExcessSeries, InstantQuery, LogEngine, QueryOutcome, RangeQuery, evaluate_range};
use ::limits::Limits;
use base::unit::{ByteSize, MINUTE_NS};
use base::{ByteBudget, Pool};
use futures_util::{FutureExt as _, StreamExt as _, stream};
use model::memory_store::MemoryStore;
use model::{
    Append as _, BatchBuilder, BoxFuture, Direction, Labels, LabelsRef, QueryResult, RowRef, RunStream,
    Select, Selection, Signal, StreamQuery, StreamStats, Tenant,
};
use std::sync::Arc;
use std::time::Instant;

/// Store that holds memory for each stream of a selection until its end, as the plans for blocks do.
struct PlanningStore(MemoryStore);

impl Select for PlanningStore {
    fn select(&self, selection: Selection) -> RunStream {
        let budget = selection.budget.clone();
        let runs: Vec<_> = self.0.select(selection).collect().now_or_never().unwrap();
        match budget.lease(4096 * runs.len() as u64) {
            Ok(lease) => Box::pin(stream::iter(runs).inspect(move |_| assert!(lease.bytes() > 0))),
            Err(error) => Box::pin(stream::iter([Err(error)])),
        }
    }

    fn streams(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        self.0.streams(query)
    }
}

/// Engine over `pods` pods that are replaced daily. Each writes every three hours, the first one at full hours, and never the same `n`.
fn engine_with_pods(days: i64, pods: i64) -> LogEngine {
    let store = MemoryStore::new();
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, 0);
    for (day, pod) in (0..days).flat_map(|day| (0..pods).map(move |pod| (day, pod))) {
        for at in 0..8 {
            let text = format!("day={day} n={}", ((day * pods + pod) * 8 + at) * 7919 % 100_003);
            let ts_ns = day * DAY_NS + at * 3 * HOUR_NS + pod * MINUTE_NS;
            batch.add_row(RowRef { ts_ns, body: text.as_bytes(), metadata: LabelsRef::EMPTY });
        }
        // Later days come first in the order of labels, so they displace the series of a truncated answer.
        let app = format!("a{}", pod % 2);
        let pod = format!("p{:02}-{pod}", days - day);
        batch.end_stream(Labels::from_pairs([("ns", "prod"), ("app", &app), ("pod", &pod)]).as_ref());
    }
    store.append(batch.build()).now_or_never().unwrap().unwrap();
    LogEngine::new(Arc::new(PlanningStore(store)), Pool::new(1).unwrap())
}

fn query(text: &str, days: i64, step_ns: i64) -> RangeQuery {
    RangeQuery {
        tenants: vec![Tenant::single()],
        query: text.replace("{}", r#"{ns="prod"}"#),
        start_ns: 0,
        end_ns: days * DAY_NS,
        step_ns,
        interval_ns: 0,
        limit: 30,
        direction: Direction::Backward,
        categorize: false,
        align: false,
        cursor: None,
        partial: None,
        now_ns: 0,
    }
}

async fn in_slices(
    engine: &LogEngine,
    query: &RangeQuery,
    limits: &Limits,
    slice_ns: i64,
) -> Result<QueryOutcome> {
    let plan = Plan::new(logql_syntax::parse(&query.query)?)?;
    let attempt = Attempt { slice_ns, is_last: true };
    let context = QueryContext { attempt, ..QueryContext::new(engine, limits, &query.tenants, None) };
    evaluate_range(&context, &plan, query, Some(query.start_ns), Instant::now()).await
}

#[tokio::test]
async fn slices_do_not_change_an_answer() {
    let texts = [
        "{}",
        "{} | logfmt | n > 90000",
        "{} | logfmt | stats count(), p99(n) by (app)",
        "count_over_time({}[1h])",
        "sum(count_over_time({}[2d] offset 1h))",
        "sum by (app) (max_over_time({} | logfmt | drop day | unwrap n [5h]))",
        "topk(2, sum by (pod) (sum_over_time({} | logfmt | unwrap n [3h])))",
        "quantile_over_time(0.9, {} | logfmt | unwrap n [4h]) by (app)",
        "sum(bytes_over_time({}[30m])) / sum(count_over_time({}[3h])) or vector(0)",
        "max_over_time(sum(count_over_time({}[10m]))[2h:25m])",
        "absent_over_time({}[1h])",
        r#"label_replace(sum by (app) (count_over_time({}[3h])), "app", "same", "app", ".*")"#,
        "1 + 1",
    ];
    let engine = engine_with_pods(3, 3).with_excess_series(ExcessSeries::Truncate);
    let limits = Limits { max_query_series: 4, ..Limits::default() };
    for text in texts {
        for (step_ns, direction) in [(HOUR_NS, Direction::Backward), (47 * MINUTE_NS, Direction::Forward)] {
            let query = RangeQuery { direction, ..query(text, 3, step_ns) };
            let whole = in_slices(&engine, &query, &limits, i64::MAX).await.unwrap();
            assert!(whole.stats.entries_returned > 0, "{text}");
            for slice_ns in SLICES_NS {
                let sliced = in_slices(&engine, &query, &limits, slice_ns).await.unwrap();
                assert_eq!(
                    (&sliced.answer, &sliced.warnings),
                    (&whole.answer, &whole.warnings),
                    "{text} {slice_ns}"
                );
            }
        }
    }
}

#[tokio::test]
async fn the_series_of_all_batches_count_for_their_limit() {
    let engine = engine_with_pods(3, 2);
    let limits = Limits { max_query_series: 5, ..Limits::default() };
    let query = query("count_over_time({}[1h])", 3, HOUR_NS);
    let error = in_slices(&engine, &query, &limits, DAY_NS).await.unwrap_err();
    assert!(error.message().starts_with("maximum number of series (5)"), "{error}");
}

#[tokio::test]
async fn a_log_query_reads_no_slice_after_its_limit() {
    let query = RangeQuery { limit: 3, ..query("{}", 10, HOUR_NS) };
    let outcome = in_slices(&engine_with_pods(10, 2), &query, &Limits::default(), DAY_NS).await.unwrap();
    assert_eq!((outcome.stats.entries_returned, outcome.stats.selections), (3, 1));
}

#[tokio::test]
async fn ten_times_the_range_takes_at_most_twice_the_memory() {
    const MEMORY_BYTES: u64 = 2 << 20;
    let engine = engine_with_pods(30, 30);
    let limits = Limits::default();
    for text in [
        "sum(count_over_time({}[STEP]))",
        "sum by (app) (max_over_time({} | logfmt | unwrap n [STEP]))",
        "topk(1, sum by (pod) (sum_over_time({} | logfmt | unwrap n [STEP])))",
        "quantile_over_time(0.9, {} | logfmt | unwrap n [STEP]) by (app)",
        "{} | logfmt | stats count() by (app)",
        "{} | logfmt | n < 100",
    ] {
        let query = |days: i64| query(&text.replace("STEP", &format!("{days}h")), days, days * HOUR_NS);
        let mut peak_bytes = Vec::new();
        for days in [3, 30] {
            let memory = ByteBudget::new("query", MEMORY_BYTES);
            let outcome = engine.clone().with_memory(memory.clone()).range(query(days), &limits).await;
            let expected = in_slices(&engine, &query(days), &limits, i64::MAX).await.unwrap();
            assert_eq!(outcome.unwrap().answer, expected.answer, "{text}");
            assert_eq!(expected.stats.peak_memory_bytes > MEMORY_BYTES, days == 30, "{text}");
            peak_bytes.push(memory.peak_bytes());
        }
        assert!(peak_bytes[1] <= 2 * peak_bytes[0], "{text}: {peak_bytes:?}");
    }
}

#[tokio::test]
async fn an_instant_query_reads_its_window_in_slices() {
    let query = InstantQuery {
        tenants: vec![Tenant::single()],
        query: r#"sum(count_over_time({ns="prod"}[31d]))"#.to_owned(),
        time_ns: 30 * DAY_NS,
        partial: None,
        now_ns: 0,
    };
    let limits = Limits { max_query_memory: ByteSize(1 << 20), ..Limits::default() };
    let outcome = engine_with_pods(30, 30).instant(query, &limits).await.unwrap();
    let QueryResult::Vector(vector) = outcome.answer else { panic!("no vector") };
    assert_eq!(vector[0].value, 30.0 * 30.0 * 8.0);
}

#[tokio::test]
async fn a_partial_answer_is_complete_if_slices_fit() {
    let deadline = Instant::now() + std::time::Duration::from_secs(600);
    let partial = crate::run::PartialResults { deadline, sleep_until: |_| Box::pin(std::future::pending()) };
    let query = RangeQuery { partial: Some(partial), ..query("sum(count_over_time({}[1d]))", 10, DAY_NS) };
    let limits = Limits { max_query_memory: ByteSize(1 << 20), ..Limits::default() };
    let outcome = engine_with_pods(10, 30).range(query, &limits).await.unwrap();
    assert_eq!((outcome.stats.entries_returned, outcome.warnings), (11, vec![]));
}

#[tokio::test]
async fn scanned_bytes_are_limited_for_each_split() {
    let engine = engine_with_pods(7, 30);
    let query = query("sum(count_over_time({}[1h]))", 7, HOUR_NS);
    let limits = Limits { max_querier_bytes_read: ByteSize(1000), ..Limits::default() };
    let outcome = engine.range(query.clone(), &limits).await.unwrap();
    assert!(outcome.stats.bytes_processed() > 10_000);
    let unsplit = Limits { split_queries_by_interval: base::unit::Period(0), ..limits };
    let error = engine.range(query, &unsplit).await.unwrap_err();
    assert!(error.message().starts_with("query too large to execute on a single querier"), "{error}");
}
