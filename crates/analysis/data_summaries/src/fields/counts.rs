//! Counts the values of each field in two selections of rows, and measures how much their distributions
//! differ.
//!
//! For example, if `status` is `500` in 80 % of the first selection and in 10 % of the second, and `200` in
//! all other rows, the field differs by (0.7 + 0.7) / 2 = 0.7.

use crate::Notes;
use hashbrown::HashMap;
use indexmap::IndexMap;
use serde::Serialize;

/// Maximum number of fields that are counted. Further ones are left out.
const FIELDS_MAX: usize = 500;

/// Maximum length of a value in bytes. Longer texts are not useful as field values.
const VALUE_BYTES_MAX: usize = 300;

/// Values with a smaller share of the rows are counted together, because in a sample they differ by chance.
const RARE_SHARE: f64 = 0.03;

/// Number of rows up to which a value is rare in a selection of at least [`SAMPLE_ROWS_MIN`] rows.
const RARE_ROWS: u64 = 2;

/// A selection with at least this many rows counts as a sample. In smaller selections, every row counts.
const SAMPLE_ROWS_MIN: u64 = 10;

/// Minimum number of distinct values for a field to count as holding ids.
const ID_VALUES_MIN: usize = 20;

/// Where a field comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Origin {
    /// Label of the stream.
    Label,
    /// Structured metadata.
    Metadata,
    /// Text of the line.
    Line,
    /// Attribute of the resource.
    Resource,
    /// Attribute of the span.
    Span,
    /// Field that every span has.
    Intrinsic,
}

/// Fields of the rows that were counted so far.
#[derive(Default)]
pub struct FieldCounts {
    rows: [u64; 2],
    fields: IndexMap<(Origin, String), Field>,
    /// Fields that were left out.
    pub notes: Notes,
}

#[derive(Default)]
struct Field {
    parser: Option<&'static str>,
    /// Rows with each value in the first and in the second selection.
    values: HashMap<String, [u64; 2]>,
}

/// A field in the response.
#[derive(Debug, PartialEq, Serialize)]
pub struct FieldValues {
    name: String,
    origin: Origin,
    /// The LogQL stage that extracts this field from the line as a label.
    #[serde(skip_serializing_if = "Option::is_none")]
    parser: Option<&'static str>,
    distinct: usize,
    /// The total variation distance between the two selections (half the sum of the differences between the values' shares). It is 0 for
    /// equal shares and 1 if they have no value in common. Rare values count as one value.
    #[serde(skip_serializing_if = "Option::is_none")]
    differs: Option<f64>,
    /// Each value, with its row count in the first selection and in the second.
    values: Vec<(String, u64, u64)>,
}

impl FieldCounts {
    /// Number of rows of both selections.
    pub fn rows(&self) -> [u64; 2] {
        self.rows
    }

    /// Counts a row of the selection `side`, 0 or 1. Its fields are added next.
    pub fn add_row(&mut self, side: usize) {
        self.rows[side] += 1;
    }

    /// Counts a value of the last row of `side`.
    pub fn add(
        &mut self,
        side: usize,
        origin: Origin,
        name: &str,
        value: &str,
        parser: Option<&'static str>,
    ) {
        if value.len() > VALUE_BYTES_MAX {
            return;
        }
        let key = (origin, name.to_owned());
        if self.fields.len() >= FIELDS_MAX && !self.fields.contains_key(&key) {
            self.notes.add_cut(format!("Only the first {FIELDS_MAX} fields are compared. Narrow the query."));
            return;
        }
        let field = self.fields.entry(key).or_default();
        field.parser = field.parser.or(parser);
        field.values.entry_ref(value).or_insert([0, 0])[side] += 1;
    }

    /// Returns the fields with up to `values_max` values each, leaving out fields that hold ids. The fields
    /// that differ most come first, or the most common ones if the second selection is empty.
    pub fn into_fields(self, values_max: usize) -> Vec<FieldValues> {
        let rows = self.rows;
        let has_second = rows[1] > 0;
        let fields = self.fields.into_iter().filter(|(_, field)| !field.is_id());
        let mut fields: Vec<(f64, FieldValues)> = fields
            .map(|((origin, name), field)| {
                let differs = has_second.then(|| field.difference(rows));
                let share = field.total() as f64 / (rows[0] + rows[1]).max(1) as f64;
                let distinct = field.values.len();
                let values = field.most_frequent(rows, values_max);
                let rank = differs.unwrap_or(share);
                let parser = field.parser;
                (rank, FieldValues { name, origin, parser, distinct, differs, values })
            })
            .collect();
        fields.sort_by(|(a, _), (b, _)| b.total_cmp(a));
        fields.into_iter().map(|(_, field)| field).collect()
    }
}

impl Field {
    /// Number of rows that have the field.
    fn total(&self) -> u64 {
        self.values.values().flatten().sum()
    }

    /// Whether the field looks like an id: it has many distinct values, which on average occur in fewer than
    /// two rows each.
    fn is_id(&self) -> bool {
        self.values.len() >= ID_VALUES_MIN && self.values.len() as u64 * 2 > self.total()
    }

    /// The total variation distance between the selections: half the sum of the differences between the
    /// values' shares. Rows without the field count as one more value, and so do all rare values together.
    fn difference(&self, rows: [u64; 2]) -> f64 {
        let share = |count: u64, side: usize| count as f64 / rows[side].max(1) as f64;
        let mut sum = 0.0;
        let mut rare = [0.0, 0.0];
        let mut with_field = [0.0, 0.0];
        for values in self.values.values() {
            let shares = [share(values[0], 0), share(values[1], 1)];
            with_field = [with_field[0] + shares[0], with_field[1] + shares[1]];
            let is_rare = shares[0].max(shares[1]) < RARE_SHARE
                || rows[0].min(rows[1]) >= SAMPLE_ROWS_MIN && values[0].max(values[1]) <= RARE_ROWS;
            if is_rare {
                rare = [rare[0] + shares[0], rare[1] + shares[1]];
            } else {
                sum += (shares[0] - shares[1]).abs();
            }
        }
        sum += (rare[0] - rare[1]).abs() + (with_field[0] - with_field[1]).abs();
        (sum / 2.0).min(1.0)
    }

    /// The values with the largest shares, largest first.
    fn most_frequent(&self, rows: [u64; 2], values_max: usize) -> Vec<(String, u64, u64)> {
        let share = |[first, second]: [u64; 2]| {
            (first as f64 / rows[0].max(1) as f64).max(second as f64 / rows[1].max(1) as f64)
        };
        let mut values: Vec<_> = self.values.iter().collect();
        values.sort_by(|(a, a_rows), (b, b_rows)| share(**b_rows).total_cmp(&share(**a_rows)).then(a.cmp(b)));
        values.truncate(values_max);
        values.into_iter().map(|(value, [first, second])| (value.clone(), *first, *second)).collect()
    }
}

#[cfg(test)]
mod tests;
