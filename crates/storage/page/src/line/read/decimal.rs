//! Formats numbers in decimal, eight digits at a time in a 64-bit register.

/// Bytes that [`write_decimal`] needs in its buffer, whatever the number.
pub const DECIMAL_BYTES_MAX: usize = 24;

/// Writes `number` to position `at` of `out`, with leading zeros up to `fixed_digits` digits, and returns its end. Bytes after the end may
/// change too. Writes nothing if there are fewer than [`DECIMAL_BYTES_MAX`] bytes left.
#[inline]
pub fn write_decimal(number: u64, fixed_digits: u8, out: &mut [u8], at: usize) -> usize {
    const TEN_TO_8: u64 = 100_000_000;
    let target = out.get_mut(at..).and_then(|out| out.first_chunk_mut::<DECIMAL_BYTES_MAX>());
    let Some(target) = target else { return at };
    if number < TEN_TO_8 && fixed_digits <= 8 {
        let digits = eight_digits(number as u32);
        // Count the leading zeros to drop. The first digit is in the lowest byte, so they are the trailing
        // zero bytes. The number 0 keeps one digit.
        let skipped = match fixed_digits {
            0 => (digits.trailing_zeros() / 8).min(7),
            _ => 8 - u32::from(fixed_digits),
        };
        target[..8].copy_from_slice(&((digits | ASCII_ZEROS) >> (8 * skipped)).to_le_bytes());
        return at + 8 - skipped as usize;
    }
    let mut digits = [0; DECIMAL_BYTES_MAX];
    let parts = [number / TEN_TO_8 / TEN_TO_8, number / TEN_TO_8 % TEN_TO_8, number % TEN_TO_8];
    for (part, at) in parts.into_iter().zip([0, 8, 16]) {
        digits[at..at + 8].copy_from_slice(&(eight_digits(part as u32) | ASCII_ZEROS).to_le_bytes());
    }
    let leading_zeros = digits.iter().take_while(|digit| **digit == b'0').count();
    let digits_min = usize::from(fixed_digits).clamp(1, DECIMAL_BYTES_MAX);
    let start = leading_zeros.min(DECIMAL_BYTES_MAX - digits_min);
    target[..DECIMAL_BYTES_MAX - start].copy_from_slice(&digits[start..]);
    at + DECIMAL_BYTES_MAX - start
}

const ASCII_ZEROS: u64 = 0x3030_3030_3030_3030;

/// The eight decimal digits of a number below 10^8, the first one in the lowest byte.
///
/// Splits the number into two groups of four digits, these into pairs, and these into digits, all groups at
/// once. Divides by multiplying with a scaled reciprocal.
#[inline]
fn eight_digits(number: u32) -> u64 {
    let fours = u64::from(number / 10_000) | u64::from(number % 10_000) << 32;
    let upper_pairs = ((fours * 10_486) >> 20) & 0x7f_0000_007f;
    let pairs = upper_pairs | (fours - 100 * upper_pairs) << 16;
    let tens = ((pairs * 103) >> 10) & 0x000f_000f_000f_000f;
    tens | (pairs - 10 * tens) << 8
}

#[cfg(test)]
mod tests;
