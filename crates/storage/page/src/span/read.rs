//! Decodes bodies of spans from their sections.

use super::dictionary::Dictionary;
use super::parts::{SPAN_ID_BYTES, SpanParts, TRACE_ID_BYTES};
use super::trace_ids::TraceIds;
use super::{
    DURATIONS_TAG, EXTRA_NUMBERS_TAG, EXTRAS_TAG, FORM_NUMBERS_TAG, FORMS_TAG, PARENT_IDS_TAG, PARENTS_TAG,
    SPAN_IDS_TAG, TRACE_NUMBERS_TAG, TRACES_TAG, parents,
};
use crate::bitmap::Bitmap;
use crate::codec;
use crate::section::{PageBody, Tag};
use base::{Error, Result};
use model::span::{SpanId, TraceId};
use std::cell::OnceCell;

/// Finds the spans of a trace, and restores bodies.
#[derive(Debug)]
pub struct Reader<'b> {
    body: PageBody<'b>,
    ends: &'b [u32],
    traces: TraceIds,
    /// Decoded when the first body is restored.
    columns: OnceCell<SpanColumns>,
}

/// All columns except trace ids.
#[derive(Debug)]
struct SpanColumns {
    span_ids: Vec<SpanId>,
    parent_ids: Vec<SpanId>,
    durations_ns: Vec<i64>,
    forms: Dictionary,
    extras: Dictionary,
}

impl<'b> Reader<'b> {
    /// Reads the trace ids of a page. `ends` has the end of each body.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn open(body: &PageBody<'b>, ends: &'b [u32]) -> Result<Self> {
        let section = |tag| body.decoded(tag).map(Option::unwrap_or_default);
        let traces = TraceIds::read(section(TRACES_TAG)?, &section(TRACE_NUMBERS_TAG)?, ends.len())?;
        Ok(Self { body: *body, ends, traces, columns: OnceCell::new() })
    }

    /// Rows whose body begins with `id`.
    pub fn find(&self, id: &TraceId) -> Bitmap {
        let mut rows = self.traces.find(id);
        // Bodies that are too short for a trace id are stored with zeros as their id.
        if *id == TraceId::default() {
            let has_id = |row: &usize| self.length(*row) >= TRACE_ID_BYTES;
            let mut with_id = rows.to_empty();
            (0..self.ends.len()).filter(has_id).for_each(|row| with_id.insert(row));
            rows.intersect_with(&with_id);
        }
        rows
    }

    /// Writes all bodies to `out`, which is cleared first.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn rebuild(&self, out: &mut Vec<u8>) -> Result<()> {
        out.clear();
        out.reserve(self.ends.last().map_or(0, |end| *end as usize));
        let columns = self.columns()?;
        (0..self.ends.len()).try_for_each(|row| self.put(columns, row, out))
    }

    /// The bodies of `rows`, and the end of each.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn rebuild_rows(&self, rows: &[u32]) -> Result<(Vec<u8>, Vec<u32>)> {
        let mut bytes = Vec::new();
        let mut ends = Vec::with_capacity(rows.len());
        let columns = self.columns()?;
        for row in rows {
            self.put(columns, *row as usize, &mut bytes)?;
            ends.push(bytes.len() as u32);
        }
        Ok((bytes, ends))
    }

    fn length(&self, row: usize) -> usize {
        let end_of = |row: usize| self.ends.get(row).map_or(0, |end| *end as usize);
        end_of(row).saturating_sub(row.checked_sub(1).map_or(0, end_of))
    }

    fn put(&self, columns: &SpanColumns, row: usize, out: &mut Vec<u8>) -> Result<()> {
        let id = |ids: &[SpanId]| ids.get(row).copied().unwrap_or_default();
        let parts = SpanParts {
            trace_id: self.traces.get(row),
            span_id: id(&columns.span_ids),
            parent_id: id(&columns.parent_ids),
            duration_ns: columns.durations_ns.get(row).copied().unwrap_or(0),
            form: columns.forms.get(row),
            extra: columns.extras.get(row),
        };
        // Checked before the body is written: in a corrupt page, many rows may refer to one long value.
        let found = parts.body_len();
        let expected = self.length(row);
        if found != expected {
            return Err(Error::corrupt(format!("span of {found} bytes instead of {expected}")));
        }
        parts.put(out);
        Ok(())
    }

    fn columns(&self) -> Result<&SpanColumns> {
        match self.columns.get() {
            Some(columns) => Ok(columns),
            None => {
                let columns = self.read_columns()?;
                Ok(self.columns.get_or_init(|| columns))
            }
        }
    }

    fn read_columns(&self) -> Result<SpanColumns> {
        let rows = self.ends.len();
        let section = |tag: Tag| self.body.decoded(tag).map(Option::unwrap_or_default);
        let raw = section(SPAN_IDS_TAG)?;
        let (span_ids, rest) = raw.as_chunks::<SPAN_ID_BYTES>();
        if span_ids.len() != rows || !rest.is_empty() {
            return Err(Error::corrupt(format!("{} bytes of span ids for {rows} rows", raw.len())));
        }
        let mut durations_ns = vec![0; rows];
        codec::decompress_numbers(self.body.required(DURATIONS_TAG)?.1, &mut durations_ns)?;
        let parents = section(PARENTS_TAG)?;
        let stored_ids = section(PARENT_IDS_TAG)?;
        let traces = &self.traces.numbers;
        let trace_count = self.traces.count();
        Ok(SpanColumns {
            parent_ids: parents::decode(traces, trace_count, span_ids, &parents, &stored_ids)?,
            span_ids: span_ids.to_vec(),
            durations_ns,
            forms: Dictionary::read(section(FORMS_TAG)?, &section(FORM_NUMBERS_TAG)?, rows)?,
            extras: Dictionary::read(section(EXTRAS_TAG)?, &section(EXTRA_NUMBERS_TAG)?, rows)?,
        })
    }
}
