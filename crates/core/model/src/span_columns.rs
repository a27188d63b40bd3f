//! Spans in columns. A query that needs only some fields of many spans reads them much faster than as complete rows.
//!
//! Columns are shared with the store's cache and between the runs of a page. A run of spans is therefore only
//! a range of rows, and is cheap to copy.

mod attributes;
mod from_rows;

pub use attributes::{AttributeColumns, AttributeText, OptionalTexts};

use crate::span::{SpanDetails, SpanId, TraceId};
use std::borrow::Cow;
use std::ops::Range;
use std::sync::Arc;

/// Fields of spans that a query needs besides start, trace id, span id, name, kind and status. Attributes are named by
/// [`crate::Reduction::names`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SpanFields {
    /// Durations.
    pub durations: bool,
    /// Ids of parents.
    pub parents: bool,
    /// Events, links and everything else in [`SpanDetails`].
    pub details: bool,
    /// Trace states, in the column of the details. That column may be empty if no span has a trace state.
    pub trace_states: bool,
    /// Names of all attributes. Their values may be left out, and names that only nearby spans have may be
    /// included.
    pub attribute_names: bool,
    /// Only the distinct values of each column matter, not which spans have them. The store may return one row for many spans,
    /// whose fields come from different spans.
    pub distinct_values: bool,
    /// Span ids may be left out, unless parents are needed. They are the largest column.
    pub ignores_span_ids: bool,
    /// Spans whose OTLP `StatusCode` differs from this one may be left out.
    pub status: Option<u8>,
    /// Spans that are shorter than this may be left out.
    pub duration_min_ns: Option<i64>,
    /// Spans that start and end before this time may be left out.
    pub end_min_ns: Option<i64>,
}

/// Fields that spans of the same operation mostly have in common.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct SpanForm {
    /// `SpanKind` of OTLP.
    pub kind: u8,
    /// `StatusCode` of OTLP.
    pub status: u8,
    /// Name of the operation.
    pub name: String,
    /// Description of the status.
    pub status_message: String,
}

/// A dictionary-encoded column: the distinct values, and for each row the index of its value.
#[derive(Clone, Debug, PartialEq)]
pub struct Dictionary<T> {
    /// Distinct values.
    pub values: Arc<Vec<T>>,
    /// Position of each row's value in `values`.
    pub numbers: Arc<Vec<u32>>,
}

impl<T> Default for Dictionary<T> {
    fn default() -> Self {
        Self { values: Arc::default(), numbers: Arc::default() }
    }
}

impl<T> Dictionary<T> {
    /// Value of `row`; `None` if the column was not read.
    pub fn get(&self, row: usize) -> Option<&T> {
        self.values.get(*self.numbers.get(row)? as usize)
    }

    fn gather(&self, rows: &[u32]) -> Self {
        Self { values: self.values.clone(), numbers: gather(&self.numbers, rows) }
    }
}

/// Spans in columns. Columns that a query does not need are empty.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SpanColumns {
    /// Start of each span, Unix nanoseconds.
    pub starts_ns: Arc<Vec<i64>>,
    /// Trace id of each span.
    pub trace_ids: Dictionary<TraceId>,
    /// Id of each span.
    pub span_ids: Arc<Vec<SpanId>>,
    /// Id of the parent of each span; all zero for a root.
    pub parent_ids: Arc<Vec<SpanId>>,
    /// Duration of each span.
    pub durations_ns: Arc<Vec<i64>>,
    /// Name, kind and status of each span.
    pub forms: Dictionary<SpanForm>,
    /// Events, links and so on. Times of events count from the start of their span.
    pub details: Dictionary<SpanDetails>,
    /// Attributes.
    pub attributes: AttributeColumns,
}

impl SpanColumns {
    /// Number of spans.
    pub fn len(&self) -> usize {
        self.starts_ns.len()
    }

    /// Whether there are no spans.
    pub fn is_empty(&self) -> bool {
        self.starts_ns.is_empty()
    }

    /// Copies `rows`. Distinct values stay shared.
    #[must_use]
    pub fn gather(&self, rows: &[u32]) -> Self {
        Self {
            starts_ns: gather(&self.starts_ns, rows),
            trace_ids: self.trace_ids.gather(rows),
            span_ids: gather(&self.span_ids, rows),
            parent_ids: gather(&self.parent_ids, rows),
            durations_ns: gather(&self.durations_ns, rows),
            forms: self.forms.gather(rows),
            details: self.details.gather(rows),
            attributes: self.attributes.gather(rows),
        }
    }

    /// All spans.
    pub fn spans(&self) -> impl DoubleEndedIterator<Item = SpanRef<'_>> + ExactSizeIterator {
        (0..self.len()).map(move |row| SpanRef::new(self, row))
    }

    /// Estimated bytes of memory for each row.
    pub fn row_bytes(&self) -> u64 {
        let rows = self.len().max(1);
        let numbers = self.trace_ids.numbers.len() + self.forms.numbers.len() + self.details.numbers.len();
        let ids = self.span_ids.len() + self.parent_ids.len() + self.durations_ns.len() + rows;
        // Events and links take about as much again as the rest of the details.
        let details = 2 * size_of_val(self.details.values.as_slice());
        let distinct = size_of_val(self.trace_ids.values.as_slice()) + details;
        let bytes = 4 * numbers + 8 * ids + distinct + self.attributes.held_bytes();
        (bytes / rows) as u64 + 1
    }
}

