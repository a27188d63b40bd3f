//! Evaluation of the root of a metric plan: vector aggregations, operators and functions over the series of
//! the leaves.

use super::subquery;
use crate::plan::Node;
use base::pool::check_cancelled;
use base::{Error, Result};
use query_shared::eval::aggregate::aggregate;
use query_shared::eval::binary::{Operand, binary};
use query_shared::eval::operand_memory::{OperandMemory, operand_bytes};
use query_shared::eval::series::StepSeries;
use query_shared::eval::window::Steps;

/// Evaluates the nodes of a metric plan.
pub(super) struct RootEvaluator {
    /// Series of each leaf of the plan.
    pub leaves: Vec<Vec<StepSeries>>,
    pub memory: OperandMemory,
}

impl RootEvaluator {
    /// Evaluates `node` at `steps`.
    ///
    /// # Errors
    /// Errors of operators; results that do not fit into the memory of the query.
    pub fn evaluate(&self, node: &Node, steps: &Steps) -> Result<Operand> {
        check_cancelled()?;
        self.memory.evaluate(
            || self.evaluate_node(node, steps),
            |result| match result {
                Operand::Scalar(_) => 0,
                Operand::Vector(series) => operand_bytes(series),
            },
        )
    }

    fn evaluate_node(&self, node: &Node, steps: &Steps) -> Result<Operand> {
        match node {
            Node::Scalar(number) => Ok(Operand::Scalar(*number)),
            Node::Vector(number) => Ok(Operand::Vector(vec![StepSeries::constant(*number, steps.count())])),
            Node::Leaf(at) => {
                let series = self.leaves.get(*at).ok_or_else(|| Error::bug("a plan without its leaf"))?;
                Ok(Operand::Vector(series.clone()))
            }
            Node::Aggregate { op, k, grouping, inner } => Ok(Operand::Vector(aggregate(
                *op,
                *k,
                grouping.as_ref(),
                self.evaluate_vector(inner, steps)?,
            ))),
            Node::LabelReplace { replacer, inner } => {
                Ok(Operand::Vector(replacer.apply(self.evaluate_vector(inner, steps)?)?))
            }
            Node::Subquery { op, parameter, window, inner } => {
                let inner = self.evaluate_vector(inner, &window.inner_steps(steps))?;
                Ok(Operand::Vector(subquery::evaluate((*op, *parameter), window, steps, inner)?))
            }
            Node::Binary { op, return_bool, matching, left, right } => {
                let (left, right) = (self.evaluate(left, steps)?, self.evaluate(right, steps)?);
                binary(*op, *return_bool, matching.as_ref(), left, right)
            }
        }
    }

    fn evaluate_vector(&self, node: &Node, steps: &Steps) -> Result<Vec<StepSeries>> {
        match self.evaluate(node, steps)? {
            Operand::Vector(series) => Ok(series),
            Operand::Scalar(_) => Err(Error::bug("a number where a vector is needed")),
        }
    }
}
