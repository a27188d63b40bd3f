//! Masks one text. The text is searched as it is, and then again after removing each layer of escapes and
//! colour codes.
//!
//! `find` collects the byte ranges to hide: values of built-in kinds, pattern matches, and the values of
//! hidden fields, which `json` locates in valid JSON and `pairs` in any other text. `find_escaped` decodes
//! one layer, calls `find` on the result, and maps the ranges back. For example, `a%40example.com` is
//! recognised as an email address in the second layer. `mask_below` merges the ranges and replaces them.
//!
//! All rules search the original text, so adding a rule can never reveal anything. An edit only replaces some
//! bytes with [`MASK`], possibly in quotes; [`stored_part`] relies on that.

mod escapes;
mod json;
mod pairs;

use crate::MASK;
use crate::rule::{Rule, Rules, hides_field, may_have_field, replacement};
use crate::value_kind::ValueKind;
use escapes::DecodedText;
use model::go_regex::GoRegex;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

/// At most this many nested layers of escapes are searched. A part with more layers is hidden as a whole.
const LAYERS_MAX: usize = 8;

// Byte classes. Most label values contain none of them, and then only patterns need to be searched.
const AT_SIGN: u8 = 1;
const DIGIT: u8 = 2;
const SEPARATOR: u8 = 4;
const ESCAPE: u8 = 8;

/// Up to this length, classifying each byte is cheaper than starting the searches.
const SHORT_TEXT_BYTES: usize = 48;

/// Field paths of the strings whose members can be read only after unescaping, keyed by the start offset of the string's contents.
type StringPaths = BTreeMap<usize, Vec<u8>>;

/// A part of a text that is replaced by the mask.
struct Edit {
    place: Range<usize>,
    /// Number of backslashes before each quote, if the mask must be quoted to be a valid JSON value.
    quote_escapes: Option<usize>,
}

impl Edit {
    fn plain(place: Range<usize>) -> Self {
        Self { place, quote_escapes: None }
    }

    fn quoted(place: Range<usize>) -> Self {
        Self { place, quote_escapes: Some(0) }
    }

    fn shifted(self, offset: usize) -> Self {
        Self { place: self.place.start + offset..self.place.end + offset, ..self }
    }
}

/// The masked text; `None` if it has nothing to hide.
pub fn mask(rules: &Rules, text: &[u8]) -> Option<Vec<u8>> {
    mask_below(rules, "", text)
}

/// Whether `value` begins like an object, array or element. The paths of its fields then continue the path of the value, because protocols
/// and loggers turn any part of a document into a string. Other values, such as `name:80` in `host`, have no members.
pub fn has_members(value: &[u8]) -> bool {
    matches!(value.trim_ascii_start(), [b'{' | b'[' | b'<', ..])
}

/// Like [`mask`], for the value of the field `parent`, which is not hidden as a whole.
pub fn mask_below(rules: &Rules, parent: &str, text: &[u8]) -> Option<Vec<u8>> {
    if rules.is_empty() {
        return None;
    }
    let mut edits = find(rules, parent.as_bytes(), text, 0);
    if edits.is_empty() {
        return None;
    }
    merge(&mut edits);
    let mut masked = Vec::with_capacity(text.len());
    let mut copied = 0;
    for Edit { place, quote_escapes } in edits {
        let quote = quote_escapes.map_or(String::new(), |count| "\\".repeat(count) + "\"");
        // A value has the same hash with and without quotes.
        let value = &text[place.clone()];
        let unquoted =
            value.strip_prefix(quote.as_bytes()).and_then(|rest| rest.strip_suffix(quote.as_bytes()));
        let new = replacement(rules, unquoted.unwrap_or(value));
        for part in [&text[copied..place.start], quote.as_bytes(), new.as_bytes(), quote.as_bytes()] {
            masked.extend_from_slice(part);
        }
        copied = place.end;
    }
    masked.extend_from_slice(&text[copied..]);
    Some(masked)
}

/// Whether no substring of `text` can have anything to hide when it is masked on its own. This is much faster than calling [`mask`] on each
/// part.
pub fn is_clean(rules: &Rules, text: &[u8]) -> bool {
    let may_have_kind = |kind: &ValueKind| match kind {
        ValueKind::Email => memchr::memchr(b'@', text).is_some(),
        ValueKind::Ip | ValueKind::Card => text.iter().any(u8::is_ascii_digit),
    };
    let may_match = |pattern: &GoRegex| {
        pattern.required_literal().is_none_or(|literal| memchr::memmem::find(text, literal).is_some())
    };
    let may_have_value =
        |rule: &Arc<Rule>| rule.kinds.iter().any(may_have_kind) || rule.patterns.iter().any(may_match);
    text.is_empty()
        || !rules.iter().any(may_have_value)
            && memchr::memchr3(b'\\', b'%', b'&', text).is_none()
            && memchr::memchr2(0x1b, 0x9b, text).is_none()
            && !may_have_field(rules, text)
}

/// Like [`mask`], for UTF-8.
pub fn mask_str(rules: &Rules, text: &str) -> Option<String> {
    mask(rules, text.as_bytes()).map(into_string)
}

fn into_string(masked: Vec<u8>) -> String {
    String::from_utf8(masked).unwrap_or_else(|_| MASK.to_owned())
}

/// Like [`mask`], for the value of the field `name`. An empty value stays, because it means the same as a missing label.
pub fn mask_field(rules: &Rules, name: &str, value: &str) -> Option<String> {
    if !value.is_empty() && hides_field(rules, name.as_bytes()) {
        Some(replacement(rules, value.as_bytes()).into_owned())
    } else {
        mask_below(rules, name, value.as_bytes()).map(into_string)
    }
}