/// Copies `rows` of a column, which is empty if it was not read.
fn gather<T: Copy + Default>(column: &Arc<Vec<T>>, rows: &[u32]) -> Arc<Vec<T>> {
    if column.is_empty() {
        return column.clone();
    }
    Arc::new(rows.iter().map(|row| column.get(*row as usize).copied().unwrap_or_default()).collect())
}

/// Spans of one stream, oldest first. Unlike other rows, they may overlap other runs of the stream in time, and may contain
/// several versions of a span. A reader that needs only the last version compares ids, which is cheaper than comparing complete
/// rows.
#[derive(Clone, Debug, PartialEq)]
pub struct SpanRows {
    /// Columns that contain the spans of this run, and possibly other spans.
    pub columns: Arc<SpanColumns>,
    /// Rows of the run in `columns`.
    pub range: Range<usize>,
    /// Arrival order of the run. Spans in a run with a higher number arrived later.
    pub arrival: u64,
    /// First and last time for which other runs may have versions of the same spans; `None` if there are none.
    pub shared_ns: Option<(i64, i64)>,
    /// Whether the store knows that none of these spans has another version within [`crate::span::VERSION_DISTANCE_NS`].
    pub has_no_versions: bool,
}

impl SpanRows {
    /// All spans of `columns`.
    pub fn new(columns: SpanColumns) -> Self {
        let range = 0..columns.len();
        Self::within(Arc::new(columns), range)
    }

    /// The spans in `range` of `columns`.
    #[inline]
    pub fn within(columns: Arc<SpanColumns>, range: Range<usize>) -> Self {
        Self { columns, range, arrival: 0, shared_ns: None, has_no_versions: false }
    }

    /// Start of each span, ascending.
    pub fn starts_ns(&self) -> &[i64] {
        self.columns.starts_ns.get(self.range.clone()).unwrap_or(&[])
    }

    /// Number of spans.
    pub fn len(&self) -> usize {
        self.range.len()
    }

    /// Whether there are no spans.
    pub fn is_empty(&self) -> bool {
        self.range.is_empty()
    }

    /// All spans, oldest first.
    pub fn spans(&self) -> impl DoubleEndedIterator<Item = SpanRef<'_>> + ExactSizeIterator {
        self.range.clone().map(move |row| SpanRef::new(&self.columns, row))
    }

    /// The spans in `range`, counted from the first one.
    #[must_use]
    pub fn slice(&self, range: Range<usize>) -> Self {
        let end = self.range.end.min(self.range.start + range.end);
        Self { range: (self.range.start + range.start).min(end)..end, ..self.clone() }
    }

    /// Estimated bytes of memory.
    pub fn held_bytes(&self) -> u64 {
        self.columns.row_bytes() * self.len() as u64
    }
}

/// A span in columns.
#[derive(Clone, Copy, Debug)]
pub struct SpanRef<'a> {
    columns: &'a SpanColumns,
    row: u32,
}

impl<'a> SpanRef<'a> {
    /// Span `row` of `columns`.
    pub fn new(columns: &'a SpanColumns, row: usize) -> Self {
        Self { columns, row: row as u32 }
    }

    /// Position in its columns.
    pub fn row(self) -> usize {
        self.row as usize
    }

    /// Columns of the span.
    pub fn columns(self) -> &'a SpanColumns {
        self.columns
    }

    /// Trace id.
    pub fn trace_id(self) -> TraceId {
        self.columns.trace_ids.get(self.row()).copied().unwrap_or_default()
    }

    /// Span id.
    pub fn id(self) -> SpanId {
        self.columns.span_ids.get(self.row()).copied().unwrap_or_default()
    }

    /// Span id of the parent; all zero for a root.
    pub fn parent_id(self) -> SpanId {
        self.columns.parent_ids.get(self.row()).copied().unwrap_or_default()
    }

    /// Unix nanoseconds.
    pub fn start_ns(self) -> i64 {
        self.columns.starts_ns.get(self.row()).copied().unwrap_or_default()
    }

    /// End minus start.
    pub fn duration_ns(self) -> i64 {
        self.columns.durations_ns.get(self.row()).copied().unwrap_or_default()
    }

    /// Unix nanoseconds.
    pub fn end_ns(self) -> i64 {
        self.start_ns().saturating_add(self.duration_ns())
    }

    /// Name of the operation.
    pub fn name(self) -> &'a str {
        self.columns.forms.get(self.row()).map_or("", |form| &form.name)
    }

    /// Description of the status.
    pub fn status_message(self) -> &'a str {
        self.columns.forms.get(self.row()).map_or("", |form| &form.status_message)
    }

    /// `SpanKind` of OTLP.
    pub fn kind(self) -> u8 {
        self.columns.forms.get(self.row()).map_or(0, |form| form.kind)
    }

    /// `StatusCode` of OTLP.
    pub fn status(self) -> u8 {
        self.columns.forms.get(self.row()).map_or(0, |form| form.status)
    }

    /// Events, links and so on; `None` if the details column has no entry for the span. A span without
    /// details may also have an empty entry. Times of events count from the start of the span.
    pub fn details(self) -> Option<&'a SpanDetails> {
        self.columns.details.get(self.row())
    }

    /// Value of the attribute `name`; `None` if the span does not have it.
    pub fn attribute(self, name: &str) -> Option<AttributeText<'a>> {
        self.columns.attributes.get(self.row(), name)
    }

    /// Names and values of all attributes that were read, in any order.
    pub fn attributes(self) -> Vec<(Cow<'a, str>, AttributeText<'a>)> {
        self.columns.attributes.all(self.row())
    }
}

#[cfg(test)]
mod tests;
