//! A store starts and takes rows while its bucket is unavailable.

use super::*;
use bucket::Connection;

#[tokio::test(flavor = "multi_thread")]
async fn a_store_opens_without_its_bucket_and_catches_up() {
    for (connection, has_state) in
        [(Connection::Refuses, true), (Connection::Hangs, true), (Connection::Refuses, false)]
    {
        let mut setup = TestSetup::new();
        setup.bucket.set_local_copy(Bucket::memory());
        let store = setup.open().await;
        push(&store, "a", &[(1, "in a block")]).await;
        store.flush(None).await.unwrap();
        push(&store, "a", &[(2, "in the log")]).await;
        kill(store).await;
        if !has_state {
            setup.bucket = setup.bucket.reconnect();
            setup.bucket.set_local_copy(Bucket::memory());
        }
        setup.bucket.set_connection(connection);
        let store = tokio::time::timeout(Duration::from_secs(9), setup.open()).await.unwrap();
        push(&store, "a", &[(3, "in the outage")]).await;
        assert_eq!((blocks(&store), memory_rows(&store)), (usize::from(has_state), 2));
        assert!(!store.engine.catalogue.is_confirmed());
        setup.bucket.set_connection(Connection::Works);
        while !store.engine.catalogue.is_confirmed() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        store.flush(None).await.unwrap();
        assert_eq!(texts(&store).await, ["in a block", "in the log", "in the outage"]);
        assert_eq!(setup.bucket.repairs(), []);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_store_opens_without_its_bucket_after_a_backlog_has_filled_the_memory() {
    let mut setup = TestSetup::new();
    setup.config.trefoil.head_memory = ByteSize(2 << 20);
    setup.bucket.set_local_copy(Bucket::memory());
    let store = setup.open().await;
    setup.bucket.set_connection(Connection::Refuses);
    let text = noise(50_000);
    let mut accepted = 0i64;
    let error = loop {
        match store.append(batch("a", &[(accepted, &text)])).await {
            Ok(_) => accepted += 1,
            Err(error) => break error,
        }
    };
    assert_eq!(error.kind(), ErrorKind::Busy);
    assert!(store.engine.head_budget.used_bytes() > 2 * store.engine.flush_bytes);
    kill(store).await;
    let store = tokio::time::timeout(Duration::from_secs(20), setup.open()).await.unwrap();
    assert_eq!(memory_rows(&store), accepted.unsigned_abs());
    setup.bucket.set_connection(Connection::Works);
    while !store.engine.catalogue.is_confirmed() {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    store.flush(None).await.unwrap();
    assert_eq!(block_rows(&store), accepted.unsigned_abs());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_store_opens_and_answers_while_the_bucket_rejects_only_its_catalogue() {
    let setup = TestSetup::new();
    setup.bucket.set_local_copy(Bucket::memory());
    setup.bucket.set_other_servers(|| bucket::OtherServers::None);
    let store = setup.open().await;
    push(&store, "a", &[(1, "in a block")]).await;
    store.flush(None).await.unwrap();
    kill(store).await;
    setup.bucket.set_connection(Connection::RefusesFolder("catalogue"));
    let store = setup.open().await;
    push(&store, "a", &[(2, "in the outage")]).await;
    assert_eq!(texts(&store).await, ["in a block", "in the outage"]);
    let completeness = model::Completeness::REQUIRED;
    let read = |newer| store.engine.read_told_entries(0, newer, &completeness);
    read(model::NewerEntries::Optional).await.unwrap();
    let error = read(model::NewerEntries::Required).await.unwrap_err().to_string();
    assert!(error.contains("data may be missing") && error.contains("under catalogue/"), "{error}");
}
