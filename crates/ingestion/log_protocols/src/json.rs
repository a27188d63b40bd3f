//! Walks over JSON objects without copying them. Texts need not be UTF-8.

use base::Error;
use std::borrow::Cow;
use wire::WireError;
use wire::go_json::{Reader, ValueKind, unescape_lossy};

/// A JSON value as it was sent.
#[derive(Clone, Copy, Debug)]
pub struct Value<'a> {
    pub kind: ValueKind,
    pub raw: &'a [u8],
}

impl<'a> Value<'a> {
    /// The content of a string, nothing for `null`, and the JSON of any other value.
    pub fn text(self) -> Cow<'a, [u8]> {
        match (self.kind, self.raw) {
            (ValueKind::String, [_, content @ .., _]) => unescape_lossy(content),
            (ValueKind::Null, _) => Cow::Borrowed(&[]),
            _ => Cow::Borrowed(self.raw),
        }
    }
}

/// Passes the members of `object` to `visit`.
///
/// # Errors
/// The text for the client if `object` is not exactly one JSON object.
pub fn members<'a>(object: &'a [u8], visit: &mut dyn FnMut(Cow<'a, [u8]>, Value<'a>)) -> base::Result<()> {
    read_members(&mut Reader::new(object), visit).map_err(|error| {
        Error::invalid(format!("invalid JSON: {}", String::from_utf8_lossy(error.text())))
    })?;
    // The reader takes a zero byte for the end of its input.
    memchr::memchr(0, object)
        .map_or(Ok(()), |at| Err(Error::invalid(format!("invalid JSON: byte {at} is zero"))))
}

fn read_members<'a>(
    reader: &mut Reader<'a>,
    visit: &mut dyn FnMut(Cow<'a, [u8]>, Value<'a>),
) -> Result<(), WireError> {
    let expect = |reader: &mut Reader<'_>, token, text: &str| {
        if reader.next_token() == token { Ok(()) } else { Err(reader.error("expected", text)) }
    };
    expect(reader, b'{', "an object")?;
    let mut is_first = true;
    while reader.peek_token() != b'}' {
        if !std::mem::take(&mut is_first) {
            expect(reader, b',', "a comma or the end of the object")?;
        }
        expect(reader, b'"', "a name in quotes")?;
        let name = unescape_lossy(reader.raw_string("name")?);
        expect(reader, b':', "a colon")?;
        let (kind, raw) = reader.raw()?;
        visit(name, Value { kind, raw });
    }
    reader.next_token();
    expect(reader, 0, "a line end after the object")
}

/// The elements of `body` if it is exactly one JSON array.
pub fn elements(body: &[u8]) -> Option<impl Iterator<Item = &[u8]>> {
    let text = without_byte_order_mark(body).trim_ascii();
    let is_array = text.starts_with(b"[") && Reader::new(text).raw().ok()?.1.len() == text.len();
    let mut reader = Reader::new(text);
    let mut is_first = true;
    is_array.then_some(std::iter::from_fn(move || {
        let has_next = reader.next_item(std::mem::take(&mut is_first)).ok()?;
        has_next.then(|| reader.raw())?.ok().map(|(_, element)| element)
    }))
}

fn without_byte_order_mark(body: &[u8]) -> &[u8] {
    body.strip_prefix(b"\xef\xbb\xbf").unwrap_or(body)
}

/// The lines of `body` without their line ends, and without a byte order mark.
pub fn lines(body: &[u8]) -> impl Iterator<Item = &[u8]> {
    let mut rest = without_byte_order_mark(body);
    std::iter::from_fn(move || {
        rest.first()?;
        let (line, tail) = rest.split_at(memchr::memchr(b'\n', rest).unwrap_or(rest.len()));
        rest = tail.get(1..).unwrap_or_default();
        Some(line.strip_suffix(b"\r").unwrap_or(line))
    })
}

/// Splits `body` into its JSON objects, which may follow each other or be in an array. Malformed text between
/// them is yielded too, as an item of its own.
pub fn objects(body: &[u8]) -> impl Iterator<Item = &[u8]> {
    // After a syntax error, read the body piece by piece. Otherwise every malformed object could be scanned to the end of the body.
    let mut piece = body;
    let mut rest = &body[..0];
    let mut is_whole = true;
    std::iter::from_fn(move || {
        loop {
            let Some(start) = piece.iter().position(|byte| !b" \t\r\n[,]".contains(byte)) else {
                rest.first()?;
                (piece, rest) = rest.split_at(piece_len(rest));
                continue;
            };
            piece = &piece[start..];
            match Reader::new(piece).raw() {
                Ok((ValueKind::Object, object)) => {
                    piece = &piece[object.len()..];
                    return Some(object);
                }
                // At the first error, start again at this position, with pieces cut by `piece_len`.
                _ if std::mem::take(&mut is_whole) => rest = std::mem::take(&mut piece),
                _ => return Some(std::mem::take(&mut piece)),
            }
        }
    })
}

/// The length of `text` up to the next object that begins a line or directly follows another one.
fn piece_len(text: &[u8]) -> usize {
    let is_start = |at: &usize| {
        let before = &text[..*at];
        let after = text[at + 1..].trim_ascii_start();
        // A quote followed by a comma or closing bracket ends a string that contains braces. It does not start a member name.
        let has_name = matches!(after, [b'"', next, ..] if !b",}]".contains(next));
        has_name && (before.ends_with(b"\n") || before.trim_ascii_end().ends_with(b"}"))
    };
    memchr::memchr_iter(b'{', text).find(is_start).unwrap_or(text.len())
}
