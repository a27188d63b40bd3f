//! Change-point detection: finds the episodes in which a series is worse than its own past.
//!
//! `Test::episodes` runs these steps:
//!
//! - `scan` finds the window that differs most from all steps before it. This gives a usual and an unusual
//!   level.
//! - `runs` labels every step with the level that fits it better, at a cost for each switch. This gives exact
//!   bounds, and finds repetitions.
//! - `judge` tests each run against the healthy steps before it, allowing for the noise observed in them.
//!
//! The runs are then removed from the data, and the search is repeated for weaker episodes.

pub use crate::thresholds::change::{BASELINE_SECONDS_MIN, SIGNIFICANCE_MIN, SIGNIFICANCE_STRONG};
use crate::thresholds::change::{LOG_VARIANCE_MIN, SWITCH_COST};
use crate::timeline::{Timeline, quantile, ratio, total};
use std::ops::Range;

/// Maximum number of passes. A later pass finds the weaker episodes that a stronger one has hidden.
const PASSES: usize = 3;
/// Maximum number of episodes per pass. The latest ones are kept.
const EPISODES_MAX: usize = 24;
/// Maximum number of steps that a transition takes. A counter that is sampled every minute spreads a sudden
/// change over four of the shortest steps.
pub const TRANSITION_STEPS_MAX: usize = 4;
/// Median of the square of a standard normal variable.
const MEDIAN_OF_SQUARES: f64 = 0.455;

/// The noise model of a series, which sets a lower bound on its variance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Noise {
    /// A number of hits out of a number of trials.
    Binomial,
    /// A number of events within an exposure, such as a length of time.
    Poisson,
    /// The logarithm of a value, multiplied by its weight.
    Gaussian,
}

/// A change test for a series whose level is `sums / weights`, with the smallest change that matters. A step with weight 0 has no data.
#[derive(Clone, Copy, Debug)]
pub struct Test<'a> {
    pub noise: Noise,
    pub sums: &'a [f64],
    pub weights: &'a [f64],
    /// Minimum ratio of levels, or of odds for shares. Below 1, the test looks for a fall.
    pub factor: f64,
    /// Minimum difference of levels.
    pub difference: f64,
    /// Minimum number of steps between the first data and an episode.
    pub baseline_steps: usize,
    /// Minimum number of steps with data in an episode.
    pub episode_steps: usize,
    /// The amount that one observed event adds to a count. It is above 1 for sampled spans, whose counts are noisier by this factor.
    pub unit: f64,
}

/// A time in which a series was worse than before.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Episode {
    pub steps: Range<usize>,
    /// The healthy steps before it. It is empty for a problem that is as old as the data, unless the day before is used as the
    /// baseline.
    pub baseline: Vec<Range<usize>>,
    /// Log-likelihood ratio against "no change", divided by the overdispersion of the baseline.
    pub significance: f64,
    /// Whether the series has such episodes again and again, as under a batch job.
    pub is_recurring: bool,
}

impl Episode {
    pub fn new(steps: Range<usize>, baseline: Option<Range<usize>>, significance: f64) -> Self {
        Self { steps, baseline: Vec::from_iter(baseline), significance, is_recurring: false }
    }

    /// An episode that lasts until the end of the grid. Its significance is capped, so that a new problem ranks before it.
    pub fn against_earlier_day(steps: Range<usize>, significance: f64) -> Self {
        let baseline = steps.end..steps.end + 1;
        Self::new(steps, Some(baseline), significance.min(2.0 * SIGNIFICANCE_STRONG))
    }

    /// Whether the baseline is the day before, whose totals follow the last step of the grid.
    pub fn is_against_day_before(&self) -> bool {
        self.baseline.first().is_some_and(|steps| steps.start >= self.steps.end)
    }

    pub fn during(&self, series: &[f64]) -> f64 {
        total(series, &self.steps)
    }

    pub fn before(&self, series: &[f64]) -> f64 {
        self.baseline.iter().map(|steps| total(series, steps)).sum()
    }

