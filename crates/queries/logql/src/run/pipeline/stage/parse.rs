//! `| parse`: the fields of a line in any format that [`logline`] knows become labels. It sets no error.
//!
//! A line of JSON or logfmt goes to the parser of that format, so that its labels are the same as with `| json` and `| logfmt`.

use super::json;
use super::logfmt::{self, Flags};
use super::sanitize::sanitize_value;
use crate::run::pipeline::labels::Name;
use crate::run::pipeline::row::{ParserAction, Row};
use crate::run::pipeline::scratch::Buffers;
use logline::json::begins_object;
use logline::{Line, REQUEST_FIELDS, Value, begins_with_pair, route};
use query_shared::go;
use smallvec::SmallVec;
use std::borrow::Cow;

/// Makes labels of the fields of `text`. Returns whether the line passes.
pub fn parse(text: &[u8], row: &mut Row<'_>, buffers: &mut Buffers) -> bool {
    if row.hints.is_complete(row) {
        return true;
    }
    let start = text.trim_ascii_start();
    let passes = if begins_object(start) {
        json::parse_valid_start(&go::decode_utf8(text), row, &mut buffers.json)
    } else if begins_with_pair(start) {
        let flags = Flags { strict: false, keep_empty: false };
        logfmt::parse(&go::decode_utf8(text), flags, row, [&mut buffers.name, &mut buffers.suffixed])
    } else {
        return parse_text(&Line::parse(text), row, buffers);
    };
    passes && add_request(text, row, buffers)
}

/// Adds the fields of a request that a line of JSON or logfmt has under other names.
fn add_request(text: &[u8], row: &mut Row<'_>, buffers: &mut Buffers) -> bool {
    if row.hints.is_complete(row) {
        return true;
    }
    let missing = missing_fields(REQUEST_FIELDS.into_iter(), row, buffers);
    missing.is_empty() || set_fields(&Line::parse(text), |name| missing.contains(&name), row, buffers)
}

/// The fields of the format are known once a line has matched it, so the line is searched for pairs only if a needed name is none of them.
fn parse_text(line: &Line<'_>, row: &mut Row<'_>, buffers: &mut Buffers) -> bool {
    let hints = row.hints;
    if hints.needs_all() {
        return set_fields(line, |_| true, row, buffers);
    }
    for name in hints.needed_names() {
        if let Some(value) = line.format_field(name)
            && !set_field(name, value, row, buffers)
        {
            return false;
        }
    }
    let missing = missing_fields(hints.needed_names(), row, buffers);
    missing.is_empty() || set_fields(line, |name| missing.contains(&name), row, buffers)
}

/// The fields among `names` that the query needs and no parser has found yet.
fn missing_fields<'n>(
    names: impl Iterator<Item = &'n str>,
    row: &Row<'_>,
    buffers: &mut Buffers,
) -> SmallVec<&'n str, 8> {
    names.filter(|name| label_of(name, row, &mut buffers.suffixed).is_some()).collect()
}

/// Sets the labels for the fields of `line` whose names are wanted. Returns whether the line passes.
fn set_fields(
    line: &Line<'_>,
    wants: impl Fn(&str) -> bool,
    row: &mut Row<'_>,
    buffers: &mut Buffers,
) -> bool {
    let mut passes = true;
    line.fields(wants, |name, value| passes = passes && set_field(name, value, row, buffers));
    passes
}

/// Sets the label for a field, unless its value is empty. Returns whether the line passes.
fn set_field(name: &str, value: Value<'_>, row: &mut Row<'_>, buffers: &mut Buffers) -> bool {
    let Some(label) = label_of(name, row, &mut buffers.suffixed) else { return true };
    let text = if let Value::RouteOf(path) = value {
        buffers.route.clear();
        route::append(path, &mut buffers.route);
        Cow::Borrowed(buffers.route.as_slice())
    } else {
        value.text()
    };
    text.is_empty() || row.set_parsed(label, &sanitize_value(&go::decode_utf8(&text))) != ParserAction::Drop
}

/// Names such as `__error__` are no fields. Many queries test them, and each line would be searched for them in vain.
fn label_of<'n>(field: &'n str, row: &Row<'_>, buffer: &'n mut String) -> Option<Name<'n>> {
    if field.starts_with("__") { None } else { row.label_for_field(field, buffer) }
}
