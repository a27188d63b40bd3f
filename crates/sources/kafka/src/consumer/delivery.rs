//! The records that are passed to a handler, and the message that is built from them. The result for a record depends neither on
//! when it is read nor on the records that are read with it.

use crate::batch::Record;
use crate::encoding::{ENCODING_HEADER, Encoding, TIME_HEADER};
use base::Clock;
use base::unit::SECOND_NS;
use bytes::Bytes;
use config::TextMap;
use model::{LabelsBuilder, Signal, Tenant};
use std::collections::HashSet;
use wire::WireError;
use wire::decompress::Encoding as Compression;
use wire::otlp::metrics::json_to_proto;
use wire::port::{MessageFormat, PushError, unpack};
use wire::protobuf::{FieldReader, FieldValue, put_bytes, put_message, put_varint};

/// Largest message after decompression.
const MESSAGE_BYTES_MAX: u64 = 64 << 20;
/// Fields of a `LogRecord` of OTLP.
const TIME: u32 = 1;
const BODY: u32 = 5;
const OBSERVED_TIME: u32 = 11;

/// One or more consecutive records from a partition that have the same encoding and tenant.
pub struct Delivery<'d> {
    /// Name of the topic.
    pub topic: &'d str,
    /// Index of the partition.
    pub partition: i32,
    /// Name that the group has given this member.
    pub member_id: &'d str,
    /// Signal of the topic.
    pub signal: Signal,
    /// Format of the values.
    pub encoding: Encoding,
    /// The consumer's configured tenant, or else the tenant that the records name.
    pub tenant: Option<&'d Tenant>,
    /// The records.
    pub records: &'d [Record],
    /// Text that says how far the partition is stored after these records.
    pub position: String,
}

/// Whether records of `signal` in OTLP JSON are converted to protobuf before they are delivered.
fn converts_json(signal: Signal) -> bool {
    match signal {
        Signal::Line | Signal::Sample => true,
        Signal::Span => false,
    }
}

impl Delivery<'_> {
    /// Whether several records in `encoding` can be joined into one message. Concatenated protobuf messages are a valid message.
    pub(super) fn can_merge(encoding: Encoding, signal: Signal) -> bool {
        match encoding {
            Encoding::LokiJson | Encoding::ZipkinJson | Encoding::ZipkinThrift => false,
            Encoding::OtlpJson => converts_json(signal),
            _ => true,
        }
    }

    /// Whether an agent has written the records.
    pub fn is_from_agent(&self) -> bool {
        self.records.iter().all(|record| record.header(ENCODING_HEADER).is_some())
    }

    /// Returns the timestamp, in Unix nanoseconds, for a line in `record` that has none of its own. It comes
    /// from the `trefoil-time-ns` header, or else from the record's time, or else from the clock.
    pub fn time_ns(&self, record: &Record) -> i64 {
        let written =
            record.header(TIME_HEADER).and_then(|text| std::str::from_utf8(&text).ok()?.parse().ok());
        written.or_else(|| record.time_ns(self.partition)).unwrap_or_else(|| Clock::System.now_ns())
    }

    /// The records as one message without compression. Raw lines become a stream with `labels` and with `job`, `topic` and `partition`.
    ///
    /// # Errors
    /// 400 for a damaged record, 413 for records that are too large.
    pub fn message(&self, labels: &TextMap) -> Result<(MessageFormat, Bytes), PushError> {
        let format = match self.encoding {
            Encoding::Raw => return Ok((MessageFormat::LokiPlainProto, self.stream(labels).into())),
            Encoding::OtlpJson if !converts_json(self.signal) => MessageFormat::OtlpJson,
            Encoding::OtlpProto | Encoding::OtlpJson => MessageFormat::OtlpProto,
            Encoding::Loki => MessageFormat::LokiPlainProto,
            Encoding::LokiJson => MessageFormat::LokiJson,
            Encoding::Prometheus => MessageFormat::RemoteWriteV1,
            Encoding::JaegerProto => MessageFormat::JaegerProto,
            Encoding::ZipkinProto => MessageFormat::ZipkinProto,
            Encoding::ZipkinJson => MessageFormat::ZipkinJsonV2,
            Encoding::ZipkinThrift => MessageFormat::ZipkinThriftV1,
        };
        if let [record] = self.records {
            return Ok((format, self.part(record)?));
        }
        let mut message = Vec::with_capacity(self.records.iter().map(|record| record.value.len()).sum());
        // Producers resend records that may not have arrived. Within one request, the copies would count as separate log records.
        let skips_copies = self.signal.keeps_repeats();
        let mut parts = HashSet::new();
        for record in self.records {
            let part = self.part(record)?;
            if !skips_copies || parts.insert(part.clone()) {
                message.extend_from_slice(&part);
            }
            if message.len() as u64 > MESSAGE_BYTES_MAX {
                return Err(WireError::too_large("the records are too large together").into());
            }
        }
        Ok((format, message.into()))
    }

    /// Raw lines as logs in OTLP, whose resource has `attributes`.
    pub fn lines_as_otlp(&self, attributes: &TextMap) -> Bytes {
        let mut resource = Vec::new();
        let mut scope = Vec::new();
        for (name, value) in attributes.iter() {
            put_message(&mut resource, 1, |pair| {
                put_bytes(pair, 1, name.as_bytes());
                put_message(pair, 2, |any| put_bytes(any, 1, value.as_bytes()));
            });
        }
        for record in self.records {
            put_message(&mut scope, 2, |log| {
                put_time(log, self.time_ns(record));
                put_message(log, BODY, |any| {
                    put_bytes(any, 1, String::from_utf8_lossy(&record.value).as_bytes());
                });
            });
        }
        let mut message = Vec::new();
        put_message(&mut message, 1, |logs| {
            put_bytes(logs, 1, &resource);
            put_bytes(logs, 2, &scope);
        });
        message.into()
    }

    /// Raw lines as a push of Loki.
    fn stream(&self, own: &TextMap) -> Vec<u8> {
        let mut labels = LabelsBuilder::default();
        labels.set("job", self.topic);
        own.iter().for_each(|(name, value)| _ = labels.set(name, value));
        labels.set("topic", self.topic).set("partition", &self.partition.to_string());
        let mut message = Vec::new();
        put_message(&mut message, 1, |stream| {
            put_bytes(stream, 1, labels.build().to_string().as_bytes());
            for record in self.records {
                put_message(stream, 2, |entry| {
                    let time_ns = self.time_ns(record);
                    put_message(entry, 1, |time| {
                        put_varint(time, 1, time_ns.div_euclid(SECOND_NS) as u64);
                        put_varint(time, 2, time_ns.rem_euclid(SECOND_NS) as u64);
                    });
                    put_bytes(entry, 2, &record.value);
                });
            }
        });
        message
    }

    /// Rewrites OTLP metrics in JSON, and logs the points that are left out, because Kafka takes no answer to their sender.
    fn valid_points(&self, json: &[u8]) -> Result<Vec<u8>, WireError> {
        let mut points = json_to_proto::PointCounts::default();
        let request = json_to_proto::counted_metrics(json, &mut points)?;
        if let Some(error) = &points.invalid.first_error {
            let count = points.invalid.count;
            tracing::warn!(topic = self.topic, count, %error, "invalid data points of a record are left out; fix the sender");
        }
        Ok(request)
    }

    /// Converts one record to its part of the message. Where parts can be merged, the result is an
    /// uncompressed protobuf request, and OTLP log records without a time get that of the Kafka record.
    fn part(&self, record: &Record) -> Result<Bytes, PushError> {
        let value = &record.value;
        let part: Bytes = match (self.encoding, self.signal) {
            (encoding, signal) if !Self::can_merge(encoding, signal) => return Ok(value.clone()),
            (Encoding::OtlpJson, Signal::Line) => json_to_proto::logs(value)?.into(),
            (Encoding::OtlpJson, Signal::Sample) => self.valid_points(value)?.into(),
            // A value that does not look like plain protobuf is assumed to be compressed with snappy.
            (Encoding::Loki | Encoding::Prometheus, _) if check_request(value).is_err() => {
                unpack(Some(Compression::Snappy), value, MESSAGE_BYTES_MAX)?
            }
            // The value is a single span, which is wrapped in a batch and a request.
            (Encoding::JaegerProto, _) => {
                let mut request = Vec::new();
                put_message(&mut request, 1, |batch| put_bytes(batch, 1, value));
                request.into()
            }
            _ => value.clone(),
        };
        check_request(&part)?;
        let is_otlp_logs = match self.signal {
            Signal::Line => self.encoding != Encoding::Loki,
            Signal::Sample | Signal::Span => false,
        };
        if is_otlp_logs && lacks_time(&part, &LOG_PATH)? {
            Ok(with_time(&part, &LOG_PATH, self.time_ns(record))?.into())
        } else {
            Ok(part)
        }
    }
}

