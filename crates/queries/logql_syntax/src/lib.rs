//! Parser of LogQL: from text to syntax tree, and back.

pub mod ast;
pub mod capture;
mod check;
mod lexer;
mod literal;
pub mod loki_differences;
mod parser;
mod precedence;
pub mod predicate;
mod pretty;
mod print;
pub mod properties;
mod token;

use ast::{Expr, LabelFilter, LogExpr, Stage};
use base::{Error, Result};
use model::{Matcher, RowSelector};
use query_shared::join::JoinedQuery;

pub use parser::{concrete_tree, size_warning};
pub use pretty::pretty;
pub use print::grouping_text;

/// Parses a query and checks all rules that do not depend on data.
///
/// Stages are not compiled, as in Loki. So an invalid template, an invalid address, or an invalid regular
/// expression in a line filter is reported only when lines are read, and not at all if no stream matches.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] with Loki's message, such as `parse error at line 1, col 5: …`.
pub fn parse(text: &str) -> Result<Expr> {
    let parser::ParsedExpr { expr, semantic_error, .. } = parser::parse(text)?;
    match semantic_error {
        Some(error) => Err(error),
        None => Ok(expr),
    }
}

/// Parses a query and returns the queries that it joins.
///
/// # Errors
/// Errors of [`parse`].
pub fn joined_queries(text: &str) -> Result<Vec<JoinedQuery>> {
    let (parsed, joined) = parser::parse_with_joins(text)?;
    parsed.semantic_error.map_or(Ok(joined.0), Err)
}

/// Parses a query that is only a selector, such as `{app="shop"}`.
///
/// # Errors
/// Errors of [`parse`], and [`base::ErrorKind::Invalid`] for a query with more than a selector.
pub fn parse_selector(text: &str) -> Result<Vec<Matcher>> {
    match parse(text)? {
        Expr::Log(LogExpr { matchers, stages }) if stages.is_empty() => Ok(matchers),
        _ => Err(Error::invalid("only label matchers are supported")),
    }
}

/// Parses a selector that can be followed by conditions on structured metadata, such as `{app="shop"} | detected_level="debug"`.
///
/// # Errors
/// Errors of [`parse`], and [`base::ErrorKind::Invalid`] for a query with anything else.
pub fn parse_row_selector(text: &str) -> Result<RowSelector> {
    let invalid = || {
        Error::invalid("only label matchers and conditions such as | detected_level=\"debug\" are supported")
    };
    let Expr::Log(LogExpr { matchers: streams, stages }) = parse(text)? else { return Err(invalid()) };
    let mut rows = Vec::new();
    for stage in stages {
        let Stage::LabelFilter(filter) = stage else { return Err(invalid()) };
        if !add_matchers(filter, &mut rows) {
            return Err(invalid());
        }
    }
    Ok(RowSelector { streams, rows })
}

/// Adds the matchers of `filter` to `matchers`. Returns false if the filter is not a plain conjunction of matchers.
fn add_matchers(filter: LabelFilter, matchers: &mut Vec<Matcher>) -> bool {
    match filter {
        LabelFilter::And(left, right) => add_matchers(*left, matchers) && add_matchers(*right, matchers),
        LabelFilter::Text(matcher) => {
            matchers.push(matcher);
            true
        }
        _ => false,
    }
}

/// Canonical text of `expr`, on one line. It is also the [`std::fmt::Display`] of each part of the tree.
pub fn print(expr: &Expr) -> String {
    expr.to_string()
}

#[cfg(test)]
mod tests;
