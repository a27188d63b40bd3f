//! Floats in the XOR2 encoding, where time and value share one prefix and stale markers have a code of their own.

use super::bits::BitReader;
use super::start_time;
use super::xor::XorState;
use crate::error::WireError;
use model::sample::{STALE_BITS, is_stale};
use model::varint::unzigzag;

/// Decodes the samples of a chunk.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for damaged bytes.
pub fn decode(data: &[u8]) -> Result<Vec<(i64, f64)>, WireError> {
    let mut reader = BitReader::new(data);
    let count = reader.bits(16)?;
    let start_header = reader.bits(8)?;
    let mut samples = Vec::new();
    // The state holds the last value that was not a stale marker.
    let mut ts_ms = 0i64;
    let mut delta = 0i64;
    let mut state = XorState::default();
    for at in 0..count {
        let (change, value) = match at {
            0 => {
                ts_ms = unzigzag(reader.varint()?);
                let value = reader.float()?;
                if !is_stale(value) {
                    state = XorState::new(value);
                }
                (0, value)
            }
            1 => (reader.varint()? as i64, read_value(&mut reader, &mut state)?),
            _ => read_sample(&mut reader, &mut state)?,
        };
        delta = delta.wrapping_add(change);
        ts_ms = ts_ms.wrapping_add(delta);
        start_time::skip(&mut reader, start_header, at)?;
        samples.push((ts_ms, value));
    }
    Ok(samples)
}

/// Reads the delta of deltas of the timestamp, and the value. A prefix of up to five one-bits selects the
/// form:
///
/// - 0: same interval and same value.
/// - 1: same interval, and an XOR-encoded value follows.
/// - 2, 3 or 4: the interval changes by a number of 13, 20 or 64 bits, and `read_value` reads the value.
/// - 5: same interval, and a staleness marker.
fn read_sample(reader: &mut BitReader<'_>, state: &mut XorState) -> Result<(i64, f64), WireError> {
    let width: u32 = match reader.ones(5)? {
        0 => return Ok((0, f64::from_bits(state.bits))),
        1 => {
            let has_window = reader.bit()?;
            return Ok((0, state.read_change(reader, has_window)?));
        }
        2 => 13,
        3 => 20,
        4 => 64,
        _ => return Ok((0, f64::from_bits(STALE_BITS))),
    };
    // This is two's complement. `BitReader::signed` differs: it reads the most negative bit pattern as the largest positive
    // number.
    let change = ((reader.bits(width)? << (64 - width)) as i64) >> (64 - width);
    Ok((change, read_value(reader, state)?))
}

/// Reads a value after a prefix of up to three one-bits: 0 repeats the last value, 1 is an XOR within the
/// previous bit window, 2 is an XOR with a new window, and 3 is a staleness marker.
fn read_value(reader: &mut BitReader<'_>, state: &mut XorState) -> Result<f64, WireError> {
    match reader.ones(3)? {
        0 => Ok(f64::from_bits(state.bits)),
        1 => state.read_change(reader, false),
        2 => state.read_change(reader, true),
        _ => Ok(f64::from_bits(STALE_BITS)),
    }
}
