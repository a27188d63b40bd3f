//! Floats that are whole numbers, hundredths or thousandths, as most samples are. They are stored as integers, which are short.

use model::varint;

/// Integers from this value on are not used, because floats cannot distinguish them.
const INTEGER_END: i64 = 1 << 53;

/// Scales in the order of their numbers in stored bytes.
pub const SCALES: [f64; 3] = [1.0, 100.0, 1000.0];

/// The integer that gives exactly `value` when it is divided by `scale`.
#[inline]
pub fn to_integer(value: f64, scale: f64) -> Option<i64> {
    if scale == 1.0 {
        let integer = value as i64;
        let is_exact = (integer as f64).to_bits() == value.to_bits();
        return (is_exact && (-INTEGER_END..INTEGER_END).contains(&integer)).then_some(integer);
    }
    let scaled = value * scale;
    // The cast saturates, and turns NaN into 0. The check below rejects both cases.
    let integer = (scaled + 0.5f64.copysign(scaled)) as i64;
    let is_exact = (integer as f64 / scale).to_bits() == value.to_bits();
    (is_exact && (-INTEGER_END..INTEGER_END).contains(&integer)).then_some(integer)
}

/// Does the same as [`varint::put`] for a `number` below 2^56. It does not branch on the encoded length,
/// which varies unpredictably.
#[inline]
pub fn put_number(out: &mut Vec<u8>, number: u64) {
    debug_assert!(number < 1 << 56);
    let (word, word_len) = varint::to_word(number);
    let end = out.len() + word_len as usize;
    out.extend_from_slice(&word.to_le_bytes());
    out.truncate(end);
}
