//! Decodes one layer of escapes in a text, and remembers where each byte came from.

use std::ops::Range;

/// Stands for a space that was percent-encoded. It may surround a separator, but it does not end a value.
pub const ENCODED_SPACE: u8 = 0x1f;

/// Longest colour code.
const COLOUR_BYTES_MAX: usize = 48;

/// Decodes the escape at the start of a text. Returns the byte that it stands for, if any, and the length of the escape.
pub type Escape = fn(&[u8]) -> Option<(Option<u8>, usize)>;

/// A text with one layer of escapes decoded.
pub struct DecodedText {
    pub text: Vec<u8>,
    /// For each byte of `text`, its start and end offsets in the source.
    origins: Vec<(u32, u32)>,
}

impl DecodedText {
    /// Decodes `source`. Returns `None` if it contains no such escape.
    pub fn new(source: &[u8], escape: Escape) -> Option<Self> {
        u32::try_from(source.len()).ok()?;
        (0..source.len()).find(|at| escape(&source[*at..]).is_some())?;
        let mut text = Vec::with_capacity(source.len());
        let mut origins = Vec::with_capacity(source.len());
        let mut at = 0;
        while at < source.len() {
            let (byte, length) = escape(&source[at..]).unwrap_or((Some(source[at]), 1));
            if let Some(byte) = byte {
                text.push(byte);
                origins.push((at as u32, (at + length) as u32));
            }
            at += length;
        }
        Some(Self { text, origins })
    }

    /// Maps the non-empty range `place` of the decoded text back to the source.
    pub fn origin(&self, place: &Range<usize>) -> Range<usize> {
        self.origins[place.start].0 as usize..self.origins[place.end - 1].1 as usize
    }
}

/// Decodes a terminal colour code, including the `#033[` form that rsyslog writes.
pub fn colour(text: &[u8]) -> Option<(Option<u8>, usize)> {
    let rest = text.strip_prefix(b"\x1b[").or_else(|| text.strip_prefix(b"#033["))?;
    let length = rest.iter().take(COLOUR_BYTES_MAX).position(|byte| !matches!(byte, b'0'..=b';'))?;
    matches!(rest[length], b'm' | b'K').then_some((None, text.len() - rest.len() + length + 1))
}

/// Escapes of JSON, and those that Go, Python and Ruby add. Characters beyond ASCII stay escaped: they never end a value.
pub fn backslash(text: &[u8]) -> Option<(Option<u8>, usize)> {
    let (byte, length) = match text.strip_prefix(b"\\")? {
        [b'n', ..] => (b'\n', 2),
        [b'r', ..] => (b'\r', 2),
        [b't', ..] => (b'\t', 2),
        [b'e', b'[', ..] => (0x1b, 2),
        [b'0', b'3', b'3', ..] => (0x1b, 4),
        [byte @ (b'"' | b'\'' | b'\\' | b'/'), ..] => (*byte, 2),
        [b'u', b'0', b'0', digits @ ..] => (hex(digits)?, 6),
        [b'x', digits @ ..] => (hex(digits)?, 4),
        _ => return None,
    };
    Some((Some(byte), length))
}

/// Escapes of URLs and forms.
pub fn percent(text: &[u8]) -> Option<(Option<u8>, usize)> {
    match text {
        [b'+', ..] => Some((Some(ENCODED_SPACE), 1)),
        [b'%', b'2', b'0', ..] => Some((Some(ENCODED_SPACE), 3)),
        [b'%', digits @ ..] => Some((Some(hex(digits)?), 3)),
        _ => None,
    }
}

/// Entities of XML and HTML.
pub fn entity(text: &[u8]) -> Option<(Option<u8>, usize)> {
    const ENTITIES: [(&str, u8); 8] = [
        ("quot;", b'"'),
        ("#34;", b'"'),
        ("apos;", b'\''),
        ("#39;", b'\''),
        ("#x27;", b'\''),
        ("lt;", b'<'),
        ("gt;", b'>'),
        ("amp;", b'&'),
    ];
    let rest = text.strip_prefix(b"&")?;
    let (name, byte) = ENTITIES.iter().find(|(name, _)| rest.starts_with(name.as_bytes()))?;
    Some((Some(*byte), name.len() + 1))
}

/// The character of ASCII that two hexadecimal digits stand for.
fn hex(digits: &[u8]) -> Option<u8> {
    let digit = |at: usize| char::from(*digits.get(at)?).to_digit(16);
    u8::try_from(digit(0)? * 16 + digit(1)?).ok().filter(u8::is_ascii)
}
