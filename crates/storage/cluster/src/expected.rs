//! The members that the installation expects, which its record lists.
//!
//! Gossip shows which members are running, and the record shows which should be. A member enters the record
//! when it becomes active. If it goes down without leaving, it is *missing* until it returns, a new member
//! with its roles replaces it, or an operator forgets it. The record also has the retention settings of each
//! compactor, so that they still count while the compactor is down.
//!
//! Each node writes its own entry. The others write it for a node that cannot write to the bucket. A node
//! acts on its conclusions before they are stored, so that neither an outage nor a full disk holds them up.

mod roster;

use crate::installation::{Description, ExpectedMember, InstallationRecord, Revision, Roster};
use crate::member::{Role, State};
use crate::members::Members;
use crate::view::View;
use base::{Error, ErrorKind, Result};
use model::BoxFuture;
use parking_lot::{Mutex, MutexGuard};
use roster::Observations;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, timeout};
use xxhash_rust::xxh3::xxh3_128;

/// Time between two comparisons of the cached record with gossip. A comparison needs no request to the
/// bucket.
const TICK: Duration = Duration::from_secs(1);
/// Timeout for one read or update of the record in the bucket.
const TIMEOUT: Duration = Duration::from_secs(5);
/// Time by which a change of the record may delay the end of a process.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(3);
/// Time that a member has to write its own entry before the other members write it.
const PATIENCE: Duration = Duration::from_secs(10);
/// Time between two reads of the record while a member is missing. That member may be behind a network
/// partition, so gossip would not announce its changes to the record.
const POLL_INTERVAL: Duration = Duration::from_secs(60);
/// Maximum backoff after a failed request. The first pause is one [`TICK`].
const PAUSE_MAX: Duration = Duration::from_secs(30);

/// The retention of a compactor other than this node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerRetention {
    /// Name of the compactor.
    pub node: Arc<str>,
    /// Digest and content of its settings. `None` if it has not stored them yet.
    pub settings: Option<DigestedSettings>,
    /// Whether the compactor has left gracefully, so that its settings stop counting after a while.
    pub has_left: bool,
}

/// A digest and the settings that it identifies. These are the settings that delete data, in a format that
/// the server defines.
pub type DigestedSettings = (Arc<str>, Arc<Value>);

/// Keeps the members in the record of the installation up to date, and tells [`Members`] whom to expect.
pub struct ExpectedMembers {
    record: Arc<InstallationRecord>,
    members: Members,
    own_retention: Mutex<Option<DigestedSettings>>,
    observations: Mutex<Observations>,
    joined: Notify,
    /// `None` until this process has read the record from the bucket.
    peer_retention: watch::Sender<Option<Vec<PeerRetention>>>,
}

/// The state that decides when the next request is sent.
#[derive(Default)]
struct Schedule {
    read_at: Option<Instant>,
    /// The highest revision that peers had announced before the last read. The same number does not trigger
    /// another read, because a record that was reset would never reach it.
    announced_revision: u64,
    /// The members that were silent at the last comparison. A member that dies just after its start may have
    /// stored its entry without announcing it.
    silent: BTreeSet<Arc<str>>,
    /// Time since which the entries of other members are out of date.
    outdated_since: Option<Instant>,
    /// Time of the last request and the pause after it, if it has failed.
    failure: Option<(Instant, Duration)>,
}

impl ExpectedMembers {
    /// Tells `members` of the members in the newest revision that `record` knows.
    pub fn new(record: Arc<InstallationRecord>, members: Members) -> Self {
        let listed = record.current().description.members.clone();
        let expected = Self {
            observations: Mutex::new(Observations::new(&members, listed)),
            record,
            members,
            own_retention: Mutex::default(),
            joined: Notify::new(),
            peer_retention: watch::Sender::new(None),
        };
        expected.publish(false);
        expected
    }

    /// Announces the `settings` by which this node destroys data, if it is a compactor.
    pub fn set_retention(&self, settings: Value) {
        if self.members.own().configured_roles().contains(&Role::Compactor) {
            let digest: Arc<str> = format!("{:032x}", xxh3_128(settings.to_string().as_bytes())).into();
            *self.own_retention.lock() = Some((digest.clone(), Arc::new(settings)));
            self.members.update_own(|own| own.retention = Some(digest));
        }
    }

    /// Follows the retention of the other compactors, which is `None` until the record has been read from the bucket.
    pub fn watch_peer_retention(&self) -> watch::Receiver<Option<Vec<PeerRetention>>> {
        self.peer_retention.subscribe()
    }

