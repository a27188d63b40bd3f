//! Members and ring as one node sees them at one moment.

use crate::disks::{CopySet, Disk};
use crate::installation::{ExpectedMember, Roster};
use crate::member::{Member, Role, State};
use crate::membership::{MemberStatus, Membership, leaders};
use crate::ring::Ring;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tokio::sync::watch;

/// Provides the current view, and wakes the tasks that wait for a change.
pub type ViewReceiver = watch::Receiver<Arc<View>>;

/// Immutable snapshot of the members and the ring. Each change produces a new view.
#[derive(Clone, Debug)]
pub struct View {
    own_name: Arc<str>,
    members: Vec<MemberStatus>,
    expected: Arc<Roster>,
    ring: Arc<Ring>,
    missing_disks: Arc<[Disk]>,
    knows_disks: bool,
    may_have_strangers: bool,
}

impl View {
    /// Creates the first view of `membership`.
    pub fn new(membership: &Membership, now_ns: i64) -> Self {
        let members = membership.members(now_ns);
        let ring = Ring::shared(leaders(&members));
        let missing_disks = membership.missing_disks().clone();
        let knows_disks = membership.knows_disks();
        Self {
            own_name: membership.own().name.clone(),
            members,
            expected: membership.expected.clone(),
            ring,
            missing_disks,
            knows_disks,
            may_have_strangers: membership.may_have_strangers,
        }
    }

    /// The view after a change of `membership`. The ring is recomputed only if the set of ingesters that
    /// accept rows has changed.
    #[must_use]
    pub fn update(&self, membership: &Membership, now_ns: i64) -> Self {
        let members = membership.members(now_ns);
        let ring = if leaders(&members).eq(self.ring.names().iter().cloned()) {
            self.ring.clone()
        } else {
            Ring::shared(leaders(&members))
        };
        let missing_disks = membership.missing_disks().clone();
        let knows_disks = membership.knows_disks();
        Self {
            own_name: self.own_name.clone(),
            members,
            expected: membership.expected.clone(),
            ring,
            missing_disks,
            knows_disks,
            may_have_strangers: membership.may_have_strangers,
        }
    }

    /// Name of the node that has this view.
    pub fn own_name(&self) -> &Arc<str> {
        &self.own_name
    }

    /// All members, ordered by name.
    pub fn members(&self) -> &[MemberStatus] {
        &self.members
    }

    /// Ring of the healthy ingesters that accept rows.
    pub fn ring(&self) -> &Ring {
        &self.ring
    }

    /// The member called `name`.
    pub fn member(&self, name: &str) -> Option<&MemberStatus> {
        let at = self.members.binary_search_by(|status| (*status.member.name).cmp(name)).ok()?;
        self.members.get(at)
    }

    /// Whether the member called `name` is known and healthy.
    pub fn is_healthy(&self, name: &str) -> bool {
        self.member(name).is_some_and(|status| status.is_healthy)
    }

    /// The members that the installation expects, and that neither run nor have left gracefully.
    pub fn missing_members(&self) -> impl Iterator<Item = (&Arc<str>, &ExpectedMember)> {
        let is_accounted_for =
            |status: &MemberStatus| status.is_healthy || status.member.state == State::Leaving;
        self.expected.iter().filter(move |(name, member)| {
            !member.has_left && !self.member(name).is_some_and(is_accounted_for)
        })
    }

    /// The names of the [missing members](View::missing_members) that are ingesters.
    pub fn missing_ingesters(&self) -> impl Iterator<Item = &Arc<str>> {
        self.missing_members().filter(|(_, member)| member.has_role(Role::Ingester)).map(|(name, _)| name)
    }

    /// The missing members that have no gossip record, so that [`View::members`] lacks them.
    pub fn unlisted_members(&self) -> impl Iterator<Item = (&Arc<str>, &ExpectedMember)> {
        self.missing_members().filter(|(name, _)| self.member(name).is_none())
    }

    /// All ingesters that have a gossip record, also unhealthy ones.
    pub fn all_ingesters(&self) -> impl Iterator<Item = &MemberStatus> {
        self.members.iter().filter(|status| status.member.roles.contains(&Role::Ingester))
    }

    /// Returns the ingesters that may have unflushed rows, including unhealthy ones.
    pub fn ingesters(&self) -> impl Iterator<Item = &MemberStatus> {
        self.all_ingesters().filter(|status| !status.is_released)
    }

    /// Returns the disks that belong to no healthy member and may still hold unflushed rows.
    pub fn missing_disks(&self) -> &[Disk] {
        &self.missing_disks
    }

    /// Whether the bucket, its local copy or another node has reported which disks there were. Until then, it
    /// is unknown what is missing.
    pub fn knows_disks(&self) -> bool {
        self.knows_disks
    }

