//! How a node becomes a member: it looks who is there, and later tells everybody that it takes part.
//!
//! A node listens before it looks, and tells all others before it is ready. So of two nodes that start together at least one
//! finds the other, and no ready node is unknown to another ready one.

use super::{Answer, Gossip, Message, SenderInfo};
use crate::member::Member;
use crate::membership::Digest;
use crate::rpc::{is_refused, is_rejected};
use base::{Error, ErrorKind, Result};
use futures_util::future::join_all;
use model::BoxFuture;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Longest wait for other members when names may not lead to them yet: DNS answers are up to half a minute old.
const OTHERS_WAIT: Duration = Duration::from_secs(10);
/// Time between two searches during this wait.
const SEARCH_PAUSE: Duration = Duration::from_millis(500);

impl Gossip {
    /// Looks for other members and takes over what they know, without telling them of this node. Returns also when there are
    /// none yet.
    ///
    /// # Errors
    /// [`ErrorKind::Conflict`] when this node must not start: its name is taken, or all nodes that were found belong to another
    /// cluster or use another bucket.
    pub fn join(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let (own_name, bucket) = (self.members.own().name.clone(), &self.bucket);
            // The first node creates the id. If there are others, and the bucket has none, it is not theirs.
            let read = self.identity().read(bucket).await;
            let has_bucket = read.is_ok();
            self.keep(read)?;
            if has_bucket {
                self.keep(Ok(self.identity().with_mark(bucket, &own_name).await))?;
            }
            let looked = self.look_for_others().await;
            self.keep(Ok(self.identity().without_mark(bucket, &own_name).await))?;
            let looked = looked?;
            if !has_bucket || self.identity().is_complete() {
                return Ok(());
            }
            if let Some(other) = looked {
                // It may have been the first node a moment ago.
                let read = self.identity().read(bucket).await;
                read.iter()
                    .try_for_each(|read| read.check_existence(&own_name, &other.cluster, &other.name))?;
            }
            self.complete_identity().await
        })
    }

    /// Asks the nodes at all join addresses what they know. Returns one that knows the id of its bucket.
    async fn look_for_others(&self) -> Result<Option<SenderInfo>> {
        let resolved = self.resolve().await;
        let looking = resolved.addresses.iter().map(|address| self.look(address));
        let own_name = self.members.own().name.clone();
        let (mut refusal, mut others) = (None, Vec::new());
        for (address, answer) in resolved.addresses.iter().zip(join_all(looking).await) {
            self.note(address, answer.as_ref().map(|speaker| &speaker.name));
            match answer {
                Ok(speaker) => others.extend(Some(speaker).filter(|speaker| speaker.name != own_name)),
                Err(error) => {
                    if !is_refused(&error) {
                        tracing::info!(address, %error, "a join address does not answer as a member");
                    }
                    refusal = refusal_of(address, error).or(refusal);
                }
            }
        }
        self.check_name().await?;
        // Members that call this node do not count: they know an earlier start of it.
        match refusal {
            Some(refusal) if others.is_empty() => return Err(refusal),
            Some(refusal) => tracing::warn!(error = %refusal, "a join address leads to a node of others"),
            None => {}
        }
        Ok(others.into_iter().find(|speaker| speaker.cluster.is_complete()))
    }

    /// Tells all members of this node. Returns when they know it; or when there are no others, as far as can be found out.
    pub fn announce(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let (started, mut told) = (Instant::now(), BTreeSet::new());
            loop {
                // The cluster is new, or the join addresses would have led to others. Who starts now finds this node.
                let is_first = !self.search_once().await.may_be_outdated || self.identity.lock().is_new();
                // Each answer may name further members.
                loop {
                    let others = self.others().into_iter().filter(|other| other.is_healthy);
                    let new: Vec<_> = others.filter(|other| told.insert(other.member.name.clone())).collect();
                    if new.is_empty() {
                        break;
                    }
                    join_all(new.iter().map(|other| self.exchange_with(&other.member))).await;
                }
                let has_waited = started.elapsed() >= OTHERS_WAIT;
                match self.others().len() {
                    0 if has_waited || is_first => {
                        tracing::info!("no other member yet, serving alone");
                        return;
                    }
                    0 if started.elapsed() < SEARCH_PAUSE => {
                        tracing::info!(timeout = ?OTHERS_WAIT, "waiting for other members");
                    }
                    0 => {}
                    members => {
                        tracing::info!(members, "joined the cluster");
                        return;
                    }
                }
                tokio::time::sleep(SEARCH_PAUSE).await;
            }
        })
    }

    /// Asks the node at `address` what it knows, without telling of this one. Returns who answered.
    async fn look(&self, address: &str) -> Result<SenderInfo> {
        let Answer { from, reply } = self.call(address, Message::Digest(Digest::default())).await?;
        let own = self.members.own();
        if from.name == own.name && from.incarnation != own.incarnation {
            self.conflict.send_replace(Some(Arc::new(Member {
                incarnation: from.incarnation,
                address: address.to_owned(),
                ..Member::clone(&own)
            })));
        } else if let Some(same_name) = reply.news.member(&own.name).filter(|_| from.name != own.name) {
            self.conflict.send_replace(Some(same_name.clone()));
        }
        // Records about a process of the own name are checked afterwards.
        let _ = self.members.merge(reply.news);
        Ok(from)
    }

    /// Refuses to start under a name that a living process has. Of two that start together, the later one is refused.
    async fn check_name(&self) -> Result<()> {
        let other = self.conflict.borrow().clone();
        match other {
            Some(other)
                if self.is_alive(&other).await && other.incarnation < self.members.own().incarnation =>
            {
                Err(self.name_conflict(&other))
            }
            _ => Ok(()),
        }
    }

    /// Whether `other`, a record with this node's name, belongs to another living process. If not, it is an earlier start of this
    /// one, which is then replaced.
    pub(super) async fn is_alive(&self, other: &Member) -> bool {
        let own = self.members.own();
        // Two processes cannot listen at one address.
        if other.address != own.address
            && let Ok(answer) = self.call(&other.address, Message::Digest(Digest::default())).await
            && answer.from.name == own.name
            && answer.from.incarnation != own.incarnation
        {
            return true;
        }
        let next = other.incarnation.saturating_add(1);
        self.members.update_own(|own| own.incarnation = own.incarnation.max(next));
        false
    }

    pub(super) fn name_conflict(&self, other: &Member) -> Error {
        Error::new(
            ErrorKind::Conflict,
            format!(
                "the node at {} is called {:?}, too; give each node its own common.ring.instance_id",
                other.address, other.name
            ),
        )
    }
}

/// The reason why the node at `address` and this one do not belong together. `None` if that node was not reached.
fn refusal_of(address: &str, error: Error) -> Option<Error> {
    if is_rejected(&error) {
        let text = format!(
            "the process at {address} in memberlist.join_members does not accept this node; all nodes need the same \
             trefoil.cluster_secret"
        );
        return Some(Error::new(ErrorKind::Conflict, text).with_source(error));
    }
    (error.kind() == ErrorKind::Conflict).then_some(error)
}
