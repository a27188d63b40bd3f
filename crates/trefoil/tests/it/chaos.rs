//! Chaos: nodes of a cluster fail in many ways while clients write all three signals. Every acknowledged row must be read exactly once,
//! also while a node is away, and no push may wait for long. In a second test, nodes and disks go for good ([`replace`]).
//! A third one checks data and alerts through outages over MinIO ([`outage`]).
//!
//! Each node has its own network namespace, address and disk, so that connections can be cut and disks filled. `cargo x chaos` runs
//! this test for as long as it is told. Without its variables it takes less than a minute.

mod change;
mod client;
mod clock;
mod cluster;
mod fault;
mod health;
mod isolation;
mod load;
mod machine;
mod network;
mod node;
mod outage;
mod reckless;
mod replace;

use crate::harness::Random;
use cluster::Cluster;
use fault::Fault;
use futures_util::future::join_all;
use load::Load;
use machine::ProcessorTime;
use node::Node;
use replace::Plan;
use std::time::{Duration, Instant};

/// Longest time that a push may wait for its acknowledgement, with all repetitions. The host may be busy.
const LONGEST_WAIT: Duration = Duration::from_secs(10);
/// Longest time from the end of a fault until all nodes are members again.
const RECOVERY: Duration = Duration::from_secs(90);

/// Setting from the environment.
fn setting(name: &str, default: u64) -> u64 {
    std::env::var(name).ok().and_then(|text| text.parse().ok()).unwrap_or(default)
}

/// Seed of the random sequence.
fn seed() -> u64 {
    setting("TREFOIL_CHAOS_SEED", crate::harness::now_ns() as u64)
}

#[test]
#[ignore = "needs nftables and user namespaces"]
fn a_cluster_survives_random_faults() {
    if !isolation::enter("a_cluster_survives_random_faults") {
        return;
    }
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let interval = Duration::from_secs(setting("TREFOIL_CHAOS_INTERVAL_SECONDS", 0));
    runtime.block_on(run(
        setting("TREFOIL_CHAOS_NODES", 3) as usize,
        setting("TREFOIL_CHAOS_SECONDS", 15),
        interval,
    ));
}

#[test]
#[ignore = "needs a long run: cargo x chaos --replace"]
fn a_cluster_survives_nodes_that_go_for_good() {
    let seconds = setting("TREFOIL_CHAOS_REPLACE_SECONDS", 0);
    assert!(
        seconds > 0,
        "TREFOIL_CHAOS_REPLACE_SECONDS is not set; `cargo x chaos --replace` runs this test"
    );
    if !isolation::enter("a_cluster_survives_nodes_that_go_for_good") {
        return;
    }
    let plan = Plan {
        nodes: setting("TREFOIL_CHAOS_NODES", 3) as usize,
        duration: Duration::from_secs(seconds),
        seed: seed(),
    };
    eprintln!("{} nodes for {seconds} s, seed {}", plan.nodes, plan.seed);
    let runtime = tokio::runtime::Runtime::new().unwrap();
    match setting("TREFOIL_CHAOS_RECKLESS", 0) {
        0 => runtime.block_on(plan.run()),
        _ => runtime.block_on(reckless::run(&plan)),
    }
}

#[test]
#[ignore = "needs MinIO, nftables and user namespaces"]
fn data_and_alerts_survive_outages() {
    if !isolation::enter("data_and_alerts_survive_outages") {
        return;
    }
    let plan = outage::Plan {
        ingesters: setting("TREFOIL_CHAOS_NODES", 3) as usize,
        duration: Duration::from_secs(setting("TREFOIL_CHAOS_OUTAGE_SECONDS", 0)),
        seed: seed(),
        faults: std::env::var("TREFOIL_CHAOS_FAULTS").unwrap_or("old-snapshot".to_owned()),
        interval: Duration::from_secs(setting("TREFOIL_CHAOS_EVALUATION_SECONDS", 5)),
        old_program: std::env::var_os("TREFOIL_CHAOS_OLD_PROGRAM").map(Into::into),
    };
    tokio::runtime::Runtime::new().unwrap().block_on(plan.run());
}

/// Lets one fault follow another for `seconds`, at least `interval` apart.
async fn run(nodes: usize, seconds: u64, interval: Duration) {
    let seed = seed();
    eprintln!("{nodes} nodes for {seconds} s, seed {seed}");
    let (mut random, mut cluster) = (Random(seed | 1), Cluster::new(nodes, "300KB"));
    join_all(cluster.nodes.iter_mut().map(Node::start)).await;
    cluster.wait_until_complete(RECOVERY).await;
    let (started, load, began) =
        (Instant::now(), Load::start(cluster.server.clone(), 1), ProcessorTime::now());
    let mut faults = 0u32;
    while started.elapsed().as_secs() < seconds {
        // Short faults end before others have noticed them, long ones afterwards.
        let longest_ms = [3000, 15_000][random.below(2) as usize];
        let duration = Duration::from_millis(500 + random.below(longest_ms));
        let (fault, began) = (Fault::choose(&mut random, &cluster), tokio::time::Instant::now());
        eprintln!(
            "{:>5.1} s: {fault} for {:.1} s; {} rows acknowledged",
            started.elapsed().as_secs_f32(),
            duration.as_secs_f32(),
            load.acknowledged()
        );
        fault.begin(&mut cluster).await;
        load.begin_epoch();
        if random.below(2) == 0 {
            cluster.nodes[fault.witness(nodes)].start_flush();
        }
        tokio::time::sleep(duration).await;
        if fault.leaves_bucket() {
            load.verify(&cluster.nodes[fault.witness(nodes)], load::RECENT_EPOCHS).await;
        }
        fault.end(&mut cluster).await;
        cluster.wait_until_complete(RECOVERY).await;
        load.verify(&cluster.nodes[fault.node], load::RECENT_EPOCHS).await;
        faults += 1;
        tokio::time::sleep_until(began + interval).await;
    }
    let longest = load.stop().await;
    load.verify(&cluster.nodes[0], load::ALL_EPOCHS).await;
    cluster.nodes[0].flush().await;
    load.verify(&cluster.nodes[nodes - 1], load::ALL_EPOCHS).await;
    eprintln!(
        "{faults} faults, {} rows acknowledged, each read once; the longest push took {longest:.1?}",
        load.acknowledged()
    );
    assert!(longest < LONGEST_WAIT, "a push took {longest:?}; {}", began.explain());
}
