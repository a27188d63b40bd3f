//! Merges the log with everything else that is known: the state of this process, stray objects of the log,
//! and the blocks in the bucket. Each of these sources is a *side*.
//!
//! As a rule, a block belongs to the union unless a side has a tombstone for it; `missing_blocks` has the
//! exceptions. Checkpoints and taken records are accepted from any side.
//!
//! `unite` reads the stray objects (`read_remains`), works out which blocks and tombstones the log lacks
//! (`missing_blocks`), and applies them. Finally, it adds placeholders for blocks that were lost together
//! with a part.

use super::blocks::folder_of;
use super::entry::{Change, Tombstone};
use super::load::{LoadedLog, unless_missing};
use super::parts::PartSet;
use super::{Catalogue, DELETED_MAX, State};
use crate::block::{self, BlockMeta, FOOTER_BYTES};
use base::unit::MINUTE_NS;
use base::{Error, ErrorKind, Result};
use bucket::Object;
use futures_util::{StreamExt as _, TryStreamExt as _};
use hashbrown::{HashMap, HashSet};
use model::{BoxFuture, Tenant, TimeRange};
use std::cmp::Reverse;
use std::sync::Arc;

/// Number of parallel requests about blocks.
const FETCHES_IN_FLIGHT: usize = 32;
/// Each folder in the bucket is listed separately, up to this many. With more folders, the whole bucket is
/// listed at once.
const LISTED_FOLDERS_MAX: usize = 32;
/// An object that is newer than its tombstone by more than this was deleted and put again. The margin is for the clock of the bucket.
const PUT_AGAIN_NS: i64 = MINUTE_NS;

/// The facts that this process knows in addition to the log that it has loaded.
pub(super) struct Knowledge {
    pub own: Arc<State>,
    /// Blocks whose objects were deleted lately, oldest first.
    pub deleted: Vec<String>,
    pub freshness: Freshness,
    /// Whether entries are lost, so that a block that no side lists may be a committed one.
    pub lacks_entries: bool,
}

/// Decides what to do with a block in this process's state that has no object. Either it is lost, and stays
/// listed so that queries report the loss, or another process has compacted and deleted it meanwhile.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Freshness {
    /// This process would know of the deletion, so the block is lost.
    Current,
    /// This process was down or paused. The block is lost unless the bucket has blocks that were written meanwhile.
    Unknown,
    /// The block may be deleted.
    Outdated,
}

/// Sides of a union.
struct Sides<'a> {
    /// State of the log; empty if that is damaged.
    log: &'a State,
    own: &'a State,
    /// Combined effect of the objects that are no part of an intact log.
    remains: &'a State,
    /// If only parts of the log are damaged, the blocks that the rest of the log lists.
    beside_lost_parts: &'a State,
    /// Blocks that any side has deleted.
    deleted: HashSet<&'a str>,
}

impl Sides<'_> {
    fn has_tombstone(&self, name: &str) -> bool {
        [self.log, self.own, self.remains].iter().any(|state| state.has_tombstone(name))
    }

    /// Whether the log, the remains or the `found` objects have a block that this process's state lacks,
    /// although it covers that time.
    fn has_newer_blocks(&self, found: &[BlockMeta]) -> bool {
        let listed = [self.log, self.remains].into_iter().flat_map(State::known_blocks);
        listed.map(|meta| &**meta).chain(found).any(|meta| {
            self.own.covers(&meta.tenant, TimeRange::new(meta.max_ns, i64::MAX))
                && !self.own.has(&meta.tenant, &meta.name)
                && !self.own.has_tombstone(&meta.name)
        })
    }

    /// Returns the blocks that this process or the remains know, and that the log neither lists nor has
    /// removed.
    fn unlisted(&self) -> Vec<&Arc<BlockMeta>> {
        let others = self
            .remains
            .known_blocks()
            .filter(|meta| self.own.loaded_block(&meta.tenant, &meta.name).is_none());
        let is_unlisted = |meta: &&Arc<BlockMeta>| {
            !self.log.has(&meta.tenant, &meta.name) && !self.log.has_tombstone(&meta.name)
        };
        self.own.known_blocks().chain(others).filter(is_unlisted).collect()
    }

    /// Returns the tombstones that the log lacks. A block that the log still lists, but whose object was
    /// already deleted, gets a tombstone with the time 0.
    fn unknown_tombstones(&self) -> Vec<Tombstone> {
        let deleted = self.deleted.iter().filter_map(|name| {
            let tenant = Tenant::new(name.split('/').next()?).ok()?;
            self.log.has(&tenant, name).then(|| Tombstone { tenant, name: (*name).to_owned(), at_ns: 0 })
        });
        let all = self.own.tombstones().chain(self.remains.tombstones()).cloned().chain(deleted);
        all.filter(|tombstone| !self.log.has_tombstone(&tombstone.name)).collect()
    }
}

