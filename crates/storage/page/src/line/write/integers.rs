//! Parses columns of decimal numbers, and chooses how to store them.
//!
//! The column `1000 1003 1300` is stored as the byte planes of 0, 3 and 300, the differences from its
//! smallest number. Where neighbours differ little, as in a counter, the differences between neighbours are
//! stored instead.
//!
//! Up to eight digits are parsed at once in a 64-bit register: neighbouring digits are combined to pairs,
//! pairs to groups of four, and these to the number.

use crate::line::layout::integers::{DIGITS_MAX, IntegerLayout};
use crate::line::layout::span::Span;
use hashbrown::HashMap;

/// Values of a column that has nothing but decimal numbers.
#[derive(Debug)]
pub struct IntegerColumn {
    pub numbers: Vec<u64>,
    /// Number of digits of every number; 0 if there are no leading zeros.
    pub fixed_digits: u8,
    min: u64,
    max: u64,
}

/// Statistics by which the layout of a column is chosen.
#[derive(Debug)]
pub struct IntegerStats {
    min: u64,
    max: u64,
    /// Number of sampled pairs of neighbours over which the sums below were computed.
    sampled_pairs: usize,
    /// Total bit width of the differences from the smallest number.
    offset_bits: u64,
    /// Total bit width of the differences between neighbours.
    delta_bits: u64,
    /// Pairs of equal neighbours.
    equal_pairs: usize,
}

impl IntegerColumn {
    /// Parses `values` as integers. Returns `None` unless every value is a number that formats back to exactly the same text.
    pub fn parse(text: &[u8], values: &[Span]) -> Option<Self> {
        let first = values.first()?;
        if !first.bytes_in(text).first()?.is_ascii_digit() {
            return None;
        }
        let lens = || values.iter().map(|span| span.len);
        let (min_len, max_len) = lens().fold((u32::MAX, 0), |(min, max), len| (min.min(len), max.max(len)));
        if min_len == 0 || max_len as usize > DIGITS_MAX {
            return None;
        }
        // Leading zeros are allowed only if all values have the same length. That length is then a constant
        // in the loop, which halves the work.
        let with_len = |span: Span| Span { len: max_len, ..span };
        match (min_len == max_len, max_len as usize <= WORD_DIGITS) {
            (true, true) => Self::parse_with(values, |span| parse_word(text, with_len(span))),
            (true, false) => Self::parse_with(values, |span| parse_words(text, with_len(span))),
            (false, true) => {
                Self::parse_with(values, |span| parse_word(text, span).without_leading_zeros(span))
            }
            (false, false) => {
                Self::parse_with(values, |span| parse_words(text, span).without_leading_zeros(span))
            }
        }
        .map(|column| {
            let has_leading_zeros = min_len == max_len && column.min < 10u64.pow(max_len - 1) && max_len > 1;
            Self { fixed_digits: if has_leading_zeros { max_len as u8 } else { 0 }, ..column }
        })
    }

    fn parse_with(values: &[Span], parse: impl Fn(Span) -> ParsedDigits) -> Option<Self> {
        let mut column =
            Self { numbers: Vec::with_capacity(values.len()), fixed_digits: 0, min: u64::MAX, max: 0 };
        for chunk in values.chunks(CHUNK_LEN) {
            // A chunk is parsed without branches and checked afterwards.
            let mut invalid = 0;
            let mut min = u64::MAX;
            let mut max = 0;
            column.numbers.extend(chunk.iter().map(|span| {
                let digits = parse(*span);
                invalid |= digits.invalid;
                (min, max) = (min.min(digits.number), max.max(digits.number));
                digits.number
            }));
            if invalid & INVALID_FLAGS != 0 {
                return None;
            }
            (column.min, column.max) = (column.min.min(min), column.max.max(max));
        }
        Some(column)
    }

    /// Computes the statistics of the column. A long column is sampled in pairs of neighbours.
    pub fn stats(&self) -> IntegerStats {
        let Self { min, max, .. } = *self;
        let mut stats =
            IntegerStats { min, max, sampled_pairs: 0, offset_bits: 0, delta_bits: 0, equal_pairs: 0 };
        let step = if self.numbers.len() > UNSAMPLED_LEN_MAX { SAMPLE_STEP } else { 1 };
        for pair in self.numbers.windows(2).step_by(step) {
            stats.sampled_pairs += 1;
            stats.offset_bits += bit_width(pair[1] - min);
            stats.delta_bits += bit_width(zigzag(pair[1].wrapping_sub(pair[0])));
            stats.equal_pairs += usize::from(pair[0] == pair[1]);
        }
        stats
    }

