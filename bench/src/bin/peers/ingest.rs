//! Fills a server at full speed, and keeps the costs beside its data.

use anyhow::{Context as _, Result};
use bench::server::Server;
use bytes::Bytes;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use model::Signal;
use std::time::Instant;

/// Pushes that are in progress at once.
pub const SENDERS: usize = 4;
/// File with the costs of an ingest. Kept data without it is incomplete.
pub const COSTS_FILE: &str = "ingest.json";
/// Names and units of the costs of an ingest.
pub const ROWS: [(&str, &str); 6] = [
    ("ingest and flush", "s CPU"),
    ("ingest and flush, wall time", "s"),
    ("ingest and flush, written to the disk", "MB"),
    ("ingest with compaction and key indexes", "s CPU"),
    ("peak memory of ingest", "MB"),
    ("peak memory with compaction", "MB"),
];

/// Values of the [`ROWS`].
pub type Costs = [f64; ROWS.len()];

/// Returns the costs of an earlier run if the server has its data.
pub fn kept_costs(server: &Server) -> Result<Option<Costs>> {
    let file = server.data().with_file_name(COSTS_FILE);
    if !file.exists() {
        return Ok(None);
    }
    serde_json::from_slice(&std::fs::read(&file)?).with_context(|| {
        format!("{} is from another version of the benchmark; use a new folder", file.display())
    })
}

/// Sends `bodies` as fast as the server takes them, lets it flush and compact, and restarts it.
pub async fn fill(server: &mut Server, signal: Signal, senders: usize, bodies: Vec<Bytes>) -> Result<Costs> {
    let before = server.usage()?;
    let started = Instant::now();
    stream::iter(bodies).map(|body| server.push(signal, body)).buffered(senders).try_collect::<()>().await?;
    server.flush().await?;
    let flushed = server.usage()?;
    let seconds = started.elapsed().as_secs_f64();
    server.wait_until_written().await?;
    let written_bytes = server.usage()?.disk_bytes - before.disk_bytes;
    server.merge().await?;
    let merged = server.usage()?;
    let costs = [
        flushed.cpu_since(&before),
        seconds,
        written_bytes as f64 / 1e6,
        merged.cpu_since(&before),
        flushed.peak_memory_mb,
        merged.peak_memory_mb,
    ];
    // A peer may hold a part of its data only in memory until it shuts down.
    server.stop().await?;
    std::fs::write(server.data().with_file_name(COSTS_FILE), serde_json::to_vec(&costs)?)?;
    server.start_again().await?;
    Ok(costs)
}
