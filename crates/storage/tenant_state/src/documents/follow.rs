//! Tells owners that keep documents in memory when to read them again, so that no owner needs its own timer.
//!
//! A follower falls behind while the process is paused or starved, and afterwards a request may run before
//! the follower catches up. That request would show a deleted row, or accept a revoked token. So requests
//! call [`Documents::refresh_if_old`] first.

use super::Documents;
use base::Result;
use bucket::ChangeCursor;
use futures_util::future::BoxFuture;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Interval between checks for changes in the bucket. Most checks need no request.
const TICK: Duration = Duration::from_millis(500);

/// Delay before a failed refresh is retried.
const RETRY_PAUSE: Duration = Duration::from_secs(2);

/// A callback that reloads the changed documents, which it finds with [`Documents::watched_versions`].
pub type Refresh<'a> = &'a (dyn Fn() -> BoxFuture<'a, Result<()>> + Sync);

impl Documents {
    /// Runs `refresh` now, and whenever any process has changed one of these documents. Never returns.
    pub fn follow<'a>(&'a self, refresh: Refresh<'a>) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            let mut cursor = ChangeCursor::default();
            let mut known = None;
            let mut failed_at = None::<Instant>;
            loop {
                let began_ns = self.now_ns();
                let is_retry = failed_at.is_some_and(|at| at.elapsed() >= RETRY_PAUSE);
                if self.bucket.may_have_changed(&mut cursor).await || is_retry {
                    // `listed` holds the versions, and whether reads come from the bucket. So owners also
                    // refresh at the end of an outage, even if no version has changed.
                    let listed =
                        self.watched_versions("").await.ok().map(|all| (all, self.check_current().is_ok()));
                    if listed.is_none() || listed != known || failed_at.is_some() {
                        let error = refresh().await.err();
                        if let Some(error) = error.as_ref().filter(|_| failed_at.is_none()) {
                            tracing::warn!(%error, "cannot read the {}; will try again", self.kind.declaration().name);
                        }
                        (known, failed_at) = (listed, error.map(|_| Instant::now()));
                    }
                }
                if failed_at.is_none() {
                    self.freshness.note(began_ns);
                }
                sleep(TICK).await;
            }
        })
    }

    /// Whether these documents were last checked for changes too long ago, or never. Clones share the time of
    /// the last check.
    pub fn is_old(&self) -> bool {
        self.freshness.is_old(self.bucket.clock())
    }

    /// Runs `refresh` if [`Documents::is_old`]. After a failure, this caller and the next ones continue with
    /// the known state; the follower reports the cause.
    pub async fn refresh_if_old<'a>(&'a self, refresh: impl FnOnce() -> BoxFuture<'a, Result<()>>) {
        if self.is_old() {
            self.freshness.ensure(self.bucket.clock(), refresh()).await;
        }
    }
}
