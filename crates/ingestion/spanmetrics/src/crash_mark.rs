//! An empty file that exists while the process counts spans. A start that finds it knows that some counts were never stored.

use base::{Warning, Warnings};
use std::path::PathBuf;
use std::time::Duration;
use tokio::sync::Mutex;

/// Time for which the status reports a loss. Nobody can repair it, so the warning has to end by itself.
const WARNING_TIME: Duration = Duration::from_secs(3600);

static LOST_COUNTS: Warning = Warning {
    cause: "span metrics may lack the spans of the last collection interval before a crash or a failed shutdown, or count \
            a push twice that its sender had to repeat",
    fix: "use TraceQL metrics for exact counts of that time; this warning ends an hour after the start",
};

pub struct CrashMark {
    path: PathBuf,
    is_set: Mutex<bool>,
    warnings: Warnings,
}

impl CrashMark {
    /// Reports the loss if the previous process has left the file at `path`.
    pub fn open(path: PathBuf, warnings: Warnings) -> Self {
        let is_set = path.exists();
        if is_set {
            tracing::warn!("{}; {}", LOST_COUNTS.cause, LOST_COUNTS.fix);
            warnings.set(&LOST_COUNTS, "", true);
        }
        Self { path, is_set: Mutex::new(is_set), warnings }
    }

    /// Ends the warning when its time is over.
    pub async fn expire_warning(&self) {
        tokio::time::sleep(WARNING_TIME).await;
        self.warnings.set(&LOST_COUNTS, "", false);
    }

    /// Creates or removes the file. `is_counting` is called under the lock, so that the last call leaves the current state.
    pub async fn update(&self, is_counting: impl Fn() -> bool) {
        let mut is_set = self.is_set.lock().await;
        let (path, is_wanted) = (self.path.clone(), is_counting());
        if std::mem::replace(&mut *is_set, is_wanted) == is_wanted {
            return;
        }
        let change = move || {
            if is_wanted {
                base::replace_file(&path, &[]).map_err(|error| error.to_string())
            } else {
                std::fs::remove_file(&path).map_err(|error| error.to_string())
            }
        };
        if let Err(error) = task::run_blocking(change).await {
            let path = self.path.display();
            tracing::warn!(%path, error, "cannot change the file that tells the next start whether span metrics have lost counts");
        }
    }
}
