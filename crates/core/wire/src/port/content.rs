//! Detects messages that were sent in the wrong protocol. Decoders skip unknown fields, so such a message would otherwise be accepted as an
//! empty push, and its sender would believe that the data was stored.

use super::{MessageFormat, PushError};
use crate::error::WireError;
use crate::go_json::Reader;
use crate::protobuf::FieldReader;
use model::Signal;

impl MessageFormat {
    /// Checks that `message` is empty, or has a field in which this format carries data of `signal`. That is usually the first
    /// field, so little is read. Damage is left to the decoder, whose errors are more precise.
    ///
    /// # Errors
    /// 400 for a message that has only other fields.
    pub fn check_content(&self, signal: Signal, message: &[u8]) -> Result<(), PushError> {
        let (is_foreign, expected) = match (self, signal) {
            (Self::LokiProto | Self::LokiPlainProto, _) => {
                (lacks_fields(message, &[1]), "a Loki push in protobuf")
            }
            (Self::LokiJson, _) => {
                (lacks_lines(message, "values", "entries"), "a Loki push with `streams` and their `values`")
            }
            (Self::LegacyJson, _) => {
                (lacks_lines(message, "entries", "values"), "a Loki push with `streams` and their `entries`")
            }
            (Self::RemoteWriteV1, _) => (lacks_fields(message, &[1, 3]), "remote write 1.0"),
            (Self::RemoteWriteV2, _) => (lacks_fields(message, &[4, 5]), "remote write 2.0"),
            (Self::OtlpProto, _) => (lacks_fields(message, &[1]), "OTLP in protobuf"),
            (Self::OtlpJson, Signal::Line) => {
                (lacks_keys(message, &["resourceLogs"]), "OTLP with `resourceLogs`")
            }
            (Self::OtlpJson, Signal::Sample) => {
                (lacks_keys(message, &["resourceMetrics"]), "OTLP with `resourceMetrics`")
            }
            (Self::OtlpJson, Signal::Span) => {
                (lacks_keys(message, &["resourceSpans", "batches"]), "OTLP with `resourceSpans`")
            }
            (Self::JaegerProto | Self::ZipkinProto, _) => (lacks_fields(message, &[1]), "spans in protobuf"),
            (Self::ZipkinJsonV1 | Self::ZipkinJsonV2, _) => {
                (Ok(begins_with_end(message)), "a JSON array of spans")
            }
            (Self::JaegerThrift(_) | Self::JaegerPacket | Self::ZipkinThriftV1 | Self::Unknown(_), _) => {
                return Ok(());
            }
        };
        if !is_foreign.unwrap_or(false) {
            return Ok(());
        }
        Err(PushError::bad_request(format!(
            "the body has no {}: this path and content type take {expected}; check the URL and the protocol of the sender",
            signal.name()
        )))
    }
}

/// Whether a message in protobuf has fields, but none of `wanted`.
fn lacks_fields(message: &[u8], wanted: &[u32]) -> Result<bool, WireError> {
    let mut fields = FieldReader::new(message, "request");
    while let Some((number, _)) = fields.next_field()? {
        if wanted.contains(&number) {
            return Ok(false);
        }
    }
    Ok(!message.is_empty())
}

/// Whether `message` begins with a closing bracket, which the JSON reader would mistake for the end of an empty value. This happens when
/// protobuf is sent as JSON, where that byte is a length.
fn begins_with_end(message: &[u8]) -> bool {
    matches!(message.trim_ascii_start().first(), Some(b']' | b'}'))
}

/// Whether a JSON object has keys, but none of `wanted`.
fn lacks_keys(message: &[u8], wanted: &[&str]) -> Result<bool, WireError> {
    Ok(begins_with_end(message) || seek(&mut Reader::new(message), wanted)? == Keys::OnlyOthers)
}

/// Whether a push of Loki has no streams, or its first stream has its lines under the `other` key, which belongs to Loki's other API.
fn lacks_lines(message: &[u8], own: &str, other: &str) -> Result<bool, WireError> {
    let first_stream_has = |key: &str| -> Result<bool, WireError> {
        let reader = &mut Reader::new(message);
        Ok(seek(reader, &["streams"])? == Keys::Wanted
            && reader.next_element()?
            && seek(reader, &[key])? == Keys::Wanted)
    };
    Ok(lacks_keys(message, &["streams"])? || (!first_stream_has(own)? && first_stream_has(other)?))
}

/// The result of searching a JSON object for some keys: it has no keys at all, a wanted key, or only other
/// keys.
#[derive(PartialEq, Eq)]
enum Keys {
    None,
    Wanted,
    OnlyOthers,
}

/// Reads an object up to the value of a `wanted` key. Decoders accept some keys in any case, and in snake case.
fn seek(reader: &mut Reader<'_>, wanted: &[&str]) -> Result<Keys, WireError> {
    let mut keys = Keys::None;
    while let Some(name) = reader.next_field()? {
        let letters = || name.iter().filter(|byte| **byte != b'_').map(u8::to_ascii_lowercase);
        if wanted.iter().any(|key| letters().eq(key.bytes().map(|byte| byte.to_ascii_lowercase()))) {
            return Ok(Keys::Wanted);
        }
        reader.skip()?;
        keys = Keys::OnlyOthers;
    }
    Ok(keys)
}

#[cfg(test)]
mod tests {
    use super::*;
    use MessageFormat::*;

    #[test]
    fn only_a_message_with_nothing_but_unknown_fields_is_rejected() {
        let table: [(MessageFormat, &[u8], bool); 15] = [
            (OtlpJson, b"{}", true),
            (OtlpJson, br#"{"later": 1, "resource_spans": []}"#, true),
            (OtlpJson, br#"{"damaged": "#, true),
            (OtlpJson, br#"{"resourceLogs": []}"#, false),
            (OtlpJson, b"\n}\n", false),
            (LokiJson, br#"{"Streams": []}"#, true),
            (LokiJson, br#"{"streams": [{"stream": {}}]}"#, true),
            (LokiJson, br#"{"streams": [{"entries": [], "values": []}]}"#, true),
            (LokiJson, br#"{"streams": [{"labels": "{}", "entries": []}]}"#, false),
            (LegacyJson, br#"{"streams": [{"stream": {}, "values": []}]}"#, false),
            (ZipkinJsonV2, b"\n]\n", false),
            (OtlpProto, b"", true),
            (OtlpProto, b"\x10\x01\x0a\x00", true),
            (RemoteWriteV1, b"\x1a\x00", true),
            (RemoteWriteV1, b"\x22\x00\x2a\x00", false),
        ];
        for (format, message, is_accepted) in table {
            let checked = format.check_content(Signal::Span, message);
            assert_eq!(checked.is_ok(), is_accepted, "{format:?} {}", message.escape_ascii());
        }
    }
}
