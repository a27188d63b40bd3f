//! Replaces the secrets in a line. A JSON line stays valid JSON, whatever was found in it.
//!
//! `edits` sorts the matches and merges those that overlap. For a line of valid JSON, `within_values` then
//! cuts them to the insides of strings and to whole numbers. A number's replacement gets quotes: with the
//! replacement `*`, `{"pin":1234}` becomes `{"pin":"*"}`.

use serde::de::IgnoredAny;
use std::cmp::Reverse;
use std::ops::Range;

/// A secret to replace.
pub struct Edit<'a> {
    pub rule: &'a str,
    pub place: Range<usize>,
    /// The quotation mark around the replacement of a JSON number; empty for other replacements.
    pub quote: &'a str,
}

/// `line` with `replacement(rule, secret)` in place of each secret. Overlapping secrets are merged, and keep the rule of the one that
/// starts first (the longest, on a tie).
pub fn replace<'a>(
    line: &'a str,
    found: Vec<(&'a str, Range<usize>)>,
    mut replacement: impl FnMut(&str, &str) -> String,
) -> String {
    let mut replaced = String::new();
    let mut copied = 0;
    for Edit { rule, place, quote } in edits(line, found) {
        replaced.extend([&line[copied..place.start], quote, &replacement(rule, &line[place.clone()]), quote]);
        copied = place.end;
    }
    replaced + &line[copied..]
}

/// The edits for the secrets that were `found` in `line`, in its order and without overlaps.
pub fn edits<'a>(line: &'a str, mut found: Vec<(&'a str, Range<usize>)>) -> Vec<Edit<'a>> {
    found.retain(|(_, place)| !place.is_empty());
    found.sort_by_key(|(_, place)| (place.start, Reverse(place.end)));
    let mut edits = Vec::new();
    for (rule, place) in found {
        let place = line.floor_char_boundary(place.start)..line.ceil_char_boundary(place.end);
        add(&mut edits, Edit { rule, quote: quote_of_number(line, &place), place });
    }
    let is_json =
        || line.trim_start().starts_with(['{', '[', '"']) && serde_json::from_str::<IgnoredAny>(line).is_ok();
    if !edits.is_empty() && is_json() { within_values(line, &edits) } else { edits }
}

/// Adds an edit, or joins it with the last one if they overlap.
fn add<'a>(edits: &mut Vec<Edit<'a>>, edit: Edit<'a>) {
    match edits.last_mut() {
        Some(last) if edit.place.start < last.place.end => {
            last.place.end = last.place.end.max(edit.place.end);
        }
        _ => edits.push(edit),
    }
}

/// If `place` is a number after a quoted name, returns the quotation mark of that name, and otherwise an empty string. The mark
/// includes its backslashes, because the JSON may be embedded in a line or in another string.
fn quote_of_number<'a>(line: &'a str, place: &Range<usize>) -> &'a str {
    let name =
        line[..place.start].trim_end_matches(' ').strip_suffix(':').and_then(|name| name.strip_suffix('"'));
    match name {
        Some(name) if line[place.clone()].bytes().all(is_of_number) => {
            &line[name.trim_end_matches('\\').len()..=name.len()]
        }
        _ => "",
    }
}

fn is_of_number(byte: u8) -> bool {
    matches!(byte, b'0'..=b'9' | b'-' | b'+' | b'.' | b'e' | b'E')
}

/// Adjusts `edits` to the strings and numbers of the valid `json`, so that no edit covers JSON syntax, half an escape or part of a number.
fn within_values<'a>(json: &str, edits: &[Edit<'a>]) -> Vec<Edit<'a>> {
    let bytes = json.as_bytes();
    let mut fitted = Vec::<Edit<'a>>::new();
    let mut at = 0;
    let mut edit_index = 0;
    let mut is_in_string = false;
    // The edit from which the last fitted one was made.
    let mut last_fitted_index: Option<usize> = None;
    while let (Some(byte), Some(edit)) = (bytes.get(at), edits.get(edit_index)) {
        if edit.place.end <= at {
            edit_index += 1;
            continue;
        }
        // Advance by one unit: a character or escape in a string, a whole number, or one byte of syntax.
        // `quote` is `None` for syntax, which is never replaced.
        let (length, quote) = match byte {
            b'"' => {
                is_in_string = !is_in_string;
                (1, None)
            }
            _ if is_in_string => (character_length(json, at), Some(edit.quote)),
            b'-' | b'0'..=b'9' => {
                (bytes[at..].iter().take_while(|byte| is_of_number(**byte)).count(), Some("\""))
            }
            _ => (1, None),
        };
        if let Some(quote) = quote.filter(|_| edit.place.start < at + length) {
            // Inside a string, only an escaped quote may be added. It has an odd number of backslashes, and
            // so an even length.
            let quote = if is_in_string && quote.len() % 2 == 1 { "" } else { quote };
            match fitted.last_mut() {
                Some(open) if last_fitted_index == Some(edit_index) && open.place.end == at => {
                    open.place.end += length;
                }
                _ => fitted.push(Edit { rule: edit.rule, place: at..at + length, quote }),
            }
            last_fitted_index = Some(edit_index);
        }
        at += length;
    }
    fitted
}

/// Length of the character at `at` in a string of JSON. A pair of surrogates is one character.
fn character_length(json: &str, at: usize) -> usize {
    match &json.as_bytes()[at..] {
        [b'\\', b'u', b'd' | b'D', b'8' | b'9' | b'a' | b'b' | b'A' | b'B', _, _, b'\\', b'u', ..] => 12,
        [b'\\', b'u', ..] => 6,
        [b'\\', ..] => 2,
        _ => json.ceil_char_boundary(at + 1) - at,
    }
}
