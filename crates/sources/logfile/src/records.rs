//! Splits a text into records, from which log entries are made: lines, the rows of a table, or the events of
//! a JSON document.
//!
//! `Records::new` detects which of these applies from the start of the text.

use crate::encoding::Encoding;
use crate::events::{Detection, EventSplitter, detect};
use crate::lines::{LINE_BYTES_MAX, LineReader};
use crate::table::Row;
use base::Result;

/// Number of bytes at the start of a text that are sampled to learn the position and format of its timestamps.
const SAMPLE_BYTES: usize = 128 << 10;

/// Reads the records of a text.
pub struct Records<'a> {
    lines: LineReader<'a>,
    /// Extracts events from JSON that is not one object per line.
    splitter: Option<EventSplitter>,
    /// The parser state at the start of a row, if the text is a table.
    table: Option<Row>,
    /// The last event or row.
    event: Vec<u8>,
}

impl<'a> Records<'a> {
    /// Detects the kind of records in `lines`. With `is_live`, it decides on the first complete lines that
    /// allow it, instead of waiting for a full sample.
    ///
    /// # Errors
    /// Errors of the input.
    pub fn new(mut lines: LineReader<'a>, is_live: bool) -> Result<Self> {
        if has_only_returns(lines.peek(SAMPLE_BYTES, is_live)?) {
            lines.split_at_returns();
        }
        let mut is_all = !is_live;
        let splitter = loop {
            let start = lines.peek(SAMPLE_BYTES, is_live)?;
            match detect(start, is_all || start.len() >= SAMPLE_BYTES) {
                Detection::Events(splitter) => break Some(splitter),
                Detection::Lines => break None,
                Detection::Unclear => is_all = !lines.read_more(),
            }
        };
        let start = lines.peek(SAMPLE_BYTES, is_live)?;
        // Lines of JSON have commas and quotes, too.
        let table = Row::detect(lines_of(start)).filter(|_| !start.starts_with(b"{"));
        Ok(Self { lines, splitter, table, event: Vec::new() })
    }

    /// The first records, without consuming them.
    ///
    /// # Errors
    /// Errors of the input, unless there is text before them.
    pub fn sample(&mut self, is_live: bool) -> Result<Vec<Vec<u8>>> {
        let start = self.lines.peek(SAMPLE_BYTES, is_live)?;
        let lines = lines_of(start);
        let Some(mut splitter) = self.splitter.clone() else {
            // `open` is the parser state of a table row that continues on the next line.
            let mut records = Vec::<Vec<u8>>::new();
            let mut open = None;
            for line in lines.filter(|line| !line.is_empty()) {
                match records.last_mut().filter(|_| open.is_some()) {
                    Some(row) => row.extend(b"\n".iter().chain(line)),
                    None => records.push(line.to_vec()),
                }
                open = open.or(self.table).and_then(|mut row| (!row.ends_with(line)).then_some(row));
            }
            return Ok(records);
        };
        lines.for_each(|line| splitter.push(line));
        splitter.finish();
        Ok(std::iter::from_fn(|| splitter.next_event()).collect())
    }

    /// The next record, or `None` at the end.
    ///
    /// # Errors
    /// Errors of the input, after the records before them.
    pub fn next(&mut self) -> Result<Option<&[u8]>> {
        if let (None, Some(row)) = (&self.splitter, self.table) {
            return self.next_row(row);
        }
        let Some(splitter) = &mut self.splitter else { return self.lines.next_line() };
        loop {
            if let Some(event) = splitter.next_event() {
                self.event = event;
                return Ok(Some(&self.event));
            }
            match self.lines.next_line()? {
                Some(line) => splitter.push(line),
                None => {
                    splitter.finish();
                    if !splitter.has_event() {
                        return Ok(None);
                    }
                }
            }
        }
    }

    fn next_row(&mut self, mut row: Row) -> Result<Option<&[u8]>> {
        self.event.clear();
        while let Some(line) = self.lines.next_line()? {
            self.event.extend_from_slice(line);
            // A row that is too long is split. A read error is left for the next call.
            let fits = |length: usize| self.event.len() + length < LINE_BYTES_MAX;
            if row.ends_with(line) || !self.lines.next_length().is_some_and(fits) {
                return Ok(Some(&self.event));
            }
            self.event.push(b'\n');
        }
        Ok(Some(&self.event[..]).filter(|row| !row.is_empty()))
    }

    /// Whether the records are table rows, which are never joined into multi-line entries.
    pub fn is_table(&self) -> bool {
        self.splitter.is_none() && self.table.is_some()
    }

    /// Whether the next record can be returned without waiting for input.
    pub fn has_next(&self) -> bool {
        self.lines.has_line() || self.splitter.as_ref().is_some_and(EventSplitter::has_event)
    }

    /// The legacy encoding that the text is in.
    pub fn legacy_encoding(&self) -> Option<Encoding> {
        self.lines.legacy_encoding()
    }
}

fn lines_of(text: &[u8]) -> impl Iterator<Item = &[u8]> + Clone {
    text.split(|byte| *byte == b'\n').map(|line| line.strip_suffix(b"\r").unwrap_or(line))
}

/// Whether the text uses bare carriage returns as line endings. Quoted cells are ignored, because Excel for Mac writes line feeds in them.
fn has_only_returns(start: &[u8]) -> bool {
    let unquoted = || start.split(|byte| *byte == b'"').step_by(2);
    unquoted().any(|text| text.contains(&b'\r')) && !unquoted().any(|text| text.contains(&b'\n'))
}
