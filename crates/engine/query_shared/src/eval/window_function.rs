//! Functions over windows, such as `rate` and `quantile_over_time`: which accumulator they need, and their values.

use super::accumulator::{Accumulator, AccumulatorKind, WeightedSample};
use super::counter;
use super::partial_aggregate::{AggregateKind, PartialAggregate};
use super::quantile::weighted_quantile;
use super::sliding_window::for_each_window;
use super::window::Windows;
use crate::operators::RangeOp;
use base::pool::is_cancelled;

/// Function with its parameter, over windows of one length.
#[derive(Clone, Copy, Debug)]
pub struct WindowFunction {
    op: RangeOp,
    parameter: f64,
    range_ns: i64,
}

impl WindowFunction {
    /// Creates `op` over windows of `range_ns`. Only quantiles have a parameter.
    pub fn new(op: RangeOp, parameter: Option<f64>, range_ns: i64) -> Self {
        Self { op, parameter: parameter.unwrap_or(f64::NAN), range_ns }
    }

    /// Kind of accumulator that [`WindowFunction::evaluate`] expects.
    pub fn accumulator_kind(&self) -> AccumulatorKind {
        match self.op {
            RangeOp::CountOverTime
            | RangeOp::Rate
            | RangeOp::BytesOverTime
            | RangeOp::BytesRate
            | RangeOp::SumOverTime
            | RangeOp::AbsentOverTime => AccumulatorKind::Aggregates(AggregateKind::Sum),
            RangeOp::AvgOverTime => AccumulatorKind::Aggregates(AggregateKind::Mean),
            RangeOp::MaxOverTime => AccumulatorKind::Aggregates(AggregateKind::Max),
            RangeOp::MinOverTime => AccumulatorKind::Aggregates(AggregateKind::Min),
            RangeOp::StdvarOverTime | RangeOp::StddevOverTime => {
                AccumulatorKind::Aggregates(AggregateKind::Moments)
            }
            RangeOp::FirstOverTime => AccumulatorKind::Aggregates(AggregateKind::First),
            RangeOp::LastOverTime => AccumulatorKind::Aggregates(AggregateKind::Last),
            RangeOp::RateCounter => AccumulatorKind::Samples,
            RangeOp::QuantileOverTime | RangeOp::CountDistinctOverTime => AccumulatorKind::ValueCounts,
        }
    }

    /// Computes the value at every step whose window has rows. Ends early if the query was cancelled.
    pub fn evaluate(&self, accumulator: Accumulator, windows: &Windows) -> Vec<(u32, f64)> {
        let mut points = Vec::new();
        match accumulator {
            Accumulator::Aggregates(panes) => {
                let emit = |step, aggregate| points.push((step, self.aggregate_value(&aggregate)));
                for_each_window(&panes, windows, emit);
            }
            Accumulator::Samples(mut samples) => {
                samples.sort_by(|a, b| a.ts_ns.cmp(&b.ts_ns).then(a.value.total_cmp(&b.value)));
                let (mut low, mut high) = (0, 0);
                for step in (0..windows.count()).take_while(|_| !is_cancelled()) {
                    let (before, end) = windows.bounds(step);
                    low += count_until(&samples, low, before);
                    high += count_until(&samples, high, end);
                    if let Some(window) = samples.get(low..high).filter(|window| !window.is_empty()) {
                        points.push((step, counter_rate(window, (before, end))));
                    }
                }
            }
            Accumulator::ValueCounts(panes) => {
                let mut values = Vec::new();
                let mut step = 0;
                while step < windows.count() && !is_cancelled() {
                    let window = windows.panes(step);
                    let positions = panes.position(window.start)..panes.position(window.end);
                    if positions.is_empty() {
                        // Windows before the next pane are empty.
                        let Some(pane) = panes.pane(positions.start) else { break };
                        step = windows.steps(pane).start.max(step + 1);
                        continue;
                    }
                    panes.copy_to(positions, &mut values);
                    points.push((step, self.distribution_value(&mut values)));
                    step += 1;
                }
            }
        }
        points
    }

    fn aggregate_value(&self, aggregate: &PartialAggregate) -> f64 {
        match self.op {
            RangeOp::Rate | RangeOp::BytesRate => aggregate.value() / (self.range_ns as f64 / 1e9),
            RangeOp::StdvarOverTime => aggregate.variance(),
            RangeOp::StddevOverTime => aggregate.variance().sqrt(),
            _ => aggregate.value(),
        }
    }

    /// Distinct count or quantile of `values`, which are pairs of a value and its number of occurrences.
    fn distribution_value(&self, values: &mut Vec<(f64, u64)>) -> f64 {
        if self.op == RangeOp::CountDistinctOverTime {
            values.sort_unstable_by(|a, b| a.0.total_cmp(&b.0));
            values.dedup_by(|a, b| a.0 == b.0);
            return values.len() as f64;
        }
        weighted_quantile(self.parameter, values)
    }
}

/// Rate of a counter over the samples in the window `(before, end]`.
fn counter_rate(samples: &[WeightedSample], (before_ns, end_ns): (i64, i64)) -> f64 {
    let samples: Vec<(i64, f64)> = samples.iter().map(|sample| (sample.ts_ns, sample.value)).collect();
    counter::rate(&samples, before_ns, end_ns)
}

/// Number of samples in `samples[from..]` that are not after `ts_ns`.
fn count_until(samples: &[WeightedSample], from: usize, ts_ns: i64) -> usize {
    samples.get(from..).unwrap_or_default().iter().take_while(|sample| sample.ts_ns <= ts_ns).count()
}

#[cfg(test)]
mod tests;
