//! The membership of the cluster, shared by all parts of a process.

use crate::disks::Disk;
use crate::fitness::{self, BucketTrial, Judge};
use crate::member::{Member, Role, State};
use crate::membership::{Membership, NameConflict, News};
use crate::peer_clocks::{ClockReadings, PeerClock};
use crate::reach::{Reach, Reaches};
use crate::view::{View, ViewReceiver};
use base::Clock;
use base::OpaqueArc;
use base::unit::SECOND_NS;
use parking_lot::{Mutex, MutexGuard};
use rand::seq::SliceRandom as _;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use tokio::sync::watch;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// Holds the records of all members and provides the current [`View`]. Clones share their state.
///
/// A process without a cluster also has this structure, with itself as the only member. The overhead is then
/// negligible.
#[derive(Clone)]
pub struct Members(OpaqueArc<Inner>);

struct Inner {
    clock: SteadyClock,
    membership: Mutex<Membership>,
    view: watch::Sender<Arc<View>>,
    reaches: Reaches,
    clock_readings: Mutex<ClockReadings>,
    /// Lock order: this lock is taken before all others.
    judge: Mutex<Judge>,
    /// [`SteadyClock::offset_ns`] of the last judgement whose result is in the view.
    judged_offset_ns: AtomicI64,
}

/// Unix time that ignores jumps of the host's wall clock. Otherwise, all other members would seem to have timed out after a jump
/// forward, and dead members would seem healthy for too long after a jump back.
struct SteadyClock {
    clock: Clock,
    start_ns: i64,
    monotonic_start_ns: i64,
}

impl SteadyClock {
    fn new(clock: Clock) -> Self {
        Self { start_ns: clock.now_ns(), monotonic_start_ns: clock.monotonic_ns(), clock }
    }

    /// The wall clock minus the monotonic one.
    fn offset_ns(&self) -> i64 {
        self.clock.now_ns().saturating_sub(self.clock.monotonic_ns())
    }

    /// Time in Unix nanoseconds.
    fn now_ns(&self) -> i64 {
        self.start_ns.saturating_add(self.clock.monotonic_ns() - self.monotonic_start_ns)
    }
}

impl Members {
    /// Creates the membership of a node that knows only itself.
    pub fn new(own: Member, clock: Clock) -> Self {
        let clock = SteadyClock::new(clock);
        let now_ns = clock.now_ns();
        let membership = Membership::new(own, now_ns);
        let view = watch::Sender::new(Arc::new(View::new(&membership, now_ns)));
        let offset_ns = clock.offset_ns();
        Self(OpaqueArc::new(Inner {
            clock,
            membership: Mutex::new(membership),
            view,
            reaches: Reaches::default(),
            clock_readings: Mutex::default(),
            judge: Mutex::new(Judge::new(offset_ns)),
            judged_offset_ns: AtomicI64::new(offset_ns),
        }))
    }

    /// The current view.
    pub fn view(&self) -> Arc<View> {
        self.0.view.borrow().clone()
    }

    /// Returns the current view. If the wall clock has jumped, fitness is checked first, so that a node with
    /// a wrong clock has already given up its roles. A caller that reads the time and then calls this
    /// therefore never does a role's work with a wrong clock.
    pub fn judged_view(&self) -> Arc<View> {
        let judged_offset_ns = self.0.judged_offset_ns.load(Ordering::Acquire);
        if self.0.clock.offset_ns().abs_diff(judged_offset_ns) > SECOND_NS.unsigned_abs() {
            self.judge_fitness();
        }
        self.view()
    }

    /// Compares this node with its peers, and publishes the result in its record.
    pub(crate) fn judge_fitness(&self) {
        let mut judge = self.0.judge.lock();
        let offset_ns = self.0.clock.offset_ns();
        let unfitness = judge.judge(&self.view(), &self.peer_clocks(), offset_ns);
        let own = self.own();
        if unfitness != own.unfitness {
            fitness::log_change(own.unfitness.as_ref(), unfitness.as_ref());
            self.update_own(|own| own.set_unfitness(unfitness));
        }
        self.0.judged_offset_ns.store(offset_ns, Ordering::Release);
    }

    /// Reads or changes the results of bucket probes. A change takes effect at the next fitness check.
    pub(crate) fn bucket_trial<R>(&self, change: impl FnOnce(&mut BucketTrial) -> R) -> R {
        change(&mut self.0.judge.lock().bucket)
    }

    /// Returns a receiver that holds the current view and is notified of each change.
    pub fn watch(&self) -> ViewReceiver {
        self.0.view.subscribe()
    }

    /// Returns the healthy, active members that can perform `role` now. The order is random, to spread the
    /// load.
    pub fn with_role(&self, role: Role) -> Vec<Arc<Member>> {
        let view = self.judged_view();
        let healthy = view.members().iter().filter(|status| status.is_healthy).map(|status| &status.member);
        let active = healthy.filter(|member| member.state == State::Active && member.roles.contains(&role));
        let mut members: Vec<_> = active.cloned().collect();
        members.retain(|member| view.reads_stored_formats(member));
        members.shuffle(&mut rand::rng());
        members
    }

