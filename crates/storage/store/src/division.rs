//! Division of maintenance among the compactors of a cluster (`docs/internals/design/storage.md#maintenance-in-a-cluster`).
//!
//! Ownership only avoids duplicate work. Each job commits only if the catalogue still lists its inputs, so it
//! does no harm if two compactors both believe that they own a day.

use base::unit::DAY_NS;
use model::{Signal, Tenant};
use std::sync::Arc;

/// Position of this process among the eligible compactors, in their order of succession for one piece of
/// work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rank {
    /// Number of compactors before this one.
    pub index: usize,
    /// Number of compactors, at least 1.
    pub count: usize,
}

impl Rank {
    /// The rank of the only compactor.
    pub const ALONE: Self = Self { index: 0, count: 1 };

    /// Whether this compactor owns the day of `time_ns`. Days are assigned round-robin, because a hash would
    /// divide a month unevenly.
    pub fn owns_day_of(self, time_ns: i64) -> bool {
        time_ns.div_euclid(DAY_NS).rem_euclid(self.count as i64) == self.index as i64
    }
}

/// Returns the rank of this process for the named work, or `None` if it is not an eligible compactor.
pub type RankFor = Arc<dyn Fn(&str) -> Option<Rank> + Send + Sync>;

/// Tells which maintenance belongs to this process at the moment.
#[derive(Clone)]
pub struct Division {
    rank_for: RankFor,
}

impl Division {
    /// Divides the work by the ranks of this process.
    pub fn new(rank_for: RankFor) -> Self {
        Self { rank_for }
    }

    /// Gives all work to this process.
    pub fn alone() -> Self {
        Self::new(Arc::new(|_| Some(Rank::ALONE)))
    }

    /// Whether this process does the work that concerns the whole signal, such as snapshots of its catalogue.
    pub fn leads(&self, signal: Signal) -> bool {
        (self.rank_for)(signal.name()).is_some_and(|rank| rank.index == 0)
    }

    /// Whether this process is one of several that maintain `signal`.
    pub(crate) fn shares(&self, signal: Signal) -> bool {
        (self.rank_for)(signal.name()).is_some_and(|rank| rank.count > 1)
    }

    /// Whether this process has any work on `signal`.
    pub(crate) fn takes_part(&self, signal: Signal) -> bool {
        self.leads(signal) || self.shares(signal)
    }

    /// The rank that decides which days of `tenant` this process owns; `None` if it owns none.
    pub(crate) fn rank(&self, signal: Signal, tenant: &Tenant) -> Option<Rank> {
        (self.rank_for)(&format!("{};{tenant}", signal.name()))
    }

    /// Whether this process does the work that spans the days of `tenant`, such as its delete requests.
    pub fn owns_tenant(&self, signal: Signal, tenant: &Tenant) -> bool {
        self.rank(signal, tenant).is_some_and(|rank| rank.index == 0)
    }
}
