//! Finds long runs of id bytes and of digits in many lines at once.
//!
//! A loop over the bytes of each line would mispredict a branch for most words. Here each byte becomes a bit, without a branch, and
//! shifts find the few runs that are long enough.

use std::ops::Range;

/// Bytes of text for each word of a bitmap.
const WORD_BYTES: usize = u64::BITS as usize;

/// Consecutive lines of a stream.
#[derive(Clone, Copy)]
pub struct Lines<'t> {
    /// The lines without separators.
    pub text: &'t [u8],
    /// End of each line in a longer text, in which `text` begins at `offset`.
    ends: &'t [u32],
    offset: usize,
}

impl<'t> Lines<'t> {
    /// Selects the lines at positions `rows` from `bodies`, whose lines end at the offsets `ends`. Returns `None` if the range is empty or
    /// out of bounds.
    pub fn new(bodies: &'t [u8], ends: &'t [u32], rows: Range<usize>) -> Option<Self> {
        let offset = rows.start.checked_sub(1).and_then(|row| ends.get(row)).map_or(0, |end| *end as usize);
        let ends = ends.get(rows)?;
        Some(Self { text: bodies.get(offset..*ends.last()? as usize)?, ends, offset })
    }

    /// Each line.
    pub fn iter(self) -> impl Iterator<Item = &'t [u8]> {
        self.places().map(move |place| &self.text[place])
    }

    /// Position of `part`, which is a slice of [`Lines::text`].
    pub fn offset_of(self, part: &[u8]) -> usize {
        part.as_ptr().addr() - self.text.as_ptr().addr()
    }

    fn places(self) -> impl Iterator<Item = Range<usize>> {
        let mut start = 0;
        let ends = self.ends.iter().map(move |end| *end as usize - self.offset);
        ends.map(move |end| std::mem::replace(&mut start, end)..end)
    }

    /// Calls `visit` for each run of at least `LEN_MIN` bytes that `bitmap` marks, passing the line and the run's range within it.
    pub fn for_each_run<const LEN_MIN: usize>(
        self,
        bitmap: &[u64],
        mut visit: impl FnMut(&'t [u8], Range<usize>),
    ) {
        // The text has no separators, so a run of bits can span several lines. Split it at the line ends.
        let mut lines = self.places();
        let mut line = 0..0;
        for_each_run_of_bits::<LEN_MIN>(bitmap, |mut run| {
            while run.len() >= LEN_MIN {
                while line.end <= run.start {
                    let Some(next) = lines.next() else { return };
                    line = next;
                }
                let end = run.end.min(line.end);
                if end - run.start >= LEN_MIN {
                    visit(&self.text[line.clone()], run.start - line.start..end - line.start);
                }
                run.start = end;
            }
        });
    }
}

/// Bitmaps with one bit for each byte of a text, starting at the lowest bit. Each bitmap ends with a word of
/// zeros.
#[derive(Debug, Default)]
pub struct ByteBitmaps {
    /// Marks `[A-Za-z0-9_-]`.
    pub id_bytes: Vec<u64>,
    /// Marks `[0-9]`.
    pub digits: Vec<u64>,
}

impl ByteBitmaps {
    /// Recomputes the bitmaps for `text`.
    pub fn classify(&mut self, text: &[u8]) {
        let (chunks, rest) = text.as_chunks::<WORD_BYTES>();
        let mut last = [[0; WORD_BYTES]; 2];
        last[0][..rest.len()].copy_from_slice(rest);
        self.id_bytes.clear();
        self.digits.clear();
        for chunk in chunks.iter().chain(&last) {
            // The compiler turns this loop into vector instructions.
            let mut id_bytes = [0; WORD_BYTES];
            let mut digits = [0; WORD_BYTES];
            for ((byte, id_byte), digit) in chunk.iter().zip(&mut id_bytes).zip(&mut digits) {
                let is_digit = byte.wrapping_sub(b'0') < 10;
                let is_letter = (byte | 0x20).wrapping_sub(b'a') < 26;
                *id_byte = u8::from(is_digit | is_letter | (*byte == b'_') | (*byte == b'-'));
                *digit = u8::from(is_digit);
            }
            self.id_bytes.push(pack(&id_bytes));
            self.digits.push(pack(&digits));
        }
    }
}

/// Turns bytes that are 0 or 1 into bits.
#[inline]
fn pack(flags: &[u8; WORD_BYTES]) -> u64 {
    // The multiplication gathers the lowest bit of each of the eight bytes into the highest byte.
    let gather = |eight: &[u8; 8]| u64::from_le_bytes(*eight).wrapping_mul(0x0102_0408_1020_4080) >> 56;
    flags.as_chunks().0.iter().rev().fold(0, |bits, eight| bits << 8 | gather(eight))
}

/// Calls `visit` with each run of at least `LEN_MIN` set bits. `LEN_MIN` must be at most 64, and the last word of `bitmap` must be 0.
#[inline]
fn for_each_run_of_bits<const LEN_MIN: usize>(bitmap: &[u64], mut visit: impl FnMut(Range<usize>)) {
    let mut bit_before = 0;
    for (at, words) in bitmap.windows(2).enumerate() {
        // A bit of `long` remains set if it starts a run of at least `len` set bits.
        let mut long = u128::from(words[0]) | u128::from(words[1]) << u64::BITS;
        let mut len = 1;
        while len < LEN_MIN {
            let step = len.min(LEN_MIN - len);
            long &= long >> step;
            len += step;
        }
        // Keep only the first bit of each run: the one whose preceding bit is 0.
        let mut starts = long as u64 & !(words[0] << 1 | bit_before);
        bit_before = words[0] >> (u64::BITS - 1);
        while starts != 0 {
            let start = WORD_BYTES * at + starts.trailing_zeros() as usize;
            visit(start..next_zero(bitmap, start + LEN_MIN));
            starts &= starts - 1;
        }
    }
}

/// Whether any of the `len` bits from `start` on is set. These bits must lie before the last word of `bitmap`.
#[inline]
pub fn has_bit(bitmap: &[u64], start: usize, len: usize) -> bool {
    let mut at = start / WORD_BYTES;
    let mut ones = bitmap[at] & u64::MAX << (start % WORD_BYTES);
    while ones == 0 && WORD_BYTES * (at + 1) < start + len {
        at += 1;
        ones = bitmap[at];
    }
    WORD_BYTES * at + (ones.trailing_zeros() as usize) < start + len
}

fn next_zero(bitmap: &[u64], from: usize) -> usize {
    let mut at = from / WORD_BYTES;
    let mut zeros = !bitmap[at] & u64::MAX << (from % WORD_BYTES);
    while zeros == 0 {
        at += 1;
        zeros = !bitmap[at];
    }
    WORD_BYTES * at + zeros.trailing_zeros() as usize
}
