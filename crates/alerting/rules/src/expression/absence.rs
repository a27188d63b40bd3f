//! Warnings about expressions that are meant to notice missing log lines, and cannot.

use super::{Ambiguous, Expression, Syntax, all_selectors, has_metric_name, operands};
use query::logql::parse::ast::{BinaryOp, Expr as LogExpr, MetricExpr, RangeOp, VectorOp};
use query::promql::parse::ast::Expr as PromExpr;
use query::promql::parse::functions::Function;

const READS_METRICS: &str = "absent() exists only in PromQL, so this rule reads metrics and not log lines; for logs, write \
                             absent_over_time({app=\"shop\"}[5m]), and for metrics, name the metric";
const NEVER_ZERO: &str = "this condition never holds, because a stream without lines has no count, not a count of 0; write \
                          absent_over_time({app=\"shop\"}[5m])";

impl Expression {
    /// A warning if the expression tests for missing lines with `absent()`, or by comparing their count with zero.
    ///
    /// `absent()` without a metric name is suspect only where such a selector otherwise means log lines.
    pub fn absence_warning(&self, ambiguous: Ambiguous) -> Option<&'static str> {
        match &self.syntax {
            Syntax::PromQl(expr) => {
                (ambiguous == Ambiguous::LogQl && has_nameless_absent(expr)).then_some(READS_METRICS)
            }
            Syntax::LogQl => match query::logql::parse(&self.text) {
                Ok(LogExpr::Metric(expr)) => expects_zero_lines(&expr).then_some(NEVER_ZERO),
                _ => None,
            },
            Syntax::TraceQl(_) => None,
        }
    }
}

fn has_nameless_absent(expr: &PromExpr) -> bool {
    match expr {
        PromExpr::Call(call) if call.function == Function::Absent => {
            !all_selectors(expr, &mut has_metric_name)
        }
        _ => operands(expr).into_iter().any(has_nameless_absent),
    }
}

fn expects_zero_lines(expr: &MetricExpr) -> bool {
    let MetricExpr::Binary(binary) = expr else { return false };
    let MetricExpr::Literal(bound) = binary.right else { return false };
    match (line_count(&binary.left), binary.op) {
        (Some(_), BinaryOp::Equal | BinaryOp::LessEqual) => bound == 0.0,
        // A rate can lie between 0 and 1.
        (Some(RangeOp::CountOverTime), BinaryOp::Less) => bound == 1.0,
        _ => false,
    }
}

/// The function with which `expr` counts lines, if `expr` is such a count or a sum of counts.
fn line_count(expr: &MetricExpr) -> Option<RangeOp> {
    match expr {
        MetricExpr::Range(range) if range.unwrap.is_none() => {
            matches!(range.op, RangeOp::CountOverTime | RangeOp::Rate).then_some(range.op)
        }
        MetricExpr::Vector(vector) if vector.op == VectorOp::Sum => line_count(&vector.inner),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_conditions_that_cannot_see_missing_lines_have_a_warning() {
        for (text, expected) in [
            (r#"absent({app="a"})"#, Some(READS_METRICS)),
            (r#"absent(count_over_time({app="a"}[5m])) == 1"#, Some(READS_METRICS)),
            (r#"count_over_time({app="a"}[5m]) == 0"#, Some(NEVER_ZERO)),
            (r#"sum by (host) (rate({app="a"} |= "x" [5m])) == 0"#, Some(NEVER_ZERO)),
            (r#"sum(count_over_time({app="a"}[5m])) < 1"#, Some(NEVER_ZERO)),
            (r#"absent(up{app="a"})"#, None),
            (r#"absent_over_time({app="a"}[5m])"#, None),
            (r#"rate({app="a"}[5m]) < 1"#, None),
            (r#"count_over_time({app="a"}[5m]) > 0"#, None),
            (r#"(sum(count_over_time({app="a"}[5m])) or vector(0)) == 0"#, None),
            (r#"sum_over_time({app="a"} | json | unwrap queued [5m]) == 0"#, None),
        ] {
            assert_eq!(
                Expression::parse(text, Ambiguous::LogQl).unwrap().absence_warning(Ambiguous::LogQl),
                expected,
                "{text}"
            );
        }
    }

    #[test]
    fn rules_that_were_written_for_prometheus_may_omit_the_metric_name() {
        let expression = Expression::parse(r#"absent({job="a"})"#, Ambiguous::PromQl).unwrap();
        assert_eq!(expression.absence_warning(Ambiguous::PromQl), None);
    }
}
