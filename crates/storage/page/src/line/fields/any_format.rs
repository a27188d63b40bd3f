//! Projects templates for `| parse`, which decides the format of each line by its start.
//!
//! Templates of JSON and logfmt are shortened as for the parsers of these formats. Other lines stay whole, because any part of them can
//! decide their format.

use super::flat_template::{Cursor, FlatTemplate, Next, Segment};
use super::{json, logfmt};
use model::FieldProjection;

/// A pair without a value, which keeps a shortened line logfmt whatever follows.
pub const EMPTY_PAIR: &[u8] = b"_= ";

/// Segments of `template` with the projected `fields`. `None` if its lines are needed whole, as they are if they may lack a projected
/// field that is among `computed`.
pub fn project(
    template: &FlatTemplate,
    fields: &FieldProjection,
    computed: &[&str],
) -> Option<Vec<Segment<'static>>> {
    let is_json = begins_object(template.cursor());
    if !is_json && !begins_with_pair(template.cursor()) {
        return None;
    }
    let mut missing = Vec::from_iter(computed.iter().copied().filter(|name| fields.contains(name)));
    if !missing.is_empty() {
        let visit_fields = if is_json { json::visit_fields } else { logfmt::visit_fields };
        visit_fields(template, &mut |name, value| {
            // `| logfmt` skips a pair whose value is empty or malformed, and a number is neither.
            let is_label = if is_json { is_scalar(template, value) } else { template.is_number(&value) };
            missing.retain(|computed| !is_label || *computed != name);
        });
    }
    if !missing.is_empty() {
        return None;
    }
    if is_json {
        return json::project(template, fields);
    }
    let pairs = logfmt::project(template, fields)?;
    Some([Segment::Replacement(EMPTY_PAIR)].into_iter().chain(pairs).collect())
}

fn begins_object(mut cursor: Cursor<'_>) -> bool {
    let has_brace = cursor.take(b'{');
    cursor.skip(|byte| byte == b' ');
    has_brace && cursor.take(b'"')
}

fn begins_with_pair(mut cursor: Cursor<'_>) -> bool {
    let has_letter = matches!(cursor.peek(), Next::Byte(byte) if byte.is_ascii_alphabetic());
    cursor.skip(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'.'));
    has_letter && cursor.take(b'=')
}

/// Whether the JSON `value` is neither `null`, an array nor an object.
fn is_scalar(template: &FlatTemplate, value: Segment<'_>) -> bool {
    let Segment::OtherValue(start, _) = value else { return true };
    let mut cursor = template.cursor();
    cursor.position = start;
    !matches!(cursor.peek(), Next::Byte(b'n' | b'[' | b'{'))
}
