use super::*;
use crate::context::Context;
use base::Pool;
use model::memory_store::MemoryStore;

fn tenant() -> Arc<TenantResources> {
    let context = Context::with_store(Arc::new(MemoryStore::new()), Pool::new(1).unwrap());
    Arc::new(TenantResources::new(&context))
}

#[test]
fn queries_of_tenants_with_little_use_read_first() {
    let (tenant, readers) = (tenant(), Readers::default());
    let read = |name: &str, used_ns: u64| {
        let turn = readers.add(tenant.clone(), name);
        turn.reader.used_ns.store(used_ns, Ordering::Relaxed);
        turn
    };
    let place = |turn: &ReadingTurn| readers.count_before(&turn.reader);
    let heavy = [read("heavy", 30), read("heavy", 10), read("heavy", 10)];
    assert_eq!(heavy.each_ref().map(place), [2, 0, 1]);
    let small = [read("small", 20), read("new", 0)];
    assert_eq!(small.each_ref().map(place), [1, 0]);
    assert_eq!(heavy.each_ref().map(place), [4, 2, 3]);
    drop(small);
    assert_eq!(heavy.each_ref().map(place), [2, 0, 1]);
}

#[tokio::test(start_paused = true)]
async fn a_query_waits_for_its_turn_while_the_threads_are_busy() {
    let (tenant, readers) = (tenant(), Readers::default());
    let (first, second) = (readers.add(tenant.clone(), "a"), readers.add(tenant.clone(), "a"));
    let stats = ScanStats::default();
    let waited = async |turn: &ReadingTurn| {
        let started = Instant::now();
        turn.wait(&stats).await;
        started.elapsed()
    };
    assert_eq!(waited(&second).await, Duration::ZERO, "no job waits");
    let (release, released) = std::sync::mpsc::channel::<()>();
    let pool = tenant.store_pool();
    let _busy = pool.run(move || released.recv());
    let _waiting = pool.run(|| ());
    while !pool.is_congested() {
        std::thread::yield_now();
    }
    assert_eq!(waited(&first).await, Duration::ZERO);
    assert_eq!(waited(&second).await, WAIT_MAX);
    drop(first);
    assert_eq!(waited(&second).await, Duration::ZERO);
    drop(release);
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
    let (store, turn) = (Arc::new(DamagedStore), Arc::new(Readers::default().add(tenant(), "a")));
    let select = TurnSelect { store, turn, oldest_ns: i64::MIN, completeness: response.completeness() };
    let budget = base::ByteBudget::unbounded("test");
    let all = Selection::new(model::Tenant::single(), model::Signal::Span, TimeRange::ALL, budget);
    drop(select.select(Selection { completeness: own.completeness(), ..all.clone() }));
    assert_eq!((own.reasons().len(), response.reasons().len()), (1, 0));
    drop(select.select(all));
    assert_eq!(response.reasons(), ["damaged"]);
}
