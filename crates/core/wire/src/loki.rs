//! Decoders for pushes to Loki, and an encoder for clients.
//!
//! | request | format | module |
//! |---|---|---|
//! | `POST /loki/api/v1/push`, protobuf | `logproto.PushRequest` in a snappy block, fields as in `pkg/push/push.proto` of Loki 3 | [`proto`] |
//! | `POST /loki/api/v1/push`, JSON | streams with labels as an object, as in Loki's HTTP API | [`json`] |
//! | `POST /api/prom/push`, JSON | streams with labels as text, deprecated by Loki | [`legacy_json`] |
//!
//! All decoders make a [`Push`] and report errors with the texts of Loki.

pub mod encode;
pub mod json;
pub mod label_set;
pub mod legacy_json;
pub mod proto;

use crate::decode_budget::charge;
use crate::error::{InvalidItems, WireError};
use crate::go_json::Reader;
use crate::push::{LabelPairs, Push, PushBuilder, PushStream};
use std::borrow::Cow;

/// Maximum length of a stream's labels as text.
pub const LABELS_TEXT_BYTES_MAX: usize = 1 << 24;

/// Memory that a label takes besides its texts: in a list or a map, with their spare room.
const LABEL_BYTES: usize = 2 * size_of::<[Cow<'_, str>; 2]>();

/// Builds a [`Push`], leaving out invalid streams and entries. As in Loki, an error in an entry is reported in preference to one in the
/// labels.
#[derive(Default)]
struct StreamsBuilder<'a> {
    push: PushBuilder<'a>,
    invalid_entries: InvalidItems,
    invalid_labels: InvalidItems,
}

impl<'a> StreamsBuilder<'a> {
    /// Ends a stream. `labels` may be the error from parsing them.
    fn end_stream(&mut self, labels: Result<LabelPairs<'a>, WireError>) -> Result<(), WireError> {
        charge(size_of::<PushStream<'_>>())?;
        match labels {
            Ok(labels) => self.push.end_stream(labels),
            Err(error) => {
                self.invalid_labels.add(self.push.entry_count() as u64, error)?;
                self.push.clear_entries();
            }
        }
        Ok(())
    }

    /// Decodes a JSON document whose field `streams` is a list. `types` are the Go type names of the document and of the list,
    /// which appear in Loki's error texts. `stream` decodes one element. `end_error` is the error that ended the decompression of
    /// the body early, if any.
    fn read_json(
        body: &'a [u8],
        end_error: Option<WireError>,
        types: [&str; 2],
        stream: fn(&mut Reader<'a>, &mut Self) -> Result<(), WireError>,
    ) -> Result<Push<'a>, WireError> {
        if body.is_empty() {
            return Err(WireError::invalid("EOF"));
        }
        let mut streams = Self::default();
        let mut reader = Reader::from_stream(body, end_error.clone());
        reader.read_struct(types[0], |reader, name| {
            if !name.eq_ignore_ascii_case(b"streams") {
                return reader.skip().map(drop);
            }
            reader
                .read_slice(types[1], |reader| stream(reader, &mut streams))
                .map_err(|error| error.with_prefix("Streams: "))
        })?;
        match end_error {
            Some(error) => Err(error),
            None => streams.build(),
        }
    }

    fn build(self) -> Result<Push<'a>, WireError> {
        let mut push = self.push.build();
        push.invalid = InvalidItems {
            count: self.invalid_entries.count + self.invalid_labels.count,
            first_error: self.invalid_entries.first_error.or(self.invalid_labels.first_error),
        };
        push.invalid.finish(push.entry_count() > 0)?;
        Ok(push)
    }
}

/// Parses the labels of a stream from text such as `{app="a"}`.
fn parse_labels(text: &[u8]) -> Result<LabelPairs<'_>, WireError> {
    if text.len() > LABELS_TEXT_BYTES_MAX {
        return Err(WireError::too_large(format!(
            "request body too large: stream labels size {} bytes exceeds limit of {LABELS_TEXT_BYTES_MAX} bytes",
            text.len()
        )));
    }
    charge(memchr::memchr_iter(b'=', text).count() * LABEL_BYTES)?;
    label_set::parse(text).map_err(|error| WireError::invalid(format!("couldn't parse labels: {error}")))
}

/// Copies the texts that are borrowed.
fn into_owned(pairs: LabelPairs<'_>) -> LabelPairs<'static> {
    let owned = |text: Cow<'_, str>| Cow::Owned(text.into_owned());
    pairs.into_iter().map(|(name, value)| (owned(name), owned(value))).collect()
}
