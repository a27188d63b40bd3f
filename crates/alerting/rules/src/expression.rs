//! Expressions of rules. A group may mix LogQL, PromQL and TraceQL metrics; the language follows from the text.

mod absence;
mod table;

use base::unit::MINUTE_NS;
use base::{Error, Result};
use model::Matcher;
use query::join::Language;
use query::logql::parse::ast::Expr as LogExpr;
use query::promql::parse::ast::{Expr as PromExpr, METRIC_NAME, Modifiers, Selector, ValueType};
use query::promql::parse::functions::Function;
use query::traceql::parse::ast::{Expr as TraceExpr, MetricsExpr};
use query::{logql, promql, traceql};

#[derive(Clone, Debug)]
pub struct Expression {
    /// Text as written, except that a LogQL table has become its metric query.
    pub text: String,
    pub syntax: Syntax,
}

#[derive(Clone, Debug)]
pub enum Syntax {
    /// PromQL, which reads metrics.
    PromQl(Box<PromExpr>),
    /// A metric query in LogQL, which reads log lines. The engine parses its text.
    LogQl,
    /// TraceQL metrics, which read spans.
    TraceQl(Box<MetricsExpr>),
}

/// The language to assume for an expression that is valid in both LogQL and PromQL, such as
/// `rate({app="shop"}[5m])`. Its selectors have no metric name, so they could also select log lines.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Ambiguous {
    /// The selectors mean log lines.
    #[default]
    LogQl,
    /// The selectors mean all metrics with their labels, as in rules that were written for Prometheus or Mimir.
    PromQl,
}

impl Ambiguous {
    /// The language for the setting `ruler.prefer_promql`.
    pub fn preferring(promql: bool) -> Self {
        if promql { Self::PromQl } else { Self::LogQl }
    }
}

/// Name of the selector whose series are the errors that are new or have returned.
pub const NEW_ERRORS: &str = "trefoil_new_errors";

impl Expression {
    /// The matchers of the selector [`NEW_ERRORS`], if that is the whole expression.
    pub fn new_error_matchers(&self) -> Option<&[Matcher]> {
        let Syntax::PromQl(expr) = &self.syntax else { return None };
        match expr.as_ref() {
            PromExpr::Selector(selector)
                if selector.name == NEW_ERRORS && selector.modifiers == Modifiers::default() =>
            {
                Some(&selector.matchers)
            }
            _ => None,
        }
    }

    /// Parses an expression that belongs to no group. A LogQL table covers a minute.
    ///
    /// # Errors
    /// The errors of [`Expression::parse_with_window`].
    pub fn parse(text: &str, ambiguous: Ambiguous) -> Result<Self> {
        Self::parse_with_window(text, ambiguous, MINUTE_NS)
    }

    /// Parses an expression and detects its language. A LogQL table names no range, and covers `window_ns`.
    ///
    /// Valid PromQL is taken as PromQL if all its selectors name a metric, or if `ambiguous` says so.
    /// Otherwise the order of preference is a LogQL metric query, PromQL, and TraceQL metrics.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with the error of the most likely language.
    pub fn parse_with_window(text: &str, ambiguous: Ambiguous, window_ns: i64) -> Result<Self> {
        let with = |syntax| {
            let expression = Self { text: text.to_owned(), syntax };
            query::join::check(expression.language(), text).map(|()| expression)
        };
        let promql = promql::parse(text);
        if let Ok(expr) = &promql
            && (ambiguous == Ambiguous::PromQl || all_selectors(expr, &mut has_metric_name))
        {
            check_type(expr)?;
            return with(Syntax::PromQl(Box::new(expr.clone())));
        }
        let logql = logql::parse(text);
        match (logql, promql) {
            (Ok(LogExpr::Metric(_)), _) => with(Syntax::LogQl),
            (Ok(LogExpr::Table(table)), _) => {
                Self::parse_with_window(&table::metric_query(&table, window_ns)?, Ambiguous::LogQl, window_ns)
            }
            (_, Ok(expr)) => {
                check_type(&expr)?;
                with(Syntax::PromQl(Box::new(expr)))
            }
            (logql, Err(promql_error)) => match traceql::parse(text).map(|query| query.expr) {
                Ok(TraceExpr::Metrics(expr)) if !expr.is_compare() => with(Syntax::TraceQl(Box::new(expr))),
                traceql => Err(likely_error(text, promql_error, logql.map(drop), traceql.map(drop))),
            },
        }
    }

    pub fn language(&self) -> Language {
        match self.syntax {
            Syntax::PromQl(_) => Language::PromQl,
            Syntax::LogQl => Language::LogQl,
            Syntax::TraceQl(_) => Language::TraceQl,
        }
    }

