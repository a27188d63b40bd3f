//! Splits a query into tokens.
//!
//! The lexer has modes: between braces keywords are names, and between brackets there are durations. LogQL and TraceQL
//! use the scanner in [`query_shared::syntax`], which follows Go. PromQL differs from it: comments begin with `#`,
//! names may contain colons, and strings may have single quotes.

mod number;
mod text;

pub use text::unquoted;

use super::span::{Span, parse_error};
use super::token::{Token, TokenKind, Word};
use base::{Error, Result};

/// Lexer, which reads one token at a time.
#[derive(Clone, Debug)]
pub struct Lexer<'t> {
    text: &'t str,
    /// Position in `text`, in bytes.
    at: usize,
    /// First byte of the current token.
    start: usize,
    mode: LexerMode,
    open_parens: usize,
    /// Whether a `[` is open.
    in_brackets: bool,
    /// Position after the last `[`.
    bracket_end: usize,
    /// Whether there was a `:` after the last `[`.
    has_colon: bool,
}

/// Part of the query that the next token belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum LexerMode {
    /// Expression, or brackets after the first number.
    Expression,
    /// Matchers between braces.
    Braces,
    /// Brackets before the first number.
    Duration,
}

impl<'t> Lexer<'t> {
    /// Creates a lexer at the start of `text`.
    pub fn new(text: &'t str) -> Self {
        Self {
            text,
            at: 0,
            start: 0,
            mode: LexerMode::Expression,
            open_parens: 0,
            in_brackets: false,
            bracket_end: 0,
            has_colon: false,
        }
    }

