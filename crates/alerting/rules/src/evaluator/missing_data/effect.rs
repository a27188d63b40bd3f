//! Classifies how missing series and rows can change the result of an expression.
//!
//! The syntax tree is folded from the selectors upwards with `of_function` and `of_operator`. The three query
//! languages use the same names for their operations, so these tables serve all of them. For example, if
//! series of `x` may be missing, `x` is `Fewer` and `sum(x)` is `Lower`. `sum(x) > 3` is still `Lower`, but
//! `sum(x) < 3` is `Any`, because the missing series alone could make it true.

use crate::expression::{Ambiguous, Expression, Syntax};
use model::Matcher;
use query::logql::parse::ast::{self as logs, MetricExpr};
use query::promql::parse::ast::Expr;
use query::traceql::parse::ast::{MetricsExpr, SecondStage};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::evaluator) enum Effect {
    /// The expression is the constant 0.
    Zero,
    /// The expression reads no data that is incomplete.
    None,
    /// Some results may be missing, but the others are correct for the remaining data. That includes ratios
    /// and averages.
    Fewer,
    /// Values may also be too low, for example in a sum.
    Lower,
    /// There may be results that complete data would not give, as with `absent(up)` and `count(up) < 3`.
    Any,
}

/// The facts about missing data that decide its effect.
pub(super) struct MissingData<'a> {
    /// Whether the series that remain may lack samples.
    pub has_gaps: bool,
    /// The effect on the selector of series with these matchers.
    pub of_selector: &'a dyn Fn(&[Matcher]) -> Effect,
}

/// The effect on `expression` if any of its rows may be missing.
pub(in crate::evaluator) fn effect_of_missing_rows(expression: &Expression) -> Effect {
    MissingData { has_gaps: true, of_selector: &|_| Effect::Fewer }.effect_on(expression)
}

impl MissingData<'_> {
    pub fn effect_on(&self, expression: &Expression) -> Effect {
        match &expression.syntax {
            Syntax::PromQl(expr) => self.on_samples(expr),
            Syntax::TraceQl(expr) => on_spans(expr),
            Syntax::LogQl => match query::logql::parse(&expression.text) {
                Ok(logs::Expr::Metric(expr)) => on_lines(&expr),
                _ => Effect::Any,
            },
        }
    }

    fn on_samples(&self, expr: &Expr) -> Effect {
        match expr {
            Expr::Number(number) if number.value == 0.0 => Effect::Zero,
            Expr::Number(_) | Expr::String(_) => Effect::None,
            Expr::Selector(selector) => (self.of_selector)(&selector.matchers),
            Expr::Range(range) => (self.of_selector)(&range.selector.matchers),
            Expr::Subquery(subquery) => self.on_samples(&subquery.expr),
            Expr::Paren(paren) => self.on_samples(&paren.expr),
            Expr::Unary(unary) => of_operator(Effect::None, "-", self.on_samples(&unary.expr)),
            Expr::Aggregation(total) => of_function(total.op.text(), self.on_samples(&total.inner)),
            Expr::Binary(binary) => {
                of_operator(self.on_samples(&binary.left), binary.op.text(), self.on_samples(&binary.right))
            }
            Expr::Call(call) => {
                if let Some(joined) = query::promql::plan::joined_query(call) {
                    let joined = Expression::parse(&joined.text, Ambiguous::LogQl);
                    return joined.map_or(Effect::Any, |joined| self.effect_on(&joined));
                }
                let name = call.function.signature().name;
                let argument = call.args.iter().map(|arg| self.on_samples(arg)).max().unwrap_or(Effect::None);
                // A function over the range of each series is exact for the series that remain, if these have
                // no gaps.
                let is_per_series =
                    name != "absent_over_time" && call.args.iter().any(|arg| matches!(arg, Expr::Range(_)));
                let is_exact = is_per_series && !self.has_gaps && argument == Effect::Fewer;
                if is_exact { argument } else { of_function(name, argument) }
            }
        }
    }
}

fn of_function(name: &str, argument: Effect) -> Effect {
    match name.trim_end_matches("_over_time") {
        _ if argument <= Effect::None => argument,
        "absent" | "delta" | "scalar" => Effect::Any,
        "sum" | "max" | "count" | "count_values" | "count_distinct" | "changes" | "resets" => {
            argument.max(Effect::Lower)
        }
        "rate" | "rate_counter" | "increase" | "bytes" | "bytes_rate" => argument.max(Effect::Lower),
        "histogram_quantile" | "histogram_fraction" | "histogram_avg" if argument == Effect::Lower => {
            Effect::Fewer
        }
        _ => argument,
    }
}

