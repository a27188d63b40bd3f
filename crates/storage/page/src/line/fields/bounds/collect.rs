//! Finds the numeric fields in the lines of a page while it is encoded, and the minimum and maximum of each.
//! For example, `took=5ms` and `took=31ms` give the field `took` the range 5 to 31 for the unit `ms`.
//!
//! Each template is parsed once, and each column that holds a field is read up to its first non-numeric value. A rare line whose fields
//! cannot be determined from its template is parsed individually.

use super::{BYTES_MAX, JSON, JSON_AND_LOGFMT, LOGFMT, NumericField, UnitRange};
use crate::line::fields::flat_template::{FlatTemplate, Segment};
use crate::line::fields::{json, logfmt};
use crate::line::layout::alphabet::Alphabet;
use crate::line::layout::span::Span;
use crate::line::layout::table::Table;
use hashbrown::HashMap;
use std::cell::OnceCell;

/// Maximum number of distinct units per field, such as `ns`, `µs`, `ms` and `s`.
const UNITS_MAX: usize = 4;
/// Maximum length of a unit in bytes.
const UNIT_BYTES_MAX: usize = 3;
/// Maximum number of digits in a number with a unit. Within this limit, both the digits and the power of ten are exact as floats.
const EXACT_DIGITS_MAX: usize = 15;
/// Maximum number of digits in a number without a unit.
const DIGITS_MAX: usize = 32;
/// Maximum number of lines per page that are parsed individually.
const PARSED_LINES_MAX: usize = 128;
/// Maximum number of distinct field names in a page. More names indicate that the keys contain data.
const NAMES_MAX: usize = 1024;

/// The outermost table of a page, with the texts that it was made from.
pub struct TableValues<'t> {
    /// Bytes that `lines` and `columns` refer to.
    pub text: &'t [u8],
    pub lines: &'t [Span],
    pub table: &'t Table,
    pub literals: &'t [u8],
    pub alphabets: &'t [Alphabet],
    /// Template of each line.
    pub template_ids: &'t [u32],
    /// Values of the columns, without the last one if that holds the values of rare slots.
    pub columns: &'t [Vec<Span>],
}

/// The range of values for each unit, or `None` if any value is not a number.
type Ranges = Option<Vec<UnitRange>>;

