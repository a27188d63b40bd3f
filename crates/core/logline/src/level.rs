//! Finds the level of a line by its structure. This runs for every pushed line, so it collects no fields, and stops as soon as the level
//! is certain.

mod json;
pub mod names;
mod words;

use crate::formats::{self, LAYERS_MAX, prefix};
use crate::json::begins_object;
use crate::pairs::{Pairs, begins_with_pair};
use crate::request::roles::RequestSigns;
use crate::value::unescape;
use model::colours;
use model::log_fields::{LEVEL, LINES};
use model::log_level::LogLevel;
use names::{LevelFields, RankedLevel};
use std::sync::LazyLock;

/// The default of `log_level_from_json_max_depth`.
const JSON_DEPTH_MAX: usize = 2;

/// The level of a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FoundLevel {
    /// The level.
    pub level: LogLevel,
    /// The part of the line that tells it.
    pub source: LevelSource,
}

/// The part of a line that tells its level.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LevelSource {
    /// A field of JSON or logfmt.
    Field,
    /// The header before the message.
    Header,
    /// The status of a request.
    Status,
    /// A word in a line without a known structure.
    Word,
}

impl LevelSource {
    /// Whether the logger has written the level as such.
    pub fn is_stated(self) -> bool {
        matches!(self, Self::Field | Self::Header)
    }

    fn of(self, level: Option<LogLevel>) -> Option<FoundLevel> {
        level.map(|level| FoundLevel { level, source: self })
    }
}

/// Finds levels with the settings of a tenant.
#[derive(Debug)]
pub struct LevelReader {
    fields: LevelFields,
    json_depth_max: usize,
}

/// The facts in the pairs of a line that decide its level.
#[derive(Default)]
struct PairFacts {
    /// The first level word under a name of `log_level_fields`.
    level: Option<LogLevel>,
    /// A word under another usual name, or a number in a line with a message.
    other: Option<LogLevel>,
    request: RequestSigns,
    has_text: bool,
}

impl LevelReader {
    /// A reader that looks for the level under `names`, in `json_depth_max` levels of nested objects; 0 means all.
    pub fn new(names: &[String], json_depth_max: usize) -> Self {
        Self { fields: LevelFields::new(names), json_depth_max }
    }

    /// The reader with the default settings.
    pub fn standard() -> &'static Self {
        static STANDARD: LazyLock<LevelReader> = LazyLock::new(|| {
            LevelReader::new(&Vec::from_iter(LEVEL.names(LINES).map(str::to_owned)), JSON_DEPTH_MAX)
        });
        &STANDARD
    }

    /// The names of level fields.
    pub fn fields(&self) -> &LevelFields {
        &self.fields
    }

    /// The level of `line`.
    pub fn read(&self, line: &[u8]) -> Option<FoundLevel> {
        self.of_line(line, 1)
    }

    /// Reads a whole line. `layer` is 1 unless the line is wrapped in another one.
    fn of_line(&self, line: &[u8], layer: usize) -> Option<FoundLevel> {
        if begins_object(line) {
            return self.of_json(line, layer);
        }
        let line = colours::remove(line);
        self.of_text(&line, layer, || LevelSource::Word.of(words::find(&line)))
    }

    /// Reads a line or a message without colours. `without_structure` gives the level if it has no known structure.
    fn of_text(
        &self,
        text: &[u8],
        layer: usize,
        without_structure: impl FnOnce() -> Option<FoundLevel>,
    ) -> Option<FoundLevel> {
        let text = text.trim_ascii_start();
        if begins_object(text) {
            return self.of_json(text, layer);
        }
        if begins_with_pair(text) {
            return self.of_logfmt(text);
        }
        let Some(found) = formats::skim(text) else {
            return self.of_pairs_in_text(text).or_else(without_structure);
        };
        let of_message = || {
            let inner = found.inner.filter(|_| layer < LAYERS_MAX)?;
            self.of_message(&text[inner..], layer + 1)
        };
        LevelSource::Header
            .of(found.level)
            .or_else(|| LevelSource::Status.of(found.status.map(LogLevel::of_status)))
            .or_else(of_message)
            .or_else(|| LevelSource::Header.of(found.priority))
    }

    /// Reads the text behind a header that has no level. Its words do not count.
    fn of_message(&self, message: &[u8], layer: usize) -> Option<FoundLevel> {
        self.of_text(message, layer, || None)
    }

    fn of_json(&self, line: &[u8], layer: usize) -> Option<FoundLevel> {
        let facts = json::search(line, &self.fields, self.json_depth_max);
        let of_wrapped = || {
            let wrapped = facts.wrapped.filter(|_| layer < LAYERS_MAX)?;
            self.of_line(&unescape(wrapped), layer + 1)
        };
        LevelSource::Field
            .of(facts.level)
            .or_else(|| LevelSource::Status.of(facts.request.level()))
            .or_else(of_wrapped)
    }

    fn of_logfmt(&self, line: &[u8]) -> Option<FoundLevel> {
        let facts = self.search_pairs(line);
        // Pairs can also begin a header, as in `pid=7 tid=x INFO: started`.
        let of_header = || if facts.has_text { prefix::find_level(line, false) } else { None };
        LevelSource::Field
            .of(facts.level.or(facts.other))
            .or_else(|| LevelSource::Header.of(of_header().map(|found| found.level)))
            .or_else(|| LevelSource::Status.of(facts.request.level()))
    }

    /// Reads the pairs behind other text. Fallback names do not count: `starting with log_level=debug` is no debug line.
    fn of_pairs_in_text(&self, text: &[u8]) -> Option<FoundLevel> {
        memchr::memchr(b'=', text)?;
        let facts = self.search_pairs(text);
        LevelSource::Field.of(facts.level).or_else(|| LevelSource::Status.of(facts.request.level()))
    }

    fn search_pairs(&self, text: &[u8]) -> PairFacts {
        let mut facts = PairFacts::default();
        let mut other = None;
        let mut has_message = false;
        let mut pairs = Pairs::new(text);
        for (key, value) in &mut pairs {
            let value = value.source();
            if self.fields.position_ignore_case(key).is_some() {
                let word = if let [word @ .., b',' | b';' | b']' | b')'] = value { word } else { value };
                facts.level = LogLevel::of_value(word);
                if facts.level.is_some() {
                    return facts;
                }
            }
            if let level @ Some(_) = self.fields.level(key, value) {
                other = RankedLevel::better(other, level);
            }
            has_message |= key == b"msg";
            facts.request.note(key, value);
        }
        // Without a message, `level=50` is more likely a measurement.
        facts.other = other.filter(|other| has_message || !other.is_number()).map(|other| other.level);
        facts.has_text = pairs.has_text;
        facts
    }
}

#[cfg(test)]
mod tests;
