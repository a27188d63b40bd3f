//! Captures of `| pattern` and `| regexp`, and checks of their expressions.

use base::{Error, Result};
use model::go_regex::GoRegex;

/// A capture or the literal text between captures.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Piece<'p> {
    /// Name of a capture `<name>`; `_` for `<_>`.
    Capture(&'p str),
    /// Text between captures.
    Literal(&'p str),
}

/// Splits a pattern such as `<ip> - <_> x` into captures and literals. Angle brackets around anything but a
/// name (`[A-Za-z_][A-Za-z0-9_]*`) are part of a literal.
pub fn pieces(pattern: &str) -> Vec<Piece<'_>> {
    let mut pieces = Vec::new();
    let mut literal_at = 0;
    let mut at = 0;
    while let Some(open) = pattern[at..].find('<') {
        at += open + 1;
        let Some(name) = capture_name(&pattern[at..]) else { continue };
        if literal_at < at - 1 {
            pieces.push(Piece::Literal(&pattern[literal_at..at - 1]));
        }
        pieces.push(Piece::Capture(name));
        at += name.len() + 1;
        literal_at = at;
    }
    if literal_at < pattern.len() {
        pieces.push(Piece::Literal(&pattern[literal_at..]));
    }
    pieces
}

/// Name of the capture whose `<` is just before `text`.
fn capture_name(text: &str) -> Option<&str> {
    let len = text.bytes().take_while(|b| *b == b'_' || b.is_ascii_alphanumeric()).count();
    let (name, rest) = text.split_at(len);
    (is_name(name) && rest.starts_with('>')).then_some(name)
}

fn is_name(name: &str) -> bool {
    name.starts_with(|c: char| c == '_' || c.is_ascii_alphabetic())
        && name.bytes().all(|b| b == b'_' || b.is_ascii_alphanumeric())
}

/// Checks the pattern of a `pattern` stage.
///
/// # Errors
/// Loki's message.
pub fn check_pattern(pattern: &str) -> Result<()> {
    let pieces = checked_pieces(pattern)?;
    let mut names: Vec<&str> = Vec::new();
    let captures = pieces.iter().filter_map(|piece| match piece {
        Piece::Capture(name) => Some(*name),
        Piece::Literal(_) => None,
    });
    for name in captures.filter(|name| *name != "_") {
        if names.contains(&name) {
            return Err(Error::invalid(format!("duplicate capture name ({name}): invalid expression")));
        }
        names.push(name);
    }
    if names.is_empty() { Err(Error::invalid("at least one capture is required")) } else { Ok(()) }
}

/// Checks the pattern of a line filter (`|>`), which must not name its captures.
///
/// # Errors
/// Loki's message.
pub fn check_pattern_filter(pattern: &str) -> Result<()> {
    if pattern.is_empty() {
        return Ok(());
    }
    let named = checked_pieces(pattern)?.into_iter().find_map(|piece| match piece {
        Piece::Capture(name) if name != "_" => Some(name),
        _ => None,
    });
    match named {
        Some(name) => Err(Error::invalid(format!("named captures are not allowed: found '<{name}>'"))),
        None => Ok(()),
    }
}

/// Splits `pattern`, and rejects an empty pattern and adjacent captures.
fn checked_pieces(pattern: &str) -> Result<Vec<Piece<'_>>> {
    let pieces = pieces(pattern);
    if pieces.is_empty() {
        let nothing =
            "parse error at line 1, col 1: syntax error: unexpected $end, expecting IDENTIFIER or LITERAL";
        return Err(Error::invalid(nothing));
    }
    for pair in pieces.windows(2) {
        if let [Piece::Capture(first), Piece::Capture(second)] = pair {
            return Err(Error::invalid(format!(
                "found consecutive capture '<{first}><{second}>': invalid expression"
            )));
        }
    }
    Ok(pieces)
}

/// Checks the expression of a `regexp` stage.
///
/// # Errors
/// The message of Loki or of Go's parser.
pub fn check_regexp(regex: &str) -> Result<()> {
    let regex = GoRegex::new(regex)?;
    let mut names: Vec<&str> = Vec::new();
    for name in regex.group_names().iter().flatten() {
        if !is_name(name) {
            return Err(Error::invalid(format!("invalid extracted label name '{name}'")));
        }
        if names.contains(&name.as_str()) {
            return Err(Error::invalid(format!("duplicate extracted label name '{name}'")));
        }
        names.push(name);
    }
    if names.is_empty() { Err(Error::invalid("at least one named capture must be supplied")) } else { Ok(()) }
}
