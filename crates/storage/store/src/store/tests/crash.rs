//! Killed processes and failing buckets neither lose nor duplicate rows.

use super::*;
use crate::sync_points::SyncPoint;
use model::{LogCopy, LogName};

const SYNC_POINTS: [SyncPoint; 4] =
    [SyncPoint::HeadFrozen, SyncPoint::BlockPut, SyncPoint::Committed, SyncPoint::HeadDropped];

/// Flushes up to `point` and kills the store there.
async fn crash_at(store: Store, point: SyncPoint) {
    store.engine.sync_points.stop_at(Some(point));
    let flushing = store.clone();
    let flush = tokio::spawn(async move { flushing.flush(None).await });
    store.engine.sync_points.wait_reached().await;
    flush.abort();
    let _ = flush.await;
    kill(store).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_crash_at_any_step_of_a_flush_neither_loses_nor_duplicates_rows() {
    for point in SYNC_POINTS {
        let setup = TestSetup::new();
        let store = setup.open().await;
        push(&store, "a", &[(1, "one"), (3, "three")]).await;
        push(&store, "b", &[(1, "eins")]).await;
        crash_at(store, point).await;
        let store = setup.open().await;
        assert_eq!(texts(&store).await, ["one", "three", "eins"], "{point:?}");
        let is_committed = matches!(point, SyncPoint::Committed | SyncPoint::HeadDropped);
        // Without a catalogue, the store rebuilds one from the blocks in the bucket. So it includes a block
        // that was not committed.
        assert_eq!(blocks(&store), usize::from(point != SyncPoint::HeadFrozen), "{point:?}");
        let replayed = if is_committed { 0 } else { 3 };
        assert_eq!(memory_rows(&store), replayed, "{point:?}: what the catalogue covers is not replayed");
        push(&store, "a", &[(2, "two"), (1, "one")]).await;
        store.flush(None).await.unwrap();
        assert_eq!(texts(&store).await, ["one", "two", "three", "eins"], "{point:?}");
        kill(store).await;
        assert_eq!(texts(&setup.open().await).await, ["one", "two", "three", "eins"], "{point:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cancelled_flush_is_finished_by_the_next_one() {
    for point in SYNC_POINTS {
        let setup = TestSetup::new();
        let store = setup.open().await;
        push(&store, "a", &[(1, "one")]).await;
        store.engine.sync_points.stop_at(Some(point));
        let tenant = store.engine.tenant(&Tenant::single());
        tokio::select! {
            _ = store.engine.flush(&tenant, FlushReason::Forced) => panic!("the flush went past {point:?}"),
            () = store.engine.sync_points.wait_reached() => {}
        }
        store.engine.sync_points.stop_at(None);
        push(&store, "a", &[(2, "two")]).await;
        assert_eq!(texts(&store).await, ["one", "two"], "{point:?}");
        store.flush(None).await.unwrap();
        assert_eq!((blocks(&store), memory_rows(&store)), (2, 0), "{point:?}");
        assert_eq!(texts(&store).await, ["one", "two"], "{point:?}");
        assert!(store.engine.wal.usage().bytes < 100, "{point:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn checkpoints_of_an_old_log_do_not_apply_to_a_new_one() {
    let mut setup = TestSetup::new();
    let store = setup.open().await;
    for ts_ns in 0..10 {
        push(&store, "a", &[(ts_ns, "old")]).await;
    }
    store.flush(None).await.unwrap();
    kill(store).await;
    // The disk with the WAL is replaced, the bucket is kept.
    setup.dir = tempfile::tempdir().unwrap();
    setup.config.common.path_prefix = setup.dir.path().display().to_string();
    let store = setup.open().await;
    push(&store, "a", &[(100, "new")]).await;
    kill(store).await;
    assert_eq!(texts(&setup.open().await).await.len(), 11);
}

#[tokio::test(flavor = "multi_thread")]
async fn two_stores_with_one_bucket_share_their_blocks() {
    let here = TestSetup::new();
    let mut there = TestSetup::new();
    there.bucket = here.bucket.clone();
    let first = here.open().await;
    let second = there.open().await;
    for ts_ns in 0..20 {
        push(&first, "a", &[(ts_ns, "here")]).await;
        push(&second, "a", &[(ts_ns, "there"), (ts_ns, "here")]).await;
        let (a, b) = tokio::join!(first.flush(None), second.flush(None));
        a.unwrap();
        b.unwrap();
    }
    for store in [&first, &second] {
        store.engine.catalogue.refresh().await.unwrap();
        assert_eq!(blocks(store), 40);
        assert_eq!(texts(store).await.len(), 40);
    }
}

/// One request in three fails, half of these after they took effect.
#[tokio::test(flavor = "multi_thread")]
async fn random_bucket_failures_lose_no_rows() {
    for seed in 1..4 {
        let mut setup = TestSetup::new();
        let faults = FaultInjectionConfig { fail_percent: 33, seed, ..Default::default() };
        setup.bucket = Bucket::faulty_memory(&faults, 1);
        let mut store = setup.open().await;
        let mut expected = Vec::new();
        for number in 0..12 {
            let text = format!("row {number:02}");
            push(&store, "a", &[(number, text.as_str())]).await;
            expected.push(text);
            if number % 3 == 0 {
                store.flush(None).await.unwrap();
            }
            if number % 5 == 4 {
                kill(store).await;
                store = setup.open().await;
            }
        }
        let found = loop {
            let results: Vec<Result<Run>> = store.select(selection(Direction::Forward)).collect().await;
            let whole: Result<Vec<Run>> = results.into_iter().collect();
            if let Ok(runs) = whole {
                break rows_of(&runs);
            }
        };
        let texts: Vec<_> = found.into_iter().map(|row| row.2.trim_end_matches("{}").to_owned()).collect();
        assert_eq!(texts, expected);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_log_with_a_new_name_retires_the_old_one() {
    let setup = TestSetup::new();
    let open = async || {
        let store = Store::open(Signal::Line, setup.shared().with_copies(true)).await.unwrap();
        store.started().await.unwrap();
        store
    };
    let store = open().await;
    let name = store.engine.catalogue.writer();
    push(&store, "a", &[(1, "one")]).await;
    store.flush(None).await.unwrap();
    kill(store).await;
    let store = open().await;
    assert_ne!(store.engine.catalogue.writer(), name);
    let retired = async {
        while !store
            .engine
            .catalogue
            .state()
            .taken()
            .any(|taken| *taken.writer == *name && taken.is_retirement())
        {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(10), retired).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_store_without_other_nodes_writes_their_copies_although_the_bucket_fails() {
    for seed in 1..8 {
        let mut setup = TestSetup::new();
        let store = setup.open().await;
        let batch = batch("a", &[(1, "one")]).bytes().clone();
        let copy = LogCopy { log: LogName(7), segment: 1, sequence: 0, batch };
        store.add_copy(copy.encode()).await.unwrap();
        store.shutdown().await;
        let faults = FaultInjectionConfig { fail_percent: 50, seed, ..Default::default() };
        setup.bucket = Bucket::faulty_memory(&faults, 1);
        let store = setup.open().await;
        assert_eq!((blocks(&store), store.logs().copied), (1, Vec::new()), "seed {seed}");
    }
}

/// Several clients push while heads are flushed all the time. Then the process is killed.
#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn rows_acknowledged_under_load_survive_repeated_kills() {
    let mut setup = TestSetup::new();
    setup.config.trefoil.flush_bytes = ByteSize(20_000);
    setup.config.tuning.wal_segment = ByteSize(20_000);
    let mut expected = 0;
    for round in 0..5i64 {
        let store = setup.open().await;
        let writers = (0..4i64).map(|writer| {
            let store = store.clone();
            tokio::spawn(async move {
                for number in 0..50i64 {
                    let ts_ns = round * 1_000_000 + writer * 1000 + number * 7 % 50;
                    let text = format!("row {round} {writer} {number} {}", "x".repeat(100));
                    push(&store, "a", &[(ts_ns, text.as_str())]).await;
                }
            })
        });
        futures_util::future::try_join_all(writers.collect::<Vec<_>>()).await.unwrap();
        expected += 200;
        assert_eq!(texts(&store).await.len(), expected);
        kill(store).await;
    }
    let store = setup.open().await;
    let mut found = texts(&store).await;
    assert_eq!(found.len(), expected);
    found.sort();
    found.dedup();
    assert_eq!(found.len(), expected);
    assert!(blocks(&store) > 3);
}
