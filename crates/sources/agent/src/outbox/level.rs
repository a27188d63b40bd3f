//! Ranks log lines by level, to decide what a full outbox drops first.

use super::level_words::named_level;
use super::record::Importance;
use logline::LevelReader;
use model::log_level::LogLevel;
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

/// Number of ranks: three importances times three level classes.
pub const RANKS: u8 = 9;

/// Returns the order in which lines are dropped, 0 first. The importance of the source counts first, then the
/// level.
pub fn rank(importance: Importance, class: LevelClass) -> u8 {
    importance as u8 * 3 + class as u8
}

/// Class of a line of the stream `labels`.
pub fn class_of(labels: LabelsRef<'_>, row: &RowRef<'_>) -> LevelClass {
    let named = named_level(labels, row).and_then(|value| LogLevel::of_field(b"level", value));
    let of_text = || Some(LevelReader::standard().read(row.body)?.level);
    match named.map(|stated| stated.level).or_else(of_text) {
        Some(LogLevel::Trace | LogLevel::Debug) => LevelClass::Debug,
        Some(LogLevel::Info) | None => LevelClass::Info,
        Some(LogLevel::Warn | LogLevel::Error | LogLevel::Critical | LogLevel::Fatal) => LevelClass::Warning,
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
