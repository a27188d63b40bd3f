//! The records of a collection, and the document that they make.

use bytes::Bytes;
use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap};

/// The text around the records in the content of the document.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Frame {
    /// Before the first record.
    pub open: Cow<'static, str>,
    /// Between two records.
    pub separator: Cow<'static, str>,
    /// After the last record.
    pub close: Cow<'static, str>,
    /// The whole content without any record.
    pub empty: Cow<'static, str>,
}

impl Frame {
    /// A list of JSON values.
    pub const JSON_LIST: Self = Self::new("[", ",", "]", "[]");

    /// A frame of constant texts.
    pub const fn new(
        open: &'static str,
        separator: &'static str,
        close: &'static str,
        empty: &'static str,
    ) -> Self {
        use Cow::Borrowed;
        Self {
            open: Borrowed(open),
            separator: Borrowed(separator),
            close: Borrowed(close),
            empty: Borrowed(empty),
        }
    }
}

/// A record, or its deletion.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// Text that is written once before all records that share it, such as the key of a namespace in YAML.
    /// Usually empty.
    pub heading: Bytes,
    /// Identity of the record under its heading. Every process must derive the same one from the content.
    pub key: Bytes,
    /// Text in the document; empty for a deletion.
    pub content: Bytes,
}

impl Record {
    /// A record without a heading.
    pub fn new(key: &str, content: impl Into<Bytes>) -> Self {
        Self { heading: Bytes::new(), key: Bytes::copy_from_slice(key.as_bytes()), content: content.into() }
    }

    /// The deletion of a record without a heading.
    pub fn deletion(key: &str) -> Self {
        Self::new(key, Bytes::new())
    }

    /// Puts the record under `heading`.
    #[must_use]
    pub fn under(self, heading: &str) -> Self {
        Self { heading: Bytes::copy_from_slice(heading.as_bytes()), ..self }
    }

    /// Whether it deletes the record with its key.
    pub fn is_deletion(&self) -> bool {
        self.content.is_empty()
    }

    /// Size of the record in a journal, which is slightly more than its size in the document.
    pub(super) fn bytes(&self) -> usize {
        self.heading.len() + self.key.len() + self.content.len()
    }
}

/// Records grouped by heading, and in insertion order within each heading. A changed record keeps its
/// position.
#[derive(Clone, Debug, Default)]
pub(super) struct Records {
    /// The records by heading and serial number.
    ordered: BTreeMap<(Bytes, u64), Record>,
    /// Serial numbers by heading and key.
    serials: HashMap<(Bytes, Bytes), u64>,
    next_serial: u64,
    bytes: usize,
}

impl Records {
    pub fn of(records: &[Record]) -> Self {
        let mut all = Self::default();
        all.apply(records);
        all
    }

    pub fn count(&self) -> usize {
        self.ordered.len()
    }

    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Returns the total size that the records would have after `changes`, whose keys must be distinct.
    pub fn bytes_after(&self, changes: &[Record]) -> usize {
        let known = |change: &Record| {
            let serial = self.serials.get(&(change.heading.clone(), change.key.clone()))?;
            self.ordered.get(&(change.heading.clone(), *serial)).map(Record::bytes)
        };
        let added: usize = changes.iter().filter(|change| !change.is_deletion()).map(Record::bytes).sum();
        (self.bytes + added).saturating_sub(changes.iter().filter_map(known).sum())
    }

    pub fn iter(&self) -> impl Iterator<Item = &Record> {
        self.ordered.values()
    }

    pub fn apply(&mut self, changes: &[Record]) {
        for change in changes {
            let key = (change.heading.clone(), change.key.clone());
            let old = if change.is_deletion() {
                self.serials.remove(&key).and_then(|serial| self.ordered.remove(&(key.0, serial)))
            } else {
                let serial = *self.serials.entry(key).or_insert(self.next_serial);
                self.next_serial += 1;
                self.bytes += change.bytes();
                self.ordered.insert((change.heading.clone(), serial), change.clone())
            };
            self.bytes -= old.as_ref().map_or(0, Record::bytes);
        }
    }

    /// The content of the document.
    pub fn render(&self, frame: &Frame) -> Vec<u8> {
        if self.ordered.is_empty() {
            return frame.empty.as_bytes().to_vec();
        }
        let mut content = Vec::with_capacity(self.bytes);
        let mut heading = None;
        for record in self.iter() {
            content
                .extend_from_slice(if heading.is_none() { &frame.open } else { &frame.separator }.as_bytes());
            if heading.replace(&record.heading) != Some(&record.heading) {
                content.extend_from_slice(&record.heading);
            }
            content.extend_from_slice(&record.content);
        }
        content.extend_from_slice(frame.close.as_bytes());
        content
    }
}

#[cfg(test)]
mod tests;
