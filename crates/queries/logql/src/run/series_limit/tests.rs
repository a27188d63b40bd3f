use super::*;
use crate::run::{InstantQuery, LogEngine, QueryOutcome, RangeQuery};
use ::limits::Limits;
use base::Pool;
use base::unit::SECOND_NS;
use model::memory_store::MemoryStore;
use model::{Append as _, BatchBuilder, Direction, LabelsRef, QueryResult, RowRef, Signal, Tenant};
use query_shared::eval::accumulator::{AccumulatorKind, WeightedSample};
use std::sync::Arc;

const BY_PATH: &str = r#"sum by (path) (count_over_time({app="a"} | logfmt [100s]))"#;
const WARNING: &str = "maximum number of series (5) reached for a single query; returning partial results";

/// Three pods with lines of 40 paths, in different orders.
async fn store() -> MemoryStore {
    let store = MemoryStore::new();
    for pod in [1, 3, 7] {
        let texts: Vec<String> = (0..250).map(|at| format!("path={} n={at}", (at * pod + 17) % 40)).collect();
        let rows = (1..).zip(&texts).map(|(second, text)| RowRef {
            ts_ns: second * SECOND_NS,
            body: text.as_bytes(),
            metadata: LabelsRef::EMPTY,
        });
        let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, 0);
        batch.add_rows(Labels::from_pairs([("app", "a"), ("pod", &pod.to_string())]).as_ref(), rows);
        store.append(batch.build()).await.unwrap();
    }
    store
}

async fn run(
    engine: &LogEngine,
    query: &str,
    is_instant: bool,
    max_query_series: usize,
) -> Result<QueryOutcome> {
    let tenants = vec![Tenant::single()];
    let query = query.to_owned();
    let limits = Limits { max_query_series, ..Limits::default() };
    if is_instant {
        let query = InstantQuery { tenants, query, time_ns: 200 * SECOND_NS, partial: None, now_ns: 0 };
        return engine.instant(query, &limits).await;
    }
    let query = RangeQuery {
        tenants,
        query,
        start_ns: 0,
        end_ns: 300 * SECOND_NS,
        step_ns: 50 * SECOND_NS,
        interval_ns: 0,
        limit: 0,
        direction: Direction::Backward,
        categorize: false,
        align: true,
        cursor: None,
        partial: None,
        now_ns: 0,
    };
    engine.range(query, &limits).await
}

fn engine(store: MemoryStore, excess: ExcessSeries) -> LogEngine {
    LogEngine::new(Arc::new(store), Pool::new(2).unwrap()).with_excess_series(excess)
}

#[tokio::test]
async fn a_truncated_answer_is_the_start_of_the_complete_one() {
    let store = store().await;
    let queries = [
        BY_PATH.to_owned(),
        r#"avg_over_time({app="a"} | logfmt | unwrap n [100s]) by (path)"#.to_owned(),
        format!("{BY_PATH} / on () group_left sum({BY_PATH})"),
        format!("sort_desc({BY_PATH})"),
        format!(r#"label_replace({BY_PATH}, "copy", "$1", "path", "(.*)")"#),
    ];
    for (seed, query) in (0..).zip(&queries) {
        let engine = engine(store.shuffled(seed), ExcessSeries::Truncate);
        for is_instant in [false, true] {
            let mut expected = run(&engine, query, is_instant, 0).await.unwrap().answer;
            match &mut expected {
                QueryResult::Matrix(series) => series.truncate(5),
                QueryResult::Vector(points) => points.truncate(5),
                _ => panic!("no series"),
            }
            let outcome = run(&engine, query, is_instant, 5).await.unwrap();
            assert_eq!((outcome.answer, outcome.warnings), (expected, vec![WARNING.to_owned()]), "{query}");
        }
    }
}

#[tokio::test]
async fn an_answer_within_the_limit_is_complete_however_many_series_its_operands_have() {
    let engine = engine(store().await, ExcessSeries::Truncate);
    for (query, limit) in
        [(BY_PATH.to_owned(), 40), (format!("count({BY_PATH})"), 5), (format!("topk(2, {BY_PATH})"), 5)]
    {
        let complete = run(&engine, &query, true, 0).await.unwrap();
        let limited = run(&engine, &query, true, limit).await.unwrap();
        assert_eq!((limited.answer, limited.warnings), (complete.answer, vec![]), "{query}");
    }
}

#[test]
fn the_memory_of_a_truncated_aggregation_does_not_grow_with_its_series() {
    let memory = base::ByteBudget::new("test's", 16 << 10);
    let kind = AccumulatorKind::Samples;
    let mut series = SeriesAccumulators::new(memory.lease(0).unwrap());
    let mut truncation = SeriesTruncation::new(SeriesLimit { max_series: 5, excess: ExcessSeries::Truncate });
    // In descending order each series displaces another.
    for path in (10_000..20_000).rev() {
        let mut rows = kind.new_accumulator();
        rows.update(kind, 0, WeightedSample { ts_ns: 0, stream_rank: 0, value: 1.0, count: 1 });
        truncation
            .merge(&mut series, Labels::from_pairs([("path", path.to_string().as_str())]), rows)
            .unwrap();
    }
    assert!((6..12).contains(&series.series_count()));
}
