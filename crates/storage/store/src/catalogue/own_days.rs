//! The catalogue of one of several compactors: it loads the days that it owns and the newest ones, and knows only the names of the
//! other blocks.
//!
//! Entries apply to unloaded blocks as to loaded ones, so the state always knows exactly which blocks are
//! listed, and in which order. Their descriptions (`BlockMeta`) are read from the parts of a snapshot when a
//! day is needed. If that finds damage, the whole log is read instead.
//!
//! `state_for_maintenance` reads all names once (`read_names`). On each call it loads the days that this
//! process has taken over (`load_held_days`). `unload_other_days` drops the descriptions of the other older
//! days.

use super::blocks::{Day, Descriptions, ListedBlock, NameHash, date_of, folder_of};
use super::entry::{Change, PartMeta};
use super::older_days::Snapshot;
use super::parts::{HeldDays, StoredDays};
use super::{Catalogue, State, run_snapshot_job};
use crate::block::BlockMeta;
use base::{Error, ErrorKind, Result};
use futures_util::StreamExt as _;
use model::{BoxFuture, Tenant};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// The newest days stay loaded until they have `PartPolicy::large_blocks / NEWEST_SHARE` blocks.
const NEWEST_SHARE: usize = 8;
/// Attempts to load days that keep changing. The next round of maintenance continues with them.
const LOAD_ATTEMPTS: usize = 3;

/// Chooses the days that stay loaded.
#[derive(Clone)]
struct KeptDays {
    held_days: HeldDays,
    /// Days with rows after this time stay loaded for queries and outlines, whoever owns them.
    newest_after_ns: i64,
}

impl KeptDays {
    fn contains(&self, tenant: &Tenant, day: &Day) -> bool {
        day.max_ns() > self.newest_after_ns || is_held(&self.held_days, tenant, day)
    }
}

fn is_held(held_days: &HeldDays, tenant: &Tenant, day: &Day) -> bool {
    held_days(tenant).is_some_and(|rank| rank.owns_day_of(day.min_ns()))
}

fn is_damage(error: &Error) -> bool {
    matches!(error.kind(), ErrorKind::Missing | ErrorKind::Corrupt)
}

/// A day with its tenant and folder.
type NamedDay = (Tenant, Arc<str>, Arc<Day>);

/// A snapshot, and the entries after it with their numbers.
type Source = (Arc<Snapshot>, Vec<(u64, Arc<Change>)>);

/// Loads days as they were after entry `sequence`.
pub(super) struct DayReader<'c> {
    catalogue: &'c Catalogue,
    sequence: u64,
    /// Loaded lazily, when the first day needs the snapshot.
    source: Option<Source>,
}

impl DayReader<'_> {
    /// Returns `days`, which all have `date`, with their blocks loaded.
    pub async fn load(&mut self, date: &str, days: Vec<Arc<Day>>) -> Result<Vec<Arc<Day>>> {
        if days.iter().all(|day| day.is_loaded()) {
            return Ok(days);
        }
        let loaded = async {
            let descriptions = self.read_descriptions(date).await?;
            let lacking = Error::corrupt(format!("the parts of the catalogue lack a block of {date}"));
            run_snapshot_job(descriptions.len(), move || {
                days.iter()
                    .map(|day| day.load(&descriptions).map(Arc::new))
                    .collect::<Option<_>>()
                    .ok_or(lacking)
            })
            .await
        };
        let loaded = loaded.await;
        if loaded.as_ref().is_err_and(is_damage) {
            self.catalogue.note_damage();
        }
        loaded
    }

    async fn read_descriptions(&mut self, date: &str) -> Result<Descriptions> {
        let catalogue = self.catalogue;
        let sequence = self.sequence;
        let (snapshot, entries) = match &mut self.source {
            Some(source) => source,
            unread => {
                let snapshot = catalogue.required_snapshot(sequence).await?;
                let entries = catalogue.entries_behind(snapshot.sequence, sequence).await?;
                unread.insert((snapshot, entries))
            }
        };
        let parts = snapshot.list.parts.iter().filter(|part| part.day == date).cloned().collect();
        let stored = catalogue.read_blocks_of(parts).await?.into_iter().map(|block| block.meta);
        // An entry that adds a listed block again replaces its description.
        let added = entries.iter().flat_map(|(_, change)| &change.added);
        let added = added.filter(|meta| date_of(folder_of(&meta.name)) == date).cloned().map(Arc::new);
        Ok(stored.chain(added).map(|meta| (NameHash::of(&meta.name), meta)).collect())
    }
}

