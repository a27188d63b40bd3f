//! Checks that a store is safe to write to. Every write waits for this check, so a store that is slow or starts late is checked once it
//! responds, and a process that only reads never writes anything.
//!
//! ```text
//! pending ─▶ passed ─▶ pending again, if the catalogue needed a repair
//!    │ └───▶ refused, for the life of the process
//!    └─ an attempt without a clear answer fails the writes that wait for it, and the next write makes another
//! ```

use crate::create_only::Flaw;
use crate::wrong_setting::proves_wrong_setting;
use crate::{Bucket, copy_error};
use base::{Error, ErrorKind, Result};
use config::Config;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::Instant;

/// Grace period in which a store that has just come up may reject the settings. Its bucket and keys are often created only after it starts
/// listening.
const SETUP_TIME: Duration = Duration::from_secs(30);
/// Minimum interval between checks that are triggered by repairs, which come in bursts.
const RECHECK_PAUSE: Duration = Duration::from_secs(600);

/// Which servers write to a bucket. This determines the guarantees that the store must provide.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Writers {
    /// A server with `trefoil.single_writer`, which needs no conditional puts.
    SingleWriter,
    /// A single server, which needs conditional puts.
    #[default]
    SingleServer,
    /// The nodes of a cluster, which need conditional puts that are atomic.
    Cluster,
}

impl Writers {
    /// The writers that `config` describes.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`] for a cluster with `trefoil.single_writer`.
    pub fn of(config: &Config) -> Result<Self> {
        match (config.is_cluster_node(), config.trefoil.single_writer) {
            (false, true) => Ok(Self::SingleWriter),
            (false, false) => Ok(Self::SingleServer),
            (true, false) => Ok(Self::Cluster),
            (true, true) => Err(Error::invalid(
                "trefoil.single_writer is set, but this server is a node of a cluster (memberlist.join_members, common.ring.kvstore or \
                 target), whose nodes would overwrite each other's data; run one server with all roles, or remove the setting and use a \
                 store with conditional puts",
            )),
        }
    }

    const fn name(self) -> &'static str {
        match self {
            Self::SingleWriter => "a single writer",
            Self::SingleServer => "a single server",
            Self::Cluster => "a cluster",
        }
    }
}

/// State of the check of a store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The store has not given a clear answer yet.
    Pending,
    /// The store is safe to write to.
    Passed,
    /// The store cannot be used, for this reason.
    Refused(Arc<str>),
}

/// The state of the store check for one connection. The check counts as passed until [`Bucket::require_check`] is called.
#[derive(Debug)]
pub(crate) struct StoreCheck {
    verdict: watch::Sender<Verdict>,
    /// Whether this process may write. False for a command, because a running server may be the single writer.
    may_write: AtomicBool,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    writers: Writers,
    /// The most recent attempt. It is still running as long as its sender exists.
    attempt: Option<watch::Receiver<Option<Result<()>>>>,
    /// Whether these settings have ever worked; `None` before the first attempt.
    was_used: Option<bool>,
    /// Whether an attempt has ended without a clear answer. The store may then be starting, and gets
    /// `SETUP_TIME`.
    was_away: bool,
    /// The time since which every attempt has failed because of a wrong setting.
    wrong_since: Option<Instant>,
    /// Whether the store passed the check in an earlier process, so that the concurrent-write test can be skipped.
    is_adopted: bool,
    rechecked_at: Option<Instant>,
    /// Whether a move uses this connection to fill the bucket.
    expects_move: bool,
}

impl Default for StoreCheck {
    fn default() -> Self {
        let verdict = watch::Sender::new(Verdict::Passed);
        Self { verdict, may_write: AtomicBool::new(true), state: Mutex::default() }
    }
}

impl Bucket {
    /// Makes all writes wait until the store has passed the check for `writers`.
    pub(crate) fn require_check(&self, writers: Writers) {
        let check = &self.inner.check;
        check.state.lock().writers = writers;
        check.may_write.store(writers != Writers::SingleWriter, Ordering::Release);
        check.verdict.send_replace(Verdict::Pending);
    }

    /// Lets the check pass although a move to this bucket has not ended.
    pub(crate) fn expect_move(&self) {
        self.inner.check.state.lock().expects_move = true;
    }

    /// Follows the state of the check.
    pub fn verdict(&self) -> watch::Receiver<Verdict> {
        self.inner.check.verdict.subscribe()
    }

