//! Evaluation of the root of a metric plan: vector aggregations, operators and functions over the series of the leaves.
//!
//! Series stay in [run-length encoding](query_shared::eval::plateau). Only an operator between two vectors needs a point for each step.

use super::subquery;
use crate::plan::Node;
use base::pool::check_cancelled;
use base::{Error, Result};
use logql_syntax::ast::VectorOp;
use model::Labels;
use query_shared::eval::aggregate::{aggregate, working_bytes};
use query_shared::eval::binary::{Operand, binary, combine};
use query_shared::eval::operand_memory::{GROUPING_BYTES, OperandMemory};
use query_shared::eval::plateau::{Plateau, PlateauSeries};
use query_shared::eval::window::Steps;
use std::borrow::Cow;
use std::cell::Cell;

/// A node's series. For a leaf, they are borrowed and not sorted.
type Vector<'l> = Cow<'l, [PlateauSeries]>;

/// Evaluates the nodes of a metric plan.
pub(super) struct RootEvaluator {
    /// Series of each leaf of the plan.
    pub leaves: Vec<Vec<PlateauSeries>>,
    pub memory: OperandMemory,
    /// Memory that operands with a point for each step have taken.
    pub decoded_bytes: Cell<u64>,
}

impl RootEvaluator {
    /// Evaluates `node` at `steps`.
    ///
    /// # Errors
    /// Errors of operators; results that do not fit into the memory of the query.
    pub fn evaluate(&self, node: &Node, steps: &Steps) -> Result<Vector<'_>> {
        check_cancelled()?;
        self.memory.evaluate(
            || self.evaluate_node(node, steps),
            |result| match result {
                Cow::Borrowed(_) => 0,
                Cow::Owned(series) => series.iter().map(PlateauSeries::held_bytes).sum(),
            },
        )
    }

    fn evaluate_node(&self, node: &Node, steps: &Steps) -> Result<Vector<'_>> {
        Ok(Cow::Owned(match node {
            Node::Scalar(value) | Node::Vector(value) => {
                let plateau = (steps.count() > 0).then(|| (0, Plateau { end: steps.count(), value: *value }));
                vec![PlateauSeries::new(Labels::default(), Vec::from_iter(plateau))]
            }
            Node::Leaf(at) => {
                return self
                    .leaves
                    .get(*at)
                    .map(Cow::from)
                    .ok_or_else(|| Error::bug("a plan without its leaf"));
            }
            Node::Aggregate { op, k, grouping, inner } => {
                let inner = self.evaluate(inner, steps)?;
                self.memory.reserve(working_bytes(*k, &inner, steps.count()))?;
                let series = aggregate(*op, *k, grouping.as_ref(), &inner);
                let has_order =
                    matches!(op, VectorOp::Sort | VectorOp::SortDesc) || matches!(inner, Cow::Owned(_));
                if has_order { series } else { sorted(series) }
            }
            Node::LabelReplace { replacer, inner } => replacer.apply(self.ordered(inner, steps)?)?,
            Node::Subquery { op, parameter, window, inner } => {
                let inner = self.ordered(inner, &window.inner_steps(steps))?;
                subquery::evaluate((*op, *parameter), window, steps, inner, &self.memory)?
            }
            Node::Binary { op, return_bool, matching, left, right } => match (&**left, &**right) {
                (vector, Node::Scalar(b)) => {
                    self.mapped(vector, steps, |a| combine(*op, *return_bool, a, *b, a))?
                }
                (Node::Scalar(a), vector) => {
                    self.mapped(vector, steps, |b| combine(*op, *return_bool, *a, b, b))?
                }
                _ => {
                    let left = self.decoded(left, steps)?;
                    let right = self.decoded(right, steps)?;
                    match binary(*op, *return_bool, matching.as_ref(), left, right)? {
                        Operand::Vector(series) => series.into_iter().map(PlateauSeries::encode).collect(),
                        Operand::Scalar(_) => return Err(Error::bug("two vectors have given a number")),
                    }
                }
            },
        }))
    }

    /// The series of `node` in the order that the query gives them. A leaf's series are sorted by their
    /// labels.
    fn ordered(&self, node: &Node, steps: &Steps) -> Result<Vec<PlateauSeries>> {
        match self.evaluate(node, steps)? {
            Cow::Owned(series) => Ok(series),
            Cow::Borrowed(series) => {
                self.memory.reserve(series.iter().map(PlateauSeries::held_bytes).sum())?;
                Ok(sorted(series.to_vec()))
            }
        }
    }

    /// Replaces every value of `node` by the result of `map`, and removes those for which it returns `None`.
    fn mapped(
        &self,
        node: &Node,
        steps: &Steps,
        map: impl Fn(f64) -> Option<f64>,
    ) -> Result<Vec<PlateauSeries>> {
        let mut series = self.ordered(node, steps)?;
        series.retain_mut(|one| {
            one.points
                .retain_mut(|(_, plateau)| map(plateau.value).inspect(|new| plateau.value = *new).is_some());
            !one.points.is_empty()
        });
        Ok(series)
    }

    /// Expands the series of `node` to one point per step. First reserves their memory, plus the same amount for the result of the operator
    /// that consumes them.
    fn decoded(&self, node: &Node, steps: &Steps) -> Result<Operand> {
        let series = self.ordered(node, steps)?;
        let bytes = series.iter().map(|one| 2 * one.decoded_bytes() + GROUPING_BYTES).sum();
        self.memory.reserve(bytes)?;
        self.decoded_bytes.set(self.decoded_bytes.get() + bytes);
        Ok(Operand::Vector(series.iter().map(PlateauSeries::decode).collect()))
    }
}

fn sorted(mut series: Vec<PlateauSeries>) -> Vec<PlateauSeries> {
    series.sort_unstable_by(|a, b| a.labels.cmp(&b.labels));
    series
}
