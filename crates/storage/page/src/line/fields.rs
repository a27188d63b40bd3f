//! Field extraction: returns lines reduced to the fields that a query reads, so that the columns of other fields need not be read.
//!
//! For a query on the field `ms`, the line `{"id":"04f3a","path":"/cart","ms":5}` is returned as `{"ms":5}`. The decision is made once per
//! template, from its literals and the [`Alphabet`]s of its columns. These must prove where each field starts and ends, whatever its value
//! is. Each format has its rules in its own module: [`json`], [`logfmt`], [`two_formats`], [`any_format`], [`captures`]. If there is no
//! such proof for a template, its lines are returned whole.
//!
//! Shortened lines repeat: thousands of lines may reduce to a few statuses. So each distinct line is returned once, together with each
//! row's index into these lines. If the query only tests a field, one value represents all values with the same outcome. Numbers that the
//! query aggregates are returned separately from the surrounding text.

mod any_format;
mod bounds;
mod captures;
mod classes;
mod deduplicate;
mod flat_template;
mod json;
mod logfmt;
mod numbers;
mod range_filter;
mod templates;
mod tester;
mod two_formats;

pub use bounds::{FieldBounds, NumericField, TableValues};
pub use range_filter::RangeFilter;
pub use tester::FieldTester;

use super::read::{AssembledTexts, Assembler, Positions, Reader, corrupt, select, used_templates};
use crate::cached_page::{CacheKey, HeapSize};
use crate::value_ids::ValueIds;
use base::Result;
use bytes::Bytes;
use deduplicate::select_firsts;
use flat_template::{FlatPart, FlatTemplate};
use model::fields::NumberReader;
use model::{FieldProjection, NumberBodies, NumberTemplate};
use std::borrow::Cow;
use std::sync::Arc;
use templates::{ProjectedTemplate, slot_projection, tested_columns};
use xxhash_rust::xxh3::xxh3_128;

/// Lines are deduplicated only if at least one in this many is a repetition.
const ROWS_PER_REPETITION: usize = 4;

/// Lines are returned as templates with numbers only if the templates have at least this many rows on average, because the consumer
/// evaluates each template twice.
const ROWS_PER_NUMBER_TEMPLATE: usize = 4;

/// A line that keeps all its fields grows by at most this many bytes, which tell the parsers its format.
const ADDED_BYTES_MAX: usize = any_format::EMPTY_PAIR.len();

/// The deduplicated lines of a projection. Each line has at least the projected fields.
#[derive(Clone, Debug)]
pub struct ProjectedLines {
    /// The index of each row's line among the distinct lines.
    pub ids: Arc<ValueIds>,
    /// The concatenated distinct lines. Both this and `ends` are empty if `numbers` is set.
    pub bytes: Bytes,
    /// The end of each distinct line.
    pub ends: Arc<Vec<u32>>,
    /// The distinct lines as templates with numbers.
    pub numbers: Option<Arc<NumberBodies>>,
}

impl HeapSize for ProjectedLines {
    fn heap_bytes(&self) -> usize {
        let ValueIds { ids, firsts } = &*self.ids;
        let numbers =
            self.numbers.as_deref().map_or(0, |NumberBodies { templates, template_ids, numbers }| {
                let texts = templates
                    .iter()
                    .map(|template| template.before.heap_bytes() + template.after.heap_bytes());
                size_of_val(&**templates)
                    + texts.sum::<usize>()
                    + template_ids.heap_bytes()
                    + numbers.heap_bytes()
            });
        ids.heap_bytes() + firsts.heap_bytes() + self.bytes.len() + self.ends.heap_bytes() + numbers
    }
}

impl ProjectedLines {
    fn of_texts(ids: ValueIds, (bytes, ends): (Vec<u8>, Vec<u32>)) -> Self {
        Self { ids: Arc::new(ids), bytes: bytes.into(), ends: Arc::new(ends), numbers: None }
    }

    fn of_numbers(ids: ValueIds, numbers: NumberBodies) -> Self {
        Self { numbers: Some(Arc::new(numbers)), ..Self::of_texts(ids, Default::default()) }
    }

    /// Returns the lines of the rows at `positions`, with new ids.
    fn select(&self, positions: &[u32]) -> Self {
        let (ids, old_indexes) = self.ids.select(positions);
        if let Some(numbers) = &self.numbers {
            return Self::of_numbers(ids, numbers.select(&old_indexes));
        }
        let mut bytes = Vec::new();
        let mut ends = Vec::with_capacity(old_indexes.len());
        for index in old_indexes {
            bytes.extend_from_slice(text_at(&self.bytes, &self.ends, index as usize));
            ends.push(bytes.len() as u32);
        }
        Self::of_texts(ids, (bytes, ends))
    }
}

