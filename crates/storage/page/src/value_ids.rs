//! Small ids for the values of a column, so that equal values can be found by comparing integers.
//!
//! For example, the values `x, y, x, z` have the ids `[0, 1, 0, 2]` and the first positions `[0, 1, 3]`. Keys
//! from a small range are numbered with a lookup table (`from_table`), and all others with a hash map
//! (`from_fn`).

use hashbrown::HashMap;
use std::hash::Hash;

/// Number of values after which the numbering checks whether values repeat at all.
const SAMPLE_VALUES: usize = 1024;
/// If fewer than one in this many of the first values were repeated, the others are assumed to be different.
const REPEATED_ONE_IN: usize = 16;
/// Longest text that is compared as an integer.
const SHORT_TEXT_BYTES: usize = 7;
/// Ids are looked up in a table if it has at most this many entries per value, plus [`TABLE_ENTRIES_MIN`]. A larger table
/// would cost more than a hash map.
const TABLE_ENTRIES_PER_VALUE: usize = 2;
/// Size up to which a table is always used.
const TABLE_ENTRIES_MIN: usize = 1024;

type IdMap<K> = HashMap<K, u32, foldhash::fast::RandomState>;

/// Assigns an id to each value of a column, numbered in order of first occurrence. Values with the same id are equal. Equal values have the
/// same id, except in columns where nearly all values differ, for which deduplication stops early.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ValueIds {
    /// Id of each value.
    pub ids: Vec<u32>,
    /// Position of the first value with each id. Its length is the number of distinct values.
    pub firsts: Vec<u32>,
}

impl ValueIds {
    /// Ids of `count` equal values.
    pub fn all_equal(count: usize) -> Self {
        Self { ids: vec![0; count], firsts: if count == 0 { Vec::new() } else { vec![0] } }
    }

    /// Ids of `count` different values.
    pub fn all_different(count: usize) -> Self {
        let ids: Vec<u32> = (0..count as u32).collect();
        Self { ids: ids.clone(), firsts: ids }
    }

    /// Assigns ids to values that are equal if their keys are. All keys must be less than `end`. A larger key
    /// may count as `end - 1`.
    pub fn from_keys(keys: impl ExactSizeIterator<Item = u32>, end: usize) -> Self {
        if end > TABLE_ENTRIES_PER_VALUE * keys.len() + TABLE_ENTRIES_MIN {
            return Self::from_hashed(keys);
        }
        Self::from_table(keys.map(|key| key as usize), end)
    }

    pub fn from_integers(values: &[u64]) -> Self {
        let least = values.iter().min().copied().unwrap_or(0);
        let greatest = values.iter().max().copied().unwrap_or(0);
        match usize::try_from(greatest - least) {
            Ok(range) if range < TABLE_ENTRIES_PER_VALUE * values.len() + TABLE_ENTRIES_MIN => {
                Self::from_table(values.iter().map(|value| (value - least) as usize), range + 1)
            }
            _ => Self::from_hashed(values.iter().copied()),
        }
    }

    /// Ids of texts. Missing texts are equal to each other.
    pub fn from_texts<'a>(texts: impl Iterator<Item = Option<&'a [u8]>>) -> Self {
        let (mut short, mut long): (IdMap<u64>, IdMap<&[u8]>) = Default::default();
        Self::from_fn(texts, |text, next| match text {
            None => *short.entry(u64::MAX).or_insert(next),
            Some(text) if text.len() <= SHORT_TEXT_BYTES => {
                *short.entry(text_as_integer(text)).or_insert(next)
            }
            Some(text) => *long.entry(text).or_insert(next),
        })
    }

    /// Ids of pairs of values: one of this column and one of `other`, which has the same length.
    pub fn combine(self, other: Self) -> Self {
        if other.firsts.len() <= 1 || self.is_all_different() {
            return self;
        }
        if self.firsts.len() <= 1 || other.is_all_different() {
            return other;
        }
        let width = other.firsts.len();
        let pairs = self.ids.iter().zip(&other.ids);
        match self.firsts.len().checked_mul(width) {
            Some(end) if end <= TABLE_ENTRIES_PER_VALUE * self.ids.len() + TABLE_ENTRIES_MIN => {
                Self::from_table(pairs.map(|(one, two)| *one as usize * width + *two as usize), end)
            }
            _ => Self::from_hashed(pairs.map(|(one, two)| u64::from(*one) << 32 | u64::from(*two))),
        }
    }

    /// Numbers the values at `positions` afresh. Also returns a table from each new id to the old id.
    pub fn select(&self, positions: &[u32]) -> (Self, Vec<u32>) {
        let ids = positions.iter().map(|position| self.ids.get(*position as usize).copied().unwrap_or(0));
        let ids: Vec<u32> = ids.collect();
        let selected = Self::from_table(ids.iter().map(|id| *id as usize), self.firsts.len());
        let old_ids = selected.firsts.iter().filter_map(|first| ids.get(*first as usize).copied());
        let old_ids = old_ids.collect();
        (selected, old_ids)
    }

    /// Number of values.
    pub fn len(&self) -> usize {
        self.ids.len()
    }

    /// Whether no two values are known to be equal.
    pub fn is_all_different(&self) -> bool {
        self.firsts.len() == self.ids.len()
    }

    fn from_table(keys: impl Iterator<Item = usize>, end: usize) -> Self {
        const UNSEEN: u32 = u32::MAX;
        let end = end.max(1);
        let mut id_of_key = vec![UNSEEN; end];
        let mut firsts = Vec::new();
        let id = |(at, key): (usize, usize)| {
            let Some(id) = id_of_key.get_mut(key.min(end - 1)) else { return 0 };
            if *id == UNSEEN {
                *id = firsts.len() as u32;
                firsts.push(at as u32);
            }
            *id
        };
        let ids = keys.enumerate().map(id).collect();
        Self { ids, firsts }
    }

    fn from_hashed<K: Eq + Hash + Copy>(keys: impl Iterator<Item = K>) -> Self {
        let mut id_of_key: IdMap<K> = IdMap::default();
        Self::from_fn(keys, |key, next| *id_of_key.entry(key).or_insert(next))
    }

    /// Builds the ids with `find_id`, which receives each value and the next unused id.
    fn from_fn<T: PartialEq + Copy>(
        values: impl Iterator<Item = T>,
        mut find_id: impl FnMut(T, u32) -> u32,
    ) -> Self {
        let mut out = Self { ids: Vec::with_capacity(values.size_hint().0), firsts: Vec::new() };
        let mut last = None;
        let mut are_different = false;
        for (at, value) in (0u32..).zip(values) {
            let next = out.firsts.len() as u32;
            let id = match last {
                _ if are_different => next,
                Some((last, id)) if last == value => id,
                _ => find_id(value, next),
            };
            if id == next {
                out.firsts.push(at);
            }
            out.ids.push(id);
            last = Some((value, id));
            if at as usize == SAMPLE_VALUES {
                are_different = out.firsts.len() > SAMPLE_VALUES - SAMPLE_VALUES / REPEATED_ONE_IN;
            }
        }
        out
    }
}

/// A text of at most [`SHORT_TEXT_BYTES`] as an integer: its length in the highest byte, and its bytes.
fn text_as_integer(text: &[u8]) -> u64 {
    let mut bytes = [0; 8];
    if let Some(front) = bytes.get_mut(..text.len()) {
        front.copy_from_slice(text);
    }
    u64::from_le_bytes(bytes) | (text.len() as u64) << 56
}

#[cfg(test)]
mod tests;
