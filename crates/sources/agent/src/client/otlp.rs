//! Encoding, compression and size of the OTLP requests that a client sends.

use agent_config::ClientConfig;
use base::{Error, Result};
use bytes::Bytes;
use model::Signal;
use std::io::Write as _;
use wire::otlp::metrics::proto_to_json;
use wire::protobuf::{FieldReader, FieldValue, put_message, put_varint};

/// Form of a client's requests.
#[derive(Clone, Copy, Debug)]
pub struct OtlpFormat {
    pub transport: Transport,
    /// Name in `Content-Encoding` and `grpc-encoding`.
    pub compression: Option<&'static str>,
}

/// Value of `otlp_protocol`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Transport {
    Protobuf,
    Json,
    Grpc,
}

impl OtlpFormat {
    /// Reads the settings in `config`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for an unknown protocol or compression.
    pub fn new(config: &ClientConfig) -> Result<Self> {
        let transport = match config.otlp_protocol.as_str() {
            "http/protobuf" => Transport::Protobuf,
            "http/json" => Transport::Json,
            "grpc" => Transport::Grpc,
            other => {
                return Err(Error::invalid(format!(
                    "otlp_protocol must be http/protobuf, http/json or grpc, not {other:?}"
                )));
            }
        };
        let name = &config.otlp_compression;
        let compression = ["gzip", "zstd", "snappy"].into_iter().find(|known| known == name);
        if compression.is_none() && name != "none" {
            return Err(Error::invalid(format!(
                "otlp_compression must be gzip, zstd, snappy or none, not {name:?}"
            )));
        }
        Ok(Self { transport, compression })
    }

    /// Headers that describe the result of [`OtlpFormat::encode`].
    pub fn headers(self) -> Vec<(&'static str, &'static str)> {
        let (mut headers, encoding) = match self.transport {
            Transport::Protobuf => (vec![("content-type", "application/x-protobuf")], "content-encoding"),
            Transport::Json => (vec![("content-type", "application/json")], "content-encoding"),
            Transport::Grpc => {
                (vec![("content-type", "application/grpc"), ("te", "trailers")], "grpc-encoding")
            }
        };
        headers.extend(self.compression.map(|name| (encoding, name)));
        headers
    }

    /// Encodes and compresses the protobuf `message` into a request body.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for a damaged request.
    pub fn encode(self, signal: Signal, mut message: Bytes) -> Result<Bytes> {
        if self.transport == Transport::Json {
            let json = proto_to_json::request(signal, &message);
            message = json.map_err(|error| Error::invalid(error.to_string()))?.into();
        }
        let message = self
            .compress(message)
            .map_err(|error| Error::bug("cannot compress a request").with_source(error))?;
        Ok(match self.transport {
            Transport::Grpc => {
                let flag = [u8::from(self.compression.is_some())];
                let length = message.len() as u32;
                [&flag[..], &length.to_be_bytes()[..], &message[..]].concat().into()
            }
            _ => message,
        })
    }

    /// Returns the number of rejected items and the reason from an OTLP partial success; `None` if the
    /// `response` reports no rejection.
    pub fn rejected_rows(self, response: &[u8]) -> Option<(u64, String)> {
        if self.transport != Transport::Json {
            return wire::otlp::rejected_rows(response);
        }
        let response: serde_json::Value = serde_json::from_slice(response).ok()?;
        let partial = &response["partialSuccess"];
        let (_, rows) = partial.as_object()?.iter().find(|(key, _)| key.starts_with("rejected"))?;
        let rows = rows.as_u64().or_else(|| rows.as_str()?.parse().ok()).filter(|rows| *rows > 0)?;
        Some((rows, partial["errorMessage"].as_str().unwrap_or_default().to_owned()))
    }

