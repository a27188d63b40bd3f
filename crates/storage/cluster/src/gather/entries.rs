//! Shares catalogue entries between nodes, so that queries work without the bucket.
//!
//! **A quorum of ingesters knows either an acknowledged row or the catalogue entry of the block that contains
//! it.** A follower keeps its copy of a row until it has applied that entry. If no copy covers a row, the
//! leader first sends the entry to other ingesters: before it acknowledges a row that is only in a block,
//! before it withdraws an announcement of copies, and before it leaves.
//!
//! So the entries that the ingesters report are sufficient, as long as fewer than a quorum of ingesters fail
//! to report one.

use super::others::{first_answer, sharing_members};
use super::{ANSWER_TIMEOUT, LOGS, Network, PROBE_TIMEOUT, message};
use crate::member::Member;
use crate::transport::{Request, Service};
use crate::view::View;
use base::Result;
use bytes::Bytes;
use futures_util::future::join_all;
use futures_util::{FutureExt as _, StreamExt as _};
use model::{BoxFuture, PerSignal, Recent, Signal, UNCONFIRMED_ENTRY};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// Name of the operation that lets a node learn the catalogue up to an entry.
pub const CATCH_UP: &str = "catch_up";
/// Name of the operation that returns the newest blocks of a catalogue.
pub const OUTLINE: &str = "outline";

/// Timeout for a node to return an outline.
const OUTLINE_TIMEOUT: Duration = Duration::from_secs(2);

/// Parameters of both operations.
#[derive(Serialize, Deserialize)]
struct EntryMessage {
    signal: Signal,
    entry: u64,
}

/// The newest catalogue entry that this node has shared with other ingesters.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct SharedEntry {
    entry: u64,
    /// Number of ingesters that have learned it.
    learners: usize,
}

impl Network {
    /// Whether the other ingesters know all entries that matter, given that the `silent` nodes do not respond
    /// and the `unconfirmed` nodes report no entry.
    pub(super) fn are_entries_known(
        &self,
        view: &View,
        silent: &BTreeSet<Arc<str>>,
        unconfirmed: &BTreeSet<Arc<str>>,
    ) -> bool {
        let ingesters = || view.ingesters().map(|status| &status.member.name);
        // `away` are the nodes that do not answer. `untold` are all nodes whose entry is unknown: those that
        // are away or unconfirmed, and those that have returned without their former disk.
        let mut all: BTreeSet<_> = ingesters().collect();
        let mut away: BTreeSet<_> = silent.iter().collect();
        let mut untold: BTreeSet<_> = ingesters().filter(|name| unconfirmed.contains(*name)).collect();
        for disk in view.missing_disks() {
            all.insert(&disk.node);
            match view.member(&disk.node) {
                None => away.insert(&disk.node),
                Some(status) if !status.member.has_disk(disk) => untold.insert(&disk.node),
                Some(_) => continue,
            };
        }
        untold.extend(&away);
        // A majority must answer, because in a cluster of two ingesters each one continues alone when it loses the other.
        let has_majority = 2 * away.len() < all.len();
        view.knows_disks() && has_majority && untold.len() < view.quorum(self.copies)
    }

    /// Implements [`model::Peers::share_entry`].
    pub(super) async fn share_entry(&self, signal: Signal, entry: u64) -> bool {
        let view = self.view.borrow().clone();
        let mut others = sharing_members(&view);
        others.retain(|member| member.is_active_ingester());
        let needed = (view.quorum(self.copies) - 1).min(others.len());
        let shared = self.shared_entries.lock()[signal];
        if entry == 0 || needed == 0 || shared.entry >= entry && shared.learners >= needed {
            return true;
        }
        let Ok(body) = message::to_json(&EntryMessage { signal, entry }) else { return false };
        let request = Request { operation: CATCH_UP, body, timeout: ANSWER_TIMEOUT };
        let tell = |member: Arc<Member>| {
            let request = request.clone();
            async move { self.send(&member.address, request).await.is_ok() }
        };
        let told = futures_util::stream::iter(others).map(tell).buffer_unordered(self.copies - 1);
        let learners = told.filter(|is_told| std::future::ready(*is_told)).take(needed).count().boxed().await;
        let known = &mut self.shared_entries.lock()[signal];
        *known = SharedEntry { entry, learners }.max(*known);
        learners == needed
    }

