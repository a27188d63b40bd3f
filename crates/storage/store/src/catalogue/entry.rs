//! Objects of the catalogue (`docs/internals/format/catalogue.md`): JSON lines that end with a checksum line.

use super::blocks::{ListedBlock, Position as BlockPosition};
use crate::block::BlockMeta;
use base::{Error, Result};
use bytes::Bytes;
use model::{Signal, Tenant, TimeRange};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use wal::Position;

/// Format name in the first line.
const FORMAT: &str = "trefoil catalogue";
/// Oldest version that is read. Its objects have no taken records.
const OLDEST_VERSION: u32 = 1;
/// Version of objects that list their blocks themselves.
const VERSION: u32 = 2;
/// Version of parts, and of objects whose blocks are in parts.
const VERSION_WITH_PARTS: u32 = 3;

/// Change to the catalogue, stored as an entry. A snapshot is a change that starts from an empty catalogue.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Change {
    /// Discards all earlier entries.
    pub reset: bool,
    /// New blocks.
    pub added: Vec<BlockMeta>,
    /// Blocks that new queries do not read. Their objects still exist.
    pub removed: Vec<Tombstone>,
    /// Names of removed blocks whose objects were deleted.
    pub deleted: Vec<String>,
    /// Checkpoints of write-ahead logs.
    pub checkpoints: Vec<Checkpoint>,
    /// Records of write-ahead logs whose rows another process has written to blocks.
    pub taken: Vec<TakenRecords>,
}

impl Change {
    /// Number of its lines, without `reset`.
    pub(super) fn line_count(&self) -> usize {
        self.added.len() + self.removed.len() + self.deleted.len() + self.checkpoints.len() + self.taken.len()
    }
}

/// Mark of a removed block. Its object is deleted after a delay, because running queries may still read it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tombstone {
    /// Owner of the block.
    pub tenant: Tenant,
    /// Key in the bucket.
    pub name: String,
    /// Time of removal in Unix nanoseconds.
    pub at_ns: i64,
}

/// Checkpoint of a write-ahead log: the rows of a tenant up to this record are in blocks. Replay skips them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Checkpoint {
    /// Name of the WAL.
    pub writer: String,
    /// Owner of the rows.
    pub tenant: Tenant,
    /// Segment of the record.
    pub segment: u64,
    /// Number of the record in its segment.
    pub sequence: u64,
}

/// Neighbouring records of a write-ahead log whose rows are in blocks, although the process that wrote the
/// WAL is gone. Another process had copies of them. Replay skips them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TakenRecords {
    /// Name of the WAL.
    pub writer: String,
    /// Segment of the records.
    pub segment: u64,
    /// Number of the first record in its segment.
    pub from: u64,
    /// Number of the last record.
    pub to: u64,
    /// Time at which they were taken, in Unix nanoseconds.
    pub at_ns: i64,
}

impl TakenRecords {
    /// Creates a marker that says that the WAL `writer` was renamed at `at_ns`. A program that does not know
    /// such markers reads it as a taken record in a segment that does not exist.
    pub fn retirement(writer: &str, at_ns: i64) -> Self {
        Self { writer: writer.to_owned(), segment: u64::MAX, from: 0, to: 0, at_ns }
    }

    /// Whether this is a [`TakenRecords::retirement`].
    pub fn is_retirement(&self) -> bool {
        self.segment == u64::MAX
    }
}

impl Checkpoint {
    /// Checkpoint for the rows of `tenant` in the WAL `writer`, up to the record at `position`.
    pub fn new(writer: &str, tenant: &Tenant, position: Position) -> Self {
        let Position { segment, sequence } = position;
        Self { writer: writer.to_owned(), tenant: tenant.clone(), segment, sequence }
    }

    /// Position of the record.
    pub fn position(&self) -> Position {
        Position { segment: self.segment, sequence: self.sequence }
    }
}

/// Description of a part: an object with some of the blocks of one day.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartMeta {
    /// Sequence number of the catalogue object for which the part was first written. The part's key is built
    /// from this number and `nonce`.
    pub sequence: u64,
    /// Random number, so that a key is never used for other bytes, and a repair never meets a damaged object.
    pub nonce: u64,
    /// Size of the object.
    pub size_bytes: u64,
    /// Hash of the object, see [`part_hash`].
    pub xxh3: String,
    /// Last folder in the names of its blocks.
    pub day: String,
    /// Number of its blocks.
    pub blocks: u32,
    /// Lowest tenant of its blocks.
    pub first_tenant: Tenant,
    /// Highest tenant of its blocks.
    pub last_tenant: Tenant,
    /// Time of the oldest row.
    pub min_ns: i64,
    /// Time of the newest row.
    pub max_ns: i64,
}

impl PartMeta {
    /// Whether the part may have a block of `tenant` with rows in `range`.
    pub fn overlaps(&self, tenant: &Tenant, range: TimeRange) -> bool {
        range.overlaps(self.min_ns, self.max_ns) && (&self.first_tenant..=&self.last_tenant).contains(&tenant)
    }
}

