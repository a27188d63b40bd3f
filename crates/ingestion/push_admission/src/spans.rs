//! Admission of spans: truncates long attributes, rejects spans of traces that are too large, and turns the others into
//! rows. All spans of one resource and scope are one stream.

mod trace_sizes;

pub use trace_sizes::TraceSizes;

use base::hex;
use base::unit::ByteSize;
use indexmap::IndexMap;
use limits::Limits;
use model::attribute::Value;
use model::span::{Attributes, Origin, Span};
use model::{Batch, BatchBuilder, Labels, RowRef, Signal, Tenant};
use wire::otlp::traces::{DecodedTraces, RejectedSpans};

/// An export after admission.
#[derive(Debug)]
pub struct AdmittedSpans {
    /// Spans that passed all checks.
    pub batch: Batch,
    /// Bytes of the rows in `batch`. Rate limits count these.
    pub bytes: u64,
    /// Number of spans in the export.
    pub received: u64,
    /// Number of spans that are invalid.
    pub invalid: u64,
    /// Number of spans that belong to oversized traces.
    pub too_large: u64,
    /// Error text for the first span of an oversized trace.
    pub too_large_text: String,
    /// All rejected spans, with the error text of the first.
    pub rejected: RejectedSpans,
    /// Number of truncated attribute names and values.
    pub truncated: u64,
}

/// Admits an export of `tenant` at `now_ns`.
pub fn admit(
    export: DecodedTraces,
    tenant: &Tenant,
    limits: &Limits,
    sizes: &TraceSizes,
    now_ns: i64,
) -> AdmittedSpans {
    let DecodedTraces { scopes, mut rejected } = export;
    let mut truncater = AttributeTruncater::new(limits.ingestion_max_attribute_bytes);
    let mut streams: IndexMap<Labels, Vec<Span>> = IndexMap::new();
    for mut scope in scopes {
        truncater.origin(&mut scope.origin);
        streams.entry(scope.origin.labels()).or_default().append(&mut scope.spans);
    }
    let invalid = rejected.count;
    let mut admission = SpanAdmission {
        tenant,
        limits,
        sizes,
        now_ns,
        truncater,
        too_large: RejectedSpans::default(),
        bytes: 0,
        batch: BatchBuilder::new(tenant.clone(), Signal::Span, now_ns),
    };
    let mut received = invalid;
    for (labels, spans) in streams {
        received += spans.len() as u64;
        spans.into_iter().for_each(|span| admission.add(span));
        admission.batch.end_stream(labels.as_ref());
    }
    let SpanAdmission { truncater, too_large, bytes, batch, .. } = admission;
    let RejectedSpans { count: too_large, reason: too_large_text } = too_large;
    (0..too_large).for_each(|_| rejected.add(|| too_large_text.clone()));
    let truncated = truncater.count;
    AdmittedSpans {
        batch: batch.build(),
        bytes,
        received,
        invalid,
        too_large,
        too_large_text,
        rejected,
        truncated,
    }
}

struct SpanAdmission<'a> {
    tenant: &'a Tenant,
    limits: &'a Limits,
    sizes: &'a TraceSizes,
    now_ns: i64,
    truncater: AttributeTruncater,
    too_large: RejectedSpans,
    bytes: u64,
    batch: BatchBuilder,
}

impl SpanAdmission<'_> {
    fn add(&mut self, mut span: Span) {
        self.truncater.span(&mut span);
        let metadata = span.metadata();
        let mut body = Vec::new();
        span.encode_body(&mut body);
        let bytes = (body.len() + metadata.bytes().len()) as u64;
        let bytes_max = self.limits.max_bytes_per_trace.0;
        if bytes_max > 0 && !self.sizes.try_add(self.tenant, span.trace_id, bytes, bytes_max, self.now_ns) {
            self.too_large.add(|| {
                format!(
                    "TRACE_TOO_LARGE: trace {} has reached max_bytes_per_trace ({bytes_max} bytes), a span of {bytes} \
                     bytes was rejected; send fewer or smaller spans or raise the limit",
                    hex::encode(&span.trace_id)
                )
            });
            return;
        }
        self.bytes += bytes;
        self.batch.add_row(RowRef { ts_ns: span.start_ns, body: &body, metadata: metadata.as_ref() });
    }
}

/// Truncates names and texts of attributes.
pub struct AttributeTruncater {
    bytes_max: usize,
    stack_trace_bytes_max: usize,
    /// Number of truncated names and texts.
    count: u64,
}

impl AttributeTruncater {
    /// Truncates to `bytes_max`; 0 means no limit.
    pub fn new(bytes_max: ByteSize) -> Self {
        let [bytes_max, stack_trace_bytes_max] =
            [bytes_max.0, model::span::stack_trace_bytes_max(bytes_max.0)].map(|bytes| match bytes {
                0 => usize::MAX,
                bytes => usize::try_from(bytes).unwrap_or(usize::MAX),
            });
        Self { bytes_max, stack_trace_bytes_max, count: 0 }
    }

    /// Truncates the attributes of a resource and its scope.
    pub fn origin(&mut self, origin: &mut Origin) {
        self.attributes(&mut origin.resource.attributes);
        self.attributes(&mut origin.scope.attributes);
    }

    /// Truncates the attributes of a span, its events and its links.
    pub fn span(&mut self, span: &mut Span) {
        self.attributes(&mut span.attributes);
        span.details.events.iter_mut().for_each(|event| self.attributes(&mut event.attributes));
        span.details.links.iter_mut().for_each(|link| self.attributes(&mut link.attributes));
    }

    fn attributes(&mut self, attributes: &mut Attributes) {
        for (name, value) in attributes {
            if name.len() > self.bytes_max {
                name.truncate(name.floor_char_boundary(self.bytes_max));
                self.count += 1;
            }
            match value {
                Value::String(text) if name == "exception.stacktrace" => {
                    self.text(text, self.stack_trace_bytes_max);
                }
                _ => self.value(value),
            }
        }
    }

    /// Recursion is bounded: the decoder limits the depth of values.
    fn value(&mut self, value: &mut Value) {
        match value {
            Value::String(text) => self.text(text, self.bytes_max),
            Value::Array(values) => values.iter_mut().for_each(|value| self.value(value)),
            Value::Map(pairs) => self.attributes(pairs),
            _ => {}
        }
    }

    fn text(&mut self, text: &mut String, bytes_max: usize) {
        if text.len() > bytes_max {
            let (start, mark) = crate::truncation::cut(text.as_bytes(), bytes_max);
            text.truncate(start.len());
            text.push_str(mark);
            self.count += 1;
        }
    }
}

#[cfg(test)]
mod tests;
