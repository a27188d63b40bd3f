//! Compressed batches in the write-ahead log and in the log of copies.

use super::*;
use model::{LogCopy, LogName};
use wal::segment::Header;

/// The versions of the segments of the log in `folder`, oldest first.
fn versions(setup: &TestSetup, folder: &str) -> Vec<u32> {
    let files = std::fs::read_dir(setup.config.wal_directory().join(folder)).unwrap();
    let mut files: Vec<_> = files.map(|entry| entry.unwrap().path()).collect();
    files.sort();
    files
        .iter()
        .filter_map(|file| Some(Header::decode(&std::fs::read(file).unwrap()).ok()?.version))
        .collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn records_are_compressed_in_segments_of_version_3() {
    let setup = TestSetup::new();
    let text = "GET /cart 200 ".repeat(5000);
    let store = setup.open().await;
    push(&store, "a", &[(1, &text)]).await;
    assert!(store.engine.wal.usage().bytes < 1000);
    assert_eq!(versions(&setup, "logs"), [3]);

    // Stored logs also have large records that are not compressed.
    store.engine.wal.append(batch("a", &[(2, &text)]).bytes().clone()).await.unwrap();
    kill(store).await;

    let store = setup.open().await;
    assert_eq!(texts(&store).await, [text.as_str(); 2]);
    kill(store).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn compressed_copies_are_taken_over() {
    let setup = TestSetup::new();
    let text = "GET /cart 200 ".repeat(50);
    let store = setup.open().await;
    let batch = batch("a", &[(1, &text)]).compress(&POOL, model::batch::Compression::Small).await.unwrap();
    store.add_copy(LogCopy { log: LogName(7), segment: 1, sequence: 0, batch }.encode()).await.unwrap();
    assert_eq!(versions(&setup, "copies/logs"), [3]);
    store.write_copies(LogName(7).to_string().into()).await.unwrap();
    assert_eq!(texts(&store).await, [text]);
    kill(store).await;
}
