//! Predicates on rows that are pushed down to the store.

mod field_term;
mod record;
mod spelling;

pub use field_term::FieldTerm;
pub use record::{AttributeTest, RecordFilter, is_indexed};

use crate::go_regex::GoRegex;
use crate::matcher::Matcher;
use crate::row::RowRef;
use hashbrown::HashSet;
use std::sync::Arc;

/// A condition on a row. All predicates of a selection must match.
#[derive(Clone, Debug, PartialEq)]
pub enum Predicate {
    /// Condition on the body as text.
    Line(LineFilter),
    /// Condition on a value of structured metadata. A missing value is `""`.
    Metadata(Matcher),
    /// Condition on the text of a log line together with its structured metadata.
    Record(Arc<RecordFilter>),
    /// Prefix of the body. Bodies of spans begin with their trace id.
    Key(BodyKey),
    /// The body starts with one of these keys.
    Keys(KeySet),
    /// The timestamp is one of these times.
    Times(TimeSet),
}

/// Set of body keys. Cheap to clone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeySet(Arc<MarkedKeys>);

/// A set of keys with a bitmap in front of it. Each key sets one bit, its mark, which its last bytes select. Most keys that are
/// tested are not in the set, and the bitmap rules them out without a hash lookup.
#[derive(Debug, PartialEq, Eq)]
struct MarkedKeys {
    keys: HashSet<BodyKey, foldhash::fast::RandomState>,
    /// The bitmap, with one bit for each mark. Its length is a power of two.
    marks: Vec<u64>,
}

/// Bits in the bitmap for each key, so that false positives are rare.
const MARKS_PER_KEY: usize = 64;

/// Maximum number of bits in the bitmap, which must fit into the cache of a processor core.
const MARKS_MAX: usize = 1 << 20;

/// Number of keys that are tested against the bitmap before any of them is looked up in the set.
const MARKED_TOGETHER: usize = 256;

impl MarkedKeys {
    /// Returns the word index and bit index of the key's mark. The last four bytes of the key serve as the
    /// hash, because they are random in trace ids.
    #[inline]
    fn mark(&self, key: &BodyKey) -> (usize, u32) {
        let random = (u128::from_le_bytes(*key) >> 96) as u32;
        ((random >> 6) as usize & (self.marks.len() - 1), random % 64)
    }
}

impl KeySet {
    /// Number of keys.
    pub fn len(&self) -> usize {
        self.0.keys.len()
    }

    /// Whether the set has no keys.
    pub fn is_empty(&self) -> bool {
        self.0.keys.is_empty()
    }

    /// Whether the set contains `key`.
    #[inline]
    pub fn contains(&self, key: &BodyKey) -> bool {
        let (word, bit) = self.0.mark(key);
        self.0.marks[word] >> bit & 1 == 1 && self.0.keys.contains(key)
    }

    /// Positions in `list` of the keys that the set contains, ascending.
    pub fn positions_in(&self, list: &[BodyKey]) -> Vec<u32> {
        // The bitmap test and the hash lookup are separate loops. The first has no branches, so the CPU can
        // overlap the memory loads of many keys.
        let mut positions = Vec::new();
        let mut marked = [0u32; MARKED_TOGETHER];
        for (start, keys) in (0u32..).step_by(MARKED_TOGETHER).zip(list.chunks(MARKED_TOGETHER)) {
            let mut count = 0;
            for (position, key) in (start..).zip(keys) {
                let (word, bit) = self.0.mark(key);
                // Every position is written, but `count` advances only if its bit is set. Otherwise the next
                // position overwrites it.
                marked[count % MARKED_TOGETHER] = position;
                count += (self.0.marks[word] >> bit & 1) as usize;
            }
            positions.extend(marked[..count].iter().filter(|at| self.0.keys.contains(&list[**at as usize])));
        }
        positions
    }

    /// The keys, in any order.
    pub fn iter(&self) -> impl Iterator<Item = &BodyKey> {
        self.0.keys.iter()
    }
}

impl FromIterator<BodyKey> for KeySet {
    fn from_iter<I: IntoIterator<Item = BodyKey>>(keys: I) -> Self {
        let keys: HashSet<BodyKey, _> = keys.into_iter().collect();
        let marks = (keys.len() * MARKS_PER_KEY).next_power_of_two().clamp(64, MARKS_MAX);
        let mut marked = MarkedKeys { keys, marks: vec![0; marks / 64] };
        let positions: Vec<(usize, u32)> = marked.keys.iter().map(|key| marked.mark(key)).collect();
        for (word, bit) in positions {
            marked.marks[word] |= 1 << bit;
        }
        Self(Arc::new(marked))
    }
}

