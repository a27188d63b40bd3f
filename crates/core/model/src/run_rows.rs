//! Rows of a run as a store returns them: complete, or reduced as a [`crate::Reduction`] allows.
//!
//! Reduced rows are dictionary-encoded. For example, the log lines `a`, `b`, `a` can be returned as the two
//! bodies `a` and `b` with `contents` of `[0, 1, 0]`. With a time grid, equal rows in one cell can also be
//! merged into one row with a count. `RunRows` holds any representation, and `RowsRef` reads plain and
//! reduced rows through one interface.

mod codec;
mod encoded;

pub use encoded::{EncodedFloats, EncodedRows, FloatDecoder};

use crate::deletion::Deletion;
use crate::labels::LabelsRef;
use crate::projection::Projection;
use crate::row::{RowColumns, RowRef, TextsBuilder, byte_range, entry, part, slice_texts};
use crate::sample::{FLOAT_BODY_BYTES, float_body};
use crate::span_columns::SpanRows;
use bytes::Bytes;
use std::ops::Range;
use std::sync::Arc;

/// Rows of one run, oldest first.
#[derive(Clone, Debug, PartialEq)]
pub enum RunRows {
    /// Each row has its own time, body and metadata.
    Plain(RowColumns),
    /// Rows may share bodies and metadata, and one row may represent several stored rows.
    Reduced(ReducedRows),
    /// Spans in columns. Read through the row accessors, they have only timestamps. They are returned as they
    /// are stored, and never merged.
    Spans(SpanRows),
    /// Samples that are floats, and not decoded yet.
    Encoded(EncodedRows),
}

/// Rows that refer to *contents*. A content is a body with its metadata, and many rows may have the same one, so that a
/// reader evaluates it once for all of them.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ReducedRows {
    /// Unix nanoseconds, ascending. The time of a row with a count is any time within its cell of the [`crate::TimeGrid`].
    pub ts_ns: Vec<i64>,
    /// Body of each content.
    pub bodies: ReducedBodies,
    /// Canonical label bytes of each content's metadata, one after the other.
    pub metadata: Bytes,
    /// End of each content's metadata in `metadata`; empty if no content has metadata.
    pub metadata_ends: Vec<u32>,
    /// Position of each row's content. `None`: row `n` has content `n`, and no two rows are known to be equal.
    pub contents: Option<Vec<u32>>,
    /// Number of stored rows that each row represents. `None` means one each.
    pub counts: Option<Vec<u32>>,
}

/// Bodies of the contents of [`ReducedRows`].
#[derive(Clone, Debug, PartialEq)]
pub enum ReducedBodies {
    /// Any bytes.
    Texts {
        /// Bodies, one after the other; empty if the projection left them out.
        bytes: Bytes,
        /// End of each body in `bytes`.
        ends: Vec<u32>,
    },
    /// A few text templates, filled in with many different numbers.
    Numbers(Arc<NumberBodies>),
    /// Samples that are floats, see [`float_body`].
    Floats(Vec<f64>),
}

/// Bodies that each consist of one of a few templates and a number to insert into it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct NumberBodies {
    /// Texts around the numbers.
    pub templates: Arc<[NumberTemplate]>,
    /// Position of each body's template; empty if all have the first one.
    pub template_ids: Vec<u32>,
    /// Number of each body.
    pub numbers: Vec<f64>,
}

impl NumberBodies {
    /// Position of the template of body `at`.
    #[inline]
    pub fn template_id(&self, at: usize) -> usize {
        self.template_ids.get(at).map_or(0, |id| *id as usize)
    }

    /// Text of body `at`.
    pub fn text(&self, at: usize) -> Vec<u8> {
        let parts = self.templates.get(self.template_id(at)).zip(self.numbers.get(at));
        parts.map(|(template, number)| template.with(*number)).unwrap_or_default()
    }

