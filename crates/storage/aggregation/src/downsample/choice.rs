//! Chooses which samples of an interval to keep. A sample is kept where linear interpolation would give a wrong result:
//!
//! - the first and last samples, and those around gaps and other irregular spacing;
//! - both sides of each decrease, which may be a counter reset, unless the series is known to be a gauge;
//! - both sides of each step, up or down, or only of the most significant steps if there are too many;
//! - both sides of every change of a state such as `up`, because a value between two states would match no
//!   query for a state;
//! - the minimum, the maximum and the samples needed to preserve the average, unless the series is known to
//!   be a counter.
//!
//! The number of steps is limited, because slow counters would otherwise hardly shrink. No samples are added to preserve a counter's
//! average, because the buckets of a classic histogram would then change slope at different times.

use super::Resolution;
use super::points::Point;
use crate::MetricType;
use base::unit::MINUTE_NS;
use model::segment::{COUNT_MAX, SPACING_MIN_NS};

/// A gauge with at most this many decreases in an interval keeps them all, because some sources declare their counters as gauges.
const GAUGE_FALLS_MAX: usize = 2;

/// A step is a change between two samples that exceeds this multiple of the median change in its interval. In
/// a series that is mostly constant, every change is a step.
const STEP_FACTOR: f64 = 10.0;

/// An interval may keep one step per period of this length. Without a limit, a slow counter would hardly shrink.
const STEP_PERIOD_NS: i64 = 5 * MINUTE_NS;

/// Lower bound for the step limit, which applies to short intervals.
const STEP_LIMIT_MIN: usize = 4;

/// A series with at most this many distinct values in an interval is treated as a state, such as `up`.
const STATE_VALUES_MAX: usize = 3;

/// Samples count as evenly spaced if they are early or late by at most this fraction of their spacing. A missed scrape causes a shift of at
/// least 0.25. A segment between any two such samples shifts the samples in between by at most twice this fraction.
const JITTER_MAX: f64 = 0.1;

/// Maximum error of the average, relative to the smaller of the values' mean magnitude and their spread.
const AVERAGE_ERROR_MAX: f64 = 0.01;

/// Pairs of samples are tried for correcting the average only up to this many candidates. With more, a single sample usually suffices.
const PAIR_SEARCH_MAX: usize = 64;

/// Returns the ascending indexes of the samples of `line` to keep. `line` must not be empty.
pub fn choose(line: &[Point], metric_type: Option<MetricType>, resolution: Resolution) -> Vec<usize> {
    let mut kept = vec![0, line.len() - 1];
    if !resolution.is_legacy {
        add_irregular(line, &mut kept);
    }
    let is_straight = is_straight(line);
    if !is_straight && is_state(line) {
        let changes = (1..line.len()).filter(|at| line[*at].value.to_bits() != line[at - 1].value.to_bits());
        kept.extend(changes.flat_map(|at| [at - 1, at]));
    } else if !is_straight {
        add_shape(line, metric_type, resolution.interval_ns, &mut kept);
    }
    kept.sort_unstable();
    kept.dedup();
    if !is_straight && metric_type != Some(MetricType::Counter) {
        add_balances(line, &mut kept);
    }
    kept
}

/// Whether the values are constant or rise evenly, so that the ends of `line` restore them exactly.
fn is_straight(line: &[Point]) -> bool {
    let first = &line[0];
    let last = &line[line.len() - 1];
    let is_on_line = |point: &Point| {
        let fraction = (point.position - first.position) as f64 / length(line);
        point.value.to_bits() == (first.value + (last.value - first.value) * fraction).to_bits()
    };
    line.iter().all(|point| point.value.to_bits() == first.value.to_bits())
        || first.value < last.value && line.iter().all(is_on_line)
}

fn is_state(line: &[Point]) -> bool {
    let mut values = Vec::with_capacity(STATE_VALUES_MAX + 1);
    line.iter().all(|point| {
        if !values.contains(&point.value.to_bits()) {
            values.push(point.value.to_bits());
        }
        values.len() <= STATE_VALUES_MAX
    })
}

/// Adds samples to `kept` until the samples between any two kept samples are evenly spaced, so that a segment can replace them.
fn add_irregular(line: &[Point], kept: &mut Vec<usize>) {
    let mut parts = vec![(0, line.len() - 1)];
    while let Some((first, last)) = parts.pop() {
        if let Some(at) = least_regular(&line[first..=last]) {
            kept.push(first + at);
            parts.extend([(first, first + at), (first + at, last)]);
        }
    }
}

