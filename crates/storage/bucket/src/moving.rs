//! Moves an installation from `trefoil.previous_storage`, or from its directory, to `common.storage` while it runs.
//!
//! Exactly one bucket is in use at any time, so no query misses rows. All processes use the previous bucket while one process copies its
//! objects. Then all processes pause their writes, the copier makes both buckets equal, and all processes switch:
//!
//! ```text
//! running ─▶ paused ─▶ switched
//!    ▲──────────┘ if a member is slow, goes down or starts
//! ```
//!
//! Each transition is an object that only one process can create, so all processes agree on whether a pause ended with the switch.
//! `docs/internals/design/moves.md` explains the design.

mod directory;
mod route;
mod steps;
mod synchronize;
mod target;

pub use directory::{current_directory, earlier_directory, prepare_move};
pub(crate) use route::Route;
pub(crate) use steps::find_flaw;

use crate::Bucket;
use base::{Backoff, Error, ErrorKind, Result, Warning, Warnings};
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use route::Side;
use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use steps::{Position, Step};
use synchronize::{Synchronizer, Writes};
use tokio::time::{Instant, sleep, timeout};

/// Folder of the objects that describe a move, in both buckets. It is not copied.
const FOLDER: &str = "cluster/move";

/// Interval at which a process polls for the next step of the move.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Time allowed for a process that is not yet a member to notice a pause.
const NOTICE_TIME: Duration = Duration::from_secs(2);
/// Time that the members have to finish their writes and confirm a pause.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(20);
/// Maximum duration of a write pause. Listing both buckets must fit into this time.
const PAUSE_MAX: Duration = Duration::from_secs(300);
/// After this many copy passes, writes are paused even if the last pass still had a lot to copy.
const PASSES_MAX: usize = 10;
/// Shortest and longest time before the next attempt after a failure.
const RETRY_PAUSE: Duration = Duration::from_secs(2);
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(60);
/// How long a move may keep failing, or keep waiting for members, before a persistent warning is raised.
const FAILURE_PATIENCE: Duration = Duration::from_secs(120);
const WAIT_PATIENCE: Duration = Duration::from_secs(3600);
/// A series of failures ends after this long without a failure. During a long copy, there is no other sign of success.
const RECOVERY_TIME: Duration = Duration::from_secs(900);
/// Interval at which a server that still names the previous bucket puts back a lost mark of the arrival.
const ARRIVAL_CHECK_INTERVAL: Duration = Duration::from_secs(60);

static FAILING: Warning = Warning {
    cause: "the move to another bucket fails, so the previous bucket stays in use",
    fix: "repair the cause in this node's log, or configure the previous bucket as common.storage again",
};

static WAITING: Warning = Warning {
    cause: "the move to another bucket has waited for some nodes for an hour",
    fix: "start all nodes with the same common.storage and trefoil.previous_storage, or end the wait for a lost node with \
          `trefoil cluster forget NODE`",
};

/// One process's view of the processes that may write to the bucket.
#[derive(Clone, Debug, Default)]
pub struct Participants {
    /// This process.
    pub own: Process,
    /// The running processes, including this one.
    pub running: BTreeSet<Process>,
    /// Names of the members that may be running but cannot take part now, and of other things to wait for.
    pub absent: Vec<String>,
}

/// One incarnation of a node, from its start to its exit.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Process {
    /// Name of the node.
    pub node: Arc<str>,
    /// A number that differs for each start of the node.
    pub incarnation: u64,
}

impl Process {
    /// Returns an identifier that is safe to use in an object name, whatever the node's name is.
    fn key(&self) -> String {
        format!("{:016x}-{}", xxhash_rust::xxh3::xxh3_64(self.node.as_bytes()), self.incarnation)
    }
}

/// A callback that returns the current participants.
pub type ParticipantSource = Box<dyn Fn() -> Participants + Send + Sync>;

/// A function that returns the names of all blocks that the catalogues in a bucket list.
pub type BlockLister = for<'a> fn(&'a Bucket) -> BoxFuture<'a, Result<Vec<String>>>;

/// A server's part in the move of its bucket.
pub struct Move {
    route: Arc<Route>,
    list_blocks: BlockLister,
    participants: OnceLock<ParticipantSource>,
    warnings: Warnings,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The current step of the move, or the thing that it waits for, as a phrase for the status message.
    activity: String,
    /// Times of the first and the last failure in a series.
    failures: Option<(Instant, Instant)>,
    waiting_since: Option<Instant>,
}