    /// The bodies at `positions`.
    #[must_use]
    pub fn select(&self, positions: &[u32]) -> Self {
        fn select<T: Copy + Default>(column: &[T], positions: &[u32]) -> Vec<T> {
            let positions = if column.is_empty() { &[] } else { positions };
            positions.iter().map(|at| column.get(*at as usize).copied().unwrap_or_default()).collect()
        }
        Self {
            templates: self.templates.clone(),
            template_ids: select(&self.template_ids, positions),
            numbers: select(&self.numbers, positions),
        }
    }

    /// The bodies in `range`.
    #[must_use]
    pub fn slice(&self, range: Range<usize>) -> Self {
        Self {
            templates: self.templates.clone(),
            template_ids: self.template_ids.get(range.clone()).unwrap_or_default().to_vec(),
            numbers: part(&self.numbers, range),
        }
    }
}

/// Text with at most one placeholder for a number, which is written in its shortest decimal notation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct NumberTemplate {
    /// Text in front of the number.
    pub before: Vec<u8>,
    /// Text after the number. `None` if the template has no placeholder; `before` is then the whole text.
    pub after: Option<Vec<u8>>,
}

impl NumberTemplate {
    /// Returns the text with `number` inserted.
    pub fn with(&self, number: f64) -> Vec<u8> {
        match &self.after {
            Some(after) => [&*self.before, number.to_string().as_bytes(), after].concat(),
            None => self.before.clone(),
        }
    }
}

impl Default for ReducedBodies {
    fn default() -> Self {
        Self::Texts { bytes: Bytes::new(), ends: Vec::new() }
    }
}

impl ReducedBodies {
    fn slice(&self, range: Range<usize>) -> Self {
        match self {
            Self::Texts { bytes, ends } => {
                let (bytes, ends) = slice_texts(bytes, ends, range);
                Self::Texts { bytes, ends }
            }
            Self::Numbers(bodies) => Self::Numbers(Arc::new(bodies.slice(range))),
            Self::Floats(values) => Self::Floats(part(values, range)),
        }
    }

    fn into_texts(self) -> (Bytes, Vec<u32>) {
        match self {
            Self::Texts { bytes, ends } => (bytes, ends),
            Self::Numbers(bodies) => {
                let mut bytes = Vec::new();
                let mut ends = Vec::with_capacity(bodies.numbers.len());
                for at in 0..bodies.numbers.len() {
                    bytes.extend_from_slice(&bodies.text(at));
                    ends.push(bytes.len() as u32);
                }
                (bytes.into(), ends)
            }
            Self::Floats(values) => {
                let bodies = values.iter().map(|value| float_body(*value));
                let bytes: Vec<u8> = bodies.flatten().collect();
                let ends = (1..=values.len()).map(|end| (end * FLOAT_BODY_BYTES) as u32);
                (bytes.into(), ends.collect())
            }
        }
    }
}

impl ReducedRows {
    /// Samples with these times, all of them floats.
    pub fn from_floats(ts_ns: Vec<i64>, values: Vec<f64>) -> Self {
        Self { ts_ns, bodies: ReducedBodies::Floats(values), ..Self::default() }
    }

    /// Bytes of memory that the rows hold, for budgets.
    pub fn held_bytes(&self) -> u64 {
        let bodies = match &self.bodies {
            ReducedBodies::Texts { bytes, ends } => bytes.len() + 4 * ends.len(),
            ReducedBodies::Numbers(bodies) => 8 * bodies.numbers.len() + 4 * bodies.template_ids.len(),
            ReducedBodies::Floats(values) => 8 * values.len(),
        };
        let numbers = |column: &Option<Vec<u32>>| column.as_ref().map_or(0, Vec::len);
        let references = self.metadata_ends.len() + numbers(&self.contents) + numbers(&self.counts);
        (bodies + self.metadata.len() + 8 * self.ts_ns.len() + 4 * references) as u64
    }