/// Returns the text number `index` from `bytes`, in which the texts end at the offsets `ends`.
fn text_at<'b>(bytes: &'b [u8], ends: &[u32], index: usize) -> &'b [u8] {
    let end = |index: usize| ends.get(index).map_or(0, |end| *end as usize);
    bytes.get(index.checked_sub(1).map_or(0, end)..end(index)).unwrap_or(&[])
}

fn hash_rows(rows: &[u32]) -> u128 {
    let bytes: Vec<u8> = rows.iter().flat_map(|row| row.to_le_bytes()).collect();
    xxh3_128(&bytes)
}

impl Reader<'_> {
    /// The lines at the positions `rows` with at least the projected `fields`. `None` if nothing can be left
    /// out. `testers` has the testers for the tested fields.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn project_fields(
        &self,
        fields: &FieldProjection,
        testers: &[FieldTester],
        rows: Positions<'_>,
    ) -> Result<Option<ProjectedLines>> {
        let row_count = self.lines().table.rows as usize;
        let all_rows = CacheKey::Fields(fields.clone());
        let project_and_cache = |key: CacheKey, rows: Positions<'_>| {
            let lines = self.streams.get_or_decode(key, || self.project(fields, testers, rows))?;
            Ok((*lines).clone())
        };
        let some_rows = match rows {
            Some(rows) if rows.len() < row_count => rows,
            _ => return project_and_cache(all_rows, None),
        };
        let cached = self.streams.get_cached::<Option<ProjectedLines>>(&all_rows);
        match cached.as_deref() {
            // Reuse the cached projection of the whole page if it is deduplicated, or if it shows that none
            // is possible.
            Some(None) => Ok(None),
            Some(Some(lines)) if !lines.ids.is_all_different() => Ok(Some(lines.select(some_rows))),
            _ if !self.streams.has_cache() => self.project(fields, testers, rows),
            // Projects only these rows: among all lines of the page there may be too many distinct ones to
            // deduplicate.
            _ => project_and_cache(CacheKey::FieldsOfRows(fields.clone(), hash_rows(some_rows)), rows),
        }
    }

    /// Projects the templates that `rows` use, assigns ids to equal projected lines, and restores one line
    /// per id: as templates with numbers if possible, and otherwise as text.
    fn project(
        &self,
        fields: &FieldProjection,
        testers: &[FieldTester],
        rows: Positions<'_>,
    ) -> Result<Option<ProjectedLines>> {
        let table = &self.lines().table;
        let literals = &self.lines().literals;
        let Some(alphabets) = self.streams.alphabets(table.columns.len())? else { return Ok(None) };
        let template_ids = &self.template_ids(table)?;
        // A page may have the lines of many streams, of which a query selects few.
        let is_used = used_templates(template_ids, table.templates.len(), rows);
        let flatten = |(template, is_used): (usize, bool)| {
            is_used.then(|| FlatTemplate::new(table, literals, &alphabets, template))
        };
        let flat: Vec<Option<FlatTemplate>> = is_used.into_iter().enumerate().map(flatten).collect();
        let Some(templates) = templates::project(self, &flat, fields)? else { return Ok(None) };
        let number_reader = fields.number_reader.as_ref();
        let projector = Projector { reader: self, testers, number_reader, templates, template_ids };
        let mut ids = projector.number_lines(rows, true)?;
        // If too few lines repeat, treat all of them as distinct. Otherwise only the first row with each id
        // is restored.
        let distinct_rows: Vec<u32>;
        let distinct_rows = if ids.firsts.len() > ids.len() - ids.len() / ROWS_PER_REPETITION {
            ids = ValueIds::all_different(ids.len());
            rows
        } else {
            distinct_rows = select_firsts(&ids, rows);
            Some(distinct_rows.as_slice())
        };
        Ok(Some(
            match projector.number_bodies(distinct_rows, ids.len().div_ceil(ROWS_PER_NUMBER_TEMPLATE))? {
                Some(numbers) => ProjectedLines::of_numbers(ids, numbers),
                None => ProjectedLines::of_texts(
                    ids,
                    projector.assemble(distinct_rows, |template| &template.parts)?,
                ),
            },
        ))
    }
}

/// Reads the lines of a page by its projected templates.
struct Projector<'p, 'b> {
    reader: &'p Reader<'b>,
    testers: &'p [FieldTester],
    number_reader: Option<&'p NumberReader>,
    templates: Vec<ProjectedTemplate<'p>>,
    /// Template of each row of the page.
    template_ids: &'p [u32],
}

