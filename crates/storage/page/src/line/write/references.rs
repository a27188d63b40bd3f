//! Finds the values in lines that repeat the time or the metadata of their rows, and stores columns of them as references.
//!
//! The encoder tries each of these encodings for such a column and keeps the smallest:
//!
//! | way | example of a value |
//! |---|---|
//! | as any other column | |
//! | a [`Reference`] | `08:43:19.125` |
//! | a table whose only slots are references, so that zstd sees all else in one piece | `08:43:19.125 INFO trace=5b8aa5a2d2c872e8 paid` |

use super::Encoder;
use super::compare::is_equal;
use super::streams::StreamWriter;
use crate::codec;
use crate::line::layout::reference::{
    CLOCK_LEN, FRACTION_DIGITS_MAX, NUMBER_DIGITS_MAX, Reference, Source, TimeFormat, TimeStyle, is_id,
};
use crate::line::layout::span::Span;
use crate::line::layout::streams::{StreamClass, StreamId};
use crate::line::layout::table::{ColumnEncoding, Table, Templates};
use crate::line::layout::{DEPTH_MAX, TEMPLATES_MAX};
use base::unit::SECOND_NS;
use hashbrown::HashMap;
use model::{LabelsRef, varint};

/// With fewer values, a reference saves less than it costs.
const VALUES_MIN: usize = 32;
/// Number of evenly spaced values that are sampled to decide whether an encoding is worth trying.
const PROBE_VALUES: usize = 32;
/// Maximum number of metadata ids to search for in a row's line, and maximum number of times of day to use per text.
const SOURCES_MAX: usize = 4;
/// Maximum number of columns in a reference table.
const COLUMNS_MAX: usize = 32;
/// References are used only if they need at most this percentage of the usual encoding's bytes, because they take longer to read.
const WORTH_PERCENT: usize = 90;
/// The usual encoding is first tried on one in this many of the values, if that sample has at least [`SAMPLE_VALUES_MIN`] values.
const SAMPLE_SHARE: usize = 8;
const SAMPLE_VALUES_MIN: usize = 128;
/// The usual encoding is not tried on all values if the sample suggests that it takes this many times more bytes than references. The
/// margin is needed because a sample compresses worse than the whole column.
const CLEAR_RATIO: usize = 4;
/// Minimum ratio of texts to templates in a reference table, in percent: 150 means three texts for two
/// templates. Each template makes a search slower.
const TEXTS_PER_TEMPLATE_PERCENT: usize = 150;

/// Times and metadata of the rows whose lines are encoded.
#[derive(Debug)]
pub struct RowSources<'a> {
    /// Time of each row, Unix nanoseconds.
    pub ts_ns: &'a [i64],
    /// Metadata of each row.
    pub metadata: Vec<LabelsRef<'a>>,
}

/// The timestamps and metadata of the rows, and the span of each row's line.
#[derive(Clone, Copy, Debug)]
pub struct Rows<'a> {
    pub sources: &'a RowSources<'a>,
    pub lines: &'a [Span],
}

impl<'a> Rows<'a> {
    /// Returns the row whose line contains `value`.
    fn row_of(self, value: Span) -> usize {
        self.lines.partition_point(|line| line.start <= value.start).saturating_sub(1)
    }

    /// Pairs each of `values`, which must be ascending, with its row.
    fn with_rows(self, values: &[Span]) -> impl Iterator<Item = (Span, usize)> {
        let mut row = 0;
        values.iter().map(move |value| {
            let begins_before =
                |row: usize| self.lines.get(row).is_some_and(|line| line.start <= value.start);
            // Fast path: in long columns, every row has a value, so the next row is usually the right one.
            if begins_before(row + 1) {
                row = if begins_before(row + 2) { self.row_of(*value) } else { row + 1 };
            }
            (*value, row)
        })
    }

