//! The rows that an expression reads.

use crate::expression::{Expression, Syntax, all_selectors};
use model::{Matcher, Signal};
use query::join::{Language, joined_queries};
use query::logql::parse::ast::{Expr as LogExpr, MetricExpr};

/// Streams that an expression reads.
#[derive(Clone, Debug, PartialEq)]
pub struct Source {
    /// Kind of their rows.
    pub signal: Signal,
    /// Conditions on their labels; all must match.
    pub matchers: Vec<Matcher>,
}

/// All sources of `expression`; none for an expression such as `vector(1)`.
pub fn sources(expression: &Expression) -> Vec<Source> {
    let mut sources = Vec::new();
    match &expression.syntax {
        Syntax::PromQl(expr) => {
            all_selectors(expr, &mut |selector| {
                sources.push(Source { signal: Signal::Sample, matchers: selector.matchers.clone() });
                true
            });
            for joined in joined_queries(Language::PromQl, &expression.text).unwrap_or_default() {
                match query::logql::parse(&joined.text) {
                    Ok(LogExpr::Metric(expr)) if joined.language == Language::LogQl => {
                        add_lines(&expr, &mut sources)
                    }
                    _ => sources.push(Source { signal: Signal::Span, matchers: Vec::new() }),
                }
            }
        }
        Syntax::LogQl => {
            if let Ok(LogExpr::Metric(expr)) = query::logql::parse(&expression.text) {
                add_lines(&expr, &mut sources);
            }
        }
        // Conditions on spans are no matchers of their streams.
        Syntax::TraceQl(_) => sources.push(Source { signal: Signal::Span, matchers: Vec::new() }),
    }
    sources
}

fn add_lines(expr: &MetricExpr, sources: &mut Vec<Source>) {
    match expr {
        MetricExpr::Range(range) => {
            sources.push(Source { signal: Signal::Line, matchers: range.log.matchers.clone() });
        }
        MetricExpr::Vector(vector) => add_lines(&vector.inner, sources),
        MetricExpr::Binary(binary) => {
            add_lines(&binary.left, sources);
            add_lines(&binary.right, sources);
        }
        MetricExpr::LabelReplace(replace) => add_lines(&replace.inner, sources),
        MetricExpr::Subquery(subquery) => add_lines(&subquery.inner, sources),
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
