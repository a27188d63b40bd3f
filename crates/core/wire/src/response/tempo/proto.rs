//! Responses of Tempo in protobuf: the messages of `pkg/tempopb/tempo.proto`, with the content of the JSON responses.

use super::series::{attributes, exemplar_value};
use super::{Metrics, ROOT_MISSING, ResponseStatus, TagValue};
use crate::otlp::traces::encode_proto::put_value;
use crate::protobuf::{put_bytes, put_message, put_varint};
use base::hex;
use model::attribute::Value;
use model::trace::{SpanExemplar, SpanMatch, SpansetMatch, TraceMatch};
use model::{Labels, Series};

/// Encodes a `SearchResponse`.
pub fn search(traces: &[TraceMatch], metrics: &Metrics) -> Vec<u8> {
    let mut out = Vec::new();
    for trace in traces {
        put_message(&mut out, 1, |out| put_trace(out, trace));
    }
    put_message(&mut out, 2, |out| put_metrics(out, metrics));
    out
}

fn put_trace(out: &mut Vec<u8>, trace: &TraceMatch) {
    put_bytes(out, 1, hex::encode(&trace.id).as_bytes());
    put_bytes(out, 2, trace.root_service.as_deref().unwrap_or(ROOT_MISSING).as_bytes());
    put_bytes(out, 3, trace.root_name.as_deref().unwrap_or("").as_bytes());
    put_varint(out, 4, unsigned(trace.start_ns));
    put_varint(out, 5, u32_of(unsigned(trace.duration_ns) / 1_000_000));
    // Older clients read only the first spanset.
    if let Some(first) = trace.spansets.first() {
        put_message(out, 6, |out| put_spanset(out, first));
    }
    for spanset in &trace.spansets {
        put_message(out, 7, |out| put_spanset(out, spanset));
    }
    for (service, counts) in &trace.services {
        put_message(out, 8, |out| {
            put_bytes(out, 1, service.as_bytes());
            put_message(out, 2, |out| {
                put_varint(out, 1, u32_of(counts.spans));
                put_varint(out, 2, u32_of(counts.errors));
            });
        });
    }
}

fn put_spanset(out: &mut Vec<u8>, spanset: &SpansetMatch) {
    for span in &spanset.spans {
        put_message(out, 1, |out| put_span(out, span));
    }
    put_varint(out, 2, u32_of(spanset.matched));
    for (name, value) in &spanset.attributes {
        put_attribute(out, 3, name, value);
    }
}

fn put_span(out: &mut Vec<u8>, span: &SpanMatch) {
    put_bytes(out, 1, hex::encode(&span.id).as_bytes());
    put_bytes(out, 2, span.name.as_bytes());
    put_varint(out, 3, unsigned(span.start_ns));
    put_varint(out, 4, unsigned(span.duration_ns));
    for (name, value) in &span.attributes {
        put_attribute(out, 5, name, value);
    }
}

/// Appends the field `number` with a `KeyValue`.
fn put_attribute(out: &mut Vec<u8>, number: u32, name: &str, value: &Value) {
    put_message(out, number, |out| {
        put_bytes(out, 1, name.as_bytes());
        put_message(out, 2, |out| put_value(out, value));
    });
}

/// Appends a `SearchMetrics`.
fn put_metrics(out: &mut Vec<u8>, metrics: &Metrics) {
    put_varint(out, 1, u32_of(metrics.inspected_traces));
    put_varint(out, 2, metrics.inspected_bytes);
    put_varint(out, 3, u32_of(metrics.blocks));
    put_varint(out, 4, u32_of(metrics.completed_jobs));
    put_varint(out, 5, u32_of(metrics.total_jobs));
    put_varint(out, 6, metrics.block_bytes);
    put_varint(out, 7, metrics.inspected_spans);
}

/// Appends the field 2 with a `MetadataMetrics`, whose fields have other numbers than those of `SearchMetrics`.
fn put_tag_metrics(out: &mut Vec<u8>, metrics: &Metrics) {
    put_message(out, 2, |out| {
        put_varint(out, 1, metrics.inspected_bytes);
        put_varint(out, 2, u32_of(metrics.total_jobs));
        put_varint(out, 3, u32_of(metrics.completed_jobs));
        put_varint(out, 4, u32_of(metrics.blocks));
        put_varint(out, 5, metrics.block_bytes);
    });
}

