//! Collects what the index and the listing say about each chunk.
//!
//! `Inventory::add` turns each index entry and each listed object into a record: six words that identify the
//! chunk, and one word with a `Fact`. Sorting puts the records of a chunk next to each other, and
//! `next_chunk` joins them into a `KnownChunk`.

use super::LokiOptions;
use super::deletes::DeleteRequests;
use super::sorter::{Merge, Record, Sorter};
use crate::loki_files::{ChunkRef, Layout};
use crate::plan::Problems;
use crate::source::{Context, tenants, work_id};
use crate::target::Target;
use base::unit::{DAY_NS, MS_NS};
use base::{Error, Result};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;

/// Number of records that are sorted in memory at once, which takes 56 MiB.
const RUN_RECORDS: usize = 1 << 20;
/// Maximum number of tenants of a bucket.
pub const TENANTS_MAX: usize = 100_000;
/// Words of a record that identify its chunk. The last word has a [`Fact`].
const KEY_WORDS: usize = 6;

/// The contents of the bucket, as far as they are known.
pub struct Inventory<'a> {
    pub context: &'a Context,
    pub options: &'a LokiOptions,
    pub sorter: Sorter,
    /// All tenants that were seen. Those that are not selected have no target.
    pub tenants: BTreeMap<String, Option<Arc<Target>>>,
    pub deletes: DeleteRequests<'a>,
    pub problems: Problems,
    pub index_files: u64,
    /// An index file outside of the known prefixes.
    pub unread_index: Option<String>,
    /// Days with an index of boltdb-shipper.
    pub bolt_days: BTreeSet<i64>,
    /// Whether the server would add `service_name` to an indexed stream.
    pub adds_service_name: bool,
}

impl<'a> Inventory<'a> {
    pub fn new(context: &'a Context, options: &'a LokiOptions) -> Result<Self> {
        Ok(Self {
            context,
            options,
            sorter: Sorter::new(&context.options.state_directory, RUN_RECORDS)?,
            tenants: BTreeMap::new(),
            deletes: DeleteRequests::new(context, options)?,
            problems: Problems::default(),
            index_files: 0,
            unread_index: None,
            bolt_days: BTreeSet::new(),
            adds_service_name: false,
        })
    }

    /// Returns whether `tenant` is selected. The server is asked about a new tenant immediately, so that a rejection does not wait for the
    /// end of a long listing.
    pub async fn add_tenant(&mut self, tenant: &str) -> Result<bool> {
        if let Some(target) = self.tenants.get(tenant) {
            return Ok(target.is_some());
        }
        if self.tenants.len() >= TENANTS_MAX {
            return Err(Error::limit(format!("the bucket has more than {TENANTS_MAX} tenants")));
        }
        let target = tenants::find(self.context, tenant).await?;
        if target.is_some() {
            self.deletes.ask_loki(tenant).await?;
        }
        Ok(self.tenants.entry(tenant.to_owned()).or_insert(target).is_some())
    }

    /// Notes `fact` about a chunk, if the chunk touches the time range.
    pub fn add(&mut self, tenant: &str, chunk: ChunkRef, fact: Fact) -> Result<()> {
        let times = times_ns(chunk);
        let range = &self.context.range;
        if *times.end() < range.start || *times.start() >= range.end {
            return Ok(());
        }
        let ChunkRef { fingerprint, from_ms, through_ms, checksum } = chunk;
        // Inverting the bits of the day makes the newest day sort first.
        let age = !(day(chunk).max(0) as u64);
        self.sorter.add([
            age,
            tenant_key(tenant),
            fingerprint,
            from_ms as u64,
            through_ms as u64,
            checksum.into(),
            fact.encode(),
        ])
    }
}

/// Returns the key that identifies a tenant in records. It is the same in every run, so the order of chunks is too.
pub fn tenant_key(tenant: &str) -> u64 {
    work_id(&[tenant.as_bytes()])
}

/// Returns the times that lines of `chunk` can have, however Loki has rounded its end.
pub fn times_ns(chunk: ChunkRef) -> RangeInclusive<i64> {
    chunk.from_ms.saturating_mul(MS_NS)..=chunk.through_ms.saturating_mul(MS_NS).saturating_add(MS_NS - 1)
}

/// Returns the day since 1970 on which `chunk` ends.
pub fn day(chunk: ChunkRef) -> i64 {
    chunk.through_ms / (DAY_NS / MS_NS)
}

/// The index entry of a chunk.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct IndexedChunk {
    pub kilobytes: u32,
    /// Whether the stream is one of Loki's own.
    pub is_internal: bool,
    /// Whether the server's retention for the stream has passed.
    pub is_expired: bool,
}

/// The object of a chunk.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct StoredChunk {
    pub bytes: u32,
    /// The index of the bucket that holds the object.
    pub bucket: u8,
    pub layout: Layout,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Fact {
    Indexed(IndexedChunk),
    Stored(StoredChunk),
}

impl Fact {
    /// Packs the fact into one word. From the highest bit down: 32 bits for the size, 21 for the delimiter, 8 for the bucket, two flags,
    /// and the variant.
    pub fn encode(self) -> u64 {
        let common = |size: u32, first: bool, second: bool| {
            u64::from(size) << 32 | u64::from(first) << 2 | u64::from(second) << 1
        };
        match self {
            Self::Indexed(entry) => common(entry.kilobytes, entry.is_internal, entry.is_expired),
            Self::Stored(StoredChunk { bytes, bucket, layout }) => {
                common(bytes, layout.nested, layout.base64)
                    | u64::from(layout.delimiter) << 11
                    | u64::from(bucket) << 3
                    | 1
            }
        }
    }

    pub fn decode(word: u64) -> Self {
        let size = (word >> 32) as u32;
        let first = word & 4 != 0;
        let second = word & 2 != 0;
        if word & 1 == 0 {
            return Self::Indexed(IndexedChunk { kilobytes: size, is_internal: first, is_expired: second });
        }
        let layout = Layout {
            nested: first,
            base64: second,
            delimiter: char::from_u32(word as u32 >> 11).unwrap_or(':'),
        };
        Self::Stored(StoredChunk { bytes: size, bucket: (word >> 3) as u8, layout })
    }
}

/// All facts about one chunk.
pub struct KnownChunk {
    pub tenant_key: u64,
    pub chunk: ChunkRef,
    pub indexed: Option<IndexedChunk>,
    pub stored: Option<StoredChunk>,
}

/// Returns the next chunk: the newest day first, and within a day by tenant, stream and start.
pub fn next_chunk(records: &mut Merge) -> Result<Option<KnownChunk>> {
    let Some(&first): Option<&Record> = records.peek() else { return Ok(None) };
    let [_, tenant_key, fingerprint, from_ms, through_ms, checksum, _] = first;
    let chunk = ChunkRef {
        fingerprint,
        from_ms: from_ms as i64,
        through_ms: through_ms as i64,
        checksum: checksum as u32,
    };
    let mut known = KnownChunk { tenant_key, chunk, indexed: None, stored: None };
    while let Some(record) = records.peek().filter(|record| record[..KEY_WORDS] == first[..KEY_WORDS]) {
        match Fact::decode(record[KEY_WORDS]) {
            Fact::Indexed(indexed) => known.indexed = Some(indexed),
            Fact::Stored(stored) => known.stored = Some(stored),
        }
        records.pop()?;
    }
    Ok(Some(known))
}
