//! Increase of a counter over a window, extrapolated to the whole window as in Prometheus.

use base::unit::DAY_NS;
use model::day_border;

/// Interval from the first to the last sample of a window.
#[derive(Clone, Copy, Debug)]
pub struct SampledInterval {
    /// Time of the first sample, Unix nanoseconds.
    pub first_ns: i64,
    /// Time of the last sample, after `first_ns`.
    pub last_ns: i64,
    /// Number of samples, at least two.
    pub count: usize,
}

impl SampledInterval {
    /// Returns the factor that extrapolates an increase over the sampled interval to the window `(before_ns,
    /// end_ns]`.
    ///
    /// The increase is extended to an end of the window if the gap there is less than 1.1 times the average
    /// distance between samples. Otherwise the series probably began or ended within the window, and half
    /// that distance is added. For example, samples at 10, 25, 40 and 55 s in the window from 0 to 60 s give
    /// the factor 60 / 45.
    ///
    /// A counter is not extended back beyond the time when it was zero. `zero` is the distance of that time
    /// from the first sample, as a multiple of the sampled interval; `None` for a gauge, or for a value that
    /// does not increase.
    #[inline]
    pub fn extrapolation_factor(&self, before_ns: i64, end_ns: i64, zero: Option<f64>) -> f64 {
        self.extrapolation(before_ns, end_ns).factor(zero)
    }

    /// The part of [`SampledInterval::extrapolation_factor`] that depends only on times.
    #[inline]
    pub fn extrapolation(&self, before_ns: i64, end_ns: i64) -> Extrapolation {
        // Do not extrapolate past a day boundary created by label aggregation, because the increase beyond it
        // belongs to another series.
        let before_ns = if day_border::is_start(self.first_ns) { self.first_ns } else { before_ns };
        let end_ns = if day_border::is_end(self.last_ns) { self.last_ns } else { end_ns };
        let interval = seconds(self.first_ns, self.last_ns);
        let average = interval / (self.count - 1) as f64;
        let extension = |gap: f64| if gap < average * 1.1 { gap } else { average / 2.0 };
        let before = extension(seconds(before_ns, self.first_ns));
        let after = extension(seconds(self.last_ns, end_ns));
        Extrapolation { interval, before, after, full_factor: (interval + before + after) / interval }
    }
}

/// Seconds of a sampled interval, and of its extensions to the ends of a window.
#[derive(Clone, Copy, Debug, Default)]
pub struct Extrapolation {
    interval: f64,
    before: f64,
    after: f64,
    /// The extrapolation factor if both extensions apply in full.
    full_factor: f64,
}

impl Extrapolation {
    /// See [`SampledInterval::extrapolation_factor`].
    #[inline]
    pub fn factor(&self, zero: Option<f64>) -> f64 {
        match zero.map(|zero| self.interval * zero) {
            Some(since_zero) if since_zero < self.before => {
                (self.interval + since_zero + self.after) / self.interval
            }
            _ => self.full_factor,
        }
    }
}

#[inline]
fn seconds(from_ns: i64, to_ns: i64) -> f64 {
    to_ns.saturating_sub(from_ns) as f64 / 1e9
}

/// Whether the days between two adjacent samples were aggregated into another series. That series then accounts for their increase.
#[inline]
pub fn is_aggregated_between(before_ns: i64, after_ns: i64) -> bool {
    after_ns.wrapping_sub(before_ns) > DAY_NS
        && (day_border::is_start(after_ns) || day_border::is_end(before_ns))
}

/// Whether the increase between any two of `samples` is their difference.
#[inline]
pub fn is_continuous(samples: &[(i64, f64)]) -> bool {
    samples.windows(2).all(|pair| pair[1].1 >= pair[0].1 && !is_aggregated_between(pair[0].0, pair[1].0))
}

/// Returns the increase of a counter from the first to the last of `samples`. A decrease is a reset to zero,
/// so the values 5, 8, 2 give 3 + 2 = 5. The change across days that were aggregated into another series is
/// left out.
pub fn increase(samples: &[(i64, f64)]) -> f64 {
    let (Some(first), Some(last)) = (samples.first(), samples.last()) else { return 0.0 };
    let corrections = samples.windows(2).filter_map(|pair| {
        if is_aggregated_between(pair[0].0, pair[1].0) {
            Some(pair[0].1 - pair[1].1)
        } else {
            (pair[1].1 < pair[0].1).then_some(pair[0].1)
        }
    });
    corrections.fold(last.1 - first.1, |sum, value| sum + value)
}

/// Increase per second over the window `(before_ns, end_ns]`, as `rate_counter` of Loki computes it. `samples` are
/// pairs of Unix nanoseconds and value in time order; fewer than two give 0.
pub fn rate(samples: &[(i64, f64)], before_ns: i64, end_ns: i64) -> f64 {
    let (Some((first_ns, first)), Some((last_ns, _))) = (samples.first(), samples.last()) else {
        return 0.0;
    };
    if samples.len() < 2 {
        return 0.0;
    }
    let increase = increase(samples);
    let sampled = SampledInterval { first_ns: *first_ns, last_ns: *last_ns, count: samples.len() };
    let zero = distance_of_zero(*first, increase);
    increase * sampled.extrapolation_factor(before_ns, end_ns, zero) / seconds(before_ns, end_ns)
}

/// Estimates how long before the first sample a counter was zero, as a multiple of the sampled interval. See
/// [`SampledInterval::extrapolation_factor`].
#[inline]
pub fn distance_of_zero(first: f64, increase: f64) -> Option<f64> {
    (increase > 0.0 && first >= 0.0).then(|| first / increase)
}

#[cfg(test)]
mod tests;
