//! Recursive descent parser; operators are parsed by precedence.
//!
//! The parser of Prometheus is generated (LALR). At an unexpected token it goes back to the innermost rule that has its
//! own error text, and names it ("… in aggregation"). Here each such rule is read by [`Parser::in_context`], so errors
//! name the same rule. Like Prometheus, the parser reports only the first error.

mod call;
mod duration;
mod expression;
mod modifier;
mod selector;

use super::ast::{Expr, NumberLiteral, Selector};
use super::lexer::{Lexer, unquoted};
use super::span::{Span, parse_error};
use super::token::{Token, TokenKind, Word};
use base::{Error, Result};
use model::go_regex::within_total;
use query_shared::go;
use query_shared::join::JoinedQueries;
use query_shared::syntax;
use query_shared::syntax::concrete::{Kind, Node, Recorder};
use query_shared::syntax::{Nesting, NestingError, duration as durations};

/// Longest accepted query in bytes.
const MAX_TEXT_BYTES: usize = 1 << 20;

/// Parses a query without type checks. Also returns the queries that it joins.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] with the position and Prometheus's error message.
pub fn parse(text: &str) -> Result<(Expr, JoinedQueries)> {
    let mut parser = Parser::new(text)?;
    if parser.peek()?.kind == TokenKind::End {
        return Err(parser.error(Span::default(), "no expression found in input"));
    }
    let read = within_total(|| parser.expression())?;
    parser.expect_end()?;
    Ok((read.expr, parser.joined))
}

/// Parses a query into its concrete syntax tree.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a syntax error.
pub fn concrete_tree(text: &str) -> Result<Vec<Node>> {
    let mut parser = Parser { tree: Recorder::enabled(), ..Parser::new(text)? };
    within_total(|| parser.expression())?;
    parser.expect_end()?;
    Ok(parser.tree.finish())
}

/// Parses a selector without modifiers.
///
/// # Errors
/// See [`parse`].
pub fn parse_selector(text: &str) -> Result<Selector> {
    let mut parser = Parser::new(text)?;
    let selector = match parser.peek()?.kind {
        TokenKind::Identifier | TokenKind::MetricIdentifier => within_total(|| parser.selector())?,
        TokenKind::Word(word) if word == Word::OpenBrace || word.is_metric() => {
            within_total(|| parser.selector())?
        }
        _ => return Err(parser.unexpected()),
    };
    parser.expect_end()?;
    Ok(selector)
}

/// Grammar rule that syntax errors name.
#[derive(Clone, Copy, Debug)]
struct Context {
    /// Name of the rule.
    rule: &'static str,
    /// Description of the tokens that are valid here; empty if there are too many.
    expected: &'static str,
}

/// Expression with the depth of its tree.
struct ParsedExpr {
    expr: Expr,
    depth: usize,
}

struct Parser<'t> {
    text: &'t str,
    lexer: Lexer<'t>,
    /// Next token, if it was already read. Tokens are read only when they are needed, so that an error in the grammar
    /// is reported before an invalid token after it.
    ahead: Option<Token<'t>>,
    /// Position of the last token that was consumed.
    last: Span,
    nesting: Nesting,
    contexts: Vec<Context>,
    joined: JoinedQueries,
    tree: Recorder,
}

impl<'t> Parser<'t> {
    fn new(text: &'t str) -> Result<Self> {
        if text.len() > MAX_TEXT_BYTES {
            let message = format!("the query has {} bytes, more than {MAX_TEXT_BYTES}", text.len());
            return Err(parse_error(text, Span::default(), &message));
        }
        Ok(Self {
            text,
            lexer: Lexer::new(text),
            ahead: None,
            last: Span::default(),
            nesting: Nesting::default(),
            contexts: Vec::new(),
            joined: JoinedQueries::default(),
            tree: Recorder::default(),
        })
    }

