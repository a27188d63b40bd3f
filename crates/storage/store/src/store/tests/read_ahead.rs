//! Long scans: reading ahead of their tasks, and their use of the page cache.

use super::*;
use bucket::Connection;
use bytes::Bytes;
use model::ScanCounts;
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

const BLOCKS: i64 = 4;
/// Streams in each block. Each has a page of its own.
const STREAMS: i64 = 6;
const ROWS: i64 = 20;
const PAGES: u64 = (BLOCKS * STREAMS) as u64;
/// More than the stored size of one page, and less than that of two.
const PAGE_BYTES_MAX: usize = 15_000;

/// Writes blocks that follow each other in time.
async fn fill(setup: &TestSetup) {
    let store = setup.open().await;
    let text = noise(10_000) + &"x".repeat(50_000);
    for block in 0..BLOCKS {
        for stream in 0..STREAMS {
            let rows = Vec::from_iter((0..ROWS).map(|row| (NOW_NS + block * ROWS + row, text.as_str())));
            push(&store, &format!("app{stream}"), &rows).await;
        }
        store.flush(None).await.unwrap();
    }
    kill(store).await;
}

/// Reads all rows, and returns the work for them.
async fn scan(store: &Store, query: Selection) -> ScanCounts {
    let stats = query.stats.clone();
    let rows: usize = runs(store, query).await.iter().map(|run| run.rows.len()).sum();
    assert_eq!(rows as i64, BLOCKS * STREAMS * ROWS);
    ScanCounts::from(&*stats)
}

/// A selection with a task for each page.
fn limited() -> Selection {
    Selection { limit_hint: Some(1), ..selection(Direction::Backward) }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_scan_reads_ahead_as_far_as_the_memory_allows() {
    let mut setup = TestSetup::new();
    fill(&setup).await;
    // The last budget has no room for a request that is sent ahead.
    for (query_memory, budget_bytes, reads_ahead) in
        [(1 << 30, 1 << 30, true), (1 << 20, 1 << 30, false), (1 << 30, 7 << 20, false)]
    {
        setup.config.trefoil.query_memory = ByteSize(query_memory);
        let store = setup.open().await;
        let budget = ByteBudget::new("query", budget_bytes);
        let work = scan(&store, Selection { budget: budget.clone(), ..limited() }).await;
        assert_eq!(work.bucket_requests < PAGES + BLOCKS as u64, reads_ahead, "{work:?}");
        assert_eq!((budget.used_bytes(), store.engine.block_cache.read_ahead_memory().used_bytes()), (0, 0));
        kill(store).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_limited_scan_of_a_disk_does_not_open_blocks_that_it_may_not_need() {
    let mut setup = TestSetup::new();
    setup.bucket = Bucket::open(&setup.config, &Registry::default()).unwrap();
    fill(&setup).await;
    let store = setup.open().await;
    let query = limited();
    let stats = query.stats.clone();
    store.select(query).next().await.unwrap().unwrap();
    assert!(stats.pages_considered.load(Relaxed) <= 2 * STREAMS as u64, "{:?}", ScanCounts::from(&*stats));
}

/// Other nodes that return single pages, but no longer ranges.
#[derive(Debug)]
struct SinglePages {
    bucket: Bucket,
    rejected: AtomicU64,
}

impl bucket::PeerCaches for SinglePages {
    fn read<'a>(&'a self, name: &'a str, range: Range<u64>) -> model::BoxFuture<'a, Option<Bytes>> {
        Box::pin(async move {
            let bytes = self.bucket.get(name).await.ok()?.slice(range.start as usize..range.end as usize);
            self.rejected.fetch_add(u64::from(bytes.len() > PAGE_BYTES_MAX), Relaxed);
            Some(bytes).filter(|bytes| bytes.len() <= PAGE_BYTES_MAX)
        })
    }

    fn spread(&self, _: &Bucket, _: &str, _: u64) {}
}

#[tokio::test(flavor = "multi_thread")]
async fn a_task_fetches_its_pages_itself_if_the_request_ahead_fails() {
    let setup = TestSetup::new();
    setup.bucket.set_other_servers(|| bucket::OtherServers::None);
    fill(&setup).await;
    let store = setup.open().await;
    let peers = Arc::new(SinglePages { bucket: setup.bucket.reconnect(), rejected: AtomicU64::new(0) });
    setup.bucket.set_peer_caches(peers.clone());
    setup.bucket.set_connection(Connection::Refuses);
    scan(&store, limited()).await;
    assert!(peers.rejected.load(Relaxed) > 0);
}

#[tokio::test]
async fn a_long_scan_caches_a_page_at_its_second_read() {
    for is_local in [false, true] {
        for (fetched_before, expected) in [(0, [true, false, false]), (1 << 30, [true, true, false])] {
            let mut setup = TestSetup::new();
            if is_local {
                setup.bucket = Bucket::open(&setup.config, &Registry::default()).unwrap();
            }
            let store = setup.open().await;
            push(&store, "a", &[(1, "row")]).await;
            store.flush(None).await.unwrap();
            for fetches in expected {
                let query = selection(Direction::Backward);
                let stats = query.stats.clone();
                stats.fetched_bytes.store(fetched_before, Relaxed);
                assert_eq!(rows_of(&runs(&store, query).await).len(), 1);
                assert_eq!(stats.fetched_bytes.load(Relaxed) > fetched_before, fetches);
            }
        }
    }
}