    fn metadata_of(self, row: usize) -> LabelsRef<'a> {
        self.sources.metadata.get(row).copied().unwrap_or(LabelsRef::EMPTY)
    }

    /// Fills `found` with the parts of the text at `span` that may be references: times of day, and ids from
    /// the metadata of `row`. They are ascending, and neither overlap nor touch.
    fn find(self, text: &[u8], (span, row): (Span, usize), found: &mut Vec<(Span, SlotKey<'a>)>) {
        found.clear();
        let bytes = span.bytes_in(text);
        let at = |start: usize, len: usize| Span { start: span.start + start as u32, len: len as u32 };
        // After the first time of day, a time without a fraction is usually payload, such as a departure time.
        let clocks = clocks(bytes).enumerate().filter(|(nth, (_, len))| *nth == 0 || *len > CLOCK_LEN);
        for (nth, (_, (start, len))) in clocks.take(SOURCES_MAX).enumerate() {
            found.push((at(start, len), SlotKey::Clock { position: nth, has_fraction: len > CLOCK_LEN }));
        }
        // The word filter requires that no word of letters is split.
        let is_edge =
            |at: Option<usize>| !at.and_then(|at| bytes.get(at)).is_some_and(u8::is_ascii_alphanumeric);
        for (name, id) in self.metadata_of(row).pairs().filter(|(_, id)| is_id(id)).take(SOURCES_MAX) {
            let starts = memchr::memmem::find_iter(bytes, id).take(SOURCES_MAX);
            let whole =
                starts.filter(|start| is_edge(start.checked_sub(1)) && is_edge(Some(start + id.len())));
            found.extend(whole.map(|start| (at(start, id.len()), SlotKey::Metadata(name))));
        }
        found.sort_unstable();
        found.dedup_by(|(later, _), (earlier, _)| later.range().start <= earlier.range().end);
    }
}

/// Slots with the same key share a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum SlotKey<'a> {
    /// A time of day. `position` counts the times of day in the text.
    Clock { position: usize, has_fraction: bool },
    /// Name of the metadata.
    Metadata(&'a [u8]),
}

/// Start and length of each time of day in `text`.
fn clocks(text: &[u8]) -> impl Iterator<Item = (usize, usize)> {
    memchr::memchr_iter(b':', text).filter_map(move |colon| {
        let start = colon.checked_sub(2)?;
        let follows_digit = start.checked_sub(1).is_some_and(|before| text[before].is_ascii_digit());
        let (len, _) = parse_clock(&text[start..]).filter(|_| !follows_digit)?;
        Some((start, len))
    })
}

/// Parses a time such as `12:34:56.789` at the start of `text`. Returns its length in bytes and the
/// nanoseconds since midnight.
fn parse_clock(text: &[u8]) -> Option<(usize, u64)> {
    let ([h0, h1, b':', m0, m1, b':', s0, s1], rest) = text.split_first_chunk::<CLOCK_LEN>()? else {
        return None;
    };
    let pair = |digits: [u8; 2], limit: u64| parse_digits(&digits).filter(|number| *number < limit);
    let seconds = pair([*h0, *h1], 24)? * 3600 + pair([*m0, *m1], 60)? * 60 + pair([*s0, *s1], 60)?;
    let fraction = match rest {
        [b'.' | b',', rest @ ..] => &rest[..rest.iter().take_while(|byte| byte.is_ascii_digit()).count()],
        [b'0'..=b'9', ..] => return None,
        _ => &[],
    };
    let missing_digits = usize::from(FRACTION_DIGITS_MAX).checked_sub(fraction.len())?;
    let fraction_ns = parse_digits(fraction)? * 10u64.pow(missing_digits as u32);
    let len = CLOCK_LEN + fraction.len() + usize::from(!fraction.is_empty());
    Some((len, seconds * SECOND_NS as u64 + fraction_ns))
}

