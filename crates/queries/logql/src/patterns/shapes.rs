//! Merges lines that are equal apart from their numbers and ids, so that only one of them is split into tokens and clustered.
//!
//! The *shape* of a line is its text with a `0` for each run of [word bytes](is_word_byte) that has a digit. Such a run lies within a
//! token that becomes a placeholder anyway, so lines of one shape have the same tokens.

use super::tokens::is_word_byte;
use hashbrown::HashMap;
use xxhash_rust::xxh3::xxh3_128;

/// Lines with one shape.
pub struct Shape<'t> {
    /// Text of the first line.
    pub text: &'t str,
    /// Positions of all lines, ascending.
    pub lines: Vec<usize>,
}

/// Groups `texts` by their shapes, in the order of their first lines.
pub fn group<'t>(texts: impl Iterator<Item = &'t str>) -> Vec<Shape<'t>> {
    let mut shapes = Vec::new();
    let mut by_hash = HashMap::new();
    let mut shape = Vec::new();
    for (line, text) in texts.enumerate() {
        write_shape(text.as_bytes(), &mut shape);
        let at = *by_hash.entry(xxh3_128(&shape)).or_insert_with(|| {
            shapes.push(Shape { text, lines: Vec::new() });
            shapes.len() - 1
        });
        shapes[at].lines.push(line);
    }
    shapes
}

/// Writes the shape of `text` to `shape`, replacing its contents.
fn write_shape(mut text: &[u8], shape: &mut Vec<u8>) {
    shape.clear();
    while let Some(digit) = first_digit(text) {
        let (before, from_digit) = text.split_at(digit);
        let start = before.iter().rposition(|byte| !is_word_byte(*byte)).map_or(0, |at| at + 1);
        shape.extend_from_slice(&before[..start]);
        shape.push(b'0');
        text = &from_digit
            [from_digit.iter().position(|byte| !is_word_byte(*byte)).unwrap_or(from_digit.len())..];
    }
    shape.extend_from_slice(text);
}

/// Position of the first ASCII digit. Tests eight bytes at once.
fn first_digit(text: &[u8]) -> Option<usize> {
    const ONES: u64 = u64::MAX / 0xff;
    let (words, rest) = text.as_chunks::<8>();
    for (at, word) in words.iter().enumerate() {
        // The XOR turns digits into the values 0 to 9. The addition then sets the high bit of every byte
        // above 9, without a carry into the next byte. So `digits` has the high bit set exactly in the bytes
        // that were digits.
        let word = u64::from_le_bytes(*word) ^ (ONES * u64::from(b'0'));
        let digits = !(((word & (ONES * 0x7f)) + ONES * (0x80 - 10)) | word) & (ONES * 0x80);
        if digits != 0 {
            return Some(8 * at + digits.trailing_zeros() as usize / 8);
        }
    }
    rest.iter().position(u8::is_ascii_digit).map(|at| 8 * words.len() + at)
}
