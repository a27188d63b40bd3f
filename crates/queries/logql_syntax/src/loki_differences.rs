//! Finds filters that select different lines in Loki, which simplifies some regular expressions in a way that changes their meaning.

use crate::ast::{Expr, LabelFilter, LineFilter, LineOp, LineOperand, MetricExpr, Stage};
use model::MatchOp;
use regex_syntax::ast::{Ast, RepetitionKind, parse::Parser};

/// Way in which Loki departs from the meaning of a filter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Difference {
    /// `| msg=~"done.*"`
    Unanchored,
    /// `|~ "error|"`
    EmptyAlternative,
}

impl Difference {
    /// Explanation for users.
    pub fn advice(self) -> &'static str {
        match self {
            Self::Unanchored => {
                "a label filter with .* at one end must match the whole value, while Loki finds its text anywhere; \
                 write .* at both ends to keep Loki's result"
            }
            Self::EmptyAlternative => {
                "an empty alternative of a line filter matches every line, while Loki ignores it; remove it to keep Loki's result"
            }
        }
    }
}

/// Returns the text of each filter in `query` that behaves differently in Loki, with the difference. An invalid query has none.
pub fn find(query: &str) -> Vec<(String, Difference)> {
    crate::parse(query).map(|expr| find_in(&expr)).unwrap_or_default()
}

/// Returns the text of each filter in `expr` that behaves differently in Loki, with the difference.
pub fn find_in(expr: &Expr) -> Vec<(String, Difference)> {
    let mut found = Vec::new();
    match expr {
        Expr::Log(log) => in_stages(&log.stages, &mut found),
        Expr::Table(table) => in_stages(&table.log.stages, &mut found),
        Expr::Metric(expr) => in_metric(expr, &mut found),
    }
    found.dedup();
    found
}

fn in_metric(expr: &MetricExpr, found: &mut Vec<(String, Difference)>) {
    match expr {
        MetricExpr::Range(range) => {
            in_stages(&range.log.stages, found);
            range
                .unwrap
                .iter()
                .flat_map(|unwrap| &unwrap.filters)
                .for_each(|one| in_label_filter(one, found));
        }
        MetricExpr::Vector(vector) => in_metric(&vector.inner, found),
        MetricExpr::LabelReplace(replace) => in_metric(&replace.inner, found),
        MetricExpr::Subquery(subquery) => in_metric(&subquery.inner, found),
        MetricExpr::Binary(binary) => {
            [&binary.left, &binary.right].into_iter().for_each(|side| in_metric(side, found))
        }
        MetricExpr::VectorFn(_) | MetricExpr::Literal(_) => {}
    }
}

fn in_stages(stages: &[Stage], found: &mut Vec<(String, Difference)>) {
    for stage in stages {
        match stage {
            Stage::LineFilter(filter) if has_empty_alternative(filter) => {
                found.push((filter.to_string(), Difference::EmptyAlternative));
            }
            Stage::LabelFilter(filter) => in_label_filter(filter, found),
            _ => {}
        }
    }
}

fn in_label_filter(filter: &LabelFilter, found: &mut Vec<(String, Difference)>) {
    match filter {
        LabelFilter::And(left, right) | LabelFilter::Or(left, right) => {
            [left, right].into_iter().for_each(|side| in_label_filter(side, found));
        }
        LabelFilter::Text(matcher)
            if matches!(matcher.op, MatchOp::Regex | MatchOp::NotRegex)
                && test_alternatives(&matcher.value, is_open_at_one_end).contains(&true) =>
        {
            found.push((format!("| {matcher}"), Difference::Unanchored));
        }
        _ => {}
    }
}

fn has_empty_alternative(filter: &LineFilter) -> bool {
    let are_empty = filter.any.iter().flat_map(|operand| match (operand, filter.op) {
        (LineOperand::Text(text), LineOp::Regex | LineOp::NotRegex) => {
            test_alternatives(text, |parts| parts.is_empty())
        }
        (LineOperand::Text(text), LineOp::Contains) => vec![text.is_empty()],
        _ => vec![false],
    });
    let are_empty: Vec<bool> = are_empty.collect();
    are_empty.contains(&true) && are_empty.contains(&false)
}

/// Whether `parts` form literal text with `.*` either before or after it.
fn is_open_at_one_end(parts: &[&Ast]) -> bool {
    let is_any = |part: &Ast| matches!(part, Ast::Repetition(any) if any.op.kind == RepetitionKind::ZeroOrMore && matches!(*any.ast, Ast::Dot(_)));
    [parts.split_first(), parts.split_last()].into_iter().flatten().any(|(end, text)| {
        is_any(end)
            && !text.is_empty()
            && text.iter().all(|part| matches!(part, Ast::Literal(_) | Ast::Group(_)))
    })
}

/// Applies `test` to the consecutive parts of each alternative of `regex`.
fn test_alternatives(regex: &str, test: fn(&[&Ast]) -> bool) -> Vec<bool> {
    let Ok(whole) = Parser::new().parse(regex) else { return Vec::new() };
    let mut results = Vec::new();
    let mut open = vec![&whole];
    while let Some(ast) = open.pop() {
        let parts = if let Ast::Concat(concat) = ast { &concat.asts } else { std::slice::from_ref(ast) };
        let parts =
            Vec::from_iter(parts.iter().filter(|part| !matches!(part, Ast::Empty(_) | Ast::Flags(_))));
        match parts[..] {
            [Ast::Alternation(alternation)] => open.extend(&alternation.asts),
            [Ast::Group(group)] => open.push(&group.ast),
            _ => results.push(test(&parts)),
        }
    }
    results
}

#[cfg(test)]
mod tests;
