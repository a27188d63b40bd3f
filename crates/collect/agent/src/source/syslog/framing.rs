//! Splits a TCP stream into messages (RFC 6587): `12 <34>1 - …` with the length in front, or one message in each line.

/// Maximum number of digits of a length.
const DIGITS_MAX: usize = 9;

/// The part of a long message that is still to be discarded.
#[derive(Clone, Copy)]
enum Excess {
    None,
    Bytes(usize),
    RestOfLine,
}

/// Finds the same messages however the network divides the stream.
pub struct Framing {
    bytes_max: usize,
    excess: Excess,
    /// The byte that ends a message of the format `raw`, which need not begin with a priority.
    raw_delimiter: Option<u8>,
    /// Number of messages that were truncated.
    pub truncated_count: u64,
}

impl Framing {
    /// Messages that are longer than `bytes_max` are truncated.
    pub fn new(bytes_max: usize) -> Self {
        Self { bytes_max: bytes_max.max(1), excess: Excess::None, raw_delimiter: None, truncated_count: 0 }
    }

    /// Frames messages of any content, which have a length in front or end with `delimiter`.
    pub fn raw(self, delimiter: u8) -> Self {
        Self { raw_delimiter: Some(delimiter), ..self }
    }

    fn message_end(&self, text: &[u8]) -> Option<usize> {
        self.raw_delimiter.map_or_else(|| line_end(text), |delimiter| memchr::memchr(delimiter, text))
    }

    /// Takes the complete messages from the front of `buffer`.
    pub fn take_messages(&mut self, buffer: &mut Vec<u8>) -> Vec<String> {
        let (mut messages, mut start) = (Vec::new(), 0);
        while start < buffer.len() {
            let Some((text, used)) = self.step(&buffer[start..]) else { break };
            let text = String::from_utf8_lossy(text);
            messages.extend(Some(text.trim_end()).filter(|text| !text.is_empty()).map(str::to_owned));
            start += used;
        }
        buffer.drain(..start);
        messages
    }

    /// The next text, which is empty for discarded bytes, and the number of bytes used. `None` if more must arrive first.
    fn step<'b>(&mut self, rest: &'b [u8]) -> Option<(&'b [u8], usize)> {
        let (used, excess) = match self.excess {
            Excess::None => return self.message(rest),
            Excess::Bytes(count) if count > rest.len() => (rest.len(), Excess::Bytes(count - rest.len())),
            Excess::Bytes(count) => (count, Excess::None),
            Excess::RestOfLine => {
                self.message_end(rest).map_or((rest.len(), Excess::RestOfLine), |end| (end + 1, Excess::None))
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
                if let Some(end) = self.message_end(rest) {
                    self.truncated_count += u64::from(end > self.bytes_max);
                    return Some((&rest[..end.min(self.bytes_max)], end + 1));
                }
                let text = rest.get(..self.bytes_max).filter(|text| text.len() < rest.len())?;
                self.truncated_count += 1;
                self.excess = Excess::RestOfLine;
                Some((text, rest.len()))
            }
        }
    }
}

fn line_end(bytes: &[u8]) -> Option<usize> {
    memchr::memchr2(b'\n', 0, bytes)
}

#[cfg(test)]
mod tests {
    use super::Framing;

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

    proptest::proptest! {
        #[test]
        fn the_division_of_the_stream_does_not_matter(stream in "([0-9]{1,2} <|[a1 ]{1,20}|\n){0,30}", size in 1..30usize) {
            let (mut framing, mut buffer, mut messages) = (Framing::new(16), Vec::new(), Vec::new());
            for piece in stream.as_bytes().chunks(size) {
                buffer.extend_from_slice(piece);
                messages.extend(framing.take_messages(&mut buffer));
                assert!(buffer.len() <= 16 + super::DIGITS_MAX);
            }
            let mut whole = Framing::new(16);
            assert_eq!(messages, whole.take_messages(&mut stream.into_bytes()));
            assert_eq!(framing.truncated_count, whole.truncated_count);
        }
    }
}
