//! Body of a span, split into the parts that become columns.

use model::span::{SpanId, TraceId};
use model::varint::{self, unzigzag, zigzag};

/// Bytes of trace id, span id and parent id at the start of a body.
const ID_BYTES: usize = 32;
pub const TRACE_ID_BYTES: usize = 16;
pub const SPAN_ID_BYTES: usize = 8;

/// Parts of a body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SpanParts<'a> {
    /// Trace id. For an invalid span its first 16 bytes, or zeros if it is shorter.
    pub trace_id: TraceId,
    pub span_id: SpanId,
    /// Span id of the parent, or zeros.
    pub parent_id: SpanId,
    /// Duration in nanoseconds.
    pub duration_ns: i64,
    /// Encoded kind, status, name and status message. Empty if the span is invalid.
    pub form: &'a [u8],
    /// Rest of the body: events and links. The complete body if the span is invalid.
    pub extra: &'a [u8],
}

impl<'a> SpanParts<'a> {
    /// Splits any `body`, so that [`SpanParts::put`] restores it byte for byte.
    pub fn split(body: &'a [u8]) -> Self {
        let invalid = || Self {
            trace_id: body.first_chunk().copied().unwrap_or_default(),
            span_id: SpanId::default(),
            parent_id: SpanId::default(),
            duration_ns: 0,
            form: &[],
            extra: body,
        };
        Self::split_valid(body).unwrap_or_else(invalid)
    }

    fn split_valid(body: &'a [u8]) -> Option<Self> {
        let (trace_id, rest) = body.split_first_chunk()?;
        let (span_id, rest) = rest.split_first_chunk()?;
        let (parent_id, rest) = rest.split_first_chunk()?;
        let mut after_duration = rest;
        let duration = varint::take(&mut after_duration)?;
        // A varint with redundant bytes could not be restored from its value.
        if rest.len() - after_duration.len() != varint::len(duration) {
            return None;
        }
        let form = after_duration;
        // Skip the form: two bytes for kind and status, then the name and the status message.
        let mut extra = form.get(2..)?;
        varint::take_bytes(&mut extra)?;
        varint::take_bytes(&mut extra)?;
        Some(Self {
            trace_id: *trace_id,
            span_id: *span_id,
            parent_id: *parent_id,
            duration_ns: unzigzag(duration),
            form: form.get(..form.len() - extra.len())?,
            extra,
        })
    }

    /// Length of the body in bytes.
    pub fn body_len(&self) -> usize {
        match self.form {
            [] => self.extra.len(),
            form => ID_BYTES + varint::len(zigzag(self.duration_ns)) + form.len() + self.extra.len(),
        }
    }

    /// Appends the body.
    pub fn put(&self, out: &mut Vec<u8>) {
        if !self.form.is_empty() {
            out.extend_from_slice(&self.trace_id);
            out.extend_from_slice(&self.span_id);
            out.extend_from_slice(&self.parent_id);
            varint::put(out, zigzag(self.duration_ns));
            out.extend_from_slice(self.form);
        }
        out.extend_from_slice(self.extra);
    }
}
