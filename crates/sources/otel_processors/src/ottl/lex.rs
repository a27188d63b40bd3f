//! Splits a statement into tokens.

use base::{Error, Result};
use template::go;

/// A token of a statement.
#[derive(Clone, Debug, PartialEq)]
pub enum Token {
    /// An identifier or keyword.
    Name(String),
    /// A text without its quotes.
    Text(String),
    Int(i64),
    Float(f64),
    Bytes(Vec<u8>),
    Mark(&'static str),
    End,
}

/// Operators and punctuation, longest first.
const MARKS: &[&str] = &[
    "==", "!=", "<=", ">=", "=>", "<", ">", "(", ")", "[", "]", "{", "}", ",", ".", ":", "=", "+", "-", "*",
    "/",
];

/// Splits a statement.
///
/// # Errors
/// An invalid token, which the message quotes.
pub fn tokens(text: &str) -> Result<Vec<Token>> {
    let mut found = Vec::new();
    let mut rest = text.trim_start();
    while !rest.is_empty() {
        let (token, length) = token(rest)?;
        found.push(token);
        rest = rest[length..].trim_start();
    }
    found.push(Token::End);
    Ok(found)
}

/// Reads the token at the start of the non-empty `text`, and returns it with its length in bytes.
fn token(text: &str) -> Result<(Token, usize)> {
    let first = text.as_bytes()[0];
    if first == b'"' {
        let mut escaped = false;
        let end = text.bytes().skip(1).position(|byte| {
            let is_end = byte == b'"' && !escaped;
            escaped = byte == b'\\' && !escaped;
            is_end
        });
        let end = end.ok_or_else(|| Error::invalid(format!("a text has no end: {text}")))?;
        let body = &text[1..=end];
        // A string with an unknown escape, such as `\w`, is meant for a regular expression, so only its
        // quotes are unescaped.
        let plain = go::unescape(body, '"').unwrap_or_else(|| body.replace("\\\"", "\""));
        return Ok((Token::Text(plain), end + 2));
    }
    if let Some(digits) = text.strip_prefix("0x") {
        let length = digits.find(|c: char| !c.is_ascii_hexdigit()).unwrap_or(digits.len());
        let bytes = base::hex::decode(&digits.as_bytes()[..length]);
        let bytes =
            bytes.ok_or_else(|| Error::invalid(format!("{:?} is no list of bytes", &text[..length + 2])))?;
        return Ok((Token::Bytes(bytes), length + 2));
    }
    let is_fraction = first == b'.' && text.as_bytes().get(1).is_some_and(u8::is_ascii_digit);
    if first.is_ascii_digit() || is_fraction {
        let length = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
        let number = &text[..length];
        let token = if number.contains('.') {
            number.parse().ok().map(Token::Float)
        } else {
            number.parse().ok().map(Token::Int)
        };
        return Ok((token.ok_or_else(|| Error::invalid(format!("{number:?} is no number")))?, length));
    }
    if first.is_ascii_alphabetic() || first == b'_' {
        let length = text.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(text.len());
        return Ok((Token::Name(text[..length].to_owned()), length));
    }
    let mark = MARKS.iter().find(|mark| text.starts_with(**mark));
    mark.map(|mark| (Token::Mark(mark), mark.len()))
        .ok_or_else(|| Error::invalid(format!("unexpected {text:?}")))
}
