//! Collects the fields that a pattern finds.

use std::ops::Range;

/// No row has more fields, even behind the headers of other rows.
const FIELDS_MAX: usize = 24;

/// Receives the fields of a match.
pub trait Sink {
    /// Whether it keeps them. Otherwise a match ends as soon as it is certain.
    const KEEPS: bool;
    /// Adds a field, whose `value` is a part of the line.
    fn push(&mut self, name: &'static str, value: &[u8]);
    fn has(&self, name_start: &str) -> bool;
    fn count(&self) -> usize;
    fn truncate(&mut self, count: usize);
}

impl Sink for () {
    const KEEPS: bool = false;
    fn push(&mut self, _: &'static str, _: &[u8]) {}
    fn has(&self, _: &str) -> bool {
        false
    }
    fn count(&self) -> usize {
        0
    }
    fn truncate(&mut self, _: usize) {}
}

/// Fields as positions in a line, so that they can be stored beside it.
#[derive(Debug)]
pub struct Captures {
    /// The address of the line while it is matched.
    origin: usize,
    count: usize,
    fields: [(&'static str, Range<usize>); FIELDS_MAX],
}

impl Captures {
    /// An empty list for parts of `line`.
    pub fn new(line: &[u8]) -> Self {
        Self { origin: line.as_ptr().addr(), count: 0, fields: [const { ("", 0..0) }; FIELDS_MAX] }
    }

    /// The names, each with its value in `line`.
    pub fn iter<'l>(&self, line: &'l [u8]) -> impl DoubleEndedIterator<Item = (&'static str, &'l [u8])> {
        self.fields[..self.count].iter().filter_map(|(name, range)| Some((*name, line.get(range.clone())?)))
    }
}

impl Sink for Captures {
    const KEEPS: bool = true;

    fn push(&mut self, name: &'static str, value: &[u8]) {
        if let Some(field) = self.fields.get_mut(self.count) {
            let start = value.as_ptr().addr() - self.origin;
            *field = (name, start..start + value.len());
            self.count += 1;
        }
    }

    fn has(&self, name_start: &str) -> bool {
        self.fields[..self.count].iter().any(|(name, _)| name.starts_with(name_start))
    }

    fn count(&self) -> usize {
        self.count
    }

    fn truncate(&mut self, count: usize) {
        self.count = count;
    }
}
