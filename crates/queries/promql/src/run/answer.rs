//! Assembles the result of a query from the values of its batches.

use super::batches::BatchSink;
use super::evaluator::{self, Operand};
use super::sample::Value;
use super::series_collector::too_many_samples;
use super::{MetricAnswer, MetricSeries};
use crate::query::MetricQuery;
use base::{Lease, Result};
use model::Labels;
use query_shared::eval::series::StepSeries;
use query_shared::eval::window::Steps;
use std::sync::Arc;

/// Result of a query at the steps that were evaluated so far.
pub(super) struct AnswerSink {
    query: Arc<MetricQuery>,
    pub answer: MetricAnswer,
    /// Number of values in the answer.
    pub points: u64,
    samples_max: u64,
    /// Lease on the memory of the answer.
    pub memory: Lease,
}

impl AnswerSink {
    /// Creates an empty result for at most `samples_max` values.
    pub fn new(query: Arc<MetricQuery>, samples_max: u64, memory: Lease) -> Self {
        Self { query, answer: MetricAnswer::Matrix(Vec::new()), points: 0, samples_max, memory }
    }
}

impl BatchSink for AnswerSink {
    fn add(&mut self, value: Operand, steps: &Steps) -> Result<()> {
        let later = answer(value, &self.query, steps)?;
        if let MetricAnswer::Vector(series) | MetricAnswer::Matrix(series) = &later {
            self.points += series.iter().map(|one| one.points.len() as u64).sum::<u64>();
            self.memory.grow(series.iter().map(|one| label_bytes(one) + point_bytes(one)).sum())?;
        } else {
            self.points = 1;
        }
        if self.points > self.samples_max {
            return Err(too_many_samples(self.samples_max));
        }
        match (&mut self.answer, later) {
            (MetricAnswer::Matrix(earlier), MetricAnswer::Matrix(later)) if !earlier.is_empty() => {
                self.memory.shrink(append_points(earlier, later));
            }
            (answer, first) => *answer = first,
        }
        Ok(())
    }
}

/// Adds the series of the next steps to `all`. Both are sorted by labels. Returns the bytes of the labels that `all` had already.
fn append_points(all: &mut Vec<MetricSeries>, later: Vec<MetricSeries>) -> u64 {
    let known_count = all.len();
    let mut at = 0;
    let mut freed_bytes = 0;
    for series in later {
        at += all[at..known_count].partition_point(|known| known.labels < series.labels);
        match all[..known_count].get_mut(at).filter(|known| known.labels == series.labels) {
            Some(known) => {
                freed_bytes += label_bytes(&series);
                known.points.reserve_exact(series.points.len());
                known.points.extend(series.points);
            }
            None => all.push(series),
        }
    }
    all.sort_by(|a, b| a.labels.cmp(&b.labels));
    freed_bytes
}

fn label_bytes(series: &MetricSeries) -> u64 {
    (size_of::<MetricSeries>() + series.labels.bytes().len()) as u64
}

fn point_bytes(series: &MetricSeries) -> u64 {
    series.points.iter().map(|(_, value)| size_of::<(i64, Value)>() as u64 + value.held_bytes()).sum()
}

/// Converts the value of the whole expression at `steps` to the result of an instant or range query.
fn answer(operand: Operand, query: &MetricQuery, steps: &Steps) -> Result<MetricAnswer> {
    let with_times = |series: StepSeries<Value>| MetricSeries {
        labels: series.labels,
        points: series.points.into_iter().map(|(step, value)| (steps.ts_ns(step), value)).collect(),
    };
    Ok(match operand {
        Operand::String(text) => MetricAnswer::String(steps.start_ns, text),
        Operand::Matrix(series) => MetricAnswer::Matrix(sort_by_labels(series)),
        Operand::Scalar(values) if query.instant => {
            MetricAnswer::Scalar(steps.start_ns, values.first().copied().unwrap_or(f64::NAN))
        }
        Operand::Scalar(values) => {
            let points = (0u32..).zip(values).map(|(step, value)| (step, Value::Float(value))).collect();
            MetricAnswer::Matrix(vec![with_times(StepSeries::new(Labels::default(), points))])
        }
        Operand::Vector(series) => {
            let series = evaluator::drop_names(series)?.into_iter().map(with_times).collect();
            match query.instant {
                true if evaluator::is_ordered(&query.expr) => MetricAnswer::Vector(series),
                true => MetricAnswer::Vector(sort_by_labels(series)),
                false => MetricAnswer::Matrix(sort_by_labels(series)),
            }
        }
    })
}

fn sort_by_labels(mut series: Vec<MetricSeries>) -> Vec<MetricSeries> {
    series.retain(|series| !series.points.is_empty());
    series.sort_by(|a, b| a.labels.cmp(&b.labels));
    series
}
