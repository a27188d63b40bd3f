//! Matches an annotation or a link in its escaped and unescaped forms.

use percent_encoding::percent_decode_str;
use std::borrow::Cow;

/// At most this many nested layers of escapes are removed. For example, a URL may contain a query with a string literal that contains JSON.
const LAYERS_MAX: usize = 4;

/// Whether `test` holds for `text`, or for what remains when the escapes of URLs and of JSON are resolved layer by layer.
pub(super) fn any_form(text: &str, test: impl Fn(&str) -> bool) -> bool {
    let mut form = Cow::Borrowed(text);
    for _ in 0..=LAYERS_MAX {
        if test(&form) {
            return true;
        }
        let Some(inner) = url_unescaped(&form).or_else(|| json_unescaped(&form)) else { break };
        form = Cow::Owned(inner);
    }
    false
}

/// Resolves the escapes of a URL. Returns `None` if `text` has no percent escape. So a `+` is decoded as a
/// space only in a text that also has such an escape.
fn url_unescaped(text: &str) -> Option<String> {
    if !text.contains('%') {
        return None;
    }
    let spaced = text.replace('+', " ");
    let decoded = percent_decode_str(&spaced).decode_utf8_lossy();
    (decoded != spaced).then(|| decoded.into_owned())
}

/// Resolves the escapes of JSON strings. Returns `None` if `text` has none. The text around the escapes need not be JSON.
fn json_unescaped(text: &str) -> Option<String> {
    /// Lengths of an escaped surrogate pair, of another escaped code point, and of a short escape.
    const ESCAPE_BYTES: [usize; 3] = [12, 6, 2];
    let mut plain = String::new();
    let mut rest = text;
    let mut is_changed = false;
    while let Some(at) = rest.find('\\') {
        let before;
        (before, rest) = rest.split_at(at);
        plain.push_str(before);
        let resolve = |bytes: usize| {
            let (escape, after) = rest.split_at_checked(bytes)?;
            let resolved: char = serde_json::from_str(&format!("\"{escape}\"")).ok()?;
            Some((resolved, after))
        };
        let resolved = ESCAPE_BYTES.into_iter().rev().find_map(resolve);
        is_changed |= resolved.is_some();
        let (character, after) = resolved.unwrap_or(('\\', rest.split_at(1).1));
        plain.push(character);
        rest = after;
    }
    is_changed.then(|| plain + rest)
}
