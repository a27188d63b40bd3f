//! Orphans: objects of blocks that no catalogue entry lists, because a crash came between put and commit.
//!
//! An orphan gets a tombstone in the catalogue and is then deleted like any removed block. A block cannot
//! be committed while it has a tombstone, nor after its deletion. So a writer that wanted to commit it after
//! all, a day late, has to put it again. The catalogue decides which of the two came first.
//!
//! In a local directory, a put that was killed leaves a temporary file. These are removed at the same age.

use crate::catalogue::{Change, State, Tombstone};
use crate::engine::Engine;
use crate::lost_blocks::GIVEN_UP_SUFFIX;
use base::unit::DAY_NS;
use base::{ErrorKind, Result};
use hashbrown::HashSet;
use model::{BoxFuture, Tenant};
use std::time::Duration;

/// Minimum age of an object to count as an orphan.
pub(crate) const ORPHAN_AGE_NS: i64 = DAY_NS;

impl Engine {
    /// Adds tombstones for the orphans at `now_ns` and returns their number. Lists the whole bucket, which also shows lost blocks.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`].
    pub fn mark_orphans(&self, now_ns: i64) -> BoxFuture<'_, Result<usize>> {
        Box::pin(async move {
            // The age of a file is measured with the wall clock.
            let file_age_ns = ORPHAN_AGE_NS.saturating_add(self.clock.unconfirmed_ns());
            self.bucket.remove_temporary_files(Duration::from_nanos(file_age_ns.unsigned_abs())).await?;
            // A fork of the catalogue may list blocks that this state lacks.
            self.catalogue.verify().await?;
            let state = self.catalogue.state_for_maintenance().await?;
            let mut removed = Vec::new();
            let objects = self.bucket.list("").await?;
            self.lost_blocks.note_listing(&state, &objects);
            let marked = objects.iter().filter_map(|object| object.name.strip_suffix(GIVEN_UP_SUFFIX));
            let given_up: HashSet<String> = marked.map(str::to_owned).collect();
            for object in objects {
                let Some(tenant) = self.tenant_of(&object.name) else { continue };
                if state.has(&tenant, &object.name) || state.has_tombstone(&object.name) {
                    continue;
                }
                if given_up.contains(&object.name) {
                    tracing::warn!(
                        block = object.name,
                        "a block that was given up has reappeared; it is kept, but not read"
                    );
                    continue;
                }
                let written_ns = match self.bucket.modified_ns(&object.name).await {
                    Err(error) if error.kind() == ErrorKind::Missing => continue,
                    written_ns => written_ns?,
                };
                if now_ns.saturating_sub(written_ns) >= ORPHAN_AGE_NS {
                    removed.push(Tombstone { tenant, name: object.name, at_ns: now_ns });
                }
            }
            let count = removed.len();
            if count == 0 || !self.remove_unlisted(removed).await? {
                return Ok(0);
            }
            tracing::info!(objects = count, "marked orphaned objects for deletion");
            self.metrics.orphans.add(count as f64);
            Ok(count)
        })
    }

    /// Commits the tombstones of objects that the catalogue does not list. Returns false if a writer has committed one of them first.
    pub(super) async fn remove_unlisted(&self, removed: Vec<Tombstone>) -> Result<bool> {
        let change = Change { removed, ..Change::default() };
        let are_unlisted = |state: &State| {
            state.has_all_names()
                && !change.removed.iter().any(|object| state.has(&object.tenant, &object.name))
        };
        self.catalogue.commit_when(&change, are_unlisted).await
    }

    /// Tenant of the block `name`, or `None` if the object is not a block of this store.
    fn tenant_of(&self, name: &str) -> Option<Tenant> {
        let mut parts = name.split('/');
        let tenant = Tenant::new(parts.next()?).ok()?;
        let is_ours = parts.next() == Some(self.signal.name()) && name.ends_with(".block");
        (is_ours && parts.count() == 2).then_some(tenant)
    }
}
