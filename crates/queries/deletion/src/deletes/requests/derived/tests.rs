use super::*;
use crate::deletes::requests::ALL_ROWS;
use base::unit::DAY_NS;
use base::{Clock, Error, ErrorKind};
use bucket::Bucket;
use model::{BoxFuture, TimeRange};
use tenant_state::{Documents, Edit, Holder, StateKind};

const LINES: &[(Signal, &str)] = &[(Signal::Line, r#"{app="shop"}"#)];

/// Notes its calls.
#[derive(Default)]
struct RecordingHolder {
    calls: Mutex<Vec<String>>,
    fails: AtomicBool,
}

impl RecordingHolder {
    fn take(&self) -> Vec<String> {
        std::mem::take(&mut *self.calls.lock())
    }
}

impl Holder for RecordingHolder {
    fn erase<'a>(&'a self, erasure: &'a Erasure) -> BoxFuture<'a, Result<()>> {
        self.calls.lock().push(format!("{:?} {:?}", erasure.stage, erasure.signal));
        let fails = self.fails.load(Ordering::Relaxed);
        Box::pin(std::future::ready(if fails { Err(Error::unavailable("busy")) } else { Ok(()) }))
    }

    fn forget_tenant<'a>(&'a self, _: &'a Tenant) -> BoxFuture<'a, ()> {
        self.calls.lock().push("forget".to_owned());
        Box::pin(std::future::ready(()))
    }
}

async fn start(bucket: &Bucket, clock: &Clock) -> (Arc<DeleteRequests>, Arc<RecordingHolder>, Arc<Holders>) {
    let requests = DeleteRequests::new(Documents::open(bucket, StateKind::DeleteRequests), clock.clone());
    let holder = Arc::new(RecordingHolder::default());
    let mut holders = Holders::default();
    holders.add(StateKind::Alerts, holder.clone());
    let holders = Arc::new(holders);
    requests.refresh().await.unwrap();
    requests.set_holders(&holders).await;
    (Arc::new(requests), holder, holders)
}

#[tokio::test]
async fn holders_get_each_request_once_and_again_after_a_restart() {
    let bucket = Bucket::memory();
    let clock = Clock::manual(DAY_NS);
    let tenant = Tenant::single();
    let (requests, holder, _holders) = start(&bucket, &clock).await;
    requests.add(&tenant, LINES, TimeRange::ALL).await.unwrap();
    assert_eq!(holder.take(), ["Hidden Line"]);
    requests.add(&tenant, &[(Signal::Sample, "up")], TimeRange::ALL).await.unwrap();
    requests.hide_derived().await;
    assert_eq!(holder.take(), ["Hidden Sample"]);

    let first = requests.all(&tenant).unwrap().remove(0);
    requests.erase_derived(&tenant, &first).await.unwrap();
    requests.finish(&tenant, &first, 0).await.unwrap();
    requests.hide_derived().await;
    assert_eq!(holder.take(), ["Due Line"]);
    let stage = |signal| requests.current_erasures().of(&tenant, signal).unwrap()[0].stage;
    assert_eq!([Signal::Line, Signal::Sample].map(stage), [ErasureStage::Due, ErasureStage::Hidden]);
    assert_eq!(start(&bucket, &clock).await.1.take(), ["Hidden Line", "Hidden Sample"]);
}

#[tokio::test]
async fn a_request_is_repeated_until_the_holders_succeed_and_a_cancelled_one_erases_nothing() {
    let tenant = Tenant::single();
    let (requests, holder, _holders) = start(&Bucket::memory(), &Clock::manual(DAY_NS)).await;
    holder.fails.store(true, Ordering::Relaxed);
    let id = requests.add(&tenant, LINES, TimeRange::ALL).await.unwrap();
    let request = requests.all(&tenant).unwrap().remove(0);
    requests.erase_derived(&tenant, &request).await.unwrap_err();
    holder.take();
    for (fails, calls) in [(true, 1), (false, 1), (false, 0)] {
        holder.fails.store(fails, Ordering::Relaxed);
        requests.hide_derived().await;
        assert_eq!(holder.take().len(), calls);
    }
    requests.cancel(&tenant, &id, DAY_NS).await.unwrap();
    assert_eq!(requests.erase_derived(&tenant, &request).await.unwrap_err().kind(), ErrorKind::Missing);
    assert!(holder.take().is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_removed_tenant_is_forgotten_only_by_nodes_that_ran_at_its_removal() {
    let bucket = Bucket::memory();
    let clock = Clock::manual(DAY_NS);
    let tenant = Tenant::single();
    let (requests, own, _holders) = start(&bucket, &clock).await;
    let (other_node, other, _other_holders) = start(&bucket, &clock).await;
    let pins = Documents::open(&bucket, StateKind::Pins);
    pins.update(tenant.as_str(), |_| Ok(Edit::Replace(b"secret".to_vec(), ()))).await.unwrap();
    assert_eq!(
        requests.add(&tenant, &ALL_ROWS, TimeRange::ALL).await.unwrap_err().kind(),
        ErrorKind::Invalid
    );

    let (id, documents) = requests.remove_tenant(&tenant).await.unwrap();
    assert_eq!(documents, 1);
    let stored = requests.all(&tenant).unwrap();
    assert_eq!(stored.len(), 3);
    assert!(stored.iter().all(|one| one.id == id && one.start_ns == i64::MIN && one.end_ns > DAY_NS));
    assert_eq!(own.take()[0], "forget");
    other_node.refresh().await.unwrap();
    other_node.hide_derived().await;
    assert_eq!(other.take(), ["forget", "Hidden Sample", "Hidden Span"]);
    clock.advance(1);
    assert_eq!(start(&bucket, &clock).await.1.take(), ["Hidden Line", "Hidden Sample", "Hidden Span"]);
}
