//! Ranks log lines by level, to decide what a full outbox drops first. A rough guess is enough, because
//! servers detect levels themselves.

use super::level_words::{Level, named_level, words};
use super::record::Importance;
use model::{LabelsRef, RowRef, colours};

/// Importance of a line by its level.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LevelClass {
    /// Debug and trace.
    Debug = 0,
    /// Everything else.
    Info = 1,
    /// Warnings, errors and worse.
    Warning = 2,
}

/// Number of ranks: three importances times three level classes.
pub const RANKS: u8 = 9;

/// Bytes at the start of a line in which its level is searched.
const SEARCHED_BYTES: usize = 256;

/// Returns the order in which lines are dropped, 0 first. The importance of the source counts first, then the
/// level.
pub fn rank(importance: Importance, class: LevelClass) -> u8 {
    importance as u8 * 3 + class as u8
}

/// Class of a line of the stream `labels`.
pub fn class_of(labels: LabelsRef<'_>, row: &RowRef<'_>) -> LevelClass {
    let text = named_level(labels, row).unwrap_or(&row.body[..row.body.len().min(SEARCHED_BYTES)]);
    // `LOG_ERR` names a level, but `trace_id` does not.
    let level_of = |(_, word): (usize, &[u8])| Level::of_word(word.rsplit(|byte| *byte == b'_').next()?);
    match words(&colours::remove(text)).find_map(level_of) {
        Some(Level::Debug) => LevelClass::Debug,
        Some(Level::Warning | Level::Error) => LevelClass::Warning,
        Some(Level::Info) | None => LevelClass::Info,
    }
}

impl LevelClass {
    /// Name in metrics.
    pub fn name(self) -> &'static str {
        match self {
            Self::Debug => "debug",
            Self::Info => "info",
            Self::Warning => "warn",
        }
    }
}
