//! Reads while the bucket is unavailable (`docs/internals/design/outages.md`): they use the catalogue and the blocks
//! that this node and the others have, and report what is left out.
//!
//! A catalogue state from another node is used only for reads. This node's own catalogue is left unchanged,
//! for two reasons: a commit that waits for the bucket holds its lock, and copies of rows must not be dropped
//! because of an entry that this node would forget in a restart.

use crate::block::BlockMeta;
use crate::catalogue::State;
use crate::damage::{DamagedPart, skip_damaged};
use crate::engine::Engine;
use base::{Error, Result};
use bytes::Bytes;
use model::{BoxFuture, Completeness, NewerEntries, Tenant, TimeRange};
use std::sync::Arc;
use std::sync::atomic::Ordering;

const UNREPORTED_BLOCKS: &str = "the newest data may be missing if an ingester is cut off from this node and still accepts pushes, \
    because its blocks cannot be listed while the object store is down";

impl Engine {
    /// Newest state of the catalogue that this node knows, for reads.
    pub fn known_state(&self) -> Arc<State> {
        let mut of_peer = self.peer_catalogue.state.lock();
        let own = self.catalogue.state();
        of_peer.take_if(|state| state.sequence <= own.sequence);
        of_peer.clone().unwrap_or(own)
    }

    /// Whether [`Engine::known_state`] has all entries that this node has ever applied, including those from
    /// before its last start.
    pub fn is_state_confirmed(&self) -> bool {
        self.catalogue.is_confirmed() || self.peer_catalogue.is_confirmed.load(Ordering::Acquire)
    }

    /// Whether this node's own catalogue may lack entries because of an outage.
    pub fn lacks_entries(&self) -> bool {
        !self.catalogue.is_confirmed() || self.known_state().sequence > self.catalogue.state().sequence
    }

    /// A state that is as new as [`Engine::known_state`] and has the blocks of `tenant` in `range`, if they are in memory.
    pub fn known_state_of(&self, tenant: &Tenant, range: TimeRange) -> Option<Arc<State>> {
        let known = self.known_state();
        if known.covers(tenant, range) {
            Some(known)
        } else {
            self.catalogue.cached_state_of(tenant, range).filter(|state| state.sequence >= known.sequence)
        }
    }

    /// Returns a state with the blocks of `tenant` that may have rows in `range`. If an outage keeps older
    /// blocks from being listed, reports that to `completeness` and returns a state that does not cover
    /// `range`.
    ///
    /// # Errors
    /// Errors of [`crate::catalogue::Catalogue::state_of`] other than an outage, and of [`Completeness::report_missing`].
    pub async fn state_for_read(
        &self,
        tenant: &Tenant,
        range: TimeRange,
        completeness: &Completeness,
    ) -> Result<Arc<State>> {
        if let Some(state) = self.known_state_of(tenant, range) {
            return Ok(state);
        }
        let known = self.known_state();
        let read = async {
            self.catalogue.read_up_to(known.sequence).await?;
            self.catalogue.state_of(tenant, range).await
        };
        self.catalogue.unless_away(Box::pin(read)).await.or_else(|error| {
            self.report_outage(error, "the list of older blocks", completeness).map(|()| known)
        })
    }

