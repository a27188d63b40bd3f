//! Reads the attributes of spans, and sets them as labels of series.

use model::span::RESOURCE;
use model::{LabelsBuilder, LabelsRef};

/// Suffixes of labels that hold typed attributes, whose text is the value: integers, booleans and floats.
pub const TYPE_SUFFIXES: [&str; 3] = ["\u{1f}i", "\u{1f}b", "\u{1f}d"];

/// Maximum number of bytes of a label's value.
const VALUE_BYTES_MAX: usize = 2048;

/// The text of the attribute `name` in the metadata of a span. Lists, maps and bytes have none.
pub fn attribute<'a>(labels: LabelsRef<'a>, name: &str) -> Option<&'a str> {
    find_text(labels, |label| label.strip_prefix(name.as_bytes()))
}

/// The text of the attribute `name` in the labels of a resource.
pub fn resource_attribute<'a>(labels: LabelsRef<'a>, name: &str) -> Option<&'a str> {
    find_text(labels, |label| label.strip_prefix(RESOURCE.as_bytes())?.strip_prefix(name.as_bytes()))
}

/// The text of the first label of which `strip_name` leaves nothing but the suffix of a type. Only this text is checked for
/// UTF-8, because a span is searched for many names.
fn find_text<'a>(
    labels: LabelsRef<'a>,
    strip_name: impl Fn(&'a [u8]) -> Option<&'a [u8]>,
) -> Option<&'a str> {
    let is_suffix = |rest: &[u8]| TYPE_SUFFIXES.iter().any(|suffix| suffix.as_bytes() == rest);
    let has_name = |label| strip_name(label).is_some_and(|rest| rest.is_empty() || is_suffix(rest));
    let (_, text) = labels.pairs().find(|pair| has_name(pair.0))?;
    std::str::from_utf8(text).ok()
}

/// `text`, cut to the length that a label's value may have.
pub fn cut(text: &str) -> &str {
    &text[..text.floor_char_boundary(VALUE_BYTES_MAX)]
}

/// Sets a label unless its value is empty, which means the same as no label.
pub fn set(labels: &mut LabelsBuilder, name: &str, value: &str) {
    if !value.is_empty() {
        labels.set(name, cut(value));
    }
}
