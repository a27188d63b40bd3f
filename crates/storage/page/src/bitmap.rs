//! Bitmaps of rows.

use std::ops::Range;

/// Up to this many wanted numbers are compared directly with each row's number. For so few, a vectorized comparison is faster than a lookup
/// table.
const COMPARED_NUMBERS_MAX: usize = 8;

/// Set of rows or values, one bit each.
#[derive(Clone, Debug)]
pub struct Bitmap {
    words: Vec<u64>,
}

impl Bitmap {
    /// Empty set for `rows` rows.
    pub fn new(rows: usize) -> Self {
        Self { words: vec![0; rows.div_ceil(64)] }
    }

    /// Set of the rows below `rows` for which `contains` returns true.
    pub fn from_fn(rows: usize, mut contains: impl FnMut(usize) -> bool) -> Self {
        let word = |at: usize| {
            let rows = at * 64..rows.min(at * 64 + 64);
            rows.fold(0, |word, row| word | u64::from(contains(row)) << (row % 64))
        };
        Self { words: (0..rows.div_ceil(64)).map(word).collect() }
    }

    /// Returns the set of positions in `values` for which `is_wanted` is true. It is fastest when few values
    /// are wanted.
    pub fn of_values<T: Copy>(values: &[T], is_wanted: impl Fn(T) -> bool) -> Self {
        let word = |chunk: &[T]| {
            // A fold has no early exit, so the compiler can vectorize it.
            if !chunk.iter().fold(false, |is_found, value| is_found | is_wanted(*value)) {
                return 0;
            }
            chunk.iter().rev().fold(0, |word, value| word << 1 | u64::from(is_wanted(*value)))
        };
        Self { words: values.chunks(64).map(word).collect() }
    }

    /// Returns the set of rows whose entry in `numbers` is one of `wanted`. All numbers must be below `end`.
    pub fn of_numbers(numbers: &[u32], wanted: &[u32], end: usize) -> Self {
        if wanted.len() > COMPARED_NUMBERS_MAX {
            let mut is_wanted = vec![0u8; end];
            wanted.iter().for_each(|number| is_wanted[*number as usize] = 1);
            let bit = |number: &u32| is_wanted.get(*number as usize).copied().unwrap_or(0);
            let word = |chunk: &[u32]| {
                chunk.iter().enumerate().fold(0, |word, (at, number)| word | u64::from(bit(number)) << at)
            };
            return Self { words: numbers.chunks(64).map(word).collect() };
        }
        let mut rows = Self::new(numbers.len());
        for (chunk, word) in numbers.chunks(64).zip(&mut rows.words) {
            for wanted in wanted {
                // A fold has no early exit, so the compiler can vectorize it.
                if chunk.iter().fold(false, |is_found, number| is_found | (number == wanted)) {
                    let bits = chunk.iter().enumerate();
                    *word |= bits.fold(0, |word, (at, number)| word | u64::from(number == wanted) << at);
                }
            }
        }
        rows
    }

    /// Empty set for the same number of rows.
    pub fn to_empty(&self) -> Self {
        Self { words: vec![0; self.words.len()] }
    }

    /// Adds `row`. Rows beyond the end are ignored.
    pub fn insert(&mut self, row: usize) {
        if let Some(word) = self.words.get_mut(row / 64) {
            *word |= 1 << (row % 64);
        }
    }

    /// Adds all `rows`. Rows beyond the end are ignored.
    pub fn insert_range(&mut self, rows: Range<usize>) {
        for at in rows.start / 64..rows.end.div_ceil(64).min(self.words.len()) {
            let low = rows.start.saturating_sub(at * 64);
            let high = (rows.end - at * 64).min(64);
            self.words[at] |= (u64::MAX << low) & (u64::MAX >> (64 - high));
        }
    }

    /// Whether the set contains `row`.
    pub fn contains(&self, row: usize) -> bool {
        self.words.get(row / 64).is_some_and(|word| word & (1 << (row % 64)) != 0)
    }

    /// Whether the set is empty.
    pub fn is_empty(&self) -> bool {
        self.words.iter().all(|word| *word == 0)
    }

    /// Number of rows in the set.
    pub fn count(&self) -> usize {
        self.words.iter().map(|word| word.count_ones() as usize).sum()
    }

    /// Adds the rows of `other`.
    pub fn union_with(&mut self, other: &Self) {
        for (word, theirs) in self.words.iter_mut().zip(&other.words) {
            *word |= theirs;
        }
    }

    /// Removes the rows that are not in `other`.
    pub fn intersect_with(&mut self, other: &Self) {
        for (word, theirs) in self.words.iter_mut().zip(&other.words) {
            *word &= theirs;
        }
    }

    /// Removes the rows of `other`.
    pub fn subtract(&mut self, other: &Self) {
        for (word, theirs) in self.words.iter_mut().zip(&other.words) {
            *word &= !theirs;
        }
    }

    /// Rows of the set that lie in `rows`, ascending.
    pub fn iter(&self, rows: Range<usize>) -> impl Iterator<Item = usize> + '_ {
        let last = rows.end.div_ceil(64).min(self.words.len());
        (rows.start / 64..last)
            .flat_map(move |at| {
                let mut word = self.words[at];
                std::iter::from_fn(move || {
                    let bit = word.trailing_zeros() as usize;
                    (bit < 64).then(|| {
                        word &= word - 1;
                        at * 64 + bit
                    })
                })
            })
            .filter(move |row| rows.contains(row))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_are_found_by_their_numbers() {
        const END: usize = 50;
        let numbers: Vec<u32> = (0..1000u32).map(|row| row * row % 47).collect();
        for count in [0, 1, 3, COMPARED_NUMBERS_MAX, COMPARED_NUMBERS_MAX + 1, 30] {
            let wanted: Vec<u32> = (0..count as u32).map(|at| at * 5 % END as u32).collect();
            let rows: Vec<usize> =
                Bitmap::of_numbers(&numbers, &wanted, END).iter(0..numbers.len()).collect();
            let expected = numbers.iter().enumerate().filter(|(_, number)| wanted.contains(number));
            assert_eq!(rows, expected.map(|(row, _)| row).collect::<Vec<_>>(), "{wanted:?}");
        }
    }
}
