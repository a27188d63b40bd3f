use super::*;
use base::unit::DAY_NS;
use base::{Clock, Error};
use bucket::Bucket;
use model::{Deletion, TimeRange};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use tenant_state::{Documents, StateKind};

/// Counts the calls to delete rows.
#[derive(Default)]
struct CountingStore {
    is_starting: AtomicBool,
    deletions: AtomicUsize,
}

impl Operate for CountingStore {
    fn flush(&self, _: Option<Tenant>) -> BoxFuture<'_, Result<()>> {
        Box::pin(std::future::ready(Ok(())))
    }

    fn delete(&self, _: Arc<dyn Deletion>) -> BoxFuture<'_, Result<u64>> {
        self.deletions.fetch_add(1, Ordering::Relaxed);
        Box::pin(std::future::ready(self.ready().map(|()| 0)))
    }

    fn ready(&self) -> Result<()> {
        if self.is_starting.load(Ordering::Relaxed) { Err(Error::unavailable("starting")) } else { Ok(()) }
    }
}

async fn with_one_request(bucket: &Bucket, clock: &Clock) -> DeleteRequests {
    let requests = DeleteRequests::new(Documents::open(bucket, StateKind::DeleteRequests), clock.clone());
    requests.refresh().await.unwrap();
    requests.add(&Tenant::single(), &[(Signal::Sample, r#"{user="ada"}"#)], TimeRange::ALL).await.unwrap();
    requests
}

/// Runs the worker for one pass. The store of traces never starts, which must not hold up the other signals.
async fn pass(requests: &DeleteRequests, store: &Arc<CountingStore>) {
    let store: Arc<dyn Operate> = store.clone();
    let traces: Arc<dyn Operate> =
        Arc::new(CountingStore { is_starting: true.into(), ..CountingStore::default() });
    let stores = PerSignal { logs: store.clone(), metrics: store, traces };
    let config =
        WorkerConfig { cancel_period_ns: 0, owns_tenant: Box::new(|_, _| true), deletes: Box::new(|_| true) };
    tokio::time::timeout(INTERVAL / 2, work(requests, &stores, &config)).await.unwrap_err();
}

#[tokio::test(start_paused = true)]
async fn a_due_request_waits_until_the_stores_have_started() {
    let requests = with_one_request(&Bucket::memory(), &Clock::manual(DAY_NS)).await;
    let store = Arc::new(CountingStore { is_starting: true.into(), ..CountingStore::default() });
    pass(&requests, &store).await;
    assert_eq!(store.deletions.load(Ordering::Relaxed), 0);
    store.is_starting.store(false, Ordering::Relaxed);
    pass(&requests, &store).await;
    assert_eq!(requests.all(&Tenant::single()).unwrap()[0].status(), "processed");
}

#[tokio::test(start_paused = true)]
async fn a_request_leaves_the_list_and_the_bucket_30_days_after_its_processing() {
    let bucket = Bucket::memory();
    let clock = Clock::manual(DAY_NS);
    let store = Arc::default();
    let requests = with_one_request(&bucket, &clock).await;
    for (days, is_kept) in [(0, true), (29, true), (1, false)] {
        clock.advance(days * DAY_NS);
        pass(&requests, &store).await;
        let mut is_stored = false;
        for object in bucket.list("deletes").await.unwrap() {
            is_stored |= String::from_utf8_lossy(&bucket.get(&object.name).await.unwrap()).contains("ada");
        }
        assert_eq!((requests.all(&Tenant::single()).unwrap().len(), is_stored), (is_kept.into(), is_kept));
    }
}

/// Has this number of rows to delete, and is interrupted after each hundred.
struct InterruptedStore(parking_lot::Mutex<u64>);

impl Operate for InterruptedStore {
    fn flush(&self, _: Option<Tenant>) -> BoxFuture<'_, Result<()>> {
        Box::pin(std::future::ready(Ok(())))
    }

    fn plan_deletion(&self, _: Arc<dyn Deletion>) -> BoxFuture<'_, Result<model::PlannedDeletion<'_>>> {
        let rows = *self.0.lock();
        let run = Box::pin(async move {
            *self.0.lock() = rows.saturating_sub(100);
            if rows > 100 { Err(Error::unavailable("killed")) } else { Ok(rows) }
        });
        Box::pin(std::future::ready(Ok(model::PlannedDeletion { rows, run })))
    }

    fn ready(&self) -> Result<()> {
        Ok(())
    }
}

#[tokio::test]
async fn rows_that_interrupted_processes_have_deleted_are_counted() {
    let bucket = Bucket::memory();
    let clock = Clock::manual(DAY_NS);
    let mut requests = with_one_request(&bucket, &clock).await;
    let logs: Arc<dyn Operate> = Arc::new(CountingStore::default());
    let stores =
        PerSignal { logs: logs.clone(), metrics: Arc::new(InterruptedStore(324.into())), traces: logs };
    for _ in 0..4 {
        requests = DeleteRequests::new(Documents::open(&bucket, StateKind::DeleteRequests), clock.clone());
        requests.refresh().await.unwrap();
        delete_due(&requests, &stores, &config(0, true, true)).await;
    }
    let request = requests.all(&Tenant::single()).unwrap().remove(0);
    assert_eq!((request.status(), request.deleted_rows), ("processed", 324));
}

/// Reports the same number of deleted rows for each call, or fails without one.
struct FixedStore {
    rows: Option<u64>,
    calls: AtomicUsize,
}

impl Operate for FixedStore {
    fn flush(&self, _: Option<Tenant>) -> BoxFuture<'_, Result<()>> {
        Box::pin(std::future::ready(Ok(())))
    }

    fn delete(&self, _: Arc<dyn Deletion>) -> BoxFuture<'_, Result<u64>> {
        self.calls.fetch_add(1, Ordering::Relaxed);
        Box::pin(std::future::ready(self.rows.ok_or_else(|| Error::unavailable("the bucket is away"))))
    }

    fn ready(&self) -> Result<()> {
        Ok(())
    }
}

