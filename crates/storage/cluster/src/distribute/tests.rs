use super::*;
use crate::member::{Member, Role, State};
use crate::membership::{Membership, News};
use crate::memory_network::{Fault, MemoryNetwork};
use crate::transport::Service;
use bytes::Bytes;
use model::append::UsedBy;
use model::memory_store::MemoryStore;
use model::{BatchBuilder, Labels, LabelsRef, RejectReason, RowRef, Signal, Tenant};
use proptest::prelude::*;
use std::sync::Mutex;
use tokio::sync::watch;

const STREAMS: usize = 300;

/// Store that answers with an error or rejects streams, when told to.
#[derive(Clone, Default)]
struct TestStore {
    rows: MemoryStore,
    error: Arc<Mutex<Option<ErrorKind>>>,
    rejected: Arc<Mutex<Vec<usize>>>,
}

impl Append for TestStore {
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<Ack>> {
        if let Some(kind) = *self.error.lock().unwrap() {
            return Box::pin(std::future::ready(Err(Error::new(kind, "refused by the test"))));
        }
        let reject = |stream: &usize| RejectedStream {
            stream: *stream,
            reason: RejectReason::StreamLimit { limit: 1, used_by: UsedBy::All },
        };
        let rejected: Vec<_> = self.rejected.lock().unwrap().iter().map(reject).collect();
        Box::pin(async move { self.rows.append(batch).await.map(|_| Ack { rejected }) })
    }
}

/// Decodes without a pool: time that stands still would jump while the test waits for another thread.
impl Service for TestStore {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move { Ok(ack::encode(&self.append(part::decode(body)?).await?)) })
    }
}

struct Cluster {
    network: MemoryNetwork,
    stores: Vec<TestStore>,
    distributor: Distributor,
}

fn member(name: &str) -> Member {
    Member { state: State::Active, ..Member::new(name, name, vec![Role::Distributor, Role::Ingester]) }
}

/// The view of the first of `count` nodes.
fn view(count: usize) -> View {
    let mut membership = Membership::new(member("node-0"), 0);
    for other in 1..count {
        let other = Membership::new(member(&format!("node-{other}")), 0);
        let news: News = other.news_of(&[other.own().name.clone()], 0);
        membership.merge(news, 0).unwrap();
    }
    View::new(&membership, 0)
}

impl Cluster {
    fn new(count: usize) -> Self {
        let network = MemoryNetwork::default();
        let stores: Vec<TestStore> = (0..count).map(|_| TestStore::default()).collect();
        for (number, store) in stores.iter().enumerate() {
            network.serve(&format!("node-{number}"), APPEND_PART, Arc::new(store.clone()));
        }
        let (_, view) = watch::channel(Arc::new(view(count)));
        let local: Arc<dyn Append> = Arc::new(stores[0].clone());
        let distributor = Distributor::new(
            Some(local),
            network.transport("node-0"),
            view,
            Suspects::default(),
            Pool::inline(),
        );
        Self { network, stores, distributor }
    }

    fn rows(&self) -> Vec<usize> {
        self.stores.iter().map(|store| store.rows.row_count()).collect()
    }

    fn fail(&self, node: usize, fault: Fault) {
        self.network.set_fault("node-0", &format!("node-{node}"), Some(fault));
    }
}

/// Batch of a tenant that is so busy that all ingesters lead streams of it.
fn large_batch() -> Batch {
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, 7);
    let body = vec![b'x'; 37_000];
    for number in 0..STREAMS {
        let row = RowRef { ts_ns: number as i64, body: &body, metadata: LabelsRef::EMPTY };
        batch.add_rows(Labels::from_pairs([("n", number.to_string().as_str())]).as_ref(), [row]);
    }
    batch.build()
}

