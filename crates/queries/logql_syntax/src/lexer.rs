//! Lexer: from the text of a query to tokens.
//!
//! The name of a function is a function only before a parenthesis or a grouping, so a label may be called
//! `rate`. Characters that begin no other token become a [`Token::Identifier`], which the parser rejects if
//! it is in the wrong place.

use super::token::{Flag, Token, Word};
use base::{Error, Result};
use query_shared::go;
use query_shared::syntax::scanner::{Lexeme, Scanner};
use query_shared::syntax::{Position, byte_size, duration, parse_error};

/// The letters of the units of sizes.
pub const SIZE_LETTERS: &str = "BikKMGTP";

/// Reader of tokens.
#[derive(Clone, Debug)]
pub struct Lexer<'t> {
    scanner: Scanner<'t>,
    /// Start of the last token.
    position: Position,
    /// Whether the last token was `)`. Every expression that a subquery can aggregate ends with one.
    follows_parenthesis: bool,
    /// The first size so far that rounding has changed.
    pub rounded_size: Option<RoundedSize>,
}

/// A size in bytes: the value written in the query, and the rounded value that filters use.
#[derive(Clone, Copy, Debug)]
pub struct RoundedSize {
    pub written: u64,
    pub used: u64,
}

impl<'t> Lexer<'t> {
    /// A lexer at the start of `text`.
    pub fn new(text: &'t str) -> Self {
        Self {
            scanner: Scanner::new(text),
            position: Position::NOWHERE,
            follows_parenthesis: false,
            rounded_size: None,
        }
    }

    /// Start of the last token. As in Loki, the line number is 0 if the token is longer than one scanner lexeme.
    pub fn position(&self) -> Position {
        self.position
    }

