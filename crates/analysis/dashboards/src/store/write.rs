//! Saves and deletes documents within the limits of their tenant.
//!
//! `write` repeats `try_write` until no other node interferes. Each attempt reads the current version, checks
//! permissions and limits, and replaces exactly that version. A deletion writes an empty document, which
//! `remove_deleted` purges once there are too many. Each write of a dashboard is also added to its history.

use super::index::State;
use super::{Author, Kind, TenantDashboards, Version, WriteError, history, valid_name};
use crate::entry::Entry;
use base::{Error, ErrorKind, Lease, Result};
use bytes::Bytes;
use model::BoxFuture;
use quota::{Charge, ObjectKind, limit};
use std::sync::Arc;
use tenant_state::{Document, Turn};
use tokio::sync::SemaphorePermit;

/// Maximum number of deleted documents of each kind that stay in the bucket with their histories.
pub(super) const DELETED_MAX: usize = 1000;

/// Maximum number of deleted documents that one deletion purges. It is more than one, so that a backlog shrinks.
const REMOVALS_MAX: usize = 4;

/// Size of all histories of a tenant, as a multiple of `max_dashboards_size_bytes`.
const HISTORIES_FACTOR: u64 = 8;

/// Maximum memory for the copies made by one tenant's concurrent writes. A write that needs more runs alone.
pub(super) const COPIES_MIB_MAX: u64 = 32;

/// The state of a document before a write.
struct PriorState {
    version: u64,
    /// `None` if it was deleted, or never written.
    present: Option<Document>,
}

/// Reserves room within the limits for a write in progress, so that concurrent writes cannot exceed the limits together.
struct Reservation<'a> {
    documents: &'a TenantDashboards,
    kind: Kind,
    count: usize,
    bytes: u64,
    _memory: Charge,
    /// Whether the bucket has answered. After an error or a cancellation the document may exist without being in the index.
    is_settled: bool,
}

impl Drop for Reservation<'_> {
    fn drop(&mut self) {
        let mut index = self.documents.index();
        index.pending_bytes -= self.bytes;
        let of_kind = index.of(self.kind);
        of_kind.pending -= self.count;
        if !self.is_settled {
            of_kind.refresh = None;
        }
    }
}

