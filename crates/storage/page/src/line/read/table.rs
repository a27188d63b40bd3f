//! Reads the tables of the TEMPLATES section and checks them: a damaged section must neither cause a panic
//! nor take much memory.

use crate::line::layout::hex::{self, HexCase};
use crate::line::layout::index_coding::IndexCoding;
use crate::line::layout::integers::{DIGITS_MAX, IntegerLayout};
use crate::line::layout::reference::{Reference, Source, TimeFormat};
use crate::line::layout::span::Span;
use crate::line::layout::streams::{PADDING_BYTES, StreamClass, StreamHeader, StreamId};
use crate::line::layout::table::{Column, ColumnEncoding, LineTable, Table, Templates, encoding_byte};
use crate::line::layout::{COLUMNS_MAX, DEPTH_MAX, ROWS_MAX, TEMPLATES_MAX, TEXT_BYTES_MAX};
use base::{Error, Result};
use bytes::Bytes;
use model::varint;

/// The amount of the budget that each value of a reference column uses.
const REFERENCE_COST: u64 = 16;

impl LineTable {
    /// Reads the table of the lines and the literals after it from `padded`, which ends with [`PADDING_BYTES`] zeros. `streams` are the
    /// headers of all streams.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn read(padded: &Bytes, streams: &[StreamHeader]) -> Result<Self> {
        let mut input = &padded[..padded.len().saturating_sub(PADDING_BYTES)];
        let mut reader = TableReader { streams, next_stream: 0, literals_len: 0, budget: 0 };
        let table = reader.read_table(&mut input, 0, TEXT_BYTES_MAX as u32);
        let is_complete =
            |_: &Table| reader.next_stream == streams.len() && reader.literals_len as usize == input.len();
        let table =
            table.filter(is_complete).ok_or_else(|| Error::corrupt("column page: wrong templates"))?;
        Ok(Self { table, literals: padded.slice(padded.len().saturating_sub(input.len() + PADDING_BYTES)..) })
    }
}

struct TableReader<'a> {
    streams: &'a [StreamHeader],
    /// Index of the next stream. Streams are assigned to columns in the order in which they are stored.
    next_stream: usize,
    /// Bytes of all literals so far.
    literals_len: u32,
    /// The number of values and bytes that the remaining columns may still declare. In an intact page, this total is at most a few times
    /// the size of the text, so a damaged page is rejected before it allocates much memory.
    budget: u64,
}

fn take_u32(input: &mut &[u8]) -> Option<u32> {
    varint::take(input).and_then(|value| u32::try_from(value).ok())
}

fn take_byte(input: &mut &[u8]) -> Option<u8> {
    let (byte, rest) = input.split_first()?;
    *input = rest;
    Some(*byte)
}

