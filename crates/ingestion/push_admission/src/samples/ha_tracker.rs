//! Deduplicates pairs of Prometheus servers that scrape the same targets (`accept_ha_samples`). Such a pair
//! is called a cluster here. Only the samples of its elected replica are stored, and if that replica falls
//! silent, another one takes over.
//!
//! Elections are saved, so that they survive a restart, and are shared with other nodes:
//! [`HaTracker::elections`] exports them, and [`HaTracker::merge`] imports them. If Trefoil runs on several
//! nodes, a node asks its [`Arbiter`] before it elects a replica.

use base::unit::{MS_NS, SECOND_NS};
use hashbrown::HashMap;
use model::{BoxFuture, Tenant};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::sync::OnceLock;

/// Time without samples of the accepted replica after which another one takes over, unless it is set.
const FAILOVER_NS: i64 = 30 * SECOND_NS;

/// Clusters of all tenants that are remembered. Samples of further ones are stored from every replica.
const CLUSTERS_MAX: usize = 10_000;

/// The accepted replica of each cluster.
#[derive(Debug)]
pub struct HaTracker {
    /// This state belongs to [`tenant_state::StateKind::HaElections`].
    clusters: Mutex<HashMap<(Tenant, Vec<u8>), AcceptedReplica>>,
    failover_ns: i64,
    arbiter: OnceLock<Box<dyn Arbiter>>,
}

/// Decides on elections for all nodes of a cluster.
pub trait Arbiter: Send + Sync + std::fmt::Debug {
    /// Merges the decision on `candidate` into `tracker`. Does nothing if no node answers.
    fn decide<'a>(&'a self, tracker: &'a HaTracker, candidate: &'a Candidate) -> BoxFuture<'a, ()>;
}

/// A replica that has sent samples while its cluster had no live accepted replica.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Candidate {
    /// Owner of the samples.
    pub tenant: Tenant,
    /// Value of the cluster's label.
    pub cluster: Vec<u8>,
    /// Value of the replica's label.
    pub replica: Vec<u8>,
    /// Arrival time of the replica's request, in Unix nanoseconds.
    pub received_ns: i64,
}

#[derive(Clone, Debug, PartialEq)]
struct AcceptedReplica {
    name: Vec<u8>,
    /// Time of the replica's last request, in Unix nanoseconds.
    received_ns: i64,
    /// Time at which the replica was elected, in Unix nanoseconds.
    elected_ns: i64,
    /// Time of the previously elected replica's last request, in Unix nanoseconds.
    predecessor_ns: i64,
}

/// The accepted replica of a cluster, as it is saved.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Election {
    /// Owner of the samples.
    pub tenant: String,
    /// Value of the cluster's label.
    pub cluster: String,
    /// Value of the replica's label.
    pub replica: String,
    /// Time at which the replica was elected, in Unix milliseconds.
    pub elected_ms: i64,
    /// Time of the replica's last request, in Unix milliseconds.
    pub received_ms: i64,
    /// Time of the previously elected replica's last request, in Unix milliseconds. A stored election may lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub predecessor_ms: Option<i64>,
}

impl AcceptedReplica {
    fn election(&self, (tenant, cluster): &(Tenant, Vec<u8>)) -> Election {
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        Election {
            tenant: tenant.as_str().to_owned(),
            cluster: text(cluster),
            replica: text(&self.name),
            elected_ms: self.elected_ns / MS_NS,
            received_ms: self.received_ns / MS_NS,
            predecessor_ms: Some(self.predecessor_ns / MS_NS),
        }
    }
}

impl Default for HaTracker {
    fn default() -> Self {
        Self::new(FAILOVER_NS)
    }
}

impl HaTracker {
    /// A tracker that accepts another replica after `failover_ns` without samples.
    pub fn new(failover_ns: i64) -> Self {
        Self { clusters: Mutex::default(), failover_ns: failover_ns.max(1), arbiter: OnceLock::new() }
    }

    /// Leaves elections to `arbiter` from now on. Only the first call has an effect.
    pub fn set_arbiter(&self, arbiter: Box<dyn Arbiter>) {
        let _ = self.arbiter.set(arbiter);
    }

    /// Whether a request for `cluster` at `now_ns` needs [`HaTracker::elect`] first. The accepted replica may only seem silent or
    /// missing, because it sends to other nodes.
    pub fn needs_arbiter(&self, tenant: &Tenant, cluster: &[u8], now_ns: i64) -> bool {
        if self.arbiter.get().is_none() {
            return false;
        }
        let clusters = self.clusters.lock();
        match clusters.get(&(tenant.clone(), cluster.to_vec())) {
            Some(accepted) => self.is_silent(accepted, now_ns),
            None => clusters.len() < CLUSTERS_MAX,
        }
    }

