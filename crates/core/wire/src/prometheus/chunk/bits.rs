//! Bit streams, most significant bit first, including the variable-length numbers that chunks use.

use crate::error::WireError;

/// Bit width of a variable-length number, indexed by the number of ones in its prefix.
const NUMBER_BITS: [u32; 9] = [0, 3, 6, 9, 12, 18, 25, 56, 64];

/// Reads bits.
pub struct BitReader<'a> {
    bytes: &'a [u8],
    /// Position in bits.
    at: usize,
}

impl<'a> BitReader<'a> {
    /// Reads from the start of `bytes`.
    pub fn new(bytes: &'a [u8]) -> Self {
        Self { bytes, at: 0 }
    }

    /// The next bit.
    pub fn bit(&mut self) -> Result<bool, WireError> {
        Ok(self.bits(1)? == 1)
    }

    /// The next `count` bits, at most 64.
    pub fn bits(&mut self, count: u32) -> Result<u64, WireError> {
        let mut value = 0;
        let mut missing = count;
        while missing > 0 {
            let byte =
                *self.bytes.get(self.at / 8).ok_or_else(|| WireError::invalid("a chunk ends too early"))?;
            let free = 8 - (self.at % 8) as u32;
            let taken = missing.min(free);
            let part = (u64::from(byte) >> (free - taken)) & ((1 << taken) - 1);
            value = value << taken | part;
            self.at += taken as usize;
            missing -= taken;
        }
        Ok(value)
    }

    /// Reads the next `count` bits as a signed number. Unlike in two's complement, a one followed by zeros is
    /// positive: three bits cover -3 to 4.
    pub fn signed(&mut self, count: u32) -> Result<i64, WireError> {
        let value = self.bits(count)?;
        let is_negative = count < 64 && count > 0 && value > 1 << (count - 1);
        Ok(if is_negative { value.wrapping_sub(1 << count) } else { value } as i64)
    }

    /// Reads a varint as written by Go's `binary.PutUvarint`. It need not start at a byte boundary.
    pub fn varint(&mut self) -> Result<u64, WireError> {
        let mut value = 0;
        for shift in (0..64).step_by(7) {
            let byte = self.bits(8)?;
            value |= (byte & 0x7f) << shift;
            if byte < 0x80 {
                return Ok(value);
            }
        }
        Err(WireError::invalid("a chunk has a number that is too long"))
    }

    /// Counts the ones of a prefix, which ends with a zero or after `max` ones.
    pub fn ones(&mut self, max: usize) -> Result<usize, WireError> {
        let mut ones = 0;
        while ones < max && self.bit()? {
            ones += 1;
        }
        Ok(ones)
    }

    /// Reads the prefix of a variable-length number, and returns the number of bits that follow.
    fn number_bits(&mut self) -> Result<u32, WireError> {
        Ok(NUMBER_BITS[self.ones(8)?])
    }

    /// A signed number of variable length.
    pub fn signed_number(&mut self) -> Result<i64, WireError> {
        let bits = self.number_bits()?;
        self.signed(bits)
    }

    /// Reads an unsigned variable-length number.
    pub fn number(&mut self) -> Result<u64, WireError> {
        let bits = self.number_bits()?;
        self.bits(bits)
    }

    /// A float of 64 bits.
    pub fn float(&mut self) -> Result<f64, WireError> {
        self.bits(64).map(f64::from_bits)
    }
}

/// Writes bits.
#[derive(Default)]
pub struct BitWriter {
    bytes: Vec<u8>,
    /// Free bits in the last byte.
    free: u32,
}

impl BitWriter {
    /// Creates a writer that appends to `bytes`.
    pub fn after(bytes: Vec<u8>) -> Self {
        Self { bytes, free: 0 }
    }

    /// Writes the lowest `count` bits of `value`.
    pub fn put(&mut self, value: u64, count: u32) {
        let mut missing = count;
        while missing > 0 {
            if self.free == 0 {
                self.bytes.push(0);
                self.free = 8;
            }
            let taken = missing.min(self.free);
            let part = (value >> (missing - taken)) & ((1 << taken) - 1);
            if let Some(last) = self.bytes.last_mut() {
                *last |= (part << (self.free - taken)) as u8;
            }
            self.free -= taken;
            missing -= taken;
        }
    }

    /// The bytes; free bits of the last one are 0.
    pub fn finish(self) -> Vec<u8> {
        self.bytes
    }
}
