//! Decides whether a log line is an error even though its detected level is not `error`.

use crate::stack::{GIN_RECOVERY, PHP_TRACE_HEADING, RUBY_FRAME_TEXTS};
use crate::{CRASH_TEXTS, Exception, may_be_crash};
use logline::{LevelReader, LevelSource};
use model::log_level::LogLevel;

/// Texts of the error lines that earlier releases have stored without their level. They only narrow the search, and [`has_error_level`]
/// decides. If these lines were not found, their errors would be new after an upgrade.
const UNDETECTED_TEXTS: [&str; 14] = [
    "\"level\":50,",
    "\"level\":60,",
    "\"s\":\"E\"",
    "SEVERE",
    "fail: ",
    "crit: ",
    "PANIC:  ",
    ": ERROR/",
    ": CRITICAL/",
    " ERR]",
    " FTL]",
    "ERRO[",
    "FATA[",
    "mERR",
];

/// Returns the texts that mark stack frames, crashes and undetected levels. An error whose detected level is not `error` contains at
/// least one of them.
pub fn error_texts() -> impl Iterator<Item = &'static str> {
    let of_frames = ["\tat ", "   at ", PHP_TRACE_HEADING, GIN_RECOVERY].into_iter().chain(RUBY_FRAME_TEXTS);
    of_frames.chain(UNDETECTED_TEXTS).chain(CRASH_TEXTS)
}

/// Whether the logger has written the level `error` or a higher one into `line`.
pub fn has_error_level(line: &str) -> bool {
    let found = LevelReader::standard().read(line.as_bytes());
    found.is_some_and(|found| found.source.is_stated() && found.level >= LogLevel::Error)
}

/// The evidence that a report needs to count as an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Evidence {
    /// No further evidence is needed, because the level or the attributes mark the report as an error.
    None,
    /// A stack trace is needed, because the logger states no level.
    StackTrace,
    /// A crash report is needed. The line has another level, but that level may belong to a line to which a collector joined the crash.
    Crash,
}

impl Evidence {
    /// Returns the evidence needed for a line whose detected `level` is not an error level. Returns `None` if the line cannot be an error.
    pub fn needed_by(line: &str, level: &str) -> Option<Self> {
        let has_level = LogLevel::of_value(level.as_bytes()).is_some();
        let is_of_status = || {
            LevelReader::standard()
                .read(line.as_bytes())
                .is_some_and(|found| found.source == LevelSource::Status && found.level.name() == level)
        };
        if !has_level && has_error_level(line) {
            Some(Self::None)
        } else if !is_level_stated(line, level) || is_of_status() {
            Some(Self::StackTrace)
        } else {
            may_be_crash(line).then_some(Self::Crash)
        }
    }

    pub fn is_given_by(self, exception: &Exception) -> bool {
        match self {
            Self::None => true,
            Self::StackTrace => exception.language.is_some(),
            // A warning may precede a real crash, so it is safer to list a caught exception than to lose that.
            Self::Crash => exception.has_form_of_crash(),
        }
    }
}

/// Whether the logger has given `line` its `level`, in a label or before the exception. Otherwise the level is unknown, or was taken
/// from a word of the exception, as from "no user info" or .NET's "End of stack trace".
fn is_level_stated(line: &str, level: &str) -> bool {
    let line = line.trim_start();
    let first_word = line.split_whitespace().find(|word| word.starts_with(char::is_alphabetic)).unwrap_or("");
    // A bare exception has no logger's prefix: its first word is a type such as `IOException:`. In any other
    // line, the exception is taken to begin after the first line break.
    let is_bare =
        !line.starts_with(['{', '[']) && ["Exception:", "Error:"].iter().any(|end| first_word.ends_with(end));
    let start = if is_bare { line.find(first_word) } else { line.find('\n') };
    let (prefix, exception) = line.split_at(start.unwrap_or(line.len()));
    let mut words = exception.split(|c: char| !c.is_alphanumeric() && !"_./-".contains(c));
    let is_level =
        |word: &str| word.trim_end_matches('.').trim_end_matches("ing").eq_ignore_ascii_case(level);
    // The level is stated if the prefix has it, or if it cannot have come from a word of the exception.
    !matches!(level, "" | "unknown") && (prefix.to_ascii_lowercase().contains(level) || !words.any(is_level))
}
