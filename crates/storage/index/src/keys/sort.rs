//! Sorts the entries that a merge has taken from its inputs.
//!
//! Keys are hashes, so they are evenly distributed. A counting sort with more buckets than entries puts each entry close to its final
//! position, at a cost that does not depend on the number of inputs.

/// If a bucket has more entries than this, the final insertion sort could take quadratic time, so a comparison sort is used.
const BUCKET_ENTRIES_MAX: u32 = 16;

/// Sorts entries, and reuses its buffer between calls.
#[derive(Default)]
pub struct EntrySorter {
    /// Position of the next entry of each bucket.
    positions: Vec<u32>,
}

impl EntrySorter {
    /// Appends `entries` to `out` in ascending order.
    pub fn append_sorted(&mut self, entries: &[u64], out: &mut Vec<u64>) {
        let start = out.len();
        out.extend_from_slice(entries);
        let sorted = &mut out[start..];
        if sorted.is_sorted() {
            return;
        }
        let (min, max) =
            entries.iter().fold((u64::MAX, u64::MIN), |(min, max), entry| (min.min(*entry), max.max(*entry)));
        // The shift divides the range from `min` to `max` into at most four buckets per entry.
        let shift = (max - min).ilog2().saturating_sub(entries.len().ilog2() + 1);
        let bucket = |entry: u64| ((entry - min) >> shift) as usize;
        self.positions.clear();
        self.positions.resize(bucket(max) + 1, 0);
        entries.iter().for_each(|entry| self.positions[bucket(*entry)] += 1);
        // Turn the count of each bucket into its start position.
        let mut position = 0;
        let mut fullest = 0u32;
        for count in &mut self.positions {
            fullest = fullest.max(*count);
            position += std::mem::replace(count, position);
        }
        if fullest > BUCKET_ENTRIES_MAX {
            return sorted.sort_unstable();
        }
        for entry in entries {
            let position = &mut self.positions[bucket(*entry)];
            sorted[*position as usize] = *entry;
            *position += 1;
        }
        // An insertion sort orders the few entries within each bucket.
        for from in 1..sorted.len() {
            let entry = sorted[from];
            let mut to = from;
            while to > 0 && sorted[to - 1] > entry {
                sorted[to] = sorted[to - 1];
                to -= 1;
            }
            sorted[to] = entry;
        }
    }
}