impl TableReader<'_> {
    /// Takes the next stream, which must have the given `class` and, if `len` is set, that length.
    fn take_stream(&mut self, class: StreamClass, len: Option<usize>) -> Option<StreamId> {
        let header = self.streams.get(self.next_stream)?;
        self.next_stream += 1;
        let fits = header.class == class && len.is_none_or(|len| len == header.len);
        fits.then_some(StreamId(self.next_stream as u32 - 1))
    }

    fn spend(&mut self, amount: u64) -> Option<()> {
        self.budget = self.budget.checked_sub(amount)?;
        Some(())
    }

    /// Reads one table and, recursively, the tables nested in its columns. Returns `None` if it is damaged.
    /// The outermost table, at depth 0, sets the budget.
    fn read_table(&mut self, input: &mut &[u8], depth: usize, text_bytes_max: u32) -> Option<Table> {
        let rows = take_u32(input)?;
        let text_bytes = take_u32(input).filter(|bytes| *bytes <= text_bytes_max)?;
        if depth == 0 {
            if rows as usize > ROWS_MAX {
                return None;
            }
            self.budget = 4 * (DEPTH_MAX as u64 + 2) * (u64::from(text_bytes) + u64::from(rows));
        }
        self.spend(u64::from(text_bytes) + u64::from(rows))?;
        let template_coding = IndexCoding::from_byte(take_byte(input)?)?;
        let template_ids = self.take_stream(StreamClass::Numbers, None)?;
        let templates = self.read_templates(input)?;
        let column_count = take_u32(input).filter(|count| *count as usize <= COLUMNS_MAX + 1)?;
        if (0..templates.len()).any(|at| templates.slots(at).iter().any(|column| *column >= column_count)) {
            return None;
        }
        let mut columns = Vec::new();
        for _ in 0..column_count {
            let value_count = take_u32(input)?;
            self.spend(u64::from(value_count))?;
            let encoding = self.read_encoding(input, value_count, depth, text_bytes)?;
            columns.push(Column { value_count, encoding });
        }
        Some(Table { rows, text_bytes, template_coding, template_ids, templates, columns })
    }

    fn read_templates(&mut self, input: &mut &[u8]) -> Option<Templates> {
        let count = take_u32(input).filter(|count| *count as usize <= TEMPLATES_MAX)?;
        let mut templates = Templates::default();
        let mut slots = Vec::new();
        let mut literals = Vec::new();
        for _ in 0..count {
            // Each slot and each literal takes a byte of the input, which bounds the memory.
            let slot_count = take_u32(input).filter(|slots| *slots as usize <= input.len())?;
            for _ in 0..slot_count {
                slots.push(take_u32(input)?);
            }
            for _ in 0..=slot_count {
                let len = take_u32(input)?;
                literals.push(Span { start: self.literals_len, len });
                self.literals_len = self.literals_len.checked_add(len)?;
            }
            templates.push(literals.drain(..), slots.drain(..));
        }
        Some(templates)
    }

    fn read_encoding(
        &mut self,
        input: &mut &[u8],
        value_count: u32,
        depth: usize,
        text_bytes: u32,
    ) -> Option<ColumnEncoding> {
        let count = value_count as usize;
        Some(match take_byte(input)? {
            encoding_byte::CONSTANT => ColumnEncoding::Constant(varint::take_bytes(input)?.to_vec()),
            encoding_byte::INTEGER => {
                let layout = read_integer_layout(input).filter(|_| count > 0)?;
                let planes = self.take_stream(StreamClass::Numbers, Some(layout.planes_len(count)))?;
                ColumnEncoding::Integer { layout, planes }
            }
            encoding_byte::HEX => {
                let case = if take_byte(input)? == 0 { HexCase::Lower } else { HexCase::Upper };
                let digits = take_u32(input).filter(|digits| *digits > 0)?;
                self.spend(u64::from(value_count) * u64::from(digits))?;
                let len = hex::packed_len(digits as usize).checked_mul(count)?;
                let packed = self.take_stream(StreamClass::Packed, Some(len))?;
                ColumnEncoding::Hex { digits, case, packed }
            }
            encoding_byte::DICTIONARY => {
                let coding = IndexCoding::from_byte(take_byte(input)?)?;
                let entry_count = take_u32(input).filter(|entries| *entries <= value_count)?;
                let indexes = self.take_stream(StreamClass::Numbers, None)?;
                let lengths = self.take_stream(StreamClass::Numbers, None)?;
                let words = self.take_stream(StreamClass::Words, None)?;
                ColumnEncoding::Dictionary { entry_count, coding, indexes, lengths, words }
            }
            encoding_byte::RAW => ColumnEncoding::Raw {
                lengths: self.take_stream(StreamClass::Numbers, None)?,
                words: self.take_stream(StreamClass::Words, None)?,
            },
            encoding_byte::FIXED => {
                let value_len = take_u32(input).filter(|len| *len > 0)?;
                let len = (value_len as usize).checked_mul(count)?;
                let words = self.take_stream(StreamClass::Words, Some(len))?;
                ColumnEncoding::Fixed { value_len, words }
            }
            encoding_byte::TABLE if depth < DEPTH_MAX => {
                let table = self.read_table(input, depth + 1, text_bytes);
                ColumnEncoding::Table(Box::new(table.filter(|table| table.rows == value_count)?))
            }
            encoding_byte::METADATA => {
                let name = std::str::from_utf8(varint::take_bytes(input)?).ok()?;
                let rows = self.take_rows(value_count)?;
                ColumnEncoding::Reference(Reference { rows, source: Source::Metadata(name.to_owned()) })
            }
            encoding_byte::TIME => {
                let format =
                    TimeFormat::from_bytes([take_byte(input)?, take_byte(input)?, take_byte(input)?])?;
                let rows = self.take_rows(value_count)?;
                let source = Source::Time(format, self.take_stream(StreamClass::Numbers, None)?);
                ColumnEncoding::Reference(Reference { rows, source })
            }
            _ => return None,
        })
    }

    /// Takes the stream that lists the rows of a reference. A reference's values need no stored bytes, so
    /// only the budget limits their number.
    fn take_rows(&mut self, value_count: u32) -> Option<StreamId> {
        self.spend(u64::from(value_count) * REFERENCE_COST)?;
        self.take_stream(StreamClass::Numbers, None)
    }
}

fn read_integer_layout(input: &mut &[u8]) -> Option<IntegerLayout> {
    let delta = take_byte(input)?;
    let plane_count = take_byte(input)?;
    let fixed_digits = take_byte(input)?;
    let base = varint::take(input)?;
    let is_valid = delta <= 1 && (1..=8).contains(&plane_count) && usize::from(fixed_digits) <= DIGITS_MAX;
    is_valid.then_some(IntegerLayout { base, is_delta: delta != 0, plane_count, fixed_digits })
}
