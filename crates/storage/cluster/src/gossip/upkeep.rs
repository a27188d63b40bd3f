//! Keeps the identity of a running cluster in the bucket and on the disk.
//!
//! One member, the keeper, maintains the cluster id and the presence record, so that the number of requests to the bucket does
//! not grow with the cluster. Two keepers at a time do no harm.

use super::Gossip;
use crate::installation::Start;
use crate::member::{Role, State};
use base::{Error, ErrorKind, Result};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Time between two checks of the members.
const TICK: Duration = Duration::from_secs(1);
/// The keeper reads the id with every sixth renewal of its presence record.
const ID_ROUNDS: u64 = 6;
/// Maximum number of member addresses that are stored on the disk.
const ADDRESSES_MAX: usize = 16;
/// Number of members with which a node that has started without the bucket checks its identity, once the bucket answers.
const WITNESSES: usize = 3;

/// Work that a node has to do in the bucket.
enum Duty {
    /// The node has started without the bucket, and must still check that the bucket belongs to its cluster.
    CheckIdentity,
    /// The node is the keeper.
    KeepBucket,
    /// Another member is the keeper, or all are leaving.
    StandBy,
}

/// Limits the work in the bucket to one round per renewal interval of the presence record, although duties
/// are checked at each tick.
struct Schedule {
    next_round: Instant,
    rounds_as_keeper: u64,
}

impl Gossip {
    /// The id of the cluster, once the bucket has confirmed it.
    pub fn installation_id(&self) -> Option<String> {
        self.identity.lock().confirmed_id()
    }

    /// The way in which this node has started, once the bucket has confirmed the id.
    pub fn decided_start(&self) -> Option<Start> {
        self.identity.lock().start()
    }

    /// Whether the disk, the bucket or a member has reported an id, which shows that the installation has reached its bucket before.
    pub(super) fn has_heard_of_id(&self) -> bool {
        self.identity.lock().has_id()
    }

    /// The member that maintains the id and the presence record; `None` when all are leaving.
    pub(super) fn keeper(&self) -> Option<Arc<str>> {
        let view = self.members.view();
        let healthy = view.members().iter().filter(|status| status.is_healthy).map(|status| &status.member);
        let candidates = healthy.filter(|member| member.state != State::Leaving);
        // Among fit nodes ingesters come first, because the credentials of other roles may not allow writes to the bucket.
        let keeper = candidates
            .min_by_key(|member| (member.unfitness.is_some(), !member.roles.contains(&Role::Ingester)));
        keeper.map(|member| member.name.clone())
    }

    /// Runs the periodic duties of this node. Returns only if the bucket was unavailable at the start and turns out to belong to
    /// another cluster.
    pub(super) async fn upkeep(&self) -> Error {
        let mut schedule = Schedule { next_round: Instant::now(), rounds_as_keeper: 0 };
        loop {
            self.note_addresses();
            self.tell_of_other_side();
            if let Err(conflict) = self.do_duty(&mut schedule).await {
                return conflict;
            }
            sleep(TICK).await;
        }
    }

    fn duty(&self) -> Duty {
        if !self.identity.lock().is_complete() {
            Duty::CheckIdentity
        } else if self.keeper() == Some(self.members.own().name.clone()) {
            Duty::KeepBucket
        } else {
            Duty::StandBy
        }
    }

