//! Gossip: how the records of all members reach every node, and which members are healthy.
//!
//! Once a second, a node exchanges its knowledge with a few random peers. It sends a [`Digest`] of the
//! versions that it has. The `Reply` contains the [`News`] that the node lacks, and the names of the members
//! whose records the peer wants in return. Each member increments its heartbeat; a member whose heartbeat
//! stops is unhealthy after [`UNHEALTHY_NS`]. Gossip does not say which members *should* be running: see
//! [`crate::expected`].
//!
//! [`Membership`] is a plain state machine: its callers pass the time and carry the messages. Wrongly
//! suspecting a member costs a few bytes and loses no rows, so plain heartbeats suffice, without indirect
//! probes.

mod known_disks;

use crate::disks::Disk;
use crate::installation::Roster;
use crate::member::{Member, Role, State, unfitness};
use crate::ring::Ring;
use rand::RngExt;
use rand::seq::IteratorRandom as _;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;

const SECOND_NS: i64 = 1_000_000_000;
/// Time between two rounds of gossip.
pub const ROUND_NS: i64 = SECOND_NS;
/// Number of peers that a node calls in each round.
pub const FANOUT: usize = 2;
/// Time without a new heartbeat after which a member is unhealthy.
pub const UNHEALTHY_NS: i64 = 10 * SECOND_NS;
/// Time without a new heartbeat after which the gossip record of a member is dropped, so that nobody calls it or waits for its work any
/// longer. The member stays missing.
pub const RECORD_EXPIRY_NS: i64 = 600 * SECOND_NS;
/// Gap in a node's own heartbeats after which the others may have taken over its work. Heartbeats need a round or two to reach them.
const PAUSE_NS: i64 = UNHEALTHY_NS - 2 * ROUND_NS;
/// Time that a node needs after such a gap to exchange heartbeats with its peers again.
const WAKING_NS: i64 = 3 * ROUND_NS;
/// Maximum number of members that a node accepts from others, so that a broken peer cannot fill the memory.
pub const MAX_MEMBERS: usize = 10_000;

/// All members as one node knows them, itself included.
#[derive(Clone, Debug)]
pub struct Membership {
    own_name: Arc<str>,
    entries: BTreeMap<Arc<str>, Entry>,
    /// The members that the installation expects.
    pub(crate) expected: Arc<Roster>,
    /// Members whose records were dropped, so that peers which still know them do not bring them back.
    forgotten: BTreeMap<Arc<str>, Tombstone>,
    /// Disks that belong to no healthy member and may still hold unflushed rows.
    missing_disks: Arc<[Disk]>,
    /// Whether any source has reported which disks there are.
    knows_disks: bool,
    /// Whether nodes may be running that this one has never reached.
    pub(crate) may_have_strangers: bool,
    /// Time of the first heartbeat after this node's last pause.
    woke_ns: Option<i64>,
}

#[derive(Clone, Debug)]
struct Tombstone {
    /// Last heartbeat that was heard.
    beat: Beat,
    /// When the record was dropped. Every peer drops it within [`RECORD_EXPIRY_NS`], so the tombstone is kept twice as long.
    since_ns: i64,
    /// Whether an operator has removed the member on this node. If so, this node gossips the removal.
    is_removed: bool,
}

#[derive(Clone, Debug)]
struct Entry {
    member: Arc<Member>,
    heartbeat: u64,
    /// Time of the last new heartbeat.
    heard_ns: i64,
    /// Whether the member has refused a connection since its last heartbeat.
    is_suspect: bool,
    /// Whether all rows that the member has ingested are in blocks, and this node has read the catalogue
    /// since. A new heartbeat normally resets it.
    is_released: bool,
    /// Announcement of the member's disk from a source other than its current record, which has none right
    /// after a start.
    earlier: Option<Disk>,
}

/// Incarnation and heartbeat counter of a member. A greater value is more recent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Beat {
    incarnation: u64,
    heartbeat: u64,
}

/// Versions of all records that a node has: the first message of an exchange.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Digest {
    entries: Vec<DigestEntry>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct DigestEntry {
    name: Arc<str>,
    beat: Beat,
    version: u64,
}

/// Records and heartbeats that the receiver lacks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct News {
    entries: Vec<NewsEntry>,
    /// Members that an operator has removed on the sender, each with its last heartbeat.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    removed: Vec<(Arc<str>, Beat)>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct NewsEntry {
    member: Arc<Member>,
    heartbeat: u64,
    /// Time since the sender heard this heartbeat. Without it, a dead member would look alive to every node
    /// that learns about it for the first time.
    age_ns: i64,
}

