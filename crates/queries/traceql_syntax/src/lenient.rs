//! Conditions of unfinished queries.
//!
//! While a user types a query, clients ask for the values of an attribute among the spans that the query
//! selects so far. A condition that is too strict would hide values, so parts that are unfinished restrict
//! nothing. An attribute alone counts as unfinished, because its comparison is probably still to come.
//!
//! If the query does not parse, its filter is split at `&&` and `||`, and each part is parsed on its own. `{
//! .a = 1 && .b = ` gives the condition `.a = 1`, whereas `{ .a = 1 || .b = ` gives none.

use super::ast::{
    Expr, FieldBinary, FieldExpr, FieldOp, Form, Literal, MetricsExpr, Pipeline, SpansetExpr, SpansetOp,
    Stage,
};
use super::lexer::Lexer;
use super::token::{Token, Word};

/// Longest query in bytes. Longer ones have no condition.
const MAX_TEXT_BYTES: usize = 131_072;

/// Maximum depth of parentheses around an unfinished condition. Conditions that are nested deeper are ignored.
const MAX_NESTING: usize = 16;

/// Returns the condition that every span selected by `text` fulfils; `None` if all spans may be selected. Conditions on
/// whole spansets, such as `count() > 2`, are ignored.
pub fn condition(text: &str) -> Option<FieldExpr> {
    if text.len() > MAX_TEXT_BYTES {
        return None;
    }
    match super::parse(text) {
        Ok(query) => match &query.expr {
            Expr::Spans(pipeline) => pipeline_condition(pipeline),
            Expr::Metrics(metrics) => metrics_condition(metrics),
        },
        Err(_) => unfinished_filter(text),
    }
}

fn metrics_condition(metrics: &MetricsExpr) -> Option<FieldExpr> {
    match metrics {
        MetricsExpr::Aggregate(aggregate) => pipeline_condition(&aggregate.spans),
        MetricsExpr::SecondStages(inner, _) => metrics_condition(inner),
        MetricsExpr::Number(_) | MetricsExpr::Binary(_) => None,
    }
}

fn pipeline_condition(pipeline: &Pipeline) -> Option<FieldExpr> {
    let of_stage = |stage: &Stage| match stage {
        Stage::Spansets(expr) => spanset_condition(expr),
        Stage::By(_) | Stage::Coalesce | Stage::Select(_) | Stage::Scalar(_) => None,
    };
    pipeline.stages.iter().map(of_stage).fold(None, both)
}

fn spanset_condition(expr: &SpansetExpr) -> Option<FieldExpr> {
    match expr {
        SpansetExpr::Filter(filter) => finished_part(filter),
        SpansetExpr::Pipeline(pipeline) => pipeline_condition(pipeline),
        SpansetExpr::Binary(binary) => match binary.op {
            SpansetOp::Structural(_, Form::Plain | Form::Negated) => spanset_condition(&binary.right),
            // The result has spans of both operands.
            SpansetOp::And | SpansetOp::Or | SpansetOp::Structural(_, Form::Union) => {
                either(spanset_condition(&binary.left), spanset_condition(&binary.right))
            }
        },
    }
}

/// Removes the parts of a condition that restrict nothing or are probably unfinished.
fn finished_part(expr: &FieldExpr) -> Option<FieldExpr> {
    match expr {
        FieldExpr::Field(_) | FieldExpr::Literal(Literal::Bool(true)) => None,
        FieldExpr::Binary(binary) => match binary.op {
            FieldOp::And => both(finished_part(&binary.left), finished_part(&binary.right)),
            FieldOp::Or => either(finished_part(&binary.left), finished_part(&binary.right)),
            FieldOp::Compare(_) | FieldOp::Compute(_) => Some(expr.clone()),
        },
        _ => Some(expr.clone()),
    }
}

/// Joins two conditions by `&&`. A missing one restricts nothing.
fn both(left: Option<FieldExpr>, right: Option<FieldExpr>) -> Option<FieldExpr> {
    match (left, right) {
        (Some(left), Some(right)) => Some(binary(FieldOp::And, left, right)),
        (left, right) => left.or(right),
    }
}

