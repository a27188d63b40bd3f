//! Files that are removed or lose records behind the back of the WAL.

use super::*;
use crate::inventory::Inventory;

fn open(dir: &Path) -> Wal {
    Wal::open(dir, options(Sync::Always)).unwrap().0
}

/// A log with three segments of two records each.
async fn filled(dir: &Path) -> Wal {
    let wal = open(dir);
    for _ in 0..3 {
        wal.rotate().await.unwrap();
        wal.append(payload("one")).await.unwrap();
        wal.append(payload("two")).await.unwrap();
    }
    wal
}

#[tokio::test]
async fn restarts_and_truncations_lose_nothing() {
    for (keep_from, is_older_program) in [(1, false), (3, false), (4, false), (3, true), (4, true)] {
        let dir = tempfile::tempdir().unwrap();
        let wal = filled(dir.path()).await;
        wal.rotate().await.unwrap();
        wal.truncate_before(Position { segment: keep_from, sequence: 0 }).await.unwrap();
        let mut reach = wal.reach();
        assert_eq!((reach, wal.has_lost_files()), (Position { segment: 3, sequence: 2 }, false));
        wal.close().await;
        if is_older_program {
            fs::write(dir.path().join("LOCK"), "").unwrap();
        }
        for _ in 0..2 {
            let wal = open(dir.path());
            let contents = wal.contents_at_open();
            assert!(contents.reach >= reach && !contents.lacks_segments, "{keep_from}: {contents:?}");
            assert!(!wal.accept_losses().await.unwrap());
            reach = wal.reach();
            wal.close().await;
        }
    }
}

#[tokio::test]
async fn each_removed_segment_is_noticed_at_the_next_start() {
    for removed in 0..3 {
        let dir = tempfile::tempdir().unwrap();
        filled(dir.path()).await.close().await;
        fs::remove_file(&segments(dir.path())[removed]).unwrap();
        let wal = open(dir.path());
        assert!(wal.contents_at_open().lacks_segments, "{removed}");
        wal.accept_losses().await.unwrap();
        wal.close().await;
        let wal = open(dir.path());
        assert!(!wal.contents_at_open().lacks_segments, "a loss is reported once");
        assert_eq!(wal.append(payload("new")).await.unwrap().segment, 4);
    }
}

#[tokio::test]
async fn a_log_without_its_last_record_reaches_less_far() {
    let dir = tempfile::tempdir().unwrap();
    filled(dir.path()).await.close().await;
    let file = fs::OpenOptions::new().write(true).open(&segments(dir.path())[2]).unwrap();
    file.set_len(file.metadata().unwrap().len() - 1).unwrap();
    assert_eq!(open(dir.path()).contents_at_open().reach, Position { segment: 3, sequence: 1 });
}

#[tokio::test]
async fn an_open_log_notices_removed_files_and_goes_on() {
    for removed in [Some(0), Some(2), None] {
        let parent = tempfile::tempdir().unwrap();
        let dir = parent.path().join("log");
        let wal = filled(&dir).await;
        match removed {
            Some(number) => fs::remove_file(&segments(&dir)[number]).unwrap(),
            None => fs::remove_dir_all(&dir).unwrap(),
        }
        assert!(wal.has_lost_files() && wal.accept_losses().await.unwrap() && !wal.has_lost_files());
        assert!(Wal::open(&dir, options(Sync::Always)).is_err(), "the directory is locked");
        wal.append(payload("new")).await.unwrap();
        wal.close().await;
        let (wal, replay) = Wal::open(&dir, options(Sync::Always)).unwrap();
        assert!(!wal.contents_at_open().lacks_segments);
        assert_eq!(drain(replay).len(), if removed.is_some() { 5 } else { 1 });
    }
}

#[tokio::test]
async fn a_log_is_readable_after_the_loss_of_an_emptied_segment() {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("log");
    let wal = filled(&dir).await;
    wal.truncate_before(wal.rotate().await.unwrap()).await.unwrap();
    fs::remove_dir_all(&dir).unwrap();
    assert!(wal.has_lost_files() && !wal.accept_losses().await.unwrap());
    assert_eq!(drain(wal.read_again().await.unwrap()), []);
}

#[test]
fn inventories_stay_readable_and_damaged_ones_are_ignored() {
    let inventory = Inventory { first: 2, last: 7, count: 6 };
    let bytes = inventory.encode();
    assert_eq!(bytes[..32], *b"TREFINV\x01\x02\0\0\0\0\0\0\0\x07\0\0\0\0\0\0\0\x06\0\0\0\0\0\0\0");
    assert_eq!(Inventory::decode(&bytes), Some(inventory));
    for at in 0..bytes.len() {
        let mut damaged = bytes.clone();
        damaged[at] ^= 1;
        assert_eq!((Inventory::decode(&damaged), Inventory::decode(&bytes[..at])), (None, None));
    }
}
