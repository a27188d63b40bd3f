//! Derives the label names of a query's series from its text, as far as possible. They decide how the series of two queries are paired.

use logql_syntax::ast::MetricExpr;
use model::MatchOp;
use promql_syntax::ast::{BinaryOp, Expr, Grouping, METRIC_NAME, Selector, ValueType};
use std::collections::BTreeSet;

/// Aggregations that keep the labels of their input, or add some.
const SELECTING: [&str; 8] =
    ["topk", "bottomk", "approx_topk", "limitk", "limit_ratio", "count_values", "sort", "sort_desc"];

/// Functions that keep the metric names of their first argument.
const KEEPING_NAMES: [&str; 9] = [
    "first_over_time",
    "last_over_time",
    "label_join",
    "label_replace",
    "info",
    "sort",
    "sort_desc",
    "sort_by_label",
    "sort_by_label_desc",
];

/// Label names of the series of an expression.
#[derive(Clone, Debug, PartialEq)]
pub enum LabelNames {
    /// The expression is a number.
    Constant,
    Known(BTreeSet<String>),
    /// The labels of the series that the query with this `refId` finds.
    OfQuery(String),
}

/// The way in which the series of two operands are paired.
pub struct Pairing {
    /// `on (…)` with a space before it, or empty if all labels must be equal.
    pub on: String,
    /// Whether the result has the labels of the right operand.
    pub keeps_right: bool,
    /// Whether Grafana pairs them in this way, whatever labels the data has.
    pub is_certain: bool,
}

impl LabelNames {
    /// Decides how the series of this operand are paired with those of `right`. Grafana pairs two series if
    /// the labels of one are a subset of the other's, so the pairing is `on` the smaller set. Returns `None`
    /// if neither set is a subset of the other.
    pub fn pair(&self, right: &Self) -> Option<Pairing> {
        let equal = |keeps_right, is_certain| Some(Pairing { on: String::new(), keeps_right, is_certain });
        let subset = |names: &BTreeSet<String>, keeps_right, is_certain| {
            let names: Vec<_> = names.iter().map(String::as_str).collect();
            Some(Pairing { on: format!(" on ({})", names.join(", ")), keeps_right, is_certain })
        };
        match (self, right) {
            _ if self == right => equal(false, true),
            (_, Self::Constant) => equal(false, true),
            (Self::Constant, _) => equal(true, true),
            (Self::Known(left), Self::Known(right)) if right.is_subset(left) => subset(right, false, true),
            (Self::Known(left), Self::Known(right)) if left.is_subset(right) => subset(left, true, true),
            (Self::Known(_), Self::Known(_)) => None,
            (Self::OfQuery(_), Self::Known(right)) => subset(right, false, right.is_empty()),
            (Self::Known(left), Self::OfQuery(_)) => subset(left, true, left.is_empty()),
            (Self::OfQuery(_), Self::OfQuery(_)) => equal(false, false),
        }
    }
}

/// Returns the label names of the series of `expr`; `None` if they depend on the data. For example, `sum by
/// (job) (up)` gives `job`, and `up` gives `None`.
pub fn of_promql(expr: &Expr) -> Option<BTreeSet<String>> {
    let has_series = |expr: &&Expr| matches!(expr.value_type(), ValueType::Vector | ValueType::Matrix);
    match expr {
        _ if !has_series(&expr) => Some(BTreeSet::new()),
        Expr::Aggregation(aggregation) => grouped(aggregation.op.text(), aggregation.grouping.as_ref()),
        Expr::Paren(paren) => of_promql(&paren.expr),
        Expr::Unary(unary) => of_promql(&unary.expr),
        Expr::Subquery(subquery) => of_promql(&subquery.expr),
        Expr::Binary(binary) if !has_series(&&binary.left) => of_promql(&binary.right),
        Expr::Binary(binary) if !has_series(&&binary.right) => of_promql(&binary.left),
        Expr::Binary(binary) => {
            let names = same(of_promql(&binary.left), of_promql(&binary.right));
            let is_plain =
                binary.matching.as_ref().is_none_or(|matching| !matching.on && matching.labels.is_empty());
            names.filter(|names| is_plain || names.is_empty())
        }
        Expr::Call(call) => match call.function.signature().name {
            "label_replace"
            | "label_join"
            | "info"
            | "absent"
            | "absent_over_time"
            | "histogram_quantiles" => None,
            "vector" => Some(BTreeSet::new()),
            name => {
                let mut names = of_promql(call.args.iter().find(has_series)?)?;
                names.retain(|label| label != "le" || !name.starts_with("histogram_"));
                Some(names)
            }
        },
        _ => None,
    }
}

