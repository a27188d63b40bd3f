//! Decoder for the JSON body of `/loki/api/v1/push`, as in the HTTP API of Loki 3:
//! `{"streams":[{"stream":{"k":"v"},"values":[["<ns>","<line>",{"k":"v"}]]}]}`.
//!
//! Loki decodes in two passes: `jsoniter` finds the end of each stream, then `jsonparser` reads its content. This decoder
//! makes one pass with the same result. Errors of the first pass end it at once. The error of the second pass, a
//! `ContentError`, is reported at the end of the stream, since an error of the first pass within the stream comes first.
//!
//! Two differences are intended. A `ContentError` costs only its entry or stream, and not the push. Escape sequences in the values
//! of structured metadata are decoded, whereas Loki stores them as they are.

use crate::error::WireError;
use crate::go_json::{Reader, ValueKind, unescape, unescape_lossy};
use crate::loki::{StreamsBuilder, into_owned, parse_labels};
use crate::push::{ENTRY_BYTES, LabelPairs, MISSING_TS_NS, Push, PushBuilder};
use model::labels::GoQuoted;
use std::borrow::Cow;
use std::collections::BTreeMap;

/// Error text of `jsonparser`, the second pass.
type ContentError = &'static str;

/// Names of the document and of its list in Loki's error texts.
const TYPES: [&str; 2] = ["loghttp.PushRequest", "[]loghttp.LogProtoStream"];

const STRING_ERROR: ContentError = "Value is string, but can't find closing '\"' symbol";
const OBJECT_ERROR: ContentError = "Value looks like object, but can't find closing '}' symbol";
const ARRAY_ERROR: ContentError = "Value is array, but can't find closing ']' symbol";
const VALUE_ERROR: ContentError =
    "Value looks like Number/Boolean/None, but can't find its end: ',' or '}' symbol";
const OVERFLOW_ERROR: ContentError = "Value is number, but overflowed while parsing";
const ESCAPE_ERROR: ContentError = "Encountered an invalid escape sequence in a string";

/// Decodes a body. Texts without escape sequences are borrowed from it. `end_error` is the error that ended the
/// decompression of the body early, if any.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] with the text of Loki, [`base::ErrorKind::Limit`] when the body would take too much memory.
pub fn push(body: &[u8], end_error: Option<WireError>) -> Result<Push<'_>, WireError> {
    StreamsBuilder::read_json(body, end_error, TYPES, stream)
}

/// Decodes a stream.
fn stream<'a>(reader: &mut Reader<'a>, streams: &mut StreamsBuilder<'a>) -> Result<(), WireError> {
    let (mut labels, mut invalid_count) = (Ok(LabelPairs::new()), 0);
    let (mut error, mut entry_error): (Option<ContentError>, _) = (None, None);
    if reader.peek_token() != b'{' {
        reader.skip()?;
        error = Some(OBJECT_ERROR);
    } else {
        let mut next = reader.next_member(true)?;
        while let Some(name) = next {
            match unescape(name).as_deref() {
                Some(b"stream") => match stream_labels(reader)? {
                    Ok(parsed) => labels = parsed,
                    Err(content_error) => error = error.or(Some(content_error)),
                },
                Some(b"values") => {
                    // A repeated field replaces the earlier one.
                    streams.push.clear_entries();
                    (invalid_count, entry_error) = values(reader, &mut streams.push)?;
                }
                Some(_) => drop(reader.skip()?),
                None => {
                    reader.skip()?;
                    error = error.or(Some(ESCAPE_ERROR));
                }
            }
            next = reader.next_member(false)?;
        }
    }
    if error.is_some() {
        invalid_count += streams.push.entry_count() as u64;
        streams.push.clear_entries();
    }
    if let Some(error) = error.or(entry_error) {
        let path = format!("{}.Streams: {}: ", TYPES[0], TYPES[1]);
        let error = reader.error("unmarshalerDecoder", error).with_prefix(&path);
        streams.invalid_entries.add(invalid_count, error)?;
        if !streams.push.has_entries() {
            return Ok(());
        }
    }
    streams.end_stream(labels)
}

/// Labels of a stream, an error of the label parser, or an error of the second pass.
type LabelsResult<'a> = Result<Result<LabelPairs<'a>, WireError>, ContentError>;

/// Decodes the labels of a stream. The outermost error is one of the first pass.
fn stream_labels<'a>(reader: &mut Reader<'a>) -> Result<LabelsResult<'a>, WireError> {
    let (ValueKind::Object, raw) = reader.raw()? else { return Ok(Err(OBJECT_ERROR)) };
    let mut pairs: BTreeMap<Cow<'a, str>, Cow<'a, str>> = BTreeMap::new();
    let mut object = Reader::new(raw);
    let mut next = object.next_member(true)?;
    while let Some(name) = next {
        let value = match object.raw()? {
            (ValueKind::String, quoted) => unescape(quoted.get(1..quoted.len() - 1).unwrap_or(&[])),
            (_, text) => Some(Cow::Borrowed(text)),
        };
        let (Some(name), Some(value)) = (unescape(name), value) else { return Ok(Err(VALUE_ERROR)) };
        pairs.insert(text_of(name), text_of(value));
        next = object.next_member(false)?;
    }
    Ok(Ok(check_names(pairs)))
}