    /// `sums / weights` in the baseline and in the episode.
    pub fn levels(&self, sums: &[f64], weights: &[f64]) -> (f64, f64) {
        (ratio(self.before(sums), self.before(weights)), ratio(self.during(sums), self.during(weights)))
    }

    /// Returns the mean count per step, in the baseline and in the episode.
    pub fn rates(&self, counts: &[f64]) -> (f64, f64) {
        let before = self.baseline.iter().map(Range::len).sum::<usize>() as f64;
        (ratio(self.before(counts), before), ratio(self.during(counts), self.steps.len() as f64))
    }

    /// The part of the episode's `sums` that the baseline does not predict from its `weights`.
    pub fn excess(&self, sums: &[f64], weights: &[f64]) -> f64 {
        self.during(sums) - self.levels(sums, weights).0 * self.during(weights)
    }
}

/// The sum and the weight of one or more steps, such as failed requests and all requests. Their ratio is the
/// level.
#[derive(Clone, Copy, Debug, Default)]
struct Mass {
    sum: f64,
    weight: f64,
}

impl Mass {
    fn level(self) -> f64 {
        ratio(self.sum, self.weight)
    }

    fn plus(self, other: Self) -> Self {
        Self { sum: self.sum + other.sum, weight: self.weight + other.weight }
    }

    fn minus(self, other: Self) -> Self {
        Self { sum: self.sum - other.sum, weight: self.weight - other.weight }
    }
}

impl Noise {
    /// Log-likelihood of a mass at a level, without the terms that do not depend on the level.
    fn likelihood(self, mass: Mass, level: f64) -> f64 {
        let times_log =
            |count: f64, value: f64| if count > 0.0 { count * value.max(1e-300).ln() } else { 0.0 };
        match self {
            Self::Binomial => times_log(mass.sum, level) + times_log(mass.weight - mass.sum, 1.0 - level),
            Self::Poisson => times_log(mass.sum, level) - mass.weight * level,
            Self::Gaussian => mass.sum * level - mass.weight * level * level / 2.0,
        }
    }

    /// Log-likelihood ratio of two levels against a common one.
    fn contrast(self, a: Mass, b: Mass) -> f64 {
        let fit = |mass: Mass| self.likelihood(mass, mass.level());
        fit(a) + fit(b) - fit(a.plus(b))
    }

    /// Variance of a sum of weight 1.
    fn variance(self, level: f64) -> f64 {
        match self {
            Self::Binomial => level * (1.0 - level),
            Self::Poisson => level,
            Self::Gaussian => 1.0,
        }
    }
}

impl<'a> Test<'a> {
    /// Looks for a rise by `factor`, in a single step or more.
    pub fn new(noise: Noise, sums: &'a [f64], weights: &'a [f64], factor: f64, timeline: &Timeline) -> Self {
        let baseline_steps = timeline.steps_in(BASELINE_SECONDS_MIN).max(3);
        Self { noise, sums, weights, factor, difference: 0.0, baseline_steps, episode_steps: 1, unit: 1.0 }
    }

    /// The episodes of the series, in no particular order.
    pub fn episodes(&self) -> Vec<Episode> {
        let mut episodes = Vec::new();
        if self.noise != Noise::Gaussian && self.sums.iter().all(|sum| *sum <= 0.0) {
            return episodes;
        }
        let mut masses: Vec<Mass> =
            self.sums.iter().zip(self.weights).map(|(s, w)| self.mass(*s, *w)).collect();
        let Some(first) = masses.iter().position(|mass| mass.weight > 0.0) else { return episodes };
        let mut is_healthy: Vec<bool> = (0..masses.len()).map(|step| step >= first).collect();
        for _ in 0..PASSES {
            let Some((usual, unusual)) = self.scan(&masses, first + self.baseline_steps) else { break };
            let runs = self.runs(&masses, usual, unusual);
            let count = episodes.len();
            let transitions = self.transitions(&masses, &runs, usual);
            for step in runs.iter().flat_map(Range::clone).chain(transitions) {
                is_healthy[step] = false;
            }
            for (index, run) in runs.iter().enumerate().rev().take(EPISODES_MAX) {
                let episode = self.judge(&masses, &is_healthy, run);
                episodes.extend(episode.map(|one| Episode { is_recurring: recurs(&runs, index), ..one }));
            }
            if episodes.len() == count {
                break;
            }
            runs.into_iter().for_each(|run| masses[run].fill(Mass::default()));
        }
        episodes
    }

