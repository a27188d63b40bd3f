//! Crash tests: the server is killed at random moments under load, its storage fails and hangs, its disk gets
//! full. Nodes of a cluster are killed, stopped and restarted. Every acknowledged row must be there exactly once. Each signal
//! runs through the same tests.
//!
//! `TREFOIL_CRASH_ROUNDS` sets the number of kills, by default a few. `cargo x crash` runs many on the release
//! binary.

mod agent;
mod cluster;
mod delivery;
mod disk_space;
mod load;
mod server;

use crate::harness::Server;
use crate::traffic::ledger::Ledger;
use crate::traffic::rows::{self, Traffic};
use crate::traffic::{lines, samples, spans};
use load::Load;
use server::{DataLocation, single_server, start_flush};
use std::sync::Arc;
use std::time::Duration;

fn rounds(full: u32) -> u32 {
    std::env::var("TREFOIL_CRASH_ROUNDS")
        .ok()
        .and_then(|text| text.parse().ok())
        .unwrap_or(testkit::campaign(full.div_ceil(4), full))
}

/// Seed of the random kills. `TREFOIL_CRASH_SEED` chooses other ones.
fn seed() -> u64 {
    let seed = std::env::var("TREFOIL_CRASH_SEED").ok().and_then(|text| text.parse().ok());
    let seed = seed.unwrap_or(1);
    eprintln!("seed {seed}");
    seed
}

/// Random numbers (xorshift64*).
struct Random(u64);

impl Random {
    fn below(&mut self, limit: u64) -> u64 {
        self.0 ^= self.0 >> 12;
        self.0 ^= self.0 << 25;
        self.0 ^= self.0 >> 27;
        self.0.wrapping_mul(0x2545_f491_4f6c_dd1d) % limit.max(1)
    }
}

/// Kills and restarts the server under load, then checks all rows.
async fn kill_repeatedly(traffic: impl Traffic, mut server: Server, rounds: u32, kill_after_ms: u64) {
    let mut random = Random(seed() | 1);
    let ledger = Arc::new(Ledger::default());
    let begin_ns = rows::begin_ns();
    let load = Load::start(traffic, vec![server.url()], ledger.clone(), begin_ns, 4);
    for round in 1..=rounds {
        server.start().await;
        tokio::time::sleep(Duration::from_millis(50 + random.below(kill_after_ms))).await;
        if random.below(3) == 0 {
            start_flush(&server);
            tokio::time::sleep(Duration::from_millis(random.below(100))).await;
        }
        server.kill();
        if round % 20 == 0 {
            eprintln!("killed {round} of {rounds} times, {} rows acknowledged", ledger.count());
        }
    }
    server.start().await;
    load.wait_until_acknowledged(1).await;
    load.stop().await;
    ledger.verify(traffic, &server, begin_ns).await;
    server.flush().await;
    ledger.verify(traffic, &server, begin_ns).await;
    eprintln!("{} rows acknowledged, each stored once; killed {rounds} times", ledger.count());
}

/// Fills the disk under load, frees space again, and checks all rows.
async fn fill_disk(traffic: impl Traffic) {
    let disk = server::Tmpfs::mount(24).expect("a small tmpfs cannot be mounted here (needs root on Linux)");
    let mut server = single_server("", DataLocation::Below(disk.path().to_owned()));
    server.start().await;
    let ledger = Arc::new(Ledger::default());
    let begin_ns = rows::begin_ns();
    let load = Load::start(traffic, vec![server.url()], ledger.clone(), begin_ns, 2);
    let ballast = disk.path().join("ballast");
    load.wait_until_acknowledged(500).await;
    disk.fill(&ballast);
    let error = load.wait_until_rejected().await;
    assert!(error.contains("space") || error.contains("disk"), "the error must name the cause: {error:?}");
    // It also starts on the full disk.
    server.kill();
    server.start().await;
    std::fs::remove_file(&ballast).unwrap();
    let before = ledger.count();
    load.wait_until_acknowledged(before + 500).await;
    server.kill();
    server.start().await;
    load.stop().await;
    ledger.verify(traffic, &server, begin_ns).await;
}

const FAULTS: &str = "  bucket_faults: {fail_percent: 20, hang_percent: 3, hang: 500ms}\n";

/// Declares the tests for each signal.
macro_rules! crash_tests {
    ($($signal:ident: $traffic:expr),+ $(,)?) => {$(
        mod $signal {
            use super::*;

            #[tokio::test(flavor = "multi_thread")]
            async fn kills_under_load_lose_and_duplicate_nothing() {
                kill_repeatedly($traffic, single_server("", DataLocation::Temporary), rounds(4), 900).await;
            }

            #[tokio::test(flavor = "multi_thread")]
            async fn failing_and_hanging_storage_loses_nothing() {
                let server = single_server(FAULTS, DataLocation::Temporary);
                kill_repeatedly($traffic, server, rounds(3).min(40), 2500).await;
            }

            #[tokio::test(flavor = "multi_thread")]
            #[ignore = "needs root"]
            async fn a_full_disk_rejects_pushes_until_there_is_space() {
                fill_disk($traffic).await;
            }

            #[tokio::test(flavor = "multi_thread")]
            async fn a_cluster_loses_nothing_when_nodes_fail() {
                cluster::fail_nodes($traffic, rounds(4).min(100)).await;
            }
        }
    )+};
}

crash_tests! {
    logs: lines::Lines,
    metrics: samples::Samples,
    traces: spans::Spans,
}
