//! Key indexes: find the few blocks that have an id, a word or a label, without opening the others (`docs/internals/design/growth.md`).
//!
//! ```text
//! keys/logs/TENANT/manifests/MIN_MAX_HASH.manifest   the blocks and the parts of an index
//! keys/logs/TENANT/manifests/TIME_HASH.coverage      the parts of a large catalogue whose blocks are all in indexes
//! keys/logs/TENANT/parts/HASH.keys                   the entries of a range of keys
//! keys/logs/TENANT/labels/MIN_MAX_HASH.labels        the names and values of the labels in an index
//! ```
//!
//! Each process stores the keys of the blocks that it writes ([`emit`]). The owner of a tenant merges these indexes, and the owner of
//! a day reads its blocks that are in none ([`maintain`]).
//!
//! Indexes are derived from blocks and can be rebuilt. The catalogue does not list them. A query skips a
//! block only if an index lists the block's name and lacks a key that each matching row has. In every other
//! case, including any error, the block is read.

mod build;
mod coverage;
mod emit;
mod find;
mod labels;
mod maintain;
mod merge;
mod plan;

pub use emit::run_key_loops;
pub use find::{RowConditions, find_blocks};
pub use labels::find_label_texts;

use crate::engine::Engine;
use crate::loaded_indexes::{IndexSet, KeyIndex, ListedIndex, manifest_folder, part_name, prefix};
use base::unit::{HOUR_NS, MINUTE_NS, SECOND_NS};
use base::{Error, ErrorKind, Result};
use bucket::OtherServers;
use futures_util::{StreamExt as _, TryStreamExt as _};
use index::keys::Manifest;
use model::{BoxFuture, Tenant, TimeRange};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

/// Minimum number of blocks that are worth an index, and a lookup.
const BLOCKS_MIN: usize = 8;

/// Time after which a query lists the indexes of its tenant again.
const REFRESH_NS: i64 = 5 * MINUTE_NS;
/// Replaces `REFRESH_NS` while many full blocks are in no index.
const BEHIND_REFRESH_NS: i64 = 30 * SECOND_NS;

/// Manifests that are read, and objects that are deleted, at the same time.
const PARALLEL_REQUESTS: usize = 16;

/// Time after which indexes are listed and maintained even if no relevant change is known.
const QUIET_NS: i64 = HOUR_NS;

/// Time after which a query continues without indexes. Its blocks may be cached even though the bucket does
/// not answer.
const TIMEOUT: Duration = Duration::from_secs(5);

/// An index, or the reason why its manifest cannot be used.
type ManifestOutcome = Result<Arc<KeyIndex>, ErrorKind>;

impl Engine {
    /// Indexes of `tenant` with rows in `range`, for a query. Only their manifests are read. `None` if there is no such index.
    async fn current_key_indexes(
        self: &Arc<Self>,
        tenant: &Tenant,
        range: TimeRange,
    ) -> Option<Vec<Arc<KeyIndex>>> {
        let mut indexes: Vec<Arc<KeyIndex>> = Vec::new();
        // A manifest that is gone was merged into one that only a new listing shows.
        for _ in 0..2 {
            let set = self.recent_listing(tenant).await?;
            let wanted: Vec<_> = set.iter().filter(|index| index.may_overlap(range)).cloned().collect();
            let is_read = wanted.iter().all(|index| index.content.initialized());
            let engine = self.clone();
            let load = async move { engine.load_manifests(&wanted).await };
            // The read runs in its own task, so it continues for the next query if this query stops waiting.
            let loaded = if is_read {
                load.await
            } else {
                let engine = self.clone();
                let load = async move { engine.bucket.unless_away(Box::pin(load)).await };
                base::task::spawn_job("key_index_manifests", load).await.ok()?
            };
            let loaded = loaded.inspect_err(|error| self.warn_unless_outage(tenant, error)).ok()?;
            let is_outdated = loaded.iter().any(|index| matches!(index, Err(ErrorKind::Missing)));
            indexes = loaded.into_iter().flatten().collect();
            if !is_outdated {
                break;
            }
            self.key_indexes.of(tenant).expire(|listed| Arc::ptr_eq(listed, &set));
        }
        indexes.retain(|index| range.overlaps(index.times_ns.0, index.times_ns.1));
        Some(indexes).filter(|indexes| !indexes.is_empty())
    }