/// Calls its second argument with each field of a template. Returns false if the template does not prove which fields its lines have.
type Parser = fn(&FlatTemplate, &mut dyn FnMut(&str, Segment<'_>)) -> bool;

impl TableValues<'_> {
    /// Returns the fields that are numeric in every line that has them. A format is tried only if some line starts like that format.
    pub fn numeric_fields(&self) -> Vec<NumericField> {
        let templates = &self.table.templates;
        let starts = || {
            let first = (0..templates.len()).filter_map(|template| templates.literals(template).first());
            first.map(|literal| literal.bytes_in(self.literals))
        };
        let mut fields = Vec::new();
        if starts().any(|start| start.starts_with(b"{"))
            && let Some(found) = self.parse(json::visit_fields)
        {
            let has_pairs = memchr::memchr(b'=', self.text).is_some();
            fields.extend(found.numeric(if has_pairs { JSON } else { JSON | JSON_AND_LOGFMT }));
        }
        let is_pair = |start: &[u8]| start.iter().find(|byte| b"= \"".contains(byte)) == Some(&b'=');
        if starts().any(is_pair)
            && let Some(found) = self.parse(logfmt::visit_fields)
        {
            let may_have_json = found.may_have_json;
            fields.extend(found.numeric(if may_have_json { LOGFMT } else { LOGFMT | JSON_AND_LOGFMT }));
        }
        fields
    }

    /// Returns the fields that `parser` finds in all lines, or `None` if the fields of some line are unknown or too costly to determine.
    fn parse(&self, parser: Parser) -> Option<Fields> {
        let templates = &self.table.templates;
        let mut line_counts = vec![0; templates.len()];
        for template in self.template_ids {
            *line_counts.get_mut(*template as usize)? += 1;
        }
        let column_ranges: Vec<OnceCell<Ranges>> = vec![OnceCell::new(); self.columns.len()];
        let mut fields = Fields::default();
        let mut is_parsed = Vec::new();
        let mut left_lines = 0;
        for (template, line_count) in line_counts.into_iter().enumerate() {
            let slots = templates.slots(template);
            let ranges_of_slot = |slot: usize| {
                let column = *slots.get(slot)? as usize;
                let values = self.columns.get(column)?.iter().map(|value| value.bytes_in(self.text));
                column_ranges.get(column)?.get_or_init(|| ranges_of(values)).as_deref()
            };
            // The column of rare slots mixes the values of unrelated fields.
            let has_rare_slot = slots.iter().any(|column| *column as usize >= self.columns.len());
            let flat = FlatTemplate::new(self.table, self.literals, self.alphabets, template);
            let is_proved = !has_rare_slot && fields.add(parser, &flat, ranges_of_slot);
            is_parsed.push(is_proved);
            left_lines += if is_proved { 0 } else { line_count };
            if left_lines > PARSED_LINES_MAX {
                return None;
            }
        }
        // Parse the lines of the unproved templates one by one.
        let lines = self.lines.iter().zip(self.template_ids);
        let left = lines.filter(|(_, template)| is_parsed.get(**template as usize) != Some(&true));
        for (line, _) in left.take(left_lines) {
            if !fields.add(parser, &FlatTemplate::of_line(line.bytes_in(self.text)), |_| None) {
                return None;
            }
        }
        Some(fields)
    }
}

/// The fields of the templates and lines that were parsed.
#[derive(Default)]
struct Fields {
    by_name: HashMap<String, Field>,
    /// Number of templates and lines parsed so far.
    parsed: usize,
    /// Whether any parsed template or line may be JSON.
    may_have_json: bool,
}

struct Field {
    /// Position of this field in the order of first occurrence.
    position: usize,
    /// Number of the last template or line that had the field.
    last_parsed: usize,
    ranges: Ranges,
}

impl Fields {
    /// Adds the fields of `flat`. Returns false if `parser` cannot determine all fields. The fields that it did find are harmless, because
    /// they only widen the ranges.
    fn add<'r>(
        &mut self,
        parser: Parser,
        flat: &FlatTemplate,
        ranges_of_slot: impl Fn(usize) -> Option<&'r [UnitRange]>,
    ) -> bool {
        self.parsed += 1;
        self.may_have_json |= !json::is_other_format(flat.cursor());
        let is_proved = parser(flat, &mut |name, value| {
            let position = self.by_name.len();
            // Each name repeats the keys around its field, so the names of a line can be thousands of times longer than the line.
            let fits_into_bounds = name.len() <= BYTES_MAX;
            if !fits_into_bounds || position > NAMES_MAX {
                return;
            }
            let new = || Field { position, last_parsed: 0, ranges: Some(Vec::new()) };
            let field = self.by_name.entry_ref(name).or_insert_with(new);
            // A field that occurs twice in one template or line gets no ranges, like one that is not numeric.
            let is_repeated = std::mem::replace(&mut field.last_parsed, self.parsed) == self.parsed;
            field.ranges = field.ranges.take().filter(|_| !is_repeated).and_then(|mut ranges| {
                if let Segment::WholeValue { slot, .. } = value {
                    for UnitRange { unit, min, max } in ranges_of_slot(slot)? {
                        widen(&mut ranges, unit, *min, *max)?;
                    }
                } else {
                    let (number, unit) = split_unit(flat.constant_value(&value)?)?;
                    widen(&mut ranges, unit, number, number)?;
                }
                Some(ranges)
            });
        });
        is_proved && self.by_name.len() <= NAMES_MAX
    }

    /// Returns the fields whose values are all numbers, in the order of their first occurrence.
    fn numeric(self, formats: u8) -> impl Iterator<Item = NumericField> {
        let mut fields = Vec::from_iter(self.by_name);
        fields.sort_unstable_by_key(|(_, field)| field.position);
        let numeric =
            move |(name, field): (String, Field)| Some(NumericField { formats, name, ranges: field.ranges? });
        fields.into_iter().filter_map(numeric)
    }
}

fn ranges_of<'v>(values: impl Iterator<Item = &'v [u8]>) -> Ranges {
    let mut ranges = Vec::new();
    for value in values {
        let (number, unit) = split_unit(value)?;
        widen(&mut ranges, unit, number, number)?;
    }
    Some(ranges)
}

/// Widens the range of `unit`. `None` if there are too many units.
#[inline]
fn widen(ranges: &mut Vec<UnitRange>, unit: &[u8], min: f64, max: f64) -> Option<()> {
    match ranges.iter_mut().find(|range| range.unit.iter().eq(unit)) {
        Some(range) => (range.min, range.max) = (range.min.min(min), range.max.max(max)),
        None => ranges.push(UnitRange { unit: unit.to_vec(), min, max }),
    }
    (ranges.len() <= UNITS_MAX).then_some(())
}

/// The number and the unit of a value such as `12` or `1.5ms`. `None` for every other notation.
#[inline]
fn split_unit(value: &[u8]) -> Option<(f64, &[u8])> {
    let mut digits = 0u64;
    let mut point = None;
    let mut len = 0;
    for byte in value {
        match byte {
            b'0'..=b'9' => digits = digits.wrapping_mul(10).wrapping_add(u64::from(byte - b'0')),
            b'.' if point.is_none() && len > 0 => point = Some(len),
            _ => break,
        }
        len += 1;
    }
    let (number, unit) = value.split_at(len);
    let is_unit = unit.len() <= UNIT_BYTES_MAX && unit.iter().all(u8::is_ascii_alphabetic);
    if !number.last()?.is_ascii_digit() || !(is_unit || unit == "µs".as_bytes()) {
        return None;
    }
    let number = match (len - usize::from(point.is_some()), point) {
        (..=EXACT_DIGITS_MAX, None) => digits as f64,
        (..=EXACT_DIGITS_MAX, Some(point)) => digits as f64 / 10u64.pow((len - point - 1) as u32) as f64,
        (..=DIGITS_MAX, _) if unit.is_empty() => std::str::from_utf8(number).ok()?.parse().ok()?,
        _ => return None,
    };
    Some((number, unit))
}
