//! Changes documents under contention. This is the only place that retries a write after losing a race to another writer.
//!
//! Within a process, the writers of one document take turns, so only processes compete. The loser of a race
//! reads the document again, and from its second loss on it first backs off for a random time.

use super::{Document, Documents};
use base::{Backoff, Error, Result};
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// A writer that keeps losing races gives up after this time. Waiting for the in-process lock does not count.
const CONTENTION_MAX: Duration = Duration::from_secs(30);

/// Minimum and maximum backoff between attempts.
const PAUSE_MIN: Duration = Duration::from_millis(10);
const PAUSE_MAX: Duration = Duration::from_millis(500);

/// The decision of [`Documents::update`], with the result for its caller.
#[derive(Debug)]
pub enum Edit<T> {
    /// Nothing is written.
    Keep(T),
    /// The document's content is replaced with these bytes.
    Replace(Vec<u8>, T),
}

/// One attempt to change a document, during which no other writer in this process can change it. Every write needs a `Turn`.
#[derive(Clone, Copy, Debug)]
pub struct Turn<'a> {
    documents: &'a Documents,
    pub(crate) name: &'a str,
    is_repeated: bool,
}

/// The locks of the documents that are being changed, by name.
#[derive(Debug, Default)]
pub(super) struct Writers(Mutex<HashMap<String, Arc<tokio::sync::Mutex<()>>>>);

/// A writer that holds or awaits the lock of a document. The last writer of a document removes the lock from
/// the map.
struct Writer<'a> {
    writers: &'a Writers,
    name: &'a str,
    lock: Option<Arc<tokio::sync::Mutex<()>>>,
}

impl Drop for Writer<'_> {
    fn drop(&mut self) {
        let mut locks = self.writers.0.lock();
        self.lock = None;
        if locks.get(self.name).is_some_and(|lock| Arc::strong_count(lock) == 1) {
            locks.remove(self.name);
        }
    }
}

impl Documents {
    /// Reads the document `name`, and writes the content that `edit` returns. `edit` runs again if another
    /// process wrote first. It may then find its own change, because under heavy contention a write can be
    /// stored although it is reported as lost.
    ///
    /// # Errors
    /// Errors of `edit` and of [`Documents::change`].
    pub async fn update<T>(
        &self,
        name: &str,
        edit: impl Fn(Option<Document>) -> Result<Edit<T>>,
    ) -> Result<T> {
        let edit = &edit;
        self.change(name, |turn| async move {
            let present = self.read(name).await?;
            let version = present.as_ref().map_or(0, |present| present.version);
            match edit(present)? {
                Edit::Keep(result) => Ok(Some(result)),
                Edit::Replace(content, result) => {
                    Ok(turn.replace(version, &content).await?.then_some(result))
                }
            }
        })
        .await
    }

    /// Runs `attempt` until it returns a result. `attempt` returns `None` if its write lost a race, or if it needs a newer version to
    /// decide. This suits owners that cache the parsed document and reread it only in a [repeated](Turn::is_repeated) attempt.
    ///
    /// # Errors
    /// Errors of `attempt`; [`base::ErrorKind::Unavailable`] if other processes keep winning.
    pub async fn change<'a, T, F: Future<Output = Result<Option<T>>>>(
        &'a self,
        name: &'a str,
        mut attempt: impl FnMut(Turn<'a>) -> F,
    ) -> Result<T> {
        let writers = &self.part.writers;
        let mut writer = Writer { writers, name, lock: None };
        let lock = writer.lock.insert(writers.0.lock().entry(name.to_owned()).or_default().clone());
        let _turn = lock.lock().await;
        let began = Instant::now();
        let mut backoff = Backoff::new(PAUSE_MIN, PAUSE_MAX);
        let mut is_repeated = false;
        loop {
            if let Some(result) = attempt(Turn { documents: self, name, is_repeated }).await? {
                return Ok(result);
            }
            // The first retry has no pause, because the first loss usually only means that the owner's cached
            // version was old.
            if std::mem::replace(&mut is_repeated, true) {
                if began.elapsed() >= CONTENTION_MAX {
                    return Err(self.contended(name));
                }
                sleep(backoff.pause()).await;
            }
        }
    }

    fn contended(&self, name: &str) -> Error {
        Error::unavailable(format!(
            "other servers have kept changing {}{name} for {} seconds; try again",
            self.bucket.prefix(),
            CONTENTION_MAX.as_secs()
        ))
    }

    /// Deletes the content of all earlier versions of the document `name` from the bucket and the local copy.
    /// The current content is rewritten under higher version numbers.
    ///
    /// # Errors
    /// Errors of [`Documents::update`]; [`base::ErrorKind::Unavailable`] also if a version stays.
    pub fn erase_history<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let write_again = |present: Option<Document>| match present {
                Some(present) => Ok(Edit::Replace(present.content.to_vec(), present.version + 1)),
                None => Ok(Edit::Keep(0)),
            };
            // A write deletes all earlier versions except the previous one, so two writes are needed.
            let first_clean = self.update(name, write_again).await?;
            self.update(name, write_again).await?;
            self.check_deleted_before(name, first_clean).await
        })
    }

    /// Checks that the bucket has no version of `name` before `version`.
    async fn check_deleted_before(&self, name: &str, version: u64) -> Result<()> {
        let stored = self.while_writable(name, Box::pin(self.stored_versions(name))).await?;
        match stored.first().filter(|oldest| **oldest < version) {
            Some(oldest) => Err(Error::unavailable(format!(
                "version {oldest} of {}{name} cannot be deleted; check that the server may delete objects",
                self.bucket.prefix()
            ))),
            None => Ok(()),
        }
    }
}

impl Turn<'_> {
    /// Whether an earlier attempt of this change returned `None`. If so, the owner must first read the newest version.
    pub fn is_repeated(self) -> bool {
        self.is_repeated
    }

    /// Writes the version after `version`, which is 0 for a new document. Returns `false` if another writer was first.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] for content that is too large, [`base::ErrorKind::Unavailable`].
    pub async fn replace(self, version: u64, content: &[u8]) -> Result<bool> {
        self.documents.replace(self.name, version, content).await
    }
}

#[cfg(test)]
mod tests;
