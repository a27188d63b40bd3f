//! Checks of the lost blocks that the status reports.
//!
//! ```text
//! a failed read, or a listing without the object ─▶ suspect ─▶ look at the object ─▶ read the catalogue ─▶ lost
//! ```
//!
//! The catalogue is read last. A block leaves the catalogue before its object is deleted, unless it has
//! expired, so a deletion is never mistaken for a loss. Lost blocks are checked again in the same way, until
//! their objects return or they leave the catalogue.

use super::REQUESTS_IN_FLIGHT;
use crate::block::{BlockMeta, object_name};
use crate::catalogue::unless_missing;
use crate::engine::Engine;
use crate::lost_block_list::Fault;
use crate::on_drop::OnDrop;
use base::Result;
use bucket::RepairKind;
use futures_util::future::try_join_all;
use model::{BoxFuture, TimeRange};
use std::sync::Arc;

fn range_of(meta: &BlockMeta) -> TimeRange {
    TimeRange::new(meta.min_ns, meta.max_ns.saturating_add(1))
}

impl Engine {
    /// Whether [`Engine::check_lost_blocks`] may find a loss that is not known yet.
    pub fn has_unchecked_blocks(&self) -> bool {
        self.due_search().is_some() || !self.lost_blocks.findings.lock().suspects.is_empty()
    }

    /// Checks all suspects and some of the lost blocks, and tells the bucket the result.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`]. What was found until then stays.
    pub fn check_lost_blocks(&self) -> BoxFuture<'_, Result<()>> {
        let findings = &self.lost_blocks.findings;
        let checking = async move {
            if let Some(repairs) = self.due_search() {
                let state = self.catalogue.state();
                if state.block_count() > 0 {
                    self.lost_blocks.note_listing(&state, &self.catalogue.listed_blocks().await?);
                }
                findings.lock().searched_after = Some(repairs);
            }
            // Recheck one batch of the lost blocks, and further batches only as long as some turn out not to
            // be lost any more.
            loop {
                let lost = findings.lock().next_lost();
                self.catalogue.remove_needless_placeholders(&lost).await?;
                if !self.check_blocks(&lost).await? {
                    break;
                }
            }
            loop {
                let suspects: Vec<_> =
                    findings.lock().suspects.values().take(REQUESTS_IN_FLIGHT).cloned().collect();
                if suspects.is_empty() {
                    return Ok(());
                }
                self.check_blocks(&suspects).await?;
            }
        };
        Box::pin(async move {
            let _turn = self.lost_blocks.checking.lock().await;
            if !self.has_unchecked_blocks() && findings.lock().lost.is_empty() {
                return Ok(());
            }
            // The result is reported even if the caller drops the future.
            let _report = OnDrop(|| self.forget_unlisted_blocks());
            self.bucket.unless_away(Box::pin(checking)).await
        })
    }

    /// Drops the lost blocks that have left the catalogue, and tells the bucket which ones remain.
    pub(super) fn forget_unlisted_blocks(&self) {
        let state = self.catalogue.state();
        let mut findings = self.lost_blocks.findings.lock();
        findings.lost.retain(|name, (meta, _)| {
            state.has(&meta.tenant, name) || !state.covers(&meta.tenant, range_of(meta))
        });
        self.bucket.set_lost_blocks(self.signal.name(), findings.summary());
    }

    /// If the bucket has to be searched for lost blocks, returns the current number of catalogue repairs.
    ///
    /// A process that holds all blocks searches once, to rediscover the losses that it knew before a restart.
    /// Every process searches after a repair. The search for orphans finds later losses.
    fn due_search(&self) -> Option<u64> {
        let repairs = self.bucket.repairs().into_iter().find(|repairs| repairs.kind == RepairKind::Catalogue);
        let repairs = repairs.map_or(0, |repairs| repairs.count);
        let searched_after = self.lost_blocks.findings.lock().searched_after;
        let is_first = searched_after.is_none() && self.catalogue.state().is_complete();
        let is_due = is_first || repairs > searched_after.unwrap_or(0);
        (is_due && self.readiness().is_ok() && self.catalogue.is_read()).then_some(repairs)
    }

    /// Finds out which of `metas` are lost. Returns whether one was lost before, and is not any more.
    async fn check_blocks(&self, metas: &[Arc<BlockMeta>]) -> Result<bool> {
        let requests: Vec<_> = metas.iter().map(|meta| self.bucket.modified_ns(&meta.name)).collect();
        let requests = requests.into_iter().map(|request| async { unless_missing(request.await) });
        let mut faults = Vec::new();
        // Objects that exist are read one after the other, because each is held in memory.
        for (meta, written_ns) in metas.iter().zip(try_join_all(requests.collect::<Vec<_>>()).await?) {
            faults.push(match written_ns {
                Some(written_ns) => self.find_damage(meta, written_ns).await?,
                None => Some(Fault::Missing),
            });
        }
        if faults.iter().any(Option::is_some) {
            self.catalogue.refresh().await?;
        }
        let mut has_returned = false;
        for (meta, fault) in metas.iter().zip(faults) {
            if fault.is_none() {
                // The object is intact, but the caches may hold a damaged response or an earlier, damaged object.
                self.bucket.remove_cached(&meta.name).await?;
                self.block_cache.remove(&meta.name);
            }
            let is_lost = fault.is_some()
                && self.catalogue.state_of(&meta.tenant, range_of(meta)).await?.has(&meta.tenant, &meta.name)
                && !self.has_expired(meta).await;
            has_returned |= self.lost_blocks.findings.lock().record(meta, fault.filter(|_| is_lost));
        }
        Ok(has_returned)
    }

    /// Compares the object that was written at `written_ns` with the hash in its name. This is needed because
    /// a read may have failed only due to a damaged cache.
    async fn find_damage(&self, meta: &Arc<BlockMeta>, written_ns: i64) -> Result<Option<Fault>> {
        let damaged = Fault::Damaged { written_ns };
        if self.lost_blocks.findings.lock().lost.get(&meta.name).is_some_and(|known| known.1 == damaged) {
            return Ok(Some(damaged));
        }
        let Some(bytes) = unless_missing(self.bucket.get(&meta.name).await)? else {
            return Ok(Some(Fault::Missing));
        };
        let meta = meta.clone();
        let differs = move || object_name(&meta.tenant, meta.signal, meta.min_ns, &bytes) != meta.name;
        Ok(self.pool.run(differs).await?.then_some(damaged))
    }
}
