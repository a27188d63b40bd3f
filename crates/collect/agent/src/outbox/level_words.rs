//! The words by which lines name their level. Each user has its own rule for unclear lines, because their mistakes cost differently.

use model::{LabelsRef, RowRef};

/// Labels, metadata and fields that name the level.
pub const LEVEL_NAMES: [&str; 7] =
    ["level", "detected_level", "severity", "severity_text", "lvl", "levelname", "loglevel"];

const COMMON_WORDS: &[(Level, &[&str])] = &[
    (Level::Debug, &["debug", "trace", "dbg", "trc"]),
    (Level::Info, &["info", "inf", "notice"]),
    (Level::Warning, &["warn", "warning", "wrn"]),
    (Level::Error, &["error", "err", "severe", "fatal", "critical", "crit", "panic"]),
];

/// Words that few loggers use, and that often mean something else in a text.
const RARE_WORDS: &[(Level, &[&str])] = &[
    (Level::Debug, &["verbose"]),
    (Level::Info, &["information", "informational"]),
    (Level::Error, &["alert", "emerg", "emergency"]),
];

/// Level of a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    /// Debug and trace.
    Debug,
    Info,
    Warning,
    /// Errors and worse.
    Error,
}

impl Level {
    /// The level that `word` names.
    pub fn of_word(word: &[u8]) -> Option<Self> {
        Self::of_common_word(word).or_else(|| find(word, RARE_WORDS))
    }

    /// Like [`Level::of_word`], without words such as `alert` and `verbose`.
    pub fn of_common_word(word: &[u8]) -> Option<Self> {
        find(word, COMMON_WORDS)
    }
}

fn find(word: &[u8], levels: &[(Level, &[&str])]) -> Option<Level> {
    levels.iter().find(|(_, names)| is_among(word, names)).map(|(level, _)| *level)
}

/// The level in the metadata of `row` or in the `labels` of its stream.
pub fn named_level<'a>(labels: LabelsRef<'a>, row: &RowRef<'a>) -> Option<&'a [u8]> {
    let level = LEVEL_NAMES.iter().find_map(|name| row.metadata.get(name).or_else(|| labels.get(name)))?;
    Some(without_number(level.as_bytes()))
}

/// Removes the digit of OpenTelemetry's `DEBUG2`, `ERROR4` and the like.
pub fn without_number(level: &[u8]) -> &[u8] {
    if let [word @ .., b'2'..=b'4'] = level { word } else { level }
}

/// Whether `word` is one of `names`, ignoring case.
pub fn is_among(word: &[u8], names: &[&str]) -> bool {
    names.iter().any(|name| word.eq_ignore_ascii_case(name.as_bytes()))
}

/// The words of `text`, each with its start.
pub fn words(text: &[u8]) -> impl Iterator<Item = (usize, &[u8])> {
    text.split(|byte| !byte.is_ascii_alphanumeric() && *byte != b'_')
        .scan(0, |next, word| {
            let start = *next;
            *next += word.len() + 1;
            Some((start, word))
        })
        .filter(|(_, word)| !word.is_empty())
}
