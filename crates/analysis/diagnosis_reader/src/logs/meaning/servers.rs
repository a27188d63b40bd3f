//! Reads the severity from server log formats that the general level detection does not recognise.

use crate::expression::{Expression, group};
use diagnosis::observations::Level;

/// Substrings that are searched for to find severe lines when a server logs too much to read it all.
pub const SEVERE_TEXTS: [&str; 6] =
    ["Killed process ", "Failed with result", "crit] ", "alert] ", "emerg] ", "PANIC:  "];

/// Number of bytes at the start of a line that are searched for the level.
const PREFIX_BYTES_MAX: usize = 200;

static LAYOUTS: Expression = Expression::new(concat!(
    // Does not match after a colon or a quotation mark, where a client's error quotes PostgreSQL's line.
    r#"^(?:[^:"]|:[^ "]|\]: )*?(?:[ :\]]|\]: )(?P<postgresql>LOG|WARNING|ERROR|FATAL|PANIC):  \S"#,
    r"|^\d+:[MSCX] \d+ \w+ \d+ [\d:.]+ (?P<redis>[#*.-]) ",
    r"|^[\dTZ:. -]+ \d+ \[(?P<mysql>ERROR|Warning|Note|System)\] ",
    // nginx and Apache.
    r"|(?:^|[\d\]] |nginx: )\[(?:\w+:)?(?P<web>crit|alert|emerg)\] ",
));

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

pub fn read(line: &str) -> ServerLine {
    let first = line.lines().next().unwrap_or_default();
    let Some(groups) = LAYOUTS.captures(exceptions::cut(first, PREFIX_BYTES_MAX).as_bytes()) else {
        return ServerLine::default();
    };
    let lower = first.to_ascii_lowercase();
    let has = |texts: &[&str]| texts.iter().any(|text| lower.contains(text));
    let [postgresql, redis, web] = ["postgresql", "redis", "web"].map(|name| group(&groups, name));
    let is_crash = postgresql == "PANIC"
        || web == "emerg"
        || has(&["was terminated by signal", "crashed by signal", "exited on signal", "got signal"]);
    let level = match (postgresql, redis) {
        ("ERROR" | "FATAL", _) => Some(Level::Error),
        ("WARNING", _) => Some(Level::Warning),
        ("LOG", _) => has(&POSTGRESQL_WARNINGS).then_some(Level::Warning),
        (_, "#") if has(&REDIS_ERRORS) && !has(&["# warning"]) => Some(Level::Error),
        (_, "#") => Some(Level::Warning),
        _ => (!web.is_empty()).then_some(Level::Error),
    };
    ServerLine { level, is_crash, is_of_database: web.is_empty() }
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
