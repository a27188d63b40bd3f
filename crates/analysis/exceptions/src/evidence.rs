//! Decides whether a log line is an error even though its detected level is not `error`.

use crate::{CRASH_TEXTS, Exception, has_error_level, may_be_crash};

/// Returns the texts that mark stack frames, crashes and the levels of [`has_error_level`]. An error whose detected level is not
/// `error` contains at least one of them.
pub fn error_texts() -> impl Iterator<Item = &'static str> {
    ["\tat ", "   at ", "\"level\":50,", "\"level\":60,", "SEVERE", "fail: ", "crit: ", "PANIC:  "]
        .into_iter()
        .chain(CRASH_TEXTS)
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
        let is_field = level == "info" && line.starts_with('{');
        if !is_field && has_error_level(line) {
            Some(Self::None)
        } else if !is_level_stated(line, level) {
            Some(Self::StackTrace)
        } else {
            may_be_crash(line).then_some(Self::Crash)
        }
    }

    pub fn is_given_by(self, exception: &Exception) -> bool {
        match self {
            Self::None => true,
            Self::StackTrace => exception.language.is_some(),
            Self::Crash => exception.is_crash(),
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
