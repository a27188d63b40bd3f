//! Checks that exactly one writer succeeds when several create the same object. The catalogues rely on this: otherwise two writers would
//! lose each other's blocks.

use crate::Bucket;
use crate::wrong_setting::proves_wrong_setting;
use base::{ErrorKind, Result};
use bytes::Bytes;
use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use object_store::PutMode;
use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::time::{Instant, timeout};
use xxhash_rust::xxh3::xxh3_64;

/// Name of the object that exists once an object store has passed its check.
pub(crate) const CHECK_NAME: &str = "create-only-check";
/// Name prefix of the objects that the check creates concurrently.
const RACE_NAME: &str = "create-only-check-concurrent";
/// Number of writers that race to create one object, and number of races. In the first race, each writer may still have to connect.
const WRITERS: u8 = 8;
const RACES: usize = 2;
/// How long to wait for the other writers after one has succeeded, in addition to twice the winner's time. Google Cloud Storage rate-limits
/// writes to one object, so the losers may get only throttling responses for a long time.
const RACE_END: Duration = Duration::from_secs(2);

/// A reason for which a store must not be written to. Most are ways in which it fails to create objects only once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Flaw {
    Overwrites,
    /// The store rejects conditional puts. Holds the store's response.
    Rejects(String),
    NotAtomic,
    /// The file system has no hard links. Holds the file system's error.
    NoHardLinks(String),
    /// The installation has moved out of this bucket. Holds the destination bucket.
    MovedAway(String),
    /// A move into this bucket is unfinished. Holds the source bucket.
    Incomplete(String),
}

impl fmt::Display for Flaw {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Overwrites => {
                f.write_str("overwrites objects that must be new (If-None-Match: * is ignored)")
            }
            Self::Rejects(answer) => {
                write!(f, "rejects puts that must create an object (If-None-Match: *; {answer})")
            }
            Self::NotAtomic => f.write_str(
                "lets several writers create one object at the same time (If-None-Match: * is not atomic)",
            ),
            Self::NoHardLinks(cause) => write!(f, "is on a file system without hard links ({cause})"),
            Self::MovedAway(to) => write!(f, "has been out of use since its data moved to {to}"),
            Self::Incomplete(from) => write!(f, "has only an unfinished copy of {from}"),
        }
    }
}

impl Flaw {
    /// Returns the error message that explains why the store at `address` cannot be used.
    pub fn refusal(&self, address: &str) -> String {
        format!("{address} {self}, so data could be lost; {}", self.advice(address))
    }

    /// The remedy for this flaw of the store at `address`.
    pub fn advice(&self, address: &str) -> &'static str {
        match self {
            Self::NoHardLinks(_) => {
                "use a file system with hard links, such as ext4, XFS or NFS, or set trefoil.single_writer: true to let a single server \
                 store its data there"
            }
            Self::MovedAway(_) => {
                "set common.storage to that bucket; to come back with all data, empty this one, and name that one in trefoil.previous_storage"
            }
            Self::Incomplete(_) => {
                "name that bucket in trefoil.previous_storage until `trefoil cluster status` says that the move has ended"
            }
            _ if address.starts_with("s3 ") && address.contains("storage.googleapis.com") => {
                "Google Cloud Storage has conditional puts only in its own API, so configure the bucket in the section gcs instead of s3"
            }
            Self::NotAtomic => {
                "upgrade the store, use one with atomic conditional puts, such as Amazon S3 or SeaweedFS 4.18, or run a single server"
            }
            _ => {
                "use a store with conditional puts, such as Amazon S3 or SeaweedFS, or set trefoil.single_writer: true to run a single \
                 server on this one"
            }
        }
    }
}

impl Bucket {
    /// Like [`Bucket::create`], for writers that may write identical bytes, such as two that delete the same record. An identical object
    /// counts as the caller's own only if an earlier attempt in this call failed and may have created it.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`]; the object may have been created or not.
    pub fn create_unless_taken<'a>(&'a self, name: &'a str, bytes: Bytes) -> BoxFuture<'a, Result<bool>> {
        Box::pin(async move {
            let attempts = AtomicU64::new(0);
            match self.put_new_counting(name, bytes.clone(), &attempts).await {
                Ok(()) => return Ok(true),
                Err(error) if error.kind() == ErrorKind::Conflict => {}
                Err(error) => {
                    let look = Box::pin(self.has_content(name, &bytes));
                    return self.look_after_failure(error, &attempts, look).await;
                }
            }
            // After a retry, the conflict may be with this call's own earlier attempt, so compare the contents. An object that has
            // been deleted since the conflict counts as another writer's.
            Ok(attempts.load(Ordering::Relaxed) > 1 && self.has_content(name, &bytes).await? == Some(true))
        })
    }

