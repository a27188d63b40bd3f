//! The process that writes a block stores its keys, and another one merges the indexes.

use super::*;
use crate::loaded_indexes::HOLD_NS;

/// A setup in which the block of each day is full. The background work only stores keys, and takes turns with a test in that.
fn full_blocks() -> TestSetup {
    let mut setup = TestSetup::new();
    setup.config.compactor.compaction_interval = Period(1000 * DAY_NS);
    setup.config.tuning.block_bytes = ByteSize(24_000);
    setup
}

/// Another process over the same bucket.
fn other_node(setup: &TestSetup) -> TestSetup {
    TestSetup { bucket: setup.bucket.clone(), clock: setup.clock.clone(), ..full_blocks() }
}

async fn store_due_keys(store: &Store) {
    store.engine.store_keys(CompactionMode::Background).await.unwrap();
}

async fn maintain(store: &Store) {
    store.engine.maintain_key_indexes(CompactionMode::Background).await.unwrap();
}

/// Number of blocks that a search opens for the id of `day`.
async fn opened(store: &Store, day: i64) -> u64 {
    let (rows, blocks) = cost(store, containing(&[&id(day, 2)], false)).await;
    assert_eq!(rows, 1);
    blocks
}

async fn delete_all_keys(setup: &TestSetup) {
    for name in objects(setup, "").await {
        setup.bucket.delete(&name).await.unwrap();
    }
}