    fn mass(&self, sum: f64, weight: f64) -> Mass {
        match self.noise {
            _ if weight <= 0.0 => Mass::default(),
            Noise::Binomial => Mass { sum: sum.min(weight), weight },
            _ => Mass { sum, weight },
        }
    }

    /// Whether the change from `usual` to `level` is large enough to matter, by `factor` and `difference`.
    /// Gaussian levels are logarithms, so only `factor` applies to them.
    fn is_large(&self, usual: f64, level: f64) -> bool {
        let is_beyond = match self.noise {
            Noise::Gaussian => return level - usual >= self.factor.ln(),
            Noise::Binomial => level * (1.0 - usual) >= self.factor * usual * (1.0 - level) && level > usual,
            Noise::Poisson if self.factor < 1.0 => level <= usual * self.factor,
            Noise::Poisson => level >= usual * self.factor,
        };
        is_beyond && (level - usual).abs() > self.difference
    }

    /// Finds the window, starting at `earliest` or later, that contrasts most with all steps before it.
    /// Returns the masses before and within it. Window lengths grow by a third at a time, so this takes O(n
    /// log n).
    fn scan(&self, masses: &[Mass], earliest: usize) -> Option<(Mass, Mass)> {
        let mut prefixes = vec![Mass::default()];
        for (step, mass) in masses.iter().enumerate() {
            prefixes.push(prefixes[step].plus(*mass));
        }
        let mut best = (0.0, None);
        for start in (earliest..masses.len()).filter(|step| masses[*step].weight > 0.0) {
            let before = prefixes[start];
            let usual = before.level();
            // Windows whose first step is not bad enough by itself are skipped. That loses nothing, and a steady series takes
            // linear time.
            if before.weight <= 0.0 || !self.is_large(usual, masses[start].level()) {
                continue;
            }
            let mut length = self.episode_steps.max(1);
            loop {
                let end = (start + length).min(masses.len());
                let within = prefixes[end].minus(before);
                if self.is_large(usual, within.level()) {
                    let contrast = self.noise.contrast(before, within);
                    if contrast > best.0 {
                        best = (contrast, Some((before, within)));
                    }
                }
                if end == masses.len() {
                    break;
                }
                length += length.div_ceil(3);
            }
        }
        best.1.filter(|_| self.noise == Noise::Gaussian || best.0 >= SIGNIFICANCE_MIN)
    }

    /// The runs of steps that fit the unusual level better than the usual one.
    fn runs(&self, masses: &[Mass], usual: Mass, unusual: Mass) -> Vec<Range<usize>> {
        // Smooth the levels so that neither is certain, such as a failed share of exactly 0 or 1. Otherwise a
        // single outlier would decide a step.
        let (low, high) = match self.noise {
            Noise::Gaussian => (usual.level(), unusual.level()),
            Noise::Binomial => {
                ((usual.sum + 0.5) / (usual.weight + 1.0), unusual.sum / (unusual.weight + 1.0))
            }
            Noise::Poisson => ((usual.sum + 0.5) / usual.weight, unusual.level().max(usual.level() / 20.0)),
        };
        let dispersion = self.jitter(masses);
        let gain = |mass: &Mass| self.noise.likelihood(*mass, high) - self.noise.likelihood(*mass, low);
        let gains: Vec<f64> = masses.iter().map(|mass| gain(mass) / dispersion).collect();
        let mut runs = best_runs(&gains, SWITCH_COST);
        // Trim each run to its first and last step with a positive gain, and drop runs that are too short or
        // too mild.
        runs.retain_mut(|run| {
            let Some(start) = run.clone().find(|step| gains[*step] > 0.0) else { return false };
            *run = start..run.clone().rfind(|step| gains[*step] > 0.0).unwrap_or(start) + 1;
            let filled = masses[run.clone()].iter().filter(|mass| mass.weight > 0.0).count();
            filled >= self.episode_steps && self.is_large(usual.level(), sum_of(&masses[run.clone()]).level())
        });
        runs
    }

