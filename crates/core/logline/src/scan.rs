//! Measures runs of bytes. The runs in a header are so short that a call of `memchr` would cost more than the search.

/// A 1 in each byte.
const ONES: u64 = u64::MAX / 0xff;

/// The number of bytes at the start of `text` that are `wanted`.
#[inline(always)]
pub fn run(text: &[u8], wanted: impl Fn(u8) -> bool) -> usize {
    text.iter().position(|byte| !wanted(*byte)).unwrap_or(text.len())
}

/// The ASCII letters at the start of `text`.
#[inline(always)]
pub fn letters(text: &[u8]) -> &[u8] {
    &text[..run(text, |byte| byte.is_ascii_alphabetic())]
}

/// The start of `text` up to white space, a control character or `stop`.
#[inline(always)]
pub fn word(text: &[u8], stop: u8) -> &[u8] {
    let mut rest = text;
    while let Some((block, behind)) = rest.split_first_chunk() {
        let block = u64::from_le_bytes(*block);
        let ends = bytes_below(block, b'!') | bytes_below(block ^ (ONES * u64::from(stop)), 1);
        if ends != 0 {
            return &text[..text.len() - rest.len() + ends.trailing_zeros() as usize / 8];
        }
        rest = behind;
    }
    &text[..text.len() - rest.len() + run(rest, |byte| byte > b' ' && byte != stop)]
}

/// Sets the top bit of the first byte in `block` that is below `limit`, and of no byte before it.
#[inline(always)]
fn bytes_below(block: u64, limit: u8) -> u64 {
    block.wrapping_sub(ONES * u64::from(limit)) & !block & (ONES << 7)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_word_ends_at_the_same_bytes_in_any_position() {
        for byte in 0..=u8::MAX {
            for at in 0..20 {
                let mut text = [b'x'; 20];
                text[at] = byte;
                let is_end = byte <= b' ' || byte == b':';
                assert_eq!(word(&text, b':').len(), if is_end { at } else { text.len() }, "{byte} at {at}");
            }
        }
    }
}
