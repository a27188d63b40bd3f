//! Rules out rows by the numbers in their fields, before their times and their other fields are decoded.
//!
//! For `| json | ms > 800 | status >= 500`, the statuses are compared first, because they need no parsing, and `ms` is read only for the
//! remaining rows. A row is ruled out only if its template proves what a parser would find. The query itself tests all other rows.

use super::flat_template::{FlatTemplate, Segment};
use super::numbers::{Numbers, SPARSE_ONE_IN, values_of};
use super::two_formats::TwoFormatProjector;
use super::{any_format, json, logfmt};
use crate::bitmap::Bitmap;
use crate::cached_page::{CacheKey, HeapSize, NumberField};
use crate::line::layout::table::ColumnEncoding;
use crate::line::read::{Positions, Reader, SlotProjection, corrupt, select};
use base::Result;
use model::FieldProjection;
use model::fields::{LineFormat, NumberReader};
use std::borrow::Cow;
use std::ops::RangeInclusive;

/// Stands for a field that a line does not have. It is outside every range.
const ABSENT: f64 = f64::NEG_INFINITY;
/// Stands for a field whose value can be determined only by parsing the line.
const UNKNOWN: f64 = f64::NAN;

/// Estimated memory of [`FieldSources`] for each template and each column of the page.
const BYTES_PER_ENTRY: usize = 48;

/// Rules out the lines in which a field is missing, or is a number outside a range.
#[derive(Debug)]
pub struct RangeFilter {
    pub field: NumberField,
    range: RangeInclusive<f64>,
}

impl RangeFilter {
    /// Returns a filter for each tested field in `fields` whose comparisons require a range.
    pub fn all_of(fields: &FieldProjection) -> impl Iterator<Item = Self> {
        fields.tested.iter().filter_map(|tested| {
            let comparisons = tested.comparisons.as_ref()?;
            let format = fields.format.clone();
            let name = tested.name.clone();
            let field = NumberField { format, name, reader: comparisons.reader };
            Some(Self { field, range: comparisons.required.clone()? })
        })
    }

    /// Whether no number from `min` to `max` passes.
    pub fn rules_out(&self, min: f64, max: f64) -> bool {
        (max < *self.range.start()) | (min > *self.range.end())
    }
}

/// Where the lines of a template get a field's value from.
#[derive(Clone, Copy, Debug)]
enum Source {
    /// All lines have this number, which may be [`ABSENT`] or [`UNKNOWN`].
    Constant(f64),
    Slot {
        slot: usize,
        column: u32,
    },
}

/// The sources of one field in a page.
struct FieldSources {
    by_template: Vec<Source>,
    slots: SlotProjection,
    /// Number of texts that must be parsed to read the field in all rows.
    parsed_texts: u64,
    heap_bytes: usize,
}

impl HeapSize for FieldSources {
    fn heap_bytes(&self) -> usize {
        self.heap_bytes
    }
}

