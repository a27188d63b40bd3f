//! Builds dictionaries: the distinct values of a column, and for each value its index among them.
//!
//! `info info warn info` becomes the entries `info`, `warn` and the indexes 0 0 1 0.
//!
//! Values are first compared by their [`EndBytes`], which cover the whole value if it has at most 16 bytes. A small cache, indexed by these
//! bytes, serves recently used values. Other values are looked up in a hash table.

use super::compare::is_equal;
use super::trie::RandomState;
use crate::line::layout::span::Span;
use hashbrown::HashTable;
use hashbrown::hash_table::Entry;
use std::hash::{BuildHasher, Hasher};

/// A dictionary and its indexes.
#[derive(Debug)]
pub struct Dictionary {
    /// Distinct values in the order of first use.
    pub entries: Vec<Span>,
    /// The position in `entries` of each value.
    pub indexes: Vec<u32>,
}

/// Number of values after which a column is checked for repetition.
const PROBE_VALUES: usize = 256;
/// With more distinct values among the first [`PROBE_VALUES`], a column is not worth a dictionary.
const PROBE_ENTRIES_MAX: usize = 200;

/// Number of entries in the cache of recently used values.
const CACHE_LEN: usize = 64;

/// Bytes compared at each end of a value.
const END_LEN: usize = 8;

/// First and last bytes of a value. Together with the length they identify a value of up to 16 bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct EndBytes {
    /// The first eight bytes. A shorter value fills the upper bytes.
    first: u64,
    /// The last eight bytes; 0 for a value shorter than that.
    last: u64,
}

#[derive(Clone, Copy, Debug)]
struct CachedValue {
    end_bytes: EndBytes,
    span: Span,
    /// `u32::MAX` in an empty cache entry.
    index: u32,
}

impl Dictionary {
    /// Builds the dictionary of `values`. Returns `None` if there are fewer than about `values_per_entry`
    /// values per entry, or if the first `PROBE_VALUES` values rarely repeat.
    pub fn build(
        text: &[u8],
        values: &[Span],
        values_per_entry: usize,
        hasher: &RandomState,
    ) -> Option<Self> {
        let entries_max = values.len() / values_per_entry + 4;
        let mut entries =
            Entries { text, hasher, by_value: HashTable::new(), spans: Vec::new(), end_bytes: Vec::new() };
        let mut indexes = Vec::with_capacity(values.len());
        let empty = CachedValue { end_bytes: EndBytes::default(), span: Span::default(), index: u32::MAX };
        let mut cache = [empty; CACHE_LEN];
        for (at, span) in values.iter().enumerate() {
            let end_bytes = EndBytes::load(text, *span);
            let cached = &mut cache[end_bytes.cache_index()];
            let is_hit = cached.index < u32::MAX
                && cached.end_bytes == end_bytes
                && is_equal_between_ends(text, cached.span, *span);
            let index = if is_hit {
                cached.index
            } else {
                let index = entries.find_or_add(*span, end_bytes);
                *cached = CachedValue { end_bytes, span: *span, index };
                index
            };
            indexes.push(index);
            let rarely_repeats = at == PROBE_VALUES && entries.spans.len() > PROBE_ENTRIES_MAX;
            if rarely_repeats || entries.spans.len() > entries_max {
                return None;
            }
        }
        Some(Self { entries: entries.spans, indexes })
    }
}

/// Distinct values found so far.
struct Entries<'t> {
    text: &'t [u8],
    hasher: &'t RandomState,
    by_value: HashTable<u32>,
    spans: Vec<Span>,
    end_bytes: Vec<EndBytes>,
}

impl Entries<'_> {
    /// Index of a value, which is added if it is new.
    fn find_or_add(&mut self, span: Span, end_bytes: EndBytes) -> u32 {
        let Self { text, hasher, by_value, spans, end_bytes: known_end_bytes } = self;
        let hash = |end_bytes: EndBytes, span: Span| {
            let mut hasher = hasher.build_hasher();
            hasher.write_u64(end_bytes.first);
            hasher.write_u64(end_bytes.last);
            if span.len as usize > 2 * END_LEN {
                hasher.write(span.bytes_in(text));
            }
            hasher.finish()
        };
        let entry = |index: &u32| {
            let index = *index as usize;
            known_end_bytes.get(index).copied().zip(spans.get(index).copied())
        };
        let is_entry = |index: &u32| {
            entry(index).is_some_and(|(known_end_bytes, known)| {
                known_end_bytes == end_bytes && is_equal_between_ends(text, known, span)
            })
        };
        let entry_hash = |index: &u32| entry(index).map_or(0, |(end_bytes, span)| hash(end_bytes, span));
        match by_value.entry(hash(end_bytes, span), is_entry, entry_hash) {
            Entry::Occupied(entry) => *entry.get(),
            Entry::Vacant(entry) => {
                let index = *entry.insert(spans.len() as u32).get();
                spans.push(span);
                known_end_bytes.push(end_bytes);
                index
            }
        }
    }
}

/// Whether two values are equal, given that their [`EndBytes`] are equal.
#[inline]
fn is_equal_between_ends(text: &[u8], one: Span, two: Span) -> bool {
    one.len == two.len
        && (one.len as usize <= 2 * END_LEN || is_equal(one.bytes_in(text), two.bytes_in(text)))
}

impl EndBytes {
    #[inline]
    fn load(text: &[u8], span: Span) -> Self {
        let load = |at: usize| {
            text.get(at..).and_then(|rest| rest.first_chunk()).map(|bytes| u64::from_le_bytes(*bytes))
        };
        let start = span.start as usize;
        let len = span.len as usize;
        match load(start) {
            Some(first) if len >= END_LEN => {
                Self { first, last: load(start + len - END_LEN).unwrap_or_default() }
            }
            Some(first) => Self { first: left_align(first, len), last: 0 },
            None => {
                let mut bytes = [0; END_LEN];
                bytes.iter_mut().zip(span.bytes_in(text)).for_each(|(to, from)| *to = *from);
                Self { first: left_align(u64::from_le_bytes(bytes), len), last: 0 }
            }
        }
    }

    /// Index into the cache of recently used values.
    #[inline]
    fn cache_index(self) -> usize {
        let mixed = (self.first ^ self.last.rotate_left(29)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        (mixed >> (u64::BITS - CACHE_LEN.ilog2())) as usize
    }
}

/// Shifts the `len` lowest bytes of `word`, at most seven, to its upper end and drops the others.
#[inline]
fn left_align(word: u64, len: usize) -> u64 {
    let half_of_unused_bits = 4 * END_LEN.saturating_sub(len);
    // This takes two shifts, because a single shift by 64 bits is not allowed.
    word << half_of_unused_bits << half_of_unused_bits
}
