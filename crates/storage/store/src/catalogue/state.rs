//! State of the catalogue after an entry.
//!
//! A state need not have all blocks. There are three levels:
//!
//! - `is_complete`: all blocks are loaded.
//! - `has_all_names`: some days may be unloaded, but the names of their blocks are known.
//! - Neither: the state has only the newest blocks, or only the blocks of some parts. `covers` says which
//!   queries it can answer.

use super::blocks::{Day, ListedBlock, TenantBlocks, date_of};
use super::entry::{Change, Checkpoint, PartMeta, TakenRecords, Tombstone};
use crate::block::BlockMeta;
use base::unit::DAY_NS;
use model::{Tenant, TimeRange};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::sync::Arc;
use wal::Position;

/// Time for which taken records are remembered. A WAL that reappears later is replayed, and its rows are
/// removed as duplicates when blocks are compacted.
const TAKEN_KEPT_NS: i64 = 30 * DAY_NS;

/// Blocks, tombstones and checkpoints after all entries up to `sequence`. Clones share the lists of blocks,
/// so each commit can clone the state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct State {
    /// Number of the last entry.
    pub sequence: u64,
    /// Set if the state lacks some blocks. A block may be missing if all its rows are older than this time.
    pub(super) since_ns: Option<i64>,
    /// Whether the missing blocks are only unloaded, so that their names are known.
    knows_missing_names: bool,
    /// Parts of a snapshot that were not read. Their blocks are missing too, whatever `since_ns` says.
    pub(super) unread: Arc<[PartMeta]>,
    /// Blocks by tenant. Rows with equal time are returned in this order: new blocks are at the end,
    /// compacted blocks take the position of their inputs.
    blocks: BTreeMap<Tenant, Arc<TenantBlocks>>,
    /// For each write-ahead log and tenant, the position of the last record whose rows are in blocks.
    checkpoints: BTreeMap<String, Arc<BTreeMap<Tenant, Position>>>,
    /// For each write-ahead log, the ranges of records whose rows another process has written to blocks.
    taken: BTreeMap<String, Arc<Vec<TakenRecords>>>,
    /// Tombstones of objects that were not deleted yet, by name.
    removed: Arc<BTreeMap<String, Tombstone>>,
}

impl State {
    /// The state of the snapshot `sequence`.
    pub(super) fn new(sequence: u64, snapshot: &Change) -> Self {
        let mut state = Self::default();
        state.apply(sequence, snapshot);
        state
    }

    /// An empty state for reads, which receives the blocks from all parts except the `unread` ones. It never
    /// counts as complete, because it has no checkpoints.
    pub(super) fn for_reads(unread: Vec<PartMeta>) -> Self {
        Self { since_ns: Some(i64::MIN), unread: unread.into(), ..Self::default() }
    }

    /// Adds blocks at their stored positions. All calls must come before the first `apply`.
    pub(super) fn place(&mut self, blocks: &[ListedBlock]) {
        for of_tenant in blocks.chunk_by(|one, next| one.meta.tenant == next.meta.tenant) {
            let listed = Arc::make_mut(self.blocks.entry(of_tenant[0].meta.tenant.clone()).or_default());
            of_tenant.iter().for_each(|block| listed.place(block));
        }
    }

    /// The blocks of all tenants by the last folder in their names, lowest tenant first.
    pub(super) fn days(&self) -> BTreeMap<String, Vec<Arc<Day>>> {
        let mut days: BTreeMap<String, Vec<Arc<Day>>> = BTreeMap::new();
        for (folder, day) in self.blocks.values().flat_map(|blocks| blocks.all_days()) {
            days.entry(date_of(folder).to_owned()).or_default().push(day.clone());
        }
        days
    }

