//! Streaming aggregations, which consume one series at a time. A query then holds only its groups, not the thousands of input series.
//!
//! Streaming is possible if the operand is a selector or a range function over stored float series. Sums of histograms, and aggregations
//! that need all values at once, are in `aggregation`.

use super::evaluator::{Evaluator, Series, SeriesSink};
use super::fetched_data::FetchedData;
use super::range_functions::takes_range;
use super::sample::Value;
use base::{Error, Result};
use model::Labels;
use promql_syntax::ast::{AggregateOp, Aggregation, Expr, ExtendedRange, Grouping};
use promql_syntax::functions::Function;
use query_shared::eval::aggregate::GroupIndex;
use query_shared::eval::kahan::{KahanMean, KahanSum};
use query_shared::eval::partial_aggregate::{max_ignoring_nan, min_ignoring_nan};
use query_shared::eval::series::METRIC_LABELS;
use query_shared::eval::window::Steps;

/// States of a group from the first to the last step at which it has a value.
struct GroupStates<S> {
    labels: Labels,
    /// Labels of its first series with a value. Groups are returned in the order of these series.
    first_series: Labels,
    first: u32,
    states: Vec<Option<S>>,
    drops_name: bool,
}

impl<S: Copy> GroupStates<S> {
    /// Returns the states for the steps `first` to `last` inclusive, adding any that are missing.
    fn range(&mut self, first: u32, last: u32) -> &mut [Option<S>] {
        if self.states.is_empty() {
            self.first = first;
        } else if first < self.first {
            let missing = std::iter::repeat_n(None, (self.first - first) as usize);
            drop(self.states.splice(0..0, missing));
            self.first = first;
        }
        let from = (first - self.first) as usize;
        let to = (last - self.first) as usize + 1;
        if to > self.states.len() {
            self.states.resize(to, None);
        }
        self.states.get_mut(from..to).unwrap_or_default()
    }

    fn held_bytes(&self) -> u64 {
        size_of_val(self.states.as_slice()) as u64
    }

    /// Adds the states of `later` series of the same group.
    fn merge(&mut self, later: Self, merge: impl Fn(&mut S, S)) {
        self.drops_name |= later.drops_name;
        let states = self.range(later.first, later.first + later.states.len() as u32 - 1);
        for (state, later) in states.iter_mut().zip(later.states) {
            match (state, later) {
                (Some(state), Some(later)) => merge(state, later),
                (state, later) => *state = state.or(later),
            }
        }
    }
}

/// The groups of an aggregation over some of its series.
pub(super) struct PartialGroups {
    states: States,
    pub held_bytes: u64,
}

enum States {
    Sums(Vec<GroupStates<KahanSum>>),
    Means(Vec<GroupStates<KahanMean>>),
    /// Plain numbers, with the function that combines two of them.
    Numbers(Vec<GroupStates<f64>>, fn(f64, f64) -> f64),
}

impl PartialGroups {
    /// Appends the groups of a later part. Only its first group may already exist here, as the last group so far.
    pub fn append(&mut self, later: Self) -> Result<()> {
        self.held_bytes += later.held_bytes;
        let bytes = &mut self.held_bytes;
        match (&mut self.states, later.states) {
            (States::Sums(groups), States::Sums(later)) => append(groups, later, KahanSum::merge, bytes),
            (States::Means(groups), States::Means(later)) => append(groups, later, KahanMean::merge, bytes),
            (States::Numbers(groups, combine), States::Numbers(later, _)) => {
                append(groups, later, |number, later| *number = combine(*number, later), bytes);
            }
            _ => return Err(Error::bug("the parts of an aggregation have different states")),
        }
        Ok(())
    }

    /// The result of the aggregation.
    pub fn into_series(self) -> Vec<Series> {
        match self.states {
            States::Sums(groups) => series_of(groups, KahanSum::value),
            States::Means(groups) => series_of(groups, KahanMean::value),
            States::Numbers(groups, _) => series_of(groups, |number| number),
        }
    }
}

/// See [`PartialGroups::append`]. `held_bytes` is the memory of both lists, and then that of the result.
fn append<S: Copy>(
    groups: &mut Vec<GroupStates<S>>,
    later: Vec<GroupStates<S>>,
    merge: impl Fn(&mut S, S),
    held_bytes: &mut u64,
) {
    let mut later = later.into_iter().peekable();
    if let Some(last) = groups.last_mut()
        && let Some(rest) = later.next_if(|first| first.labels == last.labels)
    {
        *held_bytes -= last.held_bytes() + rest.held_bytes();
        last.merge(rest, merge);
        *held_bytes += last.held_bytes();
    }
    groups.extend(later);
}

fn series_of<S>(mut groups: Vec<GroupStates<S>>, value: impl Fn(S) -> f64) -> Vec<Series> {
    groups.sort_by(|a, b| a.first_series.cmp(&b.first_series));
    let series = groups.into_iter().map(|GroupStates { labels, first, states, drops_name, .. }| {
        let points =
            (first..).zip(states).filter_map(|(step, state)| Some((step, Value::Float(value(state?)))));
        Series { labels, points: points.collect(), drops_name }
    });
    series.collect()
}

/// The labels by which `aggregation` groups. `without` also drops the metric name.
pub(super) fn grouping_of(aggregation: &Aggregation) -> Option<Grouping> {
    let mut grouping = aggregation.grouping.clone()?;
    if grouping.without {
        grouping.labels.extend(METRIC_LABELS.map(str::to_owned));
    }
    Some(grouping)
}

