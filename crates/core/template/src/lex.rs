//! Lexer of templates. Token kinds and error texts match the Go package `text/template/parse`.

use base::{Error, Result};
use std::fmt;

/// Kind of a token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// Error. The text of the token is the message.
    Error,
    Bool,
    /// Other printable character, such as a comma.
    Char,
    CharConstant,
    Complex,
    Assign,
    Declare,
    End,
    Field,
    Identifier,
    LeftDelim,
    LeftParen,
    Number,
    Pipe,
    RawString,
    RightDelim,
    RightParen,
    Space,
    String,
    Text,
    Variable,
    Keyword(Keyword),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Keyword {
    Block,
    Break,
    Continue,
    Define,
    /// Dot that is not part of a field. Go treats it as a keyword.
    Dot,
    Else,
    End,
    If,
    Nil,
    Range,
    Template,
    With,
}

impl Keyword {
    fn from_text(word: &str) -> Option<Self> {
        Some(match word {
            "." => Self::Dot,
            "block" => Self::Block,
            "break" => Self::Break,
            "continue" => Self::Continue,
            "define" => Self::Define,
            "else" => Self::Else,
            "end" => Self::End,
            "if" => Self::If,
            "nil" => Self::Nil,
            "range" => Self::Range,
            "template" => Self::Template,
            "with" => Self::With,
            _ => return None,
        })
    }
}

/// Token of a template.
#[derive(Clone, Debug)]
pub(super) struct Token {
    pub(super) kind: Kind,
    /// Start in bytes.
    pub(super) pos: usize,
    /// Line of the start, from 1.
    pub(super) line: usize,
    pub(super) text: String,
}

/// Text of a token in errors.
impl fmt::Display for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.kind {
            Kind::End => f.write_str("EOF"),
            Kind::Error => f.write_str(&self.text),
            Kind::Keyword(_) => write!(f, "<{}>", self.text),
            _ if self.text.len() > 10 => {
                let short: String = self.text.chars().take(10).collect();
                write!(f, "{}...", crate::go::quote(&short))
            }
            _ => f.write_str(&crate::go::quote(&self.text)),
        }
    }
}

const LEFT: &str = "{{";
const RIGHT: &str = "}}";

/// Returns all tokens of a template. The last one is [`Kind::End`] or [`Kind::Error`].
pub(super) fn tokens(input: &str) -> Vec<Token> {
    let mut lexer =
        Lexer { input, start: 0, pos: 0, line: 1, start_line: 1, paren_depth: 0, tokens: Vec::new() };
    let mut is_in_action = false;
    loop {
        let state = if is_in_action { lexer.action() } else { lexer.text() };
        match state {
            Ok(State::Action) => is_in_action = true,
            Ok(State::Text) => is_in_action = false,
            Ok(State::End) => return lexer.tokens,
            Err(error) => {
                let pos = lexer.start;
                let line = lexer.start_line;
                lexer.tokens.push(Token { kind: Kind::Error, pos, line, text: error.to_string() });
                return lexer.tokens;
            }
        }
    }
}

/// State of the lexer after a token.
enum State {
    Action,
    Text,
    End,
}

struct Lexer<'a> {
    input: &'a str,
    /// Start of the current token.
    start: usize,
    pos: usize,
    line: usize,
    start_line: usize,
    paren_depth: usize,
    tokens: Vec<Token>,
}

fn is_space(c: char) -> bool {
    matches!(c, ' ' | '\t' | '\r' | '\n')
}

fn is_alphanumeric(c: char) -> bool {
    c == '_' || c.is_alphanumeric()
}

/// Whether a trim marker follows the left delimiter: `{{- `.
fn has_left_trim_marker(text: &str) -> bool {
    text.strip_prefix('-').is_some_and(|rest| rest.starts_with(is_space))
}

/// Whether a trim marker is before the right delimiter: ` -}}`.
fn has_right_trim_marker(text: &str) -> bool {
    text.starts_with(is_space) && text[1..].starts_with('-')
}

