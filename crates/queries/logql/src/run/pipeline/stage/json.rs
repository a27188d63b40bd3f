//! `| json`: every scalar value in an object becomes a label, named by the path to it.

use super::json_scan::{JsonError, Kind, Stop, Value, for_each_field, unescape};
use super::sanitize::{append_label_name, sanitize_name, sanitize_value};
use crate::run::pipeline::row::{ParserAction, Row};
use std::borrow::Cow;

/// Value of `__error__` for lines that are not valid JSON objects.
pub const JSON_ERROR: &str = "JSONParserErr";

/// Deepest level of objects that is read; a deeper one is an error of its line. The text of an object is
/// scanned once per level, so this bounds the time for a line.
pub const DEPTH_MAX: usize = 128;

/// Buffers of the parser.
#[derive(Debug, Default)]
pub struct JsonScratch {
    /// Label name of the current object, the prefix of the names of its fields.
    prefix: String,
    /// Label name of the current field.
    name: String,
    /// Label name of the current field with the suffix for clashes.
    suffixed: String,
    /// Whether an object of the line was skipped for its depth.
    is_too_deep: bool,
}

/// Makes labels of the fields of the object `text`. Returns whether the line passes.
pub fn parse(text: &str, row: &mut Row<'_>, scratch: &mut JsonScratch) -> bool {
    if row.hints.is_complete(row) {
        return true;
    }
    scratch.prefix.clear();
    scratch.is_too_deep = false;
    match parse_object(text, row, scratch, 0) {
        Ok(()) if scratch.is_too_deep => {
            row.set_parser_error(JSON_ERROR, &format!("objects are nested deeper than {DEPTH_MAX} levels"))
        }
        Ok(()) | Err(Stop::Requested(ParserAction::Continue | ParserAction::Finish)) => true,
        Err(Stop::Requested(ParserAction::Drop)) => false,
        Err(Stop::Error(error)) => set_json_error(row, error),
    }
}

/// Like [`parse`], but a syntax error only ends the reading.
pub fn parse_valid_start(text: &str, row: &mut Row<'_>, scratch: &mut JsonScratch) -> bool {
    scratch.prefix.clear();
    !matches!(parse_object(text, row, scratch, 0), Err(Stop::Requested(ParserAction::Drop)))
}

/// Records that a line is not valid JSON. Returns whether the line passes.
pub fn set_json_error(row: &mut Row<'_>, error: JsonError) -> bool {
    row.set_parser_error(JSON_ERROR, &error.to_string())
}

fn parse_object(
    text: &str,
    row: &mut Row<'_>,
    scratch: &mut JsonScratch,
    depth: usize,
) -> Result<(), Stop<ParserAction>> {
    for_each_field(text, |key, value| match value.kind {
        Kind::String | Kind::Number | Kind::Boolean => parse_field(key, value, row, scratch),
        Kind::Object if depth < DEPTH_MAX => {
            let outer_len = scratch.prefix.len();
            if outer_len > 0 {
                scratch.prefix.push('_');
            }
            append_label_name(&mut scratch.prefix, key);
            let result = if row.hints.needs_prefix(&scratch.prefix) {
                parse_object(value.text, row, scratch, depth + 1)
            } else {
                Ok(())
            };
            scratch.prefix.truncate(outer_len);
            result
        }
        Kind::Object => {
            scratch.is_too_deep = true;
            Ok(())
        }
        Kind::Array | Kind::Null => Ok(()),
    })
}

fn parse_field(
    key: &str,
    value: Value<'_>,
    row: &mut Row<'_>,
    scratch: &mut JsonScratch,
) -> Result<(), Stop<ParserAction>> {
    let JsonScratch { prefix, name, suffixed, .. } = scratch;
    let name = if prefix.is_empty() {
        sanitize_name(key, name)
    } else {
        name.clear();
        name.push_str(prefix);
        name.push('_');
        append_label_name(name, key);
        name
    };
    let Some(name) = row.label_for_field(name, suffixed) else { return Ok(()) };
    let action = match value.kind {
        Kind::String => row.set_parsed(name, &string_value(value.text)),
        _ => row.set_parsed(name, value.text),
    };
    if action == ParserAction::Continue { Ok(()) } else { Err(Stop::Requested(action)) }
}

/// Label value of a JSON string; empty if it has an invalid escape.
pub fn string_value(text: &str) -> Cow<'_, str> {
    match unescape(text) {
        Some(Cow::Borrowed(text)) => sanitize_value(text),
        Some(Cow::Owned(text)) => sanitize_value(&text).into_owned().into(),
        None => "".into(),
    }
}
