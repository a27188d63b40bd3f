//! Decodes structured metadata; see [`super::metadata_encoder`].
//!
//! Rows refer to sets by *number*, where 0 is the empty set. Columns do not store the empty set, so a set's
//! *index* in them is its number minus 1.

use super::metadata_encoder::put_pair;
use super::{COLUMNS_MAX, NAMES_TAG, REST_TAG, SETS_TAG, column_tag, dictionary_column, dictionary_tag};
use crate::cached_page::{CacheKey, HeapSize};
use crate::scan_request::ScanRequest;
use crate::section::{PageBody, Tag};
use crate::value_ids::ValueIds;
use base::{Error, Result};
use hashbrown::HashSet;
use model::span_columns::{AttributeColumns, OptionalTexts};
use model::{LabelsRef, Matcher, RecordFilter, varint};
use std::iter::Peekable;
use std::sync::Arc;

/// Number of values that are passed to a matcher in one batch.
const TESTED_TOGETHER: usize = 64;

/// Decodes a column that has an optional value for each set.
fn read_column(raw: Vec<u8>, set_count: usize) -> Result<OptionalTexts> {
    let corrupt = || Error::corrupt("metadata: wrong column");
    let mut rest = raw.as_slice();
    let mut spans = Vec::with_capacity(set_count);
    let mut at = 0u32;
    for _ in 0..set_count {
        match varint::take(&mut rest).ok_or_else(corrupt)? {
            // A span that ends before it starts marks a set without a value.
            0 => spans.push((1, 0)),
            length => {
                let length = u32::try_from(length - 1).map_err(|_| corrupt())?;
                let end = at.checked_add(length).ok_or_else(corrupt)?;
                spans.push((at, end));
                at = end;
            }
        }
    }
    if rest.len() != at as usize {
        return Err(corrupt());
    }
    let values_start = (raw.len() - rest.len()) as u32;
    for span in spans.iter_mut().filter(|span| span.0 <= span.1) {
        *span = (span.0 + values_start, span.1 + values_start);
    }
    Ok(OptionalTexts::new(raw.into(), spans))
}

/// Assigns an id to each set number, including 0, so that sets with the same value in `column` get the same
/// id.
fn value_ids(column: &OptionalTexts, set_count: usize) -> ValueIds {
    ValueIds::from_texts((0..=set_count).map(|number| column.get(number.checked_sub(1)?)))
}

/// Metadata sets of a page's rows.
#[derive(Debug, Default)]
struct SetNumbers {
    /// Set number of each row.
    rows: Arc<Vec<u32>>,
    /// Number of distinct sets without the empty one.
    count: usize,
}

impl HeapSize for SetNumbers {
    fn heap_bytes(&self) -> usize {
        self.rows.heap_bytes()
    }
}

impl HeapSize for OptionalTexts {
    fn heap_bytes(&self) -> usize {
        self.held_bytes()
    }
}

/// Metadata of a page's rows. Columns that the request does not need are not decoded.
#[derive(Debug, Default)]
pub struct MetadataReader {
    sets: Arc<SetNumbers>,
    names: Vec<String>,
    /// Column of each name; empty if the request does not need it.
    columns: Vec<Arc<OptionalTexts>>,
    /// Pairs whose names have no column, in canonical form.
    rest: Arc<OptionalTexts>,
    /// Names that the request returns; `None` for all.
    returned_names: Option<Vec<String>>,
    /// Canonical bytes of the sets that were requested so far, and the span of each set in them. Empty before the first request,
    /// because many scans need none.
    canonical: Vec<u8>,
    canonical_spans: Vec<Option<(u32, u32)>>,
}

