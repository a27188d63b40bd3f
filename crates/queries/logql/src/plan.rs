//! Planner: from a syntax tree to a plan.
//!
//! The plan of a metric query has two parts. The *leaves* are range aggregations, which read lines. A leaf
//! also takes over the grouping of a `sum`, `max` or `min` around it if that gives the same answer. The
//! *root* combines the numbers of the leaves.
//!
//! [`stage`] describes the stages of a pipeline, and [`pushdown`] moves filters into the store.

mod constant_folding;
mod loki_splitting;
pub mod pushdown;
pub mod search;

use base::{Error, ErrorKind, Result};
use logql_syntax::ast::{
    BinaryOp, Expr, Grouping, LogExpr, Matching, MetricExpr, RangeAggregation, RangeOp, SubqueryWindow,
    TableExpr, VectorAggregation, VectorOp,
};
use model::Matcher;
use query_shared::eval::label_replace::LabelReplacer;
use query_shared::eval::window::{Steps, Windows};

/// Plan of a query.
#[derive(Clone, Debug, PartialEq)]
pub enum Plan {
    /// Log query, evaluated as it is written.
    Log(LogExpr),
    /// Metric query.
    Metric(MetricPlan),
    /// Table, evaluated as it is written.
    Table(Box<TableExpr>),
}

/// Plan of a metric query.
#[derive(Clone, Debug, PartialEq)]
pub struct MetricPlan {
    /// Range aggregations, without repeats.
    pub leaves: Vec<Leaf>,
    /// Operators over the leaves.
    pub root: Node,
    /// Whether `sort` or `sort_desc` determines the order of an instant vector.
    pub is_sorted: bool,
    /// Whether the query contains `approx_topk`.
    pub has_approx_topk: bool,
    /// Whether Loki splits the ranges of the query if it is an instant query.
    pub is_splittable: bool,
}

/// A range aggregation with the grouping of its series.
#[derive(Clone, Debug, PartialEq)]
pub struct Leaf {
    /// The range aggregation as it is written.
    pub range: RangeAggregation,
    /// Grouping that the pipeline applies to sample labels: that of the range aggregation or, as in Loki, that of an enclosing `sum`.
    /// `None` keeps all labels. Parsers stop once they have found these labels, so the grouping also decides which lines have errors.
    pub grouping: Option<Grouping>,
    /// Grouping of the vector aggregation that the leaf has taken over. It applies to the samples after the pipeline.
    pub outer_grouping: Option<Grouping>,
    /// Windows of the subqueries around the leaf, the outermost first.
    pub subqueries: Vec<SubqueryWindow>,
}

impl Leaf {
    /// Steps at which the leaf is evaluated in a query with `steps`.
    pub fn steps(&self, steps: &Steps) -> Steps {
        self.subqueries.iter().fold(*steps, |outer, window| window.inner_steps(&outer))
    }

    /// Windows of the leaf in a query with `steps`.
    pub fn windows(&self, steps: &Steps) -> Windows {
        Windows::new(&self.steps(steps), self.range.range_ns, self.range.offset_ns.unwrap_or(0))
    }
}

/// A node in the operator tree above the leaves.
#[derive(Clone, Debug, PartialEq)]
pub enum Node {
    /// A number.
    Scalar(f64),
    /// `vector(1)`
    Vector(f64),
    /// Series of the leaf at this position.
    Leaf(usize),
    /// `sum by (…) (…)`
    Aggregate {
        /// The aggregation.
        op: VectorOp,
        /// Number of series for `topk`, `bottomk` and `approx_topk`, else 0.
        k: usize,
        /// `by (…)` or `without (…)`.
        grouping: Option<Grouping>,
        /// Argument.
        inner: Box<Node>,
    },
    /// `a + b`
    Binary {
        /// The operator.
        op: BinaryOp,
        /// Whether a comparison returns 0 or 1 instead of filtering.
        return_bool: bool,
        /// Matching of series between the sides.
        matching: Option<Matching>,
        /// Left side.
        left: Box<Node>,
        /// Right side.
        right: Box<Node>,
    },
    /// `label_replace(…)`
    LabelReplace {
        /// The compiled source label, destination label and regular expression.
        replacer: Box<LabelReplacer>,
        /// Argument.
        inner: Box<Node>,
    },
    /// `max_over_time(…[1h:1m])`
    Subquery {
        /// The function over windows.
        op: RangeOp,
        /// Quantile of `quantile_over_time`.
        parameter: Option<f64>,
        /// Times at which the argument is evaluated.
        window: SubqueryWindow,
        /// Argument.
        inner: Box<Node>,
    },
}

impl Node {
    /// The nodes directly below this one.
    pub fn operands(&self) -> Vec<&Self> {
        match self {
            Self::Scalar(_) | Self::Vector(_) | Self::Leaf(_) => Vec::new(),
            Self::Aggregate { inner, .. }
            | Self::LabelReplace { inner, .. }
            | Self::Subquery { inner, .. } => vec![inner],
            Self::Binary { left, right, .. } => vec![left, right],
        }
    }
}

impl Plan {
    /// Plans `expr`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for an expression that cannot be evaluated; [`base::ErrorKind::Bug`] for
    /// a number as the argument of a vector function, which Loki answers with status 500.
    pub fn new(expr: Expr) -> Result<Self> {
        match expr {
            Expr::Log(log) => Ok(Self::Log(log)),
            Expr::Table(table) => Ok(Self::Table(table)),
            Expr::Metric(metric) => {
                let metric = constant_folding::fold(metric);
                let mut planner = Planner::default();
                let root = planner.node(&metric)?;
                let Planner { leaves, is_sorted, has_approx_topk, .. } = planner;
                let is_splittable = loki_splitting::is_splittable(&metric);
                Ok(Self::Metric(MetricPlan { leaves, root, is_sorted, has_approx_topk, is_splittable }))
            }
        }
    }

