//! Format of a file in the disk cache (`docs/internals/format/cache-page.md`).

use std::collections::BTreeMap;
use std::ops::Range;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// Size of a page. The last page of an object may be shorter. A request takes about as long as the transfer of this many bytes.
pub const PAGE_BYTES: usize = 256 << 10;
/// Size of a chunk, the part of a page that is stored and verified on its own. An object's last chunk may be
/// shorter.
pub const CHUNK_BYTES: usize = PAGE_BYTES / u64::BITS as usize;
/// Size of a [`Header`] in the file.
pub const HEADER_BYTES: usize = 44;

const MAGIC: [u8; 8] = *b"TREFPAGE";
const VERSION: u32 = 2;
const CHECKSUM_BYTES: usize = 8;
const STORED_CHUNK_BYTES: usize = CHUNK_BYTES + CHECKSUM_BYTES;

/// Identifies a page of an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PageKey {
    /// xxh3 (128 bit) of the backend's address and the object's name.
    pub object: u128,
    /// Number of the page in the object, from 0.
    pub page: u32,
}

/// Splits a byte `range` of an object into cache pages. Yields each page's number and the byte range within
/// that page.
pub fn pages_of(range: &Range<u64>) -> impl Iterator<Item = (u32, Range<usize>)> + use<> {
    let start = range.start;
    let end = range.end;
    let size = PAGE_BYTES as u64;
    let pages = if start < end { start / size..end.div_ceil(size) } else { 0..0 };
    pages.map(move |page| {
        (page as u32, start.saturating_sub(page * size) as usize..size.min(end - page * size) as usize)
    })
}

/// Converts the range `within` of `page` to a byte range of the whole object.
pub fn in_object(page: u32, within: &Range<usize>) -> Range<u64> {
    let start = u64::from(page) * PAGE_BYTES as u64;
    start + within.start as u64..start + within.end as u64
}

/// Chunks of a page by their number.
pub type Chunks<'a> = BTreeMap<usize, &'a [u8]>;

/// Divides `bytes`, which begin at the offset `start` of a page, into chunks. `start` is the beginning of a chunk.
pub fn divide(start: usize, bytes: &[u8]) -> Chunks<'_> {
    (start / CHUNK_BYTES..).zip(bytes.chunks(CHUNK_BYTES)).collect()
}

/// Returns a mask with one bit set for each chunk that overlaps `within`, which must be a non-empty range of a page.
pub fn chunk_mask(within: &Range<usize>) -> u64 {
    u64::MAX << (within.start / CHUNK_BYTES) & u64::MAX >> ((PAGE_BYTES - within.end) / CHUNK_BYTES)
}

/// The header of a cache file. It needs no checksum of its own, because a wrong header makes the chunk checksums fail.
#[derive(Clone, Copy, Debug)]
pub struct Header {
    pub key: PageKey,
    /// One bit for each chunk in the file.
    pub mask: u64,
    /// Total size of the chunks in the file, without their checksums.
    length: usize,
}

impl Header {
    /// Decodes the beginning of `file`. `None` unless it has the current version.
    pub fn decode(file: &[u8]) -> Option<Self> {
        let rest = file.strip_prefix(&MAGIC)?;
        let rest = rest.strip_prefix(&VERSION.to_le_bytes())?;
        let (length, rest) = rest.split_first_chunk()?;
        let (object, rest) = rest.split_first_chunk()?;
        let (page, rest) = rest.split_first_chunk()?;
        let length = u32::from_le_bytes(*length) as usize;
        let key = PageKey { object: u128::from_le_bytes(*object), page: u32::from_le_bytes(*page) };
        let mask = u64::from_le_bytes(*rest.first_chunk()?);
        let is_valid = mask != 0 && length.div_ceil(CHUNK_BYTES) == mask.count_ones() as usize;
        is_valid.then_some(Self { key, mask, length })
    }

    fn file_bytes(&self) -> usize {
        HEADER_BYTES + self.length + CHECKSUM_BYTES * self.mask.count_ones() as usize
    }

