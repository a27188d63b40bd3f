//! A template as a text with slots, and a cursor that parsers read it with.
//!
//! The template `{"level":"<0>","ms":<1>}`, whose column 0 is constant, has the flat text
//! `{"level":"info","ms":}` with one slot in front of the last byte. Parsers see bytes, and for a slot only
//! the [`Alphabet`] of its values.

use crate::line::layout::alphabet::Alphabet;
use crate::line::layout::table::{ColumnEncoding, Table};
use crate::line::read::TemplatePart;
use model::varint;

/// A template with its literals and constants joined.
#[derive(Debug)]
pub struct FlatTemplate {
    text: Vec<u8>,
    slots: Vec<FlatSlot>,
}

/// A slot whose values are not constant.
#[derive(Clone, Copy, Debug)]
struct FlatSlot {
    /// The slot stands in front of this byte of the text.
    text_position: usize,
    /// Number of the slot in the template.
    slot: usize,
    column: u32,
    alphabet: Alphabet,
}

/// A position in a flat template.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Position {
    /// Number of text bytes before this position.
    text: usize,
    /// Number of slots before this position.
    slot: usize,
}

/// A segment of a projected template.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Segment<'k> {
    /// The template between two positions.
    Between(Position, Position),
    /// Text in place of a part that is left out.
    Replacement(&'k [u8]),
    /// A marker that adds no text. It records that one slot is the entire value of a field.
    WholeValue {
        /// Number of the slot in the template.
        slot: usize,
        /// Position of the field among the projected names.
        field: usize,
    },
    /// A marker that adds no text. It records that a field's value lies between these positions and is not a single slot.
    OtherValue(Position, Position),
    /// A marker that adds no text. It records that the rest of the line was kept although no field needs it, so lines will rarely repeat.
    Unproven,
}

/// A text or a value of a segment.
#[derive(Clone, Copy, Debug)]
pub enum FlatPart<'s> {
    /// Bytes that all lines have.
    Text(&'s [u8]),
    /// The value of a slot.
    Value {
        /// Number of the slot in the template.
        slot: usize,
        /// Column of the value.
        column: u32,
    },
}

impl<'s> FlatPart<'s> {
    /// The slot of a value.
    pub fn slot(&self) -> Option<usize> {
        match self {
            Self::Text(_) => None,
            Self::Value { slot, .. } => Some(*slot),
        }
    }

    /// Part for an [`Assembler`](crate::line::read::Assembler).
    pub fn as_template_part(&self) -> TemplatePart<'s> {
        match self {
            Self::Text(text) => TemplatePart::Literal(text),
            Self::Value { column, .. } => TemplatePart::Value(*column),
        }
    }
}

/// Key that is equal for parts with the same text and columns, however the text is split.
pub fn key(parts: &[FlatPart<'_>]) -> Vec<u8> {
    let mut key = Vec::new();
    let mut text = Vec::new();
    for part in parts {
        match part {
            FlatPart::Text(more) => text.extend_from_slice(more),
            FlatPart::Value { column, .. } => {
                varint::put_bytes(&mut key, &text);
                varint::put(&mut key, u64::from(*column));
                text.clear();
            }
        }
    }
    varint::put_bytes(&mut key, &text);
    key
}

impl FlatTemplate {
    /// Flattens `template` of `table`, whose literals lie in `literals`. `alphabets` has each column's
    /// alphabet.
    pub fn new(table: &Table, literals: &[u8], alphabets: &[Alphabet], template: usize) -> Self {
        let mut flat = Self { text: Vec::new(), slots: Vec::new() };
        let slots = table.templates.slots(template);
        for (slot, literal) in table.templates.literals(template).iter().enumerate() {
            flat.text.extend_from_slice(literal.bytes_in(literals));
            let Some(column) = slots.get(slot) else { break };
            match table.columns.get(*column as usize).map(|column| &column.encoding) {
                Some(ColumnEncoding::Constant(value)) => flat.text.extend_from_slice(value),
                _ => flat.slots.push(FlatSlot {
                    text_position: flat.text.len(),
                    slot,
                    column: *column,
                    alphabet: alphabets.get(*column as usize).copied().unwrap_or(Alphabet::ANY),
                }),
            }
        }
        flat
    }

    /// The template of one line, which has no slots.
    pub fn of_line(line: &[u8]) -> Self {
        Self { text: line.to_vec(), slots: Vec::new() }
    }

    /// The text of a [`Segment::OtherValue`] without quotes around it. `None` if it has a slot.
    pub fn constant_value(&self, value: &Segment<'_>) -> Option<&[u8]> {
        let Segment::OtherValue(from, to) = *value else { return None };
        let ([b'"', text @ .., b'"'] | text) = Cursor { template: self, position: to }.text_since(from)?;
        Some(text)
    }

    /// Whether the value of a field begins with a digit and is a word in every line.
    pub fn is_number(&self, value: &Segment<'_>) -> bool {
        if let Segment::WholeValue { slot, .. } = value {
            let alphabet = self.slots.iter().find(|one| one.slot == *slot).map(|one| one.alphabet);
            return alphabet.is_some_and(|alphabet| alphabet.starts_with_digit() && alphabet.is_word());
        }
        self.constant_value(value).is_some_and(|text| !text.is_empty() && text.iter().all(u8::is_ascii_digit))
    }

    /// Number of bytes and slots.
    pub fn len(&self) -> usize {
        self.text.len() + self.slots.len()
    }

    /// Parts of the whole template.
    pub fn all_parts(&self) -> Vec<FlatPart<'_>> {
        let end = Position { text: self.text.len(), slot: self.slots.len() };
        self.parts(&Segment::Between(Position::default(), end))
    }

    /// Parts of `segment`.
    pub fn parts<'s>(&'s self, segment: &Segment<'s>) -> Vec<FlatPart<'s>> {
        let (from, to) = match segment {
            Segment::Replacement(text) => return vec![FlatPart::Text(text)],
            Segment::WholeValue { .. } | Segment::OtherValue(..) | Segment::Unproven => return Vec::new(),
            Segment::Between(from, to) => (*from, *to),
        };
        let text = |from: usize, to: usize| FlatPart::Text(self.text.get(from..to).unwrap_or(&[]));
        let mut parts = Vec::new();
        let mut at = from.text;
        for FlatSlot { text_position, slot, column, .. } in self.slots.get(from.slot..to.slot).unwrap_or(&[])
        {
            parts.extend([text(at, *text_position), FlatPart::Value { slot: *slot, column: *column }]);
            at = *text_position;
        }
        parts.push(text(at, to.text));
        parts
    }

    /// Cursor at the start.
    pub fn cursor(&self) -> Cursor<'_> {
        Cursor { template: self, position: Position::default() }
    }
}

