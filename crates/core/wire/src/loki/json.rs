//! Decoder for the JSON body of `/loki/api/v1/push`, as in the HTTP API of Loki 3:
//! `{"streams":[{"stream":{"k":"v"},"values":[["<ns>","<line>",{"k":"v"}]]}]}`.
//!
//! Loki decodes in two passes: `jsoniter` checks the syntax and finds the end of each stream, then
//! `jsonparser` reads its content. This decoder makes one pass with the same result. A syntax error, which
//! Loki finds in its first pass, ends the decoding at once. A `ContentError`, which Loki finds in its second
//! pass, is held until the end of the stream, because a later syntax error in that stream takes precedence.
//! Functions therefore return nested results: the outer error is a syntax error, and the inner one is a
//! `ContentError`.
//!
//! Three differences are intended. A `ContentError` rejects only its entry or stream, and not the whole push. Its text begins with an
//! explanation. Escape sequences in the values of structured metadata are decoded, whereas Loki stores them as they are.

use crate::decode_budget::charge;
use crate::error::WireError;
use crate::go_json::{Reader, ValueKind, unescape, unescape_lossy};
use crate::loki::{LABEL_BYTES, StreamsBuilder, into_owned, parse_labels};
use crate::push::{ENTRY_BYTES, LabelPairs, MISSING_TS_NS, Push, PushBuilder};
use model::labels::GoQuoted;
use std::borrow::Cow;
use std::collections::BTreeMap;

/// Valid JSON that has the wrong content.
struct ContentError {
    /// Names the value and what it must be.
    explanation: String,
    /// Error text of `jsonparser`, the second pass. It is misleading, but is kept because people search for it.
    loki_text: &'static str,
}

impl ContentError {
    fn new(subject: &str, value: &[u8], expected: &str, loki_text: &'static str) -> Self {
        Self { explanation: format!("{subject} is {}, but must be {expected}", excerpt(value)), loki_text }
    }
}

/// Errors quote at most this much of a name or value.
const QUOTED_BYTES_MAX: usize = 64;

const EXPECTED_TIMESTAMP: &str = r#"Unix nanoseconds in quotes, such as "1700000000000000000""#;
const EXPECTED_STRING: &str = "a JSON string; put it in quotes";
const EXPECTED_ESCAPES: &str = "text with valid escape sequences";
const EXPECTED_PAIRS: &str = r#"an object such as {"name":"value"}"#;

/// Names of the document and of its list in Loki's error texts.
const TYPES: [&str; 2] = ["loghttp.PushRequest", "[]loghttp.LogProtoStream"];

const STRING_ERROR: &str = "Value is string, but can't find closing '\"' symbol";
const OBJECT_ERROR: &str = "Value looks like object, but can't find closing '}' symbol";
const ARRAY_ERROR: &str = "Value is array, but can't find closing ']' symbol";
const VALUE_ERROR: &str = "Value looks like Number/Boolean/None, but can't find its end: ',' or '}' symbol";
const OVERFLOW_ERROR: &str = "Value is number, but overflowed while parsing";
const ESCAPE_ERROR: &str = "Encountered an invalid escape sequence in a string";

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
    let mut labels = Ok(LabelPairs::new());
    let mut invalid_count = 0;
    // `error` rejects the whole stream. `entry_error` is the first error that rejects only an entry.
    let mut error: Option<ContentError> = None;
    let mut entry_error = None;
    if reader.peek_token() != b'{' {
        let expected = r#"an object with "stream" and "values""#;
        error = Some(skip_invalid(reader, "a stream", expected, OBJECT_ERROR)?);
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
                    error = error
                        .or_else(|| Some(ContentError::new("a key", name, EXPECTED_ESCAPES, ESCAPE_ERROR)));
                }
            }
            next = reader.next_member(false)?;
        }
    }
    if error.is_some() {
        invalid_count += streams.push.entry_count() as u64;
        streams.push.clear_entries();
    }
    if let Some(ContentError { explanation, loki_text }) = error.or(entry_error) {
        let prefix = format!("{explanation}. In Loki's words: {}.Streams: {}: ", TYPES[0], TYPES[1]);
        let error = reader.error("unmarshalerDecoder", loki_text).with_prefix(&prefix);
        streams.invalid_entries.add(invalid_count, error)?;
        if !streams.push.has_entries() {
            return Ok(());
        }
    }
    streams.end_stream(labels)
}

/// Skips a value of the wrong type, and returns the error about it.
fn skip_invalid(
    reader: &mut Reader<'_>,
    subject: &str,
    expected: &str,
    loki_text: &'static str,
) -> Result<ContentError, WireError> {
    reader.raw().map(|(_, value)| ContentError::new(subject, value, expected, loki_text))
}

fn excerpt(text: &[u8]) -> String {
    let end = if text.len() > QUOTED_BYTES_MAX { "..." } else { "" };
    format!("{}{end}", String::from_utf8_lossy(&text[..text.len().min(QUOTED_BYTES_MAX)]))
}

/// The outer error is a `ContentError` in the labels object. The inner error comes from the label parser.
type LabelsResult<'a> = Result<Result<LabelPairs<'a>, WireError>, ContentError>;

