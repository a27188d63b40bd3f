//! Handles delete requests during a restore. If the restore may bring back a request's rows, the request hides them again and gets a new
//! cancel period.

use super::removal::restored_removals;
use super::restored_times::RestoredTimes;
use super::{DeleteRequest, DeleteRequests, Origin, ParsedRequest, parse};
use base::Result;
use model::{BoxFuture, Signal, Tenant};
use std::collections::{BTreeSet, HashMap, HashSet};
use tenant_state::{Erasure, ErasureStage};

/// One tenant's delete requests in a backup.
#[derive(Clone, Debug, Default)]
pub struct SavedRequests {
    /// The requests of the state that is restored.
    pub of_state: Vec<DeleteRequest>,
    /// The requests of the backup's newest run.
    pub newest: Vec<DeleteRequest>,
    /// A time before the blocks of the backup state were listed. `None` if the state may also contain blocks that had already been replaced
    /// by then.
    pub recorded_ns: Option<i64>,
}

/// The part of a tenant that a restore brings back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RestoreScope {
    /// No block is copied, so no deleted row returns.
    Documents,
    DocumentsAndBlocks,
}

/// The effect of a restore on the requests of a tenant.
#[derive(Default)]
pub struct RestoredRequests {
    /// Ids of the requests that get a new cancel period.
    pub reopened: BTreeSet<String>,
    /// Reopened requests that had been processed, at least for one signal.
    pub processed: BTreeSet<String>,
    /// Whether the stored requests change.
    pub is_changed: bool,
    /// The requests whose values the documents of the state may still have. Holders will erase those in the stage
    /// [`ErasureStage::Hidden`], but never again those in [`ErasureStage::Due`].
    pub erasures: Vec<Erasure>,
}

/// Identifies one selection of a request: its ID, signal and query.
type RequestKey<'a> = (&'a str, Signal, &'a str);

fn key(request: &DeleteRequest) -> RequestKey<'_> {
    (&request.id, request.signal, &request.query)
}

impl DeleteRequest {
    /// Returns the request with an explicit `received_until_ns`, so that `created_ns` can change without changing which rows it
    /// deletes.
    fn with_fixed_rows(&self) -> Self {
        let has_kept_separation =
            self.finished_ns.is_none() && (self.received_until_ns.is_none() || self.has_kept_separation);
        Self { received_until_ns: Some(self.received_until_ns()), has_kept_separation, ..self.clone() }
    }

    /// Returns this request for use in a storage that has not kept the request's rows separate from later rows.
    fn adopted(&self) -> Self {
        Self { has_kept_separation: false, ..self.with_fixed_rows() }
    }

    /// Whether this request is a retry of `other`, which has the same id.
    fn replaces(&self, other: &Self) -> bool {
        self.received_until_ns() > other.received_until_ns()
    }

    fn reopened(self, now_ns: i64) -> Self {
        Self { created_ns: now_ns, finished_ns: None, deleted_rows: 0, ..self }
    }
}

/// The result of merging a backup's delete requests with the ones already in the storage.
#[derive(Default)]
struct MergedRequests {
    stored: Vec<DeleteRequest>,
    reopened: BTreeSet<String>,
    processed: BTreeSet<String>,
    /// The requests that have not been applied to the restored state. Any that are not in `stored` count as due.
    unapplied: Vec<(DeleteRequest, ErasureStage)>,
}

