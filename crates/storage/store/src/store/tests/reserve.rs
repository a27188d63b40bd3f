//! The reserve on the disk of the blocks. Its space is made up, because the bucket of these tests is in memory.

use super::*;
use base::disk::DiskSpace;
use base::unit::DAY_NS;

/// The margin of a disk of 64 MiB.
const MARGIN_BYTES: u64 = 1 << 20;

fn set_free(shared: &SharedResources, free_bytes: u64) {
    shared.block_disk.set_space(Some(DiskSpace { free_bytes, total_bytes: 64 << 20 }));
}

#[tokio::test(flavor = "multi_thread")]
async fn pushes_are_rejected_while_the_acknowledged_rows_still_fit() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    set_free(&store.engine, MARGIN_BYTES + 1_000_000);
    let text = "x".repeat(100_000);
    let mut accepted = 0;
    let error = loop {
        match store.append(batch("a", &[(accepted, &format!("{accepted}{text}"))])).await {
            Ok(_) => accepted += 1,
            Err(error) => break error,
        }
        assert!(accepted <= 10, "the rows in memory count");
    };
    assert!(accepted > 0);
    assert_eq!(error.kind(), ErrorKind::Unavailable);
    assert!(error.to_string().starts_with("the disk of the server is full"), "{error}");

    store.flush(None).await.unwrap();
    assert_eq!(texts(&store).await.len() as i64, accepted);
    for (free_bytes, is_full) in [(MARGIN_BYTES + 50_000, true), (32 << 20, false)] {
        set_free(&store.engine, free_bytes);
        assert_eq!(store.engine.is_disk_full(), is_full);
    }
    push(&store, "a", &[(accepted, &text)]).await;
    kill(store).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_notification_log_may_use_half_of_the_margin() {
    use model::OwnStream::{AlertHistory, SentNotifications};
    let setup = TestSetup::new();
    let store = setup.open().await;
    for (free_bytes, is_stored) in [(MARGIN_BYTES * 3 / 4, true), (MARGIN_BYTES / 2, false)] {
        set_free(&store.engine, free_bytes);
        for (stream, is_stored) in [(SentNotifications, is_stored), (AlertHistory, false)] {
            let written = stream.write(&store, &Tenant::single(), &[(NOW_NS, "{}".to_owned())], NOW_NS).await;
            assert_eq!(written.is_ok(), is_stored, "{stream:?} with {free_bytes} free bytes");
        }
    }
    kill(store).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replay_on_a_full_disk_does_not_wait_for_a_flush() {
    let mut setup = TestSetup::new();
    let store = setup.open().await;
    for ts_ns in 0..20 {
        push(&store, "a", &[(ts_ns, &"x".repeat(1000))]).await;
    }
    kill(store).await;

    setup.config.trefoil.flush_bytes = ByteSize(1000);
    let shared = setup.shared();
    set_free(&shared, 0);
    let store = Store::open(Signal::Line, shared).await.unwrap();
    store.started().await.unwrap();
    assert!(blocks(&store) <= 1, "only the flush after the replay");
    assert_eq!(texts(&store).await.len(), 20);
    kill(store).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_full_disk_hastens_retention_but_never_enables_it() {
    for (is_enabled, free_bytes, remaining) in [(false, 0, 2), (true, 32 << 20, 2), (true, 0, 1)] {
        let mut setup = TestSetup::new();
        setup.config.compactor.retention_enabled = is_enabled;
        setup.limits = Limits { retention_period: Period(7 * DAY_NS), ..Limits::default() }.fixed();
        let store = setup.open().await;
        for age_days in [1, 30] {
            push(&store, "a", &[(NOW_NS - age_days * DAY_NS, "row")]).await;
            store.flush(None).await.unwrap();
        }
        set_free(&store.engine, free_bytes);
        Store::make_room(&[&store]).await.unwrap();
        setup.clock.advance(61 * SECOND_NS);
        Store::make_room(&[&store]).await.unwrap();
        let objects = setup.bucket.list("").await.unwrap();
        let stored = objects.iter().filter(|object| object.name.contains(".block")).count();
        assert_eq!((blocks(&store), stored), (remaining, remaining), "{is_enabled} {free_bytes}");
        kill(store).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn removed_blocks_are_deleted_soon_also_if_the_first_ones_end_the_shortage() {
    let mut setup = TestSetup::new();
    setup.config.compactor.retention_enabled = true;
    setup.limits = Limits { retention_period: Period(7 * DAY_NS), ..Limits::default() }.fixed();
    let store = setup.open().await;
    push(&store, "a", &[(NOW_NS - 30 * DAY_NS, "row")]).await;
    store.flush(None).await.unwrap();
    for free_bytes in [MARGIN_BYTES * 3 / 2, 32 << 20] {
        set_free(&store.engine, free_bytes);
        Store::make_room(&[&store]).await.unwrap();
        setup.clock.advance(61 * SECOND_NS);
    }
    assert!(!setup.bucket.list("").await.unwrap().iter().any(|object| object.name.contains(".block")));
    kill(store).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn compaction_leaves_the_reserve_free() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    for ts_ns in 0..4 {
        push(&store, "a", &[(NOW_NS + ts_ns, "row")]).await;
        store.flush(None).await.unwrap();
    }
    for (free_bytes, remaining) in [(MARGIN_BYTES, 4), (32 << 20, 1)] {
        set_free(&store.engine, free_bytes);
        store.compact_now().await.unwrap();
        assert_eq!(blocks(&store), remaining);
    }
    kill(store).await;
}