    /// Returns the listed indexes of `tenant`. A listing older than `refresh_ns` is renewed in the
    /// background. The call waits for that only if the listing is older than `valid_ns`, because its parts
    /// may have been deleted by then. `None` if there is no valid listing.
    async fn recent_listing(self: &Arc<Self>, tenant: &Tenant) -> Option<IndexSet> {
        let slot = self.key_indexes.of(tenant);
        let now_ns = self.clock.now_ns();
        // The only server of a bucket makes all changes itself.
        let (refresh_ns, valid_ns) = match self.bucket.other_servers() {
            OtherServers::None => (QUIET_NS, 2 * QUIET_NS),
            _ if slot.is_behind.load(Relaxed) => (BEHIND_REFRESH_NS, 2 * REFRESH_NS),
            _ => (REFRESH_NS, 2 * REFRESH_NS),
        };
        let younger_than = |age_ns: i64| {
            let is_young = |(_, listed_ns): &(_, i64)| now_ns.abs_diff(*listed_ns) < age_ns as u64;
            slot.listed.lock().clone().filter(is_young).map(|(set, _)| set)
        };
        if younger_than(refresh_ns).is_none()
            && let Ok(turn) = slot.refreshing.clone().try_lock_owned()
        {
            let engine = self.clone();
            let tenant = tenant.clone();
            base::task::spawn_job("key_index_listing", async move {
                if let Err(error) =
                    engine.bucket.unless_away(Box::pin(engine.list_key_indexes(&tenant))).await
                {
                    engine.warn_unless_outage(&tenant, &error);
                }
                drop(turn);
            });
        }
        if younger_than(valid_ns).is_none() && self.bucket.outage().is_none() {
            drop(slot.refreshing.lock().await);
        }
        younger_than(valid_ns)
    }

    fn warn_unless_outage(&self, tenant: &Tenant, error: &Error) {
        if !self.bucket.is_outage(error) {
            tracing::warn!(%tenant, %error, "cannot list or read the key indexes; will try again");
        }
    }

    async fn list_key_indexes(&self, tenant: &Tenant) -> Result<IndexSet> {
        let listed = self.bucket.list(&manifest_folder(self.signal, tenant)).await?;
        let names = listed.into_iter().map(|object| object.name);
        Ok(self.key_indexes.of(tenant).set_listing(names.collect(), self.clock.now_ns()))
    }

    /// Reads the manifests of `listed` that are not in memory. For each it returns the index, or [`ErrorKind::Missing`] if it was
    /// deleted, [`ErrorKind::Corrupt`], or [`ErrorKind::Invalid`] if a newer program has written it.
    fn load_manifests<'a>(
        &'a self,
        listed: &'a [Arc<ListedIndex>],
    ) -> BoxFuture<'a, Result<Vec<ManifestOutcome>>> {
        let loads: Vec<_> = listed.iter().map(|index| self.load_manifest(index)).collect();
        Box::pin(futures_util::stream::iter(loads).buffered(PARALLEL_REQUESTS).try_collect())
    }

    async fn load_manifest(&self, listed: &ListedIndex) -> Result<Result<Arc<KeyIndex>, ErrorKind>> {
        listed.used_ns.store(self.clock.now_ns(), Relaxed);
        let read = || async {
            let error = match self.read_key_index(listed.name.clone()).await {
                Ok(index) => return Ok(Ok(index)),
                Err(error) => error,
            };
            if error.kind() == ErrorKind::Corrupt {
                tracing::warn!(name = listed.name, %error, "a key index cannot be read; queries open its blocks");
            }
            match error.kind() {
                kind @ (ErrorKind::Missing | ErrorKind::Invalid | ErrorKind::Corrupt) => Ok(Err(kind)),
                _ => Err(error),
            }
        };
        listed.content.get_or_try_init(read).await.cloned()
    }

    fn read_key_index(&self, name: String) -> BoxFuture<'_, Result<Arc<KeyIndex>>> {
        Box::pin(async move {
            let bytes = self.bucket.get(&name).await?;
            self.pool.run(move || Ok(Arc::new(KeyIndex::new(name, Manifest::decode(&bytes)?)))).await?
        })
    }

    /// Size in bytes of rows from which a block counts as full. Such a block is not compacted with others, so
    /// its keys are worth storing at once.
    fn full_block_bytes(&self) -> u64 {
        self.config.tuning.block_bytes.0 / 2
    }
}