    /// Matchers of each selector in the query.
    pub fn selectors(&self) -> impl Iterator<Item = &[Matcher]> {
        let logs: Vec<&LogExpr> = match self {
            Self::Log(log) => vec![log],
            Self::Table(table) => vec![&table.log],
            Self::Metric(metric) => metric.leaves.iter().map(|leaf| &leaf.range.log).collect(),
        };
        logs.into_iter().map(|log| log.matchers.as_slice())
    }
}

#[derive(Default)]
struct Planner {
    leaves: Vec<Leaf>,
    is_sorted: bool,
    has_approx_topk: bool,
    /// Windows of the subqueries around the expression that is being planned.
    subqueries: Vec<SubqueryWindow>,
}

impl Planner {
    fn node(&mut self, expr: &MetricExpr) -> Result<Node> {
        match expr {
            MetricExpr::Literal(number) => Ok(Node::Scalar(*number)),
            MetricExpr::VectorFn(number) => Ok(Node::Vector(*number)),
            MetricExpr::Range(range) => Ok(self.leaf(range, range.grouping.clone(), None)),
            MetricExpr::Vector(vector) => self.aggregate(vector),
            MetricExpr::LabelReplace(replace) => {
                check_vector(&replace.inner)?;
                let replacer =
                    LabelReplacer::new(&replace.dst, &replace.replacement, &replace.src, &replace.regex)?;
                let inner = self.node(&replace.inner)?;
                Ok(Node::LabelReplace { replacer: Box::new(replacer), inner: Box::new(inner) })
            }
            MetricExpr::Subquery(subquery) => {
                check_vector(&subquery.inner)?;
                self.subqueries.push(subquery.window);
                let inner = Box::new(self.node(&subquery.inner)?);
                self.subqueries.pop();
                Ok(Node::Subquery {
                    op: subquery.op,
                    parameter: subquery.parameter,
                    window: subquery.window,
                    inner,
                })
            }
            MetricExpr::Binary(binary) => Ok(Node::Binary {
                op: binary.op,
                return_bool: binary.return_bool,
                matching: binary.matching.clone(),
                left: Box::new(self.node(&binary.left)?),
                right: Box::new(self.node(&binary.right)?),
            }),
        }
    }

    fn leaf(
        &mut self,
        range: &RangeAggregation,
        grouping: Option<Grouping>,
        outer_grouping: Option<Grouping>,
    ) -> Node {
        // `absent_over_time` needs to know only whether there is any line, so a single group is enough.
        let is_absent = range.op == RangeOp::AbsentOverTime;
        let grouping = if is_absent { Some(Grouping::default()) } else { grouping };
        let outer_grouping = if is_absent { grouping.clone() } else { outer_grouping };
        let leaf =
            Leaf { range: range.clone(), grouping, outer_grouping, subqueries: self.subqueries.clone() };
        let existing = self.leaves.iter().position(|existing| *existing == leaf);
        Node::Leaf(existing.unwrap_or_else(|| {
            self.leaves.push(leaf);
            self.leaves.len() - 1
        }))
    }

    fn aggregate(&mut self, vector: &VectorAggregation) -> Result<Node> {
        check_vector(&vector.inner)?;
        self.is_sorted |= matches!(vector.op, VectorOp::Sort | VectorOp::SortDesc);
        self.has_approx_topk |= vector.op == VectorOp::ApproxTopk;
        if let MetricExpr::Range(range) = &*vector.inner
            && merges_into_groups(vector.op, range)
        {
            let outer = vector.grouping.clone().unwrap_or_default();
            return Ok(self.leaf(range, (vector.op == VectorOp::Sum).then(|| outer.clone()), Some(outer)));
        }
        Ok(Node::Aggregate {
            op: vector.op,
            k: vector.parameter.map_or(0, |k| usize::try_from(k).unwrap_or(usize::MAX)),
            grouping: vector.grouping.clone(),
            inner: Box::new(self.node(&vector.inner)?),
        })
    }
}

/// Whether `op` over the series of `range` is the same as `range` over the rows of each group.
fn merges_into_groups(op: VectorOp, range: &RangeAggregation) -> bool {
    if range.grouping.is_some() {
        return false;
    }
    match op {
        VectorOp::Sum => matches!(
            range.op,
            RangeOp::CountOverTime
                | RangeOp::Rate
                | RangeOp::BytesOverTime
                | RangeOp::BytesRate
                | RangeOp::SumOverTime
        ),
        VectorOp::Max => range.op == RangeOp::MaxOverTime,
        VectorOp::Min => range.op == RangeOp::MinOverTime,
        _ => false,
    }
}

/// Rejects a number as the argument of a vector function. Loki answers that with status 500.
fn check_vector(inner: &MetricExpr) -> Result<()> {
    if matches!(inner, MetricExpr::Literal(_)) {
        let what = "unexpected expr type (*syntax.LiteralExpr) for Evaluator type (*logql.DefaultEvaluator)";
        return Err(Error::new(ErrorKind::Bug, what));
    }
    Ok(())
}

#[cfg(test)]
mod tests;
