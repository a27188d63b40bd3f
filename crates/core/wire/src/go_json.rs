//! JSON reader that behaves like `jsoniter`, the Go library with which Loki and OpenTelemetry collectors decode requests.
//!
//! It accepts and rejects the same input and reports the same error texts, including the quoted part of the input: clients
//! show these texts to people. Strings are borrowed from the input unless they have escape sequences.

mod object;
mod skip;
mod string;

pub use string::{unescape, unescape_lossy};

use crate::decode_budget::DecodeBudget;
use crate::error::WireError;

/// Kind of a JSON value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ValueKind {
    /// `"…"`
    String,
    /// `{…}`
    Object,
    /// `[…]`
    Array,
    /// `null`
    Null,
    /// `true` or `false`
    Bool,
    /// A number.
    Number,
}

/// Reads a JSON document value by value.
#[derive(Debug)]
pub struct Reader<'a> {
    input: &'a [u8],
    /// Position of the next byte.
    at: usize,
    /// End of the input that has been examined so far. Together with `chunk_len`, it determines the current chunk.
    seen: usize,
    /// Size of the buffer that the reader in Go would have. Its error texts quote only the current buffer. 0 when Go has the
    /// whole input in memory.
    chunk_len: usize,
    /// The error that ended the input early, such as a damaged gzip stream. It is reported instead of an unexpected end.
    end_error: Option<WireError>,
    /// Whether a byte was requested after the end of the input.
    is_at_end: bool,
    /// Memory for the decoded request.
    pub budget: DecodeBudget,
}

/// Size of the buffer in `jsoniter`'s stream decoder.
pub const STREAM_CHUNK_LEN: usize = 512;

/// The error about a value that was skipped, and the JSON of that value.
pub type SkippedValue<'a> = (WireError, &'a [u8]);

impl<'a> Reader<'a> {
    /// Reads `input` like a Go program that has all of it in memory.
    pub fn new(input: &'a [u8]) -> Self {
        let budget = DecodeBudget::new(input.len());
        Self { input, at: 0, seen: 0, chunk_len: 0, end_error: None, is_at_end: false, budget }
    }

    /// Reads `input` like a Go program that reads from a stream. `end_error` is the error with which the stream ends, if any.
    pub fn from_stream(input: &'a [u8], end_error: Option<WireError>) -> Self {
        Self { chunk_len: STREAM_CHUNK_LEN, end_error, ..Self::new(input) }
    }

    /// Reads the next byte that is not whitespace; 0 at the end.
    pub fn next_token(&mut self) -> u8 {
        loop {
            match self.next_byte() {
                b' ' | b'\n' | b'\t' | b'\r' => {}
                other => return other,
            }
        }
    }

    /// Returns the next byte that is not whitespace, without consuming it; 0 at the end.
    pub fn peek_token(&mut self) -> u8 {
        let token = self.next_token();
        self.unread_byte();
        token
    }

    fn next_byte(&mut self) -> u8 {
        match self.input.get(self.at) {
            Some(byte) => {
                self.at += 1;
                self.seen = self.seen.max(self.at);
                *byte
            }
            None => {
                self.is_at_end = true;
                0
            }
        }
    }

    fn unread_byte(&mut self) {
        if !self.is_at_end {
            self.at -= 1;
        }
    }

    /// Reads a value with `decode`. If that fails, the value is skipped, and the inner result has the error.
    ///
    /// # Errors
    /// The error of `decode` if the value is not valid JSON.
    pub fn attempt<T>(
        &mut self,
        decode: impl FnOnce(&mut Self) -> Result<T, WireError>,
    ) -> Result<Result<T, WireError>, WireError> {
        Ok(self.attempt_or_text(decode)?.map_err(|(error, _)| error))
    }

    /// Like [`Reader::attempt`], but the inner error comes with the JSON of the skipped value.
    ///
    /// # Errors
    /// The errors of [`Reader::attempt`].
    pub fn attempt_or_text<T>(
        &mut self,
        decode: impl FnOnce(&mut Self) -> Result<T, WireError>,
    ) -> Result<Result<T, SkippedValue<'a>>, WireError> {
        let start = self.at;
        let error = match decode(self) {
            Ok(value) => return Ok(Ok(value)),
            Err(error) => error,
        };
        (self.at, self.is_at_end) = (start, false);
        if self.skip().is_ok() {
            Ok(Err((error, self.input.get(start..self.at).unwrap_or_default())))
        } else {
            Err(error)
        }
    }

    /// Makes an error about the input before the current position. `operation` is the function of `jsoniter` that would
    /// report it.
    pub fn error(&self, operation: &str, message: impl AsRef<[u8]>) -> WireError {
        if let (true, Some(end_error)) = (self.is_at_end, &self.end_error) {
            return end_error.clone();
        }
        // `jsoniter` quotes 10 and then 50 bytes on each side of the position, but only from its current
        // buffer. Work out which chunk of the input that buffer would hold.
        let chunk_start = match self.chunk_len {
            0 => 0,
            len => self.seen.saturating_sub(1) / len * len,
        };
        let chunk_end = match self.chunk_len {
            0 => self.input.len(),
            len => self.input.len().min(chunk_start + len),
        };
        let context = |distance: usize| {
            let start = self.at.saturating_sub(distance).max(chunk_start);
            let end = (self.at + distance).min(chunk_end);
            self.input.get(start..end).unwrap_or(&[])
        };
        let offset = self.at - self.at.saturating_sub(10).max(chunk_start).min(self.at);
        let mut text = operation.as_bytes().to_vec();
        text.extend_from_slice(b": ");
        text.extend_from_slice(message.as_ref());
        text.extend_from_slice(format!(", error found in #{offset} byte of ...|").as_bytes());
        text.extend_from_slice(context(10));
        text.extend_from_slice(b"|..., bigger context ...|");
        text.extend_from_slice(context(50));
        text.extend_from_slice(b"|...");
        WireError::invalid(text)
    }

    /// Makes an error about an unexpected byte, which is appended to `message`.
    pub fn unexpected_byte(&self, operation: &str, message: &str, byte: u8) -> WireError {
        let mut text = message.as_bytes().to_vec();
        text.push(byte);
        self.error(operation, text)
    }
}

#[cfg(test)]
mod tests;
