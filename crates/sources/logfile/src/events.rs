//! Extracts events from JSON that is not one object per line: arrays, pretty-printed objects, and objects
//! that wrap an array, such as CloudTrail's `Records`.
//!
//! `detect` examines the start of a text and, for a wrapper object, finds the path of member names that leads
//! to an array of objects with timestamps. `EventSplitter` then reads the text byte by byte, follows that
//! path, and emits each array element as one line. For `{"Records": [A, B]}` the path is `Records`, and the
//! events are `A` and `B`. Other members of the wrapper are skipped.

use crate::lines::LINE_BYTES_MAX;
use logline::json::{Nesting, first_element, members};
use logline::time::json::{own_time_of, time_of as time_of_object};
use std::collections::VecDeque;

/// Longest character in UTF-8.
const CHARACTER_BYTES_MAX: usize = 4;
/// Maximum number of nested objects that may wrap the array of events.
const DEPTH_MAX: usize = 3;

/// Form of a text, as far as its start tells it.
#[derive(Debug)]
pub enum Detection {
    /// Each line is an entry, or a part of one.
    Lines,
    /// The splitter finds the events.
    Events(EventSplitter),
    /// More of the text is needed.
    Unclear,
}

/// Detects the form of a text from its first bytes, `start`. `is_all` means that `start` is the whole text.
pub fn detect(start: &[u8], is_all: bool) -> Detection {
    let text = start.trim_ascii_start();
    let unclear = || if is_all { Detection::Lines } else { Detection::Unclear };
    // `[10:00:00] text` and `{worker} text` are no JSON.
    let (array, object) = match text.strip_prefix(b"[") {
        Some(rest) => (true, rest.trim_ascii_start()),
        None => (false, text),
    };
    let inside = match object.strip_prefix(b"{") {
        Some(rest) => rest.trim_ascii_start(),
        None if object.is_empty() => return unclear(),
        None => return Detection::Lines,
    };
    match inside.first() {
        None => return unclear(),
        Some(b'"' | b'}') => {}
        Some(_) => return Detection::Lines,
    }
    if array {
        return Detection::Events(EventSplitter::new(Vec::new()));
    }
    let mut nesting = Nesting::default();
    for (at, byte) in object.iter().enumerate() {
        nesting.push(*byte);
        if *byte == b'\n' {
            // A JSON string cannot span lines, so an open string means that the first line was truncated.
            let is_indented = !nesting.is_in_string();
            return if is_indented { Detection::Events(splitter_for(object)) } else { Detection::Lines };
        }
        if !nesting.is_open() {
            return lines_or_events(&object[..=at]);
        }
    }
    if is_all { lines_or_events(object) } else { Detection::Unclear }
}

/// Classifies a JSON object that fits on one line: it either wraps an array of events, which must be split,
/// or is itself one log line.
fn lines_or_events(object: &[u8]) -> Detection {
    let splitter = splitter_for(object);
    if splitter.path.is_empty() { Detection::Lines } else { Detection::Events(splitter) }
}

fn splitter_for(object: &[u8]) -> EventSplitter {
    EventSplitter::new(path_of_events(object, DEPTH_MAX).unwrap_or_default())
}

/// Returns the member names that lead from `object` to an array whose first element has a timestamp. Returns
/// `None` if there is no such array, or if `object` has a timestamp itself and is therefore an event.
fn path_of_events(object: &[u8], depth: usize) -> Option<Vec<Vec<u8>>> {
    if depth == 0 || own_time_of(object).is_some() {
        return None;
    }
    members(object).find_map(|(name, value)| {
        let mut path = match value.first()? {
            b'[' if time_of_object(first_element(value)).is_some() => Vec::new(),
            b'{' => path_of_events(value, depth - 1)?,
            _ => return None,
        };
        path.insert(0, name.to_owned());
        Some(path)
    })
}

/// Splits JSON text into events, and removes the whitespace between tokens.
#[derive(Clone, Debug)]
pub struct EventSplitter {
    /// Names of the members that lead to the array of events. Empty if the outermost objects are events.
    path: Vec<Vec<u8>>,
    /// Arrays and objects around the next value, outermost first.
    around: Vec<Around>,
    /// Name of the member whose value comes next, while inside a wrapper object.
    name: Option<Vec<u8>>,
    value: Option<Value>,
    events: VecDeque<Vec<u8>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Around {
    /// The elements are events.
    Array,
    /// The object at this position of the path.
    Object(usize),
}

/// The JSON value that is currently being read.
#[derive(Clone, Debug, Default)]
struct Value {
    text: Vec<u8>,
    nesting: Nesting,
    kind: ValueKind,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum ValueKind {
    Event,
    /// Name of a member.
    Name,
    /// A member that is not on the path to the events.
    #[default]
    Skipped,
}

impl EventSplitter {
    fn new(path: Vec<Vec<u8>>) -> Self {
        Self { path, around: Vec::new(), name: None, value: None, events: VecDeque::new() }
    }

