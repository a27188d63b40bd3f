//! The functions that the guides promise after downsampling and label aggregation, and the bounds that they state.

use base::unit::{HOUR_NS, MINUTE_NS, SECOND_NS};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// Values by their time in Unix nanoseconds.
pub type Points = BTreeMap<i64, f64>;

/// Relative difference that the order of additions explains.
const ROUNDING: f64 = 1e-9;

/// A rewrite of series, with its interval in nanoseconds.
#[derive(Clone, Copy, Debug)]
pub enum Thinning {
    Downsampling(i64),
    Aggregation(i64),
}

/// A function of a series. Histograms take part with their count.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Function {
    Value,
    Average,
    Minimum,
    Maximum,
    Count,
    Rate,
    Increase,
}

impl Function {
    pub const OF_GAUGES: [Self; 5] = [Self::Value, Self::Average, Self::Minimum, Self::Maximum, Self::Count];
    pub const OF_COUNTERS: [Self; 2] = [Self::Rate, Self::Increase];

    pub fn window_ns(self) -> i64 {
        match self {
            Self::Value | Self::Count | Self::Rate => 5 * MINUTE_NS,
            Self::Average | Self::Minimum | Self::Maximum => 30 * MINUTE_NS,
            Self::Increase => HOUR_NS,
        }
    }

    pub fn query(self, selector: &str) -> String {
        let name = match self {
            Self::Value => return selector.to_owned(),
            Self::Average => "avg_over_time",
            Self::Minimum => "min_over_time",
            Self::Maximum => "max_over_time",
            Self::Count => "count_over_time",
            Self::Rate => "rate",
            Self::Increase => "increase",
        };
        format!("{name}({selector}[{}m])", self.window_ns() / MINUTE_NS)
    }
}

/// Whether both have the same times, and the values differ by at most `share`.
pub fn is_within(share: f64, before: &Points, after: &Points) -> bool {
    let is_near = |(before, after): (&f64, &f64)| (after - before).abs() <= share * before.abs();
    before.keys().eq(after.keys()) && before.values().zip(after.values()).all(is_near)
}

pub fn are_equal(before: &Points, after: &Points) -> bool {
    is_within(ROUNDING, before, after)
}

/// Checks the sum of `function` over some series after `thinning`. `members` has their original samples, and `before` the original sum.
pub fn check(
    thinning: Thinning,
    function: Function,
    members: &[Points],
    before: &Points,
    after: &Points,
) -> Result<(), String> {
    for (&time_ns, &original) in before {
        let Some(allowed) = allowed(thinning, function, members, time_ns, original) else { continue };
        let slack = ROUNDING * allowed.start().abs().max(allowed.end().abs());
        let found = after.get(&time_ns);
        if !found.is_some_and(|found| (allowed.start() - slack..=allowed.end() + slack).contains(found)) {
            return Err(format!(
                "{function:?} at {time_ns} was {original}, and is {found:?} instead of {allowed:?}"
            ));
        }
    }
    let invented = after.keys().find(|time_ns| !before.contains_key(time_ns));
    match (thinning, invented) {
        (Thinning::Downsampling(_), Some(time_ns)) if Function::OF_GAUGES.contains(&function) => {
            Err(format!("{function:?} has a value in the gap at {time_ns}"))
        }
        _ => Ok(()),
    }
}

