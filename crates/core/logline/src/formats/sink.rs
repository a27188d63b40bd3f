//! Collects the fields that a pattern finds.

/// No row has more fields, even behind the headers of other rows.
const FIELDS_MAX: usize = 24;

/// Receives the fields of a match.
pub trait Sink {
    /// Whether it keeps them.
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

/// A field with its position in a line.
#[derive(Clone, Copy, Debug)]
struct Capture {
    name: &'static str,
    start: u32,
    end: u32,
}

impl Capture {
    fn value(self, line: &[u8]) -> &[u8] {
        line.get(self.start as usize..self.end as usize).unwrap_or_default()
    }
}

/// Fields as positions in a line, so that they can be stored beside it.
#[derive(Clone, Debug)]
pub struct Captures {
    /// The address of the line while it is matched.
    origin: usize,
    count: usize,
    fields: [Option<Capture>; FIELDS_MAX],
}

impl Captures {
    /// An empty list for parts of `line`.
    pub fn new(line: &[u8]) -> Self {
        Self { origin: line.as_ptr().addr(), count: 0, fields: [None; FIELDS_MAX] }
    }

    /// The names, each with its value in `line`.
    pub fn iter<'l>(&self, line: &'l [u8]) -> impl Iterator<Item = (&'static str, &'l [u8])> {
        self.fields().map(|field| (field.name, field.value(line)))
    }

    /// The last value of the field `name` in `line`.
    pub fn get<'l>(&self, name: &str, line: &'l [u8]) -> Option<&'l [u8]> {
        self.fields().rfind(|field| field.name == name).map(|field| field.value(line))
    }

    fn fields(&self) -> impl DoubleEndedIterator<Item = &Capture> {
        self.fields[..self.count].iter().flatten()
    }
}

impl Sink for Captures {
    const KEEPS: bool = true;

    fn push(&mut self, name: &'static str, value: &[u8]) {
        if let Some(field) = self.fields.get_mut(self.count) {
            let start = value.as_ptr().addr() - self.origin;
            *field = Some(Capture { name, start: start as u32, end: (start + value.len()) as u32 });
            self.count += 1;
        }
    }

    fn has(&self, name_start: &str) -> bool {
        self.fields().any(|field| field.name.starts_with(name_start))
    }

    fn count(&self) -> usize {
        self.count
    }

    fn truncate(&mut self, count: usize) {
        self.count = count;
    }
}