impl News {
    /// The record of `name`, if it is among the news.
    pub fn member(&self, name: &str) -> Option<&Arc<Member>> {
        self.members().find(|member| *member.name == *name)
    }

    /// All records among the news.
    pub fn members(&self) -> impl Iterator<Item = &Arc<Member>> {
        self.entries.iter().map(|entry| &entry.member)
    }

    /// The records of the members whose heartbeat the sender has heard within [`UNHEALTHY_NS`].
    pub fn running_members(&self) -> impl Iterator<Item = &Arc<Member>> {
        self.entries.iter().filter(|entry| entry.age_ns <= UNHEALTHY_NS).map(|entry| &entry.member)
    }
}

/// Answer to a [`Digest`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reply {
    /// News for the sender of the digest.
    pub news: News,
    /// Members for which the digest's sender has news.
    pub wanted: Vec<Arc<str>>,
}

/// Another process runs under this node's name and started later, so this process must stop accepting rows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NameConflict {
    /// The record of the other process.
    pub other: Arc<Member>,
}

/// A member with its health, as one node sees it.
#[derive(Clone, Debug)]
pub struct MemberStatus {
    /// The record.
    pub member: Arc<Member>,
    /// Whether the member's heartbeat was heard within [`UNHEALTHY_NS`], and it has refused no connection
    /// since.
    pub is_healthy: bool,
    /// Time of its last new heartbeat, Unix nanoseconds.
    pub heard_ns: i64,
    /// Whether all rows that the member has ingested are in blocks that this node knows.
    pub is_released: bool,
}

impl Membership {
    /// The membership of a node that knows only itself.
    pub fn new(own: Member, now_ns: i64) -> Self {
        let own_name = own.name.clone();
        let entry = Entry {
            member: Arc::new(own),
            heartbeat: 1,
            heard_ns: now_ns,
            is_suspect: false,
            is_released: false,
            earlier: None,
        };
        let entries = BTreeMap::from([(own_name.clone(), entry)]);
        Self {
            entries,
            own_name,
            expected: Arc::default(),
            forgotten: BTreeMap::new(),
            missing_disks: Arc::default(),
            knows_disks: false,
            may_have_strangers: false,
            woke_ns: None,
        }
    }

    /// This node's own record.
    pub fn own(&self) -> &Arc<Member> {
        &self.entries[&self.own_name].member
    }

    /// Changes this node's own record, which others learn with the next rounds.
    pub fn update_own(&mut self, change: impl FnOnce(&mut Member)) {
        if let Some(entry) = self.entries.get_mut(&self.own_name) {
            let member = Arc::make_mut(&mut entry.member);
            let before = member.clone();
            change(member);
            if *member != before {
                member.version = before.version + 1;
            }
        }
    }

    /// Begins a gossip round: increments this node's heartbeat, drops the records of members that were silent
    /// for too long, and returns the members to call. An ingester's record is kept while it may have
    /// unflushed rows or may be running behind a partition.
    pub fn begin_round(&mut self, now_ns: i64, random: &mut impl RngExt) -> Vec<Arc<Member>> {
        if self.has_missed_heartbeats(now_ns) {
            self.woke_ns = Some(now_ns);
        }
        if let Some(own) = self.entries.get_mut(&self.own_name) {
            own.heartbeat += 1;
            own.heard_ns = now_ns;
        }
        let is_silent = |entry: &Entry| {
            // A node that has left does not rejoin as the same process.
            let patience_ns =
                if entry.member.state == State::Leaving { UNHEALTHY_NS } else { RECORD_EXPIRY_NS };
            now_ns.saturating_sub(entry.heard_ns) > patience_ns
        };
        let has_other_side =
            self.entries.values().any(|entry| entry.member.sees_other_side && self.is_healthy(entry, now_ns));
        let is_needed = |entry: &Entry| {
            let may_be_cut_off = has_other_side && entry.member.state != State::Leaving;
            let may_have_rows = !entry.is_released || may_be_cut_off;
            entry.member.roles.contains(&Role::Ingester) && may_have_rows
        };
        let silent = self.entries.values().filter(|entry| is_silent(entry) && !is_needed(entry));
        for name in silent.map(|entry| entry.member.name.clone()).collect::<Vec<_>>() {
            self.add_tombstone(&name, false, now_ns);
        }
        self.forgotten
            .retain(|_, tombstone| now_ns.saturating_sub(tombstone.since_ns) < 2 * RECORD_EXPIRY_NS);
        // Unhealthy members are called, too: that is how the two halves of a healed network find each other again.
        let others = self.entries.values().filter(|entry| entry.member.name != self.own_name);
        others.map(|entry| entry.member.clone()).sample(random, FANOUT)
    }

