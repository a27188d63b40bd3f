//! WebSocket frames of Loki's `tail`.

use crate::json_text::put_integer;
use crate::response::result::{Describe, put_line};
use crate::response::{put_array, put_key, put_labels};
use model::{Labels, ResultLine};

/// A log line of a frame.
#[derive(Clone, Debug, PartialEq)]
pub struct TailLine {
    /// Labels of the stream. Structured metadata and parsed labels are merged into them, unless the client requested
    /// `categorize-labels`.
    pub labels: Labels,
    /// The line.
    pub line: ResultLine,
}

/// A log line that was dropped because the client reads too slowly.
#[derive(Clone, Debug, PartialEq)]
pub struct DroppedLine {
    /// Unix nanoseconds.
    pub ts_ns: i64,
    /// Labels of the stream.
    pub labels: Labels,
}

/// Encodes a frame. Each line is a stream of its own, as in Loki. `dropped` are lines dropped since the previous frame.
pub fn frame(
    lines: &[TailLine],
    dropped: &[DroppedLine],
    is_categorized: bool,
    describe: Option<Describe>,
) -> Vec<u8> {
    let mut out = b"{\"streams\":".to_vec();
    put_array(&mut out, lines, |out, line| {
        out.extend_from_slice(b"{\"stream\":");
        put_labels(out, line.labels.as_ref());
        out.extend_from_slice(b",\"values\":[");
        let description = describe.map(|describe| describe(&line.labels, &line.line));
        put_line(out, &line.line, is_categorized, description.as_deref());
        out.extend_from_slice(b"]}");
    });
    if !dropped.is_empty() {
        put_key(&mut out, "dropped_entries");
        put_array(&mut out, dropped, |out, dropped| {
            out.extend_from_slice(b"{\"timestamp\":\"");
            put_integer(out, dropped.ts_ns);
            out.extend_from_slice(b"\",\"labels\":");
            put_labels(out, dropped.labels.as_ref());
            out.push(b'}');
        });
    }
    if is_categorized {
        out.extend_from_slice(b",\"encodingFlags\":[\"categorize-labels\"]");
    }
    out.push(b'}');
    out
}
