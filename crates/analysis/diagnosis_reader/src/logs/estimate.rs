//! Extrapolates request series from a sample of log lines.
//!
//! Most requests simply count with their sampling weight. Requests in a sample of info lines are smoothed
//! instead: `scale_up` takes their share of the lines read in a window around each step, and multiplies it by
//! the number of lines stored in that step. If 50 of 100 lines read are requests and the step has 1,000
//! lines, the estimate is 500 requests.

use super::access::Outcome;
use super::records::Record;
use super::sample::ServiceLines;
use crate::grid::total;
use diagnosis::observations::{Level, Requests, Series};

/// Window radii in steps. The window around a step widens until it holds enough sampled requests.
const RADII: [usize; 5] = [0, 1, 2, 4, 8];
/// Minimum number of sampled requests for a stable estimate of their share of the lines.
const STEADY_REQUESTS_MIN: f64 = 50.0;
/// Minimum number of sampled failures or rejections that count as a burst. A single one, scaled up, would
/// look like a burst of hundreds.
const BURST_REQUESTS_MIN: f64 = 5.0;

/// A sampled request, with the set of lines from which it was drawn.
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

/// Estimates the counts, failures and total durations per step. The caller fills in the names and queries.
pub fn series(requests: &[SampledRequest<'_>], steps: usize) -> Requests {
    let zeros = || vec![0.0; steps];
    // Both arrays hold three series: all requests, failed requests and rejected requests.
    let [mut exact, mut sampled] = [(); 2].map(|()| [zeros(), zeros(), zeros()]);
    let mut timed = zeros();
    let mut seconds = zeros();
    let mut sample = None;
    for request in requests {
        let step = request.record.step;
        let weight = request.weight();
        let lines = request.lines;
        // Errors and warnings are counted exactly by their level, and most of them have one outcome.
        let (sums, amount) = if request.level == Level::Info && lines.is_sampled() && !lines.has_only_failures
        {
            sample = Some(lines);
            (&mut sampled, 1.0)
        } else {
            (&mut exact, weight)
        };
        // Whether the request adds to each of the three series. A failure from the separate scan for failures
        // does not add to the total, which the general sample already covers.
        let counts =
            [!lines.has_only_failures, request.is_failed(), request.record.outcome == Outcome::ClientError];
        sums.iter_mut().zip(counts).for_each(|(sums, counts)| sums[step] += amount * f64::from(counts));
        if let Some(own) = request.seconds {
            timed[step] += weight;
            seconds[step] += weight * own;
        }
    }
    sample.iter().for_each(|lines| scale_up(lines, &sampled, &mut exact));
    let [mut count, failed, rejected] = exact;
    // A step without a measured duration uses the mean of the previous step. Steps before the first duration
    // use the first mean.
    let mut mean =
        timed.iter().position(|timed| *timed > 0.0).map_or(f64::NAN, |step| seconds[step] / timed[step]);
    for step in 0..steps {
        if timed[step] > 0.0 {
            mean = seconds[step] / timed[step];
        }
        count[step] = count[step].max(failed[step]);
        seconds[step] = mean * count[step];
    }
    Requests { count, failed, rejected, seconds, p95_seconds: vec![f64::NAN; steps], ..Requests::default() }
}

pub fn p95_seconds(requests: &[SampledRequest<'_>], steps: usize) -> Series {
    let mut durations = vec![Vec::new(); steps];
    for request in requests {
        durations[request.record.step].extend(request.seconds.map(|seconds| (seconds, request.weight())));
    }
    durations.iter_mut().map(|own| diagnosis::weighted_quantile(own, 0.95)).collect()
}

/// Scales the `sampled` counts up to all stored lines, and adds them to `sums`. A step with few samples is
/// estimated together with its neighbours.
fn scale_up(lines: &ServiceLines, sampled: &[Series; 3], sums: &mut [Series; 3]) {
    let overall = sampled.each_ref().map(|counts| total(counts) / total(&lines.seen));
    for (step, stored) in lines.stored.iter().enumerate() {
        let is_exact = lines.weight(step) <= 1.0;
        let [narrow @ .., widest] =
            RADII.map(|radius| step.saturating_sub(radius)..(step + radius + 1).min(lines.seen.len()));
        let steady = narrow
            .into_iter()
            .find(|steps| is_exact || total(&sampled[0][steps.clone()]) >= STEADY_REQUESTS_MIN);
        let steps = steady.unwrap_or(widest);
        for (kind, counts) in sampled.iter().enumerate() {
            let count = total(&counts[steps.clone()]);
            let share = count / total(&lines.seen[steps.clone()]).max(1.0);
            // Kinds 1 and 2 are failures and rejections. A few of them in a sample may be chance, so their
            // share is capped at the share over the whole grid.
            let is_chance = kind > 0 && !is_exact && count < BURST_REQUESTS_MIN;
            sums[kind][step] += stored * if is_chance { share.min(overall[kind]) } else { share };
        }
    }
}
