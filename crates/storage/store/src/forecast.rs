//! Estimates how the blocks will grow, from the catalogue alone (`docs/internals/design/storage.md#disk-space`).
//!
//! ```text
//! growth after n days = daily intake × n, for at most the retention period − the blocks that expire until then
//! ```
//!
//! Blocks record when their rows were received, and compaction keeps these times. So the estimate is the same
//! after a restart, and ignores the space that the write-ahead log and replaced blocks take for a while.
//!
//! `groups` groups the blocks by their tenants' retention periods. For each group, `daily_intake` estimates
//! the bytes per day, and `RetentionGroup::growth` applies the formula to each day of the next year.

use crate::block::BlockMeta;
use crate::catalogue::State;
use crate::engine::Engine;
use crate::retention_rules::RetentionRules;
use base::unit::{DAY_NS, HOUR_NS};
use model::{Tenant, TimeRange};
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

/// Days for which the growth is estimated.
const HORIZON_DAYS: usize = 365;
/// A time range is split into this many equal windows, whose intakes are compared. For a week, each window is
/// a day.
const WINDOWS: usize = 7;
/// A window's intake is capped at this multiple of the median window. Anything above that is taken for a
/// one-time event.
const WINDOW_RATIO_MAX: f64 = 1.5;
/// The forecast uses the last day's intake instead of the week's if it is this many times as large.
const SURGE_RATIO: f64 = 2.0;
/// Shortest history that gives an estimate.
const HISTORY_NS_MIN: i64 = 3 * HOUR_NS;
/// A block whose newest row was this old when it arrived comes from an import.
const IMPORTED_AGE_NS: i64 = DAY_NS;
/// The retention period of rows that never expire.
const FOREVER_NS: i64 = i64::MAX;

/// Net growth in bytes after 0, 1, 2 and more days. A value is negative if more expires than arrives.
#[derive(Clone, Debug)]
pub struct Growth(Vec<f64>);

/// The times of an estimate.
#[derive(Clone, Copy, Debug)]
struct Times {
    now_ns: i64,
    /// The clock's confirmed time, which decides when blocks expire.
    confirmed_ns: i64,
    /// Rows that arrived in this time before now may be in no block yet.
    unflushed_ns: i64,
}

/// The blocks of all tenants that have the same retention periods.
struct RetentionGroup {
    /// Ascending, and not empty.
    periods_ns: Vec<i64>,
    blocks: Vec<Arc<BlockMeta>>,
}

impl Default for Growth {
    fn default() -> Self {
        Self(vec![0.0; HORIZON_DAYS + 1])
    }
}

impl Growth {
    /// Adds `other`, multiplied by `factor`.
    pub fn add(&mut self, other: &Self, factor: f64) {
        self.0.iter_mut().zip(&other.0).for_each(|(sum, bytes)| *sum += bytes * factor);
    }

    /// Time until `bytes` are added; `None` if that does not happen within the horizon.
    pub fn time_to_ns(&self, bytes: u64) -> Option<i64> {
        let bytes = bytes as f64;
        let day = self.0.iter().position(|added| *added > bytes)?.checked_sub(1)?;
        // Interpolate linearly within the day on which the growth passes `bytes`.
        let part = (bytes - self.0[day]) / (self.0[day + 1] - self.0[day]);
        Some(((day as f64 + part) * DAY_NS as f64) as i64)
    }

    /// The growth of a signal that retention keeps within `size_max` bytes, unless that is 0.
    fn of_signal(groups: &[RetentionGroup], size_max: u64, times: Times) -> Self {
        let mut growth = Self::default();
        for group in groups {
            growth.add(&group.growth(times), 1.0);
        }
        if size_max > 0 {
            let room_bytes = size_max as f64 - size_bytes(groups) as f64;
            growth.0.iter_mut().skip(1).for_each(|bytes| *bytes = bytes.min(room_bytes));
        }
        growth
    }
}

fn size_bytes(groups: &[RetentionGroup]) -> u64 {
    groups.iter().flat_map(|group| &group.blocks).map(|meta| meta.size_bytes).sum()
}

impl RetentionGroup {
    fn longest_ns(&self) -> i64 {
        self.periods_ns.last().copied().unwrap_or(FOREVER_NS)
    }

    fn growth(&self, times: Times) -> Growth {
        // `expiring_bytes[n]` is the size of the blocks that expire on the `n`th day from now, starting at 1.
        let mut expiring_bytes = vec![0; HORIZON_DAYS + 1];
        for meta in &self.blocks {
            let left_ns = meta.max_ns.saturating_add(self.longest_ns()).saturating_sub(times.confirmed_ns);
            let day = usize::try_from(left_ns.max(0) / DAY_NS + 1).ok();
            if let Some(bytes) = day.and_then(|day| expiring_bytes.get_mut(day)) {
                *bytes += meta.size_bytes;
            }
        }
        let daily_bytes = self.daily_intake(times);
        let kept_days = self.longest_ns() as f64 / DAY_NS as f64;
        let mut expired_bytes = 0;
        let added = expiring_bytes.iter().enumerate().map(|(day, bytes)| {
            expired_bytes += bytes;
            daily_bytes * kept_days.min(day as f64) - expired_bytes as f64
        });
        Growth(added.collect())
    }

