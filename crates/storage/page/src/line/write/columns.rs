//! Column writer: chooses the encoding of a column and stores its values.
//!
//! The first encoding that suits all values wins, in this order: constant, integers, dictionary, hexadecimal
//! digits, nested table, raw. In lines such as `GET /cart took 5 ms as 04f3a17b`, the column with 5 holds
//! integers, and the column with 04f3a17b packed hexadecimal digits.

use super::Encoder;
use super::compare::is_equal;
use super::dictionary::Dictionary;
use super::hex::HexPacker;
use super::integers::IntegerColumn;
use super::streams::StreamWriter;
use super::tokenizer::{TokenizerMode, is_uuid, tokenize_digits};
use crate::filter::gram::ID_BYTES_MIN;
use crate::line::layout::DEPTH_MAX;
use crate::line::layout::alphabet::{Alphabet, AlphabetBuilder};
use crate::line::layout::hex;
use crate::line::layout::index_coding::IndexCoding;
use crate::line::layout::span::Span;
use crate::line::layout::streams::{StreamClass, StreamId};
use crate::line::layout::table::{Column, ColumnEncoding, Table};
use model::varint;

/// Number of values that are sampled for spaces, `=` and punctuation to choose the tokenizer mode.
const PROBE_VALUES: usize = 16;
/// With fewer values, a nested table would take more for its literals than it saves.
const TABLE_VALUES_MIN: usize = 8;
/// Values with fewer digits are not packed.
const HEX_DIGITS_MIN: u32 = 5;
/// Minimum number of values per entry for a dictionary to be used.
const VALUES_PER_ENTRY: usize = 3;
/// Minimum number of values per dictionary entry in a numeric column. It is higher because numbers in byte planes are already smaller than
/// text.
const NUMBERS_PER_ENTRY: usize = 4;

/// With fewer values, a column is not split into name parts.
const NAME_PARTS_VALUES_MIN: usize = 64;
/// A table of name parts must take at most three quarters of the size of the raw values, because raw values are faster to read.
const NAME_PARTS_SIZE_MAX: (usize, usize) = (3, 4);
/// Values that are compressed to estimate the size of a raw column.
const RAW_SAMPLE_VALUES: usize = 2048;