    /// Brings the catalogue up to the `entry` that the ingesters have reported, and further if `newer` asks
    /// for it. Reports to `completeness` if rows may be in entries that cannot be read from the bucket or
    /// from any node.
    ///
    /// # Errors
    /// Errors of [`crate::catalogue::Catalogue::refresh`] other than an outage, and of [`Completeness::report_missing`].
    pub fn read_told_entries<'a>(
        &'a self,
        entry: u64,
        newer: NewerEntries,
        completeness: &'a Completeness,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let report = |error| self.report_outage(error, "the list of the newest blocks", completeness);
            if newer != NewerEntries::Unneeded {
                match self.catalogue.unless_away(self.catalogue.refresh_for_query()).await {
                    Err(error) if newer == NewerEntries::Optional && self.catalogue.is_outage(&error) => {
                        completeness.report_doubt(UNREPORTED_BLOCKS.to_owned());
                        // Background work has no response that could show the doubt.
                        if !self.has_logged_unreported_blocks.swap(true, Ordering::Relaxed) {
                            let signal = self.signal.name();
                            tracing::warn!(signal, "in queries, rules and exports, {UNREPORTED_BLOCKS}");
                        }
                    }
                    Err(error) => report(error)?,
                    Ok(()) => self.has_logged_unreported_blocks.store(false, Ordering::Relaxed),
                }
            }
            self.learn_entry(entry).await.or_else(report)
        })
    }

    /// Like [`Engine::read_told_entries`], for a read that has no other ingester to query.
    ///
    /// # Errors
    /// Errors of [`Engine::read_told_entries`].
    pub async fn confirm_state(&self, completeness: &Completeness) -> Result<()> {
        if self.is_state_confirmed() {
            Ok(())
        } else {
            self.read_told_entries(0, NewerEntries::Required, completeness).await
        }
    }

    /// Implements [`model::Recent::catch_up`].
    pub(crate) async fn catch_up_with_peers(&self, entry: u64, confirms: bool) -> Result<()> {
        self.check_ready()?;
        self.learn_entry(entry).await?;
        self.peer_catalogue.is_confirmed.fetch_or(confirms, Ordering::Release);
        Ok(())
    }

    /// Makes [`Engine::known_state`] at least as new as `entry`.
    async fn learn_entry(&self, entry: u64) -> Result<()> {
        let is_known = || self.known_state().sequence >= entry;
        if is_known() {
            return Ok(());
        }
        let error = match self.catalogue.read_up_to(entry).await {
            Err(error) if self.catalogue.is_outage(&error) => error,
            read => return read,
        };
        let _turn = self.peer_catalogue.fetching.lock().await;
        if let Some(peers) = self.peers.get().filter(|_| !is_known())
            && let Some(bytes) = peers.catalogue_outline(self.signal, entry).await
        {
            let signal = self.signal;
            let state = self.pool.run(move || State::decode_from_peer(signal, &bytes)).await??;
            if state.sequence >= entry {
                *self.peer_catalogue.state.lock() = Some(Arc::new(state));
            }
        }
        if is_known() { Ok(()) } else { Err(error) }
    }

    /// Implements [`model::Recent::catalogue_outline`].
    pub(crate) async fn outline_for_peer(&self, entry: u64) -> Result<Bytes> {
        let state = self.known_state();
        let signal = self.signal;
        let now_ns = self.clock.now_ns();
        if state.sequence < entry {
            return Err(Error::unavailable(format!("this node does not know catalogue entry {entry}")));
        }
        self.pool.run(move || state.encode_for_peer(signal, now_ns)).await?
    }

    /// Handles an error of reading a block. The caller continues without a block that is damaged, out of reach or expired.
    ///
    /// # Errors
    /// Errors of [`skip_damaged`].
    pub async fn skip_unreadable(
        &self,
        meta: &BlockMeta,
        error: Error,
        completeness: &Completeness,
    ) -> Result<()> {
        match error.kind() {
            base::ErrorKind::Unavailable if !self.bucket.is_outage(&error) => Err(error),
            base::ErrorKind::Unavailable => {
                self.report_outage(error, "some blocks of this time range", completeness)
            }
            base::ErrorKind::Corrupt if self.has_expired(meta).await => Ok(()),
            _ => skip_damaged(meta, DamagedPart::Block, error, &self.lost_blocks, completeness),
        }
    }

    /// Reports that `what` cannot be read if `error` is due to an outage, and returns other errors.
    fn report_outage(&self, error: Error, what: &str, completeness: &Completeness) -> Result<()> {
        match self.catalogue.outage().filter(|_| self.catalogue.is_outage(&error)) {
            // The cause is the same for all blocks, so they share one reason.
            Some(cause) => completeness.report_missing(format!(
                "data may be missing, because {what} cannot be read while the object store is down: {cause}"
            )),
            None => Err(error),
        }
    }
}