/// Like `of_promql`, for a LogQL metric query.
pub fn of_logql(expr: &MetricExpr) -> Option<BTreeSet<String>> {
    match expr {
        MetricExpr::Vector(vector) => grouped(vector.op.text(), vector.grouping.as_ref()),
        MetricExpr::Range(range) => grouped("", Some(range.grouping.as_ref()?)),
        MetricExpr::Binary(binary) => match (&binary.left, &binary.right) {
            (MetricExpr::Literal(_), other) | (other, MetricExpr::Literal(_)) => of_logql(other),
            (left, right) => same(of_logql(left), of_logql(right))
                .filter(|names| binary.matching.is_none() || names.is_empty()),
        },
        MetricExpr::Subquery(subquery) => of_logql(&subquery.inner),
        MetricExpr::VectorFn(_) | MetricExpr::Literal(_) => Some(BTreeSet::new()),
        MetricExpr::LabelReplace(_) => None,
    }
}

/// Whether the series of `expr` may differ only in their metric names.
pub fn has_several_metrics(expr: &Expr) -> bool {
    let lacks_name = |selector: &Selector| {
        selector.name.is_empty()
            && !selector
                .matchers
                .iter()
                .any(|matcher| matcher.name == METRIC_NAME && matcher.op == MatchOp::Equal)
    };
    match expr {
        Expr::Number(_) | Expr::String(_) => false,
        Expr::Selector(selector) => lacks_name(selector),
        Expr::Range(range) => lacks_name(&range.selector),
        Expr::Paren(paren) => has_several_metrics(&paren.expr),
        Expr::Subquery(subquery) => has_several_metrics(&subquery.expr),
        Expr::Unary(unary) => !unary.negative && has_several_metrics(&unary.expr),
        Expr::Call(call) => {
            KEEPING_NAMES.contains(&call.function.signature().name)
                && call.args.first().is_some_and(has_several_metrics)
        }
        Expr::Aggregation(aggregation) => {
            let is_by_name = aggregation.grouping.as_ref().is_some_and(|grouping| {
                !grouping.without && grouping.labels.iter().any(|label| label == METRIC_NAME)
            });
            (is_by_name || SELECTING.contains(&aggregation.op.text()))
                && has_several_metrics(&aggregation.inner)
        }
        Expr::Binary(binary) => {
            let is_filter = binary.op.is_set_operator() || (binary.op.is_comparison() && !binary.return_bool);
            let keeps_right = binary.op == BinaryOp::Or || binary.left.value_type() == ValueType::Scalar;
            is_filter
                && (has_several_metrics(&binary.left) || (keeps_right && has_several_metrics(&binary.right)))
        }
    }
}

/// Returns the label names after an aggregation: those of its `by` clause, or none without a clause. They are
/// unknown with `without`, and for the `SELECTING` operators.
fn grouped(operator: &str, grouping: Option<&Grouping>) -> Option<BTreeSet<String>> {
    let is_known = !SELECTING.contains(&operator) && grouping.is_none_or(|grouping| !grouping.without);
    is_known.then(|| grouping.iter().flat_map(|grouping| grouping.labels.clone()).collect())
}

fn same(left: Option<BTreeSet<String>>, right: Option<BTreeSet<String>>) -> Option<BTreeSet<String>> {
    if left == right { left } else { None }
}
