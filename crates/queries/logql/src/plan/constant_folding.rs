//! Constant folding: operators between two literals are computed before the query runs.

use logql_syntax::ast::{Binary, BinaryOp, LabelReplace, MetricExpr, Subquery, VectorAggregation};
use query_shared::eval::binary::scalars;

/// Replaces each operator between two literals by its result.
pub fn fold(expr: MetricExpr) -> MetricExpr {
    match expr {
        MetricExpr::Binary(binary) => {
            let Binary { op, left, right, return_bool, matching } = *binary;
            let left = fold(left);
            let right = fold(right);
            match (&left, &right) {
                (MetricExpr::Literal(a), MetricExpr::Literal(b)) if !is_set_operator(op) => {
                    MetricExpr::Literal(scalars(op, *a, *b))
                }
                _ => MetricExpr::Binary(Box::new(Binary { op, left, right, return_bool, matching })),
            }
        }
        MetricExpr::Vector(vector) => {
            let inner = Box::new(fold(*vector.inner));
            MetricExpr::Vector(VectorAggregation { inner, ..vector })
        }
        MetricExpr::LabelReplace(replace) => {
            let LabelReplace { inner, dst, replacement, src, regex } = *replace;
            MetricExpr::LabelReplace(Box::new(LabelReplace {
                inner: fold(inner),
                dst,
                replacement,
                src,
                regex,
            }))
        }
        MetricExpr::Subquery(subquery) => {
            MetricExpr::Subquery(Box::new(Subquery { inner: fold(subquery.inner), ..*subquery }))
        }
        other => other,
    }
}

fn is_set_operator(op: BinaryOp) -> bool {
    matches!(op, BinaryOp::And | BinaryOp::Or | BinaryOp::Unless)
}