/// Encodes a `SearchTagsResponse` or a `SearchTagValuesResponse`, which have the same fields.
pub fn texts(texts: &[String], metrics: &Metrics) -> Vec<u8> {
    let mut out = Vec::new();
    texts.iter().for_each(|text| put_text(&mut out, 1, text));
    put_tag_metrics(&mut out, metrics);
    out
}

/// Encodes a `SearchTagsV2Response`: names grouped by scope.
pub fn scoped_tags(scopes: &[(&str, Vec<String>)], metrics: &Metrics) -> Vec<u8> {
    let mut out = Vec::new();
    for (scope, names) in scopes {
        put_message(&mut out, 1, |out| {
            put_bytes(out, 1, scope.as_bytes());
            names.iter().for_each(|name| put_text(out, 2, name));
        });
    }
    put_tag_metrics(&mut out, metrics);
    out
}

/// Encodes a `SearchTagValuesV2Response`.
pub fn typed_tag_values(values: &[TagValue], metrics: &Metrics) -> Vec<u8> {
    let mut out = Vec::new();
    for value in values {
        put_message(&mut out, 1, |out| {
            put_bytes(out, 1, value.kind.as_bytes());
            put_bytes(out, 2, value.text.as_bytes());
        });
    }
    put_tag_metrics(&mut out, metrics);
    out
}

/// Encodes a `QueryRangeResponse`. `exemplars[i]` belongs to `series[i]`.
pub fn range_series(series: &[Series], exemplars: &[Vec<SpanExemplar>], status: &ResponseStatus) -> Vec<u8> {
    let mut exemplars = exemplars.iter();
    response(series, status, |out, item| {
        for (ts_ns, value) in &item.points {
            put_message(out, 2, |out| {
                put_double(out, 1, *value);
                put_varint(out, 2, ts_ns.div_euclid(1_000_000) as u64);
            });
        }
        for exemplar in exemplars.next().into_iter().flatten() {
            put_message(out, 4, |out| put_exemplar(out, exemplar, item));
        }
    })
}

fn put_exemplar(out: &mut Vec<u8>, exemplar: &SpanExemplar, series: &Series) {
    put_attribute(out, 1, "span:id", &Value::String(hex::encode(&exemplar.span_id)));
    put_attribute(out, 1, "trace:id", &Value::String(hex::encode(&exemplar.trace_id)));
    put_double(out, 2, exemplar_value(exemplar, series));
    put_varint(out, 3, exemplar.start_ns.div_euclid(1_000_000) as u64);
}

/// Encodes a `QueryInstantResponse`: the last value of each series.
pub fn instant_series(series: &[Series], status: &ResponseStatus) -> Vec<u8> {
    response(series, status, |out, item| {
        if let Some((_, value)) = item.points.last() {
            put_double(out, 2, *value);
        }
    })
}

fn response(
    series: &[Series],
    status: &ResponseStatus,
    mut put_points: impl FnMut(&mut Vec<u8>, &Series),
) -> Vec<u8> {
    let mut out = Vec::new();
    for item in series {
        put_message(&mut out, 1, |out| {
            put_labels(out, &item.labels);
            put_points(out, item);
        });
    }
    put_message(&mut out, 2, |out| put_metrics(out, &status.metrics));
    put_varint(&mut out, 3, u64::from(status.partial.is_some()));
    put_bytes(&mut out, 4, status.message().as_bytes());
    out
}

/// Appends the labels of a series, which hold typed attributes.
fn put_labels(out: &mut Vec<u8>, labels: &Labels) {
    for (name, value) in attributes(labels) {
        put_attribute(out, 1, &name, &value);
    }
}

/// Appends an element of a list of texts. Unlike a single field it is also written when it is empty.
fn put_text(out: &mut Vec<u8>, number: u32, text: &str) {
    put_message(out, number, |out| out.extend_from_slice(text.as_bytes()));
}

/// Appends a `double` field (wire type 1), unless it has the default value 0.0. `number` must be below 16,
/// because the key is written as one byte.
fn put_double(out: &mut Vec<u8>, number: u32, value: f64) {
    if value.to_bits() != 0 {
        out.push((number as u8) << 3 | 1);
        out.extend(value.to_le_bytes());
    }
}

/// Converts to a `uint64`. A negative number, such as the duration of a span that ends before its start, becomes 0.
fn unsigned(number: i64) -> u64 {
    u64::try_from(number).unwrap_or(0)
}

/// Converts to a `uint32`. Larger numbers are clamped to `u32::MAX`.
fn u32_of(number: u64) -> u64 {
    number.min(u64::from(u32::MAX))
}
