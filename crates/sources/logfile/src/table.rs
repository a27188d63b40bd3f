//! Reads CSV. With a header, each row becomes a JSON object, so that the rules of JSON lines give its time, its level and its
//! fields. Without one, each row stays as it is written.

mod header;
mod rows;

use crate::lines::{LINE_BYTES_MAX, LineReader};
use base::Result;
use header::{Header, TimeSource, is_regular};
use logline::{Format, Line};
use rows::{Row, Rows};

/// This many cells of a row are examined for quotes.
const EXAMINED_CELLS_MAX: usize = 64;
/// At most this many lines stand above a header.
const TITLE_LINES_MAX: usize = 20;
/// A header below titles needs this many names if none is known. The comma in the time of a text log already makes two cells.
const UNKNOWN_NAMES_MIN: usize = 3;
const SEPARATORS: &[u8] = b",;\t";
/// The line that ends a table in Markdown.
const FENCE: &[u8] = b"```";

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
    /// The number of lines before the table.
    lines_above: usize,
    header: Option<Header>,
    first_rows: Vec<Row>,
}

impl Layout {
    /// Returns the layout if `start` has a table within its first lines. Commas, semicolons or tabs stand between the cells, unless
    /// Excel's line `sep=` names another separator.
    pub fn detect(start: &[u8]) -> Option<Self> {
        let lines = Vec::from_iter(start.split(|byte| *byte == b'\n').take(TITLE_LINES_MAX + 1));
        let stated = stated_separator(lines.first()?);
        let separators = stated.as_ref().map_or(SEPARATORS, std::slice::from_ref);
        let top = usize::from(stated.is_some());
        let at_line =
            |at| separators.iter().filter_map(move |separator| Self::at_line(start, at, *separator));
        let at_top = at_line(top).next();
        if at_top.as_ref().is_some_and(|layout| layout.header.is_some()) {
            return at_top;
        }
        // A program can print a table, so the search ends at the first line of a logger.
        let may_be_title = |at: &usize| Line::parse(lines[*at]).format() == Format::Plain;
        let mut lower = (top..lines.len() - 1).take_while(may_be_title).flat_map(|at| at_line(at + 1));
        lower.find(|layout| layout.has_header_below(&lines[top..layout.lines_above])).or(at_top)
    }

    /// Whether the table has a header that is certain enough for `titles` to be no events of a text log, and no rows.
    fn has_header_below(&self, titles: &[&[u8]]) -> bool {
        let Some(header) = &self.header else { return false };
        let names = header.cells.iter().filter(|cell| !cell.is_empty()).count();
        let is_narrower = |title: &&[u8]| {
            let cells = title.split(|byte| *byte == self.separator);
            cells.filter(|cell| !cell.trim_ascii().is_empty()).count() < names
        };
        let has_known_name = header.time_source == TimeSource::Document || header.has_log_name();
        let rows = &self.first_rows[1..];
        let fills_columns = is_regular(rows) && rows[0].cells.len() >= names;
        (has_known_name || names >= UNKNOWN_NAMES_MIN) && fills_columns && titles.iter().all(is_narrower)
    }

    fn at_line(start: &[u8], lines_above: usize, separator: u8) -> Option<Self> {
        let table = start.splitn(lines_above + 1, |byte| *byte == b'\n').nth(lines_above)?;
        let mut reader = Rows::new(LineReader::new("sample", Box::new(table)), separator);
        let mut next = || reader.next().ok().flatten().filter(|row| row.text != FENCE);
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
        is_table.then_some(Self { separator, lines_above, header, first_rows: rows })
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

/// The separator in Excel's first line, such as `sep=;`.
fn stated_separator(line: &[u8]) -> Option<u8> {
    match line.strip_prefix(b"sep=")? {
        [separator] | [separator, b'\r'] => Some(*separator),
        _ => None,
    }
}

fn has_quoted_cell(row: &Row) -> bool {
    let text = String::from_utf8_lossy(&row.text);
    let is_quoted = |cell: &String| text.contains(&format!("\"{}\"", cell.replace('"', "\"\"")));
    row.cells.iter().take(EXAMINED_CELLS_MAX).any(is_quoted)
}

/// Reads the rows of a table as entries. The lines around it stay as they are written.
pub struct Table<'a> {
    layout: Layout,
    /// The number of lines above the table that have been read.
    titles_read: usize,
    is_behind_fence: bool,
    rows: Rows<'a>,
    entry: RowEntry,
}

impl<'a> Table<'a> {
    pub fn new(lines: LineReader<'a>, layout: Layout) -> Self {
        Self {
            rows: Rows::new(lines, layout.separator),
            layout,
            titles_read: 0,
            is_behind_fence: false,
            entry: RowEntry::default(),
        }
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
        while self.is_behind_fence || self.titles_read < self.layout.lines_above {
            let Some(line) = self.rows.next_line()? else { return Ok(None) };
            let is_for_excel = self.titles_read == 0 && stated_separator(line).is_some();
            self.titles_read += usize::from(!self.is_behind_fence);
            if !is_for_excel && !line.iter().all(|byte| *byte == self.layout.separator) {
                // A date in a title is that of the export, so the line takes the time of the nearest row.
                self.entry = RowEntry { text: line.to_vec(), time_text: Vec::new() };
                return Ok(Some(&self.entry));
            }
        }
        while let Some(row) = self.rows.next()? {
            if row.text == FENCE {
                self.is_behind_fence = true;
                self.entry = RowEntry { text: row.text, time_text: Vec::new() };
                return Ok(Some(&self.entry));
            }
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
