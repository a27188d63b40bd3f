//! Records the time ranges of rows that have arrived late, so that rules can find out which times they must
//! evaluate again.

use base::unit::{DAY_NS, SECOND_NS};
use model::select::LATE_NS_MIN;
use model::{RunStats, TimeRange};
use serde::{Deserialize, Serialize};
use std::ops::RangeInclusive;

/// Largest distance between two rows that are noted as one range.
const GAP_NS_MAX: i64 = 15 * SECOND_NS;

/// Arrivals within this time count as one.
const ARRIVAL_NS_MIN: i64 = SECOND_NS;

/// Maximum number of ranges for the rows of one stream in one batch.
const BATCH_RANGES_MAX: usize = 8;

/// Maximum number of entries of a rewritten block. They stay in the catalogue as long as the block.
const INHERITED_MAX: usize = 4;

/// Rules ask for no arrivals that are older than this.
const INHERITED_AGE_NS_MAX: i64 = DAY_NS;

/// A time range of late rows, and when they arrived. A merged entry has the latest arrival time, and a range
/// that covers all rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LateRows {
    pub arrived_ns: i64,
    /// Time of the oldest row.
    pub min_ns: i64,
    /// Time of the newest row.
    pub max_ns: i64,
}

impl LateRows {
    /// Groups the late rows among `times_ns` into at most `BATCH_RANGES_MAX` ranges. A row joins the nearest
    /// range if that is close enough, or if no further range is allowed.
    pub(crate) fn among(times_ns: impl Iterator<Item = i64>, arrived_ns: i64) -> Vec<Self> {
        let mut ranges: Vec<Self> = Vec::new();
        for ts_ns in times_ns.filter(|ts_ns| arrived_ns.saturating_sub(*ts_ns) >= LATE_NS_MIN) {
            let row = Self { arrived_ns, min_ns: ts_ns, max_ns: ts_ns };
            let is_full = ranges.len() >= BATCH_RANGES_MAX;
            match ranges.iter_mut().min_by_key(|range| range.gap_ns(&row)) {
                Some(nearest) if is_full || nearest.gap_ns(&row) <= GAP_NS_MAX => nearest.include(&row),
                _ => ranges.push(row),
            }
        }
        ranges
    }

    /// The part that lies in `times_ns`.
    pub(crate) fn within(&self, times_ns: &RangeInclusive<i64>) -> Option<Self> {
        let min_ns = self.min_ns.max(*times_ns.start());
        let max_ns = self.max_ns.min(*times_ns.end());
        (min_ns <= max_ns).then_some(Self { min_ns, max_ns, ..*self })
    }

    /// Time between the rows of both; 0 if they overlap.
    fn gap_ns(&self, other: &Self) -> i64 {
        self.min_ns.max(other.min_ns).saturating_sub(self.max_ns.min(other.max_ns)).max(0)
    }

    fn include(&mut self, other: &Self) {
        self.arrived_ns = self.arrived_ns.max(other.arrived_ns);
        (self.min_ns, self.max_ns) = (self.min_ns.min(other.min_ns), self.max_ns.max(other.max_ns));
    }
}

/// The ranges of `list` that have arrived from `since_ns` on and overlap `range`, as runs without counts.
pub(crate) fn runs_since(list: &[LateRows], since_ns: i64, range: TimeRange) -> Vec<RunStats> {
    let is_wanted =
        |late: &&LateRows| late.arrived_ns >= since_ns && range.overlaps(late.min_ns, late.max_ns);
    let run = |late: &LateRows| RunStats { min_ns: late.min_ns, max_ns: late.max_ns, rows: 0, bytes: 0 };
    list.iter().filter(is_wanted).map(run).collect()
}

/// The entries for a block with rows in `times_ns` that replaces blocks with the entries `list`. Rules may not have asked for
/// these yet, as when the compactor is quicker than they are after a restart.
pub(crate) fn inherited(list: &[LateRows], times_ns: &RangeInclusive<i64>, now_ns: i64) -> Vec<LateRows> {
    let recent = list.iter().filter(|late| now_ns.saturating_sub(late.arrived_ns) <= INHERITED_AGE_NS_MAX);
    let mut entries = recent.filter_map(|late| late.within(times_ns)).collect();
    merge_down(&mut entries, INHERITED_MAX);
    entries
}

/// Merges entries until at most `count_max` are left. Readers ask for the newest arrivals, so these stay the
/// most exact.
///
/// Entries are merged only within one period of arrival: first those whose rows are close together, then all.
/// If there are still too many, the oldest arrivals are merged into one.
pub(crate) fn merge_down(list: &mut Vec<LateRows>, count_max: usize) {
    let newest_ns = list.iter().map(|late| late.arrived_ns).max().unwrap_or(0);
    // An entry's period is its arrival time, rounded down to a multiple of the largest power of two within
    // its age. Periods thus grow with age and nest within each other, so no entry comes to cover much more
    // time than its age.
    let period = |late: &LateRows| {
        let age_ns = newest_ns.saturating_sub(late.arrived_ns).max(ARRIVAL_NS_MIN);
        (late.arrived_ns >> age_ns.ilog2()) << age_ns.ilog2()
    };
    for gap_ns_max in [GAP_NS_MAX, i64::MAX] {
        if list.len() <= count_max {
            return;
        }
        list.sort_by_key(|late| (period(late), late.min_ns));
        list.dedup_by(|next, kept| {
            let is_merged = period(next) == period(kept) && kept.gap_ns(next) <= gap_ns_max;
            if is_merged {
                kept.include(next);
            }
            is_merged
        });
    }
    list.sort_unstable_by(|one, other| other.cmp(one));
    let oldest: Vec<_> = list.drain(count_max.min(list.len())..).collect();
    if let Some(last) = list.last_mut() {
        oldest.iter().for_each(|late| last.include(late));
    }
}

#[cfg(test)]
mod tests;
