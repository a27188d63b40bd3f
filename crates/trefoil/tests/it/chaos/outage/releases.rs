//! Mixed clusters: a node runs an earlier release for a while. No other fault hits it then, because it may not survive one.

use super::deployment::{Deployment, Stop};
use super::documents;
use super::downtime::INTERVALS;
use super::report::{Outcome, print_step};
use crate::chaos::load;
use crate::harness::Random;
use crate::harness::program;
use std::time::{Duration, Instant};

/// Time after which a node that neither ends nor becomes ready counts as refused.
const ADMISSION_LIMIT: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_millis(200);

/// Upgrades a cluster of the earlier release node by node, and then rolls one node back. So soon after an upgrade, that must work.
pub async fn upgrade(deployment: &mut Deployment<'_>, random: &mut Random) -> Outcome {
    let (count, first) = (deployment.cluster.nodes.len(), random.index(deployment.cluster.nodes.len()));
    for node in (first..first + count).map(|node| node % count) {
        upgrade_node(deployment, node).await?;
    }
    let node = random.index(deployment.ingesters());
    prepare_rollback(deployment, node).await?;
    deployment.start_nodes(&[node]).await?;
    check_mixed_cluster(deployment, node).await?;
    upgrade_node(deployment, node).await
}

/// Starts the earlier release on a node of a cluster that this release has founded. It must take part correctly or be refused, and this
/// release must find all rows on its disk afterwards.
pub async fn roll_back(deployment: &mut Deployment<'_>, random: &mut Random) -> Outcome {
    let node = random.index(deployment.ingesters());
    prepare_rollback(deployment, node).await?;
    if try_to_start(deployment, node).await {
        deployment.cluster.update_server();
        check_mixed_cluster(deployment, node).await?;
        return upgrade_node(deployment, node).await;
    }
    let refused = &mut deployment.cluster.nodes[node];
    print_step(&format!("{} is refused: {}", refused.name, refused.last_log_line()));
    refused.kill();
    refused.program = program();
    deployment.start_nodes(&[node]).await
}

async fn upgrade_node(deployment: &mut Deployment<'_>, node: usize) -> Outcome {
    print_step(&format!("upgrade {}", deployment.cluster.nodes[node].name));
    deployment.roll_out(node, |node| node.program = program()).await
}

/// Stops `node`, and gives it the earlier release. Meanwhile the others store blocks and documents in the formats of their choice.
async fn prepare_rollback(deployment: &mut Deployment<'_>, node: usize) -> Outcome {
    print_step(&format!("roll {} back", deployment.cluster.nodes[node].name));
    deployment.stop(node, Stop::Terminate).await;
    deployment.cluster.nodes[node].program = deployment.old_program.clone().unwrap();
    documents::change_large_rule_files(&deployment.cluster.server, deployment.load.epochs()).await?;
    deployment.flush().await
}

/// Starts the process of `node`. Returns whether it becomes ready.
async fn try_to_start(deployment: &mut Deployment<'_>, node: usize) -> bool {
    let (began, _change) = (Instant::now(), deployment.alerts.begin_change());
    let node = &mut deployment.cluster.nodes[node];
    print_step(&format!("start {}", node.name));
    node.spawn();
    while !node.is_ready().await {
        if node.has_ended() || began.elapsed() > ADMISSION_LIMIT {
            return false;
        }
        tokio::time::sleep(PAUSE).await;
    }
    true
}

/// Lets `old` work for some evaluation intervals, and checks that it returns all rows and documents and that all rules are evaluated.
async fn check_mixed_cluster(deployment: &mut Deployment<'_>, old: usize) -> Outcome {
    print_step("the earlier release takes part");
    let end = tokio::time::Instant::now() + deployment.interval * INTERVALS;
    deployment.wait_until_healthy(false).await?;
    deployment.check_documents().await?;
    deployment.flush().await?;
    deployment.check_rows(old, load::RECENT_EPOCHS).await?;
    tokio::time::sleep_until(end).await;
    deployment.alerts.wait_for_evaluations().await
}
