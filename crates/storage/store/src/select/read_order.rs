//! Read order of a selection. Timestamps are mapped to keys, and rows with larger keys are read first. So the
//! same code reads in both directions.

use model::{Direction, TimeRange};

/// Maps timestamps to keys for one read direction.
#[derive(Clone, Copy, Debug)]
pub struct ReadOrder(pub Direction);

/// Range of keys, both ends included.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyRange {
    /// Key that is read first, the larger one.
    pub near: i64,
    /// Key that is read last, the smaller one.
    pub far: i64,
}

impl ReadOrder {
    /// Key of a timestamp. Applied to a key, it returns the timestamp again.
    pub fn key(self, ns: i64) -> i64 {
        match self.0 {
            Direction::Backward => ns,
            // Reverses the order and, unlike negation, cannot overflow.
            Direction::Forward => !ns,
        }
    }

    /// Keys of the timestamps from `min_ns` to `max_ns`, both included.
    pub fn key_range(self, min_ns: i64, max_ns: i64) -> KeyRange {
        let a = self.key(min_ns);
        let b = self.key(max_ns);
        KeyRange { near: a.max(b), far: a.min(b) }
    }

    /// Keys of `range`, or `None` if the range is empty.
    pub fn keys_in(self, range: TimeRange) -> Option<KeyRange> {
        let max_ns = range.end_ns.checked_sub(1)?;
        (range.start_ns <= max_ns).then(|| self.key_range(range.start_ns, max_ns))
    }

    /// Times of `keys`, which must lie within the keys of a time range.
    pub fn times_of(self, keys: KeyRange) -> TimeRange {
        let a = self.key(keys.near);
        let b = self.key(keys.far);
        TimeRange::new(a.min(b), a.max(b).saturating_add(1))
    }

    /// The [`model::Run::bound_ns`] that the last run gets when `range` is selected.
    pub fn end_ns(self, range: TimeRange) -> i64 {
        match self.0 {
            Direction::Backward => range.start_ns,
            Direction::Forward => range.end_ns,
        }
    }
}

impl KeyRange {
    /// Whether both ranges have a key in common.
    pub fn overlaps(&self, other: &Self) -> bool {
        self.far <= other.near && other.far <= self.near
    }

    /// Smallest range that contains both.
    #[must_use]
    pub fn union(self, other: Self) -> Self {
        Self { near: self.near.max(other.near), far: self.far.min(other.far) }
    }

    /// Keys that both ranges have in common, if any.
    pub fn intersection(self, other: Self) -> Option<Self> {
        let shared = Self { near: self.near.min(other.near), far: self.far.max(other.far) };
        (shared.far <= shared.near).then_some(shared)
    }
}
