//! Finds the traces that error lines and exemplars point to, so that samplers can keep them.
//!
//! `TraceReferences::note` scans data for trace ids. Encoded requests are not fully decoded: `each_at`
//! follows a path of protobuf field numbers instead. Memory is bounded by keeping two generations of ids.
//! When the newer one is full, it replaces the older one.

use super::level_words::{is_among, level_name_rank, level_names};
use super::{CLIENT_TENANT, Content, Part, Protocol, SignalRequest};
use crate::spans::{each_field, fields_of};
use logline::LevelReader;
use model::log_fields::LINES;
use model::log_level::LogLevel;
use model::{Batch, Labels, LabelsRef, Tenant};
use otel_processors::steps::tail::trace_key;
use parking_lot::Mutex;
use query_shared::join::trace_id;
use std::collections::HashSet;
use wire::WireError;
use wire::protobuf::{FieldReader, FieldValue};

/// Maximum number of traces in each of the two generations. A full generation takes about 1 MB.
const GENERATION_TRACES: usize = 100_000;

/// Lowest `SeverityNumber` of errors in OTLP.
const ERROR_SEVERITY: u64 = 17;

/// Field numbers from an OTLP export request to its metrics or log records.
const ITEMS: [u32; 3] = [1, 2, 2];
/// Field numbers from a metric to the trace ids of its exemplars, for gauges, sums, histograms and exponential histograms.
const EXEMPLAR_IDS: [[u32; 4]; 4] = [[5, 1, 5, 5], [7, 1, 5, 5], [9, 1, 8, 5], [10, 1, 11, 5]];
/// Field numbers from a request of remote write to the labels of its exemplars.
const EXEMPLAR_LABELS: [u32; 3] = [1, 3, 1];

type TraceSink<'f> = dyn FnMut(&[u8]) + 'f;
type Visit<'v> = dyn FnMut(&[u8]) -> Result<(), WireError> + 'v;

/// The set of recently referenced traces.
#[derive(Debug, Default)]
pub struct TraceReferences(Mutex<Generations>);

#[derive(Debug, Default)]
struct Generations {
    newer: HashSet<u64>,
    older: HashSet<u64>,
    /// Number of traces that were ever added.
    added: u64,
}

/// Hashes a tenant and a trace id into a key. A collision is harmless: it only causes an extra trace to be
/// kept.
pub fn reference_key(tenant: Option<&Tenant>, id: &[u8]) -> u64 {
    trace_key(tenant.filter(|tenant| tenant.as_str() != CLIENT_TENANT), id) as u64
}

impl TraceReferences {
    /// Adds the traces that `parts` point to.
    pub fn note(&self, parts: &[Part]) {
        for part in parts {
            match &part.content {
                Content::Lines(batch) => in_lines(batch, &mut |id| self.add(Some(batch.tenant()), id)),
                Content::Request(request) => {
                    if let Err(error) = in_request(request, &mut |id| self.add(request.tenant.as_ref(), id)) {
                        tracing::debug!(%error, "a request cannot be searched for trace ids");
                    }
                }
            }
        }
    }

    /// Adds one trace.
    pub fn add(&self, tenant: Option<&Tenant>, id: &[u8]) {
        let all = &mut *self.0.lock();
        if all.newer.len() >= GENERATION_TRACES {
            all.older = std::mem::take(&mut all.newer);
        }
        all.added += u64::from(all.newer.insert(reference_key(tenant, id)));
    }

    /// A number that changes with each new trace. It is 0 before the first one.
    pub fn version(&self) -> u64 {
        self.0.lock().added
    }

    /// Removes the keys of referenced traces from `keys`, and returns them in their original order.
    pub fn take_referenced(&self, keys: &mut Vec<u64>) -> Vec<u64> {
        let all = self.0.lock();
        keys.extract_if(.., |key| all.newer.contains(&*key) || all.older.contains(&*key)).collect()
    }
}

fn in_lines(batch: &Batch, found: &mut TraceSink<'_>) {
    for stream in batch.streams() {
        stream.rows().for_each(|row| in_line([row.metadata, stream.labels], row.body, found));
    }
}

