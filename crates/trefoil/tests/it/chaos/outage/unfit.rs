//! One node is alive but unfit: its clock is wrong, or it alone has lost the bucket. The others must do its work, and say so.

use super::deployment::{Deployment, RECOVERY};
use super::downtime::{self, INTERVALS};
use super::minio::Blockade;
use super::report::{Outcome, attempt, print_step};
use super::silences::Silences;
use crate::chaos::health::Status;
use crate::chaos::machine::ProcessorTime;
use crate::chaos::node::Node;
use crate::harness::Random;
use futures_util::FutureExt as _;
use futures_util::future::join_all;
use std::time::{Duration, Instant};

/// Longest time until the others have taken over the work of an unfit node. The goal is 30 seconds; the host may be busy.
pub const TAKEOVER_LIMIT: Duration = Duration::from_secs(40);
/// Steps of the clock in minutes: longer than an alert lives without a message, and shorter than the fifteen that S3 accepts.
const STEPS_MINUTES: [i64; 3] = [6, 9, 13];
const YEAR_MINUTES: i64 = 365 * 24 * 60;
/// Metric that changes on a node while it evaluates rules.
const EVALUATIONS: &str = "cortex_prometheus_rule_group_last_evaluation_timestamp_seconds";
/// Metric that changes on a node while it runs the Alertmanager of a tenant.
const NOTIFICATIONS: &str = "alertmanager_notifications_total";
const PAUSE: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    Ahead,
    Behind,
}

/// Steps the clock of a node that works for alerts by some minutes, and corrects it. Half of the time, a step by a year follows.
pub async fn step_clock(deployment: &Deployment<'_>, direction: Direction, random: &mut Random) -> Outcome {
    let mut steps_minutes = vec![STEPS_MINUTES[random.index(STEPS_MINUTES.len())]];
    steps_minutes.extend(random.is_heads().then_some(YEAR_MINUTES));
    for minutes in steps_minutes {
        let minutes = if direction == Direction::Ahead { minutes } else { -minutes };
        let metric = if random.is_heads() { EVALUATIONS } else { NOTIFICATIONS };
        let node = find_busy_node(deployment, metric, random).await?;
        print_step(&format!("the clock of {} steps by {minutes:+} minutes", node.name));
        // Until the node has noticed, it may reject the timestamps of pushes, also of those that others pass on to it.
        deployment.cluster.server.tolerate_rejections(true);
        node.jump_clock(minutes * 60);
        check_while_unfit(deployment, node).await;
        print_step("the clock is corrected");
        node.jump_clock(0);
        wait_until_fit(deployment).await?;
        deployment.cluster.server.tolerate_rejections(false);
    }
    Ok(())
}

/// Keeps a node that runs an Alertmanager from the bucket. The other nodes must accept silences, and these must hold.
pub async fn cut_bucket(deployment: &Deployment<'_>, random: &mut Random) -> Outcome {
    let hangs = random.is_heads();
    let node = find_busy_node(deployment, NOTIFICATIONS, random).await?;
    print_step(&format!(
        "the bucket {} for {}",
        if hangs { "hangs" } else { "refuses connections" },
        node.name
    ));
    let blockade = Blockade::new(Some(node.number), hangs);
    let create_silences = async {
        let silences = Silences::create(deployment, node).await;
        silences.check(deployment, witness_of(deployment, node)).await;
        silences
    };
    let (silences, ()) = tokio::join!(create_silences, check_while_unfit(deployment, node));
    drop(blockade);
    print_step("the bucket is back");
    wait_until_fit(deployment).await?;
    // The node gets its tenants back, with silences that were made without it.
    deployment.alerts.wait_for_evaluations().await?;
    silences.check(deployment, node).await;
    silences.end_alerts(deployment).await;
    Ok(())
}

