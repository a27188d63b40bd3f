//! A marker file that exists while the process counts spans. It tells the next start whether the [journals](crate::journal) are complete.
//!
//! The file contains the host's boot id, because journals are not fsynced. It is empty if a journal could not be written.

use crate::journal::Recovery;
use base::{Warning, Warnings};
use std::path::PathBuf;
use std::time::Duration;
use tokio::sync::Mutex;

/// How long the status reports a loss. The loss cannot be repaired, so the warning has to expire by itself.
const WARNING_TIME: Duration = Duration::from_secs(3600);

static LOST_COUNTS: Warning = Warning {
    cause: "span metrics may lack the spans of the last collection interval before a failure of the machine or its disk",
    fix: "use TraceQL metrics for exact counts of that time; this warning ends an hour after the start",
};

static LOST_WAITING_SPANS: Warning = Warning {
    cause: "the last process crashed while spans waited, so the service graph may lack requests of its last seconds, or span \
            metrics may lack spans that had arrived late",
    fix: "use TraceQL metrics for exact counts of that time; this warning ends an hour after the start",
};

/// The state of the file.
#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Absent,
    /// The file contains the current boot id.
    Trusting,
    /// The file is empty, unreadable or from another boot, so the journals may be incomplete.
    Distrusting,
}

pub struct CrashMark {
    path: PathBuf,
    state: Mutex<State>,
    warnings: Warnings,
}

impl CrashMark {
    /// Reports any counts that the previous process lost, judging by its `recovered` journals and its marker file at `path`, if any.
    pub fn open(path: PathBuf, recovered: &Recovery, warnings: Warnings) -> Self {
        let state = match std::fs::read_to_string(&path) {
            Ok(boot) if Some(&boot) == base::platform::boot_id().as_ref() => State::Trusting,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => State::Absent,
            _ => State::Distrusting,
        };
        let loss = if state == State::Distrusting || (state == State::Trusting && recovered.is_damaged) {
            Some(&LOST_COUNTS)
        } else {
            recovered.has_waiting_spans.then_some(&LOST_WAITING_SPANS)
        };
        if let Some(loss) = loss {
            tracing::warn!("{}; {}", loss.cause, loss.fix);
            warnings.set_passing(loss, true);
        }
        // The loss is reported, so the next update must write or remove the file.
        let is_reported = state == State::Distrusting && std::fs::remove_file(&path).is_ok();
        Self { path, state: Mutex::new(if is_reported { State::Absent } else { state }), warnings }
    }

    /// Ends the warnings when their time is over.
    pub async fn expire_warnings(&self) {
        tokio::time::sleep(WARNING_TIME).await;
        [&LOST_COUNTS, &LOST_WAITING_SPANS]
            .into_iter()
            .for_each(|loss| self.warnings.set_passing(loss, false));
    }

    /// Creates or removes the file. `is_counting` is called under the lock, so that the last call leaves the current state.
    pub async fn update(&self, is_counting: impl Fn() -> bool) {
        self.change(|state| match (state, is_counting()) {
            (_, false) => State::Absent,
            (State::Absent, true) => State::Trusting,
            (state, true) => state,
        })
        .await;
    }

    /// Records that a journal is missing counts. Returns whether the state changed.
    pub async fn distrust(&self) -> bool {
        self.change(|_| State::Distrusting).await
    }

    /// Returns whether the state has changed.
    async fn change(&self, next: impl FnOnce(State) -> State) -> bool {
        let mut state = self.state.lock().await;
        let path = self.path.clone();
        let wanted = next(*state);
        if std::mem::replace(&mut *state, wanted) == wanted {
            return false;
        }
        let change = move || match wanted {
            State::Absent => std::fs::remove_file(&path).map_err(|error| error.to_string()),
            State::Trusting => {
                let boot = base::platform::boot_id().unwrap_or_default();
                base::replace_file(&path, boot.as_bytes()).map_err(|error| error.to_string())
            }
            // Emptying a file needs no free space.
            State::Distrusting => std::fs::write(&path, []).map_err(|error| error.to_string()),
        };
        if let Err(error) = base::task::run_blocking(change).await {
            let path = self.path.display();
            tracing::warn!(%path, error, "cannot change the file that tells the next start whether span metrics have lost counts");
        }
        true
    }
}
