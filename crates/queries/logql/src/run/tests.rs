use super::*;
use base::Pool;
use base::unit::ByteSize;
use futures_util::StreamExt;
use model::Select;
use model::{
    BoxFuture, Direction, Labels, LabelsRef, RowColumns, RowRef, Run, RunStream, Selection, Stream,
    StreamQuery, StreamStats, Tenant,
};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

/// Store with runs of one line each, one for every second from 1 to 1000.
struct Runs {
    /// Number of runs that were read.
    fetched: Arc<AtomicUsize>,
    /// Position of a run that fails.
    fails_at: usize,
    text_bytes: usize,
}

const RUNS: usize = 1000;

impl Select for Runs {
    fn select(&self, selection: Selection) -> RunStream {
        let fetched = self.fetched.clone();
        let fails_at = self.fails_at;
        let text = vec![b'x'; self.text_bytes];
        let stream = Arc::new(Stream::new(Labels::from_pairs([("app", "a")])));
        let forward = selection.direction == Direction::Forward;
        let seconds = (0..RUNS).map(move |at| (at, if forward { at } else { RUNS - at } as i64));
        let selected = seconds.filter(move |(_, second)| selection.range.contains(second * 1_000_000_000));
        let runs = selected.map(move |(at, second)| {
            fetched.fetch_add(1, Ordering::Relaxed);
            if at == fails_at {
                return Err(Error::unavailable("the bucket does not answer"));
            }
            let line = RowRef { ts_ns: second * 1_000_000_000, body: &text, metadata: LabelsRef::EMPTY };
            let rows = RowColumns::from_rows([line]);
            Ok(Run {
                stream: stream.clone(),
                rows: rows.into(),
                new_streams: u32::from(at == 0),
                bound_ns: line.ts_ns,
            })
        });
        Box::pin(futures_util::stream::iter(runs))
    }

    fn streams(&self, _query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        Box::pin(std::future::ready(Ok(Vec::new())))
    }
}

fn engine(fails_at: usize, text_bytes: usize) -> (LogEngine, Arc<AtomicUsize>) {
    let fetched = Arc::new(AtomicUsize::new(0));
    let select = Runs { fetched: fetched.clone(), fails_at, text_bytes };
    (LogEngine::new(Arc::new(select), Pool::new(2).unwrap()), fetched)
}

fn query(query: &str, limit: usize) -> RangeQuery {
    RangeQuery {
        tenants: vec![Tenant::single()],
        query: query.to_owned(),
        start_ns: 0,
        end_ns: 2000 * 1_000_000_000,
        step_ns: 1_000_000_000_000,
        interval_ns: 0,
        limit,
        direction: Direction::Backward,
        categorize: false,
        align: true,
        cursor: None,
        partial: None,
        now_ns: 0,
    }
}

fn answer(engine: &LogEngine, query: RangeQuery, limits: &Limits) -> Result<QueryOutcome> {
    tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(engine.range(query, limits))
}