    /// The rows, borrowed. Bodies that are numbers read as empty; see [`ReducedRows::with_texts`].
    pub fn as_ref(&self) -> RowsRef<'_> {
        let (bodies, ends): (&[u8], &[u32]) = match &self.bodies {
            ReducedBodies::Texts { bytes, ends } => (bytes, ends),
            ReducedBodies::Numbers(_) | ReducedBodies::Floats(_) => (&[], &[]),
        };
        RowsRef {
            ts_ns: &self.ts_ns,
            bodies,
            ends,
            metadata: &self.metadata,
            metadata_ends: &self.metadata_ends,
            contents: self.contents.as_deref().unwrap_or(&[]),
            counts: self.counts.as_deref().unwrap_or(&[]),
        }
    }

    /// Converts numeric bodies to text.
    #[must_use]
    pub fn with_texts(self) -> Self {
        let (bytes, ends) = self.bodies.into_texts();
        Self { bodies: ReducedBodies::Texts { bytes, ends }, ..self }
    }

    /// Returns the rows in `range`. If rows share contents, all contents are kept, even unused ones.
    #[must_use]
    pub fn slice(&self, range: Range<usize>) -> Self {
        let (bodies, (metadata, metadata_ends)) = match &self.contents {
            Some(_) => (self.bodies.clone(), (self.metadata.clone(), self.metadata_ends.clone())),
            None => (
                self.bodies.slice(range.clone()),
                slice_texts(&self.metadata, &self.metadata_ends, range.clone()),
            ),
        };
        Self {
            ts_ns: part(&self.ts_ns, range.clone()),
            bodies,
            metadata,
            metadata_ends,
            contents: self.contents.as_ref().map(|contents| part(contents, range.clone())),
            counts: self.counts.as_ref().map(|counts| part(counts, range)),
        }
    }

    /// Concatenates the rows in `inputs`. No input may have numbers as bodies. The contents of each input are
    /// appended without deduplication, so its content positions are shifted by the number of contents before
    /// it.
    fn concat(inputs: &[RowsRef<'_>]) -> Self {
        let shares_contents = inputs.iter().any(|rows| !rows.contents.is_empty());
        let has_counts = inputs.iter().any(|rows| !rows.counts.is_empty());
        let has_metadata = inputs.iter().any(|rows| rows.has_metadata());
        let count = inputs.iter().map(|rows| rows.len()).sum();
        let mut ts_ns = Vec::with_capacity(count);
        let mut contents = shares_contents.then(|| Vec::with_capacity(count));
        let mut counts = has_counts.then(|| Vec::with_capacity(count));
        let mut bodies = TextsBuilder::default();
        let mut metadata = TextsBuilder::default();
        for rows in inputs {
            ts_ns.extend_from_slice(rows.ts_ns);
            let first = bodies.len() as u32;
            if let Some(contents) = &mut contents {
                contents.extend((0..rows.len()).map(|row| first + rows.content(row) as u32));
            }
            if let Some(counts) = &mut counts {
                counts.extend((0..rows.len()).map(|row| rows.count(row)));
            }
            bodies.append(rows.bodies, rows.ends);
            if has_metadata {
                metadata.append_or_empty(rows.metadata, rows.metadata_ends, rows.ends.len());
            }
        }
        let (bytes, ends) = bodies.build();
        let (metadata, metadata_ends) = metadata.build();
        Self {
            ts_ns,
            bodies: ReducedBodies::Texts { bytes, ends },
            metadata,
            metadata_ends,
            contents,
            counts,
        }
    }
}

impl RunRows {
    /// Number of rows.
    pub fn len(&self) -> usize {
        match self {
            Self::Encoded(rows) => rows.floats.count as usize,
            rows => rows.ts_ns().len(),
        }
    }

    /// Whether there are no rows.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Bytes that decoding the rows takes in addition to [`RunRows::held_bytes`].
    pub fn decoding_bytes(&self) -> u64 {
        match self {
            Self::Encoded(_) => (self.len() * size_of::<(i64, f64)>()) as u64,
            _ => 0,
        }
    }