    fn compress(self, message: Bytes) -> std::io::Result<Bytes> {
        Ok(match self.compression {
            None => message,
            Some("zstd") => zstd::bulk::compress(&message, 1)?.into(),
            // `snappy` means the framed format in gRPC, but the block format in HTTP.
            Some("snappy") if self.transport == Transport::Grpc => {
                let mut encoder = snap::write::FrameEncoder::new(Vec::new());
                encoder.write_all(&message)?;
                encoder.into_inner().map_err(|error| error.into_error())?.into()
            }
            Some("snappy") => snap::raw::Encoder::new().compress_vec(&message)?.into(),
            Some(_) => wire::otlp::gzip(&message).into(),
        })
    }
}

/// Protobuf field numbers for each nesting level of a request: resources, scopes, and records (log records,
/// spans or metrics). A metric has two more: its data, with one number for each metric type, and its data
/// points.
const LEVELS: [&[u32]; 5] = [&[1], &[2], &[2], &[5, 7, 9, 10, 11], &[1]];

/// Splits a request in two; `None` if it has a single log record, span or data point, or is damaged.
pub fn halves(signal: Signal, request: &[u8]) -> Option<[Vec<u8>; 2]> {
    let depth = match signal {
        Signal::Line | Signal::Span => 3,
        Signal::Sample => 5,
    };
    split(request, &LEVELS[..depth])
}

/// Splits a compressed remote write request into two, by series; `None` if it cannot be split.
pub fn series_halves(request: &[u8]) -> Option<[Vec<u8>; 2]> {
    let halves = split(&forward::decompressed(request).ok()?, &LEVELS[..1])?;
    let [first, second] = halves.map(|half| forward::compressed(&half).ok().map(Vec::from));
    Some([first?, second?])
}

/// Splits a protobuf message at the first nesting level that has several items. Both halves get a copy of all
/// other fields.
fn split(message: &[u8], levels: &[&[u32]]) -> Option<[Vec<u8>; 2]> {
    let (numbers, deeper) = levels.split_first()?;
    let put =
        |out: &mut Vec<u8>, number: u32, bytes: &[u8]| put_message(out, number, |out| out.extend(bytes));
    let mut fields = FieldReader::new(message, "request");
    let mut common = Vec::new();
    let mut items = Vec::new();
    while let Some((number, value)) = fields.next_field().ok()? {
        match value {
            FieldValue::Bytes(bytes) if numbers.contains(&number) => items.push((number, bytes)),
            FieldValue::Bytes(bytes) => put(&mut common, number, bytes),
            FieldValue::Varint(value) => put_varint(&mut common, number, value),
            // These levels have no fields of a fixed width.
            _ => {}
        }
    }
    let mut halves = [common.clone(), common];
    match items[..] {
        [] => return None,
        [(number, only)] => {
            halves.iter_mut().zip(split(only, deeper)?).for_each(|(out, half)| put(out, number, &half));
        }
        _ => {
            for (at, (number, item)) in items.iter().enumerate() {
                put(&mut halves[at * 2 / items.len()], *number, item);
            }
        }
    }
    Some(halves)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};
    use wire::otlp::metrics::{json_to_proto, proto};

    fn request(points: &[Value]) -> Vec<u8> {
        let sum = json!({"aggregationTemporality": 2, "isMonotonic": true, "dataPoints": points});
        let scope = json!({"scope": {"name": "s"}, "metrics": [{"name": "m", "sum": sum}]});
        json_to_proto::metrics(json!({"resourceMetrics": [{"scopeMetrics": [scope]}]}).to_string().as_bytes())
            .unwrap()
    }

    #[test]
    fn halves_keep_everything_around_their_points() {
        let points = [json!({"asDouble": 1}), json!({"asDouble": 2})];
        for (half, point) in halves(Signal::Sample, &request(&points)).unwrap().iter().zip(points) {
            assert_eq!(proto::metrics(half).unwrap(), proto::metrics(&request(&[point])).unwrap());
            assert_eq!(halves(Signal::Sample, half), None);
        }
    }
}