    /// Whether this node was paused until a moment ago. Its peers may have done its work meanwhile, and they
    /// seem dead to this node only because it has missed their heartbeats.
    pub fn is_waking(&self, now_ns: i64) -> bool {
        self.has_missed_heartbeats(now_ns) || self.woke_ns.is_some_and(|woke_ns| now_ns - woke_ns < WAKING_NS)
    }

    fn has_missed_heartbeats(&self, now_ns: i64) -> bool {
        let own = &self.entries[&self.own_name];
        // The first round begins only after the start, which may take long.
        self.entries.len() > 1 && own.heartbeat > 1 && now_ns.saturating_sub(own.heard_ns) > PAUSE_NS
    }

    /// Drops a member here, and soon on the nodes for which it is unhealthy. It rejoins only with a new heartbeat.
    pub fn forget(&mut self, name: &str, now_ns: i64) {
        self.add_tombstone(name, true, now_ns);
    }

    fn add_tombstone(&mut self, name: &str, is_removed: bool, now_ns: i64) {
        if let Some(tombstone) = self.forgotten.get_mut(name) {
            tombstone.is_removed = is_removed;
        } else if *name != *self.own_name
            && let Some((name, entry)) = self.entries.remove_entry(name)
        {
            self.forgotten.insert(name, Tombstone { beat: entry.beat(), since_ns: now_ns, is_removed });
        }
    }

    /// Notes that a connection to `name` was rejected, so that it counts as unhealthy until its next heartbeat.
    pub fn suspect(&mut self, name: &str) {
        if *name != *self.own_name
            && let Some(entry) = self.entries.get_mut(name)
        {
            entry.is_suspect = true;
        }
    }

    /// Returns the versions of all records that this node has.
    pub fn digest(&self) -> Digest {
        let entry = |entry: &Entry| DigestEntry {
            name: entry.member.name.clone(),
            beat: entry.beat(),
            version: entry.member.version,
        };
        Digest { entries: self.entries.values().map(entry).collect() }
    }

    /// Answers the digest of another node.
    pub fn reply(&self, digest: &Digest, now_ns: i64) -> Reply {
        let known: BTreeMap<&str, (Beat, u64)> =
            digest.entries.iter().map(|entry| (&*entry.name, (entry.beat, entry.version))).collect();
        let is_news =
            |entry: &&Entry| known.get(&*entry.member.name).is_none_or(|known| *known < entry.order());
        let is_wanted = |entry: &&DigestEntry| match self.entries.get(&entry.name) {
            Some(own) => own.order() < (entry.beat, entry.version),
            None => self.forgotten.get(&entry.name).is_none_or(|last| last.beat < entry.beat),
        };
        let removed = self.forgotten.iter().filter(|(_, last)| last.is_removed);
        Reply {
            news: News {
                removed: removed.map(|(name, last)| (name.clone(), last.beat)).collect(),
                entries: self.entries.values().filter(is_news).map(|entry| entry.news(now_ns)).collect(),
            },
            wanted: digest.entries.iter().filter(is_wanted).map(|entry| entry.name.clone()).collect(),
        }
    }

    /// News about the members called `wanted`.
    pub fn news_of(&self, wanted: &[Arc<str>], now_ns: i64) -> News {
        let entries = wanted.iter().filter_map(|name| self.entries.get(name));
        News { entries: entries.map(|entry| entry.news(now_ns)).collect(), ..News::default() }
    }

    /// Merges the records that another node has sent. An [outdated](Member::is_outdated) node never becomes a member.
    ///
    /// # Errors
    /// [`NameConflict`] when another process has this node's name and started later. The other records are
    /// still merged.
    pub fn merge(&mut self, news: News, now_ns: i64) -> Result<(), NameConflict> {
        let mut conflict = None;
        for NewsEntry { member, heartbeat, age_ns } in news.entries {
            if member.name == self.own_name {
                if member.incarnation > self.own().incarnation {
                    conflict = Some(NameConflict { other: member });
                }
                continue;
            }
            if member.is_outdated() {
                continue;
            }
            let heard_ns = now_ns.saturating_sub(age_ns.max(0));
            self.merge_one(Entry {
                member,
                heartbeat,
                heard_ns,
                is_suspect: false,
                is_released: false,
                earlier: None,
            });
        }
        // Accept a removal only for a member that is unhealthy here too, and has sent no heartbeat since.
        for (name, beat) in news.removed {
            let silent = self.entries.get(&name).filter(|entry| !self.is_healthy(entry, now_ns));
            if silent.is_some_and(|known| known.beat() <= beat) {
                self.add_tombstone(&name, false, now_ns);
            }
        }
        conflict.map_or(Ok(()), Err)
    }

