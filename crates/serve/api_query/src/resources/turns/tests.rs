use super::*;
use crate::resources::QueryResources;
use api_common::context::Context;
use base::Pool;
use model::memory_store::MemoryStore;
use std::sync::atomic::AtomicU32;

fn tenant() -> Arc<TenantResources> {
    let context = Context::with_store(Arc::new(MemoryStore::new()), Pool::new(1).unwrap());
    Arc::new(TenantResources::new(&context))
}

/// Keeps a job waiting on `pool` until the result is dropped.
fn congest(pool: &Pool) -> impl Sized {
    let (release, released) = std::sync::mpsc::channel::<()>();
    (release, pool.run(move || released.recv()), pool.run(|| ()))
}

/// The part of four seconds, in percent, in which each of two endless scans that find no rows is polled.
async fn percents_polled(turns: [Arc<ReadingTurn>; 2]) -> [u32; 2] {
    let percent_polled = async |turn: Arc<ReadingTurn>| {
        let polls = Arc::new(AtomicU32::new(0));
        let counter = polls.clone();
        let step = move |()| {
            counter.fetch_add(1, Ordering::Relaxed);
            tokio::time::sleep(Duration::from_millis(2))
        };
        let scan = futures_util::stream::repeat(()).then(step).filter_map(|()| std::future::ready(None));
        let mut runs = turn.in_turns(Box::pin(scan));
        assert!(tokio::time::timeout(Duration::from_secs(4), runs.next()).await.is_err());
        polls.load(Ordering::Relaxed) / 20
    };
    let [first, second] = turns.map(percent_polled);
    tokio::join!(first, second).into()
}

#[tokio::test(start_paused = true)]
async fn long_queries_take_turns_while_scans_or_evaluations_wait_for_threads() {
    let context = Context::with_store(Arc::new(MemoryStore::new()), Pool::new(1).unwrap());
    let tenant = Arc::new(TenantResources::new(&context));
    let readers = Readers::default();
    let evaluation = QueryResources::new(&tenant, &limits::Limits::default(), &Readers::default(), "a").pool;
    let two_queries = || [(); 2].map(|()| Arc::new(readers.add(tenant.clone(), "a")));
    assert_eq!(percents_polled(two_queries()).await, [100; 2], "no job waits");
    for pool in [context.pool(), &evaluation] {
        let jobs = congest(pool);
        let percents = percents_polled(two_queries()).await;
        assert!(percents.iter().all(|percent| (45..=60).contains(percent)), "{percents:?}");
        drop(jobs);
        while pool.is_congested() {
            std::thread::yield_now();
        }
    }
}

#[tokio::test]
async fn a_selection_that_collects_missing_data_itself_keeps_it_from_the_response() {
    struct DamagedStore;
    impl Select for DamagedStore {
        fn select(&self, selection: Selection) -> RunStream {
            selection.completeness.report_missing("damaged".to_owned()).unwrap();
            Box::pin(futures_util::stream::empty())
        }

        fn streams(&self, _: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
            Box::pin(std::future::ready(Ok(Vec::new())))
        }
    }
    let [response, own] = [(); 2].map(|()| model::PartialResponse::default());
    let store = Arc::new(DamagedStore);
    let turn = Arc::new(Readers::default().add(tenant(), "a"));
    let select = TurnSelect { store, turn, oldest_ns: i64::MIN, completeness: response.completeness() };
    let budget = base::ByteBudget::unbounded("test");
    let all = Selection::new(model::Tenant::single(), model::Signal::Span, TimeRange::ALL, budget);
    drop(select.select(Selection { completeness: own.completeness(), ..all.clone() }));
    assert_eq!((own.reasons().len(), response.reasons().len()), (1, 0));
    drop(select.select(all));
    assert_eq!(response.reasons(), ["damaged"]);
}

/// A store without rows that cannot tell whether a node has some.
struct DoubtingStore;

impl Select for DoubtingStore {
    fn select(&self, selection: Selection) -> RunStream {
        selection.completeness.report_doubt("a node may be cut off".to_owned());
        Box::pin(futures_util::stream::empty())
    }

    fn streams(&self, _: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        Box::pin(async { Ok(Vec::new()) })
    }
}

#[tokio::test]
async fn a_doubt_fails_only_a_read_that_cannot_warn() {
    let resources = QueryResources::new(&tenant(), &::limits::Limits::default(), &Readers::default(), "a");
    let store: Arc<dyn Select> = Arc::new(DoubtingStore);
    let select = |completeness: Completeness| {
        let memory = resources.memory.clone();
        let selection = Selection::new(model::Tenant::single(), model::Signal::Line, TimeRange::ALL, memory);
        resources.in_turns(&store, 0, completeness).select(selection)
    };
    let error = select(Completeness::REQUIRED).next().await.unwrap().err().unwrap();
    assert_eq!(error.message(), "a node may be cut off");
    let partial = PartialResponse::default();
    assert!(select(partial.completeness()).next().await.is_none());
    assert_eq!(partial.doubts().len(), 1);
}