fn parse_digits(digits: &[u8]) -> Option<u64> {
    let add = |number: u64, digit: &u8| {
        number.checked_mul(10)?.checked_add(char::from(*digit).to_digit(10)?.into())
    };
    digits.iter().try_fold(0, add)
}

/// The result of trying one encoding for a column, with the streams and literals that it produced.
struct Trial {
    encoding: ColumnEncoding,
    streams: StreamWriter,
    literals: Vec<u8>,
    /// Estimate of the stored bytes.
    bytes: usize,
}

impl Encoder<'_> {
    /// Stores `values` with references if that is clearly smaller (see `WORTH_PERCENT`), and otherwise in the
    /// usual encoding.
    pub fn encode_with_references(
        &mut self,
        rows: Rows<'_>,
        values: &[Span],
        depth: usize,
    ) -> ColumnEncoding {
        let differ =
            || values.iter().any(|value| !is_equal(value.bytes_in(self.text), values[0].bytes_in(self.text)));
        let other = if values.len() >= VALUES_MIN && differ() {
            self.try_encoding(|encoder| encoder.encode_references(rows, values, depth))
        } else {
            None
        };
        let Some(other) = other else { return self.encode_values(values, depth) };
        let mut try_usual = |values| self.try_encoding(|encoder| Some(encoder.encode_values(values, depth)));
        let sample = &values[..values.len() / SAMPLE_SHARE];
        let is_clear = sample.len() >= SAMPLE_VALUES_MIN
            && try_usual(sample).is_some_and(|usual| usual.bytes * SAMPLE_SHARE >= other.bytes * CLEAR_RATIO);
        let usual = if is_clear { None } else { try_usual(values) };
        let best = usual.filter(|usual| other.bytes * 100 > usual.bytes * WORTH_PERCENT).unwrap_or(other);
        self.streams.append(best.streams);
        self.literals.extend_from_slice(&best.literals);
        best.encoding
    }

    /// Runs `encode` and moves its output from the encoder into a [`Trial`]. The positions in the trial are valid once that
    /// output is appended again.
    fn try_encoding(&mut self, encode: impl FnOnce(&mut Self) -> Option<ColumnEncoding>) -> Option<Trial> {
        let first_stream = self.streams.len();
        let literals_len = self.literals.len();
        let encoding = encode(self);
        let streams = self.streams.split_off(first_stream);
        let literals = self.literals.split_off(literals_len);
        let encoding = encoding?;
        let mut templates = Vec::new();
        encoding.put(&mut templates);
        templates.extend_from_slice(&literals);
        let bytes = streams.stored_bytes(&templates).ok()?;
        Some(Trial { encoding, streams, literals, bytes })
    }

    /// Stores `values` as a reference, or as a table of references.
    fn encode_references(&mut self, rows: Rows<'_>, values: &[Span], depth: usize) -> Option<ColumnEncoding> {
        if let Some(name) = metadata_name(self.text, rows, values) {
            let rows = self.write_rows(rows, values);
            let source = Source::Metadata(name.to_owned());
            return Some(ColumnEncoding::Reference(Reference { rows, source }));
        }
        let format = clock_format(self.text, values).or_else(|| number_format(self.text, rows, values));
        if let Some(format) = format {
            let mut offsets = Vec::new();
            codec::compress_numbers(&time_offsets(self.text, rows, values, format)?, &mut offsets).ok()?;
            let rows = self.write_rows(rows, values);
            let source = Source::Time(format, self.streams.add(StreamClass::Numbers, offsets));
            return Some(ColumnEncoding::Reference(Reference { rows, source }));
        }
        let table = (depth < DEPTH_MAX).then(|| self.write_reference_table(rows, values, depth + 1))??;
        Some(ColumnEncoding::Table(Box::new(table)))
    }

    /// Writes the row of each value as the difference from the previous value's row. The stream stays empty
    /// if value `n` is in row `n`.
    fn write_rows(&mut self, rows: Rows<'_>, values: &[Span]) -> StreamId {
        let mut differences = Vec::new();
        let mut last = 0;
        if rows.with_rows(values).enumerate().any(|(at, (_, row))| row != at) {
            for (_, row) in rows.with_rows(values) {
                varint::put(&mut differences, (row - std::mem::replace(&mut last, row)) as u64);
            }
        }
        self.streams.add(StreamClass::Numbers, differences)
    }

    /// Stores `texts` as a table of depth `depth` with slots for times and ids only. Returns `None` if at
    /// most half of a sample has such parts, or if there are too many templates or columns.
    pub fn write_reference_table(&mut self, rows: Rows<'_>, texts: &[Span], depth: usize) -> Option<Table> {
        let text = self.text;
        let mut found = Vec::new();
        let has_parts = |span: &Span| {
            if (span.len as usize) <= CLOCK_LEN {
                return false;
            }
            rows.find(text, (*span, rows.row_of(*span)), &mut found);
            // A text that consists of a single reference does not count. It would become the value of the only slot, and be
            // passed to this function again.
            found.first().is_some_and(|(part, _)| part != span)
        };
        if probe(texts).filter(has_parts).count() * 2 <= probe(texts).count() {
            return None;
        }
        let templates_max = (texts.len() * 100 / TEXTS_PER_TEMPLATE_PERCENT).min(TEMPLATES_MAX);
        let mut builder = ReferenceTableBuilder::default();
        for (span, row) in rows.with_rows(texts) {
            rows.find(text, (span, row), &mut found);
            builder.add(text, span, &found);
            if builder.templates.len() > templates_max || builder.columns.len() > COLUMNS_MAX {
                return None;
            }
        }
        let ReferenceTableBuilder { templates, template_ids, columns, .. } = builder;
        Some(self.write_parts((templates, template_ids, columns), &[], texts, depth))
    }
}

