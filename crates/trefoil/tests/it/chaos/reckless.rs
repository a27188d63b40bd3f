//! Nodes and disks go for good at random times, whatever the cluster says. Rows may be lost then, but the cluster must have called itself
//! not healthy before, and answers must say that rows are missing until somebody confirms the loss.

use super::change::Change;
use super::cluster::Cluster;
use super::health::{HEALTHY_LIMIT, NOTICED, Status};
use super::load::{self, Load, Missing};
use super::machine::{ProcessorTime, check_time};
use super::replace::{Plan, carry_out};
use crate::harness::Random;
use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

/// Changes between two looks at what is lost.
const CHANGES_MAX: u64 = 5;
/// Longest time between two changes, in seconds.
const GAP_MAX_S: u64 = 40;
/// Time without news after which a cluster does not become healthy by itself any more.
const SETTLED: Duration = Duration::from_secs(60);
const PAUSE: Duration = Duration::from_millis(500);

/// Changes so far.
#[derive(Default)]
struct History {
    /// For each change, whether the cluster had called itself healthy. The change `n` ended the epoch `n`.
    was_healthy: Vec<bool>,
    /// Time of the last change that others had to notice.
    last_sudden: Option<Instant>,
    /// Nodes that have lost rows without warning since the last confirmation.
    losers: BTreeSet<String>,
}

impl History {
    /// Carries out random changes at random times. Returns the number of the first.
    async fn disturb(
        &mut self,
        random: &mut Random,
        plan: &Plan,
        cluster: &mut Cluster,
        load: &Load,
    ) -> usize {
        let first = self.was_healthy.len();
        for _ in 0..2 + random.below(CHANGES_MAX - 1) {
            let change = Change::choose(random, cluster, plan.nodes, self.was_healthy.len());
            tokio::time::sleep(Duration::from_millis(random.below(GAP_MAX_S * 1000))).await;
            let status = Status::ask(&cluster.server).await;
            // A node that has just gone is not missed yet.
            let is_noticed = self.last_sudden.is_none_or(|last| last.elapsed() >= NOTICED);
            eprintln!("  {change}; the cluster was {status}");
            carry_out(&change, cluster, load).await;
            self.was_healthy.push(status.allows_loss() && is_noticed);
            if change.is_sudden() {
                self.last_sudden = Some(Instant::now());
                self.losers.extend(change.names().iter().cloned());
            }
        }
        first
    }

    /// Whether rows of `epoch` may be lost by the changes from `first` on, before which nothing was at risk: the cluster was not healthy
    /// when a disk went after another one.
    fn has_announced(&self, epoch: usize, first: usize) -> bool {
        self.was_healthy.iter().skip(epoch.max(first) + 1).any(|was_healthy| !was_healthy)
    }
}

/// Runs `plan`.
pub async fn run(plan: &Plan) {
    let mut random = Random(plan.seed | 1);
    let (mut cluster, load) = plan.start().await;
    let started = Instant::now();
    let mut history = History::default();
    let mut lost = 0;
    while started.elapsed() < plan.duration {
        eprintln!("{:>6.1} s: {} rows acknowledged", started.elapsed().as_secs_f32(), load.acknowledged());
        let first = history.disturb(&mut random, plan, &mut cluster, &load).await;
        let status = settle(&mut cluster, false).await;
        let missing = find_losses(&cluster, &load, &history, first).await;
        eprintln!("  {missing} rows are lost; the cluster is {status}");
        assert!(missing == 0 || !status.is_healthy, "the cluster calls itself healthy, but has lost rows");
        for node in std::mem::take(&mut history.losers) {
            confirm_loss(&cluster, &node).await;
        }
        settle(&mut cluster, true).await;
        // Without warnings from now on.
        load.verify(&cluster.server, load::ALL_EPOCHS).await;
        lost += missing;
    }
    load.stop().await;
    load.verify(&cluster.server, load::ALL_EPOCHS).await;
    eprintln!(
        "{} changes, {} rows read once, {lost} lost after warnings",
        history.was_healthy.len(),
        load.acknowledged()
    );
}

/// Waits until the cluster is healthy, or, unless it `must` be, until it does not change any more.
async fn settle(cluster: &mut Cluster, must: bool) -> Status {
    let began = ProcessorTime::now();
    let mut last = (String::new(), Instant::now());
    loop {
        cluster.nodes.iter_mut().for_each(|node| node.check_process());
        cluster.server.turn();
        let status = Status::ask(&cluster.server).await;
        // Changes overlap here, so a node may go before it has replaced another one.
        status.forget_missing(&cluster.server, |_| must).await;
        // Numbers of rows and seconds change all the time.
        let text: String = status.to_string().chars().filter(|c| !c.is_ascii_digit()).collect();
        if text != last.0 {
            last = (text, Instant::now());
        }
        if status.allows_loss() || !must && last.1.elapsed() >= SETTLED {
            return status;
        }
        check_time(began, HEALTHY_LIMIT, || status.to_string());
        tokio::time::sleep(PAUSE).await;
    }
}

/// Looks for all rows, and no longer expects those that are missing. Returns their number.
async fn find_losses(cluster: &Cluster, load: &Load, history: &History, first: usize) -> usize {
    let (server, incomplete) = cluster.server.taking_incomplete();
    let mut lost = 0;
    for epoch in 0..load.epochs() {
        let check = async |missing: Missing| {
            let text = &missing.text;
            assert!(
                history.has_announced(epoch, first),
                "{text}, but the cluster was healthy before each change"
            );
            let before = incomplete.load(Ordering::Relaxed);
            let is_known = load.finds(&server, &missing).await || incomplete.load(Ordering::Relaxed) > before;
            assert!(is_known, "{text}, and answers do not say so");
        };
        lost += load.forget_missing(&server, epoch, check).await;
    }
    lost
}

/// Confirms that the rows which only `node` had are lost. There may be none.
async fn confirm_loss(cluster: &Cluster, node: &str) {
    let began = ProcessorTime::now();
    while let Err(error) = cluster.server.post(&format!("/cluster/confirm-loss?node={node}")).await {
        if error.contains("of an ingester called") {
            return;
        }
        check_time(began, HEALTHY_LIMIT, || error);
        cluster.server.turn();
        tokio::time::sleep(PAUSE).await;
    }
}
