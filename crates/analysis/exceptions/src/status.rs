//! HTTP status codes in messages. They are the only numbers that tell errors apart: 401 is a wrong key, and 503 an outage.

use std::ops::RangeInclusive;

const CODES: [RangeInclusive<u16>; 6] = [301..=308, 400..=418, 421..=431, 451..=451, 499..=511, 520..=530];
/// A three-digit number after one of these words is a status code.
const NOUNS: [&str; 5] = ["http", "status", "statuscode", "httpstatus", "code"];
/// A three-digit number after one of these words is a status code unless it counts something, as in "returned 404 rows".
const VERBS: [&str; 7] = ["answered", "returned", "responded", "replied", "response", "error", "with"];
/// First words of reason phrases, and of the texts of Python's `requests`.
const REASONS: &str = "Bad Unauthorized Payment Forbidden Not Method Conflict Gone Precondition Unsupported Unprocessable Too \
    Internal Service Gateway Client Server";
/// Number of bytes examined on each side of a number.
const CONTEXT_BYTES: usize = 24;

/// The first status code in the first line of `message`.
pub(crate) fn find(message: &str) -> Option<&str> {
    let line = message.lines().next()?;
    let bytes = line.as_bytes();
    let starts_word = |at: &usize| *at == 0 || !bytes[at - 1].is_ascii_alphanumeric();
    let at = (0..bytes.len()).filter(starts_word).find(|at| is_at(bytes, *at))?;
    line.get(at..at + 3)
}

/// Whether the word that begins at `at` in `text` is a status code. It must be a known code, and the word
/// before or after it must mark it as one, as in `status 503`, `returned 404 for` or `502 Bad Gateway`.
pub(crate) fn is_at(text: &[u8], at: usize) -> bool {
    let Some((digits @ [b'3'..=b'5', b'0'..=b'9', b'0'..=b'9'], after)) = text[at..].split_first_chunk()
    else {
        return false;
    };
    let code = digits.iter().fold(0, |code, digit| code * 10 + u16::from(digit - b'0'));
    let before = &text[at.saturating_sub(CONTEXT_BYTES)..at];
    // The digits are part of something longer, such as a decimal number, an address, a path or a word.
    let is_part = matches!(after, [b'.' | b'-' | b',', b'0'..=b'9', ..])
        || matches!(before, [.., b'0'..=b'9', b'.' | b'-' | b',' | b':'] | [.., b'/'])
        || after.first().is_some_and(u8::is_ascii_alphanumeric);
    if is_part || !CODES.iter().any(|codes| codes.contains(&code)) {
        return false;
    }
    let is_separator = |byte: &u8| !byte.is_ascii_alphanumeric();
    // Single digits are skipped for `HTTP/1.1 503`.
    let previous = before.rsplit(is_separator).find(|word| word.len() > 1).unwrap_or_default();
    let next = after
        .strip_prefix(b" ")
        .and_then(|rest| rest[..rest.len().min(CONTEXT_BYTES)].split(is_separator).next());
    let next = next.unwrap_or_default();
    let follows = |words: &[&str]| words.iter().any(|word| previous.eq_ignore_ascii_case(word.as_bytes()));
    follows(&NOUNS)
        || (follows(&VERBS) && matches!(next, b"" | b"for" | b"from" | b"on" | b"after"))
        || REASONS.split_ascii_whitespace().any(|reason| reason.as_bytes() == next)
}
