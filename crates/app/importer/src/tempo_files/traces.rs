//! Collects the spans of a row group into OTLP requests of bounded size.

use crate::tempo_files::layout::Layout;
use crate::tempo_files::message::{put_fields, put_nested};
use crate::tempo_files::rows::Rows;
use crate::tempo_files::{ReadOptions, Sink};
use base::Result;
use wire::otlp::traces::encode_proto::put_fixed64;
use wire::protobuf::{put_bytes, put_message};

/// A request in progress. It may end within a trace, so the current resource and scope are kept for the next one.
#[derive(Default)]
struct Request {
    finished: Vec<u8>,
    resource: Vec<u8>,
    scope: Vec<u8>,
    /// Spans of the current scope.
    spans: Vec<u8>,
    span_count: u64,
}

impl Request {
    /// Each scope gets its own copy of the resource, because the server limits the ratio of decoded to received bytes.
    fn end_scope(&mut self) {
        if self.spans.is_empty() {
            return;
        }
        put_message(&mut self.finished, 1, |out| {
            put_bytes(out, 1, &self.resource);
            put_message(out, 2, |out| {
                put_bytes(out, 1, &self.scope);
                out.append(&mut self.spans);
            });
        });
    }

    fn send(&mut self, sink: &mut Sink<'_>) -> Result<()> {
        self.end_scope();
        if self.span_count > 0 {
            sink(&self.finished, std::mem::take(&mut self.span_count))?;
            self.finished.clear();
        }
        Ok(())
    }

    fn add_span(
        &mut self,
        layout: &Layout,
        rows: &mut Rows<'_>,
        trace_id: &[u8],
        options: &ReadOptions,
    ) -> Result<()> {
        let start_ns = rows.number(layout.spans.start);
        let length = self.spans.len();
        put_nested(&mut self.spans, 2, |out| {
            put_bytes(out, 1, trace_id);
            put_fixed64(out, 7, start_ns);
            put_fields(out, rows, &layout.span, start_ns)
        })?;
        // A start time that does not fit into an `i64` is clamped, so that a range without an end includes
        // the span and the server reports it.
        if options.range.contains(&(start_ns.min(i64::MAX as u64 - 1) as i64)) {
            self.span_count += 1;
        } else {
            self.spans.truncate(length);
        }
        Ok(())
    }
}

/// Converts all `count` rows, each of which is a trace.
pub fn convert(
    layout: &Layout,
    rows: &mut Rows<'_>,
    count: u64,
    options: &ReadOptions,
    sink: &mut Sink<'_>,
) -> Result<()> {
    let mut request = Request::default();
    let mut trace_id = Vec::new();
    for _ in 0..count {
        rows.advance(true)?;
        rows.bytes(layout.trace_id).clone_into(&mut trace_id);
        rows.each(&layout.resources, |rows| {
            request.resource.clear();
            put_fields(&mut request.resource, rows, &layout.resource, 0)?;
            rows.each(&layout.scopes, |rows| {
                request.scope.clear();
                put_fields(&mut request.scope, rows, &layout.scope, 0)?;
                rows.each(&layout.spans, |rows| {
                    request.add_span(layout, rows, &trace_id, options)?;
                    let is_full = request.finished.len() + request.spans.len() >= options.request_bytes;
                    if is_full { request.send(sink) } else { Ok(()) }
                })?;
                request.end_scope();
                Ok(())
            })
        })?;
    }
    rows.advance(false)?;
    request.send(sink)
}
