//! Projects templates that are JSON objects, as `| json` reads them.
//!
//! For the field `http_status`, `{"id":"<0>","http":{"path":"<1>","status":<2>}}` becomes `{"http":{"status":<2>}}`. A line that is not
//! JSON at all becomes `-`, on which parsers fail with the same error.

use super::flat_template::{Cursor, FlatTemplate, Next, Position, Segment};
use model::FieldProjection;
use model::fields::{LineFormat, append_key};

/// Maximum nesting depth of an object whose fields are projected. `| json` itself reads much deeper objects.
const DEPTH_MAX: usize = 16;

/// Segments of `template` with the projected `fields`. `None` unless all its lines are well-formed objects
/// with the same fields, or none is JSON.
pub fn project(template: &FlatTemplate, fields: &FieldProjection) -> Option<Vec<Segment<'static>>> {
    parse(template, fields, &mut |_, _| ())
}

/// Calls `visit` with the label name and the value of each field of `template`. Returns false where [`project`] returns `None`.
pub fn visit_fields(template: &FlatTemplate, visit: &mut dyn FnMut(&str, Segment<'_>)) -> bool {
    parse(template, &FieldProjection::new(LineFormat::Json, Vec::new()), visit).is_some()
}

fn parse(
    template: &FlatTemplate,
    fields: &FieldProjection,
    visit: &mut dyn FnMut(&str, Segment<'_>),
) -> Option<Vec<Segment<'static>>> {
    let cursor = template.cursor();
    if is_other_format(cursor) {
        return Some(vec![Segment::Replacement(b"-")]);
    }
    let mut projector =
        JsonProjector { cursor, fields, visit, label_name: String::new(), segments: Vec::new() };
    projector.object(0)?;
    // Some parsers reject a line with anything but white space after the object.
    projector.skip_blanks();
    matches!(projector.cursor.peek(), Next::End).then_some(projector.segments)
}

/// Whether the lines are certainly not JSON: their first non-blank byte does not start an object, array or string. Parsers stop at that
/// byte.
pub fn is_other_format(mut cursor: Cursor<'_>) -> bool {
    loop {
        match cursor.peek() {
            Next::Byte(byte) if !is_blank(byte) => return !matches!(byte, b'{' | b'[' | b'"'),
            Next::Value(alphabet) if alphabet.starts_with_digit() => return true,
            // A word may be empty, so the element after it is checked too.
            Next::Value(alphabet) if alphabet.is_word() => cursor.advance(),
            Next::Byte(_) => cursor.advance(),
            Next::Value(_) | Next::End => return false,
        }
    }
}

struct JsonProjector<'a> {
    cursor: Cursor<'a>,
    fields: &'a FieldProjection,
    visit: &'a mut dyn FnMut(&str, Segment<'_>),
    /// Label name of the object around the cursor: its keys joined by `_`.
    label_name: String,
    /// Projected template so far.
    segments: Vec<Segment<'static>>,
}

impl<'a> JsonProjector<'a> {
    fn skip_blanks(&mut self) {
        self.cursor.skip(is_blank);
    }

    fn object(&mut self, depth: usize) -> Option<()> {
        if !self.cursor.take(b'{') {
            return None;
        }
        self.segments.push(Segment::Replacement(b"{"));
        self.skip_blanks();
        let mut has_more = !self.cursor.take(b'}');
        let mut is_first = true;
        while has_more {
            self.field(depth, &mut is_first)?;
            self.skip_blanks();
            has_more = self.cursor.take(b',');
            if !has_more && !self.cursor.take(b'}') {
                return None;
            }
            self.skip_blanks();
        }
        self.segments.push(Segment::Replacement(b"}"));
        Some(())
    }

