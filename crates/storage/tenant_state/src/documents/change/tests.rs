use super::*;
use crate::StateKind;
use base::unit::{MS_NS, Period};
use bucket::Bucket;
use config::storage::FaultInjectionConfig;
use futures_util::future::try_join_all;

async fn add_line(documents: &Documents, line: String) -> Result<()> {
    let add = |present: Option<Document>| {
        let content = present.map_or_else(Vec::new, |present| present.content.to_vec());
        Ok(if String::from_utf8_lossy(&content).contains(&line) {
            Edit::Keep(())
        } else {
            Edit::Replace([&content, line.as_bytes()].concat(), ())
        })
    };
    documents.update("shop", add).await
}

#[tokio::test(start_paused = true)]
async fn twenty_writers_on_each_of_three_nodes_all_succeed() {
    let objects = Bucket::memory();
    let faults = FaultInjectionConfig { hang_percent: 100, hang: Period(20 * MS_NS), ..Default::default() };
    let nodes = [(); 3].map(|()| Documents::open(&objects.reconnect_with(&faults), StateKind::Pins));
    try_join_all((0..60).map(|client| add_line(&nodes[client % 3], format!("<{client}>\n")))).await.unwrap();
    let content = nodes[0].read("shop").await.unwrap().unwrap().content;
    assert_eq!(String::from_utf8_lossy(&content).lines().count(), 60);
    assert!(nodes.iter().all(|node| node.part.writers.0.lock().is_empty()));
}

#[tokio::test(start_paused = true)]
async fn a_writer_that_always_loses_gives_up() {
    let documents = Documents::in_memory(StateKind::Pins);
    let began = Instant::now();
    let error = documents.change("shop", |_| async { Ok(None::<()>) }).await.unwrap_err();
    assert_eq!(error.to_string(), "other servers have kept changing pins/shop for 30 seconds; try again");
    assert_eq!(began.elapsed().as_secs(), CONTENTION_MAX.as_secs());
}

#[tokio::test]
async fn an_erased_history_leaves_only_the_present_content() {
    let documents = Documents::in_memory(StateKind::Pins);
    for content in ["secret", "public"] {
        documents.update("shop", |_| Ok(Edit::Replace(content.into(), ()))).await.unwrap();
    }
    documents.erase_history("shop").await.unwrap();
    let versions = documents.stored_versions("shop").await.unwrap();
    assert_eq!(versions, [3, 4]);
    for version in versions {
        assert_eq!(documents.get("shop", version).await.unwrap().1, "public");
    }
}

#[tokio::test(start_paused = true)]
async fn a_write_whose_caller_stops_waiting_is_announced() {
    let objects = Bucket::memory();
    let slow = FaultInjectionConfig { hang_percent: 100, hang: Period(1000 * MS_NS), ..Default::default() };
    let [reader, writer] = [objects.reconnect(), objects.reconnect_with(&slow)].map(|bucket| {
        bucket.set_other_servers(|| bucket::OtherServers::Announcing);
        Documents::open(&bucket, StateKind::Tokens)
    });
    assert_eq!(reader.watched_versions("").await.unwrap().len(), 0);
    let write = writer.change("tokens", |turn| async move { turn.replace(0, b"revoked").await.map(Some) });
    // The object is stored after a second, and the announcement would take another.
    tokio::time::timeout(Duration::from_millis(1500), write).await.unwrap_err();
    sleep(Duration::from_secs(5)).await;
    assert_eq!(reader.watched_versions("").await.unwrap().len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_late_writer_waits_for_its_turn_and_the_last_writer_leaves_no_lock() {
    let documents = &Documents::in_memory(StateKind::Pins);
    let began = Instant::now();
    let write = |arrival_seconds| async move {
        sleep(Duration::from_secs(arrival_seconds)).await;
        let attempt = |_| async move {
            let turn_seconds = began.elapsed().as_secs();
            sleep(Duration::from_secs(10)).await;
            Ok(Some(turn_seconds))
        };
        documents.change("shop", attempt).await
    };
    // The third writer arrives after the first has left, and the fourth is alone.
    assert_eq!(try_join_all([0, 1, 15, 40].map(write)).await.unwrap(), [0, 10, 20, 40]);
    assert!(documents.part.writers.0.lock().is_empty());
}
