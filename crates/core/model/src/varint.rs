//! LEB128 variable-length integers, as protobuf has them. All formats of this program use them, too.
//!
//! `put` functions append to a buffer. `take` functions read from the front of a slice and advance it.

/// Appends `value`.
#[inline]
pub fn put(out: &mut Vec<u8>, mut value: u64) {
    while value >= 0x80 {
        out.push(value as u8 | 0x80);
        value >>= 7;
    }
    out.push(value as u8);
}

/// Encodes a `value` below 2^56 without branches. Returns the bytes that [`put`] would append, the first one in the
/// lowest bits, and their number.
#[inline]
pub fn to_word(value: u64) -> (u64, u32) {
    // Spreads the eight groups of seven bits over eight bytes in three steps.
    let mut word = value & 0x0000_0000_0fff_ffff | (value & 0x00ff_ffff_f000_0000) << 4;
    word = word & 0x0000_3fff_0000_3fff | (word & 0x0fff_c000_0fff_c000) << 2;
    word = word & 0x007f_007f_007f_007f | (word & 0x3f80_3f80_3f80_3f80) << 1;
    let last_byte = (word | 1).ilog2() / 8;
    // All bytes but the last one get the continuation bit.
    (word | CONTINUED & ((1 << (8 * last_byte)) - 1), last_byte + 1)
}

/// Number of value bits that fit into eight varint bytes.
const WORD_BITS: u32 = 56;
/// Continuation bits of eight bytes.
const CONTINUED: u64 = 0x8080_8080_8080_8080;

/// Does the same as [`put`], faster for a `value` of 2^56 or more, such as a time in nanoseconds.
#[inline]
pub fn put_long(out: &mut Vec<u8>, value: u64) {
    let (word, _) = to_word(value & ((1 << WORD_BITS) - 1));
    match value >> WORD_BITS {
        0 => put(out, value),
        rest => {
            out.extend_from_slice(&(word | CONTINUED).to_le_bytes());
            put(out, rest);
        }
    }
}

/// Number of bytes that [`put`] appends for `value`.
#[inline]
pub fn len(value: u64) -> usize {
    (64 - (value | 1).leading_zeros() as usize).div_ceil(7)
}

/// Appends the length of `bytes`, then `bytes`.
#[inline]
pub fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    put(out, bytes.len() as u64);
    out.extend_from_slice(bytes);
}

/// Reads an integer. `None` when the input ends within it or it does not fit 64 bits.
#[inline]
pub fn take(input: &mut &[u8]) -> Option<u64> {
    // Most integers take one or two bytes.
    match *input {
        [byte, rest @ ..] if *byte < 0x80 => {
            *input = rest;
            Some(u64::from(*byte))
        }
        [low, high, rest @ ..] if *high < 0x80 => {
            *input = rest;
            Some(u64::from(low & 0x7f) | u64::from(*high) << 7)
        }
        _ => take_long(input),
    }
}

fn take_long(input: &mut &[u8]) -> Option<u64> {
    take_word(input).or_else(|| take_two_words(input)).or_else(|| take_bytewise(input))
}

/// Reads an integer of nine or ten bytes: eight bytes with continuation bits, followed by the highest eight
/// bits of the value in one or two bytes. Returns `None` for any other input.
#[inline]
fn take_two_words(input: &mut &[u8]) -> Option<u64> {
    let (word, rest) = input.split_first_chunk::<8>()?;
    let word = u64::from_le_bytes(*word);
    let (high, len) = match rest {
        [high @ ..0x80, ..] => (u64::from(*high), 1),
        [low, high @ 0..=1, ..] => (u64::from(low & 0x7f) | u64::from(*high) << 7, 2),
        _ => return None,
    };
    if word & CONTINUED != CONTINUED {
        return None;
    }
    *input = &rest[len..];
    Some(join_groups(word & !CONTINUED) | high << WORD_BITS)
}

/// Joins the groups of seven bits in eight bytes, in three steps.
#[inline]
fn join_groups(word: u64) -> u64 {
    let word = word & 0x007f_007f_007f_007f | (word & 0x7f00_7f00_7f00_7f00) >> 1;
    let word = word & 0x0000_3fff_0000_3fff | (word & 0x3fff_0000_3fff_0000) >> 2;
    word & 0x0000_0000_0fff_ffff | (word & 0x0fff_ffff_0000_0000) >> 4
}

/// Reads an integer without branches: faster than [`take`] where most integers are long.
///
/// Returns `None` also for valid integers of more than eight bytes, and when less than eight bytes of input are left:
/// then call [`take`].
#[inline]
pub fn take_word(input: &mut &[u8]) -> Option<u64> {
    let word = u64::from_le_bytes(*input.first_chunk::<8>()?);
    // The last byte of an integer has no continuation bit.
    let last_bytes = !word & CONTINUED;
    if last_bytes == 0 {
        return None;
    }
    // The mask keeps the bytes up to and including the first byte without a continuation bit.
    let value = join_groups(word & (last_bytes ^ (last_bytes - 1)) & !CONTINUED);
    *input = &input[last_bytes.trailing_zeros() as usize / 8 + 1..];
    Some(value)
}

fn take_bytewise(input: &mut &[u8]) -> Option<u64> {
    let mut value = 0u64;
    for (at, byte) in input.iter().take(10).enumerate() {
        if at == 9 && *byte > 1 {
            return None;
        }
        value |= u64::from(byte & 0x7f) << (7 * at);
        if byte & 0x80 == 0 {
            *input = &input[at + 1..];
            return Some(value);
        }
    }
    None
}

/// Reads bytes that [`put_bytes`] appended.
#[inline]
pub fn take_bytes<'a>(input: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = usize::try_from(take(input)?).ok()?;
    let (head, tail) = input.split_at_checked(length)?;
    *input = tail;
    Some(head)
}

/// Reads eight bytes, little-endian.
#[inline]
pub fn take_i64(input: &mut &[u8]) -> Option<i64> {
    let (head, tail) = input.split_first_chunk::<8>()?;
    *input = tail;
    Some(i64::from_le_bytes(*head))
}

/// Moves the sign of `value` to the lowest bit (protobuf's `sint64`), so that small negative numbers make short
/// varints, too.
#[inline]
pub fn zigzag(value: i64) -> u64 {
    ((value << 1) ^ (value >> 63)) as u64
}

/// Reverses [`zigzag`].
#[inline]
pub fn unzigzag(value: u64) -> i64 {
    (value >> 1) as i64 ^ -((value & 1) as i64)
}

#[cfg(test)]
mod tests;
