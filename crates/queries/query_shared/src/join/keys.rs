//! The values that a join compares with.

use super::trace_id;
use base::{ByteBudget, Error, Lease, Result};
use hashbrown::hash_table::Entry;
use hashbrown::{HashSet, HashTable};
use model::filter::KeySet;
use model::span::TraceId;
use std::hash::BuildHasher as _;
use std::sync::OnceLock;

/// Bytes budgeted for each trace id. They cover its slots in a half-full list and hash table, and the copy
/// that [`Keys::ids`] makes.
const ID_BYTES: u64 = 80;

/// Overhead of a string key in bytes: its slot in a half-full hash table, and its heap allocation.
const TEXT_BYTES: u64 = 56;

/// Memory is leased in steps of this size.
const LEASE_STEP_BYTES: u64 = 16 << 10;

type Texts = HashSet<Box<str>, foldhash::fast::RandomState>;

/// Set of trace ids: a list in insertion order, plus a hash table of positions in that list. Both sides of a
/// join see ids in roughly chronological order, so lookups read the list almost sequentially, and only the
/// small table is accessed at random.
#[derive(Debug, Default)]
struct Ids {
    list: Vec<TraceId>,
    /// Positions in the list.
    table: HashTable<u32>,
    hasher: foldhash::fast::RandomState,
}

impl Ids {
    #[inline]
    fn contains(&self, id: &TraceId) -> bool {
        let hash = self.hasher.hash_one(u128::from_ne_bytes(*id));
        self.table.find(hash, |at| self.list[*at as usize] == *id).is_some()
    }

    /// Returns whether `id` is new.
    fn insert(&mut self, id: TraceId) -> bool {
        let hash = |id: TraceId| self.hasher.hash_one(u128::from_ne_bytes(id));
        let at = |at: &u32| self.list[*at as usize];
        let Entry::Vacant(slot) =
            self.table.entry(hash(id), |other| at(other) == id, |other| hash(at(other)))
        else {
            return false;
        };
        slot.insert(self.list.len() as u32);
        self.list.push(id);
        true
    }
}

/// The distinct values in the result of a joined query. The empty string is never included.
#[derive(Debug)]
pub struct Keys {
    is_by_trace: bool,
    ids: Ids,
    key_set: OnceLock<KeySet>,
    /// All values that are not compared as trace ids.
    texts: Texts,
    lease: Lease,
}

/// A set is equal only to itself, so that comparing syntax trees stays cheap.
impl PartialEq for Keys {
    fn eq(&self, other: &Self) -> bool {
        std::ptr::eq(self, other)
    }
}

impl Keys {
    /// Whether there is no value.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.ids.list.is_empty() && self.texts.is_empty()
    }

    /// The trace ids among the values, for a predicate on spans. The first call copies them.
    pub fn ids(&self) -> &KeySet {
        self.key_set.get_or_init(|| self.ids.list.iter().copied().collect())
    }

    /// Adds trace ids.
    ///
    /// # Errors
    /// See [`KeysBuilder::insert`].
    pub fn with_ids(self, mut more: impl Iterator<Item = TraceId>) -> Result<Self> {
        let Self { is_by_trace, ids, texts, lease, .. } = self;
        let mut keys = KeysBuilder { is_by_trace, ids, texts, held_bytes: lease.bytes(), lease };
        more.try_for_each(|id| keys.insert_id(id))?;
        Ok(keys.build())
    }

    /// Whether the trace id is one of the values.
    #[inline]
    pub fn contains_id(&self, id: TraceId) -> bool {
        self.ids.contains(&id)
    }

    /// Whether `text` is one of the values. For trace ids, case and zeros at the front do not matter.
    #[inline]
    pub fn contains(&self, text: &str) -> bool {
        match self.is_by_trace.then(|| trace_id::parse(text.as_bytes())).flatten() {
            Some(id) => self.contains_id(id),
            None => self.texts.contains(text),
        }
    }

    /// Sets each of `results` to whether the text at its position is one of the values.
    pub fn contains_each(&self, texts: &[&str], results: &mut [bool]) {
        if !self.is_by_trace || texts.len() == 1 {
            return results.iter_mut().zip(texts).for_each(|(result, text)| *result = self.contains(text));
        }
        // A large table does not fit into the CPU cache. Doing all lookups back to back lets their cache misses overlap.
        let ids: Vec<_> = texts.iter().map(|text| trace_id::parse(text.as_bytes())).collect();
        for ((result, id), text) in results.iter_mut().zip(&ids).zip(texts) {
            *result = id.as_ref().map_or_else(|| self.texts.contains(*text), |id| self.ids.contains(id));
        }
    }
}

