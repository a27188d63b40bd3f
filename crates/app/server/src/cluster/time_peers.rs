//! Nodes pass on a time that the operator has confirmed, and tell each other why their clocks are in doubt.

use super::ClusterNode;
use crate::stores::Stores;
use api::cluster::TimeConfirmation;
use base::clock::TOLERANCE_NS;
use base::{Error, Result};
use bytes::Bytes;
use cluster::Members;
use cluster::checked_json::to_json;
use cluster::confirmed_time::{ReceiveTimes, Timekeeper};
use cluster::member::Member;
use cluster::transport::{NoTransport, Request, Service, Transport};
use futures_util::future::{BoxFuture, join_all};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

/// Name of the operation. The response says why the node doubts its clock, or is empty if it does not.
const OPERATION: &str = "confirmed_time";

/// Timeouts for asking a peer whether it doubts its clock, and for a confirmation, which waits for the disk.
const QUESTION_TIMEOUT: Duration = Duration::from_secs(1);
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Serialize, Deserialize)]
struct Message {
    /// The time that the operator confirms, in Unix nanoseconds; `None` if the request only asks whether the
    /// node doubts its clock.
    confirm_ns: Option<i64>,
}

/// The confirmed time of all nodes.
#[derive(Clone)]
pub struct ClusterTime {
    own: Arc<Timekeeper>,
    members: Members,
    transport: Arc<dyn Transport>,
}

impl ClusterNode {
    /// Starts `timekeeper`, and lets it answer other nodes.
    pub fn keep_time(&self, timekeeper: Arc<Timekeeper>, stores: &Stores) -> ClusterTime {
        let keeper = timekeeper.clone();
        let stores = stores.clone();
        let receive_times: ReceiveTimes = Arc::new(move || stores.receive_times_ns());
        let bucket = self.disks.bucket().clone();
        let members = self.members.clone();
        base::task::spawn_restarting("confirmed_time", move || {
            keeper.clone().run(receive_times.clone(), bucket.clone(), members.clone())
        });
        let transport: Arc<dyn Transport> = match &self.network {
            Some(network) => {
                network.services.add(OPERATION, Arc::new(TimeService(timekeeper.clone())));
                network.client.clone()
            }
            None => Arc::new(NoTransport),
        };
        ClusterTime { own: timekeeper, members: self.members.clone(), transport }
    }
}

impl ClusterTime {
    /// Returns one line for each node whose clock is in doubt. Only the nodes whose gossiped confirmed time
    /// lags behind their clock are queried.
    pub async fn notes(&self) -> Vec<String> {
        let view = self.members.view();
        let mut peers = self.members.peer_clocks();
        peers.retain(|peer| peer.ahead_ns.saturating_sub(peer.confirmed_ahead_ns) > TOLERANCE_NS);
        let lagging = peers.iter().filter_map(|peer| view.member(&peer.name));
        let questions = lagging.map(|status| async {
            let answer = self.send(&status.member, None, QUESTION_TIMEOUT).await;
            let doubt =
                answer.unwrap_or_else(|error| format!("the system clock is not confirmed, and {error}"));
            (status.member.name.clone(), doubt)
        });
        let mut doubts = join_all(questions.collect::<Vec<_>>()).await;
        doubts.push((self.members.own().name.clone(), self.own.doubt().unwrap_or_default()));
        doubts.retain(|(_, doubt)| !doubt.is_empty());
        doubts.sort_unstable();
        doubts.into_iter().map(|(name, doubt)| format!("on {name}, {doubt}")).collect()
    }

    /// Confirms to all members that the current time is `time_ns`, and returns each member's result.
    pub async fn confirm(&self, time_ns: i64) -> Vec<TimeConfirmation> {
        let view = self.members.view();
        let confirmations = view.members().iter().map(|status| async {
            let member = &status.member;
            let confirmed = if view.is_own(&member.name) {
                self.own.confirm(time_ns).await
            } else {
                self.send(member, Some(time_ns), CONFIRMATION_TIMEOUT).await.map(drop)
            };
            TimeConfirmation {
                name: member.name.to_string(),
                error: confirmed.err().map(|error| error.to_string()),
            }
        });
        join_all(confirmations.collect::<Vec<_>>()).await
    }

    async fn send(&self, member: &Member, confirm_ns: Option<i64>, timeout: Duration) -> Result<String> {
        let request =
            Request { operation: OPERATION, body: to_json(&Message { confirm_ns })?.into(), timeout };
        let answer = self.transport.send(&member.address, request).await?;
        Ok(String::from_utf8_lossy(&answer).into_owned())
    }
}

/// Answers the requests of other nodes.
struct TimeService(Arc<Timekeeper>);

impl Service for TimeService {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move {
            let Message { confirm_ns } = serde_json::from_slice(&body)
                .map_err(|e| Error::invalid("cannot read the request about the time").with_source(e))?;
            if let Some(time_ns) = confirm_ns {
                self.0.confirm(time_ns).await?;
            }
            Ok(self.0.doubt().unwrap_or_default().into())
        })
    }
}
