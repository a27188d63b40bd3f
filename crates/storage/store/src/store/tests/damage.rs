//! Damage in a block costs only the rows that it hit.

use super::*;
use crate::damage::ADVICE;
use bytes::Bytes;

/// Number of rows in the second block, enough for several pages.
const ROWS: i64 = 3000;

/// Text of a row, without words that other rows have.
fn text(row: i64) -> String {
    let hash = |part: i64| xxhash_rust::xxh3::xxh3_128(&(row * 100 + part).to_le_bytes());
    (0..50).map(|part| format!("{:032x}", hash(part))).collect()
}

/// Store with three blocks, of which the second has several pages.
async fn with_blocks(setup: &TestSetup) -> Store {
    let store = setup.open().await;
    push(&store, "a", &[(1, "first")]).await;
    store.flush(None).await.unwrap();
    let texts: Vec<String> = (0..ROWS).map(text).collect();
    let rows: Vec<(i64, &str)> = (10..).zip(texts.iter().map(String::as_str)).collect();
    push(&store, "b", &rows).await;
    store.flush(None).await.unwrap();
    push(&store, "c", &[(1_000_000, "last")]).await;
    store.flush(None).await.unwrap();
    store
}

/// Flips a bit of the byte at `position` in the object of the block `name`.
pub(super) async fn damage(setup: &TestSetup, name: &str, position: u64) {
    let mut bytes = setup.bucket.get(name).await.unwrap().to_vec();
    bytes[position as usize] ^= 16;
    setup.bucket.delete(name).await.unwrap();
    setup.bucket.put(name, Bytes::from(bytes)).await.unwrap();
}

pub(super) async fn overwrite_with_zeros(setup: &TestSetup, meta: &crate::block::BlockMeta) {
    setup.bucket.delete(&meta.name).await.unwrap();
    setup.bucket.put(&meta.name, vec![0; meta.size_bytes as usize].into()).await.unwrap();
}

