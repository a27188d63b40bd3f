//! Rejects a node that would start a second cluster on a running cluster's bucket.
//!
//! A node is never rejected only because nobody responds: a partition and lagging DNS look the same. The
//! other cluster must show through the bucket that it is alive, and this node's settings must differ from its
//! members' settings.

use super::{Gossip, Message};
use crate::identity::presence::Record;
use crate::join::JoinTargets;
use crate::membership::Digest;
use crate::rpc::is_rejected;
use base::{ErrorKind, Result};
use std::time::Duration;
use tokio::time::Instant;

/// Time that a cluster has to find this node at its own join addresses, after it has renewed its record.
const CALL_WAIT: Duration = Duration::from_secs(5);
/// Interval at which the members are polled during this wait.
const CALL_PAUSE: Duration = Duration::from_millis(100);

impl Gossip {
    /// The presence record of this node.
    pub(super) fn record(&self) -> Record {
        let own = self.members.own();
        let view = self.members.view();
        Record::of_node(&own, &view, &self.identity(), self.join_addresses.settings())
    }

    /// Fails if a cluster that this node cannot join is running on the bucket. `resolved` are the join addresses.
    pub(super) async fn refuse_second_cluster(&self, resolved: &JoinTargets) -> Result<()> {
        match self.check_presence(resolved).await {
            Err(error) if error.kind() != ErrorKind::Conflict => {
                tracing::warn!(%error, "cannot check yet whether another cluster uses this bucket");
                Ok(())
            }
            checked => checked,
        }
    }

    /// Looks in the presence records for a running server or cluster with another secret or, if this node is
    /// new, without a join address in common. Returns a conflict if that is a single server, if it rejects
    /// this node's credentials, or if it does not become a member within `CALL_WAIT`.
    async fn check_presence(&self, resolved: &JoinTargets) -> Result<()> {
        let own = self.record();
        let listing = self.presence.read().await?;
        // Members may have join addresses of their own, and a name that cannot be resolved yet may lead to the cluster.
        let must_share_address = !self.identity().was_member() && resolved.errors.is_empty();
        let is_foreign =
            |other: &Record| !own.shares_key(other) || must_share_address && !own.shares_join_address(other);
        let Some(other) = self.presence.find_running(&listing, &is_foreign).await? else { return Ok(()) };
        if other.is_of_single_server() {
            return Err(self.presence.refusal(&other, "this node cannot join it"));
        }
        if !own.shares_key(&other) {
            return Err(self
                .presence
                .refusal(&other, "it has another trefoil.cluster_secret than this node"));
        }
        let reason = match self.call(&other.address, Message::Digest(Digest::default())).await {
            Err(error) if is_rejected(&error) => {
                "it does not accept the certificate or the secret of this node"
            }
            Ok(answer) if answer.from.incarnation == other.incarnation && !self.meets(&other).await => {
                "memberlist.join_members of this node does not lead to it"
            }
            Err(_) if !self.meets(&other).await => {
                "this new node cannot reach it, and has other memberlist.join_members"
            }
            _ => return Ok(()),
        };
        Err(self.presence.refusal(&other, reason))
    }

    /// Whether the cluster of `other` calls this node soon, or the join addresses lead to it by then.
    async fn meets(&self, other: &Record) -> bool {
        let started = Instant::now();
        while !self.presence.is_member(other) {
            if started.elapsed() >= CALL_WAIT {
                return self.look_for_others(&self.resolve().await, true).await.is_ok()
                    && self.presence.is_member(other);
            }
            tokio::time::sleep(CALL_PAUSE).await;
        }
        true
    }
}
