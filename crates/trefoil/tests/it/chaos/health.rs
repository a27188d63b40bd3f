//! Health of the cluster as it tells it, and waiting for it.

use super::client::ClusterClient;
use super::cluster::Cluster;
use super::machine::{ProcessorTime, check_time};
use serde_json::Value;
use std::fmt;
use std::time::{Duration, Instant};

/// Longest time from a change until the cluster is healthy. The goal is a minute; the host may be busy.
pub const HEALTHY_LIMIT: Duration = Duration::from_secs(15 * 60);
/// Time after which others must have noticed that a node is gone: heartbeats may be missing for ten seconds.
pub const NOTICED: Duration = Duration::from_secs(15);
const PAUSE: Duration = Duration::from_millis(200);

/// Health of the cluster as one node tells it.
#[derive(Clone, Debug)]
pub struct Status {
    pub is_healthy: bool,
    pub problems: Vec<String>,
    /// Number of ingesters that take part.
    pub active: usize,
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let health = if self.is_healthy { "healthy" } else { "not healthy" };
        write!(f, "{health}, {} active ingesters, problems: {:?}", self.active, self.problems)
    }
}

impl Status {
    /// Asks the next node that answers.
    pub async fn ask(server: &ClusterClient) -> Self {
        let began = ProcessorTime::now();
        loop {
            let error = match server.try_get("/cluster/status", &[]).await {
                Ok(status) => return Self::read(&status),
                Err(error) => error,
            };
            check_time(began, HEALTHY_LIMIT, || format!("no node tells its health: {error}"));
            server.turn();
            tokio::time::sleep(PAUSE).await;
        }
    }

    fn read(status: &Value) -> Self {
        let list = |key: &str| status[key].as_array().cloned().unwrap_or_default();
        let is_active = |ingester: &&Value| ingester["state"] == "ACTIVE";
        Self {
            is_healthy: status["healthy"].as_bool().unwrap(),
            problems: list("problems").iter().map(|text| text.as_str().unwrap().to_owned()).collect(),
            active: list("ingesters").iter().filter(is_active).count(),
        }
    }

    /// Forgets the missing nodes whose names `is_gone` accepts, as an operator does. A failure shows in the next status.
    pub async fn forget_missing(&self, server: &ClusterClient, is_gone: impl Fn(&str) -> bool) {
        let missing = self.problems.iter().filter_map(|problem| Some(problem.split_once(" is missing, ")?.0));
        for name in missing.filter(|name| is_gone(name)) {
            let _ = server.post(&format!("/cluster/forget?node={name}")).await;
        }
    }

    /// Whether any node can lose its disk. The disk of a single ingester is the only copy.
    pub fn allows_loss(&self) -> bool {
        self.is_healthy && self.active > 1
    }
}

/// Waits until one more node can go for good. Returns the time from `began` until that was so. `watch` is called all the time.
pub async fn wait(cluster: &mut Cluster, began: Instant, is_sudden: bool, watch: impl Fn()) -> Duration {
    let earliest = if is_sudden { NOTICED } else { Duration::ZERO };
    let processor_time = ProcessorTime::now();
    let mut healthy_since = None;
    loop {
        watch();
        cluster.nodes.iter_mut().for_each(|node| node.check_process());
        cluster.server.turn();
        let status = Status::ask(&cluster.server).await;
        status
            .forget_missing(&cluster.server, |name| cluster.removed.iter().any(|removed| removed == name))
            .await;
        if status.allows_loss() {
            healthy_since.get_or_insert_with(Instant::now);
        } else {
            healthy_since = None;
        }
        if let Some(since) = healthy_since
            && began.elapsed() >= earliest
        {
            return since - began;
        }
        check_time(processor_time, HEALTHY_LIMIT, || status.to_string());
        tokio::time::sleep(PAUSE).await;
    }
}
