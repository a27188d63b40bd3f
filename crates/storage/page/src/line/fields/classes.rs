//! Divides the values of a tested column into a few classes, without finding its distinct values first.
//!
//! For `status >= 500`, a dictionary is tested once for each entry, and small integers are looked up in the tables of the
//! [`FieldTester`]. Other numbers are compared with the thresholds of the tests. Each value then is one byte, and the bytes of several
//! columns are combined many at a time.

use super::tester::{FieldTester, IRREPLACEABLE};
use crate::line::layout::integers::IntegerLayout;
use crate::line::layout::table::{Column, ColumnEncoding};
use crate::line::read::{NarrowPlanes, Positions, Reader, value_spans};
use crate::value_ids::ValueIds;
use base::Result;
use model::fields::Comparisons;

/// Maximum number of classes, so that a class fits in one byte.
const CLASSES_MAX: usize = 1 << u8::BITS;

/// If a dictionary has at most this many entries, each request parses them for its comparisons. Larger
/// dictionaries are cached as numbers.
pub const COMPARED_ENTRIES_MAX: u32 = 64;

/// Groups the values of a column into classes. Values in the same class are interchangeable for the query.
#[derive(Debug)]
pub struct ValueClasses {
    /// Class of each value, below `count`.
    classes: Vec<u8>,
    /// Number of classes, some of which may have no value.
    count: usize,
}

impl ValueClasses {
    /// Number of values.
    pub fn len(&self) -> usize {
        self.classes.len()
    }

    /// Splits each class by the classes of `other`, which must cover the same number of values. Returns false and changes nothing
    /// if the result would have too many classes.
    pub fn divide_by(&mut self, other: &Self) -> bool {
        let count = self.count * other.count;
        if count > CLASSES_MAX {
            return false;
        }
        // If `other` has 256 classes, the factor wraps to 0. That is harmless, because all classes of `self` are 0 in that case.
        let factor = other.count as u8;
        for (class, other) in self.classes.iter_mut().zip(&other.classes) {
            *class = class.wrapping_mul(factor).wrapping_add(*other);
        }
        self.count = count;
        true
    }

    /// Converts the classes to ids. Only classes that have values get one, in the order of their first
    /// values.
    pub fn into_ids(self) -> ValueIds {
        let first = |class: u8| Some((memchr::memchr(class, &self.classes)? as u32, class));
        let mut firsts: Vec<(u32, u8)> = (0..=u8::MAX).take(self.count).filter_map(first).collect();
        firsts.sort_unstable();
        let mut id_of_class = [0u32; CLASSES_MAX];
        (0..).zip(&firsts).for_each(|(id, (_, class))| id_of_class[usize::from(*class)] = id);
        ValueIds {
            ids: self.classes.iter().map(|class| id_of_class[usize::from(*class)]).collect(),
            firsts: firsts.into_iter().map(|(first, _)| first).collect(),
        }
    }
}

/// Assigns one id per class to the values with these `classes`. Each [`IRREPLACEABLE`] value gets its own id.
pub fn number_classes(classes: &[u8]) -> ValueIds {
    let key = |(at, class): (usize, &u8)| match *class {
        IRREPLACEABLE => (CLASSES_MAX + at) as u32,
        class => u32::from(class),
    };
    ValueIds::from_keys(classes.iter().enumerate().map(key), CLASSES_MAX + classes.len())
}

