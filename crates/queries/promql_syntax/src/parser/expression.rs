//! Expressions: operands with operators between them.

use super::{ParsedExpr, Parser};
use crate::ast::{Binary, BinaryOp, Expr, GroupSide, Matching, NumberLiteral, Paren, StringLiteral, Unary};
use crate::precedence::{SIGN_OPERAND, binding};
use crate::token::{TokenKind, Word};
use base::Result;
use query_shared::syntax::concrete::Kind;
use query_shared::syntax::pratt;
use query_shared::syntax::pratt::{Binding, Operators};

/// Grammar of expressions for the precedence parser.
struct Expressions<'p, 't>(&'p mut Parser<'t>);

impl Operators for Expressions<'_, '_> {
    type Operand = ParsedExpr;
    type Operator = BinaryOp;

    fn operand(&mut self) -> Result<ParsedExpr> {
        self.0.nested(Parser::operand)
    }

    fn next_operator(&mut self) -> Result<Option<(BinaryOp, Binding)>> {
        let op = self.0.peek()?.word().and_then(Word::binary_op);
        Ok(op.map(|op| (op, binding(op))))
    }

    fn apply(&mut self, op: BinaryOp, left: ParsedExpr, min_power: u8) -> Result<ParsedExpr> {
        let op_span = self.0.next()?.span;
        let return_bool = self.0.accept(Word::Bool)?;
        let matching = self.0.matching()?;
        let right = self.0.nested(|parser| pratt::parse(&mut Expressions(parser), min_power))?;
        let depth = self.0.depth(left.depth, right.depth)?;
        let left = left.expr;
        let right = right.expr;
        let binary = Binary { op, left, right, return_bool, matching: Some(matching), op_span };
        Ok(ParsedExpr { expr: Expr::Binary(Box::new(binary)), depth })
    }
}

impl Parser<'_> {
    /// Reads an expression with its operators.
    pub fn expression(&mut self) -> Result<ParsedExpr> {
        pratt::parse(&mut Expressions(self), 0)
    }

    /// Whether the next token can begin an expression.
    pub fn next_is_expression(&mut self) -> Result<bool> {
        Ok(match self.peek()?.kind {
            TokenKind::Number
            | TokenKind::Duration
            | TokenKind::String
            | TokenKind::Identifier
            | TokenKind::MetricIdentifier => true,
            TokenKind::Word(Word::Add | Word::Sub | Word::OpenParen | Word::OpenBrace) => true,
            TokenKind::Word(word) => word.is_metric(),
            TokenKind::End => false,
        })
    }

    /// Reads an operand with its sign or modifiers.
    fn operand(&mut self) -> Result<ParsedExpr> {
        let leaf = |expr| ParsedExpr { expr, depth: 0 };
        let token = self.peek()?;
        let mark = self.tree.mark();
        let operand = match token.kind {
            TokenKind::Word(Word::Add | Word::Sub) => return self.signed_expr(),
            TokenKind::Number | TokenKind::Duration => leaf(Expr::Number(self.number()?)),
            TokenKind::String => {
                let value = self.unquoted(&token)?;
                self.next()?;
                leaf(Expr::String(StringLiteral { value, span: token.span }))
            }
            TokenKind::Word(Word::OpenParen) => self.parenthesized()?,
            TokenKind::Word(Word::OpenBrace) | TokenKind::MetricIdentifier => {
                leaf(Expr::Selector(self.selector()?))
            }
            TokenKind::Identifier => self.named_expr(None)?,
            TokenKind::Word(word) if word.is_metric() => self.named_expr(Some(word))?,
            TokenKind::Word(_) | TokenKind::End => return Err(self.unexpected()),
        };
        match operand.expr {
            Expr::Selector(_) => self.tree.wrap(mark, Kind::Selector),
            Expr::Call(_) | Expr::Aggregation(_) => self.tree.wrap(mark, Kind::Call),
            Expr::Paren(_) => self.tree.wrap(mark, Kind::Parentheses),
            _ => {}
        }
        self.with_modifiers(operand)
    }

    /// Reads an expression that begins with a name: a function call, an aggregation or a selector.
    fn named_expr(&mut self, word: Option<Word>) -> Result<ParsedExpr> {
        let name = self.next()?;
        if let Some(op) = word.and_then(Word::aggregate_op) {
            let follows = self.peek()?.word();
            if let Some(Word::OpenParen | Word::By | Word::Without) = follows {
                return self.in_context("aggregation", "", |parser| parser.aggregation(op, name.span));
            }
        }
        if word.is_none_or(Word::is_function) && self.next_is(Word::OpenParen)? {
            return self.call(&name);
        }
        Ok(ParsedExpr { expr: Expr::Selector(self.selector_after(&name)?), depth: 0 })
    }

    /// Reads a sign and its operand.
    fn signed_expr(&mut self) -> Result<ParsedExpr> {
        let sign = self.next()?;
        let negative = sign.is(Word::Sub);
        let ParsedExpr { expr, depth } = pratt::parse(&mut Expressions(self), SIGN_OPERAND)?;
        let span = sign.span.to(expr.span());
        if let Expr::Number(number) = expr {
            let value = if negative { -number.value } else { number.value };
            return Ok(ParsedExpr { expr: Expr::Number(NumberLiteral { value, span, ..number }), depth });
        }
        let unary = Unary { negative, expr, span };
        Ok(ParsedExpr { expr: Expr::Unary(Box::new(unary)), depth: self.depth(depth, 0)? })
    }

    fn parenthesized(&mut self) -> Result<ParsedExpr> {
        let open = self.next()?;
        let ParsedExpr { expr, depth } = self.expression()?;
        let close = self.expect(Word::CloseParen)?;
        let paren = Paren { expr, span: open.span.to(close.span) };
        Ok(ParsedExpr { expr: Expr::Paren(Box::new(paren)), depth: self.depth(depth, 0)? })
    }

    /// Reads vector matching such as `on (a) group_left (b) fill (0)`. All parts are optional.
    fn matching(&mut self) -> Result<Matching> {
        let mut matching = Matching { on: self.accept(Word::On)?, ..Matching::default() };
        if matching.on || self.accept(Word::Ignoring)? {
            matching.labels = self.labels()?;
            let side = match self.peek()?.word() {
                Some(Word::GroupLeft) => Some(GroupSide::Left),
                Some(Word::GroupRight) => Some(GroupSide::Right),
                _ => None,
            };
            if let Some(side) = side {
                self.next()?;
                let include = if self.next_is(Word::OpenParen)? { self.labels()? } else { Vec::new() };
                matching.group = Some((side, include));
            }
        }
        if self.accept(Word::Fill)? {
            matching.fill_left = Some(self.fill_value()?);
            matching.fill_right = matching.fill_left;
            return Ok(matching);
        }
        // Both modifiers may occur once, in any order.
        for _ in 0..2 {
            if matching.fill_left.is_none() && self.accept(Word::FillLeft)? {
                matching.fill_left = Some(self.fill_value()?);
            } else if matching.fill_right.is_none() && self.accept(Word::FillRight)? {
                matching.fill_right = Some(self.fill_value()?);
            }
        }
        Ok(matching)
    }

    /// Reads a number in parentheses, such as `(-1)`. A duration counts as its seconds.
    fn fill_value(&mut self) -> Result<NumberLiteral> {
        self.expect(Word::OpenParen)?;
        let number = self.signed_number()?;
        self.expect(Word::CloseParen)?;
        Ok(NumberLiteral { is_duration: false, ..number })
    }
}
