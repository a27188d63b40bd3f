//! Finds equal values and texts by their encoded form, without restoring them.
//!
//! Two texts are equal if they have the same template and the same values. Two values of a dictionary are
//! equal if they have the same index, and two numbers if their byte planes agree. Values that a query only
//! tests count as equal if they have the same outcome.
//!
//! Equal elements get the same id in [`ValueIds`]. In function names, to *number* means to assign these ids:
//! `info warn info` gets 0 1 0. `number_texts` first numbers the values of each column, and then combines the
//! ids of each text's values with its template.

use super::classes::{ValueClasses, number_classes};
use super::tester::FieldTester;
use crate::line::layout::span::Span;
use crate::line::layout::table::{Column, ColumnEncoding, Table};
use crate::line::read::{NarrowPlanes, Positions, Reader, SlotProjection, corrupt, select};
use crate::value_ids::ValueIds;
use base::Result;
use std::borrow::Cow;

/// If a text has at most this many values, they are compared one by one. Texts with more are restored and
/// compared.
pub const COMPARED_VALUES_MAX: usize = 8;

/// Length of values that are compared as integers.
const INTEGER_BYTES: usize = 8;

/// The values of a column, with ids assigned so that values with the same id are interchangeable.
enum NumberedValues {
    Ids(ValueIds),
    Classes(ValueClasses),
}

impl NumberedValues {
    fn len(&self) -> usize {
        match self {
            Self::Ids(ids) => ids.len(),
            Self::Classes(classes) => classes.len(),
        }
    }

    fn into_ids(self) -> ValueIds {
        match self {
            Self::Ids(ids) => ids,
            Self::Classes(classes) => classes.into_ids(),
        }
    }
}