/// Number of rows, and the warnings of the query.
async fn query(store: &Store) -> (usize, Vec<String>) {
    let partial = model::PartialResponse::default();
    let query = Selection { completeness: partial.completeness(), ..selection(Direction::Backward) };
    let rows = runs(store, query).await.iter().map(|run| run.rows.len()).sum();
    (rows, partial.reasons())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_page_costs_its_own_rows_alone() {
    let setup = TestSetup::new();
    let store = with_blocks(&setup).await;
    let all = ROWS as usize + 2;
    assert_eq!(query(&store).await, (all, vec![]));
    let state = store.engine.catalogue.state();
    let meta = state.all_blocks().nth(1).unwrap();
    let block = store.engine.block_cache.get(meta, &ScanStats::default(), &Default::default()).await.unwrap();
    assert!(block.page_count() > 2);
    let lost = block.page(1).unwrap().rows() as usize;
    let body = block.body_range(1).unwrap();
    kill(store).await;
    damage(&setup, &meta.name, (body.start + body.end) / 2).await;
    let store = setup.open().await;
    let warning = format!("data is missing: page 1 of block {} is damaged; {ADVICE}", meta.name);
    assert_eq!(query(&store).await, (all - lost, vec![warning]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_or_missing_block_costs_its_own_rows_alone() {
    let setup = TestSetup::new();
    let store = with_blocks(&setup).await;
    let state = store.engine.catalogue.state();
    let meta = state.all_blocks().nth(1).unwrap();
    kill(store).await;
    damage(&setup, &meta.name, meta.size_bytes - 9).await;
    let warning = format!("data is missing: block {} is damaged or was deleted; {ADVICE}", meta.name);
    let store = setup.open().await;
    assert_eq!(query(&store).await, (2, vec![warning.clone()]));
    setup.bucket.delete(&meta.name).await.unwrap();
    assert_eq!(query(&store).await, (2, vec![warning.clone()]));
    let partial = model::PartialResponse::default();
    let tenant = Tenant::single();
    let range = TimeRange::ALL;
    let all = StreamQuery {
        tenant,
        signal: Signal::Line,
        range,
        matchers: vec![],
        completeness: partial.completeness(),
        budget: ByteBudget::unbounded("streams"),
        arrived_within_ns: None,
        keeps_runs: false,
    };
    let complete = StreamQuery { completeness: model::Completeness::REQUIRED, ..all.clone() };
    assert_eq!(store.streams(complete).await.unwrap_err().to_string(), warning);
    assert_eq!(store.streams(all).await.unwrap().len(), 2);
    assert_eq!(partial.reasons(), [warning]);
}

#[tokio::test(flavor = "multi_thread")]
async fn damaged_filters_cost_no_rows() {
    let setup = TestSetup::new();
    let store = with_blocks(&setup).await;
    let state = store.engine.catalogue.state();
    let meta = state.all_blocks().nth(1).unwrap();
    let block = store.engine.block_cache.get(meta, &ScanStats::default(), &Default::default()).await.unwrap();
    let filters = block.search_range();
    assert!(!filters.is_empty());
    kill(store).await;
    damage(&setup, &meta.name, filters.start + 5).await;
    let store = setup.open().await;
    let mut query = selection(Direction::Forward);
    let needle = model::Needle::text(text(0).as_bytes());
    query.predicates = vec![model::Predicate::Line(model::LineFilter { negated: false, any: vec![needle] })];
    let stats = query.stats.clone();
    let rows = runs(&store, query).await;
    assert_eq!(rows.iter().map(|run| run.rows.len()).sum::<usize>(), 1);
    let skipped = stats.pages_skipped.load(std::sync::atomic::Ordering::Relaxed);
    // All pages but the damaged one, with one in each of the two other blocks.
    assert_eq!(skipped as usize, block.page_count() + 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_block_holds_up_no_merge_and_can_be_given_up() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    for row in 1..=5 {
        push(&store, "a", &[(row, "row")]).await;
        store.flush(None).await.unwrap();
    }
    let lost = store.engine.catalogue.state().all_blocks().next().unwrap().name.clone();
    kill(store).await;
    setup.bucket.delete(&lost).await.unwrap();
    let store = setup.open().await;
    store.compact_now().await.unwrap();
    assert_eq!((blocks(&store), query(&store).await.1.len()), (2, 1));
    assert_eq!(store.give_up_lost_blocks().await.unwrap(), 1);
    assert_eq!(query(&store).await, (4, vec![]));
    assert!(!store.engine.catalogue.state().has_tombstone(&lost));
    assert_eq!(store.give_up_lost_blocks().await.unwrap(), 0);
    setup.bucket.put(&lost, Bytes::from_static(b"reappeared")).await.unwrap();
    assert_eq!(store.engine.mark_orphans(i64::MAX).await.unwrap(), 0, "an object that reappears is kept");
}

/// Numbers of the missing and of the damaged blocks in the status.
async fn lost_blocks(store: &Store) -> (u64, u64) {
    store.check_lost_blocks().await.unwrap();
    store.engine.bucket.lost_blocks().get("logs").map_or((0, 0), |lost| (lost.missing, lost.damaged))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_block_counts_as_lost_until_it_returns_or_is_given_up() {
    let setup = TestSetup::new();
    let store = with_blocks(&setup).await;
    let metas: Vec<_> = store.engine.catalogue.state().all_blocks().cloned().collect();
    let intact = setup.bucket.get(&metas[1].name).await.unwrap();
    kill(store).await;
    setup.bucket.delete(&metas[0].name).await.unwrap();
    damage(&setup, &metas[1].name, metas[1].size_bytes - 9).await;
    let store = setup.open().await;
    assert_eq!(lost_blocks(&store).await, (1, 0), "the start finds missing objects");
    query(&store).await;
    assert_eq!(lost_blocks(&store).await, (1, 1));
    setup.bucket.delete(&metas[1].name).await.unwrap();
    setup.bucket.put(&metas[1].name, intact).await.unwrap();
    assert_eq!(lost_blocks(&store).await, (1, 0));
    setup.bucket.delete(&metas[2].name).await.unwrap();
    store.engine.mark_orphans(NOW_NS).await.unwrap();
    assert_eq!(lost_blocks(&store).await, (2, 0), "so does the search for orphans");
    assert_eq!(store.give_up_lost_blocks().await.unwrap(), 2);
    assert!(setup.bucket.lost_blocks().is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn blocks_that_another_node_has_compacted_and_deleted_are_not_lost() {
    let setup = TestSetup::new();
    let other = setup.open().await;
    for row in 1..=5 {
        push(&other, "a", &[(row, "row")]).await;
        other.flush(None).await.unwrap();
    }
    let behind = TestSetup { bucket: setup.bucket.reconnect(), ..TestSetup::new() };
    let store = behind.open().await;
    assert_eq!(lost_blocks(&store).await, (0, 0));
    other.compact_now().await.unwrap();
    assert_eq!(other.engine.delete_removed(i64::MAX / 2).await.unwrap(), 5);
    assert_eq!(query(&store).await.1.len(), 5, "this node still lists the deleted blocks");
    assert_eq!(lost_blocks(&store).await, (0, 0));
    assert_eq!(query(&store).await, (5, vec![]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_response_leaves_the_cache_once_its_object_is_found_intact() {
    let setup = TestSetup::new();
    let cache = tempfile::tempdir().unwrap();
    let store = setup.open().await;
    push(&store, "a", &[(1, "row")]).await;
    store.flush(None).await.unwrap();
    let meta = store.engine.catalogue.state().all_blocks().next().unwrap().clone();
    kill(store).await;
    let bucket = setup.bucket.reconnect_with_cache(cache.path()).unwrap();
    let mut bytes = bucket.get(&meta.name).await.unwrap().to_vec();
    bytes[meta.size_bytes as usize - 9] ^= 16;
    bucket.put_cached(&meta.name, meta.size_bytes, 0, Bytes::from(bytes)).await.unwrap();
    let setup = TestSetup { bucket, ..setup };
    let store = setup.open().await;
    assert_eq!(query(&store).await.0, 0);
    assert_eq!(lost_blocks(&store).await, (0, 0));
    assert_eq!(query(&store).await, (1, vec![]));
}