/// Returns the index of the inner sample at which `part` must be split, or `None` if it needs no split. That
/// is the middle if `part` is too long or too dense for a segment, and otherwise the sample furthest from
/// even spacing.
fn least_regular(part: &[Point]) -> Option<usize> {
    let [first, _, .., last] = part else { return None };
    let distances = last.position - first.position;
    let spacing_ns = (last.ts_ns - first.ts_ns) as f64 / distances as f64;
    if distances > i64::from(COUNT_MAX) || spacing_ns < 2.0 * SPACING_MIN_NS as f64 {
        return Some(part.len() / 2);
    }
    let shift_ns = |point: &Point| {
        ((point.ts_ns - first.ts_ns) as f64 - spacing_ns * (point.position - first.position) as f64).abs()
    };
    let shifts = (1..part.len() - 1).map(|at| (at, shift_ns(&part[at])));
    let (at, shift_ns) = shifts.max_by(|one, other| one.1.total_cmp(&other.1))?;
    (shift_ns > JITTER_MAX * spacing_ns).then_some(at)
}

/// Adds the resets, steps and extremes.
fn add_shape(line: &[Point], metric_type: Option<MetricType>, interval_ns: i64, kept: &mut Vec<usize>) {
    let falls: Vec<usize> = (1..line.len()).filter(|at| line[*at].value < line[at - 1].value).collect();
    let keeps_falls = metric_type != Some(MetricType::Gauge) || falls.len() <= GAUGE_FALLS_MAX;
    let resets = if keeps_falls { falls } else { Vec::new() };
    // Resets are always kept. They may really be falls of a gauge, so the limit leaves room for each of them and for the rise
    // after it.
    let step_limit = STEP_LIMIT_MIN.max((interval_ns / STEP_PERIOD_NS) as usize) + 2 * resets.len();
    let mut steps = steps(line, step_limit);
    if steps.len() > step_limit {
        // A straight line approximates a counter that rises in many steps.
        steps = if keeps_falls { Vec::new() } else { weightiest_steps(line, &steps, step_limit) };
    }
    kept.extend(resets.iter().chain(&steps).flat_map(|at| [at - 1, *at]));
    // If all decreases are kept, the minimum and maximum are already included.
    if !keeps_falls {
        let by_value = |a: &usize, b: &usize| line[*a].value.total_cmp(&line[*b].value);
        kept.extend((0..line.len()).min_by(by_value));
        kept.extend((0..line.len()).max_by(by_value));
    }
}

/// Number of original samples that the stored sample at `at` represents: itself and those in the segment before it.
fn weight(line: &[Point], at: usize) -> f64 {
    (line[at.max(1)].position - line[at.max(1) - 1].position) as f64
}

/// Returns the position in `line` of the second sample of each step. If there are at most `limit` changes, all of them count as
/// steps.
fn steps(line: &[Point], limit: usize) -> Vec<usize> {
    let change = |at: usize| (line[at].value - line[at - 1].value).abs() / weight(line, at);
    let mut changes: Vec<(f64, f64)> = (1..line.len()).map(|at| (change(at), weight(line, at))).collect();
    let count: f64 = changes.iter().filter(|(change, _)| *change > 0.0).map(|(_, weight)| weight).sum();
    let least = if count <= limit as f64 { 0.0 } else { STEP_FACTOR * weighted_median(&mut changes) };
    (1..line.len()).filter(|at| change(*at) > least).collect()
}

/// The lower median of values with their weights.
fn weighted_median(values: &mut [(f64, f64)]) -> f64 {
    values.sort_unstable_by(|one, other| one.0.total_cmp(&other.0));
    let mut missing = values.iter().map(|(_, weight)| weight).sum::<f64>() / 2.0;
    let median = values.iter().find(|(_, weight)| {
        missing -= weight;
        missing <= 0.0
    });
    median.map_or(0.0, |(value, _)| *value)
}

