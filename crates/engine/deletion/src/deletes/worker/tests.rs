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
        WorkerConfig { cancel_period_ns: 0, is_active: Arc::new(|_| true), deletes: Box::new(|_| true) };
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
    let (bucket, clock, store) = (Bucket::memory(), Clock::manual(DAY_NS), Arc::default());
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
