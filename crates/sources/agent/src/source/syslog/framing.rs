//! Splits a TCP stream into syslog messages (RFC 6587). A message either has its length in front, as in `12
//! <34>1 - …`, or ends with a line break or a zero byte.
//!
//! Python's `SysLogHandler` ends each message with a zero byte, and leaves the line breaks of a traceback in
//! it. A line break therefore ends a message only once it is clear that no zero byte will: the previous
//! message ended with a line break, a later line starts a new message, or the caller has stopped waiting
//! (`Framing::stop_waiting`).

/// Maximum number of digits of a length.
const DIGITS_MAX: usize = 9;
/// A message of several lines may be this many times as long as one line.
const LINES_FACTOR: usize = 8;

/// The part of a long message that is still to be discarded.
#[derive(Clone, Copy)]
enum Excess {
    None,
    Bytes(usize),
    RestOfLine,
}

/// The framing state of one connection. It finds the same messages no matter how the network divides the
/// stream.
pub struct Framing {
    bytes_max: usize,
    excess: Excess,
    /// The byte that ends a message of the format `raw`, which need not begin with a priority.
    raw_delimiter: Option<u8>,
    /// Whether the last message ended with a line break.
    ends_at_line_breaks: bool,
    /// Whether a complete line is held back until later bytes show whether it is a whole message.
    is_waiting: bool,
    /// Number of messages that were truncated.
    pub truncated_count: u64,
}

impl Framing {
    /// Messages that are longer than `bytes_max` are truncated.
    pub fn new(bytes_max: usize) -> Self {
        Self {
            bytes_max: bytes_max.max(1),
            excess: Excess::None,
            raw_delimiter: None,
            ends_at_line_breaks: false,
            is_waiting: false,
            truncated_count: 0,
        }
    }

    /// Frames messages of any content, which have a length in front or end with `delimiter`.
    pub fn raw(self, delimiter: u8) -> Self {
        Self { raw_delimiter: Some(delimiter), ..self }
    }

    /// Whether a complete line is held back, because a zero byte may follow. Call [`Framing::stop_waiting`] if nothing arrives.
    pub fn is_waiting(&self) -> bool {
        self.is_waiting
    }

    /// Stops waiting for a zero byte, so that line breaks end the messages that have arrived.
    pub fn stop_waiting(&mut self) {
        self.ends_at_line_breaks |= std::mem::take(&mut self.is_waiting);
    }

    /// Returns the index of the byte that ends the message at the front of `rest`, whose first line ends at
    /// `line_end`. Returns `None` if more bytes must arrive first.
    fn end_of_lines(&self, rest: &[u8], line_end: usize) -> Option<usize> {
        if self.ends_at_line_breaks
            || self.raw_delimiter.is_some()
            || !has_priority(rest)
            || line_end > self.bytes_max
        {
            return Some(line_end);
        }
        let lines_bytes_max = self.bytes_max.saturating_mul(LINES_FACTOR);
        let window = &rest[..rest.len().min(lines_bytes_max.saturating_add(1))];
        let zero = memchr::memchr(0, window);
        let text = &window[..zero.unwrap_or(window.len())];
        // If a later line starts a new message, this sender separates messages by line breaks.
        if memchr::memchr_iter(b'\n', text).any(|at| has_priority(without_length(&text[at + 1..]))) {
            return Some(line_end);
        }
        // A longer text is divided at its line breaks, because truncating it would lose the end of a traceback.
        zero.or((window.len() > lines_bytes_max).then_some(line_end))
    }

    fn message_end(&self, text: &[u8]) -> Option<usize> {
        self.raw_delimiter.map_or_else(|| line_end(text), |delimiter| memchr::memchr(delimiter, text))
    }

    /// Takes the complete messages from the front of `buffer`.
    pub fn take_messages(&mut self, buffer: &mut Vec<u8>) -> Vec<String> {
        let mut messages = Vec::new();
        let mut start = 0;
        self.is_waiting = false;
        while start < buffer.len() {
            let Some((text, used)) = self.step(&buffer[start..]) else { break };
            let text = String::from_utf8_lossy(text);
            messages.extend(Some(text.trim_end()).filter(|text| !text.is_empty()).map(str::to_owned));
            start += used;
        }
        buffer.drain(..start);
        messages
    }

