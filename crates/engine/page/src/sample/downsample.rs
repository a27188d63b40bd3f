//! Chooses the samples of a series that remain of each interval.
//!
//! Queries see a line between the samples that remain. So these are the ones at which the line would otherwise be wrong:
//!
//! - the first sample of the series and the last one of each interval;
//! - both sides of each fall, if the series may be a counter, since it was reset there;
//! - both sides of each step, up or down; of too many steps, those whose loss would matter most;
//! - the least and the greatest sample of a gauge, and up to two samples with which the average stays right.
//!
//! Neither the name nor the samples tell a counter from a gauge for certain, so a series that may be either keeps what both need.

use base::unit::MINUTE_NS;
use model::sample::{Sample, decode_float, is_stale};
use model::{LabelsRef, RowColumns};

/// Falls within an interval that are taken for resets of a counter whose name does not tell.
const RESETS_MAX: usize = 2;

/// A step is a change between two samples that is more than so many times the median change in its interval. In a series that is
/// mostly constant, that is every change.
const STEP_FACTOR: f64 = 10.0;

/// An interval keeps one step for each such period of its length. Without a limit, a slow counter would hardly shrink.
const STEP_PERIOD_NS: i64 = 5 * MINUTE_NS;

/// Steps that even the shortest interval keeps.
const STEP_LIMIT_MIN: usize = 4;

/// Samples of an interval that are kept only for its average.
const BALANCES: usize = 2;

/// Relative error of the average that is accepted in a series that may be a counter. Most counters rise evenly enough for it, and so
/// keep one sample of each interval.
const COUNTER_TOLERANCE: f64 = 0.01;

/// Relative error of the average that is accepted in a gauge. It only covers rounding.
const GAUGE_TOLERANCE: f64 = 1e-9;

/// Label with the name of the metric.
const METRIC_NAME: &str = "__name__";

/// Endings of the names of counters.
const COUNTER_ENDINGS: [&str; 4] = ["_total", "_count", "_sum", "_bucket"];

/// Position among all rows, time and value.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Point {
    row: usize,
    ts_ns: i64,
    value: f64,
}

/// Returns the rows of a series that remain if it is downsampled to intervals of `interval_ns`, or `None` if all do.
pub fn downsample(labels: LabelsRef<'_>, rows: &RowColumns, interval_ns: i64) -> Option<RowColumns> {
    let name = labels.get(METRIC_NAME).unwrap_or_default();
    let is_counter = COUNTER_ENDINGS.iter().any(|ending| name.ends_with(ending));
    let (mut floats, mut histograms, mut exemplars) = (Vec::new(), Vec::new(), Vec::new());
    let mut keeps = vec![false; rows.len()];
    for (row, stored) in rows.rows().enumerate() {
        let point = |value| Point { row, ts_ns: stored.ts_ns, value };
        match decode_float(stored.body) {
            Some(value) => floats.push(point(value)),
            None => match Sample::decode(stored.body) {
                Some(Sample::Float(value)) => floats.push(point(value)),
                Some(Sample::Exemplar(value)) => exemplars.push(point(value)),
                // A marker ends the series, whatever was counted.
                Some(Sample::Histogram(histogram)) if is_stale(histogram.sum) => {
                    histograms.push(point(histogram.sum));
                }
                Some(Sample::Histogram(histogram)) => histograms.push(point(histogram.count)),
                // Samples of an unknown kind stay.
                None => keeps[row] = true,
            },
        }
    }
    let mut keep = |point: &Point| keeps[point.row] = true;
    keep_samples(&floats, interval_ns, is_counter, &mut keep);
    keep_samples(&histograms, interval_ns, true, &mut keep);
    for interval in intervals(&exemplars, interval_ns) {
        interval.iter().max_by(|a, b| a.value.total_cmp(&b.value)).into_iter().for_each(&mut keep);
    }
    if keeps.iter().all(|keeps| *keeps) {
        return None;
    }
    let kept = rows.rows().zip(&keeps).filter(|(_, keeps)| **keeps).map(|(row, _)| row);
    Some(RowColumns::from_rows(kept))
}

fn intervals(points: &[Point], interval_ns: i64) -> impl Iterator<Item = &[Point]> {
    let number = move |point: &Point| point.ts_ns.div_euclid(interval_ns.max(1));
    points.chunk_by(move |one, next| number(one) == number(next))
}

/// Calls `keep` for the samples that remain of `points`, which are in time order.
fn keep_samples(points: &[Point], interval_ns: i64, is_counter: bool, keep: &mut impl FnMut(&Point)) {
    points.iter().filter(|point| is_stale(point.value)).for_each(&mut *keep);
    for stretch in points.split(|point| is_stale(point.value)) {
        let mut before: Option<&Point> = None;
        for interval in intervals(stretch, interval_ns) {
            let Some(first) = interval.first() else { continue };
            // The line does not cross a gap of the series.
            let start = before.filter(|before| first.ts_ns - before.ts_ns <= interval_ns);
            let line: Vec<&Point> = start.into_iter().chain(interval).collect();
            choose(&line, interval_ns, is_counter).into_iter().for_each(|at| keep(line[at]));
            before = interval.last();
        }
    }
}

