//! Decoder for the JSON body of `/api/prom/push`, which Loki has deprecated:
//! `{"streams":[{"labels":"{k=\"v\"}","entries":[{"ts":"<RFC 3339>","line":"<line>"}]}]}`.

use crate::decode_budget::charge;
use crate::error::WireError;
use crate::go_json::{Reader, unescape_lossy};
use crate::loki::{StreamsBuilder, into_owned, parse_labels};
use crate::push::{ENTRY_BYTES, MISSING_TS_NS, Push, PushBuilder};
use model::labels::GoQuoted;
use std::borrow::Cow;

/// Decodes a body. `end_error` is the error that ended its decompression early, if any.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] with the text of Loki, [`base::ErrorKind::Limit`] when the body would take too much memory.
pub fn push(body: &[u8], end_error: Option<WireError>) -> Result<Push<'_>, WireError> {
    StreamsBuilder::read_json(body, end_error, ["push.PushRequest", "[]push.Stream"], stream)
}

fn stream<'a>(reader: &mut Reader<'a>, streams: &mut StreamsBuilder<'a>) -> Result<(), WireError> {
    let mut labels: Cow<'a, [u8]> = Cow::Borrowed(&[]);
    reader.read_struct("push.Stream", |reader, name| {
        if name.eq_ignore_ascii_case(b"labels") {
            labels = reader.string().map_err(|error| error.with_prefix("Labels: "))?;
            Ok(())
        } else if name.eq_ignore_ascii_case(b"entries") {
            reader
                .read_slice("[]push.Entry", |reader| entry(reader, &mut streams.push))
                .map_err(|error| error.with_prefix("Entries: "))
        } else {
            reader.skip().map(drop)
        }
    })?;
    match labels {
        Cow::Borrowed(text) => streams.end_stream(parse_labels(text)),
        Cow::Owned(text) => streams.end_stream(parse_labels(&text).map(into_owned)),
    }
}

fn entry<'a>(reader: &mut Reader<'a>, builder: &mut PushBuilder<'a>) -> Result<(), WireError> {
    let mut ts_ns = MISSING_TS_NS;
    let mut line = Cow::Borrowed::<[u8]>(&[]);
    reader.read_struct("push.Entry", |reader, name| {
        if name.eq_ignore_ascii_case(b"ts") {
            ts_ns = timestamp(reader).map_err(|error| error.with_prefix("Timestamp: "))?;
            Ok(())
        } else if name.eq_ignore_ascii_case(b"line") {
            line = reader.string().map_err(|error| error.with_prefix("Line: "))?;
            Ok(())
        } else if name.eq_ignore_ascii_case(b"structuredMetadata") {
            metadata(reader, builder)
        } else {
            reader.skip().map(drop)
        }
    })?;
    reader.budget.take(ENTRY_BYTES)?;
    builder.end_entry(ts_ns, line);
    Ok(())
}

fn timestamp(reader: &mut Reader<'_>) -> Result<i64, WireError> {
    let (_, raw) = reader.raw()?;
    if raw == b"null" {
        return Ok(MISSING_TS_NS);
    }
    let Some(text) = raw.strip_prefix(b"\"").and_then(|rest| rest.strip_suffix(b"\"")) else {
        return Err(reader.error("unmarshalerDecoder", "Time.UnmarshalJSON: input is not a JSON string"));
    };
    let text = String::from_utf8_lossy(text);
    model::time::parse_rfc3339(&text).map_err(|_| {
        let quoted = GoQuoted(&text);
        let error = format!(
            "parsing time {quoted} as \"2006-01-02T15:04:05Z07:00\": cannot parse {quoted} as \"2006\""
        );
        reader.error("unmarshalerDecoder", error)
    })
}

fn metadata<'a>(reader: &mut Reader<'a>, builder: &mut PushBuilder<'a>) -> Result<(), WireError> {
    if reader.peek_token() != b'{' {
        return reader.skip().map(drop);
    }
    let mut next = reader.next_member(true)?;
    while let Some(name) = next {
        let value = reader.string()?;
        charge(ENTRY_BYTES)?;
        builder.add_metadata(unescape_lossy(name), value);
        next = reader.next_member(false)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests;
