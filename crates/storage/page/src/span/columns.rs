//! Decodes only those columns of spans that a query needs. Decoded columns are cached, and shared with all
//! queries.
//!
//! `PageColumns::open` decodes the requested columns, except for the ids of spans and parents.
//! `PageColumns::all` or `PageColumns::gather` then adds these ids for the rows that are returned.
//!
//! Span ids are random and hence stored uncompressed. Each query copies those that it needs, because a cached column would hold them twice.

use super::dictionary::Dictionary as Texts;
use super::parts::{SPAN_ID_BYTES, TRACE_ID_BYTES};
use super::trace_ids::TraceIds;
use super::{
    DURATIONS_TAG, EXTRA_NUMBERS_TAG, EXTRAS_TAG, FORM_NUMBERS_TAG, FORMS_TAG, PARENT_IDS_TAG, PARENTS_TAG,
    SPAN_IDS_TAG, TRACE_NUMBERS_TAG, TRACES_TAG, needs_span_ids, parents,
};
use crate::bitmap::Bitmap;
use crate::cached_page::{CacheKey, HeapSize};
use crate::codec;
use crate::section::{PageBody, SectionContent, Tag};
use base::{Error, Result};
use model::span::{SpanDetails, SpanId, TraceId};
use model::span_columns::{AttributeColumns, Dictionary, SpanForm};
use model::{SpanColumns, SpanFields};
use std::sync::Arc;

/// If the requested traces have at most one in this many of the page's rows, only their parents are decoded.
const SPARSE_ONE_IN: usize = 8;

/// Dictionary in the cache.
struct CachedDictionary<T> {
    dictionary: Dictionary<T>,
    /// Estimated bytes on the heap that the distinct values hold.
    value_bytes: usize,
}

impl<T> HeapSize for CachedDictionary<T> {
    fn heap_bytes(&self) -> usize {
        let Dictionary { values, numbers } = &self.dictionary;
        size_of_val(values.as_slice()) + size_of_val(numbers.as_slice()) + self.value_bytes
    }
}

fn section(body: &PageBody<'_>, tag: Tag) -> Result<Vec<u8>> {
    body.decoded(tag).map(Option::unwrap_or_default)
}

/// Trace ids of a page with `rows` rows.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn trace_ids(body: &PageBody<'_>, rows: usize) -> Result<Dictionary<TraceId>> {
    let ids = body.get_or_decode(CacheKey::Spans(TRACES_TAG), || {
        let codes = section(body, TRACE_NUMBERS_TAG)?;
        let TraceIds { ids, numbers } = TraceIds::read(section(body, TRACES_TAG)?, &codes, rows)?;
        let (ids, _) = ids.as_chunks::<TRACE_ID_BYTES>();
        let dictionary = Dictionary { values: Arc::new(ids.to_vec()), numbers: Arc::new(numbers) };
        Ok(CachedDictionary { dictionary, value_bytes: 0 })
    })?;
    Ok(ids.dictionary.clone())
}

/// Rows with this `StatusCode` in a page with `rows` rows.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn rows_with_status(body: &PageBody<'_>, rows: usize, status: u8) -> Result<Bitmap> {
    let Dictionary { values, numbers } = forms(body, rows)?;
    let wanted = (0..).zip(values.iter()).filter(|(_, form)| form.status == status);
    Ok(Bitmap::of_numbers(&numbers, &Vec::from_iter(wanted.map(|(number, _)| number)), values.len()))
}

/// Columns of a page, of which all rows or some are returned.
pub struct PageColumns<'b> {
    body: &'b PageBody<'b>,
    fields: SpanFields,
    /// All columns but the ids of spans and parents.
    columns: SpanColumns,
    /// Stored span ids, if they are needed.
    span_ids: Option<Arc<SectionContent>>,
}

