//! Lexer for string literals.

use base::{Error, Result};
use query_shared::go;

/// Length in bytes of the string literal at the start of `text`, including its quotes.
///
/// # Errors
/// Prometheus's error message if the literal is malformed.
pub fn scan(text: &str, quote: char) -> Result<usize> {
    if quote == '`' {
        return text[1..]
            .find('`')
            .map(|end| end + 2)
            .ok_or_else(|| Error::invalid("unterminated raw string"));
    }
    let mut at = 1;
    loop {
        let Some(c) = text[at..].chars().next().filter(|c| *c != '\n') else {
            return Err(Error::invalid("unterminated quoted string"));
        };
        at += c.len_utf8();
        match c {
            '\\' => at += escape_len(&text[at..], quote)?,
            c if c == quote => return Ok(at),
            _ => {}
        }
    }
}

/// Length in bytes of an escape sequence without its backslash.
fn escape_len(text: &str, quote: char) -> Result<usize> {
    let not_terminated = || Error::invalid("escape sequence not terminated");
    let first = text.chars().next().ok_or_else(not_terminated)?;
    // `before` is the number of letters before the digits, such as the `x` of `\x41`.
    let (before, digits, radix, largest) = match first {
        'a' | 'b' | 'f' | 'n' | 'r' | 't' | 'v' | '\\' => return Ok(1),
        c if c == quote => return Ok(1),
        '0'..='7' => (0, 3, 8, 255),
        'x' => (1, 2, 16, 255),
        'u' => (1, 4, 16, u32::from(char::MAX)),
        'U' => (1, 8, 16, u32::from(char::MAX)),
        c => return Err(Error::invalid(format!("unknown escape sequence {}", unicode(c)))),
    };
    let mut value = 0u64;
    for at in 0..digits {
        let c = text.chars().nth(before + at).ok_or_else(not_terminated)?;
        let illegal = || Error::invalid(format!("illegal character {} in escape sequence", unicode(c)));
        value = value * u64::from(radix) + u64::from(c.to_digit(radix).ok_or_else(illegal)?);
    }
    if value > u64::from(largest) || (0xD800..0xE000).contains(&value) {
        return Err(Error::invalid("escape sequence is an invalid Unicode code point"));
    }
    Ok(before + digits)
}

/// Formats `c` as `%#U` in Go: `U+0063 'c'`.
fn unicode(c: char) -> String {
    let code = format!("U+{:04X}", u32::from(c));
    if c.is_control() { code } else { format!("{code} '{c}'") }
}

/// Returns the content of a well-formed string literal, with escapes resolved. Unlike in Go, raw strings keep carriage
/// returns, and single quotes may contain any number of characters.
pub fn unquoted(literal: &str) -> Option<String> {
    let quote = literal.chars().next()?;
    let body = literal.strip_prefix(quote)?.strip_suffix(quote)?;
    if quote == '`' { Some(body.to_owned()) } else { go::unescape(body, quote) }
}
