//! Recursive descent parser; operators are parsed by precedence. Types are checked at the same time.
//!
//! There are two grammars with operators: expressions over a single span, inside of braces ([`field`]), and pipelines,
//! aggregates and series outside of them ([`spans`]). Outside of braces, the kind of an expression is only known once
//! it is read. So operators check their operands afterwards.

mod field;
mod metrics;
mod spans;

use super::ast::{Expr, Field, Hint, Literal, MetricsExpr, Query};
use super::lexer::Lexer;
use super::token::{Token, Word};
use base::{Error, Result};
use model::go_regex::within_total;
use query_shared::join::JoinedQueries;
use query_shared::syntax;
use query_shared::syntax::concrete::{Kind, Node, Recorder};
use query_shared::syntax::{Nesting, Position, parse_error};

/// Longest accepted query in bytes.
const MAX_TEXT_BYTES: usize = 131_072;

/// Parses a query and checks its types. Also returns the queries that it joins.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] with the position.
pub fn parse(text: &str) -> Result<(Query, JoinedQueries)> {
    read(text, Recorder::default()).map(|(query, parser)| (query, parser.joined))
}

/// Parses a query into its concrete syntax tree.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a syntax error.
pub fn concrete_tree(text: &str) -> Result<Vec<Node>> {
    Ok(read(text, Recorder::enabled())?.1.tree.finish())
}

fn read(text: &str, tree: Recorder) -> Result<(Query, Parser<'_>)> {
    if text.len() > MAX_TEXT_BYTES {
        let message = format!("the query is longer than {MAX_TEXT_BYTES} bytes ({}): shorten it", text.len());
        return Err(parse_error(Position::NOWHERE, &message));
    }
    let mut parser = Parser {
        lexer: Lexer::new(text),
        ahead: None,
        nesting: Nesting::default(),
        joined: JoinedQueries::default(),
        tree,
    };
    let mut expr = within_total(|| parser.query_expr())?;
    let hints = parser.hints()?;
    if let (Expr::Metrics(expr), Some(hint)) =
        (&mut expr, hints.iter().find(|hint| hint.name == "extrapolate"))
    {
        let Literal::Bool(value) = hint.value else {
            return Err(parse_error(Position::NOWHERE, &format!("the hint {hint} must be true or false")));
        };
        set_extrapolate(expr, value);
    }
    match parser.peek()? {
        Token::End => Ok((Query { expr, hints }, parser)),
        _ => Err(parser.unexpected(&[])),
    }
}

/// Passes the hint on to each aggregate, so that it also holds where only the expression of a query is kept.
fn set_extrapolate(expr: &mut MetricsExpr, value: bool) {
    match expr {
        MetricsExpr::Aggregate(aggregate) => aggregate.extrapolate = Some(value),
        MetricsExpr::Number(_) => {}
        MetricsExpr::Binary(binary) => {
            set_extrapolate(&mut binary.left, value);
            set_extrapolate(&mut binary.right, value);
        }
        MetricsExpr::SecondStages(inner, _) => set_extrapolate(inner, value),
    }
}

struct Parser<'t> {
    lexer: Lexer<'t>,
    /// Next token, if it was already read.
    ahead: Option<Token<'t>>,
    nesting: Nesting,
    joined: JoinedQueries,
    tree: Recorder,
}