/// Whether `aggregation` can be evaluated without holding its operand.
pub(super) fn is_streamed(aggregation: &Aggregation, data: &FetchedData) -> bool {
    use AggregateOp::{Avg, Count, Group, Max, Min, Sum};
    matches!(aggregation.op, Sum | Avg | Max | Min | Count | Group)
        && returns_stored_floats(without_parentheses(&aggregation.inner), data)
}

/// Whether the value of `expr` is made of stored series without histograms, so that it is known to have only floats.
pub(super) fn returns_stored_floats(expr: &Expr, data: &FetchedData) -> bool {
    match expr {
        Expr::Selector(selector) => {
            selector.extended_range != Some(ExtendedRange::Smoothed)
                && !data.has_histograms(&selector.matchers)
        }
        Expr::Call(call) => {
            let is_of_floats = |arg: &Expr| match without_parentheses(arg) {
                Expr::Range(range) => !data.has_histograms(&range.selector.matchers),
                _ => false,
            };
            takes_range(call.function)
                && call.function != Function::AbsentOverTime
                && data.sharded_call(call).is_none()
                && call.args.iter().any(is_of_floats)
        }
        _ => false,
    }
}

impl Evaluator<'_> {
    /// Evaluates an aggregation that [`is_streamed`].
    ///
    /// # Errors
    /// See [`Evaluator::aggregation`].
    pub fn partial_groups(&self, aggregation: &Aggregation, steps: &Steps) -> Result<PartialGroups> {
        let mut held_bytes = 0;
        let bytes = &mut held_bytes;
        let states = match aggregation.op {
            AggregateOp::Sum => {
                States::Sums(self.stream(aggregation, steps, KahanSum::default(), KahanSum::add, bytes)?)
            }
            AggregateOp::Avg => {
                States::Means(self.stream(aggregation, steps, KahanMean::default(), KahanMean::add, bytes)?)
            }
            AggregateOp::Max => {
                let add = |max: &mut f64, value| *max = max_ignoring_nan(*max, value);
                States::Numbers(self.stream(aggregation, steps, f64::NAN, add, bytes)?, max_ignoring_nan)
            }
            AggregateOp::Min => {
                let add = |min: &mut f64, value| *min = min_ignoring_nan(*min, value);
                States::Numbers(self.stream(aggregation, steps, f64::NAN, add, bytes)?, min_ignoring_nan)
            }
            AggregateOp::Count => {
                let add = |count: &mut f64, _| *count += 1.0;
                States::Numbers(self.stream(aggregation, steps, 0.0, add, bytes)?, |a, b| a + b)
            }
            AggregateOp::Group => {
                States::Numbers(self.stream(aggregation, steps, 1.0, |_, _| {}, bytes)?, f64::max)
            }
            _ => return Err(Error::bug("the aggregation needs all values at once")),
        };
        Ok(PartialGroups { states, held_bytes })
    }

    /// Passes the series of `expr` to `sink`. [`returns_stored_floats`] must be true for `expr`.
    fn each_series(&self, expr: &Expr, steps: &Steps, sink: &mut SeriesSink<'_>) -> Result<()> {
        match without_parentheses(expr) {
            Expr::Selector(selector) => self.each_newest_float(selector, steps, sink),
            Expr::Call(call) => self.each_range_result(call, steps, sink),
            _ => Err(Error::bug("the expression has no stored series")),
        }
    }

    /// Streams the operand of `aggregation` into one state for each group and step. A state starts as
    /// `empty`, and `add` adds a value to it. `held_bytes` grows by the memory of the states.
    fn stream<S: Copy>(
        &self,
        aggregation: &Aggregation,
        steps: &Steps,
        empty: S,
        add: impl Fn(&mut S, f64),
        held_bytes: &mut u64,
    ) -> Result<Vec<GroupStates<S>>> {
        let grouping = grouping_of(aggregation);
        let mut index = GroupIndex::new(grouping.as_ref());
        let mut groups: Vec<GroupStates<S>> = Vec::new();
        self.each_series(&aggregation.inner, steps, &mut |labels, points, drops_name| {
            self.count_points(points.len())?;
            let (Some((first, _)), Some((last, _))) = (points.first(), points.last()) else { return Ok(()) };
            let position = index.position(labels.as_ref());
            if position == groups.len() {
                // `labels` is a placeholder until the group's labels are taken from `index` below.
                let first_series = labels.clone();
                let labels = labels.clone();
                groups.push(GroupStates {
                    labels,
                    first_series,
                    first: *first,
                    states: Vec::new(),
                    drops_name,
                });
            }
            let Some(group) = groups.get_mut(position) else { return Ok(()) };
            group.drops_name |= drops_name;
            let before_bytes = group.held_bytes();
            let states = group.range(*first, *last);
            for (step, point) in &*points {
                if let (Some(state), Value::Float(number)) = (states.get_mut((step - first) as usize), point)
                {
                    add(state.get_or_insert(empty), *number);
                }
            }
            let new_bytes = group.held_bytes() - before_bytes;
            *held_bytes += new_bytes;
            // Empty reservations are skipped, because threads would contend for the budget.
            if new_bytes > 0 { self.reserve_bytes(new_bytes) } else { Ok(()) }
        })?;
        for (group, labels) in groups.iter_mut().zip(index.into_labels()) {
            group.labels = labels;
        }
        Ok(groups)
    }
}

pub(super) fn without_parentheses(mut expr: &Expr) -> &Expr {
    while let Expr::Paren(paren) = expr {
        expr = &paren.expr;
    }
    expr
}