    /// Returns the next message and the number of bytes that it consumes. The message is empty while the rest
    /// of a truncated one is being discarded. Returns `None` if more bytes must arrive first.
    fn step<'b>(&mut self, rest: &'b [u8]) -> Option<(&'b [u8], usize)> {
        let (used, excess) = match self.excess {
            Excess::None => return self.message(rest),
            Excess::Bytes(count) if count > rest.len() => (rest.len(), Excess::Bytes(count - rest.len())),
            Excess::Bytes(count) => (count, Excess::None),
            Excess::RestOfLine => {
                let end = self.message_end(rest);
                self.ends_at_line_breaks = end.is_some_and(|end| rest[end] == b'\n');
                end.map_or((rest.len(), Excess::RestOfLine), |end| (end + 1, Excess::None))
            }
        };
        self.excess = excess;
        Some((&[], used))
    }

    fn message<'b>(&mut self, rest: &'b [u8]) -> Option<(&'b [u8], usize)> {
        let digits = rest.iter().take(DIGITS_MAX).take_while(|byte| byte.is_ascii_digit()).count();
        match &rest[digits..] {
            // The bytes that distinguish a length prefix from a line that begins with digits have not arrived yet.
            [] | [b' '] if digits > 0 => None,
            [b' ', first, ..] if digits > 0 && (*first == b'<' || self.raw_delimiter.is_some()) => {
                let length =
                    rest[..digits].iter().fold(0, |length, digit| length * 10 + usize::from(digit - b'0'));
                let text = rest[digits + 1..].get(..length.min(self.bytes_max))?;
                self.excess = Excess::Bytes(length - text.len());
                self.truncated_count += u64::from(length > text.len());
                Some((text, digits + 1 + text.len()))
            }
            _ => {
                if let Some(line_end) = self.message_end(rest) {
                    let end = self.end_of_lines(rest, line_end);
                    self.is_waiting = end.is_none();
                    let end = end?;
                    self.ends_at_line_breaks = rest[end] == b'\n';
                    let is_too_long = line_end > self.bytes_max;
                    self.truncated_count += u64::from(is_too_long);
                    return Some((&rest[..if is_too_long { self.bytes_max } else { end }], end + 1));
                }
                // There is no delimiter yet. Wait for one, unless the message is already too long.
                let text = rest.get(..self.bytes_max).filter(|text| text.len() < rest.len())?;
                self.truncated_count += 1;
                self.excess = Excess::RestOfLine;
                Some((text, rest.len()))
            }
        }
    }
}

/// Whether `text` begins with a priority such as `<14>`.
fn has_priority(text: &[u8]) -> bool {
    let Some(rest) = text.strip_prefix(b"<") else { return false };
    let digits = rest.iter().take(3).take_while(|byte| byte.is_ascii_digit()).count();
    digits > 0 && rest.get(digits) == Some(&b'>')
}

/// `text` without the length that may stand before a message.
fn without_length(text: &[u8]) -> &[u8] {
    let digits = text.iter().take(DIGITS_MAX).take_while(|byte| byte.is_ascii_digit()).count();
    text[digits..].strip_prefix(b" ").filter(|_| digits > 0).unwrap_or(text)
}

fn line_end(bytes: &[u8]) -> Option<usize> {
    memchr::memchr2(b'\n', 0, bytes)
}

#[cfg(test)]
mod tests {
    use super::{Framing, LINES_FACTOR};

    #[test]
    fn messages_end_by_length_or_line() {
        let mut framing = Framing::new(100);
        let mut buffer = b"5 <1>ab7 <2>c\nde<3>one\n<4>two\r\n12".to_vec();
        assert_eq!(framing.take_messages(&mut buffer), ["<1>ab", "<2>c\nde", "<3>one", "<4>two"]);
        assert_eq!(buffer, b"12");
        buffer.extend_from_slice(b" <5>");
        assert!(framing.take_messages(&mut buffer).is_empty(), "the rest is on its way");
        buffer.extend_from_slice(b"123456789x\n");
        assert_eq!(framing.take_messages(&mut buffer), ["<5>123456789", "x"]);
        assert_eq!(framing.take_messages(&mut vec![b'a'; 1000]), ["a".repeat(100)]);
        assert_eq!(framing.truncated_count, 1);
    }

    #[test]
    fn a_line_waits_only_until_the_end_of_messages_is_known() {
        let mut framing = Framing::new(100);
        let mut buffer = b"<3>first\n".to_vec();
        assert!(framing.take_messages(&mut buffer).is_empty() && framing.is_waiting());
        framing.stop_waiting();
        assert_eq!(framing.take_messages(&mut buffer), ["<3>first"]);
        assert_eq!(framing.take_messages(&mut b"<3>second\n".to_vec()), ["<3>second"]);
        for (lines, messages) in [(LINES_FACTOR - 1, 2), (LINES_FACTOR, LINES_FACTOR + 2)] {
            let mut long =
                format!("<3>a{}\0<3>b\nc\0", format!("\n{}", "x".repeat(99)).repeat(lines)).into_bytes();
            assert_eq!(Framing::new(100).take_messages(&mut long).len(), messages);
        }
    }

    proptest::proptest! {
        #[test]
        fn messages_that_end_with_a_zero_byte_keep_their_lines(
            sent in proptest::collection::vec("<11>[a1 ]{0,9}(\n[a1 ]{0,9}){0,5}a", 0..9),
            size in 1..30usize,
        ) {
            let mut framing = Framing::new(100);
            let mut buffer = Vec::new();
            let mut messages = Vec::new();
            let stream: Vec<u8> = sent.iter().flat_map(|message| message.bytes().chain([0])).collect();
            for piece in stream.chunks(size) {
                buffer.extend_from_slice(piece);
                messages.extend(framing.take_messages(&mut buffer));
            }
            assert_eq!(messages, sent);
        }

        #[test]
        fn the_division_of_the_stream_does_not_matter(stream in "([0-9]{1,2} <|[a1 ]{1,20}|<1>|\n|\\x00){0,30}", size in 1..30usize) {
            let mut framing = Framing::new(16);
            let mut buffer = Vec::new();
            let mut messages = Vec::new();
            for piece in stream.as_bytes().chunks(size) {
                buffer.extend_from_slice(piece);
                messages.extend(framing.take_messages(&mut buffer));
                assert!(buffer.len() <= 16 * LINES_FACTOR + super::DIGITS_MAX);
            }
            let mut whole = Framing::new(16);
            assert_eq!(messages, whole.take_messages(&mut stream.into_bytes()));
            assert_eq!(framing.truncated_count, whole.truncated_count);
        }
    }
}
