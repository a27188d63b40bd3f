//! Keeps the catalogue in the local copy of the bucket: an outline of a recent state, and the later entries
//! under their usual names.
//!
//! A server starts from this copy while the bucket is unavailable, and uses it to notice what the bucket has
//! lost. Errors in the copy are only logged.

use super::load::LogObject;
use super::outline::{OUTLINE_BLOCKS, OUTLINE_ENTRIES};
use super::{Catalogue, ObjectKind, State, key_prefix, object_name, parse_name};
use base::Result;
use bucket::{Bucket, OtherServers};
use bytes::Bytes;
use model::BoxFuture;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Maximum number of blocks of the local outline, which is about a megabyte. The bucket has outlines of larger catalogues.
const BLOCKS_MAX: usize = 2 * OUTLINE_BLOCKS;

/// Status of the local copy.
#[derive(Debug, Default)]
pub(super) struct LocalStatus {
    /// Whether the state was read from a copy that had an outline and all entries after it.
    was_whole: AtomicBool,
    /// Whether the copy needs a new outline, because the last write failed or was interrupted.
    lacks_outline: AtomicBool,
    /// Held while an outline is written.
    writing: tokio::sync::Mutex<()>,
}

impl Catalogue {
    /// Whether the state can be trusted to list all blocks. After a start without the bucket, this is false
    /// until the bucket's log has been read, unless the local copy was complete and no other server uses the
    /// bucket.
    pub fn is_confirmed(&self) -> bool {
        self.is_read()
            || self.local.was_whole.load(Ordering::Acquire)
                && self.bucket.other_servers() == OtherServers::None
    }

    /// Whether the log in the bucket has been read. This is false after [`Catalogue::open_local`], and
    /// nothing may be dropped or deleted until it becomes true.
    pub fn is_read(&self) -> bool {
        !self.is_unread.load(Ordering::Acquire)
    }

    /// Takes the state from the local copy, or an empty one if it has none. Returns false if the bucket has no local copy.
    pub fn open_local(&self) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            let Some(copy) = self.bucket.local_copy() else { return false };
            self.log.lock().await.is_opening = true;
            self.is_unread.store(true, Ordering::Release);
            match self.read_local(&copy).await {
                Ok(is_whole) => self.local.was_whole.store(is_whole, Ordering::Release),
                Err(error) => tracing::warn!(%error, "cannot read all of the local copy of the catalogue"),
            }
            true
        })
    }

    /// Whether [`Catalogue::open_local`] has found a state, so that this disk has used the bucket before.
    pub(crate) fn was_opened_from_copy(&self) -> bool {
        self.local.was_whole.load(Ordering::Acquire)
    }

    /// The last state in `copy`, which is the local copy of another bucket.
    pub(crate) async fn state_in_copy(&self, copy: &Bucket) -> Result<Arc<State>> {
        let other = Self::new(copy.clone(), self.signal, String::new(), self.clock.clone());
        other.read_local(copy).await.map(|_| other.state())
    }

    async fn read_local(&self, copy: &Bucket) -> Result<bool> {
        let Some(state) = self.newest_outline(copy).await? else { return Ok(false) };
        let first = state.sequence;
        self.state.store(Arc::new(state));
        let listed = copy.list(&key_prefix(self.signal)).await?;
        let last = listed.iter().filter_map(|object| Some(parse_name(self.signal, &object.name)?.0)).max();
        for sequence in first + 1..=last.unwrap_or(0) {
            self.apply_entry(&self.read_object(copy, (sequence, ObjectKind::Entry)).await?);
        }
        Ok(true)
    }

    /// Writes `entry` to the local copy.
    pub(super) async fn keep_entry(&self, entry: &LogObject) {
        let Some(copy) = self.bucket.local_copy() else { return };
        let name = object_name(self.signal, entry.id.0, ObjectKind::Entry);
        let kept = replace(&copy, &name, entry.bytes.clone()).await;
        self.give_up_unless(&copy, kept).await;
    }

    /// Calls [`Catalogue::keep_state`] after every 64th entry, and after a failure.
    pub(super) async fn keep_state_if_due(&self) {
        let lacks_outline = self.local.lacks_outline.load(Ordering::Relaxed);
        if lacks_outline || self.state().sequence.is_multiple_of(OUTLINE_ENTRIES) {
            self.keep_state().await;
        }
    }

    /// Writes an outline of the state to the local copy, and deletes what it replaces.
    pub(super) fn keep_state(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let Some(copy) = self.bucket.local_copy() else { return };
            let _turn = self.local.writing.lock().await;
            // The flag stays if this future is dropped.
            self.local.lacks_outline.store(true, Ordering::Relaxed);
            let state = self.state();
            let kept = async {
                let name = self.outline_name(state.sequence);
                replace(&copy, &name, self.encode_outline(&state, BLOCKS_MAX).await?).await?;
                for object in copy.list(&key_prefix(self.signal)).await? {
                    // Keep the entries that follow the outline: another task may have applied some in the
                    // meantime.
                    let behind = state.sequence + 1..=self.state().sequence + 1;
                    let is_behind =
                        parse_name(self.signal, &object.name).is_some_and(|id| behind.contains(&id.0));
                    if !is_behind && object.name != name {
                        copy.delete(&object.name).await?;
                    }
                }
                self.local.lacks_outline.store(false, Ordering::Relaxed);
                Ok(())
            };
            self.give_up_unless(&copy, kept.await).await;
        })
    }

    /// If `kept` is an error, deletes the outlines, so that the next start does not mistake an older state
    /// for the newest.
    async fn give_up_unless(&self, copy: &Bucket, kept: Result<()>) {
        let Err(error) = kept else { return };
        tracing::warn!(%error, "cannot write the local copy of the catalogue; a start without the bucket would find no blocks");
        self.local.lacks_outline.store(true, Ordering::Relaxed);
        for object in copy.list(&self.outline_prefix()).await.unwrap_or_default() {
            let _ = copy.delete(&object.name).await;
        }
    }
}

/// Writes an object, replacing any existing one, which may be damaged or belong to a lost log.
async fn replace(copy: &Bucket, name: &str, bytes: Bytes) -> Result<()> {
    if !copy.create(name, bytes.clone()).await? {
        copy.delete(name).await?;
        copy.put(name, bytes).await?;
    }
    Ok(())
}
