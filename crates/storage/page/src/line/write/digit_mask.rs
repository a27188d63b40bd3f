//! Fast path for texts that differ from a reference text only in the digits of their values, as lines with a
//! timestamp do.
//!
//! `12:30:01 ready` and `12:31:59 ready` have their values at the same offsets, because the tokenizer treats all digits alike. A
//! [`DigitMask`] treats the digits of the reference text as wildcards. A text of the same length that matches the mask needs no tokenizing:
//! its values are at the same offsets as in the reference text. Eight bytes are compared at once.

use crate::line::layout::span::Span;

/// A reference text whose value digits are wildcards.
#[derive(Debug)]
pub struct DigitMask {
    /// Length of the reference text in bytes.
    text_len: u32,
    words: Vec<MaskWord>,
    /// Values as spans of the text.
    pub values: Vec<Span>,
}

/// Eight neighbouring bytes of the reference text.
#[derive(Clone, Copy, Debug)]
struct MaskWord {
    /// Position in the text.
    offset: u32,
    /// The bytes, with `0` for each wildcard.
    bytes: u64,
    /// For each byte, 0x80 minus the number of values that the byte may take. Adding this to the XOR of a text and `bytes` sets the top bit
    /// of each byte that does not match.
    limits: u64,
}

const WORD_BYTES: u32 = 8;
/// A digit differs from `0` in the lower four bits, by less than 10.
const DIGIT_LIMIT: u8 = 0x80 - 10;
/// Any other byte must be equal.
const LITERAL_LIMIT: u8 = 0x80 - 1;

impl DigitMask {
    /// Mask of the text at `row` with these values. `None` if the text is shorter than a word.
    pub fn new(all: &[u8], row: Span, values: impl Iterator<Item = Span>) -> Option<Self> {
        let last_offset = row.len.checked_sub(WORD_BYTES)?;
        let values: Vec<_> = values.map(|value| Span { start: value.start - row.start, ..value }).collect();
        let mut bytes = row.bytes_in(all).to_vec();
        let mut limits = vec![LITERAL_LIMIT; row.len as usize];
        for value in &values {
            let (Some(bytes), Some(limits)) = (bytes.get_mut(value.range()), limits.get_mut(value.range()))
            else {
                return None;
            };
            let digits = bytes.iter_mut().zip(limits).filter(|(byte, _)| byte.is_ascii_digit());
            digits.for_each(|(byte, limit)| (*byte, *limit) = (b'0', DIGIT_LIMIT));
        }
        // The last word ends where the text does, and may overlap the one before.
        let offsets = (0..last_offset).step_by(WORD_BYTES as usize).chain([last_offset]);
        let word =
            |offset| Some(MaskWord { offset, bytes: load(&bytes, offset)?, limits: load(&limits, offset)? });
        let words = offsets.map(word).collect::<Option<_>>()?;
        Some(Self { text_len: row.len, words, values })
    }

    /// Whether the mask is for texts of `len` bytes.
    pub fn has_text_len(&self, len: u32) -> bool {
        self.text_len == len
    }

    /// Counts the leading texts in `rows` that fit the mask.
    pub fn count_matches(&self, all: &[u8], rows: &[Span]) -> usize {
        rows.iter().take_while(|row| row.len == self.text_len && self.matches(all, row.start)).count()
    }

    #[inline]
    fn matches(&self, all: &[u8], text_start: u32) -> bool {
        let mut mismatches = 0;
        for word in &self.words {
            let Some(bytes) = load(all, text_start + word.offset) else { return false };
            // A carry into the next byte is harmless: it happens only if this byte is a mismatch already.
            let difference = bytes ^ word.bytes;
            mismatches |= difference.wrapping_add(word.limits) | difference;
        }
        mismatches & 0x8080_8080_8080_8080 == 0
    }
}

#[inline]
fn load(bytes: &[u8], at: u32) -> Option<u64> {
    bytes.get(at as usize..)?.first_chunk().map(|word| u64::from_le_bytes(*word))
}

#[cfg(test)]
mod tests;