/// Checks that `message` consists of complete protobuf fields and starts like a request. A truncated message would swallow the start of the
/// next record, and plain text can look like unknown fields that decoders skip.
fn check_request(message: &[u8]) -> Result<(), WireError> {
    let mut fields = FieldReader::new(message, "request");
    match fields.next_field()? {
        None | Some((1 | 3, FieldValue::Bytes(_))) => {}
        Some((number, _)) => {
            return Err(WireError::invalid(format!(
                "the record begins with the field {number}, as no request does"
            )));
        }
    }
    while fields.next_field()?.is_some() {}
    Ok(())
}

/// The protobuf field numbers on the path from an OTLP request to its log records.
const LOG_PATH: [u32; 3] = [1, 2, 2];

/// Whether a log record at the end of `path` has no time.
fn lacks_time(message: &[u8], path: &[u32]) -> Result<bool, WireError> {
    let mut fields = FieldReader::new(message, "logs");
    while let Some(field) = fields.next_field()? {
        match (path, field) {
            ([], (TIME | OBSERVED_TIME, FieldValue::Fixed64(1..))) => return Ok(false),
            ([next, rest @ ..], (number, FieldValue::Bytes(inner)))
                if number == *next && lacks_time(inner, rest)? =>
            {
                return Ok(true);
            }
            _ => {}
        }
    }
    Ok(path.is_empty())
}

/// Returns `message` with the observed time set to `time_ns` in every log record that has no timestamp.
fn with_time(message: &[u8], path: &[u32], time_ns: i64) -> Result<Vec<u8>, WireError> {
    let [next, rest @ ..] = path else {
        let mut log = message.to_vec();
        if lacks_time(message, &[])? {
            put_time(&mut log, time_ns);
        }
        return Ok(log);
    };
    let mut out = Vec::new();
    let mut fields = FieldReader::new(message, "logs");
    // All fields above the level of log records are strings or messages.
    while let Some((number, value)) = fields.next_field()? {
        match value {
            FieldValue::Bytes(inner) if number == *next => {
                put_bytes(&mut out, number, &with_time(inner, rest, time_ns)?);
            }
            FieldValue::Bytes(inner) => put_bytes(&mut out, number, inner),
            _ => {}
        }
    }
    Ok(out)
}

fn put_time(log: &mut Vec<u8>, time_ns: i64) {
    const FIXED_64: u8 = 1;
    log.push((OBSERVED_TIME as u8) << 3 | FIXED_64);
    log.extend(time_ns.to_le_bytes());
}

#[cfg(test)]
mod tests;
