//! Older blocks for queries, in a process whose state has only the newest ones.
//!
//! ```text
//! a snapshot with parts ─▶ the parts that queries have needed ─▶ all entries behind the snapshot ─▶ view
//! ```
//!
//! A view is a [`State`] that knows which parts it lacks. It serves only reads: commits and repairs use the
//! state of the catalogue, and no view counts as complete. If anything is wrong with the snapshot, a part or
//! an entry, the whole log is read instead, and repaired if necessary.
//!
//! `state_with_parts` first tries `cached_view`, which needs no request, and then `build_view`.
//! `limit_memory` runs periodically to renew the view and to drop older blocks from the state.

use super::blocks::ListedBlock;
use super::entry::{Change, ObjectKind, PartList, PartMeta};
use super::load::{Anchor, FETCHES_IN_FLIGHT};
use super::{Catalogue, State, UNMAINTAINED_ENTRIES, run_snapshot_job};
use crate::block::BlockMeta;
use base::unit::MINUTE_NS;
use base::{Error, ErrorKind, Result};
use futures_util::{StreamExt as _, TryStreamExt as _};
use model::{BoxFuture, Tenant, TimeRange};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// Memory of a block in a cached part and in the view.
const BLOCK_BYTES: u64 = 500;
/// The entries that are kept for the next view have at most this many lines in total.
const ENTRY_LINES_MAX: usize = 1 << 15;
/// Time after which the view is rebuilt from a newer snapshot. The parts of an older snapshot stay in the
/// bucket for an hour.
const SNAPSHOT_AGE_NS: i64 = 10 * MINUTE_NS;
/// Time for which parts stay cached after their last use, even if one query has needed more than the cache
/// size allows.
const IDLE_NS: i64 = 10 * MINUTE_NS;

/// Chooses the parts that a query needs; `None` for no further ones.
type QueryScope<'w> = Option<&'w (dyn Fn(&PartMeta) -> bool + Sync)>;

/// Cache of the blocks that the state of the catalogue lacks.
#[derive(Debug, Default)]
pub(super) struct OlderDays {
    /// If both this and `Catalogue::tip` are locked, the tip is locked first.
    cache: parking_lot::Mutex<DayCache>,
    /// Held while a view is made.
    building: tokio::sync::Mutex<()>,
}

#[derive(Debug, Default)]
struct DayCache {
    /// Number of times that the state was replaced. Data that was read in an earlier epoch may belong to a
    /// log that is gone.
    epoch: u64,
    /// Snapshot of the view, and the time at which it was the newest.
    snapshot: Option<(Arc<Snapshot>, i64)>,
    /// Parts by their hashes.
    parts: HashMap<String, CachedPart>,
    /// The last entries, by number.
    entries: BTreeMap<u64, Arc<Change>>,
    entry_lines: usize,
    view: Option<Arc<State>>,
    /// Tenants that had blocks when a view was made.
    tenants: BTreeSet<Tenant>,
    /// Number of blocks in the catalogue when the view was made.
    block_count: usize,
    /// Number of the last snapshot that had no parts. It is large, and is not read again.
    whole_snapshot: Option<u64>,
    /// Whether a view could not be made because of damage. The query that began the repair may be cancelled before its end.
    has_met_damage: bool,
}

/// The content of a snapshot with parts that reads need.
#[derive(Debug)]
pub(super) struct Snapshot {
    pub sequence: u64,
    pub list: PartList,
    /// The tombstones of the snapshot, as a change.
    pub change: Change,
}

#[derive(Debug)]
struct CachedPart {
    blocks: Arc<[ListedBlock]>,
    used_ns: i64,
}

impl OlderDays {
    /// Forgets everything, because the state of the catalogue is replaced.
    pub fn clear(&self) {
        let mut cache = self.cache.lock();
        *cache = DayCache { epoch: cache.epoch + 1, ..DayCache::default() };
    }

    /// The snapshot of the view.
    pub fn snapshot(&self) -> Option<Arc<Snapshot>> {
        Some(self.cache.lock().snapshot.as_ref()?.0.clone())
    }

    /// Whether the whole log must be read, because a query has found an object lost or damaged.
    pub fn has_met_damage(&self) -> bool {
        self.cache.lock().has_met_damage
    }

    /// Keeps an entry that the state of the catalogue is about to get.
    pub fn note_entry(&self, sequence: u64, change: &Change) {
        if change.line_count() < ENTRY_LINES_MAX && !change.reset {
            self.cache.lock().insert_entry(sequence, Arc::new(change.clone()));
        }
    }
}