impl<'t> Parser<'t> {
    fn peek(&mut self) -> Result<&Token<'t>> {
        match &mut self.ahead {
            Some(token) => Ok(token),
            empty => Ok(empty.insert(self.lexer.next_token()?)),
        }
    }

    fn next(&mut self) -> Result<Token<'t>> {
        let token = match self.ahead.take() {
            Some(token) => token,
            None => self.lexer.next_token()?,
        };
        let (kind, value) = match &token {
            Token::Literal(Literal::Text(text)) => (Kind::String, Some(text)),
            Token::Field(_) => (Kind::Field, None),
            _ => (Kind::Token, None),
        };
        self.tree.token(kind, self.lexer.last_bytes(), || value.cloned());
        Ok(token)
    }

    /// Position of the next token.
    fn position(&mut self) -> Result<Position> {
        self.peek()?;
        Ok(self.lexer.position())
    }

    /// Syntax error for the next token. `expected` are the valid tokens; empty if there are too many.
    fn unexpected(&mut self, expected: &[&str]) -> Error {
        match self.peek().map(Token::name) {
            Ok(found) => syntax::unexpected(self.lexer.position(), &found, expected),
            Err(error) => error,
        }
    }

    /// Next token if it is a word, without consuming it.
    fn word(&mut self) -> Result<Option<Word>> {
        Ok(match self.peek()? {
            Token::Word(word) => Some(*word),
            _ => None,
        })
    }

    /// Consumes the next token if it is `word`.
    fn accept(&mut self, word: Word) -> Result<bool> {
        let seen = self.word()? == Some(word);
        if seen {
            self.next()?;
        }
        Ok(seen)
    }

    fn expect(&mut self, word: Word) -> Result<()> {
        if self.accept(word)? { Ok(()) } else { Err(self.unexpected(&[word.text()])) }
    }

    /// Consumes the `,` or `)` after an item of a list. Returns whether another item follows.
    fn has_next_item(&mut self) -> Result<bool> {
        if self.accept(Word::Comma)? {
            return Ok(true);
        }
        if self.accept(Word::CloseParen)? { Ok(false) } else { Err(self.unexpected(&[",", ")"])) }
    }

    fn expect_field(&mut self) -> Result<Field> {
        match self.peek()? {
            Token::Parent => Err(self.parent_error()),
            Token::Field(_) => match self.next()? {
                Token::Field(field) => Ok(field),
                _ => Err(Error::bug("the token ahead changed")),
            },
            _ => Err(self.unexpected(&["an attribute"])),
        }
    }

    /// Reads a list of at least one field: `(a, b)`.
    fn fields(&mut self) -> Result<Vec<Field>> {
        self.expect(Word::OpenParen)?;
        let mut fields = vec![self.expect_field()?];
        while self.has_next_item()? {
            fields.push(self.expect_field()?);
        }
        Ok(fields)
    }

    /// Reads an integer, a float or a duration, with its sign.
    fn expect_number(&mut self) -> Result<Literal> {
        let negative = self.accept(Word::Sub)?;
        match self.peek()? {
            Token::Literal(Literal::Int(_) | Literal::Float(_) | Literal::Duration(_)) => {}
            _ => return Err(self.unexpected(&["a number"])),
        }
        let at = self.lexer.position();
        match self.next()? {
            Token::Literal(number) if negative => {
                negated(&number).ok_or_else(|| parse_error(at, &format!("-{number} is out of range")))
            }
            Token::Literal(number) => Ok(number),
            _ => Err(Error::bug("the token ahead changed")),
        }
    }

    fn expect_integer(&mut self) -> Result<i64> {
        match *self.peek()? {
            Token::Literal(Literal::Int(value)) => {
                self.next()?;
                Ok(value)
            }
            _ => Err(self.unexpected(&["an integer"])),
        }
    }

    /// Reads optional hints: `with(a=1, b=true)`.
    fn hints(&mut self) -> Result<Vec<Hint>> {
        if !self.accept(Word::With)? {
            return Ok(Vec::new());
        }
        self.expect(Word::OpenParen)?;
        let mut hints = vec![self.hint()?];
        while self.has_next_item()? {
            hints.push(self.hint()?);
        }
        Ok(hints)
    }

    fn hint(&mut self) -> Result<Hint> {
        let name = match self.peek()? {
            Token::Other(name) if name.starts_with(|c: char| c == '_' || c.is_alphabetic()) => {
                (*name).to_owned()
            }
            _ => return Err(self.unexpected(&["a hint's name"])),
        };
        self.next()?;
        self.expect(Word::Equal)?;
        let value = match self.peek()? {
            Token::Literal(Literal::Bool(_) | Literal::Text(_)) => match self.next()? {
                Token::Literal(value) => value,
                _ => return Err(Error::bug("the token ahead changed")),
            },
            Token::Literal(Literal::Int(_) | Literal::Float(_) | Literal::Duration(_))
            | Token::Word(Word::Sub) => self.expect_number()?,
            _ => return Err(self.unexpected(&["a value"])),
        };
        Ok(Hint { name, value })
    }

    fn parent_error(&self) -> Error {
        let message = "values of a span's parent cannot be queried: use a structural operator, { parent's } \
             > { span's }";
        parse_error(self.lexer.position(), message)
    }
}

/// Returns the number with the opposite sign, or `None` if it is out of range.
pub fn negated(number: &Literal) -> Option<Literal> {
    Some(match number {
        Literal::Int(value) => Literal::Int(value.checked_neg()?),
        Literal::Float(value) => Literal::Float(-value),
        Literal::Duration(ns) => Literal::Duration(ns.checked_neg()?),
        _ => return None,
    })
}