    /// Does the work that is due. Fails only if the bucket does not belong to the cluster.
    async fn do_duty(&self, schedule: &mut Schedule) -> Result<()> {
        let now = Instant::now();
        let next_round = now + self.presence.interval();
        match self.duty() {
            Duty::StandBy => {
                self.presence.pause();
                *self.id_conflict.lock() = None;
            }
            Duty::CheckIdentity | Duty::KeepBucket if now < schedule.next_round => {}
            Duty::CheckIdentity => {
                match self.check_late().await {
                    Err(error) if error.kind() == ErrorKind::Conflict => return Err(error),
                    Err(error) => tracing::error!(%error, "cannot check the id of the cluster"),
                    Ok(()) => {}
                }
                // During an outage the check is repeated at each tick. It costs no request then, and the end of the outage must
                // be noticed before blocks are written.
                if self.bucket.outage().is_none() {
                    schedule.next_round = next_round;
                }
            }
            Duty::KeepBucket => {
                schedule.next_round = next_round;
                schedule.rounds_as_keeper += 1;
                let was_removed = self.renew_presence().await;
                if was_removed || schedule.rounds_as_keeper.is_multiple_of(ID_ROUNDS) {
                    self.restore_id().await;
                }
            }
        }
        Ok(())
    }

    /// Announces by gossip whether unreachable nodes are using the same bucket.
    fn tell_of_other_side(&self) {
        let sees_other_side = self.presence.conflict().is_some();
        if self.members.own().sees_other_side != sees_other_side {
            self.members.update_own(|own| own.sees_other_side = sees_other_side);
        }
    }

    /// Returns the addresses of up to `limit` other members that are healthy.
    fn healthy_addresses(&self, limit: usize) -> Vec<String> {
        let healthy = self.others().into_iter().filter(|other| other.is_healthy);
        healthy.take(limit).map(|other| other.member.address.clone()).collect()
    }

    /// Saves the addresses of other members on the disk. A node that is alone keeps the addresses that it
    /// saved before.
    fn note_addresses(&self) {
        let addresses = self.healthy_addresses(ADDRESSES_MAX);
        // The lock is not held while the file is written. Nothing else changes the identity of a running node.
        let mut identity = self.identity();
        if !addresses.is_empty() && identity.last_addresses() != addresses {
            identity.note_addresses(addresses);
            *self.identity.lock() = identity;
        }
    }

    /// Runs the startup checks that need the bucket, if the bucket answers now.
    async fn check_late(&self) -> Result<()> {
        if !self.keep(self.identity().read(&self.bucket).await)? {
            return Ok(());
        }
        let addresses = BTreeSet::from_iter(self.healthy_addresses(WITNESSES));
        let mut refusal = None;
        let mut others = Vec::new();
        for answer in self.ask_all(&addresses, true).await {
            match answer {
                Ok(answer) => others.push(answer.from),
                Err(error) if error.kind() == ErrorKind::Conflict => refusal = Some(error),
                // A member that does not answer says nothing about the bucket.
                Err(_) => {}
            }
        }
        if let Some(refusal) = refusal.filter(|_| others.is_empty()) {
            return Err(refusal);
        }
        // The other members may have started without the bucket too, so they prove nothing.
        self.refuse_second_cluster(&self.resolve().await).await?;
        self.bucket.end_search();
        self.complete_identity(&others).await
    }

    /// Renews the presence record, and returns whether it had been removed.
    async fn renew_presence(&self) -> bool {
        let was_removed = self.presence.renew(self.record()).await.unwrap_or_else(|error| {
            if self.bucket.outage().is_none() {
                tracing::warn!(%error, "cannot renew the presence record of this cluster; will try again");
            }
            false
        });
        if was_removed {
            // The list of disks may have vanished together with the presence record.
            self.bucket.count_change(crate::disk_list::FOLDER);
            // A starting node may have removed the record, and is waiting to be found.
            self.search_once().await;
        }
        was_removed
    }

    /// Puts the id and the stored secret of the cluster back if the bucket has lost them, and reports if the bucket has another id.
    async fn restore_id(&self) {
        let conflict = self.keep(self.identity().complete(&self.bucket).await).err();
        let mut reported = self.id_conflict.lock();
        if let Some(error) = &conflict
            && reported.is_none()
        {
            tracing::error!(error = error.to_string(), "no node of this cluster can restart");
        }
        *reported = conflict.map(|error| error.to_string());
    }
}
