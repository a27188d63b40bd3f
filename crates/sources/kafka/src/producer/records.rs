//! Turns data into records.

use super::Outgoing;
use super::divide::{Shape, divide};
use crate::batch::{HEADER_BYTES, Record, headers};
use crate::encoding::{ENCODING_HEADER, Encoding, TIME_HEADER};
use base::{Error, Result};
use bytes::Bytes;
use model::Signal;
use model::stream::fingerprint;
use wire::WireError;
use wire::decompress::{self, decompress};
use wire::json_text::{put_array, put_key, put_plain_string};
use wire::otlp::metrics::{json_to_proto, proto_to_json};

/// Largest request of remote write after decompression.
const REQUEST_BYTES_MAX: u64 = 256 << 20;

/// Makes the records for one write.
pub struct Records<'a> {
    signal: Signal,
    encoding: Encoding,
    headers: Vec<(&'a str, &'a str)>,
}

fn invalid(error: WireError) -> Error {
    Error::invalid(String::from_utf8_lossy(error.text()))
}

impl<'a> Records<'a> {
    /// Records for `data` with `headers`. They have the `wanted` encoding if the data can be brought into it.
    pub fn new(data: Outgoing<'_>, wanted: Option<Encoding>, headers: &[(&'a str, &'a str)]) -> Self {
        let encoding = match (data, wanted) {
            (Outgoing::Lines(_), wanted) => wanted.unwrap_or(Encoding::Loki),
            (Outgoing::RemoteWrite(_), _) => Encoding::Prometheus,
            (Outgoing::Otlp(..), Some(Encoding::OtlpJson)) => Encoding::OtlpJson,
            (Outgoing::Otlp(..), _) => Encoding::OtlpProto,
        };
        let headers = [&[(ENCODING_HEADER, encoding.name())], headers].concat();
        Self { signal: data.signal(), encoding, headers }
    }

    /// The records of `data`, each with one of the `partitions`. Each fits into a batch of `bytes_max`, unless a single row is larger.
    pub fn of(
        &self,
        data: Outgoing<'_>,
        partitions: usize,
        bytes_max: usize,
    ) -> Result<Vec<(usize, Record)>> {
        let request: Bytes = match (data, self.encoding) {
            (Outgoing::Lines(streams), Encoding::Raw) => {
                let lines = streams.iter().flat_map(|(labels, rows)| {
                    let partition = (fingerprint(labels.bytes()) % partitions as u64) as usize;
                    rows.iter().map(move |row| (partition, self.raw_line(row.body, row.ts_ns)))
                });
                return Ok(lines.collect());
            }
            (Outgoing::Lines(streams), Encoding::Loki | Encoding::LokiJson) => {
                wire::loki::encode::push_message(streams).into()
            }
            (Outgoing::Lines(streams), _) => wire::otlp::encode_logs::logs(streams).into(),
            (Outgoing::RemoteWrite(body), _) => {
                let request = decompress(decompress::Encoding::Snappy, body, REQUEST_BYTES_MAX);
                request.map_err(|failure| invalid(failure.error))?.into()
            }
            (Outgoing::Otlp(_, body), _) => Bytes::copy_from_slice(body),
        };
        let room = bytes_max.saturating_sub(HEADER_BYTES + self.record(Vec::new()).bytes());
        self.divided(&request, partitions, room).map_err(invalid)
    }

    /// Two or more smaller records with the rows of `record`; `None` if it has a single row.
    pub fn halves(&self, record: &Record) -> Option<Vec<Record>> {
        let request = match (self.encoding, self.signal) {
            (Encoding::Raw, _) => return None,
            (Encoding::LokiJson, _) => push_as_proto(&record.value).ok()?,
            (Encoding::OtlpJson, Signal::Line) => json_to_proto::logs(&record.value).ok()?,
            (Encoding::OtlpJson, Signal::Sample) => json_to_proto::metrics(&record.value).ok()?,
            (Encoding::OtlpJson, Signal::Span) => wire::otlp::traces::encode_proto::traces(
                &wire::otlp::traces::json::traces(&record.value).ok()?.scopes,
            ),
            _ => record.value.to_vec(),
        };
        let halves =
            self.divided(&request, 1, record.value.len() / 2).ok().filter(|halves| halves.len() > 1)?;
        Some(halves.into_iter().map(|(_, record)| record).collect())
    }

    /// Records with the parts of `request`, whose values have at most `bytes_max`.
    fn divided(
        &self,
        request: &[u8],
        partitions: usize,
        bytes_max: usize,
    ) -> Result<Vec<(usize, Record)>, WireError> {
        let shape = match (self.encoding, self.signal) {
            (Encoding::Loki | Encoding::LokiJson, _) => Shape::Loki,
            (Encoding::Prometheus, _) => Shape::RemoteWrite,
            (_, Signal::Span) => Shape::OtlpTraces,
            (_, Signal::Line | Signal::Sample) => Shape::Otlp,
        };
        let mut open = divide(request, shape, partitions, bytes_max)?;
        let mut records = Vec::new();
        open.reverse();
        while let Some((partition, part)) = open.pop() {
            let text = match self.encoding {
                Encoding::LokiJson => push_as_json(&part)?,
                Encoding::OtlpJson => proto_to_json::request(self.signal, &part)?,
                _ => {
                    records.push((partition, self.record(part)));
                    continue;
                }
            };
            // JSON is larger than protobuf.
            let halves =
                if text.len() > bytes_max { divide(&part, shape, 1, part.len() / 2)? } else { Vec::new() };
            if halves.len() > 1 {
                open.extend(halves.into_iter().rev().map(|(_, half)| (partition, half)));
            } else {
                records.push((partition, self.record(text)));
            }
        }
        Ok(records)
    }