fn text_of(bytes: Cow<'_, [u8]>) -> Cow<'_, str> {
    match bytes {
        Cow::Borrowed(bytes) => String::from_utf8_lossy(bytes),
        Cow::Owned(bytes) => match String::from_utf8(bytes) {
            Ok(text) => Cow::Owned(text),
            Err(error) => Cow::Owned(String::from_utf8_lossy(error.as_bytes()).into_owned()),
        },
    }
}

/// Checks the names of labels. Loki does so by printing the labels as text and parsing the text, so invalid names cause errors
/// of the label parser.
fn check_names<'a>(pairs: BTreeMap<Cow<'a, str>, Cow<'a, str>>) -> Result<LabelPairs<'a>, WireError> {
    let is_identifier = |name: &str| {
        !name.starts_with(|c: char| c.is_ascii_digit())
            && !name.is_empty()
            && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
    };
    if pairs.keys().all(|name| is_identifier(name) && name != "__name__") {
        return Ok(pairs.into_iter().filter(|(_, value)| !value.is_empty()).collect());
    }
    let printed: Vec<_> = pairs.iter().map(|(name, value)| format!("{name}={}", GoQuoted(value))).collect();
    let text = format!("{{{}}}", printed.join(", "));
    parse_labels(text.as_bytes()).map(into_owned)
}

/// Decodes the entries of a stream. Returns the number of invalid ones, and the error of the first.
fn values<'a>(
    reader: &mut Reader<'a>,
    builder: &mut PushBuilder<'a>,
) -> Result<(u64, Option<ContentError>), WireError> {
    match reader.peek_token() {
        b'[' => {}
        b'n' => return reader.skip().map(|_| (0, None)),
        _ => return reader.skip().map(|_| (1, Some(ARRAY_ERROR))),
    }
    let (mut invalid_count, mut first_error) = (0, None);
    let mut has_item = reader.next_item(true)?;
    while has_item {
        let result = match reader.peek_token() {
            b'[' => entry(reader, builder)?,
            b'n' => reader.skip().map(|_| Ok(()))?,
            _ => reader.skip().map(|_| Err(ARRAY_ERROR))?,
        };
        invalid_count += u64::from(result.is_err());
        first_error = first_error.or(result.err());
        has_item = reader.next_item(false)?;
    }
    Ok((invalid_count, first_error))
}

/// Decodes an entry `["<ns>","<line>",{…}]`.
///
/// After an invalid item, the next one is decoded in its place, and the last error is reported, as in Loki.
fn entry<'a>(
    reader: &mut Reader<'a>,
    builder: &mut PushBuilder<'a>,
) -> Result<Result<(), ContentError>, WireError> {
    let (mut ts_ns, mut line) = (MISSING_TS_NS, Cow::Borrowed::<[u8]>(&[]));
    let (mut position, mut result) = (0, Ok(()));
    let mut has_item = reader.next_item(true)?;
    while has_item {
        let is_string = reader.peek_token() == b'"';
        let item = match position {
            0 | 1 if !is_string => reader.skip().map(|_| Err(STRING_ERROR))?,
            0 => {
                let (_, quoted) = reader.raw()?;
                parse_ts(quoted).map(|parsed| ts_ns = parsed)
            }
            1 => {
                reader.next_token();
                let raw = reader.raw_string("trySkipString")?;
                unescape(raw).ok_or(VALUE_ERROR).map(|text| line = text)
            }
            2 => metadata(reader, builder)?,
            _ => reader.skip().map(|_| Ok(()))?,
        };
        match item {
            Ok(()) => position += 1,
            Err(error) => result = Err(error),
        }
        has_item = reader.next_item(false)?;
    }
    reader.budget.take(ENTRY_BYTES)?;
    match result {
        Ok(()) => builder.end_entry(ts_ns, line),
        Err(_) => builder.clear_metadata(),
    }
    Ok(result)
}

/// Parses a timestamp: Unix nanoseconds in quotes.
fn parse_ts(quoted: &[u8]) -> Result<i64, ContentError> {
    let text = quoted.get(1..quoted.len() - 1).unwrap_or(&[]);
    let digits = text.strip_prefix(b"-").unwrap_or(text);
    if digits.is_empty() || !digits.iter().all(u8::is_ascii_digit) {
        return Err(VALUE_ERROR);
    }
    std::str::from_utf8(text).ok().and_then(|text| text.parse().ok()).ok_or(OVERFLOW_ERROR)
}

/// Decodes structured metadata.
fn metadata<'a>(
    reader: &mut Reader<'a>,
    builder: &mut PushBuilder<'a>,
) -> Result<Result<(), ContentError>, WireError> {
    if reader.peek_token() != b'{' {
        return reader.skip().map(|_| Err(OBJECT_ERROR));
    }
    let mut result = Ok(());
    let mut next = reader.next_member(true)?;
    while let Some(name) = next {
        let (kind, raw) = reader.raw()?;
        match (kind, unescape(name)) {
            _ if result.is_err() => {}
            (_, None) => result = Err(ESCAPE_ERROR),
            (ValueKind::String, Some(name)) => {
                builder.add_metadata(name, unescape_lossy(raw.get(1..raw.len() - 1).unwrap_or(&[])));
            }
            _ => result = Err(STRING_ERROR),
        }
        next = reader.next_member(false)?;
    }
    Ok(result)
}

#[cfg(test)]
mod tests;
