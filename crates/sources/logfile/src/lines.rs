//! Splits a text into lines, and converts them to UTF-8.

use crate::encoding::{self, Encoding};
use crate::read_error::read_error;
use base::{Error, Result};
use std::io::Read;

/// Longer lines are split. Servers reject lines of more than 256 KiB by default.
pub const LINE_BYTES_MAX: usize = 256 << 10;
/// Bytes that are read at once.
const READ_BYTES: usize = 256 << 10;

/// Reads lines without their line breaks (`\n` or `\r\n`).
///
/// The first non-ASCII line decides the encoding. If it is valid UTF-8, all lines keep their bytes, and
/// invalid ones count as damaged. Otherwise a legacy encoding is guessed from that line and the buffered text
/// after it, and is used from then on.
pub struct LineReader<'a> {
    name: String,
    input: Box<dyn Read + 'a>,
    /// Text read from the input. The part before `start` has already been returned.
    buffer: Vec<u8>,
    start: usize,
    /// Number of bytes after `start` that are known to contain no line break.
    searched: usize,
    is_at_end: bool,
    /// Whether a carriage return alone ends a line, too.
    splits_at_returns: bool,
    /// A read error, deferred until the lines before it have been returned.
    error: Option<Error>,
    has_utf8: bool,
    legacy: Option<Encoding>,
    decoded: Vec<u8>,
}

impl<'a> LineReader<'a> {
    /// Lines of `input`, which is called `name` in errors.
    pub fn new(name: &str, input: Box<dyn Read + 'a>) -> Self {
        Self {
            name: name.to_owned(),
            input,
            buffer: Vec::new(),
            start: 0,
            searched: 0,
            is_at_end: false,
            splits_at_returns: false,
            error: None,
            has_utf8: false,
            legacy: None,
            decoded: Vec::new(),
        }
    }

    /// The legacy encoding that lines were decoded from.
    pub fn legacy_encoding(&self) -> Option<Encoding> {
        self.legacy
    }

    /// The next line, or `None` at the end.
    ///
    /// # Errors
    /// Errors of the input, after the lines before them.
    pub fn next_line(&mut self) -> Result<Option<&[u8]>> {
        loop {
            let Some((length, next)) = self.find_line()? else { return Ok(None) };
            let start = self.start;
            self.start += next;
            self.searched = 0;
            // A log that was truncated while its writer had it open begins with zero bytes.
            let zeros = self.buffer[start..start + length].iter().take_while(|byte| **byte == 0).count();
            if zeros > 0 && zeros == length {
                continue;
            }
            return Ok(Some(self.in_utf8(start + zeros, start + length)));
        }
    }

    /// The length of the next line; `None` at the end and before an error.
    pub(crate) fn next_length(&mut self) -> Option<usize> {
        let found = self.find_line().map_err(|error| self.error = Some(error));
        found.ok().flatten().map(|(length, _)| length)
    }

    /// Lets a carriage return alone end a line from now on.
    pub(crate) fn split_at_returns(&mut self) {
        (self.splits_at_returns, self.searched) = (true, 0);
        replace_lone_returns(&mut self.buffer[self.start..]);
    }

    /// Whether the buffer holds a complete line, which can be returned without waiting for input.
    pub fn has_line(&self) -> bool {
        memchr::memchr(b'\n', &self.buffer[self.start..]).is_some()
    }

    /// Returns the next bytes without consuming them: at least `bytes` of them, unless the input ends first.
    /// With `is_live`, it stops reading as soon as it has a complete line.
    ///
    /// # Errors
    /// Errors of the input, unless there is text before them.
    pub fn peek(&mut self, bytes: usize, is_live: bool) -> Result<&[u8]> {
        while self.buffer.len() - self.start < bytes && !self.is_at_end && !(is_live && self.has_line()) {
            self.fill();
            let zeros = self.buffer[self.start..].iter().take_while(|byte| **byte == 0).count();
            self.start += zeros;
            self.searched = 0;
        }
        match self.error.take() {
            Some(error) if self.start == self.buffer.len() => Err(error),
            error => {
                self.error = error;
                Ok(&self.buffer[self.start..])
            }
        }
    }

    /// Reads more text beyond what [`LineReader::peek`] returned. Returns `false` at the end.
    pub fn read_more(&mut self) -> bool {
        if !self.is_at_end {
            self.fill();
        }
        !self.is_at_end
    }

    /// Returns the length of the next line without and with its line break, reading more input as needed.
    fn find_line(&mut self) -> Result<Option<(usize, usize)>> {
        loop {
            let rest = &self.buffer[self.start..];
            if let Some(found) = memchr::memchr(b'\n', &rest[self.searched..]) {
                let end = self.searched + found;
                if end <= LINE_BYTES_MAX {
                    let has_return = end > 0 && rest[end - 1] == b'\r';
                    return Ok(Some((end - usize::from(has_return), end + 1)));
                }
            }
            if rest.len() > LINE_BYTES_MAX {
                let length = start_of_character(rest, LINE_BYTES_MAX);
                return Ok(Some((length, length)));
            }
            if self.is_at_end {
                if !rest.is_empty() {
                    let length = rest.len() - usize::from(rest.ends_with(b"\r"));
                    return Ok(Some((length, rest.len())));
                }
                return self.error.take().map_or(Ok(None), Err);
            }
            self.searched = rest.len();
            self.fill();
        }
    }

    /// Reads more text into the buffer. An error is stored in `error`, and ends the input.
    fn fill(&mut self) {
        self.buffer.drain(..self.start);
        self.start = 0;
        let length = self.buffer.len();
        self.buffer.resize(length + READ_BYTES, 0);
        let read = loop {
            match self.input.read(&mut self.buffer[length..]) {
                Err(error) if error.kind() == std::io::ErrorKind::Interrupted => {}
                result => break result,
            }
        };
        let count = match read {
            Ok(count) => count,
            Err(error) => {
                self.error = Some(read_error(&self.name, error));
                0
            }
        };
        self.is_at_end = count == 0;
        self.buffer.truncate(length + count);
        if self.splits_at_returns {
            replace_lone_returns(&mut self.buffer[length..]);
        }
    }

    /// A part of the buffer, decoded if needed.
    fn in_utf8(&mut self, start: usize, end: usize) -> &[u8] {
        let line = &self.buffer[start..end];
        if line.is_ascii() {
            return &self.buffer[start..end];
        }
        if self.legacy.is_none() {
            if std::str::from_utf8(line).is_ok() {
                self.has_utf8 = true;
            }
            if self.has_utf8 {
                return &self.buffer[start..end];
            }
            // The text after the line is further evidence.
            self.legacy = Some(encoding::guess(&self.buffer[start..]));
        }
        if let Some(legacy) = self.legacy {
            self.decoded.clear();
            self.decoded.extend_from_slice(legacy.decode(&self.buffer[start..end]).as_bytes());
        }
        &self.decoded
    }
}

fn replace_lone_returns(text: &mut [u8]) {
    for at in 0..text.len() {
        if text[at] == b'\r' && text.get(at + 1) != Some(&b'\n') {
            text[at] = b'\n';
        }
    }
}

/// The last position up to `at` that is not inside a character of UTF-8.
fn start_of_character(text: &[u8], at: usize) -> usize {
    let is_continuation = |position: &usize| text.get(*position).is_some_and(|byte| byte & 0xc0 == 0x80);
    (at.saturating_sub(3)..=at).rev().find(|position| !is_continuation(position)).unwrap_or(at)
}

#[cfg(test)]
mod tests;