/// Reports the trace ids of a log line to `found` if the line is an error. `fields` are its metadata and its
/// labels.
fn in_line(fields: [LabelsRef<'_>; 2], text: &[u8], found: &mut TraceSink<'_>) {
    let field = |name: &str| fields.iter().find_map(|labels| labels.get(name));
    let in_fields = trace_id::LABELS.into_iter().find_map(|name| trace_id::parse(field(name)?.as_bytes()));
    let ids = [in_fields, trace_id::find(text)];
    if ids == [None, None] {
        return;
    }
    let severity = field("severity_number").and_then(|number| number.parse::<u64>().ok()).unwrap_or(0);
    let named = fields.iter().flat_map(|labels| labels.pairs()).filter(|(name, _)| is_level_name(name));
    let level = named.filter_map(|(name, value)| level_of_field(name, value)).max();
    // The text is searched for a level only if neither a level field nor a severity number is present.
    let of_text = || Some(LevelReader::standard().read(text)?.level);
    let is_error = level.or_else(|| (severity == 0).then(of_text)?) >= Some(LogLevel::Error);
    if is_error || severity >= ERROR_SEVERITY {
        ids.iter().flatten().for_each(|id| found(id));
    }
}

fn is_level_name(name: &[u8]) -> bool {
    level_name_rank(name, LINES).is_some()
}

/// Returns the level that a field states. Callers take the highest of all fields, because keeping a trace
/// unnecessarily costs little.
fn level_of_field(name: &[u8], value: &[u8]) -> Option<LogLevel> {
    LogLevel::of_field(name, value).map(|stated| stated.level)
}

fn in_request(request: &SignalRequest, found: &mut TraceSink<'_>) -> Result<(), WireError> {
    match request.protocol {
        Protocol::OtlpTraces => Ok(()),
        Protocol::OtlpLogs => each_at(&request.body, &ITEMS, &mut |record| in_log_record(record, found)),
        Protocol::OtlpMetrics => each_at(&request.body, &ITEMS, &mut |metric| {
            EXEMPLAR_IDS.iter().try_for_each(|path| {
                each_at(metric, path, &mut |id| {
                    found(id);
                    Ok(())
                })
            })
        }),
        Protocol::RemoteWrite => {
            // The size was checked when the request was received.
            let message = snap::raw::Decoder::new().decompress_vec(&request.body);
            let message = message.map_err(|error| WireError::invalid(error.to_string()))?;
            each_at(&message, &EXEMPLAR_LABELS, &mut |label| {
                if is_among(last_field(label, 1)?, &trace_id::LABELS)
                    && let Some(id) = trace_id::parse(last_field(label, 2)?)
                {
                    found(&id);
                }
                Ok(())
            })
        }
    }
}

/// Reports the trace ids of an OTLP log record if it is an error, by the same rules as for a log line.
fn in_log_record(record: &[u8], found: &mut TraceSink<'_>) -> Result<(), WireError> {
    let owned = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let mut fields = FieldReader::new(record, "LogRecord");
    let mut pairs = Vec::new();
    let mut text = &record[..0];
    // The fields of `LogRecord` are 2 `severity_number`, 3 `severity_text`, 5 `body`, 6 `attributes` and 9
    // `trace_id`.
    while let Some(field) = fields.next_field()? {
        match field {
            (2, FieldValue::Varint(1..ERROR_SEVERITY)) => return Ok(()),
            (2, FieldValue::Varint(number)) => pairs.push(("severity_number", number.to_string())),
            (3, FieldValue::Bytes(level)) => pairs.push(("severity_text", owned(level))),
            (5, FieldValue::Bytes(body)) => text = last_field(body, 1)?,
            (6, FieldValue::Bytes(attribute)) => {
                let name = last_field(attribute, 1)?;
                let mut known = level_names(LINES).chain(trace_id::LABELS);
                if let Some(name) = known.find(|known| known.as_bytes().eq_ignore_ascii_case(name)) {
                    pairs.push((name, owned(last_field(last_field(attribute, 2)?, 1)?)));
                }
            }
            (9, FieldValue::Bytes(id)) if !id.is_empty() => {
                pairs.push((trace_id::OTLP_LABEL, base::hex::encode(id)));
            }
            _ => {}
        }
    }
    let metadata = Labels::from_pairs(pairs.iter().map(|(name, value)| (*name, value.as_str())));
    in_line([metadata.as_ref(), LabelsRef::EMPTY], text, found);
    Ok(())
}

/// Calls `visit` with each nested field that is reached by following the field numbers in `path`.
fn each_at(message: &[u8], path: &[u32], visit: &mut Visit<'_>) -> Result<(), WireError> {
    match path.split_first() {
        Some((number, rest)) => each_field(message, "message", *number, |inner| each_at(inner, rest, visit)),
        None => visit(message),
    }
}

fn last_field(message: &[u8], number: u32) -> Result<&[u8], WireError> {
    Ok(fields_of(message, number)?.pop().unwrap_or_default())
}

#[cfg(test)]
mod tests;