    /// Whether every server that may use the bucket announces its changes. That requires that every known disk belongs to a
    /// healthy member.
    pub fn all_announce_changes(&self) -> bool {
        self.knows_disks() && self.missing_disks().is_empty()
    }

    /// The stored format version as this node knows it, with the release of this node.
    pub fn format_version(&self) -> Option<(u32, &str)> {
        let record = self.member(&self.own_name)?.member.format.as_ref()?;
        Some((record.stored?, &record.release))
    }

    /// Whether `member` reads the stored format version.
    pub fn reads_stored_formats(&self, member: &Member) -> bool {
        self.format_version().is_none_or(|(version, _)| version <= member.reads_format())
    }

    /// Number of ingesters among which new rows are copied: the running ingesters, plus any that are down
    /// with unflushed rows.
    pub fn ingester_count(&self) -> usize {
        let staying = self.ingesters().filter(|status| status.member.state != State::Leaving).count();
        let is_away = |disk: &&Disk| self.member(&disk.node).is_none();
        let away: BTreeSet<&str> =
            self.missing_disks().iter().filter(is_away).map(|disk| &*disk.node).collect();
        staying + away.len()
    }

    /// Returns how many write-ahead logs must have a new row before it is acknowledged, for the replication
    /// factor `copies`. Missing ingesters count, so failures never lower the quorum.
    pub fn write_quorum(&self, copies: usize) -> usize {
        // Add the missing ingesters that `ingester_count` leaves out, such as those whose rows are all in
        // blocks.
        let is_counted = |name: &str| match self.member(name) {
            Some(status) => !status.is_released,
            None => self.missing_disks.iter().any(|disk| *disk.node == *name),
        };
        let released = self.missing_ingesters().filter(|name| !is_counted(name)).count();
        copies.min(self.ingester_count() + released) / 2 + 1
    }

    /// Returns how many write-ahead logs a reader can assume to have an acknowledged row. Missing ingesters
    /// whose rows are in blocks do not count, because the writer may have learnt before the reader that they were forgotten.
    pub fn quorum(&self, copies: usize) -> usize {
        copies.min(self.ingester_count()) / 2 + 1
    }

    /// Returns the disks of the ingesters that may have unflushed rows, including this node's own disk.
    pub fn disks(&self, copies: usize) -> Vec<Disk> {
        let mut disks: BTreeMap<Arc<str>, Disk> = BTreeMap::new();
        let of_members = self.ingesters().map(|status| self.disk(&status.member, copies));
        // The record of a member that is gone may be older than what it has reported to the bucket.
        for disk in of_members.chain(self.missing_disks().iter().cloned()) {
            if disks.get(&disk.id).is_none_or(|known| known.number < disk.number) {
                disks.insert(disk.id.clone(), disk);
            }
        }
        disks.into_values().collect()
    }

    /// Returns the disk of `member`. If the member has announced nothing yet, its copies are assumed to be on
    /// any of the other ingesters.
    fn disk(&self, member: &Member, copies: usize) -> Disk {
        if let Some(disk) = member.announced_disk() {
            return disk;
        }
        let id = member.disk_id();
        let node = member.name.clone();
        let others = self.ingesters().filter(|other| other.member.name != member.name);
        let mut disks: Vec<_> = others.map(|other| other.member.disk_id()).collect();
        disks.sort_unstable();
        let least = copies.min(disks.len() + 1) / 2;
        Disk { id, node, number: 0, copies: vec![CopySet { disks, least }] }
    }

    /// Whether a healthy member has found that nodes which it cannot reach are running on the bucket.
    pub fn has_other_side(&self) -> bool {
        self.members.iter().any(|status| status.is_healthy && status.member.sees_other_side)
    }

    /// Whether ingesters may be running that only the list of disks in the bucket shows.
    pub fn may_have_strangers(&self) -> bool {
        self.may_have_strangers || self.has_other_side()
    }

    /// Whether an ingester that queries skip may be acknowledging rows by writing them to blocks. A released
    /// ingester may be behind a partition rather than dead.
    pub fn may_have_unseen_writers(&self) -> bool {
        let may_be_cut_off =
            |status: &MemberStatus| status.is_released && status.member.state != State::Leaving;
        self.all_ingesters().any(may_be_cut_off) || self.may_have_strangers()
    }

    /// Whether `name` is this node.
    pub fn is_own(&self, name: &str) -> bool {
        *self.own_name == *name
    }

    /// Whether the disks are known, none is missing, and no other ingester may have unflushed rows.
    pub fn is_alone(&self) -> bool {
        let has_others = !self.knows_disks() || !self.missing_disks().is_empty();
        !has_others && self.ingesters().all(|status| self.is_own(&status.member.name))
    }
}