#[test]
fn a_query_with_a_limit_stops_reading_when_the_rest_is_older() {
    let (engine, fetched) = engine(usize::MAX, 10);
    let outcome = answer(&engine, query(r#"{app="a"}"#, 3), &Limits::default()).unwrap();
    let QueryResult::Streams(streams) = outcome.answer else { panic!("no streams") };
    let seconds: Vec<i64> = streams[0].lines.iter().map(|line| line.ts_ns / 1_000_000_000).collect();
    assert_eq!(seconds, [1000, 999, 998]);
    assert!(fetched.load(Ordering::Relaxed) < 100, "{fetched:?} runs were read");
    assert!(outcome.stats.runs < 100);
    assert_eq!(outcome.stats.entries_returned, 3);
}

#[test]
fn an_error_of_the_store_ends_the_query() {
    let (engine, fetched) = engine(5, 10);
    let error =
        answer(&engine, query(r#"count_over_time({app="a"}[1h])"#, 0), &Limits::default()).unwrap_err();
    assert_eq!((error.kind(), error.message()), (ErrorKind::Unavailable, "the bucket does not answer"));
    assert!(fetched.load(Ordering::Relaxed) < 100);
}

#[test]
fn the_memory_limit_bounds_the_runs_in_flight_and_not_all_runs() {
    let (engine, _) = engine(usize::MAX, 10_000);
    let limits = Limits { max_query_memory: ByteSize(32 << 10), ..Limits::default() };
    let outcome = answer(&engine, query(r#"sum(count_over_time({app="a"}[1h]))"#, 0), &limits).unwrap();
    let QueryResult::Matrix(matrix) = outcome.answer else { panic!("no matrix") };
    assert_eq!(matrix[0].points.iter().map(|point| point.1).collect::<Vec<_>>(), [1.0, 1000.0, 1000.0]);
    assert_eq!(outcome.stats.runs, RUNS as u64);
    assert!(outcome.stats.peak_memory_bytes <= 32 << 10);
}

#[test]
fn a_run_beyond_the_memory_limit_is_refused() {
    let (engine, _) = engine(usize::MAX, 100_000);
    let limits = Limits { max_query_memory: ByteSize(32 << 10), ..Limits::default() };
    let error = answer(&engine, query(r#"sum(count_over_time({app="a"}[1h]))"#, 0), &limits).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Limit);
    assert!(error.message().starts_with("query memory limit exceeded"), "{error}");
}

#[test]
fn series_count_as_memory_while_they_grow() {
    const SERIES: usize = 20_000;
    let store = model::memory_store::MemoryStore::new();
    let mut batch = model::BatchBuilder::new(Tenant::single(), model::Signal::Line, 0);
    let texts: Vec<String> = (0..SERIES).map(|n| format!("n={n}")).collect();
    let rows =
        texts.iter().map(|text| RowRef { ts_ns: 1, body: text.as_bytes(), metadata: LabelsRef::EMPTY });
    batch.add_rows(Labels::from_pairs([("app", "a")]).as_ref(), rows);
    futures_util::FutureExt::now_or_never(model::Append::append(&store, batch.build())).unwrap().unwrap();
    let engine = LogEngine::new(Arc::new(store), Pool::new(1).unwrap());
    let top = || query(r#"topk(5, sum by (n) (count_over_time({app="a"} | logfmt [1h])))"#, 0);
    let outcome = answer(&engine, top(), &Limits::default()).unwrap();
    let QueryResult::Matrix(matrix) = outcome.answer else { panic!("no matrix") };
    assert_eq!(matrix.len(), 5);
    // Labels, map entry and window of each series.
    assert!(outcome.stats.peak_memory_bytes > 100 * SERIES as u64, "{:?}", outcome.stats);
    let limits = Limits { max_query_memory: ByteSize(1 << 20), ..Limits::default() };
    let error = answer(&engine, top(), &limits).unwrap_err();
    assert!(error.message().starts_with("query memory limit exceeded"), "{error}");
}

/// If the job of the first query went on, the second query would wait for it for minutes.
#[test]
fn dropping_a_query_ends_its_jobs() {
    let store = model::memory_store::MemoryStore::new();
    let mut batch = model::BatchBuilder::new(Tenant::single(), model::Signal::Line, 0);
    let lines = (1..20_000).map(|n| RowRef { ts_ns: n, body: b"x", metadata: LabelsRef::EMPTY });
    batch.add_rows(Labels::from_pairs([("app", "a")]).as_ref(), lines);
    futures_util::FutureExt::now_or_never(model::Append::append(&store, batch.build())).unwrap().unwrap();
    let engine = LogEngine::new(Arc::new(store), Pool::new(1).unwrap());
    let numbers: Vec<String> = (0..200).map(|n| n.to_string()).collect();
    let list = format!("fromJson `[{}]`", numbers.join(","));
    let slow = format!(
        "{{app=\"a\"}} | line_format \"{{{{ range $i := {list} }}}}{{{{ range $j := {list} }}}}{{{{ end }}}}{{{{ end }}}}\" |= \"never\""
    );
    let limits = Limits::default();
    let mut slow_query = Box::pin(engine.range(query(&slow, 5000), &limits));
    let mut context = std::task::Context::from_waker(std::task::Waker::noop());
    for _ in 0..10 {
        assert!(slow_query.as_mut().poll(&mut context).is_pending(), "the slow query must still run");
        // The job must have started: dropping the query keeps other jobs from starting anyway.
        std::thread::sleep(std::time::Duration::from_millis(10));
    }
    drop(slow_query);
    let quick = answer(&engine, query(r#"sum(count_over_time({app="a"}[1h]))"#, 0), &limits);
    assert!(quick.is_ok());
}

#[test]
fn bytes_are_limited_before_and_while_reading() {
    let store = model::memory_store::MemoryStore::new();
    let mut batch = model::BatchBuilder::new(Tenant::single(), model::Signal::Line, 0);
    let text = [b'x'; 1000];
    let lines = (1..5).map(|n| RowRef { ts_ns: n, body: &text, metadata: LabelsRef::EMPTY });
    batch.add_rows(Labels::from_pairs([("app", "a")]).as_ref(), lines);
    futures_util::FutureExt::now_or_never(model::Append::append(&store, batch.build())).unwrap().unwrap();
    let engine = LogEngine::new(Arc::new(store), Pool::new(1).unwrap());
    let request = || query(r#"{app="a"}"#, 10);
    let limits = Limits { max_query_bytes_read: ByteSize(2000), ..Limits::default() };
    let error = answer(&engine, request(), &limits).unwrap_err();
    assert!(
        error.message().starts_with("the query would read too many bytes (query: 4.0kB, limit: 2.0kB)"),
        "{error}"
    );
    let limits = Limits { max_querier_bytes_read: ByteSize(2000), ..Limits::default() };
    let error = answer(&engine, request(), &limits).unwrap_err();
    assert!(
        error.message().starts_with("query too large to execute on a single querier: (query: 4.0kB"),
        "{error}"
    );
    assert!(answer(&engine, request(), &Limits::default()).is_ok());
}

#[test]
fn cardinality_limit_does_not_limit_the_streams_that_are_read() {
    let store = model::memory_store::MemoryStore::new();
    for app in ["a", "b", "c"] {
        let mut batch = model::BatchBuilder::new(Tenant::single(), model::Signal::Line, 0);
        let line = RowRef { ts_ns: 1, body: b"x", metadata: LabelsRef::EMPTY };
        batch.add_rows(Labels::from_pairs([("app", app)]).as_ref(), [line]);
        futures_util::FutureExt::now_or_never(model::Append::append(&store, batch.build())).unwrap().unwrap();
    }
    let engine = LogEngine::new(Arc::new(store), Pool::new(1).unwrap());
    let limits = Limits { cardinality_limit: 2, ..Limits::default() };
    let outcome = answer(&engine, query(r#"{app=~".+"}"#, 10), &limits).unwrap();
    assert_eq!(outcome.stats.entries_returned, 3);
}

#[test]
fn dropping_a_query_drops_its_selections() {
    struct DropCounter(Arc<AtomicUsize>);
    impl Drop for DropCounter {
        fn drop(&mut self) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }
    struct PendingStore(Arc<AtomicUsize>);
    impl Select for PendingStore {
        fn select(&self, _selection: Selection) -> RunStream {
            let guard = DropCounter(self.0.clone());
            let runs = futures_util::stream::pending::<Result<Run>>();
            Box::pin(runs.map(move |run| {
                let _ = &guard;
                run
            }))
        }

        fn streams(&self, _query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
            Box::pin(std::future::ready(Ok(Vec::new())))
        }
    }
    let dropped = Arc::new(AtomicUsize::new(0));
    let engine = LogEngine::new(Arc::new(PendingStore(dropped.clone())), Pool::new(1).unwrap());
    let limits = Limits::default();
    let mut pending = Box::pin(engine.range(query(r#"{app="a"}"#, 10), &limits));
    let outcome = futures_util::FutureExt::now_or_never(pending.as_mut());
    assert!(outcome.is_none(), "the store returns nothing");
    assert_eq!(dropped.load(Ordering::Relaxed), 0);
    drop(pending);
    assert_eq!(dropped.load(Ordering::Relaxed), 1);
}

fn sleep_for_ever(_: Instant) -> BoxFuture<'static, ()> {
    Box::pin(std::future::pending())
}

#[test]
fn a_partial_answer_has_the_lines_before_the_error_and_a_warning() {
    let partial =
        PartialResults { deadline: Instant::now() + Duration::from_secs(600), sleep_until: sleep_for_ever };
    let request = |text, limit| RangeQuery { partial: Some(partial), ..query(text, limit) };
    let (failing, _) = engine(5, 10);
    let outcome = answer(&failing, request(r#"{app="a"}"#, 100), &Limits::default()).unwrap();
    assert_eq!(outcome.warnings, ["the answer is partial: the bucket does not answer"]);
    let QueryResult::Streams(streams) = outcome.answer else { panic!("no streams") };
    assert!((1..=5).contains(&streams[0].lines.len()));
    // An invalid query has no partial answer.
    let (healthy, _) = engine(usize::MAX, 10);
    let wrong = answer(&healthy, request(r#"{app="a"} |~ "(""#, 1), &Limits::default());
    assert!(wrong.is_err() || wrong.is_ok_and(|outcome| outcome.warnings.is_empty()));
}

#[test]
fn a_partial_answer_does_not_wait_for_a_store_that_hangs() {
    struct HangingStore;
    impl Select for HangingStore {
        fn select(&self, _selection: Selection) -> RunStream {
            Box::pin(futures_util::stream::pending())
        }

        fn streams(&self, _query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
            Box::pin(std::future::pending())
        }
    }
    let engine = LogEngine::new(Arc::new(HangingStore), Pool::new(1).unwrap());
    let deadline = Instant::now() + Duration::from_secs(600);
    let partial = Some(PartialResults { deadline, sleep_until: |_| Box::pin(std::future::ready(())) });
    for text in [r#"{app="a"}"#, r#"count_over_time({app="a"}[1h])"#] {
        let outcome = answer(&engine, RangeQuery { partial, ..query(text, 10) }, &Limits::default()).unwrap();
        assert_eq!(outcome.warnings, ["the answer is partial: the time for the query is over"], "{text}");
    }
}

#[test]
fn a_partial_answer_ends_at_its_deadline() {
    let (engine, fetched) = engine(usize::MAX, 10);
    let partial = Some(PartialResults { deadline: Instant::now(), sleep_until: sleep_for_ever });
    let request = RangeQuery { partial, ..query(r#"count_over_time({app="a"}[1h])"#, 0) };
    let outcome = answer(&engine, request, &Limits::default()).unwrap();
    assert_eq!(outcome.warnings, ["the answer is partial: the time for the query is over"]);
    assert!(fetched.load(Ordering::Relaxed) < 10);
}
