//! Packs values of hexadecimal digits, eight digits at a time.

use crate::line::layout::hex::{DIGITS, HexCase, LOWER_CASE, UPPER_CASE};

/// Packs the values of a column, one after the other.
#[derive(Debug)]
pub struct HexPacker {
    /// The letter cases that are consistent with all digits so far.
    cases: u8,
    /// The packed values.
    pub packed: Vec<u8>,
}

impl HexPacker {
    /// Creates a packer with capacity for `packed_len` bytes of output.
    pub fn with_capacity(packed_len: usize) -> Self {
        Self { cases: LOWER_CASE | UPPER_CASE, packed: Vec::with_capacity(packed_len) }
    }

    /// Packs a value and returns the letter case of all values so far. Returns `None` once a value has a byte that is not a hexadecimal
    /// digit, or letters of both cases have occurred.
    #[inline]
    pub fn add(&mut self, digits: &[u8]) -> Option<HexCase> {
        let (words, tail) = digits.as_chunks::<8>();
        for word in words {
            let (packed, cases) = pack_eight(u64::from_le_bytes(*word));
            self.packed.extend_from_slice(&packed.to_le_bytes());
            self.cases &= cases;
        }
        let cases = &mut self.cases;
        let mut value = |digit: &u8| {
            let digit = DIGITS[usize::from(*digit)];
            *cases &= digit;
            digit & 0xf
        };
        let (pairs, odd_digit) = tail.as_chunks::<2>();
        self.packed.extend(pairs.iter().map(|[high, low]| value(high) << 4 | value(low)));
        self.packed.extend(odd_digit.iter().map(&mut value));
        match self.cases {
            0 => None,
            cases => Some(if cases & LOWER_CASE != 0 { HexCase::Lower } else { HexCase::Upper }),
        }
    }
}

/// Packs eight digits, of which the first is in the lowest byte. Also returns the letter cases that are consistent with them, or 0 if any
/// byte is not a hexadecimal digit.
#[inline]
fn pack_eight(digits: u64) -> (u32, u8) {
    const fn splat(byte: u8) -> u64 {
        u64::from_ne_bytes([byte; 8])
    }
    let ascii = digits & splat(0x7f);
    // Sets the upper bit of each byte from `first` to `last`. No sum carries into the next byte.
    let in_range = |bytes: u64, first: u8, last: u8| {
        (bytes + splat(0x80 - first)) & !(bytes + splat(0x7f - last)) & splat(0x80)
    };
    let letters = in_range(ascii | splat(0x20), b'a', b'f');
    // Bit 5 is set in lower-case letters. The shift moves it to bit 7, where `letters` has its flags.
    let lower_letters = letters & digits << 2;
    let are_digits = (letters | in_range(ascii, b'0', b'9')) & !digits & splat(0x80) == splat(0x80);
    let cases = match (are_digits, lower_letters == letters, lower_letters == 0) {
        (false, ..) => 0,
        (_, has_no_upper, has_no_lower) => {
            (LOWER_CASE * u8::from(has_no_upper)) | (UPPER_CASE * u8::from(has_no_lower))
        }
    };
    // The value of a letter is 9 more than its lower four bits.
    let values = (digits & splat(0x0f)) + (letters >> 7) * 9;
    // Join neighbouring digits into bytes, then close the gaps between these bytes in two steps.
    let pairs = (values << 4 | values >> 8) & 0x00ff_00ff_00ff_00ff;
    let fours = (pairs | pairs >> 8) & 0x0000_ffff_0000_ffff;
    ((fours | fours >> 16) as u32, cases)
}

#[cfg(test)]
mod tests;
