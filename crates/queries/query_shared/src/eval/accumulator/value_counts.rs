//! Number of occurrences of each value, for quantiles and distinct counts.
//!
//! Milliseconds, sizes and status codes are mostly small integers. A table indexed by the integer counts them in 8
//! bytes each. Other values are stored in a list, in which equal values are merged from time to time.

use crate::eval::window::Windows;
use std::ops::Range;

/// Integers below this limit may be counted in a table.
const TABLE_LEN_MAX: usize = 1 << 16;
/// The table is enlarged only if it would then have at most this many entries for each list entry that moves
/// into it.
const ENTRIES_PER_VALUE_MAX: usize = 8;
/// A list of other values is compacted only when it has at least this many entries.
const COMPACT_LEN_MIN: usize = 1024;

/// Occurrences of each value, in any order.
#[derive(Clone, Debug, Default)]
struct ValueCounts {
    /// `table[n]` is the number of occurrences of the integer `n`.
    table: Vec<u64>,
    /// Other values with their occurrences; a value may have several entries.
    others: Vec<(f64, u64)>,
    /// Length of `others` at which it is compacted again: twice its length after the last compaction.
    compact_len: usize,
}

/// Index of a value in a table; `None` unless it is a small integer.
#[inline]
fn table_index(value: f64) -> Option<usize> {
    let integer = value as u32;
    // Bits are compared, since -0.0 equals 0.0 but must stay -0.0.
    let is_same = f64::from(integer).to_bits() == value.to_bits() && (integer as usize) < TABLE_LEN_MAX;
    is_same.then_some(integer as usize)
}

impl ValueCounts {
    #[inline]
    fn add(&mut self, value: f64, count: u64) {
        match table_index(value).and_then(|index| self.table.get_mut(index)) {
            Some(sum) => *sum += count,
            None => {
                self.others.push((value, count));
                if self.others.len() >= self.compact_len.max(COMPACT_LEN_MIN) {
                    self.compact();
                }
            }
        }
    }

    /// Enlarges the table if enough values move into it, and merges entries of equal values in the list.
    fn compact(&mut self) {
        let indices = || self.others.iter().filter_map(|(value, _)| table_index(*value));
        let len = indices().max().map_or(0, |largest| largest + 1);
        if len > self.table.len() && len <= ENTRIES_PER_VALUE_MAX * indices().count() {
            self.table.resize(len, 0);
            for (value, count) in std::mem::take(&mut self.others) {
                match table_index(value).and_then(|index| self.table.get_mut(index)) {
                    Some(sum) => *sum += count,
                    None => self.others.push((value, count)),
                }
            }
        }
        self.others.sort_unstable_by(|a, b| a.0.total_cmp(&b.0));
        self.others.dedup_by(|next, first| {
            // NaN is never equal to NaN, so each counts as a distinct value.
            let is_same = next.0.to_bits() == first.0.to_bits() && !next.0.is_nan();
            first.1 += if is_same { next.1 } else { 0 };
            is_same
        });
        self.compact_len = 2 * self.others.len();
    }

    fn merge(&mut self, mut other: Self) {
        if self.table.len() < other.table.len() {
            std::mem::swap(&mut self.table, &mut other.table);
        }
        self.table.iter_mut().zip(&other.table).for_each(|(sum, more)| *sum += more);
        other.others.into_iter().for_each(|(value, count)| self.add(value, count));
    }

    fn append_to(&self, out: &mut Vec<(f64, u64)>) {
        let in_table = (0u32..).zip(&self.table).filter(|(_, count)| **count > 0);
        out.extend(in_table.map(|(integer, count)| (f64::from(integer), *count)));
        out.extend_from_slice(&self.others);
    }

    #[inline]
    fn held_bytes(&self) -> usize {
        size_of::<(u64, Self)>()
            + self.table.len() * size_of::<u64>()
            + self.others.len() * size_of::<(f64, u64)>()
    }
}

/// Occurrences of each value, separately for each pane.
#[derive(Clone, Debug, Default)]
pub struct PaneValueCounts {
    /// Ascending by pane.
    panes: Vec<(u64, ValueCounts)>,
    held_bytes: usize,
}

impl PaneValueCounts {
    /// Adds `count` occurrences of a value in `pane`.
    #[inline]
    pub fn add(&mut self, pane: u64, value: f64, count: u64) {
        self.change(pane, |values| values.add(value, count));
    }

    /// Whether there are no occurrences.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.panes.is_empty()
    }

    /// Adds all occurrences of `other`.
    pub fn merge(&mut self, other: Self) {
        for (pane, values) in other.panes {
            self.change(pane, |known| known.merge(values));
        }
    }

    /// Applies `change` to the counts of `pane`, creating the pane if needed, and updates `held_bytes`.
    fn change(&mut self, pane: u64, change: impl FnOnce(&mut ValueCounts)) {
        // Rows mostly arrive in time order, so the pane is mostly the last one or a new one after it.
        let at = match self.panes.last() {
            Some((last, _)) if *last == pane => self.panes.len() - 1,
            Some((last, _)) if *last > pane => self.panes.partition_point(|(known, _)| *known < pane),
            _ => self.panes.len(),
        };
        if self.panes.get(at).is_none_or(|(known, _)| *known != pane) {
            self.panes.insert(at, (pane, ValueCounts::default()));
            self.held_bytes += ValueCounts::default().held_bytes();
        }
        if let Some((_, values)) = self.panes.get_mut(at) {
            let before = values.held_bytes();
            change(values);
            self.held_bytes = self.held_bytes + values.held_bytes() - before;
        }
    }

    /// See [`Windows::slide`].
    pub fn slide(&self, windows: &Windows) -> impl Iterator<Item = (Range<u32>, Range<usize>)> {
        windows.slide(&self.panes)
    }

    /// Pane at `position`.
    pub fn pane(&self, position: usize) -> Option<u64> {
        self.panes.get(position).map(|(pane, _)| *pane)
    }

    /// Replaces `out` by the values of the panes at `positions` with their occurrences. A value may have several
    /// entries.
    pub fn copy_to(&self, positions: Range<usize>, out: &mut Vec<(f64, u64)>) {
        out.clear();
        self.panes.get(positions).unwrap_or(&[]).iter().for_each(|(_, values)| values.append_to(out));
    }

    /// Bytes held, for memory budgets.
    #[inline]
    pub fn held_bytes(&self) -> usize {
        self.held_bytes
    }
}

#[cfg(test)]
mod tests;
