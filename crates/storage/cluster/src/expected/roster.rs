//! The rules by which members enter and leave the installation's record, without I/O.
//!
//! `Observations::update` follows gossip over time. `Observations::applied_to` derives the wanted roster from
//! the stored one: it adds running members, marks those that have left and removes them after
//! `LEFT_SAY_TIME`, and adds this node, which may replace a member that is down (`predecessor`).

use crate::installation::{ExpectedMember, Roster};
use crate::member::{Member, State};
use crate::members::Members;
use crate::view::View;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Time after which a node that has joined knows which members were already down at its start. It exceeds
/// [`crate::membership::UNHEALTHY_NS`].
pub(super) const REPLACING_TIME: Duration = Duration::from_secs(15);
/// Time for which the retention settings of a member that has left still count. A node counts only its own
/// running time, so that the first node to start after a long pause does not decide alone.
pub(super) const LEFT_SAY_TIME: Duration = Duration::from_secs(3600);

/// One process's observations about the members over time. Times in nanoseconds use the same clock as
/// [`Members::read`].
#[derive(Clone, Debug)]
pub(super) struct Observations {
    started_ns: i64,
    /// The members in the record when this process first saw it.
    listed_at_start: Roster,
    /// Time at which this process has last read or changed the record.
    read_ns: i64,
    /// Time of the last update.
    now: Instant,
    /// `None` while this node starts or leaves.
    joined_at: Option<Instant>,
    /// Members that have run at the same time as this process, so it cannot be their replacement. `None` once
    /// it is too late to replace any member.
    contemporaries: Option<BTreeSet<Arc<str>>>,
    /// Members that have left, each with the incarnation that left and the time when this process learnt of
    /// it.
    left: BTreeMap<Arc<str>, (u64, Instant)>,
}

impl Observations {
    pub fn new(members: &Members, listed_at_start: Roster) -> Self {
        let started_ns = members.read(|_, now_ns| now_ns);
        let now = Instant::now();
        let contemporaries = Some(BTreeSet::new());
        Self {
            started_ns,
            listed_at_start,
            read_ns: i64::MAX,
            now,
            joined_at: None,
            contemporaries,
            left: BTreeMap::new(),
        }
    }

    pub fn join(&mut self) {
        self.joined_at.get_or_insert_with(Instant::now);
    }

    pub fn has_joined(&self) -> bool {
        self.joined_at.is_some()
    }

    /// Returns these observations with this node marked as having left. `own` is its member record.
    pub fn leaving(mut self, own: &Member) -> Self {
        self.joined_at = None;
        self.left.insert(own.name.clone(), (own.incarnation, self.now));
        self
    }

    pub fn note_reading(&mut self, members: &Members) {
        self.read_ns = members.read(|_, now_ns| now_ns);
    }

    /// Notes that the changes derived from the observations `stored` have been written to the record. If
    /// `REPLACING_TIME` had passed by then, this node will no longer replace any member.
    pub fn note_stored(&mut self, stored: &Self) {
        if stored.joined_at.is_some_and(|at| stored.now >= at + REPLACING_TIME) {
            self.contemporaries = None;
        }
    }

    /// Updates the observations from the current state of `members`. `stored` is the roster in the record.
    pub fn update(&mut self, members: &Members, stored: &Roster) {
        let view = members.view();
        self.now = Instant::now();
        if let Some(names) = &mut self.contemporaries {
            let heard = view.members().iter().filter(|status| status.heard_ns > self.started_ns);
            names.extend(heard.map(|status| status.member.name.clone()));
            // The last heartbeat of a member that has answered this process can be older than the process.
            names.extend(members.peer_clocks().into_iter().map(|peer| peer.name));
        }
        // A new process can have a lower incarnation if its clock was set back.
        let is_back = |name: &str| {
            view.member(name).is_some_and(|status| status.is_healthy && status.member.state != State::Leaving)
        };
        self.left.retain(|name, (incarnation, _)| {
            !is_back(name) && stored.get(name).is_some_and(|member| member.incarnation <= *incarnation)
        });
        let leaving = view
            .members()
            .iter()
            .map(|status| &status.member)
            .filter(|member| member.state == State::Leaving);
        let leaving = leaving.map(|member| (&member.name, member.incarnation));
        let left = stored
            .iter()
            .filter(|(_, member)| member.has_left)
            .map(|(name, member)| (name, member.incarnation));
        for (name, incarnation) in leaving.chain(left) {
            let known = self.left.entry(name.clone()).or_insert((incarnation, self.now));
            if known.0 < incarnation {
                *known = (incarnation, self.now);
            }
        }
    }

    /// The roster that follows from `stored` and `view`. Applying it to its own result changes nothing.
    pub fn applied_to(&self, stored: &Roster, view: &View) -> Roster {
        let mut roster = stored.clone();
        for status in view.members().iter().filter(|status| !view.is_own(&status.member.name)) {
            let member = &status.member;
            let before = stored.get(&status.member.name);
            // Require a heartbeat since the last read of the record, because a member that was just forgotten
            // or replaced seems healthy for a few more seconds.
            let runs = status.is_healthy && member.state == State::Active && status.heard_ns > self.read_ns;
            if runs && before.is_none_or(|before| before.incarnation < member.incarnation) {
                roster.insert(member.name.clone(), ExpectedMember::of(member, before));
            }
        }
        roster.retain(|name, member| {
            let left = self.left.get(name).filter(|(incarnation, _)| *incarnation >= member.incarnation);
            member.has_left |= left.is_some();
            left.is_none_or(|(_, since)| self.now < *since + LEFT_SAY_TIME)
        });
        let own = view.member(view.own_name()).filter(|own| own.member.state != State::Leaving);
        if let Some(own) = own.filter(|_| self.has_joined()) {
            let mut entry = ExpectedMember::of(&own.member, stored.get(view.own_name()));
            if let Some(name) = self.predecessor(&entry, &roster, view) {
                roster.remove(&name);
                entry.is_new = false;
            }
            roster.insert(view.own_name().clone(), entry);
        }
        roster
    }

    /// Returns the member that this node replaces; `own` is this node's entry. A candidate was down before
    /// this node started, and has no role that this node lacks. A missing member is preferred to one that has
    /// left; after that, equal roles and an equal zone are preferred.
    fn predecessor(&self, own: &ExpectedMember, roster: &Roster, view: &View) -> Option<Arc<str>> {
        let contemporaries = self.contemporaries.as_ref().filter(|_| own.is_new)?;
        // Never replace a process that started after this one: the record can list it before gossip announces
        // it. Incarnations depend on the clocks, so also check that it was not listed when this process
        // started.
        let is_later = |name: &str, member: &ExpectedMember| {
            member.incarnation > own.incarnation
                && self.listed_at_start.get(name).is_none_or(|first| first.incarnation != member.incarnation)
        };
        let candidates = roster.iter().filter(|(name, member)| {
            !view.is_own(name)
                && !is_later(name, member)
                && !contemporaries.contains(*name)
                && member.roles.iter().all(|role| own.roles.contains(role))
        });
        let best = candidates
            .min_by_key(|(_, member)| (member.has_left, member.roles != own.roles, member.zone != own.zone));
        // A member that has just died seems healthy for a few seconds. This node waits for it instead of
        // choosing a worse candidate.
        best.map(|(name, _)| name.clone()).filter(|name| !view.is_healthy(name))
    }
}