#[tokio::test(start_paused = true)]
async fn every_stream_goes_to_one_leader() {
    let cluster = Cluster::new(3);
    let batch = large_batch();
    for _ in 0..2 {
        assert_eq!(cluster.distributor.append(batch.clone()).await.unwrap(), Ack::default());
        let rows = cluster.rows();
        assert_eq!(rows.iter().sum::<usize>(), STREAMS, "{rows:?}");
        assert!(rows.iter().all(|rows| *rows > STREAMS / 5), "{rows:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn parts_are_compressed() {
    let mut membership = Membership::new(Member { roles: vec![Role::Distributor], ..member("node-0") }, 0);
    let ingester = Membership::new(member("node-1"), 0);
    membership.merge(ingester.news_of(&["node-1".into()], 0), 0).unwrap();
    let (_, view) = watch::channel(Arc::new(View::new(&membership, 0)));
    let network = MemoryNetwork::default();
    let store = TestStore::default();
    let stores = model::PerSignal::new(|_| -> Arc<dyn Append> { Arc::new(store.clone()) });
    network.serve("node-1", APPEND_PART, Arc::new(AppendPartService::new(stores, Pool::inline())));

    let distributor =
        Distributor::new(None, network.transport("node-0"), view, Suspects::default(), Pool::inline());
    distributor.append(large_batch()).await.unwrap();
    assert_eq!(store.rows.row_count(), STREAMS);
    let sent_bytes = network.traffic(APPEND_PART).sent_bytes;
    assert!(sent_bytes < 100_000, "{sent_bytes} bytes");
}

#[tokio::test]
async fn one_node_alone_calls_its_store() {
    let cluster = Cluster::new(1);
    cluster.distributor.append(large_batch()).await.unwrap();
    assert_eq!((cluster.rows(), cluster.network.traffic(APPEND_PART).requests), (vec![STREAMS], 0));
}

#[tokio::test(start_paused = true)]
async fn dead_and_hanging_nodes_are_passed_over() {
    for (fault, waited_s) in [(Fault::Refuses, 0), (Fault::Hangs, 1), (Fault::LosesAnswers, 1)] {
        let cluster = Cluster::new(3);
        cluster.fail(1, fault);
        let began = Instant::now();
        cluster.distributor.append(large_batch()).await.unwrap();
        assert_eq!(began.elapsed().as_secs(), waited_s, "{fault:?}");
        let rows = cluster.rows();
        assert_eq!(rows[0] + rows[2], STREAMS, "{fault:?}: {rows:?}");
        // The next push does not wait for it again.
        cluster.distributor.append(large_batch()).await.unwrap();
        assert_eq!(began.elapsed().as_secs(), waited_s, "{fault:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn nodes_that_take_no_rows_are_passed_over_and_busy_ones_are_not() {
    let cluster = Cluster::new(3);
    *cluster.stores[1].error.lock().unwrap() = Some(ErrorKind::Unavailable);
    cluster.distributor.append(large_batch()).await.unwrap();
    assert_eq!(cluster.rows()[1], 0);
    let cluster = Cluster::new(3);
    *cluster.stores[1].error.lock().unwrap() = Some(ErrorKind::Busy);
    let refused = cluster.distributor.append(large_batch()).await.unwrap_err();
    assert_eq!(refused.kind(), ErrorKind::Busy);
    let rows = cluster.rows();
    assert!(rows[0] + rows[2] < STREAMS, "{rows:?}: its streams went elsewhere");
}

#[tokio::test(start_paused = true)]
async fn without_any_ingester_the_reason_is_named() {
    let cluster = Cluster::new(3);
    for store in &cluster.stores {
        *store.error.lock().unwrap() = Some(ErrorKind::Unavailable);
    }
    let refused = cluster.distributor.append(large_batch()).await.unwrap_err();
    assert_eq!(refused.kind(), ErrorKind::Unavailable);
    assert!(refused.to_string().contains("refused by the test"), "{refused}");
    let cluster = Cluster::new(3);
    (1..3).for_each(|node| cluster.fail(node, Fault::Hangs));
    cluster.distributor.append(large_batch()).await.unwrap();
    assert_eq!(cluster.rows()[0], STREAMS);
}

#[tokio::test(start_paused = true)]
async fn rejected_streams_have_their_positions_in_the_whole_batch() {
    let cluster = Cluster::new(3);
    for store in &cluster.stores {
        store.rejected.lock().unwrap().extend([0, 2]);
    }
    let ack = cluster.distributor.append(large_batch()).await.unwrap();
    let rejected: Vec<usize> = ack.rejected.iter().map(|rejected| rejected.stream).collect();
    assert_eq!(rejected.len(), 6);
    assert!(rejected.is_sorted() && rejected[0] == 0 && rejected[5] < STREAMS / 10, "{rejected:?}");
}

#[tokio::test(start_paused = true)]
async fn only_a_busy_tenant_is_spread() {
    let widths = Widths::default();
    let view = view(3);
    let row = RowRef { ts_ns: 1, body: b"x", metadata: LabelsRef::EMPTY };
    let mut small = BatchBuilder::new(Tenant::single(), Signal::Line, 7);
    small.add_rows(Labels::from_pairs([("app", "a")]).as_ref(), [row]);
    let small = small.build();
    assert_eq!(widths.observe(&small, &view), 0);
    assert_eq!(widths.observe(&large_batch(), &view), crate::ring::TOKEN_BITS);
    tokio::time::advance(Duration::from_secs(3000)).await;
    assert_eq!(widths.observe(&small, &view), crate::ring::TOKEN_BITS);
    tokio::time::advance(Duration::from_secs(1000)).await;
    assert_eq!(widths.observe(&small, &view), 0);
}

#[test]
fn a_part_of_a_push_keeps_what_limits_need() {
    let whole = large_batch().into_backfill().with_leaders(3);
    let chunks = whole.chunks(2_000_000);
    assert!(chunks.len() > 2);
    for chunk in chunks {
        let part = part::decode(part::encode(chunk.batch.bytes(), &whole)).unwrap();
        assert_eq!((part.leaders(), part.is_backfill()), (3, true));
        assert_eq!(part.bytes(), chunk.batch.bytes());
    }
    assert!(part::decode(Bytes::new()).is_err());
}

#[test]
fn second_tries_are_a_small_share() {
    let tries = RetryBudget::default();
    assert!(tries.take(16 << 20) && !tries.take(1));
    tries.allow_for(100);
    assert!(!tries.take(6) && tries.take(5));
}

proptest! {
    #[test]
    fn acknowledgements_are_read_as_written(rejected in prop::collection::vec((0usize..1000, any::<u64>(), any::<u64>(), any::<bool>()), 0..5)) {
        let rejected = rejected.into_iter().map(|(stream, limit, requested_bytes, is_rate)| {
            let reason = if is_rate {
                RejectReason::StreamRate { limit_bytes: limit, requested_bytes }
            } else {
                let users = [|_| UsedBy::All, UsedBy::Holder, UsedBy::FirstOwner, UsedBy::SecondOwner];
                    match users.get(stream % 6) {
                        Some(used_by) => RejectReason::StreamLimit { limit, used_by: used_by(requested_bytes >> 3) },
                        None if stream % 6 == 4 => RejectReason::OwnerLimit { limit },
                        None => RejectReason::LateDeltas { rows: limit },
                    }
            };
            RejectedStream { stream, reason }
        });
        let ack = Ack { rejected: rejected.collect() };
        prop_assert_eq!(ack::decode(&ack::encode(&ack)).unwrap(), ack);
    }

    #[test]
    fn damaged_acknowledgements_do_not_panic(bytes in prop::collection::vec(any::<u8>(), 0..30)) {
        let _ = ack::decode(&bytes);
    }
}
