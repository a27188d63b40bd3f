//! Encoding of a part of a push: a byte that is 1 for rows of long ago and 2 for imported rows, the number of leaders as varint, and the batch.

use base::{Error, Result};
use bytes::Bytes;
use model::{Batch, varint};

/// Most bytes before the batch.
pub const HEADER_BYTES_MAX: usize = 11;

/// Encodes `part` of `whole`, from which it has its properties that are not encoded in a batch.
pub fn encode(part: &Batch, whole: &Batch) -> Bytes {
    let mut out = Vec::with_capacity(part.bytes().len() + HEADER_BYTES_MAX);
    out.push(if whole.is_import() { 2 } else { u8::from(whole.is_backfill()) });
    varint::put(&mut out, whole.leaders());
    out.extend_from_slice(part.bytes());
    out.into()
}

/// Decodes what [`encode`] made.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn decode(bytes: Bytes) -> Result<Batch> {
    let corrupt = || Error::corrupt("another node sent a damaged part of a push");
    let (origin, mut rest) = bytes.split_first().ok_or_else(corrupt)?;
    let leaders = varint::take(&mut rest).ok_or_else(corrupt)?;
    let batch = Batch::decode(bytes.slice_ref(rest))?.with_leaders(leaders);
    Ok(match *origin {
        1 => batch.into_backfill(),
        2 => batch.into_import(),
        _ => batch,
    })
}