impl Reader<'_> {
    /// Classifies the values of `column` at `positions`. Returns `None` if the caller must find and test the distinct values instead,
    /// because the column has an unsupported encoding, large numbers, or too many [`IRREPLACEABLE`] values.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub(super) fn classify_values(
        &self,
        column: &Column,
        positions: Positions<'_>,
        tester: &FieldTester,
    ) -> Result<Option<ValueClasses>> {
        let count = column.value_count as usize;
        let selected_count = positions.map_or(count, <[u32]>::len);
        match &column.encoding {
            _ if selected_count == 0 => Ok(None),
            ColumnEncoding::Integer { layout, planes } if layout.fixed_digits == 0 => {
                Ok(classify_integers(layout, self.streams.get(*planes)?.bytes, count, positions, tester))
            }
            ColumnEncoding::Dictionary { entry_count, coding, indexes, lengths, words }
                if *entry_count as usize <= selected_count
                    && (*entry_count <= COMPARED_ENTRIES_MAX || tester.field.comparisons.is_none()) =>
            {
                let words = self.streams.get(*words)?;
                let lengths = self.streams.get(*lengths)?.bytes;
                let entries = value_spans(lengths, &words, *entry_count as usize)?;
                let texts = entries.iter().map(|entry| entry.bytes_in(words.section));
                let ValueIds { ids, firsts } = number_classes(&tester.classify_texts(texts));
                if !(1..=CLASSES_MAX).contains(&firsts.len()) {
                    return Ok(None);
                }
                let class_of = |index: usize| ids.get(index).map_or(0, |id| *id as u8);
                let classes = match coding.as_bytes(self.streams.get(*indexes)?.bytes, count) {
                    Some(bytes) if positions.is_none() => {
                        let classes: [u8; CLASSES_MAX] = std::array::from_fn(class_of);
                        bytes.iter().map(|index| classes[usize::from(*index)]).collect()
                    }
                    _ => {
                        let indexes =
                            self.select_indexes((*coding, *indexes), count, ids.len(), positions)?;
                        indexes.iter().map(|index| class_of(*index as usize)).collect()
                    }
                };
                Ok(Some(ValueClasses { classes, count: firsts.len() }))
            }
            _ => Ok(None),
        }
    }

    /// Classifies the values at `positions` in the line column `column_index` by the thresholds in
    /// `comparisons`. A value's class is the number of thresholds that it reaches, counting only those that
    /// divide the values. Returns `None` unless all values are numbers.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub(super) fn compare_values(
        &self,
        column_index: usize,
        positions: Positions<'_>,
        comparisons: &Comparisons,
    ) -> Result<Option<ValueClasses>> {
        let numbers = self.read_numbers(column_index, positions, Some(&comparisons.reader))?;
        let Some((min, max)) = numbers.bounds else { return Ok(None) };
        let mut result = ValueClasses { classes: vec![0; numbers.values.len()], count: 1 };
        for threshold in
            comparisons.thresholds.iter().filter(|threshold| min < **threshold && **threshold <= max)
        {
            for (class, number) in result.classes.iter_mut().zip(&numbers.values) {
                *class += u8::from(number >= threshold);
            }
            result.count += 1;
        }
        Ok(Some(result))
    }
}

fn classify_integers(
    layout: &IntegerLayout,
    planes: &[u8],
    count: usize,
    positions: Positions<'_>,
    tester: &FieldTester,
) -> Option<ValueClasses> {
    let classes = match positions.is_none().then(|| layout.narrow_planes(planes, count)).flatten() {
        Some(NarrowPlanes { low, high, limit }) => {
            let base = layout.base;
            let number_max = layout.base.checked_add(limit as u64 - 1)?;
            let of_both = move |(low, high): (&u8, &u8)| base + (u64::from(*low) | u64::from(*high) << 8);
            match high {
                [] => tester.classify_numbers(low.iter().map(move |low| base + u64::from(*low)), number_max),
                _ => tester.classify_numbers(low.iter().zip(high).map(of_both), number_max),
            }
        }
        None => {
            let numbers = layout.decode_selected(planes, count, positions);
            // The lengths of the tables are powers of two, so the bitwise OR of all numbers selects the same table as their
            // maximum.
            tester.classify_numbers(
                numbers.iter().copied(),
                numbers.iter().fold(0, |bits, number| bits | number),
            )
        }
    }?;
    // A fold has no early exit, so it is vectorized.
    let class_max = classes.iter().fold(0, |max, class| (*class).max(max));
    (class_max != IRREPLACEABLE).then(|| ValueClasses { classes, count: usize::from(class_max) + 1 })
}

#[cfg(test)]
mod tests;
