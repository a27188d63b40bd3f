//! The minimum and maximum of each numeric field in a page. They let a filter such as `| json | status >= 500` skip the page without
//! fetching it.
//!
//! Only the query determines whether `250ms` is a duration. So a field has one pair of bounds per unit suffix, and the query's number
//! reader converts the bounds as it converts values. This is exact because readers preserve the order of numbers with the same unit.
//!
//! A span page has a single record, which holds the bounds of the span durations.

mod collect;

pub use collect::TableValues;

use super::range_filter::RangeFilter;
use model::fields::{LineFormat, NumberReader};
use model::varint;
use std::ops::RangeInclusive;

/// Maximum size of a page's bounds, which every query that opens the block must read. Fields that do not fit are omitted.
const BYTES_MAX: usize = 512;

/// Flags for the line formats to which a record applies.
const JSON: u8 = 1;
const LOGFMT: u8 = 2;
const JSON_AND_LOGFMT: u8 = 4;

/// Name of the record for span durations. This record has no format flags.
const SPAN_DURATION: &[u8] = b"duration";

/// Stored bounds of the fields of a page (`docs/internals/format/page.md`, "Bounds"). Nothing is known of a field without a record.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FieldBounds(Box<[u8]>);

/// A field that has only numbers in the lines of a page.
#[derive(Debug)]
pub struct NumericField {
    formats: u8,
    name: String,
    ranges: Vec<UnitRange>,
}

/// The minimum and maximum of the numbers that have the same unit suffix.
#[derive(Clone, Debug)]
struct UnitRange {
    unit: Vec<u8>,
    min: f64,
    max: f64,
}

/// The stored form of a [`UnitRange`] of a field.
struct Record<'b> {
    formats: u8,
    name: &'b [u8],
    unit: &'b [u8],
    min: f32,
    max: f32,
}

impl FieldBounds {
    /// Builds the bounds of `fields`. A field is omitted if the page has metadata with the same name, because a query would test the
    /// metadata instead.
    pub fn new(fields: &[NumericField], is_metadata: impl Fn(&[u8]) -> bool) -> Self {
        let mut bytes = Vec::new();
        for NumericField { formats, name, ranges } in fields {
            let start = bytes.len();
            for UnitRange { unit, min, max } in ranges {
                // The bounds are rounded outwards to `f32`, so that they still contain all values.
                let min = -rounded_up(-*min);
                let max = rounded_up(*max);
                Record { formats: *formats, name: name.as_bytes(), unit, min, max }.put(&mut bytes);
            }
            if bytes.len() > BYTES_MAX || is_metadata(name.as_bytes()) {
                bytes.truncate(start);
            }
        }
        Self(bytes.into())
    }

    /// Bounds of a page of spans.
    pub fn of_durations(durations_ns: &[i64]) -> Self {
        let mut bytes = Vec::new();
        if let (Some(min), Some(max)) = (durations_ns.iter().min(), durations_ns.iter().max()) {
            let min = (*min as f32).next_down();
            let max = (*max as f32).next_up();
            Record { formats: 0, name: SPAN_DURATION, unit: b"ns", min, max }.put(&mut bytes);
        }
        Self(bytes.into())
    }

    /// Returns an upper bound for the durations of the page's spans.
    pub fn duration_max_ns(&self) -> Option<i64> {
        let record = Record::take(&mut self.bytes())?;
        (record.formats == 0 && record.name == SPAN_DURATION && !record.max.is_nan())
            .then_some(record.max as i64)
    }

    /// Bounds with this stored form. Malformed ones rule out nothing.
    pub fn from_bytes(bytes: &[u8]) -> Self {
        Self(bytes.into())
    }

    /// Stored form; empty if no field has bounds.
    pub fn bytes(&self) -> &[u8] {
        &self.0
    }

    /// Whether `filter` rules out every line of the page.
    pub fn rule_out(&self, filter: &RangeFilter) -> bool {
        let format = match filter.field.format {
            LineFormat::Json => JSON,
            LineFormat::Logfmt => LOGFMT,
            LineFormat::JsonAndLogfmt => JSON_AND_LOGFMT,
            LineFormat::Any { .. } | LineFormat::Pattern(_) | LineFormat::Regexp(_) => return false,
        };
        let mut input = self.bytes();
        let mut has_record = false;
        while !input.is_empty() {
            let Some(record) = Record::take(&mut input) else { return false };
            if record.formats & format != 0 && record.name == filter.field.name.as_bytes() {
                let numbers = record.read(&filter.field.reader);
                if !numbers.is_some_and(|numbers| filter.rules_out(*numbers.start(), *numbers.end())) {
                    return false;
                }
                has_record = true;
            }
        }
        has_record
    }
}

impl<'b> Record<'b> {
    fn put(&self, out: &mut Vec<u8>) {
        out.push(self.formats);
        varint::put_bytes(out, self.name);
        varint::put_bytes(out, self.unit);
        out.extend_from_slice(&self.min.to_le_bytes());
        out.extend_from_slice(&self.max.to_le_bytes());
    }

    fn take(input: &mut &'b [u8]) -> Option<Self> {
        let formats = *input.split_off_first()?;
        let name = varint::take_bytes(input)?;
        let unit = varint::take_bytes(input)?;
        let mut float = || input.split_off(..size_of::<f32>())?.try_into().ok().map(f32::from_le_bytes);
        Some(Self { formats, name, unit, min: float()?, max: float()? })
    }

    /// Converts the bounds with `reader`. Returns `None` if the reader may not accept one of the values as a number.
    fn read(&self, reader: &NumberReader) -> Option<RangeInclusive<f64>> {
        let min = f64::from(self.min);
        let max = f64::from(self.max);
        // A reader may round `1.5h` and `1.50h` differently, but it converts whole numbers exactly.
        let (min, max) = if self.unit.is_empty() { (min, max) } else { (min.floor(), max.ceil()) };
        let read = |number: f64| (reader.read)(&[number.to_string().as_bytes(), self.unit].concat());
        Some(read(min)?..=read(max)?)
    }
}

/// The least `f32` that is not below `number`.
fn rounded_up(number: f64) -> f32 {
    let nearest = number as f32;
    if f64::from(nearest) < number { nearest.next_up() } else { nearest }
}

#[cfg(test)]
mod tests;
