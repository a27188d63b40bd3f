//! Parts of a large catalogue. Its snapshots and repairs do not list the blocks themselves. They name
//! *parts*, which are separate objects that each list a few thousand blocks of one day.
//!
//! ```text
//! snapshot 41 ─▶ Monday a, Monday b, Tuesday a
//! snapshot 99 ─▶ Monday a, Monday b,            Tuesday a', Tuesday b       only the last two are written
//! ```
//!
//! The blocks of a day are sorted by tenant and position, and a part ends after each block whose name hash is
//! a multiple of `PartPolicy::part_blocks`. These boundaries depend only on the names, so a change leaves the
//! other parts as they are. A snapshot or repair that lacks a part counts as damaged as a whole: it never
//! gives a state with fewer blocks.

use super::blocks::{Day, ListedBlock, Revision};
use super::entry::{
    Change, Header, ObjectKind, PartList, PartMeta, decode_part, encode, encode_part, encode_with_parts,
    part_hash,
};
use super::load::{LogObject, unless_missing};
use super::{Catalogue, KEEP_NS, LogStatus, State, object_name, run_snapshot_job};
use crate::division::Rank;
use base::unit::HOUR_NS;
use base::{Error, ErrorKind, Result};
use bucket::RepairKind;
use bytes::Bytes;
use futures_util::{Stream, StreamExt as _, TryStreamExt as _};
use model::{BoxFuture, Tenant};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_64;

/// Number of parts that are read or written at the same time.
const PARTS_IN_FLIGHT: usize = 8;
/// No part has more than this many times the mean number of blocks.
const LARGEST_PART: usize = 4;
/// Time between two searches for lost and unused parts.
const AUDIT_NS: i64 = HOUR_NS;

/// Keys of parts.
pub(super) type PartSet = HashSet<String>;
/// Sizes of the parts in the bucket, by key.
type PartSizes = HashMap<String, u64>;

/// A fact about the cluster that may change at any time.
type Condition = Arc<dyn Fn() -> bool + Send + Sync>;

/// Returns, for a tenant, the rank whose days this process works on. `None` if it works on no days of that
/// tenant.
pub(super) type HeldDays = Arc<dyn Fn(&Tenant) -> Option<Rank> + Send + Sync>;

/// Decides when the blocks of a catalogue are stored in parts, and how many of them a process holds.
#[derive(Clone)]
pub struct PartPolicy {
    /// Whether this process writes parts as soon as the catalogue is large. Commands write parts only if the catalogue has some.
    pub may_begin_parts: bool,
    /// Whether this process leads the signal, and so writes its snapshots.
    pub leads: Condition,
    /// Whether this process is one of several that maintain the signal. Otherwise the leader holds all blocks.
    pub shares_maintenance: Condition,
    /// Tells which days of a tenant a compactor keeps loaded.
    pub held_days: HeldDays,
    /// A catalogue with this many blocks counts as large. A process that unloads older blocks keeps between half as many and this
    /// many.
    pub large_blocks: usize,
    /// Mean number of blocks in a part.
    pub part_blocks: usize,
    /// Number of entries after which a snapshot with parts is due. A first query of older blocks reads that many.
    pub snapshot_entries: usize,
    /// Memory for the parts that queries have read.
    pub cache_bytes: u64,
}

impl Default for PartPolicy {
    fn default() -> Self {
        Self {
            may_begin_parts: false,
            leads: Arc::new(|| true),
            shares_maintenance: Arc::new(|| false),
            held_days: Arc::new(|_| Some(Rank::ALONE)),
            large_blocks: 1 << 16,
            part_blocks: 4096,
            snapshot_entries: 1024,
            cache_bytes: 0,
        }
    }
}

impl PartPolicy {
    /// Whether this process is the only one that maintains the signal.
    pub(super) fn maintains_alone(&self) -> bool {
        (self.leads)() && !(self.shares_maintenance)()
    }
}

impl std::fmt::Debug for PartPolicy {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("PartPolicy").field("large_blocks", &self.large_blocks).finish_non_exhaustive()
    }
}

/// The parts that this process has read or written last, by day.
#[derive(Clone, Debug, Default)]
pub(super) struct StoredDays(BTreeMap<String, Arc<StoredDay>>);

#[derive(Debug, Default)]
struct StoredDay {
    /// Revisions of the in-memory days (one per tenant) that the parts were made from.
    sources: Vec<Revision>,
    parts: Vec<PartMeta>,
}

impl StoredDay {
    fn new(days: &[Arc<Day>], parts: Vec<PartMeta>) -> Arc<Self> {
        Arc::new(Self { sources: days.iter().map(|day| day.revision()).collect(), parts })
    }

