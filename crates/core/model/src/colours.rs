//! Removes the escape sequences with which programs colour their output, so that the words between them can be found.

use memchr::memmem;
use std::borrow::Cow;

/// Returns `text` without ANSI control sequences such as `ESC[0;31m`.
pub fn remove(text: &[u8]) -> Cow<'_, [u8]> {
    match memchr::memchr(0x1b, text) {
        Some(_) => remove_sequences(text, b"\x1b["),
        None => text.into(),
    }
}

/// Like [`remove`], but for JSON text, in which the ESC byte is written as `\u001b`.
pub fn remove_from_json(text: &[u8]) -> Cow<'_, [u8]> {
    match memchr::memchr(b'\\', text) {
        Some(_) => remove_sequences(text, b"\\u001b["),
        None => text.into(),
    }
}

/// Removes each `introducer` with the numbers and the letter that follow it.
fn remove_sequences<'t>(text: &'t [u8], introducer: &[u8]) -> Cow<'t, [u8]> {
    let mut plain = Vec::new();
    let mut from = 0;
    for start in memmem::find_iter(text, introducer) {
        let rest = &text[start + introducer.len()..];
        let numbers = rest.iter().take_while(|byte| matches!(byte, b'0'..=b'?')).count();
        if rest.get(numbers).is_some_and(u8::is_ascii_alphabetic) {
            plain.extend_from_slice(&text[from..start]);
            from = start + introducer.len() + numbers + 1;
        }
    }
    if from == 0 {
        return text.into();
    }
    plain.extend_from_slice(&text[from..]);
    plain.into()
}