/// Set of times in Unix nanoseconds. Cheap to clone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TimeSet(Arc<[i64]>);

impl TimeSet {
    /// Set of `ts_ns`, which may be in any order and contain duplicates.
    pub fn new(mut ts_ns: Vec<i64>) -> Self {
        ts_ns.sort_unstable();
        ts_ns.dedup();
        Self(ts_ns.into())
    }

    /// The times, ascending.
    pub fn times_ns(&self) -> &[i64] {
        &self.0
    }

    /// Whether the set has no times.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether the set contains `ts_ns`.
    pub fn contains(&self, ts_ns: i64) -> bool {
        self.0.binary_search(&ts_ns).is_ok()
    }

    /// Whether the set contains a time from `first_ns` to `last_ns`, both included.
    pub fn overlaps(&self, first_ns: i64, last_ns: i64) -> bool {
        self.0.get(self.0.partition_point(|ts_ns| *ts_ns < first_ns)).is_some_and(|ts_ns| *ts_ns <= last_ns)
    }
}

/// First bytes of a body, by which rows are looked up.
pub type BodyKey = crate::span::TraceId;

impl Predicate {
    /// Whether the predicate is a [`Matcher::hint`], whose test is specific to one query.
    pub fn is_hint(&self) -> bool {
        matches!(self, Self::Metadata(matcher) if matcher.is_hint())
    }

    /// Whether `row` matches.
    pub fn matches(&self, row: &RowRef<'_>) -> bool {
        match self {
            Self::Line(filter) => filter.matches(row.body),
            Self::Metadata(matcher) => matcher.matches_labels(row.metadata),
            Self::Record(filter) => filter.matches(row),
            Self::Key(key) => row.body.starts_with(key),
            Self::Keys(keys) => row.body.first_chunk().is_some_and(|key| keys.contains(key)),
            Self::Times(times) => times.contains(row.ts_ns),
        }
    }
}

/// Line filter such as `|= "a" or "b"` (any needle) or `!= "a" or "b"` (no needle).
#[derive(Clone, Debug, PartialEq)]
pub struct LineFilter {
    /// If true, lines that contain a needle are dropped. If false, lines that contain no needle are dropped.
    pub negated: bool,
    /// Searched texts and expressions; never empty.
    pub any: Vec<Needle>,
}

impl LineFilter {
    /// Whether a line with this text passes the filter.
    pub fn matches(&self, text: &[u8]) -> bool {
        self.any.iter().any(|needle| needle.is_match(text)) != self.negated
    }
}

/// Text or expression that a line filter searches.
#[derive(Clone, Debug, PartialEq)]
pub enum Needle {
    /// Literal bytes.
    Text(SearchText),
    /// Regular expression, not anchored.
    Regex(Arc<GoRegex>),
}

impl Needle {
    /// Needle of literal `bytes`.
    pub fn text(bytes: &[u8]) -> Self {
        Self::Text(SearchText { finder: Arc::new(memchr::memmem::Finder::new(bytes).into_owned()) })
    }

    /// Whether `text` contains the needle.
    pub fn is_match(&self, text: &[u8]) -> bool {
        match self {
            Self::Text(needle) => needle.finder.find(text).is_some(),
            Self::Regex(regex) => regex.is_match(text),
        }
    }
}

/// Literal bytes with their searcher, which is built once.
#[derive(Clone, Debug)]
pub struct SearchText {
    finder: Arc<memchr::memmem::Finder<'static>>,
}

impl SearchText {
    /// The literal bytes.
    pub fn bytes(&self) -> &[u8] {
        self.finder.needle()
    }

    /// The searcher.
    pub fn finder(&self) -> &memchr::memmem::Finder<'static> {
        &self.finder
    }
}

impl PartialEq for SearchText {
    fn eq(&self, other: &Self) -> bool {
        self.bytes() == other.bytes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn positions_are_those_of_the_keys_in_the_set() {
        // Keys with the same remainder by 500 have the same mark.
        let key = |number: u128| (((number % 500) * 7919) << 96 | number).to_le_bytes();
        for (length, every) in [(0, 1), (255, 1), (256, 1), (257, 1), (2000, 3), (2000, 700)] {
            let list: Vec<BodyKey> = (0..length).map(key).collect();
            let set: KeySet = list.iter().copied().step_by(every).collect();
            assert_eq!(set.positions_in(&list), (0..length as u32).step_by(every).collect::<Vec<_>>());
        }
    }
}