impl Reader<'_> {
    /// Assigns ids to the values of `column` at `positions`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    fn number_values(&self, column: &Column, positions: Positions<'_>) -> Result<ValueIds> {
        let count = column.value_count as usize;
        if positions.is_some_and(<[u32]>::is_empty) {
            return Ok(ValueIds::default());
        }
        match &column.encoding {
            ColumnEncoding::Constant(_) => Ok(ValueIds::all_equal(positions.map_or(count, <[u32]>::len))),
            ColumnEncoding::Integer { layout, planes } => {
                let planes = self.streams.get(*planes)?.bytes;
                match layout.narrow_planes(planes, count) {
                    Some(NarrowPlanes { low, high, limit }) => {
                        let key = |at: usize| {
                            let byte = |plane: &[u8]| plane.get(at).map_or(0, |byte| u32::from(*byte));
                            byte(low) | byte(high) << 8
                        };
                        number_keys(count, positions, key, limit)
                    }
                    None => Ok(ValueIds::from_integers(&layout.decode_selected(planes, count, positions))),
                }
            }
            ColumnEncoding::Dictionary { entry_count, coding, indexes, .. } => {
                let stored = self.streams.get(*indexes)?.bytes;
                let entry_count = *entry_count as usize;
                match coding.as_bytes(stored, count) {
                    Some(bytes) => {
                        let key = |at: usize| bytes.get(at).map_or(0, |byte| u32::from(*byte));
                        number_keys(count, positions, key, entry_count)
                    }
                    None => {
                        let indexes =
                            self.select_indexes((*coding, *indexes), count, entry_count, positions)?;
                        Ok(ValueIds::from_keys(indexes.into_iter(), entry_count))
                    }
                }
            }
            ColumnEncoding::Table(table) => self.number_nested_texts(table, positions),
            ColumnEncoding::Hex { .. }
            | ColumnEncoding::Raw { .. }
            | ColumnEncoding::Fixed { .. }
            | ColumnEncoding::Reference(_) => {
                let values = self.read_column(column, positions)?;
                Ok(number_bytes(&values.bytes, &values.spans))
            }
        }
    }

    /// Tests the values at `positions` in a line column, and assigns them ids by their outcome.
    fn number_outcomes(
        &self,
        (column_index, column): (usize, &Column),
        positions: Positions<'_>,
        tester: &FieldTester,
    ) -> Result<NumberedValues> {
        if let Some(classes) = self.classify_values(column, positions, tester)? {
            return Ok(NumberedValues::Classes(classes));
        }
        if let Some(comparisons) = &tester.field.comparisons
            && let Some(classes) = self.compare_values(column_index, positions, comparisons)?
        {
            return Ok(NumberedValues::Classes(classes));
        }
        if self.is_tested_without_numbering(column) {
            let values = self.read_column(column, positions)?;
            let texts = values.spans.iter().map(|span| span.bytes_in(&values.bytes));
            return Ok(NumberedValues::Ids(number_classes(&tester.classify_texts(texts))));
        }
        // Otherwise deduplicate first, so that each distinct value is restored and tested only once.
        let values = self.number_values(column, positions)?;
        let firsts = select_firsts(&values, positions);
        let distinct = self.read_column(column, Some(&firsts))?;
        if distinct.spans.len() != values.firsts.len() {
            return Ok(NumberedValues::Ids(values));
        }
        let texts = distinct.spans.iter().map(|span| span.bytes_in(&distinct.bytes));
        let outcomes = number_classes(&tester.classify_texts(texts));
        // Distinct values are in the order of their first occurrence, so the ids of their outcomes are, too.
        let outcome_of = |id: &u32| outcomes.ids.get(*id as usize).copied().unwrap_or(0);
        Ok(NumberedValues::Ids(ValueIds {
            ids: values.ids.iter().map(outcome_of).collect(),
            firsts: select_firsts(&outcomes, Some(&values.firsts)),
        }))
    }

    /// Whether deduplicating the values of `column` would cost more than testing all of them. Few values repeat in a column that is not a
    /// dictionary, but values with a single variable part, such as `5ms`, are cheap to compare.
    fn is_tested_without_numbering(&self, column: &Column) -> bool {
        match &column.encoding {
            ColumnEncoding::Raw { .. } | ColumnEncoding::Fixed { .. } => true,
            ColumnEncoding::Table(table) => self.all_slots(table).projected_columns(0).count() > 1,
            _ => false,
        }
    }

    /// Assigns ids to the texts of a nested table at `positions`.
    fn number_nested_texts(&self, table: &Table, positions: Positions<'_>) -> Result<ValueIds> {
        let slots = self.all_slots(table);
        let mut templates = 0..table.templates.len() as u32;
        if templates.any(|template| slots.projected_columns(template).count() > COMPARED_VALUES_MAX) {
            let texts = self.read_nested_table(table, positions)?;
            return Ok(number_bytes(&texts.bytes, &texts.spans));
        }
        let template_ids = self.template_ids(table)?;
        self.number_texts(table, &slots, &template_ids, positions, Some, &[])
    }

    /// Assigns ids to the texts of `table` at the positions `rows`, based on their template and the values of the projected `slots`. A text
    /// may have at most [`COMPARED_VALUES_MAX`] projected slots.
    ///
    /// Templates with the same `equivalent` count as one. Texts whose template has no equivalent all get different ids, and none of their
    /// slots may be projected. For each column whose values are read only by one field's tests, `tested` has that field's tester.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn number_texts(
        &self,
        table: &Table,
        slots: &SlotProjection,
        template_ids: &[u32],
        rows: Positions<'_>,
        equivalent: impl Fn(u32) -> Option<u32>,
        tested: &[Option<&FieldTester>],
    ) -> Result<ValueIds> {
        let mut columns = Vec::with_capacity(table.columns.len());
        for (column, positions) in table.columns.iter().zip(slots.value_positions(template_ids, rows)) {
            columns.push(match tested.get(columns.len()) {
                Some(Some(tester)) => {
                    self.number_outcomes((columns.len(), column), positions.as_deref(), tester)?
                }
                _ => NumberedValues::Ids(self.number_values(column, positions.as_deref())?),
            });
        }
        let template_count = table.templates.len() as u32;
        let slot_columns: Vec<Vec<u32>> =
            (0..template_count).map(|template| slots.projected_columns(template).collect()).collect();
        let equivalents: Vec<Option<u32>> = (0..template_count).map(equivalent).collect();
        // Fast path: all templates are equivalent and use no column twice, so the columns line up row by row.
        if let Some(Some(first)) = equivalents.first()
            && let Some(common) = slot_columns.get(*first as usize)
            && equivalents.iter().all(|equivalent| *equivalent == Some(*first))
            && (1..common.len()).all(|at| !common[..at].contains(&common[at]))
        {
            let row_count = rows.map_or(template_ids.len(), |rows| {
                rows.partition_point(|row| (*row as usize) < template_ids.len())
            });
            return combine_columns(row_count, common, columns);
        }
        let columns: Vec<ValueIds> = columns.into_iter().map(NumberedValues::into_ids).collect();
        let template_ids = select(Cow::Borrowed(template_ids), rows);
        if let Some(ids) = number_few_combinations(&template_ids, &slot_columns, &equivalents, &columns)? {
            return Ok(ids);
        }
        // General case: start with one id per template, and refine the ids by the value of one slot at a
        // time.
        let values_by_slot = values_by_slot(&template_ids, &slot_columns, &columns)?;
        let mut next_unique_key = template_count;
        let key = |template: &u32| {
            equivalents.get(*template as usize).copied().flatten().unwrap_or_else(|| {
                next_unique_key += 1;
                next_unique_key - 1
            })
        };
        let keys: Vec<u32> = template_ids.iter().map(key).collect();
        let mut ids = ValueIds::from_keys(keys.into_iter(), next_unique_key as usize);
        let value_limit = columns.iter().map(|column| column.firsts.len()).max().unwrap_or(0) + 1;
        for values in values_by_slot {
            ids = ids.combine(ValueIds::from_keys(values.into_iter(), value_limit));
        }
        Ok(ids)
    }
}