    /// Merges one peer's entry. The heartbeat and the record are updated separately, each only if it is
    /// newer. A dropped member returns only with a newer heartbeat than its tombstone's.
    fn merge_one(&mut self, new: Entry) {
        let name = new.member.name.clone();
        if let Some(last) = self.forgotten.get(&name) {
            if new.beat() <= last.beat {
                return;
            }
            self.forgotten.remove(&name);
        }
        let mut lost = None;
        let has_room = self.entries.len() < MAX_MEMBERS;
        match self.entries.get_mut(&name) {
            Some(known) => {
                if new.beat() > known.beat() {
                    known.heartbeat = new.heartbeat;
                    known.heard_ns = known.heard_ns.max(new.heard_ns);
                    known.is_suspect = false;
                    // A new heartbeat ends a release, with two exceptions. A node that is leaving still counts heartbeats until
                    // it exits, and the heartbeat of a new process says nothing about the disk of the previous process.
                    let is_restart = new.member.incarnation > known.member.incarnation;
                    known.is_released &= known.member.state == State::Leaving || is_restart;
                }
                if new.member.is_newer_than(&known.member) {
                    lost = known.keep_announcement(&new.member);
                    known.is_released &= known.member.incarnation == new.member.incarnation;
                    known.member = new.member;
                }
            }
            None if has_room => {
                self.entries.insert(name, new);
            }
            None => {}
        }
        lost.into_iter().for_each(|disk| self.add_missing(disk));
    }

    /// All members, ordered by name.
    pub fn members(&self, now_ns: i64) -> Vec<MemberStatus> {
        let status = |entry: &Entry| {
            // A process without a cluster runs no gossip rounds, so its own `heard_ns` is never updated.
            let heard_ns = if entry.member.name == self.own_name { now_ns } else { entry.heard_ns };
            MemberStatus {
                member: entry.member.clone(),
                is_healthy: self.is_healthy(entry, now_ns),
                heard_ns,
                is_released: entry.is_released,
            }
        };
        self.entries.values().map(status).collect()
    }

    fn is_healthy(&self, entry: &Entry, now_ns: i64) -> bool {
        let is_heard =
            entry.member.name == self.own_name || now_ns.saturating_sub(entry.heard_ns) <= UNHEALTHY_NS;
        is_heard && !entry.is_suspect
    }

    /// The ring of the healthy ingesters that accept rows.
    pub fn ring(&self, now_ns: i64) -> Ring {
        Ring::new(leaders(&self.members(now_ns)))
    }
}

impl Entry {
    fn beat(&self) -> Beat {
        Beat { incarnation: self.member.incarnation, heartbeat: self.heartbeat }
    }

    /// Returns a key that is greater for the more recent of two entries with the same name.
    fn order(&self) -> (Beat, u64) {
        (self.beat(), self.member.version)
    }

    fn news(&self, now_ns: i64) -> NewsEntry {
        let age_ns = now_ns.saturating_sub(self.heard_ns).max(0);
        NewsEntry { member: self.member.clone(), heartbeat: self.heartbeat, age_ns }
    }
}

/// Returns the names of the ingesters that lead streams, ascending. Read-only ingesters are left out, unless
/// they are more than a third: the others could not carry their load, and pushes that may fail are better
/// than a cascading failure.
pub fn leaders(members: &[MemberStatus]) -> impl Iterator<Item = Arc<str>> + Clone {
    let active =
        move || members.iter().filter(|status| status.is_healthy && status.member.is_active_ingester());
    // A node without the bucket cannot flush, so its memory would fill up.
    let is_read_only = |member: &Member| member.read_only || member.is_unfit_by(unfitness::BUCKET);
    let read_only = active().filter(|status| is_read_only(&status.member)).count();
    let is_ignored = read_only * 3 > active().count();
    active()
        .filter(move |status| is_ignored || !is_read_only(&status.member))
        .map(|status| status.member.name.clone())
}

#[cfg(test)]
mod tests;