    fn has_exactly(&self, days: &[Arc<Day>]) -> bool {
        self.sources == Vec::from_iter(days.iter().map(|day| day.revision()))
    }
}

impl StoredDays {
    /// The days of `state`, which was made of `parts`.
    pub fn new(state: &State, parts: &[PartMeta]) -> Self {
        let mut by_day: HashMap<&str, Vec<PartMeta>> = HashMap::new();
        parts.iter().for_each(|part| by_day.entry(&part.day).or_default().push(part.clone()));
        let stored = state.days().into_iter().map(|(name, days)| {
            let parts = by_day.remove(name.as_str()).unwrap_or_default();
            // A tombstone may have removed a block of a part.
            let is_same = parts.iter().map(|part| part.blocks as usize).sum::<usize>() == block_count(&days);
            (name, if is_same { StoredDay::new(&days, parts) } else { Arc::default() })
        });
        Self(stored.collect())
    }

    /// Whether the catalogue is known to be stored in parts.
    pub fn has_parts(&self) -> bool {
        !self.0.is_empty()
    }

    /// Makes the next snapshot write all parts under new keys.
    pub fn forget_parts(&mut self) {
        self.0.values_mut().for_each(|day| *day = Arc::default());
    }

    fn parts(&self) -> impl Iterator<Item = &PartMeta> {
        self.0.values().flat_map(|day| &day.parts)
    }
}

fn block_count(days: &[Arc<Day>]) -> usize {
    days.iter().map(|day| day.block_count()).sum()
}

/// Divides the blocks of one day into parts of about `part_blocks`.
fn cut(days: &[Arc<Day>], part_blocks: usize) -> Vec<Vec<ListedBlock>> {
    let mut parts = Vec::new();
    let mut part = Vec::new();
    for day in days {
        let mut blocks: Vec<_> = day.blocks().collect();
        blocks.sort_unstable_by(|one, other| one.position().cmp(other.position()));
        for block in blocks {
            part.push(block.clone());
            let is_last = xxh3_64(block.meta.name.as_bytes()).is_multiple_of(part_blocks as u64);
            if is_last || part.len() >= LARGEST_PART * part_blocks {
                parts.push(std::mem::take(&mut part));
            }
        }
    }
    parts.extend(Some(part).filter(|part| !part.is_empty()));
    parts
}

/// Encodes `blocks`, which are sorted by tenant, as a new part for the object `sequence`.
fn new_part(day: String, sequence: u64, blocks: &[ListedBlock]) -> Result<(PartMeta, Bytes)> {
    let (first, last) =
        blocks.first().zip(blocks.last()).ok_or_else(|| Error::bug("a part has no blocks"))?;
    let bytes = encode_part(blocks)?;
    let meta = PartMeta {
        sequence,
        nonce: rand::random(),
        size_bytes: bytes.len() as u64,
        xxh3: part_hash(&bytes),
        day,
        blocks: blocks.len() as u32,
        first_tenant: first.meta.tenant.clone(),
        last_tenant: last.meta.tenant.clone(),
        min_ns: blocks.iter().map(|block| block.meta.min_ns).fold(i64::MAX, i64::min),
        max_ns: blocks.iter().map(|block| block.meta.max_ns).fold(i64::MIN, i64::max),
    };
    Ok((meta, bytes))
}

impl Catalogue {
    pub(super) fn part_prefix(&self) -> String {
        format!("catalogue/parts/{}", self.signal.name())
    }

    pub(super) fn part_name(&self, part: &PartMeta) -> String {
        format!("{}/{:020}-{:016x}", self.part_prefix(), part.sequence, part.nonce)
    }

    /// The number in the key of a part; `None` for other objects.
    fn sequence_of_part(&self, name: &str) -> Option<u64> {
        let (digits, nonce) = name.strip_prefix(&self.part_prefix())?.strip_prefix('/')?.split_once('-')?;
        digits.parse().ok().filter(|_| digits.len() == 20 && nonce.len() == 16)
    }

    pub(super) async fn list_parts(&self) -> Result<PartSizes> {
        let objects = self.bucket.list(&self.part_prefix()).await?;
        Ok(objects.into_iter().map(|object| (object.name, object.bytes)).collect())
    }

    fn is_listed(&self, part: &PartMeta, sizes: &PartSizes) -> bool {
        sizes.get(&self.part_name(part)) == Some(&part.size_bytes)
    }

    /// Whether a snapshot of `state` has parts. A catalogue that has shrunk keeps them, so that it does not change back and forth.
    pub(super) fn writes_parts(&self, state: &State, stored: &StoredDays) -> bool {
        let is_large = !state.is_complete() || state.block_count() >= self.policy.large_blocks;
        stored.has_parts() || (self.policy.may_begin_parts && is_large)
    }

