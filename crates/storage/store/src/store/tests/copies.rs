//! Rows of which other nodes take no copies.

use super::*;
use futures_util::FutureExt as _;
use futures_util::future::join_all;
use model::LogCopy;

const CLIENTS: i64 = 20;
const PUSHES: i64 = 10;

/// Other nodes that are all gone.
struct NoFollowers;

impl Replicate for NoFollowers {
    fn is_needed(&self) -> bool {
        true
    }

    fn copy(&self, _: LogCopy) -> BoxFuture<'_, Result<()>> {
        Box::pin(std::future::ready(Err(Error::unavailable("no node takes copies"))))
    }

    fn accepts_blocks(&self) -> bool {
        true
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn pushes_without_copies_share_flushes() {
    let setup = TestSetup::new();
    let store = &setup.open().await;
    store.set_replicate(Arc::new(NoFollowers));
    let client = |client: i64| async move {
        for number in 0..PUSHES {
            push(store, "a", &[(client * PUSHES + number, "row")]).await;
        }
    };
    join_all((0..CLIENTS).map(client)).await;
    let flushes = store.engine.catalogue.state().sequence;
    println!("{flushes} flushes for {} pushes", CLIENTS * PUSHES);
    assert_eq!(texts(store).await.len() as i64, CLIENTS * PUSHES);
    assert!(flushes as i64 <= CLIENTS * PUSHES / 4, "{flushes} flushes");
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_without_copies_are_stored_although_the_client_is_gone() {
    let mut setup = TestSetup::new();
    let hang = Period(SECOND_NS / 10);
    let faults = FaultInjectionConfig { hang_percent: 100, hang, ..Default::default() };
    setup.bucket = Bucket::faulty_memory(&faults, 1);
    let store = setup.open().await;
    store.set_replicate(Arc::new(NoFollowers));
    let tenant = store.engine.tenant(&Tenant::single());
    let client = store.clone();
    let pushing = tokio::spawn(async move { client.append(batch("a", &[(1, "row")])).await });
    let is_stored = || blocks(&store) == 1;
    let wait = async |is_done: &dyn Fn() -> bool| {
        let waiting = async {
            while !is_done() {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(10), waiting).await.unwrap();
    };
    wait(&|| tenant.heads().frozen.is_some() || is_stored()).await;
    pushing.abort();
    wait(&is_stored).await;
}

/// Other nodes that take every copy.
struct Followers(tokio::sync::mpsc::Sender<LogCopy>);

impl Replicate for Followers {
    fn is_needed(&self) -> bool {
        true
    }

    fn copy(&self, copy: LogCopy) -> BoxFuture<'_, Result<()>> {
        Box::pin(std::future::ready(self.0.try_send(copy).map_err(|_| Error::bug("too many copies"))))
    }

    fn accepts_blocks(&self) -> bool {
        false
    }
}

#[tokio::test]
async fn a_flush_covers_the_copies_of_a_cancelled_append() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    let (sender, mut copies) = tokio::sync::mpsc::channel(1);
    // A new stream would first wait for the search for active ones.
    push(&store, "a", &[(0, "first")]).await;
    store.set_replicate(Arc::new(Followers(sender)));
    assert!(store.append(batch("a", &[(1, "row")])).now_or_never().is_none());
    let LogCopy { segment, sequence, .. } =
        tokio::time::timeout(Duration::from_secs(30), copies.recv()).await.unwrap().unwrap();
    drop(store.engine.tenant(&Tenant::single()).gate.write().await);
    store.flush(None).await.unwrap();
    let catalogue = &store.engine.catalogue;
    let position = wal::Position { segment, sequence };
    assert!(catalogue.state().is_stored(&catalogue.writer(), &Tenant::single(), position));
}