fn config(cancel_period_ns: i64, is_active: bool, deletes: bool) -> WorkerConfig {
    WorkerConfig {
        cancel_period_ns,
        owns_tenant: Box::new(move |_, _| is_active),
        deletes: Box::new(move |_| deletes),
    }
}

/// Works on one request, with stores of logs, metrics and traces that delete `rows`. Returns the deleted rows if the request is
/// finished, and the calls of each store.
async fn outcome(
    query: (Signal, &str),
    rows: [Option<u64>; 3],
    config: &WorkerConfig,
) -> (Option<u64>, [usize; 3]) {
    let requests =
        DeleteRequests::new(Documents::in_memory(StateKind::DeleteRequests), Clock::manual(DAY_NS));
    requests.refresh().await.unwrap();
    requests.add(&Tenant::single(), &[query], TimeRange::ALL).await.unwrap();
    let stores = rows.map(|rows| Arc::new(FixedStore { rows, calls: 0.into() }));
    let [logs, metrics, traces] = stores.clone().map(|store| store as Arc<dyn Operate>);
    delete_due(&requests, &PerSignal { logs, metrics, traces }, config).await;
    let request = requests.all(&Tenant::single()).unwrap().remove(0);
    (
        request.finished_ns.map(|_| request.deleted_rows),
        stores.map(|store| store.calls.load(Ordering::Relaxed)),
    )
}

#[tokio::test]
async fn rewritten_lines_count_as_deleted_only_if_the_request_names_their_streams() {
    for (query, rows, calls) in [
        ((Signal::Line, r#"{app="shop"}"#), 5, [2, 0, 0]),
        ((Signal::Line, r#"{job="trefoil/alerts"}"#), 10, [2, 0, 0]),
        ((Signal::Sample, r#"{job="trefoil/alerts"}"#), 7, [1, 1, 0]),
        ((Signal::Sample, "{}"), 7, [0, 1, 0]),
        ((Signal::Span, "{}"), 11, [1, 0, 1]),
    ] {
        let found = outcome(query, [Some(5), Some(7), Some(11)], &config(0, true, true)).await;
        assert_eq!(found, (Some(rows), calls), "{query:?}");
    }
}

#[tokio::test]
async fn a_failing_store_keeps_the_request_open_but_does_not_stop_the_other_store() {
    for rows in [[None, Some(7), Some(11)], [Some(5), Some(7), None]] {
        assert_eq!(outcome((Signal::Span, "{}"), rows, &config(0, true, true)).await, (None, [1, 0, 1]));
    }
}

#[tokio::test]
async fn storage_stays_as_it_is_in_the_cancel_period_on_other_nodes_and_for_tenants_that_only_hide() {
    for config in [config(1, true, true), config(0, false, true), config(0, true, false)] {
        assert_eq!(outcome((Signal::Span, "{}"), [Some(1); 3], &config).await, (None, [0; 3]));
    }
}

#[tokio::test(start_paused = true)]
async fn nothing_is_deleted_while_a_cancellation_on_another_server_cannot_be_ruled_out() {
    let bucket = Bucket::memory().reconnect();
    let store = Arc::<CountingStore>::default();
    let requests = with_one_request(&bucket, &Clock::manual(DAY_NS)).await;
    bucket.set_connection(bucket::Connection::Refuses);
    pass(&requests, &store).await;
    assert_eq!(store.deletions.load(Ordering::Relaxed), 0);
    bucket.set_connection(bucket::Connection::Works);
    pass(&requests, &store).await;
    assert_eq!(requests.all(&Tenant::single()).unwrap()[0].status(), "processed");
}

#[tokio::test(start_paused = true)]
async fn a_due_request_is_in_the_backlog_of_its_owner_until_it_is_processed() {
    let requests = with_one_request(&Bucket::memory(), &Clock::manual(DAY_NS)).await;
    let backlog = |config: WorkerConfig| Signal::ALL.map(|signal| config.backlog(&requests, signal));
    assert_eq!(backlog(config(0, true, true)), [0, 1, 0]);
    assert_eq!(
        [config(1, true, true), config(0, false, true), config(0, true, false)].map(backlog),
        [[0; 3]; 3]
    );
    pass(&requests, &Arc::default()).await;
    assert_eq!(backlog(config(0, true, true)), [0; 3]);
}