    /// Reads the next token.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for invalid characters, with Prometheus's error message.
    pub fn next_token(&mut self) -> Result<Token<'t>> {
        self.skip_blank();
        self.start = self.at;
        match self.mode {
            LexerMode::Expression => self.expression_token(),
            LexerMode::Braces => self.matcher_token(),
            LexerMode::Duration => self.duration_token(),
        }
    }

    /// Skips `bytes` of the text that was not read yet.
    pub fn skip(&mut self, bytes: usize) {
        self.at += bytes;
    }

    /// Text that was not read yet.
    pub fn rest(&self) -> &'t str {
        &self.text[self.at..]
    }

    fn peek(&self) -> Option<char> {
        self.rest().chars().next()
    }

    fn second(&self) -> Option<char> {
        self.rest().chars().nth(1)
    }

    /// Skips white space and comments.
    fn skip_blank(&mut self) {
        loop {
            let rest = self.rest();
            self.at += rest.len() - rest.trim_start_matches(is_space).len();
            let rest = self.rest();
            if !rest.starts_with('#') || self.mode == LexerMode::Duration {
                return;
            }
            self.at += rest.find(['\r', '\n']).unwrap_or(rest.len());
        }
    }

    /// Creates an error at the current token.
    fn error(&self, message: &str) -> Error {
        parse_error(self.text, Span::new(self.start, self.text.len()), message)
    }

    /// Ends the current token after `bytes` more.
    fn token(&mut self, kind: TokenKind, bytes: usize) -> Token<'t> {
        self.at += bytes;
        Token { kind, text: &self.text[self.start..self.at], span: Span::new(self.start, self.at) }
    }

    fn word(&mut self, word: Word, bytes: usize) -> Result<Token<'t>> {
        Ok(self.token(TokenKind::Word(word), bytes))
    }

    fn expression_token(&mut self) -> Result<Token<'t>> {
        let Some(first) = self.peek() else { return self.end_token() };
        let second = self.second();
        match (first, second) {
            ('=', Some('=')) => self.word(Word::Equal, 2),
            ('=', Some('~')) => Err(self.error("unexpected character after '=': '~'")),
            ('!', Some('=')) => self.word(Word::NotEqual, 2),
            ('!', _) => Err(self.error(&format!("unexpected character after '!': {}", quoted_char(second)))),
            ('<', Some('=')) => self.word(Word::LessEqual, 2),
            ('<', Some('/')) => self.word(Word::TrimUpper, 2),
            ('>', Some('=')) => self.word(Word::GreaterEqual, 2),
            ('>', Some('/')) => self.word(Word::TrimLower, 2),
            ('.', Some('0'..='9')) | ('0'..='9', _) => self.number(),
            ('"' | '\'' | '`', _) => self.quoted(first),
            (':', _) if self.in_brackets => self.colon(),
            ('a'..='z' | 'A'..='Z' | '_', _) if self.in_brackets => {
                let message = format!("unexpected character: {}, expected ':'", quoted_char(Some(first)));
                self.duration_word(&message)
            }
            ('a'..='z' | 'A'..='Z' | '_' | ':', _) => Ok(self.name()),
            ('(', _) => self.open_paren(),
            (')', _) => self.close_paren(),
            ('{', _) => {
                self.mode = LexerMode::Braces;
                self.word(Word::OpenBrace, 1)
            }
            ('[', _) if self.in_brackets => Err(self.error("unexpected left bracket '['")),
            ('[', _) => {
                self.in_brackets = true;
                self.bracket_end = self.at + 1;
                self.has_colon = false;
                self.mode = LexerMode::Duration;
                self.word(Word::OpenBracket, 1)
            }
            (']', _) if !self.in_brackets => Err(self.error("unexpected right bracket ']'")),
            (']', _) => self.close_bracket(),
            _ => match sign(first) {
                Some(word) => self.word(word, 1),
                None => Err(self.error(&format!("unexpected character: {}", quoted_char(Some(first))))),
            },
        }
    }

    fn end_token(&mut self) -> Result<Token<'t>> {
        if self.open_parens > 0 {
            return Err(self.error("unclosed left parenthesis"));
        }
        if self.in_brackets {
            return Err(self.error("unclosed left bracket"));
        }
        Ok(self.token(TokenKind::End, 0))
    }

    fn matcher_token(&mut self) -> Result<Token<'t>> {
        let Some(first) = self.peek() else {
            return Err(self.error("unexpected end of input inside braces"));
        };
        let second = self.second();
        match (first, second) {
            ('a'..='z' | 'A'..='Z' | '_', _) => {
                let len = run_len(self.rest(), is_name_char);
                Ok(self.token(TokenKind::Identifier, len))
            }
            (',', _) => self.word(Word::Comma, 1),
            ('"' | '\'' | '`', _) => self.quoted(first),
            ('=', Some('~')) => self.word(Word::Matches, 2),
            ('=', _) => self.word(Word::Assign, 1),
            ('!', Some('~')) => self.word(Word::NotMatches, 2),
            ('!', Some('=')) => self.word(Word::NotEqual, 2),
            ('!', _) => {
                let second = quoted_char(second);
                Err(self.error(&format!("unexpected character after '!' inside braces: {second}")))
            }
            ('{', _) => Err(self.error("unexpected left brace '{'")),
            ('}', _) => {
                self.mode = LexerMode::Expression;
                self.word(Word::CloseBrace, 1)
            }
            _ => {
                let first = quoted_char(Some(first));
                Err(self.error(&format!("unexpected character inside braces: {first}")))
            }
        }
    }

    fn duration_token(&mut self) -> Result<Token<'t>> {
        let Some(first) = self.peek() else {
            return Err(self.error("unexpected end of input in duration expression"));
        };
        let message = format!("unexpected character in duration expression: {}", quoted_char(Some(first)));
        match (first, self.second()) {
            (']', _) => self.close_bracket(),
            (':', _) if !self.text[self.bracket_end..self.start].trim_matches(is_space).is_empty() => {
                self.colon()
            }
            (':', _) => {
                self.start += 1;
                Err(self.error("unexpected colon before duration in duration expression"))
            }
            ('(', _) => self.open_paren(),
            (')', _) => self.close_paren(),
            ('.', Some('0'..='9')) | ('0'..='9', _) => {
                self.mode = LexerMode::Expression;
                self.number()
            }
            ('+' | '-' | '*' | '/' | '%' | '^' | ',', _) => match sign(first) {
                Some(word) => self.word(word, 1),
                None => Err(self.error(&message)),
            },
            _ => self.duration_word(&message),
        }
    }

    fn open_paren(&mut self) -> Result<Token<'t>> {
        self.open_parens += 1;
        self.word(Word::OpenParen, 1)
    }

    fn close_paren(&mut self) -> Result<Token<'t>> {
        let Some(left) = self.open_parens.checked_sub(1) else {
            // Prometheus reports the position after the parenthesis.
            self.start += 1;
            return Err(self.error("unexpected right parenthesis ')'"));
        };
        self.open_parens = left;
        self.word(Word::CloseParen, 1)
    }

    fn close_bracket(&mut self) -> Result<Token<'t>> {
        self.in_brackets = false;
        self.mode = LexerMode::Expression;
        self.word(Word::CloseBracket, 1)
    }

    fn colon(&mut self) -> Result<Token<'t>> {
        if self.has_colon {
            return Err(self.error("unexpected colon ':'"));
        }
        self.has_colon = true;
        self.word(Word::Colon, 1)
    }

    /// Reads a keyword between brackets. Other words are an error with `message`.
    fn duration_word(&mut self, message: &str) -> Result<Token<'t>> {
        let len = run_len(self.rest(), |c| c == '_' || c.is_ascii_alphabetic());
        let word = match self.rest()[..len].to_ascii_lowercase().as_str() {
            "step" => Word::Step,
            "range" => Word::Range,
            "min_of" => Word::MinOf,
            "max_of" => Word::MaxOf,
            _ => return Err(self.error(message)),
        };
        self.word(word, len)
    }

    /// Reads a name or a keyword.
    fn name(&mut self) -> Token<'t> {
        let len = run_len(self.rest(), |c| c == ':' || is_name_char(c));
        let (name, behind) = self.rest().split_at(len);
        let lower = name.to_ascii_lowercase();
        let called = || behind.trim_start_matches(is_space).starts_with('(');
        let kind = match Word::from_text(&lower).filter(|_| !name.contains(':')) {
            // These keywords are newer than many metrics with such names, so they are keywords only before a
            // parenthesis.
            Some(Word::Fill | Word::FillLeft | Word::FillRight) if !called() => TokenKind::Identifier,
            Some(word) => TokenKind::Word(word),
            None if lower == "inf" || lower == "nan" => TokenKind::Number,
            None if name.contains(':') => TokenKind::MetricIdentifier,
            None => TokenKind::Identifier,
        };
        self.token(kind, len)
    }

    fn number(&mut self) -> Result<Token<'t>> {
        let (kind, len) = number::scan(self.rest());
        match kind {
            Some(kind) => Ok(self.token(kind, len)),
            None => {
                let read = query_shared::go::quote(&self.rest()[..len]);
                Err(self.error(&format!("bad number or duration syntax: {read}")))
            }
        }
    }

    fn quoted(&mut self, quote: char) -> Result<Token<'t>> {
        let len = text::scan(self.rest(), quote).map_err(|error| self.error(error.message()))?;
        Ok(self.token(TokenKind::String, len))
    }
}

