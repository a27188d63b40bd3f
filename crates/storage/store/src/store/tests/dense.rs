//! Old blocks get the dense encoding once, and keep it.

use super::compact::kill_at;
use super::damage::overwrite_with_zeros;
use super::deletion::deletion;
use super::*;
use crate::block::BlockMeta;
use crate::catalogue::Change;
use crate::sync_points::SyncPoint;
use base::unit::DAY_NS;

/// Settings without background compaction, so that only the test rewrites blocks.
fn setup() -> TestSetup {
    let mut setup = TestSetup::new();
    setup.config.compactor.compaction_interval = Period(0);
    setup
}

/// Flushes a block of 190 KB or more with a random id in each line. Two rows have each time. With `has_metadata`, rows have their id
/// in their metadata too, so that the dense block takes little more than half.
async fn flush_block(store: &Store, has_metadata: bool) {
    flush_rows(store, has_metadata, 0..if has_metadata { 3000 } else { 5000 }).await;
}

/// Flushes a block with the rows of these `numbers`.
async fn flush_rows(store: &Store, has_metadata: bool, numbers: std::ops::Range<u64>) {
    let id = |n: u64| format!("{:032x}", xxhash_rust::xxh3::xxh3_128(&n.to_le_bytes()));
    let row = |n: u64| {
        let id = id(2 * n) + &id(2 * n + 1);
        let metadata = Labels::from_pairs(has_metadata.then_some(("id", id.as_str())));
        (NOW_NS + n as i64 / 2, format!("{} id={id}", if n == 5 { "secret" } else { "paid" }), metadata)
    };
    let rows: Vec<_> = numbers.map(row).collect();
    let rows = rows.iter().map(|(ts_ns, text, metadata)| RowRef {
        ts_ns: *ts_ns,
        body: text.as_bytes(),
        metadata: metadata.as_ref(),
    });
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, NOW_NS);
    batch.add_rows(Labels::from_pairs([("app", "a")]).as_ref(), rows);
    assert_eq!(store.append(batch.build()).await.unwrap().rejected, []);
    store.flush(None).await.unwrap();
}

fn only_block(store: &Store) -> BlockMeta {
    assert_eq!(blocks(store), 1);
    BlockMeta::clone(store.engine.catalogue.state().all_blocks().next().unwrap())
}

async fn compacted(store: &Store) -> BlockMeta {
    store.compact_now().await.unwrap();
    only_block(store)
}

