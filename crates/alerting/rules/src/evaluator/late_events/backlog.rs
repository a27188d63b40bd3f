//! The times for which a rule must still be evaluated, as a bounded set of ranges.

use query::shared::eval::window::Steps;
use std::ops::RangeInclusive;

/// Maximum number of separate ranges. Beyond it, the two nearest ones are joined.
const RANGES_MAX: usize = 64;

/// Sorted ranges that do not touch.
#[derive(Debug, Default)]
pub(super) struct Backlog(Vec<RangeInclusive<i64>>);

impl Backlog {
    /// Adds `times_ns`, and joins it with the ranges that are at most `gap_ns` away.
    pub fn add(&mut self, times_ns: RangeInclusive<i64>, gap_ns: i64) {
        if times_ns.is_empty() {
            return;
        }
        self.0.insert(self.0.partition_point(|known| known.start() <= times_ns.start()), times_ns);
        let gaps_ns = self.0.windows(2).map(|pair| pair[1].start().saturating_sub(*pair[0].end()));
        // With too many ranges, raise `gap_ns` to the smallest gap, so that the nearest ranges are joined.
        let gap_ns = gaps_ns.min().filter(|_| self.0.len() > RANGES_MAX).unwrap_or(0).max(gap_ns);
        self.0.dedup_by(|next, kept| {
            let is_near = next.start().saturating_sub(*kept.end()) <= gap_ns;
            if is_near {
                *kept = *kept.start()..=*kept.end().max(next.end());
            }
            is_near
        });
    }

    pub fn append(&mut self, other: Self, gap_ns: i64) {
        other.0.into_iter().for_each(|times_ns| self.add(times_ns, gap_ns));
    }

    /// Removes the oldest times, and returns up to `count_max` of them that lie on `grid`. Times outside the
    /// grid's range are dropped.
    ///
    /// For example, with a grid of 0, 10, ..., 100 and a `count_max` of 2, the range `15..=60` gives the
    /// steps 20 and 30, and `31..=60` remains.
    pub fn take(&mut self, grid: Steps, count_max: i64) -> Option<Steps> {
        let Steps { step_ns, .. } = grid;
        // Rounds a time down to the grid.
        let step_until = |time_ns: i64| time_ns - (time_ns - grid.end_ns).rem_euclid(step_ns);
        while !self.0.is_empty() {
            let times_ns = self.0.remove(0);
            let start_ns = step_until(grid.start_ns.max(*times_ns.start()) + step_ns - 1);
            let last_ns = step_until(grid.end_ns.min(*times_ns.end()));
            let end_ns = last_ns.min(start_ns.saturating_add((count_max - 1).saturating_mul(step_ns)));
            if end_ns < last_ns {
                self.0.insert(0, end_ns + 1..=*times_ns.end());
            }
            if start_ns <= end_ns {
                return Some(Steps { start_ns, end_ns, step_ns });
            }
        }
        None
    }
}