impl Catalogue {
    /// The state with the names of all blocks, and with the days loaded that this process works on. After this has succeeded, each
    /// later state has all names.
    ///
    /// # Errors
    /// Errors of [`Catalogue::refresh`].
    pub fn state_for_maintenance(&self) -> BoxFuture<'_, Result<Arc<State>>> {
        self.needs_all_names.store(true, Ordering::SeqCst);
        Box::pin(async move {
            if !self.is_read() || self.policy.maintains_alone() {
                return self.read_all_blocks().await;
            }
            if !self.state().has_all_names() {
                // This makes the view through which other days are read, or reads a catalogue without parts.
                self.states_in_memory().await?;
            }
            let loaded = async {
                let _turn = self.completing.lock().await;
                self.read_names().await?;
                self.load_held_days().await
            };
            match loaded.await {
                Err(error) if is_damage(&error) => self.read_all_blocks().await,
                loaded => loaded.map(|()| self.state()),
            }
        })
    }

    /// All blocks of `tenant` in `folder`, in the order of the catalogue. An unloaded day is read, and not kept.
    ///
    /// # Errors
    /// Errors of [`Catalogue::refresh`]; [`ErrorKind::Corrupt`] until the background work has repaired a part.
    pub(crate) async fn blocks_in_folder(
        &self,
        tenant: &Tenant,
        folder: &str,
    ) -> Result<Vec<Arc<BlockMeta>>> {
        let state = self.state();
        let day = state.blocks_of(tenant).and_then(|blocks| blocks.day(folder)).cloned();
        let days = self.day_reader(state.sequence).load(date_of(folder), Vec::from_iter(day)).await?;
        Ok(ListedBlock::in_order(days.iter().flat_map(|day| day.blocks())).cloned().collect())
    }

    /// The parts of the newest snapshot that `state` follows; none for a small catalogue.
    ///
    /// # Errors
    /// Errors of [`Catalogue::refresh`].
    pub(crate) async fn parts_before(&self, state: &State) -> Result<Vec<PartMeta>> {
        if state.block_count() < self.policy.large_blocks {
            return Ok(Vec::new());
        }
        Ok(self
            .snapshot_before(state.sequence)
            .await?
            .map(|snapshot| snapshot.list.parts.clone())
            .unwrap_or_default())
    }

    pub(super) fn day_reader(&self, sequence: u64) -> DayReader<'_> {
        DayReader { catalogue: self, sequence, source: None }
    }

    /// Whether the state has the names of all blocks, and must keep them.
    pub(super) fn is_compactor(&self) -> bool {
        self.needs_all_names.load(Ordering::SeqCst) && self.state().has_all_names()
    }

    /// Whether a large state may have blocks that it can give up.
    pub(super) fn has_needless_days(&self) -> bool {
        !self.is_compactor() || self.state().is_complete() || !self.needless_days().is_empty()
    }

    /// Unloads the older days that this process does not work on. The caller holds `completing`.
    pub(super) async fn unload_other_days(&self) -> Result<()> {
        let days = self.needless_days();
        let lines = days.iter().map(|(.., day)| day.block_count()).sum();
        let unload = |(tenant, folder, day): NamedDay| Some((tenant, folder, Arc::new(day.unload()?)));
        self.swap_days(
            run_snapshot_job(lines, move || Ok(days.into_iter().filter_map(unload).collect())).await?,
        );
        Ok(())
    }

    /// Returns the days that have loaded blocks, but need not stay loaded.
    fn needless_days(&self) -> Vec<NamedDay> {
        let snapshot = self.older.snapshot().filter(|_| !self.needs_all_blocks.load(Ordering::SeqCst));
        let Some(kept) = snapshot.map(|snapshot| self.kept_days(&snapshot)) else { return Vec::new() };
        named_days(&self.state(), |tenant, day| day.blocks().next().is_some() && !kept.contains(tenant, day))
    }

    fn kept_days(&self, snapshot: &Snapshot) -> KeptDays {
        let mut parts: Vec<&PartMeta> = snapshot.list.parts.iter().collect();
        parts.sort_unstable_by_key(|part| Reverse(part.max_ns));
        // Skip the newest parts until they have enough blocks. The end of the next part is the cut-off time.
        let mut newer_blocks = 0;
        let first_older = parts.into_iter().find(|part| {
            let is_older = newer_blocks >= self.policy.large_blocks / NEWEST_SHARE;
            newer_blocks += part.blocks as usize;
            is_older
        });
        let newest_after_ns = first_older.map_or(i64::MIN, |part| part.max_ns);
        KeptDays { held_days: self.policy.held_days.clone(), newest_after_ns }
    }

    /// Loads the days that this process has taken over. One that changes meanwhile is read again.
    async fn load_held_days(&self) -> Result<()> {
        for _ in 0..LOAD_ATTEMPTS {
            let state = self.state();
            let held_days = &self.policy.held_days;
            let mut by_date: BTreeMap<String, Vec<NamedDay>> = BTreeMap::new();
            for day in named_days(&state, |tenant, day| !day.is_loaded() && is_held(held_days, tenant, day)) {
                by_date.entry(date_of(&day.1).to_owned()).or_default().push(day);
            }
            if by_date.is_empty() {
                break;
            }
            let mut reader = self.day_reader(state.sequence);
            let mut loaded = Vec::new();
            drop(state);
            // Unload the days that this process has handed over first, or it would hold both its old and its
            // new days.
            self.unload_other_days().await?;
            for (date, named) in by_date {
                let days = reader.load(&date, named.iter().map(|(.., day)| day.clone()).collect()).await?;
                loaded.extend(
                    named.into_iter().zip(days).map(|((tenant, folder, _), day)| (tenant, folder, day)),
                );
            }
            self.swap_days(loaded);
        }
        Ok(())
    }

    /// Puts the loaded or unloaded forms of days into the state, except days that have changed since.
    fn swap_days(&self, days: Vec<NamedDay>) {
        let _tip = self.tip.lock();
        let mut state = (*self.state()).clone();
        for (tenant, folder, day) in days {
            state.swap_day(&tenant, &folder, day);
        }
        self.state.store(Arc::new(state.with_blocks_of(&state)));
    }

    /// Loads all block names into the state. Commits continue meanwhile.
    async fn read_names(&self) -> Result<()> {
        if self.state().has_all_names() {
            return Ok(());
        }
        let snapshot = self.required_snapshot(self.state().sequence).await?;
        let mut read = self.read_day_by_day(&snapshot).await?;
        let stored = StoredDays::new(&read, &snapshot.list.parts);
        let mut log = self.log.lock().await;
        // Queries apply entries without the log's lock, so keep catching up until `read` is at the same entry
        // as the state. A refresh may also have read the whole log before the lock was taken.
        while !self.state().has_all_names() {
            for (sequence, change) in self.entries_behind(read.sequence, self.state().sequence).await? {
                read.apply(sequence, &change);
            }
            let mut tip = self.tip.lock();
            let state = self.state();
            if state.sequence == read.sequence {
                (log.days, tip.entries) = (stored, (read.sequence - snapshot.sequence) as usize);
                self.state.store(Arc::new(state.with_blocks_of(&read)));
                break;
            }
        }
        Ok(())
    }

    /// The blocks of `snapshot`. Each day is unloaded before the next one is read, unless it is kept.
    async fn read_day_by_day(&self, snapshot: &Snapshot) -> Result<State> {
        let mut state = State::default();
        let kept = self.kept_days(snapshot);
        for parts in snapshot.list.parts.chunk_by(|one, next| one.day == next.day) {
            let blocks = self.read_blocks_of(parts.to_vec()).await?;
            let kept = kept.clone();
            state = run_snapshot_job(blocks.len(), move || {
                state.place(&blocks);
                let folders = blocks.iter().map(|block| (&block.meta.tenant, folder_of(&block.meta.name)));
                for (tenant, folder) in BTreeSet::from_iter(folders) {
                    let day = state.blocks_of(tenant).and_then(|blocks| blocks.day(folder));
                    if let Some(unloaded) =
                        day.filter(|day| !kept.contains(tenant, day)).and_then(|day| day.unload())
                    {
                        state.swap_day(tenant, folder, Arc::new(unloaded));
                    }
                }
                Ok(state)
            })
            .await?;
        }
        state.apply(snapshot.sequence, &snapshot.change);
        Ok(state)
    }

    async fn required_snapshot(&self, sequence: u64) -> Result<Arc<Snapshot>> {
        let snapshot = self.snapshot_before(sequence).await?;
        snapshot.ok_or_else(|| {
            Error::corrupt(format!("no snapshot with parts leads to catalogue entry {sequence}"))
        })
    }

    async fn read_blocks_of(&self, parts: Vec<PartMeta>) -> Result<Vec<ListedBlock>> {
        let mut parts = self.read_parts(parts);
        let mut all = Vec::new();
        while let Some((_, blocks)) = parts.next().await {
            all.extend(blocks?);
        }
        Ok(all)
    }
}

fn named_days(state: &State, is_wanted: impl Fn(&Tenant, &Day) -> bool) -> Vec<NamedDay> {
    let days = state.all_days().filter(|(tenant, _, day)| is_wanted(tenant, day));
    days.map(|(tenant, folder, day)| (tenant.clone(), folder.clone(), day.clone())).collect()
}
