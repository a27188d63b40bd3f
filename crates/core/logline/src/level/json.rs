//! Finds the level of a JSON line. The first of these counts:
//!
//! 1. In the outermost object, the first level word under a name of `log_level_fields`. It ends the search.
//! 2. There too, a number, or a word under another usual name. `{"player":{"level":50}}` is no error.
//! 3. In nested objects, the first level word under a name of `log_level_fields`.
//! 4. The status of a request.
//!
//! The parser is lenient: a syntax error ends the search, and all that was found before it counts.

use super::names::{LevelFields, RankedLevel};
use crate::request::roles::RequestSigns;
use crate::value::split_string;
use model::colours;
use model::log_level::LogLevel;

/// Nested objects are searched at most this deep, whatever the settings say.
const DEPTH_MAX: usize = 128;
/// The keys under which Docker and Promtail's stage `pack` wrap a whole line.
const WRAPPERS: [&[u8]; 2] = [b"log", b"_entry"];
/// Loguru writes its level as an object, which has the word under this key.
const LEVEL_NAME: &[u8] = b"name";
/// MongoDB begins each line so, and has the letter of the level in `s`.
const MONGODB: &[u8] = br#"{"t":{"$date":"#;

/// The facts of a JSON line that decide its level.
#[derive(Default)]
pub struct Facts<'l> {
    /// The level that a field states.
    pub level: Option<LogLevel>,
    pub request: RequestSigns,
    /// A wrapped line, with its escapes.
    pub wrapped: Option<&'l [u8]>,
}

/// Searches `depth_max` levels of nested objects in `line`; 0 means all.
pub fn search<'l>(line: &'l [u8], fields: &LevelFields, depth_max: usize) -> Facts<'l> {
    let mut search = Search {
        rest: line,
        fields,
        depth_max: if depth_max == 0 { DEPTH_MAX } else { depth_max.min(DEPTH_MAX) },
        is_mongodb: line.starts_with(MONGODB),
        other: None,
        nested: None,
        facts: Facts::default(),
    };
    search.object(1, b"");
    let level = search.facts.level.or(search.other.map(|other| other.level)).or(search.nested);
    Facts { level, ..search.facts }
}

struct Search<'l, 'f> {
    rest: &'l [u8],
    fields: &'f LevelFields,
    depth_max: usize,
    is_mongodb: bool,
    /// The best fallback level of the outermost object.
    other: Option<RankedLevel>,
    nested: Option<LogLevel>,
    facts: Facts<'l>,
}

impl<'l> Search<'l, '_> {
    /// Searches the object at the current position, which is the value of `parent`. Returns `None` if the search is over.
    fn object(&mut self, depth: usize, parent: &[u8]) -> Option<()> {
        self.expect(b'{')?;
        if self.token()? == b'}' {
            return self.expect(b'}');
        }
        loop {
            self.expect(b'"')?;
            let key = self.string_rest()?;
            self.expect(b':')?;
            match self.token()? {
                b'"' => {
                    self.expect(b'"')?;
                    let value = self.string_rest()?;
                    let level = self.level_word(if key == LEVEL_NAME { parent } else { key }, value);
                    if depth == 1 && level.is_some() {
                        self.facts.level = level;
                        return None;
                    }
                    self.nested = self.nested.or(level);
                    if depth == 1 && WRAPPERS.contains(&key) {
                        self.facts.wrapped = Some(value);
                    }
                    self.note(depth, parent, key, value);
                }
                b'{' if depth < self.depth_max => self.object(depth + 1, key)?,
                b'{' if depth == self.depth_max && self.fields.position(key).is_some() => {
                    self.object(depth + 1, key)?
                }
                b'{' | b'[' => self.skip_container()?,
                _ => {
                    let value = self.scalar()?;
                    self.note(depth, parent, key, value);
                }
            }
            match self.token()? {
                b',' => self.expect(b',')?,
                _ => return self.expect(b'}'),
            }
        }
    }

    fn level_word(&self, key: &[u8], value: &[u8]) -> Option<LogLevel> {
        if self.is_mongodb && key == b"s" {
            return LogLevel::of_letter(*value.first()?);
        }
        self.fields.position(key)?;
        LogLevel::of_value(value).or_else(|| LogLevel::of_value(&colours::remove_from_json(value)))
    }

    /// Considers a field for the fallbacks.
    fn note(&mut self, depth: usize, parent: &[u8], key: &[u8], value: &[u8]) {
        if depth == 1
            && let level @ Some(_) = self.fields.level(key, value)
        {
            self.other = RankedLevel::better(self.other, level);
        }
        if self.other.is_none() {
            self.facts.request.note_nested(parent, key, value);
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
        let (contents, rest) = split_string(self.rest)?;
        self.rest = rest;
        Some(contents)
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
