//! Determines the character encoding from a byte order mark, from byte statistics, or from the user's setting.

use base::{Error, Result};
use encoding_rs::{UTF_8, UTF_16BE, UTF_16LE};
use encoding_rs_io::DecodeReaderBytesBuilder;
use std::io::Read;
use std::str::FromStr;

/// A character encoding.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Encoding(&'static encoding_rs::Encoding);

impl Encoding {
    /// The encoding that a byte order mark at the beginning of `text` names.
    pub fn of_mark(text: &[u8]) -> Option<Self> {
        encoding_rs::Encoding::for_bom(text).map(|(encoding, _)| Self(encoding))
    }

    /// Name, such as `windows-1252`.
    pub fn name(self) -> &'static str {
        self.0.name()
    }

    /// Whether text needs no conversion.
    pub fn is_utf8(self) -> bool {
        self.0 == UTF_8
    }

    /// Whether text consists of units of two bytes.
    pub fn is_utf16(self) -> bool {
        self.0 == UTF_16LE || self.0 == UTF_16BE
    }

    /// Converts `input` to UTF-8, and removes a byte order mark. Invalid bytes become U+FFFD, but those of
    /// UTF-8 are kept.
    pub fn reader<R: Read>(self, input: R) -> impl Read {
        let converted_from = if self.is_utf8() { None } else { Some(self.0) };
        DecodeReaderBytesBuilder::new()
            .encoding(converted_from)
            .utf8_passthru(true)
            .strip_bom(true)
            .build(input)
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

/// Guesses the encoding of text that is not UTF-8.
pub fn guess(text: &[u8]) -> Encoding {
    let mut detector = chardetng::EncodingDetector::new(chardetng::Iso2022JpDetection::Deny);
    detector.feed(text, true);
    Encoding(detector.guess(None, chardetng::Utf8Detection::Deny))
}

#[cfg(test)]
mod tests;
