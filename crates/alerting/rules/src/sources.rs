//! The rows that an expression reads.

use crate::computed::{Computation, WINDOW_NS};
use crate::expression::{Expression, Syntax, operands};
use base::unit::MS_NS;
use model::{MatchOp, Matcher, Signal};
use query::join::{Language, SPAN_WINDOW_NS_MIN};
use query::logql::parse::ast::{Expr as LogExpr, MetricExpr};
use query::promql::parse::ast::{Duration, Expr as PromExpr};
use query::promql::query::LOOKBACK_NS;

/// Streams that an expression reads.
#[derive(Clone, Debug, PartialEq)]
pub struct Source {
    /// Kind of their rows.
    pub signal: Signal,
    /// Conditions on their labels; all must match.
    pub matchers: Vec<Matcher>,
    /// Length of the range that is read, including the ranges of enclosing subqueries. `None` if the
    /// expression has no range.
    pub range_ns: Option<i64>,
}

/// All sources of `expression`; none for an expression such as `vector(1)`.
pub fn sources(expression: &Expression) -> Vec<Source> {
    let mut sources = Vec::new();
    match &expression.syntax {
        Syntax::PromQl(expr) => add_samples(expr, None, &mut sources),
        Syntax::LogQl => {
            if let Ok(LogExpr::Metric(expr)) = query::logql::parse(&expression.text) {
                add_lines(&expr, 0, &mut sources);
            }
        }
        // Span conditions are not stream matchers, so all span streams count as sources.
        Syntax::TraceQl(_) => sources.push(all_spans()),
    }
    sources
}

/// If `expression` reads a computed metric, returns a source whose series go silent when the inputs of that
/// metric stop. These series stand in for the inputs, because listing all streams of the tenant would cost
/// too much.
pub(crate) fn witnesses(expression: &Expression) -> Option<Source> {
    Computation::of(expression).first()?;
    let names = Matcher::new("__name__", MatchOp::Regex, "up|traces_spanmetrics_calls_total").ok()?;
    Some(Source { signal: Signal::Sample, matchers: vec![names], range_ns: Some(WINDOW_NS) })
}

fn all_spans() -> Source {
    Source { signal: Signal::Span, matchers: Vec::new(), range_ns: None }
}

/// Adds the sources of a PromQL expression. `outer_ns` is the total range of the subqueries that enclose
/// `expr`, if there are any.
fn add_samples(expr: &PromExpr, outer_ns: Option<i64>, sources: &mut Vec<Source>) {
    let with = |range: &Duration| {
        let range_ns = match range {
            Duration::Fixed(range_ms) => range_ms.saturating_mul(MS_NS),
            // A computed range is only known at evaluation time, so the most common range is assumed.
            Duration::Computed(_) => LOOKBACK_NS,
        };
        Some(range_ns.saturating_add(outer_ns.unwrap_or(0)))
    };
    let series = |matchers: &[Matcher], range_ns| Source {
        signal: Signal::Sample,
        matchers: matchers.to_vec(),
        range_ns,
    };
    match expr {
        PromExpr::Selector(selector) if Computation::of_metric(&selector.name).is_some() => {
            sources.push(series(&selector.matchers, Some(WINDOW_NS)));
        }
        PromExpr::Selector(selector) => {
            sources.push(series(&selector.matchers, outer_ns.map(|ns| ns.saturating_add(LOOKBACK_NS))));
        }
        PromExpr::Range(range) => sources.push(series(&range.selector.matchers, with(&range.range))),
        PromExpr::Subquery(subquery) => add_samples(&subquery.expr, with(&subquery.range), sources),
        PromExpr::Call(call) if call.function.joined_language().is_some() => {
            let Some(joined) = query::promql::plan::joined_query(call) else { return };
            let outer_ns = outer_ns.unwrap_or(0);
            match query::logql::parse(&joined.text) {
                Ok(LogExpr::Metric(expr)) if joined.language == Language::LogQl => {
                    add_lines(&expr, outer_ns, sources)
                }
                _ => sources.push(Source {
                    range_ns: Some(outer_ns.saturating_add(SPAN_WINDOW_NS_MIN)),
                    ..all_spans()
                }),
            }
        }
        _ => operands(expr).into_iter().for_each(|operand| add_samples(operand, outer_ns, sources)),
    }
}

fn add_lines(expr: &MetricExpr, outer_ns: i64, sources: &mut Vec<Source>) {
    match expr {
        MetricExpr::Range(range) => {
            let range_ns = Some(range.range_ns.saturating_add(outer_ns));
            sources.push(Source { signal: Signal::Line, matchers: range.log.matchers.clone(), range_ns });
        }
        MetricExpr::Vector(vector) => add_lines(&vector.inner, outer_ns, sources),
        MetricExpr::Binary(binary) => {
            add_lines(&binary.left, outer_ns, sources);
            add_lines(&binary.right, outer_ns, sources);
        }
        MetricExpr::LabelReplace(replace) => add_lines(&replace.inner, outer_ns, sources),
        MetricExpr::Subquery(subquery) => {
            add_lines(&subquery.inner, outer_ns.saturating_add(subquery.window.range_ns), sources);
        }
        MetricExpr::VectorFn(_) | MetricExpr::Literal(_) => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::expression::Ambiguous;

    #[test]
    fn every_selector_is_a_source() {
        for (text, expected) in [
            ("up == 0 or sum(rate(errors{job=\"a\"}[5m])) > 1", 2),
            ("vector(1)", 0),
            ("up / logql(rate({app=\"a\"}[5m])) / traceql({} | rate())", 3),
            ("sum(rate({app=\"a\"}[5m])) / sum(rate({app=\"b\"} |= \"x\" [5m]))", 2),
            ("{ status = error } | rate()", 1),
        ] {
            let expression = Expression::parse(text, Ambiguous::LogQl).unwrap();
            assert_eq!(sources(&expression).len(), expected, "{text}");
        }
    }
}
