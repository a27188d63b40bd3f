//! Removes one layer of escapes from a text, and maps positions in the result back to the source.

use super::Edit;
use crate::value_kind::skip;
use std::ops::Range;

/// Maximum length of a terminal escape sequence that is recognized, in bytes.
const SEQUENCE_BYTES_MAX: usize = 64;

/// Meaning of an escape.
enum Unit {
    Nothing,
    Byte(u8),
    Char(char),
}

/// Reads the escape at the start of a text: its meaning and its length.
type EscapeReader = fn(&[u8]) -> Option<(Unit, usize)>;

/// A text from which one layer of escapes has been removed.
#[derive(Default)]
pub struct DecodedText {
    pub text: Vec<u8>,
    /// For each escape, its byte range in the source and the range of its replacement in `text`.
    places: Vec<(Range<usize>, Range<usize>)>,
    has_backslashes: bool,
    has_colours: bool,
}

impl DecodedText {
    /// Removes terminal escape sequences. Returns `None` if `source` has none.
    pub fn without_colours(source: &[u8]) -> Option<Self> {
        Self::new(source, [0x1b, 0xc2], colour).map(|text| Self { has_colours: true, ..text })
    }

    /// Decodes backslash escapes or, if there are none, URL and HTML escapes. Returns `None` if `source` has
    /// neither.
    pub fn without_escapes(source: &[u8]) -> Option<Self> {
        let decoded =
            Self::new(source, [b'\\'; 2], backslash).map(|text| Self { has_backslashes: true, ..text });
        decoded.or_else(|| Self::new(source, *b"%&", web_escape))
    }

    /// Decodes the escapes that `read` recognises, each of which begins with one of `first_bytes`. Returns
    /// `None` if there are none.
    fn new(source: &[u8], first_bytes: [u8; 2], read: EscapeReader) -> Option<Self> {
        let mut text = Vec::new();
        let mut places = Vec::new();
        let mut copied = 0;
        for at in memchr::memchr2_iter(first_bytes[0], first_bytes[1], source) {
            let Some((unit, length)) = read(&source[at..]).filter(|_| at >= copied) else { continue };
            text.reserve(source.len() - copied);
            text.extend_from_slice(&source[copied..at]);
            let start = text.len();
            match unit {
                Unit::Nothing => {}
                Unit::Byte(byte) => text.push(byte),
                Unit::Char(c) => text.extend_from_slice(c.encode_utf8(&mut [0; 4]).as_bytes()),
            }
            copied = at + length;
            places.push((at..copied, start..text.len()));
        }
        if places.is_empty() {
            return None;
        }
        text.extend_from_slice(&source[copied..]);
        Some(Self { text, places, ..Self::default() })
    }

    /// Places of the escapes in the source, ascending.
    pub fn escapes(&self) -> impl Iterator<Item = &Range<usize>> {
        self.places.iter().map(|(source, _)| source)
    }

    /// Translates a non-empty edit of the decoded text into an edit of the source.
    pub fn source_edit(&self, edit: &Edit) -> Edit {
        // One more layer of backslashes doubles those before a quote and adds one: `"` becomes `\"`, then
        // `\\\"`. In text with URL or HTML escapes, the mask is not quoted.
        let quote_escapes = if self.has_backslashes {
            edit.quote_escapes.map(|count| 2 * count + 1)
        } else {
            edit.quote_escapes.filter(|_| self.has_colours)
        };
        Edit {
            place: self.source_of(edit.place.start).start..self.source_of(edit.place.end - 1).end,
            quote_escapes,
        }
    }

    /// Returns the source range that produced the decoded byte at `at`: a whole escape, or a single copied
    /// byte.
    fn source_of(&self, at: usize) -> Range<usize> {
        let earlier = &self.places[..self.places.partition_point(|(_, decoded)| decoded.start <= at)];
        let start = match earlier.last() {
            Some((source, decoded)) if at < decoded.end => return source.clone(),
            Some((source, decoded)) => source.end + (at - decoded.end),
            None => at,
        };
        start..start + 1
    }
}

/// Reads a terminal escape sequence of the kind that `| decolorize` removes.
fn colour(text: &[u8]) -> Option<(Unit, usize)> {
    let text = &text[..text.len().min(SEQUENCE_BYTES_MAX)];
    let rest = text.strip_prefix(b"\x1b").or_else(|| text.strip_prefix("\u{9b}".as_bytes()))?;
    let start = skip(text, text.len() - rest.len(), |byte| b"[]()#;?".contains(&byte));
    let bell = skip(text, start, |byte| byte.is_ascii_alphanumeric() || byte == b';');
    if text.get(bell) == Some(&0x07) {
        return Some((Unit::Nothing, bell + 1));
    }
    let end = skip(text, start, |byte| byte.is_ascii_digit() || byte == b';');
    let has_final = text.get(end).is_some_and(|byte| b"ABCDEFGHIJKLMNOPRZcfghijklmnqrty=><~".contains(byte));
    (has_final || end > start).then_some((Unit::Nothing, end + usize::from(has_final)))
}

/// Escapes of JSON, and those that Go, Python and nginx add.
fn backslash(text: &[u8]) -> Option<(Unit, usize)> {
    let byte = match *text.get(1)? {
        b'u' => return unicode(text),
        b'x' => return Some((Unit::Byte(number(text.get(2..4)?, 16)? as u8), 4)),
        b'0'..=b'3' => return Some((Unit::Byte(number(text.get(1..4)?, 8)? as u8), 4)),
        b'b' => 0x08,
        b'f' => 0x0c,
        b'n' => b'\n',
        b'r' => b'\r',
        b't' => b'\t',
        byte if byte.is_ascii_punctuation() => byte,
        _ => return None,
    };
    Some((Unit::Byte(byte), 2))
}

/// Reads a `\uXXXX` escape, or two of them if they form a UTF-16 surrogate pair.
fn unicode(text: &[u8]) -> Option<(Unit, usize)> {
    let unit = |at: usize| Some(number(text.get(at..at + 6)?.strip_prefix(b"\\u")?, 16)? as u16);
    let c =
        char::decode_utf16([unit(0)?, unit(6).unwrap_or(0)]).next()?.unwrap_or(char::REPLACEMENT_CHARACTER);
    Some((Unit::Char(c), 6 * c.len_utf16()))
}

/// Percent escapes, and entities of XML and HTML.
fn web_escape(text: &[u8]) -> Option<(Unit, usize)> {
    if text.starts_with(b"%") {
        return Some((Unit::Byte(number(text.get(1..3)?, 16)? as u8), 3));
    }
    let end = text.iter().take("&#x10ffff;".len()).position(|byte| *byte == b';')?;
    let c = match &text[1..end] {
        [b'#', b'x' | b'X', digits @ ..] => char::from_u32(number(digits, 16)?)?,
        [b'#', digits @ ..] => char::from_u32(number(digits, 10)?)?,
        b"quot" => '"',
        b"apos" => '\'',
        b"lt" => '<',
        b"gt" => '>',
        b"amp" => '&',
        b"commat" => '@',
        _ => return None,
    };
    Some((Unit::Char(c), end + 1))
}

/// Parses `digits` in `radix`. Callers pass at most seven digits, so the value cannot overflow.
fn number(digits: &[u8], radix: u32) -> Option<u32> {
    digits.iter().try_fold(0, |value, digit| Some(value * radix + char::from(*digit).to_digit(radix)?))
}