    /// Unix nanoseconds of the first and the last row; `None` without rows.
    pub fn times_ns(&self) -> Option<(i64, i64)> {
        match self {
            Self::Encoded(rows) => Some(rows.floats.times_ns),
            rows => Some((*rows.ts_ns().first()?, *rows.ts_ns().last()?)),
        }
    }

    /// Times and values of the rows, if the store has returned them as floats.
    pub fn floats(&self) -> Option<(&[i64], &[f64])> {
        let rows = match self {
            Self::Reduced(rows) => rows,
            Self::Encoded(rows) => rows.decoded(),
            Self::Plain(_) | Self::Spans(_) => return None,
        };
        match rows {
            ReducedRows { ts_ns, bodies: ReducedBodies::Floats(values), contents: None, .. } => {
                Some((ts_ns, values))
            }
            _ => None,
        }
    }

    /// Unix nanoseconds of each row, ascending.
    pub fn ts_ns(&self) -> &[i64] {
        match self {
            Self::Plain(rows) => &rows.ts_ns,
            Self::Reduced(rows) => &rows.ts_ns,
            Self::Spans(spans) => spans.starts_ns(),
            Self::Encoded(rows) => &rows.decoded().ts_ns,
        }
    }

    /// The rows, borrowed. Bodies that are numbers read as empty; see [`RunRows::number_bodies`].
    pub fn as_ref(&self) -> RowsRef<'_> {
        match self {
            Self::Plain(rows) => rows.as_ref(),
            Self::Reduced(rows) => rows.as_ref(),
            Self::Spans(spans) => RowsRef::from_times(spans.starts_ns()),
            Self::Encoded(rows) => rows.decoded().as_ref(),
        }
    }

    /// All rows, oldest first.
    pub fn rows(&self) -> impl DoubleEndedIterator<Item = RowRef<'_>> + ExactSizeIterator {
        self.as_ref().rows()
    }

    /// Bodies of the contents, if they are numbers.
    pub fn number_bodies(&self) -> Option<&NumberBodies> {
        match self {
            Self::Reduced(ReducedRows { bodies: ReducedBodies::Numbers(bodies), .. }) => Some(bodies),
            _ => None,
        }
    }

    /// Whether bodies are numbers and not texts.
    fn has_numbers(&self) -> bool {
        matches!(
            self,
            Self::Reduced(ReducedRows { bodies: ReducedBodies::Numbers(_) | ReducedBodies::Floats(_), .. })
                | Self::Encoded(_)
        )
    }

    /// Converts numeric bodies to text.
    #[must_use]
    pub fn with_texts(self) -> Self {
        match self {
            Self::Plain(rows) => Self::Plain(rows),
            Self::Reduced(rows) => Self::Reduced(rows.with_texts()),
            Self::Spans(spans) => Self::Spans(spans),
            Self::Encoded(rows) => Self::Reduced(rows.into_decoded().with_texts()),
        }
    }

    /// Bytes of memory that the rows hold, for budgets.
    pub fn held_bytes(&self) -> u64 {
        match self {
            Self::Plain(rows) => rows.held_bytes(),
            Self::Reduced(rows) => rows.held_bytes(),
            Self::Spans(spans) => spans.held_bytes(),
            Self::Encoded(rows) => rows.floats.bytes.len() as u64,
        }
    }

    /// Converts to plain rows, each with its own body and metadata. Shared contents are copied for each row.
    /// Must not be called on rows with counts, which have no exact timestamps, or on spans in columns.
    pub fn into_plain(self) -> RowColumns {
        match self {
            Self::Plain(rows) => rows,
            Self::Reduced(rows) => {
                debug_assert!(rows.counts.is_none(), "rows with counts as plain rows");
                let rows = rows.with_texts();
                if rows.contents.is_some() {
                    return RowColumns::from_rows(rows.as_ref().rows());
                }
                let (bodies, ends) = rows.bodies.into_texts();
                let ReducedRows { ts_ns, metadata, metadata_ends, .. } = rows;
                RowColumns { ts_ns, bodies, ends, metadata, metadata_ends }
            }
            Self::Encoded(rows) => Self::Reduced(rows.into_decoded()).into_plain(),
            Self::Spans(spans) => {
                debug_assert!(false, "spans in columns as plain rows");
                RowColumns {
                    ts_ns: spans.starts_ns().to_vec(),
                    ends: vec![0; spans.len()],
                    ..RowColumns::default()
                }
            }
        }
    }

    /// Drops the rows that `deletions` remove from a stream with `labels`. Returns `None` if no row is left.
    /// Needs complete rows.
    pub fn without(self, labels: LabelsRef<'_>, deletions: &[Arc<dyn Deletion>]) -> Option<Self> {
        let mut rows = self.into_plain();
        for deletion in deletions {
            if let Some(remaining) = deletion.apply(labels, &rows) {
                rows = remaining;
            }
        }
        (!rows.is_empty()).then_some(Self::Plain(rows))
    }

    /// Returns the rows in `range`, clamped to the existing rows. The bytes of bodies and metadata are
    /// shared, not copied.
    #[must_use]
    pub fn slice(&self, range: Range<usize>) -> Self {
        let end = range.end.min(self.len());
        let range = range.start.min(end)..end;
        match self {
            Self::Plain(rows) => Self::Plain(rows.slice(range)),
            Self::Reduced(rows) => Self::Reduced(rows.slice(range)),
            Self::Spans(spans) => Self::Spans(spans.slice(range)),
            Self::Encoded(rows) => Self::Reduced(rows.decoded().slice(range)),
        }
    }

    /// The rows of `inputs` one after the other. All inputs must have the same projection; any may be reduced.
    pub fn concat(inputs: &[&Self]) -> Self {
        let plain = inputs.iter().map(|rows| match rows {
            Self::Plain(rows) => Some(rows),
            Self::Reduced(_) | Self::Spans(_) | Self::Encoded(_) => None,
        });
        if let Some(plain) = plain.collect::<Option<Vec<_>>>() {
            return Self::Plain(RowColumns::concat(&plain));
        }
        if let Some(rows) = concat_floats(inputs) {
            return rows;
        }
        if inputs.iter().any(|rows| rows.has_numbers()) {
            let texts: Vec<Self> = inputs.iter().map(|rows| (*rows).clone().with_texts()).collect();
            return Self::concat(&texts.iter().collect::<Vec<_>>());
        }
        let inputs: Vec<RowsRef<'_>> = inputs.iter().map(|rows| rows.as_ref()).collect();
        Self::Reduced(ReducedRows::concat(&inputs))
    }

    /// Drops the columns that `projection` does not include.
    pub fn project(&mut self, projection: Projection) {
        let rows = match self {
            Self::Plain(rows) => return rows.project(projection),
            Self::Reduced(rows) => rows,
            Self::Spans(_) | Self::Encoded(_) => return,
        };
        if !projection.body
            && let ReducedBodies::Texts { bytes, .. } = &mut rows.bodies
        {
            *bytes = Bytes::new();
        }
        if !projection.metadata {
            rows.metadata = Bytes::new();
            rows.metadata_ends = Vec::new();
        }
    }
}