impl TenantDashboards {
    /// Replaces a document; empty content deletes it. If `expected` is set, the write succeeds only if that is the current
    /// version; 0 means that the document must not exist. Returns the new version.
    ///
    /// # Errors
    /// [`ErrorKind::Conflict`] for a provisioned dashboard, [`ErrorKind::Limit`] for growth beyond a limit of the tenant,
    /// [`WriteError::Outdated`] if the current version is not `expected`, [`WriteError::Forbidden`] outside
    /// the folders of the caller.
    pub fn write<'a>(
        &'a self,
        kind: Kind,
        name: &'a str,
        expected: Option<u64>,
        content: &'a Bytes,
        author: Author,
    ) -> BoxFuture<'a, Result<u64, WriteError>> {
        Box::pin(async move {
            if self.file(kind, name).await?.is_some() {
                let text = format!(
                    "the dashboard {name:?} comes from a file of the server; save a copy under another name"
                );
                return Err(Error::new(ErrorKind::Conflict, text).into());
            }
            let full_name = self.objects.full(&kind.path(valid_name(name)?));
            self.refresh_usage().await?;
            let _copies = self.reserve_copies(kind, name, content).await?;
            // Only `WriteError::Other` is passed to `change` as an error. Other rejections travel inside its
            // result, hence the `??` below.
            let attempt = |turn| async move {
                match self.try_write(turn, kind, name, expected, content).await {
                    Err(WriteError::Other(error)) => Err(error),
                    decided => Ok(decided.transpose()),
                }
            };
            let PriorState { version, present } =
                self.objects.documents.change(&full_name, attempt).await??;
            if content.is_empty() && present.is_none() {
                return Ok(version);
            }
            if kind == Kind::Dashboard {
                self.add_version(name, present, version + 1, content, author).await;
            }
            if content.is_empty()
                && let Err(error) = self.remove_deleted(kind).await
            {
                tracing::warn!(%error, tenant = %self.objects.tenant, "a deleted document stays in the bucket");
            }
            Ok(version + 1)
        })
    }

    /// Makes one attempt of [`TenantDashboards::write`]. Returns `None` if another node wrote first.
    async fn try_write(
        &self,
        turn: Turn<'_>,
        kind: Kind,
        name: &str,
        expected: Option<u64>,
        content: &Bytes,
    ) -> Result<Option<PriorState>, WriteError> {
        let present = self.objects.read(&kind.path(name), None).await?;
        let version = present.as_ref().map_or(0, |document| document.version);
        let present = present.filter(|document| !document.content.is_empty());
        if present.is_none() {
            self.check_unreserved(kind, name)?;
        }
        self.check_write(kind, name, present.as_ref(), content).await?;
        // An expected version of 0 also accepts a deleted document, which keeps its version number.
        if expected.is_some_and(|expected| expected != version && (expected != 0 || present.is_some())) {
            let text = format!("somebody else changed the {} {name:?}; read it again", kind.name());
            return Err(WriteError::Outdated(Error::new(ErrorKind::Conflict, text)));
        }
        let is_done = content.is_empty() && present.is_none()
            || self.replace(turn, kind, name, version, present.as_ref(), content).await?;
        Ok(is_done.then_some(PriorState { version, present }))
    }

    /// Waits for the memory of a write. The history is read, copied with the new content, and copied again when it is encoded.
    async fn reserve_copies(
        &self,
        kind: Kind,
        name: &str,
        content: &[u8],
    ) -> Result<(SemaphorePermit<'_>, Lease)> {
        let history_bytes = if kind == Kind::Dashboard { self.index().history_bytes(name).0 } else { 0 };
        let bytes = 3 * history_bytes + 2 * content.len() as u64;
        let turn = self.shared.copies.acquire_many(bytes.div_ceil(1 << 20).min(COPIES_MIB_MAX) as u32).await;
        let turn = turn.map_err(|error| Error::bug("the turns of writes are closed").with_source(error))?;
        // The request itself may hold half of this memory. A write that asked for more than the rest could never succeed.
        let memory = &self.objects.memory;
        Ok((turn, memory.lease(bytes.min(memory.limit_bytes() / 4))?))
    }

    /// Writes the version after `version` to the bucket and to the index. Returns `false` if another writer was faster.
    async fn replace(
        &self,
        turn: Turn<'_>,
        kind: Kind,
        name: &str,
        version: u64,
        present: Option<&Document>,
        content: &Bytes,
    ) -> Result<bool> {
        let own_name = name.to_owned();
        let after = content.clone();
        let before = present.cloned();
        let (entry, has_new_alias) = base::task::run_blocking(move || {
            let entry = Entry::new(&own_name, version + 1, &after);
            let has_new_alias = entry.alias().is_some()
                && before.is_none_or(|before| {
                    Entry::new(&own_name, version, &before.content).uid() != entry.uid()
                });
            (entry, has_new_alias)
        })
        .await;
        let state = if content.is_empty() {
            State::Deleted { version: version + 1, since_ns: self.now_ns }
        } else {
            State::Present(Arc::new(entry))
        };
        let mut reservation =
            self.reserve(kind, name, &state, present.map(|one| one.content.len() as u64))?;
        let is_written = turn.replace(version, content).await?;
        if is_written {
            self.index().note_written(kind, name, state);
        }
        reservation.is_settled = true;
        drop(reservation);
        if is_written
            && has_new_alias
            && let Err(error) = self.announce_alias().await
        {
            tracing::warn!(%error, name, "other nodes find a document by its uid only after a minute");
        }
        Ok(is_written)
    }

    /// Checks the limits for a document whose current size is `bytes_before`. Only growth is rejected.
    fn reserve(
        &self,
        kind: Kind,
        name: &str,
        state: &State,
        bytes_before: Option<u64>,
    ) -> Result<Reservation<'_>> {
        let quotas = &self.store.quotas;
        let tenant = &self.objects.tenant;
        let limits = quotas.limits(tenant);
        let check =
            |limit, value, subject: &str| quotas.check(tenant, ObjectKind::Dashboard, limit, value, subject);
        let mut count = 0;
        let mut bytes = 0;
        let mut memory = quotas.charge(tenant, ObjectKind::Dashboard);
        let mut index = self.index();
        if let State::Present(entry) = state {
            count = usize::from(bytes_before.is_none());
            bytes = entry.bytes.saturating_sub(bytes_before.unwrap_or(0));
            if count > 0 {
                let subject = format!("the number of {}s", kind.noun());
                check(limit!(limits.max_dashboards_count), index.of(kind).count() as u64 + 1, &subject)?;
            }
            if bytes > 0 {
                let subject = format!("the size of the {} in bytes", kind.noun());
                check(limit!(limits.max_dashboard_size_bytes, bytes), entry.bytes, &subject)?;
                let subject = "the size of all dashboards, folders and saved views in bytes";
                let all_bytes = index.content_bytes + index.pending_bytes + bytes;
                check(limit!(limits.max_dashboards_size_bytes, bytes), all_bytes, subject)?;
            }
            let charged = index.of(kind).state(name).map_or(0, |known| known.memory_bytes(name));
            memory.resize(state.memory_bytes(name).saturating_sub(charged))?;
        }
        index.of(kind).pending += count;
        index.pending_bytes += bytes;
        Ok(Reservation { documents: self, kind, count, bytes, _memory: memory, is_settled: false })
    }

    /// Adds a version to the history, together with the previous version `before` if that is missing. The dashboard is stored
    /// already, so a failure is only logged.
    async fn add_version(
        &self,
        name: &str,
        before: Option<Document>,
        version: u64,
        content: &Bytes,
        author: Author,
    ) {
        let Author { by, issuer, subject, message } = author;
        let tenant = &self.objects.tenant;
        let content = Some(content.clone()).filter(|content| !content.is_empty());
        let mut versions = vec![Version {
            version,
            saved_ms: Some(self.now_ns / 1_000_000),
            by,
            issuer,
            subject,
            message,
            content,
        }];
        versions.extend(before.map(|Document { version, content }| Version {
            version,
            content: Some(content),
            ..Version::default()
        }));
        let room_bytes = match self.store.quotas.limits(tenant).max_dashboards_size_bytes.0 {
            0 => u64::MAX,
            bytes => {
                bytes.saturating_mul(HISTORIES_FACTOR).saturating_sub(self.index().history_bytes(name).1)
            }
        };
        if room_bytes < history::BYTES_MAX {
            tracing::warn!(%tenant, name, room_bytes, "a dashboard may keep fewer versions; raise max_dashboards_size_bytes");
        }
        match history::add(&self.objects, name, versions, room_bytes.min(history::BYTES_MAX)).await {
            Ok(bytes) => self.index().note_history(name, bytes),
            Err(error) => tracing::warn!(%error, %tenant, name, "a version of a dashboard is not kept"),
        }
    }

    /// Removes the oldest deleted documents beyond [`DELETED_MAX`] from the bucket.
    async fn remove_deleted(&self, kind: Kind) -> Result<()> {
        let _turn = self.shared.removing.lock().await;
        for _ in 0..REMOVALS_MAX {
            let Some(name) = self.index().of(kind).oldest_deleted(DELETED_MAX) else { break };
            let path = kind.path(&name);
            let step = self.index().next_step();
            match self.objects.read(&path, None).await? {
                // Another node has created it again.
                Some(document) if !document.content.is_empty() => return self.refresh_now(kind).await,
                Some(document) => {
                    // The history is removed first, because it can only be found through the empty document.
                    if kind == Kind::Dashboard {
                        self.objects.remove(&history::path(&name), u64::MAX).await?;
                        self.index().note_history(&name, 0);
                    }
                    self.objects.remove(&path, document.version).await?;
                }
                None => {}
            }
            self.index().note_read(kind, &name, None, step);
        }
        Ok(())
    }
}