/// The results that the guides allow at `end_ns`; `None` if they promise nothing.
fn allowed(
    thinning: Thinning,
    function: Function,
    members: &[Points],
    end_ns: i64,
    original: f64,
) -> Option<RangeInclusive<f64>> {
    let (Thinning::Downsampling(interval_ns) | Thinning::Aggregation(interval_ns)) = thinning;
    let is_on_grid = end_ns % interval_ns == 0;
    let window = |samples| Window::new(thinning, samples, end_ns - function.window_ns(), end_ns);
    let series = window(&members[0]);
    Some(match (thinning, function) {
        (_, Function::Rate | Function::Increase) => {
            let divisor =
                if function == Function::Rate { (function.window_ns() / SECOND_NS) as f64 } else { 1.0 };
            let least: f64 = members.iter().map(|samples| increase(&window(samples).inner())).sum();
            let most: f64 = members.iter().map(|samples| window(samples).extrapolated_increase()).sum();
            least / divisor..=most / divisor
        }
        (_, Function::Value) if is_on_grid => original..=original,
        (Thinning::Aggregation(_), _) => return None,
        (_, Function::Count) if series.has_jitter => original - 2.0..=original + 2.0,
        (_, Function::Count) => original..=original,
        (_, Function::Value) => extremes(&Window::new(thinning, &members[0], end_ns, end_ns).outer()),
        (_, Function::Average) if is_on_grid => {
            let error = 0.01 * series.values(0).iter().map(|value| value.abs()).sum::<f64>()
                / series.values(0).len() as f64;
            original - error..=original + error
        }
        (_, Function::Average) => extremes(&series.outer()),
        (_, Function::Minimum) => {
            *extremes(&series.outer()).start()..=extremes(&series.inner()).start().min(f64::MAX)
        }
        (_, Function::Maximum) => {
            extremes(&series.inner()).end().max(f64::MIN)..=*extremes(&series.outer()).end()
        }
    })
}

/// The range of a function over the original samples of one series.
struct Window<'a> {
    samples: &'a Points,
    start_ns: i64,
    end_ns: i64,
    /// The median distance between two samples.
    scrape_ns: i64,
    margin_ns: i64,
    /// Whether the scrapes are unevenly spaced, so that a sample can move across an end of the range.
    has_jitter: bool,
}

impl<'a> Window<'a> {
    fn new(thinning: Thinning, samples: &'a Points, start_ns: i64, end_ns: i64) -> Self {
        let mut distances: Vec<i64> =
            samples.keys().zip(samples.keys().skip(1)).map(|(one, next)| next - one).collect();
        distances.sort_unstable();
        let scrape_ns = distances[distances.len() / 2];
        let margin_ns = match thinning {
            Thinning::Downsampling(interval_ns) => interval_ns + 2 * scrape_ns,
            Thinning::Aggregation(interval_ns) => interval_ns + distances[distances.len() - 1],
        };
        let has_jitter = distances.iter().any(|distance_ns| distance_ns % scrape_ns != 0);
        Self { samples, start_ns, end_ns, scrape_ns, margin_ns, has_jitter }
    }

    /// The values in the range, after `added_ns` was added at each end.
    fn values(&self, added_ns: i64) -> Vec<f64> {
        let later = self.samples.range(self.start_ns - added_ns + 1..);
        later
            .take_while(|(time_ns, _)| **time_ns <= self.end_ns + added_ns)
            .map(|(_, value)| *value)
            .collect()
    }

    fn inner(&self) -> Vec<f64> {
        self.values(-self.margin_ns)
    }

    fn outer(&self) -> Vec<f64> {
        self.values(self.margin_ns)
    }

    /// PromQL extends an increase by up to 1.1 scrape intervals at each end.
    fn extrapolated_increase(&self) -> f64 {
        let covered_ns = self.scrape_ns * (self.values(0).len() as i64 - 1).max(1);
        increase(&self.outer()) * (1.0 + 2.2 * self.scrape_ns as f64 / covered_ns as f64)
    }
}

fn increase(values: &[f64]) -> f64 {
    values.windows(2).map(|pair| if pair[1] < pair[0] { pair[1] } else { pair[1] - pair[0] }).sum()
}

/// The least and the greatest of `values`. Without any, they are infinite and reversed.
fn extremes(values: &[f64]) -> RangeInclusive<f64> {
    values.iter().copied().fold(f64::INFINITY, f64::min)
        ..=values.iter().copied().fold(f64::NEG_INFINITY, f64::max)
}
