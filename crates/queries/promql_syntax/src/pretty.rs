//! Formats syntax trees over several lines, as the formatter of Prometheus does. Expressions that are longer than a
//! line are broken, and each level of the tree is indented.

use super::ast::{Aggregation, Binary, Call, Expr, Paren, Subquery, Unary};
use super::print::{AggregationHead, OperatorText, SubquerySuffix, is_power_of_infinity};
use std::fmt::Write;

/// Longest expression that stays on one line, in bytes.
const LINE_BYTES: usize = 100;

/// Formats `expr` over several lines.
pub fn pretty(expr: &Expr) -> String {
    lines(expr, 0)
}

fn indent(level: usize) -> String {
    "  ".repeat(level)
}

/// A string buffer that fails once it exceeds the line length. Without it, testing at each level whether an expression fits would format
/// the whole subtree each time.
struct BoundedLine(String);

impl Write for BoundedLine {
    fn write_str(&mut self, text: &str) -> std::fmt::Result {
        if self.0.len() + text.len() > LINE_BYTES {
            return Err(std::fmt::Error);
        }
        self.0.push_str(text);
        Ok(())
    }
}

/// Formats `expr` on one line, or returns `None` if it does not fit.
fn one_line(expr: &Expr, level: usize) -> Option<String> {
    let mut line = BoundedLine(String::new());
    write!(line, "{expr}").ok().map(|()| indent(level) + &line.0)
}

fn lines(expr: &Expr, level: usize) -> String {
    if let Some(one_line) = one_line(expr, level) {
        return one_line;
    }
    match expr {
        Expr::Number(_) | Expr::String(_) | Expr::Selector(_) | Expr::Range(_) => leaf(expr, level),
        Expr::Subquery(subquery) => self::subquery(subquery, level),
        Expr::Call(call) if call.function.joined_language().is_some() => leaf(expr, level),
        Expr::Call(call) => self::call(call, level),
        Expr::Aggregation(aggregation) => self::aggregation(aggregation, level),
        Expr::Unary(unary) => self::unary(unary, level),
        Expr::Binary(binary) => self::binary(binary, level),
        Expr::Paren(paren) => self::paren(paren, level),
    }
}

fn leaf(expr: &Expr, level: usize) -> String {
    format!("{}{expr}", indent(level))
}

fn unary(unary: &Unary, level: usize) -> String {
    let sign = if unary.negative { "-" } else { "+" };
    indent(level) + sign + lines(&unary.expr, level).trim_start()
}

fn paren(paren: &Paren, level: usize) -> String {
    let indent = indent(level);
    let inner = lines(&paren.expr, level + 1);
    format!("{indent}(\n{inner}\n{indent})")
}

fn subquery(subquery: &Subquery, level: usize) -> String {
    format!("{}{}", lines(&subquery.expr, level), SubquerySuffix(subquery))
}

fn call(call: &Call, level: usize) -> String {
    let args: Vec<String> = call.args.iter().map(|arg| lines(arg, level + 1)).collect();
    let indent = indent(level);
    let name = call.function.signature().name;
    format!("{indent}{name}(\n{}\n{indent})", args.join(",\n"))
}

fn aggregation(aggregation: &Aggregation, level: usize) -> String {
    let parameter = aggregation.parameter.as_ref();
    let parameter = parameter.map_or_else(String::new, |parameter| lines(parameter, level + 1) + ",\n");
    let head = AggregationHead(aggregation.op, aggregation.grouping.as_ref());
    let indent = indent(level);
    let inner = lines(&aggregation.inner, level + 1);
    format!("{indent}{head}(\n{parameter}{inner}\n{indent})")
}

fn binary(binary: &Binary, level: usize) -> String {
    let left =
        if is_power_of_infinity(binary) { indent(level + 1) + "Inf" } else { lines(&binary.left, level + 1) };
    let right = lines(&binary.right, level + 1);
    format!("{left}\n{}{}\n{right}", indent(level), OperatorText(binary))
}