    /// Applies entry `sequence`.
    pub fn apply(&mut self, sequence: u64, change: &Change) {
        if change.reset {
            *self = Self::default();
        }
        self.sequence = sequence;
        let mut added: BTreeMap<&Tenant, Vec<&BlockMeta>> = BTreeMap::new();
        change.added.iter().for_each(|meta| added.entry(&meta.tenant).or_default().push(meta));
        for (tenant, metas) in added {
            // An added block may be listed already: a rebuild may have found it before its entry, and downsampling adds a block
            // again to record that it is done.
            let replaced = change.removed.iter().map(|tombstone| tombstone.name.as_str());
            Arc::make_mut(self.blocks.entry(tenant.clone()).or_default()).add(&metas, replaced);
        }
        for tombstone in &change.removed {
            if let Some(tenant_blocks) = self.blocks.get_mut(&tombstone.tenant) {
                Arc::make_mut(tenant_blocks).remove(&tombstone.name);
                if tenant_blocks.len() == 0 {
                    self.blocks.remove(&tombstone.tenant);
                }
            }
            Arc::make_mut(&mut self.removed).insert(tombstone.name.clone(), tombstone.clone());
        }
        for name in &change.deleted {
            Arc::make_mut(&mut self.removed).remove(name);
        }
        for checkpoint in &change.checkpoints {
            let log_checkpoints =
                Arc::make_mut(self.checkpoints.entry(checkpoint.writer.clone()).or_default());
            let position = log_checkpoints.entry(checkpoint.tenant.clone()).or_insert(checkpoint.position());
            *position = checkpoint.position().max(*position);
        }
        for taken in &change.taken {
            let log = Arc::make_mut(self.taken.entry(taken.writer.clone()).or_default());
            if !log.contains(taken) {
                log.push(taken.clone());
            }
        }
    }

    /// Snapshot of the state at `now_ns`, as a change to an empty catalogue. Leaves out what is no longer
    /// needed about write-ahead logs that are gone.
    pub fn as_change(&self, now_ns: i64) -> Change {
        Change {
            added: self.all_blocks().map(|meta| (**meta).clone()).collect(),
            ..self.without_blocks(now_ns)
        }
    }

    /// Returns a time, and a snapshot with every block that has rows at or after that time. These are at most
    /// `count` blocks.
    pub(super) fn outline(&self, count: usize, now_ns: i64) -> (i64, Change) {
        let since_ns = self.start_of_newest(count);
        let newest =
            self.tenants().flat_map(|tenant| self.blocks(tenant, TimeRange::new(since_ns, i64::MAX)));
        (
            since_ns,
            Change { added: newest.map(|meta| (*meta).clone()).collect(), ..self.without_blocks(now_ns) },
        )
    }

    /// Returns the earliest time from which at most `count` blocks have rows, and no block is missing. With
    /// `count` 2 and blocks that end at 10, 20 and 30, it is 11.
    fn start_of_newest(&self, count: usize) -> i64 {
        let mut days: Vec<_> = self.blocks.values().flat_map(|blocks| blocks.all_days()).collect();
        days.sort_unstable_by_key(|(_, day)| Reverse(day.max_ns()));
        // A min-heap of the latest `count + 1` end times. When it is full, its top belongs to the newest
        // block that is left out.
        let mut ends_ns: BinaryHeap<Reverse<i64>> = BinaryHeap::new();
        let last_left_out = |ends_ns: &BinaryHeap<Reverse<i64>>| {
            ends_ns.peek().filter(|_| ends_ns.len() > count).map(|end_ns| end_ns.0)
        };
        for (_, day) in days {
            if last_left_out(&ends_ns) >= Some(day.max_ns()) {
                break;
            }
            for end_ns in day.blocks().map(ListedBlock::max_ns) {
                if last_left_out(&ends_ns) < Some(end_ns) {
                    ends_ns.push(Reverse(end_ns));
                    if ends_ns.len() > count + 1 {
                        ends_ns.pop();
                    }
                }
            }
        }
        last_left_out(&ends_ns).map(|end_ns| end_ns.saturating_add(1)).max(self.since_ns).unwrap_or(i64::MIN)
    }

    /// This state with at most `count` blocks, the newest.
    pub(super) fn newest(&self, count: usize) -> Self {
        let since_ns = self.start_of_newest(count);
        let mut newest = Self {
            since_ns: Some(since_ns),
            knows_missing_names: false,
            blocks: BTreeMap::new(),
            ..self.clone()
        };
        let range = TimeRange::new(since_ns, i64::MAX);
        newest
            .place(&self.blocks.values().flat_map(|all| all.overlapping(range)).cloned().collect::<Vec<_>>());
        newest
    }

    /// See [`TenantBlocks::swap_day`]. [`State::with_blocks_of`] must follow.
    pub(super) fn swap_day(&mut self, tenant: &Tenant, folder: &str, day: Arc<Day>) {
        if let Some(blocks) = self.blocks.get_mut(tenant) {
            Arc::make_mut(blocks).swap_day(folder, day);
        }
    }

    /// This state with the blocks of `other`, which follows the same entry and has all of them, loaded or not.
    pub(super) fn with_blocks_of(&self, other: &Self) -> Self {
        assert!(
            other.has_all_names() && other.sequence == self.sequence,
            "missing blocks would count as removed"
        );
        let unloaded = other.all_days().filter(|(.., day)| !day.is_loaded());
        let since_ns = unloaded.map(|(.., day)| day.max_ns().saturating_add(1)).max();
        Self {
            since_ns,
            knows_missing_names: since_ns.is_some(),
            blocks: other.blocks.clone(),
            ..self.clone()
        }
    }