/// Returns the position of the first value with each id. `ids` numbers the values at `positions`.
pub fn select_firsts(ids: &ValueIds, positions: Positions<'_>) -> Vec<u32> {
    let position =
        |first: &u32| positions.map_or(Some(*first), |positions| positions.get(*first as usize).copied());
    ids.firsts.iter().filter_map(position).collect()
}

/// Assigns ids to texts whose templates are all equivalent and use each column only once, so that value `n` of each column belongs to text
/// `n`.
fn combine_columns(row_count: usize, slots: &[u32], columns: Vec<NumberedValues>) -> Result<ValueIds> {
    let mut columns: Vec<Option<NumberedValues>> = columns.into_iter().map(Some).collect();
    let mut combined: Vec<NumberedValues> = Vec::with_capacity(slots.len());
    for column in slots {
        let values = columns.get_mut(*column as usize).and_then(Option::take);
        let values = values.filter(|values| values.len() == row_count).ok_or_else(|| corrupt("columns"))?;
        let is_absorbed = combined.iter_mut().any(|earlier| match (earlier, &values) {
            (NumberedValues::Classes(earlier), NumberedValues::Classes(classes)) => {
                earlier.divide_by(classes)
            }
            _ => false,
        });
        if !is_absorbed {
            combined.push(values);
        }
    }
    let ids = combined.into_iter().map(NumberedValues::into_ids).reduce(ValueIds::combine);
    Ok(ids.unwrap_or_else(|| ValueIds::all_equal(row_count)))
}

