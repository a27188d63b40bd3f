//! Sliding-window functions over a series of floats. Each step processes only the samples that enter the
//! window, so these functions are several times faster than evaluating each [`Window`](super::super::Window)
//! separately, with the same results.
//!
//! `each_with_repeats` slides two indexes over the samples. If the samples are evenly spaced and the query
//! step is a multiple of their interval, it skips the search: with a sample every 15 s and a step of 60 s,
//! each window is the previous one shifted by a *stride* of 4 samples. These windows are described by
//! `Repeats`. The callback `count` receives the windows for the query's sample statistics, and `put` receives
//! the results.

use crate::run::sample::{Value, is_stale};
use base::unit::DAY_NS;
use model::day_border::may_be_cut;
use query_shared::eval::counter::{
    Extrapolation, SampledInterval, distance_of_zero, increase, is_continuous,
};

/// Windows of one length over a series without histograms.
#[derive(Clone, Copy, Debug)]
pub struct MovingWindows<'a> {
    /// Samples in time order.
    pub samples: &'a [(i64, f64)],
    /// Length of the windows.
    pub range_ns: i64,
    /// Inclusive end of each step's window, in non-decreasing order.
    pub ends_ns: &'a [i64],
}

/// Window of one step. It has at least one sample.
#[derive(Clone, Copy, Debug)]
pub struct FloatWindow {
    /// Number of the step.
    pub step: u32,
    /// Position of the first sample.
    start: usize,
    /// Position after the last sample.
    end: usize,
    /// Number of samples that were in no earlier window.
    pub new: usize,
    /// Number of consecutive steps, starting with this one, that have the same sample counts and are counted together.
    pub steps: u32,
}

/// A sequence of windows that follow a given window, each shifted by the same number of samples.
#[derive(Clone, Copy, Debug, Default)]
struct Repeats {
    count: usize,
    /// Number of samples by which each window advances.
    stride: usize,
}

impl Repeats {
    /// The windows that follow `first`.
    #[inline(always)]
    fn after(self, first: FloatWindow) -> impl Iterator<Item = FloatWindow> {
        let new = self.stride.min(first.sample_count());
        (1..self.count + 1).map(move |steps| FloatWindow {
            step: first.step + steps as u32,
            start: first.start + steps * self.stride,
            end: first.end + steps * self.stride,
            new,
            steps: 1,
        })
    }

    /// Returns one window that stands for all repeats of `first` in the sample statistics, or `None` if there
    /// are no repeats.
    fn counted(self, first: FloatWindow) -> Option<FloatWindow> {
        self.after(first).next().map(|window| FloatWindow { steps: self.count as u32, ..window })
    }
}

impl FloatWindow {
    /// Number of samples.
    pub fn sample_count(&self) -> usize {
        self.end - self.start
    }
}

