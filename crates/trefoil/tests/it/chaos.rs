//! Chaos with real processes, for what the simulation lacks: nodes that join and go for good ([`replace`]), and outages over MinIO, also
//! with mixed releases ([`outage`]). Clients write all three signals, and every acknowledged row must be read exactly once.
//!
//! Each node has its own network namespace, address and disk. `cargo x chaos` runs these tests for as long as it is told. Only the
//! rolling [`upgrade`] runs on the host's own network, and needs nothing but the program of the previous release.

mod change;
mod client;
mod clock;
mod cluster;
mod health;
mod isolation;
mod load;
mod machine;
mod network;
mod node;
mod outage;
mod reckless;
mod replace;
mod upgrade;

use replace::Plan;
use std::time::Duration;

/// Longest time that a push may wait for its acknowledgement, with all repetitions. The host may be busy.
const LONGEST_WAIT: Duration = Duration::from_secs(10);

/// Setting from the environment.
fn setting(name: &str, default: u64) -> u64 {
    std::env::var(name).ok().and_then(|text| text.parse().ok()).unwrap_or(default)
}

/// Seed of the random sequence.
fn seed() -> u64 {
    setting("TREFOIL_CHAOS_SEED", 1)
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
