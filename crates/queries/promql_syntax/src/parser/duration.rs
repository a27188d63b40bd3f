//! Parses durations and duration expressions, such as `5m` and `max_of(step() * 2, 1m)`.

use super::Parser;
use crate::ast::{Duration, DurationBinary, DurationChoice, DurationExpr, DurationOp, NumberLiteral};
use crate::precedence::{SIGN_OPERAND, duration_binding};
use crate::span::Span;
use crate::token::{Token, Word};
use base::Result;
use query_shared::syntax::pratt;
use query_shared::syntax::pratt::{Binding, Operators};

/// The grammar of duration expressions, for the precedence parser. An operand is an expression paired with
/// the depth of its tree.
struct Durations<'p, 't>(&'p mut Parser<'t>);

impl Operators for Durations<'_, '_> {
    type Operand = (DurationExpr, usize);
    type Operator = DurationOp;

    fn operand(&mut self) -> Result<(DurationExpr, usize)> {
        self.0.nested(Parser::duration_operand)
    }

    fn next_operator(&mut self) -> Result<Option<(DurationOp, Binding)>> {
        let op = self.0.peek()?.word().and_then(operator);
        Ok(op.map(|op| (op, duration_binding(op))))
    }

    fn apply(&mut self, op: DurationOp, left: (DurationExpr, usize), min_power: u8) -> Result<Self::Operand> {
        let op_span = self.0.next()?.span;
        let right = self.0.nested(|parser| pratt::parse(&mut Durations(parser), min_power))?;
        let is_zero = matches!(right.0, DurationExpr::Number(NumberLiteral { value: 0.0, .. }));
        match op {
            DurationOp::Div if is_zero => return Err(self.0.error(op_span, "division by zero")),
            DurationOp::Mod if is_zero => return Err(self.0.error(op_span, "modulo by zero")),
            _ => {}
        }
        let depth = self.0.depth(left.1, right.1)?;
        let binary = DurationBinary { op, left: left.0, right: right.0, op_span };
        Ok((DurationExpr::Binary(Box::new(binary)), depth))
    }
}

fn operator(word: Word) -> Option<DurationOp> {
    Some(match word {
        Word::Add => DurationOp::Add,
        Word::Sub => DurationOp::Sub,
        Word::Mul => DurationOp::Mul,
        Word::Div => DurationOp::Div,
        Word::Mod => DurationOp::Mod,
        Word::Pow => DurationOp::Pow,
        _ => return None,
    })
}

impl Parser<'_> {
    /// Reads the duration of a range or step. Also returns the depth of its tree.
    pub fn positive_duration(&mut self) -> Result<(Duration, usize)> {
        let (expr, depth) = self.duration()?;
        let span = expr.span();
        let duration = resolve_duration(expr);
        match duration {
            Duration::Fixed(..=0) => Err(self.error(span, "duration must be greater than 0")),
            _ => Ok((duration, depth)),
        }
    }

    /// Reads the duration of an offset. Also returns the depth of its tree. Operators after it belong to the outer
    /// expression: `a offset 5m + 1` adds 1 to `a`.
    pub fn offset_duration(&mut self) -> Result<(Duration, usize)> {
        let sign = self.peek()?;
        let has_sign = sign.is(Word::Add) || sign.is(Word::Sub);
        if has_sign {
            self.next()?;
        }
        let (expr, depth) = self.duration_primary()?;
        let expr = if has_sign { self.signed_duration(&sign, expr) } else { expr };
        Ok((resolve_duration(expr), depth + 1))
    }

    fn duration(&mut self) -> Result<(DurationExpr, usize)> {
        pratt::parse(&mut Durations(self), 0)
    }

    /// Reads a duration with an optional sign.
    fn duration_operand(&mut self) -> Result<(DurationExpr, usize)> {
        let sign = self.peek()?;
        if !sign.is(Word::Add) && !sign.is(Word::Sub) {
            return self.duration_primary();
        }
        self.next()?;
        let (expr, depth) = pratt::parse(&mut Durations(self), SIGN_OPERAND)?;
        Ok((self.signed_duration(&sign, expr), self.depth(depth, 0)?))
    }

    /// Applies `sign` to `expr`. A plus is dropped.
    fn signed_duration(&self, sign: &Token<'_>, expr: DurationExpr) -> DurationExpr {
        let span = sign.span.to(expr.span());
        match expr {
            expr if sign.is(Word::Add) => expr,
            DurationExpr::Number(number) => {
                DurationExpr::Number(NumberLiteral { value: -number.value, span, ..number })
            }
            expr => DurationExpr::Negative(Box::new(expr), span),
        }
    }

    /// Reads a duration without sign and operators.
    fn duration_primary(&mut self) -> Result<(DurationExpr, usize)> {
        let start = self.peek()?;
        match start.word() {
            Some(Word::Step) => Ok((DurationExpr::Step(self.empty_call()?), 0)),
            Some(Word::Range) => Ok((DurationExpr::Range(self.empty_call()?), 0)),
            Some(word @ (Word::MinOf | Word::MaxOf)) => self.min_max_of(word == Word::MaxOf),
            Some(Word::OpenParen) => {
                self.next()?;
                let (expr, depth) = self.duration()?;
                let close = self.expect(Word::CloseParen)?;
                let depth = self.depth(depth, 0)?;
                Ok((DurationExpr::Paren(Box::new(expr), start.span.to(close.span)), depth))
            }
            _ => Ok((self.duration_number()?, 0)),
        }
    }

    /// Reads a number. It is an error if its nanoseconds do not fit into 64 bits.
    fn duration_number(&mut self) -> Result<DurationExpr> {
        let number = self.number()?;
        match milliseconds(number.value) {
            Some(_) => Ok(DurationExpr::Number(number)),
            None => Err(self.error(number.span, "duration out of range")),
        }
    }

    /// Reads `step()` or `range()`.
    fn empty_call(&mut self) -> Result<Span> {
        let name = self.next()?;
        self.expect(Word::OpenParen)?;
        let close = self.expect(Word::CloseParen)?;
        Ok(name.span.to(close.span))
    }

    /// Reads `min_of(a, b)` or `max_of(a, b)`.
    fn min_max_of(&mut self, largest: bool) -> Result<(DurationExpr, usize)> {
        let name = self.next()?;
        self.expect(Word::OpenParen)?;
        let (left, left_depth) = self.duration()?;
        self.expect(Word::Comma)?;
        let (right, right_depth) = self.duration()?;
        let close = self.expect(Word::CloseParen)?;
        let depth = self.depth(left_depth, right_depth)?;
        let choice = DurationChoice { largest, left, right, span: name.span.to(close.span) };
        Ok((DurationExpr::Choice(Box::new(choice)), depth))
    }
}

/// Converts a number literal to a fixed duration in milliseconds. Any other expression is computed when the
/// query runs.
fn resolve_duration(expr: DurationExpr) -> Duration {
    match &expr {
        DurationExpr::Number(number) => match milliseconds(number.value) {
            Some(ms) => Duration::Fixed(ms),
            None => Duration::Computed(Box::new(expr)),
        },
        _ => Duration::Computed(Box::new(expr)),
    }
}

/// Rounds to milliseconds; `None` if the nanoseconds do not fit into 64 bits.
fn milliseconds(seconds: f64) -> Option<i64> {
    let ms = (seconds * 1000.0).round();
    (ms.abs() <= (i64::MAX / 1_000_000) as f64).then_some(ms as i64)
}
