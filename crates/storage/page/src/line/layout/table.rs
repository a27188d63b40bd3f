//! Tables of templates and columns.
//!
//! The lines `GET /cart took 5 ms` and `GET /cart took 31 ms` have the template `GET /cart took <0> ms`: two
//! literals, and between them a slot that takes its values from column 0. Column 0 holds 5 and 31. A column
//! whose values have a structure of their own, such as IP addresses, is stored as a nested table.

use super::hex::HexCase;
use super::index_coding::IndexCoding;
use super::integers::IntegerLayout;
use super::reference::Reference;
use super::span::Span;
use super::streams::StreamId;
use bytes::Bytes;

/// A list of texts, stored as templates and columns of values. The outermost table holds the lines of a page. A nested table holds the
/// values of one column.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Table {
    /// Number of texts.
    pub rows: u32,
    pub text_bytes: u32,
    /// Coding of `template_ids`.
    pub template_coding: IndexCoding,
    /// The template of each text, by its position in `templates`.
    pub template_ids: StreamId,
    pub templates: Templates,
    pub columns: Vec<Column>,
}

/// Templates of a table: literals, and slots for values between them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Templates {
    /// Literals of all templates, one more for each template than it has slots. They are spans of the page's
    /// literals, or of the lines while these are being encoded.
    literals: Vec<Span>,
    /// The column that fills each slot, for all templates in order.
    slots: Vec<u32>,
    /// The offset in `slots` at which each template's slots end.
    slot_ends: Vec<u32>,
}

/// The values that fill a column's slots, ordered by text and then by slot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Column {
    /// Number of values.
    pub value_count: u32,
    /// Encoding of the values.
    pub encoding: ColumnEncoding,
}

/// Encoding of a column's values.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ColumnEncoding {
    /// All values are equal to these bytes.
    Constant(Vec<u8>),
    /// Decimal numbers.
    Integer {
        /// Parameters of the planes.
        layout: IntegerLayout,
        /// Byte planes.
        planes: StreamId,
    },
    /// Hexadecimal values that all have the same number of digits.
    Hex {
        /// Digits of each value.
        digits: u32,
        /// Letter case of all values.
        case: HexCase,
        /// The packed digits, two per byte.
        packed: StreamId,
    },
    /// Distinct values, and for each value its index among them.
    Dictionary {
        /// Number of distinct values.
        entry_count: u32,
        /// Coding of `indexes`.
        coding: IndexCoding,
        /// The index of each value.
        indexes: StreamId,
        /// Length of each distinct value, varints.
        lengths: StreamId,
        /// The distinct values in the order of first use, without separators.
        words: StreamId,
    },
    /// Values as text.
    Raw {
        /// Length of each value, varints.
        lengths: StreamId,
        /// The values without separators.
        words: StreamId,
    },
    /// Values as text, all of one length.
    Fixed {
        /// Length of each value in bytes.
        value_len: u32,
        /// The values without separators.
        words: StreamId,
    },
    /// Values as texts of a nested table.
    Table(Box<Table>),
    /// Values that repeat the times or the metadata of their rows.
    Reference(Reference),
}

/// Stored byte of each [`ColumnEncoding`].
pub mod encoding_byte {
    pub const CONSTANT: u8 = 0;
    pub const INTEGER: u8 = 1;
    pub const HEX: u8 = 2;
    pub const DICTIONARY: u8 = 3;
    pub const RAW: u8 = 4;
    pub const FIXED: u8 = 5;
    pub const TABLE: u8 = 6;
    pub const METADATA: u8 = 7;
    pub const TIME: u8 = 8;
}

impl Table {
    /// Whether this table or any nested table has a reference column.
    pub fn has_references(&self) -> bool {
        self.columns.iter().any(|column| match &column.encoding {
            ColumnEncoding::Table(table) => table.has_references(),
            other => matches!(other, ColumnEncoding::Reference(_)),
        })
    }
}

impl Templates {
    /// Number of templates.
    pub fn len(&self) -> usize {
        self.slot_ends.len()
    }

    /// Appends a template. It has one more literal than slots.
    pub fn push(&mut self, literals: impl IntoIterator<Item = Span>, slots: impl IntoIterator<Item = u32>) {
        self.literals.extend(literals);
        self.slots.extend(slots);
        self.slot_ends.push(self.slots.len() as u32);
    }

    fn first_slot(&self, template: usize) -> usize {
        let previous = template.checked_sub(1).and_then(|previous| self.slot_ends.get(previous));
        previous.map_or(0, |end| *end as usize)
    }

    /// Columns of the slots of `template`.
    pub fn slots(&self, template: usize) -> &[u32] {
        let end = self.slot_ends.get(template).map_or(0, |end| *end as usize);
        self.slots.get(self.first_slot(template)..end).unwrap_or(&[])
    }

    /// Returns the literals of `template`, which come before, between and after its slots.
    pub fn literals(&self, template: usize) -> &[Span] {
        let start = self.first_slot(template) + template;
        self.literals.get(start..=start + self.slots(template).len()).unwrap_or(&[])
    }

    pub fn all_literals(&self) -> impl Iterator<Item = &Span> {
        self.literals.iter()
    }

    /// Replaces the column of each slot: column `c` becomes `new_columns[c]`.
    pub fn renumber_columns(&mut self, new_columns: &[u32]) {
        for slot in &mut self.slots {
            *slot = new_columns.get(*slot as usize).copied().unwrap_or(*slot);
        }
    }

    /// Appends the literals from `text` to `literals`, and updates their spans to point into `literals`.
    pub fn copy_literals(&mut self, text: &[u8], literals: &mut Vec<u8>) {
        for literal in &mut self.literals {
            let start = literals.len();
            literals.extend_from_slice(literal.bytes_in(text));
            *literal = Span::new(start..literals.len());
        }
    }
}

/// The outermost table of a page and the literals of all its tables.
#[derive(Debug)]
pub struct LineTable {
    /// Templates and columns of the lines.
    pub table: Table,
    /// The literals of all tables, followed by [`PADDING_BYTES`](super::streams::PADDING_BYTES) zeros.
    pub literals: Bytes,
}
