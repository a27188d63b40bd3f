//! Tail of a block (`docs/internals/format/block.md`): the tables that are needed to open it, and the footer with their
//! lengths and checksums.
//!
//! ```text
//! index | run table | page directory | facts | footer
//! ```

use super::run_table::{self, RunTable};
use base::{Error, Result};
use index::Index;
use model::{RunStats, Signal, Tenant, varint};
use page::Page;
use std::ops::{Range, RangeInclusive};

/// Size of the header, which begins the object.
pub const HEADER_BYTES: usize = 8;
/// Last bytes of a block.
const MAGIC: &[u8; 8] = b"TRFBLOCK";
/// A reader rejects blocks with an unknown major version and accepts all minor versions.
const MINOR: u8 = 0;
/// Number of parts before the footer.
const PARTS: usize = 4;
/// Bit of [`Facts::has_no_versions`] in the flags of the facts.
const NO_VERSIONS_FLAG: u8 = 1;

/// Size of the footer, which ends the object. It has a length and a checksum for each part, and then the
/// version, its own checksum and the magic. Each field takes 8 bytes.
pub const FOOTER_BYTES: usize = 16 * PARTS + 8 + 8 + 8;

/// Order of the rows in a block. Its value is the major version of the format.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(u8)]
pub enum Layout {
    /// By stream, then by time.
    #[default]
    ByStream = 1,
    /// In [time slices](super::slices), each of which is sorted by stream, then by time.
    TimeSlices = 2,
}

impl Layout {
    /// Returns the layout for new blocks of `signal`.
    pub fn of(signal: Signal) -> Self {
        if page::is_read_by_key(signal) { Self::TimeSlices } else { Self::ByStream }
    }

    /// First bytes of a block: magic, major and minor version, two zero bytes.
    pub(super) fn header(self) -> [u8; HEADER_BYTES] {
        [b'T', b'R', b'F', b'B', self as u8, MINOR, 0, 0]
    }
}

/// Decoded tail.
#[derive(Debug)]
pub struct Tail {
    /// Index from labels to streams.
    pub index: Index,
    /// Runs of all streams.
    pub run_table: RunTable,
    /// Page directory.
    pub pages: Vec<Page>,
    /// Facts about all rows.
    pub facts: Facts,
}

/// Facts about all rows of a block, from which its entry in the catalogue can be rebuilt.
#[derive(Debug)]
pub struct Facts {
    /// Tenant that owns the rows.
    pub tenant: Tenant,
    /// Kind of the rows.
    pub signal: Signal,
    /// Times at which the first and the last rows were received.
    pub received_ns: RangeInclusive<i64>,
    /// Longest interval of the [segments](model::segment) among the rows; 0 if there are none.
    pub segment_interval_ns: i64,
    /// Whether the rows have passed a [`page::VersionCheck`].
    pub has_no_versions: bool,
}

impl Facts {
    fn encode(&self) -> Vec<u8> {
        let mut bytes = vec![self.signal.tag()];
        bytes.extend_from_slice(&self.received_ns.start().to_le_bytes());
        bytes.extend_from_slice(&self.received_ns.end().to_le_bytes());
        varint::put_bytes(&mut bytes, self.tenant.as_str().as_bytes());
        // The last two fields are optional. The interval must also be written if the flags follow it.
        if self.segment_interval_ns > 0 || self.has_no_versions {
            bytes.extend_from_slice(&self.segment_interval_ns.to_le_bytes());
        }
        bytes.extend(self.has_no_versions.then_some(NO_VERSIONS_FLAG));
        bytes
    }

    fn decode(input: &[u8]) -> Option<Self> {
        let (tag, mut input) = input.split_first()?;
        let signal = Signal::from_tag(*tag)?;
        let received_ns = varint::take_i64(&mut input)?..=varint::take_i64(&mut input)?;
        let tenant = Tenant::new(std::str::from_utf8(varint::take_bytes(&mut input)?).ok()?).ok()?;
        Some(Self {
            tenant,
            signal,
            received_ns,
            segment_interval_ns: varint::take_i64(&mut input).unwrap_or(0),
            has_no_versions: input.first().is_some_and(|flags| flags & NO_VERSIONS_FLAG != 0),
        })
    }
}

fn corrupt(what: impl std::fmt::Display) -> Error {
    Error::corrupt(format!("block: {what}"))
}

/// Appends the encoded tail to `out`. `runs` are in the order of the pages, with the ordinals of their streams.
pub fn encode(
    layout: Layout,
    index: &[u8],
    runs: &[(u32, RunStats)],
    pages: &[Page],
    facts: &Facts,
    out: &mut Vec<u8>,
) {
    let directory = page::encode_directory(pages);
    let mut footer = Vec::with_capacity(FOOTER_BYTES);
    for part in [index, &run_table::encode(layout, runs), &directory, &facts.encode()] {
        out.extend_from_slice(part);
        footer.extend_from_slice(&(part.len() as u64).to_le_bytes());
        footer.extend_from_slice(&xxhash_rust::xxh3::xxh3_64(part).to_le_bytes());
    }
    footer.extend_from_slice(&[layout as u8, MINOR, 0, 0, 0, 0, 0, 0]);
    footer.extend_from_slice(&xxhash_rust::xxh3::xxh3_64(&footer).to_le_bytes());
    footer.extend_from_slice(MAGIC);
    out.extend_from_slice(&footer);
}

