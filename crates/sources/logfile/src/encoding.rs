//! Determines the character encoding from a byte order mark, from byte statistics, or from the user's setting.

use base::{Error, Result};
use encoding_rs::{Decoder, UTF_8, UTF_16BE, UTF_16LE};
use std::io::Read;
use std::str::FromStr;

/// A character encoding.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Encoding(&'static encoding_rs::Encoding);

impl Encoding {
    /// Name, such as `windows-1252`.
    pub fn name(self) -> &'static str {
        self.0.name()
    }

    /// Whether text needs no conversion.
    pub fn is_utf8(self) -> bool {
        self.0 == UTF_8
    }

    /// Decodes a line that has no byte order mark.
    pub fn decode(self, line: &[u8]) -> std::borrow::Cow<'_, str> {
        self.0.decode_without_bom_handling(line).0
    }
}

/// Reads names and labels as browsers do: `latin1`, `cp1252`, `utf-16`, `shift_jis`.
impl FromStr for Encoding {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        encoding_rs::Encoding::for_label(text.trim().as_bytes()).map(Self).ok_or_else(|| {
            Error::invalid(format!(
                "unknown encoding {text:?}; examples are utf-8, utf-16le, windows-1252, iso-8859-2, windows-1251, \
                 shift_jis, gbk"
            ))
        })
    }
}

/// Encoding of a text that begins with `start`, if it has a byte order mark or is UTF-16.
pub fn of_start(start: &[u8]) -> Option<Encoding> {
    if let Some((encoding, _)) = encoding_rs::Encoding::for_bom(start) {
        return Some(Encoding(encoding));
    }
    // In UTF-16, every other byte of ASCII text is zero: those at odd offsets in little-endian, and those at
    // even offsets in big-endian.
    let zeros = |first: usize| start.iter().skip(first).step_by(2).filter(|byte| **byte == 0).count();
    let (even, odd) = (zeros(0), zeros(1));
    let pairs = start.len() / 2;
    if odd * 2 > pairs && even * 10 < odd {
        return Some(Encoding(UTF_16LE));
    }
    (even * 2 > pairs && odd * 10 < even).then_some(Encoding(UTF_16BE))
}

/// Guesses the encoding of text that is not UTF-8.
pub fn guess(text: &[u8]) -> Encoding {
    let mut detector = chardetng::EncodingDetector::new(chardetng::Iso2022JpDetection::Deny);
    detector.feed(text, true);
    Encoding(detector.guess(None, chardetng::Utf8Detection::Deny))
}

/// Converts its input to UTF-8 and removes a byte order mark. Invalid bytes become U+FFFD.
pub struct DecodingReader<R> {
    input: R,
    decoder: Decoder,
    raw: Vec<u8>,
    /// Converted text. The part before `position` has already been returned.
    text: Vec<u8>,
    position: usize,
    is_at_end: bool,
}

/// Bytes that are read and converted at once.
const RAW_BYTES: usize = 64 << 10;

impl<R: Read> DecodingReader<R> {
    /// Reads `input` as `encoding`.
    pub fn new(input: R, encoding: Encoding) -> Self {
        let decoder = encoding.0.new_decoder_with_bom_removal();
        Self { input, decoder, raw: vec![0; RAW_BYTES], text: Vec::new(), position: 0, is_at_end: false }
    }
}

impl<R: Read> Read for DecodingReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
        while self.position == self.text.len() && !self.is_at_end {
            let length = self.input.read(&mut self.raw)?;
            self.is_at_end = length == 0;
            let needed = self.decoder.max_utf8_buffer_length(length).unwrap_or(RAW_BYTES * 4);
            self.text.resize(needed, 0);
            let (_, _, written, _) =
                self.decoder.decode_to_utf8(&self.raw[..length], &mut self.text, self.is_at_end);
            self.text.truncate(written);
            self.position = 0;
        }
        let length = buffer.len().min(self.text.len() - self.position);
        buffer[..length].copy_from_slice(&self.text[self.position..self.position + length]);
        self.position += length;
        Ok(length)
    }
}

#[cfg(test)]
mod tests;
