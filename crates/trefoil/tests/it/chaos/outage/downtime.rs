//! The bucket, most ingesters or all distributors are down for some evaluation intervals.

use super::deployment::{Deployment, LOOKBACK, Stop};
use super::minio::Blockade;
use super::report::{Outcome, attempt, print_step};
use crate::chaos::LONGEST_WAIT;
use crate::chaos::client::ClusterClient;
use crate::chaos::load;
use crate::chaos::machine::ProcessorTime;
use crate::harness::Random;
use futures_util::FutureExt as _;
use std::time::{Duration, Instant};

/// Evaluation intervals for which an outage lasts: more than a notification may be late.
pub const INTERVALS: u32 = 3;
/// Time for which a query that fails is repeated.
const PATIENCE: Duration = Duration::from_secs(10);
/// Longest time for all queries during an outage.
const QUERIES_LIMIT: Duration = Duration::from_secs(90);

/// Fault of a node while the bucket is down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Companion {
    None,
    /// An ingester is killed, and starts when the bucket is back.
    Kill,
    /// A node ends, and must become ready without the bucket.
    Restart,
}

/// Keeps all nodes from the bucket. Pushes and queries must go on.
pub async fn cut_bucket(
    deployment: &mut Deployment<'_>,
    companion: Companion,
    random: &mut Random,
) -> Outcome {
    let hangs = random.is_heads();
    let node = random.index(deployment.ingesters() + usize::from(companion == Companion::Restart));
    let stop = if random.is_heads() { Stop::Kill } else { Stop::Terminate };
    print_step(if hangs { "the bucket hangs" } else { "the bucket refuses connections" });
    deployment.load.take_longest();
    let blockade = Blockade::new(None, hangs);
    let began = Instant::now();
    let processor_time = ProcessorTime::now();
    match companion {
        Companion::None => (),
        Companion::Kill => deployment.stop(node, Stop::Kill).await,
        Companion::Restart => deployment.restart(node, stop).await?,
    }
    // The restarted node has to answer, and else any other.
    let witness = if companion == Companion::Restart { node } else { node + 1 };
    query_during_outage(deployment, witness, deployment.interval * INTERVALS).await;
    if companion == Companion::None
        && let Some(error) = deployment.alerts.error_since(began)
    {
        deployment
            .report
            .add_violation(format!("the bucket alone has frozen a rule over recent data: {error}"));
    }
    drop(blockade);
    print_step("the bucket is back");
    if companion == Companion::Kill {
        deployment.start_nodes(&[node]).await?;
    }
    // A push that has waited for the bucket is counted only when it is acknowledged.
    deployment.check_recovery().await?;
    let longest = deployment.load.take_longest();
    if longest > LONGEST_WAIT {
        deployment.report.add_violation(format!("a push took {longest:.1?}; {}", processor_time.explain()));
    }
    Ok(())
}

/// Kills `count` ingesters at once, and starts them again later. The ruler runs on.
pub async fn kill_ingesters(deployment: &mut Deployment<'_>, count: usize, random: &mut Random) -> Outcome {
    let ingesters = deployment.ingesters();
    let first = random.index(deployment.ingesters());
    let nodes: Vec<usize> = (first..first + count).map(|node| node % ingesters).collect();
    let began = Instant::now();
    for node in &nodes {
        deployment.stop(*node, Stop::Kill).await;
    }
    let duration =
        if count == ingesters { beyond_lookback(deployment) } else { deployment.interval * INTERVALS };
    query_during_outage(deployment, ingesters, duration).await;
    deployment.start_nodes(&nodes).await?;
    if count == ingesters {
        deployment.alerts.wait_for_thaw(began.elapsed()).await?;
    }
    Ok(())
}

/// Leaves one node the only distributor, and stops it. Rules can still read and write, but no sender gets through.
pub async fn stop_distributors(deployment: &mut Deployment<'_>, random: &mut Random) -> Outcome {
    let ingesters = deployment.ingesters();
    let distributor = random.index(deployment.ingesters());
    let others = (0..ingesters).filter(|node| *node != distributor);
    for node in others.clone() {
        deployment.roll_out(node, |node| node.target = "ingester,read,backend").await?;
    }
    let began = Instant::now();
    deployment.stop(distributor, if random.is_heads() { Stop::Kill } else { Stop::Terminate }).await;
    query_during_outage(deployment, ingesters, beyond_lookback(deployment)).await;
    deployment.start_nodes(&[distributor]).await?;
    let outage = began.elapsed();
    deployment.wait_until_healthy(false).await?;
    for node in others {
        deployment.roll_out(node, |node| node.target = "all").await?;
    }
    deployment.alerts.wait_for_thaw(outage).await
}

/// Time without samples after which each rule has been evaluated without its series, and its notifications have been sent.
fn beyond_lookback(deployment: &Deployment<'_>) -> Duration {
    LOOKBACK + 2 * deployment.interval
}

/// Lets the `duration` of an outage pass, and checks meanwhile that `node` returns the newest rows or warns.
async fn query_during_outage(deployment: &Deployment<'_>, node: usize, duration: Duration) {
    let end = tokio::time::Instant::now() + duration;
    tokio::time::sleep(deployment.interval).await;
    if let Err(problem) = check_newest_rows(deployment, node).await {
        deployment.report.add_violation(problem);
    }
    tokio::time::sleep_until(end).await;
}

/// Reports the newest rows that `node` neither returns nor warns of. Fails if it gives no answer.
pub async fn check_newest_rows(deployment: &Deployment<'_>, node: usize) -> Outcome {
    let node = &deployment.cluster.nodes[node];
    let load = &deployment.load;
    let server = ClusterClient::new(vec![node.url()], PATIENCE);
    let queries = load.count_silently_missing(&server, load::RECENT_EPOCHS);
    let missing = attempt("queries get no answer", QUERIES_LIMIT, queries.boxed_local()).await?;
    deployment.report_missing_rows(&node.name, missing);
    Ok(())
}
