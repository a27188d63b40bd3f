//! Lexer for numbers and durations.

use crate::token::TokenKind;

/// Reads the number or duration at the start of `text`. Returns its kind, or `None` if it is malformed, and the number
/// of bytes read.
pub fn scan(text: &str) -> (Option<TokenKind>, usize) {
    let number = NumberScan::scan(text);
    if number.is_well_formed && !starts_alphanumeric(&text[number.len..]) {
        return (Some(TokenKind::Number), number.len);
    }
    match units_len(&text[number.len..]) {
        Ok(units) => (Some(TokenKind::Duration), number.len + units),
        Err(len) => (None, number.len + len),
    }
}

/// The result of scanning a number. For a malformed number, `len` includes the offending byte.
struct NumberScan {
    len: usize,
    is_well_formed: bool,
}

impl NumberScan {
    /// Reads digits with at most one point and one exponent, and underscores between digits. The value is parsed later.
    fn scan(text: &str) -> Self {
        let hexadecimal = text.starts_with("0x") || text.starts_with("0X");
        let bytes = text.as_bytes();
        let is_digit = |at: usize| match (bytes.get(at), hexadecimal) {
            (Some(c), true) => c.is_ascii_hexdigit(),
            (Some(c), false) => c.is_ascii_digit(),
            (None, _) => false,
        };
        let mut at = if hexadecimal { 2 } else { 0 };
        let mut point = false;
        let mut exponent = false;
        let malformed = |len: usize| Self { len: len.min(text.len()), is_well_formed: false };
        loop {
            let next = bytes.get(at + 1).copied();
            match bytes.get(at) {
                _ if is_digit(at) => {}
                Some(b'.') if point || hexadecimal => return malformed(at + 1),
                Some(b'.') => {
                    point = true;
                    if matches!(next, Some(b'_' | b'.')) {
                        return malformed(at + 2);
                    }
                }
                Some(b'e' | b'E') if exponent => return malformed(at + 1),
                Some(b'e' | b'E') => {
                    exponent = true;
                    at += usize::from(matches!(next, Some(b'+' | b'-')));
                    match bytes.get(at + 1) {
                        None => return malformed(at + 1),
                        Some(b'.' | b'_' | b'e' | b'E') => return malformed(at + 2),
                        Some(_) => {}
                    }
                }
                Some(b'_') => match next {
                    None => return malformed(at + 1),
                    Some(b'.' | b'_') => return malformed(at + 2),
                    Some(b'e' | b'E') if !hexadecimal => return malformed(at + 2),
                    Some(_) => {}
                },
                _ => return Self { len: at, is_well_formed: true },
            }
            at += 1;
        }
    }
}

/// Returns the length of the part of a duration that follows its first number, such as `h30m` in `1h30m`. The
/// order of the units is checked later.
///
/// For a malformed duration, the error holds the number of bytes that were consumed.
fn units_len(text: &str) -> Result<usize, usize> {
    let bytes = text.as_bytes();
    let mut at = 0;
    let mut units = "smhdwy";
    loop {
        if !bytes.get(at).is_some_and(|c| units.contains(char::from(*c))) {
            return Err(at);
        }
        at += 1;
        // Skip the second letter of `ms`.
        at += usize::from(bytes.get(at) == Some(&b's'));
        let digits = bytes[at..].iter().take_while(|c| c.is_ascii_digit()).count();
        if digits == 0 {
            break;
        }
        at += digits;
        // Only the first unit can be years.
        units = "smhdw";
    }
    if starts_alphanumeric(&text[at..]) { Err(at + 1) } else { Ok(at) }
}

fn starts_alphanumeric(text: &str) -> bool {
    text.starts_with(|c: char| c == '_' || c.is_ascii_alphanumeric())
}