impl MovingWindows<'_> {
    /// Calls `visit` for each window that has samples.
    #[inline(always)]
    fn each(&self, mut visit: impl FnMut(FloatWindow)) {
        self.each_with_repeats(
            self.interval_ns(),
            #[inline(always)]
            |window, repeats| {
                visit(window);
                for window in repeats.after(window) {
                    visit(window);
                }
            },
        );
    }

    /// Like [`MovingWindows::each`], but passes a window together with its repeats instead of visiting each
    /// of them. `interval_ns` is the constant distance between samples; without it, no repeats are detected.
    #[inline(always)]
    fn each_with_repeats(&self, interval_ns: Option<i64>, mut visit: impl FnMut(FloatWindow, Repeats)) {
        // `start..end` is the current window, and `seen` is the end of the previous non-empty one.
        let mut start = 0;
        let mut end = 0;
        let mut seen = 0;
        let mut step = 0;
        let is_until = |at: usize, ts_ns: i64| self.samples.get(at).is_some_and(|sample| sample.0 <= ts_ns);
        let stride = interval_ns.and_then(|interval_ns| self.stride(interval_ns));
        while let Some(end_ns) = self.ends_ns.get(step).copied() {
            while is_until(end, end_ns) {
                end += 1;
            }
            let before_ns = end_ns.saturating_sub(self.range_ns);
            while start < end && is_until(start, before_ns) {
                start += 1;
            }
            if start < end {
                // If there are samples on both sides of this window, the following windows have their samples at the same offsets until the
                // series ends.
                let repeats = stride.filter(|_| start > 0).map_or(Repeats::default(), |stride| {
                    let count = (self.ends_ns.len() - step - 1).min((self.samples.len() - end) / stride);
                    Repeats { count, stride }
                });
                visit(
                    FloatWindow { step: step as u32, start, end, new: end - seen.max(start), steps: 1 },
                    repeats,
                );
                let moved = repeats.count * repeats.stride;
                (step, start, end) = (step + repeats.count, start + moved, end + moved);
                seen = end;
            }
            step += 1;
        }
    }

    /// Distance between neighbouring samples, if it is always the same.
    fn interval_ns(&self) -> Option<i64> {
        steady_distance(self.samples, |sample| sample.0)
    }

    /// Returns the number of samples by which the window advances per step, if the step is constant and a multiple of `interval_ns`.
    fn stride(&self, interval_ns: i64) -> Option<usize> {
        let step_ns = steady_distance(self.ends_ns, |end_ns| *end_ns)?;
        (step_ns % interval_ns == 0).then_some((step_ns / interval_ns) as usize)
    }

    /// Appends the change over each window with at least two samples, divided by `divisor`, to `points`. See
    /// [`extrapolated_change`](super::extrapolated_change).
    pub fn changes(
        &self,
        is_counter: bool,
        divisor: f64,
        mut count: impl FnMut(FloatWindow),
        points: &mut Vec<(u32, Value)>,
    ) {
        // Label aggregation leaves gaps of days and boundary samples at irregular times. The shortcut for repeating windows is disabled for
        // series that may have them.
        let first_ns = self.samples.first().map_or(0, |sample| sample.0);
        let is_uncut =
            |(interval_ns, _): &(i64, bool)| *interval_ns <= DAY_NS && !may_be_cut(first_ns, *interval_ns);
        let steady = steady_course(self.samples).filter(is_uncut);
        let interval_ns = steady.map(|(interval_ns, _)| interval_ns);
        let has_resets = is_counter
            && !steady.map_or_else(|| is_continuous(self.samples), |(_, never_decreases)| never_decreases);
        let change = Change { is_counter, has_resets, divisor };
        // The extrapolation is cached, because it takes five divisions and scraped samples usually have the same offsets in every window.
        let mut known_places = (0, 0, 0);
        let mut extrapolation = Extrapolation::default();
        let mut was_at_cut = false;
        self.each_with_repeats(
            interval_ns,
            #[inline(always)]
            |window, repeats| {
                count(window);
                repeats.counted(window).into_iter().for_each(&mut count);
                let samples = self.samples.get(window.start..window.end).unwrap_or_default();
                let ([first, .., last], Some(end_ns)) = (samples, self.ends_ns.get(window.step as usize))
                else {
                    return;
                };
                // An extrapolation at a label aggregation boundary cannot be reused for other windows, even if their sample offsets are the
                // same.
                let is_at_cut = may_be_cut(first.0, last.0);
                let is_outdated = std::mem::replace(&mut was_at_cut, is_at_cut) || is_at_cut;
                let before_ns = end_ns.saturating_sub(self.range_ns);
                // The extrapolation depends only on the gaps at both ends of the window and on the number of
                // samples.
                let places = (first.0.wrapping_sub(before_ns), end_ns.wrapping_sub(last.0), samples.len());
                if places != known_places || before_ns == i64::MIN || is_outdated {
                    let sampled =
                        SampledInterval { first_ns: first.0, last_ns: last.0, count: samples.len() };
                    (known_places, extrapolation) = (places, sampled.extrapolation(before_ns, *end_ns));
                }
                points.push((window.step, Value::Float(change.of(samples, &extrapolation))));
                if repeats.count > 0 {
                    change.put_each(self.samples, repeats.after(window), extrapolation, points);
                }
            },
        );
    }

    /// Computes the sum or the mean of each window with a running total. This requires whole numbers whose
    /// sums are exact, because rounding errors would otherwise accumulate as samples are added and
    /// subtracted. Returns false without doing anything if the samples do not qualify.
    pub fn sums(
        &self,
        is_mean: bool,
        mut count: impl FnMut(FloatWindow),
        mut put: impl FnMut(u32, f64),
    ) -> bool {
        let limit = (1u64 << f64::MANTISSA_DIGITS) as f64 / (self.samples.len() + 1) as f64;
        if !self.samples.iter().all(|(_, value)| value.abs() < limit && *value as i64 as f64 == *value) {
            return false;
        }
        let total = |from: usize, to: usize| {
            self.samples.get(from..to).unwrap_or_default().iter().map(|sample| sample.1).sum::<f64>()
        };
        let mut sum = 0.0;
        let mut start = 0;
        let mut end = 0;
        self.each(
            #[inline(always)]
            |window| {
                count(window);
                sum += total(end, window.end) - total(start, window.start);
                (start, end) = (window.start, window.end);
                put(window.step, if is_mean { sum / window.sample_count() as f64 } else { sum });
            },
        );
        true
    }

    /// Computes the minimum or maximum of each window. `replaces(later, earlier)` tells whether a later value replaces an earlier one as
    /// the extreme.
    pub fn extremes(
        &self,
        replaces: impl Fn(f64, f64) -> bool,
        mut count: impl FnMut(FloatWindow),
        mut put: impl FnMut(u32, f64),
    ) {
        let choose = |earlier: f64, later: f64| {
            if earlier.is_nan() {
                std::hint::cold_path();
                return later;
            }
            if replaces(later, earlier) { later } else { earlier }
        };
        let values = |from, to| self.samples.get(from..to).unwrap_or_default().iter().map(|sample| sample.1);
        // A window is split at the index `border`. `older[n]` is the extreme of the last `n + 1` samples
        // before the border, and `newer` is the extreme of the samples after it. When the window's start
        // reaches the border, `older` is rebuilt from the whole window. Each sample is thus compared at most
        // twice, whatever the values are.
        let mut older = Vec::new();
        let mut border = 0;
        let mut newer = f64::NAN;
        self.each(
            #[inline(always)]
            |window| {
                count(window);
                if window.start >= border {
                    let mut extreme = f64::NAN;
                    older.clear();
                    older.extend(values(window.start, window.end).rev().map(|value| {
                        extreme = choose(value, extreme);
                        extreme
                    }));
                    (border, newer) = (window.end, f64::NAN);
                } else {
                    newer = values(window.end - window.new, window.end).fold(newer, choose);
                }
                put(window.step, choose(older[border - 1 - window.start], newer));
            },
        );
    }

    /// The newest sample of each window, unless it is a staleness marker, with its time.
    pub fn newest(&self, mut put: impl FnMut(u32, i64, f64)) {
        let mut end = 0;
        for (step, end_ns) in (0u32..).zip(self.ends_ns.iter().copied()) {
            while self.samples.get(end).is_some_and(|sample| sample.0 <= end_ns) {
                end += 1;
            }
            let newest = end.checked_sub(1).and_then(|last| self.samples.get(last));
            if let Some((ts_ns, value)) = newest
                && *ts_ns > end_ns.saturating_sub(self.range_ns)
                && !is_stale(*value)
            {
                put(step, *ts_ns, *value);
            }
        }
    }
}