/// Assigns ids to texts in one pass, using a key for each possible combination of a template and its values. Returns `None` if there are
/// more combinations than texts.
fn number_few_combinations(
    template_ids: &[u32],
    slot_columns: &[Vec<u32>],
    equivalents: &[Option<u32>],
    columns: &[ValueIds],
) -> Result<Option<ValueIds>> {
    let id_count = |column: &u32| columns.get(*column as usize).map_or(1, |ids| ids.firsts.len().max(1));
    // Each template that is its own equivalent gets a range of keys, one per combination of its values.
    // `first_keys` has the start of each range.
    let mut first_keys = Vec::<Option<u32>>::with_capacity(slot_columns.len());
    let mut end = 0usize;
    for (slots, equivalent) in slot_columns.iter().zip(equivalents) {
        first_keys.push(equivalent.filter(|first| *first as usize == first_keys.len()).map(|_| end as u32));
        if let Some(Some(_)) = first_keys.last() {
            end = end.saturating_add(slots.iter().map(id_count).fold(1, usize::saturating_mul));
        }
    }
    if end > template_ids.len() {
        return Ok(None);
    }
    let first_key = |equivalent: &Option<u32>| *first_keys.get((*equivalent)? as usize)?;
    let templates: Vec<_> = equivalents.iter().map(first_key).zip(slot_columns).collect();
    let mut cursors: Vec<_> =
        columns.iter().map(|column| (column.ids.iter(), column.firsts.len() as u32)).collect();
    let mut keys = Vec::with_capacity(template_ids.len());
    for template in template_ids {
        let Some((Some(first_key), slots)) = templates.get(*template as usize) else {
            // A text whose template has no equivalent gets a key of its own.
            keys.push(end as u32);
            end += 1;
            continue;
        };
        // The ids of the text's values are the digits of a mixed-radix number.
        let mut key = 0u32;
        for column in *slots {
            let next =
                cursors.get_mut(*column as usize).and_then(|(ids, count)| Some((*ids.next()?, *count)));
            let (id, count) = next.ok_or_else(|| corrupt("columns"))?;
            key = key.wrapping_mul(count).wrapping_add(id);
        }
        keys.push(first_key.wrapping_add(key));
    }
    Ok(Some(ValueIds::from_keys(keys.into_iter(), end)))
}

/// Returns one list per slot position, with the 1-based id of that slot's value in each text. A text without that slot has 0.
fn values_by_slot(
    template_ids: &[u32],
    slot_columns: &[Vec<u32>],
    columns: &[ValueIds],
) -> Result<Vec<Vec<u32>>> {
    let slot_count = slot_columns.iter().map(Vec::len).max().unwrap_or(0).min(COMPARED_VALUES_MAX);
    let mut values_by_slot = vec![vec![0; template_ids.len()]; slot_count];
    let mut cursors: Vec<_> = columns.iter().map(|column| column.ids.iter()).collect();
    for (row, template) in template_ids.iter().enumerate() {
        let slots = slot_columns.get(*template as usize).map_or(&[][..], Vec::as_slice);
        for (column, values) in slots.iter().zip(&mut values_by_slot) {
            let number = cursors.get_mut(*column as usize).and_then(Iterator::next);
            let (Some(number), Some(value)) = (number, values.get_mut(row)) else {
                return Err(corrupt("columns"));
            };
            *value = number + 1;
        }
    }
    Ok(values_by_slot)
}

/// Assigns ids to the values at `positions` by `key`, which is below `limit`. The column has `count` values.
fn number_keys(
    count: usize,
    positions: Positions<'_>,
    key: impl Fn(usize) -> u32,
    limit: usize,
) -> Result<ValueIds> {
    match positions {
        None => Ok(ValueIds::from_keys((0..count).map(key), limit)),
        Some(positions) if positions.last().is_some_and(|last| *last as usize >= count) => {
            Err(corrupt("columns"))
        }
        Some(positions) => Ok(ValueIds::from_keys(positions.iter().map(|at| key(*at as usize)), limit)),
    }
}

/// Assigns ids to restored values. If all have exactly eight bytes, they are compared as integers.
fn number_bytes(bytes: &[u8], spans: &[Span]) -> ValueIds {
    if spans.iter().all(|span| span.len as usize == INTEGER_BYTES) {
        let integer = |span: &Span| span.bytes_in(bytes).first_chunk().copied().map_or(0, u64::from_le_bytes);
        return ValueIds::from_integers(&spans.iter().map(integer).collect::<Vec<_>>());
    }
    ValueIds::from_texts(spans.iter().map(|span| Some(span.bytes_in(bytes))))
}