    /// Takes the next event.
    pub fn next_event(&mut self) -> Option<Vec<u8>> {
        self.events.pop_front()
    }

    /// Whether there is an event.
    pub fn has_event(&self) -> bool {
        !self.events.is_empty()
    }

    /// Feeds the next line, or the next part of a long line, to the splitter.
    pub fn push(&mut self, line: &[u8]) {
        let is_outside = self.value.is_none() && self.around.is_empty();
        if is_outside && !line.trim_ascii_start().first().is_none_or(|byte| b"{[,".contains(byte)) {
            // Pass non-JSON text through, such as the error message of a program that failed.
            self.events.push_back(line.to_owned());
            return;
        }
        line.iter().for_each(|byte| self.push_byte(*byte));
    }

    /// Ends the text. An event that is cut is returned as far as it goes.
    pub fn finish(&mut self) {
        self.end_value();
        self.around.clear();
    }

    fn push_byte(&mut self, byte: u8) {
        if let Some(value) = &mut self.value {
            let is_structure = b",:]}".contains(&byte) || byte.is_ascii_whitespace();
            if value.nesting.is_open() || !is_structure {
                // Longer events are split like lines, between two characters.
                if value.text.len() > LINE_BYTES_MAX - CHARACTER_BYTES_MAX && byte & 0xc0 != 0x80 {
                    self.events.push_back(std::mem::take(&mut value.text));
                }
                if value.push(byte) {
                    self.end_value();
                }
                return;
            }
            self.end_value();
        }
        match byte {
            b']' | b'}' => {
                self.around.pop();
                self.name = None;
            }
            b',' => self.name = None,
            b':' => {}
            _ if byte.is_ascii_whitespace() => {}
            _ => self.begin_value(byte),
        }
    }

    /// Handles the first byte of a value. It either enters a wrapper object or the array of events, or starts
    /// to read an event, a member name or a value to skip.
    fn begin_value(&mut self, byte: u8) {
        let around = self.around.last().copied();
        // `next` is the number of path members that lead to this value; `None` if it is not on the path.
        let next = match (around, &self.name) {
            (None, _) if self.path.is_empty() => None,
            (None, _) => Some(0),
            (Some(Around::Object(at)), Some(name)) if self.path.get(at) == Some(name) => Some(at + 1),
            _ => None,
        };
        let is_at_events = next == Some(self.path.len()) || around.is_none();
        match (byte, next) {
            (b'[', _) if is_at_events => {
                self.around.push(Around::Array);
                return;
            }
            (b'{', Some(at)) if at < self.path.len() => {
                self.around.push(Around::Object(at));
                self.name = None;
                return;
            }
            _ => {}
        }
        let kind = match around {
            None | Some(Around::Array) => ValueKind::Event,
            Some(Around::Object(_)) if self.name.is_none() => ValueKind::Name,
            Some(Around::Object(_)) => ValueKind::Skipped,
        };
        let mut value = Value { kind, ..Value::default() };
        value.push(byte);
        self.value = Some(value);
    }

    fn end_value(&mut self) {
        let Some(Value { text, kind, .. }) = self.value.take() else { return };
        match kind {
            ValueKind::Event if !text.is_empty() => self.events.push_back(text),
            ValueKind::Name => {
                self.name = Some(
                    text.strip_prefix(b"\"")
                        .and_then(|text| text.strip_suffix(b"\""))
                        .unwrap_or(&text)
                        .to_owned(),
                );
            }
            ValueKind::Event | ValueKind::Skipped => {}
        }
    }
}

impl Value {
    /// Adds a byte. Returns whether it completes an object, an array or a string.
    fn push(&mut self, byte: u8) -> bool {
        let was_open = self.nesting.is_open();
        let is_kept = self.nesting.is_in_string() || !byte.is_ascii_whitespace();
        self.nesting.push(byte);
        if is_kept && self.kind != ValueKind::Skipped {
            self.text.push(byte);
        }
        was_open && !self.nesting.is_open()
    }
}

#[cfg(test)]
mod tests;