/// Returns the longest part of `needle` that a stored text must contain if its masked form contains `needle`. The part may be empty.
pub fn stored_part(needle: &[u8]) -> &[u8] {
    let parts = needle.split(|byte| MASK.as_bytes().contains(byte)).map(|mut part| {
        while let [b'"' | b'\\', rest @ ..] | [rest @ .., b'"' | b'\\'] = part {
            part = rest;
        }
        part
    });
    parts.max_by_key(|part| part.len()).unwrap_or_default()
}

/// Sorts edits, and joins those that overlap or touch: a mask for each digit would show the length of a number.
fn merge(edits: &mut Vec<Edit>) {
    edits.sort_unstable_by_key(|edit| (edit.place.start, Reverse((edit.place.end, edit.quote_escapes))));
    edits.dedup_by(|next, last| {
        let touches = next.place.start <= last.place.end;
        if touches {
            last.place.end = last.place.end.max(next.place.end);
        }
        touches
    });
}

/// Returns a bit mask of the byte classes in `text`. A long text is not inspected, and is assumed to contain
/// all classes.
fn byte_classes(text: &[u8]) -> u8 {
    let class = |byte: &u8| match byte {
        b'@' => AT_SIGN,
        b'0'..=b'9' => DIGIT,
        b':' | b'=' | b'>' => SEPARATOR,
        b'\\' | b'%' | b'&' | 0x1b | 0x9b => ESCAPE,
        _ => 0,
    };
    if text.len() > SHORT_TEXT_BYTES { u8::MAX } else { text.iter().fold(0, |all, byte| all | class(byte)) }
}

/// A cheap check whether `text`, the value at the path `parent`, may contain a hidden field.
fn may_have_field_below(rules: &Rules, parent: &[u8], text: &[u8]) -> bool {
    may_have_field(rules, text) || (!parent.is_empty() && may_have_field(rules, parent))
}

/// Returns the edits for `text`, the value at the path `parent`, in any order. No edit has an empty range.
/// `layer` is the number of layers of escapes that have already been removed.
fn find(rules: &Rules, parent: &[u8], text: &[u8], layer: usize) -> Vec<Edit> {
    let parent: &[u8] = if has_members(text) { parent } else { &[] };
    let mut paths = StringPaths::new();
    let classes = byte_classes(text);
    // In JSON, addresses always lie within strings. Other matches may cover numbers or structural characters.
    let mut addresses = Vec::new();
    let mut matches = Vec::new();
    for rule in rules {
        for kind in &rule.kinds {
            if classes & (if *kind == ValueKind::Email { AT_SIGN } else { DIGIT }) != 0 {
                kind.find(text, if *kind == ValueKind::Card { &mut matches } else { &mut addresses });
            }
        }
        for pattern in &rule.patterns {
            matches.extend(pattern.find_all(text).map(|found| found.range()));
        }
    }
    let mut edits: Vec<Edit> = matches.into_iter().map(Edit::plain).collect();
    let has_fields = classes & SEPARATOR != 0 && may_have_field_below(rules, parent, text);
    if (has_fields || !edits.is_empty()) && json::is_valid(text) {
        merge(&mut edits);
        edits = json::within_values(text, &edits);
        if has_fields {
            paths = json::find_fields(rules, parent, text, &mut edits);
        }
    } else if has_fields {
        edits.extend(pairs::find(rules, parent, text, &mut paths));
    }
    edits.extend(addresses.into_iter().map(Edit::plain));
    edits.retain(|edit| !edit.place.is_empty());
    if classes & ESCAPE != 0 {
        find_escaped(rules, &paths, text, layer, &mut edits);
    }
    edits
}

/// Adds the edits found after removing one layer of escapes, and widens `edits` so that no edit splits an escape.
fn find_escaped(rules: &Rules, paths: &StringPaths, text: &[u8], layer: usize, edits: &mut Vec<Edit>) {
    // The first `own` edits were found in this layer. `escapes` collects the escapes' ranges in `text`, to
    // widen those edits.
    let own = edits.len();
    let mut escapes = Vec::new();
    let mut search = |part: Range<usize>, decoded: DecodedText| {
        if own > 0 {
            escapes.extend(decoded.escapes().map(|place| part.start + place.start..part.start + place.end));
        }
        if layer == LAYERS_MAX {
            return edits.push(Edit::plain(part));
        }
        let parent = paths.get(&part.start).map(Vec::as_slice).unwrap_or_default();
        let found = find(rules, parent, &decoded.text, layer + 1);
        edits.extend(found.into_iter().map(|edit| decoded.source_edit(&edit).shifted(part.start)));
    };
    if let Some(decoded) = DecodedText::without_colours(text) {
        search(0..text.len(), decoded);
    } else {
        // Each part between quotes is decoded on its own, so that an inner value cannot reach beyond its string.
        let mut end = 0;
        while let Some(at) = memchr::memchr3(b'\\', b'%', b'&', &text[end..]).map(|at| end + at) {
            let start = memchr::memrchr(b'"', &text[..at]).map_or(0, |quote| quote + 1);
            end = json::closing_quote(text, at, b'"');
            if let Some(decoded) = DecodedText::without_escapes(&text[start..end]) {
                search(start..end, decoded);
            }
        }
    }
    // Returns the escape that a cut at offset `at` would split.
    let around = |at: usize| {
        escapes.get(escapes.partition_point(|escape| escape.end <= at)).filter(|escape| escape.start < at)
    };
    for Edit { place, .. } in &mut edits[..own] {
        place.start = around(place.start).map_or(place.start, |escape| escape.start);
        place.end = around(place.end).map_or(place.end, |escape| escape.end);
    }
}