    /// Builds a dictionary of the column. Returns the position at which each distinct number first occurs, and the dictionary index of
    /// every number. Returns `None` unless an index fits in one byte and the entries are small compared with the indexes.
    pub fn small_dictionary(&self) -> Option<(Vec<usize>, Vec<u32>)> {
        let entries_max = (self.numbers.len() / VALUES_PER_ENTRY_MIN).min(1 << u8::BITS);
        // Both tables map a number to its index plus 1, and 0 means not seen yet. The array is used if the
        // numbers lie in a narrow range.
        let mut by_number: HashMap<u64, u32, foldhash::fast::RandomState> = HashMap::default();
        let range = self.max - self.min;
        let mut by_offset = vec![0u32; if range < OFFSET_ARRAY_LEN { range as usize + 1 } else { 0 }];
        let mut first_positions = Vec::new();
        let mut indexes = Vec::with_capacity(self.numbers.len());
        for (at, number) in self.numbers.iter().enumerate() {
            let entry = match by_offset.get_mut((number - self.min) as usize) {
                Some(entry) => entry,
                None => by_number.entry(*number).or_default(),
            };
            if *entry == 0 {
                first_positions.push(at);
                if first_positions.len() > entries_max {
                    return None;
                }
                *entry = first_positions.len() as u32;
            }
            indexes.push(*entry - 1);
        }
        Some((first_positions, indexes))
    }

    /// Layout of the column and its byte planes.
    pub fn encode(&self, stats: &IntegerStats) -> (IntegerLayout, Vec<u8>) {
        let fixed_digits = self.fixed_digits;
        if !stats.prefers_deltas() {
            let base = self.min;
            let plane_count = byte_width(self.max - self.min);
            let planes = byte_planes(&self.numbers, base, plane_count);
            return (IntegerLayout { base, is_delta: false, plane_count, fixed_digits }, planes);
        }
        let delta = |pair: &[u64]| zigzag(pair[1].wrapping_sub(pair[0]));
        let deltas: Vec<u64> = self.numbers.windows(2).map(delta).collect();
        let plane_count = byte_width(deltas.iter().fold(0, |all, delta| all | delta));
        let base = self.numbers.first().copied().unwrap_or(0);
        let planes = byte_planes(&deltas, 0, plane_count);
        (IntegerLayout { base, is_delta: true, plane_count, fixed_digits }, planes)
    }
}

/// Byte planes of the differences between `numbers` and `base`.
fn byte_planes(numbers: &[u64], base: u64, plane_count: u8) -> Vec<u8> {
    let mut planes = Vec::with_capacity(numbers.len() * usize::from(plane_count));
    for plane in 0..plane_count {
        planes.extend(numbers.iter().map(|number| ((number - base) >> (8 * plane)) as u8));
    }
    planes
}

/// Numbers in a range below this are looked up in an array instead of a hash table.
const OFFSET_ARRAY_LEN: u64 = 1 << 14;

/// Minimum number of values for each entry of a small dictionary.
const VALUES_PER_ENTRY_MIN: usize = 32;

/// Up to this many numbers, statistics cover all of them.
const UNSAMPLED_LEN_MAX: usize = 2048;
/// In longer columns, statistics cover one pair of neighbours in this many.
const SAMPLE_STEP: usize = 8;

/// Number of values that are parsed between two validity checks.
const CHUNK_LEN: usize = 64;

/// Digits that fit in a 64-bit register.
const WORD_DIGITS: usize = 8;

/// Result of parsing a value.
#[derive(Clone, Copy, Debug)]
struct ParsedDigits {
    /// The number; garbage if `invalid` has one of [`INVALID_FLAGS`].
    number: u64,
    /// The upper bit of each byte is set if that byte was no digit. Other bits are garbage.
    invalid: u64,
    has_leading_zero: bool,
}

