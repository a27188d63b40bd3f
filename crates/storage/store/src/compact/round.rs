//! Rounds of maintenance over the days that this process owns. A job that fails holds up only its own day.

use super::CompactionMode;
use crate::block::BlockMeta;
use crate::division::Rank;
use crate::engine::Engine;
use base::metrics::Gauge;
use base::{Error, ErrorKind, ErrorReason, Result};
use hashbrown::HashSet;
use model::{Tenant, TimeRange};
use std::collections::VecDeque;
use std::sync::Arc;

/// The share of one process in the maintenance of a signal.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MaintenanceShare {
    /// Whether it does the work that concerns the whole signal.
    pub is_leader: bool,
    /// Number of days that it owns, counted for each tenant.
    pub days: usize,
    /// Number of jobs that are due, running or have failed.
    pub backlog: usize,
}

/// The days that some maintenance covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DayScope {
    /// The days that this process owns.
    Own,
    /// All of them, whoever owns them.
    All,
}

impl CompactionMode {
    /// Forced work covers all days, because the caller expects it to be complete afterwards.
    pub(crate) fn scope(self) -> DayScope {
        match self {
            Self::Background => DayScope::Own,
            Self::Forced => DayScope::All,
        }
    }
}

/// The jobs of one kind of maintenance, as an iterator over their blocks. A job is skipped if another process
/// has become the owner of its day, and postponed if an earlier job of that day has failed.
pub struct Round<'e> {
    engine: &'e Engine,
    scope: DayScope,
    /// Jobs that have not begun.
    pub waiting: VecDeque<Arc<BlockMeta>>,
    /// Number of due jobs that will join `waiting` later in this round.
    pub later: usize,
    failed_days: HashSet<(Tenant, i64)>,
    /// Names of the blocks whose jobs are left to the next round.
    postponed: HashSet<String>,
    first_error: Option<Error>,
    /// Set when all further jobs would fail, too.
    is_stopped: bool,
    backlog: Gauge,
}

impl Iterator for Round<'_> {
    type Item = Arc<BlockMeta>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            self.backlog.set((self.waiting.len() + self.later + self.postponed.len()) as f64);
            if self.is_stopped {
                return None;
            }
            let meta = self.waiting.pop_front()?;
            if self.failed_days.contains(&(meta.tenant.clone(), meta.day())) {
                self.postponed.insert(meta.name.clone());
            } else if self.engine.owns_block(&meta, self.scope) {
                return Some(meta);
            }
        }
    }
}

impl Round<'_> {
    /// Records the result of the job for the block `meta`, and returns its value if the job has succeeded.
    pub async fn note<T>(&mut self, meta: &Arc<BlockMeta>, result: Result<T>) -> Option<T> {
        let error = match result {
            Ok(value) => return Some(value),
            Err(error) => error,
        };
        self.postponed.insert(meta.name.clone());
        if self.engine.refused_block(&error, std::slice::from_ref(meta)).await.is_some() {
            return None;
        }
        self.is_stopped = error.kind() == ErrorKind::Cancelled || self.engine.bucket.is_outage(&error);
        // A full disk does not hold up the day, because a later job may need no rewrite and free space for
        // this one.
        if error.reason() != Some(ErrorReason::DiskFull) {
            self.failed_days.insert((meta.tenant.clone(), meta.day()));
        }
        self.first_error.get_or_insert(error);
        None
    }

    /// Returns `done` if no job has failed.
    ///
    /// # Errors
    /// The error of the first job that has failed.
    pub fn finish<T>(self, done: T) -> Result<T> {
        self.first_error.map_or(Ok(done), Err)
    }
}

impl Engine {
    /// Begins a round with the jobs of `blocks`. `work` names it in the metric of the backlog.
    pub fn round(&self, work: &'static str, scope: DayScope, blocks: Vec<Arc<BlockMeta>>) -> Round<'_> {
        let backlog = self.metrics.backlog(work);
        backlog.set(blocks.len() as f64);
        let (failed_days, postponed, first_error, is_stopped) = Default::default();
        Round {
            engine: self,
            scope,
            waiting: blocks.into(),
            later: 0,
            failed_days,
            postponed,
            first_error,
            is_stopped,
            backlog,
        }
    }

    /// The rank of this process for `tenant`.
    pub fn rank(&self, tenant: &Tenant, scope: DayScope) -> Option<Rank> {
        match scope {
            DayScope::Own => self.division.rank(self.signal, tenant),
            DayScope::All => Some(Rank::ALONE),
        }
    }

    /// Whether the work that spans the days of `tenant` belongs to this process.
    pub fn owns_tenant(&self, tenant: &Tenant, scope: DayScope) -> bool {
        scope == DayScope::All || self.division.owns_tenant(self.signal, tenant)
    }

    /// Whether this process owns the day of a block.
    pub fn owns_block(&self, meta: &BlockMeta, scope: DayScope) -> bool {
        self.rank(&meta.tenant, scope).is_some_and(|rank| rank.owns_day_of(meta.min_ns))
    }

    /// The blocks of the days in `scope`, by tenant and in the order of the catalogue.
    ///
    /// # Errors
    /// Errors of [`crate::catalogue::Catalogue::refresh`].
    pub async fn own_blocks(&self, scope: DayScope) -> Result<Vec<Arc<BlockMeta>>> {
        let state = match scope {
            DayScope::Own => self.catalogue.state_for_maintenance().await?,
            DayScope::All => self.catalogue.complete_state().await?,
        };
        let mut own = Vec::new();
        for tenant in state.tenants() {
            if let Some(rank) = self.rank(tenant, scope) {
                let blocks = state.known_blocks_in(tenant, TimeRange::ALL);
                own.extend(blocks.into_iter().filter(|meta| rank.owns_day_of(meta.min_ns)));
            }
        }
        Ok(own)
    }

    /// Returns the share of this process, and brings its metrics up to date.
    pub fn measure_share(&self) -> MaintenanceShare {
        let state = self.catalogue.state();
        let own_days = |tenant: &Tenant| {
            let rank = self.division.rank(self.signal, tenant)?;
            let days = state.blocks_of(tenant)?.days(TimeRange::ALL);
            Some(days.filter(|(_, day)| rank.owns_day_of(day.min_ns())).count())
        };
        let days: usize = state.tenants().filter_map(own_days).sum();
        self.metrics.owned_days.set(days as f64);
        if let Some(count) = self.due_deletions.get() {
            self.metrics.backlog("deletion").set(count() as f64);
        }
        let backlogs = self.metrics.backlogs();
        if !self.division.takes_part(self.signal) {
            backlogs.iter().for_each(|backlog| backlog.set(0.0));
        }
        let backlog = backlogs.iter().map(|backlog| backlog.get() as usize).sum();
        MaintenanceShare { is_leader: self.division.leads(self.signal), days, backlog }
    }
}
