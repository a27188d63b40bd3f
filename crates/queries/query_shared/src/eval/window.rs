//! Steps of a query, and the windows that end at them.
//!
//! The window of step `t` is `(t - range, t]`. Windows overlap if the range is longer than the step. Time is
//! therefore cut at every start and end of a window into *panes*: each row is aggregated once, in its pane,
//! and a window is a sequence of whole panes.
//!
//! If the range is a multiple of the step, there is one pane per step. Otherwise there are two. For example,
//! a step of 60 s and a range of 80 s give panes of 20 s and 40 s in turn. The first window consists of panes
//! 0 to 2, and the second of panes 2 to 4.

use model::{TimeGrid, TimeRange};
use std::ops::Range;

/// Times at which a query is evaluated: `start`, `start + step`, … up to `end`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Steps {
    /// Time of the first step, Unix nanoseconds.
    pub start_ns: i64,
    /// Latest possible time of a step, Unix nanoseconds.
    pub end_ns: i64,
    /// Distance between steps in nanoseconds, positive.
    pub step_ns: i64,
}

impl Steps {
    /// Creates a single step, for an instant query.
    pub fn instant(ts_ns: i64) -> Self {
        Self { start_ns: ts_ns, end_ns: ts_ns, step_ns: 1 }
    }

    /// Moves the start down and the end up to multiples of the step.
    #[must_use]
    pub fn aligned(self) -> Self {
        let excess = self.end_ns.rem_euclid(self.step_ns);
        let missing = if excess == 0 { 0 } else { self.step_ns - excess };
        Self {
            start_ns: self.start_ns.saturating_sub(self.start_ns.rem_euclid(self.step_ns)),
            end_ns: self.end_ns.saturating_add(missing),
            ..self
        }
    }

    /// Number of steps.
    #[inline]
    pub fn count(&self) -> u32 {
        if self.end_ns < self.start_ns {
            return 0;
        }
        u32::try_from(self.end_ns.saturating_sub(self.start_ns) / self.step_ns + 1).unwrap_or(u32::MAX)
    }

    /// Time of `step` in Unix nanoseconds.
    #[inline]
    pub fn ts_ns(&self, step: u32) -> i64 {
        self.start_ns + i64::from(step) * self.step_ns
    }
}

/// Windows of a range aggregation, one for each step.
#[derive(Clone, Copy, Debug)]
pub struct Windows {
    /// Last nanosecond before the first window.
    base_ns: i64,
    count: u32,
    step_ns: i64,
    /// Number of whole steps in the range.
    steps_per_range: u64,
    /// Remainder of the range. If it is not 0, each step is cut into two panes.
    remainder_ns: i64,
    range_ns: i64,
}

impl Windows {
    /// Creates windows of `range_ns`, moved back by `offset_ns`.
    pub fn new(steps: &Steps, range_ns: i64, offset_ns: i64) -> Self {
        let range_ns = range_ns.max(1);
        let count = steps.count();
        // A single window is a single pane.
        let step_ns = if count <= 1 { range_ns } else { steps.step_ns };
        Self {
            base_ns: steps.start_ns.saturating_sub(offset_ns).saturating_sub(range_ns),
            count,
            step_ns,
            steps_per_range: (range_ns / step_ns).unsigned_abs(),
            remainder_ns: range_ns % step_ns,
            range_ns,
        }
    }

    /// Time range that contains all windows.
    pub fn time_range(&self) -> TimeRange {
        let start_ns = self.base_ns.saturating_add(1);
        TimeRange::new(start_ns, start_ns.saturating_add(self.length_ns()))
    }

    fn length_ns(&self) -> i64 {
        let between = i64::from(self.count.max(1) - 1).saturating_mul(self.step_ns);
        if self.count == 0 { 0 } else { between.saturating_add(self.range_ns) }
    }

    /// Time grid in which every window consists of whole cells. Rows within one cell may be merged.
    pub fn grid(&self) -> TimeGrid {
        let width_ns =
            if self.remainder_ns == 0 { self.step_ns } else { gcd(self.step_ns, self.remainder_ns) };
        TimeGrid { edge_ns: self.base_ns, width_ns }
    }

