//! Judges the lines of databases and web servers, whose own levels do not tell an error or a crash from a routine event.

use crate::expression::{Expression, group};
use diagnosis::observations::Level;
use logline::{Format, Line, Value};
use model::log_level::LogLevel;

/// Substrings that are searched for to find severe lines when a server logs too much to read it all.
pub const SEVERE_TEXTS: [&str; 6] =
    ["Killed process ", "Failed with result", "crit] ", "alert] ", "emerg] ", "PANIC:  "];

/// Texts by which a server reports the crash of one of its processes.
const SIGNALS: [&str; 4] =
    ["was terminated by signal", "crashed by signal", "exited on signal", "got signal"];

/// Events that PostgreSQL logs as `LOG`, its level for whatever concerns administrators.
const POSTGRESQL_WARNINGS: [&str; 5] = [
    "still waiting for",
    "checkpoints are occurring too frequently",
    "shutdown request",
    "database system is shut down",
    "database system was not properly shut down",
];
/// Words that make a line at Redis' highest level, `#`, an error. Redis also uses `#` for advice at startup.
const REDIS_ERRORS: [&str; 7] = ["error", "fail", "can't", "cannot", "unable", "out of memory", "lost"];

#[derive(Default)]
pub struct ServerLine {
    /// `None` if the line states neither a warning nor an error.
    pub level: Option<Level>,
    pub is_crash: bool,
    pub is_of_database: bool,
}

pub fn read(text: &str) -> ServerLine {
    let first = text.lines().next().unwrap_or_default();
    let line = Line::parse(first.as_bytes());
    let Format::Logger(server) = line.format() else { return ServerLine::default() };
    let stated = line.level();
    let severity = line.format_field("severity").map_or(&b""[..], Value::source);
    let is_of_database = matches!(server, "postgresql" | "mysql" | "redis");
    // nginx writes `[emerg]` without its usual header if it cannot start.
    let is_fatal = severity == b"emerg" || (server == "postgresql" && severity == b"PANIC");
    let is_critical = matches!(server, "nginx" | "apache") && stated >= Some(LogLevel::Critical);
    if !(is_of_database || is_fatal || is_critical) {
        return ServerLine::default();
    }
    let lower = first.to_ascii_lowercase();
    let has = |texts: &[&str]| texts.iter().any(|text| lower.contains(text));
    let level = match (server, stated) {
        (_, Some(LogLevel::Error | LogLevel::Critical | LogLevel::Fatal)) => Some(Level::Error),
        ("redis", Some(LogLevel::Warn)) if has(&REDIS_ERRORS) && !has(&["# warning"]) => Some(Level::Error),
        (_, Some(LogLevel::Warn)) => Some(Level::Warning),
        ("postgresql", Some(LogLevel::Info)) if has(&POSTGRESQL_WARNINGS) => Some(Level::Warning),
        _ => None,
    };
    ServerLine { level, is_crash: is_fatal || has(&SIGNALS), is_of_database }
}

/// If `line` is a report from the kernel or systemd that another process has died, returns the report and
/// that process's name.
pub fn reported_death(line: &str) -> Option<(&str, &str)> {
    static DEATH: Expression = Expression::new(
        r"(?P<all>(?:[Oo]ut of memory: )?Killed process \d+ \((?P<process>[\w-]+)[^)]*\)|(?P<unit>[\w-]+)\.service: Failed with result '[\w-]+')",
    );
    let groups = DEATH.captures(line.as_bytes())?;
    // Only one of the two groups matches and the other is empty, so `max` picks the name.
    Some((group(&groups, "all"), group(&groups, "process").max(group(&groups, "unit"))))
}
