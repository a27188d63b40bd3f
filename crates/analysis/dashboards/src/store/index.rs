//! The summaries and sizes of one tenant's documents, so that saving a document does not have to read the
//! others. Nothing here blocks or does I/O.
//!
//! This node's writes (`note_written`) and refreshes from the bucket (`compare`, `note_read`) update the
//! index concurrently. Each takes a number from the counter `step` when it happens or begins. A refresh does
//! not overwrite a document that was written at a later step.

use super::Kind;
use crate::entry::Entry;
use quota::Charge;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use tenant_state::documents::ListedVersion;

/// Memory of a document in the maps of an index, without its texts and its entry.
const SLOT_BYTES: u64 = 300;

/// State of a document.
#[derive(Clone, Debug)]
pub enum State {
    Present(Arc<Entry>),
    /// The document's newest version has been empty since this time, in Unix nanoseconds.
    Deleted {
        version: u64,
        since_ns: i64,
    },
}

impl State {
    fn version(&self) -> u64 {
        match self {
            Self::Present(entry) => entry.version,
            Self::Deleted { version, .. } => *version,
        }
    }

    /// Memory that the document `name` takes in an index.
    pub fn memory_bytes(&self, name: &str) -> u64 {
        let own = match self {
            Self::Present(entry) => entry.memory_bytes() + entry.summary.uid.len() as u64,
            Self::Deleted { .. } => 0,
        };
        SLOT_BYTES + 3 * name.len() as u64 + own
    }
}

struct Slot {
    state: State,
    /// The size of the object in the last listing. Version numbers restart after a deleted document is removed, so the version alone does
    /// not reveal a change.
    object_bytes: Option<u64>,
    /// The step at which this node wrote the document; 0 if it only read the document.
    written_step: u64,
}

/// The state at the start of a refresh from the bucket.
#[derive(Clone, Debug)]
pub struct Refresh {
    pub step: u64,
    pub began_ns: i64,
    /// The alias marks that the bucket had before the listing. They change whenever a node saves a new alias.
    pub marks: Vec<String>,
}

/// The documents of one kind.
#[derive(Default)]
pub struct KindIndex {
    slots: HashMap<String, Slot>,
    /// Pairs of uid and name, for the documents whose names cannot be derived from their uids.
    aliases: BTreeSet<(String, String)>,
    /// Pairs of deletion time and name, for the deleted documents.
    deleted: BTreeSet<(i64, String)>,
    /// The last refresh that was completed; `None` if the next use needs one.
    pub refresh: Option<Refresh>,
    /// New documents that are being written.
    pub pending: usize,
}

impl KindIndex {
    /// Number of documents, with those that are being written.
    pub fn count(&self) -> usize {
        self.slots.len() - self.deleted.len() + self.pending
    }

    pub fn state(&self, name: &str) -> Option<&State> {
        self.slots.get(name).map(|slot| &slot.state)
    }

    pub fn entries(&self) -> impl Iterator<Item = Arc<Entry>> {
        self.slots.values().filter_map(|slot| match &slot.state {
            State::Present(entry) => Some(entry.clone()),
            State::Deleted { .. } => None,
        })
    }

    /// Name of a document with the alias `uid`.
    pub fn name_of_alias(&self, uid: &str) -> Option<String> {
        let (found, name) = self.aliases.range((uid.to_owned(), String::new())..).next()?;
        (found == uid).then(|| name.clone())
    }

    /// Name of the document that was deleted first, if more than `kept` are deleted.
    pub fn oldest_deleted(&self, kept: usize) -> Option<String> {
        self.deleted.first().filter(|_| self.deleted.len() > kept).map(|(_, name)| name.clone())
    }
}

/// The documents of all kinds.
pub struct Index {
    kinds: [KindIndex; Kind::ALL.len()],
    /// The total size of all documents, and the bytes that writes in progress will add.
    pub content_bytes: u64,
    pub pending_bytes: u64,
    /// The size of each dashboard's history, the sum of these sizes, and the time at which they were listed.
    histories: HashMap<String, u64>,
    all_history_bytes: u64,
    pub histories_listed_ns: Option<i64>,
    /// Orders writes and refreshes, so that a listing does not undo a later write.
    step: u64,
    charge: Charge,
}