/// The rows of `inputs` one after the other, if all are floats.
fn concat_floats(inputs: &[&RunRows]) -> Option<RunRows> {
    let floats = inputs.iter().map(|rows| rows.floats());
    let (ts_ns, values): (Vec<&[i64]>, Vec<&[f64]>) = floats.collect::<Option<Vec<_>>>()?.into_iter().unzip();
    Some(RunRows::Reduced(ReducedRows::from_floats(ts_ns.concat(), values.concat())))
}

impl From<RowColumns> for RunRows {
    fn from(rows: RowColumns) -> Self {
        Self::Plain(rows)
    }
}

/// A borrowed view of the rows of a run. It lets a loop read plain and reduced rows without branching on the
/// representation.
#[derive(Clone, Copy, Debug)]
pub struct RowsRef<'a> {
    /// Unix nanoseconds of each row, ascending.
    pub ts_ns: &'a [i64],
    /// Bodies of the contents, and the end of each.
    bodies: &'a [u8],
    ends: &'a [u32],
    /// Metadata of the contents, and the end of each; without ends no content has metadata.
    metadata: &'a [u8],
    metadata_ends: &'a [u32],
    /// Content of each row; empty if row `n` has content `n`.
    contents: &'a [u32],
    /// Number of stored rows that each row represents; empty if it is one for every row.
    counts: &'a [u32],
}