/// A united state, with the names of the blocks that were deleted last.
type Union = (State, Vec<String>);

impl Catalogue {
    /// The union. `None` if it equals the state of an intact log.
    pub(super) fn unite<'a>(
        &'a self,
        loaded: &'a LoadedLog,
        knowledge: Knowledge,
    ) -> BoxFuture<'a, Result<Option<Union>>> {
        Box::pin(async move {
            let mut deleted = [knowledge.deleted.as_slice(), &loaded.deleted].concat();
            let remains = self.read_remains(loaded, &mut deleted).await?;
            let mut log = if loaded.is_damaged { State::default() } else { loaded.state.clone() };
            let beside_lost_parts = self.read_beside_lost_parts(loaded, knowledge.own.sequence).await?;
            let names = deleted.iter().map(String::as_str).collect();
            let sides = Sides {
                log: &log,
                own: &knowledge.own,
                remains: &remains,
                beside_lost_parts: &beside_lost_parts.state,
                deleted: names,
            };
            let mut change = self.missing_blocks(&sides, &knowledge).await?;
            for side in [sides.own, sides.remains] {
                let Change { checkpoints, taken, .. } = side.without_blocks(self.clock.confirmed_ns());
                change.checkpoints.extend(checkpoints.into_iter().filter(|one| !log.has_reached(one)));
                change.taken.extend(taken.into_iter().filter(|one| !log.has_taken(one)));
            }
            drop(sides);
            if change == Change::default() && !loaded.is_damaged {
                return Ok(None);
            }
            // Additions and removals are applied separately, because a single change would put all new blocks at the position
            // of a removed block.
            let removed = std::mem::take(&mut change.removed);
            log.apply(0, &change);
            log.apply(0, &Change { removed, ..Change::default() });
            let added = beside_lost_parts.placeholders(&log, self.signal, self.clock.now_ns());
            log.apply(0, &Change { added, ..Change::default() });
            Ok(Some((log, deleted.split_off(deleted.len().saturating_sub(DELETED_MAX)))))
        })
    }

    /// Builds a state from the stray log objects, and from the rest of the log too if it is damaged. Adds the
    /// blocks that these objects delete to `deleted`.
    async fn read_remains(&self, loaded: &LoadedLog, deleted: &mut Vec<String>) -> Result<State> {
        let mut ids = loaded.listing.strays.clone();
        if loaded.is_damaged {
            ids.extend(&loaded.listing.run);
        }
        let mut remains = State::default();
        let mut seen = PartSet::new();
        for id in ids {
            match self.read_object(&self.bucket, id).await {
                Ok(object) => {
                    self.add_readable_parts(&mut remains, object.list.parts, &mut seen).await?;
                    let change = Change { reset: false, ..object.change };
                    remains.apply(id.0, &change);
                    deleted.extend(change.deleted);
                }
                Err(error) if matches!(error.kind(), ErrorKind::Missing | ErrorKind::Corrupt) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(remains)
    }

    /// Returns the blocks and tombstones that the log lacks, after checking them against the bucket.
    ///
    /// A block is added if its object exists. A block without an object is added only if it is known to be
    /// lost rather than compacted away (see `Freshness`), so that queries report the loss. A tombstone is
    /// left out if its object was put again later, or if its object exists and the day has a lost block.
    async fn missing_blocks(&self, sides: &Sides<'_>, knowledge: &Knowledge) -> Result<Change> {
        // The blocks are listed after the entries are read, so no checkpoint covers a block that the listing has missed.
        let objects = if knowledge.lacks_entries { self.listed_blocks().await? } else { Vec::new() };
        let mut added = sides.unlisted();
        let mut removed = sides.unknown_tombstones();
        let listed: HashSet<&str> = objects.iter().map(|object| object.name.as_str()).collect();
        let unsure = added.iter().map(|meta| &meta.name).filter(|name| !listed.contains(name.as_str()));
        // A listing is no proof of a loss, and a block that is left out by mistake would be deleted as an orphan.
        let unsure = unsure.chain(removed.iter().map(|one| &one.name));
        let times_ns = self.object_times(unsure.cloned().collect()).await?;
        let exists = |name: &str| listed.contains(name) || times_ns.contains_key(name);
        let is_lost =
            |name: &str| !exists(name) && !sides.has_tombstone(name) && !sides.deleted.contains(name);
        let lost: Vec<&str> =
            added.iter().map(|meta| meta.name.as_str()).filter(|name| is_lost(name)).collect();
        // The inputs of a compaction stay if its output may be lost.
        let days_with_losses: HashSet<&str> = lost.into_iter().map(folder_of).collect();
        removed.retain(|Tombstone { tenant, name, at_ns }| match times_ns.get(name) {
            None => sides.log.has(tenant, name),
            Some(written_ns) => {
                written_ns.saturating_sub(*at_ns) <= PUT_AGAIN_NS
                    && !days_with_losses.contains(folder_of(name))
            }
        });
        let mut known: HashSet<&str> = removed.iter().map(|tombstone| tombstone.name.as_str()).collect();
        added.retain(|meta| (exists(&meta.name) || is_lost(&meta.name)) && known.insert(&meta.name));
        let found = self.read_unknown_blocks(&objects, sides.log, known).await?;
        // Whether to trust that a block in this process's state that has no object is lost, and was not
        // compacted away.
        let vouches_for_own = match knowledge.freshness {
            Freshness::Current => true,
            Freshness::Unknown => !days_with_losses.is_empty() && !sides.has_newer_blocks(&found),
            Freshness::Outdated => false,
        };
        let (added, left_out): (Vec<_>, Vec<_>) = added.into_iter().partition(|meta| {
            exists(&meta.name)
                || vouches_for_own && sides.own.has(&meta.tenant, &meta.name)
                || sides.beside_lost_parts.has(&meta.tenant, &meta.name)
        });
        if let Some(meta) = left_out.first().filter(|_| knowledge.lacks_entries) {
            let block = &meta.name;
            let blocks = left_out.len();
            tracing::warn!(block, blocks, "the catalogue leaves out blocks that were compacted or are lost");
        }
        // A complete state of this process has its blocks in the right order. The other blocks follow, sorted
        // by arrival.
        let is_own = |meta: &BlockMeta| sides.own.is_complete() && sides.own.has(&meta.tenant, &meta.name);
        let (mut added, mut others): (Vec<_>, Vec<_>) =
            added.into_iter().map(|meta| (**meta).clone()).partition(is_own);
        others.extend(found);
        // If blocks have the same start, the largest comes first. A compacted block has the rows of its
        // inputs in their right order.
        let order = |meta: &BlockMeta| (meta.received_min_ns, Reverse(meta.rows));
        others.sort_unstable_by(|a, b| (order(a), &a.name).cmp(&(order(b), &b.name)));
        added.append(&mut others);
        Ok(Change { added, removed, ..Change::default() })
    }

    /// Reads the descriptions of the `objects` that are neither `known` nor in `log`.
    async fn read_unknown_blocks<'a>(
        &self,
        objects: &[Object],
        log: &'a State,
        mut known: HashSet<&'a str>,
    ) -> Result<Vec<BlockMeta>> {
        if !objects.is_empty() {
            known.extend(log.known_blocks().map(|meta| meta.name.as_str()));
        }
        let is_unknown =
            |object: &&Object| !known.contains(object.name.as_str()) && !log.has_tombstone(&object.name);
        let unknown: Vec<Object> = objects.iter().filter(is_unknown).cloned().collect();
        drop(known);
        let found = futures_util::stream::iter(unknown).map(|object| self.read_meta(object));
        let found: Vec<Option<BlockMeta>> = found.buffered(FETCHES_IN_FLIGHT).try_collect().await?;
        Ok(found.into_iter().flatten().collect())
    }

    /// Times at which the objects `names` were written, as far as they exist.
    async fn object_times(&self, names: Vec<String>) -> Result<HashMap<String, i64>> {
        let times = futures_util::stream::iter(names).map(|name| async move {
            let written_ns = unless_missing(self.bucket.modified_ns(&name).await)?;
            Ok::<_, Error>(written_ns.map(|written_ns| (name, written_ns)))
        });
        let times: Vec<_> = times.buffer_unordered(FETCHES_IN_FLIGHT).try_collect().await?;
        Ok(times.into_iter().flatten().collect())
    }

    /// Lists the objects of all blocks of this signal. If there are few tenants, their folders are listed one
    /// by one, which avoids listing the blocks of other signals.
    pub(crate) async fn listed_blocks(&self) -> Result<Vec<Object>> {
        let word = self.signal.name();
        let mut prefixes: Vec<_> =
            self.bucket.folders().await?.iter().map(|name| format!("{name}/{word}")).collect();
        if prefixes.len() > LISTED_FOLDERS_MAX {
            prefixes = vec![String::new()];
        }
        let list = |prefix: String| async move { self.bucket.list(&prefix).await };
        let listed = futures_util::stream::iter(prefixes).map(list).buffered(FETCHES_IN_FLIGHT);
        let mut objects: Vec<Object> = listed.try_concat().await?;
        objects
            .retain(|object| object.name.split('/').nth(1) == Some(word) && object.name.ends_with(".block"));
        Ok(objects)
    }

    /// Catalogue data of a block, or `None` if it is damaged.
    async fn read_meta(&self, object: Object) -> Result<Option<BlockMeta>> {
        let name = object.name.as_str();
        let size = object.bytes;
        let tail = |bytes: u64| async move {
            let start =
                size.checked_sub(bytes).ok_or_else(|| Error::corrupt(format!("{name} is truncated")))?;
            let mut fetched =
                self.bucket.get_ranges(name, size, std::slice::from_ref(&(start..size))).await?;
            fetched.pop().ok_or_else(|| Error::bug("the bucket returned no bytes for a range"))
        };
        let described = async {
            let footer = tail(FOOTER_BYTES as u64).await?;
            let tail = tail(block::tail_len(&footer)?).await?;
            let meta = block::read_meta(name, size, &tail)?;
            if meta.signal == self.signal {
                Ok(meta)
            } else {
                Err(Error::corrupt(format!("{name} belongs to another signal")))
            }
        };
        match described.await {
            Ok(meta) => Ok(Some(meta)),
            Err(error) if error.kind() == ErrorKind::Corrupt => {
                tracing::error!(%error, "a damaged block is left out of the rebuilt catalogue");
                Ok(None)
            }
            // The object was deleted after it was listed.
            Err(error) if error.kind() == ErrorKind::Missing => Ok(None),
            Err(error) => Err(error),
        }
    }
}
