//! Nodes and disks go for good, one as soon as the cluster calls itself healthy after the other.

use super::change::Change;
use super::client::ClusterClient;
use super::cluster::Cluster;
use super::health;
use super::load::{self, Load};
use super::machine::ProcessorTime;
use super::node::Node;
use crate::harness::Random;
use futures_util::future::join_all;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tokio::task::JoinHandle;

/// Places for nodes beyond the usual number.
const SPARE_PLACES: usize = 3;
/// Size at which rows are written to blocks: large enough that many are only in logs.
const FLUSH_BYTES: &str = "2MB";
/// Tenants, whose rows are led by different nodes.
const TENANTS: u64 = 24;
/// Longest time that a push may wait for its acknowledgement, with all repetitions. The host may be busy.
const LONGEST_PUSH: Duration = Duration::from_secs(60);
const PAUSE: Duration = Duration::from_millis(500);

/// Parameters of a run.
pub struct Plan {
    /// Usual number of nodes.
    pub nodes: usize,
    pub duration: Duration,
    pub seed: u64,
}

impl Plan {
    /// Starts the nodes and the load.
    pub async fn start(&self) -> (Cluster, Arc<Load>) {
        let mut cluster = Cluster::new(self.nodes + SPARE_PLACES, FLUSH_BYTES);
        join_all(cluster.nodes.iter_mut().take(self.nodes).map(Node::start)).await;
        cluster.update_server();
        let load = Arc::new(Load::start(cluster.server.clone(), TENANTS));
        health::wait(&mut cluster, Instant::now(), false, || ()).await;
        (cluster, load)
    }

    /// Lets one change follow another.
    pub async fn run(&self) {
        let mut random = Random(self.seed | 1);
        let (mut cluster, load) = self.start().await;
        let reader = Reader::start(load.clone(), cluster.server.clone(), self.seed);
        let started = Instant::now();
        let began = ProcessorTime::now();
        let mut recoveries = Vec::new();
        while started.elapsed() < self.duration {
            let change = Change::choose(&mut random, &cluster, self.nodes, recoveries.len());
            let changed = Instant::now();
            eprintln!("{:>6.1} s: {change}", started.elapsed().as_secs_f32());
            carry_out(&change, &mut cluster, &load).await;
            let recovery = health::wait(&mut cluster, changed, change.is_sudden(), || reader.check()).await;
            eprintln!("          healthy after {:.1} s", recovery.as_secs_f32());
            recoveries.push(recovery);
        }
        reader.stop().await;
        let longest = load.stop().await;
        load.verify(&cluster.server, load::ALL_EPOCHS).await;
        cluster.server.flush().await;
        load.verify(&cluster.server, load::ALL_EPOCHS).await;
        recoveries.sort_unstable();
        eprintln!(
            "{} changes, {} rows acknowledged, each read once; healthy again after {:.1?} (median), {:.1?} (longest); the longest push \
             took {longest:.1?}; {}",
            recoveries.len(),
            load.acknowledged(),
            recoveries[recoveries.len() / 2],
            recoveries[recoveries.len() - 1],
            began.explain()
        );
        assert!(longest < LONGEST_PUSH, "a push took {longest:?}; {}", began.explain());
    }
}

/// Lets nodes go and come. Rows that are acknowledged from then on belong to a new epoch.
pub async fn carry_out(change: &Change, cluster: &mut Cluster, load: &Load) {
    change.begin(cluster).await;
    cluster.update_server();
    load.begin_epoch();
    change.end(cluster);
    cluster.update_server();
}

/// Reads all rows again and again, while nodes go and come.
struct Reader {
    stop: Arc<AtomicBool>,
    task: JoinHandle<()>,
}

impl Reader {
    fn start(load: Arc<Load>, server: ClusterClient, seed: u64) -> Self {
        let stop = Arc::<AtomicBool>::default();
        let stopped = stop.clone();
        let mut random = Random(!seed | 1);
        let task = tokio::spawn(async move {
            while !stopped.load(Ordering::Relaxed) {
                load.verify(&server, load::RECENT_EPOCHS).await;
                load.verify_epoch(&server, random.below(load.epochs() as u64) as usize).await;
                tokio::time::sleep(PAUSE).await;
            }
        });
        Self { stop, task }
    }

    /// Fails when rows were missing or duplicated. The reason is printed already.
    fn check(&self) {
        assert!(!self.task.is_finished(), "rows are not read once");
    }

    async fn stop(self) {
        self.stop.store(true, Ordering::Relaxed);
        self.task.await.unwrap();
    }
}