/// Collects [`Keys`] within the memory of a query.
#[derive(Debug)]
pub struct KeysBuilder {
    is_by_trace: bool,
    ids: Ids,
    texts: Texts,
    held_bytes: u64,
    lease: Lease,
}

impl KeysBuilder {
    /// Creates an empty set.
    ///
    /// # Errors
    /// Errors of the budget.
    pub fn new(is_by_trace: bool, budget: &ByteBudget) -> Result<Self> {
        let (ids, texts) = Default::default();
        Ok(Self { is_by_trace, ids, texts, held_bytes: 0, lease: budget.lease(0)? })
    }

    /// Adds a value. The empty string and the all-zero trace id mean "no value" and are skipped.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] if the values do not fit into the memory of the query.
    pub fn insert(&mut self, text: &str) -> Result<()> {
        match self.is_by_trace.then(|| trace_id::parse(text.as_bytes())).flatten() {
            Some(id) => self.insert_id(id),
            None if text.is_empty() || self.texts.contains(text) => Ok(()),
            None => {
                self.texts.insert(text.into());
                self.hold(TEXT_BYTES + text.len() as u64)
            }
        }
    }

    /// Adds a trace id.
    ///
    /// # Errors
    /// See [`KeysBuilder::insert`].
    pub fn insert_id(&mut self, id: TraceId) -> Result<()> {
        if id != TraceId::default() && self.ids.insert(id) { self.hold(ID_BYTES) } else { Ok(()) }
    }

    fn hold(&mut self, bytes: u64) -> Result<()> {
        self.held_bytes += bytes;
        if self.held_bytes <= self.lease.bytes() {
            return Ok(());
        }
        self.lease.resize(self.held_bytes + LEASE_STEP_BYTES).map_err(|error| {
            let count = self.count();
            let hint = "let the joined query select less data, or shorten the time range";
            Error::new(error.kind(), format!("it has more than {count} values; {hint} ({})", error.message()))
        })
    }

    /// Whether the trace id was added.
    pub fn contains_id(&self, id: TraceId) -> bool {
        self.ids.contains(&id)
    }

    /// Number of values so far.
    pub fn count(&self) -> usize {
        self.ids.list.len() + self.texts.len()
    }

    /// Ends the collection.
    pub fn build(self) -> Keys {
        let Self { is_by_trace, ids, texts, lease, .. } = self;
        Keys { is_by_trace, ids, key_set: OnceLock::new(), texts, lease }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_texts_get_the_same_answers_as_each_alone() {
        let texts = ["", "ab", "00AB", "cd", "order-1", "order-2", "0"];
        for (is_by_trace, expected) in
            [(true, ["ab", "00AB", "order-1"].as_slice()), (false, &["ab", "order-1"])]
        {
            let mut keys = KeysBuilder::new(is_by_trace, &ByteBudget::unbounded("test")).unwrap();
            ["ab", "order-1", ""].into_iter().try_for_each(|text| keys.insert(text)).unwrap();
            let keys = keys.build();
            let mut results = [true; 7];
            keys.contains_each(&texts, &mut results);
            assert_eq!(results, texts.map(|text| expected.contains(&text)));
            assert_eq!(results, texts.map(|text| keys.contains(text)));
        }
    }
}
