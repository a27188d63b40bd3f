//! Rows: one borrowed row, and many rows in columns.
//!
//! Rows of all signals have one shape: a time, a body and metadata. A log line's body is its text; sample
//! bodies and span bodies are encoded by [`crate::sample`] and [`crate::span`]. So all signals share the code
//! for the write-ahead log, heads, merging and deduplication. Only pages, query evaluation and wire formats
//! interpret bodies.

use crate::labels::LabelsRef;
use crate::projection::Projection;
use bytes::Bytes;
use std::ops::Range;

/// Metadata name that holds the level of a log line, such as `error`.
pub const DETECTED_LEVEL: &str = "detected_level";

/// Metadata name that holds the original names of a log line's renamed fields. Masking reads it, and query
/// results omit it.
pub const RENAMED_FIELDS: &str = "__renamed__";

/// Label of a log stream that lists the labels which are stored as metadata of its lines instead, separated by commas.
pub const SURPLUS_LABELS: &str = "__surplus__";

/// Labels that dashboards, selectors and Trefoil's own pages commonly use. Access checks rely on no stored stream listing one of them in
/// [`SURPLUS_LABELS`], so this list must never change.
const NEVER_SURPLUS: &str = "app cluster container deployment_environment deployment_environment_name env environment host instance job \
                             k8s_cluster_name k8s_container_name k8s_namespace_name k8s_pod_name level namespace pod service_name \
                             service_namespace team tenant";

/// Whether `name` stays a label however many labels its stream has.
pub fn is_never_surplus(name: &str) -> bool {
    NEVER_SURPLUS.split(' ').any(|known| known == name)
}

/// Borrowed row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RowRef<'a> {
    /// Unix nanoseconds.
    pub ts_ns: i64,
    /// Text of a log line, or an encoded sample or span. Any bytes.
    pub body: &'a [u8],
    /// Structured metadata of a line, attributes of a span, or labels of an exemplar.
    pub metadata: LabelsRef<'a>,
}

/// Rows of one stream in columns, oldest first. Row `n` has entry `n` of each column.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RowColumns {
    /// Unix nanoseconds.
    pub ts_ns: Vec<i64>,
    /// Bodies, one after the other; empty if the projection left them out.
    pub bodies: Bytes,
    /// End offset of each body in `bodies`. It is kept even if the projection left the bodies out, so that
    /// their lengths are known.
    pub ends: Vec<u32>,
    /// Canonical label bytes of each row's metadata, one after the other.
    pub metadata: Bytes,
    /// End of each row's metadata in `metadata`; empty if no row has metadata or the projection left it out.
    pub metadata_ends: Vec<u32>,
}

impl RowColumns {
    /// Number of rows.
    pub fn len(&self) -> usize {
        self.ts_ns.len()
    }

    /// Whether there are no rows.
    pub fn is_empty(&self) -> bool {
        self.ts_ns.is_empty()
    }

    /// Length of the body of row `row` in bytes, even if the projection left bodies out.
    pub fn body_len(&self, row: usize) -> usize {
        let start = if row == 0 { 0 } else { self.ends[row - 1] };
        (self.ends[row] - start) as usize
    }

    /// Row `row`. Its body is empty if the projection left bodies out.
    pub fn row(&self, row: usize) -> RowRef<'_> {
        RowRef {
            ts_ns: self.ts_ns[row],
            body: entry(&self.bodies, &self.ends, row),
            metadata: LabelsRef::from_canonical(entry(&self.metadata, &self.metadata_ends, row)),
        }
    }

    /// All rows, oldest first.
    pub fn rows(&self) -> impl DoubleEndedIterator<Item = RowRef<'_>> + ExactSizeIterator {
        (0..self.len()).map(|row| self.row(row))
    }

    /// Bytes of memory that the columns hold, for budgets.
    pub fn held_bytes(&self) -> u64 {
        (self.bodies.len()
            + self.metadata.len()
            + 8 * self.ts_ns.len()
            + 4 * (self.ends.len() + self.metadata_ends.len())) as u64
    }

    /// Columns of `rows` in the given order.
    pub fn from_rows<'a>(rows: impl IntoIterator<Item = RowRef<'a>>) -> Self {
        let mut columns = RowColumnsBuilder::default();
        for row in rows {
            columns.push(row);
        }
        columns.build()
    }

    /// Returns the rows in `range`, clamped to the existing rows. The bytes of bodies and metadata are
    /// shared, not copied.
    #[must_use]
    pub fn slice(&self, range: Range<usize>) -> Self {
        let end = range.end.min(self.len());
        let range = range.start.min(end)..end;
        let (bodies, ends) = slice_texts(&self.bodies, &self.ends, range.clone());
        let (metadata, metadata_ends) = slice_texts(&self.metadata, &self.metadata_ends, range.clone());
        Self { ts_ns: part(&self.ts_ns, range), bodies, ends, metadata, metadata_ends }
    }

    /// The rows of `inputs` one after the other. All inputs must have the same projection.
    pub fn concat(inputs: &[&Self]) -> Self {
        let sum = |of: fn(&Self) -> usize| inputs.iter().map(|rows| of(rows)).sum::<usize>();
        let count = sum(Self::len);
        let has_metadata = inputs.iter().any(|rows| !rows.metadata_ends.is_empty());
        let mut ts_ns = Vec::with_capacity(count);
        let mut bodies = TextsBuilder::with_capacity(count, sum(|rows| rows.bodies.len()));
        let mut metadata = if has_metadata {
            TextsBuilder::with_capacity(count, sum(|rows| rows.metadata.len()))
        } else {
            TextsBuilder::default()
        };
        for rows in inputs {
            ts_ns.extend_from_slice(&rows.ts_ns);
            bodies.append(&rows.bodies, &rows.ends);
            if has_metadata {
                metadata.append_or_empty(&rows.metadata, &rows.metadata_ends, rows.len());
            }
        }
        let (bodies, ends) = bodies.build();
        let (metadata, metadata_ends) = metadata.build();
        Self { ts_ns, bodies, ends, metadata, metadata_ends }
    }

    /// Drops the columns that `projection` does not include.
    pub fn project(&mut self, projection: Projection) {
        if !projection.body {
            self.bodies = Bytes::new();
        }
        if !projection.metadata {
            self.metadata = Bytes::new();
            self.metadata_ends = Vec::new();
        }
    }
}