impl RowColumns {
    /// The rows, borrowed.
    pub fn as_ref(&self) -> RowsRef<'_> {
        RowsRef {
            ts_ns: &self.ts_ns,
            bodies: &self.bodies,
            ends: &self.ends,
            metadata: &self.metadata,
            metadata_ends: &self.metadata_ends,
            contents: &[],
            counts: &[],
        }
    }
}

impl<'a> RowsRef<'a> {
    /// Creates rows that have only timestamps.
    fn from_times(ts_ns: &'a [i64]) -> Self {
        Self { ts_ns, bodies: &[], ends: &[], metadata: &[], metadata_ends: &[], contents: &[], counts: &[] }
    }

    /// Number of rows.
    pub fn len(self) -> usize {
        self.ts_ns.len()
    }

    /// Whether there are no rows.
    pub fn is_empty(self) -> bool {
        self.ts_ns.is_empty()
    }

    /// Row `row`. Its body is empty if the projection left bodies out.
    pub fn row(self, row: usize) -> RowRef<'a> {
        let content = self.content(row);
        RowRef {
            ts_ns: self.ts_ns[row],
            body: entry(self.bodies, self.ends, content),
            metadata: LabelsRef::from_canonical(entry(self.metadata, self.metadata_ends, content)),
        }
    }

    /// All rows, oldest first.
    pub fn rows(self) -> impl DoubleEndedIterator<Item = RowRef<'a>> + ExactSizeIterator {
        (0..self.len()).map(move |row| self.row(row))
    }

    /// Length of the body of row `row` in bytes, even if the projection left bodies out.
    pub fn body_len(self, row: usize) -> usize {
        let content = self.content(row);
        byte_range(self.ends, content..content + 1).len()
    }

    /// Position of the content of row `row`.
    #[inline]
    pub fn content(self, row: usize) -> usize {
        self.contents.get(row).map_or(row, |content| *content as usize)
    }

    /// Number of contents that rows share; 0 if each row has its own.
    pub fn shared_contents(self) -> usize {
        if self.contents.is_empty() { 0 } else { self.ends.len() }
    }

    /// Number of stored rows that row `row` stands for.
    #[inline]
    pub fn count(self, row: usize) -> u32 {
        self.counts.get(row).copied().unwrap_or(1)
    }

    /// Number of stored rows that the rows in `range` stand for.
    pub fn count_in(self, range: Range<usize>) -> usize {
        match self.counts.get(range.clone()) {
            Some(counts) => counts.iter().map(|count| *count as usize).sum(),
            None => range.len(),
        }
    }

    /// Total body size of the stored rows that the rows in `range` represent, even if the projection left the
    /// bodies out.
    pub fn body_bytes(self, range: Range<usize>) -> u64 {
        if self.contents.is_empty() && self.counts.is_empty() {
            return byte_range(self.ends, range).len() as u64;
        }
        range.map(|row| self.body_len(row) as u64 * u64::from(self.count(row))).sum()
    }

    /// Whether any row may have metadata.
    pub fn has_metadata(self) -> bool {
        !self.metadata_ends.is_empty()
    }
}

#[cfg(test)]
mod tests;
