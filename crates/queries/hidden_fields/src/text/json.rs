//! Masking edits for valid JSON. The result is still valid JSON.

use super::pairs::{self, FieldPath};
use super::{Edit, StringPaths, has_members, may_have_field_below};
use crate::rule::Rules;
use crate::value_kind::skip;
use serde::de::IgnoredAny;
use std::ops::Range;

/// Whether `text` is one object or array.
pub fn is_valid(text: &[u8]) -> bool {
    matches!(text.trim_ascii(), [b'{', .., b'}'] | [b'[', .., b']'])
        && serde_json::from_slice::<IgnoredAny>(text).is_ok()
}

/// Position of the first `quote` from `at` on that is not escaped, or the end of the text.
pub fn closing_quote(text: &[u8], mut at: usize, quote: u8) -> usize {
    while let Some(distance) = text.get(at..).and_then(|rest| memchr::memchr2(quote, b'\\', rest)) {
        if text[at + distance] == quote {
            return at + distance;
        }
        at += distance + 2;
    }
    text.len()
}

/// Returns the offset just after the bracket that closes the one at `at`, or the end of the text. Quoted
/// strings are skipped, and all kinds of brackets are treated alike.
pub fn block_end(text: &[u8], mut at: usize) -> usize {
    let mut depth = 0;
    while let Some(byte) = text.get(at) {
        match byte {
            b'"' => at = closing_quote(text, at + 1, b'"'),
            b'\'' if !text[at - 1].is_ascii_alphanumeric() => at = closing_quote(text, at + 1, b'\''),
            b'{' | b'[' | b'(' => depth += 1,
            b'}' | b']' | b')' if depth == 1 => return at + 1,
            b'}' | b']' | b')' => depth -= 1,
            _ => {}
        }
        at += 1;
    }
    text.len()
}

/// The first string, bracket, number or constant from `at` on.
fn next_token(json: &[u8], at: usize) -> Option<Range<usize>> {
    let start = skip(json, at, |byte| byte <= b' ' || byte == b',' || byte == b':');
    let end = match json.get(start)? {
        b'"' => closing_quote(json, start + 1, b'"') + 1,
        b'{' | b'[' | b'}' | b']' => start + 1,
        _ => skip(json, start, |byte| byte > b' ' && !matches!(byte, b',' | b'}' | b']')),
    };
    Some(start..end)
}

/// Clips the sorted `edits` to the contents of JSON strings, and widens them to cover whole numbers and constants.
pub fn within_values(json: &[u8], mut edits: &[Edit]) -> Vec<Edit> {
    let mut fitted = Vec::new();
    let mut at = 0;
    while let Some(token) = next_token(json, at).filter(|_| !edits.is_empty()) {
        at = token.end;
        edits = &edits[edits.partition_point(|edit| edit.place.end <= token.start)..];
        for Edit { place, .. } in edits.iter().take_while(|edit| edit.place.start < token.end) {
            match json[token.start] {
                b'"' => {
                    fitted.push(Edit::plain(place.start.max(token.start + 1)..place.end.min(token.end - 1)));
                }
                b'{' | b'[' | b'}' | b']' => {}
                _ => fitted.push(Edit::quoted(token.clone())),
            }
        }
    }
    fitted
}

/// Adds edits for the hidden fields of `json`, which is the value at the path `parent`, and for the key-value
/// pairs inside its strings. Returns the field paths of the strings whose members can be searched only after
/// unescaping.
pub fn find_fields(rules: &Rules, parent: &[u8], json: &[u8], edits: &mut Vec<Edit>) -> StringPaths {
    let mut paths = StringPaths::new();
    let mut path = FieldPath::below(parent);
    let mut at = 0;
    let mut is_hidden = false;
    while let Some(token) = next_token(json, at) {
        at = token.end;
        let content = token.start + 1..token.end - 1;
        // `is_hidden` is true if the previous token was a hidden key, which makes this token the value to
        // hide.
        match (json[token.start], std::mem::take(&mut is_hidden)) {
            (b'"', true) => edits.push(Edit::plain(content)),
            (b'{' | b'[', true) => {
                at = block_end(json, token.start);
                edits.push(Edit::quoted(token.start..at));
            }
            (_, true) => edits.push(Edit::quoted(token)),
            (b'{' | b'[', false) => path.enter(),
            (b'}' | b']', false) => path.leave(),
            (b'"', false) => {
                let string = &json[content.clone()];
                let is_key = json[at..].trim_ascii_start().starts_with(b":");
                is_hidden = is_key && path.set_key(string).is_hidden(rules);
                if memchr::memchr3(b':', b'=', b'>', string).is_none() {
                    continue;
                }
                let parent: &[u8] = if !is_key && has_members(string) { path.end() } else { &[] };
                // A string with backslashes is searched later, after one layer of escapes has been removed.
                if string.contains(&b'\\') {
                    paths.extend((!parent.is_empty()).then(|| (content.start, parent.to_vec())));
                } else if may_have_field_below(rules, parent, string) {
                    let found = pairs::find(rules, parent, string, &mut StringPaths::new());
                    edits.extend(found.into_iter().map(|edit| edit.shifted(content.start)));
                }
            }
            _ => {}
        }
    }
    paths
}
