//! Finds the level of a JSON line: the first string value whose key is in `log_level_fields`. Nested objects
//! are searched in the order of the text. If there is no such string, a numeric level or a field with a
//! fallback name is used, but only in the outermost object. For example, `{"player":{"level":50}}` does not
//! get the level `error`.
//!
//! The parser is lenient, like Loki's. A syntax error after the level is ignored, and a syntax error before
//! the level ends the search.

use crate::lines::level::fields::{LevelFields, RankedLevel};
use model::log_level::{self, LogLevel};

/// Whether `line` begins with `{` and ends with `}`, apart from white space.
pub fn is_object(line: &[u8]) -> bool {
    let is_space = |byte: &u8| matches!(byte, b'\t'..=b'\r' | b' ');
    let first = line.iter().find(|byte| !is_space(byte));
    first == Some(&b'{') && line.iter().rev().find(|byte| !is_space(byte)) == Some(&b'}')
}

/// The level in the fields of `line`. Searches `depth_max` levels of nested objects; 0 means all.
pub fn find(line: &[u8], fields: &LevelFields, depth_max: usize) -> Option<LogLevel> {
    let depth_max = if depth_max == 0 { DEPTH_MAX } else { depth_max.min(DEPTH_MAX) };
    let mut search = Search { rest: line, fields, depth_max, other: None };
    match search.object(1) {
        Some(SearchResult::Level(value)) => LogLevel::of_value(value),
        _ => search.other.map(|other| other.level),
    }
}

/// Nested objects are searched at most this deep, whatever the settings say.
const DEPTH_MAX: usize = 128;

/// Result of searching one object.
enum SearchResult<'l> {
    Level(&'l [u8]),
    NoLevel,
}

struct Search<'l, 'f> {
    rest: &'l [u8],
    fields: &'f LevelFields,
    depth_max: usize,
    /// The best fallback level found so far. Finding one does not end the search.
    other: Option<RankedLevel>,
}

impl<'l> Search<'l, '_> {
    /// Searches the object at the current position; `None` when it is not valid JSON.
    fn object(&mut self, depth: usize) -> Option<SearchResult<'l>> {
        self.expect(b'{')?;
        if self.token()? == b'}' {
            return self.expect(b'}').map(|()| SearchResult::NoLevel);
        }
        loop {
            self.expect(b'"')?;
            let key = self.string_rest()?;
            self.expect(b':')?;
            match self.token()? {
                b'"' => {
                    self.expect(b'"')?;
                    let value = self.string_rest()?;
                    if self.fields.position(key).is_some() && !log_level::is_number(value) {
                        return Some(SearchResult::Level(value));
                    }
                    self.note(depth, key, value);
                }
                b'{' if depth < self.depth_max => {
                    if let level @ SearchResult::Level(_) = self.object(depth + 1)? {
                        return Some(level);
                    }
                }
                b'{' | b'[' => self.skip_container()?,
                _ => {
                    let value = self.scalar()?;
                    self.note(depth, key, value);
                }
            }
            match self.token()? {
                b',' => self.expect(b',')?,
                b'}' => return self.expect(b'}').map(|()| SearchResult::NoLevel),
                _ => return None,
            }
        }
    }

    /// Considers a field of the outermost object as the fallback level.
    fn note(&mut self, depth: usize, key: &[u8], value: &[u8]) {
        if depth == 1 {
            self.other = RankedLevel::better(self.other, self.fields.level(key, value));
        }
    }

    /// Skips white space and returns the next byte without consuming it.
    fn token(&mut self) -> Option<u8> {
        let start = self.rest.iter().position(|byte| !matches!(byte, b' ' | b'\n' | b'\r' | b'\t'))?;
        self.rest = &self.rest[start..];
        self.rest.first().copied()
    }

    fn expect(&mut self, byte: u8) -> Option<()> {
        (self.token()? == byte).then(|| self.rest = &self.rest[1..])
    }

    /// Reads a string after its opening quote. Returns its contents and consumes the closing quote.
    fn string_rest(&mut self) -> Option<&'l [u8]> {
        let text = self.rest;
        let mut at = 0;
        loop {
            at += memchr::memchr2(b'"', b'\\', text.get(at..)?)?;
            if text.get(at) == Some(&b'"') {
                self.rest = &text[at + 1..];
                return Some(&text[..at]);
            }
            at += 2;
        }
    }

    /// Skips an object or array by counting brackets outside strings.
    fn skip_container(&mut self) -> Option<()> {
        let mut depth = 0usize;
        loop {
            let at = self.rest.iter().position(|byte| matches!(byte, b'"' | b'{' | b'}' | b'[' | b']'))?;
            let byte = self.rest[at];
            self.rest = &self.rest[at + 1..];
            match byte {
                b'"' => drop(self.string_rest()?),
                b'{' | b'[' => depth += 1,
                _ => depth -= 1,
            }
            if depth == 0 {
                return Some(());
            }
        }
    }

    fn scalar(&mut self) -> Option<&'l [u8]> {
        let end = self
            .rest
            .iter()
            .position(|byte| matches!(byte, b',' | b'}' | b']' | b' ' | b'\n' | b'\t' | b'\r'))?;
        let (value, rest) = self.rest.split_at(end);
        self.rest = rest;
        (end > 0).then_some(value)
    }
}
