//! Represents a template as a list of elements, each a literal byte or a value, so that text can be matched
//! against the template without reading its values.
//!
//! For a value, only the bytes that it may contain are known. `run`, `compare_text` and `find` either give a
//! result that holds for all values, or name the value on which the result depends. The caller can then learn
//! more about that value: `read_bytes_of` reads the exact set of bytes from its column, and `variants`
//! replaces it with each template of its nested table.

use crate::line::fields::flat_template::{FlatTemplate, Next, Position};
use crate::line::layout::alphabet::Alphabet;
use crate::line::layout::table::{Column, ColumnEncoding, Table};
use crate::line::read::Reader;
use base::Result;
use model::fields::ByteSet;
use model::varint;
use std::ops::Range;

/// Bytes and values of a template.
#[derive(Clone, Debug)]
pub struct Elements<'t>(Vec<Element<'t>>);

/// A byte or a value.
#[derive(Clone, Debug)]
pub struct Element<'t> {
    kind: ElementKind<'t>,
    /// Whether it belongs to a nested template that replaces a value.
    pub is_nested: bool,
    /// The template position just before this element. Nested elements have the positions of the value that they replace.
    pub start: Position,
    /// The template position just after this element.
    pub end: Position,
}

#[derive(Clone, Debug)]
enum ElementKind<'t> {
    Byte(u8),
    Value(&'t Column, PossibleBytes),
}

/// Bytes that the values of a column can have.
#[derive(Clone, Debug)]
enum PossibleBytes {
    /// Bytes that the alphabet does not exclude. Values may be empty.
    Alphabet(Alphabet),
    /// Exactly these bytes.
    Known { bytes: ByteSet, is_never_empty: bool },
}

impl PossibleBytes {
    fn contains(&self, byte: u8) -> bool {
        match self {
            Self::Alphabet(alphabet) => !alphabet.excludes(byte),
            Self::Known { bytes, .. } => bytes.contains(byte),
        }
    }

    fn digits(digits: &[u8]) -> Self {
        Self::Known { bytes: digits.iter().copied().collect(), is_never_empty: true }
    }

    /// Possible bytes of `column` without reading it.
    fn of_column(column: &Column, alphabet: Alphabet) -> Self {
        match &column.encoding {
            ColumnEncoding::Integer { .. } => Self::digits(b"0123456789"),
            ColumnEncoding::Hex { .. } => Self::digits(b"0123456789abcdefABCDEF"),
            ColumnEncoding::Reference(reference) => Self::digits(reference.source.bytes()),
            _ => Self::Alphabet(alphabet),
        }
    }
}

/// Reports that a result depends on the content of a value.
pub struct Ambiguity {
    /// Position of the value in the elements.
    pub value: usize,
}

/// Result of comparing elements with a text.
pub enum Comparison {
    /// The text matches, and ends just before this element.
    MatchUpTo(usize),
    /// The result depends on this value.
    DependsOn(usize),
    /// The text does not match.
    Mismatch,
}

impl<'t> Elements<'t> {
    /// Elements of `template`, which belongs to `table`.
    pub fn new(template: &FlatTemplate, table: &'t Table) -> Self {
        let mut elements = Vec::new();
        let mut cursor = template.cursor();
        loop {
            let start = cursor.position;
            let column = cursor.column();
            let kind = match cursor.peek() {
                Next::End => return Self(elements),
                Next::Byte(byte) => ElementKind::Byte(byte),
                Next::Value(alphabet) => {
                    let column = column.and_then(|column| table.columns.get(column as usize));
                    // Tables are checked when they are read, so each slot has a column.
                    let Some(column) = column else { return Self(elements) };
                    ElementKind::Value(column, PossibleBytes::of_column(column, alphabet))
                }
            };
            cursor.advance();
            elements.push(Element { kind, is_nested: false, start, end: cursor.position });
        }
    }

    pub fn len(&self) -> usize {
        self.0.len()
    }

