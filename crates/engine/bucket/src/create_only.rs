//! Checks that of several writers that create one object exactly one succeeds. The catalogues rely on it: otherwise two writers lose
//! each other's blocks.

use crate::Bucket;
use base::{Error, ErrorKind, Result};
use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::future::join_all;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::time::timeout;

/// Object that is there once [`Bucket::check_create_only`] has succeeded.
pub(crate) const CHECK_NAME: &str = "create-only-check";
/// Object that is there once [`Bucket::check_concurrent_creates`] has succeeded.
const CONCURRENT_CHECK: &str = "create-only-check-concurrent";
/// Writers that create one object at the same time, and how often they do. The first time, each may have to connect.
const WRITERS: u8 = 8;
const RACES: usize = 2;
/// Timeout for the request of each of these writers.
const RACE_TIMEOUT: Duration = Duration::from_secs(2);

const ADVICE: &str = "so blocks could be lost; use a store that supports conditional writes, such as Amazon S3 or a current MinIO";

impl Bucket {
    /// Like [`Bucket::create`], for writers that may choose equal bytes, as two that delete the same record do. An equal object
    /// counts as the caller's own only if an earlier request of this call has failed, and may have created it.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`]; the object may have been created or not.
    pub fn create_unless_taken<'a>(&'a self, name: &'a str, bytes: Bytes) -> BoxFuture<'a, Result<bool>> {
        Box::pin(async move {
            let attempts = AtomicU64::new(0);
            match self.put_new_counting(name, bytes.clone(), &attempts).await {
                Err(error) if error.kind() == ErrorKind::Conflict => {}
                result => return result.map(|()| true),
            }
            // If the object has been deleted since the conflict, a newer one has replaced it, so the caller must read again
            // anyway.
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

    /// Checks that the store refuses to overwrite an object that must be new. The catalogue relies on it: otherwise two
    /// writers lose each other's blocks. Does nothing once the check has succeeded on this bucket.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`] when the store overwrites, rejects such puts, or has no such bucket and this server has never
    /// used it; otherwise as [`Self::put`].
    pub fn check_create_only(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            if self.inner.backend.directory.is_some() {
                return Ok(());
            }
            let address = self.address();
            let first = self.put_new(CHECK_NAME, Bytes::from_static(b"first")).await;
            match first.as_ref().map_err(Error::kind) {
                Ok(()) => {}
                Err(ErrorKind::Conflict) => return Ok(()),
                Err(ErrorKind::Missing) => {
                    // A proxy also answers 404 while the store behind it is down.
                    if self.was_used().await {
                        return Err(Error::unavailable(format!(
                            "{address} is not found (status 404), although this server has used it before"
                        )));
                    }
                    return Err(Error::invalid(format!(
                        "{address} does not exist; create it, or correct its name and endpoint"
                    )));
                }
                Err(ErrorKind::Invalid) => {
                    let text = format!(
                        "{address} rejects puts that must create an object (If-None-Match: *), {ADVICE}"
                    );
                    return first.map_err(|error| Error::invalid(text).with_source(error));
                }
                Err(_) => return first,
            }
            match self.put_new(CHECK_NAME, Bytes::from_static(b"second")).await {
                Err(error) if error.kind() == ErrorKind::Conflict => return Ok(()),
                second => second?,
            }
            Err(Error::invalid(format!(
                "{address} overwrites objects that must be new (If-None-Match: * is ignored), {ADVICE}"
            )))
        })
    }

    /// Whether the local copy has objects of this bucket.
    async fn was_used(&self) -> bool {
        let Some(copy) = self.local_copy() else { return false };
        copy.folders().await.is_ok_and(|folders| !folders.is_empty())
    }

    /// Checks that only one of several writers that create an object at the same time succeeds. Some stores look first whether it
    /// exists, and replace it later. Does nothing once the check has succeeded on this bucket.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`] when several succeed; otherwise as [`Self::put`].
    pub fn check_concurrent_creates(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            if self.inner.backend.directory.is_some() {
                return Ok(());
            }
            match self.size(CONCURRENT_CHECK).await {
                Err(error) if error.kind() == ErrorKind::Missing => {}
                checked => return checked.map(drop),
            }
            for _ in 0..RACES {
                // Other nodes may start at the same time.
                let name = &format!("{CONCURRENT_CHECK}-{:016x}", rand::random::<u64>());
                let writers = (0..WRITERS).map(|writer| async move {
                    let created = timeout(RACE_TIMEOUT, self.put_new(name, Bytes::from(vec![writer]))).await;
                    created.unwrap_or_else(|_| Err(Error::unavailable(format!("{} is slow", self.address()))))
                });
                let created = join_all(writers).await;
                // A failed deletion does no harm: the object is small, and nobody reads it.
                let _ = self.delete(name).await;
                let winners = created.iter().filter(|created| created.is_ok()).count();
                if winners > 1 {
                    let address = self.address();
                    return Err(Error::invalid(format!(
                        "{address} lets several writers create one object at the same time (If-None-Match: * is not atomic), {ADVICE}"
                    )));
                }
                // Google limits how often one object is written. That does not matter if one writer succeeds.
                let mut failed = created.into_iter().filter_map(Result::err);
                if winners == 0
                    && let Some(error) = failed.find(|error| error.kind() != ErrorKind::Conflict)
                {
                    return Err(error);
                }
            }
            self.put(CONCURRENT_CHECK, Bytes::from_static(b"passed")).await
        })
    }
}
