//! Extracts the constant part of a database error message. Drivers use one type and one call for all failures, and libpq even begins all
//! connection errors with the same words, so only the whole message tells them apart.

use crate::{Frame, pattern_of};

/// Parts of the paths and packages of drivers, in lower case.
const DRIVERS: [&str; 8] =
    ["sql", "psycopg", "asyncpg", "postgres", "node_modules/pg", "redis", "jedis", "mongo"];

/// Whether `frame` is in the driver of a database.
pub(super) fn is_in_driver(frame: &Frame) -> bool {
    let place = format!("{} {}", frame.file, frame.function).to_ascii_lowercase();
    frame.is_library && DRIVERS.iter().any(|driver| place.contains(driver))
}

/// The text of a message such as `(1205, 'Lock wait timeout exceeded')`, as Python's drivers for MySQL and ODBC write it.
pub(super) fn text_after_code(message: &str) -> Option<&str> {
    let (code, rest) = message.strip_prefix('(')?.split_once(", ")?;
    let is_code = code.contains(|c: char| c.is_ascii_digit()) && !code.contains(' ');
    is_code.then_some(rest.strip_prefix(['"', '\''])?.trim_end_matches(['"', '\'', ')']))
}

/// The pattern of the first line of `message`. Databases put the data of a row into quotes, into parentheses,
/// or after a last colon, so these parts are replaced or removed first.
pub(super) fn pattern(message: &str) -> String {
    let line = message.lines().next().unwrap_or("").trim();
    let line = text_after_code(line).unwrap_or(line);
    let mut rest =
        line.rsplit_once(": ").filter(|(_, last)| !last.contains(' ')).map_or(line, |(text, _)| text);
    let mut numbered = String::with_capacity(rest.len());
    while let Some(first) = rest.chars().next() {
        let is_quote = matches!(first, '"' | '\'' | '`') && !numbered.ends_with(char::is_alphabetic);
        let length = match first {
            '(' => parenthesised_bytes(rest),
            _ if is_quote => quoted_bytes(rest, first),
            _ => first.len_utf8(),
        };
        // Replace a quoted or parenthesised value with a number, which `pattern_of` turns into a placeholder.
        numbered.push_str(if is_quote || first == '(' { " 0 " } else { &rest[..length] });
        rest = &rest[length..];
    }
    pattern_of(&numbered)
}

/// The length of the quoted value at the start of `text`. Databases do not escape the quote in `'O'Brien'`.
fn quoted_bytes(text: &str, quote: char) -> usize {
    let mut ends = text.match_indices(quote).skip(1).map(|(at, _)| at + 1);
    ends.find(|end| !text[*end..].starts_with(char::is_alphanumeric)).unwrap_or(text.len())
}

fn parenthesised_bytes(text: &str) -> usize {
    let mut depth = 0;
    let end = text.bytes().position(|byte| {
        depth += i32::from(byte == b'(') - i32::from(byte == b')');
        depth == 0
    });
    end.map_or(text.len(), |at| at + 1)
}
