//! The lock on a backup in an object store. It stops a prune from deleting blocks that a running backup depends on.
//!
//! ```text
//! take:  wait until the folder is empty ─▶ add an object ─▶ list; unless it is the only one, delete it and begin again
//! hold:  every 10 s, add an object with a new name, and delete the last one
//! ```
//!
//! A lock object that a waiting process sees under the same name for `EXPIRY` belongs to a process that has
//! died. The waiting process measures that time itself, so no clocks are compared, and the store needs no
//! conditional puts.

use anyhow::{Context as _, Result, bail};
use base::ErrorKind;
use bucket::Bucket;
use std::collections::HashMap;
use std::convert::Infallible;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

const RENEWAL_PAUSE: Duration = Duration::from_secs(10);
/// Timeout for renewing the lock. If it passes, the holder stops its work.
const RENEWAL_TIMEOUT: Duration = Duration::from_secs(20);
/// Other processes take over a lock that has not been renewed for this long. It exceeds the renewal pause plus the renewal timeout.
const EXPIRY: Duration = Duration::from_secs(45);
/// Mean time between two attempts to take the lock.
const PAUSE: Duration = Duration::from_secs(1);

/// Runs `work` while this process holds the lock in `locks`. A lock that has the same `owner` is taken over at once, so only one running
/// process may use that name.
pub async fn with_lease<T>(
    locks: &Bucket,
    owner: Option<&str>,
    work: impl Future<Output = Result<T>>,
) -> Result<T> {
    let mut lease = Lease::take(locks, owner).await?;
    let result = tokio::select! {
        result = work => result,
        Err(error) = lease.hold() => Err(error),
    };
    // If the release fails, the lock expires on its own.
    let _ = timeout(RENEWAL_TIMEOUT, lease.release()).await;
    result
}

struct Lease<'a> {
    locks: &'a Bucket,
    /// Name prefix of this holder's lock objects.
    owner: String,
    name: String,
}

fn random_text() -> String {
    format!("{:016x}", rand::random::<u64>())
}

impl<'a> Lease<'a> {
    async fn take(locks: &'a Bucket, owner: Option<&str>) -> Result<Self> {
        let plain = |owner: &str| owner.replace(|c: char| !c.is_ascii_alphanumeric(), "-");
        let owner = format!("{}.", owner.map_or_else(random_text, plain));
        let mut lease = Self { locks, owner, name: String::new() };
        let mut first_seen = HashMap::new();
        loop {
            let mut live = HashMap::new();
            for object in locks.list("").await? {
                let since = first_seen.remove(&object.name).unwrap_or_else(Instant::now);
                if object.name.starts_with(&lease.owner) || since.elapsed() >= EXPIRY {
                    locks.delete(&object.name).await?;
                } else {
                    live.insert(object.name, since);
                }
            }
            if live.is_empty() {
                lease.add_object().await?;
                if locks.list("").await?.iter().map(|object| &object.name).eq([&lease.name]) {
                    return Ok(lease);
                }
                locks.delete(&lease.name).await?;
            }
            first_seen = live;
            sleep(PAUSE.mul_f64(0.5 + rand::random::<f64>())).await;
        }
    }

    /// Writes a new lock object, and returns the name of the previous one.
    async fn add_object(&mut self) -> Result<String> {
        let name = format!("{}{}", self.owner, random_text());
        self.locks.put(&name, "lock".into()).await?;
        Ok(std::mem::replace(&mut self.name, name))
    }

    /// Returns only when the lock is lost.
    async fn hold(&mut self) -> Result<Infallible> {
        let failure = format!("cannot renew the lock of the backup in the {}", self.locks.address());
        loop {
            sleep(RENEWAL_PAUSE).await;
            timeout(RENEWAL_TIMEOUT, self.renew())
                .await
                .context(failure.clone())?
                .context(failure.clone())?;
        }
    }

    async fn renew(&mut self) -> Result<()> {
        let last = self.add_object().await?;
        match self.locks.size(&last).await {
            Err(error) if error.kind() == ErrorKind::Missing => bail!("another process has taken it"),
            size => size?,
        };
        Ok(self.locks.delete(&last).await?)
    }

    /// Deletes all lock objects of this holder. There can be two, if the work ended during a renewal.
    async fn release(&self) -> Result<()> {
        for object in self.locks.list("").await? {
            if object.name.starts_with(&self.owner) {
                self.locks.delete(&object.name).await?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::Cell;

    #[tokio::test(start_paused = true)]
    async fn one_process_works_at_a_time_however_long_it_takes() {
        let locks = Bucket::memory();
        let working = Cell::new(0);
        let run = || {
            with_lease(&locks, None, async {
                assert_eq!(working.replace(1), 0);
                sleep(EXPIRY * 3).await;
                working.set(0);
                Ok(())
            })
        };
        tokio::try_join!(run(), run(), run()).unwrap();
        assert_eq!(locks.list("").await.unwrap(), []);
    }

    #[tokio::test(start_paused = true)]
    async fn the_lock_of_a_dead_process_expires_unless_its_owner_returns() {
        for (owner, waits) in [("node-1", false), ("node-2", true)] {
            let locks = Bucket::memory();
            let started = Instant::now();
            Lease::take(&locks, Some("node-1")).await.unwrap();
            with_lease(&locks, Some(owner), async { Ok(()) }).await.unwrap();
            assert_eq!(started.elapsed() >= EXPIRY, waits);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_work_stops_when_the_lock_is_lost() {
        let locks = Bucket::memory();
        let work = async {
            locks.delete(&locks.list("").await?[0].name).await?;
            sleep(EXPIRY).await;
            Ok(())
        };
        let error = with_lease(&locks, None, work).await.unwrap_err();
        assert!(format!("{error:#}").contains("another process has taken it"), "{error:#}");
    }
}
