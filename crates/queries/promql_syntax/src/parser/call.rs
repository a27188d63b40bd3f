//! Function calls and aggregations.

use super::{ParsedExpr, Parser};
use crate::ast::{AggregateOp, Aggregation, Call, Expr, Grouping, StringLiteral};
use crate::functions::Function;
use crate::span::Span;
use crate::token::{Token, Word};
use base::Result;
use query_shared::go;
use query_shared::join::Language;
use query_shared::syntax::concrete::Kind;

impl Parser<'_> {
    /// Reads the arguments of the function `name`.
    pub fn call(&mut self, name: &Token<'_>) -> Result<ParsedExpr> {
        if let Some(function) = Function::from_name(name.text)
            && let Some(language) = function.joined_language()
        {
            return self.joined_call(function, language, name.span);
        }
        let (args, depth) = self.arguments()?;
        let unknown = || {
            let message = format!("unknown function with name {}", go::quote(name.text));
            self.error(name.span, &message)
        };
        let function = Function::from_name(name.text).ok_or_else(unknown)?;
        let call = Call { function, args, span: name.span.to(self.last) };
        Ok(ParsedExpr { expr: Expr::Call(call), depth: self.depth(depth, 0)? })
    }

    /// Reads the query of another language after the name of its function. It becomes a string argument.
    fn joined_call(&mut self, function: Function, language: Language, name: Span) -> Result<ParsedExpr> {
        let open = self.expect(Word::OpenParen)?.span;
        let read = self.joined.read_query(self.lexer.rest(), language, false);
        let (query, len) = read.map_err(|error| self.error(name, error.message()))?;
        self.lexer.skip(len - 1);
        self.tree.join(len - 1);
        let close = self.expect(Word::CloseParen)?.span;
        let args = vec![Expr::String(StringLiteral { value: query.text, span: open.to(close) })];
        Ok(ParsedExpr { expr: Expr::Call(Call { function, args, span: name.to(close) }), depth: 1 })
    }

    /// Reads an aggregation after its operator: `by (a) (expr)` or `(expr) by (a)`.
    pub fn aggregation(&mut self, op: AggregateOp, op_span: Span) -> Result<ParsedExpr> {
        let before = self.node(Kind::Grouping, Self::grouping)?;
        if !self.next_is(Word::OpenParen)? {
            return Err(self.unexpected());
        }
        let (args, depth) = self.arguments()?;
        let body_end = self.last;
        let grouping = match before {
            Some(grouping) => Some(grouping),
            None => self.node(Kind::Grouping, Self::grouping)?,
        };
        let span = op_span.to(if grouping.is_some() { self.last } else { body_end });
        let expected = if op.parameter().is_some() { 2 } else { 1 };
        let actual = args.len();
        if actual == 0 {
            return Err(self.error(span, "no arguments for aggregate expression provided"));
        }
        let wrong_number = || {
            let message = format!(
                "wrong number of arguments for aggregate expression provided, expected {expected}, got {actual}"
            );
            self.error(span, &message)
        };
        let mut args = args.into_iter();
        let (parameter, inner) = match (expected, args.next(), args.next(), args.next()) {
            (1, Some(inner), None, _) => (None, inner),
            (2, Some(parameter), Some(inner), None) => (Some(parameter), inner),
            _ => return Err(wrong_number()),
        };
        let grouping = grouping.filter(|grouping| grouping.without || !grouping.labels.is_empty());
        let aggregation = Aggregation { op, parameter, inner, grouping, span };
        Ok(ParsedExpr { expr: Expr::Aggregation(Box::new(aggregation)), depth: self.depth(depth, 0)? })
    }

    /// Reads `by (a)` or `without (a)`, if it is next.
    fn grouping(&mut self) -> Result<Option<Grouping>> {
        let without = self.accept(Word::Without)?;
        if !without && !self.accept(Word::By)? {
            return Ok(None);
        }
        Ok(Some(Grouping { without, labels: self.labels()? }))
    }

    /// Reads a list of arguments. Also returns the largest depth of their trees.
    fn arguments(&mut self) -> Result<(Vec<Expr>, usize)> {
        self.expect(Word::OpenParen)?;
        let mut args = Vec::new();
        let mut deepest = 0;
        if self.accept(Word::CloseParen)? {
            return Ok((args, deepest));
        }
        loop {
            let ParsedExpr { expr, depth } = self.expression()?;
            args.push(expr);
            deepest = deepest.max(depth);
            if !self.next_is(Word::Comma)? {
                self.expect(Word::CloseParen)?;
                return Ok((args, deepest));
            }
            let comma = self.next()?;
            if !self.next_is_expression()? {
                return Err(self.error(comma.span, "trailing commas not allowed in function call args"));
            }
        }
    }
}
