//! Decodes the log of a container as the Docker API sends it.
//!
//! Each message begins with its time and a space. With a terminal, the messages follow each other. Otherwise each is a frame with a
//! header of eight bytes: the stream, three zeros, and the length in big-endian order.

use base::{Error, Result};
use memchr::memchr;
use model::time::parse_rfc3339;

/// Names of the streams, by the index that the decoder gives them.
pub const STREAMS: [&str; 2] = ["stdout", "stderr"];
const HEADER_BYTES: usize = 8;
/// Docker cuts longer lines into messages of this size.
const PART_BYTES: usize = 16 << 10;
const FRAME_BYTES_MAX: usize = 4 << 20;
/// Longer lines are split, always at the same offsets, so that positions can count their parts.
const LINE_BYTES_MAX: usize = 256 << 10;
/// Longest time in RFC 3339, with the space after it.
const TIME_BYTES_MAX: usize = 36;

/// Callback for each non-empty line. It gets the index of the stream, the time in Unix nanoseconds, and the
/// text.
pub type Sink<'s> = &'s mut dyn FnMut(usize, i64, String);

/// Decodes one log response.
#[derive(Debug)]
pub struct Decoder {
    has_terminal: bool,
    /// Bytes of an incomplete frame.
    rest: Vec<u8>,
    streams: [Lines; 2],
}

impl Decoder {
    /// A decoder for a container with or without a terminal.
    pub fn new(has_terminal: bool) -> Self {
        Self {
            has_terminal,
            rest: Vec::new(),
            streams: [0, 1].map(|stream| Lines { stream, ..Lines::default() }),
        }
    }

    /// Takes the next bytes.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] for a frame that is invalid or reports an error of the daemon.
    pub fn push(&mut self, bytes: &[u8], sink: Sink<'_>) -> Result<()> {
        if self.has_terminal {
            self.streams[0].push(bytes, sink);
            return Ok(());
        }
        self.rest.extend_from_slice(bytes);
        let mut unread = self.rest.as_slice();
        // `kind` is 1 for stdout, 2 for stderr, and 3 for an error of the daemon.
        while let Some((&[kind, _, _, _, length @ ..], after)) = unread.split_first_chunk::<HEADER_BYTES>() {
            let length = u32::from_be_bytes(length) as usize;
            if kind > 3 || length > FRAME_BYTES_MAX {
                return Err(Error::unavailable(format!(
                    "Docker sent a frame of stream {kind} with {length} bytes; the limits are stream 3 and {FRAME_BYTES_MAX} bytes"
                )));
            }
            let Some((message, after)) = after.split_at_checked(length) else { break };
            if kind == 3 {
                let text = String::from_utf8_lossy(&message[..length.min(300)]);
                return Err(Error::unavailable(format!("Docker cannot read the log: {}", text.trim())));
            }
            self.streams[usize::from(kind == 2)].push_message(message, sink);
            unread = after;
        }
        let read = self.rest.len() - unread.len();
        self.rest.drain(..read);
        Ok(())
    }

    /// Takes the number of the lines that were split since the last call.
    pub fn take_split_lines(&mut self) -> u64 {
        self.streams.iter_mut().map(|lines| std::mem::take(&mut lines.split_lines)).sum()
    }

    /// Emits the unterminated last lines of a container that has stopped.
    pub fn finish(&mut self, sink: Sink<'_>) {
        self.streams.iter_mut().for_each(|lines| lines.emit(lines.rest.len(), sink));
    }
}

/// Cuts one stream into lines.
#[derive(Debug, Default)]
struct Lines {
    stream: usize,
    /// Bytes of an incomplete line.
    rest: Vec<u8>,
    /// Whether a part of this line was already emitted, so that `rest` does not begin with a timestamp.
    is_continued: bool,
    /// Time of the previous line, which further lines of the same message share.
    ts_ns: Option<i64>,
    split_lines: u64,
}

impl Lines {
    fn push_message(&mut self, message: &[u8], sink: Sink<'_>) {
        // Each further part of a long line repeats the time.
        let part = (!self.rest.is_empty()).then(|| split_time(message)).flatten();
        self.push(part.map_or(message, |(_, text)| text), sink);
        // Only a message of the full size can be continued by the next one.
        if message.len() < PART_BYTES {
            self.emit(self.rest.len(), sink);
        }
    }

