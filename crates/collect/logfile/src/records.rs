//! The parts of a text that can be entries: its lines, or the events of a JSON document.

use crate::encoding::Encoding;
use crate::events::{Detection, EventSplitter, detect};
use crate::lines::LineReader;
use base::Result;

/// Bytes at the start of a text from which the places and spellings of its times are learned.
const SAMPLE_BYTES: usize = 128 << 10;

/// Reads the records of a text.
pub struct Records<'a> {
    lines: LineReader<'a>,
    /// Takes events out of JSON that is no object in each line.
    splitter: Option<EventSplitter>,
    event: Vec<u8>,
}

impl<'a> Records<'a> {
    /// The records of `lines`. `is_live` returns them as soon as a pipe has them.
    ///
    /// # Errors
    /// Errors of the input.
    pub fn new(mut lines: LineReader<'a>, is_live: bool) -> Result<Self> {
        let mut is_all = !is_live;
        let splitter = loop {
            let start = lines.peek(SAMPLE_BYTES, is_live)?;
            match detect(start, is_all || start.len() >= SAMPLE_BYTES) {
                Detection::Events(splitter) => break Some(splitter),
                Detection::Lines => break None,
                Detection::Unclear => is_all = !lines.read_more(),
            }
        };
        Ok(Self { lines, splitter, event: Vec::new() })
    }

    /// The first records, without consuming them.
    ///
    /// # Errors
    /// Errors of the input, unless there is text before them.
    pub fn sample(&mut self, is_live: bool) -> Result<Vec<Vec<u8>>> {
        let start = self.lines.peek(SAMPLE_BYTES, is_live)?;
        let lines = start.split(|byte| *byte == b'\n').map(|line| line.strip_suffix(b"\r").unwrap_or(line));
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
    pub fn next(&mut self) -> Result<Option<&[u8]>> {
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

    /// Whether the next record can be returned without waiting for input.
    pub fn has_next(&self) -> bool {
        self.lines.has_line() || self.splitter.as_ref().is_some_and(EventSplitter::has_event)
    }

    /// The legacy encoding that the text is in.
    pub fn legacy_encoding(&self) -> Option<Encoding> {
        self.lines.legacy_encoding()
    }
}
