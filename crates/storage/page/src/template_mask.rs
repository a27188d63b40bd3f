//! Turns lines into templates. A *variable* is a maximal run of hexadecimal digits, `.`, `:` and `-` that has
//! a decimal digit: a number, a time, an address or an id. For example, `job 4f3a failed after 31 ms` becomes
//! `job 0 failed after 0 ms`.
//!
//! `Masker::classify` builds two bitmaps of the line. `Masker::append_template` finds the next digit in the
//! first, and uses the second to extend it in both directions to a whole variable.

/// The placeholder for a variable in a template. Every digit of a line belongs to a variable, so a template has no other digits.
pub const VARIABLE: u8 = b'0';

/// Bytes that are classified together.
const CHUNK_BYTES: usize = 64;

/// Whether `byte` can be a part of a variable. Changing the case of a letter does not change this.
#[inline(always)]
pub fn is_variable_byte(byte: u8) -> bool {
    // Tests the ranges `0` to `:`, `a` to `f` in either case, and `-` to `.`. There are no branches, so that
    // the compiler tests many bytes at once.
    (byte.wrapping_sub(b'0') <= b':' - b'0')
        | ((byte | 0x20).wrapping_sub(b'a') < 6)
        | (byte.wrapping_sub(b'-') <= b'.' - b'-')
}

/// Buffers for the classes of the bytes of a line, with one bit for each byte.
#[derive(Debug, Default)]
pub struct Masker {
    digits: Vec<u64>,
    /// Marks the bytes that cannot be part of a variable, including the positions past the end of the line.
    others: Vec<u64>,
}

impl Masker {
    /// Appends the template of `line` to `out`.
    pub fn append_template(&mut self, line: &[u8], out: &mut Vec<u8>) {
        self.classify(line);
        let mut copied = 0;
        while let Some(digit) = next_bit(&self.digits, copied) {
            out.extend_from_slice(&line[copied..end_of_bits_before(&self.others, digit)]);
            out.push(VARIABLE);
            copied = next_bit(&self.others, digit).unwrap_or(line.len());
        }
        out.extend_from_slice(&line[copied..]);
    }

    fn classify(&mut self, line: &[u8]) {
        self.digits.clear();
        self.others.clear();
        let (chunks, rest) = line.as_chunks::<CHUNK_BYTES>();
        let mut last = [0; CHUNK_BYTES];
        last[..rest.len()].copy_from_slice(rest);
        for chunk in chunks.iter().chain([&last]) {
            self.digits.push(bits_of(chunk, |byte| byte.is_ascii_digit()));
            self.others.push(!bits_of(chunk, is_variable_byte));
        }
    }
}

/// A bit for each byte of `chunk`, the first one lowest.
#[inline(always)]
fn bits_of(chunk: &[u8; CHUNK_BYTES], is_set: impl Fn(u8) -> bool) -> u64 {
    /// Multiplying by this moves the lowest bits of eight bytes into the highest byte.
    const GATHER: u64 = 0x0102_0408_1020_4080;
    let mut flags = [0; CHUNK_BYTES];
    for (flag, byte) in flags.iter_mut().zip(chunk) {
        *flag = u8::from(is_set(*byte));
    }
    let words = flags.as_chunks::<8>().0.iter().enumerate();
    words.fold(0, |bits, (at, word)| bits | u64::from_le_bytes(*word).wrapping_mul(GATHER) >> 56 << (8 * at))
}

/// Position of the first set bit at or after `from`.
#[inline(always)]
fn next_bit(words: &[u64], from: usize) -> Option<usize> {
    let mut at = from / 64;
    let mut word = words.get(at)? & u64::MAX << (from % 64);
    while word == 0 {
        at += 1;
        word = *words.get(at)?;
    }
    Some(64 * at + word.trailing_zeros() as usize)
}

/// Position after the last set bit before `end`; 0 if there is none.
#[inline(always)]
fn end_of_bits_before(words: &[u64], end: usize) -> usize {
    let mut at = end / 64;
    let mut word = words[at] & !(u64::MAX << (end % 64));
    while word == 0 && at > 0 {
        at -= 1;
        word = words[at];
    }
    64 * at + 64 - word.leading_zeros() as usize
}

/// Splits `template` into its literals, each including the adjacent variable placeholders: `a0b0` gives `a0`, `0b0` and `0`.
pub fn literals_of(template: &[u8]) -> impl Iterator<Item = &[u8]> {
    let mut start = 0;
    let variables = memchr::memchr_iter(VARIABLE, template);
    variables.chain([template.len()]).map(move |variable| {
        &template[std::mem::replace(&mut start, variable)..template.len().min(variable + 1)]
    })
}