    /// Length of a window in nanoseconds.
    #[inline]
    pub fn range_ns(&self) -> i64 {
        self.range_ns
    }

    /// Number of windows.
    #[inline]
    pub fn count(&self) -> u32 {
        self.count
    }

    /// Returns the exclusive start and the inclusive end of the window of `step`, in nanoseconds.
    #[inline]
    pub fn bounds(&self, step: u32) -> (i64, i64) {
        let before = self.base_ns + i64::from(step) * self.step_ns;
        (before, before.saturating_add(self.range_ns))
    }

    /// Pane that contains `ts_ns`; `None` if it is in no window.
    #[inline]
    pub fn pane(&self, ts_ns: i64) -> Option<u64> {
        let at = ts_ns.checked_sub(self.base_ns)?.checked_sub(1)?;
        if at < 0 || at >= self.length_ns() {
            return None;
        }
        let step = (at / self.step_ns).unsigned_abs();
        let within_ns = at % self.step_ns;
        if self.remainder_ns == 0 {
            return Some(step);
        }
        let is_second = within_ns >= self.remainder_ns;
        // If the range is shorter than the step, the second part of each step is a gap between windows.
        if is_second && self.steps_per_range == 0 {
            return None;
        }
        Some(2 * step + u64::from(is_second))
    }

    /// Last nanosecond of the pane, or of the gap between windows, that contains `ts_ns`.
    #[inline]
    pub fn pane_end(&self, ts_ns: i64) -> i64 {
        let at = ts_ns.saturating_sub(self.base_ns).saturating_sub(1);
        if at < 0 {
            return self.base_ns;
        }
        let within_ns = at % self.step_ns;
        let end_ns = if within_ns < self.remainder_ns { self.remainder_ns } else { self.step_ns };
        ts_ns.saturating_add(end_ns - within_ns - 1)
    }

    /// Panes of the window of `step`.
    #[inline]
    pub fn panes(&self, step: u32) -> Range<u64> {
        let first = u64::from(step);
        match self.remainder_ns {
            0 => first..first + self.steps_per_range,
            _ => 2 * first..2 * (first + self.steps_per_range) + 1,
        }
    }

    /// Steps whose windows contain `pane`.
    #[inline]
    pub fn steps(&self, pane: u64) -> Range<u32> {
        let (first, last) = if self.remainder_ns == 0 {
            ((pane + 1).saturating_sub(self.steps_per_range), pane)
        } else {
            (pane.div_ceil(2).saturating_sub(self.steps_per_range), pane / 2)
        };
        let clamp = |step: u64| u32::try_from(step).map_or(self.count, |step| step.min(self.count));
        clamp(first)..clamp(last + 1)
    }

    /// Slides the windows over `panes`, which are in ascending order. Each item is a range of consecutive steps whose windows contain the
    /// same panes, with the index range of those panes. Empty windows are skipped.
    pub fn slide<T>(&self, panes: &[(u64, T)]) -> impl Iterator<Item = (Range<u32>, Range<usize>)> {
        let mut step = 0;
        let mut low = 0;
        let mut high = 0;
        std::iter::from_fn(move || {
            while step < self.count {
                let first = step;
                let window = self.panes(step);
                while panes.get(high).is_some_and(|(pane, _)| *pane < window.end) {
                    high += 1;
                }
                while panes.get(low)?.0 < window.start {
                    low += 1;
                }
                // Skip ahead to the next step at which a pane enters or leaves the window.
                let entering = panes.get(high).map_or(self.count, |(pane, _)| self.steps(*pane).start);
                step = entering.min(self.steps(panes[low].0).end).max(first + 1);
                if low < high {
                    return Some((first..step, low..high));
                }
            }
            None
        })
    }
}

/// Greatest common divisor of positive numbers.
fn gcd(a: i64, b: i64) -> i64 {
    if b == 0 { a } else { gcd(b, a % b) }
}

#[cfg(test)]
mod tests;