    /// The days of all tenants, with their folders.
    pub(super) fn all_days(&self) -> impl Iterator<Item = (&Tenant, &Arc<str>, &Arc<Day>)> {
        self.blocks
            .iter()
            .flat_map(|(tenant, blocks)| blocks.all_days().map(move |(folder, day)| (tenant, folder, day)))
    }

    /// Whether no block is missing.
    pub fn is_complete(&self) -> bool {
        self.since_ns.is_none()
    }

    /// Whether [`State::has`] knows every block. Work that changes or deletes blocks needs that.
    pub fn has_all_names(&self) -> bool {
        self.is_complete() || self.knows_missing_names
    }

    /// Whether no block of `tenant` with rows in `range` is missing.
    pub fn covers(&self, tenant: &Tenant, range: TimeRange) -> bool {
        if self.since_ns.is_none_or(|since_ns| since_ns <= range.start_ns) {
            return !self.unread.iter().any(|part| part.overlaps(tenant, range));
        }
        let is_loaded = |blocks: &Arc<TenantBlocks>| blocks.days(range).all(|(_, day)| day.is_loaded());
        self.knows_missing_names && self.blocks.get(tenant).is_none_or(is_loaded)
    }

    /// Like `as_change`, without the blocks. Leaves out expired taken records, and the checkpoints of
    /// write-ahead logs that were retired more than `TAKEN_KEPT_NS` ago.
    pub(super) fn without_blocks(&self, now_ns: i64) -> Change {
        let is_recent = |taken: &&TakenRecords| now_ns.saturating_sub(taken.at_ns) < TAKEN_KEPT_NS;
        let is_gone = |taken: &TakenRecords| taken.is_retirement() && !is_recent(&taken);
        let is_needed = |checkpoint: &Checkpoint| {
            self.taken.get(&checkpoint.writer).is_none_or(|log| !log.iter().any(is_gone))
        };
        let mut checkpoints = self.checkpoints();
        checkpoints.retain(is_needed);
        Change {
            reset: true,
            added: Vec::new(),
            removed: self.removed.values().cloned().collect(),
            deleted: Vec::new(),
            checkpoints,
            taken: self.taken().filter(is_recent).cloned().collect(),
        }
    }

    /// Records that other processes have taken, of all logs.
    pub fn taken(&self) -> impl Iterator<Item = &TakenRecords> {
        self.taken.values().flat_map(|taken| taken.iter())
    }

    /// Number of ranges that other processes have taken of the WAL `writer`.
    pub fn taken_count(&self, writer: &str) -> usize {
        self.taken.get(writer).map_or(0, |taken| taken.len())
    }

    /// Whether the rows that `tenant` has in a record of the WAL `writer` are in blocks.
    pub fn is_stored(&self, writer: &str, tenant: &Tenant, position: Position) -> bool {
        let is_taken = |taken: &TakenRecords| {
            taken.segment == position.segment && (taken.from..=taken.to).contains(&position.sequence)
        };
        self.checkpoint(writer, tenant) >= Some(position)
            || self.taken.get(writer).is_some_and(|log| log.iter().any(is_taken))
    }

    /// Checkpoints of all write-ahead logs.
    pub fn checkpoints(&self) -> Vec<Checkpoint> {
        let all = self.checkpoints.iter().flat_map(|(writer, tenants)| {
            tenants.iter().map(|(tenant, position)| Checkpoint::new(writer, tenant, *position))
        });
        all.collect()
    }

    /// Whether `change` was already committed. This is the case if its checkpoints are reached, if its new
    /// blocks have replaced its removed ones, or if its records are taken.
    pub fn is_committed(&self, change: &Change) -> bool {
        let is_flushed =
            !change.checkpoints.is_empty() && change.checkpoints.iter().all(|one| self.has_reached(one));
        let is_replaced = !change.added.is_empty()
            && !change.removed.is_empty()
            && change.added.iter().all(|meta| self.has(&meta.tenant, &meta.name))
            && !change.removed.iter().any(|tombstone| self.has(&tombstone.tenant, &tombstone.name));
        let is_taken = !change.taken.is_empty() && change.taken.iter().all(|one| self.has_taken(one));
        !change.reset && (is_flushed || is_replaced || is_taken)
    }

