//! Parts that follow an operand: ranges, subqueries, `offset`, `@`, `anchored` and `smoothed`.

use super::{ParsedExpr, Parser};
use crate::ast::{AtModifier, Duration, Expr, ExtendedRange, Modifiers, RangeSelector, Selector, Subquery};
use crate::span::Span;
use crate::token::{TokenKind, Word};
use base::Result;
use query_shared::go;
use query_shared::syntax::concrete::Kind;

/// Limit for the time of `@` in milliseconds, in year 73325. Floats in seconds are exact to the millisecond up to
/// there.
const MAX_TIME_MS: f64 = (1u64 << 51) as f64;

/// Tokens that can begin a duration, for errors.
const DURATION: &str = "number, duration, step(), or range()";

impl Parser<'_> {
    /// Reads all modifiers after `operand`.
    pub fn with_modifiers(&mut self, mut operand: ParsedExpr) -> Result<ParsedExpr> {
        loop {
            operand = match self.peek()?.word() {
                Some(Word::OpenBracket) => {
                    self.node(Kind::Window, |parser| parser.range_or_subquery(operand))?
                }
                Some(Word::Offset) => self.offset(operand)?,
                Some(Word::At) => self.at(operand)?,
                Some(Word::Anchored) => self.extended_range(operand, ExtendedRange::Anchored)?,
                Some(Word::Smoothed) => self.extended_range(operand, ExtendedRange::Smoothed)?,
                _ => return Ok(operand),
            };
        }
    }

    /// Reads the range of a selector, `[5m]`, or of a subquery, `[30m:1m]`.
    fn range_or_subquery(&mut self, operand: ParsedExpr) -> Result<ParsedExpr> {
        let open = self.next()?.span;
        let (range, range_depth) =
            self.in_context("subquery or range selector", DURATION, Self::positive_duration)?;
        let depth = self.depth(operand.depth, range_depth)?;
        if self.accept(Word::Colon)? {
            return self.subquery(ParsedExpr { depth, ..operand }, range);
        }
        self.in_context("subquery or range", "\":\" or \"]\"", |parser| parser.expect(Word::CloseBracket))?;
        let refused = |message| Err(self.error(open, message));
        let selector = match operand.expr {
            Expr::Selector(selector) if selector.modifiers.offset.is_some() => {
                return refused("no offset modifiers allowed before range");
            }
            Expr::Selector(selector) if selector.modifiers.at.is_some() => {
                return refused("no @ modifiers allowed before range");
            }
            Expr::Selector(selector) => selector,
            _ => return refused("ranges only allowed for vector selectors"),
        };
        let span = selector.span.to(self.last);
        Ok(ParsedExpr { expr: Expr::Range(RangeSelector { selector, range, span }), depth })
    }

    /// Reads the rest of `[30m:1m]` after the colon.
    fn subquery(&mut self, operand: ParsedExpr, range: Duration) -> Result<ParsedExpr> {
        const STEP: &str = "number, duration, step(), range(), or \"]\"";
        let mut step = None;
        let mut depth = operand.depth;
        if !self.next_is(Word::CloseBracket)? {
            let (duration, step_depth) =
                self.in_context("subquery selector", STEP, Self::positive_duration)?;
            step = Some(duration);
            depth = self.depth(depth, step_depth)?;
        }
        self.in_context("subquery selector", "\"]\"", |parser| parser.expect(Word::CloseBracket))?;
        let span = operand.expr.span().to(self.last);
        let modifiers = Modifiers::default();
        let subquery = Subquery { expr: operand.expr, range, step, modifiers, span };
        Ok(ParsedExpr { expr: Expr::Subquery(Box::new(subquery)), depth })
    }

    /// Reads an offset, such as `offset -5m`.
    fn offset(&mut self, mut operand: ParsedExpr) -> Result<ParsedExpr> {
        self.next()?;
        let (offset, offset_depth) = self.in_context("offset", DURATION, Self::offset_duration)?;
        let at = operand.expr.span();
        let last = self.last;
        let Some((modifiers, span)) = modifiers(&mut operand.expr) else {
            let message = "offset modifier must be preceded by an instant vector selector or range \
                           vector selector or a subquery";
            return Err(self.error(at, message));
        };
        if modifiers.offset.is_some() {
            return Err(self.error(at, "offset may not be set multiple times"));
        }
        modifiers.offset = Some(offset).filter(|offset| *offset != Duration::Fixed(0));
        span.end = last.end;
        Ok(ParsedExpr { depth: self.depth(operand.depth, offset_depth)?, ..operand })
    }

    /// Reads `@ 1.5`, `@ start()` or `@ end()`.
    fn at(&mut self, mut operand: ParsedExpr) -> Result<ParsedExpr> {
        self.next()?;
        let operand_span = operand.expr.span();
        let at = self.in_context("@", "timestamp", |parser| parser.time(operand_span))?;
        let last = self.last;
        let Some((modifiers, span)) = modifiers(&mut operand.expr) else {
            let message = "@ modifier must be preceded by an instant vector selector or range vector \
                           selector or a subquery";
            return Err(self.error(operand_span, message));
        };
        if modifiers.at.is_some() {
            return Err(self.error(operand_span, "@ <timestamp> may not be set multiple times"));
        }
        modifiers.at = Some(at);
        span.end = last.end;
        Ok(operand)
    }

    /// Reads the time of `@`. A time out of bounds is an error at `operand_span`.
    fn time(&mut self, operand_span: Span) -> Result<AtModifier> {
        let token = self.peek()?;
        let edge = match token.kind {
            TokenKind::Word(Word::Start) => AtModifier::Start,
            TokenKind::Word(Word::End) => AtModifier::End,
            _ => {
                let seconds = self.signed_number()?.value;
                let time_ms = (seconds * 1000.0).round();
                // This also rejects NaN.
                if !(-MAX_TIME_MS..=MAX_TIME_MS).contains(&time_ms) {
                    let seconds = go::format_float(seconds, b'f', 6);
                    let message = format!("timestamp out of bounds for @ modifier: {seconds}");
                    return Err(self.error(operand_span, &message));
                }
                return Ok(AtModifier::Time(time_ms as i64));
            }
        };
        self.next()?;
        self.expect(Word::OpenParen)?;
        self.expect(Word::CloseParen)?;
        Ok(edge)
    }

    /// Reads `anchored` or `smoothed`.
    fn extended_range(
        &mut self,
        mut operand: ParsedExpr,
        extended_range: ExtendedRange,
    ) -> Result<ParsedExpr> {
        self.next()?;
        let operand_span = operand.expr.span();
        let word = extended_range.text();
        let selector: &mut Selector = match &mut operand.expr {
            Expr::Selector(selector) => selector,
            Expr::Range(range) => &mut range.selector,
            Expr::Subquery(_) => {
                return Err(
                    self.error(operand_span, &format!("{word} modifier is not supported for subqueries"))
                );
            }
            _ => return Err(self.error(operand_span, &format!("{word} modifier not implemented"))),
        };
        if selector.extended_range.is_some_and(|before| before != extended_range) {
            return Err(self.error(operand_span, "anchored and smoothed modifiers cannot be used together"));
        }
        selector.extended_range = Some(extended_range);
        Ok(operand)
    }
}

/// Returns the modifiers of `expr` and its span, which grows with each modifier that is parsed.
fn modifiers(expr: &mut Expr) -> Option<(&mut Modifiers, &mut Span)> {
    match expr {
        Expr::Selector(selector) => Some((&mut selector.modifiers, &mut selector.span)),
        Expr::Range(range) => Some((&mut range.selector.modifiers, &mut range.span)),
        Expr::Subquery(subquery) => Some((&mut subquery.modifiers, &mut subquery.span)),
        _ => None,
    }
}