impl<'b> PageColumns<'b> {
    /// Opens the columns with `fields` of a page with the given trace ids, start times and attributes.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn open(
        body: &'b PageBody<'b>,
        trace_ids: Dictionary<TraceId>,
        starts_ns: Arc<Vec<i64>>,
        attributes: AttributeColumns,
        fields: SpanFields,
    ) -> Result<Self> {
        let rows = trace_ids.numbers.len();
        let span_ids = needs_span_ids(fields).then(|| span_ids(body, rows)).transpose()?;
        let durations_ns = if fields.durations {
            body.get_or_decode(CacheKey::Spans(DURATIONS_TAG), || {
                let mut durations_ns = vec![0i64; rows];
                codec::decompress_numbers(body.required(DURATIONS_TAG)?.1, &mut durations_ns)?;
                Ok(durations_ns)
            })?
        } else {
            Arc::default()
        };
        let forms = forms(body, rows)?;
        let details = details(body, rows, fields)?;
        let no_ids = Arc::<Vec<SpanId>>::default();
        let columns = SpanColumns {
            starts_ns,
            trace_ids,
            span_ids: no_ids.clone(),
            parent_ids: no_ids,
            durations_ns,
            forms,
            details,
            attributes,
        };
        Ok(Self { body, fields, columns, span_ids })
    }

    /// Returns all rows.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn all(mut self) -> Result<SpanColumns> {
        if self.fields.parents {
            self.columns.parent_ids = self.parent_ids()?;
        }
        if self.span_ids.is_some() {
            self.columns.span_ids = Arc::new(self.span_ids().to_vec());
        }
        Ok(self.columns)
    }

    /// Copies `rows`, which ascend. `whole_traces`, if given, marks every row that belongs to the same trace
    /// as one of `rows`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn gather(self, rows: &[u32], whole_traces: Option<&Bitmap>) -> Result<SpanColumns> {
        let mut columns = self.columns.gather(rows);
        if self.span_ids.is_some() {
            columns.span_ids = Arc::new(pick(self.span_ids(), rows));
        }
        if self.fields.parents {
            let is_cached = self.body.get_cached::<Vec<SpanId>>(&CacheKey::Spans(PARENTS_TAG)).is_some();
            let is_sparse = |traces: &&Bitmap| traces.count() * SPARSE_ONE_IN <= self.columns.len();
            columns.parent_ids = Arc::new(match whole_traces.filter(|_| !is_cached).filter(is_sparse) {
                Some(whole_traces) => self.parents_within(whole_traces, rows)?,
                None => pick(&self.parent_ids()?, rows),
            });
        }
        Ok(columns)
    }

    fn span_ids(&self) -> &[SpanId] {
        self.span_ids.as_ref().map_or(&[], |content| content.bytes.as_chunks().0)
    }

    /// Parent of each row of the page.
    fn parent_ids(&self) -> Result<Arc<Vec<SpanId>>> {
        let body = self.body;
        let traces = &self.columns.trace_ids;
        body.get_or_decode(CacheKey::Spans(PARENTS_TAG), || {
            let codes = section(body, PARENTS_TAG)?;
            let stored_ids = section(body, PARENT_IDS_TAG)?;
            parents::decode(&traces.numbers, traces.values.len(), self.span_ids(), &codes, &stored_ids)
        })
    }

    /// Returns the parent id of each of `rows`, decoding only the rows in `whole_traces`. Only the stored
    /// codes are cached, which take an eighth of the memory of the decoded ids.
    fn parents_within(&self, whole_traces: &Bitmap, rows: &[u32]) -> Result<Vec<SpanId>> {
        let cached = |tag| self.body.get_or_decode(CacheKey::SpanSection(tag), || self.body.shared(tag));
        let codes = cached(PARENTS_TAG)?;
        let stored_ids = cached(PARENT_IDS_TAG)?;
        let traces = &self.columns.trace_ids.numbers;
        let decoded: Vec<u32> = whole_traces.iter(0..traces.len()).map(|row| row as u32).collect();
        let parents =
            parents::decode_rows(&decoded, traces, self.span_ids(), &codes.bytes, &stored_ids.bytes)?;
        let mut wanted = rows.iter().peekable();
        let parents = decoded.iter().zip(parents).filter(|(row, _)| wanted.next_if_eq(row).is_some());
        Ok(parents.map(|(_, parent)| parent).collect())
    }
}

fn pick(ids: &[SpanId], rows: &[u32]) -> Vec<SpanId> {
    rows.iter().map(|row| ids.get(*row as usize).copied().unwrap_or_default()).collect()
}

/// Returns columns in which row `i` has the `i`-th distinct form, details and attributes of a page with `rows` rows. Every row has the
/// start time `start_ns`. `attributes` has one row per distinct attribute set, and `attribute_sets` is the number of sets.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn distinct_columns(
    body: &PageBody<'_>,
    rows: usize,
    start_ns: i64,
    (attributes, attribute_sets): (AttributeColumns, usize),
    fields: SpanFields,
) -> Result<SpanColumns> {
    let forms = distinct_forms(body, rows)?;
    let details = each_value(details(body, rows, fields)?);
    let count = forms.values.len().max(details.values.len()).max(attribute_sets).max(1);
    let starts_ns = Arc::new(vec![start_ns; count]);
    Ok(SpanColumns { starts_ns, forms, details, attributes, ..SpanColumns::default() })
}