/// The effect on `left operator right`, given the effects on its operands.
fn of_operator(left: Effect, operator: &str, right: Effect) -> Effect {
    use Effect::{Any, Fewer, Lower, None, Zero};
    // `x or vector(0)` turns a missing result into a value that is too low.
    if (operator, right) == ("or", Zero) {
        return if left <= None { None } else { left.max(Lower) };
    }
    let left = left.max(None);
    let right = right.max(None);
    match (left, operator, right) {
        (None, _, None) | (_, "unless", None) => left,
        (Any, ..) | (.., Any) | (_, "unless", _) | (_, "or", None) => Any,
        (_, "and", _) => left.max(Fewer),
        // A ratio of two sums is correct for the remaining data.
        (Lower, "/", Lower) => Fewer,
        (None | Fewer, _, None | Fewer) | (_, "or" | "+" | "*", _) => left.max(right),
        // A value that is too low can only make these comparisons fail, or these results too low.
        (Lower, ">" | ">=", _) | (_, "<" | "<=", Lower) | (Lower, "-" | "/", None | Fewer) => Lower,
        _ => Any,
    }
}

fn on_lines(expr: &MetricExpr) -> Effect {
    match expr {
        MetricExpr::VectorFn(0.0) => Effect::Zero,
        MetricExpr::VectorFn(_) | MetricExpr::Literal(_) => Effect::None,
        MetricExpr::Range(range) => of_function(range.op.text(), Effect::Fewer),
        MetricExpr::Subquery(subquery) => of_function(subquery.op.text(), on_lines(&subquery.inner)),
        MetricExpr::Vector(vector) => of_function(vector.op.text(), on_lines(&vector.inner)),
        MetricExpr::LabelReplace(replace) => on_lines(&replace.inner),
        MetricExpr::Binary(binary) => {
            of_operator(on_lines(&binary.left), binary.op.text(), on_lines(&binary.right))
        }
    }
}

fn on_spans(expr: &MetricsExpr) -> Effect {
    match expr {
        MetricsExpr::Number(_) => Effect::None,
        MetricsExpr::Aggregate(_) => Effect::Lower,
        MetricsExpr::Binary(binary) => {
            of_operator(on_spans(&binary.left), binary.op.text(), on_spans(&binary.right))
        }
        MetricsExpr::SecondStages(inner, stages) => {
            stages.iter().fold(on_spans(inner), |effect, stage| match stage {
                SecondStage::Filter(comparison, _) => of_operator(effect, comparison.text(), Effect::None),
                SecondStage::TopK(_) | SecondStage::BottomK(_) => effect,
            })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_absence_and_totals_that_are_too_low_may_hold_for_lack_of_data() {
        let proven = [
            "up == 0",
            "(memory_used > 0.9) * on (instance) group_left (name) host_info",
            "count(up == 0) > 0",
            "(sum(rate(errors_total[5m])) or vector(0)) >= 1",
            "sum(rate(errors_total[5m])) / sum(rate(requests_total[5m])) > 0.1",
            "histogram_quantile(0.9, sum by (le) (rate(latency_bucket[5m]))) > 1",
            r#"sum by (app) (count_over_time({app="shop"} |= "panic" [1m])) > 0"#,
            "{ status = error } | rate() > 1",
            "sum_over_time(traceql({ status = error } | count_over_time())[5m:1m]) > 0",
        ];
        let unproven = [
            "absent(up)",
            "(min(1 - up) or vector(1)) > 0",
            "delta(x[30s]) < 15",
            "count(up) < 3",
            "3 > count(up)",
            "max(up) == 0",
            "(up or vector(0)) == 0",
            "count(a unless b) > 0",
            "time() - max(last_success) > 3600",
            "1 - rate(idle_seconds_total[5m]) > 0.9",
            "sum(rate(errors_total[5m])) > scalar(sum(limit))",
            r#"sum(rate({app="shop"} |= "" [1m])) < 5"#,
            r#"absent_over_time({app="shop"} |= "" [1m]) > 0"#,
            "{ status = ok } | rate() < 1",
            r#"logql(sum(rate({app="shop"}[1m]))) < 5"#,
        ];
        for text in proven.into_iter().chain(unproven) {
            let expression = Expression::parse(text, Ambiguous::PromQl).unwrap();
            let effect = effect_of_missing_rows(&expression);
            assert_eq!(effect == Effect::Any, unproven.contains(&text), "{text}");
        }
    }
}