impl Lexer<'_> {
    fn rest(&self) -> &str {
        &self.input[self.pos..]
    }

    fn peek(&self) -> Option<char> {
        self.rest().chars().next()
    }

    fn next(&mut self) -> Option<char> {
        let c = self.peek()?;
        self.pos += c.len_utf8();
        self.line += usize::from(c == '\n');
        Some(c)
    }

    fn accept(&mut self, valid: &str) -> bool {
        let accepted = self.peek().is_some_and(|c| valid.contains(c));
        if accepted {
            self.next();
        }
        accepted
    }

    fn accept_run(&mut self, predicate: impl Fn(char) -> bool) {
        while self.peek().is_some_and(&predicate) {
            self.next();
        }
    }

    fn emit(&mut self, kind: Kind) {
        let text = self.input[self.start..self.pos].to_owned();
        self.tokens.push(Token { kind, pos: self.start, line: self.start_line, text });
        self.discard();
    }

    /// Drops the text since the last token.
    fn discard(&mut self) {
        self.start = self.pos;
        self.start_line = self.line;
    }

    fn skip(&mut self, bytes: usize) {
        self.line += self.rest()[..bytes].matches('\n').count();
        self.pos += bytes;
    }

    /// Reads text up to a left delimiter, and the delimiter.
    fn text(&mut self) -> Result<State> {
        let Some(delimiter_at) = self.rest().find(LEFT) else {
            self.skip(self.rest().len());
            if self.pos > self.start {
                self.emit(Kind::Text);
            }
            self.emit(Kind::End);
            return Ok(State::End);
        };
        let text = &self.rest()[..delimiter_at];
        let trims = has_left_trim_marker(&self.rest()[delimiter_at + LEFT.len()..]);
        let text_len = if trims { text.trim_end_matches(is_space).len() } else { delimiter_at };
        self.skip(text_len);
        if text_len > 0 {
            self.emit(Kind::Text);
        }
        self.skip(delimiter_at - text_len);
        self.discard();
        self.left_delim()
    }

    fn left_delim(&mut self) -> Result<State> {
        self.skip(LEFT.len());
        // A trim marker has two bytes: the dash and one white space character.
        let marker = if has_left_trim_marker(self.rest()) { 2 } else { 0 };
        if self.rest()[marker..].starts_with("/*") {
            self.skip(marker);
            self.discard();
            return self.comment();
        }
        self.emit(Kind::LeftDelim);
        self.skip(marker);
        self.discard();
        self.paren_depth = 0;
        Ok(State::Action)
    }

    fn comment(&mut self) -> Result<State> {
        let Some(end) = self.rest().find("*/") else { return Err(Error::invalid("unclosed comment")) };
        self.skip(end + 2);
        let Some(trims) = self.at_right_delim() else {
            return Err(Error::invalid("comment ends before closing delimiter"));
        };
        self.skip(if trims { 2 } else { 0 } + RIGHT.len());
        if trims {
            self.accept_run(is_space);
        }
        self.discard();
        Ok(State::Text)
    }

    /// Whether a right delimiter follows. If so, returns whether it has a trim marker.
    fn at_right_delim(&self) -> Option<bool> {
        if has_right_trim_marker(self.rest()) && self.rest()[2..].starts_with(RIGHT) {
            return Some(true);
        }
        self.rest().starts_with(RIGHT).then_some(false)
    }

    /// Reads a right delimiter. With a trim marker, the white space after it is dropped.
    fn right_delim(&mut self, trims: bool) {
        if trims {
            self.skip(2);
            self.discard();
        }
        self.skip(RIGHT.len());
        self.emit(Kind::RightDelim);
        if trims {
            self.accept_run(is_space);
            self.discard();
        }
    }

    fn action(&mut self) -> Result<State> {
        if let Some(trims) = self.at_right_delim() {
            if self.paren_depth > 0 {
                return Err(Error::invalid("unclosed left paren"));
            }
            self.right_delim(trims);
            return Ok(State::Text);
        }
        let Some(c) = self.next() else { return Err(Error::invalid("unclosed action")) };
        match c {
            c if is_space(c) => self.space(),
            '=' => self.emit(Kind::Assign),
            ':' => {
                if self.next() != Some('=') {
                    return Err(Error::invalid("expected :="));
                }
                self.emit(Kind::Declare);
            }
            '|' => self.emit(Kind::Pipe),
            '"' => self.quoted('"', Kind::String, "unterminated quoted string")?,
            '\'' => self.quoted('\'', Kind::CharConstant, "unterminated character constant")?,
            '`' => self.raw_string()?,
            '$' => self.field_or_variable(Kind::Variable)?,
            '.' if !self.peek().is_some_and(|c| c.is_ascii_digit()) => self.field_or_variable(Kind::Field)?,
            '.' | '+' | '-' | '0'..='9' => {
                self.pos = self.start;
                self.number()?;
            }
            c if is_alphanumeric(c) => self.identifier()?,
            '(' => {
                self.emit(Kind::LeftParen);
                self.paren_depth += 1;
            }
            ')' => {
                let depth = self.paren_depth.checked_sub(1);
                self.paren_depth = depth.ok_or_else(|| Error::invalid("unexpected right paren"))?;
                self.emit(Kind::RightParen);
            }
            ' '..='~' => self.emit(Kind::Char),
            c => return Err(Error::invalid(format!("unrecognized character in action: {}", unicode(c)))),
        }
        Ok(State::Action)
    }

    /// Reads white space. The last character before a trim marker belongs to the delimiter.
    fn space(&mut self) {
        self.accept_run(is_space);
        let last = self.pos - 1;
        let before = &self.input[last..];
        if has_right_trim_marker(before) && before[2..].starts_with(RIGHT) {
            self.line -= usize::from(before.starts_with('\n'));
            self.pos = last;
            if self.pos == self.start {
                return;
            }
        }
        self.emit(Kind::Space);
    }

    fn quoted(&mut self, quote: char, kind: Kind, unterminated: &str) -> Result<()> {
        loop {
            match self.next() {
                Some('\\') if !matches!(self.peek(), None | Some('\n')) => {
                    self.next();
                }
                None | Some('\n' | '\\') => return Err(Error::invalid(unterminated)),
                Some(c) if c == quote => break,
                Some(_) => {}
            }
        }
        self.emit(kind);
        Ok(())
    }

    fn raw_string(&mut self) -> Result<()> {
        self.accept_run(|c| c != '`');
        if self.next().is_none() {
            return Err(Error::invalid("unterminated raw quoted string"));
        }
        self.emit(Kind::RawString);
        Ok(())
    }

    fn field_or_variable(&mut self, kind: Kind) -> Result<()> {
        if self.at_terminator() {
            self.emit(if kind == Kind::Variable { kind } else { Kind::Keyword(Keyword::Dot) });
            return Ok(());
        }
        self.accept_run(is_alphanumeric);
        self.expect_terminator()?;
        self.emit(kind);
        Ok(())
    }

    fn identifier(&mut self) -> Result<()> {
        self.accept_run(is_alphanumeric);
        self.expect_terminator()?;
        let word = &self.input[self.start..self.pos];
        let kind = match (word, Keyword::from_text(word)) {
            ("true" | "false", _) => Kind::Bool,
            (_, Some(keyword)) => Kind::Keyword(keyword),
            (_, None) => Kind::Identifier,
        };
        self.emit(kind);
        Ok(())
    }

    fn at_terminator(&self) -> bool {
        let Some(c) = self.peek() else { return true };
        is_space(c) || matches!(c, '.' | ',' | '|' | ':' | ')' | '(') || self.rest().starts_with(RIGHT)
    }

    fn expect_terminator(&mut self) -> Result<()> {
        match self.peek() {
            Some(c) if !self.at_terminator() => Err(Error::invalid(format!("bad character {}", unicode(c)))),
            _ => Ok(()),
        }
    }

    fn number(&mut self) -> Result<()> {
        let bad = |lexer: &Self| {
            Error::invalid(format!(
                "bad number syntax: {}",
                crate::go::quote(&lexer.input[lexer.start..lexer.pos])
            ))
        };
        if !self.scan_number() {
            return Err(bad(self));
        }
        // A sign directly after a number starts the imaginary part of a complex number, as in `1+2i`.
        if !matches!(self.peek(), Some('+' | '-')) {
            self.emit(Kind::Number);
            return Ok(());
        }
        if !self.scan_number() || !self.input[..self.pos].ends_with('i') {
            return Err(bad(self));
        }
        self.emit(Kind::Complex);
        Ok(())
    }

    fn scan_number(&mut self) -> bool {
        self.accept("+-");
        let mut radix = 10;
        if self.accept("0") {
            radix = match () {
                () if self.accept("xX") => 16,
                () if self.accept("oO") => 8,
                () if self.accept("bB") => 2,
                () => 10,
            };
        }
        let digit = |c: char| c == '_' || c.is_digit(radix);
        self.accept_run(digit);
        if self.accept(".") {
            self.accept_run(digit);
        }
        if (radix == 10 && self.accept("eE")) || (radix == 16 && self.accept("pP")) {
            self.accept("+-");
            self.accept_run(|c| c == '_' || c.is_ascii_digit());
        }
        self.accept("i");
        if self.peek().is_some_and(is_alphanumeric) {
            self.next();
            return false;
        }
        true
    }
}

/// Formats a character as `%#U` does.
fn unicode(c: char) -> String {
    if c.is_control() {
        return format!("U+{:04X}", u32::from(c));
    }
    format!("U+{:04X} '{c}'", u32::from(c))
}
