//! Projects templates of `key=value` pairs, which means that it keeps only the pairs that a query reads. Like
//! `| logfmt`, it skips malformed pairs.
//!
//! For the field `ms`, `level=<0> path="<1>" ms=<2>` becomes `ms=<2>`.
//!
//! The parser reads the template, not the lines, so it knows only the alphabet of each value. If a value
//! could change how a line is split into pairs, for example because it may contain a space, the parser gives
//! up and returns `None`.

use super::flat_template::{Cursor, FlatTemplate, Next, Position, Segment};
use model::FieldProjection;
use model::fields::{LineFormat, append_label_name};

/// Segments of `template` with the pairs of the projected `fields`. `None` if values may add pairs or change
/// keys.
pub fn project(template: &FlatTemplate, fields: &FieldProjection) -> Option<Vec<Segment<'static>>> {
    parse(template, fields, &mut |_, _| ())
}

/// Calls `visit` with the label name and the value for each pair in `template` whose key does not start with
/// a digit. Returns false where [`project`] returns `None`.
pub fn visit_fields(template: &FlatTemplate, visit: &mut dyn FnMut(&str, Segment<'_>)) -> bool {
    parse(template, &FieldProjection::new(LineFormat::Logfmt, Vec::new()), visit).is_some()
}

fn parse(
    template: &FlatTemplate,
    fields: &FieldProjection,
    visit: &mut dyn FnMut(&str, Segment<'_>),
) -> Option<Vec<Segment<'static>>> {
    let mut projector =
        LogfmtProjector { cursor: template.cursor(), fields, label_name: String::new(), value_start: None };
    let mut segments = Vec::new();
    loop {
        projector.cursor.skip(is_blank);
        if matches!(projector.cursor.peek(), Next::End) {
            return Some(segments);
        }
        let start = projector.cursor.position;
        let field = projector.pair()?;
        let value_start = projector.value_start.unwrap_or(projector.cursor.position);
        if !projector.label_name.is_empty() && !is_numbered(&projector.label_name) {
            visit(&projector.label_name, projector.cursor.value_since(value_start, 0));
        }
        if let Some(field) = field {
            if !segments.is_empty() {
                segments.push(Segment::Replacement(b" "));
            }
            segments.push(Segment::Between(start, projector.cursor.position));
            segments.push(projector.cursor.value_since(value_start, field));
        }
    }
}

struct LogfmtProjector<'a> {
    cursor: Cursor<'a>,
    fields: &'a FieldProjection,
    /// Label name of the last pair; empty if it is unknown.
    label_name: String,
    /// Start of the value of the last pair, if it has one.
    value_start: Option<Position>,
}

impl LogfmtProjector<'_> {
    /// Reads one pair, or skips malformed input up to the next white space.
    ///
    /// Returns `Some(Some(index))` for a pair of the projected field with that index, `Some(None)` for any
    /// other pair, and `None` if the template cannot be projected.
    fn pair(&mut self) -> Option<Option<usize>> {
        let start = self.cursor.position;
        self.value_start = None;
        self.label_name.clear();
        let field = self.key()?;
        match self.cursor.peek() {
            Next::Byte(b'=') if self.cursor.position != start => self.cursor.advance(),
            // A key without value, or something malformed.
            _ => return self.skip_to_blank().map(|()| field),
        }
        self.value_start = Some(self.cursor.position);
        if self.cursor.take(b'"') {
            self.cursor.skip_quoted_string()?;
            // If the string has a malformed escape, parsers skip everything up to the next white space.
            return self.is_at_end().then_some(field);
        }
        // `is_behind_value` says whether the previous item was a slot of the template, whose value may be
        // empty.
        let mut is_behind_value = false;
        loop {
            match self.cursor.peek() {
                // If the value before the quote is empty, the quote starts a string.
                Next::Byte(b'"') if is_behind_value => return None,
                Next::Byte(b'"' | b'=') => return self.skip_to_blank().map(|()| field),
                Next::Value(alphabet) if !alphabet.is_safe_in_pair() => return None,
                _ if self.is_at_end() => return Some(field),
                next => is_behind_value = matches!(next, Next::Value(_)),
            }
            self.cursor.advance();
        }
    }

    /// Reads a key and returns the position of its field, as [`LogfmtProjector::pair`] does.
    fn key(&mut self) -> Option<Option<usize>> {
        let start = self.cursor.position;
        let starts_with_digit = match self.cursor.peek() {
            Next::Byte(byte) => byte.is_ascii_digit(),
            Next::Value(alphabet) => alphabet.starts_with_digit(),
            Next::End => false,
        };
        loop {
            match self.cursor.peek() {
                _ if self.is_at_end() => break,
                Next::Byte(b'=' | b'"') => break,
                // A non-ASCII key may be invalid UTF-8, which parsers treat as malformed.
                Next::Byte(byte) if !byte.is_ascii() => return None,
                Next::Value(alphabet) if !alphabet.is_word() => return None,
                _ => self.cursor.advance(),
            }
        }
        let Some(key) = self.cursor.text_since(start) else {
            // The key contains a value, so it is unknown. If it starts with a digit, its label name starts with `_` and a digit, and the
            // pair can be skipped unless a projected field has such a name.
            let may_be_projected = self.fields.names.iter().any(|name| is_numbered(name));
            return (starts_with_digit && !may_be_projected).then_some(None);
        };
        append_label_name(&mut self.label_name, std::str::from_utf8(key).ok()?);
        Some(self.fields.names.iter().position(|name| *name == self.label_name))
    }

    /// Advances to the next white space. Returns `None` if a value on the way may contain white space.
    fn skip_to_blank(&mut self) -> Option<()> {
        while !self.is_at_end() {
            if matches!(self.cursor.peek(), Next::Value(alphabet) if !alphabet.is_safe_in_pair()) {
                return None;
            }
            self.cursor.advance();
        }
        Some(())
    }

    /// Whether white space or the end of the line comes next.
    fn is_at_end(&self) -> bool {
        match self.cursor.peek() {
            Next::Byte(byte) => is_blank(byte),
            Next::Value(_) => false,
            Next::End => true,
        }
    }
}

fn is_blank(byte: u8) -> bool {
    byte <= b' '
}

/// Whether a label name may come from a key that starts with a digit, as `_1st` comes from `1st`.
fn is_numbered(name: &str) -> bool {
    matches!(name.as_bytes(), [b'_', b'0'..=b'9', ..])
}
