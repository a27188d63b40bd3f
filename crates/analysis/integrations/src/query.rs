//! PromQL as files write it: with variables such as `$threshold`, and with the default names of metrics.

use base::Result;
use promql_syntax::ast::{Expr, Selector};
use std::ops::Range;

pub const THRESHOLD: &str = "threshold";

/// The variables of dashboards that stand for a duration or a number, each with a value that parses in its place.
pub const TIME_VARIABLES: [(&str, &str); 5] = [
    ("__rate_interval", "5m"),
    ("__interval", "5m"),
    ("__interval_ms", "1"),
    ("__range", "5m"),
    ("__range_s", "1"),
];

/// Returns the references `$name` and `${name}` in `text`, each with its byte range and name. `$1` is a capture group of `label_replace`,
/// not a reference.
pub fn references(text: &str) -> impl Iterator<Item = (Range<usize>, &str)> {
    text.match_indices('$').filter_map(|(start, _)| {
        let after = &text[start + 1..];
        let inner = after.strip_prefix('{').unwrap_or(after);
        let name = inner.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').next()?;
        let is_braced = inner.len() < after.len();
        let is_closed = !is_braced || inner[name.len()..].starts_with('}');
        let end = start + 1 + name.len() + if is_braced { 2 } else { 0 };
        (is_closed && name.starts_with(|c: char| !c.is_ascii_digit())).then_some((start..end, name))
    })
}

/// Replaces parts of `text`, which are in ascending order and do not overlap.
fn splice(text: &str, edits: impl Iterator<Item = (Range<usize>, String)>) -> String {
    let mut result = String::new();
    let mut copied = 0;
    for (place, replacement) in edits {
        result.push_str(text.get(copied..place.start).unwrap_or_default());
        result.push_str(&replacement);
        copied = place.end;
    }
    result + text.get(copied..).unwrap_or_default()
}

/// Replaces each `$threshold` in `text` by `value`.
pub fn with_threshold(text: &str, value: f64) -> String {
    let thresholds = references(text).filter(|(_, name)| *name == THRESHOLD);
    splice(text, thresholds.map(|(place, _)| (place, value.to_string())))
}

/// Parses a query with variables. Each variable is replaced by a sample value that is padded to the same
/// length, so the positions in the tree and in errors are those in `text`.
pub fn parse(text: &str) -> Result<Expr> {
    let padded = references(text).filter_map(|(place, name)| {
        let mut variables = TIME_VARIABLES.into_iter().chain([(THRESHOLD, "1")]);
        let (_, value) = variables.find(|(known, _)| *known == name)?;
        let value = format!("{value:<width$}", width = place.len());
        Some((place, value))
    });
    promql_syntax::parse(&splice(text, padded))
}

/// Calls `visit` with `expr` and each expression in it.
pub fn walk<'a>(expr: &'a Expr, visit: &mut dyn FnMut(&'a Expr)) {
    visit(expr);
    for child in children(expr) {
        walk(child, visit);
    }
}

pub fn children(expr: &Expr) -> Vec<&Expr> {
    match expr {
        Expr::Number(_) | Expr::String(_) | Expr::Selector(_) | Expr::Range(_) => Vec::new(),
        Expr::Subquery(subquery) => vec![&subquery.expr],
        Expr::Call(call) => call.args.iter().collect(),
        Expr::Aggregation(aggregation) => aggregation.parameter.iter().chain([&aggregation.inner]).collect(),
        Expr::Unary(unary) => vec![&unary.expr],
        Expr::Binary(binary) => vec![&binary.left, &binary.right],
        Expr::Paren(paren) => vec![&paren.expr],
    }
}

pub fn as_selector(expr: &Expr) -> Option<&Selector> {
    match expr {
        Expr::Selector(selector) => Some(selector),
        Expr::Range(range) => Some(&range.selector),
        _ => None,
    }
}

/// The selectors in `expr` that begin with the name of a metric, in the order of the text.
pub fn named_selectors(expr: &Expr) -> Vec<&Selector> {
    let mut selectors = Vec::new();
    walk(expr, &mut |part| selectors.extend(as_selector(part).filter(|selector| !selector.name.is_empty())));
    selectors.sort_by_key(|selector| selector.span.start);
    selectors
}

/// The names of the metrics that the query `text` reads.
pub fn metric_names(text: &str) -> Vec<String> {
    let names = |expr: Expr| named_selectors(&expr).iter().map(|selector| selector.name.clone()).collect();
    parse(text).map(names).unwrap_or_default()
}

/// Gives the metrics in the query `text` the names that `rename` returns, and keeps everything else as it is written.
pub fn rename_metrics(text: &str, rename: &dyn Fn(&str) -> Option<String>) -> String {
    let Ok(expr) = parse(text) else { return text.to_owned() };
    let edits = named_selectors(&expr).into_iter().filter_map(|selector| {
        let name = rename(&selector.name)?;
        let start = selector.span.start as usize;
        let end = start + selector.name.len();
        if !name.contains('.') {
            return Some((start..end, name));
        }
        // A name with dots is written in quotes between the braces.
        let after = text.get(end..)?;
        Some(match after.trim_start().strip_prefix('{') {
            Some(matchers) => (start..text.len() - matchers.len(), format!("{{{name:?}, ")),
            None => (start..end, format!("{{{name:?}}}")),
        })
    });
    splice(text, edits)
}