    /// Bytes that arrive in a day and stay for the longest period.
    fn daily_intake(&self, times: Times) -> f64 {
        let is_live = |meta: &&BlockMeta| meta.received_min_ns.saturating_sub(meta.max_ns) < IMPORTED_AGE_NS;
        let live: Vec<&BlockMeta> = self.blocks.iter().map(|meta| &**meta).filter(is_live).collect();
        let Some(oldest_ns) = live.iter().map(|meta| meta.received_min_ns).min() else { return 0.0 };
        let history_ns = times.now_ns.saturating_sub(oldest_ns);
        // Only blocks that are older than the shorter periods show how much of the intake stays. So the
        // measured range ends before the longest of these periods that the history covers, plus one day,
        // because expired rows are removed within a day.
        let shorter = self.periods_ns.iter().filter(|period_ns| **period_ns < self.longest_ns());
        let passed_ns = shorter.filter(|period_ns| **period_ns - DAY_NS <= history_ns).max();
        let settled_ns = passed_ns.map_or(times.unflushed_ns, |period_ns| period_ns.saturating_add(DAY_NS));
        let end_ns = times.now_ns.saturating_sub(settled_ns);
        let first_ns = times.now_ns.saturating_sub(history_ns.min(self.longest_ns()));
        let of_last =
            |days: i64| steady_daily_bytes(&live, first_ns.max(end_ns.saturating_sub(days * DAY_NS))..end_ns);
        let week = of_last(7);
        let day = of_last(1);
        if day > SURGE_RATIO * week { day } else { week }
    }
}

/// Returns the bytes per day that `blocks` received in `range`, without one-time events. Each block's size is
/// spread evenly over its receive times.
fn steady_daily_bytes(blocks: &[&BlockMeta], range: Range<i64>) -> f64 {
    let length_ns = range.end.saturating_sub(range.start);
    if length_ns < HISTORY_NS_MIN {
        return 0.0;
    }
    let window_ns = length_ns / WINDOWS as i64;
    let mut windows = [0.0; WINDOWS];
    for meta in blocks.iter().filter(|meta| meta.received_max_ns >= range.start) {
        let from_ns = meta.received_min_ns;
        let to_ns = meta.received_max_ns.saturating_add(1);
        let bytes_per_ns = meta.size_bytes as f64 / to_ns.saturating_sub(from_ns).max(1) as f64;
        for (number, bytes) in (0..).zip(&mut windows) {
            let start_ns = range.start + number * window_ns;
            let overlap_ns = to_ns.min(start_ns + window_ns).saturating_sub(from_ns.max(start_ns));
            *bytes += bytes_per_ns * overlap_ns.max(0) as f64;
        }
    }
    windows.sort_by(f64::total_cmp);
    let most_bytes = WINDOW_RATIO_MAX * windows[WINDOWS / 2];
    windows.iter().map(|bytes| bytes.min(most_bytes)).sum::<f64>() * DAY_NS as f64 / length_ns as f64
}

/// The blocks of `state` by the periods of their tenants. A tenant without `rules` keeps everything.
fn groups(
    state: &State,
    mut rules: impl FnMut(&Tenant) -> Option<Arc<RetentionRules>>,
) -> Vec<RetentionGroup> {
    let mut by_periods: BTreeMap<Vec<i64>, Vec<Arc<BlockMeta>>> = BTreeMap::new();
    for tenant in state.tenants() {
        let mut periods_ns: Vec<i64> = match rules(tenant) {
            Some(rules) => {
                rules.periods().map(|period| if period.ns() > 0 { period.ns() } else { FOREVER_NS }).collect()
            }
            None => vec![FOREVER_NS],
        };
        periods_ns.sort_unstable();
        by_periods.entry(periods_ns).or_default().extend(state.blocks(tenant, TimeRange::ALL));
    }
    by_periods.into_iter().map(|(periods_ns, blocks)| RetentionGroup { periods_ns, blocks }).collect()
}

/// Size of the blocks of `state` in a year from `now_ns`; `None` if too little has arrived for an estimate. Rows that are younger than
/// `unflushed_ns` may be in no block yet.
pub fn bytes_in_a_year(
    state: &State,
    rules: impl FnMut(&Tenant) -> Option<Arc<RetentionRules>>,
    size_max: u64,
    (now_ns, unflushed_ns): (i64, i64),
) -> Option<u64> {
    let groups = groups(state, rules);
    let times = Times { now_ns, confirmed_ns: now_ns, unflushed_ns };
    let has_intake = groups.iter().any(|group| group.daily_intake(times) > 0.0);
    let added_bytes = Growth::of_signal(&groups, size_max, times).0[HORIZON_DAYS];
    has_intake.then(|| (size_bytes(&groups) as f64 + added_bytes).max(0.0) as u64)
}

impl Engine {
    /// Returns the size of this store's blocks, and their growth including their key indexes. Returns `None`
    /// while the catalogue in memory lacks blocks, because the missing blocks may be the ones that expire.
    pub fn forecast(&self) -> Option<(u64, Growth)> {
        let state = self.catalogue.state();
        if !self.has_read_catalogue() || !state.is_complete() {
            return None;
        }
        let mut rules_by_tenant = self.retention_rules();
        let groups =
            groups(&state, |tenant| self.has_retention().then(|| rules_by_tenant.get(tenant)).flatten());
        let times = Times {
            now_ns: self.clock.now_ns(),
            confirmed_ns: self.clock.confirmed_ns(),
            unflushed_ns: self.config.ingester.max_chunk_age.ns(),
        };
        let size_max = (self.size_limits)().block_bytes[self.signal];
        let block_bytes = size_bytes(&groups);
        let mut growth = Growth::default();
        let index_share = self.key_indexes.loaded_bytes() as f64 / block_bytes.max(1) as f64;
        growth.add(&Growth::of_signal(&groups, size_max, times), 1.0 + index_share);
        Some((block_bytes, growth))
    }
}

#[cfg(test)]
mod tests;
