//! Key indexes: find the few blocks that have an id, a word or a label, without opening the others (`docs/design/growth.md`).
//!
//! ```text
//! keys/logs/TENANT/manifests/HASH.manifest   the blocks and the parts of an index
//! keys/logs/TENANT/parts/HASH.keys           the entries of a range of keys
//! keys/logs/TENANT/labels/HASH.labels        the names and values of the labels in an index
//! ```
//!
//! They are made of blocks and can be made again. The catalogue does not know them. A block is left out of a query only if an index
//! lists its name and lacks a key that each matching row has. Whatever else happens, the block is read.

mod build;
mod find;
mod labels;
mod maintain;

pub use find::{RowConditions, find_blocks};
pub use labels::find_label_texts;

use crate::engine::Engine;
use crate::loaded_indexes::{IndexSet, KeyIndex, manifest_folder, part_name, prefix};
use base::unit::{HOUR_NS, MINUTE_NS};
use base::{ErrorKind, Result};
use bucket::OtherServers;
use index::keys::Manifest;
use model::Tenant;
use std::sync::Arc;
use std::time::Duration;

/// Fewest blocks that are worth an index, and a lookup.
const BLOCKS_MIN: usize = 8;

/// Time after which a query lists the indexes of its tenant again.
const REFRESH_NS: i64 = 5 * MINUTE_NS;

/// Time after which indexes are listed and looked after, although nothing that concerns them is known to have changed.
const QUIET_NS: i64 = HOUR_NS;

/// Time after which a query does without indexes, because its blocks may be cached while the bucket does not answer.
const TIMEOUT: Duration = Duration::from_secs(5);

impl Engine {
    /// Indexes of `tenant` for a query. An old list is renewed in the background, and waited for if its parts may be deleted.
    async fn current_key_indexes(self: &Arc<Self>, tenant: &Tenant) -> Option<Arc<IndexSet>> {
        let (slot, now_ns) = (self.key_indexes.of(tenant), self.clock.now_ns());
        // The only server of a bucket makes all changes itself.
        let refresh_ns =
            if self.bucket.other_servers() == OtherServers::None { QUIET_NS } else { REFRESH_NS };
        let younger_than = |age_ns: i64| {
            let is_young = |(_, listed_ns): &(_, i64)| now_ns.abs_diff(*listed_ns) < age_ns as u64;
            slot.listed.lock().clone().filter(is_young).map(|(set, _)| set)
        };
        if younger_than(refresh_ns).is_none()
            && let Ok(turn) = slot.refreshing.clone().try_lock_owned()
        {
            let (engine, tenant) = (self.clone(), tenant.clone());
            task::spawn_job("key_index_listing", async move {
                if let Err(error) =
                    engine.bucket.unless_away(Box::pin(engine.list_key_indexes(&tenant))).await
                    && !engine.bucket.is_outage(&error)
                {
                    tracing::warn!(%tenant, %error, "cannot list the key indexes; will try again");
                }
                drop(turn);
            });
        }
        if younger_than(2 * refresh_ns).is_none() && self.bucket.outage().is_none() {
            drop(slot.refreshing.lock().await);
        }
        younger_than(2 * refresh_ns).filter(|set| !set.indexes.is_empty())
    }

    async fn list_key_indexes(&self, tenant: &Tenant) -> Result<()> {
        let listed = self.bucket.list(&manifest_folder(self.signal, tenant)).await?;
        self.load_key_indexes(tenant, listed.into_iter().map(|object| object.name).collect()).await.map(drop)
    }

    /// Makes the manifests `names` the indexes of `tenant`, and reads those that are new. Leaves out damaged and deleted ones.
    async fn load_key_indexes(&self, tenant: &Tenant, names: Vec<String>) -> Result<Arc<IndexSet>> {
        let (slot, now_ns) = (self.key_indexes.of(tenant), self.clock.now_ns());
        let known = slot.listed.lock().clone().map(|(set, _)| set).unwrap_or_default();
        let load = async |name: &String| match known.indexes.iter().find(|index| index.name == *name) {
            Some(index) => Ok(index.clone()),
            None => self.read_key_index(name.clone()).await,
        };
        let mut loaded = IndexSet::default();
        for (name, index) in names.iter().zip(futures_util::future::join_all(names.iter().map(load)).await) {
            match index {
                Ok(index) => loaded.indexes.push(index),
                Err(error) if error.kind() == ErrorKind::Missing => {}
                Err(error) if error.kind() == ErrorKind::Invalid => loaded.newer.push(name.clone()),
                Err(error) if error.kind() == ErrorKind::Corrupt => {
                    tracing::warn!(name, %error, "a key index cannot be read; queries open its blocks");
                }
                Err(error) => return Err(error),
            }
        }
        let is_same = loaded.indexes.iter().map(Arc::as_ptr).eq(known.indexes.iter().map(Arc::as_ptr));
        let set = if is_same && loaded.newer == known.newer { known } else { Arc::new(loaded) };
        *slot.listed.lock() = Some((set.clone(), now_ns));
        Ok(set)
    }

    async fn read_key_index(&self, name: String) -> Result<Arc<KeyIndex>> {
        let bytes = self.bucket.get(&name).await?;
        self.pool.run(move || Ok(Arc::new(KeyIndex::new(name, Manifest::decode(&bytes)?)))).await?
    }
}
