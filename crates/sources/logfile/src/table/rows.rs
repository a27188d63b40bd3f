//! Splits the lines of a table into rows and cells. A quoted cell can go over several lines.

use crate::lines::{LINE_BYTES_MAX, LineReader};
use base::{Error, Result};
use csv::{ByteRecord, ReaderBuilder, Terminator};
use std::collections::VecDeque;
use std::io::Read;

/// A row of a table.
pub struct Row {
    /// The cells without their quotes, and without spaces around them.
    pub cells: Vec<String>,
    /// The lines as they are written, joined by `\n`.
    pub text: Vec<u8>,
    /// Whether the row ends in an open quote, because the text has ended or the row is too long.
    pub is_cut: bool,
}

/// Reads the rows of a text.
pub struct Rows<'a> {
    reader: csv::Reader<RowLines<'a>>,
    record: ByteRecord,
}

impl<'a> Rows<'a> {
    pub fn new(lines: LineReader<'a>, separator: u8) -> Self {
        let input = RowLines { lines, text: Vec::new(), unread: VecDeque::new(), is_cut: false, error: None };
        let reader = ReaderBuilder::new()
            .delimiter(separator)
            .terminator(Terminator::Any(b'\n'))
            .has_headers(false)
            .flexible(true)
            .from_reader(input);
        Self { reader, record: ByteRecord::new() }
    }

    pub fn lines(&self) -> &LineReader<'a> {
        &self.reader.get_ref().lines
    }

    /// The next line as it is written, or `None` at the end.
    ///
    /// # Errors
    /// Errors of the input, after the lines before them.
    pub fn next_line(&mut self) -> Result<Option<&[u8]>> {
        self.reader.get_mut().lines.next_line()
    }

    /// The next row, or `None` at the end.
    ///
    /// # Errors
    /// Errors of the input, after the rows before them.
    pub fn next(&mut self) -> Result<Option<Row>> {
        let read = self.reader.read_byte_record(&mut self.record);
        let has_row = read.map_err(|error| Error::invalid("cannot read a row of CSV").with_source(error))?;
        let input = self.reader.get_mut();
        if !has_row {
            return input.error.take().map_or(Ok(None), Err);
        }
        let cells = self.record.iter().map(|cell| String::from_utf8_lossy(cell).trim().to_owned()).collect();
        let text = std::mem::take(&mut input.text);
        Ok(Some(Row { cells, text, is_cut: std::mem::take(&mut input.is_cut) }))
    }
}

/// Gives the parser one line at a time, so that it never waits for more than its row, and the text of that row is known.
struct RowLines<'a> {
    lines: LineReader<'a>,
    /// The lines of the current row.
    text: Vec<u8>,
    unread: VecDeque<u8>,
    is_cut: bool,
    /// A read error, which the parser sees as the end.
    error: Option<Error>,
}

impl RowLines<'_> {
    fn add_line(&mut self) {
        // The parser asks for a further line of a row only inside quotes.
        let is_in_quotes = !self.text.is_empty();
        let fits = |length: usize| self.text.len() + length < LINE_BYTES_MAX;
        if is_in_quotes && !self.lines.next_length().is_some_and(fits) {
            self.is_cut = true;
            self.unread.extend(b"\"\n");
            return;
        }
        match self.lines.next_line() {
            Ok(Some(line)) => {
                if is_in_quotes {
                    self.text.push(b'\n');
                }
                self.text.extend_from_slice(line);
                self.unread.extend(line);
                self.unread.push_back(b'\n');
            }
            Ok(None) => {}
            Err(error) => self.error = Some(error),
        }
    }
}

impl Read for RowLines<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
        if self.unread.is_empty() {
            self.add_line();
        }
        self.unread.read(buffer)
    }
}