    /// Passes on the catalogue entries of `stores`, which are in the order of [`Signal::ALL`]. If a store has started without
    /// the bucket, the other ingesters first confirm its catalogue. Returns whether enough ingesters know all entries that the
    /// stores have now.
    pub fn share_entries<'a>(&'a self, stores: [&'a dyn Recent; 3]) -> BoxFuture<'a, bool> {
        Box::pin(async move {
            let entries = || stores.map(|store| store.logs().catalogue_entry);
            if entries().contains(&UNCONFIRMED_ENTRY) {
                self.confirm_entries(stores).await;
            }
            let before = entries();
            // A store that has not reached the bucket since its start has written no entry.
            let share = |(signal, entry)| async move {
                entry == UNCONFIRMED_ENTRY || self.share_entry(signal, entry).await
            };
            let shared = join_all(Signal::ALL.into_iter().zip(before).map(share)).await;
            !shared.contains(&false) && entries() == before
        })
    }

    /// Brings the catalogues of `stores` up to the newest entries of the other ingesters, provided that all
    /// of those report their entries.
    async fn confirm_entries(&self, stores: [&dyn Recent; 3]) {
        let view = self.view.borrow().clone();
        if !self.are_entries_known(&view, &BTreeSet::new(), &BTreeSet::from([view.own_name().clone()])) {
            return;
        }
        let request = Request { operation: LOGS, body: Bytes::new(), timeout: PROBE_TIMEOUT };
        let others = view.ingesters().filter(|status| !view.is_own(&status.member.name));
        let answers =
            join_all(others.map(|status| self.transport.send(&status.member.address, request.clone()))).await;
        let answers: Result<Vec<_>> =
            answers.into_iter().map(|answer| message::decode_logs(&answer?)).collect();
        let Ok(answers) = answers else { return };
        for (number, store) in stores.into_iter().enumerate() {
            // A store that is not ready has not read its catalogue.
            let told = answers.iter().map(|logs| logs.get(number).filter(|logs| logs.own.is_some()));
            let newest = told.map(|logs| logs.map_or(UNCONFIRMED_ENTRY, |logs| logs.catalogue_entry)).max();
            if let Some(entry) = newest.filter(|entry| *entry != UNCONFIRMED_ENTRY)
                && let Err(error) = store.catch_up(entry, true).await
            {
                tracing::debug!(%error, "cannot learn the catalogue from other nodes; will try again");
            }
        }
    }

    /// Implements [`model::Peers::catalogue_outline`].
    pub(super) async fn catalogue_outline(&self, signal: Signal, entry: u64) -> Option<Bytes> {
        let body = message::to_json(&EntryMessage { signal, entry }).ok()?;
        let view = self.view.borrow().clone();
        first_answer(&*self.transport, &view, Request { operation: OUTLINE, body, timeout: OUTLINE_TIMEOUT })
            .await
    }
}

/// Answers the operation [`CATCH_UP`].
pub struct CatchUpService(pub PerSignal<Arc<dyn Recent>>);

impl Service for CatchUpService {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move {
            let EntryMessage { signal, entry } = message::from_json(&body)?;
            self.0[signal].catch_up(entry, false).await.map(|()| Bytes::new())
        })
    }
}

/// Answers the operation [`OUTLINE`].
pub struct OutlineService(pub PerSignal<Arc<dyn Recent>>);

impl Service for OutlineService {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move {
            let EntryMessage { signal, entry } = message::from_json(&body)?;
            self.0[signal].catalogue_outline(entry).await
        })
    }
}