/// Chooses at most `count` of the ascending `steps`, which must number more than `count`.
///
/// The steps divide the line into levels. A level's weight is the sum of its samples' distances from the
/// mean. The steps at both ends of the heaviest levels are kept, so that one long outage survives among many
/// single failures.
fn weightiest_steps(line: &[Point], steps: &[usize], count: usize) -> Vec<usize> {
    let mean = line.windows(2).map(|pair| area(&pair[0], &pair[1])).sum::<f64>() / length(line);
    let weigh = |at: usize| (line[at].value - mean).abs() * weight(line, at);
    let edges: Vec<usize> = [&[0], steps, &[line.len()]].concat();
    let mut levels: Vec<(f64, &[usize])> =
        edges.windows(2).map(|edges| ((edges[0]..edges[1]).map(weigh).sum(), edges)).collect();
    levels.sort_by(|(one, _), (other, _)| other.total_cmp(one));
    // Keeping only some of many similar levels would take space and show no more.
    let (first_dropped_weight, _) = levels[count / 2];
    let kept =
        levels.into_iter().take(count / 2).take_while(|(weight, _)| *weight > 2.0 * first_dropped_weight);
    kept.flat_map(|(_, edges)| edges).copied().filter(|edge| (1..line.len()).contains(edge)).collect()
}

/// Adds samples to the ascending `kept` until the average of the interpolated line is within
/// [`AVERAGE_ERROR_MAX`] of the original average. Averages are compared as areas below the lines.
fn add_balances(line: &[Point], kept: &mut Vec<usize>) {
    let values = || line.iter().map(|point| point.value);
    let spread = values().fold(f64::MIN, f64::max) - values().fold(f64::MAX, f64::min);
    // The sum of the original samples after `pair[0]`, up to and including `pair[1]`.
    let sum_after_first = |pair: &[Point]| area(&pair[0], &pair[1]) + (pair[1].value - pair[0].value) / 2.0;
    let magnitude: f64 = line.windows(2).map(|pair| sum_after_first(pair).abs()).sum();
    let allowed = AVERAGE_ERROR_MAX * magnitude.min(spread * length(line));
    let whole: f64 = line.windows(2).map(|pair| area(&pair[0], &pair[1])).sum();
    let mut missing = whole - kept.windows(2).map(|pair| area(&line[pair[0]], &line[pair[1]])).sum::<f64>();
    while missing.abs() > allowed
        && let Some((sample, added)) = balance(line, kept, missing, allowed)
    {
        kept.insert(kept.partition_point(|at| *at < sample), sample);
        missing -= added;
    }
}

/// Chooses the next sample to keep, so that the area below the line through `kept` grows by `missing`, give or take `allowed`.
/// Returns the sample and the area that it adds. If no sample comes closer to that goal, alone or with a second one, the sample
/// that changes the area most is chosen, because it also changes what the other samples would add.
fn balance(line: &[Point], kept: &[usize], missing: f64, allowed: f64) -> Option<(usize, f64)> {
    // Each candidate is (index, area that it adds, index of the kept sample before it). Two candidates' areas
    // can be added only if they lie in different gaps between kept samples.
    let mut candidates: Vec<(usize, f64, usize)> = Vec::new();
    for pair in kept.windows(2) {
        let start = &line[pair[0]];
        let end = &line[pair[1]];
        let added = |at: usize| area(start, &line[at]) + area(&line[at], end) - area(start, end);
        candidates.extend((pair[0] + 1..pair[1]).map(|at| (at, added(at), pair[0])));
    }
    let mut least = missing.abs();
    let mut best = None;
    for &(at, added, _) in &candidates {
        if (missing - added).abs() < least {
            (least, best) = ((missing - added).abs(), Some((at, added)));
        }
    }
    // No single sample is close enough, so try pairs. Only the first sample of the best pair is returned.
    if least > allowed && candidates.len() <= PAIR_SEARCH_MAX {
        for &(at, added, part) in &candidates {
            let others = candidates.iter().filter(|other| other.2 != part);
            let error = others.map(|other| (missing - added - other.1).abs()).fold(f64::INFINITY, f64::min);
            if error < least {
                (least, best) = (error, Some((at, added)));
            }
        }
    }
    let changing = candidates.iter().map(|(at, added, _)| (*at, *added)).filter(|(_, added)| *added != 0.0);
    best.or_else(|| changing.max_by(|one, other| one.1.abs().total_cmp(&other.1.abs())))
}

/// Number of sample intervals that `line` spans.
fn length(line: &[Point]) -> f64 {
    (line[line.len() - 1].position - line[0].position) as f64
}

/// Area below the line between two samples. For lines with the same endpoints, the difference in area equals the difference in the sum of
/// their samples.
fn area(start: &Point, end: &Point) -> f64 {
    f64::midpoint(start.value, end.value) * (end.position - start.position) as f64
}
