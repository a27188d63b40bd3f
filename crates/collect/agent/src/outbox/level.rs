//! Importance of lines by their level, for an outbox that is full. Servers find levels themselves; a rough answer is enough here.

use super::record::Importance;
use model::{LabelsRef, RowRef};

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

/// Number of ranks.
pub const RANKS: u8 = 9;

/// Labels and metadata that name the level.
const LEVEL_NAMES: [&str; 4] = ["level", "detected_level", "severity", "severity_text"];
/// Bytes at the start of a line in which its level is searched.
const SEARCHED_BYTES: usize = 256;

/// Order in which lines are dropped, from 0: first all lines of unimportant sources, and of each source the debug lines.
pub fn rank(importance: Importance, class: LevelClass) -> u8 {
    importance as u8 * 3 + class as u8
}

/// Class of a line of the stream `labels`.
pub fn class_of(labels: LabelsRef<'_>, row: &RowRef<'_>) -> LevelClass {
    let named = LEVEL_NAMES.iter().find_map(|name| row.metadata.get(name).or_else(|| labels.get(name)));
    match named {
        Some(level) => class_of_text(level.as_bytes()),
        None => class_of_text(&row.body[..row.body.len().min(SEARCHED_BYTES)]),
    }
}

fn class_of_text(text: &[u8]) -> LevelClass {
    let mut words = text.split(|byte| !byte.is_ascii_alphanumeric());
    let class = |word: &[u8]| {
        let is = |names: &[&str]| names.iter().any(|name| word.eq_ignore_ascii_case(name.as_bytes()));
        if is(&["debug", "trace", "dbg", "trc", "verbose"]) {
            Some(LevelClass::Debug)
        } else if is(&[
            "warn", "warning", "error", "err", "fatal", "critical", "crit", "panic", "emerg", "alert",
        ]) {
            Some(LevelClass::Warning)
        } else {
            is(&["info", "notice", "information"]).then_some(LevelClass::Info)
        }
    };
    words.find_map(class).unwrap_or(LevelClass::Info)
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
