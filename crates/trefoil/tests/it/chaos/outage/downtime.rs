//! The bucket or most ingesters are down for some evaluation intervals.

use super::deployment::{Deployment, Stop};
use super::minio::Blockade;
use super::report::{Outcome, attempt, print_step};
use crate::chaos::LONGEST_WAIT;
use crate::chaos::client::ClusterClient;
use crate::chaos::fault::Random;
use crate::chaos::load;
use crate::chaos::machine::ProcessorTime;
use futures_util::FutureExt as _;
use std::time::{Duration, Instant};

/// Evaluation intervals for which an outage lasts: more than a notification may be late.
const INTERVALS: u32 = 3;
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
    let (blockade, began, processor_time) = (Blockade::new(hangs), Instant::now(), ProcessorTime::now());
    match companion {
        Companion::None => (),
        Companion::Kill => deployment.stop(node, Stop::Kill).await,
        Companion::Restart => deployment.restart(node, stop).await?,
    }
    // The restarted node has to answer, and else any other.
    let witness = if companion == Companion::Restart { node } else { node + 1 };
    query_during_outage(deployment, witness).await;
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
    let (ingesters, first) = (deployment.ingesters(), random.index(deployment.ingesters()));
    let nodes: Vec<usize> = (first..first + count).map(|node| node % ingesters).collect();
    for node in &nodes {
        deployment.stop(*node, Stop::Kill).await;
    }
    query_during_outage(deployment, ingesters).await;
    deployment.start_nodes(&nodes).await
}

/// Lets the time of an outage pass, and checks in its middle that `node` returns the newest rows or warns.
async fn query_during_outage(deployment: &Deployment<'_>, node: usize) {
    let end = tokio::time::Instant::now() + deployment.interval * INTERVALS;
    tokio::time::sleep(deployment.interval).await;
    let (node, load) = (&deployment.cluster.nodes[node], &deployment.load);
    let server = ClusterClient::new(vec![node.url()], PATIENCE);
    let queries = load.count_silently_missing(&server, load::RECENT_EPOCHS);
    match attempt("queries get no answer", QUERIES_LIMIT, queries.boxed_local()).await {
        Ok(missing) => deployment.report_missing_rows(&node.name, missing),
        Err(problem) => deployment.report.add_violation(problem),
    }
    tokio::time::sleep_until(end).await;
}
