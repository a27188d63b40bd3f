//! Blocks that are lost together with the part of the catalogue that listed them.
//!
//! The snapshot still says how many blocks their day had. If a repair finds fewer, it lists a *placeholder*
//! for each tenant that may be affected: a block with the time range of the lost parts, and without an
//! object. Queries, the status, backups, retention and `confirm-loss` treat it like any lost block.
//!
//! A placeholder's name has the number of blocks at which the day is complete again. If a day had 10 blocks
//! and the repair finds only 7, the name contains `unknown-of-10`, and the placeholder is removed once the
//! day has 10 blocks again.

use super::blocks::folder_of;
use super::entry::{Change, PartList, PartMeta, Tombstone};
use super::load::LoadedLog;
use super::parts::PartSet;
use super::{Catalogue, State};
use crate::block::BlockMeta;
use base::{ErrorKind, Result};
use hashbrown::HashSet;
use model::{Signal, Tenant};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Start of the last part of a placeholder's name. Other blocks have hexadecimal digits there.
const PLACEHOLDER: &str = "unknown-of-";

/// Readable remains of a log whose only damage is in parts. Empty for other logs.
#[derive(Default)]
pub(super) struct BesideLostParts {
    /// The blocks of the readable parts, after all entries.
    pub state: State,
    list: PartList,
    /// Parts that cannot be read.
    lost: Vec<PartMeta>,
    /// Names of the blocks that later entries have removed.
    removed: Vec<String>,
}

fn day_of(name: &str) -> &str {
    folder_of(name).rsplit('/').next().unwrap_or_default()
}

/// Number of blocks that the day of the placeholder `name` has when it is complete. `None` for other blocks.
fn expected_blocks(name: &str) -> Option<usize> {
    name.rsplit('/').next()?.strip_prefix(PLACEHOLDER)?.split('.').next()?.parse().ok()
}

/// Names of `day`'s blocks in `state` that were received up to `until_ns`, without placeholders.
fn blocks_of_day<'s>(state: &'s State, day: &str, until_ns: i64) -> Vec<&'s str> {
    let days = state.tenants().filter_map(|tenant| state.blocks_of(tenant)).flat_map(|all| all.all_days());
    let metas = days.filter(|(folder, _)| folder.rsplit('/').next() == Some(day));
    let metas = metas.flat_map(|(_, blocks)| blocks.blocks()).map(|block| &block.meta);
    let is_counted =
        |meta: &&Arc<BlockMeta>| meta.received_min_ns <= until_ns && expected_blocks(&meta.name).is_none();
    metas.filter(is_counted).map(|meta| meta.name.as_str()).collect()
}

impl BesideLostParts {
    /// Placeholders for the days on which `repaired` has too few blocks.
    pub fn placeholders(&self, repaired: &State, signal: Signal, now_ns: i64) -> Vec<BlockMeta> {
        let mut placeholders = Vec::new();
        for day in self.lost.iter().map(|part| part.day.as_str()).collect::<BTreeSet<_>>() {
            let parts = self.list.parts.iter().filter(|part| part.day == day);
            let listed: usize = parts.map(|part| part.blocks as usize).sum();
            // A block is accounted for if it was found, is in a readable part, or was removed. Blocks that
            // were added after the snapshot count too, which may hide a loss but never reports a false one.
            let mut explained: HashSet<&str> = blocks_of_day(repaired, day, i64::MAX).into_iter().collect();
            explained
                .extend(self.state.known_blocks().map(|meta| &*meta.name).filter(|name| day_of(name) == day));
            explained.extend(self.removed.iter().map(String::as_str).filter(|name| day_of(name) == day));
            if explained.len() < listed {
                let expected = blocks_of_day(repaired, day, now_ns).len() + listed - explained.len();
                let placeholder = |tenant| self.placeholder(tenant, signal, day, expected, now_ns);
                placeholders.extend(self.list.tenants.iter().filter_map(placeholder));
            }
        }
        placeholders
    }

