//! Splits a text into records, from which log entries are made: lines, the rows of a table, or the events of
//! a JSON document.
//!
//! `Records::new` detects which of these applies from the start of the text.

use crate::encoding::Encoding;
use crate::events::{Detection, EventSplitter, detect};
use crate::lines::LineReader;
use crate::table::{Layout, Table};
use base::Result;

/// Number of bytes at the start of a text that are sampled to learn the position and format of its timestamps.
const SAMPLE_BYTES: usize = 128 << 10;

/// A line, a row or an event.
pub struct Record<'r> {
    pub text: &'r [u8],
    /// The text in which the time is searched. It differs from `text` only for some rows.
    pub time_text: &'r [u8],
}

impl<'r> Record<'r> {
    fn new(text: &'r [u8]) -> Self {
        Self { text, time_text: text }
    }
}

enum Input<'a> {
    Lines(LineReader<'a>),
    Table(Box<Table<'a>>),
}

/// Reads the records of a text.
pub struct Records<'a> {
    input: Input<'a>,
    /// Extracts events from JSON that is not one object per line.
    splitter: Option<EventSplitter>,
    /// The last event.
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
        // JSON has commas and quotes, too.
        let is_json = splitter.is_some() || start.starts_with(b"{");
        let layout = if is_json { None } else { Layout::detect(start) };
        let input = match layout {
            Some(layout) => Input::Table(Box::new(Table::new(lines, layout))),
            None => Input::Lines(lines),
        };
        Ok(Self { input, splitter, event: Vec::new() })
    }

    /// The [`Record::time_text`] of the first records, without consuming them.
    ///
    /// # Errors
    /// Errors of the input, unless there is text before them.
    pub fn sample(&mut self, is_live: bool) -> Result<Vec<Vec<u8>>> {
        let lines = match &mut self.input {
            Input::Lines(lines) => lines_of(lines.peek(SAMPLE_BYTES, is_live)?),
            Input::Table(table) => return Ok(table.sample()),
        };
        let Some(mut splitter) = self.splitter.clone() else {
            return Ok(lines.filter(|line| !line.is_empty()).map(<[u8]>::to_vec).collect());
        };
        lines.for_each(|line| splitter.push(line));
        splitter.finish();
        Ok(std::iter::from_fn(|| splitter.next_event()).collect())
    }

    /// The next record, or `None` at the end.
    ///
    /// # Errors
    /// Errors of the input, after the records before them.
    pub fn next(&mut self) -> Result<Option<Record<'_>>> {
        let lines = match &mut self.input {
            Input::Lines(lines) => lines,
            Input::Table(table) => {
                return Ok(table.next()?.map(|row| Record { text: &row.text, time_text: &row.time_text }));
            }
        };
        let Some(splitter) = &mut self.splitter else { return Ok(lines.next_line()?.map(Record::new)) };
        loop {
            if let Some(event) = splitter.next_event() {
                self.event = event;
                return Ok(Some(Record::new(&self.event)));
            }
            match lines.next_line()? {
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

    fn lines(&self) -> &LineReader<'a> {
        match &self.input {
            Input::Lines(lines) => lines,
            Input::Table(table) => table.lines(),
        }
    }

    /// Whether the records are table rows, which are never joined into multi-line entries.
    pub fn is_table(&self) -> bool {
        matches!(self.input, Input::Table(_))
    }

    /// Whether the next record can be returned without waiting for input.
    pub fn has_next(&self) -> bool {
        self.lines().has_line() || self.splitter.as_ref().is_some_and(EventSplitter::has_event)
    }

    /// The legacy encoding that the text is in.
    pub fn legacy_encoding(&self) -> Option<Encoding> {
        self.lines().legacy_encoding()
    }
}

fn lines_of(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    text.split(|byte| *byte == b'\n').map(|line| line.strip_suffix(b"\r").unwrap_or(line))
}

/// Whether the text uses bare carriage returns as line endings. Quoted cells are ignored, because Excel for Mac writes line feeds in them.
fn has_only_returns(start: &[u8]) -> bool {
    let unquoted = || start.split(|byte| *byte == b'"').step_by(2);
    unquoted().any(|text| text.contains(&b'\r')) && !unquoted().any(|text| text.contains(&b'\n'))
}
