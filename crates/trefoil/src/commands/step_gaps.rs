//! Warns when the steps of a metric query are so far apart that it skips the data between them.

use crate::args::Language;
use base::unit::{MS_NS, Period, SECOND_NS};
use mcp::variables;
use query::{logql, promql};

/// Longest step at which a selector without a window sees every sample at the usual scrape intervals.
const EXACT_STEP_NS: i64 = 15 * SECOND_NS;

/// How much of the data before each step a query reads. Narrower coverage sorts first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Coverage {
    NewestSample,
    Window { length_ns: i64 },
}

/// Returns a warning if the query `text` skips data at this step.
pub fn warning(language: Language, text: &str, step_ns: i64) -> Option<String> {
    // A window that is a variable is at least as long as the step.
    let text = variables::expand(text, |_| step_ns);
    let coverage = match language {
        Language::Logql => match logql::parse(&text).ok()? {
            logql::parse::ast::Expr::Metric(expr) => logql_coverage(&expr)?,
            _ => return None,
        },
        Language::Promql => promql_coverage(&promql::parse(&text).ok()?)?,
        // In TraceQL the step is also the window.
        Language::Traceql => return None,
    };
    let step = Period(step_ns);
    match coverage {
        Coverage::NewestSample if step_ns > EXACT_STEP_NS => Some(format!(
            "the query was evaluated every {step}, so peaks between the steps are missing; \
             use max_over_time(…[$__interval]) or a shorter --step"
        )),
        Coverage::Window { length_ns } if step_ns > length_ns => Some(format!(
            "the query was evaluated every {step} with a window of {}, so the data between the windows is missing; \
             use the window [$__rate_interval] or a shorter --step",
            Period(length_ns)
        )),
        _ => None,
    }
}

/// Finds the narrowest coverage of the operands. Constants have none.
fn logql_coverage(expr: &logql::parse::ast::MetricExpr) -> Option<Coverage> {
    use logql::parse::ast::MetricExpr;
    match expr {
        MetricExpr::Range(range) => Some(Coverage::Window { length_ns: range.range_ns }),
        MetricExpr::Subquery(subquery) => Some(Coverage::Window { length_ns: subquery.window.range_ns }),
        MetricExpr::Vector(vector) => logql_coverage(&vector.inner),
        MetricExpr::LabelReplace(replace) => logql_coverage(&replace.inner),
        MetricExpr::Binary(binary) => {
            [&binary.left, &binary.right].into_iter().filter_map(logql_coverage).min()
        }
        MetricExpr::VectorFn(_) | MetricExpr::Literal(_) => None,
    }
}

/// Finds the narrowest coverage of the operands. Constants and computed windows have none.
fn promql_coverage(expr: &promql::parse::ast::Expr) -> Option<Coverage> {
    use promql::parse::ast::{Duration, Expr};
    let window = |range: &Duration| match range {
        Duration::Fixed(ms) => Some(Coverage::Window { length_ns: ms.saturating_mul(MS_NS) }),
        Duration::Computed(_) => None,
    };
    match expr {
        Expr::Selector(_) => Some(Coverage::NewestSample),
        Expr::Range(selector) => window(&selector.range),
        Expr::Subquery(subquery) => window(&subquery.range),
        Expr::Call(call) => call.args.iter().filter_map(promql_coverage).min(),
        Expr::Aggregation(aggregation) => promql_coverage(&aggregation.inner),
        Expr::Unary(unary) => promql_coverage(&unary.expr),
        Expr::Paren(paren) => promql_coverage(&paren.expr),
        Expr::Binary(binary) => [&binary.left, &binary.right].into_iter().filter_map(promql_coverage).min(),
        Expr::Number(_) | Expr::String(_) => None,
    }
}

#[cfg(test)]
mod tests;