/// The parts that hold the blocks of a snapshot or a repair. Empty if the object lists its blocks inline.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PartList {
    /// The parts.
    pub parts: Vec<PartMeta>,
    /// Tenants that have blocks in them.
    pub tenants: Vec<Tenant>,
}

/// First line of an object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Header {
    format: String,
    version: u32,
    /// Kind of the object.
    pub kind: ObjectKind,
    /// Signal of the store.
    pub signal: Signal,
    /// Number of the entry, or of the last entry in a snapshot.
    pub sequence: u64,
    /// Names the write-ahead log of the process that wrote the object.
    pub writer: String,
    /// Random number, so that two writers never write the same bytes.
    pub nonce: u64,
    /// Set only in an outline, which lists all blocks that have rows at or after this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since_ns: Option<i64>,
}

/// Kind of a catalogue object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ObjectKind {
    /// One change.
    Entry,
    /// Combined effect of all changes up to an entry.
    Snapshot,
}

impl Header {
    /// Creates the header for an object that `writer` writes.
    pub fn new(kind: ObjectKind, signal: Signal, sequence: u64, writer: &str, nonce: u64) -> Self {
        Self {
            format: FORMAT.to_owned(),
            version: VERSION,
            kind,
            signal,
            sequence,
            writer: writer.to_owned(),
            nonce,
            since_ns: None,
        }
    }
}

/// Line between the header and the checksum. The names of the variants are part of the format.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum ChangeRecord {
    Reset(bool),
    Added(BlockMeta),
    Removed(Tombstone),
    Deleted(String),
    Covered(Checkpoint),
    Taken(TakenRecords),
    Part(PartMeta),
    Tenant(Tenant),
}

/// First line of a part. It does not name the writer, so that the same blocks always give the same bytes.
#[derive(PartialEq, Eq, Serialize, Deserialize)]
struct PartHeader {
    format: String,
    version: u32,
    kind: String,
}

impl PartHeader {
    fn new() -> Self {
        Self { format: FORMAT.to_owned(), version: VERSION_WITH_PARTS, kind: "part".to_owned() }
    }
}