/// How [`MovingWindows::changes`] computes the value of a window.
#[derive(Clone, Copy)]
struct Change {
    is_counter: bool,
    /// Whether the increase may differ from the difference of the ends.
    has_resets: bool,
    divisor: f64,
}

impl Change {
    /// Value of a window with `samples`, at least two.
    #[inline(always)]
    fn of(self, samples: &[(i64, f64)], extrapolation: &Extrapolation) -> f64 {
        let [first, .., last] = samples else { return f64::NAN };
        let change = if self.has_resets { increase(samples) } else { last.1 - first.1 };
        // The extrapolation adds at most 1.1 sampled intervals. For most counters, this comparison shows without a division that the zero
        // point lies further back.
        let is_near_zero = self.is_counter && first.1 < 2.0 * change;
        let zero = if is_near_zero { distance_of_zero(first.1, change) } else { None };
        change * extrapolation.factor(zero) / self.divisor
    }

    /// Appends the values of `windows`, which share one `extrapolation`. As a separate function, the loop fits into registers.
    #[inline(never)]
    fn put_each(
        self,
        samples: &[(i64, f64)],
        windows: impl Iterator<Item = FloatWindow>,
        extrapolation: Extrapolation,
        points: &mut Vec<(u32, Value)>,
    ) {
        points.extend(windows.map(move |window| {
            let samples = samples.get(window.start..window.end).unwrap_or_default();
            (window.step, Value::Float(self.of(samples, &extrapolation)))
        }));
    }
}

/// Returns the [`steady_distance`] of `samples`, and whether each value is at least the one before.
fn steady_course(samples: &[(i64, f64)]) -> Option<(i64, bool)> {
    let distance_ns = steady_distance(samples.get(..2)?, |sample| sample.0)?;
    let is_steady = |pair: &[(i64, f64)]| pair[1].0.wrapping_sub(pair[0].0) == distance_ns;
    // Most counters have no reset, and take one pass.
    match samples.windows(2).position(|pair| !(is_steady(pair) && pair[1].1 >= pair[0].1)) {
        None => Some((distance_ns, true)),
        Some(at) => samples[at..].windows(2).all(is_steady).then_some((distance_ns, false)),
    }
}

/// Distance between the times of neighbouring `items`, if it is always the same and positive.
fn steady_distance<T>(items: &[T], ts_ns: impl Fn(&T) -> i64) -> Option<i64> {
    let [first, second, ..] = items else { return None };
    let distance_ns = ts_ns(second).checked_sub(ts_ns(first)).filter(|distance_ns| *distance_ns > 0)?;
    let others_ns = items.iter().zip(&items[1..]).map(|(one, next)| ts_ns(next).wrapping_sub(ts_ns(one)));
    // Without an early exit, the compiler can vectorize the loop.
    (others_ns.fold(0, |bits, other_ns| bits | (other_ns ^ distance_ns)) == 0).then_some(distance_ns)
}

#[cfg(test)]
mod tests;