impl SavedRequests {
    /// Returns the requests whose rows had already been removed when the backup listed its blocks. If both the restored state
    /// and the newest run have a request, the state's version counts, because a later restore may have reopened the request.
    fn applied(&self) -> HashSet<RequestKey<'_>> {
        let finishes: HashMap<_, _> =
            self.newest.iter().chain(&self.of_state).map(|one| (key(one), one.finished_ns)).collect();
        let is_before =
            |finished_ns: Option<i64>| finished_ns.zip(self.recorded_ns).is_some_and(|(a, b)| a < b);
        finishes.into_iter().filter(|(_, finished_ns)| is_before(*finished_ns)).map(|(key, _)| key).collect()
    }

    /// Merges the backup's requests with those that are `present` in the storage. The present requests come
    /// first in the result, followed by those that only the backup has.
    ///
    /// A request is reopened if blocks are restored and the request had not been applied to them, because its
    /// rows may then come back. A cancelled request is never reopened.
    fn merge(
        &self,
        present: &[DeleteRequest],
        times: &RestoredTimes,
        scope: RestoreScope,
        now_ns: i64,
    ) -> MergedRequests {
        let applied = self.applied();
        let mut merged = MergedRequests::default();
        let has_blocks = scope == RestoreScope::DocumentsAndBlocks;
        // If the tenant was removed after the backup's state was taken, the restore brings its objects back, so the removal
        // must no longer apply to them.
        let is_later = |one: &&DeleteRequest| {
            !self.of_state.iter().any(|saved| saved.id == one.id && !one.replaces(saved))
        };
        let undone: HashSet<&str> =
            present.iter().filter(|one| one.removes_tenant()).filter(is_later).map(|one| &*one.id).collect();
        for request in present {
            if applied.contains(&key(request)) || times.is_cancelled(request) {
                merged.stored.push(request.clone());
            } else if has_blocks {
                merged.reopen(request.with_fixed_rows(), now_ns);
            } else if undone.contains(&*request.id) {
                merged.stored.push(request.with_fixed_rows());
            } else {
                merged.stored.push(request.clone());
                merged.unapplied.push((request.clone(), request.stage()));
            }
        }
        let mut known: HashSet<_> = present.iter().map(key).collect();
        let newest: HashMap<_, _> = self.newest.iter().map(|one| (key(one), one)).collect();
        for request in self.of_state.iter().chain(&self.newest) {
            let request =
                newest.get(&key(request)).copied().filter(|one| one.replaces(request)).unwrap_or(request);
            if !known.insert(key(request)) || times.is_cancelled(request) {
                continue;
            }
            match (applied.contains(&key(request)), has_blocks) {
                (false, true) => merged.reopen(request.adopted(), now_ns),
                (false, false) => merged.unapplied.push((request.adopted(), ErasureStage::Due)),
                // The finished request is kept, because imports use it to leave out the deleted rows.
                (true, true) if !request.is_expired(now_ns) => merged.stored.push(request.adopted()),
                (true, _) => {}
            }
        }
        merged
    }
}

impl MergedRequests {
    fn reopen(&mut self, request: DeleteRequest, now_ns: i64) {
        self.processed.extend(request.finished_ns.map(|_| request.id.clone()));
        let request = request.reopened(now_ns);
        self.reopened.insert(request.id.clone());
        self.unapplied.push((request.clone(), ErasureStage::Hidden));
        self.stored.push(request);
    }
}

fn plain(requests: &[ParsedRequest]) -> Vec<DeleteRequest> {
    requests.iter().map(|parsed| parsed.request.clone()).collect()
}

impl DeleteRequests {
    /// Returns the requests of `tenant` in one backup state, except those that the backup's `newest` state records as cancelled.
    ///
    /// # Errors
    /// Errors of the bucket; [`base::ErrorKind::Unavailable`] before the requests were read.
    pub fn saved<'a>(
        &'a self,
        tenant: &'a Tenant,
        newest: &'a Self,
    ) -> BoxFuture<'a, Result<Vec<DeleteRequest>>> {
        Box::pin(async move {
            let mut requests = self.all(tenant)?;
            let times = newest.read_times(tenant).await?;
            requests.retain(|request| !times.is_cancelled(request));
            Ok(requests)
        })
    }

    /// Reopens the requests whose rows may be in the restored blocks, whether the requests come from this storage or from the backup. A
    /// request that was cancelled here stays cancelled. With `dry_run`, the effect is returned but nothing changes.
    ///
    /// # Errors
    /// Errors of the bucket, and queries that cannot be parsed.
    pub fn restore<'a>(
        &'a self,
        tenant: &'a Tenant,
        saved: &'a SavedRequests,
        scope: RestoreScope,
        dry_run: bool,
    ) -> BoxFuture<'a, Result<RestoredRequests>> {
        Box::pin(async move {
            let now_ns = self.clock.now_ns();
            let times = &self.read_times(tenant).await?;
            let present = self.all(tenant)?;
            let MergedRequests { stored, reopened, processed, unapplied } =
                saved.merge(&present, times, scope, now_ns);
            let is_changed = stored != present;
            if is_changed && !dry_run {
                self.change(tenant, |requests| {
                    let mut before = std::mem::take(requests).into_iter();
                    // The merged list begins with the present requests in their order.
                    for request in saved.merge(&plain(before.as_slice()), times, scope, now_ns).stored {
                        requests.push(match before.next().filter(|parsed| parsed.request == request) {
                            Some(parsed) => parsed,
                            None => parse(&self.quotas, tenant, request, Origin::Stored)?,
                        });
                    }
                    Ok(())
                })
                .await?;
            }
            let (requests, stages): (Vec<_>, Vec<_>) = unapplied.into_iter().unzip();
            let requests = self.parse_all(tenant, requests, Origin::Stored).await?;
            let removals = restored_removals(&requests);
            let erasures =
                requests.iter().zip(stages).filter(|(one, _)| !removals.contains(&*one.request.id));
            let erasures = erasures.map(|(one, stage)| one.erasure(stage)).collect();
            Ok(RestoredRequests { reopened, processed, is_changed, erasures })
        })
    }
}

#[cfg(test)]
mod tests;
