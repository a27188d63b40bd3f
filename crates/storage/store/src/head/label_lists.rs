//! Lists of the label names and values in a head.
//!
//! Streams are only added to a head. So a list is extended by the streams that are new since the last query for it. Lists
//! that no query asks for cost nothing.

use crate::label_set::{LabelPart, TextSet};
use foldhash::fast::RandomState;
use hashbrown::HashTable;
use model::LabelsRef;
use std::hash::BuildHasher as _;

/// Maximum number of labels whose values are listed.
const VALUE_LISTS_MAX: usize = 16;
/// Memory of an entry in a list of values.
const VALUE_BYTES: usize = size_of::<u32>() + 1;

/// Lists of one head.
#[derive(Debug, Default)]
pub struct LabelLists {
    names: NameList,
    /// Lists of label values, with the most recently used list last.
    values: Vec<ValueList>,
}

#[derive(Debug, Default)]
struct NameList {
    /// Number of streams that were read.
    streams: usize,
    texts: TextSet,
}

/// Distinct values of one label.
#[derive(Debug)]
struct ValueList {
    name: String,
    /// Number of streams that were read.
    streams: usize,
    hasher: RandomState,
    /// The index of one example stream for each distinct value, keyed by the hash of the value. The value
    /// itself is not copied.
    examples: HashTable<u32>,
}

impl LabelLists {
    /// Adds the texts that `part` asks for to `texts`. `labels` returns the labels of the stream with an index below
    /// `streams`.
    pub fn add_to<'s>(
        &mut self,
        part: &LabelPart,
        streams: usize,
        labels: impl Fn(usize) -> Option<LabelsRef<'s>>,
        texts: &mut TextSet,
    ) {
        match part {
            LabelPart::Names => {
                self.names.extend(streams, labels);
                self.names.texts.iter().for_each(|name| texts.add(name));
            }
            LabelPart::Values(name) => {
                let known = self.values.iter().position(|list| list.name == *name);
                let mut list = match known {
                    Some(at) => self.values.remove(at),
                    None => ValueList::new(name),
                };
                list.extend(streams, &labels);
                let values = list.examples.iter().filter_map(|index| labels(*index as usize)?.get(name));
                values.for_each(|value| texts.add(value));
                if self.values.len() == VALUE_LISTS_MAX {
                    self.values.remove(0);
                }
                self.values.push(list);
            }
        }
    }

    /// Number of names or values in the list for `part`; `None` if no query has asked for it.
    pub fn len(&self, part: &LabelPart) -> Option<usize> {
        match part {
            LabelPart::Names => (self.names.streams > 0).then(|| self.names.texts.len()),
            LabelPart::Values(name) => {
                self.values.iter().find(|list| list.name == *name).map(|list| list.examples.len())
            }
        }
    }

    /// Bytes of memory.
    pub fn held_bytes(&self) -> u64 {
        self.values.iter().map(|list| (list.examples.capacity() * VALUE_BYTES) as u64).sum()
    }
}

impl NameList {
    fn extend<'s>(&mut self, streams: usize, labels: impl Fn(usize) -> Option<LabelsRef<'s>>) {
        for labels in (self.streams..streams).filter_map(labels) {
            labels.iter().for_each(|(name, _)| self.texts.add(name));
        }
        self.streams = streams;
    }
}

impl ValueList {
    fn new(name: &str) -> Self {
        let hasher = RandomState::default();
        let examples = HashTable::new();
        Self { name: name.to_owned(), streams: 0, hasher, examples }
    }

    fn extend<'s>(&mut self, streams: usize, labels: &impl Fn(usize) -> Option<LabelsRef<'s>>) {
        let Self { name, hasher, examples, .. } = self;
        let value_of = |index: usize| labels(index)?.get(name);
        for index in self.streams..streams {
            let Some(value) = value_of(index) else { continue };
            let hash = hasher.hash_one(value);
            if examples.find(hash, |other| value_of(*other as usize) == Some(value)).is_none() {
                let rehash = |index: &u32| hasher.hash_one(value_of(*index as usize).unwrap_or_default());
                examples.insert_unique(hash, index as u32, rehash);
            }
        }
        self.streams = streams;
    }
}
