//! Decodes forms and query strings, such as `a=1&b=x+y%20z`, as Go's `url.ParseQuery` does.

use crate::error::{HttpError, HttpResult};

/// Maximum number of parameters. A short one takes twenty times its text in memory.
const PAIRS_MAX: usize = 10_000;

/// Appends the names and values in `text` to `pairs`.
///
/// # Errors
/// 400 for an invalid escape, a semicolon as separator, or too many parameters.
pub fn decode(text: &[u8], pairs: &mut Vec<(String, String)>) -> HttpResult<()> {
    for part in text.split(|byte| *byte == b'&').filter(|part| !part.is_empty()) {
        if pairs.len() >= PAIRS_MAX {
            return Err(HttpError::bad_request(format!("the request has more than {PAIRS_MAX} parameters")));
        }
        if part.contains(&b';') {
            return Err(HttpError::bad_request("invalid semicolon separator in query"));
        }
        let split = part.iter().position(|byte| *byte == b'=');
        let (name, value) = match split {
            Some(at) => (&part[..at], &part[at + 1..]),
            None => (part, &b""[..]),
        };
        pairs.push((unescape(name)?, unescape(value)?));
    }
    Ok(())
}

fn unescape(text: &[u8]) -> HttpResult<String> {
    if let Some(digits) = invalid_escape(text) {
        let shown = String::from_utf8_lossy(digits);
        return Err(HttpError::bad_request(format!("invalid URL escape \"%{shown}\"")));
    }
    let spaced: Vec<u8> = text.iter().map(|byte| if *byte == b'+' { b' ' } else { *byte }).collect();
    Ok(percent_encoding::percent_decode(&spaced).decode_utf8_lossy().into_owned())
}

/// Finds the first `%` that is not followed by two hexadecimal digits, and returns up to two bytes after it. Go rejects such input, whereas
/// `percent_encoding` would keep it.
pub fn invalid_escape(text: &[u8]) -> Option<&[u8]> {
    let mut escapes = memchr::memchr_iter(b'%', text).map(|at| &text[at + 1..text.len().min(at + 3)]);
    escapes.find(|digits| digits.len() < 2 || !digits.iter().all(u8::is_ascii_hexdigit))
}