impl MetadataReader {
    /// Decodes the columns that `request` returns or tests. `None` if no row has such metadata.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn open(body: &PageBody<'_>, rows: usize, request: &ScanRequest) -> Result<Option<Self>> {
        let is_needed = |name: &String| request.returns_metadata(name) || request.tests_metadata(name);
        Self::open_names(body, rows, &is_needed, request.metadata_names())
    }

    /// Like [`MetadataReader::open`], but decodes only what [`MetadataReader::values_of`] needs for `name`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn open_name(body: &PageBody<'_>, name: &str) -> Result<Option<Self>> {
        let rows = body.run_rows.iter().map(|rows| *rows as usize).sum();
        Self::open_names(body, rows, &|other| other == name, Some(&[]))
    }

    fn open_names(
        body: &PageBody<'_>,
        rows: usize,
        is_needed: &dyn Fn(&String) -> bool,
        returned_names: Option<&[String]>,
    ) -> Result<Option<Self>> {
        if !body.has(SETS_TAG) {
            return Ok(None);
        }
        let mut raw = Vec::new();
        body.decode(NAMES_TAG, &mut raw)?;
        let names = decode_names(&raw)?;
        let has_rest = body.has(REST_TAG);
        if !has_rest && !names.iter().any(is_needed) {
            return Ok(None);
        }
        let sets = body.get_or_decode(CacheKey::Sets, || {
            let mut rows = body.numbers(SETS_TAG, rows)?;
            let count = decode_set_numbers(&mut rows)?;
            Ok(SetNumbers { rows: Arc::new(rows), count })
        })?;
        let unread: Arc<OptionalTexts> = Arc::default();
        let column = |tag: Tag, dictionary: Option<Tag>, is_needed: bool| {
            if is_needed {
                body.get_or_decode(CacheKey::Metadata(tag), || {
                    let dictionary = dictionary.filter(|tag| body.has(*tag));
                    let mut raw = Vec::new();
                    body.decode(dictionary.unwrap_or(tag), &mut raw)?;
                    match dictionary {
                        Some(_) => dictionary_column::read(&raw, sets.count),
                        None => read_column(raw, sets.count),
                    }
                })
            } else {
                Ok(unread.clone())
            }
        };
        let named = |(at, name)| column(column_tag(at), Some(dictionary_tag(at)), is_needed(name));
        let columns = names.iter().enumerate().map(named).collect::<Result<_>>()?;
        let rest = column(REST_TAG, None, has_rest)?;
        let returned_names = returned_names.map(<[String]>::to_vec);
        let canonical = Vec::new();
        let canonical_spans = Vec::new();
        Ok(Some(Self { sets, names, columns, rest, returned_names, canonical, canonical_spans }))
    }

    /// The returned pairs as attributes of spans.
    pub fn attributes(&self) -> AttributeColumns {
        self.attributes_of(self.sets.rows.clone())
    }

    /// Like [`MetadataReader::attributes`], but with one row for each distinct metadata set instead of each
    /// row in the page.
    pub fn distinct_attributes(&self) -> AttributeColumns {
        self.attributes_of(Arc::new((1..=self.sets.count as u32).collect()))
    }

    fn attributes_of(&self, row_sets: Arc<Vec<u32>>) -> AttributeColumns {
        let columns = self.names.iter().zip(&self.columns).filter(|(name, _)| self.is_returned(name));
        let columns = columns.map(|(name, column)| (name.as_str(), column.clone()));
        AttributeColumns::new(row_sets, columns, self.rest.clone())
    }

    fn is_returned(&self, name: &str) -> bool {
        self.returned_names.as_ref().is_none_or(|names| names.iter().any(|returned| returned == name))
    }

    /// Whether the request returns all names.
    pub fn returns_all_names(&self) -> bool {
        self.returned_names.is_none()
    }

    /// Assigns an id to each set number, so that sets with the same returned pairs get the same id.
    pub fn distinct_sets(&self) -> ValueIds {
        if self.returns_all_names() {
            return ValueIds::all_different(self.sets.count + 1);
        }
        let mut ids = ValueIds::all_equal(self.sets.count + 1);
        for (_, column) in self.names.iter().zip(&self.columns).filter(|(name, _)| self.is_returned(name)) {
            ids = ids.combine(value_ids(column, self.sets.count));
        }
        let returned_rest = |index: usize| {
            let mut bytes = Vec::new();
            let pairs = self.rest_pairs(index).filter(|(name, _)| self.is_returned(name));
            pairs.for_each(|(name, value)| put_pair(&mut bytes, name.as_bytes(), value.as_bytes()));
            bytes
        };
        let returns_rest = |index: usize| self.rest_pairs(index).any(|(name, _)| self.is_returned(name));
        if (0..self.sets.count).any(returns_rest) {
            let rest: Vec<Vec<u8>> = (0..self.sets.count).map(returned_rest).collect();
            let texts =
                (0..=self.sets.count).map(|number| Some(rest.get(number.checked_sub(1)?)?.as_slice()));
            ids = ids.combine(ValueIds::from_texts(texts.map(|text| text.filter(|text| !text.is_empty()))));
        }
        ids
    }

    /// Pairs of a set whose names have no column.
    fn rest_pairs(&self, index: usize) -> impl Iterator<Item = (&str, &str)> {
        LabelsRef::from_canonical(self.rest.get(index).unwrap_or(&[])).iter()
    }

    /// Returns a function that maps a set number to the set's value for `name`.
    pub fn values_of<'m>(&'m self, name: &'m str) -> impl Fn(usize) -> Option<&'m [u8]> {
        let column = self.names.iter().position(|other| other == name).and_then(|at| self.columns.get(at));
        move |number: usize| match (column, number.checked_sub(1)?) {
            (Some(column), index) => column.get(index),
            (None, index) => LabelsRef::from_canonical(self.rest.get(index)?).get(name).map(str::as_bytes),
        }
    }

    /// Numbers of the sets that pass `matcher`, ascending. Sets without its name have the value `""`.
    pub fn matching_sets(&self, matcher: &Matcher) -> Vec<u32> {
        let name = matcher.name.as_str();
        let column = self.names.binary_search_by(|other| other.as_str().cmp(name)).ok();
        let column = column.and_then(|at| self.columns.get(at));
        let value = |index: usize| match column {
            Some(column) => std::str::from_utf8(column.get(index)?).ok(),
            None => LabelsRef::from_canonical(self.rest.get(index)?).get(name),
        };
        // Most sets lack a rare name, so the result for a missing value is computed only once.
        let matches_none = matcher.matches_empty();
        let mut numbers = Vec::new();
        if matches_none {
            numbers.push(0);
        }
        let mut values = Vec::with_capacity(TESTED_TOGETHER);
        let mut results = [false; TESTED_TOGETHER];
        for start in (0..self.sets.count).step_by(TESTED_TOGETHER) {
            let indexes = start..self.sets.count.min(start + TESTED_TOGETHER);
            let mut has_value = [false; TESTED_TOGETHER];
            values.clear();
            for (index, has_value) in indexes.clone().zip(&mut has_value) {
                if let Some(value) = value(index) {
                    *has_value = true;
                    values.push(value);
                }
            }
            matcher.matches_each(&values, &mut results[..values.len()]);
            let mut results = results.iter();
            for (index, has_value) in indexes.zip(has_value) {
                let passes = if has_value { results.next() == Some(&true) } else { matches_none };
                if passes {
                    numbers.push(index as u32 + 1);
                }
            }
        }
        numbers
    }

    /// Returns the ascending numbers of the sets in which some pair matches `filter`.
    pub fn sets_with_hit(&self, filter: &RecordFilter) -> Vec<u32> {
        let rest = |index| LabelsRef::from_canonical(self.rest.get(index).unwrap_or(&[]));
        let mut has_hit = Vec::from_iter((0..self.sets.count).map(|index| filter.has_hit(rest(index))));
        let columns = self.names.iter().map(String::as_bytes).zip(&self.columns);
        for (name, column) in columns.filter(|(name, _)| filter.tests(name)) {
            // Most columns repeat one value, such as an attribute of the resource.
            let mut last = (None, false);
            for (index, has_hit) in has_hit.iter_mut().enumerate() {
                let Some(value) = column.get(index) else { continue };
                if last.0 != Some(value) {
                    last = (Some(value), filter.is_hit(name, value));
                }
                *has_hit |= last.1;
            }
        }
        (1..).zip(has_hit).filter_map(|(number, has_hit)| has_hit.then_some(number)).collect()
    }

    /// Number of distinct sets without the empty one.
    pub fn set_count(&self) -> usize {
        self.sets.count
    }

    /// Set number of each row.
    pub fn row_numbers(&self) -> &[u32] {
        &self.sets.rows
    }

    /// Set number of `row`.
    pub fn row_number(&self, row: usize) -> usize {
        self.sets.rows.get(row).map_or(0, |number| *number as usize)
    }

    /// Bytes of names and values of set `number`. The request must return all names.
    pub fn pair_bytes(&self, number: usize) -> u64 {
        let Some(index) = number.checked_sub(1).filter(|index| *index < self.sets.count) else { return 0 };
        let pairs = self.names.iter().zip(&self.columns);
        let in_columns = pairs.filter_map(|(name, column)| Some(name.len() + column.get(index)?.len()));
        let rest = LabelsRef::from_canonical(self.rest.get(index).unwrap_or(&[]));
        in_columns.sum::<usize>() as u64 + rest.pair_bytes()
    }

    /// Canonical bytes of the returned pairs of set `number`.
    pub fn canonical_bytes(&mut self, number: usize) -> &[u8] {
        let Some(index) = number.checked_sub(1).filter(|index| *index < self.sets.count) else { return &[] };
        if self.canonical_spans.is_empty() {
            self.canonical_spans = vec![None; self.sets.count];
        }
        let (start, end) = match self.canonical_spans[index] {
            Some(span) => span,
            None => {
                let span = self.restore_set(index);
                self.canonical_spans[index] = Some(span);
                span
            }
        };
        self.canonical.get(start as usize..end as usize).unwrap_or(&[])
    }

    /// Appends the returned pairs of a set to `canonical`, and returns their span. The pairs from the columns
    /// and from `rest` are merged in name order.
    fn restore_set(&mut self, index: usize) -> (u32, u32) {
        let start = self.canonical.len() as u32;
        let is_returned =
            |name: &str| self.returned_names.as_ref().is_none_or(|names| names.iter().any(|one| one == name));
        let rest = LabelsRef::from_canonical(self.rest.get(index).unwrap_or(&[])).iter();
        let mut rest = rest.filter(|(name, _)| is_returned(name)).peekable();
        let put_rest = |out: &mut Vec<u8>, rest: &mut Peekable<_>, end: Option<&str>| {
            let is_before_end = |pair: &(&str, &str)| end.is_none_or(|end| pair.0 < end);
            while let Some::<(&str, &str)>((name, value)) = rest.next_if(is_before_end) {
                put_pair(out, name.as_bytes(), value.as_bytes());
            }
        };
        for (name, column) in self.names.iter().zip(&self.columns) {
            if let Some(value) = column.get(index).filter(|_| is_returned(name)) {
                put_rest(&mut self.canonical, &mut rest, Some(name));
                put_pair(&mut self.canonical, name.as_bytes(), value);
            }
        }
        put_rest(&mut self.canonical, &mut rest, None);
        (start, self.canonical.len() as u32)
    }
}

