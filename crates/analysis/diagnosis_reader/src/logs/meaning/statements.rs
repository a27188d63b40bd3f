//! Slow statements in the logs of databases. They are warnings, grouped by the statement without its values.

use super::{Meaning, TEXT_CHARS_MAX, word_filters};
use crate::expression::{Expression, group};
use diagnosis::observations::{Level, Message};

/// A database may log every statement with its duration, so only longer ones are slow.
const SLOW_SECONDS_MIN: f64 = 0.1;
const STATEMENT_BYTES_MAX: usize = 2_000;

/// The start of a slow statement of PostgreSQL, of MySQL and MariaDB, and of Redis.
static START: Expression = Expression::new(concat!(
    r"duration: (?P<ms>[\d.]+) ms  (?:statement: |(?:execute|bind|parse) [^:]*: |plan:\s+Query Text: )",
    r"|# Query_time: (?P<seconds>[\d.]+) [^\n]*(?:\n(?:#|SET timestamp=|use )[^\n]*)*",
    r"|Slow script detected: still in execution after (?P<script_ms>\d+) milliseconds\.(?:[^.]*\.)?(?: Script \w+ is: )?",
));
static VALUES: Expression = Expression::new(r"'(?:[^'\\]|\\.|'')*(?:'|$)|\$\d+|\b\d+(?:\.\d+)?\b");
static LISTS: Expression = Expression::new(r"\?(?:\)?, ?\(?\?)+");
static COMMENTS: Expression = Expression::new(r"(?s)/\*.*?\*/");

/// If `line` reports a slow statement, returns the text after the report's header, and a keyword by which a
/// query finds such lines.
fn find(line: &[u8]) -> Option<(&[u8], &'static str)> {
    let groups = START.captures(line)?;
    let units =
        [("ms", 1e-3, "duration"), ("seconds", 1.0, "Query_time"), ("script_ms", 1e-3, "Slow script")];
    let (_, _, word) = units.into_iter().find(|(name, unit, _)| {
        group(&groups, name).parse::<f64>().is_ok_and(|number| number * unit >= SLOW_SECONDS_MIN)
    })?;
    Some((&line[groups.get(0)?.end()..], word))
}

pub fn is_slow_statement(line: &[u8]) -> bool {
    find(line).is_some()
}

/// A statement without its comments and values, so that all its executions are equal. For example, `WHERE id
/// IN (1, 2, 3)` becomes `WHERE id IN (?)`.
pub fn without_values(statement: &str) -> String {
    let statement = COMMENTS.replace_all(exceptions::cut(statement, STATEMENT_BYTES_MAX), "");
    let statement = LISTS.replace_all(&VALUES.replace_all(&statement, "?"), "?");
    Vec::from_iter(statement.split_whitespace()).join(" ").trim_end_matches(';').to_owned()
}

pub fn meaning(line: &str) -> Option<Meaning> {
    let (rest, word) = find(line.as_bytes())?;
    let rest = String::from_utf8_lossy(rest);
    // Cuts off the query plan that may follow the statement and, in JSON, the remaining fields.
    let statement = rest.split("(cost=").next()?;
    let statement = if line.starts_with('{') { statement.split("\",\"").next()? } else { statement };
    let statement = without_values(statement);
    let text = format!("slow statement: {statement}");
    let message = Message {
        level: Level::Warning,
        text: diagnosis::shorten(text.trim_end_matches([':', ' ']), TEXT_CHARS_MAX),
        fingerprint: model::stream::fingerprint(text.as_bytes()),
        ..Message::default()
    };
    Some(Meaning { message, filters: Some(format!(" |= \"{word}\"{}", word_filters(&statement, |_| true))) })
}
