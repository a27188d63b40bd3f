//! Decides which chunks are imported, and divides them into jobs.
//!
//! A job's id is a hash of its chunks, and the state records the ids of finished jobs. Job boundaries are
//! content-defined: they depend on the chunks' hashes, not on their positions. A late chunk therefore changes
//! only the id of its own job, and the other jobs stay finished.

use super::deletes::Deletes;
use super::inventory::{KnownChunk, StoredChunk, day, next_chunk, tenant_key, times_ns};
use super::sorter::{Merge, SortedRuns};
use crate::loki_files::{ChunkRef, Layout, MAX_CHUNK_BYTES};
use crate::plan::{Amount, Problems, TenantPlan};
use crate::source::{Context, work_id};
use crate::state::State;
use crate::target::Target;
use base::Result;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

/// The average size of a job in stored bytes. Each chunk counts as at least [`CHUNK_WEIGHT_MIN`].
const JOB_WEIGHT: u64 = 32 << 20;
const JOB_WEIGHT_MAX: u64 = 6 * JOB_WEIGHT;
const CHUNK_WEIGHT_MIN: u64 = 32 << 10;
/// The compression ratio that the plan assumes for chunks without an index entry.
const COMPRESSION_RATIO: u64 = 6;

pub struct Tenant {
    pub target: Arc<Target>,
    pub deletes: Deletes,
}

/// A chunk to import.
pub struct PlannedChunk {
    pub tenant: Arc<Tenant>,
    pub chunk: ChunkRef,
    pub stored: StoredChunk,
    pub is_indexed: bool,
    /// The id that is recorded in the state once the whole chunk has been imported.
    pub id: u64,
    /// Position of the tenant in the plan.
    position: usize,
    amount: Amount,
}

impl PlannedChunk {
    pub fn name(&self) -> String {
        self.stored.layout.name(&self.tenant.target.source, self.chunk)
    }

    /// Returns the id that marks this chunk as an exception: it is not completely imported even if its job is recorded as
    /// finished.
    pub fn exception_id(&self) -> u64 {
        !self.id
    }

    /// Returns the id that marks the chunk as imported except for the lines that the current delete requests match.
    pub fn filtered_id(&self) -> u64 {
        work_id(&[&self.id.to_le_bytes(), &self.tenant.deletes.digest.to_le_bytes()])
    }

    pub fn has_stream_of(&self, other: &Self) -> bool {
        (self.position, self.chunk.fingerprint) == (other.position, other.chunk.fingerprint)
    }
}

pub struct ChunkJob {
    pub id: u64,
    /// The chunks that no earlier run has imported.
    pub chunks: Vec<PlannedChunk>,
}

/// Numbers of chunks by the reason for which they are, or would be, left out.
#[derive(Clone, Copy, Default)]
pub struct LeftOut {
    pub unindexed: u64,
    /// The chunks in `unindexed` that are from days with a boltdb-shipper index.
    pub in_bolt_index: u64,
    pub missing: u64,
    pub internal: u64,
    pub expired_in_loki: u64,
}

pub struct JobPlanner {
    records: Merge,
    /// Tenants and their positions in `plans`, by their keys.
    tenants: BTreeMap<u64, (usize, Arc<Tenant>)>,
    state: Arc<State>,
    range: Range<i64>,
    list_chunks: bool,
    bolt_days: BTreeSet<i64>,
    /// The first chunk of the next job.
    next: Option<PlannedChunk>,
    /// The layout of the last stored chunk. It is used to name missing chunks.
    layout: Layout,
    pub plans: Vec<TenantPlan>,
    pub problems: Problems,
    pub left_out: LeftOut,
}

impl JobPlanner {
    pub fn new(
        context: &Context,
        list_chunks: bool,
        tenants: &[Arc<Tenant>],
        records: &SortedRuns,
        bolt_days: BTreeSet<i64>,
    ) -> Result<Self> {
        let keyed = tenants
            .iter()
            .cloned()
            .enumerate()
            .map(|(at, tenant)| (tenant_key(&tenant.target.source), (at, tenant)));
        Ok(Self {
            records: Merge::new(records)?,
            tenants: keyed.collect(),
            state: context.state.clone(),
            range: context.range.clone(),
            list_chunks,
            bolt_days,
            next: None,
            layout: Layout::V12,
            plans: tenants.iter().map(|tenant| TenantPlan::new(&tenant.target)).collect(),
            problems: Problems::default(),
            left_out: LeftOut::default(),
        })
    }

