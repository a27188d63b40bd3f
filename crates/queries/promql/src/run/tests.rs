mod long_ranges;

use super::*;
use crate::query::LOOKBACK_NS;
use model::memory_store::MemoryStore;
use model::sample::float_body;
use model::{Append as _, BatchBuilder, LabelsRef, RowRef, Signal, Tenant};
use query_shared::eval::window::Steps;
use std::sync::Arc;
use std::time::Duration;

const SECOND: i64 = 1_000_000_000;

fn store(series: usize, points: i64) -> MemoryStore {
    let store = MemoryStore::new();
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Sample, 0);
    for one in 0..series {
        for at in 0..points {
            let body = float_body(at as f64);
            batch.add_row(RowRef { ts_ns: at * 10 * SECOND, body: &body, metadata: LabelsRef::EMPTY });
        }
        let labels = Labels::from_pairs([("__name__", "m_total"), ("s", one.to_string().as_str())]);
        batch.end_stream(labels.as_ref());
    }
    block_on(store.append(batch.build())).unwrap();
    store
}

fn block_on<T>(future: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap().block_on(future)
}

fn query(text: &str) -> MetricQuery {
    MetricQuery {
        tenants: vec![Tenant::single()],
        text: text.to_owned(),
        expr: promql_syntax::parse(text).unwrap(),
        steps: Steps { start_ns: 0, end_ns: 600 * SECOND, step_ns: 10 * SECOND },
        instant: false,
        lookback_ns: LOOKBACK_NS,
    }
}

fn evaluate(store: MemoryStore, query: MetricQuery, limits: &Limits) -> Result<MetricOutcome> {
    let engine = MetricEngine::new(Arc::new(store), base::Pool::new(1).unwrap());
    block_on(async {
        let outcome = tokio::time::timeout(Duration::from_secs(60), engine.metrics(query, limits));
        outcome.await.unwrap()
    })
}

#[test]
fn a_selector_is_read_once_however_often_it_occurs() {
    let text = "rate(m_total[5m]) + m_total > sum(m_total) or m_total offset 1m";
    let outcome = evaluate(store(2, 100), query(text), &Limits::default()).unwrap();
    assert_eq!(outcome.stats.selections, 1);
    let distant = query("m_total offset 1w or m_total");
    assert_eq!(evaluate(store(2, 100), distant, &Limits::default()).unwrap().stats.selections, 2);
}

#[test]
fn samples_series_and_bytes_are_bounded() {
    let few = Limits { max_query_samples: 100, ..Limits::default() };
    let error = evaluate(store(2, 100), query("m_total"), &few).unwrap_err();
    assert!(
        error.message().starts_with("query processing would load too many samples into memory"),
        "{error}"
    );
    // The same samples pass if they need not be held at once.
    let few = Limits { max_query_samples: 100, ..Limits::default() };
    assert_eq!(
        evaluate(store(2, 100), query("sum(rate(m_total[1m]))"), &few).unwrap().stats.entries_returned,
        60
    );
    let narrow = Limits { max_fetched_series_per_query: 4, ..Limits::default() };
    assert!(evaluate(store(4, 2), query("m_total + m_total offset 1w"), &narrow).is_ok());
    let error = evaluate(store(5, 2), query("count(m_total)"), &narrow).unwrap_err();
    assert!(error.message().starts_with("the query reads more than 4 series"), "{error}");
    let small = Limits { max_query_memory: base::unit::ByteSize(1000), ..Limits::default() };
    let error = evaluate(store(4, 100), query("m_total"), &small).unwrap_err();
    assert!(error.message().starts_with("query memory limit exceeded"), "{error}");
}