    pub(crate) fn has_reached(&self, checkpoint: &Checkpoint) -> bool {
        self.checkpoint(&checkpoint.writer, &checkpoint.tenant) >= Some(checkpoint.position())
    }

    pub(super) fn has_taken(&self, taken: &TakenRecords) -> bool {
        self.taken.get(&taken.writer).is_some_and(|log| log.contains(taken))
    }

    /// Whether `tenant` has the block `name`.
    pub fn has(&self, tenant: &Tenant, name: &str) -> bool {
        self.blocks.get(tenant).is_some_and(|blocks| blocks.has(name))
    }

    /// The block `name` of `tenant`, if it is listed and loaded.
    pub(crate) fn loaded_block(&self, tenant: &Tenant, name: &str) -> Option<&Arc<BlockMeta>> {
        Some(&self.blocks.get(tenant)?.get(name)?.meta)
    }

    /// Whether the object `name` was removed and is waiting to be deleted.
    pub fn has_tombstone(&self, name: &str) -> bool {
        self.removed.contains_key(name)
    }

    /// Tenants with blocks.
    pub fn tenants(&self) -> impl Iterator<Item = &Tenant> {
        self.blocks.keys()
    }

    /// Last record in blocks of each tenant in the WAL `writer`.
    pub fn checkpoints_of(&self, writer: &str) -> Option<&BTreeMap<Tenant, Position>> {
        self.checkpoints.get(writer).map(|tenants| &**tenants)
    }

    /// Position of the last record in the WAL `writer` whose rows of `tenant` are in blocks.
    pub fn checkpoint(&self, writer: &str, tenant: &Tenant) -> Option<Position> {
        self.checkpoints.get(writer)?.get(tenant).copied()
    }

    /// Blocks of `tenant` that may have rows in `range`. Rows with equal time are returned in the order of
    /// the blocks.
    ///
    /// # Panics
    /// Unless the state [`State::covers`] the range.
    pub fn blocks(&self, tenant: &Tenant, range: TimeRange) -> Vec<Arc<BlockMeta>> {
        assert!(self.covers(tenant, range), "older blocks are not read yet");
        self.known_blocks_in(tenant, range)
    }

    /// Like [`State::blocks`], as far as the state has them. For reads that have reported the others as missing.
    pub(crate) fn known_blocks_in(&self, tenant: &Tenant, range: TimeRange) -> Vec<Arc<BlockMeta>> {
        let blocks = self.blocks.get(tenant).into_iter().flat_map(|blocks| blocks.overlapping(range));
        ListedBlock::in_order(blocks).cloned().collect()
    }

    /// All blocks of `tenant` that the state has.
    pub(crate) fn blocks_of(&self, tenant: &Tenant) -> Option<&Arc<TenantBlocks>> {
        self.blocks.get(tenant)
    }

    /// Blocks of all tenants.
    ///
    /// # Panics
    /// Unless the state [`State::is_complete`]: the caller would take the missing blocks for orphans.
    pub fn all_blocks(&self) -> impl Iterator<Item = &Arc<BlockMeta>> {
        assert!(self.is_complete(), "older blocks are not read yet");
        self.known_blocks()
    }

    /// Blocks of all tenants, as far as the state has them.
    pub(crate) fn known_blocks(&self) -> impl Iterator<Item = &Arc<BlockMeta>> {
        self.blocks.values().flat_map(|blocks| blocks.all())
    }

    /// Number of blocks of all tenants.
    pub fn block_count(&self) -> usize {
        self.blocks.values().map(|blocks| blocks.len()).sum()
    }

    /// Tombstones of objects that were not deleted yet.
    pub fn tombstones(&self) -> impl Iterator<Item = &Tombstone> {
        self.removed.values()
    }

    /// Number of lines in a snapshot of this state.
    pub fn line_count(&self) -> usize {
        self.block_count()
            + self.removed.len()
            + self.checkpoints.values().map(|tenants| tenants.len()).sum::<usize>()
            + self.taken().count()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn checkpoints_of_a_log_with_another_name_are_forgotten_after_a_while() {
        let covered =
            |log: &str| Checkpoint::new(log, &Tenant::single(), Position { segment: 1, sequence: 2 });
        let mut state = State::default();
        let taken = vec![TakenRecords::retirement("old", 0)];
        state.apply(
            1,
            &Change { checkpoints: vec![covered("old"), covered("new")], taken, ..Change::default() },
        );
        assert_eq!(state.as_change(TAKEN_KEPT_NS - 1).checkpoints, state.checkpoints());
        assert_eq!(state.as_change(TAKEN_KEPT_NS).checkpoints, [covered("new")]);
    }
}
