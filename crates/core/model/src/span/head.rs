//! The fields at the beginning of a span's body, read without copies.

use super::{SpanId, TraceId, take_id};
use crate::varint::{self, unzigzag};

/// Fields that every span has, borrowed from the body of its row.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct SpanHead<'a> {
    /// The trace that the span belongs to.
    pub trace_id: TraceId,
    /// Id of this span.
    pub span_id: SpanId,
    /// Id of the parent; all zero for the root of the trace.
    pub parent_id: SpanId,
    /// End minus start.
    pub duration_ns: i64,
    /// `SpanKind` of OTLP.
    pub kind: u8,
    /// `StatusCode` of OTLP.
    pub status: u8,
    /// Name of the operation.
    pub name: &'a str,
    /// Description of the status.
    pub status_message: &'a str,
    /// The W3C `tracestate` header.
    pub trace_state: &'a str,
}

impl<'a> SpanHead<'a> {
    /// Reads the fields of a body that [`super::Span::encode_body`] wrote. `None` when it is damaged.
    pub fn read(body: &'a [u8]) -> Option<Self> {
        let mut rest = body;
        let trace_id = take_id(&mut rest)?;
        let span_id = take_id(&mut rest)?;
        let parent_id = take_id(&mut rest)?;
        let duration_ns = unzigzag(varint::take(&mut rest)?);
        let ([kind, status], tail) = rest.split_first_chunk()?;
        rest = tail;
        let mut text = || std::str::from_utf8(varint::take_bytes(&mut rest)?).ok();
        let name = text()?;
        let status_message = text()?;
        let trace_state = text().unwrap_or_default();
        Some(Self {
            trace_id,
            span_id,
            parent_id,
            duration_ns,
            kind: *kind,
            status: *status,
            name,
            status_message,
            trace_state,
        })
    }
}
