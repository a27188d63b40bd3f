//! The XOR encoding of float samples (Facebook's Gorilla): timestamps as delta-of-delta, and values as the
//! bits that changed.
//!
//! A chunk starts with the number of samples (16 bits), the first timestamp and the first value in full. The
//! second timestamp is a delta, and later ones are the change of that delta. Each later value is XORed with
//! the previous one, and stored in one of three forms:
//!
//! - `0`: the value is unchanged.
//! - `10`, and the bits within the previous window of changed bits.
//! - `11`, a new window (5 bits for the leading zeros, 6 bits for the length), and the bits within it.

use super::bits::{BitReader, BitWriter};
use crate::error::WireError;
use model::varint::{self, unzigzag, zigzag};

/// Bit width of a timestamp's delta-of-delta, indexed by the number of ones in its prefix. For example, the
/// prefix `10` is followed by 14 bits.
const TIME_BITS: [u32; 5] = [0, 14, 17, 20, 64];

/// The previous value in a stream of floats, and the position of the bits that changed last.
#[derive(Clone, Copy, Debug, Default)]
pub struct XorState {
    pub bits: u64,
    leading: u32,
    trailing: u32,
}

impl XorState {
    /// State after a value that was stored as it is.
    pub fn new(value: f64) -> Self {
        Self { bits: value.to_bits(), ..Self::default() }
    }

    /// Reads the next value.
    pub fn read(&mut self, reader: &mut BitReader<'_>) -> Result<f64, WireError> {
        if !reader.bit()? {
            return Ok(f64::from_bits(self.bits));
        }
        let has_window = reader.bit()?;
        self.read_change(reader, has_window)
    }

    /// Reads the bits that changed, and returns the new value. If `has_window`, a new position and length
    /// precede the bits. Otherwise the previous position and length apply.
    pub fn read_change(&mut self, reader: &mut BitReader<'_>, has_window: bool) -> Result<f64, WireError> {
        if has_window {
            self.leading = reader.bits(5)? as u32;
            let length = match reader.bits(6)? as u32 {
                0 => 64,
                length => length,
            };
            let trailing = 64u32.checked_sub(self.leading + length);
            self.trailing = trailing.ok_or_else(|| WireError::invalid("a chunk has an invalid value"))?;
        }
        let changed = reader.bits(64 - self.leading - self.trailing)?;
        self.bits ^= changed << self.trailing;
        Ok(f64::from_bits(self.bits))
    }
}

/// Decodes the samples of a chunk.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for damaged bytes.
pub fn decode(data: &[u8]) -> Result<Vec<(i64, f64)>, WireError> {
    let mut reader = BitReader::new(data);
    let count = reader.bits(16)?;
    let mut samples = Vec::new();
    let mut ts_ms = 0i64;
    let mut delta = 0i64;
    let mut state = XorState::default();
    for at in 0..count {
        let value = match at {
            0 => {
                ts_ms = unzigzag(reader.varint()?);
                state = XorState::new(reader.float()?);
                f64::from_bits(state.bits)
            }
            _ => {
                let change = if at == 1 { reader.varint()? as i64 } else { time_change(&mut reader)? };
                delta = delta.wrapping_add(change);
                ts_ms = ts_ms.wrapping_add(delta);
                state.read(&mut reader)?
            }
        };
        samples.push((ts_ms, value));
    }
    Ok(samples)
}

fn time_change(reader: &mut BitReader<'_>) -> Result<i64, WireError> {
    let ones = reader.ones(4)?;
    reader.signed(TIME_BITS[ones])
}

/// Encodes up to 65,535 samples, which ascend by time.
pub fn encode(samples: &[(i64, f64)]) -> Vec<u8> {
    let count = u16::try_from(samples.len()).unwrap_or(u16::MAX);
    let mut bytes = count.to_be_bytes().to_vec();
    let [(first_ms, first), rest @ ..] = samples else { return bytes };
    varint::put(&mut bytes, zigzag(*first_ms));
    let mut writer = BitWriter::after(bytes);
    writer.put(first.to_bits(), 64);
    // No change has 64 leading zeros, so the first change always writes its own position and length.
    let mut bits = first.to_bits();
    let mut place = (64, 0);
    let mut last_ms = *first_ms;
    let mut last_delta = 0i64;
    for (at, (ts_ms, value)) in rest.iter().take(usize::from(count) - 1).enumerate() {
        let delta = ts_ms.wrapping_sub(last_ms);
        match at {
            0 => put_varint(&mut writer, delta as u64),
            _ => put_time_change(&mut writer, delta.wrapping_sub(last_delta)),
        }
        put_value(&mut writer, value.to_bits() ^ bits, &mut place);
        (last_ms, last_delta, bits) = (*ts_ms, delta, value.to_bits());
    }
    writer.finish()
}

fn put_varint(writer: &mut BitWriter, value: u64) {
    let mut bytes = Vec::new();
    varint::put(&mut bytes, value);
    bytes.iter().for_each(|byte| writer.put(u64::from(*byte), 8));
}

fn put_time_change(writer: &mut BitWriter, change: i64) {
    let fits = |bits: u32| (-((1i64 << (bits - 1)) - 1)..=1 << (bits - 1)).contains(&change);
    let ones = match change {
        0 => return writer.put(0, 1),
        _ => (1..4).find(|ones| fits(TIME_BITS[*ones])).unwrap_or(4),
    };
    match ones {
        4 => writer.put(0b1111, 4),
        // The prefix is `ones` one bits followed by a zero bit.
        ones => writer.put((1 << (ones + 1)) - 2, ones as u32 + 1),
    }
    writer.put(change as u64, TIME_BITS[ones]);
}

/// Writes `changed`, the XOR of a value with the previous value. `place` is the current window, as its
/// numbers of leading and trailing zeros.
fn put_value(writer: &mut BitWriter, changed: u64, place: &mut (u32, u32)) {
    if changed == 0 {
        return writer.put(0, 1);
    }
    let leading = changed.leading_zeros().min(31);
    let trailing = changed.trailing_zeros();
    if leading >= place.0 && trailing >= place.1 {
        writer.put(0b10, 2);
        return writer.put(changed >> place.1, 64 - place.0 - place.1);
    }
    *place = (leading, trailing);
    let length = 64 - leading - trailing;
    writer.put(0b11, 2);
    writer.put(u64::from(leading), 5);
    // A length of 64 does not fit into six bits, and is written as 0.
    writer.put(u64::from(length % 64), 6);
    writer.put(changed >> trailing, length);
}
