//! Reads CSV. With a header, each row becomes a JSON object, so that the rules of JSON lines give its time, its level and its
//! fields. Without one, each row stays as it is written.

mod header;
mod rows;

use crate::lines::{LINE_BYTES_MAX, LineReader};
use base::Result;
use header::{Header, TimeSource, is_regular};
use rows::{Row, Rows};

/// This many cells of a row are examined for quotes.
const EXAMINED_CELLS_MAX: usize = 64;

/// A row as a log entry.
#[derive(Default)]
pub struct RowEntry {
    pub text: Vec<u8>,
    /// The text in which the time is searched.
    pub time_text: Vec<u8>,
}

/// The form of a table, as its first rows show it.
pub struct Layout {
    separator: u8,
    header: Option<Header>,
    first_rows: Vec<Row>,
}

impl Layout {
    /// Returns the layout if `start` begins a table with commas, semicolons or tabs between its cells.
    pub fn detect(start: &[u8]) -> Option<Self> {
        b",;\t".iter().find_map(|separator| Self::with_separator(start, *separator))
    }

    fn with_separator(start: &[u8], separator: u8) -> Option<Self> {
        let mut reader = Rows::new(LineReader::new("sample", Box::new(start)), separator);
        let mut next = || reader.next().ok().flatten();
        let mut rows = vec![next().filter(|first| first.cells.len() > 1)?];
        rows.extend(std::iter::from_fn(next));
        let [first, others @ ..] = &rows[..] else { return None };
        // A stray quote would merge all following lines into one row.
        let has_lines = |row: &Row| row.text.contains(&b'\n');
        let has_stray_quote = rows.iter().find(|row| has_lines(row)).is_some_and(|row| row.is_cut);
        if others.is_empty() || has_stray_quote {
            return None;
        }
        let header = Header::detect(first, others, separator);
        let is_table = header.is_some() || (is_regular(&rows) && rows.iter().any(has_quoted_cell));
        is_table.then_some(Self { separator, header, first_rows: rows })
    }

    /// Returns `None` for a row without content, and for the header, which joined files have several times.
    fn entry(&self, row: &Row) -> Option<RowEntry> {
        if row.cells.iter().all(String::is_empty) {
            return None;
        }
        let Some(header) = &self.header else {
            return Some(RowEntry { text: row.text.clone(), time_text: row.text.clone() });
        };
        if row.cells == header.cells {
            return None;
        }
        let document = header.document(row);
        let time_text = match header.time_source {
            TimeSource::Document => document.clone(),
            TimeSource::Column(at) => row.cells.get(at).cloned().unwrap_or_default().into_bytes(),
            TimeSource::Text => row.text.clone(),
        };
        // Names and escapes can make a row longer than servers accept.
        let text = if document.len() <= LINE_BYTES_MAX { document } else { row.text.clone() };
        Some(RowEntry { text, time_text })
    }
}

fn has_quoted_cell(row: &Row) -> bool {
    let text = String::from_utf8_lossy(&row.text);
    let is_quoted = |cell: &String| text.contains(&format!("\"{}\"", cell.replace('"', "\"\"")));
    row.cells.iter().take(EXAMINED_CELLS_MAX).any(is_quoted)
}

/// Reads the rows of a table as entries.
pub struct Table<'a> {
    layout: Layout,
    rows: Rows<'a>,
    entry: RowEntry,
}

impl<'a> Table<'a> {
    pub fn new(lines: LineReader<'a>, layout: Layout) -> Self {
        Self { rows: Rows::new(lines, layout.separator), layout, entry: RowEntry::default() }
    }

    pub fn lines(&self) -> &LineReader<'a> {
        self.rows.lines()
    }

    /// The [`RowEntry::time_text`] of the first rows.
    pub fn sample(&self) -> Vec<Vec<u8>> {
        let entries = self.layout.first_rows.iter().filter_map(|row| self.layout.entry(row));
        entries.map(|entry| entry.time_text).collect()
    }

    /// The next entry, or `None` at the end.
    ///
    /// # Errors
    /// Errors of the input, after the entries before them.
    pub fn next(&mut self) -> Result<Option<&RowEntry>> {
        while let Some(row) = self.rows.next()? {
            if let Some(entry) = self.layout.entry(&row) {
                self.entry = entry;
                return Ok(Some(&self.entry));
            }
        }
        Ok(None)
    }
}

#[cfg(test)]
mod tests;