    /// Whether this node owns `work`, among the members that currently perform `role`. Until gossip has
    /// converged, two nodes may both get true.
    pub fn owns(&self, role: Role, work: &str) -> bool {
        self.owner(role, work).is_some_and(|owner| self.view().is_own(&owner.name))
    }

    /// Whether this node was paused until a moment ago, so that its view is outdated. See [`Membership::is_waking`].
    pub fn is_waking(&self) -> bool {
        self.read(Membership::is_waking)
    }

    /// Whether this node has just resumed from a pause, and another node with `role` may have done its work
    /// meanwhile.
    pub fn may_be_replaced(&self, role: Role) -> bool {
        let view = self.view();
        let could_replace = |member: &Member| !view.is_own(&member.name) && member.roles.contains(&role);
        self.is_waking() && view.members().iter().any(|status| could_replace(&status.member))
    }

    /// Returns the member that owns `work`, among the members that currently perform `role`.
    pub fn owner(&self, role: Role, work: &str) -> Option<Arc<Member>> {
        self.ranked(role, work).into_iter().next()
    }

    /// Returns the members that currently perform `role`, in failover order for `work` (rendezvous hashing).
    pub fn ranked(&self, role: Role, work: &str) -> Vec<Arc<Member>> {
        let mut members = self.with_role(role);
        let seed = xxh3_64(work.as_bytes());
        members
            .sort_by_cached_key(|member| std::cmp::Reverse(xxh3_64_with_seed(member.name.as_bytes(), seed)));
        members
    }

    /// The clocks of the healthy peers, compared with this node's wall clock now. Peers that have not responded to
    /// this process yet are missing.
    pub fn peer_clocks(&self) -> Vec<PeerClock> {
        let view = self.view();
        self.clock_readings().compare(&view, self.clock())
    }

    pub(crate) fn clock_readings(&self) -> MutexGuard<'_, ClockReadings> {
        self.0.clock_readings.lock()
    }

    pub(crate) fn clock(&self) -> &Clock {
        &self.0.clock.clock
    }

    /// This node's record.
    pub fn own(&self) -> Arc<Member> {
        self.0.membership.lock().own().clone()
    }

    /// Changes this node's record, which others learn with the next rounds of gossip.
    pub fn update_own(&self, change: impl FnOnce(&mut Member)) {
        self.change(|membership, _| membership.update_own(change));
    }

    /// Notes that `name` refused a connection, so that it counts as unhealthy until its next heartbeat.
    pub fn suspect(&self, name: &str) {
        self.change(|membership, _| membership.suspect(name));
    }

    /// Drops a member, which rejoins only with a new heartbeat.
    pub fn forget(&self, name: &str) {
        self.change(|membership, now_ns| membership.forget(name, now_ns));
    }

    /// Records that all rows which the node `name` has ingested on `disk` are flushed to blocks that this node knows.
    pub fn release(&self, name: &str, disk: &str) {
        self.change(|membership, _| membership.release(name, disk));
    }

    /// Records the disks that belong to no member but may still hold unflushed rows.
    pub fn set_missing_disks(&self, disks: Vec<Disk>) {
        self.change(|membership, _| membership.set_missing_disks(disks));
    }

    /// Adds a whole list of disks to the known disks.
    pub fn add_disks(&self, disks: Vec<Disk>) {
        self.change(|membership, now_ns| membership.add_disks(disks, now_ns));
    }

    /// The newest announcement of each disk that may hold unflushed rows, by id.
    pub fn announced_disks(&self) -> Vec<Disk> {
        self.read(|membership, _| membership.announced_disks())
    }

    /// Returns the most advanced write progress (reach) that this node knows for each disk.
    pub fn reaches(&self) -> &Reaches {
        &self.0.reaches
    }

    /// The reaches that peers need if this node goes down, in one list for each disk: `own`, the disks with its copies, and the
    /// disks on which missing rows depend.
    pub fn needed_reaches(&self, own: &Disk) -> Vec<Vec<Reach>> {
        let view = self.view();
        let ids: BTreeSet<_> = std::iter::once(own).chain(view.missing_disks()).flat_map(Disk::ids).collect();
        ids.into_iter().map(|id| self.reaches().of(id)).collect()
    }

    /// Merges the records that another node has sent.
    ///
    /// # Errors
    /// [`NameConflict`] when another process has this node's name and started later.
    pub fn merge(&self, news: News) -> Result<(), NameConflict> {
        news.members().for_each(|member| self.reaches().note(&member.reaches));
        self.change(|membership, now_ns| membership.merge(news, now_ns))
    }

    /// Calls `read` with the records and the current time in Unix nanoseconds.
    pub fn read<R>(&self, read: impl FnOnce(&Membership, i64) -> R) -> R {
        read(&self.0.membership.lock(), self.0.clock.now_ns())
    }

    /// Changes the records and publishes the view that follows from them.
    pub fn change<R>(&self, change: impl FnOnce(&mut Membership, i64) -> R) -> R {
        let now_ns = self.0.clock.now_ns();
        let mut membership = self.0.membership.lock();
        let result = change(&mut membership, now_ns);
        // The view is published while the lock is held, so that an older view cannot replace a newer one.
        let view = self.view().update(&membership, now_ns);
        self.0.view.send_replace(Arc::new(view));
        result
    }
}