    /// Reads a field and adds it to the segments if it is projected, or has projected fields. `is_first` is
    /// true until a field of the object is added.
    fn field(&mut self, depth: usize, is_first: &mut bool) -> Option<()> {
        let start = self.cursor.position;
        let name_len = self.label_name.len();
        let segments_len = self.segments.len();
        let key = self.key()?;
        append_key(&mut self.label_name, key);
        self.skip_blanks();
        if !self.cursor.take(b':') {
            return None;
        }
        self.skip_blanks();
        if !*is_first {
            self.segments.push(Segment::Replacement(b","));
        }
        let len_with_comma = self.segments.len();
        let value_start = self.cursor.position;
        // The value is read before it is known whether the field is needed. Its segments are then replaced by
        // the whole field if that is projected, kept if it contains projected fields, and otherwise removed.
        let has_projected_fields = self.value(start, depth)?;
        (self.visit)(&self.label_name, self.cursor.value_since(value_start, 0));
        if let Some(field) = self.fields.names.iter().position(|name| *name == self.label_name) {
            self.segments.truncate(len_with_comma);
            self.segments.push(Segment::Between(start, self.cursor.position));
            self.segments.push(self.cursor.value_since(value_start, field));
            *is_first = false;
        } else if has_projected_fields {
            *is_first = false;
        } else {
            self.segments.truncate(segments_len);
        }
        self.label_name.truncate(name_len);
        Some(())
    }

    fn key(&mut self) -> Option<&'a str> {
        if !self.cursor.take(b'"') {
            return None;
        }
        let start = self.cursor.position;
        self.cursor.skip(|byte| !matches!(byte, b'"' | b'\\'));
        let key = std::str::from_utf8(self.cursor.text_since(start)?).ok()?;
        self.cursor.take(b'"').then_some(key)
    }

    /// Reads the value of the field that starts at `field_start`. Returns true if it is an object with
    /// projected fields; then these are added to the segments.
    fn value(&mut self, field_start: Position, depth: usize) -> Option<bool> {
        match self.cursor.peek() {
            Next::Byte(b'"') => {
                self.cursor.advance();
                self.cursor.skip_quoted_string().map(|()| false)
            }
            Next::Byte(b'{') if depth < DEPTH_MAX => {
                self.segments.push(Segment::Between(field_start, self.cursor.position));
                let segments_len = self.segments.len();
                self.object(depth + 1)?;
                let braces = 2;
                Some(self.segments.len() > segments_len + braces)
            }
            Next::Byte(b'[') => self.array().map(|()| false),
            _ => self.number_or_word().map(|()| false),
        }
    }

    fn array(&mut self) -> Option<()> {
        let mut closing_brackets: Vec<u8> = Vec::new();
        loop {
            let next = self.cursor.peek();
            self.cursor.advance();
            match next {
                Next::Byte(b'"') => self.cursor.skip_quoted_string()?,
                Next::Byte(b'[') => closing_brackets.push(b']'),
                Next::Byte(b'{') => closing_brackets.push(b'}'),
                Next::Byte(byte @ (b']' | b'}')) if closing_brackets.pop() != Some(byte) => return None,
                Next::Byte(_) => {}
                Next::Value(alphabet) if alphabet.is_word() => {}
                Next::Value(_) | Next::End => return None,
            }
            if closing_brackets.is_empty() {
                return Some(());
            }
        }
    }

    /// Reads a number, `true`, `false` or `null`. Parsers treat anything that starts like a number as a number.
    fn number_or_word(&mut self) -> Option<()> {
        let start = self.cursor.position;
        let is_number = match self.cursor.peek() {
            Next::Byte(byte) => byte == b'-' || byte.is_ascii_digit(),
            Next::Value(alphabet) => alphabet.starts_with_digit(),
            Next::End => false,
        };
        loop {
            match self.cursor.peek() {
                Next::Byte(byte) if is_blank(byte) || matches!(byte, b',' | b'}' | b']') => break,
                Next::Byte(byte) if byte.is_ascii_alphanumeric() || b"+-._".contains(&byte) => {}
                Next::Value(alphabet) if alphabet.is_word() => {}
                _ => return None,
            }
            self.cursor.advance();
        }
        let is_word = matches!(self.cursor.text_since(start), Some(b"true" | b"false" | b"null"));
        (is_word || is_number).then_some(())
    }
}

fn is_blank(byte: u8) -> bool {
    matches!(byte, b' ' | b'\n' | b'\r' | b'\t')
}