    /// Returns the placeholder for `tenant` and `day`. `None` if no lost part of `day` can have had blocks of `tenant`.
    fn placeholder(
        &self,
        tenant: &Tenant,
        signal: Signal,
        day: &str,
        expected: usize,
        now_ns: i64,
    ) -> Option<BlockMeta> {
        let parts = || {
            self.lost.iter().filter(|part| part.day == day && part.overlaps(tenant, model::TimeRange::ALL))
        };
        let min_ns = parts().map(|part| part.min_ns).min()?;
        Some(BlockMeta {
            name: format!("{tenant}/{}/{day}/{PLACEHOLDER}{expected}.{now_ns}.block", signal.name()),
            tenant: tenant.clone(),
            signal,
            min_ns,
            max_ns: parts().map(|part| part.max_ns).max()?,
            received_min_ns: min_ns.min(now_ns),
            received_max_ns: now_ns,
            // The sizes are not 0, because a read of no bytes would succeed although the object is missing.
            rows: 1,
            streams: 1,
            raw_bytes: 1,
            size_bytes: 1,
            tail_bytes: 1,
            downsampled: None,
            is_dense: false,
            late: Vec::new(),
        })
    }
}

impl Catalogue {
    /// Reads the remains of a log with damaged parts. The result is empty if the log has any other damage, or ends before the
    /// entry `known`.
    pub(super) async fn read_beside_lost_parts(
        &self,
        loaded: &LoadedLog,
        known: u64,
    ) -> Result<BesideLostParts> {
        let mut beside = BesideLostParts::default();
        let mut changes = Vec::new();
        if !loaded.is_damaged || loaded.listing.last() < known || self.list_parts().await?.is_empty() {
            return Ok(beside);
        }
        // Walk back from the newest object to the last one with `reset`, which names the parts. Then apply
        // the collected changes, oldest first, to the blocks of the readable parts.
        for id in loaded.listing.run.iter().rev() {
            let object = match self.read_object(&self.bucket, *id).await {
                Err(error) if matches!(error.kind(), ErrorKind::Missing | ErrorKind::Corrupt) => break,
                object => object?,
            };
            if !object.change.reset {
                beside.removed.extend(object.change.removed.iter().map(|tombstone| tombstone.name.clone()));
                changes.push(object.change);
                continue;
            }
            changes.push(Change { reset: false, ..object.change });
            let parts = object.list.parts.clone();
            beside.lost = self.add_readable_parts(&mut beside.state, parts, &mut PartSet::new()).await?;
            beside.list = object.list;
            changes.iter().rev().for_each(|change| beside.state.apply(0, change));
            break;
        }
        Ok(beside)
    }

    /// Removes the placeholders among `lost` whose day has all its blocks listed again, as after a restore.
    /// That needs all blocks, so only compactors do it.
    ///
    /// # Errors
    /// Errors of [`Catalogue::commit`].
    pub(crate) async fn remove_needless_placeholders(&self, lost: &[Arc<BlockMeta>]) -> Result<()> {
        if !self.state().has_all_names() || lost.iter().all(|meta| expected_blocks(&meta.name).is_none()) {
            return Ok(());
        }
        let state = match self.state() {
            state if state.is_complete() => state,
            _ => self.complete_state().await?,
        };
        let is_needless = |meta: &&Arc<BlockMeta>| {
            expected_blocks(&meta.name).is_some_and(|expected| {
                state.has(&meta.tenant, &meta.name)
                    && blocks_of_day(&state, day_of(&meta.name), meta.received_max_ns).len() >= expected
            })
        };
        let needless: Vec<_> = lost.iter().filter(is_needless).cloned().collect();
        if needless.is_empty() {
            return Ok(());
        }
        self.commit(&Change::giving_up(&needless, self.clock.confirmed_ns())).await
    }
}

impl Change {
    /// Removes blocks that have no objects. No tombstone stays, because it would keep `restore` from bringing a block back.
    pub(crate) fn giving_up(lost: &[Arc<BlockMeta>], at_ns: i64) -> Self {
        let tombstone =
            |meta: &Arc<BlockMeta>| Tombstone { tenant: meta.tenant.clone(), name: meta.name.clone(), at_ns };
        let deleted = lost.iter().map(|meta| meta.name.clone()).collect();
        Self { removed: lost.iter().map(tombstone).collect(), deleted, ..Self::default() }
    }
}
