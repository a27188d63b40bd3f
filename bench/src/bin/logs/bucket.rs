//! Measures queries of logs over a simulated object store whose requests take a fixed time.

use crate::cost;
use anyhow::Result;
use bench::corpus::Corpus;
use bench::object_store::ObjectStore;
use bench::queries::logs as queries;
use bench::row::Row;
use bench::server::Launch;
use model::Signal;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

/// Time for the requests that follow a start, which do not belong to the first query.
const SETTLING_TIME: Duration = Duration::from_millis(200);

/// Stores `corpus`, and runs each query twice in a process whose caches are empty at first.
pub async fn measure(launch: Launch, corpus: &Corpus, delay: Duration) -> Result<()> {
    let lines = corpus.line_count();
    let mb = corpus.raw_bytes() as f64 / 1e6;
    println!("\n{lines} lines, {mb:.1} MB raw, over a bucket with {delay:?} for each request");
    let folder = tempfile::tempdir()?;
    let (store, port) = ObjectStore::start(folder.path()).await?;
    let mut server = launch.with_object_store(port).start().await?;
    cost::push(&server, corpus).await?;
    server.flush().await?;
    server.merge().await?;
    for query in queries::needle_queries(corpus).iter().chain(&queries::scan_queries(corpus)) {
        *store.latency.lock() = Duration::ZERO;
        server.stop().await?;
        std::fs::remove_dir_all(server.data().join("cache"))?;
        server.start_again().await?;
        tokio::time::sleep(SETTLING_TIME).await;
        *store.latency.lock() = delay;
        store.traffic.lock().clear();
        let before = store.round_trips.load(Relaxed);
        let first = cost::query_once(&server, query, corpus).await?;
        let round_trips = store.round_trips.load(Relaxed) - before;
        let traffic = store.traffic.lock().remove(Signal::Line.name()).unwrap_or_default();
        let again = cost::query_once(&server, query, corpus).await?;
        let note = format!(
            "{round_trips:3} round trips, {:4} requests, {:6.1} MB, {:7.1} ms CPU; again {:7.1} ms, {:7.1} ms CPU",
            traffic.reads + traffic.writes,
            traffic.bytes as f64 / 1e6,
            first.cpu_seconds * 1e3,
            again.wall_seconds * 1e3,
            again.cpu_seconds * 1e3,
        );
        Row::new(query.name, "ms", first.wall_seconds * 1e3).with_note(note).print();
    }
    Ok(())
}
