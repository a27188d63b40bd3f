//! Prometheus remote read: decoder for `prometheus.ReadRequest` and encoder for `prometheus.ReadResponse`
//! (`prompb/remote.proto`), which are sent as snappy blocks, and for the stream of `prometheus.ChunkedReadResponse`.

use crate::error::WireError;
use crate::prometheus::chunk::{self, SAMPLES_PER_CHUNK};
use crate::prometheus::encode::{put_label, write_request};
use crate::prometheus::{PARTS_MAX, push_bounded};
use crate::protobuf::{FieldReader, FieldValue, put_bytes, put_message, put_varint};
use crate::series::Series;
use model::{MatchOp, Matcher, varint};

/// Maximum number of queries in a request.
const QUERIES_MAX: usize = 1000;

/// Number of the response type with a stream of chunks.
const STREAMED_CHUNKS: u64 = 1;

/// Largest message of a stream, as in Prometheus.
const FRAME_BYTES_MAX: usize = 1 << 20;

/// Query for the samples of some series.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ReadQuery {
    /// First time, Unix milliseconds.
    pub start_ms: i64,
    /// Last time, Unix milliseconds.
    pub end_ms: i64,
    /// Matchers for the labels of the series.
    pub matchers: Vec<Matcher>,
}

/// Request with its queries.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ReadRequest {
    /// Queries, whose answers have the same order.
    pub queries: Vec<ReadQuery>,
    /// Whether the client prefers a stream of chunks to one message with all samples.
    pub prefers_chunks: bool,
}

/// Decodes a request after decompression.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a damaged request or an invalid regular expression.
pub fn read_request(body: &[u8]) -> Result<ReadRequest, WireError> {
    let mut queries = Vec::new();
    let mut first_type = None;
    let mut fields = FieldReader::new(body, "ReadRequest");
    while let Some((number, value)) = fields.next_field()? {
        match (number, value) {
            (1, _) => push_bounded(&mut queries, query(value.bytes("Queries")?)?, QUERIES_MAX, "queries")?,
            // A repeated enumeration may be packed. Only the first type counts.
            (2, FieldValue::Bytes(packed)) => {
                first_type = first_type.or(packed.first().copied().map(u64::from));
            }
            (2, _) => first_type = first_type.or(Some(value.varint("AcceptedResponseTypes")?)),
            _ => {}
        }
    }
    Ok(ReadRequest { queries, prefers_chunks: first_type == Some(STREAMED_CHUNKS) })
}

fn query(bytes: &[u8]) -> Result<ReadQuery, WireError> {
    let mut out = ReadQuery::default();
    let mut fields = FieldReader::new(bytes, "Query");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => out.start_ms = value.varint("StartTimestampMs")? as i64,
            2 => out.end_ms = value.varint("EndTimestampMs")? as i64,
            3 => {
                let matcher = matcher(value.bytes("Matchers")?)?;
                push_bounded(&mut out.matchers, matcher, PARTS_MAX, "matchers")?;
            }
            _ => {}
        }
    }
    Ok(out)
}

fn matcher(bytes: &[u8]) -> Result<Matcher, WireError> {
    let mut op = MatchOp::Equal;
    let mut name = &b""[..];
    let mut text = &b""[..];
    let mut fields = FieldReader::new(bytes, "LabelMatcher");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => {
                op = match value.varint("Type")? {
                    0 => MatchOp::Equal,
                    1 => MatchOp::NotEqual,
                    2 => MatchOp::Regex,
                    3 => MatchOp::NotRegex,
                    other => return Err(WireError::invalid(format!("invalid matcher type {other}"))),
                }
            }
            2 => name = value.bytes("Name")?,
            3 => text = value.bytes("Value")?,
            _ => {}
        }
    }
    let (Ok(name), Ok(text)) = (std::str::from_utf8(name), std::str::from_utf8(text)) else {
        return Err(WireError::invalid("a matcher is not UTF-8"));
    };
    Matcher::new(name, op, text).map_err(|error| WireError::invalid(error.to_string()))
}

/// Encodes the series of each query as a snappy block.
///
/// # Errors
/// [`base::ErrorKind::Limit`] for a response of 4 GiB.
pub fn read_response(results: &[Vec<Series<'_>>]) -> Result<Vec<u8>, WireError> {
    let mut out = Vec::new();
    for series in results {
        // `QueryResult` has the series in the same field as `WriteRequest`.
        put_message(&mut out, 1, |out| out.extend(write_request(series, &[])));
    }
    let compressed = snap::raw::Encoder::new().compress_vec(&out);
    compressed.map_err(|_| WireError::too_large(format!("a response of {} bytes is too large", out.len())))
}

/// Encodes the floats of each query as a stream of chunks. Each message is preceded by its length and checksum.
pub fn chunked_response(results: &[Vec<Series<'_>>]) -> Vec<u8> {
    let mut out = Vec::new();
    for (query, series) in results.iter().enumerate() {
        for series in series {
            let mut labels = Vec::new();
            series.labels.iter().for_each(|label| put_label(&mut labels, label));
            let mut message = labels.clone();
            for samples in series.floats.chunks(SAMPLES_PER_CHUNK) {
                put_message(&mut message, 2, |out| put_chunk(out, samples));
                if message.len() > FRAME_BYTES_MAX {
                    put_frame(&mut out, query, &std::mem::replace(&mut message, labels.clone()));
                }
            }
            if message.len() > labels.len() {
                put_frame(&mut out, query, &message);
            }
        }
    }
    out
}

fn put_chunk(out: &mut Vec<u8>, samples: &[(i64, f64)]) {
    let times = samples.first().zip(samples.last());
    let (min_ms, max_ms) = times.map_or((0, 0), |(first, last)| (first.0, last.0));
    put_varint(out, 1, min_ms as u64);
    put_varint(out, 2, max_ms as u64);
    put_varint(out, 3, u64::from(chunk::FLOATS));
    put_bytes(out, 4, &chunk::encode_floats(samples));
}

fn put_frame(out: &mut Vec<u8>, query: usize, series: &[u8]) {
    let mut message = Vec::with_capacity(series.len() + 8);
    put_bytes(&mut message, 1, series);
    put_varint(&mut message, 2, query as u64);
    varint::put(out, message.len() as u64);
    out.extend(chunk::checksum(&message).to_be_bytes());
    out.extend(message);
}
