//! Tail of a block (`docs/format/block.md`): the tables that are needed to open it, and the footer with their
//! lengths and checksums.
//!
//! ```text
//! index | run table | page directory | facts | footer
//! ```

use base::{Error, Result};
use index::Index;
use model::{RunStats, Signal, Tenant, varint};
use page::Page;
use std::ops::{Range, RangeInclusive};

/// First bytes of a block: magic, major and minor version, two zero bytes.
pub const HEADER: [u8; 8] = *b"TRFB\x01\x00\x00\x00";
/// Last bytes of a block.
const MAGIC: &[u8; 8] = b"TRFBLOCK";
/// A reader rejects blocks with another major version and accepts all minor versions.
const MAJOR: u8 = HEADER[4];
const MINOR: u8 = HEADER[5];
/// Number of parts before the footer.
const PARTS: usize = 4;

/// Size of the footer, which ends the object.
pub const FOOTER_BYTES: usize = 16 * PARTS + 8 + 8 + 8;

/// Decoded tail.
#[derive(Debug)]
pub struct Tail {
    /// Index from labels to streams.
    pub index: Index,
    /// Runs of all streams, by ordinal.
    pub runs: Vec<RunStats>,
    /// End of the runs of each stream in `runs`, by ordinal.
    pub run_ends: Vec<u32>,
    /// Page directory.
    pub pages: Vec<Page>,
    /// Tenant that owns the rows.
    pub tenant: Tenant,
    /// Kind of the rows.
    pub signal: Signal,
    /// Times at which the first and the last rows were received.
    pub received_ns: RangeInclusive<i64>,
}

fn corrupt(what: impl std::fmt::Display) -> Error {
    Error::corrupt(format!("block: {what}"))
}

/// Appends the encoded tail to `out`.
pub fn encode(
    index: &[u8],
    runs: &[Vec<RunStats>],
    pages: &[Page],
    facts: (&Tenant, Signal, &RangeInclusive<i64>),
    out: &mut Vec<u8>,
) {
    let mut directory = Vec::new();
    varint::put(&mut directory, pages.len() as u64);
    pages.iter().for_each(|page| page.put(&mut directory));
    let (tenant, signal, received_ns) = facts;
    let mut facts = vec![signal.tag()];
    facts.extend_from_slice(&received_ns.start().to_le_bytes());
    facts.extend_from_slice(&received_ns.end().to_le_bytes());
    varint::put_bytes(&mut facts, tenant.as_str().as_bytes());
    let mut footer = Vec::with_capacity(FOOTER_BYTES);
    for part in [index, &encode_run_table(runs), &directory, &facts] {
        out.extend_from_slice(part);
        footer.extend_from_slice(&(part.len() as u64).to_le_bytes());
        footer.extend_from_slice(&xxhash_rust::xxh3::xxh3_64(part).to_le_bytes());
    }
    footer.extend_from_slice(&[MAJOR, MINOR, 0, 0, 0, 0, 0, 0]);
    footer.extend_from_slice(&xxhash_rust::xxh3::xxh3_64(&footer).to_le_bytes());
    footer.extend_from_slice(MAGIC);
    out.extend_from_slice(&footer);
}

/// Encodes the run table. For each stream: the number of runs, then for each run its bytes, its oldest time
/// as difference to the previous run, and the time up to its newest row. The numbers of rows are in the page
/// directory, which has the runs in the same order.
fn encode_run_table(runs: &[Vec<RunStats>]) -> Vec<u8> {
    let mut out = Vec::new();
    let mut last_ns = 0i64;
    for stream_runs in runs {
        varint::put(&mut out, stream_runs.len() as u64);
        for run in stream_runs {
            varint::put(&mut out, run.bytes);
            let step = run.min_ns.wrapping_sub(last_ns);
            varint::put(&mut out, ((step << 1) ^ (step >> 63)) as u64);
            varint::put(&mut out, run.max_ns.wrapping_sub(run.min_ns) as u64);
            last_ns = run.min_ns;
        }
    }
    out
}

