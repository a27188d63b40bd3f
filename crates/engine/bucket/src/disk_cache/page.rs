//! Format of a file in the disk cache (`docs/internals/format/cache-page.md`).

use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_64;

/// Size of a page. The last page of an object may be shorter. A request takes about as long as the transfer of
/// this many bytes, so smaller pages would save nothing.
pub const PAGE_BYTES: usize = 256 << 10;
/// Bytes of a file in addition to the page.
pub const OVERHEAD_BYTES: usize = HEADER_BYTES + CHECKSUM_BYTES;

const MAGIC: [u8; 8] = *b"TREFPAGE";
const VERSION: u32 = 1;
const HEADER_BYTES: usize = 40;
const CHECKSUM_BYTES: usize = 8;

/// Identifies a page of an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PageKey {
    /// xxh3 (128 bit) of the backend's address and the object's name.
    pub object: u128,
    /// Number of the page in the object, from 0.
    pub page: u32,
}

/// Encodes the file of a page. `payload` has at most [`PAGE_BYTES`].
pub fn encode(key: PageKey, payload: &[u8]) -> Vec<u8> {
    let mut file = Vec::with_capacity(payload.len() + OVERHEAD_BYTES);
    file.extend(MAGIC);
    file.extend(VERSION.to_le_bytes());
    file.extend((payload.len() as u32).to_le_bytes());
    file.extend(key.object.to_le_bytes());
    file.extend(key.page.to_le_bytes());
    file.extend([0; 4]);
    file.extend(payload);
    let checksum = xxh3_64(&file);
    file.extend(checksum.to_le_bytes());
    file
}

/// Decodes key and payload of a file. `None` when the file is damaged.
pub fn decode(file: &Bytes) -> Option<(PageKey, Bytes)> {
    let (body, checksum) = file.split_last_chunk::<CHECKSUM_BYTES>()?;
    let rest = body.strip_prefix(&MAGIC)?;
    if xxh3_64(body) != u64::from_le_bytes(*checksum) {
        return None;
    }
    let (version, rest) = rest.split_first_chunk()?;
    let (length, rest) = rest.split_first_chunk()?;
    let (object, rest) = rest.split_first_chunk()?;
    let (page, _) = rest.split_first_chunk()?;
    let payload = body.get(HEADER_BYTES..)?;
    let is_valid = u32::from_le_bytes(*version) == VERSION
        && u32::from_le_bytes(*length) as usize == payload.len()
        && payload.len() <= PAGE_BYTES;
    let key = PageKey { object: u128::from_le_bytes(*object), page: u32::from_le_bytes(*page) };
    is_valid.then(|| (key, file.slice(HEADER_BYTES..HEADER_BYTES + payload.len())))
}

#[cfg(test)]
mod tests;