/// Replaces the codes of rows by set numbers. Returns the number of sets.
fn decode_set_numbers(codes: &mut [u32]) -> Result<usize> {
    let mut next = 1;
    for code in codes {
        *code = match *code {
            0 => next,
            code if code <= next => code - 1,
            _ => return Err(Error::corrupt("metadata: unknown set")),
        };
        next += u32::from(*code == next);
    }
    Ok(next as usize - 1)
}

/// Names of the metadata columns of a page.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn read_names(body: &PageBody<'_>) -> Result<Vec<String>> {
    if !body.has(NAMES_TAG) {
        return Ok(Vec::new());
    }
    let mut raw = Vec::new();
    body.decode(NAMES_TAG, &mut raw)?;
    decode_names(&raw)
}

/// Whether it is known that no row of a page has metadata called `name`.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn lacks_name(body: &PageBody<'_>, name: &str) -> Result<bool> {
    Ok(!body.has(REST_TAG) && !read_names(body)?.iter().any(|other| other == name))
}

/// Names of all metadata of a page, also of those without a column.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn read_all_names(body: &PageBody<'_>, rows: usize, request: &ScanRequest) -> Result<Vec<String>> {
    let mut names = read_names(body)?;
    if body.has(REST_TAG) {
        let others = body.get_or_decode(CacheKey::RestNames, || {
            let reader = MetadataReader::open(body, rows, request)?.unwrap_or_default();
            let pairs = (0..reader.sets.count).flat_map(|index| reader.rest_pairs(index));
            let others: HashSet<&str> = pairs.map(|(name, _)| name).collect();
            Ok(RestNames(others.into_iter().map(str::to_owned).collect()))
        })?;
        names.extend_from_slice(&others.0);
    }
    Ok(names)
}

/// Distinct names of the pairs that have no column.
struct RestNames(Vec<String>);

impl HeapSize for RestNames {
    fn heap_bytes(&self) -> usize {
        self.0.heap_bytes() + self.0.iter().map(String::len).sum::<usize>()
    }
}

fn decode_names(mut raw: &[u8]) -> Result<Vec<String>> {
    let corrupt = || Error::corrupt("metadata: wrong names");
    let mut names: Vec<String> = Vec::new();
    while !raw.is_empty() {
        let name = varint::take_bytes(&mut raw).ok_or_else(corrupt)?;
        let name = std::str::from_utf8(name).map_err(|_| corrupt())?;
        if names.len() == COLUMNS_MAX || names.last().is_some_and(|last| last.as_str() >= name) {
            return Err(corrupt());
        }
        names.push(name.to_owned());
    }
    Ok(names)
}
