//! The rows of one row group, as values with Parquet's definition and repetition levels.
//!
//! Parquet stores nested data in flat leaf columns, with two numbers for each entry. The definition level
//! counts the enclosing optional fields and lists that are present. The repetition level is 0 at the start of
//! a row, and otherwise the depth of the list that begins its next item. For example, the map `{a="1",
//! b="2"}` adds two entries to its key column: `a` with definition 1 and repetition 0, and `b` with 1 and 1.
//! An empty map adds one entry with 0 and 0, and no value.

use crate::schema::MAP_COLUMNS;
use bytes::Bytes;
use model::LabelsRef;
use parquet::column::writer::ColumnWriter;
use parquet::data_type::ByteArray;
use parquet::errors::{ParquetError, Result};
use parquet::schema::types::SchemaDescriptor;

/// Memory for the definition and repetition level of one value or null.
const LEVEL_BYTES: usize = 4;
/// Memory for one number, or for the offsets of one string.
const VALUE_BYTES: usize = 8;
/// Approximate number of strings passed to the Parquet writer per batch. Each takes 32 bytes there.
const BATCH_TEXTS: usize = 1024;

/// One leaf column of the schema. Only the value vector for its type is used.
#[derive(Default)]
pub struct Column {
    definition_max: i16,
    definitions: Vec<i16>,
    repetitions: Vec<i16>,
    integers: Vec<i64>,
    floats: Vec<f64>,
    /// Start and end of each text in `bytes`.
    texts: Vec<(u32, u32)>,
    bytes: Vec<u8>,
    /// Positions in `texts` at which the previous row and the current row begin.
    row_starts: (usize, usize),
}

impl Column {
    /// Adds a string and returns the number of bytes that this used. A string equal to the one at the same position in the previous row is
    /// stored only once, because the rows of a stream repeat its labels.
    fn push_text(&mut self, text: &[u8], begins_row: bool) -> usize {
        if begins_row {
            self.row_starts = (self.row_starts.1, self.texts.len());
        }
        let above = self.texts.get(self.row_starts.0 + self.texts.len() - self.row_starts.1).copied();
        if let Some(same) = above.filter(|(start, end)| self.bytes[*start as usize..*end as usize] == *text) {
            self.texts.push(same);
            return 0;
        }
        let start = self.bytes.len() as u32;
        self.bytes.extend_from_slice(text);
        self.texts.push((start, self.bytes.len() as u32));
        text.len()
    }

    pub fn write(self, writer: &mut ColumnWriter<'_>) -> Result<()> {
        let definitions = &self.definitions[..];
        let repetitions = &self.repetitions[..];
        match writer {
            ColumnWriter::Int64ColumnWriter(writer) => {
                writer.write_batch(&self.integers, Some(definitions), Some(repetitions))?;
            }
            ColumnWriter::DoubleColumnWriter(writer) => {
                writer.write_batch(&self.floats, Some(definitions), Some(repetitions))?;
            }
            ColumnWriter::ByteArrayColumnWriter(writer) => {
                let bytes = Bytes::from(self.bytes);
                let mut texts = self
                    .texts
                    .iter()
                    .map(|(start, end)| ByteArray::from(bytes.slice(*start as usize..*end as usize)));
                let mut start = 0;
                while start < repetitions.len() {
                    // A batch must consist of whole rows.
                    let end = (start + BATCH_TEXTS..repetitions.len())
                        .find(|at| repetitions[*at] == 0)
                        .unwrap_or(repetitions.len());
                    let count =
                        definitions[start..end].iter().filter(|level| **level == self.definition_max).count();
                    let batch: Vec<ByteArray> = texts.by_ref().take(count).collect();
                    writer.write_batch(
                        &batch,
                        Some(&definitions[start..end]),
                        Some(&repetitions[start..end]),
                    )?;
                    start = end;
                }
            }
            _ => return Err(ParquetError::General("a column has an unexpected type".to_owned())),
        }
        Ok(())
    }
}

/// Position in the nesting of a row.
#[derive(Clone, Copy, Default)]
struct Levels {
    definition: i16,
    repetition: i16,
    /// Number of lists that enclose the position.
    lists: i16,
}

/// All columns. Each row fills them in the order of the schema.
pub struct Columns {
    pub leaves: Vec<Column>,
    /// Memory of the rows, without spare capacity.
    pub held_bytes: usize,
    /// Bytes of all texts, including repeated ones.
    pub text_bytes: usize,
    /// Index of the leaf column that receives the next value.
    next: usize,
    levels: Levels,
}

impl Columns {
    pub fn new(schema: &SchemaDescriptor) -> Self {
        let leaves = schema
            .columns()
            .iter()
            .map(|leaf| Column { definition_max: leaf.max_def_level(), ..Column::default() });
        Self { leaves: leaves.collect(), held_bytes: 0, text_bytes: 0, next: 0, levels: Levels::default() }
    }

    pub fn end_row(&mut self) {
        debug_assert_eq!(self.next, self.leaves.len(), "the row does not fit the schema");
        self.next = 0;
    }

    /// Adds the levels of one entry to the next leaf column, and returns that column so that the caller can
    /// add the value.
    fn advance(&mut self, has_value: bool) -> &mut Column {
        let column = &mut self.leaves[self.next];
        column.definitions.push(if has_value { column.definition_max } else { self.levels.definition });
        column.repetitions.push(self.levels.repetition);
        self.held_bytes += LEVEL_BYTES + if has_value { VALUE_BYTES } else { 0 };
        self.next += 1;
        column
    }

    /// Leaves the next `leaves` columns without a value.
    pub fn nulls(&mut self, leaves: usize) {
        for _ in 0..leaves {
            self.advance(false);
        }
    }

    pub fn integer(&mut self, value: impl Into<i64>) {
        self.advance(true).integers.push(value.into());
    }

    pub fn float(&mut self, value: f64) {
        self.advance(true).floats.push(value);
    }

    pub fn bytes(&mut self, value: &[u8]) {
        let begins_row = self.levels.repetition == 0;
        self.held_bytes += self.advance(true).push_text(value, begins_row);
        self.text_bytes += value.len();
    }

    pub fn text(&mut self, value: &str) {
        self.bytes(value.as_bytes());
    }

    /// Fills an optional value or group of `leaves` columns.
    pub fn optional<T>(&mut self, leaves: usize, value: Option<T>, fill: impl FnOnce(&mut Self, T)) {
        let Some(value) = value else { return self.nulls(leaves) };
        self.levels.definition += 1;
        fill(self, value);
        self.levels.definition -= 1;
    }

    /// Fills a list whose items have `leaves` columns.
    pub fn list<T>(
        &mut self,
        leaves: usize,
        items: impl IntoIterator<Item = T>,
        fill: impl Fn(&mut Self, T),
    ) {
        let first = self.next;
        let outer = self.levels;
        self.levels = Levels { definition: outer.definition + 1, lists: outer.lists + 1, ..outer };
        for item in items {
            self.next = first;
            fill(self, item);
            self.levels.repetition = self.levels.lists;
        }
        self.levels = outer;
        // An empty list has not advanced, and still needs one entry in each of its columns.
        if self.next == first {
            self.nulls(leaves);
        }
    }

    /// Fills a map. Readers reject repeated keys.
    pub fn map<'a>(&mut self, pairs: impl IntoIterator<Item = (&'a str, &'a str)>) {
        self.list(MAP_COLUMNS, pairs, |row, (key, value)| {
            row.text(key);
            row.text(value);
        });
    }

    pub fn labels(&mut self, labels: LabelsRef<'_>) {
        self.map(labels.iter());
    }
}