/// Builds [`RowColumns`] row by row.
#[derive(Clone, Debug, Default)]
pub struct RowColumnsBuilder {
    ts_ns: Vec<i64>,
    bodies: Vec<u8>,
    ends: Vec<u32>,
    metadata: Vec<u8>,
    metadata_ends: Vec<u32>,
}

impl RowColumnsBuilder {
    /// Appends a row. Ends are 32-bit numbers, so callers must build before bodies or metadata reach 4 GiB.
    pub fn push(&mut self, row: RowRef<'_>) {
        self.ts_ns.push(row.ts_ns);
        self.bodies.extend_from_slice(row.body);
        self.ends.push(self.bodies.len() as u32);
        self.metadata.extend_from_slice(row.metadata.bytes());
        self.metadata_ends.push(self.metadata.len() as u32);
    }

    /// Number of rows so far.
    pub fn len(&self) -> usize {
        self.ts_ns.len()
    }

    /// Whether no row was pushed.
    pub fn is_empty(&self) -> bool {
        self.ts_ns.is_empty()
    }

    /// Bytes of bodies and metadata so far.
    pub fn byte_len(&self) -> usize {
        self.bodies.len() + self.metadata.len()
    }

    /// The finished columns.
    pub fn build(self) -> RowColumns {
        let metadata_ends = if self.metadata.is_empty() { Vec::new() } else { self.metadata_ends };
        RowColumns {
            ts_ns: self.ts_ns,
            bodies: self.bodies.into(),
            ends: self.ends,
            metadata: self.metadata.into(),
            metadata_ends,
        }
    }
}

/// Concatenates columns of texts, adjusting their end offsets.
#[derive(Debug, Default)]
pub(crate) struct TextsBuilder {
    bytes: Vec<u8>,
    ends: Vec<u32>,
    /// End of the last text. More than the length of `bytes` if a projection left texts out and only their ends are known.
    end: u32,
}

impl TextsBuilder {
    pub fn with_capacity(texts: usize, bytes: usize) -> Self {
        Self { bytes: Vec::with_capacity(bytes), ends: Vec::with_capacity(texts), end: 0 }
    }

    /// Number of texts so far.
    pub fn len(&self) -> usize {
        self.ends.len()
    }

    /// Appends texts that end at `ends` in `bytes`.
    pub fn append(&mut self, bytes: &[u8], ends: &[u32]) {
        self.bytes.extend_from_slice(bytes);
        self.ends.extend(ends.iter().map(|end| self.end + end));
        self.end += ends.last().copied().unwrap_or(0);
    }

    /// Appends texts that end at `ends` in `bytes`, or `count` empty texts if `ends` is empty.
    pub fn append_or_empty(&mut self, bytes: &[u8], ends: &[u32], count: usize) {
        match ends {
            [] => self.ends.extend(std::iter::repeat_n(self.end, count)),
            _ => self.append(bytes, ends),
        }
    }

    /// Returns all texts and the end of each.
    pub fn build(self) -> (Bytes, Vec<u32>) {
        (self.bytes.into(), self.ends)
    }
}

/// Entries `range` of a column. Empty if the column is shorter, because a projection left it out.
pub(crate) fn part<T: Copy>(column: &[T], range: Range<usize>) -> Vec<T> {
    column.get(range).unwrap_or(&[]).to_vec()
}

/// `bytes` holds texts that end at the offsets `ends`. Returns the texts in `range`, and their end offsets.
/// If a projection has left the bytes out, only the offsets are returned.
pub(crate) fn slice_texts(bytes: &Bytes, ends: &[u32], range: Range<usize>) -> (Bytes, Vec<u32>) {
    let within = byte_range(ends, range.clone());
    let ends = ends.get(range).unwrap_or(&[]).iter().map(|end| end - within.start as u32).collect();
    let bytes = if within.end <= bytes.len() { bytes.slice(within) } else { Bytes::new() };
    (bytes, ends)
}

/// Returns the byte range that the texts in `range` occupy, given the end offset of each text in `ends`.
pub(crate) fn byte_range(ends: &[u32], range: Range<usize>) -> Range<usize> {
    let end_before =
        |text: usize| text.checked_sub(1).and_then(|last| ends.get(last)).map_or(0, |end| *end as usize);
    let start = end_before(range.start);
    start..end_before(range.end).max(start)
}

/// Returns entry number `at` of `bytes`, where `ends` holds the end offset of each entry. The result is empty if `at` is out of
/// range.
pub(crate) fn entry<'a>(bytes: &'a [u8], ends: &[u32], at: usize) -> &'a [u8] {
    let Some(end) = ends.get(at) else { return &[] };
    let start = if at == 0 { 0 } else { ends[at - 1] };
    bytes.get(start as usize..*end as usize).unwrap_or(&[])
}