impl Bucket {
    /// Makes this process a server that takes part in the move. `None` without a previous bucket. Call it before the first request.
    pub fn join_move(&self, warnings: &Warnings, list_blocks: BlockLister) -> Option<Arc<Move>> {
        let route = self.inner.route.get()?.clone();
        route.become_server();
        let state =
            Mutex::new(State { activity: "looking for the other nodes".to_owned(), ..State::default() });
        Some(Arc::new(Move {
            route,
            list_blocks,
            participants: OnceLock::new(),
            warnings: warnings.clone(),
            state,
        }))
    }

    /// Runs the move-related checks of a starting server, without starting a move.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`] if the move is impossible, or if a move forbids the use of this bucket; errors of the buckets.
    pub fn check_moves(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            match self.inner.route.get() {
                Some(route) if route.side().await? == Side::Previous => {
                    target::inspect(route).await.map(drop)
                }
                Some(_) => Ok(()),
                None => find_flaw(self)
                    .await?
                    .map_or(Ok(()), |flaw| Err(Error::invalid(flaw.refusal(self.address())))),
            }
        })
    }

    /// Whether this process may still be using the previous bucket.
    pub fn is_moving(&self) -> bool {
        self.inner.route.get().is_some_and(|route| route.known_side() != Some(Side::New))
    }

    /// The bucket of `trefoil.previous_storage`, or the directory from which the server moves.
    pub fn previous(&self) -> Option<&Self> {
        self.inner.route.get().map(|route| &route.previous)
    }

    /// Address and prefix, for messages.
    fn place(&self) -> String {
        match self.inner.root.as_str() {
            "" => self.address().to_owned(),
            root => format!("{} with the prefix {root}", self.address()),
        }
    }
}

