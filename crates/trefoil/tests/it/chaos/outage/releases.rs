//! Mixed clusters: a node runs the previous release for a while. No other fault hits it then, because it may not survive one.

use super::deployment::{Deployment, Stop};
use super::documents;
use super::downtime::INTERVALS;
use super::report::{Outcome, print_step};
use crate::chaos::load;
use crate::harness::Random;
use crate::harness::program;

/// Upgrades a cluster of the previous release node by node, and then rolls one node back.
pub async fn upgrade(deployment: &mut Deployment<'_>, random: &mut Random) -> Outcome {
    let count = deployment.cluster.nodes.len();
    let first = random.index(deployment.cluster.nodes.len());
    for node in (first..first + count).map(|node| node % count) {
        upgrade_node(deployment, node).await?;
    }
    roll_back(deployment, random).await
}

/// Gives one node the previous release for a while. It must take part correctly, and this release must find all rows on its
/// disk afterwards.
pub async fn roll_back(deployment: &mut Deployment<'_>, random: &mut Random) -> Outcome {
    let node = random.index(deployment.ingesters());
    print_step(&format!("roll {} back", deployment.cluster.nodes[node].name));
    deployment.stop(node, Stop::Terminate).await;
    deployment.cluster.nodes[node].program = deployment.old_program.clone().unwrap();
    // The node must read the blocks and documents that the others store while it is down.
    documents::change_large_rule_files(&deployment.cluster.server, deployment.load.epochs()).await?;
    deployment.flush().await?;
    deployment.start_nodes(&[node]).await?;
    check_mixed_cluster(deployment, node).await?;
    upgrade_node(deployment, node).await
}

async fn upgrade_node(deployment: &mut Deployment<'_>, node: usize) -> Outcome {
    print_step(&format!("upgrade {}", deployment.cluster.nodes[node].name));
    deployment.roll_out(node, |node| node.program = program()).await
}

/// Lets `old` work for some evaluation intervals, and checks that it returns all rows and documents and that all rules are evaluated.
async fn check_mixed_cluster(deployment: &mut Deployment<'_>, old: usize) -> Outcome {
    print_step("the previous release takes part");
    let end = tokio::time::Instant::now() + deployment.interval * INTERVALS;
    deployment.wait_until_healthy(false).await?;
    deployment.check_documents().await?;
    deployment.flush().await?;
    deployment.check_rows(old, load::RECENT_EPOCHS).await?;
    tokio::time::sleep_until(end).await;
    deployment.alerts.wait_for_evaluations().await
}