    pub fn get(&self, at: usize) -> Option<&Element<'t>> {
        self.0.get(at)
    }

    /// Returns the range of the element at `at`. For a nested element, the range includes the following elements that replace the
    /// same value.
    pub fn group(&self, at: usize) -> Range<usize> {
        let rest = self.0.get(at..).unwrap_or(&[]);
        let Some(first) = rest.first().filter(|first| first.is_nested) else { return at..at + 1 };
        let is_in_group = |element: &&Element<'t>| element.is_nested && element.start == first.start;
        at..at + rest.iter().take_while(is_in_group).count()
    }

    /// Reads the column of the value at `at` to find out which bytes it contains. Returns false if these are already known, or if the
    /// column is a nested table.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn read_bytes_of(&mut self, at: usize, reader: &Reader<'_>) -> Result<bool> {
        let Some(Element { kind, .. }) = self.0.get_mut(at) else { return Ok(false) };
        let ElementKind::Value(column, possible_bytes @ PossibleBytes::Alphabet(_)) = kind else {
            return Ok(false);
        };
        let (lengths, words) = match &column.encoding {
            ColumnEncoding::Dictionary { lengths, words, .. } | ColumnEncoding::Raw { lengths, words } => {
                (Some(*lengths), *words)
            }
            ColumnEncoding::Fixed { words, .. } => (None, *words),
            _ => return Ok(false),
        };
        let mut is_never_empty = true;
        if let Some(lengths) = lengths {
            let mut lengths = reader.streams.get(lengths)?.bytes;
            while let Some(length) = varint::take(&mut lengths) {
                is_never_empty &= length > 0;
            }
        }
        let mut occurs = [false; 256];
        reader.streams.get(words)?.bytes.iter().for_each(|byte| occurs[usize::from(*byte)] = true);
        let bytes = ByteSet::from_fn(|byte| occurs[usize::from(byte)]);
        *possible_bytes = PossibleBytes::Known { bytes, is_never_empty };
        Ok(true)
    }

    /// Expands the value at `at`, whose column is a nested table: yields the elements once for each template
    /// in that table, with the template in place of the value. Yields nothing for other columns.
    pub fn variants(&self, at: usize, literals: &[u8]) -> impl Iterator<Item = Self> {
        let element = self.0.get(at);
        let nested = element.and_then(|element| match &element.kind {
            ElementKind::Value(Column { encoding: ColumnEncoding::Table(table), .. }, _) => {
                Some((element, table))
            }
            _ => None,
        });
        nested.into_iter().flat_map(move |(element, table)| {
            let templates = 0..table.templates.len();
            templates.map(move |template| self.replace_value(at, element, table, template, literals))
        })
    }

    fn replace_value(
        &self,
        at: usize,
        value: &Element<'t>,
        table: &'t Table,
        template: usize,
        literals: &[u8],
    ) -> Self {
        let (front, rest) = self.0.split_at(at);
        let mut elements = front.to_vec();
        let mut push =
            |kind: ElementKind<'t>| elements.push(Element { kind, is_nested: true, ..value.clone() });
        let mut slots = table.templates.slots(template).iter();
        for literal in table.templates.literals(template) {
            literal.bytes_in(literals).iter().for_each(|byte| push(ElementKind::Byte(*byte)));
            match slots.next().and_then(|column| table.columns.get(*column as usize)) {
                Some(Column { encoding: ColumnEncoding::Constant(value), .. }) => {
                    value.iter().for_each(|byte| push(ElementKind::Byte(*byte)));
                }
                Some(column) => {
                    push(ElementKind::Value(column, PossibleBytes::of_column(column, Alphabet::ANY)));
                }
                None => {}
            }
        }
        elements.extend(rest.iter().skip(1).cloned());
        Self(elements)
    }

    /// Skips the run of bytes from the set `bytes` that starts at `at`, and returns the element at which it
    /// ends, with an ambiguity if the run may be empty. Fails if a value may contain other bytes, so that the
    /// run may end inside it.
    pub fn run(&self, at: usize, bytes: &ByteSet) -> Result<(usize, Option<Ambiguity>), Ambiguity> {
        let mut may_be_empty = Some(Ambiguity { value: at });
        for (here, element) in self.0.iter().enumerate().skip(at) {
            match &element.kind {
                ElementKind::Byte(byte) if bytes.contains(*byte) => may_be_empty = None,
                ElementKind::Byte(_) => return Ok((here, may_be_empty)),
                ElementKind::Value(_, possible_bytes) => {
                    if (0..=u8::MAX).any(|byte| possible_bytes.contains(byte) && !bytes.contains(byte)) {
                        return Err(Ambiguity { value: here });
                    }
                    match possible_bytes {
                        PossibleBytes::Known { is_never_empty: true, .. } => may_be_empty = None,
                        _ => may_be_empty = may_be_empty.map(|_| Ambiguity { value: here }),
                    }
                }
            }
        }
        Ok((self.len(), may_be_empty))
    }

    /// Compares the element at `at` with a single byte of `bytes`.
    pub fn compare_byte(&self, at: usize, bytes: &ByteSet) -> Comparison {
        match self.0.get(at).map(|element| &element.kind) {
            Some(ElementKind::Byte(byte)) if bytes.contains(*byte) => Comparison::MatchUpTo(at + 1),
            Some(ElementKind::Value(..)) => Comparison::DependsOn(at),
            Some(ElementKind::Byte(_)) | None => Comparison::Mismatch,
        }
    }

    /// Compares the elements from `at` on with `text`.
    pub fn compare_text(&self, at: usize, text: &[u8]) -> Comparison {
        let mut at = at;
        let mut rest = text;
        let mut maybe_empty_value = None;
        while let Some((first, tail)) = rest.split_first() {
            match self.0.get(at).map(|element| &element.kind) {
                Some(ElementKind::Byte(byte)) if byte == first => rest = tail,
                Some(ElementKind::Byte(_)) | None => return Comparison::Mismatch,
                Some(ElementKind::Value(_, possible_bytes)) if possible_bytes.contains(*first) => {
                    return Comparison::DependsOn(at);
                }
                // The text can only match if this value is empty.
                Some(ElementKind::Value(..)) => maybe_empty_value = Some(at),
            }
            at += 1;
        }
        maybe_empty_value.map_or(Comparison::MatchUpTo(at), Comparison::DependsOn)
    }

    /// Finds the first occurrence of `text` from `at` on. If the result depends on a value, the error also gives the first element at which
    /// the text may start.
    pub fn find(&self, at: usize, text: &[u8]) -> Result<Option<Range<usize>>, (usize, Ambiguity)> {
        for (start, element) in self.0.iter().enumerate().skip(at) {
            match &element.kind {
                ElementKind::Value(_, possible_bytes) if self.can_start_in(start, possible_bytes, text) => {
                    return Err((start, Ambiguity { value: start }));
                }
                ElementKind::Value(..) => {}
                ElementKind::Byte(_) => match self.compare_text(start, text) {
                    Comparison::MatchUpTo(end) => return Ok(Some(start..end)),
                    Comparison::DependsOn(value) => return Err((start, Ambiguity { value })),
                    Comparison::Mismatch => {}
                },
            }
        }
        Ok(None)
    }

    /// Whether `text` can start within the value at `at`: either the value can contain all of it, or the
    /// value can end with a prefix of it and the following elements can match the rest.
    fn can_start_in(&self, at: usize, possible_bytes: &PossibleBytes, text: &[u8]) -> bool {
        let prefix_len = text.iter().take_while(|byte| possible_bytes.contains(**byte)).count();
        let can_continue = |len: usize| {
            let rest = text.get(len..).unwrap_or(&[]);
            !matches!(self.compare_text(at + 1, rest), Comparison::Mismatch)
        };
        prefix_len == text.len() && prefix_len > 0 || (1..=prefix_len).any(can_continue)
    }
}
