//! Nodes of a cluster fail one after the other under load.

use super::load::Load;
use super::server::{cluster_nodes, start_flush};
use super::{Random, seed};
use crate::harness::Server;
use crate::traffic::ledger::Ledger;
use crate::traffic::rows::{self, Traffic};
use futures_util::future::join_all;
use rustix::process::Signal;
use std::sync::Arc;
use std::time::Duration;

const NODES: usize = 3;
/// Longest time for which a node is away.
const AWAY_MS: u64 = 3000;

/// Kills, stops or restarts a random node `rounds` times, and checks all rows on another one while it is away.
pub async fn fail_nodes(traffic: impl Traffic, rounds: u32) {
    let mut random = Random(seed() | 1);
    let bucket = tempfile::tempdir().unwrap();
    let mut nodes: [Server; NODES] = cluster_nodes(bucket.path());
    join_all(nodes.iter_mut().map(|node| node.start())).await;
    let ledger = Arc::new(Ledger::default());
    let begin_ns = rows::begin_ns();
    let urls = nodes.iter().map(|node| node.url()).collect();
    let load = Load::start(traffic, urls, ledger.clone(), begin_ns, 4);
    for round in 1..=rounds {
        tokio::time::sleep(Duration::from_millis(random.below(AWAY_MS))).await;
        let number = random.below(NODES as u64) as usize;
        let other = (number + 1 + random.below(NODES as u64 - 1) as usize) % NODES;
        let fault = ["kill", "stop", "restart"][random.below(3) as usize];
        eprintln!("round {round} of {rounds}: {fault} node {number}, {} rows acknowledged", ledger.count());
        match fault {
            "kill" => nodes[number].kill(),
            "stop" => nodes[number].signal(Signal::STOP),
            _ => nodes[number].terminate().await,
        }
        if random.below(2) == 0 {
            start_flush(&nodes[other]);
        }
        tokio::time::sleep(Duration::from_millis(random.below(AWAY_MS))).await;
        ledger.verify(traffic, &nodes[other], begin_ns).await;
        match fault {
            "stop" => nodes[number].signal(Signal::CONT),
            _ => nodes[number].start().await,
        }
        load.wait_until_acknowledged(ledger.count() + 1).await;
    }
    load.stop().await;
    for node in &nodes {
        ledger.verify(traffic, node, begin_ns).await;
    }
    nodes[0].flush().await;
    ledger.verify(traffic, &nodes[NODES - 1], begin_ns).await;
    eprintln!("{} rows acknowledged, each stored once; {rounds} faults", ledger.count());
}