    fn peek(&mut self) -> Result<Token<'t>> {
        match self.ahead {
            Some(token) => Ok(token),
            None => Ok(*self.ahead.insert(self.lexer.next_token()?)),
        }
    }

    fn next(&mut self) -> Result<Token<'t>> {
        let token = self.peek()?;
        self.ahead = None;
        self.last = token.span;
        let bytes = token.span.start as usize..token.span.end as usize;
        match token.kind {
            TokenKind::String => self.tree.token(Kind::String, bytes, || unquoted(token.text)),
            _ => self.tree.token(Kind::Token, bytes, || None),
        }
        Ok(token)
    }

    /// Calls `read`, and records the tokens that it consumes as one node.
    fn node<T>(&mut self, kind: Kind, read: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        let mark = self.tree.mark();
        let result = read(self);
        self.tree.wrap(mark, kind);
        result
    }

    /// Whether the next token is `word`.
    fn next_is(&mut self, word: Word) -> Result<bool> {
        Ok(self.peek()?.is(word))
    }

    /// Consumes the next token if it is `word`.
    fn accept(&mut self, word: Word) -> Result<bool> {
        let seen = self.next_is(word)?;
        if seen {
            self.next()?;
        }
        Ok(seen)
    }

    fn expect(&mut self, word: Word) -> Result<Token<'t>> {
        if self.next_is(word)? { self.next() } else { Err(self.unexpected()) }
    }

    fn expect_end(&mut self) -> Result<()> {
        match self.peek()?.kind {
            TokenKind::End => Ok(()),
            _ => Err(self.unexpected()),
        }
    }

    /// Calls `read`. Syntax errors in it name `rule` and the `expected` tokens.
    fn in_context<T>(
        &mut self,
        rule: &'static str,
        expected: &'static str,
        read: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<T> {
        self.contexts.push(Context { rule, expected });
        let read = read(self)?;
        self.contexts.pop();
        Ok(read)
    }

    /// Calls `read` one nesting level deeper.
    fn nested<T>(&mut self, read: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        let at = self.peek()?.span;
        self.nesting.enter().map_err(|error| self.too_deep(at, &error))?;
        let read = read(self)?;
        self.nesting.leave();
        Ok(read)
    }

    /// Depth of a tree with branches of these depths.
    fn depth(&self, left: usize, right: usize) -> Result<usize> {
        syntax::tree_depth(left, right).map_err(|error| self.too_deep(self.last, &error))
    }

    fn too_deep(&self, at: Span, error: &NestingError) -> Error {
        self.error(at, &error.to_string())
    }

    fn error(&self, at: Span, message: &str) -> Error {
        parse_error(self.text, at, message)
    }

    /// Creates a syntax error about the next token.
    fn unexpected(&mut self) -> Error {
        let token = match self.peek() {
            Ok(token) => token,
            Err(error) => return error,
        };
        let mut message = format!("unexpected {}", token.description());
        if let Some(context) = self.contexts.last() {
            message += &format!(" in {}", context.rule);
            if !context.expected.is_empty() {
                message += &format!(", expected {}", context.expected);
            }
        }
        self.error(token.span, &message)
    }

    /// Returns the content of a string literal.
    fn unquoted(&self, token: &Token<'_>) -> Result<String> {
        let invalid = || {
            let message = format!("error unquoting string {}: invalid syntax", go::quote(token.text));
            self.error(token.span, &message)
        };
        unquoted(token.text).ok_or_else(invalid)
    }

    /// Whether the next token is a number or a duration.
    fn next_is_number(&mut self) -> Result<bool> {
        Ok(matches!(self.peek()?.kind, TokenKind::Number | TokenKind::Duration))
    }

    /// Reads a number or a duration.
    fn number(&mut self) -> Result<NumberLiteral> {
        if !self.next_is_number()? {
            return Err(self.unexpected());
        }
        let token = self.next()?;
        let is_duration = token.kind == TokenKind::Duration;
        let value = if is_duration {
            durations::parse(token.text).map(go::seconds)
        } else {
            number(token.text).map_err(|message| Error::invalid(format!("error parsing number: {message}")))
        };
        let value = value.map_err(|error| self.error(token.span, error.message()))?;
        Ok(NumberLiteral { value, is_duration, span: token.span })
    }

    /// Reads a number with an optional sign.
    fn signed_number(&mut self) -> Result<NumberLiteral> {
        let sign = self.peek()?;
        let negative = self.accept(Word::Sub)?;
        let has_sign = negative || self.accept(Word::Add)?;
        let number = self.number()?;
        let value = if negative { -number.value } else { number.value };
        let span = if has_sign { sign.span.to(number.span) } else { number.span };
        Ok(NumberLiteral { value, span, ..number })
    }

    /// Reads a list of labels: `(a, "b.c")`.
    fn labels(&mut self) -> Result<Vec<String>> {
        self.in_context("grouping opts", "\"(\"", |parser| parser.expect(Word::OpenParen))?;
        let mut labels = Vec::new();
        while !self.accept(Word::CloseParen)? {
            labels.push(self.in_context("grouping opts", "label", Self::label)?);
            if !self.accept(Word::Comma)? {
                self.in_context("grouping opts", "\",\" or \")\"", |parser| parser.expect(Word::CloseParen))?;
                break;
            }
        }
        Ok(labels)
    }

    fn label(&mut self) -> Result<String> {
        let token = self.peek()?;
        let name = match token.kind {
            TokenKind::Identifier | TokenKind::MetricIdentifier => token.text.to_owned(),
            TokenKind::Word(word) if word.is_label() => token.text.to_owned(),
            TokenKind::String => self.unquoted(&token)?,
            _ => return Err(self.unexpected()),
        };
        if name.is_empty() {
            return Err(self.error(token.span, "invalid label name for grouping: \"\""));
        }
        self.next()?;
        Ok(name)
    }
}

/// Parses a number as Prometheus does: as an integer with an optional base prefix, otherwise as a float.
fn number(text: &str) -> Result<f64> {
    go::parse_int(text, 0).map(|span| span as f64).or_else(|_| go::parse_float(text))
}