    /// Waits until the store is refused, which may be never, and returns the reason.
    pub fn refusal(&self) -> BoxFuture<'_, Error> {
        Box::pin(async move {
            let mut verdict = self.verdict();
            loop {
                if let Verdict::Refused(reason) = &*verdict.borrow_and_update() {
                    return Error::invalid(&**reason);
                }
                // This bucket keeps the sender alive.
                let _ = verdict.changed().await;
            }
        })
    }

    /// Returns a text that identifies the store and the check that it passed, or `None` if it has not passed yet.
    pub fn passed_check(&self) -> Option<String> {
        let has_passed = *self.inner.check.verdict.borrow() == Verdict::Passed;
        has_passed.then(|| self.passed_text())
    }

    /// Skips the costly part of the check if `text` is the [`Bucket::passed_check`] of an earlier process. A
    /// text from another store is ignored.
    pub fn adopt_passed_check(&self, text: &str) {
        if text == self.passed_text() {
            self.inner.check.state.lock().is_adopted = true;
        }
    }

    fn passed_text(&self) -> String {
        format!("{} is safe for {}", self.address(), self.inner.check.state.lock().writers.name())
    }

    /// Whether objects are created without conditional puts, so that only one process may write.
    pub fn is_single_writer(&self) -> bool {
        self.inner.backend.single_writer.is_some()
    }

    /// Lets this process write although the bucket [is for a single writer](Bucket::is_single_writer). The caller must make sure that
    /// no other process does.
    pub fn become_writer(&self) {
        self.inner.check.may_write.store(true, Ordering::Release);
    }

    /// Fails if this process must leave all changes to the single writer.
    pub(crate) fn check_is_writer(&self) -> Result<()> {
        if self.inner.check.may_write.load(Ordering::Acquire) {
            return Ok(());
        }
        let address = self.address();
        Err(Error::unavailable(format!(
            "only the server may change {address}, because trefoil.single_writer is set"
        )))
    }

    /// Waits until it is safe to put. Every failure is reported as an outage, so that the caller keeps its data.
    pub(crate) async fn admit_put(&self) -> Result<()> {
        self.check_is_writer()?;
        self.check().await.map_err(|error| match error.kind() {
            ErrorKind::Unavailable => error,
            _ => Error::unavailable(error.to_string()),
        })
    }

    /// Checks the store unless there already is a verdict. Concurrent callers share one attempt, which continues even if they are
    /// cancelled.
    ///
    /// Fails with [`ErrorKind::Invalid`] if the store is rejected, because it could lose data or because a
    /// setting that has never worked is provably wrong. Fails with [`ErrorKind::Unavailable`] if the store
    /// gave no clear answer.
    pub fn check(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let verdict = self.inner.check.verdict.borrow().clone();
            match verdict {
                Verdict::Passed => return Ok(()),
                Verdict::Refused(reason) => return Err(Error::invalid(&*reason)),
                Verdict::Pending => {}
            }
            let mut attempt = self.join_attempt();
            // An attempt that has ended without a result is handled below.
            let _ = attempt.wait_for(Option::is_some).await;
            match &*attempt.borrow() {
                Some(result) => result.as_ref().copied().map_err(copy_error),
                None => Err(Error::unavailable(format!("the check of {} was interrupted", self.address()))),
            }
        })
    }

    /// Checks the store again before the next put, because it has lost or replaced an entry of the catalogue.
    pub(crate) fn doubt_check(&self) {
        let check = &self.inner.check;
        let mut state = check.state.lock();
        let is_due = state.rechecked_at.is_none_or(|at| at.elapsed() >= RECHECK_PAUSE);
        // A bucket that needs no check has made no attempt.
        if is_due && state.attempt.is_some() && *check.verdict.borrow() == Verdict::Passed {
            state.rechecked_at = Some(Instant::now());
            check.verdict.send_replace(Verdict::Pending);
        }
    }

    /// Returns a receiver for the result of the running attempt, and starts an attempt if none is running.
    fn join_attempt(&self) -> watch::Receiver<Option<Result<()>>> {
        let mut state = self.inner.check.state.lock();
        let is_running = |attempt: &&watch::Receiver<Option<Result<()>>>| {
            attempt.has_changed().is_ok() && attempt.borrow().is_none()
        };
        if let Some(attempt) = state.attempt.as_ref().filter(is_running) {
            return attempt.clone();
        }
        let (sender, attempt) = watch::channel(None);
        let root = self.root();
        base::task::spawn_job("bucket_check", async move {
            if root.inner.check.state.lock().was_used.is_none() {
                let was_used = root.has_local_objects().await;
                root.inner.check.state.lock().was_used = Some(was_used);
            }
            let found = root.find_flaw().await;
            sender.send_replace(Some(root.judge(found)));
        });
        state.attempt.insert(attempt).clone()
    }

    async fn has_local_objects(&self) -> bool {
        let Some(copy) = self.local_copy() else { return false };
        copy.folders().await.is_ok_and(|folders| !folders.is_empty())
    }

    async fn find_flaw(&self) -> Result<Option<Flaw>> {
        let flaw = self.find_flaw_of_store().await?;
        let knows_of_move = self.previous().is_some() || self.inner.check.state.lock().expects_move;
        if flaw.is_some() || knows_of_move || self.local_directory().is_some() {
            return Ok(flaw);
        }
        crate::moving::find_flaw(self).await
    }

    async fn find_flaw_of_store(&self) -> Result<Option<Flaw>> {
        let (writers, is_adopted, is_doubted) = {
            let state = self.inner.check.state.lock();
            (state.writers, state.is_adopted, state.rechecked_at.is_some())
        };
        match (writers, self.local_directory()) {
            (Writers::SingleWriter, Some(_)) => Ok(None),
            (Writers::SingleWriter, None) => self.try_plain_put().await.map(|()| None),
            (_, Some(directory)) => {
                self.check_mount().await?;
                let directory = directory.to_owned();
                base::task::run_blocking(move || crate::hard_links::find_flaw(&directory)).await
            }
            (_, None) => {
                let flaw = self.try_conditional_puts(crate::create_only::CHECK_NAME).await?;
                // The race of concurrent writers is needed only in a cluster. It is skipped if an earlier
                // process passed it, unless `doubt_check` has since asked for a new check.
                if flaw.is_some() || writers == Writers::SingleServer || is_adopted && !is_doubted {
                    return Ok(flaw);
                }
                self.race_once_for_store(is_doubted).await
            }
        }
    }

    /// Derives the verdict from the result of an attempt.
    fn judge(&self, found: Result<Option<Flaw>>) -> Result<()> {
        let check = &self.inner.check;
        let address = self.address();
        let mut state = check.state.lock();
        let reason = match found {
            Ok(None) => {
                state.was_used = Some(true);
                // A rejection is final, even if an attempt that was already running passes afterwards.
                check.verdict.send_if_modified(|verdict| {
                    let is_pending = *verdict == Verdict::Pending;
                    if is_pending {
                        *verdict = Verdict::Passed;
                    }
                    is_pending
                });
                return Ok(());
            }
            Ok(Some(flaw)) => flaw.refusal(address),
            // A proxy also answers 404 while the store behind it is down, and a key that has worked can be restored.
            Err(error) if error.kind() == ErrorKind::Missing || proves_wrong_setting(&error) => {
                let text = match (error.kind(), state.was_used) {
                    (ErrorKind::Missing, Some(true)) => {
                        format!(
                            "{address} is not found (status 404), although this server has used it before"
                        )
                    }
                    (ErrorKind::Missing, _) => {
                        format!("{address} does not exist; create it, or correct its name and endpoint")
                    }
                    _ => error.to_string(),
                };
                let lasted = state.wrong_since.get_or_insert_with(Instant::now).elapsed();
                // Settings that have worked before never lead to a refusal. A store that has just come up is
                // refused only after `SETUP_TIME`.
                if state.was_used == Some(true) || state.was_away && lasted < SETUP_TIME {
                    return Err(Error::unavailable(text));
                }
                text
            }
            Err(error) => {
                (state.was_away, state.wrong_since) = (true, None);
                let is_outage = error.kind() == ErrorKind::Unavailable;
                return Err(if is_outage { error } else { Error::unavailable(error.to_string()) });
            }
        };
        check.verdict.send_replace(Verdict::Refused(reason.as_str().into()));
        Err(Error::invalid(reason))
    }

    /// Moves the start of the setup grace period into the past, so that it has expired.
    #[cfg(test)]
    pub(crate) fn end_setup_time(&self) {
        let since = &mut self.inner.check.state.lock().wrong_since;
        *since = since.map(|since| since - SETUP_TIME);
    }
}