/// Returns the layout, and the length and checksum of each part. `bytes` must end with the footer.
fn decode_footer(bytes: &[u8], is_verified: bool) -> Result<(Layout, [(u64, u64); PARTS])> {
    let footer = bytes.last_chunk::<FOOTER_BYTES>().ok_or_else(|| corrupt("truncated footer"))?;
    let number = |at: usize| {
        footer
            .get(at..)
            .and_then(|rest| rest.first_chunk::<8>())
            .map_or(0, |bytes| u64::from_le_bytes(*bytes))
    };
    if !footer.ends_with(MAGIC) {
        return Err(corrupt("the object does not end with the magic of a block"));
    }
    let major = footer[16 * PARTS];
    let layout = [Layout::ByStream, Layout::TimeSlices].into_iter().find(|layout| *layout as u8 == major);
    let unknown =
        || corrupt(format!("format version {major} is unknown, this program reads versions 1 and 2"));
    let layout = layout.ok_or_else(unknown)?;
    let checked = &footer[..16 * PARTS + 8];
    if is_verified && xxhash_rust::xxh3::xxh3_64(checked) != number(checked.len()) {
        return Err(corrupt("wrong checksum of the footer"));
    }
    Ok((layout, std::array::from_fn(|part| (number(16 * part), number(16 * part + 8)))))
}

/// Length of the tail, from the last [`FOOTER_BYTES`] of an object. Needed without a [`super::BlockMeta`],
/// for example when the catalogue is rebuilt.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn tail_len(footer: &[u8]) -> Result<u64> {
    sum_of(&decode_footer(footer, true)?.1)
}

/// Returns a copy of the block `object` in which the receive time of the first rows is `received_min_ns`.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn with_received_min(object: &[u8], received_min_ns: i64) -> Result<Vec<u8>> {
    let (_, [.., (facts_bytes, _)]) = decode_footer(object, true)?;
    let mut object = object.to_vec();
    let (before, footer) =
        object.split_last_chunk_mut::<FOOTER_BYTES>().ok_or_else(|| corrupt("no footer"))?;
    let invalid = || corrupt("invalid facts");
    let start = (before.len() as u64).checked_sub(facts_bytes).ok_or_else(invalid)?;
    let facts = &mut before[start as usize..];
    // The time follows the one-byte signal tag. The checksums of the facts and of the footer must then be
    // recomputed.
    facts.get_mut(1..9).ok_or_else(invalid)?.copy_from_slice(&received_min_ns.to_le_bytes());
    footer[16 * PARTS - 8..16 * PARTS].copy_from_slice(&xxhash_rust::xxh3::xxh3_64(facts).to_le_bytes());
    let (checked, rest) = footer.split_at_mut(16 * PARTS + 8);
    rest[..8].copy_from_slice(&xxhash_rust::xxh3::xxh3_64(checked).to_le_bytes());
    Ok(object)
}

/// Sizes of index, run table, page directory and facts in bytes.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn tail_parts(tail: &[u8]) -> Result<[u64; PARTS]> {
    Ok(decode_footer(tail, true)?.1.map(|(length, _)| length))
}

fn sum_of(parts: &[(u64, u64); PARTS]) -> Result<u64> {
    let sum = parts.iter().try_fold(FOOTER_BYTES as u64, |sum, (length, _)| sum.checked_add(*length));
    sum.ok_or_else(|| corrupt("invalid lengths in the footer"))
}

/// Decodes a tail. Checksums are verified unless the fuzz target disables it.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn decode(tail: &[u8], is_verified: bool) -> Result<Tail> {
    let (layout, parts) = decode_footer(tail, is_verified)?;
    let expected = sum_of(&parts)?;
    if expected != tail.len() as u64 {
        return Err(corrupt(format!("the tail has {} bytes instead of {expected}", tail.len())));
    }
    let mut start = 0;
    let mut bytes = parts.iter().map(|(length, checksum)| {
        let range: Range<usize> = start..start + *length as usize;
        start = range.end;
        let part = tail.get(range).unwrap_or(&[]);
        if is_verified && xxhash_rust::xxh3::xxh3_64(part) != *checksum {
            return Err(corrupt("wrong checksum in the tail"));
        }
        Ok(part)
    });
    let mut part = || bytes.next().unwrap_or(Ok(&[]));
    let index = part()?;
    let runs = part()?;
    let directory = part()?;
    let facts = part()?;
    let index = Index::decode(index)?;
    let pages = page::decode_directory(directory)?;
    let run_table = run_table::decode(layout, runs, index.stream_count(), &pages)?;
    let facts = Facts::decode(facts).ok_or_else(|| corrupt("invalid facts"))?;
    Ok(Tail { index, run_table, pages, facts })
}