/// The runs of all streams, and their end for each stream. A list for each stream would take four times as much memory.
fn decode_run_table(
    mut input: &[u8],
    stream_count: u32,
    pages: &[Page],
) -> Result<(Vec<RunStats>, Vec<u32>)> {
    let cut = || corrupt("truncated run table");
    let mut rows = pages.iter().flat_map(|page| page.run_rows());
    let mut last_ns = 0i64;
    let mut runs = Vec::with_capacity(pages.iter().map(|page| page.run_rows().len()).sum());
    let mut run_ends = Vec::new();
    for _ in 0..stream_count {
        let count = varint::take(&mut input).ok_or_else(cut)?;
        for _ in 0..count {
            let rows = rows.next().ok_or_else(|| corrupt("the run table has more runs than the pages"))?;
            let bytes = varint::take(&mut input).ok_or_else(cut)?;
            let step = varint::take(&mut input).ok_or_else(cut)?;
            let length = varint::take(&mut input).ok_or_else(cut)?;
            last_ns = last_ns.wrapping_add((step >> 1) as i64 ^ -((step & 1) as i64));
            let max_ns = last_ns.wrapping_add(length as i64);
            runs.push(RunStats { min_ns: last_ns, max_ns, rows: u64::from(*rows), bytes });
        }
        run_ends.push(runs.len() as u32);
    }
    if rows.next().is_some() || !input.is_empty() {
        return Err(corrupt("the run table has fewer runs than the pages"));
    }
    Ok((runs, run_ends))
}

/// Lengths and checksums of the parts, from a slice that ends with the footer.
fn decode_footer(bytes: &[u8], is_verified: bool) -> Result<[(u64, u64); PARTS]> {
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
    if major != MAJOR {
        return Err(corrupt(format!(
            "format version {major} is unknown, this program reads version {MAJOR}"
        )));
    }
    let checked = &footer[..16 * PARTS + 8];
    if is_verified && xxhash_rust::xxh3::xxh3_64(checked) != number(checked.len()) {
        return Err(corrupt("wrong checksum of the footer"));
    }
    Ok(std::array::from_fn(|part| (number(16 * part), number(16 * part + 8))))
}

/// Length of the tail, from the last [`FOOTER_BYTES`] of an object. Needed without a [`super::BlockMeta`],
/// for example when the catalogue is rebuilt.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn tail_len(footer: &[u8]) -> Result<u64> {
    sum_of(&decode_footer(footer, true)?)
}

/// Sizes of index, run table, page directory and facts in bytes.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn tail_parts(tail: &[u8]) -> Result<[u64; PARTS]> {
    Ok(decode_footer(tail, true)?.map(|(length, _)| length))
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
    let parts = decode_footer(tail, is_verified)?;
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
    let (index, runs, mut directory, facts) = (part()?, part()?, part()?, part()?);
    let index = Index::decode(index)?;
    let page_count = varint::take(&mut directory).ok_or_else(|| corrupt("truncated page directory"))?;
    let mut pages = Vec::new();
    for _ in 0..page_count {
        pages.push(Page::take(&mut directory)?);
    }
    let (runs, run_ends) = decode_run_table(runs, index.stream_count(), &pages)?;
    let (tenant, signal, received_ns) = decode_facts(facts).ok_or_else(|| corrupt("invalid facts"))?;
    Ok(Tail { index, runs, run_ends, pages, tenant, signal, received_ns })
}

fn decode_facts(mut input: &[u8]) -> Option<(Tenant, Signal, RangeInclusive<i64>)> {
    let (tag, rest) = input.split_first()?;
    input = rest;
    let signal = Signal::from_tag(*tag)?;
    let received_ns = varint::take_i64(&mut input)?..=varint::take_i64(&mut input)?;
    let tenant = std::str::from_utf8(varint::take_bytes(&mut input)?).ok()?;
    Some((Tenant::new(tenant).ok()?, signal, received_ns))
}