/// Decodes the labels of a stream. The outermost `Result` holds JSON syntax errors.
fn stream_labels<'a>(reader: &mut Reader<'a>) -> Result<LabelsResult<'a>, WireError> {
    let (kind, raw) = reader.raw()?;
    let invalid = |expected, loki_text| ContentError::new("\"stream\"", raw, expected, loki_text);
    if !matches!(kind, ValueKind::Object) {
        return Ok(Err(invalid(EXPECTED_PAIRS, OBJECT_ERROR)));
    }
    let mut pairs: BTreeMap<Cow<'a, str>, Cow<'a, str>> = BTreeMap::new();
    let mut object = Reader::new(raw);
    let mut next = object.next_member(true)?;
    while let Some(name) = next {
        let value = match object.raw()? {
            (ValueKind::String, quoted) => unescape(quoted.get(1..quoted.len() - 1).unwrap_or(&[])),
            (_, text) => Some(Cow::Borrowed(text)),
        };
        let (Some(name), Some(value)) = (unescape(name), value) else {
            return Ok(Err(invalid(EXPECTED_ESCAPES, VALUE_ERROR)));
        };
        charge(LABEL_BYTES)?;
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
        _ => return Ok((1, Some(skip_invalid(reader, "\"values\"", "an array of entries", ARRAY_ERROR)?))),
    }
    let mut invalid_count = 0;
    let mut first_error = None;
    let mut has_item = reader.next_item(true)?;
    while has_item {
        let result = match reader.peek_token() {
            b'[' => entry(reader, builder)?,
            b'n' => reader.skip().map(|_| Ok(()))?,
            _ => Err(skip_invalid(reader, "an entry", "an array of a timestamp and a line", ARRAY_ERROR)?),
        };
        invalid_count += u64::from(result.is_err());
        first_error = first_error.or(result.err());
        has_item = reader.next_item(false)?;
    }
    Ok((invalid_count, first_error))
}

/// Decodes an entry `["<ns>","<line>",{…}]`.
///
/// An invalid item does not advance the position, so the next item is decoded in its place. The error has
/// Loki's text for the last invalid item, but explains only the first, because the other errors follow from
/// it.
fn entry<'a>(
    reader: &mut Reader<'a>,
    builder: &mut PushBuilder<'a>,
) -> Result<Result<(), ContentError>, WireError> {
    let mut ts_ns = MISSING_TS_NS;
    let mut line = Cow::Borrowed::<[u8]>(&[]);
    let mut position = 0;
    let mut error = None::<ContentError>;
    let mut has_item = reader.next_item(true)?;
    while has_item {
        let is_string = reader.peek_token() == b'"';
        let item = match position {
            0 if !is_string => Err(skip_invalid(reader, "the timestamp", EXPECTED_TIMESTAMP, STRING_ERROR)?),
            1 if !is_string => Err(skip_invalid(reader, "the line", EXPECTED_STRING, STRING_ERROR)?),
            0 => {
                let (_, quoted) = reader.raw()?;
                let invalid =
                    |loki_text| ContentError::new("the timestamp", quoted, EXPECTED_TIMESTAMP, loki_text);
                parse_ts(quoted).map(|parsed| ts_ns = parsed).map_err(invalid)
            }
            1 => {
                reader.next_token();
                let raw = reader.raw_string("trySkipString")?;
                let invalid = || ContentError::new("the line", raw, EXPECTED_ESCAPES, VALUE_ERROR);
                unescape(raw).ok_or_else(invalid).map(|text| line = text)
            }
            2 => metadata(reader, builder)?,
            _ => reader.skip().map(|_| Ok(()))?,
        };
        match (item, &mut error) {
            (Ok(()), _) => position += 1,
            (Err(later), Some(first)) => first.loki_text = later.loki_text,
            (Err(first), None) => error = Some(first),
        }
        has_item = reader.next_item(false)?;
    }
    reader.budget.take(ENTRY_BYTES)?;
    match error {
        None => builder.end_entry(ts_ns, line),
        Some(_) => builder.clear_metadata(),
    }
    Ok(error.map_or(Ok(()), Err))
}

/// Parses a timestamp: Unix nanoseconds in quotes. The error is Loki's text.
fn parse_ts(quoted: &[u8]) -> Result<i64, &'static str> {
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
        return skip_invalid(reader, "the structured metadata", EXPECTED_PAIRS, OBJECT_ERROR).map(Err);
    }
    let mut result = Ok(());
    let mut next = reader.next_member(true)?;
    while let Some(name) = next {
        let (kind, raw) = reader.raw()?;
        match (kind, unescape(name)) {
            _ if result.is_err() => {}
            (_, None) => {
                let subject = "a name of structured metadata";
                result = Err(ContentError::new(subject, name, EXPECTED_ESCAPES, ESCAPE_ERROR));
            }
            (ValueKind::String, Some(name)) => {
                charge(ENTRY_BYTES)?;
                builder.add_metadata(name, unescape_lossy(raw.get(1..raw.len() - 1).unwrap_or(&[])));
            }
            _ => {
                let subject = format!("the structured metadata \"{}\"", excerpt(name));
                result = Err(ContentError::new(&subject, raw, EXPECTED_STRING, STRING_ERROR));
            }
        }
        next = reader.next_member(false)?;
    }
    Ok(result)
}

#[cfg(test)]
mod tests;