    /// Returns the next job, and counts its chunks in the plans.
    pub fn next_job(&mut self) -> Result<Option<ChunkJob>> {
        let mut chunks = self.next_chunks()?;
        if chunks.is_empty() {
            return Ok(None);
        }
        let id = chunks.iter().fold(0u64, |id, chunk| work_id(&[&id.to_le_bytes(), &chunk.id.to_le_bytes()]));
        let state = &self.state;
        let is_job_done = self.state.contains(id);
        chunks.retain(|chunk| {
            // A chunk that is marked as an exception is done only if it was imported with the current delete
            // requests. Any other chunk is done if its job is.
            let is_done = if state.contains(chunk.exception_id()) {
                state.contains(chunk.filtered_id())
            } else {
                is_job_done
            };
            let plan = &mut self.plans[chunk.position];
            if is_done || state.contains(chunk.id) {
                plan.done += chunk.amount;
                return false;
            }
            let times = times_ns(chunk.chunk);
            plan.pending += chunk.amount;
            plan.cover(self.range.start.max(*times.start()), self.range.end.min(*times.end()));
            true
        });
        Ok(Some(ChunkJob { id, chunks }))
    }

    /// Collects the chunks of the next job.
    ///
    /// A chunk's id is a hash, so each chunk is *chosen* with a probability of its weight divided by
    /// `JOB_WEIGHT`. After a chosen chunk, the job ends before the next chunk that does not overlap its
    /// predecessor. Among overlapping chunks, it ends only by a rarer choice or at `JOB_WEIGHT_MAX`.
    fn next_chunks(&mut self) -> Result<Vec<PlannedChunk>> {
        let mut chunks = Vec::<PlannedChunk>::new();
        let mut weight = 0;
        let mut is_due = false;
        while let Some(chunk) = self.next_planned()? {
            // Overlapping chunks of one stream may be replicas. They stay in one job where possible, so that
            // their duplicate lines need not be sent.
            let overlaps = chunks.last().is_some_and(|last| {
                last.has_stream_of(&chunk) && chunk.chunk.from_ms <= last.chunk.through_ms
            });
            let own_weight = chunk.amount.stored_bytes.max(CHUNK_WEIGHT_MIN);
            let is_chosen = chunk.id % JOB_WEIGHT < own_weight;
            let is_rarely_chosen = chunk.id % (2 * JOB_WEIGHT) < own_weight && weight >= JOB_WEIGHT / 4;
            if weight >= JOB_WEIGHT_MAX || if overlaps { is_rarely_chosen } else { is_due } {
                self.next = Some(chunk);
                break;
            }
            is_due |= is_chosen;
            weight += own_weight;
            chunks.push(chunk);
        }
        Ok(chunks)
    }

    fn next_planned(&mut self) -> Result<Option<PlannedChunk>> {
        while self.next.is_none()
            && let Some(known) = next_chunk(&mut self.records)?
        {
            self.next = self.admit(&known);
        }
        Ok(self.next.take())
    }

    /// Returns the chunk if it is to be imported. Otherwise counts it as left out.
    fn admit(&mut self, known: &KnownChunk) -> Option<PlannedChunk> {
        let KnownChunk { tenant_key, chunk, indexed, stored } = *known;
        let (position, tenant) = self.tenants.get(&tenant_key)?.clone();
        let target = &tenant.target;
        let times = times_ns(chunk);
        let is_expired = indexed.map_or(*times.end() < target.oldest_ns, |entry| entry.is_expired);
        match indexed {
            Some(entry) if entry.is_internal => {
                self.left_out.internal += 1;
                return None;
            }
            None if *times.end() < tenant.deletes.retention.oldest_ns() => {
                self.left_out.expired_in_loki += 1;
                return None;
            }
            None if !is_expired => {
                self.left_out.unindexed += 1;
                self.left_out.in_bolt_index += u64::from(self.bolt_days.contains(&day(chunk)));
                if !self.list_chunks {
                    return None;
                }
            }
            _ => {}
        }
        let stored_bytes = stored.map_or(0, |stored| u64::from(stored.bytes));
        let bytes = indexed.map_or(stored_bytes * COMPRESSION_RATIO, |entry| {
            stored_bytes.max(u64::from(entry.kilobytes) << 10)
        });
        let amount = Amount { objects: 1, stored_bytes, bytes };
        if is_expired {
            self.plans[position].expired += amount;
            return None;
        }
        self.layout = stored.map_or(self.layout, |stored| stored.layout);
        let name = || self.layout.name(&target.source, chunk);
        let Some(stored) = stored else {
            self.left_out.missing += 1;
            self.problems.add(format!("the chunk {} is in the index, but not in the bucket", name()));
            return None;
        };
        if stored_bytes > MAX_CHUNK_BYTES as u64 {
            self.problems.add(format!(
                "the chunk {} has {stored_bytes} bytes, and the limit is {MAX_CHUNK_BYTES}",
                name()
            ));
            return None;
        }
        // The id uses only the times within the range, so that a later run with a wider range imports the rest of the chunk.
        let first_ns = self.range.start.max(*times.start());
        let last_ns = (self.range.end - 1).min(*times.end());
        let words = [tenant_key, chunk.fingerprint, first_ns as u64, last_ns as u64, chunk.checksum.into()];
        let id = work_id(&[target.name.as_bytes(), words.map(u64::to_le_bytes).as_flattened()]);
        Some(PlannedChunk { tenant, chunk, stored, is_indexed: indexed.is_some(), id, position, amount })
    }
}
