//! Statistics of templates and columns for `trefoil inspect`.

use super::Reader;
use crate::line::layout::reference::{Reference, Source};
use crate::line::layout::streams::StreamId;
use crate::line::layout::table::{Column, ColumnEncoding, Table};
use base::Result;
use std::cmp::Reverse;

/// Statistics of a template.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TemplateStats {
    /// The template, with each slot shown as the encoding of its column: `GET /cart took <integer> ms`. A
    /// long template is truncated.
    pub text: String,
    /// Number of lines with this template.
    pub rows: u32,
}

/// Statistics of a column.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ColumnStats {
    /// Depth of its table: 0 for values of lines, 1 for values of a table in such a column.
    pub depth: u32,
    /// End of the literal in front of its values.
    pub name: String,
    /// Name of the encoding.
    pub encoding: &'static str,
    /// Number of values.
    pub values: u32,
    /// Number of distinct values; `None` if the encoding does not tell.
    pub distinct: Option<u32>,
    /// Bytes of all values.
    pub raw_bytes: u64,
    /// Estimated stored bytes. Streams share the bytes of their section in proportion to their lengths.
    pub stored_bytes: u64,
}

/// Maximum number of templates in a description.
const TEMPLATES_MAX: usize = 1000;
/// Longest literal or constant in the text of a template, in bytes.
const LITERAL_BYTES_MAX: usize = 200;
/// The text of a template is truncated at this many bytes.
const TEXT_BYTES_MAX: usize = 1000;
/// Longest name of a column in bytes.
const NAME_BYTES_MAX: usize = 24;

impl Reader<'_> {
    /// Statistics of templates, the most frequent first, and of columns, the largest first. The columns of a
    /// nested table follow the column that holds it.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn describe(&self) -> Result<(Vec<TemplateStats>, Vec<ColumnStats>)> {
        let table = &self.lines().table;
        let stored = self.streams.get(table.template_ids)?.bytes;
        let mut rows = vec![0u32; table.templates.len()];
        for template in table.template_coding.decode(stored, table.rows as usize, table.templates.len())? {
            if let Some(rows) = rows.get_mut(template as usize) {
                *rows += 1;
            }
        }
        let mut by_frequency: Vec<usize> = (0..rows.len()).collect();
        by_frequency.sort_by_key(|template| Reverse(rows.get(*template)));
        let stats = |at: usize| TemplateStats { text: self.template_text(at), rows: rows[at] };
        let templates = by_frequency.into_iter().take(TEMPLATES_MAX).map(stats).collect();
        let mut columns = Vec::new();
        self.describe_columns(table, 0, &mut columns)?;
        Ok((templates, columns))
    }

    fn template_text(&self, template: usize) -> String {
        let table = &self.lines().table;
        let mut text = String::new();
        let slots = table.templates.slots(template).iter().map(Some).chain([None]);
        for (literal, slot) in table.templates.literals(template).iter().zip(slots) {
            text.push_str(&shorten(literal.bytes_in(&self.lines().literals)));
            match slot.and_then(|column| table.columns.get(*column as usize)) {
                Some(Column { encoding: ColumnEncoding::Constant(value), .. }) => {
                    text.push_str(&shorten(value));
                }
                Some(column) => text.extend(["<", encoding_name(&column.encoding), ">"]),
                None => {}
            }
            if text.len() > TEXT_BYTES_MAX {
                text.push('…');
                break;
            }
        }
        text
    }

    /// Appends statistics for each column in `table`, and returns the whole table's stored size in bytes.
    fn describe_columns(&self, table: &Table, depth: u32, out: &mut Vec<ColumnStats>) -> Result<u64> {
        let names = column_names(table, &self.lines().literals);
        let mut columns = Vec::with_capacity(table.columns.len());
        for (column, name) in table.columns.iter().zip(names) {
            let mut nested = Vec::new();
            let stored_bytes = match &column.encoding {
                ColumnEncoding::Table(table) => self.describe_columns(table, depth + 1, &mut nested)?,
                other => {
                    let streams = streams(other).into_iter().flatten();
                    streams.map(|stream| self.streams.stored_bytes(stream)).sum()
                }
            };
            let stats = ColumnStats {
                depth,
                name,
                encoding: encoding_name(&column.encoding),
                values: column.value_count,
                distinct: match &column.encoding {
                    ColumnEncoding::Constant(_) => Some(1),
                    ColumnEncoding::Dictionary { entry_count, .. } => Some(*entry_count),
                    _ => None,
                },
                raw_bytes: self.value_bytes(column)?,
                stored_bytes,
            };
            columns.push((stats, nested));
        }
        columns.sort_by_key(|(stats, _)| Reverse(stats.stored_bytes));
        let mut stored_bytes = self.streams.stored_bytes(table.template_ids);
        for (stats, nested) in columns {
            stored_bytes += stats.stored_bytes;
            out.push(stats);
            out.extend(nested);
        }
        Ok(stored_bytes)
    }
}