    /// Settles which replica of the candidate's cluster is accepted. This node decides alone if the arbiter does not answer, because
    /// double samples are better than none.
    pub async fn elect(&self, candidate: &Candidate) {
        if let Some(arbiter) = self.arbiter.get() {
            arbiter.decide(self, candidate).await;
        }
        self.accepts(&candidate.tenant, &candidate.cluster, &candidate.replica, candidate.received_ns);
    }

    fn is_silent(&self, accepted: &AcceptedReplica, now_ns: i64) -> bool {
        now_ns.saturating_sub(accepted.received_ns) > self.failover_ns
    }

    /// Whether samples that `replica` of `cluster` sends at `now_ns` are stored. This also elects `replica`
    /// if the cluster has no accepted replica, or if that replica is silent.
    pub fn accepts(&self, tenant: &Tenant, cluster: &[u8], replica: &[u8], now_ns: i64) -> bool {
        let is_silent = |accepted: &AcceptedReplica| self.is_silent(accepted, now_ns);
        let mut clusters = self.clusters.lock();
        let key = (tenant.clone(), cluster.to_vec());
        if let Some(accepted) = clusters.get_mut(&key) {
            if accepted.name == replica {
                accepted.received_ns = now_ns;
                return true;
            }
            if !is_silent(accepted) {
                return false;
            }
        }
        if clusters.len() >= CLUSTERS_MAX && !clusters.contains_key(&key) {
            clusters.retain(|_, accepted| !is_silent(accepted));
        }
        if clusters.len() < CLUSTERS_MAX || clusters.contains_key(&key) {
            let predecessor_ns = clusters.get(&key).map_or(now_ns, |accepted| accepted.received_ns);
            let name = replica.to_vec();
            let received_ns = now_ns;
            let elected_ns = now_ns;
            clusters.insert(key, AcceptedReplica { name, received_ns, elected_ns, predecessor_ns });
        }
        true
    }

    /// The time in Unix nanoseconds at which the previously elected replica of `cluster` went silent, or
    /// `i64::MAX` for an unknown cluster.
    pub fn predecessor_ns(&self, tenant: &Tenant, cluster: &[u8]) -> i64 {
        let clusters = self.clusters.lock();
        clusters.get(&(tenant.clone(), cluster.to_vec())).map_or(i64::MAX, |accepted| accepted.predecessor_ns)
    }

    /// Whether `cluster` is new and `tenant` has `clusters_max` others already.
    pub fn exceeds(&self, tenant: &Tenant, cluster: &[u8], clusters_max: usize) -> bool {
        let clusters = self.clusters.lock();
        !clusters.contains_key(&(tenant.clone(), cluster.to_vec()))
            && clusters.keys().filter(|(owner, _)| owner == tenant).count() >= clusters_max
    }

    /// The accepted replica of `cluster`.
    pub fn election(&self, tenant: &Tenant, cluster: &[u8]) -> Option<Election> {
        let key = (tenant.clone(), cluster.to_vec());
        self.clusters.lock().get(&key).map(|accepted| accepted.election(&key))
    }

    /// The accepted replicas of all clusters, sorted by tenant and cluster.
    pub fn elections(&self) -> Vec<Election> {
        let mut elections: Vec<_> =
            self.clusters.lock().iter().map(|(key, accepted)| accepted.election(key)).collect();
        elections.sort();
        elections
    }

    /// Merges the elections of other nodes, or the elections from before a restart. Of two different replicas, the one elected
    /// later wins. For the same replica, the later times are kept: it may have been elected again after another one.
    pub fn merge(&self, elections: &[Election]) {
        let mut clusters = self.clusters.lock();
        for election in elections {
            let Ok(tenant) = Tenant::new(&election.tenant) else { continue };
            let predecessor_ms = election
                .predecessor_ms
                .unwrap_or(election.elected_ms.saturating_sub(self.failover_ns / MS_NS));
            let other = AcceptedReplica {
                name: election.replica.clone().into_bytes(),
                received_ns: election.received_ms.saturating_mul(MS_NS),
                elected_ns: election.elected_ms.saturating_mul(MS_NS),
                predecessor_ns: predecessor_ms.saturating_mul(MS_NS),
            };
            let key = (tenant, election.cluster.clone().into_bytes());
            let count = clusters.len();
            match clusters.get_mut(&key) {
                Some(known) if known.name == other.name => {
                    known.received_ns = known.received_ns.max(other.received_ns);
                    known.elected_ns = known.elected_ns.max(other.elected_ns);
                }
                // Times are saved in milliseconds.
                Some(known) if known.elected_ns / MS_NS >= election.elected_ms => {}
                Some(known) => *known = other,
                None if count < CLUSTERS_MAX => drop(clusters.insert(key, other)),
                None => {}
            }
        }
    }
}

#[cfg(test)]
mod tests;