    /// Reads the next token.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for an invalid token.
    pub fn next_token(&mut self) -> Result<Token<'t>> {
        let token = self.read_token()?;
        self.follows_parenthesis = matches!(token, Token::Word(Word::CloseParen));
        Ok(token)
    }

    fn read_token(&mut self) -> Result<Token<'t>> {
        loop {
            let lexeme = self.scanner.next_lexeme()?;
            self.position = self.scanner.start();
            return Ok(match lexeme {
                Lexeme::End => Token::End,
                Lexeme::Text(literal) => self.text(literal)?,
                Lexeme::Number(number) => self.number(number)?,
                Lexeme::Identifier(name) => self.name(name),
                Lexeme::Other("#") => {
                    let rest = self.scanner.rest();
                    self.scanner.skip(rest.find('\n').unwrap_or(rest.len()));
                    continue;
                }
                Lexeme::Other("[") => self.range()?,
                Lexeme::Other("-") => self.dash(),
                Lexeme::Other(sign) => self.sign(sign),
            });
        }
    }

    /// The bytes of the last token.
    pub fn last_bytes(&self) -> std::ops::Range<usize> {
        self.scanner.last_bytes()
    }

    /// Text that was not read yet.
    pub fn rest(&self) -> &'t str {
        self.scanner.rest()
    }

    /// Adds the next `bytes` of the text to the token.
    pub fn skip(&mut self, bytes: usize) {
        self.scanner.skip(bytes);
        self.position = self.position.without_line();
    }

    fn text(&mut self, literal: &str) -> Result<Token<'t>> {
        // The scanner does not check whether the number of an escape fits a byte or a character.
        let text = go::unquote(literal).ok_or_else(|| parse_error(self.position, "invalid syntax"))?;
        Ok(Token::Text(text))
    }

    /// Reads a number, a duration or a byte size.
    fn number(&mut self, number: &'t str) -> Result<Token<'t>> {
        let rest = self.scanner.rest();
        let len = prefix_len(rest, is_duration_char);
        if let Some(ns) = (len > 0).then(|| duration_ns(&format!("{number}{}", &rest[..len]))).flatten() {
            self.skip(len);
            return Ok(Token::Duration(ns));
        }
        let len = prefix_len(rest, |c| c.is_numeric() || c == '.' || SIZE_LETTERS.contains(c));
        match (len > 0).then(|| rounded_bytes(&format!("{number}{}", &rest[..len]))).flatten() {
            None => Ok(Token::Number(number)),
            // Loki prints it as `0B`, and its scanner then expects a binary number.
            Some(RoundedSize { used: 0, .. }) => {
                Err(parse_error(self.position, "decimal literal has no digits"))
            }
            Some(size) => {
                self.skip(len);
                let is_changed = size.written != size.used;
                self.rounded_size = self.rounded_size.or(is_changed.then_some(size));
                Ok(Token::Bytes(size.used))
            }
        }
    }

    /// Reads a flag, a negative duration or a minus sign.
    fn dash(&mut self) -> Token<'t> {
        let rest = self.scanner.rest();
        if let Some(name) = rest.strip_prefix('-') {
            let len = prefix_len(name, |c| c == '-' || c.is_alphabetic());
            let flag = match &name[..len] {
                "strict" => Some(Flag::Strict),
                "keep-empty" => Some(Flag::KeepEmpty),
                _ => None,
            };
            if let Some(flag) = flag {
                self.skip(1 + len);
                return Token::Flag(flag);
            }
        }
        let len = prefix_len(rest, is_duration_char);
        if let Some(ns) = (len > 0).then(|| duration_ns(&format!("-{}", &rest[..len]))).flatten() {
            self.skip(len);
            return Token::Duration(ns);
        }
        Token::Word(Word::Sub)
    }

    /// Reads the rest of `[5m]` after its opening bracket.
    fn range(&mut self) -> Result<Token<'t>> {
        let rest = self.scanner.rest();
        let end = rest.find(']');
        self.skip(end.map_or(rest.len(), |end| end + 1));
        let end = end.ok_or_else(|| parse_error(self.position, "missing closing ']' in duration"))?;
        if let Some((range, step)) = rest[..end].split_once(':').filter(|_| self.follows_parenthesis) {
            return subquery_range(range, step)
                .map_err(|reason| parse_error(self.position, reason.message()));
        }
        let range_ns =
            duration::parse(&rest[..end]).map_err(|reason| parse_error(self.position, reason.message()))?;
        Ok(Token::Range(range_ns))
    }

    fn name(&mut self, name: &'t str) -> Token<'t> {
        let lower = name.to_lowercase();
        let called = is_called(self.scanner.rest());
        let function = called.then(|| Token::function(&lower)).flatten();
        function.or_else(|| Word::from_text(&lower).map(Token::Word)).unwrap_or(Token::Identifier(name))
    }

    /// Reads an operator or punctuation mark. A two-character operator such as `|=` takes precedence over its
    /// first character.
    fn sign(&mut self, sign: &'t str) -> Token<'t> {
        if let Some(next) = self.scanner.rest().chars().next() {
            let both = Word::from_text(&format!("{sign}{next}"));
            if let Some(word) = both {
                self.skip(next.len_utf8());
                return Token::Word(word);
            }
        }
        Word::from_text(sign).map_or(Token::Identifier(sign), Token::Word)
    }
}

/// Parses the range and step of `[1h:1m]`. A missing step is one minute, which is Prometheus's default.
fn subquery_range(range: &str, step: &str) -> Result<Token<'static>> {
    let step = if step.is_empty() { "1m" } else { step };
    match (duration::parse(range)?, duration::parse(step)?) {
        (range_ns @ 1.., step_ns @ 1..) => Ok(Token::SubqueryRange { range_ns, step_ns }),
        _ => Err(Error::invalid(format!(
            "range and step of the subquery [{range}:{step}] must be longer than 0"
        ))),
    }
}

/// Length in bytes of the longest prefix in which `matches` accepts every character.
fn prefix_len(text: &str, matches: impl Fn(char) -> bool) -> usize {
    text.find(|c: char| !matches(c)).unwrap_or(text.len())
}

fn is_duration_char(c: char) -> bool {
    c.is_numeric() || "nuµmshdwy.".contains(c)
}

/// Whether the text after a name makes it a function: `(`, `by (` or `without (`.
fn is_called(rest: &str) -> bool {
    let rest = rest.trim_start();
    let grouping = |word: &str| {
        let head = rest.get(..word.len())?;
        head.eq_ignore_ascii_case(word).then(|| rest[word.len()..].trim_start().starts_with('('))
    };
    rest.starts_with('(') || grouping("by").or_else(|| grouping("without")).unwrap_or(false)
}

/// Parses a duration in Prometheus' form or in Go's.
fn duration_ns(text: &str) -> Option<i64> {
    duration::parse(text).or_else(|_| go::parse_duration_ns(text)).ok()
}

/// Parses a byte size with the precision that it has in Loki. Loki's query frontend reprints queries for the queriers and rounds sizes to
/// two digits, so `1KiB` becomes 1000 bytes.
fn rounded_bytes(text: &str) -> Option<RoundedSize> {
    let written = go::parse_size(text).ok()?;
    Some(RoundedSize { written, used: go::parse_size(&byte_size::write(written)).ok()? })
}

#[cfg(test)]
mod tests;