/// Names each column after the last bytes of the literal that precedes it in the first template that uses the
/// column.
fn column_names(table: &Table, literals: &[u8]) -> Vec<String> {
    let mut names: Vec<Option<String>> = vec![None; table.columns.len()];
    for template in 0..table.templates.len() {
        let slots = table.templates.slots(template).iter();
        for (column, literal) in slots.zip(table.templates.literals(template)) {
            if let Some(name @ None) = names.get_mut(*column as usize) {
                let literal = literal.bytes_in(literals);
                let end = literal.get(literal.len().saturating_sub(NAME_BYTES_MAX)..).unwrap_or(literal);
                *name = Some(String::from_utf8_lossy(end).into_owned());
            }
        }
    }
    names.into_iter().map(Option::unwrap_or_default).collect()
}

fn streams(encoding: &ColumnEncoding) -> [Option<StreamId>; 3] {
    match encoding {
        ColumnEncoding::Constant(_) | ColumnEncoding::Table(_) => [None; 3],
        ColumnEncoding::Integer { planes: stream, .. }
        | ColumnEncoding::Hex { packed: stream, .. }
        | ColumnEncoding::Fixed { words: stream, .. } => [Some(*stream), None, None],
        ColumnEncoding::Dictionary { indexes, lengths, words, .. } => {
            [Some(*indexes), Some(*lengths), Some(*words)]
        }
        ColumnEncoding::Raw { lengths, words } => [Some(*lengths), Some(*words), None],
        ColumnEncoding::Reference(Reference { rows, source }) => match source {
            Source::Metadata(_) => [Some(*rows), None, None],
            Source::Time(_, offsets) => [Some(*rows), Some(*offsets), None],
        },
    }
}

fn encoding_name(encoding: &ColumnEncoding) -> &'static str {
    match encoding {
        ColumnEncoding::Constant(_) => "constant",
        ColumnEncoding::Integer { layout, .. } if layout.is_delta => "delta",
        ColumnEncoding::Integer { .. } => "integer",
        ColumnEncoding::Hex { .. } => "hex",
        ColumnEncoding::Dictionary { .. } => "dictionary",
        ColumnEncoding::Raw { .. } => "raw",
        ColumnEncoding::Fixed { .. } => "fixed",
        ColumnEncoding::Table(_) => "table",
        ColumnEncoding::Reference(Reference { source: Source::Metadata(_), .. }) => "metadata",
        ColumnEncoding::Reference(Reference { source: Source::Time(..), .. }) => "time",
    }
}

fn shorten(bytes: &[u8]) -> String {
    match bytes.get(..LITERAL_BYTES_MAX) {
        Some(start) if start.len() < bytes.len() => format!("{}…", String::from_utf8_lossy(start)),
        _ => String::from_utf8_lossy(bytes).into_owned(),
    }
}
