//! Elects the replica of each Prometheus HA pair once for the whole cluster, without using the bucket.
//!
//! The three distributors that rank first are the *keepers*. All nodes report to them when an elected replica
//! has sent samples, and consult them before an election.

use super::ClusterNode;
use base::{Error, Result};
use bytes::Bytes;
use cluster::Members;
use cluster::member::{Member, Role};
use cluster::transport::{Request, Service, Transport};
use futures_util::future::{BoxFuture, join_all};
use push_admission::AdmissionState;
use push_admission::samples::{Arbiter, Candidate, Election, HaTracker};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

/// Name of the operation, and of the work by which the keepers are ranked.
const OPERATION: &str = "ha-elections";

const KEEPERS: usize = 3;

/// Timeout of a request to a keeper. A push waits for the response.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Time between two reports to the keepers.
const REPORT_INTERVAL: Duration = Duration::from_secs(2);

/// Pause between two checks whether a node that was paused knows the others again.
const WAKING_PAUSE: Duration = Duration::from_millis(200);

/// Maximum number of these pauses in one push. The limit is needed because a node that has left the cluster
/// has no more heartbeats, and so appears to be resuming from a pause until it exits.
const WAKING_PAUSES_MAX: usize = 20;

/// A request to a keeper. The answer is the election of the candidate's cluster, if there is one.
#[derive(Serialize, Deserialize)]
struct Message {
    /// Elections that the keeper merges first.
    elections: Vec<Election>,
    candidate: Option<Candidate>,
    /// Whether the keeper elects the candidate if its cluster has no live replica.
    decides: bool,
}

impl ClusterNode {
    /// Lets the keepers decide on the HA replicas of `admission`, and lets this node be one of them.
    pub fn share_ha_elections(&self, admission: &Arc<AdmissionState>) {
        let Some(network) = &self.network else { return };
        network.services.add(OPERATION, Arc::new(KeeperService(admission.clone())));
        let keepers = Keepers { members: self.members.clone(), transport: network.client.clone() };
        admission.ha_tracker.set_arbiter(Box::new(keepers.clone()));
        let admission = admission.clone();
        base::task::spawn_restarting("ha_reports", move || {
            keepers.clone().report_regularly(admission.clone())
        });
    }
}

#[derive(Clone)]
struct Keepers {
    members: Members,
    transport: Arc<dyn Transport>,
}

impl std::fmt::Debug for Keepers {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Keepers").finish_non_exhaustive()
    }
}

impl Keepers {
    async fn report_regularly(self, admission: Arc<AdmissionState>) {
        let mut reported = Vec::new();
        loop {
            tokio::time::sleep(REPORT_INTERVAL).await;
            reported = self.report(&admission.ha_tracker, &reported).await;
        }
    }

    /// Sends the elections that are not in `reported`, which must be sorted, and returns all current
    /// elections. A lost report does no harm, because the replica's next push causes a new one.
    async fn report(&self, tracker: &HaTracker, reported: &[Election]) -> Vec<Election> {
        let all = tracker.elections();
        let elections: Vec<_> =
            all.iter().filter(|election| reported.binary_search(election).is_err()).cloned().collect();
        if !elections.is_empty() {
            self.ask_all(&Message { elections, candidate: None, decides: false }).await;
        }
        all
    }

    /// Sends `message` to all keepers. Returns the keepers that responded, in rank order, with their
    /// responses.
    async fn ask_all(&self, message: &Message) -> Vec<(Arc<Member>, Option<Election>)> {
        let mut keepers = self.members.ranked(Role::Distributor, OPERATION);
        keepers.truncate(KEEPERS);
        let answers = join_all(keepers.iter().map(|keeper| self.ask(keeper, message))).await;
        keepers.into_iter().zip(answers).filter_map(|(keeper, answer)| Some((keeper, answer.ok()?))).collect()
    }

    async fn ask(&self, keeper: &Member, message: &Message) -> Result<Option<Election>> {
        let request = Request { operation: OPERATION, body: encode(message)?, timeout: TIMEOUT };
        let answer = self.transport.send(&keeper.address, request).await;
        decode(&answer.inspect_err(|error| {
            tracing::debug!(keeper = %keeper.name, %error, "cannot exchange the elected HA replicas with a node");
        })?)
    }
}

impl Arbiter for Keepers {
    /// Collects what all keepers know, because the first may have just started. If no replica is live, the first keeper that has
    /// answered decides, so that only one of two simultaneous candidates wins.
    fn decide<'a>(&'a self, tracker: &'a HaTracker, candidate: &'a Candidate) -> BoxFuture<'a, ()> {
        let Candidate { tenant, cluster, received_ns, .. } = candidate;
        let message = move |decides| Message {
            elections: Vec::from_iter(tracker.election(tenant, cluster)),
            candidate: Some(candidate.clone()),
            decides,
        };
        Box::pin(async move {
            for _ in (0..WAKING_PAUSES_MAX).take_while(|_| self.members.is_waking()) {
                tokio::time::sleep(WAKING_PAUSE).await;
            }
            let answers = self.ask_all(&message(false)).await;
            answers.iter().for_each(|(_, election)| tracker.merge(election.as_slice()));
            if let Some((first, _)) = answers.first()
                && tracker.needs_arbiter(tenant, cluster, *received_ns)
                && let Ok(election) = self.ask(first, &message(true)).await
            {
                tracker.merge(election.as_slice());
            }
        })
    }
}

/// Answers the operation [`OPERATION`].
struct KeeperService(Arc<AdmissionState>);

impl Service for KeeperService {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move {
            let Message { elections, candidate, decides } = decode(&body)?;
            let tracker = &self.0.ha_tracker;
            tracker.merge(&elections);
            let election = candidate.and_then(|Candidate { tenant, cluster, replica, received_ns }| {
                if decides {
                    tracker.accepts(&tenant, &cluster, &replica, received_ns);
                }
                tracker.election(&tenant, &cluster)
            });
            encode(&election)
        })
    }
}

fn encode(value: &impl Serialize) -> Result<Bytes> {
    serde_json::to_vec(value)
        .map(Bytes::from)
        .map_err(|e| Error::bug("elections have no JSON").with_source(e))
}

fn decode<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Result<T> {
    serde_json::from_slice(bytes)
        .map_err(|e| Error::invalid("cannot read the elections of another node").with_source(e))
}

#[cfg(test)]
mod tests;
