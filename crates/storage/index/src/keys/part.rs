//! Writes and reads a part of a key index: an object that holds the entries of one key range, split into
//! segments, followed by a directory of the segments (`docs/internals/format/key-index.md`).
//!
//! An entry is a `u64` with a key in its high bits and a block number in its low `BLOCK_BITS`. A segment
//! stores each entry as the Rice-coded difference from the previous key, followed by the block number. A
//! lookup finds the segments of a key by binary search in the directory (`Directory::segments_of`) and
//! decodes them from the start (`Segment::find`).

use super::rice::{BitReader, BitWriter};
use super::{BLOCK_BITS, PartMeta, block_of, stored_key};
use base::{Error, Result};
use std::ops::Range;
use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

/// Magic and version at the start of a part.
const MAGIC: &[u8; 4] = b"TFK\x01";

/// Maximum number of entries in a segment. A lookup decodes half of them on average.
pub const SEGMENT_ENTRIES: usize = 2048;

/// Size of a segment's record in the directory.
const RECORD_BYTES: usize = 24;

/// Bits of a stored key.
const KEY_BITS: u32 = u64::BITS - BLOCK_BITS;

/// Number of bits needed for a block number in an index with `blocks` blocks.
fn block_bits(blocks: usize) -> u32 {
    blocks.next_power_of_two().ilog2()
}

/// Writes a part, segment by segment.
#[derive(Debug)]
pub struct PartWriter {
    bytes: Vec<u8>,
    directory: Vec<u8>,
    keys: Option<(u64, u64)>,
}

impl PartWriter {
    /// Creates a writer for a part of about `bytes`. The buffer is preallocated, because growing it would copy it and double the memory.
    pub fn with_capacity(bytes: usize) -> Self {
        let mut all = Vec::with_capacity(bytes + bytes / 64 + 16 * SEGMENT_ENTRIES);
        all.extend_from_slice(MAGIC);
        Self { bytes: all, directory: Vec::new(), keys: None }
    }

    pub fn len(&self) -> usize {
        self.bytes.len()
    }

    /// Appends a segment with `entries`, whose keys must be ascending. `blocks` is the number of blocks in the index.
    pub fn add_segment(&mut self, entries: &[u64], blocks: usize) {
        let (Some(first), Some(last)) = (entries.first(), entries.last()) else { return };
        let first = stored_key(*first);
        let last = stored_key(*last);
        let count = entries.len() as u64;
        // The Rice parameter is the base-2 logarithm of the mean difference between keys.
        let low_bits = ((last - first) / count).max(1).ilog2();
        let block_bits = block_bits(blocks);
        // The unary parts add up to less than two bits per entry, and each ends with one more bit.
        let start = self.bytes.len();
        let bits_max = entries.len() * (3 + low_bits + block_bits) as usize;
        self.bytes.resize(start + bits_max.div_ceil(8) + 8, 0);
        let mut bits = BitWriter::new(&mut self.bytes[start..]);
        let mut before = first;
        for entry in entries {
            bits.put_entry(stored_key(*entry) - before, low_bits, u64::from(block_of(*entry)), block_bits);
            before = stored_key(*entry);
        }
        let end = start + bits.finish();
        self.bytes.truncate(end);
        let words = [
            first << BLOCK_BITS | count,
            last << BLOCK_BITS | u64::from(low_bits),
            xxh3_64(&self.bytes[start..]) << 32 | end as u64,
        ];
        self.directory.extend(words.into_iter().flat_map(u64::to_le_bytes));
        self.keys = Some((self.keys.map_or(first, |(first, _)| first), last));
    }

    /// Returns the part; `None` without entries.
    pub fn finish(mut self) -> Option<(PartMeta, Vec<u8>)> {
        let (first_key, last_key) = self.keys?;
        let directory_start = self.bytes.len() as u64;
        self.bytes.extend_from_slice(&self.directory);
        let meta = PartMeta {
            hash: xxh3_128(&self.bytes),
            size_bytes: self.bytes.len() as u64,
            directory_start,
            directory_checksum: xxh3_64(&self.directory),
            first_key,
            last_key,
        };
        Some((meta, self.bytes))
    }
}

