//! Parser by recursive descent, with precedence climbing for operators.
//!
//! Syntax errors list the same expected tokens as in Loki. Its parser is an LALR(1) automaton with default reductions: before it reports an
//! error it reduces all rules that may end here, so the list has only the tokens that the innermost unfinished rule needs. Each `expect`
//! here names exactly these. Loki omits lists of more than four tokens, so those lists are empty here.

mod join;
mod label_filter;
mod metric;
mod range;
mod selector;
mod stage;
mod subquery;
mod table;

use super::ast::Expr;
use super::lexer::{Lexer, RoundedSize, SIZE_LETTERS};
use super::token::{Token, Word};
use base::{Error, Result};
use model::go_regex::within_total;
use query_shared::join::JoinedQueries;
use query_shared::syntax;
use query_shared::syntax::concrete::{Kind, Node, Recorder};
use query_shared::syntax::{Nesting, Position, parse_error};

/// Longest query text in bytes.
const MAX_TEXT_BYTES: usize = 131_072;

/// A parsed expression with its first semantic error.
///
/// Loki reports semantic errors only if there is no syntax error anywhere, and outer ones before inner ones.
/// So they are passed up instead of ending the parser.
#[derive(Debug)]
pub struct ParsedExpr {
    /// The expression. With a semantic error it may be a placeholder.
    pub expr: Expr,
    /// The semantic error to report.
    pub semantic_error: Option<Error>,
    /// Depth of nested operators.
    depth: usize,
}

/// Parses a whole query.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a syntax error, with Loki's message.
pub fn parse(text: &str) -> Result<ParsedExpr> {
    Ok(parse_with_joins(text)?.0)
}

/// Parses a whole query, and also returns the queries that it joins.
pub fn parse_with_joins(text: &str) -> Result<(ParsedExpr, JoinedQueries)> {
    read(text, Recorder::default()).map(|(query, parser)| (query, parser.joined))
}

/// Parses a query into its concrete syntax tree.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a syntax error.
pub fn concrete_tree(text: &str) -> Result<Vec<Node>> {
    Ok(read(text, Recorder::enabled())?.1.tree.finish())
}

/// A warning about the first size in the query `text` that rounding changes. Joined queries are not examined.
pub fn size_warning(text: &str) -> Option<String> {
    // Few queries have a size, and the others need not be parsed once more.
    let begins_unit =
        |[last, next]: &[u8; 2]| matches!(last, b'0'..=b'9' | b'.') && SIZE_LETTERS.as_bytes().contains(next);
    if !text.as_bytes().array_windows().any(begins_unit) {
        return None;
    }
    let RoundedSize { written, used } = read(text, Recorder::default()).ok()?.1.lexer.rounded_size?;
    Some(format!(
        "a filter compares with {used} bytes instead of {written}, because sizes are rounded as in Loki's queries; write a size \
         such as {}, or the number {written} if the values have no unit",
        syntax::byte_size::write(written)
    ))
}

fn read(text: &str, tree: Recorder) -> Result<(ParsedExpr, Parser<'_>)> {
    if text.len() > MAX_TEXT_BYTES {
        let message = format!("input size too long ({} > {MAX_TEXT_BYTES})", text.len());
        return Err(parse_error(Position::NOWHERE, &message));
    }
    let mut parser = Parser {
        lexer: Lexer::new(text),
        next_token: None,
        nesting: Nesting::default(),
        has_unprintable_name: false,
        joined: JoinedQueries::default(),
        tree,
    };
    let mut query = within_total(|| metric::expression(&mut parser))?;
    if *parser.peek()? != Token::End {
        return Err(parser.syntax_error(&[]));
    }
    if parser.has_unprintable_name {
        query
            .semantic_error
            .get_or_insert_with(|| parse_error(Position::NOWHERE, "no label is called \"!\""));
    }
    Ok((query, parser))
}

struct Parser<'t> {
    lexer: Lexer<'t>,
    /// The next token, if it has been peeked. Tokens are read lazily, because a lexer error would otherwise hide an earlier syntax error.
    next_token: Option<Token<'t>>,
    nesting: Nesting,
    /// Whether a label is called `!`. The lexer accepts that as a name, but in the canonical text `!=` would
    /// be an operator.
    has_unprintable_name: bool,
    joined: JoinedQueries,
    tree: Recorder,
}