impl Reader<'_> {
    /// Removes from `rows` those that one of `filters` rules out.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn filter_by_ranges(&self, filters: &[&RangeFilter], rows: &mut Bitmap) -> Result<()> {
        let mut steps = Vec::with_capacity(filters.len());
        for filter in filters {
            let key = CacheKey::FieldSources(filter.field.clone());
            steps.push((filter, self.streams.get_or_decode(key, || self.find_sources(&filter.field))?));
        }
        steps.sort_by_key(|(_, sources)| sources.parsed_texts);
        for (filter, sources) in steps {
            if !rows.is_empty() {
                let passing = self.passing_rows(filter, &sources, rows)?;
                rows.intersect_with(&passing);
            }
        }
        Ok(())
    }

    /// Rows that `filter` does not rule out. The result is meaningful only for `rows`.
    fn passing_rows(&self, filter: &RangeFilter, sources: &FieldSources, rows: &Bitmap) -> Result<Bitmap> {
        let row_count = self.lines().table.rows as usize;
        let reader = &filter.field.reader;
        let may_pass = |number: f64| !filter.rules_out(number, number);
        let mut passing = rows.to_empty();
        if rows.count() * SPARSE_ONE_IN < row_count {
            let positions: Vec<u32> = rows.iter(0..row_count).map(|row| row as u32).collect();
            for (row, number) in positions.iter().zip(self.read_field(sources, reader, Some(&positions))?) {
                if may_pass(number) {
                    passing.insert(*row as usize);
                }
            }
            return Ok(passing);
        }
        let key = CacheKey::FieldNumbers(filter.field.clone());
        let numbers =
            self.streams.get_or_decode(key, || self.read_field(sources, reader, None).map(Numbers::new))?;
        if numbers.bounds.is_none_or(|(min, max)| !filter.rules_out(min, max)) {
            passing = Bitmap::of_values(&numbers.values, may_pass);
        }
        Ok(passing)
    }

    fn find_sources(&self, field: &NumberField) -> Result<FieldSources> {
        let table = &self.lines().table;
        let literals = &self.lines().literals;
        let alphabets = self.streams.alphabets(table.columns.len())?.unwrap_or_default();
        let fields = FieldProjection::new(field.format.clone(), vec![field.name.clone()]);
        let mut two_formats = TwoFormatProjector::new(self);
        let mut by_template = Vec::with_capacity(table.templates.len());
        for template in 0..table.templates.len() {
            let flat = FlatTemplate::new(table, literals, &alphabets, template);
            let segments = match field.format {
                LineFormat::Json => json::project(&flat, &fields),
                LineFormat::Logfmt => logfmt::project(&flat, &fields),
                LineFormat::JsonAndLogfmt => two_formats.project(&flat, &fields)?,
                LineFormat::Any { computed } => any_format::project(&flat, &fields, computed),
                LineFormat::Pattern(_) | LineFormat::Regexp(_) => None,
            };
            let columns = table.templates.slots(template);
            let source = segments.and_then(|segments| find_source(&flat, &segments, columns, &field.reader));
            by_template.push(source.unwrap_or(Source::Constant(UNKNOWN)));
        }
        let slots = SlotProjection::new(
            table,
            |template, at| matches!(by_template.get(template), Some(Source::Slot { slot, .. }) if *slot == at),
        );
        let mut parsed_texts = vec![0; table.columns.len()];
        for at in (0..by_template.len() as u32).flat_map(|template| slots.projected_columns(template)) {
            let column = table.columns.get(at as usize).ok_or_else(|| corrupt("columns"))?;
            parsed_texts[at as usize] = u64::from(match column.encoding {
                ColumnEncoding::Integer { .. } => 0,
                ColumnEncoding::Dictionary { entry_count, .. } => entry_count,
                _ => column.value_count,
            });
        }
        let heap_bytes = BYTES_PER_ENTRY * (by_template.len() + table.columns.len());
        Ok(FieldSources { by_template, slots, parsed_texts: parsed_texts.iter().sum(), heap_bytes })
    }

    /// Reads the field's number in each of `rows`. A number may be `ABSENT` or `UNKNOWN`.
    fn read_field(
        &self,
        sources: &FieldSources,
        reader: &NumberReader,
        rows: Positions<'_>,
    ) -> Result<Vec<f64>> {
        let template_ids = self.template_ids(&self.lines().table)?;
        let columns = self.read_number_columns(&sources.slots, &template_ids, rows, Some(reader))?;
        let mut columns = Vec::from_iter(columns.iter().map(values_of));
        // A damaged page may lack a value. Such rows are kept, and the damage is reported when they are read.
        let mut next_number = |template: u32| match *sources.by_template.get(template as usize)? {
            Source::Constant(number) => Some(number),
            Source::Slot { column, .. } => columns.get_mut(column as usize)?.next(),
        };
        let row_templates = select(Cow::Borrowed(template_ids.as_slice()), rows);
        Ok(row_templates.iter().map(|template| next_number(*template).unwrap_or(UNKNOWN)).collect())
    }
}

/// Finds the source of the only projected field in a template's `segments`. `columns` has the column of each slot. Returns `None` if the
/// field is repeated, or is neither a single slot nor a constant number.
fn find_source(
    flat: &FlatTemplate,
    segments: &[Segment<'_>],
    columns: &[u32],
    reader: &NumberReader,
) -> Option<Source> {
    let mut values = segments
        .iter()
        .filter(|segment| matches!(segment, Segment::WholeValue { .. } | Segment::OtherValue(..)));
    match (values.next(), values.next()) {
        (None, _) => Some(Source::Constant(ABSENT)),
        (Some(Segment::WholeValue { slot, .. }), None) => {
            Some(Source::Slot { slot: *slot, column: *columns.get(*slot)? })
        }
        (Some(value), None) => (reader.read)(flat.constant_value(value)?).map(Source::Constant),
        _ => None,
    }
}
