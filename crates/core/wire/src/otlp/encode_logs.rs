//! Encoder for lines as `ExportLogsServiceRequest` in protobuf, for the agent, which sends to any OTLP server.

use crate::protobuf::{put_bytes, put_message, put_varint};
use model::log_fields::LEVEL_LABELS;
use model::log_level::LogLevel;
use model::{LabelsRef, RowRef, varint};

/// Schema URL that marks a resource's attributes as the labels of a stream. Other servers ignore it and apply their own rules.
pub const LABELS: &str = "trefoil:labels";

/// Encodes log lines. Stream labels become resource attributes, and structured metadata becomes attributes of the record.
pub fn logs(streams: &[(LabelsRef<'_>, Vec<RowRef<'_>>)]) -> Vec<u8> {
    let mut out = Vec::new();
    for (labels, lines) in streams {
        put_message(&mut out, 1, |out| {
            put_message(out, 1, |out| labels.iter().for_each(|label| put_attribute(out, 1, label)));
            put_message(out, 2, |out| {
                for line in lines {
                    put_message(out, 2, |out| put_record(out, *labels, line));
                }
            });
            put_bytes(out, 3, LABELS.as_bytes());
        });
    }
    out
}

/// OTLP's number for the word `level`, or 0 if that is unknown.
fn severity_number(level: &str) -> u64 {
    match LogLevel::of_value(level.as_bytes()) {
        None => 0,
        Some(LogLevel::Trace) => 1,
        Some(LogLevel::Debug) => 5,
        Some(LogLevel::Info) if level.eq_ignore_ascii_case("notice") => 10,
        Some(LogLevel::Info) => 9,
        Some(LogLevel::Warn) => 13,
        Some(LogLevel::Error) => 17,
        Some(LogLevel::Critical | LogLevel::Fatal) => 21,
    }
}

fn put_record(out: &mut Vec<u8>, labels: LabelsRef<'_>, line: &RowRef<'_>) {
    put_fixed64(out, 1, line.ts_ns as u64);
    let level = LEVEL_LABELS.iter().find_map(|name| line.metadata.get(name).or_else(|| labels.get(name)));
    if let Some(level) = level {
        put_varint(out, 2, severity_number(level));
        put_bytes(out, 3, level.as_bytes());
    }
    // Protobuf strings must be valid UTF-8.
    put_message(out, 5, |out| put_bytes(out, 1, String::from_utf8_lossy(line.body).as_bytes()));
    line.metadata.iter().for_each(|pair| put_attribute(out, 6, pair));
    for (number, name, length) in [(9, "trace_id", 16), (10, "span_id", 8)] {
        let id = line.metadata.get(name).and_then(|text| base::hex::decode(text.as_bytes()));
        if let Some(id) = id.filter(|id| id.len() == length) {
            put_bytes(out, number, &id);
        }
    }
    put_fixed64(out, 11, line.ts_ns as u64);
}

fn put_attribute(out: &mut Vec<u8>, number: u32, (name, value): (&str, &str)) {
    // This is the only name that all servers need and that Loki and OTLP spell differently.
    let name = if name == "service_name" { "service.name" } else { name };
    put_message(out, number, |out| {
        put_bytes(out, 1, name.as_bytes());
        put_message(out, 2, |out| put_message(out, 1, |out| out.extend_from_slice(value.as_bytes())));
    });
}

fn put_fixed64(out: &mut Vec<u8>, number: u32, value: u64) {
    varint::put(out, u64::from(number) << 3 | 1);
    out.extend(value.to_le_bytes());
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::otlp::proto;
    use crate::otlp::value::AnyValue;
    use model::LabelsBuilder;

    fn labels(pairs: &[(&str, &str)]) -> model::Labels {
        let mut builder = LabelsBuilder::default();
        pairs.iter().for_each(|(name, value)| {
            builder.set(name, value);
        });
        builder.build()
    }

    #[test]
    fn the_level_words_of_all_loggers_have_a_severity() {
        let words = ["DBG", "Information", "notice", "WRN", "SEVERE", "fail", "panic", "gold"];
        assert_eq!(words.map(severity_number), [5, 9, 10, 13, 17, 17, 21, 0]);
    }

    #[test]
    fn lines_are_read_again_as_logs() {
        let stream = labels(&[("service_name", "shop"), ("host", "a")]);
        let metadata = labels(&[("level", "WARNING"), ("trace_id", "0102030405060708090a0b0c0d0e0f10")]);
        let line = RowRef { ts_ns: 1_700_000_000_000_000_007, body: b"late", metadata: metadata.as_ref() };
        let body = logs(&[(stream.as_ref(), vec![line])]);
        let decoded = proto::logs(&body).unwrap();
        let resource = &decoded.resources[0];
        assert!(resource.attributes.iter().any(|attribute| *attribute.key == b"service.name"[..]));
        let record = &resource.scopes[0].records[0];
        assert_eq!(record.time_ns, 1_700_000_000_000_000_007);
        assert_eq!(record.severity_number, 13);
        assert_eq!(record.body, AnyValue::String(b"late"[..].into()));
        assert_eq!(record.trace_id.to_vec(), (1..=16).collect::<Vec<u8>>());
    }
}
