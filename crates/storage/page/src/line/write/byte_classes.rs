//! Byte classes of the tokenizer, and scans for the end of a run of one class.
//!
//! Runs are short and end at unpredictable places, so a loop over single bytes would mispredict a branch for
//! each value. The scans load eight bytes into a register instead and compare all of them at once: each byte
//! is a *lane*, and a comparison sets the upper bit of the lanes for which it holds. For `a17 b`, the
//! comparison with letters and digits sets the lanes 0, 1, 2 and 4, so the run ends in front of lane 3.

/// Part of a word.
pub const WORD: u8 = 1;
/// A decimal digit.
pub const DIGIT: u8 = 2;
/// Punctuation that belongs to a word, but neither starts nor ends a value: `.` in `v2.1.`.
pub const JOINER: u8 = 4;
/// `"`.
pub const QUOTE: u8 = 8;
/// `=`.
pub const EQUALS: u8 = 16;
/// Letter, digit or underscore.
pub const ALNUM: u8 = 32;
/// Part of the value in a `key=value` pair.
pub const PAIR_VALUE: u8 = 64;

static BYTE_CLASSES: [u8; 256] = {
    let mut table = [0; 256];
    let mut at = 0;
    while at < 256 {
        table[at] = match at as u8 {
            b'0'..=b'9' => WORD | DIGIT | ALNUM | PAIR_VALUE,
            b'a'..=b'z' | b'A'..=b'Z' | b'_' => WORD | ALNUM | PAIR_VALUE,
            b'.' | b':' | b'/' | b'-' | b'@' | b'+' | b'%' | b'$' | b'#' => WORD | JOINER | PAIR_VALUE,
            b'"' => QUOTE,
            b'=' => EQUALS | PAIR_VALUE,
            b' ' | b',' | b';' | b')' | b']' | b'}' | b'&' | b'|' | b'\t' | b'>' | b'\\' => 0,
            _ => PAIR_VALUE,
        };
        at += 1;
    }
    table
};

/// Classes of a byte.
#[inline]
pub fn classes(byte: u8) -> u8 {
    BYTE_CLASSES[usize::from(byte)]
}

/// Classes of the byte at `at`; 0 past the end of `text`.
#[inline]
pub fn classes_at(text: &[u8], at: usize) -> u8 {
    text.get(at).map_or(0, |byte| classes(*byte))
}

/// Eight neighbouring bytes of a text, the first one in the lowest lane. Zeros past the end of the text.
#[derive(Clone, Copy, Debug)]
struct Lanes(u64);

/// `byte` in each lane.
const fn splat(byte: u8) -> u64 {
    u64::from_ne_bytes([byte; 8])
}

/// The upper bit of each lane: the result of a comparison.
const FLAGS: u64 = splat(0x80);

impl Lanes {
    const COUNT: usize = 8;

    #[inline]
    fn load(text: &[u8], at: usize) -> Self {
        match text.get(at..).and_then(|rest| rest.first_chunk()) {
            Some(bytes) => Self(u64::from_le_bytes(*bytes)),
            None => Self::load_last(text, at),
        }
    }

    #[cold]
    fn load_last(text: &[u8], at: usize) -> Self {
        let mut bytes = [0; Self::COUNT];
        bytes.iter_mut().zip(text.get(at..).unwrap_or(&[])).for_each(|(to, from)| *to = *from);
        Self(u64::from_le_bytes(bytes))
    }

    /// Flags the lanes whose byte is in the ASCII range `first..=last`.
    #[inline]
    fn in_range(self, first: u8, last: u8) -> u64 {
        ascii_in_range(self.0 & splat(0x7f), first, last) & !self.0 & FLAGS
    }

    /// Flags the lanes with letters.
    #[inline]
    fn letters(self) -> u64 {
        Self(self.0 | splat(0x20)).in_range(b'a', b'z')
    }

    /// Flags the lanes with decimal digits.
    #[inline]
    fn digits(self) -> u64 {
        self.in_range(b'0', b'9')
    }
}

/// Flags the lanes whose byte is in `first..=last`. All lanes must be ASCII. The low seven bits of each result lane are garbage.
#[inline]
fn ascii_in_range(ascii: u64, first: u8, last: u8) -> u64 {
    // The first sum sets the top bit of lanes that are at least `first`, and the second that of lanes above `last`. Neither sum carries
    // into the next lane.
    (ascii + splat(0x80 - first)) ^ (ascii + splat(0x7f - last))
}

/// Number of lanes in front of the first flagged one.
#[inline]
fn lanes_before(flags: u64) -> usize {
    flags.trailing_zeros() as usize / 8
}

/// Number of flagged lanes.
#[inline]
fn count_lanes(flags: u64) -> usize {
    ((flags >> 7).wrapping_mul(splat(1)) >> (u64::BITS - 8)) as usize
}

