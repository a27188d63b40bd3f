//! The [`ChangeCounters`] of a cluster. Each member keeps its counters in its own record, so gossip carries
//! them.

use super::{Gossip, Message};
use crate::member::State;
use crate::members::Members;
use crate::membership::MemberStatus;
use bucket::{ChangeCounters, ChangeCounts, Coverage};
use futures_util::future::{BoxFuture, join_all};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::{Arc, Weak};
use std::time::Duration;

/// Maximum time that a write waits until all members are notified. Slower members learn of it in later gossip
/// rounds.
const PUBLISH_TIMEOUT: Duration = Duration::from_millis(500);

struct GossipedCounters {
    members: Members,
    /// The reference is weak to avoid a cycle: `Gossip` owns the bucket, which owns these counters.
    gossip: Weak<Gossip>,
}

impl Gossip {
    /// Makes the bucket count its changes in the record of this node, and watch the counts of the others. Call it before
    /// [`Gossip::join`].
    pub fn count_changes(self: &Arc<Self>) {
        let counters = GossipedCounters { members: self.members.clone(), gossip: Arc::downgrade(self) };
        self.bucket.set_change_counters(Box::new(counters));
    }

    /// Sends the record of this node to all healthy members, so that they need not wait for the next rounds of gossip.
    async fn publish_counts(&self) {
        let own = self.members.own();
        // A joining node must not announce itself as a side effect: its startup decides when the others learn
        // of it.
        if own.state == State::Joining {
            return;
        }
        let news = self
            .members
            .read(|membership, now_ns| membership.news_of(std::slice::from_ref(&own.name), now_ns));
        let mut others = self.others();
        others.retain(|other| other.is_healthy);
        let telling =
            others.iter().map(|other| self.call(&other.member.address, Message::News(news.clone())));
        let _ = tokio::time::timeout(PUBLISH_TIMEOUT, join_all(telling)).await;
    }
}

impl ChangeCounters for GossipedCounters {
    fn read(&self, folder: &str) -> ChangeCounts {
        let view = self.members.view();
        let mut digest = DefaultHasher::new();
        let mut coverage = Coverage::Complete;
        let concerns = |changed: &str| changed == folder || changed.is_empty() || folder.is_empty();
        for MemberStatus { member, is_healthy, .. } in view.members() {
            let counts = member.changes.iter().filter(|(changed, _)| concerns(changed));
            // A process may end before it has announced its last change, so its successor counts as a change.
            (&member.name, member.incarnation).hash(&mut digest);
            counts.for_each(|count| count.hash(&mut digest));
            if !is_healthy {
                coverage = Coverage::SilentMember;
            }
        }
        ChangeCounts { digest: digest.finish(), coverage }
    }

    fn increment(&self, folder: &str) {
        self.members.update_own(|own| {
            *own.changes.entry(folder.to_owned()).or_default() += 1;
        });
    }

    fn publish(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            if let Some(gossip) = self.gossip.upgrade() {
                gossip.publish_counts().await;
            }
        })
    }
}

#[cfg(test)]
mod tests;
