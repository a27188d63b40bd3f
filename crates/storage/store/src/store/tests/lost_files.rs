//! WALs that are restored from an older state, or lose files while the store runs.

use super::*;
use model::{LogCopy, LogName};
use std::fs;
use std::path::Path;

fn copy_files(from: &Path, to: &Path) {
    let _ = fs::remove_dir_all(to);
    fs::create_dir_all(to).unwrap();
    for file in fs::read_dir(from).unwrap().map(Result::unwrap) {
        fs::copy(file.path(), to.join(file.file_name())).unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn checkpoints_from_after_a_snapshot_cover_no_new_records() {
    let setup = TestSetup::new();
    let log = setup.config.wal_directory().join("logs");
    let snapshot = setup.dir.path().join("snapshot");
    let store = setup.open().await;
    push(&store, "a", &[(1, "early")]).await;
    copy_files(&log, &snapshot);
    for ts_ns in 2..6 {
        push(&store, "a", &[(ts_ns, "flushed")]).await;
        store.flush(None).await.unwrap();
    }
    kill(store).await;
    copy_files(&snapshot, &log);
    let store = setup.open().await;
    push(&store, "a", &[(6, "new")]).await;
    kill(store).await;
    assert_eq!(texts(&setup.open().await).await.len(), 6);
}

#[tokio::test(flavor = "multi_thread")]
async fn removed_copies_are_forgotten_and_new_ones_are_kept() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    let copy = |log| {
        let batch = batch("a", &[(1, "row")]).bytes().clone();
        LogCopy { log: LogName(log), segment: 1, sequence: 0, batch }.encode()
    };
    store.add_copy(copy(1)).await.unwrap();
    let [own, copies] = store.log_files();
    fs::remove_dir_all(setup.config.wal_directory().join("copies")).unwrap();
    assert_eq!((own.has_lost_files(), copies.has_lost_files()), (false, true));
    copies.accept_losses().await.unwrap();
    store.add_copy(copy(2)).await.unwrap();
    assert_eq!(store.logs().copied, [LogName(2).to_string().into()]);
    assert!(!copies.has_lost_files());
}