/// Returns the dictionary with exactly one row per distinct value.
fn each_value<T>(dictionary: Dictionary<T>) -> Dictionary<T> {
    let numbers = Arc::new((0..dictionary.values.len() as u32).collect());
    Dictionary { numbers, ..dictionary }
}

fn forms(body: &PageBody<'_>, rows: usize) -> Result<Dictionary<SpanForm>> {
    dictionary(body, (FORMS_TAG, FORM_NUMBERS_TAG), rows, decode_form)
}

/// Returns the distinct forms, one per row, without reading any per-row section.
fn distinct_forms(body: &PageBody<'_>, rows: usize) -> Result<Dictionary<SpanForm>> {
    let cached = body.get_or_decode(CacheKey::DistinctValues(FORMS_TAG), || {
        decode_values(Texts::read_values(section(body, FORMS_TAG)?, rows)?, decode_form)
    })?;
    Ok(each_value(cached.dictionary.clone()))
}

/// Decodes a form. A row that is not a valid span has an empty form, which decodes to the default so that the other rows stay readable.
fn decode_form(form: &[u8]) -> Option<SpanForm> {
    if form.is_empty() { Some(SpanForm::default()) } else { SpanForm::decode(form) }
}

fn details(body: &PageBody<'_>, rows: usize, fields: SpanFields) -> Result<Dictionary<SpanDetails>> {
    if !fields.details {
        return if fields.trace_states { trace_states(body, rows) } else { Ok(Dictionary::default()) };
    }
    dictionary(body, (EXTRAS_TAG, EXTRA_NUMBERS_TAG), rows, |extra| {
        Some(SpanDetails::decode(extra).unwrap_or_default())
    })
}

/// Decodes only the trace state of the details, which avoids decoding and caching events. The result is empty if no span has a trace state.
fn trace_states(body: &PageBody<'_>, rows: usize) -> Result<Dictionary<SpanDetails>> {
    let cached = body.get_or_decode(CacheKey::Spans(EXTRA_NUMBERS_TAG), || {
        let extras = Texts::read_values(section(body, EXTRAS_TAG)?, rows)?;
        let value_bytes: usize = extras.values().map(|extra| SpanDetails::trace_state_of(extra).len()).sum();
        if value_bytes == 0 {
            return Ok(CachedDictionary { dictionary: Dictionary::default(), value_bytes });
        }
        let extras = extras.with_rows(&section(body, EXTRA_NUMBERS_TAG)?, rows)?;
        let details = |extra| SpanDetails {
            trace_state: SpanDetails::trace_state_of(extra).to_owned(),
            ..SpanDetails::default()
        };
        let values = Arc::new(extras.values().map(details).collect());
        let dictionary = Dictionary { values, numbers: Arc::new(extras.into_numbers()) };
        Ok(CachedDictionary { dictionary, value_bytes })
    })?;
    Ok(cached.dictionary.clone())
}

fn span_ids(body: &PageBody<'_>, rows: usize) -> Result<Arc<SectionContent>> {
    body.get_or_decode(CacheKey::SpanSection(SPAN_IDS_TAG), || {
        let ids = body.shared(SPAN_IDS_TAG)?;
        if ids.bytes.len() != rows * SPAN_ID_BYTES {
            return Err(Error::corrupt(format!("{} bytes of span ids for {rows} rows", ids.bytes.len())));
        }
        Ok(ids)
    })
}

/// Decodes and caches a dictionary column. The section `tags.0` has the distinct values, and `tags.1` says
/// which value each row has.
fn dictionary<T: Clone + Send + Sync + 'static>(
    body: &PageBody<'_>,
    tags: (Tag, Tag),
    rows: usize,
    decode: impl Fn(&[u8]) -> Option<T>,
) -> Result<Dictionary<T>> {
    let cached = body.get_or_decode(CacheKey::Spans(tags.0), || {
        decode_values(Texts::read(section(body, tags.0)?, &section(body, tags.1)?, rows)?, decode)
    })?;
    Ok(cached.dictionary.clone())
}

fn decode_values<T>(texts: Texts, decode: impl Fn(&[u8]) -> Option<T>) -> Result<CachedDictionary<T>> {
    // Names and attributes become strings of their own, which take about twice their length.
    let value_bytes = texts.values().map(|text| 2 * text.len()).sum();
    let values = texts.values().map(decode).collect::<Option<Vec<T>>>();
    let values = Arc::new(values.ok_or_else(|| Error::corrupt("a span cannot be read"))?);
    let dictionary = Dictionary { values, numbers: Arc::new(texts.into_numbers()) };
    Ok(CachedDictionary { dictionary, value_bytes })
}
