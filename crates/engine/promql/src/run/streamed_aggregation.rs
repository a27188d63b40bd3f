//! Aggregations that take one series after the other, so that a query holds its groups and not the thousands of series below them.
//!
//! They are possible where the next operator below returns floats of stored series: a selector or a function of a range. Sums of
//! histograms, and aggregations that need all values at once, are in `aggregation`.

use super::evaluator::{Evaluator, Series, SeriesSink};
use super::range_functions::takes_range;
use super::sample::Value;
use base::Result;
use promql_syntax::ast::{AggregateOp, Aggregation, Expr, ExtendedRange, Grouping};
use promql_syntax::functions::Function;
use query_shared::eval::aggregate::GroupIndex;
use query_shared::eval::kahan::{KahanMean, KahanSum};
use query_shared::eval::partial_aggregate::{max_ignoring_nan, min_ignoring_nan};
use query_shared::eval::window::Steps;

/// States of a group from the first to the last step at which it has a value.
struct GroupStates<S> {
    first: u32,
    states: Vec<Option<S>>,
    drops_name: bool,
}

impl<S: Copy> GroupStates<S> {
    /// States from `first` to `last`, which are added where they are missing.
    fn range(&mut self, first: u32, last: u32) -> &mut [Option<S>] {
        if self.states.is_empty() {
            self.first = first;
        } else if first < self.first {
            let missing = std::iter::repeat_n(None, (self.first - first) as usize);
            drop(self.states.splice(0..0, missing));
            self.first = first;
        }
        let (from, to) = ((first - self.first) as usize, (last - self.first) as usize + 1);
        if to > self.states.len() {
            self.states.resize(to, None);
        }
        self.states.get_mut(from..to).unwrap_or_default()
    }

    fn held_bytes(&self) -> u64 {
        size_of_val(self.states.as_slice()) as u64
    }
}

impl Evaluator<'_> {
    /// Evaluates an aggregation of floats without holding its operand. `None` if that is not possible.
    ///
    /// # Errors
    /// See [`Evaluator::aggregation`].
    pub fn streamed_aggregation(
        &self,
        aggregation: &Aggregation,
        grouping: Option<&Grouping>,
        steps: &Steps,
    ) -> Result<Option<Vec<Series>>> {
        let inner = without_parentheses(&aggregation.inner);
        if !self.returns_stored_floats(inner) {
            return Ok(None);
        }
        let series = match aggregation.op {
            AggregateOp::Sum => {
                let empty = KahanSum::default();
                self.stream(inner, grouping, steps, empty, KahanSum::add, KahanSum::value)?
            }
            AggregateOp::Avg => {
                let empty = KahanMean::default();
                self.stream(inner, grouping, steps, empty, KahanMean::add, KahanMean::value)?
            }
            AggregateOp::Max => {
                let add = |max: &mut f64, value| *max = max_ignoring_nan(*max, value);
                self.stream(inner, grouping, steps, f64::NAN, add, |max| max)?
            }
            AggregateOp::Min => {
                let add = |min: &mut f64, value| *min = min_ignoring_nan(*min, value);
                self.stream(inner, grouping, steps, f64::NAN, add, |min| min)?
            }
            AggregateOp::Count => {
                let add = |count: &mut f64, _| *count += 1.0;
                self.stream(inner, grouping, steps, 0.0, add, |count| count)?
            }
            AggregateOp::Group => self.stream(inner, grouping, steps, 1.0, |_, _| {}, |one| one)?,
            _ => return Ok(None),
        };
        Ok(Some(series))
    }

    /// Whether the value of `expr` is made of stored series without histograms, so that it is known to have only floats.
    fn returns_stored_floats(&self, expr: &Expr) -> bool {
        match expr {
            Expr::Selector(selector) => {
                selector.extended_range != Some(ExtendedRange::Smoothed)
                    && !self.data.has_histograms(&selector.matchers)
            }
            Expr::Call(call) => {
                let is_of_floats = |arg: &Expr| match without_parentheses(arg) {
                    Expr::Range(range) => !self.data.has_histograms(&range.selector.matchers),
                    _ => false,
                };
                takes_range(call.function)
                    && call.function != Function::AbsentOverTime
                    && self.data.sharded_call(call).is_none()
                    && call.args.iter().any(is_of_floats)
            }
            _ => false,
        }
    }

    /// Passes the series of `expr`, for which [`Evaluator::returns_stored_floats`], to `sink`.
    fn each_series(&self, expr: &Expr, steps: &Steps, sink: &mut SeriesSink<'_>) -> Result<()> {
        match expr {
            Expr::Selector(selector) => self.each_newest_float(selector, steps, sink),
            Expr::Call(call) => self.each_range_result(call, steps, sink),
            _ => Err(base::Error::bug("the expression has no stored series")),
        }
    }

    /// Aggregates the series of `expr`. `add` adds a value to the state of its group, which is `empty` at first, and `value`
    /// returns the value of a state.
    fn stream<S: Copy>(
        &self,
        expr: &Expr,
        grouping: Option<&Grouping>,
        steps: &Steps,
        empty: S,
        add: impl Fn(&mut S, f64),
        value: impl Fn(S) -> f64,
    ) -> Result<Vec<Series>> {
        let mut index = GroupIndex::new(grouping);
        let mut groups: Vec<GroupStates<S>> = Vec::new();
        self.each_series(expr, steps, &mut |labels, points, drops_name| {
            self.count_points(points.len())?;
            let (Some((first, _)), Some((last, _))) = (points.first(), points.last()) else { return Ok(()) };
            let position = index.position(labels.as_ref());
            if position == groups.len() {
                groups.push(GroupStates { first: *first, states: Vec::new(), drops_name: false });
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
            self.reserve_bytes(group.held_bytes() - before_bytes)
        })?;
        self.note_peak();
        let series = index.into_labels().into_iter().zip(groups).map(|(labels, group)| {
            let states = (group.first..).zip(group.states);
            let points = states.filter_map(|(step, state)| Some((step, Value::Float(value(state?)))));
            Series { labels, points: points.collect(), drops_name: group.drops_name }
        });
        Ok(series.collect())
    }
}

fn without_parentheses(mut expr: &Expr) -> &Expr {
    while let Expr::Paren(paren) = expr {
        expr = &paren.expr;
    }
    expr
}