    /// Returns the steps next to runs that are also far from the usual level, because the problem began or ended within them. If one of
    /// them stayed in the baseline, it would add so much noise that even a total outage would not be significant.
    fn transitions(&self, masses: &[Mass], runs: &[Range<usize>], usual: Mass) -> Vec<usize> {
        let contrast_min = SIGNIFICANCE_STRONG * self.jitter(masses);
        let is_unusual = |step: &usize| {
            masses.get(*step).is_some_and(|mass| {
                self.is_large(usual.level(), mass.level())
                    && self.noise.contrast(usual, *mass) >= contrast_min
            })
        };
        let around = |run: &Range<usize>| {
            let before = (0..run.start).rev().take(TRANSITION_STEPS_MAX).take_while(is_unusual);
            before.chain((run.end..).take(TRANSITION_STEPS_MAX).take_while(is_unusual))
        };
        runs.iter().flat_map(around).collect()
    }

    /// Estimates the dispersion from the median difference between neighbouring steps, which episodes and trends barely affect.
    fn jitter(&self, masses: &[Mass]) -> f64 {
        let filled: Vec<Mass> = masses.iter().copied().filter(|mass| mass.weight > 0.0).collect();
        let mut squares: Vec<f64> =
            filled.windows(2).map(|two| 2.0 * self.noise.contrast(two[0], two[1])).collect();
        (quantile(&mut squares, 0.5) / MEDIAN_OF_SQUARES).max(self.dispersion_min(&filled))
    }

    fn dispersion_min(&self, filled: &[Mass]) -> f64 {
        match self.noise {
            Noise::Gaussian => LOG_VARIANCE_MIN * ratio(sum_of(filled).weight, filled.len() as f64),
            _ => self.unit,
        }
    }

    /// Tests a run against the healthy steps before it.
    fn judge(&self, masses: &[Mass], is_healthy: &[bool], run: &Range<usize>) -> Option<Episode> {
        let baseline = runs_of(&is_healthy[..run.start]);
        let is_long = baseline.iter().map(Range::len).sum::<usize>() >= self.baseline_steps;
        let baseline = self.without_fringes(masses, baseline);
        let steps = || baseline.iter().flat_map(Range::clone);
        let filled: Vec<Mass> = steps().map(|step| masses[step]).filter(|mass| mass.weight > 0.0).collect();
        let before = sum_of(&filled);
        let within = sum_of(&masses[run.clone()]);
        if !is_long || filled.len() < 2 || !self.is_large(before.level(), within.level()) {
            return None;
        }
        // Blocks as long as the episode reveal slow drift that single steps hide.
        let block =
            masses[run.clone()].iter().filter(|mass| mass.weight > 0.0).count().min(filled.len() / 5).max(1);
        let dispersion = self.dispersion(&filled, 1).max(self.dispersion(&filled, block));
        let significance = self.noise.contrast(before, within) / dispersion.max(self.dispersion_min(&filled));
        let episode = Episode { steps: run.clone(), baseline, significance, is_recurring: false };
        (significance >= SIGNIFICANCE_MIN).then_some(episode)
    }

    /// Removes the steps next to episodes from a baseline, if they are the only steps with events. These few events are too weak
    /// to be [transitions](Self::transitions), but they belong to the episodes, and must count neither as the usual level
    /// nor as noise.
    fn without_fringes(&self, masses: &[Mass], baseline: Vec<Range<usize>>) -> Vec<Range<usize>> {
        if self.noise == Noise::Gaussian || self.factor < 1.0 {
            return baseline;
        }
        let has_events = |step: &usize| masses[*step].sum > 0.0;
        let mut inner = baseline.clone();
        for (index, steps) in inner.iter_mut().enumerate() {
            steps.end -= steps.clone().rev().take(TRANSITION_STEPS_MAX).take_while(has_events).count();
            let follows_episode = index > 0;
            if follows_episode {
                steps.start += steps.clone().take(TRANSITION_STEPS_MAX).take_while(has_events).count();
            }
        }
        inner.retain(|steps| !steps.is_empty());
        let rest = inner.iter().fold(Mass::default(), |sum, steps| sum.plus(sum_of(&masses[steps.clone()])));
        if rest.sum <= 0.0 && rest.weight > 0.0 { inner } else { baseline }
    }