/// Returns the operator or punctuation that consists of the single character `c`.
fn sign(c: char) -> Option<Word> {
    Some(match c {
        ',' => Word::Comma,
        '+' => Word::Add,
        '-' => Word::Sub,
        '*' => Word::Mul,
        '/' => Word::Div,
        '%' => Word::Mod,
        '^' => Word::Pow,
        '=' => Word::Assign,
        '<' => Word::Less,
        '>' => Word::Greater,
        '@' => Word::At,
        _ => return None,
    })
}

fn is_space(c: char) -> bool {
    matches!(c, ' ' | '\t' | '\n' | '\r')
}

fn is_name_char(c: char) -> bool {
    c == '_' || c.is_ascii_alphanumeric()
}

/// Length in bytes of the longest prefix in which `predicate` accepts every character.
fn run_len(text: &str, predicate: impl Fn(char) -> bool) -> usize {
    text.find(|c: char| !predicate(c)).unwrap_or(text.len())
}

/// Formats `c` as `%q` in Go. The end of the text is formatted as U+FFFD, as in Prometheus.
fn quoted_char(c: Option<char>) -> String {
    match c.unwrap_or(char::REPLACEMENT_CHARACTER) {
        '\'' => r"'\''".to_owned(),
        '"' => "'\"'".to_owned(),
        c => {
            let quoted = query_shared::go::quote(c.encode_utf8(&mut [0; 4]));
            format!("'{}'", quoted.trim_matches('"'))
        }
    }
}

#[cfg(test)]
mod tests;