impl Move {
    /// Checks both buckets.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`] if the move is impossible with these settings; errors of the buckets.
    pub fn check(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            if self.route.side().await? == Side::Previous {
                target::claim(&self.route).await?;
            }
            Ok(())
        })
    }

    /// Lets this process confirm pauses and copy objects. Until then it only obeys pauses.
    pub fn set_participants(&self, participants: ParticipantSource) {
        let _ = self.participants.set(participants);
    }

    /// A sentence about the state of the move.
    pub fn note(&self) -> String {
        let from = self.route.previous.place();
        let to = self.route.new.place();
        match self.route.known_side() {
            Some(Side::New) if self.route.is_from_directory() => {
                format!("the move has ended, and all data is in {to}; {from} can be deleted")
            }
            Some(Side::New) => {
                format!(
                    "the move has ended, and all data is in {to}; remove trefoil.previous_storage, which is not used any more"
                )
            }
            _ => format!("moving to {to}, while {from} stays in use: {}", self.state.lock().activity),
        }
    }

    /// Takes part in the move. Returns when this process uses the new bucket.
    pub fn run(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let mut copier = Synchronizer::new(&self.route.previous, &self.route.new);
            let mut backoff = Backoff::new(RETRY_PAUSE, RETRY_PAUSE_MAX);
            // The first read of the bucket ends any pause in progress, because this process has not confirmed it.
            self.repeat(|| self.route.side()).await;
            let mut position = Position::default();
            let mut pause_guard = None;
            while self.route.known_side() == Some(Side::Previous) {
                // Each branch cancels its work when the next step appears, so no copy is running when this process confirms a pause.
                position = match &position.step {
                    Step::Run => {
                        pause_guard = None;
                        tokio::select! {
                            next = self.next_position(&position) => next,
                            () = self.prepare_pause(&position, &mut copier, &mut backoff) => continue,
                        }
                    }
                    Step::Pause { copier: key } => {
                        let pausing = async {
                            if pause_guard.is_none() {
                                pause_guard = Some(self.route.pause_writes().await);
                            }
                            self.serve_pause(&position, key, &mut copier).await;
                            std::future::pending().await
                        };
                        tokio::select! {
                            next = self.next_position(&position) => next,
                            () = self.watch_pause(&position, key) => continue,
                            () = pausing => continue,
                        }
                    }
                    Step::Switch { .. } => {
                        if pause_guard.is_none() {
                            pause_guard = Some(self.route.pause_writes().await);
                        }
                        self.repeat(|| self.route.switch(&position.step)).await;
                        continue;
                    }
                };
            }
            drop(pause_guard);
            self.note_failure(None);
            self.note_waiting(false);
            tracing::info!("{}", self.note());
        })
    }

    /// Puts the mark of the arrival back whenever the new bucket loses it, because a node with a new disk would wait for the previous
    /// bucket. Call it after [`Move::run`]. Never returns.
    pub fn keep_arrival(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            loop {
                sleep(ARRIVAL_CHECK_INTERVAL).await;
                if let Err(error) = self.route.arrive().await {
                    tracing::debug!(%error, "cannot check the mark of the move");
                }
            }
        })
    }

    /// Waits for a step after `known`.
    async fn next_position(&self, known: &Position) -> Position {
        loop {
            match self.route.read_position().await {
                // A previous bucket that has been emptied must not end a pause.
                Ok(position) if position.number > known.number => return position,
                Ok(_) => {}
                // The server's own requests already report an outage.
                Err(error) => tracing::debug!(%error, "cannot read the state of the move"),
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Registers this process in the new bucket. If it is the copier, it then copies the objects and requests
    /// a pause. Returns only if both storage settings refer to the same objects; otherwise `run` cancels it
    /// when the next step appears.
    async fn prepare_pause(&self, position: &Position, copier: &mut Synchronizer<'_>, backoff: &mut Backoff) {
        loop {
            if self.state.lock().failures.is_some() {
                sleep(backoff.pause()).await;
            }
            match self.try_to_prepare_pause(position, copier).await {
                Ok(()) if self.route.known_side() == Some(Side::New) => return,
                Ok(()) => std::future::pending().await,
                Err(error) => self.note_failure(Some(&error)),
            }
        }
    }

    async fn try_to_prepare_pause(&self, position: &Position, copier: &mut Synchronizer<'_>) -> Result<()> {
        if target::claim(&self.route).await?.is_none() {
            return Ok(());
        }
        let own = self.wait_for_turn().await?;
        for _ in 0..PASSES_MAX {
            let work =
                copier.pass(Writes::Running, &|progress| self.set_activity(progress.to_string())).await?;
            if work.is_small() {
                break;
            }
        }
        // Writes are not paused for a switch that cannot take place.
        self.complete_copy(copier, Writes::Running).await?;
        // Members may have changed during a long copy.
        self.wait_for_turn().await?;
        position.append(&self.route.previous, &Step::Pause { copier: own.key() }).await
    }

    /// Makes a pass, and fails unless each block that the catalogue had before it is intact in the new bucket.
    async fn complete_copy(&self, copier: &mut Synchronizer<'_>, writes: Writes) -> Result<()> {
        let blocks = (self.list_blocks)(&self.route.previous).await?;
        copier.pass(writes, &|_| {}).await?;
        copier.check_arrival(&blocks)
    }

    /// Waits until all members have registered in the new bucket, and this process is the copier, which is
    /// the first of the running processes in sort order. Returns this process.
    async fn wait_for_turn(&self) -> Result<Process> {
        loop {
            if let Some(get) = self.participants.get() {
                let registered = target::register(&self.route.new, &get().own).await?;
                let Participants { own, running, absent } = get();
                let unregistered = running.iter().filter(|process| !registered.contains(&process.key()));
                let awaited: Vec<&str> = unregistered
                    .map(|process| &*process.node)
                    .chain(absent.iter().map(String::as_str))
                    .collect();
                self.note_waiting(!awaited.is_empty());
                match running.first().filter(|_| awaited.is_empty()) {
                    Some(copier) if *copier == own => return Ok(own),
                    Some(copier) => self.set_activity(format!("{} copies the objects", copier.node)),
                    None => self.set_activity(format!("waiting for {}", awaited.join(", "))),
                }
                self.note_failure(None);
            }
            sleep(2 * POLL_INTERVAL).await;
        }
    }

    /// Confirms the pause at `position`. If this process is the copier, it then copies the last objects and
    /// ends the pause: with `Switch`, or with `Run` after a failure.
    async fn serve_pause(&self, position: &Position, copier_key: &str, copier: &mut Synchronizer<'_>) {
        self.set_activity("writes wait while the last objects are copied".to_owned());
        let Some(participants) = self.participants.get() else { return };
        let previous = &self.route.previous;
        let own_key = participants().own.key();
        self.repeat(|| position.confirm(previous, &own_key)).await;
        if own_key != copier_key {
            return;
        }
        let step = self.finish_copy(position, participants, copier).await.unwrap_or_else(|error| {
            self.note_failure(Some(&error));
            Step::Run
        });
        self.repeat(|| position.append(previous, &step)).await;
    }

    /// Makes the buckets equal while writes are paused, and returns the `Switch` step.
    async fn finish_copy(
        &self,
        position: &Position,
        participants: &ParticipantSource,
        copier: &mut Synchronizer<'_>,
    ) -> Result<Step> {
        let unconfirmed = async || {
            let confirmed = position.confirmations(&self.route.previous).await?;
            let Participants { running, mut absent, .. } = participants();
            let running = running.into_iter().filter(|process| !confirmed.contains(&process.key()));
            absent.extend(running.map(|process| process.node.to_string()));
            Ok::<_, Error>((!absent.is_empty()).then(|| absent.join(", ")))
        };
        let late =
            |names| Error::unavailable(format!("{names} did not pause writes within {CONFIRM_TIMEOUT:?}"));
        let deadline = Instant::now() + CONFIRM_TIMEOUT;
        sleep(NOTICE_TIME).await;
        while let Some(names) = unconfirmed().await? {
            if Instant::now() >= deadline {
                return Err(late(names));
            }
            sleep(POLL_INTERVAL / 4).await;
        }
        let changed = || Error::new(ErrorKind::Conflict, "the new bucket has changed during the move");
        let claim = target::claim(&self.route).await?.ok_or_else(changed)?;
        self.complete_copy(copier, Writes::Paused).await?;
        match unconfirmed().await? {
            Some(names) => Err(late(names)),
            None => Ok(Step::Switch { claim: claim.id, to: self.route.new.place() }),
        }
    }

    /// Ends the pause at `position` if it lasts too long, or if its copier has gone. Never returns.
    async fn watch_pause(&self, position: &Position, copier_key: &str) {
        let copier_has_gone = async {
            let is_running =
                |get: &ParticipantSource| get().running.iter().any(|one| one.key() == copier_key);
            while self.participants.get().is_none_or(is_running) {
                sleep(POLL_INTERVAL).await;
            }
        };
        if timeout(PAUSE_MAX, copier_has_gone).await.is_err() {
            let text = format!("the last objects were not copied within {PAUSE_MAX:?}");
            self.note_failure(Some(&Error::unavailable(text)));
        }
        self.repeat(|| position.append(&self.route.previous, &Step::Run)).await;
        std::future::pending().await
    }

    /// Calls `attempt` until it succeeds.
    async fn repeat<T, F: Future<Output = Result<T>>>(&self, attempt: impl Fn() -> F) {
        while let Err(error) = attempt().await {
            self.note_failure(Some(&error));
            sleep(RETRY_PAUSE).await;
        }
    }

    fn set_activity(&self, activity: String) {
        let state = &mut *self.state.lock();
        state.activity = activity;
        if state.failures.take_if(|(_, last)| last.elapsed() >= RECOVERY_TIME).is_some() {
            self.warnings.set(&FAILING, "", false);
        }
    }

    fn note_failure(&self, error: Option<&Error>) {
        let mut state = self.state.lock();
        let now = Instant::now();
        state.failures = error.map(|_| (state.failures.map_or(now, |(first, _)| first), now));
        if let Some(error) = error {
            tracing::warn!(%error, "cannot move to the new bucket yet; will try again");
            let cause = crate::write_failures::public_cause(error);
            state.activity = cause.unwrap_or_else(|| "the last attempt has failed; see the log".to_owned());
        }
        let lasts = state.failures.is_some_and(|(first, last)| last - first >= FAILURE_PATIENCE);
        self.warnings.set(&FAILING, "", lasts);
    }

    fn note_waiting(&self, is_waiting: bool) {
        let since = &mut self.state.lock().waiting_since;
        *since = is_waiting.then(|| since.unwrap_or_else(Instant::now));
        self.warnings.set(&WAITING, "", since.is_some_and(|since| since.elapsed() >= WAIT_PATIENCE));
    }
}

/// The content of the object `name`; `None` if it does not exist.
async fn read_text(bucket: &Bucket, name: &str) -> Result<Option<String>> {
    match bucket.get(name).await {
        Err(error) if error.kind() == ErrorKind::Missing => Ok(None),
        bytes => Ok(Some(String::from_utf8_lossy(&bytes?).into_owned())),
    }
}

/// Lists `folder` and returns the last path component of each object name.
async fn names_in(bucket: &Bucket, folder: &str) -> Result<BTreeSet<String>> {
    let objects = bucket.list(folder).await?;
    Ok(objects.iter().filter_map(|object| Some(object.name.rsplit_once('/')?.1.to_owned())).collect())
}

#[cfg(test)]
mod tests;