    /// Pearson's dispersion: the variance observed between blocks, divided by the variance that the noise
    /// model predicts.
    fn dispersion(&self, filled: &[Mass], block: usize) -> f64 {
        let level = sum_of(filled).level();
        let square = |mass: Mass| {
            ratio((mass.sum - level * mass.weight).powi(2), mass.weight * self.noise.variance(level))
        };
        let squares: f64 = filled.chunks(block).map(|chunk| square(sum_of(chunk))).sum();
        ratio(squares, filled.len().div_ceil(block) as f64 - 1.0)
    }
}

/// Sums and weights for a Gaussian test. `floor` is added to the values, so that changes far below it are small.
pub fn logarithms(values: &[f64], floor: f64, weight: &dyn Fn(usize) -> f64) -> (Vec<f64>, Vec<f64>) {
    let pair = |(step, value): (usize, &f64)| {
        if *value >= 0.0 { ((value + floor).ln() * weight(step), weight(step)) } else { (0.0, 0.0) }
    };
    values.iter().enumerate().map(pair).unzip()
}

/// Log-likelihood ratio of two shares against a common one. Each is given as hits and trials.
pub fn contrast_of_shares(a: (f64, f64), b: (f64, f64)) -> f64 {
    let mass = |(sum, weight): (f64, f64)| Mass { sum: sum.min(weight), weight };
    Noise::Binomial.contrast(mass(a), mass(b))
}

fn sum_of(masses: &[Mass]) -> Mass {
    masses.iter().fold(Mass::default(), |sum, mass| sum.plus(*mass))
}

/// Returns the ranges of consecutive flags that are set.
pub fn runs_of(flags: &[bool]) -> Vec<Range<usize>> {
    let mut runs: Vec<Range<usize>> = Vec::new();
    for step in (0..flags.len()).filter(|step| flags[*step]) {
        match runs.last_mut() {
            Some(run) if run.end == step => run.end += 1,
            _ => runs.push(step..step + 1),
        }
    }
    runs
}

/// Returns the runs that maximise the sum of their `gains`, where each start costs `cost`, and so does each
/// end before the last step. This is the Viterbi algorithm with two states.
fn best_runs(gains: &[f64], cost: f64) -> Vec<Range<usize>> {
    // `outside` and `inside` are the best scores so far that end outside and inside a run. `switches` records
    // for each step and state whether its best path came from the other state.
    let mut outside = 0.0;
    let mut inside = f64::NEG_INFINITY;
    let mut switches = Vec::with_capacity(gains.len());
    for gain in gains {
        switches.push([inside - cost > outside, outside - cost > inside]);
        (outside, inside) = (f64::max(outside, inside - cost), f64::max(inside, outside - cost) + gain);
    }
    let mut is_inside = inside > outside;
    let mut flags = vec![false; gains.len()];
    for step in (0..gains.len()).rev() {
        flags[step] = is_inside;
        is_inside ^= switches[step][usize::from(is_inside)];
    }
    runs_of(&flags)
}

/// Whether a run is one of several runs of similar length, separated by pauses that are longer than the runs.
fn recurs(runs: &[Range<usize>], index: usize) -> bool {
    let run = &runs[index];
    let is_like = |other: &Range<usize>| {
        other.len() * 2 + 1 >= run.len()
            && other.start.abs_diff(run.start) >= 2 * run.len().max(other.len()) + 2
    };
    runs.iter().any(is_like)
}

#[cfg(test)]
mod tests;
