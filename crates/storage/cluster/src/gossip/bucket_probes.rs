//! Probes of the bucket by this node and its peers, for a [`BucketTrial`]. There are none while all
//! requests of this node succeed.

use super::{Gossip, Message};
use crate::fitness::BucketTrial;
use crate::member::Role;
use bucket::Access;
use rand::seq::IteratorRandom as _;
use std::time::Duration;
use tokio::time::sleep;

/// Time between two probes by this node. `OUTAGE_PAUSE` is added after a peer's probe has failed too.
const INTERVAL: Duration = Duration::from_secs(1);
const OUTAGE_PAUSE: Duration = Duration::from_secs(3);
/// Timeout for this node's own probe. `PEER_TIMEOUT` is much shorter, so that a bucket that is slow for every
/// node does not make this node look unfit.
const OWN_TIMEOUT: Duration = Duration::from_secs(5);
const PEER_TIMEOUT: Duration = Duration::from_millis(1500);

impl Gossip {
    /// Finds out whether this node alone cannot use the bucket. Never returns.
    pub(super) async fn watch_bucket(&self) {
        let mut failed: Option<Access> = None;
        loop {
            sleep(INTERVAL).await;
            let is_unfit = self.members.bucket_trial(|trial| trial.failure().is_some());
            // A node that has been refused writes must show that it can write again.
            failed = failed.filter(|_| is_unfit).max(self.doubted_access());
            let result = match failed {
                Some(access) => self.bucket.try_access(access, OWN_TIMEOUT).await,
                None => Ok(()),
            };
            let now_ns = self.members.clock().monotonic_ns();
            let has_failed = result.is_err();
            self.members.bucket_trial(|trial| match result {
                Ok(()) => trial.note_success(now_ns),
                Err(failure) => trial.note_failure(failure.to_string()),
            });
            if let Some(access) =
                failed.filter(|_| has_failed && self.members.bucket_trial(|trial| trial.needs_peer()))
            {
                let has_succeeded = self.ask_for_probe(access).await;
                self.members.bucket_trial(|trial| trial.note_peer(has_succeeded));
                if !has_succeeded {
                    sleep(OUTAGE_PAUSE).await;
                }
            }
        }
    }

    /// Marks a starting node that could not read the bucket as unfit if a peer can read it. One success of a
    /// peer suffices, because the node may have been unfit before its restart, and must not take work or
    /// clients meanwhile.
    pub(super) async fn judge_start_without_bucket(&self) {
        if self.ask_for_probe(Access::Read).await {
            let failure = "its first request has failed".to_owned();
            self.members.bucket_trial(|trial| *trial = BucketTrial::failed(failure));
            self.members.judge_fitness();
        }
    }

    /// Returns the kind of bucket access that has recently failed on this node; `None` if there is none, or
    /// no peer to compare with.
    fn doubted_access(&self) -> Option<Access> {
        // The credentials of other roles may allow no writes on purpose.
        let roles = self.members.own().configured_roles();
        let must_write = roles.contains(&Role::Ingester) || roles.contains(&Role::Compactor);
        let needed = [Access::Read].into_iter().chain(must_write.then_some(Access::Write));
        let doubted = needed.filter(|access| self.bucket.has_failed(*access)).min();
        doubted.filter(|_| !self.members.peer_clocks().is_empty())
    }

    /// Asks a random fit peer to probe the bucket with `access`. Returns whether the probe succeeded.
    async fn ask_for_probe(&self, access: Access) -> bool {
        let view = self.members.view();
        // Nodes that report their clocks also support this message.
        let peers = self.members.peer_clocks().into_iter().filter_map(|peer| view.member(&peer.name));
        let peer = peers.filter(|peer| peer.member.unfitness.is_none()).choose(&mut rand::rng());
        let Some(peer) = peer else { return false };
        let message = Message::ProbeBucket { writes: access == Access::Write };
        self.call(&peer.member.address, message).await.is_ok_and(|answer| answer.can_use_bucket)
    }

    /// Probes the bucket for a peer.
    pub(super) async fn probe_for_peer(&self, writes: bool) -> bool {
        let access = if writes { Access::Write } else { Access::Read };
        self.bucket.try_access(access, PEER_TIMEOUT).await.is_ok()
    }
}