/// Directory of a part.
#[derive(Debug)]
pub struct Directory<B>(B);

impl<B: AsRef<[u8]>> Directory<B> {
    /// Checks `bytes`, which were read at [`PartMeta::directory_range`].
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn new(part: &PartMeta, bytes: B) -> Result<Self> {
        if xxh3_64(bytes.as_ref()) == part.directory_checksum {
            Ok(Self(bytes))
        } else {
            Err(Error::corrupt("key index: wrong checksum of a directory"))
        }
    }

    pub(super) fn unchecked(bytes: B) -> Self {
        Self(bytes)
    }

    fn records(&self) -> &[[u8; RECORD_BYTES]] {
        self.0.as_ref().as_chunks().0
    }

    pub(super) fn segment(&self, at: usize) -> Option<Segment> {
        let before = at.checked_sub(1).and_then(|before| self.records().get(before));
        let start = before.map_or(MAGIC.len() as u64, |record| Segment::read(record, 0).range.end);
        self.records().get(at).map(|record| Segment::read(record, start))
    }

    /// All segments.
    pub fn segments(&self) -> impl Iterator<Item = Segment> {
        (0..).map_while(|at| self.segment(at))
    }

    /// Segments that may have `key`.
    pub fn segments_of(&self, key: u64) -> impl Iterator<Item = Segment> {
        let key = stored_key(key);
        let first = self.records().partition_point(|record| Segment::read(record, 0).last_key < key);
        (first..).map_while(|at| self.segment(at)).take_while(move |segment| segment.first_key <= key)
    }
}

/// Record of a segment.
#[derive(Clone, Debug)]
pub struct Segment {
    /// The segment's byte range in the part.
    pub range: Range<u64>,
    first_key: u64,
    last_key: u64,
    entries: u32,
    low_bits: u32,
    checksum: u32,
}

impl Segment {
    /// Decodes a directory record, whose segment begins at the offset `start`. Its three words hold the first
    /// key and the entry count, the last key and the Rice parameter, and the checksum and the end offset. The
    /// first two are packed like entries.
    fn read(record: &[u8; RECORD_BYTES], start: u64) -> Self {
        let [first, last, end] = std::array::from_fn(|at| u64::from_le_bytes(record.as_chunks().0[at]));
        Self {
            range: start..u64::from(end as u32),
            first_key: stored_key(first),
            last_key: stored_key(last),
            entries: block_of(first),
            low_bits: block_of(last),
            checksum: (end >> 32) as u32,
        }
    }

    /// Adds the numbers of the blocks with `key` to `found`. `bytes` is the content of [`Segment::range`], and `blocks` is the number of
    /// blocks in the index.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn find(&self, bytes: &[u8], blocks: usize, key: u64, found: &mut Vec<u32>) -> Result<()> {
        self.decode(bytes, blocks, |entry| {
            if stored_key(entry) == stored_key(key) {
                found.push(block_of(entry));
            }
            stored_key(entry) <= stored_key(key)
        })
    }

    /// Calls `visit` with the entries until it returns false.
    pub(super) fn decode(&self, bytes: &[u8], blocks: usize, visit: impl FnMut(u64) -> bool) -> Result<()> {
        if xxh3_64(bytes) as u32 != self.checksum {
            return Err(Error::corrupt("key index: wrong checksum of a segment"));
        }
        self.decode_unchecked(bytes, blocks, visit).ok_or_else(|| Error::corrupt("key index: wrong segment"))
    }

    pub(super) fn decode_unchecked(
        &self,
        bytes: &[u8],
        blocks: usize,
        mut visit: impl FnMut(u64) -> bool,
    ) -> Option<()> {
        if self.low_bits > KEY_BITS || self.entries as usize > SEGMENT_ENTRIES {
            return None;
        }
        let mut bits = BitReader::new(bytes);
        let mut key = self.first_key;
        let block_bits = block_bits(blocks);
        for _ in 0..self.entries {
            let (difference, block) = bits.take_entry(self.low_bits, block_bits)?;
            key = key.checked_add(difference).filter(|key| *key <= self.last_key && block < blocks as u64)?;
            if !visit(key << BLOCK_BITS | block) {
                break;
            }
        }
        Some(())
    }
}