impl Encoder<'_> {
    /// Stores `values` as a column of a table of depth `depth`.
    pub fn write_column(&mut self, values: &[Span], depth: usize) -> Column {
        let encoding = match self.rows {
            Some(rows) => self.encode_with_references(rows, values, depth),
            None => self.encode_values(values, depth),
        };
        Column { value_count: values.len() as u32, encoding }
    }

    /// Stores the values of several small columns as one raw column.
    pub fn write_merged_column(&mut self, values: &[Span]) -> Column {
        Column { value_count: values.len() as u32, encoding: self.encode_raw(values, false) }
    }

    /// Adds the filter keys of all ids in `values`, which are stored in `column`.
    pub fn add_id_keys(&mut self, values: &[Span], column: &Column) {
        let streams = &self.streams;
        let id_keys = &mut self.id_keys;
        match &column.encoding {
            ColumnEncoding::Constant(value) => id_keys.add_distinct_ids(value),
            ColumnEncoding::Hex { digits, .. } if *digits as usize >= ID_BYTES_MIN => {
                id_keys.reserve(values.len());
                values.iter().for_each(|value| id_keys.add_id(value.bytes_in(self.text)));
            }
            ColumnEncoding::Hex { .. } => {}
            ColumnEncoding::Dictionary { lengths, words, .. } | ColumnEncoding::Raw { lengths, words } => {
                stored_values(streams, *lengths, *words).for_each(|value| id_keys.add_distinct_ids(value));
            }
            _ => {
                let long_values = values.iter().filter(|value| value.len as usize >= ID_BYTES_MIN);
                long_values.for_each(|value| id_keys.add_distinct_ids(value.bytes_in(self.text)));
            }
        }
    }

    /// Adds `values`, which are stored in `column`, to `self.parts` if that is being collected. A constant or
    /// a dictionary adds each distinct value only once.
    pub fn add_parts(&mut self, values: &[Span], column: &Column) {
        let Some(parts) = &mut self.parts else { return };
        match &column.encoding {
            ColumnEncoding::Constant(value) => parts.extend([value.as_slice()]),
            ColumnEncoding::Dictionary { lengths, words, .. } => {
                parts.extend(stored_values(&self.streams, *lengths, *words));
            }
            _ => parts.extend(values.iter().map(|value| value.bytes_in(self.text))),
        }
    }

    /// Alphabet of `values`, which are stored in `column`.
    pub fn alphabet(&self, values: &[Span], column: &Column) -> Alphabet {
        let of_values = || Alphabet::of_values(values.iter().map(|value| value.bytes_in(self.text)));
        match &column.encoding {
            // Readers treat a constant as part of the template and do not need its alphabet.
            ColumnEncoding::Constant(_) | ColumnEncoding::Integer { .. } => Alphabet::NUMBERS,
            ColumnEncoding::Hex { .. } => Alphabet::WORDS,
            ColumnEncoding::Dictionary { lengths, words, .. } | ColumnEncoding::Raw { lengths, words } => {
                Alphabet::of_values(stored_values(&self.streams, *lengths, *words))
            }
            ColumnEncoding::Table(table) => {
                let mut builder = AlphabetBuilder::default();
                self.add_table_bytes(table, &mut builder);
                let first_bytes = values.iter().filter_map(|value| value.bytes_in(self.text).first());
                builder.finish(first_bytes.copied()).unwrap_or_else(of_values)
            }
            ColumnEncoding::Fixed { .. } | ColumnEncoding::Reference(_) => of_values(),
        }
    }

    /// Adds all bytes that occur in the texts of `table`.
    fn add_table_bytes(&self, table: &Table, builder: &mut AlphabetBuilder) {
        for literal in table.templates.all_literals() {
            builder.add(literal.bytes_in(&self.literals));
        }
        for column in &table.columns {
            match &column.encoding {
                ColumnEncoding::Constant(value) => builder.add(value),
                // Letters and digits belong to no byte class.
                ColumnEncoding::Integer { .. } | ColumnEncoding::Hex { .. } => {}
                ColumnEncoding::Dictionary { words, .. }
                | ColumnEncoding::Raw { words, .. }
                | ColumnEncoding::Fixed { words, .. } => builder.add(self.streams.bytes(*words)),
                ColumnEncoding::Table(inner) => self.add_table_bytes(inner, builder),
                ColumnEncoding::Reference(reference) => builder.add(reference.source.bytes()),
            }
        }
    }

    /// Stores `values` in the first encoding that suits them all.
    pub fn encode_values(&mut self, values: &[Span], depth: usize) -> ColumnEncoding {
        let text = self.text;
        let first = values.first().map_or(&[][..], |span| span.bytes_in(text));
        if values.iter().all(|value| is_equal(value.bytes_in(text), first)) {
            self.word_grams.add(first);
            return ColumnEncoding::Constant(first.to_vec());
        }
        if let Some(encoding) = self.encode_integers(values) {
            return encoding;
        }
        if let Some(encoding) = self.encode_dictionary(values, VALUES_PER_ENTRY) {
            return encoding;
        }
        let has_fixed_len = values.iter().all(|value| value.len as usize == first.len());
        if has_fixed_len && let Some(encoding) = self.encode_hex(values) {
            return encoding;
        }
        if depth < DEPTH_MAX && values.len() >= TABLE_VALUES_MIN && !are_opaque(text, values) {
            let is_like_line = |value: &Span| memchr::memchr2(b' ', b'=', value.bytes_in(text)).is_some();
            let has_lines = values.iter().take(PROBE_VALUES).any(is_like_line);
            let mode = if has_lines { TokenizerMode::Words } else { TokenizerMode::Digits };
            if let Some(table) = self.write_table(values, mode, depth + 1) {
                return ColumnEncoding::Table(Box::new(table));
            }
            if let Some(table) = self.write_name_parts(values, depth) {
                return ColumnEncoding::Table(Box::new(table));
            }
        }
        self.encode_raw(values, has_fixed_len)
    }

    /// Splits `values` with `TokenizerMode::NameParts` and stores them as a nested table, if that takes
    /// clearly fewer bytes than raw values. Otherwise it removes the streams and literals that the attempt
    /// added.
    fn write_name_parts(&mut self, values: &[Span], depth: usize) -> Option<Table> {
        let text = self.text;
        let has_separator =
            |value: &Span| value.bytes_in(text).iter().any(|byte| !byte.is_ascii_alphanumeric());
        if values.len() < NAME_PARTS_VALUES_MIN || !values.iter().take(PROBE_VALUES).any(has_separator) {
            return None;
        }
        let first_stream = self.streams.len();
        let literals_len = self.literals.len();
        let table = self.write_table(values, TokenizerMode::NameParts, depth + 1);
        let stored_bytes = table.as_ref().and_then(|_| self.streams.estimate_stored_bytes(first_stream).ok());
        let table_streams = self.streams.split_off(first_stream);
        let bytes_max = || {
            let (part, whole) = NAME_PARTS_SIZE_MAX;
            self.estimate_raw_bytes(values).map(|bytes| bytes * part / whole)
        };
        if stored_bytes.is_some() && stored_bytes <= bytes_max() {
            self.streams.append(table_streams);
            return table;
        }
        self.literals.truncate(literals_len);
        None
    }

    /// Estimated stored size in bytes of `values` in a raw column.
    fn estimate_raw_bytes(&self, values: &[Span]) -> Option<usize> {
        let sample = values.get(..RAW_SAMPLE_VALUES).unwrap_or(values);
        let mut streams = StreamWriter::default();
        let words = sample.iter().flat_map(|value| value.bytes_in(self.text)).copied().collect();
        streams.add(StreamClass::Words, words);
        Some(streams.estimate_stored_bytes(0).ok()? * values.len() / sample.len().max(1))
    }

    fn encode_integers(&mut self, values: &[Span]) -> Option<ColumnEncoding> {
        let column = IntegerColumn::parse(self.text, values)?;
        let stats = column.stats();
        if stats.prefers_small_dictionary()
            && let Some((first_positions, indexes)) = column.small_dictionary()
        {
            let entries = first_positions.iter().filter_map(|at| values.get(*at)).copied();
            return Some(self.write_dictionary(&entries.collect::<Vec<_>>(), &indexes));
        }
        if stats.prefers_dictionary()
            && let Some(encoding) = self.encode_dictionary(values, NUMBERS_PER_ENTRY)
        {
            return Some(encoding);
        }
        let (layout, planes) = column.encode(&stats);
        let plane_len = planes.len() / usize::from(layout.plane_count);
        let planes = self.streams.add_parts(StreamClass::Numbers, planes, plane_len);
        Some(ColumnEncoding::Integer { layout, planes })
    }

    fn encode_dictionary(&mut self, values: &[Span], values_per_entry: usize) -> Option<ColumnEncoding> {
        let dictionary = Dictionary::build(self.text, values, values_per_entry, &self.hasher)?;
        Some(self.write_dictionary(&dictionary.entries, &dictionary.indexes))
    }

    fn write_dictionary(&mut self, entries: &[Span], indexes: &[u32]) -> ColumnEncoding {
        let coding = match self.rows {
            Some(_) => IndexCoding::choose_for_dictionary(indexes, entries.len()),
            None => IndexCoding::byte_planes(entries.len()),
        };
        let encoded = coding.encode(indexes);
        let indexes = self.streams.add_parts(StreamClass::Numbers, encoded, indexes.len());
        let (lengths, words) = self.write_words(entries);
        ColumnEncoding::Dictionary { entry_count: entries.len() as u32, coding, indexes, lengths, words }
    }

    fn encode_hex(&mut self, values: &[Span]) -> Option<ColumnEncoding> {
        let digits = values.first()?.len;
        if digits < HEX_DIGITS_MIN {
            return None;
        }
        let mut packer = HexPacker::with_capacity(values.len() * hex::packed_len(digits as usize));
        let mut case = None;
        for value in values {
            case = Some(packer.add(value.bytes_in(self.text))?);
        }
        let packed = self.streams.add(StreamClass::Packed, packer.packed);
        Some(ColumnEncoding::Hex { digits, case: case?, packed })
    }

    fn encode_raw(&mut self, values: &[Span], has_fixed_len: bool) -> ColumnEncoding {
        match values.first() {
            Some(first) if has_fixed_len && first.len > 0 => {
                ColumnEncoding::Fixed { value_len: first.len, words: self.write_joined(values) }
            }
            _ => {
                let (lengths, words) = self.write_words(values);
                ColumnEncoding::Raw { lengths, words }
            }
        }
    }

    /// Adds a stream with the lengths of `values` and one with their bytes.
    fn write_words(&mut self, values: &[Span]) -> (StreamId, StreamId) {
        let mut lengths = Vec::with_capacity(values.len());
        values.iter().for_each(|value| varint::put(&mut lengths, u64::from(value.len)));
        (self.streams.add(StreamClass::Numbers, lengths), self.write_joined(values))
    }

    /// Adds a stream with the bytes of `values`.
    fn write_joined(&mut self, values: &[Span]) -> StreamId {
        let mut words = Vec::with_capacity(values.iter().map(|value| value.len as usize).sum());
        for value in values {
            words.extend_from_slice(value.bytes_in(self.text));
            self.word_grams.add(value.bytes_in(self.text));
        }
        self.streams.add(StreamClass::Words, words)
    }
}

/// Whether the first `values` are not worth splitting into columns, because most are UUIDs or all are single ids.
fn are_opaque(text: &[u8], values: &[Span]) -> bool {
    let first = || values.iter().take(PROBE_VALUES).map(|value| value.bytes_in(text));
    let is_one_id = |value: &[u8]| {
        value.iter().all(u8::is_ascii_alphanumeric)
            && !value.iter().all(u8::is_ascii_digit)
            && tokenize_digits(value).first().is_some_and(|part| part.len as usize == value.len())
    };
    first().filter(|value| is_uuid(value)).count() * 2 > first().count() || first().all(is_one_id)
}

/// Values of a dictionary or raw column, read back from its streams.
fn stored_values(streams: &StreamWriter, lengths: StreamId, words: StreamId) -> impl Iterator<Item = &[u8]> {
    let mut lengths = streams.bytes(lengths);
    let mut words = streams.bytes(words);
    std::iter::from_fn(move || {
        let (value, rest) = words.split_at_checked(varint::take(&mut lengths)? as usize)?;
        words = rest;
        Some(value)
    })
}