#[tokio::test(flavor = "multi_thread")]
async fn an_old_block_is_rewritten_once() {
    let setup = setup();
    let store = setup.open().await;
    flush_block(&store, true).await;
    let usual = only_block(&store);
    let rows = texts(&store).await;
    setup.clock.advance(DAY_NS - 1);
    assert_eq!(compacted(&store).await, usual, "the block is not old yet");
    setup.clock.advance(1);
    let dense = compacted(&store).await;
    assert!(dense.is_dense && dense.size_bytes * 4 < usual.size_bytes * 3, "{dense:?} {usual:?}");
    assert_eq!(
        (dense.received_min_ns, dense.received_max_ns),
        (usual.received_min_ns, usual.received_max_ns)
    );
    assert_eq!(texts(&store).await, rows);
    kill(store).await;

    let store = setup.open().await;
    let sequence = store.engine.catalogue.state().sequence;
    assert_eq!(compacted(&store).await, dense);
    assert_eq!(store.engine.catalogue.state().sequence, sequence, "nothing is committed");
    // An older release writes a snapshot without the field.
    let added = vec![BlockMeta { is_dense: false, ..dense.clone() }];
    assert!(
        store.engine.catalogue.commit_when(&Change { added, ..Change::default() }, |_| true).await.unwrap()
    );
    assert_eq!(compacted(&store).await, dense);
    assert_eq!(setup.bucket.list("fake").await.unwrap().len(), 2, "the first block and the dense one");
    assert_eq!(texts(&store).await, rows);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_forced_compaction_deletes_the_objects_that_are_due() {
    let setup = setup();
    let store = setup.open().await;
    flush_block(&store, true).await;
    for (pause_ns, objects) in [(DAY_NS, 2), (setup.config.compactor.retention_delete_delay.ns(), 1)] {
        setup.clock.advance(pause_ns);
        store.compact().await.unwrap();
        assert_eq!(setup.bucket.list("fake").await.unwrap().len(), objects);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_block_stays_if_it_would_gain_little() {
    let setup = setup();
    let store = setup.open().await;
    flush_block(&store, false).await;
    let usual = only_block(&store);
    setup.clock.advance(DAY_NS);
    assert_eq!(compacted(&store).await, BlockMeta { is_dense: true, ..usual });
    assert_eq!(setup.bucket.list("fake").await.unwrap().len(), 1, "no other block was put");
}

/// A store with `count` full blocks of one day, which are due.
async fn with_full_blocks(has_metadata: bool, count: u64) -> (TestSetup, Store) {
    const ROWS: u64 = 1500;
    let mut setup = setup();
    setup.config.tuning.block_bytes = ByteSize(2 << 20);
    let store = setup.open().await;
    for block in 0..count {
        // The first rows of a block have the time of the last ones before it.
        flush_rows(&store, has_metadata, block * ROWS + 1..(block + 1) * ROWS + 1).await;
    }
    setup.clock.advance(DAY_NS);
    (setup, store)
}

async fn encode(store: &Store) -> usize {
    let mut failed = hashbrown::HashSet::new();
    store.engine.encode_old_blocks(crate::compact::CompactionMode::Forced, &mut failed).await.unwrap()
}

async fn has_dense_pages(store: &Store, meta: &BlockMeta) -> bool {
    store.engine.open_inputs(&[Arc::new(meta.clone())]).await.unwrap()[0].block.is_dense()
}

#[tokio::test(flavor = "multi_thread")]
async fn old_blocks_are_merged_if_the_encoding_pays_or_they_are_many() {
    for (has_metadata, count, replaced) in [(true, 2, 2), (false, 3, 0), (false, 4, 4)] {
        let (setup, store) = with_full_blocks(has_metadata, count).await;
        let rows = texts(&store).await;
        assert_eq!(encode(&store).await, replaced);
        assert_eq!(texts(&store).await, rows);
        if replaced > 0 {
            assert_eq!(has_dense_pages(&store, &only_block(&store)).await, has_metadata);
        }
        kill(store).await;

        // The next process could read none of these blocks, so it must not try.
        let store = setup.open().await;
        let mut failed = hashbrown::HashSet::new();
        for object in setup.bucket.list("fake").await.unwrap() {
            setup.bucket.delete(&object.name).await.unwrap();
        }
        let again = store.engine.encode_old_blocks(crate::compact::CompactionMode::Forced, &mut failed).await;
        assert_eq!((again.unwrap(), failed.len()), (0, 0));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_missing_block_does_not_hold_up_its_group() {
    let (setup, store) = with_full_blocks(true, 3).await;
    let missing = store.engine.catalogue.state().blocks(&Tenant::single(), TimeRange::ALL)[2].clone();
    setup.bucket.delete(&missing.name).await.unwrap();
    let mut failed = hashbrown::HashSet::new();
    let replaced = store.engine.encode_old_blocks(crate::compact::CompactionMode::Forced, &mut failed).await;
    assert_eq!((replaced.unwrap(), failed.len()), (2, 0), "it may return, so it is not given up");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_block_of_a_stored_size_survives_a_deletion_in_one_piece() {
    let mut setup = setup();
    setup.config.tuning.block_bytes = ByteSize(2 << 20);
    let store = setup.open().await;
    for block in 0..4 {
        let text =
            |n: i64| format!("{} {n:x} {}", if n == 5 { "secret" } else { "paid" }, "long ".repeat(400));
        let noise = |n: i64| xxhash_rust::xxh3::xxh3_128(&n.to_le_bytes());
        let line =
            |n: i64| (NOW_NS + n, format!("{} {:x} {:x} {:x}", text(n), noise(n), noise(!n), noise(n << 32)));
        let lines: Vec<_> = (block * 1000..(block + 1) * 1000).map(line).collect();
        push(&store, "a", &Vec::from_iter(lines.iter().map(|(ts_ns, text)| (*ts_ns, text.as_str())))).await;
        store.flush(None).await.unwrap();
    }
    setup.clock.advance(DAY_NS);
    assert!(compacted(&store).await.raw_bytes > 3 * setup.config.tuning.block_bytes.0);
    assert_eq!(store.delete(deletion("secret")).await.unwrap(), 1);
    assert_eq!(only_block(&store).rows, 3999);
}

#[tokio::test(flavor = "multi_thread")]
async fn deletions_and_merges_keep_the_encoding() {
    let setup = setup();
    let store = setup.open().await;
    flush_block(&store, true).await;
    setup.clock.advance(DAY_NS);
    let dense = compacted(&store).await;
    let mut rows = texts(&store).await;
    assert_eq!(store.delete(deletion("secret")).await.unwrap(), 1);
    rows.remove(5);
    let remaining = only_block(&store);
    assert!(remaining.is_dense && remaining.size_bytes < dense.size_bytes + 1000);
    push(&store, "a", &[(NOW_NS, "late")]).await;
    store.flush(None).await.unwrap();
    rows.insert(2, "late".to_owned());
    store.engine.compact(crate::compact::CompactionMode::Forced).await.unwrap();
    let merged = only_block(&store);
    assert!(merged.is_dense && merged.size_bytes < dense.size_bytes * 11 / 10, "{merged:?} {dense:?}");
    assert_eq!(texts(&store).await, rows);
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_with_equal_times_keep_their_order_beside_a_later_block() {
    let setup = setup();
    let store = setup.open().await;
    flush_block(&store, true).await;
    push(&store, "a", &[(NOW_NS, "late")]).await;
    store.flush(None).await.unwrap();
    let rows = texts(&store).await;
    setup.clock.advance(DAY_NS);
    let later = store.engine.catalogue.state().blocks(&Tenant::single(), TimeRange::ALL)[1].clone();
    let mut failed = hashbrown::HashSet::from_iter([later.name.clone()]);
    let replaced =
        store.engine.encode_old_blocks(crate::compact::CompactionMode::Background, &mut failed).await;
    assert_eq!((replaced.unwrap(), blocks(&store)), (1, 2), "the later block is skipped");
    assert_eq!(texts(&store).await, rows);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_setting_and_retention_leave_blocks_alone() {
    for (after_ns, retention_days, is_dense) in [(0, 30, false), (DAY_NS, 2, false), (DAY_NS, 3, true)] {
        let mut setup = setup();
        setup.config.compactor.dense_encoding_after = Period(after_ns);
        setup.config.compactor.retention_enabled = true;
        let limits = (setup.limits)(&Tenant::single());
        setup.limits =
            Limits { retention_period: Period(retention_days * DAY_NS), ..Limits::clone(&limits) }.fixed();
        let store = setup.open().await;
        flush_block(&store, true).await;
        setup.clock.advance(DAY_NS + SECOND_NS);
        assert_eq!(compacted(&store).await.is_dense, is_dense, "{after_ns} {retention_days}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_interrupted_rewrite_changes_no_rows() {
    for point in [SyncPoint::BlockPut, SyncPoint::Committed] {
        let setup = setup();
        let store = setup.open().await;
        flush_block(&store, true).await;
        let rows = texts(&store).await;
        setup.clock.advance(DAY_NS);
        assert!(kill_at(store.clone(), point, store.compact_now()).await);
        drop(store);
        let store = setup.open().await;
        assert!(compacted(&store).await.is_dense);
        assert_eq!(texts(&store).await, rows);
        assert_eq!(
            setup.bucket.list("fake").await.unwrap().len(),
            2,
            "a repeated rewrite gives the same object"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_block_is_tried_once() {
    let setup = setup();
    let store = setup.open().await;
    flush_block(&store, true).await;
    let usual = only_block(&store);
    let mut failed = hashbrown::HashSet::new();
    overwrite_with_zeros(&setup, &usual).await;
    setup.clock.advance(DAY_NS);
    let replaced = store.engine.encode_old_blocks(crate::compact::CompactionMode::Forced, &mut failed).await;
    assert_eq!((replaced.unwrap(), failed.contains(&usual.name)), (0, true));
    assert_eq!(only_block(&store), usual);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_background_work_rewrites_old_blocks() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    flush_block(&store, true).await;
    setup.clock.advance(DAY_NS);
    while !only_block(&store).is_dense {
        // The loop may have started after the clock was advanced.
        setup.clock.advance(setup.config.compactor.compaction_interval.ns());
        tokio::time::sleep(setup.config.tuning.tick.duration()).await;
    }
}