/// Splits texts at given slots.
#[derive(Default)]
struct ReferenceTableBuilder<'a> {
    templates: Templates,
    template_ids: Vec<u32>,
    /// Values of each column.
    columns: Vec<Vec<Span>>,
    /// Key of each column.
    keys: Vec<SlotKey<'a>>,
    /// Templates by their literals and columns.
    by_content: HashMap<Vec<u8>, u32, foldhash::fast::RandomState>,
    /// Buffers for the text that is being added.
    content: Vec<u8>,
    literals: Vec<Span>,
    slots: Vec<u32>,
}

impl<'a> ReferenceTableBuilder<'a> {
    fn add(&mut self, text: &[u8], span: Span, found: &[(Span, SlotKey<'a>)]) {
        let Self { templates, template_ids, columns, keys, by_content, content, literals, slots } = self;
        content.clear();
        literals.clear();
        slots.clear();
        let mut start = span.range().start;
        for (value, key) in found {
            let column = keys.iter().position(|known| known == key).unwrap_or(keys.len());
            if column == keys.len() {
                keys.push(*key);
                columns.push(Vec::new());
            }
            columns[column].push(*value);
            slots.push(column as u32);
            literals.push(Span::new(start..value.range().start));
            start = value.range().end;
        }
        literals.push(Span::new(start..span.range().end));
        // Encode the columns and literals as the key by which an equal template is found.
        varint::put(content, slots.len() as u64);
        slots.iter().for_each(|column| varint::put(content, u64::from(*column)));
        literals.iter().for_each(|literal| varint::put_bytes(content, literal.bytes_in(text)));
        let next = templates.len() as u32;
        let template = *by_content.entry_ref(content.as_slice()).or_insert(next);
        if template == next {
            templates.push(literals.iter().copied(), slots.iter().copied());
        }
        template_ids.push(template);
    }
}

/// Samples at most `PROBE_VALUES` evenly spaced values.
fn probe(values: &[Span]) -> impl Iterator<Item = Span> {
    values.iter().copied().step_by(values.len().div_ceil(PROBE_VALUES).max(1))
}

/// Name of the metadata that all `values` repeat.
fn metadata_name<'a>(text: &[u8], rows: Rows<'a>, values: &[Span]) -> Option<&'a str> {
    let first = values.first()?;
    let (name, _) =
        rows.metadata_of(rows.row_of(*first)).iter().find(|(_, id)| id.as_bytes() == first.bytes_in(text))?;
    let is_repeated = |(value, row): (Span, usize)| {
        let pair = (name.as_bytes(), value.bytes_in(text));
        is_id(pair.1) && rows.metadata_of(row).pairs().any(|other| other == pair)
    };
    rows.with_rows(values).all(is_repeated).then_some(name)
}