impl Snapshot {
    fn parts_of<'s>(&'s self, wanted: QueryScope<'s>) -> impl Iterator<Item = &'s PartMeta> {
        self.list.parts.iter().filter(move |part| wanted.is_some_and(|is_wanted| is_wanted(part)))
    }
}

impl DayCache {
    fn insert_entry(&mut self, sequence: u64, change: Arc<Change>) {
        let lines = |change: &Change| change.line_count() + 1;
        self.entry_lines += lines(&change);
        self.entry_lines -= self.entries.insert(sequence, change).map_or(0, |known| lines(&known));
        while self.entry_lines > ENTRY_LINES_MAX
            && let Some((_, oldest)) = self.entries.pop_first()
        {
            self.entry_lines -= lines(&oldest);
        }
    }

    fn note_use(&mut self, snapshot: &Snapshot, wanted: QueryScope<'_>, now_ns: i64) {
        for part in snapshot.parts_of(wanted) {
            if let Some(cached) = self.parts.get_mut(&part.xxh3) {
                cached.used_ns = now_ns;
            }
        }
    }

    /// Drops the least recently used parts until at most `blocks_max` blocks are left. A part is dropped only
    /// if `may_go` returns true for its hash and its time of last use. Returns whether any part was dropped.
    fn evict(&mut self, blocks_max: usize, may_go: impl Fn(&str, i64) -> bool) -> bool {
        let mut blocks = self.parts.values().map(|part| part.blocks.len()).sum::<usize>();
        let before = self.parts.len();
        let mut by_use: Vec<_> = self.parts.iter().map(|(hash, part)| (part.used_ns, hash.clone())).collect();
        by_use.sort_unstable();
        for (used_ns, hash) in by_use {
            if blocks > blocks_max && may_go(&hash, used_ns) {
                blocks -= self.parts.remove(&hash).map_or(0, |part| part.blocks.len());
            }
        }
        self.parts.len() < before
    }
}

fn block_count<'p>(parts: impl Iterator<Item = &'p PartMeta>) -> usize {
    parts.map(|part| part.blocks as usize).sum()
}

impl Catalogue {
    /// A state for reads with all blocks of `tenant` that may have rows in `range`. It is at least as new as [`Catalogue::state`].
    ///
    /// # Errors
    /// Errors of [`Catalogue::complete_state`].
    pub async fn state_of(&self, tenant: &Tenant, range: TimeRange) -> Result<Arc<State>> {
        match self.state() {
            state if state.covers(tenant, range) => Ok(state),
            _ => self.state_with_parts(&|part| part.overlaps(tenant, range)).await,
        }
    }

    /// The blocks of `tenant` that may have rows in `range`, in the order of the catalogue.
    ///
    /// # Errors
    /// Errors of [`Catalogue::state_of`].
    pub(crate) async fn blocks(&self, tenant: &Tenant, range: TimeRange) -> Result<Vec<Arc<BlockMeta>>> {
        Ok(self.state_of(tenant, range).await?.blocks(tenant, range))
    }

    /// A state for reads that lacks at most the blocks of parts that are not wanted.
    ///
    /// # Errors
    /// Errors of [`Catalogue::state_of`].
    pub(crate) async fn state_with_parts(
        &self,
        is_wanted: &(dyn Fn(&PartMeta) -> bool + Sync),
    ) -> Result<Arc<State>> {
        if let Some(view) = self.cached_view(Some(is_wanted)) {
            return Ok(view);
        }
        let read = async {
            let turn = self.older.building.lock().await;
            if let Some(view) = self.cached_view(Some(is_wanted)) {
                return Ok(view);
            }
            let view = self.build_view(Some(is_wanted), false).await?;
            drop(turn);
            match view {
                Some(view) => Ok(view),
                None => self.read_all_blocks().await,
            }
        };
        self.unless_away(Box::pin(read)).await
    }

    /// Like [`Catalogue::state_of`], if that takes no request.
    pub fn cached_state_of(&self, tenant: &Tenant, range: TimeRange) -> Option<Arc<State>> {
        Some(self.state())
            .filter(|state| state.covers(tenant, range))
            .or_else(|| self.cached_view(Some(&|part| part.overlaps(tenant, range))))
    }

