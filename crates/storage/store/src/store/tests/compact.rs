//! Compaction changes no rows, even if it is interrupted.

use super::*;
use crate::catalogue::Change;
use crate::compact::{CompactionMode, CompactionStats};
use crate::sync_points::SyncPoint;
use base::unit::{DAY_NS, HOUR_NS};

/// Time at which every object in the bucket counts as old. The bucket uses the clock of the system.
fn far_ns() -> i64 {
    Clock::System.now_ns() + 10 * DAY_NS
}

async fn objects(setup: &TestSetup) -> usize {
    setup.bucket.list("fake").await.unwrap().len()
}

/// Store with `count` blocks of one row each, alternately for the streams `a` and `b`.
async fn with_blocks(setup: &TestSetup, count: i64) -> Store {
    let store = setup.open().await;
    for number in 0..count {
        let app = if number % 2 == 0 { "a" } else { "b" };
        push(&store, app, &[(number, format!("row {number}").as_str())]).await;
        store.flush(None).await.unwrap();
    }
    store
}

#[tokio::test(flavor = "multi_thread")]
async fn small_blocks_are_merged_and_their_objects_deleted() {
    let setup = TestSetup::new();
    let store = with_blocks(&setup, 40).await;
    let before = texts(&store).await;
    assert_eq!((blocks(&store), objects(&setup).await, before.len()), (40, 40, 40));
    let done = store.compact_now().await.unwrap();
    assert_eq!(done.duplicates, 0);
    assert_eq!((blocks(&store), texts(&store).await), (1, before.clone()));
    assert_eq!(objects(&setup).await, 42, "objects stay for questions under way");
    assert_eq!(store.compact_now().await.unwrap(), CompactionStats::default(), "nothing is left to do");
    store.retain(NOW_NS).await.unwrap();
    assert_eq!(objects(&setup).await, 42);
    store.retain(NOW_NS + HOUR_NS).await.unwrap();
    assert_eq!(objects(&setup).await, 1);
    assert_eq!(texts(&store).await, before);
    kill(store).await;
    assert_eq!(texts(&setup.open().await).await, before);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_block_that_the_bucket_refuses_to_read_delays_no_other() {
    let mut setup = TestSetup::new();
    setup.bucket = Bucket::open(&setup.config, &Registry::default()).unwrap();
    kill(with_blocks(&setup, 6).await).await;
    let store = setup.open().await;
    let first = store.engine.catalogue.state().blocks(&Tenant::single(), model::TimeRange::ALL)[0].clone();
    let path = setup.bucket.local_directory().unwrap().join(&first.name);
    let aside = setup.dir.path().join("aside");
    // A link to itself can neither be read nor counts as missing.
    std::fs::rename(&path, &aside).unwrap();
    std::os::unix::fs::symlink(&path, &path).unwrap();
    store.engine.compact(CompactionMode::Forced).await.unwrap();
    assert_eq!(blocks(&store), 2);

    std::fs::rename(&aside, &path).unwrap();
    store.engine.compact(CompactionMode::Forced).await.unwrap();
    assert_eq!((blocks(&store), texts(&store).await.len()), (1, 6), "the next round tries it again");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_missing_block_is_compacted_when_it_returns() {
    let setup = TestSetup::new();
    kill(with_blocks(&setup, 6).await).await;
    let store = setup.open().await;
    let first = store.engine.catalogue.state().blocks(&Tenant::single(), model::TimeRange::ALL)[0].clone();
    let bytes = setup.bucket.get(&first.name).await.unwrap();
    setup.bucket.delete(&first.name).await.unwrap();
    store.engine.compact(CompactionMode::Forced).await.unwrap();
    store.engine.check_lost_blocks().await.unwrap();
    assert_eq!((blocks(&store), store.engine.lost_blocks.findings.lock().lost.len()), (2, 1));

    setup.bucket.put(&first.name, bytes).await.unwrap();
    store.engine.compact(CompactionMode::Forced).await.unwrap();
    assert_eq!((blocks(&store), texts(&store).await.len()), (1, 6));
}

#[tokio::test(flavor = "multi_thread")]
async fn merged_rows_with_equal_time_keep_their_order() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    for (at, text) in (2..).zip(["one", "two", "three", "two", "four", "one"]) {
        // The row with its own time makes each block different.
        push(&store, "a", &[(1, text), (at, "-")]).await;
        store.flush(None).await.unwrap();
    }
    let done = store.compact_now().await.unwrap();
    assert_eq!(done, CompactionStats { merges: 1, inputs: 6, outputs: 1, duplicates: 2 });
    push(&store, "a", &[(1, "five"), (1, "three")]).await;
    let expected = "one two three four five - - - - - -";
    assert_eq!(texts(&store).await.join(" "), expected);
    store.flush(None).await.unwrap();
    store.compact_now().await.unwrap();
    assert_eq!((blocks(&store), texts(&store).await.join(" ")), (1, expected.to_owned()));
    store.rebuild_catalogue().await.unwrap();
    assert_eq!(texts(&store).await.join(" "), expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_block_with_only_duplicates_is_removed() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    push(&store, "a", &[(1, "one"), (2, "two")]).await;
    store.flush(None).await.unwrap();
    push(&store, "a", &[(2, "two")]).await;
    store.flush(None).await.unwrap();
    store.compact_now().await.unwrap();
    assert_eq!((blocks(&store), texts(&store).await.join(" ")), (1, "one two".to_owned()));
    store.retain(far_ns()).await.unwrap();
    assert_eq!(objects(&setup).await, 1);
    kill(store).await;
    assert_eq!(texts(&setup.open().await).await.join(" "), "one two");
}

#[tokio::test(flavor = "multi_thread")]
async fn queries_return_each_row_once_during_a_merge() {
    let setup = TestSetup::new();
    let store = with_blocks(&setup, 60).await;
    let before = texts(&store).await;
    let merging = store.clone();
    let merge = tokio::spawn(async move { merging.compact_now().await });
    let mut queries = 0;
    while !merge.is_finished() || queries == 0 {
        assert_eq!(texts(&store).await, before);
        queries += 1;
    }
    assert!(merge.await.unwrap().unwrap().merges > 0);
    // A query that started before the merge still reads the old blocks.
    let metas = store.engine.catalogue.state();
    assert_eq!(metas.all_blocks().count(), 1);
}

/// Runs `work` up to `point` and kills the store there. Returns false if `work` ended without reaching the
/// point.
pub(super) async fn kill_at<T>(store: Store, point: SyncPoint, work: impl Future<Output = T>) -> bool {
    store.engine.sync_points.stop_at(Some(point));
    let reached = tokio::select! {
        () = store.engine.sync_points.wait_reached() => true,
        _ = work => false,
    };
    kill(store).await;
    reached
}

#[tokio::test(flavor = "multi_thread")]
async fn a_crash_at_any_step_of_a_merge_changes_no_rows() {
    for point in [SyncPoint::BlockPut, SyncPoint::Committed, SyncPoint::ObjectDeleted] {
        let setup = TestSetup::new();
        let store = with_blocks(&setup, 8).await;
        let before = texts(&store).await;
        let engine = store.engine.clone();
        let reached = kill_at(store, point, async move {
            engine.compact(CompactionMode::Forced).await.unwrap();
            engine.delete_removed(NOW_NS + HOUR_NS).await.unwrap();
        });
        assert!(reached.await, "{point:?}");
        let store = setup.open().await;
        assert_eq!(texts(&store).await, before, "{point:?}");
        assert_eq!(blocks(&store), if point == SyncPoint::BlockPut { 8 } else { 1 }, "{point:?}");
        // The next compaction finishes the interrupted one.
        store.compact_now().await.unwrap();
        store.retain(NOW_NS + HOUR_NS).await.unwrap();
        assert_eq!((texts(&store).await, objects(&setup).await), (before, 1), "{point:?}");
        assert_eq!(store.engine.catalogue.state().tombstones().count(), 0, "{point:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_one_of_two_concurrent_merges_is_committed() {
    let here = TestSetup::new();
    let mut there = TestSetup::new();
    there.bucket = here.bucket.clone();
    let first = with_blocks(&here, 12).await;
    let second = there.open().await;
    let before = texts(&first).await;
    let (a, b) = tokio::join!(first.compact_now(), second.compact_now());
    a.unwrap();
    b.unwrap();
    for store in [&first, &second] {
        store.engine.catalogue.refresh().await.unwrap();
        assert_eq!((blocks(store), texts(store).await), (1, before.clone()));
    }
    first.retain(NOW_NS + HOUR_NS).await.unwrap();
    assert_eq!((texts(&second).await, objects(&here).await), (before, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_merge_is_not_committed_if_an_input_was_removed() {
    let setup = TestSetup::new();
    let store = with_blocks(&setup, 6).await;
    store.engine.sync_points.stop_at(Some(SyncPoint::BlockPut));
    let merging = store.clone();
    let merge = tokio::spawn(async move { merging.compact_now().await });
    store.engine.sync_points.wait_reached().await;
    // Removes one of the inputs during the merge.
    let state = store.engine.catalogue.state();
    let input = state.all_blocks().next().unwrap();
    let removed =
        crate::catalogue::Tombstone { tenant: input.tenant.clone(), name: input.name.clone(), at_ns: NOW_NS };
    let change = crate::catalogue::Change { removed: vec![removed], ..Default::default() };
    store.engine.catalogue.commit(&change).await.unwrap();
    merge.abort();
    let inputs: Vec<_> = state.all_blocks().cloned().collect();
    let outputs =
        vec![crate::block::BlockMeta { name: "fake/logs/d/x.block".to_owned(), ..(**input).clone() }];
    assert!(!store.engine.replace(&inputs, outputs).await.unwrap());
    assert_eq!(blocks(&store), 5);
}

#[tokio::test(flavor = "multi_thread")]
async fn orphaned_objects_are_deleted_after_a_day() {
    let setup = TestSetup::new();
    let store = with_blocks(&setup, 4).await;
    let before = texts(&store).await;
    let engine = store.engine.clone();
    assert!(
        kill_at(store, SyncPoint::BlockPut, async move { engine.compact(CompactionMode::Forced).await })
            .await
    );
    let store = setup.open().await;
    assert_eq!(objects(&setup).await, 5);
    let now_ns = Clock::System.now_ns();
    assert_eq!(store.engine.mark_orphans(now_ns + 23 * HOUR_NS).await.unwrap(), 0, "somebody may commit it");
    assert_eq!(store.engine.mark_orphans(far_ns()).await.unwrap(), 1);
    assert_eq!(store.engine.mark_orphans(far_ns()).await.unwrap(), 0);
    assert_eq!(store.retain(far_ns()).await.unwrap().deleted, 0, "condemned just now");
    assert_eq!(store.retain(far_ns() + HOUR_NS).await.unwrap().deleted, 1);
    assert_eq!((objects(&setup).await, texts(&store).await), (4, before));
}

#[tokio::test(flavor = "multi_thread")]
async fn temporary_files_of_killed_puts_are_removed_after_a_day() {
    let mut setup = TestSetup::new();
    let blocks = setup.dir.path().join("blocks");
    setup.config.common.storage.filesystem.chunks_directory = blocks.display().to_string();
    setup.bucket = Bucket::open(&setup.config, &Registry::default()).unwrap();
    let store = setup.open().await;
    let [old, new] = ["old.block#1", "new.block#1"].map(|name| blocks.join(name));
    for (path, age_days) in [(&old, 2), (&new, 0)] {
        let file = std::fs::File::create(path).unwrap();
        let age = std::time::Duration::from_secs(age_days * 86_400);
        file.set_modified(std::time::SystemTime::now() - age).unwrap();
    }
    store.engine.mark_orphans(Clock::System.now_ns()).await.unwrap();
    assert!(!old.exists() && new.exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_flushed_block_with_a_tombstone_gets_another_name() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    push(&store, "a", &[(1, "one")]).await;
    store.engine.sync_points.stop_at(Some(SyncPoint::BlockPut));
    let tenant = store.engine.tenant(&Tenant::single());
    tokio::select! {
        _ = store.engine.flush(&tenant, FlushReason::Forced) => panic!("the flush went past"),
        () = store.engine.sync_points.wait_reached() => {}
    }
    assert_eq!(store.engine.mark_orphans(far_ns()).await.unwrap(), 1);
    // The same rows give a block with the same name, which has a tombstone and must not be committed.
    store.engine.sync_points.stop_at(None);
    store.flush(None).await.unwrap();
    assert_eq!(objects(&setup).await, 2);
    store.retain(far_ns() + HOUR_NS).await.unwrap();
    assert_eq!((blocks(&store), objects(&setup).await, memory_rows(&store)), (1, 1, 0));
    assert_eq!(texts(&store).await.join(" "), "one");
}

/// Lets the objects that no entry lists become orphans, and deletes them.
async fn delete_orphans(store: &Store) {
    assert_eq!(store.engine.mark_orphans(far_ns()).await.unwrap(), 1);
    assert_eq!(store.retain(far_ns() + HOUR_NS).await.unwrap().deleted, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_flushed_block_that_was_deleted_since_its_put_is_not_committed() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    push(&store, "a", &[(1, "one")]).await;
    let engine = &store.engine;
    let tenant = Tenant::single();
    let (head, _) = engine.tenant(&tenant).freeze(&engine.head_budget, None).await;
    let added = engine.write_blocks(&tenant, &head).await.unwrap().0;
    let change = Arc::new(Change { added, ..Change::default() });
    delete_orphans(&store).await;
    assert!(!engine.commit_flushed_blocks(&change).await.unwrap());

    engine.write_blocks(&tenant, &head).await.unwrap();
    assert!(engine.commit_flushed_blocks(&change).await.unwrap());
    assert_eq!((blocks(&store), objects(&setup).await), (1, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_flush_that_is_a_day_late_finds_out_by_itself_that_its_block_was_deleted() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    push(&store, "a", &[(1, "one")]).await;
    let engine = &store.engine;
    let tenant = Tenant::single();
    let (head, _) = engine.tenant(&tenant).freeze(&engine.head_budget, None).await;
    let mut added = engine.write_blocks(&tenant, &head).await.unwrap().0;
    added[0].received_max_ns -= DAY_NS;
    // A node that was cut off for so long may never see the entry of the deletion.
    setup.bucket.delete(&added[0].name).await.unwrap();
    let change = Arc::new(Change { added, ..Change::default() });
    assert!(!engine.commit_flushed_blocks(&change).await.unwrap());
    assert_eq!(blocks(&store), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rewritten_block_whose_name_is_being_deleted_is_committed_under_another() {
    let setup = TestSetup::new();
    let store = with_blocks(&setup, 4).await;
    let engine = &store.engine;
    let before = texts(&store).await;
    let inputs: Vec<_> = engine.catalogue.state().all_blocks().cloned().collect();
    let merge = async || {
        let cursors = engine.open_inputs(&inputs).await.unwrap();
        engine.write_remaining(cursors, None, CompactionMode::Forced).await.map(|output| output.metas)
    };
    let orphan = merge().await.unwrap().remove(0);
    assert_eq!(engine.mark_orphans(far_ns()).await.unwrap(), 1);
    let outputs = merge().await.unwrap();
    assert_ne!(outputs[0].name, orphan.name);
    assert!(engine.replace(&inputs, outputs).await.unwrap());

    assert_eq!(store.retain(far_ns() + HOUR_NS).await.unwrap().deleted, 5, "the orphan and the inputs");
    assert_eq!(objects(&setup).await, 1);
    assert_eq!((blocks(&store), texts(&store).await), (1, before));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_compacted_block_that_was_deleted_since_its_put_replaces_nothing() {
    let setup = TestSetup::new();
    let store = with_blocks(&setup, 4).await;
    let engine = &store.engine;
    let before = texts(&store).await;
    let inputs: Vec<_> = engine.catalogue.state().all_blocks().cloned().collect();
    let cursors = engine.open_inputs(&inputs).await.unwrap();
    let outputs = engine.write_merged(cursors, CompactionMode::Forced).await.unwrap().metas;
    delete_orphans(&store).await;
    assert!(!engine.replace(&inputs, outputs).await.unwrap());
    assert_eq!((blocks(&store), texts(&store).await), (4, before));
}

#[tokio::test(flavor = "multi_thread")]
async fn unreadable_blocks_are_left_out_of_merges() {
    let setup = TestSetup::new();
    let store = with_blocks(&setup, 6).await;
    let state = store.engine.catalogue.state();
    let names: Vec<String> = state.all_blocks().map(|meta| meta.name.clone()).collect();
    setup.bucket.delete(&names[2]).await.unwrap();
    kill(store).await;
    let store = setup.open().await;
    store.compact_now().await.unwrap();
    let left: Vec<String> =
        store.engine.catalogue.state().all_blocks().map(|meta| meta.name.clone()).collect();
    assert_eq!(left.len(), 2, "{left:?}");
    assert!(left.contains(&names[2]));
    let partial = model::PartialResponse::default();
    let query = Selection { completeness: partial.completeness(), ..selection(Direction::Forward) };
    assert_eq!((rows_of(&runs(&store, query).await).len(), partial.reasons().len()), (5, 1));
}

/// The memory of a compaction depends on the number of pages that are read at once, not on the number of
/// rows.
#[tokio::test(flavor = "multi_thread")]
async fn memory_is_bounded_by_pages_not_by_rows() {
    let mut setup = TestSetup::new();
    setup.config.tuning.block_bytes = ByteSize(8 << 20);
    let store = setup.open().await;
    let text = |number: i64| {
        let mut state = number as u64 + 1;
        let noise = (0..8000).map(|_| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            char::from(b'a' + (state >> 60) as u8)
        });
        noise.collect::<String>()
    };
    for round in 0..16i64 {
        let texts: Vec<String> = (0..240).map(|at| text(round * 240 + at)).collect();
        let rows: Vec<(i64, &str)> =
            texts.iter().enumerate().map(|(at, text)| (at as i64 * 16 + round, text.as_str())).collect();
        for app in ["a", "b"] {
            push(&store, app, &rows[..rows.len() / 2]).await;
            push(&store, app, &rows[rows.len() / 2..]).await;
        }
        store.flush(None).await.unwrap();
    }
    let raw_bytes: u64 = store.engine.catalogue.state().all_blocks().map(|meta| meta.raw_bytes).sum();
    let before = rows_of(&runs(&store, selection(Direction::Forward)).await);
    let done = store.compact_now().await.unwrap();
    assert!(done.outputs < done.inputs, "{done:?}");
    let peak_bytes = store.engine.compaction_memory.peak_bytes();
    let inputs_max = (32 << 20) / (4 << 20) + 1;
    assert!(raw_bytes > 56 << 20);
    assert!(peak_bytes < inputs_max * 3 * (4 << 20) && peak_bytes < raw_bytes, "{peak_bytes} of {raw_bytes}");
    assert_eq!(store.engine.compaction_memory.used_bytes(), 0);
    assert!(rows_of(&runs(&store, selection(Direction::Forward)).await) == before);
}

/// One request in five fails, half of these after they took effect.
#[tokio::test(flavor = "multi_thread")]
async fn merges_survive_random_bucket_failures() {
    for seed in 1..4 {
        let mut setup = TestSetup::new();
        let faults = FaultInjectionConfig { fail_percent: 20, seed, ..Default::default() };
        setup.bucket = Bucket::faulty_memory(&faults, 1);
        let mut store = setup.open().await;
        for number in 0..10 {
            push(&store, "a", &[(number, format!("row {number:02}").as_str()), (7, "same")]).await;
            store.flush(None).await.unwrap();
            // These calls may fail, but must not lose or duplicate rows.
            let _ = store.compact_now().await;
            let _ = store.retain(NOW_NS + HOUR_NS).await;
            if number % 4 == 3 {
                kill(store).await;
                store = setup.open().await;
            }
        }
        let found = loop {
            let results: Vec<Result<Run>> = store.select(selection(Direction::Forward)).collect().await;
            let whole: Result<Vec<Run>> = results.into_iter().collect();
            match whole {
                Ok(runs) => break rows_of(&runs),
                Err(error) => assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}"),
            }
        };
        let found: Vec<_> = found.into_iter().map(|row| row.2.trim_end_matches("{}").to_owned()).collect();
        let mut expected: Vec<String> = (0..10).map(|number| format!("row {number:02}")).collect();
        expected.insert(7, "same".to_owned());
        assert_eq!(found, expected, "seed {seed}");
        assert!(blocks(&store) < 8, "seed {seed}: {} blocks", blocks(&store));
    }
}