    /// Makes this node an expected member. Call it after the node has found all running members, because it
    /// may replace a member that is down. Returns when [`ExpectedMembers::run`] has stored the entry, or
    /// after a short timeout, so that the failure of a ready node is noticed.
    pub fn join(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.observe().join();
            self.publish(false);
            self.joined.notify_one();
            let mut revisions = self.record.watch();
            let own = self.members.own();
            let is_own = |member: &ExpectedMember| member.incarnation == own.incarnation;
            let stored = revisions
                .wait_for(|revision| revision.description.members.get(&own.name).is_some_and(is_own));
            let _ = timeout(TICK, stored).await;
        })
    }

    fn observe(&self) -> MutexGuard<'_, Observations> {
        let mut observations = self.observations.lock();
        observations.update(&self.members, &self.record.current().description.members);
        observations
    }

    /// Compares the record with gossip. Runs until it is dropped.
    pub fn run(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let mut schedule = Schedule::default();
            loop {
                drop(self.observe());
                self.publish(schedule.read_at.is_some());
                if schedule.failure.is_none_or(|(at, pause)| at.elapsed() >= pause) {
                    let result = self.synchronize(&mut schedule).await;
                    schedule.note(result);
                }
                let _ = timeout(TICK, self.joined.notified()).await;
            }
        })
    }

    /// Reads the record if it may have changed, and writes it if it is out of date. This node's own entry and
    /// settings are written at once, and other members' entries after `PATIENCE`.
    async fn synchronize(&self, schedule: &mut Schedule) -> Result<()> {
        let view = self.members.view();
        let healthy = view.members().iter().filter(|status| status.is_healthy);
        let announced = healthy.map(|status| status.member.record_revision).max().unwrap_or(0);
        let is_behind = announced > self.record.current().number && announced != schedule.announced_revision;
        let is_poll_due =
            |at: Instant| at.elapsed() >= POLL_INTERVAL && view.missing_members().next().is_some();
        let silent =
            view.members().iter().filter(|status| !status.is_healthy).map(|status| &status.member.name);
        let silent = BTreeSet::from_iter(silent.cloned());
        let is_unlisted = |name: &Arc<str>| !self.record.current().description.members.contains_key(name);
        let may_be_listed = silent.difference(&schedule.silent).any(is_unlisted);
        if is_behind || may_be_listed || schedule.read_at.is_none_or(is_poll_due) {
            within(TIMEOUT, self.record.refresh()).await?;
            (schedule.read_at, schedule.announced_revision) = (Some(Instant::now()), announced);
            self.observations.lock().note_reading(&self.members);
            self.publish(true);
        }
        schedule.silent = silent;
        let revision = self.record.current();
        let observations = self.observations.lock().clone();
        let stored = &revision.description.members;
        let own_name = view.own_name();
        let wanted = observations.applied_to(stored, &view);
        schedule.outdated_since =
            (wanted != *stored).then(|| schedule.outdated_since.unwrap_or_else(Instant::now));
        let lacks_settings = self.own_retention.lock().as_ref().is_some_and(|(digest, _)| {
            observations.has_joined() && !revision.description.retention.contains_key(digest)
        });
        if lacks_settings
            || wanted.get(own_name) != stored.get(own_name)
            || schedule.outdated_since.is_some_and(|since| since.elapsed() >= PATIENCE)
        {
            self.store(TIMEOUT, &|roster| *roster = observations.applied_to(roster, &view)).await?;
            schedule.outdated_since = None;
        }
        self.observations.lock().note_stored(&observations);
        Ok(())
    }

    /// Applies `edit` to the members in the record, and keeps exactly the settings that they refer to.
    async fn store(&self, limit: Duration, edit: &(dyn Fn(&mut Roster) + Sync)) -> Result<()> {
        let own_retention = self.own_retention.lock().clone();
        let change = |description: &mut Description| {
            let Description { members, retention, .. } = description;
            edit(members);
            if let Some((digest, settings)) = own_retention.clone() {
                retention.entry(digest).or_insert(settings);
            }
            retention
                .retain(|digest, _| members.values().any(|member| member.retention.as_ref() == Some(digest)));
        };
        within(limit, self.record.change(&change)).await?;
        self.observations.lock().note_reading(&self.members);
        self.publish(true);
        Ok(())
    }

    /// Publishes the expected members and the peers' retention within this process. `is_read` says whether
    /// the record has been read from the bucket.
    fn publish(&self, is_read: bool) {
        // The lock keeps older conclusions from replacing newer ones.
        let observations = self.observations.lock();
        let revision = self.record.current();
        let view = self.members.view();
        let roster = observations.applied_to(&revision.description.members, &view);
        if is_read {
            let peers = Some(self.peer_retention_in(&roster, &revision, &view));
            self.peer_retention.send_if_modified(|known| std::mem::replace(known, peers.clone()) != peers);
        }
        let is_known = self.members.read(|membership, _| {
            *membership.expected == roster && membership.own().record_revision == revision.number
        });
        if !is_known {
            self.members.change(|membership, _| {
                membership.expected = Arc::new(roster);
                membership.update_own(|own| own.record_revision = revision.number);
            });
        }
    }

    /// Returns the retention of the other compactors. A compactor whose gossip record is ahead of its entry
    /// counts with both settings. The exception is a full bucket: the entry cannot be updated then, and its
    /// old settings would forbid the shorter retention that frees space.
    fn peer_retention_in(&self, roster: &Roster, revision: &Revision, view: &View) -> Vec<PeerRetention> {
        let stored = roster.iter().filter(|(_, member)| member.has_role(Role::Compactor));
        let mut peers: BTreeMap<_, _> =
            stored.map(|(name, member)| ((name, &member.retention), member.has_left)).collect();
        for member in view.members().iter().filter(|status| status.is_healthy).map(|status| &status.member) {
            if member.state != State::Leaving && member.configured_roles().contains(&Role::Compactor) {
                if let Some(entry) = roster.get(&member.name)
                    && entry.incarnation <= member.incarnation
                    && self.record.is_bucket_full()
                {
                    peers.remove(&(&member.name, &entry.retention));
                }
                peers.insert((&member.name, &member.retention), false);
            }
        }
        let own = self.own_retention.lock().clone();
        let settings_of = |digest: &Arc<str>| {
            let stored =
                revision.description.retention.get(digest).map(|settings| (digest.clone(), settings.clone()));
            stored.or_else(|| own.clone().filter(|(own, _)| own == digest))
        };
        let others = peers.into_iter().filter(|((name, _), _)| !view.is_own(name));
        let peer = |((node, digest), has_left): ((&Arc<str>, &Option<Arc<str>>), bool)| PeerRetention {
            node: node.clone(),
            settings: digest.as_ref().and_then(settings_of),
            has_left,
        };
        others.map(peer).collect()
    }

    /// Records that this node leaves gracefully. If the bucket does not respond, the members that learn about
    /// the departure record it later.
    pub fn leave(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let view = self.members.view();
            let observations = self.observe().clone().leaving(&self.members.own());
            let edit = |roster: &mut Roster| *roster = observations.applied_to(roster, &view);
            if let Err(error) = self.store(LEAVE_TIMEOUT, &edit).await {
                tracing::warn!(%error, "cannot record in the bucket that this node leaves");
            }
        })
    }

    /// Stops expecting the member called `name`, and returns whether it was expected.
    ///
    /// # Errors
    /// [`ErrorKind::Conflict`] if the member runs; errors of the bucket.
    pub fn forget<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<bool>> {
        Box::pin(async move {
            let view = self.members.view();
            if view
                .member(name)
                .is_some_and(|status| status.is_healthy && status.member.state != State::Leaving)
            {
                let text =
                    format!("{name} is running; stop it with SIGTERM, which makes it leave the cluster");
                return Err(Error::new(ErrorKind::Conflict, text));
            }
            let was_expected =
                within(TIMEOUT, self.record.refresh()).await?.description.members.contains_key(name);
            if was_expected {
                self.store(TIMEOUT, &|roster| drop(roster.remove(name))).await?;
                tracing::info!(member = name, "an operator has forgotten a member");
            }
            Ok(was_expected)
        })
    }
}

impl Schedule {
    fn note(&mut self, result: Result<()>) {
        let before = self.failure.take();
        if let Err(error) = result {
            if before.is_none() {
                tracing::warn!(%error, "cannot update the members in the installation's record; will try again");
            }
            self.failure = Some((Instant::now(), before.map_or(TICK, |(_, pause)| PAUSE_MAX.min(2 * pause))));
        }
    }
}

async fn within<T>(limit: Duration, request: BoxFuture<'_, Result<T>>) -> Result<T> {
    timeout(limit, request).await.unwrap_or_else(|_| Err(Error::unavailable("the bucket answers too slowly")))
}

#[cfg(test)]
mod tests;