    /// Whether the expression may read the metric `name`.
    pub fn may_read(&self, name: &str) -> bool {
        let Syntax::PromQl(expr) = &self.syntax else { return false };
        let mut excludes = |selector: &Selector| {
            let mut of_name = selector.matchers.iter().filter(|matcher| matcher.name == METRIC_NAME);
            of_name.any(|matcher| !matcher.matches(name))
        };
        !all_selectors(expr, &mut excludes)
    }

    /// Whether a selector with a matcher on the metric name matches the metric `name` and, if given, the
    /// `label` name and value.
    pub(crate) fn names_metric(&self, name: &str, label: Option<(&str, &str)>) -> bool {
        let allows = |matcher: &Matcher| match label {
            Some((label, value)) if matcher.name == label => matcher.matches(value),
            _ => matcher.name != METRIC_NAME || matcher.matches(name),
        };
        self.any_named_selector(&mut |_, matchers| matchers.iter().all(allows))
    }

    /// Whether `condition` holds for any selector that has a matcher for the metric name. It receives that matcher and all
    /// matchers of the selector.
    pub(crate) fn any_named_selector(&self, condition: &mut dyn FnMut(&Matcher, &[Matcher]) -> bool) -> bool {
        let Syntax::PromQl(expr) = &self.syntax else { return false };
        !all_selectors(expr, &mut |selector: &Selector| {
            let name = selector.matchers.iter().find(|matcher| matcher.name == METRIC_NAME);
            !name.is_some_and(|name| condition(name, &selector.matchers))
        })
    }
}

/// Rejects a PromQL expression that has no value at a single time.
fn check_type(expr: &PromExpr) -> Result<()> {
    match expr.value_type() {
        ValueType::Scalar | ValueType::Vector => Ok(()),
        other => Err(Error::invalid(format!(
            "the expression is a {}; a rule needs an instant vector or a scalar",
            other.documented_name()
        ))),
    }
}

/// Picks the parse error of the language that was most likely meant. Only LogQL and TraceQL have pipes, and
/// only TraceQL metrics begin with a selector.
fn likely_error(text: &str, promql: Error, logql: Result<()>, traceql: Result<()>) -> Error {
    let begins_with_selector = text.trim_start().starts_with(['{', '(']);
    match (logql, traceql) {
        (Ok(()), _) => Error::invalid(
            "the expression selects log lines and has no value; count them, as in \
             sum(count_over_time({app=\"shop\"} |= \"error\" [5m])) > 0",
        ),
        (_, Ok(())) if begins_with_selector => Error::invalid(
            "the expression finds spans and has no value; add a metrics function other than compare(), as in \
             { status = error } | rate()",
        ),
        (_, Err(error)) if begins_with_selector && text.contains('|') => error,
        (Err(error), _) if text.contains('|') => error,
        _ => promql,
    }
}

fn has_metric_name(selector: &Selector) -> bool {
    selector.matchers.iter().any(|matcher| matcher.name == METRIC_NAME)
}

/// Whether `condition` holds for every selector that `expr` reads, including the one that `info` implies.
pub fn all_selectors(expr: &PromExpr, condition: &mut impl FnMut(&Selector) -> bool) -> bool {
    match expr {
        PromExpr::Selector(selector) => condition(selector),
        PromExpr::Range(range) => condition(&range.selector),
        PromExpr::Call(call) if call.function == Function::Info => {
            call.args.first().is_none_or(|series| all_selectors(series, condition))
                && promql::plan::info_selection(call).ok().is_none_or(|info| condition(&info.selector))
        }
        _ => operands(expr).into_iter().all(|operand| all_selectors(operand, condition)),
    }
}

/// The expressions directly below `expr`, from left to right.
pub fn operands(expr: &PromExpr) -> Vec<&PromExpr> {
    match expr {
        PromExpr::Number(_) | PromExpr::String(_) | PromExpr::Selector(_) | PromExpr::Range(_) => Vec::new(),
        PromExpr::Subquery(subquery) => vec![&subquery.expr],
        PromExpr::Call(call) => call.args.iter().collect(),
        PromExpr::Aggregation(outer) => outer.parameter.iter().chain([&outer.inner]).collect(),
        PromExpr::Unary(unary) => vec![&unary.expr],
        PromExpr::Paren(paren) => vec![&paren.expr],
        PromExpr::Binary(binary) => vec![&binary.left, &binary.right],
    }
}

/// Converts the name of a span attribute into a valid label name.
pub fn plain_name(name: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let name: String = name.chars().map(|c| if is_plain(c) { c } else { '_' }).collect();
    name.trim_start_matches(|c: char| c.is_ascii_digit()).to_owned()
}

#[cfg(test)]
mod tests;