impl<'t> Parser<'t> {
    fn peek(&mut self) -> Result<&Token<'t>> {
        match &mut self.next_token {
            Some(token) => Ok(token),
            empty => Ok(empty.insert(self.lexer.next_token()?)),
        }
    }

    fn next(&mut self) -> Result<Token<'t>> {
        let token = match self.next_token.take() {
            Some(token) => token,
            None => self.lexer.next_token()?,
        };
        let (kind, value) = match &token {
            Token::Text(text) => (Kind::String, Some(text)),
            Token::Range(_) | Token::SubqueryRange { .. } => (Kind::Window, None),
            _ => (Kind::Token, None),
        };
        self.tree.token(kind, self.lexer.last_bytes(), || value.cloned());
        Ok(token)
    }

    /// Calls `read`, and records the tokens that it consumes as one node.
    fn node<T>(&mut self, kind: Kind, read: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        let mark = self.tree.mark();
        let result = read(self);
        self.tree.wrap(mark, kind);
        result
    }

    /// Reads a `|`, and then calls `read` for the rest of the stage.
    fn piped<T>(&mut self, read: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        self.node(Kind::Stage, |parser| parser.expect(Word::Pipe).and_then(|()| read(parser)))
    }

    /// Syntax error for the next token. `expected` names the tokens that may stand here; it is empty if there
    /// are more than four.
    fn syntax_error(&mut self, expected: &[&str]) -> Error {
        match self.peek().map(Token::name) {
            Ok(name) => syntax::unexpected(self.lexer.position(), &name, expected),
            Err(error) => error,
        }
    }

    /// Whether the next token is `word`.
    fn next_is(&mut self, word: Word) -> Result<bool> {
        Ok(self.peek()?.is(word))
    }

    /// Reads `word` if it is the next token.
    fn take(&mut self, word: Word) -> Result<bool> {
        let is_next = self.next_is(word)?;
        if is_next {
            self.next()?;
        }
        Ok(is_next)
    }

    fn expect(&mut self, word: Word) -> Result<()> {
        self.expect_among(word, &[word.text()])
    }

    /// Reads `word`. The error lists the tokens in `expected`.
    fn expect_among(&mut self, word: Word, expected: &[&str]) -> Result<()> {
        if self.take(word)? { Ok(()) } else { Err(self.syntax_error(expected)) }
    }

    fn expect_text(&mut self) -> Result<String> {
        match self.peek()? {
            Token::Text(_) => match self.next()? {
                Token::Text(text) => Ok(text),
                _ => Err(Error::bug("the next token changed")),
            },
            _ => Err(self.syntax_error(&["STRING"])),
        }
    }

    /// Reads a name. The error lists the tokens in `expected`.
    fn expect_name(&mut self, expected: &[&str]) -> Result<&'t str> {
        match *self.peek()? {
            Token::Identifier(name) => {
                self.next()?;
                self.has_unprintable_name |= name == "!";
                Ok(name)
            }
            _ => Err(self.syntax_error(expected)),
        }
    }

    fn expect_number(&mut self) -> Result<&'t str> {
        match *self.peek()? {
            Token::Number(number) => {
                self.next()?;
                Ok(number)
            }
            _ => Err(self.syntax_error(&["NUMBER"])),
        }
    }

    /// Reads `("…")` after `ip`.
    fn ip_pattern(&mut self) -> Result<String> {
        self.expect(Word::OpenParen)?;
        let pattern = self.expect_text()?;
        self.expect(Word::CloseParen)?;
        Ok(pattern)
    }

    /// Reads `(a, b)`, which may be empty.
    fn label_list(&mut self) -> Result<Vec<String>> {
        self.expect(Word::OpenParen)?;
        let mut labels = Vec::new();
        if self.take(Word::CloseParen)? {
            return Ok(labels);
        }
        labels.push(self.expect_name(&["IDENTIFIER", ")"])?.to_owned());
        while !self.take(Word::CloseParen)? {
            self.expect_among(Word::Comma, &[",", ")"])?;
            labels.push(self.expect_name(&["IDENTIFIER"])?.to_owned());
        }
        Ok(labels)
    }
}

/// Value of a number token, whose text may be invalid.
fn float(text: &str) -> Result<f64> {
    query_shared::go::parse_float(text).map_err(|reason| {
        parse_error(Position::NOWHERE, &format!("unable to parse literal as a float: {reason}"))
    })
}