    /// Returns the states that together have the blocks in this process's memory: the catalogue's state and
    /// the view. A process that maintains the signal alone, or cannot read older blocks by day, reads all
    /// blocks and gets a single state.
    ///
    /// # Errors
    /// Errors of [`Catalogue::complete_state`].
    pub fn states_in_memory(&self) -> BoxFuture<'_, Result<Vec<Arc<State>>>> {
        Box::pin(async move {
            let mut view = None;
            if !self.policy.maintains_alone() {
                let _turn = self.older.building.lock().await;
                view = match self.cached_view(None) {
                    None => self.build_view(None, false).await?,
                    cached => cached,
                };
            }
            match view {
                Some(view) => Ok(vec![self.state(), view]),
                None => Ok(vec![self.read_all_blocks().await?]),
            }
        })
    }

    /// Tenants that have blocks. Without all blocks in memory, also some whose last blocks are gone.
    pub fn tenants(&self) -> Vec<Tenant> {
        let mut tenants: BTreeSet<Tenant> = self.state().tenants().cloned().collect();
        tenants.extend(self.older.cache.lock().tenants.iter().cloned());
        tenants.into_iter().collect()
    }

    /// Number of blocks. If not all blocks are in memory, the number is some minutes old, or 0 shortly after
    /// the start.
    pub fn block_count(&self) -> usize {
        match self.state() {
            state if state.has_all_names() => state.block_count(),
            _ => self.older.cache.lock().block_count,
        }
    }

    /// Whether the state lacks older blocks, and a snapshot with parts has them.
    pub(super) fn reads_by_day(&self) -> bool {
        !self.state().is_complete() && self.older.cache.lock().snapshot.is_some()
    }

    fn cache_blocks(&self) -> usize {
        usize::try_from(self.policy.cache_bytes / BLOCK_BYTES).unwrap_or(usize::MAX)
    }

    /// Brings the cached view up to date with the state, and returns it. `None` if the view lacks `wanted`
    /// parts, or if an entry that it needs is not in memory.
    fn cached_view(&self, wanted: QueryScope<'_>) -> Option<Arc<State>> {
        let sequence = self.state().sequence;
        let mut cache = self.older.cache.lock();
        let (known, (snapshot, _)) = cache.view.clone().zip(cache.snapshot.clone())?;
        if wanted.is_some_and(|is_wanted| known.unread.iter().any(is_wanted)) {
            return None;
        }
        cache.note_use(&snapshot, wanted, self.clock.now_ns());
        let entries =
            (known.sequence + 1..=sequence).map(|next| Some((next, cache.entries.get(&next)?.clone())));
        let entries: Vec<_> = entries.collect::<Option<_>>()?;
        drop(cache);
        if entries.is_empty() {
            return Some(known);
        }
        let mut view = (*known).clone();
        entries.iter().for_each(|(next, change)| view.apply(*next, change));
        let view = Arc::new(view);
        if let Some(kept) = self.older.cache.lock().view.as_mut().filter(|kept| Arc::ptr_eq(kept, &known)) {
            *kept = view.clone();
        }
        Some(view)
    }

    /// Builds a view from the cached parts and the parts with the `wanted` blocks. `None` if the whole log
    /// must be read instead. `is_forced` builds a view even if the state is complete, and always looks for
    /// the newest snapshot. The caller holds `building`.
    fn build_view<'a>(
        &'a self,
        wanted: QueryScope<'a>,
        is_forced: bool,
    ) -> BoxFuture<'a, Result<Option<Arc<State>>>> {
        Box::pin(async move {
            if !self.is_read() || self.state().is_complete() && !is_forced {
                return Ok(None);
            }
            // The second attempt is for a snapshot that a newer one has replaced.
            for looks_again in [is_forced, true] {
                match self.try_build_view(wanted, looks_again).await {
                    Err(error) if matches!(error.kind(), ErrorKind::Missing | ErrorKind::Corrupt) => {
                        tracing::debug!(%error, "cannot read the catalogue by day");
                    }
                    built => return built,
                }
            }
            self.note_damage();
            Ok(None)
        })
    }

    /// Makes the background work read the whole log, and repair it if necessary.
    pub(super) fn note_damage(&self) {
        let _tip = self.tip.lock();
        let mut cache = self.older.cache.lock();
        cache.has_met_damage = !self.state().is_complete();
    }

    /// The newest snapshot up to `sequence`, if it has parts and the log leads from it to the state.
    pub(super) async fn snapshot_before(&self, sequence: u64) -> Result<Option<Arc<Snapshot>>> {
        self.find_snapshot(sequence, self.anchor(), self.older.snapshot()).await
    }

    /// Makes one attempt to build and cache a view. Reuses a recently found snapshot unless `looks_again` is
    /// set.
    async fn try_build_view(&self, wanted: QueryScope<'_>, looks_again: bool) -> Result<Option<Arc<State>>> {
        let (sequence, anchor, epoch, known) = {
            let tip = self.tip.lock();
            let cache = self.older.cache.lock();
            (self.state().sequence, tip.anchor, cache.epoch, cache.snapshot.clone())
        };
        let (snapshot, found_ns) = match known {
            Some(known) if !looks_again && self.is_recent(Some(known.1), SNAPSHOT_AGE_NS) => known,
            known => match self.find_snapshot(sequence, anchor, known.map(|known| known.0)).await? {
                Some(found) => (found, self.clock.now_ns()),
                None => return Ok(None),
            },
        };
        // A process that is about to read all blocks would hold most of them twice.
        let is_most = 2 * block_count(snapshot.parts_of(wanted)) > block_count(snapshot.list.parts.iter());
        if is_most && self.policy.maintains_alone() {
            return Ok(None);
        }
        let entries = self.entries_behind(snapshot.sequence, sequence).await?;
        self.cache_parts(&snapshot, wanted).await?;
        let mut cached = Vec::new();
        let mut unread = Vec::new();
        {
            let cache = self.older.cache.lock();
            for part in &snapshot.list.parts {
                match cache.parts.get(&part.xxh3) {
                    Some(part) => cached.push(part.blocks.clone()),
                    None => unread.push(part.clone()),
                }
            }
        }
        let lines = cached.iter().map(|blocks| blocks.len()).sum::<usize>() + snapshot.change.line_count();
        let shared = snapshot.clone();
        let changes = entries.clone();
        let job = move || {
            let mut view = State::for_reads(unread);
            cached.iter().for_each(|blocks| view.place(blocks));
            view.apply(shared.sequence, &shared.change);
            changes.iter().for_each(|(next, change)| view.apply(*next, change));
            Ok(Arc::new(view))
        };
        let view = run_snapshot_job(lines + entries.len(), job).await?;
        let mut cache = self.older.cache.lock();
        if cache.epoch != epoch {
            cache.parts.clear();
            return Ok(None);
        }
        let (added, removed) = entries.iter().fold((0, 0), |(added, removed), (_, change)| {
            (added + change.added.len(), removed + change.removed.len())
        });
        cache.block_count = (block_count(snapshot.list.parts.iter()) + added).saturating_sub(removed);
        entries.into_iter().for_each(|(next, change)| cache.insert_entry(next, change));
        cache.tenants = snapshot.list.tenants.iter().chain(view.tenants()).cloned().collect();
        (cache.snapshot, cache.view) = (Some((snapshot, found_ns)), Some(view.clone()));
        Ok(Some(view))
    }

    /// The newest snapshot up to `sequence`, if it has parts and the log leads from it to `anchor`.
    async fn find_snapshot(
        &self,
        sequence: u64,
        anchor: Option<Anchor>,
        known: Option<Arc<Snapshot>>,
    ) -> Result<Option<Arc<Snapshot>>> {
        // If the bucket has no parts, the snapshot has all blocks itself. It is large, and would be read here and again with
        // the whole log.
        if known.is_none() && self.list_parts().await?.is_empty() {
            return Ok(None);
        }
        let listing = self.list_log().await?;
        let is_near = |at: &u64| sequence - at < UNMAINTAINED_ENTRIES as u64;
        let newest = listing.numbers(ObjectKind::Snapshot).rfind(|at| *at <= sequence).filter(is_near);
        let Some(at) = newest.filter(|_| sequence <= listing.last()) else { return Ok(None) };
        if anchor.is_none() || !self.is_anchored(anchor).await? {
            return Ok(None);
        }
        if let Some(known) = known.filter(|known| known.sequence == at) {
            return Ok(Some(known));
        }
        if self.older.cache.lock().whole_snapshot == Some(at) {
            return Ok(None);
        }
        let object = self.read_object(&self.bucket, (at, ObjectKind::Snapshot)).await?;
        if object.list.parts.is_empty() {
            self.older.cache.lock().whole_snapshot = Some(at);
            return Ok(None);
        }
        let change = Change { removed: object.change.removed, ..Change::default() };
        Ok(Some(Arc::new(Snapshot { sequence: at, list: object.list, change })))
    }

    /// Returns the entries after `snapshot` up to `last`, with their numbers.
    pub(super) async fn entries_behind(&self, snapshot: u64, last: u64) -> Result<Vec<(u64, Arc<Change>)>> {
        let read = |next: u64| async move {
            let cached = self.older.cache.lock().entries.get(&next).cloned();
            let change = match cached {
                Some(change) => change,
                None => Arc::new(self.read_entry(next).await?.change),
            };
            if change.reset {
                Err(Error::corrupt(format!("the repair {next} has replaced the snapshot {snapshot}")))
            } else {
                Ok((next, change))
            }
        };
        futures_util::stream::iter(snapshot + 1..=last)
            .map(read)
            .buffered(FETCHES_IN_FLIGHT)
            .try_collect()
            .await
    }

    /// Reads the parts with the `wanted` blocks into the cache, evicting the least recently used parts.
    async fn cache_parts(&self, snapshot: &Snapshot, wanted: QueryScope<'_>) -> Result<()> {
        let now_ns = self.clock.now_ns();
        let missing: Vec<PartMeta> = {
            let mut cache = self.older.cache.lock();
            let named: BTreeSet<&str> = snapshot.list.parts.iter().map(|part| part.xxh3.as_str()).collect();
            let needed: BTreeSet<&str> = snapshot.parts_of(wanted).map(|part| part.xxh3.as_str()).collect();
            cache.parts.retain(|hash, _| named.contains(hash.as_str()));
            cache.note_use(snapshot, wanted, now_ns);
            let missing: Vec<_> = snapshot
                .parts_of(wanted)
                .filter(|part| !cache.parts.contains_key(&part.xxh3))
                .cloned()
                .collect();
            if !missing.is_empty() {
                let room = self.cache_blocks().saturating_sub(block_count(missing.iter()));
                cache.evict(room, |hash, _| !needed.contains(hash));
            }
            missing
        };
        // Each part is kept at once, so that a query that is cancelled has not read it in vain.
        let mut parts = self.read_parts(missing);
        while let Some((part, blocks)) = parts.next().await {
            let cached = CachedPart { blocks: blocks?.into(), used_ns: now_ns };
            self.older.cache.lock().parts.insert(part.xxh3, cached);
        }
        Ok(())
    }

    /// Renews the view, and takes the older blocks out of a large state if a view can substitute for them.
    pub(super) async fn limit_memory(&self) -> Result<()> {
        let turn = self.older.building.lock().await;
        let may_shrink = || !self.needs_all_blocks.load(Ordering::SeqCst) && !self.policy.maintains_alone();
        let is_large = self.state().block_count() >= self.policy.large_blocks
            && may_shrink()
            && self.has_needless_days();
        let view = self.cached_view(None);
        let is_outdated = {
            let mut cache = self.older.cache.lock();
            let is_old = cache.snapshot.as_ref().is_some_and(|(snapshot, found_ns)| {
                let has_moved = view.as_ref().is_none_or(|view| view.sequence > snapshot.sequence);
                has_moved && !self.is_recent(Some(*found_ns), SNAPSHOT_AGE_NS)
            });
            cache.evict(self.cache_blocks(), |_, used_ns| !self.is_recent(Some(used_ns), IDLE_NS)) || is_old
        };
        drop(view);
        if !is_large && !is_outdated {
            return Ok(());
        }
        if self.build_view(None, is_large).await?.is_none() {
            // The view is dropped, because it would otherwise grow with each entry. The next query of older blocks reads the
            // whole log.
            self.older.cache.lock().view = None;
            return Ok(());
        }
        drop(turn);
        // No state is loaded while this lock is held, so a caller of `complete_state` either is noticed here or loads all blocks after it.
        let _completing = self.completing.lock().await;
        let _log = self.log.lock().await;
        let state = self.state();
        if !is_large || !may_shrink() {
            return Ok(());
        }
        if self.is_compactor() {
            return self.unload_other_days().await;
        }
        let shared = state.clone();
        let count = self.policy.large_blocks / 2;
        let newest = run_snapshot_job(state.block_count(), move || Ok(shared.newest(count))).await?;
        {
            let _tip = self.tip.lock();
            let mut cache = self.older.cache.lock();
            // A query may have applied an entry meanwhile, and a refresh may have loaded another log before that.
            if Arc::ptr_eq(&state, &self.state()) && cache.snapshot.is_some() {
                cache.tenants.extend(state.tenants().cloned());
                self.state.store(Arc::new(newest));
            }
        }
        // Freeing millions of blocks takes seconds.
        let lines = state.block_count();
        let free = move || {
            drop(state);
            Ok(())
        };
        run_snapshot_job(lines, free).await
    }
}

#[cfg(test)]
mod tests;