impl<'p> Projector<'p, '_> {
    /// Assigns ids to the projected lines of `rows`. Unless `compares_numbers` is set, lines that differ only in the number get the same
    /// id.
    fn number_lines(&self, rows: Positions<'_>, compares_numbers: bool) -> Result<ValueIds> {
        let table = &self.reader.lines().table;
        if self.templates.iter().all(|template| template.equivalent.is_none()) {
            return Ok(ValueIds::all_different(rows.map_or(self.template_ids.len(), <[u32]>::len)));
        }
        let slots = slot_projection(table, &self.templates, |template| {
            let ignored = template.number_slot().filter(|_| !compares_numbers);
            let slots = template.parts.iter().filter_map(FlatPart::slot);
            slots.filter(move |slot| template.equivalent.is_some() && Some(*slot) != ignored)
        });
        let equivalent = |template: u32| self.templates.get(template as usize)?.equivalent;
        let tested = tested_columns(table, &self.templates, self.testers);
        self.reader.number_texts(table, &slots, self.template_ids, rows, equivalent, &tested)
    }

    /// The lines of `rows` as templates with numbers. `None` if they have no numbers, or need more than `templates_max`.
    fn number_bodies(&self, rows: Positions<'_>, templates_max: usize) -> Result<Option<NumberBodies>> {
        if self.templates.iter().all(|template| template.number.is_none()) {
            return Ok(None);
        }
        let ids = self.number_lines(rows, false)?;
        if ids.firsts.len() > templates_max {
            return Ok(None);
        }
        let Some(numbers) = self.read_numbers(rows)? else { return Ok(None) };
        let unit = self.number_reader.map_or("", |reader| reader.unit).as_bytes();
        let firsts = select_firsts(&ids, rows);
        let before = self.assemble(Some(&firsts), |template| template.around_number().0)?;
        let after = self.assemble(Some(&firsts), |template| template.around_number().1)?;
        let template = |(at, row): (usize, &u32)| NumberTemplate {
            before: text_at(&before.0, &before.1, at).to_vec(),
            after: (self.template_ids.get(*row as usize))
                .and_then(|template| self.number_column(*template))
                .map(|_| [unit, text_at(&after.0, &after.1, at)].concat()),
        };
        Ok(Some(NumberBodies {
            templates: firsts.iter().enumerate().map(template).collect(),
            template_ids: if firsts.len() > 1 { ids.ids } else { Vec::new() },
            numbers,
        }))
    }

    fn number_column(&self, template: u32) -> Option<usize> {
        self.templates.get(template as usize)?.number.map(|(_, column)| column as usize)
    }

    /// Reads the numeric field of each of `rows`, using 0 for rows that lack it. Returns `None` if any value is not a number.
    fn read_numbers(&self, rows: Positions<'_>) -> Result<Option<Vec<f64>>> {
        let table = &self.reader.lines().table;
        let slots = slot_projection(table, &self.templates, |template| template.number_slot().into_iter());
        let columns = self.reader.read_number_columns(&slots, self.template_ids, rows, self.number_reader)?;
        if columns.iter().flatten().any(|numbers| numbers.bounds.is_none()) {
            return Ok(None);
        }
        let mut columns = Vec::from_iter(columns.iter().map(numbers::values_of));
        let row_templates = select(Cow::Borrowed(self.template_ids), rows);
        let mut numbers = Vec::with_capacity(row_templates.len());
        for template in &*row_templates {
            let number =
                self.number_column(*template).map_or(Some(0.0), |column| columns.get_mut(column)?.next());
            numbers.push(number.ok_or_else(|| corrupt("columns"))?);
        }
        Ok(Some(numbers))
    }

    /// Assembles the texts of `rows` from the template parts that `parts_of` selects. Returns the concatenated texts and the end offset of
    /// each.
    fn assemble(
        &self,
        rows: Positions<'_>,
        parts_of: impl for<'t> Fn(&'t ProjectedTemplate<'p>) -> &'t [FlatPart<'p>],
    ) -> Result<(Vec<u8>, Vec<u32>)> {
        let table = &self.reader.lines().table;
        let mut assembler = Assembler::default();
        for template in &self.templates {
            assembler.push(parts_of(template).iter().map(FlatPart::as_template_part));
        }
        assembler.finish();
        let slots = slot_projection(table, &self.templates, |template| {
            parts_of(template).iter().filter_map(FlatPart::slot)
        });
        let columns = self.reader.read_columns(table, &slots, self.template_ids, rows)?;
        let template_ids = select(Cow::Borrowed(self.template_ids), rows);
        let possible_bytes = table.text_bytes as usize + ADDED_BYTES_MAX * template_ids.len();
        let text_bytes_max = assembler.text_bytes_max(possible_bytes, &template_ids, &columns)?;
        let mut texts = AssembledTexts::default();
        assembler.assemble(&template_ids, &columns, text_bytes_max, &mut texts)?;
        Ok(texts.into_bytes_and_ends())
    }
}

#[cfg(test)]
mod tests;