    /// Whether the object `name` consists of `bytes`; `None` if it does not exist.
    pub(crate) async fn has_content(&self, name: &str, bytes: &Bytes) -> Result<Option<bool>> {
        match self.get(name).await {
            Err(error) if error.kind() == ErrorKind::Missing => Ok(None),
            existing => Ok(Some(existing? == *bytes)),
        }
    }

    /// Checks whether the store refuses to overwrite the object `name`, which is left in place. This takes one request if the object
    /// exists.
    pub(crate) async fn try_conditional_puts(&self, name: &str) -> Result<Option<Flaw>> {
        // Three attempts are made, because a second success could be caused by a deletion in between.
        for _ in 0..3 {
            match self.send_put(name, Bytes::from_static(b"first"), PutMode::Create).await {
                Ok(()) => {}
                Err(error) if error.kind() == ErrorKind::Conflict => return Ok(None),
                Err(error) if error.kind() == ErrorKind::Invalid => {
                    let answer = crate::write_failures::public_cause(&error);
                    return Ok(Some(Flaw::Rejects(answer.unwrap_or_else(|| error.to_string()))));
                }
                Err(error) => return Err(error),
            }
        }
        Ok(Some(Flaw::Overwrites))
    }

    /// Finds out whether a single writer can use the store.
    pub(crate) async fn try_plain_put(&self) -> Result<()> {
        // This uses GET, because the existence check before a put has no response body that could name a wrong setting.
        match self.get(CHECK_NAME).await {
            Ok(_) => return Ok(()),
            Err(error) if proves_wrong_setting(&error) => return Err(error),
            Err(_) => {}
        }
        self.send_put(CHECK_NAME, Bytes::from_static(b"first"), PutMode::Overwrite).await
    }

    /// Like [`Bucket::race`], but skips the race if a marker object shows that this store has passed, unless `is_doubted` is set.
    pub(crate) async fn race_once_for_store(&self, is_doubted: bool) -> Result<Option<Flaw>> {
        // The name includes a hash of the address, so that a copy of the marker is not valid for another store.
        let passed = &format!("{RACE_NAME}-passed-{:016x}", xxh3_64(self.address().as_bytes()));
        match self.size(passed).await {
            Ok(_) if !is_doubted => return Ok(None),
            Err(error) if error.kind() != ErrorKind::Missing => return Err(error),
            _ => {}
        }
        let flaw = self.race().await?;
        // The object only saves the next process the race, so a failure does no harm.
        let _ = match flaw {
            Some(_) => self.delete(passed).await,
            None => self.send_put(passed, Bytes::from_static(b"passed"), PutMode::Create).await,
        };
        Ok(flaw)
    }

    /// Checks that only one of several concurrent writers can create an object. Some stores check for existence and write in two separate
    /// steps, which is not atomic.
    pub(crate) async fn race(&self) -> Result<Option<Flaw>> {
        for _ in 0..RACES {
            // The name is random, because other nodes may run this check at the same time.
            let name = &format!("{RACE_NAME}-{:016x}", rand::random::<u64>());
            let winners = self.count_winners(name).await;
            // A failed deletion does no harm: the object is small, and nobody reads it.
            let _ = self.delete(name).await;
            if winners? > 1 {
                return Ok(Some(Flaw::NotAtomic));
            }
        }
        Ok(None)
    }

    async fn count_winners(&self, name: &str) -> Result<usize> {
        let put = |writer| self.send_put(name, Bytes::from(vec![writer]), PutMode::Create);
        let mut writers = (0..WRITERS).map(put).collect::<FuturesUnordered<_>>();
        let started = Instant::now();
        // All writers may appear to lose if the response to the winner is lost.
        let mut failure = None;
        loop {
            match writers.next().await {
                Some(Ok(())) => break,
                Some(Err(error)) if error.kind() == ErrorKind::Conflict => {}
                Some(Err(error)) => failure = Some(error),
                None => return failure.map_or(Ok(0), Err),
            }
        }
        let mut winners = 1;
        let others = async {
            while let Some(created) = writers.next().await {
                winners += usize::from(created.is_ok());
            }
        };
        let _ = timeout(RACE_END + 2 * started.elapsed(), others).await;
        Ok(winners)
    }
}
