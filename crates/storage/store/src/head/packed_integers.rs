//! Delta encoding and bit packing for a fixed number of integers.
//!
//! The first integer is followed by the *rise* (delta) from each integer to the next. Each rise is stored
//! minus the smallest rise, without the trailing zero bits that all share, in as many bits as the largest one
//! needs. So constants and straight lines take no bits, and byte sizes that are multiples of a page take no
//! more bits than page counts.
//!
//! For example, `[4096, 8192, 16384, 20480]` has the rises `[4096, 8192, 4096]`. It is stored as the first
//! integer 4096, the smallest rise 4096, the shift 12, the width 1, and the bits `0, 1, 0`.

use model::varint::{self, unzigzag, zigzag};

/// Integers must lie within this distance of 0. A stored rise then has at most 56 bits, and lies within one word that begins at a
/// whole byte.
pub const MAGNITUDE_MAX: i64 = 1 << 53;

/// Appends `integers`, at least two.
pub fn put<const COUNT: usize>(integers: &[i64; COUNT], out: &mut Vec<u8>) {
    debug_assert!(integers.iter().all(|integer| integer.abs() <= MAGNITUDE_MAX));
    let rises = || integers.iter().zip(&integers[1..]).map(|(before, next)| next - before);
    let least = rises().min().unwrap_or(0);
    let used_bits = rises().fold(0, |bits, rise| bits | (rise - least) as u64);
    // If all rises are equal, `used_bits` has 64 trailing zeros. The remainder turns that into a shift of 0.
    let shift = used_bits.trailing_zeros() % u64::BITS;
    let width = u64::BITS - (used_bits >> shift).leading_zeros();
    varint::put(out, zigzag(integers[0]));
    varint::put(out, zigzag(least));
    out.extend_from_slice(&[shift as u8, width as u8]);
    if width == 0 {
        return;
    }
    let mut word = 0u64;
    let mut filled = 0;
    for rise in rises() {
        let number = (rise - least) as u64 >> shift;
        word |= number << filled;
        filled += width;
        if filled >= u64::BITS {
            out.extend_from_slice(&word.to_le_bytes());
            filled -= u64::BITS;
            // Begin the next word with the bits of `number` that did not fit.
            word = number >> (width - filled);
        }
    }
    out.extend_from_slice(&word.to_le_bytes()[..filled.div_ceil(8) as usize]);
}

/// Reads integers from the front of `input` into `out`. Returns `None` if `input` is truncated.
pub fn take<const COUNT: usize>(input: &mut &[u8], out: &mut [i64; COUNT]) -> Option<()> {
    let mut integer = unzigzag(varint::take(input)?);
    let least = unzigzag(varint::take(input)?);
    let ([shift, width], bits) = input.split_first_chunk()?;
    let shift = *shift;
    let width = usize::from(*width);
    *input = bits.get(((COUNT - 1) * width).div_ceil(8)..)?;
    out[0] = integer;
    let mask = (1u64 << width) - 1;
    for (at, place) in out[1..].iter_mut().enumerate() {
        let bit = at * width;
        let number = if width == 0 { 0 } else { first_word(bits.get(bit / 8..)?) >> (bit % 8) & mask };
        integer += least + (number << shift) as i64;
        *place = integer;
    }
    Some(())
}

/// Reads the first eight bytes as a little-endian integer, padding shorter input with zeros.
#[inline]
fn first_word(bytes: &[u8]) -> u64 {
    match bytes.first_chunk() {
        Some(word) => u64::from_le_bytes(*word),
        None => bytes.iter().rev().fold(0, |word, byte| word << 8 | u64::from(*byte)),
    }
}

#[cfg(test)]
mod tests;
