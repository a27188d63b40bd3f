//! Helpers that condense API responses into compact tool results and cap their size.

pub mod lines;
pub mod series;
pub mod traces;

use base::unit::{MS_NS, SECOND_NS};
use model::time::rfc3339;
use serde_json::{Map, Value};

/// Largest answer as JSON, in bytes: about 4,000 tokens.
pub const ANSWER_BYTES_MAX: usize = 12_000;

/// Maximum number of labels per item, and maximum characters per label name or value.
const LABELS_MAX: usize = 20;
pub const VALUE_CHARS_MAX: usize = 150;

/// Returns the items of an array, or an empty slice for any other value.
pub fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// The text of a string; empty for any other value.
pub fn text_of(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// A finite number, also from a string.
pub fn number_of(value: &Value) -> Option<f64> {
    value.as_f64().or_else(|| value.as_str()?.parse().ok()).filter(|number: &f64| number.is_finite())
}

/// A whole number, also from a string; 0 for any other value.
pub fn integer_of(value: &Value) -> i64 {
    value.as_i64().or_else(|| value.as_str()?.parse().ok()).unwrap_or(0)
}

/// Truncates `text` to `chars_max` characters, and appends an ellipsis if anything was cut.
pub fn cut(text: &str, chars_max: usize) -> String {
    match text.char_indices().nth(chars_max) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

/// Rounds to two decimals, or to four significant digits below 100, so that counts, times and amounts of money stay exact.
pub fn rounded(number: f64) -> Value {
    let text = if number.abs() >= 100.0 { format!("{number:.2}") } else { format!("{number:.3e}") };
    let mut short: f64 = text.parse().unwrap_or(number);
    // An availability of 0.99996 or 99.996% must not look perfect.
    if number < short && (short == 1.0 || short == 100.0) {
        short = format!("{number:.7e}").parse().unwrap_or(number);
    }
    if short.fract() == 0.0 && short.abs() < 1e15 { (short as i64).into() } else { short.into() }
}

/// RFC 3339, to the millisecond.
pub fn time_text(ts_ns: i64) -> String {
    rfc3339(ts_ns / MS_NS * MS_NS)
}

/// RFC 3339, to the second.
pub fn second_text(ts_ns: i64) -> String {
    rfc3339(ts_ns / SECOND_NS * SECOND_NS)
}

/// Converts name-value pairs into a JSON object of truncated strings.
pub fn labels<'a>(pairs: impl IntoIterator<Item = (&'a str, &'a Value)>) -> Map<String, Value> {
    let short = |(name, value): (&str, &Value)| {
        let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        (cut(name, VALUE_CHARS_MAX), cut(&text, VALUE_CHARS_MAX).into())
    };
    let mut pairs = pairs.into_iter();
    let mut labels: Map<_, _> = pairs.by_ref().take(LABELS_MAX).map(short).collect();
    if let more @ 1.. = pairs.count() {
        labels.insert("…".to_owned(), format!("{more} more").into());
    }
    labels
}

/// Iterates over the fields of an object. Any other value has no fields.
pub fn fields(value: &Value) -> impl Iterator<Item = (&str, &Value)> {
    value.as_object().into_iter().flatten().map(|(name, value)| (name.as_str(), value))
}

/// Adds `notes` to `answer`, and shortens it until its JSON has at most `ANSWER_BYTES_MAX` bytes or all its
/// top-level lists are empty.
///
/// Each round drops the last eighth of the largest list. Every shortened list gets a note, which also counts
/// towards the size.
pub fn finish(mut answer: Value, mut notes: Vec<String>) -> Value {
    let size = |value: &Value| value.to_string().len();
    // `shortened` holds the name and the original length of each list that was cut.
    let own_notes = notes.len();
    let mut shortened = Vec::<(String, usize)>::new();
    loop {
        notes.truncate(own_notes);
        notes.extend(shortened.iter().map(|(name, all)| {
            let shown = items(&answer[name]).len();
            format!("{name} was cut from {all} to {shown} items to keep the answer small; narrow the query")
        }));
        if !notes.is_empty() {
            answer["notes"] = notes.clone().into();
        }
        let lists = fields(&answer).filter(|(name, list)| *name != "notes" && !items(list).is_empty());
        let largest = lists.max_by_key(|(_, list)| size(list)).map(|(name, _)| name.to_owned());
        let Some(name) = largest.filter(|_| size(&answer) > ANSWER_BYTES_MAX) else { return answer };
        let Some(list) = answer[&name].as_array_mut() else { return answer };
        if !shortened.iter().any(|(other, _)| *other == name) {
            shortened.push((name, list.len()));
        }
        list.truncate(list.len() - list.len().div_ceil(8));
    }
}

#[cfg(test)]
mod tests;
