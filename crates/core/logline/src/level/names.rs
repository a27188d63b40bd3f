//! The `log_level_fields` list: names of the labels, metadata and fields that hold a level. Almost no name in a line is in the list, so
//! lookups first check bitmasks of the lengths and last letters of the listed names.

use model::log_fields::{LINES, OTHER_LEVEL};
use model::log_level::LogLevel;
use std::sync::LazyLock;

/// Fallback names of level fields, which rank below the configured names. Each is listed as written in JSON,
/// and with `.` and `@` replaced by `_` as in structured metadata.
static OTHER_FIELDS: LazyLock<LevelFields> = LazyLock::new(|| {
    let forms = OTHER_LEVEL.names(LINES).flat_map(|name| [name.to_owned(), name.replace(['.', '@'], "_")]);
    LevelFields::new(&forms.collect::<Vec<_>>())
});

/// The level that one of the fields of a line states.
#[derive(Clone, Copy, Debug)]
pub struct RankedLevel {
    /// The level.
    pub level: LogLevel,
    /// Whether the level is numeric, and the position of the field's name in the list. The lowest rank wins.
    rank: (bool, usize),
}

impl RankedLevel {
    /// Whether the field states the level as a number.
    pub fn is_number(self) -> bool {
        self.rank.0
    }

    /// Returns the level with the lower rank, or `first` on a tie.
    pub fn better(first: Option<Self>, second: Option<Self>) -> Option<Self> {
        first.into_iter().chain(second).min_by_key(|level| level.rank)
    }
}

/// Names in order of precedence.
#[derive(Debug)]
pub struct LevelFields {
    names: Vec<Vec<u8>>,
    /// Bit `n` is set when a name has `n` bytes; bit 63 stands for all longer names.
    lengths: u64,
    /// One bit for the last letter of each name; see [`last_letter_bit`].
    last_letters: u64,
}

/// The bit for names that end with `byte`, the same for upper and lower case.
fn last_letter_bit(byte: u8) -> u64 {
    1 << (byte & 0x1f)
}

/// The bit for names of `len` bytes.
fn length_bit(len: usize) -> u64 {
    1 << len.min(63)
}

impl LevelFields {
    /// A list of `names`.
    pub fn new(names: &[String]) -> Self {
        let last_letters = names.iter().filter_map(|name| name.bytes().last()).map(last_letter_bit);
        Self {
            names: names.iter().map(|name| name.clone().into_bytes()).collect(),
            lengths: names.iter().fold(0, |bits, name| bits | length_bit(name.len())),
            last_letters: last_letters.fold(0, |bits, bit| bits | bit),
        }
    }

    /// Position of `name` in the list.
    pub fn position(&self, name: &[u8]) -> Option<usize> {
        if self.lengths & length_bit(name.len()) == 0
            || self.last_letters & last_letter_bit(*name.last()?) == 0
        {
            return None;
        }
        self.names.iter().position(|field| field == name)
    }

    /// The level that a field states, if its name is in the list or is another one that loggers use.
    pub fn level(&self, name: &[u8], value: &[u8]) -> Option<RankedLevel> {
        let of_others = || OTHER_FIELDS.position(name).map(|position| self.names.len() + position);
        let position = self.position(name).or_else(of_others)?;
        // journald gives this priority to everything that a service prints, also to its errors.
        if name == b"PRIORITY" && value == b"6" {
            return None;
        }
        let stated = LogLevel::of_field(name, value)?;
        Some(RankedLevel { level: stated.level, rank: (stated.is_number, position) })
    }

    /// Position of `name` in the list, whatever its case.
    pub fn position_ignore_case(&self, name: &[u8]) -> Option<usize> {
        if self.lengths & length_bit(name.len()) == 0 {
            return None;
        }
        self.names.iter().position(|field| field.eq_ignore_ascii_case(name))
    }
}
