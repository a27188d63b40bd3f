//! Values of fields, which are decoded or computed only when their text is needed.

use crate::route;
use std::borrow::Cow;

/// The value of a field.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Value<'l> {
    /// Text that stands so in the line.
    Plain(&'l [u8]),
    /// The contents of a string of JSON or logfmt, which may have escapes.
    Quoted(&'l [u8]),
    /// The route of this path.
    RouteOf(&'l [u8]),
}

impl<'l> Value<'l> {
    /// The value as a user sees it. It is not always valid UTF-8.
    pub fn text(self) -> Cow<'l, [u8]> {
        match self {
            Self::Plain(text) => text.into(),
            Self::Quoted(text) => unescape(text),
            Self::RouteOf(path) => route::of(path),
        }
    }

    /// The text in the line that the value comes from.
    pub fn source(self) -> &'l [u8] {
        let (Self::Plain(text) | Self::Quoted(text) | Self::RouteOf(text)) = self;
        text
    }
}

/// Splits `text`, which follows an opening quote, into the contents of the string and the text behind it.
pub fn split_string(text: &[u8]) -> Option<(&[u8], &[u8])> {
    let mut at = 0;
    loop {
        let rest = text.get(at..)?;
        at += memchr::memchr2(b'"', b'\\', rest)?;
        if text[at] == b'"' {
            return Some((&text[..at], &text[at + 1..]));
        }
        at += 2;
    }
}

/// `text` up to its first line break.
pub fn first_line(text: &[u8]) -> &[u8] {
    text[..memchr::memchr(b'\n', text).unwrap_or(text.len())].trim_ascii_end()
}

/// Resolves the escapes of JSON. Others stay as they are.
pub fn unescape(mut text: &[u8]) -> Cow<'_, [u8]> {
    if memchr::memchr(b'\\', text).is_none() {
        return text.into();
    }
    let mut plain = Vec::with_capacity(text.len());
    while let Some(at) = memchr::memchr(b'\\', text) {
        let (character, length) = escape(&text[at..]).unwrap_or(('\\', 1));
        plain.extend_from_slice(&text[..at]);
        plain.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes());
        text = &text[at + length..];
    }
    plain.extend_from_slice(text);
    plain.into()
}

/// The character of the escape at the start of `text`, and the length of the escape.
fn escape(text: &[u8]) -> Option<(char, usize)> {
    const UNIT_BYTES: usize = r"\u0000".len();
    let character = match *text.get(1)? {
        b'n' => '\n',
        b't' => '\t',
        b'r' => '\r',
        b'b' => '\x08',
        b'f' => '\x0c',
        byte @ (b'"' | b'\\' | b'/') => char::from(byte),
        _ => {
            let units = text.as_chunks::<UNIT_BYTES>().0.iter().map_while(|escape| {
                let digits = escape.strip_prefix(br"\u")?;
                let digits = str::from_utf8(digits).ok()?;
                u16::from_str_radix(digits, 16).ok()
            });
            let character = char::decode_utf16(units).next().and_then(Result::ok)?;
            return Some((character, character.len_utf16() * UNIT_BYTES));
        }
    };
    Some((character, 2))
}
