//! Reads and writes the bit stream of a segment, least significant bit first: fixed-width numbers and Rice
//! codes.
//!
//! A Rice code stores the high part of a number in unary and its `low_bits` lowest bits in binary. With 2 low
//! bits, 11 = 2 × 4 + 3 is written as two zeros, a one, and 3 in two bits.

/// Minimum number of valid bits that one peek returns, and maximum number of bits in one write.
const WORD_BITS: u32 = 56;

/// Writer of the bits of a segment.
pub struct BitWriter<'b> {
    bytes: &'b mut [u8],
    /// Number of complete bytes.
    len: usize,
    /// Bits of the incomplete byte.
    pending: u64,
    pending_bits: u32,
}

impl<'b> BitWriter<'b> {
    /// Writer into `bytes`, which must have room for all bits and eight more bytes.
    pub fn new(bytes: &'b mut [u8]) -> Self {
        Self { bytes, len: 0, pending: 0, pending_bits: 0 }
    }

    /// Appends `value` as a `bits`-bit number. `bits` must be at most [`WORD_BITS`].
    #[inline]
    fn put(&mut self, value: u64, bits: u32) {
        self.pending |= value << self.pending_bits;
        self.pending_bits += bits;
        // Always write a whole word, then advance past its complete bytes only.
        self.bytes[self.len..self.len + 8].copy_from_slice(&self.pending.to_le_bytes());
        self.len += self.pending_bits as usize / 8;
        self.pending >>= self.pending_bits & !7;
        self.pending_bits &= 7;
    }

    /// Appends one entry: `difference >> low_bits` zeros, a one, the `low_bits` lowest bits of `difference`, and `block` in
    /// `block_bits` bits.
    #[inline]
    pub fn put_entry(&mut self, difference: u64, low_bits: u32, block: u64, block_bits: u32) {
        let mut zeros = difference >> low_bits;
        let low = (difference & ((1 << low_bits) - 1)) << 1 | 1;
        let bits = zeros + u64::from(1 + low_bits + block_bits);
        if bits <= u64::from(WORD_BITS) {
            return self.put((block << (1 + low_bits) | low) << zeros, bits as u32);
        }
        while zeros > 0 {
            let some = zeros.min(u64::from(WORD_BITS));
            self.put(0, some as u32);
            zeros -= some;
        }
        self.put(low, 1 + low_bits);
        self.put(block, block_bits);
    }

    /// Returns the number of bytes that were written.
    pub fn finish(self) -> usize {
        self.len + usize::from(self.pending_bits > 0)
    }
}

/// Reader of the bits of a segment.
pub struct BitReader<'b> {
    bytes: &'b [u8],
    position: usize,
}

impl<'b> BitReader<'b> {
    pub fn new(bytes: &'b [u8]) -> Self {
        Self { bytes, position: 0 }
    }

    /// The next bits; zeros past the end.
    #[inline]
    fn peek(&self) -> u64 {
        let rest = self.bytes.get(self.position / 8..).unwrap_or_default();
        let word = match rest.first_chunk() {
            Some(word) => u64::from_le_bytes(*word),
            None => rest.iter().rev().fold(0, |word, byte| word << 8 | u64::from(*byte)),
        };
        word >> (self.position % 8)
    }

    /// Takes a number of at most [`WORD_BITS`] bits. `None` past the end.
    #[inline]
    fn take(&mut self, bits: u32) -> Option<u64> {
        let value = self.peek() & ((1 << bits) - 1);
        self.position += bits as usize;
        (self.position <= 8 * self.bytes.len()).then_some(value)
    }

    /// Takes the difference and the block that [`BitWriter::put_entry`] has appended. `None` past the end.
    #[inline]
    pub fn take_entry(&mut self, low_bits: u32, block_bits: u32) -> Option<(u64, u64)> {
        let word = self.peek();
        let zeros = word.trailing_zeros();
        let bits = zeros + 1 + low_bits + block_bits;
        if bits > WORD_BITS {
            return Some((self.take_rice(low_bits)?, self.take(block_bits)?));
        }
        self.position += bits as usize;
        let rest = word >> (zeros + 1);
        let difference = u64::from(zeros) << low_bits | rest & ((1 << low_bits) - 1);
        (self.position <= 8 * self.bytes.len())
            .then_some((difference, rest >> low_bits & ((1 << block_bits) - 1)))
    }

    /// Takes one Rice code of any length. This is the slow path for entries that do not fit into one peek.
    #[inline]
    fn take_rice(&mut self, low_bits: u32) -> Option<u64> {
        let mut high = 0u64;
        loop {
            let zeros = self.peek().trailing_zeros();
            if zeros < WORD_BITS {
                self.position += zeros as usize + 1;
                return Some((high + u64::from(zeros)) << low_bits | self.take(low_bits)?);
            }
            high += u64::from(WORD_BITS);
            self.take(WORD_BITS)?;
        }
    }
}
