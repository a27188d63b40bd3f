//! Splits a log response from the kubelet into lines. Each line begins with its timestamp and a space.

use super::position::Line;
use crate::entry::start_of;
use base::{Error, Result};
use memchr::memchr;
use model::time::parse_rfc3339;

/// Longer lines are split, always at the same offsets, so that positions can count their parts.
pub const LINE_BYTES_MAX: usize = 256 << 10;
/// An error quotes at most this many bytes from the kubelet's message.
const MESSAGE_BYTES_MAX: usize = 300;

/// Cuts an answer into lines.
#[derive(Debug, Default)]
pub struct LineSplitter {
    /// Bytes of an incomplete line.
    rest: Vec<u8>,
    /// Timestamp of a long line whose first part was already emitted.
    continued_ns: Option<i64>,
    /// Number of the lines that were split.
    pub split_lines: u64,
}

impl LineSplitter {
    /// Takes the next bytes, and calls `found` for each complete line.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] for text without a timestamp, which is how the kubelet reports a
    /// failure in the middle of a response.
    pub fn push(&mut self, mut bytes: &[u8], found: &mut impl FnMut(Line)) -> Result<()> {
        while !bytes.is_empty() {
            let end = memchr(b'\n', bytes);
            let (part, others) = bytes.split_at(end.unwrap_or(bytes.len()));
            bytes = others.get(1..).unwrap_or_default();
            self.rest.extend_from_slice(part);
            while self.rest.len() > LINE_BYTES_MAX {
                // Cuts at a UTF-8 character boundary. A character has at most three bytes after its first
                // one.
                let is_first_byte = |at: &usize| self.rest[*at] & 0xc0 != 0x80;
                let cut = (LINE_BYTES_MAX - 3..=LINE_BYTES_MAX).rfind(is_first_byte);
                self.split_lines += u64::from(self.continued_ns.is_none());
                let line = self.take(cut.unwrap_or(LINE_BYTES_MAX))?;
                self.continued_ns = Some(line.ts_ns);
                found(line);
            }
            if end.is_some() {
                found(self.take(self.rest.len())?);
            }
        }
        Ok(())
    }

    /// The last line of an answer, if it has no line break.
    ///
    /// # Errors
    /// The errors of [`LineSplitter::push`].
    pub fn finish(mut self) -> Result<Option<Line>> {
        (!self.rest.is_empty()).then(|| self.take(self.rest.len())).transpose()
    }

    fn take(&mut self, length: usize) -> Result<Line> {
        let text = String::from_utf8_lossy(&self.rest[..length]);
        let timed = || {
            let (time, text) = text.split_once(' ')?;
            Some((parse_rfc3339(time).ok()?, text))
        };
        let Some((ts_ns, text)) = self.continued_ns.take().map(|ts_ns| (ts_ns, &*text)).or_else(timed) else {
            return Err(Error::unavailable(format!(
                "the kubelet says: {}",
                start_of(&text, MESSAGE_BYTES_MAX)
            )));
        };
        let line = Line { ts_ns, text: text.strip_suffix('\r').unwrap_or(text).to_owned() };
        self.rest.drain(..length);
        Ok(line)
    }
}