    /// Encodes `state`, which has the names of all blocks, as an object with `reset`. Writes the parts that it names, unless they are `stored`.
    pub(super) fn encode_state<'a>(
        &'a self,
        header: Header,
        state: &'a State,
        deleted: Vec<String>,
        stored: &'a mut StoredDays,
    ) -> BoxFuture<'a, Result<Bytes>> {
        Box::pin(async move {
            let writes_parts = self.writes_parts(state, stored);
            if !(state.is_complete() || writes_parts && state.has_all_names()) {
                return Err(Error::bug("a snapshot of the catalogue would lack older blocks"));
            }
            let shared = state.clone();
            let now_ns = self.clock.confirmed_ns();
            if !writes_parts {
                let job = move || encode(&header, &Change { deleted, ..shared.as_change(now_ns) });
                return run_snapshot_job(state.line_count(), job).await;
            }
            let sizes = self.list_parts().await?;
            let days = state.days();
            stored.0.retain(|name, _| days.contains_key(name));
            let mut reader = self.day_reader(state.sequence);
            for (name, days) in days {
                let before = stored.0.get(&name).cloned().unwrap_or_default();
                // Reuse the stored parts, unless the day has changed or one of them is lost.
                if !before.has_exactly(&days) || !before.parts.iter().all(|part| self.is_listed(part, &sizes))
                {
                    let days = reader.load(&name, days).await?;
                    let parts = self.write_day((&name, &days), header.sequence, &before, &sizes).await?;
                    stored.0.insert(name, StoredDay::new(&days, parts));
                }
            }
            let list = PartList {
                parts: stored.parts().cloned().collect(),
                tenants: state.tenants().cloned().collect(),
            };
            let lines = list.parts.len() + state.line_count() - state.block_count();
            let job = move || {
                encode_with_parts(&header, &Change { deleted, ..shared.without_blocks(now_ns) }, &list)
            };
            run_snapshot_job(lines, job).await
        })
    }

    /// Cuts a day into parts, writes those that the bucket lacks, and returns all of them. `before` has the
    /// day's previous parts.
    fn write_day<'a>(
        &'a self,
        (name, days): (&'a str, &'a [Arc<Day>]),
        sequence: u64,
        before: &'a StoredDay,
        sizes: &'a PartSizes,
    ) -> BoxFuture<'a, Result<Vec<PartMeta>>> {
        Box::pin(async move {
            let shared = days.to_vec();
            let part_blocks = self.policy.part_blocks;
            let parts = run_snapshot_job(block_count(days), move || Ok(cut(&shared, part_blocks))).await?;
            let write = |blocks: Vec<ListedBlock>| async move {
                let day = name.to_owned();
                let (new, bytes) =
                    run_snapshot_job(blocks.len(), move || new_part(day, sequence, &blocks)).await?;
                // A lost part gets its old key again, which also repairs the earlier snapshots.
                let part = before.parts.iter().find(|known| known.xxh3 == new.xxh3).cloned().unwrap_or(new);
                if !self.is_listed(&part, sizes) {
                    let key = self.part_name(&part);
                    if sizes.contains_key(&key) {
                        self.bucket.delete(&key).await?;
                    }
                    self.bucket.put(&key, bytes).await?;
                }
                Ok::<_, Error>(part)
            };
            futures_util::stream::iter(parts).map(write).buffered(PARTS_IN_FLIGHT).try_collect().await
        })
    }

    /// Reads `parts`. A part fails with [`ErrorKind::Missing`] or [`ErrorKind::Corrupt`] unless it has the
    /// bytes that were written.
    pub(super) fn read_parts(
        &self,
        parts: Vec<PartMeta>,
    ) -> impl Stream<Item = (PartMeta, Result<Vec<ListedBlock>>)> + Send + Unpin + '_ {
        let read = move |part: PartMeta| async move {
            let blocks = self.read_part(&part).await;
            (part, blocks)
        };
        futures_util::stream::iter(parts).map(read).buffered(PARTS_IN_FLIGHT).boxed()
    }

    async fn read_part(&self, part: &PartMeta) -> Result<Vec<ListedBlock>> {
        let name = self.part_name(part);
        let xxh3 = part.xxh3.clone();
        let bytes = self.bucket.get(&name).await?;
        let job = move || {
            if part_hash(&bytes) == xxh3 {
                decode_part(&bytes)
            } else {
                Err(Error::corrupt(format!("{name}, a part of the catalogue, is damaged")))
            }
        };
        run_snapshot_job(part.blocks as usize, job).await
    }

    /// The state after `object`, which has parts.
    pub(super) async fn read_state_from_parts(
        &self,
        object: &LogObject,
        unreadable: &mut PartSet,
    ) -> Result<(State, StoredDays)> {
        let (sequence, kind) = object.id;
        let lacks =
            |name: &str| Error::corrupt(format!("{name}, a part of the catalogue, is lost or damaged"));
        if let Some(name) =
            object.list.parts.iter().map(|part| self.part_name(part)).find(|name| unreadable.contains(name))
        {
            return Err(lacks(&name));
        }
        let mut state = State::default();
        let mut parts = self.read_parts(object.list.parts.clone());
        while let Some((part, blocks)) = parts.next().await {
            let blocks = match blocks {
                Err(error) if matches!(error.kind(), ErrorKind::Missing | ErrorKind::Corrupt) => {
                    // This fails as missing if a newer snapshot has replaced the object meanwhile, in which case no part is
                    // lost.
                    self.bucket.size(&object_name(self.signal, sequence, kind)).await?;
                    let name = self.part_name(&part);
                    unreadable.insert(name.clone());
                    return Err(lacks(&name).with_source(error));
                }
                blocks => blocks?,
            };
            let lines = blocks.len();
            let place = move || {
                state.place(&blocks);
                Ok(state)
            };
            state = run_snapshot_job(lines, place).await?;
        }
        state.apply(sequence, &Change { reset: false, ..object.change.clone() });
        let stored = StoredDays::new(&state, &object.list.parts);
        Ok((state, stored))
    }

    /// Adds the blocks from the readable `parts` to `remains`, unless they were `seen` before. Returns the
    /// unreadable parts; a repair finds their blocks in the bucket.
    pub(super) async fn add_readable_parts(
        &self,
        remains: &mut State,
        mut parts: Vec<PartMeta>,
        seen: &mut PartSet,
    ) -> Result<Vec<PartMeta>> {
        parts.retain(|part| seen.insert(self.part_name(part)));
        let mut parts = self.read_parts(parts);
        let mut unreadable = Vec::new();
        while let Some((part, blocks)) = parts.next().await {
            match blocks {
                // The blocks get new positions, because the positions in the parts of different writers are not comparable.
                Ok(blocks) => {
                    let added = blocks.iter().map(|block| (*block.meta).clone()).collect();
                    remains.apply(0, &Change { added, ..Change::default() });
                }
                Err(error) if matches!(error.kind(), ErrorKind::Missing | ErrorKind::Corrupt) => {
                    unreadable.push(part);
                }
                Err(error) => return Err(error),
            }
        }
        Ok(unreadable)
    }

    /// Writes lost parts again and deletes unused ones, once an hour. The state must have the names of all blocks.
    pub(super) async fn audit_parts(&self, log: &mut LogStatus) -> Result<()> {
        if self.is_recent(log.parts_audited_ns, AUDIT_NS) || !(self.policy.leads)() {
            return Ok(());
        }
        let sizes = self.list_parts().await?;
        let lost =
            log.days.parts().find(|part| !self.is_listed(part, &sizes)).map(|part| self.part_name(part));
        if let Some(name) = lost {
            self.write_snapshot(log, &self.state()).await?;
            self.bucket.note_repair(RepairKind::Catalogue, &name);
        }
        log.parts_audited_ns = Some(self.clock.now_ns());
        self.delete_unused_parts(log, sizes).await
    }

    /// Deletes the parts that no snapshot names, and that were written for an object before the log's first one.
    ///
    /// The log's first object must be a snapshot that is at least an hour old, so nobody is still writing an
    /// earlier one. Only snapshots need to be read, because an entry with `reset` names only parts that were
    /// written for it, or for numbers that it tried and lost to other writers.
    async fn delete_unused_parts(&self, log: &LogStatus, mut unused: PartSizes) -> Result<()> {
        let listing = self.list_log().await?;
        let Some(&(first, ObjectKind::Snapshot)) = listing.run.first() else { return Ok(()) };
        let has_stood =
            |(at, since_ns): &(u64, i64)| *at >= first && self.clock.monotonic_ns() - since_ns > KEEP_NS;
        unused.retain(|name, _| self.sequence_of_part(name).is_some_and(|sequence| sequence < first));
        for part in log.days.parts() {
            unused.remove(&self.part_name(part));
        }
        if log.has_new_strays(&listing) || !log.snapshots.iter().any(has_stood) || unused.is_empty() {
            return Ok(());
        }
        let snapshots: Vec<u64> = listing.numbers(ObjectKind::Snapshot).collect();
        for sequence in snapshots {
            let read = self.read_object(&self.bucket, (sequence, ObjectKind::Snapshot)).await;
            // A snapshot that is gone may have been replaced by one that the listing lacks.
            let Some(snapshot) = unless_missing(read)? else { return Ok(()) };
            for part in &snapshot.list.parts {
                unused.remove(&self.part_name(part));
            }
        }
        for name in unused.into_keys() {
            self.bucket.delete(&name).await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