    /// Range of the file with the chunks that contain `within`, as in [`chunk_mask`]. `None` if the file lacks one of them.
    pub fn locate(&self, within: &Range<usize>) -> Option<Range<usize>> {
        let wanted = chunk_mask(within);
        // The file stores only the chunks in `mask`, in order, so a chunk's position is the number of set
        // bits below its own.
        let earlier = self.mask & !(u64::MAX << wanted.trailing_zeros());
        let start = HEADER_BYTES + earlier.count_ones() as usize * STORED_CHUNK_BYTES;
        let end = self.file_bytes().min(start + wanted.count_ones() as usize * STORED_CHUNK_BYTES);
        (self.mask & wanted == wanted).then_some(start..end)
    }

    /// Verifies the chunks in `stored`, which was read from the range that [`Header::locate`] returned, and
    /// appends the page's bytes `within` to `output`. Returns `None` if a chunk is damaged.
    pub fn extract(&self, within: &Range<usize>, stored: &[u8], output: &mut Vec<u8>) -> Option<()> {
        let mut stored = stored.chunks(STORED_CHUNK_BYTES);
        for number in within.start / CHUNK_BYTES..within.end.div_ceil(CHUNK_BYTES) {
            let start = number * CHUNK_BYTES;
            let chunk = verify(self.key, number, stored.next()?)?;
            let wanted = within.start.saturating_sub(start)..CHUNK_BYTES.min(within.end - start);
            output.extend_from_slice(chunk.get(wanted)?);
        }
        Some(())
    }
}

/// Encodes the file with these `chunks` of a page. There is at least one, and only the last one may be short.
pub fn encode(key: PageKey, chunks: &Chunks<'_>) -> Vec<u8> {
    let mask = chunks.keys().fold(0, |mask, number| mask | 1 << number);
    let header = Header { key, mask, length: chunks.values().map(|chunk| chunk.len()).sum() };
    let mut file = Vec::with_capacity(header.file_bytes());
    file.extend(MAGIC);
    file.extend(VERSION.to_le_bytes());
    file.extend((header.length as u32).to_le_bytes());
    file.extend(key.object.to_le_bytes());
    file.extend(key.page.to_le_bytes());
    file.extend(mask.to_le_bytes());
    for (number, chunk) in chunks {
        file.extend_from_slice(chunk);
        file.extend(checksum(key, *number, chunk).to_le_bytes());
    }
    file
}

/// Decodes a whole file. `None` when it is damaged or has another version.
pub fn decode(file: &[u8]) -> Option<(PageKey, Chunks<'_>)> {
    let header = Header::decode(file)?;
    let stored = file.get(HEADER_BYTES..).filter(|_| file.len() == header.file_bytes())?;
    let numbers = (0..u64::BITS as usize).filter(|number| header.mask >> number & 1 == 1);
    let chunks = numbers.zip(stored.chunks(STORED_CHUNK_BYTES));
    let chunks = chunks.map(|(number, stored)| Some((number, verify(header.key, number, stored)?)));
    Some((header.key, chunks.collect::<Option<_>>()?))
}

/// Computes the checksum of a chunk. It is seeded with the object and offset, so that a misplaced chunk fails verification.
fn checksum(key: PageKey, number: usize, chunk: &[u8]) -> u64 {
    let offset = u64::from(key.page) * PAGE_BYTES as u64 + (number * CHUNK_BYTES) as u64;
    xxh3_64_with_seed(chunk, (key.object >> 64) as u64 ^ key.object as u64 ^ offset)
}

/// The chunk in `stored`, if the checksum after it matches.
fn verify(key: PageKey, number: usize, stored: &[u8]) -> Option<&[u8]> {
    let (chunk, expected) = stored.split_last_chunk::<CHECKSUM_BYTES>()?;
    (checksum(key, number, chunk) == u64::from_le_bytes(*expected)).then_some(chunk)
}

#[cfg(test)]
mod tests;
