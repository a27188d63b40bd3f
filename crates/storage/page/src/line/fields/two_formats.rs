//! Projects templates for the pipeline `| json | logfmt`. Logs Drilldown uses both parsers, although each line has only one format.
//!
//! A line that is not JSON keeps its pairs, prefixed with `-` so that `| json` fails with the same error. A JSON object keeps its fields,
//! unless `| logfmt` could find a pair in it, as in `{"msg":"failed status=500"}`.

use super::flat_template::{FlatTemplate, Next, Segment};
use super::{json, logfmt};
use crate::line::layout::table::{Column, ColumnEncoding};
use crate::line::read::Reader;
use base::Result;
use hashbrown::HashMap;
use model::FieldProjection;

/// Projects the templates of one page.
pub struct TwoFormatProjector<'r> {
    reader: &'r Reader<'r>,
    /// Caches, for each column that has been searched, whether one of its values may contain `=`.
    equals_signs: HashMap<u32, bool>,
}

impl<'r> TwoFormatProjector<'r> {
    pub fn new(reader: &'r Reader<'r>) -> Self {
        Self { reader, equals_signs: HashMap::new() }
    }

    /// Segments of `template` with the projected `fields`. `None` if its lines are needed whole.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn project(
        &mut self,
        template: &FlatTemplate,
        fields: &FieldProjection,
    ) -> Result<Option<Vec<Segment<'static>>>> {
        if json::is_other_format(template.cursor()) {
            let pairs = logfmt::project(template, fields);
            return Ok(pairs.map(|pairs| [Segment::Replacement(b"- ")].into_iter().chain(pairs).collect()));
        }
        let Some(segments) = json::project(template, fields) else { return Ok(None) };
        Ok((!self.may_have_pair(template)?).then_some(segments))
    }

    /// Whether `| logfmt` may find a pair, that is, an `=` that follows white space with no quote in between. After a quote, `| logfmt`
    /// skips the rest of the word. Every field of an object begins with a quote, so the projected line has no pair either.
    fn may_have_pair(&mut self, template: &FlatTemplate) -> Result<bool> {
        let mut cursor = template.cursor();
        let mut may_be_in_key = true;
        loop {
            match cursor.peek() {
                Next::End => return Ok(false),
                Next::Byte(b'=') if may_be_in_key => return Ok(true),
                Next::Byte(b'"') => may_be_in_key = false,
                Next::Byte(byte) => may_be_in_key |= byte <= b' ',
                Next::Value(alphabet) => {
                    may_be_in_key |= !alphabet.is_safe_in_pair();
                    if may_be_in_key
                        && !alphabet.excludes(b'=')
                        && self.may_have_equals_sign(cursor.column())?
                    {
                        return Ok(true);
                    }
                }
            }
            cursor.advance();
        }
    }

    fn may_have_equals_sign(&mut self, index: Option<u32>) -> Result<bool> {
        let columns = &self.reader.lines().table.columns;
        let Some((index, column)) = index.and_then(|index| Some((index, columns.get(index as usize)?)))
        else {
            return Ok(true);
        };
        if let Some(known) = self.equals_signs.get(&index) {
            return Ok(*known);
        }
        let is_found = self.find_equals_sign(column)?;
        self.equals_signs.insert(index, is_found);
        Ok(is_found)
    }

    /// Searches the stored bytes of `column`, without restoring its values.
    fn find_equals_sign(&self, column: &Column) -> Result<bool> {
        let has_sign = |bytes: &[u8]| memchr::memchr(b'=', bytes).is_some();
        match &column.encoding {
            ColumnEncoding::Integer { .. } | ColumnEncoding::Hex { .. } => Ok(false),
            ColumnEncoding::Constant(value) => Ok(has_sign(value)),
            ColumnEncoding::Reference(reference) => Ok(has_sign(reference.source.bytes())),
            ColumnEncoding::Dictionary { words, .. }
            | ColumnEncoding::Raw { words, .. }
            | ColumnEncoding::Fixed { words, .. } => Ok(has_sign(self.reader.streams.get(*words)?.bytes)),
            ColumnEncoding::Table(table) => {
                let mut literals =
                    (0..table.templates.len()).flat_map(|template| table.templates.literals(template));
                if literals.any(|literal| has_sign(literal.bytes_in(&self.reader.lines().literals))) {
                    return Ok(true);
                }
                for nested in &table.columns {
                    if self.find_equals_sign(nested)? {
                        return Ok(true);
                    }
                }
                Ok(false)
            }
        }
    }
}