impl ParsedDigits {
    /// Marks a number with leading zeros as invalid, because a column with values of different lengths cannot restore the zeros.
    #[inline]
    fn without_leading_zeros(self, span: Span) -> Self {
        let invalid = if self.has_leading_zero & (span.len > 1) { INVALID_FLAGS } else { self.invalid };
        Self { invalid, ..self }
    }
}

const INVALID_FLAGS: u64 = 0x8080_8080_8080_8080;

/// Parses the one to eight digits at `span`.
#[inline]
fn parse_word(text: &[u8], span: Span) -> ParsedDigits {
    let bytes = match text.get(span.start as usize..).and_then(|rest| rest.first_chunk::<WORD_DIGITS>()) {
        Some(bytes) => u64::from_le_bytes(*bytes),
        None => load_last(span.bytes_in(text)),
    };
    let all = bytes ^ ASCII_ZEROS;
    // The first digit is in the lowest byte. The shift drops bytes after the value and fills up with leading zeros.
    let digits = all << (8 * (WORD_DIGITS as u32 - span.len) % u64::BITS);
    let pairs = digits.wrapping_mul(10 << 8 | 1) >> 8 & 0x00ff_00ff_00ff_00ff;
    let fours = pairs.wrapping_mul(100 << 16 | 1) >> 16 & 0x0000_ffff_0000_ffff;
    let number = fours.wrapping_mul(10_000 << 32 | 1) >> 32;
    // Adding 0x76 sets the top bit of each byte above 9.
    let invalid = digits.wrapping_add(0x7676_7676_7676_7676) | digits;
    ParsedDigits { number, invalid, has_leading_zero: all as u8 == 0 }
}

/// Loads a value near the end of all texts, where fewer than eight bytes are left.
#[cold]
fn load_last(value: &[u8]) -> u64 {
    let mut bytes = [0; WORD_DIGITS];
    bytes.iter_mut().zip(value).for_each(|(to, from)| *to = *from);
    u64::from_le_bytes(bytes)
}

/// Parses up to [`DIGITS_MAX`] digits.
fn parse_words(text: &[u8], span: Span) -> ParsedDigits {
    let has_leading_zero = span.bytes_in(text).first() == Some(&b'0');
    let mut parsed = ParsedDigits { number: 0, invalid: 0, has_leading_zero };
    let mut rest = span;
    while rest.len > 0 {
        let len = rest.len.min(WORD_DIGITS as u32);
        let word = parse_word(text, Span { len, ..rest });
        parsed.number = parsed.number.wrapping_mul(10u64.pow(len)).wrapping_add(word.number);
        parsed.invalid |= word.invalid;
        rest = Span { start: rest.start + len, len: rest.len - len };
    }
    parsed
}

impl IntegerStats {
    fn plane_count(&self) -> u8 {
        byte_width(self.max - self.min)
    }

    /// Whether a small dictionary should be tried: the numbers take more than one byte each, and delta encoding does not help.
    pub fn prefers_small_dictionary(&self) -> bool {
        self.plane_count() > 1 && !self.prefers_deltas()
    }

    /// Whether to store the differences between neighbours: they need less than 80 % of the bits of the
    /// differences from the smallest number, or the numbers take several bytes and mostly equal their
    /// predecessor.
    fn prefers_deltas(&self) -> bool {
        let mostly_repeats = self.equal_pairs * 2 > self.sampled_pairs + 1 && self.plane_count() > 1;
        self.delta_bits * 10 < self.offset_bits * 8 || mostly_repeats
    }

    /// Whether numbers take three bytes or more and neighbours are far apart. Then a dictionary is better if
    /// values repeat.
    pub fn prefers_dictionary(&self) -> bool {
        self.plane_count() >= 3 && self.delta_bits * 10 > self.offset_bits * 7
    }
}

fn bit_width(number: u64) -> u64 {
    u64::from(u64::BITS - number.leading_zeros())
}

fn byte_width(max: u64) -> u8 {
    bit_width(max).div_ceil(8).max(1) as u8
}

fn zigzag(difference: u64) -> u64 {
    let difference = difference as i64;
    ((difference << 1) ^ (difference >> 63)) as u64
}

const ASCII_ZEROS: u64 = 0x3030_3030_3030_3030;
