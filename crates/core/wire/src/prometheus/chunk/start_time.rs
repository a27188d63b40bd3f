//! Start timestamps, which follow the samples in the encodings 4 to 6. Trefoil does not store them.

use super::bits::BitReader;
use crate::error::WireError;

/// Skips the start timestamp of the sample with the index `at`, if it has one.
///
/// The highest bit of the byte `header` is set if the first sample has one. The other bits are the index from which
/// all samples have one, or 0.
pub fn skip(reader: &mut BitReader<'_>, header: u64, at: u64) -> Result<(), WireError> {
    if at == 0 && header & 0x80 != 0 {
        reader.varint()?;
    } else if (1..=at).contains(&(header & 0x7f)) {
        reader.signed_number()?;
    }
    Ok(())
}