impl Index {
    pub fn new(charge: Charge) -> Self {
        Self {
            kinds: Default::default(),
            content_bytes: 0,
            pending_bytes: 0,
            histories: HashMap::new(),
            all_history_bytes: 0,
            histories_listed_ns: None,
            step: 0,
            charge,
        }
    }

    pub fn of(&mut self, kind: Kind) -> &mut KindIndex {
        &mut self.kinds[kind as usize]
    }

    pub fn next_step(&mut self) -> u64 {
        self.step += 1;
        self.step
    }

    /// Records a write of this node, unless the write of the next version was recorded first.
    pub fn note_written(&mut self, kind: Kind, name: &str, state: State) {
        let written_step = self.next_step();
        if self.of(kind).state(name).is_none_or(|known| known.version() != state.version() + 1) {
            self.set(kind, name, Some(Slot { state, object_bytes: None, written_step }));
        }
    }

    /// Records a document that was read by the refresh that began at `step`. `read` is `None` if the document no longer exists.
    pub fn note_read(&mut self, kind: Kind, name: &str, read: Option<(State, u64)>, step: u64) {
        if self.of(kind).slots.get(name).is_none_or(|slot| slot.written_step < step) {
            let slot = |(state, bytes)| Slot { state, object_bytes: Some(bytes), written_step: 0 };
            self.set(kind, name, read.map(slot));
        }
    }

    /// Removes the documents that are not in `listing` from the index, and reduces `listing` to the documents that have to be
    /// read.
    pub fn compare(&mut self, kind: Kind, listing: &mut BTreeMap<String, ListedVersion>, step: u64) {
        let slots = &mut self.of(kind).slots;
        let gone: Vec<String> = slots.keys().filter(|name| !listing.contains_key(*name)).cloned().collect();
        listing.retain(|name, listed| {
            let same = slots.get_mut(name).filter(|slot| slot.state.version() == listed.version);
            // Keep the new and changed documents. A document that this node has written takes its size from
            // its first listing.
            same.is_none_or(|slot| *slot.object_bytes.get_or_insert(listed.bytes) != listed.bytes)
        });
        for name in gone {
            self.note_read(kind, &name, None, step);
        }
    }

    fn set(&mut self, kind: Kind, name: &str, slot: Option<Slot>) {
        let index = &mut self.kinds[kind as usize];
        let alias = |entry: &Entry| entry.alias().map(|uid| (uid.to_owned(), name.to_owned()));
        let mut memory_bytes = self.charge.bytes();
        if let Some(Slot { state, .. }) = index.slots.remove(name) {
            memory_bytes -= state.memory_bytes(name);
            match state {
                State::Present(entry) => {
                    self.content_bytes -= entry.bytes;
                    alias(&entry).is_some_and(|alias| index.aliases.remove(&alias))
                }
                State::Deleted { since_ns, .. } => index.deleted.remove(&(since_ns, name.to_owned())),
            };
        }
        if let Some(slot) = slot {
            memory_bytes += slot.state.memory_bytes(name);
            match &slot.state {
                State::Present(entry) => {
                    self.content_bytes += entry.bytes;
                    index.aliases.extend(alias(entry));
                }
                State::Deleted { since_ns, .. } => index.deleted.extend([(*since_ns, name.to_owned())]),
            }
            index.slots.insert(name.to_owned(), slot);
        }
        self.charge.set(memory_bytes);
    }

    /// Returns the size of the history of `name`, and the total size of all other histories.
    pub fn history_bytes(&self, name: &str) -> (u64, u64) {
        let own = self.histories.get(name).copied().unwrap_or(0);
        (own, self.all_history_bytes - own)
    }

    /// Notes the size of a history; 0 for one that is gone.
    pub fn note_history(&mut self, name: &str, bytes: u64) {
        self.all_history_bytes = self.history_bytes(name).1 + bytes;
        match bytes {
            0 => self.histories.remove(name),
            _ => self.histories.insert(name.to_owned(), bytes),
        };
    }

    /// Replaces the sizes of all histories.
    pub fn note_histories(&mut self, listing: BTreeMap<String, ListedVersion>, now_ns: i64) {
        self.histories = listing.into_iter().map(|(name, listed)| (name, listed.bytes)).collect();
        (self.all_history_bytes, self.histories_listed_ns) = (self.histories.values().sum(), Some(now_ns));
    }
}
