//! Scales the requests in a sample of lines up to series.
//!
//! The diagnosis takes counts for exact. One failure in a sample of one line in 500 would look like 500 failures in one step. So the
//! sample's failures count where they were read only if they are too many for chance, and are spread evenly otherwise.

use super::access::Outcome;
use super::records::Record;
use super::sample::ServiceLines;
use diagnosis::observations::{Level, Requests, Series};
use std::ops::Range;

/// Steps on each side of a step whose lines may help to judge it.
const RADII: [usize; 5] = [0, 1, 2, 4, 8];
/// Sampled requests from which their share of the lines is steady.
const STEADY_REQUESTS_MIN: f64 = 50.0;
/// Logarithm of the likelihood ratio from which failures are no chance: about one window in a million.
const SURPRISE_MIN: f64 = 12.0;

/// A request, with the lines among which it was read.
#[derive(Clone, Copy)]
pub struct SampledRequest<'a> {
    pub record: &'a Record,
    pub level: Level,
    pub lines: &'a ServiceLines,
    pub seconds: Option<f64>,
}

impl SampledRequest<'_> {
    pub fn weight(&self) -> f64 {
        self.lines.weight(self.record.step)
    }

    pub fn is_failed(&self) -> bool {
        self.record.outcome == Outcome::Failure
    }
}

/// Counts, failures and durations, without names and queries.
pub fn series(requests: &[SampledRequest<'_>], steps: usize) -> Requests {
    let zeros = || vec![0.0; steps];
    let (mut count, mut failed, mut timed, mut seconds) = (zeros(), zeros(), zeros(), zeros());
    let mut sample: Option<Sample<'_>> = None;
    for request in requests {
        let (step, weight, failures) =
            (request.record.step, request.weight(), f64::from(request.is_failed()));
        // Errors and warnings are counted exactly by their level, and most of them have one outcome.
        if request.level == Level::Info && request.lines.is_sampled() {
            let sample = sample.get_or_insert_with(|| Sample {
                lines: request.lines,
                count: zeros(),
                failed: zeros(),
            });
            sample.count[step] += 1.0;
            sample.failed[step] += failures;
        } else {
            count[step] += weight;
            failed[step] += weight * failures;
        }
        if let Some(own) = request.seconds {
            timed[step] += weight;
            seconds[step] += weight * own;
        }
    }
    sample.iter().for_each(|sample| sample.add_to(&mut count, &mut failed));
    // A step without a duration keeps the mean of the one before.
    let mut mean =
        timed.iter().position(|timed| *timed > 0.0).map_or(f64::NAN, |step| seconds[step] / timed[step]);
    for step in 0..steps {
        if timed[step] > 0.0 {
            mean = seconds[step] / timed[step];
        }
        seconds[step] = mean * count[step];
    }
    Requests { count, failed, seconds, p95_seconds: vec![f64::NAN; steps], ..Requests::default() }
}

pub fn p95_seconds(requests: &[SampledRequest<'_>], steps: usize) -> Series {
    let mut durations = vec![Vec::new(); steps];
    for request in requests {
        durations[request.record.step].extend(request.seconds.map(|seconds| (seconds, request.weight())));
    }
    let p95 = |mut own: Vec<(f64, f64)>| {
        own.sort_by(|a, b| b.0.total_cmp(&a.0));
        let mut above = 0.05 * own.iter().map(|(_, weight)| weight).sum::<f64>();
        let found = own.iter().find(|(_, weight)| {
            above -= weight;
            above < 0.0
        });
        found.map_or(f64::NAN, |(seconds, _)| *seconds)
    };
    durations.into_iter().map(p95).collect()
}

/// Numbers of the requests that were read in each step.
struct Sample<'a> {
    lines: &'a ServiceLines,
    count: Series,
    failed: Series,
}

fn sum(series: &[f64], steps: &Range<usize>) -> f64 {
    series[steps.clone()].iter().sum()
}

impl Sample<'_> {
    fn windows(&self, step: usize) -> [Range<usize>; 5] {
        RADII.map(|radius| step.saturating_sub(radius)..(step + radius + 1).min(self.count.len()))
    }

    /// The failed share of the best third of the requests, with one failure added so that it is above zero.
    fn usual_share(&self) -> f64 {
        let all = sum(&self.count, &(0..self.count.len()));
        let (mut thirds, mut before) = ([(1.0, 1.0); 3], 0.0);
        for (count, failed) in self.count.iter().zip(&self.failed) {
            let third = &mut thirds[((3.0 * before / all) as usize).min(2)];
            *third = (third.0 + failed, third.1 + count);
            before += count;
        }
        thirds.iter().map(|(failed, count)| failed / count).fold(1.0, f64::min)
    }

    /// The failed share of each step that lies in a window with too many failures for chance.
    fn surprising_shares(&self) -> Vec<Option<f64>> {
        let usual = self.usual_share();
        let is_surprising = |steps: &Range<usize>| {
            let (failed, expected) = (sum(&self.failed, steps), usual * sum(&self.count, steps));
            failed > expected && failed * (failed / expected).ln() - (failed - expected) >= SURPRISE_MIN
        };
        let share = |step: usize| {
            let window = self.windows(step).into_iter().find(is_surprising)?;
            let steps = if self.count[step] > 0.0 { step..step + 1 } else { window };
            Some(sum(&self.failed, &steps) / sum(&self.count, &steps))
        };
        (0..self.count.len()).map(share).collect()
    }

    fn add_to(&self, count: &mut [f64], failed: &mut [f64]) {
        let shares = self.surprising_shares();
        let calm = |series: &[f64]| -> f64 {
            series.iter().zip(&shares).filter(|(_, share)| share.is_none()).map(|(value, _)| value).sum()
        };
        let calm_share = calm(&self.failed) / calm(&self.count).max(1.0);
        for (step, share) in shares.iter().enumerate() {
            if self.lines.weight(step) <= 1.0 {
                count[step] += self.count[step];
                failed[step] += self.failed[step];
                continue;
            }
            let [narrow @ .., widest] = self.windows(step);
            let steady = narrow.into_iter().find(|steps| sum(&self.count, steps) >= STEADY_REQUESTS_MIN);
            let steps = steady.unwrap_or(widest);
            let requests =
                self.lines.stored[step] * sum(&self.count, &steps) / sum(&self.lines.seen, &steps).max(1.0);
            count[step] += requests;
            failed[step] += requests * share.unwrap_or(calm_share);
        }
    }
}