    fn push(&mut self, mut bytes: &[u8], sink: Sink<'_>) {
        while !bytes.is_empty() {
            let end = memchr(b'\n', bytes);
            let (part, others) = bytes.split_at(end.unwrap_or(bytes.len()));
            bytes = others.get(1..).unwrap_or_default();
            self.rest.extend_from_slice(part);
            while self.rest.len() > LINE_BYTES_MAX {
                // Cuts at a UTF-8 character boundary. Continuation bytes have the form 0b10xxxxxx.
                let begins_character = |at: &usize| self.rest[*at] & 0xc0 != 0x80;
                let cut = (LINE_BYTES_MAX - 3..=LINE_BYTES_MAX).rfind(begins_character);
                self.split_lines += u64::from(!self.is_continued);
                self.emit(cut.unwrap_or(LINE_BYTES_MAX), sink);
            }
            if end.is_some() {
                self.emit(self.rest.len(), sink);
            }
        }
    }

    /// Removes the first `length` bytes from `rest`, and passes them to `sink` as a line without its
    /// timestamp.
    fn emit(&mut self, length: usize, sink: Sink<'_>) {
        let mut text = &self.rest[..length];
        if !self.is_continued
            && let Some((ts_ns, after)) = split_time(text)
        {
            (self.ts_ns, text) = (Some(ts_ns), after);
        }
        let text = text.strip_suffix(b"\r").unwrap_or(text);
        if let Some(ts_ns) = self.ts_ns.filter(|_| !text.is_empty()) {
            sink(self.stream, ts_ns, String::from_utf8_lossy(text).into_owned());
        }
        self.rest.drain(..length);
        self.is_continued = !self.rest.is_empty();
    }
}

fn split_time(message: &[u8]) -> Option<(i64, &[u8])> {
    let end = memchr(b' ', &message[..message.len().min(TIME_BYTES_MAX)])?;
    Some((parse_rfc3339(std::str::from_utf8(&message[..end]).ok()?).ok()?, &message[end + 1..]))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIME: &str = "1970-01-01T00:00:00.000000007Z";

    fn frame(kind: u8, text: &str) -> Vec<u8> {
        let message = format!("{TIME} {text}");
        [&[kind, 0, 0, 0], &(message.len() as u32).to_be_bytes(), message.as_bytes()].concat()
    }

    fn decode(has_terminal: bool, bytes: &[u8], step: usize) -> Result<Vec<String>> {
        let mut decoder = Decoder::new(has_terminal);
        let mut lines = Vec::new();
        let mut sink = |stream, ts_ns, text| lines.push(format!("{stream} {ts_ns} {text}"));
        bytes.chunks(step).try_for_each(|chunk| decoder.push(chunk, &mut sink))?;
        decoder.finish(&mut sink);
        Ok(lines)
    }

    #[test]
    fn lines_do_not_depend_on_the_chunks() {
        let part = "x".repeat(PART_BYTES);
        let frames =
            [frame(1, &part), frame(2, "error\n"), frame(1, "end\n"), frame(1, "\n"), frame(1, "last")];
        let terminal = format!("{TIME} a\r\n{TIME} \r\n{TIME} b");
        for step in [1, 7, 100_000] {
            let joined = format!("0 7 {part}end");
            assert_eq!(decode(false, &frames.concat(), step).unwrap(), ["1 7 error", &joined, "0 7 last"]);
            assert_eq!(decode(true, terminal.as_bytes(), step).unwrap(), ["0 7 a", "0 7 b"]);
        }
    }

    #[test]
    fn lines_and_frames_are_bounded() {
        let lines = decode(false, &frame(1, &"é".repeat(PART_BYTES / 2)).repeat(20), 999).unwrap();
        assert_eq!((lines.len(), lines.concat().matches('é').count()), (2, 10 * PART_BYTES));
        for bad in [frame(3, "failed"), frame(9, ""), vec![1, 0, 0, 0, 255, 0, 0, 0]] {
            assert!(decode(false, &bad, 3).is_err());
        }
    }
}