    fn record(&self, value: Vec<u8>) -> Record {
        Record { value: value.into(), headers: headers(&self.headers), ..Record::default() }
    }

    fn raw_line(&self, line: &[u8], ts_ns: i64) -> Record {
        let headers = headers(&[&self.headers[..], &[(TIME_HEADER, &ts_ns.to_string())]].concat());
        Record { value: Bytes::copy_from_slice(line), headers, ..Record::default() }
    }
}

/// Rewrites a push of Loki from protobuf to JSON.
fn push_as_json(request: &[u8]) -> Result<Vec<u8>, WireError> {
    fn put_pairs<'p>(out: &mut Vec<u8>, pairs: impl Iterator<Item = (&'p [u8], &'p [u8])>) {
        out.push(b'{');
        for (at, (name, value)) in pairs.enumerate() {
            out.extend((at > 0).then_some(b','));
            put_plain_string(out, name);
            out.push(b':');
            put_plain_string(out, value);
        }
        out.push(b'}');
    }
    let push = wire::loki::proto::push(request)?;
    let mut out = br#"{"streams":"#.to_vec();
    put_array(&mut out, push.streams(), |out, stream| {
        out.extend(br#"{"stream":"#);
        put_pairs(out, stream.labels.iter().map(|(name, value)| (name.as_bytes(), value.as_bytes())));
        put_key(out, "values");
        put_array(out, push.entries(stream), |out, entry| {
            out.extend(format!("[\"{}\",", entry.ts_ns).bytes());
            put_plain_string(out, entry.line);
            if !entry.metadata.is_empty() {
                out.push(b',');
                put_pairs(out, entry.metadata.iter().map(|(name, value)| (&**name, &**value)));
            }
            out.push(b']');
        });
        out.push(b'}');
    });
    out.push(b'}');
    Ok(out)
}

/// Rewrites a push of Loki from JSON to protobuf.
fn push_as_proto(text: &[u8]) -> Result<Vec<u8>, WireError> {
    use model::{Labels, RowRef};
    let push = wire::loki::json::push(text, None)?;
    let mut request = Vec::new();
    for stream in push.streams() {
        let labels = Labels::from_pairs(stream.labels.iter().map(|(name, value)| (&**name, &**value)));
        let text = |bytes| std::str::from_utf8(bytes).unwrap_or_default();
        let metadata: Vec<Labels> = push
            .entries(stream)
            .map(|entry| {
                Labels::from_pairs(entry.metadata.iter().map(|(name, value)| (text(name), text(value))))
            })
            .collect();
        let rows = push.entries(stream).zip(&metadata);
        let rows = rows.map(|(entry, metadata)| RowRef {
            ts_ns: entry.ts_ns,
            body: entry.line,
            metadata: metadata.as_ref(),
        });
        request.extend(wire::loki::encode::push_message(&[(labels.as_ref(), rows.collect())]));
    }
    Ok(request)
}

#[cfg(test)]
mod tests {
    use super::*;
    use model::{Labels, RowRef};

    #[test]
    fn records_of_each_encoding_fit_and_can_be_halved() {
        let labels = Labels::from_pairs([("job", "a\"b")]);
        let metadata = Labels::from_pairs([("user", "7")]);
        let texts: Vec<String> = (0..200).map(|at| format!("<line {at:03}>")).collect();
        let row = |(ts_ns, text): (i64, &'_ String)| (ts_ns, text.clone());
        let lines: Vec<_> = (1..).zip(&texts).map(row).collect();
        let rows = lines.iter().map(|(ts_ns, text)| RowRef {
            ts_ns: *ts_ns,
            body: text.as_bytes(),
            metadata: metadata.as_ref(),
        });
        let streams = [(labels.as_ref(), rows.collect())];
        let data = Outgoing::Lines(&streams);
        let pattern = regex::Regex::new("<line ...>").unwrap();
        for encoding in [Encoding::Loki, Encoding::LokiJson, Encoding::OtlpProto, Encoding::OtlpJson] {
            let records = Records::new(data, Some(encoding), &[]);
            let all = records.of(data, 7, 2000).unwrap();
            assert!(
                all.iter().all(
                    |(partition, record)| *partition == all[0].0 && record.bytes() + HEADER_BYTES <= 2000
                )
            );
            let halves = all
                .iter()
                .flat_map(|(_, record)| records.halves(record).unwrap_or_else(|| vec![record.clone()]));
            let values: Vec<String> =
                halves.map(|record| String::from_utf8_lossy(&record.value).into_owned()).collect();
            assert!(values.len() > all.len(), "{encoding:?}");
            let found: Vec<_> =
                values.iter().flat_map(|value| pattern.find_iter(value)).map(|line| line.as_str()).collect();
            assert_eq!(found, texts, "{encoding:?}");
        }
    }
}