/// End of the decimal digits from `at` on, at most `end`.
#[inline]
pub fn digits_end(text: &[u8], mut at: usize, end: usize) -> usize {
    loop {
        let count = lanes_before(!Lanes::load(text, at).digits() & FLAGS);
        at += count;
        if count < Lanes::COUNT || at >= end {
            return at.min(end);
        }
    }
}

/// End of the letters, digits and underscores from `at` on, at most `end`.
#[inline]
pub fn alnum_end(text: &[u8], mut at: usize, end: usize) -> usize {
    loop {
        let lanes = Lanes::load(text, at);
        let count = lanes_before(!(lanes.letters() | lanes.digits()) & FLAGS);
        at += count;
        if at >= end {
            return end;
        }
        if count < Lanes::COUNT {
            // The lanes do not test for underscores, so look up the byte that stopped the scan.
            if classes_at(text, at) & ALNUM == 0 {
                return at;
            }
            at += 1;
        }
    }
}

/// End of the `key=value` value that starts at `at`, at most `end`.
#[inline]
pub fn pair_value_end(text: &[u8], at: usize, end: usize) -> usize {
    run_end(text, at, end, PAIR_VALUE).0
}

/// End of the word that starts at `at`, at most `end`, and whether the word has a digit.
#[inline]
pub fn word_end(text: &[u8], at: usize, end: usize) -> (usize, bool) {
    run_end(text, at, end, WORD)
}

/// End of the run of `class` that starts at `at`, and whether the run has a digit. Letters, digits and `-./:`
/// must belong to the class: these are compared in lanes, other bytes are looked up one by one.
#[inline(always)]
fn run_end(text: &[u8], mut at: usize, end: usize, class: u8) -> (usize, bool) {
    let mut digits = 0;
    loop {
        let Lanes(bytes) = Lanes::load(text, at);
        let ascii = bytes & splat(0x7f);
        let in_run = ascii_in_range(ascii | splat(0x20), b'a', b'z') | ascii_in_range(ascii, b'-', b':');
        let count = lanes_before((!in_run | bytes) & FLAGS).min(end.saturating_sub(at));
        // Drops the lanes after the run. This takes two shifts, because a single shift by 64 bits is not allowed.
        let digit_lanes = ascii_in_range(ascii, b'0', b'9') & FLAGS;
        digits |= digit_lanes << (4 * (Lanes::COUNT - count)) << (4 * (Lanes::COUNT - count));
        at += count;
        if at >= end {
            return (end, digits != 0);
        }
        if count < Lanes::COUNT {
            if classes_at(text, at) & class == 0 {
                return (at, digits != 0);
            }
            at += 1;
        }
    }
}

/// A run of at most seven letters and digits, classified in a register.
#[derive(Clone, Copy, Debug)]
pub struct ShortRun {
    /// Length in bytes.
    pub len: usize,
    /// Flags of the lanes with digits.
    digits: u64,
}

impl ShortRun {
    /// The run from `at` on, up to `end`. `None` if it is longer or has an underscore.
    #[inline]
    pub fn at(text: &[u8], at: usize, end: usize) -> Option<Self> {
        let lanes = Lanes::load(text, at);
        let digits = lanes.digits();
        let others = !(lanes.letters() | digits) & FLAGS;
        let len = lanes_before(others).min(end.saturating_sub(at));
        if len == Lanes::COUNT || at + len < end && classes_at(text, at + len) & ALNUM != 0 {
            return None;
        }
        Some(Self { len, digits: digits & !(u64::MAX << (8 * len)) })
    }

    /// Number of digits.
    #[inline]
    pub fn digits(self) -> usize {
        count_lanes(self.digits)
    }

    /// Number of digits at its start.
    #[inline]
    pub fn leading_digits(self) -> usize {
        lanes_before(!self.digits & FLAGS)
    }

    /// Number of changes from a digit to a letter or back: 2 for `a17b`.
    #[inline]
    pub fn digit_letter_changes(self) -> usize {
        let all_but_last = !(u64::MAX << (8 * self.len.saturating_sub(1)));
        count_lanes((self.digits ^ self.digits >> 8) & all_but_last)
    }
}

/// Position of the quote that closes a string whose content starts at `at`, before `end`. A backslash escapes
/// the next byte.
#[inline]
pub fn closing_quote(text: &[u8], mut at: usize, end: usize) -> Option<usize> {
    loop {
        at = quote_or_backslash(text, at, end)?;
        if text.get(at) == Some(&b'"') {
            return Some(at);
        }
        at += 2;
    }
}

/// Position of the first quote or backslash from `at` on, before `end`.
#[inline]
fn quote_or_backslash(text: &[u8], at: usize, end: usize) -> Option<usize> {
    /// `memchr` searches shorter pieces byte by byte, so the piece is extended beyond `end`.
    const SEARCHED_BYTES_MIN: usize = 32;
    let searched = text.get(at..(end + SEARCHED_BYTES_MIN).min(text.len()))?;
    let found = at + memchr::memchr2(b'"', b'\\', searched)?;
    (found < end).then_some(found)
}

#[cfg(test)]
mod tests;
