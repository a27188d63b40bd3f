//! Summary of a page in its directory entry (`docs/internals/format/page.md`, "Summary"): hashes of its trace ids and metadata names.
//!
//! A query for traces or for an attribute chooses its pages and their columns from the directory, without another request.

use crate::condition::Condition;
use crate::key_hash::{KeyHash, WantedKeys, as_number, key_hash};
use crate::scan_request::ScanRequest;
use base::{Error, Result};
use model::filter::BodyKey;
use model::{Signal, varint};
use xxhash_rust::xxh3::xxh3_64;

/// Maximum number of names without a column that a summary lists.
const OTHER_NAMES_MAX: usize = 1024;

/// One binary search in a page's keys takes as long as comparing this many keys in sequence.
const KEYS_PER_SEARCH: usize = 8;

type NameHash = [u8; 4];

/// Whether rows of `signal` are looked up by a key that is shared across streams. This is true for spans, whose key is the trace id.
pub fn is_read_by_key(signal: Signal) -> bool {
    signal.forms_traces()
}

fn name_hash(name: &[u8]) -> NameHash {
    (xxh3_64(name) as u32).to_le_bytes()
}

/// Hashes of the keys and metadata names of a page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PageSummary {
    /// Name of each metadata column.
    column_names: Vec<NameHash>,
    /// Names without a column; `None` if there are too many.
    other_names: Option<Vec<NameHash>>,
    /// Keys of the rows, ascending.
    keys: Vec<KeyHash>,
}

impl PageSummary {
    /// Summary of a page whose rows have `keys`, metadata columns with `column_names`, and metadata with `other_names`.
    pub fn new(keys: &[BodyKey], column_names: &[&[u8]], other_names: &[&[u8]]) -> Self {
        let hashes = |names: &[&[u8]]| names.iter().map(|name| name_hash(name)).collect();
        let mut keys: Vec<KeyHash> = keys.iter().map(key_hash).collect();
        keys.sort_unstable_by_key(|hash| as_number(*hash));
        keys.dedup();
        let other_names = (other_names.len() <= OTHER_NAMES_MAX).then(|| hashes(other_names));
        Self { column_names: hashes(column_names), other_names, keys }
    }

    /// Whether a row of the page may match `request`.
    pub fn may_match(&self, request: &ScanRequest) -> bool {
        let has_name = |condition: &Condition| match condition {
            Condition::Metadata(matcher) => self.may_have_name(&matcher.name) || matcher.matches_empty(),
            _ => true,
        };
        request.conditions().iter().all(has_name)
            && request.wanted_keys().iter().all(|wanted| self.may_have_key(wanted))
    }

    fn may_have_name(&self, name: &str) -> bool {
        let hash = name_hash(name.as_bytes());
        self.column_names.contains(&hash) || self.other_names.as_ref().is_none_or(|all| all.contains(&hash))
    }

    /// Whether the page may contain one of the `wanted` keys. A few wanted keys are looked up in the page's
    /// keys. If there are many, the page's keys are looked up among them instead.
    fn may_have_key(&self, wanted: &WantedKeys) -> bool {
        let has = |number: &u32| self.keys.binary_search_by_key(number, |hash| as_number(*hash)).is_ok();
        if wanted.hashes.len() * KEYS_PER_SEARCH < self.keys.len() {
            wanted.hashes.iter().any(has)
        } else {
            self.keys.iter().any(|hash| wanted.contains(as_number(*hash)))
        }
    }

    /// A bit for each metadata column that `request` may return or test.
    pub fn needed_columns(&self, request: &ScanRequest) -> u64 {
        let Some(returned) = request.metadata_names() else { return u64::MAX };
        let tested = request.conditions().iter().filter_map(|condition| match condition {
            Condition::Metadata(matcher) => Some(matcher.name.as_str()),
            _ => None,
        });
        let mut needed = 0;
        for hash in returned.iter().map(String::as_str).chain(tested).map(|name| name_hash(name.as_bytes())) {
            for (at, name) in (0..u64::BITS).zip(&self.column_names) {
                needed |= u64::from(*name == hash) << at;
            }
        }
        needed
    }

    /// Bytes on the heap.
    pub fn held_bytes(&self) -> usize {
        let names = self.column_names.len() + self.other_names.as_ref().map_or(0, Vec::len);
        size_of::<Self>() + names * size_of::<NameHash>() + size_of_val(self.keys.as_slice())
    }

    /// Appends the stored form.
    pub fn put(&self, out: &mut Vec<u8>) {
        varint::put_bytes(out, self.column_names.as_flattened());
        out.push(u8::from(self.other_names.is_some()));
        varint::put_bytes(out, self.other_names.as_deref().unwrap_or(&[]).as_flattened());
        varint::put_bytes(out, self.keys.as_flattened());
    }

    /// Reads a summary from the front of `input`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn take(input: &mut &[u8]) -> Result<Self> {
        let column_names = take_hashes(input)?;
        let lists_others = *input.split_off_first().filter(|flag| **flag <= 1).ok_or_else(corrupt)? == 1;
        let other_names = lists_others.then_some(take_hashes(input)?);
        Ok(Self { column_names, other_names, keys: take_hashes(input)? })
    }
}

fn corrupt() -> Error {
    Error::corrupt("page directory: wrong summary")
}

fn take_hashes<const BYTES: usize>(input: &mut &[u8]) -> Result<Vec<[u8; BYTES]>> {
    match varint::take_bytes(input).ok_or_else(corrupt)?.as_chunks::<BYTES>() {
        (hashes, []) => Ok(hashes.to_vec()),
        _ => Err(corrupt()),
    }
}

#[cfg(test)]
mod tests;