/// A node on which `metric` changes. A node without work would survive every fault.
async fn find_busy_node<'a>(
    deployment: &'a Deployment<'_>,
    metric: &str,
    random: &mut Random,
) -> Outcome<&'a Node> {
    let nodes = &deployment.cluster.nodes;
    let read_all = || join_all(nodes.iter().map(|node| read_series(node, metric)));
    let search = async {
        let before = read_all().await;
        loop {
            tokio::time::sleep(deployment.interval / 2).await;
            let now = read_all().await;
            let busy: Vec<&Node> =
                nodes.iter().filter(|node| now[node.number] != before[node.number]).collect();
            if !busy.is_empty() {
                return busy[random.index(busy.len())];
            }
        }
    };
    attempt(&format!("{metric} changes on no node"), RECOVERY, search.boxed_local()).await
}

async fn read_series(node: &Node, metric: &str) -> Vec<String> {
    let page = node.try_get_text("/metrics", &[]).await.unwrap();
    page.lines().filter(|line| line.starts_with(metric)).map(str::to_owned).collect()
}

fn witness_of<'a>(deployment: &'a Deployment<'_>, node: &Node) -> &'a Node {
    &deployment.cluster.nodes[(node.number + 1) % deployment.cluster.nodes.len()]
}

/// Checks that another node tells of the fault, that rules and queries go on, and that `node` is not ready or answers correctly.
async fn check_while_unfit(deployment: &Deployment<'_>, node: &Node) {
    let report = &deployment.report;
    let server = &deployment.cluster.server;
    let witness = witness_of(deployment, node);
    if let Err(problem) = watch_status(deployment, witness).await {
        report.add_violation(format!("{} is unfit, but {problem}", node.name));
    }
    // Until now, the node may not have known that it is unfit.
    server.take_rejections();
    let (evaluations, rows) = tokio::join!(
        deployment.alerts.wait_for_evaluations(),
        downtime::check_newest_rows(deployment, witness.number)
    );
    for problem in [evaluations, rows].into_iter().filter_map(Result::err) {
        report.add_violation(format!("while {} is unfit, {problem}", node.name));
    }
    // Clients repeat a request that gets 503, and give up one that is rejected.
    let mut rejections = server.take_rejections();
    if !node.is_ready().await {
        print_step(&format!("{} is not ready", node.name));
        rejections.remove(&node.url());
    } else if let Err(problem) = downtime::check_newest_rows(deployment, node.number).await
        && !problem.contains(": 503: ")
    {
        report.add_violation(format!("{} is ready, but {problem}", node.name));
    }
    for (url, answer) in rejections {
        report.add_violation(format!("{url} is ready, but rejects valid pushes: {:.300}", answer.trim()));
    }
}

/// Waits until `witness` has called the cluster unhealthy for some evaluation intervals without a break.
async fn watch_status(deployment: &Deployment<'_>, witness: &Node) -> Outcome {
    let began = Instant::now();
    let processor_time = ProcessorTime::now();
    let mut handover = Some(deployment.alerts.begin_change());
    let mut unhealthy_since = None::<Instant>;
    while unhealthy_since.is_none_or(|since| since.elapsed() < deployment.interval * INTERVALS) {
        let asked_after = began.elapsed();
        let status = Status::ask(witness).await;
        if status.is_healthy && asked_after > TAKEOVER_LIMIT {
            let explanation = processor_time.explain();
            return Err(format!(
                "{} calls the cluster healthy after {asked_after:.0?}; {explanation}",
                witness.name
            ));
        }
        if status.is_healthy {
            unhealthy_since = None;
        } else if unhealthy_since.is_none() {
            print_step(&format!("{} says: {status}", witness.name));
            unhealthy_since = Some(Instant::now());
            drop(handover.take());
        }
        tokio::time::sleep(PAUSE).await;
    }
    Ok(())
}

/// Waits until each node is ready and calls the cluster healthy.
async fn wait_until_fit(deployment: &Deployment<'_>) -> Outcome {
    let began = Instant::now();
    let _handover = deployment.alerts.begin_change();
    for node in &deployment.cluster.nodes {
        loop {
            let problem = match Status::ask(node).await {
                status if !status.is_healthy => format!("says: {status}"),
                _ if !node.is_ready().await => "is not ready".to_owned(),
                _ => break,
            };
            if began.elapsed() > RECOVERY {
                return Err(format!("{RECOVERY:?} after the repair, {} {problem}", node.name));
            }
            tokio::time::sleep(PAUSE).await;
        }
    }
    Ok(())
}
