//! Functions over windows, such as `rate` and `quantile_over_time`: which accumulator they need, and their values.

use super::accumulator::{Accumulator, AccumulatorKind, PaneValueCounts, WeightedSample};
use super::counter;
use super::partial_aggregate::{AggregateKind, PartialAggregate};
use super::plateau::{Plateau, push_plateau};
use super::quantile::weighted_quantile;
use super::sliding_window::for_each_window;
use super::window::Windows;
use crate::operators::RangeOp;
use base::pool::is_cancelled;
use hashbrown::HashMap;
use std::ops::Range;

/// A range function with its parameter and its window length.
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

    /// Whether the value depends on the order of the rows.
    pub fn depends_on_order(&self) -> bool {
        matches!(self.op, RangeOp::FirstOverTime | RangeOp::LastOverTime | RangeOp::RateCounter)
    }

    /// Computes the value at every step whose window has rows. Ends early if the query was cancelled.
    pub fn evaluate(&self, accumulator: Accumulator, windows: &Windows) -> Vec<(u32, f64)> {
        let mut points = Vec::new();
        self.for_each_value(accumulator, windows, |steps, value| {
            points.extend(steps.map(|step| (step, value)))
        });
        points
    }

    /// Like [`WindowFunction::evaluate`], with one point for consecutive steps of equal value.
    pub fn plateaus(&self, accumulator: Accumulator, windows: &Windows) -> Vec<(u32, Plateau)> {
        // There may be millions of series with a single row.
        let mut plateaus = Vec::with_capacity(1);
        self.for_each_value(accumulator, windows, |steps, value| push_plateau(&mut plateaus, steps, value));
        plateaus.shrink_to_fit();
        plateaus
    }

    fn for_each_value(
        &self,
        accumulator: Accumulator,
        windows: &Windows,
        mut emit: impl FnMut(Range<u32>, f64),
    ) {
        match accumulator {
            Accumulator::Aggregates(panes) => {
                for_each_window(&panes, windows, |steps, aggregate| {
                    emit(steps, self.aggregate_value(&aggregate))
                });
            }
            Accumulator::Samples(mut samples) => {
                samples.sort_by_key(|sample| (sample.ts_ns, sample.stream_rank));
                let mut low = 0;
                let mut high = 0;
                for step in (0..windows.count()).take_while(|_| !is_cancelled()) {
                    let (before, end) = windows.bounds(step);
                    low += count_until(&samples, low, before);
                    high += count_until(&samples, high, end);
                    if let Some(window) = samples.get(low..high).filter(|window| !window.is_empty()) {
                        emit(step..step + 1, counter_rate(window, (before, end)));
                    }
                }
            }
            Accumulator::ValueCounts(panes) if self.op == RangeOp::CountDistinctOverTime => {
                count_distinct(&panes, windows, emit);
            }
            Accumulator::ValueCounts(panes) => {
                let mut values = Vec::new();
                for (steps, window) in panes.slide(windows).take_while(|_| !is_cancelled()) {
                    panes.copy_to(window, &mut values);
                    emit(steps, weighted_quantile(self.parameter, &mut values));
                }
            }
        }
    }

    fn aggregate_value(&self, aggregate: &PartialAggregate) -> f64 {
        match self.op {
            RangeOp::Rate | RangeOp::BytesRate => aggregate.value() / (self.range_ns as f64 / 1e9),
            RangeOp::StdvarOverTime => aggregate.variance(),
            RangeOp::StddevOverTime => aggregate.variance().sqrt(),
            _ => aggregate.value(),
        }
    }
}

/// Counts the distinct values of each window. Each pane is visited when it enters and when it leaves.
fn count_distinct(panes: &PaneValueCounts, windows: &Windows, mut emit: impl FnMut(Range<u32>, f64)) {
    // Adding 0.0 turns -0.0 into 0.0, so both count as the same value.
    let key = |value: f64| (value + 0.0).to_bits();
    let mut counts = HashMap::<u64, u64>::new();
    let mut values = Vec::new();
    let mut last = 0..0;
    for (steps, window) in panes.slide(windows).take_while(|_| !is_cancelled()) {
        panes.copy_to(last.end..window.end, &mut values);
        values.iter().for_each(|(value, _)| *counts.entry(key(*value)).or_default() += 1);
        panes.copy_to(last.start..window.start, &mut values);
        for (value, _) in &values {
            counts.entry(key(*value)).and_replace_entry_with(|_, count| (count > 1).then(|| count - 1));
        }
        emit(steps, counts.len() as f64);
        last = window;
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
