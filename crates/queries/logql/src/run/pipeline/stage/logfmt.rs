//! `| logfmt`: `key=value` pairs become labels.

use super::json_scan::{EscapeRules, string_end, unescape_with};
use super::sanitize::{sanitize_name, sanitize_value};
use crate::run::pipeline::row::{ParserAction, Row};
use std::borrow::Cow;

/// Value of `__error__` for lines with invalid pairs.
const LOGFMT_ERROR: &str = "LogfmtParserErr";

/// Flags of the stage.
#[derive(Clone, Copy, Debug)]
pub struct Flags {
    /// Whether an invalid pair stops parsing and sets an error on the line. Otherwise the pair is skipped.
    pub strict: bool,
    /// Keys without a value become labels too.
    pub keep_empty: bool,
}

/// Extracts labels from the pairs in `text`. Returns whether the line passes. `buffers` is scratch space for
/// the sanitised name and for the name with the `_extracted` suffix.
pub fn parse(text: &str, flags: Flags, row: &mut Row<'_>, buffers: [&mut String; 2]) -> bool {
    let [name_buffer, suffixed] = buffers;
    if row.hints.is_complete(row) {
        return true;
    }
    let mut pairs = Pairs::new(text);
    while let Some(pair) = pairs.next_pair(flags) {
        if pair.value.is_empty() && !flags.keep_empty {
            continue;
        }
        let name = sanitize_name(pair.key, name_buffer);
        let Some(name) = row.label_for_field(name, suffixed) else { continue };
        match row.set_parsed(name, &sanitize_value(&pair.value)) {
            ParserAction::Continue => {}
            ParserAction::Finish => break,
            ParserAction::Drop => return false,
        }
    }
    finish(&pairs, flags, row)
}

/// Records the error of a strict parser, if there was one. Returns whether the line passes.
pub fn finish(pairs: &Pairs<'_>, flags: Flags, row: &mut Row<'_>) -> bool {
    match (&pairs.error, flags.strict) {
        (Some(error), true) => row.set_parser_error(LOGFMT_ERROR, &error.to_string()),
        _ => true,
    }
}

/// A key with its value, which is empty if there is no `=`.
pub struct Pair<'t> {
    pub key: &'t str,
    pub value: Cow<'t, str>,
}

/// Error of an invalid pair, with the message that clients of Loki know.
#[derive(Clone, Debug, thiserror::Error)]
#[error("logfmt syntax error at pos {position} : {reason}")]
pub struct LogfmtError {
    /// Position in the text in bytes, from 1.
    position: usize,
    reason: Cow<'static, str>,
}

/// Reader of the pairs in a line.
pub struct Pairs<'t> {
    text: &'t str,
    position: usize,
    /// Error of the last invalid pair.
    error: Option<LogfmtError>,
}

impl<'t> Pairs<'t> {
    pub fn new(text: &'t str) -> Self {
        Self { text, position: 0, error: None }
    }

    /// The next valid pair. In strict mode an invalid pair ends the reading.
    pub fn next_pair(&mut self, flags: Flags) -> Option<Pair<'t>> {
        loop {
            let bytes = self.text.as_bytes();
            self.position += bytes.get(self.position..)?.iter().position(|c| *c > b' ')?;
            match self.pair() {
                Ok(pair) => return Some(pair),
                Err(reason) => {
                    self.error = Some(LogfmtError { position: self.position + 1, reason });
                    if flags.strict {
                        return None;
                    }
                    self.position = self.find(self.position, |c| c <= b' ');
                }
            }
        }
    }

    /// Position of the first byte at or after `from` that `matches`, or the end of the text.
    fn find(&self, from: usize, matches: impl Fn(u8) -> bool) -> usize {
        let rest = self.text.as_bytes().get(from..).unwrap_or(&[]);
        rest.iter().position(|c| matches(*c)).map_or(self.text.len(), |at| from + at)
    }

    fn slice(&self, from: usize, to: usize) -> &'t str {
        self.text.get(from..to).unwrap_or("")
    }

    /// Reads the pair that starts at the current position.
    fn pair(&mut self) -> Result<Pair<'t>, Cow<'static, str>> {
        let start = self.position;
        self.position = self.find(start, |c| c <= b' ' || c == b'=' || c == b'"');
        let key = self.slice(start, self.position);
        match self.text.as_bytes().get(self.position) {
            Some(b'"') => return Err(unexpected_char('"')),
            Some(b'=') if key.is_empty() => return Err(unexpected_char('=')),
            _ => {}
        }
        if key.contains(char::REPLACEMENT_CHARACTER) {
            return Err("invalid key".into());
        }
        if self.text.as_bytes().get(self.position) != Some(&b'=') {
            return Ok(Pair { key, value: "".into() });
        }
        self.position += 1;
        if self.text.as_bytes().get(self.position) == Some(&b'"') {
            return Ok(Pair { key, value: self.quoted_value()? });
        }
        let start = self.position;
        self.position = self.find(start, |c| c <= b' ' || c == b'=' || c == b'"');
        match self.text.as_bytes().get(self.position) {
            Some(c @ (b'=' | b'"')) => Err(unexpected_char(char::from(*c))),
            _ => Ok(Pair { key, value: self.slice(start, self.position).into() }),
        }
    }

    /// Reads a value whose opening quote is at the current position.
    fn quoted_value(&mut self) -> Result<Cow<'t, str>, Cow<'static, str>> {
        let start = self.position;
        let Some((end, has_escapes)) = string_end(self.text, start + 1) else {
            self.position = self.text.len();
            return Err("unterminated quoted value".into());
        };
        self.position = end;
        if !has_escapes {
            return Ok(self.slice(start + 1, end - 1).into());
        }
        // Control characters stand for themselves, as in a value without escapes.
        unescape_with(self.slice(start + 1, end - 1), EscapeRules::Go).ok_or("invalid quoted value".into())
    }
}

fn unexpected_char(c: char) -> Cow<'static, str> {
    format!("unexpected '{c}'").into()
}