/// The next element after a cursor.
#[derive(Clone, Copy, Debug)]
pub enum Next {
    /// A byte of the text.
    Byte(u8),
    /// A value of a column with this alphabet.
    Value(Alphabet),
    /// The template ends.
    End,
}

/// Reads a flat template from left to right.
#[derive(Clone, Copy, Debug)]
pub struct Cursor<'s> {
    template: &'s FlatTemplate,
    /// Position in front of the next element.
    pub position: Position,
}

impl<'s> Cursor<'s> {
    /// The next element.
    pub fn peek(&self) -> Next {
        match self.next_slot() {
            Some(slot) => Next::Value(slot.alphabet),
            None => self.template.text.get(self.position.text).map_or(Next::End, |byte| Next::Byte(*byte)),
        }
    }

    /// Column of the next element, if that is a value.
    pub fn column(&self) -> Option<u32> {
        self.next_slot().map(|slot| slot.column)
    }

    fn next_slot(&self) -> Option<&'s FlatSlot> {
        let slot = self.template.slots.get(self.position.slot);
        slot.filter(|slot| slot.text_position == self.position.text)
    }

    /// Advances past the next element.
    pub fn advance(&mut self) {
        match self.peek() {
            Next::Value(_) => self.position.slot += 1,
            Next::Byte(_) => self.position.text += 1,
            Next::End => {}
        }
    }

    /// Consumes the next byte if it equals `byte`, and returns whether it did.
    pub fn take(&mut self, byte: u8) -> bool {
        let is_next = matches!(self.peek(), Next::Byte(next) if next == byte);
        if is_next {
            self.advance();
        }
        is_next
    }

    /// Advances past all bytes that `is_skipped` accepts. Stops at a value.
    pub fn skip(&mut self, is_skipped: impl Fn(u8) -> bool) {
        while matches!(self.peek(), Next::Byte(byte) if is_skipped(byte)) {
            self.advance();
        }
    }

    /// Advances from inside a quoted string to just past its closing quote. Returns `None` if a value may end the string earlier.
    pub fn skip_quoted_string(&mut self) -> Option<()> {
        loop {
            let next = self.peek();
            self.advance();
            match next {
                Next::Byte(b'"') => return Some(()),
                Next::Byte(b'\\') => match self.peek() {
                    Next::Byte(_) => self.advance(),
                    Next::Value(_) | Next::End => return None,
                },
                Next::Byte(_) => {}
                Next::Value(alphabet) if alphabet.is_safe_in_quotes() => {}
                Next::Value(_) | Next::End => return None,
            }
        }
    }

    /// Returns the marker segment for the value of the projected `field`, which extends from `start` to the cursor.
    pub fn value_since(&self, start: Position, field: usize) -> Segment<'static> {
        match self.only_slot_since(start) {
            Some(slot) => Segment::WholeValue { slot, field },
            None => Segment::OtherValue(start, self.position),
        }
    }

    /// If only one slot, optionally in quotes, lies between `start` and the cursor, returns that slot.
    fn only_slot_since(&self, start: Position) -> Option<usize> {
        let [slot] = self.template.slots.get(start.slot..self.position.slot)? else { return None };
        let before = self.template.text.get(start.text..slot.text_position)?;
        let after = self.template.text.get(slot.text_position..self.position.text)?;
        (before == after && matches!(before, [] | [b'"'])).then_some(slot.slot)
    }

    /// The text from `start` to the cursor. `None` if there is a value in it.
    pub fn text_since(&self, start: Position) -> Option<&'s [u8]> {
        if start.slot != self.position.slot {
            return None;
        }
        self.template.text.get(start.text..self.position.text)
    }
}