/// Format of `values`, if all are times of day.
fn clock_format(text: &[u8], values: &[Span]) -> Option<TimeFormat> {
    let is_clock =
        |value: &Span| parse_clock(value.bytes_in(text)).is_some_and(|(len, _)| len == value.len as usize);
    if !values.iter().all(is_clock) {
        return None;
    }
    let longest = values.iter().max_by_key(|value| value.len)?;
    let has_comma = longest.bytes_in(text).get(CLOCK_LEN) == Some(&b',');
    let is_trimmed = values.iter().any(|value| value.len < longest.len);
    let fraction_digits = (longest.len as usize).saturating_sub(CLOCK_LEN + 1) as u8;
    Some(TimeFormat { fraction_digits, style: TimeStyle::Clock { has_comma, is_trimmed } })
}

/// If `values` are numbers that track the timestamps of their rows, returns the time format that fits the
/// first values best.
///
/// Seconds, milliseconds, microseconds and nanoseconds are tried. The best unit is the one whose offsets
/// change least from one value to the next, and they must change clearly less than the numbers themselves.
fn number_format(text: &[u8], rows: Rows<'_>, values: &[Span]) -> Option<TimeFormat> {
    let digits =
        u8::try_from(values.first()?.len).ok().filter(|len| (3..=NUMBER_DIGITS_MAX).contains(len))?;
    let first = values.get(..VALUES_MIN)?;
    let numbers: Vec<u64> =
        first.iter().map(|value| parse_digits(value.bytes_in(text))).collect::<Option<_>>()?;
    let step_bits = |numbers: &[u64]| -> u32 {
        numbers.windows(2).map(|pair| u64::BITS - pair[0].abs_diff(pair[1]).leading_zeros()).sum()
    };
    let formats = [0, 3, 6, 9]
        .map(|fraction_digits| TimeFormat { fraction_digits, style: TimeStyle::Number { digits } });
    let with_bits = |format| Some((format, step_bits(&time_offsets(text, rows, first, format)?)));
    let (format, bits) = formats.into_iter().filter_map(with_bits).min_by_key(|(_, bits)| *bits)?;
    (bits as usize * 100 < step_bits(&numbers) as usize * WORTH_PERCENT).then_some(format)
}

/// Converts each time in `values` to an offset from its row's timestamp. Returns `None` unless `format`
/// restores every value byte for byte.
fn time_offsets(text: &[u8], rows: Rows<'_>, values: &[Span], format: TimeFormat) -> Option<Vec<u64>> {
    let offset = format.offset();
    let tick_ns = format.tick_ns();
    let period = format.period();
    let mut restored = Vec::new();
    let offset_of = |(value, row): (Span, usize)| {
        let bytes = value.bytes_in(text);
        let ticks = match format.style {
            TimeStyle::Clock { .. } => parse_clock(bytes)?.1 / tick_ns,
            TimeStyle::Number { .. } => parse_digits(bytes).filter(|ticks| *ticks < period)?,
        };
        restored.clear();
        format.write(ticks, &mut restored);
        (restored == bytes).then(|| offset(rows.sources.ts_ns.get(row).copied().unwrap_or(0), ticks))
    };
    rows.with_rows(values).map(offset_of).collect()
}
