//! Comparison of short byte strings. Most literals and values are shorter than 32 bytes, where a call of
//! `memcmp` takes longer than loading both strings into registers.

/// Length of the common prefix of `one` and `two`.
#[inline]
pub fn common_prefix_len(one: &[u8], two: &[u8]) -> usize {
    let len = one.len().min(two.len());
    let one = one.get(..len).unwrap_or(&[]);
    let two = two.get(..len).unwrap_or(&[]);
    let (words_of_one, tail_of_one) = one.as_chunks::<8>();
    let (words_of_two, tail_of_two) = two.as_chunks::<8>();
    let tail = tail_of_one.iter().zip(tail_of_two);
    for (at, (one, two)) in words_of_one.iter().zip(words_of_two).enumerate() {
        let difference = u64::from_le_bytes(*one) ^ u64::from_le_bytes(*two);
        if difference != 0 {
            return 8 * at + difference.trailing_zeros() as usize / 8;
        }
    }
    len - tail.len() + tail.take_while(|(one, two)| one == two).count()
}

/// Whether `one` and `two` are equal. Strings of 8 to 32 bytes are compared as two words, which may overlap.
#[inline]
pub fn is_equal(one: &[u8], two: &[u8]) -> bool {
    if one.len() != two.len() {
        return false;
    }
    let first_8 = |bytes: &[u8]| bytes.first_chunk::<8>().map(|bytes| u64::from_ne_bytes(*bytes));
    let last_8 = |bytes: &[u8]| bytes.last_chunk::<8>().map(|bytes| u64::from_ne_bytes(*bytes));
    let first_16 = |bytes: &[u8]| bytes.first_chunk::<16>().map(|bytes| u128::from_ne_bytes(*bytes));
    let last_16 = |bytes: &[u8]| bytes.last_chunk::<16>().map(|bytes| u128::from_ne_bytes(*bytes));
    match one.len() {
        0 => true,
        1 => one.first() == two.first(),
        2..8 => one.iter().zip(two).all(|(one, two)| one == two),
        8..=16 => first_8(one) == first_8(two) && last_8(one) == last_8(two),
        17..=32 => first_16(one) == first_16(two) && last_16(one) == last_16(two),
        _ => one == two,
    }
}

#[cfg(test)]
mod tests;