/// Writes an index for each eight of `days`.
async fn write_indexes(store: &Store, days: std::ops::Range<i64>) {
    for start in days.step_by(8) {
        write(store, start..start + 8).await;
        store_due_keys(store).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_writer_stores_the_keys_of_eight_blocks_as_one_index() {
    let setup = full_blocks();
    let store = setup.open().await;
    write(&store, 0..7).await;
    store_due_keys(&store).await;
    assert_eq!(objects(&setup, "").await, [""; 0]);
    write(&store, 7..8).await;
    store_due_keys(&store).await;
    assert_eq!((objects(&setup, "").await.len(), opened(&store, 7).await), (3, 1));
    write_indexes(&store, 8..DAYS).await;
    assert_eq!((objects(&setup, ".manifest").await.len(), opened(&store, 20).await), (3, 1));
    check(&store, 0..DAYS).await;
    assert_eq!(check_apps(&store, 0..DAYS, DAYS).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_keys_of_a_writer_are_those_that_reading_the_blocks_gives() {
    let setup = full_blocks();
    let store = setup.open().await;
    // Both number the blocks from the oldest on.
    for day in (0..8).rev() {
        write(&store, day..day + 1).await;
    }
    store_due_keys(&store).await;
    let emitted = objects(&setup, "").await;
    kill(store).await;
    delete_all_keys(&setup).await;
    setup.open().await.compact_now().await.unwrap();
    // The names are hashes of the content.
    assert_eq!((objects(&setup, "").await, emitted.len()), (emitted, 3));
}

#[tokio::test(flavor = "multi_thread")]
async fn fewer_keys_are_stored_after_a_while_and_at_a_shutdown() {
    let setup = full_blocks();
    let store = setup.open().await;
    write_indexes(&store, 0..8).await;
    write(&store, 8..10).await;
    store_due_keys(&store).await;
    assert_eq!(opened(&store, 1).await, 3);
    setup.clock.advance(HOLD_NS);
    store_due_keys(&store).await;
    assert_eq!(opened(&store, 1).await, 1);
    write(&store, 10..12).await;
    store.shutdown().await;
    assert_eq!(opened(&setup.open().await, 1).await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn small_blocks_cost_no_objects_and_their_compaction_emits_keys() {
    let mut setup = full_blocks();
    setup.config.tuning.block_bytes = ByteSize(30_000);
    let store = setup.open().await;
    for day in [1, 2, 4, 5, 7, 8, 10, 11] {
        write(&store, day..day + 1).await;
    }
    store.engine.store_keys(CompactionMode::Forced).await.unwrap();
    assert_eq!(objects(&setup, "").await, [""; 0]);
    for day in [1, 2, 4, 5, 7, 8, 10, 11] {
        push(&store, "more", &[(NOW_NS - day * DAY_NS + 1000, &"x ".repeat(1500))]).await;
        store.flush(None).await.unwrap();
    }
    assert_eq!(store.engine.compact(CompactionMode::Forced).await.unwrap().outputs, 8);
    store_due_keys(&store).await;
    assert_eq!((objects(&setup, "").await.len(), opened(&store, 7).await), (3, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn blocks_whose_keys_were_lost_are_read_when_their_writer_has_had_its_time() {
    let setup = full_blocks();
    let store = setup.open().await;
    write_indexes(&store, 0..8).await;
    write(&store, 8..13).await;
    kill(store).await;
    let store = setup.open().await;
    for (wait_ns, blocks) in [(HOLD_NS, 6), (HOUR_NS, 1)] {
        setup.clock.advance(wait_ns);
        maintain(&store).await;
        assert_eq!(opened(&store, 1).await, blocks);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_wait_for_the_bucket_and_for_the_commit_of_their_block() {
    let setup = full_blocks();
    let store = setup.open().await;
    write_indexes(&store, 0..8).await;
    let block = store.engine.catalogue.state().all_blocks().next().unwrap().clone();
    let uncommitted =
        crate::block::BlockMeta { name: "fake/logs/day/1.block".to_owned(), ..(*block).clone() };
    let index = crate::loaded_indexes::BlockIndex::of_damaged(&uncommitted).unwrap();
    assert!(store.engine.key_indexes.pending.add(&uncommitted, index, u64::MAX, NOW_NS));
    write(&store, 8..10).await;
    setup.bucket.set_connection(bucket::Connection::Refuses);
    assert!(store.engine.store_keys(CompactionMode::Forced).await.is_err());
    setup.bucket.set_connection(bucket::Connection::Works);
    store.engine.store_keys(CompactionMode::Forced).await.unwrap();
    let mut indexed = 0;
    for name in objects(&setup, ".manifest").await {
        indexed +=
            index::keys::Manifest::decode(&setup.bucket.get(&name).await.unwrap()).unwrap().blocks.len();
    }
    assert_eq!(indexed, 10);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_merge_keeps_the_blocks_that_its_process_has_not_heard_of() {
    let setup = full_blocks();
    let writer = setup.open().await;
    let node = other_node(&setup);
    write_indexes(&writer, 0..8).await;
    let compactor = node.open().await;
    write_indexes(&writer, 8..DAYS).await;
    assert_eq!(opened(&writer, 20).await, 1);
    maintain(&compactor).await;
    assert_eq!((objects(&setup, ".manifest").await.len(), opened(&compactor, 20).await), (1, 1));
    check(&compactor, 0..DAYS).await;
    write_indexes(&writer, DAYS..DAYS + 8).await;
    compactor
        .engine
        .key_indexes
        .of(&Tenant::single())
        .is_busy
        .store(true, std::sync::atomic::Ordering::Relaxed);
    compactor.engine.merge_new_indexes().await.unwrap();
    assert_eq!((objects(&setup, ".manifest").await.len(), opened(&compactor, DAYS).await), (1, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_query_reads_the_manifests_of_its_range_and_follows_a_merge() {
    let setup = full_blocks();
    let writer = setup.open().await;
    let node = other_node(&setup);
    write_indexes(&writer, 0..DAYS).await;
    let querier = node.open().await;
    let recent =
        Selection { range: TimeRange::new(NOW_NS - 7 * DAY_NS, i64::MAX), ..containing(&[&id(3, 2)], false) };
    assert_eq!(cost(&querier, recent).await, (1, 1));
    assert_eq!(querier.engine.key_indexes.of(&Tenant::single()).loaded().len(), 1);
    maintain(&writer).await;
    assert_eq!((objects(&setup, ".manifest").await.len(), opened(&querier, 20).await), (1, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_index_costs_only_its_own_blocks() {
    let setup = full_blocks();
    let store = setup.open().await;
    write_indexes(&store, 0..8).await;
    let first_part = objects(&setup, ".keys").await.remove(0);
    write_indexes(&store, 8..DAYS).await;
    setup.bucket.delete(&first_part).await.unwrap();
    assert_eq!(opened(&store, 20).await, 9);
    store.compact_now().await.unwrap();
    assert_eq!(opened(&store, 20).await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_index_loses_its_removed_blocks_within_a_week_unless_it_expires() {
    // The newest rows expire after 30 days, or a day after the index would be written again.
    for (retention_days, indexed_blocks) in [(30, [8, 7, 7]), (6, [8, 8, 7])] {
        let mut setup = full_blocks();
        setup.limits =
            Limits { retention_period: Period(retention_days * DAY_NS), ..Limits::default() }.fixed();
        let store = setup.open().await;
        write_indexes(&store, 0..8).await;
        let block = store.engine.catalogue.state().all_blocks().next().unwrap().clone();
        assert!(store.engine.replace(&[block], Vec::new()).await.unwrap());
        for (wait_ns, expected) in [4 * DAY_NS, DAY_NS, 2 * DAY_NS].into_iter().zip(indexed_blocks) {
            setup.clock.advance(wait_ns);
            maintain(&store).await;
            let bytes = setup.bucket.get(&objects(&setup, ".manifest").await[0]).await.unwrap();
            assert_eq!(index::keys::Manifest::decode(&bytes).unwrap().blocks.len(), expected);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_index_of_a_tenant_that_was_large_only_between_two_rounds_is_deleted() {
    let setup = full_blocks();
    let writer = setup.open().await;
    let node = other_node(&setup);
    let compactor = node.open().await;
    maintain(&compactor).await;
    write_indexes(&writer, 0..8).await;
    let blocks: Vec<_> = writer.engine.catalogue.state().all_blocks().cloned().collect();
    assert!(writer.engine.replace(&blocks, Vec::new()).await.unwrap());
    compactor.engine.catalogue.refresh().await.unwrap();
    for (wait_ns, left) in [(DAY_NS, 2), (HOUR_NS, 0)] {
        setup.clock.advance(wait_ns);
        maintain(&compactor).await;
        assert_eq!(objects(&setup, "").await.len(), left);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn without_a_delay_replaced_parts_are_deleted_at_once_and_other_nodes_list_again() {
    let mut setup = full_blocks();
    setup.config.compactor.retention_delete_delay = Period(0);
    let writer = setup.open().await;
    let node = other_node(&setup);
    write_indexes(&writer, 0..DAYS).await;
    let querier = node.open().await;
    // This reads the manifests, and no part.
    assert_eq!(check_apps(&querier, 0..DAYS, DAYS).await, 0);
    maintain(&writer).await;
    assert_eq!((objects(&setup, "").await.len(), opened(&writer, 20).await), (3, 1));
    assert_eq!([opened(&querier, 20).await, opened(&querier, 20).await], [DAYS as u64, 1]);
}