#[test]
fn series_of_several_tenants_have_a_tenant_label() {
    let store = store(1, 2);
    let other = Tenant::new("other").unwrap();
    let mut batch = BatchBuilder::new(other.clone(), Signal::Sample, 0);
    let body = float_body(5.0);
    batch.add_row(RowRef { ts_ns: 0, body: &body, metadata: LabelsRef::EMPTY });
    batch.end_stream(Labels::from_pairs([("__name__", "m_total"), ("s", "0")]).as_ref());
    block_on(store.append(batch.build())).unwrap();
    let both = MetricQuery { tenants: vec![Tenant::single(), other], ..query("m_total") };
    let instant = MetricQuery { steps: Steps::instant(0), instant: true, ..both };
    let MetricAnswer::Vector(series) =
        evaluate(store.clone(), instant.clone(), &Limits::default()).unwrap().answer
    else {
        panic!("no vector")
    };
    let tenants: Vec<_> = series.iter().filter_map(|one| one.labels.get("__tenant_id__")).collect();
    assert_eq!(tenants, ["fake", "other"]);
    let text = "m_total{__tenant_id__=\"other\"}";
    let one = MetricQuery { text: text.to_owned(), expr: promql_syntax::parse(text).unwrap(), ..instant };
    let MetricAnswer::Vector(series) = evaluate(store, one, &Limits::default()).unwrap().answer else {
        panic!("no vector")
    };
    assert_eq!((series.len(), &series[0].points), (1, &vec![(0, Value::Float(5.0))]));
}

#[test]
fn exemplars_are_those_of_the_selected_series() {
    let store = store(2, 2);
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Sample, 0);
    let trace = Labels::from_pairs([("trace_id", "t1")]);
    let body = model::sample::exemplar_body(0.5);
    batch.add_row(RowRef { ts_ns: 7, body: &body, metadata: trace.as_ref() });
    let series = Labels::from_pairs([("__name__", "m_total"), ("s", "0")]);
    batch.end_stream(series.as_ref());
    block_on(store.append(batch.build())).unwrap();
    let exemplars = |text: &str| {
        let engine = MetricEngine::new(Arc::new(store.clone()), base::Pool::new(1).unwrap());
        let expr = promql_syntax::parse(text).unwrap();
        let range = model::TimeRange::new(0, SECOND);
        let query = ExemplarQuery { tenants: vec![Tenant::single()], expr, range };
        block_on(async { engine.exemplars(&query, &Limits::default()).await }).unwrap().by_series
    };
    let expected = vec![(series, vec![Exemplar { labels: trace, value: 0.5, ts_ns: 7 }])];
    assert_eq!(exemplars("sum(rate(m_total[5m])) / sum(m_total)"), expected);
    assert_eq!(exemplars("m_total{s=\"1\"}"), vec![]);
}

#[test]
fn extreme_times_do_not_overflow() {
    for ts_ns in [i64::MIN, i64::MAX] {
        for text in
            ["m_total offset -5m", "rate(m_total[5m] offset 1h)", "sum_over_time(m_total[5m:1m])", "time()"]
        {
            let instant = MetricQuery { steps: Steps::instant(ts_ns), instant: true, ..query(text) };
            let outcome = evaluate(store(1, 3), instant, &Limits::default()).unwrap();
            match outcome.answer {
                MetricAnswer::Vector(series) => assert_eq!(series, [], "{text}"),
                MetricAnswer::Scalar(at_ns, _) => assert_eq!(at_ns, ts_ns),
                other => panic!("{other:?}"),
            }
        }
    }
}

#[test]
fn a_result_is_bounded_while_it_is_computed() {
    let few = Limits { max_query_samples: 10_000, ..Limits::default() };
    let error = evaluate(store(1, 3), query("quantile_over_time(1, m_total[1h:10ms])"), &few).unwrap_err();
    assert!(
        error.message().starts_with("query processing would load too many samples into memory"),
        "{error}"
    );
    let error =
        evaluate(store(1, 3), query("sum_over_time(m_total[1y:1s])"), &Limits::default()).unwrap_err();
    assert!(error.message().starts_with("a subquery has 31536"), "{error}");
}

#[test]
fn a_dropped_query_ends_within_the_work_on_one_series() {
    let pool = base::Pool::new(1).unwrap();
    let engine = MetricEngine::new(Arc::new(MemoryStore::new()), pool.clone());
    // Evaluating all windows would take hours.
    let endless = query("max_over_time(quantile_over_time(0.5, vector(time())[2d:1s])[2d:1s])");
    let limits = Limits::default();
    block_on(async {
        let outcome = tokio::time::timeout(Duration::from_secs(3), engine.metrics(endless, &limits)).await;
        assert!(outcome.is_err());
        tokio::time::timeout(Duration::from_secs(60), pool.run(|| ())).await.unwrap().unwrap();
    });
}
