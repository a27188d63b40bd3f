//! Creates objects in a store without conditional puts, by checking that the name is free and then writing. This is safe as long as only
//! one process writes.
//!
//! A put that got no response may still arrive later, and would overwrite a newer object with the same name. So the name stays reserved for
//! that put's content. The next writer of the name completes the earlier put, and is told that the name is taken.

use super::Backend;
use bytes::Bytes;
use object_store::path::Path;
use object_store::{Error, ObjectStoreExt as _, PutMode, Result};
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Mutex;
use tokio::time::Instant;
use xxhash_rust::xxh3::xxh3_128;

/// Time after which a put cannot arrive any more, because S3 rejects its signature.
const ARRIVAL_TIME_MAX: Duration = Duration::from_secs(900);
/// Limits on the size and number of unanswered puts whose content is kept. Larger objects are blocks, whose names are derived from their
/// content.
const KEPT_BYTES_MAX: usize = 1 << 20;
const KEPT_PUTS_MAX: usize = 32;

/// The lock that serialises the writers of one name. It holds the last put if that got no response.
type Slot = Arc<Mutex<Option<UnansweredPut>>>;

/// The names that are being created or are reserved.
#[derive(Debug, Default)]
pub struct SingleWriter(parking_lot::Mutex<HashMap<Path, Slot>>);

#[derive(Debug)]
struct UnansweredPut {
    sent_at: Instant,
    hash: u128,
    content: Option<Bytes>,
}

impl SingleWriter {
    /// Makes one attempt to create an object in `backend`.
    pub async fn create(&self, backend: &Backend, path: &Path, bytes: Bytes) -> Result<()> {
        let (slot, has_room) = self.slot(path);
        let mut unanswered = slot.lock().await;
        let taken = || Error::AlreadyExists { path: path.to_string(), source: "the name is taken".into() };
        match backend.store.head(path).await {
            Ok(_) => {
                *unanswered = None;
                return Err(taken());
            }
            Err(Error::NotFound { .. }) => {}
            Err(error) => return Err(error),
        }
        let own_hash = xxh3_128(&bytes);
        // If a put with other content may still arrive, send that content again instead of ours. If it was
        // not kept, fail.
        let (hash, bytes) = match &*unanswered {
            Some(earlier) if earlier.hash != own_hash => {
                let source = "an earlier put of this name got no answer, and may still arrive".into();
                (
                    earlier.hash,
                    earlier.content.clone().ok_or(Error::Generic { store: "single writer", source })?,
                )
            }
            _ => (own_hash, bytes),
        };
        let was_kept = unanswered.as_ref().is_some_and(|earlier| earlier.content.is_some());
        let content = (was_kept || has_room && bytes.len() <= KEPT_BYTES_MAX).then(|| bytes.clone());
        // Record the put before sending it, so that the name stays reserved if the upload fails or is
        // cancelled.
        *unanswered = Some(UnansweredPut { sent_at: Instant::now(), hash, content });
        backend.upload(path, bytes, PutMode::Overwrite).await?;
        *unanswered = None;
        if hash == own_hash { Ok(()) } else { Err(taken()) }
    }

    /// Ends the reservation of a name whose object was deleted, so that no later put brings that object back.
    pub fn release(&self, path: &Path) {
        if let Some(slot) = self.0.lock().get(path)
            && let Ok(mut unanswered) = slot.try_lock()
        {
            *unanswered = None;
        }
    }

    /// Returns the slot of `path`, and whether there is room to keep the content of another put. Also removes
    /// the slots that are neither in use nor reserved.
    fn slot(&self, path: &Path) -> (Slot, bool) {
        let is_reserved = |slot: &Slot| {
            slot.try_lock()
                .is_ok_and(|put| put.as_ref().is_some_and(|put| put.sent_at.elapsed() < ARRIVAL_TIME_MAX))
        };
        let mut slots = self.0.lock();
        slots.retain(|_, slot| Arc::strong_count(slot) > 1 || is_reserved(slot));
        let has_content = |slot: &&Slot| {
            slot.try_lock().is_ok_and(|put| put.as_ref().is_some_and(|put| put.content.is_some()))
        };
        let has_room = slots.values().filter(has_content).count() < KEPT_PUTS_MAX;
        (slots.entry(path.clone()).or_default().clone(), has_room)
    }
}
