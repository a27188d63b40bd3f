//! Pretty-prints a query in the style of Loki's formatter. An expression that does not fit on a line is split
//! over several, with one level of indentation for each level of the tree.

use super::ast::{
    Binary, Expr, Grouping, LabelReplace, LogExpr, MetricExpr, RangeAggregation, Stage, Subquery, TableExpr,
    VectorAggregation,
};
use super::literal;
use super::precedence::binding;
use super::print::JoinedItems;
use base::unit::go_duration_text;
use model::labels::GoQuoted;
use query_shared::syntax::duration;
use query_shared::syntax::pratt::Binding;
use std::fmt::Display;

/// Longest text on one line, without its indentation.
const LINE_BYTES: usize = 100;

/// Formats `expr` over several lines.
pub fn pretty(expr: &Expr) -> String {
    match expr {
        Expr::Log(expr) => log(expr, 0),
        Expr::Metric(expr) => metric(expr, 0),
        Expr::Table(expr) => table(expr),
    }
}

fn indent(level: usize) -> String {
    "  ".repeat(level)
}

/// `expr` on one line, if it fits.
fn one_line(expr: &impl Display, level: usize) -> Option<String> {
    let text = expr.to_string();
    (text.len() <= LINE_BYTES).then(|| indent(level) + &text)
}

fn log(expr: &LogExpr, level: usize) -> String {
    if let Some(line) = one_line(expr, level) {
        return line;
    }
    let mut text = format!("{}{{{}}}", indent(level), JoinedItems(&expr.matchers, ", "));
    let mut follows_line_filter = false;
    for stage in &expr.stages {
        // Consecutive line filters share a line.
        let is_line_filter = matches!(stage, Stage::LineFilter(_));
        if is_line_filter && follows_line_filter {
            text += " ";
        } else {
            text = text + "\n" + &indent(level + 1);
        }
        text += &stage.to_string();
        follows_line_filter = is_line_filter;
    }
    text
}

fn table(expr: &TableExpr) -> String {
    one_line(expr, 0).unwrap_or_else(|| {
        let stages = [expr.stats_text()].into_iter().chain(expr.row_stage_texts());
        stages.fold(log(&expr.log, 0), |text, stage| format!("{text}\n{}{stage}", indent(1)))
    })
}

fn subquery(expr: &Subquery, level: usize) -> String {
    let mut text = format!("{}{}(\n", indent(level), expr.op.text());
    if let Some(parameter) = expr.parameter {
        text += &format!("{}{},\n", indent(level + 1), literal::write(parameter));
    }
    format!("{text}{}{}\n{})", operand(&expr.inner, level + 1, |_| true), expr.window, indent(level))
}

fn metric(expr: &MetricExpr, level: usize) -> String {
    if let Some(line) = one_line(expr, level) {
        return line;
    }
    match expr {
        MetricExpr::Range(expr) => range(expr, level),
        MetricExpr::Vector(expr) => vector(expr, level),
        MetricExpr::Binary(expr) => binary(expr, level),
        MetricExpr::LabelReplace(expr) => label_replace(expr, level),
        MetricExpr::Subquery(expr) => subquery(expr, level),
        MetricExpr::VectorFn(_) | MetricExpr::Literal(_) => indent(level) + &expr.to_string(),
    }
}

fn range(expr: &RangeAggregation, level: usize) -> String {
    let mut text = format!("{}{}(\n", indent(level), expr.op.text());
    if let Some(parameter) = expr.parameter {
        text += &format!("{}{},\n", indent(level + 1), literal::write(parameter));
    }
    if let Some(label) = expr.distinct_label() {
        text += &format!("{}{label},\n", indent(level + 1));
    }
    text += &log(&expr.log, level + 1);
    if let Some(unwrap) = expr.unwrap_stage() {
        text += &format!("\n{}{}", indent(level + 2), unwrap.stage_text());
        for filter in &unwrap.filters {
            text += &format!("\n{}| {filter}", indent(level + 2));
        }
    }
    text += &format!(" [{}]", duration::write(expr.range_ns));
    if let Some(offset_ns) = expr.offset_ns {
        text += &format!(" offset {}", offset(offset_ns));
    }
    text += &format!("\n{})", indent(level));
    text + &grouping(expr.grouping.as_ref())
}

/// Formats a duration in Prometheus syntax, or in Go syntax if it is not a whole number of milliseconds.
fn offset(ns: i64) -> String {
    if ns % 1_000_000 == 0 { duration::write(ns) } else { go_duration_text(ns) }
}

fn vector(expr: &VectorAggregation, level: usize) -> String {
    let mut text = format!("{}{}{}(\n", indent(level), expr.op.text(), grouping(expr.grouping.as_ref()));
    if let Some(parameter) = expr.parameter {
        text += &format!("{}{parameter},\n", indent(level + 1));
    }
    text += &metric(&expr.inner, level + 1);
    text + &format!("\n{})", indent(level))
}

fn binary(expr: &Binary, level: usize) -> String {
    let mut operator = expr.op.text().to_owned();
    if expr.return_bool {
        operator += " bool";
    }
    if let Some(matching) = &expr.matching {
        let on = if matching.on { "on" } else { "ignoring" };
        operator += &format!(" {on} ({})", JoinedItems(&matching.labels, ", "));
        if let Some((side, include)) = &matching.group {
            operator += &format!(" {} ({})", side.name(), JoinedItems(include, ", "));
        }
    }
    let own = binding(expr.op);
    let left = operand(&expr.left, level + 1, |inner| inner.right <= own.left);
    let right = operand(&expr.right, level + 1, |inner| inner.left < own.right);
    format!("{left}\n{}{operator}\n{right}", indent(level))
}

/// Formats an operand, adding parentheses if its own operator binds too weakly. A binary expression that fits
/// on one line is already printed with parentheses.
fn operand(expr: &MetricExpr, level: usize, is_too_weak: impl Fn(Binding) -> bool) -> String {
    match expr {
        MetricExpr::Binary(inner) if one_line(expr, level).is_none() && is_too_weak(binding(inner.op)) => {
            format!("{}(\n{}\n{})", indent(level), metric(expr, level + 1), indent(level))
        }
        _ => metric(expr, level),
    }
}

fn label_replace(expr: &LabelReplace, level: usize) -> String {
    let mut parts = vec![metric(&expr.inner, level + 1)];
    for text in [&expr.dst, &expr.replacement, &expr.src, &expr.regex] {
        parts.push(format!("{}{}", indent(level + 1), GoQuoted(text)));
    }
    format!("{}label_replace(\n{}\n{})", indent(level), parts.join(",\n"), indent(level))
}

fn grouping(grouping: Option<&Grouping>) -> String {
    grouping.map_or_else(String::new, |grouping| {
        let word = if grouping.without { "without" } else { "by" };
        format!(" {word} ({})", JoinedItems(&grouping.labels, ", "))
    })
}
