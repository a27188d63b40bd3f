//! Finds the alerts that missing streams cannot cause: those on a sum or a count that is too high.

use crate::expression::{Expression, Syntax};
use query::logql::parse::ast::{self as logs, MetricExpr};
use query::promql::parse::ast::{self as metrics, AggregateOp, Expr};
use query::promql::parse::functions::Function;

/// Whether each result of `expression` would also be one with more streams, as for `sum(rate(…)) > 5`.
pub(super) fn holds_with_more_streams(expression: &Expression) -> bool {
    match &expression.syntax {
        Syntax::PromQl(expr) => is_metric_above(expr),
        Syntax::LogQl => match query::logql::parse(&expression.text) {
            Ok(logs::Expr::Metric(expr)) => are_lines_above(&expr),
            _ => false,
        },
        Syntax::TraceQl(_) => false,
    }
}

fn is_metric_above(expr: &Expr) -> bool {
    let Expr::Binary(binary) = without_parentheses(expr) else { return false };
    let Expr::Aggregation(total) = without_parentheses(&binary.left) else { return false };
    let inner = without_parentheses(&total.inner);
    let only_rises = match total.op {
        // Other series can be negative.
        AggregateOp::Sum => is_counted(inner),
        AggregateOp::Count | AggregateOp::Max => is_counted(inner) || is_filtered_selector(inner),
        _ => false,
    };
    let is_above = matches!(binary.op, metrics::BinaryOp::Greater | metrics::BinaryOp::GreaterEqual);
    only_rises && is_above && !binary.return_bool && matches!(binary.right, Expr::Number(_))
}

fn is_counted(expr: &Expr) -> bool {
    let Expr::Call(call) = expr else { return false };
    matches!(call.function, Function::Rate | Function::Increase | Function::CountOverTime)
        && matches!(call.args[..], [Expr::Range(_)])
}

/// Whether `expr` is a selector, or a selector and a number with an operator between them.
fn is_filtered_selector(expr: &Expr) -> bool {
    match expr {
        Expr::Binary(binary) => matches!((&binary.left, &binary.right), (Expr::Selector(_), Expr::Number(_))),
        _ => matches!(expr, Expr::Selector(_)),
    }
}

fn without_parentheses(expr: &Expr) -> &Expr {
    match expr {
        Expr::Paren(paren) => without_parentheses(&paren.expr),
        _ => expr,
    }
}

fn are_lines_above(expr: &MetricExpr) -> bool {
    let MetricExpr::Binary(binary) = expr else { return false };
    let is_above = matches!(binary.op, logs::BinaryOp::Greater | logs::BinaryOp::GreaterEqual);
    is_above
        && !binary.return_bool
        && matches!(binary.right, MetricExpr::Literal(_))
        && counts_lines(&binary.left)
}

fn counts_lines(expr: &MetricExpr) -> bool {
    use logs::RangeOp::{BytesOverTime, BytesRate, CountOverTime, Rate};
    use logs::VectorOp::{Count, Max, Sum};
    match expr {
        MetricExpr::Range(range) => {
            range.unwrap.is_none() && matches!(range.op, CountOverTime | Rate | BytesOverTime | BytesRate)
        }
        MetricExpr::Vector(vector) => matches!(vector.op, Sum | Count | Max) && counts_lines(&vector.inner),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::expression::Ambiguous;

    #[test]
    fn only_totals_that_are_too_high_hold_with_more_streams() {
        for (text, expected) in [
            (r#"sum by (app) (count_over_time({app="shop"} |= "panic" [1m])) > 0"#, true),
            (r#"sum(rate({app="shop"} |= "" [1m])) < 5"#, false),
            (r#"sum(rate({app="shop"} | logfmt | unwrap change [1m])) > 5"#, false),
            (r#"absent_over_time({app="shop"} |= "" [1m]) > 0"#, false),
            ("(sum(rate(errors_total[5m]))) >= 1", true),
            ("count(up == 0) > 0", true),
            ("count(up == 0) > bool 0", false),
            ("count(up) < 3", false),
            ("count(a unless b) > 0", false),
            ("sum(balance) > 0", false),
            ("avg(rate(errors_total[5m])) > 1", false),
            ("sum(rate(errors_total[5m])) / sum(rate(requests_total[5m])) > 0.1", false),
            ("sum(rate(errors_total[5m])) > scalar(sum(limit))", false),
        ] {
            let expression = Expression::parse(text, Ambiguous::PromQl).unwrap();
            assert_eq!(holds_with_more_streams(&expression), expected, "{text}");
        }
    }
}
