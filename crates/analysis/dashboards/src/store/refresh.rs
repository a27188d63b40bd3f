//! Brings the index of a tenant up to date with the bucket, which other nodes change too.
//!
//! | use | the bucket is listed |
//! |---|---|
//! | a list | each time, so it has every change that was acknowledged before |
//! | the lookup of an alias | if the marks have changed: whoever saves a new alias replaces them |
//! | the limits of a save | once in [`AGE_NS_MAX`] |
//!
//! Only the documents that have changed are read.

use super::index::{Refresh, State};
use super::{Kind, TenantDashboards, history};
use crate::entry::Entry;
use base::unit::MINUTE_NS;
use base::{ErrorKind, Result};
use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use std::sync::Arc;
use tenant_state::documents::ListedVersion;

/// Time for which a listing stays valid. It also bounds the delay for changes that no mark announces, such as those of
/// `trefoil restore`.
pub const AGE_NS_MAX: i64 = MINUTE_NS;

/// Limits on the number and total size of documents that are read concurrently.
const READS_MAX: u64 = 16;
const READ_BYTES_MAX: u64 = 4 << 20;

/// Number of documents to read at a time, for documents with these sizes.
pub fn reads_at_once(sizes: impl Iterator<Item = u64>) -> usize {
    (READ_BYTES_MAX / sizes.max().unwrap_or(0).max(1)).clamp(1, READS_MAX) as usize
}

impl TenantDashboards {
    /// Refreshes `kind` so that it includes all changes made before this call.
    pub(super) async fn refresh_now(&self, kind: Kind) -> Result<()> {
        let called = self.index().next_step();
        self.refresh_unless(kind, &|refresh| refresh.step > called).await
    }

    /// Refreshes `kind` if another node has saved a new alias.
    pub(super) async fn refresh_aliases(&self, kind: Kind) -> Result<()> {
        let called = self.index().next_step();
        let marks = self.objects.marks().await?;
        let is_current = |refresh: &Refresh| {
            refresh.step > called || (refresh.marks == marks && self.is_recent(refresh.began_ns))
        };
        self.refresh_unless(kind, &is_current).await
    }

    /// Refreshes the counts and sizes that the limits need, if they are too old.
    pub(super) async fn refresh_usage(&self) -> Result<()> {
        for kind in Kind::ALL {
            self.refresh_unless(kind, &|refresh| self.is_recent(refresh.began_ns)).await?;
        }
        let is_current = || self.index().histories_listed_ns.is_some_and(|at_ns| self.is_recent(at_ns));
        if !is_current() {
            let _turn = self.shared.refreshing[Kind::Dashboard as usize].lock().await;
            if !is_current() {
                let listing = self.objects.list(history::FOLDER).await?;
                self.index().note_histories(listing, self.now_ns);
            }
        }
        Ok(())
    }

    /// Tells other nodes that a document has a new alias.
    pub(super) async fn announce_alias(&self) -> Result<()> {
        // If this node replaced the marks twice concurrently, each call would mistake the other's mark for that of another node.
        let _turn = self.shared.announcing.lock().await;
        let (before, mark) = self.objects.replace_marks().await?;
        let mut index = self.index();
        for kind in Kind::ALL {
            if let Some(refresh) = index.of(kind).refresh.as_mut().filter(|refresh| refresh.marks == before) {
                refresh.marks = vec![mark.clone()];
            }
        }
        Ok(())
    }

    fn is_recent(&self, at_ns: i64) -> bool {
        self.now_ns.abs_diff(at_ns) < AGE_NS_MAX.unsigned_abs()
    }

    async fn refresh_unless(&self, kind: Kind, is_current: &(dyn Fn(&Refresh) -> bool + Sync)) -> Result<()> {
        let is_done = || self.index().of(kind).refresh.as_ref().is_some_and(is_current);
        if is_done() {
            return Ok(());
        }
        let _turn = self.shared.refreshing[kind as usize].lock().await;
        if is_done() {
            return Ok(());
        }
        let step = self.index().next_step();
        let marks = self.objects.marks().await?;
        let mut listing = self.objects.list(kind.name()).await?;
        let shared = self.shared.clone();
        let changed = base::task::run_blocking(move || {
            shared.index.lock().compare(kind, &mut listing, step);
            listing
        })
        .await;
        let at_once = reads_at_once(changed.values().map(|listed| listed.bytes));
        let loads = stream::iter(changed).map(|(name, listed)| self.load(kind, name, listed, step));
        loads.buffer_unordered(at_once).try_collect::<()>().await?;
        self.index().of(kind).refresh = Some(Refresh { step, began_ns: self.now_ns, marks });
        Ok(())
    }

    /// Reads one document into the index.
    async fn load(&self, kind: Kind, name: String, listed: ListedVersion, step: u64) -> Result<()> {
        let state = match self.objects.read(&kind.path(&name), Some(listed.bytes)).await {
            Ok(None) => None,
            Ok(Some(document)) if document.content.is_empty() => {
                let modified_ns = self.objects.modified_ns(&kind.path(&name), document.version).await;
                let since_ns = modified_ns.unwrap_or(self.now_ns);
                Some(State::Deleted { version: document.version, since_ns })
            }
            Ok(Some(document)) => {
                let name = name.clone();
                let entry =
                    base::task::run_blocking(move || Entry::new(&name, document.version, &document.content));
                Some(State::Present(Arc::new(entry.await)))
            }
            // One damaged document must not keep a tenant from saving the others. The document is still listed, but reading it fails.
            Err(error) if error.kind() == ErrorKind::Corrupt => {
                tracing::warn!(%error, "a document cannot be read");
                let mut entry = Entry { read_only: false, ..Entry::new(&name, 0, b"") };
                entry.summary.title = format!("{name} (damaged)");
                Some(State::Present(Arc::new(entry)))
            }
            Err(error) => return Err(error),
        };
        self.index().note_read(kind, &name, state.map(|state| (state, listed.bytes)), step);
        Ok(())
    }
}