/// Line of a part.
#[derive(Serialize, Deserialize)]
struct PlacedBlock<P, M> {
    at: P,
    block: M,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Trailer {
    xxh3: String,
}

/// Encodes an object that lists its blocks itself.
///
/// # Errors
/// [`base::ErrorKind::Bug`] when a value has no JSON.
pub fn encode(header: &Header, change: &Change) -> Result<Bytes> {
    encode_with_parts(header, change, &PartList::default())
}

/// Encodes an object whose blocks are in the parts of `list`, if that has any.
///
/// # Errors
/// Errors of [`encode`].
pub fn encode_with_parts(header: &Header, change: &Change, list: &PartList) -> Result<Bytes> {
    let mut out = Vec::new();
    let version = if *list == PartList::default() { VERSION } else { VERSION_WITH_PARTS };
    write_json(&mut out, &Header { version, ..header.clone() })?;
    if change.reset {
        write_json(&mut out, &ChangeRecord::Reset(true))?;
    }
    for part in &list.parts {
        write_json(&mut out, &ChangeRecord::Part(part.clone()))?;
    }
    for tenant in &list.tenants {
        write_json(&mut out, &ChangeRecord::Tenant(tenant.clone()))?;
    }
    for meta in &change.added {
        write_json(&mut out, &ChangeRecord::Added(meta.clone()))?;
    }
    for removed in &change.removed {
        write_json(&mut out, &ChangeRecord::Removed(removed.clone()))?;
    }
    for name in &change.deleted {
        write_json(&mut out, &ChangeRecord::Deleted(name.clone()))?;
    }
    for checkpoint in &change.checkpoints {
        write_json(&mut out, &ChangeRecord::Covered(checkpoint.clone()))?;
    }
    for taken in &change.taken {
        write_json(&mut out, &ChangeRecord::Taken(taken.clone()))?;
    }
    seal(out)
}

/// Encodes a part.
///
/// # Errors
/// Errors of [`encode`].
pub fn encode_part(blocks: &[ListedBlock]) -> Result<Bytes> {
    let mut out = Vec::new();
    write_json(&mut out, &PartHeader::new())?;
    for block in blocks {
        write_json(&mut out, &PlacedBlock { at: block.position(), block: &*block.meta })?;
    }
    seal(out)
}

/// Hash by which a snapshot names the bytes of a part.
pub fn part_hash(bytes: &[u8]) -> String {
    format!("{:032x}", xxhash_rust::xxh3::xxh3_128(bytes))
}

fn seal(mut out: Vec<u8>) -> Result<Bytes> {
    let xxh3 = checksum(&out);
    write_json(&mut out, &Trailer { xxh3 })?;
    Ok(out.into())
}

fn write_json(out: &mut Vec<u8>, value: &impl Serialize) -> Result<()> {
    serde_json::to_writer(&mut *out, value)
        .map_err(|e| Error::bug("cannot encode a catalogue line").with_source(e))?;
    out.push(b'\n');
    Ok(())
}

fn checksum(bytes: &[u8]) -> String {
    format!("{:016x}", xxhash_rust::xxh3::xxh3_64(bytes))
}

fn corrupt(what: &str) -> Error {
    Error::corrupt(format!("damaged catalogue object: {what}"))
}

/// Verifies the checksum. Returns the first line, and the lines between it and the checksum.
fn checked_lines(bytes: &[u8]) -> Result<(&[u8], impl Iterator<Item = &[u8]>)> {
    let without_end = bytes.strip_suffix(b"\n").ok_or_else(|| corrupt("it is truncated"))?;
    let last =
        without_end.iter().rposition(|byte| *byte == b'\n').ok_or_else(|| corrupt("it is truncated"))? + 1;
    let (body, trailer) = without_end.split_at(last);
    let trailer: Trailer =
        serde_json::from_slice(trailer).map_err(|e| corrupt("the checksum is missing").with_source(e))?;
    if trailer.xxh3 != checksum(body) {
        return Err(corrupt("the checksum is wrong"));
    }
    let mut lines = body.split(|byte| *byte == b'\n').filter(|line| !line.is_empty());
    Ok((lines.next().ok_or_else(|| corrupt("the header is missing"))?, lines))
}

/// Parses a line of an object whose checksum is correct. So an unreadable line is not damaged but comes from a newer program.
fn parse_line<'l, T: Deserialize<'l>>(line: &'l [u8]) -> Result<T> {
    serde_json::from_slice(line).map_err(|e| {
        let line = String::from_utf8_lossy(line);
        Error::invalid(format!("unknown catalogue line, written by a newer program: {line}")).with_source(e)
    })
}

/// Decodes an object that lists its blocks inline, not in parts.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`] for damaged bytes, [`base::ErrorKind::Invalid`] for an object of a newer
/// program, and for one with parts: its change alone would pass for an empty catalogue.
pub fn decode(bytes: &[u8]) -> Result<(Header, Change)> {
    let (header, change, list) = decode_with_parts(bytes)?;
    if list.parts.is_empty() {
        Ok((header, change))
    } else {
        Err(Error::invalid("a catalogue object has parts where none are expected"))
    }
}

/// Decodes an entry or a snapshot. One with parts has `reset`, and adds no blocks itself.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`] for damaged bytes, [`base::ErrorKind::Invalid`] for an object of a newer
/// program.
pub fn decode_with_parts(bytes: &[u8]) -> Result<(Header, Change, PartList)> {
    let (first, lines) = checked_lines(bytes)?;
    let header: Header = parse_line(first)?;
    if header.format != FORMAT || !(OLDEST_VERSION..=VERSION_WITH_PARTS).contains(&header.version) {
        let format = &header.format;
        let version = header.version;
        return Err(Error::invalid(format!(
            "the catalogue has format {format:?} version {version}, this program reads only {FORMAT:?} versions {OLDEST_VERSION} to {VERSION_WITH_PARTS}"
        )));
    }
    let mut change = Change::default();
    let mut list = PartList::default();
    for line in lines {
        match parse_line(line)? {
            ChangeRecord::Reset(reset) => change.reset = reset,
            ChangeRecord::Added(meta) => change.added.push(meta),
            ChangeRecord::Removed(removed) => change.removed.push(removed),
            ChangeRecord::Deleted(name) => change.deleted.push(name),
            ChangeRecord::Covered(checkpoint) => change.checkpoints.push(checkpoint),
            ChangeRecord::Taken(taken) => change.taken.push(taken),
            ChangeRecord::Part(part) => list.parts.push(part),
            ChangeRecord::Tenant(tenant) => list.tenants.push(tenant),
        }
    }
    let may_have_parts = change.reset && change.added.is_empty();
    if !list.parts.is_empty() && !may_have_parts {
        return Err(Error::invalid(
            "a newer program has written a catalogue object that mixes parts with blocks",
        ));
    }
    Ok((header, change, list))
}

/// Decodes a part.
///
/// # Errors
/// Errors of [`decode_with_parts`].
pub fn decode_part(bytes: &[u8]) -> Result<Vec<ListedBlock>> {
    let (first, lines) = checked_lines(bytes)?;
    if parse_line::<PartHeader>(first)? != PartHeader::new() {
        let first = String::from_utf8_lossy(first);
        return Err(Error::invalid(format!(
            "a part of the catalogue begins with {first}, this program reads only parts of version {VERSION_WITH_PARTS}"
        )));
    }
    let decode_line = |line| {
        let PlacedBlock::<BlockPosition, BlockMeta> { at, block } = parse_line(line)?;
        ListedBlock::placed(at, Arc::new(block)).ok_or_else(|| corrupt("a block has an impossible position"))
    };
    lines.map(decode_line).collect()
}

#[cfg(test)]
mod tests;
