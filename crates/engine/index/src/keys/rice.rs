//! Bits of a segment, lowest first: numbers of a fixed width, and Rice codes.

/// Writer of the bits of a segment.
#[derive(Debug, Default)]
pub struct BitWriter {
    bytes: Vec<u8>,
    pending: u128,
    pending_bits: u32,
}

impl BitWriter {
    /// Appends `value`, which has at most `bits` bits, and these are at most 64.
    pub fn put(&mut self, value: u64, bits: u32) {
        self.pending |= u128::from(value) << self.pending_bits;
        self.pending_bits += bits;
        if self.pending_bits >= u64::BITS {
            self.bytes.extend_from_slice(&(self.pending as u64).to_le_bytes());
            self.pending >>= u64::BITS;
            self.pending_bits -= u64::BITS;
        }
    }

    /// Appends as many zeros as `value` is without its `low_bits`, a one, and the low bits.
    pub fn put_rice(&mut self, value: u64, low_bits: u32) {
        let mut zeros = value >> low_bits;
        while zeros >= 16 {
            self.put(0, 16);
            zeros -= 16;
        }
        let low = value & ((1 << low_bits) - 1);
        self.put((low << 1 | 1) << zeros, zeros as u32 + 1 + low_bits);
    }

    pub fn finish(mut self) -> Vec<u8> {
        self.bytes
            .extend(self.pending.to_le_bytes().into_iter().take(self.pending_bits.div_ceil(8) as usize));
        self.bytes
    }
}

/// Reader of the bits of a segment.
pub struct BitReader<'b> {
    bytes: &'b [u8],
    position: usize,
}

/// Bits that one look at the input gives at least.
const PEEKED_BITS: u32 = 56;

impl<'b> BitReader<'b> {
    pub fn new(bytes: &'b [u8]) -> Self {
        Self { bytes, position: 0 }
    }

    /// The next bits; zeros behind the end.
    fn peek(&self) -> u64 {
        let rest = self.bytes.get(self.position / 8..).unwrap_or_default();
        let word = match rest.first_chunk() {
            Some(word) => u64::from_le_bytes(*word),
            None => rest.iter().rev().fold(0, |word, byte| word << 8 | u64::from(*byte)),
        };
        word >> (self.position % 8)
    }

    /// Takes a number of at most [`PEEKED_BITS`] bits. `None` behind the end.
    pub fn take(&mut self, bits: u32) -> Option<u64> {
        let value = self.peek() & ((1 << bits) - 1);
        self.position += bits as usize;
        (self.position <= 8 * self.bytes.len()).then_some(value)
    }

    /// Takes what [`BitWriter::put_rice`] has appended. `None` behind the end.
    pub fn take_rice(&mut self, low_bits: u32) -> Option<u64> {
        let mut high = 0u64;
        loop {
            let zeros = self.peek().trailing_zeros();
            if zeros < PEEKED_BITS {
                self.position += zeros as usize + 1;
                return Some((high + u64::from(zeros)) << low_bits | self.take(low_bits)?);
            }
            high += u64::from(PEEKED_BITS);
            self.take(PEEKED_BITS)?;
        }
    }
}