/// Returns the ascending positions of the samples that remain of `line`: an interval, and the sample before it unless there is a gap.
/// `line` is not empty.
fn choose(line: &[&Point], interval_ns: i64, is_counter: bool) -> Vec<usize> {
    let falls: Vec<usize> = (1..line.len()).filter(|at| line[*at].value < line[at - 1].value).collect();
    let may_be_counter = is_counter || falls.len() <= RESETS_MAX;
    let resets = if may_be_counter { falls } else { Vec::new() };
    let mut steps = steps(line);
    // Resets stay in any case. If they are falls of a gauge, each needs the rise that follows it.
    let step_limit = STEP_LIMIT_MIN.max((interval_ns / STEP_PERIOD_NS) as usize) + 2 * resets.len();
    if steps.len() > step_limit {
        // A line comes close to a counter that rises in many steps.
        steps = if may_be_counter { Vec::new() } else { weightiest_steps(line, &steps, step_limit) };
    }
    let mut kept = vec![0, line.len() - 1];
    kept.extend(resets.iter().chain(&steps).flat_map(|at| [at - 1, *at]));
    // With all falls, the extremes are kept already.
    if !may_be_counter {
        let by_value = |a: &usize, b: &usize| line[*a].value.total_cmp(&line[*b].value);
        kept.extend((0..line.len()).min_by(by_value));
        kept.extend((0..line.len()).max_by(by_value));
    }
    kept.sort_unstable();
    kept.dedup();
    add_balances(line, &mut kept, if may_be_counter { COUNTER_TOLERANCE } else { GAUGE_TOLERANCE });
    kept
}

/// Returns the position in `line` of the second sample of each step.
fn steps(line: &[&Point]) -> Vec<usize> {
    let change = |at: usize| (line[at].value - line[at - 1].value).abs();
    let mut changes: Vec<f64> = (1..line.len()).map(change).collect();
    let Some(last) = changes.len().checked_sub(1) else { return Vec::new() };
    let (_, median, _) = changes.select_nth_unstable_by(last / 2, f64::total_cmp);
    (1..line.len()).filter(|at| change(*at) > STEP_FACTOR * *median).collect()
}

/// Returns at most `count` of the ascending `steps`, which are more: those around the weightiest levels, so that a long outage stays
/// among many single failures. A level is the samples between two steps. Its weight is the sum of their distances from the mean.
fn weightiest_steps(line: &[&Point], steps: &[usize], count: usize) -> Vec<usize> {
    let mean = line.iter().map(|point| point.value).sum::<f64>() / line.len() as f64;
    let weigh = |level: &[&Point]| level.iter().map(|point| (point.value - mean).abs()).sum::<f64>();
    let edges: Vec<usize> = [&[0], steps, &[line.len()]].concat();
    let mut levels: Vec<(f64, &[usize])> =
        edges.windows(2).map(|edges| (weigh(&line[edges[0]..edges[1]]), edges)).collect();
    levels.sort_by(|(one, _), (other, _)| other.total_cmp(one));
    // Keeping only some of many similar levels would take space and show no more.
    let (first_dropped_weight, _) = levels[count / 2];
    let kept =
        levels.into_iter().take(count / 2).take_while(|(weight, _)| *weight > 2.0 * first_dropped_weight);
    kept.flat_map(|(_, edges)| edges).copied().filter(|edge| (1..line.len()).contains(edge)).collect()
}

/// Adds the samples to `kept` with which the area below the line stays nearly as it was, unless its relative error is within
/// `tolerance`.
fn add_balances(line: &[&Point], kept: &mut Vec<usize>, tolerance: f64) {
    let whole: f64 = line.windows(2).map(|pair| area(pair[0], pair[1])).sum();
    for _ in 0..BALANCES {
        let kept_area: f64 = kept.windows(2).map(|pair| area(line[pair[0]], line[pair[1]])).sum();
        let missing = whole - kept_area;
        if missing.abs() <= whole.abs() * tolerance {
            break;
        }
        let Some((at, sample)) = balance(line, kept, missing) else { break };
        kept.insert(at, sample);
    }
}

/// The sample with which the line through the samples `kept` comes closest to an area that is greater by `missing`, and its place among
/// them. `None` if none improves it.
fn balance(line: &[&Point], kept: &[usize], missing: f64) -> Option<(usize, usize)> {
    let (mut least, mut best) = (missing.abs(), None);
    for (at, pair) in (1..).zip(kept.windows(2)) {
        let (start, end) = (line[pair[0]], line[pair[1]]);
        for (sample, point) in line.iter().enumerate().take(pair[1]).skip(pair[0] + 1) {
            let added = area(start, point) + area(point, end) - area(start, end);
            if (missing - added).abs() < least {
                (least, best) = ((missing - added).abs(), Some((at, sample)));
            }
        }
    }
    best
}

/// Area below the line between two samples, in units of value times seconds.
fn area(start: &Point, end: &Point) -> f64 {
    (start.value + end.value) / 2.0 * (end.ts_ns - start.ts_ns) as f64 / 1e9
}

#[cfg(test)]
mod tests;