/// Joins two conditions by `||`. If one is missing, the result restricts nothing either.
fn either(left: Option<FieldExpr>, right: Option<FieldExpr>) -> Option<FieldExpr> {
    Some(binary(FieldOp::Or, left?, right?))
}

fn binary(op: FieldOp, left: FieldExpr, right: FieldExpr) -> FieldExpr {
    FieldExpr::Binary(Box::new(FieldBinary { op, left, right }))
}

/// A token with its end offset.
type TokenEnd<'t> = (Token<'t>, usize);

/// Returns the condition of the only filter in a query with a syntax error.
fn unfinished_filter(text: &str) -> Option<FieldExpr> {
    let tokens = tokens(text);
    let [(Token::Word(Word::OpenBrace), start), filter @ ..] = tokens.as_slice() else { return None };
    if filter.iter().any(|(token, _)| *token == Token::Word(Word::OpenBrace)) {
        return None;
    }
    let end = filter.iter().position(|(token, _)| *token == Token::Word(Word::CloseBrace));
    let end = end.unwrap_or(filter.len());
    match filter.get(end + 1) {
        // An operator is followed by a second filter, which selects other spans.
        Some((token, _)) if *token != Token::Word(Word::Pipe) => None,
        _ => joined_conditions(text, *start, &filter[..end], 0),
    }
}

/// Returns the tokens before the first error.
fn tokens(text: &str) -> Vec<TokenEnd<'_>> {
    let mut tokens = Vec::new();
    let mut lexer = Lexer::new(text);
    while let Ok(token) = lexer.next_token() {
        if token == Token::End {
            break;
        }
        tokens.push((token, text.len() - lexer.rest().len()));
    }
    tokens
}

/// Reads conditions joined by `&&` and `||`, which have the same precedence. `start` is the position of the first token
/// in `text`.
fn joined_conditions(
    text: &str,
    mut start: usize,
    tokens: &[TokenEnd<'_>],
    nesting: usize,
) -> Option<FieldExpr> {
    // `operator` precedes the current part, `open` counts unclosed parentheses, and `first` is the index of
    // the part's first token. The extra round after the last token ends the last part.
    let mut joined = None;
    let mut operator = Word::And;
    let mut open = 0usize;
    let mut first = 0;
    for at in 0..=tokens.len() {
        let word = match tokens.get(at) {
            Some((Token::Word(word), _)) => Some(*word),
            Some(_) => continue,
            None => None,
        };
        match word {
            Some(Word::OpenParen) => open += 1,
            Some(Word::CloseParen) => open = open.saturating_sub(1),
            _ => {}
        }
        let is_end = word.is_none() || open == 0 && matches!(word, Some(Word::And | Word::Or));
        if !is_end {
            continue;
        }
        let next = single_condition(text, start, &tokens[first..at], nesting);
        joined = if operator == Word::Or { either(joined, next) } else { both(joined, next) };
        if let (Some(word), Some((_, end))) = (word, tokens.get(at)) {
            (operator, start, first) = (word, *end, at + 1);
        }
    }
    joined
}

/// Reads a condition without `&&` and `||`, or one in parentheses. `None` if it is unfinished.
fn single_condition(text: &str, start: usize, tokens: &[TokenEnd<'_>], nesting: usize) -> Option<FieldExpr> {
    let (_, end) = tokens.last()?;
    if let Ok(query) = super::parse(&format!("{{{}}}", &text[start..*end]))
        && let Expr::Spans(pipeline) = &query.expr
    {
        return pipeline_condition(pipeline);
    }
    match tokens {
        [(Token::Word(Word::OpenParen), start), inner @ .., (Token::Word(Word::CloseParen), _)]
            if nesting < MAX_NESTING =>
        {
            joined_conditions(text, *start, inner, nesting + 1)
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests;
